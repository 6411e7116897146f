//! The core actor traits. The macros implement them, but they can also be implemented manually.

use std::any::Any;
use std::fmt;

use crate::actor::call::caller::CallInfo;
use crate::actor::call::deferred_send::DeferredSend;
use crate::actor::call::message_context::MessageContext;
use crate::actor::cell::{HookSlot, Slot, Step};
use crate::actor::context::Ctx;
use crate::actor::error::StartError;
use crate::actor::mailbox::kind::MailboxKind;
use crate::actor::message::Signal;
use crate::actor::options::{BehaviorState, HandlerOptions, Passivation, Requirement};
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::remoting::codec::{RemoteYes, Remoting, WireProtocol};
use crate::actor::remoting::transport::InboundCall;
use crate::actor::step::Durability;
use crate::actor::step::ticket::Ticket;

/// The settings declared by `#[actor]` or `#[grain]`.
///
/// Only [`Actor`] requires `Send`, so that rustc reports a violation once.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not declared as an actor",
    label = "needs `#[actor]` on the struct",
    note = "add `#[actor]` to the struct; this also declares the reference type, such as \
            `AccountRef` for `Account`"
)]
pub trait ActorSpec: Sized + 'static {
    /// Whether the actor can be reached from other nodes.
    type Remoting: Remoting;
    /// The stable name from which the wire ID is derived.
    const NAME: &'static str;
    /// The wire name of every instantiation of a generic actor, set by the `exact_name` option.
    #[doc(hidden)]
    const EXACT_NAME: Option<&'static str> = None;
    /// The error type for `ctx.fail(error)`, set by `#[actor(fails = E)]`. Defaults to
    /// [`Infallible`](std::convert::Infallible).
    type Fault: std::error::Error + Send + Sync + 'static;
    /// The behavior states, or [`NoStates`](crate::actor::NoStates).
    type State: BehaviorState;
    /// The default mailbox.
    const MAILBOX: MailboxKind;
    /// The default stash capacity.
    const STASH: usize = crate::base::limits::STASH;
    /// The combined limit on pipes, requests and deferred replies in flight.
    const IN_FLIGHT: u32 = crate::base::limits::IN_FLIGHT;
    /// The default passivation policy.
    const PASSIVATION: Passivation = Passivation::Never;

    /// The maximum size of a handler's future, in bytes.
    const MAX_FUTURE: usize = usize::MAX;
    /// Set by the `durable` option.
    #[doc(hidden)]
    const DURABILITY: Option<Durability<Self>> = None;

    /// Returns the dependencies declared by `#[actor(requires(…))]`.
    #[must_use]
    fn requires() -> Vec<Requirement> {
        Vec::new()
    }
}

/// The reference that `#[actor]` generates: a newtype around [`ActorRef`] with the actor's methods.
pub trait TypedRef: Clone + Send + Sync + 'static {
    /// The messages that the actor takes.
    type Protocol: Protocol;

    /// Wraps an untyped reference.
    fn from_actor_ref(actor_ref: ActorRef<Self::Protocol>) -> Self;

    /// The reference inside.
    fn as_actor_ref(&self) -> &ActorRef<Self::Protocol>;
}

/// Maps a reference type to its actor. Implemented by `#[actor]`.
///
/// Generated code reads an actor's settings through its reference type, so a missing `#[actor]`
/// causes one error instead of one per setting.
pub trait DeclaredRef {
    /// The actor.
    type Actor: ActorSpec;
    /// The codec that serializes the reference.
    type Codec;
}

/// The bound that generated code uses to require a remote actor.
///
/// rustc rejects an unsatisfied bound that has no generic parameters. With the lifetime, it only
/// disables the implementation.
#[diagnostic::on_unimplemented(
    message = "this reference cannot be sent between nodes",
    label = "its actor or protocol is not `remote`",
    note = "add `#[actor(remote)]` to the actor's struct, or `#[protocol(remote)]` to the \
            protocol's trait"
)]
pub trait Crosses<'a> {}

impl Crosses<'_> for RemoteYes {}

/// The closed set of an actor's messages. Implemented by `#[handlers]`.
///
/// Only [`Actor::Protocol`] requires `Send`, so that rustc reports a violation once.
pub trait Protocol: Sized + 'static {
    /// Whether a handler has options that change how its messages are treated.
    #[doc(hidden)]
    const MANNERS: bool = false;
    /// Whether these are the messages of a protocol, which the actor behind the reference treats as
    /// its own.
    #[doc(hidden)]
    const DECLARED: bool = false;

    /// Default ask timeouts in milliseconds, by handler name. Used by callers that lack the actor's
    /// message type and so cannot use [`manner`](Self::manner).
    #[doc(hidden)]
    const TIMEOUTS: &'static [(&'static str, u32)] = &[];

    /// Whether the actor has a call hook or reads its caller. Each local message then carries its origin.
    #[doc(hidden)]
    const CHECKS_CALLER: bool = false;

    /// Whether the actor lacks an abort hook, although an aborted handler may have changed a cache.
    #[doc(hidden)]
    const NEEDS_ABORT_HOOK: bool = false;

    /// The fields that a handler may change before it returns an `Err`. `None` stands for all fields.
    #[doc(hidden)]
    const UNDONE_FIELDS: Option<&'static [&'static str]> = Some(&[]);

    /// Whether any handler is marked `inline`.
    #[doc(hidden)]
    const INLINE: bool = false;

    /// Returns `true` if the caller may run the message's handler itself.
    #[doc(hidden)]
    fn is_inline(&self) -> bool {
        false
    }

    /// Returns `true` if the message's handler is synchronous, and replies by returning.
    #[doc(hidden)]
    fn is_immediate(&self) -> bool {
        false
    }

    /// Returns the options of the message's handler.
    #[doc(hidden)]
    fn manner(&self) -> HandlerOptions {
        HandlerOptions::PLAIN
    }

    /// Returns `true` if this is a signal, a remote call or a message with a context.
    #[doc(hidden)]
    fn is_special(&self) -> bool {
        self.signal().is_some()
    }

    /// Attaches a context. A protocol that cannot store one drops it.
    #[must_use]
    #[doc(hidden)]
    fn carry(self, context: Box<MessageContext>) -> Self {
        drop(context);
        self
    }

    /// Detaches the context.
    ///
    /// # Errors
    /// Returns the message if it has no context.
    #[doc(hidden)]
    fn uncarry(self) -> Result<(Self, Box<MessageContext>), Self> {
        Err(self)
    }

    /// Clones the message for another recipient, if all arguments can be cloned. The caller gets
    /// the first successful reply, or the last failure if all fail.
    #[doc(hidden)]
    fn duplicate(&mut self) -> Option<Self> {
        None
    }

    /// Returns `true` if the ask failed with [`Deadlock`](crate::actor::AskError::Deadlock), so the
    /// message must be skipped.
    #[doc(hidden)]
    fn is_refused(&self) -> bool {
        false
    }

    /// Returns `true` if the message has a reply that a caller may wait for.
    #[doc(hidden)]
    fn is_ask(&self) -> bool {
        false
    }

    /// Prepares the message to be sent later, when the state of its durable sender is committed.
    /// Implement it as `Ok(DeferredSend::new(target, self))`.
    ///
    /// # Errors
    /// The default returns the message, so tells from durable actors fail.
    #[doc(hidden)]
    fn defer(self, target: &ActorRef<Self>) -> Result<DeferredSend, Self> {
        let _ = target;
        Err(self)
    }

    /// Makes the message's reply wait for a durable step.
    #[doc(hidden)]
    fn gate_reply(&mut self, ticket: &Ticket) {
        let _ = ticket;
    }

    /// Returns the message's reply, if its handler's error is a wire type, which may hold a failure.
    #[doc(hidden)]
    fn failing_reply(&mut self) -> Option<&mut dyn super::FailingReply> {
        None
    }

    /// Returns `true` if the message's handler takes `&self`.
    #[doc(hidden)]
    fn is_read_only(&self) -> bool {
        false
    }

    /// Returns `true` if the message's handler takes `&self`, but can write through `&mut Ctx`.
    #[doc(hidden)]
    fn takes_mutable_context(&self) -> bool {
        false
    }

    /// Returns `true` if the message's handler takes `&self`, waits, and can reach other actors through its context.
    #[doc(hidden)]
    fn reads_with_context(&self) -> bool {
        false
    }

    /// Returns `true` if the message's handler is marked `commit_on_error`.
    #[doc(hidden)]
    fn commits_on_error(&self) -> bool {
        false
    }

    /// Returns `true` if the message's handler is marked `idempotent`.
    #[doc(hidden)]
    fn is_idempotent(&self) -> bool {
        false
    }

    /// Returns `true` if the message's reply is a `Streaming`.
    #[doc(hidden)]
    fn replies_with_stream(&self) -> bool {
        false
    }

    /// Returns `true` if the message's handler can change neither its actor nor the store.
    #[doc(hidden)]
    fn only_reads(&self) -> bool {
        self.is_read_only() && !self.takes_mutable_context()
    }

    /// The method that this message calls, for logs and dead letters.
    fn method(&self) -> &'static str;

    /// Formats the arguments, except redacted ones.
    ///
    /// # Errors
    /// Propagates formatter errors.
    fn show(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let _ = f;
        Ok(())
    }

    /// Formats the arguments that have `#[traced]`, for the handler's span.
    #[doc(hidden)]
    fn show_traced(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let _ = f;
        Ok(())
    }

    /// Returns the argument with this name, for tests and custom mailboxes.
    fn argument(&self, name: &str) -> Option<&dyn Any> {
        let _ = name;
        None
    }

    /// If `reference` is the generated reference of this protocol, returns the `ActorRef` or
    /// `NarrowRef` inside it.
    #[doc(hidden)]
    fn inner_reference(reference: &dyn Any) -> Option<&dyn Any> {
        let _ = reference;
        None
    }

    /// Wraps a runtime signal.
    #[doc(hidden)]
    fn from_signal(signal: Signal) -> Self;

    /// The signal inside, if the message is one.
    #[doc(hidden)]
    fn signal(&self) -> Option<&Signal>;

    /// Wraps a call from another node, to be decoded in the actor's turn.
    #[doc(hidden)]
    fn from_inbound(call: Box<InboundCall>) -> Self;

    /// Extracts an unhandled remote call so that it can be forwarded.
    ///
    /// # Errors
    /// Returns `self` if it is not a remote call.
    #[doc(hidden)]
    fn into_inbound(self) -> Result<Box<InboundCall>, Self>;
}

/// An actor: state with handlers. Implemented by `#[handlers]`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not an actor with handlers",
    label = "has no handlers",
    note = "write `#[handlers] impl {Self} {{ … }}`; the block may be empty",
    note = "if this is a reference type, use the actor type: `Account` instead of `AccountRef`"
)]
// rustc quotes the `Send` line, with its hint, when a state is not `Send`. rustfmt would remove the
// hint.
#[rustfmt::skip]
pub trait Actor: ActorSpec
where
    Self: Send, // actors move between threads: use `Arc` instead of `Rc`, and keep thread-bound values outside
{
    /// The messages of this actor.
    type Protocol: WireProtocol + Send;
    /// The typed reference: `AccountRef` for `Account`.
    type Ref: TypedRef<Protocol = Self::Protocol>;
    /// Whether the actor accepts every message in every state. Only test doubles do.
    #[doc(hidden)]
    const TAKES_ALL: bool = false;
    /// Whether there is a start hook.
    #[doc(hidden)]
    const HAS_START: bool = false;
    /// Whether there is a `started` hook.
    #[doc(hidden)]
    const HAS_STARTED: bool = false;
    /// Whether there is a stop hook.
    #[doc(hidden)]
    const HAS_STOP: bool = false;
    /// Whether there is a restart hook.
    #[doc(hidden)]
    const HAS_RESTART: bool = false;
    /// Whether there is a passivation hook.
    #[doc(hidden)]
    const HAS_PASSIVATE: bool = false;
    /// Whether there is a state change hook.
    #[doc(hidden)]
    const HAS_STATE_CHANGE: bool = false;
    /// Whether there is an abort hook.
    #[doc(hidden)]
    const HAS_ABORT: bool = false;
    /// Whether there is a call hook.
    #[doc(hidden)]
    const HAS_CALL: bool = false;
    /// The size in bytes of each async handler's future, by handler name.
    #[doc(hidden)]
    const FUTURES: &'static [(&'static str, usize)] = &[];
    /// The handlers marked `#[handler(boxed)]`.
    #[doc(hidden)]
    const BOXED: &'static [&'static str] = &[];

    /// Handles one message: at once, or by a future in `slot`.
    #[doc(hidden)]
    fn dispatch<'a>(
        &'a mut self,
        message: Self::Protocol,
        ctx: &'a mut Ctx<Self>,
        slot: Slot<'a>,
    ) -> Step<'a>;

    /// Runs the call hook, which returns `false` to refuse the call.
    #[doc(hidden)]
    fn __permits_call(&self, call: &CallInfo, ctx: &Ctx<Self>) -> bool {
        let _ = (call, ctx);
        true
    }

    /// Runs the start hook.
    #[doc(hidden)]
    fn start<'a>(&'a mut self, ctx: &'a mut Ctx<Self>, slot: HookSlot<'a>) -> Step<'a> {
        let _ = ctx;
        slot.done(Ok(()))
    }

    /// Runs the `started` hook, once the actor can be looked up.
    #[doc(hidden)]
    fn started<'a>(&'a mut self, ctx: &'a mut Ctx<Self>, slot: HookSlot<'a>) -> Step<'a> {
        let _ = ctx;
        slot.done(Ok(()))
    }

    /// Runs the stop hook.
    #[doc(hidden)]
    fn stop<'a>(&'a mut self, ctx: &'a mut Ctx<Self>, slot: HookSlot<'a>) -> Step<'a> {
        let _ = ctx;
        slot.done(Ok(()))
    }

    /// Runs the restart, passivation, state change or abort hook.
    #[doc(hidden)]
    fn moment<'a>(
        &'a mut self,
        moment: HookEvent<Self::State>,
        ctx: &'a mut Ctx<Self>,
        slot: HookSlot<'a>,
    ) -> Step<'a> {
        let _ = (moment, ctx);
        slot.done(Ok(()))
    }
}

/// Gives a reference the message type of an [`Actor`] without requiring its other bounds.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not an actor with handlers",
    label = "write `#[handlers]` on its `impl` block",
    note = "write `#[handlers] impl {Self} {{ … }}`; the block may be empty"
)]
pub trait Handles {
    /// The messages of this actor.
    type Protocol;
}

#[diagnostic::do_not_recommend]
impl<A: Actor> Handles for A {
    type Protocol = A::Protocol;
}

/// An [`Actor`] with reference type `R`. Gates items that exist only if there are handlers.
///
/// The lifetime works as in [`Crosses`]; missing handlers are reported elsewhere.
pub trait HasHandlers<'a, R>: Actor<Ref = R> {}

impl<A: Actor> HasHandlers<'_, A::Ref> for A {}

/// An event that triggers a hook between start and stop.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum HookEvent<S> {
    /// The actor's state is about to be replaced by a restart.
    Restart,
    /// The actor is being passivated.
    Passivate,
    /// The behavior changed from the given state.
    StateChange(S),
    /// A transaction was aborted after the actor had run its handler.
    Abort,
}

/// The return type of a start or stop hook: `()` or a `Result`.
#[diagnostic::on_unimplemented(
    message = "a hook cannot return `{Self}`",
    label = "return nothing or a `Result<(), E>`",
    note = "`E` may be any type that converts to `Box<dyn Error + Send + Sync>`"
)]
pub trait HookResult {
    /// Converts the value to a `Result`.
    ///
    /// # Errors
    /// Returns the contained error.
    fn into_result(self) -> Result<(), StartError>;
}

impl HookResult for () {
    fn into_result(self) -> Result<(), StartError> {
        Ok(())
    }
}

impl<E: HookError> HookResult for Result<(), E> {
    fn into_result(self) -> Result<(), StartError> {
        self.map_err(HookError::into_start_error)
    }
}

/// The error type of a start or stop hook: any error, or [`StartError`].
#[diagnostic::on_unimplemented(
    message = "a hook cannot fail with `{Self}`",
    label = "`{Self}` does not convert to `Box<dyn Error + Send + Sync>`",
    note = "implement `std::error::Error` for it, or return `Result<(), StartError>`"
)]
pub trait HookError {
    /// Converts the error to a `StartError`.
    fn into_start_error(self) -> StartError;
}

// Reports a missing `Error` implementation with this trait's diagnostic.
#[diagnostic::do_not_recommend]
impl<E: Into<StartError>> HookError for E {
    fn into_start_error(self) -> StartError {
        self.into()
    }
}

/// The context argument of a handler or hook of `A`, typed or untyped.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not the context of this actor",
    label = "not the context of `{A}`",
    note = "write `&mut Ctx<Self>`, or `&mut Ctx` where the actor's own reference is not needed"
)]
pub trait ContextOf<A> {
    /// The context, for a handler that takes it by `&mut`.
    fn lent_mut(ctx: &mut Ctx<A>) -> &mut Self;

    /// The context, for a handler that takes it by `&`.
    fn lent(ctx: &Ctx<A>) -> &Self;
}

impl<A> ContextOf<A> for Ctx<A> {
    fn lent_mut(ctx: &mut Self) -> &mut Self {
        ctx
    }

    fn lent(ctx: &Self) -> &Self {
        ctx
    }
}

impl<A: Actor> ContextOf<A> for Ctx {
    fn lent_mut(ctx: &mut Ctx<A>) -> &mut Self {
        ctx.untyped_mut()
    }

    fn lent(ctx: &Ctx<A>) -> &Self {
        ctx.untyped()
    }
}

/// The parts of a handler's `Result`, also behind an alias such as `io::Result<T>`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is named `Result` but is not `std::result::Result`",
    label = "expected the standard `Result`",
    note = "the macro recognizes `Result` by name: import this type under another name, as in \
            `use crate::Result as Outcome`, or use `std::result::Result`"
)]
pub trait ResultParts {
    /// The success type.
    type Ok;
    /// The error type.
    type Err;

    /// Converts the value to a `Result`.
    ///
    /// # Errors
    /// Returns the contained error.
    fn into_result(self) -> Result<Self::Ok, Self::Err>;
}

#[allow(
    clippy::use_self,
    reason = "the result is not the implementing type, though it is spelled the same"
)]
impl<T, E> ResultParts for Result<T, E> {
    type Ok = T;
    type Err = E;

    fn into_result(self) -> Result<T, E> {
        self
    }
}
