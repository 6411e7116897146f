//! The bounded event buffer of one subscriber. Every lost event is reported. Locking and waking are
//! left to the caller.

use std::collections::VecDeque;
use std::sync::Arc;

/// The reason a subscription ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SubscriptionError {
    /// The system has shut down or been dropped.
    #[error("subscription closed: the system has shut down")]
    Closed,
    /// An event arrived while a lossless subscription was full. All earlier events have been
    /// received.
    #[error(
        "subscription overflowed (capacity {capacity}); read faster, raise the capacity, or use \
         `Subscribe::lagging`"
    )]
    Overflowed {
        /// The capacity of the subscription.
        capacity: usize,
    },
    /// The filter of a lossless subscription panicked, so an event was lost. All earlier events
    /// have been received.
    #[error("subscription filter panicked and an event was lost; fix the filter")]
    FilterPanicked,
}

/// What to do when an event arrives at a full buffer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Overflow {
    /// Drop the oldest event and count it as missed.
    DropOldest,
    /// Drop the new event and end the subscription.
    End,
}

/// The unread events of one reader.
#[derive(Debug)]
pub(super) struct Kept<E> {
    events: VecDeque<Arc<E>>,
    capacity: usize,
    overflow: Overflow,
    missed: u64,
    end: Option<SubscriptionError>,
}

impl<E> Kept<E> {
    pub(super) fn new(capacity: usize, overflow: Overflow) -> Self {
        Self {
            events: VecDeque::new(),
            capacity: capacity.max(1),
            overflow,
            missed: 0,
            end: None,
        }
    }

    /// Appends an event. Returns any evicted or rejected event, so that the caller can drop it
    /// outside the lock.
    pub(super) fn push(&mut self, event: Arc<E>) -> Option<Arc<E>> {
        if self.end.is_some() {
            return Some(event);
        }
        if self.events.len() < self.capacity {
            self.events.push_back(event);
            return None;
        }
        match self.overflow {
            Overflow::DropOldest => {
                self.missed = self.missed.saturating_add(1);
                let oldest = self.events.pop_front();
                self.events.push_back(event);
                oldest
            }
            Overflow::End => {
                self.end = Some(SubscriptionError::Overflowed {
                    capacity: self.capacity,
                });
                Some(event)
            }
        }
    }

    /// Records an event that was lost before reaching the buffer.
    pub(super) fn lose(&mut self) {
        match self.overflow {
            Overflow::DropOldest => self.missed = self.missed.saturating_add(1),
            Overflow::End => {
                self.end.get_or_insert(SubscriptionError::FilterPanicked);
            }
        }
    }

    /// Closes the buffer, preserving any earlier error.
    pub(super) fn close(&mut self) {
        self.end.get_or_insert(SubscriptionError::Closed);
    }

    /// Pops the oldest event. If the buffer is empty and has ended, returns the reason.
    pub(super) fn take(&mut self) -> Result<Option<Arc<E>>, SubscriptionError> {
        match (self.events.pop_front(), self.end) {
            (Some(event), _) => Ok(Some(event)),
            (None, Some(end)) => Err(end),
            (None, None) => Ok(None),
        }
    }

    pub(super) fn has_ended(&self) -> bool {
        self.end.is_some()
    }

    pub(super) fn missed(&self) -> u64 {
        self.missed
    }

    pub(super) fn len(&self) -> usize {
        self.events.len()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::{Kept, Overflow, SubscriptionError};

    fn filled(overflow: Overflow) -> Kept<u32> {
        let mut kept = Kept::new(2, overflow);
        for event in 1..=3 {
            kept.push(Arc::new(event));
        }
        kept
    }

    fn read(kept: &mut Kept<u32>) -> Vec<u32> {
        std::iter::from_fn(|| kept.take().ok().flatten())
            .map(|event| *event)
            .collect()
    }

    #[test]
    fn lagging_buffer_keeps_newest_and_counts_dropped() {
        let mut kept = filled(Overflow::DropOldest);
        assert_eq!(kept.push(Arc::new(4)), Some(Arc::new(2)), "displaced");
        kept.lose();
        assert_eq!((kept.len(), kept.missed()), (2, 3));
        assert_eq!(read(&mut kept), [3, 4]);
        assert_eq!(kept.take(), Ok(None));
        kept.close();
        assert_eq!(kept.take(), Err(SubscriptionError::Closed));
    }

    #[test]
    fn lossless_buffer_ends_after_retained_events() {
        let mut kept = filled(Overflow::End);
        assert!(kept.has_ended());
        kept.close();
        kept.lose();
        assert_eq!(kept.take(), Ok(Some(Arc::new(1))));
        assert_eq!(
            kept.push(Arc::new(4)),
            Some(Arc::new(4)),
            "no gap in what is read"
        );
        assert_eq!(read(&mut kept), [2]);
        let end = SubscriptionError::Overflowed { capacity: 2 };
        assert_eq!(kept.take(), Err(end));
        assert_eq!((kept.take(), kept.missed()), (Err(end), 0));
    }

    #[test]
    fn lossless_buffer_ends_when_filter_panics() {
        let mut kept = Kept::new(0, Overflow::End);
        kept.push(Arc::new(1));
        kept.lose();
        assert_eq!(read(&mut kept), [1], "a capacity of 0 is one of 1");
        assert_eq!(kept.take(), Err(SubscriptionError::FilterPanicked));
    }
}
