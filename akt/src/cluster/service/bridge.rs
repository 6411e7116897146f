//! The link between a service and its counterpart in another datacenter.
//!
//! A node sends everything for one datacenter to one of its members, the *gateway*, which passes it
//! on within its cluster. So each message crosses the link once.

use std::net::SocketAddr;
use std::sync::Arc;

use crate::base::{limits, time};
use crate::cluster::Cluster;
use crate::remote::{Remote, Request};

/// The system extension that lists the datacenters to replicate with.
pub(crate) struct Bridges(pub(crate) Vec<Bridge>);

#[derive(Clone)]
pub(crate) struct Bridge {
    pub(crate) datacenter: Arc<str>,
    /// Returns the members that can be called now.
    pub(crate) members: Arc<dyn Fn() -> Vec<SocketAddr> + Send + Sync>,
}

impl Bridge {
    /// Returns the bridges of a service that shares the names with these prefixes.
    pub(crate) fn all(cluster: &Cluster, prefixes: &[String]) -> Vec<Self> {
        let bridges = cluster.system().extension::<Bridges>();
        let bridges = bridges.filter(|_| !prefixes.is_empty());
        bridges.map_or_else(Vec::new, |bridges| bridges.0.clone())
    }

    pub(crate) fn reaches(&self, gateway: SocketAddr) -> bool {
        (self.members)().contains(&gateway)
    }

    /// Waits until a member replies to `probe`, which shows that it runs the service. Each node
    /// prefers its own gateway, to spread the load.
    pub(crate) async fn connect<R: Request + Sync>(
        &self,
        remote: &Remote,
        probe: &R,
    ) -> (SocketAddr, R::Response) {
        loop {
            if let Some(connected) = self.try_connect(remote, probe).await {
                return connected;
            }
            time::sleep(limits::SERVICE_RETRY).await;
        }
    }

    /// Returns `true` if any member responds. It asks all at once, so a partition costs one timeout.
    #[cfg(feature = "crdt")]
    pub(crate) async fn responds<R: Request + Sync>(&self, remote: &Remote, probe: &R) -> bool {
        use futures_util::stream::{FuturesUnordered, StreamExt};
        let members = (self.members)().into_iter();
        let replies: FuturesUnordered<_> =
            members.map(|addr| remote.request(addr, probe)).collect();
        let any = replies.any(|reply| std::future::ready(reply.is_ok()));
        time::within(limits::DATACENTER_TIMEOUT, any).await == Some(true)
    }

    /// Like [`connect`](Self::connect), but tries each member once.
    async fn try_connect<R: Request + Sync>(
        &self,
        remote: &Remote,
        probe: &R,
    ) -> Option<(SocketAddr, R::Response)> {
        let mut members = (self.members)();
        let me = remote.local_addr();
        members.sort_by_cached_key(|addr| {
            xxhash_rust::xxh3::xxh3_64(format!("{me} {addr}").as_bytes())
        });
        for addr in members {
            let reply = time::within(limits::DATACENTER_TIMEOUT, remote.request(addr, probe));
            if let Some(Ok(reply)) = reply.await {
                return Some((addr, reply));
            }
        }
        None
    }
}

pub(crate) fn has_prefix(prefixes: &[String], name: &str) -> bool {
    prefixes.iter().any(|prefix| name.starts_with(prefix))
}
