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

fn read_page(db: &Connection, scan: &IndexScan) -> Result<ScannedIndex> {
    // The state and the entries must come from one snapshot.
    let db = db.unchecked_transaction()?;
    let Some(index) = find(&db, &scan.index)? else {
        return Ok(ScannedIndex::default());
    };
    let order = if scan.is_reverse { "DESC" } else { "ASC" };
    let mut select = db.prepare_cached(&format!(
        "SELECT value, key FROM akt_index_values INDEXED BY akt_index_values_order
         WHERE index_id = ? AND (value, key) >= (?, ?) AND (value, key) < (?, ?) AND value IS NOT NULL
         ORDER BY value {order}, key {order}"
    ))?;
    let bounds = scan.bounds();
    let parameters = (
        index.id,
        &*bounds.start.value,
        &*bounds.start.key,
        &*bounds.end.value,
        &*bounds.end.key,
    );
    let rows = select.query_map(parameters, |row| {
        Ok(IndexRow {
            value: bytes(row, 0)?,
            key: bytes(row, 1)?,
        })
    })?;
    Ok(ScannedIndex {
        state: index.stored.state,
        rows: rows.take(scan.limit).collect::<Result<_>>()?,
    })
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
        self.read(move |db| read_page(db, &scan))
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
