//! The replicated state and its sans-I/O protocol. Times are durations since the Unix epoch.

pub(super) mod aliases;
mod cache;
mod channel;
mod discard;
mod divergence;
mod dots;
pub(super) mod foreign;
mod message;
pub(super) mod replica;
pub(super) mod roster;
pub(super) mod state;
pub(super) mod store;
pub(super) mod transaction;

#[cfg(test)]
mod tests;
