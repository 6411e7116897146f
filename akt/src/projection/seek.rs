//! Finds the positions at which a rebuild from a given time starts.

use std::time::SystemTime;

use super::page::{self, set_position};
use crate::actor::StoreError;
use crate::base::limits::PROJECTION_BATCH;
use crate::persistence::Store;
use crate::persistence::store::{Positions, SLICES, bounded, unix_millis};

/// Returns, for each slice, the position before its first event that was written at `time` or later.
///
/// It reads all earlier events. Writers' clocks differ, so times are not sorted by position, and a
/// binary search could pass an event.
pub(super) async fn offsets_at(
    store: &dyn Store,
    kind: &str,
    time: SystemTime,
) -> Result<Positions, StoreError> {
    let time = unix_millis(time);
    let mut offsets = [0; SLICES as usize];
    let mut ends = bounded(store.projections().heads(kind)).await?;
    loop {
        let ranges = page::unread(&offsets, &ends);
        if ranges.is_empty() {
            return Ok(offsets);
        }
        for mut page in page::read(store, kind, ranges, PROJECTION_BATCH, 0).await? {
            if let Some(first) = page.events.iter().find(|event| event.time >= time) {
                page.range.to = first.position - 1;
                set_position(&mut ends, page.range.slice, page.range.to);
            }
            set_position(&mut offsets, page.range.slice, page.range.to);
        }
    }
}
