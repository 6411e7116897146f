//! The thread-local pointers to the current actor and to the reply that it owes.
//!
//! # Soundness
//!
//! `ACTOR` points to the cell whose turn is running on this thread. The cell is alive throughout
//! the turn, and the pointer is reset when the turn returns or unwinds.
//!
//! `ASKED` points to a reply that is borrowed for one call, and is reset when that call returns or
//! unwinds.

use std::cell::Cell;
use std::ptr::{self, NonNull};
use std::task::Waker;

use super::Base;
use super::waker::is_waker_of;
use crate::actor::call::message_context::is_set;
use crate::actor::refs::any::AnyRef;
use crate::actor::reply::Reply;

thread_local! {
    /// The reply of the message whose handler is polled on this thread.
    static ASKED: Cell<Option<Asked>> = const { Cell::new(None) };
    static ACTOR: Cell<*const Base> = const { Cell::new(ptr::null()) };
}

/// Marks an actor as current and restores the previous one on drop. Turns can nest, for example
/// when a handler blocks on its own runtime.
pub(super) struct Entered(*const Base);

impl Entered {
    /// Enters a turn.
    ///
    /// # Safety
    /// `actor` is the start of a cell. It is alive whenever code runs that could ask for it, until
    /// the guard is dropped.
    #[inline]
    #[allow(unsafe_code)]
    pub(super) unsafe fn new(actor: NonNull<Base>) -> Self {
        Self(ACTOR.replace(actor.as_ptr()))
    }
}

impl Drop for Entered {
    #[inline]
    fn drop(&mut self) {
        ACTOR.set(self.0);
    }
}

/// Runs code within a turn as if no actor were running.
pub(crate) fn outside<R>(run: impl FnOnce() -> R) -> R {
    let _left = Entered(ACTOR.replace(ptr::null()));
    run()
}

/// A type-erased reply and the actor that is handling it.
#[derive(Clone, Copy)]
struct Asked {
    actor: *const Base,
    reply: *const (),
    is_abandoned: unsafe fn(*const ()) -> bool,
}

/// Runs handler code with `reply` available for [abandonment checks](is_abandoned).
pub(crate) fn answering<T, E, R>(reply: &Reply<T, E>, run: impl FnOnce() -> R) -> R {
    struct Reset(Option<Asked>);
    impl Drop for Reset {
        fn drop(&mut self) {
            ASKED.set(self.0);
        }
    }
    /// # Safety
    /// It points to a `Reply<T, E>`.
    #[allow(unsafe_code)]
    unsafe fn look<T, E>(reply: *const ()) -> bool {
        // SAFETY: guaranteed by the caller.
        let reply = unsafe { &*reply.cast::<Reply<T, E>>() };
        reply.is_some() && reply.is_abandoned()
    }
    let asked = Asked {
        actor: ACTOR.get(),
        reply: ptr::from_ref(reply).cast(),
        is_abandoned: look::<T, E>,
    };
    let _reset = Reset(ASKED.replace(Some(asked)));
    run()
}

/// Returns `true` if `actor` is handling an ask on this thread whose caller has stopped waiting.
#[allow(unsafe_code)]
pub(crate) fn is_abandoned(actor: NonNull<Base>) -> bool {
    ASKED.get().is_some_and(|asked| {
        // SAFETY: see the module docs.
        ptr::eq(asked.actor, actor.as_ptr()) && unsafe { (asked.is_abandoned)(asked.reply) }
    })
}

/// Returns `true` if this thread has a current actor or message context.
#[inline]
pub(crate) fn is_inside() -> bool {
    !ACTOR.get().is_null() || is_set()
}

/// The kind of task that is polling a future.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Poller {
    /// Code outside any actor.
    Outsider,
    /// The current actor.
    Actor,
    /// An intermediary, such as a runtime nested in a handler.
    Other,
}

/// Identifies the poller from its waker.
pub(crate) fn poller(waker: &Waker) -> Poller {
    let actor = ACTOR.get();
    if actor.is_null() {
        Poller::Outsider
    } else if is_waker_of(waker, actor) {
        Poller::Actor
    } else {
        Poller::Other
    }
}

/// The incarnation of the actor that runs on this thread; 0 outside of actors.
#[allow(unsafe_code)]
pub(crate) fn uid() -> u64 {
    NonNull::new(ACTOR.get().cast_mut())
        // SAFETY: see the module docs.
        .map_or(0, |base| unsafe { base.as_ref() }.uid)
}

/// Reads the cell of the actor that runs on this thread, without counting a reference.
#[allow(unsafe_code)]
#[inline]
fn with_base<R>(read: impl FnOnce(&Base) -> Option<R>) -> Option<R> {
    // SAFETY: see the module docs.
    NonNull::new(ACTOR.get().cast_mut()).and_then(|base| read(unsafe { base.as_ref() }))
}

/// Returns the log of the handler that runs on this thread, if it has one.
#[inline]
pub(crate) fn ask_log() -> Option<std::sync::Arc<crate::actor::call::ask_log::AskLog>> {
    with_base(Base::ask_log)
}

#[inline]
pub(crate) fn is_grain() -> bool {
    with_base(|base| base.owner().map(drop)).is_some()
}

/// The actor that runs on this thread.
#[allow(unsafe_code)]
pub(crate) fn actor() -> Option<AnyRef> {
    // SAFETY: see the module docs.
    NonNull::new(ACTOR.get().cast_mut()).map(|base| unsafe { AnyRef::borrow(base) })
}
