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

// Reminders and durable sends are delivered by the grain service.
#![cfg_attr(not(feature = "cluster"), allow(dead_code))]

pub(crate) mod backfill;
pub mod backup;
mod batch;
pub(crate) mod collections;
#[cfg(feature = "cluster")]
pub mod data;
pub(crate) mod digest;
#[cfg(feature = "encryption")]
pub mod encryption;
pub(crate) mod entity;
mod epochs;
mod event_reader;
pub(crate) mod expiry;
mod failed_call;
mod find;
pub(crate) mod format;
pub(crate) mod generations;
pub(crate) mod http_key;
pub(crate) mod identity;
pub(crate) mod index;
pub(crate) mod journal;
mod key_record;
mod key_scan;
pub(crate) mod key_scope;
pub(crate) mod key_sweep;
mod keyed;
pub(crate) mod listing;
mod measures;
pub(crate) mod ordered;
pub(crate) mod poll_timer;
pub(crate) mod polling;
pub(crate) mod record_kind;
#[cfg(any(feature = "sqlite", feature = "postgres"))]
pub(crate) mod rename;
pub(crate) mod renamed_keys;
pub(crate) mod restore;
mod retired_key;
mod sharing;
mod snapshot;
mod source;
pub(crate) mod startup;
pub mod store;
pub(crate) mod stored_call;
pub(crate) mod task;
pub(crate) mod task_failure;
mod traits;
mod unchanged;
#[cfg(any(feature = "cluster", feature = "encryption"))]
mod undelivered;

#[cfg(feature = "macros")]
pub use akt_macros::OrderedKey;
pub use collections::{DurableLog, DurableMap};
pub use failed_call::FailedCall;
pub use index::Index;
pub use keyed::KeyedCall;
pub use ordered::{OrderedBorrow, OrderedKey, OrderedPrefix};
#[cfg(any(feature = "sqlite", feature = "postgres"))]
pub use rename::KindRename;
pub use source::StoreSource;
#[doc(inline)]
pub use store::Store;
pub use store::memory::{Fault, MemoryStore};
#[cfg(feature = "postgres")]
pub use store::postgres::PostgresStore;
#[cfg(feature = "sqlite")]
pub use store::sqlite::SqliteStore;
pub use traits::{Apply, Durable, EventSourced};
#[doc(hidden)]
pub use traits::{DurableOptions, describe_events, durability, replay_event};

pub use crate::actor::{StoreError, StoreErrorKind};
