//! The idempotency keys that akt invents for its own retries. They are deleted once those have ended.
//!
//! Such a key is recognized by its prefix, so that the expired ones can be found without reading the others.

use std::time::Duration;

use crate::base::limits::{CLIENT_RETRY_TIME, SAGA_FOREIGN_CALL_TIME};
use crate::persistence::records::format::SAGA_KEY_PREFIX;
use crate::persistence::store::millis;

/// Starts the keys of the HTTP requests for which the generated client has chosen one.
pub(crate) const CLIENT_KEY_PREFIX: &str = "akt.http/retry/";

/// The keys of one retrier.
#[derive(Clone, Copy)]
pub(in crate::persistence) struct RetryKeys {
    pub(in crate::persistence) prefix: &'static str,
    /// How long it repeats a call at most.
    period: Duration,
}

impl RetryKeys {
    pub(in crate::persistence) const ALL: [Self; 2] = [
        Self {
            prefix: SAGA_KEY_PREFIX,
            period: SAGA_FOREIGN_CALL_TIME,
        },
        Self {
            prefix: CLIENT_KEY_PREFIX,
            period: CLIENT_RETRY_TIME,
        },
    ];

    pub(in crate::persistence) fn of(key: &[u8]) -> Option<Self> {
        let mut all = Self::ALL.into_iter();
        all.find(|keys| key.starts_with(keys.prefix.as_bytes()))
    }

    /// Returns when a key that is used at `now` is no longer needed. The second period allows for clock skew,
    /// and rounding lets one task delete many keys.
    pub(in crate::persistence) fn end(self, now: u64) -> u64 {
        let period = millis(self.period);
        (now + 2 * period).next_multiple_of(period)
    }
}
