//! Type-erased messages, which let the engine be compiled once for all actor types.
//!
//! A type-erased message is stored as an `Option<P>`. The option is on the stack unless the
//! message is deferred, and is empty once the message has been handled or dropped.

use std::any::Any;
use std::fmt;

use crate::actor::call::message_context::{MessageContext, is_set};
use crate::actor::call::origin::Origin;
use crate::actor::error::{SendFault, Unsent};
use crate::actor::message::Signal;
use crate::actor::options::HandlerOptions;
use crate::actor::remoting::codec::{RejectedCall, WireProtocol};
use crate::actor::remoting::transport::InboundCall;
use crate::base::panic::contain;

/// The operations of [`Protocol`](crate::actor::Protocol) that the engine needs.
pub(crate) trait AnyMessage: Any + Send {
    fn method(&self) -> &'static str;

    fn options(&self) -> HandlerOptions;

    fn argument(&self, name: &str) -> Option<&dyn Any>;

    fn signal(&self) -> Option<&Signal>;

    fn is_special(&self) -> bool;

    fn is_refused(&self) -> bool;

    fn is_ask(&self) -> bool;

    fn show_traced(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result;

    fn take_context(&mut self) -> Option<Box<MessageContext>>;

    fn set_context(&mut self, context: Box<MessageContext>);

    /// Takes the message out if it is an undecoded remote call.
    fn take_inbound(&mut self) -> Option<Box<InboundCall>>;

    /// Replaces the message with an undecoded remote call.
    fn set_inbound(&mut self, call: Box<InboundCall>);

    /// Replaces the message with a decoded remote call.
    fn decode(&mut self, call: InboundCall) -> Result<(), RejectedCall>;

    /// Drops the message.
    fn clear(&mut self);

    /// Moves the message to the heap.
    fn boxed(&mut self) -> Box<dyn AnyMessage>;

    /// Reverses [`boxed`](Self::boxed).
    #[cfg(feature = "cluster")]
    fn put_back(&mut self, boxed: &mut dyn AnyMessage);

    #[cfg(feature = "cluster")]
    fn is_read_only(&self) -> bool;

    #[cfg(feature = "remote")]
    fn protocol_name(&self) -> crate::actor::WireName;

    #[cfg(feature = "remote")]
    fn protocol_methods(&self) -> Vec<crate::actor::MethodInfo>;

    #[cfg(feature = "remote")]
    fn private_methods(&self) -> &'static [crate::actor::PrivateMethod];

    /// Serializes the message as a call, or leaves it in place.
    #[cfg(feature = "remote")]
    fn encode(&mut self, out: &mut dyn crate::actor::Outbound) -> Result<(), SendFault>;
}

#[cold]
fn missing() -> ! {
    unreachable!("invariant: a message has its cell's protocol and is taken only once")
}

/// Returns the message in `slot`.
#[inline]
pub(crate) fn take<P>(slot: &mut Option<P>) -> P {
    match slot.take() {
        Some(message) => message,
        None => missing(),
    }
}

#[inline]
fn peek<P>(slot: &Option<P>) -> &P {
    match slot {
        Some(message) => message,
        None => missing(),
    }
}

/// Returns a rejected message along with the fault.
#[inline]
pub(crate) fn with_message<P>(
    result: Result<(), SendFault>,
    slot: &mut Option<P>,
) -> Result<(), Unsent<P>> {
    match result {
        Ok(()) => Ok(()),
        Err(fault) => Err(Unsent {
            fault,
            message: take(slot),
        }),
    }
}

/// Reverses [`with_message`].
#[cfg(feature = "remote")]
#[inline]
pub(crate) fn without_message<P>(
    result: Result<(), Unsent<P>>,
    slot: &mut Option<P>,
) -> Result<(), SendFault> {
    let Err(unsent) = result else {
        return Ok(());
    };
    *slot = Some(unsent.message);
    Err(unsent.fault)
}

/// Restores the type of an erased message.
#[inline]
pub(crate) fn downcast<P: 'static>(message: &mut dyn Any) -> &mut Option<P> {
    match message.downcast_mut() {
        Some(slot) => slot,
        None => missing(),
    }
}

impl<P: WireProtocol + Send> AnyMessage for Option<P> {
    fn method(&self) -> &'static str {
        peek(self).method()
    }

    fn options(&self) -> HandlerOptions {
        peek(self).manner()
    }

    fn argument(&self, name: &str) -> Option<&dyn Any> {
        peek(self).argument(name)
    }

    fn signal(&self) -> Option<&Signal> {
        peek(self).signal()
    }

    fn is_special(&self) -> bool {
        peek(self).is_special()
    }

    fn is_refused(&self) -> bool {
        peek(self).is_refused()
    }

    fn is_ask(&self) -> bool {
        peek(self).is_ask()
    }

    fn show_traced(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        peek(self).show_traced(f)
    }

    fn take_context(&mut self) -> Option<Box<MessageContext>> {
        let (message, context) = match take(self).uncarry() {
            Ok((message, context)) => (message, Some(context)),
            Err(message) => (message, None),
        };
        *self = Some(message);
        context
    }

    fn set_context(&mut self, context: Box<MessageContext>) {
        *self = Some(take(self).carry(context));
    }

    fn take_inbound(&mut self) -> Option<Box<InboundCall>> {
        match take(self).into_inbound() {
            Ok(call) => Some(call),
            Err(message) => {
                *self = Some(message);
                None
            }
        }
    }

    fn set_inbound(&mut self, call: Box<InboundCall>) {
        *self = Some(P::from_inbound(call));
    }

    fn decode(&mut self, call: InboundCall) -> Result<(), RejectedCall> {
        *self = Some(P::decode(call)?);
        Ok(())
    }

    fn clear(&mut self) {
        drop(self.take());
    }

    fn boxed(&mut self) -> Box<dyn AnyMessage> {
        Box::new(self.take())
    }

    #[cfg(feature = "cluster")]
    fn put_back(&mut self, boxed: &mut dyn AnyMessage) {
        *self = downcast(boxed).take();
    }

    #[cfg(feature = "cluster")]
    fn is_read_only(&self) -> bool {
        peek(self).is_read_only()
    }

    #[cfg(feature = "remote")]
    fn protocol_name(&self) -> crate::actor::WireName {
        P::name()
    }

    #[cfg(feature = "remote")]
    fn protocol_methods(&self) -> Vec<crate::actor::MethodInfo> {
        P::methods()
    }

    #[cfg(feature = "remote")]
    fn private_methods(&self) -> &'static [crate::actor::PrivateMethod] {
        P::PRIVATE
    }

    #[cfg(feature = "remote")]
    fn encode(&mut self, out: &mut dyn crate::actor::Outbound) -> Result<(), SendFault> {
        // The constant keeps the encoders from being compiled for local actors.
        if const { !<P::Remoting as crate::actor::remoting::codec::Remoting>::REMOTE } {
            return Err(SendFault::LocalOnly);
        }
        without_message(take(self).encode(out), self)
    }
}

impl dyn AnyMessage {
    /// Drops the message, and contains a panic in a user's destructor.
    pub(crate) fn discard(&mut self) {
        contain(|| self.clear());
    }

    /// Calls `inspect` with the message that a context wraps, or else with this one.
    pub(in crate::actor) fn without_context<R>(
        &mut self,
        inspect: impl FnOnce(&mut Self) -> R,
    ) -> R {
        let context = self.take_context();
        let result = inspect(self);
        if let Some(context) = context {
            self.set_context(context);
        }
        result
    }

    /// Returns `true` for a serialized call that has not been decoded.
    pub(super) fn is_encoded(&mut self) -> bool {
        self.without_context(|message| {
            let Some(call) = message.take_inbound() else {
                return false;
            };
            message.set_inbound(call);
            true
        })
    }

    /// Returns `true` for the placeholder of a reminder or durable send.
    pub(super) fn is_stored_call(&mut self) -> bool {
        self.without_context(|message| {
            message.take_inbound().is_some_and(|call| {
                let is_stored = call.kind().is_stored();
                message.set_inbound(call);
                is_stored
            })
        })
    }

    /// Attaches the thread's context, unless the message already has one. If the recipient `checks_caller`, the
    /// context has the origin.
    #[inline]
    pub(crate) fn inherit_context(&mut self, checks_caller: bool) {
        if checks_caller || is_set() {
            self.attach_context(checks_caller);
        }
    }

    fn attach_context(&mut self, checks_caller: bool) {
        let context = self.take_context().or_else(|| {
            // A serialized call has its own origin.
            let needs_origin = checks_caller && self.serialized_origin().is_none();
            MessageContext::for_message(needs_origin).map(Box::new)
        });
        if let Some(context) = context {
            self.set_context(context);
        }
    }

    /// Returns the origin of an undecoded call that no context wraps.
    pub(super) fn serialized_origin(&mut self) -> Option<Origin> {
        let call = self.take_inbound()?;
        let origin = call.origin.clone();
        self.set_inbound(call);
        Some(origin)
    }
}

/// Formats the arguments that a span records.
impl fmt::Display for dyn AnyMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.show_traced(f)
    }
}
