//! Connection events.

use std::sync::Arc;

use super::NodeId;

/// A change in the connection to another node, published on the system's event stream.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConnectionEvent {
    /// A connection was established, by either node.
    Connected(NodeId),
    /// A connection was closed or lost.
    Disconnected {
        /// The other node.
        node: NodeId,
        /// A description of the cause.
        reason: Arc<str>,
    },
}
