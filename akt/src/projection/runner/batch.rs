//! Handles a batch of pages, and commits its statements and offsets in one transaction.

use std::sync::Arc;

use futures_util::FutureExt;
use futures_util::future::{BoxFuture, join, join_all};

use super::Runner;
use super::retry::Verdict;
use crate::actor::StoreError;
use crate::base::limits::{PROJECTION_BATCH, PROJECTION_BATCH_TIME};
use crate::base::time::{self, Instant};
use crate::dispatch::task;
use crate::persistence::store::{ProjectionChange, SaveOutcome, SliceRange, Statement};
use crate::projection::handler::Failure;
use crate::projection::page::{self, Page, position, set_position};
use crate::projection::{BoxError, Transaction};

/// The part of a page that was handled.
struct Handled {
    page: Page,
    /// Each statement, with the index of its event.
    statements: Vec<(usize, Statement)>,
    /// The position and error of the event after the page.
    failure: Option<(u64, Failure)>,
}

impl Runner {
    pub(super) fn read(
        &mut self,
        ranges: Vec<SliceRange>,
    ) -> BoxFuture<'static, Result<Vec<Page>, StoreError>> {
        self.batches = self.batches.wrapping_add(1);
        let store = Arc::clone(&self.store);
        let kind = self.definition.options.kind;
        let size = self.batch_size;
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
        let next = self.ready(&expected);
        let prefetch = self.read(next);
        let work = async {
            // The store's connection task must send the read before the handlers occupy this thread.
            task::yield_now().await;
            self.handle_and_commit(pages).await
        };
        let (prefetched, result) = join(prefetch, work).await;
        // A smaller transaction may succeed where this one timed out.
        self.batch_size = match result {
            Ok(()) => PROJECTION_BATCH.min(self.batch_size * 2),
            Err(_) => self.batch_size.div_ceil(4),
        };
        result?;
        // If the prefetch failed, the next read reports it.
        self.prefetched = prefetched.unwrap_or_default();
        Ok(())
    }

    async fn handle_and_commit(&mut self, pages: Vec<Page>) -> Result<(), BoxError> {
        let (deadline, mut handling) = (time::now() + PROJECTION_BATCH_TIME, Vec::new());
        for page in pages {
            handling.push(self.handle(page, deadline));
        }
        let mut batch = join_all(handling).await;
        self.commit(&mut batch).await?;
        for Handled { page, failure, .. } in batch {
            let SliceRange { slice, to, .. } = page.range;
            set_position(&mut self.record.offsets, slice, to);
            self.progress.lock().stats.events += page.events.len() as u64;
            if self.retries.get(&slice).is_some_and(|at| at.position <= to)
                && let Some(retry) = self.retries.remove(&slice)
                && retry.verdict == Verdict::Skip
            {
                tracing::warn!(projection = %self.record.name, error = %retry.error, "event skipped");
                self.progress.lock().stats.skipped += 1;
            }
            if let Some((position, failure)) = failure {
                self.note_failure(slice, position, failure);
            }
        }
        Ok(())
    }

    async fn handle(&self, page: Page, deadline: Instant) -> Handled {
        let (options, handler) = (&self.definition.options, &*self.definition.handler);
        let (system, mut sql) = (self.cluster.system(), Transaction::default());
        let skip = self.retries.get(&page.range.slice);
        let skip = skip.filter(|retry| retry.verdict == Verdict::Skip);
        let (mut statements, mut end) = (Vec::new(), None);
        for (index, event) in page.events.iter().enumerate() {
            if index > 0 && time::now() >= deadline {
                end = Some((index, None));
                break;
            }
            let start = || match skip.filter(|skip| skip.position == event.position) {
                Some(skip) => Ok(handler.skip(system, event, &skip.error)),
                None => handler.handle(system, event, &mut sql),
            };
            if let Err(failure) = options.guard(start).await {
                end = Some((index, Some(failure)));
                break;
            }
            for statement in sql.statements.drain(..) {
                statements.push((index, statement));
            }
        }
        let mut handled = Handled {
            page,
            statements,
            failure: None,
        };
        if let Some((index, failure)) = end {
            self.end_before(&mut handled, index, failure);
        }
        handled
    }

    /// Removes the event at `index` and all later ones.
    fn end_before(&self, handled: &mut Handled, index: usize, failure: Option<Failure>) {
        let Some(event) = handled.page.events.drain(index..).next() else {
            return;
        };
        handled.page.range.to = event.position - 1;
        handled.statements.retain(|(event, _)| *event < index);
        handled.failure = failure.map(|failure| {
            let name = self.definition.handler.describe(&event);
            let message = format!("{name}: {}", failure.message);
            (event.position, Failure { message, ..failure })
        });
    }

    /// Commits as much of the batch as it can, and removes the rest from it.
    async fn commit(&mut self, batch: &mut Vec<Handled>) -> Result<(), BoxError> {
        loop {
            let (mut ranges, mut statements, mut sources) = (Vec::new(), Vec::new(), Vec::new());
            for (page, handled) in batch.iter().enumerate() {
                let range = handled.page.range;
                ranges.extend((range.after < range.to).then_some(range));
                for (event, statement) in &handled.statements {
                    statements.push(statement.clone());
                    sources.push((page, *event));
                }
            }
            if ranges.is_empty() {
                return Ok(());
            }
            let change = ProjectionChange::Advance(ranges);
            // After an error, the next reload shows whether the commit took effect.
            match self.record.save(&*self.store, change, statements).await? {
                SaveOutcome::Committed => return Ok(()),
                SaveOutcome::Conflict => {
                    self.reload().await?;
                    batch.retain(|Handled { page, .. }| {
                        let SliceRange { slice, after, .. } = page.range;
                        self.may_handle(slice) && position(&self.record.offsets, slice) == after
                    });
                }
                SaveOutcome::Rejected { statement, reason } => {
                    let source = sources.get(statement).copied();
                    let source = source.and_then(|(page, at)| Some((batch.get_mut(page)?, at)));
                    let Some((handled, event)) = source else {
                        return Err(reason.into());
                    };
                    self.end_before(handled, event, Some(Failure::new(reason)));
                }
            }
        }
    }
}
