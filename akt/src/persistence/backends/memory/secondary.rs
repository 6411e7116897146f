//! The memory store's secondary indexes.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;

use bytes::Bytes;

use super::MemoryStore;
use crate::persistence::store::secondary::{Claim, may_claim};
use crate::persistence::store::{
    EntityId, FillOutcome, FillValue, IndexChange, IndexFill, IndexId, IndexRow, IndexScan,
    IndexState, ScannedIndex, SecondaryIndexStore, StoreFuture, StoredIndex, Write,
};

#[derive(Default, Clone)]
pub(super) struct Indexes(BTreeMap<IndexId, Index>);

#[derive(Default, Clone)]
struct Index {
    state: IndexState,
    build: u64,
    cursor: Bytes,
    by_key: BTreeMap<Bytes, StoredValue>,
    rows: BTreeSet<IndexRow>,
}

#[derive(Clone)]
struct StoredValue {
    sequence: u64,
    value: Option<Bytes>,
}

impl Index {
    fn holder(&self, value: &[u8]) -> Option<Bytes> {
        let first = IndexRow {
            value: Bytes::copy_from_slice(value),
            key: Bytes::new(),
        };
        let row = self.rows.range(first..).next()?;
        (row.value == value).then(|| row.key.clone())
    }

    fn remove(&mut self, key: &Bytes) {
        if let Some(value) = self.by_key.remove(key).and_then(|stored| stored.value) {
            self.rows.remove(&IndexRow {
                value,
                key: key.clone(),
            });
        }
    }

    fn set(&mut self, key: &Bytes, sequence: u64, value: Option<Bytes>) {
        self.remove(key);
        if let Some(value) = value.clone() {
            self.rows.insert(IndexRow {
                value,
                key: key.clone(),
            });
        }
        self.by_key
            .insert(key.clone(), StoredValue { sequence, value });
    }

    fn fill(&mut self, row: &FillValue, is_unique: bool) -> FillOutcome {
        let stored = self.by_key.get(&row.key);
        if stored.is_some_and(|stored| stored.sequence > row.sequence) {
            return FillOutcome::Filled;
        }
        let claimed = row.value.as_ref().filter(|_| is_unique);
        let other = claimed
            .and_then(|value| self.holder(value))
            .filter(|key| *key != row.key);
        let value = row.value.clone().filter(|_| other.is_none());
        self.set(&row.key, row.sequence, value);
        other.map_or(FillOutcome::Filled, FillOutcome::Duplicate)
    }
}

impl Indexes {
    /// Returns `true` if a transaction gets all of its unique values.
    pub(super) fn accept(&self, writes: &[Write]) -> bool {
        let find = |claim: Claim<'_>| self.0.get(&IndexId::new(claim.kind, claim.name));
        let Ok(is_accepted) = may_claim::<Infallible>(
            writes,
            |claim| Ok(find(claim).is_some_and(|index| index.state == IndexState::Complete)),
            |claim| Ok(find(claim).and_then(|index| index.holder(claim.value))),
        );
        is_accepted
    }

    pub(super) fn apply(&mut self, write: &Write) {
        let EntityId { kind, key } = &write.entity;
        for (id, index) in self.0.iter_mut().filter(|(id, _)| id.kind == *kind) {
            match write.index_change(&id.name) {
                _ if write.deletes_state() => index.set(key, write.sequence + 1, None),
                None if write.changes_state() => index.state = IndexState::Stale,
                None | Some(IndexChange::Keep) => {}
                Some(change) => index.set(key, write.sequence + 1, change.value().cloned()),
            }
        }
    }

    pub(super) fn remove_entity(&mut self, entity: &EntityId) {
        for (id, index) in &mut self.0 {
            if id.kind == entity.kind {
                index.remove(&entity.key);
            }
        }
    }
}

impl SecondaryIndexStore for MemoryStore {
    fn indexes<'a>(&'a self, kind: &'a str) -> StoreFuture<'a, Vec<StoredIndex>> {
        self.query(move |data| {
            let of_kind = data.indexes.0.iter().filter(|(id, _)| &*id.kind == kind);
            of_kind
                .map(|(id, index)| StoredIndex {
                    name: Arc::clone(&id.name),
                    state: index.state,
                    build: index.build,
                    cursor: index.cursor.clone(),
                })
                .collect()
        })
    }

    fn scan_index(&self, scan: IndexScan) -> StoreFuture<'_, ScannedIndex> {
        self.query(move |data| {
            let Some(index) = data.indexes.0.get(&scan.index) else {
                return ScannedIndex::default();
            };
            let range = index.rows.range(scan.bounds());
            let rows = if scan.is_reverse {
                range.rev().take(scan.limit).cloned().collect()
            } else {
                range.take(scan.limit).cloned().collect()
            };
            ScannedIndex {
                state: index.state,
                rows,
            }
        })
    }

    fn begin_build(&self, index: IndexId, build: u64) -> StoreFuture<'_, ()> {
        self.write(move |data| {
            let index = data.indexes.0.entry(index).or_default();
            index.state = IndexState::Building;
            index.build = build;
            index.cursor = Bytes::new();
        })
    }

    fn fill_index(&self, fill: IndexFill) -> StoreFuture<'_, Option<Vec<FillOutcome>>> {
        self.write(move |data| {
            let index = data.indexes.0.get_mut(&fill.index)?;
            if index.state != IndexState::Building
                || index.build != fill.build
                || index.cursor != fill.expected_cursor
            {
                return None;
            }
            let mut outcomes = Vec::new();
            for row in &fill.values {
                let id = EntityId::new(Arc::clone(&fill.index.kind), row.key.clone());
                let is_current = data.entities.get(&id).is_some_and(|stored| {
                    stored.row.epoch == row.epoch && stored.row.sequence >= row.sequence
                });
                outcomes.push(if is_current {
                    index.fill(row, fill.is_unique)
                } else {
                    FillOutcome::Changed
                });
            }
            index.cursor = fill.cursor;
            Some(outcomes)
        })
    }

    fn finish_build(&self, index: IndexId, build: u64, cursor: Bytes) -> StoreFuture<'_, bool> {
        self.write(move |data| match data.indexes.0.get_mut(&index) {
            Some(index)
                if index.build == build
                    && index.cursor == cursor
                    && index.state != IndexState::Stale =>
            {
                index.state = IndexState::Complete;
                true
            }
            _ => false,
        })
    }

    fn drop_index(&self, index: IndexId, limit: usize) -> StoreFuture<'_, bool> {
        self.write(move |data| {
            let found = data.indexes.0.get_mut(&index);
            let Some(large) = found.filter(|found| found.by_key.len() > limit) else {
                data.indexes.0.remove(&index);
                return true;
            };
            large.state = IndexState::Stale;
            let keys: Vec<_> = large.by_key.keys().take(limit).cloned().collect();
            for key in &keys {
                large.remove(key);
            }
            false
        })
    }
}
