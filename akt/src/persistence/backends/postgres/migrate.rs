//! Creates and upgrades the tables of a PostgreSQL database.

use std::time::Duration;

use tokio_postgres::types::{ToSql, Type};

use super::error::{classify, is_full};
use super::maintenance::Conflicts;
use super::owners;
use super::pool::{Database, Pool};
use super::settings::PoolMode;
use crate::actor::StoreError;
use crate::base::limits::{POSTGRES_LOCK_TIMEOUT, POSTGRES_MAINTENANCE_WAIT};
use crate::base::time;
use crate::dispatch::task;
use crate::persistence::backends::schema::{
    IN_USE_BACKOFF, IN_USE_WAIT, Installed, Schema, in_use,
};
use crate::persistence::store::{retry_at_start, unavailable};

/// The tables that `lock_out.sql` and the scripts lock.
const TABLES: &[&str] = &[
    "akt_meta",
    "akt_entities",
    "akt_records",
    "akt_events",
    "akt_slices",
    "akt_projections",
    "akt_offsets",
];

/// The SQLSTATE with which `lock_out.sql` reports another session.
const OBJECT_IN_USE: &str = "55006";

const INSUFFICIENT_PRIVILEGE: &str = "42501";

/// How long a node waits for a new index before it starts without it.
const INDEX_WAIT: Duration = Duration::from_secs(1);

/// Runs the missing scripts. `key` is the primary key of the meta table.
pub(super) async fn migrate(pool: &Pool, schema: &Schema, key: &str) -> Result<(), StoreError> {
    ensure_key(pool, schema.meta, key).await?;
    let mut current = settled(pool, schema).await?;
    let mut delays = IN_USE_BACKOFF.delays();
    let deadline = time::now() + IN_USE_WAIT;
    while let Some(script) = migration(schema, current)? {
        // New tables have no users, and a new key store must not wait for those of the store.
        let tables = if current.version == 0 { &[] } else { TABLES };
        let result = alter(pool, schema.meta, Conflicts::Users(tables), &script).await;
        // If another node has migrated first, the script has failed here and changed nothing. So only
        // the numbers tell whether the schema has advanced.
        let before = std::mem::replace(&mut current, settled(pool, schema).await?);
        if current != before {
            continue;
        }

        let unchanged = || unavailable("the migration did not change the schema version");
        let error = result.err().unwrap_or_else(unchanged);
        let is_in_use = error.sqlstate() == Some(OBJECT_IN_USE);
        if (is_in_use || error.is_locked()) && time::now() < deadline {
            time::sleep(delays.advance()).await;
        } else if is_in_use {
            return Err(in_use(error.detail()));
        } else {
            return Err(explain_privileges(error, current));
        }
    }
    Ok(())
}

/// Names the privileges that a migration from `installed` needs, if the role lacks one.
fn explain_privileges(error: StoreError, installed: Installed) -> StoreError {
    if error.sqlstate() != Some(INSUFFICIENT_PRIVILEGE) {
        return error;
    }
    let (action, needed) = match installed.version {
        0 => ("create", "`USAGE` and `CREATE` on the schema"),
        _ => (
            "migrate",
            "ownership of the `akt_*` tables and `CREATE` on their schema",
        ),
    };
    error.with_detail(format_args!(
        "cannot {action} akt's tables: {}; start one node with a role that has {needed}",
        error.detail()
    ))
}

/// Reads the numbers, after waiting for another node that is migrating the store.
async fn settled(pool: &Pool, schema: &Schema) -> Result<Installed, StoreError> {
    let current = installed(pool, schema.meta).await?;
    if !schema.is_earlier_version(current) {
        return Ok(current);
    }
    pool.script(&take_turn(schema.meta)).await?;
    installed(pool, schema.meta).await
}

/// Returns the statements that wait until no other node is running DDL.
fn take_turn(meta: &str) -> String {
    format!(
        "SET LOCAL statement_timeout = 0; SET LOCAL lock_timeout = 0; SELECT pg_advisory_xact_lock(hashtext('{meta}'))"
    )
}

/// Returns the statements that bring a database with the numbers `from` up to date, unless it is.
fn migration(schema: &Schema, from: Installed) -> Result<Option<String>, StoreError> {
    let scripts = schema.missing(from)?;
    if scripts.is_empty() {
        return Ok(None);
    }
    let scripts: Vec<&str> = scripts.iter().map(|script| script.sql).collect();
    let scripts = scripts.join(";\n");
    if !schema.is_earlier_version(from) {
        return Ok(Some(scripts));
    }

    // This comes first, because a node that has just migrated the store is using it.
    let require_unchanged = format!(
        "DO $$ BEGIN IF (SELECT version FROM {}) <> {} THEN RAISE 'another node has migrated the store'; END IF; END $$",
        schema.meta, from.version
    );
    let lock_out = include_str!("lock_out.sql");
    let fence = include_str!("fence.sql");
    Ok(Some(format!(
        "{require_unchanged};\n{lock_out}\n{scripts}\n{fence}"
    )))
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
        "DO $$ BEGIN IF EXISTS ({lacks_key}) THEN ALTER TABLE {meta} ADD PRIMARY KEY ({key}); END IF; END $$"
    );
    if let Err(error) = alter(pool, meta, Conflicts::Users(&[meta]), &script).await {
        tracing::warn!(%error, table = meta, "failed to add a primary key; the next node that starts tries again");
    }
    Ok(())
}

/// Runs DDL as one transaction, on one node at a time.
pub(super) async fn alter(
    pool: &Pool,
    meta: &str,
    conflicts: Conflicts<'_>,
    script: &str,
) -> Result<(), StoreError> {
    let script = format!(
        "{}; SET LOCAL enable_seqscan = on; SET LOCAL client_min_messages = warning;
         SET LOCAL lock_timeout = {}; {script}; {}",
        take_turn(meta),
        POSTGRES_LOCK_TIMEOUT.as_millis(),
        owners::transfer_new()
    );
    Box::pin(conflicts.run(pool, || pool.script(&script))).await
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
struct Index {
    name: &'static str,
    table: &'static str,
    /// The part of `CREATE INDEX` after the table.
    definition: &'static str,
}

/// The scripts create all but the first, which are built here only if a restore has left them out.
const INDEXES: [Index; 6] = [
    // Serves `due_in_order`. The name orders the rows that have no ordinal.
    Index {
        name: "akt_records_order",
        table: "akt_records",
        definition: "(kind, key, due, ordinal NULLS FIRST, name) WHERE due IS NOT NULL",
    },
    Index {
        name: "akt_records_due",
        table: "akt_records",
        definition: "(kind, key, name) WHERE due IS NOT NULL",
    },
    Index {
        name: "akt_records_wake",
        table: "akt_records",
        definition: "(kind, wake) WHERE wake IS NOT NULL",
    },
    Index {
        name: POSITIONS,
        table: "akt_events",
        definition: "(slice, kind, position)",
    },
    Index {
        name: "akt_events_expired",
        table: "akt_events",
        definition: "(slice, kind, position) WHERE is_expired",
    },
    Index {
        name: "akt_index_values_order",
        table: "akt_index_values",
        definition: "((~index_id), value, key) WHERE value IS NOT NULL",
    },
];

/// The only one that is unique.
const POSITIONS: &str = "akt_events_slice_kind_position_key";

/// Builds the missing indexes. On a large table, the builds continue in the background.
pub(super) async fn ensure_indexes(pool: &Pool) -> Result<(), StoreError> {
    let is_missing =
        format!("SELECT WHERE to_regclass($2::text) IS NOT NULL AND NOT EXISTS ({IS_VALID})");
    let mut missing = Vec::new();
    for index in INDEXES {
        let rows = pool
            .query(&is_missing, &[&index.name, &index.table])
            .await?;
        missing.extend(rows.first().map(|_| index));
    }
    if !missing.is_empty() {
        time::within(
            INDEX_WAIT,
            task::spawn(build_indexes(pool.clone(), missing)),
        )
        .await;
    }
    Ok(())
}

async fn build_indexes(pool: Pool, indexes: Vec<Index>) {
    for index in indexes {
        let mut build = Box::pin(retry_at_start(is_full, || {
            build_index(&pool.database, index)
        }));
        let result = loop {
            if let Some(result) = time::within(POSTGRES_MAINTENANCE_WAIT, &mut build).await {
                break result;
            }
            // A waiting build delays no reads or writes, so this is only for the warning.
            drop(Conflicts::Build(index.name).wait(&pool).await);
        };
        if let Err(error) = result {
            tracing::warn!(%error, index = index.name, "failed to build an index; the next node that starts tries again");
        }
    }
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
    // Two builds on one table would deadlock, so all share one lock.
    let lock_name = format!("{schema}.akt_records_order");
    let lock_key: [(&(dyn ToSql + Sync), _); _] = [(&lock_name, Type::TEXT)];

    // A concurrent build cannot be in a transaction, and behind a pooler a lock lasts only for one.
    // So a second connection holds the lock.
    let holder = database.connect().await?;
    let lock = async {
        let client = &holder.client;
        let begin = "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL idle_in_transaction_session_timeout = 0";
        client.batch_execute(begin).await?;
        // Waiting for the lock would deadlock, because the build waits for all older snapshots.
        let is_locked = !client.query_typed(IS_LOCKED, &lock_key).await?.is_empty();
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
        let Index {
            name,
            table,
            definition,
        } = index;
        let unique = if name == POSITIONS { "UNIQUE" } else { "" };
        let create =
            format!("CREATE {unique} INDEX CONCURRENTLY {name} ON {schema}.{table} {definition}");
        client.batch_execute(&create).await?;
        holder.client.batch_execute("ROLLBACK").await
    };
    build.await.map_err(classify)
}
