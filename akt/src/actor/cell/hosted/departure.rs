//! Ends the pipes of a grain that moves to another node.
//!
//! A pipe may call its grain's private handlers, with values that only this activation can use. So it keeps
//! handling messages until its pipes have ended, and only then drains. Its slot is closed meanwhile.
//! If that keeps calls waiting, the grain service has the pipes interrupted.

use crate::actor::cell::turn::Turn;
use crate::actor::cell::{HostedMessage, SystemMessage};
use crate::actor::context::pipe::Interrupted;
use crate::actor::refs::any::AnyRef;
use crate::actor::refs::target::StopKind;
use crate::base::panic::contain;

/// How far the activation has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Departure {
    /// It drains once it has neither a pipe, nor a message that could start one.
    AfterPipes,
    /// It drains, and then interrupts the pipes that its last messages have started.
    Interrupting,
    /// It cancels any further pipe, or a callback that always starts one would keep it here.
    Canceling,
}

impl AnyRef {
    /// Drains the activation of a grain that is moving.
    pub(crate) fn depart(&self) {
        self.send_system(SystemMessage::Hosted(HostedMessage::Depart));
    }

    /// Makes such an activation stop waiting for its pipes.
    pub(crate) fn interrupt_pipes(&self) {
        self.send_system(SystemMessage::Hosted(HostedMessage::InterruptPipes));
    }
}

impl Turn<'_> {
    fn pipes(&mut self) -> Vec<u64> {
        let Some(work) = self.work_if_any() else {
            return Vec::new();
        };
        let mut ids = work.waits.numbers_after(0);
        ids.retain(|id| {
            work.waits
                .get(*id)
                .is_some_and(|wait| wait.is_interruptible)
        });
        ids
    }

    fn can_drain(&mut self) -> bool {
        self.lifecycle().is_suspended()
            || (self.claim.is_queue_empty() && !self.claim.is_parked() && self.pipes().is_empty())
    }

    pub(super) fn depart(&mut self) {
        if self.can_drain() {
            self.request_stop(StopKind::Drain);
        } else {
            self.extras().departure.get_or_insert(Departure::AfterPipes);
            self.engine().needs_attention = true;
        }
    }

    /// While this holds, the actor must check after each message whether it can drain.
    pub(super) fn is_departing(&mut self) -> bool {
        self.extras_if_any()
            .is_some_and(|extras| extras.departure.is_some())
    }

    pub(super) fn begin_interruption(&mut self) {
        if matches!(self.extras().departure, None | Some(Departure::AfterPipes)) {
            self.extras().departure = Some(Departure::Interrupting);
            self.interrupt_pipes();
            self.request_stop(StopKind::Drain);
        }
    }

    fn interrupt_pipes(&mut self) {
        for id in self.pipes() {
            if let Some(wait) = self.work_if_any().and_then(|work| work.waits.get_mut(id)) {
                wait.task = None;
            }
            // A result that has already arrived is ahead of this one.
            self.queue_answer(id, Some(Box::new(Interrupted)));
        }
    }

    /// Runs between messages, before the actor decides whether to stop.
    pub(super) fn drain_if_pipes_ended(&mut self) {
        let departure = self.extras_if_any().and_then(|extras| extras.departure);
        if departure == Some(Departure::AfterPipes) && self.can_drain() {
            self.extras().departure = None;
            self.request_stop(StopKind::Drain);
        }
    }

    /// Runs when a drain has no more messages to handle.
    pub(super) fn end_late_pipes(&mut self) {
        if self
            .work_if_any()
            .is_none_or(|work| !work.answers.is_empty())
        {
            return;
        }
        match self.extras().departure {
            Some(Departure::Interrupting) => {
                self.extras().departure = Some(Departure::Canceling);
                self.interrupt_pipes();
            }
            Some(Departure::Canceling) => {
                for id in self.pipes() {
                    let wait = self.work_if_any().and_then(|work| work.end_wait(id));
                    if let Some(timer_id) = wait.as_ref().and_then(|wait| wait.timer_id) {
                        self.base().services().cancel_timer_event(timer_id);
                    }
                    // User destructors may panic.
                    contain(|| drop(wait));
                }
            }
            Some(Departure::AfterPipes) | None => {}
        }
    }
}
