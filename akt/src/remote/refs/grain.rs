//! Untyped grain references, received as protocol references with only a kind and a key.
//!
//! Calls are serialized and then treated as inbound remote calls, so the grain service finds the
//! owner. They are encoded by field name because the owner's protocol version is unknown.

use std::any::Any;
use std::fmt;
use std::marker::PhantomData;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_core::future::BoxFuture;
use xxhash_rust::const_xxh3::xxh3_64_with_seed;

use crate::actor::call::origin::Origin;
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::call::timeouts::Timeouts;
use crate::actor::refs::address::Address;
use crate::actor::refs::target::{DefaultTimeout, OptionsSource, Relocatable};
use crate::actor::remoting::loopback::Loopback;
use crate::actor::{
    ActorPath, ActorRef, InboundCall, MessageContext, RefTarget, SendFault, StopKind, Unsent,
    WhenFull, WireProtocol, exceeds_capacity, is_insistent,
};
use crate::base::time;
use crate::remote::core::Core;
use crate::remote::node_id::is_client;
use crate::remote::peer::Peer;
use crate::remote::proto::frame::grain_lane;
use crate::remote::refs::actor::{is_named, within};
use crate::remote::{Locator, Remote};
use crate::wire::{Encoding, KindId, MethodId};

/// Bytes of a key that are shown when it cannot be read.
const SHOWN_KEY_BYTES: usize = 32;

/// The hash of a grain's kind and key bytes: equal on every node and in every version.
#[must_use]
pub(crate) fn hash_of(kind: KindId, key: &[u8]) -> u64 {
    xxh3_64_with_seed(key, kind.0)
}

/// Returns the display path for a grain whose key cannot be decoded. The key is untrusted input.
pub(crate) fn unread_path(kind: &dyn fmt::Display, key: &[u8]) -> ActorPath {
    let shown = key.get(..SHOWN_KEY_BYTES).unwrap_or(key);
    let mut path = format!("/grain/{kind}/0x{}", hex::encode(shown));
    if key.len() > SHOWN_KEY_BYTES {
        path.push('…');
    }
    ActorPath::new(path)
}

/// A grain whose type this node may not have.
pub(in crate::remote) struct UntypedGrain<P> {
    pub(in crate::remote) node: Weak<Core>,
    pub(in crate::remote) kind: KindId,
    pub(in crate::remote) key: Vec<u8>,
    pub(in crate::remote) timeouts: Timeouts,
    /// Shared with each call that has overflowed a mailbox on this node, until it is handled.
    pub(in crate::remote) overflow: Arc<()>,
    pub(in crate::remote) protocol: PhantomData<fn(P)>,
}

impl<P> UntypedGrain<P> {
    /// Returns the peer that calls go to, and their ordering key.
    fn next_hop(&self) -> Option<(Arc<Peer>, u64)> {
        let core = self.node.upgrade()?;
        let addr = core.grain_handler()?.next_hop(self.kind, &self.key)?;
        Some((core.peer(addr), grain_lane(self.kind, &self.key)))
    }
}

#[cfg(feature = "persistence")]
impl<P: WireProtocol> UntypedGrain<P> {
    /// A kind that this node does not host may be durable. If it is not, its host ignores the key.
    fn with_request_key(&self, message: P) -> Result<P, Unsent<P>> {
        let needs_key = crate::actor::call::message_context::request_scope().is_some()
            && (self.has_admission_control() || self.is_of_unknown_kind());
        if !needs_key {
            return Ok(message);
        }
        crate::system::keyed_call::with_request_key(message, self)
    }
}

impl<P: WireProtocol> RefTarget<P> for UntypedGrain<P> {
    fn deliver(&self, message: P) -> Result<(), Unsent<P>> {
        #[cfg(feature = "persistence")]
        let message = self.with_request_key(message)?;
        let core = self.node.upgrade();
        let Some((core, grains)) = core
            .as_ref()
            .and_then(|core| Some((core, core.grain_handler()?)))
        else {
            let is_running = core.is_some_and(|core| !core.is_closing());
            let fault = if is_running {
                SendFault::NoGrains
            } else {
                SendFault::Stopped
            };
            return Err(Unsent { fault, message });
        };
        let hop = self.next_hop();
        let has_capacity = match &hop {
            Some((peer, key)) => peer.admit_to(*key) != Err(SendFault::Backpressure),
            None => Arc::strong_count(&self.overflow) == 1 || exceeds_capacity(),
        };
        if !has_capacity {
            return Err(Unsent {
                fault: SendFault::Backpressure,
                message,
            });
        }
        let mut call = match message.into_inbound() {
            Ok(call) => *call,
            Err(message) => {
                let is_member = !is_client(core.id.addr);
                let mut loopback = Loopback::new(Encoding::Named).allow_private(is_member);
                within(&self.node, || message.encode(&mut loopback))?;
                let mut call = loopback.into_call();
                call.origin = Origin::current();
                call
            }
        };
        if let Some(context) = MessageContext::current() {
            call.extras.get_or_insert_default().context = Some(context);
        }
        call.deadline = call
            .deadline
            .or(TimeBudget::current().map(TimeBudget::deadline));
        call.when_full = WhenFull::Report;
        call.is_committed |= is_insistent();
        if let Some(mut call) = grains.call(core.id, self.kind, &self.key, call) {
            // A serialized call cannot be returned, so it is accepted, and the next one waits for it.
            call.when_full = WhenFull::Accept;
            call.extras
                .get_or_insert_default()
                .charges
                .push(Box::new(Arc::clone(&self.overflow)));
            grains.call(core.id, self.kind, &self.key, call);
        }
        Ok(())
    }

    fn deliver_waiting(&self, mut message: P) -> crate::actor::Waiting<'_, P>
    where
        P: Send,
    {
        Box::pin(async move {
            loop {
                if let Some((peer, key)) = self.next_hop() {
                    if let Err(fault) = peer.capacity(key).await {
                        return Err(Unsent { fault, message });
                    }
                } else {
                    time::sleep(Duration::from_millis(1)).await;
                }
                match self.deliver(message) {
                    Err(unsent) if unsent.fault.is_full() => message = unsent.message,
                    done => return done,
                }
            }
        })
    }

    fn pace(&self) -> Option<BoxFuture<'static, ()>> {
        let (peer, key) = self.next_hop()?;
        peer.pace(key)
    }

    fn default_timeout(&self) -> Option<DefaultTimeout> {
        let core = self.node.upgrade()?;
        let system = core.system();
        if is_named(self.kind, &self.key) {
            return None;
        }
        Some(DefaultTimeout {
            limit: core.options.ask_timeout,
            runtime: system.runtime().clone(),
        })
    }

    fn has_admission_control(&self) -> bool {
        let core = self.node.upgrade();
        let grains = core.as_ref().and_then(|core| core.grain_handler());
        grains.is_some_and(|grains| grains.hosts_durable(self.kind))
    }

    fn may_be_durable(&self) -> bool {
        self.has_admission_control() || self.is_of_unknown_kind() || is_named(self.kind, &self.key)
    }

    fn is_of_unknown_kind(&self) -> bool {
        let core = self.node.upgrade();
        let grains = core.as_ref().and_then(|core| core.grain_handler());
        let is_hosted = grains.is_some_and(|grains| grains.hosts(self.kind));
        !is_hosted && !is_named(self.kind, &self.key)
    }

    fn path(&self) -> ActorPath {
        if self.kind == NAMED {
            return ActorPath::new(ActorPath::resolve(&String::from_utf8_lossy(&self.key)));
        }
        unread_path(&format_args!("{:016x}", self.kind.0), &self.key)
    }

    fn identity(&self) -> u64 {
        hash_of(self.kind, &self.key)
    }

    fn address(&self) -> Option<Address> {
        Some(Address::Grain {
            kind: self.kind,
            key: self.key.clone(),
        })
    }

    fn options_source(&self) -> OptionsSource<'_, P> {
        OptionsSource::Within(&self.timeouts)
    }

    fn timeouts(&self) -> Timeouts {
        self.timeouts.clone()
    }

    fn home(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        Some(self.node.upgrade()?.system().home())
    }

    fn relocatable(&self) -> Option<Arc<dyn Relocatable>> {
        let core = self.node.upgrade()?;
        let grains = Arc::clone(core.grain_handler()?);
        let me = core.id;
        let kind = self.kind;
        let key = self.key.clone();
        Some(Arc::new(Locator {
            system: core.system().clone(),
            path: self.path(),
            protocol: is_named(kind, &key).then_some(P::name().text),
            send: Box::new(move |call| drop(grains.call(me, kind, &key, call))),
        }))
    }

    /// A protocol reference cannot stop the grain.
    fn stop(&self, how: StopKind) {
        if !P::DECLARED
            && let Some(core) = self.node.upgrade()
            && let Some(grains) = core.grain_handler()
        {
            grains.call(core.id, self.kind, &self.key, stop_call(how));
        }
    }
}

/// The grain kind that stands for cluster-wide names. The key is the actor's path below `/user`.
pub(crate) const NAMED: KindId = KindId::of("akt.cluster.name");

/// A reserved method that stops a grain or named actor. It has no types to check, so its stop kind is
/// sent in the fingerprint field. Only [`stop_call`] and [`requested_stop`] rely on that.
pub(in crate::remote) const STOP: MethodId = MethodId::of("akt.remote.stop");

pub(crate) fn stop_call(how: StopKind) -> InboundCall {
    let mut call = Loopback::new(Encoding::Named).into_call();
    call.method = STOP;
    call.fingerprint = how.code();
    call
}

/// Returns the kind of stop that `call` requests, or `None` if it is not a [`stop_call`].
pub(crate) fn requested_stop(call: &InboundCall) -> Option<StopKind> {
    (call.method == STOP).then(|| StopKind::from_code(call.fingerprint))
}

pub(crate) fn untyped_reference<P: WireProtocol>(
    remote: &Remote,
    kind: KindId,
    key: Vec<u8>,
) -> ActorRef<P> {
    ActorRef::from_target(Arc::new(UntypedGrain {
        node: Arc::downgrade(&remote.core),
        kind,
        key,
        timeouts: Timeouts::default(),
        overflow: Arc::default(),
        protocol: PhantomData,
    }))
}
