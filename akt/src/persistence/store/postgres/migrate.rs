//! Creates and upgrades the tables of a PostgreSQL database, while other nodes use them.

use std::time::Duration;

use super::pool::{Pool, classify};
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::backoff::Backoff;
use crate::base::time;
use crate::dispatch::task;
use crate::persistence::journal::unavailable;
use crate::persistence::store::schema::{Installed, Migration, Schema};

/// How long a revision keeps trying to get its locks, and the pauses in between.
const LOCK_PATIENCE: Duration = Duration::from_secs(4);
const LOCK_BACKOFF: Backoff =
    Backoff::exponential(Duration::from_millis(50), Duration::from_secs(1)).jitter(0.5);

/// How long a node waits for a new index before it starts without it.
const INDEX_WAIT: Duration = Duration::from_secs(1);

/// Whether a database has all the revisions that this build knows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Revisions {
    Complete,
    /// The role may not alter the tables, or a long transaction has them locked.
    Missing,
}

/// Runs the missing scripts. A version that cannot be installed is an error. A revision is not,
/// because the node works without it.
pub(super) async fn migrate(pool: &Pool, schema: &Schema) -> Result<Revisions, StoreError> {
    let mut current = installed(pool, schema.meta).await?;
    let mut delays = LOCK_BACKOFF.delays();
    let started = time::now();
    while let Some(next) = schema.next(current)? {
        let result = run(pool, schema, &next).await;
        // Each script is one transaction. If another node ran it first, it failed here and changed
        // nothing, so only the numbers tell whether the schema advanced.
        let before = std::mem::replace(&mut current, installed(pool, schema.meta).await?);
        if current != before {
            continue;
        }
        let unchanged = || unavailable("the migration did not change the schema version");
        let error = result.err().unwrap_or_else(unchanged);
        if matches!(next, Migration::Version(_)) {
            return Err(error);
        }
        if error.kind() == StoreErrorKind::Config || time::now() - started >= LOCK_PATIENCE {
            tracing::warn!(
                %error,
                revision = current.revision + 1,
                "cannot revise the store's schema; this node runs without the revision until it restarts"
            );
            return Ok(Revisions::Missing);
        }
        time::sleep(delays.advance()).await;
    }
    Ok(Revisions::Complete)
}

async fn run(pool: &Pool, schema: &Schema, migration: &Migration) -> Result<(), StoreError> {
    let (Migration::Version(script) | Migration::Revision(script)) = migration;
    let meta = schema.meta;
    pool.script(&format!(
        "SET LOCAL statement_timeout = 0; SET LOCAL lock_timeout = 0; SET LOCAL enable_seqscan = on;
         SELECT pg_advisory_xact_lock(hashtext('{meta}')); {script}"
    ))
    .await
}

async fn installed(pool: &Pool, meta: &str) -> Result<Installed, StoreError> {
    const EXISTS: &str = "SELECT WHERE to_regclass($1::text) IS NOT NULL";
    if pool.query(EXISTS, &[&meta]).await?.is_empty() {
        return Ok(Installed::default());
    }
    // The column `revision` may not exist yet.
    let select =
        format!("SELECT version, coalesce((to_jsonb(m) ->> 'revision')::bigint, 0) FROM {meta} m");
    let rows = pool.query(&select, &[]).await?;
    let read = |row: &tokio_postgres::Row| Installed {
        version: row.get(0),
        revision: row.get(1),
    };
    Ok(rows.first().map(read).unwrap_or_default())
}

/// An index that only speeds up queries, so that it can be built while they run.
#[derive(Clone, Copy)]
pub(super) struct Index {
    pub(super) name: &'static str,
    /// The part of `CREATE INDEX` after `ON`.
    pub(super) definition: &'static str,
}

/// Builds `index` unless it exists. On a large table, the build continues in the background.
pub(super) async fn ensure_index(pool: &Pool, index: Index) -> Result<(), StoreError> {
    if !pool.query(IS_VALID, &[&index.name]).await?.is_empty() {
        return Ok(());
    }
    let pool = pool.clone();
    let build = task::spawn(async move {
        if let Err(error) = build_index(&pool, index).await {
            tracing::warn!(%error, index = index.name, "failed to build an index; the next node that starts tries again");
        }
    });
    time::within(INDEX_WAIT, build).await;
    Ok(())
}

const IS_VALID: &str =
    "SELECT FROM pg_index WHERE indexrelid = to_regclass($1::text) AND indisvalid";

async fn build_index(pool: &Pool, Index { name, definition }: Index) -> Result<(), StoreError> {
    // The connection is never released to the pool. Closing it frees the lock and the settings.
    let mut connection = pool.acquire().await?;
    let client = connection.client();
    let build = async {
        // Waiting for the lock would deadlock: a concurrent build waits for all open transactions.
        let lock = "SELECT WHERE pg_try_advisory_lock(hashtext($1::text))";
        let is_locked = !client.query(lock, &[&name]).await?.is_empty();
        if !is_locked || !client.query(IS_VALID, &[&name]).await?.is_empty() {
            return Ok(());
        }
        // An interrupted build leaves an invalid index. Each statement needs its own transaction.
        for statement in [
            "SET statement_timeout = 0".to_owned(),
            format!("DROP INDEX CONCURRENTLY IF EXISTS {name}"),
            format!("CREATE INDEX CONCURRENTLY {name} ON {definition}"),
        ] {
            client.batch_execute(&statement).await?;
        }
        Ok(())
    };
    build.await.map_err(|error| classify(&error))
}
