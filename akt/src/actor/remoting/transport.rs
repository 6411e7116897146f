//! The interface between actors and the transport that `remote` implements.

use std::fmt;

use bytes::Bytes;

use crate::actor::error::{AskFault, SendFault};
use crate::base::time::Instant;
use crate::wire::{AlignedBuffer, EncodeError, Encoding, Method, MethodId};

/// Writes a message, or a part of one, in the form that its receiver reads.
pub(crate) type Encode<'a> =
    &'a mut dyn FnMut(&mut AlignedBuffer, Encoding) -> Result<(), EncodeError>;

/// What a call is written into: first the body, then the commitment.
pub trait Outbound {
    /// Writes the body of a call by `encode`, which is told the form. Nothing is sent before [`Outbound::commit`].
    ///
    /// # Errors
    /// Why the call cannot be sent; `commit` must not follow.
    fn body(
        &mut self,
        method: &Method,
        fingerprint: u32,
        encode: Encode<'_>,
    ) -> Result<(), SendFault>;

    /// Queues the call whose body was written. `pending` is told the outcome; `None` for a tell.
    fn commit(&mut self, pending: Option<Box<dyn PendingReply>>);
}

/// An asker that waits for the answer of a frame.
pub trait PendingReply: Send + Sync {
    /// Takes the bytes of the answer, or why there is none.
    fn complete(self: Box<Self>, outcome: Result<&[u8], AskFault>);
}

/// Where the answer of an inbound call goes.
pub trait ReplySink: Send + Sync {
    /// Sends the answer that `encode` writes.
    fn reply(
        self: Box<Self>,
        encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
    );

    /// Sends why there is no answer.
    fn fault(self: Box<Self>, fault: AskFault);

    /// Notes that the call was not handled, because whoever asked had stopped waiting when its turn came.
    fn late(self: Box<Self>) {
        self.fault(AskFault::Timeout);
    }
}

/// A call from another node, not decoded yet.
pub struct InboundCall {
    /// The method.
    pub method: MethodId,
    /// What the caller takes the method's types to be.
    pub fingerprint: u32,
    /// The arguments, aligned to 16.
    pub body: Bytes,
    /// How they are written, and how the answer is to be.
    pub form: Encoding,
    /// How often the call was passed on between nodes.
    pub hops: u8,
    /// Where the answer goes; `None` for a tell.
    pub sink: Option<Box<dyn ReplySink>>,
    /// When whoever asked stops waiting, by the clock of this node; `None` for a tell.
    pub(crate) deadline: Option<Instant>,
}

impl fmt::Debug for InboundCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("InboundCall")
            .field("method", &self.method)
            .field("bytes", &self.body.len())
            .field("asked", &self.sink.is_some())
            .finish_non_exhaustive()
    }
}
