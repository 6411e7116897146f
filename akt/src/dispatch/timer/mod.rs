//! A system's timers, multiplexed onto one tokio timer.
//!
//! Timers are stored in wheels that are sharded by thread to reduce lock contention. A driver task,
//! started with the first timer, sleeps until the next deadline and fires due timers outside the
//! locks. It does not wake up while there are no timers.
//!
//! # No missed deadline
//!
//! `wake` holds the tick of the driver's next scan. It is `AWAKE` while the driver runs, `NEVER`
//! from just before its final scan, and then the tick that the scan found. A setter inserts its
//! timer and then reads `wake`. If the timer is due earlier, the setter lowers `wake` and notifies
//! the driver. Either the final scan of that wheel follows the insertion and sees the timer, or it
//! precedes it, and the wheel's lock ensures that the setter sees `NEVER` or a later value.
//!
//! # Resolution
//!
//! A tick is one millisecond. Deadlines are rounded up, so a timer never fires early. It can be
//! late by a millisecond from this rounding, another from tokio's, and the driver's scheduling
//! delay.

use std::fmt;
use std::num::NonZeroU64;
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::time::Duration;

use tokio::sync::Notify;

use crate::base::panic::contain;
use crate::base::sync::{AtomicBool, AtomicU64, Mutex, Ordering};
use crate::base::time::{self, Instant};
use crate::base::wheel::{Key, Wheel};
use crate::dispatch::task;

/// Wheels of one system; a power of two. More threads than this share them.
const SHARDS: u32 = 8;
/// The maximum number of timers removed per lock acquisition, which takes a few microseconds.
const BATCH: usize = 256;
/// The driver is running. No timer is due before tick 0, so setters do not notify it.
const AWAKE: u64 = 0;
/// The driver sleeps until it is notified.
const NEVER: u64 = u64::MAX;

/// The action of a timer.
pub(crate) trait Fire: Send + 'static {
    /// Called once, on the driver's task, outside of all locks: it must be quick and must not
    /// block. A panic in it is contained.
    fn fire(self);
}

/// Identifies a timer. It remains safe to use after the timer fires.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct TimerId {
    stamp: NonZeroU64,
    index: u32,
    shard: u32,
}

impl TimerId {
    /// An ID that matches no timer.
    pub(crate) const NONE: Self = Self {
        stamp: NonZeroU64::MAX,
        index: u32::MAX,
        shard: u32::MAX,
    };
}

struct Shard<T> {
    wheel: Wheel<T>,
    /// Whether new timers are rejected.
    closed: bool,
}

/// Aligned to a cache line to avoid false sharing between shards.
#[repr(align(128))]
struct Padded<T>(Mutex<Shard<T>>);

struct Shared<T> {
    shards: [Padded<T>; SHARDS as usize],
    /// When tick 0 began.
    origin: Instant,
    /// The tick of the driver's next scan.
    wake: AtomicU64,
    bell: Notify,
    closed: AtomicBool,
}

/// The timers of one system. Dropping this or the runtime drops all pending timers.
pub(crate) struct TimerService<T: Fire> {
    shared: Arc<Shared<T>>,
    runtime: task::Handle,
    started: AtomicBool,
}

impl<T: Fire> TimerService<T> {
    /// Creates an empty set. The driver starts lazily on `runtime`, which must have timers enabled.
    pub(crate) fn new(runtime: &task::Handle) -> Self {
        Self {
            shared: Arc::new(Shared::new()),
            runtime: runtime.clone(),
            started: AtomicBool::new(false),
        }
    }

    /// Fires `alarm` at `due`, or immediately if that has passed. After [`TimerService::close`], drops it
    /// instead.
    ///
    /// Timers set by one thread fire in deadline order, to the millisecond, and then in insertion
    /// order.
    pub(crate) fn set(&self, due: Instant, alarm: T) -> TimerId {
        let shared = &*self.shared;
        let tick = shared.tick_of(due);
        let number = thread_number() % SHARDS;
        let Some(shard) = shared.shards.get(number as usize) else {
            return TimerId::NONE;
        };
        let key = {
            let mut shard = shard.0.lock();
            if shard.closed {
                drop(shard);
                contain(|| drop(alarm));
                return TimerId::NONE;
            }
            shard.wheel.insert(tick, alarm)
        };
        if !self.started.load(Ordering::Relaxed) && !self.started.swap(true, Ordering::Relaxed) {
            let driver = Driver(Arc::clone(&self.shared));
            task::spawn_on(&self.runtime, driver.drive());
        }
        if shared.is_overslept(tick) {
            shared.bell.notify_one();
        }
        TimerId {
            stamp: key.stamp,
            index: key.index,
            shard: number,
        }
    }

    /// Cancels a timer. Returns `None` if it is firing, has fired or was already canceled.
    pub(crate) fn cancel(&self, id: TimerId) -> Option<T> {
        let shard = self.shared.shards.get(id.shard as usize)?;
        let stamp = id.stamp;
        let index = id.index;
        shard.0.lock().wheel.cancel(Key { stamp, index })
    }

    /// Returns the number of pending timers.
    pub(crate) fn pending(&self) -> usize {
        let shards = self.shared.shards.iter();
        shards.map(|shard| shard.0.lock().wheel.len()).sum()
    }

    /// Drops pending timers and rejects new ones. A timer that is already firing completes.
    pub(crate) fn close(&self) {
        self.shared.close();
    }
}

impl<T: Fire> Drop for TimerService<T> {
    fn drop(&mut self) {
        self.close();
    }
}

impl<T: Fire> fmt::Debug for TimerService<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TimerService")
            .field("pending", &self.pending())
            .finish_non_exhaustive()
    }
}

impl<T: Fire> Shared<T> {
    fn new() -> Self {
        let shard = || {
            Padded(Mutex::new(Shard {
                wheel: Wheel::new(),
                closed: false,
            }))
        };
        Self {
            shards: std::array::from_fn(|_| shard()),
            origin: time::now(),
            wake: AtomicU64::new(NEVER),
            bell: Notify::new(),
            closed: AtomicBool::new(false),
        }
    }

    fn close(&self) {
        self.closed.store(true, Ordering::Release);
        for shard in &self.shards {
            let dropped = {
                let mut shard = shard.0.lock();
                shard.closed = true;
                shard.wheel.take_all()
            };
            // Drop outside the lock, since a destructor may set or cancel timers, and one by one,
            // since each may panic.
            for alarm in dropped {
                contain(|| drop(alarm));
            }
        }
        self.bell.notify_one();
    }

    /// The first tick that is not before `due`.
    fn tick_of(&self, due: Instant) -> u64 {
        let after = due.saturating_duration_since(self.origin).as_nanos();
        u64::try_from(after.div_ceil(1_000_000)).map_or(NEVER - 1, |tick| tick.min(NEVER - 1))
    }

    /// Returns the current tick.
    fn now(&self) -> u64 {
        let since = time::now().saturating_duration_since(self.origin);
        u64::try_from(since.as_millis()).unwrap_or(NEVER - 1)
    }

    /// Moves what is due into `due`; true if some wheel has more.
    fn collect(&self, due: &mut Vec<(u64, T)>) -> bool {
        let now = self.now();
        let mut more = false;
        let mut wheels = 0;
        for shard in &self.shards {
            let before = due.len();
            due.extend(shard.0.lock().wheel.advance(now).take(BATCH));
            let taken = due.len() - before;
            more |= taken == BATCH;
            wheels += usize::from(taken > 0);
        }
        if wheels > 1 {
            due.sort_by_key(|(tick, _)| *tick);
        }
        more
    }

    /// Lowers `wake` to the tick of a newly inserted timer. Returns `true` if the caller must
    /// notify the driver.
    fn is_overslept(&self, tick: u64) -> bool {
        tick < self.wake.load(Ordering::Acquire)
            && tick < self.wake.fetch_min(tick, Ordering::AcqRel)
    }

    /// Performs the driver's final scan and returns the tick to sleep until.
    fn final_scan(&self) -> u64 {
        self.wake.store(NEVER, Ordering::Release);
        let next = self.next_due();
        self.wake.fetch_min(next, Ordering::AcqRel).min(next)
    }

    fn next_due(&self) -> u64 {
        let shards = self.shards.iter();
        let next = shards.filter_map(|shard| shard.0.lock().wheel.next_due());
        next.min().unwrap_or(NEVER)
    }
}

/// The driver task. Dropping it drops all pending timers, since they could never fire.
struct Driver<T: Fire>(Arc<Shared<T>>);

impl<T: Fire> Driver<T> {
    async fn drive(self) {
        let shared = &*self.0;
        loop {
            shared.wake.store(AWAKE, Ordering::Release);
            if self.fire_due() {
                task::yield_now().await;
                continue;
            }
            let until = shared.final_scan();
            if shared.closed.load(Ordering::Acquire) {
                return;
            }
            let bell = shared.bell.notified();
            if until == NEVER {
                bell.await;
            } else {
                let since = time::now().saturating_duration_since(shared.origin);
                let left = Duration::from_millis(until).saturating_sub(since);
                time::within(left, bell).await;
            }
        }
    }

    /// Fires up to one batch of due timers per wheel. Returns `true` if there may be more.
    fn fire_due(&self) -> bool {
        let mut due = Vec::new();
        let more = self.0.collect(&mut due);
        for (_, alarm) in due {
            if self.0.closed.load(Ordering::Acquire) {
                contain(|| drop(alarm));
            } else {
                contain(|| alarm.fire());
            }
        }
        more
    }
}

impl<T: Fire> Drop for Driver<T> {
    fn drop(&mut self) {
        self.0.close();
    }
}

/// A small number of this thread, by which threads are spread over shards.
fn thread_number() -> u32 {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    thread_local! {
        static NUMBER: u32 = NEXT.fetch_add(1, Ordering::Relaxed);
    }
    // An exiting thread may set timers from destructors after this thread-local is gone.
    NUMBER.try_with(|number| *number).unwrap_or_default()
}

#[cfg(all(test, not(any(akt_shuttle, akt_loom))))]
mod tests;

#[cfg(all(test, akt_loom))]
mod loom_tests {
    use loom::sync::Arc;
    use loom::thread;

    use super::{AWAKE, Fire, Ordering, Shared};

    impl Fire for u32 {
        fn fire(self) {}
    }

    #[test]
    fn loom_new_timer_wakes_parking_driver() {
        loom::model(|| {
            let shared = Arc::new(Shared::<u32>::new());
            // The driver is firing timers and is about to do its final scan.
            shared.wake.store(AWAKE, Ordering::Release);
            let setter = {
                let shared = Arc::clone(&shared);
                thread::spawn(move || {
                    shared.shards[0].0.lock().wheel.insert(7, 1);
                    shared.is_overslept(7)
                })
            };
            let until = shared.final_scan();
            let is_woken = setter.join().unwrap();
            assert!(until == 7 || is_woken, "the driver sleeps until {until}");
        });
    }
}
