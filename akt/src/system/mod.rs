//! The actor system: spawning, lookup, events, scheduling and shutdown.
//!
//! Start with [`ActorSystem`], which owns the top-level actors and the name registry. It also
//! provides the event stream, dead letters, extensions, metrics, and the [`Scheduler`] for delayed
//! and periodic messages.

mod bounds;
mod builder;
mod core;
#[cfg(any(feature = "remote", feature = "persistence"))]
mod current;
mod dead_letters;
mod dispatchers;
mod events;
mod eviction;
mod extensions;
mod handle;
mod inspect;
#[cfg(feature = "persistence")]
pub(crate) mod keyed_call;
mod measures;
mod metering;
mod names;
#[cfg(any(feature = "remote", feature = "persistence"))]
mod recurring;
mod roots;
mod runtime;
pub(crate) mod scheduler;
mod shutdown;
mod termination;
#[cfg(test)]
mod tests;
mod warnings;
mod wire_names;

pub(crate) use bounds::Bounds;
pub use builder::{ActorSystemBuilder, SystemError};
pub use dead_letters::{DeadLetterLog, DeadLetters};
pub use dispatchers::{DispatcherConfig, WorkerBlocked};
pub use events::{
    ActorSubscription, EventStream, Publisher, Subscribe, Subscription, SubscriptionError,
};
pub use eviction::Eviction;
pub use handle::{ActorSystem, SystemExt};
pub use inspect::{ActorSnapshot, Snapshot, SnapshotLimit, SystemStats};
#[cfg(feature = "opentelemetry")]
pub(crate) use metering::WeakSystem;
#[allow(unused_imports, reason = "only used by remoting")]
pub(crate) use names::NameObserver;
#[cfg(feature = "persistence")]
pub(crate) use recurring::Line;
#[cfg(feature = "remote")]
pub(crate) use recurring::Recurring;
pub use runtime::block_on;
pub use scheduler::{
    Delay, Interval, MissedTickPolicy, Schedule, ScheduleError, ScheduleInfo, ScheduleKind,
    Scheduler, Scheduling,
};
pub(crate) use shutdown::{Backlog, Dropped, Queue};
pub use shutdown::{
    HookOutcome, HookReport, OnFailure, Phase, PhaseError, PhaseReport, PhaseSpec, ShutdownHook,
    ShutdownReport, SignalShutdown,
};
