//! The work pool task, which drives `proto::WorkQueue` between the front end and the worker tasks.

use std::collections::BTreeMap;
use std::future::{Ready, poll_fn, ready};
use std::sync::Arc;
use std::task::{Context, Poll};

use futures_util::future::{Join, join};
use futures_util::stream::{FuturesUnordered, StreamExt};
use tokio::sync::{mpsc, oneshot};

use crate::base::limits::{DELIVERY_LINK_FRAMES, DELIVERY_WORKERS_MAX};
use crate::base::time;
use crate::pattern::delivery::DeliveryFault;
use crate::pattern::delivery::front::{Front, FrontEvent};
use crate::pattern::delivery::hub::{Hub, SystemEnd};
use crate::pattern::delivery::message::Retained;
use crate::pattern::delivery::proto::{Outcome, Verdict, WorkQueue, WorkerId};
use crate::pattern::delivery::timer::Timer;
use crate::pattern::delivery::worker::{Ended, FromWorker, Hire, Jobs};

/// Identifies a worker by whether it is local and by its UID.
type WorkerKey = (bool, u64);

/// A request to add or remove a worker.
pub(super) enum Staff<M> {
    Add {
        key: WorkerKey,
        demand: usize,
        hire: Hire<M>,
        answer: oneshot::Sender<Result<(), DeliveryFault>>,
    },
    Remove {
        key: WorkerKey,
        answer: oneshot::Sender<()>,
    },
}

/// The pool's handle to a worker.
struct WorkerHandle<M> {
    key: WorkerKey,
    jobs: Jobs<M>,
    /// `None` once the worker has been removed.
    demand: Option<usize>,
    is_reachable: bool,
}

pub(super) struct PoolTask<M> {
    front: Front<M>,
    queue: WorkQueue<Retained<M>>,
    changes: mpsc::Receiver<Staff<M>>,
    /// No handle is left.
    deserted: bool,
    ids: BTreeMap<WorkerKey, WorkerId>,
    workers: BTreeMap<WorkerId, WorkerHandle<M>>,
    /// Completion signals of the worker tasks.
    ends: FuturesUnordered<Join<Ready<WorkerId>, Ended>>,
    hired: u64,
    to_pool: mpsc::Sender<FromWorker>,
    from_workers: mpsc::Receiver<FromWorker>,
    system_end: SystemEnd,
    timer: Timer,
    name: Arc<str>,
    log: u64,
}

enum Input<M> {
    FromWorker(FromWorker),
    /// The task of a worker has ended.
    WorkerEnded(WorkerId),
    Change(Option<Staff<M>>),
    Front(FrontEvent<M>),
    SystemEnded,
    Timer,
}

impl<M: Send + Sync + 'static> PoolTask<M> {
    pub(super) fn new(
        hub: &Hub,
        front: Front<M>,
        queue: WorkQueue<Retained<M>>,
        changes: mpsc::Receiver<Staff<M>>,
        name: Arc<str>,
        log: u64,
    ) -> Self {
        let (to_pool, from_workers) = mpsc::channel(DELIVERY_LINK_FRAMES);
        Self {
            front,
            queue,
            changes,
            deserted: false,
            ids: BTreeMap::new(),
            workers: BTreeMap::new(),
            ends: FuturesUnordered::new(),
            hired: 0,
            to_pool,
            from_workers,
            system_end: hub.end(),
            timer: Timer::default(),
            name,
            log,
        }
    }

    pub(super) async fn run(mut self) {
        let fault = loop {
            self.assign();
            if self.front.is_done() {
                break DeliveryFault::Stopped;
            }
            match poll_fn(|cx| self.poll_input(cx)).await {
                Input::SystemEnded => break DeliveryFault::SystemStopped,
                Input::FromWorker(said) => self.hear(said),
                Input::WorkerEnded(worker) => self.lose(worker),
                Input::Change(Some(change)) => self.change(change),
                Input::Change(None) => self.deserted = true,
                Input::Front(FrontEvent::Accepted(accepted)) => {
                    for job in accepted {
                        self.queue.offer(job.seq, job.message);
                    }
                }
                Input::Front(FrontEvent::End(fault)) => break fault,
                Input::Front(FrontEvent::Changed) | Input::Timer => {}
            }
        };
        // Workers complete their assigned jobs, but the outcomes are not recorded.
        drop(self.workers);
        drop(self.from_workers);
        drop(self.changes);
        self.front.end(fault).await;
    }

    fn poll_input(&mut self, cx: &mut Context<'_>) -> Poll<Input<M>> {
        if self.system_end.as_mut().poll(cx).is_ready() {
            return Poll::Ready(Input::SystemEnded);
        }
        if let Poll::Ready(Some(said)) = self.from_workers.poll_recv(cx) {
            return Poll::Ready(Input::FromWorker(said));
        }
        if let Poll::Ready(Some((worker, _))) = self.ends.poll_next_unpin(cx) {
            return Poll::Ready(Input::WorkerEnded(worker));
        }
        if !self.deserted
            && let Poll::Ready(change) = self.changes.poll_recv(cx)
        {
            return Poll::Ready(Input::Change(change));
        }
        if let Poll::Ready(event) = self.front.poll_event(cx) {
            return Poll::Ready(Input::Front(event));
        }
        self.timer
            .poll(cx, self.queue.poll_timeout())
            .map(|()| Input::Timer)
    }

    fn hear(&mut self, said: FromWorker) {
        match said {
            FromWorker::Outcome {
                worker,
                seq,
                outcome,
            } => {
                self.record(worker, seq, outcome);
                self.forget_finished(worker);
            }
            FromWorker::Reachable(worker, is_reachable) => {
                self.update(worker, |hand| hand.is_reachable = is_reachable)
            }
            FromWorker::Stopped(worker) => {
                // If the worker is added again, a new task rechecks whether it has stopped.
                self.queue.remove_worker(worker);
                self.forget(worker);
            }
        }
        while let Some(verdict) = self.queue.poll_verdict() {
            match verdict {
                Verdict::Confirmed { seq } => self.front.confirmed(seq),
                Verdict::Rejected {
                    seq,
                    attempts,
                    reason,
                    payload,
                } => self.front.rejected(seq, attempts, reason, payload),
            }
        }
    }

    /// Records an outcome, and logs when a worker's pauses begin and end.
    fn record(&mut self, id: WorkerId, seq: u64, outcome: Outcome) {
        let was_throttled = self.queue.is_throttled(id);
        self.queue
            .handle_outcome(time::now(), id, seq, outcome.clone());
        let Some(WorkerHandle { key: (_, uid), .. }) = self.workers.get(&id) else {
            return;
        };
        if was_throttled && outcome == Outcome::Confirmed {
            tracing::info!(pool = %self.name, uid, "worker has recovered");
        } else if !was_throttled && self.queue.is_throttled(id) {
            tracing::warn!(
                pool = %self.name, uid, ?outcome,
                "worker keeps failing; pausing it between jobs until it confirms one"
            );
        }
    }

    fn change(&mut self, change: Staff<M>) {
        match change {
            Staff::Add {
                key,
                demand,
                hire,
                answer,
            } => {
                let _ = answer.send(self.add(key, demand, hire));
            }
            Staff::Remove { key, answer } => {
                if let Some(id) = self.ids.get(&key).copied() {
                    self.update(id, |hand| hand.demand = None);
                }
                let _ = answer.send(());
            }
        }
    }

    fn add(&mut self, key: WorkerKey, demand: usize, hire: Hire<M>) -> Result<(), DeliveryFault> {
        let known = self.ids.get(&key).copied().filter(|id| {
            let hand = self.workers.get(id);
            hand.is_some_and(|hand| !hand.jobs.is_closed())
        });
        if let Some(id) = known {
            // Reuse the ID so that assigned jobs still count toward the demand.
            self.update(id, |hand| hand.demand = Some(demand));
            return Ok(());
        }
        if self.queue.workers().max(self.workers.len()) >= DELIVERY_WORKERS_MAX {
            return Err(DeliveryFault::PoolFull);
        }
        self.hired += 1;
        let id = WorkerId(self.hired);
        let name = Arc::clone(&self.name);
        let pool = self.to_pool.clone();
        let (jobs, ended) = hire(id, pool, name, self.log);
        self.ids.insert(key, id);
        self.workers.insert(
            id,
            WorkerHandle {
                key,
                jobs,
                demand: Some(demand),
                is_reachable: true,
            },
        );
        self.ends.push(join(ready(id), ended));
        self.queue.add_worker(id, demand);
        Ok(())
    }

    /// Closes a worker's job channel, so its task exits after completing its jobs.
    fn forget(&mut self, id: WorkerId) {
        if let Some(hand) = self.workers.remove(&id)
            && self.ids.get(&hand.key) == Some(&id)
        {
            self.ids.remove(&hand.key);
        }
    }

    fn update(&mut self, id: WorkerId, change: impl FnOnce(&mut WorkerHandle<M>)) {
        let Some(hand) = self.workers.get_mut(&id) else {
            return;
        };
        change(hand);
        match hand.demand {
            Some(demand) if hand.is_reachable => self.queue.add_worker(id, demand),
            Some(_) => self.queue.suspend_worker(time::now(), id),
            None => self.queue.remove_worker(id),
        }
        self.forget_finished(id);
    }

    fn forget_finished(&mut self, id: WorkerId) {
        if !self.queue.has_worker(id)
            && self
                .workers
                .get(&id)
                .is_some_and(|hand| hand.demand.is_none())
        {
            self.forget(id);
        }
    }

    /// Handles the exit of a worker task. If it panicked, its remaining jobs are reassigned.
    fn lose(&mut self, id: WorkerId) {
        // Process the outcomes it sent before exiting.
        while let Ok(said) = self.from_workers.try_recv() {
            self.hear(said);
        }
        self.queue.lose_worker(id);
        self.forget(id);
    }

    fn assign(&mut self) {
        let now = time::now();
        while let Some(assignment) = self.queue.poll_assign(now) {
            let worker = assignment.worker;
            let seq = assignment.seq;
            let hand = self.workers.get(&worker);
            let sent = hand.map(|hand| hand.jobs.try_send(assignment));
            if !matches!(sent, Some(Ok(()))) {
                // The task has exited. `lose` will reassign its other jobs.
                self.queue.remove_worker(worker);
                self.queue
                    .handle_outcome(now, worker, seq, Outcome::NotHandled);
            }
        }
    }
}
