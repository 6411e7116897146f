//! [`ClusterBuilder`]: options for joining a cluster.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use crate::cluster::error::JoinError;
use crate::cluster::gossip::Carrier;
use crate::cluster::handle::Cluster;
use crate::cluster::launch::{Link, Settings, launch};
use crate::remote::{GossipPort, Remote};

/// Options for joining a cluster, created by [`Cluster::builder`].
#[derive(Debug, Clone)]
#[must_use]
pub struct ClusterBuilder {
    settings: Settings,
}

impl ClusterBuilder {
    pub(super) fn new() -> Self {
        Self {
            settings: Settings::default(),
        }
    }

    /// Sets the seed addresses used to discover the cluster.
    ///
    /// One reachable seed is enough; list several to tolerate failures. All nodes can use the same
    /// list, even if it includes their own address.
    ///
    /// A node that is *first* in its own list, or has no seeds, starts a new cluster if it finds
    /// none. Every other node waits for a member to respond. This prevents a split brain at
    /// startup.
    pub fn seeds(mut self, seeds: impl IntoIterator<Item = SocketAddr>) -> Self {
        self.settings.seeds = seeds.into_iter().collect();
        self
    }

    /// Sets the node's display name. Defaults to its address.
    ///
    /// The name need not be unique and is limited to
    /// [`NODE_NAME_BYTES_MAX`](crate::base::limits::NODE_NAME_BYTES_MAX) bytes.
    pub fn name(mut self, name: impl Into<String>) -> Self {
        self.settings.name = Some(name.into());
        self
    }

    /// Sets the interval between gossip rounds. Defaults to
    /// [`GOSSIP_INTERVAL`](crate::base::limits::GOSSIP_INTERVAL).
    ///
    /// The minimum is 10 ms. Use the same value on all nodes.
    pub fn gossip_interval(mut self, interval: Duration) -> Self {
        self.settings.gossip_interval = interval.max(SHORTEST_INTERVAL);
        self
    }

    /// Sets how long a member can go without a heartbeat before it is suspected. Defaults to
    /// [`SUSPECT_AFTER`](crate::base::limits::SUSPECT_AFTER).
    ///
    /// A member with a history of slow heartbeats gets up to twice as long.
    pub fn suspect_after(mut self, silence: Duration) -> Self {
        self.settings.suspect_after = silence;
        self
    }

    /// Sets how long a member can go without a heartbeat before it is marked down. Defaults to
    /// [`DOWN_AFTER`](crate::base::limits::DOWN_AFTER).
    ///
    /// The value is at least [`suspect_after`](Self::suspect_after). Any extra time that a slow
    /// member gets before it is suspected is added here too.
    pub fn down_after(mut self, silence: Duration) -> Self {
        self.settings.down_after = silence;
        self
    }

    /// Sets how long [`start`](Self::start) waits for a seed. Defaults to
    /// [`JOIN_DEADLINE`](crate::base::limits::JOIN_DEADLINE).
    pub fn join_deadline(mut self, deadline: Duration) -> Self {
        self.settings.join_deadline = deadline;
        self
    }

    /// Joins the cluster over `remote`. Returns once this node is a member and knows the others.
    ///
    /// # Errors
    /// Returns [`JoinError::NoSeedAnswered`] if no member responds before the deadline.
    ///
    /// # Cancellation
    /// Dropping the future cancels the join.
    pub async fn start(mut self, remote: &Remote) -> Result<Cluster, JoinError> {
        self.settings.may_be_seed = !remote.is_ephemeral();
        let port = remote.gossip();
        let inbound = port.recv.clone();
        let link = Link {
            me: remote.node(),
            cluster_id: remote.cluster_id().to_owned(),
            carrier: Arc::new(port),
            inbound,
        };
        let running = launch(self.settings, link)
            .await
            .map_err(|error| explain(error, remote))?;
        Ok(Cluster::joined(remote, running))
    }
}

/// A shorter interval would make gossip the node's main work.
const SHORTEST_INTERVAL: Duration = Duration::from_millis(10);

impl Carrier for GossipPort {
    fn send(&self, to: SocketAddr, bytes: Bytes) {
        Self::send(self, to, &bytes);
    }

    fn expect_restart(&self, addr: SocketAddr) {
        Self::expect_restart(self, addr);
    }
}

/// Replaces a timeout with its cause, if a seed refused the connection.
fn explain(error: JoinError, remote: &Remote) -> JoinError {
    let JoinError::NoSeedAnswered { tried, .. } = &error else {
        return error;
    };
    let refused = |&seed| {
        let (reason, text) = remote.refusal(seed)?;
        Some(JoinError::Refused { seed, reason, text })
    };
    tried.iter().find_map(refused).unwrap_or(error)
}
