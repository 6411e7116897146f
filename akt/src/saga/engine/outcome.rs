//! Records the outcomes of attempts.

use bytes::Bytes;

use super::{Engine, FailedAttempt, REASON_BYTES};
use crate::base::limits::DURABLE_RECORD_BYTES;
use crate::base::rng::Rng;
use crate::base::text::Sanitized;
use crate::persistence::store::millis;
use crate::saga::journal::{Entry, Journal, Pending, Wait};
use crate::saga::step::{AttemptError, Outcome, Step, taken_reason};
use crate::saga::{StepFailure, shortened};

/// The longest reason of a [`StepFailure`], in bytes.
const FAILURE_BYTES: usize = 1024;

impl Engine<'_> {
    /// Records the outcome of the attempt with this token, unless the saga no longer waits for it.
    pub(in crate::saga) fn respond(&mut self, journal: &mut Journal, token: u64, outcome: Outcome) {
        let age = journal.token().wrapping_sub(token);
        let is_awaited = |pending: &&mut Pending| {
            matches!(pending.wait, Wait::Response(_) | Wait::Task | Wait::Child)
        };
        let Some(pending) = journal.pending.as_mut().filter(is_awaited) else {
            return;
        };
        if !pending.calls.is_empty() {
            return self.respond_in_parallel(journal, age, outcome);
        }
        if age != 0 {
            return;
        }
        // Resuming must ask with the same key, or the call could take effect twice.
        pending
            .keyed
            .take_if(|_| !matches!(outcome, Err(AttemptError::Unknown(_))));
        journal.suspension = None;
        match outcome {
            // Only the step can tell whether its result is an error, and the next replay yields it.
            Ok(result) if journal.cause.is_some() => pending.wait = Wait::Check(result),
            Ok(result) => self.record(journal, result),
            Err(AttemptError::Failed(reason)) => self.note_failure(pending, reason, false),
            Err(AttemptError::Final(reason)) => self.note_failure(pending, reason, true),
            Err(AttemptError::Taken { index }) => {
                // A compensation has no alternative, so it is retried.
                self.note_failure(pending, taken_reason(&index), journal.cause.is_none());
                if let Some(failed) = &mut self.failed {
                    failed.taken_index = Some(index);
                }
            }
            Err(AttemptError::ResultLost(reason)) => {
                let what = "took effect, but its result is lost, and resuming repeats it";
                await_operator(journal, what, &reason);
            }
            Err(AttemptError::Unknown(reason)) => {
                let what = "has an unknown outcome; resuming asks again with the same key, until 47 \
                            hours after the call began";
                await_operator(journal, what, &reason);
            }
        }
    }

    /// Records the outcome of the call that is `age` places before the last one. The step ends with
    /// the last outcome, and its calls become entries in their own order, not in that of the replies.
    fn respond_in_parallel(&self, journal: &mut Journal, age: u64, outcome: Outcome) {
        let Some(Pending { calls, .. }) = &mut journal.pending else {
            return;
        };
        let bytes: usize = calls.iter().map(|call| call.entry.result.len()).sum();
        let age = usize::try_from(age).unwrap_or(usize::MAX);
        let call = calls.iter_mut().nth_back(age);
        let Some(call) = call.filter(|call| !call.has_ended) else {
            return;
        };
        let failure = |reason, took_effect| StepFailure {
            reason: shortened(reason, FAILURE_BYTES),
            took_effect,
            taken_index: None,
        };
        call.has_ended = true;
        match outcome {
            Ok(result) if bytes + result.len() <= DURABLE_RECORD_BYTES => {
                call.entry.result = result
            }
            Ok(_) => {
                let reason = format!("the replies exceed {DURABLE_RECORD_BYTES} bytes in total");
                call.entry.failure = Some(failure(reason, true));
            }
            Err(AttemptError::ResultLost(reason) | AttemptError::Unknown(reason)) => {
                call.entry.failure = Some(failure(reason, true));
            }
            Err(AttemptError::Failed(reason) | AttemptError::Final(reason)) => {
                call.entry.failure = Some(failure(reason, false));
            }
            Err(AttemptError::Taken { index }) => {
                call.entry.failure = Some(failure(taken_reason(&index), false));
                call.entry.set_taken_index(index);
            }
        }
        if calls.iter().all(|call| call.has_ended) {
            let time = self.now;
            let entries = calls.drain(..).map(|call| Entry { time, ..call.entry });
            journal.steps.extend(entries);
            journal.pending = None;
            journal.suspension = None;
        }
    }

    fn note_failure(&mut self, pending: &mut Pending, reason: String, is_final: bool) {
        pending.failures += 1;
        pending.wait = Wait::Retry(self.now);
        self.failed = Some(FailedAttempt {
            reason,
            is_final,
            taken_index: None,
        });
    }

    pub(super) fn log_failure(&self, step: &Step, reason: &str) {
        let system = self.system;
        let Some(line) = system.line_for_failure("saga step", self.kind.name, &step.label) else {
            return;
        };
        tracing::warn!(
            saga = self.kind.name,
            id = ?self.id,
            step = %Sanitized(&step.label),
            reason = %Sanitized(&reason),
            omitted = line.omitted,
            "saga step failed"
        );
    }

    /// Records a compensation as done, or as failed if its handler returned an error.
    pub(super) fn finish_compensation(
        &mut self,
        journal: &mut Journal,
        step: &Step,
        result: &[u8],
    ) {
        if let Err(reason) = (step.check)(result)
            && let Some(pending) = &mut journal.pending
        {
            return self.note_failure(pending, reason, false);
        }
        let pending = journal.pending.take();
        let entry = pending.map(|pending| pending.into_entry(Bytes::new(), self.now));
        journal.compensations.extend(entry);
        journal.compensated.push(step.id);
    }

    /// Schedules the attempt after a failed one. If there must be none, the step fails, or this
    /// returns the reason for a suspension.
    pub(super) fn retry(
        &self,
        journal: &mut Journal,
        step: &Step,
        failed: FailedAttempt,
    ) -> Result<(), String> {
        let Some(pending) = &mut journal.pending else {
            return Ok(());
        };
        let FailedAttempt {
            reason,
            is_final,
            taken_index,
        } = failed;
        let label = &step.label;
        if !is_final && pending.failures < self.attempts(step) {
            self.log_failure(step, &reason);
            let backoff = step.policy.backoff.unwrap_or(self.kind.backoff);
            let delay = backoff.delay(pending.failures - 1, Rng::fresh().next_u64());
            pending.wait = Wait::Retry(self.now + millis(delay));
            return Ok(());
        }
        if !step.is_fallible {
            return Err(match pending.failures {
                _ if is_final => format!("{label} failed with a final error: {reason}"),
                failures => format!("{label} failed {failures} times: {reason}"),
            });
        }
        self.record(journal, Bytes::new());
        if let Some(entry) = journal.steps.last_mut() {
            entry.failure = Some(StepFailure {
                reason: shortened(reason, FAILURE_BYTES),
                took_effect: false,
                taken_index: None,
            });
            if let Some(index) = taken_index {
                entry.set_taken_index(index);
            }
        }
        Ok(())
    }
}

/// Suspends a saga whose current step may have taken effect.
fn await_operator(journal: &mut Journal, what: &str, reason: &str) {
    if let Some(pending) = &mut journal.pending {
        pending.wait = Wait::Lost;
        let reason = format!("{} {what}: {reason}", pending.label);
        journal.suspension = Some(shortened(reason, REASON_BYTES));
        // Matching code must not lift this suspension.
        journal.code_wait = None;
    }
}
