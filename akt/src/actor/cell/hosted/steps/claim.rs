//! Prepares the gate for a step, and keeps a savepoint if the step may have to be undone.

use super::abort::Stage;
use crate::actor::cell::turn::Turn;
use crate::actor::step::{Access, Undoable};

impl Turn<'_> {
    /// Precedes the user code of the open step, once its `access` is known.
    pub(super) fn prepare_step(&mut self, access: Access, is_handler: bool) {
        let stored = self.vtable().durable.as_ref().map(|durable| durable.stored);
        let undoable = stored.zip(self.claim.state_and_session());
        let undoable = undoable.and_then(|(stored, (state, session))| {
            session.gate.begin(stored(state), access, is_handler)
        });
        let Some(session) = self.session() else {
            return;
        };
        session.access = session.access.and(Some(access));
        match undoable {
            Some(Undoable::Transaction(undone)) => {
                session.extras().undone = undone;
                self.set_savepoint(Stage::Transaction);
            }
            Some(Undoable::Alone(undone)) => {
                session.extras().undone = undone;
                self.set_savepoint(Stage::Claim);
            }
            None => {}
        }
    }

    /// After a step, returns `true` if the gate must be checked before the next one.
    pub(in crate::actor::cell::hosted) fn has_claim_savepoint(&mut self) -> bool {
        let savepoint = self.session().and_then(|session| session.savepoint());
        savepoint.is_some_and(|savepoint| savepoint.stage == Stage::Claim)
    }
}
