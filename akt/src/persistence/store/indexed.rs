//! The [`IndexedStore`] trait: operations on single records.

use bytes::Bytes;

use super::{Activation, DuePage, EntityId, PageLimit, Record, StoreFuture};

/// The operations that keep an entity's cost independent of its number of records.
pub trait IndexedStore: Send + Sync {
    /// Like [`Store::activate`](super::Store::activate), but returns `None` for an entity that was
    /// never activated, and does not create it.
    ///
    /// The only records that it returns are those whose name starts with a zero byte.
    fn load(&self, entities: Vec<EntityId>) -> StoreFuture<'_, Vec<Option<Loaded>>>;

    /// Returns those of the records that exist, in any order.
    fn find(&self, records: Vec<RecordId>) -> StoreFuture<'_, Vec<Record>>;

    /// Returns the first `limit` records of `entity` whose names are strictly between `after` and
    /// `before`, in the order of their names.
    fn scan<'a>(
        &'a self,
        entity: &'a EntityId,
        after: &'a [u8],
        before: &'a [u8],
        limit: usize,
    ) -> StoreFuture<'a, Vec<Record>>;

    /// Like [`scan`](Self::scan), but returns only names, and for several entities: those that follow
    /// each of `after` in its entity. The entities are distinct, and the results are in the same order.
    ///
    /// This should not read the records' data.
    fn scan_names(
        &self,
        after: Vec<RecordId>,
        before: Bytes,
        limit: usize,
    ) -> StoreFuture<'_, Vec<Vec<Bytes>>>;

    /// Returns a page for each query: the entity's first records whose due time is 0, followed by the
    /// first others that are due. `limit` applies to each of the two groups. The entities are distinct.
    ///
    /// Each group is ordered by due time, and then by when the record was inserted. The records of
    /// one write are inserted in the order of [`Write::put`](super::Write::put).
    fn due_pages(&self, queries: Vec<DueBy>, limit: PageLimit) -> StoreFuture<'_, Vec<DuePage>>;

    /// Like [`due_pages`](Self::due_pages), but joins the pages, and does not limit their size.
    fn due_in_order(&self, queries: Vec<DueBy>, limit: usize) -> StoreFuture<'_, Vec<Record>>;

    /// Deletes each record that still has the given data. It may skip one that is being written.
    /// This is not a write of the entity: it neither checks nor changes its epoch and sequence.
    fn remove(&self, records: Vec<Record>) -> StoreFuture<'_, ()>;
}

/// The result of [`IndexedStore::load`] for an entity that exists.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Loaded {
    /// The entity, as read after its epoch was raised.
    pub activation: Activation,
    /// The last [`Write::summary`](super::Write::summary).
    pub summary: Option<Bytes>,
}

/// Selects the records of an entity that are due by a time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DueBy {
    /// Their owner.
    pub entity: EntityId,
    /// The latest due time.
    pub now: u64,
}

/// The identity of a [`Record`].
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RecordId {
    /// The owner.
    pub entity: EntityId,
    /// The record's name.
    pub name: Bytes,
}

impl Record {
    /// The due time of a record that waits for no clock, such as a new durable send.
    pub(crate) const IMMEDIATE: Option<u64> = Some(0);

    /// Returns `true` if the record is due whatever the time, as a new durable send is. Its
    /// [`due`](Self::due) is then `Some(0)`.
    #[must_use]
    pub fn is_immediate(&self) -> bool {
        self.due == Self::IMMEDIATE
    }

    /// Returns the record's identity.
    #[must_use]
    pub fn id(&self) -> RecordId {
        RecordId {
            entity: self.entity.clone(),
            name: self.name.clone(),
        }
    }
}
