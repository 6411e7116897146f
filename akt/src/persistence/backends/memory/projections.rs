//! The offsets of the in-memory store.

use super::{Data, MemoryStore, Stored};
use crate::actor::StoreError;
use crate::persistence::store::projections::TIMELINE_CHANGED;
use crate::persistence::store::{
    ERASURE_RECORD, EntityHistory, EntityId, History, Positions, ProjectionChange, ProjectionStore,
    ProjectionWrite, SLICES, SaveOutcome, Statement, StoreFeature, StoreFuture, StoredProjection,
    Value, positions, unavailable,
};

fn no_sql<'a, T>() -> StoreFuture<'a, T> {
    Box::pin(async { Err(StoreError::unsupported(StoreFeature::Sql)) })
}

impl Data {
    /// Returns the position up to which all projections but the `ignored` ones have read a slice.
    pub(super) fn read_by_all(&self, kind: &str, slice: u16, ignored: &[String]) -> u64 {
        let all = self.projections.values();
        let readers = all.filter(|other| other.kind == kind && !ignored.contains(&other.name));
        let offsets = readers.filter_map(|reader| reader.offsets.get(usize::from(slice)));
        offsets.copied().min().unwrap_or(u64::MAX)
    }

    fn history(&self, id: &EntityId, stored: &Stored) -> History {
        let missing = stored
            .row
            .last_event
            .saturating_sub(stored.events.len() as u64);
        let is_erased = stored.records.contains_key(ERASURE_RECORD);
        if missing == 0 || (is_erased && stored.row.snapshot.state.is_none()) {
            return History::Complete;
        }
        let expired = self
            .slices
            .get(&(id.kind.clone(), id.slice()))
            .map_or(0, |slice| {
                let expired = slice.expired.iter().filter_map(|at| slice.events.get(at));
                expired.filter(|event| event.entity == *id).count()
            });
        match expired as u64 == missing {
            true => History::Expired,
            false => History::Deleted,
        }
    }

    /// Returns `None` on a conflict.
    fn save(&mut self, write: ProjectionWrite) -> Option<()> {
        let current = self.projections.get(&write.name).cloned();
        let is_new = current.is_none();
        let current = current.filter(|current| current.version == write.version);
        let next = match write.change {
            ProjectionChange::Create { data, offsets } => is_new.then(|| StoredProjection {
                name: write.name,
                kind: write.kind,
                version: write.version,
                data,
                offsets: *offsets,
            })?,
            ProjectionChange::Update { data, rewinds } => {
                let mut next = current?;
                next.version += 1;
                next.data = data;
                if rewinds {
                    next.offsets.fill(0);
                }
                next
            }
            ProjectionChange::Advance(ranges) => {
                let mut next = current?;
                for range in ranges {
                    let offset = next.offsets.get_mut(usize::from(range.slice));
                    *offset.filter(|offset| **offset == range.after)? = range.to;
                }
                next
            }
            ProjectionChange::Delete => return self.projections.remove(&current?.name).map(drop),
        };
        self.projections.insert(next.name.clone(), next);
        Some(())
    }
}

impl ProjectionStore for MemoryStore {
    fn heads<'a>(&'a self, kind: &'a str) -> StoreFuture<'a, Positions> {
        self.run(move |data| {
            positions((0..SLICES).map(|slice| (slice.into(), data.slice(kind, slice).head)))
        })
    }

    fn load<'a>(&'a self, name: Option<&'a str>) -> StoreFuture<'a, Vec<StoredProjection>> {
        self.query(move |data| {
            let all = data.projections.values();
            all.filter(|stored| name.is_none_or(|name| stored.name == name))
                .cloned()
                .collect()
        })
    }

    fn timeline(&self) -> StoreFuture<'_, Option<u64>> {
        self.query(|data| Some(data.timeline))
    }

    fn save_on_timeline(
        &self,
        write: ProjectionWrite,
        timeline: Option<u64>,
    ) -> StoreFuture<'_, SaveOutcome> {
        if !write.statements.is_empty() {
            return no_sql();
        }
        let saved = self.write(move |data| {
            if timeline.is_some_and(|expected| expected != data.timeline) {
                return Err(unavailable(TIMELINE_CHANGED));
            }
            Ok(match data.save(write) {
                Some(()) => SaveOutcome::Committed,
                None => SaveOutcome::Conflict,
            })
        });
        Box::pin(async move { saved.await? })
    }

    fn purge<'a>(
        &'a self,
        kind: &'a str,
        ignored: &'a [String],
        limit: usize,
    ) -> StoreFuture<'a, usize> {
        self.run(move |data| {
            let mut count = 0;
            for slice in 0..SLICES {
                let read = data.read_by_all(kind, slice, ignored);
                let slice = data.slice(kind, slice);
                for position in slice
                    .expired
                    .extract_if(..=read, |_| true)
                    .take(limit - count)
                {
                    slice.events.remove(&position);
                    count += 1;
                }
            }
            count
        })
    }

    fn histories<'a>(
        &'a self,
        kind: &'a str,
        from: &'a [u8],
        limit: usize,
    ) -> StoreFuture<'a, Vec<EntityHistory>> {
        self.run(move |data| {
            let later = data.entities.range(EntityId::new(kind, from.to_vec())..);
            let entities = later.take_while(|(id, _)| *id.kind == *kind).take(limit);
            let entity = |(id, stored): (&EntityId, &Stored)| EntityHistory {
                key: id.key.clone(),
                history: data.history(id, stored),
            };
            entities.map(entity).collect()
        })
    }

    fn query(&self, _: Statement) -> StoreFuture<'_, Vec<Vec<Value>>> {
        no_sql()
    }
}
