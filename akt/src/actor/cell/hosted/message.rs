//! The system messages that only the activation of a grain receives.

use std::sync::Arc;

use super::SuspendedHandler;
use super::eviction::EvictionRequest;
use crate::actor::cell::turn::Turn;

pub(crate) enum HostedMessage {
    /// Stop the activation if it is idle.
    Evict(Arc<EvictionRequest>),
    /// The grain had subscribers before this activation.
    Subscribed,
    /// Timers have moved here with the grain.
    AdoptTimers,
    /// Drain a moving grain once its pipes have ended.
    Depart,
    /// Stop waiting for those pipes.
    InterruptPipes,
    /// Tell which handler is suspended.
    NameHandler(SuspendedHandler),
}

impl Turn<'_> {
    pub(in crate::actor::cell) fn handle_hosted_message(&mut self, message: HostedMessage) {
        match message {
            HostedMessage::Evict(request) => self.evict(&request),
            HostedMessage::Subscribed => self.attach_earlier_subscribers(),
            // Any other activation adopts them after its start hooks.
            HostedMessage::AdoptTimers if !self.vtable().has_startup => self.adopt_timers(),
            HostedMessage::AdoptTimers => {}
            HostedMessage::Depart => self.depart(),
            HostedMessage::InterruptPipes => self.begin_interruption(),
            HostedMessage::NameHandler(request) => self.name_handler(&request),
        }
    }
}
