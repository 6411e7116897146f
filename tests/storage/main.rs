//! Durable grains, projections, sagas and the stores behind them.

#[cfg(feature = "full")]
#[path = "../compat/mod.rs"]
mod compat;
#[cfg(feature = "full")]
mod durable;
#[cfg(feature = "full")]
mod outage;
#[cfg(feature = "full")]
mod projection;
#[cfg(feature = "full")]
mod saga;

/// The part of `durable` that a plain `cargo test` runs.
#[cfg(not(feature = "full"))]
mod durable {
    mod events;
    #[allow(dead_code, unused_imports, reason = "the other tests use the rest")]
    mod fixtures;
    mod processes;
    mod state;
}
