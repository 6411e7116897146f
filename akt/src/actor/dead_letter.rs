//! Dead letters: messages that did not reach a handler.

use std::fmt;

use crate::actor::cell::current;
use crate::actor::path::ActorPath;

/// A message that reached no handler.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct DeadLetter {
    /// Whom it was for.
    pub path: ActorPath,
    /// The incarnation that it was for; 0 if that is not known.
    pub uid: u64,
    /// The method that it called.
    pub method: &'static str,
    /// Why it was not handled.
    pub reason: DeadLetterReason,
    /// The actor that sent it, or set the schedule that did, if that is known: of a message that could not be taken as it
    /// was sent. Messages do not carry their sender, so it is not known of those that an actor had taken, and left; those
    /// that were sent outside of actors, and those from other nodes, have none.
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

    /// The same, of a message that is being sent on this thread.
    #[must_use]
    pub(crate) fn sent_here(mut self) -> Self {
        self.sender = current::sender().map(|sender| sender.path);
        self
    }
}

/// Why a message reached no handler.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum DeadLetterReason {
    /// It was told to an actor that had stopped.
    Stopped,
    /// It was still in the mailbox when the actor stopped.
    LeftInMailbox,
    /// It could not be sent: the node that it was for was not reached, or this one was shutting down.
    ///
    /// What had been handed to a connection that is lost then makes no dead letter. It may have arrived, and nobody
    /// knows how much of it did.
    Undeliverable,
    /// It came from another node, and this one did not take it: there is no such actor here, its mailbox is full, or the
    /// grain is not run here.
    Refused,
    /// It came from another node and could not be decoded.
    Undecodable,
    /// It was published to an actor whose bounded mailbox was full.
    MailboxFull,
    /// It was in the stash when the actor stopped.
    LeftInStash,
    /// It came in a state in which it is not handled, and the stash was full.
    StashFull,
    /// It came in a state in which it is not handled.
    WrongState,
    /// The mailbox was full, and drops what is too much.
    Dropped,
    /// It was sent when its time had come, by a schedule, and there was no room for it.
    NoRoom,
    /// It had [expired](crate::actor::Call::expires_in) when its actor came to it.
    Expired,
}

impl fmt::Display for DeadLetterReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Stopped => "the actor had stopped",
            Self::LeftInMailbox => "left in the mailbox of an actor that stopped",
            Self::Undeliverable => "could not be sent",
            Self::Refused => "came from another node and was not taken",
            Self::Undecodable => "could not be decoded",
            Self::MailboxFull => "the mailbox was full",
            Self::LeftInStash => "left in the stash of an actor that stopped",
            Self::StashFull => "the stash was full",
            Self::WrongState => "not handled in the state of the actor",
            Self::Dropped => "dropped by a full mailbox",
            Self::NoRoom => "there was no room when its time came",
            Self::Expired => "it had expired",
        })
    }
}
