//! Lets a store merge the periodic reads of a system into one statement per [`TICK`].
//!
//! A poller starts its read early by [`Journal::poll_slack`], and runs it in [`merged`]. The store
//! holds the read until its next tick. Nothing is cached, so the read stays linearizable.

#![cfg_attr(not(feature = "postgres"), allow(dead_code))]

use std::ops::RangeInclusive;
use std::time::Duration;

use super::journal::Journal;
use crate::base::limits::EVENT_POLL_IDLE_INTERVAL;
use crate::base::time::{self, Instant};

/// The shortest interval at which an idle system polls.
pub(crate) const TICK: Duration = EVENT_POLL_IDLE_INTERVAL;

/// When the reads of the current task are due.
#[derive(Clone, Copy)]
pub(super) struct Window {
    /// Until then, a read runs only together with one that is due.
    pub(super) start: Instant,
    /// A read whose tick would be later runs at once, by itself.
    pub(super) end: Instant,
}

tokio::task_local! {
    /// Unlike a parameter, it passes through stores that wrap others.
    static WINDOW: Window;
    static WAKE_TIMES: RangeInclusive<u64>;
}

/// Lets the store ignore the records whose wake time is not among `times`, in the claims of `claim`.
#[cfg(feature = "cluster")]
pub(crate) fn within_wake_times<F: Future>(
    times: RangeInclusive<u64>,
    claim: F,
) -> impl Future<Output = F::Output> {
    WAKE_TIMES.scope(times, claim)
}

pub(super) fn wake_times() -> RangeInclusive<u64> {
    let all = 0..=i64::MAX.cast_unsigned();
    WAKE_TIMES.try_with(Clone::clone).unwrap_or(all)
}

pub(super) fn window() -> Option<Window> {
    WINDOW.try_with(|window| *window).ok()
}

/// Lets the store delay the reads of `poll`, by at most `slack` in all.
pub(crate) fn merged<F: Future>(slack: Duration, poll: F) -> impl Future<Output = F::Output> {
    merged_after(Duration::ZERO, slack, poll)
}

/// Like [`merged`], but first waits up to `delay` for a statement that runs anyway.
pub(crate) fn merged_after<F: Future>(
    delay: Duration,
    slack: Duration,
    poll: F,
) -> impl Future<Output = F::Output> {
    let start = time::now() + delay;
    let end = start + slack;
    WINDOW.scope(Window { start, end }, poll)
}

impl Journal {
    /// Returns [`TICK`] if the store merges polls, and otherwise zero.
    pub(crate) fn poll_slack(&self) -> Duration {
        if self.is_postgres() {
            TICK
        } else {
            Duration::ZERO
        }
    }
}
