//! Layer 6: typed references across processes.
//!
//! ```text
//!  AccountRef::deposit(5) ─▶ RemoteActor ─▶ buffer of the thread ─▶ Peer (association, lanes) ─▶ lane writer ─▶ QUIC
//!                                                                                                              │
//!  Account::deposit ◀─ mailbox ◀─ InboundCall (bytes in place) ◀─ Inbound ◀─ FrameReader ◀─ lane reader ◀──────┘
//! ```
//!
//! | file | what lives there |
//! |---|---|
//! | `proto/` | the association protocol, without I/O |
//! | `quic/` | certificates, the socket, the tasks of a connection |
//! | `handle`, `builder`, `options`, `error`, `stats`, `node` | what users hold |
//! | `core` | one node: its socket, its peers, what it shows them |
//! | `protocols`, `agreement`, `method_map` | what this node serves and knows, where its peers differ, and how they are written to |
//! | `peer`, `peers` | one peer: its association behind a lock; all of them, and when they are forgotten |
//! | `reference`, `grain` | references in messages; those to grains whose type is not known |
//! | `streams/` | streams in messages, and how their values come |
//! | `outbound`, `again`, `inbound`, `fault`, `gossip` | messages out, asks that are repeated, messages in, failures, gossip |

#![cfg_attr(
    not(feature = "cluster"),
    allow(
        dead_code,
        unused_imports,
        reason = "the floors above use more of this one"
    )
)]

mod call;
mod compat;
mod config;
mod core;
mod error;
mod gossip;
mod handle;
mod node_id;
mod peer;
mod proto;
mod quic;
mod refs;
mod stats;
mod streams;
#[cfg(test)]
mod tests;

pub(crate) use self::core::InboundGrain;
pub(crate) use call::control::ControlError;
pub(crate) use call::outbound::Target;
pub use config::RemoteBuilder;
pub use error::{LookupError, RemoteError};
pub(crate) use gossip::GossipPort;
pub use handle::{Lookup, Remote};
pub use node_id::NodeId;
pub use proto::handshake::RefusalReason;
pub use quic::identity::{Identity, IdentityError};
pub use refs::actor::{NarrowReference, Reference};
#[cfg(feature = "cluster")]
pub(crate) use refs::actor::{system as reference_system, write_reference};
pub(crate) use refs::grain::{hash_of, unread_path};
pub use stats::RemoteStats;
