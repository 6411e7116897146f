//! References narrowed to a protocol.
//!
//! `#[protocol]` implements [`Contract`] for `dyn Trait`, with a message type and a reference type.
//! `#[handlers(Ledger)]` generates [`Implements`], which maps each protocol message to one of the
//! actor's.
//!
//! A narrowed reference is an [`ActorRef`] whose target translates messages on the sender's thread
//! and forwards them to the actor's own reference. This costs one indirect call per message and no
//! allocation. The usual call guarantees apply, and the actor's own references are unaffected.

use std::any::Any;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::marker::PhantomData;
use std::sync::Arc;

use futures_util::future::BoxFuture;

use crate::actor::call::ask::Call;
use crate::actor::call::timeouts::Timeouts;
use crate::actor::context::{Ctx, NotLocal};
use crate::actor::error::Unsent;
use crate::actor::message::Terminated;
use crate::actor::options::HandlerOptions;
use crate::actor::path::ActorPath;
use crate::actor::protocol::grain::DeclaredGrain;
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::refs::address::Address;
use crate::actor::refs::any::AnyRef;
use crate::actor::refs::target::Activations;
use crate::actor::refs::target::{OptionsSource, RefTarget, StopKind, Waiting};
use crate::actor::remoting::codec::WireProtocol;
use crate::actor::reply::Reply;
use crate::actor::traits::Protocol;
use crate::wire::{Method, Offered};

/// The message and reference types of a protocol. Implemented for `dyn Ledger` by `#[protocol]`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not declared as a protocol",
    label = "needs `#[protocol]` on the trait",
    note = "add `#[protocol]` to the trait; this also declares the reference type, such as \
            `LedgerRef` for `Ledger`"
)]
pub trait Contract: 'static {
    /// A message for each method.
    type Messages: WireProtocol;
    /// The reference with the methods: `LedgerRef` for `dyn Ledger`.
    type Ref: ContractRef<Contract = Self>;
    /// The stable name.
    const NAME: &'static str;
    /// The methods that can be called from other nodes, in source order.
    const METHODS: &'static [&'static Method];
    /// Set by the `grain` option.
    #[doc(hidden)]
    const GRAIN: Option<DeclaredGrain> = None;
}

/// The reference that `#[protocol]` generates: a newtype around [`NarrowRef`] with the methods of
/// the protocol.
pub trait ContractRef: Clone + Send + Sync + 'static {
    /// The protocol, as `dyn Ledger`.
    type Contract: Contract<Ref = Self> + ?Sized;

    /// Wraps a reference in the generated reference type.
    fn from_narrow_ref(narrow: NarrowRef<<Self::Contract as Contract>::Messages>) -> Self;

    /// The reference inside.
    fn as_narrow_ref(&self) -> &NarrowRef<<Self::Contract as Contract>::Messages>;
}

/// An actor's message type that includes the messages of contract `C`. Implemented by
/// `#[handlers(Ledger)]`.
pub trait Implements<C: Contract + ?Sized>: Protocol {
    /// Converts between contract and actor messages in either direction, keeping the arguments and
    /// reply. A message outside the contract is returned unchanged.
    fn translate(message: Side<C::Messages, Self>) -> Side<C::Messages, Self>;

    /// Whether the contract keeps that argument of a message of the actor out of logs.
    fn hides(message: &Self, argument: usize) -> bool {
        let _ = (message, argument);
        false
    }
}

/// A message of a contract, or of an actor that implements it.
#[derive(Debug)]
pub enum Side<D, H> {
    /// A message of the contract.
    Declared(D),
    /// A message of the actor.
    Handled(H),
}

/// The reference type of a protocol implemented by the actor with message type `P`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not the reference of a protocol that this actor implements",
    label = "cannot be narrowed to `{Self}`",
    note = "name the reference, `narrow::<LedgerRef>()`, not the protocol `dyn Ledger`",
    note = "list the protocol on the actor's handlers: `#[handlers(Ledger)] impl Account {{ … }}`"
)]
pub trait NarrowOf<P: Protocol>: Sized {
    /// Narrows `actor` to the protocol.
    fn narrow_of(actor: &ActorRef<P>) -> Self;
}

#[diagnostic::do_not_recommend]
impl<P, R> NarrowOf<P> for R
where
    R: ContractRef,
    P: Implements<R::Contract> + Send,
{
    fn narrow_of(actor: &ActorRef<P>) -> Self {
        Self::from_narrow_ref(narrowed_to::<P, R::Contract>(actor).into())
    }
}

/// Narrows `actor` to the protocol.
pub(in crate::actor) fn narrowed_to<P, C>(actor: &ActorRef<P>) -> ActorRef<C::Messages>
where
    P: Implements<C> + Send,
    C: Contract + ?Sized,
{
    let target: Narrowed<P, C> = Narrowed {
        actor: actor.clone(),
        contract: PhantomData,
    };
    ActorRef::from_target(Arc::new(target))
}

/// Identity conversions between a protocol's type and the matching type of a handler.
pub type Agreement<D, H> = (fn(D) -> H, fn(H) -> D);

/// Asserts that an argument type matches the protocol, with a custom diagnostic.
#[diagnostic::on_unimplemented(
    message = "this handler's argument type does not match the protocol",
    label = "found `{Self}`, but the protocol declares `{D}`",
    note = "write the type that the protocol declares, or take the protocol out of `#[handlers(…)]`"
)]
pub trait DeclaredArgument<D>: Sized {
    /// The conversions in both directions.
    const AGREEMENT: Agreement<D, Self>;
}

#[diagnostic::do_not_recommend]
impl<T> DeclaredArgument<T> for T {
    const AGREEMENT: Agreement<T, T> = (same, same);
}

/// Asserts that an `&Archived<T>` argument matches the protocol, with a custom diagnostic.
#[diagnostic::on_unimplemented(
    message = "this handler's argument type does not match the protocol",
    label = "found `&Archived<{Self}>`, but the protocol declares `&Archived<{D}>`",
    note = "write the type that the protocol declares, or take the protocol out of `#[handlers(…)]`"
)]
pub trait DeclaredView<D>: Sized {
    /// The conversions in both directions.
    const AGREEMENT: Agreement<Offered<D>, Offered<Self>>;
}

#[diagnostic::do_not_recommend]
impl<T> DeclaredView<T> for T {
    const AGREEMENT: Agreement<Offered<T>, Offered<T>> = (same, same);
}

/// Asserts that a reply type matches the protocol, with a custom diagnostic.
#[diagnostic::on_unimplemented(
    message = "this handler's reply type does not match the protocol",
    label = "found `{Self}`, but the protocol declares `{D}`",
    note = "return the type that the protocol declares, or take the protocol out of `#[handlers(…)]`"
)]
pub trait DeclaredReply<D>: Sized {
    /// The conversions in both directions.
    const AGREEMENT: Agreement<D, Self>;
}

#[diagnostic::do_not_recommend]
impl<T> DeclaredReply<T> for T {
    const AGREEMENT: Agreement<T, T> = (same, same);
}

/// Returns [`DeclaredArgument::AGREEMENT`] with inferred types.
#[must_use]
#[inline]
pub fn declared_argument<D, H: DeclaredArgument<D>>() -> Agreement<D, H> {
    H::AGREEMENT
}

/// Returns [`DeclaredView::AGREEMENT`] with inferred types.
#[must_use]
#[inline]
pub fn declared_view<D, H: DeclaredView<D>>() -> Agreement<Offered<D>, Offered<H>> {
    H::AGREEMENT
}

/// Returns [`DeclaredReply::AGREEMENT`] with inferred types.
#[must_use]
#[inline]
pub fn declared_reply<D, H: DeclaredReply<D>>() -> Agreement<D, H> {
    H::AGREEMENT
}

#[inline]
fn same<T>(value: T) -> T {
    value
}

/// A reference that exposes only one protocol of an actor, created by [`ActorRef::narrow`].
///
/// Generated references such as `LedgerRef` wrap it and deref to it. It cannot stop the actor or be
/// converted back to the full reference.
///
/// Clones are cheap, and references to the same incarnation are equal. A reference keeps the
/// actor's allocation alive but does not keep the actor running.
pub struct NarrowRef<M> {
    actor: ActorRef<M>,
}

impl<M> From<ActorRef<M>> for NarrowRef<M> {
    fn from(actor: ActorRef<M>) -> Self {
        Self { actor }
    }
}

impl<M: Protocol> NarrowRef<M> {
    /// Returns the underlying reference, which can also stop the actor.
    #[cfg(any(feature = "remote", feature = "stream"))]
    pub(crate) fn as_actor_ref(&self) -> &ActorRef<M> {
        &self.actor
    }

    /// Creates a call. Used by the methods of the generated reference.
    #[doc(hidden)]
    #[inline]
    pub fn call<T, E>(
        &self,
        message: M,
        reply: fn(&mut M) -> Option<&mut Reply<T, E>>,
    ) -> Call<'_, M, T, E> {
        Call::new(&self.actor, message, reply)
    }

    /// Returns the actor's path.
    #[must_use]
    pub fn path(&self) -> ActorPath {
        self.actor.path()
    }

    /// Returns the incarnation ID, which distinguishes this actor from others, including later ones
    /// with the same name.
    #[must_use]
    pub fn uid(&self) -> u64 {
        self.actor.uid()
    }

    /// Returns `true` if the actor runs in this process.
    #[must_use]
    pub fn is_local(&self) -> bool {
        self.actor.is_local()
    }

    /// Returns `true` if the actor is known to have terminated. See [`ActorRef::is_stopped`].
    #[must_use]
    pub fn is_stopped(&self) -> bool {
        self.actor.is_stopped()
    }

    /// Waits for the actor to terminate and returns the reason. Completes immediately if it has
    /// already terminated. See [`ActorRef::stopped`].
    ///
    /// # Cancellation
    /// Dropping the future does not affect the actor.
    pub fn stopped(&self) -> impl Future<Output = Terminated> {
        self.actor.stopped()
    }

    /// Watches the actor from `ctx`, like [`Ctx::watch`]. The `Terminated` notification carries
    /// this reference's [`uid`].
    ///
    /// # Errors
    /// See [`Ctx::watch`].
    ///
    /// [`uid`]: Self::uid
    pub fn watch<A>(&self, ctx: &mut Ctx<A>) -> Result<(), NotLocal> {
        ctx.watch(&self.actor)
    }

    /// Cancels [`watch`](Self::watch).
    pub fn unwatch<A>(&self, ctx: &mut Ctx<A>) {
        ctx.unwatch(&self.actor);
    }
}

impl<M> Clone for NarrowRef<M> {
    fn clone(&self) -> Self {
        Self {
            actor: self.actor.clone(),
        }
    }
}

impl<M: Protocol> PartialEq for NarrowRef<M> {
    fn eq(&self, other: &Self) -> bool {
        self.actor == other.actor
    }
}

impl<M: Protocol> Eq for NarrowRef<M> {}

impl<M: Protocol> Hash for NarrowRef<M> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.actor.hash(state);
    }
}

impl<M: Protocol> fmt::Debug for NarrowRef<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "NarrowRef({}#{})", self.path(), self.uid())
    }
}

impl<P: Protocol> ActorRef<P> {
    /// Returns a reference that exposes only one of the actor's protocols.
    ///
    /// It has the same type for every actor that implements the protocol. Narrowing allocates once,
    /// and cloning does not allocate. It works for local and remote actors, grains, routers and
    /// mocks.
    ///
    /// ```
    /// # use akt::prelude::*;
    /// #[protocol]
    /// pub trait Ledger {
    ///     fn post(&self, amount: u64) -> u64;
    /// }
    ///
    /// #[actor]
    /// pub struct Account(u64);
    ///
    /// #[handlers(Ledger)]
    /// impl Account {
    ///     #[handler]
    ///     pub fn post(&mut self, amount: u64) -> u64 {
    ///         self.0 += amount;
    ///         self.0
    ///     }
    /// }
    ///
    /// # #[akt::main]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let system = ActorSystem::new("bank")?;
    /// let account = system.spawn(Account(5)).await?;
    /// let ledger: LedgerRef = account.narrow();
    /// assert_eq!(ledger.post(2).await?, 7);
    /// assert_eq!(ledger, LedgerRef::from(account));
    /// # Ok(()) }
    /// ```
    #[must_use]
    pub fn narrow<R: NarrowOf<P>>(&self) -> R {
        R::narrow_of(self)
    }
}

/// The target of a narrowed reference, which translates and forwards messages.
struct Narrowed<P, C: ?Sized> {
    actor: ActorRef<P>,
    contract: PhantomData<fn() -> PhantomData<C>>,
}

impl<P, C> RefTarget<C::Messages> for Narrowed<P, C>
where
    P: Implements<C> + Send,
    C: Contract + ?Sized,
{
    fn deliver(&self, message: C::Messages) -> Result<(), Unsent<C::Messages>> {
        let sent = self.actor.deliver(widened::<P, C>(message));
        sent.map_err(given_back::<P, C>)
    }

    fn deliver_waiting(&self, message: C::Messages) -> Waiting<'_, C::Messages>
    where
        C::Messages: Send + 'static,
    {
        let waiting = self.actor.deliver_waiting(widened::<P, C>(message));
        Box::pin(async move { waiting.await.map_err(given_back::<P, C>) })
    }

    fn path(&self) -> ActorPath {
        self.actor.path()
    }

    fn identity(&self) -> u64 {
        self.actor.uid()
    }

    fn stop(&self, how: StopKind) {
        self.actor.end(how);
    }

    fn is_stopped(&self) -> bool {
        self.actor.is_stopped()
    }

    fn dead_letter(&self, method: &'static str) {
        self.actor.note_dead(method);
    }

    fn local(&self) -> Option<AnyRef> {
        self.actor.local()
    }

    fn local_recipient(&self) -> Option<AnyRef> {
        self.actor.local_recipient()
    }

    fn subscriber_id(&self) -> Option<u64> {
        self.actor.subscriber_id()
    }

    fn cannot_subscribe_again(&self) -> bool {
        self.actor.cannot_subscribe_again()
    }

    fn subscribe_grain(&self) -> Option<BoxFuture<'static, crate::actor::StopReason>> {
        self.actor.subscribe_grain()
    }

    fn default_timeout(&self) -> Option<crate::actor::refs::target::DefaultTimeout> {
        self.actor.default_timeout()
    }

    fn has_admission_control(&self) -> bool {
        self.actor.has_admission_control()
    }

    fn may_be_durable(&self) -> bool {
        self.actor.may_be_durable()
    }

    fn is_of_unknown_kind(&self) -> bool {
        self.actor.is_of_unknown_kind()
    }

    fn keeps_order(&self) -> bool {
        self.actor.keeps_order()
    }

    fn durable_kind(&self) -> Option<&'static str> {
        self.actor.durable_kind()
    }

    fn relocatable(&self) -> Option<Arc<dyn crate::actor::refs::target::Relocatable>> {
        self.actor.relocatable()
    }

    fn representative(&self) -> Option<AnyRef> {
        self.actor.representative()
    }

    fn reconnected(&self) -> Option<BoxFuture<'static, bool>> {
        self.actor.reconnected()
    }

    fn watch_remote(&self) -> Option<BoxFuture<'static, Terminated>> {
        self.actor.watch_remote()
    }

    fn activations(&self) -> Option<Arc<dyn Activations>> {
        self.actor.activations()
    }

    fn unlinked(&self) -> Option<ActorRef<C::Messages>> {
        let actor = self.actor.port()?.unlinked()?;
        Some(narrowed_to::<P, C>(&actor))
    }

    fn translates(&self) -> bool {
        true
    }

    fn options_source(&self) -> OptionsSource<'_, C::Messages> {
        if P::MANNERS {
            OptionsSource::Of(options_of::<P, C>)
        } else {
            OptionsSource::Own
        }
    }

    fn timeouts(&self) -> Timeouts {
        Timeouts::declared(P::TIMEOUTS, C::METHODS)
    }

    fn address(&self) -> Option<Address> {
        self.actor.address()
    }

    fn home(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        Some(self.actor.home()?)
    }
}

/// Converts a contract message to an actor message.
#[inline]
pub(in crate::actor) fn widened<P: Implements<C>, C: Contract + ?Sized>(message: C::Messages) -> P {
    match P::translate(Side::Declared(message)) {
        Side::Handled(message) => message,
        Side::Declared(other) => special(other, widened::<P, C>),
    }
}

/// Converts an actor message to a contract message.
fn narrowed<P: Implements<C>, C: Contract + ?Sized>(message: P) -> C::Messages {
    match P::translate(Side::Handled(message)) {
        Side::Declared(message) => message,
        Side::Handled(other) => special(other, narrowed::<P, C>),
    }
}

/// Returns the message and the options of its handler, translating a protocol message to find them.
fn options_of<P: Implements<C>, C: Contract + ?Sized>(
    message: C::Messages,
) -> (C::Messages, HandlerOptions) {
    let message = widened::<P, C>(message);
    let options = message.manner();
    (narrowed::<P, C>(message), options)
}

#[cold]
fn given_back<P: Implements<C>, C: Contract + ?Sized>(unsent: Unsent<P>) -> Unsent<C::Messages> {
    Unsent {
        fault: unsent.fault,
        message: narrowed::<P, C>(unsent.message),
    }
}

/// Converts a signal, remote call or message with a context to the other protocol.
#[cold]
fn special<P: Protocol, Q: Protocol>(message: P, call: fn(P) -> Q) -> Q {
    let message = match message.uncarry() {
        Ok((message, context)) => return call(message).carry(context),
        Err(message) => message,
    };
    if let Some(signal) = message.signal() {
        return Q::from_signal(signal.clone());
    }
    match message.into_inbound() {
        Ok(inbound) => Q::from_inbound(inbound),
        Err(_) => unreachable!("invariant: a translated message calls a method of the contract"),
    }
}
