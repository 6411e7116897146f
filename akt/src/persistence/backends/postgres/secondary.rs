//! The PostgreSQL store's secondary indexes.
//!
//! A commit that can use the tables marks the indexes that it misses, once for its batch. A trigger does
//! that for all other writers. Both hold a `ROW EXCLUSIVE` lock on `akt_indexes` from before they read it,
//! so a build can wait for the writers that have not seen it begin.
//!
//! A unique constraint would fail a whole batch. Instead, a commit takes an advisory lock for each value
//! that it claims, and then looks for its holder. These locks are taken in order, and before any row lock.
//! A build needs none of them, because claims are refused until it has finished.

use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use tokio_postgres::Row;
use tokio_postgres::types::ToSql;

use super::maintenance::Conflicts;
use super::migrate::alter;
use super::objects::explain;
use super::pool::Pool;
use super::{PostgresStore, SCHEMA, bytes, number};
use crate::actor::StoreError;
use crate::persistence::store::{
    FillOutcome, IndexFill, IndexId, IndexRow, IndexScan, IndexState, ScannedIndex,
    SecondaryIndexStore, StoreFuture, StoredIndex, int,
};

/// Whether the tables of indexes are known to exist, and the role may write to them.
#[derive(Default)]
pub(super) struct IndexTables(AtomicBool);

impl IndexTables {
    pub(super) fn are_known(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    /// Asks the server unless the tables are known, since another node may have created them.
    pub(super) async fn find(&self, pool: &Pool) -> Result<bool, StoreError> {
        const SELECT: &str = "
            SELECT FROM unnest(ARRAY['akt_indexes', 'akt_index_values']) name,
                unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']) privilege
            HAVING every(has_table_privilege(to_regclass(name), privilege))";
        if self.are_known() {
            return Ok(true);
        }
        let rows = pool
            .query(SELECT, &[])
            .await
            .map_err(StoreError::unwritten)?;
        self.0.store(!rows.is_empty(), Ordering::Relaxed);
        Ok(!rows.is_empty())
    }

    /// Returns `true` if `error` reports a missing table, function or privilege, as after a restore.
    pub(super) async fn forget_after(
        &self,
        pool: &Pool,
        error: &StoreError,
    ) -> Result<bool, StoreError> {
        let is_missing = matches!(error.sqlstate(), Some("42P01" | "42883" | "42501"));
        if is_missing {
            // Commits rely on the triggers from now on.
            let checked = Box::pin(invalidate_if_damaged(pool)).await;
            checked.map_err(StoreError::unwritten)?;
            self.0.store(false, Ordering::Relaxed);
        }
        Ok(is_missing)
    }
}

/// Has a row for each table, function and trigger of `secondary.sql`, which tells whether it is in place.
const OBJECTS: &str = "(
    SELECT to_regclass(unnest(ARRAY['akt_indexes', 'akt_index_values'])) IS NOT NULL
    UNION ALL SELECT EXISTS (SELECT FROM pg_proc WHERE proname = wanted AND pg_function_is_visible(oid))
    FROM unnest('{akt_claim_values, akt_begin_build, akt_fill_index, akt_drop_index}'::name[]) wanted
    UNION ALL SELECT EXISTS (
        SELECT FROM pg_trigger WHERE (tgrelid, tgname) = (to_regclass('akt_entities'), wanted) AND tgenabled IN ('O', 'A')
    ) FROM unnest('{akt_entity_updated, akt_entity_imported, akt_entity_removed}'::name[]) wanted
) objects (is_present)";

/// Beginning a build and deleting an index wait for all writers.
const WRITERS: Conflicts<'static> = Conflicts::Writers(&["akt_indexes"]);

/// Returns `true` if the database has only some of the objects of indexes.
pub(super) async fn is_damaged(pool: &Pool) -> Result<bool, StoreError> {
    let select =
        format!("SELECT FROM {OBJECTS} HAVING bool_or(is_present) AND NOT every(is_present)");
    pool.has_rows(&select).await
}

/// Makes all indexes stale if they may have missed writes. The next build repairs the objects.
pub(super) async fn invalidate_if_damaged(pool: &Pool) -> Result<(), StoreError> {
    const HAS_TABLE: &str = "SELECT WHERE to_regclass('akt_indexes') IS NOT NULL";
    const UPDATE: &str =
        "UPDATE akt_indexes SET state = 'stale' WHERE state <> 'stale' RETURNING id";
    if is_damaged(pool).await? && pool.has_rows(HAS_TABLE).await? {
        let updated = pool.has_rows(UPDATE).await;
        if updated
            .map_err(|error| explain(error, "invalidate indexes that lack a function or trigger"))?
        {
            tracing::warn!(
                "a table, function or trigger of indexes is missing or disabled; all indexes will be rebuilt"
            );
        }
    }
    Ok(())
}

/// Creates or repairs the objects of indexes, unless all are in place.
pub(super) async fn install(pool: &Pool) -> Result<(), StoreError> {
    let is_complete = format!("SELECT FROM {OBJECTS} HAVING every(is_present)");
    if pool.has_rows(&is_complete).await? {
        return Ok(());
    }
    let conflicts = if is_damaged(pool).await? {
        Conflicts::Users(&["akt_entities", "akt_indexes", "akt_index_values"])
    } else {
        Conflicts::Writers(&["akt_entities"])
    };
    // Another node may have been first. The lock keeps commits from deadlocking with the script.
    let script = format!(
        "DO $install$ BEGIN IF NOT EXISTS ({is_complete}) THEN
            LOCK akt_entities IN SHARE ROW EXCLUSIVE MODE;
            {}
        END IF; END $install$",
        include_str!("secondary.sql")
    );
    let installed = alter(pool, SCHEMA.meta, conflicts, &script).await;
    installed.map_err(|error| {
        explain(
            error,
            "create the tables, functions and triggers of indexes",
        )
    })
}

impl PostgresStore {
    /// Returns no rows if the tables are missing. A statement that takes locks names its `conflicts`.
    async fn query_indexes(
        &self,
        conflicts: Option<Conflicts<'_>>,
        sql: &str,
        parameters: &[&(dyn ToSql + Sync)],
    ) -> Result<Vec<Row>, StoreError> {
        let pool = &self.readers;
        let tables = &pool.database.index_tables;
        if !tables.find(pool).await? {
            return Ok(Vec::new());
        }
        let result = match conflicts {
            Some(conflicts) => {
                conflicts
                    .run(pool, || pool.query_once(sql, parameters))
                    .await
            }
            None => pool.query(sql, parameters).await,
        };
        match result {
            Err(error) if tables.forget_after(pool, &error).await? => Ok(Vec::new()),
            result => result,
        }
    }
}

fn fill_outcomes(row: &Row) -> Option<Vec<FillOutcome>> {
    let changed = row.get::<_, Option<Vec<bool>>>(0)?;
    let holders = row.get::<_, Vec<Option<Vec<u8>>>>(1);
    let outcomes = changed
        .into_iter()
        .zip(holders)
        .map(|(is_changed, holder)| match holder {
            Some(key) => FillOutcome::Duplicate(key.into()),
            None if is_changed => FillOutcome::Changed,
            None => FillOutcome::Filled,
        });
    Some(outcomes.collect())
}

/// Returns `None` for the row that has only the state, because no entry matches.
fn index_row(row: &Row) -> Option<IndexRow> {
    let value = row.get::<_, Option<&[u8]>>(1)?;
    Some(IndexRow {
        value: Bytes::copy_from_slice(value),
        key: bytes(row, 2),
    })
}

impl SecondaryIndexStore for PostgresStore {
    fn indexes<'a>(&'a self, kind: &'a str) -> StoreFuture<'a, Vec<StoredIndex>> {
        const SELECT: &str =
            "SELECT name, state, build, progress FROM akt_indexes WHERE kind = $1 ORDER BY name";
        Box::pin(async move {
            let rows = self.query_indexes(None, SELECT, &[&kind]).await?;
            let read = |row: &Row| StoredIndex {
                name: row.get::<_, &str>(0).into(),
                state: IndexState::from_column(row.get(1)),
                build: number(row, 2),
                cursor: bytes(row, 3),
            };
            Ok(rows.iter().map(read).collect())
        })
    }

    fn scan_index(&self, scan: IndexScan) -> StoreFuture<'_, ScannedIndex> {
        Box::pin(async move {
            let order = if scan.is_reverse { "DESC" } else { "ASC" };
            let select = format!(
                "SELECT state, value, key FROM akt_indexes x LEFT JOIN LATERAL (
                    SELECT value, key FROM akt_index_values
                    WHERE ~index_id = ~x.id AND value IS NOT NULL AND (value, key) >= ($3, $4) AND (value, key) < ($5, $6)
                    ORDER BY value {order}, key {order} LIMIT $7
                ) v ON true WHERE kind = $1 AND name = $2"
            );
            let bounds = scan.bounds();
            let parameters: [&(dyn ToSql + Sync); _] = [
                &&*scan.index.kind,
                &&*scan.index.name,
                &&*bounds.start.value,
                &&*bounds.start.key,
                &&*bounds.end.value,
                &&*bounds.end.key,
                &int(scan.limit),
            ];
            let rows = self.query_indexes(None, &select, &parameters).await?;
            let state = rows.first().map(|row| IndexState::from_column(row.get(0)));
            Ok(ScannedIndex {
                state: state.unwrap_or_default(),
                rows: rows.iter().filter_map(index_row).collect(),
            })
        })
    }

    fn begin_build(&self, index: IndexId, build: u64) -> StoreFuture<'_, ()> {
        const BEGIN: &str = "SELECT FROM akt_begin_build($1, $2, $3)";
        Box::pin(async move {
            let parameters: [&(dyn ToSql + Sync); _] =
                [&&*index.kind, &&*index.name, &build.cast_signed()];
            let pool = &self.readers;
            install(pool).await?;
            pool.database.index_tables.find(pool).await?;
            let begun = WRITERS
                .run(pool, || pool.query_once(BEGIN, &parameters))
                .await;
            begun.map_err(|error| explain(error, "use `akt_indexes` and `akt_index_values`"))?;
            Ok(())
        })
    }

    fn fill_index(&self, fill: IndexFill) -> StoreFuture<'_, Option<Vec<FillOutcome>>> {
        const FILL: &str =
            "SELECT changed, holders FROM akt_fill_index($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)";
        Box::pin(async move {
            let keys: Vec<_> = fill.values.iter().map(|row| &*row.key).collect();
            let epochs: Vec<_> = fill.values.iter().map(|row| int(row.epoch)).collect();
            let sequences: Vec<_> = fill.values.iter().map(|row| int(row.sequence)).collect();
            let values: Vec<_> = fill.values.iter().map(|row| row.value.as_deref()).collect();
            let parameters: [&(dyn ToSql + Sync); _] = [
                &&*fill.index.kind,
                &&*fill.index.name,
                &fill.build.cast_signed(),
                &fill.is_unique,
                &&*fill.expected_cursor,
                &&*fill.cursor,
                &keys,
                &epochs,
                &sequences,
                &values,
            ];
            let conflicts = Conflicts::Rows(&fill.index, &keys);
            let rows = self
                .query_indexes(Some(conflicts), FILL, &parameters)
                .await?;
            Ok(rows.first().and_then(fill_outcomes))
        })
    }

    fn finish_build(&self, index: IndexId, build: u64, cursor: Bytes) -> StoreFuture<'_, bool> {
        // The lock waits for a running fill, whose values a claim would not see.
        const FINISH: &str = "
            UPDATE akt_indexes SET state = 'complete'
            WHERE kind = $1 AND name = $2 AND build = $3 AND progress = $4 AND state <> 'stale'
                AND pg_advisory_xact_lock(id) IS NOT NULL
            RETURNING id";
        Box::pin(async move {
            let kind = &*index.kind;
            let name = &*index.name;
            let conflicts = Conflicts::Rows(&index, &[]);
            let rows = self
                .query_indexes(
                    Some(conflicts),
                    FINISH,
                    &[&kind, &name, &build.cast_signed(), &&*cursor],
                )
                .await?;
            Ok(!rows.is_empty())
        })
    }

    fn drop_index(&self, index: IndexId, limit: usize) -> StoreFuture<'_, bool> {
        // This returns a row if the index has more than a page of values.
        const DELETE_PAGE: &str = "
            WITH target AS (
                UPDATE akt_indexes i SET state = 'stale' WHERE (kind, name) = ($1, $2)
                AND EXISTS (SELECT FROM akt_index_values WHERE index_id = i.id OFFSET $3) RETURNING id
            ), found (relation, id) AS MATERIALIZED (
                SELECT tableoid, ctid FROM akt_index_values WHERE index_id = (SELECT id FROM target)
                LIMIT $3 FOR UPDATE SKIP LOCKED
            ), deleted AS (
                DELETE FROM akt_index_values USING found WHERE (tableoid, ctid) = (relation, id)
            ) SELECT FROM target";
        // The function that akt 0.1 has stored deletes by `ctid` alone if the index has more values
        // than its last argument.
        const DROP: &str = "SELECT akt_drop_index($1, $2, $3)";
        Box::pin(async move {
            let kind = &*index.kind;
            let name = &*index.name;
            let page = self
                .query_indexes(Some(WRITERS), DELETE_PAGE, &[&kind, &name, &int(limit)])
                .await?;
            if !page.is_empty() {
                return Ok(false);
            }
            let rows = self
                .query_indexes(Some(WRITERS), DROP, &[&kind, &name, &i64::MAX])
                .await?;
            Ok(rows.first().is_none_or(|row| row.get(0)))
        })
    }
}
