//! The registry of active schedules, indexed by ID and name.

use std::sync::Arc;

use dashmap::DashMap;
use dashmap::mapref::entry::Entry as Place;

use super::schedule::Entry;
use crate::base::sync::wide::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use crate::base::time::WallClock;
use crate::system::scheduler::ScheduleError;
use crate::system::scheduler::timing::Moment;

/// The schedules of one system.
pub(in crate::system) struct Schedules {
    pub(in crate::system) wall: Arc<WallClock>,
    /// The maximum number of schedules.
    most: usize,
    next: AtomicU64,
    count: AtomicUsize,
    closed: AtomicBool,
    all: DashMap<u64, Arc<Entry>>,
    names: DashMap<String, u64>,
}

impl Schedules {
    pub(in crate::system) fn new(wall: WallClock, most: usize) -> Self {
        Self {
            wall: Arc::new(wall),
            most,
            next: AtomicU64::new(1),
            count: AtomicUsize::new(0),
            closed: AtomicBool::new(false),
            all: DashMap::new(),
            names: DashMap::new(),
        }
    }

    /// Cancels all schedules and rejects new ones.
    pub(in crate::system) fn close(&self) {
        self.closed.store(true, Ordering::Release);
        for entry in self.every() {
            entry.end();
        }
    }

    pub(in crate::system) fn len(&self) -> usize {
        self.count.load(Ordering::Relaxed)
    }

    pub(super) fn is_closed(&self) -> bool {
        self.closed.load(Ordering::Acquire)
    }

    /// Reads the monotonic and wall clocks.
    pub(super) fn moment(&self) -> Moment {
        Moment::read(&self.wall)
    }

    /// Reserves capacity and the name for a new schedule, and returns its ID.
    pub(super) fn reserve(&self, name: Option<&str>) -> Result<u64, ScheduleError> {
        if self.is_closed() {
            return Err(ScheduleError::Stopping);
        }
        if self.count.fetch_add(1, Ordering::Relaxed) >= self.most {
            self.count.fetch_sub(1, Ordering::Relaxed);
            return Err(ScheduleError::TooMany(self.most));
        }
        let id = self.next.fetch_add(1, Ordering::Relaxed);
        let Some(name) = name else {
            return Ok(id);
        };
        // The name may be held by a schedule that has not yet detected that its target stopped.
        if let Some(owner) = self.find(name) {
            owner.end_if_stopped();
        }
        match self.names.entry(name.to_owned()) {
            Place::Vacant(place) => {
                place.insert(id);
                Ok(id)
            }
            Place::Occupied(_) => {
                self.count.fetch_sub(1, Ordering::Relaxed);
                Err(ScheduleError::NameTaken(name.to_owned()))
            }
        }
    }

    pub(super) fn insert(&self, entry: Arc<Entry>) {
        self.all.insert(entry.id, entry);
    }

    /// Removes a reserved schedule, whether or not it was inserted. Called once per schedule.
    pub(super) fn remove(&self, id: u64, name: Option<&str>) {
        if let Some(name) = name {
            self.names.remove_if(name, |_, owner| *owner == id);
        }
        self.count.fetch_sub(1, Ordering::Relaxed);
        let removed = self.all.remove(&id);
        // Drop outside the map's lock.
        drop(removed);
    }

    pub(super) fn find(&self, name: &str) -> Option<Arc<Entry>> {
        let id = *self.names.get(name)?;
        self.all.get(&id).map(|entry| Arc::clone(entry.value()))
    }

    /// Returns all schedules in start order, collected so that callers can end them without holding
    /// a map lock.
    pub(super) fn every(&self) -> Vec<Arc<Entry>> {
        let mut all: Vec<_> = self
            .all
            .iter()
            .map(|entry| Arc::clone(entry.value()))
            .collect();
        all.sort_by_key(|entry| entry.id);
        all
    }
}
