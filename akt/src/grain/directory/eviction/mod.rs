//! Eviction: stops the least recently used grains when a node has too many.
//!
//! One task per node, the [`Evictor`], advances a clock in *ticks* and enforces three limits:
//! a kind's `max_active`, the [memory threshold](memory) and the system's eviction policy. A call
//! only copies the current tick into its grain's entry. The evictor keeps the entries in a
//! [`queue`], and asks the oldest ones to stop. No limit delays or refuses an activation.

mod budget;
mod evictor;
mod memory;
mod queue;

use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::time::Duration;

pub(in crate::grain) use self::evictor::Evictor;
pub use self::memory::MemoryThreshold;
pub(in crate::grain) use self::queue::{LastUse, Tracker};
use crate::actor::cell::EvictionScope;
use crate::base::limits;
use crate::grain::kind::Registration;

/// The eviction settings of a node.
pub(in crate::grain) struct Settings {
    pub(in crate::grain) threshold: MemoryThreshold,
    pub(in crate::grain) min_idle: Duration,
    /// Where the evictor publishes the memory in use, in percent of the threshold.
    pub(in crate::grain) pressure: Arc<AtomicU32>,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            threshold: MemoryThreshold::default(),
            min_idle: limits::GRAIN_EVICTION_MIN_IDLE,
            pressure: Arc::default(),
        }
    }
}

/// The eviction settings of a kind.
#[derive(Clone, Copy, Default)]
pub(in crate::grain) struct Rules {
    max_active: Option<usize>,
    /// The grains to which the node-wide limits apply, if any.
    node_scope: Option<EvictionScope>,
}

impl Rules {
    pub(in crate::grain) fn of(kind: &Registration) -> Self {
        Self {
            max_active: kind.max_active,
            node_scope: match kind.is_evictable {
                Some(is_evictable) => is_evictable.then_some(EvictionScope::All),
                None => kind.is_fully_stored.then_some(EvictionScope::Lossless),
            },
        }
    }
}
