//! The waiters of one lane, in one queue for each [`Class`]. The queues are served in turn, so a flood
//! delays only its own class.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use super::Waiter;
use super::overload::Overload;
use super::queue::{Queue, Queued};
use crate::actor::call::time_budget::TimeBudget;
use crate::base::time::Instant;

/// The waiters that share a queue. There are at most two classes for each kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Class {
    /// A caller waits for the first message. Bulk jobs usually send tells.
    pub(super) is_ask: bool,
    pub(super) kind: &'static str,
}

impl Class {
    pub(super) fn asks(kind: &'static str) -> Self {
        Self { is_ask: true, kind }
    }
}

#[derive(Default)]
pub(super) struct LaneQueues {
    queues: BTreeMap<Class, Queue>,
    /// Exactly the classes that have waiters, in the order of their next turns.
    turns: VecDeque<Class>,
    last_admission: Option<Instant>,
    /// Shared by the classes, since they wait for the same store. Each is judged by its own delay.
    pub(super) overload: Overload,
}

impl LaneQueues {
    pub(super) fn has_waiters(&self) -> bool {
        !self.turns.is_empty()
    }

    pub(super) fn queue(&mut self, class: Class) -> &Queue {
        self.queues.entry(class).or_default()
    }

    fn nonempty(&self) -> impl Iterator<Item = &Queue> {
        self.turns.iter().filter_map(|class| self.queues.get(class))
    }

    /// Returns the queue of a class that is about to get a waiter.
    fn queue_to_fill(&mut self, class: Class) -> &mut Queue {
        let queue = self.queues.entry(class).or_default();
        if queue.len() == 0 {
            self.turns.push_back(class);
        }
        queue
    }

    pub(super) fn push(
        &mut self,
        class: Class,
        waiter: Arc<dyn Waiter>,
        budget: Option<TimeBudget>,
        now: Instant,
    ) {
        self.queue_to_fill(class).push(class, waiter, budget, now);
    }

    /// Puts back a waiter that has further calls after its first was refused.
    pub(super) fn push_front(&mut self, queued: Queued) {
        self.queue_to_fill(queued.class).push_front(queued);
    }

    pub(super) fn admit(&mut self, now: Instant) -> Option<Queued> {
        let class = self.turns.pop_front()?;
        let queue = self.queues.get_mut(&class)?;
        self.last_admission = Some(now);
        let queued = queue.admit(now);
        debug_assert!(queued.is_some(), "a class with a turn has a waiter");
        if queue.len() > 0 {
            self.turns.push_back(class);
        }
        queued
    }

    /// Takes the first waiter of some class, if its call must be refused.
    pub(super) fn shed(&mut self, now: Instant) -> Option<Queued> {
        self.take_first(|queue, overload| queue.shed(overload, now))
    }

    /// Takes the first waiter of some class, if it has waited for as long as any call may.
    pub(super) fn take_overdue(&mut self, now: Instant) -> Option<Queued> {
        self.take_first(|queue, _| queue.take_overdue(now))
    }

    fn take_first(
        &mut self,
        take: impl Fn(&mut Queue, &mut Overload) -> Option<Queued>,
    ) -> Option<Queued> {
        for (index, class) in self.turns.iter().enumerate() {
            if let Some(queue) = self.queues.get_mut(class)
                && let Some(queued) = take(queue, &mut self.overload)
            {
                if queue.len() == 0 {
                    self.turns.remove(index);
                }
                return Some(queued);
            }
        }
        None
    }

    pub(super) fn shrink(&mut self) {
        self.queues.values_mut().for_each(Queue::shrink);
    }

    /// Returns `true` if calls have expired here lately, or are about to.
    pub(super) fn is_overloaded(&self, now: Instant) -> bool {
        self.overload.is_recent(now) || self.nonempty().any(|queue| queue.is_first_late(now))
    }

    /// Returns `true` if a new call of `class` cannot be expected to meet its deadline.
    pub(super) fn refuses(&mut self, class: Class, budget: TimeBudget, now: Instant) -> bool {
        let queue = self.queues.entry(class).or_default();
        queue.refuses(&mut self.overload, budget, now) || self.standstill(now) > budget.left(now)
    }

    /// Returns for how long there have been waiters, and none was admitted. That delays every class.
    fn standstill(&self, now: Instant) -> Duration {
        let since_admission = self.last_admission.map_or(Duration::MAX, |last| now - last);
        since_admission.min(self.oldest(now))
    }

    /// Records that a call expired after it was admitted. If asks wait long here, that is the cause,
    /// although each leaves its queue in time.
    pub(super) fn note_late(&mut self, budget: TimeBudget, now: Instant) {
        let asks = self.turns.iter().filter(|class| class.is_ask);
        let mut queues = asks.filter_map(|class| self.queues.get(class));
        if queues.any(|queue| queue.is_slow_for(budget, now)) {
            self.overload.note_expired(budget, now);
        }
    }

    /// Returns the longest time that a waiter has waited.
    pub(super) fn oldest(&self, now: Instant) -> Duration {
        let ages = self.nonempty().map(|queue| queue.oldest(now));
        ages.max().unwrap_or_default()
    }
}
