//! The clock, and who waits for it.
//!
//! Each look at the clock puts it forward a little, so slices end. Who sleeps for a short time wakes at any moment, as drawn by
//! shuttle, and the clock has moved on by then. Who sleeps for long does so for ever: the limits of a shutdown and the like
//! would only hide that somebody was not woken.

use std::cell::Cell;
use std::future::{Future, poll_fn};
use std::pin::{Pin, pin};
use std::sync::OnceLock;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use shuttle::rand::Rng as _;

/// What one look at the clock takes: an answer may be a quick one, and a slice may end.
const LOOK: Duration = Duration::from_micros(2);
/// What is long. Nobody waits for so long for a thread that is between two instructions.
const LONG: Duration = Duration::from_millis(100);
/// How likely who sleeps wakes at each chance.
const WAKES: f64 = 0.2;
/// How often somebody with a time limit is woken by it in one run, unless it says otherwise. Without an end to that there would
/// be no deadlock.
const PARKS: u32 = 8;

// One for the run as a whole: these are the threads of the operating system.
std::thread_local! {
    static PASSED: Cell<Duration> = const { Cell::new(Duration::ZERO) };
    /// How often somebody may still be woken by a time limit; `None`: without an end.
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

/// The time was over.
pub(crate) struct Elapsed;

pub(crate) async fn timeout<F: Future>(limit: Duration, future: F) -> Result<F::Output, Elapsed> {
    let (mut future, mut sleep) = (pin!(future), pin!(sleep(limit)));
    poll_fn(|cx| match future.as_mut().poll(cx) {
        Poll::Ready(output) => Poll::Ready(Ok(output)),
        Poll::Pending => sleep.as_mut().poll(cx).map(|()| Err(Elapsed)),
    })
    .await
}

/// A run begins.
#[cfg(test)]
pub(crate) fn begin() {
    PASSED.set(Duration::ZERO);
    PARKS_LEFT.set(Some(PARKS));
}

/// Lets time limits go on in this run: for one in which somebody keeps a thread, and others are to see that. Then nobody may wait
/// for ever without a thread that goes on, since that is no deadlock.
#[cfg(test)]
pub(crate) fn watch_on() {
    PARKS_LEFT.set(None);
}
