//! System-wide metrics and snapshots of the actor tree. Reading them neither messages nor pauses
//! any actor.
//!
//! Infrequent events such as spawns and terminations use sharded counters, which avoid contention
//! and can be read in constant time. Each actor counts its own messages, because a shared counter
//! would slow down every message. Those counts are summed on demand, and a terminating actor adds
//! its count to a shard.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use std::vec;

use crate::actor::cell::progress::Progress;
use crate::actor::cell::services::Tally;
use crate::actor::{ActorPath, ActorStats, AnyRef, StopReason};
use crate::base::limits::SNAPSHOT_ACTORS;
use crate::base::time::{self, Instant};
use crate::system::ActorSystem;
use crate::system::core::Core;
use crate::system::roots::{Cursor, RootActors, SHARDS, shard_of};

/// The counters of one shard, aligned to avoid false sharing.
#[derive(Default)]
#[repr(align(128))]
struct Shard {
    /// Counts children only. `RootActors` counts top-level actors.
    spawned: AtomicU64,
    ended: AtomicU64,
    failed_for_good: AtomicU64,
    passivated: AtomicU64,
    restarts: AtomicU64,
    failures: AtomicU64,
    processed: AtomicU64,
    background_begun: AtomicU64,
    background_ended: AtomicU64,
    /// The part of the unfinished background work that ticks have caused during a shutdown.
    tick_work: AtomicU64,
}

/// The lifecycle counters of one system.
pub(super) struct Tallies {
    shards: [Shard; SHARDS],
    started_at: Instant,
}

impl Tallies {
    pub(super) fn new() -> Self {
        Self {
            shards: Default::default(),
            started_at: time::now(),
        }
    }

    fn shard(&self, uid: u64) -> Option<&Shard> {
        self.shards.get(shard_of(uid))
    }

    pub(super) fn add(&self, uid: u64, what: Tally) {
        let Some(shard) = self.shard(uid) else {
            return;
        };
        let one = |counter: &AtomicU64| {
            counter.fetch_add(1, Ordering::Relaxed);
        };
        match what {
            Tally::ChildSpawned => one(&shard.spawned),
            Tally::Failed => one(&shard.failures),
            Tally::Restarted => one(&shard.restarts),
            Tally::BackgroundBegun => one(&shard.background_begun),
            Tally::BackgroundEnded => {
                shard.background_ended.fetch_add(1, Ordering::Release);
            }
            Tally::TickWorkBegun => one(&shard.tick_work),
            Tally::TickWorkEnded => {
                shard.tick_work.fetch_sub(1, Ordering::Relaxed);
            }
            Tally::Ended { reason, processed } => {
                if processed > 0 {
                    shard.processed.fetch_add(processed, Ordering::Relaxed);
                }
                match reason {
                    StopReason::Failed => one(&shard.failed_for_good),
                    StopReason::Passivated => one(&shard.passivated),
                    StopReason::Stopped
                    | StopReason::Killed
                    | StopReason::AlreadyStopped
                    | StopReason::NodeLost
                    | StopReason::WatchRefused => {}
                }
                // Written last and read first, so an actor counted as terminated also has its
                // messages counted.
                shard.ended.fetch_add(1, Ordering::Release);
            }
        }
    }

    /// Returns the progress of all pipes and deferred replies.
    pub(super) fn background(&self) -> Progress {
        // Read first, so that whatever is counted as ended is also counted as begun.
        let finished = self.sum(|shard| &shard.background_ended);
        let begun = self.sum(|shard| &shard.background_begun);
        Progress {
            finished,
            unfinished: begun.saturating_sub(finished),
        }
    }

    /// Returns `true` if ticks have caused all unfinished pipes and deferred replies.
    pub(super) fn is_background_of_ticks(&self) -> bool {
        self.background().unfinished <= self.sum(|shard| &shard.tick_work)
    }

    /// Returns the number of messages processed by terminated actors.
    fn of_ended(&self) -> u64 {
        self.sum(|shard| &shard.processed)
    }

    fn sum(&self, counter: impl Fn(&Shard) -> &AtomicU64) -> u64 {
        let counts = self
            .shards
            .iter()
            .map(|shard| counter(shard).load(Ordering::Acquire));
        counts.sum()
    }
}

/// System-wide metrics, returned by [`ActorSystem::stats`].
///
/// The counters are not read atomically, so they may be inconsistent with each other.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct SystemStats {
    /// The number of live actors.
    pub alive: u64,
    /// The number of actors spawned, including children.
    pub spawned: u64,
    /// The number of actors that have terminated for any reason.
    pub ended: u64,
    /// The number of actors that terminated because of a failure.
    pub ended_by_failure: u64,
    /// The number of actors that terminated by passivation or eviction.
    pub passivated: u64,
    /// The number of actor restarts.
    pub restarts: u64,
    /// The number of actor failures, whether or not a restart followed.
    pub failures: u64,
    /// The number of messages that never reached a handler.
    pub dead_letters: u64,
    /// The number of pending timers, schedules and timeouts.
    pub alarms: usize,
    /// The time since the system started.
    pub uptime: Duration,
}

/// One actor in a [`Snapshot`].
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct ActorSnapshot {
    /// The actor's path.
    pub path: ActorPath,
    /// The actor's incarnation.
    pub uid: u64,
    /// The parent's incarnation, or `None` for a top-level actor.
    pub parent: Option<u64>,
    /// The number of ancestors.
    pub depth: usize,
    /// The declared name of the actor's type.
    pub actor: &'static str,
    /// The actor's metrics.
    pub stats: ActorStats,
}

/// Limits the size and depth of a snapshot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[must_use]
pub struct SnapshotLimit(Walk);

impl Default for SnapshotLimit {
    /// The default number of actors, of any depth.
    fn default() -> Self {
        Self::actors(SNAPSHOT_ACTORS)
    }
}

impl SnapshotLimit {
    /// Includes at most `actors` actors, in breadth-first order.
    pub fn actors(actors: usize) -> Self {
        Self(Walk {
            actors,
            ..Walk::ALL
        })
    }

    /// Includes only the first `levels` levels of the tree. Use 1 for top-level actors only.
    pub fn levels(mut self, levels: usize) -> Self {
        self.0.depth = levels;
        self
    }
}

/// A snapshot of the actor tree, returned by [`ActorSystem::snapshot`].
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct Snapshot {
    /// The system-wide metrics.
    pub system: SystemStats,
    /// The number of processed messages, as in [`ActorSystem::processed`], excluding those of live
    /// actors omitted from the snapshot.
    pub processed: u64,
    /// The actors in breadth-first order, so parents precede their children.
    pub actors: Vec<ActorSnapshot>,
    /// `true` if no actor was omitted because of a [limit](SnapshotLimit).
    pub is_complete: bool,
}

impl Snapshot {
    /// Returns the actor with this path or top-level name.
    #[must_use]
    pub fn find(&self, name: &str) -> Option<&ActorSnapshot> {
        let path = ActorPath::resolve(name);
        self.actors.iter().find(|actor| actor.path.as_str() == path)
    }

    /// Returns the children of the actor with this incarnation.
    pub fn children(&self, uid: u64) -> impl Iterator<Item = &ActorSnapshot> + '_ {
        self.actors
            .iter()
            .filter(move |actor| actor.parent == Some(uid))
    }
}

/// The limits of a tree traversal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Walk {
    actors: usize,
    depth: usize,
}

impl Walk {
    pub(super) const ALL: Self = Self {
        actors: usize::MAX,
        depth: usize::MAX,
    };
}

/// A resumable breadth-first traversal of the actor tree. It copies one page of top-level actors or
/// one list of children at a time, and holds no lock between steps.
pub(super) struct Walker {
    limit: Walk,
    place: Cursor,
    top: vec::IntoIter<AnyRef>,
    below: VecDeque<Step>,
    /// `false` once an actor is known to have been omitted.
    is_complete: bool,
}

/// An actor, its parent's incarnation, and its depth.
type Step = (AnyRef, Option<u64>, usize);

impl Walker {
    pub(super) fn new(limit: Walk) -> Self {
        Self {
            limit,
            place: Cursor::default(),
            top: Vec::new().into_iter(),
            below: VecDeque::new(),
            is_complete: true,
        }
    }

    /// The next actor.
    pub(super) fn next(&mut self, roots: &RootActors) -> Option<Step> {
        if self.limit.depth == 0 {
            self.is_complete &= roots.count() == 0;
            return None;
        }
        let next = self.next_top(roots).or_else(|| self.below.pop_front());
        let (actor, parent, depth) = next?;
        if self.limit.actors == 0 {
            self.is_complete = false;
            return None;
        }
        self.limit.actors -= 1;
        let below = depth + 1;
        if below < self.limit.depth {
            let uid = Some(actor.uid());
            let children = actor.children().into_iter();
            self.below.extend(children.map(|child| (child, uid, below)));
        } else {
            self.is_complete &= actor.child_count() == 0;
        }
        Some((actor, parent, depth))
    }

    fn next_top(&mut self, roots: &RootActors) -> Option<Step> {
        let next = self.top.next().or_else(|| {
            self.top = roots.page(&mut self.place).into_iter();
            self.top.next()
        });
        next.map(|actor| (actor, None, 0))
    }
}

impl Core {
    /// Calls `see` for each actor, breadth first. Returns `true` if none was omitted.
    fn walk(&self, limit: Walk, mut see: impl FnMut(&AnyRef, Option<u64>, usize)) -> bool {
        let mut walker = Walker::new(limit);
        while let Some((actor, parent, depth)) = walker.next(&self.roots) {
            see(&actor, parent, depth);
        }
        walker.is_complete
    }
}

/// Returns an actor's message count, or 0 if it belongs in the total for terminated actors.
fn counted(actor: &AnyRef) -> u64 {
    if actor.is_stopped() {
        0
    } else {
        actor.processed()
    }
}

impl ActorSystem {
    /// Returns the top-level actors, including the activations of grains.
    #[cfg(feature = "cluster")]
    pub(crate) fn root_actors(&self) -> Vec<AnyRef> {
        self.core.roots.all()
    }

    /// Returns system-wide metrics. This takes constant time, so it is cheap to call frequently.
    #[must_use]
    pub fn stats(&self) -> SystemStats {
        let tallies = &self.core.tallies;
        let ended = tallies.sum(|shard| &shard.ended);
        let spawned = tallies.sum(|shard| &shard.spawned) + self.core.roots.spawned();
        SystemStats {
            alive: spawned.saturating_sub(ended),
            spawned,
            ended,
            ended_by_failure: tallies.sum(|shard| &shard.failed_for_good),
            passivated: tallies.sum(|shard| &shard.passivated),
            restarts: tallies.sum(|shard| &shard.restarts),
            failures: tallies.sum(|shard| &shard.failures),
            dead_letters: self.dead_letter_count(),
            alarms: self.core.timers.pending(),
            uptime: time::now().saturating_duration_since(tallies.started_at),
        }
    }

    /// Returns the number of messages that actors have started handling, including terminated
    /// actors. May undercount while actors are spawning or terminating.
    ///
    /// This reads every actor's counter on the calling thread, without sending messages. It takes
    /// linear time, about 100 ms per million actors. At that scale, make frequent calls from a
    /// blocking thread.
    #[must_use]
    pub fn processed(&self) -> u64 {
        let mut processed = 0;
        self.core
            .walk(Walk::ALL, |actor, _, _| processed += counted(actor));
        processed + self.core.tallies.of_ended()
    }

    /// Returns a snapshot of the actor tree with per-actor metrics, limited to one million actors.
    /// See [`snapshot_with`](Self::snapshot_with).
    ///
    /// ```
    /// # use akt::prelude::*;
    /// # #[actor]
    /// # struct Counter(u64);
    /// # #[handlers]
    /// # impl Counter {
    /// #     #[handler]
    /// #     pub fn add(&mut self, amount: u64) -> u64 { self.0 += amount; self.0 }
    /// # }
    /// # fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
    /// # let system = ActorSystem::new("example")?;
    /// let counter = system.spawn(Counter(0)).name("counter").await?;
    /// counter.add(2).await?;
    /// let snapshot = system.snapshot();
    /// assert_eq!(snapshot.system.alive, 1);
    /// assert_eq!(snapshot.find("counter").map(|actor| actor.stats.processed), Some(1));
    /// # Ok(()) }) }
    /// ```
    #[must_use]
    pub fn snapshot(&self) -> Snapshot {
        self.snapshot_with(SnapshotLimit::default())
    }

    /// Returns a snapshot of the actor tree with per-actor metrics, up to `limit`.
    ///
    /// Like [`processed`](Self::processed), this runs on the calling thread and takes time
    /// proportional to the number of actors included. It sends no messages and does not pause
    /// actors.
    ///
    /// The snapshot is not atomic: lists of actors are locked and copied one at a time. Each entry
    /// reflects some instant during the traversal. An actor that spawns or terminates meanwhile may
    /// or may not appear, and a child's metrics may be newer than its parent's.
    #[must_use]
    pub fn snapshot_with(&self, limit: SnapshotLimit) -> Snapshot {
        let mut actors = Vec::new();
        let mut processed = 0;
        let is_complete = self.core.walk(limit.0, |actor, parent, depth| {
            let stats = actor.stats();
            processed += counted(actor);
            actors.push(ActorSnapshot {
                path: actor.path(),
                uid: actor.uid(),
                parent,
                depth,
                actor: actor.type_name(),
                stats,
            });
        });
        Snapshot {
            system: self.stats(),
            processed: processed + self.core.tallies.of_ended(),
            actors,
            is_complete,
        }
    }
}
