//! Runs statements on pooled connections, and decides whether a failed one may have committed.

use std::error::Error as _;

use deadpool_postgres::{Hook, HookError, Manager, Object, PoolError};
use futures_util::TryStreamExt;
use tokio_postgres::error::{Severity, SqlState};
use tokio_postgres::types::ToSql;
use tokio_postgres::{Config, Error, Row};
use tokio_postgres_rustls::MakeRustlsConnect;

use crate::actor::{StoreError, StoreErrorKind};
use crate::persistence::journal::unavailable;

/// The timeouts are below `STORE_TIMEOUT`, so that a statement's outcome is known, and a paused
/// client's locks are released before others give up.
const SESSION: &str = "
    SET default_transaction_isolation = 'read committed'; SET statement_timeout = '8s';
    SET idle_in_transaction_session_timeout = '5s';
    SELECT set_config('synchronous_commit', 'on', false)
    WHERE current_setting('synchronous_commit') = 'off'";

/// akt's statements look rows up by key. Fixed plans keep it that way while a table outgrows its
/// statistics.
pub(super) const FIXED_PLANS: &str = "
    SET plan_cache_mode = force_generic_plan; SET jit = off; SET enable_seqscan = off;
    SET enable_hashjoin = off; SET enable_mergejoin = off; SET enable_material = off;
    SET enable_bitmapscan = off";

#[derive(Clone)]
pub(super) struct Pool(deadpool_postgres::Pool);

/// Closes a connection whose statement was abandoned, since it may never respond.
pub(super) struct InUse(Option<Object>);

impl InUse {
    pub(super) fn client(&mut self) -> &mut Object {
        self.0
            .as_mut()
            .expect("invariant: only `release` and `drop` take the connection")
    }

    /// Returns the connection to its pool.
    pub(super) fn release(mut self) {
        self.0 = None;
    }
}

impl Drop for InUse {
    fn drop(&mut self) {
        drop(self.0.take().map(Object::take));
    }
}

impl Pool {
    pub(super) fn new(
        config: Config,
        tls: MakeRustlsConnect,
        size: usize,
        settings: &'static str,
    ) -> Result<Self, StoreError> {
        let configure = Hook::async_fn(move |client, _| {
            Box::pin(async move {
                client
                    .batch_execute(&format!("{SESSION}; {settings}"))
                    .await
                    .map_err(HookError::Backend)
            })
        });
        let builder = deadpool_postgres::Pool::builder(Manager::new(config, tls));
        builder
            .max_size(size)
            .queue_mode(deadpool_postgres::QueueMode::Lifo)
            .post_create(configure)
            .build()
            .map(Self)
            .map_err(unavailable)
    }

    async fn get(&self) -> Result<Object, StoreError> {
        self.0.get().await.map_err(|error| match error {
            PoolError::Backend(error) => classify(&error).unwritten(),
            error => unavailable(error),
        })
    }

    pub(super) async fn acquire(&self) -> Result<InUse, StoreError> {
        Ok(InUse(Some(self.get().await?)))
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
        let client = in_use.client();
        let statement = client
            .prepare_cached(sql)
            .await
            .map_err(|error| classify(&error).unwritten())?;
        let rows = loop {
            let read = async {
                let rows = client.query_raw(&statement, parameters.iter().copied());
                rows.await?.map_ok(&convert).try_collect().await
            };
            match read.await {
                Err(error) if error.code() == Some(&SqlState::T_R_DEADLOCK_DETECTED) => {}
                // An error closes the connection too, in case its server is no longer the primary.
                result => break result.map_err(|error| classify(&error))?,
            }
        };
        in_use.release();
        Ok(rows)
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
