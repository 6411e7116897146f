//! The actor cell: one allocation per actor, and the engine that runs it.
//!
//! Senders enter through `enqueue`. A worker runs a `turn`, which decides what happens next:
//!
//! - `lifecycle` starts, restarts and stops the actor.
//! - `deliver` takes a message to its handler.
//! - `pending` holds deferred messages, requests and timers.
//! - `deadlock` detects wait cycles.
//!
//! All of that is safe code. `raw` alone holds the pointer to the cell, and releases the actor.
//!
//! Rarely used fields are allocated lazily, and one flag guards all slow paths of a turn, such as the call hook.
//! Messages own their data, because they can be stashed or handed off. To stay small, they carry no sender, and
//! those with a context use a boxed variant. `Terminated` holds no reference, so it does not keep a dead cell
//! allocated.

mod authorize;
mod base;
mod budget;
pub(crate) mod current;
pub(crate) mod deadlock;
mod deliver;
#[cfg(feature = "persistence")]
mod durable;
mod enqueue;
mod lifecycle;
mod log;
pub(crate) mod message;
mod metrics;
mod observation;
mod owned_extras;
pub(crate) mod pending;
mod permits;
mod raw;
pub(crate) mod services;
mod shared_extras;
#[cfg(feature = "cluster")]
pub(crate) mod subscribers;
mod system_queue;
mod turn;

use std::any::Any;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

#[cfg(feature = "remote")]
use crate::actor::context::Ctx;
use crate::actor::refs::target::StopKind;
use crate::base::panic::Contained;
use crate::supervision::ChildFailure;
use metrics::Observer;
use owned_extras::{Due, OwnedExtras};
use permits::Permits;
use shared_extras::Order;

#[cfg(feature = "cluster")]
pub(crate) use lifecycle::eviction::{EvictionOutcome, EvictionRequest, EvictionScope};
pub(crate) use lifecycle::passivation::{Idle, Leave};
pub(crate) use lifecycle::watchers::{Watcher, notify};
pub(crate) use metrics::Observation;
pub(crate) use pending::timers::{Action, Timer};
pub(crate) use pending::{Wait, Work};
pub(crate) use raw::vtable::{self, CellVTable, Parts};
pub(crate) use raw::{Base, CellInit, Head, WeakPlace, abort, create};
pub use raw::{HookSlot, Slot, Step};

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
    /// Stop a grain's activation if it is idle.
    #[cfg(feature = "cluster")]
    Evict(Arc<EvictionRequest>),
    /// The grain had subscribers before this activation.
    #[cfg(feature = "cluster")]
    Subscribed,
    /// Drain a moving grain once its pipes have ended.
    #[cfg(feature = "cluster")]
    Depart,
    #[cfg(feature = "cluster")]
    InterruptPipes,
    /// An ask failed with a deadlock error, and its queued message must be discarded.
    Refused,
    /// Metrics were turned on after the actor was spawned.
    #[cfg(feature = "metrics")]
    Observe,
    /// Runs a function between two messages, to spawn a child for another node.
    #[cfg(feature = "remote")]
    Run(Box<dyn FnOnce(&mut Ctx) + Send>),
}

/// An actor's lifecycle phase.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// The start hook has not run.
    New,
    /// The actor is visible, and its `started` hook has not completed.
    Started,
    Running,
    /// The restart hook is running on the old state.
    RestartHook,
    /// Waits for its children to end, and for the pause before a restart to pass, before fresh
    /// state is built.
    Restarting,
    /// The passivation hook is running.
    Passivating,
    /// Waits for its children to end before its stop hook runs.
    Stopping,
    /// The actor terminates as soon as its stop hook, if any, completes.
    Ended,
}

/// The progress of an actor's startup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Start {
    /// The actor has never started.
    First,
    /// The previous state failed, or its replacement has not started yet.
    Again,
    /// The state has started and not failed since, so the stop hook must run.
    Complete,
}

/// Why an actor ends by itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Cause {
    Failed,
    /// It had nothing to do.
    Passivated,
}

/// The kind of handler or hook that is running.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Activity {
    Message,
    /// Loading the state of a durable actor.
    #[cfg_attr(not(feature = "persistence"), allow(dead_code))]
    Recovery,
    StartHook,
    StartedHook,
    StopHook,
    RestartHook,
    PassivateHook,
    #[cfg_attr(not(feature = "persistence"), allow(dead_code))]
    AbortHook,
    /// The state-change hook, with the index of the previous state.
    StateHook(u8),
}

/// The runtime's per-actor flags and counters.
struct Engine {
    phase: Phase,
    activity: Activity,
    /// The strongest stop that was asked for.
    stop: Option<StopKind>,
    /// The cause of a termination that was not requested.
    cause: Option<Cause>,
    start: Start,
    /// Whether it is suspended.
    is_suspended: bool,
    /// The index of the behavior state.
    state: u8,
    /// Whether the actor has a locked mailbox.
    has_locked_mailbox: bool,
    /// Whether the message that is handled carries a context.
    has_context: bool,
    /// Whether to take the slow path before the next message, such as for a stop or suspension.
    needs_attention: bool,
    /// Whether the children were told to stop in this phase.
    has_stopped_children: bool,
    /// Whether to check for passivation when the mailbox is empty.
    may_passivate: bool,
    /// Whether each message must be inspected, for metrics or to find a refused one.
    is_observed: bool,
    permits: Permits,
}

impl Engine {
    /// Counts a message whose handler is about to run.
    #[inline]
    fn begin_message(&mut self, base: &Base) {
        self.activity = Activity::Message;
        // There is a single writer, so no read-modify-write is needed.
        base.processed.store(base.processed() + 1, Relaxed);
    }

    /// Marks the state as no longer started.
    fn mark_not_started(&mut self) {
        if self.start == Start::Complete {
            self.start = Start::Again;
        }
    }
}
