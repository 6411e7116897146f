//! What an actor has to lose, and how it answers while its gate waits for the store to return.

use std::time::Duration;

use crate::actor::cell::Phase;
use crate::actor::cell::backlog::{Deferred, Origin, Position, Reason};
use crate::actor::cell::message::AnyMessage;
use crate::actor::cell::turn::{Exit, Turn};
use crate::actor::mailbox::locked::LockedMailbox;
use crate::base::time::{self, Instant};

/// The time between two searches of a locked mailbox, each of which takes out all of its messages.
const SEARCH_INTERVAL: Duration = Duration::from_millis(100);

impl Turn<'_> {
    /// Returns `true` if the runtime keeps something that the next activation would not have. No future may be parked.
    pub(in crate::actor::cell::hosted) fn has_runtime_state(&mut self) -> bool {
        // An event subscription watches its subscriber, so it counts as a watcher.
        self.extras_if_any()
            .is_some_and(|extras| extras.watchers.has_waiting())
            || self.engine().state != 0
            || self.has_live_setup()
            || self.idle().is_some_and(|idle| idle.has_schedule)
            || self
                .work_if_any()
                .is_some_and(|work| !work.timers.is_empty() || !work.states.is_empty())
            || self
                .claim
                .parts()
                .is_some_and(|parts| parts.untyped().1.is_watching())
    }

    /// Refuses an ask whose reply would wait for the store, and returns `true` if it did. Tells, timers and stored
    /// calls still run, and their effects follow the outage.
    pub(in crate::actor::cell::hosted) fn refuse_during_outage(
        &mut self,
        message: &mut dyn AnyMessage,
        origin: Origin,
    ) -> bool {
        let Some(error) = self.session().and_then(|session| session.gate.outage()) else {
            return false;
        };
        let is_ask = message.without_context(|message| match message.take_inbound() {
            Some(call) => {
                let is_ask = call.sink.is_some() && !call.kind().is_for_stored_work();
                message.set_inbound(call);
                is_ask
            }
            None => message.is_ask(),
        });
        // The reply of a timer's message or a stream's item goes to the actor itself.
        if !is_ask || origin.timer != 0 {
            return false;
        }
        self.release_permit(origin.permit);
        drop(message.take_context());
        self.reject(message, error);
        true
    }

    /// Refuses the asks that wait for an actor which can run no step until the store returns. Its other
    /// messages keep their order and their permits.
    pub(super) fn refuse_waiting_asks(&mut self, mut searched_at: Option<Instant>) -> Exit {
        let now = time::now();
        if searched_at.is_none() {
            self.refuse_ready_asks();
        }
        let exit = if let Some(side) = self.locked_mailbox() {
            // An ask that this passes over is found later, because each retry of the store wakes the actor.
            if searched_at.is_none_or(|at| now.saturating_duration_since(at) >= SEARCH_INTERVAL) {
                self.refuse_asks_in(side);
                searched_at = None;
            }
            Exit::Suspend
        } else {
            self.refuse_queued_asks()
        };
        if let Some(session) = self.session() {
            session.extras().searched_at = searched_at.or(Some(now));
        }
        self.return_permits();
        exit
    }

    /// Refuses the asks behind a parked handler, hook or load during an outage. Returns `None` if it leaves them alone.
    pub(in crate::actor::cell::hosted) fn refuse_asks_behind_future(&mut self) -> Option<Exit> {
        let session = self.session()?;
        session.gate.outage()?;
        let searched_at = session.extras().searched_at;

        // The asks of an actor that is ending may be for its next activation.
        let lifecycle = self.lifecycle();
        let is_staying = matches!(
            lifecycle.phase(),
            Phase::New | Phase::Started | Phase::Running
        ) && lifecycle.stop().is_none()
            && !lifecycle.is_suspended();
        if !is_staying || self.is_waiting_to_move() {
            return None;
        }
        Some(match self.refuse_waiting_asks(searched_at) {
            // Others take an idle actor to have no parked future.
            Exit::Idle => Exit::Suspend,
            exit => exit,
        })
    }

    /// Follows the end of a parked future, which may have unstashed asks since the last search.
    pub(in crate::actor::cell::hosted) fn forget_search(&mut self) {
        if let Some(extras) = self.session_extras() {
            extras.searched_at = None;
        }
    }

    fn refuse_ready_asks(&mut self) {
        let Some(work) = self.work_if_any() else {
            return;
        };
        for mut kept in work.backlog.take(Reason::Ready) {
            if !self.refuse_during_outage(&mut *kept.message, kept.origin) {
                self.queue_ready(kept);
            }
        }
        self.publish_waiting();
    }

    /// Empties the mailbox, because only an idle actor is woken by its next message.
    fn refuse_queued_asks(&mut self) -> Exit {
        while !self.budget.is_spent() {
            let Some(mut message) = self.claim.pop() else {
                return Exit::Idle;
            };
            self.budget.spend_on_message();
            let permit = match message.signal() {
                Some(_) => None,
                None => self.engine().permits.of_dequeued(),
            };
            let mut origin = Origin::mailbox(permit);
            origin.position = Position::READ_AHEAD;
            if !self.refuse_during_outage(&mut *message, origin) {
                self.queue_ready(Deferred { message, origin });
            }
        }
        Exit::Again
    }

    /// The other messages return to the mailbox, which decides their order and may drop them.
    fn refuse_asks_in(&mut self, side: &LockedMailbox) {
        let mut kept = Vec::new();
        for _ in 0..side.len() {
            let Some((mut message, permit)) = side.pop(true) else {
                break;
            };
            if !self.refuse_during_outage(&mut *message, Origin::mailbox(permit)) {
                kept.push((message, permit.unwrap_or_default()));
            }
        }
        side.take_back(kept, self.base().uid);
    }
}
