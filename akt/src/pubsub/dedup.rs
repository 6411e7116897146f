//! The most recent message IDs that this node has delivered.

use std::collections::{HashMap, VecDeque};

use crate::base::identity::Identity;
use crate::pattern::topic::relay::Audience;

/// The ID of a message on one topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct MessageId(pub(super) u128);

impl MessageId {
    pub(super) fn new(type_id: u64, topic: &str, id: &[u8]) -> Self {
        let Identity(identity) = Identity::of(&[&type_id.to_be_bytes(), topic.as_bytes(), id]);
        Self(identity)
    }
}

pub(super) struct Window {
    capacity: usize,
    /// Oldest first.
    order: VecDeque<MessageId>,
    /// The audiences in which a mailbox accepted each message.
    audiences: HashMap<MessageId, Vec<Audience>>,
}

impl Window {
    pub(super) fn new(capacity: usize) -> Self {
        Self {
            capacity,
            order: VecDeque::new(),
            audiences: HashMap::new(),
        }
    }

    pub(super) fn get(&self, id: MessageId) -> &[Audience] {
        self.audiences.get(&id).map_or(&[], Vec::as_slice)
    }

    pub(super) fn insert(&mut self, id: MessageId, audience: Audience) {
        if let Some(known) = self.audiences.get_mut(&id) {
            if !known.contains(&audience) {
                known.push(audience);
            }
            return;
        }

        self.audiences.insert(id, vec![audience]);
        self.order.push_back(id);
        if self.order.len() > self.capacity
            && let Some(oldest) = self.order.pop_front()
        {
            self.audiences.remove(&oldest);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{MessageId, Window};

    #[test]
    fn messages_leave_the_window_in_order() {
        let mut window = Window::new(2);
        for id in [1, 2, 2, 3] {
            window.insert(MessageId(id), None);
        }
        let audiences = [1, 2, 3].map(|id| window.get(MessageId(id)).len());
        assert_eq!(audiences, [0, 1, 1]);
    }
}
