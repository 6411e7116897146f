//! Takes the changes of an aborted transaction or a lost claim out of the stored fields.

use super::{Carried, Entity};
use crate::actor::durable::{Access, Transient, Undone};
use crate::actor::{StoreError, StoreErrorKind, StoredState};
use crate::persistence::format::{self, StateCopy, rejected};
use crate::persistence::journal::{bounded, inspectable};

/// The entity before a transaction's step changed its fields.
pub(super) struct Undo {
    /// `None` if they cannot be encoded.
    fields: Option<StateCopy>,
    carried: Carried,
    /// A handler or the event hook had `&mut self`, and so may have changed transient fields too.
    ran_mutable_code: bool,
}

impl Undo {
    /// Returns what undoes two successive steps.
    pub(super) fn merge(earlier: Option<Box<Self>>, later: Option<Box<Self>>) -> Option<Box<Self>> {
        let Some(mut earlier) = earlier else {
            return later;
        };
        earlier.ran_mutable_code |= later.is_some_and(|later| later.ran_mutable_code);
        Some(earlier)
    }

    pub(super) fn size(&self) -> usize {
        self.fields.as_ref().map_or(0, |copy| copy.encoded.len())
    }
}

impl Entity {
    /// Saves the fields if the running step can be undone and is about to change them.
    pub(super) fn save_for_undo(&self, fields: &dyn StoredState, access: Access) {
        let state = self.state.lock();
        let open = &state.open;
        let ran_mutable_code = access != Access::Read || !open.changes().events().is_empty();
        let changes_fields = ran_mutable_code || open.deleted_after().is_some();
        if !open.can_be_undone() || state.transactions.undo().is_some() || !changes_fields {
            return;
        }
        // Encoding runs user code.
        drop(state);
        let undo = Undo {
            fields: format::copy_state(fields).ok(),
            carried: self.carried.lock().clone(),
            ran_mutable_code,
        };
        self.state.lock().transactions.save_undo(undo);
    }

    /// Implements [`TransactionGate::undo`](crate::actor::durable::TransactionGate::undo).
    pub(super) fn undo_step(&self, fields: &mut dyn StoredState, transient: Transient) -> Undone {
        let mut state = self.state.lock();
        state.transactions.begin_undo();
        let is_incomplete = |undo: &Undo| {
            (self.options.has_transient_fields && undo.ran_mutable_code)
                || undo
                    .fields
                    .as_ref()
                    .is_some_and(|copy| copy.has_coded_value)
        };
        let needs_rebuild =
            transient == Transient::Rebuild && state.transactions.undo().is_some_and(is_incomplete);
        let restored = match state.transactions.undo() {
            Some(_) => Undone::InPlace,
            None => Undone::Unchanged,
        };
        let can_rebuild = !self.options.has_events || self.journal.is_inspectable();
        drop(state);
        match needs_rebuild {
            true if can_rebuild => Undone::NeedsRebuild,
            false if self.restore_fields(fields).is_ok() => restored,
            _ => Undone::NeedsReload,
        }
    }

    fn restore_fields(&self, fields: &mut dyn StoredState) -> Result<(), StoreError> {
        let undo = self.state.lock().transactions.take_undo();
        if let Some(undo) = undo {
            let saved = undo
                .fields
                .ok_or_else(|| rejected("the state cannot be encoded"))?;
            format::load_state(fields, &saved.encoded).map_err(rejected)?;
            *self.carried.lock() = undo.carried;
        }
        self.finish_undo();
        Ok(())
    }

    /// Implements [`TransactionGate::rebuild`](crate::actor::durable::TransactionGate::rebuild).
    pub(super) async fn rebuild_fields(
        &self,
        fields: &mut dyn StoredState,
    ) -> Result<(), StoreError> {
        if !self.options.has_events && self.restore_fields(fields).is_ok() {
            return Ok(());
        }
        // The event hook may maintain transient fields, so it must see the events that a load replays.
        // All steps before the aborted ones are committed, so the store has them.
        let store = &*self.journal.connect().await?.store;
        let stored = bounded(inspectable(store)?.read(&self.id))
            .await?
            .unwrap_or_default();
        if stored.last_event != self.state.lock().events.last.get() {
            let detail = "another activation or a repair has changed the entity";
            return Err(StoreError::new(StoreErrorKind::Superseded, detail));
        }
        self.reset(fields)?;
        self.load_fields(store, &stored, fields).await?;
        self.finish_undo();
        Ok(())
    }

    /// Until this is called, the fields count as lost, so no hook can save them.
    fn finish_undo(&self) {
        let mut state = self.state.lock();
        state.transactions.unlock();
        state.compact();
    }
}
