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

use super::error::invalid;
use super::pool::Pool;
use super::{PostgresStore, bytes, number};
use crate::actor::{StoreError, StoreErrorKind};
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
    pub(super) fn forget_after(&self, error: &StoreError) -> bool {
        let is_missing = matches!(error.sqlstate(), Some("42P01" | "42883" | "42501"));
        if is_missing {
            self.0.store(false, Ordering::Relaxed);
        }
        is_missing
    }
}

impl PostgresStore {
    /// Returns no rows if the tables are missing.
    async fn query_indexes(
        &self,
        sql: &str,
        parameters: &[&(dyn ToSql + Sync)],
    ) -> Result<Vec<Row>, StoreError> {
        let tables = &self.readers.database.index_tables;
        if !tables.find(&self.readers).await? {
            return Ok(Vec::new());
        }
        match self.readers.query(sql, parameters).await {
            Err(error) if tables.forget_after(&error) => Ok(Vec::new()),
            result => result,
        }
    }

    async fn create_index_tables(&self) -> Result<(), StoreError> {
        let created = self.readers.script(include_str!("secondary.sql")).await;
        // The script also fails if another node has run it first.
        if self
            .readers
            .database
            .index_tables
            .find(&self.readers)
            .await?
        {
            return Ok(());
        }
        created.map_err(|error| match error.kind() {
            StoreErrorKind::Config => invalid(format!(
                "cannot create or use `akt_indexes` and `akt_index_values`: {}; start one node as the owner \
                 of akt's tables, or grant this role access to these two",
                error.detail()
            )),
            _ => error,
        })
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
            let rows = self.query_indexes(SELECT, &[&kind]).await?;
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
            let rows = self.query_indexes(&select, &parameters).await?;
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
            if self.query_indexes(BEGIN, &parameters).await?.is_empty() {
                self.create_index_tables().await?;
                self.readers.query(BEGIN, &parameters).await?;
            }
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
            let rows = self.query_indexes(FILL, &parameters).await?;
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
            let rows = self
                .query_indexes(FINISH, &[&kind, &name, &build.cast_signed(), &&*cursor])
                .await?;
            Ok(!rows.is_empty())
        })
    }

    fn drop_index(&self, index: IndexId, limit: usize) -> StoreFuture<'_, bool> {
        const DROP: &str = "SELECT akt_drop_index($1, $2, $3)";
        Box::pin(async move {
            let kind = &*index.kind;
            let name = &*index.name;
            let rows = self
                .query_indexes(DROP, &[&kind, &name, &int(limit)])
                .await?;
            Ok(rows.first().is_none_or(|row| row.get(0)))
        })
    }
}
