//! The key store in an SQLite file.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use rusqlite::{Connection, Row, TransactionBehavior};
use tokio::sync::Mutex;

use super::migrate::{connect_upgraded, migrate};
use super::open_file::OpenFile;
use super::{blocking, connect, failed};
use crate::actor::{StoreError, StoreErrorKind};
use crate::dispatch::task;
use crate::persistence::backends::schema::{Schema, Script};
use crate::persistence::encryption::{KeyStore, StoredKey};
use crate::persistence::store::{EntityId, StoreFuture, int, unavailable};

const SCHEMA: Schema = Schema {
    meta: "akt_keys_meta",
    scripts: &[Script::new(1, 0, VERSION_1)],
};

const VERSION_1: &str = "
    CREATE TABLE akt_keys_meta (version INTEGER NOT NULL) STRICT;
    INSERT INTO akt_keys_meta VALUES (1);
    CREATE TABLE akt_keys (
        kind TEXT NOT NULL,
        key BLOB NOT NULL,
        revision INTEGER NOT NULL,
        wrapped BLOB NOT NULL,
        PRIMARY KEY (kind, key)
    ) STRICT";

/// A [`KeyStore`] in an SQLite file, which the processes of one host can share.
///
/// A replaced key is overwritten in the file and removed from its write-ahead log.
#[derive(Debug, Clone)]
pub struct SqliteKeyStore {
    writer: Arc<Mutex<Connection>>,
    reader: Arc<Mutex<Connection>>,
    file: Arc<OpenFile>,
}

impl SqliteKeyStore {
    /// Opens the file, creating it and its directory if necessary, and migrates its schema.
    ///
    /// # Errors
    /// Fails if the file cannot be opened, is not a database, or has a newer schema.
    pub async fn open(path: impl Into<PathBuf>) -> Result<Self, StoreError> {
        let path = path.into();
        let open = move || {
            Self::open_blocking(&path)
                .map_err(|error| error.with_detail(format!("{path:?}: {}", error.detail())))
        };
        task::spawn_blocking(open).await.map_err(unavailable)?
    }

    pub(super) fn open_blocking(path: &Path) -> Result<Self, StoreError> {
        let invalid = |error| StoreError::new(StoreErrorKind::Config, error);
        let path = std::path::absolute(path).map_err(invalid)?;
        path.parent()
            .map_or(Ok(()), std::fs::create_dir_all)
            .map_err(invalid)?;
        let mut writer = connect_upgraded(&path)?;
        writer
            .execute_batch("PRAGMA secure_delete = ON; PRAGMA wal_autocheckpoint = 1000")
            .map_err(failed)?;
        migrate(&mut writer, &SCHEMA)?;
        Ok(Self {
            writer: Arc::new(Mutex::new(writer)),
            reader: Arc::new(Mutex::new(connect(&path).map_err(failed)?)),
            file: Arc::new(OpenFile::at(&path)),
        })
    }
}

fn stored_key(row: &Row<'_>) -> rusqlite::Result<StoredKey> {
    Ok(StoredKey {
        entity: EntityId::new(row.get::<_, String>(0)?, row.get::<_, Vec<u8>>(1)?),
        revision: row.get::<_, i64>(2)?.cast_unsigned(),
        wrapped: row.get::<_, Vec<u8>>(3)?.into(),
    })
}

fn load(db: &mut Connection, entities: &[EntityId]) -> rusqlite::Result<Vec<StoredKey>> {
    let transaction = db.transaction()?;
    let mut select = transaction.prepare_cached(
        "SELECT kind, key, revision, wrapped FROM akt_keys WHERE kind = ? AND key = ?",
    )?;
    let mut keys = Vec::new();
    for entity in entities {
        for key in select.query_map((&*entity.kind, &*entity.key), stored_key)? {
            keys.push(key?);
        }
    }
    Ok(keys)
}

fn save(db: &mut Connection, keys: &[StoredKey]) -> rusqlite::Result<()> {
    let transaction = db.transaction_with_behavior(TransactionBehavior::Immediate)?;
    let mut upsert = transaction.prepare_cached(
        "INSERT INTO akt_keys VALUES (?1, ?2, ?3, ?4)
         ON CONFLICT DO UPDATE SET revision = ?3, wrapped = ?4 WHERE revision < ?3",
    )?;
    for key in keys {
        let entity = &key.entity;
        upsert.execute((
            &*entity.kind,
            &*entity.key,
            int(key.revision),
            &*key.wrapped,
        ))?;
    }
    drop(upsert);
    transaction.commit()
}

/// Empties the write-ahead log, which holds copies of replaced keys.
fn truncate_log(db: &Connection) -> Result<(), StoreError> {
    let is_busy = db.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |row| row.get(0));
    if is_busy.map_err(failed)? {
        let detail = "another connection keeps replaced keys in the key store's log";
        return Err(StoreError::new(StoreErrorKind::OutcomeUnknown, detail));
    }
    Ok(())
}

impl KeyStore for SqliteKeyStore {
    fn load(&self, entities: Vec<EntityId>) -> StoreFuture<'_, Vec<StoredKey>> {
        blocking(&self.reader, move |db| load(db, &entities).map_err(failed))
    }

    fn save(&self, keys: Vec<StoredKey>) -> StoreFuture<'_, ()> {
        let file = Arc::clone(&self.file);
        blocking(&self.writer, move |db| {
            file.check()?;
            save(db, &keys).map_err(failed)?;
            if keys.iter().any(|key| key.revision > 1) {
                truncate_log(db)?;
            }
            Ok(())
        })
    }

    fn list(&self, after: EntityId, limit: usize) -> StoreFuture<'_, Vec<StoredKey>> {
        let list = move |db: &Connection| -> rusqlite::Result<_> {
            let mut select = db.prepare_cached(
                "SELECT kind, key, revision, wrapped FROM akt_keys
                 WHERE (kind, key) > (?, ?) ORDER BY kind, key LIMIT ?",
            )?;
            let parameters = (&*after.kind, &*after.key, int(limit));
            select.query_map(parameters, stored_key)?.collect()
        };
        blocking(&self.reader, move |db| list(db).map_err(failed))
    }
}
