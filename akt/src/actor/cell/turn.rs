//! Runs one turn: system messages first, then user messages up to the budget.
//!
//! A turn ends when the mailbox is empty, a future is pending, the budget is spent and the actor is
//! requeued, or the actor terminates.
//!
//! This file has the order of a turn's checks. [`raw`](super::raw) calls them in a loop: [`Turn::resume`]
//! while a future is parked, [`Turn::before_message`] while the actor is running, and
//! [`Turn::advance_phase`] otherwise. To end the turn, they return an [`Exit`].

use std::any::Any;
use std::task::Poll;
use std::time::Duration;

use super::budget::TurnBudget;
use super::hosted::Fence;
use super::lifecycle::state::LifecycleState;
use super::metrics::CachedCounter;
use super::raw::{Claim, Outcome};
use super::{Activity, Base, CellVTable, Engine, OwnedExtras, Phase};
use crate::actor::cell::backlog::Deferred;
use crate::actor::cell::log;
use crate::actor::error::AskFault;
use crate::actor::mailbox::locked::LockedMailbox;
use crate::actor::remoting::codec::Remoting;
use crate::actor::traits::Actor;
use crate::base::panic::contain;
use crate::dispatch::Pace;
use crate::supervision::{ErasedFailure, Failure};

/// The number of messages in a turn after which an empty mailbox counts as a brief gap in a stream.
const MANY: u32 = 4;

/// One run of an actor on a worker.
pub(super) struct Turn<'t> {
    pub(super) claim: Claim<'t>,
    pub(super) budget: TurnBudget,
    pace: Pace,
    /// Whether the next message is to be handled on a thread that may block.
    pub(super) wants_thread: bool,
    /// The metrics counter that this turn used last.
    pub(super) counter: Option<CachedCounter<'t>>,
}

/// How a turn asks to end. It still owns the actor when it returns one of these.
#[derive(Clone, Copy, PartialEq, Eq)]
#[must_use]
pub(super) enum Exit {
    /// Release the actor until a message or a wakeup comes. If one came first, the turn continues.
    Idle,
    /// Like `Idle`, but the budget is spent, so the actor is requeued if one came first.
    IdleOrAgain,
    /// Release the actor until it is woken, whatever messages come. If it was woken first, the turn
    /// continues.
    Suspend,
    /// The budget is spent.
    Again,
    /// The mailbox is empty after many messages.
    Lull,
    /// The next message is handled on a thread that may block.
    Blocking,
    /// The actor is ready to terminate.
    End,
}

/// The next step after the checks that precede a message.
pub(super) enum Next {
    /// The next message of the mailbox. No future may be parked.
    Message,
    /// Repeat the checks. No future may be parked.
    Again,
    /// Return to the outer loop, to poll a parked future or to reevaluate the phase.
    Phase,
    /// The turn must end.
    Exit(Exit),
}

impl<'t> Turn<'t> {
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn new(claim: Claim<'t>, pace: Pace) -> Self {
        Self {
            budget: TurnBudget::new(pace, &claim.base().home().fairness),
            claim,
            pace,
            wants_thread: false,
            counter: None,
        }
    }

    #[inline]
    pub(super) fn base(&self) -> &'t Base {
        self.claim.base()
    }

    #[inline]
    pub(super) fn vtable(&self) -> &'static CellVTable {
        self.base().vtable()
    }

    #[inline]
    pub(super) fn engine(&mut self) -> &mut Engine {
        self.claim.engine_mut()
    }

    #[inline]
    pub(super) fn lifecycle(&mut self) -> &mut LifecycleState {
        &mut self.engine().lifecycle
    }

    /// Returns the extras, allocating them on first use.
    pub(super) fn extras(&mut self) -> &mut OwnedExtras {
        self.claim.extras().get_or_insert_default()
    }

    pub(super) fn extras_if_any(&mut self) -> Option<&mut OwnedExtras> {
        self.claim.extras().as_deref_mut()
    }

    /// Returns `true` in the phase in which messages are handled.
    #[inline]
    pub(super) fn is_running(&self) -> bool {
        self.claim.engine().lifecycle.phase() == Phase::Running
    }

    /// Handles the system messages that have arrived since the last turn.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn begin<A: Actor>(&mut self) -> Fence {
        self.before_turn::<A>();
        let fence = Fence::enter(self.base());
        self.poll_system_queue();
        // A local actor can have its parent's grant.
        if <A::Remoting as Remoting>::REMOTE || fence.has_grant() {
            self.kill_if_superseded();
        }
        fence
    }

    /// Follows a hook, a resumed handler or an attempt to release the actor. None of them uses budget,
    /// so `before_message` would take the next message for the first of the turn, and not check again.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn recheck_superseded<A: Actor>(&mut self) {
        if <A::Remoting as Remoting>::REMOTE && !self.claim.is_parked() && self.is_running() {
            self.kill_if_superseded();
        }
    }

    /// Asks to release the actor until it is woken.
    pub(super) fn wait(&mut self) -> Exit {
        self.return_permits();
        Exit::Suspend
    }

    /// Handles a wakeup that came before the actor could be released. Returns `false` if the turn
    /// must end anyway.
    #[inline(never)]
    pub(super) fn continue_after_wakeup(&mut self) -> bool {
        let was_polled = self.claim.is_parked();
        self.poll_system_queue();
        // Each poll consumes budget, so that a self-waking future cannot starve other actors.
        !was_polled || self.budget.try_spend()
    }

    /// Polls the parked future. Returns `Some` if the turn must end.
    #[inline(never)]
    pub(super) fn resume(&mut self) -> Option<Exit> {
        if let Poll::Ready(outcome) = self.poll_pending() {
            self.parked_future_ended(outcome);
            // A stop that was asked while the handler waited comes before the next message.
            self.poll_system_queue();
        } else if let Some(outcome) = self.cancel_hook_if_timed_out() {
            self.parked_future_ended(outcome);
        } else {
            return Some(self.intercept_wait().unwrap_or_else(|| self.wait()));
        }
        None
    }

    /// Advances a phase in which no messages are handled.
    #[inline(never)]
    pub(super) fn advance_phase(&mut self) -> Option<Exit> {
        let phase = self.lifecycle().phase();
        match phase {
            Phase::Running => {}
            Phase::New => self.run_start_hook(),
            Phase::Started => self.run_started_hook(),
            _ if self.phase_awaits_store(phase) => return Some(self.wait()),
            Phase::RestartHook => self.run_restart_hook(),
            Phase::Passivating => self.run_passivate_hook(),
            Phase::Restarting | Phase::Stopping => return self.wait_for_children(),
            Phase::Ended => return Some(Exit::End),
        }
        None
    }

    /// Returns `false` if [`before_message`](Self::before_message) would do nothing, provided that
    /// the context has no request. A check that is added there needs its condition here.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn needs_checks<A: Actor>(&self) -> bool {
        self.claim.engine().needs_attention
            || self.budget.is_spent()
            || const { A::DURABILITY.is_some() }
            || (self.may_be_superseded::<A>() && self.base().is_superseded())
    }

    /// The process may have been paused during the previous message.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn may_be_superseded<A: Actor>(&self) -> bool {
        <A::Remoting as Remoting>::REMOTE && self.budget.used() != 0
    }

    /// Runs the checks that precede a message.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn before_message<A: Actor>(&mut self) -> Next {
        if self.may_be_superseded::<A>() {
            self.kill_if_superseded();
        }
        match self.check_store::<A>() {
            Next::Message => {}
            other => return other,
        }
        if self.claim.ctx().take_request() || self.engine().needs_attention {
            match self.check_signals() {
                Next::Message => {}
                other => return other,
            }
        }
        if self.budget.is_spent() {
            self.return_permits();
            return Next::Exit(self.budget_spent());
        }
        Next::Message
    }

    /// Ends a turn whose budget is spent. With `Pace::Messages`, an actor with an empty mailbox
    /// goes idle to avoid an empty turn.
    #[cold]
    fn budget_spent(&mut self) -> Exit {
        if !matches!(self.pace, Pace::Messages(_)) {
            return Exit::Again;
        }
        if self.engine().may_passivate && self.claim.is_queue_empty() && self.check_idle() {
            return Exit::Again;
        }
        Exit::IdleOrAgain
    }

    /// Handles failures, stops, suspension and other work that precedes the next message.
    #[inline(never)]
    fn check_signals(&mut self) -> Next {
        if let Some(failure) = self.take_failure() {
            self.failed(failure);
            if self.vtable().is_durable() {
                // Even a resumed actor must reload its state before the next message.
                self.engine().needs_attention = true;
                return Next::Phase;
            }
        }
        if !self.is_running() {
            return Next::Phase;
        }
        if self.poll_stop() {
            self.lifecycle().enter(Phase::Stopping);
            return Next::Phase;
        }
        if self.take_restart() {
            self.restart_after(Duration::ZERO);
            return Next::Phase;
        }
        if self.lifecycle().is_suspended() {
            return Next::Exit(self.wait());
        }
        if self.vtable().has_state_change
            && let Some(next) = self.run_state_hook()
        {
            return next;
        }
        if self.is_urgent() {
            self.engine().needs_attention = true;
            return self.run_pending_work();
        }
        if self.is_past_drain() {
            self.engine().needs_attention = true;
            return self.wait_to_drain();
        }
        let engine = self.engine();
        engine.needs_attention = engine.lifecycle.stop().is_some() || engine.has_locked_mailbox;
        if self.is_waiting_to_move() {
            self.engine().needs_attention = true;
        }
        Next::Message
    }

    /// Runs one item of pending work ahead of the mailbox.
    pub(super) fn run_pending_work(&mut self) -> Next {
        if !self.budget.try_spend() {
            self.return_permits();
            return Next::Exit(Exit::Again);
        }
        if self.run_next_callback() {
            return Next::Again;
        }
        if !self.vtable().has_options && self.is_exclusive() {
            return Next::Exit(self.wait());
        }
        if self.return_to_locked_mailbox() || self.stash_ready() {
            return Next::Again;
        }
        let kept = self.work_if_any().and_then(|work| work.next_ready());
        if let Some(kept) = kept.or_else(|| self.next_at_in_flight_limit()) {
            self.publish_waiting();
            self.deliver_deferred(kept);
        } else if self.is_exclusive()
            && self
                .locked_mailbox()
                .is_some_and(|side| !side.has_passing())
        {
            return Next::Exit(self.wait());
        } else {
            let keep = self.may_keep_permit();
            if let Some((mut message, permit)) =
                self.locked_mailbox().and_then(|side| side.pop(keep))
            {
                self.deliver_dequeued(&mut *message, permit);
            }
        }
        self.budget.check_time_slice();
        if self.claim.is_parked() {
            Next::Phase
        } else if self.wants_thread {
            Next::Exit(self.exit_to_blocking_thread())
        } else {
            Next::Again
        }
    }

    /// The next message is at the front, and is to be handled on a thread that may block.
    pub(super) fn exit_to_blocking_thread(&mut self) -> Exit {
        self.wants_thread = false;
        self.return_permits();
        Exit::Blocking
    }

    /// Keeps a message for the turn on a thread that may block.
    pub(super) fn defer_to_blocking_thread(&mut self, kept: Deferred) {
        self.queue_ready(kept);
        self.wants_thread = true;
    }

    /// Whether this turn may block.
    pub(super) fn may_block(&self) -> bool {
        self.pace == Pace::Blocking
    }

    /// Prepares to go idle on an empty mailbox. Returns `None` if the turn must check again.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn mailbox_empty(&mut self) -> Option<Exit> {
        self.return_permits();
        if self.engine().is_observed {
            self.forget_refused();
        }
        if self.budget.used() >= MANY {
            return Some(Exit::Lull);
        }
        if self.engine().may_passivate && self.check_idle() {
            return None;
        }
        Some(Exit::Idle)
    }

    /// Counts a message whose handler is about to run.
    #[inline]
    pub(super) fn begin_message(&mut self) {
        let base = self.base();
        self.engine().begin_message(base);
    }

    /// Returns the locked mailbox, if the actor has one.
    pub(super) fn locked_mailbox(&self) -> Option<&'t LockedMailbox> {
        self.base().bound.as_ref()?.side()
    }

    fn poll_pending(&mut self) -> Poll<Outcome> {
        let _scope = self.scope();
        let _entered = self.observe_poll();
        self.around_poll(|turn| {
            // With one closure for both cases, the compiler would not inline the poll of a handler.
            if turn.is_in_start_hook() {
                return turn.poll_start_hook(|turn| turn.claim.poll_parked());
            }
            turn.claim.poll_parked()
        })
    }

    /// Handles completion of the pending future, which ends its borrows of the state and context.
    fn parked_future_ended(&mut self, outcome: Outcome) {
        let outcome = self.after_future(outcome);
        if self.engine().activity != Activity::Message {
            self.cancel_wakeup();
        }
        self.drop_context();
        match self.engine().activity {
            Activity::Message => self.handler_ended(),
            Activity::Recovery => self.after_recovery(outcome),
            Activity::StartHook => self.start_hook_ended(outcome),
            Activity::StartedHook => self.started_hook_ended(outcome),
            Activity::StopHook => self.stop_hook_ended(&outcome),
            Activity::RestartHook => self.restart_hook_ended(&outcome),
            Activity::PassivateHook => self.passivate_hook_ended(&outcome),
            Activity::StateHook(_) | Activity::AbortHook => self.state_hook_ended(outcome),
        }
    }

    /// Returns the permits of the messages dequeued so far.
    #[inline]
    pub(super) fn return_permits(&mut self) {
        let base = self.base();
        self.engine().permits.flush(base);
    }

    /// Handles a panic in a handler or hook.
    pub(super) fn panicked(&mut self, payload: Box<dyn Any + Send>) {
        // The message's context is dropped below.
        let context = self
            .extras_if_any()
            .and_then(|extras| extras.context.as_ref());
        let is_of_delivery = context.is_some_and(crate::actor::MessageContext::is_delivery);
        self.before_cancel(Some(AskFault::Panicked));
        self.drop_context();
        // A second panic in the future's destructor counts as the same failure.
        self.drop_pending();
        self.after_cancel();
        let mut failure = ErasedFailure::from(Failure::from_panic(payload));
        failure.is_of_delivery = is_of_delivery;
        if contain(|| self.failed(failure)) {
            return;
        }
        // Failure handling itself panicked, so there is no supervision decision.
        log::error(
            &self.base().log_path(),
            None,
            "actor stopped: its failure could not be handled",
        );
        if !matches!(self.lifecycle().phase(), Phase::Stopping | Phase::Ended) {
            self.lifecycle().stop_as_failed();
        }
    }
}
