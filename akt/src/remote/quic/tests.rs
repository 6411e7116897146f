//! Handshakes with a peer that behaves like akt 0.1, over both transports.

use std::net::SocketAddr;
use std::time::Duration;

use super::endpoint::{CLOSE_CODE, QuicEndpoint, Settings};
use super::handshake::{hear, introduce};
use crate::actor::AskFault;
use crate::base::limits;
use crate::dispatch::task;
use crate::remote::node_id::client_addr;
use crate::remote::proto::association::Why;
use crate::remote::proto::frame::{Header, Kind, frame};
use crate::remote::proto::handshake::{Hello, Terms, format_id};
use crate::remote::{Identity, LookupError, NodeId, RefusalReason, Remote, Transport};
use crate::system::ActorSystem;

const TRANSPORTS: [Transport; 2] = [Transport::Udp, Transport::Tcp];
const LIMIT: usize = limits::REMOTE_MESSAGE_BYTES;

/// A node of akt 0.1, as far as its handshake goes. It stops when it is dropped.
pub(crate) struct OldPeer {
    pub(crate) addr: SocketAddr,
    endpoint: QuicEndpoint,
}

impl OldPeer {
    /// What a new node says about it.
    pub(crate) const REFUSAL: &str = "the peer runs akt 0.1; upgrading to 0.2 needs a full stop of \
                                      all nodes and clients; see docs/upgrading.md";

    pub(crate) fn identity() -> Identity {
        Identity::development("versions").unwrap()
    }

    /// Starts to refuse every hello, with the frame that akt 0.1 sends for another version.
    pub(crate) fn start(transport: Transport) -> Self {
        let settings = Settings {
            transport,
            idle_timeout: limits::REMOTE_IDLE_TIMEOUT,
            keep_alive: limits::REMOTE_KEEP_ALIVE,
            dial_timeout: limits::REMOTE_DIAL_TIMEOUT,
            max_handshakes: limits::REMOTE_HANDSHAKES,
            is_client: false,
        };
        let any_port = ([127, 0, 0, 1], 0).into();
        let endpoint = QuicEndpoint::bind(any_port, None, &Self::identity(), settings).unwrap();
        let port = endpoint.ports().next().unwrap().clone();
        task::spawn(async move {
            while let Some(incoming) = port.endpoint.accept().await {
                task::spawn(refuse(incoming));
            }
        });
        let addr = endpoint.local_addr().unwrap();
        Self { addr, endpoint }
    }

    /// Dials as a member of `cluster`, and returns the refusal.
    pub(crate) async fn dial(&self, to: SocketAddr, cluster: &str) -> Why {
        self.dial_as(self.addr, to, cluster).await
    }

    /// Dials as a client of `cluster` that has a member's certificate, and returns the refusal.
    pub(crate) async fn dial_as_client(&self, to: SocketAddr, cluster: &str) -> Why {
        self.dial_as(client_addr(1, 2), to, cluster).await
    }

    async fn dial_as(&self, addr: SocketAddr, to: SocketAddr, cluster: &str) -> Why {
        let hello = Hello {
            versions: (1, 1),
            format: format_id(),
            node: NodeId {
                addr,
                incarnation: 1,
            },
            cluster: cluster.to_owned(),
            protocols: Vec::new(),
            terms: Terms::default(),
        };
        let connection = self.endpoint.dial(to).await.unwrap();
        let refusal = introduce(&connection, &hello, LIMIT).await.unwrap_err();
        connection.close(CLOSE_CODE, b"");
        refusal
    }
}

impl Drop for OldPeer {
    fn drop(&mut self) {
        self.endpoint.clone().abandon();
    }
}

async fn refuse(incoming: quinn::Incoming) -> Option<()> {
    let connection = incoming.await.ok()?;
    let (_, mut control) = hear(&connection, LIMIT).await.ok()?;
    let header = Header {
        code: 1,
        ..Header::new(Kind::Refuse)
    };
    let text = b"incompatible protocol versions: this node supports 1..=1, the peer 2..=2; upgrade the older one";
    control
        .send
        .write_all(&frame(header, &[], text))
        .await
        .ok()?;
    control.send.finish().ok()?;
    connection.closed().await;
    Some(())
}

async fn new_node(transport: Transport) -> Remote {
    let builder = Remote::builder()
        .bind("127.0.0.1:0")
        .cluster_id("shop")
        .transport(transport)
        .dial_timeout(Duration::from_secs(2))
        .identity(OldPeer::identity());
    let system = ActorSystem::new("shop").unwrap();
    builder.start(&system).await.unwrap()
}

#[tokio::test]
async fn dial_to_an_old_node_names_the_upgrade() {
    for transport in TRANSPORTS {
        let old = OldPeer::start(transport);
        let new = new_node(transport).await;
        let refused = LookupError::Refused {
            addr: old.addr,
            reason: RefusalReason::Version,
            text: OldPeer::REFUSAL.into(),
        };
        assert!(!refused.is_transient());
        assert_eq!(new.ping(old.addr).await, Err(refused));

        let call = frame(Header::new(Kind::Call), &[], &[]);
        let failure = new.core.request(old.addr, Some(1), call).await.unwrap_err();
        assert_eq!(
            AskFault::from(failure),
            AskFault::Unreachable(OldPeer::REFUSAL.into())
        );
    }
}

#[tokio::test]
async fn timeout_of_another_contact_does_not_hide_the_refusal() {
    let old = OldPeer::start(Transport::Udp);
    let silent = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let contacts = [old.addr, silent.local_addr().unwrap()].map(|addr| addr.to_string());
    let new = new_node(Transport::Udp).await;
    let error = new.connect_any(&contacts).await.unwrap_err();
    assert!(error.to_string().ends_with(OldPeer::REFUSAL), "{error}");

    let other = new_node(Transport::Udp).await.local_addr();
    let contacts = [old.addr, other].map(|addr| addr.to_string());
    assert_eq!(new.connect_any(&contacts).await, Ok(other));
}

#[tokio::test]
async fn old_dialer_is_refused_and_counts_only_as_a_member_of_this_cluster() {
    for transport in TRANSPORTS {
        let old = OldPeer::start(transport);
        let new = new_node(transport).await;
        let addr = new.local_addr();
        let member = || new.core.incompatible_member(&[]).map(|member| member.addr);

        let of_client = old.dial_as_client(addr, "shop").await;
        let of_stranger = old.dial(addr, "bank").await;
        assert_eq!(member(), None);
        let of_member = old.dial(addr, "shop").await;
        assert_eq!(member(), Some(old.addr));

        for refusal in [of_client, of_stranger, of_member] {
            assert_eq!(refusal.reason, Some(RefusalReason::Version));
            let text = refusal.text;
            assert!(
                text.starts_with("the peer runs akt 0.2, and this program akt 0.1;"),
                "{text}"
            );
        }
        assert_eq!(new.stats().connections, 0);
    }
}

#[tokio::test]
async fn old_member_that_stops_dialing_is_forgotten() {
    let new = new_node(Transport::Udp).await;
    let old = OldPeer::start(Transport::Udp);
    old.dial(new.local_addr(), "shop").await;
    tokio::time::pause();
    tokio::time::advance(limits::REMOTE_BACKOFF_LAST).await;
    assert!(new.core.incompatible_member(&[]).is_some());
    tokio::time::advance(limits::REMOTE_BACKOFF_LAST * 2).await;
    assert_eq!(new.core.incompatible_member(&[]), None);
}
