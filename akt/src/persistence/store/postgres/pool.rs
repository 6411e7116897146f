//! Keeps pools of connections, and runs statements on them.

use std::sync::{Arc, Weak};
use std::time::Duration;

use deadpool::managed::{self, Metrics, Object, PoolError, QueueMode, RecycleError, RecycleResult};
use parking_lot::Mutex;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::ToSql;
use tokio_postgres::{Error, Row};

use super::connection::Connection;
use super::connector::Connector;
use super::error::{caused_by, classify};
use super::namespace::Namespace;
use super::password::Password;
use super::settings::{PoolSettings, Settings};
use super::transaction::Transaction;
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::time::{self, Instant};
use crate::dispatch::task;
use crate::persistence::batch;
use crate::persistence::journal::unavailable;

/// The timeouts are below `STORE_TIMEOUT`, so that a statement's outcome is known, and a paused
/// client's locks are released before others give up.
const TIMEOUTS: [&str; 2] = [
    "statement_timeout = '8s'",
    "idle_in_transaction_session_timeout = '5s'",
];

/// The `statement_timeout` above.
const STATEMENT_TIMEOUT: Duration = Duration::from_secs(8);

/// The settings for akt's own statements.
///
/// They look rows up by key, and fixed plans keep it that way while a table outgrows its statistics.
/// They stop waiting for a lock early, so that one locked row does not delay a batch for long.
pub(super) const OWN_STATEMENTS: &[&str] = &[
    "plan_cache_mode = force_generic_plan",
    "jit = off",
    "enable_seqscan = off",
    "enable_hashjoin = off",
    "enable_mergejoin = off",
    "enable_material = off",
    "enable_bitmapscan = off",
    "lock_timeout = '100ms'",
];

/// The server compresses a large value on each write, and its default method takes most of a commit's
/// time. This returns a row if LZ4 is available, and no operator has chosen a method.
const CAN_USE_LZ4: &str = "SELECT FROM pg_catalog.pg_settings
    WHERE name = 'default_toast_compression' AND source = 'default' AND 'lz4' = ANY (enumvals)";
const USE_LZ4: &str = "default_toast_compression = lz4";

/// A connection that is given up after this long may be dead, even if its socket is open.
const SUSPECT_AFTER: Duration = Duration::from_secs(2);

/// A database, and the pools that connect to it.
pub(super) struct Database {
    connector: Arc<Connector>,
    pub(super) namespace: Namespace,
    /// The setting for the connections that write states and events.
    pub(super) compression: Option<&'static str>,
    pools: Mutex<Vec<managed::Pool<Manager>>>,
}

#[derive(Clone)]
pub(super) struct Pool {
    connections: managed::Pool<Manager>,
    pub(super) database: Arc<Database>,
}

struct Manager {
    connector: Arc<Connector>,
    settings: Vec<String>,
}

impl managed::Manager for Manager {
    type Type = Connection;
    type Error = StoreError;

    async fn create(&self) -> Result<Connection, StoreError> {
        let mut connection = Box::pin(self.connector.connect()).await.map_err(|error| {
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
        })?;
        let configured = connection.configure(&self.settings).await;
        configured.map_err(|error| classify(error).unwritten())?;
        Ok(connection)
    }

    async fn recycle(&self, connection: &mut Connection, _: &Metrics) -> RecycleResult<StoreError> {
        if connection.client.is_closed() {
            return Err(RecycleError::message("the connection is closed"));
        }
        Ok(())
    }
}

/// Closes a connection whose statement was abandoned, since it may never respond.
pub(super) struct InUse<'a> {
    connection: Option<Object<Manager>>,
    database: &'a Database,
    since: Instant,
    is_in_transaction: bool,
}

fn held(connection: Option<&Object<Manager>>) -> &Connection {
    connection.expect("invariant: only `release` and `drop` take the connection")
}

impl InUse<'_> {
    /// Starts a transaction. `modes` are those of `BEGIN`, such as `READ ONLY`.
    pub(super) async fn begin(&mut self, modes: &str) -> Result<Transaction<'_>, Error> {
        let connection = held(self.connection.as_ref());
        let namespace = &self.database.namespace;
        Transaction::begin(connection, namespace, &mut self.is_in_transaction, modes).await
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
        if connection.client.is_closed() || time::now() >= self.since + SUSPECT_AFTER {
            self.database.close_connections_idle_for(Duration::ZERO);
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
        let connector = Arc::new(Connector::new(Settings::load(url, password).await?));
        let connection = Box::pin(connector.connect()).await?;
        let namespace = Namespace::choose(&connection.client, &connector.settings, meta).await;
        let lz4 = connection.client.query_typed(CAN_USE_LZ4, &[]).await;
        connector.put_back(connection);
        let database = Arc::new(Self {
            connector,
            namespace: namespace.map_err(StoreError::unwritten)?,
            compression: lz4.is_ok_and(|rows| !rows.is_empty()).then_some(USE_LZ4),
            pools: Mutex::default(),
        });
        if let Some(timeout) = database.pool_settings().idle_timeout {
            task::spawn(close_idle_connections(Arc::downgrade(&database), timeout));
        }
        Ok(database)
    }

    pub(super) fn pool_settings(&self) -> &PoolSettings {
        &self.connector.settings.pools
    }

    /// Opens a connection that is in no pool, and has none of their settings.
    pub(super) async fn connect(&self) -> Result<Connection, StoreError> {
        Box::pin(self.connector.connect()).await
    }

    pub(super) fn pool(
        self: &Arc<Self>,
        size: usize,
        settings: &[&str],
    ) -> Result<Pool, StoreError> {
        let search_path = format!("search_path = {}", self.namespace.quoted);
        let settings = TIMEOUTS
            .iter()
            .chain(settings)
            .map(|&setting| setting.to_owned());
        let manager = Manager {
            connector: Arc::clone(&self.connector),
            settings: settings.chain([search_path]).collect(),
        };
        // Reusing the latest connection lets the others become idle.
        let connections = managed::Pool::builder(manager)
            .max_size(size)
            .queue_mode(QueueMode::Lifo)
            .build()
            .map_err(unavailable)?;
        self.pools.lock().push(connections.clone());
        Ok(Pool {
            connections,
            database: Arc::clone(self),
        })
    }

    fn close_connections_idle_for(&self, duration: Duration) {
        for pool in self.pools.lock().iter() {
            drop(pool.retain(|_, metrics| metrics.last_used() < duration));
        }
    }
}

async fn close_idle_connections(database: Weak<Database>, timeout: Duration) {
    loop {
        time::sleep(timeout / 4).await;
        match database.upgrade() {
            Some(database) => database.close_connections_idle_for(timeout),
            None => return,
        }
    }
}

impl Pool {
    pub(super) async fn acquire(&self) -> Result<InUse<'_>, StoreError> {
        let connection = self.connections.get().await.map_err(|error| match error {
            PoolError::Backend(error) => error,
            error => unavailable(error),
        })?;
        Ok(InUse {
            connection: Some(connection),
            database: &self.database,
            since: time::now(),
            is_in_transaction: false,
        })
    }

    /// Runs statements as one transaction, in one round trip.
    pub(super) async fn script(&self, sql: &str) -> Result<(), StoreError> {
        let in_use = self.acquire().await?;
        let connection = held(in_use.connection.as_ref());
        let script = format!("{}; {sql}\n; COMMIT", connection.begin(""));
        // After an error, the transaction ends with the connection.
        connection
            .client
            .batch_execute(&script)
            .await
            .map_err(classify)?;
        in_use.release();
        Ok(())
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
        let in_use = self.acquire().await?;
        let deadline = in_use.since + STATEMENT_TIMEOUT;
        let connection = held(in_use.connection.as_ref());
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
                if batch::is_in_batch() || time::now() >= deadline {
                    break Err(caused_by(batch::locked(), error));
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
