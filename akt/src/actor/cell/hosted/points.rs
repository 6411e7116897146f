//! Every point at which the local runtime calls the code for durable actors and grains.
//!
//! `before_…` and `after_…` always let the caller continue. `around_…` runs what it is given, as a
//! step if the actor is durable. `intercept…` may take over, and then the caller must not continue.

#![cfg_attr(
    not(all(feature = "cluster", feature = "persistence")),
    allow(
        unused_mut,
        unused_variables,
        clippy::extra_unused_type_parameters,
        reason = "the features use them"
    )
)]

use std::ops::ControlFlow;
use std::task::Poll;

use crate::actor::cell::authorize::Authorization;
use crate::actor::cell::backlog::{Deferred, Origin};
use crate::actor::cell::message::AnyMessage;
use crate::actor::cell::observation::Running;
use crate::actor::cell::raw::Outcome;
use crate::actor::cell::turn::{Exit, Next, Turn};
use crate::actor::cell::{Activity, CellVTable, HookSlot, Parts, Phase, Step};
use crate::actor::error::AskFault;
use crate::actor::options::HandlerOptions;
use crate::actor::remoting::transport::InboundCall;
use crate::actor::step::{Access, Fact};
use crate::actor::traits::Actor;
use crate::base::panic::contain;

/// On the way from the mailbox to the handler, in this order.
impl Turn<'_> {
    /// Precedes all else, so that a durable actor's memory arrives during the other checks.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(in crate::actor::cell) fn before_turn<A: Actor>(&mut self) {
        if const { A::DURABILITY.is_some() } {
            self.base().prefetch_extras();
            if let Some(session) = self.session() {
                session.prefetch();
            }
        }
    }

    /// Holds back the next message while the state is invalid or the store is behind.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(in crate::actor::cell) fn check_store<A: Actor>(&mut self) -> Next {
        if const { A::DURABILITY.is_some() } && self.is_running() {
            return self.check_gate();
        }
        Next::Message
    }

    /// Returns `true` if [`intercept`](Self::intercept) refuses asks, so that none may return to the stash without it.
    #[inline]
    pub(in crate::actor::cell) fn may_refuse_any_ask(&mut self) -> bool {
        self.vtable().is_durable() && self.gate().is_some_and(|gate| gate.outage().is_some())
    }

    /// Returns `true` if it has deferred or refused the message.
    #[inline]
    pub(in crate::actor::cell) fn intercept(
        &mut self,
        message: &mut dyn AnyMessage,
        origin: Origin,
    ) -> bool {
        #[cfg(feature = "cluster")]
        if self.vtable().is_durable() || self.has_subscribers() {
            self.note_sender(message, origin);
        }
        if self.vtable().is_durable() {
            return self.leave_to_successor(message, origin)
                || self.refuse_during_outage(message, origin)
                || self.defer_for_verification(message, origin)
                || self.withhold(message, origin)
                || self.defer_for_gate(message, origin);
        }
        false
    }

    /// Handles a request to subscribe, and returns any other call.
    #[inline]
    pub(in crate::actor::cell) fn intercept_call(
        &mut self,
        mut call: Box<InboundCall>,
        origin: Origin,
    ) -> Option<Box<InboundCall>> {
        if !self.vtable().is_durable() {
            call.drop_route_key();
        }
        #[cfg(feature = "cluster")]
        if call.kind().is_subscription() {
            self.subscribe(*call, origin);
            return None;
        }
        Some(call)
    }

    /// Follows the refusal of a call because of overload.
    #[inline]
    pub(in crate::actor::cell) fn after_overload(&mut self) {
        {
            self.base()
                .count(crate::actor::meter::Measure::CALL_REFUSED);
            self.return_unused_turn();
        }
    }

    /// Returns the handler options of a call for the gate, which must not be decoded before its step.
    #[inline]
    pub(in crate::actor::cell) fn intercept_options(
        &mut self,
        call: &InboundCall,
    ) -> Option<HandlerOptions> {
        if self.vtable().is_durable() && call.kind().needs_gate() {
            return Some(self.options_before_gate(call));
        }
        None
    }

    /// Precedes the stashing or rejection of a message that the behavior state does not accept.
    #[inline]
    pub(in crate::actor::cell) fn before_wrong_state(&mut self, kept: &mut Deferred) {
        if kept.message.is_stored_call()
            && let Some(gate) = self.gate()
        {
            gate.note(Fact::DeferredStoredCall);
        }
    }

    /// Keeps a stored call that would be rejected, and returns any other message.
    #[inline]
    pub(in crate::actor::cell) fn intercept_rejection(
        &mut self,
        mut kept: Deferred,
    ) -> Option<Deferred> {
        if kept.message.is_stored_call() {
            self.defer_stored_call(kept);
            return None;
        }
        Some(kept)
    }

    /// Offers a call for the gate to the `#[on(call)]` hook, and returns any other call.
    #[inline]
    pub(in crate::actor::cell) fn intercept_authorization(
        &mut self,
        message: &mut dyn AnyMessage,
        call: Box<InboundCall>,
    ) -> ControlFlow<Authorization, Box<InboundCall>> {
        if call.kind().needs_gate() && self.vtable().is_durable() {
            return ControlFlow::Break(self.authorize_before_gate(message, call));
        }
        ControlFlow::Continue(call)
    }

    /// Calls [`run_handler`](Self::run_handler), unless the step turns out to need no handler.
    #[inline]
    pub(in crate::actor::cell) fn around_handler(
        &mut self,
        message: &mut dyn AnyMessage,
        authorization: Authorization,
    ) {
        if self.vtable().is_durable() {
            return self.dispatch_step(message, authorization);
        }
        self.run_handler(message);
        self.after_user_code();
    }

    /// Surrounds the start of an observed handler's timing and span.
    #[inline]
    pub(in crate::actor::cell) fn around_observation(
        &mut self,
        message: &dyn AnyMessage,
        observe: impl FnOnce(&mut Self, &dyn AnyMessage) -> Option<Running>,
    ) -> Option<Running> {
        #[cfg(feature = "cluster")]
        if !message.is_read_only() {
            self.note_change();
        }
        let running = observe(self, message);
        if self.vtable().is_durable() {
            self.trace_step(running.as_ref());
        }
        running
    }
}

/// Around callbacks, hooks and parked futures.
impl Turn<'_> {
    #[inline]
    pub(in crate::actor::cell) fn around_callback(&mut self, run: impl FnOnce(&mut Self)) {
        let step = self
            .vtable()
            .is_durable()
            .then(|| self.open_step(Access::Write));
        run(self);
        #[cfg(feature = "cluster")]
        self.note_change();
        self.after_user_code();
        if step.is_some() {
            drop(self.end_step(Ok(())));
        }
    }

    /// Returns `true` if another callback must not follow before the store has decided on the last.
    #[inline]
    pub(in crate::actor::cell) fn step_awaits_outcome(&mut self) -> bool {
        self.has_claim_savepoint()
    }

    /// `run` returns `None` if the hook has parked a future, whose end then ends the step.
    #[inline]
    pub(in crate::actor::cell) fn around_hook(
        &mut self,
        activity: Activity,
        run: impl FnOnce(&mut Self, Activity) -> Option<Outcome>,
    ) -> Option<Outcome> {
        #[cfg(feature = "cluster")]
        self.note_change();
        if self.vtable().is_durable()
            && (self.vtable().has_start || activity != Activity::StartHook)
        {
            let starts = matches!(activity, Activity::StartHook | Activity::StartedHook);
            let _gated = self.open_step(if starts { Access::Start } else { Access::Hook });
            return run(self, activity).map(|outcome| self.end_step(outcome));
        }
        run(self, activity)
    }

    /// Follows a handler, hook or callback, whether or not it has parked a future.
    #[inline]
    pub(in crate::actor::cell) fn after_user_code(&mut self) {
        #[cfg(feature = "cluster")]
        self.after_handler();
    }

    #[inline]
    pub(in crate::actor::cell) fn around_poll(
        &mut self,
        poll: impl FnOnce(&mut Self) -> Poll<Outcome>,
    ) -> Poll<Outcome> {
        let _gated = self.vtable().is_durable().then(|| self.enter_step());
        let polled = poll(self);
        if polled.is_pending() && self.vtable().is_durable() {
            return self.cancel_after_failed_read();
        }
        polled
    }

    /// Precedes the wait for a parked future. Returns how the turn ends, if it has refused the asks behind that.
    #[inline]
    pub(in crate::actor::cell) fn intercept_wait(&mut self) -> Option<Exit> {
        if self.vtable().is_durable() {
            return self.refuse_asks_behind_future();
        }
        None
    }

    /// Follows the end of a parked future. A failed commit replaces its outcome.
    #[inline]
    pub(in crate::actor::cell) fn after_future(&mut self, outcome: Outcome) -> Outcome {
        self.after_user_code();
        if self.vtable().is_durable() {
            self.forget_search();
            return self.end_step(outcome);
        }
        outcome
    }

    /// Precedes the cancellation of whatever is running. `fault` is what its caller is told.
    #[inline]
    pub(in crate::actor::cell) fn before_cancel(&mut self, fault: Option<AskFault>) {
        if self.vtable().is_durable() {
            self.roll_back(fault);
        }
    }

    /// Follows a panic or the start of a restart, either of which may have changed the state.
    #[inline]
    pub(in crate::actor::cell) fn after_cancel(&mut self) {
        #[cfg(feature = "cluster")]
        self.note_interruption();
    }
}

/// From the start of an actor to its end, in this order.
impl Turn<'_> {
    /// Returns `true` if it has begun to load the state. The start hook then follows the load.
    #[inline]
    pub(in crate::actor::cell) fn intercept_start(&mut self) -> bool {
        if self.vtable().is_durable() {
            if let Some(outcome) = self.run_hook(Activity::Recovery) {
                self.recovered(outcome);
            }
            return true;
        }
        false
    }

    /// Follows a load that had to wait.
    #[inline]
    pub(in crate::actor::cell) fn after_recovery(&mut self, outcome: Outcome) {
        debug_assert!(self.vtable().is_durable(), "only durable actors recover");
        self.recovered(outcome);
    }

    /// Follows the last start hook.
    #[inline]
    pub(in crate::actor::cell) fn after_start(&mut self) {
        #[cfg(feature = "cluster")]
        self.adopt_timers();
    }

    /// Returns `true` if the work of `phase` must wait until the store wakes the actor.
    #[inline]
    pub(in crate::actor::cell) fn phase_awaits_store(&mut self, phase: Phase) -> bool {
        if self.vtable().is_durable() {
            return match phase {
                // These hooks are steps, so they must not see the changes of an undecided transaction.
                Phase::RestartHook | Phase::Passivating => self.is_in_transaction(),
                Phase::Ended => self.awaits_flush(),
                _ => false,
            };
        }
        false
    }

    /// Returns `true` if the actor must check after each message whether it can leave its node.
    #[inline]
    pub(in crate::actor::cell) fn is_waiting_to_move(&mut self) -> bool {
        cfg_select! {
            feature = "cluster" => self.is_departing(),
            _ => false,
        }
    }

    /// Runs between messages, before the actor decides whether to stop.
    #[inline]
    pub(in crate::actor::cell) fn before_stop_check(&mut self) {
        #[cfg(feature = "cluster")]
        self.drain_if_pipes_ended();
    }

    /// Runs when a drain has no more messages to handle.
    #[inline]
    pub(in crate::actor::cell) fn after_drained(&mut self) {
        #[cfg(feature = "cluster")]
        self.end_late_pipes();
    }

    /// Precedes the decision on the stop hook, which must not see a state that may never be committed.
    #[inline]
    pub(in crate::actor::cell) fn before_stop_hook(&mut self) {
        if self.vtable().is_durable() {
            self.leave_admission_queue();
            if self.is_state_lost() {
                self.lifecycle().mark_not_started();
            }
        }
    }

    /// Precedes the end of the timers of an actor that has stopped in an orderly way.
    #[inline]
    pub(in crate::actor::cell) fn before_timers_end(&mut self) {
        #[cfg(feature = "cluster")]
        self.pass_on_timers();
    }

    /// Follows the closing of the mailbox. A later call goes to the next activation, which has not started yet.
    #[inline]
    pub(in crate::actor::cell) fn after_mailbox_closed(&mut self) {
        #[cfg(feature = "cluster")]
        self.report_lost_state();
    }

    /// Follows the release of all else that the actor has owned. The gate refers to the cell, which would leak.
    #[inline]
    pub(in crate::actor::cell) fn after_release(&mut self) {
        if let Some(session) = self.claim.session().and_then(Option::take) {
            self.base().set_grain_gate(None);
            contain(|| drop(session));
        }
    }
}

/// Starts the actor's hook for `activity`, or the load of its state, which is parked like a hook.
#[inline]
pub(in crate::actor::cell) fn start_hook_or_recovery<'a>(
    vtable: &'static CellVTable,
    activity: Activity,
    parts: Parts<'a>,
    slot: HookSlot<'a>,
) -> Step<'a> {
    if activity == Activity::Recovery
        && let Some(durable) = &vtable.durable
    {
        return super::steps::recover(durable, parts, slot);
    }
    (vtable.hook)(parts, activity, slot)
}
