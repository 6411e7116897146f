//! A waker for each input of a junction, which tells the junction which of its pending inputs to poll again.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Wake, Waker};

use parking_lot::Mutex;

#[derive(Default)]
pub(super) struct Wakeups {
    /// Lets a poll skip the lock. It changes only under the lock.
    has_woken: AtomicBool,
    state: Mutex<Woken>,
}

#[derive(Default)]
struct Woken {
    inputs: BTreeSet<usize>,
    /// The waker of the junction, while that is pending.
    task: Option<Waker>,
}

struct InputWaker {
    index: usize,
    wakeups: Arc<Wakeups>,
}

impl Wake for InputWaker {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        let mut woken = self.wakeups.state.lock();
        woken.inputs.insert(self.index);
        self.wakeups.has_woken.store(true, Ordering::Relaxed);
        let task = woken.task.take();
        drop(woken);
        if let Some(task) = task {
            task.wake();
        }
    }
}

impl Wakeups {
    /// Returns the waker with which to poll the input at `index`.
    pub(super) fn waker(self: &Arc<Self>, index: usize) -> Waker {
        let wakeups = Arc::clone(self);
        Waker::from(Arc::new(InputWaker { index, wakeups }))
    }

    /// Moves the indexes of the inputs that were woken to `ready`.
    pub(super) fn take(&self, ready: &mut impl Extend<usize>) {
        if self.has_woken.load(Ordering::Relaxed) {
            let mut woken = self.state.lock();
            self.has_woken.store(false, Ordering::Relaxed);
            ready.extend(std::mem::take(&mut woken.inputs));
        }
    }

    /// Wakes the task when an input is woken, or at once if one has been since the last `take`.
    pub(super) fn register(&self, task: &Waker) {
        let mut woken = self.state.lock();
        if woken.inputs.is_empty() {
            let earlier = woken.task.replace(task.clone());
            drop(woken);
            drop(earlier);
        } else {
            drop(woken);
            task.wake_by_ref();
        }
    }
}
