//! Tracks the changes of an entity's running step, and ends it.

use std::sync::Arc;

use crate::actor::durable::{Access, StepGate};
use crate::actor::{AskFault, StoreError, StoredState};
use crate::persistence::entity::Entity;
use crate::persistence::entity::transaction::Prospect;
use crate::persistence::format;

impl StepGate for Entity {
    fn before_change(&self, fields: &dyn StoredState, access: Access) {
        match access {
            Access::Start => self.state.lock().open.note_start_hook(),
            Access::Write => self.save_for_undo(fields, access),
            Access::Read | Access::Hook => {}
        }
        if !self.options.has_events {
            self.note_indexed_values(fields);
        }
        if self.options.has_events || access != Access::Write {
            let before = format::encode_state(fields).ok();
            self.state.lock().open.set_before(before);
        }
    }

    fn force_write(&self) {
        self.state.lock().open.changes_mut().force_write();
    }

    fn failed_read(&self) -> Option<StoreError> {
        if !self.options.has_collections {
            return None;
        }
        self.state.lock().open.failed_read()
    }

    fn commit(
        self: Arc<Self>,
        fields: &mut dyn StoredState,
        access: Access,
    ) -> Result<(), StoreError> {
        let snapshot = match self.prospect(access)? {
            Prospect::Aborts => Ok(None),
            Prospect::Alone => self.next_indexed_snapshot(fields, access),
            Prospect::MayCommit => {
                self.save_for_undo(fields, access);
                self.next_indexed_snapshot(fields, access)
            }
        }?;
        if access == Access::Start && snapshot.is_none() {
            self.warn_of_repeated_task();
        }
        let mut state = self.state.lock();
        let mut step = std::mem::take(&mut state.open);
        if !state.steps.can_continue() {
            return Ok(());
        }
        // The step's reply and messages were refused if the lease expired while it ran, so its
        // changes must go too. An expired lease is never valid again, so this check covers them.
        if let Some(fault) = self.lost_lease() {
            state.steps.roll_back(fault);
            self.drive(state);
            return Ok(());
        }
        if let Some(snapshot) = &snapshot {
            step.changes_mut()
                .delete_events_to(self.last_outdated_event(snapshot));
        }
        step.changes_mut().set_snapshot(snapshot);
        if step.is_discarded() {
            state.stage_discarded(step, access);
        } else if step.transaction().is_some() || step.changes().has_claims() {
            state.open = step;
            state.transactions.stage();
            if state.can_extend_chain() {
                self.extend_chain(state);
                return Ok(());
            }
        } else {
            if step.undo_flag().is_some() {
                state.transactions.drop_undo();
            }
            state.end_step(step);
        }
        self.drive_here(state);
        Ok(())
    }

    fn roll_back(self: Arc<Self>, failure: Option<AskFault>) {
        let mut state = self.state.lock();
        let mut open = std::mem::take(&mut state.open);
        if let (Some(record), Some(fault)) = (open.record(), &failure) {
            self.not_handled(&mut state, record.clone(), fault);
        }
        // The caller of a transaction gets this fault, and its handler's reply knows of a panic.
        let failure = open
            .take_transaction()
            .and_then(|joined| joined.fault())
            .or(failure);
        state.steps.roll_back(failure.unwrap_or(AskFault::NoReply));
        self.drive(state);
    }

    fn is_flushed(&self) -> bool {
        let mut state = self.state.lock();
        let is_writing = state.may_be_writing();
        state.pipeline.set_awaited(is_writing);
        !is_writing
    }

    #[cfg(feature = "cluster")]
    fn has_emitted_or_deleted(&self) -> bool {
        let state = self.state.lock();
        !state.open.changes().events().is_empty() || state.open.deleted_after().is_some()
    }

    #[cfg(feature = "cluster")]
    fn warn_of_changing_view(&self) {
        if self.system.is_first_warning("changing view", &self.id.kind) {
            tracing::warn!(
                entity = ?self.path(),
                "a watched handler emits an event or deletes the state, so each read of its view \
                 causes another; watch a handler that only reads"
            );
        }
    }

    #[cfg(feature = "cluster")]
    fn would_store_state(&self, fields: &dyn StoredState, access: Access) -> bool {
        let state = self.state.lock();
        let open = &state.open;
        if self.options.has_events || open.deleted_after().is_some() {
            return open.changes().events().len() > open.deleted_after().unwrap_or(0);
        }
        let before = open.before();
        // Serialization runs user code.
        drop(state);
        match access {
            Access::Read => false,
            Access::Write => true,
            Access::Hook | Access::Start => before != format::encode_state(fields).ok(),
        }
    }

    #[cfg(feature = "cluster")]
    fn has_added_record(&self) -> bool {
        let state = self.state.lock();
        state.open.changes().puts_any_record()
    }
}
