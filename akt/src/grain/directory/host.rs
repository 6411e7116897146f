//! The directory of one grain kind on this node: activation, passivation and held calls.
//!
//! The first message adds an entry. It is removed when it has no activation and no waiting
//! message. An entry's slot is locked before the directory, never after.

use std::any::Any;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use dashmap::DashMap;
use tokio::sync::Notify;

use crate::actor::admission::Admission;
use crate::actor::call::message_context::{MessageContext, Scope};
use crate::actor::call::origin::Origin;
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::cell::services::Owner;
use crate::actor::cell::{EvictionScope, HostedMessage, SystemMessage};
use crate::actor::meter::Measure;
use crate::actor::refs::target::Activations;
use crate::actor::{SendFault, SpawnError, StopKind, StopReason, WireName};
use crate::base::panic::catch;
use crate::base::thread_safe::thread_safe;
use crate::base::{is_simulated, limits};
use crate::cluster::control::Shard;
use crate::cluster::strict_kind;
use crate::grain::directory::activation::{Fault, Live, Parcel};
use crate::grain::directory::admission::Entrance;
use crate::grain::directory::backlog::{feed_marker, migration_failed};
use crate::grain::directory::entry::Entry;
use crate::grain::directory::eviction::{Rules, Tracker};
use crate::grain::directory::keep_alive::KeptKeys;
use crate::grain::directory::key_hash::KeyHashing;
use crate::grain::directory::refusal::Writers;
use crate::grain::directory::residents::Residents;
use crate::grain::directory::shedding::Refusals;
use crate::grain::directory::slot::{Activation, Aftermath};
use crate::grain::directory::vtable::{BoxedKey, KindVTable};
use crate::grain::handoff::{ViewEpoch, resolve};
use crate::grain::kind::Registration;
use crate::grain::live::Registry;
use crate::grain::migration::Carried;
use crate::grain::routing::router::Router;
use crate::grain::subscription::Subscriptions;
use crate::remote::hash_of;
use crate::supervision::Failure;
use crate::wire::{KeyBytes, KeyError, KindId};

/// Sweeps per idle timeout. An idle grain is passivated after 1 to 1.25 timeouts.
const SWEEPS_PER_IDLE: u32 = 8;

const MIN_SWEEP_INTERVAL: Duration = Duration::from_millis(10);

pub(in crate::grain) struct Host {
    pub(in crate::grain) router: Router,
    pub(in crate::grain) vtable: &'static KindVTable,
    pub(in crate::grain) name: WireName,
    /// `None` if this node only calls the kind.
    pub(in crate::grain) kind: Option<Arc<Registration>>,
    /// Set for a durable kind that this node hosts.
    pub(in crate::grain) admission: Option<Arc<Admission>>,
    pub(in crate::grain) writers: Writers,
    pub(in crate::grain) refusals: Refusals,
    entries: DashMap<KeyBytes, Arc<Entry>, KeyHashing>,
    insertions: AtomicU64,
    pub(in crate::grain) subscriptions: Subscriptions,
    pub(in crate::grain) residents: Residents,
    pub(in crate::grain) live: Registry,
    active: AtomicUsize,
    changed: Box<[Notify]>,
    /// For a stateless worker, the directories of each key's further activations.
    pub(in crate::grain) workers: Vec<Arc<Self>>,
    turn: AtomicUsize,
    singletons: Vec<KeyBytes>,
    /// Set if grains of this kind can be evicted.
    tracker: OnceLock<Arc<Tracker>>,
}

thread_safe! {
    Host {
        router, vtable, name, kind, admission, writers, refusals, entries, insertions,
        subscriptions, residents, live, active, changed, workers, turn, singletons, tracker,
    }
}

impl Host {
    pub(in crate::grain) fn new(
        router: Router,
        vtable: &'static KindVTable,
        kind: Option<Arc<Registration>>,
    ) -> Self {
        let count = kind.as_ref().map_or(0, |kind| kind.workers);
        let mut host = Self::single(router, vtable, kind);
        host.workers = (1..count)
            .map(|_| Arc::new(Self::single(host.router.clone(), vtable, host.kind.clone())))
            .collect();
        host
    }

    pub(in crate::grain) fn is_strict(&self) -> bool {
        self.kind.as_ref().is_some_and(|kind| kind.is_strict())
    }

    pub(in crate::grain) fn is_kept(&self, entry: &Entry) -> bool {
        self.kept().is_some_and(|listed| {
            let key = entry.bytes();
            listed.contains(key.as_slice()) || self.residents.is_kept(key.as_slice())
        })
    }

    pub(in crate::grain) fn is_stateless(&self) -> bool {
        self.kind.as_ref().is_some_and(|kind| kind.workers > 0)
    }

    /// Returns the directory for a call: the first whose activation is idle or absent, or else each in turn.
    pub(in crate::grain) fn select<'a>(self: &'a Arc<Self>, key: &KeyBytes) -> &'a Arc<Self> {
        if self.workers.is_empty() {
            return self;
        }
        let is_free = |host: &&Arc<Self>| {
            host.find(key)
                .is_none_or(|entry| entry.slot.active().is_some_and(|live| live.is_idle()))
        };
        let next = || {
            self.workers
                .get(self.turn.fetch_add(1, Ordering::Relaxed) % (self.workers.len() + 1))
        };
        std::iter::once(self)
            .chain(&self.workers)
            .find(is_free)
            .or_else(next)
            .unwrap_or(self)
    }

    fn single(
        router: Router,
        vtable: &'static KindVTable,
        kind: Option<Arc<Registration>>,
    ) -> Self {
        let singletons = kind
            .iter()
            .flat_map(|kind| &kind.singletons)
            .flatten()
            .cloned()
            .collect();
        let is_durable = kind.is_some() && vtable.is_durable;
        Self {
            refusals: Refusals::default(),
            admission: is_durable.then(|| router.system().admission()),
            writers: Writers::new(vtable),
            router,
            vtable,
            name: (vtable.name)(),
            kind,
            singletons,
            tracker: OnceLock::new(),
            workers: Vec::new(),
            turn: AtomicUsize::new(0),
            entries: DashMap::default(),
            insertions: AtomicU64::new(0),
            subscriptions: Subscriptions::default(),
            residents: Residents::default(),
            live: Registry::default(),
            active: AtomicUsize::new(0),
            changed: (0..=u8::MAX).map(|_| Notify::new()).collect(),
        }
    }

    /// Notified when an entry with this hash is removed or has capacity again.
    #[expect(
        clippy::indexing_slicing,
        reason = "there is one for each value of a byte"
    )]
    pub(in crate::grain) fn changed(&self, hash: u64) -> &Notify {
        &self.changed[usize::from(hash.to_le_bytes()[0])]
    }

    pub(in crate::grain) fn find(&self, bytes: &KeyBytes) -> Option<Arc<Entry>> {
        self.entries.get(bytes).map(|entry| Arc::clone(&entry))
    }

    /// Counts the entries that were ever added. A missing key stays missing until this changes.
    pub(in crate::grain) fn insertions(&self) -> u64 {
        self.insertions.load(Ordering::Acquire)
    }

    pub(in crate::grain) fn insert(
        self: &Arc<Self>,
        bytes: &KeyBytes,
        key: BoxedKey,
    ) -> Arc<Entry> {
        let hash = hash_of(self.name.kind_id(), bytes.as_slice());
        let entry = Arc::new(Entry::new(self, key, hash));
        if let Some(tracker) = self.tracker.get()
            && !self.singletons.contains(bytes)
        {
            tracker.add(&entry);
        }
        let locked = self.entries.entry(bytes.clone()).or_insert(entry);
        // Counted under the directory's lock: a caller that finds the entry sees the new count, and
        // one that sees the new count finds the entry.
        self.insertions.fetch_add(1, Ordering::Release);
        Arc::clone(&locked)
    }

    /// Records a use of the grain, for eviction.
    #[inline]
    pub(in crate::grain) fn touch(&self, entry: &Entry) {
        if let Some(tracker) = self.tracker.get() {
            tracker.touch(&entry.last_use);
        }
    }

    pub(in crate::grain) fn forget(&self, entry: &Entry) {
        debug_assert!(
            entry.activation().is_none(),
            "an entry is removed only when it has no activation"
        );
        if let Some(shard) = entry.shard.get() {
            *shard.lock() = None;
        }
        entry.report_unsent_timers(&entry.take_timers());
        self.entries
            .remove_if(&entry.bytes(), |_, found| std::ptr::eq(&**found, entry));
    }

    /// Runs under the slot's lock. A view change locks every slot after it is published, so it
    /// cannot miss an activation admitted by the previous view.
    pub(in crate::grain) fn activate(
        &self,
        entry: &Arc<Entry>,
        claimed: Option<ViewEpoch>,
        entrance: Entrance,
    ) -> Result<Live, Fault> {
        let generation = self.router.coordinator.admit(entry, claimed);
        let mut generation = generation.ok_or(Fault::Held)?;
        // A grain that has moved here has values already, which a refusal would lose.
        if let Some(migration) = self.kind.as_ref().and_then(|kind| kind.migration.as_ref())
            && !migration.admits_new_grain()
            && entry.is_new()
        {
            return Err(Fault::Held);
        }

        let mut grant = None;
        if self.is_strict() {
            let sessions = &self.router.coordinator.sessions;
            let mut own = entry.shard_lock().lock();
            // The shard's lock comes first, so that the fencing token never decreases.
            let lock = sessions
                .held(Shard::containing(entry.kind(), entry.hash))
                .or_else(|| own.clone().filter(|lock| lock.admits_grain()))
                .ok_or(Fault::Held)?;
            generation = 0;
            grant = Some(Arc::clone(&lock.grant));
            *own = Some(lock);
        }
        debug_assert!(
            entry.activation().is_none(),
            "an activation has ended before the next one starts"
        );
        debug_assert_eq!(
            grant.is_some(),
            entry.is_strict(),
            "a strict grain runs only under a lease"
        );
        self.enter(entry, claimed, entrance)?;
        // Counted first, because the activation can end on another worker before `spawn` returns.
        self.active.fetch_add(1, Ordering::Relaxed);
        let kind = self.kind.as_ref().ok_or(SendFault::NoSuchGrainKind);
        let live = kind.and_then(|kind| {
            // Messages that the factory sends must not inherit the caller's timeout, requester or origin.
            let context = MessageContext::current().map(MessageContext::handed_on);
            let _origin = Origin::Service.enter();
            let _scope = context.map(|context| Scope::enter(context.without_budget()));
            let grain = TimeBudget::scope(None, || self.create(kind, entry))?;
            entry.generation.store(generation, Ordering::Relaxed);
            entry.is_moving.store(false, Ordering::Relaxed);
            entry.is_claimed.store(false, Ordering::Relaxed);
            entry.is_passivating.store(false, Ordering::Relaxed);
            entry.stays_deleted.store(false, Ordering::Relaxed);
            let system = self.router.system();
            match (kind.spawn)(system, grain, Arc::clone(entry), grant, &kind.options) {
                Ok(actor) => {
                    if entry.state().is_some() {
                        actor.send_system(SystemMessage::Hosted(HostedMessage::AdoptTimers));
                    }
                    Ok(Live { actor })
                }
                Err(SpawnError::Stopping) => Err(SendFault::Stopped),
                Err(error) => Err(SendFault::GrainNotStarted(error.to_string().into())),
            }
        });
        self.count(Measure::GRAIN_ACTIVATION, live.is_ok());
        live.map_err(|fault| {
            self.active.fetch_sub(1, Ordering::Relaxed);
            drop(entry.admission.take_permit());
            if fault == SendFault::GrainMoving {
                return Fault::Held;
            }
            self.forget(entry);
            Fault::Send(fault)
        })
    }

    fn create(&self, kind: &Registration, entry: &Entry) -> Result<Box<dyn Any>, SendFault> {
        #[cfg(feature = "datacenter")]
        if let Some(links) = self.router.links() {
            links.sample_home(
                self.name.kind_id(),
                self.name.text,
                entry.bytes().as_slice(),
            );
        }
        if self.router.links().is_some()
            && let Some(home) = self
                .router
                .foreign_home(self.name.kind_id(), &entry.bytes())
        {
            return Err(SendFault::WrongDatacenter(home.into()));
        }
        // This node has no lease, so nothing would keep the lost node from running the grain too.
        let marker = strict_kind(entry.kind());
        if !kind.is_strict() && self.router.coordinator.view().lost_kinds.contains(&marker) {
            let why = "a node that hosts this kind as strict or as a singleton is down, and may still run it; \
                 register the kind the same way on every node, or restart this node if the kind is no longer strict";
            return Err(SendFault::GrainNotStarted(why.into()));
        }
        if entry.failed_starts.load(Ordering::Relaxed) >= limits::GRAIN_ACTIVATION_ATTEMPTS {
            let why = "each activation ended before it had handled a message";
            return Err(SendFault::GrainNotStarted(why.into()));
        }
        let created = catch(|| {
            let mut grain = (kind.factory)(entry.key.value());
            if let Some(migration) = &kind.migration {
                let checked = migration.check_names(&mut *grain);
                checked.map_err(|why| SendFault::GrainNotStarted(why.into()))?;
                // A successor has appeared since `activate` looked. The calls are held for its comparison.
                if !migration.note_grain(&mut *grain, || entry.key_bytes()) && entry.is_new() {
                    return Err(SendFault::GrainMoving);
                }
            }
            entry.set_carried(self.restore_fields(kind, entry, &mut *grain));
            Ok(grain)
        });
        created.unwrap_or_else(|payload| {
            let failure: Failure = Failure::from_panic(payload);
            Err(SendFault::GrainNotStarted(failure.to_string().into()))
        })
    }

    /// Sets the migrated fields that have arrived. Returns what the activation must carry to its next handoff.
    fn restore_fields(
        &self,
        kind: &Registration,
        entry: &Entry,
        grain: &mut dyn Any,
    ) -> Option<Carried> {
        let fields = entry.take_fields()?;
        let migration = kind.migration.as_ref()?;
        let remote = self.router.remote()?;
        let mut carried = Carried::default();
        if let Err(error) = remote.within(|| migration.restore(grain, &fields, &mut carried)) {
            migration_failed(entry, &error);
        }

        // A removed field's value is not carried, so a later field with its name starts from the factory's value.
        let mut kinds = self.router.coordinator.hosting.migrated.iter();
        if kinds.any(|it| it.name == self.name.text && it.has_removed_field) {
            carried.surplus = Vec::new();
        }
        (!carried.is_empty()).then_some(carried)
    }

    /// Gives the activation its next batch of waiting messages.
    pub(in crate::grain) fn feed(&self, entry: &Arc<Entry>) {
        if entry
            .slot
            .feed(limits::GRAIN_WAITING, |live| mark(entry, live))
        {
            self.changed(entry.hash).notify_waiters();
        }
    }

    pub(in crate::grain) fn refuse_left(&self, entry: &Entry, fault: &SendFault, parcel: Parcel) {
        self.router
            .refuse(self.vtable, entry.bytes().as_slice(), fault.clone(), parcel);
    }

    fn count(&self, measure: Measure, has_happened: bool) {
        if let Some(meter) = self.router.system().meter().filter(|_| has_happened) {
            meter.count(measure, self.name.text, 1);
        }
    }

    /// Handles the end of an activation.
    pub(in crate::grain) fn ended(&self, entry: &Arc<Entry>) {
        self.count(Measure::GRAIN_MOVE, entry.is_moving.load(Ordering::Relaxed));
        // It may have been stopped before its load.
        drop(entry.admission.take_permit());
        self.resume(entry, None, Entrance::ACCEPTED);
        self.residents.note_end(|| entry.bytes());
        let was_active = self.active.fetch_sub(1, Ordering::Relaxed);
        debug_assert!(was_active > 0, "an activation ends once");
    }

    /// Like [`advance`](Self::advance), but starts a handoff if the messages must be held.
    pub(in crate::grain) fn resume(
        &self,
        entry: &Arc<Entry>,
        claimed: Option<ViewEpoch>,
        entrance: Entrance,
    ) {
        if !self.advance(entry, claimed, entrance) {
            resolve(&self.router.coordinator, Arc::clone(entry));
        }
    }

    /// Activates an inactive entry if messages wait, and removes it otherwise. Returns `false` if
    /// the messages must be held for a handoff.
    pub(in crate::grain) fn advance(
        &self,
        entry: &Arc<Entry>,
        claimed: Option<ViewEpoch>,
        entrance: Entrance,
    ) -> bool {
        let mut is_queued = false;
        // Cleared under the slot's lock, because `spawn` may set it after a short activation has ended.
        let vacate = || *entry.current().lock() = None;
        let aftermath = entry.slot.ended(
            || {
                vacate();
                let activated = self.activate(entry, claimed, entrance);
                is_queued = matches!(activated, Err(Fault::Queued));
                activated
            },
            |live| mark(entry, live),
            || {
                vacate();
                self.forget(entry);
            },
        );
        self.changed(entry.hash).notify_waiters();
        match aftermath {
            Aftermath::Activated => entry.apply_deferred_stop(),
            Aftermath::Removed => {}
            Aftermath::Held => return is_queued,
            Aftermath::Stranded(fault, parcels) => {
                let fault = fault.into();
                for parcel in parcels {
                    self.refuse_left(entry, &fault, parcel);
                }
            }
        }
        true
    }

    /// Finds or creates the entry for a key that another node sent.
    pub(in crate::grain) fn entry_for(
        self: &Arc<Self>,
        key: &[u8],
    ) -> Result<Arc<Entry>, KeyError> {
        // Bytes that equal an entry's key are valid, so only a new key is decoded.
        if let Some(entry) = self.find(&KeyBytes::unchecked(key)) {
            return Ok(entry);
        }
        let key = (self.vtable.decode_key)(key)?;
        let bytes = key.encode()?;
        Ok(self
            .find(&bytes)
            .unwrap_or_else(|| self.insert(&bytes, key)))
    }

    pub(in crate::grain) fn entries(&self) -> Vec<Arc<Entry>> {
        let mut all: Vec<_> = self
            .entries
            .iter()
            .map(|entry| Arc::clone(&entry))
            .collect();
        if is_simulated() {
            all.sort_by_key(|entry| entry.hash);
        }
        all.extend(self.workers.iter().flat_map(|host| host.entries()));
        all
    }
}

/// Has [`Host::feed`] called when the activation has handled everything that is now in its mailbox.
fn mark(entry: &Arc<Entry>, live: &Live) {
    // This fails only if the activation has ended, and then its successor gets a new marker.
    drop(live.hand_over(Parcel::Call(feed_marker(entry))));
}

fn sweep_one(entry: &Entry) {
    let slot = &entry.slot;
    let quiet = slot.sweep();
    if quiet == 0 {
        return;
    }
    let Some(live) = slot.active() else {
        return;
    };
    if !live.is_idle() {
        // A suspended handler receives no messages, but the grain is in use.
        slot.touch();
    } else if quiet >= SWEEPS_PER_IDLE {
        // Only the activation knows of its pipes and streams. Its slot stays open unless it stops.
        live.actor.request_eviction(EvictionScope::Idle);
    }
}

impl Drop for Host {
    /// Breaks the reference cycles between entries and activations that never ended.
    fn drop(&mut self) {
        for entry in self.entries() {
            entry.slot.clear();
            *entry.current().lock() = None;
        }
    }
}

impl Host {
    /// Activates the singletons that this node owns.
    pub(in crate::grain) fn start_singletons(self: Arc<Self>) {
        for key in &self.singletons {
            let coordinator = &self.router.coordinator;
            let kind = self.name.kind_id();
            if self.find(key).is_none()
                && self.router.foreign_home(kind, key).is_none()
                && coordinator.view().is_joined
                && self.router.owner(kind, key.as_slice()) == Some(coordinator.me)
                && let Ok(entry) = self.entry_for(key.as_slice())
            {
                drop(self.offer_activation(&entry));
            }
        }
    }

    /// Activates a grain without calling it. This does nothing if another node owns it.
    pub(in crate::grain) fn start(self: Arc<Self>, key: &[u8]) {
        if let Ok(entry) = self.entry_for(key) {
            drop(self.offer_activation(&entry));
        }
    }

    /// Deactivates a grain on whichever nodes it runs.
    pub(in crate::grain) fn stop(&self, key: &[u8], how: StopKind) {
        let was_here = self.stop_here(key, how);
        if self.is_stateless() {
            self.router.stop_on_other_hosts(self.kind_id(), key, how);
        } else if !was_here {
            self.router.stop(self.kind_id(), key, how);
        }
    }

    /// Stops the grain's activations on this node. Returns `false` if it has no entry here.
    pub(in crate::grain) fn stop_here(&self, key: &[u8], how: StopKind) -> bool {
        // A passivated grain has no activation whose end would do this.
        if let Some(key) = self.vtable.canonical_key(key) {
            let reason = match how {
                StopKind::Kill => StopReason::Killed,
                StopKind::Stop | StopKind::Drain => StopReason::Stopped,
            };
            self.subscriptions.end(&key, reason);
        }
        let directories = std::iter::once(self).chain(self.workers.iter().map(|host| &**host));
        let mut was_here = false;
        for entry in directories.filter_map(|host| host.entry(key)) {
            entry.stop(how);
            was_here = true;
        }
        was_here
    }

    pub(in crate::grain) fn is_durable(&self) -> bool {
        self.vtable.is_durable
    }

    pub(in crate::grain) fn name(&self) -> &'static str {
        self.name.text
    }

    pub(in crate::grain) fn kind_id(&self) -> KindId {
        self.name.kind_id()
    }

    /// Returns `None` unless grains of this kind can be kept alive.
    pub(in crate::grain) fn kept(&self) -> Option<&KeptKeys> {
        self.kind.as_ref()?.kept.as_ref()
    }

    /// Returns the number of activations.
    pub(in crate::grain) fn active(&self) -> usize {
        self.active.load(Ordering::Relaxed)
            + self.workers.iter().map(|host| host.active()).sum::<usize>()
    }

    pub(in crate::grain) fn sweep_interval(&self) -> Duration {
        (self.vtable.idle_timeout / SWEEPS_PER_IDLE).max(MIN_SWEEP_INTERVAL)
    }

    pub(in crate::grain) fn eviction_rules(&self) -> Rules {
        self.kind.as_deref().map(Rules::of).unwrap_or_default()
    }

    /// Reports new entries and their use to `tracker` from now on.
    pub(in crate::grain) fn track(&self, tracker: &Arc<Tracker>) {
        self.tracker.get_or_init(|| Arc::clone(tracker));
        self.workers.iter().for_each(|host| host.track(tracker));
    }

    /// Passivates the grains that have been idle for too long.
    pub(in crate::grain) async fn sweep(&self) {
        for entry in self.entries() {
            tokio::task::consume_budget().await;
            let is_singleton =
                !self.singletons.is_empty() && self.singletons.contains(&entry.bytes());
            if !is_singleton && !self.is_kept(&entry) {
                sweep_one(&entry);
            }
        }
    }

    pub(in crate::grain) fn entry(&self, key: &[u8]) -> Option<Arc<Entry>> {
        self.find(&self.vtable.canonical_key(key)?)
    }

    /// Returns the encoding and the path of a key that is given as text.
    #[cfg(feature = "admin")]
    pub(in crate::grain) fn parse_key(
        &self,
        text: &str,
    ) -> Option<(KeyBytes, crate::actor::ActorPath)> {
        let key = (self.vtable.parse_key)(text)?;
        Some((key.encode().ok()?, key.path()))
    }
}
