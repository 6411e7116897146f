//! Markers, which report that an actor has reached a position in its mailbox.
//!
//! A mailbox holds only the actor's own message type, which has a variant for remote calls but none
//! for markers. So a marker is encoded as a call that has already expired. The actor drops it without
//! decoding it, and notifies its sink.

use crate::actor::call::kind::CallKind;
use crate::actor::{AskFault, InboundCall, ReplySink};
use crate::base::time;
use crate::wire::{AlignedBuffer, EncodeError};

impl InboundCall {
    /// Returns a marker that runs `reached` when the actor takes it from its mailbox.
    pub(crate) fn marker(reached: impl FnOnce() + Send + Sync + 'static) -> Self {
        let mut call = Self::bare(CallKind::Plain).with_sink(Some(Box::new(Marker(reached))));
        call.deadline = Some(time::now());
        call
    }
}

struct Marker<F>(F);

impl<F: FnOnce() + Send + Sync + 'static> ReplySink for Marker<F> {
    fn reply(self: Box<Self>, _: &mut dyn FnMut(&mut AlignedBuffer) -> Result<(), EncodeError>) {}

    fn fault(self: Box<Self>, _: AskFault) {}

    fn late(self: Box<Self>) {
        (self.0)();
    }
}
