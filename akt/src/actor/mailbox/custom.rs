//! The [`Mailbox`] trait. An implementation orders entries, and the runtime keeps their messages.

use std::any::Any;
use std::fmt;

/// Decides which messages an actor accepts, and in which order it handles them.
///
/// Select one with `#[actor(mailbox = custom(expression))]` or [`MailboxKind::custom`], and test it
/// with `testkit::mailbox::check`. Each actor or activation gets its own value.
///
/// The methods run under the mailbox's lock, `push` on the sender's thread. They must not block or
/// send messages. Timers and watch notifications bypass the mailbox.
///
/// A faulty implementation cannot lose a message. A panic in `push` rejects it, and if `pop` panics
/// or returns nothing although it has accepted messages, the oldest is handled.
///
/// Timers go first. Watch notifications, reminders and durable sends follow the messages that arrived before
/// them, and the mailbox does not see them. It cannot reject messages that waited for a grain's activation. A
/// rejected `send` fails instead of waiting.
///
/// [`MailboxKind::custom`]: super::kind::MailboxKind::custom
pub trait Mailbox: Send + 'static {
    /// Offers a new message. Keep its `entry` to accept it.
    fn push(&mut self, entry: MailboxEntry, message: &MessageInfo<'_>) -> PushOutcome;

    /// Removes the entry of the message to handle next. Returns `None` only if there is none.
    fn pop(&mut self) -> Option<MailboxEntry>;
}

/// Stands for one message in a [`Mailbox`]. Entries compare in the order of their arrival.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MailboxEntry(pub(crate) u64);

/// The result of [`Mailbox::push`].
#[derive(Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum PushOutcome {
    /// The mailbox has kept the entry.
    Accepted,
    /// The mailbox has not kept the entry. The send fails with `MailboxFull`, and does not wait.
    Rejected,
    /// The send succeeds, but the mailbox gives up this entry, which may be the new one. Its
    /// message becomes a dead letter, and its ask fails with `MailboxFull`.
    Dropped(MailboxEntry),
}

/// Gives access to a message's arguments by name.
pub(crate) trait Arguments {
    fn get(&self, name: &str) -> Option<&dyn Any>;
}

/// A message that is offered to a [`Mailbox`], or whose key a router computes.
pub struct MessageInfo<'a> {
    pub(crate) method: &'a str,
    pub(crate) arguments: &'a dyn Arguments,
    pub(crate) priority: u8,
    pub(crate) sender: Option<u64>,
    pub(crate) backlog: usize,
}

impl MessageInfo<'_> {
    /// Returns the name of the handler.
    #[must_use]
    pub fn method(&self) -> &str {
        self.method
    }

    /// Returns the argument that the handler calls `name`, if it has one of type `T`.
    ///
    /// This decodes a remote call, or one with an idempotency key, once more. A stream in that copy is empty.
    #[must_use]
    pub fn argument<T: Any>(&self, name: &str) -> Option<&T> {
        self.arguments.get(name)?.downcast_ref()
    }

    /// Returns the handler's `#[handler(priority = …)]`, or 0.
    #[must_use]
    pub fn priority(&self) -> u8 {
        self.priority
    }

    /// Returns the [`uid`](crate::actor::ActorRef::uid) of the local actor that is sending, if any.
    #[must_use]
    pub fn sender(&self) -> Option<u64> {
        self.sender
    }

    /// Returns how many messages wait for the actor. That includes those that it has taken from the
    /// mailbox and deferred, so compare a capacity with this number.
    #[must_use]
    pub fn backlog(&self) -> usize {
        self.backlog
    }
}

impl fmt::Debug for MessageInfo<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MessageInfo")
            .field("method", &self.method)
            .finish_non_exhaustive()
    }
}

/// Creates the [`Mailbox`] of each actor. See [`MailboxKind::custom`](super::kind::MailboxKind::custom).
#[derive(Debug, Clone, Copy)]
pub struct MailboxFactory(pub(super) fn() -> Box<dyn Mailbox>);

/// Compares function addresses, so two factories with the same code may or may not be equal.
impl PartialEq for MailboxFactory {
    fn eq(&self, other: &Self) -> bool {
        std::ptr::fn_addr_eq(self.0, other.0)
    }
}

impl Eq for MailboxFactory {}
