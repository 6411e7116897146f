//! What a message carries with it while it is outside the mailbox.

use crate::actor::cell::message::AnyMessage;

/// A message's place in the order of an actor's deferred messages.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::actor::cell) struct Position(u64);

impl Position {
    /// The message has never been deferred.
    pub(in crate::actor::cell) const NEW: Self = Self(0);
    /// The message was dequeued, and then made the next one again.
    pub(in crate::actor::cell) const PUT_BACK: Self = Self(u64::MAX - 1);
    /// The message has left the mailbox before its time.
    pub(in crate::actor::cell) const READ_AHEAD: Self = Self(u64::MAX);

    /// `id` comes from `OwnedExtras::next_id`.
    pub(in crate::actor::cell) fn from_id(id: u64) -> Self {
        debug_assert!(Self::NEW < Self(id) && Self(id) < Self::PUT_BACK);
        Self(id)
    }

    /// Returns the ID of a message that has been deferred.
    pub(in crate::actor::cell) fn id(self) -> Option<u64> {
        (!self.is_new() && !self.is_provisional()).then_some(self.0)
    }

    pub(in crate::actor::cell) fn is_new(self) -> bool {
        self == Self::NEW
    }

    /// Returns `true` if the message was put back or read ahead. It gets an ID only when it is
    /// delivered, so that it stays behind everything that is deferred until then.
    pub(in crate::actor::cell) fn is_provisional(self) -> bool {
        self >= Self::PUT_BACK
    }
}

/// The origin of a message that reaches the actor.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(in crate::actor::cell) struct Origin {
    /// A durable actor has checked its state against the store since the message arrived.
    pub(in crate::actor::cell) is_verified: bool,
    pub(in crate::actor::cell) position: Position,
    /// The sender, if the message still holds a mailbox permit.
    pub(in crate::actor::cell) permit: Option<u64>,
    /// The ID of the timer that produced the message, or 0.
    pub(in crate::actor::cell) timer: u64,
}

impl Origin {
    /// Returns the origin of a just-dequeued message with its permit.
    pub(in crate::actor::cell) fn mailbox(permit: Option<u64>) -> Self {
        Self {
            permit,
            ..Self::default()
        }
    }
}

/// A message that waits, and where it came from.
pub(in crate::actor::cell) struct Deferred<M = Box<dyn AnyMessage>> {
    pub(in crate::actor::cell) message: M,
    pub(in crate::actor::cell) origin: Origin,
}

impl<M> Deferred<M> {
    /// Creates a deferred message without a permit.
    pub(in crate::actor::cell) fn new(message: M, position: Position) -> Self {
        let origin = Origin {
            position,
            ..Origin::default()
        };
        Self { message, origin }
    }
}
