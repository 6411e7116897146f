//! Durable grains, projections, sagas and the stores behind them.

mod compat;
mod durable;
mod outage;
mod projection;
mod saga;
