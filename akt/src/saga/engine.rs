//! Decides what a saga does next, from its journal and its function. It performs no I/O.
//!
//! The engine keeps these invariants:
//!
//! - **One attempt at a time.** Only the outcome with the journal's latest token is accepted, and
//!   only once. Duplicates and the outcomes of earlier attempts are ignored.
//! - **A durable send is never repeated while its outcome is unknown.** It cannot be withdrawn, so a
//!   timeout suspends the saga instead of retrying.
//! - **Compensation starts only between attempts.** The function must see a step's result to
//!   register its compensation, so a deadline or cancellation waits for the attempt in progress.
//! - **The code must match the journal.** Every transition replays the function, and a mismatch
//!   suspends the saga before anything is sent.

use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use xxhash_rust::xxh3::xxh3_128_with_seed;

use super::context::mismatch;
use super::journal::{Cause, Entry, Journal, Pending, State, Wait};
use super::status::Command;
use super::step::{Action, AttemptError, Outcome, Step};
use super::{Saga, SagaCtx};
use crate::base::backoff::Backoff;
use crate::base::limits::{REMINDER_RETRY, SAGA_JOURNAL_BYTES, SAGA_STEPS};
use crate::base::panic::catch;
use crate::base::rng::Rng;
use crate::persistence::format;
use crate::persistence::journal::millis;
use crate::persistence::store::EntityId;
use crate::persistence::stored_call::{ReplyTo, Requester, StoredCall};
use crate::supervision::Failure;
use crate::system::ActorSystem;

/// The longest reason for a suspension, in bytes.
const REASON_BYTES: usize = 4096;

/// What the function returned, encoded.
type Returned = Result<Bytes, Bytes>;

/// A [`Saga`] without its types.
pub(super) struct Kind {
    attempts: u32,
    backoff: Backoff,
    step_timeout: Duration,
    poll: fn(&[u8], &mut SagaCtx) -> Result<Option<Returned>, String>,
}

impl Kind {
    pub(super) fn of<S: Saga>() -> Self {
        Self {
            attempts: S::ATTEMPTS,
            backoff: S::BACKOFF,
            step_timeout: S::STEP_TIMEOUT,
            poll: |input, ctx| {
                let input: S = format::decode(input)
                    .map_err(|reason| format!("the input cannot be decoded: {reason}"))?;
                let encoded = match pin!(input.run(ctx)).now_or_never() {
                    None => return Ok(None),
                    Some(Ok(output)) => format::encode(&output).map(Ok),
                    Some(Err(error)) => format::encode(&error).map(Err),
                };
                let invalid = |error| format!("the saga's result is invalid: {error}");
                encoded.map(Some).map_err(invalid)
            },
        }
    }
}

/// Handles one message of a saga, and collects what must be committed with its new state.
pub(super) struct Engine<'a> {
    pub(super) kind: Kind,
    pub(super) system: &'a ActorSystem,
    pub(super) id: &'a str,
    pub(super) entity: &'a EntityId,
    pub(super) now: u64,
    /// The token of the last task that this activation started.
    pub(super) task_token: Option<u64>,
    pub(super) effects: Effects,
}

#[derive(Default)]
pub(super) struct Effects {
    pub(super) send: Option<(EntityId, StoredCall)>,
    pub(super) task: Option<StartedTask>,
    /// When to advance the saga, if nothing else happens first.
    pub(super) wake: Option<u64>,
}

/// An attempt that runs in this activation, and not as a durable send.
pub(super) struct StartedTask {
    pub(super) token: u64,
    pub(super) future: BoxFuture<'static, Outcome>,
}

/// How far the function and its compensations get with the recorded results.
enum Replayed {
    /// The first step or compensation without a result, and the deadline that applies to it.
    Step(Box<Step>, Option<u64>),
    Returned(Returned),
    Compensated(Cause),
}

impl Engine<'_> {
    /// Records the outcome of the attempt with this token, unless the saga no longer waits for it.
    pub(super) fn respond(&self, journal: &mut Journal, token: u64, outcome: Outcome) {
        let is_latest = token == journal.token();
        let is_awaited = |pending: &&mut Pending| {
            is_latest && matches!(pending.wait, Wait::Response(_) | Wait::Task)
        };
        let Some(pending) = journal.pending.as_mut().filter(is_awaited) else {
            return;
        };
        let suspension = match outcome {
            // Only the step can tell whether its result is an error, and the next replay yields it.
            Ok(result) if journal.cause.is_some() => {
                pending.wait = Wait::Check(result);
                None
            }
            Ok(result) => {
                self.record(journal, result);
                None
            }
            Err(AttemptError::Failed(reason)) => self.retry(pending, &reason).err(),
            Err(AttemptError::ResultLost(reason)) => {
                pending.wait = Wait::Lost;
                Some(format!(
                    "{} took effect, but its result is lost, and resuming repeats it: {reason}",
                    pending.label
                ))
            }
        };
        journal.suspension = suspension.map(shortened);
    }

    /// Applies an operator's command. Only a saga that has ended can be deleted.
    pub(super) fn apply_command(&self, state: &mut State, command: Command) {
        let State::Active(journal) = state else {
            if command == Command::Delete {
                *state = State::NotStarted;
            }
            return;
        };
        match command {
            Command::Delete => return,
            Command::Abandon => return *state = State::Abandoned,
            Command::Cancel => journal.is_canceled = true,
            Command::Resume => {}
        }
        // Without the result, the function cannot reach the compensation of this step.
        let is_lost = |pending: &Pending| matches!(pending.wait, Wait::Lost);
        if command == Command::Cancel && journal.pending.as_ref().is_some_and(is_lost) {
            return;
        }
        self.resume(journal);
    }

    /// Lifts a suspension. The current step gets its attempts and its timeout anew, or it would be
    /// suspended again at once.
    fn resume(&self, journal: &mut Journal) {
        let was_suspended = journal.suspension.take().is_some();
        if was_suspended && let Some(pending) = &mut journal.pending {
            pending.failures = 0;
            if let Wait::Response(until) = &mut pending.wait {
                *until = self.now + millis(self.kind.step_timeout);
            }
        }
    }

    /// Runs the saga until it must wait, ends or is suspended.
    pub(super) fn advance(&mut self, state: &mut State) {
        while let State::Active(journal) = state
            && journal.suspension.is_none()
            && self.effects.wake.is_none()
        {
            match self.transition(journal) {
                Ok(None) => {}
                Ok(Some(ended)) => *state = ended,
                Err(reason) => journal.suspension = Some(shortened(reason)),
            }
        }
    }

    /// Makes one change, and returns the final state or the reason for a suspension, if any.
    fn transition(&mut self, journal: &mut Journal) -> Result<Option<State>, String> {
        let replayed = self.replay(journal)?;
        let step = match &replayed {
            Replayed::Step(step, _) => Some(&**step),
            _ => None,
        };
        check_pending(journal, step)?;
        match replayed {
            Replayed::Step(step, deadline) => self.continue_step(journal, *step, deadline)?,
            Replayed::Returned(Err(error)) => journal.cause = Some(Cause::Failed(error)),
            Replayed::Returned(Ok(output)) => return Ok(Some(State::Completed(output))),
            Replayed::Compensated(cause) => return Ok(Some(State::Compensated(cause))),
        }
        Ok(None)
    }

    /// Finds the saga's next step or compensation, or returns the reason for a suspension.
    fn replay(&self, journal: &mut Journal) -> Result<Replayed, String> {
        let entries = std::mem::take(&mut journal.steps);
        let mut ctx = SagaCtx::new(self.system, self.id, entries, journal.started);
        let polled = catch(|| (self.kind.poll)(&journal.input, &mut ctx));
        // This must precede every early return, or a suspension would commit an empty journal.
        journal.steps = ctx.entries;
        let panicked = |payload| format!("the saga {}", <Failure>::from_panic(payload));
        let replayed = match (ctx.next.transpose()?, polled.map_err(panicked)??) {
            (Some(step), _) => Replayed::Step(Box::new(step), ctx.deadline),
            (None, Some(returned)) => Replayed::Returned(returned),
            (None, None) => {
                return Err("the saga awaited something other than a step; use `ctx.step`".into());
            }
        };
        let place = format!("step {}", ctx.position + 1);
        // A recorded step that the code no longer reaches would never be compensated.
        if let Some(entry) = journal.steps.get(ctx.position) {
            return Err(mismatch(&place, &entry.label, "the end"));
        }
        match (&journal.cause, replayed) {
            (None, replayed) => Ok(replayed),
            (Some(Cause::Failed(_)), Replayed::Step(..) | Replayed::Returned(Ok(_))) => {
                Err(mismatch(&place, "a failure", "none"))
            }
            (Some(cause), _) => next_compensation(ctx.compensations, &journal.compensated, cause),
        }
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

    fn continue_step(
        &mut self,
        journal: &mut Journal,
        step: Step,
        deadline: Option<u64>,
    ) -> Result<(), String> {
        let interruption = self.interruption(journal, deadline);
        let wait = journal.pending.as_ref().map(|pending| pending.wait.clone());
        // The order of the arms matters: those for an attempt in progress precede the interruption.
        match wait {
            Some(Wait::Response(until)) if until > self.now => self.effects.wake = Some(until),
            Some(Wait::Response(_)) => {
                return Err(format!(
                    "{} has not replied within {:?}; the saga continues when it does",
                    step.label, self.kind.step_timeout
                ));
            }
            Some(Wait::Task) if self.task_token == Some(journal.token()) => self.watch_task(),
            // The task ended with an earlier activation, or an operator has resumed the saga. Either
            // way the step may have taken effect, so it is repeated even if the saga is interrupted.
            Some(Wait::Task | Wait::Lost) => self.begin(journal, step, deadline)?,
            Some(Wait::Check(result)) => self.finish_compensation(journal, &step, &result)?,
            _ if interruption.is_some() => {
                journal.cause = interruption;
                journal.pending = None;
            }
            Some(Wait::Sleep(until) | Wait::Retry(until)) if until > self.now => {
                self.effects.wake = Some(until.min(deadline.unwrap_or(until)));
            }
            Some(Wait::Sleep(_)) => self.record(journal, Bytes::new()),
            Some(Wait::Retry(_)) | None => self.begin(journal, step, deadline)?,
        }
        Ok(())
    }

    /// Records a compensation as done, or retries it if its handler returned an error.
    fn finish_compensation(
        &self,
        journal: &mut Journal,
        step: &Step,
        result: &[u8],
    ) -> Result<(), String> {
        if let Err(reason) = (step.check)(result)
            && let Some(pending) = &mut journal.pending
        {
            return self.retry(pending, &reason);
        }
        journal.pending = None;
        journal.compensated.push(step.id);
        Ok(())
    }

    /// Begins an attempt.
    fn begin(
        &mut self,
        journal: &mut Journal,
        step: Step,
        deadline: Option<u64>,
    ) -> Result<(), String> {
        // Compensations add no entries, so a saga with a full journal can still be canceled.
        if journal.cause.is_none() {
            check_capacity(journal)?;
        }
        // This changes the token, so the outcome of an earlier attempt is ignored from now on.
        journal.attempts += 1;
        let wait = match step.action {
            Action::Send(to, call) => {
                let mut call = *call;
                call.reply_to = ReplyTo::Requester(Requester {
                    sender: self.entity.clone(),
                    token: journal.token(),
                });
                self.effects.send = Some((to, call));
                let until = self.now + millis(self.kind.step_timeout);
                self.effects.wake = Some(until);
                Wait::Response(until)
            }
            Action::Task(task) => {
                let key = self.idempotency_key(journal, step.id);
                self.effects.task = Some(StartedTask {
                    token: journal.token(),
                    future: task(key),
                });
                self.watch_task();
                Wait::Task
            }
            Action::Sleep(duration) => {
                let until = self.now + millis(duration);
                self.effects.wake = Some(until.min(deadline.unwrap_or(until)));
                Wait::Sleep(until)
            }
        };
        journal.pending = Some(Pending {
            id: step.id,
            label: step.label,
            failures: journal.pending.as_ref().map_or(0, |old| old.failures),
            wait,
        });
        Ok(())
    }

    /// Sets the reminder that restarts a task after a crash.
    fn watch_task(&mut self) {
        self.effects.wake = Some(self.now + millis(REMINDER_RETRY));
    }

    /// Derives a key from the step's position, and not from the attempt, so that every retry has
    /// the same one. The derivation must not change, since a retry can run on a later release.
    fn idempotency_key(&self, journal: &Journal, step: u64) -> String {
        let steps = journal.steps.len();
        let compensation = match journal.cause {
            Some(_) => journal.compensated.len() + 1,
            None => 0,
        };
        let text = format!(
            "{}/{}/{}/{steps}/{compensation}",
            self.entity.kind, self.id, journal.started
        );
        format!("{:032x}", xxh3_128_with_seed(text.as_bytes(), step))
    }

    fn record(&self, journal: &mut Journal, result: Bytes) {
        let entry = journal.pending.take().map(|pending| Entry {
            id: pending.id,
            label: pending.label,
            result,
            time: self.now,
        });
        journal.steps.extend(entry);
    }

    /// Schedules the attempt after a failed one, or returns the reason for a suspension.
    fn retry(&self, pending: &mut Pending, reason: &str) -> Result<(), String> {
        let step = &pending.label;
        let random = Rng::fresh().next_u64();
        let delay = self.kind.backoff.delay(pending.failures, random);
        pending.failures += 1;
        if pending.failures >= self.kind.attempts {
            pending.wait = Wait::Retry(self.now);
            return Err(format!(
                "{step} failed {} times: {reason}",
                pending.failures
            ));
        }
        tracing::warn!(saga = %self.entity.kind, id = ?self.id, %step, %reason, "saga step failed");
        pending.wait = Wait::Retry(self.now + millis(delay));
        Ok(())
    }
}

/// Checks that `step`, which the code takes next, is the one that has begun.
fn check_pending(journal: &mut Journal, step: Option<&Step>) -> Result<(), String> {
    let Some(pending) = &journal.pending else {
        return Ok(());
    };
    if step.is_some_and(|step| step.matches(pending.id)) {
        return Ok(());
    }
    // New code may replace a step that only failed.
    if matches!(pending.wait, Wait::Retry(_)) {
        journal.pending = None;
        return Ok(());
    }
    let actual = step.map_or("the end", |step| &step.label);
    Err(mismatch("the current step", &pending.label, actual))
}

/// Returns the last of the `registered` compensations that is not `done`. Those that are done must
/// be the last ones registered, in reverse order, or one would be skipped or repeated.
fn next_compensation(
    mut registered: Vec<Step>,
    done: &[u64],
    cause: &Cause,
) -> Result<Replayed, String> {
    for (number, id) in (1..).zip(done) {
        let step = registered.pop();
        if step.as_ref().is_none_or(|step| !step.matches(*id)) {
            let actual = step.as_ref().map_or("the end", |step| &step.label);
            let place = format!("compensation {number}");
            return Err(mismatch(&place, "another", actual));
        }
    }
    Ok(match registered.pop() {
        Some(step) => Replayed::Step(Box::new(step), None),
        None => Replayed::Compensated(cause.clone()),
    })
}

/// Checks that the journal can record another step.
fn check_capacity(journal: &Journal) -> Result<(), String> {
    let size = |entry: &Entry| entry.label.len() + entry.result.len();
    if journal.steps.len() >= SAGA_STEPS
        || journal.steps.iter().map(size).sum::<usize>() >= SAGA_JOURNAL_BYTES
    {
        return Err(format!(
            "the journal is full (limits: {SAGA_STEPS} steps, {SAGA_JOURNAL_BYTES} bytes); \
             cancel the saga, and split its work"
        ));
    }
    Ok(())
}

fn shortened(mut reason: String) -> String {
    reason.truncate(reason.floor_char_boundary(REASON_BYTES));
    reason
}
