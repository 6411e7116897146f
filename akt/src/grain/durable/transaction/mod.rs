//! ACID transactions across durable grains. See [`Transaction`].
//!
//! The caller sorts the calls by grain, and sends all of them to the first. That grain runs its
//! handler and then *coordinates*: it has each of the others run its handler, one after the other,
//! and collects their writes as *votes*. A grain handles nothing else from then until the commit,
//! and because all transactions take grains in the same order, none waits for another in a cycle.
//!
//! The coordinator commits the writes in one store transaction, which checks the epoch and the
//! sequence of each. That commit is the decision, so there is no log of its own. Once it is queued, the
//! grains on the coordinator's node may run their next transactions, which then depend on it.

mod calls;
mod coordinator;
mod decision;
mod error;
mod liveness;
mod plan;
mod proto;
mod renamed;
mod request;
#[cfg(feature = "encryption")]
pub(in crate::grain) mod sealed;

pub use self::calls::Calls;
pub(in crate::grain) use self::coordinator::Transactions;
pub use self::error::{CallError, TransactionError};
#[cfg(feature = "saga")]
pub(crate) use self::plan::{Begin, EncodedTransaction};
pub use self::request::{Transaction, TransactionFuture};
