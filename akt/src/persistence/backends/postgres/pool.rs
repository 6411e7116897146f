//! Opens the connections of a [`Budget`], and runs statements on them.

use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use tokio::sync::{Semaphore, SemaphorePermit};
use tokio_postgres::error::SqlState;
use tokio_postgres::types::ToSql;
use tokio_postgres::{Error, Row};

use super::budget::{Budget, Lease};
use super::connection::{Connection, Profile};
use super::connector::Connector;
use super::error::{caused_by, classify, is_full};
use super::maintenance::BlockedJobs;
use super::namespace::Namespace;
use super::objects::ObjectCheck;
use super::password::Password;

use super::secondary::IndexTables;
use super::settings::{PoolMode, PoolSettings, Settings};
use super::transaction::Transaction;
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::thread_safe::thread_safe;
use crate::base::time::{self, Instant};
use crate::dispatch::task;
use crate::persistence::store::{lock_wait, unavailable};

/// The timeouts are below `STORE_TIMEOUT`, so that a statement's outcome is known, and a paused
/// client's locks are released before others give up.
const TIMEOUTS: [&str; 2] = [
    "statement_timeout = '8s'",
    "idle_in_transaction_session_timeout = '5s'",
];

/// Tells the triggers of `fence.sql` that the session is not one of an earlier release.
const SCHEMA_MARK: &str = "akt.schema = 3";

/// The `statement_timeout` above.
const STATEMENT_TIMEOUT: Duration = Duration::from_secs(8);

/// The settings for akt's own statements.
///
/// They look rows up by key, and fixed plans keep it that way while a table outgrows its statistics.
/// Without sorts, a query uses the index that has its order, even if a small table makes another look cheaper.
/// One that changes the rows that it has found joins on `(tableoid, ctid)`, because partitions repeat a `ctid`.
/// No index serves that join, so its only plan is a lookup of each row.
/// They stop waiting for a lock early, so that one locked row does not delay a batch for long.
const OWN_STATEMENTS: &[&str] = &[
    "plan_cache_mode = force_generic_plan",
    "jit = off",
    "enable_seqscan = off",
    "enable_hashjoin = off",
    "enable_mergejoin = off",
    "enable_material = off",
    "enable_bitmapscan = off",
    "enable_sort = off",
    "lock_timeout = '100ms'",
];

/// The server compresses a large value on each write, and its default method takes most of a commit's
/// time. This returns a row if LZ4 is available, and no operator has chosen a method.
const CAN_USE_LZ4: &str = "SELECT FROM pg_catalog.pg_settings
    WHERE name = 'default_toast_compression' AND source = 'default' AND 'lz4' = ANY (enumvals)";
const USE_LZ4: &str = "default_toast_compression = lz4";

/// A connection that is given up after this long may be dead, even if its socket is open.
const SUSPECT_AFTER: Duration = Duration::from_secs(2);

/// Returns a row if less than a tenth of the server's connections are free, and fewer than 10.
const IS_NEARLY_FULL: &str = "
    SELECT FROM CAST(current_setting('max_connections') AS int) total
    WHERE total - current_setting('superuser_reserved_connections')::int
        - coalesce(current_setting('reserved_connections', true)::int, 0)
        - (SELECT sum(numbackends) FROM pg_catalog.pg_stat_database) < least(total / 10, 10)";

/// A database, and a node's connections to it.
pub(super) struct Database {
    pub(super) connector: Connector,
    pub(super) namespace: Namespace,
    /// The setting for the connections that write states and events.
    compression: Option<&'static str>,
    pub(super) budget: Budget,
    /// The qualified name of the table of the key store that shares these connections.
    pub(super) key_table: OnceLock<String>,
    pub(super) index_tables: IndexTables,
    pub(super) objects: ObjectCheck,
    pub(super) blocked_jobs: BlockedJobs,
}

thread_safe! {
    Database {
        connector, namespace, compression, budget, key_table, index_tables, objects, blocked_jobs,
    }
}

/// One job's access to the connections. Its limit keeps the job from occupying all of them.
#[derive(Clone)]
pub(super) struct Pool {
    permits: Arc<Semaphore>,
    profile: Profile,
    pub(super) database: Arc<Database>,
}

/// Closes a connection whose statement was abandoned, since it may never respond.
pub(super) struct InUse<'a> {
    lease: Lease<'a>,
    _permit: SemaphorePermit<'a>,
    database: &'a Database,
    is_in_transaction: bool,
    is_reusable: bool,
}

fn held<'a>(lease: &'a Lease<'_>) -> &'a Connection {
    let connection = lease.connection.as_ref();
    connection.expect("invariant: only `drop` takes the connection")
}

impl InUse<'_> {
    /// Starts a transaction. `modes` are those of `BEGIN`, such as `READ ONLY`.
    pub(super) async fn begin(&mut self, modes: &str) -> Result<Transaction<'_>, Error> {
        let connection = held(&self.lease);
        let namespace = &self.database.namespace;
        Transaction::begin(connection, namespace, &mut self.is_in_transaction, modes).await
    }

    /// Starts a transaction whose commit [undoes](super::session) what users' SQL has done to the session.
    pub(super) async fn begin_for_user_sql(&mut self) -> Result<Transaction<'_>, Error> {
        let connection = held(&self.lease);
        let namespace = &self.database.namespace;
        Transaction::begin_for_user_sql(connection, namespace, &mut self.is_in_transaction).await
    }

    /// Returns the connection to its pool, unless a transaction is still open.
    pub(super) fn release(mut self) {
        self.is_reusable = !self.is_in_transaction;
    }
}

impl Drop for InUse<'_> {
    fn drop(&mut self) {
        if self.is_reusable {
            return;
        }
        let Some(connection) = self.lease.connection.take() else {
            return;
        };
        // After a failover, the others are dead too, and each would cost a statement its timeout.
        if connection.client.is_closed() || time::now() >= self.lease.since + SUSPECT_AFTER {
            self.database.budget.close_idle_for(Duration::ZERO);
        }
    }
}

impl Database {
    /// Connects once, to find the schema of the store whose meta table is `meta`.
    pub(super) async fn open(
        url: &str,
        password: Option<Password>,
        meta: &str,
    ) -> Result<Arc<Self>, StoreError> {
        let connector = Connector::new(Settings::load(url, password).await?);
        let connection = Box::pin(connector.connect()).await?;
        let namespace = Namespace::choose(&connection.client, &connector.settings, meta).await;
        let lz4 = connection.client.query_typed(CAN_USE_LZ4, &[]).await;
        connector.put_back(connection);
        let database = Arc::new(Self {
            budget: Budget::new(connector.settings.pools.max),
            connector,
            namespace: namespace.map_err(StoreError::unwritten)?,
            compression: lz4.is_ok_and(|rows| !rows.is_empty()).then_some(USE_LZ4),
            key_table: OnceLock::new(),
            index_tables: IndexTables::default(),
            objects: ObjectCheck::default(),
            blocked_jobs: BlockedJobs::default(),
        });
        if let Some(timeout) = database.pool_settings().idle_timeout {
            task::spawn(close_idle_connections(Arc::downgrade(&database), timeout));
        }
        Ok(database)
    }

    pub(super) fn pool_settings(&self) -> &PoolSettings {
        &self.connector.settings.pools
    }

    /// Opens a connection that is outside the budget, and has no settings.
    pub(super) async fn connect(&self) -> Result<Connection, StoreError> {
        Box::pin(self.connector.connect()).await
    }

    pub(super) fn pool(self: &Arc<Self>, size: usize, profile: Profile) -> Pool {
        Pool {
            permits: Arc::new(Semaphore::new(size)),
            profile,
            database: Arc::clone(self),
        }
    }

    async fn configure(
        &self,
        connection: &mut Connection,
        profile: Profile,
    ) -> Result<(), StoreError> {
        let search_path = format!("search_path = {}", self.namespace.quoted);
        let mut settings = vec![search_path.as_str(), SCHEMA_MARK];
        settings.extend(TIMEOUTS);
        if profile == Profile::Own {
            settings.extend_from_slice(OWN_STATEMENTS);
            settings.extend(self.compression);
        }
        let configured = connection.configure(profile, &settings).await;
        configured.map_err(|error| classify(error).unwritten())
    }

    /// Returns a lease that has a connection.
    async fn lease(&self, profile: Profile, asked: Instant) -> Result<Lease<'_>, StoreError> {
        loop {
            let mut lease = self.budget.lease(profile, asked).await;
            if lease.connection.is_some() {
                return Ok(lease);
            }
            if let Some(connection) = Box::pin(self.grow(profile, lease.is_optional)).await? {
                lease.fill(connection);
                return Ok(lease);
            }
        }
    }

    /// Opens a connection. Returns `None` if the caller should wait for an existing one instead.
    async fn grow(
        &self,
        profile: Profile,
        is_optional: bool,
    ) -> Result<Option<Connection>, StoreError> {
        let mut connection = match self.connect().await {
            Ok(connection) => connection,
            Err(error) if is_full(&error) && self.budget.shrink() => return Ok(None),
            Err(error) => return Err(self.reconnect_error(error)),
        };
        // A node without a connection cannot make others close theirs, so they leave it some.
        if is_optional && connection.mode == PoolMode::Session {
            let rows = connection.client.query_typed(IS_NEARLY_FULL, &[]).await;
            if rows.is_ok_and(|rows| !rows.is_empty()) {
                self.budget.note_nearly_full();
                return Ok(None);
            }
        }
        self.configure(&mut connection, profile).await?;
        Ok(Some(connection))
    }

    fn reconnect_error(&self, error: StoreError) -> StoreError {
        // These settings have worked before. While a password or a certificate is being
        // replaced, the server and the files may disagree, or a file may be missing.
        let may_heal = match error.sqlstate() {
            Some("28P01") => self.connector.settings.password.can_change(),
            Some(code) => code == "28000",
            None => true,
        };
        if may_heal {
            error.with_kind(StoreErrorKind::Unavailable)
        } else {
            error
        }
    }
}

async fn close_idle_connections(database: Weak<Database>, timeout: Duration) {
    const CHECKS: u32 = 4;
    for check in (1..=CHECKS).cycle() {
        time::sleep(timeout / CHECKS).await;
        let Some(database) = database.upgrade() else {
            return;
        };
        database.budget.close_idle_for(timeout);
        if check == CHECKS {
            database.budget.trim(timeout);
        }
    }
}

impl Pool {
    /// Waits for a connection. Release it before acquiring another, or the two may deadlock.
    pub(super) async fn acquire(&self) -> Result<InUse<'_>, StoreError> {
        let database = &*self.database;
        let asked = time::now();
        let permit = self.permits.acquire().await.map_err(unavailable)?;
        let lease = database.lease(self.profile, asked).await?;
        let mut in_use = InUse {
            lease,
            _permit: permit,
            database,
            is_in_transaction: false,
            is_reusable: false,
        };
        let since = in_use.lease.since;
        if let Some(connection) = &mut in_use.lease.connection
            && connection.profile != Some(self.profile)
        {
            Box::pin(database.configure(connection, self.profile)).await?;
            // Under load, each profile thus gets connections of its own.
            database.budget.note_wait(since);
        }
        Ok(in_use)
    }

    /// Returns this job's access to the connections of `database`.
    #[cfg(feature = "encryption")]
    pub(super) fn on(&self, database: Arc<Database>) -> Self {
        Self {
            permits: Arc::clone(&self.permits),
            profile: self.profile,
            database,
        }
    }

    /// Runs statements as one transaction, in one round trip.
    pub(super) async fn script(&self, sql: &str) -> Result<(), StoreError> {
        let in_use = self.acquire().await?;
        let connection = held(&in_use.lease);
        let script = format!("{}; {sql}\n; COMMIT", connection.begin(""));
        // After an error, the transaction ends with the connection.
        let result = connection.client.batch_execute(&script).await;
        result.map_err(|error| match error.code() {
            Some(&SqlState::LOCK_NOT_AVAILABLE) => caused_by(StoreError::locked(), error),
            _ => classify(error),
        })?;
        in_use.release();
        Ok(())
    }

    /// Runs one statement as a transaction.
    pub(super) async fn query(
        &self,
        sql: &str,
        parameters: &[&(dyn ToSql + Sync)],
    ) -> Result<Vec<Row>, StoreError> {
        self.run(sql, parameters, STATEMENT_TIMEOUT, |row| row)
            .await
    }

    pub(super) async fn has_rows(&self, sql: &str) -> Result<bool, StoreError> {
        Ok(!self.query(sql, &[]).await?.is_empty())
    }

    /// Like [`query`](Self::query), but fails at the first lock timeout.
    pub(super) async fn query_once(
        &self,
        sql: &str,
        parameters: &[&(dyn ToSql + Sync)],
    ) -> Result<Vec<Row>, StoreError> {
        self.run(sql, parameters, Duration::ZERO, |row| row).await
    }

    /// Like [`query`](Self::query), but converts each row while the server sends the next ones.
    pub(super) async fn query_map<T>(
        &self,
        sql: &str,
        parameters: &[&(dyn ToSql + Sync)],
        convert: impl Fn(Row) -> T,
    ) -> Result<Vec<T>, StoreError> {
        self.run(sql, parameters, STATEMENT_TIMEOUT, convert).await
    }

    /// Outside a batch, repeats a statement that fails to get a lock, for up to `retry_time`.
    async fn run<T>(
        &self,
        sql: &str,
        parameters: &[&(dyn ToSql + Sync)],
        retry_time: Duration,
        convert: impl Fn(Row) -> T,
    ) -> Result<Vec<T>, StoreError> {
        let in_use = self.acquire().await?;
        let deadline = in_use.lease.since + retry_time;
        let connection = held(&in_use.lease);
        let result = loop {
            let mut is_sent = false;
            let read = async {
                let prepared = connection.prepare(sql).await?;
                is_sent = true;
                connection.run(sql, prepared, parameters, &convert).await
            };
            let error = match read.await {
                Ok(rows) => break Ok(rows),
                Err(error) => error,
            };
            // After either of these errors, the server has rolled the statement back.
            if error.code() == Some(&SqlState::LOCK_NOT_AVAILABLE) {
                if lock_wait::is_in_batch() || time::now() >= deadline {
                    break Err(caused_by(StoreError::locked(), error));
                }
            } else if error.code() != Some(&SqlState::T_R_DEADLOCK_DETECTED) {
                // This closes the connection too, in case its server is no longer the primary.
                let error = classify(error);
                return Err(if is_sent { error } else { error.unwritten() });
            }
        };
        in_use.release();
        result
    }
}
