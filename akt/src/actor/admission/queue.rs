//! One first-in-first-out queue of grains that wait for the store.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use super::Waiter;
use super::lane::Class;
use super::overload::{Overload, would_wait_too_long};
use crate::actor::call::time_budget::TimeBudget;
use crate::base::limits::{ADMISSION_WAITING, STORE_RECOVERY_WAIT};
use crate::base::time::Instant;

pub(super) struct Queued {
    pub(super) waiter: Arc<dyn Waiter>,
    pub(super) class: Class,
    /// The budget of the waiter's first call.
    pub(super) budget: Option<TimeBudget>,
    pub(super) since: Instant,
    /// The queue's count of admissions when the waiter arrived.
    admitted_before: u64,
}

#[derive(Default)]
pub(super) struct Queue {
    waiting: VecDeque<Queued>,
    admitted: u64,
    service: ServiceTime,
}

/// How long the first waiter of a queue has lately had to wait for its turn.
#[derive(Default)]
struct ServiceTime {
    mean: Duration,
    /// The admissions since `mean` was computed, and their sum.
    count: u32,
    sum: Duration,
    last: Option<Instant>,
}

impl ServiceTime {
    /// Admissions come in batches, so a mean must cover this long or this many.
    const PERIOD: Duration = Duration::from_millis(100);
    const COUNT: u32 = 4096;

    /// Records the admission of a waiter that arrived at `since`.
    fn record(&mut self, since: Instant, now: Instant) {
        let became_first = self.last.replace(now).map_or(since, |last| last.max(since));
        self.sum += now.saturating_duration_since(became_first);
        self.count += 1;
        if self.sum >= Self::PERIOD || self.count >= Self::COUNT {
            self.mean = std::mem::take(&mut self.sum) / std::mem::take(&mut self.count);
        }
    }
}

impl Queue {
    pub(super) fn len(&self) -> usize {
        self.waiting.len()
    }

    pub(super) fn push(
        &mut self,
        class: Class,
        waiter: Arc<dyn Waiter>,
        budget: Option<TimeBudget>,
        now: Instant,
    ) {
        self.waiting.push_back(Queued {
            waiter,
            class,
            budget,
            since: now,
            admitted_before: self.admitted,
        });
    }

    pub(super) fn push_front(&mut self, queued: Queued) {
        self.waiting.push_front(queued);
    }

    pub(super) fn admit(&mut self, now: Instant) -> Option<Queued> {
        let queued = self.waiting.pop_front()?;
        self.service.record(queued.since, now);
        self.admitted += 1;
        Some(queued)
    }

    /// Takes the first waiter if its call must be refused.
    pub(super) fn shed(&mut self, overload: &mut Overload, now: Instant) -> Option<Queued> {
        let budget = self.waiting.front()?.budget?;
        let is_refused = overload.sheds(budget, now);
        self.waiting.pop_front_if(|_| is_refused)
    }

    /// Takes the first waiter if it has waited for as long as any call may.
    pub(super) fn take_overdue(&mut self, now: Instant) -> Option<Queued> {
        let is_overdue = self.oldest(now) >= STORE_RECOVERY_WAIT;
        self.waiting.pop_front_if(|_| is_overdue)
    }

    pub(super) fn shrink(&mut self) {
        self.waiting.shrink_to_fit();
    }

    /// Returns `true` if the first waiter's call is about to expire.
    pub(super) fn is_first_late(&self, now: Instant) -> bool {
        let first = self.waiting.front().and_then(|first| first.budget);
        first.is_some_and(|budget| would_wait_too_long(budget, self.oldest(now)))
    }

    /// Returns `true` if even a call without a timeout must not be added.
    pub(super) fn is_full(&self, now: Instant) -> bool {
        self.len() >= ADMISSION_WAITING || self.delay(now) >= STORE_RECOVERY_WAIT
    }

    /// Returns `true` if a new call cannot be expected to meet its deadline.
    pub(super) fn refuses(
        &self,
        overload: &mut Overload,
        budget: TimeBudget,
        now: Instant,
    ) -> bool {
        // The age of the waiters shows a surge only later. By then, the queue has taken several
        // times what it can serve, and refusing a call at its front costs far more than here.
        let length = u32::try_from(self.len()).unwrap_or(u32::MAX);
        let expected = self.service.mean.saturating_mul(length);
        // Waiting for a call to expire again would let the queue grow to many timeouts of work.
        if overload.has_just_ended(budget, now) && expected > budget.total() {
            overload.note_expired(budget, now);
        }
        let delay = self.delay(now);
        delay > budget.left(now)
            || (overload.applies_to(budget, now)
                && would_wait_too_long(budget, delay.max(expected)))
    }

    /// Returns `true` if the wait here takes too much of `budget`.
    pub(super) fn is_slow_for(&self, budget: TimeBudget, now: Instant) -> bool {
        would_wait_too_long(budget, self.delay(now))
    }

    /// Returns how long the first waiter has waited.
    pub(super) fn oldest(&self, now: Instant) -> Duration {
        let first = self.waiting.front();
        first.map_or(Duration::ZERO, |first| {
            now.saturating_duration_since(first.since)
        })
    }

    /// Estimates how long a new call would wait, erring on the low side.
    ///
    /// The age of the oldest waiter is too high at the end of a burst, when few are left behind it.
    /// The length divided by the rate is too high at the start, when the rate is unknown.
    fn delay(&self, now: Instant) -> Duration {
        self.projected(now).min(self.oldest(now))
    }

    /// Returns how long the waiters take at the rate of admissions since the first one arrived.
    #[allow(clippy::cast_precision_loss, reason = "an estimate")]
    fn projected(&self, now: Instant) -> Duration {
        let Some(first) = self.waiting.front() else {
            return Duration::ZERO;
        };
        let admitted = (self.admitted - first.admitted_before).max(1);
        let share = self.len() as f64 / admitted as f64;
        self.oldest(now).mul_f64(share)
    }
}
