//! What waits while an exclusive request is in flight, and how it goes on.
//!
//! The actor goes on taking messages out of its mailbox then, since some may be of `reentrant` handlers, and puts the others
//! aside. When the request is over they are to be handled as if they had never left. A lane has only newer ones, so they are
//! handled before it. A mailbox with a lock gets them back: there a newer message may be more urgent than they are, or be of a
//! sender that has its turn.

use crate::actor::cell::pending::deferred::{Deferred, Origin};
use crate::actor::cell::turn::Turn;
use crate::actor::traits::{Actor, Protocol};

impl<A: Actor> Turn<A> {
    /// Whether what the runtime tells the actor has to wait, as messages do that came before: for an exclusive request, or,
    /// if it is the end of another actor, until what that one has sent is handled. Notes of timers make messages, which wait
    /// by themselves, or run callbacks.
    pub(in crate::actor::cell) fn tells_later(
        &mut self,
        timer: Option<u64>,
        origin: Origin,
    ) -> bool {
        match timer {
            Some(number) => self.is_exclusive() && self.runs_callback(number),
            None => {
                self.is_exclusive()
                    || (origin.place == 0
                        && self
                            .work_if_any()
                            .is_some_and(|work| !work.later.is_empty()))
            }
        }
    }

    /// Keeps what the runtime tells the actor behind the messages that it has to wait for.
    pub(in crate::actor::cell) fn put_behind(&mut self, kept: Deferred<A::Protocol>) {
        let is_exclusive = self.is_exclusive();
        let work = self.rare().work.get_or_insert_default();
        if is_exclusive {
            work.aside.push(&mut work.messages, kept);
        } else {
            work.later.push(&mut work.messages, kept);
        }
        self.publish_waiting();
    }

    /// Gives a mailbox with a lock back what was put aside for an exclusive request, if it is over. False if there is nothing,
    /// or no lock: then all stays where it is, and is handled before the mailbox, so that many such requests move nothing.
    pub(in crate::actor::cell) fn go_on(&mut self) -> bool {
        let goes_on =
            self.side().is_some() && self.work_if_any().is_some_and(|work| work.goes_on());
        if goes_on {
            self.take_from_aside();
        }
        goes_on
    }

    /// Brings back what was put aside: into the mailbox if it is one with a lock, else before it.
    pub(in crate::actor::cell) fn take_from_aside(&mut self) {
        let (bound, me) = (self.base().bound.clone(), self.base().uid);
        let Some(work) = self.work_if_any() else {
            return;
        };
        let mut aside = std::mem::take(&mut work.aside);
        let Some(side) = bound.as_ref().and_then(|bound| bound.side()) else {
            return work.front.merge(aside);
        };
        let mut taken = Vec::with_capacity(aside.len());
        while let Some(kept) = aside.pop(&mut work.messages) {
            // What came back from the stash or is of a timer is before the mailbox, and holds no room there.
            match kept.origin.room {
                Some(room) => taken.push((kept.message, room)),
                None if kept.message.signal().is_some() => taken.push((kept.message, 0)),
                None => work.front.push(&mut work.messages, kept),
            }
        }
        side.take_back(taken, me);
        self.publish_waiting();
    }
}
