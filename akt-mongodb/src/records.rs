//! The operations on single records, and on ranges of them.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use akt::persistence::StoreError;
use akt::persistence::store::STORE_TIMEOUT;
use akt::persistence::store::{
    DueBy, DuePage, EntityId, EntryStore, IndexedStore, Loaded, PageLimit, RangeRemoval, Record,
    RecordId, RecordPage, RecordRange, StoreFuture,
};
use bytes::Bytes;
use mongodb::ClientSession;
use mongodb::bson::{Document, doc};

use crate::backend::Backend;
use crate::claim::random_range;
use crate::error::{cause, is_expired};
use crate::layout::{self, int, record_id};
use crate::query::{QUERY_IDS, Query, run_concurrently};

/// While a shard is down, a send from it can block the reads of its recipient's due records.
const OUTAGE_READ_TIME: Duration = Duration::from_secs(1);

/// Selects the records of `entity` whose due times are in `times`.
pub(crate) fn due_filter(entity: &EntityId, times: RangeInclusive<u64>) -> Document {
    let mut filter = doc! {
        "kind": &*entity.kind,
        "key": hex::encode(&entity.key),
        "due": { "$exists": true, "$gte": int(*times.start()), "$lte": int(*times.end()) },
    };
    if !entity.has_spread_records() {
        filter.insert("_id", layout::starts_with(&record_id(entity, &[])));
    }
    filter
}

fn between(entity: &EntityId, start: &[u8], end: &[u8]) -> Document {
    doc! { "_id": { "$gte": record_id(entity, start), "$lt": record_id(entity, end) } }
}

impl Backend {
    pub(crate) async fn fetch_records(&self, query: Query) -> Result<Vec<Record>, StoreError> {
        self.fetch(query)
            .await?
            .iter()
            .map(layout::record)
            .collect()
    }

    /// Reads at one instant. Any other scan could pass the place of a send before it commits, and
    /// then find the sender's next one.
    async fn due_page(&self, due: DueBy, limit: PageLimit) -> Result<DuePage, StoreError> {
        let max_time = if self.routes().has_outage() {
            OUTAGE_READ_TIME
        } else {
            STORE_TIMEOUT
        };
        let query = |first: u64, last: u64| {
            let query = Query::new(layout::BY_DUE, due_filter(&due.entity, first..=last));
            query
                .sort(doc! { "due": 1, "inserted": 1, "ordinal": 1 })
                .page(limit)
                .max_time(max_time)
        };
        let mut snapshot = self.snapshot().await?;
        let found = self.fetch_at(&mut snapshot, query(0, due.now)).await;
        let found = found.map_err(|error| {
            if cause(&error).is_some_and(is_expired) {
                error.only_for([due.entity.clone()])
            } else {
                error
            }
        })?;
        let records = found.iter().map(layout::record).collect::<Result<_, _>>()?;
        let mut page = RecordPage::new(records, limit);
        // The timed records have their own limit, which matters only if sends have used a part of it.
        if page.is_cut && page.records.first().is_some_and(Record::is_immediate) {
            page.records.retain(Record::is_immediate);
            for document in self.fetch_at(&mut snapshot, query(1, due.now)).await? {
                page.records.push(layout::record(&document)?);
            }
        }
        Ok(DuePage::new(page.records, limit))
    }

    /// Returns due records from a random range of slices, so that hosts share a backlog instead of
    /// all reading its first page. The result may be empty although other records are due.
    async fn sample_due(&self, due: &DueBy, limit: usize) -> Result<Vec<Record>, StoreError> {
        debug_assert!(due.entity.has_spread_records(), "other records are ordered");
        let mut filter = due_filter(&due.entity, 0..=due.now);
        filter.insert("_id", random_range()?);
        let query = Query::new(layout::BY_DUE, filter).sort(doc! { "due": 1 });
        self.fetch_records(query.limit(limit)).await
    }

    async fn remove_ranges_in(
        &self,
        session: &mut ClientSession,
        ranges: &[RangeRemoval],
    ) -> Result<(), StoreError> {
        let ids = ranges.iter().map(required_id).collect();
        let found = self.fetch_headers(session, ids).await?;
        let mut changes = Vec::new();
        for range in ranges {
            if found.contains_key(&required_id(range)) {
                changes.push(self.delete_many_model(
                    layout::BY_ID,
                    between(&range.entity, &range.start, &range.end),
                ));
            }
        }
        self.apply_in(session, changes).await
    }
}

fn required_id(range: &RangeRemoval) -> String {
    record_id(&range.require.entity, &range.require.name)
}

impl IndexedStore for Backend {
    fn load(&self, entities: Vec<EntityId>) -> StoreFuture<'_, Vec<Option<Loaded>>> {
        Box::pin(self.load_all(entities))
    }

    fn find(&self, records: Vec<RecordId>) -> StoreFuture<'_, Vec<Record>> {
        let ids: Vec<_> = records
            .iter()
            .map(|id| record_id(&id.entity, &id.name))
            .collect();
        Box::pin(async move {
            let mut found = BTreeMap::new();
            for ids in ids.chunks(QUERY_IDS) {
                for record in self.fetch_records(Query::ids(ids.to_vec())).await? {
                    found.insert(record.id(), record);
                }
            }
            Ok(records
                .iter()
                .filter_map(|id| found.get(id).cloned())
                .collect())
        })
    }

    fn scan<'a>(
        &'a self,
        entity: &'a EntityId,
        after: &'a [u8],
        before: &'a [u8],
        limit: usize,
    ) -> StoreFuture<'a, Vec<Record>> {
        let filter =
            doc! { "_id": { "$gt": record_id(entity, after), "$lt": record_id(entity, before) } };
        Box::pin(
            self.fetch_records(
                Query::new(layout::BY_ID, filter)
                    .sort(doc! { "_id": 1 })
                    .limit(limit),
            ),
        )
    }

    fn scan_names(
        &self,
        after: Vec<RecordId>,
        before: Bytes,
        limit: usize,
    ) -> StoreFuture<'_, Vec<Vec<Bytes>>> {
        let read = |id: RecordId| -> StoreFuture<'_, Vec<Bytes>> {
            let first = record_id(&id.entity, &id.name);
            let filter = doc! { "_id": { "$gt": first, "$lt": record_id(&id.entity, &before) } };
            let query = Query::new(layout::BY_ID, filter).sort(doc! { "_id": 1 });
            let query = query.fields(doc! { "name": 1 }).limit(limit);
            Box::pin(async move {
                self.fetch(query)
                    .await?
                    .iter()
                    .map(layout::record_name)
                    .collect()
            })
        };
        run_concurrently(after.into_iter().map(read).collect())
    }

    fn due_in_order(&self, queries: Vec<DueBy>, limit: usize) -> StoreFuture<'_, Vec<Record>> {
        Box::pin(async move {
            if let [due] = queries.as_slice()
                && due.entity.has_spread_records()
            {
                let sample = self.sample_due(due, limit).await?;
                if !sample.is_empty() {
                    return Ok(sample);
                }
            }
            let pages = self.due_pages(queries, PageLimit::of_count(limit)).await?;
            Ok(pages.into_iter().flat_map(|page| page.records).collect())
        })
    }

    fn due_pages(&self, queries: Vec<DueBy>, limit: PageLimit) -> StoreFuture<'_, Vec<DuePage>> {
        Box::pin(async move {
            let mut ids = Vec::new();
            let mut reads: Vec<StoreFuture<'_, DuePage>> = Vec::new();
            for due in queries {
                // A range of a shard may end among an entity's records, so this covers both ends.
                ids.push(record_id(&due.entity, &[]));
                ids.push(record_id(&due.entity, &[u8::MAX]));
                reads.push(Box::pin(self.due_page(due, limit)));
            }
            self.advance_time(Query::ids(ids)).await?;
            run_concurrently(reads).await
        })
    }

    fn remove(&self, records: Vec<Record>) -> StoreFuture<'_, ()> {
        let delete = |record: &Record| {
            self.delete_model(doc! { "_id": record_id(&record.entity, &record.name), "data": layout::binary(&record.data) })
        };
        Box::pin(self.apply(records.iter().map(delete).collect()))
    }
}

impl EntryStore for Backend {
    fn range(&self, range: RecordRange) -> StoreFuture<'_, RecordPage> {
        Box::pin(async move {
            let row = Query::ids(vec![layout::entity_id(&range.entity)])
                .fields(doc! { "epoch": 1, "sequence": 1 });
            let mut snapshot = self.snapshot_after(row.clone()).await?;
            let row = self.fetch_at(&mut snapshot, row).await?.pop();
            let direction = if range.is_reversed { -1 } else { 1 };
            let query = Query::new(
                layout::BY_ID,
                between(&range.entity, &range.start, &range.end),
            );
            let found = self
                .fetch_at(
                    &mut snapshot,
                    query.sort(doc! { "_id": direction }).page(range.limit),
                )
                .await?;
            let records = found.iter().map(layout::record).collect::<Result<_, _>>()?;
            let mut page = RecordPage::new(records, range.limit);
            if let Some(row) = row {
                page.epoch = layout::number(&row, "epoch")?;
                page.sequence = layout::number(&row, "sequence")?;
            }
            Ok(page)
        })
    }

    fn remove_ranges(&self, ranges: Vec<RangeRemoval>) -> StoreFuture<'_, ()> {
        let required = Query::ids(ranges.iter().map(required_id).collect());
        Box::pin(async move {
            self.advance_time(required).await?;
            let mut transaction = self.transaction().await?;
            loop {
                let result = self
                    .remove_ranges_in(transaction.begin().await?, &ranges)
                    .await;
                if transaction.finish(result).await?.is_some() {
                    return Ok(());
                }
            }
        })
    }
}
