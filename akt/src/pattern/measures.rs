//! The counters and histograms of topics.

use crate::actor::meter::Measure;

impl Measure {
    pub(crate) const TOPIC_DROP: Self = Self::new("topic_drop");
    pub(crate) const TOPIC_PUBLISH: Self = Self::new("topic_publish");
}
