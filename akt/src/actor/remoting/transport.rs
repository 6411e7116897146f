//! The interface between actors and the transport that `remote` implements.

use std::fmt;

use bytes::Bytes;

use crate::actor::call::kind::{CallKind, NO_HANDLER};
use crate::actor::call::message_context::MessageContext;
use crate::actor::call::origin::Origin;
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::error::{AskFault, SendFault};
use crate::actor::reply::Handover;
use crate::base::time::Instant;
use crate::wire::{AlignedBuffer, EncodeError, Encoding, Method, MethodId};

/// Serializes all or part of a message in the receiver's encoding.
pub(crate) type Encode<'a> =
    &'a mut dyn FnMut(&mut AlignedBuffer, Encoding) -> Result<(), EncodeError>;

/// The destination of an outbound call. Write the body, then commit it.
pub trait Outbound {
    /// Writes the body by calling `encode` with the encoding. Nothing is sent before
    /// [`Outbound::commit`].
    ///
    /// # Errors
    /// Fails if the call cannot be sent. `commit` must not be called then.
    fn body(
        &mut self,
        method: &Method,
        fingerprint: u32,
        encode: Encode<'_>,
    ) -> Result<(), SendFault>;

    /// Queues the written call. `pending` receives the outcome, and is `None` for a tell.
    fn commit(&mut self, pending: Option<Box<dyn PendingReply>>);
}

/// A caller waiting for a remote reply.
pub trait PendingReply: Send + Sync {
    /// Completes the ask with the serialized reply or a fault.
    fn complete(self: Box<Self>, outcome: Result<&[u8], AskFault>);

    /// Returns `true` if the caller is known to have stopped waiting.
    fn is_abandoned(&self) -> bool {
        false
    }

    /// Reports a handover of the unsent reply, for deadlock detection.
    #[doc(hidden)]
    #[allow(private_interfaces, reason = "only the runtime implements it")]
    fn passes(&self, _handover: Handover) {}

    /// Returns `true` if the ask failed with a deadlock error, so its message must be skipped.
    #[doc(hidden)]
    fn is_refused(&self) -> bool {
        false
    }
}

/// The destination of the reply to an inbound call.
pub trait ReplySink: Send + Sync {
    /// Sends the reply that `encode` writes.
    fn reply(
        self: Box<Self>,
        encode: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>,
    );

    /// Sends a fault instead of a reply.
    fn fault(self: Box<Self>, fault: AskFault);

    /// Returns `true` if the caller is known to have stopped waiting.
    fn is_abandoned(&self) -> bool {
        false
    }

    /// Reports a handover of the unsent reply, for deadlock detection.
    #[doc(hidden)]
    #[allow(private_interfaces, reason = "only the runtime implements it")]
    fn passes(&self, _handover: Handover) {}

    /// Returns `true` if the ask failed with a deadlock error, so its message must be skipped.
    #[doc(hidden)]
    fn is_refused(&self) -> bool {
        false
    }

    /// Returns `true` if a reply that is `Ok` should be dropped, along with this sink.
    #[doc(hidden)]
    fn wants_only_errors(&self) -> bool {
        false
    }

    /// Passes the actor that an operation has found, which a caller on the same node uses directly.
    #[doc(hidden)]
    fn located(&mut self, _actor: &crate::actor::AnyRef) {}

    /// Reports that the call was skipped because its deadline had passed.
    fn late(self: Box<Self>) {
        self.fault(AskFault::Timeout);
    }
}

/// Calls a closure when a call is answered or dropped.
pub(crate) struct OnDone<F>(pub(crate) F);

impl<F: FnOnce() + Send + Sync> ReplySink for OnDone<F> {
    fn reply(self: Box<Self>, _: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>) {
        self.0();
    }

    fn fault(self: Box<Self>, _: AskFault) {
        self.0();
    }
}

/// A serialized call, which has come from another node or needs a durable actor's gate.
pub struct InboundCall {
    /// The handler's method, if the kind of the call names a handler.
    pub method: MethodId,
    /// The caller's schema fingerprint for the method.
    pub fingerprint: u32,
    /// The arguments. Archived ones are aligned to 16.
    pub body: Bytes,
    /// The encoding of the arguments and the reply.
    pub form: Encoding,
    /// The number of times the call was forwarded between nodes.
    pub hops: u8,
    /// The reply's destination, or `None` for a tell.
    pub sink: Option<Box<dyn ReplySink>>,
    /// The caller's deadline on this node's clock, or `None` for a tell.
    pub(crate) deadline: Option<Instant>,
    pub(crate) when_full: WhenFull,
    /// Any origin in the context is ignored.
    pub(crate) origin: Origin,
    /// Set when the call is decoded for its handler, and not just to be inspected.
    pub(crate) checks_arguments: bool,
    /// The call was made on this node for an `idempotent` handler, so it is sent again if its reply is lost.
    pub(crate) is_idempotent: bool,
    /// The call is a tell of a committed step, whose sender has been told that it is accepted.
    pub(crate) is_committed: bool,
    pub(crate) extras: Option<Box<CallExtras>>,
}

/// How a full mailbox with the backpressure policy treats a remote call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WhenFull {
    /// Fails with `MailboxFull`, because the sender cannot be paused.
    Reject,
    /// Fails with `Backpressure`, so that remoting pauses the sender and delivers it again.
    Report,
    /// Accepts it beyond the capacity.
    Accept,
}

/// The parts that most remote calls do not have.
#[derive(Default)]
pub(crate) struct CallExtras {
    kind: CallKind,
    pub(crate) context: Option<MessageContext>,
    /// Set when an ask reaches the directory of a durable kind.
    budget: Option<TimeBudget>,
    /// Counts toward the sender's backlog until the call is decoded or dropped.
    pub(crate) charges: Vec<Box<dyn std::any::Any + Send + Sync>>,
}

impl InboundCall {
    /// Returns a tell of the service, with a body in the named encoding.
    pub(crate) fn new(kind: CallKind, method: MethodId, body: Bytes) -> Self {
        debug_assert!(kind.names_handler() || method == NO_HANDLER);
        let mut call = Self {
            method,
            fingerprint: 0,
            body,
            form: Encoding::Named,
            hops: 0,
            sink: None,
            deadline: None,
            when_full: WhenFull::Reject,
            origin: Origin::Service,
            checks_arguments: false,
            is_idempotent: false,
            is_committed: false,
            extras: None,
        };
        call.set_kind(kind);
        call
    }

    /// Like [`new`](Self::new), for a call that only runs its handler.
    pub(crate) fn plain(method: MethodId, arguments: Bytes) -> Self {
        Self::new(CallKind::Plain, method, arguments)
    }

    /// Like [`new`](Self::new), for a kind that has neither a handler nor a body.
    pub(crate) fn bare(kind: CallKind) -> Self {
        Self::new(kind, NO_HANDLER, Bytes::new())
    }

    pub(crate) fn with_origin(mut self, origin: Origin) -> Self {
        self.origin = origin;
        self
    }

    pub(crate) fn with_sink(mut self, sink: Option<Box<dyn ReplySink>>) -> Self {
        self.sink = sink;
        self
    }

    /// Returns the plain call that a gate passes to the handler, once it has admitted this one.
    pub(crate) fn for_handler(&self, sink: Option<Box<dyn ReplySink>>) -> Self {
        let call = Self::plain(self.method, self.body.clone());
        call.with_origin(self.origin.clone()).with_sink(sink)
    }
}

impl InboundCall {
    #[inline]
    pub(crate) fn kind(&self) -> &CallKind {
        match &self.extras {
            Some(extras) => &extras.kind,
            None => &CallKind::Plain,
        }
    }

    /// Gives a plain call its kind. Only a call that is not plain needs an allocation for it.
    pub(crate) fn set_kind(&mut self, kind: CallKind) {
        debug_assert_eq!(*self.kind(), CallKind::Plain);
        if kind != CallKind::Plain {
            self.extras.get_or_insert_default().kind = kind;
        }
    }

    /// Makes the call a plain one if its key is derived from the request of a hand-written route. A sender adds such a
    /// key also if it does not know whether the recipient is durable, or whether its handler writes.
    pub(in crate::actor) fn drop_route_key(&mut self) {
        if let Some(extras) = &mut self.extras
            && matches!(&extras.kind, CallKind::Keyed(key) if key.attempt.is_some())
        {
            extras.kind = CallKind::Plain;
        }
    }

    pub(crate) fn context(&self) -> Option<MessageContext> {
        self.extras.as_ref()?.context.clone()
    }

    /// Returns `true` if the checks of the arguments' types must run. A member's own call is not checked,
    /// because it can carry a value that was stored before a check became stricter.
    pub(crate) fn is_from_outside(&self) -> bool {
        self.origin.is_peer()
    }

    /// Returns the context for the decoded message. See [`Origin::attach`].
    pub(crate) fn context_with_origin(&self, checks_caller: bool) -> Option<MessageContext> {
        self.origin.clone().attach(self.context(), checks_caller)
    }

    /// Returns the call as a plain tell without a context, or `None` if it has no arguments.
    pub(in crate::actor) fn copy_of_arguments(&self) -> Option<Self> {
        if !self.kind().has_arguments() {
            return None;
        }
        let mut copy = Self::plain(self.method, self.body.clone());
        copy.fingerprint = self.fingerprint;
        copy.form = self.form;
        Some(copy)
    }

    pub(crate) fn budget(&self) -> Option<TimeBudget> {
        self.extras.as_ref()?.budget
    }

    /// Starts to count the time that the call waits on this node, if it has a deadline.
    #[cfg(feature = "cluster")]
    pub(crate) fn start_budget(&mut self) -> Option<TimeBudget> {
        let deadline = self.deadline?;
        let extras = &mut **self.extras.get_or_insert_default();
        let new = || TimeBudget::until(deadline).in_context(extras.context.as_ref());
        Some(*extras.budget.get_or_insert_with(new))
    }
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
