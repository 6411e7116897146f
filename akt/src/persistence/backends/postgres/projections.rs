//! The PostgreSQL store's offsets, and the statements of projections.
//!
//! A write is a transaction under an advisory lock on the projection's name. Writes that only
//! advance offsets share the lock, so nodes commit their slices in parallel.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;

use bytes::{BufMut, BytesMut};
use futures_util::StreamExt;
use futures_util::stream::FuturesOrdered;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::{Format, FromSql, IsNull, ToSql, Type, to_sql_checked};
use tokio_postgres::{Error, Row};

use super::error::{caused_by, classify, describe};
use super::transaction::Transaction;
use super::upserts::{self, Step};
use super::{PostgresStore, bytes, dates, number, owners, range_columns};
use crate::actor::StoreError;
use crate::persistence::records::format::rejected;
use crate::persistence::store::projections::{SELECT_HISTORIES, TIMELINE_CHANGED};
use crate::persistence::store::sql_guard::{self, Dialect};
use crate::persistence::store::{
    ERASURE_RECORD, EntityHistory, History, Positions, ProjectionChange, ProjectionStore,
    ProjectionWrite, SaveOutcome, Statement, StoreFuture, StoredProjection, Value, int, manifest,
    positions, unavailable,
};

pub(super) type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// A failover or a physical restore changes the server's start time, and a logical restore the table's file.
const SELECT_TIMELINE: &str = "
    SELECT (extract(epoch FROM pg_postmaster_start_time()) * 1e6)::bigint
        # coalesce(pg_relation_filenode('akt_offsets')::bigint, 0)";

impl ProjectionStore for PostgresStore {
    fn heads<'a>(&'a self, kind: &'a str) -> StoreFuture<'a, Positions> {
        const SELECT: &str = "SELECT slice, position FROM akt_slices WHERE kind = $1";
        Box::pin(async move {
            let rows = self.readers.query(SELECT, &[&kind]).await?;
            let pairs = rows.iter().map(|row| (number(row, 0), number(row, 1)));
            Ok(positions(pairs))
        })
    }

    fn load<'a>(&'a self, name: Option<&'a str>) -> StoreFuture<'a, Vec<StoredProjection>> {
        const SELECT: &str = "
            SELECT name, kind, version, data, ARRAY (
                SELECT position FROM akt_offsets o
                WHERE (o.kind, o.projection) = (p.kind, p.name) ORDER BY slice
            ) FROM akt_projections p WHERE name = coalesce($1, name) ORDER BY name";
        Box::pin(async move {
            let rows = self.readers.query(SELECT, &[&name]).await?;
            Ok(rows.iter().map(projection).collect())
        })
    }

    fn timeline(&self) -> StoreFuture<'_, Option<u64>> {
        Box::pin(async move {
            let rows = self.readers.query(SELECT_TIMELINE, &[]).await?;
            Ok(rows.first().map(|row| number(row, 0)))
        })
    }

    fn save_on_timeline(
        &self,
        write: ProjectionWrite,
        timeline: Option<u64>,
    ) -> StoreFuture<'_, SaveOutcome> {
        Box::pin(async move {
            if let Some(refused) = sql_guard::find_refused(&write.statements, Dialect::Postgres) {
                return Ok(refused);
            }
            let mut connection = self.tables.acquire().await?;
            let saved = async {
                let transaction = if write.statements.is_empty() {
                    connection.begin("").await?
                } else {
                    connection.begin_for_user_sql().await?
                };
                let is_changed = change(&transaction, &write).await?;
                // The change has locked the table, so no restore can replace it after this check.
                if timeline.is_some() {
                    let rows = transaction.query(SELECT_TIMELINE, &[]).await?;
                    if rows.into_iter().next().map(|row| number(&row, 0)) != timeline {
                        transaction.rollback().await?;
                        return Ok(None);
                    }
                }
                let outcome = match is_changed {
                    true => execute_with_manifest(&transaction, &write.statements).await?,
                    false => SaveOutcome::Conflict,
                };
                if outcome != SaveOutcome::Committed {
                    transaction.rollback().await?;
                    return Ok(Some(outcome));
                }
                match transaction.commit().await {
                    Ok(()) => Ok(Some(outcome)),
                    Err(error) if write.statements.is_empty() => Err(error),
                    // A deferred constraint or trigger that fails aborts the transaction.
                    Err(error) => rejection(write.statements.len(), error).map(Some),
                }
            };
            let outcome = saved.await.map_err(classify)?;
            connection.release();
            outcome.ok_or_else(|| unavailable(TIMELINE_CHANGED))
        })
    }

    fn purge<'a>(
        &'a self,
        kind: &'a str,
        ignored: &'a [String],
        limit: usize,
    ) -> StoreFuture<'a, usize> {
        const DELETE: &str = concat!(
            "WITH found (relation, id) AS MATERIALIZED (
                SELECT e.relation, e.id FROM akt_slices s, LATERAL (
                    SELECT tableoid AS relation, ctid AS id FROM akt_events WHERE ",
            in_partial_index!("is_expired"),
            " AND (slice, kind) = (s.slice, s.kind) AND position <= coalesce((
                        SELECT min(position) FROM akt_offsets
                        WHERE (kind, slice) = (s.kind, s.slice) AND projection <> ALL ($3::text[])
                    ), s.position) OFFSET 0
                ) e, LATERAL (
                    SELECT FROM akt_events WHERE (tableoid, ctid) = (e.relation, e.id) FOR UPDATE SKIP LOCKED
                ) locked WHERE s.kind = $1 LIMIT $2
            ) DELETE FROM akt_events USING found WHERE (tableoid, ctid) = (relation, id) RETURNING true"
        );
        Box::pin(async move {
            let rows = self
                .readers
                .query(DELETE, &[&kind, &int(limit), &ignored])
                .await?;
            Ok(rows.len())
        })
    }

    fn histories<'a>(
        &'a self,
        kind: &'a str,
        from: &'a [u8],
        limit: usize,
    ) -> StoreFuture<'a, Vec<EntityHistory>> {
        Box::pin(async move {
            let entity = |row: Row| EntityHistory {
                key: bytes(&row, 0),
                history: History::from_code(number(&row, 1)),
            };
            let parameters: [&(dyn ToSql + Sync); _] = [&ERASURE_RECORD, &kind, &from, &int(limit)];
            self.readers
                .query_map(SELECT_HISTORIES, &parameters, entity)
                .await
        })
    }

    fn query(&self, statement: Statement) -> StoreFuture<'_, Vec<Vec<Value>>> {
        Box::pin(async move {
            sql_guard::check(statement.sql, Dialect::Postgres).map_err(rejected)?;
            let mut connection = self.tables.acquire().await?;
            let read = async {
                let transaction = connection.begin("READ ONLY").await?;
                match select(&transaction, &statement).await {
                    // A commit would keep the settings that a function has made for the session.
                    Ok(rows) => transaction.rollback().await.map(|()| rows),
                    Err(error) if leaves_connection_usable(&error) => {
                        transaction.rollback().await?;
                        Ok(Err(query_error(error)))
                    }
                    Err(error) => Err(error),
                }
            };
            let rows = read.await.map_err(query_error)?;
            connection.release();
            rows
        })
    }
}

fn projection(row: &Row) -> StoredProjection {
    let offsets = row.get::<_, Vec<i64>>(4).into_iter();
    StoredProjection {
        name: row.get(0),
        kind: row.get(1),
        version: number(row, 2),
        data: bytes(row, 3),
        offsets: positions((0..).zip(offsets.map(i64::cast_unsigned))),
    }
}

/// Returns `false` on a conflict.
async fn change(transaction: &Transaction<'_>, write: &ProjectionWrite) -> Result<bool, Error> {
    const LOCK: &str = "SELECT pg_advisory_xact_lock(hashtext('akt_projections'), hashtext($1))";
    const SHARE: &str =
        "SELECT pg_advisory_xact_lock_shared(hashtext('akt_projections'), hashtext($1))";
    const CREATE: &str = "
        WITH created AS (
            INSERT INTO akt_projections VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING
            RETURNING name, kind
        ) INSERT INTO akt_offsets SELECT kind, n - 1, name, position
        FROM created, unnest($5::bigint[]) WITH ORDINALITY w (position, n)";
    const UPDATE: &str = "
        WITH updated AS (
            UPDATE akt_projections SET version = version + 1, data = $4
            WHERE (name, kind, version) = ($1, $2, $3) RETURNING name
        ), rewound AS (
            UPDATE akt_offsets SET position = 0 FROM updated WHERE projection = name AND $5
        ) SELECT FROM updated";
    const ADVANCE: &str = "
        UPDATE akt_offsets o SET position = w.last
        FROM unnest($4::bigint[], $5::bigint[], $6::bigint[]) w (slice, after, last)
        WHERE (o.projection, o.kind, o.slice, o.position) = ($1, $2, w.slice, w.after)
            AND (SELECT version FROM akt_projections WHERE name = $1) = $3";
    const DELETE: &str = "
        WITH deleted AS (
            DELETE FROM akt_projections WHERE (name, kind, version) = ($1, $2, $3) RETURNING name
        ) DELETE FROM akt_offsets USING deleted WHERE projection = name";

    let ProjectionWrite { name, kind, .. } = write;
    let version = &int(write.version);
    // `ADVANCE` reads the version without locking its row. The advisory lock keeps an update from
    // committing between that read and this transaction's commit. It is taken in a statement of
    // its own, so that the next one's snapshot includes any update that it waited for.
    let is_shared = matches!(write.change, ProjectionChange::Advance(_));
    transaction
        .query(if is_shared { SHARE } else { LOCK }, &[name])
        .await?;
    Ok(match &write.change {
        ProjectionChange::Create { data, offsets } => {
            let data = &**data;
            let offsets = offsets.map(int).to_vec();
            transaction
                .execute(CREATE, &[name, kind, version, &data, &offsets])
                .await?
                > 0
        }
        ProjectionChange::Update { data, rewinds } => {
            let data = &**data;
            transaction
                .execute(UPDATE, &[name, kind, version, &data, rewinds])
                .await?
                > 0
        }
        ProjectionChange::Advance(ranges) => {
            let [slices, after, to] = &range_columns(ranges);
            let advanced = transaction
                .execute(ADVANCE, &[name, kind, version, slices, after, to])
                .await?;
            advanced == ranges.len() as u64
        }
        ProjectionChange::Delete => transaction.execute(DELETE, &[name, kind, version]).await? > 0,
    })
}

/// Runs a user's query. The inner error leaves the connection usable.
async fn select(
    transaction: &Transaction<'_>,
    statement: &Statement,
) -> Result<Result<Vec<Vec<Value>>, StoreError>, Error> {
    transaction.enter_user_path().await?;
    let client = transaction.client();
    let rows = if transaction.is_pooled() && !needs_types(statement) {
        client
            .query_typed(statement.sql, &untyped(statement))
            .await?
    } else {
        let prepared = client.prepare(statement.sql).await?;
        if let Err(reason) = statement.check_count(prepared.params().len()) {
            return Ok(Err(rejected(reason)));
        }
        client.query(&prepared, &bound(statement)).await?
    };
    Ok(rows.iter().map(values).collect())
}

/// Runs a write's statements. An update of the manifest does not see the user's settings, and neither will a backup.
async fn execute_with_manifest(
    transaction: &Transaction<'_>,
    statements: &[Statement],
) -> Result<SaveOutcome, Error> {
    let (of_user, update) = manifest::split_off_update(statements);
    let outcome = execute(transaction, of_user).await?;
    if outcome != SaveOutcome::Committed || update.is_empty() {
        return Ok(outcome);
    }

    // The user's deferred triggers need the user's settings.
    let deferred = transaction
        .client()
        .batch_execute("SET CONSTRAINTS ALL IMMEDIATE");
    if let Err(error) = deferred.await {
        return rejection(statements.len(), error);
    }
    transaction.restore_settings().await?;
    let mut outcome = execute(transaction, update).await?;
    if let SaveOutcome::Rejected { statement, .. } = &mut outcome {
        *statement += of_user.len();
    } else if update.iter().any(|it| it.sql == manifest::CREATE) {
        transaction
            .client()
            .batch_execute(&owners::transfer_new())
            .await?;
    }
    Ok(outcome)
}

/// Runs a projection's statements in order, without waiting for each result.
async fn execute(
    transaction: &Transaction<'_>,
    statements: &[Statement],
) -> Result<SaveOutcome, Error> {
    if statements.is_empty() {
        return Ok(SaveOutcome::Committed);
    }
    transaction.enter_user_path().await?;
    let client = transaction.client();
    if !transaction.is_pooled()
        && let Some(steps) = upserts::combine(statements)
    {
        client.batch_execute("SAVEPOINT akt_upserts").await?;
        if execute_prepared(transaction, &steps).await? == SaveOutcome::Committed {
            return Ok(SaveOutcome::Committed);
        }
        // Only separate statements show which one is at fault, if any is.
        client.batch_execute("ROLLBACK TO akt_upserts").await?;
    }

    // To prepare a statement that has a custom type, tokio-postgres prepares a lookup of its own,
    // and expects to find it in later transactions.
    if !transaction.is_pooled() || statements.iter().any(needs_types) {
        return execute_prepared(transaction, &upserts::separate(statements)).await;
    }
    let mut sent = FuturesOrdered::new();
    for (index, statement) in statements.iter().enumerate() {
        sent.push_back(async move {
            (
                index,
                client
                    .execute_typed(statement.sql, &untyped(statement))
                    .await,
            )
        });
    }
    while let Some((index, result)) = sent.next().await {
        if let Err(error) = result {
            return rejection(index, error);
        }
    }
    Ok(SaveOutcome::Committed)
}

/// Returns `true` if a value's encoding depends on its parameter's type: the text format of `BYTEA`
/// treats a backslash as an escape, and some [dates] are converted.
fn needs_types(statement: &Statement) -> bool {
    let mut texts = statement.parameters.iter().filter_map(Value::as_str);
    texts.any(|text| text.contains('\\') || dates::convert(text).is_some())
}

/// The statements are prepared anew each time, because a rebuild may have changed their tables.
/// A rejection has the index of its step.
async fn execute_prepared(
    transaction: &Transaction<'_>,
    steps: &[Step<'_>],
) -> Result<SaveOutcome, Error> {
    let client = transaction.client();
    let mut prepared = HashMap::new();
    let mut sent = FuturesOrdered::new();
    let mut rest = steps.iter().enumerate().peekable();
    while let Some(&(index, next)) = rest.peek() {
        // A statement may need a table that an earlier one creates, so those have finished by now.
        if let Entry::Vacant(entry) = prepared.entry(next.form()) {
            match next.prepare(client).await {
                Ok(statement) => drop(entry.insert(Arc::new(statement))),
                Err(error) => return rejection(index, error),
            }
        }
        while let Some(&(index, step)) = rest.peek()
            && let Some(prepared) = prepared.get(&step.form()).cloned()
        {
            if let Err(reason) = step.check(&prepared) {
                return Ok(SaveOutcome::Rejected {
                    statement: index,
                    reason,
                });
            }
            sent.push_back(async move { (index, step.execute(client, &prepared).await) });
            rest.next();
        }
        while let Some((index, result)) = sent.next().await {
            if let Err(error) = result {
                return rejection(index, error);
            }
        }
    }
    Ok(SaveOutcome::Committed)
}

fn rejection(statement: usize, error: Error) -> Result<SaveOutcome, Error> {
    match statement_fault(&error) {
        Some(reason) => Ok(SaveOutcome::Rejected { statement, reason }),
        None => Err(error),
    }
}

fn leaves_connection_usable(error: &Error) -> bool {
    statement_fault(error).is_some() || error.code() == Some(&SqlState::QUERY_CANCELED)
}

fn query_error(error: Error) -> StoreError {
    match statement_fault(&error) {
        Some(reason) => caused_by(rejected(reason), error),
        None => classify(error).unwritten(),
    }
}

/// Returns the message of an error that the statement caused, rather than the server's condition.
fn statement_fault(error: &Error) -> Option<String> {
    let reported = error.as_db_error()?;
    match reported.code().code() {
        // A query that writes. In `save`, a read-only server has already refused the offsets.
        // Or a statement that cannot run in a transaction, such as `VACUUM`.
        "25006" | "25001" => {}
        // An unprepared statement has too few values.
        "08P01" if reported.routine() == Some("exec_bind_message") => {}
        // A pooler's session has other prepared statements than this client expects.
        "26000" | "42P05" => return None,
        // The connection, a timeout, a deadlock, resources, locks, a shutdown, or the server itself.
        code if matches!(
            code.get(..2)?,
            "08" | "25" | "40" | "53" | "55" | "57" | "58" | "XX"
        ) =>
        {
            return None;
        }
        _ => {}
    }
    Some(reported.message().to_owned())
}

pub(super) fn bound(statement: &Statement) -> Vec<&(dyn ToSql + Sync)> {
    let parameters = statement.parameters.iter();
    parameters.map(|value| value as _).collect()
}

/// Leaves the types of the parameters to the server.
pub(super) fn untyped(statement: &Statement) -> Vec<(&(dyn ToSql + Sync), Type)> {
    let parameters = statement.parameters.iter();
    parameters
        .map(|value| (value as _, Type::UNKNOWN))
        .collect()
}

pub(super) fn values(row: &Row) -> Result<Vec<Value>, StoreError> {
    let value = |column| {
        row.try_get(column)
            .map_err(|error| rejected(describe(&error)))
    };
    (0..row.len()).map(value).collect()
}

/// Values are sent as text, which the server parses as whichever type it expects.
impl ToSql for Value {
    fn to_sql(&self, ty: &Type, out: &mut BytesMut) -> Result<IsNull, BoxError> {
        use std::fmt::Write;
        match self {
            Self::Null => return Ok(IsNull::Yes),
            Self::Integer(number) => write!(out, "{number}")?,
            Self::Real(number) => write!(out, "{number}")?,
            Self::Text(text) if dates::has_date(ty) => {
                out.put_slice(dates::convert(text).as_ref().unwrap_or(text).as_bytes());
            }
            Self::Text(text) => out.put_slice(text.as_bytes()),
            Self::Bytes(bytes) => out.put_slice(bytes),
        }
        Ok(IsNull::No)
    }

    fn accepts(_: &Type) -> bool {
        true
    }

    fn encode_format(&self, ty: &Type) -> Format {
        match (self, ty) {
            (Self::Bytes(_), _) | (_, &Type::BYTEA) => Format::Binary,
            _ => Format::Text,
        }
    }

    to_sql_checked!();
}

impl FromSql<'_> for Value {
    fn from_sql(ty: &Type, raw: &[u8]) -> Result<Self, BoxError> {
        Ok(match *ty {
            Type::BOOL => bool::from_sql(ty, raw)?.into(),
            Type::INT2 => i16::from_sql(ty, raw)?.into(),
            Type::INT4 => i32::from_sql(ty, raw)?.into(),
            Type::INT8 => i64::from_sql(ty, raw)?.into(),
            Type::FLOAT4 => f32::from_sql(ty, raw)?.into(),
            Type::FLOAT8 => f64::from_sql(ty, raw)?.into(),
            Type::BYTEA => raw.into(),
            _ if <String as FromSql<'_>>::accepts(ty) => String::from_sql(ty, raw)?.into(),
            _ => return Err(format!("cannot read type {ty}; cast it to BIGINT or TEXT").into()),
        })
    }

    fn from_sql_null(_: &Type) -> Result<Self, BoxError> {
        Ok(Self::Null)
    }

    fn accepts(_: &Type) -> bool {
        true
    }
}
