//! Exports and imports a database in the format of [`akt::persistence::backup`].

mod deletions;
mod read;
mod write;

use std::path::Path;

use akt::persistence::StoreError;
use akt::persistence::backup::{BackupError, Totals};
use mongodb::bson::Document;

use crate::error::invalid;
use crate::layout;

/// Is called after each batch of rows.
type Progress<'a> = &'a mut (dyn FnMut(&Totals) + Send);

/// Writes the store and the key store in the database at `url` to a new file. It reads one consistent
/// snapshot of the store, also while nodes are writing, and then the keys. It changes no data.
///
/// The file gets its name once it is complete and on disk.
///
/// For a large store, first raise `minSnapshotHistoryWindowInSeconds` on the shards and the config servers. An
/// election can fail an export.
///
/// # Errors
/// Fails if the file exists or cannot be written, or if the database cannot be read. It also fails if
/// it takes longer than the servers' `minSnapshotHistoryWindowInSeconds`, which is 300 by default.
pub async fn export(
    url: &str,
    file: impl AsRef<Path>,
    mut progress: impl FnMut(&Totals) + Send,
) -> Result<Totals, BackupError> {
    Box::pin(read::run(url, file.as_ref(), &mut progress)).await
}

/// Fills the database at `url` from an export of any store. No node may have used the database, or
/// be connected to it.
///
/// Until the import has finished, the database refuses new connections and exports. If it is
/// interrupted, drop the database and repeat it.
///
/// # Errors
/// Fails if the file is damaged or has tables of SQL projections, or if the database is not empty or
/// cannot be written.
pub async fn import(
    file: impl AsRef<Path>,
    url: &str,
    mut progress: impl FnMut(&Totals) + Send,
) -> Result<Totals, BackupError> {
    Box::pin(write::run(file.as_ref(), url, &mut progress)).await
}

fn incomplete() -> StoreError {
    invalid(
        "an import into this database has not finished; wait for it, or drop the database and repeat it",
    )
}

/// Fails if this document of [`layout::META`] belongs to an unfinished import.
pub(crate) fn require_complete(meta: &Document) -> Result<(), StoreError> {
    if layout::flag(meta, "is_importing") {
        return Err(incomplete());
    }
    Ok(())
}
