//! The tables of the API. A table describes its own columns, so the dashboard and the `akt` command
//! can show any of them.
//!
//! To add one, define a [`Table`] and list it in [`TABLES`].

mod counters;
#[cfg(feature = "datacenter")]
mod datacenters;
mod dead_letters;
#[cfg(feature = "persistence")]
mod indexes;
#[cfg(feature = "persistence")]
mod jobs;
pub(super) mod members;
mod messages;
#[cfg(feature = "persistence")]
mod projections;
mod rankings;
#[cfg(feature = "persistence")]
mod stored;
mod table;

pub(super) use self::table::Paging;
use self::table::Table;
use crate::admin::error::{ApiError, ApiResult};

pub(super) const TABLES: &[&Table] = &[
    &members::MEMBERS,
    &members::EVENTS,
    #[cfg(feature = "datacenter")]
    &datacenters::DATACENTERS,
    &counters::GRAINS,
    &counters::HANDLERS,
    &messages::MESSAGES,
    &counters::KINDS,
    &counters::HTTP_REQUESTS,
    &counters::HTTP_CONNECTIONS,
    &rankings::BUSIEST,
    &rankings::MAILBOXES,
    &rankings::RESTARTS,
    &dead_letters::DEAD_LETTERS,
    #[cfg(feature = "persistence")]
    &projections::PROJECTIONS,
    #[cfg(feature = "persistence")]
    &indexes::INDEXES,
    #[cfg(feature = "persistence")]
    &jobs::JOBS,
    #[cfg(feature = "persistence")]
    &stored::BACKLOG,
    #[cfg(feature = "persistence")]
    &stored::TASKS,
    #[cfg(feature = "persistence")]
    &stored::ATTENTION,
];

pub(super) fn find(name: &str) -> ApiResult<&'static Table> {
    TABLES
        .iter()
        .copied()
        .find(|table| table.name == name)
        .ok_or_else(|| {
            let names: Vec<_> = TABLES.iter().map(|table| table.name).collect();
            ApiError::not_found(format!(
                "no table {name:?}; use one of {}",
                names.join(", ")
            ))
        })
}
