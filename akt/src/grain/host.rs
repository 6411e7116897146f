//! The directory of one grain kind on this node: activation, passivation and held calls.
//!
//! The first message adds an entry. It is removed when it has no activation and no waiting
//! message. An entry's slot is locked before the directory, never after.

use std::any::Any;
use std::pin::pin;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use dashmap::DashMap;
use futures_util::future::BoxFuture;
use tokio::sync::Notify;

use crate::actor::admission::Admission;
use crate::actor::call::message_context::{carry, uncarry};
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::cell::services::Owner;
use crate::actor::meter::Measure;
use crate::actor::protocol::facet::method_name;
use crate::actor::refs::target::Activations;
use crate::actor::{CallInfo, InboundCall, SendFault, StopKind, StopReason, Unsent};
use crate::base::panic::catch;
use crate::base::{is_simulated, limits};
use crate::cluster::control::Shard;
use crate::grain::activation::{Fault, Live, Parcel};
use crate::grain::admission::{Entrance, attach};
use crate::grain::backlog::{feed_marker, migration_failed};
use crate::grain::entry::Entry;
use crate::grain::eviction::{Rules, Tracker};
use crate::grain::handoff::{AnyEntry, ViewEpoch, resolve};
use crate::grain::inbound::CachedEntry;
use crate::grain::keep_alive::KeptKeys;
use crate::grain::kind::GrainKind;
use crate::grain::router::Router;
use crate::grain::slot::{Activation, Aftermath, Taken};
use crate::grain::spec::{Grain, Shown, kind_of};
use crate::grain::subscription::Subscriptions;
#[cfg(feature = "persistence")]
use crate::persistence::data::KindTypes;
use crate::remote::{LocalGrain, ReturnedCall, hash_of};
use crate::supervision::Failure;
use crate::wire::{KeyBytes, KeyError, KindId};

/// Sweeps per idle timeout. An idle grain is passivated after 1 to 1.25 timeouts.
const SWEEPS_PER_IDLE: u32 = 8;

const MIN_SWEEP_INTERVAL: Duration = Duration::from_millis(10);

/// A [`Host`] with its type erased.
pub(super) trait AnyHost: Any + Send + Sync {
    fn name(&self) -> &'static str;

    fn kind_id(&self) -> KindId;

    fn router(&self) -> &Router;

    fn subscriptions(&self) -> &Subscriptions;

    /// Returns `None` unless grains of this kind can be kept alive.
    fn kept(&self) -> Option<&KeptKeys>;

    #[cfg(feature = "persistence")]
    fn is_durable(&self) -> bool;

    /// Returns `None` unless the kind is durable.
    #[cfg(feature = "persistence")]
    fn stored_types(&self) -> Option<Arc<dyn KindTypes>>;

    /// Returns the number of activations.
    fn active(&self) -> usize;

    fn sweep_interval(&self) -> Duration;

    fn eviction_rules(&self) -> Rules;

    /// Reports new entries and their use to `tracker` from now on.
    fn track(&self, tracker: &Arc<Tracker>);

    /// Activates the singletons that this node owns.
    fn start_singletons(self: Arc<Self>);

    /// Activates a grain without calling it. This does nothing if another node owns it.
    fn start(self: Arc<Self>, key: &[u8]);

    /// Deactivates a grain on whichever nodes it runs.
    fn stop(&self, key: &[u8], how: StopKind);

    /// Stops the grain's activations on this node. Returns `false` if it has no entry here.
    fn stop_here(&self, key: &[u8], how: StopKind) -> bool;

    /// Passivates the grains that have been idle for too long.
    fn sweep(&self) -> BoxFuture<'_, ()>;

    fn entries(&self) -> Vec<Arc<dyn AnyEntry>>;

    fn entry(&self, key: &[u8]) -> Option<Arc<dyn AnyEntry>>;

    /// Returns the encoding and the path of a key that is given as text.
    #[cfg(feature = "admin")]
    fn parse_key(&self, text: &str) -> Option<(KeyBytes, crate::actor::ActorPath)>;

    /// Returns `false` if the call comes from outside the cluster, and the policy refuses it.
    fn permits(&self, key: &[u8], call: &InboundCall) -> bool;

    /// Accepts a serialized call, or returns it if the mailbox reports backpressure.
    fn receive(self: Arc<Self>, key: &[u8], call: InboundCall) -> Option<InboundCall>;

    /// Returns the grain's entry, unless the kind is stateless, and so has one chosen for each call.
    fn local_grain(self: Arc<Self>, key: &[u8]) -> Option<Box<dyn LocalGrain>>;

    /// Accepts a migrating grain's state, and activates the grain once it is claimed.
    fn receive_state(self: Arc<Self>, key: &[u8], state: Bytes);
}

/// A message that was not accepted, and the reason.
pub(super) type Refused<P> = (SendFault, Parcel<P>);

pub(super) struct Host<G: Grain> {
    pub(super) router: Router,
    /// `None` if this node only calls the kind.
    pub(super) kind: Option<Arc<GrainKind<G>>>,
    /// Set for a durable kind that this node hosts.
    pub(super) admission: Option<Arc<Admission>>,
    entries: DashMap<KeyBytes, Arc<Entry<G>>>,
    insertions: AtomicU64,
    pub(super) subscriptions: Subscriptions,
    active: AtomicUsize,
    changed: Box<[Notify]>,
    /// For a stateless worker, the directories of each key's further activations.
    workers: Vec<Arc<Self>>,
    turn: AtomicUsize,
    singletons: Vec<KeyBytes>,
    /// Set if grains of this kind can be evicted.
    tracker: OnceLock<Arc<Tracker>>,
}

impl<G: Grain> Host<G> {
    pub(super) fn new(router: Router, kind: Option<GrainKind<G>>) -> Self {
        let count = kind.as_ref().map_or(0, |kind| kind.workers);
        let mut host = Self::single(router, kind.map(Arc::new));
        host.workers = (1..count)
            .map(|_| Arc::new(Self::single(host.router.clone(), host.kind.clone())))
            .collect();
        host
    }

    pub(super) fn is_strict(&self) -> bool {
        self.kind.as_ref().is_some_and(|kind| kind.is_strict())
    }

    pub(super) fn is_kept(&self, entry: &Entry<G>) -> bool {
        (self.kept()).is_some_and(|kept| kept.contains(entry.bytes().as_slice()))
    }

    pub(super) fn is_stateless(&self) -> bool {
        self.kind.as_ref().is_some_and(|kind| kind.workers > 0)
    }

    /// Returns the directory for a call: the first whose activation is idle or absent, or else each in turn.
    pub(super) fn select<'a>(self: &'a Arc<Self>, key: &KeyBytes) -> &'a Arc<Self> {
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

    fn single(router: Router, kind: Option<Arc<GrainKind<G>>>) -> Self {
        let singletons = kind
            .iter()
            .flat_map(|kind| &kind.singletons)
            .flat_map(KeyBytes::of)
            .collect();
        let is_durable = kind.is_some() && G::DURABILITY.is_some();
        Self {
            admission: is_durable.then(|| router.system().admission()),
            router,
            kind,
            singletons,
            tracker: OnceLock::new(),
            workers: Vec::new(),
            turn: AtomicUsize::new(0),
            entries: DashMap::new(),
            insertions: AtomicU64::new(0),
            subscriptions: Subscriptions::default(),
            active: AtomicUsize::new(0),
            changed: (0..=u8::MAX).map(|_| Notify::new()).collect(),
        }
    }

    /// Notified when an entry with this hash is removed or has capacity again.
    #[expect(
        clippy::indexing_slicing,
        reason = "there is one for each value of a byte"
    )]
    pub(super) fn changed(&self, hash: u64) -> &Notify {
        &self.changed[usize::from(hash.to_le_bytes()[0])]
    }

    pub(super) fn find(&self, bytes: &KeyBytes) -> Option<Arc<Entry<G>>> {
        self.entries.get(bytes).map(|entry| Arc::clone(&entry))
    }

    /// Counts the entries that were ever added. A missing key stays missing until this changes.
    pub(super) fn insertions(&self) -> u64 {
        self.insertions.load(Ordering::Acquire)
    }

    pub(super) fn insert(self: &Arc<Self>, bytes: &KeyBytes, key: &G::Key) -> Arc<Entry<G>> {
        let hash = hash_of(kind_of::<G>().kind_id(), bytes.as_slice());
        let entry = Arc::new(Entry::new(self, key.clone(), hash));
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

    pub(super) fn forget(&self, entry: &Entry<G>) {
        *entry.shard.lock() = None;
        self.entries
            .remove_if(&entry.bytes(), |_, found| std::ptr::eq(&**found, entry));
    }

    /// Delivers or holds a message. Returns it as `Some` if the entry has been removed.
    pub(super) fn offer(
        self: &Arc<Self>,
        entry: &Arc<Entry<G>>,
        mut parcel: Parcel<G::Protocol>,
    ) -> Result<Option<Parcel<G::Protocol>>, Refused<G::Protocol>> {
        if let Some(tracker) = self.tracker.get() {
            tracker.touch(&entry.last_use);
        }
        // Remote calls cannot be returned to their senders, so they need the larger buffer.
        let capacity = match parcel {
            Parcel::Message(_) if !entry.is_moving.load(Ordering::Relaxed) => limits::GRAIN_WAITING,
            _ => limits::GRAIN_HANDOFF_WAITING,
        };
        let mut request = None;
        if const { G::DURABILITY.is_some() } {
            let wanted = parcel.request();
            if let Some(budget) = wanted.budget
                && self.refuses(entry, budget, parcel.is_write())
            {
                return Err((SendFault::Overloaded, parcel));
            }
            parcel = parcel.with_budget(wanted.budget);
            request = Some(wanted);
        }
        let mut is_queued = false;
        let activate = || {
            let entrance = request.map_or(Entrance::ACCEPTED, Entrance::Ask);
            let activated = self.activate(entry, None, entrance);
            is_queued = matches!(activated, Err(Fault::Queued));
            activated
        };
        match entry.slot.deliver(parcel, capacity, activate) {
            Taken::Delivered => Ok(None),
            Taken::Waiting => {
                self.admit_if_busy(entry);
                Ok(None)
            }
            Taken::Held if is_queued => Ok(None),
            Taken::Held => {
                resolve(&self.router.coordinator, Arc::clone(entry) as _);
                Ok(None)
            }
            Taken::Removed(parcel) => Ok(Some(parcel)),
            Taken::Refused(fault, parcel) => {
                if entry.is_removed() {
                    self.changed(entry.hash).notify_waiters();
                }
                Err((fault.into(), parcel))
            }
            Taken::Full(parcel) => Err((SendFault::MailboxFull, parcel)),
        }
    }

    /// Waits for capacity. A message returned with [`SendFault::GrainMoving`] must be routed again.
    pub(super) async fn wait(
        &self,
        entry: &Entry<G>,
        message: G::Protocol,
    ) -> Result<(), Unsent<G::Protocol>> {
        let fault = SendFault::GrainMoving;
        let mut changed = pin!(self.changed(entry.hash).notified());
        changed.as_mut().enable();
        if let Some(live) = entry.slot.active() {
            // The budget is in scope while an ask is polled.
            let message = match TimeBudget::current() {
                None => message,
                budget => attach(carry(message), budget),
            };
            let sent = live.actor.deliver_waiting(message).await;
            return sent.map_err(|unsent| Unsent {
                fault: match unsent.fault {
                    SendFault::Stopped => fault,
                    other => other,
                },
                message: uncarry(unsent.message),
            });
        }
        if !entry.slot.has_capacity(limits::GRAIN_WAITING) {
            changed.await;
        }
        Err(Unsent { fault, message })
    }

    /// Runs under the slot's lock. A view change locks every slot after it is published, so it
    /// cannot miss an activation admitted by the previous view.
    fn activate(
        &self,
        entry: &Arc<Entry<G>>,
        claimed: Option<ViewEpoch>,
        entrance: Entrance,
    ) -> Result<Live<G::Protocol>, Fault> {
        let generation = self.router.coordinator.admit(&**entry, claimed);
        let mut generation = generation.ok_or(Fault::Held)?;
        let mut grant = None;
        if self.is_strict() {
            let sessions = &self.router.coordinator.sessions;
            let mut own = entry.shard.lock();
            // The shard's lock comes first, so that the fencing token never decreases.
            let lock = sessions
                .held(Shard::containing(entry.kind(), entry.hash))
                .or_else(|| own.clone().filter(|lock| lock.admits_grain()))
                .ok_or(Fault::Held)?;
            generation = 0;
            grant = Some(Arc::clone(&lock.grant));
            *own = Some(lock);
        }
        self.enter(entry, claimed, entrance)?;
        // Counted first, because the activation can end on another worker before `spawn` returns.
        self.active.fetch_add(1, Ordering::Relaxed);
        // Messages that the factory sends must not inherit the caller's timeout.
        let created = TimeBudget::scope(None, || self.create(entry));
        let live = created.and_then(|grain| {
            entry.generation.store(generation, Ordering::Relaxed);
            entry.is_moving.store(false, Ordering::Relaxed);
            entry.is_passivating.store(false, Ordering::Relaxed);
            Live::spawn(self.router.system(), grain, Arc::clone(entry) as _, grant)
        });
        self.count(Measure::GRAIN_ACTIVATION, live.is_ok());
        live.map_err(|fault| {
            self.active.fetch_sub(1, Ordering::Relaxed);
            drop(entry.admission.take_permit());
            self.forget(entry);
            Fault::Send(fault)
        })
    }

    fn create(&self, entry: &Entry<G>) -> Result<G, SendFault> {
        let kind = self.kind.as_ref().ok_or(SendFault::NoSuchGrainKind)?;
        if self.router.links().is_some()
            && let Some(home) = self
                .router
                .foreign_home(kind_of::<G>().kind_id(), &entry.bytes())
        {
            return Err(SendFault::WrongDatacenter(home.into()));
        }
        if entry.failed_starts.load(Ordering::Relaxed) >= limits::GRAIN_ACTIVATION_ATTEMPTS {
            let why = "each activation ended before it had handled a message";
            return Err(SendFault::GrainNotStarted(why.into()));
        }
        let created = catch(|| {
            let mut grain = (kind.factory)(&entry.key);
            if let Some(migration) = &kind.migration
                && let Some(state) = entry.state()
                && let Some(remote) = self.router.remote()
            {
                entry.clear_state();
                if let Err(error) = remote.within(|| migration.restore(&mut grain, &state)) {
                    migration_failed(entry, &error);
                }
            }
            grain
        });
        created.map_err(|payload| {
            let failure: Failure = Failure::from_panic(payload);
            SendFault::GrainNotStarted(failure.to_string().into())
        })
    }

    /// Gives the activation its next batch of waiting messages.
    pub(super) fn feed(&self, entry: &Arc<Entry<G>>) {
        if entry
            .slot
            .feed(limits::GRAIN_WAITING, |live| mark(entry, live))
        {
            self.changed(entry.hash).notify_waiters();
        }
    }

    pub(super) fn refuse_left(
        &self,
        entry: &Entry<G>,
        fault: &SendFault,
        parcel: Parcel<G::Protocol>,
    ) {
        self.router
            .refuse::<G>(entry.bytes().as_slice(), fault.clone(), parcel);
    }

    fn count(&self, measure: Measure, has_happened: bool) {
        if let Some(meter) = self.router.system().meter().filter(|_| has_happened) {
            meter.count(measure, kind_of::<G>().text, 1);
        }
    }

    /// Handles the end of an activation.
    pub(super) fn ended(&self, entry: &Arc<Entry<G>>) {
        self.count(Measure::GRAIN_MOVE, entry.is_moving.load(Ordering::Relaxed));
        // It may have been stopped before its load.
        drop(entry.admission.take_permit());
        self.resume(entry, None, Entrance::ACCEPTED);
        self.active.fetch_sub(1, Ordering::Relaxed);
    }

    /// Like [`advance`](Self::advance), but starts a handoff if the messages must be held.
    pub(super) fn resume(
        &self,
        entry: &Arc<Entry<G>>,
        claimed: Option<ViewEpoch>,
        entrance: Entrance,
    ) {
        if !self.advance(entry, claimed, entrance) {
            resolve(&self.router.coordinator, Arc::clone(entry) as _);
        }
    }

    /// Activates an inactive entry if messages wait, and removes it otherwise. Returns `false` if
    /// the messages must be held for a handoff.
    pub(super) fn advance(
        &self,
        entry: &Arc<Entry<G>>,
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
    fn entry_for(self: &Arc<Self>, key: &[u8]) -> Result<Arc<Entry<G>>, KeyError> {
        // Bytes that equal an entry's key are valid, so only a new key is decoded.
        if let Some(entry) = self.find(&KeyBytes::unchecked(key)) {
            return Ok(entry);
        }
        let key = KeyBytes::decode::<G::Key>(key)?;
        let bytes = KeyBytes::of(&key)?;
        Ok(self
            .find(&bytes)
            .unwrap_or_else(|| self.insert(&bytes, &key)))
    }

    fn all(&self) -> Vec<Arc<Entry<G>>> {
        let mut all: Vec<_> = self
            .entries
            .iter()
            .map(|entry| Arc::clone(&entry))
            .collect();
        if is_simulated() {
            all.sort_unstable_by_key(|entry| entry.hash);
        }
        all.extend(self.workers.iter().flat_map(|host| host.all()));
        all
    }
}

/// Has [`Host::feed`] called when the activation has handled everything that is now in its mailbox.
fn mark<G: Grain>(entry: &Arc<Entry<G>>, live: &Live<G::Protocol>) {
    // This fails only if the activation has ended, and then its successor gets a new marker.
    drop(live.hand_over(Parcel::Call(feed_marker(entry))));
}

fn sweep_one<G: Grain>(entry: &Entry<G>) {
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
    } else if quiet >= SWEEPS_PER_IDLE
        && let Some(live) = slot.close()
    {
        entry.mark_passivating();
        live.end(StopKind::Drain);
    }
}

impl<G: Grain> Drop for Host<G> {
    /// Breaks the reference cycles between entries and activations that never ended.
    fn drop(&mut self) {
        for entry in self.all() {
            entry.slot.clear();
            *entry.current().lock() = None;
        }
    }
}

impl<G: Grain> AnyHost for Host<G> {
    fn start_singletons(self: Arc<Self>) {
        for key in &self.singletons {
            let coordinator = &self.router.coordinator;
            let kind = kind_of::<G>().kind_id();
            if self.find(key).is_none()
                && self.router.foreign_home(kind, key).is_none()
                && coordinator.view().is_joined
                && self.router.owner(kind, key.as_slice()) == Some(coordinator.me)
                && let Ok(entry) = self.entry_for(key.as_slice())
            {
                drop(self.offer(&entry, Parcel::Activate));
            }
        }
    }

    fn start(self: Arc<Self>, key: &[u8]) {
        if let Ok(entry) = self.entry_for(key) {
            drop(self.offer(&entry, Parcel::Activate));
        }
    }

    fn stop(&self, key: &[u8], how: StopKind) {
        let was_here = self.stop_here(key, how);
        if self.is_stateless() {
            self.router.stop_on_other_hosts(self.kind_id(), key, how);
        } else if !was_here {
            self.router.stop(self.kind_id(), key, how);
        }
    }

    fn stop_here(&self, key: &[u8], how: StopKind) -> bool {
        // A passivated grain has no activation whose end would do this.
        if let Ok(key) = KeyBytes::decode::<G::Key>(key)
            && let Ok(key) = KeyBytes::of(&key)
        {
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

    #[cfg(feature = "persistence")]
    fn is_durable(&self) -> bool {
        G::DURABILITY.is_some()
    }

    #[cfg(feature = "persistence")]
    fn stored_types(&self) -> Option<Arc<dyn KindTypes>> {
        // The constant keeps this code from being compiled for other kinds.
        if const { G::DURABILITY.is_some() } {
            Some(Arc::new(super::durable::Types(self.kind.clone())))
        } else {
            None
        }
    }

    fn name(&self) -> &'static str {
        kind_of::<G>().text
    }

    fn kind_id(&self) -> KindId {
        kind_of::<G>().kind_id()
    }

    fn router(&self) -> &Router {
        &self.router
    }

    fn subscriptions(&self) -> &Subscriptions {
        &self.subscriptions
    }

    fn kept(&self) -> Option<&KeptKeys> {
        self.kind.as_ref()?.kept.as_ref()
    }

    fn active(&self) -> usize {
        self.active.load(Ordering::Relaxed)
            + self.workers.iter().map(|host| host.active()).sum::<usize>()
    }

    fn sweep_interval(&self) -> Duration {
        (G::IDLE_TIMEOUT / SWEEPS_PER_IDLE).max(MIN_SWEEP_INTERVAL)
    }

    fn eviction_rules(&self) -> Rules {
        self.kind.as_deref().map(Rules::of).unwrap_or_default()
    }

    fn track(&self, tracker: &Arc<Tracker>) {
        self.tracker.get_or_init(|| Arc::clone(tracker));
        self.workers.iter().for_each(|host| host.track(tracker));
    }

    fn sweep(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            for entry in self.all() {
                tokio::task::consume_budget().await;
                let is_singleton =
                    !self.singletons.is_empty() && self.singletons.contains(&entry.bytes());
                if !is_singleton && !self.is_kept(&entry) {
                    sweep_one(&entry);
                }
            }
        })
    }

    fn entries(&self) -> Vec<Arc<dyn AnyEntry>> {
        let mut entries: Vec<Arc<dyn AnyEntry>> = Vec::new();
        for entry in self.all() {
            entries.push(entry);
        }
        entries
    }

    fn entry(&self, key: &[u8]) -> Option<Arc<dyn AnyEntry>> {
        let key = KeyBytes::decode::<G::Key>(key).ok()?;
        Some(self.find(&KeyBytes::of(&key).ok()?)?)
    }

    #[cfg(feature = "admin")]
    fn parse_key(&self, text: &str) -> Option<(KeyBytes, crate::actor::ActorPath)> {
        let key = <G::Key as crate::wire::GrainKey>::parse_key(text)?;
        Some((
            KeyBytes::of(&key).ok()?,
            super::spec::path_of_key::<G>(&key),
        ))
    }

    fn permits(&self, key: &[u8], call: &InboundCall) -> bool {
        let describe = |caller, method| {
            let method = method_name::<G::Protocol>(method)?;
            let text = Shown(&KeyBytes::decode::<G::Key>(key).ok()?).to_string();
            // `("a/b", "c")` has the text of `("a", "b/c")`, and must not get its permissions.
            let parsed = <G::Key as crate::wire::GrainKey>::parse_key(&text);
            let parsed = parsed.and_then(|parsed| KeyBytes::of(&parsed).ok());
            let is_ambiguous = parsed.is_some_and(|parsed| parsed.as_slice() != key);
            (!is_ambiguous).then(|| CallInfo::new(caller, kind_of::<G>().text, text, method))
        };
        let remote = self.router.remote();
        remote.is_none_or(|remote| remote.permits(call, describe))
    }

    fn receive(self: Arc<Self>, key: &[u8], mut call: InboundCall) -> Option<InboundCall> {
        if !self.permits(key, &call) {
            self.refuse_call(key, SendFault::Unauthorized, call);
            return None;
        }
        let decoded = (!self.workers.is_empty())
            .then(|| KeyBytes::of(&KeyBytes::decode::<G::Key>(key).ok()?).ok());
        let host = decoded.flatten().map_or(&self, |key| self.select(&key));
        loop {
            let entry = match host.entry_for(key) {
                Ok(entry) => entry,
                Err(error) => {
                    self.refuse_call(key, SendFault::GrainKey(error), call);
                    return None;
                }
            };
            match host.offer_call(&entry, key, call) {
                Ok(()) => return None,
                Err(ReturnedCall::Full(call)) => return Some(call),
                Err(ReturnedCall::Removed(returned)) => call = returned,
            }
        }
    }

    fn local_grain(self: Arc<Self>, key: &[u8]) -> Option<Box<dyn LocalGrain>> {
        if self.is_stateless() {
            return None;
        }
        let entry = self.find(&KeyBytes::unchecked(key))?;
        Some(Box::new(CachedEntry { host: self, entry }))
    }

    fn receive_state(self: Arc<Self>, key: &[u8], state: Bytes) {
        while let Ok(entry) = self.entry_for(key) {
            // After a partition, the grain can be active on both nodes. The owner's state wins.
            if entry.activation().is_some() {
                if !entry.is_stale() {
                    return;
                }
                entry.stop(StopKind::Kill);
            }
            entry.set_state(state.clone());
            if !matches!(self.offer(&entry, Parcel::Activate), Ok(Some(_))) {
                return;
            }
        }
    }
}
