//! Services that a cell needs from higher layers: its system, and the successor of its backlog.

use std::any::{Any, TypeId};
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use crate::actor::call::requester::{Requester, Verdict};
use crate::actor::cell::message::AnyMessage;
use crate::actor::cell::progress::TickMode;
use crate::actor::cell::{Observation, SystemMessage};
use crate::actor::dead_letter::DeadLetter;
use crate::actor::event::Lifecycle;
use crate::actor::message::{Signal, StopReason};
use crate::actor::meter::Meter;
use crate::actor::metrics::MetricsLevel;
use crate::actor::path::ActorPath;
use crate::actor::refs::any::AnyRef;
use crate::actor::refs::target::Activations;
use crate::actor::spawn::naming::Declared;
use crate::actor::spawn::options::Options;
use crate::actor::store_error::StoreError;
use crate::base::time::Instant;
use crate::dispatch::task::TaskHandle;
use crate::dispatch::{Fairness, Fire, Handle, Home, Pinned, TimerId};
use crate::supervision::Supervision;

/// The type-erased slot that the system keeps for a reactivatable actor.
pub(crate) trait AnyActivationSlot: Send + Sync + 'static {
    /// Disables reactivation at shutdown. Returns `false` if notifications may still be pending.
    fn leave(&self) -> bool;

    /// Waits for pending notifications after [reactivation is disabled](Self::leave).
    fn settled(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>>;

    /// Returns an `ActorRef` that survives passivation. `messages` identifies the actor's own
    /// message type or that of a protocol it implements.
    fn facet(self: Arc<Self>, home: &Arc<Home>, messages: TypeId) -> Option<Box<dyn Any + Send>>;
}

/// A [`Factory`](crate::actor::Factory) of the cell's actor type.
pub(crate) type AnyFactory = Box<dyn Any + Send + Sync>;

/// The directory entry that an activation belongs to.
///
/// The cell asks it for the factory and the handoff only when it needs them, which keeps an idle
/// activation small.
pub(crate) trait Owner: Activations {
    /// Returns the value of `Ctx::identity`.
    fn identity(&self) -> &(dyn Any + Send + Sync);

    /// Returns the path that outlives the activation.
    fn path(&self) -> ActorPath;

    /// Returns `true` if the activation must be killed before it runs any more user code.
    fn is_stale(&self) -> bool;

    /// Records that the activation stops because it is idle, and not at the program's request.
    #[cfg(feature = "cluster")]
    fn mark_passivating(&self);

    /// Returns `true` if the activation ends because the grain moves to another node.
    fn is_moving(&self) -> bool;

    /// Takes the timers of an activation that ends for a move, and has the grain activated on its new node.
    #[cfg(feature = "cluster")]
    fn keep_timers(&self, timers: Vec<super::MovingTimer>);

    /// Returns the timers that have moved here, once.
    #[cfg(feature = "cluster")]
    fn take_timers(&self) -> Vec<super::MovingTimer>;

    /// Returns `true` if the activation has got fields or timers from one on another node.
    fn has_moved_state(&self) -> bool;

    #[cfg(feature = "cluster")]
    fn report_lost_timer(&self, key: &str);

    /// Makes the current activation [stale](Self::is_stale).
    fn mark_stale(&self);

    /// Returns the encoded key of the grain.
    fn stored_key(&self) -> Vec<u8>;

    /// Returns `true` while a node that is down may still answer for the grain from memory.
    fn must_delay_load(&self) -> bool;

    /// Returns the number of replies that the grain's durable activations have not sent yet.
    fn open_replies(&self) -> &AtomicU32;

    /// Returns the number of streams that the grain has created, and whose two ends still exist.
    fn open_streams(&self) -> &AtomicU32;

    /// Restarts the grain's idle time.
    #[cfg(feature = "cluster")]
    fn touch(&self);

    /// Handles a request to subscribe to the grain.
    #[cfg(feature = "cluster")]
    fn subscribe(&self, call: crate::actor::InboundCall, permits: super::subscribers::Permits<'_>);

    /// Returns `None` if the grain has no subscribers.
    #[cfg(feature = "cluster")]
    fn subscribers(&self) -> Option<Arc<dyn super::subscribers::Subscribers>>;

    /// Returns an `ActorRef` that survives passivation.
    fn reference(self: Arc<Self>, activation: AnyRef) -> Option<Box<dyn Any>>;

    /// Returns the flag that is set while a deleted grain is active only for its subscribers.
    #[cfg(feature = "cluster")]
    fn stays_deleted(&self) -> &AtomicBool;

    /// Returns `true` if expiry purges the grains of this kind, and removes their rows.
    fn expires(&self) -> bool;

    /// Returns `true` if `call` comes from a subscriber that has reached the grain before.
    #[cfg(feature = "cluster")]
    fn is_from_earlier_subscriber(&self, call: &crate::actor::InboundCall) -> bool;

    /// Decides whether the next call of `activation` is still worth running for its client.
    fn judge(&self, requester: &dyn Requester, activation: &super::Base) -> Verdict;

    /// Returns when the client is expected to leave, if the store is overloaded for it.
    fn expected_hang_up(&self, requester: &dyn Requester) -> Option<Instant>;

    /// Returns `false` if the log already has enough recent lines about the failures of this grain or its kind.
    fn may_log_failure(&self) -> bool;

    /// Counts a failure of the activation for its grain.
    #[cfg(feature = "admin")]
    fn note_failure(&self);

    /// Records that a call was refused although its caller still waits.
    fn note_shed(&self);

    /// Takes the permit with which the activation was admitted.
    fn take_permit(&self) -> Option<crate::actor::admission::Permit>;

    /// Reports how long a call waited in an overloaded mailbox, or zero if it is not overloaded.
    fn set_mailbox_delay(&self, delay: std::time::Duration);

    /// Records that the handler with this name may write, so that its calls can be refused undecoded.
    fn note_writer(&self, method: &str);

    /// Returns the activation's factory and handoff.
    fn parts(self: Arc<Self>) -> Option<(AnyFactory, Box<dyn Handoff>)>;
}

/// Takes over a terminating actor's backlog. It runs in the actor's last turn and must not block.
pub(crate) trait Handoff: Send {
    /// Called when termination begins. Returns `true` to inherit the messages, which otherwise
    /// become dead letters.
    fn ends(&mut self, reason: StopReason) -> bool {
        let _ = reason;
        true
    }

    /// Returns `true` if [`Handoff::spawn_parts`] should be called.
    fn keeps(&self) -> bool {
        false
    }

    /// Takes the factory and the options of the actor, before [`Handoff::ended`].
    fn spawn_parts(&mut self, factory: AnyFactory, options: Option<Box<Options>>) {
        drop((factory, options));
    }

    /// Called first if the actor failed to start or stopped itself in its start hook.
    fn not_started(&mut self, why: &str);

    /// Called first if a durable actor stops because it has no valid state.
    fn not_loaded(&mut self, error: &StoreError) {
        self.not_started(&error.to_string());
    }

    /// The actor has a start hook, and ends before it has taken a message.
    fn idle(&mut self);

    /// Takes a message that the actor had accepted and did not handle; in their order, before
    /// [`Handoff::ended`].
    fn inherit(&self, message: &mut dyn AnyMessage, reason: StopReason);

    /// Receives the state of an actor that stopped normally, just before it is dropped.
    fn stopped_with(&mut self, state: &mut dyn Any) {
        let _ = state;
    }

    /// The actor is gone, and its state is dropped.
    fn ended(self: Box<Self>);
}

/// The action to take when a system timer fires.
pub(crate) enum TimerEvent {
    /// Runs a closure on the system's timer task. It must be quick and must not block.
    ///
    /// A captured system handle or actor reference keeps the system alive, so the scheduler
    /// captures neither.
    Job(Box<dyn FnOnce() + Send>),
    /// Wakes the actor.
    Wake(AnyRef),
    /// Queues a timer signal in the actor's mailbox.
    Timer {
        /// The actor to notify.
        actor: AnyRef,
        /// The timer's ID.
        number: u64,
    },
    /// Times out a request or pipe.
    Late {
        /// The actor to notify.
        actor: AnyRef,
        /// The wait's ID.
        id: u64,
    },
}

impl Fire for TimerEvent {
    fn fire(self) {
        match self {
            Self::Job(job) => job(),
            Self::Wake(actor) => actor.wake(),
            Self::Timer { actor, number } => {
                actor.signal(Signal::Timer(number));
            }
            Self::Late { actor, id } => actor.send_system(SystemMessage::Late { id }),
        }
    }
}

/// The action to take when a top-level actor escalates a failure. Set by
/// `ActorSystemBuilder::on_top_failure`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
#[non_exhaustive]
pub enum RootFailurePolicy {
    /// Stops the actor and its descendants.
    #[default]
    Stop,
    /// Stops the actor and shuts the system down.
    Shutdown,
}

/// This layer's data in a [`Home`]: the system that its actors belong to.
pub(crate) struct HomeServices {
    services: Arc<dyn Services>,
    /// The fields of the default [`Observation`] for actors.
    metrics: MetricsLevel,
    inspects: AtomicBool,
}

impl HomeServices {
    /// The home of the actors of `services` that `dispatcher` runs.
    pub(crate) fn home(
        dispatcher: Handle,
        fairness: Fairness,
        pinned: Option<Pinned>,
        services: Arc<dyn Services>,
    ) -> Arc<Home> {
        let observation = services.observation();
        let home_services = Box::new(Self {
            services,
            metrics: observation.metrics,
            inspects: AtomicBool::new(observation.inspects),
        });
        let home = Arc::new(Home {
            dispatcher,
            fairness,
            pinned,
            home_services,
        });
        Self::of(&home).add_home(&home);
        home
    }

    /// Makes the actors that are spawned in `home` from now on observe their messages.
    pub(crate) fn inspect_messages(home: &Home) {
        Self::find(home).inspects.store(true, Ordering::Relaxed);
    }

    /// Returns the system of `home`.
    #[inline]
    pub(crate) fn of(home: &Home) -> &dyn Services {
        &*Self::find(home).services
    }

    /// Returns the system of `home` and its default instrumentation.
    #[inline]
    pub(crate) fn observing(home: &Home) -> (&dyn Services, Observation) {
        let home_services = Self::find(home);
        let observation = Observation {
            metrics: home_services.metrics,
            inspects: home_services.inspects.load(Ordering::Relaxed),
        };
        (&*home_services.services, observation)
    }

    #[inline]
    fn find(home: &Home) -> &Self {
        match home.home_services.downcast_ref::<Self>() {
            Some(home_services) => home_services,
            None => unreachable!("invariant: every `Home` is created by `HomeServices`"),
        }
    }
}

/// An event counted in the system's metrics.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Tally {
    /// A child was spawned. Top-level actors are counted by `adopt`.
    ChildSpawned,
    /// An actor failed, regardless of the supervision decision.
    Failed,
    Restarted,
    /// A pipe or a deferred reply has begun.
    BackgroundBegun,
    BackgroundEnded,
    /// The background work that has just begun is caused by a [marked](TickMode::Marked) tick.
    TickWorkBegun,
    /// Such work is about to end.
    TickWorkEnded,
    Ended {
        reason: StopReason,
        /// The messages that it has handled.
        processed: u64,
    },
}

/// The system services that a cell uses.
pub(crate) trait Services: Send + Sync + 'static {
    /// Notes a message that reached no handler.
    fn dead_letter(&self, letter: DeadLetter);

    /// Notes a tell to a stopped actor, for the report of a shutdown.
    fn note_refused(&self, path: &dyn Fn() -> ActorPath) {
        let _ = path;
    }

    /// Notes accepted work that an actor has dropped, for the report of a shutdown.
    fn note_dropped(&self, count: u64, path: &dyn Fn() -> ActorPath) {
        let _ = (count, path);
    }

    /// Runs `work` so that references that it decodes belong to this system.
    fn enter(&self, work: &mut dyn FnMut()) {
        work();
    }

    /// Returns `true` if messages to remote-capable actors are serialized even within the process.
    fn always_serializes(&self) -> bool {
        false
    }

    /// Returns `true` the first time that the system sees `mistake` for `subject`.
    fn is_first_warning(&self, mistake: &'static str, subject: &str) -> bool {
        let _ = (mistake, subject);
        false
    }

    /// Returns `true` if lifecycle events have subscribers. This single atomic load precedes
    /// building an event.
    fn observes_lifecycle(&self) -> bool {
        false
    }

    /// Publishes a lifecycle event without blocking.
    fn lifecycle(&self, event: Lifecycle) {
        drop(event);
    }

    /// Counts what happens to the actor `uid`. Never blocks.
    fn tally(&self, uid: u64, what: Tally) {
        let _ = (uid, what);
    }

    /// The default instrumentation for actors.
    fn observation(&self) -> Observation {
        Observation::default()
    }

    /// Returns the meter if metrics are on, and whether every message gets a span.
    fn instruments(&self) -> (Option<&Meter>, bool) {
        (None, false)
    }

    /// Registers a new home of this system.
    fn add_home(&self, home: &Arc<Home>) {
        let _ = home;
    }

    /// Registers a type's wire name, idempotently. On conflict, returns the type that owns the
    /// name.
    fn declare(&self, newcomer: Declared) -> Result<(), &'static str> {
        let _ = newcomer;
        Ok(())
    }

    /// Reserves a path for the actor `uid`, which is about to start. False if it is taken.
    fn reserve(&self, path: &ActorPath, uid: u64) -> bool;

    /// Makes a started actor visible under the path that it reserved, unless it has given it up
    /// already.
    fn publish(&self, path: &ActorPath, actor: AnyRef);

    /// Registers an activation slot, and its activation if any, under the path that `uid` reserved.
    fn register_slot(
        &self,
        path: &ActorPath,
        uid: u64,
        activation_slot: Arc<dyn AnyActivationSlot>,
        active: Option<AnyRef>,
    ) {
        let _ = (path, uid, activation_slot, active);
    }

    /// Sets or clears the activation of a [registered](Self::register_slot) slot.
    fn set_activation(&self, path: &ActorPath, uid: u64, active: Option<AnyRef>) {
        let _ = (path, uid, active);
    }

    /// Frees the path of the actor `uid`.
    fn release(&self, path: &ActorPath, uid: u64);

    /// Registers and counts a top-level actor, and assigns its slot. Returns `false` during
    /// shutdown.
    fn adopt(&self, actor: AnyRef) -> bool;

    /// Removes a terminated top-level actor from the slot that `adopt` assigned.
    fn orphan(&self, place: u32);

    /// Fires `timer_id` at `due`, never early and at most about a millisecond late. Drops it if the
    /// system shuts down first.
    fn set_timer_event(&self, due: Instant, event: TimerEvent) -> TimerId;

    /// Cancels a timer. Returns `false` if it is firing, has fired or was already canceled.
    fn cancel_timer_event(&self, id: TimerId) -> bool;
    /// The supervision of actors that have none of their own.
    fn supervision(&self) -> &Supervision;

    /// Returns the `Home` of the named dispatcher.
    fn dispatcher(&self, name: &str) -> Option<Arc<Home>>;

    /// Creates a `Home` with a dedicated thread for one actor. Its children run on `around`.
    fn pin(&self, around: Arc<Home>) -> std::io::Result<Arc<Home>>;

    /// 64 random bits.
    fn random(&self) -> u64;

    /// Returns the policy for failures escalated by top-level actors.
    fn top_failure(&self) -> RootFailurePolicy;

    /// Returns what a shutdown does with the ticks of repeating timers.
    fn tick_mode(&self) -> TickMode {
        TickMode::Normal
    }

    /// Starts a task on the system's runtime.
    fn spawn_task(&self, task: Pin<Box<dyn Future<Output = ()> + Send>>) -> TaskHandle;

    /// Begins the shutdown of the system, and does not wait for it.
    fn request_shutdown(&self);

    /// Returns the system for higher layers to downcast.
    fn as_any(&self) -> &(dyn Any + Send + Sync);
}
