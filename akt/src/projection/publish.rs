//! Publishers: projections that send each event to a message broker.

use std::fmt;
use std::sync::Arc;
use std::time::SystemTime;

use bytes::Bytes;
use futures_util::FutureExt;
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};

use super::feed::key_text;
use super::handler::Failure;
use super::{BoxError, Event, Feed, Projection};
use crate::persistence::store::unix_millis;
use crate::wire::GrainKey;

/// Sends messages to a broker. See [`Projection::publish`].
pub trait Publisher: Send + Sync + 'static {
    /// Sends one message, and returns `Ok` only once the broker has stored it.
    ///
    /// Up to 64 calls run at once, but never two for the same entity. The future is dropped if it
    /// exceeds the projection's timeout, and the message is then sent again.
    ///
    /// # Errors
    /// Fails if the message may not have been stored.
    fn publish(
        &self,
        message: BrokerMessage,
    ) -> impl Future<Output = Result<(), PublishError>> + Send;

    /// Called before this node's first message, and before its first one after a pause or a halt.
    /// No [`publish`](Self::publish) call of the projection is running.
    ///
    /// Discard here what an operator may have changed meanwhile, such as a topic's partitions. A
    /// publisher that wraps another must pass this call on. The default does nothing.
    fn on_resume(&self) {}
}

/// An error from a [`Publisher`].
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PublishError {
    /// The broker is unreachable or misconfigured. The message is retried, whatever the projection's
    /// [`OnError`](super::OnError).
    #[error("cannot publish: {0}")]
    Unavailable(BoxError),
    /// The broker will never accept this message, for example because it is too large.
    #[error("the broker rejected the message: {0}")]
    Rejected(BoxError),
}

impl PublishError {
    /// Returns `true` if a retry may succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::Unavailable(_))
    }
}

/// A serialized event or state change.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct BrokerMessage {
    /// The projection's name and the [event's ID](Event::id). Consumers can deduplicate by it.
    pub id: String,
    /// The name of the entity's kind.
    pub kind: &'static str,
    /// The entity's key, formatted as in its path.
    pub key: String,
    /// The event's number within the entity.
    pub number: u64,
    /// When the event was written.
    pub time: SystemTime,
    /// The media type of the payload.
    pub content_type: &'static str,
    /// The payload.
    pub payload: Bytes,
}

impl BrokerMessage {
    /// Returns the fields other than the payload as headers. The values are printable ASCII, because
    /// other characters, spaces and `%` in the kind and key are percent-encoded.
    #[must_use]
    pub fn headers(&self) -> [(&'static str, String); 6] {
        const ESCAPED: &AsciiSet = &CONTROLS.add(b' ').add(b'%');
        let escape = |text, set| utf8_percent_encode(text, set).to_string();
        [
            ("akt-id", escape(self.id.as_str(), ESCAPED)),
            ("akt-kind", escape(self.kind, ESCAPED)),
            ("akt-key", escape(self.key.as_str(), ESCAPED)),
            ("akt-number", self.number.to_string()),
            ("akt-time", unix_millis(self.time).to_string()),
            ("content-type", escape(self.content_type, CONTROLS)),
        ]
    }
}

type Encode<K, T> = Box<dyn Fn(Event<K, T>) -> Result<Vec<u8>, BoxError> + Send + Sync>;

/// Serializes events for a [`Publisher`].
pub struct Payload<K, T> {
    content_type: &'static str,
    encode: Encode<K, T>,
}

impl<K, T> Payload<K, T> {
    /// Serializes with `encode`.
    pub fn new(
        content_type: &'static str,
        encode: impl Fn(Event<K, T>) -> Result<Vec<u8>, BoxError> + Send + Sync + 'static,
    ) -> Self {
        let encode = Box::new(encode);
        Self {
            content_type,
            encode,
        }
    }

    /// Serializes the result of `convert` as JSON.
    #[cfg(feature = "json")]
    pub fn json<V: serde::Serialize>(
        convert: impl Fn(Event<K, T>) -> V + Send + Sync + 'static,
    ) -> Self {
        Self::new("application/json", move |event| {
            Ok(serde_json::to_vec(&convert(event))?)
        })
    }

    /// Serializes the result of `convert` with Protocol Buffers.
    #[cfg(feature = "protobuf")]
    pub fn protobuf<V: prost::Message>(
        convert: impl Fn(Event<K, T>) -> V + Send + Sync + 'static,
    ) -> Self {
        Self::new("application/protobuf", move |event| {
            Ok(convert(event).encode_to_vec())
        })
    }
}

impl<K, T> fmt::Debug for Payload<K, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Payload").field(&self.content_type).finish()
    }
}

impl<K: GrainKey, T: 'static> Projection<K, T> {
    /// Creates a projection that publishes each event at least once, in order per entity.
    ///
    /// The offset advances only after the broker has acknowledged the message, so an outage loses only
    /// what the broker itself loses.
    pub fn publish(
        name: &'static str,
        feed: Feed<K, T>,
        publisher: impl Publisher,
        payload: Payload<K, T>,
    ) -> Self {
        let publisher = Arc::new(publisher);
        let resumed = Arc::clone(&publisher);
        let mut projection = Self::with(name, feed, move |event, _, _| {
            let message = BrokerMessage {
                id: format!("{name}:{}", event.id()),
                kind: feed.kind,
                key: key_text(&event.key),
                number: event.number,
                time: event.time,
                content_type: payload.content_type,
                payload: (payload.encode)(event).map_err(Failure::new)?.into(),
            };
            let publisher = Arc::clone(&publisher);
            let publish = async move {
                publisher.publish(message).await.map_err(|error| Failure {
                    message: error.to_string(),
                    is_transient: matches!(error, PublishError::Unavailable(_)),
                })
            };
            Ok(Some(publish.boxed()))
        });
        projection.options.is_timeout_transient = true;
        projection.options.on_resume = Some(Box::new(move || resumed.on_resume()));
        projection
    }
}
