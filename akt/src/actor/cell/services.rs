//! Services that a cell needs from higher layers: its system, and the successor of its backlog.

use std::any::{Any, TypeId};
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

use crate::actor::cell::{Observation, SystemMessage};
use crate::actor::dead_letter::DeadLetter;
use crate::actor::event::Lifecycle;
use crate::actor::message::{Signal, StopReason};
use crate::actor::path::ActorPath;
use crate::actor::refs::any::AnyRef;
use crate::actor::refs::target::Activations;
use crate::actor::spawn::naming::Declared;
use crate::actor::traits::Actor;
use crate::base::time::Instant;
use crate::dispatch::task::TaskHandle;
use crate::dispatch::{AlarmId, Fairness, Handle, Home, Pinned, Ring};
use crate::supervision::Supervision;

/// What stays of an actor that comes back, as its system keeps it.
pub(crate) trait AnyActivationSlot: Send + Sync + 'static {
    /// The system shuts down: the actor does not come back any more. False if it may have something to tell of still.
    fn leave(&self) -> bool;

    /// Waits until an actor that [was to leave](Self::leave) has nothing left to tell of.
    fn settled(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>>;

    /// A reference to the actor in all its activations, as an `ActorRef` of messages of that type: its own, or those of a
    /// protocol that it implements.
    fn facet(self: Arc<Self>, home: &Arc<Home>, messages: TypeId) -> Option<Box<dyn Any + Send>>;
}

/// What an actor was made by: a value of a type that its heir knows.
pub(crate) type SpawnParts = Box<dyn Any + Send>;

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

    /// Returns an `ActorRef` that survives passivation.
    fn reference(self: Arc<Self>, activation: AnyRef) -> Option<Box<dyn Any>>;

    /// Returns the actor's [`OwnerParts`].
    fn parts(self: Arc<Self>) -> Option<Box<dyn Any>>;
}

pub(crate) struct OwnerParts<A: Actor> {
    pub(crate) factory: Box<dyn Fn() -> A + Send + Sync>,
    pub(crate) handoff: Box<dyn Handoff<A::Protocol>>,
}

/// Who takes over what an actor leaves when it ends. It is called in the actor's last turn and must not block.
pub(crate) trait Handoff<P>: Send {
    /// The actor ends for this reason; before everything else. Whether the heir takes its messages: else they are dead
    /// letters.
    fn ends(&mut self, reason: StopReason) -> bool {
        let _ = reason;
        true
    }

    /// Whether the heir takes what an actor was made by, [`Handoff::spawn_parts`].
    fn keeps(&self) -> bool {
        false
    }

    /// Takes the factory and the options of the actor, as a pair; before [`Handoff::ended`].
    fn spawn_parts(&mut self, spawn_parts: SpawnParts) {
        drop(spawn_parts);
    }

    /// The actor ends because it did not start, or stopped itself in its start hook; before everything else.
    fn not_started(&mut self, why: &str);

    /// The actor has a start hook, and ends before it has taken a message.
    fn idle(&mut self);

    /// Takes a message that the actor had accepted and did not handle; in their order, before [`Handoff::ended`].
    fn inherit(&self, message: P, reason: StopReason);

    /// Receives the state of an actor that stopped normally, just before it is dropped.
    fn stopped_with(&mut self, state: &mut dyn Any) {
        let _ = state;
    }

    /// The actor is gone, and its state is dropped.
    fn ended(self: Box<Self>);
}

/// What a system does when the time for it has come.
pub(crate) enum Alarm {
    /// Runs this, on the task that drives all alarms of the system: it must be quick and must not block.
    ///
    /// While it waits it keeps alive what it holds, and with a handle or an actor the system; the scheduler of the
    /// system therefore holds neither.
    Job(Box<dyn FnOnce() + Send>),
    /// Wakes the actor, which knows what for.
    Wake(AnyRef),
    /// Tells the actor by its mailbox that this timer of its own rang.
    Timer {
        /// Whose timer it is.
        actor: AnyRef,
        /// Its number.
        number: u64,
    },
    /// Tells the actor that it waits for this answer no longer.
    Late {
        /// Who waits.
        actor: AnyRef,
        /// For what.
        id: u64,
    },
}

impl Ring for Alarm {
    fn ring(self) {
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

/// What is done when a failure is escalated by an actor at the top, above which is nobody to decide. Set by
/// `ActorSystemBuilder::on_top_failure`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
#[non_exhaustive]
pub enum RootFailurePolicy {
    /// The actor is stopped, with everything under it.
    #[default]
    Stop,
    /// The actor is stopped, and the whole system shuts down.
    Shutdown,
}

/// What a [`Home`] keeps for this floor: the system whose actors live there.
pub(crate) struct Tenant {
    services: Arc<dyn Services>,
    /// What is observed of the messages of actors that do not say it themselves.
    observation: Observation,
}

impl Tenant {
    /// The home of the actors of `services` that `dispatcher` runs.
    pub(crate) fn home(
        dispatcher: Handle,
        fairness: Fairness,
        pinned: Option<Pinned>,
        services: Arc<dyn Services>,
    ) -> Arc<Home> {
        let observation = services.observation();
        let tenant = Box::new(Self {
            services,
            observation,
        });
        Arc::new(Home {
            dispatcher,
            fairness,
            pinned,
            tenant,
        })
    }

    /// The system whose actors live there.
    #[inline]
    pub(crate) fn of(home: &Home) -> &dyn Services {
        &*Self::find(home).services
    }

    /// The same, and what is observed there.
    #[inline]
    pub(crate) fn observing(home: &Home) -> (&dyn Services, Observation) {
        let tenant = Self::find(home);
        (&*tenant.services, tenant.observation)
    }

    #[inline]
    fn find(home: &Home) -> &Self {
        match home.tenant.downcast_ref::<Self>() {
            Some(tenant) => tenant,
            None => unreachable!("invariant: only this type makes homes"),
        }
    }
}

/// What a system counts of its actors.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Tally {
    /// An actor below another one; those at the top are counted when they are adopted.
    ChildSpawned,
    /// It failed, whatever is done about that.
    Failed,
    Restarted,
    Ended {
        reason: StopReason,
        /// The messages that it has handled.
        processed: u64,
    },
}

/// What a cell needs of its system.
pub(crate) trait Services: Send + Sync + 'static {
    /// Notes a message that reached no handler.
    fn dead_letter(&self, letter: DeadLetter);

    /// Whether messages of remote actors are put onto the wire and taken off it again although they stay in the process.
    fn always_serializes(&self) -> bool {
        false
    }

    /// Whether anybody looks at lifecycle events. One atomic load: asked before an event is made.
    fn observes_lifecycle(&self) -> bool {
        false
    }

    /// Tells those who look on what happened to an actor. Never blocks.
    fn lifecycle(&self, event: Lifecycle) {
        drop(event);
    }

    /// Counts what happens to the actor `uid`. Never blocks.
    fn tally(&self, uid: u64, what: Tally) {
        let _ = (uid, what);
    }

    /// What is observed of the messages of actors that do not say it themselves.
    fn observation(&self) -> Observation {
        Observation::default()
    }

    /// Takes the name of a type between nodes, which it may have already. The error is the type that has it.
    fn declare(&self, newcomer: Declared) -> Result<(), &'static str> {
        let _ = newcomer;
        Ok(())
    }

    /// Reserves a path for the actor `uid`, which is about to start. False if it is taken.
    fn reserve(&self, path: &ActorPath, uid: u64) -> bool;

    /// Makes a started actor visible under the path that it reserved, unless it has given it up already.
    fn publish(&self, path: &ActorPath, actor: AnyRef);

    /// Keeps, under the path that `uid` reserved, what finds an actor that comes back, and its activation if there is one.
    fn reside(
        &self,
        path: &ActorPath,
        uid: u64,
        activation_slot: Arc<dyn AnyActivationSlot>,
        active: Option<AnyRef>,
    ) {
        let _ = (path, uid, activation_slot, active);
    }

    /// Notes the activation of an actor that comes back, once it [resides](Self::reside); `None`: there is none.
    fn lodge(&self, path: &ActorPath, uid: u64, active: Option<AnyRef>) {
        let _ = (path, uid, active);
    }

    /// Frees the path of the actor `uid`.
    fn release(&self, path: &ActorPath, uid: u64);

    /// Counts a top-level actor, keeps it until it ends, and tells it its place. False if the system is stopping.
    fn adopt(&self, actor: AnyRef) -> bool;

    /// Lets go of a top-level actor that ended; `place` is what `adopt` told it.
    fn orphan(&self, place: u32);

    /// Rings `alarm` at `due`: never before, and about a millisecond later at most. Drops it when the system has shut
    /// down, or does so before.
    fn set_alarm(&self, due: Instant, alarm: Alarm) -> AlarmId;

    /// Takes an alarm back and drops it; false when it rings, has rung or was cancelled.
    fn cancel_alarm(&self, id: AlarmId) -> bool;
    /// The supervision of actors that have none of their own.
    fn supervision(&self) -> &Supervision;

    /// Where the actors of the dispatcher with that name live.
    fn dispatcher(&self, name: &str) -> Option<Arc<Home>>;

    /// A home for one actor, on a thread of its own; what it spawns lives `around`.
    fn pin(&self, around: Arc<Home>) -> std::io::Result<Arc<Home>>;

    /// 64 random bits.
    fn random(&self) -> u64;

    /// What is done when a failure reaches the top.
    fn top_failure(&self) -> RootFailurePolicy;

    /// Starts a task on the system's runtime.
    fn spawn_task(&self, task: Pin<Box<dyn Future<Output = ()> + Send>>) -> TaskHandle;

    /// Begins the shutdown of the system, and does not wait for it.
    fn request_shutdown(&self);

    /// The system itself, for the floors that know its type.
    fn as_any(&self) -> &(dyn Any + Send + Sync);
}
