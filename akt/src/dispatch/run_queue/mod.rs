//! A worker's run queues: FIFO for actors that have run before, and LIFO for newly spawned ones.
//!
//! LIFO order expands a tree of actors depth-first, like function calls, so few are in progress at
//! once. FIFO order would hold a whole generation in memory. Other workers steal the oldest new
//! actor, which is the largest subtree.
//!
//! Continuous spawning must not starve other actors, so the LIFO queue is bounded. It overflows
//! into the FIFO queue, which also slows the parents down. The oldest actor is also picked
//! periodically; see `Worker::pick`.
//!
//! `crossbeam-deque` is trusted. The models in `dispatch/tests/loom` use the substitute in
//! `deque.rs` to check that no claim is lost or duplicated when the owner races with a stealer.

pub(super) mod deque;
pub(super) mod injector;

use std::cell::Cell;

use crate::dispatch::run_queue::deque::{Steal, Stealer, Worker as Deque};
use crate::dispatch::runnable::Runnable;

/// The capacity of the LIFO queue. It exceeds what the open branches of a typical tree need.
const NEWBORN_MAX: usize = 128;
/// One in this many picks of the oldest actor uses the LIFO queue.
const FIRSTBORN_EVERY: u32 = 4;

/// The owning worker's end of the queues.
pub(super) struct Queues {
    pub(super) ready: Deque<Runnable>,
    newborn: Deque<Runnable>,
    /// The oldest end of `newborn`.
    firstborn: Stealer<Runnable>,
    /// Counts calls to `pop_oldest` while `newborn` was not empty.
    turns: Cell<u32>,
    /// Counts the worker's checks of the injectors.
    looks: Cell<usize>,
}

/// The stealing end of the queues.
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

    /// Increments the count of injector checks and returns its previous value.
    pub(super) fn next_check(&self) -> usize {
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

    /// Pops the most recently spawned actor.
    #[inline]
    pub(super) fn pop_newborn(&self) -> Option<Runnable> {
        self.newborn.pop()
    }

    /// Pops the oldest actor of the FIFO queue or, periodically, of the LIFO queue.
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

    /// Pops from either queue.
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

    /// Steals one claim and moves up to half of the others to `to`.
    pub(super) fn steal_half(&self, to: &Queues) -> Option<Runnable> {
        self.0
            .iter()
            .find_map(|queue| until_settled(|| queue.steal_batch_and_pop(&to.ready)))
    }
}

/// Retries a steal until it succeeds or the queue is empty.
pub(super) fn until_settled(mut steal: impl FnMut() -> Steal<Runnable>) -> Option<Runnable> {
    loop {
        match steal() {
            Steal::Success(runnable) => return Some(runnable),
            Steal::Empty => return None,
            Steal::Retry => {}
        }
    }
}
