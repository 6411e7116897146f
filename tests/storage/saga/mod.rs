//! Sagas and encryption at rest. The ignored tests need PostgreSQL, and `.ci/services` runs them.

mod children;
mod commits;
mod encryption;
mod fixtures;
mod golden;
mod key_stores;
mod keys;
mod listing;
mod long;
mod operations;
#[cfg(unix)]
mod processes;
mod races;
mod recovery;
mod references;
#[cfg(unix)]
mod releases;
mod replays;
mod shared_commits;
mod signal_pages;
mod signals;
mod status_index;
mod steps;
mod transactions;
mod upgrades;
