//! Rarely used shared cell fields. They are allocated on first use, and cost one word until then.
//!
//! The actor's turn and other threads access them through shared references. None of their locks is
//! on the message path.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use once_cell::race::OnceBox;

use super::{Base, Observation, SystemMessage};
use crate::actor::call::ask_log::AskLog;
use crate::actor::cell::WeakPlace;
use crate::actor::cell::deadlock::Waits;
use crate::actor::cell::progress::TickMarks;
use crate::actor::cell::services::{AnyActivationSlot, Owner, Tally};
use crate::actor::meter::Measure;
use crate::actor::metrics::{Clocked, MetricsLevel};
use crate::actor::path::ActorPath;
use crate::actor::refs::any::AnyRef;
use crate::actor::refs::target::Delegate;
use crate::actor::step::Gate;
use crate::base::panic::Contained;
use crate::base::sync::{LazyBox, Mutex};
use crate::base::time::Stamp;
use crate::dispatch::Prefetch;
use crate::supervision::{Failure, Strategy};

/// A lazily initialized pointer to [`SharedExtras`].
pub(super) struct LazyExtras(OnceBox<SharedExtras>);

impl LazyExtras {
    /// Allocates the extras eagerly only if the actor is named or timed.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn new(named: Option<ActorPath>, observation: Observation) -> Self {
        if named.is_none() && observation.metrics != MetricsLevel::Timing {
            return Self(OnceBox::new());
        }
        Self::filled(named, observation)
    }

    #[inline(never)]
    fn filled(named: Option<ActorPath>, observation: Observation) -> Self {
        let shared_extras = SharedExtras {
            named,
            spawned_at: Some(Stamp::now()),
            ..SharedExtras::default()
        };
        if observation.metrics == MetricsLevel::Timing {
            let colder = shared_extras.colder.get_or_init(Box::default);
            // A new `OnceBox` is empty, so this cannot fail.
            let _ = colder.clocked.set(Box::new(Clocked::new()));
        }
        let cell = OnceBox::new();
        // A new `OnceBox` is empty, so this cannot fail.
        let _ = cell.set(Box::new(shared_extras));
        Self(cell)
    }

    /// Returns the extras if they are allocated.
    pub(super) fn get(&self) -> Option<&SharedExtras> {
        self.0.get()
    }

    /// Returns the extras, allocating them on first use.
    pub(super) fn made(&self) -> &SharedExtras {
        self.0.get_or_init(Box::default)
    }
}

/// Rarely used fields that any thread may access.
#[derive(Default)]
pub(super) struct SharedExtras {
    /// The path of a named actor; those of others are computed.
    pub(super) named: Option<ActorPath>,
    family: OnceBox<Mutex<Family>>,
    /// Even rarer fields. `LazyBox` lets loom model races with their initialization.
    colder: LazyBox<Colder>,
    restarts: AtomicU32,
    failures: AtomicU32,
    /// The number of stashed messages. Only the owning turn writes it.
    pub(super) stashed: AtomicU32,
    /// The number of deferred messages. Only the owning turn writes it.
    pub(super) inside: AtomicU32,
    pub(super) spawned_at: Option<Stamp>,
}

/// Named actors have one each.
#[cfg(not(akt_loom))]
const _: () = assert!(
    size_of::<SharedExtras>() <= 56,
    "`SharedExtras` must fit its allocator size class"
);

#[derive(Default)]
struct Colder {
    coldest: OnceBox<Coldest>,
    /// The actor's wait-for edges. `LazyBox` lets loom model races with their initialization.
    asks: LazyBox<Mutex<Vec<Waits>>>,
    /// The slot through which weak references reach the cell.
    weak: OnceBox<Arc<WeakPlace>>,
    /// Handler timings, if enabled.
    clocked: OnceBox<Clocked>,
    /// It lasts until the handlers that may fail have replied.
    ask_log: OnceBox<Mutex<Weak<AskLog>>>,
    owner: std::sync::OnceLock<Arc<dyn Owner>>,
    #[cfg(feature = "cluster")]
    grant: std::sync::OnceLock<Arc<crate::actor::grant::Grant>>,
    /// The gate of a durable grain, for other threads. Only the owning turn changes it.
    gate: Mutex<Option<Weak<dyn Gate>>>,
}

/// The fields that no running grain has.
#[derive(Default)]
struct Coldest {
    /// The failure that terminated the actor. It is dropped with the cell.
    ended_by: OnceBox<Contained<Failure>>,
    /// Set for an activation of a reactivatable actor.
    activation_slot: std::sync::OnceLock<Weak<dyn AnyActivationSlot>>,
    tick_marks: TickMarks,
}

/// The children of one actor.
#[derive(Default)]
struct Family {
    /// Keyed by incarnation, which gives spawn order and fast removal among many children.
    children: BTreeMap<u64, AnyRef>,
    /// How many have left `children`, but have yet to notify their watchers.
    leaving: usize,
    strategy: Strategy,
    /// Whether the parent waits for the last one to end.
    awaited: bool,
    /// Set if the children are the routees of a pool.
    delegate: Option<Arc<dyn Delegate>>,
}

impl Family {
    fn have_all_ended(&self) -> bool {
        self.children.is_empty() && self.leaving == 0
    }
}

/// The action that a child's failure imposes on its siblings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Order {
    /// Restart after the same delay as the failed child, so that they restart together.
    Restart(Duration),
    Stop,
}

impl Base {
    /// The path that the actor was named by.
    pub(crate) fn named(&self) -> Option<&ActorPath> {
        self.shared_extras.get()?.named.as_ref()
    }

    #[inline]
    pub(crate) fn ask_log(&self) -> Option<Arc<AskLog>> {
        self.colder_if_any()?.ask_log.get()?.lock().upgrade()
    }

    /// Notes the actor's asks in the returned log, until each handler has dropped it.
    pub(crate) fn begin_ask_log(&self) -> Arc<AskLog> {
        let mut shared = self.colder().ask_log.get_or_init(Box::default).lock();
        let log = shared.upgrade().unwrap_or_default();
        *shared = Arc::downgrade(&log);
        log
    }

    fn coldest(&self) -> &Coldest {
        self.colder().coldest.get_or_init(Box::default)
    }

    fn coldest_if_any(&self) -> Option<&Coldest> {
        self.colder_if_any()?.coldest.get()
    }

    pub(super) fn tick_marks(&self) -> &TickMarks {
        &self.coldest().tick_marks
    }

    pub(super) fn tick_marks_if_any(&self) -> Option<&TickMarks> {
        Some(&self.coldest_if_any()?.tick_marks)
    }

    /// Returns the slot of a reactivatable actor.
    pub(crate) fn activation_slot(&self) -> Option<Arc<dyn AnyActivationSlot>> {
        self.coldest_if_any()?.activation_slot.get()?.upgrade()
    }

    pub(crate) fn set_activation_slot(&self, slot: Weak<dyn AnyActivationSlot>) {
        self.coldest().activation_slot.get_or_init(|| slot);
    }

    /// Returns the directory entry of a grain.
    #[inline]
    pub(crate) fn owner(&self) -> Option<&Arc<dyn Owner>> {
        self.colder_if_any()?.owner.get()
    }

    #[cfg(feature = "cluster")]
    #[inline]
    pub(crate) fn grant(&self) -> Option<&Arc<crate::actor::grant::Grant>> {
        self.colder_if_any()?.grant.get()
    }

    #[cfg(feature = "cluster")]
    pub(crate) fn set_grant(&self, grant: Arc<crate::actor::grant::Grant>) {
        self.colder().grant.get_or_init(|| grant);
    }

    /// Records that the application has told this actor to stop, so that it is not relocated.
    #[inline]
    pub(crate) fn note_stop_request(&self) {
        // Descendants share the grant, but do not own the name.
        #[cfg(feature = "cluster")]
        if let Some(grant) = self.grant().filter(|_| self.parent.is_none()) {
            // Only the first request matters.
            let _ = grant.stop_request.set(());
        }
    }

    /// Returns `true` if another node may be running this actor.
    #[inline]
    pub(crate) fn is_superseded(&self) -> bool {
        #[cfg(feature = "cluster")]
        if self.grant().is_some_and(|grant| !grant.lease.is_valid()) {
            self.owner().inspect(|owner| owner.mark_stale());
            return true;
        }
        self.owner().is_some_and(|owner| owner.is_stale())
    }

    /// Returns the path that logs show. That of a grain's activation would not identify the grain.
    pub(crate) fn log_path(&self) -> ActorPath {
        self.owner()
            .map_or_else(|| self.path(), |owner| owner.path())
    }

    pub(crate) fn set_owner(&self, owner: Arc<dyn Owner>) {
        self.colder().owner.get_or_init(|| owner);
    }

    /// Returns children whose termination the actor is waiting for: at most `limit` that may be
    /// waiting themselves, and the child `uid`.
    pub(super) fn awaited_children(&self, uid: u64, limit: usize) -> Vec<AnyRef> {
        let family = self.family_if_any().map(Mutex::lock);
        let Some(family) = family.filter(|family| family.awaited) else {
            return Vec::new();
        };
        let children = family.children.values().take(limit);
        let waiting = children.filter(|child| child.base().may_wait());
        family
            .children
            .get(&uid)
            .into_iter()
            .chain(waiting)
            .cloned()
            .collect()
    }

    fn may_wait(&self) -> bool {
        self.asks_if_any().is_some() || self.family_if_any().is_some()
    }

    fn family(&self) -> &Mutex<Family> {
        let shared_extras = self.shared_extras.made();
        shared_extras
            .family
            .get_or_init(|| Box::new(Mutex::new(Family::default())))
    }

    #[inline]
    pub(crate) fn delegate(&self) -> Option<Arc<dyn Delegate>> {
        // A supervisor has no remote methods, so the calls of other actors need not take the lock.
        if self.vtable().method_name.is_some() {
            return None;
        }
        self.family_if_any()?.lock().delegate.clone()
    }

    pub(crate) fn set_delegate(&self, delegate: Arc<dyn Delegate>) {
        self.family().lock().delegate = Some(delegate);
    }

    pub(crate) fn parent(&self) -> Option<&AnyRef> {
        self.parent.as_ref()
    }

    fn family_if_any(&self) -> Option<&Mutex<Family>> {
        self.shared_extras.get()?.family.get()
    }

    /// Returns the gate of a durable grain, unless that has ended.
    pub(super) fn grain_gate(&self) -> Option<Arc<dyn Gate>> {
        self.colder_if_any()?.gate.lock().as_ref()?.upgrade()
    }

    /// Does nothing unless the actor is a grain.
    pub(super) fn set_grain_gate(&self, gate: Option<&Arc<dyn Gate>>) {
        if self.owner().is_some() {
            *self.colder().gate.lock() = gate.map(Arc::downgrade);
        }
    }

    /// Returns the allocations behind the extras that a grain reads for each message.
    pub(super) fn scattered_parts(&self) -> [Prefetch; 3] {
        let owner = self.owner();
        let parts = [
            self.colder_if_any().map(Prefetch::of),
            owner.map(|owner| Prefetch::of(&**owner)),
            owner.map(|owner| Prefetch::of(owner.identity())),
        ];
        parts.map(Option::unwrap_or_default)
    }

    #[inline]
    pub(super) fn prefetch_extras(&self) {
        if let Some(extras) = self.shared_extras.get() {
            Prefetch::of(extras).start();
        }
    }

    fn colder(&self) -> &Colder {
        self.shared_extras.made().colder.get_or_init(Box::default)
    }

    fn colder_if_any(&self) -> Option<&Colder> {
        self.shared_extras.get()?.colder.get()
    }

    /// Handler timings, if enabled.
    pub(super) fn clocked(&self) -> Option<&Clocked> {
        self.colder_if_any()?.clocked.get()
    }

    /// The slot through which weak references reach the cell.
    pub(super) fn weak_place(&self) -> &Arc<WeakPlace> {
        self.colder().weak.get_or_init(Box::default)
    }

    /// Tells weak references that the cell is being freed.
    pub(super) fn forget_weak(&self) {
        if let Some(place) = self
            .colder_if_any()
            .and_then(|shared_extras| shared_extras.weak.get())
        {
            place.clear();
        }
    }

    /// The asks that the handlers of this actor wait for.
    pub(crate) fn asks(&self) -> &Mutex<Vec<Waits>> {
        let asks = &self.colder().asks;
        asks.get_or_init(|| Box::new(Mutex::new(Vec::new())))
    }

    /// [`Base::asks`], if it has ever waited for one.
    pub(crate) fn asks_if_any(&self) -> Option<&Mutex<Vec<Waits>>> {
        self.colder_if_any()?.asks.get()
    }

    /// Registers a child.
    pub(crate) fn add_child(&self, child: AnyRef) {
        let uid = child.uid();
        self.family().lock().children.insert(uid, child);
    }

    /// Returns `false` only if the actor has never had a child. It takes no lock.
    #[inline]
    pub(crate) fn has_had_children(&self) -> bool {
        self.family_if_any().is_some()
    }

    /// Returns the live children in spawn order.
    pub(crate) fn children(&self) -> Vec<AnyRef> {
        let Some(family) = self.family_if_any() else {
            return Vec::new();
        };
        family.lock().children.values().cloned().collect()
    }

    /// Returns up to `limit` children in spawn order, starting at the incarnation `uid`.
    #[cfg(feature = "metrics")]
    pub(crate) fn children_from(&self, uid: u64, limit: usize) -> Vec<AnyRef> {
        self.family_if_any().map_or_else(Vec::new, |family| {
            let family = family.lock();
            let children = family.children.range(uid..).take(limit);
            children.map(|(_, child)| child.clone()).collect()
        })
    }

    /// How many children have not ended.
    pub(crate) fn child_count(&self) -> usize {
        let family = self.family_if_any();
        family.map_or(0, |family| family.lock().children.len())
    }

    /// Whether a child has not ended. If so, the actor is woken when the last one has.
    pub(super) fn await_children(&self) -> bool {
        self.family_if_any().is_some_and(|family| {
            let mut family = family.lock();
            family.awaited = !family.have_all_ended();
            family.awaited
        })
    }

    /// Stops listing a child that is terminating. The actor still waits for it, until
    /// [`child_ended`](Self::child_ended).
    pub(crate) fn child_leaves(&self, uid: u64) {
        let mut family = self.family().lock();
        let child = family.children.remove(&uid);
        family.leaving += 1;
        drop(family);
        // Outside the lock: it may be the last reference.
        drop(child);
    }

    /// A child that has left has ended. True if the actor waited for that.
    pub(crate) fn child_ended(&self) -> bool {
        let mut family = self.family().lock();
        family.leaving -= 1;
        family.have_all_ended() && std::mem::take(&mut family.awaited)
    }

    /// Sets which siblings a child's failure affects.
    pub(crate) fn set_strategy(&self, strategy: Strategy) {
        self.family().lock().strategy = strategy;
    }

    /// Tells the siblings of the failed child `uid` what its failure means for them.
    pub(super) fn order_siblings(&self, uid: u64, order: Order) {
        let Some(family) = self.family_if_any() else {
            return;
        };
        let concerned: Vec<AnyRef> = {
            let family = family.lock();
            match family.strategy {
                Strategy::OneForOne => Vec::new(),
                Strategy::OneForAll => {
                    let others = family.children.iter().filter(|(other, _)| **other != uid);
                    others.map(|(_, child)| child.clone()).collect()
                }
                Strategy::RestForOne => {
                    let younger = family.children.range(uid.saturating_add(1)..);
                    younger.map(|(_, child)| child.clone()).collect()
                }
            }
        };
        for sibling in concerned {
            sibling.send_system(SystemMessage::Follow(order));
        }
    }

    /// The child `uid`, if it has not ended.
    pub(super) fn child(&self, uid: u64) -> Option<AnyRef> {
        let family = self.family_if_any()?.lock();
        family.children.get(&uid).cloned()
    }

    pub(super) fn count_restart(&self) {
        self.shared_extras
            .made()
            .restarts
            .fetch_add(1, Ordering::Relaxed);
        self.services().tally(self.uid, Tally::Restarted);
        self.count(Measure::ACTOR_RESTART);
    }

    /// How often the actor was restarted.
    pub(crate) fn restarts(&self) -> u32 {
        self.shared_extras.get().map_or(0, |shared_extras| {
            shared_extras.restarts.load(Ordering::Relaxed)
        })
    }

    pub(super) fn count_failure(&self) {
        self.shared_extras
            .made()
            .failures
            .fetch_add(1, Ordering::Relaxed);
        self.services().tally(self.uid, Tally::Failed);
        self.count(Measure::ACTOR_FAILURE);
    }

    /// How often the actor has failed.
    pub(crate) fn failures(&self) -> u32 {
        self.shared_extras.get().map_or(0, |shared_extras| {
            shared_extras.failures.load(Ordering::Relaxed)
        })
    }

    /// Records the failure that terminates the actor.
    pub(super) fn set_ended_by(&self, failure: Failure) {
        // An actor ends once.
        let _ = self
            .coldest()
            .ended_by
            .set(Box::new(Contained::new(failure)));
    }

    /// Returns the failure that terminated the actor, if any.
    pub(super) fn ended_by(&self) -> Option<Failure> {
        Some(Failure::clone(self.coldest_if_any()?.ended_by.get()?))
    }
}
