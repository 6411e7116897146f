//! Outgoing connections.
//!
//! A peer is the node that advertises its address. If another node answers there, as behind NAT or
//! a load balancer, the address becomes an alias of that node. So two nodes never keep two
//! connections, however many addresses they know each other by.

use std::net::SocketAddr;
use std::sync::Arc;

use futures_core::future::BoxFuture;
use futures_util::FutureExt;
use futures_util::future::select_ok;

use crate::base::{limits, time};
use crate::dispatch::task;
use crate::remote::authorize::Permissions;
use crate::remote::core::Core;
use crate::remote::dns;
use crate::remote::node_id::is_client;
use crate::remote::peer::{ControlAnswer, Peer};
use crate::remote::proto::association::{AskFailure, Why};
use crate::remote::proto::handshake::{Refusal, RefusalReason};
use crate::remote::proto::link::Ticket;
use crate::remote::quic::connection::Established;
use crate::remote::quic::endpoint::CLOSE_CODE;
use crate::remote::quic::{connection, handshake};

/// How to reach a peer, other than at its advertised address.
#[derive(Debug, Default)]
pub(in crate::remote) struct Route {
    /// The advertised address of the node that answered at this peer's address.
    pub(in crate::remote) alias_of: Option<SocketAddr>,
    /// Another `host:port` at which this peer has answered.
    pub(in crate::remote) via: Option<String>,
}

impl Core {
    /// Dials a peer in the background.
    pub(crate) fn dial(self: &Arc<Self>, addr: SocketAddr, ticket: Ticket) {
        let core = Arc::clone(self);
        // The sender may be on a thread without a runtime.
        task::spawn_on(self.system().runtime(), async move {
            let peer = core.peer(addr);
            let limit = core.options.dial_timeout;
            match time::within(limit, core.open(&peer)).await {
                Some(Ok(opened)) => core.use_dialed(peer, ticket, opened).await,
                Some(Err(why)) => peer.dial_failed(ticket, &why),
                None => peer.dial_failed(
                    ticket,
                    &Why::from(format!("connection timed out after {limit:?}").as_str()),
                ),
            }
        });
    }

    async fn use_dialed(
        self: Arc<Self>,
        mut peer: Arc<Peer>,
        mut ticket: Ticket,
        mut opened: Established,
    ) {
        let node = opened.hello.node;
        if node.addr != peer.addr {
            let alias = std::mem::replace(&mut peer, self.peer(node.addr));
            peer.route
                .lock()
                .via
                .get_or_insert_with(|| alias.addr.to_string());
            let adopted = peer.adopt();
            alias.route.lock().alias_of = Some(node.addr);
            alias.dial_failed(
                ticket,
                &Why::from(format!("another node ({node}) answers at {}", alias.addr).as_str()),
            );
            let Some(adopted) = adopted else {
                return opened.connection.close(CLOSE_CODE, b"duplicate connection");
            };
            ticket = adopted;
        }
        if !peer.welcomed(ticket, node, &opened.connection) {
            opened.connection.close(CLOSE_CODE, b"duplicate connection");
        } else if handshake::confirm(&mut opened.control).await {
            connection::run(self, peer, ticket, opened).await;
        } else {
            peer.lost(ticket, &Why::from("connection lost during the handshake"));
        }
    }

    async fn open(self: &Arc<Self>, peer: &Peer) -> Result<Established, Why> {
        if peer.addr == self.id.addr {
            let text = format!(
                "{} is this node's own address; send to its actors through local references",
                peer.addr
            );
            return Err(Refusal::new(RefusalReason::SelfConnect, text).into());
        }
        if is_client(peer.addr) {
            return Err(Why::from("the client is not connected to this node"));
        }
        let (connection, is_direct) = self.connect(peer, true).await?;
        match self.introduce(connection).await {
            opened if is_direct => return opened,
            Ok(opened) if opened.hello.node.addr == peer.addr => return Ok(opened),
            Ok(other) => other.connection.close(CLOSE_CODE, b"duplicate connection"),
            Err(why) if why.reason.is_some_and(RefusalReason::is_routine) => {}
            Err(why) => return Err(why),
        }
        // The other address can be shared with other nodes, which says nothing about this peer.
        self.introduce(self.connect(peer, false).await?.0).await
    }

    async fn introduce(
        self: &Arc<Self>,
        connection: quinn::Connection,
    ) -> Result<Established, Why> {
        let not_a_member = || {
            let text = "the peer's certificate is not authorized for a member";
            Why::from(Refusal::new(RefusalReason::Unauthorized, text))
        };
        let introduced = async {
            let (certificate, granted) = self.authorize(&connection)?;
            // Only the handshake shows whether the peer is foreign.
            let may_be_foreign = self.hooks.boundary.is_some() && granted != Permissions::NONE;
            if granted != Permissions::MEMBER && !may_be_foreign {
                return Err(not_a_member());
            }
            let (hello, control) =
                handshake::introduce(&connection, &self.hello(), self.options.message_bytes)
                    .await?;
            let permissions = self.admit_across(&hello, &certificate)?;
            if permissions != Permissions::MEMBER && self.foreign(&hello).is_none() {
                return Err(not_a_member());
            }
            Ok((hello, control, permissions))
        };
        let (hello, control, permissions) = introduced
            .await
            .inspect_err(|why| connection.close(CLOSE_CODE, why.text.as_bytes()))?;
        Ok(Established {
            connection,
            hello,
            control,
            permissions,
        })
    }

    /// Dials the advertised address and, if that is slow to answer, the peer's other address too.
    /// Also returns whether the advertised address answered.
    async fn connect(
        &self,
        peer: &Peer,
        tries_other: bool,
    ) -> Result<(quinn::Connection, bool), Why> {
        let endpoint = self
            .endpoint
            .lock()
            .clone()
            .ok_or_else(|| Why::from("this node is shut down"))?;
        let via = peer.route.lock().via.clone();
        let fallback = async {
            let via = via.filter(|_| tries_other)?;
            time::sleep(limits::REMOTE_REDIAL.min(self.options.dial_timeout / 8)).await;
            let others = dns::resolve(&via)
                .await
                .ok()?
                .into_iter()
                .filter(|addr| *addr != peer.addr);
            let dials: Vec<_> = others.map(|addr| Box::pin(endpoint.dial(addr))).collect();
            if dials.is_empty() {
                return None;
            }
            Some((select_ok(dials).await.ok()?.0, false))
        };
        let fallback = fallback.shared();
        tokio::select! {
            biased;
            direct = endpoint.dial(peer.addr) => match direct {
                Err(why) => fallback.await.ok_or(why),
                Ok(direct) => Ok((direct, true)),
            },
            Some(connection) = fallback.clone() => Ok(connection),
        }
    }

    /// Returns the peer that answers at `addr`. An alias lasts while that peer is connected.
    pub(in crate::remote) fn canonical(self: &Arc<Self>, addr: SocketAddr) -> Arc<Peer> {
        let peer = self.peer(addr);
        let alias_of = peer.route.lock().alias_of;
        alias_of
            .map(|addr| self.peer(addr))
            .filter(|real| real.is_linked())
            .unwrap_or(peer)
    }

    /// Queues a request to whichever node answers at `addr`.
    pub(in crate::remote) fn request(
        self: &Arc<Self>,
        addr: SocketAddr,
        key: Option<u64>,
        frame: Vec<u8>,
    ) -> BoxFuture<'static, ControlAnswer> {
        let core = Arc::clone(self);
        let peer = self.canonical(addr);
        let send = move |peer: &Peer| peer.control_on(peer.lane(key), &frame);
        let reply = send(&peer);
        Box::pin(async move {
            let mut reply = reply.await;
            let alias_of = peer.route.lock().alias_of;
            if let (Ok(Err(AskFailure::Unreachable { sent: false, .. })), Some(real)) =
                (&reply, alias_of)
            {
                reply = send(&core.peer(real)).await;
            }
            reply.unwrap_or_else(|_| {
                Err(AskFailure::Unreachable {
                    why: "this node is shutting down".into(),
                    sent: true,
                })
            })
        })
    }
}
