//! Polls quinn's connection drivers in the tasks that give them work.
//!
//! tokio runs a chain of four tasks that wake each other on one thread, and wakes a second thread
//! for the fifth. That wakeup costs more than the rest of an ask. So the endpoint and the writers
//! poll the driver that they have woken [`inline`], which shortens the chain from six tasks to four:
//!
//! ```text
//!   endpoint + driver ─▶ reader ─▶ actor or caller ─▶ writer + driver
//! ```
//!
//! Each driver also has its own task, for timers and for work that is [offloaded](offload).
//!
//! Readers never poll a driver, because they decode replies and run user code. Sending a message
//! wakes only a writer. If the sender then blocks its thread, that writer is stuck in tokio's LIFO
//! slot, but the driver and the control lane are not. Other lanes wait with a writer that
//! [lingers](crate::dispatch::Linger), until another thread takes over its timer.

use std::cell::Cell;
use std::future::poll_fn;
use std::io;
use std::net::UdpSocket;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Instant;

use futures_core::future::BoxFuture;
use parking_lot::Mutex;
use quinn::{AsyncTimer, AsyncUdpSocket, Runtime};

use crate::base::panic::contain;
use crate::dispatch::task;
use crate::remote::quic::repoll::repoll_once;

/// The size from which a batch is worth encrypting or decrypting in parallel with the next one.
pub(super) const OFFLOAD_BYTES: usize = 4 * 1024;

thread_local! {
    static SLOT: Cell<Slot> = const { Cell::new(Slot::Closed) };
}

/// The driver to poll at the end of the current task's poll.
enum Slot {
    /// Drivers run in their own tasks.
    Closed,
    Empty,
    /// Drivers run in their own tasks, after the tasks that are ready.
    Deferring,
    Woken(Arc<Driver>),
}

/// Runs `future`. If one of its polls wakes exactly one driver, polls that driver afterward.
pub(super) async fn inline(future: impl Future<Output = ()>) {
    /// Keeps a panic from losing the wakeup.
    struct OffloadOnDrop;

    impl Drop for OffloadOnDrop {
        fn drop(&mut self) {
            offload();
        }
    }

    let mut future = pin!(future);
    poll_fn(|cx| {
        let _guard = OffloadOnDrop;
        let outer = SLOT.replace(Slot::Empty);
        debug_assert!(matches!(outer, Slot::Closed), "nested call of `inline`");
        let poll = future.as_mut().poll(cx);
        // The slot is closed first, so a driver that has more to do continues in its own task.
        if let Slot::Woken(driver) = SLOT.replace(Slot::Closed) {
            driver.poll_inline();
        }
        poll
    })
    .await;
}

/// Leaves the drivers that the current poll wakes to their own tasks.
pub(super) fn offload() {
    if let Slot::Woken(driver) = SLOT.replace(Slot::Closed) {
        driver.task.wake_by_ref();
    }
}

/// Like [`offload`], but the tasks that are ready run first, and can add to the same packets.
pub(super) fn defer() {
    offload();
    SLOT.set(Slot::Deferring);
}

/// A connection's driver, which is also its own waker.
struct Driver {
    /// `None` once it has ended.
    future: Mutex<Option<BoxFuture<'static, ()>>>,
    task: Waker,
    is_deferred: AtomicBool,
}

impl Driver {
    /// The driver's own task.
    async fn run(future: BoxFuture<'static, ()>) {
        /// The future holds its waker, so the cycle must be broken if the task is canceled.
        struct Owner(Arc<Driver>);

        impl Drop for Owner {
            fn drop(&mut self) {
                *self.0.future.lock() = None;
            }
        }

        let task = poll_fn(|cx| Poll::Ready(cx.waker().clone())).await;
        let future = Mutex::new(Some(future));
        let owner = Owner(Arc::new(Self {
            future,
            task,
            is_deferred: AtomicBool::new(false),
        }));
        poll_fn(|cx| {
            if owner.0.is_deferred.swap(false, Ordering::Relaxed) {
                // This moves the task to the back of its thread's queue.
                cx.waker().wake_by_ref();
                return Poll::Pending;
            }
            owner.0.poll(&mut owner.0.future.lock())
        })
        .await;
    }

    fn poll_inline(self: &Arc<Self>) {
        // A poll in progress on another thread may have missed the new work.
        let needs_task = match self.future.try_lock() {
            Some(mut future) => self.poll(&mut future).is_ready(),
            None => true,
        };
        if needs_task {
            self.task.wake_by_ref();
        }
    }

    fn poll(self: &Arc<Self>, future: &mut Option<BoxFuture<'static, ()>>) -> Poll<()> {
        let waker = Waker::from(Arc::clone(self));
        let mut poll = Poll::Ready(());
        // A panic in one connection must not end the endpoint.
        if let Some(future) = future {
            contain(|| poll = future.as_mut().poll(&mut Context::from_waker(&waker)));
        }
        if poll.is_ready() {
            contain(|| *future = None);
        }
        poll
    }

    /// Returns `true` if the current task will poll this driver.
    fn enter(self: &Arc<Self>, slot: &Cell<Slot>) -> bool {
        match slot.replace(Slot::Closed) {
            Slot::Closed => false,
            Slot::Deferring => {
                self.is_deferred.store(true, Ordering::Relaxed);
                false
            }
            // Several connections can run in parallel.
            Slot::Woken(other) if !Arc::ptr_eq(&other, self) => {
                other.task.wake_by_ref();
                false
            }
            Slot::Empty | Slot::Woken(_) => {
                slot.set(Slot::Woken(Arc::clone(self)));
                true
            }
        }
    }
}

impl Wake for Driver {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        // A connection can be dropped while its thread exits.
        if SLOT.try_with(|slot| self.enter(slot)) != Ok(true) {
            self.task.wake_by_ref();
        }
    }
}

/// The runtime of one endpoint, which captures the drivers that quinn spawns.
#[derive(Debug)]
pub(super) struct EndpointRuntime {
    inner: Arc<dyn Runtime>,
    has_endpoint: AtomicBool,
}

impl EndpointRuntime {
    pub(super) fn new(inner: Arc<dyn Runtime>) -> Self {
        Self {
            inner,
            has_endpoint: AtomicBool::new(false),
        }
    }
}

impl Runtime for EndpointRuntime {
    fn spawn(&self, future: BoxFuture<'static, ()>) {
        // An endpoint spawns its own driver when it is created, and then one per connection.
        if self.has_endpoint.swap(true, Ordering::Relaxed) {
            task::spawn(Driver::run(future));
        } else {
            task::spawn(inline(repoll_once(future)));
        }
    }

    fn new_timer(&self, deadline: Instant) -> Pin<Box<dyn AsyncTimer>> {
        self.inner.new_timer(deadline)
    }

    fn wrap_udp_socket(&self, socket: UdpSocket) -> io::Result<Arc<dyn AsyncUdpSocket>> {
        self.inner.wrap_udp_socket(socket)
    }

    fn now(&self) -> Instant {
        self.inner.now()
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::mpsc;

    use super::*;

    type Job = Box<dyn FnOnce() + Send>;

    /// A driver that runs the jobs that it is sent.
    struct Fake {
        jobs: mpsc::Sender<Job>,
        task: task::JoinHandle<()>,
    }

    impl Fake {
        async fn start() -> Self {
            let (jobs, mut queued) = mpsc::channel::<Job>(4);
            let task = task::spawn(Driver::run(Box::pin(async move {
                while let Some(job) = queued.recv().await {
                    job();
                }
            })));
            settle().await;
            Self { jobs, task }
        }

        fn send(&self, job: impl FnOnce() + Send + 'static) {
            self.jobs.try_send(Box::new(job)).unwrap();
        }

        fn is_idle(&self) -> bool {
            self.jobs.capacity() == self.jobs.max_capacity()
        }
    }

    /// Virtual time advances only when all tasks are idle.
    async fn settle() {
        let tick = std::time::Duration::from_millis(1);
        crate::base::time::within(tick, std::future::pending::<()>()).await;
    }

    #[tokio::test(start_paused = true)]
    async fn driver_runs_in_the_waking_task_only_within_inline() {
        let driver = Fake::start().await;
        inline(async { driver.send(|| ()) }).await;
        assert!(driver.is_idle());
        driver.send(|| ());
        assert!(!driver.is_idle());
        settle().await;
        assert!(driver.is_idle());
    }

    #[tokio::test(start_paused = true)]
    async fn offloaded_driver_runs_in_its_own_task() {
        let driver = Fake::start().await;
        inline(async {
            driver.send(|| ());
            offload();
        })
        .await;
        assert!(!driver.is_idle());
        settle().await;
        assert!(driver.is_idle());
    }

    #[tokio::test(start_paused = true)]
    async fn several_drivers_run_in_their_own_tasks() {
        let drivers = [Fake::start().await, Fake::start().await];
        inline(async { drivers.iter().for_each(|driver| driver.send(|| ())) }).await;
        assert!(!drivers.iter().any(Fake::is_idle));
        settle().await;
        assert!(drivers.iter().all(Fake::is_idle));
    }

    #[tokio::test(start_paused = true)]
    async fn inline_panic_ends_only_the_driver() {
        let driver = Fake::start().await;
        inline(async { driver.send(|| panic!("a test")) }).await;
        settle().await;
        assert!(driver.task.is_finished());
    }

    #[tokio::test(start_paused = true)]
    async fn canceled_task_drops_its_driver() {
        let driver = Fake::start().await;
        driver.task.abort();
        settle().await;
        assert!(driver.jobs.is_closed());
    }
}
