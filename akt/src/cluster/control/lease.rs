//! The length of a lease, and the intervals that follow from it.
//!
//! A holder must never rely on its lease for longer than any leader waits before it expires it.
//! Nodes can be configured differently, so a leader does not use its own setting:
//!
//! - The holder states its length when it opens a session, and it never changes. Every leader reads
//!   it from the log.
//! - A session that version 0.1.1 wrote to the log states no length. It gets the default, which is
//!   also the longest that a node may choose.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::base::limits;

/// How long a lease lasts after its holder has sent a renewal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct LeaseLength {
    millis: u64,
}

impl Default for LeaseLength {
    fn default() -> Self {
        Self {
            millis: limits::LEASE_TTL.as_secs() * 1000,
        }
    }
}

impl LeaseLength {
    /// Rounds down to milliseconds, or returns why `length` is not allowed.
    pub(crate) fn new(length: Duration) -> Result<Self, String> {
        let allowed = limits::LEASE_TTL_MIN..=limits::LEASE_TTL;
        match u64::try_from(length.as_millis()) {
            Ok(millis) if allowed.contains(&length) => Ok(Self { millis }),
            _ => Err(format!(
                "must be from {:?} to {:?}, but is {length:?}",
                allowed.start(),
                allowed.end()
            )),
        }
    }

    pub(super) fn is_default(&self) -> bool {
        *self == Self::default()
    }

    pub(super) fn duration(self) -> Duration {
        Duration::from_millis(self.millis)
    }

    pub(super) fn micros(self) -> u64 {
        self.millis * 1000
    }

    /// Shortens an interval that suits the default lease in proportion to this one.
    pub(super) fn scale(self, interval: Duration) -> Duration {
        interval.mul_f64(self.duration().div_duration_f64(limits::LEASE_TTL))
    }

    /// Returns how long a leader waits for a renewal.
    ///
    /// If the holder's clock is 1 % slow and the leader's 1 % fast, the leader measures a lease as
    /// 2.02 % longer. The margin is 2.2 %.
    pub(super) fn with_drift_margin(self) -> Duration {
        Duration::from_micros(self.millis.saturating_mul(1022))
    }
}
