//! Spawning actors.
//!
//! A name is reserved before the start hook runs and published afterward. A starting actor
//! therefore owns its name but cannot be looked up.
//!
//! Spawn methods name their [`Spawn`] return type through the actor's reference type. Spawning a
//! non-actor then causes one error, without follow-up errors about `Spawn` and its future.

mod launch;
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

use crate::actor::call::request_attempt::RequestLink;
use crate::actor::cell::deadlock::waiter::LifecycleWait;
use crate::actor::context::Ctx;
use crate::actor::error::{AskError, SpawnError};
use crate::actor::macro_support::hints::HasFactory;
use crate::actor::mailbox::kind::MailboxKind;
use crate::actor::metrics::MetricsLevel;
use crate::actor::path::ActorPath;
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::reply::Receiver;
use crate::actor::spawn::launch::{Parent, Settings, around, launch};
use crate::actor::spawn::options::{Given, Options, Placed};
use crate::actor::traits::{Actor, TypedRef};
use crate::base::backoff::Backoff;
use crate::base::panic::{catch, contain};
use crate::dispatch::Home;
use crate::supervision::{Directive, DirectiveOnce, Failure, Restart};

/// An actor source that holds a single value and cannot restart.
#[derive(Debug)]
pub struct Once<A>(pub(crate) A);

/// An actor source that builds fresh state for the start and each restart.
pub struct Factory<A>(pub(crate) Box<dyn Fn() -> A + Send + Sync>);

impl<A> fmt::Debug for Factory<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Factory")
    }
}

/// The initial state and optional factory, or the factory's panic payload.
pub(crate) type First<A> =
    Result<(A, Option<Box<dyn Fn() -> A + Send + Sync>>), Box<dyn Any + Send>>;

/// A source of actors: [`Once`] or [`Factory`].
pub trait Source<A> {
    /// The supervision directives available with this source.
    type Directive: Into<Directive>;

    /// The initial state and optional factory, or the factory's panic payload.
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
                // Dropping a user value may panic.
                contain(|| drop(self.0));
                Err(payload)
            }
        }
    }
}

/// A new actor and the receiver for its start hook's result, if it has a hook.
type Begun<A> = (
    ActorRef<<A as Actor>::Protocol>,
    Option<Receiver<(), SpawnError>>,
);

/// A builder for an actor. Awaiting it spawns the actor and waits for the start hook.
#[must_use = "nothing is spawned until this is awaited, or started with `.start()`"]
pub struct Spawn<'a, A: Actor, S> {
    source: S,
    parent: Parent<'a>,
    mailbox: MailboxKind,
    options: Option<Box<Options>>,
    given: Option<Box<Given>>,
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

    /// Links the new actor's reference to `request`.
    #[inline]
    pub(crate) fn linked_to(mut self, request: RequestLink) -> Self {
        if request.is_set() {
            self.given().request = request;
        }
        self
    }

    #[inline]
    fn request_link(&self) -> RequestLink {
        match &self.given {
            Some(given) => given.request.clone(),
            None => RequestLink::default(),
        }
    }

    /// Sets the name used for lookups, which must be unique among siblings.
    ///
    /// A name has 1 to 256 bytes and no `/`, `$` or control characters.
    pub fn name(mut self, name: impl Into<String>) -> Self {
        self.given().name = Some(name.into());
        self
    }

    /// Overrides the actor's declared mailbox.
    pub fn mailbox(mut self, mailbox: MailboxKind) -> Self {
        self.mailbox = mailbox;
        self
    }

    fn options(&mut self) -> &mut Options {
        self.options.get_or_insert_default()
    }

    pub(super) fn given(&mut self) -> &mut Given {
        self.given.get_or_insert_default()
    }

    /// Sets the timeout for the `start` and `started` hooks, including on restarts. Defaults to 30
    /// seconds. A hook that times out is dropped and counts as failed.
    pub fn start_timeout(mut self, limit: Duration) -> Self {
        self.options().start_timeout = Some(limit);
        self
    }

    /// Sets the timeout for the stop hook. Defaults to 5 seconds. On timeout, the hook is dropped,
    /// the event is logged and the actor terminates.
    pub fn stop_timeout(mut self, limit: Duration) -> Self {
        self.options().stop_timeout = Some(limit);
        self
    }

    /// Provides a dependency, such as a connection or configuration, for `ctx.dependency::<T>()`.
    ///
    /// It replaces any earlier value of the same type, survives restarts, and is dropped by the
    /// time termination is reported. Every dependency that the actor
    /// [requires](crate::actor::ActorSpec::requires) must be provided.
    pub fn with<T: Send + Sync + 'static>(self, value: T) -> Self {
        self.with_shared(Arc::new(value))
    }

    /// Like [`with`](Self::with), for a shared value.
    pub fn with_shared<T: Send + Sync + 'static>(mut self, value: Arc<T>) -> Self {
        self.options().dependencies.insert(value);
        self
    }

    /// Runs the actor on a named dispatcher [added](crate::system::ActorSystemBuilder::dispatcher)
    /// to the system. Children inherit it by default.
    pub fn dispatcher(mut self, name: impl Into<Arc<str>>) -> Self {
        self.options().placed = Placed::On(name.into());
        self
    }

    /// Runs the actor on a dedicated thread that exits with it. Use this for long computations or
    /// APIs with thread affinity. Its children run on the dispatcher it would otherwise have used.
    pub fn pinned(mut self) -> Self {
        self.options().placed = Placed::Pinned;
        self
    }

    /// Overrides the stash capacity, which covers `ctx.stash(…)` and messages waiting for another
    /// state. Defaults to 1024.
    pub fn stash(mut self, messages: usize) -> Self {
        self.options().stash = Some(messages);
        self
    }

    /// Sets the decider for this actor's failures, overriding the system's supervision. Use
    /// [`restart`](Self::restart) to set the restart budget.
    ///
    /// The failure carries the actor's error type, so it can be matched exhaustively. Without a
    /// factory, the decider returns [`DirectiveOnce`](crate::supervision::DirectiveOnce), which has
    /// no `Restart`. A panic in the decider stops the actor.
    ///
    /// A failed initial start is returned as a spawn error. Only a failed restart reaches the
    /// decider.
    pub fn decide<D>(mut self, decide: D) -> Self
    where
        D: Fn(&Failure<A::Fault>) -> S::Directive + Send + Sync + 'static,
    {
        self.options().decide = Some(Box::new(move |failure| decide(&failure.typed()).into()));
        self
    }

    /// Sets the value returned by [`Ctx::identity`], such as a grain's key.
    pub fn identity(mut self, identity: Arc<dyn Any + Send + Sync>) -> Self {
        self.given().identity = Some(identity);
        self
    }

    /// Makes the actor an activation of a grain.
    #[cfg(feature = "cluster")]
    pub(crate) fn owner(mut self, owner: Arc<dyn crate::actor::cell::services::Owner>) -> Self {
        let given = self.given();
        given.slot = Some(Arc::clone(&owner) as _);
        given.owner = Some(owner);
        self
    }

    #[cfg(feature = "cluster")]
    pub(crate) fn grant(mut self, grant: Option<Arc<crate::actor::grant::Grant>>) -> Self {
        self.given().grant = grant;
        self
    }

    /// Replaces the options with those of a grain kind.
    #[cfg(feature = "cluster")]
    pub(crate) fn with_options(mut self, options: Option<Box<Options>>) -> Self {
        self.options = options;
        self
    }

    /// Spawns the actor without waiting for its start hook. Messages are queued until the hook
    /// completes. If it fails, asks fail with `Stopped`.
    ///
    /// # Errors
    /// Fails if:
    ///
    /// - the name is taken or invalid;
    /// - another type has the same [wire name](SpawnError::WireNameTaken);
    /// - the factory panics;
    /// - the parent or the system is stopping;
    /// - a [required](crate::actor::ActorSpec::requires) dependency is missing;
    /// - the dispatcher does not exist; or
    /// - the thread for a [pinned](Self::pinned) actor cannot be started.
    pub fn start(self) -> Result<A::Ref, SpawnError> {
        let request = self.request_link();
        let (actor_ref, _) = self.begin_with(false)?;
        Ok(A::Ref::from_actor_ref(actor_ref.linked_to(request)))
    }

    pub(super) fn begin(self) -> Result<Begun<A>, SpawnError> {
        self.begin_with(true)
    }

    /// Spawns the actor. With `waits`, the caller receives the start hook's result.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn begin_with(self, waits: bool) -> Result<Begun<A>, SpawnError> {
        let parent = self.parent;
        let mailbox = self.mailbox;
        let settings = |options, given| Settings {
            parent,
            mailbox,
            options,
            given,
            waits,
        };
        match (self.options, self.given) {
            // Most spawns have no options. Constant arguments let the compiler remove most of the
            // work.
            (None, None) => launch(self.source, settings(None, None)),
            (options, given) => Self::launch_with_options(self.source, settings(options, given)),
        }
    }

    #[inline(never)]
    fn launch_with_options(source: S, settings: Settings<'a>) -> Result<Begun<A>, SpawnError> {
        launch(source, settings)
    }
}

// With the bound on the impl block, rustc would report a missing method.
impl<A: Actor, S: Source<A>> Spawn<'_, A, S> {
    /// Sets the restart budget, the backoff and the action when the budget is exhausted. Overrides
    /// the system's policy, which defaults to 5 restarts within 10 seconds.
    ///
    /// Only an actor with a factory (`spawn_with`) can be restarted:
    ///
    /// ```compile_fail
    /// # use akt::prelude::*;
    /// # fn example<A: Actor>(system: &ActorSystem, actor: A) {
    /// let spawn = system.spawn(actor).restart(akt::supervision::Restart::default());
    /// # }
    /// ```
    pub fn restart(mut self, restart: Restart) -> Self
    where
        S: HasFactory,
    {
        self.options().restart = Some(restart);
        self
    }

    /// Retries a failed start up to `times` times, with fresh state and the given backoff.
    /// There are no retries by default. The spawn waits for the final attempt, and each gets the
    /// full [`start_timeout`](Self::start_timeout).
    ///
    /// Each restart and reactivation has the same retries, during which messages wait. Supervision
    /// sees the failure of a restart only once they are used up.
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
    pub fn start_retries(mut self, times: u32, pauses: Backoff) -> Self
    where
        S: HasFactory,
    {
        let options = self.options();
        options.start_retries = times;
        options.start_backoff = pauses;
        self
    }
}

/// The spawn settings of a reactivatable actor.
pub(super) struct Recipe<A: Actor> {
    pub(super) home: Arc<Home>,
    pub(super) factory: Box<dyn Fn() -> A + Send + Sync>,
    pub(super) mailbox: MailboxKind,
    pub(super) options: Option<Box<Options>>,
    pub(super) given: Given,
}

impl<A: Actor> Spawn<'static, A, Factory<A>> {
    /// Extracts the spawn settings.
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
    /// Creates a top-level spawn for an already reserved path.
    pub(super) fn activation(
        home: &Arc<Home>,
        source: S,
        options: Option<Box<Options>>,
        path: ActorPath,
    ) -> Self {
        let mut spawn = Self::top(Arc::clone(home), source);
        spawn.options = options;
        spawn.given().path = Some(path);
        spawn
    }
}

/// The receiver for a start hook's result.
pub(super) type Started = Option<Receiver<(), SpawnError>>;

/// Waits for a start hook.
pub(super) async fn started(receiver: Started) -> Result<(), SpawnError> {
    match receiver {
        Some(receiver) => receiver.await.map_err(spawn_error),
        None => Ok(()),
    }
}

fn spawn_error(error: AskError<SpawnError>) -> SpawnError {
    match error {
        AskError::Handler(error) => error,
        fault => SpawnError::Ended(fault.to_string()),
    }
}

impl<A: Actor, S: Source<A>> IntoFuture for Spawn<'_, A, S> {
    type Output = Result<A::Ref, SpawnError>;
    type IntoFuture = Spawning<A>;

    /// Spawns the actor now; the future waits for its start hook.
    fn into_future(self) -> Spawning<A> {
        let request = self.request_link();
        match self.begin() {
            Ok((actor_ref, receiver)) => Spawning {
                result: Some(Ok(A::Ref::from_actor_ref(actor_ref.linked_to(request)))),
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

/// A future that waits for a spawned actor's start hook.
///
/// A failed start is reported after the hook's children have terminated and the name is released,
/// so the actor can be spawned again immediately. Children that exceed the actor's
/// [`stop_timeout`](Spawn::stop_timeout) are killed.
///
/// # Cancellation
/// Dropping the future does not stop the actor.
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
            if let Err(error) = outcome {
                return Poll::Ready(Err(spawn_error(error)));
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
    /// Overrides the system's metrics level for this actor. The default is counters only.
    pub fn metrics(mut self, metrics: MetricsLevel) -> Self {
        self.given().metrics = Some(metrics);
        self
    }
}

/// The [`Spawn`] of an actor `A` that comes from `S`.
pub type SpawnOf<'a, A, S> = <<A as Actor>::Ref as Spawned<'a, A, S>>::Spawn;

/// Maps the reference type of actor `A` to its spawn builder. Implemented for all types.
pub trait Spawned<'a, A, S> {
    /// [`Spawn`]
    type Spawn;
}

impl<'a, A: Actor, S, R> Spawned<'a, A, S> for R {
    type Spawn = Spawn<'a, A, S>;
}
