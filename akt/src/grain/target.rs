//! The target of a grain reference, which routes each message.
//!
//! If the grain has an entry on this node, the message goes there even when another node owns the
//! grain, so that it cannot overtake earlier ones.

use std::any::Any;
use std::sync::{Arc, OnceLock};

use futures_core::future::BoxFuture;

use crate::actor::call::message_context::carry;
use crate::actor::refs::address::Address;
use crate::actor::refs::target::Activations;
use crate::actor::{
    ActorPath, ActorRef, AnyRef, RefTarget, SendFault, StopKind, StopReason, Unsent, Waiting,
};
use crate::grain::activation::Parcel;
use crate::grain::client::{ClientTarget, Gateway, Members};
use crate::grain::entry::Entry;
use crate::grain::handoff::AnyEntry;
use crate::grain::host::{AnyHost, Host};
use crate::grain::route_cache::RouteCache;
use crate::grain::router::grain;
use crate::grain::service::host_of;
use crate::grain::spec::{Grain, kind_of, path_of_key};
use crate::grain::subscription::subscribe;
use crate::remote::hash_of;
use crate::system::ActorSystem;
use crate::wire::{KeyBytes, KeyError};

type Sent<P> = Result<(), Unsent<P>>;

/// Returns the fault for a system without a grain service. After a shutdown, another node can take the call.
fn no_service(system: &ActorSystem) -> SendFault {
    if system.is_shutting_down() {
        SendFault::Stopped
    } else {
        SendFault::NoGrains
    }
}

pub(super) struct GrainTarget<G: Grain> {
    /// Set only if `host` was not set at first. A host has the system too, and cloning it is not free.
    system: Option<ActorSystem>,
    key: G::Key,
    bytes: Result<KeyBytes, KeyError>,
    host: OnceLock<Arc<Host<G>>>,
    /// The first entry that this reference used. It saves the directory lookup until it is removed.
    entry: OnceLock<Arc<Entry<G>>>,
    cache: RouteCache,
    /// The activation whose `ctx.this()` created this reference.
    origin: Option<AnyRef>,
}

impl<G: Grain> GrainTarget<G> {
    pub(super) fn new(system: &ActorSystem, key: G::Key) -> Self {
        let host = host_of::<G>(system);
        let bytes = KeyBytes::of(&key);
        let cache = RouteCache::default();
        let entry = host
            .as_ref()
            .filter(|host| !host.is_stateless())
            .and_then(|host| cache.entry(host, bytes.as_ref().ok()?));
        Self {
            system: host.is_none().then(|| system.clone()),
            key,
            bytes,
            host: host.map_or_else(OnceLock::new, OnceLock::from),
            entry: entry.map_or_else(OnceLock::new, OnceLock::from),
            cache,
            origin: None,
        }
    }

    pub(super) fn of_activation(host: Arc<Host<G>>, entry: Arc<Entry<G>>, origin: AnyRef) -> Self {
        Self {
            system: None,
            key: entry.key.clone(),
            bytes: Ok(entry.bytes()),
            host: host.into(),
            entry: entry.into(),
            cache: RouteCache::default(),
            origin: Some(origin),
        }
    }

    /// Returns the reference, which calls another cluster if this process is a client or the grain's
    /// home is another datacenter.
    pub(super) fn into_ref(self) -> ActorRef<G::Protocol> {
        match self.other_cluster() {
            Some(members) => ClientTarget::grain::<G>(members, &self.key),
            None => ActorRef::from_target(Arc::new(self)),
        }
    }

    fn system(&self) -> &ActorSystem {
        match (&self.system, self.host.get()) {
            (Some(system), _) => system,
            (None, Some(host)) => host.router.system(),
            (None, None) => unreachable!("invariant: a target starts with a host or a system"),
        }
    }

    fn other_cluster(&self) -> Option<Arc<Members>> {
        let Some(host) = self.host.get() else {
            return self.system().extension::<Gateway>()?.0.upgrade();
        };
        let links = host.router.links()?;
        let key = self.bytes.as_ref().ok()?;
        Some(links.members(&links.foreign_home(kind_of::<G>().kind_id(), key.as_slice())?))
    }

    /// The reference may have been created before the grain service started.
    fn host_and_key(&self) -> Result<(&Arc<Host<G>>, &KeyBytes), SendFault> {
        let host = match self.host.get() {
            Some(host) => host,
            None => {
                let host = host_of::<G>(self.system()).ok_or_else(|| no_service(self.system()))?;
                self.host.get_or_init(|| host)
            }
        };
        let bytes = self.bytes.as_ref();
        Ok((host, bytes.map_err(|error| SendFault::GrainKey(*error))?))
    }

    fn find(&self) -> Option<Arc<Entry<G>>> {
        let (host, bytes) = self.host_and_key().ok()?;
        host.find(bytes)
    }

    fn hash(&self) -> u64 {
        let bytes = self.bytes.as_ref();
        bytes.map_or(0, |bytes| {
            hash_of(kind_of::<G>().kind_id(), bytes.as_slice())
        })
    }

    /// Returns the message as `Some` if the entry has been removed.
    fn offer(
        host: &Arc<Host<G>>,
        entry: &Arc<Entry<G>>,
        message: G::Protocol,
    ) -> Result<Option<G::Protocol>, Unsent<G::Protocol>> {
        match host.offer(entry, Parcel::Message(carry(message))) {
            Ok(returned) => Ok(returned.map(Parcel::into_message)),
            Err((fault, parcel)) => Err(Unsent {
                fault,
                message: parcel.into_message(),
            }),
        }
    }

    fn route(
        &self,
        host: &Arc<Host<G>>,
        bytes: &KeyBytes,
        mut message: G::Protocol,
    ) -> Sent<G::Protocol> {
        let coordinator = &host.router.coordinator;
        let kind = kind_of::<G>().kind_id();
        loop {
            let entry = if let Some(entry) = self.cache.entry(host, bytes) {
                entry
            } else {
                coordinator.sync();
                let view = coordinator.view();
                if view.is_joined
                    && let Some(owner) = self.cache.remote_owner(&view, kind, bytes)
                {
                    return owner.send(grain(kind, bytes), message);
                }
                let knows_all_hosts = view.is_joined && !view.is_provisional;
                if knows_all_hosts && view.layout.owner(kind, bytes.as_slice()).is_none() {
                    let fault = coordinator.no_host(kind);
                    return Err(Unsent { fault, message });
                }
                if host.refuses_activation() {
                    let fault = SendFault::Overloaded;
                    return Err(Unsent { fault, message });
                }
                host.insert(bytes, &self.key)
            };
            let Some(returned) = Self::offer(host, &entry, message)? else {
                if !host.is_stateless() {
                    let _ = self.entry.set(entry);
                }
                return Ok(());
            };
            message = returned;
        }
    }

    /// Waits for capacity, following the grain if it moves meanwhile.
    async fn wait(&self, message: G::Protocol) -> Sent<G::Protocol> {
        let mut sent = self.deliver(message);
        loop {
            let (unsent, host, bytes) = match (sent, self.host_and_key()) {
                (Err(unsent), Ok((host, bytes))) if unsent.fault.is_full() => (unsent, host, bytes),
                (sent, _) => return sent,
            };
            let owner_now = || {
                host.router
                    .owner(kind_of::<G>().kind_id(), bytes.as_slice())
            };
            let owner = owner_now();
            let waited = match (host.find(bytes), owner.zip(host.router.remote())) {
                (Some(entry), _) => match host.wait(&entry, unsent.message).await {
                    Err(unsent) if unsent.fault == SendFault::GrainMoving => Err(Unsent {
                        fault: SendFault::MailboxFull,
                        ..unsent
                    }),
                    // Includes the verdict of a mailbox that rejects instead of applying backpressure.
                    done => return done,
                },
                (None, Some((to, remote))) if unsent.fault == SendFault::Backpressure => {
                    let send = |message| {
                        if owner_now() == owner {
                            return self.deliver(message);
                        }
                        let fault = SendFault::MailboxFull;
                        Err(Unsent { fault, message })
                    };
                    remote
                        .with_backpressure(
                            to.addr,
                            grain(kind_of::<G>().kind_id(), bytes),
                            unsent.message,
                            send,
                        )
                        .await
                }
                (None, _) => {
                    if let Some(has_capacity) = host.pace(None) {
                        has_capacity.await;
                    }
                    Err(unsent)
                }
            };
            sent = match waited {
                Err(unsent) if unsent.fault.is_full() || owner_now() != owner => {
                    self.deliver(unsent.message)
                }
                done => done,
            };
        }
    }
}

impl<G: Grain> RefTarget<G::Protocol> for GrainTarget<G> {
    fn deliver(&self, mut message: G::Protocol) -> Sent<G::Protocol> {
        let (host, bytes) = match self.host_and_key() {
            Ok(found) => found,
            Err(fault) => return Err(Unsent { fault, message }),
        };
        if let Some(entry) = self.entry.get() {
            match Self::offer(host, entry, message)? {
                None => return Ok(()),
                Some(returned) => message = returned,
            }
        }
        self.route(host.select(bytes), bytes, message)
    }

    fn deliver_waiting(&self, message: G::Protocol) -> Waiting<'_, G::Protocol> {
        Box::pin(self.wait(message))
    }

    fn path(&self) -> ActorPath {
        let origin = self.origin.as_ref();
        origin.map_or_else(|| path_of_key::<G>(&self.key), AnyRef::path)
    }

    fn identity(&self) -> u64 {
        self.origin
            .as_ref()
            .map_or_else(|| self.hash(), AnyRef::uid)
    }

    fn local(&self) -> Option<AnyRef> {
        self.origin.clone()
    }

    fn local_recipient(&self) -> Option<AnyRef> {
        self.entry
            .get()?
            .activation()
            .or_else(|| self.find()?.activation())
    }

    fn subscriber_id(&self) -> Option<u64> {
        let origin = self.origin.as_ref()?;
        let (host, bytes) = self.host_and_key().ok()?;
        // Each activation of a stateless worker is a subscriber of its own.
        let id = || host.subscriptions.uid(bytes).unwrap_or(origin.uid());
        (!host.is_stateless()).then(id)
    }

    fn subscribe_grain(&self) -> Option<BoxFuture<'static, StopReason>> {
        let uid = self.subscriber_id()?;
        let (host, bytes) = self.host_and_key().ok()?;
        Some(Box::pin(subscribe(Arc::clone(host) as _, bytes, uid)))
    }

    fn activations(&self) -> Option<Arc<dyn Activations>> {
        let entry = self.entry.get()?;
        Some(if entry.is_removed() {
            self.find()?
        } else {
            Arc::<Entry<G>>::clone(entry)
        })
    }

    fn address(&self) -> Option<Address> {
        Some(Address::Grain {
            kind: kind_of::<G>().kind_id(),
            key: self.bytes.as_ref().ok()?.as_slice().to_vec(),
        })
    }

    fn pace(&self) -> Option<BoxFuture<'static, ()>> {
        let (host, bytes) = self.host_and_key().ok()?;
        if let Some(entry) = self.entry.get().filter(|entry| !entry.is_removed()) {
            return host.pace(Some(entry));
        }
        let kind = kind_of::<G>().kind_id();
        let view = host.router.coordinator.view();
        match self.cache.remote_owner(&view, kind, bytes) {
            Some(owner) => owner.pace(grain(kind, bytes)),
            None => host.pace(None),
        }
    }

    fn durable_kind(&self) -> Option<&'static str> {
        G::DURABILITY.map(|_| kind_of::<G>().text)
    }

    fn home(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        Some(self.system().home())
    }

    fn stop(&self, how: StopKind) {
        if let Ok((host, bytes)) = self.host_and_key() {
            host.stop(bytes.as_slice(), how);
        }
    }
}
