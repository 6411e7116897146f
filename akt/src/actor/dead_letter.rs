//! Dead letters: messages that did not reach a handler.

use std::fmt;

use crate::actor::cell::current;
use crate::actor::path::ActorPath;

/// A message that reached no handler.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct DeadLetter {
    /// The path of the recipient.
    pub path: ActorPath,
    /// The incarnation of the recipient, or 0 if unknown.
    pub uid: u64,
    /// The method that it called.
    pub method: &'static str,
    /// Why it was not handled.
    pub reason: DeadLetterReason,
    /// The actor that sent or scheduled the message, if it was rejected at send time.
    ///
    /// Messages do not carry their sender, so this is `None` for a message that was already queued.
    /// It is also `None` for messages sent from outside an actor or from another node.
    pub sender: Option<ActorPath>,
}

impl DeadLetter {
    pub(crate) fn new(
        path: ActorPath,
        uid: u64,
        method: &'static str,
        reason: DeadLetterReason,
    ) -> Self {
        Self {
            path,
            uid,
            method,
            reason,
            sender: None,
        }
    }

    /// Records the actor running on this thread as the sender.
    #[must_use]
    pub(crate) fn sent_here(mut self) -> Self {
        self.sender = current::sender().map(|sender| sender.path());
        self
    }
}

/// Why a message reached no handler.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum DeadLetterReason {
    /// The recipient had already stopped.
    Stopped,
    /// It was still in the mailbox when the actor stopped.
    LeftInMailbox,
    /// The destination node was unreachable, or this node was shutting down.
    ///
    /// Messages already passed to a connection that is then lost are not reported as dead letters,
    /// because they may have arrived.
    Undeliverable,
    /// This node refused a remote message: the actor is unknown, its mailbox is full, or the
    /// grain is not hosted here. Or a policy or an `#[on(call)]` hook refused a tell.
    /// Or the handler of an attached stream's item returned an error that is not retried.
    Refused,
    /// It came from another node and could not be decoded.
    Undecodable,
    /// It was published to an actor whose bounded mailbox was full.
    MailboxFull,
    /// It was in the stash when the actor stopped.
    LeftInStash,
    /// The current state does not handle the message, and the stash was full.
    StashFull,
    /// The current state does not handle the message.
    WrongState,
    /// The overflow policy of a full mailbox dropped the message.
    Dropped,
    /// There was no capacity for a scheduled message when it was due.
    NoRoom,
    /// The message [expired](crate::actor::Call::expires_in) before the actor dequeued it.
    Expired,
}

impl DeadLetterReason {
    #[cfg(feature = "metrics")]
    pub(crate) const ALL: [Self; 12] = [
        Self::Stopped,
        Self::LeftInMailbox,
        Self::Undeliverable,
        Self::Refused,
        Self::Undecodable,
        Self::MailboxFull,
        Self::LeftInStash,
        Self::StashFull,
        Self::WrongState,
        Self::Dropped,
        Self::NoRoom,
        Self::Expired,
    ];

    /// Returns the value of the `reason` label in metrics.
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Stopped => "stopped",
            Self::LeftInMailbox => "left_in_mailbox",
            Self::Undeliverable => "undeliverable",
            Self::Refused => "refused",
            Self::Undecodable => "undecodable",
            Self::MailboxFull => "mailbox_full",
            Self::LeftInStash => "left_in_stash",
            Self::StashFull => "stash_full",
            Self::WrongState => "wrong_state",
            Self::Dropped => "dropped",
            Self::NoRoom => "no_room",
            Self::Expired => "expired",
        }
    }
}

impl fmt::Display for DeadLetterReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Stopped => "the actor had stopped",
            Self::LeftInMailbox => "left in the mailbox of an actor that stopped",
            Self::Undeliverable => "could not be sent",
            Self::Refused => "refused by the receiving node, or by a call hook; a call from outside a handler may need `as_service`",
            Self::Undecodable => "could not be decoded",
            Self::MailboxFull => "the mailbox was full",
            Self::LeftInStash => "left in the stash of an actor that stopped",
            Self::StashFull => "the stash was full",
            Self::WrongState => "not handled in the actor's current state",
            Self::Dropped => "dropped by a full mailbox",
            Self::NoRoom => "no capacity for the scheduled message",
            Self::Expired => "the message expired",
        })
    }
}
