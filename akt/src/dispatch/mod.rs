//! Layer 2: who runs next.
//!
//! A fixed pool of workers multiplexes all actors. A worker is a tokio task, one for each worker thread of the
//! runtime: there is one set of threads, handlers may await tokio's sockets and timers without a hop, and what a
//! handler wakes runs on the same thread. An idle actor has no task and is in no list; an actor with something to
//! do is in exactly one run queue (see `queue::gate` for how it gets there once).
//!
//! ```text
//!   a handler sends ───▶ LIFO slot ─▶ local queue ◀─ steal ─ other workers
//!   a task sends ──────▶ tray of its thread, from which they take as well
//!   anyone else sends ─▶ injector ───────┘
//! ```
//!
//! | file | holds |
//! |---|---|
//! | `task.rs` | the only place that starts tokio tasks and threads |
//! | `runnable.rs` | what a run queue holds: a type-erased, unowned pointer to an actor |
//! | `pool.rs` | the workers' shared state: injector, stealing |
//! | `queues.rs` | what one worker has to run |
//! | `deque.rs` | the deques below that, which models replace |
//! | `blocking_turn.rs` | turns on threads that may block |
//! | `park.rs` | where idle workers sleep and how they are woken |
//! | `slot_index.rs` | an asker that runs the one it asks |
//! | `worker_slot.rs` | what a worker does now, and who is next there |
//! | `stack.rs` | how much of its stack a thread has left |
//! | `barrier.rs` | a pair of memory barriers of which one side pays for both |
//! | `rounds.rs` | what the watchdog does about what it sees |
//! | `stand_in.rs` | who works while nobody else does |
//! | `local_injector.rs` | what the threads of the runtime schedule beside their workers |
//! | `watchdog.rs` | who sees that a handler keeps a worker |
//! | `worker.rs` | one worker: pick, run, yield, park |
//! | `seeded.rs` | the worker of tests, whose order is drawn from a seed |
//! | `alarms/` | what rings at its time: one driver task for all timers of a system |

mod inline;
mod pool;
mod run_queue;
mod runnable;
pub(crate) mod task;
#[cfg(test)]
mod tests;
mod timer;
mod watchdog;
mod worker;

pub(crate) use inline::{InlineTicket, has_to_yield, help, lend, let_go, note, slice};
pub(crate) use pool::{Dispatcher, Handle, Owner};
pub(crate) use runnable::{After, Fairness, Home, Pace, Pinned, RunVTable, Runnable, TaskHead};
pub(crate) use timer::{AlarmId, Alarms, Ring};
pub(crate) use worker::seeded::Order;
pub(crate) use worker::{leave_next, wake, woke_actor, woke_foreign, woke_task};
