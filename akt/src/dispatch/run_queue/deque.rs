//! The deques behind the run queues: `crossbeam-deque`, or a model of it under `--cfg akt_loom`.
//!
//! Loom cannot instrument crossbeam, which is trusted. The model has the same interface with weaker
//! guarantees: taking an item synchronizes only with its push, reads may be stale, and a contended
//! steal must be retried.

#[cfg(not(akt_loom))]
pub(in crate::dispatch) use crossbeam_deque::{Injector, Steal, Stealer, Worker};
#[cfg(akt_loom)]
pub(in crate::dispatch) use stand_in::{Injector, Steal, Stealer, Worker};

#[cfg(akt_loom)]
mod stand_in {
    use std::collections::BTreeMap;
    use std::sync::{Arc, Mutex};

    pub(in crate::dispatch) use crossbeam_deque::Steal;

    use crate::base::sync::{AtomicUsize, Ordering};

    /// The increment of the head index within `ends`.
    const FIRST: usize = 1 << 16;

    /// Which end is taken from.
    #[derive(Clone, Copy)]
    enum End {
        Oldest,
        Youngest,
    }

    struct Items<T> {
        /// The head and tail indices, packed so that each update is one atomic step.
        ends: AtomicUsize,
        /// The items by index. Loom does not see this lock, so it never switches threads between an
        /// update of `ends` and the matching access here.
        lying: Mutex<BTreeMap<usize, T>>,
    }

    impl<T> Items<T> {
        fn new() -> Self {
            Self {
                ends: AtomicUsize::new(0),
                lying: Mutex::default(),
            }
        }

        fn len(&self) -> usize {
            let ends = self.ends.load(Ordering::Relaxed);
            ends % FIRST - ends / FIRST
        }

        fn push(&self, item: T) {
            let number = self.ends.fetch_add(1, Ordering::Release) % FIRST;
            self.lying.lock().unwrap().insert(number, item);
        }

        fn take(&self, end: End) -> Steal<T> {
            let ends = self.ends.load(Ordering::Relaxed);
            let first = ends / FIRST;
            let after = ends % FIRST;
            if first == after {
                return Steal::Empty;
            }
            let (number, left) = match end {
                End::Oldest => (first, ends + FIRST),
                End::Youngest => (after - 1, ends - 1),
            };
            let success = Ordering::Acquire;
            let failure = Ordering::Relaxed;
            match self.ends.compare_exchange(ends, left, success, failure) {
                Ok(_) => Steal::Success(self.lying.lock().unwrap().remove(&number).unwrap()),
                Err(_) => Steal::Retry,
            }
        }

        /// Steals up to half of the items. Returns the oldest and moves the rest to `to`.
        fn take_half(&self, to: &Worker<T>) -> Steal<T> {
            let half = self.len().div_ceil(2);
            let oldest = self.take(End::Oldest);
            if oldest.is_success() {
                let more = (1..half).map_while(|_| self.take(End::Oldest).success());
                more.for_each(|item| to.push(item));
            }
            oldest
        }
    }

    pub(in crate::dispatch) struct Worker<T> {
        items: Arc<Items<T>>,
        next: End,
    }

    pub(in crate::dispatch) struct Stealer<T>(Arc<Items<T>>);

    pub(in crate::dispatch) struct Injector<T>(Items<T>);

    impl<T> Worker<T> {
        fn new(next: End) -> Self {
            let items = Arc::new(Items::new());
            Self { items, next }
        }

        pub(in crate::dispatch) fn new_fifo() -> Self {
            Self::new(End::Oldest)
        }

        pub(in crate::dispatch) fn new_lifo() -> Self {
            Self::new(End::Youngest)
        }

        pub(in crate::dispatch) fn stealer(&self) -> Stealer<T> {
            Stealer(Arc::clone(&self.items))
        }

        pub(in crate::dispatch) fn len(&self) -> usize {
            self.items.len()
        }

        pub(in crate::dispatch) fn is_empty(&self) -> bool {
            self.len() == 0
        }

        pub(in crate::dispatch) fn push(&self, item: T) {
            self.items.push(item);
        }

        pub(in crate::dispatch) fn pop(&self) -> Option<T> {
            loop {
                match self.items.take(self.next) {
                    Steal::Retry => {}
                    settled => return settled.success(),
                }
            }
        }
    }

    impl<T> Stealer<T> {
        pub(in crate::dispatch) fn is_empty(&self) -> bool {
            self.0.len() == 0
        }

        pub(in crate::dispatch) fn steal(&self) -> Steal<T> {
            self.0.take(End::Oldest)
        }

        pub(in crate::dispatch) fn steal_batch_and_pop(&self, to: &Worker<T>) -> Steal<T> {
            self.0.take_half(to)
        }
    }

    impl<T> Injector<T> {
        pub(in crate::dispatch) fn new() -> Self {
            Self(Items::new())
        }

        pub(in crate::dispatch) fn is_empty(&self) -> bool {
            self.0.len() == 0
        }

        pub(in crate::dispatch) fn push(&self, item: T) {
            self.0.push(item);
        }

        pub(in crate::dispatch) fn steal(&self) -> Steal<T> {
            self.0.take(End::Oldest)
        }

        pub(in crate::dispatch) fn steal_batch_and_pop(&self, to: &Worker<T>) -> Steal<T> {
            self.0.take_half(to)
        }
    }
}
