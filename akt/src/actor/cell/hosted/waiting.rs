//! Tells a monitor which handler or hook of an actor is suspended. The actor records nothing for this.

use std::sync::{Arc, OnceLock};

use super::HostedMessage;
use crate::actor::cell::turn::Turn;
use crate::actor::cell::{Activity, SystemMessage};
use crate::actor::refs::any::AnyRef;

/// The name of the suspended handler or hook, once the actor has looked. It stays empty if none is.
#[derive(Clone, Default)]
pub(crate) struct SuspendedHandler(Arc<OnceLock<&'static str>>);

impl SuspendedHandler {
    pub(crate) fn name(&self) -> Option<&'static str> {
        self.0.get().copied()
    }
}

impl AnyRef {
    pub(crate) fn request_suspended_handler(&self) -> SuspendedHandler {
        let handler = SuspendedHandler::default();
        let request = HostedMessage::NameHandler(handler.clone());
        self.send_system(SystemMessage::Hosted(request));
        handler
    }
}

impl Turn<'_> {
    pub(super) fn name_handler(&mut self, request: &SuspendedHandler) {
        let Some(handler) = self.claim.parked_handler() else {
            return;
        };
        let name = match self.engine().activity {
            Activity::Message => handler,
            // A load has a timeout, and the store reports its own problems.
            Activity::Recovery => return,
            Activity::StartHook => "on(start)",
            Activity::StartedHook => "on(started)",
            Activity::StopHook => "on(stop)",
            Activity::RestartHook => "on(restart)",
            Activity::PassivateHook => "on(passivate)",
            Activity::AbortHook => "on(abort)",
            Activity::StateHook(_) => "on(state_change)",
        };
        request.0.get_or_init(|| name);
    }
}
