//! Reads a batch of pages, and passes their events to the handler.

use std::sync::Arc;

use futures_util::FutureExt;
use futures_util::future::{BoxFuture, join, join_all};

use super::Runner;
use super::detached::PATIENCE;
use super::retry::{FailedEvent, Verdict};
use crate::actor::StoreError;
use crate::base::limits::{PROJECTION_BATCH, PROJECTION_BATCH_TIME};
use crate::base::time::{self, Instant};
use crate::dispatch::task;
use crate::persistence::backfill::is_first_state;
use crate::persistence::store::{Event, SliceRange, Statement};
use crate::projection::build::KeySuffix;
use crate::projection::handler::{Definition, Failure};
use crate::projection::page::{self, Page, set_position};
use crate::projection::{BoxError, Transaction};
use crate::system::ActorSystem;

/// The part of a page that was handled, and is not committed yet.
pub(super) struct Handled {
    /// Starts at the slice's offset, and has no stored events other than `events`.
    pub(super) range: SliceRange,
    pub(super) events: Vec<HandledEvent>,
    /// The event after the range, if it has failed.
    pub(super) failed: Option<FailedEvent>,
}

pub(super) struct HandledEvent {
    pub(super) stored: Event,
    pub(super) statements: Vec<Statement>,
}

impl Handled {
    /// Returns the range that ends just before the event at `index`, or the whole range.
    pub(super) fn range_before(&self, index: usize) -> SliceRange {
        let next = self.events.get(index);
        SliceRange {
            to: next.map_or(self.range.to, |next| next.stored.position - 1),
            ..self.range
        }
    }

    /// Removes the event at `index` and all later ones, so that the next batch reads them again.
    pub(super) fn truncate(&mut self, index: usize) {
        self.range = self.range_before(index);
        self.events.truncate(index);
        self.failed = None;
    }

    /// Removes everything, including the positions of deleted events.
    pub(super) fn clear(&mut self) {
        self.truncate(0);
        self.range.to = self.range.after;
    }
}

impl Runner {
    pub(super) fn read(
        &mut self,
        ranges: Vec<SliceRange>,
    ) -> BoxFuture<'static, Result<Vec<Page>, StoreError>> {
        self.batches = self.batches.wrapping_add(1);
        let store = Arc::clone(&self.store);
        let kind = self.definition.options.kind;
        // The detached slices keep their share, so that all pages together stay within one batch.
        let slices = ranges.len() + self.detached.len();
        let size = (self.batch_size * ranges.len()).div_ceil(slices.max(1));
        let turn = self.batches;
        let read = async move { page::read(&*store, kind, ranges, size, turn).await };
        read.map(|pages| pages.map_err(StoreError::unwritten))
            .boxed()
    }

    pub(super) async fn process(&mut self, pages: Vec<Page>) -> Result<(), BoxError> {
        let mut expected = self.record.offsets;
        for page in &pages {
            set_position(&mut expected, page.range.slice, page.range.to);
        }
        // Without new pages, this only commits detached ones.
        let mut next = Vec::new();
        if !pages.is_empty() {
            next = self.ready(&expected);
        }
        let prefetch = self.read(next);
        let has_detached_page = self.detached.has_finished();
        let work = async {
            // The store's connection task must send the read before the handlers occupy this thread.
            task::yield_now().await;
            self.handle_and_commit(pages).await
        };
        let (prefetched, result) = join(prefetch, work).await;
        // A smaller transaction may succeed where this one timed out.
        if result.is_err() {
            self.batch_size = self.batch_size.div_ceil(4);
        } else if has_detached_page || self.detached.is_empty() {
            // A commit without the detached pages does not show that those are small enough.
            self.batch_size = PROJECTION_BATCH.min(self.batch_size * 2);
        }
        result?;
        // If the prefetch failed, the next read reports it.
        self.prefetched = prefetched.unwrap_or_default();
        Ok(())
    }

    async fn handle_and_commit(&mut self, pages: Vec<Page>) -> Result<(), BoxError> {
        let mut batch = self.handle_pages(pages).await;
        batch.extend(self.take_finished());
        if let Err(error) = self.commit(&mut batch).await {
            self.note_unconfirmed(batch);
            return Err(error);
        }
        for Handled { range, failed, .. } in batch {
            if let Some(failed) = failed {
                self.note_failure(range.slice, failed);
            }
        }
        Ok(())
    }

    /// Handles the pages concurrently, and [detaches](super::detached) those that take too long.
    async fn handle_pages(&mut self, pages: Vec<Page>) -> Vec<Handled> {
        let deadline = time::now() + PROJECTION_BATCH_TIME;
        // Events that were rejected at commit may succeed only in the same transaction.
        let must_stay_together = pages.iter().any(|page| {
            let retry = self.retries.get(&page.range.slice);
            retry.is_some_and(|retry| retry.is_deferred)
        });
        let mut handling = Vec::new();
        for page in pages {
            let slice = page.range.slice;
            handling.push(Handling {
                slice,
                work: self.page_handler(slice, deadline).handle(page).boxed(),
                handled: None,
            });
        }

        let all = join_all(handling.iter_mut().map(Handling::finish));
        if must_stay_together {
            all.await;
        } else {
            time::within(PATIENCE, all).await;
        }

        let mut batch = Vec::new();
        for page in handling {
            match page.handled {
                Some(handled) => batch.push(handled),
                None => self.detach(page.slice, page.work),
            }
        }
        batch
    }

    fn page_handler(&self, slice: u16, deadline: Instant) -> PageHandler {
        let options = &self.definition.options;
        let retry = self.retries.get(&slice);
        let skip = retry.filter(|retry| retry.verdict == Verdict::Skip);
        PageHandler {
            definition: Arc::clone(&self.definition),
            system: self.cluster.system().clone(),
            suffix: self.record.control.key_suffix(),
            ignores_first_states: options.starts_at_end
                && options.reads_states
                && !self.record.control.needs_backfill(),
            skip: skip.map(|retry| Skip {
                position: retry.position,
                error: retry.error.clone(),
            }),
            deadline,
        }
    }
}

/// A page whose events are being handled.
struct Handling {
    slice: u16,
    work: BoxFuture<'static, Handled>,
    handled: Option<Handled>,
}

impl Handling {
    async fn finish(&mut self) {
        self.handled = Some(self.work.as_mut().await);
    }
}

/// An event that goes to the dead-letter hook instead of the handler.
struct Skip {
    position: u64,
    error: String,
}

/// What the handling of one page needs from its runner.
struct PageHandler {
    definition: Arc<Definition>,
    system: ActorSystem,
    suffix: KeySuffix,
    /// Such a state existed before the first start, although its event is younger.
    ignores_first_states: bool,
    skip: Option<Skip>,
    deadline: Instant,
}

impl PageHandler {
    /// Handles the page's events in order, until one fails or the deadline has passed.
    async fn handle(self, page: Page) -> Handled {
        let Definition { options, handler } = &*self.definition;
        let system = &self.system;
        let suffix = self.suffix;
        let mut handled = Handled {
            range: page.range,
            events: Vec::with_capacity(page.events.len()),
            failed: None,
        };
        // The range must end before the first event that is not handled, because the commit moves
        // the offset to its end.
        for stored in page.events {
            // Each page handles at least one event, so that a slow handler still makes progress.
            if !handled.events.is_empty() && time::now() >= self.deadline {
                handled.range.to = stored.position - 1;
                break;
            }
            let mut sql = Transaction::default();
            let skip = self.skip.as_ref();
            let start = || match skip.filter(|skip| skip.position == stored.position) {
                Some(skip) => Ok(handler.skip(system, &stored, suffix, &skip.error)),
                None if self.ignores_first_states && is_first_state(&stored.data) => Ok(None),
                None => handler.handle(system, &stored, suffix, &mut sql),
            };
            if let Err(failure) = options.guard(start).await {
                handled.range.to = stored.position - 1;
                handled.failed = Some(self.definition.failed_event(&stored, failure));
                break;
            }
            let statements = sql.statements;
            handled.events.push(HandledEvent { stored, statements });
        }
        handled
    }
}

impl Definition {
    pub(in crate::projection::runner) fn failed_event(
        &self,
        event: &Event,
        failure: Failure,
    ) -> FailedEvent {
        let name = self.handler.describe(event);
        let message = format!("{name}: {}", failure.message);
        FailedEvent {
            position: event.position,
            failure: Failure { message, ..failure },
            is_deferred: false,
        }
    }
}
