//! The most recent message IDs that this node has delivered.

use std::collections::{HashMap, VecDeque};

use crate::pattern::topic::relay::Audience;

pub(super) struct Window {
    capacity: usize,
    order: VecDeque<u128>,
    /// The audiences in which a mailbox accepted each message.
    ids: HashMap<u128, Vec<Audience>>,
}

impl Window {
    pub(super) fn new(capacity: usize) -> Self {
        Self {
            capacity,
            order: VecDeque::new(),
            ids: HashMap::new(),
        }
    }

    pub(super) fn get(&self, id: u128) -> &[Audience] {
        self.ids.get(&id).map_or(&[], Vec::as_slice)
    }

    pub(super) fn insert(&mut self, id: u128, audience: Audience) {
        let known = self.ids.entry(id).or_default();
        if known.is_empty() {
            self.order.push_back(id);
        }
        if !known.contains(&audience) {
            known.push(audience);
        }
        if self.order.len() > self.capacity
            && let Some(oldest) = self.order.pop_front()
        {
            self.ids.remove(&oldest);
        }
    }
}
