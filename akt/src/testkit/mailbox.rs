//! The conformance check for implementations of [`Mailbox`].

use std::any::Any;
use std::collections::BTreeSet;

use crate::actor::{Mailbox, MailboxEntry, MessageArguments, MessageInfo, PushOutcome};
use crate::base::rng::Rng;

/// The number of steps in each phase of a check. Most steps of the first one push.
const STEPS: u64 = 4096;

/// A message for [`check`] to offer.
#[derive(Debug)]
pub struct Sample {
    method: &'static str,
    arguments: Vec<(&'static str, Box<dyn Any>)>,
    priority: u8,
}

impl Sample {
    /// Creates a call of this handler.
    #[must_use]
    pub fn new(method: &'static str) -> Self {
        Self {
            method,
            arguments: Vec::new(),
            priority: 0,
        }
    }

    /// Adds an argument.
    #[must_use]
    pub fn argument(mut self, name: &'static str, value: impl Any) -> Self {
        self.arguments.push((name, Box::new(value)));
        self
    }

    /// Sets the handler's priority.
    #[must_use]
    pub fn priority(mut self, priority: u8) -> Self {
        self.priority = priority;
        self
    }
}

impl MessageArguments for Sample {
    fn get(&self, name: &str) -> Option<&dyn Any> {
        let found = self.arguments.iter().find(|(own, _)| *own == name);
        found.map(|(_, value)| &**value)
    }
}

/// Fills and empties a new mailbox several times, with a fixed random sequence of `samples`.
///
/// It checks that each accepted entry is popped or dropped, that no other entry is, and that an
/// empty mailbox accepts some sample, also after it was full. It does not check the order.
///
/// # Panics
/// Panics if the mailbox breaks one of these rules, or panics itself.
#[track_caller]
pub fn check(mailbox: impl Mailbox, samples: &[Sample]) {
    assert!(!samples.is_empty(), "the check needs at least one sample");
    let mut model = Model {
        mailbox: Box::new(mailbox),
        accepted: BTreeSet::new(),
        next_entry: 0,
    };
    let mut rng = Rng::seeded(0);
    for pushes_in_eight in [7, 4, 1, 7] {
        let mut is_any_kept = false;
        for sample in samples {
            model.push(sample, None);
            is_any_kept |= !model.accepted.is_empty();
        }
        assert!(is_any_kept, "the mailbox is empty but accepts no sample");
        for _ in 0..STEPS {
            let chosen = samples.iter().min_by_key(|_| rng.next_u64());
            match chosen.filter(|_| rng.next_u64() % 8 < pushes_in_eight) {
                Some(sample) => model.push(sample, Some(rng.next_u64() % 4).filter(|uid| *uid > 0)),
                None => model.pop(),
            }
        }
        while !model.accepted.is_empty() {
            model.pop();
        }
        model.pop();
    }
}

/// A mailbox, and the entries that it should have.
struct Model {
    mailbox: Box<dyn Mailbox>,
    accepted: BTreeSet<u64>,
    next_entry: u64,
}

impl Model {
    #[track_caller]
    fn push(&mut self, sample: &Sample, sender: Option<u64>) {
        let entry = self.next_entry;
        self.next_entry += 1;
        let message = MessageInfo {
            method: sample.method,
            arguments: sample,
            priority: sample.priority,
            sender,
            backlog: self.accepted.len(),
        };
        let outcome = self.mailbox.push(MailboxEntry(entry), &message);
        if outcome != PushOutcome::Rejected {
            self.accepted.insert(entry);
        }
        if let PushOutcome::Dropped(dropped) = outcome {
            let is_known = self.accepted.remove(&dropped.0);
            assert!(is_known, "`push` dropped an entry that it had rejected");
        }
    }

    #[track_caller]
    fn pop(&mut self) {
        let waiting = self.accepted.len();
        match self.mailbox.pop() {
            Some(entry) => {
                let is_known = self.accepted.remove(&entry.0);
                assert!(is_known, "`pop` returned an entry that `push` had rejected");
            }
            None => assert!(
                waiting == 0,
                "`pop` returned nothing, but {waiting} accepted entries remain"
            ),
        }
    }
}
