//! A [`Mailbox`] that computes each message's priority.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt;

use crate::actor::mailbox::custom::{Mailbox, MailboxEntry, MessageInfo, PushOutcome};

/// Delivers the message with the greatest computed priority first, and equal ones in order.
///
/// The priority is any ordered type. Wrap it in [`Reverse`] to get the least first, such as the
/// earliest deadline.
pub struct PriorityMailbox<P> {
    priority: fn(&MessageInfo<'_>) -> P,
    capacity: usize,
    entries: BTreeSet<(Reverse<P>, MailboxEntry)>,
}

impl<P> PriorityMailbox<P> {
    /// Creates an unbounded mailbox.
    #[must_use]
    pub fn new(priority: fn(&MessageInfo<'_>) -> P) -> Self {
        Self {
            priority,
            capacity: usize::MAX,
            entries: BTreeSet::new(),
        }
    }

    /// Rejects a message while this many are waiting. The least capacity is 1.
    #[must_use]
    pub fn capacity(mut self, capacity: usize) -> Self {
        self.capacity = capacity.max(1);
        self
    }
}

impl<P: Ord + Send + 'static> Mailbox for PriorityMailbox<P> {
    fn push(&mut self, entry: MailboxEntry, message: &MessageInfo<'_>) -> PushOutcome {
        if message.backlog() >= self.capacity {
            return PushOutcome::Rejected;
        }
        let priority = (self.priority)(message);
        self.entries.insert((Reverse(priority), entry));
        PushOutcome::Accepted
    }

    fn pop(&mut self) -> Option<MailboxEntry> {
        self.entries.pop_first().map(|(_, entry)| entry)
    }
}

impl<P> fmt::Debug for PriorityMailbox<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PriorityMailbox")
            .field("len", &self.entries.len())
            .finish_non_exhaustive()
    }
}
