//! Creates and upgrades the tables of an SQLite file.
//!
//! A connection keeps a shared lock on the file while it is open, even if its process is idle or paused.
//! So the version is raised only while no other process has such a lock.

use std::path::Path;
use std::time::Duration;

use rusqlite::{Connection, ErrorCode, TransactionBehavior};

use super::{SCHEMA, connect, failed, open_file};
use crate::actor::StoreError;
use crate::persistence::backends::schema::{
    IN_USE_BACKOFF, IN_USE_WAIT, Installed, Schema, in_use,
};

/// Connects to a file. If it has a store of an earlier version, this migrates that first.
///
/// A key store also connects this way. Otherwise, those of nodes that start together would keep
/// the file open, and none of them could migrate it.
pub(super) fn connect_upgraded(path: &Path) -> Result<Connection, StoreError> {
    let mut delays = IN_USE_BACKOFF.delays();
    let mut waited = Duration::ZERO;
    loop {
        let db = connect(path).map_err(failed)?;
        if !SCHEMA.is_earlier_version(installed(&db, SCHEMA.meta).map_err(failed)?) {
            return Ok(db);
        }
        // The attempt closes its connection, so that another new node's can succeed during the pause.
        let Some(evidence) = try_upgrade(db, path)? else {
            return connect(path).map_err(failed);
        };
        if waited >= IN_USE_WAIT {
            return Err(in_use(&evidence));
        }
        let delay = delays.advance();
        std::thread::sleep(delay);
        waited += delay;
    }
}

/// Migrates the store, or else describes another user of the file.
fn try_upgrade(mut db: Connection, path: &Path) -> Result<Option<String>, StoreError> {
    if !cfg!(unix) {
        // The holder of a lock is unknown here, so other connections of this process count too.
        db.busy_timeout(Duration::ZERO).map_err(failed)?;
        db.execute_batch("PRAGMA locking_mode = EXCLUSIVE")
            .map_err(failed)?;
    }
    // A node reads the version under this lock, so none can start between the check and the commit.
    let transaction = match db.transaction_with_behavior(TransactionBehavior::Immediate) {
        Err(error) if error.sqlite_error_code() == Some(ErrorCode::DatabaseBusy) => {
            return Ok(Some("another connection has locked the file".to_owned()));
        }
        begun => begun.map_err(failed)?,
    };
    if SCHEMA.is_earlier_version(installed(&transaction, SCHEMA.meta).map_err(failed)?)
        && let Some(process) = open_file::other_process(path)?
    {
        return Ok(Some(format!("{process} has the file open")));
    }

    run_missing(&transaction, &SCHEMA)?;
    transaction.commit().map_err(failed)?;
    Ok(None)
}

/// Runs the missing scripts. One transaction covers the check and the scripts, so processes that
/// start together run each script once.
pub(super) fn migrate(db: &mut Connection, schema: &Schema) -> Result<(), StoreError> {
    let transaction = db
        .transaction_with_behavior(TransactionBehavior::Immediate)
        .map_err(failed)?;
    // `connect_upgraded` has found no such tables, so an earlier release has just created them.
    if schema.is_earlier_version(installed(&transaction, schema.meta).map_err(failed)?) {
        return Err(in_use("another process has just created it"));
    }
    run_missing(&transaction, schema)?;
    transaction.commit().map_err(failed)
}

fn run_missing(db: &Connection, schema: &Schema) -> Result<(), StoreError> {
    debug_assert!(!db.is_autocommit(), "the scripts share one transaction");
    for script in schema.missing(installed(db, schema.meta).map_err(failed)?)? {
        db.execute_batch(script.sql).map_err(failed)?;
    }
    Ok(())
}

pub(super) fn installed(db: &Connection, meta: &str) -> rusqlite::Result<Installed> {
    let read = |column: &str| {
        let mut columns = db.prepare("SELECT 1 FROM pragma_table_info(?) WHERE name = ?")?;
        if !columns.exists((meta, column))? {
            return Ok(0);
        }
        db.query_row(&format!("SELECT {column} FROM {meta}"), [], |row| {
            row.get(0)
        })
    };
    Ok(Installed {
        version: read("version")?,
        revision: read("revision")?,
    })
}
