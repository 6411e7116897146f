//! Secondary indexes. A value is stored beside its entity, so a scan asks all shards.
//!
//! A build counts only once it is *ready*: when no write that has missed its start can commit. Until
//! then, the index is reported as stale. See [`catalog`](crate::catalog) and [`guards`](crate::guards).

use std::sync::Arc;

use akt::persistence::StoreError;
use akt::persistence::store::{
    EntityId, FillOutcome, FillValue, IndexFill, IndexId, IndexRow, IndexScan, IndexState,
    ScannedIndex, SecondaryIndexStore, StoreFuture, StoredIndex,
};
use bytes::Bytes;
use mongodb::ClientSession;
use mongodb::bson::{Document, doc};
use mongodb::options::WriteModel;

use crate::backend::Backend;
use crate::catalog::{parse_state, state_name};
use crate::layout::{self, binary};
use crate::operation::run_to_completion;
use crate::query::{Documents, Query};
use crate::unique::{Holders, UniqueValue};

/// Selects the values of an index, and its removals.
pub(crate) fn values_of(index: &IndexId) -> Document {
    doc! { "type": layout::VALUE, "kind": &*index.kind, "index": &*index.name }
}

/// Returns a query for the IDs of some values, which is sent to all shards.
fn some_values(index: &IndexId, limit: usize) -> Query {
    Query::new(layout::BY_VALUE, values_of(index))
        .fields(doc! { "_id": 1 })
        .limit(limit)
}

fn stored_index(document: &Document) -> Result<StoredIndex, StoreError> {
    let state = parse_state(layout::text(document, "state")?);
    Ok(StoredIndex {
        name: layout::text(document, "index")?.into(),
        state: if layout::flag(document, "is_ready") {
            state
        } else {
            IndexState::Stale
        },
        build: layout::number(document, "build")?,
        cursor: layout::bytes(document, "cursor")?,
    })
}

/// Splits a scan into consecutive conditions, because MongoDB cannot compare pairs of fields.
fn scan_conditions(scan: &IndexScan) -> Vec<Document> {
    let bounds = scan.bounds();
    let first = hex::encode(&bounds.start.value);
    let last = hex::encode(&bounds.end.value);
    if first == last {
        return vec![
            doc! { "value": first, "key": { "$gte": hex::encode(&bounds.start.key), "$lt": hex::encode(&bounds.end.key) } },
        ];
    }
    let mut conditions =
        vec![doc! { "value": first.as_str(), "key": { "$gte": hex::encode(&bounds.start.key) } }];
    // Nothing lies between a value and its successor.
    if last != format!("{first}00") {
        conditions.push(doc! { "value": { "$gt": first, "$lt": last.as_str() } });
    }
    if !bounds.end.key.is_empty() {
        conditions.push(doc! { "value": last, "key": { "$lt": hex::encode(&bounds.end.key) } });
    }
    if scan.is_reverse {
        conditions.reverse();
    }
    conditions
}

/// Decides on the values of one page of a build.
struct Filler<'a> {
    fill: &'a IndexFill,
    found: Documents,
    holders: Holders,
    documents: Vec<Document>,
}

impl Filler<'_> {
    fn add(&mut self, row: &FillValue) -> Result<FillOutcome, StoreError> {
        let index = &self.fill.index;
        let entity = EntityId::new(Arc::clone(&index.kind), row.key.clone());
        let Some(current) = self.found.get(&layout::entity_id(&entity)) else {
            return Ok(FillOutcome::Changed);
        };
        if layout::number(current, "epoch")? != row.epoch
            || layout::number(current, "sequence")? < row.sequence
        {
            return Ok(FillOutcome::Changed);
        }
        match self.found.get(&layout::value_id(&entity, &index.name)) {
            Some(stored) if layout::number(stored, "sequence")? > row.sequence => {
                return Ok(FillOutcome::Filled);
            }
            Some(stored) if stored.contains_key("value") => {
                let previous = UniqueValue {
                    index: index.clone(),
                    value: layout::hex_bytes(stored, "value")?,
                };
                self.holders.entry(previous).or_default().remove(&row.key);
            }
            // The row may be being removed, and a new document would outlive it.
            None if row.value.is_none() => return Ok(FillOutcome::Filled),
            _ => {}
        }
        let mut other = None;
        if let Some(value) = row.value.clone().filter(|_| self.fill.is_unique) {
            let keys = self
                .holders
                .entry(UniqueValue {
                    index: index.clone(),
                    value,
                })
                .or_default();
            other = keys.first().cloned();
            if other.is_none() {
                keys.insert(row.key.clone());
            }
        }
        let value = row.value.as_deref().filter(|_| other.is_none());
        self.documents.push(layout::value_document(
            &entity,
            &index.name,
            row.sequence,
            value,
        ));
        Ok(other.map_or(FillOutcome::Filled, FillOutcome::Duplicate))
    }
}

impl Backend {
    async fn read_index(
        &self,
        session: &mut ClientSession,
        index: &IndexId,
    ) -> Result<Option<StoredIndex>, StoreError> {
        let found = self
            .fetch_in(session, Query::ids(vec![layout::index_id(index)]))
            .await?;
        found.first().map(stored_index).transpose()
    }

    /// Applies `changes` in one transaction.
    async fn change_index(
        &self,
        index: &IndexId,
        changes: Vec<WriteModel>,
    ) -> Result<(), StoreError> {
        self.advance_time(some_values(index, 1)).await?;
        let mut transaction = self.transaction().await?;
        loop {
            let result = self
                .apply_in(transaction.begin().await?, changes.clone())
                .await;
            if transaction.finish(result).await?.is_some() {
                return Ok(());
            }
        }
    }

    /// Stores `build` unless another is not ready yet. Returns the build that must be made ready, if any.
    async fn start_build(&self, index: &IndexId, build: u64) -> Result<Option<u64>, StoreError> {
        let mut transaction = self.transaction().await?;
        loop {
            let result = self
                .start_in(transaction.begin().await?, index, build)
                .await;
            if let Some(unready) = transaction.finish(result).await? {
                return Ok(unready);
            }
        }
    }

    async fn start_in(
        &self,
        session: &mut ClientSession,
        index: &IndexId,
        build: u64,
    ) -> Result<Option<u64>, StoreError> {
        let id = layout::index_id(index);
        let stored = self.fetch_in(session, Query::ids(vec![id.clone()])).await?;
        let mut is_ready = false;
        if let Some(stored) = stored.first()
            && parse_state(layout::text(stored, "state")?) == IndexState::Building
        {
            // If retries replaced each other's builds, none would become ready on a slow server.
            if !layout::flag(stored, "is_ready") {
                return layout::number(stored, "build").map(Some);
            }
            // Every running commit already knows that the index is being built.
            is_ready = true;
        }
        let mut changes = self.set_state(index, IndexState::Building);
        changes.push(self.put_model(doc! {
            "_id": id,
            "type": layout::INDEX,
            "kind": &*index.kind,
            "index": &*index.name,
            "state": state_name(IndexState::Building),
            "is_ready": is_ready,
            "build": build.cast_signed(),
            "cursor": binary(&[]),
        }));
        self.apply_in(session, changes).await?;
        Ok((!is_ready).then_some(build))
    }

    /// Marks a stored build as ready, unless another replaces it first.
    async fn make_ready(self, index: IndexId, build: u64) -> Result<(), StoreError> {
        let round = self.shared.rounds.next();
        // A retry waits here for the earlier attempt, and then needs no round of its own.
        let _readying = self.shared.readying.lock().await;
        let filter = doc! { "_id": layout::index_id(&index), "build": build.cast_signed() };
        let stored = self
            .fetch(Query::new(layout::BY_ID, filter.clone()))
            .await?;
        if !stored.iter().any(|build| layout::flag(build, "is_ready")) {
            self.wait_for_round(round).await?;
        }
        let ready = self.update_model(filter, doc! { "$set": { "is_ready": true } });
        // As a transaction, this also makes the build's reads follow the writes that it waited for.
        self.change_index(&index, vec![ready]).await
    }

    async fn fill_in(
        &self,
        session: &mut ClientSession,
        fill: &IndexFill,
    ) -> Result<Option<Vec<FillOutcome>>, StoreError> {
        let stored = self.read_index(session, &fill.index).await?;
        let is_running = stored.is_some_and(|stored| {
            stored.state == IndexState::Building
                && stored.build == fill.build
                && stored.cursor == fill.expected_cursor
        });
        if !is_running {
            return Ok(None);
        }
        let mut ids = Vec::new();
        let mut unique = Vec::new();
        for row in &fill.values {
            let entity = EntityId::new(Arc::clone(&fill.index.kind), row.key.clone());
            ids.push(layout::entity_id(&entity));
            ids.push(layout::value_id(&entity, &fill.index.name));
            if let Some(value) = row.value.clone().filter(|_| fill.is_unique) {
                unique.push(UniqueValue {
                    index: fill.index.clone(),
                    value,
                });
            }
        }
        let found = self.fetch_headers(session, ids).await?;
        let holders = self.holders(session, unique).await?;
        let mut filler = Filler {
            fill,
            found,
            holders,
            documents: Vec::new(),
        };
        let outcomes = fill
            .values
            .iter()
            .map(|row| filler.add(row))
            .collect::<Result<_, _>>()?;
        // An update that changes nothing would not conflict with the end of the build.
        let update =
            doc! { "$set": { "cursor": binary(&fill.cursor) }, "$inc": { "writes": 1_i64 } };
        let mut changes =
            vec![self.update_model(doc! { "_id": layout::index_id(&fill.index) }, update)];
        changes.extend(
            filler
                .documents
                .into_iter()
                .map(|document| self.put_model(document)),
        );
        self.apply_in(session, changes).await?;
        Ok(Some(outcomes))
    }

    async fn finish_in(
        &self,
        session: &mut ClientSession,
        index: &IndexId,
        build: u64,
        cursor: &Bytes,
    ) -> Result<bool, StoreError> {
        let stored = self.read_index(session, index).await?;
        let is_finished = stored.is_some_and(|stored| {
            stored.state != IndexState::Stale && stored.build == build && stored.cursor == *cursor
        });
        if is_finished {
            self.apply_in(session, self.set_state(index, IndexState::Complete))
                .await?;
        }
        Ok(is_finished)
    }
}

impl SecondaryIndexStore for Backend {
    fn indexes<'a>(&'a self, kind: &'a str) -> StoreFuture<'a, Vec<StoredIndex>> {
        let filter =
            doc! { "_id": layout::starts_with(&layout::index_id(&IndexId::new(kind, ""))) };
        let query = Query::new(layout::BY_ID, filter).sort(doc! { "_id": 1 });
        Box::pin(async move { self.fetch(query).await?.iter().map(stored_index).collect() })
    }

    fn scan_index(&self, scan: IndexScan) -> StoreFuture<'_, ScannedIndex> {
        Box::pin(async move {
            let mut snapshot = self.snapshot_after(some_values(&scan.index, 1)).await?;
            let found = self
                .fetch_at(
                    &mut snapshot,
                    Query::ids(vec![layout::index_id(&scan.index)]),
                )
                .await?;
            let Some(stored) = found.first().map(stored_index).transpose()? else {
                return Ok(ScannedIndex::default());
            };
            let direction = if scan.is_reverse { -1 } else { 1 };
            let mut rows = Vec::new();
            for mut filter in scan_conditions(&scan) {
                filter.extend(values_of(&scan.index));
                let query = Query::new(layout::BY_VALUE, filter)
                    .sort(doc! { "value": direction, "key": direction });
                for document in self
                    .fetch_at(&mut snapshot, query.limit(scan.limit - rows.len()))
                    .await?
                {
                    rows.push(IndexRow {
                        value: layout::hex_bytes(&document, "value")?,
                        key: layout::hex_bytes(&document, "key")?,
                    });
                }
            }
            Ok(ScannedIndex {
                state: stored.state,
                rows,
            })
        })
    }

    fn begin_build(&self, index: IndexId, build: u64) -> StoreFuture<'_, ()> {
        Box::pin(async move {
            self.advance_time(some_values(&index, 1)).await?;
            loop {
                let Some(unready) = self.start_build(&index, build).await? else {
                    return Ok(());
                };
                let ready = self.clone().make_ready(index.clone(), unready);
                run_to_completion(Box::pin(ready)).await?;
                if unready == build {
                    return Ok(());
                }
            }
        })
    }

    fn fill_index(&self, fill: IndexFill) -> StoreFuture<'_, Option<Vec<FillOutcome>>> {
        Box::pin(async move {
            self.advance_time(some_values(&fill.index, 1)).await?;
            let mut transaction = self.transaction().await?;
            loop {
                let result = self.fill_in(transaction.begin().await?, &fill).await;
                if let Some(outcomes) = transaction.finish(result).await? {
                    return Ok(outcomes);
                }
            }
        })
    }

    fn finish_build(&self, index: IndexId, build: u64, cursor: Bytes) -> StoreFuture<'_, bool> {
        Box::pin(async move {
            self.advance_time(some_values(&index, 1)).await?;
            let mut transaction = self.transaction().await?;
            loop {
                let result = self
                    .finish_in(transaction.begin().await?, &index, build, &cursor)
                    .await;
                if let Some(is_finished) = transaction.finish(result).await? {
                    return Ok(is_finished);
                }
            }
        })
    }

    fn drop_index(&self, index: IndexId, limit: usize) -> StoreFuture<'_, bool> {
        Box::pin(async move {
            let values = self
                .fetch(some_values(&index, limit.saturating_add(1)))
                .await?;
            if values.len() > limit {
                let mut changes = self.set_state(&index, IndexState::Stale);
                changes.extend(values.into_iter().map(|id| self.delete_model(id)));
                self.change_index(&index, changes).await?;
                return Ok(false);
            }
            // A running commit could otherwise add a value that nothing would ever delete.
            self.change_index(&index, self.unlist(&index)).await?;
            self.wait_for_writers().await?;
            // Another node may have begun a build meanwhile.
            let mut changes = self.unlist(&index);
            changes.push(self.delete_many_model(layout::BY_VALUE, values_of(&index)));
            changes.push(self.delete_model(doc! { "_id": layout::index_id(&index) }));
            self.change_index(&index, changes).await?;
            Ok(true)
        })
    }
}
