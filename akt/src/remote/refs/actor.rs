//! Serialization of actor references as addresses.
//!
//! Sending a reference to a local actor exports it: the receiver can call it as if after a lookup.
//! A thread-local identifies the node while a message is serialized or a reply is deserialized.
//! Calls are deserialized in the actor's turn and use its system's node.

use std::cell::{Cell, RefCell};
use std::io::Write;
use std::marker::PhantomData;
use std::net::SocketAddr;
use std::str;
use std::sync::{Arc, Weak};

use futures_util::future::BoxFuture;

use crate::actor::call::timeouts::Told;
use crate::actor::refs::address::Address;
use crate::actor::remoting::loopback;
use crate::actor::{
    ActorPath, ActorRef, Contract, ContractRef, RefTarget, SendFault, StopKind, StopReason,
    Terminated, TypedRef, Unsent, WireProtocol,
};
use crate::remote::core::Core;
use crate::remote::refs::grain::{NAMED, UntypedGrain, untyped_reference};
use crate::remote::refs::qualified::{QUALIFIED, globalize, localize, unqualify};
use crate::remote::refs::target::RemoteActor;
use crate::remote::{NodeId, Remote};
use crate::system::ActorSystem;
use crate::wire::{CodecError, KindId, MessageCodec};

thread_local! {
    static NODE: RefCell<Weak<Core>> = const { RefCell::new(Weak::new()) };
    /// Whether `NODE` is in effect.
    static WORKS: Cell<bool> = const { Cell::new(false) };
}

/// Restores the previous context on drop.
struct Before {
    node: Option<Weak<Core>>,
    works: bool,
}

impl Drop for Before {
    fn drop(&mut self) {
        WORKS.set(self.works);
        if let Some(node) = self.node.take().filter(|_| self.works) {
            NODE.set(node);
        }
    }
}

/// Runs `work` with a node as the serialization context. Avoids reference counting in the common
/// case that a thread uses only one node.
pub(in crate::remote) fn within<R>(core: &Weak<Core>, work: impl FnOnce() -> R) -> R {
    let node = NODE.with_borrow_mut(|node| {
        (!node.ptr_eq(core)).then(|| std::mem::replace(node, Weak::clone(core)))
    });
    let _before = Before {
        node,
        works: WORKS.replace(true),
    };
    work()
}

/// A system extension that gives deserialization access to the node.
pub(in crate::remote) struct CoreExtension(pub(in crate::remote) Weak<Core>);

/// Returns the node in the current serialization context.
pub(in crate::remote) fn node() -> Option<Arc<Core>> {
    if WORKS.get() {
        return NODE.with_borrow(Weak::upgrade);
    }
    ActorSystem::of_turn()?
        .extension::<CoreExtension>()?
        .0
        .upgrade()
}

/// Returns the system in the current serialization context.
#[cfg(feature = "cluster")]
pub(crate) fn system() -> Option<ActorSystem> {
    match node() {
        Some(core) => Some(core.system().clone()),
        None => ActorSystem::of_turn(),
    }
}

/// `Coded::Codec` of the references to remote actors.
#[derive(Debug)]
pub struct Reference;

impl<R: TypedRef<Protocol: WireProtocol>> MessageCodec<R> for Reference {
    const NAME: &'static str = "reference";
    const IS_ADDRESS: bool = true;

    fn encode(reference: &R, out: &mut Vec<u8>) -> Result<(), CodecError> {
        write_reference(reference, out)
    }

    fn note_stored_address(encoded: &[u8]) {
        warn_of_stored_actor(encoded);
    }

    fn decode(bytes: &[u8]) -> Result<R, CodecError> {
        match read_address(str::from_utf8(bytes)?)? {
            Address::Here(place) => {
                loopback::kept(place).ok_or_else(|| "target not found in this process".into())
            }
            Address::Actor {
                node,
                run,
                uid,
                path,
            } => find(node, run, uid, path, Told::default()).map(R::from_actor_ref),
            Address::Grain { kind, key } if is_named(kind, &key) => Ok(R::from_actor_ref(
                untyped_reference(&Remote::of_core(reading()?), kind, key),
            )),
            Address::Grain { .. } => {
                Err("expected an actor reference, found a grain reference".into())
            }
        }
    }
}

/// The `Coded::Codec` for remote protocol references, which can point to an actor or a grain.
#[derive(Debug)]
pub struct NarrowReference;

impl<R: ContractRef> MessageCodec<R> for NarrowReference {
    const NAME: &'static str = "protocol";
    const IS_ADDRESS: bool = true;

    fn encode(reference: &R, out: &mut Vec<u8>) -> Result<(), CodecError> {
        write(reference, reference.as_narrow_ref().as_actor_ref(), out)
    }

    fn note_stored_address(encoded: &[u8]) {
        warn_of_stored_actor(encoded);
    }

    fn decode(bytes: &[u8]) -> Result<R, CodecError> {
        let (told, address) = Told::split(str::from_utf8(bytes)?)?;
        let actor = match read_address(address)? {
            Address::Here(place) => {
                return loopback::kept(place)
                    .ok_or_else(|| "target not found in this process".into());
            }
            Address::Actor {
                node,
                run,
                uid,
                path,
            } => find(node, run, uid, path, told)?,
            Address::Grain { kind, key } => ActorRef::from_target(Arc::new(UntypedGrain {
                node: Arc::downgrade(&reading()?),
                overflow: Arc::default(),
                kind,
                key,
                timeouts: told.of(<R::Contract as Contract>::Messages::methods),
                protocol: PhantomData,
            })),
        };
        Ok(R::from_narrow_ref(actor.into()))
    }
}

/// Warns once for each system. The address of a grain or of a cluster-wide name stays valid.
fn warn_of_stored_actor(encoded: &[u8]) {
    let Some(Address::Actor { path, .. }) = encoded_address(encoded) else {
        return;
    };
    let Some(system) = ActorSystem::of_turn() else {
        return;
    };
    if system.is_first_warning("stored actor reference", "") {
        tracing::warn!(
            referenced = ?path,
            "a stored reference to an actor is invalid once that actor or its node stops; store a \
             grain reference, or the actor's name"
        );
    }
}

fn encoded_address(encoded: &[u8]) -> Option<Address> {
    let text = str::from_utf8(encoded).ok()?;
    let (_, address) = Told::split(text).ok()?;
    address.parse().ok()
}

pub(super) fn is_named(kind: KindId, key: &[u8]) -> bool {
    kind == NAMED || (kind == QUALIFIED && matches!(unqualify(key), Some((_, NAMED, _))))
}

/// Parses an address as this node sees it.
pub(crate) fn read_address(text: &str) -> Result<Address, CodecError> {
    Ok(match text.parse()? {
        address @ Address::Grain {
            kind: QUALIFIED, ..
        } => localize(address, node().as_deref().and_then(Core::datacenter)),
        address => address,
    })
}

/// Serializes the address of a reference's target.
pub(crate) fn write_reference<R>(reference: &R, out: &mut Vec<u8>) -> Result<(), CodecError>
where
    R: TypedRef<Protocol: WireProtocol>,
{
    write(reference, reference.as_actor_ref(), out)
}

fn write<R, P>(reference: &R, actor: &ActorRef<P>, out: &mut Vec<u8>) -> Result<(), CodecError>
where
    R: Clone + Send + 'static,
    P: WireProtocol,
{
    let address = match loopback::keep(reference) {
        Some(place) => Address::Here(place),
        None => address(actor)?,
    };
    let told = match address {
        Address::Here(_) => Told::default(),
        Address::Actor { .. } | Address::Grain { .. } => actor.timeouts().told(),
    };
    Ok(write!(out, "{told}{address}")?)
}

fn address<P: WireProtocol>(actor: &ActorRef<P>) -> Result<Address, CodecError> {
    if let Some(address) = actor.address() {
        return Ok(globalize(
            address,
            node().as_deref().and_then(Core::datacenter),
        ));
    }
    let Some(local) = actor.representative() else {
        return Err("cannot serialize a reference to a group, a keyed router or a reactivating actor; send a reference to one actor or to a pool".into());
    };
    let core = node().ok_or("a reference can only be serialized by a system with `Remote`")?;
    let address = Address::Actor {
        node: core.id.addr,
        run: core.id.incarnation,
        uid: local.uid(),
        path: local.path().to_string(),
    };
    core.add_export(local);
    Ok(address)
}

/// Returns the node that is deserializing a reference.
fn reading() -> Result<Arc<Core>, CodecError> {
    node().ok_or_else(|| "a reference can only be deserialized by a system with `Remote`".into())
}

/// Resolves an actor address to a local reference, or to a remote one with the supplied metadata.
fn find<P: WireProtocol>(
    addr: SocketAddr,
    run: u64,
    uid: u64,
    path: String,
    told: Told,
) -> Result<ActorRef<P>, CodecError> {
    let core = reading()?;
    let path = ActorPath::new(path);
    let node = NodeId {
        addr,
        incarnation: run,
    };
    if node.addr == core.id.addr {
        let known = core
            .export(uid)
            .filter(|actor| node == core.id && actor.uid() == uid);
        // A pool that has stopped has no reference left.
        let known = known.filter(|actor| !actor.is_stopped() || actor.base().delegate().is_none());
        let Some(actor) = known else {
            return Ok(ActorRef::from_target(Arc::new(Gone::<P> {
                node,
                path,
                uid,
                protocol: PhantomData,
            })));
        };
        let actor = actor.facet::<P>();
        return actor.ok_or_else(|| "the local actor has a different type".into());
    }
    let peer = core.admitted(node.addr).ok_or("peer limit reached")?;
    let method_map = core.announced_for(&peer, P::name(), &P::methods);
    Ok(ActorRef::from_target(Arc::new(RemoteActor {
        peer,
        node,
        uid,
        path,
        method_map,
        timeouts: told.of(P::methods),
        has_ended: Arc::default(),
        protocol: PhantomData,
    })))
}

/// A local actor that stopped before its reference was sent back, or belonged to an earlier
/// incarnation.
struct Gone<P> {
    node: NodeId,
    path: ActorPath,
    uid: u64,
    protocol: PhantomData<fn(P)>,
}

impl<P: WireProtocol> RefTarget<P> for Gone<P> {
    fn deliver(&self, message: P) -> Result<(), Unsent<P>> {
        let fault = SendFault::Stopped;
        Err(Unsent { fault, message })
    }

    fn path(&self) -> ActorPath {
        self.path.clone()
    }

    fn identity(&self) -> u64 {
        self.uid
    }

    fn address(&self) -> Option<Address> {
        Some(Address::Actor {
            node: self.node.addr,
            run: self.node.incarnation,
            uid: self.uid,
            path: self.path.to_string(),
        })
    }

    fn stop(&self, _: StopKind) {}

    fn is_stopped(&self) -> bool {
        true
    }

    fn watch_remote(&self) -> Option<BoxFuture<'static, Terminated>> {
        let terminated = Terminated::new(self.path(), self.uid, StopReason::AlreadyStopped, None);
        Some(Box::pin(std::future::ready(terminated)))
    }
}
