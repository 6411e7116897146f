//! Markers, which report that an actor has reached a position in its mailbox.
//!
//! A mailbox holds only the actor's own message type, which has a variant for remote calls but none
//! for markers. So a marker is encoded as a call that has already expired. The actor drops it without
//! decoding it, and notifies its sink.

use bytes::Bytes;

use crate::actor::call::origin::Origin;
use crate::actor::{AskFault, InboundCall, ReplySink, WhenFull};
use crate::base::time;
use crate::wire::{AlignedBuffer, EncodeError, Encoding, MethodId};

impl InboundCall {
    /// Returns a marker that runs `reached` when the actor takes it from its mailbox.
    pub(crate) fn marker(reached: impl FnOnce() + Send + Sync + 'static) -> Self {
        Self {
            method: MethodId(0),
            fingerprint: 0,
            body: Bytes::new(),
            form: Encoding::Archived,
            hops: 0,
            sink: Some(Box::new(Marker(reached))),
            deadline: Some(time::now()),
            when_full: WhenFull::Reject,
            origin: Origin::Service,
            checks_arguments: false,
            extras: None,
        }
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
