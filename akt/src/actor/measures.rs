//! The counters and histograms of actors and admission control.

use crate::actor::meter::Measure;

#[allow(dead_code, reason = "admission control needs optional features")]
impl Measure {
    pub(crate) const ACTOR_FAILURE: Self = Self::new("actor_failure");
    pub(crate) const ACTOR_REINSTATEMENT: Self = Self::new("actor_reinstatement");
    pub(crate) const ACTOR_RESTART: Self = Self::new("actor_restart");
    pub(crate) const ADMISSION_DELAY: Self = Self::new("admission_delay");
    pub(crate) const CALL_REFUSED: Self = Self::new("call_refused");
}
