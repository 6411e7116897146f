//! The target of a grain reference: it erases the type of each message, and passes it to a [`Route`].

use std::any::Any;
use std::sync::Arc;

use futures_core::future::BoxFuture;

use crate::actor::call::ask_log::{Effect, Fate, LoggedAsk};
use crate::actor::cell::current;
use crate::actor::cell::message::with_message;
use crate::actor::refs::address::Address;
use crate::actor::refs::target::{Activations, DefaultTimeout, Relocatable};
use crate::actor::{
    ActorPath, ActorRef, AnyRef, Protocol, RefTarget, StopKind, StopReason, Unsent, Waiting,
    WireProtocol,
};
use crate::grain::client::ClientTarget;
use crate::grain::directory::vtable::{Callee, KeyOf};
use crate::grain::routing::route::Route;
use crate::system::ActorSystem;
use crate::wire::KeyBytes;

pub(in crate::grain) struct GrainTarget<G: Callee> {
    pub(in crate::grain) key: KeyOf<G>,
    pub(in crate::grain) route: Route,
}

impl<G: Callee> GrainTarget<G> {
    /// Returns a reference, which calls another cluster if this process is a client or the grain's
    /// home is another datacenter.
    pub(in crate::grain) fn reference(system: &ActorSystem, key: G::Key) -> ActorRef<G::Messages> {
        let route = Route::new(system, G::vtable(), KeyBytes::of(&key));
        if let Some(members) = route.other_cluster() {
            return ClientTarget::grain::<G>(
                members,
                route.held_calls(),
                key,
                system.request_link(),
            );
        }
        let key = KeyOf(key);
        ActorRef::from_target(Arc::new(Self { key, route }))
    }

    /// Precedes each delivery. A tell is logged here, because a local actor's tells have no time for that.
    #[inline]
    #[cfg_attr(not(feature = "persistence"), allow(clippy::unnecessary_wraps))]
    fn prepare(&self, message: G::Messages) -> Result<G::Messages, Unsent<G::Messages>> {
        if message.is_local_only() {
            self.route.check_local_only(message.method());
        }
        if G::IS_DURABLE
            && let Some(log) = current::ask_log()
            && !(message.is_ask() || message.is_special())
            && !message.is_idempotent()
            && (<G::Messages as Protocol>::DECLARED || !message.only_reads())
        {
            LoggedAsk::new(log, message.method(), Effect::Always).end(Fate::Handled);
        }
        #[cfg(feature = "persistence")]
        if G::IS_DURABLE {
            return crate::system::keyed_call::with_request_key(message, self);
        }
        Ok(message)
    }
}

impl<G: Callee> RefTarget<G::Messages> for GrainTarget<G> {
    fn deliver(&self, message: G::Messages) -> Result<(), Unsent<G::Messages>> {
        let mut message = Some(self.prepare(message)?);
        with_message(self.route.deliver(&self.key, &mut message), &mut message)
    }

    fn deliver_waiting(&self, message: G::Messages) -> Waiting<'_, G::Messages> {
        let prepared = self.prepare(message);
        Box::pin(async move {
            let mut message = Some(prepared?);
            let sent = self.route.deliver_waiting(&self.key, &mut message).await;
            with_message(sent, &mut message)
        })
    }

    fn unlinked(&self) -> Option<ActorRef<G::Messages>> {
        let route = self.route.unlinked()?;
        let key = KeyOf(self.key.0.clone());
        Some(ActorRef::from_target(Arc::new(Self { key, route })))
    }

    fn path(&self) -> ActorPath {
        self.route.path(&self.key)
    }

    fn identity(&self) -> u64 {
        self.route.identity()
    }

    fn keeps_order(&self) -> bool {
        !self.route.is_stateless()
    }

    fn local(&self) -> Option<AnyRef> {
        self.route.local()
    }

    fn local_recipient(&self) -> Option<AnyRef> {
        self.route.local_recipient()
    }

    fn subscriber_id(&self) -> Option<u64> {
        self.route.subscriber_id()
    }

    fn cannot_subscribe_again(&self) -> bool {
        self.route.cannot_subscribe_again()
    }

    fn subscribe_grain(&self) -> Option<BoxFuture<'static, StopReason>> {
        self.route.subscribe_grain()
    }

    fn activations(&self) -> Option<Arc<dyn Activations>> {
        self.route.activations()
    }

    fn relocatable(&self) -> Option<Arc<dyn Relocatable>> {
        self.route.locator(&self.key)
    }

    fn address(&self) -> Option<Address> {
        self.route.address()
    }

    fn pace(&self) -> Option<BoxFuture<'static, ()>> {
        self.route.pace()
    }

    fn home(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        self.route.home()
    }

    fn default_timeout(&self) -> Option<DefaultTimeout> {
        self.route.default_timeout()
    }

    fn may_be_durable(&self) -> bool {
        G::IS_DURABLE
    }

    fn durable_kind(&self) -> Option<&'static str> {
        G::IS_DURABLE.then_some(G::kind().text)
    }

    fn stop(&self, how: StopKind) {
        self.route.stop(how);
    }
}
