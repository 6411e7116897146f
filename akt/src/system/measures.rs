//! The counters and histograms of the system.

use crate::actor::meter::Measure;

impl Measure {
    pub(crate) const DEAD_LETTER: Self = Self::new("dead_letter");
    pub(crate) const WORKER_BLOCKED: Self = Self::new("worker_blocked");
}
