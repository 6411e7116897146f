//! The actor cell: one allocation per actor, and the engine that runs it.
//!
//! Senders enter through `enqueue`. A worker runs a `turn`, which decides what happens next:
//!
//! - `lifecycle` starts, restarts and stops the actor.
//! - `deliver` takes a message to its handler.
//! - `pending` defers messages, and holds requests, timers and attached streams.
//! - `setup` owns what the start hooks set up outside the cell.
//! - `backlog` keeps the deferred messages in order.
//! - `deadlock` detects wait cycles.
//! - `hosted` adds what durable actors and grains need.
//!
//! All of that is safe code. `raw` alone holds the pointer to the cell, and releases the actor.
//!
//! Rarely used fields are allocated lazily, and one flag guards all slow paths of a turn, such as the call hook.
//! Messages own their data, because they can be stashed or handed off. To stay small, they carry no sender, and
//! those with a context use a boxed variant. `Terminated` holds no reference, so it does not keep a dead cell
//! allocated.

mod authorize;
mod backlog;
mod base;
mod budget;
pub(crate) mod current;
pub(crate) mod deadlock;
mod deliver;
mod engine;
mod enqueue;
mod hosted;
mod lifecycle;
mod log;
pub(crate) mod message;
mod metrics;
mod observation;
mod owned_extras;
pub(crate) mod pending;
mod permits;
pub(crate) mod progress;
mod raw;
pub(crate) mod services;
pub(crate) mod setup;
mod shared_extras;
mod system_queue;
mod turn;

use std::any::Any;
use std::sync::Arc;

#[cfg(feature = "remote")]
use crate::actor::context::Ctx;
use crate::actor::refs::target::StopKind;
use crate::base::panic::Contained;
use crate::supervision::ChildFailure;
use engine::{Activity, Engine};
use lifecycle::state::Phase;
use metrics::Observer;
use owned_extras::{Due, OwnedExtras};
use shared_extras::Order;

#[cfg(feature = "cluster")]
pub(crate) use hosted::SuspendedHandler;
#[cfg(feature = "cluster")]
pub(crate) use hosted::{
    HostedMessage,
    eviction::{EvictionOutcome, EvictionRequest, EvictionScope},
    moving_timers::{MovingTimer, TimedCall},
    subscribers,
};
pub(crate) use lifecycle::passivation::{Idle, Leave};
pub(crate) use lifecycle::watchers::{Watcher, notify};
pub(crate) use metrics::Observation;
pub(crate) use pending::timers::{Action, Timer};
pub(crate) use pending::{Wait, Work};
pub(crate) use raw::vtable::{self, CellVTable, Parts};
pub(crate) use raw::{Base, CellInit, Head, WeakPlace, abort, create};
pub use raw::{HandlerName, HookSlot, Slot, Step};

/// A message on the system queue.
pub(crate) enum SystemMessage {
    Stop(StopKind),
    Watch(Watcher),
    Unwatch {
        watcher: u64,
    },
    /// Handle no messages until further notice.
    Suspend,
    /// Resume after a suspension.
    Reinstate,
    /// Restart without a failure.
    Restart,
    /// Restart or stop because a sibling failed.
    Follow(Order),
    /// A child failed, is suspended, and waits for what this actor decides.
    Escalated(Contained<Arc<ChildFailure>>),
    /// The result of a request or pipe has arrived.
    Answer {
        id: u64,
        answer: Box<dyn Any + Send>,
    },
    /// An in-flight future completed, freeing capacity for another.
    Room,
    /// A request or pipe timed out.
    Late {
        id: u64,
    },
    /// Control passivation.
    Leave(Leave),
    #[cfg(feature = "cluster")]
    Hosted(HostedMessage),
    /// An ask failed with a deadlock error, and its queued message must be discarded.
    Refused,
    /// Metrics were turned on after the actor was spawned.
    #[cfg(feature = "metrics")]
    Observe,
    /// Runs a function between two messages, to spawn a child for another node.
    #[cfg(feature = "remote")]
    Run(Box<dyn FnOnce(&mut Ctx) + Send>),
}
