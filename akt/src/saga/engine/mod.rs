//! Decides what a saga does next, from its journal and its function. It performs no I/O.
//!
//! The engine keeps these invariants:
//!
//! - **One step at a time.** Only an outcome with a token of the current attempt is accepted, and
//!   only once. Duplicates and the outcomes of earlier attempts are ignored.
//! - **A call to a durable grain is never repeated as a new call while its outcome is unknown.** It
//!   cannot be withdrawn, so a timeout suspends the saga instead of retrying.
//! - **Compensation starts only between attempts.** The function must see a step's result to
//!   register its compensation, so a deadline or cancellation waits for the attempt in progress.
//! - **The code must match the journal.** Every transition replays the function or continues a replay,
//!   and a mismatch suspends the saga before anything is sent.
//! - **A wait has one result.** A signal leaves the buffer in the commit that records it, and a
//!   timeout is recorded only once every signal that was sent in time has been delivered.
//!
//! Only the saga's reminder can time out a wait for a signal, because it is handled after all earlier durable sends.

mod attempt;
mod family;
mod outcome;

use std::sync::Weak;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;

use super::function::Function;
use super::journal::{Cause, CodeWait, Ending, Journal, State, Wait};
use super::lost_attempt::KeyRecordSlot;
use super::obstacle::{Obstacle, Remedy};
use super::replay::{Kind, Replayed};
use super::shortened;
use super::signal::{Arrival, Buffered};
use super::signal_pages::Page;
use super::status::Command;
use super::step::{Action, Outcome, Step};
use crate::actor::StoreError;
use crate::base::backoff::Backoff;
use crate::base::limits::{SAGA_EARLY_SIGNAL_TTL, SAGA_FOREIGN_KEY_TIME};
use crate::base::rng::Rng;
use crate::persistence::entity::Entity;
use crate::persistence::records::stored_call::StoredCall;
use crate::persistence::store::{EntityId, RecordId, millis};
use crate::system::ActorSystem;

/// The longest reason for a suspension, in bytes.
const REASON_BYTES: usize = 4096;

/// When a saga whose code does not match tries again. It may have moved to another host by then.
const CODE_CHECKS: Backoff = Backoff::exponential(Duration::from_secs(2), Duration::from_secs(60));

/// Handles one message of a saga, and collects what must be committed with its new state.
pub(super) struct Engine<'a> {
    pub(super) kind: Kind,
    pub(super) function: &'a mut Function,
    pub(super) system: &'a ActorSystem,
    pub(super) id: &'a str,
    pub(super) entity: &'a EntityId,
    /// Only passed on to tasks.
    pub(super) activation: Weak<Entity>,
    pub(super) now: u64,
    /// Every durable send from before this time has been handled. Only a reminder shows that, because
    /// it is ordered among them, so this is 0 for any other message.
    pub(super) delivered_to: u64,
    /// The token of the last task that this activation started.
    pub(super) task_token: Option<u64>,
    /// The failure that the message reports. Only the step knows whether to retry it.
    pub(super) failed: Option<FailedAttempt>,
    pub(super) effects: Effects,
}

pub(super) struct FailedAttempt {
    reason: String,
    is_final: bool,
    taken_index: Option<String>,
}

#[derive(Default)]
pub(super) struct Effects {
    pub(super) sends: Vec<Result<(EntityId, StoredCall), StoreError>>,
    pub(super) task: Option<StartedTask>,
    /// The [record](super::lost_attempt) on which the task's transaction depends.
    pub(super) attempt_record: Option<RecordId>,
    pub(super) key_record: Option<KeyRecordSlot>,
    /// When to advance the saga, if nothing else happens first.
    pub(super) wake: Option<u64>,
    /// An earlier wakeup does no harm, since the saga expects an outcome before then.
    pub(super) may_wake_early: bool,
    /// The journal of a saga that has just ended.
    pub(super) ended: Option<Journal>,
    /// The signals that are dropped because their saga has not started.
    pub(super) unread: Vec<Buffered>,
    /// The page to load at the next wakeup.
    pub(super) awaited_page: Option<Page>,
    /// Nothing more can be done before the next message.
    is_waiting: bool,
}

/// An attempt that runs in this activation, and not as a durable send.
pub(super) struct StartedTask {
    pub(super) token: u64,
    pub(super) future: BoxFuture<'static, Outcome>,
    pub(super) timeout: Option<Duration>,
}

impl Engine<'_> {
    /// Starts the saga, and returns its journal, unless its ID is in use.
    pub(super) fn start<'s>(&self, state: &'s mut State, input: Bytes) -> Option<&'s mut Journal> {
        let Journal {
            signals,
            is_canceled,
            ..
        } = match state {
            State::NotStarted => Journal::default(),
            _ => std::mem::take(state.journal_mut().filter(|journal| journal.awaits_start)?),
        };
        *state = State::Active(Journal {
            input,
            started: self.now,
            checks_fields: true,
            has_stable_keys: self.kind.has_stable_keys,
            steps: self.kind.key_hash.markers(self.now),
            signals,
            is_canceled,
            key_salt: Rng::fresh().next_u64(),
            ..Journal::default()
        });
        state.journal_mut()
    }

    /// Applies an operator's command. A saga in progress cannot be deleted, nor can a child that
    /// its parent may still have to undo.
    pub(super) fn apply_command(&mut self, state: &mut State, command: Command) {
        let in_progress = state
            .journal_mut()
            .filter(|journal| journal.is_in_progress());
        let Some(journal) = in_progress else {
            let has_parent = state
                .journal()
                .is_some_and(|journal| journal.parent.is_some());
            if command == Command::Delete && !has_parent {
                self.release_children(state.journal());
                if let Some(journal) = state.journal_mut() {
                    self.effects.unread.append(&mut journal.signals);
                }
                *state = State::NotStarted;
            }
            return;
        };
        match command {
            Command::Delete => {}
            Command::Abandon => journal.ending = Some(Ending::Abandoned),
            Command::Cancel => self.cancel(journal),
            Command::Resume => {
                self.resume(journal);
                self.ask_child_again(journal);
            }
            Command::Accept => self.accept(journal),
        }
    }

    fn cancel(&self, journal: &mut Journal) {
        journal.is_canceled = true;
        // Without the result, the function cannot reach the compensation of this step.
        if !journal.has_lost_result() {
            self.resume(journal);
        }
    }

    /// Lifts a suspension. The current step gets its attempts and its timeout anew, or it would be
    /// suspended again at once.
    fn resume(&self, journal: &mut Journal) {
        journal.code_wait = None;
        let was_suspended = journal.suspension.take().is_some();
        if was_suspended && let Some(pending) = &mut journal.pending {
            pending.failures = 0;
            if let Wait::Response(until) = &mut pending.wait {
                *until = self.now + pending.timeout.unwrap_or(millis(self.kind.step_timeout));
            }
        }
    }

    /// Returns the reason for a suspension if the current step has an unknown outcome, and its recipient may have
    /// forgotten its idempotency key.
    fn expired_key_reason(&self, journal: &Journal) -> Option<String> {
        let pending = journal.pending.as_ref()?;
        let expiry = pending.keyed?.began + millis(SAGA_FOREIGN_KEY_TIME);
        if !journal.has_lost_result() || self.now < expiry {
            return None;
        }
        let reason = format!(
            "{} has an unknown outcome, and its idempotency key may have expired; if it has not taken effect, \
             `accept` runs it again, and otherwise `abandon` the saga",
            pending.label
        );
        Some(shortened(reason, REASON_BYTES))
    }

    /// Accepts the difference or the expired key for which the saga is suspended, but nothing that the operator has
    /// not seen.
    fn accept(&self, journal: &mut Journal) {
        if journal.suspension.is_some() && journal.suspension == self.expired_key_reason(journal) {
            if let Some(pending) = &mut journal.pending {
                pending.keyed = None;
            }
            return self.resume(journal);
        }
        if journal.suspension.is_some()
            && let Err(obstacle) = self.kind.replay(self.system, self.id, journal)
            && let Some(difference) = obstacle.difference
            && journal.suspension == Some(shortened(obstacle.reason, REASON_BYTES))
        {
            journal.accept(difference);
            self.resume(journal);
        }
    }

    /// Runs the saga until it must wait, ends or is suspended.
    pub(super) fn advance(&mut self, state: &mut State) {
        let Some(journal) = state.journal_mut() else {
            return;
        };
        if journal.awaits_start {
            let started = journal.started;
            let expiry =
                |time: Option<u64>| time.unwrap_or(started) + millis(SAGA_EARLY_SIGNAL_TTL);
            let expired = journal
                .signals
                .extract_if(.., |signal| expiry(signal.latest()) <= self.now);
            self.effects.unread.extend(expired);
            let next = journal
                .signals
                .iter()
                .map(|signal| expiry(signal.latest()))
                .min();
            return match next.unwrap_or(expiry(None)) {
                // Only the reminder's handler also deletes the idempotency keys of the signals.
                next if next > self.now || self.delivered_to == 0 => self.wait_until(Some(next)),
                _ => *state = State::NotStarted,
            };
        }
        // The host may have other code by now.
        let code_wait = journal.code_wait.take();
        if code_wait.is_some()
            || self
                .deadline_of_failed_step(journal)
                .is_some_and(|deadline| deadline <= self.now)
        {
            journal.suspension = None;
        }
        while journal.ending.is_none() && journal.suspension.is_none() && !self.effects.is_waiting {
            if let Err(obstacle) = self.transition(journal) {
                self.suspend(journal, obstacle, code_wait.map_or(0, |wait| wait.checks));
            }
        }
        if let Some(deadline) = self.deadline_of_failed_step(journal) {
            self.wait_until(Some(deadline));
        }
        self.stop_children(journal);
        self.report_ending(state);
    }

    /// Returns the deadline of a saga that is suspended because a step has failed for good. No attempt
    /// is in progress, so the deadline applies as it does between attempts.
    fn deadline_of_failed_step(&self, journal: &Journal) -> Option<u64> {
        let awaits_operator = journal.suspension.is_some() && journal.code_wait.is_none();
        let has_failed = matches!(journal.pending.as_ref()?.wait, Wait::Retry(_));
        if !(awaits_operator && has_failed && journal.is_in_progress()) {
            return None;
        }
        // A replay under other code could change the journal.
        match self.kind.replay(self.system, self.id, &mut journal.clone()) {
            Ok(Replayed::Step(_, deadline)) => deadline,
            _ => None,
        }
    }

    fn suspend(&mut self, journal: &mut Journal, obstacle: Obstacle, checks: u32) {
        journal.suspension = Some(shortened(obstacle.reason, REASON_BYTES));
        if obstacle.remedy != Remedy::Operator {
            journal.code_wait = Some(CodeWait {
                checks: checks.saturating_add(1),
                is_for_newer_code: obstacle.remedy == Remedy::NewerCode,
            });
            let delay = CODE_CHECKS.delay(checks, Rng::fresh().next_u64());
            let deadline = obstacle.invalid_step.and_then(|step| step.deadline);
            self.wait_interruptibly(Some(self.now + millis(delay)), deadline);
        }
    }

    /// Ends the handling of this message. Without a time, only another message advances the saga.
    fn wait_until(&mut self, time: Option<u64>) {
        self.effects.wake = time;
        self.effects.is_waiting = true;
    }

    /// Waits until the earlier of the two times.
    fn wait_interruptibly(&mut self, until: Option<u64>, deadline: Option<u64>) {
        self.wait_until(until.into_iter().chain(deadline).min());
    }

    /// Makes one change.
    fn transition(&mut self, journal: &mut Journal) -> Result<(), Obstacle> {
        let is_undone = journal.parent.as_ref().is_some_and(|parent| parent.undoes);
        let replayed = self
            .function
            .advance(&self.kind, self.system, self.id, journal);
        if let Err(Obstacle {
            invalid_step: Some(step),
            ..
        }) = &replayed
            && let Some(cause) = self.interruption(journal, step.deadline)
        {
            journal.steps.extend_from_slice(&step.markers);
            journal.cause = Some(cause);
            return Ok(());
        }
        match replayed? {
            Replayed::Step(step, deadline) => {
                let continued = self.continue_step(journal, *step, deadline);
                continued.map_err(Obstacle::for_operator)?;
            }
            Replayed::Returned(Err(error)) => journal.cause = Some(Cause::Failed(error)),
            Replayed::Returned(Ok(_)) if is_undone => journal.cause = Some(Cause::Canceled),
            Replayed::Returned(Ok(output)) => journal.ending = Some(Ending::Completed(output)),
            Replayed::Compensated(cause) => journal.ending = Some(Ending::Compensated(cause)),
        }
        Ok(())
    }

    /// Returns why the saga must take no more steps. Compensations cannot be interrupted.
    fn interruption(&self, journal: &Journal, deadline: Option<u64>) -> Option<Cause> {
        match deadline {
            _ if journal.cause.is_some() => None,
            _ if journal.is_canceled => Some(Cause::Canceled),
            Some(deadline) if deadline <= self.now => Some(Cause::TimedOut),
            _ => None,
        }
    }

    /// Returns the reason for a suspension, if there is one.
    fn continue_step(
        &mut self,
        journal: &mut Journal,
        step: Step,
        deadline: Option<u64>,
    ) -> Result<(), String> {
        let interruption = self.interruption(journal, deadline);
        let wait = journal.pending.as_ref().map(|pending| pending.wait.clone());
        let failed = self.failed.take();
        let goes_on = !journal.is_canceled && !journal.is_stopped();
        // The order of the arms matters: those for an attempt in progress precede the interruption.
        match (wait, failed) {
            (Some(Wait::Response(until)), _) if until > self.now => self.wait_until(Some(until)),
            (Some(Wait::Response(_)), _) => {
                return Err(format!(
                    "{} has not replied within {:?}; the saga continues when it does",
                    step.label,
                    self.timeout(&step)
                ));
            }
            (Some(Wait::Task), _) if self.task_token == Some(journal.token()) => self.watch_task(),
            (Some(Wait::Task), _) => self.repeat_lost_task(journal, step, deadline)?,
            // An operator has resumed the saga. The step took effect, so it is repeated even if the
            // saga is interrupted.
            (Some(Wait::Lost), _) => match self.expired_key_reason(journal) {
                Some(reason) => return Err(reason),
                None => self.begin(journal, step, deadline)?,
            },
            (Some(Wait::Check(result)), _) => self.finish_compensation(journal, &step, &result),
            // What happened before the deadline counts, however late this host gets to it.
            (Some(Wait::Signal(until)), _) if goes_on => {
                self.receive(journal, &step, until, deadline)
            }
            (None, _) if goes_on && matches!(step.action, Action::Receive { .. }) => {
                self.begin(journal, step, deadline)?
            }
            (Some(Wait::Sleep(until)), _) if goes_on && deadline.is_none_or(|end| until < end) => {
                if until <= self.delivered_to {
                    self.record(journal, Bytes::new());
                } else {
                    self.wait_until(Some(until));
                }
            }
            (Some(Wait::Child), _) if goes_on && deadline > Some(self.delivered_to) => {
                self.wait_until(deadline)
            }
            (_, failed) if interruption.is_some() => {
                // The attempt may have had an effect, and the function never learns of it.
                if let Some(failed) = failed {
                    self.log_failure(&step, &failed.reason);
                }
                journal.cause = interruption;
                journal.pending = None;
            }
            (Some(Wait::Retry(_)), Some(failed)) => self.retry(journal, &step, failed)?,
            _ if journal.is_stopped() => self.wait_until(deadline),
            (Some(Wait::Sleep(until) | Wait::Retry(until)), _) if until > self.now => {
                self.wait_interruptibly(Some(until), deadline);
            }
            (Some(Wait::Sleep(_) | Wait::Signal(_)), _) => {
                return Err(format!(
                    "the journal is damaged: {} cannot be a compensation",
                    step.label
                ));
            }
            (Some(Wait::Child), _) => self.wait_until(deadline),
            (Some(Wait::Retry(_)) | None, _) => self.begin(journal, step, deadline)?,
        }
        Ok(())
    }

    /// Ends the wait for a signal with whichever came first: the signal, its timeout or the deadline.
    fn receive(
        &mut self,
        journal: &mut Journal,
        step: &Step,
        until: Option<u64>,
        deadline: Option<u64>,
    ) {
        let end = until.into_iter().chain(deadline).min();
        if let Action::Receive { name, .. } = step.action {
            match journal.signal_by(name, end) {
                Arrival::None => {}
                // The next replay checks that it can be decoded.
                Arrival::MovedToFront => return,
                Arrival::InPage(page) => {
                    self.effects.awaited_page = Some(page);
                    // Otherwise, each further signal would put the wakeup off.
                    self.effects.may_wake_early = true;
                    return self.wait_until(Some(self.now));
                }
                Arrival::Taken(signal) => {
                    self.record(journal, signal.value);
                    if let Some(entry) = journal.steps.last_mut() {
                        entry.ignores_fields = signal.ignores_fields;
                    }
                    return;
                }
            }
        }
        if end.is_none_or(|end| end > self.delivered_to) {
            self.wait_until(end);
        } else if end == deadline {
            journal.cause = Some(Cause::TimedOut);
            journal.pending = None;
        } else {
            self.record(journal, Bytes::new());
        }
    }

    fn record(&self, journal: &mut Journal, result: Bytes) {
        debug_assert!(
            journal.cause.is_none(),
            "the steps are final once compensation has begun"
        );
        let pending = journal.pending.take();
        let entry = pending.map(|pending| pending.into_entry(result, self.now));
        journal.steps.extend(entry);
    }
}
