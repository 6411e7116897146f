//! A circuit breaker, which stops calls to a failing service and probes for its recovery.
//!
//! Failing fast saves the caller a wait and gives the service time to recover (Michael Nygard,
//! *Release It!*, 2007). The failure rate is measured over a sliding time window whose buckets
//! expire one at a time.
//!
//! ```text
//!            failure rate ≥ limit, with enough calls; or too many failures in a row
//!   ┌────────┐ ───────────────────────────────────────────────────▶ ┌──────┐
//!   │ Closed │                                                      │ Open │ refuses every call
//!   └────────┘                                                      └──────┘
//!       ▲                                          a call after     │      ▲
//!       │ enough probes                            `open_for`       ▼      │ one probe fails
//!       │ succeed                                            ┌──────────┐  │
//!       └─────────────────────────────────────────────────── │ HalfOpen │ ─┘
//!                                                            └──────────┘
//! ```
//!
//! A closed breaker costs an atomic load before the call, and a short lock and a clock read after
//! it. A call that spans a state transition is not counted.

mod circuit;
mod config;
mod error;
mod state;
#[cfg(test)]
mod tests;
mod window;

pub use circuit::{Breaker, BreakerMetrics, BreakerTransition, Verdict};
pub use config::{BreakerBuilder, BreakerConfigError};
pub use error::BreakerError;
pub use state::BreakerState;
