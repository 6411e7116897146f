//! Durable actors and grains. The ignored tests need PostgreSQL, and `.ci/services` runs them.

mod aborts;
mod backup;
mod busy_nodes;
mod callers;
mod claims;
mod clocks;
mod cluster;
mod coded_arguments;
mod collection_changes;
mod collection_upgrades;
mod collections;
mod committed_errors;
mod concurrent_commits;
mod data;
mod defaults;
mod deleted_mailboxes;
mod deletion;
mod discards;
mod due_work;
mod events;
mod evolution;
mod expired_rows;
pub mod fakes;
mod faults;
mod field_removal;
mod first_writes;
pub mod fixtures;
mod gate;
mod hang_ups;
mod index_queries;
mod index_stores;
mod key_age;
mod keys;
mod locks;
mod lost_keys;
mod mailboxes;
mod model;
mod overload;
mod pages;
mod partial_failures;
mod postgres;
#[cfg(unix)]
mod postgres_budget;
#[cfg(unix)]
mod postgres_failover;
mod postgres_maintenance;
#[cfg(unix)]
mod postgres_pooler;
#[cfg(unix)]
mod postgres_server;
#[cfg(unix)]
mod postgres_urls;
mod processes;
mod rebuilds;
mod records;
mod rename;
mod renamed;
mod restore;
mod retries;
mod schema_lock;
mod sharing;
mod snapshots;
mod sqlite_urls;
mod stash;
mod state;
mod stored_collections;
mod stored_schema;
mod stores;
mod task_failures;
mod task_limits;
mod tasks;
mod transaction_chains;
mod transaction_keys;
mod transactions;
mod type_changes;
mod unknown_fields;
mod unreadable;
