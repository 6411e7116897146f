//! Failure handling: restart, stop, suspension and escalation.
//!
//! This module applies the policy defined in `supervision`. An actor decides on its own failures
//! using the supervision it was spawned with, so a restart needs no messages. System messages
//! notify siblings, according to the parent's strategy, and the parent on escalation. They take
//! effect between messages, or by canceling a pending handler.
//!
//! [`Turn::follow_order`] and [`Turn::child_escalated`] may run while a parked future borrows the
//! state and context, so every path that replaces the state calls [`Turn::drop_pending`] first.

use std::sync::Arc;
use std::time::Duration;

use crate::actor::cell::log;
use crate::actor::cell::services::RootFailurePolicy;
use crate::actor::cell::shared_extras::Order;
use crate::actor::cell::turn::{Exit, Turn};
use crate::actor::cell::{Phase, SystemMessage};
use crate::actor::error::{SpawnError, StartError};
use crate::actor::event::Lifecycle;
use crate::actor::spawn::options::Options;
use crate::base::panic::{Contained, catch, discard};
use crate::base::sync::Ordering;
use crate::base::time;
use crate::supervision::{ChildFailure, Directive, ErasedFailure, Failure, HookTimeout, Verdict};

impl Turn<'_> {
    pub(in crate::actor::cell) fn options(&mut self) -> Option<&mut Options> {
        self.extras_if_any()?.options.as_deref_mut()
    }

    fn has_factory(&mut self) -> bool {
        self.attach();
        self.extras_if_any()
            .is_some_and(|extras| extras.factory.is_some())
    }

    /// Takes the failure reported through `ctx.fail(…)`.
    pub(in crate::actor::cell) fn take_failure(&mut self) -> Option<ErasedFailure> {
        let error = self.claim.ctx().take_failure()?;
        Some((self.vtable().failure)(error))
    }

    /// Handles a failure of the actor.
    pub(in crate::actor::cell) fn failed(&mut self, failure: ErasedFailure) {
        // Count one failure per message, and do not carry a second one over to the next state.
        drop(self.take_failure());
        self.note_failure(&failure);
        let phase = self.lifecycle().phase();
        match phase {
            Phase::New | Phase::Started | Phase::Running | Phase::Restarting => {}
            Phase::Stopping | Phase::Ended => {
                log::error(
                    &self.base().log_path(),
                    Some(&failure),
                    "actor failed while stopping",
                );
                self.lifecycle().mark_not_started();
                // A panicking stop hook is not run again.
                self.lifecycle().enter(Phase::Ended);
                return;
            }
            // The restart or passivation proceeds.
            Phase::RestartHook => {
                return self.restart_hook_ended(&Err(StartError::new(failure.to_string())));
            }
            Phase::Passivating => {
                self.lifecycle().mark_not_started();
                return self.passivate_hook_ended(&Err(StartError::new(failure.to_string())));
            }
        }
        if self.lifecycle().is_first_start() {
            self.first_start_failed(failure);
            return;
        }
        if matches!(phase, Phase::New | Phase::Restarting) && self.retry_start(&failure) {
            return;
        }
        let mut verdict = self.verdict(&failure);
        if verdict == Verdict::Resume && phase != Phase::Running {
            // There is no state to resume with.
            verdict = Verdict::Stop;
        }
        self.apply_verdict(verdict, failure);
    }

    /// Counts a failure and publishes its lifecycle event.
    fn note_failure(&self, failure: &ErasedFailure) {
        let base = self.base();
        base.count_failure();
        #[cfg(feature = "admin")]
        if let Some(owner) = base.owner() {
            owner.note_failure();
        }
        base.event(|path, uid| Lifecycle::Failed {
            path,
            uid,
            text: failure.to_string().into(),
        });
    }

    /// Schedules another attempt after a failed start, or returns `false` if `start_retries` allows none.
    /// The attempts do not count as restarts, so an outage cannot use up the restart limit.
    fn retry_start(&mut self, failure: &ErasedFailure) -> bool {
        let (has_factory, tried) = self.extras_if_any().map_or((false, 0), |extras| {
            (extras.factory.is_some(), extras.start_retries)
        });
        let again = self
            .options()
            .filter(|options| has_factory && tried < options.start_retries)
            .map(|options| options.start_backoff);
        let Some(backoff) = again else {
            return false;
        };
        self.extras().start_retries = tried + 1;
        let pause = backoff.delay(tried, self.base().services().random());
        log::warn(
            &self.base().log_path(),
            Some(failure),
            "actor failed to start; retrying",
        );
        self.restart_after(pause);
        true
    }

    /// Records a successful start, after which the next one has all its retries again.
    pub(super) fn mark_started(&mut self) {
        self.lifecycle().mark_started();
        if let Some(extras) = self.extras_if_any() {
            extras.start_retries = 0;
        }
    }

    /// Retries a failed first start, or stops the actor.
    fn first_start_failed(&mut self, failure: ErasedFailure) {
        self.lifecycle().mark_not_started();
        if self.retry_start(&failure) {
            return;
        }
        match &*failure {
            Failure::Start(error) => self.notify_handoff(error),
            other => self.notify_handoff(other),
        }
        // A grain has no spawner, and its callers may be on other nodes or send only tells.
        let base = self.base();
        if base.owner().is_some_and(|owner| owner.may_log_failure()) {
            log::error(&base.log_path(), Some(&failure), "a grain failed to start");
        }
        // The spawner is notified later, once the children have terminated and the name is free.
        self.stop_as_failed(&failure);
    }

    /// Applies the actor's supervision policy to `failure`.
    fn verdict(&mut self, failure: &ErasedFailure) -> Verdict {
        let now = time::now();
        let random = self.base().services().random();
        let defaults = self.base().services().supervision().clone();
        let has_factory = self.has_factory();
        let restart = self
            .options()
            .and_then(|options| options.restart.clone())
            .unwrap_or(defaults.restart);
        let own = self.options().and_then(|options| options.decide.as_ref());
        // The decider is user code and may panic.
        let directive = catch(|| match (own, &defaults.decide) {
            (Some(decide), _) => decide(failure),
            (None, Some(decide)) => decide(failure),
            (None, None) => Directive::Restart,
        });
        let directive = directive.unwrap_or_else(|payload| {
            discard(payload);
            log::error(
                &self.base().log_path(),
                None,
                "supervision decider panicked; stopping the actor",
            );
            Directive::Stop
        });
        match directive {
            Directive::Restart if !has_factory => Verdict::Stop,
            // The producer limits and delays the attempts of this message. If they also used up the
            // actor's restarts, a few bad messages would keep all later ones from being handled.
            Directive::Restart if failure.is_of_delivery && !restart.is_never() => {
                Verdict::Restart(Duration::ZERO)
            }
            directive => self
                .extras()
                .budget
                .verdict(directive, &restart, now, random),
        }
    }

    fn apply_verdict(&mut self, verdict: Verdict, failure: ErasedFailure) {
        let path = self.base().log_path();
        let base = self.base();
        let may_log = || base.owner().is_none_or(|owner| owner.may_log_failure());
        match verdict {
            Verdict::Resume => {
                if may_log() {
                    log::warn(&path, Some(&failure), "actor failed; resuming");
                }
                if let Failure::Child(child) = &*failure {
                    self.reinstate_children(&[child.uid]);
                }
            }
            Verdict::Restart(pause) => {
                if may_log() {
                    log::restart(&path, &failure, pause);
                }
                self.order_siblings(Order::Restart(pause));
                self.restart_after(pause);
            }
            Verdict::Stop => {
                if may_log() {
                    log::error(&path, Some(&failure), "actor failed; stopping");
                }
                self.order_siblings(Order::Stop);
                if matches!(self.lifecycle().phase(), Phase::New | Phase::Restarting) {
                    self.notify_handoff(&failure);
                }
                self.stop_as_failed(&failure);
            }
            Verdict::Suspend => {
                log::error(
                    &path,
                    Some(&failure),
                    "actor exceeded its restart limit; suspending",
                );
                self.suspend_as_failed();
            }
            Verdict::Escalate => self.escalate(failure),
        }
    }

    pub(super) fn order_siblings(&self, order: Order) {
        if let Some(parent) = &self.base().parent {
            parent.base().order_siblings(self.base().uid, order);
        }
    }

    /// Stops the actor because it failed.
    pub(in crate::actor::cell) fn stop_as_failed(&mut self, failure: &ErasedFailure) {
        self.drop_pending();
        self.base().set_ended_by(failure.erased());
        self.lifecycle().stop_as_failed();
    }

    /// Suspends an actor whose state must not be reused.
    fn suspend_as_failed(&mut self) {
        self.drop_pending();
        self.suspend();
        self.extras().suspended_by_failure = true;
        self.lifecycle().await_decision();
    }

    /// Escalates to the parent, or applies the root failure policy.
    fn escalate(&mut self, failure: ErasedFailure) {
        let base = self.base();
        let path = base.path();
        let uid = base.uid;
        if let Some(parent) = base.parent.clone() {
            log::warn(
                &path,
                Some(&failure),
                "actor failed; escalating to its parent",
            );
            if let Failure::Child(child) = &*failure {
                let waiting = child.uid;
                self.extras().escalated.push(waiting);
            } else {
                // A starting or restarting actor has no state to resume, so reinstatement must
                // restart it.
                self.extras().suspended_by_failure = !self.is_running();
                self.lifecycle().await_decision();
            }
            self.suspend();
            let failure = ChildFailure {
                path: path.as_str().into(),
                uid,
                failure: failure.erased(),
            };
            parent.send_system(SystemMessage::Escalated(Contained::new(Arc::new(failure))));
            return;
        }
        log::error(
            &path,
            Some(&failure),
            "top-level actor escalated a failure; stopping",
        );
        let what = base.services().top_failure();
        self.stop_as_failed(&failure);
        if what == RootFailurePolicy::Shutdown {
            self.base().services().request_shutdown();
        }
    }

    /// Treats a child's escalated failure as this actor's own.
    pub(in crate::actor::cell) fn child_escalated(&mut self, child: Arc<ChildFailure>) {
        match self.lifecycle().phase() {
            // It is going to be stopped anyway.
            Phase::RestartHook
            | Phase::Restarting
            | Phase::Passivating
            | Phase::Stopping
            | Phase::Ended => {}
            Phase::New | Phase::Started | Phase::Running => {
                let failure = Failure::Child(child).into();
                self.note_failure(&failure);
                let verdict = self.verdict(&failure);
                let starting = self.lifecycle().is_first_start();
                if starting && matches!(verdict, Verdict::Suspend | Verdict::Escalate) {
                    // The spawner must not wait for a decision that may never come.
                    self.first_start_failed(failure);
                    return;
                }
                // A pending handler continues unless the verdict discards the state.
                self.apply_verdict(verdict, failure);
            }
        }
    }

    /// Applies the parent's strategy after a sibling failed.
    pub(in crate::actor::cell) fn follow_order(&mut self, order: Order) {
        let starting = self.lifecycle().is_first_start();
        let phase = self.lifecycle().phase();
        let is_fresh = starting || matches!(phase, Phase::RestartHook | Phase::Restarting);
        if matches!(phase, Phase::Passivating | Phase::Stopping | Phase::Ended)
            || (is_fresh && matches!(order, Order::Restart(_)))
        {
            // The actor is already starting, restarting or stopping.
            return;
        }
        let has_factory = self.has_factory();
        match order {
            Order::Restart(pause) if has_factory => self.restart_after(pause),
            Order::Restart(_) | Order::Stop => {
                self.drop_pending();
                if phase != Phase::Running {
                    self.lifecycle().mark_not_started();
                }
                self.lifecycle().enter(Phase::Stopping);
            }
        }
    }

    /// Schedules a requested restart for after the current message.
    pub(in crate::actor::cell) fn request_restart(&mut self) {
        let has_factory = self.has_factory();
        if !has_factory {
            log::warn(
                &self.base().log_path(),
                None,
                "restart ignored: the actor has no factory; spawn it with `spawn_with`",
            );
            return;
        }
        if self.extras().suspended_by_failure {
            // As with a reinstatement, this is the restart that the failure still requires.
            self.order_siblings(Order::Restart(Duration::ZERO));
        }
        self.extras().restart_asked = true;
        self.engine().needs_attention = true;
    }

    /// Takes the pending restart request.
    pub(in crate::actor::cell) fn take_restart(&mut self) -> bool {
        let extras = self.extras_if_any();
        extras.is_some_and(|extras| std::mem::take(&mut extras.restart_asked))
    }

    /// Restarts the actor, once its children have terminated and `pause` has elapsed.
    pub(in crate::actor::cell) fn restart_after(&mut self, pause: Duration) {
        self.drop_pending();
        if self.lifecycle().discard_state() {
            self.base().suspended.store(false, Ordering::Release);
        }
        if let Some(extras) = self.extras_if_any() {
            // A suspension of the old state does not apply to the new one.
            extras.suspended_by_failure = false;
            extras.escalated.clear();
            // This satisfies any pending restart request.
            extras.restart_asked = false;
        }
        self.begin_restart(pause);
    }

    /// Builds new state once the children have terminated and the backoff has elapsed. Returns
    /// `Some` if the turn must end.
    ///
    /// The mailbox, references and watchers are preserved.
    pub(in crate::actor::cell) fn rebuild(&mut self) -> Option<Exit> {
        if self.poll_stop() {
            self.cancel_wakeup();
            self.lifecycle().enter(Phase::Stopping);
            return None;
        }
        if !self.poll_wakeup() {
            return Some(self.wait());
        }
        // A restart consumes budget, so that a crash loop cannot monopolize the worker.
        if !self.budget.try_spend() {
            return Some(Exit::Again);
        }
        self.retire_setup();
        // A durable actor without a factory reloads its stored fields in place.
        let keeps_state = self.vtable().is_durable() && !self.has_factory();
        self.clear_work();
        drop(self.claim.ctx().take_tasks());
        if !keeps_state {
            self.claim.drop_state();
        }
        match catch(|| self.claim.build_state()) {
            Ok(()) if self.claim.has_state() => {
                if !self.lifecycle().is_first_start() {
                    self.base().count_restart();
                }
                if !self.vtable().has_startup {
                    self.mark_started();
                    self.publish_restart();
                }
                let phase = Phase::first(self.vtable());
                self.lifecycle().enter(phase);
            }
            Ok(()) => self.lifecycle().enter(Phase::Stopping),
            Err(payload) => self.failed(Failure::from_panic(payload).into()),
        }
        None
    }
}

/// Converts a start failure into the spawner's error.
pub(in crate::actor::cell) fn start_error(failure: &Failure) -> SpawnError {
    match failure {
        Failure::Start(error) => match error.downcast_ref::<HookTimeout>() {
            Some(HookTimeout(limit)) => SpawnError::TimedOut(*limit),
            None => SpawnError::Start(StartError::from_shared(Arc::clone(error))),
        },
        Failure::Error(_) | Failure::Other(_) | Failure::Panic(_) | Failure::Child(_) => {
            SpawnError::Ended(failure.to_string())
        }
    }
}
