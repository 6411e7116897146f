//! Runs statements on pooled connections, and decides whether a failed one may have committed.

use std::error::Error as _;
use std::sync::Arc;
use std::time::Duration;

use deadpool_postgres::{Hook, HookError, Manager, Object, PoolError};
use futures_util::TryStreamExt;
use parking_lot::Mutex;
use tokio_postgres::error::{Severity, SqlState};
use tokio_postgres::types::ToSql;
use tokio_postgres::{Config, Error, Row};
use tokio_postgres_rustls::MakeRustlsConnect;

use super::transaction::Transaction;
use super::{liveness, tls};
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::time::{self, Instant};
use crate::persistence::batch;
use crate::persistence::journal::unavailable;

/// The timeouts are below `STORE_TIMEOUT`, so that a statement's outcome is known, and a paused
/// client's locks are released before others give up.
const SESSION: &str = "
    SET default_transaction_isolation = 'read committed'; SET statement_timeout = '8s';
    SET idle_in_transaction_session_timeout = '5s';
    SELECT set_config('synchronous_commit', 'on', false)
    WHERE current_setting('synchronous_commit') = 'off'";

/// The `statement_timeout` above.
const STATEMENT_TIMEOUT: Duration = Duration::from_secs(8);

/// The settings for akt's own statements.
///
/// They look rows up by key, and fixed plans keep it that way while a table outgrows its statistics.
/// They stop waiting for a lock early, so that one locked row does not delay a batch for long.
pub(super) const OWN_STATEMENTS: &str = "
    SET plan_cache_mode = force_generic_plan; SET jit = off; SET enable_seqscan = off;
    SET enable_hashjoin = off; SET enable_mergejoin = off; SET enable_material = off;
    SET enable_bitmapscan = off; SET lock_timeout = '100ms'";

/// A connection that is given up after this long may be dead, even if its socket is open.
const SUSPECT_AFTER: Duration = Duration::from_secs(2);

/// A database, and the pools that connect to it.
pub(super) struct Database {
    config: Config,
    tls: MakeRustlsConnect,
    pools: Mutex<Vec<deadpool_postgres::Pool>>,
}

#[derive(Clone)]
pub(super) struct Pool {
    connections: deadpool_postgres::Pool,
    database: Arc<Database>,
}

/// Closes a connection whose statement was abandoned, since it may never respond.
pub(super) struct InUse<'a> {
    connection: Option<Object>,
    database: &'a Database,
    since: Instant,
    is_in_transaction: bool,
}

impl InUse<'_> {
    /// Only for building an index. Use [`begin`](Self::begin), which also works behind a pooler.
    pub(super) fn client(&mut self) -> &mut Object {
        self.connection
            .as_mut()
            .expect("invariant: only `release` and `drop` take the connection")
    }

    /// Starts a transaction. `modes` are those of `BEGIN`, such as `READ ONLY`.
    pub(super) async fn begin(&mut self, modes: &str) -> Result<Transaction<'_>, Error> {
        let connection = self
            .connection
            .as_ref()
            .expect("invariant: only `release` and `drop` take the connection");
        Transaction::begin(connection, &mut self.is_in_transaction, modes).await
    }

    /// Returns the connection to its pool, unless a transaction is still open.
    pub(super) fn release(mut self) {
        if !self.is_in_transaction {
            self.connection = None;
        }
    }
}

impl Drop for InUse<'_> {
    fn drop(&mut self) {
        let Some(connection) = self.connection.take().map(Object::take) else {
            return;
        };
        // After a failover, the others are dead too, and each would cost a statement its timeout.
        if connection.is_closed() || time::now() >= self.since + SUSPECT_AFTER {
            self.database.close_idle_connections();
        }
    }
}

impl Database {
    pub(super) fn new(url: &str) -> Result<Arc<Self>, StoreError> {
        let (mut config, tls) = tls::parse(url)?;
        liveness::set_client_defaults(&mut config);
        let pools = Mutex::default();
        Ok(Arc::new(Self { config, tls, pools }))
    }

    pub(super) fn pool(
        self: &Arc<Self>,
        size: usize,
        settings: &'static str,
    ) -> Result<Pool, StoreError> {
        let configure = Hook::async_fn(move |client, _| {
            Box::pin(async move {
                let keepalives = liveness::SERVER_DEFAULTS;
                client
                    .batch_execute(&format!("{SESSION}; {keepalives}; {settings}"))
                    .await
                    .map_err(HookError::Backend)
            })
        });
        let manager = Manager::new(self.config.clone(), self.tls.clone());
        let connections = deadpool_postgres::Pool::builder(manager)
            .max_size(size)
            .queue_mode(deadpool_postgres::QueueMode::Lifo)
            .post_create(configure)
            .build()
            .map_err(unavailable)?;
        self.pools.lock().push(connections.clone());
        Ok(Pool {
            connections,
            database: Arc::clone(self),
        })
    }

    fn close_idle_connections(&self) {
        for pool in self.pools.lock().iter() {
            drop(pool.retain(|_, _| false));
        }
    }
}

impl Pool {
    async fn get(&self) -> Result<Object, StoreError> {
        self.connections.get().await.map_err(|error| match error {
            PoolError::Backend(error) => classify(&error).unwritten(),
            error => unavailable(error),
        })
    }

    pub(super) async fn acquire(&self) -> Result<InUse<'_>, StoreError> {
        let connection = Some(self.get().await?);
        Ok(InUse {
            connection,
            database: &self.database,
            since: time::now(),
            is_in_transaction: false,
        })
    }

    pub(super) async fn script(&self, sql: &str) -> Result<(), StoreError> {
        self.get()
            .await?
            .batch_execute(sql)
            .await
            .map_err(|error| classify(&error))
    }

    /// Runs one statement as a transaction.
    pub(super) async fn query(
        &self,
        sql: &str,
        parameters: &[&(dyn ToSql + Sync)],
    ) -> Result<Vec<Row>, StoreError> {
        self.query_map(sql, parameters, |row| row).await
    }

    /// Like [`query`](Self::query), but converts each row while the server sends the next ones.
    pub(super) async fn query_map<T>(
        &self,
        sql: &str,
        parameters: &[&(dyn ToSql + Sync)],
        convert: impl Fn(Row) -> T,
    ) -> Result<Vec<T>, StoreError> {
        let mut in_use = self.acquire().await?;
        let deadline = in_use.since + STATEMENT_TIMEOUT;
        let client = in_use.client();
        let result = loop {
            let mut is_sent = false;
            let read = async {
                let statement = client.prepare_cached(sql).await?;
                is_sent = true;
                let rows = client.query_raw(&statement, parameters.iter().copied());
                rows.await?.map_ok(&convert).try_collect::<Vec<T>>().await
            };
            let error = match read.await {
                Ok(rows) => break Ok(rows),
                Err(error) => error,
            };
            // After either of these errors, the server has rolled the statement back.
            if error.code() == Some(&SqlState::LOCK_NOT_AVAILABLE) {
                if batch::is_in_batch() || time::now() >= deadline {
                    break Err(batch::locked());
                }
            } else if error.code() != Some(&SqlState::T_R_DEADLOCK_DETECTED) {
                // This closes the connection too, in case its server is no longer the primary.
                let error = classify(&error);
                return Err(if is_sent { error } else { error.unwritten() });
            }
        };
        in_use.release();
        result
    }
}

pub(super) fn classify(error: &Error) -> StoreError {
    let Some(reported) = error.as_db_error() else {
        return StoreError::new(StoreErrorKind::OutcomeUnknown, describe(error));
    };
    let kind = match (reported.code().code().get(..2), reported.parsed_severity()) {
        // Authorization, an unknown database or schema, missing tables or privileges.
        (Some("28" | "3D" | "3F" | "42"), _) => StoreErrorKind::Config,
        // A proxy lost its connection, or reports that the outcome is unknown.
        (Some("08" | "40"), _) => StoreErrorKind::OutcomeUnknown,
        (_, Some(Severity::Error)) => StoreErrorKind::Unavailable,
        _ => StoreErrorKind::OutcomeUnknown,
    };
    StoreError::new(kind, reported.message())
}

pub(super) fn describe(error: &Error) -> String {
    error
        .source()
        .map_or_else(|| error.to_string(), |source| format!("{error}: {source}"))
}
