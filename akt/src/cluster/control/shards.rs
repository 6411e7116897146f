//! The shards that a session holds.
//!
//! A shard is acquired for its first activation. It is released once placement has moved it to
//! another node and its last activation here has ended.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

use futures_util::FutureExt;
use futures_util::future::Shared;
use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::state::{Op, Shard};
use super::{NoQuorum, RETRY, Session, Sessions};
use crate::actor::grant::Grant;
use crate::base::time;

/// Releases its shard when dropped.
pub(crate) struct ShardLock {
    pub(crate) grant: Arc<Grant>,
    shard: Shard,
    session: Weak<Session>,
}

impl Drop for ShardLock {
    fn drop(&mut self) {
        if let Some(session) = self.session.upgrade() {
            session.submit(
                Op::Release {
                    shard: self.shard,
                    epoch: self.grant.epoch,
                },
                |_| (),
            );
        }
    }
}

enum Slot {
    Acquiring(Shared<oneshot::Receiver<()>>),
    Held(Arc<ShardLock>),
    /// Held only by activations. It must not be acquired again while they run, because releasing
    /// the new lock would free it under them.
    Leaving(Weak<ShardLock>),
}

#[derive(Default)]
pub(super) struct Shards {
    slots: Mutex<BTreeMap<Shard, Slot>>,
    has_new: AtomicBool,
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
}

impl Session {
    /// Returns the lock, or a future of the next attempt to acquire it.
    fn try_acquire(
        self: &Arc<Self>,
        shard: Shard,
    ) -> Result<Arc<ShardLock>, Shared<oneshot::Receiver<()>>> {
        let mut slots = self.shards.slots.lock();
        match slots.get_mut(&shard) {
            Some(Slot::Acquiring(attempt)) => return Err(attempt.clone()),
            slot => {
                if let Some(lock) = slot.and_then(|slot| self.shards.lock(slot)) {
                    return Ok(lock);
                }
            }
        }
        let ((done, attempt), session) = (oneshot::channel(), Arc::clone(self));
        let attempt = attempt.shared();
        slots.insert(shard, Slot::Acquiring(attempt.clone()));
        self.submit(Op::Acquire(shard), move |outcome| {
            let mut slots = session.shards.slots.lock();
            slots.remove(&shard);
            if let Ok(epoch) = outcome {
                let grant = session.grant(shard.0 ^ shard.1, epoch);
                slots.insert(
                    shard,
                    Slot::Held(Arc::new(ShardLock {
                        grant,
                        shard,
                        session: Arc::downgrade(&session),
                    })),
                );
                session.shards.has_new.store(true, Ordering::Relaxed);
                let _ = done.send(());
            }
        });
        Err(attempt)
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

    /// Waits until the previous holder has released the shard or lost its lease.
    pub(crate) async fn acquire(&self, shard: Shard) -> Result<Arc<ShardLock>, NoQuorum> {
        let mut delay = RETRY / 32;
        loop {
            match self.get().await?.try_acquire(shard) {
                Ok(lock) => return Ok(lock),
                Err(attempt) => {
                    if attempt.await.is_err() {
                        time::sleep(delay).await;
                        delay = (delay * 2).min(RETRY);
                    }
                }
            }
        }
    }

    /// Lets go of the shards that are placed elsewhere, if placement or the set of shards has changed.
    pub(crate) fn release_moved(&self, has_moved: bool, is_owned: impl Fn(Shard) -> bool) {
        if let Some(session) = self.current()
            && (session.shards.has_new.swap(false, Ordering::Relaxed) || has_moved)
        {
            session.shards.retain(is_owned);
        }
    }
}
