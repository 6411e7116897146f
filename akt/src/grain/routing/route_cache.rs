//! What a grain reference remembers between calls to a grain on another node.
//!
//! Each fact is stored with the version of the state that it came from, and is used only while that
//! version is current. A cached route is therefore always the one that a lookup would return. The
//! cache holds only numbers, so an unused reference keeps no view or peer alive.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::grain::directory::entry::Entry;
use crate::grain::directory::host::Host;
use crate::grain::handoff::{View, ViewEpoch};
use crate::remote::NodeSender;
use crate::wire::{KeyBytes, KindId};

/// The cached lookups for one grain. Every call must pass the same key.
#[derive(Default)]
pub(in crate::grain) struct RouteCache {
    /// A value of [`Host::insertions`] at which the grain had no entry. That always holds for 0.
    absent_at: AtomicU64,
    /// A packed [`CachedOwner`]. Epochs start at 1, so 0 matches no view.
    owner: AtomicU64,
}

/// The position of a grain's owner in [`View::other_hosts`], which is fixed for an epoch.
struct CachedOwner {
    epoch: ViewEpoch,
    position: u16,
}

impl CachedOwner {
    /// Both share one word, so that concurrent callers cannot mix the values of two views.
    fn pack(&self) -> u64 {
        self.epoch.0 << u16::BITS | u64::from(self.position)
    }

    #[expect(clippy::cast_possible_truncation, reason = "it takes the low bits")]
    fn unpack(word: u64) -> Self {
        Self {
            epoch: ViewEpoch(word >> u16::BITS),
            position: word as u16,
        }
    }
}

impl RouteCache {
    /// Returns the grain's entry on this node.
    pub(in crate::grain) fn entry(&self, host: &Host, key: &KeyBytes) -> Option<Arc<Entry>> {
        // A stateless worker has several directories, whose counts are unrelated.
        if host.is_stateless() {
            return host.find(key);
        }
        // Read before the lookup, so that an entry that it misses is not in this count.
        let insertions = host.insertions();
        if self.absent_at.load(Ordering::Relaxed) == insertions {
            return None;
        }
        let entry = host.find(key);
        if entry.is_none() {
            self.absent_at.store(insertions, Ordering::Relaxed);
        }
        entry
    }

    /// Returns the sender to the grain's owner, or `None` unless that is another node.
    pub(in crate::grain) fn remote_owner<'a>(
        &self,
        view: &'a View,
        kind: KindId,
        key: &KeyBytes,
    ) -> Option<&'a NodeSender> {
        let hosts = &view.other_hosts;
        if hosts.is_empty() {
            return None;
        }
        debug_assert!(
            (1..1 << (u64::BITS - u16::BITS)).contains(&view.epoch.0),
            "an epoch fits the packed word, and differs from that of an empty cache"
        );
        let cached = CachedOwner::unpack(self.owner.load(Ordering::Relaxed));
        if cached.epoch == view.epoch {
            debug_assert!(
                usize::from(cached.position) < hosts.len(),
                "the hosts are fixed for an epoch"
            );
            return Some(&hosts.get(usize::from(cached.position))?.sender);
        }
        let owner = view.layout.owner(kind, key.as_slice())?;
        let position = hosts.binary_search_by_key(&owner, |host| host.node).ok()?;
        if let Ok(position) = u16::try_from(position) {
            let epoch = view.epoch;
            let word = CachedOwner { epoch, position }.pack();
            self.owner.store(word, Ordering::Relaxed);
        }
        Some(&hosts.get(position)?.sender)
    }
}
