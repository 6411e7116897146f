//! Applies the error policy to the event at which a slice is stuck.

use super::Runner;
use crate::base::backoff::Delays;
use crate::base::limits::PROJECTION_ERROR_BYTES;
use crate::base::text::Sanitized;
use crate::base::time::{self, Instant};
use crate::projection::OnError;
use crate::projection::handler::Failure;
use crate::projection::page::{SlicePosition, position};

pub(super) struct Retry {
    pub(super) position: u64,
    /// When the slice may continue.
    pub(super) at: Instant,
    pub(super) verdict: Verdict,
    pub(super) error: String,
    /// The event was rejected at commit, and will be tried again.
    pub(super) is_deferred: bool,
    delays: Delays,
    /// The attempts that count toward the policy.
    faults: u32,
}

pub(super) struct FailedEvent {
    pub(super) position: u64,
    pub(super) failure: Failure,
    /// The database accepted its statements, but rejected their commit.
    pub(super) is_deferred: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    Retry,
    Skip,
    Halt,
}

impl Runner {
    fn take_retry(&mut self, slice: u16, position: u64, error: &str) -> Retry {
        let retry = self.retries.remove(&slice);
        let retry = retry.filter(|retry| retry.position == position);
        retry.unwrap_or_else(|| Retry {
            position,
            at: time::now(),
            verdict: Verdict::Retry,
            error: error.to_owned(),
            is_deferred: false,
            delays: self.definition.options.backoff.delays(),
            faults: 0,
        })
    }

    pub(super) fn note_failure(&mut self, slice: u16, failed: FailedEvent) {
        let FailedEvent {
            position,
            failure,
            is_deferred,
        } = failed;
        let mut error = failure.message;
        error.truncate(error.floor_char_boundary(PROJECTION_ERROR_BYTES));
        let mut retry = self.take_retry(slice, position, &error);
        let options = &self.definition.options;
        let projection = options.name;
        let now = time::now();
        retry.at = time::later(now, retry.delays.advance());
        // If the event is being skipped, it was the dead-letter hook that failed.
        if retry.verdict != Verdict::Skip {
            // An event that was rejected at commit may need one that a detached slice is handling.
            let may_lack_another = is_deferred && !self.detached.is_empty();
            if !failure.is_transient && !may_lack_another {
                retry.faults = retry.faults.saturating_add(1);
            }
            retry.error.clone_from(&error);
            match options.on_error {
                OnError::Skip { retries } if retry.faults > retries => {
                    retry.verdict = Verdict::Skip;
                    retry.at = now;
                }
                OnError::Halt { retries } if retry.faults > retries => {
                    tracing::error!(projection, error = %Sanitized(&error), "projection halted");
                    retry.verdict = Verdict::Halt;
                }
                _ => {}
            }
        }
        retry.is_deferred = is_deferred && retry.verdict == Verdict::Retry;
        if retry.delays.attempts() == 1 && retry.verdict == Verdict::Retry {
            tracing::warn!(projection, error = %Sanitized(&error), "event failed; retrying");
        }
        self.retries.insert(slice, retry);
        self.note_error(error);
    }

    /// Forgets the events that this node no longer has to handle, and applies an operator's skips.
    pub(super) fn update_retries(&mut self) {
        let record = &self.record;
        let skips: Vec<_> = record.pending(&record.control.skips).collect();
        for SlicePosition { slice, position } in skips {
            let mut retry = self.take_retry(slice, position, "skipped by an operator");
            if std::mem::replace(&mut retry.verdict, Verdict::Skip) != Verdict::Skip {
                retry.at = time::now();
            }
            self.retries.insert(slice, retry);
        }
        let mut retries = std::mem::take(&mut self.retries);
        retries.retain(|slice, retry| {
            self.may_handle(*slice) && position(&self.record.offsets, *slice) < retry.position
        });
        self.retries = retries;
    }
}
