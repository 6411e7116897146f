//! Notifies an observer when the caller of an ask stops waiting.
//!
//! An explicit notification would add cost to every ask. Instead, the observer wraps the caller's
//! waker in the reply cell, and the signal fires when that waker is dropped. Polling again also
//! replaces the waker, so the observer must check whether the ask is over and register again if
//! not.

use std::sync::Arc;
use std::task::{Wake, Waker};

use tokio::sync::Notify;
use tokio::sync::futures::Notified;

use crate::base::sync::wide::{AtomicBool, Ordering};

/// Fires when an ask may have completed or been abandoned.
#[derive(Default)]
pub(crate) struct CancelSignal {
    notify: Notify,
    /// Whether the signal is attached to a waker.
    hangs: AtomicBool,
}

impl CancelSignal {
    pub(super) fn fire(&self) {
        self.notify.notify_waiters();
    }

    /// Returns a future that completes when the signal next fires.
    pub(crate) fn fired(&self) -> Notified<'_> {
        self.notify.notified()
    }

    pub(super) fn hangs(&self) -> bool {
        self.hangs.load(Ordering::Acquire)
    }

    /// Wraps `waker` so that dropping it fires this signal.
    pub(super) fn around(self: &Arc<Self>, waker: Waker) -> Waker {
        self.hangs.store(true, Ordering::Release);
        let cancel_signal = Arc::clone(self);
        Waker::from(Arc::new(CancelWaker {
            waker,
            cancel_signal,
        }))
    }
}

struct CancelWaker {
    waker: Waker,
    cancel_signal: Arc<CancelSignal>,
}

impl Wake for CancelWaker {
    fn wake(self: Arc<Self>) {
        self.waker.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        self.waker.wake_by_ref();
    }
}

impl Drop for CancelWaker {
    fn drop(&mut self) {
        self.cancel_signal.hangs.store(false, Ordering::Release);
        self.cancel_signal.fire();
    }
}
