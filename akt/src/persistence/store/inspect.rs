//! The [`InspectableStore`] trait: reads for operators and background jobs.

use bytes::Bytes;

use super::{Activation, EntityId, Record, RecordId, StoreFuture};
use crate::persistence::StoreError;
use crate::persistence::store::bounded;

/// The kind of the entities that note when the others were last written.
pub(crate) const SWEEP_KIND: &str = "akt.sweep";

/// The operations that list and read entities without changing their epochs.
pub trait InspectableStore: Send + Sync {
    /// Returns the totals of each kind that has an entity, an event or a record, in the order of
    /// their names. This reads the whole store, and may take up to 50 seconds.
    fn usage(&self) -> StoreFuture<'_, Vec<KindUsage>>;

    /// Returns the kinds that have an entity that was ever activated, in the order of their names.
    ///
    /// Each node calls this when it starts, to detect a renamed kind, so it must not read the whole
    /// store.
    fn kinds(&self) -> StoreFuture<'_, Vec<String>>;

    /// Returns the first `limit` entities of `kind` that were ever activated and whose keys are at
    /// least `from`, in the order of their keys.
    fn list<'a>(
        &'a self,
        kind: &'a str,
        from: &'a [u8],
        limit: usize,
    ) -> StoreFuture<'a, Vec<ListedEntity>>;

    /// Reads an entity without its records. Returns `None` if it was never activated.
    fn read<'a>(&'a self, entity: &'a EntityId) -> StoreFuture<'a, Option<Activation>>;

    /// Returns the first `limit` records that have a due time, belong to the kind of `after`, and
    /// follow it in the order of entity keys and then names.
    fn scheduled<'a>(&'a self, after: &'a RecordId, limit: usize) -> StoreFuture<'a, Vec<Record>>;

    /// Deletes the rows of those entities of `kind` that still have the listed epoch and sequence, and
    /// have neither events nor records. It may skip one that is being written.
    ///
    /// The store must give a new row a higher epoch than the `last_event` of the
    /// entity whose kind is `akt.sweep` and whose key is the row's kind. akt first raises that number to
    /// the epochs of the rows that it removes, so no former owner can write to a new one.
    fn remove_rows<'a>(&'a self, kind: &'a str, rows: Vec<ListedEntity>) -> StoreFuture<'a, ()>;
}

/// Returns the highest epoch that a [removed](InspectableStore::remove_rows) row of `kind` may have had,
/// or 0.
pub(crate) async fn epoch_floor(
    store: &dyn InspectableStore,
    kind: &str,
) -> Result<u64, StoreError> {
    let sweeps = bounded(store.list(SWEEP_KIND, kind.as_bytes(), 1)).await?;
    let sweep = sweeps.first().filter(|sweep| sweep.key == kind);
    Ok(sweep.map_or(0, |sweep| sweep.last_event))
}

/// What one kind has in a store. Sizes count values, without keys and indexes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct KindUsage {
    /// The kind's name.
    pub kind: String,
    /// The number of entities that [exist](ListedEntity::exists).
    pub entities: u64,
    /// The number of events, including expired ones.
    pub events: u64,
    /// The number of idempotency keys, reminders, durable sends, failed calls and entries of collections.
    pub records: u64,
    /// The size of all states, events and records.
    pub bytes: u64,
}

/// An entry in the result of [`InspectableStore::list`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ListedEntity {
    /// The entity's key.
    pub key: Bytes,
    /// The epoch of its latest activation.
    pub epoch: u64,
    /// The number of writes so far.
    pub sequence: u64,
    /// The size of its snapshot, if it has one.
    pub state_bytes: Option<u64>,
    /// The [`Snapshot::event`](super::Snapshot::event).
    pub state_event: u64,
    /// The number of its latest event, even if that was deleted, or 0.
    pub last_event: u64,
    /// Whether it has a record whose name does not start with a zero byte.
    pub has_records: bool,
}

impl ListedEntity {
    /// Returns `true` if the entity has a state, or events that were not deleted with one.
    #[must_use]
    pub fn exists(&self) -> bool {
        self.state_bytes.is_some() || self.last_event > self.state_event
    }
}

/// Selects the fields of [`KindUsage`].
#[cfg(any(feature = "sqlite", feature = "postgres"))]
pub(in crate::persistence) const SELECT_USAGE: &str = "
    SELECT kind, CAST(sum(entities) AS BIGINT), CAST(sum(events) AS BIGINT),
        CAST(sum(records) AS BIGINT), CAST(coalesce(sum(bytes), 0) AS BIGINT)
    FROM (
        SELECT kind, count(*) FILTER (WHERE state IS NOT NULL OR last_event > state_event) AS entities,
            0 AS events, 0 AS records, sum(length(state)) AS bytes
        FROM akt_entities GROUP BY kind
        UNION ALL SELECT kind, 0, count(*), 0, sum(length(data)) FROM akt_events GROUP BY kind
        UNION ALL SELECT kind, 0, 0, count(*), sum(length(data)) FROM akt_records GROUP BY kind
    ) totals GROUP BY kind ORDER BY kind";

/// Selects the distinct kinds with one index lookup each. `DISTINCT` would visit every entity.
#[cfg(any(feature = "sqlite", feature = "postgres"))]
pub(in crate::persistence) const SELECT_KINDS: &str = "
    WITH RECURSIVE kinds (previous) AS (
        SELECT min(kind) FROM akt_entities
        UNION ALL SELECT (SELECT min(kind) FROM akt_entities WHERE kind > previous)
        FROM kinds WHERE previous IS NOT NULL
    ) SELECT previous FROM kinds WHERE previous IS NOT NULL ORDER BY previous";

/// Selects the fields of [`ListedEntity`]. The parameters are [`FIRST_NAME`], the kind, the first key
/// and the limit.
#[cfg(any(feature = "sqlite", feature = "postgres"))]
pub(in crate::persistence) const SELECT_LISTED: &str = "
    SELECT key, epoch, sequence, CAST(length(state) AS BIGINT), state_event, last_event, (
        SELECT TRUE FROM akt_records r WHERE r.kind = e.kind AND r.key = e.key AND name >= $1 LIMIT 1
    ) IS NOT NULL FROM akt_entities e WHERE kind = $2 AND key >= $3 ORDER BY key LIMIT $4";

/// The first record name that does not start with a zero byte.
pub(in crate::persistence) const FIRST_NAME: &[u8] = &[1];
