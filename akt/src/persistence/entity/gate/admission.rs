//! Decides when an entity's next message may run.

use std::sync::Arc;

use crate::actor::call::time_budget::TimeBudget;
use crate::actor::durable::{AdmissionGate, Decision};
use crate::persistence::entity::Entity;

impl AdmissionGate for Entity {
    fn decide(&self, budget: Option<TimeBudget>, was_idle: bool) -> Decision {
        self.decide_turn(budget, was_idle)
    }

    fn enqueue(self: Arc<Self>, budget: Option<TimeBudget>) -> Decision {
        self.request_turn(budget)
    }

    fn leave_queue(&self) {
        self.state.lock().turn.abandon();
    }

    fn verify(self: Arc<Self>) {
        let mut state = self.state.lock();
        state.pipeline.set_contests(self.contests());
        state.pipeline.request_verification();
        self.drive(state);
    }

    fn must_verify_message(&self) -> bool {
        // The sharing may have ended since the cell asked for the status.
        self.is_strict()
            && (self.journal.sharing.may_be_shared(&self.id.kind)
                || self.state.lock().pipeline.contests() != self.contests())
    }
}
