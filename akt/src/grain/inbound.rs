//! Delivers serialized calls to a grain's entry on this node.

use std::sync::Arc;

use crate::actor::{InboundCall, SendFault};
use crate::grain::activation::Parcel;
use crate::grain::entry::Entry;
use crate::grain::host::{AnyHost, Host};
use crate::grain::spec::Grain;
use crate::remote::{LocalGrain, ReturnedCall};

impl<G: Grain> Host<G> {
    /// Delivers, holds or refuses a call that the policy has permitted.
    #[inline]
    pub(super) fn offer_call(
        self: &Arc<Self>,
        entry: &Arc<Entry<G>>,
        key: &[u8],
        call: InboundCall,
    ) -> Result<(), ReturnedCall> {
        match self.offer(entry, Parcel::Call(call)) {
            Ok(None) => Ok(()),
            Ok(Some(Parcel::Call(call))) => Err(ReturnedCall::Removed(call)),
            Ok(Some(_)) => unreachable!("invariant: a remote call never becomes a local message"),
            Err((SendFault::Backpressure, Parcel::Call(call))) => Err(ReturnedCall::Full(call)),
            Err((fault, parcel)) => {
                self.router.refuse::<G>(key, fault, parcel);
                Ok(())
            }
        }
    }

    pub(super) fn refuse_call(&self, key: &[u8], fault: SendFault, call: InboundCall) {
        self.router.refuse::<G>(key, fault, Parcel::Call(call));
    }
}

/// An entry that a lane keeps between calls. It needs no invalidation: an entry leaves the directory
/// under its slot's lock, and the slot returns every call after that. Like a grain reference, it can
/// outlive the grain service, but only until remoting closes the lane in the same shutdown.
pub(super) struct CachedEntry<G: Grain> {
    pub(super) host: Arc<Host<G>>,
    pub(super) entry: Arc<Entry<G>>,
}

impl<G: Grain> LocalGrain for CachedEntry<G> {
    fn deliver(&self, key: &[u8], call: InboundCall) -> Result<(), ReturnedCall> {
        self.host.router.coordinator.sync();
        // The policy depends on the method and the caller, so it applies to every call.
        if !self.host.permits(key, &call) {
            self.host.refuse_call(key, SendFault::Unauthorized, call);
            return Ok(());
        }
        self.host.offer_call(&self.entry, key, call)
    }
}
