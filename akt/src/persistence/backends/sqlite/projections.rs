//! The embedded store's offsets, and the statements of projections.

use std::sync::Arc;

use rusqlite::types::ValueRef;
use rusqlite::{Connection, ErrorCode, OptionalExtension, Result, Row};

use super::queries::{bytes, number};
use super::{SqliteStore, blocking, commit_failed, failed, session};
use crate::persistence::records::format::rejected;
use crate::persistence::store::projections::{SELECT_HISTORIES, TIMELINE_CHANGED};
use crate::persistence::store::sql_guard::{self, Dialect};
use crate::persistence::store::{
    ERASURE_RECORD, EntityHistory, History, Positions, ProjectionChange, ProjectionStore,
    ProjectionWrite, SLICES, SaveOutcome, Statement, StoreFuture, StoredProjection, Value, int,
    positions, unavailable,
};

impl ProjectionStore for SqliteStore {
    fn heads<'a>(&'a self, kind: &'a str) -> StoreFuture<'a, Positions> {
        const SELECT: &str = "SELECT slice, position FROM akt_slices WHERE kind = ?";
        let kind = kind.to_owned();
        self.read(move |db| read_positions(db, SELECT, [kind]))
    }

    fn load<'a>(&'a self, name: Option<&'a str>) -> StoreFuture<'a, Vec<StoredProjection>> {
        let name = name.map(str::to_owned);
        let timeline = Arc::clone(&self.timeline);
        self.read(move |db| {
            let snapshot = db.unchecked_transaction()?;
            // A runner reloads while it waits for a slow handler. That tells apart the restores and the
            // changes of the schema that happen meanwhile.
            timeline.observe(&snapshot)?;
            load(&snapshot, name.as_deref())
        })
    }

    fn timeline(&self) -> StoreFuture<'_, Option<u64>> {
        let timeline = Arc::clone(&self.timeline);
        self.read(move |db| timeline.observe(&db.unchecked_transaction()?).map(Some))
    }

    fn save_on_timeline(
        &self,
        write: ProjectionWrite,
        required: Option<u64>,
    ) -> StoreFuture<'_, SaveOutcome> {
        let timeline = Arc::clone(&self.timeline);
        blocking(&self.writer, move |writer| {
            if let Some(refused) = sql_guard::find_refused(&write.statements, Dialect::Sqlite) {
                return Ok(refused);
            }
            let transaction = writer.begin()?;
            let current = timeline.observe(&transaction).map_err(failed)?;
            if required.is_some_and(|required| required != current) {
                return Err(unavailable(TIMELINE_CHANGED));
            }
            let outcome = save(&transaction, &write).map_err(failed)?;
            if outcome != SaveOutcome::Committed {
                return Ok(outcome);
            }
            match transaction.commit() {
                Ok(()) => {}
                // Deferred foreign keys are checked before the commit record is written, and the
                // failed transaction is rolled back when it is dropped.
                Err(error) if error.sqlite_error_code() == Some(ErrorCode::ConstraintViolation) => {
                    return Ok(SaveOutcome::Rejected {
                        statement: write.statements.len(),
                        reason: error.to_string(),
                    });
                }
                Err(error) => return Err(commit_failed(error)),
            }
            writer.after_commit();
            Ok(outcome)
        })
    }

    fn purge<'a>(
        &'a self,
        kind: &'a str,
        ignored: &'a [String],
        limit: usize,
    ) -> StoreFuture<'a, usize> {
        let kind = kind.to_owned();
        let again = kind.clone();
        Box::pin(async move {
            // Polling must not take the write lock.
            let names = ignored.to_vec();
            let first = self.read(move |db| purgeable(db, &kind, &names, 1)).await?;
            if first.is_empty() {
                return Ok(0);
            }

            let names = ignored.to_vec();
            self.write(move |db| {
                let mut delete = db.prepare_cached("DELETE FROM akt_events WHERE rowid = ?")?;
                let rows = purgeable(db, &again, &names, limit)?;
                rows.into_iter().map(|row| delete.execute([row])).sum()
            })
            .await
        })
    }

    fn histories<'a>(
        &'a self,
        kind: &'a str,
        from: &'a [u8],
        limit: usize,
    ) -> StoreFuture<'a, Vec<EntityHistory>> {
        let kind = kind.to_owned();
        let from = from.to_vec();
        self.read(move |db| {
            let entity = |row: &Row<'_>| {
                Ok(EntityHistory {
                    key: bytes(row, 0)?,
                    history: History::from_code(number(row, 1)?),
                })
            };
            let mut select = db.prepare_cached(SELECT_HISTORIES)?;
            let entities = select.query_map((ERASURE_RECORD, kind, from, int(limit)), entity)?;
            entities.collect()
        })
    }

    fn query(&self, statement: Statement) -> StoreFuture<'_, Vec<Vec<Value>>> {
        blocking(&self.tables, move |db| {
            sql_guard::check(statement.sql, Dialect::Sqlite).map_err(rejected)?;
            // The pragmas that the check allows are harmless only in a transaction.
            let transaction = db.transaction().map_err(failed)?;
            run(&transaction, &statement)
                .map_err(failed)?
                .map_err(rejected)
        })
    }
}

fn read_positions(db: &Connection, sql: &str, key: impl rusqlite::Params) -> Result<Positions> {
    let mut select = db.prepare_cached(sql)?;
    let pairs = select.query_map(key, |row| Ok((number(row, 0)?, number(row, 1)?)))?;
    pairs.collect::<Result<Vec<_>>>().map(positions)
}

fn load(db: &Connection, name: Option<&str>) -> Result<Vec<StoredProjection>> {
    const OFFSETS: &str =
        "SELECT slice, position FROM akt_offsets WHERE kind = ? AND projection = ?";
    let mut select = db.prepare_cached(
        "SELECT name, kind, version, data FROM akt_projections
         WHERE name = coalesce(?, name) ORDER BY name",
    )?;
    let projection = |row: &Row<'_>| {
        let name: String = row.get(0)?;
        let kind: String = row.get(1)?;
        Ok(StoredProjection {
            offsets: read_positions(db, OFFSETS, (&*kind, &*name))?,
            name,
            kind,
            version: number(row, 2)?,
            data: bytes(row, 3)?,
        })
    };
    select.query_map([name], projection)?.collect()
}

fn save(db: &Connection, write: &ProjectionWrite) -> Result<SaveOutcome> {
    if !change(db, write)? {
        return Ok(SaveOutcome::Conflict);
    }
    for (index, statement) in write.statements.iter().enumerate() {
        if let Err(reason) = run(db, statement)? {
            return Ok(SaveOutcome::Rejected {
                statement: index,
                reason,
            });
        }
    }
    if !write.statements.is_empty() {
        session::drop_temporary_objects(db)?;
    }
    Ok(SaveOutcome::Committed)
}

/// Returns `false` on a conflict. The transaction holds the write lock from its start, so the
/// version cannot change between this check and the commit.
fn change(db: &Connection, write: &ProjectionWrite) -> Result<bool> {
    let ProjectionWrite { name, kind, .. } = write;
    let version = db
        .prepare_cached("SELECT version FROM akt_projections WHERE name = ?")?
        .query_row([name], |row| number(row, 0))
        .optional()?;
    let is_new = matches!(write.change, ProjectionChange::Create { .. });
    if version != (!is_new).then_some(write.version) {
        return Ok(false);
    }
    match &write.change {
        ProjectionChange::Create { data, offsets } => {
            let row = (name, kind, int(write.version), &**data);
            db.execute("INSERT INTO akt_projections VALUES (?, ?, ?, ?)", row)?;
            let mut insert = db.prepare("INSERT INTO akt_offsets VALUES (?, ?, ?, ?)")?;
            for (slice, position) in (0..SLICES).zip(**offsets) {
                insert.execute((kind, slice, name, int(position)))?;
            }
        }
        ProjectionChange::Update { data, rewinds } => {
            db.execute(
                "UPDATE akt_projections SET version = version + 1, data = ? WHERE name = ?",
                (&**data, name),
            )?;
            if *rewinds {
                db.execute(
                    "UPDATE akt_offsets SET position = 0 WHERE kind = ? AND projection = ?",
                    (kind, name),
                )?;
            }
        }
        ProjectionChange::Advance(ranges) => {
            let mut update = db.prepare_cached(
                "UPDATE akt_offsets SET position = ?
                 WHERE kind = ? AND slice = ? AND projection = ? AND position = ?",
            )?;
            for range in ranges {
                if update.execute((int(range.to), kind, range.slice, name, int(range.after)))? == 0
                {
                    return Ok(false);
                }
            }
        }
        ProjectionChange::Delete => {
            db.execute("DELETE FROM akt_projections WHERE name = ?", [name])?;
            db.execute("DELETE FROM akt_offsets WHERE projection = ?", [name])?;
        }
    }
    Ok(true)
}

/// Returns the row IDs of expired events that all projections but the `ignored` ones have read.
fn purgeable(db: &Connection, kind: &str, ignored: &[String], limit: usize) -> Result<Vec<i64>> {
    let mut offsets = db.prepare_cached(
        "SELECT projection, position FROM akt_offsets WHERE kind = ? AND slice = ?",
    )?;
    let mut select = db.prepare_cached(
        "SELECT rowid FROM akt_events INDEXED BY akt_events_expired
         WHERE is_expired AND slice = ? AND kind = ? AND position <= ? LIMIT ?",
    )?;
    let mut rows = Vec::new();
    for slice in 0..SLICES {
        let mut read = i64::MAX;
        for offset in offsets.query_map((kind, slice), |row| Ok((row.get(0)?, row.get(1)?)))? {
            let (projection, position): (String, i64) = offset?;
            if !ignored.contains(&projection) {
                read = read.min(position);
            }
        }
        let left = int(limit - rows.len());
        for row in select.query_map((slice, kind, read, left), |row| row.get(0))? {
            rows.push(row?);
        }
    }
    Ok(rows)
}

/// Runs a projection's statement. The inner error is the statement's fault, not the database's.
pub(super) fn run(
    db: &Connection,
    statement: &Statement,
) -> Result<Result<Vec<Vec<Value>>, String>> {
    use ErrorCode::{
        CannotOpen, DatabaseBusy, DatabaseCorrupt, DatabaseLocked, DiskFull, OutOfMemory,
        SystemIoFailure,
    };
    try_run(db, statement).or_else(|error| match error.sqlite_error_code() {
        Some(
            CannotOpen | DatabaseBusy | DatabaseCorrupt | DatabaseLocked | DiskFull | OutOfMemory
            | SystemIoFailure,
        ) => Err(error),
        _ => Ok(Err(error.to_string())),
    })
}

fn try_run(db: &Connection, statement: &Statement) -> Result<Result<Vec<Vec<Value>>, String>> {
    let mut prepared = db.prepare_cached(statement.sql)?;
    if let Err(reason) = statement.check_count(prepared.parameter_count()) {
        return Ok(Err(reason));
    }
    // SQLite treats `$2` as a name, and numbers the names in the order of their first use.
    for index in 1..=prepared.parameter_count() {
        let name = prepared.parameter_name(index).unwrap_or("?");
        let value = name
            .strip_prefix('$')
            .and_then(|digits| digits.parse::<usize>().ok()?.checked_sub(1))
            .and_then(|at| statement.parameters.get(at));
        match value {
            Some(Value::Null) => prepared.raw_bind_parameter(index, None::<i64>),
            Some(Value::Integer(number)) => prepared.raw_bind_parameter(index, *number),
            Some(Value::Real(number)) => prepared.raw_bind_parameter(index, *number),
            Some(Value::Text(text)) => prepared.raw_bind_parameter(index, text.as_str()),
            Some(Value::Bytes(bytes)) => prepared.raw_bind_parameter(index, bytes.as_slice()),
            None => return Ok(Err(format!("invalid parameter {name}; use $1, $2, …"))),
        }?;
    }
    let values = |row: &Row<'_>| -> Result<Vec<Value>> {
        let columns = 0..row.as_ref().column_count();
        columns
            .map(|column| row.get_ref(column).map(value))
            .collect()
    };
    let rows = prepared.raw_query().mapped(values);
    rows.collect::<Result<_>>().map(Ok)
}

pub(super) fn value(value: ValueRef<'_>) -> Value {
    match value {
        ValueRef::Null => Value::Null,
        ValueRef::Integer(number) => number.into(),
        ValueRef::Real(number) => number.into(),
        ValueRef::Text(text) => String::from_utf8_lossy(text).into_owned().into(),
        ValueRef::Blob(bytes) => bytes.into(),
    }
}
