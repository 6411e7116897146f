//! Checks whether a kind's events are all stored, so that a build can read them from the start, and whether deleted
//! events wait for a projection.

use std::collections::HashSet;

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

/// Returns `true` if an event in `ranges` has expired, so that only a projection keeps it in the store.
///
/// [`History`] cannot tell, because `Deleted` also covers an entity whose later events have expired.
pub(super) async fn has_expired(
    store: &dyn Store,
    kind: &str,
    ranges: &[SliceRange],
) -> Result<bool, StoreError> {
    if of_kind(store, kind).await? == History::Complete {
        return Ok(false);
    }

    for range in ranges {
        let mut after = range.after;
        while after < range.to {
            let rest = [SliceRange { after, ..*range }];
            let events = bounded(store.slice_events(kind, &rest, PROJECTION_BATCH)).await?;
            after = events.last().map_or(range.to, |last| last.position);

            // An entity's oldest events expire first, and a read by entity omits the expired ones.
            let mut checked = HashSet::new();
            for event in &events {
                if !checked.insert(&*event.entity.key) {
                    continue;
                }
                let previous = event.number.saturating_sub(1);
                let kept = bounded(store.events(&event.entity, previous, 1)).await?;
                if kept.first().is_none_or(|kept| kept.number != event.number) {
                    return Ok(true);
                }
            }
        }
    }
    Ok(false)
}
