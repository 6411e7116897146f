//! A transaction of several statements.

use std::pin::pin;

use futures_util::TryStreamExt;
use tokio_postgres::types::ToSql;
use tokio_postgres::{Client, Error, Row, RowStream};

use super::connection::Connection;
use super::namespace::Namespace;
use super::session;
use super::settings::PoolMode;

/// An open transaction. Unless it is committed or rolled back, its connection is closed.
///
/// Behind a pooler, the next transaction may run in another session. So change settings only with
/// `SET LOCAL`, and take only `xact` advisory locks.
pub(super) struct Transaction<'a> {
    connection: &'a Connection,
    namespace: &'a Namespace,
    is_open: &'a mut bool,
    /// The script that restores the session's settings, if users' SQL may be committed.
    restore: Option<String>,
}

impl<'a> Transaction<'a> {
    pub(super) async fn begin(
        connection: &'a Connection,
        namespace: &'a Namespace,
        is_open: &'a mut bool,
        modes: &str,
    ) -> Result<Self, Error> {
        *is_open = true;
        connection
            .client
            .batch_execute(&connection.begin(modes))
            .await?;
        Ok(Self {
            connection,
            namespace,
            is_open,
            restore: None,
        })
    }

    pub(super) async fn begin_for_user_sql(
        connection: &'a Connection,
        namespace: &'a Namespace,
        is_open: &'a mut bool,
    ) -> Result<Self, Error> {
        *is_open = true;
        let restore = connection.begin_restorable().await?;
        Ok(Self {
            connection,
            namespace,
            is_open,
            restore: Some(restore),
        })
    }

    /// Runs one of akt's statements, and returns the number of rows that it affected.
    pub(super) async fn execute(
        &self,
        sql: &str,
        parameters: &[&(dyn ToSql + Sync)],
    ) -> Result<u64, Error> {
        let mut rows = pin!(self.send(sql, parameters).await?);
        while rows.try_next().await?.is_some() {}
        Ok(rows.rows_affected().unwrap_or(0))
    }

    /// Runs one of akt's statements, and returns its rows.
    pub(super) async fn query(
        &self,
        sql: &str,
        parameters: &[&(dyn ToSql + Sync)],
    ) -> Result<Vec<Row>, Error> {
        self.send(sql, parameters).await?.try_collect().await
    }

    async fn send(
        &self,
        sql: &str,
        parameters: &[&(dyn ToSql + Sync)],
    ) -> Result<RowStream, Error> {
        let prepared = self.connection.prepare(sql).await?;
        self.connection.send(sql, prepared, parameters).await
    }

    /// Switches to the search path of users' SQL. None of akt's statements may follow.
    pub(super) async fn enter_user_path(&self) -> Result<(), Error> {
        if let Some(path) = &self.namespace.user_path {
            self.execute("SELECT set_config('search_path', $1, true)", &[path])
                .await?;
        }
        Ok(())
    }

    /// Returns to the settings with which a transaction [for users' SQL](Self::begin_for_user_sql) began.
    pub(super) async fn restore_settings(&self) -> Result<(), Error> {
        debug_assert!(self.restore.is_some(), "the settings were not saved");
        let restore = self.restore.as_deref().unwrap_or_default();
        let script = format!("{restore}; {}", self.connection.local_settings());
        self.client().batch_execute(&script).await
    }

    /// Returns `true` if other clients may use the session after this transaction.
    pub(super) fn is_pooled(&self) -> bool {
        self.connection.mode == PoolMode::Transaction
    }

    /// Returns the client. Drop what it prepares, and the rows of that, before the transaction ends.
    pub(super) fn client(&self) -> &Client {
        &self.connection.client
    }

    pub(super) async fn commit(self) -> Result<(), Error> {
        let script = self.restore.as_deref().map(session::commit);
        let sql = script.as_deref().unwrap_or("COMMIT");
        let result = self.client().batch_execute(sql).await;
        match &result {
            Ok(()) => *self.is_open = false,
            // The script stops at an error, as of a deferred constraint, and may not have ended the transaction.
            // If the rollback fails too, the connection is closed.
            Err(error) if error.code().is_some() => drop(self.rollback().await),
            Err(_) => {}
        }
        result
    }

    pub(super) async fn rollback(self) -> Result<(), Error> {
        self.client().batch_execute(session::ROLLBACK).await?;
        *self.is_open = false;
        Ok(())
    }
}
