//! Creates and upgrades the tables of an SQLite file.

use rusqlite::{Connection, TransactionBehavior};

use super::failed;
use crate::actor::StoreError;
use crate::persistence::store::schema::{Installed, Migration, Schema};

/// Runs the missing scripts. One transaction covers the check and the scripts, so processes that
/// start together run each script once.
pub(super) fn migrate(db: &mut Connection, schema: &Schema) -> Result<(), StoreError> {
    let transaction = db
        .transaction_with_behavior(TransactionBehavior::Immediate)
        .map_err(failed)?;
    while let Some(next) = schema.next(installed(&transaction, schema.meta).map_err(failed)?)? {
        let (Migration::Version(script) | Migration::Revision(script)) = next;
        transaction.execute_batch(script).map_err(failed)?;
    }
    transaction.commit().map_err(failed)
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
