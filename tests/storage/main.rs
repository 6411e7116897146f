//! Durable grains, projections, sagas and the stores behind them.

#[path = "../compat/mod.rs"]
mod compat;
mod durable;
mod outage;
mod projection;
mod saga;
