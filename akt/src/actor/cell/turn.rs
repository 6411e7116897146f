//! One turn: system messages first, then messages up to the budget.
//!
//! A turn ends in one of four ways: the mailbox is empty and the actor idles; a future is pending and the actor is
//! suspended; the budget is spent and the actor goes to the back of the queue; the actor has ended.
//!
//! # Soundness
//!
//! - A [`Turn`] owns the actor from the claim that [`run`] is given until the gate says that it is idle or suspended, `end` is
//!   through, or [`run`] gives the claim back. Where the gate says so, another thread may run or free the cell at that moment: the
//!   turn returns, and touches nothing of it any more.
//! - References to `engine` and `rare` end before a handler, hook or callback runs, since its context makes such references of its
//!   own. Only `pending` stays borrowed while the future in it is polled, and no context reaches that.
//! - A message is peeked at where it lies in the lane. It is moved out before the next step with the lane, which may free its memory.
//! - A panic of users' code ends in [`run`], which still owns the actor. If it came from a parked future, that one still borrows
//!   state and context: it is dropped, and not polled again, before anything else touches them.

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
use crate::actor::mailbox::locked::LockedMailbox;
use crate::actor::traits::{Actor, Protocol};
use crate::base::panic::{catch, contain};
use crate::base::sync::spin;
use crate::base::time::cpu_now;
use crate::dispatch::{self, After, Pace, TaskHead};
use crate::queue::{Popped, Settle};
use crate::supervision::Failure;

/// Looks at a mailbox in which a producer is between its claim and its flag, before the turn ends.
const BUSY_LOOKS: u32 = 16;

/// Messages in one turn from which on an empty mailbox is taken for a lull in a stream of them.
const MANY: u32 = 4;

/// The owner's view of a cell for the length of a turn.
pub(super) struct Turn<A: Actor> {
    pub(super) cell: NonNull<Cell<A>>,
    pub(super) budget: u32,
    /// The budget at the begin of the turn.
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
    /// Idle or suspended: somebody else may own the actor already.
    Released,
    /// The budget is spent.
    Again,
    /// The mailbox is empty after many messages.
    Lull,
    /// The next message is handled on a thread that may block.
    Blocking,
    /// Everything is done that an actor does before it ends.
    End,
}

/// What comes next, after a look at what comes before the next message.
pub(super) enum Attend {
    /// The next message of the mailbox.
    Message,
    /// Another look at what comes before it.
    Again,
    /// Another phase, or another look.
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
    if turn.base().gate.begin() {
        turn.system_lane();
    }
    turn.check_fence();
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
        // SAFETY: a live actor counts one for itself, which is given up at the end of its last turn; the base is shared.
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

    /// The body. Callers take references to single fields, one at a time, and none to fields that a parked future
    /// borrows.
    #[inline]
    pub(super) fn body(&self) -> *mut Body<A> {
        // SAFETY: as in `base`; this makes no reference to what is inside.
        unsafe { (*self.cell.as_ptr()).body.with_mut(|body| body) }
    }

    #[inline]
    pub(super) fn engine(&mut self) -> &mut super::Engine {
        // SAFETY: this turn owns the actor, and the borrow of `self` makes the reference unique here. It ends before code runs that has
        // the context, which reaches the engine as well.
        unsafe { &mut (*self.body()).engine }
    }

    #[inline]
    pub(super) fn pending(&mut self) -> &mut Option<super::Parked> {
        // SAFETY: as for the engine, but that no context reaches it.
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

    /// Runs the actor until the turn must end. It is the whole of a turn, and is part of `run`: a call of its own would
    /// cost as much as a small message.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn advance(&mut self) -> Exit {
        loop {
            if self.pending().is_some() {
                match self.poll_pending() {
                    Poll::Ready(outcome) => {
                        self.finished(outcome);
                        // A stop that was asked while the handler waited comes before the next message.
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
                        // A future that wakes itself on each poll spends the budget as messages do: it is parked, and
                        // others have their turn.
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

    /// What is done in a phase in which no messages are handled.
    #[inline(never)]
    fn pass_phase(&mut self) -> Option<Exit> {
        match self.engine().phase {
            Phase::Running => {}
            Phase::New => self.begin(),
            Phase::Started => self.greet(),
            Phase::Renewing => self.give_up(),
            Phase::Leaving => self.take_leave(),
            Phase::Restarting | Phase::Stopping => return self.wait_for_children(),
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
            // SAFETY: no future is parked here, and no handler runs: nobody else borrows the context.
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

    /// After a message: whether the turn was long enough, or somebody who waits for this thread should not wait for the next
    /// message, which may be a long one. Then the rest of its budget is gone.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn mind_time(&mut self) {
        if let Some(until) = self.until
            && (dispatch::woke_task() || cpu_now() >= until)
        {
            self.budget = 0;
        }
    }

    /// Looks at what comes before the next message: a failure, a stop, a suspension.
    #[inline(never)]
    fn attend(&mut self) -> Attend {
        if let Some(failure) = self.take_failure() {
            self.failed(failure);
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

    /// Something waits inside of the actor that comes before the next message of the mailbox.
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

    /// Nothing is to be done before the answer to an exclusive request is there, or something comes that does not wait for it.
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

    /// The mailbox shows no message: settle, or look again (None).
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
        // SAFETY: nothing is done with the lane before the message is taken.
        if unsafe { message.peek() }.is_special() {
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
        // Nobody else writes it: a load and a store, not an exchange.
        base.processed.store(base.processed() + 1, Relaxed);
        let waker = waker(self.base_ptr());
        // SAFETY: no future is parked, so the whole body is ours for this moment; if one is parked now then nobody
        // touches actor and context before it is dropped. The waker is borrowed, and a future clones it to keep it.
        let Body {
            state,
            ctx,
            pending: place,
            engine,
            ..
        } = unsafe { &mut *self.body() };
        // SAFETY: nothing was done with the lane since the message was popped. The copy goes straight from the mailbox into the handler's arguments.
        let message = unsafe { message.take() };
        // SAFETY: the flag is the one of this cell.
        let Some(actor) = (unsafe { state.get(&engine.present) }) else {
            return self.without_state(message);
        };
        let step = actor.dispatch(message, ctx, Slot::new(place, &waker));
        drop(step);
    }

    /// The mailbox, if it is one with a lock.
    pub(super) fn side(&self) -> Option<&LockedMailbox<A::Protocol>> {
        self.base().bound.as_ref()?.side()
    }

    /// What a message from the lane holds in a bounded mailbox.
    pub(super) fn room_of_lane(&mut self) -> Option<u64> {
        (self.engine().batch > 0).then_some(0)
    }

    /// A message was taken out of a mailbox, which may be bounded.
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
        let Some(parked) = self.pending() else {
            return Poll::Ready(Ok(()));
        };
        let polled = parked.poll(&mut Context::from_waker(&waker));
        if polled.is_ready() {
            *self.pending() = None;
        }
        polled
    }

    /// The pending future is through: context and actor are free again.
    #[inline(never)]
    fn finished(&mut self, outcome: Outcome) {
        if self.engine().activity != Activity::Message {
            self.forget_due();
        }
        self.drop_context();
        match self.engine().activity {
            Activity::Message => self.observed(),
            Activity::StartHook => self.started(outcome),
            Activity::StartedHook => self.greeted(outcome),
            Activity::StopHook => self.stopped(&outcome),
            Activity::RestartHook => self.given_up(&outcome),
            Activity::PassivateHook => self.left(&outcome),
            Activity::StateHook(_) => self.state_told(outcome),
        }
    }

    /// Gives every permit back that this turn took out of the mailbox.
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

    /// A handler or hook panicked: what it was doing is over.
    pub(super) fn panicked(&mut self, payload: Box<dyn Any + Send>) {
        self.drop_context();
        // Futures are values of users: their drops may panic as well, which is one failure still.
        self.drop_pending();
        if contain(|| self.failed(Failure::from_panic(payload))) {
            return;
        }
        // Whoever looks at failures panicked as well, so that nobody has said what is to be done.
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
