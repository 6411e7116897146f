//! Durable state and event sourcing for grains and named actors. Requires the `persistence` feature.
//!
//! Add `durable` to `#[grain]` or `#[actor]`, and akt loads the state on activation and saves it
//! after each `&mut self` handler. Replies and messages are held until the [`Store`] has committed
//! the change. The manual's persistence chapter describes the guarantees.
//!
//! ```
//! # #[cfg(all(feature = "cluster", feature = "macros"))] {
//! use akt::prelude::*;
//!
//! #[grain(key = u64, name = "bank.Account", durable)]
//! #[derive(Default)]
//! struct Account { cents: u64 }
//!
//! #[handlers]
//! impl Account {
//!     #[handler]
//!     pub fn deposit(&mut self, cents: u64) -> u64 {
//!         self.cents += cents;
//!         self.cents // The caller gets this once the new balance is stored.
//!     }
//! }
//! # }
//! ```
//!
//! | Task | See |
//! |---|---|
//! | choose a store | [`StoreSource`] |
//! | emit events; delete state | [`Ctx::emit`](crate::actor::Ctx::emit), [`Ctx::delete_state`](crate::actor::Ctx::delete_state) |
//! | store many entries in one grain | [`DurableMap`], [`DurableLog`] |
//! | retry a call safely | [`Call::idempotency_key`](crate::actor::Call::idempotency_key) |
//! | send durably; set reminders (feature `cluster`) | `Ctx::send_durable`, `Ctx::reminder` |
//! | encrypt the store; erase an entity (feature `encryption`) | `encryption` |
//! | read events; build read models (feature `cluster`) | `akt::projection` |
//! | list, show, repair and purge stored grains (feature `cluster`) | `data` |
//! | export, import and copy a store | [`backup`] |
//! | rename a kind (feature `sqlite` or `postgres`) | `KindRename` |
//! | inject faults in tests | [`MemoryStore`] |
//! | write a store | [`store`] |

mod backends;
pub(crate) mod backfill;
pub mod backup;
pub(crate) mod collections;
#[cfg(feature = "cluster")]
pub mod data;
pub(crate) mod default_file;
#[cfg(feature = "encryption")]
pub mod encryption;
pub(crate) mod entity;
pub(crate) mod identity;
pub(crate) mod index;
pub(crate) mod jobs;
pub(crate) mod journal;
pub(crate) mod keys;
pub(crate) mod listing;
mod measures;
pub(crate) mod ordered;
pub(crate) mod records;
#[cfg(any(feature = "sqlite", feature = "postgres"))]
pub(crate) mod rename;
mod snapshot;
mod source;
pub mod store;
pub(crate) mod task_failure;
mod traits;
mod unchanged;

#[cfg(feature = "macros")]
pub use akt_macros::OrderedKey;
pub use backends::memory::{Fault, MemoryStore};
#[cfg(feature = "postgres")]
pub use backends::postgres::PostgresStore;
#[cfg(feature = "sqlite")]
pub use backends::sqlite::SqliteStore;
pub use collections::{DurableLog, DurableMap};
pub use index::Index;
pub use keys::keyed::KeyedCall;
pub use ordered::{OrderedBorrow, OrderedKey, OrderedPrefix};
pub use records::failed_call::FailedCall;
#[cfg(any(feature = "sqlite", feature = "postgres"))]
pub use rename::KindRename;
pub use source::StoreSource;
#[doc(inline)]
pub use store::Store;
pub use traits::{Apply, Durable, EventSourced};
#[doc(hidden)]
pub use traits::{DurableOptions, describe_events, durability, replay_event};

pub use crate::actor::{StoreError, StoreErrorKind};
