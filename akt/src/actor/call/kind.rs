//! What a serialized call is, apart from its handler and its arguments.
//!
//! The kind is set where the call is made, and stays a value up to the actor's turn. Only
//! `remote::call::kind` turns it into bytes.

use bytes::Bytes;

use super::request_attempt::RequestAttempt;
use crate::wire::MethodId;

/// The method of a call whose kind [names no handler](CallKind::names_handler).
pub(crate) const NO_HANDLER: MethodId = MethodId::of("akt.no_handler");

/// What the recipient does with a call. Every kind but the first uses the named encoding.
///
/// Larger contents are boxed, because a plain call that has a context or a budget has room for this value.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub(crate) enum CallKind {
    /// Runs the handler.
    #[default]
    Plain,
    /// Runs the handler for a live view, which does not count as a use of the grain.
    ViewRead,
    /// Runs the handler once for each idempotency key.
    Keyed(Box<CallKey>),
    /// Runs the handler as a part of a transaction.
    Transaction(Box<TransactionPart>),
    /// Only activates a grain whose handler a transaction is about to call. It has no arguments, but is
    /// authorized like that call.
    Preload,
    /// Subscribes to a grain's changes or broadcasts. The body is the request.
    Subscribe,
    /// Asks the call hook whether the caller may read the grain's events.
    AuthorizeEvents,
    /// Keeps the place of a reminder or durable send in the mailbox. The entity chooses the stored call, and so
    /// the handler, when this placeholder is dequeued.
    Stored(DueToken),
    /// Passes on what a durable task has done. The body is the report.
    TaskReport,
    /// Makes the entity read the records that are due at `now`.
    Wake { now: u64 },
    /// Makes the entity save its state, if it has a stored one.
    Save,
    /// Makes the entity erase dropped fields from its state and from a page of entries. The body is the
    /// position of the page.
    EraseDropped,
    /// Sets whether a durable grain is kept alive.
    KeepAlive(bool),
    /// Deletes the record of a durable grain's subscription, unless the grain is subscribed.
    Unsubscribed,
}

impl CallKind {
    /// Returns `true` if the call's method is a handler's. Otherwise, it is [`NO_HANDLER`].
    pub(crate) fn names_handler(&self) -> bool {
        self.has_arguments() || matches!(self, Self::Preload)
    }

    /// Returns `true` if the call's body holds the arguments of its handler.
    pub(crate) fn has_arguments(&self) -> bool {
        self.is_direct() || matches!(self, Self::Keyed(_) | Self::Transaction(_))
    }

    /// Returns `true` if any actor can decode the call and run its handler.
    #[inline]
    pub(crate) fn is_direct(&self) -> bool {
        matches!(self, Self::Plain | Self::ViewRead)
    }

    /// Returns `true` if the gate of a durable actor must open the call. Any other actor refuses it.
    #[inline]
    pub(crate) fn needs_gate(&self) -> bool {
        !matches!(self, Self::Plain | Self::ViewRead | Self::Subscribe)
    }

    /// Returns `true` if no client may send the call. Another datacenter may only send `Wake`.
    pub(crate) fn is_only_for_members(&self) -> bool {
        match self {
            Self::Plain
            | Self::ViewRead
            | Self::Keyed(_)
            | Self::Transaction(_)
            | Self::Subscribe
            | Self::AuthorizeEvents => false,
            Self::Preload
            | Self::Stored(_)
            | Self::TaskReport
            | Self::Wake { .. }
            | Self::Save
            | Self::EraseDropped
            | Self::KeepAlive(_)
            | Self::Unsubscribed => true,
        }
    }

    pub(crate) fn is_from_subscriber(&self) -> bool {
        matches!(self, Self::ViewRead | Self::Subscribe)
    }

    pub(crate) fn is_subscription(&self) -> bool {
        matches!(self, Self::Subscribe)
    }

    pub(crate) fn is_transaction(&self) -> bool {
        matches!(self, Self::Transaction(_))
    }

    pub(crate) fn is_stored(&self) -> bool {
        matches!(self, Self::Stored(_))
    }

    pub(crate) fn is_wake(&self) -> bool {
        matches!(self, Self::Wake { .. })
    }

    /// Returns `true` if the call only leads to work that the store holds, and that is deleted with the grain.
    pub(crate) fn is_for_stored_work(&self) -> bool {
        matches!(self, Self::Stored(_) | Self::TaskReport | Self::Wake { .. })
    }
}

/// An idempotency key as its caller has given it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CallKey {
    pub(crate) text: Bytes,
    /// The second spelling of an HTTP request's key, which is derived from the header without its quotes.
    pub(crate) alias: Option<Bytes>,
    /// A hash of an HTTP request's JSON, which the host compares in place of the arguments. serde can make other
    /// arguments of the same JSON each time, for example with `default = "Uuid::new_v4"`.
    pub(crate) request_hash: Option<String>,
    /// Set if akt has derived the key for a call of a hand-written route.
    pub(crate) attempt: Option<RequestAttempt>,
}

impl CallKey {
    pub(crate) fn new(text: Bytes) -> Self {
        Self {
            text,
            alias: None,
            request_hash: None,
            attempt: None,
        }
    }
}

/// One grain's part in a transaction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TransactionPart {
    /// The transaction's idempotency key. Only the coordinator gets it.
    pub(crate) key: Option<Bytes>,
    /// Tells the grain service what to do after the handler.
    pub(crate) plan: Bytes,
}

/// Identifies the placeholder of a stored call that is due.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct DueToken {
    pub(crate) activation: u64,
    pub(crate) token: u64,
}
