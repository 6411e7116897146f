//! The timer behind an ask's timeout.
//!
//! Most replies arrive long before their timeout, and a caller often asks again at once. So each
//! worker thread keeps the timer of its last ask, still armed and with that caller's waker. If it
//! would wake the next caller no later than needed, that ask does not touch it. A timer that fires
//! early is moved to the real deadline.
//!
//! An ask with a long timeout does not read the clock either, if it finds such a timer. Its time counts
//! from the moment at which that timer fires, so it ends a little late, and never early.

use std::pin::Pin;
#[cfg(akt_shuttle)]
use std::task::{Context, Poll};
use std::time::Duration;

use crate::base::time::{self, Instant, Sleep};
use crate::dispatch::task;

pub(super) struct Deadline {
    end: End,
    timer: Option<Timer>,
    /// Runs the timer instead of the runtime that polls it.
    #[cfg_attr(akt_shuttle, allow(dead_code))]
    runtime: Option<task::Handle>,
}

#[derive(Clone, Copy)]
enum End {
    At(Instant),
    /// This long after the kept timer fires, which was still armed when the ask began.
    #[cfg(not(akt_shuttle))]
    AfterTimer(Duration),
}

struct Timer {
    sleep: Pin<Box<Sleep>>,
    /// Set if a thread may keep the timer after its ask.
    #[cfg(not(akt_shuttle))]
    kept: Option<std::sync::Arc<reuse::Kept>>,
    /// Whom the timer wakes, unless it has fired.
    #[cfg(not(akt_shuttle))]
    wakes: Option<reuse::WakerId>,
}

impl Deadline {
    /// The timer is armed by the first poll.
    pub(super) fn new(at: Instant) -> Self {
        Self {
            end: End::At(at),
            timer: None,
            runtime: None,
        }
    }

    /// Returns the deadline of an ask that begins now.
    #[inline]
    pub(super) fn after(limit: Duration) -> Self {
        #[cfg(not(akt_shuttle))]
        if let Some(deadline) = Self::without_clock(limit) {
            return deadline;
        }
        Self::new(time::later(time::now(), limit))
    }

    /// Lets the deadline be polled outside a runtime.
    pub(super) fn on_runtime(mut self, runtime: task::Handle) -> Self {
        self.runtime = Some(runtime);
        self
    }

    /// Returns the end, which is fixed from then on.
    pub(super) fn at(&mut self) -> Instant {
        match self.end {
            End::At(at) => at,
            #[cfg(not(akt_shuttle))]
            End::AfterTimer(limit) => self.start_clock(limit),
        }
    }

    #[cfg(akt_shuttle)]
    pub(super) fn poll(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let at = self.at();
        let timer = self.timer.get_or_insert_with(|| Timer {
            sleep: sleep_until(at),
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
    use std::sync::Arc;
    use std::task::{Context, Poll, Wake, Waker};
    use std::time::Duration;

    use parking_lot::Mutex;
    use tokio::runtime::{Handle, Id, RuntimeFlavor};

    use super::{Deadline, End, Instant, Timer, sleep_until, time};

    /// How long a kept timer can hold the waker of a caller that no longer waits.
    const HOLD: Duration = Duration::from_millis(20);

    /// A timeout of at least this length may end [`HOLD`] late.
    const LONG_TIMEOUT: Duration = Duration::from_secs(1);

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

    /// The waker of a timer that a thread may keep. It notes the time, because the ask may be polled much later.
    pub(super) struct Kept {
        runtime: Id,
        alarm: Mutex<Alarm>,
    }

    enum Alarm {
        Wakes(Waker),
        FiredAt(Instant),
    }

    impl Wake for Kept {
        fn wake(self: Arc<Self>) {
            let before = std::mem::replace(&mut *self.alarm.lock(), Alarm::FiredAt(time::now()));
            if let Alarm::Wakes(caller) = before {
                caller.wake();
            }
        }
    }

    impl Kept {
        fn new(runtime: Id) -> Arc<Self> {
            let alarm = Mutex::new(Alarm::Wakes(Waker::noop().clone()));
            Arc::new(Self { runtime, alarm })
        }

        /// Returns the waker with which the timer wakes `caller`.
        fn waker_for(self: &Arc<Self>, caller: &Waker) -> Waker {
            let alarm = Alarm::Wakes(caller.clone());
            // Dropping a waker can run any code, so that follows the unlock.
            let _before = std::mem::replace(&mut *self.alarm.lock(), alarm);
            Waker::from(Arc::clone(self))
        }

        fn fired_at(&self) -> Option<Instant> {
            match *self.alarm.lock() {
                Alarm::FiredAt(moment) => Some(moment),
                Alarm::Wakes(_) => None,
            }
        }
    }

    impl Timer {
        fn fires_by(&self, at: Instant) -> bool {
            !self.sleep.is_elapsed() && self.sleep.deadline() <= at
        }

        #[inline]
        fn will_wake(&self, cx: &Context<'_>) -> bool {
            self.wakes == Some(WakerId::of(cx.waker())) && !self.sleep.is_elapsed()
        }

        /// Returns a timer that fires at `at` or earlier.
        fn new(at: Instant, spare: Option<Self>) -> Self {
            let kept_on = runtime();
            let is_here = |timer: &Self| timer.kept.as_ref().map(|it| it.runtime) == kept_on;
            match spare {
                Some(timer) if is_here(&timer) && timer.fires_by(at) => timer,
                _ => Self {
                    sleep: sleep_until(match kept_on {
                        Some(_) => at.min(time::now() + HOLD),
                        None => at,
                    }),
                    kept: kept_on.map(Kept::new),
                    wakes: None,
                },
            }
        }

        fn poll(&mut self, at: Instant, cx: &Context<'_>) -> Poll<()> {
            while self.poll_sleep(cx.waker()).is_ready() {
                if self.sleep.deadline() >= at {
                    return Poll::Ready(());
                }
                self.sleep.as_mut().reset(at);
                self.kept = None;
            }
            self.wakes = Some(WakerId::of(cx.waker()));
            Poll::Pending
        }

        fn poll_sleep(&mut self, caller: &Waker) -> Poll<()> {
            let own = self.kept.as_ref().map(|kept| kept.waker_for(caller));
            let mut cx = Context::from_waker(own.as_ref().unwrap_or(caller));
            // A task that has used up its budget would get `Pending` without leaving its waker.
            pin!(tokio::task::unconstrained(self.sleep.as_mut())).poll(&mut cx)
        }
    }

    #[inline]
    fn take_spare() -> Option<Timer> {
        SPARE.try_with(Cell::take).ok().flatten()
    }

    impl Deadline {
        #[inline]
        pub(super) fn without_clock(limit: Duration) -> Option<Self> {
            if limit < LONG_TIMEOUT {
                return None;
            }
            // The time of a timer that has fired already would make the timeout early.
            let timer = take_spare().filter(|timer| !timer.sleep.is_elapsed())?;
            Some(Self {
                end: End::AfterTimer(limit),
                timer: Some(timer),
                runtime: None,
            })
        }

        /// Fixes the end, and returns the kept timer to the thread.
        pub(super) fn start_clock(&mut self, limit: Duration) -> Instant {
            let timer = self.timer.take();
            let fired_at = timer.as_ref().and_then(|it| it.kept.as_ref()?.fired_at());
            if fired_at.is_none() {
                let _ = SPARE.try_with(|spare| spare.set(timer));
            }

            let at = time::later(fired_at.unwrap_or_else(time::now), limit);
            self.end = End::At(at);
            at
        }

        #[inline]
        pub(in crate::actor::call) fn poll(&mut self, cx: &mut Context<'_>) -> Poll<()> {
            if self.timer.as_ref().is_some_and(|timer| timer.will_wake(cx)) {
                return Poll::Pending;
            }
            self.poll_timer(cx)
        }

        #[inline(never)]
        fn poll_timer(&mut self, cx: &Context<'_>) -> Poll<()> {
            let at = self.at();
            if let Some(timer) = &mut self.timer {
                return timer.poll(at, cx);
            }
            let spare = take_spare();
            if let Some(timer) = &spare
                && timer.will_wake(cx)
                && timer.fires_by(at)
            {
                self.timer = spare;
                return Poll::Pending;
            }

            let entered = self.runtime.as_ref().map(Handle::enter);
            let timer = Timer::new(at, spare);
            drop(entered);
            self.timer.insert(timer).poll(at, cx)
        }

        /// Keeps the timer for the next ask, if the caller that has armed it has got the reply.
        #[inline]
        pub(in crate::actor::call) fn recycle(&mut self, cx: &Context<'_>) {
            if let Some(timer) = self.timer.take()
                && timer.kept.is_some()
                && timer.wakes == Some(WakerId::of(cx.waker()))
            {
                let _ = SPARE.try_with(|spare| spare.set(Some(timer)));
            }
        }
    }
}
