//! Per-system delivery state: the endpoint registry and the shutdown signal.
//!
//! The first delivery creates this system extension. A shutdown waits for the accepted messages
//! before it stops the actors. A later hook stops all delivery tasks, and waits for them to flush
//! their writes.

use std::any::{Any, TypeId};
use std::collections::HashMap;
use std::future::Future;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio::sync::watch;

use crate::base::time;
use crate::dispatch::task;
use crate::system::{ActorSystem, Backlog, Dropped, Phase, Queue};

/// Identifies an endpoint: whether the consumer is local, its UID, the producer name and the
/// message type.
pub(super) type Key = (bool, u64, Arc<str>, TypeId);

/// Ready when the system has shut down.
pub(super) type SystemEnd = Pin<Box<dyn Future<Output = ()> + Send>>;

/// The deliveries of one system.
pub(super) struct Hub {
    /// Delivery tasks run on the system's runtime, not the caller's.
    runtime: task::Handle,
    endpoints: Mutex<HashMap<Key, Box<dyn Any + Send>>>,
    ended: watch::Sender<bool>,
    /// Each task has a receiver of it.
    alive: watch::Sender<()>,
    hooked: AtomicBool,
    /// The highest session or incarnation number issued.
    newest: Mutex<u64>,
    /// One for each producer and work pool.
    backlogs: Mutex<Vec<Weak<dyn Backlog>>>,
    pub(super) dropped: Arc<Dropped>,
}

impl Hub {
    pub(super) fn of(system: &ActorSystem) -> Arc<Self> {
        let hub = system.extension_or(|| Self {
            runtime: system.runtime().clone(),
            endpoints: Mutex::new(HashMap::new()),
            ended: watch::Sender::new(false),
            alive: watch::Sender::new(()),
            hooked: AtomicBool::new(false),
            newest: Mutex::new(0),
            backlogs: Mutex::default(),
            dropped: Arc::clone(system.dropped()),
        });
        if !hub.hooked.swap(true, Ordering::AcqRel) {
            let draining = Arc::downgrade(&hub);
            system.drain_on_shutdown(move || {
                draining.upgrade().map_or_else(Vec::new, |hub| hub.queues())
            });
            let all = Arc::downgrade(&hub);
            let end = move || async move {
                if let Some(hub) = Weak::upgrade(&all) {
                    hub.ended.send_replace(true);
                    // Wait for every task to drop its receiver.
                    hub.alive.closed().await;
                }
            };
            let hooked = system.on_shutdown_of_part(Phase::FLUSH, "deliveries", end);
            if hooked.is_err() {
                hub.ended.send_replace(true);
            }
        }
        hub
    }

    /// Makes a shutdown wait for the accepted messages of a producer or a work pool.
    pub(super) fn drain_on_shutdown(&self, backlog: &Arc<impl Backlog + 'static>) {
        let mut backlogs = self.backlogs.lock();
        if backlogs.len() == backlogs.capacity() {
            backlogs.retain(|backlog| backlog.strong_count() > 0);
        }
        let backlog = Arc::downgrade(backlog);
        backlogs.push(backlog);
    }

    fn queues(&self) -> Vec<Queue> {
        let backlogs = self.backlogs.lock();
        let live = backlogs.iter().filter_map(Weak::upgrade);
        live.map(Queue::Other).collect()
    }

    /// Starts a task of a delivery.
    pub(super) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let alive = self.alive.subscribe();
        task::spawn_on(&self.runtime, async move {
            task.await;
            drop(alive);
        });
    }

    pub(super) fn has_ended(&self) -> bool {
        *self.ended.borrow()
    }

    /// Ready when the system has shut down.
    pub(super) fn end(&self) -> SystemEnd {
        let mut ended = self.ended.subscribe();
        Box::pin(async move {
            // An error means that the hub was dropped, which also counts as shutdown.
            let _ = ended.wait_for(|ended| *ended).await;
        })
    }

    /// Returns a strictly increasing number. It follows the wall clock, so it also exceeds the
    /// numbers of earlier systems unless the clock was set back.
    pub(super) fn next_number(&self) -> u64 {
        let mut newest = self.newest.lock();
        *newest = newest.saturating_add(1).max(time::unix_millis());
        *newest
    }

    /// Returns the endpoint for `key` if it is open, or creates one with `make`.
    pub(super) fn endpoint<T: Clone + Send + 'static>(
        &self,
        key: &Key,
        open: impl FnOnce(&T) -> bool,
        make: impl FnOnce() -> T,
    ) -> T {
        let mut endpoints = self.endpoints.lock();
        let known = endpoints.get(key).and_then(|any| any.downcast_ref::<T>());
        if let Some(known) = known.filter(|known| open(known)) {
            return known.clone();
        }
        let made = make();
        let old = endpoints.insert(key.clone(), Box::new(made.clone()));
        drop(endpoints);
        drop(old);
        made
    }

    /// Removes the endpoint for `key` if it matches the predicate.
    pub(super) fn forget<T: 'static>(&self, key: &Key, is: impl FnOnce(&T) -> bool) {
        let mut endpoints = self.endpoints.lock();
        let known = endpoints.get(key).and_then(|any| any.downcast_ref::<T>());
        if known.is_some_and(is) {
            let old = endpoints.remove(key);
            drop(endpoints);
            drop(old);
        }
    }
}
