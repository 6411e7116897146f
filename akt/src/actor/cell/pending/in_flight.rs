//! How many futures an actor has left behind its mailbox, and who is told when one is over.

use std::sync::Arc;

use crate::actor::cell::SystemMessage;
use crate::actor::refs::any::AnyRef;
use crate::base::sync::{AtomicBool, AtomicUsize, Ordering};

/// Counts the futures of one actor.
#[derive(Debug, Default)]
pub(crate) struct Later {
    count: AtomicUsize,
    /// Whether the actor wants to be told when one is over.
    waits: AtomicBool,
}

/// One future that goes on; it is over when this is dropped.
pub(crate) struct Open {
    later: Arc<Later>,
    actor: AnyRef,
}

impl Later {
    /// One more goes on.
    pub(crate) fn begin(self: &Arc<Self>, actor: AnyRef) -> Open {
        self.count.fetch_add(1, Ordering::Relaxed);
        Open {
            later: Arc::clone(self),
            actor,
        }
    }

    /// How many go on.
    pub(crate) fn count(&self) -> usize {
        self.count.load(Ordering::Acquire)
    }

    /// The actor is told when one is over. Returns how many go on after it was noted that it waits: of this and the end of
    /// one, one sees the other.
    pub(crate) fn wait(&self) -> usize {
        // An exchange, as the one in `end`: whichever comes second sees what was done before the first.
        self.waits.swap(true, Ordering::AcqRel);
        self.count()
    }

    /// One is over; true if the actor is to be told.
    fn end(&self) -> bool {
        self.count.fetch_sub(1, Ordering::Relaxed);
        self.waits.swap(false, Ordering::AcqRel)
    }
}

impl Drop for Open {
    fn drop(&mut self) {
        if self.later.end() {
            self.actor.send_system(SystemMessage::Room);
        }
    }
}

#[cfg(all(test, akt_loom))]
mod tests {
    use loom::sync::Arc;
    use loom::thread;

    use super::{Later, Ordering};

    #[test]
    fn loom_an_actor_that_waits_sees_the_end_of_a_future_or_is_told() {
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
