//! Routing strategies and routee selection.

use std::fmt;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use crate::base::limits::ROUTER_LOAD_FACTOR;
use crate::base::rng::Rng;

/// The strategy that selects the routees for a message.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
#[non_exhaustive]
pub enum Routing {
    /// Cycles through the routees. The distribution is exact even with concurrent senders: of `k·n`
    /// messages, each of `n` routees gets `k`.
    #[default]
    RoundRobin,
    /// Selects a routee uniformly at random.
    Random,
    /// Selects the least-loaded routee, breaking ties round-robin. Every send scans all routees, so
    /// this suits up to a few dozen.
    ///
    /// Load is the number of queued messages from all senders, plus one for a message in progress.
    /// A routee that may be either scheduled or running is charged half a message. Remote routees
    /// and nested routers are assumed to have the mean load of the others.
    LeastMailbox,
    /// Selects a routee by consistent hashing of the key given to
    /// [`Router::keyed`](super::Router::keyed), or computed by [`key_by`](super::PoolBuilder::key_by).
    /// A message without a key is refused with [`NoKey`](crate::actor::NotRouted::NoKey).
    ConsistentHash,
    /// Like [`ConsistentHash`](Self::ConsistentHash), but skips to the next routee on the ring if
    /// the owner's load exceeds `factor` times the mean.
    ///
    /// As with [`LeastMailbox`](Self::LeastMailbox), every send measures the load of all routees. A
    /// routee with fewer than 16 messages is never considered overloaded. Each concurrent sender
    /// may exceed the bound by one message.
    BoundedHash {
        /// The load factor. Values that are below 1 or not finite are treated as 1.25.
        factor: f64,
    },
    /// Sends a copy to every routee. An ask returns the first successful reply, or the last failure
    /// if all fail.
    Broadcast,
    /// Like [`Broadcast`](Self::Broadcast), but an ask fails with a
    /// [timeout](crate::actor::AskError::Timeout) if no routee replies in time.
    ScatterGather {
        /// The ask timeout, including any wait for capacity.
        within: Duration,
    },
    /// Asks one routee, and another after each `interval` without a reply (request hedging).
    ///
    /// An ask returns the first successful reply, or the last failure if all fail. A tell goes to
    /// one routee.
    TailChopping {
        /// The delay before asking the next routee.
        interval: Duration,
        /// The overall ask timeout, including any wait for capacity.
        within: Duration,
    },
}

impl Routing {
    pub(super) fn hashes(self) -> bool {
        matches!(self, Self::ConsistentHash | Self::BoundedHash { .. })
    }

    /// Returns the strategy's ask timeout, if any.
    pub(super) fn within(self) -> Option<Duration> {
        match self {
            Self::ScatterGather { within } | Self::TailChopping { within, .. } => Some(within),
            _ => None,
        }
    }

    /// Returns `true` if an ask may go to several routees.
    pub(super) fn copies(self) -> bool {
        matches!(
            self,
            Self::Broadcast | Self::ScatterGather { .. } | Self::TailChopping { .. }
        )
    }

    /// Returns `true` if a full routee may be skipped.
    pub(super) fn passes_over_full(self) -> bool {
        self != Self::ConsistentHash
    }
}

/// A routee's load, in half messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Load(usize);

impl Load {
    /// Computes the load from the mailbox length and, if known, whether a handler is running.
    pub(super) fn new(waiting: usize, is_busy: Option<bool>) -> Self {
        let in_work = match is_busy {
            Some(false) => 0,
            None => 1,
            Some(true) => 2,
        };
        Self(waiting.saturating_mul(2).saturating_add(in_work))
    }

    pub(super) fn halves(self) -> usize {
        self.0
    }

    /// Returns the load in messages, rounded up.
    pub(super) fn messages(self) -> usize {
        self.0.div_ceil(2)
    }
}

/// Returns `factor` if it is valid, or the default.
pub(super) fn sound_factor(factor: f64) -> f64 {
    if factor >= 1.0 && factor.is_finite() {
        factor
    } else {
        ROUTER_LOAD_FACTOR
    }
}

/// Counters for round-robin and random selection.
pub(super) struct Turns {
    turn: AtomicUsize,
    lot: AtomicU64,
}

impl Turns {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            turn: AtomicUsize::new(0),
            lot: AtomicU64::new(seed),
        }
    }

    /// Returns the next round-robin index. `routees` must be nonzero.
    pub(super) fn in_turn(&self, routees: usize) -> usize {
        self.turn.fetch_add(1, Ordering::Relaxed) % routees
    }

    /// Returns a random index. `routees` must be nonzero.
    pub(super) fn random_index(&self, routees: usize) -> usize {
        // Seeding from an atomic counter gives a random sequence without a lock.
        let draw = Rng::seeded(self.lot.fetch_add(1, Ordering::Relaxed)).next_u64();
        let wide = u128::from(draw) * routees as u128;
        usize::try_from(wide >> 64).unwrap_or_default()
    }
}

impl fmt::Debug for Turns {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Turns")
    }
}

/// The sum of all loads; those that are not known count as the mean of the others.
pub(super) fn total(loads: impl Iterator<Item = Option<usize>>) -> usize {
    let mut sum = 0;
    let mut known = 0;
    let mut unknown = 0;
    for load in loads {
        match load {
            Some(load) => {
                sum += load;
                known += 1;
            }
            None => unknown += 1,
        }
    }
    sum + mean(sum, known) * unknown
}

fn mean(sum: usize, known: usize) -> usize {
    sum.checked_div(known).unwrap_or_default()
}

/// Returns the index of the lowest load, or 0 if there are none. Ties go to the first index from
/// `start`.
pub(super) fn least(loads: &[Option<usize>], start: usize) -> usize {
    let known = loads.iter().flatten();
    let mean = mean(known.clone().copied().sum(), known.count());
    let (before, after) = loads.split_at(start.min(loads.len()));
    let from_start = (start..).zip(after).chain(before.iter().enumerate());
    let least = from_start.min_by_key(|(_, load)| load.unwrap_or(mean));
    least.map_or(0, |(place, _)| place)
}

#[cfg(test)]
mod tests {
    use super::{Load, Turns, least, sound_factor, total};

    #[test]
    fn round_robin_is_exact_and_random_is_uniform() {
        let turns = Turns::new(7);
        let mut counts = [0; 4];
        for _ in 0..400 {
            counts[turns.in_turn(4)] += 1;
        }
        assert_eq!(counts, [100; 4]);
        let mut counts = [0_u32; 4];
        for _ in 0..40_000 {
            counts[turns.random_index(4)] += 1;
        }
        assert!(counts.iter().all(|&count| count.abs_diff(10_000) < 500));
        let a = Turns::new(1);
        let b = Turns::new(1);
        let c = Turns::new(2);
        let draw = |turns: &Turns| {
            (0..50)
                .map(|_| turns.random_index(1000))
                .collect::<Vec<_>>()
        };
        let a = draw(&a);
        let b = draw(&b);
        let c = draw(&c);
        assert_eq!(a, b);
        assert_ne!(a, c);
    }

    #[test]
    fn least_load_wins_and_ties_use_round_robin() {
        let known = [Some(3), Some(1), Some(2), Some(1)];
        assert_eq!(
            (0..5).map(|start| least(&known, start)).collect::<Vec<_>>(),
            [1, 1, 3, 3, 1]
        );
        assert_eq!(least(&[], 3), 0);
        let equal = [Some(0); 3];
        assert_eq!([0, 1, 2].map(|start| least(&equal, start)), [0, 1, 2]);
    }

    #[test]
    fn possibly_busy_routee_ranks_between_idle_and_busy() {
        let [idle, queued, waits] = [Some(false), None, Some(true)].map(|busy| Load::new(0, busy));
        assert!(idle.halves() < queued.halves() && queued.halves() < waits.halves());
        assert_eq!(waits.halves(), Load::new(1, Some(false)).halves());
        let loads = [idle, queued, waits, Load::new(3, None)];
        assert_eq!(loads.map(Load::messages), [0, 1, 1, 4]);
    }

    #[test]
    fn an_unknown_load_counts_as_the_mean() {
        assert_eq!(least(&[Some(4), None, Some(8)], 0), 0);
        assert_eq!(least(&[Some(9), None, Some(9), Some(0)], 0), 3);
        assert_eq!(least(&[Some(9), None, Some(8)], 0), 1, "8, and comes first");
        assert_eq!(total([Some(4), None, Some(8)].into_iter()), 18);
        assert_eq!(total([None, None].into_iter()), 0);
    }

    #[test]
    fn invalid_factor_uses_default() {
        for wrong in [0.5, -1.0, f64::NAN, f64::INFINITY] {
            assert!((sound_factor(wrong) - 1.25).abs() < f64::EPSILON);
        }
        assert!((sound_factor(1.0) - 1.0).abs() < f64::EPSILON);
    }
}
