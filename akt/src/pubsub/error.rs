//! Errors of cluster-wide topics.

use crate::remote::NodeId;
use crate::wire::EncodeError;

/// An error from getting [`PubSub`](crate::pubsub::PubSub), from its `sync`, or from an acknowledged publish.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PubSubError {
    /// These members did not reply in time. The subscriptions are kept, and reach them later.
    #[error("timed out exchanging subscriptions with {0:?}; check these nodes or raise `timeout`")]
    Timeout(Vec<NodeId>),
    /// The message could not be serialized. No subscriber received it.
    #[error(transparent)]
    Encode(#[from] EncodeError),
    /// The system has shut down.
    #[error("pub/sub has shut down")]
    ShutDown,
    /// The node does not run pub/sub, or not yet.
    #[error("pub/sub has not been started; start it with `NodeBuilder::pubsub`")]
    NotStarted,
    /// An `http(get)` handler tried to publish.
    #[error("an `http(get)` handler cannot publish; make it `http`, which is a `POST`")]
    InRead,
    /// A message without an ID was published for an HTTP request with an idempotency key, and a subscriber may be a
    /// durable actor. No subscriber received it.
    #[error(
        "a durable subscriber could not tell this message from a repeat if the HTTP request is retried; publish it with \
         `publish_with_id`"
    )]
    NeedsId,
}

impl PubSubError {
    /// Returns `true` if a retry may succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::Timeout(_))
    }
}
