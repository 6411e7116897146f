//! The replies and messages that wait for the outcome of their steps.

use std::collections::VecDeque;

use super::Core;
use super::chain::aborted;
use super::steps::Steps;
use crate::actor::AskFault;
use crate::actor::step::StepNumber;
use crate::actor::step::output::{Output, Verdict};
use crate::actor::undo::UndoFlag;

#[derive(Default)]
#[cfg_attr(test, derive(Hash))]
pub(super) struct Outputs {
    /// Ordered by step.
    held: VecDeque<Held>,
    /// The driver has taken an output, and may still be sending it.
    is_releasing: bool,
}

#[cfg_attr(test, derive(Hash))]
struct Held {
    step: StepNumber,
    output: Output,
    /// Why its transaction was aborted. Such a step counts as committed, without any changes.
    abort: Option<AskFault>,
    /// It is an effect of a handler that can be undone.
    is_undoable: bool,
}

/// An output whose step has an outcome.
pub(crate) struct Decided {
    pub(crate) output: Output,
    pub(crate) verdict: Verdict,
}

impl Outputs {
    pub(super) fn len(&self) -> usize {
        self.held.len()
    }

    pub(super) fn is_idle(&self) -> bool {
        self.held.is_empty() && !self.is_releasing
    }

    /// Makes the outputs of `step` fail.
    pub(super) fn abort(&mut self, step: StepNumber, fault: &AskFault) {
        for held in self.held.iter_mut().filter(|held| held.step == step) {
            held.abort.get_or_insert_with(|| fault.clone());
        }
    }

    /// Like [`abort`](Self::abort), but leaves the outputs that report the handler's error.
    pub(super) fn abort_undoable(&mut self, step: StepNumber, fault: &AskFault) {
        for held in &mut self.held {
            if held.step == step && held.is_undoable {
                held.abort.get_or_insert_with(|| fault.clone());
            }
        }
    }

    /// Takes the first output if it has a verdict. It counts as unreleased until the next call.
    pub(super) fn next_decided(&mut self, steps: &Steps) -> Option<Decided> {
        self.is_releasing = false;
        let verdict = steps.verdict(self.held.front()?.step)?;
        let Held { output, abort, .. } = self.held.pop_front()?;
        let verdict = abort.map_or(verdict, Err);
        self.is_releasing = true;
        Some(Decided { output, verdict })
    }
}

impl Core {
    /// Holds `output` until the outcome of `step` is known. It fails if the step is `undone`.
    pub(crate) fn hold(&mut self, step: StepNumber, undone: &UndoFlag, output: Output) {
        let held = Held {
            step,
            output,
            // Only this state machine sets the flag, so either the undo or this check sees the output.
            abort: undone.is_set().then(aborted),
            is_undoable: undone.is_settable(),
        };
        // Usually, a reply is the only output.
        if self.outputs.held.is_empty() {
            self.outputs.held.reserve_exact(1);
        }
        let position = self.outputs.held.partition_point(|held| held.step <= step);
        self.outputs.held.insert(position, held);
        if self.steps.verdict(step).is_some() {
            self.drive();
        }
    }

    /// Takes the replies that wait for a write, to tell their callers that its outcome is unknown.
    pub(crate) fn take_waiting_replies(&mut self) -> Vec<Output> {
        let (replies, others): (VecDeque<_>, _) = std::mem::take(&mut self.outputs.held)
            .into_iter()
            .partition(|held| {
                matches!(held.output, Output::Reply(_)) && self.steps.verdict(held.step).is_none()
            });
        self.outputs.held = others;
        // Their number may be all that the actor waits for.
        self.effects.wake_actor |= std::mem::take(&mut self.pipeline.is_awaited);
        replies.into_iter().map(|held| held.output).collect()
    }

    /// Holds an effect of the running handler.
    pub(crate) fn hold_in_step(&mut self, output: Output) {
        self.hold(self.current(), &self.step.undone.clone(), output);
    }

    /// Returns `true` if `step` is committed and its outputs have been released.
    pub(crate) fn is_released(&self, step: StepNumber) -> bool {
        let Outputs { held, is_releasing } = &self.outputs;
        self.steps.is_committed(step)
            && !is_releasing
            && held.front().is_none_or(|next| next.step > step)
    }

    pub(crate) fn has_outputs(&self) -> bool {
        !self.outputs.is_idle()
    }

    /// Returns `true` if a part holds anything besides the response to the call that began it.
    pub(crate) fn holds_messages(&self, part: StepNumber) -> bool {
        let held = self.outputs.held.iter();
        held.filter(|held| held.step == part).count() > 1
    }

    pub(crate) fn count_tells_to(&self, step: StepNumber) -> usize {
        let is_tell = |held: &&Held| held.step <= step && matches!(held.output, Output::Send(_));
        self.outputs.held.iter().filter(is_tell).count()
    }
}
