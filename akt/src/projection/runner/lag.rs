//! Logs the slices whose handlers are too slow for their events.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Runner;
use super::batch::Handled;
use crate::base::text::Sanitized;
use crate::base::time::{self, Instant};
use crate::projection::build::Generation;
use crate::projection::page::position;
use crate::system::Recurring;

/// A slice is far behind if one of its events has waited for this long.
const BEHIND: Duration = Duration::from_secs(30);

const WARNINGS_PER_MINUTE: u32 = 2;

/// The last [`Mark`] of each slice that has been detached.
#[derive(Default)]
pub(super) struct Lag(BTreeMap<u16, Mark>);

/// How far a slice's events went at some time.
struct Mark {
    time: Instant,
    head: u64,
    generation: Generation,
}

impl Runner {
    /// Notes a page that was slow enough to be detached. Handlers that are fast pay nothing for this.
    pub(super) fn note_slow_page(&mut self, page: &Handled) {
        let slice = page.range.slice;
        let now = Mark {
            time: time::now(),
            head: position(&self.heads.get(), slice),
            generation: self.record.control.generation(),
        };
        let is_unreached =
            |mark: &&Mark| mark.generation == now.generation && page.range.to < mark.head;
        let Some(mark) = self.lag.0.get(&slice).filter(is_unreached) else {
            self.lag.0.insert(slice, now);
            return;
        };

        let waited = now.time - mark.time;
        let problem = Recurring {
            topic: "slow slice",
            subject: self.definition.options.name,
            lines_per_minute: WARNINGS_PER_MINUTE,
        };
        if waited >= BEHIND
            && let Some(last) = page.events.last()
            && self.cluster.system().line_for(problem).is_some()
        {
            tracing::warn!(
                projection = %self.record.name,
                slice,
                seconds = waited.as_secs(),
                last_event = %Sanitized(&self.definition.handler.describe(&last.stored)),
                "a slice of a projection is far behind, because its handler is too slow for its events"
            );
        }
    }
}
