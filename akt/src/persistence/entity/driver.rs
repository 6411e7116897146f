//! Writes an entity's changes, releases its outputs and reads its due records, one at a time.
//!
//! The driver exists only while there is work, so an idle entity has no task.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::FutureExt;
use tokio::sync::oneshot;

use super::changes::Changes;
use super::idle::StateGuard;
use super::keys::Counter;
use super::numbers::{Epoch, EventNumber, Sequence};
use super::open::Open;
use super::outputs::Decided;
use super::pipeline::{Demand, Work};
use super::reminders::KeepsTick;
use super::transaction::{Part, Refused};
use super::{Entity, State};
use crate::actor::admission::Operation;
use crate::actor::call::message_context::Scope;
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::durable::StepNumber;
use crate::actor::durable::output::Output;
use crate::actor::durable::ticket::Gated;
use crate::actor::meter::Measure;
use crate::actor::reply::refused;
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::panic::contain;
use crate::base::text::Sanitized;
use crate::base::time;
use crate::dispatch::task;
use crate::persistence::epochs::Commit;
use crate::persistence::index::{has_claims, submit_claim};
use crate::persistence::journal::unavailable;
use crate::persistence::restore::Confirmed;
use crate::persistence::store::{Activation, EntityId, Write, WriteOutcome};

/// How often one write takes the epoch back. Each previous owner can raise it only once.
const RECLAIMS: usize = 3;

enum Job {
    Release(Decided),
    Write(PendingWrite),
    Transact(Result<Box<Part>, Refused>),
    Claim(Box<Open>),
    /// A step has ended without I/O, which may have left other work.
    Continue,
    ReadDue,
    /// Verifies an entity that has no row, without creating one.
    CheckAbsent,
}

pub(super) struct PendingWrite {
    /// Boxed, because each future that it is passed through would otherwise have room for it.
    pub(super) write: Box<Write>,
    pub(super) bytes: usize,
    unsettled: BTreeMap<Bytes, KeepsTick>,
    last_step: StepNumber,
    pub(super) budget: Option<TimeBudget>,
}

/// What the rest of the node must learn if a write is committed.
pub(super) struct WriteNotice {
    /// The row as the write expects it.
    pub(super) row: Confirmed,
    due: Vec<DueRecord>,
}

struct DueRecord {
    entity: EntityId,
    time: u64,
}

pub(super) fn no_key() -> StoreError {
    let detail = "this node cannot read the key of the entity or of a recipient; see its log";
    StoreError::new(StoreErrorKind::Config, detail)
}

impl State {
    /// Follows each job, and returns the next output that has a verdict.
    fn finish_job(&mut self) -> Option<Decided> {
        self.pipeline.finish_job();
        // No other write is in flight here, so steps without changes depend only on confirmed ones.
        if self.pipeline.pending().is_empty() && !self.is_blocked() {
            let ended = self.steps.last_ended();
            self.steps.commit_to(ended);
        }
        self.outputs.next_decided(&self.steps)
    }

    /// Later changes build on a failed write, so they must never reach the store. A transaction's
    /// parts run in their own tasks, and each starts the driver when it is resolved.
    fn is_blocked(&self) -> bool {
        self.steps.failure().is_some() || self.transactions.has_parts()
    }

    fn next_work(&mut self, has_written: bool) -> Option<Work> {
        let is_live = !self.steps.is_rolled_back();
        let demand = Demand {
            is_blocked: self.is_blocked(),
            has_staged_step: is_live && self.transactions.is_staged(),
            wants_read: is_live && self.inbox.is_woken(),
            has_written,
        };
        let work = self.pipeline.begin_next(demand);
        if work == Some(Work::ReadDue) {
            self.inbox.begin_read();
        }
        work
    }
}

impl Entity {
    /// Starts the driver on a task, unless it is running.
    pub(super) fn drive(self: &Arc<Self>, state: StateGuard<'_>) {
        if let Some(driver) = self.driver(state) {
            task::spawn_on(self.system.runtime(), driver);
        }
    }

    /// Starts the driver on this thread. A step that wrote nothing then needs no task.
    pub(super) fn drive_here(self: &Arc<Self>, state: StateGuard<'_>) {
        let Some(mut driver) = self.driver(state) else {
            return;
        };
        let _outside_the_step = (Gated::enter(None), Scope::enter(None));
        if (&mut driver).now_or_never().is_none() {
            task::spawn_on(self.system.runtime(), driver);
        }
    }

    fn driver(
        self: &Arc<Self>,
        mut state: StateGuard<'_>,
    ) -> Option<impl Future<Output = ()> + Unpin + use<>> {
        if !state.pipeline.start_driver() {
            return None;
        }
        let system = self.system.clone();
        let mut run = Arc::clone(self).run().boxed();
        // Replies may contain references, which are resolved in the current system.
        Some(poll_fn(move |cx| system.enter(|| run.poll_unpin(cx))))
    }

    async fn run(self: Arc<Self>) {
        // Reads and writes alternate, so that neither starves.
        let mut has_written = false;
        while let Some(job) = self.next_job(has_written) {
            match job {
                Job::Release(decided) => self.release(decided).await,
                Job::Write(pending) => {
                    let start = time::now();
                    let last_step = pending.last_step;
                    let permit = self.journal.admission.force(pending.budget);
                    let result = self.complete_and_write(pending).await;
                    if result.is_ok() {
                        permit.succeed(Operation::Write);
                    }
                    self.time(Measure::STORE_WRITE, start);
                    self.written(result, last_step);
                    has_written = true;
                }
                Job::Transact(Err(refused)) => self.state.lock().refuse_part(&refused),
                Job::Transact(Ok(part)) => {
                    Box::pin(self.transact(part)).await;
                    has_written = true;
                }
                Job::Claim(step) => {
                    Box::pin(self.write_claim(step)).await;
                    has_written = true;
                }
                Job::Continue => {}
                Job::CheckAbsent => {
                    if let Err(error) = Box::pin(self.check_absent()).await {
                        self.written(Err(error.unwritten()), StepNumber::NONE);
                    }
                }
                Job::ReadDue => {
                    let _permit = self.journal.admission.force(None);
                    Box::pin(self.read_due()).await;
                    has_written = false;
                }
            }
        }
    }

    fn next_job(self: &Arc<Self>, has_written: bool) -> Option<Job> {
        let mut state = self.state.lock();
        if let Some(decided) = state.finish_job() {
            return Some(Job::Release(decided));
        }
        let job = state.next_work(has_written).map(|work| match work {
            Work::Verify => self.take_verification(&mut state),
            Work::Staged => self.take_staged(&mut state),
            Work::ReadDue => Job::ReadDue,
            Work::Write => self.take_write(&mut state),
        });
        let is_awaited = state.pipeline.take_awaited();
        if state.may_be_writing() {
            drop(state);
        } else {
            state.pipeline.notify_idle();
            state.compact();
        }
        if is_awaited {
            self.actor.wake();
        }
        job
    }

    fn take_staged(self: &Arc<Self>, state: &mut State) -> Job {
        if state.open.is_discarded() {
            state.end_discarded();
            return Job::Continue;
        }
        if state.open.transaction().is_some() {
            return Job::Transact(self.take_part(state));
        }
        debug_assert!(state.steps.settled().is_some(), "a claim is written alone");
        state.transactions.submit();
        Job::Claim(Box::new(std::mem::take(&mut state.open)))
    }

    /// Any write verifies the activation, because a load by another one has raised the epoch.
    fn take_verification(&self, state: &mut State) -> Job {
        if !state.row.exists() && state.pipeline.pending().is_empty() {
            return Job::CheckAbsent;
        }
        self.take_write(state)
    }

    async fn check_absent(&self) -> Result<(), StoreError> {
        let loads = &self.journal.connect().await?.loads;
        match loads.submit(self.id.clone(), self.id.clone(), 0).await? {
            None => Ok(()),
            Some(_) => Err(StoreError::new(
                StoreErrorKind::Superseded,
                "another activation wrote first",
            )),
        }
    }

    fn take_write(&self, state: &mut State) -> Job {
        let changes = state.pipeline.take_pending();
        let last_event = state.events.last;
        let counter = state.keys.counter();
        Job::Write(self.pending_write(state, changes, last_event, counter))
    }

    /// `last_event` and `counter` must include `changes`.
    pub(super) fn pending_write(
        &self,
        state: &mut State,
        changes: Changes,
        last_event: EventNumber,
        counter: Option<Counter>,
    ) -> PendingWrite {
        let bytes = changes.bytes_with_snapshot();
        let empty = state.row.empty_write(self.id.clone());
        let mut write = Write {
            indexes: self.index_updates(&changes),
            last_event: last_event.get(),
            time: self.now(),
            summary: counter
                .and_then(|counter| counter.summary(state.row.sequence().next()))
                .filter(|_| self.journal.is_indexed()),
            ..empty
        };
        let unsettled = changes.move_into(&mut write);
        PendingWrite {
            write: Box::new(write),
            bytes,
            unsettled,
            last_step: state.steps.last_ended(),
            budget: state.turn.budget.take(),
        }
    }

    pub(super) async fn complete_and_write(
        &self,
        mut pending: PendingWrite,
    ) -> Result<(), StoreError> {
        self.complete_with(&mut pending, self.epoch_commit())
            .await?;
        if let Some(role) = self.role_in_shared_commit(&pending.write) {
            return Box::pin(self.write_shared(role, pending.write, pending.bytes)).await;
        }
        self.write_as_owner(pending.write, pending.bytes).await
    }

    /// Completes the write of a transaction.
    pub(super) async fn complete(&self, pending: &mut PendingWrite) -> Result<(), StoreError> {
        self.complete_with(pending, Commit::Awaited).await
    }

    /// Waits until the entity may write, and reads what the write still needs from the store.
    pub(super) async fn complete_with(
        &self,
        pending: &mut PendingWrite,
        creation: Commit,
    ) -> Result<(), StoreError> {
        if self.is_strict() && !self.journal.sharing.is_writable() {
            Box::pin(self.journal.sharing.until_writable()).await?;
        }
        if !pending.unsettled.is_empty() {
            let unsettled = std::mem::take(&mut pending.unsettled);
            let kept = Box::pin(self.keep_ticks(&mut pending.write, unsettled));
            kept.await.map_err(StoreError::unwritten)?;
        }
        if Epoch::new(pending.write.epoch) == Epoch::NO_ROW {
            let created = self.create_row(creation).await;
            pending.write.epoch = created.map_err(StoreError::unwritten)?.get();
        }
        Ok(())
    }

    /// Returns whether the entity may [defer](crate::persistence::epochs) the commit of its epoch.
    pub(super) fn epoch_commit(&self) -> Commit {
        if self.actor.base().owner().is_some() && !self.is_strict() {
            Commit::Deferred
        } else {
            Commit::Awaited
        }
    }

    async fn raise_epoch(&self, commit: Commit) -> Result<Activation, StoreError> {
        let activations = &self.journal.connect().await?.activations;
        activations.raise_with(&self.id, commit).await
    }

    /// Creates the row of an entity that had none when it was loaded, and returns its epoch.
    ///
    /// A load cannot fence an activation that has no row, so this one checks for itself. If it is
    /// still the owner once the row exists, every later load finds the row and raises its epoch.
    /// If two activations both find the sequence at 0, the second has raised the epoch above the
    /// first's, whose write then conflicts.
    async fn create_row(&self, commit: Commit) -> Result<Epoch, StoreError> {
        let stored = self.raise_epoch(commit).await?;
        let detail = if stored.sequence > 0 {
            "another activation wrote first"
        } else if self.actor.is_stopped() || self.actor.base().is_superseded() {
            "the activation ended before its first write"
        } else {
            let key_id = self.journal.take_key_id(&self.id);
            let row = &mut self.state.lock().row;
            row.adopt_epoch(&stored);
            row.require_key(key_id);
            return Ok(Epoch::new(stored.epoch));
        };
        Err(StoreError::new(StoreErrorKind::Superseded, detail))
    }

    /// Writes, and takes the epoch back if a previous owner's delayed load has raised it.
    ///
    /// That owner writes nothing, because it checks its lease after the load. An unchanged sequence
    /// confirms that this activation's state is current.
    pub(super) async fn write_as_owner(
        &self,
        mut write: Box<Write>,
        bytes: usize,
    ) -> Result<(), StoreError> {
        let is_owner = || self.is_exclusive() == Some(true);
        for _ in (0..RECLAIMS).take_while(|_| is_owner()) {
            let conflict = match self.write(write.clone(), bytes).await {
                Err(error) if error.kind() == StoreErrorKind::Superseded && is_owner() => error,
                result => return result,
            };
            let raised = self.raise_epoch(Commit::Awaited).await;
            let stored = raised.map_err(StoreError::unwritten)?;
            if stored.sequence != write.sequence || !is_owner() {
                return Err(conflict);
            }
            write.epoch = stored.epoch;
            self.state.lock().row.adopt_epoch(&stored);
        }
        self.write(write, bytes).await
    }

    /// Submits a write, which the store applies only if its epoch and sequence match the row.
    pub(super) async fn write(&self, write: Box<Write>, bytes: usize) -> Result<(), StoreError> {
        let notice = self.notice(&write);
        let connection = self.journal.connect().await?;
        let outcome = if has_claims(&write) {
            Box::pin(submit_claim(connection, &write, bytes)).await
        } else {
            let outcome = connection.writes.submit(self.id.clone(), *write, bytes);
            outcome.await
        };
        match outcome? {
            WriteOutcome::Committed => self.announce(notice),
            WriteOutcome::Conflict => return Err(Box::pin(self.conflict(&notice.row)).await),
            WriteOutcome::NoKey => return Err(no_key()),
        }
        Ok(())
    }

    pub(super) fn notice(&self, write: &Write) -> WriteNotice {
        let due = write.put.iter().filter_map(|record| {
            let time = record.due?;
            let entity = record.entity.clone();
            Some(DueRecord { entity, time })
        });
        WriteNotice {
            row: self.confirmed(Epoch::new(write.epoch), Sequence::new(write.sequence)),
            due: due.collect(),
        }
    }

    pub(super) fn announce(&self, mut notice: WriteNotice) {
        notice.row.sequence += 1;
        self.journal.restore_detector.note_write(notice.row);
        self.journal.notify_written(&self.id.kind);
        if let Some(grains) = self.journal.grains.get() {
            for due in notice.due {
                Arc::clone(grains).scheduled(&due.entity, due.time);
            }
        }
    }

    /// Returns why the store no longer has the row that a write expected.
    async fn conflict(&self, expected: &Confirmed) -> StoreError {
        if !matches!(self.journal.has_lost(expected).await, Ok(true)) {
            let detail = "another activation, a repair or a restore has changed the entity";
            return StoreError::new(StoreErrorKind::Superseded, detail);
        }
        let detector = &self.journal.restore_detector;
        let restores = detector.restores();
        // A store that keeps its commits can still lose a deferred epoch.
        let was_durable = expected.sequence > 0;
        // After a contest, this is most likely the restore that the activation has yet to act on.
        if was_durable && self.state.lock().pipeline.contests() == self.contests() {
            detector.report(&self.system, restores);
        }
        unavailable("the store went back in time, so the entity is reloaded")
    }

    /// Records the outcome of the write that ends with `last_step`, which decides the held outputs of
    /// the steps up to it.
    pub(super) fn written(&self, result: Result<(), StoreError>, last_step: StepNumber) {
        if let Err(error) = result {
            let error = self.named(&error);
            if error.kind() == StoreErrorKind::Superseded {
                tracing::warn!(error = %Sanitized(&error), "dropping a superseded activation");
                self.system.count(Measure::STORE_ERROR, "conflict", 1);
            } else {
                self.system.count(Measure::STORE_ERROR, "write", 1);
            }
            if error.kind() == StoreErrorKind::OutcomeUnknown {
                self.warn_of_dropped_tells(last_step);
            }
            // Any failure is final. After an unknown outcome, only a new load can tell what the row holds.
            self.state.lock().steps.fail(error, last_step);
            return self.actor.wake();
        }
        let mut guard = self.state.lock();
        let state = &mut *guard;
        state.row.written();
        state.steps.commit_to(last_step);
        state.inbox.written();
        state.turn.written();
        state.forget_written_keys();
        let wakes_successor = state.pipeline.take_successor_wakeup();
        drop(guard);
        if let Some(grains) = self.journal.grains.get().filter(|_| wakes_successor) {
            Arc::clone(grains).wake_successor(&self.id);
        }
    }

    fn warn_of_dropped_tells(&self, last_step: StepNumber) {
        let tells = self.state.lock().outputs.count_tells_to(last_step);
        if tells > 0 {
            tracing::warn!(
                entity = ?self.path(),
                tells,
                "dropping the tells of a write that may have been committed; use `send_durable` \
                 for messages that must arrive"
            );
        }
    }

    async fn release(&self, decided: Decided) {
        match (decided.output, decided.verdict) {
            (Output::Run(run), verdict) => drop(contain(|| run(verdict))),
            (Output::Send(send), Err(fault)) => drop(refused(fault, || drop(send))),
            (Output::Send(send), Ok(())) => {
                if let Ok(Err(letter)) = AssertUnwindSafe(send).catch_unwind().await {
                    self.system.note_dead_letter(letter);
                }
            }
        }
    }

    /// Waits until the driver has nothing left to do.
    pub(super) async fn flushed(&self) {
        let (driver_done, done) = oneshot::channel();
        {
            let mut state = self.state.lock();
            if !state.may_be_writing() {
                return;
            }
            drop(state.pipeline.notify_when_idle(driver_done));
        }
        drop(done.await);
    }
}
