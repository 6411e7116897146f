//! Appends the event for a state that was saved without `durable(changes)`.
//!
//! Such a state is older than the option, or was saved by a release without it, during a deploy or after a
//! rollback. Either way, the entity's latest event differs from its state, so no marker is needed.
//!
//! An activation appends its own event while it loads. A projection's backfill therefore only writes to
//! entities that are idle, and fails no call.

pub(crate) mod omitters;
pub(crate) mod passes;

use bytes::Bytes;

use super::journal::Journal;
use super::records::format::{self, DELETED, ERASED_EPOCH, SWEEP_KIND, rejected};
use super::store::{
    Activation, EntityId, IndexChange, Snapshot, Store, Write, WriteOutcome, bounded, unix_millis,
};
use super::{DurableOptions, StoreError, snapshot, unchanged};
use crate::system::ActorSystem;
use crate::wire::write_with_metadata;

/// The note on an entity's first event, if that event is younger than its state. It is part of the stored format.
const FIRST_STATE: &str = "akt.backfilled";

/// How an entity's latest event relates to the row that was read.
pub(crate) enum LatestEvent {
    /// It has the row's state, or there is nothing to record.
    Matches,
    /// It was appended after the row was read.
    IsNewer,
    /// This event is missing.
    Lacks(Bytes),
    /// The state cannot become an event.
    Unrecordable(StoreError),
}

/// Returns `true` for the event of a state that was stored before the entity recorded any change.
pub(crate) fn is_first_state(event: &[u8]) -> bool {
    snapshot::metadata(event, FIRST_STATE).is_some()
}

fn as_first_state(state: &[u8]) -> Bytes {
    format::rewrite(state, |value, out| {
        write_with_metadata(value, &[(FIRST_STATE, 1)], out);
    })
}

/// Compares the latest event of an entity with its row.
pub(crate) async fn compare(
    store: &dyn Store,
    id: &EntityId,
    row: &Activation,
) -> Result<LatestEvent, StoreError> {
    let mut latest = None;
    if let Some(previous) = row.last_event.checked_sub(1) {
        let events = bounded(store.events(id, previous, 1)).await;
        latest = events.map_err(StoreError::unwritten)?.pop();
    }
    if latest.as_ref().is_some_and(|it| it.number > row.last_event) {
        return Ok(LatestEvent::IsNewer);
    }
    let latest = latest.map(|event| event.data);

    let state = row.snapshot.state.as_ref();
    let matches = match (state, &latest) {
        (Some(state), Some(event)) => event == state || *event == as_first_state(state),
        (Some(_), None) => false,
        // Projections omit an erased entity, whose events are empty until they are deleted.
        (None, Some(event)) => event == DELETED || event.is_empty(),
        (None, None) => row.last_event == 0 || row.epoch >= ERASED_EPOCH,
    };
    // A state that cannot be decrypted may equal its event, since both are replaced by the reason.
    if let Some(Err(reason)) = state.map(|state| format::payload(state)) {
        return Ok(LatestEvent::Unrecordable(rejected(reason)));
    }
    if matches {
        return Ok(LatestEvent::Matches);
    }

    // Appending a change deletes the earlier events, which a rollback to `events` would need.
    if row.last_event > row.snapshot.event || state.is_some_and(|it| snapshot::is_of_events(it)) {
        let reason = "it was last saved with `events`";
        return Ok(LatestEvent::Unrecordable(rejected(reason)));
    }
    let event = match state {
        Some(state) if row.last_event == 0 => format::encode_change(Some(&as_first_state(state))),
        _ => format::encode_change(state),
    };
    Ok(event.map_or_else(LatestEvent::Unrecordable, LatestEvent::Lacks))
}

/// Appends the missing `event`, and changes neither the state, the indexes nor the expiry. Returns
/// `false` if the row has changed since it was read.
pub(crate) async fn append(
    system: &ActorSystem,
    options: &DurableOptions,
    id: &EntityId,
    row: &Activation,
    event: Bytes,
) -> Result<bool, StoreError> {
    let journal = Journal::of(system);
    let connection = journal.connect().await?;
    // The state and its copy.
    let bytes = 2 * event.len();
    let last_event = row.last_event + 1;
    let mut write = Write {
        snapshot: Some(Snapshot {
            state: row.snapshot.state.clone(),
            event: last_event,
        }),
        events: vec![event],
        last_event,
        delete_events_to: row.last_event,
        time: unix_millis(system.wall_time()),
        ..Write::new(id.clone(), row.epoch, row.sequence)
    };
    if row.snapshot.state.is_some() {
        let indexes = options.indexes();
        write.indexes = indexes.map(|it| it.update(IndexChange::Keep)).collect();
        if is_swept(&*connection.store, &id.kind).await? {
            unchanged::mark(&journal, &mut write).await?;
        }
    }

    match connection.writes.submit(id.clone(), write, bytes).await? {
        WriteOutcome::Committed => {
            journal.notify_written(&id.kind);
            Ok(true)
        }
        WriteOutcome::Conflict => Ok(false),
        WriteOutcome::NoKey => Err(rejected("this node cannot read the entity's key")),
    }
}

/// Returns `true` if the kind's entities expire. Only its hosts have the setting, so this asks the store.
async fn is_swept(store: &dyn Store, kind: &str) -> Result<bool, StoreError> {
    let sweeps = bounded(store.list(SWEEP_KIND, kind.as_bytes(), 1)).await;
    let sweeps = sweeps.map_err(StoreError::unwritten)?;
    Ok(sweeps.iter().any(|sweep| sweep.key == kind))
}
