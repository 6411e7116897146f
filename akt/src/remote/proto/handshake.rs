//! The handshake, which identifies the nodes and checks that they are compatible.
//!
//! The dialer sends `Hello`, the listener replies with `Welcome` or `Refuse`, and the dialer sends
//! `Confirm`. The connection is used only after that, which makes simultaneous dials safe; see
//! `link`.
//!
//! Nodes of different protocol versions must be able to refuse each other and to say why. So the
//! frames `Hello` and `Refuse` keep their layout in every version, and only [`Terms`] can grow.

use core::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use serde::{Deserialize, Serialize};

use crate::remote::proto::cbor;

use crate::{
    base::limits,
    remote::{
        NodeId,
        node_id::is_client,
        proto::frame::{Frame, Header, Kind, frame},
        proto::protocols::{self, Announced},
    },
    wire::{AlignedBuffer, Wire},
};

/// Oldest and newest version of this protocol that this build speaks.
pub(crate) const VERSIONS: (u16, u16) = (2, 2);

/// The only protocol version of akt 0.1.
const VERSION_OF_0_1: u16 = 1;

const PEER_RUNS_0_1: &str = "the peer runs akt 0.1; upgrading to 0.2 needs a full stop of all nodes and \
                             clients; see docs/upgrading.md";

/// The same refusal, as the peer shows it.
const YOU_RUN_0_1: &str = "the peer runs akt 0.2, and this program akt 0.1; upgrading to 0.2 needs a \
                           full stop of all nodes and clients; see docs/upgrading.md";

/// The unused bytes that follow the versions in a hello.
const RESERVED: [u8; 8] = [0; 8];

/// The reason a node refused a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum RefusalReason {
    /// The nodes have no protocol version in common, as with akt 0.1 and 0.2.
    Version,
    /// The nodes belong to different clusters.
    Cluster,
    /// The nodes were built with different rkyv format features.
    Format,
    /// Both nodes dialed at once, and the other connection is used. Nothing is lost.
    Duplicate,
    /// An incarnation with a later start time is still connected from the node's address.
    OldIncarnation,
    /// The node dialed its own address.
    SelfConnect,
    /// The node is shutting down.
    ShuttingDown,
    /// The handshake was malformed.
    Malformed,
    /// The certificate of the node is not trusted.
    Identity,
    /// The certificate is trusted, but lacks a permission.
    Unauthorized,
    /// The node has reached its limit on connections.
    Overloaded,
}

impl RefusalReason {
    const ALL: [(u32, Self); 11] = [
        (1, Self::Version),
        (2, Self::Cluster),
        (3, Self::Format),
        (4, Self::Duplicate),
        (5, Self::OldIncarnation),
        (6, Self::SelfConnect),
        (7, Self::ShuttingDown),
        (8, Self::Malformed),
        (9, Self::Identity),
        (10, Self::Unauthorized),
        (11, Self::Overloaded),
    ];

    /// Returns `true` for refusals that occur during every restart, or behind a load balancer.
    pub(crate) fn is_routine(self) -> bool {
        matches!(
            self,
            Self::Duplicate | Self::ShuttingDown | Self::SelfConnect
        )
    }

    pub(crate) fn code(self) -> u32 {
        Self::ALL
            .iter()
            .find(|(_, reason)| *reason == self)
            .map_or(0, |(code, _)| *code)
    }

    /// An unknown reason reads as `Malformed`; its text is kept.
    pub(crate) fn from_code(code: u32) -> Self {
        Self::ALL
            .iter()
            .find(|(known, _)| *known == code)
            .map_or(Self::Malformed, |(_, reason)| *reason)
    }
}

/// A refusal with a suggested fix.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Refusal {
    pub(crate) reason: RefusalReason,
    pub(crate) text: String,
    /// What the peer is told instead, if `text` would mislead it.
    text_for_peer: Option<&'static str>,
}

impl Refusal {
    pub(crate) fn new(reason: RefusalReason, text: impl Into<String>) -> Self {
        Self {
            reason,
            text: text.into(),
            text_for_peer: None,
        }
    }

    fn of_0_1() -> Self {
        Self {
            text_for_peer: Some(YOU_RUN_0_1),
            ..Self::new(RefusalReason::Version, PEER_RUNS_0_1)
        }
    }

    pub(crate) fn text_for_peer(&self) -> &str {
        self.text_for_peer.unwrap_or(&self.text)
    }

    /// Returns the `Refuse` frame. Its `method` is the newest protocol version of this node.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let header = Header {
            code: self.reason.code(),
            method: VERSIONS.1.into(),
            ..Header::new(Kind::Refuse)
        };
        frame(header, &[], self.text_for_peer().as_bytes())
    }

    /// Reads a `Refuse` frame. akt 0.1 states no version in it, and its text names no fix.
    pub(crate) fn decode(frame: &Frame) -> Self {
        let reason = RefusalReason::from_code(frame.header.code);
        if reason == RefusalReason::Version && frame.header.method == 0 {
            return Self::of_0_1();
        }
        Self::new(reason, frame.text())
    }
}

/// A node's handshake data.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Hello {
    pub(crate) versions: (u16, u16),
    /// See [`format_id`].
    pub(crate) format: u64,
    pub(crate) node: NodeId,
    pub(crate) cluster: String,
    /// Protocols that the node serves.
    pub(crate) protocols: Vec<Announced>,
    pub(crate) terms: Terms,
}

/// The part of a hello that is encoded by field name, so that it can grow.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Terms {
    pub(crate) message_limit: Option<usize>,
    /// The `host:port` that the advertised address was resolved from.
    pub(crate) host: Option<String>,
    /// The receiver's certificate does not permit it to join the cluster.
    pub(crate) denies_join: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) datacenter: Option<String>,
}

/// Hashes a serialized sample, to check that two nodes use the same rkyv format.
pub(crate) fn format_id() -> u64 {
    let mut out = AlignedBuffer::new();
    let sample = (
        1_u8,
        2_u32,
        3_u64,
        4_u128,
        "a text that is too long to be stored in place".to_string(),
        vec![5_u16, 6],
    );
    if sample.encode(&mut out).is_err() {
        return 0;
    }
    xxhash_rust::const_xxh3::xxh3_64(out.as_slice())
}

impl Hello {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(128);
        out.extend_from_slice(&self.versions.0.to_le_bytes());
        out.extend_from_slice(&self.versions.1.to_le_bytes());
        out.extend_from_slice(&RESERVED);
        out.extend_from_slice(&self.format.to_le_bytes());
        match self.node.addr.ip() {
            IpAddr::V4(ip) => {
                out.push(4);
                out.extend_from_slice(&ip.octets());
            }
            IpAddr::V6(ip) => {
                out.push(6);
                out.extend_from_slice(&ip.octets());
            }
        }
        out.extend_from_slice(&self.node.addr.port().to_le_bytes());
        out.extend_from_slice(&self.node.incarnation.to_le_bytes());
        let cluster = self.cluster.as_bytes();
        let cluster = cluster.get(..limits::REMOTE_TEXT_BYTES).unwrap_or(cluster);
        out.extend_from_slice(
            &u16::try_from(cluster.len())
                .unwrap_or_default()
                .to_le_bytes(),
        );
        out.extend_from_slice(cluster);
        protocols::encode(&self.protocols, &mut out);
        out.extend(cbor::encode(&self.terms));
        out
    }

    /// Decodes a hello. Ignores trailing bytes for forward compatibility.
    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let mut input = Input::new(bytes);
        let versions = (input.u16()?, input.u16()?);
        input.bytes(RESERVED.len())?;
        let format = input.u64()?;
        let ip = match input.array::<1>()? {
            [4] => IpAddr::V4(Ipv4Addr::from(input.array::<4>()?)),
            [6] => IpAddr::V6(Ipv6Addr::from(input.array::<16>()?)),
            _ => return None,
        };
        let addr = SocketAddr::new(ip, input.u16()?);
        let node = NodeId {
            addr,
            incarnation: input.u64()?,
        };
        let len = usize::from(input.u16()?);
        if len > limits::REMOTE_TEXT_BYTES {
            return None;
        }
        let cluster = core::str::from_utf8(input.bytes(len)?).ok()?.to_owned();
        let protocols = protocols::read(&mut input)?;
        let terms = match cbor::decode(input.rest()) {
            Ok(terms) => terms,
            // Such a peer is refused for its version, which says more than "malformed".
            Err(_) if !overlap(VERSIONS, versions) => Terms::default(),
            Err(_) => return None,
        };
        Some(Self {
            terms,
            versions,
            format,
            node,
            cluster,
            protocols,
        })
    }

    /// Returns the peer's datacenter if both nodes name one and they differ.
    pub(crate) fn foreign<'a>(&self, theirs: &'a Self) -> Option<&'a str> {
        let ours = self.terms.datacenter.as_deref()?;
        theirs
            .terms
            .datacenter
            .as_deref()
            .filter(|theirs| *theirs != ours)
    }

    /// Returns `true` if the peer could be a member of this node's cluster, whatever its version.
    pub(crate) fn is_of_same_cluster(&self, theirs: &Self) -> bool {
        self.cluster == theirs.cluster
            && self.foreign(theirs).is_none()
            && !is_client(theirs.node.addr)
    }

    /// Checks compatibility with `theirs`. Checks that depend on connection state are in `link`.
    pub(crate) fn judge(&self, theirs: &Self) -> Result<(), Refusal> {
        let ours = self.versions;
        let other = theirs.versions;
        if other.1 == VERSION_OF_0_1 {
            return Err(Refusal::of_0_1());
        }
        if !overlap(ours, other) {
            let text = format!(
                "incompatible protocol versions: this node supports {}..={}, the peer {}..={}; see docs/upgrading.md",
                ours.0, ours.1, other.0, other.1
            );
            return Err(Refusal::new(RefusalReason::Version, text));
        }
        if self.cluster != theirs.cluster && self.foreign(theirs).is_none() {
            let text = format!(
                "this node belongs to the cluster `{}`, the other one to `{}`; give both the same cluster_id",
                self.cluster, theirs.cluster
            );
            return Err(Refusal::new(RefusalReason::Cluster, text));
        }
        if self.format != theirs.format {
            let text = "the nodes were built with different format features of rkyv; build both with the same ones";
            return Err(Refusal::new(RefusalReason::Format, text));
        }
        if self.node.addr == theirs.node.addr {
            let text = format!(
                "{} is this node's own address; advertise a different one on each node",
                self.node.addr
            );
            return Err(Refusal::new(RefusalReason::SelfConnect, text));
        }
        Ok(())
    }
}

fn overlap(ours: (u16, u16), theirs: (u16, u16)) -> bool {
    theirs.0 <= ours.1 && ours.0 <= theirs.1
}

/// A cursor over bytes.
pub(super) struct Input<'a> {
    rest: &'a [u8],
}

impl<'a> Input<'a> {
    pub(super) fn new(rest: &'a [u8]) -> Self {
        Self { rest }
    }

    pub(super) fn rest(self) -> &'a [u8] {
        self.rest
    }

    fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (head, rest) = self.rest.split_first_chunk::<N>()?;
        self.rest = rest;
        Some(*head)
    }

    pub(super) fn bytes(&mut self, len: usize) -> Option<&'a [u8]> {
        let (head, rest) = self.rest.split_at_checked(len)?;
        self.rest = rest;
        Some(head)
    }

    pub(super) fn u16(&mut self) -> Option<u16> {
        self.array().map(u16::from_le_bytes)
    }

    pub(super) fn u32(&mut self) -> Option<u32> {
        self.array().map(u32::from_le_bytes)
    }

    pub(super) fn u64(&mut self) -> Option<u64> {
        self.array().map(u64::from_le_bytes)
    }
}
