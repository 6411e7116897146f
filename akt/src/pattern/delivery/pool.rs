//! The builder and handle of a work-pulling pool.

use std::fmt;

use tokio::sync::{mpsc, oneshot};

use crate::actor::{Accepts, ActorRef};
use crate::base::backoff::Backoff;
use crate::base::limits::{DELIVERY_DEMAND, DELIVERY_LINK_FRAMES, DELIVERY_WINDOW_MAX};
use crate::base::panic::Contained;
use crate::pattern::delivery::front::{Front, FrontParts};
use crate::pattern::delivery::group_commit::Ledger;
use crate::pattern::delivery::handle::{Sender, pair};
use crate::pattern::delivery::hub::Hub;
use crate::pattern::delivery::options::{Options, unnamed};
use crate::pattern::delivery::pool_task::{PoolTask, Staff};
use crate::pattern::delivery::proto::WorkQueue;
use crate::pattern::delivery::worker::hire;
use crate::pattern::delivery::{
    Delivery, DeliveryFault, DeliveryId, DeliveryStartError, DurableQueue, Receipt, Rejected,
    SendError,
};
use crate::system::ActorSystem;

/// A builder for a work pool, returned by [`WorkPool::named`].
#[must_use = "nothing is delivered until this is started with `.start(&system)`"]
pub struct WorkPoolBuilder<M> {
    options: Options<M>,
}

impl<M: Send + Sync + 'static> WorkPoolBuilder<M> {
    /// Sets the maximum number of unconfirmed jobs, from 1 to 10,000. Defaults to 64.
    pub fn window(mut self, jobs: usize) -> Self {
        self.options.set_window(jobs);
        self
    }

    /// Sets how often a job may fail through [its own fault](super#attempts), across all workers
    /// (at least 1). Defaults to 5.
    pub fn attempts(mut self, attempts: u32) -> Self {
        self.options.attempts = attempts.max(1);
        self
    }

    /// Sets the backoff between attempts. Defaults to a delay that doubles from 100 ms to 10 s.
    pub fn retry(mut self, backoff: Backoff) -> Self {
        self.options.retry = backoff;
        self
    }

    /// Stores jobs in `queue` until they are confirmed. The next pool that uses the queue fences
    /// this one and resumes its unconfirmed jobs.
    pub fn durable(mut self, queue: impl DurableQueue<M>) -> Self {
        self.options.queue = Some(Box::new(queue));
        self
    }

    /// Sets a hook that takes the jobs that exhaust their attempts. Without one, they are logged,
    /// and the durable queue, if any, keeps them.
    ///
    /// The hook runs at least once per job, and must not block. Unless it panics, the job is
    /// then deleted from the durable queue.
    pub fn on_rejected(mut self, hook: impl FnMut(Rejected<M>) + Send + 'static) -> Self {
        self.options.hook = Some(Contained::new(Box::new(hook)));
        self
    }

    /// Starts the pool with no workers.
    ///
    /// # Errors
    ///
    /// Fails if the name is invalid, the queue cannot be loaded or the system has shut down.
    ///
    /// # Cancellation
    ///
    /// If the future is dropped, the queue may already be loaded, which fences the previous pool.
    pub async fn start(self, system: &ActorSystem) -> Result<WorkPool<M>, DeliveryStartError> {
        let given = self.options.valid_name()?;
        let hub = Hub::of(system);
        if hub.has_ended() {
            return Err(DeliveryStartError::SystemStopped);
        }
        let number = hub.next_number();
        let (ledger, mut loaded) = Ledger::load(self.options.queue, number).await?;
        let name = given.unwrap_or_else(|| unnamed(loaded.log));
        loaded.log_unreadable(&name);
        let attempts = self.options.attempts;
        let retry = self.options.retry;
        let mut queue = WorkQueue::new(1, attempts, retry);
        let open = loaded.unconfirmed.iter().map(|(seq, _)| *seq).collect();
        for (seq, message) in loaded.take_messages() {
            queue.offer(seq, message);
        }
        let (sender, ends) = pair(&name, loaded.epoch);
        let front = Front::new(
            &hub,
            FrontParts {
                incoming: ends.incoming,
                control: ends.control,
                ledger,
                window: self.options.window,
                log: loaded.log,
                next: loaded.next,
                open,
                kept: loaded.take_rejected(),
                cut: None,
                hook: self.options.hook,
                shared: ends.shared,
                ended: ends.ended,
            },
        );
        let (staff, changes) = mpsc::channel(DELIVERY_LINK_FRAMES);
        hub.spawn(PoolTask::new(&hub, front, queue, changes, name, loaded.log).run());
        Ok(WorkPool { sender, staff })
    }
}

impl<M> fmt::Debug for WorkPoolBuilder<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WorkPoolBuilder")
            .field("options", &self.options)
            .finish()
    }
}

/// A pool that delivers each job to one of its workers, at least once. Clones are cheap and share
/// the pool.
///
/// As with a [`Producer`](super::Producer), a worker is any actor with a `#[handler(message)]` for
/// `Delivery<M>`. Workers receive new jobs as they confirm earlier ones, so slow workers get fewer.
/// If a worker fails or stops, its jobs are reassigned. Jobs are unordered.
///
/// After the last clone is dropped, the pool completes its accepted jobs and terminates.
///
/// If a worker fails twice in a row while another one works, the pool pauses it between jobs, for
/// 100 ms at first and up to 10 s, until it confirms one. Its repeated failures do not count against a
/// job's attempts unless all workers are failing and have failed that job.
///
/// ```
/// # #[cfg(feature = "macros")] {
/// use akt::pattern::delivery::{Delivery, WorkPool};
/// use akt::prelude::*;
///
/// #[actor]
/// struct Worker(u64);
///
/// #[handlers]
/// impl Worker {
///     #[handler(message)]
///     fn work(&mut self, job: Delivery<u64>) {
///         self.0 += *job;
///     }
///     #[handler]
///     pub fn sum(&self) -> u64 {
///         self.0
///     }
/// }
///
/// # tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
/// let system = ActorSystem::new("mill")?;
/// let (a, b) = (system.spawn(Worker(0)).await?, system.spawn(Worker(0)).await?);
/// let jobs = WorkPool::named("jobs").start(&system).await?;
/// jobs.add(&a).await?;
/// jobs.add(&b).await?;
/// for job in 1..=10 {
///     jobs.send(job).await?;
/// }
/// jobs.flush().await?;
/// assert_eq!(a.sum().await? + b.sum().await?, 55);
/// # system.shutdown().await;
/// # Ok::<_, Box<dyn std::error::Error>>(()) }).unwrap(); }
/// ```
pub struct WorkPool<M> {
    sender: Sender<M>,
    staff: mpsc::Sender<Staff<M>>,
}

impl<M: Send + Sync + 'static> WorkPool<M> {
    /// Returns a builder for a pool with the given name.
    ///
    /// The name is part of each job's [`DeliveryId`]. It must be 1 to 256 bytes
    /// without control characters.
    pub fn named(name: impl Into<String>) -> WorkPoolBuilder<M> {
        let mut options = Options::new();
        options.name = Some(name.into());
        WorkPoolBuilder { options }
    }

    /// Adds a worker with up to 2 jobs in flight.
    ///
    /// Repeating the call has no effect. The worker is removed when it stops.
    ///
    /// # Errors
    ///
    /// Returns [`DeliveryFault::PoolFull`] or the reason the pool terminated.
    ///
    /// # Cancellation
    ///
    /// The worker may be added even if the future is dropped.
    pub async fn add<P>(&self, worker: &ActorRef<P>) -> Result<(), DeliveryFault>
    where
        P: Accepts<Delivery<M>, Ok = ()> + Send,
        P::Err: fmt::Display,
    {
        self.add_with(worker, DELIVERY_DEMAND).await
    }

    /// Adds a worker with up to `demand` jobs in flight (at least 1), or updates its demand.
    ///
    /// Jobs already assigned count toward the demand, even if the worker was removed in between.
    ///
    /// # Errors
    ///
    /// See [`add`](Self::add).
    ///
    /// # Cancellation
    ///
    /// See [`add`](Self::add).
    pub async fn add_with<P>(
        &self,
        worker: &ActorRef<P>,
        demand: usize,
    ) -> Result<(), DeliveryFault>
    where
        P: Accepts<Delivery<M>, Ok = ()> + Send,
        P::Err: fmt::Display,
    {
        let (answer, answered) = oneshot::channel();
        let change = Staff::Add {
            key: (worker.is_local(), worker.uid()),
            demand: demand.clamp(1, DELIVERY_WINDOW_MAX),
            hire: hire(worker),
            answer,
        };
        if self.staff.send(change).await.is_ok()
            && let Ok(answer) = answered.await
        {
            return answer;
        }
        Err(self.sender.ended().await)
    }

    /// Removes a worker, which still completes its assigned jobs. Does nothing if it is not in the
    /// pool.
    ///
    /// # Cancellation
    ///
    /// The worker may be removed even if the future is dropped.
    pub async fn remove<P>(&self, worker: &ActorRef<P>)
    where
        P: Accepts<Delivery<M>, Ok = ()> + Send,
    {
        let (answer, answered) = oneshot::channel();
        let key = (worker.is_local(), worker.uid());
        if self.staff.send(Staff::Remove { key, answer }).await.is_ok() {
            // An error means that the pool has terminated and has no workers.
            let _ = answered.await;
        }
    }

    /// Submits a job, waiting for window capacity and for the durable queue, if any, to store it.
    /// Succeeds even if the pool has no workers.
    ///
    /// # Errors
    ///
    /// Fails if the pool has terminated or the job cannot be stored. The error contains the job if
    /// it was definitely not accepted.
    ///
    /// # Cancellation
    ///
    /// Nothing is sent if the future is dropped while waiting for capacity. After that, the job may
    /// be sent.
    pub async fn send(&self, job: M) -> Result<Receipt, SendError<M>> {
        self.sender.send(job).await
    }

    /// Returns the number of unconfirmed jobs, including those being stored.
    #[must_use]
    pub fn unconfirmed(&self) -> usize {
        self.sender.unconfirmed()
    }

    /// Waits until all previously accepted jobs are confirmed or rejected.
    ///
    /// # Errors
    ///
    /// Returns [`DeliveryFault::Incomplete`] if jobs have been rejected since this handle's previous
    /// flush, unless the `on_rejected` hook took them. Also fails if the pool terminates first.
    ///
    /// # Cancellation
    ///
    /// Dropping the future does not affect the pool.
    pub async fn flush(&self) -> Result<(), DeliveryFault> {
        self.sender.flush().await
    }

    /// Returns the rejected jobs that the durable queue keeps, in the order they were accepted.
    /// They are also held in memory until they are sent again or discarded.
    ///
    /// # Errors
    ///
    /// Fails if the pool has terminated.
    pub async fn rejected(&self) -> Result<Vec<Rejected<M>>, DeliveryFault> {
        self.sender.rejected().await
    }

    /// Sends a [rejected](Self::rejected) job again, with a new ID and all its attempts. One
    /// write to the durable queue replaces the rejected job, even if the window is full.
    ///
    /// ```
    /// # use akt::pattern::delivery::*;
    /// # async fn example(pool: WorkPool<u64>) -> Result<(), DeliveryFault> {
    /// for rejected in pool.rejected().await? {
    ///     pool.resend_rejected(&rejected.id).await?;
    /// }
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    ///
    /// Returns [`DeliveryFault::NoSuchMessage`] or the reason the pool terminated.
    ///
    /// # Cancellation
    ///
    /// If the future is dropped, the job is either sent or still listed.
    pub async fn resend_rejected(&self, id: &DeliveryId) -> Result<Receipt, DeliveryFault> {
        self.sender.resend_rejected(id).await
    }

    /// Deletes a [rejected](Self::rejected) job. This does not wait for the write, so the job
    /// may be listed again after a crash.
    ///
    /// # Errors
    ///
    /// Returns [`DeliveryFault::NoSuchMessage`] or the reason the pool terminated.
    ///
    /// # Cancellation
    ///
    /// The job may be deleted even if the future is dropped.
    pub async fn discard_rejected(&self, id: &DeliveryId) -> Result<(), DeliveryFault> {
        self.sender.discard_rejected(id).await
    }

    /// Stops the pool for all clones and returns the number of unconfirmed jobs.
    ///
    /// Those jobs remain in the durable queue. Without one they are lost, so call
    /// [`flush`](Self::flush) first.
    ///
    /// # Cancellation
    ///
    /// Once the future has been polled, the pool stops even if it is dropped.
    pub async fn stop(&self) -> usize {
        self.sender.stop().await
    }

    /// Waits for the pool to terminate and returns the reason: a stop, fencing, a queue failure or
    /// system shutdown.
    ///
    /// # Cancellation
    ///
    /// Dropping the future does not affect the pool.
    pub async fn ended(&self) -> DeliveryFault {
        self.sender.ended().await
    }

    /// Returns the pool's name.
    #[must_use]
    pub fn name(&self) -> &str {
        self.sender.name()
    }
}

impl<M> Clone for WorkPool<M> {
    fn clone(&self) -> Self {
        Self {
            sender: self.sender.clone(),
            staff: self.staff.clone(),
        }
    }
}

impl<M> fmt::Debug for WorkPool<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WorkPool")
            .field("sender", &self.sender)
            .finish_non_exhaustive()
    }
}
