//! Begins the attempts at a step.

use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;

use super::{Engine, FailedAttempt, StartedTask};
use crate::base::limits::{
    REMINDER_RETRY, SAGA_FOREIGN_CALL_TIME, SAGA_FOREIGN_KEY_TIME, SAGA_JOURNAL_BYTES, SAGA_STEPS,
};
use crate::base::time;
use crate::persistence::records::stored_call::{ReplyTo, Requester, StoredCall};
use crate::persistence::store::{EntityId, RecordId, millis};
use crate::saga::child::Request;
use crate::saga::journal::{Entry, Journal, KeyedAttempt, ParallelCall, Pending, Wait};
use crate::saga::keyed::{Caller, KeyedAction, TimeLimits};
use crate::saga::keys::{KeyHash, Keys};
use crate::saga::lost_attempt::SagaName;
use crate::saga::step::{Action, Outcome, Step};

impl Engine<'_> {
    pub(super) fn timeout(&self, step: &Step) -> Duration {
        step.policy.timeout.unwrap_or(self.kind.step_timeout)
    }

    pub(super) fn attempts(&self, step: &Step) -> u32 {
        step.policy.attempts.unwrap_or(self.kind.attempts)
    }

    /// Begins an attempt, or returns the reason for a suspension.
    pub(super) fn begin(
        &mut self,
        journal: &mut Journal,
        step: Step,
        deadline: Option<u64>,
    ) -> Result<(), String> {
        // Compensations add no entries, so a saga with a full journal can still be canceled.
        if journal.cause.is_none() && !matches!(step.action, Action::Continue(_)) {
            check_capacity(journal)?;
        }
        // This changes the token, so the outcome of an earlier attempt is ignored from now on.
        journal.attempts += 1;
        let earlier = journal.pending.take();
        debug_assert!(
            !earlier
                .as_ref()
                .is_some_and(|earlier| matches!(earlier.wait, Wait::Response(_))),
            "a durable call is never repeated while its outcome is unknown"
        );
        let timeout = self.timeout(&step);
        let mut pending = Pending {
            id: step.id,
            arguments: step.record_arguments(),
            label: step.label,
            failures: earlier.as_ref().map_or(0, |earlier| earlier.failures),
            wait: Wait::Response(self.now + millis(timeout)),
            timeout: Some(millis(timeout)),
            keyed: None,
            calls: Vec::new(),
        };
        match step.action {
            Action::Send(to, call) => self.send(to, *call, journal.token()),
            Action::Parallel(steps) => pending.calls = self.send_all(journal, steps),
            Action::Task(task) => {
                let future = task(self.keys(journal).of_task(step.id, step.occurrence));
                self.run_task(journal, future, Some(timeout));
                pending.wait = Wait::Task;
            }
            Action::Keyed(call) => {
                pending.keyed = Some(self.call_keyed(journal, *call, earlier, timeout));
                pending.wait = Wait::Task;
            }
            Action::Sleep(duration) => pending.wait = Wait::Sleep(self.now + millis(duration)),
            Action::Receive { timeout, .. } => {
                pending.wait = Wait::Signal(timeout.map(|timeout| self.now + millis(timeout)));
            }
            Action::Child(child, request) => {
                if !matches!(request, Request::Start(_)) {
                    pending.wait = Wait::Child;
                }
                self.ask_child(journal, child, request);
            }
            Action::Begun => unreachable!("invariant: a step is replayed before it is repeated"),
            Action::Continue(input) => {
                self.continue_with(journal, input);
                return Ok(());
            }
        }
        self.effects.may_wake_early = matches!(pending.wait, Wait::Response(_) | Wait::Task);
        match pending.wait {
            Wait::Response(until) => self.wait_until(Some(until)),
            Wait::Sleep(until) => self.wait_interruptibly(Some(until), deadline),
            Wait::Child => self.wait_until(deadline),
            Wait::Task => self.watch_task(),
            // The next transition looks for a signal that came early.
            _ => {}
        }
        journal.pending = Some(pending);
        Ok(())
    }

    fn send(&mut self, to: EntityId, mut call: StoredCall, token: u64) {
        call.reply_to = ReplyTo::Requester(Requester {
            sender: self.entity.clone(),
            token,
        });
        self.effects.sends.push(Ok((to, call)));
    }

    fn send_all(&mut self, journal: &mut Journal, steps: Vec<Step>) -> Vec<ParallelCall> {
        let begin = |step: Step| {
            let entry = Entry {
                id: step.id,
                arguments: step.record_arguments(),
                label: step.label,
                ..Entry::default()
            };
            journal.attempts += 1;
            if let Action::Send(to, call) = step.action {
                self.send(to, *call, journal.token());
            }
            ParallelCall {
                entry,
                has_ended: false,
            }
        };
        steps.into_iter().map(begin).collect()
    }

    fn run_task(
        &mut self,
        journal: &Journal,
        future: BoxFuture<'static, Outcome>,
        timeout: Option<Duration>,
    ) {
        self.effects.task = Some(StartedTask {
            token: journal.token(),
            future,
            timeout,
        });
    }

    /// Sets the reminder that restarts a task after a crash.
    pub(super) fn watch_task(&mut self) {
        self.wait_until(Some(self.now + millis(REMINDER_RETRY)));
    }

    /// Sends a call or a transaction, with the key of the `earlier` attempt if that has no
    /// outcome. Otherwise it needs a new key, or a retry would get the stored reply.
    fn call_keyed(
        &mut self,
        journal: &Journal,
        call: KeyedAction,
        earlier: Option<Pending>,
        timeout: Duration,
    ) -> KeyedAttempt {
        let is_resumed = |earlier: &Pending| matches!(earlier.wait, Wait::Lost);
        let is_resumed = earlier.as_ref().is_some_and(is_resumed);
        let period = if is_resumed {
            SAGA_FOREIGN_KEY_TIME
        } else {
            SAGA_FOREIGN_CALL_TIME
        };
        let earlier = earlier.and_then(|earlier| earlier.keyed);
        let keys = self.keys(journal);
        let attempt = earlier.unwrap_or_else(|| KeyedAttempt {
            token: keys.new_seed(),
            began: self.now,
        });
        let key = keys.of_call(attempt);
        let used = Duration::from_millis(self.now.saturating_sub(attempt.began));
        let limits = TimeLimits {
            give_up: time::later(time::now(), period.saturating_sub(used)),
            without_key: timeout,
        };
        let record = call.needs_record().then(|| RecordId {
            entity: self.entity.clone(),
            name: attempt.record_name(),
        });
        // A repeat writes it too, because a release before 0.1.4 may have begun the attempt without one.
        self.effects.attempt_record.clone_from(&record);
        let caller = Caller {
            system: self.system.clone(),
            name: SagaName {
                kind: self.entity.kind.to_string(),
                id: self.id.to_owned(),
            },
            activation: Weak::clone(&self.activation),
            record,
            key_record: Arc::clone(self.effects.key_record.get_or_insert_default()),
        };
        let future = call.run(caller, key, limits, earlier.is_some());
        self.run_task(journal, Box::pin(future), None);
        attempt
    }

    /// Repeats a task that ended with an earlier activation.
    ///
    /// It may have taken effect, so this happens even if the saga is interrupted. But it may also be
    /// what crashed the process, so it counts as an attempt.
    pub(super) fn repeat_lost_task(
        &mut self,
        journal: &mut Journal,
        step: Step,
        deadline: Option<u64>,
    ) -> Result<(), String> {
        if let Some(pending) = &mut journal.pending
            && pending.keyed.is_none()
        {
            pending.failures += 1;
            if pending.failures >= self.attempts(&step) {
                pending.wait = Wait::Retry(self.now);
                self.failed = Some(FailedAttempt {
                    reason: "its host stopped or crashed during the attempt".to_owned(),
                    is_final: false,
                    taken_index: None,
                });
                return Ok(());
            }
        }
        self.begin(journal, step, deadline)
    }

    /// Replaces the journal with that of a new run.
    fn continue_with(&mut self, journal: &mut Journal, input: Bytes) {
        self.release_children(Some(journal));
        // Tokens and idempotency keys depend on this, and must differ from the last run's.
        let started = self.now.max(journal.started + 1);
        *journal = Journal {
            input,
            started,
            // A run that a restore has taken back must get its stable keys again, on any host.
            steps: KeyHash::of(journal).markers(started),
            run: journal.run + 1,
            signals: std::mem::take(&mut journal.signals),
            parent: journal.parent.take(),
            checks_fields: true,
            has_stable_keys: journal.has_stable_keys,
            key_salt: journal.key_salt,
            ..Journal::default()
        };
        // Committing first keeps a run without steps from blocking the thread.
        self.wait_until(Some(self.now));
    }

    fn keys<'j>(&'j self, journal: &'j Journal) -> Keys<'j> {
        Keys {
            kind: &self.entity.kind,
            id: self.id,
            journal,
        }
    }
}

/// Checks that the journal can record another step.
fn check_capacity(journal: &Journal) -> Result<(), String> {
    let size = |entry: &Entry| {
        let failure = entry.failure.as_ref();
        entry.label.len() + entry.result.len() + failure.map_or(0, |failure| failure.reason.len())
    };
    // The marker of the hash is no step of the function, so it does not count.
    let hash_markers = usize::from(KeyHash::of(journal) == KeyHash::Sha256);
    if journal.steps.len() >= SAGA_STEPS + hash_markers
        || journal.steps.iter().map(size).sum::<usize>() >= SAGA_JOURNAL_BYTES
    {
        return Err(format!(
            "the journal is full (limits: {SAGA_STEPS} steps, {SAGA_JOURNAL_BYTES} bytes); \
             cancel the saga, and split its work with `continue_as` or child sagas"
        ));
    }
    Ok(())
}
