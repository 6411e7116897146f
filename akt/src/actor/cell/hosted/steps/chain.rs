//! Runs an actor's next transaction while earlier ones have no outcome, if its gate allows that.
//!
//! The cell has one savepoint, so it continues only after a handler that has changed nothing in it.
//! Any other message or work waits for the outcomes, and no transaction overtakes it.

use super::requests::with_incoming;
use crate::actor::cell::backlog::Reason;
use crate::actor::cell::turn::{Next, Turn};
use crate::actor::step::Until;

impl Turn<'_> {
    /// Handles the next message if it is a transaction that need not wait, and otherwise waits.
    pub(super) fn continue_in_transaction(&mut self) -> Next {
        if self.must_wait_for_outcome() {
            return Next::Exit(self.wait());
        }
        self.dequeue_ahead(1);
        let gate = self.gate();
        let base = self.base();
        let next = self
            .work_if_any()
            .and_then(|work| work.backlog.ready_mut().next());
        let can_continue = gate.zip(next).map(|(gate, message)| {
            with_incoming(&mut **message, base, |it| gate.poll(Until::Chained(it))) == Some(true)
        });
        match can_continue {
            Some(true) => {
                self.release_savepoint();
                if let Some(session) = self.session() {
                    session.extras().has_continued = true;
                }
                self.run_pending_work()
            }
            // Unlike a waiting actor, an idle one is woken by a message. But it must not passivate.
            None if !self.engine().may_passivate => {
                self.mailbox_empty().map_or(Next::Phase, Next::Exit)
            }
            Some(false) | None => Next::Exit(self.wait()),
        }
    }

    fn must_wait_for_outcome(&mut self) -> bool {
        let has_other_work = self.work_if_any().is_some_and(|work| {
            work.exclusive > 0
                || !work.answers.is_empty()
                || work.backlog.has(Reason::BehindExclusive)
                || work.backlog.has(Reason::InFlightLimit)
        });
        has_other_work
            // The hook's refusal is not held, so it could reveal uncommitted changes.
            || self.vtable().call_hook.is_some()
            // A locked mailbox does not show its next message.
            || self.engine().has_locked_mailbox
            || self.extras().restart_asked
            || self.has_ctx_request()
            || self.has_changed_since_savepoint()
    }
}
