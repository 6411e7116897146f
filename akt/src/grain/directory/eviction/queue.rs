//! Orders the entries of a kind by last use, without moving them on each call.
//!
//! An entry is queued under the tick in which it was created. If it turns out to have been used
//! since when it reaches the front, it is queued again under the tick of that use. So the order is
//! exact to a tick, and an entry is moved at most once per use.

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::actor::AnyRef;
use crate::grain::directory::entry::Entry;

/// A value of the evictor's clock.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Tick(u64);

impl Tick {
    pub(super) fn next(self) -> Self {
        Self(self.0 + 1)
    }

    #[expect(clippy::cast_possible_truncation, reason = "`LastUse::get` undoes it")]
    fn truncated(self) -> u32 {
        self.0 as u32
    }
}

/// The tick in which a grain last received a message, truncated to keep entries small.
#[derive(Default)]
pub(in crate::grain) struct LastUse(AtomicU32);

impl LastUse {
    pub(super) fn get(&self, now: Tick) -> Tick {
        let age = now.truncated().wrapping_sub(self.0.load(Ordering::Relaxed));
        Tick(now.0.saturating_sub(age.into()))
    }
}

impl Entry {
    /// Returns the activation, unless it is stopping, has a backlog or is kept alive.
    pub(super) fn running(&self) -> Option<AnyRef> {
        if self.host.upgrade()?.is_kept(self) {
            return None;
        }
        Some(self.slot.active()?.actor)
    }
}

pub(super) type WeakEntry = Weak<Entry>;

/// Returns the entry if it is still in its directory.
pub(super) fn upgrade(entry: &WeakEntry) -> Option<Arc<Entry>> {
    entry.upgrade().filter(|entry| !entry.is_removed())
}

/// Reports a kind's new entries and calls to the evictor.
pub(in crate::grain) struct Tracker {
    now: AtomicU32,
    /// The entries that were created in this tick. `None` once the evictor has stopped.
    created: Mutex<Option<Vec<WeakEntry>>>,
    wake: Arc<Notify>,
}

impl Tracker {
    pub(super) fn new(wake: Arc<Notify>) -> Self {
        Self {
            now: AtomicU32::new(0),
            created: Mutex::new(Some(Vec::new())),
            wake,
        }
    }

    #[inline]
    pub(in crate::grain) fn touch(&self, last_use: &LastUse) {
        let now = self.now.load(Ordering::Relaxed);
        last_use.0.store(now, Ordering::Relaxed);
    }

    pub(in crate::grain) fn add(&self, entry: &Arc<Entry>) {
        self.touch(&entry.last_use);
        if let Some(created) = &mut *self.created.lock() {
            created.push(Arc::downgrade(entry));
            if created.len() == 1 {
                self.wake.notify_one();
            }
        }
    }

    /// Starts the tick `now`, and returns the entries that were created before it.
    pub(super) fn advance(&self, now: Tick) -> Vec<WeakEntry> {
        let created = self.created.lock().as_mut().map(std::mem::take);
        self.now.store(now.truncated(), Ordering::Relaxed);
        created.unwrap_or_default()
    }

    pub(super) fn close(&self) {
        *self.created.lock() = None;
    }
}

/// Entries by the tick in which they were last known to be used.
#[derive(Default)]
pub(super) struct Queue {
    /// None of the lists is empty.
    by_tick: BTreeMap<Tick, VecDeque<WeakEntry>>,
    len: usize,
}

impl Queue {
    pub(super) fn len(&self) -> usize {
        self.len
    }

    pub(super) fn oldest(&self) -> Option<Tick> {
        self.by_tick.first_key_value().map(|(tick, _)| *tick)
    }

    pub(super) fn push(&mut self, tick: Tick, entry: WeakEntry) {
        self.by_tick.entry(tick).or_default().push_back(entry);
        self.len += 1;
    }

    pub(super) fn extend(&mut self, tick: Tick, entries: Vec<WeakEntry>) {
        if !entries.is_empty() {
            self.len += entries.len();
            self.by_tick.entry(tick).or_default().extend(entries);
        }
    }

    /// Removes the first entry. Returns it if it is the least recently used, and otherwise discards
    /// it or queues it again.
    pub(super) fn pop(&mut self, now: Tick) -> Option<Arc<Entry>> {
        debug_assert_eq!(
            self.by_tick.is_empty(),
            self.len == 0,
            "each entry is counted once"
        );
        let mut first = self.by_tick.first_entry()?;
        let queued_at = *first.key();
        debug_assert!(
            !first.get().is_empty(),
            "an empty list would hide the later entries"
        );
        let weak = first.get_mut().pop_front()?;
        if first.get().is_empty() {
            first.remove();
        }
        self.len -= 1;
        let entry = upgrade(&weak)?;
        let used_at = entry.last_use.get(now);
        if used_at > queued_at {
            self.push(used_at, weak);
            return None;
        }
        Some(entry)
    }

    /// Discards the removed entries among about `limit`, starting at the tick `from`. Returns where
    /// to continue, or `None` at the end.
    pub(super) fn purge(&mut self, mut from: Tick, limit: usize) -> Option<Tick> {
        let mut visited = 0;
        while visited < limit {
            let (&tick, entries) = self.by_tick.range_mut(from..).next()?;
            let before = entries.len();
            entries.retain(|entry| upgrade(entry).is_some());
            entries.shrink_to_fit();
            self.len -= before - entries.len();
            if entries.is_empty() {
                self.by_tick.remove(&tick);
            }
            visited += before;
            from = tick.next();
        }
        Some(from)
    }
}
