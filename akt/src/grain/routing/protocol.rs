//! References to a grain that are made from a protocol, without the grain's type.
//!
//! A node that hosts the kind narrows an ordinary reference, so a local call is not serialized. Any
//! other node routes the protocol's own messages, as it does for every kind that it only calls.

use std::any::{Any, TypeId, type_name};
use std::marker::PhantomData;
use std::sync::{Arc, OnceLock};

use crate::actor::protocol::facet::{ProtocolInfo, by_messages, remote_protocols};
use crate::actor::refs::address::Address;
use crate::actor::refs::target::{Activations, DefaultTimeout, Relocatable};
use crate::actor::{
    ActorPath, ActorRef, AnyRef, ContractRef, Ctx, GrainProtocol, RefTarget, StopKind, Unsent,
    Waiting, WireName, WireProtocol,
};
use crate::grain::client::Gateway;
use crate::grain::directory::vtable::{Callee, KindVTable};
use crate::grain::routing::target::GrainTarget;
use crate::grain::service::Service;
use crate::grain::spec::Grain;
use crate::system::{ActorSystem, SystemExt};

impl ActorSystem {
    /// Returns a reference to the grain with this key, of the kind that the protocol `C` names.
    ///
    /// The caller needs only the crate that declares the protocol. Otherwise, this is like
    /// [`GrainExt::grain`](crate::grain::GrainExt::grain): it does no I/O, and the calls can have
    /// idempotency keys and be part of transactions.
    ///
    /// ```
    /// use akt::prelude::*;
    ///
    /// #[protocol(name = "bank.Ledger", grain(name = "bank.Account", key = u64))]
    /// pub trait Ledger {
    ///     fn deposit(&self, amount: u64) -> u64;
    /// }
    ///
    /// async fn pay(system: &ActorSystem) -> Result<u64, AskError> {
    ///     system.grain_as::<dyn Ledger>(7).deposit(5).await
    /// }
    /// ```
    pub fn grain_as<C: GrainProtocol + ?Sized>(&self, key: C::Key) -> C::Ref {
        let actor = if is_settled(self) {
            resolve::<C>(self, key)
        } else {
            let early = ActorRef::<C::Messages>::from_target(Arc::new(EarlyTarget::<C> {
                system: self.clone(),
                unhosted: GrainTarget::<ByProtocol<C>>::reference(self, key.clone()),
                key,
                resolved: OnceLock::new(),
            }));
            early.linked_to(self.request_link())
        };
        ContractRef::from_narrow_ref(actor.into())
    }
}

impl<A> Ctx<A> {
    /// Returns a reference to a grain by its protocol. See [`ActorSystem::grain_as`].
    pub fn grain_as<C: GrainProtocol + ?Sized>(&self, key: C::Key) -> C::Ref {
        self.system().grain_as::<C>(key)
    }
}

/// Stands for the kind that the protocol `C` names.
struct ByProtocol<C: ?Sized>(PhantomData<fn() -> PhantomData<C>>);

impl<C: GrainProtocol + ?Sized> Callee for ByProtocol<C> {
    type Key = C::Key;
    type Messages = C::Messages;
    const IS_DURABLE: bool = C::IS_DURABLE;

    fn kind() -> WireName {
        const { WireName::new(C::KIND) }
    }

    fn vtable() -> &'static KindVTable {
        &const { KindVTable::of_callee::<Self>() }
    }
}

/// Takes a key and the type of a protocol's messages, and returns an `ActorRef` of that type.
type Narrow = fn(&ActorSystem, &dyn Any, TypeId) -> Option<Box<dyn Any + Send>>;

/// The protocols that a grain implements, with its type erased.
#[derive(Clone, Copy)]
pub(in crate::grain) struct HostedProtocols {
    key: TypeId,
    list: fn() -> Vec<ProtocolInfo>,
    narrow: Narrow,
}

impl HostedProtocols {
    /// Returns `None` if `G` implements no protocol, so that no code is compiled for it.
    pub(in crate::grain) const fn of<G: Grain>() -> Option<Self> {
        if G::Protocol::PROTOCOLS.is_empty() {
            return None;
        }
        Some(Self {
            key: TypeId::of::<<G as Grain>::Key>(),
            list: remote_protocols::<G::Protocol>,
            narrow: |system, key, messages| {
                let key = key.downcast_ref::<<G as Grain>::Key>()?.clone();
                by_messages(&GrainTarget::<G>::reference(system, key), messages)
            },
        })
    }
}

impl KindVTable {
    /// Fails if one of the grain's protocols names this kind, but describes it differently. With
    /// another type of key, its callers could reach the wrong grain.
    pub(in crate::grain) fn check_protocols(&self) -> Result<(), &'static str> {
        let Some(protocols) = self.protocols else {
            return Ok(());
        };
        let declared = (protocols.list)().into_iter().filter_map(|it| it.grain);
        for grain in declared.filter(|grain| grain.kind == (self.name)().text) {
            if (grain.key)() != protocols.key {
                return Err("its `key` differs from that in the `grain(…)` of its protocol");
            }
            if grain.is_durable != self.is_durable {
                return Err(
                    "either both it and the `grain(…)` of its protocol must be `durable`, or neither",
                );
            }
        }
        Ok(())
    }
}

/// Returns `true` once it is known which kinds the system hosts.
fn is_settled(system: &ActorSystem) -> bool {
    Service::is_running(system) || system.extension::<Gateway>().is_some()
}

fn resolve<C: GrainProtocol + ?Sized>(system: &ActorSystem, key: C::Key) -> ActorRef<C::Messages> {
    let kind = ByProtocol::<C>::kind();
    let messages = TypeId::of::<C::Messages>();
    let narrowed = narrow_hosted(system, kind, &key, messages, type_name::<C>());
    match narrowed.and_then(|actor| actor.downcast().ok()) {
        Some(actor) => *actor,
        None => GrainTarget::<ByProtocol<C>>::reference(system, key),
    }
}

/// Returns `None` unless this node hosts the kind, with a type that implements the protocol.
fn narrow_hosted(
    system: &ActorSystem,
    kind: WireName,
    key: &dyn Any,
    messages: TypeId,
    protocol: &str,
) -> Option<Box<dyn Any + Send>> {
    let host = Service::of(system)?.any_host(kind.kind_id())?;
    let protocols = host.vtable.protocols;
    let narrowed = protocols.and_then(|it| (it.narrow)(system, key, messages));
    if narrowed.is_none() && system.is_first_warning("protocol not implemented", protocol) {
        tracing::warn!(
            kind = kind.text,
            protocol,
            "calls through this protocol fail, because the grain that it names does not implement \
             it; list the protocol in the grain's `#[handlers(…)]`"
        );
    }
    narrowed
}

/// The target of a reference that was created before the grain service, which may yet host its kind.
struct EarlyTarget<C: GrainProtocol + ?Sized> {
    system: ActorSystem,
    key: C::Key,
    /// Stands in until the service has started.
    unhosted: ActorRef<C::Messages>,
    resolved: OnceLock<ActorRef<C::Messages>>,
}

impl<C: GrainProtocol + ?Sized> EarlyTarget<C> {
    fn actor(&self) -> &ActorRef<C::Messages> {
        if self.resolved.get().is_none() && !is_settled(&self.system) {
            return &self.unhosted;
        }
        // The first user may be a route, whose request must not stay in the reference.
        self.resolved
            .get_or_init(|| resolve::<C>(&self.system, self.key.clone()).unlinked())
    }
}

impl<C: GrainProtocol + ?Sized> RefTarget<C::Messages> for EarlyTarget<C> {
    fn deliver(&self, message: C::Messages) -> Result<(), Unsent<C::Messages>> {
        self.actor().deliver(message)
    }

    fn deliver_waiting(&self, message: C::Messages) -> Waiting<'_, C::Messages> {
        Box::pin(self.actor().deliver_waiting(message))
    }

    fn path(&self) -> ActorPath {
        self.actor().path()
    }

    fn identity(&self) -> u64 {
        self.actor().uid()
    }

    fn stop(&self, how: StopKind) {
        self.actor().end(how);
    }

    fn local_recipient(&self) -> Option<AnyRef> {
        self.actor().local_recipient()
    }

    fn activations(&self) -> Option<Arc<dyn Activations>> {
        self.actor().activations()
    }

    fn relocatable(&self) -> Option<Arc<dyn Relocatable>> {
        self.actor().relocatable()
    }

    fn address(&self) -> Option<Address> {
        self.actor().address()
    }

    fn default_timeout(&self) -> Option<DefaultTimeout> {
        self.actor().default_timeout()
    }

    fn durable_kind(&self) -> Option<&'static str> {
        self.actor().durable_kind()
    }

    fn may_be_durable(&self) -> bool {
        self.actor().may_be_durable()
    }

    fn has_admission_control(&self) -> bool {
        self.actor().has_admission_control()
    }

    fn home(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        Some(self.system.home())
    }
}
