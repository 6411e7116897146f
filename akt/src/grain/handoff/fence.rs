//! Invalidation of all activations on a node that was paused or declared down.

use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;

use crate::base::time::{self, Instant};

const DISARMED: u64 = u64::MAX;

/// Counts generations of activations. Every turn of a grain checks its generation first, so a
/// stale one cannot run ahead of the task that would notice the pause.
#[derive(Debug)]
pub(in crate::grain) struct Fence {
    generation: AtomicU32,
    /// Milliseconds after `origin` at which the node counts as paused.
    expires: AtomicU64,
    expiring: Mutex<()>,
    origin: Instant,
    max_pause: Duration,
    /// Milliseconds after `origin` until which a node that is down may still answer from its durable grains.
    loads_held_until: AtomicU64,
}

impl Fence {
    pub(super) fn new(max_pause: Duration) -> Self {
        Self {
            generation: AtomicU32::new(0),
            expires: AtomicU64::new(DISARMED),
            expiring: Mutex::new(()),
            origin: time::now(),
            max_pause,
            loads_held_until: AtomicU64::new(0),
        }
    }

    /// Returns the current generation, after starting a new one if the node was paused.
    pub(in crate::grain) fn generation(&self) -> u32 {
        if self.is_expired() {
            let _expiring = self.expiring.lock();
            if self.is_expired() {
                self.discard("this node was paused for long enough to be declared down");
                self.expires.store(DISARMED, Ordering::Release);
            }
        }
        self.generation.load(Ordering::Acquire)
    }

    /// Records that the node is running. A pause matters only if another host could take over.
    pub(super) fn renew(&self, has_other_hosts: bool) -> u32 {
        // Read the clock first, so that a pause within this function is not missed.
        let expires = millis(self.elapsed().saturating_add(self.max_pause));
        let generation = self.generation();
        let expires = if has_other_hosts { expires } else { DISARMED };
        self.expires.store(expires, Ordering::Release);
        generation
    }

    pub(super) fn discard(&self, reason: &str) {
        self.generation.fetch_add(1, Ordering::AcqRel);
        tracing::warn!(
            reason,
            "discarding stale grain activations without running stop hooks"
        );
    }

    pub(super) fn hold_loads_until(&self, elapsed: Duration) {
        self.loads_held_until
            .store(millis(elapsed), Ordering::Release);
    }

    /// Returns `true` while a durable grain must not be loaded, because it may be one of a node that is down.
    pub(in crate::grain) fn holds_loads(&self) -> bool {
        let until = self.loads_held_until.load(Ordering::Acquire);
        until > 0 && millis(self.elapsed()) <= until
    }

    pub(super) fn elapsed(&self) -> Duration {
        time::now().saturating_duration_since(self.origin)
    }

    fn is_expired(&self) -> bool {
        let expires = self.expires.load(Ordering::Acquire);
        expires != DISARMED && millis(self.elapsed()) > expires
    }
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(DISARMED)
}
