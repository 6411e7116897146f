//! The reads that an idle node repeats, which [`Store::poll`](super::Store::poll) can merge.

use std::ops::RangeInclusive;

use bytes::Bytes;

use super::{Activation, EntityId, Positions, Record, StoredProjection};

/// A periodic read. Its result is the [`PollResult`] of the same name, or [`Skipped`](PollResult::Skipped).
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum PollRead {
    /// The [heads](super::ProjectionStore::heads) of this kind.
    Heads(String),
    /// The [projection](super::ProjectionStore::load) with this name.
    Projection(String),
    /// Whether this kind has expired events, which a [purge](super::ProjectionStore::purge) might delete.
    ExpiredEvents(String),
    /// The [`Claimed::next`](super::Claimed::next) of a claim that finds nothing.
    ///
    /// Nodes take a result as proof that they can write, so a store must skip this read if it would
    /// refuse a claim, as a read-only replica does.
    NextWake {
        /// The kind.
        kind: String,
        /// See [`Claim::wake_times`](super::Claim::wake_times).
        wake_times: RangeInclusive<u64>,
    },
    /// A [scan](super::IndexedStore::scan) of records.
    Scan {
        /// Their owner.
        entity: EntityId,
        /// The lower bound of their names, exclusive.
        after: Bytes,
        /// The upper bound, exclusive.
        before: Bytes,
        /// The most records to return.
        limit: usize,
    },
    /// The [row](super::InspectableStore::read) of this entity.
    Row(EntityId),
    /// Only the epoch and the sequence of that row.
    Version(EntityId),
    /// Whether the key store responds. A store skips this unless the key store uses its connections.
    KeyStore,
}

/// The result of a [`PollRead`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum PollResult {
    /// The store has not merged this read, so the node calls the ordinary operation.
    Skipped,
    /// The last position of each slice.
    Heads(Box<Positions>),
    /// The projection, if it exists.
    Projection(Option<Box<StoredProjection>>),
    /// `true` if there are any.
    ExpiredEvents(bool),
    /// The earliest wake time, if there is one.
    NextWake(Option<u64>),
    /// The records, in the order of their names.
    Scan(Vec<Record>),
    /// The row, if it exists.
    Row(Option<Activation>),
    /// Both numbers are 0 if the entity has no row.
    Version {
        /// The epoch of its latest activation.
        epoch: u64,
        /// The number of its writes so far.
        sequence: u64,
    },
    /// The key store has responded.
    KeyStore,
}
