//! The actor lifecycle: starting, suspending and stopping.
//!
//! [`state`] has the phases and records what was requested. The other modules run the hooks, and tell
//! the children, the watchers and the system.
//!
//! A hook borrows the state and context as a handler does, and parks its future in the same slot. A
//! phase's work starts only when nothing is parked, so a hook never overlaps a handler or another
//! hook.
//!
//! Stop, suspend and reinstate requests arrive on the system queue, possibly while a future is
//! parked, and are only recorded. A kill or a replacement of the state drops the future first.
//! Requests made through the context are stored there until the next decision.

pub(super) mod failure;
pub(super) mod hooks;
pub(super) mod passivation;
pub(super) mod state;
pub(super) mod terminate;
pub(super) mod watchers;

use std::fmt;
use std::time::Duration;

use super::{Activity, Due, Phase, SystemMessage, hosted};
use crate::actor::cell::backlog::{Origin, Reason};
use crate::actor::cell::deadlock;
use crate::actor::cell::log;
use crate::actor::cell::raw::Outcome;
use crate::actor::cell::services::TimerEvent;
use crate::actor::cell::shared_extras::Order;
use crate::actor::cell::turn::{Exit, Next, Turn};
use crate::actor::error::StartError;
use crate::actor::event::Lifecycle;
use crate::actor::meter::Measure;
use crate::actor::refs::target::StopKind;
use crate::base::limits::{START_TIMEOUT, STOP_TIMEOUT};
use crate::base::panic::contain;
use crate::base::sync::Ordering;
use crate::base::time;
use crate::supervision::{Failure, HookTimeout};

impl Turn<'_> {
    /// Runs the start hook of a new or restarted actor.
    pub(super) fn run_start_hook(&mut self) {
        if self.poll_stop() {
            self.lifecycle().enter(Phase::Stopping);
            return;
        }
        if self.intercept_start() {
            return;
        }
        if let Some(outcome) = self.hook(Activity::StartHook) {
            self.start_hook_ended(outcome);
        }
    }

    /// Runs the `started` hook, once the actor is visible to lookups.
    pub(super) fn run_started_hook(&mut self) {
        if self.poll_stop() {
            self.lifecycle().enter(Phase::Stopping);
            return;
        }
        if let Some(outcome) = self.hook(Activity::StartedHook) {
            self.started_hook_ended(outcome);
        }
    }

    /// Runs a hook and returns its outcome if it completes immediately.
    pub(super) fn hook(&mut self, activity: Activity) -> Option<Outcome> {
        self.around_hook(activity, Self::run_hook)
    }

    pub(super) fn run_hook(&mut self, activity: Activity) -> Option<Outcome> {
        self.engine().activity = activity;
        if !self.claim.has_state() {
            return Some(Ok(()));
        }
        let vtable = self.vtable();
        let outcome = self.with_setup(|turn| {
            let claim = &mut turn.claim;
            claim.run_hook(|parts, slot| {
                hosted::start_hook_or_recovery(vtable, activity, parts, slot)
            })
        });
        if outcome.is_some() {
            self.after_user_code();
            return outcome;
        }
        // Each store operation of a recovery has its own timeout.
        if activity != Activity::Recovery {
            let limit = self.hook_limit();
            self.wake_at(time::later(time::now(), limit));
        }
        None
    }

    /// Returns the timeout of the current hook.
    fn hook_limit(&mut self) -> Duration {
        let starts = matches!(
            self.engine().activity,
            Activity::StartHook | Activity::StartedHook
        );
        let options = self.options();
        if starts {
            options
                .and_then(|options| options.start_timeout)
                .unwrap_or(START_TIMEOUT)
        } else {
            options
                .and_then(|options| options.stop_timeout)
                .unwrap_or(STOP_TIMEOUT)
        }
    }

    /// Cancels the pending hook if it has timed out.
    pub(super) fn cancel_hook_if_timed_out(&mut self) -> Option<Outcome> {
        if matches!(
            self.engine().activity,
            Activity::Message | Activity::Recovery
        ) || !self.poll_wakeup()
        {
            return None;
        }
        let limit = self.hook_limit();
        // The hook times out even if the future's destructor panics.
        contain(|| self.claim.drop_parked());
        Some(Err(StartError::new(HookTimeout(limit))))
    }

    /// Handles the outcome of the start hook.
    pub(super) fn start_hook_ended(&mut self, outcome: Outcome) {
        let failure = match outcome {
            Ok(()) => match self.take_failure() {
                None => {
                    let phase = Phase::after_start(self.vtable());
                    let lifecycle = self.lifecycle();
                    let is_first = lifecycle.is_first_start();
                    lifecycle.enter(phase);
                    self.mark_started();
                    if phase == Phase::Running {
                        self.complete_setup();
                        self.after_start();
                    }
                    if self.claim.ctx().stops_at_once() {
                        // Otherwise the handoff would reactivate the actor for its backlog forever.
                        self.notify_handoff("its start hook stopped it");
                    }
                    if is_first {
                        self.announce();
                    } else {
                        self.publish_restart();
                    }
                    self.free_unused_extras();
                    return;
                }
                Some(failure) => failure,
            },
            Err(error) => Failure::Start(error.shared()).into(),
        };
        self.failed(failure);
    }

    /// Handles the outcome of the `started` hook.
    pub(super) fn started_hook_ended(&mut self, outcome: Outcome) {
        match outcome {
            Ok(()) => {
                self.lifecycle().enter(Phase::Running);
                self.complete_setup();
                self.after_start();
                self.free_unused_extras();
            }
            Err(error) => self.failed(Failure::Start(error.shared()).into()),
        }
    }

    /// Frees the extras if only a completed hook or handler needed them. They are larger than the
    /// rest of an idle actor.
    pub(super) fn free_unused_extras(&mut self) {
        if self
            .extras_if_any()
            .is_some_and(|extras| extras.is_vacant())
        {
            *self.claim.extras() = None;
        }
    }

    /// Fetches a grain's factory and handoff from its owner.
    pub(super) fn attach(&mut self) {
        if self.vtable().remote
            && let Some(owner) = self.base().owner().cloned()
            && !std::mem::replace(&mut self.extras().is_attached, true)
            && let Some((factory, handoff)) = owner.parts()
        {
            let extras = self.extras();
            extras.factory = Some(factory);
            extras.handoff = Some(handoff);
        }
    }

    /// Kills a grain whose state may have been superseded on another node.
    #[inline]
    pub(super) fn kill_if_superseded(&mut self) {
        if self.base().is_superseded() && !self.lifecycle().is_killed() {
            self.request_stop(StopKind::Kill);
        }
    }

    /// Publishes the `Restarted` event.
    pub(super) fn publish_restart(&mut self) {
        let count = self.base().restarts();
        if count > 0 {
            self.base()
                .event(|path, uid| Lifecycle::Restarted { path, uid, count });
        }
    }

    /// Passes the reason for a failed start to the handoff, which reports it to waiting callers.
    pub(super) fn notify_handoff(&mut self, why: &(impl fmt::Display + ?Sized)) {
        self.attach();
        if let Some(handoff) = self
            .extras_if_any()
            .and_then(|extras| extras.handoff.as_mut())
        {
            handoff.not_started(&why.to_string());
        }
    }

    /// Publishes a started actor and notifies its spawner.
    fn announce(&mut self) {
        let base = self.base();
        if let Some(path) = base.named() {
            base.services().publish(path, self.claim.to_any_ref());
        }
        base.event(|path, uid| Lifecycle::Started { path, uid });
        if let Some(spawner) = self
            .extras_if_any()
            .and_then(|extras| extras.spawner.take())
        {
            spawner.send(Ok(()));
        }
    }

    /// Records a stop request.
    pub(super) fn request_stop(&mut self, kind: StopKind) {
        self.engine().needs_attention = true;
        if self.lifecycle().request_stop(kind) && kind == StopKind::Drain {
            let end = self.claim.queue_end();
            if let Some(side) = self.locked_mailbox() {
                side.seal();
            }
            if let Some(bound) = &self.base().bound {
                bound.drain();
            }
            self.extras().drain = Some(end);
        }
        if kind == StopKind::Kill {
            self.drop_pending();
            self.lifecycle().stop_as_killed();
        }
    }

    /// Drops the pending future, whatever it was doing.
    pub(super) fn drop_pending(&mut self) {
        self.before_cancel(None);
        // User destructors may panic.
        contain(|| self.claim.drop_parked());
        self.drop_context();
        self.forget_observed();
    }

    /// Returns `true` if the actor should stop now. A drain first waits for the messages queued
    /// before it and for outstanding replies.
    pub(super) fn poll_stop(&mut self) -> bool {
        let own = self.claim.ctx().take_stop();
        if let Some(kind) = own {
            self.base().note_stop_request();
            self.request_stop(kind);
        }
        self.before_stop_check();
        match self.lifecycle().stop() {
            None => false,
            Some(StopKind::Stop | StopKind::Kill) => true,
            // A suspended actor would never finish draining.
            Some(StopKind::Drain) if self.lifecycle().is_suspended() => true,
            Some(StopKind::Drain) => {
                let end = self.extras().drain;
                if end.is_some_and(|end| self.claim.is_past(end)) {
                    // Remember the result, because the mark is valid only until the queue advances.
                    self.extras().drain = None;
                }
                if self.extras().drain.is_some() || self.has_waiting_messages() {
                    return false;
                }
                self.after_drained();
                !self.awaits_replies()
            }
        }
    }

    /// Returns `true` if a draining actor has dequeued every message that preceded the drain.
    /// Always `false` for a locked mailbox, which rejects later messages instead.
    pub(super) fn is_past_drain(&mut self) -> bool {
        let engine = self.engine();
        engine.lifecycle.stop() == Some(StopKind::Drain)
            && !engine.has_locked_mailbox
            && self.extras().drain.is_none()
    }

    /// Waits for a draining actor's outstanding replies. Of the later messages, only `reentrant`
    /// ones are handled, because the replies may depend on them.
    pub(super) fn wait_to_drain(&mut self) -> Next {
        if !self.vtable().has_options {
            return Next::Exit(self.wait());
        }
        if self.budget.is_spent() {
            self.return_permits();
            return Next::Exit(Exit::Again);
        }
        let Some(mut message) = self.claim.pop() else {
            return match self.mailbox_empty() {
                Some(exit) => Next::Exit(exit),
                None => Next::Again,
            };
        };
        self.budget.spend_on_message();
        let permit = self.engine().permits.of_dequeued();
        if message.is_special() || message.options().reentrant {
            self.deliver_dequeued(&mut *message, permit);
        } else {
            let kept = self.assign_position(message, Origin::mailbox(permit));
            self.defer(kept, Reason::AfterDrain);
        }
        if self.claim.is_parked() {
            Next::Phase
        } else {
            Next::Again
        }
    }

    /// Handles no messages until the actor is reinstated.
    pub(super) fn suspend(&mut self) {
        let engine = self.engine();
        engine.needs_attention = true;
        if engine.lifecycle.suspend() {
            let base = self.base();
            base.suspended.store(true, Ordering::Release);
            base.event(|path, uid| Lifecycle::Suspended { path, uid });
        }
    }

    /// Resumes a suspended actor. If it exceeded its restart limit, it restarts with a new budget.
    pub(super) fn reinstate(&mut self) {
        if !self.lifecycle().reinstate() {
            return;
        }
        let base = self.base();
        base.suspended.store(false, Ordering::Release);
        base.count(Measure::ACTOR_REINSTATEMENT);
        base.event(|path, uid| Lifecycle::Reinstated { path, uid });
        self.touch_idle();
        let Some(extras) = self.extras_if_any() else {
            return;
        };
        let failed = std::mem::take(&mut extras.suspended_by_failure);
        let waiting = std::mem::take(&mut extras.escalated);
        if failed {
            let random = self.base().services().random();
            let pause = self.extras().budget.renew(time::now(), random);
            // The suspension postponed the restart, and with it the parent's strategy.
            self.order_siblings(Order::Restart(pause));
            self.restart_after(pause);
        }
        self.reinstate_children(&waiting);
    }

    /// Resumes the children that were waiting for a decision on an escalated failure.
    pub(super) fn reinstate_children(&self, waiting: &[u64]) {
        for uid in waiting {
            if let Some(child) = self.base().child(*uid) {
                child.send_system(SystemMessage::Reinstate);
            }
        }
    }

    /// Stops the children and continues once all have terminated. Returns `Some` if the turn must
    /// end.
    pub(super) fn wait_for_children(&mut self) -> Option<Exit> {
        let base = self.base();
        let passes_drain = self.lifecycle().stop() == Some(StopKind::Drain)
            // Callers wait during a move, and nothing interrupts the pipes of a child.
            && !base.owner().is_some_and(|owner| owner.is_moving());
        if let Some(kind) = self.lifecycle().take_stop_for_children(passes_drain)
            && base.has_had_children()
        {
            for child in self.base().children() {
                child.stop(kind);
            }
            if self.lifecycle().fails_its_spawn() {
                let limit = self.options().and_then(|options| options.stop_timeout);
                let limit = limit.unwrap_or(STOP_TIMEOUT);
                self.wake_at(time::later(time::now(), limit));
            }
        }
        if self.base().await_children() {
            deadlock::wait_for_children(&self.claim.to_any_ref());
            if self.lifecycle().fails_its_spawn() && self.poll_wakeup() {
                // A hung child may have caused the failed start, and the spawner is waiting.
                for child in self.base().children() {
                    child.stop(StopKind::Kill);
                }
            }
            return Some(self.wait());
        }
        if self.lifecycle().phase() == Phase::Stopping {
            self.run_stop_hook();
            return None;
        }
        self.rebuild()
    }

    /// Runs the stop hook after the children terminate, unless the actor was killed, failed or
    /// never started.
    fn run_stop_hook(&mut self) {
        self.before_stop_hook();
        if self.vtable().remote {
            self.kill_if_superseded();
        }
        let hook = self.vtable().has_stop && self.lifecycle().may_run_stop_hook();
        self.claim.ctx().close();
        // The phase is set first: a hook that panics is not run again.
        self.lifecycle().enter(Phase::Ended);
        if hook && let Some(outcome) = self.hook(Activity::StopHook) {
            self.stop_hook_ended(&outcome);
        }
    }

    /// Handles the outcome of the stop hook.
    pub(super) fn stop_hook_ended(&mut self, outcome: &Outcome) {
        if let Err(error) = outcome {
            log::hook_failed(&self.base().log_path(), "stop", &error);
        }
        self.lifecycle().enter(Phase::Ended);
    }

    /// Schedules a wakeup at `at`, replacing any previous one.
    pub(super) fn wake_at(&mut self, at: time::Instant) {
        self.cancel_wakeup();
        let actor = self.claim.to_any_ref();
        let timer_id = self
            .base()
            .services()
            .set_timer_event(at, TimerEvent::Wake(actor));
        self.extras().due = Some(Due { at, timer_id });
    }

    /// Returns `true` unless a scheduled wakeup is still in the future.
    pub(super) fn poll_wakeup(&mut self) -> bool {
        let due = self.extras_if_any().and_then(|extras| extras.due.as_ref());
        let is_due = due.is_none_or(|due| due.at <= time::now());
        if is_due {
            self.cancel_wakeup();
        }
        is_due
    }

    pub(super) fn cancel_wakeup(&mut self) {
        if let Some(due) = self.extras_if_any().and_then(|extras| extras.due.take()) {
            self.base().services().cancel_timer_event(due.timer_id);
        }
    }
}
