//! Reads and bulk writes of [`layout::DATA`].

use std::collections::BTreeMap;
use std::time::Duration;

use akt::persistence::StoreError;
use akt::persistence::store::STORE_TIMEOUT;
use akt::persistence::store::{PageLimit, StoreFuture};
use futures_util::{FutureExt, StreamExt, stream};
use mongodb::ClientSession;
use mongodb::bson::{Bson, Document, Timestamp, doc};
use mongodb::options::{
    DeleteManyModel, DeleteOneModel, FindOptions, Hint, InsertOneModel, ReadConcern,
    ReplaceOneModel, UpdateOneModel, WriteModel,
};
use tokio::time::timeout;

use crate::backend::Backend;
use crate::commit::cluster_time;
use crate::error::{is_missing_index, read_error, write_error};
use crate::layout;
use crate::operation::require_caller;

/// The most IDs in one query. This many of the longest IDs fit a command.
pub(crate) const QUERY_IDS: usize = 2048;

/// The most reads that one operation runs at once.
const CONCURRENT_READS: usize = 8;

/// See [`Backend::flush_if_slow`].
const FLUSH_AFTER: Duration = Duration::from_millis(10);

/// A session that reads at one instant, through [`Backend::fetch_at`].
pub(crate) struct SnapshotSession {
    session: ClientSession,
    /// The latest time that the client had seen when the session began.
    earliest: Option<Timestamp>,
}

/// Documents by their IDs.
pub(crate) type Documents = BTreeMap<String, Document>;

#[derive(Clone)]
pub(crate) struct Query {
    index: &'static str,
    filter: Document,
    sort: Option<Document>,
    fields: Option<Document>,
    limit: PageLimit,
    concern: Option<ReadConcern>,
    max_time: Duration,
}

impl Query {
    /// Names the index, because a condition on `_id` often serves only to select the shard.
    pub(crate) fn new(index: &'static str, filter: Document) -> Self {
        Self {
            index,
            filter,
            sort: None,
            fields: None,
            concern: None,
            max_time: STORE_TIMEOUT,
            limit: PageLimit::of_count(usize::MAX),
        }
    }

    pub(crate) fn ids(ids: Vec<String>) -> Self {
        Self::new(layout::BY_ID, doc! { "_id": { "$in": ids } })
    }

    pub(crate) fn sort(mut self, order: Document) -> Self {
        self.sort = Some(order);
        self
    }

    pub(crate) fn fields(mut self, projection: Document) -> Self {
        self.fields = Some(projection);
        self
    }

    pub(crate) fn max_time(mut self, limit: Duration) -> Self {
        self.max_time = limit;
        self
    }

    pub(crate) fn limit(self, count: usize) -> Self {
        self.page(PageLimit::of_count(count))
    }

    /// The size of a document is that of its `data`.
    pub(crate) fn page(mut self, limit: PageLimit) -> Self {
        self.limit = limit;
        self
    }
}

/// Returns the results of `reads` in their order.
pub(crate) fn run_concurrently<'a, T: Send + 'a>(
    reads: Vec<StoreFuture<'a, T>>,
) -> StoreFuture<'a, Vec<T>> {
    // Stopping at the first error would drop the driver's futures.
    let results = stream::iter(reads)
        .buffered(CONCURRENT_READS)
        .collect::<Vec<_>>();
    Box::pin(results.map(Result::from_iter))
}

/// Returns the read concern under which each document includes all acknowledged writes.
///
/// MongoDB documents it for reads of one document, since several are not read at one instant. Callers
/// must not need that, and must filter by fields that never change. Whatever the filter, each shard
/// confirms with a majority write after each batch that it is still the primary.
pub(crate) fn current() -> ReadConcern {
    ReadConcern::linearizable()
}

impl Backend {
    /// Makes later reads include `time`.
    pub(crate) fn note_seen(&self, time: Option<Timestamp>) {
        let mut last_seen = self.shared.last_seen.lock();
        *last_seen = time.max(*last_seen);
    }

    /// Returns a session whose reads include this client's transactions, even on a deposed primary.
    pub(crate) async fn causal_session(&self) -> Result<ClientSession, StoreError> {
        let mut session = self
            .client
            .start_session()
            .causal_consistency(true)
            .await
            .map_err(read_error)?;
        let last_seen = *self.shared.last_seen.lock();
        if let Some(time) = last_seen {
            session.advance_operation_time(time);
        }
        Ok(session)
    }

    /// Reads documents as of the snapshot of `transaction` or later, without adding their shard to it.
    /// The transaction must have read something, which fixes its snapshot.
    pub(crate) async fn find_since_snapshot(
        &self,
        transaction: &mut ClientSession,
        collection: &str,
        filter: Document,
    ) -> Result<Vec<Document>, StoreError> {
        if !self.is_sharded {
            return self.find_in(transaction, collection, filter).await;
        }
        let mut session = self.causal_session().await?;
        // A deposed primary never reaches this time.
        session.advance_operation_time(cluster_time(transaction)?);
        self.flush_if_slow(self.find_in(&mut session, collection, filter))
            .await
    }

    fn find_in<'a>(
        &self,
        session: &'a mut ClientSession,
        collection: &str,
        filter: Document,
    ) -> StoreFuture<'a, Vec<Document>> {
        let collection = self.database.collection::<Document>(collection);
        Box::pin(async move {
            let find = collection
                .find(filter)
                .max_time(STORE_TIMEOUT)
                .session(&mut *session);
            let mut cursor = find.await.map_err(read_error)?;
            let mut found = Vec::new();
            while let Some(next) = cursor.next(session).await {
                found.push(next.map_err(read_error)?);
            }
            Ok(found)
        })
    }

    /// Makes later snapshots include all that the shards of `query` have committed.
    ///
    /// A router takes a snapshot at the latest time that it or the client has seen, which may
    /// precede a write through another router. Each reply of a shard advances that time.
    pub(crate) async fn advance_time(&self, query: Query) -> Result<(), StoreError> {
        if self.is_sharded {
            self.fetch(query.fields(doc! { "_id": 1 })).await?;
        }
        Ok(())
    }

    /// Returns a session that reads at one instant, which is current for the shards of `query`.
    pub(crate) async fn snapshot_after(&self, query: Query) -> Result<SnapshotSession, StoreError> {
        self.advance_time(query).await?;
        self.snapshot().await
    }

    /// Returns a session that reads at one instant. See [`advance_time`](Self::advance_time).
    pub(crate) async fn snapshot(&self) -> Result<SnapshotSession, StoreError> {
        let earliest = *self.shared.last_seen.lock();
        let start = self.client.start_session().snapshot(true);
        let session = start.await.map_err(read_error)?;
        Ok(SnapshotSession { session, earliest })
    }

    pub(crate) fn fetch(&self, query: Query) -> StoreFuture<'_, Vec<Document>> {
        Box::pin(async move {
            let mut session = self.causal_session().await?;
            let found = self
                .flush_if_slow(self.fetch_in(&mut session, query))
                .await?;
            self.note_read(&found, session.operation_time());
            Ok(found)
        })
    }

    /// Keeps later reads from going back, as those of a newly elected primary can for a moment.
    ///
    /// Shards are held only to the events that were read, whose loss would look like a restore.
    /// Otherwise, idle shards would take turns writing to catch up with each other's times.
    fn note_read(&self, found: &[Document], time: Option<Timestamp>) {
        let is_event = |document: &Document| document.get_str("type").ok() == Some(layout::EVENT);
        if !self.is_sharded || found.iter().any(is_event) {
            self.note_seen(time);
        }
    }

    /// Reads a snapshot that includes all that this client had read or committed before it began.
    pub(crate) fn fetch_at<'a>(
        &'a self,
        snapshot: &'a mut SnapshotSession,
        mut query: Query,
    ) -> StoreFuture<'a, Vec<Document>> {
        // Otherwise, the driver sends the collection's read concern.
        query.concern = Some(ReadConcern::snapshot());
        // A router takes its snapshot no earlier than the client's cluster time.
        if self.is_sharded {
            return Box::pin(async move {
                let read = self.fetch_in(&mut snapshot.session, query);
                let found = self.flush_if_slow(read).await?;
                self.note_read(&found, snapshot.session.snapshot_time());
                Ok(found)
            });
        }
        Box::pin(async move {
            let found = self.fetch_in(&mut snapshot.session, query.clone()).await?;
            let chosen = snapshot.session.snapshot_time();
            let is_missed = |earliest: &Timestamp| chosen.is_some_and(|time| time < *earliest);
            let Some(earliest) = snapshot.earliest.filter(is_missed) else {
                self.note_seen(chosen);
                return Ok(found);
            };
            // A primary takes it at the commit point that it knows, which is behind just after its
            // election. A projection would take the missing events for deleted ones, and skip them.
            let start = self.client.start_session().snapshot(true);
            snapshot.session = start.snapshot_time(earliest).await.map_err(read_error)?;
            self.fetch_in(&mut snapshot.session, query).await
        })
    }

    /// Runs a read outside a transaction, and makes the shards sync their journals if it is slow.
    ///
    /// A shard that is behind the time of a read writes an empty oplog entry, and the read waits until
    /// that is durable. An idle shard syncs only every 100 ms, unless a write waits for its journal.
    pub(crate) fn flush_if_slow<'a, T: Send + 'a>(
        &'a self,
        mut read: StoreFuture<'a, T>,
    ) -> StoreFuture<'a, T> {
        if !self.is_sharded {
            return read;
        }
        Box::pin(async move {
            if let Ok(result) = timeout(FLUSH_AFTER, &mut read).await {
                return result;
            }
            self.start_flush();
            read.await
        })
    }

    fn start_flush(&self) {
        let data = self.data.clone();
        // In a task, so that a shard that is down delays no read of another.
        self.shared.flush.start(async move {
            // This reaches all shards and matches nothing, because a kind is a string.
            let write = data.delete_many(doc! { "type": layout::ENTITY, "kind": false });
            drop(write.await);
        });
    }

    pub(crate) fn fetch_in<'a>(
        &'a self,
        session: &'a mut ClientSession,
        query: Query,
    ) -> StoreFuture<'a, Vec<Document>> {
        Box::pin(async move {
            let mut found = Vec::new();
            // To the server, a limit of 0 means no limit.
            if query.limit.count == 0 || query.limit.bytes == 0 {
                return Ok(found);
            }
            require_caller()?;
            let mut options = FindOptions::default();
            options.hint = Some(Hint::Name(query.index.to_owned()));
            options.read_concern = query.concern;
            options.max_time = Some(query.max_time);
            options.sort = query.sort;
            options.projection = query.fields;
            options.limit = i32::try_from(query.limit.count).ok().map(i64::from);
            let find = self.data.find(query.filter).with_options(options);
            let result = find.session(&mut *session).await;
            if result.as_ref().is_err_and(is_missing_index) {
                self.start_index_repair();
            }
            let mut cursor = result.map_err(read_error)?;
            let mut bytes = 0;
            while bytes < query.limit.bytes {
                let Some(next) = cursor.next(session).await else {
                    break;
                };
                let document = next.map_err(read_error)?;
                bytes += document.get_binary_generic("data").map_or(0, Vec::len);
                found.push(document);
            }
            Ok(found)
        })
    }

    /// Reads those of the documents that exist, without their large fields.
    pub(crate) async fn fetch_headers(
        &self,
        session: &mut ClientSession,
        mut ids: Vec<String>,
    ) -> Result<Documents, StoreError> {
        ids.sort_unstable();
        ids.dedup();
        let mut found = Documents::new();
        for ids in ids.chunks(QUERY_IDS) {
            let query =
                Query::ids(ids.to_vec()).fields(doc! { "state": 0, "summary": 0, "data": 0 });
            for document in self.fetch_in(session, query).await? {
                found.insert(layout::text(&document, "_id")?.to_owned(), document);
            }
        }
        Ok(found)
    }

    /// Applies `changes` in any order, in the transaction of `session`.
    pub(crate) async fn apply_in(
        &self,
        session: &mut ClientSession,
        changes: Vec<WriteModel>,
    ) -> Result<(), StoreError> {
        if !changes.is_empty() {
            require_caller()?;
            self.client
                .bulk_write(changes)
                .ordered(false)
                .session(session)
                .await
                .map_err(read_error)?;
        }
        Ok(())
    }

    /// Applies each change on its own. A change waits for a transaction that has written its document.
    pub(crate) async fn apply(&self, changes: Vec<WriteModel>) -> Result<(), StoreError> {
        if !changes.is_empty() {
            let write = self.client.bulk_write(changes).ordered(false).into_future();
            self.unblock(write).await.map_err(write_error)?;
        }
        Ok(())
    }

    pub(crate) fn update_model(&self, filter: Document, update: Document) -> WriteModel {
        let model = UpdateOneModel::builder().namespace(self.data.namespace());
        model.filter(filter).update(update).build().into()
    }

    pub(crate) fn upsert_model(&self, id: String, update: Document) -> WriteModel {
        let model = UpdateOneModel::builder().namespace(self.data.namespace());
        model
            .filter(doc! { "_id": id })
            .update(update)
            .upsert(true)
            .build()
            .into()
    }

    /// Writes a document only to conflict with the concurrent transactions that write it too.
    pub(crate) fn lock_model(&self, id: String) -> WriteModel {
        self.upsert_model(id, doc! { "$inc": { "writes": 1_i64 } })
    }

    pub(crate) fn insert_model(&self, document: Document) -> WriteModel {
        let model = InsertOneModel::builder().namespace(self.data.namespace());
        model.document(document).build().into()
    }

    /// Inserts or replaces a document.
    pub(crate) fn put_model(&self, document: Document) -> WriteModel {
        let filter = doc! { "_id": document.get("_id").cloned() };
        let model = ReplaceOneModel::builder().namespace(self.data.namespace());
        model
            .filter(filter)
            .replacement(document)
            .upsert(true)
            .build()
            .into()
    }

    pub(crate) fn delete_model(&self, filter: Document) -> WriteModel {
        let model = DeleteOneModel::builder().namespace(self.data.namespace());
        model.filter(filter).build().into()
    }

    /// Needs a transaction: outside one, it can miss documents that move to another shard.
    pub(crate) fn delete_many_model(&self, index: &str, filter: Document) -> WriteModel {
        let model = DeleteManyModel::builder().namespace(self.data.namespace());
        model.filter(filter).hint(Bson::from(index)).build().into()
    }
}
