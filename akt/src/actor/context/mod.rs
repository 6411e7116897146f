//! What a handler may do beside its own work: spawn children, watch, stop, fail.
//!
//! # Soundness
//!
//! A context lies in the cell that it points to, and is lent by the owner of a turn only, in which the actor's own count keeps the
//! cell: so the pointer is valid whenever a method runs. Users get it by `&mut`, and who has two of them at once, from a turn inside
//! of another, can exchange them by `std::mem::swap`. Then each would point to a cell that may be of another type, and be freed
//! before this one. So a context knows how far behind the start of its cell it lies, and [`Ctx::base_ptr`], the only way to the
//! pointer, panics if that is not so, before it is followed. What else is in a context may be exchanged: it depends on no cell.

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

use crate::actor::call::message_context::MessageContext;
use crate::actor::cell::pending::in_flight::Later;
use crate::actor::cell::{Base, current};
use crate::actor::dead_letter::{DeadLetter, DeadLetterReason};
use crate::actor::error::SpawnError;
use crate::actor::message::Signal;
use crate::actor::path::ActorPath;
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::refs::any::AnyRef;
use crate::actor::refs::target::StopKind;
use crate::actor::remoting::codec::Remoting;
use crate::actor::reply::{Handover, Reply};
use crate::actor::spawn::options::Dependencies;
use crate::actor::spawn::{Factory, Once, Spawn, SpawnOf};
use crate::actor::traits::{Actor, Protocol, TypedRef};
use crate::dispatch::task::TaskHandle;
use crate::supervision::Strategy;

/// The actor type of a context whose actor's type does not matter.
#[derive(Debug)]
pub enum AnyActor {}

/// An actor's view of its surroundings. Handlers and hooks take it as `ctx: &mut Ctx`, or as
/// `ctx: &mut Ctx<Self>` to get the actor's own typed reference by [`Ctx::this`].
///
/// It stays with its actor: one that was exchanged with the context of another actor, by [`std::mem::swap`], panics when it is used.
#[repr(C)]
pub struct Ctx<A = AnyActor> {
    base: NonNull<Base>,
    rare: Option<Box<CtxExtras>>,
    /// How many bytes behind `base` it lies.
    distance: u32,
    stop: Option<StopKind>,
    /// Something waits for the engine: a stop or a failure.
    request: bool,
    closed: bool,
    actor: PhantomData<fn() -> A>,
}

/// What most contexts never need.
#[derive(Default)]
pub(crate) struct CtxExtras {
    /// The actors that are watched, by incarnation.
    watching: BTreeMap<u64, AnyRef>,
    failure: Option<Box<dyn Error + Send + Sync>>,
    identity: Option<Arc<dyn Any + Send + Sync>>,
    dependencies: Dependencies,
    /// What goes on behind the mailbox.
    tasks: Vec<TaskHandle>,
    /// How many of them are not over.
    later: Option<Arc<Later>>,
}

// SAFETY: the pointer is to the cell that the context lies in, and goes with it from owner to owner.
#[allow(unsafe_code)]
unsafe impl<A> Send for Ctx<A> {}
// SAFETY: shared access reads the shared part of the cell, and what is written only while nobody has the context by reference.
#[allow(unsafe_code)]
unsafe impl<A> Sync for Ctx<A> {}

impl<A> Ctx<A> {
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn new(
        base: NonNull<Base>,
        identity: Option<Arc<dyn Any + Send + Sync>>,
        dependencies: Option<Dependencies>,
    ) -> Self {
        let rare = (identity.is_some() || dependencies.is_some()).then(|| {
            Box::new(CtxExtras {
                identity,
                dependencies: dependencies.unwrap_or_default(),
                ..CtxExtras::default()
            })
        });
        Self {
            base,
            rare,
            distance: u32::MAX,
            stop: None,
            request: false,
            closed: false,
            actor: PhantomData,
        }
    }

    /// The context lies where it will stay, and can be used from now on.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn stays_here(&mut self) {
        self.distance = self.measured().unwrap_or(u32::MAX);
    }

    /// How many bytes behind `base` it lies now, if that can be.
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
        // SAFETY: the context lies in that cell, which its turn keeps.
        unsafe { self.base_ptr().as_ref() }
    }

    /// The cell that the context lies in.
    ///
    /// # Panics
    /// If the context was exchanged with that of another actor: see the head of this file.
    #[inline]
    pub(crate) fn base_ptr(&self) -> NonNull<Base> {
        assert!(
            self.measured() == Some(self.distance),
            "this context was exchanged with that of another actor: leave each with its own"
        );
        self.base
    }

    fn rare(&mut self) -> &mut CtxExtras {
        self.rare.get_or_insert_default()
    }

    /// The same context without the actor's type.
    #[must_use]
    #[allow(unsafe_code)]
    pub fn untyped(&self) -> &Ctx {
        // SAFETY: the parameter appears in a PhantomData only, and the layout is repr(C).
        unsafe { &*ptr::from_ref(self).cast::<Ctx>() }
    }

    /// The same context without the actor's type.
    #[allow(unsafe_code)]
    pub fn untyped_mut(&mut self) -> &mut Ctx {
        // SAFETY: the parameter appears in a PhantomData only, and the layout is repr(C).
        unsafe { &mut *ptr::from_mut(self).cast::<Ctx>() }
    }

    /// Where this actor is.
    #[must_use]
    pub fn path(&self) -> ActorPath {
        self.base().path()
    }

    /// The incarnation of this actor. A restart keeps it.
    #[must_use]
    pub fn uid(&self) -> u64 {
        self.base().uid
    }

    /// A child of this actor, ready to be spawned. Children end when their parent ends or restarts.
    ///
    /// Without a factory it cannot be restarted: the first failure stops it. See [`Ctx::spawn_with`].
    pub fn spawn<C: Actor>(&mut self, child: C) -> SpawnOf<'_, C, Once<C>> {
        Spawn::child(self.untyped_mut(), Once(child))
    }

    /// A child of this actor, built by `factory` now and for each restart.
    pub fn spawn_with<C: Actor, F>(&mut self, factory: F) -> SpawnOf<'_, C, Factory<C>>
    where
        F: Fn() -> C + Send + Sync + 'static,
    {
        Spawn::child(self.untyped_mut(), Factory(Box::new(factory)))
    }

    /// The children that have not ended, in the order in which they were spawned.
    #[must_use]
    pub fn children(&self) -> Vec<AnyRef> {
        self.base().children()
    }

    /// Whom else a failure of one child concerns; by default nobody. It counts from now on, for all children.
    ///
    /// A sibling that is to be restarted and has no factory is stopped. It obeys between two messages; a handler that
    /// waits is dropped. What the sibling's own budget allows does not count for it.
    pub fn strategy(&mut self, strategy: Strategy) {
        self.base().set_strategy(strategy);
    }

    /// Whether whoever asked for what this handler does waits no more: the ask was dropped or timed out, the request was
    /// cancelled, or another one has answered. Work for the answer is in vain then. To look costs nothing worth mentioning,
    /// so an async handler may do so between its steps.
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
    /// Nothing wakes a handler for this: it sees it when it looks. False if nobody has asked, since a message that was told
    /// is to be handled; false for askers on other nodes, of whom it is not known; and false outside of async handlers that
    /// return their answer. One that takes a [`Reply`] has [`Reply::is_abandoned`].
    #[must_use]
    pub fn is_abandoned(&self) -> bool {
        current::is_abandoned(self.base_ptr())
    }

    /// How often this actor was restarted: 0 in its first life.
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

    /// Fails this actor after the current message: its supervision decides. The answer of the current message is
    /// still sent. In a start hook it fails the start.
    ///
    /// An error of the actor's own type, `#[actor(fails = E)]`, reaches its decider as that
    /// ([`Failure::Error`](crate::supervision::Failure::Error)), any other one as
    /// [`Failure::Other`](crate::supervision::Failure::Other).
    pub fn fail(&mut self, error: impl Into<Box<dyn Error + Send + Sync>>) {
        self.rare().failure = Some(error.into());
        self.request = true;
    }

    /// Asks to be told when `target` ends, by the method that is marked `#[on(terminated)]`: exactly once, after
    /// every message that it sent to this actor, and at once if it has ended before. Watching twice is once.
    ///
    /// # Errors
    /// [`NotLocal`] if the actor is not of this process.
    pub fn watch<P: Protocol>(&mut self, target: &ActorRef<P>) -> Result<(), NotLocal> {
        let target = target.local().ok_or(NotLocal)?;
        let uid = target.uid();
        if self.rare().watching.insert(uid, target.clone()).is_none() {
            target.watch(AnyRef::borrow(self.base_ptr()));
        }
        Ok(())
    }

    /// Takes back [`Ctx::watch`]: after this, no `Terminated` of `target` is handled.
    pub fn unwatch<P: Protocol>(&mut self, target: &ActorRef<P>) {
        let Some(target) = target.local() else { return };
        let uid = target.uid();
        self.rare().watching.remove(&uid);
        target.unwatch(self.uid());
    }

    /// Goes on with the answer to the current message behind the mailbox: the actor takes the next message at once, and
    /// `reply` is answered when `future` is through. What a handler becomes that returns a future.
    ///
    /// A panic of the future fails the ask as [`Panicked`](crate::actor::AskError::Panicked) and is not one of the actor,
    /// which may have handled other messages since. The future is dropped when the actor ends or is restarted.
    ///
    /// At most [1024](crate::base::limits::IN_FLIGHT) of them, together with the pipes and requests of the actor, or as many
    /// as `#[actor(in_flight = …)]` says, go on at once. Beyond that the messages for such handlers wait with their room in
    /// the mailbox, in their order; other messages are handled.
    pub fn detach<F, T, E>(&mut self, future: F, reply: Reply<T, E>)
    where
        F: Future<Output = Result<T, E>> + Send + 'static, // it runs on any thread: move only what is `Send` into it
        T: Send + 'static,
        E: Send + 'static,
    {
        reply.passes(Handover::Away);
        let actor = AnyRef::borrow(self.base_ptr());
        let open = self.later().begin(actor);
        let task = async move {
            let _open = open;
            reply.send(future.await);
        };
        let services = self.base().services();
        let task = match MessageContext::current() {
            Some(context) => services.spawn_task(Box::pin(context.scope(task))),
            None => services.spawn_task(Box::pin(task)),
        };
        let tasks = &mut self.rare().tasks;
        if tasks.len() == tasks.capacity() {
            tasks.retain(|task| !task.is_over());
            // Room for as many again, so that the next look comes when it pays.
            tasks.reserve(tasks.len().max(4));
        }
        tasks.push(task);
    }

    /// The reply of the message that is handled now is given to its handler, which may keep it or give it away.
    #[doc(hidden)]
    #[must_use]
    pub fn hand<T, E>(&self, reply: Reply<T, E>) -> Reply<T, E> {
        let base = self.base();
        reply.passes(Handover::to_handler(base.uid, base.processed()));
        reply
    }

    /// Counts what goes on behind the mailbox.
    fn later(&mut self) -> &Arc<Later> {
        self.rare().later.get_or_insert_default()
    }

    /// How many futures go on behind the mailbox.
    pub(crate) fn count_later(&self) -> usize {
        let later = self.rare.as_ref().and_then(|rare| rare.later.as_ref());
        later.map_or(0, |later| later.count())
    }

    /// Has the actor woken when one of them is over. How many go on then still.
    pub(crate) fn await_later(&mut self) -> usize {
        self.later().wait()
    }

    /// What the actor was spawned for, if the spawn said so: the key of a grain.
    #[must_use]
    pub fn identity<K: Send + Sync + 'static>(&self) -> Option<&K> {
        match self.base().owner() {
            Some(owner) => owner.identity().downcast_ref(),
            None => self.rare.as_ref()?.identity.as_ref()?.downcast_ref(),
        }
    }

    /// What the actor was given by its spawn with `.with(value)`, by type.
    #[must_use]
    pub fn dependency<T: Send + Sync + 'static>(&self) -> Option<Arc<T>> {
        self.rare.as_ref()?.dependencies.get()
    }

    /// Notes a message from another node that could not be decoded.
    #[cold]
    pub(crate) fn undecodable(&self, method: &'static str) {
        let base = self.base();
        base.services().dead_letter(DeadLetter::new(
            base.path(),
            base.uid,
            method,
            DeadLetterReason::Undecodable,
        ));
    }

    /// The system's services, for extension traits of upper floors.
    pub(crate) fn services(&self) -> &(dyn Any + Send + Sync) {
        self.base().services().as_any()
    }

    /// Sees to it that the engine looks before the next message.
    pub(crate) fn look(&mut self) {
        self.request = true;
    }

    /// What goes on behind the mailbox, to be dropped.
    pub(crate) fn take_tasks(&mut self) -> Vec<TaskHandle> {
        let rare = self.rare.as_mut();
        rare.map_or_else(Vec::new, |rare| std::mem::take(&mut rare.tasks))
    }

    /// Whether something goes on behind the mailbox.
    pub(crate) fn has_tasks(&self) -> bool {
        let rare = self.rare.as_ref();
        rare.is_some_and(|rare| rare.tasks.iter().any(|task| !task.is_over()))
    }

    /// Whether a stop or a failure waits for the engine. Reading resets it.
    #[inline]
    pub(crate) fn take_request(&mut self) -> bool {
        self.request && std::mem::take(&mut self.request)
    }

    /// Whether a stop or a failure waits for the engine.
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
        self.rare.as_mut()?.failure.take()
    }

    /// Whether a signal is to be handled: not the end of an actor that is no longer watched.
    pub(crate) fn admits(&mut self, signal: &Signal) -> bool {
        let Signal::Terminated(terminated) = signal else {
            return true;
        };
        self.rare
            .as_mut()
            .and_then(|rare| rare.watching.remove(&terminated.uid))
            .is_some()
    }

    /// # Errors
    /// When the actor is past its children.
    pub(crate) fn check_open(&self) -> Result<(), SpawnError> {
        if self.closed {
            Err(SpawnError::Stopping)
        } else {
            Ok(())
        }
    }

    /// Takes back every watch, when the actor `uid` ends: what it watches must not remember it for ever.
    pub(crate) fn unwatch_all(&mut self, uid: u64) {
        let Some(rare) = &mut self.rare else { return };
        for watched in std::mem::take(&mut rare.watching).into_values() {
            watched.unwatch(uid);
        }
    }

    /// No children from now on.
    pub(crate) fn close(&mut self) {
        self.closed = true;
    }

    /// What the context holds of users, to be dropped where that cannot harm.
    pub(crate) fn take_rare(&mut self) -> Option<Box<CtxExtras>> {
        self.rare.take()
    }
}

impl<A: Actor> Ctx<A> {
    /// This actor's own reference, of a context that is taken as `&mut Ctx<Self>`.
    ///
    /// In a grain, calls through the reference reactivate the grain and follow it to other nodes.
    /// Death watch, subscriptions and metrics refer to the current activation.
    #[must_use]
    #[allow(unsafe_code)]
    pub fn this(&self) -> A::Ref {
        if <A::Remoting as Remoting>::REMOTE
            && let Some(owner) = self.base().owner()
            && let Some(grain) = Arc::clone(owner).reference(AnyRef::borrow(self.base_ptr()))
            && let Ok(grain) = grain.downcast()
        {
            return A::Ref::from_actor_ref(*grain);
        }
        self.base().retain();
        // SAFETY: the context lies in a cell of A, and the count was just taken.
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

/// The actor is not of this process, and what was asked of it can be asked of actors of this process only.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "only actors of this process can be watched, suspended or reinstated; do it on the actor's own node"
)]
#[non_exhaustive]
pub struct NotLocal;

#[cfg(test)]
mod tests {
    use std::mem::swap;
    use std::ptr::{self, NonNull};

    use super::Ctx;
    use crate::base::panic::catch;

    /// Lies as a cell does, with nothing in it that could be reached.
    struct Cell(Ctx);

    fn cell() -> Box<Cell> {
        let ctx = Ctx::new(NonNull::dangling(), None, None);
        let mut cell = Box::new(Cell(ctx));
        cell.0 = Ctx::new(NonNull::from(cell.as_ref()).cast(), None, None);
        cell.0.stays_here();
        cell
    }

    #[test]
    fn a_context_that_was_exchanged_leads_to_no_cell() {
        let (mut one, mut other) = (cell(), cell());
        let leads = |cell: &Cell| catch(|| cell.0.base_ptr().addr().get()).ok();
        let place = |cell: &Cell| Some(ptr::from_ref(cell).addr());
        assert_eq!(leads(&one), place(&one));
        swap(&mut one.0, &mut other.0);
        assert_eq!((leads(&one), leads(&other)), (None, None));
        swap(&mut one.0, &mut other.0);
        assert_eq!((leads(&one), leads(&other)), (place(&one), place(&other)));
    }
}
