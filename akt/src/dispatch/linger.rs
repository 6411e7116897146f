//! Delays a batch while the node has other work that may add to it.
//!
//! A task that an actor wakes runs next. So on a busy node, the backlog would form in front of the
//! actors, and each reply would get a packet of its own, and each write a statement. Their fixed costs
//! would then keep the node busy. Waiting by yielding, unlike a timer, never leaves a core idle.

use std::pin::{Pin, pin};
use std::time::Duration;

use futures_util::future::select;

use super::Handle;
use crate::base::limits::LONG_TURN;
use crate::base::time::{self, Sleep, cpu_now};

/// A yield that takes this long has run other work.
const BUSY_YIELD: Duration = Duration::from_micros(30);

/// How many waits are cut to one yield after one that has gained nothing. The callers may be long polls.
const SHORT_WAITS: u32 = 8;

/// When a batch is sent although the node is still busy.
#[derive(Clone, Copy)]
pub(crate) struct LingerLimit {
    pub(crate) items: usize,
    /// A few callers have little to share, so the wait grows with their number, up to `time`.
    pub(crate) time_per_caller: Duration,
    pub(crate) time: Duration,
}

pub(crate) struct Linger {
    dispatcher: Handle,
    limit: LingerLimit,
    short_waits: u32,
    /// All yields share it, because starting a timer for each can cost a system call.
    timer: Option<Pin<Box<Sleep>>>,
}

impl Linger {
    pub(crate) fn new(dispatcher: &Handle, limit: LingerLimit) -> Self {
        Self {
            dispatcher: dispatcher.clone(),
            limit,
            short_waits: 0,
            timer: None,
        }
    }

    /// Returns `false` on a current-thread runtime, where the order of tasks must not depend on real time.
    pub(crate) fn is_enabled(&self) -> bool {
        self.dispatcher.0.has_threads()
    }

    /// Yields until the node is idle, the batch stops growing, or a limit is reached.
    pub(crate) async fn wait(&mut self, callers: usize, batch_size: impl Fn() -> usize) {
        let callers = u32::try_from(callers).unwrap_or(u32::MAX);
        let longest = self
            .limit
            .time_per_caller
            .saturating_mul(callers)
            .min(self.limit.time);
        let began = cpu_now();
        let mut grown = began;
        let mut size = batch_size();
        while size < self.limit.items {
            let yielded = cpu_now();
            self.yield_now().await;
            let now = cpu_now();
            let previous = std::mem::replace(&mut size, batch_size());
            if size > previous {
                grown = now;
                self.short_waits = 0;
            } else if self.short_waits > 0 {
                self.short_waits -= 1;
                return;
            } else if now - yielded < BUSY_YIELD && !self.dispatcher.0.has_work() {
                return;
            }
            // Work that adds nothing to the batch delays it for only a third of the time.
            if now - began >= longest || now - grown >= longest / 3 {
                if grown == began {
                    self.short_waits = SHORT_WAITS;
                }
                return;
            }
        }
    }

    /// Lets the thread's other ready tasks run.
    ///
    /// tokio keeps a task that has yielded in a list of its thread, from which other threads cannot
    /// steal. If the next task blocks, the thread that takes over the timers resumes this one.
    pub(crate) async fn yield_now(&mut self) {
        let now = time::now();
        let timer = self
            .timer
            .get_or_insert_with(|| Box::pin(time::sleep(LONG_TURN)));
        if timer.deadline() <= now {
            timer.as_mut().reset(now + LONG_TURN);
        }
        select(pin!(tokio::task::yield_now()), timer).await;
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::ops::RangeInclusive;
    use std::sync::mpsc;

    use tokio::sync::oneshot;

    use super::*;
    use crate::dispatch::task;

    const NEVER: Duration = Duration::from_hours(24);

    fn linger(items: usize, time_per_caller: Duration, time: Duration) -> Linger {
        let (dispatcher, _workers) = Handle::with_two(false);
        Linger::new(
            &dispatcher,
            LingerLimit {
                items,
                time_per_caller,
                time,
            },
        )
    }

    #[tokio::test]
    async fn each_limit_ends_the_wait() {
        struct Case {
            name: &'static str,
            linger: Linger,
            /// What each yield adds to the batch.
            growth: usize,
            sizes: RangeInclusive<usize>,
        }
        let case = |name, linger, growth, sizes| Case {
            name,
            linger,
            growth,
            sizes,
        };
        let short = Duration::from_millis(1);
        let any = usize::MAX;
        for mut case in [
            case("full", linger(8, NEVER, NEVER), 1, 8..=8),
            case("full at once", linger(8, NEVER, NEVER), 9, 9..=9),
            case("time", linger(any, NEVER, short), 1, 2..=any),
            case("few callers", linger(any, short, NEVER), 1, 2..=any),
            case("no growth", linger(any, NEVER, short), 0, 0..=0),
        ] {
            let size = Cell::new(0);
            let waited = case.linger.wait(2, || {
                size.set(size.get() + case.growth);
                size.get()
            });
            let ended = time::within(Duration::from_secs(20), waited).await;
            assert!(ended.is_some(), "{}", case.name);
            assert!(case.sizes.contains(&size.get()), "{}", case.name);
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn task_resumes_while_its_thread_is_blocked() {
        let (blocked, until_blocked) = oneshot::channel();
        let (resumed, until_resumed) = mpsc::channel();
        let yielding = task::spawn(async move {
            // A spawned task runs next on the same thread.
            let blocking = task::spawn(async move {
                blocked.send(()).unwrap();
                until_resumed.recv_timeout(Duration::from_secs(20))
            });
            linger(0, NEVER, NEVER).yield_now().await;
            resumed.send(()).unwrap();
            blocking.await.unwrap()
        });
        until_blocked.await.unwrap();
        // Makes the other thread drive the timers, as the watchdog does.
        task::spawn(async {});
        assert_eq!(yielding.await.unwrap(), Ok(()));
    }
}
