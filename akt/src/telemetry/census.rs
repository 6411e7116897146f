//! Counts actors and their waiting messages by kind.
//!
//! Keeping these gauges current would slow down every send and spawn, so they come from a scan of
//! the actors. A scrape scans a small system itself. In a large one, it starts a scan on the
//! blocking pool and reports the previous result.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Once};
use std::time::Instant;

use parking_lot::Mutex;

use crate::actor::AnyRef;
use crate::actor::cell::SystemMessage;
use crate::base::limits::METRIC_INLINE_SCAN;
use crate::base::time;
use crate::dispatch::task;
use crate::system::ActorSystem;

/// The pause after a background scan, as a multiple of its duration. Limits scans to 5 % of a core.
const PAUSE_FACTOR: u32 = 19;

/// The actors of one kind.
#[derive(Clone, Copy, Default)]
pub(super) struct Population {
    pub(super) actors: usize,
    pub(super) suspended: usize,
    pub(super) queued: usize,
    pub(super) longest_queue: usize,
    pub(super) stashed: usize,
}

pub(super) type Populations = BTreeMap<&'static str, Population>;

pub(super) struct Census {
    started: Once,
    /// Whether the next scan must enable metrics on the actors again. The first pass can miss an
    /// actor whose spawn is in progress.
    needs_second_pass: AtomicBool,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    latest: Populations,
    is_scanning: bool,
    next_scan: Option<Instant>,
}

impl Default for Census {
    fn default() -> Self {
        Self {
            started: Once::new(),
            needs_second_pass: AtomicBool::new(false),
            state: Mutex::default(),
        }
    }
}

impl Census {
    /// Turns metrics on for all present and future actors.
    pub(super) fn start(&self, system: &ActorSystem) {
        self.started.call_once(|| {
            system.start_meter();
            system.for_each_actor(&mut observe);
            let is_late = system.stats().spawned > 0;
            self.needs_second_pass.store(is_late, Ordering::Relaxed);
        });
    }

    pub(super) fn read(self: &Arc<Self>, system: &ActorSystem) -> Populations {
        if system.stats().alive <= METRIC_INLINE_SCAN {
            self.scan(system);
            return self.state.lock().latest.clone();
        }
        let mut state = self.state.lock();
        let is_due = state.next_scan.is_none_or(|at| at <= time::cpu_now());
        if is_due && !std::mem::replace(&mut state.is_scanning, true) {
            let census = Arc::clone(self);
            let scanned = system.clone();
            task::spawn_blocking_on(system.runtime(), move || {
                let start = time::cpu_now();
                census.scan(&scanned);
                let mut state = census.state.lock();
                state.is_scanning = false;
                state.next_scan = Some(time::cpu_now() + time::cpu_since(start) * PAUSE_FACTOR);
            });
        }
        state.latest.clone()
    }

    fn scan(&self, system: &ActorSystem) {
        let is_second_pass = self.needs_second_pass.swap(false, Ordering::Relaxed);
        // Comparing addresses is much faster than comparing names.
        let mut types = BTreeMap::new();
        system.for_each_actor(&mut |actor| {
            if is_second_pass {
                observe(actor);
            }
            let base = actor.base();
            let (_, population) = types
                .entry(std::ptr::from_ref(base.vtable()))
                .or_insert_with(|| (actor.type_name(), Population::default()));
            let queued = actor.mailbox_len();
            Population::add(
                population,
                Population {
                    actors: 1,
                    suspended: base.is_suspended().into(),
                    queued,
                    longest_queue: queued,
                    stashed: base.stashed(),
                },
            );
        });
        // A kind without actors stays listed, so that its series drop to zero.
        let latest = &mut self.state.lock().latest;
        latest
            .values_mut()
            .for_each(|old| *old = Population::default());
        for (kind, population) in types.into_values() {
            latest.entry(kind).or_default().add(population);
        }
    }
}

impl Population {
    fn add(&mut self, other: Self) {
        self.actors += other.actors;
        self.suspended += other.suspended;
        self.queued += other.queued;
        self.longest_queue = self.longest_queue.max(other.longest_queue);
        self.stashed += other.stashed;
    }
}

fn observe(actor: &AnyRef) {
    actor.send_system(SystemMessage::Observe);
}
