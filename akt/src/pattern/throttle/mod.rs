//! Rate limiting with a token bucket.
//!
//! The bucket refills at a constant rate and holds at most `burst` tokens (Jonathan Turner, "New
//! Directions in Communications", 1986). Each call takes one, so at most `burst + rate * t` calls
//! pass in any interval `t`. Integer arithmetic prevents drift.
//!
//! By default a throttle is *shaping*: callers wait for tokens in a bounded FIFO queue. An
//! *enforcing* throttle rejects calls immediately when no token is available.

mod bucket;
mod limiter;

pub use limiter::{Rejected, Throttle, ThrottleConfigError, ThrottleError};
