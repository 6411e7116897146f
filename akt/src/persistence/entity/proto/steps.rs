//! How far an activation's steps have come, which decides their outputs.

use crate::actor::step::StepNumber;
use crate::actor::step::output::Verdict;
use crate::actor::{AskFault, StoreError};

#[derive(Default)]
#[cfg_attr(test, derive(Hash))]
pub(super) struct Steps {
    ended: StepNumber,
    committed: StepNumber,
    /// The error for the steps after `ended`.
    rolled_back: Option<AskFault>,
    failure: Option<FailedWrite>,
}

#[cfg_attr(test, derive(Hash))]
struct FailedWrite {
    error: StoreError,
    last_step: StepNumber,
}

impl Steps {
    pub(super) fn settled_at(step: StepNumber) -> Self {
        Self {
            ended: step,
            committed: step,
            ..Self::default()
        }
    }

    /// Returns the last step, if all steps are committed and more can follow.
    pub(super) fn settled(&self) -> Option<StepNumber> {
        (self.ended == self.committed && self.can_continue()).then_some(self.ended)
    }

    /// Returns the step that is running or is about to run.
    pub(super) fn current(&self) -> StepNumber {
        self.ended.next()
    }

    pub(super) fn last_ended(&self) -> StepNumber {
        self.ended
    }

    pub(super) fn is_committed(&self, step: StepNumber) -> bool {
        step <= self.committed
    }

    pub(super) fn is_rolled_back(&self) -> bool {
        self.rolled_back.is_some()
    }

    pub(super) fn failure(&self) -> Option<&StoreError> {
        self.failure.as_ref().map(|failure| &failure.error)
    }

    pub(super) fn can_continue(&self) -> bool {
        self.rolled_back.is_none() && self.failure.is_none()
    }

    pub(super) fn end_current(&mut self) {
        self.ended = self.current();
    }

    pub(super) fn commit_to(&mut self, step: StepNumber) {
        debug_assert!(
            self.committed <= step && step <= self.ended,
            "steps commit in order, after they end"
        );
        debug_assert!(self.failure.is_none(), "a failed write is final");
        self.committed = step;
    }

    /// Discards the current step and all later ones.
    pub(super) fn roll_back(&mut self, fault: AskFault) {
        self.rolled_back.get_or_insert(fault);
    }

    /// Records the failure of the write that ends with `last_step`, unless an earlier one has failed.
    pub(super) fn fail(&mut self, error: StoreError, last_step: StepNumber) {
        self.failure.get_or_insert(FailedWrite { error, last_step });
    }

    /// Returns whether the outputs of `step` are released or fail, or `None` while they must be held.
    ///
    /// A step in a failed write gets that write's error, whose outcome may be unknown. A later step
    /// was never submitted, so it is known not to be written.
    pub(super) fn verdict(&self, step: StepNumber) -> Option<Verdict> {
        let fault = match (&self.rolled_back, &self.failure) {
            _ if step <= self.committed => return Some(Ok(())),
            (Some(fault), _) if step > self.ended => fault.clone(),
            (_, Some(failure)) if step <= failure.last_step => {
                AskFault::Store(failure.error.clone())
            }
            (_, Some(failure)) => AskFault::Store(failure.error.clone().unwritten()),
            _ => return None,
        };
        Some(Err(fault))
    }
}
