//! Whether a node should get traffic.

use std::net::SocketAddr;

use thiserror::Error;

use crate::grain::Grains;

/// Why a node cannot serve all grains. See [`Grains::readiness`].
///
/// # Broken links
/// A link is broken after `down_after` without contact, and at least 6 s.
/// One end of each broken link withdraws. The nodes choose as few as they can, spare the only host of a kind,
/// and then prefer the node with fewer kinds, and the younger one. A withdrawn node gives up its lease, and
/// keeps only the projections that no other node runs. It returns once its links have worked for 3 s. That
/// time doubles, up to 48 s, for each new failure within five minutes. A node that joins with a broken link
/// fails to start unless it can return within 30 s.
///
/// # CPU starvation
/// A node is starved while its whole process is stopped for 250 ms or more at a time. It is also starved
/// while it gets less than 7% of a core, if shorter stops take three quarters of the time, or if its timers
/// are 250 ms late and its threads wait for a CPU half of the time.
///
/// It withdraws if it is starved for more than two thirds of the time, which takes 10 to 20 s at four fifths
/// or more. It returns after about 14 s on time, and later if it is starved again within five minutes.
///
/// A node that is only busy with its own work does not withdraw, unless its CPU quota has one of those effects. A
/// starved node keeps its grains if most other hosts are running late too, or if no healthy host could take over one of
/// its kinds.
///
/// # Loss of the store
/// A node hands over its durable grains if it could not write for 4 s, and another node then reaches the
/// store for 4 s more. It takes them back once the store has worked for 4 s. An idle node tests the store and
/// the key store up to twice a second.
///
/// The node also hands over its projections. Its durable actors that have a cluster-wide name are killed and started
/// elsewhere if they are relocatable. The others stay and wait for the store, because they would otherwise lose their
/// names.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum NotReady {
    /// The node is leaving its cluster.
    #[error("draining")]
    Draining,
    /// The node does not know the other hosts, for example after a long pause.
    #[error("rejoining")]
    Rejoining,
    /// The node hosts nothing, because it has no direct link to these live members.
    #[error("withdrawn: no direct link to {0:?}")]
    Withdrawn(Vec<SocketAddr>),
    /// The node cannot reach the store, although other nodes can or may.
    #[error("no store: the store does not respond to this node")]
    NoStore,
    /// The node hosts strict grains, but is cut off from the majority and has lost its lease.
    #[error("no quorum: this node sees only a minority of the cluster")]
    NoQuorum,
    /// The node hosts nothing, because it gets too little CPU time.
    #[error("withdrawn: this node is starved of CPU")]
    Starved,
}

impl NotReady {
    #[cfg(feature = "metrics")]
    pub(crate) const LABELS: [&str; 5] = [
        "draining",
        "rejoining",
        "withdrawn",
        "no store",
        "no quorum",
    ];

    /// Returns the name that metrics and the members table use.
    #[cfg(feature = "metrics")]
    pub(crate) fn label(&self) -> &'static str {
        match self {
            Self::Draining => "draining",
            Self::Rejoining => "rejoining",
            Self::Withdrawn(_) | Self::Starved => "withdrawn",
            Self::NoStore => "no store",
            Self::NoQuorum => "no quorum",
        }
    }
}

impl Grains {
    /// Checks whether this node should get traffic, as the admin server's `/ready` does.
    ///
    /// An outage of the store for all nodes leaves them ready, since no other would do better.
    ///
    /// # Errors
    /// Returns the reason why calls through this node may fail while others succeed.
    pub fn readiness(&self) -> Result<(), NotReady> {
        let coordinator = self.service.coordinator();
        let cluster = &coordinator.cluster;
        coordinator.sync();
        let exclusion = cluster.snapshot().exclusion.clone();
        let has_no_lease =
            coordinator.hosting.has_strict && coordinator.sessions.current().is_none();
        Err(
            if cluster.system().is_shutting_down() || cluster.is_leaving() {
                NotReady::Draining
            } else if cluster.is_starved() {
                NotReady::Starved
            } else if exclusion.is_withdrawn {
                NotReady::Withdrawn(cluster.unreachable())
            } else if !coordinator.view().is_joined {
                NotReady::Rejoining
            } else if exclusion.without_store.is_some()
                || (cluster.is_minority() && cluster.is_store_silent())
            {
                NotReady::NoStore
            } else if has_no_lease && cluster.is_minority() {
                NotReady::NoQuorum
            } else {
                return Ok(());
            },
        )
    }
}
