//! Messaging patterns built on calls and actor references.
//!
//! | Module | Purpose |
//! |---|---|
//! | [`breaker`] | Stop calling a failing service |
//! | [`retry`] | Retry failed calls with backoff |
//! | [`throttle`] | Limit the rate of calls |
//! | [`aggregate`] | Collect the first replies, or those that arrive before a deadline |
//! | [`delivery`] | Retain messages until a handler confirms them |
//! | [`batch`] | Send many asks or tells in order |
//! | [`topic`] | Publish and subscribe by name |
//! | [`router`] | Distribute messages over several actors behind one reference |
//!
//! Except for delivery, topics and routers, the patterns work with any future of a `Result`. They
//! recognize which ask errors indicate an unhealthy actor and which are safe to retry. They also
//! compose: `retry(policy, || breaker.ask(account.deposit(5)))`.

pub mod aggregate;
pub mod batch;
pub mod breaker;
pub mod delivery;
#[cfg(feature = "macros")]
#[doc(hidden)]
pub mod fn_actor;
mod gather;
mod measures;
pub mod retry;
pub mod router;
pub mod throttle;
pub mod topic;
