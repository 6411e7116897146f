//! Notices that events were deleted before a query has read them.
//!
//! An entity's events have consecutive numbers, which continue after a deletion or an erasure. Those of a slice have
//! consecutive positions.

use super::page::{Page, position};
use crate::actor::{StoreError, StoreErrorKind};
use crate::persistence::Store;
use crate::persistence::store::{EntityId, Event, Positions, bounded};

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

/// Counts the events that were written after the heads were at `start`, and are missing from `pages`.
pub(super) fn count_missing(pages: &[Page], start: &Positions) -> u64 {
    let missing = |Page { range, events }: &Page| {
        let after = range.after.max(position(start, range.slice));
        let found = events.iter().filter(|event| event.position > after).count();
        range.to.saturating_sub(after).saturating_sub(found as u64)
    };
    pages.iter().map(missing).sum()
}

/// Returns the error for the events that a live query of a kind has missed.
pub(super) fn missed(kind: &str, count: u64) -> StoreError {
    let detail = format!(
        "`{kind}` no longer has {count} of its new events; use a projection, for which deleted events are kept"
    );
    StoreError::new(StoreErrorKind::EventsDeleted, detail)
}
