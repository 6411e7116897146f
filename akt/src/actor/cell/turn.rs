//! Runs one turn: system messages first, then user messages up to the budget.
//!
//! A turn ends when the mailbox is empty, a future is pending, the budget is spent and the actor is
//! requeued, or the actor terminates.
//!
//! # Soundness
//!
//! - A [`Turn`] owns the actor from when [`run`] receives the claim until the state word becomes
//!   idle or suspended, `end` completes, or [`run`] returns the claim. Once the state word changes,
//!   another thread may run or free the cell, so the turn returns without accessing it again.
//! - Borrows of `engine` and `rare` end before a handler, hook or callback runs, because the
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
use super::waker::waker;
use super::{Activity, Base, Body, Cause, Cell, Head, Phase};
use crate::actor::cell::current::Entered;
use crate::actor::cell::log;
use crate::actor::cell::pending::deferred::{Deferred, Origin};
use crate::actor::durable::is_durable;
use crate::actor::error::AskFault;
use crate::actor::mailbox::locked::LockedMailbox;
use crate::actor::traits::{Actor, Protocol};
use crate::base::panic::{catch, contain};
use crate::base::sync::spin;
use crate::base::time::cpu_now;
use crate::dispatch::{self, After, Pace, TaskHead};
use crate::queue::{Popped, Settle};
use crate::supervision::Failure;

/// The number of times to poll a slot that a producer has claimed but not published before
/// yielding.
const BUSY_LOOKS: u32 = 16;

/// The number of messages in a turn after which an empty mailbox counts as a brief gap in a stream.
const MANY: u32 = 4;

/// The owner's view of a cell for the length of a turn.
pub(super) struct Turn<A: Actor> {
    pub(super) cell: NonNull<Cell<A>>,
    pub(super) budget: u32,
    /// The budget at the start of the turn.
    whole: u32,
    pub(super) busy: u32,
    pub(super) pace: Pace,
    /// When a turn that is timed ends.
    pub(super) until: Option<std::time::Instant>,
    /// Whether the next message is to be handled on a thread that may block.
    pub(super) wants_thread: bool,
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
pub(super) enum Attend {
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
    // SAFETY: as the caller promises, the actor is alive.
    let fairness = &unsafe { head.as_ref() }.home.fairness;
    let (budget, until) = match pace {
        Pace::Budget => (fairness.throughput, None),
        Pace::Messages(messages) => (messages, None),
        _ => pace.limits(*fairness),
    };
    let mut turn = Turn::<A> {
        cell: head.cast(),
        budget,
        whole: budget,
        busy: 0,
        pace,
        until,
        wants_thread: false,
    };
    #[cfg(feature = "cluster")]
    let fenced = turn
        .base()
        .grant()
        .map(|_| crate::actor::grant::Fenced::enter());
    if turn.base().gate.begin() {
        turn.system_lane();
    }
    turn.check_fence();
    // A local actor can have its parent's grant.
    #[cfg(feature = "cluster")]
    if !<A::Remoting as crate::actor::Remoting>::REMOTE && fenced.is_some() {
        turn.kill_if_superseded();
    }
    loop {
        match catch(|| turn.advance()) {
            Ok(Exit::Released) => return After::Released,
            Ok(Exit::Again) => return After::Again,
            Ok(Exit::Lull) => return After::Lull,
            Ok(Exit::Blocking) => return After::Blocking,
            Ok(Exit::End) => {
                turn.end(entered);
                return After::Released;
            }
            Err(payload) => turn.panicked(payload),
        }
    }
}

#[allow(unsafe_code)]
impl<A: Actor> Turn<A> {
    #[inline]
    pub(super) fn base(&self) -> &Base {
        // SAFETY: a live actor holds a reference to itself until its last turn ends, and the base
        // is shared.
        unsafe { &(*self.cell.as_ptr()).head.base }
    }

    #[inline]
    pub(super) fn head(&self) -> &Head<A::Protocol> {
        // SAFETY: as in `base`; the head is shared.
        unsafe { &(*self.cell.as_ptr()).head }
    }

    pub(super) fn base_ptr(&self) -> NonNull<Base> {
        self.cell.cast()
    }

    /// The body. Callers take references to single fields, one at a time, and none to fields that a
    /// parked future borrows.
    #[inline]
    pub(super) fn body(&self) -> *mut Body<A> {
        // SAFETY: as in `base`; this makes no reference to what is inside.
        unsafe { (*self.cell.as_ptr()).body.with_mut(|body| body) }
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

    pub(super) fn rare(&mut self) -> &mut super::OwnedExtras<A> {
        // SAFETY: as for the engine.
        let rare = unsafe { &mut (*self.body()).rare };
        rare.get_or_insert_default()
    }

    pub(super) fn rare_if_any(&mut self) -> Option<&mut super::OwnedExtras<A>> {
        // SAFETY: as for the engine.
        unsafe { &mut (*self.body()).rare }.as_deref_mut()
    }

    /// Runs the actor until the turn must end. Inlined into `run`, because a call would cost as
    /// much as a small message.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn advance(&mut self) -> Exit {
        loop {
            if self.pending().is_some() {
                match self.poll_pending() {
                    Poll::Ready(outcome) => {
                        self.finished(outcome);
                        // A stop that was asked while the handler waited comes before the next
                        // message.
                        self.look_again();
                    }
                    Poll::Pending => {
                        if let Some(outcome) = self.hook_is_over() {
                            self.finished(outcome);
                            continue;
                        }
                        self.give_back();
                        if self.base().gate.suspend() {
                            return Exit::Released;
                        }
                        self.look_again();
                        // Each poll consumes budget, so that a self-waking future cannot starve
                        // other actors.
                        if self.budget == 0 {
                            return Exit::Again;
                        }
                        self.budget -= 1;
                        continue;
                    }
                }
            }
            let exit = if self.engine().phase == Phase::Running {
                self.messages()
            } else {
                self.pass_phase()
            };
            if let Some(exit) = exit {
                return exit;
            }
        }
    }

    /// Advances a phase in which no messages are handled.
    #[inline(never)]
    fn pass_phase(&mut self) -> Option<Exit> {
        let phase = self.engine().phase;
        match phase {
            Phase::Running => {}
            Phase::New => self.begin(),
            Phase::Started => self.greet(),
            Phase::Renewing => self.give_up(),
            Phase::Leaving => self.take_leave(),
            Phase::Restarting | Phase::Stopping => return self.wait_for_children(),
            Phase::Ended if const { is_durable::<A>() } && self.awaits_flush() => {
                return self.wait();
            }
            Phase::Ended => return Some(Exit::End),
        }
        None
    }

    /// Handles messages until something else is to be done (None) or the turn must end.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn messages(&mut self) -> Option<Exit> {
        loop {
            // The process may have been paused during the previous message.
            if self.budget != self.whole {
                self.check_fence();
            }
            if const { is_durable::<A>() } && self.engine().phase == Phase::Running {
                match self.check_gate() {
                    Attend::Message => {}
                    Attend::Again | Attend::Phase => return None,
                    Attend::Exit(exit) => return Some(exit),
                }
            }
            // SAFETY: no future is parked here, and no handler runs: nothing else borrows the
            // context.
            let asked = unsafe { &mut (*self.body()).ctx }.take_request();
            if asked || self.engine().attention {
                match self.attend() {
                    Attend::Message => {}
                    Attend::Again => continue,
                    Attend::Phase => return None,
                    Attend::Exit(exit) => return Some(exit),
                }
            }
            if self.budget == 0 {
                self.give_back();
                return Some(self.spent());
            }
            // SAFETY: this turn owns the actor.
            match unsafe { self.head().lane.pop() } {
                Some(message) => {
                    self.budget -= 1;
                    self.busy = 0;
                    // SAFETY: popped just now, by the owner.
                    unsafe { self.handle(message) };
                    if self.pending().is_some() {
                        return None;
                    }
                    if A::Protocol::MANNERS && self.wants_thread {
                        return Some(self.want_thread());
                    }
                    self.mind_time();
                }
                None => match self.empty() {
                    Some(exit) => return Some(exit),
                    None if self.engine().phase != Phase::Running => return None,
                    None => {}
                },
            }
        }
    }

    /// Forfeits the remaining budget if the time slice has expired, or if a woken task would
    /// otherwise wait behind a possibly slow message.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn mind_time(&mut self) {
        if let Some(until) = self.until
            && (dispatch::woke_task() || cpu_now() >= until)
        {
            self.budget = 0;
        }
    }

    /// Handles failures, stops, suspension and other work that precedes the next message.
    #[inline(never)]
    fn attend(&mut self) -> Attend {
        if let Some(failure) = self.take_failure() {
            self.failed(failure);
            if const { is_durable::<A>() } {
                // Even a resumed actor must reload its state before the next message.
                self.engine().attention = true;
                return Attend::Phase;
            }
        }
        if self.engine().phase != Phase::Running {
            return Attend::Phase;
        }
        if self.stop_is_due() {
            self.enter(Phase::Stopping);
            return Attend::Phase;
        }
        if self.take_restart() {
            self.restart_after(Duration::ZERO);
            return Attend::Phase;
        }
        if self.engine().held {
            return match self.wait() {
                Some(exit) => Attend::Exit(exit),
                None => Attend::Phase,
            };
        }
        if A::HAS_STATE_CHANGE
            && let Some(attend) = self.tell_state()
        {
            return attend;
        }
        if self.is_urgent() {
            self.engine().attention = true;
            return self.attend_work();
        }
        if self.drains_past() {
            self.engine().attention = true;
            return self.wait_to_drain();
        }
        let engine = self.engine();
        engine.attention = engine.stop.is_some() || engine.side || engine.observed;
        if engine.observed {
            return self.observe_next();
        }
        Attend::Message
    }

    /// Runs one item of pending work ahead of the mailbox.
    fn attend_work(&mut self) -> Attend {
        if self.budget == 0 {
            self.give_back();
            return Attend::Exit(Exit::Again);
        }
        self.budget -= 1;
        if self.hand_answer() {
            return Attend::Again;
        }
        if !A::Protocol::MANNERS && self.is_exclusive() {
            return self.wait_for_answer();
        }
        if self.go_on() {
            return Attend::Again;
        }
        let kept = self.work_if_any().and_then(|work| work.next_inside());
        if let Some(kept) = kept.or_else(|| self.next_later()) {
            self.publish_waiting();
            self.deliver_kept(kept);
        } else if self.is_exclusive() && self.side().is_some_and(|side| !side.has_passing()) {
            return self.wait_for_answer();
        } else {
            let keep = self.holds_back();
            if let Some((message, room)) = self.side().and_then(|side| side.pop(keep)) {
                self.special(message, room);
            }
        }
        self.mind_time();
        if self.pending().is_some() {
            Attend::Phase
        } else if self.wants_thread {
            Attend::Exit(self.want_thread())
        } else {
            Attend::Again
        }
    }

    /// Waits for the reply to an exclusive request, or for a message that may bypass it.
    fn wait_for_answer(&mut self) -> Attend {
        match self.wait() {
            Some(exit) => Attend::Exit(exit),
            None => Attend::Phase,
        }
    }

    /// The next message is at the front, and is to be handled on a thread that may block.
    pub(super) fn want_thread(&mut self) -> Exit {
        self.wants_thread = false;
        self.give_back();
        Exit::Blocking
    }

    /// Keeps a message for the turn on a thread that may block.
    pub(super) fn keep_for_thread(&mut self, kept: Deferred<A::Protocol>) {
        self.keep_first(kept);
        self.wants_thread = true;
    }

    /// Whether this turn may block.
    pub(super) fn may_block(&self) -> bool {
        self.pace == Pace::Blocking
    }

    /// Tries to go idle on an empty mailbox. Returns `None` if the turn must check again.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn empty(&mut self) -> Option<Exit> {
        self.give_back();
        if self.whole - self.budget >= MANY {
            return Some(Exit::Lull);
        }
        if self.engine().leaves && self.look_idle() {
            return None;
        }
        let head = self.head();
        // SAFETY: this turn owns the actor, and does not touch it again if it idles.
        let settled = unsafe { head.lane.settle(&head.base.gate) };
        match settled {
            Settle::Idle => Some(Exit::Released),
            Settle::Nudged => {
                self.look_again();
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
    /// This turn has popped the message just now.
    #[inline]
    pub(super) unsafe fn handle(&mut self, message: Popped<A::Protocol>) {
        // SAFETY: the queue is not used again until the message is taken.
        if unsafe { message.peek() }.is_special() || const { is_durable::<A>() } {
            let room = self.room_of_lane();
            // SAFETY: as above.
            self.special(unsafe { message.take() }, room);
            return;
        }
        if A::Protocol::MANNERS {
            // SAFETY: as above.
            let manner = unsafe { message.peek() }.manner();
            if !self.admits(manner, 0) {
                let room = self.room_of_lane();
                // SAFETY: as above.
                let message = unsafe { message.take() };
                self.put_aside(message, manner, Origin::mailbox(room));
                return;
            }
        }
        self.took_one();
        self.engine().activity = Activity::Message;
        let base = self.base();
        // There is a single writer, so no read-modify-write is needed.
        base.processed.store(base.processed() + 1, Relaxed);
        let waker = waker(self.base_ptr());
        // SAFETY: no future is parked, so we have exclusive access to the body. If the handler
        // parks one, the state and context are not accessed until it is dropped. The waker is
        // borrowed, and a future clones it to keep it.
        let Body {
            state,
            ctx,
            pending: place,
            engine,
            ..
        } = unsafe { &mut *self.body() };
        // SAFETY: the queue has not been used since the pop. The message is copied straight into
        // the handler's arguments.
        let message = unsafe { message.take() };
        // SAFETY: the flag belongs to this cell.
        let Some(actor) = (unsafe { state.get(&engine.present) }) else {
            return self.without_state(message);
        };
        let step = actor.dispatch(message, ctx, Slot::new(place, &waker));
        drop(step);
    }

    /// Returns the locked mailbox, if the actor has one.
    pub(super) fn side(&self) -> Option<&LockedMailbox<A::Protocol>> {
        self.base().bound.as_ref()?.side()
    }

    /// Returns the permit of a dequeued message if the mailbox is bounded.
    pub(super) fn room_of_lane(&mut self) -> Option<u64> {
        (self.engine().batch > 0).then_some(0)
    }

    /// Counts a dequeued message and releases permits in batches.
    #[inline]
    pub(super) fn took_one(&mut self) {
        if self.engine().batch > 0 {
            self.engine().taken += 1;
            if self.engine().taken >= self.engine().batch {
                self.give_back();
            }
        }
    }

    #[inline(never)]
    fn poll_pending(&mut self) -> Poll<Outcome> {
        let waker = waker(self.base_ptr());
        let _scope = self.scope();
        let _entered = self.observe_poll();
        let _gated;
        if const { is_durable::<A>() } {
            _gated = self.enter_step();
        }
        let Some(parked) = self.pending() else {
            return Poll::Ready(Ok(()));
        };
        let polled = parked.poll(&mut Context::from_waker(&waker));
        if polled.is_ready() {
            *self.pending() = None;
        }
        polled
    }

    /// Handles completion of the pending future, which ends its borrows of the state and context.
    #[inline(never)]
    fn finished(&mut self, mut outcome: Outcome) {
        if const { is_durable::<A>() } {
            outcome = self.end_step(outcome);
        }
        if self.engine().activity != Activity::Message {
            self.forget_due();
        }
        self.drop_context();
        match self.engine().activity {
            Activity::Message => self.observed(),
            Activity::Recovery if const { is_durable::<A>() } => self.recovered(outcome),
            Activity::Recovery | Activity::StartHook => self.started(outcome),
            Activity::StartedHook => self.greeted(outcome),
            Activity::StopHook => self.stopped(&outcome),
            Activity::RestartHook => self.given_up(&outcome),
            Activity::PassivateHook => self.left(&outcome),
            Activity::StateHook(_) => self.state_told(outcome),
        }
    }

    /// Releases the permits of the messages dequeued so far.
    pub(super) fn give_back(&mut self) {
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
        if const { is_durable::<A>() } {
            self.roll_back(Some(AskFault::Panicked));
        }
        self.drop_context();
        // A second panic in the future's destructor counts as the same failure.
        self.drop_pending();
        if contain(|| self.failed(Failure::from_panic(payload))) {
            return;
        }
        // Failure handling itself panicked, so there is no supervision decision.
        log::error(
            &self.base().path(),
            None,
            "actor stopped: its failure could not be handled",
        );
        if !matches!(self.engine().phase, Phase::Stopping | Phase::Ended) {
            self.engine().is_down();
            self.engine().cause = Some(Cause::Failed);
            self.enter(Phase::Stopping);
        }
    }
}
