//! The SQL statements of the embedded store.

use std::collections::BTreeMap;

use bytes::Bytes;
use rusqlite::{Connection, OptionalExtension, Result, Row};

use crate::persistence::store::{
    Activation, Claimed, EntityId, Event, Record, Snapshot, Write, WriteOutcome, int,
};

fn number(row: &Row<'_>, column: usize) -> Result<u64> {
    row.get(column).map(i64::cast_unsigned)
}

fn bytes(row: &Row<'_>, column: usize) -> Result<Bytes> {
    row.get::<_, Vec<u8>>(column).map(Bytes::from)
}

fn record(entity: &EntityId, row: &Row<'_>) -> Result<Record> {
    Ok(Record {
        entity: entity.clone(),
        name: bytes(row, 0)?,
        data: bytes(row, 1)?,
        due: row.get::<_, Option<i64>>(2)?.map(i64::cast_unsigned),
    })
}

fn event(row: &Row<'_>) -> Result<Event> {
    Ok(Event {
        entity: EntityId::new(row.get::<_, String>(0)?, bytes(row, 1)?),
        number: number(row, 2)?,
        position: number(row, 3)?,
        time: number(row, 4)?,
        data: bytes(row, 5)?,
    })
}

/// Returns the schema version and the store's ID, or zeros for a new database.
pub(super) fn meta(db: &Connection) -> Result<(i64, i64)> {
    if !db
        .prepare("SELECT 1 FROM sqlite_schema WHERE name = 'akt_meta'")?
        .exists([])?
    {
        return Ok((0, 0));
    }
    db.query_row("SELECT version, id FROM akt_meta", [], |row| row.try_into())
}

pub(super) fn activate(db: &Connection, entity: &EntityId) -> Result<Activation> {
    let id = (&*entity.kind, &*entity.key);
    let mut raise = db.prepare_cached(
        "INSERT INTO akt_entities (kind, key) VALUES (?, ?)
         ON CONFLICT DO UPDATE SET epoch = epoch + 1
         RETURNING epoch, sequence, last_event, state_event, state",
    )?;
    let mut activation = raise.query_row(id, |row| {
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
    })?;
    let mut records = db.prepare_cached(
        "SELECT name, data, due FROM akt_records WHERE kind = ? AND key = ? AND due IS NULL",
    )?;
    activation.records = records
        .query_map(id, |row| record(entity, row))?
        .collect::<Result<_>>()?;
    Ok(activation)
}

pub(super) fn commit(db: &Connection, writes: &[Write]) -> Result<Vec<WriteOutcome>> {
    let mut update = db.prepare_cached(
        "UPDATE akt_entities SET sequence = sequence + 1, last_event = ?5,
             state_event = coalesce(?6, state_event), state = iif(?6 IS NULL, state, ?7)
         WHERE kind = ?1 AND key = ?2 AND epoch = ?3 AND sequence = ?4",
    )?;
    let (mut outcomes, mut slices) = (Vec::new(), BTreeMap::<_, Vec<_>>::new());
    for write in writes {
        let snapshot = write.snapshot.as_ref();
        let updated = update.execute((
            &*write.entity.kind,
            &*write.entity.key,
            int(write.epoch),
            int(write.sequence),
            int(write.last_event),
            snapshot.map(|snapshot| int(snapshot.event)),
            snapshot.and_then(|snapshot| snapshot.state.as_deref()),
        ))?;
        if updated == 0 {
            outcomes.push(WriteOutcome::Conflict);
            continue;
        }
        outcomes.push(WriteOutcome::Committed);
        write_records(db, write)?;
        if !write.events.is_empty() || write.delete_events_to > 0 {
            slices.entry(write.entity.slice()).or_default().push(write);
        }
    }
    for (slice, writes) in slices {
        write_events(db, slice, &writes)?;
    }
    Ok(outcomes)
}

fn write_events(db: &Connection, slice: u16, writes: &[&Write]) -> Result<()> {
    let mut last = db.prepare_cached("SELECT position FROM akt_slices WHERE slice = ?")?;
    let mut position: i64 = last
        .query_row([slice], |row| row.get(0))
        .optional()?
        .unwrap_or(0);
    let mut insert = db.prepare_cached("INSERT INTO akt_events VALUES (?, ?, ?, ?, ?, ?, ?)")?;
    for write in writes {
        let (kind, key) = (&*write.entity.kind, &*write.entity.key);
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
            db.prepare_cached("DELETE FROM akt_events WHERE kind = ? AND key = ? AND number <= ?")?
                .execute((kind, key, int(write.delete_events_to)))?;
        }
    }
    db.prepare_cached("REPLACE INTO akt_slices VALUES (?, ?)")?
        .execute((slice, position))?;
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
        let (due, wake) = (due.map(int), write.wake_time(record).map(int));
        db.prepare_cached("REPLACE INTO akt_records VALUES (?, ?, ?, ?, ?, ?)")?
            .execute((&*entity.kind, &*entity.key, &**name, due, wake, &**data))?;
    }
    Ok(())
}

pub(super) fn events(
    db: &Connection,
    entity: &EntityId,
    after: u64,
    limit: usize,
) -> Result<Vec<Event>> {
    let mut select = db.prepare_cached(
        "SELECT kind, key, number, position, time, data FROM akt_events
         WHERE kind = ? AND key = ? AND number > ? ORDER BY number LIMIT ?",
    )?;
    select
        .query_map((&*entity.kind, &*entity.key, int(after), int(limit)), event)?
        .collect()
}

pub(super) fn slice_events(
    db: &Connection,
    slice: u16,
    after: u64,
    limit: usize,
) -> Result<Vec<Event>> {
    let mut select = db.prepare_cached(
        "SELECT kind, key, number, position, time, data FROM akt_events
         WHERE slice = ? AND position > ? ORDER BY position LIMIT ?",
    )?;
    select
        .query_map((slice, int(after), int(limit)), event)?
        .collect()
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
