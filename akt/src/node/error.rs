//! Errors from starting a node.

use std::error::Error;
use std::{fmt, io};

use crate::cluster::JoinError;
use crate::grain::GrainsError;
use crate::remote::RemoteError;
use crate::system::SystemError;

/// An error returned by [`NodeBuilder::start`](crate::node::NodeBuilder::start).
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum NodeError {
    /// A setting is invalid or missing.
    #[error("invalid setting {name}: {reason}")]
    Setting {
        /// The environment variable or builder method.
        name: &'static str,
        /// What is wrong with it.
        reason: String,
    },
    /// An `OTEL_*` variable cannot be obeyed.
    #[cfg(feature = "opentelemetry")]
    #[error(transparent)]
    Otlp(#[from] crate::integration::otlp::OtlpError),
    /// The actor system did not start.
    #[error(transparent)]
    System(#[from] SystemError),
    /// Remoting did not start.
    #[error(transparent)]
    Remote(#[from] RemoteError),
    /// The node did not join its cluster.
    #[error(transparent)]
    Join(#[from] JoinError),
    /// The grain service did not start.
    #[error(transparent)]
    Grains(#[from] GrainsError),
    /// The store could not be opened, or another host of a durable kind uses a different one.
    #[error(transparent)]
    Store(#[from] crate::actor::StoreError),
    /// A projection did not start.
    #[cfg(feature = "persistence")]
    #[error(transparent)]
    Projection(#[from] crate::projection::ProjectionError),
    /// Pub/sub did not start.
    #[cfg(feature = "pubsub")]
    #[error("cannot start pub/sub")]
    PubSub(#[source] crate::actor::SpawnError),
    /// The replicator did not start.
    #[cfg(feature = "crdt")]
    #[error(transparent)]
    Replicator(#[from] crate::crdt::ReplicatorError),
    /// A client could not connect to any of its contact points.
    #[error(transparent)]
    Connect(#[from] crate::remote::LookupError),
    /// The admin server did not start.
    #[cfg(feature = "admin")]
    #[error(transparent)]
    Admin(#[from] crate::admin::AdminError),
    /// The signal handlers could not be installed.
    #[error("failed to install signal handlers")]
    Signals(#[source] io::Error),
}

/// Shows the message and its causes, because Rust prints this form if `main` returns the error.
impl fmt::Debug for NodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")?;
        for cause in std::iter::successors(self.source(), |cause| (*cause).source()) {
            write!(f, ": {cause}")?;
        }
        Ok(())
    }
}

impl NodeError {
    /// Returns `true` if starting again with the same settings may succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match self {
            #[cfg(feature = "opentelemetry")]
            Self::Otlp(_) => false,
            Self::Remote(error) => error.is_transient(),
            Self::Join(error) => error.is_transient(),
            Self::Store(error) => error.is_transient(),
            #[cfg(feature = "persistence")]
            Self::Projection(error) => error.is_transient(),
            #[cfg(feature = "pubsub")]
            Self::PubSub(_) => false,
            #[cfg(feature = "crdt")]
            Self::Replicator(_) => false,
            Self::Connect(error) => error.is_transient(),
            #[cfg(feature = "admin")]
            Self::Admin(_) => false,
            Self::Setting { .. } | Self::System(_) | Self::Grains(_) | Self::Signals(_) => false,
        }
    }
}

pub(super) fn invalid(name: &'static str, reason: impl ToString) -> NodeError {
    let reason = reason.to_string();
    NodeError::Setting { name, reason }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn main_prints_the_message_and_its_causes() {
        let error: Box<dyn Error> = NodeError::Signals(io::Error::other("planned")).into();
        assert_eq!(
            format!("{error:?}"),
            "failed to install signal handlers: planned"
        );
    }
}
