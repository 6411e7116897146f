//! Runs one attempt of a task, and reports to its grain.

use std::future::poll_fn;
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, Once};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, Either, select};
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::Outcome;
use super::runner::{Kind, Runner};
use crate::actor::meter::Measure;
use crate::actor::{AskFault, StoreError};
use crate::base::backoff::Backoff;
use crate::base::limits::{
    DURABLE_RECORD_BYTES, TASK_CHECK_INTERVAL, TASK_COMMIT_TIMEOUT, TASK_PROGRESS_TIMEOUT,
};
use crate::base::panic::discard;
use crate::base::time;
use crate::grain::service::Service;
use crate::persistence::format::{self, Envelope, payload};
use crate::persistence::journal::Journal;
use crate::persistence::store::EntityId;
use crate::persistence::stored_call::StoredCall;
use crate::persistence::task::{Action, AttemptId, Report, StoredTask};
use crate::system::ActorSystem;
use crate::wire::inspect::TEXT_BYTES;
use crate::wire::{KindId, NamedError, NamedReader, UnknownFields};

const RETRY: Backoff = Backoff::exponential(Duration::from_millis(50), Duration::from_secs(2));

pub(super) struct Attempt {
    pub(super) service: Arc<Service>,
    pub(super) kind: Arc<Kind>,
    pub(super) entity: EntityId,
    pub(super) id: AttemptId,
    /// Makes the attempt check at once whether it is still current.
    pub(super) recheck: Notify,
    /// Ends the attempt, because the grain has replied that it is outdated.
    pub(super) refused: Notify,
    pub(super) progress_error: Once,
    /// The fields of the stored value that the task's type does not have.
    pub(super) unknown: Mutex<Option<Box<UnknownFields>>>,
}

impl Attempt {
    pub(super) fn system(&self) -> &ActorSystem {
        self.service.coordinator().cluster.system()
    }

    /// Completes when the attempt's outcome is committed or no longer matters.
    pub(super) async fn run(self: &Arc<Self>, runner: &Runner) {
        let refused = self.refused.notified().boxed();
        select(refused, self.claim_and_work(runner).boxed()).await;
    }

    async fn claim_and_work(self: &Arc<Self>, runner: &Runner) {
        let lost = self.watch_while(StoredTask::can_be_claimed_by).boxed();
        if let Either::Left(_) = select(lost, self.commit(Action::Claim).boxed()).await {
            return;
        }
        // This condition is stricter, because a restore of the store can take the claim back.
        let outdated = self.watch_while(StoredTask::is_run_by).boxed();
        select(outdated, self.work_and_report(runner).boxed()).await;
    }

    /// After an early return, the grain's next check starts another attempt.
    async fn work_and_report(self: &Arc<Self>, runner: &Runner) {
        // Read after the claim, when no earlier attempt can add a checkpoint.
        let stored = self.read_with_retries().await;
        let Some(task) = stored.filter(|task| task.is_run_by(&self.id)) else {
            return;
        };
        let grace_period = async {
            runner.stopping().await;
            time::sleep(self.kind.grace_period).await;
        };
        let outcome = match select(self.work(task.input).boxed(), grace_period.boxed()).await {
            Either::Left((outcome, _)) => outcome,
            Either::Right(_) => {
                tracing::warn!(
                    task = self.kind.name,
                    "interrupting a task at the end of its grace period; it will run again"
                );
                return;
            }
        };
        let action = match outcome {
            Ok(StoredCall { method, body, .. }) => Action::Finish { method, body },
            Err(mut reason) => {
                reason.truncate(reason.floor_char_boundary(TEXT_BYTES));
                Action::Fail(reason)
            }
        };
        self.commit(action).await;
    }

    async fn work(self: &Arc<Self>, input: Bytes) -> Outcome {
        let work = (self.kind.run)(Arc::clone(self), input);
        let mut work = AssertUnwindSafe(work).catch_unwind();
        // The task may contain references, which are resolved in the current system.
        let caught = poll_fn(|cx| self.system().enter(|| work.poll_unpin(cx))).await;
        caught.unwrap_or_else(|panic| {
            discard(panic);
            Err("the task panicked".to_owned())
        })
    }

    /// Completes when the task is gone or fails `condition`. It reads the store, because a call would
    /// activate a deleted grain.
    async fn watch_while(&self, condition: fn(&StoredTask, &AttemptId) -> bool) {
        loop {
            time::within(TASK_CHECK_INTERVAL, self.recheck.notified()).await;
            if let Ok(task) = self.read().await
                && task.is_none_or(|task| !condition(&task, &self.id))
            {
                return;
            }
        }
    }

    async fn read(&self) -> Result<Option<StoredTask>, StoreError> {
        StoredTask::read(&Journal::of(self.system()), &self.entity, &self.id.name).await
    }

    async fn read_with_retries(&self) -> Option<StoredTask> {
        let mut delays = RETRY.delays();
        loop {
            if let Ok(task) = self.read().await {
                return task;
            }
            time::sleep(delays.advance()).await;
        }
    }

    pub(super) fn progress(&self, call: Result<StoredCall, StoreError>) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            match call {
                Ok(StoredCall { method, body, .. }) => {
                    let report = self.report(Action::Progress { method, body });
                    self.send(report, TASK_PROGRESS_TIMEOUT).await;
                }
                Err(error) => self.progress_error.call_once(|| {
                    tracing::error!(task = self.kind.name, %error, "dropping a task's progress");
                }),
            }
        })
    }

    pub(super) fn checkpoint(
        &self,
        input: Result<Bytes, StoreError>,
    ) -> BoxFuture<'_, Result<(), StoreError>> {
        Box::pin(async move {
            let action = Action::Checkpoint(self.add_unknown_fields(input?)?);
            self.commit(action).await;
            Ok(())
        })
    }

    pub(super) fn find_unknown_fields(
        &self,
        input: &[u8],
        mut read: fn(&mut NamedReader<'_>) -> Result<(), NamedError>,
    ) -> Result<(), String> {
        let unknown = format::read(input, |value| UnknownFields::read(value, &mut read));
        *self.unknown.lock() = unknown.map_err(|failure| failure.to_string())?;
        Ok(())
    }

    fn add_unknown_fields(&self, input: Bytes) -> Result<Bytes, StoreError> {
        // The task continues after a refused checkpoint, so that must not change the fields.
        let Some(mut unknown) = self.unknown.lock().clone() else {
            return Ok(input);
        };
        let mut merged = Vec::new();
        let dropped = unknown.write(payload(&input).map_err(format::rejected)?, &mut merged);
        if merged.len() > DURABLE_RECORD_BYTES {
            return Err(StoreError::too_large(format!(
                "checkpoint too large with the fields of another release ({} bytes, limit {DURABLE_RECORD_BYTES}); \
                 list obsolete fields in `drop_fields`",
                merged.len()
            )));
        }
        if dropped.count > 0 {
            tracing::warn!(
                task = self.kind.name,
                fields = ?dropped.names,
                "dropping fields of a task that this release does not know, because the values that held them changed"
            );
            self.system()
                .count(Measure::STATE_MISMATCH, "dropped", dropped.count);
        }
        *self.unknown.lock() = Some(unknown);
        Ok(format::from_payload(&merged))
    }

    fn report(&self, action: Action) -> Bytes {
        let attempt = self.id.clone();
        Report { attempt, action }.encode()
    }

    /// Repeats a report until it is committed. If the attempt is outdated, this future is dropped.
    async fn commit(&self, action: Action) {
        let report = self.report(action);
        let mut delays = RETRY.delays();
        while !self.send(report.clone(), TASK_COMMIT_TIMEOUT).await {
            time::sleep(delays.advance()).await;
        }
    }

    /// Returns `true` if the grain has accepted the report.
    async fn send(&self, report: Bytes, timeout: Duration) -> bool {
        let mut call = Envelope::Task(report).into_call(None);
        // A report that was given up must not be handled after a later one.
        call.deadline = Some(time::later(time::now(), timeout));
        let kind = KindId::of(&self.entity.kind);
        let asked = self.service.ask_encoded(kind, &self.entity.key, call);
        let reply = time::within(timeout, asked).await;
        match reply.unwrap_or(Err(AskFault::Timeout)) {
            Ok(body) if payload(&body) == Ok(Report::OUTDATED) => self.refused.notify_one(),
            Ok(_) => return true,
            Err(fault) => {
                tracing::debug!(task = self.kind.name, %fault, "a task's report was not accepted");
                self.recheck.notify_one();
            }
        }
        false
    }
}
