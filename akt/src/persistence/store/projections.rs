//! The part of a store that projections use, apart from the events themselves.

use bytes::Bytes;

use super::{SLICES, Statement, StoreFuture, Value};

/// A position for each slice of one kind.
pub type Positions = [u64; SLICES as usize];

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

    /// Durably applies the whole write, or none of it.
    fn save(&self, write: ProjectionWrite) -> StoreFuture<'_, SaveOutcome>;

    /// Deletes up to `limit` [expired](super::Write::delete_events_to) events of `kind` that all of
    /// its projections have read, and returns their number.
    fn purge<'a>(&'a self, kind: &'a str, limit: usize) -> StoreFuture<'a, usize>;

    /// Runs a read-only SQL statement and returns its rows.
    ///
    /// Fails with [`Rejected`](crate::persistence::StoreErrorKind::Rejected) if the statement is
    /// invalid, and with [`Config`](crate::persistence::StoreErrorKind::Config) if the store has no
    /// SQL.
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
    /// SQL to run in order, in the same transaction.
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
    /// `after`. The slices are distinct.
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
