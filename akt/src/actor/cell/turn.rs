//! Runs one turn: system messages first, then user messages up to the budget.
//!
//! A turn ends when the mailbox is empty, a future is pending, the budget is spent and the actor is
//! requeued, or the actor terminates.
//!
//! Only the loop that handles plain messages is generic, and it is inlined into [`run`].
//!
//! # Soundness
//!
//! - A [`Turn`] owns the actor from when [`run`] receives the claim until the state word becomes
//!   idle or suspended, `end` completes, or [`run`] returns the claim. Once the state word changes,
//!   another thread may run or free the cell, so the turn returns without accessing it again.
//! - Borrows of `engine` and `extras` end before a handler, hook or callback runs, because the
//!   context borrows them too. Only `pending`, which no context accesses, stays borrowed while its
//!   future is polled.
//! - A message is inspected in place and moved out before the next queue operation, which may free
//!   its memory.
//! - [`run`] catches panics in user code while it still owns the actor. A parked future that
//!   panicked still borrows the state and context, so it is dropped, without another poll, before
//!   they are accessed.

use std::any::Any;
use std::ptr::NonNull;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll};
use std::time::Duration;

use super::future::{Outcome, Slot};
use super::metrics::CachedCounter;
use super::vtable::AnyQueue;
use super::waker::waker;
use super::{Activity, Base, Body, Cause, Cell, CellVTable, Parts, Phase, body_of};
use crate::actor::cell::current::Entered;
use crate::actor::cell::log;
use crate::actor::cell::pending::deferred::Deferred;
#[cfg(feature = "persistence")]
use crate::actor::cell::pending::deferred::Origin;
use crate::actor::context::Ctx;
use crate::actor::mailbox::locked::LockedMailbox;
use crate::actor::refs::any::AnyRef;
use crate::actor::remoting::codec::Remoting;
use crate::actor::traits::{Actor, Protocol};
use crate::base::panic::{catch, contain};
use crate::base::sync::spin;
use crate::base::time::cpu_now;
use crate::dispatch::{self, After, Pace, TaskHead};
use crate::queue::{Popped, Settle};
use crate::supervision::{ErasedFailure, Failure};

/// The number of times to poll a slot that a producer has claimed but not published before
/// yielding.
const BUSY_LOOKS: u32 = 16;

/// The number of messages in a turn after which an empty mailbox counts as a brief gap in a stream.
const MANY: u32 = 4;

/// The owner's view of a cell for the length of a turn.
pub(super) struct Turn {
    pub(super) cell: NonNull<Base>,
    pub(super) budget: u32,
    /// The budget at the start of the turn.
    whole: u32,
    pub(super) busy: u32,
    pub(super) pace: Pace,
    /// When a turn that is timed ends.
    pub(super) until: Option<std::time::Instant>,
    /// Whether the next message is to be handled on a thread that may block.
    pub(super) wants_thread: bool,
    /// The metrics counter that this turn used last.
    pub(super) counter: Option<CachedCounter>,
}

/// Why a turn stops running the actor.
pub(super) enum Exit {
    /// The actor is idle or suspended, and another thread may already own it.
    Released,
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
    /// The next message of the mailbox.
    Message,
    /// Repeat the checks.
    Again,
    /// Return to the outer loop to reevaluate the phase.
    Phase,
    /// The turn must end.
    Exit(Exit),
}

/// # Safety
/// `head` is the start of a live `Cell<A>`, and the caller passes on its claim.
#[allow(unsafe_code)]
pub(super) unsafe fn run<A: Actor>(head: NonNull<TaskHead>, pace: Pace) -> After {
    let entered = Entered::new(head.cast());
    // SAFETY: guaranteed by the caller.
    let mut turn = unsafe { Turn::new(head.cast(), pace) };
    #[cfg(feature = "cluster")]
    let fenced = turn.enter_fence();
    turn.poll_system_queue();
    // A local actor can have its parent's grant.
    #[cfg(feature = "cluster")]
    let is_fenced = <A::Remoting as Remoting>::REMOTE || fenced.is_some();
    #[cfg(not(feature = "cluster"))]
    let is_fenced = <A::Remoting as Remoting>::REMOTE;
    if is_fenced {
        turn.kill_if_superseded();
    }
    loop {
        match catch(|| turn.advance::<A>()) {
            Ok(Exit::Released) => return After::Released,
            Ok(Exit::Again) => return After::Again,
            Ok(Exit::Lull) => return After::Lull,
            Ok(Exit::Blocking) => return After::Blocking,
            Ok(Exit::End) => {
                turn.terminate(entered);
                return After::Released;
            }
            Err(payload) => turn.panicked(payload),
        }
    }
}

#[allow(unsafe_code)]
impl Turn {
    /// # Safety
    /// `cell` is the start of a live cell, and the caller passes on its claim.
    #[cfg_attr(not(debug_assertions), inline(always))]
    unsafe fn new(cell: NonNull<Base>, pace: Pace) -> Self {
        // SAFETY: guaranteed by the caller.
        let fairness = &unsafe { cell.as_ref() }.home().fairness;
        let (budget, until) = match pace {
            Pace::Budget => (fairness.throughput, None),
            Pace::Messages(messages) => (messages, None),
            _ => pace.limits(*fairness),
        };
        Self {
            cell,
            budget,
            whole: budget,
            busy: 0,
            pace,
            until,
            wants_thread: false,
            counter: None,
        }
    }

    #[cfg(feature = "cluster")]
    #[inline]
    fn enter_fence(&self) -> Option<crate::actor::grant::Fenced> {
        let grant = self.base().grant();
        grant.map(|_| crate::actor::grant::Fenced::enter())
    }

    #[inline]
    pub(super) fn base(&self) -> &Base {
        // SAFETY: a live actor holds a reference to itself until its last turn ends, and the base
        // is shared.
        unsafe { self.cell.as_ref() }
    }

    #[inline]
    pub(super) fn vtable(&self) -> &'static CellVTable {
        self.base().vtable()
    }

    pub(super) fn queue(&self) -> &dyn AnyQueue {
        // SAFETY: as in `base`.
        unsafe { Base::queue(self.cell) }
    }

    /// Returns `true` if the lock-free queue has no message, not even a partly written one.
    pub(super) fn is_queue_empty(&self) -> bool {
        // SAFETY: this turn owns the actor.
        unsafe { self.queue().is_empty(&self.base().gate) }
    }

    #[inline]
    pub(super) fn base_ptr(&self) -> NonNull<Base> {
        self.cell
    }

    /// The body. Callers take references to single fields, one at a time, and none to fields that a
    /// parked future borrows.
    #[inline]
    pub(super) fn body(&self) -> *mut Body {
        // SAFETY: as in `base`.
        unsafe { body_of(self.cell) }
    }

    /// Borrows the state and the context, and the slot for a future that borrows them. Returns
    /// `None` if the actor has no state.
    ///
    /// # Panics
    /// Panics if a future is parked.
    #[inline]
    pub(super) fn parts(&mut self) -> Option<(Parts<'_>, &mut Option<super::Parked>)> {
        assert!(self.pending().is_none(), "invariant: no future is parked");
        if !self.engine().has_state {
            return None;
        }
        // SAFETY: the vtable fits the cell.
        let mut state = unsafe { (self.vtable().state)(self.cell) };
        // SAFETY: the state is initialized, and no future borrows it.
        let state = unsafe { state.as_mut() };
        // SAFETY: no future is parked, and the last reference to the engine has ended.
        let Body { ctx, pending, .. } = unsafe { &mut *self.body() };
        // SAFETY: both belong to this cell.
        Some((unsafe { Parts::new(state, ctx) }, pending))
    }

    /// Borrows the context.
    ///
    /// # Panics
    /// Panics if a future is parked, because it may hold the context.
    #[inline]
    pub(super) fn ctx(&mut self) -> &mut Ctx {
        assert!(self.pending().is_none(), "invariant: no future is parked");
        // SAFETY: this turn owns the actor, and no future borrows the context.
        unsafe { &mut (*self.body()).ctx }
    }

    /// Returns a new reference to the actor.
    pub(super) fn to_any_ref(&self) -> AnyRef {
        // SAFETY: as in `base`.
        unsafe { AnyRef::borrow(self.cell) }
    }

    #[inline]
    pub(super) fn engine(&mut self) -> &mut super::Engine {
        // SAFETY: this turn owns the actor, and the borrow of `self` makes the reference unique
        // here. It ends before code runs that has the context, which reaches the engine as well.
        unsafe { &mut (*self.body()).engine }
    }

    #[inline]
    pub(super) fn pending(&mut self) -> &mut Option<super::Parked> {
        // SAFETY: as for the engine, except that no context accesses this field.
        unsafe { &mut (*self.body()).pending }
    }

    pub(super) fn extras(&mut self) -> &mut super::OwnedExtras {
        // SAFETY: as for the engine.
        let extras = unsafe { &mut (*self.body()).extras };
        extras.get_or_insert_default()
    }

    pub(super) fn extras_if_any(&mut self) -> Option<&mut super::OwnedExtras> {
        // SAFETY: as for the engine.
        unsafe { &mut (*self.body()).extras }.as_deref_mut()
    }

    /// Runs the actor until the turn must end. Inlined into `run`, because a call would cost as
    /// much as a small message.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn advance<A: Actor>(&mut self) -> Exit {
        loop {
            let exit = if self.pending().is_some() {
                self.resume()
            } else if self.engine().phase == Phase::Running {
                self.messages::<A>()
            } else {
                self.advance_phase()
            };
            if let Some(exit) = exit {
                return exit;
            }
            // A hook or a resumed handler has run. It used no budget, so `before_message` would
            // take the next message for the first of the turn, and not check again.
            if <A::Remoting as Remoting>::REMOTE
                && self.pending().is_none()
                && self.engine().phase == Phase::Running
            {
                self.kill_if_superseded();
            }
        }
    }

    /// Polls the parked future. Returns `Some` if the turn must end.
    #[inline(never)]
    fn resume(&mut self) -> Option<Exit> {
        if let Poll::Ready(outcome) = self.poll_pending() {
            self.parked_future_ended(outcome);
            // A stop that was asked while the handler waited comes before the next message.
            self.poll_system_queue();
        } else if let Some(outcome) = self.cancel_hook_if_timed_out() {
            self.parked_future_ended(outcome);
        } else if let Some(exit) = self.wait() {
            return Some(exit);
        } else if self.budget == 0 {
            return Some(Exit::Again);
        } else {
            // Each poll consumes budget, so that a self-waking future cannot starve other actors.
            self.budget -= 1;
        }
        None
    }

    /// Advances a phase in which no messages are handled.
    #[inline(never)]
    fn advance_phase(&mut self) -> Option<Exit> {
        let phase = self.engine().phase;
        match phase {
            Phase::Running => {}
            Phase::New => self.run_start_hook(),
            Phase::Started => self.run_started_hook(),
            // These hooks are steps, so they must not see the changes of an undecided transaction.
            #[cfg(feature = "persistence")]
            Phase::RestartHook | Phase::Passivating
                if self.vtable().is_durable() && self.is_in_transaction() =>
            {
                return self.wait();
            }
            Phase::RestartHook => self.run_restart_hook(),
            Phase::Passivating => self.run_passivate_hook(),
            Phase::Restarting | Phase::Stopping => return self.wait_for_children(),
            #[cfg(feature = "persistence")]
            Phase::Ended if self.vtable().is_durable() && self.awaits_flush() => {
                return self.wait();
            }
            Phase::Ended => return Some(Exit::End),
        }
        None
    }

    /// Handles messages until something else is to be done (None) or the turn must end.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn messages<A: Actor>(&mut self) -> Option<Exit> {
        let cell = self.cell.cast::<Cell<A>>().as_ptr();
        // SAFETY: as in `base`; `run` was called for a `Cell<A>`.
        let queue = unsafe { &(*cell).head.lane };
        loop {
            match self.before_message::<A>(queue) {
                Next::Message => {}
                Next::Again => continue,
                Next::Phase => return None,
                Next::Exit(exit) => return Some(exit),
            }
            // SAFETY: this turn owns the actor.
            let Some(message) = (unsafe { queue.pop() }) else {
                match self.mailbox_empty(queue) {
                    None if self.engine().phase == Phase::Running => continue,
                    exit => return exit,
                }
            };
            self.budget -= 1;
            self.busy = 0;
            // SAFETY: popped just now, by the owner of a `Cell<A>`.
            unsafe { self.handle::<A>(message) };
            if self.pending().is_some() {
                return None;
            }
            if A::Protocol::MANNERS && self.wants_thread {
                return Some(self.exit_to_blocking_thread());
            }
            self.check_time_slice();
        }
    }

    /// Runs the checks that precede a message.
    #[cfg_attr(not(debug_assertions), inline(always))]
    #[cfg_attr(not(feature = "persistence"), allow(unused_variables))]
    fn before_message<A: Actor>(&mut self, queue: &dyn AnyQueue) -> Next {
        // The process may have been paused during the previous message.
        if <A::Remoting as Remoting>::REMOTE && self.budget != self.whole {
            self.kill_if_superseded();
        }
        #[cfg(feature = "persistence")]
        if const { A::DURABILITY.is_some() } && self.engine().phase == Phase::Running {
            match self.check_gate(queue) {
                Next::Message => {}
                other => return other,
            }
        }
        let asked = self.ctx().take_request();
        if asked || self.engine().needs_attention {
            match self.check_signals() {
                Next::Message => {}
                other => return other,
            }
        }
        if self.budget == 0 {
            self.return_permits();
            return Next::Exit(self.budget_spent());
        }
        Next::Message
    }

    /// Forfeits the remaining budget if the time slice has expired, or if a woken task would
    /// otherwise wait behind a possibly slow message.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn check_time_slice(&mut self) {
        if let Some(until) = self.until
            && (dispatch::woke_task() || cpu_now() >= until)
        {
            self.budget = 0;
        }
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
        if self.engine().phase != Phase::Running {
            return Next::Phase;
        }
        if self.poll_stop() {
            self.enter(Phase::Stopping);
            return Next::Phase;
        }
        if self.take_restart() {
            self.restart_after(Duration::ZERO);
            return Next::Phase;
        }
        if self.engine().is_suspended {
            return match self.wait() {
                Some(exit) => Next::Exit(exit),
                None => Next::Phase,
            };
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
        engine.needs_attention = engine.stop.is_some() || engine.has_locked_mailbox;
        #[cfg(feature = "cluster")]
        if self.is_departing() {
            self.engine().needs_attention = true;
        }
        Next::Message
    }

    /// Runs one item of pending work ahead of the mailbox.
    pub(super) fn run_pending_work(&mut self) -> Next {
        if self.budget == 0 {
            self.return_permits();
            return Next::Exit(Exit::Again);
        }
        self.budget -= 1;
        if self.run_next_callback() {
            return Next::Again;
        }
        if !self.vtable().has_options && self.is_exclusive() {
            return self.wait_for_answer();
        }
        if self.return_to_locked_mailbox() {
            return Next::Again;
        }
        let kept = self.work_if_any().and_then(|work| work.next_ready());
        if let Some(kept) = kept.or_else(|| self.next_at_in_flight_limit()) {
            self.publish_waiting();
            #[cfg(feature = "persistence")]
            self.enter_work(kept.origin.place);
            self.deliver_deferred(kept);
            #[cfg(feature = "persistence")]
            self.leave_work();
        } else if self.is_exclusive()
            && self
                .locked_mailbox()
                .is_some_and(|side| !side.has_passing())
        {
            return self.wait_for_answer();
        } else {
            let keep = self.may_keep_permit();
            if let Some((mut message, permit)) =
                self.locked_mailbox().and_then(|side| side.pop(keep))
            {
                self.deliver_dequeued(&mut *message, permit);
            }
        }
        self.check_time_slice();
        if self.pending().is_some() {
            Next::Phase
        } else if self.wants_thread {
            Next::Exit(self.exit_to_blocking_thread())
        } else {
            Next::Again
        }
    }

    /// Waits for the reply to an exclusive request, or for a message that may bypass it.
    fn wait_for_answer(&mut self) -> Next {
        match self.wait() {
            Some(exit) => Next::Exit(exit),
            None => Next::Phase,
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

    /// Moves messages from the mailbox to the deferred ones that precede it, until there are `limit`
    /// of those. They keep their order and their permits.
    #[cfg(feature = "persistence")]
    pub(super) fn dequeue_ahead(&mut self, limit: usize) {
        // A drain ends at a position in the queue, and a locked mailbox decides its order late.
        if self.engine().stop.is_some() || self.engine().has_locked_mailbox {
            return;
        }
        for _ in self.work_if_any().map_or(0, |work| work.ready.len())..limit {
            // SAFETY: this turn owns the actor, and no popped message is still in the queue's memory.
            let Some(message) = (unsafe { self.queue().pop() }) else {
                return;
            };
            let permit = self
                .dequeued_permit()
                .filter(|_| message.signal().is_none());
            let mut origin = Origin::mailbox(permit);
            origin.place = Origin::AHEAD + 1;
            self.queue_ready(Deferred { message, origin });
        }
    }

    /// Whether this turn may block.
    pub(super) fn may_block(&self) -> bool {
        self.pace == Pace::Blocking
    }

    /// Tries to go idle on an empty mailbox. Returns `None` if the turn must check again. `queue`
    /// is the cell's, and is a parameter so that inlining removes the virtual call.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn mailbox_empty(&mut self, queue: &dyn AnyQueue) -> Option<Exit> {
        self.return_permits();
        if self.engine().is_observed {
            self.forget_refused();
        }
        if self.whole - self.budget >= MANY {
            return Some(Exit::Lull);
        }
        if self.engine().may_passivate && self.check_idle() {
            return None;
        }
        // SAFETY: this turn owns the actor, and does not touch it again if it idles.
        let settled = unsafe { queue.settle(&self.base().gate) };
        match settled {
            Settle::Idle => Some(Exit::Released),
            Settle::Nudged => {
                self.poll_system_queue();
                None
            }
            Settle::Busy => {
                if self.busy == BUSY_LOOKS {
                    return Some(Exit::Again);
                }
                spin(&mut self.busy);
                None
            }
        }
    }

    /// # Safety
    /// The cell is a `Cell<A>`, and this turn has just popped the message from it.
    #[inline]
    unsafe fn handle<A: Actor>(&mut self, message: Popped<A::Protocol>) {
        // SAFETY: the queue is not used again until the message is taken.
        let peeked = unsafe { message.peek() };
        let is_plain = !peeked.is_special()
            && const { A::DURABILITY.is_none() && !A::HAS_CALL }
            && (!A::Protocol::MANNERS || self.admits(peeked.manner(), 0))
            && self.engine().has_state
            && (!self.engine().is_observed || self.count_plain(peeked.method()));
        if !is_plain {
            let permit = self.dequeued_permit();
            // SAFETY: as above.
            return self.deliver_dequeued(&mut Some(unsafe { message.take() }), permit);
        }
        self.count_dequeued();
        self.begin_message();
        let waker = waker(self.base_ptr());
        let cell = self.cell.cast::<Cell<A>>().as_ptr();
        // SAFETY: no future is parked, so we have exclusive access to the body and the state. If
        // the handler parks one, the state and context are not accessed until it is dropped. The
        // waker is borrowed, and a future clones it to keep it.
        let Body { ctx, pending, .. } = unsafe { &mut *self.body() };
        // SAFETY: as above.
        let state = unsafe { &mut (*cell).state };
        // SAFETY: `has_state` is set.
        let actor = unsafe { state.assume_init_mut() };
        // SAFETY: this is a `Cell<A>`.
        let ctx = unsafe { ctx.typed_mut() };
        // SAFETY: the queue has not been used since the pop. The message is copied straight into
        // the handler's arguments.
        let message = unsafe { message.take() };
        drop(actor.dispatch(message, ctx, Slot::new(pending, &waker)));
    }

    /// Counts a message whose handler is about to run.
    #[inline]
    pub(super) fn begin_message(&mut self) {
        self.engine().activity = Activity::Message;
        let base = self.base();
        // There is a single writer, so no read-modify-write is needed.
        base.processed.store(base.processed() + 1, Relaxed);
    }

    /// Returns the locked mailbox, if the actor has one.
    pub(super) fn locked_mailbox(&self) -> Option<&LockedMailbox> {
        self.base().bound.as_ref()?.side()
    }

    /// Returns the permit of a dequeued message if the mailbox is bounded.
    #[inline]
    pub(super) fn dequeued_permit(&mut self) -> Option<u64> {
        (self.engine().batch > 0).then_some(0)
    }

    /// Counts a dequeued message and releases permits in batches.
    #[inline]
    pub(super) fn count_dequeued(&mut self) {
        if self.engine().batch > 0 {
            self.engine().taken += 1;
            if self.engine().taken >= self.engine().batch {
                self.return_permits();
            }
        }
    }

    fn poll_pending(&mut self) -> Poll<Outcome> {
        let waker = waker(self.base_ptr());
        let _scope = self.scope();
        let _entered = self.observe_poll();
        #[cfg(feature = "persistence")]
        let _gated = self.vtable().is_durable().then(|| self.enter_step());
        let Some(parked) = self.pending() else {
            return Poll::Ready(Ok(()));
        };
        let polled = parked.poll(&mut Context::from_waker(&waker));
        if polled.is_ready() {
            *self.pending() = None;
        }
        #[cfg(feature = "persistence")]
        if polled.is_pending() && self.vtable().is_durable() {
            return self.cancel_after_failed_read();
        }
        polled
    }

    /// Handles completion of the pending future, which ends its borrows of the state and context.
    fn parked_future_ended(&mut self, outcome: Outcome) {
        #[cfg(feature = "cluster")]
        self.after_handler();
        #[cfg(feature = "persistence")]
        let outcome = if self.vtable().is_durable() {
            self.end_step(outcome)
        } else {
            outcome
        };
        if self.engine().activity != Activity::Message {
            self.cancel_wakeup();
        }
        self.drop_context();
        match self.engine().activity {
            Activity::Message => self.handler_ended(),
            #[cfg(feature = "persistence")]
            Activity::Recovery => self.recovered(outcome),
            #[cfg(not(feature = "persistence"))]
            Activity::Recovery => unreachable!("invariant: only durable actors recover"),
            Activity::StartHook => self.start_hook_ended(outcome),
            Activity::StartedHook => self.started_hook_ended(outcome),
            Activity::StopHook => self.stop_hook_ended(&outcome),
            Activity::RestartHook => self.restart_hook_ended(&outcome),
            Activity::PassivateHook => self.passivate_hook_ended(&outcome),
            Activity::StateHook(_) | Activity::AbortHook => self.state_hook_ended(outcome),
        }
    }

    /// Releases the permits of the messages dequeued so far.
    #[inline]
    pub(super) fn return_permits(&mut self) {
        let taken = self.engine().taken;
        if taken == 0 {
            return;
        }
        self.engine().taken = 0;
        if let Some(bound) = &self.base().bound {
            bound.give_back(taken.into());
        }
    }

    /// Handles a panic in a handler or hook.
    pub(super) fn panicked(&mut self, payload: Box<dyn Any + Send>) {
        // The message's context is dropped below.
        let context = self
            .extras_if_any()
            .and_then(|extras| extras.context.as_ref());
        let is_of_delivery = context.is_some_and(crate::actor::MessageContext::is_delivery);
        #[cfg(feature = "persistence")]
        if self.vtable().is_durable() {
            self.roll_back(Some(crate::actor::AskFault::Panicked));
        }
        self.drop_context();
        // A second panic in the future's destructor counts as the same failure.
        self.drop_pending();
        #[cfg(feature = "cluster")]
        self.note_interruption();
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
        if !matches!(self.engine().phase, Phase::Stopping | Phase::Ended) {
            self.engine().mark_not_started();
            self.engine().cause = Some(Cause::Failed);
            self.enter(Phase::Stopping);
        }
    }
}
