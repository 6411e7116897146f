//! Handles system messages, between user messages or while a handler is pending.

use std::any::Any;

use super::{Phase, SystemMessage};
use crate::actor::cell::log;
use crate::actor::cell::turn::Turn;
use crate::base::panic::{catch, discard};

impl Turn<'_> {
    /// Clears the wakeup flag and, if it was set, reads the system queue.
    #[inline]
    pub(super) fn poll_system_queue(&mut self) {
        if self.claim.take_wakeup() {
            self.handle_system_messages();
        }
    }

    /// Handles all queued system messages. They are taken as a batch, so panics in user code are
    /// caught per message to avoid losing the rest.
    #[inline(never)]
    pub(super) fn handle_system_messages(&mut self) {
        for message in self.base().system.take() {
            if let Err(payload) = catch(|| self.system_message(message)) {
                self.system_message_panicked(payload);
            }
        }
    }

    #[cold]
    fn system_message_panicked(&mut self, payload: Box<dyn Any + Send>) {
        match self.lifecycle().phase() {
            Phase::New | Phase::Started | Phase::Running => self.panicked(payload),
            // Its state is gone already, or going.
            Phase::RestartHook
            | Phase::Restarting
            | Phase::Passivating
            | Phase::Stopping
            | Phase::Ended => {
                log::error(
                    &self.base().log_path(),
                    None,
                    "panic while handling a system message during actor teardown",
                );
                discard(payload);
            }
        }
    }

    fn system_message(&mut self, message: SystemMessage) {
        match message {
            SystemMessage::Stop(kind) => self.request_stop(kind),
            SystemMessage::Watch(watcher) => self.extras().watchers.add(watcher),
            SystemMessage::Unwatch { watcher } => {
                if let Some(extras) = self.extras_if_any() {
                    extras.watchers.forget(watcher);
                }
            }
            SystemMessage::Suspend => self.suspend(),
            SystemMessage::Reinstate => self.reinstate(),
            SystemMessage::Restart => self.request_restart(),
            SystemMessage::Follow(order) => self.follow_order(order),
            SystemMessage::Escalated(child) => self.child_escalated(child.into_inner()),
            SystemMessage::Answer { id, answer } => self.queue_answer(id, Some(answer)),
            #[cfg(feature = "remote")]
            SystemMessage::Run(job) => {
                if self.vtable().remote {
                    self.run_later(job);
                }
            }
            SystemMessage::Room => self.engine().needs_attention = true,
            SystemMessage::Late { id } => self.queue_answer(id, None),
            SystemMessage::Leave(what) => self.handle_passivation_command(what),
            #[cfg(feature = "cluster")]
            SystemMessage::Hosted(message) => self.handle_hosted_message(message),
            SystemMessage::Refused => self.expect_refused(),
            #[cfg(feature = "metrics")]
            SystemMessage::Observe => self.engine().start_observing(),
        }
    }
}
