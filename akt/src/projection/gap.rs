//! Notices that events of an entity were deleted before a query has read them.
//!
//! An entity's events have consecutive numbers, which continue after a deletion or an erasure.

use crate::actor::{StoreError, StoreErrorKind};
use crate::persistence::Store;
use crate::persistence::store::{EntityId, Event, bounded};

/// Adds an error wherever `events`, which follow the event `seen`, skip numbers.
pub(super) fn insert_errors(mut seen: u64, events: Vec<Event>) -> Vec<Result<Event, StoreError>> {
    let mut items = Vec::with_capacity(events.len());
    for event in events {
        let previous = event.number.saturating_sub(1);
        // A query that has no last event asks only for the events that remain.
        if seen > 0 && previous > seen {
            items.push(Err(deleted(&event.entity, seen, previous)));
        }
        seen = event.number;
        items.push(Ok(event));
    }
    items
}

/// Returns the number of the last event, if it follows `after` and no event remains to show the gap.
pub(crate) async fn last_if_all_deleted(
    store: &dyn Store,
    entity: &EntityId,
    after: u64,
) -> Result<Option<u64>, StoreError> {
    // The row is read first, so that an event which is written in between does not count as deleted.
    let rows = bounded(store.list(&entity.kind, &entity.key, 1)).await?;
    let row = rows.first().filter(|row| row.key == entity.key);
    let last = row.map_or(0, |row| row.last_event);
    if last <= after {
        return Ok(None);
    }
    let remaining = bounded(store.events(entity, after, 1)).await?;
    Ok(remaining.is_empty().then_some(last))
}

/// Returns the error for the events that follow `after`, up to and including `last`.
pub(super) fn deleted(entity: &EntityId, after: u64, last: u64) -> StoreError {
    let detail = format!(
        "the `{}` no longer has events {} to {last}; read its state again, or raise `keep_events`",
        entity.kind,
        after + 1
    );
    StoreError::new(StoreErrorKind::EventsDeleted, detail)
}
