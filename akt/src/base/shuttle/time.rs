//! A simulated clock and timers.
//!
//! Each read advances the clock a little, so that time slices end. A short sleep completes at a
//! random point and advances the clock. A long sleep never completes, because timeouts such as the
//! one for shutdown would hide lost wake-ups.

use std::cell::Cell;
use std::future::{Future, poll_fn};
use std::pin::{Pin, pin};
use std::sync::OnceLock;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use shuttle::rand::Rng as _;

/// The time that one clock read takes. It allows for both fast replies and expired slices.
const LOOK: Duration = Duration::from_micros(2);
/// The threshold for a long sleep. It exceeds any wait for a preempted thread.
const LONG: Duration = Duration::from_millis(100);
/// The probability that a sleep completes on each poll.
const WAKES: f64 = 0.2;
/// The default number of park timeouts per run. Without a limit, shuttle could not detect
/// deadlocks.
const PARKS: u32 = 8;

// These belong to the OS thread, so the whole run shares them.
std::thread_local! {
    static PASSED: Cell<Duration> = const { Cell::new(Duration::ZERO) };
    /// The remaining park timeouts, or `None` for no limit.
    static PARKS_LEFT: Cell<Option<u32>> = const { Cell::new(Some(PARKS)) };
}

fn pass(time: Duration) {
    PASSED.set(PASSED.get() + time);
}

#[allow(clippy::disallowed_methods, reason = "it is read once, to begin with")]
pub(crate) fn now() -> Instant {
    static FIRST: OnceLock<Instant> = OnceLock::new();
    pass(LOOK);
    *FIRST.get_or_init(Instant::now) + PASSED.get()
}

pub(crate) fn park_timeout(limit: Duration) {
    match PARKS_LEFT.get() {
        Some(0) => return shuttle::thread::park(),
        Some(left) => PARKS_LEFT.set(Some(left - 1)),
        None => {}
    }
    shuttle::thread::yield_now();
    pass(limit.min(LONG / PARKS));
}

#[derive(Debug)]
pub(crate) struct Sleep(tokio::time::Instant);

impl Sleep {
    pub(crate) fn deadline(&self) -> tokio::time::Instant {
        self.0
    }

    pub(crate) fn reset(mut self: Pin<&mut Self>, deadline: tokio::time::Instant) {
        self.0 = deadline;
    }
}

impl Future for Sleep {
    type Output = ();

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        let left = self.0.into_std().saturating_duration_since(now());
        if left >= LONG {
            return Poll::Pending;
        }
        if left.is_zero() || shuttle::rand::thread_rng().gen_bool(WAKES) {
            pass(left);
            return Poll::Ready(());
        }
        cx.waker().wake_by_ref();
        shuttle::hint::spin_loop();
        Poll::Pending
    }
}

pub(crate) fn sleep(duration: Duration) -> Sleep {
    Sleep((now() + duration).into())
}

/// The timeout elapsed.
pub(crate) struct Elapsed;

pub(crate) async fn timeout<F: Future>(limit: Duration, future: F) -> Result<F::Output, Elapsed> {
    let mut future = pin!(future);
    let mut sleep = pin!(sleep(limit));
    poll_fn(|cx| match future.as_mut().poll(cx) {
        Poll::Ready(output) => Poll::Ready(Ok(output)),
        Poll::Pending => sleep.as_mut().poll(cx).map(|()| Err(Elapsed)),
    })
    .await
}

/// Resets the clock for a new run.
#[cfg(test)]
pub(crate) fn begin() {
    PASSED.set(Duration::ZERO);
    PARKS_LEFT.set(Some(PARKS));
}

/// Allows unlimited park timeouts, for runs in which a blocked thread must be detected. Shuttle
/// then cannot report an endless wait as a deadlock.
#[cfg(test)]
pub(crate) fn watch_on() {
    PARKS_LEFT.set(None);
}
