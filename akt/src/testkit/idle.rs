//! Idle detection, driven by the runtime's park callback.
//!
//! A test runtime has one thread, which parks only when no task is runnable and none has yielded.
//! Detection is therefore exact and does not rely on yielding a fixed number of times.

use std::future::poll_fn;
use std::task::{Poll, Waker};

use parking_lot::Mutex;

/// Notifies waiters when the runtime becomes idle.
#[derive(Debug, Default)]
pub(super) struct IdleSignal(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// The number of times the runtime has become idle.
    fired: u64,
    waiting: Vec<Waker>,
}

impl IdleSignal {
    /// Signals that no task is runnable.
    pub(super) fn fire(&self) {
        let waiting = {
            let mut state = self.0.lock();
            state.fired += 1;
            std::mem::take(&mut state.waiting)
        };
        waiting.into_iter().for_each(Waker::wake);
    }

    /// Waits until nothing can run without advancing virtual time.
    pub(super) async fn settled(&self) {
        // The first wakeup lets the runtime process its timers. Those that are due may wake other
        // tasks, so wait again. Any timers those tasks set are in the future or have already fired.
        self.fired().await;
        self.fired().await;
    }

    async fn fired(&self) {
        let before = self.0.lock().fired;
        poll_fn(|cx| {
            let mut state = self.0.lock();
            if state.fired > before {
                return Poll::Ready(());
            }
            state.waiting.push(cx.waker().clone());
            Poll::Pending
        })
        .await;
    }
}
