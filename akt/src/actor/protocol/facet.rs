//! Facets: an actor's full interface and the protocols it implements.
//!
//! The cell has type-erased access to [`WireProtocol::PROTOCOLS`], so a lookup by name or remote
//! address can produce a protocol reference. Remote calls through a protocol use its IDs and types,
//! so they do not depend on how the actor names its arguments.

use std::any::{Any, TypeId, type_name};
use std::fmt;

use crate::actor::call::timeouts::Timeouts;
use crate::actor::options::HandlerOptions;
use crate::actor::protocol::grain::DeclaredGrain;
use crate::actor::protocol::narrow::{Contract, Implements, narrowed_to, widened};
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::refs::any::AnyRef;
use crate::actor::remoting::codec::{MethodInfo, RejectedCall, Remoting, WireProtocol};
use crate::actor::remoting::name::WireName;
use crate::actor::remoting::transport::InboundCall;
use crate::actor::report::Report;
use crate::actor::spawn::naming::Declared;
use crate::actor::traits::{Actor, Crosses, TypedRef};
use crate::wire::{Method, MethodId};

/// An interface to an actor: its full type (`Account`) or one of its protocols (`dyn Ledger`).
///
/// With a protocol, the caller needs only the crate that declares it. The resulting reference has
/// only the facet's methods.
///
/// ```
/// use akt::prelude::*;
///
/// #[protocol]
/// pub trait Ledger {
///     fn total(&self) -> u64;
/// }
///
/// #[protocol]
/// pub trait Till {
///     fn pay(&self, amount: u64);
/// }
///
/// #[actor]
/// struct Account(u64);
///
/// #[handlers(Ledger, Till)]
/// impl Account {
///     #[handler]
///     pub fn total(&self) -> u64 {
///         self.0
///     }
///
///     #[handler]
///     pub fn pay(&mut self, amount: u64) {
///         self.0 += amount;
///     }
/// }
///
/// # #[akt::main]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let system = ActorSystem::new("bank")?;
/// system.spawn(Account(5)).name("account").await?;
/// // The caller does not need `Account` and can use only the protocol's methods.
/// let till: TillRef = system.find::<dyn Till>("account").ok_or("no account")?;
/// let ledger: LedgerRef = system.find::<dyn Ledger>("account").ok_or("no account")?;
/// till.pay(2).await?;
/// assert_eq!(ledger.total().await?, 7);
/// # Ok(()) }
/// ```
#[diagnostic::on_unimplemented(
    message = "`{Self}` is neither an actor nor a protocol",
    label = "expected an actor type or `dyn Protocol`",
    note = "use `Account` instead of `AccountRef`, and `dyn Ledger` instead of `LedgerRef`",
    note = "an actor has `#[actor]` on the struct and `#[handlers]` on its `impl` block"
)]
pub trait Facet {
    /// The messages that it takes.
    type Protocol: WireProtocol;
    /// The reference with its methods.
    type Ref: Clone + Send + Sync + 'static;

    /// Wraps a reference in the generated reference type.
    fn reference(actor: ActorRef<Self::Protocol>) -> Self::Ref;

    /// Builds the result of [`report()`](crate::report().
    #[doc(hidden)]
    fn report() -> Report {
        Report::of::<Self>()
    }
}

#[diagnostic::do_not_recommend]
impl<A: Actor> Facet for A {
    type Protocol = A::Protocol;
    type Ref = A::Ref;

    fn reference(actor: ActorRef<A::Protocol>) -> A::Ref {
        A::Ref::from_actor_ref(actor)
    }

    fn report() -> Report {
        Report::of_actor::<A>()
    }
}

/// A facet by which other nodes can call: an actor that is `remote`, a grain, or a protocol that is
/// `remote`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be looked up on another node",
    label = "not declared `remote`",
    note = "write `#[actor(remote)]` on the struct of the actor, or `#[protocol(remote)]` on the trait"
)]
pub trait RemoteFacet: Facet {}

#[diagnostic::do_not_recommend]
impl<F> RemoteFacet for F
where
    F: Facet + ?Sized,
    <F::Protocol as WireProtocol>::Remoting: for<'a> Crosses<'a>,
{
}

/// A protocol that the actor with the messages `P` implements. Written by `#[handlers(Ledger)]`.
pub struct Implemented<P> {
    info: ProtocolInfo,
    /// The remote methods. Empty if the protocol is not remote.
    methods: &'static [&'static Method],
    open: fn(InboundCall) -> Result<P, RejectedCall>,
    narrow: fn(&ActorRef<P>) -> Box<dyn Any + Send>,
}

impl<P: WireProtocol + Send> Implemented<P> {
    /// The protocol `C`.
    #[must_use]
    pub const fn of<C: Contract + ?Sized>() -> Self
    where
        P: Implements<C>,
    {
        Self {
            info: ProtocolInfo {
                name: <C::Messages as WireProtocol>::NAME,
                remote: <<C::Messages as WireProtocol>::Remoting as Remoting>::REMOTE,
                messages: TypeId::of::<C::Messages>,
                ty: type_name::<C>,
                methods: <C::Messages as WireProtocol>::methods,
                timeouts: || Timeouts::declared(P::TIMEOUTS, C::METHODS),
                grain: C::GRAIN,
            },
            methods: C::METHODS,
            open: |call| C::Messages::decode(call).map(widened::<P, C>),
            narrow: |actor| Box::new(narrowed_to::<P, C>(actor)),
        }
    }
}

impl<P> fmt::Debug for Implemented<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Implemented").field(&self.info.name).finish()
    }
}

/// A type-erased description of a protocol.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ProtocolInfo {
    /// The wire name.
    pub(crate) name: &'static str,
    /// Whether other nodes can call by it.
    pub(crate) remote: bool,
    /// The type of its messages.
    pub(crate) messages: fn() -> TypeId,
    /// `dyn bank::Ledger`, as the compiler writes it.
    pub(crate) ty: fn() -> &'static str,
    /// The methods that other nodes can call.
    pub(crate) methods: fn() -> Vec<MethodInfo>,
    /// Their default ask timeouts.
    pub(crate) timeouts: fn() -> Timeouts,
    /// The grain kind that it names.
    pub(crate) grain: Option<DeclaredGrain>,
}

/// The type-erased protocols of an actor.
#[derive(Clone, Copy)]
pub(crate) struct Facets {
    remote: fn() -> Vec<ProtocolInfo>,
    narrow: fn(&AnyRef, TypeId) -> Option<Box<dyn Any + Send>>,
}

impl Facets {
    /// Those of an actor with the messages `P`; `None` if it implements no protocol.
    pub(crate) const fn of<P: WireProtocol>() -> Option<Self> {
        if P::PROTOCOLS.is_empty() {
            return None;
        }
        Some(Self {
            remote: remote_protocols::<P>,
            narrow: |actor, messages| by_messages(&actor.downcast::<P>()?, messages),
        })
    }

    /// Returns the remote protocols, for wire name registration.
    pub(in crate::actor) fn declared(self) -> impl Iterator<Item = Declared> {
        (self.remote)().into_iter().map(|protocol| Declared {
            name: WireName::new(protocol.name),
            messages: (protocol.messages)(),
            ty: (protocol.ty)(),
        })
    }
}

impl AnyRef {
    /// The protocols by which other nodes can call the actor, whether or not it is remote itself.
    #[cfg(feature = "remote")]
    pub(crate) fn remote_protocols(&self) -> Vec<ProtocolInfo> {
        let facets = self.interface().facets;
        facets.map_or_else(Vec::new, |facets| (facets.remote)())
    }

    /// Returns a reference with message type `P`, which is the actor's own or that of one of its
    /// protocols.
    pub(crate) fn facet<P: WireProtocol>(&self) -> Option<ActorRef<P>> {
        if let Some(actor) = self.downcast() {
            return Some(actor);
        }
        let found = match self.base().delegate() {
            Some(pool) => pool.facet(TypeId::of::<P>())?,
            None => (self.base().vtable().facets?.narrow)(self, TypeId::of::<P>())?,
        };
        Some(*found.downcast().ok()?)
    }
}

/// The protocols that an actor with the messages `P` implements.
pub(crate) fn implemented<P: WireProtocol>() -> impl Iterator<Item = ProtocolInfo> {
    all::<P>().map(|protocol| protocol.info)
}

/// The protocols by which other nodes can call an actor with the messages `P`.
pub(crate) fn remote_protocols<P: WireProtocol>() -> Vec<ProtocolInfo> {
    let infos = implemented::<P>();
    infos.filter(|protocol| protocol.remote).collect()
}

fn all<P: WireProtocol>() -> impl Iterator<Item = &'static Implemented<P>> {
    P::PROTOCOLS.iter().flatten()
}

/// A reference to the same actor by messages of that type, as an `ActorRef` of theirs.
pub(crate) fn by_messages<P: WireProtocol>(
    actor: &ActorRef<P>,
    messages: TypeId,
) -> Option<Box<dyn Any + Send>> {
    if messages == TypeId::of::<P>() {
        return Some(Box::new(actor.clone()));
    }
    let protocol = all::<P>().find(|protocol| (protocol.info.messages)() == messages)?;
    Some((protocol.narrow)(actor))
}

fn declaring<P: WireProtocol>(method: MethodId) -> Option<(&'static Implemented<P>, &'static str)> {
    all::<P>().find_map(|protocol| {
        let mut methods = protocol.methods.iter();
        let declared = methods.find(|declared| declared.answers(method))?;
        Some((protocol, declared.name))
    })
}

/// Decodes a call that matches no handler's own ID, because it uses a protocol or comes from
/// another version.
///
/// # Errors
/// Returns the rejected call with the fault to send.
pub fn decode_implemented<P: WireProtocol>(call: InboundCall) -> Result<P, RejectedCall> {
    match declaring::<P>(call.method()) {
        Some((protocol, _)) => (protocol.open)(call),
        None => Err(call.unknown_method()),
    }
}

/// Returns the options that a mailbox needs of the handler that will handle `call`: its priority, and whether it
/// is reentrant. `handlers` lists the name, own wire method and these options of each handler that sets one.
#[doc(hidden)]
#[must_use]
pub fn inbound_options<P: WireProtocol>(
    call: &InboundCall,
    handlers: &[(&str, Option<&Method>, HandlerOptions)],
) -> HandlerOptions {
    let declared = declaring::<P>(call.method).map(|(_, name)| name);
    let handler = handlers.iter().find(|(name, own, _)| {
        declared == Some(name) || own.is_some_and(|own| own.answers(call.method))
    });
    handler.map_or(HandlerOptions::PLAIN, |(_, _, options)| *options)
}

/// Returns the name of the handler or protocol method with this ID.
pub(crate) fn method_name<P: WireProtocol>(method: MethodId) -> Option<&'static str> {
    let mut own = P::methods().into_iter();
    let own = own.find(|own| own.id == method || own.aliases.contains(&method));
    let own = own.map(|own| own.name);
    let private = P::PRIVATE.iter().find(|own| own.method.id == method);
    let own = own.or(private.map(|own| own.method.name));
    own.or_else(|| Some(declaring::<P>(method)?.1))
}
