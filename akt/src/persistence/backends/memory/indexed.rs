//! The memory store's operations on single records.

use std::ops::Bound::{Excluded, Unbounded};

use bytes::Bytes;

use super::{MemoryStore, StoredRecord};
use crate::persistence::store::{
    Activation, DueBy, DuePage, EntityId, IndexedStore, Loaded, PageLimit, Record, RecordId,
    StoreFuture,
};

impl IndexedStore for MemoryStore {
    fn load(&self, entities: Vec<EntityId>) -> StoreFuture<'_, Vec<Option<Loaded>>> {
        let raised = self.run(move |data| {
            let load = |id| {
                let stored = data.entities.get_mut(id)?;
                // Other entities may have put records here.
                if stored.row.epoch == 0 {
                    return None;
                }
                stored.row.epoch += 1;
                let records = stored.records.values().map(|stored| &stored.record);
                let records = records
                    .take_while(|record| record.name.first() <= Some(&0))
                    .filter(|record| record.due.is_none());
                Some(Loaded {
                    activation: Activation {
                        records: records.cloned().collect(),
                        ..stored.row.clone()
                    },
                    summary: stored.summary.clone(),
                })
            };
            entities.iter().map(load).collect()
        });
        Box::pin(async move {
            let loaded: Vec<Option<Loaded>> = raised.await?;
            if loaded.iter().any(Option::is_some) {
                self.wait_for_commit().await;
            }
            Ok(loaded)
        })
    }

    fn find(&self, records: Vec<RecordId>) -> StoreFuture<'_, Vec<Record>> {
        self.query(move |data| {
            let find = |id: &RecordId| data.entities.get(&id.entity)?.records.get(&id.name);
            let found = records.iter().filter_map(find);
            found.map(|stored| stored.record.clone()).collect()
        })
    }

    fn scan<'a>(
        &'a self,
        entity: &'a EntityId,
        after: &'a [u8],
        before: &'a [u8],
        limit: usize,
    ) -> StoreFuture<'a, Vec<Record>> {
        self.query(move |data| {
            let entity = data.entities.get(entity).into_iter();
            entity
                .flat_map(|entity| {
                    entity
                        .records
                        .range::<[u8], _>((Excluded(after), Unbounded))
                })
                .take_while(|(name, _)| **name < *before)
                .take(limit)
                .map(|(_, stored)| stored.record.clone())
                .collect()
        })
    }

    fn scan_names(
        &self,
        after: Vec<RecordId>,
        before: Bytes,
        limit: usize,
    ) -> StoreFuture<'_, Vec<Vec<Bytes>>> {
        self.query(move |data| {
            let page = |id: &RecordId| -> Vec<Bytes> {
                let range = (Excluded(&*id.name), Unbounded);
                let entity = data.entities.get(&id.entity).into_iter();
                let records = entity.flat_map(|entity| entity.records.range::<[u8], _>(range));
                let names = records.map(|(name, _)| name.clone());
                names
                    .take_while(|name| *name < before)
                    .take(limit)
                    .collect()
            };
            after.iter().map(page).collect()
        })
    }

    fn due_in_order(&self, queries: Vec<DueBy>, limit: usize) -> StoreFuture<'_, Vec<Record>> {
        let pages = self.due_pages(queries, PageLimit::of_count(limit));
        Box::pin(async move { pages.await.map(DuePage::join) })
    }

    fn due_pages(&self, queries: Vec<DueBy>, limit: PageLimit) -> StoreFuture<'_, Vec<DuePage>> {
        self.query(move |data| {
            let mut found = Vec::new();
            for DueBy { entity, now } in &queries {
                let is_due =
                    |stored: &&StoredRecord| stored.record.due.is_some_and(|due| due <= *now);
                let mut due: Vec<_> = data.records(entity).filter(is_due).collect();
                due.sort_by_key(|stored| (stored.record.due, stored.ordinal));
                let (untimed, timed) =
                    due.split_at(due.partition_point(|stored| stored.record.is_immediate()));
                for group in [untimed, timed] {
                    let records = group.iter().map(|stored| stored.record.clone());
                    found.extend(limit.take(records, |record| record.data.len()));
                }
            }
            DuePage::split(found, &queries, limit)
        })
    }

    fn remove(&self, records: Vec<Record>) -> StoreFuture<'_, ()> {
        self.write(move |data| {
            for record in &records {
                let entity = data.entities.get(&record.entity);
                let stored = entity.and_then(|entity| entity.records.get(&record.name));
                if stored.is_some_and(|stored| stored.record.data == record.data) {
                    data.remove(&record.entity, &record.name);
                }
            }
        })
    }
}
