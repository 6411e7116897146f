//! The attempts of one message.

/// Counts the attempts of a message, and those of them that failed because of the message.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Attempts {
    /// How often a handler may have run. A handler recognizes a redelivery by this number.
    pub(super) made: u32,
    /// The failures that count against the limit.
    charged: u32,
}

impl Attempts {
    /// Starts an attempt and returns its number, counted from 1.
    pub(super) fn begin(&mut self) -> u32 {
        self.made = self.made.saturating_add(1);
        self.made
    }

    /// Takes back an attempt that did not reach a handler.
    pub(super) fn cancel(&mut self) {
        self.made = self.made.saturating_sub(1);
    }

    /// Counts a failure against the message.
    pub(super) fn charge(&mut self) {
        self.charged = self.charged.saturating_add(1);
    }

    pub(super) fn is_exhausted(self, limit: u32) -> bool {
        self.charged >= limit
    }

    /// Returns the step of the retry backoff that follows the latest attempt.
    pub(super) fn backoff_step(self) -> u32 {
        self.made.saturating_sub(1)
    }
}
