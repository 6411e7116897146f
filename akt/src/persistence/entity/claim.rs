//! A step that claims a unique value outside of a transaction.
//!
//! The store may refuse such a step, so nothing must depend on it. Like a step in a
//! [transaction](super::transaction), it locks the actor, waits until the earlier steps are committed,
//! and is written alone. If it is refused, it ends without changes, and is [undone](super::undo).
//!
//! Only its end shows whether a step claims a value. So a kind with a unique index prepares the undo
//! for each step that could, but merges the others as usual.

use super::changes::Changes;
use super::open::Open;
use super::{Entity, State};
use crate::actor::admission::Operation;
use crate::actor::durable::Access;
use crate::actor::meter::Measure;
use crate::actor::undo::UndoFlag;
use crate::actor::{AskFault, StoreError, StoreErrorKind, StoredState};
use crate::base::time;
use crate::persistence::index::build_request;
use crate::persistence::record_kind::RecordKind;
use crate::persistence::store::IndexId;

impl State {
    /// Forgets the idempotency keys and the reminder changes of a step that is not committed.
    fn forget_records_of(&mut self, step: &Open) {
        for name in step.changes().record_names() {
            if RecordKind::Key.matches(name) {
                self.keys.remove(name);
            }
        }
        self.reread_reminders(step.changes());
    }

    pub(super) fn reread_reminders(&mut self, dropped: &Changes) {
        for name in dropped.record_names() {
            if RecordKind::Reminder.matches(name) {
                // The step may have changed or canceled a tick that was in the mailbox.
                self.inbox.forget(name);
                self.inbox.request_read();
            }
        }
    }
}

impl Entity {
    /// Implements [`TransactionGate::allow_claims`](crate::actor::durable::TransactionGate::allow_claims).
    pub(super) fn prepare_for_claim(
        &self,
        fields: &dyn StoredState,
        access: Access,
    ) -> Option<UndoFlag> {
        let may_write = self.options.has_events || access != Access::Read;
        let may_claim = may_write && self.options.indexes().any(|index| index.is_unique);
        let may_be_discarded =
            self.options.discards_on_error && self.state.lock().open.may_be_discarded();
        if !may_claim && !may_be_discarded {
            return None;
        }
        let undone = self.state.lock().open.allow_undo();
        self.save_for_undo(fields, access);
        Some(undone)
    }

    /// Writes the staged step, and ends it with or without its changes.
    pub(super) async fn write_claim(&self, open: Box<Open>) {
        let step = self.state.lock().steps.current();
        let events = self.state.lock().events.after(open.changes());
        let counter = open.counter().or(self.state.lock().keys.counter());
        let changes = open.changes().clone();
        let mut pending = self.pending_write(&mut self.state.lock(), changes, events.last, counter);

        let start = time::now();
        let permit = self.journal.admission.force(pending.budget);
        // It shares no commit with a saga, which would act on the response before the outcome.
        let result = match self.complete_with(&mut pending, self.epoch_commit()).await {
            Ok(()) => self.write_as_owner(pending.write, pending.bytes).await,
            Err(error) => Err(error),
        };
        self.time(Measure::STORE_WRITE, start);
        match result {
            Ok(()) => permit.succeed(Operation::Write),
            Err(error) if error.is_refused_claim() => {
                return self.lose_claim(&open, error);
            }
            Err(error) => return self.written(Err(error), step),
        }

        let mut state = self.state.lock();
        state.events = events;
        state.keys.continue_from(counter);
        state.steps.end_current();
        // Another task may have sent the step's reply meanwhile.
        let late = std::mem::take(&mut state.open);
        state.pipeline.pending_mut().append(late.into_changes());
        drop(state);
        self.written(Ok(()), step);
        // Last, so that the actor never finds the entity free with the outcome still missing.
        self.state.lock().transactions.unlock();
    }

    /// Has the kind's unique indexes built, unless they are complete.
    pub(super) fn request_index_builds(&self) {
        for index in self.options.indexes().filter(|index| index.is_unique) {
            let id = IndexId::new(&*self.id.kind, index.stored_name());
            build_request(&self.system, id).notify_one();
        }
    }

    fn lose_claim(&self, open: &Open, error: StoreError) {
        let Some(undone) = open.undo_flag() else {
            unreachable!("invariant: only a step that can be undone claims a value");
        };
        const REFUSED: &str = "undoing a handler, because its claim was refused";
        if open.has_caller() {
            tracing::info!(entity = ?self.path(), %error, "{REFUSED}");
        } else {
            // Nothing else reports the lost changes of a tell, a timer or a callback.
            tracing::warn!(entity = ?self.path(), %error, "{REFUSED}");
        }
        if error.kind() == StoreErrorKind::IndexIncomplete {
            self.request_index_builds();
            if let Some(record) = open.record() {
                let record = self.postponed(record.clone(), &error);
                let mut state = self.state.lock();
                state.pipeline.pending_mut().require_call(&record.name);
                state.pipeline.pending_mut().put(record);
            }
        } else if let Some(record) = open.record() {
            self.fail_stored_call(record, &error);
        }
        let fault = AskFault::Store(error);
        let mut state = self.state.lock();
        state.open = Open::default();
        state.forget_records_of(open);
        state.turn.written();
        state.abort_step(&fault, undone);
        open.fail_claim(fault);
    }
}
