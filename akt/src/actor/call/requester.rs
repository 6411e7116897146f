//! Callers that give no timeout, but hang up, as HTTP clients do.

#![cfg_attr(not(feature = "cluster"), allow(dead_code))]

use std::panic::RefUnwindSafe;

use crate::actor::InboundCall;
use crate::actor::cell::message::AnyMessage;
use crate::base::time::Instant;

/// The client that waits for a queued call. The call's context holds it until the handler starts.
pub(crate) trait Requester: Send + Sync + RefUnwindSafe {
    /// Returns when the call must have started to be of use, if that is known. The answer can
    /// change while the call waits.
    fn deadline(&self) -> Option<Instant>;

    /// Returns `true` if the client has left, or the deadline has passed.
    fn is_gone(&self) -> bool;
}

impl InboundCall {
    pub(crate) fn is_unwanted(&self) -> bool {
        self.context().is_some_and(|context| context.is_unwanted())
    }
}

impl dyn AnyMessage {
    /// Returns `true` if the message is a call whose [`Requester`] is gone.
    pub(crate) fn is_unwanted(&mut self) -> bool {
        if let Some(call) = self.take_inbound() {
            let is_unwanted = call.is_unwanted();
            self.set_inbound(call);
            return is_unwanted;
        }
        self.take_context().is_some_and(|context| {
            let is_unwanted = context.is_unwanted();
            self.set_context(context);
            is_unwanted
        })
    }
}
