//! Notices that a node has stopped responding, long before the cluster marks it down.
//!
//! A transaction holds locks while it waits for another node, and giving up is always safe. So a wait
//! that takes long pings that node. While the ping is overdue, every wait for the node ends at once,
//! or each transaction in a grain's mailbox would hold it up again.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use super::proto::PingRequest;
use crate::base::limits::{TRANSACTION_PING_AFTER, TRANSACTION_PING_WAIT};
use crate::base::time::{self, Instant};
use crate::cluster::Cluster;
use crate::dispatch::task;

/// Has at most one entry for each member.
#[derive(Default)]
pub(super) struct Liveness(Mutex<HashMap<SocketAddr, Ping>>);

#[derive(Clone, Copy)]
enum Ping {
    /// It is overdue from this time on.
    Sent(Instant),
    /// The response took `round_trip`. A node that is merely slow gets more time for the next.
    Returned { at: Instant, round_trip: Duration },
}

/// How long a slow response extends the wait for the next.
const MEMORY: Duration = Duration::from_secs(10);

pub(super) fn is_member(cluster: &Cluster, addr: SocketAddr) -> bool {
    cluster
        .members()
        .iter()
        .any(|member| member.node.addr == addr)
}

impl Liveness {
    pub(super) fn is_silent(&self, node: SocketAddr) -> bool {
        matches!(self.0.lock().get(&node), Some(Ping::Sent(overdue)) if *overdue <= time::now())
    }

    /// Completes if `node` is another node, and does not respond.
    pub(super) async fn silence(self: &Arc<Self>, cluster: &Cluster, node: Option<SocketAddr>) {
        let Some(node) = node.filter(|node| *node != cluster.local_node().addr) else {
            return std::future::pending().await;
        };
        let mut delay = TRANSACTION_PING_AFTER;
        while !self.is_silent(node) {
            time::sleep(delay).await;
            let left = self
                .ping(cluster, node)
                .saturating_duration_since(time::now());
            delay = left.min(TRANSACTION_PING_AFTER);
        }
    }

    /// Sends a ping unless one is on its way, and returns when it is overdue.
    fn ping(self: &Arc<Self>, cluster: &Cluster, node: SocketAddr) -> Instant {
        let now = time::now();
        let mut pings = self.0.lock();
        pings.retain(|_, ping| !matches!(ping, Ping::Returned { at, .. } if *at + MEMORY < now));
        let wait = match pings.get(&node) {
            Some(Ping::Sent(overdue)) => return *overdue,
            Some(Ping::Returned { round_trip, .. }) => TRANSACTION_PING_WAIT.max(2 * *round_trip),
            None => TRANSACTION_PING_WAIT,
        };
        pings.insert(node, Ping::Sent(now + wait));
        drop(pings);
        let pinging = Arc::clone(self).repeat_ping(cluster.clone(), node);
        task::spawn_on(cluster.system().runtime(), pinging);
        now + wait
    }

    async fn repeat_ping(self: Arc<Self>, cluster: Cluster, node: SocketAddr) {
        let sent = time::now();
        while let Some(remote) = cluster.remote()
            && is_member(&cluster, node)
            && !cluster.system().is_shutting_down()
        {
            match remote.request(node, &PingRequest).await {
                Err(fault) if fault.is_transient() => time::sleep(TRANSACTION_PING_AFTER).await,
                _ => break,
            }
        }
        let at = time::now();
        let round_trip = at.saturating_duration_since(sent);
        self.0
            .lock()
            .insert(node, Ping::Returned { at, round_trip });
    }
}
