//! Counts an actor's in-flight reply futures and notifies it when one completes.

use std::sync::Arc;

use crate::actor::cell::SystemMessage;
use crate::actor::cell::progress::Background;
use crate::actor::refs::any::AnyRef;
use crate::base::sync::{AtomicBool, AtomicUsize, Ordering};

/// Counts the futures of one actor.
#[derive(Debug, Default)]
pub(crate) struct Later {
    count: AtomicUsize,
    /// Whether to notify the actor of the next completion.
    waits: AtomicBool,
}

/// A guard that counts one future as in flight until dropped.
pub(crate) struct Open {
    later: Arc<Later>,
    work: Background,
}

impl Later {
    /// Registers an in-flight future.
    pub(crate) fn begin(self: &Arc<Self>, actor: AnyRef) -> Open {
        self.count.fetch_add(1, Ordering::Relaxed);
        Open {
            later: Arc::clone(self),
            work: Background::begin(actor),
        }
    }

    /// Returns the number of in-flight futures.
    pub(crate) fn count(&self) -> usize {
        self.count.load(Ordering::Acquire)
    }

    /// Requests a notification and returns the in-flight count. A concurrent completion is either
    /// reflected in the count or triggers the notification.
    pub(crate) fn wait(&self) -> usize {
        // Pairs with the swap in `end`: the second swap sees everything before the first.
        self.waits.swap(true, Ordering::AcqRel);
        self.count()
    }

    /// Records a completion. Returns `true` if the actor must be notified.
    fn end(&self) -> bool {
        self.count.fetch_sub(1, Ordering::Relaxed);
        self.waits.swap(false, Ordering::AcqRel)
    }
}

impl Drop for Open {
    fn drop(&mut self) {
        if self.later.end() {
            self.work.actor().send_system(SystemMessage::Room);
        }
    }
}

#[cfg(all(test, akt_loom))]
mod tests {
    use loom::sync::Arc;
    use loom::thread;

    use super::{Later, Ordering};

    #[test]
    fn loom_waiting_actor_sees_future_completion() {
        loom::model(|| {
            let later = Arc::new(Later::default());
            later.count.fetch_add(2, Ordering::Relaxed);
            let others = [(); 2].map(|()| {
                let later = Arc::clone(&later);
                thread::spawn(move || later.end())
            });
            let left = later.wait();
            let told = others.map(|other| other.join().unwrap());
            assert!(
                left == 0 || told.contains(&true),
                "{left} and nobody says so"
            );
        });
    }
}
