//! Decides which waiting task of a type starts next. It does no I/O, and reads no clock.
//!
//! Of the keys that are within their limits, the one with the fewest running attempts goes first, and
//! equal ones take turns. A key's first turn depends on the age of its oldest task, and its next one follows
//! all keys that already wait. Within a key, the oldest task goes first.
//!
//! The queue is a cache of the store. When it is full, it drops the newest tasks of the longest key, and
//! asks for a scan before it runs out of them.
//!
//! An attempt can begin long after it has left the queue, so it counts toward the rates from then until a
//! period after it has begun.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use super::limit::{LimitKey, Limits, TaskLimit};
use super::protocol::{Entry, Location};
use super::slots::Share;
use crate::base::identity::Identity;

/// After an overflow, a scan is needed once the tasks have shrunk by this factor.
const REFILL_FACTOR: usize = 4;

pub(super) struct Queue {
    limits: Limits,
    capacity: usize,
    waiting: BTreeMap<Position, Box<Entry>>,
    /// By the identity of the task's record.
    positions: BTreeMap<Identity, Position>,
    /// Only [`Self::update`] changes their counts, and keeps the two indexes current.
    keys: BTreeMap<LimitKey, Key>,
    ready: BTreeSet<Rank>,
    lengths: BTreeSet<Length>,
    total: Usage,
    /// The starts that count toward each of the two rates, oldest first.
    total_starts: VecDeque<Start>,
    key_starts: VecDeque<Start>,
    /// Numbers arrivals and turns.
    counter: u64,
    /// The latest `since` of all tasks so far.
    newest: u64,
    has_overflowed: bool,
    needs_scan: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    key: LimitKey,
    since: u64,
    arrival: u64,
}

#[derive(Clone, Copy, Default)]
struct Key {
    waiting: usize,
    usage: Usage,
    turn: Turn,
    has_had_turn: bool,
    /// If tasks were dropped, the length at which they must be read again.
    refill_at: Option<usize>,
}

/// A key's place among those with as many running attempts.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Turn {
    since: u64,
    arrival: u64,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    running: usize,
    turn: Turn,
    key: LimitKey,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Length {
    waiting: usize,
    turn: Turn,
    key: LimitKey,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct Usage {
    /// The attempts that hold capacity.
    running: usize,
    /// Those of them that have yet to begin.
    starting: usize,
    /// The attempts that have begun within the period.
    begun: usize,
}

impl Usage {
    fn is_below(self, limit: TaskLimit) -> bool {
        limit.running.is_none_or(|max| self.running < max)
            && limit
                .rate
                .is_none_or(|rate| self.starting + self.begun < rate.starts)
    }
}

struct Start {
    key: LimitKey,
    expires: Duration,
}

fn identity(location: &Location) -> Identity {
    Identity::of(&[&location.owner_key, &location.name])
}

impl Queue {
    pub(super) fn new(limits: Limits, capacity: usize) -> Self {
        Self {
            limits,
            capacity,
            waiting: BTreeMap::new(),
            positions: BTreeMap::new(),
            keys: BTreeMap::new(),
            ready: BTreeSet::new(),
            lengths: BTreeSet::new(),
            total: Usage::default(),
            total_starts: VecDeque::new(),
            key_starts: VecDeque::new(),
            counter: 0,
            newest: 0,
            has_overflowed: false,
            needs_scan: false,
        }
    }

    /// Forgets all attempts and starts, and the tasks that `is_kept` rejects. A scan must follow.
    pub(super) fn reset(&mut self, is_kept: &dyn Fn(&Entry) -> bool) {
        let old = std::mem::replace(self, Self::new(self.limits, self.capacity));
        for entry in old.waiting.into_values().filter(|entry| is_kept(entry)) {
            self.push(*entry);
        }
    }

    pub(super) fn len(&self) -> usize {
        self.waiting.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(super) fn take_scan_request(&mut self) -> bool {
        std::mem::take(&mut self.needs_scan)
    }

    /// Adds a task, or replaces the one with the same record. A task that is already here keeps its place.
    pub(super) fn push(&mut self, entry: Entry) {
        let record = identity(&entry.job.location);
        if let Some(position) = self.positions.get(&record).copied() {
            if let Some(old) = self.waiting.get_mut(&position)
                && old.job == entry.job
            {
                old.is_patient |= entry.is_patient;
                return;
            }
            self.take(position);
        }
        self.counter += 1;
        let position = Position {
            key: entry.limit_key,
            since: entry.since,
            arrival: self.counter,
        };
        if self.len() >= self.capacity && !self.drop_one_for(position) {
            return;
        }
        self.waiting.insert(position, Box::new(entry));
        self.positions.insert(record, position);
        debug_assert!(
            self.len() <= self.capacity,
            "a full queue drops a task for each new one"
        );
        debug_assert_eq!(
            self.positions.len(),
            self.len(),
            "a record waits in one place"
        );
        self.newest = self.newest.max(position.since);
        self.update(position.key, &|key| {
            key.waiting += 1;
            if !key.has_had_turn {
                key.turn.since = key.turn.since.min(position.since);
            }
        });
    }

    /// Returns `false` if the task to drop is the new one.
    fn drop_one_for(&mut self, new: Position) -> bool {
        let own = self.keys.get(&new.key).map_or(0, |key| key.waiting);
        let longer = self.lengths.last().filter(|longest| {
            // If each key has a single task, the newest of all is dropped.
            longest.waiting > own + 1 || (own == 0 && longest.turn.since > new.since)
        });
        let key = longer.map_or(new.key, |longest| longest.key);
        let newest = self.positions_of(key).next_back();
        let dropped = newest.filter(|newest| key != new.key || *newest > new);
        if let Some(position) = dropped {
            self.take(position);
        }
        self.has_overflowed = true;
        if let Some(key) = self.keys.get_mut(&key) {
            key.refill_at = Some(key.waiting / REFILL_FACTOR);
        }
        dropped.is_some()
    }

    pub(super) fn remove(&mut self, location: &Location) {
        if let Some(position) = self.positions.get(&identity(location)).copied() {
            self.take(position);
        }
    }

    /// Returns `true` if the limits allow some task to start.
    fn can_pop(&self) -> bool {
        !self.ready.is_empty() && self.total.is_below(self.limits.total)
    }

    /// Returns `true` if `key` is within its share of the cluster-wide limit, and of the hosts' `free` slots.
    pub(super) fn has_room_for(&self, key: LimitKey, share: Share, mut free: usize) -> bool {
        if let Some(limit) = self.limits.total.running {
            free = free.min(limit.saturating_sub(self.total.running));
        }
        let running = self.keys.get(&key).map_or(0, |key| key.usage.running);
        share.allows(running, free)
    }

    /// Returns the keys that have a task which their own limits allow to start, in the order of their turns.
    pub(super) fn ready_keys(&self) -> impl Iterator<Item = LimitKey> {
        self.ready.iter().map(|rank| rank.key)
    }

    /// Returns the task that is next, if any is allowed to start.
    pub(super) fn peek(&self) -> Option<&Entry> {
        if !self.can_pop() {
            return None;
        }
        let key = self.ready_keys().next()?;
        let oldest = self.positions_of(key).next()?;
        self.waiting.get(&oldest).map(Box::as_ref)
    }

    /// Removes the oldest task of a key that is ready. It counts toward the limits only after
    /// [`hold`](Self::hold).
    pub(super) fn pop(&mut self, key: LimitKey) -> Option<Entry> {
        let oldest = self.positions_of(key).next()?;
        debug_assert!(
            self.keys
                .get(&key)
                .is_some_and(|key| key.usage.is_below(self.limits.per_key)),
            "only a key within its limits has a turn"
        );
        self.counter += 1;
        let turn = self.last_turn();
        self.update(key, &|key| {
            key.turn = turn;
            key.has_had_turn = true;
        });
        self.take(oldest)
    }

    fn last_turn(&self) -> Turn {
        Turn {
            since: self.newest,
            arrival: self.counter,
        }
    }

    fn positions_of(&self, key: LimitKey) -> impl DoubleEndedIterator<Item = Position> {
        let bound = |value| Position {
            key,
            since: value,
            arrival: value,
        };
        let tasks = self.waiting.range(bound(0)..=bound(u64::MAX));
        tasks.map(|(position, _)| *position)
    }

    fn take(&mut self, position: Position) -> Option<Entry> {
        let entry = self.waiting.remove(&position)?;
        self.positions.remove(&identity(&entry.job.location));
        self.update(position.key, &|key| key.waiting -= 1);
        if self.len() <= self.capacity / REFILL_FACTOR {
            self.needs_scan |= std::mem::take(&mut self.has_overflowed);
        }
        Some(*entry)
    }

    /// Counts an attempt as starting. [`settle`](Self::settle) and [`release`](Self::release) must follow.
    pub(super) fn hold(&mut self, key: LimitKey) {
        self.count(key, &|usage| {
            usage.running += 1;
            usage.starting += 1;
        });
    }

    /// Notes that an attempt is no longer starting.
    pub(super) fn settle(&mut self, key: LimitKey) {
        self.count(key, &|usage| usage.starting -= 1);
    }

    pub(super) fn release(&mut self, key: LimitKey) {
        self.count(key, &|usage| usage.running -= 1);
    }

    /// Counts an attempt that has begun by `time` toward the rates.
    pub(super) fn add_start(&mut self, key: LimitKey, time: Duration) {
        let start = |period| Start {
            key,
            expires: time.saturating_add(period),
        };
        if let Some(rate) = self.limits.total.rate {
            self.total_starts.push_back(start(rate.period));
            self.total.begun += 1;
        }
        if let Some(rate) = self.limits.per_key.rate {
            self.key_starts.push_back(start(rate.period));
            self.update(key, &|key| key.usage.begun += 1);
        }
    }

    /// Forgets the starts whose period has passed, and returns when that of the next one does.
    pub(super) fn expire(&mut self, now: Duration) -> Option<Duration> {
        let is_over = |start: &mut Start| start.expires <= now;
        while self.total_starts.pop_front_if(is_over).is_some() {
            self.total.begun -= 1;
        }
        while let Some(start) = self.key_starts.pop_front_if(is_over) {
            self.update(start.key, &|key| key.usage.begun -= 1);
        }
        let oldest = [self.total_starts.front(), self.key_starts.front()];
        oldest
            .into_iter()
            .flatten()
            .map(|start| start.expires)
            .min()
    }

    fn count(&mut self, key: LimitKey, change: &dyn Fn(&mut Usage)) {
        change(&mut self.total);
        debug_assert!(
            self.total.starting <= self.total.running,
            "an attempt counts toward the rates until it has begun or was skipped"
        );
        self.update(key, &|key| change(&mut key.usage));
    }

    fn update(&mut self, key: LimitKey, change: &dyn Fn(&mut Key)) {
        let rank = |state: &Key| Rank {
            running: state.usage.running,
            turn: state.turn,
            key,
        };
        let length = |state: &Key| Length {
            waiting: state.waiting,
            turn: state.turn,
            key,
        };
        let turn = self.last_turn();
        let state = self.keys.entry(key).or_insert(Key {
            turn,
            ..Key::default()
        });
        self.ready.remove(&rank(state));
        self.lengths.remove(&length(state));
        change(state);
        self.needs_scan |= state.refill_at.take_if(|at| state.waiting <= *at).is_some();
        if state.waiting > 0 {
            self.lengths.insert(length(state));
            if state.usage.is_below(self.limits.per_key) {
                self.ready.insert(rank(state));
            }
        } else if state.usage == Usage::default() {
            self.keys.remove(&key);
        }
    }
}

#[cfg(test)]
mod tests;
