//! The [`SecondaryIndexStore`] trait, which finds entities by value.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;

use super::{StoreFuture, Write};

/// The longest indexed value. Together with a key, it fits an entry of a PostgreSQL B-tree.
pub(crate) const INDEX_VALUE_BYTES: usize = 1024;

/// Secondary indexes, each of which holds at most one value for each entity of a kind.
///
/// A store without [this feature](super::StoreFeature::SecondaryIndexes) fails all of these operations,
/// and treats each write as if no index existed.
///
/// A store that has them does the following atomically with each write, for each existing index of the
/// writer's kind and in any [state](IndexState):
///
/// - It applies the index's entry in [`Write::indexes`], and keeps the entity's new sequence with the
///   value. It keeps the sequence of a removal too, until the entity's row is removed.
/// - If the write [deletes the state](Write::deletes_state), it removes the entity's value.
/// - If the write [changes the state](Write::changes_state) and has no entry for the index, it makes
///   the index [stale](IndexState::Stale). So must any other writer of the database, such as an import or
///   an earlier version of the store. A write that conflicts leaves the index unchanged.
///
/// So a complete index stays correct without any node watching it.
pub trait SecondaryIndexStore: Send + Sync {
    /// Returns the indexes of `kind`, in the order of their names.
    fn indexes<'a>(&'a self, kind: &'a str) -> StoreFuture<'a, Vec<StoredIndex>>;

    /// Reads entries, and the state that the index had at the same instant.
    fn scan_index(&self, scan: IndexScan) -> StoreFuture<'_, ScannedIndex>;

    /// Creates the index if necessary, and starts a build with an empty cursor in place of any other.
    /// The index keeps its values. `build` is a random number that identifies the build.
    ///
    /// Each concurrent write must either commit before this takes effect, or observe the new state.
    fn begin_build(&self, index: IndexId, build: u64) -> StoreFuture<'_, ()>;

    /// Stores the values that a build has computed, in order, and returns an outcome for each. It changes
    /// no epoch or sequence. It does nothing and returns `None` unless the build is running and has the
    /// expected cursor.
    fn fill_index(&self, fill: IndexFill) -> StoreFuture<'_, Option<Vec<FillOutcome>>>;

    /// Marks the index as complete, unless it is stale or has another build or cursor. Returns whether
    /// `build` has completed it, now or earlier.
    fn finish_build(&self, index: IndexId, build: u64, cursor: Bytes) -> StoreFuture<'_, bool>;

    /// Makes the index stale and deletes about `limit` of its values, or deletes the index with its last
    /// values. Returns `true` once it does not exist.
    fn drop_index(&self, index: IndexId, limit: usize) -> StoreFuture<'_, bool>;
}

/// The identity of a secondary index.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct IndexId {
    /// The kind of its entities.
    pub kind: Arc<str>,
    /// Unique within the kind. An index with another definition has another name.
    pub name: Arc<str>,
}

impl IndexId {
    /// Creates an ID.
    pub fn new(kind: impl Into<Arc<str>>, name: impl Into<Arc<str>>) -> Self {
        Self {
            kind: kind.into(),
            name: name.into(),
        }
    }
}

/// What a [`Write`] does to one index of its kind.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IndexUpdate {
    /// The [`IndexId::name`].
    pub name: Arc<str>,
    /// The change to the writer's value.
    pub change: IndexChange,
}

/// A change to an entity's value in an index. A value has at most 1,024 arbitrary bytes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum IndexChange {
    /// The writer maintains the index, and its value is unchanged.
    Keep,
    /// Removes the value.
    Remove,
    /// Sets a value that other entities may have too.
    Set(Bytes),
    /// Sets a unique value. The write conflicts if another entity has the value, unless the same
    /// transaction changes that entity's value with an [`IndexUpdate`]. It also conflicts unless the index
    /// exists and is [complete](IndexState::Complete), because the holder may have no entry.
    ///
    /// It may also conflict if an earlier write of the batch claims the value, even one that fails.
    /// One index can receive both claims and [`Set`](Self::Set).
    Claim(Bytes),
}

impl IndexChange {
    /// Returns the value that is set or claimed.
    #[must_use]
    pub fn value(&self) -> Option<&Bytes> {
        match self {
            Self::Set(value) | Self::Claim(value) => Some(value),
            Self::Keep | Self::Remove => None,
        }
    }
}

/// Whether an index has the value of every entity.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum IndexState {
    /// The index has missed a write, and needs a new build.
    #[default]
    Stale,
    /// The index has missed no write since its build began.
    Building,
    /// The build has finished, and the index has missed no write.
    Complete,
}

#[cfg(any(feature = "sqlite", feature = "postgres"))]
impl IndexState {
    pub(in crate::persistence) fn from_column(text: &str) -> Self {
        match text {
            "building" => Self::Building,
            "complete" => Self::Complete,
            _ => Self::Stale,
        }
    }
}

/// An entry in the result of [`SecondaryIndexStore::indexes`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredIndex {
    /// The [`IndexId::name`].
    pub name: Arc<str>,
    /// Its state.
    pub state: IndexState,
    /// The latest build.
    pub build: u64,
    /// The latest [`IndexFill::cursor`] of that build.
    pub cursor: Bytes,
}

/// An entry of an index. Entries are ordered by value, and then by key.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct IndexRow {
    /// The indexed value.
    pub value: Bytes,
    /// The entity's key.
    pub key: Bytes,
}

/// The values that an [`IndexScan`] selects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ValueRange {
    /// One value.
    Equal(Bytes),
    /// A range of values. An encrypted store refuses it.
    Between {
        /// The inclusive lower bound.
        from: Bytes,
        /// The exclusive upper bound, if any.
        to: Option<Bytes>,
    },
}

/// A read of one page of an index.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct IndexScan {
    /// The index.
    pub index: IndexId,
    /// The values to select.
    pub values: ValueRange,
    /// The last entry of the previous page.
    pub after: Option<IndexRow>,
    /// Whether to read in descending order.
    pub is_reverse: bool,
    /// The most entries to return.
    pub limit: usize,
}

impl IndexScan {
    /// Creates a read of the first page, in ascending order.
    #[must_use]
    pub fn new(index: IndexId, values: ValueRange, limit: usize) -> Self {
        Self {
            index,
            values,
            after: None,
            is_reverse: false,
            limit,
        }
    }

    /// Combines `values` and `after` into one range, whose end is never before its start.
    #[must_use]
    pub fn bounds(&self) -> Range<IndexRow> {
        const ABOVE_ALL: &[u8] = &[u8::MAX; INDEX_VALUE_BYTES + 1];
        let successor = |bytes: &[u8]| Bytes::from([bytes, &[0]].concat());
        let first_row = |value: Bytes| IndexRow {
            value,
            key: Bytes::new(),
        };
        let values = match self.values.clone() {
            ValueRange::Equal(value) => value.clone()..successor(&value),
            ValueRange::Between { from, to } => from..to.unwrap_or(Bytes::from_static(ABOVE_ALL)),
        };
        let mut start = first_row(values.start);
        let mut end = first_row(values.end);
        match self.after.clone() {
            Some(after) if self.is_reverse => end = end.min(after),
            Some(mut after) => {
                after.key = successor(&after.key);
                start = start.max(after);
            }
            None => {}
        }
        start.clone()..end.max(start)
    }
}

/// The result of an [`IndexScan`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ScannedIndex {
    /// An index that does not exist is reported as stale.
    pub state: IndexState,
    /// The stored entries. Unless the index is complete, some may be missing or out of date.
    pub rows: Vec<IndexRow>,
}

/// One page of a build.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IndexFill {
    /// The index.
    pub index: IndexId,
    /// The build, which began before the entities were read.
    pub build: u64,
    /// Whether to refuse a value that another entity has.
    pub is_unique: bool,
    /// The values, in the order of their keys.
    pub values: Vec<FillValue>,
    /// The cursor that the build must have, so that it skips no page that a restore has undone.
    pub expected_cursor: Bytes,
    /// Replaces the build's progress, which is opaque to the store and is not encrypted.
    pub cursor: Bytes,
}

/// The value that a build has computed for an entity.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FillValue {
    /// The entity's key.
    pub key: Bytes,
    /// The epoch that the entity had when it was read.
    pub epoch: u64,
    /// The sequence that the entity had when it was read. It is kept with the value.
    pub sequence: u64,
    /// `None` removes the entity's value.
    pub value: Option<Bytes>,
}

/// The outcome of one [`FillValue`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FillOutcome {
    /// The value is stored, or the index has a value or a removal with a higher sequence.
    Filled,
    /// The entity is gone, or has another epoch or a lower sequence. Nothing was changed.
    Changed,
    /// The entity with this key has the unique value, so a removal was stored instead.
    Duplicate(Bytes),
}

/// A unique value that a write claims.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::persistence) struct Claim<'a> {
    pub(in crate::persistence) kind: &'a str,
    pub(in crate::persistence) name: &'a str,
    pub(in crate::persistence) value: &'a [u8],
}

impl Write {
    /// Returns `true` if the write deletes the state, and appends no event after that.
    #[must_use]
    pub fn deletes_state(&self) -> bool {
        let snapshot = self.snapshot.as_ref();
        snapshot
            .is_some_and(|snapshot| snapshot.state.is_none() && snapshot.event >= self.last_event)
    }

    /// Returns `true` if the write has a snapshot or events, and does not [delete the state](Self::deletes_state).
    #[must_use]
    pub fn changes_state(&self) -> bool {
        (self.snapshot.is_some() || !self.events.is_empty()) && !self.deletes_state()
    }

    pub(in crate::persistence) fn index_change(&self, name: &str) -> Option<&IndexChange> {
        let update = self.indexes.iter().find(|update| &*update.name == name)?;
        Some(&update.change)
    }

    pub(in crate::persistence) fn changed_indexes(&self) -> impl Iterator<Item = &IndexUpdate> {
        self.indexes
            .iter()
            .filter(|update| update.change != IndexChange::Keep)
    }

    pub(in crate::persistence) fn unique_claims(&self) -> impl Iterator<Item = Claim<'_>> {
        self.indexes
            .iter()
            .filter_map(|update| match &update.change {
                IndexChange::Claim(value) => Some(Claim {
                    kind: &self.entity.kind,
                    name: &update.name,
                    value,
                }),
                _ => None,
            })
    }
}

/// Returns whether a transaction gets all of its unique values. `holder` returns the key that has one.
pub(in crate::persistence) fn may_claim<E>(
    writes: &[Write],
    is_complete: impl Fn(Claim<'_>) -> Result<bool, E>,
    holder: impl Fn(Claim<'_>) -> Result<Option<Bytes>, E>,
) -> Result<bool, E> {
    let mut seen = BTreeSet::new();
    for claim in writes.iter().flat_map(Write::unique_claims) {
        let is_released = |key: Bytes| {
            writes
                .iter()
                .filter(|write| &*write.entity.kind == claim.kind && write.entity.key == key)
                .flat_map(Write::changed_indexes)
                .any(|update| &*update.name == claim.name)
        };
        if !seen.insert(claim) || !is_complete(claim)? || !holder(claim)?.is_none_or(is_released) {
            return Ok(false);
        }
    }
    Ok(true)
}
