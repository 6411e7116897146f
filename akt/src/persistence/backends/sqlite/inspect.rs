//! The embedded store's reads for operators.

use std::sync::Arc;

use rusqlite::{Connection, OptionalExtension, Result, Row};

use super::queries::{activation, bytes, number, record};
use super::{SqliteStore, blocking, failed};
use crate::persistence::store::inspect::{SELECT_KINDS, SELECT_LISTED, SELECT_USAGE};
use crate::persistence::store::{
    Activation, EntityId, FIRST_NAME, InspectableStore, KindUsage, ListedEntity, Record, RecordId,
    StoreFuture, int,
};

fn usage(db: &Connection) -> Result<Vec<KindUsage>> {
    let read = |row: &Row<'_>| {
        Ok(KindUsage {
            kind: row.get(0)?,
            entities: number(row, 1)?,
            events: number(row, 2)?,
            records: number(row, 3)?,
            bytes: number(row, 4)?,
        })
    };
    db.prepare(SELECT_USAGE)?.query_map([], read)?.collect()
}

fn listed(row: &Row<'_>) -> Result<ListedEntity> {
    Ok(ListedEntity {
        key: bytes(row, 0)?,
        epoch: number(row, 1)?,
        sequence: number(row, 2)?,
        state_bytes: row.get::<_, Option<i64>>(3)?.map(i64::cast_unsigned),
        state_event: number(row, 4)?,
        last_event: number(row, 5)?,
        has_records: row.get(6)?,
    })
}

impl InspectableStore for SqliteStore {
    fn usage(&self) -> StoreFuture<'_, Vec<KindUsage>> {
        // A full scan must not delay recovery.
        blocking(&self.tables, |db| usage(db).map_err(failed))
    }

    fn kinds(&self) -> StoreFuture<'_, Vec<String>> {
        Self::read(self, |db| {
            let mut select = db.prepare(SELECT_KINDS)?;
            select.query_map([], |row| row.get(0))?.collect()
        })
    }

    fn list<'a>(
        &'a self,
        kind: &'a str,
        from: &'a [u8],
        limit: usize,
    ) -> StoreFuture<'a, Vec<ListedEntity>> {
        let parameters = (FIRST_NAME, kind.to_owned(), from.to_vec(), int(limit));
        Self::read(self, move |db| {
            let mut select = db.prepare_cached(SELECT_LISTED)?;
            select.query_map(parameters, listed)?.collect()
        })
    }

    fn read<'a>(&'a self, entity: &'a EntityId) -> StoreFuture<'a, Option<Activation>> {
        let entity = entity.clone();
        Self::read(self, move |db| {
            let mut select = db.prepare_cached(
                "SELECT epoch, sequence, last_event, state_event, state FROM akt_entities
                 WHERE kind = ? AND key = ?",
            )?;
            let id = (&*entity.kind, &*entity.key);
            select.query_row(id, activation).optional()
        })
    }

    fn remove_rows<'a>(&'a self, kind: &'a str, rows: Vec<ListedEntity>) -> StoreFuture<'a, ()> {
        let kind = kind.to_owned();
        self.write(move |db| {
            let mut delete = db.prepare_cached(
                "DELETE FROM akt_entities WHERE kind = ?1 AND key = ?2 AND epoch = ?3 AND sequence = ?4
                 AND NOT EXISTS (SELECT 1 FROM akt_records WHERE kind = ?1 AND key = ?2)
                 AND NOT EXISTS (SELECT 1 FROM akt_events WHERE kind = ?1 AND key = ?2)",
            )?;
            for row in &rows {
                delete.execute((&kind, &*row.key, int(row.epoch), int(row.sequence)))?;
            }
            Ok(())
        })
    }

    fn scheduled<'a>(&'a self, after: &'a RecordId, limit: usize) -> StoreFuture<'a, Vec<Record>> {
        let RecordId { entity, name } = after.clone();
        Self::read(self, move |db| {
            let mut select = db.prepare_cached(
                "SELECT name, data, due, key FROM akt_records INDEXED BY akt_records_due
                 WHERE kind = ? AND (key, name) > (?, ?) AND due IS NOT NULL
                 ORDER BY key, name LIMIT ?",
            )?;
            let parameters = (&*entity.kind, &*entity.key, &*name, int(limit));
            let read = |row: &Row<'_>| {
                let owner = EntityId::new(Arc::clone(&entity.kind), bytes(row, 3)?);
                record(&owner, row)
            };
            select.query_map(parameters, read)?.collect()
        })
    }
}
