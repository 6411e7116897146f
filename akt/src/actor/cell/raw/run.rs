//! Runs a turn, and releases the actor at its end.
//!
//! A [`Turn`] decides what happens, in safe code. This file has the two things that it cannot do:
//! handle a plain message straight from the queue's memory, and give up the actor. Only this loop
//! is compiled for each actor type, and it is inlined into [`run`].
//!
//! # Soundness
//!
//! - [`run`] owns the actor until the state word becomes idle or suspended, the actor's own
//!   reference is released, or it returns the claim. Another thread may then run or free the cell.
//!   A turn only asks for that, with an [`Exit`], so no safe code is running when it happens and
//!   none runs afterward.
//! - Code that gets `&mut Turn` may park a future, drop the state or use the queue. The loop does
//!   not check for that with each message, but only after it has called such code.
//! - [`run`] catches panics in user code while it still owns the actor. A parked future that
//!   panicked stays parked, so the claim protects what it borrows until the turn drops it. If
//!   termination unwinds, the actor's reference is never released, and the cell leaks.

use std::ptr::NonNull;

use super::current::Entered;
use super::future::Slot;
use super::waker::waker;
use super::{Base, Cell, Claim, session};
use crate::actor::cell::backlog::Position;
use crate::actor::cell::turn::{Exit, Next, Turn};
use crate::actor::traits::{Actor, Protocol};
use crate::base::panic::catch;
use crate::dispatch::{After, Pace, Prefetch, TaskHead};
use crate::queue::{MpscQueue, Popped, Settle};

/// # Safety
/// `head` is the start of a live `Cell<A>`, and the caller passes on its claim.
#[allow(unsafe_code)]
pub(super) unsafe fn run<A: Actor>(head: NonNull<TaskHead>, pace: Pace) -> After {
    if const { A::DURABILITY.is_some() } {
        Prefetch::of_bytes(head.addr().get(), const { session::layout::<A>().size() }).start();
    }
    // SAFETY: once the actor is released, nothing else runs before the guard is dropped.
    let entered = unsafe { Entered::new(head.cast()) };
    // SAFETY: guaranteed by the caller, and the turn is not used after the release.
    let mut turn = Turn::new(unsafe { Claim::new(head.cast()) }, pace);
    let _fence = turn.begin::<A>();
    loop {
        // SAFETY: the turn is that of a `Cell<A>`, and only `Ok` can follow a release.
        match catch(|| unsafe { advance::<A>(&mut turn) }) {
            Ok(Some(after)) => return after,
            Ok(None) => break,
            Err(payload) => {
                turn.claim.is_inspecting = false;
                turn.panicked(payload);
            }
        }
    }
    turn.terminate();
    // The release may free the cell and its system, running user destructors on this thread. They
    // must not see a dangling current actor.
    drop(entered);
    // SAFETY: this is the actor's own count, and the turn is not used again.
    unsafe { Base::release(head.cast()) };
    After::Released
}

/// Runs the actor until the turn ends. Returns `None` if the actor is ready to terminate. Inlined
/// into `run`, because a call would cost as much as a small message.
///
/// # Safety
/// The turn is that of a `Cell<A>`. It must not be used after [`After::Released`].
#[cfg_attr(not(debug_assertions), inline(always))]
#[allow(unsafe_code)]
unsafe fn advance<A: Actor>(turn: &mut Turn<'_>) -> Option<After> {
    loop {
        let exit = if turn.claim.is_parked() {
            turn.resume()
        } else if turn.is_running() {
            // SAFETY: guaranteed by the caller, and no future is parked.
            unsafe { messages::<A>(turn) }
        } else {
            turn.advance_phase()
        };
        match exit {
            None => {}
            Some(exit @ (Exit::Idle | Exit::IdleOrAgain)) => {
                // SAFETY: guaranteed by the caller.
                let queue = unsafe { queue::<A>(turn) };
                // SAFETY: we own the actor, and return at once if it becomes idle.
                match unsafe { queue.settle(&turn.claim.base().gate) } {
                    Settle::Idle => return Some(After::Released),
                    _ if exit == Exit::IdleOrAgain => return Some(After::Again),
                    Settle::Nudged => turn.poll_system_queue(),
                    Settle::Busy if turn.budget.wait_for_sender() => {}
                    Settle::Busy => return Some(After::Again),
                }
            }
            Some(Exit::Suspend) => {
                if turn.claim.base().gate.suspend() {
                    return Some(After::Released);
                }
                if !turn.continue_after_wakeup() {
                    return Some(After::Again);
                }
            }
            Some(Exit::Again) => return Some(After::Again),
            Some(Exit::Lull) => return Some(After::Lull),
            Some(Exit::Blocking) => return Some(After::Blocking),
            Some(Exit::End) => return None,
        }
        turn.recheck_superseded::<A>();
    }
}

/// Returns the mailbox with its type, so that its operations are inlined.
///
/// # Safety
/// The turn is that of a `Cell<A>`.
#[cfg_attr(not(debug_assertions), inline(always))]
#[allow(unsafe_code)]
unsafe fn queue<'t, A: Actor>(turn: &Turn<'t>) -> &'t MpscQueue<A::Protocol> {
    let cell = turn.claim.cell.cast::<Cell<A>>().as_ptr();
    // SAFETY: the cell outlives the turn, and its queue is shared.
    unsafe { &(*cell).head.lane }
}

/// Handles messages until something else is to be done (`None`) or the turn must end.
///
/// # Safety
/// The turn is that of a `Cell<A>`, and no future is parked.
#[cfg_attr(not(debug_assertions), inline(always))]
#[allow(unsafe_code)]
unsafe fn messages<A: Actor>(turn: &mut Turn<'_>) -> Option<Exit> {
    // SAFETY: guaranteed by the caller.
    let queue = unsafe { queue::<A>(turn) };
    // The turn is in memory, so the claim would load this again after each call.
    let body = turn.claim.body();
    loop {
        // SAFETY: no future is parked at the start of an iteration.
        let has_request = unsafe { &(*body).ctx }.has_request();
        if has_request || turn.needs_checks::<A>() {
            match turn.before_message::<A>() {
                Next::Message => turn.claim.assert_not_parked(),
                Next::Again => {
                    turn.claim.assert_not_parked();
                    continue;
                }
                Next::Phase => return None,
                Next::Exit(exit) => return Some(exit),
            }
        }
        // SAFETY: we own the actor.
        let Some(message) = (unsafe { queue.pop() }) else {
            return turn.mailbox_empty();
        };
        turn.budget.spend_on_message();
        // SAFETY: the message was popped just now, and no future is parked.
        unsafe { handle::<A>(turn, message) };
        // SAFETY: as in `Claim::is_parked`.
        if unsafe { &(*body).parked }.is_some() {
            return None;
        }
        if A::Protocol::MANNERS && turn.wants_thread {
            return Some(turn.exit_to_blocking_thread());
        }
        turn.budget.check_time_slice();
    }
}

/// Asks the turn about a message that is still in the queue's memory. Meanwhile, the claim refuses
/// to dequeue, to park a future and to drop the state.
#[cfg_attr(not(debug_assertions), inline(always))]
fn inspect<'t>(turn: &mut Turn<'t>, question: impl FnOnce(&mut Turn<'t>) -> bool) -> bool {
    turn.claim.is_inspecting = true;
    let answer = question(turn);
    turn.claim.is_inspecting = false;
    answer
}

/// # Safety
/// The turn is that of a `Cell<A>` and has just popped the message. No future is parked.
#[inline]
#[allow(unsafe_code)]
unsafe fn handle<A: Actor>(turn: &mut Turn<'_>, message: Popped<A::Protocol>) {
    // SAFETY: the queue is not used again until the message is taken.
    let peeked = unsafe { message.peek() };
    let is_plain = !peeked.is_special()
        && const { A::DURABILITY.is_none() && !A::HAS_CALL && !A::Protocol::CHECKS_CALLER }
        && (!A::Protocol::MANNERS
            || inspect(turn, |turn| turn.admits(peeked.manner(), Position::NEW)))
        && turn.claim.has_state()
        && (!turn.claim.engine().is_observed
            || inspect(turn, |turn| turn.count_plain(peeked.method())));
    if !is_plain {
        let permit = turn.claim.engine().permits.of_dequeued();
        // SAFETY: as above.
        return turn.deliver_dequeued(&mut Some(unsafe { message.take() }), permit);
    }
    let base = turn.claim.base();
    let cell = turn.claim.cell;
    let body = turn.claim.body();
    let engine = turn.claim.engine_mut();
    engine.permits.release_one(base);
    engine.begin_message(base);

    // SAFETY: the cell outlives the turn. A future clones the waker to keep it.
    let waker = unsafe { waker(cell) };
    // SAFETY: no future is parked, and the last borrow of the claim has ended. If the handler parks
    // one, the claim protects the state and the context until it is dropped.
    let parked = unsafe { &mut (*body).parked };
    // SAFETY: as above.
    let ctx = unsafe { &mut (*body).ctx };
    // SAFETY: as above, and this is a `Cell<A>`.
    let state = unsafe { &mut (*cell.cast::<Cell<A>>().as_ptr()).state };
    // SAFETY: `has_state` is set.
    let actor = unsafe { state.assume_init_mut() };
    // SAFETY: this is a `Cell<A>`.
    let ctx = unsafe { ctx.typed_mut() };
    // SAFETY: the queue has not been used since the pop. The message is copied straight into the
    // handler's arguments.
    let message = unsafe { message.take() };
    drop(actor.dispatch(message, ctx, Slot::new(parked, &waker)));
}
