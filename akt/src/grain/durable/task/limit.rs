//! The limits that a task type sets for the whole cluster.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::base::identity::Identity;

/// Limits how many tasks run at once, and how many start in a period.
///
/// See [`Task::CLUSTER_LIMIT`](super::Task::CLUSTER_LIMIT) and [`Task::KEY_LIMIT`](super::Task::KEY_LIMIT).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[must_use]
pub struct TaskLimit {
    pub(super) running: Option<usize>,
    pub(super) rate: Option<Rate>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Rate {
    pub(super) starts: usize,
    pub(super) period: Duration,
}

impl TaskLimit {
    /// Creates a value that limits nothing.
    pub const fn new() -> Self {
        Self {
            running: None,
            rate: None,
        }
    }

    /// Lets at most `count` attempts run at once.
    ///
    /// # Panics
    /// Panics if `count` is zero.
    pub const fn running(mut self, count: usize) -> Self {
        assert!(count > 0, "a task limit must be at least 1");
        self.running = Some(count);
        self
    }

    /// Lets at most `starts` attempts begin in any interval of length `period`. Retries count too.
    ///
    /// Each start takes at most 300 bytes in the memory of one node, and about 40 in the store. It is stored
    /// unencrypted, as a time and a hash of its key, until later starts find that its period has passed. An
    /// attempt that was about to begin when a node joined, left or crashed may be counted twice.
    ///
    /// # Panics
    /// Panics if `starts` or `period` is zero.
    pub const fn rate(mut self, starts: usize, period: Duration) -> Self {
        assert!(starts > 0, "a task limit must be at least 1");
        assert!(
            !period.is_zero(),
            "the period of a task limit must not be zero"
        );
        self.rate = Some(Rate { starts, period });
        self
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Limits {
    pub(super) total: TaskLimit,
    pub(super) per_key: TaskLimit,
}

impl Limits {
    pub(super) fn is_any_set(&self) -> bool {
        *self != Self::default()
    }

    /// Returns how long a start counts toward some rate.
    pub(super) fn longest_period(&self) -> Option<Duration> {
        let rates = [self.total.rate, self.per_key.rate].into_iter().flatten();
        rates.map(|rate| rate.period).max()
    }
}

/// The hash of a [limit key](super::Task::limit_key), which can be long or secret. It is stored.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct LimitKey(u128);

impl LimitKey {
    pub(super) fn named(key: &str) -> Self {
        Self(Identity::of(&[b"named", key.as_bytes()]).0)
    }

    pub(super) fn of_grain(key: &[u8]) -> Self {
        Self(Identity::of(&[b"grain", key]).0)
    }
}
