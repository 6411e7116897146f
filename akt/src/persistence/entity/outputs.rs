//! The replies and messages that wait for the outcome of their steps.

use std::collections::VecDeque;

use super::steps::Steps;
use crate::actor::durable::StepNumber;
use crate::actor::durable::output::{Output, Verdict};

#[derive(Default)]
pub(super) struct Outputs {
    /// Ordered by step.
    held: VecDeque<Held>,
    /// The driver has taken an output, and may still be sending it.
    is_releasing: bool,
}

struct Held {
    step: StepNumber,
    output: Output,
}

/// An output whose step has an outcome.
pub(super) struct Decided {
    pub(super) output: Output,
    pub(super) verdict: Verdict,
}

impl Outputs {
    pub(super) fn len(&self) -> usize {
        self.held.len()
    }

    pub(super) fn is_idle(&self) -> bool {
        self.held.is_empty() && !self.is_releasing
    }

    pub(super) fn hold(&mut self, step: StepNumber, output: Output) {
        let position = self.held.partition_point(|held| held.step <= step);
        self.held.insert(position, Held { step, output });
    }

    /// Takes the first output if it has a verdict. It counts as unreleased until the next call.
    pub(super) fn next_decided(&mut self, steps: &Steps) -> Option<Decided> {
        self.is_releasing = false;
        let verdict = steps.verdict(self.held.front()?.step)?;
        let output = self.held.pop_front()?.output;
        self.is_releasing = true;
        Some(Decided { output, verdict })
    }

    pub(super) fn are_released_to(&self, step: StepNumber) -> bool {
        !self.is_releasing && self.held.front().is_none_or(|next| next.step > step)
    }

    pub(super) fn count_of(&self, step: StepNumber) -> usize {
        self.held.iter().filter(|held| held.step == step).count()
    }

    pub(super) fn count_tells_to(&self, step: StepNumber) -> usize {
        let is_tell = |held: &&Held| held.step <= step && matches!(held.output, Output::Send(_));
        self.held.iter().filter(is_tell).count()
    }
}
