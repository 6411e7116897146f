//! Runs one attempt of a task, and reports to its grain.

use std::future::{pending, poll_fn};
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, Once};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, Either, select};
use parking_lot::Mutex;
use tokio::sync::{MutexGuard, Notify, watch};

use super::kind::Kind;
use super::protocol::{Entry, Stage};
use super::runner::Runner;
use super::silence::Liveness;
use super::slots::Slot;
use super::stalled::{PatientClaim, Recovery, Role};
use super::{Outcome, Unfinished};
use crate::actor::call::kind::{CallKind, NO_HANDLER};
use crate::actor::call::origin::Origin;
use crate::actor::meter::Measure;
use crate::actor::{AskFault, InboundCall, StoreError};
use crate::base::backoff::Backoff;
use crate::base::limits::{
    DURABLE_RECORD_BYTES, TASK_CHECK_INTERVAL, TASK_CLAIM_PATIENCE, TASK_COMMIT_TIMEOUT,
    TASK_DELIVERY_TIMEOUT, TASK_EARLY_CLAIM_WAIT, TASK_ISOLATION_TIME, TASK_PROGRESS_TIMEOUT,
};
use crate::base::panic::discard;
use crate::base::text::Sanitized;
use crate::base::time;
use crate::grain::service::Service;
use crate::persistence::journal::Journal;
use crate::persistence::records::format::{self, payload};
use crate::persistence::records::stored_call::StoredCall;
use crate::persistence::records::task::{
    Action, AttemptId, EarlyClaim, Report, StoredTask, name_in,
};
use crate::persistence::store::EntityId;
use crate::persistence::task_failure::{Failure, TaskErrorKind};
use crate::system::ActorSystem;
use crate::wire::{KindId, NamedError, NamedReader, UnknownFields};

pub(super) const RETRY: Backoff =
    Backoff::exponential(Duration::from_millis(50), Duration::from_secs(2));

/// Limits how fast a queue is retried during an outage.
const UNREAD_PAUSE: Duration = Duration::from_secs(1);

/// Shared by a node's attempts with the same grain and task name. An attempt holds it for as long as
/// the task's future exists.
pub(super) type NameLock = Arc<tokio::sync::Mutex<()>>;

pub(super) struct Attempt {
    pub(super) runner: Runner,
    pub(super) entry: Entry,
    pub(super) stage: watch::Sender<Stage>,
    pub(super) kind: Arc<Kind>,
    pub(super) entity: EntityId,
    pub(super) id: AttemptId,
    pub(super) name_lock: NameLock,
    /// Makes the attempt check at once whether it is still current.
    pub(super) recheck: Notify,
    /// Ends the attempt, because the grain has replied that it is outdated.
    refused: Notify,
    progress_error: Once,
    pub(super) liveness: Liveness,
    /// Why the grain has not accepted the last report.
    last_fault: Mutex<Option<AskFault>>,
    /// The fields of the stored value that the task's type does not have.
    unknown: Mutex<Option<Box<UnknownFields>>>,
}

/// How an attempt has come to this node.
pub(super) enum Launch {
    /// It has capacity, and must be claimed.
    Queued(Slot),
    /// It was claimed by the commit that started its task, and needs capacity.
    Claimed {
        /// `None` if a handler may have canceled it since.
        task: Option<Box<StoredTask>>,
        claim: EarlyClaim,
    },
}

/// What must be queued after an attempt that has not begun.
pub(super) enum Requeue {
    /// The task that the store has now.
    Stored(StoredTask),
    /// The same attempt, behind the other tasks of its key.
    Later,
    /// The same attempt in the same place, after its grain was stalled.
    Recovered,
}

/// An attempt's share of the limits. It must be dropped after the task's future.
struct Capacity<'a> {
    attempt: &'a Attempt,
    slot: Option<Slot>,
}

impl Drop for Capacity<'_> {
    fn drop(&mut self) {
        // Released first, because the scheduler starts the next attempt as soon as it is told.
        self.slot = None;
        self.attempt.stage.send_modify(|stage| {
            *stage = if *stage == Stage::Starting {
                Stage::Skipped
            } else {
                Stage::Ended
            };
        });
        if !self.attempt.kind.queue.lock().is_empty() {
            self.attempt.kind.changed.notify_one();
        }
    }
}

/// Sends an encoded report to a grain, and returns its reply.
pub(super) async fn send_report(
    service: &Service,
    entity: &EntityId,
    report: Bytes,
    timeout: Duration,
) -> Result<Bytes, AskFault> {
    let mut call = InboundCall::new(CallKind::TaskReport, NO_HANDLER, report);
    // A report that was given up must not be handled after a later one.
    call.deadline = Some(time::later(time::now(), timeout));
    let asked = service.ask_encoded(KindId::of(&entity.kind), &entity.key, call);
    let reply = time::within(timeout, asked).await;
    reply.unwrap_or(Err(AskFault::Timeout))
}

impl Attempt {
    pub(super) fn new(runner: Runner, kind: Arc<Kind>, entry: Entry, name_lock: NameLock) -> Self {
        Self {
            entity: entry.job.location.entity(),
            id: entry.job.attempt_on(runner.addr().to_string()),
            stage: watch::Sender::new(Stage::Starting),
            recheck: Notify::new(),
            refused: Notify::new(),
            progress_error: Once::new(),
            liveness: Liveness::new(),
            last_fault: Mutex::default(),
            unknown: Mutex::default(),
            runner,
            kind,
            entry,
            name_lock,
        }
    }

    pub(super) fn system(&self) -> &ActorSystem {
        self.runner.system()
    }

    /// Completes when the attempt's outcome is committed or no longer matters.
    pub(super) async fn run(self: &Arc<Self>, launch: Launch) -> Option<Requeue> {
        let work = match launch {
            Launch::Queued(slot) => self.run_queued(self.capacity(slot)).boxed(),
            Launch::Claimed { task, claim } => {
                self.run_claimed(task.map(|task| *task), claim).boxed()
            }
        };
        tokio::select! {
            biased;
            () = self.refused.notified() => None,
            waiting = work => waiting,
        }
    }

    fn capacity(&self, slot: Slot) -> Capacity<'_> {
        Capacity {
            attempt: self,
            slot: Some(slot),
        }
    }

    async fn run_claimed(
        self: &Arc<Self>,
        mut task: Option<StoredTask>,
        claim: EarlyClaim,
    ) -> Option<Requeue> {
        let Kind { slots, spec, .. } = &*self.kind;
        let mut slot = slots.try_take(self.entry.limit_key, spec.share);
        if slot.is_none() {
            let take = slots.take(self.entry.limit_key);
            slot = time::within(TASK_EARLY_CLAIM_WAIT, take).await.flatten();
        }
        let Some(slot) = slot else {
            self.commit(Action::Unclaim).await;
            return self
                .read_with_retries()
                .await
                .filter(StoredTask::is_waiting)
                .map(Requeue::Stored);
        };
        drop(claim);
        task.take_if(|_| self.recheck.notified().now_or_never().is_some());
        self.run_while_current(task, self.capacity(slot)).await;
        None
    }

    async fn run_queued(self: &Arc<Self>, capacity: Capacity<'_>) -> Option<Requeue> {
        let patience = match self.begin_claim() {
            Ok(patience) => patience,
            Err(recovery) => {
                drop(capacity);
                return Some(self.wait_for(recovery).await);
            }
        };
        // A queue can be outdated, and a claim would activate a deleted grain.
        let task = match self.read().await {
            Ok(task) => task?,
            // The wait is short, because another node may be able to use the capacity.
            Err(error) if error.is_transient() => {
                time::sleep(UNREAD_PAUSE).await;
                return Some(Requeue::Later);
            }
            Err(error) => {
                tracing::error!(task = self.kind.spec.policy.name, %error, "failed to read a waiting task");
                return None;
            }
        };
        if !task.can_be_claimed_by(&self.id) {
            // The queue may have dropped the current task for this one.
            return task.is_waiting().then_some(Requeue::Stored(task));
        }
        let mut isolation = None;
        if let Some(group) = task.suspect_group() {
            let suspects = &self.runner.registry.suspects;
            isolation = suspects.try_join(group);
            if isolation.is_none() {
                drop((capacity, patience));
                suspects.vacancy(group).await;
                return Some(Requeue::Later);
            }
        }
        let stalled = tokio::select! {
            biased;
            () = self.watch_while(StoredTask::can_be_claimed_by) => return None,
            () = self.commit(Action::Claim) => None,
            role = self.claim_is_late() => Some(role),
        };
        drop(patience);
        if let Some(role) = stalled {
            // A grain that is stuck must not keep the capacity from the tasks of others.
            drop((isolation, capacity));
            return match role {
                Some(role) => self.take_back_claim(role).boxed().await,
                None => Some(Requeue::Later),
            };
        }
        // Until the claim, an attempt that had not ended could add a checkpoint.
        let task = task.node.is_none().then_some(task);
        let isolate = async {
            // A task that never ends must not keep the others from running.
            if let Some(_guard) = isolation {
                time::sleep(self.kind.spec.timeout.unwrap_or(TASK_ISOLATION_TIME)).await;
            }
            pending::<()>().await;
        };
        select(
            self.run_while_current(task, capacity).boxed(),
            isolate.boxed(),
        )
        .await;
        None
    }

    /// Fails if the attempt must first wait for its grain, without capacity.
    fn begin_claim(&self) -> Result<Option<PatientClaim<'_>>, Recovery> {
        if let Some(recovery) = self.kind.stalled.recovery(&self.entity.key) {
            return Err(recovery);
        }
        if !self.entry.is_patient {
            return Ok(None);
        }
        self.kind.patient_claims.add(&self.entity.key).map(Some)
    }

    async fn wait_for(&self, recovery: Recovery) -> Requeue {
        tokio::select! {
            biased;
            () = self.runner.registry.stopping() => Requeue::Later,
            () = recovery.wait() => Requeue::Recovered,
        }
    }

    /// Completes when the attempt must stop waiting for its claim. Returns `None` if too many grains are stalled.
    async fn claim_is_late(&self) -> Option<Role<'_>> {
        let stall = || self.kind.stalled.add(&self.entity.key);
        time::sleep(TASK_CLAIM_PATIENCE).await;
        if !self.entry.is_patient
            && let Some(role) = stall()
        {
            return Some(role);
        }
        time::sleep(TASK_COMMIT_TIMEOUT - TASK_CLAIM_PATIENCE).await;
        stall()
    }

    /// Waits until the grain commits again. The claim may still be committed, and would then count as a crash.
    async fn take_back_claim(&self, role: Role<'_>) -> Option<Requeue> {
        let unclaim = async {
            let _probe = match role {
                Role::Probe(probe) => probe,
                Role::Follower(recovery) => {
                    recovery.wait().await;
                    return self.commit(Action::Unclaim).await;
                }
            };
            let mut commit = self.commit(Action::Unclaim).boxed();
            if time::within(TASK_CHECK_INTERVAL, &mut commit)
                .await
                .is_none()
            {
                self.report_stall();
                commit.await;
            }
        };
        // A stalled grain must not use up the grace period of a node that stops.
        let stopping = async {
            self.runner.registry.stopping().await;
            time::sleep(TASK_CLAIM_PATIENCE).await;
        };
        tokio::select! {
            biased;
            () = self.watch_while(StoredTask::can_be_claimed_by) => None,
            () = unclaim => Some(Requeue::Recovered),
            () = stopping => None,
        }
    }

    fn report_stall(&self) {
        let fault = self.last_fault.lock().take().unwrap_or(AskFault::Timeout);
        tracing::warn!(
            entity = ?(self.kind.spec.owner_path)(&self.entity.key),
            task = self.kind.spec.policy.name,
            error = %Sanitized(&fault),
            "a grain does not respond, so its tasks wait while those of others run"
        );
    }

    /// Follows the claim. Reads the task unless it is `known`.
    async fn run_while_current(
        self: &Arc<Self>,
        known: Option<StoredTask>,
        capacity: Capacity<'_>,
    ) {
        let task = match known {
            None => self
                .read_with_retries()
                .await
                .filter(|task| task.is_run_by(&self.id)),
            known => known,
        };
        if let Some(task) = task {
            // This condition is stricter than the claim's, because a restore can take the claim back.
            let outdated = self.watch_while(StoredTask::is_run_by).boxed();
            select(outdated, self.work_and_report(task, capacity).boxed()).await;
        }
    }

    async fn work_and_report(self: &Arc<Self>, task: StoredTask, capacity: Capacity<'_>) {
        let grace_period = async {
            self.runner.registry.stopping().await;
            time::sleep(self.kind.spec.grace_period).await;
        };
        let start = time::now();
        let action = match select(self.work_with_timeout(task).boxed(), grace_period.boxed()).await
        {
            Either::Left((Ok(StoredCall { method, body, .. }), _)) => {
                self.note_finished();
                Action::Finish { method, body }
            }
            Either::Left((Err(Unfinished::Failed(failure)), _)) => Action::Fail(failure),
            Either::Left((Err(Unfinished::Postponed(delay)), _)) => Action::Postpone(delay),
            Either::Right(_) => {
                tracing::warn!(
                    task = self.kind.spec.policy.name,
                    name = name_in(&self.id.name),
                    "interrupting a task at the end of its grace period; it will run again"
                );
                Action::Release
            }
        };
        self.system()
            .time(Measure::TASK_ATTEMPT, self.kind.spec.policy.name, start);
        drop(capacity);
        if let Action::Finish { method, body } = &action {
            let deliver = Action::Deliver {
                method: *method,
                body: body.clone(),
            };
            if self.send(self.report(deliver), TASK_DELIVERY_TIMEOUT).await {
                return;
            }
        }
        self.commit(action).await;
    }

    /// Waits until this node has dropped the future of the attempt that this one replaces.
    async fn lock_name(&self) -> MutexGuard<'_, ()> {
        if let Ok(guard) = self.name_lock.try_lock() {
            return guard;
        }
        tracing::debug!(
            task = self.kind.spec.policy.name,
            name = name_in(&self.id.name),
            "waiting for a replaced task to end"
        );
        // If the grain is on another node, nothing has told the holder yet.
        self.runner.registry.recheck_others(&self.entry.job);
        self.name_lock.lock().await
    }

    async fn work_with_timeout(self: &Arc<Self>, task: StoredTask) -> Outcome {
        // Declared before the task's future, so that it is dropped after it, also on cancellation.
        let _name = self.lock_name().await;
        let work = self.work(task).boxed();
        let Some(timeout) = self.kind.spec.timeout else {
            return work.await;
        };
        time::within(timeout, work).await.unwrap_or_else(|| {
            let message = format!("the task timed out after {timeout:?}");
            Err(Failure::new(TaskErrorKind::TimedOut, &message).into())
        })
    }

    async fn work(self: &Arc<Self>, task: StoredTask) -> Outcome {
        let work = Origin::Service.around((self.kind.spec.run)(Arc::clone(self), task));
        let mut work = AssertUnwindSafe(work).catch_unwind();
        // The task may contain references, which are resolved in the current system.
        let caught = poll_fn(|cx| self.system().enter(|| work.poll_unpin(cx))).await;
        caught.unwrap_or_else(|panic| {
            let text = panic.downcast_ref::<String>().map(String::as_str);
            let text = text.or_else(|| panic.downcast_ref::<&str>().copied());
            let message = format!("the task panicked: {}", text.unwrap_or("no message"));
            discard(panic);
            Err(Failure::new(TaskErrorKind::Panicked, &message).into())
        })
    }

    /// Completes when the task is gone or fails `condition`. It reads the store, because a call would
    /// activate a deleted grain.
    async fn watch_while(&self, condition: fn(&StoredTask, &AttemptId) -> bool) {
        loop {
            time::within(TASK_CHECK_INTERVAL, self.recheck.notified()).await;
            self.log_if_silent();
            if let Ok(task) = self.read().await
                && task.is_none_or(|task| !condition(&task, &self.id))
            {
                return;
            }
        }
    }

    fn read(&self) -> BoxFuture<'_, Result<Option<StoredTask>, StoreError>> {
        Box::pin(async {
            StoredTask::read(&Journal::of(self.system()), &self.entity, &self.id.name).await
        })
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
        self.liveness.note_report();
        Box::pin(async move {
            match call {
                Ok(StoredCall { method, body, .. }) => {
                    let report = self.report(Action::Progress { method, body });
                    self.send(report, TASK_PROGRESS_TIMEOUT).await;
                }
                Err(error) => self.progress_error.call_once(|| {
                    tracing::error!(task = self.kind.spec.policy.name, %error, "dropping a task's progress");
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
        is_repeated: bool,
    ) -> BoxFuture<'_, Result<(), StoreError>> {
        self.liveness.note_report();
        Box::pin(async move {
            let input = self.add_unknown_fields(input?)?;
            self.commit(Action::Checkpoint { input, is_repeated }).await;
            Ok(())
        })
    }

    /// Fails if the task sets one of them, since it would then do other work than was asked for.
    pub(super) fn find_unknown_fields(
        &self,
        input: &[u8],
        mut read: fn(&mut NamedReader<'_>) -> Result<(), NamedError>,
    ) -> Result<(), Failure> {
        let unknown = format::read(input, |value| UnknownFields::read(value, &mut read));
        let unknown = unknown.map_err(|error| Failure::new(TaskErrorKind::Undecodable, &error))?;
        let set = unknown
            .as_ref()
            .map(|it| it.set_names())
            .unwrap_or_default();
        if !set.is_empty() {
            let reason = format!(
                "the task sets fields that this release does not know, {set:?}; it waits for a release \
                 that has them or names them in `drop_fields`"
            );
            return Err(Failure {
                retry_after: Some(TASK_CHECK_INTERVAL),
                ..Failure::new(TaskErrorKind::UnknownField, &reason)
            });
        }
        *self.unknown.lock() = unknown;
        Ok(())
    }

    fn add_unknown_fields(&self, input: Bytes) -> Result<Bytes, StoreError> {
        // The task continues after a refused checkpoint, so that must not change the fields.
        let Some(mut unknown) = self.unknown.lock().clone() else {
            return Ok(input);
        };
        let (merged, dropped) = format::with_unknown_fields(&input, &mut unknown)?;
        if merged.len() > DURABLE_RECORD_BYTES {
            return Err(StoreError::too_large(format!(
                "checkpoint too large with the fields of another release ({} bytes, limit {DURABLE_RECORD_BYTES}); \
                 list obsolete fields in `drop_fields`",
                merged.len()
            )));
        }
        if dropped.count > 0 {
            tracing::warn!(
                task = self.kind.spec.policy.name,
                fields = ?dropped.names,
                "dropping fields of a task that this release does not know, because the values that held them changed"
            );
            self.system()
                .count(Measure::STATE_MISMATCH, "dropped", dropped.count);
        }
        *self.unknown.lock() = Some(unknown);
        Ok(merged)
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
        match send_report(&self.runner.service, &self.entity, report, timeout).await {
            Ok(body) if payload(&body) == Ok(Report::OUTDATED) => self.refused.notify_one(),
            Ok(_) => return true,
            Err(fault) => {
                tracing::debug!(task = self.kind.spec.policy.name, %fault, "a task's report was not accepted");
                *self.last_fault.lock() = Some(fault);
                self.recheck.notify_one();
            }
        }
        false
    }
}
