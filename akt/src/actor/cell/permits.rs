//! Returns the permits of a bounded mailbox in batches, to keep off the senders' cache line.

use super::Base;

/// The permits of dequeued messages that have not been returned yet.
pub(super) struct Permits {
    taken: u8,
    /// The number of permits that are returned at once, or 0 if the mailbox is unbounded.
    batch: u8,
}

impl Permits {
    #[inline]
    pub(super) fn new(batch: u8) -> Self {
        Self { taken: 0, batch }
    }

    /// Returns the permit of a dequeued message if the mailbox is bounded.
    #[inline]
    pub(super) fn of_dequeued(&self) -> Option<u64> {
        (self.batch > 0).then_some(0)
    }

    /// Adds the permit of one message, and returns the batch once it is full.
    #[inline]
    pub(super) fn release_one(&mut self, base: &Base) {
        if self.batch > 0 {
            self.taken += 1;
            if self.taken >= self.batch {
                self.flush(base);
            }
        }
    }

    /// Returns all permits that have been released so far.
    #[inline]
    pub(super) fn flush(&mut self, base: &Base) {
        let taken = self.taken;
        if taken == 0 {
            return;
        }
        self.taken = 0;
        if let Some(bound) = &base.bound {
            bound.give_back(taken.into());
        }
    }
}
