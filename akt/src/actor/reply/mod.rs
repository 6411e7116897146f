//! One answer on its way: the reply that a handler holds, and the receiver that the asker awaits.
//!
//! Both share one pooled cell; there is no allocator traffic per ask on the steady path, and dropping either side
//! ends the other at once.
//!
//! # The cell
//!
//! ```text
//!            receiver polls                    sender answers
//!   EMPTY ───────────────────▶ WAITING ──────────────────────▶ LOCKED ──▶ DONE
//!     │ ◀───────────────────────┘ receiver polls again           (sender takes the waker out)
//!     ├── sender answers ──▶ DONE      the receiver takes the value and frees the cell
//!     └── receiver drops ──▶ GONE      the sender drops its value and frees the cell
//! ```
//!
//! # Soundness
//!
//! - `value` belongs to the sender until it stores DONE (Release), then to the receiver (Acquire).
//! - `waker` belongs to the receiver in EMPTY, to nobody in WAITING, to the sender in LOCKED. The receiver takes
//!   it back by the compare-exchange WAITING → EMPTY, the sender takes it by WAITING → LOCKED: one of them wins. The
//!   sender may put a waker back and store WAITING again.
//! - The sender's last access to the cell is the store of DONE; it wakes with a waker that it has moved out.
//!   The receiver's last access is the compare-exchange to GONE. Whoever comes second frees the cell.
//! - A sender that does not answer yet may look at the waker as well: by WAITING → LOCKED → WAITING.

mod cancel;
mod convert;
mod holder;
mod split;
#[cfg(test)]
mod tests;
mod unhandled;

use std::alloc::Layout;
use std::convert::Infallible;
use std::fmt;
use std::future::Future;
use std::marker::PhantomData;
use std::mem::ManuallyDrop;
use std::pin::Pin;
use std::ptr::{self, NonNull};
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use crate::actor::error::AskError;
use crate::base::panic::contain;
use crate::base::sync::{AtomicU8, Ordering, spin};
use crate::dispatch::wake;
use crate::queue::{Place, pool};
use cancel::CancelSignal;
use holder::Held;
use unhandled::dropped;

const EMPTY: u8 = 0;
const WAITING: u8 = 1;
const LOCKED: u8 = 2;
const DONE: u8 = 3;
const GONE: u8 = 4;

/// What an caller gets.
pub(crate) type Outcome<T, E> = Result<T, AskError<E>>;

/// Where an answer goes that is not awaited in this process: onto a wire, or to a hand-written receiver.
pub trait ReplyPort<T, E>: Send + Sync {
    /// Takes the answer, or why there is none.
    fn complete(self: Box<Self>, outcome: Result<T, AskError<E>>);

    /// Whether it is known that nobody waits for the answer any more, for [`Reply::is_abandoned`]; by default it is not.
    fn is_abandoned(&self) -> bool {
        false
    }

    /// [`Reply::is_refused`] of the caller.
    #[doc(hidden)]
    fn is_refused(&self) -> bool {
        false
    }

    /// The reply changes hands before it is answered. Only those want to know who count who waits for whom.
    #[doc(hidden)]
    #[allow(private_interfaces, reason = "only ports of the runtime want to know")]
    fn passes(&self, handover: Handover) {
        let _ = handover;
    }

    /// Another port to the same caller, if this one is made to be shared; by default it is not.
    #[doc(hidden)]
    fn share(&self) -> Option<Box<dyn ReplyPort<T, E>>> {
        None
    }
}

struct ReplyCell<T, E> {
    state: AtomicU8,
    held: Held,
    waker: Place<Waker>,
    value: Place<Outcome<T, E>>,
}

#[allow(unsafe_code)]
impl<T, E> ReplyCell<T, E> {
    fn alloc() -> NonNull<Self> {
        let cell = pool::raw_alloc(Layout::new::<Self>()).cast::<Self>();
        // SAFETY: fresh memory of this layout.
        unsafe {
            cell.write(Self {
                state: AtomicU8::new(EMPTY),
                held: Held::new(),
                waker: Place::VACANT(),
                value: Place::VACANT(),
            });
        }
        cell
    }

    /// # Safety
    /// The caller has the last access, and waker and value are moved out or were never there.
    unsafe fn free(cell: NonNull<Self>) {
        // SAFETY: as the caller promises.
        let last = unsafe { cell.as_ref() };
        last.waker.retire();
        last.value.retire();
        // SAFETY: as the caller promises; this drops the atomic, the rest is MaybeUninit.
        unsafe { cell.drop_in_place() };
        // SAFETY: `alloc` took it from there with this layout.
        unsafe { pool::raw_free(cell.cast(), Layout::new::<Self>()) };
    }
}

/// The way back to the caller. A handler's return value is sent through it.
///
/// A message that was told, not asked, carries an empty one, and what is sent through it is dropped. Dropping a
/// reply that was not sent fails the ask at once: with `Panicked` while unwinding, with `Stopped` when the
/// message was never handled, else with `NoReply`.
pub struct Reply<T, E = Infallible> {
    /// Null: nobody asked. Even: a `ReplyCell`. Odd: a `Box<Box<dyn ReplyPort>>`, plus one.
    target: *mut (),
    types: PhantomData<fn(T, E)>,
}

// SAFETY: the cell is shared between two threads by the protocol above; values move through it.
#[allow(unsafe_code)]
unsafe impl<T: Send, E: Send> Send for Reply<T, E> {}
// SAFETY: a shared reply offers nothing but `is_some` and `is_abandoned`, and what those read is atomic or a port, which
// is `Sync`.
#[allow(unsafe_code)]
unsafe impl<T: Send, E: Send> Sync for Reply<T, E> {}

/// A reply's target as a value.
enum Target<T, E> {
    Nobody,
    Cell(NonNull<ReplyCell<T, E>>),
    Port(Box<dyn ReplyPort<T, E>>),
}

#[allow(unsafe_code)]
impl<T, E> Reply<T, E> {
    /// The reply of a message that nobody asked for.
    #[must_use]
    pub const fn none() -> Self {
        Self {
            target: ptr::null_mut(),
            types: PhantomData,
        }
    }

    /// The reply whose answer goes into `cell`, as it was taken out of another.
    fn to_cell(cell: NonNull<ReplyCell<T, E>>) -> Self {
        Self {
            target: cell.as_ptr().cast(),
            types: PhantomData,
        }
    }

    /// A reply whose answer goes to `port`.
    #[must_use]
    pub fn to_port(port: Box<dyn ReplyPort<T, E>>) -> Self {
        let boxed = Box::into_raw(Box::new(port)).cast::<()>();
        Self {
            target: boxed.map_addr(|address| address | 1),
            types: PhantomData,
        }
    }

    /// A reply and the receiver of what is sent through it.
    #[inline]
    pub(crate) fn pair() -> (Self, Receiver<T, E>) {
        let cell = ReplyCell::alloc();
        (
            Self {
                target: cell.as_ptr().cast(),
                types: PhantomData,
            },
            Receiver { cell: Some(cell) },
        )
    }

    /// Whether somebody asked.
    #[must_use]
    pub fn is_some(&self) -> bool {
        !self.target.is_null()
    }

    /// Whether the caller is known to wait no more: it has dropped its ask, cancelled its request, or its time was over; or
    /// another one of those to whom the message was sent has answered. Work for the answer is in vain then. False for askers
    /// on other nodes, of which that is not known; true when nobody asked.
    #[must_use]
    pub fn is_abandoned(&self) -> bool {
        if let Some(port) = self.port() {
            return port.is_abandoned();
        }
        self.cell()
            .is_none_or(|cell| cell.state.load(Ordering::Acquire) == GONE)
    }

    /// Tells an actor that waits for the answer that this changes hands.
    #[allow(unsafe_code)]
    pub(crate) fn passes(&self, handover: Handover) {
        if let Some(port) = self.port() {
            return port.passes(handover);
        }
        let Some(cell) = NonNull::new(self.target.cast::<ReplyCell<T, E>>()) else {
            return;
        };
        // SAFETY: an even target is a cell, which lives until both sides are through.
        if unsafe { cell.as_ref() }.held.passes(handover)
            // SAFETY: this side has not sent yet.
            && let Some(waker) = unsafe { waker(cell) }
        {
            // By reference: what is dropped with it may wake others, who are not to learn this.
            handover.tell(|| waker.wake_by_ref());
        }
    }

    /// Where the answer goes, if that is a cell.
    #[allow(unsafe_code)]
    fn cell(&self) -> Option<&ReplyCell<T, E>> {
        let cell = NonNull::new(self.target.cast::<ReplyCell<T, E>>());
        let cell = cell.filter(|_| self.target.addr() & 1 == 0)?;
        // SAFETY: an even target is a cell, which lives until both sides are through.
        Some(unsafe { cell.as_ref() })
    }

    /// Where the answer goes, if that is a port.
    #[allow(unsafe_code)]
    fn port(&self) -> Option<&dyn ReplyPort<T, E>> {
        (self.target.addr() & 1 == 1).then(|| {
            let boxed = self
                .target
                .map_addr(|address| address & !1)
                .cast::<Box<dyn ReplyPort<T, E>>>();
            // SAFETY: `to_port` leaked this box, which is taken by whoever owns the reply alone; a port is `Sync`.
            &**unsafe { &*boxed }
        })
    }

    /// Hangs `cancel_signal` where the caller drops it when it leaves. False if that cannot be done now: it has not looked for its
    /// answer yet, or it is on another way.
    fn hang(&self, cancel_signal: &Arc<CancelSignal>) -> bool {
        let Some(place) = self.cell() else {
            return false;
        };
        let locked =
            place
                .state
                .compare_exchange(WAITING, LOCKED, Ordering::AcqRel, Ordering::Acquire);
        if locked.is_ok() {
            // SAFETY: LOCKED makes the waker ours.
            let waker = unsafe { place.waker.take() };
            // SAFETY: as above.
            unsafe { place.waker.put(cancel_signal.around(waker)) };
            place.state.store(WAITING, Ordering::Release);
        }
        locked.is_ok()
    }

    /// Sends the handler's result.
    #[inline]
    pub fn send(self, result: Result<T, E>) {
        self.complete(result.map_err(AskError::Handler));
    }

    /// Sends an answer that is no error.
    ///
    /// ```
    /// # use akt::prelude::*;
    /// # #[actor]
    /// # struct Desk { waiting: Vec<Reply<u64>> }
    /// #[handlers]
    /// impl Desk {
    ///     /// The reply is an argument that is not sent: who asks waits until it is answered.
    ///     #[handler]
    ///     fn next(&mut self, reply: Reply<u64>) {
    ///         self.waiting.push(reply);
    ///     }
    ///
    ///     #[handler]
    ///     fn call(&mut self, number: u64) {
    ///         for reply in self.waiting.drain(..) {
    ///             reply.ok(number);
    ///         }
    ///     }
    /// }
    /// ```
    #[inline]
    pub fn ok(self, value: T) {
        self.send(Ok(value));
    }

    /// Sends an answer, or why there is none.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn complete(self, outcome: Outcome<T, E>) {
        if self.target.is_null() {
            // Nobody asked: most messages are told.
            std::mem::forget(self);
            drop(outcome);
            return;
        }
        self.answer(outcome);
    }

    fn answer(self, outcome: Outcome<T, E>) {
        match self.into_target() {
            Target::Nobody => drop(outcome),
            // SAFETY: this side has not sent yet.
            Target::Cell(cell) => unsafe { send(cell, outcome) },
            Target::Port(port) => port.complete(outcome),
        }
    }

    /// Where the answer goes; whoever takes it answers, or makes a reply of it again.
    #[inline]
    fn into_target(self) -> Target<T, E> {
        let this = ManuallyDrop::new(self);
        // SAFETY: `this` is not used or dropped again.
        unsafe { this.take() }
    }

    /// # Safety
    /// The reply is not used again.
    #[inline]
    unsafe fn take(&self) -> Target<T, E> {
        if self.target.addr() & 1 == 1 {
            let boxed = self
                .target
                .map_addr(|address| address & !1)
                .cast::<Box<dyn ReplyPort<T, E>>>();
            // SAFETY: `to_port` leaked this box, and it is taken once.
            return Target::Port(*unsafe { Box::from_raw(boxed) });
        }
        NonNull::new(self.target.cast()).map_or(Target::Nobody, Target::Cell)
    }
}

/// A copy of the waker of a receiver that waits; `None` if it is gone.
///
/// # Safety
/// The caller is the sending side, and has not sent.
#[allow(unsafe_code)]
#[cold]
unsafe fn waker<T, E>(cell: NonNull<ReplyCell<T, E>>) -> Option<Waker> {
    // SAFETY: the cell lives until both sides are through.
    let place = unsafe { cell.as_ref() };
    let mut step = 0;
    loop {
        match place
            .state
            .compare_exchange(WAITING, LOCKED, Ordering::AcqRel, Ordering::Acquire)
        {
            Ok(_) => {
                // SAFETY: LOCKED makes the waker ours.
                let waker = unsafe { place.waker.peek() }.clone();
                place.state.store(WAITING, Ordering::Release);
                return Some(waker);
            }
            Err(GONE) => return None,
            // The receiver polls again, or leaves.
            Err(_) => spin(&mut step),
        }
    }
}

/// # Safety
/// The caller is the sending side, which sends once.
#[allow(unsafe_code)]
#[inline]
unsafe fn send<T, E>(cell: NonNull<ReplyCell<T, E>>, outcome: Outcome<T, E>) {
    // SAFETY: the cell lives until both sides are through.
    let place = unsafe { cell.as_ref() };
    // SAFETY: the value is the sender's until DONE.
    unsafe { place.value.put(outcome) };
    match place
        .state
        .compare_exchange(EMPTY, DONE, Ordering::AcqRel, Ordering::Acquire)
    {
        Ok(_) => return,
        Err(GONE) => {
            // SAFETY: we are second, so the cell is ours, with the value that was just written.
            let outcome = unsafe { place.value.take() };
            // SAFETY: the receiver has done its last access.
            unsafe { ReplyCell::free(cell) };
            drop(outcome);
            return;
        }
        Err(_) => {}
    }
    // A waker is there, unless the receiver takes it back at this moment to poll again or to leave.
    let mut step = 0;
    loop {
        match place
            .state
            .compare_exchange(WAITING, LOCKED, Ordering::AcqRel, Ordering::Acquire)
        {
            Ok(_) => {
                // SAFETY: LOCKED makes the waker ours.
                let waker = unsafe { place.waker.take() };
                place.state.store(DONE, Ordering::Release);
                wake(waker);
                return;
            }
            Err(EMPTY) => {
                if place
                    .state
                    .compare_exchange(EMPTY, DONE, Ordering::AcqRel, Ordering::Acquire)
                    .is_ok()
                {
                    return;
                }
            }
            Err(GONE) => {
                // SAFETY: as above: we are second.
                let outcome = unsafe { place.value.take() };
                // SAFETY: the receiver has done its last access.
                unsafe { ReplyCell::free(cell) };
                drop(outcome);
                return;
            }
            Err(_) => spin(&mut step),
        }
    }
}

impl<T, E> Drop for Reply<T, E> {
    fn drop(&mut self) {
        if !self.target.is_null() {
            let unsent = std::mem::replace(self, Self::none());
            // This thread may be unwinding: a port that panics as well would end the process.
            contain(|| unsent.answer(Err(dropped())));
        }
    }
}

impl<T, E> fmt::Debug for Reply<T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reply")
            .field("asked", &self.is_some())
            .finish()
    }
}

/// The caller's side. A future; dropping it tells the handler's side that nobody waits.
pub(crate) struct Receiver<T, E> {
    /// None once the outcome was taken.
    cell: Option<NonNull<ReplyCell<T, E>>>,
}

// SAFETY: as for Reply.
#[allow(unsafe_code)]
unsafe impl<T: Send, E: Send> Send for Receiver<T, E> {}
// SAFETY: a shared receiver offers nothing.
#[allow(unsafe_code)]
unsafe impl<T: Send, E: Send> Sync for Receiver<T, E> {}

impl<T, E> Unpin for Receiver<T, E> {}

impl<T, E> Receiver<T, E> {
    /// Waits no more.
    pub(crate) fn close(&mut self) {
        drop(std::mem::replace(self, Self { cell: None }));
    }

    /// Whether the answer is there.
    #[allow(unsafe_code)]
    #[inline]
    pub(crate) fn is_done(&self) -> bool {
        self.cell.is_some_and(|cell| {
            // SAFETY: the cell lives until both sides are through.
            unsafe { cell.as_ref() }.state.load(Ordering::Relaxed) == DONE
        })
    }

    /// The word that says who has the reply, until the outcome was taken.
    #[allow(unsafe_code)]
    fn held(&self) -> Option<&Held> {
        let cell = self.cell?;
        // SAFETY: the cell lives until both sides are through.
        Some(&unsafe { cell.as_ref() }.held)
    }
}

impl<T, E> Future for Receiver<T, E> {
    type Output = Outcome<T, E>;

    #[allow(unsafe_code)]
    #[inline]
    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let Some(cell) = self.cell else {
            return Poll::Pending;
        };
        // SAFETY: the cell lives until both sides are through.
        let place = unsafe { cell.as_ref() };
        let mut step = 0;
        loop {
            match place.state.load(Ordering::Acquire) {
                DONE => {
                    self.cell = None;
                    // SAFETY: DONE makes the value ours.
                    let outcome = unsafe { place.value.take() };
                    // SAFETY: the sender has done its last access.
                    unsafe { ReplyCell::free(cell) };
                    return Poll::Ready(outcome);
                }
                WAITING => {
                    if place
                        .state
                        .compare_exchange(WAITING, EMPTY, Ordering::AcqRel, Ordering::Acquire)
                        .is_ok()
                    {
                        // SAFETY: EMPTY makes the waker ours.
                        drop(unsafe { place.waker.take() });
                    }
                }
                EMPTY => {
                    // SAFETY: EMPTY makes the waker ours.
                    unsafe { place.waker.put(cx.waker().clone()) };
                    if place
                        .state
                        .compare_exchange(EMPTY, WAITING, Ordering::AcqRel, Ordering::Acquire)
                        .is_ok()
                    {
                        return Poll::Pending;
                    }
                    // SAFETY: the state did not become WAITING, so the sender never saw this waker.
                    drop(unsafe { place.waker.take() });
                }
                _ => spin(&mut step),
            }
        }
    }
}

impl<T, E> Drop for Receiver<T, E> {
    #[allow(unsafe_code)]
    fn drop(&mut self) {
        let Some(cell) = self.cell.take() else { return };
        // SAFETY: the cell lives until both sides are through.
        let place = unsafe { cell.as_ref() };
        let mut step = 0;
        loop {
            match place.state.load(Ordering::Acquire) {
                EMPTY => {
                    if place
                        .state
                        .compare_exchange(EMPTY, GONE, Ordering::AcqRel, Ordering::Acquire)
                        .is_ok()
                    {
                        return;
                    }
                }
                WAITING => {
                    if place
                        .state
                        .compare_exchange(WAITING, LOCKED, Ordering::AcqRel, Ordering::Acquire)
                        .is_ok()
                    {
                        // SAFETY: LOCKED makes the waker ours.
                        let waker = unsafe { place.waker.take() };
                        place.state.store(GONE, Ordering::Release);
                        // Its drop may panic, or tell others that this one has gone.
                        drop(waker);
                        return;
                    }
                }
                DONE => {
                    // SAFETY: DONE makes the value ours.
                    let outcome = unsafe { place.value.take() };
                    // SAFETY: the sender has done its last access.
                    unsafe { ReplyCell::free(cell) };
                    drop(outcome);
                    return;
                }
                _ => spin(&mut step),
            }
        }
    }
}

pub(crate) use holder::{Handover, Holder};
pub(crate) use split::{Uncopied, Whole, observer};
pub(crate) use unhandled::{refused, unhandled, unhandled_since};
