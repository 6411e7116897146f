//! The interface between actors and the transport that `remote` implements.

use std::fmt;

use bytes::{Buf, Bytes};

use crate::actor::call::message_context::MessageContext;
use crate::actor::call::origin::Origin;
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::error::{AskFault, SendFault};
use crate::actor::reply::Handover;
use crate::base::time::Instant;
use crate::wire::{AlignedBuffer, EncodeError, Encoding, Method, MethodId};

/// The method of calls that a durable actor unwraps, such as those with an idempotency key.
pub(crate) const ENVELOPE: MethodId = MethodId::of("akt.durable.envelope");
/// Takes the place of a handler in the envelope that asks the call hook about reading a grain's events.
#[cfg(any(feature = "cluster", feature = "persistence"))]
pub(crate) const READ_EVENTS: MethodId = MethodId::of("akt.events");
/// The method of a call that subscribes to a grain's changes or broadcasts.
#[cfg(any(feature = "cluster", feature = "persistence"))]
pub(crate) const SUBSCRIBE: MethodId = MethodId::of("akt.live.subscribe");
/// Marks a subscription or a view's read. Both use the named encoding, which has no other use for a
/// fingerprint.
#[cfg(feature = "cluster")]
pub(crate) const SUBSCRIBER_FINGERPRINT: u32 = u32::MAX;
/// The first byte of an envelope with an idempotency key. The call's method follows.
pub(crate) const KEYED: u8 = 0;
/// The first byte of an envelope whose call is part of a transaction. The method follows here too.
pub(crate) const TRANSACTION: u8 = 5;
/// The first byte of the envelope that makes a grain read its due records.
#[cfg(feature = "persistence")]
pub(crate) const WAKE: u8 = 1;
/// The first byte of the envelope of a reminder or durable send.
pub(crate) const DUE: u8 = 2;
/// The first byte of the envelope with a durable task's report.
#[cfg(feature = "persistence")]
pub(crate) const TASK: u8 = 6;
/// The first byte of the envelope that makes a grain erase dropped fields.
#[cfg(feature = "persistence")]
pub(crate) const ERASE_DROPPED: u8 = 7;
/// The only byte of the envelope that makes a grain save its state.
#[cfg(feature = "persistence")]
pub(crate) const SAVE: u8 = 8;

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

/// A call from another node, not decoded yet.
pub struct InboundCall {
    /// The method.
    pub method: MethodId,
    /// The caller's schema fingerprint for the method.
    pub fingerprint: u32,
    /// The arguments, aligned to 16.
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
    pub(crate) extras: Option<Box<CallExtras>>,
}

/// How a full mailbox with the backpressure policy treats a remote call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(not(feature = "remote"), allow(dead_code))]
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
#[cfg_attr(not(feature = "remote"), allow(dead_code))]
pub(crate) struct CallExtras {
    pub(crate) context: Option<MessageContext>,
    /// Set when an ask reaches the directory of a durable kind.
    budget: Option<TimeBudget>,
    /// Counts toward the sender's backlog until the call is decoded or dropped.
    pub(crate) charges: Vec<Box<dyn std::any::Any + Send + Sync>>,
}

impl InboundCall {
    pub(crate) fn context(&self) -> Option<MessageContext> {
        self.extras.as_ref()?.context.clone()
    }

    /// Returns `true` if the checks of the arguments' types must run. A member's own call is not checked,
    /// because it can carry a value that was stored before a check became stricter.
    pub(crate) fn is_from_outside(&self) -> bool {
        self.origin.is_peer()
    }

    #[cfg(feature = "persistence")]
    pub(crate) fn with_origin(mut self, origin: Origin) -> Self {
        self.origin = origin;
        self
    }

    /// Returns the context for the decoded message. See [`Origin::attach`].
    pub(crate) fn context_with_origin(&self, checks_caller: bool) -> Option<MessageContext> {
        self.origin.clone().attach(self.context(), checks_caller)
    }

    /// Returns the method of the call inside, if this is the envelope of an idempotency key or of a
    /// transaction.
    pub(crate) fn keyed_method(&self) -> Option<MethodId> {
        let (tag, rest) = self.body.split_first()?;
        let has_call = matches!(*tag, KEYED | TRANSACTION);
        let method = rest
            .first_chunk()
            .filter(|_| self.is_envelope() && has_call)?;
        Some(MethodId(u32::from_be_bytes(*method)))
    }

    #[cfg(any(feature = "cluster", feature = "persistence"))]
    pub(crate) fn is_subscription(&self) -> bool {
        self.method == SUBSCRIBE
    }

    #[cfg(all(feature = "cluster", feature = "persistence"))]
    pub(crate) fn is_from_subscriber(&self) -> bool {
        self.form == Encoding::Named && self.fingerprint == SUBSCRIBER_FINGERPRINT
    }

    pub(crate) fn is_envelope(&self) -> bool {
        self.method == ENVELOPE
    }

    #[cfg(feature = "persistence")]
    pub(crate) fn is_wake(&self) -> bool {
        self.is_envelope() && self.body.first() == Some(&WAKE)
    }

    #[cfg(feature = "persistence")]
    pub(crate) fn is_task_report(&self) -> bool {
        self.is_envelope() && self.body.first() == Some(&TASK)
    }

    pub(crate) fn is_due(&self) -> bool {
        self.is_envelope() && self.body.first() == Some(&DUE)
    }

    pub(crate) fn is_transaction(&self) -> bool {
        self.is_envelope() && self.body.first() == Some(&TRANSACTION)
    }

    /// Returns the call as a tell without a context, or the call inside the envelope of an
    /// idempotency key or a transaction. Returns `None` for any other.
    pub(in crate::actor) fn copy_of_arguments(&self) -> Option<Self> {
        let mut copy = Self {
            method: self.method,
            fingerprint: self.fingerprint,
            body: self.body.clone(),
            form: self.form,
            hops: 0,
            sink: None,
            deadline: None,
            when_full: WhenFull::Reject,
            origin: Origin::Unknown,
            checks_arguments: false,
            extras: None,
        };
        if self.is_envelope() {
            copy.method = self.keyed_method()?;
            copy.body = self.body.slice_ref(self.arguments()?);
        }
        Some(copy)
    }

    /// Returns the end of the body that holds a handler's arguments, or `None` for an envelope without a call.
    pub(crate) fn arguments(&self) -> Option<&[u8]> {
        if !self.is_envelope() {
            return Some(&self.body);
        }
        self.keyed_method()?;
        // After the tag and the method come the lengths of the key and of a transaction's plan,
        // then those two, and then the arguments.
        let mut rest = self.body.get(1 + size_of::<u32>()..)?;
        let mut skipped = usize::from(rest.try_get_u16().ok()?);
        if self.is_transaction() {
            skipped = skipped.checked_add(rest.try_get_u32().ok()?.try_into().ok()?)?;
        }
        rest.get(skipped..)
    }

    #[cfg_attr(not(feature = "persistence"), allow(dead_code))]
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
