//! Prepares the gate for a step, and keeps a savepoint if the step may have to be undone.

use super::abort::Stage;
use crate::actor::cell::turn::Turn;
use crate::actor::step::{Access, Undoable};

impl Turn<'_> {
    /// Precedes the user code of the open step, once its `access` is known.
    pub(super) fn prepare_step(&mut self, access: Access, is_handler: bool) {
        let gate = self.gate();
        let undoable = gate.and_then(|gate| gate.begin(self.stored()?, access, is_handler));
        let Some(session) = self.session() else {
            return;
        };
        session.open = session.open.map(|(step, _)| (step, access));
        match undoable {
            Some(Undoable::Transaction(undone)) => {
                session.undone = undone;
                self.set_savepoint(Stage::Transaction);
            }
            Some(Undoable::Alone(undone)) => {
                session.undone = undone;
                self.set_savepoint(Stage::Claim);
            }
            None => {}
        }
    }

    /// After a step, returns `true` if the gate must be checked before the next one.
    pub(in crate::actor::cell::hosted) fn has_claim_savepoint(&mut self) -> bool {
        let session = self
            .extras_if_any()
            .and_then(|extras| extras.session.as_ref());
        let savepoint = session.and_then(|session| session.savepoint.as_ref());
        savepoint.is_some_and(|savepoint| savepoint.stage == Stage::Claim)
    }
}
