//! Exports, imports, copies and checks whole stores.
//!
//! These functions take the URLs of SQLite and PostgreSQL databases, and need none of the program's
//! types. They read one consistent snapshot, also while nodes are writing, and hold only a few
//! megabytes of it in memory. They copy akt's tables, including those of a key store in the same
//! database, and the tables that projections have named. Encrypted values stay encrypted.
//!
//! A target must be empty, and is filled in one transaction, so an interrupted run can be repeated.
//! It keeps its own [ID](super::Store::id), which stops a cluster from using both stores.
//!
//! A custom store reads and writes the same files with [`ExportReader`] and [`ExportWriter`].
//!
//! These functions turn off PostgreSQL's timeouts for their transaction. While a snapshot is open, SQLite's log
//! grows and PostgreSQL postpones vacuuming. An SQLite source can be on a read-only volume, but if it cannot be
//! locked there, a concurrent write fails the export.

mod check;
mod custom;
mod file;
pub(super) mod outputs;
mod row;
mod setup;
pub(super) mod tables;

use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use futures_util::future::{BoxFuture, join3};
use tokio::sync::mpsc;

pub use self::check::{CheckReport, DamagedValue};
pub use self::custom::{ExportReader, ExportScope, ExportWriter};
pub use self::row::ExportRow;
use self::tables::{Contents, Item, Row, Table, TableId};
use super::records::format::ENCRYPTION_KIND;
use super::store::{Value, unavailable};
use super::{StoreError, StoreErrorKind};
use crate::dispatch::task;

/// An error from exporting, importing, copying or checking a store.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum BackupError {
    /// A URL is invalid, or a database failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The export file cannot be read or written, or it already exists.
    #[error("{}: {error}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The operating system error.
        error: io::Error,
    },
    /// The source has none of akt's tables.
    #[error("the source is not an akt store")]
    NoStore,
    /// The target already has rows in this table.
    #[error("the target is not empty: `{0}` has rows; use a new database")]
    NotEmpty(&'static str),
    /// The file is no export, or it is truncated or modified.
    #[error("the file is not a complete akt export: {0}")]
    Damaged(&'static str),
    /// The source has a format that this release does not know.
    #[error("{0}")]
    Unsupported(String),
}

impl BackupError {
    /// Returns `true` if a retry may succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Store(error) => error.is_transient(),
            Self::File { .. }
            | Self::NoStore
            | Self::NotEmpty(_)
            | Self::Damaged(_)
            | Self::Unsupported(_) => false,
        }
    }
}

/// What has been read so far, or in all.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Totals {
    /// The rows of entities, including deleted ones and akt's own.
    pub entities: u64,
    /// The events.
    pub events: u64,
    /// The idempotency keys, reminders, durable sends and failed calls.
    pub records: u64,
    /// The wrapped data keys.
    pub data_keys: u64,
    /// The size of all keys and values.
    pub bytes: u64,
    /// The names of the projections. Their offsets are included.
    pub projections: Vec<String>,
    /// The projections whose own tables are included too.
    pub projections_with_tables: Vec<String>,
    /// The rows of those tables.
    pub projection_rows: u64,
    /// Whether the values are encrypted, so that they are useless without the key store.
    pub is_encrypted: bool,
}

impl Totals {
    fn add(&mut self, item: &Item) {
        if let Item::Rows(_, rows) | Item::Output(_, rows) = item {
            self.bytes += rows.iter().map(|row| tables::size(row) as u64).sum::<u64>();
        }
        match item {
            Item::Rows(table, rows) => self.add_rows(table, rows),
            Item::Manifests(manifests) => {
                let names = manifests.iter().map(|manifest| manifest.projection.clone());
                self.projections_with_tables.extend(names);
            }
            Item::Output(_, rows) => self.projection_rows += rows.len() as u64,
            Item::Begin(_) | Item::End => {}
        }
    }

    fn add_rows(&mut self, table: &Table, rows: &[Row]) {
        let count = rows.len() as u64;
        let mut names = rows.iter().filter_map(|row| row.first()?.as_str());
        match table.id {
            TableId::Entities => {
                self.entities += count;
                self.is_encrypted |= names.any(|kind| kind == ENCRYPTION_KIND);
            }
            TableId::Events => self.events += count,
            TableId::Records => self.records += count,
            TableId::Keys => self.data_keys += count,
            TableId::Projections => self.projections.extend(names.map(str::to_owned)),
            TableId::Slices | TableId::Offsets => {}
        }
    }
}

/// Is called after each batch of rows.
type Progress<'a> = &'a mut (dyn FnMut(&Totals) + Send);

/// Writes the store at the URL `store` to a new file, which only its owner can read.
///
/// The file gets its name once it is complete and on disk. Until then, the name ends in `.partial`.
///
/// ```
/// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
/// # async fn example() -> Outcome {
/// let totals = akt::persistence::backup::export("sqlite:shop.db", "shop.backup", |_| {}).await?;
/// println!("exported {} entities", totals.entities);
/// # Ok(()) }
/// ```
///
/// # Errors
/// Fails if the file exists or cannot be written, or if the store cannot be read.
pub async fn export(
    store: &str,
    file: impl AsRef<Path>,
    mut progress: impl FnMut(&Totals) + Send,
) -> Result<Totals, BackupError> {
    let file = Location::File(file.as_ref().to_owned());
    let store = Source::At(Location::database(store)?);
    transfer(store, Target::At(file), &mut progress).await
}

/// Like [`export`], but writes to a stream, on a thread that may block.
///
/// # Errors
/// As [`export`], with the path `-`. An import refuses the partial output.
pub async fn export_to(
    store: &str,
    output: impl Write + Send + 'static,
    mut progress: impl FnMut(&Totals) + Send,
) -> Result<Totals, BackupError> {
    let store = Source::At(Location::database(store)?);
    transfer(store, Target::Stream(Box::new(output)), &mut progress).await
}

/// Fills the empty store at the URL `store` from an export, and creates its tables if necessary.
///
/// This runs the setup SQL of the projections in the export, so import only files that you trust.
///
/// # Errors
/// Fails if the file is damaged, or if the store is not empty or cannot be written. It is then left
/// without rows.
pub async fn import(
    file: impl AsRef<Path>,
    store: &str,
    mut progress: impl FnMut(&Totals) + Send,
) -> Result<Totals, BackupError> {
    let file = Location::File(file.as_ref().to_owned());
    let store = Target::At(Location::database(store)?);
    transfer(Source::At(file), store, &mut progress).await
}

/// Like [`import`], but reads a stream to its end, on a thread that may block.
///
/// # Errors
/// As [`import`], with the path `-`.
pub async fn import_from(
    input: impl Read + Send + 'static,
    store: &str,
    mut progress: impl FnMut(&Totals) + Send,
) -> Result<Totals, BackupError> {
    let store = Target::At(Location::database(store)?);
    transfer(Source::Stream(Box::new(input)), store, &mut progress).await
}

/// Copies the store at the URL `from` to the empty one at `to`.
///
/// # Errors
/// As [`export`] and [`import`].
pub async fn copy(
    from: &str,
    to: &str,
    mut progress: impl FnMut(&Totals) + Send,
) -> Result<Totals, BackupError> {
    let from = Location::database(from)?;
    let to = Location::database(to)?;
    transfer(Source::At(from), Target::At(to), &mut progress).await
}

/// Reads an export file, or the store at a URL, and reports the states, events and waiting calls that
/// are malformed.
///
/// Without the program's types and keys, this cannot tell whether a value fits its type, and it passes
/// over encrypted ones. `StoredGrains::check` does both.
///
/// # Errors
/// Fails if the source cannot be read, or is a damaged file.
pub async fn check(
    source: &str,
    mut progress: impl FnMut(&Totals) + Send,
) -> Result<CheckReport, BackupError> {
    let schemes = [
        "sqlite:",
        "postgres:",
        "postgresql:",
        "mongodb://",
        "mongodb+srv://",
    ];
    let source = if schemes.iter().any(|scheme| source.starts_with(scheme)) {
        Location::database(source)?
    } else {
        Location::File(source.into())
    };
    check::run(Source::At(source), &mut progress).await
}

/// Like [`check`](fn@check), but reads an export from a stream, on a thread that may block.
///
/// # Errors
/// Fails if the stream cannot be read, or is a damaged export.
pub async fn check_from(
    input: impl Read + Send + 'static,
    mut progress: impl FnMut(&Totals) + Send,
) -> Result<CheckReport, BackupError> {
    check::run(Source::Stream(Box::new(input)), &mut progress).await
}

/// The path of a stream in errors.
const STREAM: &str = "-";

enum Source {
    At(Location),
    Stream(Box<dyn Read + Send>),
}

impl Source {
    async fn read(self, out: mpsc::Sender<Item>) -> Result<(), BackupError> {
        match self {
            Self::At(location) => location.read(out).await,
            Self::Stream(input) => {
                blocking(move || file::read_stream(input, Path::new(STREAM), &out)).await
            }
        }
    }
}

enum Target {
    At(Location),
    Stream(Box<dyn Write + Send>),
}

impl Target {
    async fn write(self, mut items: mpsc::Receiver<Item>) -> Result<(), BackupError> {
        // Nothing is created for a source that cannot be opened.
        let Some(Item::Begin(contents)) = items.recv().await else {
            return Ok(());
        };
        match self {
            Self::At(location) => location.write(contents, items).await,
            Self::Stream(output) => {
                blocking(move || file::write_stream(output, contents, items)).await
            }
        }
    }
}

/// An end of a transfer.
enum Location {
    File(PathBuf),
    /// The part of the URL after the scheme.
    #[cfg(feature = "sqlite")]
    Sqlite(String),
    #[cfg(feature = "postgres")]
    Postgres(String),
}

impl Location {
    fn database(url: &str) -> Result<Self, StoreError> {
        let url = url.trim();
        // Errors do not quote the URL, which may contain a password.
        let problem = match url.split_once(':') {
            #[cfg(feature = "sqlite")]
            Some(("sqlite", location)) => return Ok(Self::Sqlite(location.to_owned())),
            #[cfg(not(feature = "sqlite"))]
            Some(("sqlite", _)) => "SQLite requires akt's `sqlite` feature",
            #[cfg(feature = "postgres")]
            Some(("postgres" | "postgresql", _)) => return Ok(Self::Postgres(url.to_owned())),
            #[cfg(not(feature = "postgres"))]
            Some(("postgres" | "postgresql", _)) => "PostgreSQL requires akt's `postgres` feature",
            Some(("mongodb" | "mongodb+srv", _)) => {
                "MongoDB requires the crate `akt-mongodb`; use its functions `export` and `import`"
            }
            _ => "the store URL must be `sqlite:PATH` or `postgres://…`",
        };
        Err(StoreError::new(StoreErrorKind::Config, problem))
    }

    /// Sends all items. It stops without an error if the receiver is dropped.
    async fn read(self, out: mpsc::Sender<Item>) -> Result<(), BackupError> {
        match self {
            Self::File(path) => blocking(move || file::read(&path, &out)).await,
            #[cfg(feature = "sqlite")]
            Self::Sqlite(url) => {
                blocking(move || super::backends::sqlite::dump::read(&url, &out)).await
            }
            #[cfg(feature = "postgres")]
            Self::Postgres(url) => {
                Box::pin(super::backends::postgres::dump::read(&url, &out)).await
            }
        }
    }

    /// Writes the items, and keeps them only if the last is [`Item::End`].
    async fn write(
        self,
        contents: Contents,
        items: mpsc::Receiver<Item>,
    ) -> Result<(), BackupError> {
        match self {
            Self::File(path) => blocking(move || file::write(&path, contents, items)).await,
            #[cfg(feature = "sqlite")]
            Self::Sqlite(url) => {
                blocking(move || super::backends::sqlite::dump::write(&url, contents, items)).await
            }
            #[cfg(feature = "postgres")]
            Self::Postgres(url) => {
                Box::pin(super::backends::postgres::dump::write(
                    &url, contents, items,
                ))
                .await
            }
        }
    }
}

async fn blocking(
    work: impl FnOnce() -> Result<(), BackupError> + Send + 'static,
) -> Result<(), BackupError> {
    task::spawn_blocking(work).await.map_err(unavailable)?
}

/// The error for a key store in a build that cannot create its tables.
#[cfg(not(feature = "encryption"))]
pub(super) fn needs_encryption() -> BackupError {
    let detail = "the source has data keys, and writing them requires akt's `encryption` feature";
    BackupError::Unsupported(detail.to_owned())
}

/// How many batches wait between two stages.
const QUEUED_BATCHES: usize = 2;

// An `async fn` would be compiled again in every crate that awaits it.
#[inline(never)]
fn transfer(
    from: Source,
    to: Target,
    progress: Progress<'_>,
) -> BoxFuture<'_, Result<Totals, BackupError>> {
    Box::pin(async move {
        let (read, mut unmetered) = mpsc::channel(QUEUED_BATCHES);
        let (metered, unwritten) = mpsc::channel(QUEUED_BATCHES);
        let meter = async move {
            let mut totals = Totals::default();
            while let Some(item) = unmetered.recv().await {
                totals.add(&item);
                if metered.send(item).await.is_err() {
                    break;
                }
                progress(&totals);
            }
            totals
        };
        // A stage that fails drops its channel, which ends the others without an error.
        let (read, totals, written) = join3(from.read(read), meter, to.write(unwritten)).await;
        read.and(written).map(|()| totals)
    })
}

impl Contents {
    /// Fails unless the source has tables of akt.
    pub(super) fn check(self) -> Result<Self, BackupError> {
        if self.has_store || self.has_keys {
            Ok(self)
        } else {
            Err(BackupError::NoStore)
        }
    }
}

fn bytes_of(value: Option<&Value>) -> Option<&[u8]> {
    match value? {
        Value::Bytes(bytes) => Some(bytes),
        _ => None,
    }
}
