//! Runs the examples in the README and the manual as doctests.
//!
//! They are included here because a published crate cannot include files outside its directory.

#[doc = include_str!("../../README.md")]
mod readme {}

#[doc = include_str!("../../docs/getting-started.md")]
mod getting_started {}

#[doc = include_str!("../../docs/coming-from-rust-actors.md")]
mod coming_from_rust_actors {}

#[doc = include_str!("../../docs/messaging.md")]
mod messaging {}

#[doc = include_str!("../../docs/lifecycle.md")]
mod lifecycle {}

#[doc = include_str!("../../docs/behaviors.md")]
mod behaviors {}

#[doc = include_str!("../../docs/mailboxes.md")]
mod mailboxes {}

#[doc = include_str!("../../docs/patterns.md")]
mod patterns {}

#[doc = include_str!("../../docs/streams.md")]
mod streams {}

#[doc = include_str!("../../docs/remoting.md")]
mod remoting {}

#[doc = include_str!("../../docs/references.md")]
mod references {}

#[doc = include_str!("../../docs/clustering.md")]
mod clustering {}

#[doc = include_str!("../../docs/consistency.md")]
mod consistency {}

#[doc = include_str!("../../docs/discovery.md")]
mod discovery {}

#[doc = include_str!("../../docs/grains.md")]
mod grains {}

#[doc = include_str!("../../docs/large-codebases.md")]
mod large_codebases {}

#[doc = include_str!("../../docs/pubsub.md")]
mod pubsub {}

#[doc = include_str!("../../docs/replicated-data.md")]
mod replicated_data {}

#[doc = include_str!("../../docs/multi-datacenter.md")]
mod multi_datacenter {}

#[doc = include_str!("../../docs/testing.md")]
mod testing {}

#[doc = include_str!("../../docs/observability.md")]
mod observability {}

#[doc = include_str!("../../docs/secrets.md")]
mod secrets {}

#[doc = include_str!("../../docs/operations.md")]
mod operations {}

#[doc = include_str!("../../docs/admin.md")]
mod admin {}

#[doc = include_str!("../../docs/capacity.md")]
mod capacity {}

#[doc = include_str!("../../docs/limits.md")]
mod limits {}

#[doc = include_str!("../../docs/persistence.md")]
mod persistence {}

#[doc = include_str!("../../docs/modeling.md")]
mod modeling {}

#[doc = include_str!("../../docs/high-rate-state.md")]
mod high_rate_state {}

#[doc = include_str!("../../docs/collections.md")]
mod collections {}

#[doc = include_str!("../../docs/indexes.md")]
mod indexes {}

#[doc = include_str!("../../docs/live.md")]
mod live {}

#[doc = include_str!("../../docs/unique-values.md")]
mod unique_values {}

#[doc = include_str!("../../docs/handler-errors.md")]
mod handler_errors {}

#[doc = include_str!("../../docs/types.md")]
mod types {}

#[doc = include_str!("../../docs/serde.md")]
mod serde_types {}

#[doc = include_str!("../../docs/postgresql.md")]
mod postgresql {}

#[doc = include_str!("../../docs/stores.md")]
mod stores {}

#[doc = include_str!("../../docs/reminders-and-sends.md")]
mod reminders_and_sends {}

#[doc = include_str!("../../docs/tasks.md")]
mod tasks {}

#[doc = include_str!("../../docs/projections.md")]
mod projections {}

#[doc = include_str!("../../docs/upgrading-stored-data.md")]
mod upgrading_stored_data {}

#[doc = include_str!("../../docs/sagas.md")]
mod sagas {}

#[doc = include_str!("../../docs/transactions.md")]
mod transactions {}

#[doc = include_str!("../../docs/encryption.md")]
mod encryption {}

#[doc = include_str!("../../docs/typescript.md")]
mod typescript {}

#[doc = include_str!("../../docs/http.md")]
mod http {}

#[doc = include_str!("../../docs/authorization.md")]
mod authorization {}

#[doc = include_str!("../../docs/websocket.md")]
mod websocket {}
