//! Checks whether a kind's events are all stored, so that a build can read them from the start, and whether deleted
//! events wait for a projection.

use crate::actor::StoreError;
use crate::base::limits::PROJECTION_BATCH;
use crate::persistence::Store;
use crate::persistence::records::format::removed_history;
use crate::persistence::store::{History, SliceRange, bounded};

/// Returns the least complete history of any entity of `kind`.
pub(super) async fn of_kind(store: &dyn Store, kind: &str) -> Result<History, StoreError> {
    // A removed row no longer shows that its events were deleted.

    let marker = bounded(store.find(vec![removed_history(kind)])).await;
    if !marker.map_err(StoreError::unwritten)?.is_empty() {
        return Ok(History::Deleted);
    }
    let mut worst = History::Complete;
    let mut from = Vec::new();
    loop {
        let page = bounded(store.projections().histories(kind, &from, PROJECTION_BATCH)).await;
        let page = page.map_err(StoreError::unwritten)?;
        worst = page
            .iter()
            .map(|entity| entity.history)
            .fold(worst, Ord::max);
        match page.last() {
            // Appending a zero gives the smallest key after it.
            Some(last) if worst < History::Deleted => from = [&*last.key, &[0]].concat(),
            _ => return Ok(worst),
        }
    }
}

/// Returns the start of each of `ranges` that has only expired events, which only a projection keeps in the store.
///
/// [`History`] cannot tell, because `Deleted` also covers an entity whose later events have expired.
pub(super) async fn expired_prefixes(
    store: &dyn Store,
    kind: &str,
    ranges: &[SliceRange],
) -> Result<Vec<SliceRange>, StoreError> {
    let mut prefixes = Vec::new();
    if of_kind(store, kind).await? == History::Complete {
        return Ok(prefixes);
    }

    for range in ranges {
        let mut to = range.after;
        'slice: while to < range.to {
            let rest = [SliceRange {
                after: to,
                ..*range
            }];
            let events = bounded(store.slice_events(kind, &rest, PROJECTION_BATCH)).await?;
            if events.is_empty() {
                break;
            }
            for event in &events {
                // A read by entity omits the expired events.
                let previous = event.number.saturating_sub(1);
                let kept = bounded(store.events(&event.entity, previous, 1)).await?;
                if kept.first().is_some_and(|kept| kept.number == event.number) {
                    break 'slice;
                }
                to = event.position;
            }
        }
        if to > range.after {
            prefixes.push(SliceRange { to, ..*range });
        }
    }
    Ok(prefixes)
}
