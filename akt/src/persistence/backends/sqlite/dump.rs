//! Reads and fills all tables of an SQLite file, for [`backup`](crate::persistence::backup).

use std::error::Error as _;
use std::path::Path;

use rusqlite::{Connection, ErrorCode, TransactionBehavior};
use tokio::sync::mpsc;

use super::migrate::installed;
use super::read_only::ReadOnly;
use super::{SCHEMA, SqliteStore, commit_failed, connect, failed, outputs, url};
use crate::actor::{StoreError, StoreErrorKind};
use crate::persistence::backup::BackupError;
use crate::persistence::backup::tables::{
    Batch, Contents, Item, Row, Table, TableId, Type, UNMIGRATED_VERSION, check_keys_version,
    check_schema,
};
use crate::persistence::store::Value;

fn in_file(path: &Path, error: &StoreError) -> StoreError {
    let source = error
        .source()
        .and_then(|source| source.downcast_ref::<rusqlite::Error>());
    // SQLite reports a quota, or a log index that cannot grow, as a general I/O error.
    let hint = match source.and_then(rusqlite::Error::sqlite_error_code) {
        Some(ErrorCode::SystemIoFailure) => "; check whether the disk is full",
        _ => "",
    };
    error.with_detail(format!("{path:?}: {}{hint}", error.detail()))
}

pub(in crate::persistence) fn read(
    location: &str,
    out: &mpsc::Sender<Item>,
) -> Result<(), BackupError> {
    let path = url::file_of(location)?;
    let failed = |error| in_file(&path, &failed(error));
    if !path.is_file() {
        let detail = format!("{path:?} does not exist");
        return Err(StoreError::new(StoreErrorKind::Config, detail).into());
    }
    let source = ReadOnly::open(&path).map_err(failed)?;
    // The snapshot begins with the transaction's first read.
    let db = source.db.unchecked_transaction().map_err(failed)?;
    let store = installed(&db, SCHEMA.meta).map_err(failed)?;
    let keys = installed(&db, "akt_keys_meta").map_err(failed)?;
    let manifests = outputs::manifests(&db).map_err(failed)?;
    let contents = Contents {
        has_store: store.version > 0,
        has_keys: keys.version > 0,
        has_outputs: !manifests.is_empty(),
        is_migrated: store.version > UNMIGRATED_VERSION,
    };
    if contents.check()?.has_store {
        check_schema(&SCHEMA, store)?;
    }
    check_keys_version(keys.version)?;

    let mut is_wanted = out.blocking_send(Item::Begin(contents)).is_ok();
    for table in contents.tables() {
        is_wanted = is_wanted && send_rows(&db, table, store.revision, out).map_err(failed)?;
    }
    if is_wanted && contents.has_outputs {
        is_wanted = outputs::send(&db, manifests, out).map_err(failed)?;
    }
    if !source.was_consistent() {
        let detail = format!("{path:?} cannot be locked, and was written meanwhile; try again");
        return Err(StoreError::new(StoreErrorKind::Unavailable, detail).into());
    }
    if is_wanted {
        drop(out.blocking_send(Item::End));
    }
    Ok(())
}

/// Returns `false` if the receiver has stopped.
fn send_rows(
    db: &Connection,
    table: &'static Table,
    revision: i64,
    out: &mpsc::Sender<Item>,
) -> rusqlite::Result<bool> {
    let mut sql = table.select(revision);
    if table.id == TableId::Records {
        sql += " ORDER BY rowid";
    }
    let mut select = db.prepare(&sql)?;
    let mut batch = Batch::new(table);
    for row in select.query_map([], |row| values(table, row))? {
        if let Some(full) = batch.push(row?)
            && out.blocking_send(full).is_err()
        {
            return Ok(false);
        }
    }
    Ok(out.blocking_send(batch.take()).is_ok())
}

fn values(table: &Table, row: &rusqlite::Row<'_>) -> rusqlite::Result<Row> {
    let value = |(index, (_, ty)): (usize, &(&str, Type))| {
        Ok(match ty {
            Type::Integer | Type::Flag => row.get::<_, Option<i64>>(index)?.into(),
            Type::Text => row.get::<_, Option<String>>(index)?.into(),
            Type::Bytes => row.get::<_, Option<Vec<u8>>>(index)?.into(),
        })
    };
    table.columns.iter().enumerate().map(value).collect()
}

pub(in crate::persistence) fn write(
    location: &str,
    contents: Contents,
    mut items: mpsc::Receiver<Item>,
) -> Result<(), BackupError> {
    let path = url::file_of(location)?;
    create_tables(&path, contents)?;
    let failed = |error| in_file(&path, &failed(error));
    let mut db = connect(&path).map_err(failed)?;
    // The write lock keeps a node from adding rows after the check. Returning early rolls back.
    let transaction = db.transaction_with_behavior(TransactionBehavior::Immediate);
    let transaction = transaction.map_err(failed)?;
    for table in contents.tables() {
        let delete = format!(
            "DELETE FROM {} WHERE {}",
            table.name,
            table.rows_of_a_start()
        );
        transaction.execute_batch(&delete).map_err(failed)?;
        let select = transaction.prepare(&format!("SELECT 1 FROM {}", table.name));
        if select
            .and_then(|mut rows| rows.exists([]))
            .map_err(failed)?
        {
            return Err(BackupError::NotEmpty(table.name));
        }
    }
    loop {
        match items.blocking_recv() {
            Some(Item::Rows(table, rows)) => {
                let target = format!("{} ({})", table.name, table.column_list());
                insert(&transaction, &target, table.columns.len(), &rows).map_err(failed)?;
            }
            Some(Item::Manifests(manifests)) => {
                if outputs::write(&transaction, &manifests, &mut items)? {
                    break;
                }
                return Ok(());
            }
            Some(Item::End) => break,
            Some(Item::Begin(_) | Item::Output(..)) | None => return Ok(()),
        }
    }
    match transaction.commit() {
        Ok(()) => Ok(()),
        Err(error) if error.sqlite_error_code() == Some(ErrorCode::DiskFull) => {
            Err(failed(error).into())
        }
        Err(error) => Err(in_file(&path, &commit_failed(error)).into()),
    }
}

fn create_tables(path: &Path, contents: Contents) -> Result<(), BackupError> {
    if contents.has_keys {
        #[cfg(feature = "encryption")]
        super::keys::SqliteKeyStore::open_blocking(path).map_err(|error| in_file(path, &error))?;
        #[cfg(not(feature = "encryption"))]
        return Err(crate::persistence::backup::needs_encryption());
    }
    if contents.has_store {
        SqliteStore::open_blocking(path).map_err(|error| in_file(path, &error))?;
    }
    Ok(())
}

pub(super) fn insert(
    db: &Connection,
    target: &str,
    columns: usize,
    rows: &[Row],
) -> rusqlite::Result<()> {
    let parameters = vec!["?"; columns].join(", ");
    let sql = format!("INSERT INTO {target} VALUES ({parameters})");
    execute_rows(db, &sql, rows)
}

/// Runs a statement once for each row of parameters.
pub(super) fn execute_rows(db: &Connection, sql: &str, rows: &[Row]) -> rusqlite::Result<()> {
    let mut insert = db.prepare_cached(sql)?;
    for row in rows {
        for (index, value) in (1_usize..).zip(row) {
            match value {
                Value::Null => insert.raw_bind_parameter(index, None::<i64>),
                Value::Integer(number) => insert.raw_bind_parameter(index, *number),
                Value::Real(number) => insert.raw_bind_parameter(index, *number),
                Value::Text(text) => insert.raw_bind_parameter(index, text.as_str()),
                Value::Bytes(bytes) => insert.raw_bind_parameter(index, bytes.as_slice()),
            }?;
        }
        insert.raw_execute()?;
    }
    Ok(())
}
