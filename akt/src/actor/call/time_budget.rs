//! The time that a caller allows for an ask, as admission control sees it.
//!
//! Delivery is synchronous, so a thread-local passes the budget from the ask to its target. The
//! target attaches it to the message, or sends it to the owner's node as the call's timeout.

use std::cell::Cell;
use std::time::Duration;

use crate::actor::MessageContext;
use crate::base::time::{self, Instant};

/// How long a client that may hang up is assumed to wait, when the store's concurrency is chosen.
const ASSUMED_PATIENCE: Duration = Duration::from_millis(500);

thread_local! {
    static CURRENT: Cell<Option<TimeBudget>> = const { Cell::new(None) };
}

/// When an ask was made, and when its caller stops waiting.
#[derive(Debug, Clone, Copy)]
pub(crate) struct TimeBudget {
    sent: Instant,
    deadline: Instant,
    /// The caller may leave long before the deadline.
    may_hang_up: bool,
}

impl TimeBudget {
    /// Returns the budget of an ask that is made now.
    pub(crate) fn until(deadline: Instant) -> Self {
        Self {
            sent: time::now(),
            deadline,
            may_hang_up: false,
        }
    }

    /// Returns the budget of a request that has already waited for a part of its timeout.
    #[cfg(feature = "http")]
    pub(crate) fn after_waiting(waited: Duration, timeout: Duration) -> Self {
        let now = time::now();
        let sent = now.checked_sub(waited).unwrap_or(now);
        Self {
            sent,
            deadline: time::later(sent, timeout),
            may_hang_up: false,
        }
    }

    /// Notes whether a call with this context has a client that may hang up.
    pub(crate) fn in_context(mut self, context: Option<&MessageContext>) -> Self {
        self.may_hang_up |= context.is_some_and(|context| context.requester().is_some());
        self
    }

    /// Returns the budget to which the store's concurrency is adapted. It refuses no call, but keeps
    /// a backlog in front of the store, where calls can still be skipped once their clients have left.
    pub(crate) fn for_concurrency(self) -> Self {
        if self.may_hang_up() {
            return self.ending_by(self.sent + ASSUMED_PATIENCE);
        }
        self
    }

    pub(crate) fn may_hang_up(self) -> bool {
        self.may_hang_up
    }

    /// Shortens the budget, if `deadline` is earlier than its own.
    pub(crate) fn ending_by(self, deadline: Instant) -> Self {
        let deadline = self.deadline.min(deadline);
        Self { deadline, ..self }
    }

    pub(crate) fn deadline(self) -> Instant {
        self.deadline
    }

    pub(crate) fn total(self) -> Duration {
        self.deadline.saturating_duration_since(self.sent)
    }

    pub(crate) fn used(self, now: Instant) -> Duration {
        now.saturating_duration_since(self.sent)
    }

    pub(crate) fn left(self, now: Instant) -> Duration {
        self.deadline.saturating_duration_since(now)
    }

    pub(crate) fn is_spent(self, now: Instant) -> bool {
        now >= self.deadline
    }

    /// Returns the budget of the ask that this thread is delivering.
    pub(crate) fn current() -> Option<Self> {
        CURRENT.get()
    }

    /// Calls `deliver` with `budget` as the [current](Self::current) one.
    pub(crate) fn scope<R>(budget: Option<Self>, deliver: impl FnOnce() -> R) -> R {
        struct Restore(Option<TimeBudget>);
        impl Drop for Restore {
            fn drop(&mut self) {
                CURRENT.set(self.0);
            }
        }
        let _restore = Restore(CURRENT.replace(budget));
        deliver()
    }
}
