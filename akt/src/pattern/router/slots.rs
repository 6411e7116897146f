//! Bookkeeping for a pool's routee slots and their replacement limits.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::actor::ActorPath;
use crate::base::backoff::Backoff;
use crate::base::limits::{ROUTER_BACKOFF, ROUTER_REPLACEMENTS, ROUTER_STABLE_AFTER};
use crate::base::time::Instant;

/// The action a pool takes when a routee terminates. Supervised restarts do not trigger it.
///
/// With any policy, the pool stops when its last routee has terminated and will not be replaced.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub enum RouteeStopPolicy {
    /// Spawns a replacement that inherits the routee's hash keys.
    ///
    /// Repeated early terminations cause a backoff and eventually shrink the pool. A routee that
    /// was passivated, by idle timeout or message count, is replaced immediately and does not count
    /// toward the limit.
    #[default]
    Replace,
    /// Continues with the remaining routees.
    Remove,
    /// Stops the router and all routees.
    StopRouter,
}

/// The limit and backoff for replacing short-lived routees.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Replacements {
    pub(super) limit: u32,
    pub(super) pauses: Backoff,
}

impl Default for Replacements {
    fn default() -> Self {
        Self {
            limit: ROUTER_REPLACEMENTS,
            pauses: ROUTER_BACKOFF,
        }
    }
}

/// A routee slot.
#[derive(Debug)]
pub(super) struct Place {
    /// The current routee's incarnation, or `None` while one is starting.
    pub(super) uid: Option<u64>,
    /// When the slot was filled.
    since: Instant,
    /// The number of consecutive early terminations.
    fruitless: u32,
    /// The previous routee, until it is replaced.
    pub(super) old: Option<ActorPath>,
}

impl Place {
    /// Resets the failure count after an expected termination.
    pub(super) fn forgive(&mut self) {
        self.fruitless = 0;
    }
}

/// The action for an empty slot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Vacancy {
    /// Refill the slot after this delay.
    Fill(Duration),
    /// The slot has been removed.
    GiveUp,
}

/// A pool's slots, by ID. IDs are not reused.
#[derive(Debug)]
pub(super) struct Places {
    places: BTreeMap<u64, Place>,
    next: u64,
    replacements: Replacements,
}

impl Places {
    pub(super) fn new(replacements: Replacements) -> Self {
        Self {
            places: BTreeMap::new(),
            next: 0,
            replacements,
        }
    }

    pub(super) fn count(&self) -> usize {
        self.places.len()
    }

    pub(super) fn get(&mut self, place: u64) -> Option<&mut Place> {
        self.places.get_mut(&place)
    }

    /// Creates an empty slot.
    pub(super) fn open(&mut self, now: Instant) -> u64 {
        let place = self.next;
        self.next += 1;
        let empty = Place {
            uid: None,
            since: now,
            fruitless: 0,
            old: None,
        };
        self.places.insert(place, empty);
        place
    }

    /// Assigns a routee to a slot. Returns `false` if the slot no longer exists.
    pub(super) fn fill(&mut self, place: u64, uid: u64, now: Instant) -> bool {
        let Some(place) = self.places.get_mut(&place) else {
            return false;
        };
        place.uid = Some(uid);
        place.since = now;
        true
    }

    /// Removes the newest slot and returns its routee's incarnation, if any.
    pub(super) fn close_last(&mut self) -> Option<Option<u64>> {
        let (_, place) = self.places.pop_last()?;
        Some(place.uid)
    }

    pub(super) fn close(&mut self, place: u64) {
        self.places.remove(&place);
    }

    /// Decides whether to refill a slot whose routee terminated or failed to start.
    pub(super) fn vacate(&mut self, number: u64, now: Instant, random: u64) -> Vacancy {
        let Replacements { limit, pauses } = self.replacements;
        let Some(place) = self.places.get_mut(&number) else {
            return Vacancy::GiveUp;
        };
        let was_there = place.uid.take().is_some();
        if was_there && now.saturating_duration_since(place.since) >= ROUTER_STABLE_AFTER {
            place.fruitless = 0;
        }
        if place.fruitless >= limit {
            self.places.remove(&number);
            return Vacancy::GiveUp;
        }
        let pause = match place.fruitless {
            0 => Duration::ZERO,
            before => pauses.delay(before - 1, random),
        };
        place.fruitless += 1;
        Vacancy::Fill(pause)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{Places, Replacements, Vacancy};
    use crate::base::backoff::Backoff;
    use crate::base::limits::ROUTER_STABLE_AFTER;
    use crate::base::time::now;

    const MS: Duration = Duration::from_millis(1);

    fn places(limit: u32) -> Places {
        Places::new(Replacements {
            limit,
            pauses: Backoff::exponential(MS, MS * 100),
        })
    }

    #[test]
    fn short_lived_routee_is_replaced_with_backoff_up_to_limit() {
        let mut places = places(3);
        let start = now();
        let place = places.open(start);
        for (uid, pause) in [(1, Duration::ZERO), (2, MS), (3, MS * 2)] {
            assert!(places.fill(place, uid, start));
            assert_eq!(places.vacate(place, start, 0), Vacancy::Fill(pause));
        }
        assert_eq!(places.count(), 1, "one that does not start counts as well");
        assert_eq!(places.vacate(place, start, 0), Vacancy::GiveUp);
        assert_eq!(places.count(), 0);
        assert!(!places.fill(place, 4, start), "there is no such place");
    }

    #[test]
    fn long_lived_routee_is_replaced_immediately() {
        let mut places = places(1);
        let mut now = now();
        let place = places.open(now);
        for uid in 0..20 {
            assert!(places.fill(place, uid, now));
            now += ROUTER_STABLE_AFTER;
            assert_eq!(places.vacate(place, now, 0), Vacancy::Fill(Duration::ZERO));
        }
    }

    #[test]
    fn deliberately_stopped_routee_is_replaced_immediately() {
        let mut places = places(1);
        let now = now();
        let place = places.open(now);
        for uid in 0..20 {
            assert!(places.fill(place, uid, now));
            places.get(place).unwrap().forgive();
            assert_eq!(places.vacate(place, now, 0), Vacancy::Fill(Duration::ZERO));
        }
    }

    #[test]
    fn ids_are_not_reused_and_newest_are_removed_first() {
        let mut places = places(1);
        let now = now();
        assert_eq!((places.open(now), places.open(now)), (0, 1));
        assert!(places.fill(1, 7, now));
        assert_eq!(places.close_last(), Some(Some(7)));
        assert_eq!((places.open(now), places.count()), (2, 2));
        assert_eq!(
            (places.close_last(), places.close_last()),
            (Some(None), Some(None))
        );
        assert_eq!(places.close_last(), None);
    }
}
