//! References that a hand-written route gets for a request with an idempotency key.
//!
//! Such a reference forwards everything to the real one. Its only effect is that the calls of a task, which inherits no
//! context, still belong to the [request](RequestLink).

use std::any::Any;
use std::fmt;
use std::pin::pin;
use std::sync::Arc;

use futures_util::future::BoxFuture;

use crate::actor::call::request_attempt::RequestLink;
use crate::actor::call::timeouts::Timeouts;
use crate::actor::error::Unsent;
use crate::actor::message::{StopReason, Terminated};
use crate::actor::path::ActorPath;
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::refs::address::Address;
use crate::actor::refs::any::AnyRef;
use crate::actor::refs::target::{
    Activations, Command, DefaultTimeout, OptionsSource, RefTarget, Relocatable, StopKind, Waiting,
};
use crate::actor::traits::Protocol;

impl<P: Protocol> ActorRef<P> {
    /// Returns an equal reference whose calls belong to `request`, or this one if the link has no request.
    #[inline]
    pub(crate) fn linked_to(self, request: RequestLink) -> Self {
        if cfg!(feature = "http") && request.is_set() {
            let actor = self.unwrapped().clone();
            return Self::from_target(Arc::new(Linked { actor, request }));
        }
        self
    }

    /// Returns an equal reference that has no link to a request. A subscription or a routee needs that, because its
    /// messages belong to the request of their sender.
    pub(crate) fn unlinked(&self) -> Self {
        let unlinked = self.port().and_then(|port| port.unlinked());
        unlinked.unwrap_or_else(|| self.clone())
    }

    /// Returns the real reference behind a [`Linked`] one, and otherwise this one. A grain's target has its own link.
    pub(super) fn unwrapped(&self) -> &Self {
        self.as_linked().map_or(self, |linked| &linked.actor)
    }

    /// Returns the link of a weak reference that is made from this one.
    pub(super) fn derived_link(&self) -> RequestLink {
        let linked = self.as_linked();
        linked.map_or_else(RequestLink::default, |linked| linked.request.derived())
    }

    fn as_linked(&self) -> Option<&Linked<P>> {
        self.port()?.linked()
    }
}

/// The target of a reference that is linked to a request.
pub struct Linked<P> {
    actor: ActorRef<P>,
    request: RequestLink,
}

impl<P> fmt::Debug for Linked<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Linked").finish_non_exhaustive()
    }
}

impl<P: Protocol> RefTarget<P> for Linked<P> {
    fn deliver(&self, message: P) -> Result<(), Unsent<P>> {
        let _request = self.request.enter();
        self.actor.deliver(message)
    }

    fn deliver_waiting(&self, message: P) -> Waiting<'_, P>
    where
        P: Send + 'static,
    {
        Box::pin(async move {
            // The target has already rejected this message once, so it must not get another tell.
            if let Some(port) = self.actor.port() {
                return self.request.around(port.deliver_waiting(message)).await;
            }
            let sending = pin!(self.actor.send_waiting(message, false));
            self.request.around(sending).await
        })
    }

    fn linked(&self) -> Option<&Self> {
        Some(self)
    }

    fn unlinked(&self) -> Option<ActorRef<P>> {
        Some(self.actor.unlinked())
    }

    fn translates(&self) -> bool {
        self.actor.port().is_some_and(|port| port.translates())
    }

    fn identity(&self) -> u64 {
        self.actor.uid()
    }

    fn stop(&self, how: StopKind) {
        self.actor.end(how);
    }

    fn dead_letter(&self, method: &'static str) {
        self.actor.note_dead(method);
    }

    fn pace(&self) -> Option<BoxFuture<'static, ()>> {
        self.actor.port()?.pace()
    }

    fn command(&self, command: Command) -> bool {
        self.actor.port().is_some_and(|port| port.command(command))
    }

    fn home(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        Some(self.actor.home()?)
    }

    fn path(&self) -> ActorPath {
        self.actor.path()
    }

    fn is_stopped(&self) -> bool {
        self.actor.is_stopped()
    }

    fn local(&self) -> Option<AnyRef> {
        self.actor.local()
    }

    fn local_recipient(&self) -> Option<AnyRef> {
        self.actor.local_recipient()
    }

    fn activations(&self) -> Option<Arc<dyn Activations>> {
        self.actor.activations()
    }

    fn subscriber_id(&self) -> Option<u64> {
        self.actor.subscriber_id()
    }

    fn cannot_subscribe_again(&self) -> bool {
        self.actor.cannot_subscribe_again()
    }

    fn subscribe_grain(&self) -> Option<BoxFuture<'static, StopReason>> {
        self.actor.subscribe_grain()
    }

    fn options_source(&self) -> OptionsSource<'_, P> {
        self.actor.options_source()
    }

    fn timeouts(&self) -> Timeouts {
        self.actor.timeouts()
    }

    fn default_timeout(&self) -> Option<DefaultTimeout> {
        self.actor.default_timeout()
    }

    fn address(&self) -> Option<Address> {
        self.actor.address()
    }

    fn durable_kind(&self) -> Option<&'static str> {
        self.actor.durable_kind()
    }

    fn may_be_durable(&self) -> bool {
        self.actor.may_be_durable()
    }

    fn is_of_unknown_kind(&self) -> bool {
        self.actor.is_of_unknown_kind()
    }

    fn has_admission_control(&self) -> bool {
        self.actor.has_admission_control()
    }

    fn has_key(&self) -> bool {
        self.actor.has_key()
    }

    fn keeps_order(&self) -> bool {
        self.actor.keeps_order()
    }

    fn relocatable(&self) -> Option<Arc<dyn Relocatable>> {
        self.actor.relocatable()
    }

    fn representative(&self) -> Option<AnyRef> {
        self.actor.representative()
    }

    fn watch_remote(&self) -> Option<BoxFuture<'static, Terminated>> {
        self.actor.watch_remote()
    }

    fn reconnected(&self) -> Option<BoxFuture<'static, bool>> {
        self.actor.reconnected()
    }
}
