//! The memory store's reads for operators.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::{MemoryStore, Stored};
use crate::persistence::store::{
    Activation, EntityId, FIRST_NAME, InspectableStore, KindUsage, ListedEntity, Record, RecordId,
    StoreFuture,
};

fn listed(id: &EntityId, stored: &Stored) -> ListedEntity {
    let snapshot = &stored.row.snapshot;
    let last_name = stored.records.keys().next_back();
    ListedEntity {
        key: id.key.clone(),
        epoch: stored.row.epoch,
        sequence: stored.row.sequence,
        state_bytes: snapshot.state.as_ref().map(size),
        state_event: snapshot.event,
        last_event: stored.row.last_event,
        has_records: last_name.is_some_and(|name| **name >= *FIRST_NAME),
    }
}

fn size(value: &Bytes) -> u64 {
    value.len() as u64
}

impl InspectableStore for MemoryStore {
    fn usage(&self) -> StoreFuture<'_, Vec<KindUsage>> {
        self.query(|data| {
            let mut kinds = BTreeMap::<_, KindUsage>::new();
            for (id, stored) in &data.entities {
                let usage = kinds.entry(&id.kind).or_default();
                let entity = listed(id, stored);
                usage.entities += u64::from(entity.exists());
                usage.bytes += entity.state_bytes.unwrap_or(0);
                for stored in stored.records.values() {
                    usage.records += 1;
                    usage.bytes += size(&stored.record.data);
                }
            }
            for event in data.slices.values().flat_map(|slice| slice.events.values()) {
                let usage = kinds.entry(&event.entity.kind).or_default();
                usage.events += 1;
                usage.bytes += size(&event.data);
            }
            let named = kinds.into_iter().map(|(kind, usage)| KindUsage {
                kind: kind.to_string(),
                ..usage
            });
            named.collect()
        })
    }

    fn kinds(&self) -> StoreFuture<'_, Vec<String>> {
        self.query(|data| {
            let first_from = |kind: String| {
                let mut entities = data.entities.range(EntityId::new(kind, Bytes::new())..);
                let (id, _) = entities.find(|(_, stored)| stored.row.epoch > 0)?;
                Some(id.kind.to_string())
            };
            let next = |kind: &String| first_from(format!("{kind}\0"));
            std::iter::successors(first_from(String::new()), next).collect()
        })
    }

    fn list<'a>(
        &'a self,
        kind: &'a str,
        from: &'a [u8],
        limit: usize,
    ) -> StoreFuture<'a, Vec<ListedEntity>> {
        self.query(move |data| {
            data.entities
                .range(EntityId::new(kind, from.to_vec())..)
                .take_while(|(id, _)| *id.kind == *kind)
                .filter(|(_, stored)| stored.row.epoch > 0)
                .take(limit)
                .map(|(id, stored)| listed(id, stored))
                .collect()
        })
    }

    fn read<'a>(&'a self, entity: &'a EntityId) -> StoreFuture<'a, Option<Activation>> {
        self.query(move |data| {
            let row = &data.entities.get(entity)?.row;
            // Other entities may have put records here.
            (row.epoch > 0).then(|| row.clone())
        })
    }

    fn remove_rows<'a>(&'a self, kind: &'a str, rows: Vec<ListedEntity>) -> StoreFuture<'a, ()> {
        self.run(move |data| {
            for row in &rows {
                let id = EntityId::new(kind, row.key.clone());
                let is_unused = |stored: &Stored| {
                    listed(&id, stored) == *row
                        && stored.records.is_empty()
                        && stored.events.is_empty()
                };
                let slice = data.slices.get(&(id.kind.clone(), id.slice()));
                let has_expired_events = slice.is_some_and(|slice| {
                    slice
                        .expired
                        .iter()
                        .filter_map(|position| slice.events.get(position))
                        .any(|event| event.entity == id)
                });
                if data.entities.get(&id).is_some_and(is_unused) && !has_expired_events {
                    data.entities.remove(&id);
                    data.indexes.remove_entity(&id);
                }
            }
        })
    }

    fn scheduled<'a>(&'a self, after: &'a RecordId, limit: usize) -> StoreFuture<'a, Vec<Record>> {
        self.query(move |data| {
            data.entities
                .range(after.entity.clone()..)
                .take_while(|(id, _)| id.kind == after.entity.kind)
                .flat_map(|(_, stored)| stored.records_except_entries())
                .map(|stored| &stored.record)
                .filter(|record| record.due.is_some() && record.id() > *after)
                .take(limit)
                .cloned()
                .collect()
        })
    }
}
