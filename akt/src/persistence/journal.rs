//! A system's connection to its store, shared by all of its durable actors.

use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use parking_lot::RwLock;
use tokio::sync::{Notify, OnceCell, Semaphore};

use super::batch::Batcher;
use super::store::{Activation, EntityId, Write, WriteOutcome};
use super::{Store, StoreError, StoreErrorKind, StoreSource};
use crate::base::limits::{STORE_RECOVERIES, STORE_TIMEOUT};
use crate::base::time;
use crate::system::ActorSystem;

pub(crate) struct Journal {
    source: StoreSource,
    #[cfg(feature = "encryption")]
    encryption: Option<Arc<super::encryption::Encryption>>,
    connection: OnceCell<Connection>,
    pub(super) recoveries: Semaphore,
    pub(crate) grains: OnceLock<Arc<dyn DurableGrains>>,
    /// By kind.
    write_watchers: RwLock<BTreeMap<&'static str, Arc<Notify>>>,
}

pub(crate) struct Connection {
    pub(crate) store: Arc<dyn Store>,
    pub(super) activations: Arc<Batcher<EntityId, Activation>>,
    pub(super) writes: Arc<Batcher<Write, WriteOutcome>>,
}

/// The grain service, as this layer sees it.
pub(crate) trait DurableGrains: Send + Sync {
    /// Waits until this node is known to use the same store as the other hosts of its kinds.
    fn verified(&self) -> BoxFuture<'_, Result<(), StoreError>>;

    /// Called after a record that is due at `due` was committed for `entity`.
    fn scheduled(self: Arc<Self>, entity: &EntityId, due: u64);
}

impl Journal {
    pub(crate) fn of(system: &ActorSystem) -> Arc<Self> {
        system.extension().unwrap_or_else(|| {
            let source = match system.extension::<StoreSource>() {
                Some(source) => StoreSource::clone(&source),
                None => StoreSource::default_for(system.name()),
            };
            #[cfg(feature = "encryption")]
            let encryption = system.extension();
            system.extension_or(|| Self {
                source,
                #[cfg(feature = "encryption")]
                encryption,
                connection: OnceCell::new(),
                recoveries: Semaphore::new(STORE_RECOVERIES),
                grains: OnceLock::new(),
                write_watchers: RwLock::default(),
            })
        })
    }

    /// Wraps the store if encryption is configured, and otherwise checks that it never was.
    async fn with_encryption(&self, store: Arc<dyn Store>) -> Result<Arc<dyn Store>, StoreError> {
        #[cfg(feature = "encryption")]
        if let Some(encryption) = &self.encryption {
            return encryption.wrap(store).await;
        }
        let marker = EntityId::new(super::format::ENCRYPTION_KIND, Vec::new());
        if store.due(&marker, 0, 1).await?.is_empty() {
            return Ok(store);
        }
        let detail = "the store is encrypted; configure `encryption` with its keys";
        Err(StoreError::new(StoreErrorKind::Config, detail))
    }

    /// Returns the signal that this system has committed a write of `kind`. It wakes one task.
    pub(crate) fn watch_writes(&self, kind: &'static str) -> Arc<Notify> {
        Arc::clone(self.write_watchers.write().entry(kind).or_default())
    }

    pub(super) fn notify_written(&self, kind: &str) {
        if let Some(watcher) = self.write_watchers.read().get(kind) {
            watcher.notify_one();
        }
    }

    #[cfg(feature = "admin")]
    pub(crate) fn is_open(&self) -> bool {
        self.connection.initialized()
    }

    /// Opens the store, unless it is open. A failure is retried by the next call.
    pub(crate) async fn connect(&self) -> Result<&Connection, StoreError> {
        if let Some(connection) = self.connection.get() {
            return Ok(connection);
        }
        let open = || async {
            let store = self.source.open().await?;
            let store = self.with_encryption(store).await?;
            let writers = store.concurrent_commits().max(1);
            Ok(Connection {
                // With one worker, a canceled activation cannot overtake its successor.
                activations: Batcher::new(Arc::clone(&store), 1, |store, entities| {
                    store.activate(entities)
                }),
                writes: Batcher::new(Arc::clone(&store), writers, |store, writes| {
                    store.commit(writes)
                }),
                store,
            })
        };
        Box::pin(bounded(self.connection.get_or_try_init(open)))
            .await
            .map_err(StoreError::unwritten)
    }
}

/// Runs a store operation, turning a timeout or a panic into an error.
pub(crate) async fn bounded<T>(
    operation: impl Future<Output = Result<T, StoreError>>,
) -> Result<T, StoreError> {
    let detail = match time::within(STORE_TIMEOUT, AssertUnwindSafe(operation).catch_unwind()).await
    {
        Some(Ok(result)) => return result,
        Some(Err(_)) => "the store panicked".to_owned(),
        None => format!("no response within {STORE_TIMEOUT:?}"),
    };
    Err(StoreError::new(StoreErrorKind::OutcomeUnknown, detail))
}

pub(crate) fn unavailable(detail: impl std::fmt::Display) -> StoreError {
    StoreError::new(StoreErrorKind::Unavailable, detail)
}

/// Rounds up, and saturates low enough that sums of times fit a signed SQL integer.
pub(crate) fn millis(duration: Duration) -> u64 {
    const MAX: u64 = 1 << 56;
    u64::try_from(duration.as_nanos().div_ceil(1_000_000)).map_or(MAX, |millis| millis.min(MAX))
}

pub(crate) fn unix_millis(time: SystemTime) -> u64 {
    millis(time.duration_since(UNIX_EPOCH).unwrap_or_default())
}
