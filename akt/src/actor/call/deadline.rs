//! The timer behind an ask's timeout.
//!
//! Most replies arrive long before their timeout, and a caller often asks again at once. So each
//! worker thread keeps the timer of its last ask, still armed and with that caller's waker. If it
//! would wake the next caller no later than needed, that ask does not touch it. A timer that fires
//! early is moved to the real deadline.

use std::pin::Pin;
#[cfg(akt_shuttle)]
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
    /// The timer's runtime, if a thread may keep the timer after its ask.
    #[cfg(not(akt_shuttle))]
    kept_on: Option<tokio::runtime::Id>,
    /// Whom the timer wakes, unless it has fired.
    #[cfg(not(akt_shuttle))]
    wakes: Option<reuse::WakerId>,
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

    #[cfg(akt_shuttle)]
    pub(super) fn poll(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let timer = self.timer.get_or_insert_with(|| Timer {
            sleep: sleep_until(self.at),
        });
        timer.sleep.as_mut().poll(cx)
    }
}

fn sleep_until(at: Instant) -> Pin<Box<Sleep>> {
    Box::pin(time::sleep(at.saturating_duration_since(time::now())))
}

#[cfg(not(akt_shuttle))]
mod reuse {
    use std::cell::Cell;
    use std::pin::pin;
    use std::task::{Context, Poll, Waker};
    use std::time::Duration;

    use tokio::runtime::{Handle, Id, RuntimeFlavor};

    use super::{Deadline, Instant, Timer, sleep_until, time};

    /// How long a kept timer can hold the waker of a caller that no longer waits.
    const HOLD: Duration = Duration::from_millis(50);

    thread_local! {
        static SPARE: Cell<Option<Timer>> = const { Cell::new(None) };
    }

    /// The addresses in a waker. No other waker gets them while a timer holds a clone of it.
    #[derive(Clone, Copy, PartialEq, Eq)]
    pub(super) struct WakerId {
        data: usize,
        vtable: usize,
    }

    impl WakerId {
        fn of(waker: &Waker) -> Self {
            Self {
                data: waker.data().addr(),
                vtable: std::ptr::from_ref(waker.vtable()).addr(),
            }
        }
    }

    /// Returns the runtime if this thread may keep a timer. A kept timer would advance the paused
    /// clock of a current-thread runtime, and outside a task it would outlive its runtime.
    fn runtime() -> Option<Id> {
        tokio::task::try_id()?;
        let handle = Handle::try_current().ok()?;
        (handle.runtime_flavor() == RuntimeFlavor::MultiThread).then(|| handle.id())
    }

    impl Timer {
        fn fires_by(&self, at: Instant) -> bool {
            !self.sleep.is_elapsed() && self.sleep.deadline() <= at
        }

        /// Returns a timer that fires at `at` or earlier.
        fn new(at: Instant, spare: Option<Self>) -> Self {
            let kept_on = runtime();
            match spare {
                Some(timer) if timer.kept_on == kept_on && timer.fires_by(at) => timer,
                _ => Self {
                    sleep: sleep_until(match kept_on {
                        Some(_) => at.min(time::now() + HOLD),
                        None => at,
                    }),
                    kept_on,
                    wakes: None,
                },
            }
        }

        fn poll(&mut self, at: Instant, cx: &mut Context<'_>) -> Poll<()> {
            // A task that has used up its budget would get `Pending` without leaving its waker.
            while pin!(tokio::task::unconstrained(self.sleep.as_mut()))
                .poll(cx)
                .is_ready()
            {
                if self.sleep.deadline() >= at {
                    return Poll::Ready(());
                }
                self.sleep.as_mut().reset(at);
                self.kept_on = None;
            }
            self.wakes = Some(WakerId::of(cx.waker()));
            Poll::Pending
        }
    }

    impl Deadline {
        #[inline]
        pub(in crate::actor::call) fn poll(&mut self, cx: &mut Context<'_>) -> Poll<()> {
            if let Some(timer) = &mut self.timer {
                return timer.poll(self.at, cx);
            }
            let spare = SPARE.try_with(Cell::take).ok().flatten();
            if let Some(timer) = &spare
                && timer.wakes == Some(WakerId::of(cx.waker()))
                && timer.fires_by(self.at)
            {
                self.timer = spare;
                return Poll::Pending;
            }
            self.arm(spare, cx)
        }

        #[inline(never)]
        fn arm(&mut self, spare: Option<Timer>, cx: &mut Context<'_>) -> Poll<()> {
            let entered = self.runtime.as_ref().map(Handle::enter);
            let timer = Timer::new(self.at, spare);
            drop(entered);
            self.timer.insert(timer).poll(self.at, cx)
        }

        /// Keeps the timer for the next ask, if the caller that has armed it has got the reply.
        #[inline]
        pub(in crate::actor::call) fn recycle(&mut self, cx: &Context<'_>) {
            if let Some(timer) = self.timer.take()
                && timer.kept_on.is_some()
                && timer.wakes == Some(WakerId::of(cx.waker()))
            {
                let _ = SPARE.try_with(|spare| spare.set(Some(timer)));
            }
        }
    }
}
