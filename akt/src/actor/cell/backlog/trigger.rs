//! When delivering a deferred message would do more than defer it again.

use crate::base::time::Instant;

/// The conditions under which a message, or any of several, must be delivered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::actor::cell) struct Trigger {
    /// A mask of the behavior states in which its handler runs.
    pub(in crate::actor::cell) states: u64,
    /// From then on, a delivery drops the message.
    pub(in crate::actor::cell) expiry: Option<Instant>,
}

impl Trigger {
    pub(in crate::actor::cell) const ALWAYS: Self = Self {
        states: u64::MAX,
        expiry: None,
    };

    /// Returns the trigger that applies whenever one of the two does.
    pub(super) fn or(self, other: Self) -> Self {
        Self {
            states: self.states | other.states,
            expiry: self.expiry.into_iter().chain(other.expiry).min(),
        }
    }

    pub(super) fn applies(self, state: u8, now: impl FnOnce() -> Instant) -> bool {
        (self.states >> state) & 1 == 1 || self.expiry.is_some_and(|expiry| expiry <= now())
    }
}
