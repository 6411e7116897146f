//! Decides from queueing delay which calls to refuse.
//!
//! A queue refuses no call that may still succeed until one has expired in it, so a burst that fits
//! its callers' timeouts is served in full. After that, first-in-first-out service would give every
//! call its turn just as it expires. The queue then counts as overloaded for a while, and keeps its
//! delay well below the timeouts instead.

use std::time::Duration;

use crate::actor::call::time_budget::TimeBudget;
use crate::base::limits::{OVERLOAD_PERIOD_MAX, OVERLOAD_PERIOD_TIMEOUTS};
use crate::base::time::{self, Instant};

/// Whether a queue is overloaded, and for which calls.
#[derive(Debug, Default, Clone, Copy)]
pub(crate) struct Overload(Option<Episode>);

#[derive(Debug, Clone, Copy)]
struct Episode {
    until: Instant,
    /// The longest timeout that has expired. It says nothing about much longer ones.
    timeout: Duration,
}

impl Episode {
    fn covers(self, budget: TimeBudget) -> bool {
        budget.total() / 2 <= self.timeout
    }
}

impl Overload {
    pub(crate) fn is_active(&self) -> bool {
        self.0.is_some_and(|episode| time::now() < episode.until)
    }

    pub(crate) fn applies_to(&self, budget: TimeBudget, now: Instant) -> bool {
        self.0
            .is_some_and(|episode| now < episode.until && episode.covers(budget))
    }

    /// Returns `true` during an episode and for two timeouts after it. If the load is still too
    /// high, the next episode has begun by then.
    pub(crate) fn is_recent(&self, now: Instant) -> bool {
        self.0.is_some_and(|episode| {
            now < time::later(episode.until, episode.timeout.saturating_mul(2))
        })
    }

    /// Returns `true` if an episode that applied to such a call has just ended.
    pub(crate) fn has_just_ended(&self, budget: TimeBudget, now: Instant) -> bool {
        let has_ended = |episode: Episode| episode.until <= now && episode.covers(budget);
        self.0.is_some_and(has_ended) && self.is_recent(now)
    }

    /// Records that a call has expired in the queue. Refusals do not extend an episode, or it
    /// could sustain itself in a queue that is slow but keeps up.
    pub(crate) fn note_expired(&mut self, budget: TimeBudget, now: Instant) {
        let timeout = budget.total();
        let is_covered = |episode: Episode| now < episode.until && timeout < episode.timeout / 2;
        if !self.0.is_some_and(is_covered) {
            let period = timeout.saturating_mul(OVERLOAD_PERIOD_TIMEOUTS);
            let until = time::later(now, period.min(OVERLOAD_PERIOD_MAX));
            self.0 = Some(Episode { until, timeout });
        }
    }

    /// Returns `true` if the call at the front of the queue must be refused.
    pub(crate) fn sheds(&mut self, budget: TimeBudget, now: Instant) -> bool {
        if budget.is_spent(now) {
            self.note_expired(budget, now);
            return true;
        }
        self.applies_to(budget, now) && has_waited_too_long(budget, now)
    }
}

/// Returns `true` if an overloaded queue refuses a call that has reached its front. The other half
/// of the timeout is left for the handler and the store.
pub(crate) fn has_waited_too_long(budget: TimeBudget, now: Instant) -> bool {
    budget.used(now) >= budget.left(now)
}

/// Returns `true` if an overloaded queue refuses a new call that would wait for `delay`. This is
/// stricter than [`has_waited_too_long`], so that most callers learn of a refusal at once.
pub(crate) fn would_wait_too_long(budget: TimeBudget, delay: Duration) -> bool {
    delay > budget.total() / 4
}
