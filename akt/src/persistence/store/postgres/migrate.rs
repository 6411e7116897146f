//! Creates and upgrades the tables of a PostgreSQL database, while other nodes use them.

use std::sync::Arc;
use std::time::Duration;

use tokio_postgres::types::{ToSql, Type};

use super::error::{classify, is_full};
use super::pool::{Database, Pool};
use super::settings::PoolMode;
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::backoff::Backoff;
use crate::base::time;
use crate::dispatch::task;
use crate::persistence::journal::unavailable;
use crate::persistence::startup;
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
/// because the node works without it. `key` is the primary key of the meta table.
pub(super) async fn migrate(
    pool: &Pool,
    schema: &Schema,
    key: &str,
) -> Result<Revisions, StoreError> {
    ensure_key(pool, schema.meta, key).await?;
    let mut current = installed(pool, schema.meta).await?;
    let mut delays = LOCK_BACKOFF.delays();
    let started = time::now();
    while let Some(next) = schema.next(current)? {
        let (Migration::Version(script) | Migration::Revision(script)) = next;
        let result = run(pool, schema.meta, script).await;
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

/// Gives a meta table from an earlier release its primary key. Without one, a table that is in a
/// publication cannot be updated, so this comes before any migration.
async fn ensure_key(pool: &Pool, meta: &str, key: &str) -> Result<(), StoreError> {
    let lacks_key = format!(
        "SELECT FROM pg_class c WHERE oid = to_regclass('{meta}') AND pg_has_role(relowner, 'USAGE')
            AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary)"
    );
    if pool.query(&lacks_key, &[]).await?.is_empty() {
        return Ok(());
    }
    let script = format!(
        "SET LOCAL lock_timeout = '250ms';
        DO $$ BEGIN IF EXISTS ({lacks_key}) THEN ALTER TABLE {meta} ADD PRIMARY KEY ({key}); END IF; END $$"
    );
    if let Err(error) = run(pool, meta, &script).await {
        tracing::warn!(%error, table = meta, "failed to add a primary key; the next node that starts tries again");
    }
    Ok(())
}

async fn run(pool: &Pool, meta: &str, script: &str) -> Result<(), StoreError> {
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
    /// The part of `CREATE INDEX` after `ON`. It begins with the name of the table.
    pub(super) definition: &'static str,
}

/// Builds `index` unless it exists. On a large table, the build continues in the background.
pub(super) async fn ensure_index(pool: &Pool, index: Index) -> Result<(), StoreError> {
    if !pool.query(IS_VALID, &[&index.name]).await?.is_empty() {
        return Ok(());
    }
    let database = Arc::clone(&pool.database);
    let build = task::spawn(async move {
        if let Err(error) = startup::retry(is_full, || build_index(&database, index)).await {
            tracing::warn!(%error, index = index.name, "failed to build an index; the next node that starts tries again");
        }
    });
    time::within(INDEX_WAIT, build).await;
    Ok(())
}

const IS_VALID: &str =
    "SELECT FROM pg_index WHERE indexrelid = to_regclass($1::text) AND indisvalid";

/// Uses connections of its own, which have no search path. Closing them frees the lock.
///
/// They are outside the budget, so the build never holds one while it waits for the other.
async fn build_index(database: &Database, index: Index) -> Result<(), StoreError> {
    const IS_LOCKED: &str = "SELECT WHERE pg_try_advisory_xact_lock(hashtext($1))";
    let schema = &database.namespace.quoted;
    let name = format!("{schema}.{}", index.name);
    let parameters: [(&(dyn ToSql + Sync), _); _] = [(&name, Type::TEXT)];

    // A concurrent build cannot be in a transaction, and behind a pooler a lock lasts only for one.
    // So a second connection holds the lock.
    let holder = database.connect().await?;
    let lock = async {
        let client = &holder.client;
        let begin = "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL idle_in_transaction_session_timeout = 0";
        client.batch_execute(begin).await?;
        // Waiting for the lock would deadlock, because the build waits for all older snapshots.
        let is_locked = !client.query_typed(IS_LOCKED, &parameters).await?.is_empty();
        let is_needed = is_locked && client.query_typed(IS_VALID, &parameters).await?.is_empty();
        // The last query keeps its snapshot until another statement replaces it.
        client
            .batch_execute(if is_needed { "SELECT" } else { "ROLLBACK" })
            .await?;
        Ok(is_needed)
    };
    if !lock.await.map_err(classify)? {
        return Ok(());
    }
    let builder = database.connect().await?;
    let build = async {
        let client = &builder.client;
        if builder.mode == PoolMode::Session {
            client.batch_execute("SET statement_timeout = 0").await?;
        }
        // An interrupted build leaves an invalid index.
        let drop = format!("DROP INDEX CONCURRENTLY IF EXISTS {name}");
        client.batch_execute(&drop).await?;
        let Index { name, definition } = index;
        let create = format!("CREATE INDEX CONCURRENTLY {name} ON {schema}.{definition}");
        client.batch_execute(&create).await?;
        holder.client.batch_execute("ROLLBACK").await
    };
    build.await.map_err(classify)
}
