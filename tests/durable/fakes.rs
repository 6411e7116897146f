//! A store that hides the optional operations of another.

use akt::persistence::store::{
    Activation, Claimed, EntityId, Event, ProjectionStore, Record, SliceRange, StoreFuture, Write,
    WriteOutcome,
};

use crate::fixtures::*;

/// Has only the required methods of `Store`, like a store that was written for version 0.1.1.
pub struct Unindexed(pub MemoryStore);

impl Store for Unindexed {
    fn id(&self) -> u64 {
        self.0.id()
    }

    fn activate(&self, entities: Vec<EntityId>) -> StoreFuture<'_, Vec<Activation>> {
        self.0.activate(entities)
    }

    fn commit(&self, writes: Vec<Write>) -> StoreFuture<'_, Vec<WriteOutcome>> {
        self.0.commit(writes)
    }

    fn events<'a>(
        &'a self,
        id: &'a EntityId,
        after: u64,
        limit: usize,
    ) -> StoreFuture<'a, Vec<Event>> {
        self.0.events(id, after, limit)
    }

    fn slice_events<'a>(
        &'a self,
        kind: &'a str,
        ranges: &'a [SliceRange],
        limit: usize,
    ) -> StoreFuture<'a, Vec<Event>> {
        self.0.slice_events(kind, ranges, limit)
    }

    fn projections(&self) -> &dyn ProjectionStore {
        self.0.projections()
    }

    fn due<'a>(&'a self, id: &'a EntityId, now: u64, limit: usize) -> StoreFuture<'a, Vec<Record>> {
        self.0.due(id, now, limit)
    }

    fn claim<'a>(
        &'a self,
        kind: &'a str,
        now: u64,
        until: u64,
        limit: usize,
    ) -> StoreFuture<'a, Claimed> {
        self.0.claim(kind, now, until, limit)
    }
}
