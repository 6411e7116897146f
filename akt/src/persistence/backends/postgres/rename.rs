//! Runs a [`KindRename`] on a PostgreSQL database.

use tokio_postgres::{Client, Error};

use super::connection::Profile;
use super::error::classify;
use super::maintenance::Conflicts;
use super::pool::Database;
use super::projections::{untyped, values};
use super::{PostgresStore, SCHEMA};
use crate::actor::StoreError;
use crate::base::limits::STORE_RETRY;
use crate::base::time;
use crate::persistence::rename::{Ending, KindRename, Session};
use crate::persistence::store::{Statement, StoreFuture, Value};

const TABLES: &[&str] = &[
    "akt_entities",
    "akt_slices",
    "akt_events",
    "akt_records",
    "akt_projections",
    "akt_offsets",
];

/// Nothing is written before the commit.
fn failed(error: Error) -> StoreError {
    classify(error).unwritten()
}

struct Exclusive<'a>(&'a Client);

impl Session for Exclusive<'_> {
    fn run(&self, statement: Statement) -> StoreFuture<'_, Vec<Vec<Value>>> {
        Box::pin(async move {
            let parameters = untyped(&statement);
            let rows = self.0.query_typed(statement.sql, &parameters).await;
            let rows = rows.map_err(failed)?;
            rows.iter().map(values).collect()
        })
    }
}

pub(in crate::persistence) async fn run(
    url: &str,
    rename: &KindRename,
    ending: Ending,
) -> Result<Option<u64>, StoreError> {
    // This migrates older tables, and refuses newer ones.
    Box::pin(PostgresStore::connect(url)).await?;
    let database = Box::pin(Database::open(url, None, SCHEMA.meta)).await?;
    let pool = database.pool(1, Profile::Server);
    while let Err(error) = Box::pin(Conflicts::Writers(TABLES).wait(&pool)).await {
        if !error.is_locked() {
            return Err(error);
        }
        time::sleep(STORE_RETRY).await;
    }
    let mut connection = pool.acquire().await?;
    let transaction = connection.begin("READ WRITE").await.map_err(failed)?;
    let client = transaction.client();
    client
        .batch_execute(super::dump::NO_TIMEOUTS)
        .await
        .map_err(failed)?;
    let lock = format!("LOCK {} IN EXCLUSIVE MODE", TABLES.join(", "));
    client.batch_execute(&lock).await.map_err(failed)?;
    let moved = rename.apply(&Exclusive(client)).await?;
    if ending == Ending::Commit {
        transaction.commit().await.map_err(classify)?;
    } else {
        transaction.rollback().await.map_err(failed)?;
    }
    Ok(moved)
}
