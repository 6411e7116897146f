//! Fake stores that wrap a memory store.

use std::time::Duration;

use akt::persistence::store::{
    Activation, Claimed, EntityId, Event, ProjectionStore, Record, SliceRange, StoreFuture, Write,
    WriteOutcome,
};

use crate::durable::fixtures::*;

/// Has only the required methods of `Store`.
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

/// Loads and writes one entity at a time, each at a fixed cost, so that it has a known capacity.
pub struct Throttled {
    store: MemoryStore,
    cost: Duration,
    busy: tokio::sync::Mutex<()>,
}

impl Throttled {
    pub fn new(store: MemoryStore, cost: Duration) -> Self {
        Self {
            store,
            cost,
            busy: tokio::sync::Mutex::default(),
        }
    }

    fn after<'a, T: 'a>(
        &'a self,
        entities: usize,
        operation: StoreFuture<'a, T>,
    ) -> StoreFuture<'a, T> {
        Box::pin(async move {
            let busy = self.busy.lock().await;
            let cost = self.cost * u32::try_from(entities).unwrap();
            let _ = tokio::time::timeout(cost, std::future::pending::<()>()).await;
            drop(busy);
            operation.await
        })
    }
}

impl Store for Throttled {
    fn id(&self) -> u64 {
        self.store.id()
    }

    fn activate(&self, entities: Vec<EntityId>) -> StoreFuture<'_, Vec<Activation>> {
        self.after(entities.len(), self.store.activate(entities))
    }

    fn commit(&self, writes: Vec<Write>) -> StoreFuture<'_, Vec<WriteOutcome>> {
        self.after(writes.len(), self.store.commit(writes))
    }

    fn events<'a>(
        &'a self,
        id: &'a EntityId,
        after: u64,
        limit: usize,
    ) -> StoreFuture<'a, Vec<Event>> {
        self.store.events(id, after, limit)
    }

    fn slice_events<'a>(
        &'a self,
        kind: &'a str,
        ranges: &'a [SliceRange],
        limit: usize,
    ) -> StoreFuture<'a, Vec<Event>> {
        self.store.slice_events(kind, ranges, limit)
    }

    fn projections(&self) -> &dyn ProjectionStore {
        self.store.projections()
    }

    fn due<'a>(&'a self, id: &'a EntityId, now: u64, limit: usize) -> StoreFuture<'a, Vec<Record>> {
        self.store.due(id, now, limit)
    }

    fn claim<'a>(
        &'a self,
        kind: &'a str,
        now: u64,
        until: u64,
        limit: usize,
    ) -> StoreFuture<'a, Claimed> {
        self.store.claim(kind, now, until, limit)
    }
}

/// Has a clock of its own, like a database server.
pub struct WithClock {
    pub store: MemoryStore,
    pub clock: Box<dyn Fn() -> u64 + Send + Sync>,
}

impl Store for WithClock {
    fn id(&self) -> u64 {
        self.store.id()
    }

    fn server_time(&self) -> StoreFuture<'_, Option<u64>> {
        Box::pin(async { Ok(Some((self.clock)())) })
    }

    fn activate(&self, entities: Vec<EntityId>) -> StoreFuture<'_, Vec<Activation>> {
        self.store.activate(entities)
    }

    fn commit(&self, writes: Vec<Write>) -> StoreFuture<'_, Vec<WriteOutcome>> {
        self.store.commit(writes)
    }

    fn events<'a>(
        &'a self,
        id: &'a EntityId,
        after: u64,
        limit: usize,
    ) -> StoreFuture<'a, Vec<Event>> {
        self.store.events(id, after, limit)
    }

    fn slice_events<'a>(
        &'a self,
        kind: &'a str,
        ranges: &'a [SliceRange],
        limit: usize,
    ) -> StoreFuture<'a, Vec<Event>> {
        self.store.slice_events(kind, ranges, limit)
    }

    fn projections(&self) -> &dyn ProjectionStore {
        self.store.projections()
    }

    fn due<'a>(&'a self, id: &'a EntityId, now: u64, limit: usize) -> StoreFuture<'a, Vec<Record>> {
        self.store.due(id, now, limit)
    }

    fn claim<'a>(
        &'a self,
        kind: &'a str,
        now: u64,
        until: u64,
        limit: usize,
    ) -> StoreFuture<'a, Claimed> {
        self.store.claim(kind, now, until, limit)
    }
}
