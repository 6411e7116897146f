//! The most recent message IDs that this node has delivered.

use std::collections::{HashMap, VecDeque};

use xxhash_rust::xxh3::xxh3_128_with_seed;

use crate::base::identity::Identity;
use crate::pattern::topic::relay::Audience;
use crate::wire::stable_id;

/// The ID of a message on one topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct MessageId {
    /// Every release derives this, but two IDs can be chosen to have the same.
    pub(super) hash: u128,
    /// `None` if a release before 0.1.4 has published or relayed the message.
    pub(super) identity: Option<Identity>,
}

impl MessageId {
    pub(super) fn new(type_id: u64, topic: &str, id: &[u8]) -> Self {
        let parts = [&type_id.to_be_bytes(), topic.as_bytes(), id];
        Self {
            hash: xxh3_128_with_seed(id, type_id ^ stable_id(topic)),
            identity: Some(Identity::of(&parts)),
        }
    }
}

/// A message with the audiences in which a mailbox accepted it.
struct Delivered {
    identity: Option<Identity>,
    audiences: Vec<Audience>,
}

impl Delivered {
    /// `id` must have the same hash.
    fn is_same_as(&self, id: MessageId) -> bool {
        let identities = self.identity.zip(id.identity);
        identities.is_none_or(|(own, other)| own == other)
    }
}

pub(super) struct Window {
    capacity: usize,
    /// The hash of each message, oldest first.
    order: VecDeque<u128>,
    /// The messages with each hash, oldest first.
    messages: HashMap<u128, Vec<Delivered>>,
}

impl Window {
    pub(super) fn new(capacity: usize) -> Self {
        Self {
            capacity,
            order: VecDeque::new(),
            messages: HashMap::new(),
        }
    }

    pub(super) fn get(&self, id: MessageId) -> &[Audience] {
        let mut candidates = self.messages.get(&id.hash).into_iter().flatten();
        let known = candidates.find(|message| message.is_same_as(id));
        known.map_or(&[], |message| &message.audiences)
    }

    pub(super) fn insert(&mut self, id: MessageId, audience: Audience) {
        let messages = self.messages.entry(id.hash).or_default();
        if let Some(known) = messages.iter_mut().find(|message| message.is_same_as(id)) {
            if !known.audiences.contains(&audience) {
                known.audiences.push(audience);
            }
            return;
        }
        messages.reserve_exact(1);
        messages.push(Delivered {
            identity: id.identity,
            audiences: vec![audience],
        });
        self.order.push_back(id.hash);
        if self.order.len() > self.capacity
            && let Some(oldest) = self.order.pop_front()
            && let Some(messages) = self.messages.get_mut(&oldest)
        {
            messages.remove(0);
            if messages.is_empty() {
                self.messages.remove(&oldest);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Identity, MessageId, Window};

    fn id(identity: Option<u128>) -> MessageId {
        MessageId {
            hash: 7,
            identity: identity.map(Identity),
        }
    }

    #[test]
    fn messages_with_one_hash_are_the_same_unless_their_identities_differ() {
        for first in [None, Some(1)] {
            for retry in [None, Some(1), Some(2)] {
                let mut window = Window::new(2);
                window.insert(id(first), None);
                let is_new = first == Some(1) && retry == Some(2);
                assert_eq!(
                    window.get(id(retry)).is_empty(),
                    is_new,
                    "{first:?}, {retry:?}"
                );
            }
        }
    }

    #[test]
    fn messages_with_one_hash_leave_the_window_in_order() {
        let mut window = Window::new(2);
        for identity in 1..=3 {
            window.insert(id(Some(identity)), None);
        }
        let is_known = [1, 2, 3].map(|identity| !window.get(id(Some(identity))).is_empty());
        assert_eq!(is_known, [false, true, true]);
    }
}
