//! Notices slices that have unread events but do not advance, whichever node owns them.

use std::collections::BTreeMap;

use super::page::{self, SlicePosition};
use crate::base::limits::PROJECTION_STALL_TIME;
use crate::base::time::{self, Instant};
use crate::persistence::store::Positions;

/// The slices that had unread events when this node last looked.
#[derive(Default)]
pub(super) struct Backlog(BTreeMap<u16, Waiting>);

struct Waiting {
    offset: u64,
    since: Instant,
}

impl Backlog {
    pub(super) fn update(&mut self, offsets: &Positions, heads: &Positions) {
        let now = time::now();
        let before = std::mem::take(&mut self.0);
        for range in page::unread(offsets, heads) {
            let offset = range.after;
            let unchanged = before.get(&range.slice).filter(|old| old.offset == offset);
            let since = unchanged.map_or(now, |old| old.since);
            self.0.insert(range.slice, Waiting { offset, since });
        }
    }

    /// Returns `true` if a slice has been waiting at this offset for [`PROJECTION_STALL_TIME`].
    pub(super) fn is_stalled(&self, at: &SlicePosition) -> bool {
        self.0.get(&at.slice).is_some_and(|waiting| {
            waiting.offset == at.position && time::now() >= waiting.since + PROJECTION_STALL_TIME
        })
    }
}
