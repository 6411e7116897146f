//! Moves the offsets of a rebuild to the time at which it starts.
//!
//! One write cannot both begin a build and set its offsets, nor change several parts. So the write that
//! begins the build stores the time, and no setup runs until the offsets have reached it. The caller of
//! `rebuild_from` moves them. If it fails, the runners do so once the projection is resumed.

use super::build::Generation;
use super::history;
use super::page::{self, set_position};
use super::record::Record;
use crate::actor::StoreError;
use crate::base::limits::PROJECTION_BATCH;
use crate::persistence::Store;
use crate::persistence::store::{History, Positions, ProjectionChange, SLICES, bounded};

/// Moves the record `name` to the `offsets` of its start time, unless that is done or the build was replaced.
pub(super) async fn reach_start(
    store: &dyn Store,
    name: &str,
    generation: Generation,
    offsets: &Positions,
) -> Result<(), StoreError> {
    // Whether a write commits or loses to another node's, the next load shows the result.
    while let Some(mut record) = Record::load(store, Some(name)).await?.pop()
        && let Some(mut build) = record.control.build
        && let Some(start) = &mut build.start
        && build.generation == generation
        && !start.is_reached
    {
        let skipped = page::unread(&record.offsets, offsets);
        let change = if skipped.is_empty() {
            start.is_reached = true;
            build.is_incomplete = !build.reads_states
                && history::of_kind(store, &record.kind).await? == History::Deleted;
            record.control.build = Some(build);
            ProjectionChange::Update {
                data: record.control.encode()?,
                rewinds: false,
            }
        } else {
            ProjectionChange::Advance(skipped)
        };
        record.save(store, change, Vec::new()).await?;
    }
    Ok(())
}

/// Returns, for each slice, the position before its first event that was written at `time` or later.
///
/// It reads all earlier events. Writers' clocks differ, so times are not sorted by position, and a
/// binary search could pass an event.
pub(super) async fn offsets_at(
    store: &dyn Store,
    kind: &str,
    time: u64,
) -> Result<Positions, StoreError> {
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
