//! Finds the events that made the database reject a commit.
//!
//! A deferred constraint or trigger fails the whole transaction, and names no statement. Events may
//! also satisfy it only together, so an event that fails alone is not necessarily at fault. The
//! runner therefore commits whichever parts of the batch the database accepts, and blames an event
//! only when no part that it tries is accepted any more.
//!
//! Each part is an ordinary fenced commit that starts at its slices' offsets. So a wrong guess costs
//! time, but never repeats, omits or reorders an event.

use super::Runner;
use super::batch::Handled;
use super::commit::Cut;
use super::retry::FailedEvent;
use crate::base::limits::{
    PROJECTION_BATCH_TIME, PROJECTION_TRACE_COMBINATIONS, PROJECTION_TRACE_EVENTS,
};
use crate::base::time;
use crate::projection::BoxError;
use crate::projection::handler::Failure;

/// A page of the rejected batch.
struct Suspect {
    page: usize,
    /// The slice's offset when the batch was rejected.
    offset: u64,
    /// Why the shortest part of the page was rejected.
    reason: String,
}

impl Runner {
    pub(super) async fn trace_rejected_commit(
        &mut self,
        batch: &mut [Handled],
        reason: String,
    ) -> Result<(), BoxError> {
        let deadline = time::now() + PROJECTION_BATCH_TIME;
        let suspect = |(page, handled): (usize, &Handled)| Suspect {
            page,
            offset: handled.range.after,
            reason: reason.clone(),
        };
        let mut suspects: Vec<_> = batch.iter().enumerate().map(suspect).collect();
        // New events let the first round make progress each time, so it must not end the search.
        self.commit_round(batch, &mut suspects).await?;
        // What one round has committed may be what another slice's event needs.
        let mut is_settled = false;
        while !is_settled {
            is_settled = !self.commit_round(batch, &mut suspects).await?;
            if time::now() >= deadline {
                break;
            }
        }
        for (handled, suspect) in batch.iter_mut().zip(suspects) {
            if handled.range.after == handled.range.to {
                continue;
            }
            // A page that has advanced is read again first, because it may have ended between
            // events that belong together.
            let is_stuck = is_settled && handled.range.after == suspect.offset;
            let event = handled.events.first().filter(|_| is_stuck);
            let failed = event.map(|event| FailedEvent {
                is_deferred: true,
                ..self
                    .definition
                    .failed_event(&event.stored, Failure::new(suspect.reason))
            });
            handled.clear();
            handled.failed = failed;
        }
        Ok(())
    }

    /// Commits what it can of each page alone, and then one combination of the remaining pages.
    /// Returns whether the batch has become shorter.
    async fn commit_round(
        &mut self,
        batch: &mut [Handled],
        suspects: &mut [Suspect],
    ) -> Result<bool, BoxError> {
        let before = remaining(batch);
        for suspect in suspects {
            while self.commit_prefix(batch, suspect).await? {}
        }
        for cuts in combinations(batch) {
            if self.commit_to(batch, &cuts).await?.is_none() {
                break;
            }
        }
        Ok(remaining(batch) < before)
    }

    /// Commits the longest of a page's [`prefixes`] that the database accepts, if there is one.
    async fn commit_prefix(
        &mut self,
        batch: &mut [Handled],
        suspect: &mut Suspect,
    ) -> Result<bool, BoxError> {
        let page = suspect.page;
        for event in batch.get(page).map(prefixes).unwrap_or_default() {
            match self.commit_to(batch, &[Cut { page, event }]).await? {
                Some(rejection) => suspect.reason = rejection.reason,
                None => return Ok(true),
            }
        }
        Ok(false)
    }
}

/// Returns the number of positions that are not committed.
fn remaining(batch: &[Handled]) -> u64 {
    let lengths = batch.iter().map(|page| page.range.to - page.range.after);
    lengths.sum()
}

/// Returns the lengths of the nonempty prefixes of a page that are worth trying, longest first.
///
/// Halving gets past many valid events quickly. Every short length is tried, because a prefix can
/// be valid although both a shorter and a longer one are not.
fn prefixes(page: &Handled) -> Vec<usize> {
    // An event without statements cannot change the outcome. Entry `n` has `n` events that can.
    let events = page.events.iter().enumerate();
    let writers = events.filter(|(_, event)| !event.statements.is_empty());
    let mut ends: Vec<_> = writers.map(|(index, _)| index).collect();
    ends.push(page.events.len());
    let shorter = |&writers: &usize| match writers {
        0..=PROJECTION_TRACE_EVENTS => writers.checked_sub(1),
        _ => Some(PROJECTION_TRACE_EVENTS.max(writers / 2)),
    };
    std::iter::successors(Some(ends.len() - 1), shorter)
        .filter_map(|writers| ends.get(writers).copied())
        .filter(|end| page.range_before(*end).to > page.range.after)
        .collect()
}

/// Returns the parts of several pages that may be valid together although none is alone.
///
/// Of the whole pages, and then of their first events, these are all, and all but one. Pairs of
/// first events follow, for a batch in which several events are at fault.
fn combinations(batch: &[Handled]) -> Vec<Vec<Cut>> {
    let mut whole = Vec::new();
    let mut first = Vec::new();
    for (page, handled) in batch.iter().enumerate() {
        if let event @ 1.. = handled.events.len() {
            whole.push(Cut { page, event });
            first.push(Cut { page, event: 1 });
        }
    }
    let mut all = Vec::new();
    for cuts in [&whole, &first] {
        all.push(cuts.clone());
        for omitted in cuts {
            let others = cuts.iter().filter(|cut| cut.page != omitted.page);
            all.push(others.copied().collect());
        }
    }
    for (index, one) in first.iter().enumerate() {
        let later = first.iter().skip(index + 1);
        all.extend(later.map(|other| vec![*one, *other]));
    }
    all.retain(|cuts| cuts.len() > 1);
    all.truncate(PROJECTION_TRACE_COMBINATIONS);
    all
}
