//! Remoting errors, one type per operation.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use crate::remote::RefusalReason;
use crate::remote::quic::identity::IdentityError;

/// An error returned when remoting fails to start.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RemoteError {
    /// No address was given.
    #[error(
        "no address to bind; call `bind(\"0.0.0.0:4100\")`, or `bind(\"127.0.0.1:0\")` for a free port"
    )]
    NoAddress,
    /// The string is not a valid socket address.
    #[error("invalid socket address `{0}`; write it as `ip:port` or `host:port`")]
    InvalidAddress(String),
    /// The address to advertise is unspecified, such as `0.0.0.0`.
    #[error(
        "other nodes cannot connect to the unspecified address {0}; call `advertise(\"ip:port\")` with an address that they can dial"
    )]
    Unspecified(SocketAddr),
    /// The socket could not be bound.
    #[error(
        "cannot listen on {addr}: port in use or permission denied; choose another port, or 0 for a free one"
    )]
    Bind {
        /// The address.
        addr: SocketAddr,
        /// The operating system error.
        #[source]
        source: io::Error,
    },
    /// No identity was given.
    #[error(
        "no identity; call `identity(Identity::development(\"a shared phrase\")?)` or use certificates"
    )]
    NoIdentity,
    /// The TLS identity is invalid.
    #[error("invalid TLS identity; check the development phrase or the PEM files: {0}")]
    Identity(#[from] IdentityError),
    /// The cluster id is empty or too long.
    #[error("invalid cluster id `{0}`; use 1 to 255 bytes")]
    ClusterId(String),
    /// A limit is out of its range.
    #[error("{what} is {value}; set it between {least} and {most}")]
    Limit {
        /// The option.
        what: &'static str,
        /// The configured value.
        value: usize,
        /// The smallest value allowed.
        least: usize,
        /// The largest value allowed.
        most: usize,
    },
    /// There is no tokio runtime.
    #[error(
        "remoting needs a tokio runtime; start it inside `#[tokio::main]` or `Runtime::block_on`"
    )]
    NoRuntime,
    /// A host name could not be resolved.
    #[error(transparent)]
    Resolve(#[from] ResolveError),
}

impl RemoteError {
    /// Returns `true` if a retry may succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::Resolve(_))
    }
}

/// An error returned when a remote lookup fails.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum LookupError {
    /// No actor with this name is running on the node.
    #[error(
        "no actor `{name}` is running on {addr}; check the name, and that the actor was spawned with it"
    )]
    NoSuchActor {
        /// The node.
        addr: SocketAddr,
        /// The name.
        name: String,
    },
    /// The actor exists, but is not remote and does not implement the requested remote protocol.
    #[error(
        "the actor `{name}` on {addr} cannot be reached from other nodes; declare it `#[actor(remote)]`, or the protocol `#[protocol(remote)]`"
    )]
    NotRemote {
        /// The node.
        addr: SocketAddr,
        /// The name.
        name: String,
    },
    /// The actor has a different protocol.
    #[error(
        "the actor is a `{found}`, not a `{wanted}`; look it up by its own type or by a protocol that it implements"
    )]
    WrongProtocol {
        /// The stable name of the actor's protocol.
        found: String,
        /// The stable name of the requested protocol.
        wanted: String,
    },
    /// The nodes run versions of the protocol that have no method in common.
    #[error(
        "the nodes run different versions of `{protocol}` with no method in common (local {ours:016x}, remote {theirs:016x}); run the same version on both"
    )]
    Incompatible {
        /// The stable name of the protocol.
        protocol: String,
        /// The fingerprint over all methods on this node.
        ours: u64,
        /// The fingerprint over all methods on the other node.
        theirs: u64,
    },
    /// The node cannot be reached.
    #[error("{addr} is unreachable; check the address and that the node is running: {why}")]
    Unreachable {
        /// The node.
        addr: SocketAddr,
        /// The reason for the failure.
        why: Arc<str>,
    },
    /// One of the two nodes refused the connection.
    #[error("{addr} refused the connection: {text}")]
    Refused {
        /// The node.
        addr: SocketAddr,
        /// The reason for the refusal.
        reason: RefusalReason,
        /// A description with a suggested fix.
        text: Arc<str>,
    },
    /// A host name could not be resolved.
    #[error(transparent)]
    Resolve(#[from] ResolveError),
}

/// A `host:port` is malformed or has no usable address.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("cannot resolve {host:?}: {reason}")]
#[non_exhaustive]
pub struct ResolveError {
    /// The `host:port`.
    pub host: String,
    /// The resolver's error.
    pub reason: String,
}

impl LookupError {
    /// Returns `true` if retrying the lookup may succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match self {
            Self::NoSuchActor { .. } | Self::Unreachable { .. } | Self::Resolve(_) => true,
            Self::NotRemote { .. } | Self::WrongProtocol { .. } | Self::Incompatible { .. } => {
                false
            }
            Self::Refused { reason, .. } => {
                matches!(
                    reason,
                    RefusalReason::Duplicate
                        | RefusalReason::ShuttingDown
                        | RefusalReason::Overloaded
                )
            }
        }
    }
}
