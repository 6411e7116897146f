//! The work-stealing actor scheduler.
//!
//! A fixed pool of workers multiplexes all actors. Each worker is a tokio task, one per runtime
//! thread. Actors and tasks thus share threads: handlers await tokio's sockets and timers directly,
//! and tasks that they wake run on the same thread. An idle actor has no task and is in no queue. A
//! scheduled actor is in exactly one run queue, which `queue::state` guarantees.
//!
//! ```text
//!   a handler sends ───▶ LIFO slot ─▶ local queue ◀─ steal ─ other workers
//!   a task sends ──────▶ its thread's local injector, which workers also steal from
//!   anyone else sends ─▶ injector ───────┘
//! ```
//!
//! While a worker is parked, the wake slot (see `pool`) takes one claim in place of an injector.
//!
//! Run queues hold *claims* (see `runnable`): the exclusive right to run an actor. `inline` lets a
//! caller run the actor it asks, `watchdog` handles blocked workers, and `timer` drives all timers
//! of a system.

mod budget;
mod inline;
#[cfg(any(feature = "remote", feature = "persistence"))]
mod linger;
mod pool;
mod prefetch;
mod run_queue;
mod runnable;
pub(crate) mod task;
#[cfg(test)]
mod tests;
mod timer;
mod wait_queue;
mod watchdog;
mod worker;

pub(crate) use budget::{consume_budget, with_own_budget};
pub(crate) use inline::{InlineTicket, NextActor, TicketWatch, help, release_ticket};
#[cfg(any(feature = "remote", feature = "persistence"))]
pub(crate) use linger::{Linger, LingerLimit};
pub(crate) use pool::{Dispatcher, Handle, Owner};
pub(crate) use prefetch::Prefetch;
pub(crate) use runnable::{After, Fairness, Home, Pace, Pinned, RunVTable, Runnable, TaskHead};
pub(crate) use timer::{Fire, TimerId, TimerService};
pub(crate) use wait_queue::in_line;
pub(crate) use worker::seeded::Order;
pub(crate) use worker::{
    leave_next, wake, wake_after_next_turn, woke_actor, woke_foreign, woke_task,
};
