//! The counters and histograms of grains and named actors.

use crate::actor::meter::Measure;

impl Measure {
    pub(crate) const GRAIN_ACTIVATION: Self = Self::new("grain_activation");
    pub(crate) const GRAIN_EVICTION_FOR_LIMIT: Self = Self::new("grain_eviction_for_limit");
    pub(crate) const GRAIN_EVICTION_FOR_MEMORY: Self = Self::new("grain_eviction_for_memory");
    pub(crate) const GRAIN_EVICTION_FOR_POLICY: Self = Self::new("grain_eviction_for_policy");
    pub(crate) const GRAIN_FORWARD: Self = Self::new("grain_forward");
    pub(crate) const GRAIN_MOVE: Self = Self::new("grain_move");
    pub(crate) const GRAIN_REBALANCE: Self = Self::new("grain_rebalance");
    pub(crate) const RELOCATION: Self = Self::new("relocation");
}
