//! Error types for reliable delivery.

use std::error::Error;
use std::fmt;
use std::sync::Arc;

use crate::base::panic::Contained;
use crate::wire::EncodeError;

/// The reason a message was not accepted or confirmed, or a delivery terminated.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DeliveryFault {
    /// The consumer terminated. Unconfirmed messages remain in the durable queue, if any.
    #[error("consumer stopped; start a new producer with another consumer")]
    ConsumerStopped,
    /// The delivery was stopped. Unconfirmed messages remain in the durable queue, if any.
    #[error("delivery stopped; start a new producer or pool")]
    Stopped,
    /// Another instance of this producer has taken over.
    #[error("producer fenced by another instance (epoch {by}); send through that instance")]
    Fenced {
        /// The epoch of the other instance.
        by: u64,
    },
    /// The message exhausted its attempts. The `on_rejected` hook has taken it, or else the durable
    /// queue, if any, keeps it.
    #[error("message rejected after {attempts} attempts; last error: {reason}")]
    Rejected {
        /// The number of attempts made.
        attempts: u32,
        /// The error from the last attempt.
        reason: Arc<str>,
    },
    /// The message could not be serialized for storage or chunking. Other messages are unaffected.
    #[error("failed to serialize message for storage or chunking: {0}")]
    Encode(#[from] EncodeError),
    /// The durable queue failed permanently or exhausted its retries.
    #[error("the durable queue failed: {0}")]
    Queue(QueueError),
    /// The consumer has seen messages that the durable queue has no record of.
    ///
    /// The queue is a stale copy or has lost writes. New messages would be mistaken for duplicates.
    #[error(
        "durable queue lost data (the consumer has already seen message {seen}); use a new queue"
    )]
    QueueBehind {
        /// The highest sequence number the consumer has seen, confirmed or not.
        seen: u64,
    },
    /// The pool has reached its worker limit.
    #[error("worker limit reached; remove a worker or start another pool")]
    PoolFull,
    /// The system has shut down, or its runtime has ended.
    #[error("the system has shut down; start the delivery on a running system")]
    SystemStopped,
    /// User code panicked, either in the durable queue or while serializing a message.
    #[error("user code panicked in the delivery task; see the log for details")]
    Panicked,
    /// The sender is a durable actor whose earlier changes could not be committed.
    #[error("the message was not sent, because the state of its durable sender was not committed")]
    Uncommitted,
    /// A flush has finished, but messages were rejected that no `on_rejected` hook has taken. The
    /// delivery continues.
    #[error(
        "{rejected} of the messages were rejected; see the log, or `rejected()` if the queue is durable"
    )]
    Incomplete {
        /// The number of such messages since the previous flush.
        rejected: u64,
    },
    /// The durable queue has no rejected message with this ID.
    #[error("no such rejected message; it may have been sent again or discarded")]
    NoSuchMessage,
}

/// The error returned when a reliable send fails.
pub struct SendError<M> {
    fault: DeliveryFault,
    message: Option<Box<Contained<M>>>,
}

impl<M> SendError<M> {
    pub(super) fn new(fault: DeliveryFault, message: Option<Contained<M>>) -> Self {
        let message = message.map(Box::new);
        Self { fault, message }
    }

    /// Returns the cause of the error.
    #[must_use]
    pub fn fault(&self) -> &DeliveryFault {
        &self.fault
    }

    /// Returns the message if it is certain not to be delivered.
    ///
    /// Returns `None` if that is unknown, for example because the queue failed while storing it.
    #[must_use]
    pub fn into_message(self) -> Option<M> {
        self.message.map(|message| message.into_inner())
    }
}

impl<M> fmt::Debug for SendError<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SendError")
            .field("fault", &self.fault)
            .field("given_back", &self.message.is_some())
            .finish()
    }
}

impl<M> fmt::Display for SendError<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.fault.fmt(f)
    }
}

impl<M> Error for SendError<M> {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        self.fault.source()
    }
}

/// An error from a durable queue.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum QueueError {
    /// The write has a stale epoch because another instance has loaded the queue. Not retried.
    #[error("queue fenced by another instance (epoch {by}); stop writing from this instance")]
    Fenced {
        /// The epoch of the other instance.
        by: u64,
    },
    /// The stored data is corrupt. Not retried.
    #[error("queue is corrupt; restore it from a backup: {0}")]
    Damaged(Arc<str>),
    /// A stored message has a type or schema version that this program cannot read. Not retried.
    #[error(
        "queue schema mismatch (stored {theirs:016x}, expected {ours:016x}); \
         see the log for details, and make the message type compatible \
         or drain the queue with the program that wrote it"
    )]
    Incompatible {
        /// Fingerprint of the expected type.
        ours: u64,
        /// Fingerprint of the type that was stored.
        theirs: u64,
    },
    /// The queue has messages of a type with another name, which would be delivered as this type. Not retried.
    #[error(
        "the queue has messages of `{stored}`, not `{expected}`; give each type its own queue, \
         or keep the name of a renamed type with `#[message(name = ..)]`"
    )]
    OtherType {
        /// The wire name of the type that was stored.
        stored: Arc<str>,
        /// The wire name of the expected type.
        expected: Arc<str>,
    },
    /// A message could not be serialized. Not retried.
    #[error("failed to serialize message for storage: {0}")]
    Encode(#[from] EncodeError),
    /// The store is already open elsewhere. Retried a limited number of times.
    #[error("the store is open elsewhere; close it there first")]
    InUse,
    /// A storage operation failed. Retried a limited number of times.
    #[error("the store failed: {0}")]
    Failed(Arc<str>),
}

impl QueueError {
    /// Returns `true` if a retry may succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::InUse | Self::Failed(_))
    }

    pub(super) fn fault(self) -> DeliveryFault {
        match self {
            Self::Fenced { by } => DeliveryFault::Fenced { by },
            other => DeliveryFault::Queue(other),
        }
    }
}

/// The error returned when a producer or work pool fails to start.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DeliveryStartError {
    /// The name is empty, too long, or holds a control character.
    #[error("invalid name `{0}`: it must be 1 to 256 bytes without control characters")]
    NameInvalid(String),
    /// The durable queue could not be loaded.
    #[error("the durable queue could not be loaded: {0}")]
    Queue(#[from] QueueError),
    /// The system has shut down.
    #[error("the system has shut down; start the delivery on a running system")]
    SystemStopped,
}

impl DeliveryStartError {
    /// Returns `true` if a retry may succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Queue(error) => error.is_transient(),
            Self::NameInvalid(_) | Self::SystemStopped => false,
        }
    }
}
