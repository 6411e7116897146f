//! Per-system limits on resources that a faulty program could create without bound.

use crate::base::limits::{SCHEDULES_MAX, TOPIC_PATTERNS, TOPIC_SUBSCRIBERS, TOPICS};

/// The resource limits of a system. Each is at least 1.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Bounds {
    /// Maximum topics per message type.
    pub(crate) topics: usize,
    /// Maximum subscribers per topic or pattern.
    pub(crate) topic_subscribers: usize,
    /// Maximum subscribed patterns per message type.
    pub(crate) topic_patterns: usize,
    pub(crate) schedules: usize,
}

impl Default for Bounds {
    fn default() -> Self {
        Self {
            topics: TOPICS,
            topic_subscribers: TOPIC_SUBSCRIBERS,
            topic_patterns: TOPIC_PATTERNS,
            schedules: SCHEDULES_MAX,
        }
    }
}
