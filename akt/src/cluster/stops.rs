//! Measures how long the whole process is stopped, as by a signal, a CPU quota or a hypervisor.
//!
//! A task cannot tell that from a blocked runtime, but a thread that only sleeps can.

use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::base::{is_simulated, time};
use crate::cluster::lag::LATE;
use crate::dispatch::task;

/// Out of step with the usual periods of a quota, so that some wakeups fall into a stop.
const INTERVAL: Duration = Duration::from_millis(130);

/// A stop is measured from the wakeup that it delays, so wakeups are frequent after one.
const FAST_INTERVAL: Duration = Duration::from_millis(5);
const FAST_WAKEUPS: u32 = 200;

/// A shorter delay is ordinary scheduling.
const STOP_MIN: Duration = Duration::from_millis(20);

/// The total lengths of the stops above and below [`LATE`].
#[derive(Clone, Copy, Default)]
pub(super) struct Stops {
    pub(super) long: Duration,
    pub(super) short: Duration,
}

#[derive(Default)]
struct State {
    stops: Stops,
    due: Option<Instant>,
    fast_wakeups: u32,
}

impl State {
    fn record_delay(&mut self) {
        let delay = self.due.map(time::cpu_since).unwrap_or_default();
        if delay >= LATE {
            self.stops.long += delay;
        } else if delay >= STOP_MIN {
            self.stops.short += delay;
        } else {
            return;
        }
        self.due = Some(time::cpu_now());
        self.fast_wakeups = FAST_WAKEUPS;
    }

    /// Returns the time until the next wakeup.
    fn wake(&mut self) -> Duration {
        self.record_delay();
        self.fast_wakeups = self.fast_wakeups.saturating_sub(1);
        let is_fast = self.fast_wakeups > 0;
        let interval = if is_fast { FAST_INTERVAL } else { INTERVAL };
        self.due = Some(time::cpu_now() + interval);
        interval
    }
}

/// Dropping it ends the thread.
#[derive(Default)]
pub(super) struct StopWatcher(Arc<Mutex<State>>);

impl StopWatcher {
    pub(super) fn start() -> Self {
        let watcher = Self::default();
        let state = Arc::downgrade(&watcher.0);
        let watch = move || {
            while let Some(interval) = state.upgrade().map(|state| state.lock().wake()) {
                std::thread::park_timeout(interval);
            }
        };
        // Other systems delay the timers of an idle process to save power.
        if cfg!(target_os = "linux")
            && !is_simulated()
            && let Err(error) = task::spawn_thread("akt-stops", watch)
        {
            tracing::warn!(%error, "failed to start the thread that detects CPU starvation");
        }
        watcher
    }

    /// Returns the stops since the last call.
    pub(super) fn take(&self) -> Stops {
        let mut state = self.0.lock();
        // After a stop, the caller may run before the thread does.
        state.record_delay();
        std::mem::take(&mut state.stops)
    }
}
