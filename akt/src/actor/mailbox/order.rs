//! Adds the runtime's guarantees to the order that a user's [`Mailbox`] chooses.

use std::collections::{BTreeMap, VecDeque};

use crate::actor::mailbox::custom::{
    Mailbox, MailboxEntry, MailboxFactory, MessageInfo, PushOutcome,
};
use crate::base::panic::{Contained, contain};

/// Orders the slots of a locked mailbox.
pub(super) struct CustomOrder {
    factory: MailboxFactory,
    /// Created by the first message, so that no user code runs in the middle of a spawn.
    mailbox: Option<Contained<Box<dyn Mailbox>>>,
    next_entry: u64,
    /// The slot of each entry that the mailbox has accepted.
    accepted: BTreeMap<u64, usize>,
    /// Timers, and the messages that the actor had already taken. They go before all others.
    first: VecDeque<usize>,
    /// Slots that follow all entries below a number, as a termination must.
    behind: VecDeque<(u64, usize)>,
}

/// [`PushOutcome`] with a slot for the entry.
pub(super) enum Placed {
    Accepted,
    Rejected,
    Dropped(usize),
}

impl CustomOrder {
    pub(super) fn new(factory: MailboxFactory) -> Self {
        Self {
            factory,
            mailbox: None,
            next_entry: 0,
            accepted: BTreeMap::new(),
            first: VecDeque::new(),
            behind: VecDeque::new(),
        }
    }

    pub(super) fn push(&mut self, slot: usize, message: &MessageInfo<'_>) -> Placed {
        let entry = self.next_entry;
        self.next_entry += 1;
        let mut outcome = PushOutcome::Rejected;
        contain(|| {
            let create = self.factory.0;
            let mailbox = self.mailbox.get_or_insert_with(|| Contained::new(create()));
            outcome = mailbox.push(MailboxEntry(entry), message);
        });
        let dropped = match outcome {
            PushOutcome::Rejected => return Placed::Rejected,
            PushOutcome::Accepted => None,
            PushOutcome::Dropped(MailboxEntry(dropped)) => Some(dropped),
        };
        self.accepted.insert(entry, slot);
        let dropped = dropped.and_then(|dropped| self.accepted.remove(&dropped));
        dropped.map_or(Placed::Accepted, Placed::Dropped)
    }

    pub(super) fn push_behind(&mut self, slot: usize) {
        self.behind.push_back((self.next_entry, slot));
    }

    pub(super) fn push_timer(&mut self, slot: usize) {
        self.first.push_back(slot);
    }

    /// Returns a dequeued slot to the very front.
    pub(super) fn take_back(&mut self, slot: usize) {
        self.first.push_front(slot);
    }

    pub(super) fn pop(&mut self) -> Option<usize> {
        if let Some(slot) = self.first.pop_front() {
            return Some(slot);
        }
        let oldest = self.accepted.keys().next().copied();
        let is_due = |(after, _): &mut (u64, usize)| oldest.is_none_or(|oldest| *after <= oldest);
        if let Some((_, slot)) = self.behind.pop_front_if(is_due) {
            return Some(slot);
        }
        let oldest = oldest?;
        let mut chosen = None;
        contain(|| {
            // An unknown entry was rejected, or already handled after a fault of the mailbox.
            let mut entries = std::iter::from_fn(|| self.mailbox.as_mut()?.pop());
            chosen = entries.find_map(|entry| self.accepted.remove(&entry.0));
        });
        chosen.or_else(|| self.accepted.remove(&oldest))
    }
}
