//! Mailbox kinds and overflow policies.

use crate::actor::mailbox::custom::{Mailbox, MailboxFactory};

/// The capacity and ordering of a mailbox.
///
/// Mailboxes survive restarts and track their length. System messages, such as a stop, bypass them.
///
/// Messages that an exclusive request or the in-flight limit holds back count toward the capacity, but timers
/// and watch notifications do not. A busy actor's mailbox can report full up to 16 messages early. Waiting
/// senders are served in order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum MailboxKind {
    /// An unbounded FIFO queue: `tell` succeeds while the actor is alive. Its segments are released
    /// as they empty.
    Unbounded,
    /// A FIFO queue of at most `capacity` messages.
    ///
    /// Capacity is released in batches of half the capacity (at most 16), and whenever the actor
    /// yields or awaits. While a handler runs, the mailbox may therefore reject a message with less
    /// than one batch free. It never exceeds its capacity.
    Bounded {
        /// The capacity, at least 1.
        capacity: usize,
        /// The policy for a message sent to a full mailbox.
        overflow: Overflow,
    },
    /// Delivers the message with the highest `#[handler(priority = …)]` first.
    Priority {
        /// The capacity (at least 1), or `None` for no limit. Excess messages are returned to the
        /// sender.
        capacity: Option<usize>,
        /// Whether messages of equal priority keep their order.
        stable: bool,
    },
    /// Serves senders round-robin, so that a busy one cannot starve the others. All code outside
    /// actors counts as one sender.
    Fair {
        /// The capacity per sender (at least 1), or `None` for no limit. Excess messages are
        /// returned to the sender.
        capacity: Option<usize>,
    },
    /// An implementation of [`Mailbox`]. Create this with [`custom`](Self::custom).
    Custom(MailboxFactory),
}

impl MailboxKind {
    /// Returns a mailbox of your own. `create` is called once for each actor that gets a message.
    #[must_use]
    pub const fn custom(create: fn() -> Box<dyn Mailbox>) -> Self {
        Self::Custom(MailboxFactory(create))
    }

    /// Returns a bounded mailbox that applies [backpressure](Overflow::Backpressure) when full.
    #[must_use]
    pub const fn bounded(capacity: usize) -> Self {
        Self::Bounded {
            capacity,
            overflow: Overflow::Backpressure,
        }
    }
}

/// Validates a constant capacity, as in `mailbox = bounded(CAPACITY)`.
///
/// # Panics
/// Panics if it is 0. In a `const`, this is a compile error at the call site.
#[must_use]
#[track_caller]
pub const fn capacity(capacity: usize) -> usize {
    assert!(
        capacity > 0,
        "mailbox capacity must be at least 1; for no limit, use `mailbox = unbounded`"
    );
    capacity
}

/// The policy for a message sent to a full mailbox.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
#[non_exhaustive]
pub enum Overflow {
    /// `tell` returns the message with `MailboxFull`; `send` and asks wait for capacity.
    #[default]
    Backpressure,
    /// `tell`, `send` and asks fail immediately with `MailboxFull`.
    Reject,
    /// The new message is dropped, and is a dead letter; the send succeeds, an ask fails with
    /// `MailboxFull`.
    DropNewest,
    /// The oldest queued message becomes a dead letter, and its ask fails with `MailboxFull`.
    ///
    /// Messages already deferred by the in-flight limit or an exclusive request are never dropped.
    /// If they use all the capacity, the new message is dropped instead.
    DropOldest,
}
