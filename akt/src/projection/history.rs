//! Checks whether a kind's events are all stored, so that a build can read them from the start.

use super::page::{self, set_position};
use crate::actor::StoreError;
use crate::base::limits::PROJECTION_BATCH;
use crate::persistence::Store;
use crate::persistence::format::removed_history;
use crate::persistence::journal::bounded;
use crate::persistence::store::History;

/// Returns the least complete history of any entity of `kind`.
pub(super) async fn of_kind(store: &dyn Store, kind: &str) -> Result<History, StoreError> {
    // A removed row no longer shows that its events were deleted.
    if let Some(records) = store.indexed() {
        let marker = bounded(records.find(vec![removed_history(kind)])).await;
        if !marker.map_err(StoreError::unwritten)?.is_empty() {
            return Ok(History::Deleted);
        }
    }
    let mut worst = History::Complete;
    let mut from = Vec::new();
    loop {
        let page = bounded(store.projections().histories(kind, &from, PROJECTION_BATCH)).await;
        let Some(page) = page.map_err(StoreError::unwritten)? else {
            return find_gap(store, kind).await.map_err(StoreError::unwritten);
        };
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

/// Reads all events, for a store that does not report histories. Positions are assigned without
/// gaps, so a gap is an event that was deleted.
async fn find_gap(store: &dyn Store, kind: &str) -> Result<History, StoreError> {
    let heads = bounded(store.projections().heads(kind)).await?;
    let mut offsets = [0; _];
    while offsets != heads {
        let unread = page::unread(&offsets, &heads);
        for page in page::read(store, kind, unread, PROJECTION_BATCH, 0).await? {
            if (page.events.len() as u64) < page.range.to - page.range.after {
                return Ok(History::Deleted);
            }
            set_position(&mut offsets, page.range.slice, page.range.to);
        }
    }
    Ok(History::Complete)
}
