//! What the actor's cell asks of its entity.

use std::sync::Arc;

use futures_util::future::BoxFuture;

use super::Entity;
use super::transaction::{Prospect, aborted};
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::durable::output::{ClaimOutcome, OpenReply, Output};
use crate::actor::durable::{Access, Decision, Gate, Status, StepNumber, Transient, Undone};
use crate::actor::meter::Measure;
use crate::actor::undo::UndoFlag;
use crate::actor::{AskFault, InboundCall, StoreError, StoredState};
use crate::base::limits::{DURABLE_OUTPUTS_MAX, DURABLE_PENDING_BYTES, DURABLE_PENDING_OUTPUTS};
use crate::base::time;
use crate::persistence::format::{self, Envelope, MALFORMED_ENVELOPE, named_call};
use crate::persistence::stored_call::StoredCall;

impl Gate for Entity {
    fn recover(
        self: Arc<Self>,
        fields: &mut dyn StoredState,
    ) -> BoxFuture<'_, Result<(), StoreError>> {
        Box::pin(async move {
            let start = time::now();
            let loaded = self.load(fields).await;
            self.time(Measure::STORE_LOAD, start);
            loaded.map_err(|error| {
                self.system.count(Measure::STORE_ERROR, "load", 1);
                let error = self.named(&error).unwritten();
                self.state
                    .lock()
                    .steps
                    .fail(error.clone(), StepNumber::NONE);
                error
            })
        })
    }

    fn status(&self) -> Status {
        let Some(mut state) = self.state.lock_unless_idle(self.contests()) else {
            return Status::Ready;
        };
        state.turn.release();
        if let Some(error) = state.steps.failure() {
            Status::Failed(error.clone().unwritten())
        } else if state.steps.is_rolled_back() {
            Status::RolledBack
        } else if state.transactions.is_aborted() {
            Status::Aborted
        } else if state.transactions.is_unresolved() {
            state.pipeline.set_awaited(true);
            Status::InTransaction
        } else if state.keys.is_looking_up() {
            Status::Busy
        } else if state.pipeline.contests() != self.contests() {
            Status::Contested
        } else if state.pipeline.is_verifying()
            || state.outputs.len() >= DURABLE_PENDING_OUTPUTS
            || state.pipeline.pending().bytes() >= DURABLE_PENDING_BYTES
        {
            state.pipeline.set_awaited(true);
            Status::Busy
        } else if state.turn.is_queued() {
            Status::Queued
        } else {
            Status::Ready
        }
    }

    fn decide(&self, budget: Option<TimeBudget>, was_idle: bool) -> Decision {
        self.decide_turn(budget, was_idle)
    }

    fn enqueue(self: Arc<Self>, budget: Option<TimeBudget>) -> Decision {
        self.request_turn(budget)
    }

    fn leave_queue(&self) {
        self.state.lock().turn.abandon();
    }

    fn verify(self: Arc<Self>) {
        let mut state = self.state.lock();
        state.pipeline.set_contests(self.contests());
        state.pipeline.request_verification();
        self.drive(state);
    }

    fn must_verify_message(&self) -> bool {
        // The sharing may have ended since the cell asked for the status.
        self.is_strict()
            && (self.journal.sharing.may_be_shared(&self.id.kind)
                || self.state.lock().pipeline.contests() != self.contests())
    }

    fn open_reply(&self) -> Option<OpenReply> {
        self.actor.base().owner().map(OpenReply::new)
    }

    fn is_flushed(&self) -> bool {
        let mut state = self.state.lock();
        let is_writing = state.may_be_writing();
        state.pipeline.set_awaited(is_writing);
        !is_writing
    }

    fn step(&self) -> StepNumber {
        self.state.lock().steps.current()
    }

    fn has_capacity(&self) -> bool {
        self.state.lock().outputs.len() < DURABLE_OUTPUTS_MAX
    }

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

    fn is_ready_for(&self, envelope: &InboundCall) -> bool {
        self.is_key_known(envelope) && self.is_task_known(envelope)
    }

    fn expect(&self, envelope: &InboundCall) {
        self.want_key(envelope);
    }

    fn prepare(self: Arc<Self>) {
        self.start_lookup();
    }

    fn peek(&self, envelope: &InboundCall) -> Option<InboundCall> {
        match Envelope::decode(envelope)? {
            Envelope::Keyed {
                method, key, body, ..
            } => self
                .is_new_key(method, key, &body)
                .then(|| named_call(method, body, None)),
            Envelope::Transaction(call) => call
                .key
                .is_none_or(|key| self.is_new_key(format::TRANSACTION_METHOD, key, &[]))
                .then(|| named_call(call.method, call.body, None)),
            Envelope::Due { activation, token } => self.peek_due(activation, token),
            Envelope::Task(report) => self.peek_report(&report),
            Envelope::Wake { .. } | Envelope::Probe | Envelope::Load { .. } => None,
        }
    }

    fn admit(
        self: Arc<Self>,
        mut envelope: InboundCall,
        decode: &mut dyn FnMut(InboundCall) -> bool,
    ) {
        if self.options.discards_on_error {
            self.state.lock().open.note_envelope();
        }
        match Envelope::decode(&envelope) {
            _ if envelope.is_late() => return envelope.drop_late(),
            _ if envelope.sink.as_ref().is_some_and(|sink| sink.is_refused()) => return,
            None => return envelope.refuse(AskFault::Decode(MALFORMED_ENVELOPE.into())),
            Some(Envelope::Keyed {
                method,
                key,
                body,
                checks_arguments,
            }) => {
                let call = named_call(method, body, envelope.sink.take());
                self.admit_keyed(key, checks_arguments, call, decode);
            }
            Some(Envelope::Due { activation, token }) => self.admit_due(activation, token, decode),
            Some(Envelope::Wake { now }) => self.wake(now),
            Some(Envelope::Task(report)) => return self.admit_report(&report, envelope, decode),
            Some(Envelope::Transaction(call)) => {
                return self.admit_transaction(call, envelope, decode);
            }
            Some(Envelope::Load { .. }) => {}
            Some(Envelope::Probe) => return self.probe(envelope.sink.take()),
        }
        if let Some(sink) = envelope.sink.take() {
            sink.reply(&mut |_| Ok(()));
        }
    }

    fn handles_stored_call(&self) -> bool {
        self.state.lock().open.record().is_some()
    }

    fn stash(self: Arc<Self>, call: InboundCall) -> InboundCall {
        self.stash_stored(call)
    }

    fn note_deferred(self: Arc<Self>) {
        let mut state = self.state.lock();
        if state.inbox.wake_after_cut_page() {
            self.drive(state);
        }
    }

    #[cfg(feature = "cluster")]
    fn has_emitted_or_deleted(&self) -> bool {
        let state = self.state.lock();
        !state.open.changes().events().is_empty() || state.open.deleted_after().is_some()
    }

    #[cfg(feature = "cluster")]
    fn warn_of_changing_view(&self) {
        use std::collections::BTreeSet;

        use parking_lot::Mutex;

        /// The kinds that a system has reported. It holds at most the registered kinds.
        #[derive(Default)]
        struct ReportedViews(Mutex<BTreeSet<Arc<str>>>);

        let reported = self.system.extension_or(ReportedViews::default);
        let is_first = reported.0.lock().insert(Arc::clone(&self.id.kind));
        if is_first {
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

    fn failed_read(&self) -> Option<StoreError> {
        if !self.options.has_collections {
            return None;
        }
        self.state.lock().open.failed_read()
    }

    fn note_unstored_stash(&self) {
        let record = self.state.lock().open.record().cloned();
        if let Some(Ok(call)) = record.map(|record| StoredCall::decode(&record.data)) {
            self.warn_of_unstored_work(call.method);
        }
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

    fn transaction(&self) -> Option<UndoFlag> {
        Some(self.state.lock().open.transaction()?.undo_flag())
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

    fn holds_reply(&self) -> bool {
        self.options.discards_on_error && self.state.lock().open.is_from_envelope()
    }

    fn claim_outcome(&self) -> ClaimOutcome {
        if !self.options.indexes().any(|index| index.is_unique) {
            return ClaimOutcome::default();
        }
        self.state.lock().open.claim_outcome()
    }

    fn continue_with(&self, envelope: &InboundCall) -> bool {
        self.continue_chain(envelope)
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

    fn take_is_deleted(&self) -> bool {
        self.state.lock().inbox.take_is_deleted()
    }

    fn force_write(&self) {
        self.state.lock().open.changes_mut().force_write();
    }

    fn take_overdue(self: Arc<Self>) -> Vec<InboundCall> {
        self.overdue_envelopes()
    }

    fn hold_unless_undone(self: Arc<Self>, step: StepNumber, undone: &UndoFlag, output: Output) {
        let mut state = self.state.lock();
        state.outputs.hold(step, output, undone.is_settable());
        // The flag is set under this lock, so either the abort or this check sees the output.
        if undone.is_set() {
            state.outputs.abort_undoable(step, &aborted());
        }
        if state.steps.verdict(step).is_some() {
            self.drive(state);
        }
    }

    fn is_released(&self, step: StepNumber) -> bool {
        let state = self.state.lock();
        state.steps.is_committed(step) && state.outputs.are_released_to(step)
    }
}
