//! Sagas and encryption at rest. The ignored tests need PostgreSQL, and `.ci/services` runs them.

mod children;
mod encryption;
mod fixtures;
mod golden;
mod key_stores;
mod operations;
#[cfg(unix)]
mod processes;
mod recovery;
mod signals;
mod steps;
mod upgrades;
