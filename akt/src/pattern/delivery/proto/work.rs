//! The work-pulling state machine, which assigns jobs to workers up to their demand.
//!
//! ```text
//!   offer            assign, to the least loaded worker             Confirmed
//!  ───────▶ waiting ──────────────────────────────────▶ assigned ──────────────▶ gone
//!              ▲                                           │
//!              │  after a wait, to another worker if any   │ Failed, and attempts are left
//!              ├───────────────────────────────────────────┤
//!              │  at once, if the worker is gone           │ NotHandled, or the worker is lost
//!              └───────────────────────────────────────────┘
//! ```
//!
//! A handler's error does not say whether the job or the worker is at fault, so the queue compares
//! workers. A worker is *failing* from a failure until its next confirmation. Its further failures
//! cost a job nothing as long as another worker may succeed with that job. A failing worker is always
//! free and would attract most jobs, so it is also paused, unless all workers are failing.
//!
//! A worker whose node is unreachable gets no jobs, but for a while it still counts as one that may
//! succeed. Otherwise a short partition would leave a broken worker to reject every job.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use crate::base::backoff::Backoff;
use crate::base::limits::{DELIVERY_WORKER_ABSENCE, DELIVERY_WORKER_PAUSE};
use crate::base::time::{Instant, later};
use crate::pattern::delivery::proto::attempts::Attempts;
use crate::pattern::delivery::proto::consumer::Outcome;

/// A worker ID, unique within a queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct WorkerId(pub(crate) u64);

/// A job for a worker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Assignment<T> {
    pub(crate) worker: WorkerId,
    pub(crate) seq: u64,
    /// Counted from 1.
    pub(crate) attempt: u32,
    pub(crate) payload: T,
}

/// The final outcome of a job, emitted once.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Verdict<T> {
    Confirmed {
        seq: u64,
    },
    Rejected {
        seq: u64,
        attempts: u32,
        reason: Arc<str>,
        payload: T,
    },
}

#[derive(Debug)]
struct Job<T> {
    payload: T,
    attempts: Attempts,
    /// The workers that have failed this job.
    failed_on: Vec<WorkerId>,
    /// The assigned worker.
    with: Option<WorkerId>,
    /// The worker of the last failed attempt.
    last: Option<WorkerId>,
    /// When the next retry is due.
    until: Option<Instant>,
}

#[derive(Debug)]
struct Worker {
    /// 0 if the worker was removed and is completing its jobs.
    demand: usize,
    jobs: BTreeSet<u64>,
    /// The assignment counter at its last job. Ties go to the least recently used worker.
    turn: u64,
    /// Its latest outcome was not a confirmation.
    is_failing: bool,
    /// The number of pauses since its last confirmation.
    pauses: u32,
    paused_until: Option<Instant>,
}

impl<T> Job<T> {
    /// Returns `false` if the worker was removed, or if it is failing and has already failed this job.
    fn may_succeed_on(&self, id: WorkerId, worker: &Worker) -> bool {
        worker.demand > 0 && !(worker.is_failing && self.failed_on.contains(&id))
    }
}

/// Jobs and workers.
#[derive(Debug)]
pub(crate) struct WorkQueue<T> {
    attempts: u32,
    retry: Backoff,
    next: u64,
    jobs: BTreeMap<u64, Job<T>>,
    ready: BTreeSet<u64>,
    delayed: BTreeSet<(Instant, u64)>,
    workers: BTreeMap<WorkerId, Worker>,
    /// Workers with demand, the least loaded first.
    free: BTreeSet<(usize, u64, WorkerId)>,
    /// The ends of the workers' pauses.
    paused: BTreeSet<(Instant, WorkerId)>,
    /// Until when each unreachable worker is expected back.
    absent: BTreeMap<WorkerId, Instant>,
    turns: u64,
    verdicts: VecDeque<Verdict<T>>,
}

impl<T: Clone> WorkQueue<T> {
    /// Creates a queue that rejects jobs after `attempts` attempts (at least 1).
    pub(crate) fn new(next: u64, attempts: u32, retry: Backoff) -> Self {
        Self {
            attempts: attempts.max(1),
            retry,
            next,
            jobs: BTreeMap::new(),
            ready: BTreeSet::new(),
            delayed: BTreeSet::new(),
            workers: BTreeMap::new(),
            free: BTreeSet::new(),
            paused: BTreeSet::new(),
            absent: BTreeMap::new(),
            turns: 0,
            verdicts: VecDeque::new(),
        }
    }

    // ---- getters

    /// Workers, with those that were removed and are not finished.
    pub(crate) fn workers(&self) -> usize {
        self.workers.len()
    }

    pub(crate) fn has_worker(&self, id: WorkerId) -> bool {
        self.workers.contains_key(&id)
    }

    /// Returns `true` if the worker has been paused since its last confirmation.
    pub(crate) fn is_throttled(&self, id: WorkerId) -> bool {
        self.workers
            .get(&id)
            .is_some_and(|worker| worker.pauses > 0)
    }

    #[cfg(test)]
    pub(crate) fn jobs(&self) -> usize {
        self.jobs.len()
    }

    // ---- commands

    /// Enqueues a job. Sequence numbers must increase.
    pub(crate) fn offer(&mut self, seq: u64, payload: T) {
        debug_assert!(seq >= self.next, "jobs come in the order of their numbers");
        self.next = seq.saturating_add(1);
        let job = Job {
            payload,
            attempts: Attempts::default(),
            failed_on: Vec::new(),
            with: None,
            last: None,
            until: None,
        };
        self.jobs.insert(seq, job);
        self.ready.insert(seq);
    }

    /// Adds a worker or updates its demand. Assigned jobs count toward the demand.
    pub(crate) fn add_worker(&mut self, id: WorkerId, demand: usize) {
        self.absent.remove(&id);
        let demand = demand.max(1);
        let worker = self.workers.entry(id).or_insert_with(|| Worker {
            demand,
            jobs: BTreeSet::new(),
            turn: 0,
            is_failing: false,
            pauses: 0,
            paused_until: None,
        });
        self.free.remove(&(worker.jobs.len(), worker.turn, id));
        worker.demand = demand;
        self.list(id);
    }

    /// Stops assigning jobs to a worker. It stays registered until its jobs complete.
    pub(crate) fn remove_worker(&mut self, id: WorkerId) {
        self.absent.remove(&id);
        self.unlist(id);
        if let Some(worker) = self.workers.get_mut(&id) {
            worker.demand = 0;
        }
        self.list(id);
    }

    /// Stops assigning jobs to a worker that cannot be reached, until it is added again.
    pub(crate) fn suspend_worker(&mut self, now: Instant, id: WorkerId) {
        self.remove_worker(id);
        self.absent.insert(id, later(now, DELIVERY_WORKER_ABSENCE));
    }

    /// Gives the jobs of a worker to others at once; it may still be doing one of them.
    pub(crate) fn lose_worker(&mut self, id: WorkerId) {
        self.absent.remove(&id);
        self.unlist(id);
        let lost = self.workers.remove(&id);
        for seq in lost.into_iter().flat_map(|worker| worker.jobs) {
            if let Some(job) = self.jobs.get_mut(&seq).filter(|job| job.with == Some(id)) {
                job.with = None;
                self.ready.insert(seq);
            }
        }
    }

    // ---- inputs

    /// Records an outcome. For a revoked assignment only a confirmation counts, which avoids
    /// repeating the job.
    pub(crate) fn handle_outcome(
        &mut self,
        now: Instant,
        worker: WorkerId,
        seq: u64,
        outcome: Outcome,
    ) {
        let was_failing = self.workers.get(&worker).is_some_and(|one| one.is_failing);
        if outcome == Outcome::Confirmed {
            self.note_success(worker);
        } else {
            self.note_failure(now, worker);
        }
        // This also updates `free` for a pause that has just begun or ended.
        self.relieve(worker, seq);
        let Some(job) = self.jobs.get_mut(&seq) else {
            return;
        };
        let current = job.with == Some(worker);
        match outcome {
            Outcome::Confirmed => {
                if let Some(until) = job.until {
                    self.delayed.remove(&(until, seq));
                }
                self.jobs.remove(&seq);
                self.ready.remove(&seq);
                self.verdicts.push_back(Verdict::Confirmed { seq });
            }
            Outcome::Failed { reason } if current => {
                if !job.failed_on.contains(&worker) {
                    job.failed_on.push(worker);
                }
                let mut workers = self.workers.iter();
                let mut absent = self.absent.iter();
                let is_worker_suspect = was_failing
                    && (workers.any(|(&id, other)| job.may_succeed_on(id, other))
                        || absent.any(|(id, until)| now < *until && !job.failed_on.contains(id)));
                if !is_worker_suspect {
                    job.attempts.charge();
                }
                if job.attempts.is_exhausted(self.attempts) {
                    self.reject(seq, reason);
                } else {
                    self.retry_later(now, seq);
                }
            }
            Outcome::Interrupted if current => self.retry_later(now, seq),
            Outcome::NotHandled if current => {
                job.last = job.with.take();
                job.attempts.cancel();
                // Back off to avoid spinning on a temporarily unreachable worker.
                if self.workers.get(&worker).is_some_and(|one| one.demand > 0) {
                    let until = later(now, self.retry.delay(0, 0));
                    job.until = Some(until);
                    self.delayed.insert((until, seq));
                } else {
                    self.ready.insert(seq);
                }
            }
            Outcome::Failed { .. } | Outcome::Interrupted | Outcome::NotHandled => {}
        }
    }

    // ---- outputs

    /// The next job that a worker should get now.
    pub(crate) fn poll_assign(&mut self, now: Instant) -> Option<Assignment<T>> {
        while let Some(&(until, seq)) = self.delayed.first()
            && until <= now
        {
            self.delayed.pop_first();
            self.ready.insert(seq);
        }
        while let Some(&(until, id)) = self.paused.first()
            && until <= now
        {
            self.paused.pop_first();
            if let Some(worker) = self.workers.get_mut(&id) {
                worker.paused_until.take_if(|end| *end == until);
            }
            self.list(id);
        }

        let seq = *self.ready.first()?;
        let worker = self.choose_worker(self.jobs.get(&seq)?)?;
        self.unlist(worker);
        self.ready.remove(&seq);
        self.turns += 1;
        if let Some(known) = self.workers.get_mut(&worker) {
            known.jobs.insert(seq);
            known.turn = self.turns;
        }
        self.list(worker);
        let job = self.jobs.get_mut(&seq)?;
        let attempt = job.attempts.begin();
        job.until = None;
        job.with = Some(worker);
        Some(Assignment {
            worker,
            seq,
            attempt,
            payload: job.payload.clone(),
        })
    }

    /// Returns when the next retry is due or the next pause ends.
    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        let retry = self.delayed.first().map(|&(until, _)| until);
        let pause = self.paused.first().map(|&(until, _)| until);
        retry.into_iter().chain(pause).min()
    }

    pub(crate) fn poll_verdict(&mut self) -> Option<Verdict<T>> {
        self.verdicts.pop_front()
    }

    // ---- internals

    /// Prefers a free worker that may succeed, and then any but the one that last failed the job.
    fn choose_worker(&self, job: &Job<T>) -> Option<WorkerId> {
        let mut free = self.free.iter().map(|&(_, _, id)| id);
        let mut others = free.clone().filter(|id| Some(*id) != job.last);
        let promising = others.clone().find(|id| {
            let worker = self.workers.get(id);
            worker.is_some_and(|worker| job.may_succeed_on(*id, worker))
        });
        promising.or_else(|| others.next()).or_else(|| free.next())
    }

    fn retry_later(&mut self, now: Instant, seq: u64) {
        if let Some(job) = self.jobs.get_mut(&seq) {
            let until = later(now, self.retry.delay(job.attempts.backoff_step(), 0));
            job.last = job.with.take();
            job.until = Some(until);
            self.delayed.insert((until, seq));
        }
    }

    fn note_success(&mut self, id: WorkerId) {
        if let Some(worker) = self.workers.get_mut(&id) {
            worker.is_failing = false;
            worker.pauses = 0;
            worker.paused_until = None;
        }
    }

    /// Marks a worker as failing. If it already was, and another worker is not, it is paused.
    fn note_failure(&mut self, now: Instant, id: WorkerId) {
        let mut workers = self.workers.values();
        let is_any_working = workers.any(|worker| worker.demand > 0 && !worker.is_failing);
        let Some(worker) = self.workers.get_mut(&id) else {
            return;
        };
        let was_failing = std::mem::replace(&mut worker.is_failing, true);
        if was_failing && is_any_working && worker.demand > 0 && worker.paused_until.is_none() {
            let until = later(now, DELIVERY_WORKER_PAUSE.delay(worker.pauses, 0));
            worker.pauses = worker.pauses.saturating_add(1);
            worker.paused_until = Some(until);
            self.paused.insert((until, id));
        }
    }

    fn reject(&mut self, seq: u64, reason: Arc<str>) {
        if let Some(job) = self.jobs.remove(&seq) {
            self.verdicts.push_back(Verdict::Rejected {
                seq,
                attempts: job.attempts.made,
                reason,
                payload: job.payload,
            });
        }
    }

    /// Unassigns a job from a worker.
    fn relieve(&mut self, id: WorkerId, seq: u64) {
        self.unlist(id);
        if let Some(worker) = self.workers.get_mut(&id) {
            worker.jobs.remove(&seq);
        }
        self.list(id);
    }

    fn unlist(&mut self, id: WorkerId) {
        if let Some(worker) = self.workers.get(&id) {
            self.free.remove(&(worker.jobs.len(), worker.turn, id));
        }
    }

    /// Marks a worker as free if it has spare demand and is not paused, or drops it if it is removed
    /// and idle.
    fn list(&mut self, id: WorkerId) {
        let Some(worker) = self.workers.get(&id) else {
            return;
        };
        if worker.jobs.len() < worker.demand && worker.paused_until.is_none() {
            self.free.insert((worker.jobs.len(), worker.turn, id));
        } else if worker.demand == 0 && worker.jobs.is_empty() {
            self.workers.remove(&id);
        }
    }
}
