//! Undoes what users' SQL has done to its connection, on which akt goes on to write.
//!
//! A temporary table would hide one of akt's, and its rows would last only until the next restart. So it ends with
//! its transaction, as on PostgreSQL.

use rusqlite::{Connection, Result};

use crate::persistence::store::manifest::quote;

/// Triggers come first, so that dropping a table runs none. An index is dropped with its table.
const SELECT_TEMPORARY: &str = "
    SELECT type, name FROM sqlite_temp_schema WHERE type <> 'index' AND name NOT GLOB 'sqlite_*'
    ORDER BY type <> 'trigger', rowid";

/// Must precede the commit. A rollback needs no such step.
pub(super) fn drop_temporary_objects(db: &Connection) -> Result<()> {
    // A query of the temporary database would open it, and each later transaction would then include it.
    let mut databases =
        db.prepare_cached("SELECT 1 FROM pragma_database_list WHERE name = 'temp'")?;
    if !databases.exists([])? {
        return Ok(());
    }

    let mut select = db.prepare_cached(SELECT_TEMPORARY)?;
    let objects = select.query_map([], |row| Ok((row.get(0)?, row.get(1)?)))?;
    for (kind, name) in objects.collect::<Result<Vec<(String, String)>>>()? {
        // Another temporary table may still refer to this one, and a virtual table drops its own tables.
        let name = quote(&name);
        db.execute_batch(&format!(
            "PRAGMA defer_foreign_keys = ON; DROP {kind} IF EXISTS temp.{name}"
        ))?;
    }
    Ok(())
}
