//! The public store, which runs each call as an [operation](crate::operation) on its backend.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use akt::persistence::StoreError;
use akt::persistence::store::{
    Activation, Claim, Claimed, DueBy, DuePage, EntityHistory, EntityId, EntryStore, Event,
    FillOutcome, IndexFill, IndexId, IndexScan, IndexedStore, InspectableStore, KindUsage,
    ListedEntity, Loaded, LogSync, PageLimit, PollRead, PollResult, Positions, ProjectionStore,
    ProjectionWrite, RangeRemoval, Record, RecordId, RecordPage, RecordRange, SaveOutcome,
    ScannedIndex, SecondaryIndexStore, SliceRange, Statement, Store, StoreFeature, StoreFuture,
    StoreProfile, StoredIndex, StoredProjection, Value, Write, WriteOutcome,
};
use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_64;

use crate::backend::Backend;
use crate::commit::only_shard;
use crate::error::unavailable;
use crate::layout;
use crate::needs::Needs;
use crate::operation::Effect::{self, Commits, Repeatable, Writes};
use crate::operation::Operations;

/// Each of these batches runs one transaction for each shard.
const CONCURRENT_COMMITS: usize = 4;

/// A shard that is going down must not delay the reads that do not need it, such as a node's health check.
const POLL_TIMEOUT: Duration = Duration::from_millis(500);

/// A store in a MongoDB database. Clones share their connections.
///
/// Its collections start with `akt_`. It has no SQL, so projections cannot write tables to it.
///
/// A write that deletes thousands of events hides them at once, and the nodes remove them in the background. A
/// kind's lists of failed calls and suspended sagas are each on one shard.
///
/// # Roles
///
/// Give all nodes the same user.
///
/// | Role | Needed |
/// |---|---|
/// | `readWrite` on the database | Always. It is enough for a replica set |
/// | `clusterManager`, or `atlasAdmin` on Atlas | To shard a new or restored store |
/// | `clusterMonitor` | Recommended on a sharded cluster, so that the store can see which shard has which data |
///
/// Without `clusterMonitor`, the store assumes that the data is divided into four equal ranges. If it is not, more
/// commits span several shards, and a shard that fails may delay the calls to the others. The transactions of a router
/// that has crashed also hold their locks until they time out.
///
/// # Shards
///
/// Each grain belongs to one of 64 slices, by a hash of its key. A new store gives each shard an equal range of slices.
///
/// You can add shards and move ranges while the nodes run. MongoDB's balancer evens out data size, not load. To move
/// load yourself, use `moveRange` on the collection `akt_data`, whose IDs start with the slice as two hexadecimal
/// digits. This moves the slices 21 to 31:
///
/// ```js
/// db.adminCommand({ moveRange: "shop.akt_data", min: { _id: "15" }, max: { _id: "20" }, toShard: "shard2" })
/// ```
///
/// If a replica set becomes the first shard of a cluster, restart all nodes with the routers' URL. The first node to
/// restart shards the collections. Once there is a second shard, the store of a node with the old URL fails with
/// `Config`. MongoDB itself refuses that node, unless it has the role `root` or authentication is off. In those two
/// cases, the node checks once a second, so do not move a range right after adding the shard.
///
/// # While a shard is down
///
/// A shard counts as down if it does not reply within 1.5 seconds, or reach its majority within 4, while another
/// one replies promptly. Until the store has noticed, other calls can wait. After that, only these fail, and at once:
///
/// | Operation | Fails if the shard has |
/// |---|---|
/// | A grain's loads, writes and reminders | The grain, or its encryption key |
/// | A transaction, or a write with durable sends | A participant or a recipient, or its key |
/// | The first write of a new grain | The document that records the kind's removed rows |
/// | A write that deletes events | The database's unsharded collections |
/// | An encrypted write that schedules the expiry of idempotency keys | The encryption key of the kind's expiry tasks |
/// | Unique values, index queries, projections, expiry and listings | Any data |
///
/// If the shard was in a two-phase commit, MongoDB also keeps that commit's documents locked on the other shards. Calls
/// to those grains fail too. If the commit has events, so do other writes of events in the same kinds and slices.
#[derive(Clone)]
pub struct MongoStore {
    backend: Backend,
    operations: Arc<Operations>,
}

impl MongoStore {
    /// Connects to the database that a `mongodb://` URL names, and creates the collections. On a
    /// sharded cluster, it divides a new store evenly among the shards.
    ///
    /// It creates missing indexes, and shards a store that was restored without its sharding.
    ///
    /// Unless the URL sets them, `heartbeatFrequencyMS` is 2000, `connectTimeoutMS` is 5000, and `maxPoolSize` is 64, or
    /// 256 for routers. With a smaller pool, a shard that is down can occupy all connections.
    ///
    /// The store reads from primaries, with majority read and write concerns.
    ///
    /// The URL must not have `journal=false`, or another `w`, `readConcernLevel` or `readPreference`. A URL that
    /// names one shard is detected only with the role `clusterMonitor`, or without authentication.
    ///
    /// # Errors
    /// Fails with [`Config`](akt::persistence::StoreErrorKind::Config) if the URL names no database
    /// or asks for weaker guarantees, the server is standalone, a shard or older than 8.0, a later
    /// release has written the store, a node of akt 0.1 is still using it, a collection has a collation,
    /// or an import into it has not finished. Fails with
    /// [`Unavailable`](akt::persistence::StoreErrorKind::Unavailable) if no primary can be reached.
    pub async fn connect(url: &str) -> Result<Self, StoreError> {
        let backend = Backend::connect(url).await?;
        let operations = Operations::new(Arc::clone(&backend.shared.monitor));
        Ok(Self {
            backend,
            operations,
        })
    }

    fn run<T, F>(
        &self,
        needs: Needs,
        effect: Effect,
        work: impl FnOnce(Backend) -> F,
    ) -> StoreFuture<'_, T>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, StoreError>> + Send + 'static,
    {
        let work = Box::pin(work(self.backend.clone()));
        Box::pin(self.operations.run(needs, effect, work))
    }
}

impl Store for MongoStore {
    fn id(&self) -> u64 {
        self.backend.id
    }

    fn profile(&self) -> StoreProfile {
        StoreProfile::remote()
    }

    fn warnings(&self) -> Vec<String> {
        Vec::new()
    }

    fn poll(&self, reads: Vec<PollRead>) -> StoreFuture<'_, Vec<PollResult>> {
        let poll = self.run(Needs::AllShards, Repeatable, move |backend| async move {
            backend.poll(&reads).await
        });
        Box::pin(async move {
            let result = tokio::time::timeout(POLL_TIMEOUT, poll).await;
            result.map_err(|_| unavailable("a MongoDB shard is slow to respond"))?
        })
    }

    fn concurrent_commits(&self) -> usize {
        CONCURRENT_COMMITS
    }

    fn commit_group(&self, writes: &[Write]) -> u64 {
        if !self.backend.is_sharded {
            return 0;
        }
        only_shard(&self.backend.routes(), writes).map_or(0, |shard| xxh3_64(shard.as_bytes()))
    }

    fn server_time(&self) -> StoreFuture<'_, Option<u64>> {
        self.run(Needs::Nothing, Repeatable, move |backend| async move {
            backend.server_time().await
        })
    }

    fn activate(&self, entities: Vec<EntityId>, _: LogSync) -> StoreFuture<'_, Vec<Activation>> {
        let needs = Needs::activations(&entities);
        self.run(needs, Repeatable, move |backend| async move {
            backend.activate_all(entities).await
        })
    }

    fn commit(&self, writes: Vec<Write>) -> StoreFuture<'_, Vec<WriteOutcome>> {
        let needs = Needs::writes(&writes);
        self.run(needs, Commits, move |backend| async move {
            let transactions = writes.into_iter().map(|write| vec![write]).collect();
            backend.commit_all(transactions).await
        })
    }

    fn commit_transactions(
        &self,
        transactions: Vec<Vec<Write>>,
    ) -> StoreFuture<'_, Vec<WriteOutcome>> {
        let needs = Needs::writes(transactions.iter().flatten());
        self.run(needs, Commits, move |backend| async move {
            backend.commit_all(transactions).await
        })
    }

    fn event_page<'a>(
        &'a self,
        entity: &'a EntityId,
        after: u64,
        limit: PageLimit,
    ) -> StoreFuture<'a, Vec<Event>> {
        let needs = Needs::entity(entity);
        let entity = entity.clone();
        self.run(needs, Repeatable, move |backend| async move {
            backend.undeleted_events(&entity, after, limit).await
        })
    }

    fn slice_events<'a>(
        &'a self,
        kind: &'a str,
        ranges: &'a [SliceRange],
        limit: usize,
    ) -> StoreFuture<'a, Vec<Event>> {
        let kind = kind.to_owned();
        let ranges = ranges.to_vec();
        self.run(Needs::AllShards, Repeatable, move |backend| async move {
            backend.slice_events(&kind, &ranges, limit).await
        })
    }

    fn due<'a>(
        &'a self,
        entity: &'a EntityId,
        now: u64,
        limit: usize,
    ) -> StoreFuture<'a, Vec<Record>> {
        let needs = Needs::entity(entity);
        let entity = entity.clone();
        self.run(needs, Repeatable, move |backend| async move {
            backend.due(&entity, now, limit).await
        })
    }

    fn claim<'a>(&'a self, claim: Claim<'a>) -> StoreFuture<'a, Claimed> {
        let Claim {
            kind,
            now,
            until,
            limit,
            ..
        } = claim;
        let needs = Needs::Reachable(self.backend.routes());
        let kind = kind.to_owned();
        self.run(needs, Writes, move |backend| async move {
            backend.claim_due(&kind, now, until, limit).await
        })
    }

    fn erase<'a>(&'a self, _: &'a EntityId) -> StoreFuture<'a, ()> {
        Box::pin(async { Err(StoreError::unsupported(StoreFeature::Erasure)) })
    }

    fn projections(&self) -> &dyn ProjectionStore {
        self
    }
}

impl IndexedStore for MongoStore {
    fn load(&self, entities: Vec<EntityId>) -> StoreFuture<'_, Vec<Option<Loaded>>> {
        let needs = Needs::each(&entities, Needs::entity);
        self.run(needs, Repeatable, move |backend| async move {
            IndexedStore::load(&backend, entities).await
        })
    }

    fn find(&self, records: Vec<RecordId>) -> StoreFuture<'_, Vec<Record>> {
        let needs = Needs::records(records.iter().cloned());
        self.run(needs, Repeatable, move |backend| async move {
            backend.find(records).await
        })
    }

    fn scan<'a>(
        &'a self,
        entity: &'a EntityId,
        after: &'a [u8],
        before: &'a [u8],
        limit: usize,
    ) -> StoreFuture<'a, Vec<Record>> {
        let needs = Needs::entity(entity);
        let entity = entity.clone();
        let after = after.to_vec();
        let before = before.to_vec();
        self.run(needs, Repeatable, move |backend| async move {
            backend.scan(&entity, &after, &before, limit).await
        })
    }

    fn scan_names(
        &self,
        after: Vec<RecordId>,
        before: Bytes,
        limit: usize,
    ) -> StoreFuture<'_, Vec<Vec<Bytes>>> {
        let needs = Needs::each(after.iter().map(|id| &id.entity), Needs::entity);
        self.run(needs, Repeatable, move |backend| async move {
            backend.scan_names(after, before, limit).await
        })
    }

    fn due_in_order(&self, queries: Vec<DueBy>, limit: usize) -> StoreFuture<'_, Vec<Record>> {
        let needs = Needs::each(queries.iter().map(|due| &due.entity), Needs::entity);
        self.run(needs, Repeatable, move |backend| async move {
            backend.due_in_order(queries, limit).await
        })
    }

    fn due_pages(&self, queries: Vec<DueBy>, limit: PageLimit) -> StoreFuture<'_, Vec<DuePage>> {
        let needs = Needs::each(queries.iter().map(|due| &due.entity), Needs::entity);
        self.run(needs, Repeatable, move |backend| async move {
            backend.due_pages(queries, limit).await
        })
    }

    fn remove(&self, records: Vec<Record>) -> StoreFuture<'_, ()> {
        let needs = Needs::records(records.iter().map(Record::id));
        self.run(needs, Writes, move |backend| async move {
            backend.remove(records).await
        })
    }
}

impl EntryStore for MongoStore {
    fn range(&self, range: RecordRange) -> StoreFuture<'_, RecordPage> {
        let needs = Needs::entity(&range.entity);
        self.run(needs, Repeatable, move |backend| async move {
            backend.range(range).await
        })
    }

    fn remove_ranges(&self, ranges: Vec<RangeRemoval>) -> StoreFuture<'_, ()> {
        let needs = Needs::each(
            ranges
                .iter()
                .flat_map(|range| [&range.entity, &range.require.entity]),
            Needs::entity,
        );
        self.run(needs, Commits, move |backend| async move {
            backend.remove_ranges(ranges).await
        })
    }
}

impl InspectableStore for MongoStore {
    fn usage(&self) -> StoreFuture<'_, Vec<KindUsage>> {
        self.run(Needs::AllShards, Repeatable, move |backend| async move {
            backend.usage().await
        })
    }

    fn kinds(&self) -> StoreFuture<'_, Vec<String>> {
        self.run(Needs::AllShards, Repeatable, move |backend| async move {
            backend.kinds().await
        })
    }

    fn list<'a>(
        &'a self,
        kind: &'a str,
        from: &'a [u8],
        limit: usize,
    ) -> StoreFuture<'a, Vec<ListedEntity>> {
        let needs = if limit == 1 {
            Needs::entity(&EntityId::new(kind, from.to_vec()))
        } else {
            Needs::AllShards
        };
        let kind = kind.to_owned();
        let from = from.to_vec();
        self.run(needs, Repeatable, move |backend| async move {
            backend.list(&kind, &from, limit).await
        })
    }

    fn read<'a>(&'a self, entity: &'a EntityId) -> StoreFuture<'a, Option<Activation>> {
        let needs = Needs::entity(entity);
        let entity = entity.clone();
        self.run(needs, Repeatable, move |backend| async move {
            backend.read(&entity).await
        })
    }

    fn scheduled<'a>(&'a self, after: &'a RecordId, limit: usize) -> StoreFuture<'a, Vec<Record>> {
        let after = after.clone();
        self.run(Needs::AllShards, Repeatable, move |backend| async move {
            backend.scheduled(&after, limit).await
        })
    }

    fn remove_rows<'a>(&'a self, kind: &'a str, rows: Vec<ListedEntity>) -> StoreFuture<'a, ()> {
        let kind = kind.to_owned();
        self.run(Needs::AllShards, Writes, move |backend| async move {
            backend.remove_rows(&kind, rows).await
        })
    }
}

impl ProjectionStore for MongoStore {
    fn heads<'a>(&'a self, kind: &'a str) -> StoreFuture<'a, Positions> {
        let kind = kind.to_owned();
        self.run(Needs::AllShards, Repeatable, move |backend| async move {
            backend.heads(&kind).await
        })
    }

    fn load<'a>(&'a self, name: Option<&'a str>) -> StoreFuture<'a, Vec<StoredProjection>> {
        let name = name.map(str::to_owned);
        self.run(Needs::Unsharded, Repeatable, move |backend| async move {
            ProjectionStore::load(&backend, name.as_deref()).await
        })
    }

    fn timeline(&self) -> StoreFuture<'_, Option<u64>> {
        Box::pin(async { Ok(None) })
    }

    fn save_on_timeline(
        &self,
        write: ProjectionWrite,
        _: Option<u64>,
    ) -> StoreFuture<'_, SaveOutcome> {
        self.run(Needs::Unsharded, Writes, move |backend| async move {
            backend.save(write).await
        })
    }

    fn purge<'a>(
        &'a self,
        kind: &'a str,
        ignored: &'a [String],
        limit: usize,
    ) -> StoreFuture<'a, usize> {
        let kind = kind.to_owned();
        let ignored = ignored.to_vec();
        self.run(Needs::AllShards, Commits, move |backend| async move {
            backend.purge(&kind, &ignored, limit).await
        })
    }

    fn histories<'a>(
        &'a self,
        kind: &'a str,
        from: &'a [u8],
        limit: usize,
    ) -> StoreFuture<'a, Vec<EntityHistory>> {
        let kind = kind.to_owned();
        let from = from.to_vec();
        self.run(Needs::AllShards, Repeatable, move |backend| async move {
            backend.histories(&kind, &from, limit).await
        })
    }

    fn query(&self, statement: Statement) -> StoreFuture<'_, Vec<Vec<Value>>> {
        self.backend.query(statement)
    }
}

impl SecondaryIndexStore for MongoStore {
    fn indexes<'a>(&'a self, kind: &'a str) -> StoreFuture<'a, Vec<StoredIndex>> {
        let needs = Needs::Document(layout::index_id(&IndexId::new(kind, "")));
        let kind = kind.to_owned();
        self.run(needs, Repeatable, move |backend| async move {
            backend.indexes(&kind).await
        })
    }

    fn scan_index(&self, scan: IndexScan) -> StoreFuture<'_, ScannedIndex> {
        self.run(Needs::AllShards, Repeatable, move |backend| async move {
            backend.scan_index(scan).await
        })
    }

    fn begin_build(&self, index: IndexId, build: u64) -> StoreFuture<'_, ()> {
        self.run(Needs::AllShards, Writes, move |backend| async move {
            backend.begin_build(index, build).await
        })
    }

    fn fill_index(&self, fill: IndexFill) -> StoreFuture<'_, Option<Vec<FillOutcome>>> {
        self.run(Needs::AllShards, Commits, move |backend| async move {
            backend.fill_index(fill).await
        })
    }

    fn finish_build(&self, index: IndexId, build: u64, cursor: Bytes) -> StoreFuture<'_, bool> {
        self.run(Needs::AllShards, Commits, move |backend| async move {
            backend.finish_build(index, build, cursor).await
        })
    }

    fn drop_index(&self, index: IndexId, limit: usize) -> StoreFuture<'_, bool> {
        self.run(Needs::AllShards, Writes, move |backend| async move {
            backend.drop_index(index, limit).await
        })
    }
}

impl fmt::Debug for MongoStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MongoStore")
            .field("id", &self.backend.id)
            .finish_non_exhaustive()
    }
}
