//! Lets a lane deliver a burst of calls to one grain without looking the grain up for each.

use crate::actor::InboundCall;
use crate::remote::NodeId;
use crate::remote::core::InboundGrain;
use crate::remote::refs::grain::STOP;
use crate::wire::KindId;

/// The number of repeated calls after which a grain is cached. Caching it allocates, which would
/// slow down a lane that alternates between grains.
const BURST_CALLS: u32 = 8;

/// A grain's entry on this node.
pub(crate) trait LocalGrain: Send + Sync {
    /// Has the effect of [`InboundGrain::call`] while the entry exists. `key` is the grain's.
    fn deliver(&self, key: &[u8], call: InboundCall) -> Result<(), ReturnedCall>;
}

/// A call that a grain's entry has neither accepted nor refused.
pub(crate) enum ReturnedCall {
    /// The mailbox reported backpressure.
    Full(InboundCall),
    /// The entry has been removed, so the grain must be looked up again.
    Removed(InboundCall),
}

/// The grain of a lane's latest call.
#[derive(Default)]
pub(super) struct RecentGrain {
    kind: Option<KindId>,
    key: Vec<u8>,
    repeats: u32,
    entry: Option<Box<dyn LocalGrain>>,
}

impl RecentGrain {
    /// Like [`InboundGrain::call`], returns the call if the grain's mailbox reported backpressure.
    pub(super) fn call(
        &mut self,
        grains: &dyn InboundGrain,
        from: NodeId,
        kind: KindId,
        key: &[u8],
        mut call: InboundCall,
    ) -> Option<InboundCall> {
        self.observe(grains, kind, key);
        // A stop or an operation is a request to the grain service, and must not enter the mailbox.
        if let Some(entry) = &self.entry
            && call.method != STOP
            && !call.is_operation()
        {
            match entry.deliver(key, call) {
                Ok(()) => return None,
                Err(ReturnedCall::Full(call)) => return Some(call),
                Err(ReturnedCall::Removed(returned)) => call = returned,
            }
            self.entry = None;
        }
        grains.call(from, kind, key, call)
    }

    /// Counts a call. Afterward, a cached entry is that of the given grain.
    fn observe(&mut self, grains: &dyn InboundGrain, kind: KindId, key: &[u8]) {
        if self.kind != Some(kind) || self.key != key {
            self.kind = Some(kind);
            key.clone_into(&mut self.key);
            self.repeats = 0;
            self.entry = None;
        } else if self.entry.is_none() {
            self.repeats += 1;
            if self.repeats == BURST_CALLS {
                self.repeats = 0;
                self.entry = grains.local_grain(kind, key);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use super::*;
    use crate::actor::StopKind;
    use crate::actor::remoting::loopback::Loopback;
    use crate::remote::stop_call;
    use crate::wire::Encoding;

    /// Counts the calls that did not go to a cached entry.
    #[derive(Default)]
    struct FakeService(AtomicU32);

    struct FakeEntry;

    impl InboundGrain for FakeService {
        fn call(&self, _: NodeId, _: KindId, _: &[u8], _: InboundCall) -> Option<InboundCall> {
            self.0.fetch_add(1, Ordering::Relaxed);
            None
        }

        fn local_grain(&self, _: KindId, _: &[u8]) -> Option<Box<dyn LocalGrain>> {
            Some(Box::new(FakeEntry))
        }
    }

    impl LocalGrain for FakeEntry {
        fn deliver(&self, _: &[u8], _: InboundCall) -> Result<(), ReturnedCall> {
            Ok(())
        }
    }

    fn tell() -> InboundCall {
        Loopback::new(Encoding::Named).into_call()
    }

    /// Returns `true` if the call reaches the service after a burst to the key `a` of kind 1.
    fn is_looked_up(kind: KindId, key: &[u8], call: InboundCall) -> bool {
        let from = NodeId {
            addr: ([127, 0, 0, 1], 1).into(),
            incarnation: 1,
        };
        let service = FakeService::default();
        let mut recent = RecentGrain::default();
        for _ in 0..=BURST_CALLS {
            recent.call(&service, from, KindId(1), b"a", tell());
        }
        recent.call(&service, from, kind, key, call);
        service.0.into_inner() > BURST_CALLS
    }

    #[test]
    fn cached_entry_gets_only_its_own_calls() {
        assert!(!is_looked_up(KindId(1), b"a", tell()));
        assert!(is_looked_up(KindId(1), b"b", tell()));
        assert!(is_looked_up(KindId(2), b"a", tell()));
    }

    #[test]
    fn stop_bypasses_the_cached_entry() {
        assert!(is_looked_up(KindId(1), b"a", stop_call(StopKind::Stop)));
    }
}
