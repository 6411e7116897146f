//! Runs a saga's function against its journal, and checks that they match.

use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;

use super::journal::{Cause, Journal, Pending, Wait};
use super::keys::{KeyHash, SHA256_PATCH};
use super::obstacle::{Difference, Obstacle};
use super::signal_pages::Page;
use super::step::{Action, Step};
use super::{Saga, SagaCtx, payload};
use crate::base::backoff::Backoff;
use crate::base::panic::catch;
use crate::persistence::records::format;
use crate::supervision::Failure;
use crate::system::ActorSystem;

/// What the function returned, encoded.
type Returned = Result<Bytes, Bytes>;

/// A [`Saga`] without its types.
pub(super) struct Kind {
    pub(super) name: &'static str,
    pub(super) attempts: u32,
    pub(super) backoff: Backoff,
    pub(super) step_timeout: Duration,
    pub(super) compares_arguments: bool,
    pub(super) has_stable_keys: bool,
    /// The hash with which a saga starts.
    pub(super) key_hash: KeyHash,
    pub(super) always_replays: bool,
    /// Looks for renamed fields even in the results of a saga that a release before 0.1.4 started.
    pub(super) checks_all_results: bool,
    pub(super) poll: fn(&[u8], &mut SagaCtx) -> Result<Option<Returned>, Obstacle>,
}

impl Kind {
    pub(super) fn of<S: Saga>() -> Self {
        Self {
            name: S::NAME,
            attempts: S::ATTEMPTS,
            backoff: S::BACKOFF,
            step_timeout: S::STEP_TIMEOUT,
            compares_arguments: S::COMPARE_ARGUMENTS,
            has_stable_keys: S::STABLE_KEYS,
            key_hash: KeyHash::selected::<S>(),
            always_replays: S::ALWAYS_REPLAY,
            checks_all_results: false,
            poll: |input, ctx| {
                let checked = ctx.checks_fields.then_some(Difference::InputFields);
                let input: S = payload::decode("the input", input, checked)?;
                // Every host passes the marker. The constant also adds it to a run that has yet to begin,
                // which version 0.1.4 stored without one.
                if ctx.key_hash == KeyHash::Sha256 || S::SHA256_KEYS {
                    ctx.patched(SHA256_PATCH);
                }
                let encoded = match pin!(input.run(ctx)).now_or_never() {
                    None => return Ok(None),
                    Some(Ok(output)) => format::encode(&output).map(Ok),
                    Some(Err(error)) => format::encode(&error).map(Err),
                };
                let invalid = |error| format!("the saga's result is invalid: {error}");
                let encoded = encoded.map(Some).map_err(invalid);
                encoded.map_err(Obstacle::in_code)
            },
        }
    }
}

/// How far the function and its compensations get with the recorded results.
pub(super) enum Replayed {
    /// The first step or compensation without a result, and the deadline that applies to it.
    Step(Box<Step>, Option<u64>),
    Returned(Returned),
    Compensated(Cause),
}

impl Kind {
    /// Finds the saga's next step or compensation, and records the patches on the way to it.
    pub(super) fn replay(
        &self,
        system: &ActorSystem,
        id: &str,
        journal: &mut Journal,
    ) -> Result<Replayed, Obstacle> {
        let (replayed, _) = self.replay_with_compensations(system, id, journal)?;
        Ok(replayed)
    }

    /// Like [`replay`](Self::replay), but also returns the compensations that have yet to follow, in the
    /// order of their registration.
    pub(super) fn replay_with_compensations(
        &self,
        system: &ActorSystem,
        id: &str,
        journal: &mut Journal,
    ) -> Result<(Replayed, Vec<Step>), Obstacle> {
        let recorded = journal.steps.len();
        let mut ctx = SagaCtx::new(system, self, id, journal);
        let replayed = self.run(&mut ctx, journal);
        // This must precede every early return, or a suspension would commit an empty journal.
        journal.steps = std::mem::take(&mut ctx.entries);
        // Code that does not match leaves no markers, since other code may have to take over.
        let replayed = replayed.map_err(|mut obstacle| {
            let markers = journal.steps.split_off(recorded);
            if let Some(step) = &mut obstacle.invalid_step {
                step.markers = markers;
            }
            obstacle
        })?;
        journal.progress = ctx.progress;
        Ok((replayed, ctx.compensations))
    }

    fn run(&self, ctx: &mut SagaCtx, journal: &mut Journal) -> Result<Replayed, Obstacle> {
        let polled = catch(|| (self.poll)(&journal.input, ctx));
        let panicked = |payload| format!("the saga {}", <Failure>::from_panic(payload));
        let polled = polled.map_err(panicked).map_err(Obstacle::in_code);
        let next = match ctx.next.take().transpose() {
            // The saga was interrupted before this step, so only the compensations matter.
            Err(Obstacle {
                invalid_step: Some(_),
                reason,
                ..
            }) if journal.cause.is_some() => {
                Some(Step::plain(reason, Action::Sleep(Duration::ZERO)))
            }
            // Other code has attempted the step.
            Err(obstacle) if journal.pending.is_some() => {
                return Err(Obstacle {
                    invalid_step: None,
                    ..obstacle
                });
            }
            next => next?,
        };
        let replayed = match (next, polled??) {
            (Some(step), _) => Replayed::Step(Box::new(step), ctx.deadline),
            (None, Some(returned)) => Replayed::Returned(returned),
            (None, None) => {
                let reason = "the saga awaited something other than a step; use `ctx.step`";
                return Err(Obstacle::in_code(reason.into()));
            }
        };
        // A recorded step that the code no longer reaches would never be compensated.
        if let Some(entry) = ctx.next_entry().cloned() {
            return Err(Obstacle::other_step(ctx.position, &entry, "the end"));
        }
        let replayed = match (journal.cause.clone(), replayed) {
            (None, replayed) => replayed,
            (Some(Cause::Failed(_)), Replayed::Step(..) | Replayed::Returned(Ok(_))) => {
                let place = format!("step {}", ctx.position + 1);
                return Err(Obstacle::mismatch(&place, "a failure", "none"));
            }
            (Some(cause), _) => {
                let next = next_compensation(&mut ctx.compensations, journal)?;
                next.map_or(Replayed::Compensated(cause), |step| {
                    Replayed::Step(Box::new(step), None)
                })
            }
        };
        match &replayed {
            Replayed::Step(step, deadline) => {
                check_pending(journal, Some(step))?;
                check_signal(journal, step, *deadline)?;
            }
            _ => check_pending(journal, None)?,
        }
        Ok(replayed)
    }
}

/// Checks that `step`, which the code takes next, is the one that has begun.
fn check_pending(journal: &mut Journal, step: Option<&Step>) -> Result<(), Obstacle> {
    const PLACE: &str = "the current step";
    let Some(pending) = &journal.pending else {
        return Ok(());
    };
    let same = step.filter(|step| step.matches(pending.id));
    let actual = step.map_or("the end", |step| &step.label);
    if matches!(pending.wait, Wait::Retry(_)) {
        // A task may have taken effect although it failed, and would get another key at another place.
        // A canceled saga does not attempt it again.
        let is_given_up = journal.is_canceled && journal.cause.is_none();
        if same.is_none() && pending.is_task() && !is_given_up {
            return Err(Obstacle::mismatch(PLACE, &pending.label, actual)
                .acceptable(Difference::AttemptedStep));
        }
        // New code may replace a call that was not handled, or change its arguments.
        journal.pending.take_if(|_| same.is_none());
        return Ok(());
    }
    let Some(step) = same else {
        return Err(Obstacle::mismatch(PLACE, &pending.label, actual));
    };
    step.check_arguments(PLACE, pending.arguments.as_ref(), Difference::Pending)?;
    check_parallel_calls(pending, step)
}

/// Checks that the signal which the current wait would take can be decoded.
pub(super) fn check_signal(
    journal: &mut Journal,
    step: &Step,
    deadline: Option<u64>,
) -> Result<(), Obstacle> {
    let Some(Wait::Signal(until)) = journal.pending.as_ref().map(|pending| &pending.wait) else {
        return Ok(());
    };
    let end = until.iter().copied().chain(deadline).min();
    // A canceled saga receives nothing more, so a bad signal cannot keep it from compensating.
    if let Action::Receive { name, check, .. } = step.action
        && !journal.is_canceled
        && let Some(signal) = journal.next_signal(name)
        && signal.came_by(end)
        && Page::of(signal).is_none()
    {
        check(signal)?;
    }
    Ok(())
}

fn check_parallel_calls(pending: &Pending, step: &Step) -> Result<(), Obstacle> {
    let Action::Parallel(steps) = &step.action else {
        return Ok(());
    };
    for (index, (step, call)) in steps.iter().zip(&pending.calls).enumerate() {
        let place = format!("parallel call {}", index + 1);
        if !step.matches(call.entry.id) {
            return Err(Obstacle::mismatch(&place, &call.entry.label, &step.label));
        }
        step.check_arguments(&place, call.entry.arguments.as_ref(), Difference::Pending)?;
    }
    Ok(())
}

/// Takes the last of the `registered` compensations that is not done. Those that are done must be
/// the last ones registered, in reverse order, or one would be skipped or repeated.
fn next_compensation(
    registered: &mut Vec<Step>,
    journal: &mut Journal,
) -> Result<Option<Step>, Obstacle> {
    for (index, id) in journal.compensated.clone().into_iter().enumerate() {
        let number = index + 1;
        let place = format_args!("compensation {number}");
        let entry = journal.compensation_mut(index).map(|entry| &*entry);
        match registered.pop() {
            Some(step) if step.matches(id) => {
                let recorded = entry.and_then(|entry| entry.arguments.as_ref());
                step.check_arguments(place, recorded, Difference::Compensation(index))?;
            }
            step => {
                let recorded = entry.map_or("another", |entry| &entry.label);
                let actual = step.as_ref().map_or("the end", |step| &step.label);
                return Err(Obstacle::mismatch(&place.to_string(), recorded, actual));
            }
        }
    }
    Ok(pop_compensation(registered))
}

/// Takes the last of the `registered` compensations.
pub(super) fn pop_compensation(registered: &mut Vec<Step>) -> Option<Step> {
    let mut step = registered.pop()?;
    let earlier = registered.iter().filter(|earlier| earlier.id == step.id);
    step.occurrence = earlier.count();
    Some(step)
}

impl Journal {
    /// Forgets the recorded side of a difference, so that no replay finds it again.
    pub(super) fn accept(&mut self, difference: Difference) {
        let entry = match difference {
            Difference::AttemptedStep => return self.pending = None,
            Difference::InputFields => return self.checks_fields = false,
            Difference::Signal(name) => return drop(self.take_signal(name)),
            Difference::SignalFields(name) => {
                if let Some(signal) = self.next_signal(name) {
                    signal.ignores_fields = true;
                }
                None
            }
            Difference::Step(index) => {
                self.rewrite_records_from(index);
                self.steps.get_mut(index)
            }
            Difference::Compensation(index) => {
                self.rewrite_records_from(self.steps.len() + index);
                self.compensation_mut(index)
            }
            Difference::Pending => {
                if let Some(pending) = &mut self.pending {
                    pending.arguments = None;
                    let calls = pending.calls.iter_mut();
                    calls.for_each(|call| call.entry.arguments = None);
                }
                None
            }
        };
        if let Some(entry) = entry {
            entry.arguments = None;
            entry.ignores_fields = true;
        }
    }
}
