//! From a value to a running actor: options, the two phases of a name, the start hook.
//!
//! A name is reserved first, the start hook runs, then the actor becomes visible under its name: a lookup never
//! finds an actor that has not started, and a name that is starting is taken.
//!
//! What a spawn returns, as rustc is to see it: a [`Spawn`], by way of the actor's reference.
//!
//! Of a value that is no actor rustc would else say three things: that it is none, that there is no `Spawn` of it, and that this
//! `Spawn` is no future. What has no reference has no such type either, so that the first error is all.
//!
//! # Soundness
//!
//! A cell is created with three counts. One stays with the actor; the others are handed on here, each once: to the reference that
//! the spawn returns, and to whoever is above the actor. That one may stop the actor at once, and it may end on another thread
//! while this one goes on: the reference keeps the cell until then. If nobody above takes it in, no other thread has seen it, and it is
//! ended here.
//!
//! The claim on a cell that was created open is the spawner's, who gives it to the first turn. One that was created idle has none:
//! the first message or signal makes it.

pub(super) mod naming;
pub(crate) mod options;
pub(super) mod passivation;
pub(super) mod reactivation;

use std::any::Any;
use std::fmt;
use std::future::{Future, IntoFuture};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use crate::actor::cell::deadlock::waiter::LifecycleWait;
use crate::actor::cell::services::{Services, Tally, Tenant};
use crate::actor::cell::{self, Base, CellInit, Idle};
use crate::actor::context::Ctx;
use crate::actor::error::{AskError, SpawnError};
use crate::actor::event::Lifecycle;
use crate::actor::mailbox::kind::MailboxKind;
use crate::actor::mailbox::policy::MailboxPolicy;
use crate::actor::metrics::MetricsLevel;
use crate::actor::path::ActorPath;
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::refs::any::AnyRef;
use crate::actor::remoting::codec::Remoting;
use crate::actor::reply::{Receiver, Reply};
use crate::actor::spawn::naming::reserve;
use crate::actor::spawn::options::{Given, Options, Placed};
use crate::actor::traits::{Actor, TypedRef};
use crate::base::backoff::Backoff;
use crate::base::id::next_uid;
use crate::base::panic::{catch, contain};
use crate::dispatch::{Home, Runnable};
use crate::supervision::{Directive, DirectiveOnce, Failure, Restart};

/// Where new actors come from: a value, once.
#[derive(Debug)]
pub struct Once<A>(pub(crate) A);

/// Where new actors come from: a function that builds fresh state, for the first start and for each restart.
pub struct Factory<A>(pub(crate) Box<dyn Fn() -> A + Send + Sync>);

impl<A> fmt::Debug for Factory<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Factory")
    }
}

/// The first actor and how to build others, or what the factory panicked with.
pub(crate) type First<A> =
    Result<(A, Option<Box<dyn Fn() -> A + Send + Sync>>), Box<dyn Any + Send>>;

/// A source of actors: [`Once`] or [`Factory`].
pub trait Source<A> {
    /// What can be done about a failure of an actor that came from here.
    type Directive: Into<Directive>;

    /// The first actor, and how to build others; or what the factory panicked with.
    #[doc(hidden)]
    fn first(self) -> First<A>;
}

impl<A> Source<A> for Once<A> {
    type Directive = DirectiveOnce;

    #[inline]
    fn first(self) -> First<A> {
        Ok((self.0, None))
    }
}

impl<A> Source<A> for Factory<A> {
    type Directive = Directive;

    fn first(self) -> First<A> {
        match catch(&self.0) {
            Ok(actor) => Ok((actor, Some(self.0))),
            Err(payload) => {
                // It is a value of users.
                contain(|| drop(self.0));
                Err(payload)
            }
        }
    }
}

/// Where a new actor hangs in the tree.
enum Parent<'a> {
    Top(Arc<Home>),
    Actor(&'a mut Ctx),
}

/// A new actor, and whom its start hook is through for; none without a hook.
type Begun<A> = (
    ActorRef<<A as Actor>::Protocol>,
    Option<Receiver<(), SpawnError>>,
);

/// Where an actor lives, and the actor above it.
type Surroundings<'a> = (Arc<Home>, Option<&'a Ctx>);

impl<'a> Parent<'a> {
    /// What a child gets from here.
    fn surroundings(self) -> Result<Surroundings<'a>, SpawnError> {
        match self {
            Self::Top(home) => Ok((home, None)),
            Self::Actor(ctx) => {
                ctx.check_open()?;
                Ok((Arc::clone(around(ctx)), Some(ctx)))
            }
        }
    }
}

/// Lets whoever is above a new actor keep it; false if the system is stopping.
fn take_in(
    services: &dyn Services,
    above: Option<&Ctx>,
    (child, is_told): (&Base, bool),
    actor: AnyRef,
) -> bool {
    let Some(parent) = above.map(Ctx::base) else {
        return services.adopt(actor);
    };
    services.tally(child.uid, Tally::ChildSpawned);
    parent.add_child(actor);
    if is_told {
        child.event(|path, uid| Lifecycle::ChildSpawned {
            path,
            uid,
            parent: parent.path(),
        });
    }
    true
}

/// An actor that is ready to be spawned. Await it: it is spawned, and its start hook has run.
#[must_use = "nothing is spawned until this is awaited, or started with `.start()`"]
pub struct Spawn<'a, A: Actor, S> {
    source: S,
    parent: Parent<'a>,
    mailbox: MailboxKind,
    options: Option<Box<Options<A>>>,
    given: Option<Box<Given<A>>>,
    actor: std::marker::PhantomData<fn() -> A>,
}

impl<'a, A: Actor, S: Source<A>> Spawn<'a, A, S> {
    fn new(parent: Parent<'a>, source: S) -> Self {
        Self {
            source,
            parent,
            mailbox: A::MAILBOX,
            options: None,
            given: None,
            actor: std::marker::PhantomData,
        }
    }

    pub(crate) fn top(home: Arc<Home>, source: S) -> Self {
        Self::new(Parent::Top(home), source)
    }

    pub(crate) fn child(parent: &'a mut Ctx, source: S) -> Self {
        Self::new(Parent::Actor(parent), source)
    }

    /// Names the actor, uniquely among its siblings: it can be found by that name.
    ///
    /// 1 to 256 bytes, without `/`, `$` and control characters.
    pub fn name(mut self, name: impl Into<String>) -> Self {
        self.given().name = Some(name.into());
        self
    }

    /// Chooses the mailbox, instead of what the actor declares.
    pub fn mailbox(mut self, mailbox: MailboxKind) -> Self {
        self.mailbox = mailbox;
        self
    }

    fn options(&mut self) -> &mut Options<A> {
        self.options.get_or_insert_default()
    }

    pub(super) fn given(&mut self) -> &mut Given<A> {
        self.given.get_or_insert_default()
    }

    /// How long a start hook may run, the first and those of restarts, and the hook for the moment after it; by default
    /// [30 seconds](crate::base::limits::START_TIMEOUT). One that takes longer is dropped, and has failed.
    pub fn start_timeout(mut self, limit: Duration) -> Self {
        self.options().start_timeout = Some(limit);
        self
    }

    /// How long the stop hook may run; by default [5 seconds](crate::base::limits::STOP_TIMEOUT). One that takes longer
    /// is dropped, which is logged, and the actor ends.
    pub fn stop_timeout(mut self, limit: Duration) -> Self {
        self.options().stop_timeout = Some(limit);
        self
    }

    /// Gives the actor a value by its type, which `ctx.dependency::<T>()` gives out: a connection, a configuration. It is
    /// the actor's own, and is kept over restarts; the last one of a type counts. When the end of the actor is told, it is
    /// dropped. One that the actor [requires](crate::actor::ActorSpec::requires) has to be given.
    pub fn with<T: Send + Sync + 'static>(self, value: T) -> Self {
        self.with_shared(Arc::new(value))
    }

    /// [`with`](Self::with), for a value that others have as well.
    pub fn with_shared<T: Send + Sync + 'static>(mut self, value: Arc<T>) -> Self {
        self.options().dependencies.insert(value);
        self
    }

    /// Runs the actor on the dispatcher with that name, which the builder of the system has
    /// [added](crate::system::ActorSystemBuilder::dispatcher). Its children run there as well unless they say otherwise.
    pub fn dispatcher(mut self, name: impl Into<Arc<str>>) -> Self {
        self.options().placed = Placed::On(name.into());
        self
    }

    /// Runs the actor on a thread of its own, which ends with it: for one that computes for long, or calls what must
    /// always be called by the same thread. Its children run where it would have run.
    pub fn pinned(mut self) -> Self {
        self.options().placed = Placed::Pinned;
        self
    }

    /// How many messages the actor may keep back, by `ctx.stash(…)` or because of its state; instead of what it declares,
    /// by default [1024](crate::base::limits::STASH).
    pub fn stash(mut self, messages: usize) -> Self {
        self.options().stash = Some(messages);
        self
    }

    /// What to do about a failure of this actor; instead of this, the system-wide supervision decides. The budget of
    /// restarts is [`restart`](Self::restart)'s.
    ///
    /// The failure is typed by the actor's own error, so that the compiler checks that each kind of it is decided about.
    /// An actor without a factory cannot be restarted: there the decider answers with
    /// [`DirectiveOnce`](crate::supervision::DirectiveOnce), which has no `Restart`. A decider that panics stops the actor.
    ///
    /// A failed start is not decided about, unless it is that of a restart: it is an error of the spawn.
    pub fn decide<D>(mut self, decide: D) -> Self
    where
        D: Fn(&Failure<A::Fault>) -> S::Directive + Send + Sync + 'static,
    {
        self.options().decide = Some(Box::new(move |failure| decide(failure).into()));
        self
    }

    /// What the actor is for, as [`Ctx::identity`] will give it: the key of a grain.
    pub fn identity(mut self, identity: Arc<dyn Any + Send + Sync>) -> Self {
        self.given().identity = Some(identity);
        self
    }

    /// Makes the actor an activation of a grain.
    #[cfg(feature = "cluster")]
    pub(crate) fn owner(mut self, owner: Arc<dyn cell::services::Owner>) -> Self {
        let given = self.given();
        (given.slot, given.owner) = (Some(Arc::clone(&owner) as _), Some(owner));
        self
    }

    /// Spawns the actor without waiting for its start hook: messages wait until the hook is through. If the hook
    /// fails they are answered with `Stopped`.
    ///
    /// # Errors
    /// When the name is taken or invalid, or another type has that of this one [between nodes](SpawnError::WireNameTaken);
    /// when the factory panicked, or the parent or the system is stopping; when the actor
    /// [requires](crate::actor::ActorSpec::requires) what it was not given; when there is no dispatcher of the name that it
    /// was to run on, or the operating system refuses a thread for a [pinned](Self::pinned) one.
    pub fn start(self) -> Result<A::Ref, SpawnError> {
        let (actor_ref, _) = self.begin_with(false)?;
        Ok(A::Ref::from_actor_ref(actor_ref))
    }

    pub(super) fn begin(self) -> Result<Begun<A>, SpawnError> {
        self.begin_with(true)
    }

    /// Spawns the actor. `waits`: the caller wants to be told of its start hook.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn begin_with(mut self, waits: bool) -> Result<Begun<A>, SpawnError> {
        match (self.options.take(), self.given.take()) {
            // Most actors are spawned as they are. Where the compiler knows that, little is left of what follows.
            (None, None) => self.bear(None, None, waits),
            (options, given) => self.bear_dressed(options, given, waits),
        }
    }

    #[inline(never)]
    fn bear_dressed(
        self,
        options: Option<Box<Options<A>>>,
        given: Option<Box<Given<A>>>,
        waits: bool,
    ) -> Result<Begun<A>, SpawnError> {
        self.bear(options, given, waits)
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    #[allow(unsafe_code, clippy::too_many_lines)]
    fn bear(
        self,
        options: Option<Box<Options<A>>>,
        given: Option<Box<Given<A>>>,
        waits: bool,
    ) -> Result<Begun<A>, SpawnError> {
        let Self {
            source,
            parent,
            mailbox,
            ..
        } = self;
        check_required(options.as_deref())?;
        let (mut home, above) = parent.surroundings()?;
        if let Some(options) = &options {
            home = settle(&options.placed, home)?;
        }
        // The factory is a user's code: it runs before a name is reserved, since it may panic.
        let (actor, factory) = source.first().map_err(|payload| {
            let failure: Failure = Failure::from_panic(payload);
            SpawnError::Ended(failure.to_string())
        })?;
        let uid = next_uid();
        let (services, mut observation) = Tenant::observing(&home);
        let is_told = services.observes_lifecycle();
        let (mut passivation, mut evictable, mut metrics) = (A::PASSIVATION, false, None);
        let (mut named, mut identity, mut handoff) = (None, None, None);
        let (mut owner, mut slot) = (None, None);
        if let Some(given) = given {
            (owner, slot) = (given.owner, given.slot);
            named = given.path;
            if let Some(name) = given.name.filter(|_| named.is_none()) {
                named = Some(reserve::<A>(services, above.map(Ctx::base), name, uid)?);
            }
            (passivation, evictable, metrics) = (given.passivation, given.evictable, given.metrics);
            (identity, handoff) = (given.identity, given.handoff);
        }
        observation.metrics = metrics.unwrap_or(observation.metrics);
        let (spawner, receiver) = (A::HAS_START && waits).then(Reply::pair).unzip();
        let birth = CellInit {
            actor,
            factory,
            options,
            spawner,
            bound: entrance::<A>(services, mailbox),
            home,
            parent: above.map(|above| AnyRef::borrow(above.base_ptr())),
            named,
            identity,
            handoff,
            idle: Idle::new(passivation, evictable),
            observation,
            is_told,
            uid,
        };
        let begins = birth.begins();
        let head = cell::create(birth);
        // SAFETY: `create` gave us one count, which the reference takes over.
        let actor_ref = unsafe { ActorRef::from_head(head) };
        // SAFETY: the reference keeps the cell.
        let base = unsafe { &head.as_ref().base };
        let services = base.services();
        if let Some(owner) = owner {
            base.set_owner(owner);
        }
        // SAFETY: `create` gave us a count for whoever is above.
        let kept = unsafe { AnyRef::from_base(head.cast()) };
        if !take_in(services, above, (base, is_told), kept) {
            // SAFETY: the cell is new, and the reference to it is here.
            unsafe { cell::abort::<A>(head) };
            return Err(SpawnError::Stopping);
        }
        if let Some(slot) = slot {
            *slot.current().lock() = actor_ref.local();
        }
        if !A::HAS_START {
            if let Some(path) = base.named() {
                services.publish(path, AnyRef::borrow(head.cast()));
            }
            if is_told {
                base.event(|path, uid| Lifecycle::Started { path, uid });
            }
        }
        if begins {
            // SAFETY: the cell was created open, so this is its one claim.
            let claim = unsafe { Runnable::claim(head.cast()) };
            // SAFETY: the reference keeps the cell.
            unsafe { claim.schedule_newborn() };
        }
        Ok((actor_ref, receiver))
    }
}

impl<A: Actor> Spawn<'_, A, Factory<A>> {
    /// How often the actor may be restarted, how soon, and what comes then; instead of the system-wide supervision, by
    /// default 5 times within 10 seconds.
    ///
    /// Only an actor with a factory (`spawn_with`) can be restarted:
    ///
    /// ```compile_fail
    /// # use akt::prelude::*;
    /// # fn example<A: Actor>(system: &ActorSystem, actor: A) {
    /// let spawn = system.spawn(actor).restart(akt::supervision::Restart::default());
    /// # }
    /// ```
    pub fn restart(mut self, restart: Restart) -> Self {
        self.options().restart = Some(restart);
        self
    }

    /// How often a first start that fails is tried again with fresh state, and after which pauses; by default never.
    /// The spawn waits for the last one. Each gets the whole [`start_timeout`](Self::start_timeout).
    ///
    /// ```
    /// # use akt::prelude::*;
    /// # use akt::base::backoff::Backoff;
    /// # use std::time::Duration;
    /// # async fn example<A: Actor + Default>(system: &ActorSystem) -> Result<(), SpawnError> {
    /// let pauses = Backoff::exponential(Duration::from_millis(50), Duration::from_secs(1));
    /// let actor = system.spawn_with(A::default).start_retries(5, pauses).await?;
    /// # let _ = actor;
    /// # Ok(()) }
    /// ```
    pub fn start_retries(mut self, times: u32, pauses: Backoff) -> Self {
        let options = self.options();
        options.start_retries = times;
        options.start_backoff = pauses;
        self
    }
}

/// Where the children of an actor live unless they say otherwise: the thread of a pinned actor is its own.
fn around(parent: &Ctx) -> &Arc<Home> {
    let home = parent.base().home();
    home.pinned.as_ref().map_or(home, |pinned| &pinned.around)
}

/// What the mailbox has beside its lane.
#[inline]
fn entrance<A: Actor>(services: &dyn Services, mailbox: MailboxKind) -> Option<Arc<MailboxPolicy>> {
    if <A::Remoting as Remoting>::REMOTE && services.always_serializes() {
        MailboxPolicy::serialising::<A::Protocol>(mailbox)
    } else {
        MailboxPolicy::new::<A::Protocol>(mailbox)
    }
}

/// Whether the actor was given what it requires.
fn check_required<A: Actor>(options: Option<&Options<A>>) -> Result<(), SpawnError> {
    let required = A::requires();
    let missing = match options {
        Some(options) => options.dependencies.missing(&required),
        None => required.first().copied(),
    };
    missing.map_or(Ok(()), |missing| Err(SpawnError::Missing(missing.name())))
}

/// Where a new actor lives.
fn settle(placed: &Placed, around: Arc<Home>) -> Result<Arc<Home>, SpawnError> {
    match placed {
        Placed::Around => Ok(around),
        Placed::On(name) => Tenant::of(&around)
            .dispatcher(name)
            .ok_or_else(|| SpawnError::NoSuchDispatcher(name.to_string())),
        Placed::Pinned => Tenant::of(&around)
            .pin(Arc::clone(&around))
            .map_err(|error| SpawnError::Thread(error.to_string())),
    }
}

/// What an actor that comes back is spawned with.
pub(super) struct Recipe<A: Actor> {
    pub(super) home: Arc<Home>,
    pub(super) factory: Box<dyn Fn() -> A + Send + Sync>,
    pub(super) mailbox: MailboxKind,
    pub(super) options: Option<Box<Options<A>>>,
    pub(super) given: Given<A>,
}

impl<A: Actor> Spawn<'static, A, Factory<A>> {
    /// What the spawn says.
    pub(super) fn into_recipe(self) -> Recipe<A> {
        Recipe {
            home: match self.parent {
                Parent::Top(home) => home,
                Parent::Actor(ctx) => Arc::clone(around(ctx)),
            },
            factory: self.source.0,
            mailbox: self.mailbox,
            options: self.options,
            given: self.given.map_or_else(Given::default, |given| *given),
        }
    }
}

impl<A: Actor, S: Source<A>> Spawn<'static, A, S> {
    /// A spawn at the top under a path that is reserved already.
    pub(super) fn activation(
        home: &Arc<Home>,
        source: S,
        options: Option<Box<Options<A>>>,
        path: ActorPath,
    ) -> Self {
        let mut spawn = Self::top(Arc::clone(home), source);
        spawn.options = options;
        spawn.given().path = Some(path);
        spawn
    }
}

/// What is told of a start hook.
pub(super) type Started = Option<Receiver<(), SpawnError>>;

/// Waits for a start hook.
pub(super) async fn started(receiver: Started) -> Result<(), SpawnError> {
    let Some(receiver) = receiver else {
        return Ok(());
    };
    match receiver.await {
        Ok(()) => Ok(()),
        Err(AskError::Handler(error)) => Err(error),
        Err(fault) => Err(SpawnError::Ended(fault.to_string())),
    }
}

impl<A: Actor, S: Source<A>> IntoFuture for Spawn<'_, A, S> {
    type Output = Result<A::Ref, SpawnError>;
    type IntoFuture = Spawning<A>;

    /// Spawns the actor now; the future waits for its start hook.
    fn into_future(self) -> Spawning<A> {
        match self.begin() {
            Ok((actor_ref, receiver)) => Spawning {
                result: Some(Ok(A::Ref::from_actor_ref(actor_ref))),
                receiver,
                wait: LifecycleWait::default(),
            },
            Err(error) => Spawning {
                result: Some(Err(error)),
                receiver: None,
                wait: LifecycleWait::default(),
            },
        }
    }
}

impl<A: Actor, S> fmt::Debug for Spawn<'_, A, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Spawn")
            .field("actor", &A::NAME)
            .field("name", &self.given.as_ref().map(|given| &given.name))
            .finish_non_exhaustive()
    }
}

/// A spawned actor whose start hook may still run. A start that fails is told when the children that the hook has spawned
/// have ended and the name is free, so that the actor can be spawned again. Those that do not end within the actor's
/// [`stop_timeout`](Spawn::stop_timeout) are killed.
///
/// # Cancellation
/// Dropping it does not stop the actor.
#[must_use = "await it to learn whether the actor started"]
pub struct Spawning<A: Actor> {
    result: Option<Result<A::Ref, SpawnError>>,
    receiver: Option<Receiver<(), SpawnError>>,
    wait: LifecycleWait,
}

impl<A: Actor> Unpin for Spawning<A> {}

impl<A: Actor> Future for Spawning<A> {
    type Output = Result<A::Ref, SpawnError>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        if let Self {
            result: Some(Ok(child)),
            receiver: Some(receiver),
            wait,
        } = &mut *self
        {
            let outcome = match wait.poll(receiver, &|| child.as_actor_ref().local(), cx) {
                Poll::Pending => return Poll::Pending,
                Poll::Ready(outcome) => outcome,
            };
            self.receiver = None;
            match outcome {
                Ok(()) => {}
                Err(AskError::Handler(error)) => return Poll::Ready(Err(error)),
                Err(fault) => return Poll::Ready(Err(SpawnError::Ended(fault.to_string()))),
            }
        }
        self.result.take().map_or(Poll::Pending, Poll::Ready)
    }
}

impl<A: Actor> fmt::Debug for Spawning<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Spawning")
            .field("actor", &A::NAME)
            .finish_non_exhaustive()
    }
}

impl<A: Actor, S: Source<A>> Spawn<'_, A, S> {
    /// What is measured of this actor beside its counters, instead of what its system says; by default nothing.
    pub fn metrics(mut self, metrics: MetricsLevel) -> Self {
        self.given().metrics = Some(metrics);
        self
    }
}

/// The [`Spawn`] of an actor `A` that comes from `S`.
pub type SpawnOf<'a, A, S> = <<A as Actor>::Ref as Spawned<'a, A, S>>::Spawn;

/// Every type, as the reference of the actor `A`.
pub trait Spawned<'a, A, S> {
    /// [`Spawn`]
    type Spawn;
}

impl<'a, A: Actor, S, R> Spawned<'a, A, S> for R {
    type Spawn = Spawn<'a, A, S>;
}
