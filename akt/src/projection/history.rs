//! Checks whether a kind's events are all stored, so that a build can read them from the start.

use crate::actor::StoreError;
use crate::base::limits::PROJECTION_BATCH;
use crate::persistence::Store;
use crate::persistence::records::format::removed_history;
use crate::persistence::store::{History, bounded};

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
