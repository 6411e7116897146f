//! The only way for safe code to reach an actor's body, its state and the consumer's end of its
//! mailbox.
//!
//! # Soundness
//!
//! - `run` creates one [`Claim`] for each turn, and does not use it after it has released the actor.
//! - Every reference into the body borrows the claim. So no two of them overlap, and none is alive
//!   while a handler, a hook or a future runs, whose context reaches `engine`, `extras` and the session too.
//! - A parked future holds the state and the context beyond such a borrow. Each method that uses
//!   either asserts that none is parked, and the future never leaves this module.
//! - `run` inspects a message while it is still in the queue's memory, and relies on the state
//!   meanwhile. The methods that could invalidate either assert that it is not doing so.

use std::any::Any;
use std::marker::PhantomData;
use std::ptr::NonNull;
use std::task::{Context, Poll};

use super::future::{HookSlot, Outcome, Parked, Slot, Step};
use super::session::session_of;
use super::vtable::{AnyQueue, Parts, WithMessage};
use super::waker::waker;
use super::{Base, Body, body_of};
use crate::actor::cell::hosted::steps::Session;
use crate::actor::cell::message::AnyMessage;
use crate::actor::cell::{Engine, OwnedExtras};
use crate::actor::context::Ctx;
use crate::actor::refs::any::AnyRef;
use crate::base::panic::contain;
use crate::queue::Mark;

/// Ownership of an actor for the turn `'t`.
pub(in crate::actor::cell) struct Claim<'t> {
    pub(super) cell: NonNull<Base>,
    /// Whether `run` holds a message that is still in the queue's memory.
    pub(super) is_inspecting: bool,
    turn: PhantomData<&'t Base>,
}

/// What is available at any time, also while a future is parked.
#[allow(unsafe_code)]
impl<'t> Claim<'t> {
    /// # Safety
    /// `cell` is the start of a cell. The caller owns the actor whenever it uses the result, or
    /// anything that it has obtained for `'t`.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) unsafe fn new(cell: NonNull<Base>) -> Self {
        Self {
            cell,
            is_inspecting: false,
            turn: PhantomData,
        }
    }

    #[inline]
    pub(in crate::actor::cell) fn base(&self) -> &'t Base {
        // SAFETY: a live actor holds a reference to itself until its last turn ends, and the base
        // is shared.
        unsafe { self.cell.as_ref() }
    }

    /// Returns a new reference to the actor.
    pub(in crate::actor::cell) fn to_any_ref(&self) -> AnyRef {
        // SAFETY: as in `base`.
        unsafe { AnyRef::borrow(self.cell) }
    }

    #[inline]
    pub(super) fn body(&self) -> *mut Body {
        // SAFETY: as in `base`.
        unsafe { body_of(self.cell) }
    }

    #[inline]
    pub(in crate::actor::cell) fn engine(&self) -> &Engine {
        // SAFETY: we own the actor, and the result borrows the claim.
        unsafe { &(*self.body()).engine }
    }

    #[inline]
    pub(in crate::actor::cell) fn engine_mut(&mut self) -> &mut Engine {
        // SAFETY: as in `engine`.
        unsafe { &mut (*self.body()).engine }
    }

    #[inline]
    pub(in crate::actor::cell) fn extras(&mut self) -> &mut Option<Box<OwnedExtras>> {
        // SAFETY: as in `engine`.
        unsafe { &mut (*self.body()).extras }
    }

    /// Returns `None` if the actor is not durable.
    #[inline]
    pub(in crate::actor::cell) fn session(&mut self) -> Option<&mut Option<Session>> {
        // SAFETY: as in `base`.
        let mut place = unsafe { session_of(self.cell) }?;
        // SAFETY: as in `engine`.
        Some(unsafe { place.as_mut() })
    }

    /// Returns `false` between dropping the state and building a new one.
    #[inline]
    pub(in crate::actor::cell) fn has_state(&self) -> bool {
        // SAFETY: we own the actor.
        unsafe { (*self.body()).has_state }
    }

    /// Returns `true` if the future of a handler or hook is waiting to be woken.
    #[inline]
    pub(in crate::actor::cell) fn is_parked(&self) -> bool {
        // SAFETY: as in `engine`.
        unsafe { &(*self.body()).parked }.is_some()
    }

    #[inline]
    fn parked(&mut self) -> &mut Option<Parked> {
        // SAFETY: as in `engine`. No context accesses this field, so it may stay borrowed while its
        // future runs.
        unsafe { &mut (*self.body()).parked }
    }

    /// Returns the name of the handler whose future is parked.
    #[cfg(feature = "cluster")]
    pub(in crate::actor::cell) fn parked_handler(&mut self) -> Option<&'static str> {
        self.parked().as_ref().map(Parked::handler)
    }

    /// Polls the parked future, and drops it if it is ready. Without one, the result is ready.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(in crate::actor::cell) fn poll_parked(&mut self) -> Poll<Outcome> {
        // SAFETY: as in `base`.
        let waker = unsafe { waker(self.cell) };
        let slot = self.parked();
        let Some(parked) = slot else {
            return Poll::Ready(Ok(()));
        };
        let polled = parked.poll(&mut Context::from_waker(&waker));
        if polled.is_ready() {
            *slot = None;
        }
        polled
    }

    /// Drops the parked future, if there is one. It is gone even if its destructor panics.
    pub(in crate::actor::cell) fn drop_parked(&mut self) {
        drop(self.parked().take());
    }

    /// Clears the wakeup flag, and returns `true` if it was set.
    #[inline]
    pub(in crate::actor::cell) fn take_wakeup(&mut self) -> bool {
        self.base().gate.begin()
    }
}

/// The state and the context. All of these panic if a future is parked, because it holds both.
#[allow(unsafe_code)]
impl Claim<'_> {
    #[inline]
    pub(super) fn assert_not_parked(&self) {
        assert!(!self.is_parked(), "invariant: no future is parked");
    }

    #[inline]
    fn assert_not_inspecting(&self) {
        assert!(
            !self.is_inspecting,
            "invariant: no message is being inspected"
        );
    }

    #[inline]
    pub(in crate::actor::cell) fn ctx(&mut self) -> &mut Ctx {
        self.assert_not_parked();
        // SAFETY: as in `engine`, and no future borrows the context.
        unsafe { &mut (*self.body()).ctx }
    }

    /// Borrows the state and the context. Returns `None` if the actor has no state.
    #[inline]
    pub(in crate::actor::cell) fn parts(&mut self) -> Option<Parts<'_>> {
        Some(self.parts_and_slot()?.0)
    }

    /// Returns `None` unless the actor has both.
    #[inline]
    pub(in crate::actor::cell) fn state_and_session(
        &mut self,
    ) -> Option<(&mut dyn Any, &mut Session)> {
        // SAFETY: as in `base`.
        let mut place = unsafe { session_of(self.cell) }?;
        // The context, which also reaches the session, is not returned.
        let (state, _) = self.parts()?.untyped();
        // SAFETY: as in `engine`, and the session is disjoint from the state.
        Some((state, unsafe { place.as_mut() }.as_mut()?))
    }

    #[inline]
    fn parts_and_slot(&mut self) -> Option<(Parts<'_>, &mut Option<Parked>)> {
        self.assert_not_parked();
        if !self.has_state() {
            return None;
        }
        let body = self.body();
        // SAFETY: the vtable fits the cell.
        let mut state = unsafe { (self.base().vtable().state)(self.cell) };
        // SAFETY: the state is initialized, and no future borrows it.
        let state = unsafe { state.as_mut() };
        // SAFETY: as in `ctx`.
        let ctx = unsafe { &mut (*body).ctx };
        // SAFETY: as in `parked`.
        let parked = unsafe { &mut (*body).parked };
        // SAFETY: both belong to this cell.
        Some((unsafe { Parts::new(state, ctx) }, parked))
    }

    /// Runs the message's handler, which may park a future. If the actor has no state, this leaves
    /// the message in place and returns `false`.
    #[inline]
    pub(in crate::actor::cell) fn dispatch(&mut self, message: &mut dyn AnyMessage) -> bool {
        self.assert_not_inspecting();
        let dispatch = self.base().vtable().dispatch;
        // SAFETY: as in `base`.
        let waker = unsafe { waker(self.cell) };
        let Some((parts, parked)) = self.parts_and_slot() else {
            return false;
        };
        drop(dispatch(parts, message, Slot::new(parked, &waker)));
        true
    }

    /// Runs `hook` if the actor has a state. Returns `None` if the hook has parked a future.
    ///
    /// `hook` is generic over `'a`, so that future can borrow nothing but the state and the context.
    pub(in crate::actor::cell) fn run_hook(
        &mut self,
        hook: impl for<'a> FnOnce(Parts<'a>, HookSlot<'a>) -> Step<'a>,
    ) -> Option<Outcome> {
        self.assert_not_inspecting();
        // SAFETY: as in `base`.
        let waker = unsafe { waker(self.cell) };
        let mut result = None;
        if let Some((parts, parked)) = self.parts_and_slot() {
            drop(hook(parts, HookSlot::new(parked, &waker, &mut result)));
        }
        if self.is_parked() {
            return None;
        }
        Some(result.unwrap_or(Ok(())))
    }

    /// Drops the state, if there is one. Returns `false` if its destructor panicked.
    pub(in crate::actor::cell) fn drop_state(&mut self) -> bool {
        self.assert_not_parked();
        self.assert_not_inspecting();
        // SAFETY: as in `engine`. The flag is cleared first, because the destructor may panic.
        if !std::mem::take(unsafe { &mut (*self.body()).has_state }) {
            return true;
        }
        // SAFETY: the vtable fits the cell.
        let state = unsafe { (self.base().vtable().state)(self.cell) };
        // SAFETY: the state was initialized, and no future borrows it.
        contain(|| unsafe { state.drop_in_place() })
    }

    /// Runs the factory, if there is one. If the factory panics, the actor still has no state.
    pub(in crate::actor::cell) fn build_state(&mut self) {
        self.assert_not_parked();
        let cell = self.cell;
        let rebuild = self.base().vtable().rebuild;
        let has_state = self.has_state();
        let extras = self.extras().as_ref();
        if let Some(factory) = extras.and_then(|extras| extras.factory.as_deref()) {
            debug_assert!(!has_state, "the previous state would leak");
            // SAFETY: the vtable fits the cell, and no future borrows the state. The factory gets no
            // context, so nothing else reaches `extras` while it runs.
            unsafe { rebuild(cell, factory) };
            // SAFETY: we own the actor.
            unsafe { (*self.body()).has_state = true };
        }
    }
}

/// The consumer's end of the lock-free queue.
#[allow(unsafe_code)]
impl<'t> Claim<'t> {
    fn queue(&self) -> &'t dyn AnyQueue {
        // SAFETY: as in `base`.
        unsafe { Base::queue(self.cell) }
    }

    /// Returns `true` if the queue has no message, not even a partly written one.
    pub(in crate::actor::cell) fn is_queue_empty(&self) -> bool {
        // SAFETY: we own the actor.
        unsafe { self.queue().is_empty(&self.base().gate) }
    }

    /// Returns the current end of the queue.
    pub(in crate::actor::cell) fn queue_end(&self) -> Mark {
        self.queue().end(&self.base().gate)
    }

    /// Returns `true` if all messages before `mark` have been dequeued. The result is reliable only
    /// if this is called before each message, until it first returns `true`.
    pub(in crate::actor::cell) fn is_past(&self, mark: Mark) -> bool {
        // SAFETY: we own the actor. The mark is only compared, so an outdated one is harmless.
        unsafe { self.queue().is_past(mark) }
    }

    /// Dequeues the oldest message, and moves it to the heap.
    pub(in crate::actor::cell) fn pop(&mut self) -> Option<Box<dyn AnyMessage>> {
        self.assert_not_inspecting();
        // SAFETY: we own the actor, and no popped message is still in the queue's memory.
        unsafe { self.queue().pop() }
    }

    /// Closes the queue for good, and passes the remaining messages to `leftover`. No other thread
    /// can claim the actor afterward.
    pub(in crate::actor::cell) fn close_queue(&mut self, leftover: WithMessage<'_>) {
        self.assert_not_inspecting();
        // SAFETY: as in `pop`.
        unsafe { self.queue().close(&self.base().gate, leftover) };
    }
}
