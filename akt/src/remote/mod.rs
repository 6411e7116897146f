//! Calls to actors in other processes, through the same typed references. Requires the `remote` feature.
//!
//! ```text
//!  AccountRef::deposit(5) ─▶ RemoteActor ─▶ thread-local buffer ──▶ Peer (association, lanes) ─▶ lane writer ─▶ QUIC
//!                                                                                                              │
//!  Account::deposit ◀─ mailbox ◀─ InboundCall (bytes in place) ◀─ Inbound ◀─ FrameReader ◀─ lane reader ◀──────┘
//! ```
//!
//! Nodes communicate over QUIC with mutual TLS. Start with `Remote::builder`.

#![cfg_attr(
    not(feature = "cluster"),
    allow(
        dead_code,
        unused_imports,
        reason = "some items are used only by higher layers"
    )
)]

mod authorize;
pub(crate) mod boundary;
mod call;
mod compat;
mod config;
mod core;
pub(crate) mod dns;
mod error;
mod event;
#[cfg(fuzzing)]
#[doc(hidden)]
pub mod fuzz;
mod gossip;
mod handle;
mod incompatible;
mod node_id;
mod ops;
mod peer;
mod proto;
mod quic;
mod refs;
mod stats;
mod streams;
#[cfg(test)]
mod tests;
mod transport;

pub(crate) use self::core::InboundGrain;
pub use authorize::{PeerCertificate, Permissions};
pub use call::context::{Headers, Propagator, W3cPropagator};
pub(crate) use call::control::ControlError;
#[cfg(feature = "cluster")]
pub(crate) use call::deadlock::RemoteCallee;
#[cfg(feature = "cluster")]
pub(crate) use call::error_code::{decode_fault, encode_fault};
pub(crate) use call::failover::Reroute;
pub(crate) use call::outbound::Target;
pub(crate) use call::recent_grain::{LocalGrain, ReturnedCall};
#[cfg(feature = "cluster")]
pub(crate) use call::sender::NodeSender;
pub(crate) use call::service::Request;
pub use config::RemoteBuilder;
pub use error::ResolveError;
pub use error::{LookupError, RemoteError};
pub use event::ConnectionEvent;
pub(crate) use gossip::GossipPort;
pub use handle::{Lookup, Remote};
pub(crate) use incompatible::IncompatibleMember;
pub use node_id::NodeId;
pub use ops::{ActorKind, NodeInfo, OperationError, RemoteActorStats, RemoteSpawn, Spawnable};
#[cfg(feature = "cluster")]
pub(crate) use peer::crash::Evidence;
pub(crate) use proto::cbor;
pub use proto::compression::Compression;
pub use proto::handshake::RefusalReason;
pub use quic::identity::{Identity, IdentityError};
#[cfg(all(test, feature = "cluster"))]
pub(crate) use quic::tests::OldPeer;
#[doc(hidden)]
pub use refs::actor::{NarrowReference, Reference};
#[cfg(feature = "cluster")]
pub(crate) use refs::actor::{read_address, system as reference_system, write_reference};
pub(crate) use refs::grain::{
    NAMED, hash_of, requested_stop, stop_call, unread_path, untyped_reference,
};
pub(crate) use refs::locator::{COMMAND, LOCATE, Locator};
pub(crate) use refs::qualified::{QUALIFIED, qualify, unqualify};
pub use stats::RemoteStats;
pub use transport::{ParseTransportError, Transport};
