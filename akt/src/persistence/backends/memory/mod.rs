//! An in-memory store with fault injection.

mod entries;
mod indexed;
mod inspect;
mod projections;
mod secondary;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::watch;

use crate::actor::{StoreError, StoreErrorKind};
use crate::base::limits::{POSTGRES_POOL_SIZE, STORE_BATCH_BYTES};
use crate::base::rng::Rng;
use crate::base::time;
use crate::persistence::records::format::HOSTS_KIND;
use crate::persistence::store::{
    Activation, Claim, Claimed, ENTRY_PREFIX, EntityId, Event, LogSync, PageLimit, PollRead,
    PollResult, ProjectionStore, Record, SliceRange, Store, StoreFeature, StoreFuture,
    StoreProfile, StoredProjection, Write, WriteOutcome, unavailable,
};

/// A store for tests, which keeps its data in memory. Clones share their data and faults.
#[derive(Clone)]
pub struct MemoryStore {
    id: u64,
    data: Arc<Mutex<Data>>,
    fault: watch::Sender<Option<Fault>>,
    /// Signals that a read may have another result, because of a write or a fault.
    changes: watch::Sender<()>,
}

/// A failure that a [`MemoryStore`] simulates.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Fault {
    /// Every operation fails.
    Down,
    /// Commits fail and write nothing.
    Full,
    /// Commits are applied, but report an unknown outcome.
    LostAck,
    /// Commits wait until the fault is changed.
    Stalled,
    /// Every operation waits until the fault is changed, as if the network dropped its packets.
    Unreachable,
    /// Every operation takes this long.
    Slow(Duration),
    /// Commits take this long, as does making an epoch durable. Reads take no time. A system runs up
    /// to four commits at once, as on PostgreSQL.
    SlowCommits(Duration),
}

#[derive(Default, Clone)]
struct Data {
    entities: BTreeMap<EntityId, Stored>,
    slices: BTreeMap<(Arc<str>, u16), Slice>,
    projections: BTreeMap<String, StoredProjection>,
    /// Kind, wake time, entity key and record name.
    wakes: BTreeSet<(Arc<str>, u64, Bytes, Bytes)>,
    indexes: secondary::Indexes,
    commits: u64,
    /// The number of restores so far.
    timeline: u64,
    /// The number of records that were put so far.
    puts: u64,
    keeps_all_events: bool,
}

#[derive(Default, Clone)]
struct Slice {
    head: u64,
    events: BTreeMap<u64, Event>,
    expired: BTreeSet<u64>,
}

#[derive(Default, Clone)]
struct Stored {
    row: Activation,
    events: BTreeMap<u64, Event>,
    records: BTreeMap<Bytes, StoredRecord>,
    summary: Option<Bytes>,
}

impl Stored {
    fn records_except_entries(&self) -> impl Iterator<Item = &StoredRecord> {
        let records = self.records.values();
        records.take_while(|stored| stored.record.name.first() < Some(&ENTRY_PREFIX))
    }

    fn accepts(&self, write: &Write) -> bool {
        self.row.epoch == write.epoch && self.row.sequence == write.sequence
    }
}

#[derive(Clone)]
struct StoredRecord {
    record: Record,
    wake: Option<u64>,
    /// Orders the records by insertion.
    ordinal: u64,
}

impl MemoryStore {
    /// Creates an empty store.
    #[must_use]
    pub fn new() -> Self {
        Self {
            id: Rng::from_os().next_u64(),
            data: Arc::default(),
            fault: watch::Sender::default(),
            changes: watch::Sender::default(),
        }
    }

    /// Creates a store that never deletes events, so that a test sees all of them.
    #[cfg(feature = "testkit")]
    pub(crate) fn without_retention() -> Self {
        let store = Self::new();
        store.data.lock().keeps_all_events = true;
        store
    }

    /// Returns a store with the same data, but faults of its own.
    #[cfg(all(feature = "testkit", feature = "cluster"))]
    pub(crate) fn connection(&self) -> Self {
        Self {
            fault: watch::Sender::default(),
            ..self.clone()
        }
    }

    /// Simulates `fault` until the next call to this method or to [`heal`](Self::heal).
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example(store: akt::persistence::MemoryStore, account: impl AccountRef) -> Outcome {
    /// // The node was started with `.store(store.clone())`.
    /// store.inject(akt::persistence::Fault::Down);
    /// assert!(account.deposit(30).await.is_err());
    /// store.heal();
    /// # Ok(()) }
    /// ```
    pub fn inject(&self, fault: Fault) {
        self.fault.send_replace(Some(fault));
        self.changes.send_replace(());
    }

    /// Ends the current fault.
    pub fn heal(&self) {
        self.fault.send_replace(None);
        self.changes.send_replace(());
    }

    /// Returns an independent copy of the data, with the same ID and without faults.
    #[must_use]
    pub fn backup(&self) -> Self {
        Self {
            id: self.id,
            data: Arc::new(Mutex::new(self.data.lock().clone())),
            fault: watch::Sender::default(),
            changes: watch::Sender::default(),
        }
    }

    /// Replaces the data with that of a [`backup`](Self::backup), like a failover to a standby that
    /// lags.
    pub fn restore(&self, backup: &Self) {
        let mut restored = backup.data.lock().clone();
        let mut data = self.data.lock();
        restored.timeline = data.timeline + 1;
        *data = restored;
        self.changes.send_replace(());
    }

    /// Returns the number of write transactions so far, not counting activations, offsets and the
    /// list of hosts.
    #[must_use]
    pub fn commits(&self) -> u64 {
        self.data.lock().commits
    }

    /// Waits until there is no such fault, and returns the one that there is then.
    async fn outlast(&self, fault: Fault) -> Result<Option<Fault>, StoreError> {
        let current = *self.fault.borrow();
        if current != Some(fault) {
            return Ok(current);
        }
        let mut faults = self.fault.subscribe();
        let ended = faults.wait_for(|current| *current != Some(fault));
        Ok(*ended.await.map_err(unavailable)?)
    }

    /// Applies the faults of every operation.
    async fn reach(&self) -> Result<(), StoreError> {
        match self.outlast(Fault::Unreachable).await? {
            Some(Fault::Down) => return Err(unavailable("injected outage")),
            Some(Fault::Slow(delay)) => time::sleep(delay).await,
            _ => {}
        }
        Ok(())
    }

    /// Runs an operation that changes nothing.
    fn query<'a, T>(&'a self, read: impl FnOnce(&Data) -> T + Send + 'a) -> StoreFuture<'a, T> {
        Box::pin(async move {
            self.reach().await?;
            Ok(read(&self.data.lock()))
        })
    }

    fn run<'a, T>(
        &'a self,
        operation: impl FnOnce(&mut Data) -> T + Send + 'a,
    ) -> StoreFuture<'a, T> {
        Box::pin(async move {
            self.reach().await?;
            let result = operation(&mut self.data.lock());
            self.changes.send_replace(());
            Ok(result)
        })
    }

    async fn wait_for_commit(&self) {
        let fault = *self.fault.borrow();
        if let Some(Fault::SlowCommits(delay)) = fault {
            time::sleep(delay).await;
        }
    }

    /// Like [`run`](Self::run), with the faults of commits.
    fn write<'a, T: Send + 'a>(
        &'a self,
        change: impl FnOnce(&mut Data) -> T + Send + 'a,
    ) -> StoreFuture<'a, T> {
        Box::pin(async move {
            let fault = self.outlast(Fault::Stalled).await?;
            if fault == Some(Fault::Full) {
                return Err(unavailable("injected full disk"));
            }
            self.wait_for_commit().await;
            let outcome = self.run(change).await?;
            if fault == Some(Fault::LostAck) {
                return Err(StoreError::new(
                    StoreErrorKind::OutcomeUnknown,
                    "injected lost acknowledgment",
                ));
            }
            Ok(outcome)
        })
    }
}

impl Data {
    fn entity(&mut self, id: &EntityId) -> &mut Stored {
        self.entities.entry(id.clone()).or_default()
    }

    fn slice(&mut self, kind: &str, slice: u16) -> &mut Slice {
        self.slices.entry((kind.into(), slice)).or_default()
    }

    fn records(&self, id: &EntityId) -> impl Iterator<Item = &StoredRecord> {
        let entity = self.entities.get(id).into_iter();
        entity.flat_map(Stored::records_except_entries)
    }

    fn remove(&mut self, id: &EntityId, name: &Bytes) -> Option<StoredRecord> {
        let stored = self.entities.get_mut(id)?.records.remove(name)?;
        if let Some(wake) = stored.wake {
            self.wakes
                .remove(&(Arc::clone(&id.kind), wake, id.key.clone(), name.clone()));
        }
        Some(stored)
    }

    fn put(&mut self, stored: StoredRecord) {
        let id = stored.record.entity.clone();
        let name = stored.record.name.clone();
        let wake = stored.wake;
        self.remove(&id, &name);
        self.entity(&id).records.insert(name.clone(), stored);
        self.wakes
            .extend(wake.map(|wake| (id.kind, wake, id.key, name)));
    }

    fn apply_all(&mut self, writes: &[Write]) -> WriteOutcome {
        let exists = |(owner, name): (&EntityId, &Bytes)| {
            let stored = self.entities.get(owner);
            stored.is_some_and(|stored| stored.records.contains_key(name))
        };
        let matches = |write: &Write| {
            let stored = self.entities.get(&write.entity);
            stored.is_some_and(|stored| stored.accepts(write))
                && write.required_records().all(exists)
        };
        if !writes.iter().all(matches) || !self.indexes.accept(writes) {
            return WriteOutcome::Conflict;
        }
        for write in writes {
            self.apply(write);
            self.indexes.apply(write);
        }
        WriteOutcome::Committed
    }

    fn apply(&mut self, write: &Write) {
        let kind = Arc::clone(&write.entity.kind);
        let slice = write.entity.slice();
        let read = self.read_by_all(&kind, slice, &[]);
        let stored = self.entities.get_mut(&write.entity);
        let Some(Stored {
            row,
            events,
            summary,
            ..
        }) = stored.filter(|stored| stored.accepts(write))
        else {
            return;
        };
        row.sequence += 1;
        row.last_event = write.last_event;
        *summary = write.summary.clone().or(summary.take());
        if let Some(snapshot) = &write.snapshot {
            row.snapshot = snapshot.clone();
        }
        let slice = self.slices.entry((kind, slice)).or_default();
        for (number, data) in write.numbered_events() {
            slice.head += 1;
            let event = Event {
                entity: write.entity.clone(),
                number,
                position: slice.head,
                time: write.time,
                data: data.clone(),
            };
            slice.events.insert(slice.head, event.clone());
            events.insert(number, event);
        }
        for (_, event) in
            events.extract_if(..=write.delete_events_to, |_, _| !self.keeps_all_events)
        {
            if event.position <= read {
                slice.events.remove(&event.position);
            } else {
                slice.expired.insert(event.position);
            }
        }
        for name in &write.delete {
            self.remove(&write.entity, name);
        }
        for record in &write.put {
            self.puts += 1;
            self.put(StoredRecord {
                record: record.clone(),
                wake: write.wake_time(record),
                ordinal: self.puts,
            });
        }
    }
}

fn page(events: &BTreeMap<u64, Event>, after: u64, limit: usize) -> impl Iterator<Item = Event> {
    let later = events.range((Excluded(after), Unbounded));
    later.take(limit).map(|(_, event)| event.clone())
}

impl Store for MemoryStore {
    fn id(&self) -> u64 {
        self.id
    }

    fn profile(&self) -> StoreProfile {
        StoreProfile {
            changes: Some(self.changes.subscribe()),
            ..StoreProfile::embedded()
        }
    }

    fn warnings(&self) -> Vec<String> {
        Vec::new()
    }

    fn poll(&self, reads: Vec<PollRead>) -> StoreFuture<'_, Vec<PollResult>> {
        Box::pin(async move { Ok(vec![PollResult::Skipped; reads.len()]) })
    }

    fn concurrent_commits(&self) -> usize {
        match *self.fault.borrow() {
            Some(Fault::SlowCommits(_)) => POSTGRES_POOL_SIZE,
            _ => 1,
        }
    }

    fn commit_group(&self, _: &[Write]) -> u64 {
        0
    }

    fn server_time(&self) -> StoreFuture<'_, Option<u64>> {
        Box::pin(async { Ok(None) })
    }

    fn activate(&self, entities: Vec<EntityId>, sync: LogSync) -> StoreFuture<'_, Vec<Activation>> {
        let raised = self.run(move |data| {
            let activate = |id: &EntityId| {
                let sweep = EntityId::new(
                    crate::persistence::records::format::SWEEP_KIND,
                    id.kind.to_string(),
                );
                let floor = data
                    .entities
                    .get(&sweep)
                    .map_or(0, |sweep| sweep.row.last_event);
                let stored = data.entity(id);
                if stored.row.epoch == 0 {
                    stored.row.epoch = floor;
                }
                stored.row.epoch += 1;
                let records = stored.records_except_entries().map(|stored| &stored.record);
                let records = records
                    .filter(|record| record.due.is_none())
                    .cloned()
                    .collect();
                Activation {
                    records,
                    ..stored.row.clone()
                }
            };
            entities.iter().map(activate).collect()
        });
        Box::pin(async move {
            if sync == LogSync::Awaited {
                self.wait_for_commit().await;
            }
            raised.await
        })
    }

    fn commit(&self, writes: Vec<Write>) -> StoreFuture<'_, Vec<WriteOutcome>> {
        self.write(move |data| {
            let is_host = writes.iter().any(|write| &*write.entity.kind == HOSTS_KIND);
            data.commits += u64::from(!is_host);
            writes
                .chunks(1)
                .map(|write| data.apply_all(write))
                .collect()
        })
    }

    fn commit_transactions(
        &self,
        transactions: Vec<Vec<Write>>,
    ) -> StoreFuture<'_, Vec<WriteOutcome>> {
        self.write(move |data| {
            data.commits += 1;
            transactions
                .iter()
                .map(|writes| data.apply_all(writes))
                .collect()
        })
    }

    fn event_page<'a>(
        &'a self,
        entity: &'a EntityId,
        after: u64,
        limit: PageLimit,
    ) -> StoreFuture<'a, Vec<Event>> {
        self.query(move |data| {
            let entity = data.entities.get(entity).into_iter();
            let events = entity.flat_map(|entity| page(&entity.events, after, limit.count));
            limit.take(events, |event| event.data.len())
        })
    }

    fn slice_events<'a>(
        &'a self,
        kind: &'a str,
        ranges: &'a [SliceRange],
        limit: usize,
    ) -> StoreFuture<'a, Vec<Event>> {
        self.run(move |data| {
            let mut events = Vec::new();
            let mut bytes = 0;
            for range in ranges {
                for event in page(&data.slice(kind, range.slice).events, range.after, limit) {
                    if event.position > range.to || bytes >= STORE_BATCH_BYTES {
                        break;
                    }
                    bytes += event.data.len();
                    events.push(event);
                }
            }
            events
        })
    }

    fn erase<'a>(&'a self, _: &'a EntityId) -> StoreFuture<'a, ()> {
        Box::pin(async { Err(StoreError::unsupported(StoreFeature::Erasure)) })
    }

    fn projections(&self) -> &dyn ProjectionStore {
        self
    }

    fn due<'a>(
        &'a self,
        entity: &'a EntityId,
        now: u64,
        limit: usize,
    ) -> StoreFuture<'a, Vec<Record>> {
        self.query(move |data| {
            data.records(entity)
                .map(|stored| &stored.record)
                .filter(|record| record.due.is_some_and(|due| due <= now))
                .take(limit)
                .cloned()
                .collect()
        })
    }

    fn claim<'a>(&'a self, claim: Claim<'a>) -> StoreFuture<'a, Claimed> {
        let Claim {
            kind,
            now,
            until,
            limit,
            ..
        } = claim;
        Box::pin(async move {
            self.reach().await?;
            let data = &mut *self.data.lock();
            let at = |time| (Arc::<str>::from(kind), time, Bytes::new(), Bytes::new());
            let due: Vec<_> = data
                .wakes
                .range(at(0)..at(now.saturating_add(1)))
                .take(limit)
                .cloned()
                .collect();
            let mut keys = Vec::new();
            for (kind, _, key, name) in due {
                keys.push(key.clone());
                if let Some(mut stored) = data.remove(&EntityId { kind, key }, &name) {
                    stored.wake = Some(until);
                    data.put(stored);
                }
            }
            let next = data
                .wakes
                .range(at(0)..at(u64::MAX))
                .next()
                .map(|wake| wake.1);
            if !keys.is_empty() {
                self.changes.send_replace(());
            }
            Ok(Claimed { keys, next })
        })
    }
}

impl Default for MemoryStore {
    fn default() -> Self {
        Self::new()
    }
}

impl fmt::Debug for MemoryStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MemoryStore")
            .field("fault", &*self.fault.borrow())
            .finish_non_exhaustive()
    }
}
