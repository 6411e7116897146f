//! Incoming connections: limits, authorization and the listener's side of the handshake.

use std::net::SocketAddr;
use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::base::panic::contain;
use crate::base::text::Sanitized;
use crate::base::time;
use crate::dispatch::task::{self, TaskHandle};
use crate::remote::authorize::{PeerCertificate, Permissions};
use crate::remote::config::Options;
use crate::remote::core::Core;
use crate::remote::node_id::{is_client, restricted_addr};
use crate::remote::peer::Peer;
use crate::remote::proto::association::Why;
use crate::remote::proto::handshake::{Refusal, RefusalReason};
use crate::remote::proto::link::Ticket;
use crate::remote::quic::abandoned::{Handshake, Unfinished};
use crate::remote::quic::connection::Established;
use crate::remote::quic::endpoint::{CLOSE_CODE, Port, QuicEndpoint, why_of};
use crate::remote::quic::{connection, handshake};
use crate::system::Recurring;

const WARNINGS_PER_MINUTE: u32 = 5;

struct Capacity {
    handshakes: Arc<Semaphore>,
    nodes: Arc<Semaphore>,
    clients: Arc<Semaphore>,
}

type Admitted = (Arc<Peer>, Ticket, OwnedSemaphorePermit);

impl Core {
    /// Starts to accept connections on each of the endpoint's ports, with shared limits.
    pub(in crate::remote) fn listen(self: &Arc<Self>, endpoint: &QuicEndpoint) {
        let limit = |count: usize| Arc::new(Semaphore::new(count.min(Semaphore::MAX_PERMITS)));
        let Options {
            max_handshakes,
            max_nodes,
            max_clients,
            ..
        } = self.options;
        let capacity = Arc::new(Capacity {
            handshakes: limit(max_handshakes),
            nodes: limit(max_nodes),
            clients: limit(max_clients),
        });
        for port in endpoint.ports().cloned() {
            let unfinished = endpoint.unfinished.clone();
            task::spawn(Arc::clone(self).accept(port, unfinished, Arc::clone(&capacity)));
        }
    }

    async fn accept(self: Arc<Self>, port: Port, unfinished: Unfinished, capacity: Arc<Capacity>) {
        let max_handshakes = self.options.max_handshakes;
        while let Some(incoming) = port.endpoint.accept().await {
            // Packets with a forged source address can take only half of the handshakes.
            if capacity.handshakes.available_permits() <= max_handshakes / 2
                && !incoming.remote_address_validated()
            {
                let _ = incoming.retry();
                continue;
            }
            if self.is_closing() {
                incoming.refuse();
                continue;
            }
            let Ok(permit) = Arc::clone(&capacity.handshakes).try_acquire_owned() else {
                // The dialer retransmits, so a burst is delayed rather than refused.
                incoming.ignore();
                continue;
            };
            let core = Arc::clone(&self);
            let capacity = Arc::clone(&capacity);
            let handshake = unfinished.begin();
            let tcp = port.tcp.clone();
            task::spawn(async move {
                let addr = incoming.remote_address();
                let accepted = core.handshake(incoming, handshake, &capacity).await;
                drop(permit);
                match accepted {
                    Ok(((peer, ticket, _permit), opened)) => {
                        let _link = tcp.map(|tcp| {
                            let link = tcp.keep_open(opened.connection.clone(), peer.addr);
                            TaskHandle::new(&task::spawn(link))
                        });
                        connection::run(core, peer, ticket, opened).await
                    }
                    Err(why) => core.log_refusal(addr, &why),
                }
            });
        }
    }

    pub(super) fn authorize(
        &self,
        connection: &quinn::Connection,
    ) -> Result<(PeerCertificate, Permissions), Why> {
        let identity = self
            .identity()
            .ok_or_else(|| Why::from("this node is shut down"))?;
        let certificate = PeerCertificate::of(connection, &identity)
            .ok_or_else(|| Why::from("invalid certificate"))?;
        let permissions = self.permissions_of(&certificate);
        Ok((certificate, permissions))
    }

    pub(in crate::remote) fn permissions_of(&self, certificate: &PeerCertificate) -> Permissions {
        let mut permissions = Permissions::NONE;
        contain(|| permissions = (self.hooks.authorize)(certificate));
        permissions
    }

    async fn handshake(
        self: &Arc<Self>,
        incoming: quinn::Incoming,
        handshake: Handshake,
        capacity: &Capacity,
    ) -> Result<(Admitted, Established), Why> {
        let limit = self.options.dial_timeout;
        let heard = time::within(limit, async {
            let connection = incoming.await.map_err(|error| why_of(&error))?;
            handshake.finished();
            let (hello, control) = handshake::hear(&connection, self.options.message_bytes).await?;
            let (certificate, permissions) = self.authorize(&connection)?;
            Ok((
                certificate,
                Established {
                    connection,
                    hello,
                    control,
                    permissions,
                },
            ))
        });
        let (certificate, mut opened) = heard
            .await
            .unwrap_or_else(|| Err(Why::from("handshake timed out")))?;
        let (peer, ticket, permit) = match self.admit(&certificate, &mut opened, capacity) {
            Ok(admitted) => admitted,
            Err(refusal) => {
                time::within(
                    limit,
                    handshake::refuse(&opened.connection, &mut opened.control, &refusal),
                )
                .await;
                let text = refusal.text_for_peer();
                opened.connection.close(CLOSE_CODE, text.as_bytes());
                return Err(refusal.into());
            }
        };
        let mut ours = self.hello();
        ours.terms.denies_join = opened.permissions != Permissions::MEMBER;
        let welcomed = time::within(limit, handshake::welcome(&mut opened.control, &ours)).await;
        if welcomed == Some(true) && peer.confirmed(ticket) {
            return Ok(((peer, ticket, permit), opened));
        }
        opened.connection.close(CLOSE_CODE, b"duplicate connection");
        let why = Why::from(Refusal::new(
            RefusalReason::Duplicate,
            "the peer uses another connection",
        ));
        peer.lost(ticket, &why);
        Err(why)
    }

    fn admit(
        self: &Arc<Self>,
        certificate: &PeerCertificate,
        opened: &mut Established,
        capacity: &Capacity,
    ) -> Result<Admitted, Refusal> {
        let unauthorized = || {
            Refusal::new(
                RefusalReason::Unauthorized,
                "the certificate is not authorized to connect",
            )
        };
        let overloaded = || {
            Refusal::new(
                RefusalReason::Overloaded,
                "too many connections; raise `max_connections`",
            )
        };
        if opened.permissions == Permissions::NONE {
            return Err(unauthorized());
        }
        if let Err(refusal) = self.hello.judge(&opened.hello) {
            if refusal.reason == RefusalReason::Version
                && opened.permissions == Permissions::MEMBER
                && self.hello.is_of_same_cluster(&opened.hello)
            {
                self.note_incompatible_member(opened.hello.node.addr, &refusal.text);
            }
            return Err(refusal);
        }
        opened.permissions = self.admit_across(&opened.hello, certificate)?;
        let is_foreign = self.foreign(&opened.hello).is_some();
        let node = &mut opened.hello.node;
        if opened.permissions != Permissions::MEMBER && !is_foreign {
            node.addr = restricted_addr(certificate.holder(), node.addr);
        }
        let slots = if is_client(node.addr) {
            &capacity.clients
        } else {
            &capacity.nodes
        };
        let permit = Arc::clone(slots)
            .try_acquire_owned()
            .map_err(|_| overloaded())?;
        let peer = self.admitted(node.addr).ok_or_else(overloaded)?;
        if !is_foreign && peer.is_foreign() {
            // A member's address is its own, whatever start time a foreign node has claimed.
            peer.forget_incarnation();
        }
        let ticket = peer.hello(*node, &opened.connection)?;
        Ok((peer, ticket, permit))
    }

    fn log_refusal(&self, peer: SocketAddr, why: &Why) {
        let Some(reason) = why.reason.filter(|reason| !reason.is_routine()) else {
            tracing::debug!(%peer, why = %Sanitized(&why.text), "discarded an incoming connection");
            return;
        };
        self.stats.refused();

        // A refused peer dials again and again. One of another version must not hide the others.
        let problem = Recurring {
            topic: "refused connection",
            subject: match reason {
                RefusalReason::Version => "version",
                _ => "other",
            },
            lines_per_minute: WARNINGS_PER_MINUTE,
        };
        if let Some(line) = self.system().line_for(problem) {
            tracing::warn!(%peer, ?reason, why = %Sanitized(&why.text), omitted = line.omitted, "an incoming connection was refused");
        }
    }
}
