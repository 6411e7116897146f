//! Consumer settings for buffering, retries and reassembly.

use bytes::Bytes;

use crate::base::backoff::Backoff;

/// The consumer's settings for one session.
#[derive(Debug)]
pub(crate) struct Intake<T> {
    /// Messages beyond the last confirmed one that are kept.
    pub(crate) window: u64,
    /// The maximum number of messages in flight to the handler.
    pub(crate) in_flight: usize,
    /// Attempts before a message is rejected, at least 1.
    pub(crate) attempts: u32,
    /// How long to wait between attempts.
    pub(crate) retry: Backoff,
    /// Whether the producer leaves rejected messages in a durable queue.
    pub(crate) keeps_rejected: bool,
    /// The maximum size of a chunked message.
    pub(crate) message_bytes: usize,
    /// The maximum size of buffered chunks. The next message in sequence may exceed it by up to
    /// `message_bytes`.
    pub(crate) buffer_bytes: usize,
    /// The maximum number of chunks per message.
    pub(crate) parts: u32,
    /// The reassembly function, or `None` if chunking is disabled.
    pub(crate) join: Option<Join<T>>,
}

/// Reassembles a message from its chunks.
pub(crate) type Join<T> = fn(&[Bytes]) -> Result<T, String>;

impl<T> Clone for Intake<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Intake<T> {}
