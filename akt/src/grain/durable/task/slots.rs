//! Divides a task type's capacity among its keys.
//!
//! A running task cannot be preempted, and may never end. So a key that holds most of the capacity must
//! leave the rest free, even while no other key needs it.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::limit::LimitKey;

/// A key may run this many attempts for each slot that it leaves free.
const RUNNING_PER_FREE_SLOT: usize = 7;

/// How much of the capacity one key may take.
#[derive(Clone, Copy)]
pub(super) enum Share {
    All,
    /// Seven eighths, rounded up, of what the other keys do not use.
    Most,
}

impl Share {
    /// Returns `true` if a key with `running` attempts may take one of `free` slots.
    pub(super) fn allows(self, running: usize, free: usize) -> bool {
        match self {
            Self::All => free > 0,
            Self::Most => running < free.saturating_mul(RUNNING_PER_FREE_SLOT),
        }
    }
}

/// Enforces `Task::LIMIT` on this node.
pub(super) struct Slots {
    share: Share,
    state: Mutex<State>,
}

struct State {
    free: usize,
    /// Only the keys that hold a slot.
    held: BTreeMap<LimitKey, usize>,
    /// Oldest first. `TASK_EARLY_CLAIMS` limits those that still wait.
    waiters: VecDeque<Waiter>,
}

struct Waiter {
    key: LimitKey,
    sender: oneshot::Sender<Slot>,
}

/// The capacity of one attempt, which is free again when this is dropped.
pub(super) struct Slot {
    slots: Arc<Slots>,
    key: LimitKey,
}

impl State {
    fn has_room_for(&self, key: LimitKey, share: Share) -> bool {
        share.allows(self.held.get(&key).copied().unwrap_or(0), self.free)
    }
}

impl Slots {
    pub(super) fn new(limit: usize, share: Share) -> Arc<Self> {
        let state = Mutex::new(State {
            free: limit,
            held: BTreeMap::new(),
            waiters: VecDeque::new(),
        });
        Arc::new(Self { share, state })
    }

    pub(super) fn is_any_free(&self) -> bool {
        self.state.lock().free > 0
    }

    pub(super) fn has_room_for(&self, key: LimitKey) -> bool {
        self.state.lock().has_room_for(key, self.share)
    }

    /// Takes a slot if `key` is within `share`.
    pub(super) fn try_take(self: &Arc<Self>, key: LimitKey, share: Share) -> Option<Slot> {
        self.take_from(&mut self.state.lock(), key, share)
    }

    /// Waits for a slot. The callers that wait go before the type's queue.
    pub(super) async fn take(self: &Arc<Self>, key: LimitKey) -> Option<Slot> {
        let receiver = {
            let mut state = self.state.lock();
            if let Some(slot) = self.take_from(&mut state, key, self.share) {
                return Some(slot);
            }
            // All callers wait equally long, so those that gave up are the oldest.
            let has_given_up = |waiter: &mut Waiter| waiter.sender.is_closed();
            while state.waiters.pop_front_if(has_given_up).is_some() {}
            let (sender, receiver) = oneshot::channel();
            state.waiters.push_back(Waiter { key, sender });
            receiver
        };
        receiver.await.ok()
    }

    fn take_from(self: &Arc<Self>, state: &mut State, key: LimitKey, share: Share) -> Option<Slot> {
        if !state.has_room_for(key, share) {
            return None;
        }
        state.free -= 1;
        *state.held.entry(key).or_default() += 1;
        Some(Slot {
            slots: Arc::clone(self),
            key,
        })
    }
}

impl Slot {
    pub(super) fn key(&self) -> LimitKey {
        self.key
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let share = self.slots.share;
        let mut state = self.slots.state.lock();
        debug_assert!(
            state.held.contains_key(&self.key),
            "each slot counts toward the share of its key"
        );
        state.free += 1;
        if let Some(held) = state.held.get_mut(&self.key) {
            *held -= 1;
            if *held == 0 {
                state.held.remove(&self.key);
            }
        }

        let can_go =
            |waiter: &Waiter| !waiter.sender.is_closed() && state.has_room_for(waiter.key, share);
        let next = state.waiters.iter().position(can_go);
        let Some(waiter) = next.and_then(|index| state.waiters.remove(index)) else {
            return;
        };
        let slot = self.slots.take_from(&mut state, waiter.key, share);
        // Unlocked first, because the slot is dropped here if the waiter has just given up.
        drop(state);
        if let Some(slot) = slot {
            drop(waiter.sender.send(slot));
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    fn fill(slots: &Arc<Slots>, key: u8) -> Vec<Slot> {
        std::iter::from_fn(|| slots.try_take(LimitKey::of_grain(&[key]), slots.share)).collect()
    }

    #[test]
    fn each_key_leaves_an_eighth_of_what_it_finds() {
        for (limit, share, expected) in [
            (64, Share::Most, [56, 7, 1]),
            (20, Share::Most, [18, 2, 0]),
            (8, Share::Most, [7, 1, 0]),
            (7, Share::Most, [7, 0, 0]),
            (1, Share::Most, [1, 0, 0]),
            (64, Share::All, [64, 0, 0]),
        ] {
            let slots = Slots::new(limit, share);
            let taken = [0, 1, 2].map(|key| fill(&slots, key));
            assert_eq!(taken.each_ref().map(Vec::len), expected);
            drop(taken);
            let state = slots.state.lock();
            assert!(state.free == limit && state.held.is_empty());
        }
    }

    #[test]
    fn free_slot_goes_to_the_oldest_waiter_that_may_take_it() {
        let slots = Slots::new(8, Share::Most);
        let [mut greedy, other] = [0, 1].map(|key| fill(&slots, key));
        let mut waiters = [0, 2, 3].map(|key| slots.take(LimitKey::of_grain(&[key])).boxed());
        for waiter in &mut waiters {
            assert!(waiter.now_or_never().is_none());
        }
        let [mut over_its_share, gave_up, last] = waiters;
        drop((gave_up, other));
        assert!((&mut over_its_share).now_or_never().is_none());
        let granted = last.now_or_never().flatten();
        assert!(granted.is_some());

        greedy.pop();
        drop(over_its_share);
        assert_eq!(slots.state.lock().free, 1);
    }
}
