//! The handoff protocol's messages and decisions, without I/O.

mod layout;
mod message;
mod roster;
#[cfg(test)]
mod tests;

pub(super) use layout::Layout;
pub(super) use message::{
    MigratedFields, MigratedKind, ProgramId, Request, Response, Status, Timer, TimerCall,
    TimerContext,
};
#[cfg(feature = "persistence")]
pub(super) use roster::Promise;
pub(super) use roster::Roster;
