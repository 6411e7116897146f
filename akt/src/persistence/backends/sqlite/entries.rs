//! The embedded store's operations on ranges of records.

use rusqlite::{Connection, Result};

use super::SqliteStore;
use super::queries::{number, record};
use crate::persistence::store::{
    EntryStore, RangeRemoval, Record, RecordPage, RecordRange, StoreFuture,
};

fn read_page(db: &Connection, range: &RecordRange) -> Result<RecordPage> {
    // SQLite would compile the statement again for each limit that is bound to it.
    let mut select = db.prepare_cached(if range.is_reversed {
        "SELECT name, data, due FROM akt_records
         WHERE kind = ? AND key = ? AND name >= ? AND name < ? ORDER BY name DESC"
    } else {
        "SELECT name, data, due FROM akt_records
         WHERE kind = ? AND key = ? AND name >= ? AND name < ? ORDER BY name"
    })?;
    let entity = &range.entity;
    let parameters = (&*entity.kind, &*entity.key, &*range.start, &*range.end);
    let rows = select.query_map(parameters, |row| record(entity, row))?;
    let size = |row: &Result<Record>| row.as_ref().map_or(0, |row| row.data.len());
    let records: Result<Vec<_>> = range.limit.take(rows, size).into_iter().collect();
    let mut page = RecordPage::new(records?, range.limit);

    let mut select =
        db.prepare_cached("SELECT epoch, sequence FROM akt_entities WHERE kind = ? AND key = ?")?;
    let mut rows = select.query((&*entity.kind, &*entity.key))?;
    if let Some(row) = rows.next()? {
        page.epoch = number(row, 0)?;
        page.sequence = number(row, 1)?;
    }
    Ok(page)
}

impl EntryStore for SqliteStore {
    fn range(&self, range: RecordRange) -> StoreFuture<'_, RecordPage> {
        self.read(move |db| {
            // Both queries must see the same snapshot.
            let db = db.unchecked_transaction()?;
            read_page(&db, &range)
        })
    }

    fn remove_ranges(&self, ranges: Vec<RangeRemoval>) -> StoreFuture<'_, ()> {
        self.write(move |db| {
            let mut delete = db.prepare_cached(
                "DELETE FROM akt_records WHERE kind = ? AND key = ? AND name >= ? AND name < ?
                 AND EXISTS (SELECT 1 FROM akt_records WHERE kind = ? AND key = ? AND name = ?)",
            )?;
            for range in &ranges {
                delete.execute((
                    &*range.entity.kind,
                    &*range.entity.key,
                    &*range.start,
                    &*range.end,
                    &*range.require.entity.kind,
                    &*range.require.entity.key,
                    &*range.require.name,
                ))?;
            }
            Ok(())
        })
    }
}
