//! Queries, projections and publishers. `.ci/services` runs the ignored tests, except for Kafka's,
//! which `.ci/kafka` runs.

mod backfill;
mod backups;
mod brokers;
mod cluster;
mod control;
mod deferred;
mod failures;
mod fixtures;
mod history;
mod idle_streams;
mod interruptions;
mod kafka;
mod notices;
mod queries;
mod rebuilds;
mod restores;
mod retention;
mod several_kinds;
mod sql;
mod sql_guard;
mod versions;
