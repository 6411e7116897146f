//! Commits the statements of a batch and its offsets in one transaction.

use super::Runner;
use super::batch::Handled;
use super::retry::Verdict;
use crate::base::text::Sanitized;
use crate::persistence::store::{ProjectionChange, SaveOutcome, SliceRange, Statement};
use crate::projection::BoxError;
use crate::projection::handler::Failure;
use crate::projection::page::{position, set_position};

/// The place before an event of a batch. An offset is one position, so only the events of a page up
/// to such a place can be committed.
#[derive(Clone, Copy)]
pub(super) struct Cut {
    /// The index of the page in the batch.
    pub(super) page: usize,
    /// The index of the event in the page. The number of events is the end of the page.
    pub(super) event: usize,
}

pub(super) struct Rejection {
    /// The place before the event whose statement failed, or `None` if the commit failed.
    source: Option<Cut>,
    pub(super) reason: String,
}

/// The contents of one transaction.
#[derive(Default)]
struct Prepared {
    ranges: Vec<SliceRange>,
    statements: Vec<Statement>,
    /// For each statement, the place before the event that produced it.
    sources: Vec<Cut>,
}

/// Collects the events before `cuts`. The ranges cover exactly the events whose statements are
/// included, which is what makes each event's SQL take effect once.
fn prepare(batch: &[Handled], cuts: &[Cut]) -> Prepared {
    let mut prepared = Prepared::default();
    for cut in cuts {
        let Some(page) = batch.get(cut.page) else {
            continue;
        };
        let range = page.range_before(cut.event);
        prepared
            .ranges
            .extend((range.after < range.to).then_some(range));
        for (event, handled) in page.events.iter().enumerate().take(cut.event) {
            prepared.statements.extend_from_slice(&handled.statements);
            prepared
                .sources
                .resize(prepared.statements.len(), Cut { event, ..*cut });
        }
    }
    prepared
}

impl Runner {
    /// Commits as much of the batch as it can, and records in each page the event that failed.
    pub(super) async fn commit(&mut self, batch: &mut [Handled]) -> Result<(), BoxError> {
        loop {
            let end = |(page, handled): (usize, &Handled)| Cut {
                page,
                event: handled.events.len(),
            };
            let ends: Vec<_> = batch.iter().enumerate().map(end).collect();
            let Some(Rejection { source, reason }) = self.commit_to(batch, &ends).await? else {
                return Ok(());
            };
            let Some(source) = source else {
                return self.trace_rejected_commit(batch, reason).await;
            };
            // Each rejection removes an event, so the loop ends.
            if let Some(handled) = batch.get_mut(source.page) {
                let event = handled.events.get(source.event);
                let failed = event.map(|event| {
                    self.definition
                        .failed_event(&event.stored, Failure::new(reason))
                });
                handled.truncate(source.event);
                handled.failed = failed;
            }
        }
    }

    /// Commits the events before `cuts` in one transaction, and removes them from the batch. The
    /// cuts are in distinct pages.
    pub(super) async fn commit_to(
        &mut self,
        batch: &mut [Handled],
        cuts: &[Cut],
    ) -> Result<Option<Rejection>, BoxError> {
        loop {
            let Prepared {
                mut ranges,
                statements,
                sources,
            } = prepare(batch, cuts);
            if ranges.is_empty() {
                return Ok(None);
            }
            self.check_before_commit(batch, cuts).await?;
            self.require_last_commit(&mut ranges);
            // The store runs the statements only if each offset is still at the start of its range. So
            // if two nodes both believe that they own a slice, only one commits each event.
            let change = ProjectionChange::Advance(ranges);
            // After an error, the next reload shows whether the commit took effect.
            match self.save(change, statements).await? {
                SaveOutcome::Committed => break,
                SaveOutcome::Conflict => self.discard_outdated(batch).await?,
                SaveOutcome::Rejected { reason, .. } if sources.is_empty() => {
                    return Err(reason.into());
                }
                SaveOutcome::Rejected { statement, reason } => {
                    let source = sources.get(statement).copied();
                    return Ok(Some(Rejection { source, reason }));
                }
            }
        }
        self.check_after_commit(batch, cuts).await?;
        for cut in cuts {
            if let Some(handled) = batch.get_mut(cut.page) {
                self.note_committed(handled, cut.event);
            }
        }
        Ok(None)
    }

    /// Reloads the record after a conflict, and clears the pages that it no longer permits.
    ///
    /// The version also changes for reasons that do not concern this batch, such as an error on
    /// another node. A page stays valid while this node owns its slice at the same offset, in the
    /// same build: a rebuild can return to that offset after clearing what the handlers did.
    async fn discard_outdated(&mut self, batch: &mut [Handled]) -> Result<(), BoxError> {
        let generation = self.record.control.generation();
        self.reload().await?;
        let is_rebuilt = self.record.control.generation() != generation;
        for handled in batch {
            let offset = position(&self.record.offsets, handled.range.slice);
            if is_rebuilt || !self.may_handle(handled.range.slice) || offset != handled.range.after
            {
                handled.clear();
            }
        }
        Ok(())
    }

    /// Moves the page's start and the runner's offset past the first `events` events.
    fn note_committed(&mut self, handled: &mut Handled, events: usize) {
        let range = handled.range_before(events);
        // A page that was cleared may start at an outdated offset.
        if range.after == range.to {
            return;
        }
        let events = events.min(handled.events.len());
        handled.events.drain(..events);
        handled.range.after = range.to;
        set_position(&mut self.record.offsets, range.slice, range.to);
        self.losses.last_advanced = Some(range.slice);
        self.progress.lock().stats.events += events as u64;
        if self
            .retries
            .get(&range.slice)
            .is_some_and(|retry| retry.position <= range.to)
            && let Some(retry) = self.retries.remove(&range.slice)
            && retry.verdict == Verdict::Skip
        {
            tracing::warn!(projection = %self.record.name, error = %Sanitized(&retry.error), "event skipped");
            self.progress.lock().stats.skipped += 1;
        }
    }
}
