//! The memory store's operations on ranges of records.

use bytes::Bytes;

use super::{Data, MemoryStore};
use crate::persistence::store::{
    EntityId, EntryStore, RangeRemoval, Record, RecordPage, RecordRange, StoreFuture,
};

impl Data {
    fn between(
        &self,
        entity: &EntityId,
        start: &Bytes,
        end: &Bytes,
    ) -> impl DoubleEndedIterator<Item = &Record> {
        let stored = self.entities.get(entity).filter(|_| start < end);
        let found = stored.map(|stored| stored.records.range(start.clone()..end.clone()));
        found
            .into_iter()
            .flatten()
            .map(|(_, stored)| &stored.record)
    }
}

impl EntryStore for MemoryStore {
    fn range(&self, range: RecordRange) -> StoreFuture<'_, RecordPage> {
        self.run(move |data| {
            let found = data
                .between(&range.entity, &range.start, &range.end)
                .cloned();
            let size = |record: &Record| record.data.len();
            let records = if range.is_reversed {
                range.limit.take(found.rev(), size)
            } else {
                range.limit.take(found, size)
            };
            let mut page = RecordPage::new(records, range.limit);
            if let Some(stored) = data.entities.get(&range.entity) {
                page.epoch = stored.row.epoch;
                page.sequence = stored.row.sequence;
            }
            page
        })
    }

    fn remove_ranges(&self, ranges: Vec<RangeRemoval>) -> StoreFuture<'_, ()> {
        self.write(move |data| {
            for range in &ranges {
                let owner = data.entities.get(&range.require.entity);
                if !owner.is_some_and(|owner| owner.records.contains_key(&range.require.name)) {
                    continue;
                }
                let names: Vec<_> = data
                    .between(&range.entity, &range.start, &range.end)
                    .map(|record| record.name.clone())
                    .collect();
                for name in &names {
                    data.remove(&range.entity, name);
                }
            }
        })
    }
}
