//! Eviction: passivates idle actors when too many are in memory.
//!
//! A periodic sweep reads each actor's count of processed messages, so eviction adds no per-message
//! cost. Recency is the last sweep in which the count grew, and frequency is how much it grew.

use std::collections::HashMap;
use std::fmt;
use std::sync::{Arc, Weak};
use std::time::Duration;

use crate::actor::AnyRef;
use crate::actor::cell::services::{Services, TimerEvent};
use crate::base::limits::{EVICTION_EVERY, EVICTION_FRACTION};
use crate::base::time;
use crate::dispatch::task;
use crate::system::core::Core;
use crate::system::inspect::{Walk, Walker};

/// The number of actors a sweep visits before yielding.
const SLICE: usize = 1024;

/// Which actors are evicted first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Order {
    LeastRecent,
    MostRecent,
    LeastFrequent,
}

/// A policy for passivating idle actors when too many are in memory. Passed to
/// [`ActorSystemBuilder::eviction`](crate::system::ActorSystemBuilder::eviction).
///
/// It applies to actors spawned with [passivation](crate::actor::Spawn::passivate) or as
/// [evictable](crate::actor::Spawn::evictable). An actor is evicted only if it
/// [can be passivated](crate::actor::Spawn::passivate): it is idle, has no children and is not
/// suspended. It stops as if its idle timeout had elapsed, with the reason
/// [`Passivated`](crate::actor::StopReason::Passivated).
///
/// # Grains
/// The policy also applies to the grains that lose nothing by it: durable ones without
/// `#[transient]` fields, timers, subscriptions, watches or a behavior state. Other kinds opt in with
/// `GrainKind::evictable`. Singletons and grains that are busy or were just used are never evicted.
///
/// The grains of those kinds are counted together, but apart from actors, so the system can have
/// `limit` of each. They are always evicted least recently used first, whatever the policy's order.
///
/// # Number of actors evicted
/// Nothing is evicted while at most `limit` such actors are in memory. Above that, a sweep evicts
/// the excess or the configured [fraction](Self::fraction) of them, whichever is larger, so that
/// not every sweep has to evict. If a selected actor is busy, it is skipped and no replacement is
/// chosen until the next sweep.
///
/// # Precision
/// Usage is sampled [once per sweep](Self::every), so actors last used between the same two sweeps
/// count as equally recent. On a tie, the older actor is evicted first.
///
/// ```
/// use std::time::Duration;
///
/// use akt::system::{ActorSystem, Eviction};
///
/// # fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
/// let eviction = Eviction::lru(10_000).fraction(0.2).every(Duration::from_secs(5));
/// let system = ActorSystem::builder("carts").eviction(eviction).start()?;
/// # assert_eq!(system.stats().passivated, 0);
/// # Ok(()) }) }
/// ```
#[derive(Debug, Clone, Copy, PartialEq)]
#[must_use]
pub struct Eviction {
    order: Order,
    limit: usize,
    fraction: f64,
    every: Duration,
}

impl Eviction {
    fn new(order: Order, limit: usize) -> Self {
        Self {
            order,
            limit,
            fraction: EVICTION_FRACTION,
            every: EVICTION_EVERY,
        }
    }

    /// Evicts the least recently used actors first.
    pub fn lru(limit: usize) -> Self {
        Self::new(Order::LeastRecent, limit)
    }

    /// Evicts the most recently used actors first. Suits actors that are rarely needed again soon
    /// after use.
    pub fn mru(limit: usize) -> Self {
        Self::new(Order::MostRecent, limit)
    }

    /// Evicts the least frequently used actors first. The weight of past messages halves with each
    /// sweep.
    pub fn lfu(limit: usize) -> Self {
        Self::new(Order::LeastFrequent, limit)
    }

    /// Sets the minimum fraction of evictable actors to evict when the limit is exceeded, clamped
    /// to between 0 and 1. Defaults to 0.1.
    pub fn fraction(mut self, fraction: f64) -> Self {
        self.fraction = if fraction.is_nan() {
            0.0
        } else {
            fraction.clamp(0.0, 1.0)
        };
        self
    }

    /// Sets the interval between sweeps. Defaults to 10 seconds; the minimum is 1 ms.
    ///
    /// A sweep takes time proportional to the number of actors in the system. It runs in its own
    /// task and yields periodically.
    pub fn every(mut self, every: Duration) -> Self {
        self.every = every.max(Duration::from_millis(1));
        self
    }

    /// Returns the policy of a system, if it has one.
    #[cfg(feature = "cluster")]
    pub(crate) fn of(system: &crate::system::ActorSystem) -> Option<Self> {
        system.extension::<Configured>().map(|policy| policy.0)
    }

    #[cfg(feature = "cluster")]
    pub(crate) fn interval(&self) -> Duration {
        self.every
    }

    /// Returns how many of `actors` to evict.
    #[allow(
        clippy::cast_precision_loss,
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "an approximate fraction of the actor count is sufficient"
    )]
    pub(crate) fn excess(&self, actors: usize) -> usize {
        if actors <= self.limit {
            return 0;
        }
        let part = (actors as f64 * self.fraction).ceil() as usize;
        part.max(actors - self.limit).min(actors)
    }
}

/// The system extension through which the grain service finds the policy.
#[cfg(feature = "cluster")]
pub(super) struct Configured(pub(super) Eviction);

/// The usage record of one actor.
#[derive(Debug, Clone, Copy)]
struct Mark {
    processed: u64,
    /// The last sweep in which its message count grew.
    used: u64,
    /// Its message count, with exponential decay.
    frequency: u64,
    seen: u64,
}

/// Usage records retained between sweeps.
#[derive(Default)]
struct Ledger {
    sweep: u64,
    marks: HashMap<u64, Mark>,
}

impl Ledger {
    fn begin(&mut self) {
        self.sweep += 1;
    }

    /// Records an actor's total number of processed messages.
    fn note(&mut self, uid: u64, processed: u64) {
        let sweep = self.sweep;
        let mark = self.marks.entry(uid).or_insert(Mark {
            processed: 0,
            // Spawning counts as a use.
            used: sweep,
            frequency: 0,
            seen: sweep,
        });
        let growth = processed.saturating_sub(mark.processed);
        if growth > 0 {
            mark.used = sweep;
        }
        mark.frequency = (mark.frequency / 2).saturating_add(growth);
        mark.processed = processed;
        mark.seen = sweep;
    }

    /// Forgets the actors that were not seen in this sweep.
    fn end(&mut self) {
        let sweep = self.sweep;
        self.marks.retain(|_, mark| mark.seen == sweep);
    }

    fn rank(&self, order: Order, uid: u64) -> Rank {
        let score = self.marks.get(&uid).map_or(0, |mark| match order {
            Order::LeastRecent => mark.used,
            Order::MostRecent => u64::MAX - mark.used,
            Order::LeastFrequent => mark.frequency,
        });
        Rank { score, uid }
    }
}

/// An actor's sort key. The lowest is evicted first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    score: u64,
    /// Breaks ties.
    uid: u64,
}

/// Runs the eviction sweeps of one system.
pub(super) struct Sweeper {
    eviction: Eviction,
    ledger: Ledger,
    core: Weak<Core>,
}

impl Sweeper {
    /// Starts periodic sweeps, which continue until the system's timers are closed.
    pub(super) fn start(eviction: Eviction, core: &Arc<Core>) {
        let sweeper = Self {
            eviction,
            ledger: Ledger::default(),
            core: Arc::downgrade(core),
        };
        sweeper.arm(core);
    }

    fn arm(self, core: &Core) {
        let due = time::later(time::now(), self.eviction.every);
        let job = move || {
            if let Some(core) = self.core.upgrade() {
                // Use a separate task, because a long sweep would delay other timers.
                let runtime = core.runtime.clone();
                drop(task::spawn_on(&runtime, self.sweep()));
            }
        };
        core.set_timer_event(due, TimerEvent::Job(Box::new(job)));
    }

    async fn sweep(mut self) {
        let mut candidates: Vec<(Rank, AnyRef)> = Vec::new();
        let mut actors = 0;
        self.ledger.begin();
        let mut walker = Walker::new(Walk::ALL);
        'walk: loop {
            // Do not hold the system across a yield, so that it can be dropped mid-sweep.
            let Some(core) = self.core.upgrade() else {
                return;
            };
            for _ in 0..SLICE {
                let Some((actor, ..)) = walker.next(&core.roots) else {
                    break 'walk;
                };
                if !actor.is_evictable() || actor.is_stopped() {
                    continue;
                }
                actors += 1;
                let uid = actor.uid();
                self.ledger.note(uid, actor.processed());
                if actor.child_count() == 0 && !actor.is_suspended() {
                    candidates.push((self.ledger.rank(self.eviction.order, uid), actor));
                }
            }
            drop(core);
            task::yield_now().await;
        }
        self.ledger.end();
        let excess = self.eviction.excess(actors).min(candidates.len());
        if excess > 0 && excess < candidates.len() {
            candidates.select_nth_unstable_by_key(excess, |(rank, _)| *rank);
        }
        for (number, (_, actor)) in candidates.iter().take(excess).enumerate() {
            if number % SLICE == SLICE - 1 {
                task::yield_now().await;
            }
            actor.evict();
        }
        // This may drop the last reference to an actor.
        drop(candidates);
        if let Some(core) = self.core.upgrade() {
            self.arm(&core);
        }
    }
}

impl fmt::Debug for Sweeper {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sweeper")
            .field("eviction", &self.eviction)
            .field("sweeps", &self.ledger.sweep)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::{Eviction, Ledger, Order};

    #[test]
    fn eviction_starts_above_limit_and_takes_fraction_or_excess() {
        let eviction = Eviction::lru(100).fraction(0.2);
        for (actors, excess) in [
            (0, 0),
            (99, 0),
            (100, 0),
            (101, 21),
            (110, 22),
            (125, 25),
            (500, 400),
        ] {
            assert_eq!(eviction.excess(actors), excess, "{actors} actors");
        }
        assert_eq!(Eviction::lru(1).fraction(0.0).excess(4), 3);
        assert_eq!(Eviction::lru(1).fraction(7.0).excess(4), 4);
        assert_eq!(Eviction::lru(1).fraction(f64::NAN).excess(4), 3);
    }

    fn in_order(ledger: &Ledger, order: Order) -> Vec<u64> {
        let mut uids: Vec<u64> = ledger.marks.keys().copied().collect();
        uids.sort_by_key(|uid| ledger.rank(order, *uid));
        uids
    }

    #[test]
    fn actors_are_ranked_by_when_and_how_often_their_count_grew() {
        let mut ledger = Ledger::default();
        for counts in [[1, 1, 1], [1, 200, 1], [2, 200, 1], [2, 200, 50]] {
            ledger.begin();
            for (uid, processed) in (1..).zip(counts) {
                ledger.note(uid, processed);
            }
            ledger.end();
        }
        assert_eq!(in_order(&ledger, Order::LeastRecent), [2, 1, 3]);
        assert_eq!(in_order(&ledger, Order::MostRecent), [3, 1, 2]);
        assert_eq!(
            in_order(&ledger, Order::LeastFrequent),
            [1, 2, 3],
            "2 has 49 left, 3 has 49, and 1 has none"
        );
    }

    #[test]
    fn actors_that_are_gone_are_forgotten() {
        let mut ledger = Ledger::default();
        ledger.begin();
        ledger.note(1, 1);
        ledger.note(2, 1);
        ledger.end();
        ledger.begin();
        ledger.note(2, 1);
        ledger.end();
        assert_eq!(ledger.marks.len(), 1);
    }
}
