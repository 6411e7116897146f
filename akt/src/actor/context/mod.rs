//! The actor context, through which handlers spawn children, watch, stop and fail.
//!
//! # Soundness
//!
//! A context is stored in the cell it points to. Only the owner of a turn lends it out, and the
//! actor's own reference count keeps the cell alive during the turn, so the pointer is valid
//! whenever a method runs.
//!
//! With nested turns, user code can hold two `&mut` contexts and `std::mem::swap` them. Each would
//! then point to a cell that may have another type or be freed first. A context therefore records
//! its offset in its cell. [`Ctx::base_ptr`], the only accessor of the pointer, panics on a
//! mismatch before any dereference. The other fields do not depend on the cell and are safe to
//! swap.

pub(super) mod attach;
pub(super) mod behavior;
pub(super) mod pipe;
pub(super) mod timer;
pub(super) mod untyped;

use std::any::Any;
use std::collections::BTreeMap;
use std::error::Error;
use std::fmt;
use std::future::Future;
use std::marker::PhantomData;
use std::ptr::{self, NonNull};
use std::sync::Arc;

use futures_util::future::BoxFuture;

use crate::actor::call::message_context::MessageContext;
use crate::actor::call::origin::Origin;
use crate::actor::cell::pending::in_flight::Later;
use crate::actor::cell::{Base, current, setup};
use crate::actor::error::SpawnError;
use crate::actor::macro_support::error_counter::ErrorCounter;
use crate::actor::message::Signal;
use crate::actor::path::ActorPath;
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::refs::any::AnyRef;
use crate::actor::refs::target::StopKind;
use crate::actor::remoting::codec::Remoting;
use crate::actor::reply::{Handover, Reply};
use crate::actor::spawn::options::Dependencies;
use crate::actor::spawn::{Factory, Once, Spawn, SpawnOf};
use crate::actor::step::ticket::after_commit;
use crate::actor::traits::{Actor, Protocol, TypedRef};
use crate::dispatch::task::TaskHandle;
use crate::supervision::Strategy;

/// The actor type parameter of an untyped context.
#[derive(Debug)]
pub enum AnyActor {}

/// An actor's interface to the runtime.
///
/// Handlers and hooks take `ctx: &mut Ctx`, or `ctx: &mut Ctx<Self>` for typed methods such as
/// [`Ctx::this`].
///
/// A context panics on use if it was exchanged with another actor's through [`std::mem::swap`].
#[repr(C)]
pub struct Ctx<A = AnyActor> {
    base: NonNull<Base>,
    extras: Option<Box<CtxExtras>>,
    /// The context's byte offset from `base`.
    distance: u32,
    stop: Option<StopKind>,
    /// Whether a stop or a failure is pending.
    request: bool,
    closed: bool,
    /// Invariant, because [`Ctx::this`] casts the cell to one of exactly this type.
    actor: PhantomData<fn(A) -> A>,
}

/// Lazily allocated context fields.
#[derive(Default)]
pub(crate) struct CtxExtras {
    /// The actors that are watched, by incarnation.
    watching: BTreeMap<u64, AnyRef>,
    /// The tasks that watch actors on other nodes.
    watching_remote: BTreeMap<u64, TaskHandle>,
    failure: Option<Box<dyn Error + Send + Sync>>,
    identity: Option<Arc<dyn Any + Send + Sync>>,
    dependencies: Dependencies,
    /// The tasks of deferred replies.
    tasks: Vec<TaskHandle>,
    /// The count of pending deferred replies.
    later: Option<Arc<Later>>,
}

// SAFETY: the pointer targets the containing cell, and the context changes owners with that cell.
#[allow(unsafe_code)]
unsafe impl<A> Send for Ctx<A> {}
// SAFETY: shared access reads only the cell's shared part and fields that are never written while
// the context is borrowed.
#[allow(unsafe_code)]
unsafe impl<A> Sync for Ctx<A> {}

impl<A> Ctx<A> {
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn new(
        base: NonNull<Base>,
        identity: Option<Arc<dyn Any + Send + Sync>>,
        dependencies: Option<Dependencies>,
    ) -> Self {
        let extras = (identity.is_some() || dependencies.is_some()).then(|| {
            Box::new(CtxExtras {
                identity,
                dependencies: dependencies.unwrap_or_default(),
                ..CtxExtras::default()
            })
        });
        Self {
            base,
            extras,
            distance: u32::MAX,
            stop: None,
            request: false,
            closed: false,
            actor: PhantomData,
        }
    }

    /// Records the context's final position, which makes it usable.
    ///
    /// # Safety
    /// The context is stored in the initialized cell that it points to.
    #[cfg_attr(not(debug_assertions), inline(always))]
    #[allow(unsafe_code)]
    pub(crate) unsafe fn stays_here(&mut self) {
        self.distance = self.measured().unwrap_or(u32::MAX);
    }

    /// Returns the current byte offset from `base`, if it is in range.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn measured(&self) -> Option<u32> {
        let distance = ptr::from_ref(self)
            .addr()
            .checked_sub(self.base.addr().get())?;
        u32::try_from(distance).ok()
    }

    #[inline]
    #[allow(unsafe_code)]
    pub(crate) fn base(&self) -> &Base {
        // SAFETY: the context is stored in this cell, which the current turn keeps alive.
        unsafe { self.base_ptr().as_ref() }
    }

    /// Returns the containing cell.
    ///
    /// # Panics
    /// Panics if the context was swapped with another actor's. See the module docs.
    #[inline]
    pub(crate) fn base_ptr(&self) -> NonNull<Base> {
        assert!(
            self.measured() == Some(self.distance),
            "this context was exchanged with that of another actor; do not swap contexts"
        );
        self.base
    }

    /// Returns a new reference to this context's actor.
    #[inline]
    #[allow(unsafe_code)]
    pub(crate) fn to_any_ref(&self) -> AnyRef {
        // SAFETY: as in `base`.
        unsafe { AnyRef::borrow(self.base_ptr()) }
    }

    fn extras(&mut self) -> &mut CtxExtras {
        self.extras.get_or_insert_default()
    }

    /// Returns this context with the actor type erased.
    #[must_use]
    #[allow(unsafe_code)]
    pub fn untyped(&self) -> &Ctx {
        // SAFETY: the parameter appears in a PhantomData only, and the layout is repr(C).
        unsafe { &*ptr::from_ref(self).cast::<Ctx>() }
    }

    /// Returns this context with the actor type erased.
    #[allow(unsafe_code)]
    pub fn untyped_mut(&mut self) -> &mut Ctx {
        // SAFETY: the parameter appears in a PhantomData only, and the layout is repr(C).
        unsafe { &mut *ptr::from_mut(self).cast::<Ctx>() }
    }

    /// Returns the actor's path.
    #[must_use]
    pub fn path(&self) -> ActorPath {
        self.base().path()
    }

    /// The incarnation of this actor. A restart keeps it.
    #[must_use]
    pub fn uid(&self) -> u64 {
        self.base().uid
    }

    /// Returns a builder for a child actor. Children stop when their parent terminates or restarts.
    ///
    /// The child has no factory and cannot restart, so its first failure stops it. See
    /// [`Ctx::spawn_with`].
    pub fn spawn<C: Actor>(&mut self, child: C) -> SpawnOf<'_, C, Once<C>> {
        Spawn::child(self.untyped_mut(), Once(child))
    }

    /// Returns a builder for a child that `factory` creates at the start and on each restart.
    pub fn spawn_with<C: Actor, F>(&mut self, factory: F) -> SpawnOf<'_, C, Factory<C>>
    where
        F: Fn() -> C + Send + Sync + 'static,
    {
        Spawn::child(self.untyped_mut(), Factory(Box::new(factory)))
    }

    /// Returns the parent, or `None` if there is none or it is not an `F`, which is an actor type or
    /// a protocol. The parent of a routee is its pool.
    #[must_use]
    pub fn parent<F: crate::actor::Facet + ?Sized>(&self) -> Option<F::Ref> {
        let parent = self.base().parent()?;
        let owner = parent.base().owner().cloned();
        let grain = owner.and_then(|owner| owner.reference(parent.clone())?.downcast().ok());
        let parent = grain.map(|grain| *grain).or_else(|| parent.facet());
        parent.map(F::reference)
    }

    /// Returns the live children in spawn order.
    #[must_use]
    pub fn children(&self) -> Vec<AnyRef> {
        self.base().children()
    }

    /// Sets which siblings a child's failure affects; by default, none. Applies to all children
    /// from now on.
    ///
    /// A sibling without a factory is stopped instead of restarted. The directive takes effect
    /// between messages, and an awaiting handler is dropped. The sibling's own restart budget does
    /// not apply.
    pub fn strategy(&mut self, strategy: Strategy) {
        self.base().set_strategy(strategy);
    }

    /// Returns `true` if the caller is no longer waiting for the reply.
    ///
    /// The ask was dropped or timed out, the request was canceled, or another recipient replied.
    /// The check is cheap enough to make between the steps of an async handler.
    ///
    /// ```
    /// # #[cfg(feature = "macros")] mod example {
    /// # use akt::prelude::*;
    /// # #[actor]
    /// # struct Search { pages: Vec<String> }
    /// #[handlers]
    /// impl Search {
    ///     #[handler]
    ///     pub async fn count(&mut self, word: String, ctx: &mut Ctx) -> usize {
    ///         let mut found = 0;
    ///         for page in &self.pages {
    ///             if ctx.is_abandoned() {
    ///                 break;
    ///             }
    ///             found += page.matches(&word).count();
    ///             tokio::task::yield_now().await;
    ///         }
    ///         found
    ///     }
    /// }
    /// # }
    /// ```
    ///
    /// # Limits
    /// Cancellation does not wake the handler. This returns `false` for tells, and outside async
    /// handlers that return their reply. A handler that takes a [`Reply`] can use
    /// [`Reply::is_abandoned`].
    #[must_use]
    pub fn is_abandoned(&self) -> bool {
        current::is_abandoned(self.base_ptr())
    }

    /// Returns the number of times the actor has restarted.
    #[must_use]
    pub fn restarts(&self) -> u32 {
        self.base().restarts()
    }

    /// Stops this actor after the current message.
    pub fn stop(&mut self) {
        self.stop = Some(StopKind::Stop);
        self.request = true;
    }

    /// Stops this actor after everything that is in its mailbox now.
    pub fn drain(&mut self) {
        if self.stop.is_none() {
            self.stop = Some(StopKind::Drain);
            self.request = true;
        }
    }

    /// Fails this actor after the current message, which triggers supervision. The current reply is
    /// still sent. In a start hook, this fails the start.
    ///
    /// The decider receives an error of the type in `#[actor(fails = E)]` as
    /// [`Failure::Error`](crate::supervision::Failure::Error), and any other as
    /// [`Failure::Other`](crate::supervision::Failure::Other).
    pub fn fail(&mut self, error: impl Into<Box<dyn Error + Send + Sync>>) {
        self.extras().failure = Some(error.into());
        self.request = true;
    }

    /// Watches `target` for termination. Repeated calls have no effect.
    ///
    /// The `#[on(terminated)]` method runs exactly once, after all messages that `target` sent to
    /// this actor. If `target` has already terminated, the notification is sent immediately.
    ///
    /// See [`ActorRef::stopped`] for grains and cluster-wide names.
    ///
    /// # Errors
    /// Returns [`NotLocal`] for a custom target or a stateless worker, and for a grain if the system has no grain service.
    pub fn watch<P: Protocol>(&mut self, target: &ActorRef<P>) -> Result<(), NotLocal> {
        let Some(target) = target.local() else {
            return self.watch_remote(target);
        };
        let uid = target.uid();
        if self.extras().watching.insert(uid, target.clone()).is_none() {
            target.watch(self.to_any_ref());
        }
        Ok(())
    }

    fn watch_remote<P: Protocol>(&mut self, target: &ActorRef<P>) -> Result<(), NotLocal> {
        if !self.extras().watching_remote.contains_key(&target.uid()) {
            let terminated = target.watch_remote().ok_or(NotLocal)?;
            let me = self.to_any_ref();
            let task = self.base().services().spawn_task(Box::pin(async move {
                me.signal(Signal::Terminated(Box::new(terminated.await)));
            }));
            self.extras().watching_remote.insert(target.uid(), task);
        }
        Ok(())
    }

    /// Cancels [`Ctx::watch`]. No `Terminated` for `target` is handled afterward.
    pub fn unwatch<P: Protocol>(&mut self, target: &ActorRef<P>) {
        let Some(target) = target.local() else {
            self.extras().watching_remote.remove(&target.uid());
            return;
        };
        let uid = target.uid();
        self.extras().watching.remove(&uid);
        target.unwatch(self.uid());
    }

    /// Runs `future` concurrently with the actor and sends its output to `reply`. Handlers that
    /// return a future use this.
    ///
    /// A panic in the future fails the ask with [`Panicked`](crate::actor::AskError::Panicked). It
    /// does not fail the actor, which may have moved on to other messages. The future is dropped on
    /// termination or restart.
    ///
    /// Deferred replies, pipes and requests share a limit of 1024, configurable with
    /// `#[actor(in_flight = …)]`. At the limit, messages for such handlers wait in order and still
    /// use mailbox capacity. Other messages are handled.
    pub fn detach<F, T, E>(&mut self, future: F, reply: Reply<T, E>)
    where
        F: Future<Output = Result<T, E>> + Send + 'static, // runs on any thread, so it can capture only `Send` values
        T: Send + 'static,
        E: Send + 'static,
    {
        self.spawn_reply(future, reply, None);
    }

    /// Like [`detach`](Self::detach), and counts a failure as an error of the handler.
    #[doc(hidden)]
    pub fn __detach<F, T, E>(&mut self, future: F, reply: Reply<T, E>, errors: ErrorCounter)
    where
        F: Future<Output = Result<T, E>> + Send + 'static, // runs on any thread, so it can capture only `Send` values
        T: Send + 'static,
        E: Send + 'static,
    {
        self.spawn_reply(future, reply, Some(errors));
    }

    fn spawn_reply<T: Send + 'static, E: Send + 'static>(
        &mut self,
        future: impl Future<Output = Result<T, E>> + Send + 'static,
        reply: Reply<T, E>,
        errors: Option<ErrorCounter>,
    ) {
        reply.passes(Handover::Away);
        let actor = self.to_any_ref();
        let errors = errors.and_then(|errors| errors.detach(&actor, reply.is_tell()));
        let open = self.later().begin(actor);
        let task = async move {
            let _open = open;
            // `reply` is moved before the await, so a panic drops it before `_open`.
            reply.send({
                let counter = errors;
                let result = future.await;
                if let Some(counter) = counter.filter(|_| result.is_err()) {
                    counter.note_error();
                }
                result
            });
        };
        let task = self.spawn_owned(task);
        // A rebuild after an abort keeps these tasks, so that of a start hook replaces the earlier one.
        drop(setup::take_retired(|_: &TaskHandle| true));
        setup::own(|| task.share());
        let tasks = &mut self.extras().tasks;
        if tasks.len() == tasks.capacity() {
            tasks.retain(|task| !task.is_over());
            // Double the capacity to amortize the next scan.
            tasks.reserve(tasks.len().max(4));
        }
        tasks.push(task);
    }

    /// Spawns a task in the message's context. It starts once a durable step has committed, and
    /// ends with a strict grain's lease.
    fn spawn_owned(&self, task: impl Future<Output = ()> + Send + 'static) -> TaskHandle {
        let task: BoxFuture<'static, ()> = match MessageContext::current() {
            Some(context) => Box::pin(context.around(task)),
            None => Box::pin(task),
        };
        let task: BoxFuture<'static, ()> = Box::pin(Origin::Service.around(task));
        #[cfg(feature = "cluster")]
        let task = crate::actor::grant::while_valid(task);
        self.base().services().spawn_task(after_commit(task))
    }

    /// Records that the handler takes ownership of the current reply.
    #[doc(hidden)]
    #[must_use]
    pub fn hand<T, E>(&self, reply: Reply<T, E>) -> Reply<T, E> {
        let base = self.base();
        reply.passes(Handover::to_handler(base.uid, base.processed()));
        reply
    }

    /// The count of pending deferred replies.
    fn later(&mut self) -> &Arc<Later> {
        self.extras().later.get_or_insert_default()
    }

    /// The count of pending deferred replies.
    pub(crate) fn count_later(&self) -> usize {
        let later = self
            .extras
            .as_ref()
            .and_then(|extras| extras.later.as_ref());
        later.map_or(0, |later| later.count())
    }

    /// Wakes the actor when a deferred reply completes. Returns how many are pending.
    pub(crate) fn await_later(&mut self) -> usize {
        self.later().wait()
    }

    /// Returns the identity set at spawn, such as a grain's key.
    #[must_use]
    pub fn identity<K: Send + Sync + 'static>(&self) -> Option<&K> {
        match self.base().owner() {
            Some(owner) => owner.identity().downcast_ref(),
            None => self.extras.as_ref()?.identity.as_ref()?.downcast_ref(),
        }
    }

    /// Returns the dependency of type `T` provided with `.with(value)`.
    #[must_use]
    pub fn dependency<T: Send + Sync + 'static>(&self) -> Option<Arc<T>> {
        self.extras.as_ref()?.dependencies.get()
    }

    /// Returns the system's services, for extension traits in higher layers.
    pub(crate) fn services(&self) -> &(dyn Any + Send + Sync) {
        self.base().services().as_any()
    }

    /// Makes the cell check for pending work before the next message.
    pub(crate) fn look(&mut self) {
        self.request = true;
    }

    /// Takes the tasks of deferred replies so that they can be dropped.
    pub(crate) fn take_tasks(&mut self) -> Vec<TaskHandle> {
        let extras = self.extras.as_mut();
        extras.map_or_else(Vec::new, |extras| std::mem::take(&mut extras.tasks))
    }

    /// Returns `true` if the actor watches another.
    pub(crate) fn is_watching(&self) -> bool {
        let extras = self.extras.as_ref();
        extras
            .is_some_and(|extras| !extras.watching.is_empty() || !extras.watching_remote.is_empty())
    }

    /// Returns `true` if a deferred reply is pending.
    pub(crate) fn has_tasks(&self) -> bool {
        let extras = self.extras.as_ref();
        extras.is_some_and(|extras| extras.tasks.iter().any(|task| !task.is_over()))
    }

    /// Whether a stop or a failure waits for the engine. Reading resets it.
    #[inline]
    pub(crate) fn take_request(&mut self) -> bool {
        self.request && std::mem::take(&mut self.request)
    }

    /// Whether a stop or a failure is pending.
    pub(crate) fn has_request(&self) -> bool {
        self.request
    }

    /// Whether the actor has asked itself to stop, and not to drain.
    pub(crate) fn stops_at_once(&self) -> bool {
        self.stop == Some(StopKind::Stop)
    }

    pub(crate) fn take_stop(&mut self) -> Option<StopKind> {
        self.stop.take()
    }

    pub(crate) fn take_failure(&mut self) -> Option<Box<dyn Error + Send + Sync>> {
        self.extras.as_mut()?.failure.take()
    }

    pub(crate) fn has_failure(&self) -> bool {
        self.extras
            .as_ref()
            .is_some_and(|extras| extras.failure.is_some())
    }

    /// Returns `false` for the termination of an actor that is no longer watched.
    pub(crate) fn admits(&mut self, signal: &Signal) -> bool {
        let Signal::Terminated(terminated) = signal else {
            return true;
        };
        self.extras.as_mut().is_some_and(|extras| {
            extras.watching.remove(&terminated.uid).is_some()
                || extras.watching_remote.remove(&terminated.uid).is_some()
        })
    }

    /// # Errors
    /// Fails if the actor no longer accepts children.
    pub(crate) fn check_open(&self) -> Result<(), SpawnError> {
        if self.closed {
            Err(SpawnError::Stopping)
        } else {
            Ok(())
        }
    }

    /// Removes all watches of the terminating actor `uid`, so that they do not leak.
    pub(crate) fn unwatch_all(&mut self, uid: u64) {
        let Some(extras) = &mut self.extras else {
            return;
        };
        for watched in std::mem::take(&mut extras.watching).into_values() {
            watched.unwatch(uid);
        }
    }

    /// No children from now on.
    pub(crate) fn close(&mut self) {
        self.closed = true;
    }

    /// Takes the user values out so that they can be dropped safely.
    pub(crate) fn take_extras(&mut self) -> Option<Box<CtxExtras>> {
        self.extras.take()
    }
}

impl Ctx {
    /// Restores the actor type.
    ///
    /// # Safety
    /// The context is stored in a cell of an `A`.
    #[inline]
    #[allow(unsafe_code)]
    pub(in crate::actor) unsafe fn typed_mut<A>(&mut self) -> &mut Ctx<A> {
        // SAFETY: the parameter appears in a PhantomData only, and the layout is repr(C).
        unsafe { &mut *(self as *mut Self as *mut Ctx<A>) }
    }
}

impl<A: Actor> Ctx<A> {
    /// Returns a reference to this actor. Requires a `&mut Ctx<Self>`.
    ///
    /// In a grain, calls through the reference reactivate the grain and follow it to other nodes.
    /// Topics and group routers keep the grain after it is passivated. Death watch, metrics, repeating
    /// schedules and other subscriptions refer to the current activation.
    #[must_use]
    #[allow(unsafe_code)]
    pub fn this(&self) -> A::Ref {
        if <A::Remoting as Remoting>::REMOTE
            && let Some(owner) = self.base().owner()
            && let Some(grain) = Arc::clone(owner).reference(self.to_any_ref())
            && let Ok(grain) = grain.downcast()
        {
            return A::Ref::from_actor_ref(*grain);
        }
        self.base().retain();
        // SAFETY: the context is stored in a cell of A, and the count was just incremented.
        A::Ref::from_actor_ref(unsafe { ActorRef::from_head(self.base_ptr().cast()) })
    }
}

impl<A> fmt::Debug for Ctx<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Ctx")
            .field("path", &self.path())
            .field("uid", &self.uid())
            .finish_non_exhaustive()
    }
}

/// The operation requires an actor in this process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "this operation requires a reference to one local actor; perform it on a routee or on \
     `ctx.this()`, or read metrics with `Remote::actor_stats`"
)]
#[non_exhaustive]
pub struct NotLocal;

#[cfg(test)]
mod tests {
    use std::mem::swap;
    use std::ptr::{self, NonNull};

    use super::Ctx;
    use crate::base::panic::catch;

    /// A fake cell that contains only a context.
    struct Cell(Ctx);

    #[allow(unsafe_code)]
    fn cell() -> Box<Cell> {
        let ctx = Ctx::new(NonNull::dangling(), None, None);
        let mut cell = Box::new(Cell(ctx));
        cell.0 = Ctx::new(NonNull::from(cell.as_ref()).cast(), None, None);
        // SAFETY: the test only compares addresses, and never dereferences the cell.
        unsafe { cell.0.stays_here() };
        cell
    }

    #[test]
    fn swapped_context_cannot_reach_a_cell() {
        let mut one = cell();
        let mut other = cell();
        let leads = |cell: &Cell| catch(|| cell.0.base_ptr().addr().get()).ok();
        let place = |cell: &Cell| Some(ptr::from_ref(cell).addr());
        assert_eq!(leads(&one), place(&one));
        swap(&mut one.0, &mut other.0);
        assert_eq!((leads(&one), leads(&other)), (None, None));
        swap(&mut one.0, &mut other.0);
        assert_eq!((leads(&one), leads(&other)), (place(&one), place(&other)));
    }
}
