//! The per-type half of the engine: an actor type's constants, and its operations with the types
//! erased.
//!
//! Only this file and the fast paths of sending and handling are compiled for each actor type, so
//! keep the functions here short.
//!
//! # Soundness
//!
//! A cell's vtable is that of its actor type, so the functions that take a `Base` may cast it to
//! the whole cell. [`Parts`] holds the state and the context of one cell: if the state is an `A`,
//! the context is a `Ctx<A>`.

use std::alloc::Layout;
use std::any::{Any, TypeId, type_name};
use std::error::Error;
use std::num::NonZeroUsize;
use std::ptr::NonNull;

use super::future::{HookSlot, Slot, Step};
use super::{Base, Cell, Head, run, session};
use crate::actor::call::caller::CallInfo;
use crate::actor::cell::Activity;
use crate::actor::cell::hosted::steps::DurableVTable;
use crate::actor::cell::message::{AnyMessage, downcast, take};
use crate::actor::context::Ctx;
use crate::actor::macro_support::future_size::assert_futures_fit;
use crate::actor::message::Signal;
use crate::actor::options::{BehaviorState, Passivation, Requirement};
use crate::actor::protocol::facet::{Facets, method_name};
use crate::actor::remoting::codec::{MethodInfo, Remoting, WireProtocol};
use crate::actor::remoting::loopback::{RoundTrip, round_trip_erased};
use crate::actor::remoting::name::WireName;
use crate::actor::spawn::Factory;
use crate::actor::traits::{Actor, HookEvent, Protocol};
use crate::dispatch::RunVTable;
use crate::queue::{AtomicState, Mark, MpscQueue, Push};
use crate::supervision::ErasedFailure;
use crate::wire::MethodId;

/// Receives a message that lives on the caller's stack.
pub(in crate::actor::cell) type WithMessage<'a> = &'a mut dyn FnMut(&mut dyn AnyMessage);

/// The constants and operations of an actor type.
#[repr(C)]
pub(crate) struct CellVTable {
    /// Must be first: the dispatcher casts a pointer to the whole table.
    run: RunVTable,
    pub(super) layout: Layout,
    pub(super) session_offset: Option<NonZeroUsize>,
    pub(super) queue: unsafe fn(NonNull<Base>) -> NonNull<dyn AnyQueue>,
    /// The state's memory, which may be uninitialized.
    pub(super) state: unsafe fn(NonNull<Base>) -> NonNull<dyn Any>,
    /// Initializes the state from a `Factory`, without dropping a previous one.
    pub(super) rebuild: unsafe fn(NonNull<Base>, &dyn Any),
    pub(super) dispatch: for<'a> fn(Parts<'a>, &mut dyn AnyMessage, Slot<'a>) -> Step<'a>,
    pub(in crate::actor::cell) hook: for<'a> fn(Parts<'a>, Activity, HookSlot<'a>) -> Step<'a>,
    /// Runs the `#[on(call)]` hook.
    pub(in crate::actor::cell) call_hook: Option<fn(Parts<'_>, &CallInfo) -> bool>,
    /// Gives a sender's `Option<P>` the operations of this actor's messages.
    pub(in crate::actor::cell) erase: fn(&mut dyn Any) -> &mut dyn AnyMessage,
    /// Creates a message from a signal, or an empty one.
    pub(in crate::actor::cell) new_message: fn(Option<Signal>, WithMessage<'_>),
    pub(in crate::actor::cell) failure: fn(Box<dyn Error + Send + Sync>) -> ErasedFailure,
    pub(in crate::actor::cell) state_name: fn(u8) -> &'static str,
    pub(in crate::actor::cell) durable: Option<DurableVTable>,
    pub(crate) name: fn() -> WireName,
    pub(crate) type_name: fn() -> &'static str,
    pub(crate) protocol: fn() -> TypeId,
    pub(crate) methods: fn() -> Vec<MethodInfo>,
    pub(crate) method_name: Option<fn(MethodId) -> Option<&'static str>>,
    #[cfg(feature = "remote")]
    pub(crate) private: &'static [crate::actor::PrivateMethod],
    pub(crate) facets: Option<Facets>,
    /// Set for a remote actor.
    pub(crate) round_trip: Option<RoundTrip>,
    pub(crate) requires: fn() -> Vec<Requirement>,
    pub(crate) passivation: Passivation,
    pub(crate) stash: usize,
    pub(crate) in_flight: u32,
    pub(crate) remote: bool,
    /// Whether any handler has options.
    pub(in crate::actor::cell) has_options: bool,
    /// Each message that is handled has an origin in its context.
    pub(in crate::actor) checks_caller: bool,
    pub(in crate::actor::cell) takes_all: bool,
    /// Whether the actor has work to do before it can be looked up.
    pub(crate) has_startup: bool,
    pub(in crate::actor::cell) has_start: bool,
    pub(in crate::actor::cell) has_started: bool,
    pub(in crate::actor::cell) has_stop: bool,
    pub(in crate::actor::cell) has_restart: bool,
    pub(in crate::actor::cell) has_passivate: bool,
    pub(in crate::actor::cell) has_state_change: bool,
}

struct VTableOf<A>(std::marker::PhantomData<A>);

impl<A: Actor> VTableOf<A> {
    const REMOTE: bool = <A::Remoting as Remoting>::REMOTE;
    const IS_CALLABLE: bool =
        Self::REMOTE || A::DURABILITY.is_some() || !A::Protocol::PROTOCOLS.is_empty();

    const VTABLE: CellVTable = CellVTable {
        run: RunVTable { run: run::run::<A> },
        layout: session::layout::<A>(),
        session_offset: session::offset::<A>(),
        queue: queue::<A::Protocol>,
        state: state::<A>,
        rebuild: rebuild::<A>,
        dispatch: dispatch::<A>,
        hook: hook::<A>,
        call_hook: if A::HAS_CALL {
            Some(call_hook::<A>)
        } else {
            None
        },
        erase: erase::<A::Protocol>,
        new_message: new_message::<A::Protocol>,
        failure: ErasedFailure::from_error::<A::Fault>,
        state_name: state_name::<A::State>,
        durable: DurableVTable::of::<A>(),
        name: A::Protocol::name,
        type_name: type_name::<A>,
        protocol: TypeId::of::<A::Protocol>,
        methods: A::Protocol::methods,
        method_name: if Self::IS_CALLABLE {
            Some(method_name::<A::Protocol>)
        } else {
            None
        },
        #[cfg(feature = "remote")]
        private: A::Protocol::PRIVATE,
        facets: Facets::of::<A::Protocol>(),
        round_trip: if Self::REMOTE {
            Some(round_trip_erased::<A::Protocol>)
        } else {
            None
        },
        requires: A::requires,
        passivation: A::PASSIVATION,
        stash: A::STASH,
        in_flight: A::IN_FLIGHT,
        remote: Self::REMOTE,
        has_options: A::Protocol::MANNERS,
        checks_caller: A::HAS_CALL || A::Protocol::CHECKS_CALLER,
        takes_all: A::TAKES_ALL,
        has_startup: A::HAS_START || A::DURABILITY.is_some(),
        has_start: A::HAS_START,
        has_started: A::HAS_STARTED,
        has_stop: A::HAS_STOP,
        has_restart: A::HAS_RESTART,
        has_passivate: A::HAS_PASSIVATE,
        has_state_change: A::HAS_STATE_CHANGE,
    };
}

impl CellVTable {
    #[inline]
    pub(in crate::actor) fn is_durable(&self) -> bool {
        cfg!(feature = "persistence") && self.durable.is_some()
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn of<A: Actor>() -> &'static Self {
        const { assert_futures_fit(A::FUTURES, A::BOXED, A::MAX_FUTURE) };
        const { &VTableOf::<A>::VTABLE }
    }
}

/// An actor's state and context, borrowed from its cell.
pub(crate) struct Parts<'a> {
    state: &'a mut dyn Any,
    ctx: &'a mut Ctx,
}

#[allow(unsafe_code)]
impl<'a> Parts<'a> {
    /// # Safety
    /// Both belong to the same cell.
    pub(super) unsafe fn new(state: &'a mut dyn Any, ctx: &'a mut Ctx) -> Self {
        Self { state, ctx }
    }

    pub(in crate::actor::cell) fn untyped(self) -> (&'a mut dyn Any, &'a mut Ctx) {
        (self.state, self.ctx)
    }

    /// Restores the actor's type.
    #[inline]
    pub(crate) fn typed<A: Actor>(self) -> (&'a mut A, &'a mut Ctx<A>) {
        // SAFETY: the cell's actor is an `A`, or `actor` panics.
        (actor(self.state), unsafe { self.ctx.typed_mut() })
    }
}

#[cold]
pub(in crate::actor::cell) fn wrong_actor() -> ! {
    unreachable!("invariant: a cell's callbacks and factory are for its own actor type")
}

#[inline]
pub(in crate::actor::cell) fn actor<A: Actor>(state: &mut dyn Any) -> &mut A {
    match state.downcast_mut() {
        Some(actor) => actor,
        None => wrong_actor(),
    }
}

/// # Safety
/// `base` is the start of a live cell with protocol `P`.
#[allow(unsafe_code)]
unsafe fn queue<P: WireProtocol + Send>(base: NonNull<Base>) -> NonNull<dyn AnyQueue> {
    // SAFETY: guaranteed by the caller.
    let queue: &dyn AnyQueue = unsafe { &(*(base.as_ptr() as *const Head<P>)).lane };
    NonNull::from(queue)
}

/// # Safety
/// `base` is the start of a live `Cell<A>`.
#[allow(unsafe_code)]
unsafe fn state<A: Actor>(base: NonNull<Base>) -> NonNull<dyn Any> {
    // SAFETY: the offset is within the cell, and no reference is created.
    unsafe { base.byte_add(std::mem::offset_of!(Cell<A>, state)) }.cast::<A>()
}

/// # Safety
/// `base` is the start of a live `Cell<A>` that the caller owns and whose state is not borrowed.
#[allow(unsafe_code)]
unsafe fn rebuild<A: Actor>(base: NonNull<Base>, factory: &dyn Any) {
    let Some(Factory::<A>(factory)) = factory.downcast_ref() else {
        wrong_actor()
    };
    // SAFETY: guaranteed by the caller.
    let state = unsafe { state::<A>(base) }.as_ptr() as *mut A;
    // SAFETY: as above.
    unsafe { state.write(factory()) };
}

fn dispatch<'a, A: Actor>(
    parts: Parts<'a>,
    message: &mut dyn AnyMessage,
    slot: Slot<'a>,
) -> Step<'a> {
    let (actor, ctx) = parts.typed::<A>();
    actor.dispatch(take(downcast(message)), ctx, slot)
}

fn hook<'a, A: Actor>(parts: Parts<'a>, activity: Activity, slot: HookSlot<'a>) -> Step<'a> {
    let (actor, ctx) = parts.typed::<A>();
    let event = match activity {
        Activity::StopHook => return actor.stop(ctx, slot),
        Activity::StartedHook => return actor.started(ctx, slot),
        Activity::Recovery | Activity::StartHook | Activity::Message => {
            return actor.start(ctx, slot);
        }
        Activity::RestartHook => HookEvent::Restart,
        Activity::PassivateHook => HookEvent::Passivate,
        Activity::AbortHook => HookEvent::Abort,
        Activity::StateHook(before) => HookEvent::StateChange(state_at(before)),
    };
    actor.moment(event, ctx, slot)
}

fn call_hook<A: Actor>(parts: Parts<'_>, call: &CallInfo) -> bool {
    let (actor, ctx) = parts.typed::<A>();
    A::__permits_call(actor, call, ctx)
}

fn erase<P: WireProtocol + Send>(message: &mut dyn Any) -> &mut dyn AnyMessage {
    downcast::<P>(message)
}

fn new_message<P: WireProtocol + Send>(signal: Option<Signal>, then: WithMessage<'_>) {
    then(&mut signal.map(P::from_signal));
}

/// Returns the behavior state with this index.
pub(crate) fn state_at<S: BehaviorState>(index: u8) -> S {
    match S::ALL.get(usize::from(index)).or_else(|| S::ALL.first()) {
        Some(state) => *state,
        None => unreachable!("invariant: an actor has at least one state"),
    }
}

fn state_name<S: BehaviorState>(index: u8) -> &'static str {
    let state = S::ALL.get(usize::from(index));
    state.map_or("", |state| state.name())
}

/// An [`MpscQueue`] of any protocol. The unsafe methods have the requirements of their namesakes.
#[allow(unsafe_code)]
pub(super) trait AnyQueue {
    /// Leaves the message in place and returns `None` if the queue is closed.
    fn push(&self, gate: &AtomicState, message: &mut dyn AnyMessage) -> Option<Push>;

    fn len(&self, gate: &AtomicState) -> usize;

    fn end(&self, gate: &AtomicState) -> Mark;

    unsafe fn is_empty(&self, gate: &AtomicState) -> bool;

    unsafe fn is_past(&self, mark: Mark) -> bool;

    unsafe fn pop(&self) -> Option<Box<dyn AnyMessage>>;

    unsafe fn close(&self, gate: &AtomicState, leftover: WithMessage<'_>);
}

#[allow(unsafe_code)]
impl<P: WireProtocol + Send> AnyQueue for MpscQueue<P> {
    fn push(&self, gate: &AtomicState, message: &mut dyn AnyMessage) -> Option<Push> {
        let slot = downcast(message);
        match self.push(gate, take(slot)) {
            Ok(push) => Some(push),
            Err(message) => {
                *slot = Some(message);
                None
            }
        }
    }

    fn len(&self, gate: &AtomicState) -> usize {
        self.len(gate)
    }

    fn end(&self, gate: &AtomicState) -> Mark {
        self.end(gate)
    }

    unsafe fn is_empty(&self, gate: &AtomicState) -> bool {
        // SAFETY: guaranteed by the caller.
        unsafe { self.is_empty(gate) }
    }

    unsafe fn is_past(&self, mark: Mark) -> bool {
        // SAFETY: guaranteed by the caller.
        unsafe { self.is_past(mark) }
    }

    unsafe fn pop(&self) -> Option<Box<dyn AnyMessage>> {
        // SAFETY: guaranteed by the caller.
        let mut message = unsafe { self.pop_value() };
        if message.is_some() {
            Some(message.boxed())
        } else {
            None
        }
    }

    unsafe fn close(&self, gate: &AtomicState, leftover: WithMessage<'_>) {
        // SAFETY: guaranteed by the caller.
        unsafe { self.close(gate, |message| leftover(&mut Some(message))) };
    }
}
