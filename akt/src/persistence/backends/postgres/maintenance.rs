//! Lets migrations and index builds wait for their locks without delaying other statements.
//!
//! A statement that waits for a table lock blocks all later ones, and one that waits for a row keeps its
//! other rows and its connection. So a job first watches the holders of its locks in `pg_locks`, and asks for
//! the locks only if all of those end within its lock timeout. `NOWAIT` would never succeed between
//! overlapping commits.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio_postgres::Row;
use tokio_postgres::types::ToSql;

use super::error::classify;
use super::pool::{Database, Pool};
use super::warning::Warning;
use crate::actor::StoreError;
use crate::base::limits::{POSTGRES_LOCK_POLL, POSTGRES_LOCK_TIMEOUT, POSTGRES_MAINTENANCE_WAIT};
use crate::base::time::{self, Instant};
use crate::dispatch::task;
use crate::persistence::store::IndexId;

/// Every role can read these columns. An autovacuum worker has no user.
const HOLDERS: &str = "
    SELECT virtualtransaction, coalesce(
        CASE WHEN pid IN (SELECT pid FROM pg_stat_progress_vacuum) THEN 'the vacuum' ELSE 'the session' END
            || ' with PID ' || pid, 'a transaction in `pg_prepared_xacts`'
    ), CASE WHEN pid IN (SELECT pid FROM pg_stat_activity WHERE usesysid IS NULL) THEN relation::regclass::text END
    FROM pg_locks WHERE granted AND mode <> 'SIReadLock'";

/// What a job has to wait for.
#[derive(Clone, Copy)]
pub(super) enum Conflicts<'a> {
    /// Every transaction that uses one of the tables.
    Users(&'a [&'a str]),
    /// Every transaction that writes to or vacuums one of the tables.
    Writers(&'a [&'a str]),
    /// The holders of an index's row, or of these entities' rows and values.
    Rows(&'a IndexId, &'a [&'a [u8]]),
    /// The sessions that block the concurrent build of the SQL index with this name.
    Build(&'a str),
}

struct Holder {
    transaction: String,
    description: String,
    /// The table, if the holder is an autovacuum worker.
    vacuumed: Option<String>,
}

impl Conflicts<'_> {
    async fn holders(self, pool: &Pool) -> Result<Vec<Holder>, StoreError> {
        const TABLES: &str = "
            database = (SELECT oid FROM pg_database WHERE datname = current_database())
            AND relation IN (SELECT to_regclass(unnest($1::text[])))
            AND ($2::boolean OR mode NOT IN ('AccessShareLock', 'RowShareLock'))";
        const ROWS: &str = "transactionid = ANY (ARRAY (
            WITH x AS (SELECT id, xmax AS holder FROM akt_indexes WHERE kind = $1 AND name = $2)
            SELECT holder FROM x
            UNION ALL SELECT xmax FROM akt_entities WHERE kind = $1 AND key = ANY ($3)
            UNION ALL SELECT xmax FROM akt_index_values WHERE index_id = (SELECT id FROM x) AND key = ANY ($3)
        ))";
        const BUILD: &str = "locktype = 'virtualxid' AND pid = ANY (ARRAY (
            SELECT unnest(pg_blocking_pids(pid)) FROM pg_stat_activity
            WHERE datname = current_database() AND query LIKE '% INDEX CONCURRENTLY %' || $1::text || '%'
        ))";
        match self {
            Self::Users(tables) => select(pool, TABLES, &[&tables, &true]).await,
            Self::Writers(tables) => select(pool, TABLES, &[&tables, &false]).await,
            Self::Rows(index, keys) => {
                select(pool, ROWS, &[&&*index.kind, &&*index.name, &keys]).await
            }
            Self::Build(name) => select(pool, BUILD, &[&name]).await,
        }
    }

    /// Returns a transaction that keeps its lock for longer than a job may queue for it. One that is
    /// `known` to have done so is not watched again.
    async fn blocker(
        self,
        pool: &Pool,
        known: Option<String>,
    ) -> Result<Option<Holder>, StoreError> {
        let mut holders = self.holders(pool).await?;
        let is_known = |holder: &Holder| Some(&holder.transaction) == known.as_ref();
        if holders.iter().any(is_known) {
            return Ok(holders.into_iter().find(is_known));
        }
        let deadline = time::now() + POSTGRES_LOCK_TIMEOUT;
        while !holders.is_empty() && time::now() < deadline {
            time::sleep(POSTGRES_LOCK_POLL).await;
            let current = self.holders(pool).await?;
            holders.retain(|holder| {
                current
                    .iter()
                    .any(|it| it.transaction == holder.transaction)
            });
        }
        Ok(holders.pop())
    }

    /// Names the job in warnings, and identifies it between attempts.
    fn job(self) -> String {
        match self {
            Self::Users(tables) | Self::Writers(tables) => {
                format!("a change to `{}`", tables.join("`, `"))
            }
            Self::Rows(index, _) => format!("the build of an index of `{}`", index.kind),
            Self::Build(name) => format!("the build of `{name}`"),
        }
    }

    /// Waits until only short transactions hold the locks. Fails with a transient error that names the
    /// blocker once that, or this call, has taken [`POSTGRES_MAINTENANCE_WAIT`].
    pub(super) async fn wait(self, pool: &Pool) -> Result<(), StoreError> {
        let jobs = &pool.database.blocked_jobs;
        let job = self.job();
        let began = time::now();
        while let Some(holder) = self.blocker(pool, jobs.blocker(&job)).await? {
            if jobs.blocker(&job).as_ref() != Some(&holder.transaction)
                && let Some(table) = holder.vacuumed.clone()
            {
                task::spawn(interrupt_autovacuum(Arc::clone(&pool.database), table));
            }
            jobs.note(&job, holder, began)?;
            time::sleep(POSTGRES_LOCK_TIMEOUT).await;
        }
        jobs.0.lock().remove(&job);
        Ok(())
    }

    /// Runs `attempt` when it is likely to get its locks. It must give up on a lock after
    /// [`POSTGRES_LOCK_TIMEOUT`], because a long transaction may begin just before it.
    pub(super) async fn run<T, F>(
        self,
        pool: &Pool,
        attempt: impl Fn() -> F,
    ) -> Result<T, StoreError>
    where
        F: Future<Output = Result<T, StoreError>>,
    {
        let deadline = time::now() + POSTGRES_MAINTENANCE_WAIT;
        // Rows are rarely locked for long, and watching them for each page would slow a build.
        let mut must_wait = !matches!(self, Self::Rows(..))
            || pool.database.blocked_jobs.blocker(&self.job()).is_some();
        loop {
            if must_wait {
                Box::pin(self.wait(pool)).await?;
            }
            match attempt().await {
                Err(error) if error.is_locked() && time::now() < deadline => must_wait = true,
                result => return result,
            }
            time::sleep(POSTGRES_LOCK_TIMEOUT).await;
        }
    }
}

async fn select(
    pool: &Pool,
    condition: &str,
    parameters: &[&(dyn ToSql + Sync)],
) -> Result<Vec<Holder>, StoreError> {
    let sql = format!("{HOLDERS} AND {condition}");
    let read = |row: Row| Holder {
        transaction: row.get(0),
        description: row.get(1),
        vacuumed: row.get(2),
    };
    let holders = pool.query_map(&sql, parameters, read).await;
    holders.map_err(StoreError::unwritten)
}

/// Unless it prevents wraparound, autovacuum yields to a session that has waited for `deadlock_timeout`.
/// Waiting for this lock blocks no reads or writes, and uses none of the pool's connections.
async fn interrupt_autovacuum(database: Arc<Database>, table: String) {
    let script = format!(
        "BEGIN; SET LOCAL lock_timeout = {}; LOCK {}.{table} IN SHARE UPDATE EXCLUSIVE MODE; COMMIT",
        POSTGRES_MAINTENANCE_WAIT.as_millis(),
        database.namespace.quoted
    );
    let lock = async {
        let connection = database.connect().await?;
        connection
            .client
            .batch_execute(&script)
            .await
            .map_err(classify)
    };
    if let Err(error) = lock.await {
        tracing::debug!(%error, table, "autovacuum did not yield");
    }
}

/// The jobs that were blocked at their last attempt.
#[derive(Default)]
pub(super) struct BlockedJobs(Mutex<BTreeMap<String, Blocked>>);

struct Blocked {
    transaction: String,
    since: Instant,
    warning: Warning,
}

impl BlockedJobs {
    pub(super) fn warnings(&self) -> Vec<String> {
        let jobs = self.0.lock();
        jobs.values()
            .filter_map(|job| job.warning.current())
            .collect()
    }

    fn blocker(&self, job: &str) -> Option<String> {
        Some(self.0.lock().get(job)?.transaction.clone())
    }

    /// Records the blocker of a wait that `began` then. Warns and fails if the wait has to end.
    fn note(&self, job: &str, holder: Holder, began: Instant) -> Result<(), StoreError> {
        let mut jobs = self.0.lock();
        jobs.retain(|name, blocked| name != job || blocked.transaction == holder.transaction);
        let blocked = jobs.entry(job.to_owned()).or_insert(Blocked {
            transaction: holder.transaction,
            since: began,
            warning: Warning::default(),
        });
        if time::now() < blocked.since + POSTGRES_MAINTENANCE_WAIT {
            return Ok(());
        }
        let text = format!(
            "{job} waits for a PostgreSQL lock of {}; let that finish, or end it",
            holder.description
        );
        blocked.warning.raise(text.clone());
        Err(StoreError::locked().with_detail(text))
    }
}
