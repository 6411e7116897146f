//! Reads and fills the tables of projections, in the transaction of a [dump](super::dump).

use rusqlite::{Connection, Result};
use tokio::sync::mpsc;

use super::dump::{execute_rows, insert};
use super::failed;
use super::projections::value;
use crate::persistence::backup::BackupError;
use crate::persistence::backup::outputs::{self, OutputTable, table_names};
use crate::persistence::backup::tables::{Batch, Item, Row};
use crate::persistence::store::manifest::{self, Manifest, quote, quote_table, unqualified};
use crate::persistence::store::sql_guard::Dialect;

fn texts(db: &Connection, sql: &str, parameters: impl rusqlite::Params) -> Result<Vec<String>> {
    let mut select = db.prepare(sql)?;
    select.query_map(parameters, |row| row.get(0))?.collect()
}

/// A table that does not exist has none.
fn columns(db: &Connection, table: &str) -> Result<Vec<String>> {
    texts(
        db,
        "SELECT name FROM pragma_table_info(?)",
        [unqualified(table)],
    )
}

fn all_exist(db: &Connection, tables: &[String]) -> Result<bool> {
    for table in tables {
        if columns(db, table)?.is_empty() {
            return Ok(false);
        }
    }
    Ok(true)
}

fn values(row: &rusqlite::Row<'_>) -> Result<Row> {
    let columns = 0..row.as_ref().column_count();
    columns
        .map(|column| row.get_ref(column).map(value))
        .collect()
}

/// Returns the manifests of the projections whose tables all exist.
pub(super) fn manifests(db: &Connection) -> Result<Vec<Manifest>> {
    let mut complete = Vec::new();
    if columns(db, manifest::TABLE)?.is_empty() {
        return Ok(complete);
    }
    let projections = texts(db, "SELECT name FROM akt_projections", [])?;
    let mut select = db.prepare(manifest::SELECT)?;
    let rows = select.query_map([], values)?.collect::<Result<Vec<_>>>()?;
    for manifest in outputs::current(&rows, &projections) {
        if all_exist(db, &manifest.tables)? {
            complete.push(manifest);
        }
    }
    Ok(complete)
}

/// Returns `false` if the receiver has stopped.
pub(super) fn send(
    db: &Connection,
    manifests: Vec<Manifest>,
    out: &mpsc::Sender<Item>,
) -> Result<bool> {
    let names = table_names(&manifests);
    if out.blocking_send(Item::Manifests(manifests)).is_err() {
        return Ok(false);
    }
    for name in names {
        let columns = columns(db, &name)?;
        let table = OutputTable { name, columns };
        let sql = format!(
            "SELECT {} FROM {}",
            table.column_list(),
            quote_table(&table.name)
        );
        let mut select = db.prepare(&sql)?;
        let mut batch = Batch::of_output(table);
        for row in select.query_map([], values)? {
            if let Some(full) = batch.push(row?)
                && out.blocking_send(full).is_err()
            {
                return Ok(false);
            }
        }
        if out.blocking_send(batch.take()).is_err() {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Writes the remaining items. Returns `false` if the source stopped early.
pub(super) fn write(
    db: &Connection,
    manifests: &[Manifest],
    items: &mut mpsc::Receiver<Item>,
) -> Result<bool, BackupError> {
    let failed = |error| outputs::not_restored(&failed(error));
    for name in table_names(manifests) {
        if has_rows(db, &name).map_err(failed)? {
            return Err(outputs::not_empty(&name));
        }
    }
    db.execute_batch("PRAGMA defer_foreign_keys = ON")
        .map_err(failed)?;
    for manifest in manifests {
        if !all_exist(db, &manifest.tables).map_err(failed)? {
            let setup = outputs::setup_statements(manifest, Dialect::Sqlite)?;
            run_setup(db, &setup).map_err(failed)?;
        }
    }
    let triggers = prepare(db, manifests).map_err(failed)?;
    loop {
        match items.blocking_recv() {
            Some(Item::Output(table, rows)) => {
                insert(db, &table.target(), table.columns.len(), &rows).map_err(failed)?;
            }
            Some(Item::End) => break,
            _ => return Ok(false),
        }
    }
    for trigger in triggers {
        db.execute_batch(&trigger).map_err(failed)?;
    }
    Ok(true)
}

fn has_rows(db: &Connection, table: &str) -> Result<bool> {
    let select = format!("SELECT 1 FROM {}", quote_table(table));
    Ok(!columns(db, table)?.is_empty() && db.prepare(&select)?.exists([])?)
}

fn run_setup(db: &Connection, statements: &[&str]) -> Result<()> {
    for sql in statements {
        // Unlike `execute`, this accepts a statement that returns rows.
        db.prepare(sql)?.exists([])?;
    }
    Ok(())
}

/// Leaves the tables empty and without triggers, whose effects are among the exported rows. Returns
/// the statements that create the triggers again.
fn prepare(db: &Connection, manifests: &[Manifest]) -> Result<Vec<String>> {
    const NAMES: &str =
        "SELECT name FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = ? COLLATE NOCASE";
    const DEFINITION: &str = "SELECT sql FROM sqlite_schema WHERE type = 'trigger' AND name = ?";
    db.execute_batch(manifest::CREATE)?;
    for manifest in manifests {
        for statement in manifest.statements() {
            execute_rows(db, statement.sql, &[statement.parameters.to_vec()])?;
        }
    }
    let tables = table_names(manifests);
    let mut triggers = Vec::new();
    for table in &tables {
        for name in texts(db, NAMES, [unqualified(table)])? {
            triggers.extend(texts(db, DEFINITION, [name.as_str()])?);
            db.execute_batch(&format!("DROP TRIGGER {}", quote(&name)))?;
        }
    }
    // A setup may insert initial rows.
    for table in &tables {
        db.execute_batch(&format!("DELETE FROM {}", quote_table(table)))?;
    }
    Ok(triggers)
}
