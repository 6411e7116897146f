//! The embedded store's secondary indexes.
//!
//! A batch with index updates marks the indexes that it misses. Triggers do that for all other writers.

use bytes::Bytes;
use rusqlite::{Connection, OptionalExtension, Result};

use super::SqliteStore;
use super::queries::{bytes, number};
use crate::persistence::store::secondary::{Claim, may_claim};
use crate::persistence::store::{
    FillOutcome, FillValue, IndexChange, IndexFill, IndexId, IndexRow, IndexScan, IndexState,
    ScannedIndex, SecondaryIndexStore, StoreFuture, StoredIndex, Write, int,
};

const MARK_STALE: &str = "UPDATE akt_indexes SET state = 'stale' WHERE id = ? AND state <> 'stale'";
const SET_VALUE: &str = "REPLACE INTO akt_index_values VALUES (?, ?, ?, ?)";

/// A row of `akt_indexes`.
struct Definition {
    id: i64,
    stored: StoredIndex,
}

pub(super) fn has_tables(db: &Connection) -> Result<bool> {
    db.prepare_cached("SELECT 1 FROM sqlite_schema WHERE name = 'akt_indexes'")?
        .exists([])
}

fn definitions(db: &Connection, kind: &str) -> Result<Vec<Definition>> {
    let mut select = db.prepare_cached(
        "SELECT id, name, state, build, progress FROM akt_indexes WHERE kind = ? ORDER BY name",
    )?;
    let rows = select.query_map([kind], |row| {
        Ok(Definition {
            id: row.get(0)?,
            stored: StoredIndex {
                name: row.get::<_, String>(1)?.into(),
                state: IndexState::from_column(&row.get::<_, String>(2)?),
                build: number(row, 3)?,
                cursor: bytes(row, 4)?,
            },
        })
    })?;
    rows.collect()
}

fn find(db: &Connection, index: &IndexId) -> Result<Option<Definition>> {
    if !has_tables(db)? {
        return Ok(None);
    }
    let all = definitions(db, &index.kind)?;
    Ok(all
        .into_iter()
        .find(|found| found.stored.name == index.name))
}

fn is_complete(db: &Connection, claim: Claim<'_>) -> Result<bool> {
    db.prepare_cached(
        "SELECT 1 FROM akt_indexes WHERE kind = ? AND name = ? AND state = 'complete'",
    )?
    .exists((claim.kind, claim.name))
}

fn holder(db: &Connection, claim: Claim<'_>) -> Result<Option<Bytes>> {
    let mut select = db.prepare_cached(
        "SELECT key FROM akt_index_values INDEXED BY akt_index_values_order
         WHERE index_id = (SELECT id FROM akt_indexes WHERE kind = ? AND name = ?) AND value = ?",
    )?;
    select
        .query_row((claim.kind, claim.name, claim.value), |row| bytes(row, 0))
        .optional()
}

/// Updates the indexes for a transaction whose rows match. If a claim is refused, it changes
/// nothing and returns `false`.
pub(super) fn apply(db: &Connection, writes: &[Write]) -> Result<bool> {
    if !may_claim(
        writes,
        |claim| is_complete(db, claim),
        |claim| holder(db, claim),
    )? {
        return Ok(false);
    }
    for write in writes {
        for index in definitions(db, &write.entity.kind)? {
            match write.index_change(&index.stored.name) {
                None if write.changes_state() => {
                    db.prepare_cached(MARK_STALE)?.execute([index.id])?;
                }
                None | Some(IndexChange::Keep) => {}
                Some(change) => {
                    let value = change.value().map(|value| &**value);
                    db.prepare_cached(SET_VALUE)?.execute((
                        index.id,
                        &*write.entity.key,
                        int(write.sequence + 1),
                        value,
                    ))?;
                }
            }
        }
    }
    Ok(true)
}

/// One statement reads the state and the entries from one snapshot.
///
/// The index's ID must not be a parameter: SQLite compiles the statement again whenever it is bound to 1.
/// Without the first `INDEXED BY`, it sorts the whole range once someone has run `ANALYZE`.
fn page_query(is_reverse: bool) -> String {
    let order = if is_reverse { "DESC" } else { "ASC" };
    format!(
        "SELECT state, value, key FROM akt_indexes INDEXED BY sqlite_autoindex_akt_indexes_1
         LEFT JOIN akt_index_values INDEXED BY akt_index_values_order
         ON index_id = id AND (value, key) >= (?, ?) AND (value, key) < (?, ?) AND value IS NOT NULL
         WHERE kind = ? AND name = ? ORDER BY value {order}, key {order}"
    )
}

fn read_page(db: &Connection, scan: &IndexScan) -> Result<ScannedIndex> {
    let mut select = db.prepare_cached(&page_query(scan.is_reverse))?;
    let bounds = scan.bounds();
    let mut rows = select.query((
        &*bounds.start.value,
        &*bounds.start.key,
        &*bounds.end.value,
        &*bounds.end.key,
        &*scan.index.kind,
        &*scan.index.name,
    ))?;
    let mut page = ScannedIndex::default();
    while let Some(row) = rows.next()? {
        if page.rows.is_empty() {
            page.state = IndexState::from_column(&row.get::<_, String>(0)?);
        }
        // If no entry matches, the only row has no value.
        let value: Option<Vec<u8>> = row.get(1)?;
        let Some(value) = value.filter(|_| page.rows.len() < scan.limit) else {
            break;
        };
        page.rows.push(IndexRow {
            value: value.into(),
            key: bytes(row, 2)?,
        });
    }
    Ok(page)
}

fn fill_value(db: &Connection, id: i64, fill: &IndexFill, row: &FillValue) -> Result<FillOutcome> {
    let kind = &*fill.index.kind;
    let name = &*fill.index.name;
    let key = &*row.key;
    let sequence = int(row.sequence);
    let mut entity = db.prepare_cached(
        "SELECT 1 FROM akt_entities WHERE kind = ? AND key = ? AND epoch = ? AND sequence >= ?",
    )?;
    if !entity.exists((kind, key, int(row.epoch), sequence))? {
        return Ok(FillOutcome::Changed);
    }
    let mut newer = db.prepare_cached(
        "SELECT 1 FROM akt_index_values WHERE index_id = ? AND key = ? AND sequence > ?",
    )?;
    if newer.exists((id, key, sequence))? {
        return Ok(FillOutcome::Filled);
    }
    let other = match row.value.as_deref() {
        Some(value) if fill.is_unique => {
            holder(db, Claim { kind, name, value })?.filter(|key| *key != row.key)
        }
        _ => None,
    };
    let value = row.value.as_deref().filter(|_| other.is_none());
    db.prepare_cached(SET_VALUE)?
        .execute((id, key, sequence, value))?;
    Ok(other.map_or(FillOutcome::Filled, FillOutcome::Duplicate))
}

impl SecondaryIndexStore for SqliteStore {
    fn indexes<'a>(&'a self, kind: &'a str) -> StoreFuture<'a, Vec<StoredIndex>> {
        let kind = kind.to_owned();
        self.read(move |db| {
            if !has_tables(db)? {
                return Ok(Vec::new());
            }
            let all = definitions(db, &kind)?;
            Ok(all.into_iter().map(|index| index.stored).collect())
        })
    }

    fn scan_index(&self, scan: IndexScan) -> StoreFuture<'_, ScannedIndex> {
        self.read(move |db| match read_page(db, &scan) {
            Err(_) if !has_tables(db)? => Ok(ScannedIndex::default()),
            result => result,
        })
    }

    fn begin_build(&self, index: IndexId, build: u64) -> StoreFuture<'_, ()> {
        const BEGIN: &str = "
            INSERT INTO akt_indexes (kind, name, state, build, progress) VALUES (?1, ?2, 'building', ?3, x'')
            ON CONFLICT DO UPDATE SET state = 'building', build = ?3, progress = x''";
        self.write(move |db| {
            if !has_tables(db)? {
                db.execute_batch(include_str!("secondary.sql"))?;
            }
            db.execute(BEGIN, (&*index.kind, &*index.name, build.cast_signed()))
                .map(drop)
        })
    }

    fn fill_index(&self, fill: IndexFill) -> StoreFuture<'_, Option<Vec<FillOutcome>>> {
        const SAVE: &str = "
            UPDATE akt_indexes SET progress = ? WHERE id = ? AND build = ? AND progress = ? AND state = 'building'";
        self.write(move |db| {
            let Some(index) = find(db, &fill.index)? else {
                return Ok(None);
            };
            let build = fill.build.cast_signed();
            if db.execute(
                SAVE,
                (&*fill.cursor, index.id, build, &*fill.expected_cursor),
            )? == 0
            {
                return Ok(None);
            }
            let outcomes = fill
                .values
                .iter()
                .map(|row| fill_value(db, index.id, &fill, row));
            outcomes.collect::<Result<Vec<_>>>().map(Some)
        })
    }

    fn finish_build(&self, index: IndexId, build: u64, cursor: Bytes) -> StoreFuture<'_, bool> {
        const FINISH: &str = "
            UPDATE akt_indexes SET state = 'complete'
            WHERE kind = ? AND name = ? AND build = ? AND progress = ? AND state <> 'stale'";
        self.write(move |db| {
            let parameters = (&*index.kind, &*index.name, build.cast_signed(), &*cursor);
            Ok(has_tables(db)? && db.execute(FINISH, parameters)? > 0)
        })
    }

    fn drop_index(&self, index: IndexId, limit: usize) -> StoreFuture<'_, bool> {
        const DELETE: &str = "
            DELETE FROM akt_index_values
            WHERE index_id = ?1 AND key IN (SELECT key FROM akt_index_values WHERE index_id = ?1 LIMIT ?2)";
        self.write(move |db| {
            let Some(index) = find(db, &index)? else {
                return Ok(true);
            };
            let is_empty = db.execute(DELETE, (index.id, int(limit)))? < limit;
            let sql = if is_empty {
                "DELETE FROM akt_indexes WHERE id = ?"
            } else {
                MARK_STALE
            };
            db.execute(sql, [index.id])?;
            Ok(is_empty)
        })
    }
}

#[cfg(test)]
mod tests {
    use rusqlite::StatementStatus;

    use super::*;
    use crate::persistence::store::ValueRange;

    #[test]
    fn lookup_neither_sorts_nor_compiles_again() {
        let db = Connection::open_in_memory().unwrap();
        for sql in [
            "CREATE TABLE akt_entities (kind, key, state)",
            include_str!("secondary.sql"),
            "INSERT INTO akt_indexes VALUES (1, 'Room', 'slug', 'complete', 0, x'')",
            "INSERT INTO akt_index_values VALUES (1, x'01', 1, x'61'), (1, x'02', 1, x'61')",
        ] {
            db.execute_batch(sql).unwrap();
        }
        let values = ValueRange::Equal(Bytes::from_static(b"a"));
        let mut scan = IndexScan::new(IndexId::new("Room", "slug"), values, 1);
        for is_reverse in [false, true] {
            scan.is_reverse = is_reverse;
            assert_eq!(read_page(&db, &scan).unwrap().rows.len(), 1);
            let select = db.prepare_cached(&page_query(is_reverse)).unwrap();
            assert_eq!(select.get_status(StatementStatus::RePrepare), 0);
            assert_eq!(select.get_status(StatementStatus::Sort), 0);
        }
        db.execute_batch("ANALYZE").unwrap();
        read_page(&db, &scan).unwrap();
        let select = db.prepare_cached(&page_query(scan.is_reverse)).unwrap();
        assert_eq!(select.get_status(StatementStatus::Sort), 0);
    }
}
