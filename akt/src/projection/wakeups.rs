//! Wakes the live queries of an entity when it has new events.
//!
//! One task per system and kind reads the new events of all slices that have such queries, in one
//! store operation. So the number of idle queries does not affect the load on the store.
//!
//! The task passes on no data. A query still reads and checks its own events, so a needless wakeup
//! is harmless, and erasure and retention apply as they do to any read. No wakeup is lost:
//!
//! - A query subscribes before its first read, and clears its wakeup before each read.
//! - A slice's checkpoint moves only to a polled head, and only once the entities of all events up to
//!   there have been woken. Events that were deleted by then could not be delivered anyway.
//! - If the task cannot tell which entities have new events, it wakes all queries of the slice.
//! - A restore reassigns positions before the checkpoint. The task then finds a lower head, or another
//!   event at the checkpoint. If retention has left nothing to compare, it assumes a restore after
//!   any interruption of the polls.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

use super::heads::Heads;
use super::page::position;
use super::rewind::Mark;
use crate::base::limits::{STORE_BATCH_BYTES, STORE_PAGE};
use crate::dispatch::task::{self, TaskHandle};
use crate::persistence::journal::Journal;
use crate::persistence::store::{EntityId, Event, SliceRange, bounded};
use crate::system::ActorSystem;

/// With more new events than this in a slice, reading them would delay its queries.
const BACKLOG_MAX: u64 = STORE_PAGE as u64;

#[derive(Default)]
struct Watchers(Mutex<BTreeMap<&'static str, Weak<Watcher>>>);

struct Watcher {
    registry: Arc<Registry>,
    _task: TaskHandle,
}

#[derive(Default)]
struct Registry {
    /// By slice and entity key. No entry is empty.
    slices: Mutex<BTreeMap<u16, BTreeMap<Bytes, Subscribers>>>,
    slice_added: Notify,
}

#[derive(Default)]
struct Subscribers {
    sender: watch::Sender<()>,
    /// Unlike the channel's count of receivers, it changes only under the registry's lock.
    count: usize,
}

impl Registry {
    fn add(&self, entity: &EntityId) -> watch::Receiver<()> {
        let mut slices = self.slices.lock();
        let entities = slices.entry(entity.slice()).or_default();
        if entities.is_empty() {
            self.slice_added.notify_one();
        }
        let subscribers = entities.entry(entity.key.clone()).or_default();
        subscribers.count += 1;
        subscribers.sender.subscribe()
    }

    fn remove(&self, entity: &EntityId) {
        let mut slices = self.slices.lock();
        let entities = slices.entry(entity.slice()).or_default();
        debug_assert!(entities.contains_key(&entity.key), "unknown subscription");
        if let Entry::Occupied(mut subscribers) = entities.entry(entity.key.clone()) {
            subscribers.get_mut().count -= 1;
            if subscribers.get().count == 0 {
                subscribers.remove();
            }
        }
        if entities.is_empty() {
            slices.remove(&entity.slice());
        }
    }

    /// Wakes the queries of the entities that have `events`, or all of the slice if they are unknown.
    fn wake(&self, slice: u16, events: Option<&[Event]>) {
        let slices = self.slices.lock();
        let Some(entities) = slices.get(&slice) else {
            return;
        };
        let wake = |subscribers: &Subscribers| subscribers.sender.send_replace(());
        match events {
            Some(events) => events
                .iter()
                .filter_map(|event| entities.get(&event.entity.key))
                .for_each(wake),
            None => entities.values().for_each(wake),
        }
    }
}

/// A subscription to the events of one entity.
pub(super) struct Wakeups {
    entity: EntityId,
    receiver: watch::Receiver<()>,
    watcher: Arc<Watcher>,
}

impl Wakeups {
    pub(super) fn subscribe(system: &ActorSystem, kind: &'static str, entity: EntityId) -> Self {
        let watchers = system.extension_or(Watchers::default);
        let journal = Journal::of(system);
        let heads = Heads::subscribe_continuously(system, kind);
        let mut watchers = watchers.0.lock();
        let watcher = watchers.get(kind).and_then(Weak::upgrade);
        let watcher = watcher.unwrap_or_else(|| {
            let registry = Arc::new(Registry::default());
            let future = run(journal, kind, heads, Arc::clone(&registry));
            let _task = TaskHandle::new(&task::spawn_on(system.runtime(), future));
            Arc::new(Watcher { registry, _task })
        });
        watchers.insert(kind, Arc::downgrade(&watcher));
        Self {
            receiver: watcher.registry.add(&entity),
            entity,
            watcher,
        }
    }

    pub(super) fn clear(&mut self) {
        self.receiver.mark_unchanged();
    }

    /// Waits until the entity may have events that it lacked at the last [`clear`](Self::clear).
    pub(super) async fn wait(&mut self) {
        let result = self.receiver.changed().await;
        debug_assert!(result.is_ok(), "the sender outlives its subscriptions");
    }
}

impl Drop for Wakeups {
    fn drop(&mut self) {
        self.watcher.registry.remove(&self.entity);
    }
}

/// The position up to which the queries of a slice have been woken.
struct Checkpoint {
    position: u64,
    /// The event at that position, if it could be read.
    mark: Option<Mark>,
    /// [`Heads::interruptions`], from before the position was polled.
    interruptions: u64,
}

impl Checkpoint {
    /// Returns those of a slice's `events` that are new, or `None` if the store may have been restored.
    fn new_events<'a>(&self, events: &'a [Event], interruptions: u64) -> Option<&'a [Event]> {
        let (old, new) =
            events.split_at(events.partition_point(|event| event.position <= self.position));
        let is_continuous = match old.last() {
            Some(event) => self.mark == Some(Mark::of(event)),
            None => self.position == 0 || self.interruptions == interruptions,
        };
        is_continuous.then_some(new)
    }
}

/// The read of one slice whose head has changed.
struct Scan {
    slice: u16,
    head: u64,
    /// `None` if all queries are woken, and only the event at the head is needed.
    from: Option<Checkpoint>,
}

impl Scan {
    fn new(slice: u16, head: u64, from: Option<Checkpoint>) -> Self {
        let from = from.filter(|from| from.position < head && head - from.position <= BACKLOG_MAX);
        Self { slice, head, from }
    }

    fn range(&self) -> SliceRange {
        let first = self.from.as_ref().map_or(self.head, |from| from.position);
        // A state change deletes the one before it, so a busy entity's only event may always be past
        // the polled head.
        let beyond = if self.from.is_some() { BACKLOG_MAX } else { 0 };
        SliceRange {
            slice: self.slice,
            after: first.saturating_sub(1),
            to: self.head + beyond,
        }
    }
}

/// Returns the events by slice, or `None` unless they are complete up to the heads. The queries then
/// read for themselves, and handle any error.
async fn read(journal: &Journal, kind: &str, scans: &[Scan]) -> Option<BTreeMap<u16, Vec<Event>>> {
    let mut ranges: Vec<_> = scans.iter().map(Scan::range).collect();
    ranges.retain(|range| range.after < range.to);
    let mut slices = BTreeMap::<u16, Vec<Event>>::new();
    if ranges.is_empty() {
        return Some(slices);
    }
    // Keys and positions are not encrypted.
    let store = &journal.connect().await.ok()?.unencrypted;
    let events = async { store.slice_events(kind, &ranges, STORE_PAGE + 1).await };
    let mut bytes = 0;
    for event in bounded(events).await.ok()? {
        bytes += event.data.len();
        slices.entry(event.entity.slice()).or_default().push(event);
    }
    (bytes < STORE_BATCH_BYTES).then_some(slices)
}

async fn run(journal: Arc<Journal>, kind: &'static str, mut heads: Heads, registry: Arc<Registry>) {
    let mut checkpoints = BTreeMap::<u16, Checkpoint>::new();
    loop {
        let interruptions = heads.interruptions();
        let polled = heads.get();
        let watched: Vec<u16> = registry.slices.lock().keys().copied().collect();
        checkpoints.retain(|slice, _| watched.contains(slice));
        let mut scans = Vec::new();
        for slice in watched {
            let head = position(&polled, slice);
            if checkpoints.get(&slice).is_none_or(|at| at.position != head) {
                scans.push(Scan::new(slice, head, checkpoints.remove(&slice)));
            }
        }
        let mut found = read(&journal, kind, &scans).await;
        for Scan { slice, head, from } in scans {
            let from = from.filter(|_| found.is_some());
            let events = found.as_mut().and_then(|found| found.remove(&slice));
            let events = events.unwrap_or_default();
            let new = from.and_then(|from| from.new_events(&events, heads.interruptions()));
            registry.wake(slice, new);
            let last = events.iter().find(|event| event.position == head);
            let checkpoint = Checkpoint {
                position: head,
                mark: last.map(Mark::of),
                interruptions,
            };
            checkpoints.insert(slice, checkpoint);
        }
        tokio::select! {
            biased;
            () = heads.changed() => {}
            () = registry.slice_added.notified() => {}
        }
    }
}
