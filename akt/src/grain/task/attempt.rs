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
    DURABLE_RECORD_BYTES, TASK_CHECK_INTERVAL, TASK_COMMIT_TIMEOUT, TASK_ISOLATION_CRASHES,
    TASK_PROGRESS_TIMEOUT,
};
use crate::base::panic::discard;
use crate::base::time;
use crate::grain::service::Service;
use crate::persistence::format::{self, Envelope, payload};
use crate::persistence::journal::Journal;
use crate::persistence::store::EntityId;
use crate::persistence::stored_call::StoredCall;
use crate::persistence::task::{Action, AttemptId, Report, StoredTask, name_in};
use crate::persistence::task_failure::{Failure, TaskErrorKind};
use crate::system::ActorSystem;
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

/// Sends an encoded report to a grain, and returns its reply.
pub(super) async fn send_report(
    service: &Service,
    entity: &EntityId,
    report: Bytes,
    timeout: Duration,
) -> Result<Bytes, AskFault> {
    let mut call = Envelope::Task(report).into_call(None);
    // A report that was given up must not be handled after a later one.
    call.deadline = Some(time::later(time::now(), timeout));
    let asked = service.ask_encoded(KindId::of(&entity.kind), &entity.key, call);
    let reply = time::within(timeout, asked).await;
    reply.unwrap_or(Err(AskFault::Timeout))
}

impl Attempt {
    pub(super) fn system(&self) -> &ActorSystem {
        self.service.coordinator().cluster.system()
    }

    pub(super) async fn is_isolated(&self) -> bool {
        // Each crash takes an attempt, so the first attempts need no read.
        self.id.number > TASK_ISOLATION_CRASHES
            && self
                .read_with_retries()
                .await
                .is_some_and(|task| task.is_isolated())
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
        let start = time::now();
        let action = match select(self.work_with_timeout(task).boxed(), grace_period.boxed()).await
        {
            Either::Left((Ok(StoredCall { method, body, .. }), _)) => {
                Action::Finish { method, body }
            }
            Either::Left((Err(failure), _)) => Action::Fail(failure),
            Either::Right(_) => {
                tracing::warn!(
                    task = self.kind.policy.name,
                    name = name_in(&self.id.name),
                    "interrupting a task at the end of its grace period; it will run again"
                );
                Action::Release
            }
        };
        self.system()
            .time(Measure::TASK_ATTEMPT, self.kind.policy.name, start);
        self.commit(action).await;
    }

    async fn work_with_timeout(self: &Arc<Self>, task: StoredTask) -> Outcome {
        let work = self.work(task).boxed();
        let Some(timeout) = self.kind.timeout else {
            return work.await;
        };
        time::within(timeout, work).await.unwrap_or_else(|| {
            let message = format!("the task timed out after {timeout:?}");
            Err(Failure::new(TaskErrorKind::TimedOut, &message))
        })
    }

    async fn work(self: &Arc<Self>, task: StoredTask) -> Outcome {
        let work = (self.kind.run)(Arc::clone(self), task);
        let mut work = AssertUnwindSafe(work).catch_unwind();
        // The task may contain references, which are resolved in the current system.
        let caught = poll_fn(|cx| self.system().enter(|| work.poll_unpin(cx))).await;
        caught.unwrap_or_else(|panic| {
            let text = panic.downcast_ref::<String>().map(String::as_str);
            let text = text.or_else(|| panic.downcast_ref::<&str>().copied());
            let message = format!("the task panicked: {}", text.unwrap_or("no message"));
            discard(panic);
            Err(Failure::new(TaskErrorKind::Panicked, &message))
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
                    tracing::error!(task = self.kind.policy.name, %error, "dropping a task's progress");
                }),
            }
        })
    }

    /// Commits the call of `Task::on_restart`. The wait is bounded, because its handler may panic.
    pub(super) fn restart(
        &self,
        call: Result<StoredCall, StoreError>,
    ) -> BoxFuture<'_, Result<(), Failure>> {
        const NOT_HANDLED: &str = "the grain did not handle the call of `on_restart`";
        Box::pin(async move {
            let StoredCall { method, body, .. } =
                call.map_err(|error| Failure::new(TaskErrorKind::Failed, &error))?;
            let commit = self.commit(Action::Restart { method, body });
            let committed = time::within(TASK_COMMIT_TIMEOUT, commit).await;
            committed.ok_or_else(|| Failure::new(TaskErrorKind::Failed, &NOT_HANDLED))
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
                task = self.kind.policy.name,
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
        match send_report(&self.service, &self.entity, report, timeout).await {
            Ok(body) if payload(&body) == Ok(Report::OUTDATED) => self.refused.notify_one(),
            Ok(_) => return true,
            Err(fault) => {
                tracing::debug!(task = self.kind.policy.name, %fault, "a task's report was not accepted");
                self.recheck.notify_one();
            }
        }
        false
    }
}
