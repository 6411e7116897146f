//! The shards that a session holds.
//!
//! A shard is acquired for its first activation. It is released once placement has moved it to
//! another node and its last activation here has ended.
//!
//! That activation may be waiting for a call to a grain that has already moved. So an activation
//! that is slow to stop exchanges the shard's lock for a lock on its grain alone. The shard is then
//! *split*: its next owner locks each grain that it activates, until it can acquire the whole shard.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::Shared;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

use super::state::{Op, Outcome, Rejection};
use super::{NoQuorum, RETRY, Session, Sessions, Shard};
use crate::actor::grant::Grant;
use crate::base::backoff::Backoff;
use crate::base::{limits, time};

/// The delays between attempts to acquire what another session holds.
const ACQUIRE_BACKOFF: Backoff = Backoff::exponential(Duration::from_micros(3125), RETRY);

/// A lock on a shard or on one of its grains, which is released when dropped.
///
/// A strict grain's entry shares the lock until the entry is removed. So the release is submitted
/// only after the last activation that relies on the lock has ended.
pub(crate) struct ShardLock {
    pub(crate) grant: Arc<Grant>,
    shard: Shard,
    extent: Extent,
    session: Weak<Session>,
    _permit: Option<OwnedSemaphorePermit>,
}

#[derive(Clone, Copy)]
enum Extent {
    Shard,
    /// The grain with this hash, on the next owner of a split shard.
    Grain(u64),
    /// The same on the previous owner, for an activation that still has the shard's grant.
    Kept(u64),
}

impl ShardLock {
    /// Returns `true` if this lock lets its grain be activated without the rest of the shard.
    pub(crate) fn admits_grain(&self) -> bool {
        matches!(self.extent, Extent::Grain(_)) && self.grant.lease.is_valid()
    }

    /// Returns the lock that the grain with this hash should hold instead, if there is one.
    pub(crate) fn exchange(&self, hash: u64, is_stopping: bool) -> Option<Arc<Self>> {
        let session = self.session.upgrade()?;
        match self.extent {
            Extent::Shard if is_stopping => session.keep_grain(self, hash),
            Extent::Grain(_) if !is_stopping => {
                let whole = session.try_acquire(self.shard).ok()?;
                let _ = self.grant.widened.set(whole.grant.stamp());
                Some(whole)
            }
            _ => None,
        }
    }
}

impl Drop for ShardLock {
    fn drop(&mut self) {
        let Some(session) = self.session.upgrade() else {
            return;
        };
        let shard = self.shard;
        let epoch = self.grant.epoch;
        let release = match self.extent {
            Extent::Shard => Op::Release { shard, epoch },
            Extent::Grain(hash) | Extent::Kept(hash) => Op::ReleaseGrain(shard.grain(hash)),
        };
        session.submit(release, |_| ());
        if matches!(self.extent, Extent::Kept(_)) {
            let mut kept = session.shards.kept.lock();
            if let Some(count) = kept.remove(&shard).filter(|count| *count > 1) {
                kept.insert(shard, count - 1);
            }
        }
    }
}

type Attempt = Shared<oneshot::Receiver<Outcome>>;

enum Slot {
    Acquiring(Attempt),
    Held(Arc<ShardLock>),
    /// Held only by activations. It must not be acquired again while they run, because releasing
    /// the new lock would free it under them.
    Leaving(Weak<ShardLock>),
}

pub(super) struct Shards {
    slots: Mutex<BTreeMap<Shard, Slot>>,
    /// The number of kept locks per shard. A new epoch of such a shard would fence their messages.
    kept: Mutex<BTreeMap<Shard, usize>>,
    grain_locks: Arc<Semaphore>,
    has_new: AtomicBool,
}

impl Default for Shards {
    fn default() -> Self {
        Self {
            slots: Mutex::default(),
            kept: Mutex::default(),
            grain_locks: Arc::new(Semaphore::new(limits::GRAIN_LOCKS)),
            has_new: AtomicBool::new(false),
        }
    }
}

impl Shards {
    fn lock(&self, slot: &mut Slot) -> Option<Arc<ShardLock>> {
        match slot {
            Slot::Acquiring(_) => None,
            Slot::Held(lock) => Some(Arc::clone(lock)),
            Slot::Leaving(lock) => {
                let lock = lock.upgrade()?;
                *slot = Slot::Held(Arc::clone(&lock));
                self.has_new.store(true, Ordering::Relaxed);
                Some(lock)
            }
        }
    }

    pub(super) fn retain(&self, is_owned: impl Fn(Shard) -> bool) {
        self.slots.lock().retain(|shard, slot| {
            if let Slot::Held(lock) = slot
                && !is_owned(*shard)
            {
                *slot = Slot::Leaving(Arc::downgrade(lock));
            }
            !matches!(slot, Slot::Leaving(lock) if lock.strong_count() == 0)
        });
    }

    fn grain_permit(&self) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.grain_locks).try_acquire_owned().ok()
    }

    fn is_moving(&self) -> bool {
        let is_leaving =
            |slot: &Slot| matches!(slot, Slot::Leaving(lock) if lock.strong_count() > 0);
        self.grain_locks.available_permits() < limits::GRAIN_LOCKS
            || self.slots.lock().values().any(is_leaving)
    }
}

impl Session {
    /// Returns the lock, or a future of the next attempt to acquire it.
    fn try_acquire(self: &Arc<Self>, shard: Shard) -> Result<Arc<ShardLock>, Attempt> {
        let mut slots = self.shards.slots.lock();
        match slots.get_mut(&shard) {
            Some(Slot::Acquiring(attempt)) => return Err(attempt.clone()),
            slot => {
                if let Some(lock) = slot.and_then(|slot| self.shards.lock(slot)) {
                    return Ok(lock);
                }
            }
        }
        let (done, attempt) = oneshot::channel();
        let session = Arc::clone(self);
        let attempt = attempt.shared();
        if self.shards.kept.lock().contains_key(&shard) {
            let _ = done.send(Err(Rejection::Split));
            return Err(attempt);
        }
        slots.insert(shard, Slot::Acquiring(attempt.clone()));
        self.submit(Op::Acquire(shard), move |outcome| {
            let mut slots = session.shards.slots.lock();
            slots.remove(&shard);
            if let Ok(epoch) = outcome {
                let lock = ShardLock {
                    grant: session.grant(shard.kind.0 ^ shard.number, epoch),
                    shard,
                    extent: Extent::Shard,
                    session: Arc::downgrade(&session),
                    _permit: None,
                };
                slots.insert(shard, Slot::Held(Arc::new(lock)));
                session.shards.has_new.store(true, Ordering::Relaxed);
            }
            let _ = done.send(outcome);
        });
        Err(attempt)
    }

    async fn acquire_grain(self: Arc<Self>, shard: Shard, hash: u64) -> Option<Arc<ShardLock>> {
        let permit = self.shards.grain_permit()?;
        let (done, lock) = oneshot::channel();
        let session = Arc::clone(&self);
        // The callback creates the lock, so that it is released even if the caller is canceled.
        self.submit(Op::AcquireGrain(shard.grain(hash)), move |outcome| {
            if let Ok(epoch) = outcome {
                drop(done.send(Arc::new(ShardLock {
                    grant: session.grant(shard.kind.0 ^ hash, epoch),
                    shard,
                    extent: Extent::Grain(hash),
                    session: Arc::downgrade(&session),
                    _permit: Some(permit),
                })));
            }
        });
        lock.await.ok()
    }

    /// Locks a grain of a leaving shard. This is valid at once, because `whole` is released later.
    fn keep_grain(self: &Arc<Self>, whole: &ShardLock, hash: u64) -> Option<Arc<ShardLock>> {
        let shard = whole.shard;
        let slots = self.shards.slots.lock();
        matches!(slots.get(&shard)?, Slot::Leaving(_)).then_some(())?;
        let permit = self.shards.grain_permit()?;
        *self.shards.kept.lock().entry(shard).or_default() += 1;
        self.submit(Op::KeepGrain(shard.grain(hash)), |_| ());
        Some(Arc::new(ShardLock {
            grant: Arc::clone(&whole.grant),
            shard,
            extent: Extent::Kept(hash),
            session: Arc::downgrade(self),
            _permit: Some(permit),
        }))
    }
}

impl Sessions {
    /// Returns the lock if this node holds the shard.
    pub(crate) fn held(&self, shard: Shard) -> Option<Arc<ShardLock>> {
        let session = self.current()?;
        session
            .shards
            .lock(session.shards.slots.lock().get_mut(&shard)?)
    }

    /// Waits until the previous holder has released the grain with this hash, or lost its lease.
    pub(crate) async fn acquire(
        &self,
        shard: Shard,
        hash: u64,
    ) -> Result<Arc<ShardLock>, NoQuorum> {
        let mut delays = ACQUIRE_BACKOFF.delays();
        loop {
            let session = self.get().await?;
            let attempt = match session.try_acquire(shard) {
                Ok(lock) => return Ok(lock),
                Err(attempt) => attempt,
            };
            match attempt.await {
                Ok(Ok(_)) => continue,
                Ok(Err(Rejection::Split)) => {
                    if let Some(lock) = session.acquire_grain(shard, hash).await {
                        return Ok(lock);
                    }
                }
                _ => {}
            }
            time::sleep(delays.advance()).await;
        }
    }

    /// Releases shards that are placed elsewhere, if placement or the set of shards has changed.
    pub(crate) fn release_moved(&self, has_moved: bool, is_owned: impl Fn(Shard) -> bool) {
        if let Some(session) = self.current()
            && (session.shards.has_new.swap(false, Ordering::Relaxed) || has_moved)
        {
            session.shards.retain(is_owned);
        }
    }

    /// Returns `true` if a lock may need an [exchange](ShardLock::exchange).
    pub(crate) fn is_moving(&self) -> bool {
        self.current()
            .is_some_and(|session| session.shards.is_moving())
    }
}
