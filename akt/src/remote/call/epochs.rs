//! Rejects the calls of a strict grain's previous owner once its successor has been heard from.
//!
//! The sender checks its lease, but may be paused between that check and the send.
//!
//! A late call from another datacenter is only logged. A handoff does not wait for that link, so
//! the call may have been sent under a valid lease, and rejecting it would lose it.

use std::sync::Arc;
use std::time::Duration;

use dashmap::DashMap;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

#[cfg(feature = "cluster")]
use crate::actor::grant::Stamp;
use crate::base::join::join_all;
use crate::base::time;
use crate::remote::Remote;
use crate::remote::core::Core;

/// The ownership under which a call was sent. Epochs are comparable only within a scope.
#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(from = "(u64, u64)", into = "(u64, u64)")]
pub(in crate::remote) struct Epoch {
    scope: u64,
    epoch: u64,
}

impl From<(u64, u64)> for Epoch {
    fn from((scope, epoch): (u64, u64)) -> Self {
        Self { scope, epoch }
    }
}

impl From<Epoch> for (u64, u64) {
    fn from(Epoch { scope, epoch }: Epoch) -> Self {
        (scope, epoch)
    }
}

#[cfg(feature = "cluster")]
impl From<Stamp> for Epoch {
    fn from(stamp: Stamp) -> Self {
        Self {
            scope: stamp.scope,
            epoch: stamp.epoch.0,
        }
    }
}

/// Far longer than a connection survives a paused sender.
const MEMORY: Duration = Duration::from_secs(600);

/// The highest epoch of each scope.
#[derive(Default)]
pub(in crate::remote) struct Epochs(DashMap<u64, Seen>);

/// Ordered by epoch first, so the maximum keeps the last time at which the highest one was seen.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Seen {
    epoch: u64,
    at: Instant,
}

impl Epochs {
    /// Returns `false` if a higher epoch has been seen.
    pub(super) fn observe(&self, Epoch { scope, epoch }: Epoch) -> bool {
        let seen = Seen {
            epoch,
            at: time::now(),
        };
        let mut highest = self.0.entry(scope).or_insert(seen);
        *highest = seen.max(*highest);
        highest.epoch == epoch
    }

    pub(in crate::remote) fn expire(&self) {
        self.0.retain(|_, seen| seen.at.elapsed() < MEMORY);
    }
}

/// The epochs of the other datacenters, each of which has its own control log.
#[derive(Default)]
pub(in crate::remote) struct ForeignEpochs(DashMap<Arc<str>, Epochs>);

/// How many scopes are tracked for one other datacenter. Further ones are not checked.
const FOREIGN_SCOPES: usize = 65_536;

impl ForeignEpochs {
    /// Returns `false` if a higher epoch has been seen from that datacenter.
    fn observe(&self, datacenter: &Arc<str>, epoch: Epoch) -> bool {
        let epochs = self.0.entry(Arc::clone(datacenter)).or_default();
        let is_tracked = epochs.0.contains_key(&epoch.scope) || epochs.0.len() < FOREIGN_SCOPES;
        !is_tracked || epochs.observe(epoch)
    }

    pub(in crate::remote) fn expire(&self) {
        self.0.iter().for_each(|epochs| epochs.expire());
    }
}

impl Core {
    /// Warns, once for each datacenter, of a call whose sender has been superseded.
    pub(super) fn check_foreign_epoch(&self, datacenter: &Arc<str>, epoch: Epoch) {
        if !self.foreign_epochs.observe(datacenter, epoch)
            && self.system().is_first_warning("late call", datacenter)
        {
            tracing::warn!(
                ?datacenter,
                "a call of a replaced strict activation in another datacenter arrived after a call \
                 of its successor, and was delivered; if their order matters, send and compare \
                 `ctx.fencing_token()`"
            );
        }
    }
}

/// Returns the epoch of the actor that is running on this thread.
pub(super) fn current() -> Option<Epoch> {
    #[cfg(feature = "cluster")]
    if let Some(grant) = crate::actor::grant::current() {
        return Some(grant.stamp().into());
    }
    None
}

impl Remote {
    /// Records an epoch that this node has been granted.
    #[cfg(feature = "cluster")]
    pub(crate) fn observe_epoch(&self, stamp: Stamp) {
        self.core.epochs.observe(stamp.into());
    }

    /// Waits until the connected peers in this datacenter have received everything queued so far.
    pub(crate) async fn flush_all(&self) {
        let mut peers = self.core.all_peers();
        peers.retain(|peer| peer.is_linked() && !peer.is_foreign());
        join_all(peers.iter().map(|peer| peer.flush())).await;
    }
}
