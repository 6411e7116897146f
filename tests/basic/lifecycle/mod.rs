//! Spawning, supervision, death watch and passivation.

mod eviction;
mod panic_isolation;
mod panics;
mod passivation;
mod phases;
mod policy;
mod reactivation;
mod reactivation_inside;
mod setup;
mod start_outages;
mod starting;
mod stopping;
mod supervision;
mod suspension;
mod tree;
mod watch;
