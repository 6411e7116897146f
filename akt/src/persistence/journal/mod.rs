//! A system's connection to its store, shared by all of its durable actors.

pub(super) mod batch;
pub(super) mod epochs;
pub(super) mod event_reader;
pub(super) mod find;
pub(crate) mod poll_timer;
pub(crate) mod polling;
pub(crate) mod restore;
pub(crate) mod sharing;
pub(crate) mod startup;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Once, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use parking_lot::RwLock;
use tokio::sync::{Notify, OnceCell, Semaphore};

use super::backfill::omitters::OmittedKinds;
use super::entity::transaction::{CommitQueue, Part, Resolution};
use super::identity::actor_fields::RecordedTypes;
use super::identity::actor_names::RenameChecks;
use super::jobs::progress::Jobs;
use super::journal::batch::{Batcher, Concurrency};
use super::journal::epochs::{Raises, raise_all};
use super::journal::polling::Poller;
use super::journal::restore::RestoreDetector;
use super::journal::sharing::Sharing;
use super::records::record_kind::RecordKind;
use super::records::task::TaskEvent;
use super::store::{
    Activation, Claim, DueBy, DuePage, EntityId, Loaded, PageLimit, Record, RecordId, StoreFuture,
    Write, WriteOutcome, bounded,
};
use super::task_failure::Policy;
use super::{Store, StoreError, StoreErrorKind, StoreSource};
use crate::actor::ReplySink;
use crate::actor::admission::Admission;
use crate::base::limits::{
    DURABLE_NAME_BYTES, LOOKUP_RECORD_BYTES, STORE_BATCH_BYTES, STORE_PAGE, STORE_RECOVERIES,
};
use crate::base::thread_safe::thread_safe;
use crate::base::time::Pulse;
use crate::dispatch::Handle;
use crate::system::ActorSystem;

/// How many entities share one query for due records.
const DUE_READS: usize = 128;

pub(crate) struct Journal {
    source: StoreSource,
    #[cfg(feature = "encryption")]
    encryption: Option<Arc<super::encryption::Encryption>>,
    #[cfg(feature = "encryption")]
    clock: Arc<crate::base::time::WallClock>,
    connection: OnceCell<Connection>,
    pub(super) admission: Arc<Admission>,
    pub(super) dispatcher: Handle,
    pub(super) recoveries: Semaphore,
    pub(super) commit_queue: CommitQueue,
    pub(crate) grains: OnceLock<Arc<dyn DurableGrains>>,
    /// Beats whenever the store has accepted a write.
    pub(crate) pulse: Arc<Pulse>,
    pub(crate) jobs: Jobs,
    /// Starts the task that deletes expired records.
    pub(super) expiry: Once,
    /// The types of durable actors whose [key sweeps](super::jobs::key_sweep) have started.
    pub(super) swept_actors: RwLock<BTreeSet<Arc<str>>>,
    pub(super) restore_detector: RestoreDetector,
    pub(super) rename_checks: RenameChecks,
    pub(super) recorded_types: RecordedTypes,
    pub(super) omitted_kinds: OmittedKinds,
    pub(crate) sharing: Sharing,
    /// By kind.
    write_watchers: RwLock<BTreeMap<&'static str, Arc<Notify>>>,
    /// The name of each kind, and the initial state of its first entity. Entities share both.
    kinds: RwLock<BTreeMap<Arc<str>, OnceLock<Arc<Bytes>>>>,
}

thread_safe! {
    Journal {
        source, #[cfg(feature = "encryption")] encryption, #[cfg(feature = "encryption")] clock,
        connection, admission, dispatcher, recoveries, commit_queue, grains, pulse, jobs, expiry,
        swept_actors, restore_detector, rename_checks, recorded_types, omitted_kinds, sharing,
        write_watchers, kinds,
    }
}

pub(crate) struct Connection {
    pub(crate) store: Arc<dyn Store>,
    /// The same store, for records that hold no user data and must not depend on the key store.
    pub(crate) unencrypted: Arc<dyn Store>,
    pub(super) activations: Raises<Activation>,
    pub(super) writes: Arc<Batcher<Write, WriteOutcome>>,
    pub(super) transactions: Arc<Batcher<Vec<Write>, WriteOutcome>>,
    pub(super) loads: Arc<Batcher<EntityId, Option<Loaded>>>,
    lookups: Arc<Batcher<Vec<RecordId>, Vec<Record>>>,
    key_pages: Arc<Batcher<RecordId, Vec<Bytes>>>,
    due_reads: Arc<Batcher<DueBy, DuePage>>,
    poller: Option<Poller>,
}

impl Connection {
    /// Reads records for one entity, in a query that other lookups share.
    pub(super) async fn find(
        &self,
        entity: EntityId,
        records: Vec<RecordId>,
    ) -> Result<Vec<Record>, StoreError> {
        // Counting the size of the results bounds a query.
        let bytes = records.len() * LOOKUP_RECORD_BYTES;
        self.lookups.submit(entity, records, bytes).await
    }

    /// Reads the names of an entity's next [`STORE_PAGE`] idempotency keys, in a query that other entities share.
    pub(super) async fn key_names(
        &self,
        entity: EntityId,
        after: Bytes,
    ) -> Result<Vec<Bytes>, StoreError> {
        let start = RecordId {
            entity: entity.clone(),
            name: after,
        };
        let bytes = STORE_PAGE * DURABLE_NAME_BYTES;
        self.key_pages.submit(entity, start, bytes).await
    }

    /// Reads a page of an entity's due records. Pages of the default size share a query with other entities.
    pub(super) async fn due(&self, query: DueBy, limit: PageLimit) -> Result<DuePage, StoreError> {
        if limit != PageLimit::DEFAULT {
            let mut pages = bounded(self.store.due_pages(vec![query], limit)).await?;
            return Ok(pages.pop().unwrap_or_default());
        }
        let entity = query.entity.clone();
        let share = STORE_BATCH_BYTES / DUE_READS;
        self.due_reads.submit(entity, query, share).await
    }
}

/// Reads several groups of records, which may overlap.
fn find_groups(store: &dyn Store, groups: Vec<Vec<RecordId>>) -> StoreFuture<'_, Vec<Vec<Record>>> {
    Box::pin(async move {
        let mut ids: Vec<_> = groups.iter().flatten().cloned().collect();
        ids.sort_unstable();
        ids.dedup();
        let found = store.find(ids).await?.into_iter();
        let found: BTreeMap<_, _> = found.map(|record| (record.id(), record)).collect();
        let select = |group: &Vec<RecordId>| {
            let records = group.iter().filter_map(|id| found.get(id));
            records.cloned().collect()
        };
        Ok(groups.iter().map(select).collect())
    })
}

fn read_key_names(store: &dyn Store, after: Vec<RecordId>) -> StoreFuture<'_, Vec<Vec<Bytes>>> {
    let end = Bytes::copy_from_slice(&RecordKind::Key.end());
    store.scan_names(after, end, STORE_PAGE)
}

fn read_due(store: &dyn Store, queries: Vec<DueBy>) -> StoreFuture<'_, Vec<DuePage>> {
    store.due_pages(queries, PageLimit::DEFAULT)
}

/// The grain service, as this layer sees it.
pub(crate) trait DurableGrains: Send + Sync {
    /// Waits until this node is known to use the same store as the other hosts of its kinds.
    fn verified(&self) -> BoxFuture<'_, Result<(), StoreError>>;

    /// Returns the check that a grain without a state must pass, if another datacenter could have that state.
    fn confirm_new<'a>(
        &self,
        entity: &'a EntityId,
    ) -> Option<BoxFuture<'a, Result<(), StoreError>>>;

    /// Called after a record that is due at `due` was committed for `entity`.
    fn scheduled(self: Arc<Self>, entity: &EntityId, due: u64);

    /// Tells the other members that this node has committed events of `kind`.
    fn announce_events(&self, kind: &str);

    /// Returns `true` if all writers of `kind` tell this node of their events.
    fn are_events_announced(&self, kind: &str) -> bool;

    /// Makes the next activation of `entity` read its due records, after this one has failed.
    fn wake_successor(self: Arc<Self>, entity: &EntityId);

    /// Called after a commit that concerns the task with the record `name`.
    fn task_changed(&self, entity: &EntityId, name: &[u8], event: TaskEvent);

    /// Returns `None` unless this node has registered the task type `kind` for the grain kind `owner`.
    fn task_policy(&self, owner: &str, kind: &str) -> Option<Policy>;

    /// Takes a grain's part in a transaction to its end.
    fn transact<'a>(&'a self, part: &'a mut Part) -> BoxFuture<'a, Resolution>;

    /// Wraps the caller of a repeated transaction, to decrypt the replies in its stored response.
    fn unsealing(&self, caller: Box<dyn ReplySink>) -> Box<dyn ReplySink>;

    /// Returns `true` if erasing the grains would leave a reply in this stored response readable.
    fn outlasts_erasure(&self, response: &[u8]) -> bool;

    /// Stops keeping `entity` alive, because its start hook could store it again after a deletion.
    fn end_keep_alive<'a>(&'a self, entity: &'a EntityId) -> BoxFuture<'a, Result<(), StoreError>>;

    /// Like [`end_keep_alive`](Self::end_keep_alive), for a host of the kind. Instead of failing without a quorum, it
    /// finishes in the background.
    fn end_keep_alive_soon<'a>(&'a self, entity: &'a EntityId) -> BoxFuture<'a, ()>;

    /// Follows a step that may have set or removed the record of a grain that is kept alive.
    #[cfg(feature = "cluster")]
    fn kept_changed(&self, entity: &EntityId, is_kept: bool);

    /// Returns `true` if the grain is in a topic or a group router of this node.
    #[cfg(feature = "cluster")]
    fn is_subscribed(&self, entity: &EntityId) -> bool;

    /// Follows the commit that has stopped keeping a grain alive. akt 0.1 kept such grains in the control log.
    fn unlist_kept(&self, entity: &EntityId);

    /// Makes an activation's `write` also erase dropped fields, from the state and from the page of
    /// entries that starts at `from`. The node that has asked for this checks the result.
    fn erase_dropped<'a>(&'a self, write: &'a mut Write, from: Bytes) -> BoxFuture<'a, ()>;

    /// Stops the activation of `entity` on whichever member, because its stored data was changed.
    /// Returns the members that did not confirm.
    fn discard<'a>(&'a self, entity: &'a EntityId) -> BoxFuture<'a, Vec<SocketAddr>>;
}

impl Journal {
    pub(crate) fn of(system: &ActorSystem) -> Arc<Self> {
        system.extension().unwrap_or_else(|| {
            let source = match system.extension::<StoreSource>() {
                Some(source) => StoreSource::clone(&source),
                None => StoreSource::default_for(system),
            };
            #[cfg(feature = "encryption")]
            let encryption = system.extension();
            let admission = system.admission();
            system.extension_or(|| Self {
                admission,
                dispatcher: system.dispatcher().handle().clone(),
                source,
                #[cfg(feature = "encryption")]
                encryption,
                #[cfg(feature = "encryption")]
                clock: system.wall_clock(),
                connection: OnceCell::new(),
                recoveries: Semaphore::new(STORE_RECOVERIES),
                commit_queue: CommitQueue::default(),
                grains: OnceLock::new(),
                pulse: Arc::default(),
                jobs: Jobs::default(),
                expiry: Once::new(),
                swept_actors: RwLock::default(),
                restore_detector: RestoreDetector::default(),
                rename_checks: RenameChecks::default(),
                recorded_types: RecordedTypes::default(),
                omitted_kinds: OmittedKinds::default(),
                sharing: Sharing::default(),
                write_watchers: RwLock::default(),
                kinds: RwLock::default(),
            })
        })
    }

    pub(super) fn share_kind(&self, kind: &str) -> Arc<str> {
        if let Some((shared, _)) = self.kinds.read().get_key_value(kind) {
            return Arc::clone(shared);
        }
        let shared = Arc::from(kind);
        self.kinds.write().entry(Arc::clone(&shared)).or_default();
        shared
    }

    /// Returns `initial`, in a shared buffer unless the kind's factory varies it.
    pub(super) fn share_initial(&self, kind: &str, initial: Bytes) -> Arc<Bytes> {
        let initial = Arc::new(initial);
        let kinds = self.kinds.read();
        match kinds
            .get(kind)
            .map(|first| first.get_or_init(|| Arc::clone(&initial)))
        {
            Some(first) if *first == initial => Arc::clone(first),
            _ => initial,
        }
    }

    /// Wraps the store if encryption is configured, and otherwise checks that it never was.
    async fn with_encryption(&self, store: Arc<dyn Store>) -> Result<Arc<dyn Store>, StoreError> {
        #[cfg(feature = "encryption")]
        if let Some(encryption) = &self.encryption {
            return encryption
                .wrap_with_clock(store, Arc::clone(&self.clock))
                .await;
        }
        let marker = EntityId::new(super::records::format::ENCRYPTION_KIND, Vec::new());
        if super::listing::first(&*store, &marker, 1).await?.is_empty() {
            return Ok(store);
        }
        let detail = "the store is encrypted; configure `encryption` with its keys";
        Err(StoreError::new(StoreErrorKind::Config, detail))
    }

    /// Returns the signal that this system or a peer has committed events of `kind`. It wakes one task.
    pub(crate) fn watch_writes(&self, kind: &'static str) -> Arc<Notify> {
        Arc::clone(self.write_watchers.write().entry(kind).or_default())
    }

    /// Called after this system has committed events of `kind`.
    pub(super) fn notify_written(&self, kind: &str) {
        self.wake_reader(kind);
        if let Some(grains) = self.grains.get() {
            grains.announce_events(kind);
        }
    }

    pub(crate) fn wake_reader(&self, kind: &str) {
        if let Some(watcher) = self.write_watchers.read().get(kind) {
            watcher.notify_one();
        }
    }

    /// Returns the store without its encryption, if it is open.
    pub(super) fn open_store(&self) -> Option<&dyn Store> {
        Some(&*self.connection.get()?.unencrypted)
    }

    /// Returns the data key with which `entity` has just been loaded, if the store is encrypted.
    #[cfg_attr(
        not(feature = "encryption"),
        allow(unused_variables, clippy::unused_self)
    )]
    pub(super) fn take_key_id(&self, entity: &EntityId) -> Option<super::store::KeyId> {
        #[cfg(feature = "encryption")]
        if let Some(encryption) = &self.encryption {
            return encryption.take_loaded(entity);
        }
        None
    }

    /// Converts an entity's epoch to that of the store without its encryption.
    #[cfg_attr(not(feature = "encryption"), allow(clippy::unused_self))]
    pub(super) fn unencrypted_epoch(&self, epoch: u64) -> u64 {
        #[cfg(feature = "encryption")]
        if self.encryption.is_some() {
            return super::encryption::inner_epoch(epoch);
        }
        epoch
    }

    /// Makes a write that matches nothing. A read would also succeed on a read-only replica.
    pub(crate) async fn probe(&self, slack: Duration) {
        let claim = Claim::new("akt.probe", 0, 0, 1);
        if self.poll_claim(slack, claim).await.is_ok() {
            self.pulse.beat();
        }
    }

    /// Returns a read that tests the key store, or `None` if there is no key store.
    pub(crate) fn probe_keys(&self) -> Option<StoreFuture<'_, ()>> {
        #[cfg(feature = "encryption")]
        if let Some(encryption) = &self.encryption {
            return Some(Box::pin(bounded(encryption.probe())));
        }
        None
    }

    /// Returns `true` if the store is a database server, even if it is not open yet.
    pub(super) fn is_remote(&self) -> bool {
        self.source.is_remote()
    }

    pub(super) fn poller(&self) -> Option<&Poller> {
        self.connection.get()?.poller.as_ref()
    }

    /// Describes the conditions of the database server that need an operator.
    pub(crate) fn warnings(&self) -> Vec<String> {
        self.open_store().map(Store::warnings).unwrap_or_default()
    }

    pub(crate) fn is_open(&self) -> bool {
        self.connection.initialized()
    }

    /// Opens the store, unless it is open. A failure is retried by the next call.
    pub(crate) async fn connect(&self) -> Result<&Connection, StoreError> {
        if let Some(connection) = self.connection.get() {
            return Ok(connection);
        }
        let open = || async {
            let unencrypted = self.source.open().await?;
            let store = self.with_encryption(Arc::clone(&unencrypted)).await?;
            let commits = Concurrency::Commits(Arc::default());
            Ok(Connection {
                activations: Raises(Batcher::new(
                    &store,
                    &self.pulse,
                    self,
                    Concurrency::Loads,
                    raise_all,
                )),
                writes: Batcher::new(
                    &store,
                    &self.pulse,
                    self,
                    commits.clone(),
                    |store, writes| store.commit(writes),
                ),
                transactions: Batcher::new(
                    &store,
                    &self.pulse,
                    self,
                    commits,
                    |store, transactions| store.commit_transactions(transactions),
                ),
                loads: Batcher::new(
                    &store,
                    &self.pulse,
                    self,
                    Concurrency::Loads,
                    |store, entities| store.load(entities),
                ),
                // These only read, so they must not beat the pulse.
                lookups: Batcher::new(
                    &store,
                    &Arc::default(),
                    self,
                    Concurrency::Serial,
                    find_groups,
                ),
                key_pages: Batcher::new(
                    &store,
                    &Arc::default(),
                    self,
                    Concurrency::Serial,
                    read_key_names,
                ),
                due_reads: Batcher::new(
                    &store,
                    &Arc::default(),
                    self,
                    Concurrency::Reads,
                    read_due,
                ),
                poller: Poller::of(&unencrypted),
                store,
                unencrypted,
            })
        };
        Box::pin(bounded(self.connection.get_or_try_init(open)))
            .await
            .map_err(StoreError::unwritten)
    }
}

pub(super) fn superseded(detail: &str) -> StoreError {
    StoreError::new(StoreErrorKind::Superseded, detail)
}
