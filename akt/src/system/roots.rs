//! The set of top-level actors, sharded to reduce lock contention between spawning threads.

use crate::actor::AnyRef;
use crate::base::id::UIDS_IN_A_ROW;
use crate::base::sync::{AtomicU64, AtomicUsize, Mutex, Ordering, fence};

const SHARD_BITS: u32 = 4;
pub(super) const SHARDS: usize = 1 << SHARD_BITS;

/// Returns an actor's shard. Actors spawned consecutively by one thread share a shard. They often
/// terminate on one thread too, so this improves cache locality.
pub(super) fn shard_of(uid: u64) -> usize {
    usize::try_from(uid / UIDS_IN_A_ROW).unwrap_or_default() % SHARDS
}

/// The number of slots scanned per lock acquisition. Bounds the delay for concurrent spawns.
const PAGE: usize = 1024;

/// A position in an iteration over the top-level actors.
#[derive(Debug, Default)]
pub(super) struct Cursor {
    shard: usize,
    index: usize,
}

/// One shard, aligned to avoid false sharing.
///
/// The counters are written only under the lock, so a load and a store suffice. Readers do not
/// lock.
#[derive(Default)]
#[repr(align(128))]
struct Shard {
    places: Mutex<Places>,
    /// The number of occupied slots.
    living: AtomicUsize,
    /// The number of actors ever added, including those rejected during shutdown.
    spawned: AtomicU64,
}

impl Shard {
    /// Decrements the live count and returns the new value. The caller must hold the lock.
    fn one_less(&self) -> usize {
        let living = self.living.load(Ordering::Relaxed).saturating_sub(1);
        self.living.store(living, Ordering::Relaxed);
        living
    }
}

/// A slab of actor slots.
#[derive(Default)]
struct Places {
    places: Vec<Option<AnyRef>>,
    free: Vec<u32>,
    closed: bool,
}

impl Places {
    /// Returns the index of a free slot, or `None` if the index space is exhausted.
    fn free_place(&mut self) -> Option<u32> {
        if let Some(index) = self.free.pop() {
            return Some(index);
        }
        let index = u32::try_from(self.places.len())
            .ok()
            .filter(|index| *index < u32::MAX >> SHARD_BITS)?;
        self.places.push(None);
        Some(index)
    }
}

/// All live top-level actors.
#[derive(Default)]
pub(super) struct RootActors {
    shards: [Shard; SHARDS],
}

impl RootActors {
    /// Adds an actor and assigns its slot. Returns `false` if the system is stopping.
    pub(super) fn adopt(&self, actor: AnyRef) -> bool {
        let number = shard_of(actor.uid());
        let Some(shard) = self.shards.get(number) else {
            return false;
        };
        let mut places = shard.places.lock();
        let spawned = shard.spawned.load(Ordering::Relaxed) + 1;
        shard.spawned.store(spawned, Ordering::Relaxed);
        if places.closed {
            return false;
        }
        let Some(index) = places.free_place() else {
            return false;
        };
        let place = index << SHARD_BITS | u32::try_from(number).unwrap_or_default();
        // Set the slot before the actor becomes visible, because termination needs it.
        actor.set_place(place);
        let index = usize::try_from(index).unwrap_or_default();
        if let Some(free) = places.places.get_mut(index) {
            *free = Some(actor);
        }
        let living = shard.living.load(Ordering::Relaxed) + 1;
        shard.living.store(living, Ordering::Relaxed);
        true
    }

    /// Removes the actor in slot `place`. Returns `true` if none remain; concurrent callers may
    /// each get `true`.
    pub(super) fn orphan(&self, place: u32) -> bool {
        let number = usize::try_from(place).unwrap_or_default() % SHARDS;
        let index = place >> SHARD_BITS;
        let taken = self.shards.get(number).and_then(|shard| {
            let mut places = shard.places.lock();
            let taken = places
                .places
                .get_mut(usize::try_from(index).ok()?)?
                .take()?;
            places.free.push(index);
            Some((taken, shard.one_less()))
        });
        // Drop the actor outside the lock: dropping the last reference runs user code.
        taken.is_some_and(|(_actor, living)| living == 0 && self.are_gone())
    }

    /// Returns `true` if all shards are empty. Called after emptying a shard. If the last two
    /// shards are emptied concurrently, the fence ensures that at least one caller sees it.
    fn are_gone(&self) -> bool {
        fence(Ordering::SeqCst);
        self.count() == 0
    }

    /// Returns the number of actors. Approximate under concurrent changes, but once
    /// [closed](Self::close), 0 is exact.
    pub(super) fn count(&self) -> usize {
        let living = |shard: &Shard| shard.living.load(Ordering::Acquire);
        self.shards.iter().map(living).sum()
    }

    /// Returns the number of top-level actors ever spawned.
    pub(super) fn spawned(&self) -> u64 {
        let spawned = |shard: &Shard| shard.spawned.load(Ordering::Relaxed);
        self.shards.iter().map(spawned).sum()
    }

    /// Rejects further actors.
    pub(super) fn close(&self) {
        for shard in &self.shards {
            shard.places.lock().closed = true;
        }
    }

    pub(super) fn is_closed(&self) -> bool {
        let first = self.shards.first();
        first.is_some_and(|shard| shard.places.lock().closed)
    }

    /// Returns the next page of actors, unordered, and advances the cursor. Only the final page is
    /// empty. No lock is held between calls.
    pub(super) fn page(&self, place: &mut Cursor) -> Vec<AnyRef> {
        while let Some(shard) = self.shards.get(place.shard) {
            let held = shard.places.lock();
            let places = held.places.get(place.index..).unwrap_or_default();
            let page = places.iter().take(PAGE);
            place.index += page.len();
            let page: Vec<_> = page.flatten().cloned().collect();
            if places.len() <= PAGE {
                *place = Cursor {
                    shard: place.shard + 1,
                    index: 0,
                };
            }
            if !page.is_empty() {
                return page;
            }
        }
        Vec::new()
    }

    /// Returns the actors in up to `slots` slots from position `from` on, with their positions, and
    /// the position to continue from. A position is the shard in the high half and the index.
    #[cfg(feature = "admin")]
    pub(super) fn range(&self, from: u64, slots: usize) -> (Vec<(u64, AnyRef)>, Option<u64>) {
        let number = (from >> 32) as usize;
        let index = (from & 0xffff_ffff) as usize;
        let Some(shard) = self.shards.get(number) else {
            return (Vec::new(), None);
        };
        let held = shard.places.lock();
        let places = held.places.get(index..).unwrap_or_default();
        let found = (from..).zip(places.iter().take(slots));
        let found = found.filter_map(|(at, actor)| Some((at, actor.clone()?)));
        let next = if places.len() > slots {
            from + slots as u64
        } else {
            (number as u64 + 1) << 32
        };
        (found.collect(), Some(next))
    }

    /// Returns all live actors, in spawn order per spawning thread. They are sorted because shard
    /// placement depends on other spawns in the process, which must not affect a seeded run.
    pub(super) fn all(&self) -> Vec<AnyRef> {
        let mut all = Vec::with_capacity(self.count());
        for shard in &self.shards {
            let held = shard.places.lock();
            // Read the IDs in one pass instead of during the sort.
            all.extend(
                held.places
                    .iter()
                    .flatten()
                    .map(|actor| (actor.uid(), actor.clone())),
            );
        }
        // Each shard is already mostly sorted, which the stable sort exploits.
        all.sort_by_key(|(uid, _)| *uid);
        all.into_iter().map(|(_, actor)| actor).collect()
    }
}

#[cfg(all(test, akt_loom))]
mod modelled {
    use loom::sync::Arc;
    use loom::thread;

    use super::{Ordering, RootActors};

    #[test]
    fn loom_last_termination_sees_empty_system() {
        loom::model(|| {
            let roots = Arc::new(RootActors::default());
            for shard in &roots.shards[..2] {
                shard.living.store(1, Ordering::Relaxed);
            }
            let end = |roots: &RootActors, shard: usize| {
                let left = {
                    let _held = roots.shards[shard].places.lock();
                    roots.shards[shard].one_less()
                };
                left == 0 && roots.are_gone()
            };
            let other = Arc::clone(&roots);
            let other = thread::spawn(move || end(&other, 0));
            let seen = end(&roots, 1);
            assert!(other.join().unwrap() || seen, "the shutdown waits for ever");
        });
    }
}

#[cfg(all(test, not(akt_loom)))]
mod tests {
    use std::sync::mpsc;
    use std::time::Duration;

    use crate::dispatch::task;
    use crate::system::ActorSystem;

    #[tokio::test]
    async fn totals_do_not_visit_actors() {
        let system = ActorSystem::new("test").unwrap();
        let held = system
            .core
            .roots
            .shards
            .each_ref()
            .map(|shard| shard.places.lock());
        let (tell, told) = mpsc::channel();
        let asks = system.clone();
        let asks = move || tell.send(asks.stats().alive);
        drop(task::spawn_thread("asks", asks).unwrap());
        let alive = told.recv_timeout(Duration::from_secs(60));
        drop(held);
        assert_eq!(alive, Ok(0), "it waits for the list of actors");
        system.shutdown().await;
    }
}
