//! Defers messages during an exclusive request and resumes them afterwards.
//!
//! The actor keeps dequeuing to find `reentrant` messages, and defers the rest. When the request
//! completes, they must be handled as if they had stayed in the mailbox. The lock-free queue holds
//! only newer messages, so deferred ones go first. A locked mailbox takes them back, because
//! priority or sender fairness may favor a newer message.

use crate::actor::cell::backlog::{Deferred, Origin, Reason};
use crate::actor::cell::turn::Turn;

impl Turn<'_> {
    /// Returns `true` if a signal must be deferred. Timer callbacks and termination notices wait
    /// for exclusive requests. A notice also waits behind deferred messages, which the terminated
    /// actor may have sent. Timer messages are deferred separately.
    pub(in crate::actor::cell) fn must_defer_signal(
        &mut self,
        timer: Option<u64>,
        origin: Origin,
    ) -> bool {
        match timer {
            Some(number) => self.is_exclusive() && self.runs_callback(number),
            None => {
                self.is_exclusive()
                    || (origin.position.is_new()
                        && self
                            .work_if_any()
                            .is_some_and(|work| work.backlog.has(Reason::InFlightLimit)))
            }
        }
    }

    /// Defers a signal behind the messages that must precede it.
    pub(in crate::actor::cell) fn defer_signal(&mut self, kept: Deferred) {
        let reason = if self.is_exclusive() {
            Reason::BehindExclusive
        } else {
            Reason::InFlightLimit
        };
        self.defer(kept, reason);
    }

    /// Returns deferred messages to a locked mailbox after an exclusive request, and reports
    /// whether it did. With other mailboxes they stay in place and are handled first, so repeated
    /// requests move nothing.
    pub(in crate::actor::cell) fn return_to_locked_mailbox(&mut self) -> bool {
        let can_resume = self.locked_mailbox().is_some()
            && self.work_if_any().is_some_and(|work| work.can_resume());
        if can_resume {
            self.requeue_behind_exclusive();
        }
        can_resume
    }

    /// Moves the messages behind an exclusive request into the mailbox if it is a locked one, and
    /// otherwise makes them ready.
    pub(in crate::actor::cell) fn requeue_behind_exclusive(&mut self) {
        let side = self.locked_mailbox();
        let me = self.base().uid;
        let Some(work) = self.work_if_any() else {
            return;
        };
        let Some(side) = side else {
            work.backlog.release(Reason::BehindExclusive);
            return;
        };
        let mut deferred = work.backlog.take(Reason::BehindExclusive);
        // A stored call must not return to a mailbox that could drop it. That mailbox is FIFO, so the
        // order is the same if the messages before the call stay out too.
        let last_stored = deferred
            .iter_mut()
            .rposition(|kept| side.drops_oldest() && kept.message.is_stored_call());
        let mut taken = Vec::with_capacity(deferred.len());
        for (index, kept) in deferred.into_iter().enumerate() {
            if last_stored.is_some_and(|last| index <= last) {
                work.backlog.defer(kept, Reason::Ready);
                continue;
            }
            // Unstashed messages and timer ticks hold no permit and precede the mailbox.
            match kept.origin.permit {
                Some(permit) => taken.push((kept.message, permit)),
                None if kept.message.signal().is_some() => taken.push((kept.message, 0)),
                None => work.backlog.defer(kept, Reason::Ready),
            }
        }
        side.take_back(taken, me);
        self.publish_waiting();
    }
}
