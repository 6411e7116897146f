//! Reads the next events of several slices in one store operation.

use crate::actor::StoreError;
use crate::persistence::Store;
use crate::persistence::store::{Event, Positions, SLICES, SliceRange, bounded, unavailable};

/// All events that exist in a range. Retention leaves gaps, so there may be none.
pub(super) struct Page {
    pub(super) range: SliceRange,
    pub(super) events: Vec<Event>,
}

/// A position in one slice.
#[derive(Debug, Clone, Copy)]
pub(super) struct SlicePosition {
    pub(super) slice: u16,
    pub(super) position: u64,
}

pub(super) fn position(positions: &Positions, slice: u16) -> u64 {
    positions.get(usize::from(slice)).copied().unwrap_or(0)
}

pub(super) fn set_position(positions: &mut Positions, slice: u16, position: u64) {
    if let Some(entry) = positions.get_mut(usize::from(slice)) {
        *entry = position;
    }
}

/// Returns the nonempty ranges between `offsets` and `heads`.
pub(super) fn unread(offsets: &Positions, heads: &Positions) -> Vec<SliceRange> {
    let all = (0..SLICES).zip(offsets.iter().zip(heads));
    all.map(|(slice, (&after, &to))| SliceRange { slice, after, to })
        .filter(|range| range.after < range.to)
        .collect()
}

/// Reads about `batch` events from the starts of `ranges`, which must not exceed the heads.
///
/// A large result is cut off, so callers pass a changing `turn` to vary which range comes first.
pub(super) async fn read(
    store: &dyn Store,
    kind: &str,
    mut ranges: Vec<SliceRange>,
    batch: usize,
    turn: usize,
) -> Result<Vec<Page>, StoreError> {
    let Some(first) = turn.checked_rem(ranges.len()) else {
        return Ok(Vec::new());
    };
    ranges.rotate_left(first);
    let limit = share(&ranges, batch);
    let events = bounded(store.slice_events(kind, &ranges, limit)).await?;
    let mut rest = events.into_iter().peekable();
    let mut pages = Vec::new();
    // A page may claim only positions that were really read: the offset moves to its end, and an
    // event before that is never read again.
    for mut range in ranges {
        let is_in_range = |event: &Event| event.entity.slice() == range.slice;
        let events: Vec<_> = std::iter::from_fn(|| rest.next_if(is_in_range)).collect();
        // The store may have stopped after the last event that it returned.
        let is_last = rest.peek().is_none() && !events.is_empty();
        if let Some(last) = events.last().filter(|_| is_last || events.len() >= limit) {
            range.to = last.position;
        }
        pages.push(Page { range, events });
        if is_last {
            break;
        }
    }
    check_ends(store, kind, &pages).await?;
    Ok(pages)
}

/// Fails if a page claims positions that the store has yet to assign.
///
/// A page without its last event is usually the work of retention. But after a failover, the caller's
/// heads may be those of the former primary, and the offset would move past future events.
async fn check_ends(store: &dyn Store, kind: &str, pages: &[Page]) -> Result<(), StoreError> {
    let is_whole = |page: &Page| {
        page.events
            .last()
            .is_some_and(|last| last.position == page.range.to)
    };
    if pages.iter().all(is_whole) {
        return Ok(());
    }
    let heads = bounded(store.projections().heads(kind)).await?;
    if pages
        .iter()
        .any(|page| page.range.to > position(&heads, page.range.slice))
    {
        return Err(unavailable(format!(
            "the store went back in time while `{kind}` was read"
        )));
    }
    Ok(())
}

/// Returns the limit per range at which the ranges fill a batch. Short ones leave more for the rest.
fn share(ranges: &[SliceRange], batch: usize) -> usize {
    let length = |range: &SliceRange| usize::try_from(range.to - range.after).unwrap_or(batch);
    let mut lengths: Vec<_> = ranges.iter().map(length).collect();
    lengths.sort();
    let mut left = batch;
    for (index, length) in lengths.into_iter().enumerate() {
        let share = left / (ranges.len() - index);
        if length >= share {
            return share.max(1);
        }
        left -= length;
    }
    batch
}
