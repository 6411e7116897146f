//! Members of this node's cluster that run another protocol version.
//!
//! No gossip passes between the versions, so to a joining node such a cluster looks as if it were not
//! running. A second one would run the same grains. The refused handshakes are the only evidence:
//!
//! - A node that this one dials as a seed refuses it. That node does not name its cluster, but a seed
//!   is taken to belong to this one.
//! - A node dials this one, as the members do with an absent seed. Its hello shows whether it belongs
//!   to this cluster, so a client, another cluster or another datacenter does not count.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crate::base::{limits, time};
use crate::remote::RefusalReason;
use crate::remote::core::Core;

/// How long after its last dial a member counts as running. It exceeds the longest delay between dials.
const RUNNING_FOR: Duration = limits::REMOTE_BACKOFF_LAST.saturating_mul(2);

/// A running member with which this node has no protocol version in common.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct IncompatibleMember {
    pub(crate) addr: SocketAddr,
    /// The refusal, with its fix.
    pub(crate) text: Arc<str>,
}

impl Core {
    /// Records that a member has dialed this node, and was refused for its version.
    pub(super) fn note_incompatible_member(&self, addr: SocketAddr, text: &str) {
        let text = text.into();
        *self.incompatible_dialer.lock() = Some((IncompatibleMember { addr, text }, time::now()));
    }

    /// Returns one of `contacts` that refused the latest dial, or else a member that has dialed lately.
    pub(super) fn incompatible_member(
        self: &Arc<Self>,
        contacts: &[SocketAddr],
    ) -> Option<IncompatibleMember> {
        for &addr in contacts {
            let refusal = self.canonical(addr).refusal.lock().clone();
            if let Some((RefusalReason::Version, text)) = refusal {
                return Some(IncompatibleMember { addr, text });
            }
        }
        let (member, dialed_at) = self.incompatible_dialer.lock().clone()?;
        (dialed_at.elapsed() < RUNNING_FOR).then_some(member)
    }
}
