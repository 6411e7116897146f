//! The SQL statements of the embedded store.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use rusqlite::{Connection, OptionalExtension, Result, Row};

use super::secondary;
use crate::base::limits::STORE_BATCH_BYTES;
use crate::persistence::store::{
    Activation, Claimed, EntityId, Event, PageLimit, Record, SliceRange, Snapshot, Write,
    WriteOutcome, int,
};

pub(super) fn number(row: &Row<'_>, column: usize) -> Result<u64> {
    row.get(column).map(i64::cast_unsigned)
}

pub(super) fn bytes(row: &Row<'_>, column: usize) -> Result<Bytes> {
    row.get::<_, Vec<u8>>(column).map(Bytes::from)
}

pub(super) fn record(entity: &EntityId, row: &Row<'_>) -> Result<Record> {
    Ok(Record {
        entity: entity.clone(),
        name: bytes(row, 0)?,
        data: bytes(row, 1)?,
        due: row.get::<_, Option<i64>>(2)?.map(i64::cast_unsigned),
    })
}

fn event(kind: &Arc<str>, row: &Row<'_>) -> Result<Event> {
    Ok(Event {
        entity: EntityId::new(Arc::clone(kind), bytes(row, 0)?),
        number: number(row, 1)?,
        position: number(row, 2)?,
        time: number(row, 3)?,
        data: bytes(row, 4)?,
    })
}

/// Reads the columns `epoch`, `sequence`, `last_event`, `state_event` and `state`.
pub(super) fn activation(row: &Row<'_>) -> Result<Activation> {
    let state = row.get::<_, Option<Vec<u8>>>(4)?.map(Bytes::from);
    Ok(Activation {
        epoch: number(row, 0)?,
        sequence: number(row, 1)?,
        last_event: number(row, 2)?,
        snapshot: Snapshot {
            state,
            event: number(row, 3)?,
        },
        records: Vec::new(),
    })
}

pub(super) fn activate(db: &Connection, entity: &EntityId) -> Result<Activation> {
    let id = (&*entity.kind, &*entity.key);
    // `RETURNING` would create a temporary table for each row, which costs more than a query.
    let mut raise = db.prepare_cached(
        "INSERT INTO akt_entities (kind, key, epoch) VALUES (?1, ?2, 1 + coalesce((
             SELECT last_event FROM akt_entities WHERE kind = 'akt.sweep' AND key = CAST(?1 AS BLOB)
         ), 0)) ON CONFLICT DO UPDATE SET epoch = epoch + 1",
    )?;
    raise.execute(id)?;
    let mut select = db.prepare_cached(
        "SELECT epoch, sequence, last_event, state_event, state FROM akt_entities
         WHERE kind = ? AND key = ?",
    )?;
    let mut activation = select.query_row(id, activation)?;
    // The bound is `ENTRY_PREFIX`.
    let mut records = db.prepare_cached(
        "SELECT name, data, due FROM akt_records
         WHERE kind = ? AND key = ? AND name < x'fe' AND due IS NULL",
    )?;
    activation.records = records
        .query_map(id, |row| record(entity, row))?
        .collect::<Result<_>>()?;
    Ok(activation)
}

fn has_index_updates(writes: &[Write]) -> bool {
    writes.iter().any(|write| !write.indexes.is_empty())
}

pub(super) fn commit(db: &Connection, writes: Vec<Write>) -> Result<Vec<WriteOutcome>> {
    if has_index_updates(&writes) {
        return commit_transactions(db, writes.into_iter().map(|write| vec![write]).collect());
    }
    write_entities(db, &writes, false)
}

/// Unless the caller `checks_indexes`, a trigger makes the indexes of each changed entity stale.
fn write_entities(
    db: &Connection,
    writes: &[Write],
    checks_indexes: bool,
) -> Result<Vec<WriteOutcome>> {
    let checked = if checks_indexes {
        "checked_sequence = sequence + 1,"
    } else {
        ""
    };
    let mut update = db.prepare_cached(&format!(
        "UPDATE akt_entities SET sequence = sequence + 1, last_event = ?5, {checked}
             state_event = coalesce(?6, state_event), state = iif(?6 IS NULL, state, ?7),
             summary = coalesce(?8, summary)
         WHERE kind = ?1 AND key = ?2 AND epoch = ?3 AND sequence = ?4"
    ))?;
    let mut outcomes = Vec::new();
    let mut slices = BTreeMap::<_, Vec<_>>::new();
    for write in writes {
        if !has_required_records(db, write)? {
            outcomes.push(WriteOutcome::Conflict);
            continue;
        }
        let snapshot = write.snapshot.as_ref();
        let updated = update.execute((
            &*write.entity.kind,
            &*write.entity.key,
            int(write.epoch),
            int(write.sequence),
            int(write.last_event),
            snapshot.map(|snapshot| int(snapshot.event)),
            snapshot.and_then(|snapshot| snapshot.state.as_deref()),
            write.summary.as_deref(),
        ))?;
        if updated == 0 {
            outcomes.push(WriteOutcome::Conflict);
            continue;
        }
        outcomes.push(WriteOutcome::Committed);
        write_records(db, write)?;
        if !write.events.is_empty() || write.delete_events_to > 0 {
            let slice = (write.entity.slice(), &*write.entity.kind);
            slices.entry(slice).or_default().push(write);
        }
    }
    for ((slice, kind), writes) in slices {
        write_events(db, kind, slice, &writes)?;
    }
    Ok(outcomes)
}

/// The caller holds the write lock, so a row that matches here also matches in `write_entities`.
pub(super) fn commit_transactions(
    db: &Connection,
    transactions: Vec<Vec<Write>>,
) -> Result<Vec<WriteOutcome>> {
    let mut select = db.prepare_cached(
        "SELECT 1 FROM akt_entities WHERE kind = ? AND key = ? AND epoch = ? AND sequence = ?",
    )?;
    let mut outcomes = Vec::new();
    let mut accepted = Vec::new();
    let checks_indexes =
        transactions.iter().any(|writes| has_index_updates(writes)) && secondary::has_tables(db)?;
    for writes in transactions {
        let mut all_match = true;
        for write in &writes {
            let EntityId { kind, key } = &write.entity;
            all_match &= select.exists((&**kind, &**key, int(write.epoch), int(write.sequence)))?;
            all_match &= has_required_records(db, write)?;
            // Without the tables, no index is complete.
            all_match &= checks_indexes || write.unique_claims().next().is_none();
        }
        if all_match && (!checks_indexes || secondary::apply(db, &writes)?) {
            accepted.extend(writes);
            outcomes.push(WriteOutcome::Committed);
        } else {
            outcomes.push(WriteOutcome::Conflict);
        }
    }
    write_entities(db, &accepted, checks_indexes)?;
    Ok(outcomes)
}

fn has_required_records(db: &Connection, write: &Write) -> Result<bool> {
    if write.required_records().next().is_none() {
        return Ok(true);
    }
    let mut select =
        db.prepare_cached("SELECT 1 FROM akt_records WHERE kind = ? AND key = ? AND name = ?")?;
    for (owner, name) in write.required_records() {
        if !select.exists((&*owner.kind, &*owner.key, &**name))? {
            return Ok(false);
        }
    }
    Ok(true)
}

fn write_events(db: &Connection, kind: &str, slice: u16, writes: &[&Write]) -> Result<()> {
    let mut last =
        db.prepare_cached("SELECT position FROM akt_slices WHERE kind = ? AND slice = ?")?;
    let mut position: i64 = last
        .query_row((kind, slice), |row| row.get(0))
        .optional()?
        .unwrap_or(0);
    let mut insert =
        db.prepare_cached("INSERT INTO akt_events VALUES (?, ?, ?, ?, ?, ?, FALSE, ?)")?;
    for write in writes {
        let key = &*write.entity.key;
        for (number, data) in write.numbered_events() {
            position += 1;
            insert.execute((
                kind,
                key,
                int(number),
                slice,
                position,
                int(write.time),
                &**data,
            ))?;
        }
        if write.delete_events_to > 0 {
            delete_events(db, write, read_by_all(db, kind, slice)?)?;
        }
    }
    db.prepare_cached("REPLACE INTO akt_slices VALUES (?, ?, ?)")?
        .execute((kind, slice, position))?;
    Ok(())
}

/// Returns the position up to which all projections have read a slice.
fn read_by_all(db: &Connection, kind: &str, slice: u16) -> Result<i64> {
    let lowest: Option<i64> = db
        .prepare_cached("SELECT min(position) FROM akt_offsets WHERE kind = ? AND slice = ?")?
        .query_row((kind, slice), |row| row.get(0))?;
    Ok(lowest.unwrap_or(i64::MAX))
}

/// Deletes the events up to position `read`, and lets the later ones expire.
fn delete_events(db: &Connection, write: &Write, read: i64) -> Result<()> {
    // Starting after the last expired event keeps a projection's backlog from slowing writes.
    let mut select = db.prepare_cached(
        "SELECT rowid, position FROM akt_events
         WHERE kind = ?1 AND key = ?2 AND number <= ?3 AND number > coalesce((
             SELECT number FROM akt_events
             WHERE kind = ?1 AND key = ?2 AND number <= ?3 AND is_expired = TRUE
             ORDER BY number DESC LIMIT 1
         ), 0)",
    )?;
    let kind = &*write.entity.kind;
    let key = &*write.entity.key;
    let rows = select.query_map((kind, key, int(write.delete_events_to)), |row| {
        row.try_into()
    })?;
    for (row, position) in rows.collect::<Result<Vec<(i64, i64)>>>()? {
        let sql = if position <= read {
            "DELETE FROM akt_events WHERE rowid = ?"
        } else {
            "UPDATE akt_events SET is_expired = TRUE WHERE rowid = ?"
        };
        db.prepare_cached(sql)?.execute([row])?;
    }
    Ok(())
}

fn write_records(db: &Connection, write: &Write) -> Result<()> {
    for name in &write.delete {
        db.prepare_cached("DELETE FROM akt_records WHERE kind = ? AND key = ? AND name = ?")?
            .execute((&*write.entity.kind, &*write.entity.key, &**name))?;
    }
    for record in &write.put {
        let Record {
            entity,
            name,
            data,
            due,
        } = record;
        let due = due.map(int);
        let wake = write.wake_time(record).map(int);
        db.prepare_cached("REPLACE INTO akt_records VALUES (?, ?, ?, ?, ?, ?)")?
            .execute((&*entity.kind, &*entity.key, &**name, due, wake, &**data))?;
    }
    Ok(())
}

pub(super) fn events(
    db: &Connection,
    entity: &EntityId,
    after: u64,
    limit: PageLimit,
) -> Result<Vec<Event>> {
    let mut select = db.prepare_cached(
        "SELECT key, number, position, time, data FROM akt_events
         WHERE kind = ? AND key = ? AND number > ? AND NOT is_expired ORDER BY number LIMIT ?",
    )?;
    let parameters = (&*entity.kind, &*entity.key, int(after), int(limit.count));
    let rows = select.query_map(parameters, |row| event(&entity.kind, row))?;
    let size = |row: &Result<Event>| row.as_ref().map_or(0, |row| row.data.len());
    limit.take(rows, size).into_iter().collect()
}

pub(super) fn slice_events(
    db: &Connection,
    kind: &Arc<str>,
    ranges: &[SliceRange],
    limit: usize,
) -> Result<Vec<Event>> {
    // Without a transaction, each range would lock and unlock the file.
    let db = db.unchecked_transaction()?;
    let mut select = db.prepare_cached(
        "SELECT key, number, position, time, data FROM akt_events
         WHERE slice = ? AND kind = ? AND position > ? AND position <= ? ORDER BY position",
    )?;
    let mut events = Vec::new();
    let mut bytes = 0;
    for range in ranges {
        let parameters = (range.slice, &**kind, int(range.after), int(range.to));
        for found in select
            .query_map(parameters, |row| event(kind, row))?
            .take(limit)
        {
            if bytes >= STORE_BATCH_BYTES {
                return Ok(events);
            }
            let found = found?;
            bytes += found.data.len();
            events.push(found);
        }
    }
    Ok(events)
}

pub(super) fn due(
    db: &Connection,
    entity: &EntityId,
    now: u64,
    limit: usize,
) -> Result<Vec<Record>> {
    let mut select = db.prepare_cached(
        "SELECT name, data, due FROM akt_records INDEXED BY akt_records_due
         WHERE kind = ? AND key = ? AND due <= ? ORDER BY name LIMIT ?",
    )?;
    let parameters = (&*entity.kind, &*entity.key, int(now), int(limit));
    select
        .query_map(parameters, |row| record(entity, row))?
        .collect()
}

pub(super) fn next_wake(db: &Connection, kind: &str) -> Result<Option<u64>> {
    let mut select = db.prepare_cached(
        "SELECT wake FROM akt_records INDEXED BY akt_records_wake
         WHERE kind = ? AND wake IS NOT NULL ORDER BY wake LIMIT 1",
    )?;
    select.query_row([kind], |row| number(row, 0)).optional()
}

pub(super) fn claim(
    db: &Connection,
    kind: &str,
    now: u64,
    until: u64,
    limit: usize,
) -> Result<Claimed> {
    let mut update = db.prepare_cached(
        "UPDATE akt_records SET wake = ? WHERE rowid IN (
             SELECT rowid FROM akt_records INDEXED BY akt_records_wake
             WHERE kind = ? AND wake <= ? ORDER BY wake LIMIT ?
         ) RETURNING key",
    )?;
    let keys = update.query_map((int(until), kind, int(now), int(limit)), |row| {
        bytes(row, 0)
    })?;
    Ok(Claimed {
        keys: keys.collect::<Result<_>>()?,
        next: next_wake(db, kind)?,
    })
}
