//! Decides what a saga does next, from its journal and its function. It performs no I/O.

use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use xxhash_rust::xxh3::xxh3_128_with_seed;

use super::context::mismatch;
use super::journal::{Cause, Entry, Journal, Pending, State, Wait};
use super::status::Command;
use super::step::{Action, Step};
use super::{Saga, SagaCtx};
use crate::base::backoff::Backoff;
use crate::base::limits::{REMINDER_RETRY, SAGA_JOURNAL_BYTES, SAGA_STEPS};
use crate::base::panic::catch;
use crate::base::rng::Rng;
use crate::persistence::format;
use crate::persistence::journal::millis;
use crate::persistence::store::EntityId;
use crate::persistence::stored_call::{ReplyTo, Requester, Response, StoredCall};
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
    /// A task and its token.
    pub(super) task: Option<(u64, BoxFuture<'static, Response>)>,
    /// When to advance the saga, if nothing else happens first.
    pub(super) wake: Option<u64>,
}

/// How far the function and its compensations get with the recorded results.
enum Replayed {
    Step(Box<Step>, Option<u64>),
    Returned(Returned),
    Compensated(Cause),
}

impl Engine<'_> {
    /// Records the outcome of the attempt with this token, unless the saga no longer waits for it.
    pub(super) fn respond(&self, journal: &mut Journal, token: u64, response: Response) {
        let is_latest = token == journal.token();
        let is_awaited = |pending: &&mut Pending| {
            is_latest && matches!(pending.wait, Wait::Response(_) | Wait::Task)
        };
        let Some(pending) = journal.pending.as_mut().filter(is_awaited) else {
            return;
        };
        let suspension = match response {
            Ok(result) if journal.cause.is_some() => {
                pending.wait = Wait::Check(result);
                None
            }
            Ok(result) => {
                self.record(journal, result);
                None
            }
            Err((false, reason)) => self.retry(pending, &reason).err(),
            Err((true, reason)) => {
                pending.wait = Wait::Lost;
                Some(format!(
                    "{} took effect, but its result is lost, and resuming repeats it: {reason}",
                    pending.label
                ))
            }
        };
        journal.suspension = suspension.map(shortened);
    }

    pub(super) fn obey(&self, state: &mut State, command: Command) {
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
        if let (Some(_), Some(pending)) = (journal.suspension.take(), &mut journal.pending) {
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
            Replayed::Step(step, _) => Some(step),
            _ => None,
        };
        let label = step.map_or("the end", |step| &step.label);
        let is_replaced = |old: &&Pending| step.is_none_or(|step| !step.matches(old.id));
        match journal.pending.as_ref().filter(is_replaced) {
            None => {}
            // New code may replace a step that only failed.
            Some(Pending {
                wait: Wait::Retry(_),
                ..
            }) => journal.pending = None,
            Some(old) => return Err(mismatch("the current step", &old.label, label)),
        }
        match replayed {
            Replayed::Step(step, deadline) => self.continue_step(journal, *step, deadline)?,
            Replayed::Returned(Err(error)) => journal.cause = Some(Cause::Failed(error)),
            Replayed::Returned(Ok(output)) => return Ok(Some(State::Completed(output))),
            Replayed::Compensated(cause) => return Ok(Some(State::Compensated(cause))),
        }
        Ok(None)
    }

    fn replay(&self, journal: &mut Journal) -> Result<Replayed, String> {
        let entries = std::mem::take(&mut journal.steps);
        let mut ctx = SagaCtx::new(self.system, self.id, entries, journal.started);
        let polled = catch(|| (self.kind.poll)(&journal.input, &mut ctx));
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
        if let Some(entry) = journal.steps.get(ctx.position) {
            return Err(mismatch(&place, &entry.label, "the end"));
        }
        let cause = match (&journal.cause, replayed) {
            (None, replayed) => return Ok(replayed),
            (Some(Cause::Failed(_)), Replayed::Step(..) | Replayed::Returned(Ok(_))) => {
                return Err(mismatch(&place, "a failure", "none"));
            }
            (Some(cause), _) => cause.clone(),
        };
        for (number, id) in (1..).zip(&journal.compensated) {
            let step = ctx.compensations.pop();
            if step.as_ref().is_none_or(|step| !step.matches(*id)) {
                let actual = step.as_ref().map_or("the end", |step| &step.label);
                let place = format!("compensation {number}");
                return Err(mismatch(&place, "another", actual));
            }
        }
        Ok(match ctx.compensations.pop() {
            Some(step) => Replayed::Step(Box::new(step), None),
            None => Replayed::Compensated(cause),
        })
    }

    fn continue_step(
        &mut self,
        journal: &mut Journal,
        step: Step,
        deadline: Option<u64>,
    ) -> Result<(), String> {
        let interruption = match deadline {
            _ if journal.cause.is_some() => None,
            _ if journal.is_canceled => Some(Cause::Canceled),
            Some(deadline) if deadline <= self.now => Some(Cause::TimedOut),
            _ => None,
        };
        let wait = journal.pending.as_ref().map(|pending| pending.wait.clone());
        // An attempt is never interrupted, because its compensation depends on its outcome.
        match wait {
            Some(Wait::Response(until)) if until > self.now => self.effects.wake = Some(until),
            Some(Wait::Response(_)) => {
                return Err(format!(
                    "{} has not replied within {:?}; the saga continues when it does",
                    step.label, self.kind.step_timeout
                ));
            }
            Some(Wait::Task) if self.task_token == Some(journal.token()) => self.watch_task(),
            Some(Wait::Task | Wait::Lost) => self.begin(journal, step, deadline)?,
            Some(Wait::Check(result)) => match ((step.check)(&result), &mut journal.pending) {
                (Err(reason), Some(pending)) => self.retry(pending, &reason)?,
                _ => {
                    journal.pending = None;
                    journal.compensated.push(step.id);
                }
            },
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

    /// Begins an attempt.
    fn begin(
        &mut self,
        journal: &mut Journal,
        step: Step,
        deadline: Option<u64>,
    ) -> Result<(), String> {
        let size = |entry: &Entry| entry.label.len() + entry.result.len();
        if journal.cause.is_none()
            && (journal.steps.len() >= SAGA_STEPS
                || journal.steps.iter().map(size).sum::<usize>() >= SAGA_JOURNAL_BYTES)
        {
            return Err(format!(
                "the journal is full (limits: {SAGA_STEPS} steps, {SAGA_JOURNAL_BYTES} bytes); \
                 cancel the saga, and split its work"
            ));
        }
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
                self.effects.task = Some((journal.token(), task(key)));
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

    fn idempotency_key(&self, journal: &Journal, step: u64) -> String {
        let undone = journal.cause.as_ref().map(|_| journal.compensated.len());
        let place = [journal.steps.len(), undone.map_or(0, |count| count + 1)];
        let text = format!(
            "{}/{}/{}/{}/{}",
            self.entity.kind, self.id, journal.started, place[0], place[1]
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

fn shortened(mut reason: String) -> String {
    reason.truncate(reason.floor_char_boundary(REASON_BYTES));
    reason
}
