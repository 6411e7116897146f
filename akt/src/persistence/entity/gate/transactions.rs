//! Marks an entity's steps that can be undone, and undoes them.

use std::sync::Arc;

use futures_util::future::BoxFuture;

use crate::actor::durable::{Access, TransactionGate, Transient, Undone};
use crate::actor::undo::UndoFlag;
use crate::actor::{AskFault, InboundCall, StoreError, StoredState};
use crate::persistence::entity::Entity;

impl TransactionGate for Entity {
    fn transaction(&self) -> Option<UndoFlag> {
        Some(self.state.lock().open.transaction()?.undo_flag())
    }

    fn check_wait(&self) -> Result<(), AskFault> {
        let mut state = self.state.lock();
        if state.open.transaction().is_none() {
            return Ok(());
        }
        let reason = "a handler in a transaction cannot await an ask or another recipient, whose \
                      effects an abort could not undo; use a tell or `send_durable`";
        let fault = AskFault::Refused(reason.into());
        state.abort_transaction(fault.clone());
        Err(fault)
    }

    fn continue_with(&self, envelope: &InboundCall) -> bool {
        self.continue_chain(envelope)
    }

    fn allow_claims(&self, fields: &dyn StoredState, access: Access) -> Option<UndoFlag> {
        self.prepare_for_claim(fields, access)
    }

    fn allow_discard(&self) -> bool {
        self.options.discards_on_error && self.state.lock().open.allow_discard()
    }

    fn note_handler_error(&self) {
        self.state.lock().open.note_handler_error();
    }

    fn undo(&self, fields: &mut dyn StoredState, transient: Transient) -> Undone {
        self.undo_step(fields, transient)
    }

    fn rebuild(
        self: Arc<Self>,
        fields: &mut dyn StoredState,
    ) -> BoxFuture<'_, Result<(), StoreError>> {
        Box::pin(async move {
            let rebuilt = self.rebuild_fields(fields).await;
            self.state.lock().open.set_rebuild(rebuilt.is_ok());
            rebuilt.map_err(|error| self.named(&error).unwritten())
        })
    }
}
