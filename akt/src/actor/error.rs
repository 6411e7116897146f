//! Errors from sending messages and spawning actors.
//!
//! A rejected message is returned with a [`SendFault`] in [`Unsent`] or [`TellError`]. A failed ask
//! returns an [`AskError`], which is either the handler's error or a runtime failure.

use std::convert::Infallible;
use std::error::Error;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::actor::spawn::naming::WireNameTaken;
use crate::actor::store_error::StoreError;
use crate::wire::{EncodeError, KeyError, MethodId};

/// The reason a message was not accepted.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SendFault {
    /// The actor has stopped.
    #[error("the actor has stopped; look it up or spawn it again")]
    Stopped,
    /// The bounded mailbox is full. Use `send()` instead of `tell()` to wait for capacity in a
    /// local mailbox.
    #[error("the mailbox is full; use `send()` to wait for capacity")]
    MailboxFull,
    /// The destination node has no actor with that name or incarnation.
    #[error("no such actor; it may have stopped, so look it up again")]
    NoSuchActor,
    /// The message cannot be sent between nodes. Either its handler is `local`, or it is private and
    /// has types that cannot be serialized or a caller that is not a member of the cluster.
    #[error(
        "the message cannot be sent between nodes: its handler is private or `local`; make it \
         `pub` and not `local`, or call it on the actor's node"
    )]
    LocalOnly,
    /// The actor is not declared `remote`.
    #[error("the actor cannot be reached from other nodes; declare it `#[actor(remote)]`")]
    NotRemote,
    /// The serialized message exceeds the size limit.
    #[error(
        "message too large ({bytes} bytes, limit {limit}); split it or raise `message_limit` on \
         every node"
    )]
    TooLarge {
        /// Size of the encoded message, in bytes.
        bytes: usize,
        /// The limit, in bytes.
        limit: usize,
    },
    /// The message could not be encoded.
    #[error("the message could not be encoded: {0}")]
    Encode(#[from] EncodeError),
    /// The node of the actor cannot be reached.
    #[error("the node cannot be reached; retry later: {0}")]
    Unreachable(Arc<str>),
    /// This node or the grain's owner runs no grain service.
    #[error(
        "the node runs no grain service; start a `Node`, or register the kind with \
         `TestKit::builder().grain()` in a test"
    )]
    NoGrains,
    /// No cluster member hosts this grain kind.
    #[error("no cluster member hosts this grain kind; register it on at least one node")]
    NoSuchGrainKind,
    /// The key of the grain cannot be used.
    #[error("invalid grain key: {0}")]
    GrainKey(#[from] KeyError),
    /// The nodes currently disagree on the grain's owner, or its handoff timed out. Try again.
    #[error("the grain is moving between nodes, or its handoff timed out; try again")]
    GrainMoving,
    /// The grain failed or panicked during startup, with this message. The next call retries.
    #[error("the grain did not start; the next call retries: {0}")]
    GrainNotStarted(Arc<str>),
    /// A subscription has ended or was refused, because its grain's stored data was deleted.
    #[error("the grain was deleted; call it to create a new one, then subscribe again")]
    GrainDeleted,
    /// The remote actor's mailbox, or the send queue to its node, is full. Use `send()` to wait for capacity.
    #[error("the remote mailbox or send queue is full; use `send()` to wait for capacity")]
    Backpressure,
    /// A router could not route the message.
    #[error(transparent)]
    NotRouted(#[from] NotRouted),
    /// A durable actor could not load its state or store the message.
    #[error(transparent)]
    Store(StoreError),
    /// The other node does not permit this operation for this node's certificate, or a policy or
    /// the actor's `#[on(call)]` hook refused the call.
    #[error(
        "permission denied; see `RemoteBuilder::authorize`, `authorize_call` and `#[on(call)]`; a call \
         from outside a handler is internal only in `as_service`, and a peer needs `DELEGATE` to name a user"
    )]
    Unauthorized,
    /// The call needs the control log, and a majority of its voters cannot be reached.
    #[error("no quorum: a majority of the cluster's voters is unreachable; retry later")]
    NoQuorum,
    /// This node has no connection to the datacenter with this name.
    #[error("datacenter `{0}` is unreachable; check that it is running, listed and trusted")]
    DatacenterUnreachable(Arc<str>),
    /// The control plane has not been read for longer than `max_staleness`.
    #[error("the datacenter table is stale; check the control plane")]
    DatacenterTableStale,
    /// The receiving datacenter's configuration places the grain in the datacenter with this name.
    #[error("the grain belongs to datacenter `{0}`; use the same `home` function everywhere")]
    WrongDatacenter(Arc<str>),
    /// A durable grain or its node has too much work to handle the ask before its timeout.
    ///
    /// A node has up to 2,048 loads and writes in progress, and fewer if it is overloaded or its store is slow. Further
    /// activations and writes wait in admission queues. Each kind has one queue for asks and one for tells. The queues
    /// take turns, so a bulk job of tells delays other callers only by the work that is already in progress. Heartbeats
    /// and handoffs bypass the queues. So does a read-only call to an active grain, unless an earlier message to that
    /// grain is waiting.
    ///
    /// A `send().await` on the grain's node waits once 1,024 grains are ahead in its queue, and a message from another
    /// node waits within that node's backpressure. A call is refused after it is authorized but before it is decoded, so
    /// an invalid HTTP request can get 503 too.
    ///
    /// These rules apply to each admission queue, and to the mailbox of each durable grain:
    ///
    /// - A queue always refuses an ask whose expected wait exceeds its timeout.
    /// - Once a call has expired in a queue, the queue counts as overloaded for ten times that call's timeout, but at
    ///   most for a minute. Under lasting load, the next such period begins when the queue again holds as much work as
    ///   fits into a timeout.
    /// - An overloaded queue also refuses a new ask that would wait a quarter of its timeout, and a queued ask that has
    ///   waited half of it. This does not apply to asks whose timeout is more than twice the one that expired.
    /// - The wait for the node's threads counts as such a queue. For an HTTP request to a grain's generated route, it
    ///   begins when `serve` could read the request, and excludes the time that the client takes to send it.
    /// - An ask that the grain has stashed or deferred no longer expires.
    /// - If a process that does not host the kind asks through a protocol reference that it has received, remoting's
    ///   `ask_timeout` counts as the ask's timeout.
    #[error(
        "the grain or its node is overloaded, and the message was not handled; retry with backoff"
    )]
    Overloaded,
    /// The call sets an argument, or a field inside one, that its host does not know, so the handler did not
    /// run. This ends when a deploy has upgraded the host.
    #[error("the call sets an argument that its host does not know; retry after the deploy: {0}")]
    UnknownArgument(Arc<str>),
    /// The host has no such handler. This ends when a deploy that adds the handler has upgraded the host.
    #[error(
        "the actor has no method `{}`: run the same version on both nodes",
        name.as_ref().map_or_else(|| format!("{id:#010x}"), ToString::to_string)
    )]
    #[non_exhaustive]
    UnknownHandler {
        /// The hash of the handler's wire name.
        id: u32,
        /// The handler's name, if the call was made through a typed reference. Its host knows only the ID.
        name: Option<Arc<str>>,
    },
    /// An `http(get)` handler made a broadcast, or called a handler that takes `&mut self` or `&mut Ctx`.
    #[error("an `http(get)` handler cannot write; make it `http`, which is a `POST`")]
    InRead,
}

/// The reason a router rejected a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, thiserror::Error)]
#[non_exhaustive]
pub enum NotRouted {
    /// The router has no live routees.
    #[error("the router has no routees; add one or retry later")]
    NoRoutees,
    /// It sends a copy to each of several routees, and the message cannot be copied.
    #[error(
        "an argument cannot be cloned for multiple routees; implement `Clone` for it or route to \
         a single routee"
    )]
    NotCloneable,
    /// It routes by key, and the message has none.
    #[error(
        "a hashing router needs a key for each message; send through `Router::keyed`, or return \
         one from `key_by`"
    )]
    NoKey,
}

impl SendFault {
    pub(crate) fn unknown_argument(handler: &str, argument: &str) -> Self {
        Self::UnknownArgument(format!("`{handler}` has no argument `{argument}`").into())
    }

    pub(crate) fn unknown_field(handler: &str, field: &str) -> Self {
        let reason = format!(
            "the arguments of `{handler}` have no field `{field}`; if it was removed, list it in `drop_fields`"
        );
        Self::UnknownArgument(reason.into())
    }

    /// Returns `true` if the mailbox or send queue was full, so waiting can help.
    #[must_use]
    pub fn is_full(&self) -> bool {
        matches!(self, Self::MailboxFull | Self::Backpressure)
    }

    /// Returns `true` if retrying the same message may succeed.
    ///
    /// This includes [`Stopped`](Self::Stopped) and [`NoSuchActor`](Self::NoSuchActor), because
    /// grains are reactivated and a retry can look the actor up again. It excludes faults that
    /// require a different message or deployment.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Stopped
            | Self::MailboxFull
            | Self::NoSuchActor
            | Self::Unreachable(_)
            | Self::GrainMoving
            | Self::GrainNotStarted(_)
            | Self::NotRouted(NotRouted::NoRoutees)
            | Self::NoQuorum
            | Self::DatacenterUnreachable(_)
            | Self::DatacenterTableStale
            | Self::Overloaded
            | Self::UnknownArgument(_)
            | Self::UnknownHandler { .. }
            | Self::Backpressure => true,
            Self::Store(error) => error.is_transient(),
            Self::LocalOnly
            | Self::NotRemote
            | Self::TooLarge { .. }
            | Self::Encode(_)
            | Self::NoGrains
            | Self::GrainDeleted
            | Self::NoSuchGrainKind
            | Self::NotRouted(NotRouted::NotCloneable | NotRouted::NoKey)
            | Self::Unauthorized
            | Self::InRead
            | Self::WrongDatacenter(_)
            | Self::GrainKey(_) => false,
        }
    }
}

/// A rejected message and the reason for the rejection.
pub struct Unsent<P> {
    /// The reason a message was not accepted.
    pub fault: SendFault,
    /// The original message.
    pub message: P,
}

impl<P> fmt::Debug for Unsent<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Unsent")
            .field("fault", &self.fault)
            .finish_non_exhaustive()
    }
}

/// A tell that failed. Holds the message, so that it can be sent again or elsewhere.
pub struct TellError<P> {
    fault: SendFault,
    message: Box<P>,
}

impl<P> TellError<P> {
    /// Returns the reason the message was not accepted.
    #[must_use]
    pub fn fault(&self) -> &SendFault {
        &self.fault
    }

    /// Returns the rejected message.
    #[must_use]
    pub fn into_message(self) -> P {
        *self.message
    }
}

impl<P> From<Unsent<P>> for TellError<P> {
    #[cold]
    fn from(unsent: Unsent<P>) -> Self {
        Self {
            fault: unsent.fault,
            message: Box::new(unsent.message),
        }
    }
}

impl<P> fmt::Debug for TellError<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TellError")
            .field("fault", &self.fault)
            .finish_non_exhaustive()
    }
}

impl<P> fmt::Display for TellError<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.fault.fmt(f)
    }
}

impl<P> Error for TellError<P> {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        self.fault.source()
    }
}

/// The error of a failed ask: either the handler's error or a runtime failure.
///
/// `E` is the handler's error type, or [`Infallible`] if the handler cannot fail.
///
/// The [`Error`] implementation displays the handler's error directly and requires only `Debug` and
/// `Display`, so `E` can be a `String`. [`Error::source`] returns the causes of an `anyhow::Error`, a
/// boxed error or an `io::Error`. For those of another type, use [`chained`](Self::chained). Use
/// [`into_handler`](Self::into_handler) to get the error itself.
///
/// ```
/// use akt::prelude::*;
///
/// let error: AskError = AskError::MailboxFull;
/// assert!(error.not_delivered(), "sending again is safe");
/// assert!(!AskError::<String>::Timeout.not_delivered());
/// assert_eq!(AskError::Handler("too late").handler(), Some(&"too late"));
/// ```
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum AskError<E = Infallible> {
    /// The handler replied with this error. The actor keeps running.
    Handler(E),
    /// The ask timed out. The message may still be handled.
    Timeout,
    /// The actor has stopped; the message was not handled.
    Stopped,
    /// The handler dropped its reply without sending it, or was killed while it ran.
    NoReply,
    /// The handler panicked.
    ///
    /// This is reported when an unsent reply is dropped on an unwinding thread
    /// ([`std::thread::panicking`]). That is exact for generated handlers, which hold their reply
    /// until they return. If a handler moves its [`Reply`](crate::actor::Reply) elsewhere and then
    /// panics, the ask fails with [`NoReply`](Self::NoReply) when the reply is dropped. A reply
    /// dropped by an unrelated panic is reported as `Panicked`.
    Panicked,
    /// The actor's bounded mailbox is full; the message was not handled.
    MailboxFull,
    /// The actor's node cannot be reached; the message was not sent.
    Unreachable(Arc<str>),
    /// The connection to the actor's node broke; the message may or may not have been handled.
    Lost(Arc<str>),
    /// The two nodes do not agree on the types of the method; the message was not handled.
    Incompatible {
        /// The method's name, or its id when the name is not known.
        method: Arc<str>,
        /// Fingerprint of the method's types on this node.
        ours: u32,
        /// Fingerprint of the method's types on the other node.
        theirs: u32,
    },
    /// The message or its reply could not be deserialized.
    Decode(Arc<str>),
    /// The message was not sent, for another reason.
    NotSent(SendFault),
    /// The recipient cannot take this kind of call, or its node has failed for a reason that has no variant.
    Refused(Arc<str>),
    /// The message was not handled because the named state does not accept it.
    Rejected(Arc<str>),
    /// The ask would deadlock: its target waits, directly or indirectly, for the caller. Contains a
    /// description of the cycle.
    ///
    /// The message is withdrawn and not handled. The exception is when two asks close the cycle
    /// simultaneously and both fail; the message may then have been handled.
    Deadlock(Arc<str>),
    /// The handler ran, but its reply could not be returned, for example because it was too large. Or it has
    /// failed after an ask that may have taken effect, so that it is not safe to repeat.
    ReplyNotSent(Arc<str>),
    /// A durable actor could not load or save its state. See [`StoreError::may_have_written`].
    Store(StoreError),
    /// The handler ran and forwarded the ask, which was then not delivered for this reason.
    ForwardFailed(Box<AskFault>),
    /// The handler returned a retryable error: a variant with `#[message(status = 503)]`, or, from a grain, an
    /// error that contains one or a transient `AskError`.
    /// Contains its message and those of its sources.
    ///
    /// A durable actor has undone the handler and has not stored its idempotency key, unless the reply
    /// was deferred.
    Unavailable(Arc<str>),
    /// The handler returned a variant with `#[message(status = 500)]`, or, from a grain, an error that contains a
    /// cause such as an `io::Error`. It is undone as for
    /// [`Unavailable`](Self::Unavailable), but a retry is not expected to succeed.
    Internal(Arc<str>),
}

impl crate::wire::NeverRefuses for AskFault {}

/// An ask failure other than the handler's own error.
pub type AskFault = AskError<Infallible>;

impl<E> AskError<E> {
    /// Returns `true` if the message was definitely not handled, so it is safe to resend.
    #[must_use]
    pub fn not_delivered(&self) -> bool {
        matches!(
            self,
            Self::Stopped
                | Self::MailboxFull
                | Self::Unreachable(_)
                | Self::Incompatible { .. }
                | Self::NotSent(_)
                | Self::Rejected(_)
        )
    }

    /// Returns `true` if the handler has returned an error with the status 500 or 503.
    pub(crate) fn is_handler_failure(&self) -> bool {
        matches!(self, Self::Unavailable(_) | Self::Internal(_))
    }

    /// Returns `true` if the host does not know an argument that the call sets.
    pub(crate) fn is_unknown_argument(&self) -> bool {
        matches!(self, Self::NotSent(SendFault::UnknownArgument(_)))
    }

    /// Returns `true` if a retry may succeed. Use [`not_delivered`](Self::not_delivered) to check
    /// whether a retry is safe.
    ///
    /// | Error | Transient |
    /// |---|---|
    /// | `Timeout`, `NoReply`, `Panicked`, `Lost` | Yes, but the message may have been handled |
    /// | `MailboxFull`, `Unreachable` | Yes; the message was not handled |
    /// | `Stopped` | Yes; grains are reactivated, and a retry can repeat the lookup |
    /// | `Rejected` | Yes; the state may change |
    /// | `NotSent` | See [`SendFault::is_transient`] |
    /// | `Unavailable` | Yes; the handler has asked for a retry |
    /// | `Handler`, `Internal` | No; it is the handler's verdict |
    /// | `Incompatible`, `Decode`, `Refused`, `Deadlock` | No; a retry runs the same code |
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Timeout
            | Self::Stopped
            | Self::NoReply
            | Self::Panicked
            | Self::MailboxFull
            | Self::Unreachable(_)
            | Self::Lost(_)
            | Self::Unavailable(_)
            | Self::Rejected(_) => true,
            Self::NotSent(fault) => fault.is_transient(),
            Self::ForwardFailed(fault) => fault.is_transient(),
            Self::Store(error) => error.is_transient(),
            Self::Handler(_)
            | Self::Refused(_)
            | Self::Incompatible { .. }
            | Self::Decode(_)
            | Self::ReplyNotSent(_)
            | Self::Internal(_)
            | Self::Deadlock(_) => false,
        }
    }

    /// If the handler was undone because a unique value is taken, returns the name of the index.
    #[must_use]
    pub fn taken_index(&self) -> Option<&str> {
        match self {
            Self::Store(error) => error.taken_index(),
            _ => None,
        }
    }

    /// Returns the handler's error, if this is one.
    #[must_use]
    pub fn handler(&self) -> Option<&E> {
        match self {
            Self::Handler(error) => Some(error),
            _ => None,
        }
    }

    /// Extracts the handler's error.
    ///
    /// # Errors
    /// Returns the runtime failure for any other variant.
    pub fn into_handler(self) -> Result<E, AskFault> {
        Err(match self {
            Self::Handler(error) => return Ok(error),
            Self::Timeout => AskFault::Timeout,
            Self::Stopped => AskFault::Stopped,
            Self::NoReply => AskFault::NoReply,
            Self::Panicked => AskFault::Panicked,
            Self::MailboxFull => AskFault::MailboxFull,
            Self::Unreachable(why) => AskFault::Unreachable(why),
            Self::Lost(why) => AskFault::Lost(why),
            Self::Incompatible {
                method,
                ours,
                theirs,
            } => AskFault::Incompatible {
                method,
                ours,
                theirs,
            },
            Self::Decode(why) => AskFault::Decode(why),
            Self::NotSent(fault) => AskFault::NotSent(fault),
            Self::Refused(why) => AskFault::Refused(why),
            Self::Rejected(state) => AskFault::Rejected(state),
            Self::Deadlock(cycle) => AskFault::Deadlock(cycle),
            Self::Store(error) => AskFault::Store(error),
            Self::ReplyNotSent(why) => AskFault::ReplyNotSent(why),
            Self::ForwardFailed(fault) => AskFault::ForwardFailed(fault),
            Self::Unavailable(why) => AskFault::Unavailable(why),
            Self::Internal(why) => AskFault::Internal(why),
        })
    }

    /// Copies the runtime failure, since `E` may not be `Clone`.
    #[cfg(feature = "cluster")]
    pub(crate) fn to_fault(&self) -> Option<AskFault> {
        Some(match self {
            Self::Handler(_) => return None,
            Self::Timeout => AskFault::Timeout,
            Self::Stopped => AskFault::Stopped,
            Self::NoReply => AskFault::NoReply,
            Self::Panicked => AskFault::Panicked,
            Self::MailboxFull => AskFault::MailboxFull,
            Self::Unreachable(why) => AskFault::Unreachable(Arc::clone(why)),
            Self::Lost(why) => AskFault::Lost(Arc::clone(why)),
            Self::Incompatible {
                method,
                ours,
                theirs,
            } => AskFault::Incompatible {
                method: Arc::clone(method),
                ours: *ours,
                theirs: *theirs,
            },
            Self::Decode(why) => AskFault::Decode(Arc::clone(why)),
            Self::NotSent(fault) => AskFault::NotSent(fault.clone()),
            Self::Refused(why) => AskFault::Refused(Arc::clone(why)),
            Self::Rejected(state) => AskFault::Rejected(Arc::clone(state)),
            Self::Deadlock(cycle) => AskFault::Deadlock(Arc::clone(cycle)),
            Self::Store(error) => AskFault::Store(error.clone()),
            Self::ReplyNotSent(why) => AskFault::ReplyNotSent(Arc::clone(why)),
            Self::ForwardFailed(fault) => AskFault::ForwardFailed(fault.clone()),
            Self::Unavailable(why) => AskFault::Unavailable(Arc::clone(why)),
            Self::Internal(why) => AskFault::Internal(Arc::clone(why)),
        })
    }

    pub(crate) fn after_forward(self) -> Self {
        self.into_handler()
            .map_or_else(|fault| Self::ForwardFailed(Box::new(fault)), Self::Handler)
    }

    fn write_fault(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_transient() {
            crate::wire::note_transient_error();
        }
        match self {
            Self::Handler(_) => f.write_str("the handler returned an error"),
            Self::Timeout => f.write_str(
                "the ask timed out, and the message may still be handled; retry only if it is \
                 idempotent",
            ),
            Self::Stopped => f.write_str(
                "the actor has stopped, and the message was not handled; look the actor up or spawn it again",
            ),
            Self::NoReply => f.write_str(
                "the handler dropped its reply or was killed; retry only if the message is \
                 idempotent",
            ),
            Self::Panicked => {
                f.write_str("the handler panicked; see the log of its node for details")
            }
            Self::MailboxFull => {
                f.write_str("the mailbox is full, and the message was not handled; ask again later")
            }
            Self::Unreachable(why) => {
                write!(f, "the node cannot be reached; retry later: {why}")
            }
            Self::Lost(why) => write!(
                f,
                "connection lost before the reply, and the message may have been handled; retry \
                 only if it is idempotent: {why}"
            ),
            Self::Incompatible {
                method,
                ours,
                theirs,
            } => write!(
                f,
                "schema mismatch for `{method}` (local {ours:08x}, remote {theirs:08x}); run the \
                 same version on both nodes"
            ),
            Self::Decode(why) => write!(f, "the message or its reply could not be decoded: {why}"),
            Self::NotSent(fault) => write!(f, "{fault}"),
            Self::ForwardFailed(fault) => write!(f, "the handler ran, but forwarding failed: {fault}"),
            Self::ReplyNotSent(why) => write!(f, "the handler ran, but its reply was not sent: {why}"),
            Self::Store(error) => write!(f, "{error}"),
            Self::Unavailable(why) => write!(f, "the handler cannot do this now; retry later: {why}"),
            Self::Internal(why) => write!(f, "the handler failed: {why}"),
            Self::Refused(why) => write!(f, "the call was refused: {why}"),
            Self::Rejected(state) => write!(
                f,
                "the actor does not handle this message in state `{state}`; retry after the state \
                 changes"
            ),
            Self::Deadlock(cycle) => write!(
                f,
                "deadlock detected: {cycle}; replace one ask with a tell or `ctx.request`"
            ),
        }
    }
}

impl AskFault {
    pub(crate) fn unknown_handler(method: MethodId) -> Self {
        Self::NotSent(SendFault::UnknownHandler {
            id: method.0,
            name: None,
        })
    }

    pub(crate) fn reply_not_sent(why: impl fmt::Display) -> Self {
        Self::ReplyNotSent(why.to_string().into())
    }

    /// Converts this fault to an `AskError` with handler error type `E`.
    #[must_use]
    pub fn widen<E>(self) -> AskError<E> {
        match self {
            Self::Handler(never) => match never {},
            Self::Timeout => AskError::Timeout,
            Self::Stopped => AskError::Stopped,
            Self::NoReply => AskError::NoReply,
            Self::Panicked => AskError::Panicked,
            Self::MailboxFull => AskError::MailboxFull,
            Self::Unreachable(why) => AskError::Unreachable(why),
            Self::Lost(why) => AskError::Lost(why),
            Self::Incompatible {
                method,
                ours,
                theirs,
            } => AskError::Incompatible {
                method,
                ours,
                theirs,
            },
            Self::Decode(why) => AskError::Decode(why),
            Self::NotSent(fault) => AskError::NotSent(fault),
            Self::Refused(why) => AskError::Refused(why),
            Self::Rejected(state) => AskError::Rejected(state),
            Self::Deadlock(cycle) => AskError::Deadlock(cycle),
            Self::Store(error) => AskError::Store(error),
            Self::ReplyNotSent(why) => AskError::ReplyNotSent(why),
            Self::ForwardFailed(fault) => AskError::ForwardFailed(fault),
            Self::Unavailable(why) => AskError::Unavailable(why),
            Self::Internal(why) => AskError::Internal(why),
        }
    }
}

impl<E> From<SendFault> for AskError<E> {
    fn from(fault: SendFault) -> Self {
        match fault {
            SendFault::Stopped => Self::Stopped,
            SendFault::MailboxFull => Self::MailboxFull,
            SendFault::Unreachable(why) => Self::Unreachable(why),
            SendFault::Store(error) => Self::Store(error),
            other => Self::NotSent(other),
        }
    }
}

impl<E: fmt::Display> fmt::Display for AskError<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Handler(error) => error.fmt(f),
            fault => fault.write_fault(f),
        }
    }
}

impl<E: fmt::Debug + fmt::Display + 'static> Error for AskError<E> {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        match self {
            Self::Handler(error) => super::error_chain::source_of(error),
            Self::NotSent(fault) => fault.source(),
            Self::Store(error) => error.source(),
            _ => None,
        }
    }
}

/// The reason an actor could not be spawned.
#[derive(Debug)]
#[non_exhaustive]
pub enum SpawnError {
    /// The name is taken by a sibling that is alive, starting or stopping.
    NameTaken(String),
    /// The name is empty, too long, or holds `/`, `$` or a control character.
    NameInvalid(String),
    /// The actor's type or one of its protocols has the same wire name as another type in this
    /// system. Checked for named actors, which other nodes can look up.
    WireNameTaken(Box<WireNameTaken>),
    /// The start hook failed.
    Start(StartError),
    /// The start hook timed out.
    TimedOut(Duration),
    /// The actor was stopped or panicked before its start hook completed.
    Ended(String),
    /// A required dependency was not provided.
    Missing(&'static str),
    /// The system has no dispatcher of that name.
    NoSuchDispatcher(String),
    /// The operating system refused a thread for the actor.
    Thread(String),
    /// The system, or the parent, is stopping.
    Stopping,
}

impl SpawnError {
    /// Returns `true` if a retry may succeed. Of the errors of a start hook, only a transient
    /// `StoreError` counts.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match self {
            Self::TimedOut(_) | Self::Thread(_) => true,
            Self::Start(error) => error
                .inner()
                .downcast_ref()
                .is_some_and(StoreError::is_transient),
            Self::NameTaken(_)
            | Self::NameInvalid(_)
            | Self::WireNameTaken(_)
            | Self::Ended(_)
            | Self::Missing(_)
            | Self::NoSuchDispatcher(_)
            | Self::Stopping => false,
        }
    }
}

impl fmt::Display for SpawnError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NameTaken(name) => write!(
                f,
                "the name `{name}` is taken; stop its owner first, or choose another"
            ),
            Self::NameInvalid(name) => write!(
                f,
                "invalid actor name `{name}`: use 1 to 256 bytes without `/`, `$` or control characters"
            ),
            Self::WireNameTaken(error) => fmt::Display::fmt(error, f),
            Self::Start(error) => write!(f, "the start hook failed: {error}"),
            Self::TimedOut(timeout) => write!(
                f,
                "start hook timed out after {timeout:?}; consider increasing `start_timeout`"
            ),
            Self::Ended(reason) => write!(f, "the actor terminated during startup: {reason}"),
            Self::Missing(name) => write!(
                f,
                "the actor requires a `{name}`; give it one with `.with(…)`"
            ),
            Self::NoSuchDispatcher(name) => write!(
                f,
                "there is no dispatcher `{name}`; add it with `ActorSystemBuilder::dispatcher`"
            ),
            Self::Thread(reason) => write!(
                f,
                "failed to start a thread; raise the process's thread limit or pin fewer actors: {reason}"
            ),
            Self::Stopping => f.write_str(
                "the system or the parent is stopping; spawn actors before shutdown begins",
            ),
        }
    }
}

// Not derived, because `StartError` is not an `Error`.
impl Error for SpawnError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        match self {
            Self::Start(error) => error.inner().source(),
            _ => None,
        }
    }
}

impl From<Box<WireNameTaken>> for SpawnError {
    fn from(error: Box<WireNameTaken>) -> Self {
        Self::WireNameTaken(error)
    }
}

/// The error of a start or stop hook. Create it from any error with `?` or [`StartError::new`].
pub struct StartError(Arc<dyn Error + Send + Sync>);

impl StartError {
    /// Wraps an error or a string.
    pub fn new(error: impl Into<Box<dyn Error + Send + Sync>>) -> Self {
        Self(Arc::from(error.into()))
    }

    /// The error that was wrapped.
    #[must_use]
    pub fn inner(&self) -> &(dyn Error + Send + Sync + 'static) {
        &*self.0
    }

    pub(crate) fn from_shared(error: Arc<dyn Error + Send + Sync>) -> Self {
        Self(error)
    }

    pub(crate) fn shared(&self) -> Arc<dyn Error + Send + Sync> {
        Arc::clone(&self.0)
    }
}

// `StartError` does not implement `Error`, which would conflict with this blanket conversion.
impl<E: Error + Send + Sync + 'static> From<E> for StartError {
    fn from(error: E) -> Self {
        Self(Arc::new(error))
    }
}

impl fmt::Debug for StartError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&*self.0, f)
    }
}

impl fmt::Display for StartError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&*self.0, f)
    }
}
