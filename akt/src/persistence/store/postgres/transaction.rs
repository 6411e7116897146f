//! A transaction of several statements.

use deadpool_postgres::Object;
use tokio_postgres::types::ToSql;
use tokio_postgres::{Client, Error, Row};

/// An open transaction. Unless it is committed or rolled back, its connection is closed.
///
/// Behind a pooler, the next transaction may run in another session. So change settings only with
/// `SET LOCAL`, and take only `xact` advisory locks.
pub(super) struct Transaction<'a> {
    connection: &'a Object,
    is_open: &'a mut bool,
}

impl<'a> Transaction<'a> {
    pub(super) async fn begin(
        connection: &'a Object,
        is_open: &'a mut bool,
        modes: &str,
    ) -> Result<Self, Error> {
        *is_open = true;
        connection.batch_execute(&format!("BEGIN {modes}")).await?;
        Ok(Self {
            connection,
            is_open,
        })
    }

    /// Runs one of akt's statements, and returns the number of rows that it affected.
    pub(super) async fn execute(
        &self,
        sql: &str,
        parameters: &[&(dyn ToSql + Sync)],
    ) -> Result<u64, Error> {
        let statement = self.connection.prepare_cached(sql).await?;
        self.connection.execute(&statement, parameters).await
    }

    /// Runs one of akt's statements, and returns its rows.
    pub(super) async fn query(
        &self,
        sql: &str,
        parameters: &[&(dyn ToSql + Sync)],
    ) -> Result<Vec<Row>, Error> {
        let statement = self.connection.prepare_cached(sql).await?;
        self.connection.query(&statement, parameters).await
    }

    /// Returns the client. Drop what it prepares, and the rows of that, before the transaction ends.
    pub(super) fn client(&self) -> &Client {
        self.connection
    }

    pub(super) async fn commit(self) -> Result<(), Error> {
        self.end("COMMIT").await
    }

    pub(super) async fn rollback(self) -> Result<(), Error> {
        self.end("ROLLBACK").await
    }

    async fn end(self, sql: &str) -> Result<(), Error> {
        self.connection.batch_execute(sql).await?;
        *self.is_open = false;
        Ok(())
    }
}
