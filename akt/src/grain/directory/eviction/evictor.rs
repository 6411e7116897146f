//! The task that selects the grains to evict.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use tokio::sync::Notify;

use super::budget::Budget;
use super::memory::Monitor;
use super::queue::{Queue, Tick, Tracker, WeakEntry, upgrade};
use super::{Rules, Settings};
use crate::actor::AnyRef;
use crate::actor::cell::{EvictionOutcome, EvictionRequest, EvictionScope};
use crate::actor::meter::Measure;
use crate::base::limits::{GRAIN_EVICTION_BATCH, GRAIN_EVICTION_INTERVAL};
use crate::base::time::{self, Instant};
use crate::grain::directory::host::Host;
use crate::system::{ActorSystem, Eviction};

/// The length of a tick while no grain is activated and no limit is exceeded.
const QUIET_INTERVAL: Duration = Duration::from_secs(1);

/// The length of a tick while the node has no grain to evict.
const EMPTY_INTERVAL: Duration = Duration::from_secs(60);

/// How long an exempt grain is left alone, so that many of them do not keep the node busy.
const EXEMPT_RETRY: Duration = Duration::from_secs(10);

/// The minimum time between two purges of a queue.
const PURGE_INTERVAL: Duration = Duration::from_secs(1);

/// The limit that causes an eviction.
#[derive(Clone, Copy)]
enum Reason {
    MaxActive,
    Memory,
    Policy,
}

impl Reason {
    fn measure(self) -> Measure {
        match self {
            Self::MaxActive => Measure::GRAIN_EVICTION_FOR_LIMIT,
            Self::Memory => Measure::GRAIN_EVICTION_FOR_MEMORY,
            Self::Policy => Measure::GRAIN_EVICTION_FOR_POLICY,
        }
    }

    /// Returns the grains of a kind that this limit may evict.
    fn scope(self, rules: Rules) -> Option<EvictionScope> {
        match self {
            Self::MaxActive => Some(EvictionScope::All),
            Self::Memory | Self::Policy => rules.node_scope,
        }
    }
}

struct Clock {
    now: Tick,
    /// Grains that were last used before this tick have been idle for `min_idle`.
    recent: Tick,
    /// When each tick after `recent` began.
    starts: VecDeque<Instant>,
    min_idle: Duration,
}

impl Clock {
    fn advance(&mut self, instant: Instant) {
        self.now = self.now.next();
        self.starts.push_back(instant);
        let is_old = |start: &mut Instant| instant.duration_since(*start) >= self.min_idle;
        while self.starts.pop_front_if(is_old).is_some() {
            self.recent = self.recent.next();
        }
    }
}

/// An activation that was asked to stop, and has neither declined nor terminated.
struct Pending {
    entry: WeakEntry,
    activation: AnyRef,
    request: Arc<EvictionRequest>,
    reason: Reason,
}

/// A grain that declined as exempt.
struct Exempt {
    entry: WeakEntry,
    retry_at: Instant,
}

/// The entries of one kind. Each is in exactly one of `tracker`, `queue`, `pending` and `exempt`.
struct Kind {
    host: Arc<Host>,
    rules: Rules,
    tracker: Arc<Tracker>,
    queue: Queue,
    pending: Vec<Pending>,
    exempt: VecDeque<Exempt>,
    /// Where the running purge continues.
    purge_from: Option<Tick>,
    next_purge: Instant,
}

impl Kind {
    fn new(host: &Arc<Host>, wake: &Arc<Notify>) -> Self {
        let tracker = Arc::new(Tracker::new(Arc::clone(wake)));
        host.track(&tracker);
        Self {
            host: Arc::clone(host),
            rules: host.eviction_rules(),
            tracker,
            queue: Queue::default(),
            pending: Vec::new(),
            exempt: VecDeque::new(),
            purge_from: None,
            next_purge: time::now(),
        }
    }

    /// Returns the number of activations that remain if all pending evictions succeed.
    fn remaining(&self) -> usize {
        self.host.active().saturating_sub(self.pending.len())
    }

    /// Counts the completed evictions, and queues the entries that are still in use again.
    fn settle(&mut self, system: &ActorSystem, now: Tick, instant: Instant) {
        for pending in std::mem::take(&mut self.pending) {
            // Read before the outcome, which is final once the activation has terminated.
            let is_stopped = pending.activation.is_stopped();
            let outcome = pending.request.outcome();
            let entry = match outcome {
                None | Some(EvictionOutcome::Accepted) if !is_stopped => {
                    self.pending.push(pending);
                    continue;
                }
                Some(EvictionOutcome::Exempt) => {
                    self.exempt.push_back(Exempt {
                        entry: pending.entry,
                        retry_at: time::later(instant, EXEMPT_RETRY),
                    });
                    continue;
                }
                Some(EvictionOutcome::Accepted) => {
                    system.count(pending.reason.measure(), self.host.name(), 1);
                    pending.entry
                }
                None | Some(EvictionOutcome::Busy) => pending.entry,
            };
            // An evicted grain keeps its entry if a message arrived while it was stopping.
            if upgrade(&entry).is_some() {
                self.queue.push(now, entry);
            }
        }
        while let Some(exempt) = self.exempt.pop_front_if(|next| next.retry_at <= instant) {
            if let Some(entry) = upgrade(&exempt.entry) {
                self.queue.push(entry.last_use.get(now), exempt.entry);
            }
        }
    }

    /// Frees the entries of grains that stopped for other reasons, once they are a fifth of the
    /// queue. A weak reference keeps an entry's allocation.
    fn purge(&mut self, instant: Instant) {
        let active = self.host.active();
        let is_due = instant >= self.next_purge && self.queue.len() > active + active / 4;
        if is_due && self.purge_from.is_none() {
            self.purge_from = Some(Tick::default());
            self.next_purge = time::later(instant, PURGE_INTERVAL);
        }
        if let Some(from) = self.purge_from {
            self.purge_from = self.queue.purge(from, GRAIN_EVICTION_BATCH);
        }
    }

    /// Takes the first entry from the queue. Returns `true` if its grain was asked to stop.
    fn evict_first(&mut self, reason: Reason, scope: EvictionScope, now: Tick) -> bool {
        let Some(candidate) = self.queue.pop(now) else {
            return false;
        };
        let entry = Arc::downgrade(&candidate);
        if let Some(activation) = candidate.running()
            && let Some(request) = activation.request_eviction(scope)
        {
            self.pending.push(Pending {
                entry,
                activation,
                request,
                reason,
            });
            return true;
        }
        // A grain that is busy counts as used.
        self.queue.push(now, entry);
        false
    }
}

impl Drop for Kind {
    fn drop(&mut self) {
        self.tracker.close();
    }
}

/// Asks up to `excess` grains to stop, least recently used first across `kinds`.
fn evict(kinds: &mut [Kind], mut excess: usize, reason: Reason, clock: &Clock) {
    for _ in 0..GRAIN_EVICTION_BATCH {
        if excess == 0 {
            return;
        }
        let oldest = kinds
            .iter_mut()
            .filter(|kind| reason.scope(kind.rules).is_some())
            .filter(|kind| kind.queue.oldest().is_some_and(|tick| tick < clock.recent))
            .min_by_key(|kind| kind.queue.oldest());
        let Some(kind) = oldest else { return };
        if let Some(scope) = reason.scope(kind.rules)
            && kind.evict_first(reason, scope, clock.now)
        {
            excess -= 1;
        }
    }
}

/// Applies the system's [`Eviction`] to grains.
struct Policy {
    eviction: Eviction,
    next_sweep: Instant,
    /// The number of grains that the last sweep wants to keep, until it is reached.
    target: Option<usize>,
}

impl Policy {
    fn excess(&mut self, grains: usize, instant: Instant) -> usize {
        if instant >= self.next_sweep {
            self.next_sweep = time::later(instant, self.eviction.interval());
            self.target = Some(grains - self.eviction.excess(grains));
        }
        self.target = self.target.filter(|target| grains > *target);
        self.target.map_or(0, |target| grains - target)
    }
}

pub(in crate::grain) struct Evictor {
    system: ActorSystem,
    kinds: Vec<Kind>,
    clock: Clock,
    /// Notified by the first new entry of a kind in each tick.
    wake: Arc<Notify>,
    monitor: Option<Monitor>,
    budget: Budget,
    pressure: Arc<AtomicU32>,
    policy: Option<Policy>,
}

impl Evictor {
    /// Starts to track the kinds that have a limit, which must not have entries yet. Returns `None`
    /// if there are none.
    pub(in crate::grain) fn new<'a>(
        system: &ActorSystem,
        hosts: impl Iterator<Item = &'a Arc<Host>> + Clone,
        settings: Settings,
    ) -> Option<Self> {
        let is_evictable = |host: &Arc<Host>| host.eviction_rules().node_scope.is_some();
        let has_evictable = hosts.clone().any(is_evictable);
        let monitor = has_evictable.then(|| Monitor::new(settings.threshold));
        let monitor = monitor.flatten();
        let policy = Eviction::of(system).map(|eviction| Policy {
            eviction,
            next_sweep: time::later(time::now(), eviction.interval()),
            target: None,
        });
        let has_node_limit = monitor.is_some() || policy.is_some();
        let wake = Arc::new(Notify::new());
        let mut kinds = Vec::new();
        for host in hosts {
            if policy.is_some() && !is_evictable(host) {
                tracing::info!(
                    kind = host.name(),
                    "the eviction policy skips this grain kind; see `GrainKind::evictable`"
                );
            }
            if host.eviction_rules().max_active.is_some() || (has_node_limit && is_evictable(host))
            {
                kinds.push(Kind::new(host, &wake));
            }
        }
        (!kinds.is_empty()).then(|| Self {
            system: system.clone(),
            kinds,
            clock: Clock {
                now: Tick::default(),
                recent: Tick::default(),
                starts: VecDeque::new(),
                min_idle: settings.min_idle,
            },
            wake,
            monitor,
            budget: Budget::default(),
            pressure: settings.pressure,
            policy,
        })
    }

    pub(in crate::grain) async fn run(mut self) {
        loop {
            let has_work = self.tick();
            time::sleep(GRAIN_EVICTION_INTERVAL).await;
            if !has_work {
                time::within(self.quiet_time(), self.wake.notified()).await;
            }
        }
    }

    fn quiet_time(&self) -> Duration {
        // A new entry wakes the evictor. Until then, ticks only refresh the reported memory pressure.
        let is_empty = |kind: &Kind| kind.host.active() == 0 && kind.host.entries().is_empty();
        let needs_readings = self.monitor.is_some() && !time::is_virtual();
        let interval = if !needs_readings && self.kinds.iter().all(is_empty) {
            EMPTY_INTERVAL
        } else {
            QUIET_INTERVAL
        };
        let quiet = interval.saturating_sub(GRAIN_EVICTION_INTERVAL);
        self.policy.as_ref().map_or(quiet, |policy| {
            quiet.min(policy.next_sweep.saturating_duration_since(time::now()))
        })
    }

    /// Does a bounded amount of work without yielding, so that eviction keeps up on a runtime with
    /// many ready tasks. Returns `true` if the next tick has work too.
    fn tick(&mut self) -> bool {
        let instant = time::now();
        let previous = self.clock.now;
        self.clock.advance(instant);
        let now = self.clock.now;
        let mut has_excess = false;
        for kind in &mut self.kinds {
            kind.queue.extend(previous, kind.tracker.advance(now));
            kind.settle(&self.system, now, instant);
            kind.purge(instant);
            let max_active = kind.rules.max_active.unwrap_or(usize::MAX);
            let excess = kind.remaining().saturating_sub(max_active);
            has_excess |= excess > 0;
            let kinds = std::slice::from_mut(kind);
            evict(kinds, excess, Reason::MaxActive, &self.clock);
        }

        let excess = self.memory_excess(instant);
        has_excess |= excess > 0;
        evict(&mut self.kinds, excess, Reason::Memory, &self.clock);

        let grains = self.evictable_count();
        let policy = self.policy.as_mut();
        let excess = policy.map_or(0, |policy| policy.excess(grains, instant));
        has_excess |= excess > 0;
        evict(&mut self.kinds, excess, Reason::Policy, &self.clock);

        let is_unfinished = |kind: &Kind| !kind.pending.is_empty() || kind.purge_from.is_some();
        has_excess || self.kinds.iter().any(is_unfinished)
    }

    /// Returns the number of grains that count toward the node-wide limits.
    fn evictable_count(&self) -> usize {
        let kinds = self.kinds.iter();
        let evictable = kinds.filter(|kind| kind.rules.node_scope.is_some());
        evictable.map(Kind::remaining).sum()
    }

    fn memory_excess(&mut self, instant: Instant) -> usize {
        let Some(pressure) = self.monitor.as_mut().and_then(Monitor::pressure) else {
            return 0;
        };
        self.pressure.store(pressure, Ordering::Relaxed);
        let grains = self.evictable_count();
        let limit = self.budget.update(pressure, grains, instant);
        limit.map_or(0, |limit| grains.saturating_sub(limit))
    }
}
