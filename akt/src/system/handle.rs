//! The [`ActorSystem`] handle.

use std::any::{Any, TypeId};
use std::fmt;
use std::sync::Arc;

use crate::actor::call::request_attempt::RequestLink;
use crate::actor::cell::services::{HomeServices, Services};
use crate::actor::{
    Actor, ActorPath, ActorRef, AnyRef, Ctx, DeadLetter, Facet, Factory, Once, Spawn, SpawnOf,
    WireNameTaken, declare,
};
use crate::base::thread_safe::thread_safe;
use crate::dispatch::{Home, task};
use crate::system::bounds::Bounds;
use crate::system::builder::{ActorSystemBuilder, SystemError};
use crate::system::core::Core;
use crate::system::dead_letters::DeadLetters;
use crate::system::events::EventStream;
use crate::system::names::NameObserver;
use crate::system::scheduler::Scheduler;

/// A handle to an actor system, used to spawn and find actors. Cheap to clone; all clones refer to
/// the same system.
///
/// Dropping the handles does not stop the actors. Call [`ActorSystem::shutdown`] to do so.
///
/// ```
/// use akt::prelude::*;
///
/// # fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
/// let system = ActorSystem::new("bank")?;
/// assert_eq!(system.name(), "bank");
/// assert!(system.find_any("/user/nobody").is_none());
/// system.shutdown().await;
/// # Ok(()) }) }
/// ```
#[derive(Clone)]
pub struct ActorSystem {
    pub(super) core: Arc<Core>,
    /// The default `Home` for actors.
    home: Arc<Home>,
    request: RequestLink,
}

thread_safe! { ActorSystem { core, home, request } }

impl ActorSystem {
    /// Starts a system with the default options on the current tokio runtime.
    ///
    /// # Errors
    /// Fails if there is no runtime, the name is invalid, or the watchdog thread cannot be spawned.
    pub fn new(name: impl Into<String>) -> Result<Self, SystemError> {
        Self::builder(name).start()
    }

    /// Returns a builder for configuring a new system.
    pub fn builder(name: impl Into<String>) -> ActorSystemBuilder {
        ActorSystemBuilder::new(name.into())
    }

    pub(super) fn from_core(core: Arc<Core>) -> Self {
        let home = core.home();
        Self {
            core,
            home,
            request: RequestLink::default(),
        }
    }

    /// Returns the handle that hand-written routes extract, which keeps their request in the tasks that they spawn.
    #[cfg(feature = "http")]
    pub(crate) fn for_routes(&self) -> Self {
        self.linked_to(RequestLink::of_route_state())
    }

    #[cfg(any(feature = "http", feature = "cluster"))]
    pub(crate) fn linked_to(&self, request: RequestLink) -> Self {
        Self {
            request,
            ..self.clone()
        }
    }

    /// Returns the link of a reference that is made now.
    #[inline]
    pub(crate) fn request_link(&self) -> RequestLink {
        self.request.for_reference()
    }

    /// Returns the system's name.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.core.name
    }

    /// Returns the number of workers that run actors.
    #[must_use]
    pub fn workers(&self) -> usize {
        self.core.dispatcher.workers()
    }

    /// Returns the tokio runtime that the system was started on. All system tasks run there,
    /// regardless of the caller's runtime.
    pub(crate) fn runtime(&self) -> &task::Handle {
        &self.core.runtime
    }

    /// Returns the system's resource limits.
    pub(crate) fn bounds(&self) -> Bounds {
        self.core.bounds
    }

    /// Returns the default `Home`, type-erased as in
    /// [`RefTarget::home`](crate::actor::RefTarget::home).
    pub(crate) fn home(&self) -> Arc<dyn Any + Send + Sync> {
        Arc::clone(&self.home) as _
    }

    pub(crate) fn services(&self) -> &dyn Services {
        HomeServices::of(&self.home)
    }

    /// 64 random bits.
    pub(crate) fn random(&self) -> u64 {
        self.core.random()
    }

    /// Returns a builder that spawns `actor` as a top-level actor when awaited.
    ///
    /// An actor without a factory cannot be restarted, so by default its first failure stops it.
    /// See [`ActorSystem::spawn_with`].
    pub fn spawn<A: Actor>(&self, actor: A) -> SpawnOf<'static, A, Once<A>> {
        Spawn::top(Arc::clone(&self.home), Once(actor)).linked_to(self.request.clone())
    }

    /// Returns a builder that spawns a restartable top-level actor when awaited. `factory` creates
    /// the initial state and the state after each restart.
    pub fn spawn_with<A: Actor, F>(&self, factory: F) -> SpawnOf<'static, A, Factory<A>>
    where
        F: Fn() -> A + Send + Sync + 'static,
    {
        Spawn::top(Arc::clone(&self.home), Factory(Box::new(factory)))
            .linked_to(self.request.clone())
    }

    /// Looks up a running actor by name or path. Returns `None` if there is none or it is not an
    /// `A`.
    ///
    /// Use `find::<Account>(…)` for an actor type, or `find::<dyn Ledger>(…)` for any actor that
    /// implements a protocol. A bare name is resolved under `/user`. An actor with
    /// [reactivation](crate::actor::Spawn::reactivate) is found even while passivated.
    #[must_use]
    pub fn find<A: Facet + ?Sized>(&self, name: &str) -> Option<A::Ref> {
        let actor: ActorRef<A::Protocol> =
            match self.core.names.activation_slot(&ActorPath::resolve(name)) {
                Some(kept) => {
                    let found = kept.facet(&self.home, TypeId::of::<A::Protocol>())?;
                    *found.downcast().ok()?
                }
                None => self.find_unlinked(name)?.facet()?,
            };
        Some(A::reference(actor.linked_to(self.request_link())))
    }

    /// Looks up an actor of any type by name or path.
    #[must_use]
    pub fn find_any(&self, name: &str) -> Option<AnyRef> {
        Some(self.find_unlinked(name)?.linked_to(self.request_link()))
    }

    /// Like [`find_any`](Self::find_any), for a reference that akt may keep after the current HTTP request.
    pub(crate) fn find_unlinked(&self, name: &str) -> Option<AnyRef> {
        self.core.names.find(&ActorPath::resolve(name))
    }

    /// Reinstates the actor with this name or path if it is suspended. Returns `false` if there is
    /// no such actor. See [`ActorRef::reinstate`](crate::actor::ActorRef::reinstate).
    pub fn reinstate(&self, name: &str) -> bool {
        let actor = self.find_unlinked(name);
        actor.inspect(AnyRef::reinstate).is_some()
    }

    /// Restarts the actor with this name or path. Returns `false` if there is no such actor. See
    /// [`ActorRef::restart`](crate::actor::ActorRef::restart).
    pub fn restart(&self, name: &str) -> bool {
        let actor = self.find_unlinked(name);
        actor.inspect(AnyRef::restart).is_some()
    }

    /// Suspends the actor with this name or path. Returns `false` if there is no such actor. See
    /// [`ActorRef::suspend`](crate::actor::ActorRef::suspend).
    pub fn suspend(&self, name: &str) -> bool {
        let actor = self.find_unlinked(name);
        actor.inspect(AnyRef::suspend).is_some()
    }

    /// Returns the number of top-level actors.
    #[must_use]
    pub fn top_level_actors(&self) -> usize {
        self.core.roots.count()
    }

    /// Returns the event stream, which carries both system and application events.
    #[must_use]
    pub fn events(&self) -> EventStream {
        self.core.events.linked_to(self.request.clone())
    }

    /// Subscribes to dead letters: messages that never reached a handler. The newest `capacity` are
    /// buffered; older ones are dropped and counted.
    #[must_use]
    pub fn dead_letters(&self, capacity: usize) -> DeadLetters {
        DeadLetters::new(&self.core.events, capacity)
    }

    /// Returns the total number of dead letters so far.
    #[must_use]
    pub fn dead_letter_count(&self) -> u64 {
        self.core.dead_letter_sink.total()
    }

    /// Returns the live top-level actors.
    #[cfg(feature = "testkit")]
    pub(crate) fn roots(&self) -> Vec<AnyRef> {
        self.core.roots.all()
    }

    /// Returns a batch of top-level actors with their positions, and the next position.
    #[cfg(feature = "admin")]
    pub(crate) fn roots_from(&self, from: u64, slots: usize) -> (Vec<(u64, AnyRef)>, Option<u64>) {
        self.core.roots.range(from, slots)
    }

    /// Makes the watchdog check soon whether a busy task holds up timers and sockets.
    #[cfg(feature = "remote")]
    pub(crate) fn rouse_watchdog(&self) {
        self.core.dispatcher.rouse_watchdog();
    }

    /// Returns the default dispatcher.
    #[cfg(any(feature = "testkit", feature = "remote", feature = "persistence"))]
    pub(crate) fn dispatcher(&self) -> &crate::dispatch::Dispatcher {
        &self.core.dispatcher
    }

    #[cfg(feature = "cluster")]
    pub(crate) fn has_dispatcher(&self, name: &str) -> bool {
        self.core.dispatchers.contains(name)
    }

    /// Records a dead letter.
    pub(crate) fn note_dead_letter(&self, letter: DeadLetter) {
        self.core.dead_letter(letter);
    }

    /// Returns the scheduler, which sends delayed and periodic messages.
    #[must_use]
    pub fn scheduler(&self) -> Scheduler {
        Scheduler::new(Arc::clone(&self.core))
    }

    /// Registers the wire names of a grain type, which is not spawned by name.
    #[allow(dead_code, reason = "only used by grains")]
    pub(crate) fn declare<A: Actor>(&self) -> Result<(), Box<WireNameTaken>> {
        declare(crate::actor::cell::CellVTable::of::<A>(), &*self.core)
    }

    /// Notifies `observer` of every current and future named actor, until the observer is dropped.
    #[allow(dead_code, reason = "only used by remoting")]
    pub(crate) fn on_published(&self, observer: &Arc<impl NameObserver>) {
        self.core.names.observe(observer);
    }
}

impl fmt::Debug for ActorSystem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ActorSystem")
            .field("name", &self.core.name)
            .finish_non_exhaustive()
    }
}

/// Gives an actor's context access to its system. Included in the prelude.
pub trait SystemExt {
    /// Returns the system that this actor belongs to.
    fn system(&self) -> ActorSystem;

    /// Returns the system's extension of type `T`. See
    /// [`ActorSystemBuilder::extension`](crate::system::ActorSystemBuilder::extension).
    fn extension<T: Send + Sync + 'static>(&self) -> Option<Arc<T>> {
        self.system().extension()
    }
}

impl<A> Ctx<A> {
    /// Returns the time of day, by the clock that reminders use. Unlike `SystemTime::now`, it follows
    /// virtual time in tests, and ignores a wrong clock on a node of a cluster with durable grains.
    ///
    /// A host of a durable kind compares its clock with those of up to four members that run grains: at startup,
    /// every 30 s, and when it jumps. Clocks agree if they are within a second. The host uses the first time that
    /// exists:
    ///
    /// 1. That of a majority of at least two members.
    /// 2. That of a member and the store, if they agree. A time from `wall_clock_from` is not compared with the
    ///    store's.
    /// 3. That of a clock that has not jumped since the last agreement.
    /// 4. The earliest. If that clock is wrong, a delay that began meanwhile ends early when it is corrected.
    ///
    /// While it cannot read other clocks, the host ignores jumps of its own. A sole member whose store has no clock
    /// uses its own, unless former peers have shown it to be ahead. Nodes without durable kinds always use their
    /// own.
    #[must_use]
    pub fn now(&self) -> std::time::SystemTime {
        self.system().core.schedules.wall.checked_now()
    }
}

impl<A> SystemExt for Ctx<A> {
    fn system(&self) -> ActorSystem {
        let core = self
            .services()
            .downcast_ref::<Core>()
            .and_then(|core| core.me.upgrade());
        match core {
            Some(core) => ActorSystem::from_core(core),
            None => unreachable!(
                "invariant: the services of a cell are its system, which the cell keeps alive"
            ),
        }
    }
}
