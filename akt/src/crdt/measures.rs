//! The counters and histograms of replicated data.

use crate::actor::meter::Measure;

impl Measure {
    pub(crate) const CRDT_ANTI_ENTROPY_ROUND: Self = Self::new("crdt_anti_entropy_round");
    pub(crate) const CRDT_BYTES_RECEIVED: Self = Self::new("crdt_bytes_received");
    pub(crate) const CRDT_QUORUM_FAILURE: Self = Self::new("crdt_quorum_failure");
    pub(crate) const CRDT_READ: Self = Self::new("crdt_read");
    pub(crate) const CRDT_WRITE: Self = Self::new("crdt_write");
}
