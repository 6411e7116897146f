//! Measures how long a request has waited for the server to read it.
//!
//! On a busy node, that wait is in the runtime's queue of tasks, where admission control cannot see it.
//! It is the time from the wakeup of a connection's task until the task runs, so a slow client adds nothing to it.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Wake, Waker};
use std::time::Duration;

use axum::http::request::Parts;
use futures_util::task::AtomicWaker;
use parking_lot::Mutex;

use crate::base::time::{self, Instant};

/// The extension of a request that `serve` has read.
#[derive(Clone, Copy)]
pub(in crate::http) struct ReadDelay(Duration);

impl ReadDelay {
    /// Returns zero under another server.
    pub(in crate::http) fn of(parts: &Parts) -> Duration {
        let delay = parts.extensions.get::<Self>();
        delay.map_or(Duration::ZERO, |delay| delay.0)
    }
}

/// The waker of one connection, which notes the time and wakes the connection's task.
pub(in crate::http) struct Wakeups {
    task: AtomicWaker,
    times: Mutex<Times>,
}

struct Times {
    /// The first wakeup since the latest poll began.
    woken: Option<Instant>,
    /// How long the task has waited for that poll.
    delay: Duration,
}

impl Wakeups {
    /// Returns the future that `connection` creates, with its wakeups timed. Its creation counts as the first.
    pub(in crate::http) fn around<F: Future>(
        connection: impl FnOnce(Arc<Self>) -> F,
    ) -> impl Future<Output = F::Output> {
        let wakeups = Arc::new(Self {
            task: AtomicWaker::new(),
            times: Mutex::new(Times {
                woken: Some(time::now()),
                delay: Duration::ZERO,
            }),
        });
        let waker = Waker::from(Arc::clone(&wakeups));
        let mut connection = Box::pin(connection(Arc::clone(&wakeups)));
        poll_fn(move |cx| {
            // This comes first, so that a wakeup whose time remains also leads to another poll.
            wakeups.task.register(cx.waker());
            wakeups.begin_poll();
            connection.as_mut().poll(&mut Context::from_waker(&waker))
        })
    }

    fn begin_poll(&self) {
        let mut times = self.times.lock();
        let woken = times.woken.take();
        times.delay = woken.map_or(Duration::ZERO, |woken| time::now() - woken);
    }

    /// Returns the delay of a request that the running poll has read.
    pub(in crate::http) fn read_delay(&self) -> ReadDelay {
        ReadDelay(self.times.lock().delay)
    }
}

impl Wake for Wakeups {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        self.times.lock().woken.get_or_insert_with(time::now);
        self.task.wake();
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use tokio::sync::mpsc;
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn delay_is_the_time_from_the_wakeup_to_the_poll() {
        let (requests, mut received) = mpsc::unbounded_channel();
        let mut connection = Box::pin(Wakeups::around(|wakeups| async move {
            let mut delays = Vec::new();
            while let Some(()) = received.recv().await {
                delays.push(wakeups.read_delay().0.as_secs());
            }
            delays
        }));
        assert!(connection.as_mut().now_or_never().is_none());

        for delay in [0, 3, 0] {
            // The connection is idle meanwhile.
            advance(Duration::from_secs(10)).await;
            requests.send(()).unwrap();
            advance(Duration::from_secs(delay)).await;
            assert!(connection.as_mut().now_or_never().is_none());
        }
        drop(requests);
        assert_eq!(connection.await, [0, 3, 0]);
    }
}
