//! The one-shot reply channel between a handler and its caller.
//!
//! Both ends share a pooled cell, so an ask does not allocate in the steady state. Dropping either
//! end closes the channel immediately.
//!
//! # The cell
//!
//! ```text
//!            receiver polls                    sender replies
//!   EMPTY ───────────────────▶ WAITING ──────────────────────▶ LOCKED ──▶ DONE
//!     │ ◀───────────────────────┘ receiver polls again           (sender takes the waker out)
//!     ├── sender replies ──▶ DONE      the receiver takes the value and frees the cell
//!     └── receiver drops ──▶ GONE      the sender drops its value and frees the cell
//! ```
//!
//! # Soundness
//!
//! - `value` belongs to the sender until it stores DONE (Release), then to the receiver (Acquire).
//! - `waker` belongs to the receiver in EMPTY, to neither side in WAITING, and in LOCKED to the
//!   side that locked it. Both sides leave WAITING by compare-exchange, so only one gets the waker:
//!   the receiver to EMPTY when polled or LOCKED when dropped, the sender to LOCKED.
//! - The sender's last access is writing DONE; it then wakes a waker that it has moved out. The
//!   receiver's last access is writing GONE. The side that finishes second frees the cell.
//! - Before replying, the sender may inspect or replace the waker via WAITING → LOCKED → WAITING.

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

/// The result of an ask.
pub(crate) type Outcome<T, E> = Result<T, AskError<E>>;

/// A custom destination for a reply, such as a connection to another node.
pub trait ReplyPort<T, E>: Send + Sync {
    /// Receives the result of the ask.
    fn complete(self: Box<Self>, outcome: Result<T, AskError<E>>);

    /// Returns `true` if the caller is known to have stopped waiting. Used by
    /// [`Reply::is_abandoned`]; defaults to `false`.
    fn is_abandoned(&self) -> bool {
        false
    }

    /// Implements [`Reply::is_refused`] for this port.
    #[doc(hidden)]
    fn is_refused(&self) -> bool {
        false
    }

    /// Returns `true` if the port only observes the result of a tell.
    #[doc(hidden)]
    fn is_tell(&self) -> bool {
        false
    }

    /// Shows the result of a durable handler, which the port receives only after the commit.
    /// Returns `true` if the port acts on it, so that no caller waits for the commit.
    #[doc(hidden)]
    fn preview(&self, outcome: &Result<T, AskError<E>>) -> bool {
        let _ = outcome;
        false
    }

    /// Reports a handover of the unsent reply, for deadlock detection.
    #[doc(hidden)]
    #[allow(private_interfaces, reason = "only ports of the runtime want to know")]
    fn passes(&self, handover: Handover) {
        let _ = handover;
    }

    /// Returns another port to the same caller, or `None` (the default) if it cannot be shared.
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
        // SAFETY: guaranteed by the caller.
        let last = unsafe { cell.as_ref() };
        last.waker.retire();
        last.value.retire();
        // SAFETY: as the caller promises; this drops the atomic, the rest is MaybeUninit.
        unsafe { cell.drop_in_place() };
        // SAFETY: `alloc` allocated it from the pool with this layout.
        unsafe { pool::raw_free(cell.cast(), Layout::new::<Self>()) };
    }
}

/// A handle for sending a handler's result to the caller.
///
/// A message sent with `tell` carries an empty reply, which discards the result. Dropping an unsent
/// reply fails the ask immediately: with `Panicked` during unwinding, with `Stopped` if the message
/// was never handled, and otherwise with `NoReply`.
pub struct Reply<T, E = Infallible> {
    /// A tagged pointer: null for a tell, even for a `ReplyCell`, and odd for a
    /// `Box<BoxedPort>` plus one.
    target: *mut (),
    /// Invariant, because `target` is cast to a cell or port of exactly these types.
    types: PhantomData<fn(&mut T, &mut E)>,
}

// SAFETY: the cell is shared between two threads by the protocol above; values move through it.
#[allow(unsafe_code)]
unsafe impl<T: Send, E: Send> Send for Reply<T, E> {}
// SAFETY: methods on `&Reply` access only atomics, the waker while holding LOCKED, or a port, which
// is `Sync`.
#[allow(unsafe_code)]
unsafe impl<T: Send, E: Send> Sync for Reply<T, E> {}

struct BoxedPort<T, E> {
    port: Box<dyn ReplyPort<T, E>>,
    is_forwarded: std::sync::atomic::AtomicBool,
}

/// A reply's target as a value.
enum Target<T, E> {
    Nobody,
    Cell(NonNull<ReplyCell<T, E>>),
    Port(Box<dyn ReplyPort<T, E>>),
}

#[allow(unsafe_code)]
impl<T, E> Reply<T, E> {
    /// Creates an empty reply, which discards the result.
    #[must_use]
    pub const fn none() -> Self {
        Self {
            target: ptr::null_mut(),
            types: PhantomData,
        }
    }

    /// Rebuilds a reply from a cell taken out of another.
    fn to_cell(cell: NonNull<ReplyCell<T, E>>) -> Self {
        Self {
            target: cell.as_ptr().cast(),
            types: PhantomData,
        }
    }

    /// Creates a reply that sends its result to `port`.
    #[must_use]
    #[doc(hidden)]
    pub fn to_port(port: Box<dyn ReplyPort<T, E>>) -> Self {
        let boxed = Box::into_raw(Box::new(BoxedPort {
            port,
            is_forwarded: std::sync::atomic::AtomicBool::new(false),
        }))
        .cast::<()>();
        Self {
            target: boxed.map_addr(|address| address | 1),
            types: PhantomData,
        }
    }

    /// Creates a reply and its receiver.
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

    /// Returns `true` if the message was sent as an ask.
    #[must_use]
    pub fn is_some(&self) -> bool {
        !self.target.is_null()
    }

    /// Returns `true` if the result has no recipient, even if the runtime observes it.
    pub(crate) fn is_tell(&self) -> bool {
        !self.is_some() || self.port().is_some_and(ReplyPort::is_tell)
    }

    /// See [`ReplyPort::preview`].
    pub(crate) fn preview(&self, outcome: &Outcome<T, E>) -> bool {
        self.port().is_some_and(|port| port.preview(outcome))
    }

    /// Returns `true` if the caller is no longer waiting for the reply.
    ///
    /// This happens when the ask is dropped, canceled or times out, or when another recipient has
    /// replied. Returns `true` for a tell. A remote caller's status arrives within about 100 ms.
    #[must_use]
    pub fn is_abandoned(&self) -> bool {
        if let Some(port) = self.port() {
            return port.is_abandoned();
        }
        self.cell()
            .is_none_or(|cell| cell.state.load(Ordering::Acquire) == GONE)
    }

    /// Reports a handover to the actor that awaits this reply, if any.
    #[allow(unsafe_code)]
    pub(crate) fn passes(&self, handover: Handover) {
        if let Some(boxed) = self.boxed_port() {
            if matches!(handover, Handover::Forwarded) {
                boxed.is_forwarded.store(true, Ordering::Relaxed);
            }
            return boxed.port.passes(handover);
        }
        let Some(cell) = NonNull::new(self.target.cast::<ReplyCell<T, E>>()) else {
            return;
        };
        // SAFETY: an even target is a cell, which lives until both sides have finished.
        if unsafe { cell.as_ref() }.held.passes(handover)
            // SAFETY: this side has not sent yet.
            && let Some(waker) = unsafe { waker(cell) }
        {
            // Wake by reference: dropping the waker may wake others, which must not see this
            // handover.
            handover.tell(|| waker.wake_by_ref());
        }
    }

    /// Returns the target if it is a cell.
    #[allow(unsafe_code)]
    fn cell(&self) -> Option<&ReplyCell<T, E>> {
        let cell = NonNull::new(self.target.cast::<ReplyCell<T, E>>());
        let cell = cell.filter(|_| self.target.addr() & 1 == 0)?;
        // SAFETY: an even target is a cell, which lives until both sides have finished.
        Some(unsafe { cell.as_ref() })
    }

    fn port(&self) -> Option<&dyn ReplyPort<T, E>> {
        Some(&*self.boxed_port()?.port)
    }

    /// Completes the ask with the outcome of a delivery. If a handler has forwarded the ask, the
    /// caller is not told that it was never delivered.
    pub(crate) fn relay(self, outcome: Outcome<T, E>) {
        let is_forwarded = || match self.boxed_port() {
            Some(boxed) => boxed.is_forwarded.load(Ordering::Relaxed),
            None => self.cell().is_some_and(|cell| cell.held.is_forwarded()),
        };
        let outcome = match outcome {
            Err(error) if error.not_delivered() && is_forwarded() => Err(error.after_forward()),
            outcome => outcome,
        };
        self.complete(outcome);
    }

    /// Returns the target if it is a port.
    #[allow(unsafe_code)]
    fn boxed_port(&self) -> Option<&BoxedPort<T, E>> {
        (self.target.addr() & 1 == 1).then(|| {
            let boxed = self
                .target
                .map_addr(|address| address & !1)
                .cast::<BoxedPort<T, E>>();
            // SAFETY: `to_port` leaked this box, only the reply's owner can reclaim it, and ports
            // are `Sync`.
            unsafe { &*boxed }
        })
    }

    /// Attaches `cancel_signal` to the caller's waker. Returns `false` if no waker is registered or
    /// the target is not a cell.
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

    /// Sends a successful reply.
    ///
    /// ```
    /// # use akt::prelude::*;
    /// # #[actor]
    /// # struct Desk { waiting: Vec<Reply<u64>> }
    /// #[handlers]
    /// impl Desk {
    ///     /// The runtime supplies `reply`. The caller waits until it is sent.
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

    /// Sends a value or an error.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn complete(self, outcome: Outcome<T, E>) {
        if self.target.is_null() {
            // Fast path: most messages are tells.
            std::mem::forget(self);
            drop(outcome);
            return;
        }
        self.answer(outcome);
    }

    fn answer(self, outcome: Outcome<T, E>) {
        #[cfg(feature = "cluster")]
        let outcome = match outcome {
            Ok(_) | Err(AskError::Handler(_)) if crate::actor::grant::is_revoked() => {
                Err(crate::actor::grant::lease_lost().widen())
            }
            outcome => outcome,
        };
        match self.into_target() {
            Target::Nobody => drop(outcome),
            // SAFETY: this side has not sent yet.
            Target::Cell(cell) => unsafe { send(cell, outcome) },
            Target::Port(port) => port.complete(outcome),
        }
    }

    /// Extracts the target, which must then be completed or turned back into a reply.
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
                .cast::<BoxedPort<T, E>>();
            // SAFETY: `to_port` leaked this box, and it is taken once.
            return Target::Port(unsafe { Box::from_raw(boxed) }.port);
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
    // SAFETY: the cell lives until both sides have finished.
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
            // The receiver is being polled or dropped.
            Err(_) => spin(&mut step),
        }
    }
}

/// # Safety
/// The caller is the sending side, which sends once.
#[allow(unsafe_code)]
#[inline]
unsafe fn send<T, E>(cell: NonNull<ReplyCell<T, E>>, outcome: Outcome<T, E>) {
    // SAFETY: the cell lives until both sides have finished.
    let place = unsafe { cell.as_ref() };
    // SAFETY: the value is the sender's until DONE.
    unsafe { place.value.put(outcome) };
    let mut step = 0;
    loop {
        // A failed exchange costs as much as a successful one, so read the state first.
        let locked = match place.state.load(Ordering::Acquire) {
            WAITING => {
                place
                    .state
                    .compare_exchange(WAITING, LOCKED, Ordering::AcqRel, Ordering::Acquire)
            }
            state => Err(state),
        };
        match locked {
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
                // SAFETY: we are second, so the cell is ours, with the value that was just written.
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
            // If this thread is unwinding, a panic escaping from the port would abort the process.
            contain(|| unsent.relay(Err(dropped())));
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

/// The caller's end of the channel. Dropping this future marks the reply as abandoned.
pub(crate) struct Receiver<T, E> {
    /// None once the outcome was taken.
    cell: Option<NonNull<ReplyCell<T, E>>>,
}

// SAFETY: as for Reply.
#[allow(unsafe_code)]
unsafe impl<T: Send, E: Send> Send for Receiver<T, E> {}
// SAFETY: methods on `&Receiver` access only atomics.
#[allow(unsafe_code)]
unsafe impl<T: Send, E: Send> Sync for Receiver<T, E> {}

impl<T, E> Unpin for Receiver<T, E> {}

impl<T, E> Receiver<T, E> {
    /// Stops waiting for the reply.
    pub(crate) fn close(&mut self) {
        drop(std::mem::replace(self, Self { cell: None }));
    }

    /// Returns `true` if the reply has arrived.
    #[allow(unsafe_code)]
    #[inline]
    pub(crate) fn is_done(&self) -> bool {
        self.cell.is_some_and(|cell| {
            // SAFETY: the cell lives until both sides have finished.
            unsafe { cell.as_ref() }.state.load(Ordering::Relaxed) == DONE
        })
    }

    /// Returns the holder state, or `None` once the outcome is taken.
    #[allow(unsafe_code)]
    fn held(&self) -> Option<&Held> {
        let cell = self.cell?;
        // SAFETY: the cell lives until both sides have finished.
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
        // SAFETY: the cell lives until both sides have finished.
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
        // SAFETY: the cell lives until both sides have finished.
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
                        // Drop it last: its destructor may panic or fire a cancel signal.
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
pub(crate) use unhandled::{refused, unhandled, unhandled_reason, unhandled_since};
