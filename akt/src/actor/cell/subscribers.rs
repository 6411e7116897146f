//! Tells a grain's subscribers of changes, and checks their access again after each.
//!
//! A grain with subscribers is observed, so its messages take the slow path. Other actors only check
//! that flag.

use std::sync::Arc;

use bytes::Bytes;

use super::Phase;
use super::pending::deferred::Origin;
use super::turn::Turn;
use crate::actor::call::caller::{CallInfo, Caller};
use crate::actor::call::message_context::MessageContext;
#[cfg(feature = "persistence")]
use crate::actor::durable::{Access, Gate};
use crate::actor::error::{AskFault, SendFault};
use crate::actor::remoting::transport::InboundCall;
use crate::base::panic::contain;

/// Runs the call hook for a subscription.
pub(crate) type Permits<'a> = &'a mut dyn FnMut(&CallInfo) -> bool;

/// The subscriptions to one grain. They outlive its activations.
pub(crate) trait Subscribers: Send + Sync {
    /// Closes the subscriptions that the hook refuses.
    fn recheck(&self, permits: Permits<'_>);

    /// Makes the views read again.
    fn notify(&self);

    /// Sends a value. In a durable step, it waits for `end_step` and then for the commit.
    fn broadcast(&self, name: &'static str, value: Bytes) -> Result<(), SendFault>;

    /// Passes the step's broadcasts to its gate.
    #[cfg(feature = "persistence")]
    fn end_step(self: Arc<Self>);

    /// Ends all subscriptions with [`SendFault::GrainDeleted`].
    #[cfg(feature = "persistence")]
    fn end_as_deleted(&self);

    fn callers(&self) -> Vec<Caller>;

    /// Returns `true` if there are no subscriptions, and none will be added.
    fn is_retired(&self) -> bool;
}

/// An activation's side of its grain's subscriptions.
pub(super) struct Subscribed {
    subscribers: Arc<dyn Subscribers>,
    /// The state may have changed since the subscriptions were checked.
    has_changed: bool,
}

impl Turn {
    #[inline]
    fn subscribed(&mut self) -> Option<&mut Subscribed> {
        if !self.engine().observed {
            return None;
        }
        self.observer()?.subscribed.as_mut()
    }

    /// Starts to report to the grain's subscribers, if it has any.
    pub(super) fn attach_subscribers(&mut self) {
        let Some(subscribers) = self.base().owner().and_then(|owner| owner.subscribers()) else {
            return;
        };
        let has_changed = self.subscribed().is_some_and(|known| known.has_changed);
        self.extras().observer.get_or_insert_default().subscribed = Some(Subscribed {
            subscribers,
            has_changed,
        });
        self.engine().observes();
    }

    /// Handles a request to subscribe. It is a step, so that its reply waits for the commit of the
    /// state that the hook has seen.
    #[cold]
    pub(super) fn subscribe(&mut self, call: InboundCall, origin: Origin) {
        self.release_permit(origin.permit);
        self.begin_message();
        let Some(owner) = self.base().owner().cloned() else {
            return call.refuse(AskFault::Refused("only a grain can be watched".into()));
        };
        #[cfg(feature = "persistence")]
        let step = self
            .vtable()
            .is_durable()
            .then(|| self.open_step(Access::Read));
        owner.subscribe(call, &mut |info| self.permits_subscriber(info));
        self.attach_subscribers();
        #[cfg(feature = "persistence")]
        if step.is_some() {
            drop(self.end_step(Ok(())));
        }
        self.after_handler();
    }

    /// A panic counts as a refusal, so that one subscriber cannot fail the calls of others.
    fn permits_subscriber(&mut self, call: &CallInfo) -> bool {
        let Some(hook) = self.vtable().call_hook else {
            return true;
        };
        // The hook may read the caller from its context.
        let context = MessageContext::of_caller(call.caller().clone());
        let context_before = self.extras().context.replace(context);
        let mut is_permitted = false;
        contain(|| is_permitted = self.parts().is_some_and(|(parts, _)| hook(parts, call)));
        self.extras().context = context_before;
        is_permitted
    }

    /// Records that user code may change the state.
    #[inline]
    pub(super) fn note_change(&mut self) {
        if let Some(subscribed) = self.subscribed() {
            subscribed.has_changed = true;
        }
    }

    /// Reports a change after which the hook cannot run yet. It runs after the next handler, which is
    /// a view's read at the latest.
    pub(super) fn note_interruption(&mut self) {
        if let Some(subscribed) = self.subscribed() {
            subscribed.has_changed = true;
            subscribed.subscribers.notify();
        }
    }

    /// Follows a handler, hook or callback. For a durable grain, the end of the step does this work.
    #[inline]
    pub(super) fn after_handler(&mut self) {
        if self.subscribed().is_some() && !self.vtable().is_durable() && self.pending().is_none() {
            self.report_change();
        }
    }

    /// A handler that takes `&self` can still emit events, or delete the state.
    #[cfg(feature = "persistence")]
    pub(super) fn before_commit(&mut self, gate: &dyn Gate) {
        if let Some(subscribed) = self.subscribed() {
            subscribed.has_changed |= gate.has_emitted_or_deleted();
        }
    }

    /// The check comes first, so that a caller who loses access in a step gets none of its broadcasts.
    #[cfg(feature = "persistence")]
    pub(super) fn after_step(&mut self) {
        if let Some(subscribed) = self.subscribed() {
            let subscribers = Arc::clone(&subscribed.subscribers);
            self.report_change();
            subscribers.end_step();
        }
    }

    /// This need not wait for the commit, because the replies to the resulting reads do.
    #[inline(never)]
    fn report_change(&mut self) {
        // A read after a stop hook would activate the grain again, and so it would never stay passivated.
        let is_serving = matches!(
            self.engine().phase,
            Phase::New | Phase::Started | Phase::Running
        );
        // What a durable grain's stop hook commits can revoke access too.
        let is_checked = is_serving || (self.vtable().is_durable() && self.engine().has_state);
        let Some(subscribed) = self.subscribed().filter(|_| is_checked) else {
            return;
        };
        let subscribers = Arc::clone(&subscribed.subscribers);
        if subscribed.has_changed {
            subscribed.has_changed = !is_serving;
            if self.vtable().call_hook.is_some() {
                subscribers.recheck(&mut |call| self.permits_subscriber(call));
            }
            if is_serving {
                subscribers.notify();
            }
        }
        if subscribers.is_retired()
            && let Some(observer) = self.observer()
        {
            observer.subscribed = None;
            self.observe_less();
        }
    }
}
