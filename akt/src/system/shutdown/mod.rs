//! Coordinated shutdown: ordered phases of hooks, with one phase that stops the actors.
//!
//! Messaging works until the actors stop, so hooks that need it run before that phase, and
//! connections close after it. A single task runs the shutdown, however many times it is requested.

mod drain;
mod dropped;
mod handle;
mod hook;
mod monitor;
mod phase;
mod plan;
mod report;
mod run;
mod signals;

pub(crate) use drain::{Backlog, Queue};
pub(crate) use dropped::Dropped;
pub use hook::{OnFailure, ShutdownHook};
pub(super) use monitor::{Monitor, Monitored};
pub use phase::{Phase, PhaseError, PhaseSpec};
pub(super) use plan::Phases;
pub use report::{HookOutcome, HookReport, PhaseReport, ShutdownReport};
pub(super) use run::{Shutdown, begin};
pub use signals::SignalShutdown;
