//! Queries, projections and publishers, which read the events of durable grains.
//! Requires the `cluster` and `persistence` features.
//!
//! The events of a kind are partitioned into 64 slices by key, and each has a position in its slice.
//! A [`Projection`] stores how far it has read each slice, and the nodes that run it divide the
//! slices among them. The manual's projections chapter describes the guarantees, and
//! [`Projection`] has an example.
//!
//! | Task | See |
//! |---|---|
//! | choose the events or state changes to read; stream them | [`Feed`] |
//! | maintain a table, exactly once | [`Projection::sql`], [`Upsert`], [`Projections::query`] |
//! | run other code for each event, at least once | [`Projection::new`] |
//! | read several kinds into one output | [`Projection::and_sql`], [`Projection::and`] |
//! | send events to a broker | [`Projection::publish`], [`Publisher`] |
//! | monitor, pause, resume or rebuild | [`ProjectionHandle`] |

mod abandoned;
mod backfill;
mod build;
mod builder;
mod error;
mod feed;
pub(crate) mod gap;
mod handle;
mod handler;
mod heads;
mod history;
mod identity;
mod import;
mod page;
mod parts;
mod publish;
mod query;
mod record;
mod rewind;
mod runner;
mod seek;
mod service;
mod stall;
mod status;
mod tables;
mod upsert;
mod wakeups;

pub(crate) use abandoned::report_dropped;
pub use builder::{OnError, Projection};
pub use error::{BoxError, ProjectionError};
pub use feed::{Event, Feed};
#[cfg(feature = "admin")]
pub(crate) use handle::Command;
pub use handle::{ProjectionHandle, Projections};
pub(crate) use handler::Definition;
pub use handler::{SkippedEvent, Transaction};
pub(crate) use identity::Added;
pub use publish::{BrokerMessage, Payload, PublishError, Publisher};
pub use query::{EventStream, Offset};
#[cfg(feature = "metrics")]
pub(crate) use service::{Stats, stats};
pub use status::{LastError, State, Status};
pub use upsert::Upsert;

#[doc(inline)]
pub use crate::persistence::store::{Parameters, Value};
