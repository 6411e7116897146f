//! The part of a store that projections use, apart from the events themselves.

use bytes::Bytes;

use super::{SLICES, Statement, StoreFuture, Value};

/// A position for each slice of one kind.
pub type Positions = [u64; SLICES as usize];

/// The name of the record that an entity has once it was erased. It is part of the stored format.
pub const ERASURE_RECORD: &[u8] = b"\0generation";

/// Why [`ProjectionStore::save_on_timeline`] has refused a write.
pub(in crate::persistence) const TIMELINE_CHANGED: &str =
    "the store was restarted, restored or failed over while a handler ran";

/// Selects a key and a [`History::from_code`] for each entity. The parameters are
/// [`ERASURE_RECORD`], the kind, the first key and the limit.
///
/// Retention takes an entity's oldest events, so nothing is missing while its first event is intact.
/// Each `ORDER BY number` keeps PostgreSQL on the primary key.
#[cfg(any(feature = "sqlite", feature = "postgres"))]
pub(in crate::persistence) const SELECT_HISTORIES: &str = "
    SELECT key, CAST(CASE
        WHEN last_event = 0 OR (
            SELECT number = 1 AND NOT is_expired FROM akt_events v
            WHERE v.kind = e.kind AND v.key = e.key ORDER BY number LIMIT 1
        ) THEN 0
        WHEN state IS NULL AND (
            SELECT TRUE FROM akt_records r WHERE r.kind = e.kind AND r.key = e.key AND name = $1
        ) THEN 0
        WHEN last_event = (SELECT count(*) FROM (
            SELECT number FROM akt_events v WHERE v.kind = e.kind AND v.key = e.key ORDER BY number
        ) v) THEN 1 ELSE 2
    END AS BIGINT) FROM akt_entities e WHERE kind = $2 AND key >= $3 ORDER BY key LIMIT $4";

/// The offsets of projections, and the tables that they write.
///
/// No event or state passes through this trait, so a [`Store`](super::Store) that wraps another can
/// return the inner store's implementation.
pub trait ProjectionStore: Send + Sync {
    /// Returns the last position that each slice of `kind` has assigned, or 0.
    fn heads<'a>(&'a self, kind: &'a str) -> StoreFuture<'a, Positions>;

    /// Returns the named projection, or all of them in the order of their names. Each is read
    /// atomically.
    fn load<'a>(&'a self, name: Option<&'a str>) -> StoreFuture<'a, Vec<StoredProjection>>;

    /// Returns a number that changes whenever the store may have lost commits, as in a failover.
    ///
    /// A store that has no such number returns `None`. A projection then notices a loss by its own
    /// previous write, and can miss one that does not reach back that far.
    fn timeline(&self) -> StoreFuture<'_, Option<u64>>;

    /// Durably applies the whole write, or none of it.
    ///
    /// Fails with [`Unavailable`](crate::persistence::StoreErrorKind::Unavailable) if `timeline` is given
    /// and is not the [current one](Self::timeline). The check must be atomic with the write.
    fn save_on_timeline(
        &self,
        write: ProjectionWrite,
        timeline: Option<u64>,
    ) -> StoreFuture<'_, SaveOutcome>;

    /// Calls [`save_on_timeline`](Self::save_on_timeline) without a timeline.
    fn save(&self, write: ProjectionWrite) -> StoreFuture<'_, SaveOutcome> {
        self.save_on_timeline(write, None)
    }

    /// Deletes up to `limit` [expired](super::Write::delete_events_to) events of `kind` that all of
    /// its projections have read, and returns their number. The projections that are named in
    /// `ignored` do not count, and keep their offsets.
    fn purge<'a>(
        &'a self,
        kind: &'a str,
        ignored: &'a [String],
        limit: usize,
    ) -> StoreFuture<'a, usize>;

    /// Returns the history of the first `limit` entities of `kind` whose keys are at least `from`, in
    /// the order of their keys.
    fn histories<'a>(
        &'a self,
        kind: &'a str,
        from: &'a [u8],
        limit: usize,
    ) -> StoreFuture<'a, Vec<EntityHistory>>;

    /// Runs a read-only SQL statement and returns its rows.
    ///
    /// Fails with [`Rejected`](crate::persistence::StoreErrorKind::Rejected) if the statement is
    /// invalid. This is [`StoreFeature::Sql`](super::StoreFeature::Sql).
    fn query(&self, statement: Statement) -> StoreFuture<'_, Vec<Vec<Value>>>;
}

/// The positions of one slice that are greater than `after` and at most `to`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SliceRange {
    /// The slice.
    pub slice: u16,
    /// The position before the range.
    pub after: u64,
    /// The last position in the range.
    pub to: u64,
}

/// What retention has left of an entity's events, from the most to the least complete.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum History {
    /// All events are stored. This includes an entity that was [erased](super::Store::erase) and has
    /// no snapshot since, because projections must omit its earlier events anyway.
    Complete,
    /// All events are stored, but some have [expired](super::Write::delete_events_to).
    Expired,
    /// Some events are no longer stored.
    Deleted,
}

impl History {
    #[cfg(any(feature = "sqlite", feature = "postgres"))]
    pub(in crate::persistence) fn from_code(code: u64) -> Self {
        match code {
            0 => Self::Complete,
            1 => Self::Expired,
            _ => Self::Deleted,
        }
    }
}

/// An entry in the result of [`ProjectionStore::histories`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EntityHistory {
    /// The entity's key.
    pub key: Bytes,
    /// What is left of its events.
    pub history: History,
}

/// A projection, as a store keeps it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredProjection {
    /// Unique within the store.
    pub name: String,
    /// The kind whose events it reads.
    pub kind: String,
    /// The number that writes must match.
    pub version: u64,
    /// Opaque bytes that describe its state and owners.
    pub data: Bytes,
    /// The last position that it has read in each slice.
    pub offsets: Positions,
}

/// An atomic change to one projection.
#[derive(Debug, Clone, PartialEq)]
pub struct ProjectionWrite {
    /// The projection.
    pub name: String,
    /// The kind whose events it reads.
    pub kind: String,
    /// The version that the projection must have, or that a new one gets.
    pub version: u64,
    /// The change.
    pub change: ProjectionChange,
    /// SQL to run in order, in the same transaction. The store [rejects](SaveOutcome::Rejected) a statement
    /// that would control that transaction, or change the connection beyond it.
    pub statements: Vec<Statement>,
}

/// The change that a [`ProjectionWrite`] makes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProjectionChange {
    /// Creates the projection. Conflicts if the name exists.
    Create {
        /// The initial data.
        data: Bytes,
        /// The initial offsets.
        offsets: Box<Positions>,
    },
    /// Replaces the data and increments the version.
    Update {
        /// The new data.
        data: Bytes,
        /// Whether to set all offsets to 0.
        rewinds: bool,
    },
    /// Moves offsets from `after` to `to`, and keeps the version. Conflicts unless each is at
    /// `after`. The slices are distinct. `to` can be less than `after`, or equal to it.
    Advance(Vec<SliceRange>),
    /// Deletes the projection and its offsets.
    Delete,
}

/// The outcome of a [`ProjectionWrite`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SaveOutcome {
    /// The write is durable.
    Committed,
    /// The version or an offset did not match, and nothing was changed.
    Conflict,
    /// The database rejected a statement or the commit, and nothing was changed.
    Rejected {
        /// The statement's index. If it was the commit, which checks deferred constraints and runs
        /// deferred triggers, this is the number of statements.
        statement: usize,
        /// The database's message.
        reason: String,
    },
}

/// Collects pairs of slice and position. Other slices are at 0.
pub(crate) fn positions(pairs: impl IntoIterator<Item = (u64, u64)>) -> Positions {
    let mut all = [0; _];
    for (slice, position) in pairs {
        if let Some(entry) = usize::try_from(slice).ok().and_then(|at| all.get_mut(at)) {
            *entry = position;
        }
    }
    all
}
