//! The most recent message IDs that this node has delivered.

use std::collections::{HashMap, VecDeque};

pub(super) struct Window {
    capacity: usize,
    order: VecDeque<u128>,
    /// The groups that each message was delivered to.
    ids: HashMap<u128, Vec<u64>>,
}

/// What an insertion added to the window.
pub(super) struct Insertion {
    id: u128,
    is_new_id: bool,
    pub(super) groups: Vec<u64>,
}

impl Window {
    pub(super) fn new(capacity: usize) -> Self {
        Self {
            capacity,
            order: VecDeque::new(),
            ids: HashMap::new(),
        }
    }

    /// Returns `None` if the ID is known for all of `groups`.
    pub(super) fn insert(&mut self, id: u128, groups: &[u64]) -> Option<Insertion> {
        let is_new_id = !self.ids.contains_key(&id);
        let known = self.ids.entry(id).or_default();
        let mut groups = groups.to_vec();
        groups.retain(|group| !known.contains(group));
        known.extend_from_slice(&groups);
        if is_new_id {
            self.order.push_back(id);
        }
        if self.order.len() > self.capacity
            && let Some(oldest) = self.order.pop_front()
        {
            self.ids.remove(&oldest);
        }
        (is_new_id || !groups.is_empty()).then_some(Insertion {
            id,
            is_new_id,
            groups,
        })
    }

    /// Undoes a recent insertion.
    pub(super) fn remove(&mut self, insertion: &Insertion) {
        let id = insertion.id;
        if insertion.is_new_id
            && let Some(index) = self.order.iter().rposition(|known| *known == id)
        {
            self.order.remove(index);
            self.ids.remove(&id);
        } else if let Some(known) = self.ids.get_mut(&id) {
            known.retain(|group| !insertion.groups.contains(group));
        }
    }
}
