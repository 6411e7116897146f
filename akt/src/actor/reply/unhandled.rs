//! Selects the error that a caller receives when its reply is dropped unsent.

use std::cell::{Cell, RefCell};

use crate::actor::error::{AskError, AskFault};
use crate::base::panic::contain;

thread_local! {
    /// The reason that messages being dropped on this thread were not handled, if any.
    static UNHANDLED: RefCell<Option<AskFault>> = const { RefCell::new(None) };
    /// Whether this thread has dropped the reply of an ask.
    static DROPPED: Cell<bool> = const { Cell::new(false) };
}

/// Returns the error for a reply that is being dropped.
#[cold]
pub(super) fn dropped<E>() -> AskError<E> {
    dropped_fault().widen()
}

fn dropped_fault() -> AskFault {
    let _ = DROPPED.try_with(|dropped| dropped.set(true));
    if std::thread::panicking() {
        AskError::Panicked
    } else {
        // An exiting thread may already have destroyed the thread-local, which loses the reason.
        unhandled_reason().unwrap_or(AskFault::NoReply)
    }
}

/// Runs `drop_messages`, failing the asks that it drops with `Stopped`.
pub(crate) fn unhandled<R>(drop_messages: impl FnOnce() -> R) -> R {
    unhandled_since(AskFault::Stopped, drop_messages)
}

/// Like [`unhandled_since`], but catches panics and returns `true` if an ask was dropped.
pub(crate) fn refused(why: AskFault, drop_messages: impl FnOnce()) -> bool {
    let before = DROPPED.replace(false);
    unhandled_since(why, || contain(drop_messages));
    DROPPED.replace(before)
}

/// [`unhandled`], for another reason.
pub(crate) fn unhandled_since<R>(why: AskFault, drop_messages: impl FnOnce() -> R) -> R {
    let _reason = ReasonScope::enter(why);
    drop_messages()
}

/// Holds the thread's previous reason, and restores it when dropped.
struct ReasonScope(Option<AskFault>);

impl ReasonScope {
    fn enter(why: AskFault) -> Self {
        // An exiting thread may already have destroyed the thread-local, which loses the reason.
        let before = UNHANDLED.try_with(|before| before.replace(Some(why)));
        Self(before.ok().flatten())
    }
}

impl Drop for ReasonScope {
    fn drop(&mut self) {
        let _ = UNHANDLED.try_with(|why| why.replace(self.0.take()));
    }
}

/// Returns the reason that this thread is dropping messages, if one was given.
pub(crate) fn unhandled_reason() -> Option<AskFault> {
    UNHANDLED.try_with(|why| why.borrow().clone()).ok()?
}
