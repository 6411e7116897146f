//! The most recent message IDs that this node has delivered.

use std::collections::{HashSet, VecDeque};

pub(super) struct Window {
    capacity: usize,
    order: VecDeque<u128>,
    ids: HashSet<u128>,
}

impl Window {
    pub(super) fn new(capacity: usize) -> Self {
        Self {
            capacity,
            order: VecDeque::new(),
            ids: HashSet::new(),
        }
    }

    /// Returns `false` for a duplicate.
    pub(super) fn insert(&mut self, id: u128) -> bool {
        if !self.ids.insert(id) {
            return false;
        }
        self.order.push_back(id);
        if self.order.len() > self.capacity
            && let Some(oldest) = self.order.pop_front()
        {
            self.ids.remove(&oldest);
        }
        true
    }

    /// Undoes a recent insertion.
    pub(super) fn remove(&mut self, id: u128) {
        if let Some(index) = self.order.iter().rposition(|known| *known == id) {
            self.order.remove(index);
            self.ids.remove(&id);
        }
    }
}
