//! What one worker has to run: those who have something to do, and the newborn.
//!
//! Actors that have run take turns: who came first is first. Newborn ones are run the other way round, the youngest first. So a
//! tree of actors that start children is grown branch by branch, as a function would call others: few are begun and not done at
//! any time, where the other order would have a whole generation of them in memory before the next one. Other workers take the
//! oldest newborn, that is the largest branch.
//!
//! The youngest would keep the others waiting for as long as there are births. So only so many wait in this order, the others
//! take turns with those who have run, and with their parents, which are held up by that; and now and then the oldest of all is
//! next: see `Worker::pick`.
//!
//! The deques are those of `crossbeam-deque`, whose own code is trusted. What is done with them here is modelled: nobody is lost
//! or taken twice where the owner and a thief meet (`loom_tests.rs`), over a stand-in that promises no more than they do
//! (`deque.rs`).

pub(super) mod deque;
pub(super) mod injector;

use std::cell::Cell;

use crate::dispatch::run_queue::deque::{Steal, Stealer, Worker as Deque};
use crate::dispatch::runnable::Runnable;

/// Newborn actors that wait for those who were born later: more than the begun branches of a tree have.
const NEWBORN_MAX: usize = 128;
/// Every so many times that the oldest is next, it is the oldest of the newborn.
const FIRSTBORN_EVERY: u32 = 4;

/// The queues, for their worker.
pub(super) struct Queues {
    pub(super) ready: Deque<Runnable>,
    newborn: Deque<Runnable>,
    /// The other end of these.
    firstborn: Stealer<Runnable>,
    /// How often the oldest was asked for while there were newborn ones.
    turns: Cell<u32>,
    /// How often the worker looked for what comes from outside.
    looks: Cell<usize>,
}

/// The same queues, for others.
pub(super) struct Stealers([Stealer<Runnable>; 2]);

impl Queues {
    pub(super) fn new() -> Self {
        let newborn = Deque::new_lifo();
        Self {
            ready: Deque::new_fifo(),
            firstborn: newborn.stealer(),
            newborn,
            turns: Cell::new(0),
            looks: Cell::new(0),
        }
    }

    /// How often the worker has looked for what comes from outside; one more now.
    pub(super) fn next_look(&self) -> usize {
        let looks = self.looks.get();
        self.looks.set(looks.wrapping_add(1));
        looks
    }

    pub(super) fn stealers(&self) -> Stealers {
        Stealers([self.ready.stealer(), self.newborn.stealer()])
    }

    pub(super) fn is_empty(&self) -> bool {
        self.ready.is_empty() && self.newborn.is_empty()
    }

    pub(super) fn len(&self) -> usize {
        self.ready.len() + self.newborn.len()
    }

    pub(super) fn push_newborn(&self, runnable: Runnable) {
        if self.newborn.len() < NEWBORN_MAX {
            self.newborn.push(runnable);
        } else {
            self.ready.push(runnable);
        }
    }

    /// Takes the youngest of the newborn.
    #[inline]
    pub(super) fn pop_newborn(&self) -> Option<Runnable> {
        self.newborn.pop()
    }

    /// Takes who has waited longest of those who have run, and now and then of the newborn.
    pub(super) fn pop_oldest(&self) -> Option<Runnable> {
        if !self.newborn.is_empty() {
            let turns = self.turns.get().wrapping_add(1);
            self.turns.set(turns);
            if turns.is_multiple_of(FIRSTBORN_EVERY)
                && let Some(runnable) = until_settled(|| self.firstborn.steal())
            {
                return Some(runnable);
            }
        }
        self.ready.pop()
    }

    /// Takes one, whoever it is.
    pub(super) fn pop(&self) -> Option<Runnable> {
        self.ready.pop().or_else(|| self.newborn.pop())
    }
}

impl Stealers {
    pub(super) fn is_empty(&self) -> bool {
        self.0.iter().all(Stealer::is_empty)
    }

    /// Takes one.
    pub(super) fn steal(&self) -> Option<Runnable> {
        self.0
            .iter()
            .find_map(|queue| until_settled(|| queue.steal()))
    }

    /// Takes one, and moves up to half of what lies beside it to `to`.
    pub(super) fn steal_half(&self, to: &Queues) -> Option<Runnable> {
        self.0
            .iter()
            .find_map(|queue| until_settled(|| queue.steal_batch_and_pop(&to.ready)))
    }
}

/// Tries again for as long as others come between.
pub(super) fn until_settled(mut steal: impl FnMut() -> Steal<Runnable>) -> Option<Runnable> {
    loop {
        match steal() {
            Steal::Success(runnable) => return Some(runnable),
            Steal::Empty => return None,
            Steal::Retry => {}
        }
    }
}
