//! Why a reply was dropped that nobody has sent: whoever drops messages says it, and the askers hear it.

use std::cell::{Cell, RefCell};

use crate::actor::error::{AskError, AskFault};
use crate::base::panic::contain;

thread_local! {
    /// Why the messages that this thread drops now were not handled; `None` while they are.
    static UNHANDLED: RefCell<Option<AskFault>> = const { RefCell::new(None) };
    /// Whether this thread has dropped a reply that somebody waits for.
    static DROPPED: Cell<bool> = const { Cell::new(false) };
}

/// What an asker gets whose reply is dropped now.
#[cold]
pub(super) fn dropped<E>() -> AskError<E> {
    let _ = DROPPED.try_with(|dropped| dropped.set(true));
    if std::thread::panicking() {
        AskError::Panicked
    } else {
        // A thread that ends drops its own variables in any order.
        let why = UNHANDLED.try_with(|why| why.borrow().clone());
        why.ok().flatten().unwrap_or(AskFault::NoReply).widen()
    }
}

/// Runs `drop_messages`, in which replies that are dropped mean that their message was never handled, since the actor
/// has stopped.
pub(crate) fn unhandled<R>(drop_messages: impl FnOnce() -> R) -> R {
    unhandled_since(AskFault::Stopped, drop_messages)
}

/// [`unhandled_since`], that also says whether somebody was waiting for an answer. A panic of a drop is contained.
pub(crate) fn refused(why: AskFault, drop_messages: impl FnOnce()) -> bool {
    let before = DROPPED.replace(false);
    unhandled_since(why, || contain(drop_messages));
    DROPPED.replace(before)
}

/// [`unhandled`], for another reason.
pub(crate) fn unhandled_since<R>(why: AskFault, drop_messages: impl FnOnce() -> R) -> R {
    struct Reset(Option<AskFault>);
    impl Drop for Reset {
        fn drop(&mut self) {
            let _ = UNHANDLED.try_with(|why| why.replace(self.0.take()));
        }
    }
    // As in `dropped`: without the variable nobody hears why.
    let before = UNHANDLED.try_with(|before| before.replace(Some(why)));
    let _reset = Reset(before.ok().flatten());
    drop_messages()
}
