//! Runs a [`KindRename`] on an SQLite file.

use std::sync::Arc;

use rusqlite::Connection;
use tokio::sync::Mutex;

use super::{SqliteStore, blocking, commit_failed, connect, failed, projections, url};
use crate::actor::{StoreError, StoreErrorKind};
use crate::dispatch::task;
use crate::persistence::records::format::rejected;
use crate::persistence::rename::{Ending, KindRename, Session};
use crate::persistence::store::{Statement, StoreFuture, Value, unavailable};

/// Closing the connection rolls its transaction back.
struct Exclusive(Arc<Mutex<Connection>>);

impl Session for Exclusive {
    fn run(&self, statement: Statement) -> StoreFuture<'_, Vec<Vec<Value>>> {
        blocking(&self.0, move |db| {
            let rows = projections::run(db, &statement).map_err(failed)?;
            rows.map_err(rejected)
        })
    }
}

pub(in crate::persistence) async fn run(
    location: &str,
    rename: &KindRename,
    ending: Ending,
) -> Result<Option<u64>, StoreError> {
    let path = url::file_of(location)?;
    let begin = task::spawn_blocking(move || {
        if !path.is_file() {
            let detail = format!("{path:?} does not exist");
            return Err(StoreError::new(StoreErrorKind::Config, detail));
        }
        // This migrates older tables, and refuses newer ones.
        SqliteStore::open_blocking(&path)?;
        let db = connect(&path).map_err(failed)?;
        db.execute_batch("BEGIN IMMEDIATE").map_err(failed)?;
        Ok(Exclusive(Arc::new(Mutex::new(db))))
    });
    let session = begin.await.map_err(unavailable)??;
    let moved = rename.apply(&session).await?;
    if ending == Ending::Commit {
        blocking(&session.0, |db| {
            db.execute_batch("COMMIT").map_err(commit_failed)
        })
        .await?;
    }
    Ok(moved)
}
