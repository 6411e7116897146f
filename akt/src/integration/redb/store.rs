//! The database file, shared by its queues and accessed from the blocking pool.

use std::fmt;
use std::marker::PhantomData;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ::redb::{Database, DatabaseError, WriteTransaction};
use parking_lot::Mutex;

use crate::base::limits::{DELIVERY_QUEUE_ATTEMPTS, DELIVERY_QUEUE_BACKOFF};
use crate::base::{panic, time};
use crate::dispatch::task;
use crate::integration::redb::FileQueue;
use crate::pattern::delivery::QueueError;
use crate::wire::Wire;

/// A file that stores durable queues. Cheap to clone. The file is closed when all clones and all of
/// its queues have been dropped.
///
/// After three failed attempts at a write, the producer or pool ends with `DeliveryFault::Queue`, and that
/// write may or may not be stored. Fix the cause, and start a new one on the same store. The store cannot
/// detect data that a failed `fsync` has left only in the page cache.
///
/// ```
/// # #[cfg(feature = "macros")] {
/// use akt::integration::redb::DeliveryStore;
/// use akt::pattern::delivery::Delivery;
/// use akt::prelude::*;
///
/// #[message]
/// pub struct Order { pub amount: u64 }
///
/// #[actor]
/// struct Desk;
///
/// #[handlers]
/// impl Desk {
///     #[handler(message)]
///     fn on_order(&mut self, order: Delivery<Order>) {
///         assert_eq!(order.amount, 3);
///     }
/// }
///
/// # let path = std::env::temp_dir().join(format!("akt-doc-{}.redb", std::process::id()));
/// # tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
/// let system = ActorSystem::new("shop")?;
/// let desk = system.spawn(Desk).await?;
/// let store = DeliveryStore::open(&path).await?;
/// let orders = Delivery::to(&desk)
///     .named("orders")
///     .durable(store.queue("orders"))
///     .start(&system)
///     .await?;
/// orders.send(Order { amount: 3 }).await?; // it is on disk
/// orders.flush().await?;
/// # system.shutdown().await;
/// # drop(store);
/// # std::fs::remove_file(&path)?;
/// # Ok::<_, Box<dyn std::error::Error>>(()) }).unwrap(); }
/// ```
#[derive(Clone)]
pub struct DeliveryStore {
    database: Arc<SharedDatabase>,
    path: Arc<PathBuf>,
}

impl DeliveryStore {
    /// Opens the file, creating it if necessary.
    ///
    /// # Errors
    /// Returns [`QueueError::InUse`] if the file is still open elsewhere after a few retries,
    /// [`QueueError::Damaged`] if it is not a store or cannot be repaired, and
    /// [`QueueError::Failed`] for other I/O errors.
    pub async fn open(path: impl AsRef<Path>) -> Result<Self, QueueError> {
        let path = Arc::new(path.as_ref().to_owned());
        let mut waits = DELIVERY_QUEUE_BACKOFF.delays();
        loop {
            let at = Arc::clone(&path);
            match blocking(move || open(&at)).await {
                Ok(database) => {
                    let database = Arc::new(database);
                    return Ok(Self { database, path });
                }
                Err(QueueError::InUse) if waits.attempts() + 1 < DELIVERY_QUEUE_ATTEMPTS => {}
                Err(error) => return Err(error),
            }
            time::sleep(waits.advance()).await;
        }
    }

    /// Returns the queue with this name. Loading fails with [`QueueError::OtherType`] if the queue
    /// has messages of a type whose wire name differs in more than its package.
    ///
    /// Handles with the same name refer to the same queue, and only the one loaded most recently
    /// may write.
    #[must_use]
    pub fn queue<M: Wire + Sync>(&self, name: impl AsRef<str>) -> FileQueue<M> {
        FileQueue {
            database: Arc::clone(&self.database),
            name: Arc::from(name.as_ref()),
            messages: PhantomData,
        }
    }

    /// Returns the path of the file.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl fmt::Debug for DeliveryStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DeliveryStore")
            .field("path", &self.path)
            .finish_non_exhaustive()
    }
}

/// A database that is reopened after an I/O error.
pub(super) struct SharedDatabase {
    /// `None` if the last attempt to reopen the file failed.
    database: Mutex<Option<Database>>,
    /// Absolute, since the working directory may change.
    path: PathBuf,
}

impl SharedDatabase {
    pub(super) fn new(database: Database, path: PathBuf) -> Self {
        let database = Mutex::new(Some(database));
        Self { database, path }
    }

    /// Runs `body` in a write transaction, and commits if it succeeds.
    pub(super) fn transact<T>(
        &self,
        body: impl FnOnce(&WriteTransaction) -> Result<T, QueueError>,
    ) -> Result<T, QueueError> {
        // Held until the transaction ends, because a live transaction keeps the file open. redb
        // allows only one writer anyway.
        let mut database = self.database.lock();
        let transaction = self.begin(&mut database)?;
        let value = body(&transaction)?;
        transaction.commit().map_err(failed)?;
        Ok(value)
    }

    /// Begins a transaction. After an I/O error or a failed commit, redb refuses to begin one until
    /// the file is reopened, which also repairs it.
    fn begin(&self, database: &mut Option<Database>) -> Result<WriteTransaction, QueueError> {
        match database.as_ref().map(Database::begin_write) {
            Some(Ok(transaction)) => return Ok(transaction),
            Some(Err(error)) => {
                tracing::warn!(path = %self.path.display(), %error, "reopening delivery store");
            }
            None => {}
        }
        // Release the file lock first. Do not create the file: an empty store would hide its loss.
        *database = None;
        let reopened = Database::open(&self.path).map_err(open_failed)?;
        database.insert(reopened).begin_write().map_err(failed)
    }
}

fn open(path: &Path) -> Result<SharedDatabase, QueueError> {
    let path = std::path::absolute(path).map_err(|error| failed(::redb::Error::Io(error)))?;
    let database = Database::create(&path).map_err(open_failed)?;
    Ok(SharedDatabase::new(database, path))
}

fn open_failed(error: DatabaseError) -> QueueError {
    match error {
        DatabaseError::DatabaseAlreadyOpen => QueueError::InUse,
        DatabaseError::Storage(error) => failed(error),
        // Retrying cannot fix an aborted repair or an unsupported format version.
        other => QueueError::Damaged(Arc::from(other.to_string())),
    }
}

/// Converts a redb error to a `QueueError`.
pub(super) fn failed(error: impl Into<::redb::Error>) -> QueueError {
    use ::redb::Error;
    let error = error.into();
    let text = Arc::from(error.to_string());
    match error {
        Error::Corrupted(_)
        | Error::UpgradeRequired(_)
        | Error::RepairAborted
        | Error::TableTypeMismatch { .. }
        | Error::TypeDefinitionChanged { .. }
        | Error::TableIsMultimap(_) => QueueError::Damaged(text),
        Error::Io(error) if is_damage(&error) => QueueError::Damaged(text),
        _ => QueueError::Failed(text),
    }
}

/// Returns `true` if the I/O error indicates a corrupt file.
fn is_damage(error: &std::io::Error) -> bool {
    use std::io::ErrorKind::{InvalidData, UnexpectedEof};
    matches!(error.kind(), InvalidData | UnexpectedEof)
}

/// Runs `body` on the blocking pool. A database panic is treated as file corruption.
pub(super) async fn blocking<T: Send + 'static>(
    body: impl FnOnce() -> Result<T, QueueError> + Send + 'static,
) -> Result<T, QueueError> {
    let caught = task::spawn_blocking(move || {
        panic::catch(body).unwrap_or_else(|payload| {
            panic::discard(payload);
            let text = "the database panicked; see the log for details";
            Err(QueueError::Damaged(Arc::from(text)))
        })
    });
    caught.await.unwrap_or_else(|error| {
        let text = format!("the runtime has shut down: {error}");
        Err(QueueError::Failed(Arc::from(text)))
    })
}
