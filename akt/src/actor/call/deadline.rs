//! The timer behind an ask's timeout.
//!
//! Registering a timer with tokio takes a lock and often a system call, but moving a registered
//! timer to a later instant is one atomic operation. So each worker thread keeps the timer of its
//! last ask and reuses it for the next.

use std::pin::Pin;
use std::task::{Context, Poll};

use crate::base::time::{self, Instant, Sleep};
use crate::dispatch::task;

pub(super) struct Deadline {
    at: Instant,
    timer: Option<Timer>,
    /// Runs the timer instead of the runtime that polls it.
    #[cfg_attr(akt_shuttle, allow(dead_code))]
    runtime: Option<task::Handle>,
}

struct Timer {
    sleep: Pin<Box<Sleep>>,
    #[cfg(not(akt_shuttle))]
    runtime: Option<tokio::runtime::Id>,
}

impl Deadline {
    /// The timer is armed by the first poll.
    pub(super) fn new(at: Instant) -> Self {
        Self {
            at,
            timer: None,
            runtime: None,
        }
    }

    /// Like [`new`](Self::new), for a deadline that may be polled outside a runtime.
    pub(super) fn on_runtime(at: Instant, runtime: task::Handle) -> Self {
        Self {
            runtime: Some(runtime),
            ..Self::new(at)
        }
    }

    pub(super) fn at(&self) -> Instant {
        self.at
    }

    pub(super) fn poll(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let timer = self.timer.get_or_insert_with(|| {
            #[cfg(not(akt_shuttle))]
            let _entered = self.runtime.as_ref().map(task::Handle::enter);
            Timer::new(self.at)
        });
        timer.sleep.as_mut().poll(cx)
    }
}

fn sleep_until(at: Instant) -> Pin<Box<Sleep>> {
    Box::pin(time::sleep(at.saturating_duration_since(time::now())))
}

#[cfg(akt_shuttle)]
impl Timer {
    fn new(at: Instant) -> Self {
        Self {
            sleep: sleep_until(at),
        }
    }
}

#[cfg(not(akt_shuttle))]
mod reuse {
    use std::cell::Cell;
    use std::task::{Context, Waker};

    use tokio::runtime::{Handle, Id, RuntimeFlavor};

    use super::{Deadline, Instant, Timer, sleep_until};

    thread_local! {
        static SPARE: Cell<Option<Timer>> = const { Cell::new(None) };
    }

    /// Returns the runtime if this thread may keep a timer. A kept timer would advance the paused
    /// clock of a current-thread runtime, and outside a task it would outlive its runtime.
    fn runtime() -> Option<Id> {
        tokio::task::try_id()?;
        let handle = Handle::try_current().ok()?;
        (handle.runtime_flavor() == RuntimeFlavor::MultiThread).then(|| handle.id())
    }

    impl Timer {
        pub(super) fn new(at: Instant) -> Self {
            let runtime = runtime();
            match SPARE.try_with(Cell::take) {
                Ok(Some(mut timer)) if timer.runtime == runtime => {
                    timer.sleep.as_mut().reset(at);
                    timer
                }
                _ => Self {
                    sleep: sleep_until(at),
                    runtime,
                },
            }
        }
    }

    impl Deadline {
        /// Keeps the timer for the next ask. This polls it, which panics during runtime shutdown,
        /// so it is done when a reply arrives and not on drop.
        pub(in crate::actor::call) fn recycle(&mut self) {
            if let Some(mut timer) = self.timer.take()
                && timer.runtime.is_some()
                && timer.runtime == runtime()
                && !timer.sleep.is_elapsed()
            {
                // Releases the caller's waker.
                let _ = timer
                    .sleep
                    .as_mut()
                    .poll(&mut Context::from_waker(Waker::noop()));
                let _ = SPARE.try_with(|spare| spare.set(Some(timer)));
            }
        }
    }
}
