//! The [`Store`] trait and its data types.
//!
//! A store keeps three things per entity: a row with its epoch, sequence and snapshot; its events;
//! and named records, which hold idempotency keys, reminders, durable sends and entries. All values are
//! opaque bytes. Times are milliseconds since the Unix epoch, and all numbers fit an `i64`.
//!
//! A store implements [`Store`], its four supertraits and [`ProjectionStore`]. Every operation is
//! required, so the compiler tells a store that wraps another what it must forward. A store that lacks
//! a [`StoreFeature`] returns [`StoreError::unsupported`] from that feature's operations.
//!
//! Check an implementation with [`conformance::check`].

pub mod conformance;
mod entries;
mod failure;
mod indexed;
pub(super) mod inspect;
pub(super) mod lock_wait;
pub(crate) mod manifest;
mod page;
mod partial;
mod poll;
mod profile;
pub(super) mod projections;
mod retry;
pub(super) mod secondary;
mod sql;
pub(crate) mod sql_guard;
mod sql_text;
mod times;

use std::ops::RangeInclusive;
use std::pin::Pin;
use std::sync::Arc;

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_64_with_seed;

pub use self::entries::{ENTRY_PREFIX, EntryStore, RangeRemoval, RecordPage, RecordRange};
pub(crate) use self::failure::{bounded, unavailable};
pub use self::indexed::{DueBy, IndexedStore, Loaded, RecordId};
pub(super) use self::inspect::FIRST_NAME;
pub use self::inspect::{InspectableStore, KindUsage, ListedEntity};
pub(crate) use self::inspect::{SWEEP_KIND, epoch_floor};
pub use self::page::{DuePage, PageLimit};
pub use self::poll::{PollRead, PollResult};
pub use self::profile::StoreProfile;
pub(crate) use self::projections::positions;
pub use self::projections::{
    ERASURE_RECORD, EntityHistory, History, Positions, ProjectionChange, ProjectionStore,
    ProjectionWrite, SaveOutcome, SliceRange, StoredProjection,
};
pub(crate) use self::retry::retry_at_start;
pub(crate) use self::secondary::INDEX_VALUE_BYTES;
pub use self::secondary::{
    FillOutcome, FillValue, IndexChange, IndexFill, IndexId, IndexRow, IndexScan, IndexState,
    IndexUpdate, ScannedIndex, SecondaryIndexStore, StoredIndex, ValueRange,
};
#[cfg(any(feature = "cluster", feature = "postgres"))]
pub(crate) use self::sql::UpsertClauses;
pub use self::sql::{Parameters, Statement, Value};
pub(crate) use self::times::{millis, unix_millis};
use crate::actor::StoreError;
pub use crate::actor::StoreFeature;
use crate::base::limits::REMINDER_RETRY;
pub use crate::base::limits::{STORE_BATCH_BYTES, STORE_TIMEOUT};
use crate::wire::stable_id;

/// The number of slices into which a kind's events are partitioned. It is part of the stored format.
pub const SLICES: u16 = 64;

/// The future of a store operation. It is dropped if it exceeds [`STORE_TIMEOUT`].
pub type StoreFuture<'a, T> = Pin<Box<dyn Future<Output = Result<T, StoreError>> + Send + 'a>>;

/// A database for durable actors and grains.
///
/// Operations must be linearizable per entity, across all processes that share the store.
pub trait Store:
    IndexedStore + EntryStore + InspectableStore + SecondaryIndexStore + 'static
{
    /// Returns a random number that was chosen when the database was created. Nodes compare it to
    /// check that they share a store.
    fn id(&self) -> u64;

    /// Returns how many calls to [`commit`](Self::commit) a system should run at once. The system
    /// asks again after each batch.
    fn concurrent_commits(&self) -> usize;

    /// Returns the group, such as the shard, of a write or of a transaction's `writes`. Only those of
    /// one group share a commit, and so its outcome. A store without groups returns 0.
    fn commit_group(&self, writes: &[Write]) -> u64;

    /// Returns the time of the database server, with which nodes check their own clocks, or `None` if
    /// the store has no clock of its own.
    fn server_time(&self) -> StoreFuture<'_, Option<u64>>;

    /// Says whether the store is embedded or remote. A store that wraps another returns the inner profile.
    fn profile(&self) -> StoreProfile;

    /// Describes the conditions that need an operator, which the admin server shows.
    fn warnings(&self) -> Vec<String>;

    /// Runs the periodic reads of one tick, and returns a result for each, in the same order. A node calls
    /// this at most every 250 ms, and only if the store is [remote](StoreProfile::remote).
    ///
    /// The store should run them in one request, and may [skip](PollResult::Skipped) any. It must not
    /// cache results. If the call fails, all reads count as skipped.
    fn poll(&self, reads: Vec<PollRead>) -> StoreFuture<'_, Vec<PollResult>>;

    /// Increments the epoch of each entity, creating it if necessary, and then reads it.
    /// The entities are distinct, and the results are in the same order.
    fn activate(&self, entities: Vec<EntityId>, sync: LogSync) -> StoreFuture<'_, Vec<Activation>>;

    /// Durably applies each write whose epoch and sequence match its entity's. Each write is
    /// atomic. The entities are distinct, and the outcomes are in the same order.
    ///
    /// An error must be [`OutcomeUnknown`](super::StoreErrorKind::OutcomeUnknown) unless it is
    /// certain that none of the writes was or will be applied.
    fn commit(&self, writes: Vec<Write>) -> StoreFuture<'_, Vec<WriteOutcome>>;

    /// Like [`commit`](Self::commit), but applies either all writes of a transaction or none, and
    /// returns one outcome for each transaction. This is [`StoreFeature::Transactions`].
    ///
    /// The entities of one transaction are distinct. If two transactions share an entity, their
    /// epochs for it differ.
    fn commit_transactions(
        &self,
        transactions: Vec<Vec<Write>>,
    ) -> StoreFuture<'_, Vec<WriteOutcome>>;

    /// Returns the first page of the events of `entity` whose number exceeds `after`, in order. Omits
    /// [expired](Write::delete_events_to) events.
    fn event_page<'a>(
        &'a self,
        entity: &'a EntityId,
        after: u64,
        limit: PageLimit,
    ) -> StoreFuture<'a, Vec<Event>>;

    /// Calls [`event_page`](Self::event_page) without a limit on the size.
    fn events<'a>(
        &'a self,
        entity: &'a EntityId,
        after: u64,
        limit: usize,
    ) -> StoreFuture<'a, Vec<Event>> {
        self.event_page(entity, after, PageLimit::of_count(limit))
    }

    /// Returns the first `limit` events of `kind` in each range, including expired ones, in the order
    /// of the ranges and then by position. The slices are distinct.
    ///
    /// The result ends early once its data reaches [`STORE_BATCH_BYTES`].
    fn slice_events<'a>(
        &'a self,
        kind: &'a str,
        ranges: &'a [SliceRange],
        limit: usize,
    ) -> StoreFuture<'a, Vec<Event>>;

    /// Returns the offsets of this store's projections.
    fn projections(&self) -> &dyn ProjectionStore;

    /// Returns the first `limit` records of `entity` that are due by `now`, in the order of their
    /// names. Their wake times do not matter.
    fn due<'a>(
        &'a self,
        entity: &'a EntityId,
        now: u64,
        limit: usize,
    ) -> StoreFuture<'a, Vec<Record>>;

    /// Finds the due records of a kind that have the earliest [wake times](Write::wake_time), and postpones
    /// those times. This should use an index.
    fn claim<'a>(&'a self, claim: Claim<'a>) -> StoreFuture<'a, Claimed>;

    /// Destroys the key of `entity`, deletes its data and supersedes its activation. This is
    /// [`StoreFeature::Erasure`], which only an encrypted store has.
    fn erase<'a>(&'a self, entity: &'a EntityId) -> StoreFuture<'a, ()>;
}

/// The identity of a durable grain or actor.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EntityId {
    /// The `name` of its type.
    pub kind: Arc<str>,
    /// A grain's encoded key, or an actor's path. At most 1,024 arbitrary bytes.
    pub key: Bytes,
}

impl EntityId {
    /// Creates an ID.
    pub fn new(kind: impl Into<Arc<str>>, key: impl Into<Bytes>) -> Self {
        Self {
            kind: kind.into(),
            key: key.into(),
        }
    }

    /// Returns the slice of the entity's events.
    #[must_use]
    pub fn slice(&self) -> u16 {
        let [low, ..] = xxh3_64_with_seed(&self.key, stable_id(&self.kind)).to_le_bytes();
        u16::from(low) % SLICES
    }
}

/// An entity's state as of one event.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Snapshot {
    /// `None` if the state was never written or was deleted.
    pub state: Option<Bytes>,
    /// The number of the last event that the state includes, or 0.
    pub event: u64,
}

/// Whether [`Store::activate`] must make the new epochs durable before it returns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogSync {
    /// It must.
    Awaited,
    /// It may return once all nodes see the epochs, if a later commit of the entity also makes them
    /// durable. A store may treat this like `Awaited`.
    Deferred,
}

/// An entity, as read after its epoch was raised.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Activation {
    /// The new epoch. The first is 1, unless rows of the kind were [removed](InspectableStore::remove_rows).
    pub epoch: u64,
    /// The number of writes so far.
    pub sequence: u64,
    /// The latest snapshot.
    pub snapshot: Snapshot,
    /// The number of the latest event, even if it was deleted, or 0.
    pub last_event: u64,
    /// The records that have no due time, in any order, without [entries](ENTRY_PREFIX).
    pub records: Vec<Record>,
}

/// An atomic change by one entity.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Write {
    /// The writer.
    pub entity: EntityId,
    /// The epoch that the entity must have.
    pub epoch: u64,
    /// The sequence that the entity must have. The write increments it.
    pub sequence: u64,
    /// Replaces the snapshot.
    pub snapshot: Option<Snapshot>,
    /// The events to append. See [`numbered_events`](Self::numbered_events).
    pub events: Vec<Bytes>,
    /// The number of the latest event after this write.
    pub last_event: u64,
    /// Deletes the events up to this number, including any that this write appends. An event that
    /// a projection of the kind has not read only expires, until it is
    /// [purged](ProjectionStore::purge).
    pub delete_events_to: u64,
    /// The records to insert or replace. They may belong to other entities, even to unknown ones.
    pub put: Vec<Record>,
    /// The names of the writer's records to delete. None of them is in `put`.
    pub delete: Vec<Bytes>,
    /// The names of the writer's records that must exist, or else the write conflicts. They are the
    /// durable sends that it has handled. A store that never goes back in time may ignore them.
    pub require: Vec<Bytes>,
    /// The records of other entities that must exist, or else the write conflicts. They link a saga
    /// and its transaction. A store need not lock them, and may ignore them if it never goes back in time.
    pub depends_on: Vec<RecordId>,
    /// The writer's clock.
    pub time: u64,
    /// Replaces the value that [`IndexedStore::load`] returns: a few counters, which spare an
    /// activation from reading its records.
    pub summary: Option<Bytes>,
    /// One entry for each index that the writer maintains. See [`SecondaryIndexStore`].
    pub indexes: Vec<IndexUpdate>,
    /// The data key that the entity must still have, in an encrypted store.
    pub(crate) key_id: Option<KeyId>,
}

/// Tells an entity's data keys apart. It is never stored, and only members see it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct KeyId(pub(crate) u32);

impl Write {
    /// Creates an empty write for an entity without events.
    #[must_use]
    pub fn new(entity: EntityId, epoch: u64, sequence: u64) -> Self {
        Self {
            entity,
            epoch,
            sequence,
            snapshot: None,
            events: Vec::new(),
            last_event: 0,
            delete_events_to: 0,
            put: Vec::new(),
            delete: Vec::new(),
            require: Vec::new(),
            depends_on: Vec::new(),
            time: 0,
            summary: None,
            indexes: Vec::new(),
            key_id: None,
        }
    }

    /// Returns the owner and the name of each record that must exist.
    pub(crate) fn required_records(&self) -> impl Iterator<Item = (&EntityId, &Bytes)> {
        let own = self.require.iter().map(|name| (&self.entity, name));
        own.chain(self.depends_on.iter().map(|id| (&id.entity, &id.name)))
    }

    /// Returns the events with their numbers.
    pub fn numbered_events(&self) -> impl Iterator<Item = (u64, &Bytes)> {
        (self.last_event.saturating_sub(self.events.len() as u64) + 1..).zip(&self.events)
    }

    /// Returns the time from which [`Store::claim`] finds one of this write's records.
    ///
    /// The writer delivers a record that is already due, so other nodes leave it some time.
    #[must_use]
    pub fn wake_time(&self, record: &Record) -> Option<u64> {
        record.due.map(|due| {
            if due > self.time {
                due
            } else {
                self.time + millis(REMINDER_RETRY)
            }
        })
    }
}

/// The outcome of one [`Write`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WriteOutcome {
    /// The write is durable.
    Committed,
    /// The epoch, the sequence or a [required](Write::require) record did not match, or a
    /// [unique value](IndexChange::Claim) is taken. Nothing was changed.
    Conflict,
    /// An encrypted store cannot use a key that the write needs, and nothing was changed.
    NoKey,
}

/// A named value that belongs to an entity.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    /// The owner.
    pub entity: EntityId,
    /// Unique within the entity. At most 1,049 arbitrary bytes.
    pub name: Bytes,
    /// The value.
    pub data: Bytes,
    /// When the entity must handle the record, if it is a reminder or a durable send.
    pub due: Option<u64>,
}

/// A stored event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    /// The entity that emitted it.
    pub entity: EntityId,
    /// Its number within the entity, from 1.
    pub number: u64,
    /// Its number within its kind and [slice](EntityId::slice), from 1. Positions are assigned in
    /// commit order and without gaps, so an event never appears behind one that a reader has seen.
    pub position: u64,
    /// The [`Write::time`].
    pub time: u64,
    /// The serialized event.
    pub data: Bytes,
}

/// The argument of [`Store::claim`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Claim<'a> {
    /// The kind of the records' owners.
    pub kind: &'a str,
    /// The latest wake time that is due.
    pub now: u64,
    /// The new wake time of the claimed records.
    pub until: u64,
    /// The most records to claim.
    pub limit: usize,
    /// The store may ignore the records whose wake time is outside of this range, also for
    /// [`Claimed::next`]. That spares it the index entries of deleted records.
    pub wake_times: RangeInclusive<u64>,
}

impl<'a> Claim<'a> {
    /// Creates a claim that covers all wake times.
    #[must_use]
    pub fn new(kind: &'a str, now: u64, until: u64, limit: usize) -> Self {
        Self {
            kind,
            now,
            until,
            limit,
            wake_times: 0..=i64::MAX.cast_unsigned(),
        }
    }
}

/// The result of [`Store::claim`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Claimed {
    /// The entity key of each claimed record, in any order.
    pub keys: Vec<Bytes>,
    /// The earliest wake time of the kind after the claim.
    pub next: Option<u64>,
}

/// Converts a number to an SQL integer, saturating.
#[cfg(any(feature = "sqlite", feature = "postgres"))]
pub(super) fn int(number: impl TryInto<i64>) -> i64 {
    number.try_into().unwrap_or(i64::MAX)
}
