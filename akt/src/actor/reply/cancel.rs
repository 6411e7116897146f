//! The bell of an ask that somebody on the way looks at: it rings when nobody waits for the answer any more.
//!
//! Who asks tells nobody that it has left: that would cost every ask something. But while it waits there is a waker of it
//! in the reply cell, and the first thing that it does when it leaves is to drop that. So the bell is hung around the
//! waker, by whoever wants to hear it, and rings when the waker is dropped. The asker may also have looked for its answer
//! and gone on waiting, with another waker: whoever hears the bell looks, and hangs it up again.

use std::sync::Arc;
use std::task::{Wake, Waker};

use tokio::sync::Notify;
use tokio::sync::futures::Notified;

use crate::base::sync::wide::{AtomicBool, Ordering};

/// Rings when an ask may be over.
#[derive(Default)]
pub(crate) struct CancelSignal {
    notify: Notify,
    /// Whether it hangs around a waker.
    hangs: AtomicBool,
}

impl CancelSignal {
    pub(super) fn ring(&self) {
        self.notify.notify_waiters();
    }

    /// Ready when it has rung, from when this is enabled on.
    pub(crate) fn rung(&self) -> Notified<'_> {
        self.notify.notified()
    }

    pub(super) fn hangs(&self) -> bool {
        self.hangs.load(Ordering::Acquire)
    }

    /// The same waker, with this bell around it.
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
        self.cancel_signal.ring();
    }
}
