//! The embedded store's operations on single records.

use bytes::Bytes;
use rusqlite::{Connection, OptionalExtension, Result};

use super::SqliteStore;
use super::queries::{activation, record};
use crate::persistence::store::{
    DueBy, DuePage, EntityId, IndexedStore, Loaded, PageLimit, Record, RecordId, StoreFuture, int,
};

impl IndexedStore for SqliteStore {
    fn load(&self, entities: Vec<EntityId>) -> StoreFuture<'_, Vec<Option<Loaded>>> {
        Box::pin(async move {
            // Unknown entities must not wait for the write lock.
            let candidates = entities.clone();
            if !self.read(move |db| any_exists(db, &candidates)).await? {
                return Ok(vec![None; entities.len()]);
            }
            self.write(move |db| entities.iter().map(|entity| load(db, entity)).collect())
                .await
        })
    }

    fn find(&self, records: Vec<RecordId>) -> StoreFuture<'_, Vec<Record>> {
        self.read(move |db| {
            // Without a transaction, each lookup would lock and unlock the file.
            let db = db.unchecked_transaction()?;
            let mut select = db.prepare_cached(
                "SELECT name, data, due FROM akt_records WHERE kind = ? AND key = ? AND name = ?",
            )?;
            let mut found = Vec::new();
            for RecordId { entity, name } in &records {
                let parameters = (&*entity.kind, &*entity.key, &**name);
                let row = select.query_row(parameters, |row| record(entity, row));
                found.extend(row.optional()?);
            }
            Ok(found)
        })
    }

    fn scan<'a>(
        &'a self,
        entity: &'a EntityId,
        after: &'a [u8],
        before: &'a [u8],
        limit: usize,
    ) -> StoreFuture<'a, Vec<Record>> {
        let entity = entity.clone();
        let after = after.to_vec();
        let before = before.to_vec();
        self.read(move |db| {
            let mut select = db.prepare_cached(
                "SELECT name, data, due FROM akt_records
                 WHERE kind = ? AND key = ? AND name > ? AND name < ? ORDER BY name LIMIT ?",
            )?;
            let parameters = (&*entity.kind, &*entity.key, after, before, int(limit));
            select
                .query_map(parameters, |row| record(&entity, row))?
                .collect()
        })
    }

    fn scan_names(
        &self,
        after: Vec<RecordId>,
        before: Bytes,
        limit: usize,
    ) -> StoreFuture<'_, Vec<Vec<Bytes>>> {
        self.read(move |db| {
    let db = db.unchecked_transaction()?;
    // SQLite would compile the statement again for each limit that is bound to it.
    let mut select = db.prepare_cached(
        "SELECT name FROM akt_records WHERE kind = ? AND key = ? AND name > ? AND name < ? ORDER BY name",
    )?;
    let mut pages = Vec::with_capacity(after.len());
    for RecordId { entity, name } in &after {
        let parameters = (&*entity.kind, &*entity.key, &**name, &*before);
        let names = select.query_map(parameters, |row| row.get::<_, Vec<u8>>(0).map(Bytes::from))?;
        pages.push(names.take(limit).collect::<Result<Vec<_>>>()?);
    }
    Ok(pages)
})
    }

    fn due_in_order(&self, queries: Vec<DueBy>, limit: usize) -> StoreFuture<'_, Vec<Record>> {
        let pages = self.due_pages(queries, PageLimit::of_count(limit));
        Box::pin(async move { pages.await.map(DuePage::join) })
    }

    fn due_pages(&self, queries: Vec<DueBy>, limit: PageLimit) -> StoreFuture<'_, Vec<DuePage>> {
        self.read(move |db| {
            let db = db.unchecked_transaction()?;
            // SQLite would compile the statement again for each limit that is bound to it.
            let mut select = db.prepare_cached(
                "SELECT name, data, due FROM akt_records INDEXED BY akt_records_order
                 WHERE kind = ? AND key = ? AND due BETWEEN ? AND ? ORDER BY due, rowid",
            )?;
            let mut found = Vec::new();
            for DueBy { entity, now } in &queries {
                for due in [0..=0, 1..=int(*now)] {
                    let parameters = (&*entity.kind, &*entity.key, due.start(), due.end());
                    let rows = select.query_map(parameters, |row| record(entity, row))?;
                    let size = |row: &Result<Record>| row.as_ref().map_or(0, |row| row.data.len());
                    for row in limit.take(rows, size) {
                        found.push(row?);
                    }
                }
            }
            Ok(DuePage::split(found, &queries, limit))
        })
    }

    fn remove(&self, records: Vec<Record>) -> StoreFuture<'_, ()> {
        self.write(move |db| {
            let mut delete = db.prepare_cached(
                "DELETE FROM akt_records WHERE kind = ? AND key = ? AND name = ? AND data = ?",
            )?;
            for record in &records {
                let EntityId { kind, key } = &record.entity;
                delete.execute((&**kind, &**key, &*record.name, &*record.data))?;
            }
            Ok(())
        })
    }
}

fn any_exists(db: &Connection, entities: &[EntityId]) -> Result<bool> {
    let db = db.unchecked_transaction()?;
    let mut select = db.prepare_cached("SELECT 1 FROM akt_entities WHERE kind = ? AND key = ?")?;
    for entity in entities {
        if select.exists((&*entity.kind, &*entity.key))? {
            return Ok(true);
        }
    }
    Ok(false)
}

fn load(db: &Connection, entity: &EntityId) -> Result<Option<Loaded>> {
    let id = (&*entity.kind, &*entity.key);
    let mut raise =
        db.prepare_cached("UPDATE akt_entities SET epoch = epoch + 1 WHERE kind = ? AND key = ?")?;
    raise.execute(id)?;
    let mut select = db.prepare_cached(
        "SELECT epoch, sequence, last_event, state_event, state, summary FROM akt_entities
         WHERE kind = ? AND key = ?",
    )?;
    let raised = select.query_row(id, |row| {
        Ok(Loaded {
            activation: activation(row)?,
            summary: row.get::<_, Option<Vec<u8>>>(5)?.map(Bytes::from),
        })
    });
    let Some(mut loaded) = raised.optional()? else {
        return Ok(None);
    };
    let mut records = db.prepare_cached(
        "SELECT name, data, due FROM akt_records
         WHERE kind = ? AND key = ? AND name >= x'00' AND name < x'01' AND due IS NULL",
    )?;
    loaded.activation.records = records
        .query_map(id, |row| record(entity, row))?
        .collect::<Result<_>>()?;
    Ok(Some(loaded))
}
