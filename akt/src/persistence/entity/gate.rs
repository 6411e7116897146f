//! Passes the inputs of the actor's cell to the state machine, and runs user code between them.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;

use super::admission::{decide_turn, request_turn};
use super::calls::failures::not_handled;
use super::calls::is_known;
use super::calls::stored::{park_if_unanswered, refuse_stash, stash_stored};
use super::driver::in_system;
use super::driver::load::recover;
use super::driver::lookup::start_lookup;
use super::lock::Lock;
use super::proto::Encoded;
use super::transaction::Part;
use super::{Entity, calls, unchanged};
use crate::actor::call::request_attempt::AttemptNote;
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::meter::Measure;
use crate::actor::step::output::{ClaimOutcome, HeldReply, OpenReply, Output};
use crate::actor::step::{
    Access, AttemptVerdict, Decision, Fact, Gate, OutputGate, Recovered, Status, StepInfo,
    StepNumber, Undoable, Undone, Until, Visit,
};
use crate::actor::undo::UndoFlag;
use crate::actor::{AskFault, InboundCall, StoreError, StoredState};
use crate::base::time;
use crate::dispatch::task;

impl Entity {
    /// Closes the running step, and returns what the fields add to it.
    #[inline(never)]
    fn encode_step(
        &self,
        lock: Lock<'_>,
        fields: &mut dyn StoredState,
        access: Access,
    ) -> Result<Encoded, StoreError> {
        // Each arm releases the lock, because encoding runs user code.
        let draft = match lock {
            Lock::Idle(mut idle) => Ok(Some(idle.close_step(access))),
            Lock::Expanded(mut core) => {
                park_if_unanswered(self, &mut core);
                core.close_step(access, self.options)
            }
        };

        let encoded = draft.and_then(|draft| match draft {
            Some(draft) => self.codec().encode(fields, draft),
            None => {
                // Only a write shows such an actor that the error was not decided on a stale state.
                if access == Access::Write && !self.is_grain {
                    self.core().force_write();
                }
                Ok(Encoded::default())
            }
        });
        encoded.map_err(|error| self.named(&error))
    }
}

impl Gate for Entity {
    fn load(
        self: Arc<Self>,
        fields: &mut dyn StoredState,
    ) -> BoxFuture<'_, Result<(), StoreError>> {
        Box::pin(async move {
            let start = time::now();
            let loaded = recover(&self, fields).await;
            self.time(Measure::STORE_LOAD, start);
            loaded.map_err(|error| {
                self.system.count(Measure::STORE_ERROR, "load", 1);
                let error = self.named(&error).unwritten();
                self.core().written(StepNumber::NONE, Err(error.clone()));
                error
            })
        })
    }

    fn take_recovered(&self) -> Recovered {
        let recovered = self.core().waits().recovered.take();
        recovered.map(|recovered| *recovered).unwrap_or_default()
    }

    fn poll_ready(&self) -> Status {
        let contests = self.contests();
        self.polled_contests.store(contests, Ordering::Relaxed);
        let mut core = match self.lock() {
            Lock::Idle(idle) if idle.core.is_ready(contests) => return Status::Ready,
            lock => lock.expand(),
        };
        core.waits().turn.release();
        match core.poll_ready(contests) {
            Status::Ready if core.waits().turn.is_queued() => Status::Queued,
            status => status,
        }
    }

    fn outage(&self) -> Option<StoreError> {
        self.patience.outage().map(|error| self.named(&error))
    }

    fn must_verify_message(&self) -> bool {
        let sharing = &self.journal.sharing;
        let is_in_doubt = if self.is_strict {
            sharing.may_be_shared(&self.id.kind)
        } else {
            self.is_grain && !sharing.is_assured()
        };
        // The doubt may have ended, with a contest, since the cell asked for the status. So this comes second.
        is_in_doubt || self.contests() != self.polled_contests.load(Ordering::Relaxed)
    }

    fn verify(&self) {
        self.core().verify_after(self.contests());
    }

    fn poll(&self, until: Until<'_>) -> bool {
        match until {
            Until::Unlocked => self.core().poll_unlocked(),
            Until::Flushed => self.core().poll_flushed(),
            Until::Known(incoming) => is_known(self, incoming),
            Until::Chained(incoming) => {
                !self.must_verify_message() && calls::poll_chain(self, incoming)
            }
        }
    }

    fn admit(
        &self,
        budget: Option<TimeBudget>,
        was_idle: bool,
        needs_turn: &mut dyn FnMut() -> bool,
    ) -> Decision {
        match decide_turn(self, budget, was_idle) {
            Decision::Wait if needs_turn() => request_turn(self, budget),
            Decision::Wait => Decision::Run,
            decision => decision,
        }
    }

    fn look_up(&self, for_each_call: &mut dyn FnMut(Visit<'_>)) {
        for_each_call(&|incoming| calls::add_to_lookup(self, incoming));
        start_lookup(self);
    }

    fn peek(&self, call: &InboundCall) -> Option<InboundCall> {
        calls::peek(self, call)
    }

    fn saves_state(&self, call: &InboundCall) -> bool {
        calls::saves_state(self, call)
    }

    fn judge_attempt(&self, note: &AttemptNote) -> AttemptVerdict {
        calls::attempts::judge(self, note)
    }

    fn apply_attempt(&self, note: &AttemptNote, verdict: Option<&AttemptVerdict>) {
        calls::attempts::apply(self, note, verdict);
    }

    fn open(&self, call: InboundCall, decode: &mut dyn FnMut(InboundCall) -> bool) {
        calls::open(self, call, decode);
    }

    fn stash(&self, call: InboundCall) -> InboundCall {
        stash_stored(self, call)
    }

    fn begin(
        &self,
        fields: &dyn StoredState,
        access: Access,
        is_handler: bool,
    ) -> Option<Undoable> {
        let may_write = self.options.has_events || access != Access::Read;
        let may_claim = is_handler && may_write && self.options.has_unique_index();
        let saves_nothing = is_handler && !may_claim && !self.codec().needs_baseline(access);
        let beginning = match self.lock() {
            Lock::Idle(_) if saves_nothing => return None,
            Lock::Idle(idle) if !may_claim && access != Access::Start => idle.core.beginning(),
            lock => lock.expand().begin_step(access, may_claim),
        };
        // The store decides a transaction by its writes, and a step without a handler exists only to save the state.
        let is_transaction = matches!(beginning.undoable, Some(Undoable::Transaction(_)));
        if access == Access::Write && (is_transaction || !is_handler) {
            self.codec().forget_stored_state();
        }
        let baseline = self.codec().baseline(fields, access, &beginning);
        if !baseline.is_empty() {
            match self.lock() {
                Lock::Idle(mut idle) => idle.set_baseline(baseline),
                Lock::Expanded(mut core) => core.set_baseline(baseline),
            }
        }
        beginning.undoable
    }

    #[cfg(feature = "cluster")]
    fn would_store(&self, fields: &dyn StoredState, access: Access, counts_records: bool) -> bool {
        let core = self.core();
        let adds_record = counts_records && core.changes().puts_any_record();
        let draft = core.draft(access);
        drop(core);
        adds_record || self.codec().would_store(fields, &draft)
    }

    fn commit(&self, fields: &mut dyn StoredState, access: Access) -> Result<(), StoreError> {
        let is_known_unchanged = self.codec().is_known_unchanged(fields, access);
        let (encoded, was_idle) = match self.lock() {
            Lock::Idle(mut idle) if is_known_unchanged => {
                idle.clear_baseline();
                (Encoded::default(), true)
            }
            lock => {
                let was_idle = matches!(lock, Lock::Idle(_));
                (self.encode_step(lock, fields, access)?, was_idle)
            }
        };
        let is_unchanged = was_idle && encoded.is_empty() && self.lost_lease().is_none();
        if is_unchanged && unchanged::end_step(self) {
            return Ok(());
        }

        let mut core = self.core();
        core.check_start_send(&encoded)
            .map_err(|error| self.named(&error))?;
        let part = core.end_step(encoded, self.lost_lease());
        let part = part.map(|part| Part::new(self, part, core.waits()));
        core.drive_here();
        if let Some(part) = part {
            task::spawn_on(self.system.runtime(), in_system(self, part.run().boxed()));
        }
        Ok(())
    }

    fn roll_back(&self, failure: Option<AskFault>) {
        let mut core = self.core();
        let failed = core.stored_call().cloned().zip(failure.as_ref());
        let instead = failed.map(|(record, fault)| not_handled(self, &mut core, record, fault));
        core.roll_back(failure, instead);
    }

    fn undo(&self, fields: &mut dyn StoredState) -> Undone {
        let undo = self.core().begin_undo();
        let Ok(undone) = self.codec().restore(fields, undo) else {
            return Undone::NeedsReload;
        };
        self.core().finish_undo();
        undone
    }
}

impl OutputGate for Entity {
    fn step(&self) -> StepInfo {
        match self.lock() {
            Lock::Idle(idle) => idle.core.describe_step(),
            Lock::Expanded(core) => core.describe_step(),
        }
    }

    fn note(&self, fact: Fact) {
        match fact {
            Fact::ChangedCell => self.core().force_write(),
            Fact::HasMemory => self.patience.note_memory(),
            Fact::HandlerMayFail => {
                self.core().allow_discard();
            }
            Fact::HandlerError => self.core().note_handler_error(),
            Fact::Told(actor) => match self.lock() {
                Lock::Idle(mut idle) if idle.has_capacity() => idle.note_told(actor),
                lock => lock.expand().note_told(actor),
            },
            Fact::HandlerFailure => self.core().release_note(),
            Fact::DeferredStoredCall => self.core().note_deferred(),
            Fact::LeftQueue => self.core().waits().turn.abandon(),
            Fact::RefusedLastCall => self.core().waits().turn.end(),
            Fact::UnstoredStash(method) => refuse_stash(self, method),
        }
    }

    fn open_reply(&self) -> Option<HeldReply> {
        let claim = match self.lock() {
            Lock::Idle(_) if !self.options.has_unique_index() => ClaimOutcome::default(),
            Lock::Expanded(core) if core.has_opened_call() => return None,
            lock => lock.expand().claim_outcome(self.options),
        };
        let open = self.actor.base().owner().map(OpenReply::new);
        Some(HeldReply { claim, open })
    }

    fn allow_discard(&self) -> bool {
        self.core().allow_discard()
    }

    fn check_wait(&self) -> Result<(), AskFault> {
        self.core().check_wait()
    }

    fn has_told(&self, actor: u64) -> bool {
        self.core().has_told(actor)
    }

    fn hold(&self, step: StepNumber, undone: &UndoFlag, output: Output) {
        match self.lock() {
            Lock::Idle(mut idle)
                if step == idle.core.current() && !undone.is_settable() && idle.has_capacity() =>
            {
                idle.hold(output);
            }
            lock => lock.expand().hold(step, undone, output),
        }
    }

    fn is_released(&self, step: StepNumber) -> bool {
        match self.lock() {
            Lock::Idle(idle) => step <= idle.core.last_committed(),
            Lock::Expanded(core) => core.is_released(step),
        }
    }
}
