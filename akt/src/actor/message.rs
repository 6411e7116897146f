//! Standalone (open) message types and runtime signals.

use std::fmt;

use crate::actor::path::ActorPath;
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::reply::Reply;
use crate::actor::traits::Protocol;
use crate::supervision::Failure;

/// A standalone message that can be sent to any actor with a `#[handler(message)]` for it.
///
/// Implemented by `#[message]`.
pub trait Message: Send + 'static {
    /// The stable name from which the wire ID is derived.
    const NAME: &'static str;
}

/// A protocol with a handler for the standalone message `M`. Implemented by `#[handler(message)]`.
#[diagnostic::on_unimplemented(
    message = "this actor has no handler for message `{M}`",
    label = "`{M}` is not handled",
    note = "write `#[handler(message)] pub fn on_message(&mut self, message: {M})` in the actor's `#[handlers]` block",
    note = "if the message type is shown as `_`, specify it, as in `recipient::<Transfer>()`"
)]
pub trait Accepts<M>: Protocol {
    /// The handler's reply type.
    type Ok: Send + 'static;
    /// The handler's own error; `Infallible` if it has none.
    type Err: Send + 'static;

    /// Puts the message into the protocol.
    fn wrap(message: M) -> Self;

    /// Extracts the message.
    ///
    /// # Errors
    /// Returns `self` if it is a different message.
    fn unwrap(self) -> Result<M, Self>;

    /// Returns the reply slot, or `None` if this is a different message.
    fn reply(&mut self) -> Option<&mut Reply<Self::Ok, Self::Err>>;
}

/// A notification from the runtime to an actor.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum Signal {
    /// A watched actor has terminated.
    Terminated(Box<Terminated>),
    /// The timer with this ID fired. The runtime handles this signal itself.
    #[doc(hidden)]
    Timer(u64),
    /// The attached stream with this ID may have an item. The runtime handles this signal itself.
    #[doc(hidden)]
    Stream(u64),
}

/// A notification that a watched actor has terminated.
///
/// It is delivered to the `#[on(terminated)]` method exactly once per watch, after all messages
/// that the watched actor sent to the watcher. If the actor had already terminated, it is sent
/// immediately.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Terminated {
    /// The actor's path.
    pub path: ActorPath,
    /// Its incarnation: an actor that takes the same name later has another.
    pub uid: u64,
    /// The reason the actor terminated.
    pub reason: StopReason,
    /// The failure that terminated the actor, if any.
    pub failure: Option<Failure>,
}

impl Terminated {
    pub(crate) fn new(
        path: ActorPath,
        uid: u64,
        reason: StopReason,
        failure: Option<Failure>,
    ) -> Self {
        Self {
            path,
            uid,
            reason,
            failure,
        }
    }

    /// Returns `true` if this notification is about the incarnation that `reference` points to.
    #[must_use]
    pub fn is<P: Protocol>(&self, reference: &ActorRef<P>) -> bool {
        reference.uid() == self.uid && (reference.is_local() || reference.path() == self.path)
    }
}

/// The reason the actor terminated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum StopReason {
    /// It stopped itself, or was stopped or drained by a reference, its parent or a shutdown.
    Stopped,
    /// It was killed.
    Killed,
    /// It failed and had no restart left, or its start hook failed.
    Failed,
    /// It was passivated because it was idle or reached its message limit.
    Passivated,
    /// The reason is unknown because the actor had already terminated, or the grain had no activation.
    AlreadyStopped,
    /// The actor's node is unreachable or has restarted. In a partition, the actor may still be running.
    NodeLost,
    /// The target cannot be watched, and may still be running. The watcher lacks the permission, no member
    /// hosts the grain's kind, or no single actor stands for the target, as with a stateless worker.
    WatchRefused,
}

impl StopReason {
    /// The reason as a number, for an atomic.
    pub(crate) const fn code(self) -> u8 {
        match self {
            Self::AlreadyStopped => 0,
            Self::Stopped => 1,
            Self::Killed => 2,
            Self::Failed => 3,
            Self::Passivated => 4,
            Self::NodeLost => 5,
            Self::WatchRefused => 6,
        }
    }

    pub(crate) const fn from_code(code: u8) -> Self {
        match code {
            1 => Self::Stopped,
            2 => Self::Killed,
            3 => Self::Failed,
            4 => Self::Passivated,
            5 => Self::NodeLost,
            6 => Self::WatchRefused,
            _ => Self::AlreadyStopped,
        }
    }
}

impl fmt::Display for StopReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Stopped => "stopped",
            Self::Killed => "killed",
            Self::Failed => "failed",
            Self::Passivated => "passivated",
            Self::AlreadyStopped => "already stopped",
            Self::NodeLost => "node lost",
            Self::WatchRefused => "watch refused",
        })
    }
}
