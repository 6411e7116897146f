//! A grain's entry in its host's directory. It owns the activation and any held calls.

use std::any::Any;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Weak};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use once_cell::race::OnceBox;
use parking_lot::Mutex;

use crate::actor::call::requester::{Requester, Verdict};
use crate::actor::cell::progress::Progress;
use crate::actor::cell::services::{AnyFactory, Handoff, Owner};
use crate::actor::cell::subscribers::{Permits, Subscribers};
use crate::actor::cell::{Base, MovingTimer};
use crate::actor::refs::target::Activations;
use crate::actor::{ActorPath, AnyRef, InboundCall, SendFault, StopKind};
use crate::base::panic::contain;
use crate::base::thread_safe::thread_safe;
use crate::cluster::control::ShardLock;
use crate::grain::directory::activation::{Live, Parcel};
use crate::grain::directory::admission::{Entrance, EntryAdmission};
use crate::grain::directory::backlog::SlotHandoff;
use crate::grain::directory::eviction::LastUse;
use crate::grain::directory::host::Host;
use crate::grain::directory::slot::Slot;
use crate::grain::directory::vtable::BoxedKey;
use crate::grain::handoff::{Fence, ViewEpoch};
use crate::grain::migration::Carried;
use crate::grain::proto::Layout;
use crate::grain::routing::route::Route;
use crate::remote::NodeId;
use crate::system::Backlog;
use crate::wire::{KeyBytes, KindId};

/// Replaces the generation of an activation that must be killed. A fence never reaches it, and it
/// shares the field so that the check before each message reads only one.
const SUPERSEDED: u32 = u32::MAX;

/// What a grain takes along to its next activation. Its presence makes the next owner activate the grain.
#[derive(Clone, Default)]
pub(in crate::grain) struct MigratingState {
    /// The fields of a kind that migrates.
    pub(in crate::grain) fields: Option<Bytes>,
    pub(in crate::grain) timers: Vec<MovingTimer>,
}

struct WaitingState {
    state: MigratingState,
    /// The fence's generation when the state arrived. A later one makes it obsolete.
    generation: u32,
}

/// What only a grain that moves, or has moved, needs.
#[derive(Default)]
struct MoveData {
    waiting: Option<WaitingState>,
    /// What the current activation has received with its migrated fields.
    carried: Option<Box<Carried>>,
}

pub(in crate::grain) struct Entry {
    pub(in crate::grain) slot: Slot<Live, Parcel>,
    pub(in crate::grain) key: BoxedKey,
    pub(in crate::grain) hash: u64,
    pub(in crate::grain) host: Weak<Host>,
    fence: Arc<Fence>,
    is_strict: bool,
    /// Allocated only for a strict grain.
    pub(in crate::grain) shard: OnceBox<Mutex<Option<Arc<ShardLock>>>>,
    current: Mutex<Option<AnyRef>>,
    /// The fence's generation when the activation was created, 0 if it is strict, or [`SUPERSEDED`].
    pub(in crate::grain) generation: AtomicU32,
    /// Consecutive activations that ended before handling a message.
    pub(in crate::grain) failed_starts: AtomicU32,
    open_replies: AtomicU32,
    open_streams: AtomicU32,
    /// The next owner holds a call, and waits for the activation to end.
    pub(in crate::grain) is_claimed: AtomicBool,
    /// The activation is stopping for a handoff.
    pub(in crate::grain) is_moving: AtomicBool,
    has_moved_state: AtomicBool,
    /// The activation is stopping because it is idle.
    pub(in crate::grain) is_passivating: AtomicBool,
    /// The grain is deleted, and active only for its subscribers.
    pub(in crate::grain) stays_deleted: AtomicBool,
    /// An activation has ended by passivation or on request, and not by a failure or a move.
    pub(in crate::grain) has_stopped: AtomicBool,
    pub(in crate::grain) last_use: LastUse,
    pub(in crate::grain) admission: EntryAdmission,
    /// Allocated on first use, to keep idle entries small.
    state: OnceBox<Mutex<MoveData>>,
}

thread_safe! {
    Entry {
        slot, key, hash, host, fence, is_strict, shard, current, generation, failed_starts,
        open_replies, open_streams, is_claimed, is_moving, has_moved_state, is_passivating,
        stays_deleted, has_stopped, last_use, admission, state,
    }
}

impl Entry {
    pub(in crate::grain) fn new(host: &Arc<Host>, key: BoxedKey, hash: u64) -> Self {
        Self {
            slot: Slot::new(),
            key,
            hash,
            host: Arc::downgrade(host),
            fence: Arc::clone(&host.router.coordinator.fence),
            generation: AtomicU32::new(0),
            failed_starts: AtomicU32::new(0),
            open_replies: AtomicU32::new(0),
            open_streams: AtomicU32::new(0),
            is_claimed: AtomicBool::new(false),
            is_moving: AtomicBool::new(false),
            has_moved_state: AtomicBool::new(false),
            is_passivating: AtomicBool::new(false),
            stays_deleted: AtomicBool::new(false),
            has_stopped: AtomicBool::new(false),
            last_use: LastUse::default(),
            admission: EntryAdmission::default(),
            state: OnceBox::new(),
            is_strict: host.is_strict(),
            shard: OnceBox::new(),
            current: Mutex::new(None),
        }
    }

    /// Changes the state that waits for the next activation, which is empty if there is none.
    pub(in crate::grain) fn change_state(&self, change: impl FnOnce(&mut MigratingState)) {
        let generation = self.fence.generation();
        let mut data = self.state.get_or_init(Box::default).lock();
        let current = data.waiting.take().filter(|it| it.generation == generation);
        let mut state = current.map(|it| it.state).unwrap_or_default();
        change(&mut state);
        data.waiting = Some(WaitingState { state, generation });
    }

    pub(in crate::grain) fn set_carried(&self, carried: Option<Carried>) {
        if carried.is_some() || self.state.get().is_some() {
            self.state.get_or_init(Box::default).lock().carried = carried.map(Box::new);
        }
    }

    pub(in crate::grain) fn take_carried(&self) -> Carried {
        let carried = self.state.get().and_then(|data| data.lock().carried.take());
        carried.map(|carried| *carried).unwrap_or_default()
    }

    pub(in crate::grain) fn bytes(&self) -> KeyBytes {
        match self.key.encode() {
            Ok(bytes) => bytes,
            Err(_) => unreachable!("invariant: the key was encoded when the entry was created"),
        }
    }
}

impl Activations for Entry {
    fn current(&self) -> &Mutex<Option<AnyRef>> {
        &self.current
    }
}

/// The messages that wait for an activation.
impl Backlog for Entry {
    fn progress(&self) -> Progress {
        Progress {
            finished: 0,
            unfinished: u64::from(!self.slot.is_backlog_empty()),
        }
    }
}

impl Owner for Entry {
    fn identity(&self) -> &(dyn Any + Send + Sync) {
        self.key.value()
    }

    fn path(&self) -> ActorPath {
        self.key.path()
    }

    fn is_stale(&self) -> bool {
        // A strict grain depends on its lease instead of the fence.
        self.generation.load(Ordering::Relaxed)
            != if self.is_strict {
                0
            } else {
                self.fence.generation()
            }
    }

    fn mark_passivating(&self) {
        self.is_passivating.store(true, Ordering::Relaxed);
    }

    fn is_moving(&self) -> bool {
        Self::is_moving(self)
    }

    fn keep_timers(&self, timers: Vec<MovingTimer>) {
        self.change_state(|state| state.timers.extend(timers));
    }

    fn take_timers(&self) -> Vec<MovingTimer> {
        self.take_state().map(|it| it.timers).unwrap_or_default()
    }

    fn has_moved_state(&self) -> bool {
        self.has_moved_state.load(Ordering::Relaxed)
    }

    fn report_lost_timer(&self, key: &str) {
        if let Some(host) = self.host.upgrade()
            && let Some(line) = (host.router.system()).line_for_failure(
                "lost timer",
                host.name(),
                self.path().as_str(),
            )
        {
            tracing::warn!(
                grain = ?self.path(),
                timer = key,
                omitted = line.omitted,
                "a timer did not move with its grain; set it in a start hook, or with `after` and a handler whose \
                 arguments can be sent"
            );
        }
    }

    fn mark_stale(&self) {
        self.generation.store(SUPERSEDED, Ordering::Relaxed);
    }

    fn must_delay_load(&self) -> bool {
        // A lease already keeps two nodes from serving a strict grain.
        !self.is_strict && self.fence.holds_loads()
    }

    fn stored_key(&self) -> Vec<u8> {
        self.key_bytes()
    }

    fn open_streams(&self) -> &AtomicU32 {
        &self.open_streams
    }

    fn touch(&self) {
        self.slot.touch();
    }

    fn open_replies(&self) -> &AtomicU32 {
        &self.open_replies
    }

    fn judge(&self, requester: &dyn Requester, activation: &Base) -> Verdict {
        match self.host.upgrade() {
            Some(host) => host.judge_before_handler(requester, activation),
            None => Verdict::Run,
        }
    }

    fn expected_hang_up(&self, requester: &dyn Requester) -> Option<crate::base::time::Instant> {
        self.host.upgrade()?.expected_hang_up(requester)
    }

    fn may_log_failure(&self) -> bool {
        self.host.upgrade().is_none_or(|host| {
            let system = host.router.system();
            let line = system.line_for_failure("failed grain", host.name(), self.path().as_str());
            line.is_some()
        })
    }

    #[cfg(feature = "admin")]
    fn note_failure(&self) {
        if let Some(host) = self.host.upgrade() {
            // Formatting the key runs user code.
            contain(|| super::failures::add(host.router.system(), host.name(), &self.path()));
        }
    }

    fn note_shed(&self) {
        if let Some(host) = self.host.upgrade() {
            host.log_refused(Some(self), 1);
        }
    }

    fn take_permit(&self) -> Option<crate::actor::admission::Permit> {
        self.admission.take_permit()
    }

    fn set_mailbox_delay(&self, delay: std::time::Duration) {
        self.admission.set_mailbox_delay(delay);
    }

    fn note_writer(&self, method: &str) {
        if let Some(host) = self.host.upgrade() {
            host.writers.insert(method);
        }
    }

    fn subscribe(&self, call: InboundCall, permits: Permits<'_>) {
        crate::grain::live::subscribe(self, call, permits);
    }

    fn subscribers(&self) -> Option<Arc<dyn Subscribers>> {
        self.host.upgrade()?.live.subscribers(self)
    }

    fn stays_deleted(&self) -> &AtomicBool {
        &self.stays_deleted
    }

    fn expires(&self) -> bool {
        let kind = self.host.upgrade().and_then(|host| host.kind.clone());
        kind.is_some_and(|kind| kind.expires())
    }

    fn is_from_earlier_subscriber(&self, call: &InboundCall) -> bool {
        crate::grain::live::is_from_earlier_subscriber(call)
    }

    fn reference(self: Arc<Self>, activation: AnyRef) -> Option<Box<dyn Any>> {
        let route = Route::of_activation(self.host.upgrade()?, Arc::clone(&self), activation);
        Some(self.key.reference(route))
    }

    fn parts(self: Arc<Self>) -> Option<(AnyFactory, Box<dyn Handoff>)> {
        let kind = self.host.upgrade()?.kind.clone()?;
        let handoff = Box::new(SlotHandoff::new(Arc::clone(&self)));
        Some(((kind.restart_factory)(kind, self), handoff))
    }
}

impl Entry {
    pub(in crate::grain) fn is_strict(&self) -> bool {
        self.is_strict
    }

    pub(in crate::grain) fn activation(&self) -> Option<AnyRef> {
        self.current.lock().clone()
    }

    /// Keeps a strict grain on this node until the entry is removed.
    pub(in crate::grain) fn shard_lock(&self) -> &Mutex<Option<Arc<ShardLock>>> {
        self.shard.get_or_init(Box::default)
    }

    /// Returns `true` if there is an activation that is not stopping.
    pub(in crate::grain) fn is_running(&self) -> bool {
        self.slot.is_running()
    }

    pub(in crate::grain) fn kind(&self) -> KindId {
        self.key.kind().kind_id()
    }

    pub(in crate::grain) fn hash(&self) -> u64 {
        self.hash
    }

    pub(in crate::grain) fn key_bytes(&self) -> Vec<u8> {
        self.bytes().as_slice().to_vec()
    }

    pub(in crate::grain) fn owner_in(&self, layout: &Layout) -> Option<NodeId> {
        layout.owner_with_hash(self.kind(), self.hash, || self.key_bytes())
    }

    pub(in crate::grain) fn grain_path(&self) -> ActorPath {
        self.path()
    }

    /// Stops the activation, if there is one.
    pub(in crate::grain) fn stop(&self, how: StopKind) {
        match self.slot.end() {
            Some(live) => live.end(how),
            None => self.stop_held(how),
        }
    }

    /// Stops the activation for a handoff, keeping its state if the kind migrates.
    pub(in crate::grain) fn move_out(&self, how: StopKind) {
        if let Some(live) = self.slot.close() {
            self.is_moving.store(true, Ordering::Relaxed);
            match how {
                StopKind::Drain => live.actor.depart(),
                StopKind::Stop | StopKind::Kill => live.end(how),
            }
        } else if how != StopKind::Drain
            && let Some(live) = self.slot.end()
        {
            live.end(how);
        }
        // A grain is queued under the slot's lock, so one that `close` missed is seen here.
        self.release_queued();
    }

    pub(in crate::grain) fn is_moving(&self) -> bool {
        self.is_moving.load(Ordering::Relaxed)
    }

    /// Returns `true` if calls wait for the end of a move. A strict grain holds up its whole shard.
    pub(in crate::grain) fn keeps_calls_waiting(&self) -> bool {
        self.is_strict || self.is_claimed.load(Ordering::Relaxed) || !self.slot.is_backlog_empty()
    }

    /// Gives the activation a turn, in which it terminates if it is stale.
    pub(in crate::grain) fn check_fence(&self) {
        if let Some(actor) = self.activation() {
            actor.wake();
        }
    }

    /// Returns `true` if a caller is waiting for a reply from a durable activation.
    pub(in crate::grain) fn has_open_replies(&self) -> bool {
        self.open_replies.load(Ordering::Relaxed) > 0
    }

    /// Kills the activation without running its stop hook. Its mailbox goes to the next one.
    pub(in crate::grain) fn discard(&self) {
        self.release_queued();
        self.mark_stale();
        self.check_fence();
    }

    pub(in crate::grain) fn is_removed(&self) -> bool {
        self.slot.is_removed()
    }

    pub(in crate::grain) fn removed(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            while let Some(host) = self.host.upgrade() {
                let mut changed = pin!(host.changed(self.hash).notified());
                changed.as_mut().enable();
                if self.is_removed() {
                    return;
                }
                changed.await;
            }
        })
    }

    /// Returns the state that waits for the next activation.
    pub(in crate::grain) fn state(&self) -> Option<MigratingState> {
        let data = self.state.get()?.lock();
        let current = data
            .waiting
            .as_ref()
            .filter(|it| it.generation == self.fence.generation());
        current.map(|it| it.state.clone())
    }

    /// Returns `true` if the next activation gets no migrated fields.
    pub(in crate::grain) fn is_new(&self) -> bool {
        self.state().is_none_or(|state| state.fields.is_none())
    }

    pub(in crate::grain) fn take_state(&self) -> Option<MigratingState> {
        let waiting = self.state.get()?.lock().waiting.take()?;
        (waiting.generation == self.fence.generation()).then_some(waiting.state)
    }

    /// Reports timers that reach no other node. The activation has counted those without a call already.
    pub(in crate::grain) fn report_unsent_timers(&self, timers: &[MovingTimer]) {
        for timer in timers {
            Owner::report_lost_timer(self, &timer.key);
        }
        let lost = timers.iter().filter(|timer| timer.call.is_some()).count();
        if lost > 0
            && let Some(host) = self.host.upgrade()
        {
            let dropped = host.router.system().dropped();
            dropped.add(lost as u64, &|| self.key.path().to_string());
        }
    }

    /// Takes the migrated fields, and leaves any timers for the activation.
    pub(in crate::grain) fn take_fields(&self) -> Option<Bytes> {
        let MigratingState { fields, timers } = self.take_state().unwrap_or_default();
        let has_moved_state = fields.is_some() || !timers.is_empty();
        self.has_moved_state
            .store(has_moved_state, Ordering::Relaxed);
        if !timers.is_empty() {
            self.keep_timers(timers);
        }
        fields
    }

    /// Activates the grain for its held calls. Returns `false` if they are still held.
    pub(in crate::grain) fn activate(self: Arc<Self>, claimed: Option<ViewEpoch>) -> bool {
        self.host
            .upgrade()
            .is_none_or(|host| host.advance(&self, claimed, Entrance::ACCEPTED))
    }

    /// Sends the held calls to `owner` and removes the entry. Returns `false` on backpressure.
    pub(in crate::grain) fn forward(&self, owner: NodeId) -> bool {
        let Some(host) = self.host.upgrade() else {
            return true;
        };
        let bytes = self.bytes();
        while let Some(parcel) = self.slot.pop_or_remove(|| host.forget(self)) {
            let mut unsent = None;
            // Serialization runs user code.
            contain(|| unsent = host.router.redirect(host.vtable, owner, &bytes, parcel));
            if let Some(parcel) = unsent {
                self.slot.push_front(parcel);
                return false;
            }
        }
        host.changed(self.hash).notify_waiters();
        true
    }

    /// Fails the held calls and removes the entry.
    pub(in crate::grain) fn reject(&self, fault: &SendFault) {
        let Some(host) = self.host.upgrade() else {
            return;
        };
        while let Some(parcel) = self.slot.pop_or_remove(|| host.forget(self)) {
            host.refuse_left(self, fault, parcel);
        }
        host.changed(self.hash).notify_waiters();
    }
}
