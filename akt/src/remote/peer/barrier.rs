//! Keeps a client's grain calls in order when their route changes.
//!
//! A call to a grain's new owner could overtake one that the old owner has yet to forward. So the
//! client holds new calls in its lanes until each member has read the earlier ones, and has
//! confirmed that those it forwarded have arrived.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use futures_util::future::join_all;

use crate::remote::node_id::is_client;
use crate::remote::peer::Peer;
use crate::remote::proto::frame::{Header, Kind};
use crate::remote::{Remote, Request};

/// Running totals of the calls forwarded to one peer.
#[derive(Default)]
pub(in crate::remote) struct Forwarded {
    queued: AtomicU64,
    flushed: AtomicU64,
}

impl Forwarded {
    pub(in crate::remote) fn add(&self) {
        self.queued.fetch_add(1, Ordering::Release);
    }
}

/// Holds a peer's message lanes until it is dropped.
struct Hold(Arc<Peer>);

impl Drop for Hold {
    fn drop(&mut self) {
        for lane in 1..=self.0.options.lanes {
            self.0.release(lane);
            self.0.wake(lane);
        }
    }
}

impl Peer {
    /// Resumes a lane. Returns `true` if it was held.
    pub(in crate::remote) fn release(&self, lane: usize) -> bool {
        self.association.lock().release(lane)
    }

    async fn flush_forwarded(&self) {
        let Forwarded { queued, flushed } = &self.forwarded;
        let queued = queued.load(Ordering::Acquire);
        // Dialing a member that has crashed would stall the client, and its calls are lost anyway.
        if queued > flushed.load(Ordering::Relaxed) && self.is_linked() && self.flush().await {
            flushed.fetch_max(queued, Ordering::Relaxed);
        }
    }
}

impl Remote {
    /// Holds the calls that are sent to `members` from now on. The returned future releases them
    /// once the earlier calls have been read and each member has replied to a subsequent `R`. Only one
    /// may exist at a time.
    pub(crate) fn barrier<R: Request + Default>(
        &self,
        members: &BTreeSet<SocketAddr>,
    ) -> impl Future<Output = ()> + Send + use<R> {
        let mut holds = Vec::new();
        let mut confirmations = Vec::new();
        for &addr in members {
            let peer = self.core.peer(addr);
            let remote = self.clone();
            let ping_and_hold = |lane| {
                let pong = peer.control_on(lane, &Header::new(Kind::Ping).encode());
                peer.association.lock().hold(lane);
                pong
            };
            let pongs: Vec<_> = (1..=peer.options.lanes).map(ping_and_hold).collect();
            holds.push(Hold(peer));
            confirmations.push(async move {
                // If these fail, the member is gone, and so are the calls that it had to forward.
                if join_all(pongs)
                    .await
                    .iter()
                    .all(|pong| matches!(pong, Ok(Ok(_))))
                {
                    let reply = remote.request(addr, &R::default());
                    let _ = reply.await;
                }
            });
        }
        async move {
            join_all(confirmations).await;
            drop(holds);
        }
    }

    /// Returns the addresses of the connected clients and foreign nodes.
    pub(crate) fn clients(&self) -> Vec<SocketAddr> {
        let peers = self.core.all_peers().into_iter();
        let clients =
            peers.filter(|peer| (is_client(peer.addr) || peer.is_foreign()) && peer.is_linked());
        clients.map(|peer| peer.addr).collect()
    }

    /// Waits until the calls that this node has forwarded so far have arrived.
    pub(crate) async fn flush_forwarded(&self) {
        let mut peers = self.core.all_peers();
        // The lanes to a foreign node may be held until that node has flushed its own.
        peers.retain(|peer| !peer.is_foreign());
        join_all(peers.iter().map(|peer| peer.flush_forwarded())).await;
    }
}
