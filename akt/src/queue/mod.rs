//! The lock-free mailbox, which also holds the actor's scheduling state, and its memory pool.
//!
//! `state` packs the queue tail and the scheduling flags into one atomic, on which `mpsc` builds
//! the mailbox queue. `stack` is the system queue, and `sorted` has the queues for priority and
//! fair mailboxes.
//!
//! Each file that uses `unsafe` starts with a soundness argument. The tests run under loom
//! (`--cfg akt_loom`), AddressSanitizer and ThreadSanitizer.

mod block;
mod depot;
mod laps;
mod mpsc;
mod place;
pub(crate) mod pool;
mod region;
mod sorted;
mod stack;
mod state;
#[cfg(test)]
mod tests;

pub(crate) use mpsc::{Mark, MpscQueue, Popped, Push, Settle};
pub(crate) use place::Place;
pub(crate) use sorted::{Fair, Marked, Priority, Returned};
pub(crate) use stack::Stack;
pub(crate) use state::AtomicState;
