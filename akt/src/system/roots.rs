//! The top-level actors, kept in shards so that spawning from many threads does not meet at one lock.

use crate::actor::AnyRef;
use crate::base::id::UIDS_IN_A_ROW;
use crate::base::sync::{AtomicU64, AtomicUsize, Mutex, Ordering, fence};

const SHARD_BITS: u32 = 4;
pub(super) const SHARDS: usize = 1 << SHARD_BITS;

/// The shard of an actor. Those that one thread spawns one after the other have the same, and they are often ended by one
/// thread as well: so it finds the lock and its neighbours where it left them.
pub(super) fn shard_of(uid: u64) -> usize {
    usize::try_from(uid / UIDS_IN_A_ROW).unwrap_or_default() % SHARDS
}

/// Places that are looked at under one lock: those who spawn meanwhile wait for no more.
const PAGE: usize = 1024;

/// How far somebody has looked through the top.
#[derive(Debug, Default)]
pub(super) struct Cursor {
    shard: usize,
    index: usize,
}

/// One shard, on cache lines of its own.
///
/// Its numbers are changed under its lock only, and so by a load and a store; who reads them takes no lock.
#[derive(Default)]
#[repr(align(128))]
struct Shard {
    places: Mutex<Places>,
    /// Places that are taken.
    living: AtomicUsize,
    /// Actors that were ever kept here, or would have been if the system were not stopping.
    spawned: AtomicU64,
}

impl Shard {
    /// One has ended; how many are left. Called under the lock.
    fn one_less(&self) -> usize {
        let living = self.living.load(Ordering::Relaxed).saturating_sub(1);
        self.living.store(living, Ordering::Relaxed);
        living
    }
}

/// Places that are taken or free.
#[derive(Default)]
struct Places {
    places: Vec<Option<AnyRef>>,
    free: Vec<u32>,
    closed: bool,
}

impl Places {
    /// The index of a place that nobody has; `None` when there are more actors than numbers.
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

/// All top-level actors that have not ended.
#[derive(Default)]
pub(super) struct RootActors {
    shards: [Shard; SHARDS],
}

impl RootActors {
    /// Keeps an actor and tells it its place; false if the system is stopping.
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
        // Before anyone can find it here: the end of an actor needs its place.
        actor.set_place(place);
        let index = usize::try_from(index).unwrap_or_default();
        if let Some(free) = places.places.get_mut(index) {
            *free = Some(actor);
        }
        let living = shard.living.load(Ordering::Relaxed) + 1;
        shard.living.store(living, Ordering::Relaxed);
        true
    }

    /// Lets go of the actor at a place; true if it was the last one of all, or one of the last.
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
        // The actor is dropped outside the lock: it may be the last reference, whose drop runs code of users.
        taken.is_some_and(|(_actor, living)| living == 0 && self.are_gone())
    }

    /// Whether there is none left, asked by whoever was the last one of its shard. When the last ones of two shards end at the
    /// same time, one of them at least sees it.
    fn are_gone(&self) -> bool {
        fence(Ordering::SeqCst);
        self.count() == 0
    }

    /// How many there are. While actors come and go this is an estimate; once [closed](Self::close), 0 means none.
    pub(super) fn count(&self) -> usize {
        let living = |shard: &Shard| shard.living.load(Ordering::Acquire);
        self.shards.iter().map(living).sum()
    }

    /// How many there ever were.
    pub(super) fn spawned(&self) -> u64 {
        let spawned = |shard: &Shard| shard.spawned.load(Ordering::Relaxed);
        self.shards.iter().map(spawned).sum()
    }

    /// Takes in no more actors.
    pub(super) fn close(&self) {
        for shard in &self.shards {
            shard.places.lock().closed = true;
        }
    }

    /// The next actors from `place` on: some, as long as there are any, in no order. Nothing is
    /// locked in between.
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

    /// Every actor that has not ended; those that one thread has spawned in the order of their birth: where they are kept depends
    /// on what else was spawned in this process, and the order of a seed must not.
    pub(super) fn all(&self) -> Vec<AnyRef> {
        let mut all = Vec::with_capacity(self.count());
        for shard in &self.shards {
            let held = shard.places.lock();
            // Their numbers are read here, one beside the other, and not while they are sorted.
            all.extend(
                held.places
                    .iter()
                    .flatten()
                    .map(|actor| (actor.uid(), actor.clone())),
            );
        }
        // Most lie in their order within a shard already, which a stable sort makes use of.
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
    fn loom_one_of_the_last_two_sees_that_none_is_left() {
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
    async fn totals_look_at_no_actor() {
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
