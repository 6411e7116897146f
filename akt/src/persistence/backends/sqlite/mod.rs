//! The embedded store: connections and transactions.

pub(in crate::persistence) mod dump;
mod entries;
mod indexed;
mod inspect;
#[cfg(feature = "encryption")]
pub(in crate::persistence) mod keys;
mod migrate;
mod open_file;
mod outputs;
mod projections;
mod queries;
mod read_only;
pub(in crate::persistence) mod rename;
mod secondary;
mod session;
mod timeline;
mod url;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use rusqlite::{Connection, ErrorCode, Transaction, TransactionBehavior};
use tokio::sync::Mutex;

use self::open_file::OpenFile;
use self::timeline::Timeline;
use super::schema::{Schema, Script};
use crate::actor::{StoreError, StoreErrorKind};
use crate::dispatch::task;
use crate::persistence::store::{
    Activation, Claim, Claimed, EntityId, Event, LogSync, PageLimit, PollRead, PollResult,
    ProjectionStore, Record, SliceRange, Store, StoreFeature, StoreFuture, StoreProfile, Write,
    WriteOutcome, unavailable,
};

const SCHEMA: Schema = Schema {
    meta: "akt_meta",
    scripts: &[
        Script::new(1, 0, include_str!("v1.sql")),
        Script::new(2, 0, include_str!("v2.sql")),
        Script::new(2, 1, include_str!("r1.sql")),
        Script::new(3, 1, include_str!("v3.sql")),
    ],
};

/// The growth of the write-ahead log, in pages, after which it is checkpointed.
const CHECKPOINT_PAGES: i64 = 8192;

/// How many times to wait a millisecond for another process's lock.
const LOCK_ATTEMPTS: i32 = 5000;

/// The number of prepared statements that a connection keeps, including those of projections.
const CACHED_STATEMENTS: usize = 128;

/// A store in an SQLite file, in WAL mode with a sync for every write.
///
/// The processes of one host can share the file, but it must not be on a network file system.
/// SQLite has one writer at a time, so a process that is paused inside a write blocks the others.
/// Their calls fail with [`StoreErrorKind::Unavailable`] until it resumes or exits.
#[derive(Debug, Clone)]
pub struct SqliteStore {
    id: u64,
    writer: Arc<Mutex<Writer>>,
    reader: Arc<Mutex<Connection>>,
    /// For users' queries, which must not delay recovery.
    tables: Arc<Mutex<Connection>>,
    timeline: Arc<Timeline>,
}

impl SqliteStore {
    /// Opens the file, creating it and its directory if necessary, and migrates its schema.
    ///
    /// # Errors
    /// Fails if the file cannot be opened, is not a database, or has a newer schema. It also fails if the
    /// schema has an earlier version, and another process keeps the file open for 3 s.
    pub async fn open(path: impl Into<PathBuf>) -> Result<Self, StoreError> {
        let path = path.into();
        let open = move || {
            Self::open_blocking(&path)
                .map_err(|error| error.with_detail(format!("{path:?}: {}", error.detail())))
        };
        task::spawn_blocking(open).await.map_err(unavailable)?
    }

    fn open_blocking(path: &Path) -> Result<Self, StoreError> {
        let invalid = |error| StoreError::new(StoreErrorKind::Config, error);
        // An absolute path is never one of SQLite's special names, such as `:memory:`.
        let path = std::path::absolute(path).map_err(invalid)?;
        path.parent()
            .map_or(Ok(()), std::fs::create_dir_all)
            .map_err(invalid)?;
        Self::connect_all(&path)
    }

    /// Opens the store's connections to an absolute path or a `file:` URI.
    fn connect_all(path: &Path) -> Result<Self, StoreError> {
        let mut writer = migrate::connect_upgraded(path)?;
        migrate::migrate(&mut writer, &SCHEMA)?;
        let id: i64 = writer
            .query_row("SELECT id FROM akt_meta", [], |row| row.get(0))
            .map_err(failed)?;
        let reader = || {
            let connection = connect(path)?;
            connection.execute_batch("PRAGMA query_only = ON")?;
            Ok(Arc::new(Mutex::new(connection)))
        };
        Ok(Self {
            id: id.cast_unsigned(),
            writer: Arc::new(Mutex::new(Writer {
                connection: writer,
                file: OpenFile::at(path),
                log_size: 0,
                syncs: true,
                is_log_synced: false,
            })),
            reader: reader().map_err(failed)?,
            tables: reader().map_err(failed)?,
            timeline: Arc::default(),
        })
    }

    fn read<T: Send + 'static>(
        &self,
        query: impl FnOnce(&Connection) -> rusqlite::Result<T> + Send + 'static,
    ) -> StoreFuture<'_, T> {
        blocking(&self.reader, |connection| query(connection).map_err(failed))
    }

    fn write<T: Send + 'static>(
        &self,
        change: impl FnOnce(&Connection) -> rusqlite::Result<T> + Send + 'static,
    ) -> StoreFuture<'_, T> {
        blocking(&self.writer, move |writer| {
            writer.run(LogSync::Awaited, change)
        })
    }
}

#[derive(Debug)]
struct Writer {
    connection: Connection,
    file: OpenFile,
    /// The last known size of the log, in multiples of [`CHECKPOINT_PAGES`].
    log_size: i64,
    /// Whether the connection is set to sync its commits.
    syncs: bool,
    /// Until then, the log may hold a write of a process that crashed before its sync, or one whose
    /// sync failed. An activation must not depend on either.
    is_log_synced: bool,
}

impl Writer {
    fn run<T>(
        &mut self,
        sync: LogSync,
        change: impl FnOnce(&Connection) -> rusqlite::Result<T>,
    ) -> Result<T, StoreError> {
        let was_synced = std::mem::take(&mut self.is_log_synced);
        let changes = self.connection.total_changes();
        let transaction = self.begin_with(sync == LogSync::Awaited || !was_synced)?;
        let result = change(&transaction).map_err(failed)?;
        transaction.commit().map_err(commit_failed)?;
        // A transaction without changes syncs nothing.
        self.is_log_synced = was_synced || self.connection.total_changes() != changes;
        self.after_commit();
        Ok(result)
    }

    /// Begins a transaction that holds the write lock. It is rolled back if it is dropped.
    fn begin(&mut self) -> Result<Transaction<'_>, StoreError> {
        self.begin_with(true)
    }

    fn begin_with(&mut self, syncs: bool) -> Result<Transaction<'_>, StoreError> {
        self.file.check()?;
        if self.syncs != syncs {
            // `NORMAL` still syncs around checkpoints, so a power loss cannot corrupt the file.
            let pragma = if syncs {
                "PRAGMA synchronous = FULL"
            } else {
                "PRAGMA synchronous = NORMAL"
            };
            self.syncs = false;
            self.connection.execute_batch(pragma).map_err(failed)?;
            self.syncs = syncs;
        }
        self.connection
            .transaction_with_behavior(TransactionBehavior::Immediate)
            .map_err(failed)
    }

    fn after_commit(&mut self) {
        if let Err(error) = self.checkpoint() {
            tracing::warn!(%error, "SQLite checkpoint failed");
        }
    }

    /// Empties the log if it has grown. SQLite's automatic checkpoints let other processes keep
    /// writing, so under load they never catch up and the log grows without limit.
    fn checkpoint(&mut self) -> rusqlite::Result<()> {
        let db = &mut self.connection;
        let pages: i64 = db
            .prepare_cached("PRAGMA wal_checkpoint(NOOP)")?
            .query_row([], |row| row.get(1))?;
        if std::mem::replace(&mut self.log_size, pages / CHECKPOINT_PAGES) >= self.log_size {
            return Ok(());
        }
        // A long reader, such as a backup, must not stall the writers.
        db.busy_handler(Some(|attempt| wait(attempt * 20)))?;
        let result = db.execute_batch("PRAGMA wal_checkpoint(RESTART)");
        db.busy_handler(Some(wait)).and(result)
    }
}

fn blocking<C: Send + 'static, T: Send + 'static>(
    connection: &Arc<Mutex<C>>,
    work: impl FnOnce(&mut C) -> Result<T, StoreError> + Send + 'static,
) -> StoreFuture<'_, T> {
    Box::pin(async move {
        let mut connection = Arc::clone(connection).lock_owned().await;
        let done = task::spawn_blocking(move || work(&mut connection)).await;
        done.map_err(|error| StoreError::new(StoreErrorKind::OutcomeUnknown, error))?
    })
}

fn connect(path: &Path) -> rusqlite::Result<Connection> {
    #[allow(unused_mut, reason = "only newer versions of rusqlite need it")]
    let mut connection = Connection::open(path)?;
    connection.set_prepared_statement_cache_capacity(CACHED_STATEMENTS);
    connection.busy_timeout(Duration::ZERO)?;
    // Switching to WAL can report a busy database without calling the busy handler.
    for attempt in 0.. {
        let configured = connection.execute_batch(
            "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA fullfsync = ON;
             PRAGMA cache_size = -32768; PRAGMA wal_autocheckpoint = 0;
             PRAGMA journal_size_limit = 67108864",
        );
        match configured {
            Ok(()) => break,
            Err(error)
                if error.sqlite_error_code() == Some(ErrorCode::DatabaseBusy) && wait(attempt) => {}
            Err(error) => return Err(error),
        }
    }
    connection.busy_handler(Some(wait))?;
    Ok(connection)
}

/// SQLite's own backoff grows to 100 ms, which lets a busy process starve the others.
fn wait(attempt: i32) -> bool {
    std::thread::sleep(Duration::from_millis(1));
    attempt < LOCK_ATTEMPTS
}

fn failed(error: rusqlite::Error) -> StoreError {
    let kind = match error.sqlite_error_code() {
        Some(ErrorCode::NotADatabase | ErrorCode::CannotOpen) => StoreErrorKind::Config,
        _ => StoreErrorKind::Unavailable,
    };
    StoreError::new(kind, &error).with_source(error)
}

/// The commit record may be on disk although a later write or the sync failed.
fn commit_failed(error: rusqlite::Error) -> StoreError {
    StoreError::new(StoreErrorKind::OutcomeUnknown, &error).with_source(error)
}

impl Store for SqliteStore {
    fn id(&self) -> u64 {
        self.id
    }

    fn profile(&self) -> StoreProfile {
        StoreProfile {
            timeline_can_miss_a_loss: true,
            ..StoreProfile::embedded()
        }
    }

    fn warnings(&self) -> Vec<String> {
        Vec::new()
    }

    fn poll(&self, reads: Vec<PollRead>) -> StoreFuture<'_, Vec<PollResult>> {
        Box::pin(async move { Ok(vec![PollResult::Skipped; reads.len()]) })
    }

    fn concurrent_commits(&self) -> usize {
        1
    }

    fn commit_group(&self, _: &[Write]) -> u64 {
        0
    }

    fn server_time(&self) -> StoreFuture<'_, Option<u64>> {
        Box::pin(async { Ok(None) })
    }

    fn activate(&self, entities: Vec<EntityId>, sync: LogSync) -> StoreFuture<'_, Vec<Activation>> {
        let raise = move |db: &Connection| {
            entities
                .iter()
                .map(|entity| queries::activate(db, entity))
                .collect()
        };
        blocking(&self.writer, move |writer| writer.run(sync, raise))
    }

    fn commit(&self, writes: Vec<Write>) -> StoreFuture<'_, Vec<WriteOutcome>> {
        self.write(move |db| queries::commit(db, writes))
    }

    fn commit_transactions(
        &self,
        transactions: Vec<Vec<Write>>,
    ) -> StoreFuture<'_, Vec<WriteOutcome>> {
        self.write(move |db| queries::commit_transactions(db, transactions))
    }

    fn event_page<'a>(
        &'a self,
        entity: &'a EntityId,
        after: u64,
        limit: PageLimit,
    ) -> StoreFuture<'a, Vec<Event>> {
        let entity = entity.clone();
        self.read(move |db| queries::events(db, &entity, after, limit))
    }

    fn slice_events<'a>(
        &'a self,
        kind: &'a str,
        ranges: &'a [SliceRange],
        limit: usize,
    ) -> StoreFuture<'a, Vec<Event>> {
        let kind = Arc::<str>::from(kind);
        let ranges = ranges.to_vec();
        self.read(move |db| queries::slice_events(db, &kind, &ranges, limit))
    }

    fn erase<'a>(&'a self, _: &'a EntityId) -> StoreFuture<'a, ()> {
        Box::pin(async { Err(StoreError::unsupported(StoreFeature::Erasure)) })
    }

    fn projections(&self) -> &dyn ProjectionStore {
        self
    }

    fn due<'a>(
        &'a self,
        entity: &'a EntityId,
        now: u64,
        limit: usize,
    ) -> StoreFuture<'a, Vec<Record>> {
        let entity = entity.clone();
        self.read(move |db| queries::due(db, &entity, now, limit))
    }

    fn claim<'a>(&'a self, claim: Claim<'a>) -> StoreFuture<'a, Claimed> {
        let Claim {
            kind,
            now,
            until,
            limit,
            ..
        } = claim;
        let kind = kind.to_owned();
        let again = kind.clone();
        Box::pin(async move {
            // Polling must not take the write lock.
            let next = self.read(move |db| queries::next_wake(db, &kind)).await?;
            if next.is_none_or(|next| next > now) {
                return Ok(Claimed {
                    keys: Vec::new(),
                    next,
                });
            }
            self.write(move |db| queries::claim(db, &again, now, until, limit))
                .await
        })
    }
}
