//! Routes the messages of a grain reference.
//!
//! If the grain has an entry on this node, the message goes there even when another node owns the
//! grain, so that it cannot overtake earlier ones.

use std::any::Any;
use std::pin::pin;
use std::sync::Arc;

use futures_core::future::BoxFuture;
// Unlike `OnceLock`, it is created with a value without atomic operations.
use once_cell::sync::OnceCell;

use crate::actor::call::request_attempt::RequestLink;
use crate::actor::cell::message::AnyMessage;
use crate::actor::grant::is_revoked;
use crate::actor::refs::address::Address;
use crate::actor::refs::target::{Activations, DefaultTimeout, Relocatable};
use crate::actor::{ActorPath, AnyRef, SendFault, StopKind, StopReason};
use crate::base::limits::REMOTE_ASK_TIMEOUT;
use crate::grain::client::{Gateway, HeldCalls, Members};
use crate::grain::directory::delivery::Rejection;
use crate::grain::directory::entry::Entry;
use crate::grain::directory::host::Host;
use crate::grain::directory::vtable::{AnyKey, KindVTable};
use crate::grain::routing::route_cache::RouteCache;
use crate::grain::routing::router::grain;
use crate::grain::service::{Service, host_of};
use crate::grain::subscription::{Subscribing, cannot_subscribe_again, subscribe};
use crate::remote::{Locator, Remote, hash_of};
use crate::system::ActorSystem;
use crate::wire::{KeyBytes, KeyError};

/// Returns the fault for a system without a grain service. After a shutdown, another node can take the call.
pub(in crate::grain) fn no_service(system: &ActorSystem) -> SendFault {
    if system.is_shutting_down() {
        SendFault::Stopped
    } else {
        SendFault::NoGrains
    }
}

/// Reports, even on a single node, a call that works only while its target is on the caller's node.
#[cold]
pub(in crate::grain) fn warn_of_local_only(system: &ActorSystem, kind: &str, method: &str) {
    let handler = format!("{kind}.{method}");
    if system.is_first_warning("local-only handler", &handler) {
        tracing::warn!(
            handler,
            "this call fails whenever its target is on another node: the handler is `local`, or its \
             arguments or reply cannot be serialized; make it `pub` and not `local`, and the \
             compiler names the type"
        );
    }
}

pub(in crate::grain) struct Route {
    /// Set only if `host` was not set at first. A host has the system too, and cloning it is not free.
    system: Option<ActorSystem>,
    vtable: &'static KindVTable,
    bytes: Result<KeyBytes, KeyError>,
    host: OnceCell<Arc<Host>>,
    /// The first entry that this reference used. It saves the directory lookup until it is removed.
    entry: OnceCell<Arc<Entry>>,
    cache: RouteCache,
    /// The activation whose `ctx.this()` created this reference.
    origin: Option<AnyRef>,
    request: RequestLink,
}

impl Route {
    pub(in crate::grain) fn new(
        system: &ActorSystem,
        vtable: &'static KindVTable,
        bytes: Result<KeyBytes, KeyError>,
    ) -> Self {
        let host = host_of(system, vtable);
        let cache = RouteCache::default();
        let entry = host
            .as_ref()
            .filter(|host| !host.is_stateless())
            .and_then(|host| cache.entry(host, bytes.as_ref().ok()?));
        Self {
            system: host.is_none().then(|| system.clone()),
            vtable,
            bytes,
            host: host.map_or_else(OnceCell::new, OnceCell::from),
            entry: entry.map_or_else(OnceCell::new, OnceCell::from),
            cache,
            origin: None,
            request: system.request_link(),
        }
    }

    pub(in crate::grain) fn of_activation(
        host: Arc<Host>,
        entry: Arc<Entry>,
        origin: AnyRef,
    ) -> Self {
        Self {
            system: None,
            vtable: host.vtable,
            bytes: Ok(entry.bytes()),
            host: host.into(),
            entry: entry.into(),
            cache: RouteCache::default(),
            origin: Some(origin),
            request: RequestLink::default(),
        }
    }

    /// Returns a copy that has no link to an HTTP request, or `None` if this route has none.
    pub(in crate::grain) fn unlinked(&self) -> Option<Self> {
        self.request.is_set().then(|| Self {
            system: self.system.clone(),
            vtable: self.vtable,
            bytes: self.bytes.clone(),
            host: self.host.clone(),
            entry: self.entry.clone(),
            cache: RouteCache::default(),
            origin: self.origin.clone(),
            request: RequestLink::default(),
        })
    }

    fn system(&self) -> &ActorSystem {
        match (&self.system, self.host.get()) {
            (Some(system), _) => system,
            (None, Some(host)) => host.router.system(),
            (None, None) => unreachable!("invariant: a target starts with a host or a system"),
        }
    }

    pub(in crate::grain) fn other_cluster(&self) -> Option<Arc<Members>> {
        let Some(host) = self.host.get() else {
            return self.system().extension::<Gateway>()?.0.upgrade();
        };
        let links = host.router.links()?;
        let key = self.bytes.as_ref().ok()?;
        Some(links.members(&links.foreign_home(host.kind_id(), key.as_slice())?))
    }

    /// Returns where calls to the [other cluster](Self::other_cluster) may have to wait.
    pub(in crate::grain) fn held_calls(&self) -> Option<Arc<HeldCalls>> {
        let host = self.host.get()?;
        host.router.links()?.held_calls(host.kind_id()).cloned()
    }

    /// The reference may have been created before the grain service started.
    fn host_and_key(&self) -> Result<(&Arc<Host>, &KeyBytes), SendFault> {
        let host = match self.host.get() {
            Some(host) => host,
            None => {
                let host =
                    host_of(self.system(), self.vtable).ok_or_else(|| no_service(self.system()))?;
                self.host.get_or_init(|| host)
            }
        };
        let bytes = self.bytes.as_ref();
        Ok((host, bytes.map_err(|error| SendFault::GrainKey(*error))?))
    }

    fn find(&self) -> Option<Arc<Entry>> {
        let (host, bytes) = self.host_and_key().ok()?;
        host.find(bytes)
    }

    fn hash(&self) -> u64 {
        let bytes = self.bytes.as_ref();
        bytes.map_or(0, |bytes| {
            hash_of((self.vtable.name)().kind_id(), bytes.as_slice())
        })
    }

    fn route(
        &self,
        host: &Arc<Host>,
        bytes: &KeyBytes,
        key: &dyn AnyKey,
        message: &mut dyn AnyMessage,
    ) -> Result<(), SendFault> {
        let coordinator = &host.router.coordinator;
        let kind = host.kind_id();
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
                    return Err(coordinator.report_no_host(host.name()));
                }
                if host.refuses_activation() {
                    return Err(SendFault::Overloaded);
                }
                host.insert(bytes, key.to_boxed())
            };
            match host.offer_message(&entry, message) {
                Ok(()) => {
                    if !host.is_stateless() {
                        let _ = self.entry.set(entry);
                    }
                    return Ok(());
                }
                Err(Rejection::Fault(fault)) => return Err(fault),
                Err(Rejection::Removed) => {}
            }
        }
    }

    #[cold]
    fn is_private(&self, message: &mut dyn AnyMessage) -> bool {
        if let Some(call) = message.take_inbound() {
            message.set_inbound(call);
            return false;
        }
        let public = (self.vtable.methods)();
        public.iter().all(|method| method.name != message.method())
    }

    /// Warns of a call that cannot be serialized, unless it never has to leave this node.
    #[cold]
    pub(in crate::grain) fn check_local_only(&self, method: &'static str) {
        let is_placed = self
            .host_and_key()
            .is_ok_and(|(host, _)| !host.is_stateless());
        if is_placed && self.origin.is_none() {
            warn_of_local_only(self.system(), (self.vtable.name)().text, method);
        }
    }

    /// Sends a message, or leaves it in place.
    pub(in crate::grain) fn deliver(
        &self,
        key: &dyn AnyKey,
        message: &mut dyn AnyMessage,
    ) -> Result<(), SendFault> {
        let _request = self.request.enter();
        let (host, bytes) = self.host_and_key()?;
        if let Some(entry) = self.entry.get() {
            // The slot would hold the message for another node. But it belongs to this activation's
            // work, and may not be serializable.
            if let Some(origin) = &self.origin
                && entry.is_moving()
                && self.is_private(message)
                && origin.hand_over(message).is_ok()
            {
                return Ok(());
            }
            match host.offer_message(entry, message) {
                Ok(()) => return Ok(()),
                Err(Rejection::Fault(fault)) => return Err(fault),
                Err(Rejection::Removed) => {}
            }
        }
        self.route(host.select(bytes), bytes, key, message)
    }

    /// Boxed, because an `async fn` would be compiled in the crate that awaits it.
    pub(in crate::grain) fn deliver_waiting<'a>(
        &'a self,
        key: &'a dyn AnyKey,
        message: &'a mut dyn AnyMessage,
    ) -> BoxFuture<'a, Result<(), SendFault>> {
        Box::pin(async move { self.request.around(pin!(self.wait(key, message))).await })
    }

    /// Waits for capacity, following the grain if it moves meanwhile.
    async fn wait(&self, key: &dyn AnyKey, message: &mut dyn AnyMessage) -> Result<(), SendFault> {
        let (host, bytes) = self.host_and_key()?;
        let owner_now = || host.router.owner(host.kind_id(), bytes.as_slice());
        let attempt = |message: &mut dyn AnyMessage| {
            // A strict sender can lose its lease while it waits.
            if is_revoked() {
                return Err(SendFault::NoQuorum);
            }
            self.deliver(key, message)
        };
        loop {
            let fault = match attempt(message) {
                Err(fault) if fault.is_full() => fault,
                done => return done,
            };
            let owner = owner_now();
            match (host.find(bytes), owner.zip(host.router.remote())) {
                (Some(entry), _) => match host.wait(&entry, message).await {
                    Err(SendFault::GrainMoving) => {}
                    // Includes the verdict of a mailbox that rejects instead of applying backpressure.
                    done => return done,
                },
                (None, Some((to, remote))) if fault == SendFault::Backpressure => {
                    let mut send = || {
                        if owner_now() != owner {
                            return Err(SendFault::MailboxFull);
                        }
                        attempt(message)
                    };
                    let target = grain(host.kind_id(), bytes);
                    match remote.with_backpressure(to.addr, target, &mut send).await {
                        Err(fault) if fault.is_full() || owner_now() != owner => {}
                        done => return done,
                    }
                }
                (None, _) => {
                    if let Some(has_capacity) = host.pace(None) {
                        has_capacity.await;
                    }
                }
            }
        }
    }

    pub(in crate::grain) fn path(&self, key: &dyn AnyKey) -> ActorPath {
        let origin = self.origin.as_ref();
        origin.map_or_else(|| key.path(), AnyRef::path)
    }

    pub(in crate::grain) fn identity(&self) -> u64 {
        self.origin
            .as_ref()
            .map_or_else(|| self.hash(), AnyRef::uid)
    }

    pub(in crate::grain) fn is_stateless(&self) -> bool {
        self.host_and_key()
            .is_ok_and(|(host, _)| host.is_stateless())
    }

    pub(in crate::grain) fn local(&self) -> Option<AnyRef> {
        self.origin.clone()
    }

    pub(in crate::grain) fn local_recipient(&self) -> Option<AnyRef> {
        self.entry
            .get()?
            .activation()
            .or_else(|| self.find()?.activation())
    }

    pub(in crate::grain) fn subscriber_id(&self) -> Option<u64> {
        let origin = self.origin.as_ref()?;
        let (host, bytes) = self.host_and_key().ok()?;
        // Each activation is then a subscriber of its own.
        if host.is_stateless() || host.kind.as_ref()?.subscribing == Subscribing::Transient {
            return None;
        }
        Some(host.subscriptions.uid(bytes).unwrap_or(origin.uid()))
    }

    pub(in crate::grain) fn cannot_subscribe_again(&self) -> bool {
        let (Some(origin), Ok((host, _))) = (&self.origin, self.host_and_key()) else {
            return false;
        };
        !host.is_stateless() && cannot_subscribe_again(host, origin.uid())
    }

    pub(in crate::grain) fn subscribe_grain(&self) -> Option<BoxFuture<'static, StopReason>> {
        let uid = self.subscriber_id()?;
        let (host, bytes) = self.host_and_key().ok()?;
        Some(Box::pin(subscribe(Arc::clone(host), bytes, uid)))
    }

    pub(in crate::grain) fn activations(&self) -> Option<Arc<dyn Activations>> {
        let entry = self.entry.get()?;
        Some(if entry.is_removed() {
            self.find()?
        } else {
            Arc::<Entry>::clone(entry)
        })
    }

    pub(in crate::grain) fn locator(&self, key: &dyn AnyKey) -> Option<Arc<dyn Relocatable>> {
        let (host, bytes) = self.host_and_key().ok()?;
        // No single activation stands for a stateless worker.
        if host.is_stateless() {
            return None;
        }
        let kind = host.kind_id();
        let bytes = bytes.clone();
        let system = self.system().clone();
        Some(Arc::new(Locator {
            system: system.clone(),
            path: self.path(key),
            protocol: None,
            send: Box::new(move |call| match Service::of(&system) {
                Some(service) => {
                    drop(service.call(service.coordinator().me, kind, bytes.as_slice(), call))
                }
                None => call.refuse(no_service(&system).into()),
            }),
        }))
    }

    pub(in crate::grain) fn address(&self) -> Option<Address> {
        Some(Address::Grain {
            kind: (self.vtable.name)().kind_id(),
            key: self.bytes.as_ref().ok()?.as_slice().to_vec(),
        })
    }

    pub(in crate::grain) fn pace(&self) -> Option<BoxFuture<'static, ()>> {
        let (host, bytes) = self.host_and_key().ok()?;
        if let Some(entry) = self.entry.get().filter(|entry| !entry.is_removed()) {
            return host.pace(Some(entry));
        }
        let kind = host.kind_id();
        let view = host.router.coordinator.view();
        match self.cache.remote_owner(&view, kind, bytes) {
            Some(owner) => owner.pace(grain(kind, bytes)),
            None => host.pace(None),
        }
    }

    /// Applies wherever the grain is, because it can move to this node while the ask waits.
    pub(in crate::grain) fn default_timeout(&self) -> Option<DefaultTimeout> {
        let (host, _) = self.host_and_key().ok()?;
        let remote = host.router.remote();
        Some(DefaultTimeout {
            limit: remote.map_or(REMOTE_ASK_TIMEOUT, Remote::ask_timeout),
            runtime: self.system().runtime().clone(),
        })
    }

    pub(in crate::grain) fn home(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        Some(self.system().home())
    }

    pub(in crate::grain) fn stop(&self, how: StopKind) {
        if let Ok((host, bytes)) = self.host_and_key() {
            host.stop(bytes.as_slice(), how);
        }
    }
}
