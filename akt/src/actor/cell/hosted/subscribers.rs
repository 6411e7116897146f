//! Tells a grain's subscribers of changes, and checks their access again after each.
//!
//! A grain with subscribers is observed, so its messages take the slow path. Other actors only check
//! that flag.

use std::sync::Arc;

use bytes::Bytes;

use crate::actor::call::caller::{CallInfo, Caller};
use crate::actor::call::message_context::MessageContext;
use crate::actor::cell::Phase;
use crate::actor::cell::backlog::Origin;
use crate::actor::cell::turn::Turn;
use crate::actor::error::{AskFault, SendFault};
use crate::actor::remoting::transport::InboundCall;
use crate::actor::step::{Access, Gate};
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::panic::contain;

/// The number of consecutive activations whose stop refreshes the views at once. Later ones do so after a
/// pause, because a start hook can make actors call the grain, so calls do not prove that it is in use.
const PROMPT_STOP_REFRESHES: u32 = 8;

/// Runs the call hook for a subscription.
pub(crate) type Permits<'a> = &'a mut dyn FnMut(&CallInfo) -> bool;

/// The subscriptions to one grain. They outlive its activations.
pub(crate) trait Subscribers: Send + Sync {
    /// Closes the subscriptions that the hook refuses.
    fn recheck(&self, permits: Permits<'_>);

    /// Makes the views read again.
    fn notify(&self);

    /// Like [`notify`](Self::notify), after a pause of some seconds.
    fn notify_later(&self);

    /// Returns `false` if all subscriptions are to broadcasts.
    fn has_views(&self) -> bool;

    /// Sends a value. In a durable step, it waits for `end_step` and then for the commit.
    fn broadcast(&self, name: &'static str, value: Bytes) -> Result<(), SendFault>;

    /// Passes the step's broadcasts to its gate.
    fn end_step(self: Arc<Self>);

    /// Ends all subscriptions with [`SendFault::GrainDeleted`].
    fn end_as_deleted(&self);

    /// Replaces the number of consecutive activations whose stop has refreshed the views.
    fn swap_stop_refreshes(&self, count: u32) -> u32;

    fn callers(&self) -> Vec<Caller>;

    /// Returns `true` if there are no subscriptions, and none will be added.
    fn is_retired(&self) -> bool;
}

/// An activation's side of its grain's subscriptions.
pub(in crate::actor::cell) struct Subscribed {
    subscribers: Arc<dyn Subscribers>,
    /// The state may have changed since the subscriptions were checked.
    has_changed: bool,
    /// The state may differ from the one that a new activation has after its start hooks.
    differs_from_new: bool,
    /// The number of activations right before this one whose stop has refreshed the views.
    stop_refreshes: u32,
    /// Someone other than a subscriber has called this activation.
    was_called: bool,
    /// The latest message is from a subscriber, and no step has committed since.
    is_view_read: bool,
}

impl Subscribed {
    /// Makes the views read from the next activation, unless this one has existed only for their last read.
    fn refresh_at_stop(&self) {
        // Otherwise, a hook that always changes the state would keep the grain active.
        let is_only_for_views = self.stop_refreshes > 0 && !self.was_called;
        if is_only_for_views || !self.subscribers.has_views() {
            return;
        }

        let count = self.stop_refreshes.saturating_add(1);
        self.subscribers.swap_stop_refreshes(count);
        if count <= PROMPT_STOP_REFRESHES {
            self.subscribers.notify();
        } else {
            self.subscribers.notify_later();
        }
    }
}

impl Turn<'_> {
    #[inline]
    fn subscribed(&mut self) -> Option<&mut Subscribed> {
        if !self.engine().is_observed {
            return None;
        }
        self.observer()?.subscribed.as_mut()
    }

    /// Starts to report to the grain's subscribers, if it has any.
    pub(super) fn attach_subscribers(&mut self) {
        let Some(subscribers) = self.base().owner().and_then(|owner| owner.subscribers()) else {
            return;
        };
        if let Some(known) = self.subscribed() {
            known.subscribers = subscribers;
            return;
        }
        let stop_refreshes = subscribers.swap_stop_refreshes(0);
        self.extras().observer.get_or_insert_default().subscribed = Some(Subscribed {
            stop_refreshes,
            // Only an activation that follows a refresh is known to be new. Any other may have changed
            // before it was observed, or have fields that moved here.
            differs_from_new: stop_refreshes == 0,
            was_called: false,
            is_view_read: false,
            subscribers,
            has_changed: false,
        });
        self.engine().start_observing();
    }

    /// Starts to report to the subscribers of earlier activations, for whom this one is a change.
    pub(super) fn attach_earlier_subscribers(&mut self) {
        self.attach_subscribers();
        if let Some(subscribed) = self.subscribed() {
            subscribed.has_changed = true;
        }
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
        let step = self
            .vtable()
            .is_durable()
            .then(|| self.open_step(Access::Read));
        owner.subscribe(call, &mut |info| self.permits_subscriber(info));
        self.attach_subscribers();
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
        let context = MessageContext::of_origin(call.caller().clone().into_origin());
        let context_before = self.extras().context.replace(context);
        let mut is_permitted = false;
        contain(|| is_permitted = self.claim.parts().is_some_and(|parts| hook(parts, call)));
        self.extras().context = context_before;
        is_permitted
    }

    /// Records that user code may change the state.
    #[inline]
    pub(super) fn note_change(&mut self) {
        let is_running = self.lifecycle().phase() == Phase::Running;
        if let Some(subscribed) = self.subscribed() {
            subscribed.has_changed = true;
            subscribed.differs_from_new |= is_running;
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
        if self.subscribed().is_some() && !self.vtable().is_durable() && !self.claim.is_parked() {
            self.report_change();
        }
    }

    /// A handler that takes `&self` can still emit events, or delete the state. That fails a view's read, which
    /// would otherwise cause the next one.
    pub(super) fn before_commit(
        &mut self,
        gate: &dyn Gate,
        access: Access,
    ) -> Result<(), StoreError> {
        let Some(subscribed) = self.subscribed() else {
            return Ok(());
        };
        let has_changed = gate.step().has_emitted_or_deleted;
        // A read that was deferred or refused leaves the flag set for a hook or callback.
        let is_view_read = std::mem::take(&mut subscribed.is_view_read);
        if has_changed && is_view_read && access == Access::Read {
            let detail = "a watched handler cannot emit an event or delete the state; watch a handler that only reads";
            return Err(StoreError::new(StoreErrorKind::Rejected, detail));
        }
        subscribed.has_changed |= has_changed;
        Ok(())
    }

    pub(super) fn set_view_read(&mut self, is_view_read: bool) {
        if let Some(subscribed) = self.subscribed() {
            subscribed.is_view_read = is_view_read;
        }
    }

    pub(super) fn has_subscribers(&mut self) -> bool {
        self.subscribed().is_some()
    }

    pub(super) fn note_ordinary_call(&mut self) {
        if let Some(subscribed) = self.subscribed() {
            subscribed.was_called = true;
        }
    }

    /// Refreshes the views if a stop or passivation hook changes the stored state. Their reads go to
    /// the next activation, which starts after the commit.
    pub(super) fn report_change_at_stop(&mut self, gate: &dyn Gate, access: Access) {
        use crate::actor::cell::Activity;

        let is_stopping = matches!(
            self.engine().activity,
            Activity::StopHook | Activity::PassivateHook
        );
        if is_stopping
            && self.has_subscribers()
            && (gate.step().has_emitted_or_deleted || self.would_store_state(gate, access))
            && let Some(subscribed) = self.subscribed()
        {
            subscribed.refresh_at_stop();
        }
    }

    /// Refreshes the views of a grain that has fields which end with this activation.
    pub(super) fn report_lost_state(&mut self) {
        let durable = self.vtable().durable.as_ref();
        let is_fully_stored = durable.is_some_and(|durable| !durable.has_transient_fields);
        if !self.has_subscribers() || is_fully_stored {
            return;
        }
        let base = self.base();
        // No view has read from an activation that failed to start, and a read would fail too.
        let has_served = base.processed() > 0;
        // A move renews the subscriptions, at a limited rate that these reads would bypass.
        let is_moving = base.owner().is_some_and(|owner| owner.is_moving());
        if has_served
            && !is_moving
            && let Some(subscribed) = self.subscribed()
            && subscribed.differs_from_new
        {
            subscribed.refresh_at_stop();
        }
    }

    /// The check comes first, so that a caller who loses access in a step gets none of its broadcasts.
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
        // A read after a stop hook activates the grain again, so only `refresh_at_stop` may cause one.
        let is_serving = matches!(
            self.lifecycle().phase(),
            Phase::New | Phase::Started | Phase::Running
        );
        // What a durable grain's stop hook commits can revoke access too.
        let is_checked = is_serving || (self.vtable().is_durable() && self.claim.has_state());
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
