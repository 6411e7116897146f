//! What an actor has to lose, and how it answers while its gate waits for the store to return.

use crate::actor::cell::backlog::Origin;
use crate::actor::cell::message::AnyMessage;
use crate::actor::cell::turn::Turn;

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
}
