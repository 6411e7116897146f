//! Accepts the replies and messages that an entity must hold.

use std::sync::Arc;

use crate::actor::durable::output::{ClaimOutcome, OpenReply, Output};
use crate::actor::durable::{OutputGate, StepNumber};
use crate::actor::undo::UndoFlag;
use crate::base::limits::DURABLE_OUTPUTS_MAX;
use crate::persistence::entity::Entity;
use crate::persistence::entity::transaction::aborted;

impl OutputGate for Entity {
    fn has_capacity(&self) -> bool {
        self.state.lock().outputs.len() < DURABLE_OUTPUTS_MAX
    }

    fn open_reply(&self) -> Option<OpenReply> {
        self.actor.base().owner().map(OpenReply::new)
    }

    fn holds_reply(&self) -> bool {
        self.options.discards_on_error && self.state.lock().open.is_from_envelope()
    }

    fn claim_outcome(&self) -> ClaimOutcome {
        if !self.options.indexes().any(|index| index.is_unique) {
            return ClaimOutcome::default();
        }
        self.state.lock().open.claim_outcome()
    }

    fn hold_unless_undone(self: Arc<Self>, step: StepNumber, undone: &UndoFlag, output: Output) {
        let mut state = self.state.lock();
        state.outputs.hold(step, output, undone.is_settable());
        // The flag is set under this lock, so either the abort or this check sees the output.
        if undone.is_set() {
            state.outputs.abort_undoable(step, &aborted());
        }
        if state.steps.verdict(step).is_some() {
            self.drive(state);
        }
    }

    fn is_released(&self, step: StepNumber) -> bool {
        let state = self.state.lock();
        state.steps.is_committed(step) && state.outputs.are_released_to(step)
    }
}
