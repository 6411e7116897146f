//! Reads and writes export files row by row, for stores in other crates.

use std::fmt;
use std::path::Path;

use tokio::sync::mpsc;

use super::row::ExportRow;
use super::tables::{Batch, Contents, Item, TableId};
use super::{BackupError, QUEUED_BATCHES, Totals, file};
use crate::dispatch::task::{self, Blocking};
use crate::persistence::store::unavailable;
use crate::persistence::{StoreError, StoreErrorKind};

/// What an export contains.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ExportScope {
    /// The rows of a store, which are all but the [keys](ExportRow::Key).
    pub has_store: bool,
    /// The rows of a key store.
    pub has_keys: bool,
}

/// The thread that reads or writes a file. It ends when the other end of its channel is dropped.
struct FileTask(Option<Blocking<Result<(), BackupError>>>);

impl FileTask {
    fn spawn(work: impl FnOnce() -> Result<(), BackupError> + Send + 'static) -> Self {
        Self(Some(task::spawn_blocking(work)))
    }

    async fn join(&mut self) -> Result<(), BackupError> {
        let task = self.0.take().ok_or_else(stopped)?;
        task.await.map_err(unavailable)?
    }

    /// Returns why the thread has closed its channel early.
    async fn failure(&mut self) -> BackupError {
        self.join().await.err().unwrap_or_else(stopped)
    }
}

fn stopped() -> BackupError {
    unavailable("the transfer has already failed").into()
}

/// Writes an export of a custom store. The caller must read all rows from one snapshot.
///
/// Unless it is [finished](Self::finish), it leaves no file.
pub struct ExportWriter {
    contents: Contents,
    /// The table of the latest row.
    table: TableId,
    batch: Batch,
    totals: Totals,
    items: mpsc::Sender<Item>,
    task: FileTask,
}

impl ExportWriter {
    /// Starts a new file, as [`export`](super::export) does.
    ///
    /// # Errors
    /// Fails if the scope is empty. The other methods report the errors of the file.
    ///
    /// # Panics
    /// Panics outside a tokio runtime.
    pub fn create(path: &Path, scope: ExportScope) -> Result<Self, BackupError> {
        Self::create_of(path, scope, scope.has_store)
    }

    /// Like [`create`](Self::create), for a store that may be as release 0.1 has left it. That release imports only
    /// the export of such a store.
    #[doc(hidden)]
    pub fn create_of(
        path: &Path,
        scope: ExportScope,
        is_migrated: bool,
    ) -> Result<Self, BackupError> {
        let contents = Contents {
            has_store: scope.has_store,
            has_keys: scope.has_keys,
            has_outputs: false,
            is_migrated,
        };
        let first = contents.tables().next().ok_or(BackupError::NoStore)?;
        let path = path.to_owned();
        let (items, unwritten) = mpsc::channel(QUEUED_BATCHES);
        Ok(Self {
            contents,
            table: first.id,
            batch: Batch::new(first),
            totals: Totals::default(),
            items,
            task: FileTask::spawn(move || file::write(&path, contents, unwritten)),
        })
    }

    /// Adds a row. After an error or a cancellation, drop the writer.
    ///
    /// # Errors
    /// Fails if the file exists or cannot be written, or if the row is out of order or outside the scope.
    pub async fn write(&mut self, row: ExportRow) -> Result<(), BackupError> {
        let id = row.table();
        if id != self.table {
            let table = self.contents.tables().find(|table| table.id == id);
            let Some(table) = table.filter(|_| id > self.table) else {
                let detail = "a row of the export is out of order or outside its scope";
                return Err(StoreError::new(StoreErrorKind::Rejected, detail).into());
            };
            let rest = self.batch.take();
            self.send(rest).await?;
            self.table = id;
            self.batch = Batch::new(table);
        }
        match self.batch.push(row.into_values()) {
            Some(full) => self.send(full).await,
            None => Ok(()),
        }
    }

    /// Returns what has been written so far, without the current batch.
    #[must_use]
    pub fn totals(&self) -> &Totals {
        &self.totals
    }

    /// Completes the file, and waits until it is on disk.
    ///
    /// # Errors
    /// Fails if the file exists or cannot be written.
    pub async fn finish(mut self) -> Result<Totals, BackupError> {
        let rest = self.batch.take();
        self.send(rest).await?;
        self.send(Item::End).await?;
        self.task.join().await?;
        Ok(self.totals)
    }

    async fn send(&mut self, item: Item) -> Result<(), BackupError> {
        self.totals.add(&item);
        if self.items.send(item).await.is_err() {
            return Err(self.task.failure().await);
        }
        Ok(())
    }
}

impl fmt::Debug for ExportWriter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ExportWriter").finish_non_exhaustive()
    }
}

/// Reads an export into a custom store.
///
/// A file is known to be complete only at its end, so the store must not be used before then.
pub struct ExportReader {
    scope: ExportScope,
    has_ended: bool,
    totals: Totals,
    items: mpsc::Receiver<Item>,
    task: FileTask,
}

impl ExportReader {
    /// Opens a file, and reads its header.
    ///
    /// # Errors
    /// Fails if the file cannot be read or is no export, or if it has tables of projections, which
    /// need SQL.
    pub async fn open(path: &Path) -> Result<Self, BackupError> {
        let path = path.to_owned();
        let (out, mut items) = mpsc::channel(QUEUED_BATCHES);
        let mut task = FileTask::spawn(move || file::read(&path, &out));
        let Some(Item::Begin(contents)) = items.recv().await else {
            return Err(task.failure().await);
        };
        if contents.has_outputs {
            let detail = "the export has tables of SQL projections, which only SQLite and PostgreSQL \
                can import; remove those projections from the source, and export it again";
            return Err(BackupError::Unsupported(detail.to_owned()));
        }
        Ok(Self {
            scope: ExportScope {
                has_store: contents.has_store,
                has_keys: contents.has_keys,
            },
            has_ended: false,
            totals: Totals::default(),
            items,
            task,
        })
    }

    /// Returns what the export contains.
    #[must_use]
    pub fn scope(&self) -> ExportScope {
        self.scope
    }

    /// Returns the next batch, or `None` at the end of a complete file. A batch has up to about a
    /// megabyte of rows of one variant, and may be empty. After an error, drop the reader.
    ///
    /// # Errors
    /// Fails if the file cannot be read or is damaged.
    pub async fn read(&mut self) -> Result<Option<Vec<ExportRow>>, BackupError> {
        if self.has_ended {
            return Ok(None);
        }
        let Some(item) = self.items.recv().await else {
            return Err(self.task.failure().await);
        };
        self.totals.add(&item);
        let Item::Rows(table, rows) = item else {
            debug_assert!(matches!(item, Item::End), "the file has no outputs");
            self.has_ended = true;
            return Ok(None);
        };
        let convert = |row| ExportRow::from_values(table.id, row);
        let rows: Option<Vec<_>> = rows.into_iter().map(convert).collect();
        rows.map(Some)
            .ok_or(BackupError::Damaged("a row is malformed"))
    }

    /// Returns what has been read so far.
    #[must_use]
    pub fn totals(&self) -> &Totals {
        &self.totals
    }
}

impl fmt::Debug for ExportReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ExportReader").finish_non_exhaustive()
    }
}
