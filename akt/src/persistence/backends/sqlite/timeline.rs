//! Counts the restores of an open file, for the timeline of projections.
//!
//! A restore leaves no trace in the rows. But SQLite's backup API, which `.restore` uses, raises the
//! file's schema version by one, and any statement that raises it changes the schema, except `VACUUM`.
//! So a step of one with an unchanged schema is a restore, or a `VACUUM`, which only repeats a batch.
//!
//! A restore together with a change of the schema looks like that change alone. Taking each change
//! for a restore would keep a setup hook that creates tables from ever completing. So the store's
//! profile says that this timeline can miss a loss.

use parking_lot::Mutex;
use rusqlite::{Result, Transaction};

#[derive(Debug, Default)]
pub(super) struct Timeline(Mutex<Latest>);

#[derive(Debug, Default)]
struct Latest {
    schema_version: i64,
    /// The definitions of all tables, indexes, views and triggers. A store always has some.
    schema: String,
    restores: u64,
}

impl Timeline {
    /// Returns the number of restores that were noticed so far, including one that `snapshot` shows.
    pub(super) fn observe(&self, snapshot: &Transaction<'_>) -> Result<u64> {
        // `VACUUM INTO` makes a backup whose objects are in another order, and on other pages.
        const SCHEMA: &str =
            "SELECT group_concat(sql, ';' ORDER BY type, name) FROM main.sqlite_schema";
        let schema_version: i64 = snapshot
            .prepare_cached("PRAGMA main.schema_version")?
            .query_row([], |row| row.get(0))?;

        // A reader's snapshot can be older than what the writer has observed.
        let mut latest = self.0.lock();
        if schema_version > latest.schema_version {
            let schema: String = snapshot.query_row(SCHEMA, [], |row| row.get(0))?;
            if schema_version == latest.schema_version + 1 && schema == latest.schema {
                latest.restores += 1;
            }
            latest.schema_version = schema_version;
            latest.schema = schema;
        }
        Ok(latest.restores)
    }
}
