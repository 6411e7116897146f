//! Pooled storage for the futures of handlers and hooks.
//!
//! A synchronous handler creates no future. An async handler's future is placed in a pooled block
//! and polled immediately. It is usually ready, and the block returns to the pool. Otherwise the
//! block is parked in the cell and the actor waits. An idle actor owns no block.
//!
//! # Soundness
//!
//! Parking erases the lifetime `'a` for which the future borrows the actor and its context. The
//! cell upholds the borrow: nothing else accesses either while the future is parked, and the future
//! is dropped before them. The block never moves, so the future is pinned.
//!
//! `Slot` and `HookSlot` are invariant in `'a`. Otherwise safe code could shorten a slot's
//! lifetime, park a future that borrows a local variable, and panic, leaving a dangling borrow.
//! Because `dispatch` is generic over `'a`, a future can borrow only the actor, the context and
//! `'static` data.

use std::alloc::Layout;
use std::future::Future;
use std::marker::PhantomData;
use std::pin::Pin;
use std::ptr::NonNull;
use std::task::{Context, Poll, Waker};

use crate::actor::error::StartError;
use crate::dispatch::with_own_budget;
use crate::queue::pool;

/// The output of a parked future: a hook's result, or `Ok` for a handler.
pub(crate) type Outcome = Result<(), StartError>;

struct FutureVTable {
    poll: unsafe fn(NonNull<BlockHead>, &mut Context<'_>) -> Poll<Outcome>,
    drop: unsafe fn(NonNull<BlockHead>),
    layout: Layout,
    #[cfg(feature = "cluster")]
    handler: &'static str,
}

/// The name of an async handler, for reports of one that is stuck. Generated code implements it.
pub trait HandlerName {
    /// The name of the handler's method.
    const NAME: &'static str;
}

/// The name of a hook, or of a handler that is not generated.
#[derive(Debug)]
pub struct Unnamed;

impl HandlerName for Unnamed {
    const NAME: &'static str = "<unnamed>";
}

/// A block's header. Storing the vtable here instead of in the cell saves a word per idle actor.
struct BlockHead {
    vtable: &'static FutureVTable,
}

/// Memory with a future in it.
#[repr(C)]
struct Block<F> {
    head: BlockHead,
    future: F,
}

/// A pending future in pooled memory.
pub(super) struct Parked(NonNull<BlockHead>);

// SAFETY: only futures that are Send are parked.
#[allow(unsafe_code)]
unsafe impl Send for Parked {}

#[allow(unsafe_code)]
impl Parked {
    pub(super) fn poll(&mut self, cx: &mut Context<'_>) -> Poll<Outcome> {
        // SAFETY: the block holds the future that the vtable is for, until `self` is dropped.
        with_own_budget(|| unsafe { (self.vtable().poll)(self.0, cx) })
    }

    #[cfg(feature = "cluster")]
    pub(super) fn handler(&self) -> &'static str {
        self.vtable().handler
    }

    fn vtable(&self) -> &'static FutureVTable {
        // SAFETY: the block stays allocated until `self` is dropped.
        unsafe { self.0.as_ref() }.vtable
    }
}

impl Drop for Parked {
    #[allow(unsafe_code)]
    fn drop(&mut self) {
        /// Frees the block even if the future's drop panics.
        struct Free(NonNull<BlockHead>, Layout);
        impl Drop for Free {
            fn drop(&mut self) {
                // SAFETY: `park` allocated it from the pool with this layout, and the future in it
                // is gone.
                unsafe { pool::raw_free(self.0.cast(), self.1) };
            }
        }
        let vtable = self.vtable();
        let _free = Free(self.0, vtable.layout);
        // SAFETY: the block holds the future that the vtable is for, and it is dropped once.
        unsafe { (vtable.drop)(self.0) };
    }
}

/// Turns the output of a future into an [`Outcome`].
trait IntoOutcome: Sized {
    fn into_outcome(polled: Poll<Self>) -> Poll<Outcome>;
}

impl IntoOutcome for () {
    #[inline]
    fn into_outcome(polled: Poll<Self>) -> Poll<Outcome> {
        polled.map(Ok)
    }
}

impl IntoOutcome for Outcome {
    #[inline]
    fn into_outcome(polled: Poll<Self>) -> Poll<Outcome> {
        polled
    }
}

/// The vtable of a block that holds an `F` of the handler `N`.
struct VTableOf<F, N>(PhantomData<(F, N)>);

#[allow(unsafe_code)]
impl<F: Future<Output: IntoOutcome>, N: HandlerName> VTableOf<F, N> {
    const VTABLE: FutureVTable = FutureVTable {
        poll: |block, cx| {
            // SAFETY: `park` wrote an F there.
            let block = unsafe { block.cast::<Block<F>>().as_mut() };
            // SAFETY: the block does not move while the future is in it.
            let future = unsafe { Pin::new_unchecked(&mut block.future) };
            IntoOutcome::into_outcome(future.poll(cx))
        },
        drop: |block| {
            // SAFETY: `park` wrote an F there, and the caller drops it once.
            unsafe { block.cast::<Block<F>>().drop_in_place() };
        },
        layout: Layout::new::<Block<F>>(),
        #[cfg(feature = "cluster")]
        handler: N::NAME,
    };
}

/// Puts a future into pooled memory. The lifetime is erased: see the module docs.
#[allow(unsafe_code)]
#[inline]
fn park<F: Future<Output: IntoOutcome> + Send, N: HandlerName>(future: F) -> Parked {
    let vtable: &'static FutureVTable = const { &VTableOf::<F, N>::VTABLE };
    let memory = pool::raw_alloc(vtable.layout);
    let head = BlockHead { vtable };
    // SAFETY: fresh memory of this layout.
    unsafe { memory.cast().write(Block { head, future }) };
    Parked(memory.cast())
}

/// Proof that a handler ran. Only a slot can create one, so every dispatch path must use its slot.
#[must_use]
#[derive(Debug)]
pub struct Step<'a>(PhantomData<&'a mut ()>);

/// Makes a type invariant in `'a` (see the module docs). Shortening the lifetime does not compile:
///
/// ```compile_fail
/// # use akt::actor::Slot;
/// fn shorten<'short, 'long: 'short>(slot: Slot<'long>) -> Slot<'short> {
///     slot
/// }
/// ```
///
/// ```compile_fail
/// # use akt::actor::HookSlot;
/// fn shorten<'short, 'long: 'short>(slot: HookSlot<'long>) -> HookSlot<'short> {
///     slot
/// }
/// ```
///
/// Passing a slot with its lifetime unchanged does:
///
/// ```
/// # use akt::actor::{HookSlot, Slot};
/// fn pass<'a>(slot: Slot<'a>, hook: HookSlot<'a>) -> (Slot<'a>, HookSlot<'a>) {
///     (slot, hook)
/// }
/// ```
type Exactly<'a> = PhantomData<fn(&'a ()) -> &'a ()>;

/// Storage for a handler's future.
pub struct Slot<'a, N = Unnamed> {
    place: &'a mut Option<Parked>,
    waker: &'a Waker,
    exact: Exactly<'a>,
    name: PhantomData<fn() -> N>,
}

impl<'a> Slot<'a> {
    pub(super) fn new(place: &'a mut Option<Parked>, waker: &'a Waker) -> Self {
        Self {
            place,
            waker,
            exact: PhantomData,
            name: PhantomData,
        }
    }

    /// Names the handler that runs in this slot.
    #[inline]
    #[must_use]
    pub fn named<N: HandlerName>(self) -> Slot<'a, N> {
        Slot {
            place: self.place,
            waker: self.waker,
            exact: self.exact,
            name: PhantomData,
        }
    }

    /// It is not generic, so that it is compiled once.
    fn run_parked(self, mut parked: Parked) -> Step<'a> {
        if parked
            .poll(&mut Context::from_waker(self.waker))
            .is_pending()
        {
            *self.place = Some(parked);
        }
        Step(PhantomData)
    }
}

impl<'a, N: HandlerName> Slot<'a, N> {
    /// Marks the message as handled synchronously.
    #[inline]
    pub fn done(self) -> Step<'a> {
        Step(PhantomData)
    }

    /// Handles the message with `future`, which is polled immediately. If it is pending, the actor
    /// waits for it.
    ///
    /// This method's name and bound appear in the compiler error for a handler that is not `Send`.
    #[inline]
    pub fn run_on_any_thread<F>(self, future: F) -> Step<'a>
    where
        F: Future<Output = ()> + Send + 'a, // drop non-`Send` values before `.await`
    {
        Slot::new(self.place, self.waker).run_parked(park::<F, N>(future))
    }
}

impl<N> std::fmt::Debug for Slot<'_, N> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Slot")
    }
}

/// Storage for a hook's future and result.
pub struct HookSlot<'a> {
    place: &'a mut Option<Parked>,
    waker: &'a Waker,
    result: &'a mut Option<Outcome>,
    exact: Exactly<'a>,
}

impl<'a> HookSlot<'a> {
    pub(super) fn new(
        place: &'a mut Option<Parked>,
        waker: &'a Waker,
        result: &'a mut Option<Outcome>,
    ) -> Self {
        Self {
            place,
            waker,
            result,
            exact: PhantomData,
        }
    }

    /// Completes the hook synchronously with `result`.
    pub fn done(self, result: Result<(), StartError>) -> Step<'a> {
        *self.result = Some(result);
        Step(PhantomData)
    }

    /// Runs `future` as the hook, polling it immediately. If it is pending, the actor waits for it.
    pub fn run_on_any_thread<F>(self, future: F) -> Step<'a>
    where
        F: Future<Output = Result<(), StartError>> + Send + 'a, // drop non-`Send` values before `.await`
    {
        self.run_parked(park::<F, Unnamed>(future))
    }

    fn run_parked(self, mut parked: Parked) -> Step<'a> {
        match parked.poll(&mut Context::from_waker(self.waker)) {
            Poll::Ready(result) => *self.result = Some(result),
            Poll::Pending => *self.place = Some(parked),
        }
        Step(PhantomData)
    }
}

impl std::fmt::Debug for HookSlot<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("HookSlot")
    }
}
