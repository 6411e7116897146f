//! Reactivation: a named actor that left memory comes back when a message is for it.
//!
//! ```text
//!            message                          leaves memory                    nothing waited
//!  Dormant ───────────▶ Waking ──▶ Active ───────────────────▶ Ending ─────────────────────────▶ Dormant
//!                          ▲          │                          │
//!                          └──────────┼───── messages waited ────┤
//!                                     └─ stopped, killed, failed ┴──▶ Gone
//! ```
//!
//! The *activation_slot* is what stays: the name, the factory, and messages that wait. References point to it, and it hands what
//! they send to the activation of the moment. One lock orders what must not race: a new activation is made only when the
//! one before is gone with its state, and what that one accepted and did not handle is handed to the new one, ahead of what
//! came since.
//!
//! No code of users runs under the lock, and a mailbox is not touched under it either: what a full one drops is a user's
//! value, and those who look at dead letters and lifecycle events are told in between. So an activation may end before the
//! one who makes it has handed over what waits. While the state is `Waking` the maker decides alone what comes next, and an
//! activation that ends leaves it a note.
//!
//! How an actor that comes back is spawned, and what its references point to. How it comes back stands in `reactivation.rs`.

use std::any::{Any, TypeId};
use std::collections::VecDeque;
use std::future::{Future, IntoFuture};
use std::pin::Pin;
use std::sync::Arc;
use std::{fmt, mem};

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;

use crate::actor::call::message_context::carry;
use crate::actor::cell::services::{AnyActivationSlot, Handoff, SpawnParts, Tenant};
use crate::actor::dead_letter::{DeadLetter, DeadLetterReason};
use crate::actor::error::{SendFault, SpawnError, Unsent};
use crate::actor::mailbox::kind::MailboxKind;
use crate::actor::message::StopReason;
use crate::actor::metrics::MetricsLevel;
use crate::actor::options::Passivation;
use crate::actor::path::ActorPath;
use crate::actor::protocol::facet::by_messages;
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::refs::any::AnyRef;
use crate::actor::refs::target::Activations;
use crate::actor::refs::target::{RefTarget, StopKind, Waiting};
use crate::actor::reply::unhandled;
use crate::actor::spawn::naming::reserve;
use crate::actor::spawn::options::Options;
use crate::actor::spawn::{Factory, First, Source, Spawn, Started, started};
use crate::actor::traits::{Actor, Protocol, TypedRef};
use crate::base::id::next_uid;
use crate::base::limits::REACTIVATION_WAITING;
use crate::base::panic::{catch, contain, discard};
use crate::dispatch::Home;

/// What an activation is made of, and gives back when it ends.
struct Parts<A: Actor> {
    factory: Box<dyn Fn() -> A + Send + Sync>,
    options: Option<Box<Options<A>>>,
}

/// What every activation is spawned with.
struct ActivationOptions {
    mailbox: MailboxKind,
    passivation: Passivation,
    evictable: bool,
    metrics: Option<MetricsLevel>,
    identity: Option<Arc<dyn Any + Send + Sync>>,
}

enum State<P> {
    Dormant,
    /// A new activation is being built.
    Waking,
    Active(ActorRef<P>),
    /// The activation ends, and has not said so yet.
    Ending,
    Gone,
}

struct Inner<P> {
    state: State<P>,
    /// What the ending activation had accepted and did not handle.
    given_back: VecDeque<P>,
    /// What came while there was no activation to take it.
    since: VecDeque<P>,
    /// Whether somebody asked the actor to end, and how at the hardest.
    stop: Option<StopKind>,
    /// Whether what waits is being handed to a new activation.
    handing: bool,
    /// Whether that one has ended meanwhile, and if so, whether it left memory.
    over: Option<bool>,
    /// Whether there will be no activation any more, and nothing is left to be told of.
    settled: bool,
}

impl<P> Inner<P> {
    fn ask_to_end(&mut self, how: StopKind) {
        let rank = |how: StopKind| match how {
            StopKind::Drain => 1,
            StopKind::Stop => 2,
            StopKind::Kill => 3,
        };
        if self.stop.is_none_or(|before| rank(before) < rank(how)) {
            self.stop = Some(how);
        }
    }
}

/// See the head of this file.
pub(crate) struct ActivationSlot<A: Actor> {
    path: ActorPath,
    uid: u64,
    /// How many messages may wait for the next activation.
    max_waiting: usize,
    manners: ActivationOptions,
    parts: Mutex<Option<Parts<A>>>,
    inner: Mutex<Inner<A::Protocol>>,
    /// Rung when there may be room.
    room: Notify,
    current: Mutex<Option<AnyRef>>,
}

/// An actor that is built already, for the spawn of an activation.
struct Built<A>(A, Box<dyn Fn() -> A + Send + Sync>);

impl<A> Source<A> for Built<A> {
    type Directive = crate::supervision::Directive;

    fn first(self) -> First<A> {
        Ok((self.0, Some(self.1)))
    }
}

impl<A: Actor> ActivationSlot<A> {
    fn deliver(
        self: &Arc<Self>,
        home: &Arc<Home>,
        mut message: A::Protocol,
    ) -> Result<(), Unsent<A::Protocol>> {
        let mut ended = None;
        let mut inner = loop {
            let mut inner = self.inner.lock();
            let State::Active(actor) = &inner.state else {
                break inner;
            };
            if ended.as_ref() == Some(actor) {
                // It has ended by itself, and is about to say so.
                inner.state = State::Ending;
                break inner;
            }
            let actor = actor.clone();
            drop(inner);
            match actor.deliver(message) {
                Err(Unsent {
                    fault: SendFault::Stopped,
                    message: back,
                }) => message = back,
                done => return done,
            }
            ended = Some(actor);
        };
        if matches!(inner.state, State::Gone) {
            drop(inner);
            let fault = SendFault::Stopped;
            return Err(Unsent { fault, message });
        }
        if inner.since.len() >= self.max_waiting {
            return Err(Unsent {
                fault: SendFault::MailboxFull,
                message,
            });
        }
        inner.since.push_back(carry(message));
        if matches!(inner.state, State::Dormant) {
            inner.state = State::Waking;
            drop(inner);
            // On a task: the factory may take its time, and whoever tells does not wait. Whoever waits for the start hook
            // waits for the answers.
            let waking = Waking(Some((Arc::clone(self), Arc::clone(home))));
            let task = async move { waking.run() };
            Tenant::of(home).spawn_task(Box::pin(task)).detach();
        }
        Ok(())
    }

    /// Makes an activation, and hands it what waits. The state is [`State::Waking`], set by the caller.
    fn wake(self: &Arc<Self>, home: &Arc<Home>) -> Result<Started, SpawnError> {
        let (started, mut again) = self.activate(home)?;
        while again {
            again = self.activate(home).is_ok_and(|(_, again)| again);
        }
        Ok(started)
    }

    /// As [`wake`](Self::wake); also whether the activation has ended meanwhile, and another is to be made.
    fn activate(self: &Arc<Self>, home: &Arc<Home>) -> Result<(Started, bool), SpawnError> {
        let built = self.build();
        self.inner.lock().handing = true;
        let begun = built.and_then(|(built, options)| {
            let spawn = Spawn::activation(home, built, options, self.path.clone());
            self.dress(spawn, home).begin()
        });
        let (actor, started) = match begun {
            Ok(begun) => begun,
            Err(error) => {
                self.vanish(home);
                return Err(error);
            }
        };
        let mut inner = self.hand_over(&actor);
        inner.handing = false;
        if let Some(left) = inner.over.take() {
            let again = self.after(inner, home, left);
            self.room.notify_waiters();
            return Ok((started, again));
        }
        // What is not active then has begun to end, and will say so.
        let mut asked = None;
        if matches!(inner.state, State::Waking) {
            Tenant::of(home).lodge(&self.path, self.uid, actor.local());
            inner.state = State::Active(actor.clone());
            asked = inner.stop;
        }
        drop(inner);
        if let Some(how) = asked {
            end(&actor, how);
        }
        self.room.notify_waiters();
        Ok((started, false))
    }

    /// InlineSlots a new activation what waits, as long as it takes it. Nobody else sends to it before.
    fn hand_over(&self, actor: &ActorRef<A::Protocol>) -> MutexGuard<'_, Inner<A::Protocol>> {
        loop {
            let mut inner = self.inner.lock();
            if !matches!(inner.state, State::Waking) || inner.over.is_some() {
                return inner;
            }
            let Some(message) = inner.since.pop_front() else {
                return inner;
            };
            drop(inner);
            if let Err(message) = actor.hand_over(message) {
                // It has ended: what it was handed comes back before this.
                let mut inner = self.inner.lock();
                inner.since.push_front(message);
                if inner.over.is_none() {
                    inner.state = State::Ending;
                }
                return inner;
            }
        }
    }

    /// Fresh state, by the factory.
    #[allow(
        clippy::type_complexity,
        reason = "the pair is taken apart by the one caller"
    )]
    fn build(&self) -> Result<(Built<A>, Option<Box<Options<A>>>), SpawnError> {
        let Some(Parts { factory, options }) = self.parts.lock().take() else {
            return Err(SpawnError::Stopping);
        };
        match catch(&factory) {
            Ok(actor) => Ok((Built(actor, factory), options)),
            Err(payload) => {
                discard(payload);
                Err(SpawnError::Ended("its factory panicked".into()))
            }
        }
    }

    fn dress<S: Source<A>>(
        self: &Arc<Self>,
        mut spawn: Spawn<'static, A, S>,
        home: &Arc<Home>,
    ) -> Spawn<'static, A, S> {
        let manners = &self.manners;
        let given = spawn.given();
        given.passivation = manners.passivation;
        given.evictable = manners.evictable;
        given.metrics = manners.metrics;
        given.slot = Some(Arc::clone(self) as _);
        given.identity.clone_from(&manners.identity);
        given.handoff = Some(Box::new(Successor {
            activation_slot: Arc::clone(self),
            home: Arc::clone(home),
            leaves: false,
        }));
        spawn.mailbox(manners.mailbox)
    }

    /// Lets the activation_slot be found under its name.
    fn announce(self: &Arc<Self>, home: &Arc<Home>) {
        let inner = self.inner.lock();
        let active = match &inner.state {
            State::Active(actor) => actor.local(),
            State::Dormant | State::Waking | State::Ending | State::Gone => None,
        };
        Tenant::of(home).reside(&self.path, self.uid, Arc::clone(self) as _, active);
    }

    /// The activation is gone.
    fn ended(self: &Arc<Self>, home: &Arc<Home>, left: bool) {
        *self.current.lock() = None;
        let mut inner = self.inner.lock();
        if inner.handing {
            inner.over = Some(left);
        } else if self.after(inner, home, left) {
            drop(self.wake(home));
        }
    }

    /// What follows an activation that is gone; whether another one is to be made.
    fn after(
        &self,
        mut inner: MutexGuard<'_, Inner<A::Protocol>>,
        home: &Arc<Home>,
        left: bool,
    ) -> bool {
        // Under the lock, so that it does not come after the next one is noted.
        Tenant::of(home).lodge(&self.path, self.uid, None);
        let mut waits = mem::take(&mut inner.given_back);
        waits.append(&mut inner.since);
        inner.since = waits;
        let goes_on = match inner.stop {
            None => left,
            Some(StopKind::Drain) => left && !inner.since.is_empty(),
            Some(StopKind::Stop | StopKind::Kill) => false,
        };
        if !goes_on {
            drop(inner);
            self.vanish(home);
            return false;
        }
        let again = !inner.since.is_empty();
        inner.state = if again { State::Waking } else { State::Dormant };
        again
    }

    /// There will be no activation any more.
    fn vanish(&self, home: &Arc<Home>) {
        let mut inner = self.inner.lock();
        inner.state = State::Gone;
        let mut waits = mem::take(&mut inner.given_back);
        waits.append(&mut inner.since);
        drop(inner);
        let parts = self.parts.lock().take();
        contain(|| drop(parts));
        let services = Tenant::of(home);
        for message in waits {
            let reason = DeadLetterReason::LeftInMailbox;
            let letter = DeadLetter::new(self.path.clone(), self.uid, message.method(), reason);
            services.dead_letter(letter);
            contain(|| unhandled(|| drop(message)));
        }
        // Who has no name any more has told everything: see `leave`.
        services.release(&self.path, self.uid);
        self.inner.lock().settled = true;
        self.room.notify_waiters();
    }

    fn stop(&self, home: &Arc<Home>, how: StopKind) {
        let mut inner = self.inner.lock();
        inner.ask_to_end(how);
        match &inner.state {
            State::Active(actor) => {
                let actor = actor.clone();
                drop(inner);
                end(&actor, how);
            }
            State::Dormant => {
                inner.state = State::Gone;
                drop(inner);
                self.vanish(home);
            }
            State::Waking | State::Ending | State::Gone => {}
        }
    }
}

impl<A: Actor> Activations for ActivationSlot<A> {
    fn current(&self) -> &Mutex<Option<AnyRef>> {
        &self.current
    }
}

impl<A: Actor> AnyActivationSlot for ActivationSlot<A> {
    fn leave(&self) -> bool {
        let mut inner = self.inner.lock();
        match inner.state {
            State::Dormant => inner.state = State::Gone,
            // An activation that is there, or begins, ends with the system.
            State::Waking | State::Active(_) | State::Ending | State::Gone => {
                inner.ask_to_end(StopKind::Stop);
                return inner.settled;
            }
        }
        inner.settled = true;
        drop(inner);
        let parts = self.parts.lock().take();
        contain(|| drop(parts));
        true
    }

    fn settled(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(async move {
            loop {
                let rung = self.room.notified();
                tokio::pin!(rung);
                // Before the look, so that it does not ring in between unnoticed.
                rung.as_mut().enable();
                let is_settled = self.inner.lock().settled;
                if is_settled {
                    return;
                }
                rung.await;
            }
        })
    }

    fn facet(self: Arc<Self>, home: &Arc<Home>, messages: TypeId) -> Option<Box<dyn Any + Send>> {
        by_messages(&SlotTarget::reference(self, Arc::clone(home)), messages)
    }
}

/// Asks an activation to end.
fn end<P: Protocol>(actor: &ActorRef<P>, how: StopKind) {
    match how {
        StopKind::Stop => actor.stop(),
        StopKind::Drain => actor.drain(),
        StopKind::Kill => actor.kill(),
    }
}

/// An activation that is to be made. If it is not, since the tokio runtime has ended, there will be none any more.
struct Waking<A: Actor>(Option<(Arc<ActivationSlot<A>>, Arc<Home>)>);

impl<A: Actor> Waking<A> {
    fn run(mut self) {
        if let Some((activation_slot, home)) = self.0.take() {
            drop(activation_slot.wake(&home));
        }
    }
}

impl<A: Actor> Drop for Waking<A> {
    fn drop(&mut self) {
        if let Some((activation_slot, home)) = self.0.take() {
            activation_slot.vanish(&home);
        }
    }
}

/// Tells the activation_slot what its activation leaves, and that it is gone.
struct Successor<A: Actor> {
    activation_slot: Arc<ActivationSlot<A>>,
    home: Arc<Home>,
    /// Whether it leaves memory, and may come back.
    leaves: bool,
}

impl<A: Actor> Handoff<A::Protocol> for Successor<A> {
    fn keeps(&self) -> bool {
        self.leaves
    }

    fn ends(&mut self, reason: StopReason) -> bool {
        self.leaves = reason == StopReason::Passivated;
        self.leaves
    }

    fn not_started(&mut self, _: &str) {}

    fn idle(&mut self) {}

    fn inherit(&self, message: A::Protocol, _: StopReason) {
        let mut inner = self.activation_slot.inner.lock();
        inner.state = State::Ending;
        inner.given_back.push_back(message);
    }

    fn spawn_parts(&mut self, spawn_parts: SpawnParts) {
        if let Ok(parts) = spawn_parts.downcast::<(Factory<A>, Option<Box<Options<A>>>)>() {
            let (Factory(factory), options) = *parts;
            *self.activation_slot.parts.lock() = Some(Parts { factory, options });
        }
    }

    fn ended(self: Box<Self>) {
        self.activation_slot.ended(&self.home, self.leaves);
    }
}

/// What references to an actor that comes back point to.
struct SlotTarget<A: Actor> {
    activation_slot: Arc<ActivationSlot<A>>,
    home: Arc<Home>,
}

impl<A: Actor> SlotTarget<A> {
    fn reference(
        activation_slot: Arc<ActivationSlot<A>>,
        home: Arc<Home>,
    ) -> ActorRef<A::Protocol> {
        ActorRef::from_target(Arc::new(Self {
            activation_slot,
            home,
        }))
    }

    async fn wait(&self, mut message: A::Protocol) -> Result<(), Unsent<A::Protocol>> {
        loop {
            let room = self.activation_slot.room.notified();
            tokio::pin!(room);
            // Before the look, so that no room comes in between unnoticed.
            room.as_mut().enable();
            let active = match &self.activation_slot.inner.lock().state {
                State::Active(actor) => Some(actor.clone()),
                State::Dormant | State::Waking | State::Ending | State::Gone => None,
            };
            let sent = match &active {
                Some(actor) => Box::pin(actor.deliver_waiting(message)).await,
                None => self.activation_slot.deliver(&self.home, message),
            };
            message = match sent {
                // It has ended meanwhile: the next look finds the activation_slot as it is.
                Err(unsent) if active.is_some() && unsent.fault == SendFault::Stopped => {
                    match self.activation_slot.deliver(&self.home, unsent.message) {
                        Err(unsent) if unsent.fault.is_full() => unsent.message,
                        done => return done,
                    }
                }
                Err(unsent) if active.is_none() && unsent.fault.is_full() => unsent.message,
                done => return done,
            };
            room.await;
        }
    }
}

impl<A: Actor> RefTarget<A::Protocol> for SlotTarget<A> {
    fn deliver(&self, message: A::Protocol) -> Result<(), Unsent<A::Protocol>> {
        self.activation_slot.deliver(&self.home, message)
    }

    fn deliver_waiting(&self, message: A::Protocol) -> Waiting<'_, A::Protocol> {
        Box::pin(self.wait(message))
    }

    fn path(&self) -> ActorPath {
        self.activation_slot.path.clone()
    }

    fn activations(&self) -> Option<Arc<dyn Activations>> {
        Some(Arc::clone(&self.activation_slot) as _)
    }

    fn identity(&self) -> u64 {
        self.activation_slot.uid
    }

    fn stop(&self, how: StopKind) {
        self.activation_slot.stop(&self.home, how);
    }

    fn home(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        Some(Arc::clone(&self.home) as _)
    }

    fn dead_letter(&self, method: &'static str) {
        let (path, uid) = (self.activation_slot.path.clone(), self.activation_slot.uid);
        let letter = DeadLetter::new(path, uid, method, DeadLetterReason::Stopped);
        Tenant::of(&self.home).dead_letter(letter.sent_here());
    }
}

/// A activation_slot that cannot be found by its name yet. It can when this is dropped: when the start hook is through, or nobody
/// waits for that any more.
struct Newcomer<A: Actor>(Arc<ActivationSlot<A>>, Arc<Home>);

impl<A: Actor> Drop for Newcomer<A> {
    fn drop(&mut self) {
        self.0.announce(&self.1);
    }
}

/// A spawn of an actor that comes back; made by [`Spawn::reactivate`]. Await it: it is spawned, and its start hook has run.
#[must_use = "nothing is spawned until this is awaited"]
pub struct Reactivated<A: Actor> {
    spawn: Spawn<'static, A, Factory<A>>,
    max_waiting: usize,
}

impl<A: Actor> Spawn<'static, A, Factory<A>> {
    /// Lets this actor, a named one at the top, come back by its factory after it has [left memory](Self::passivate) or was
    /// evicted: the next message starts it anew under its name, with fresh state.
    ///
    /// The reference that the spawn gives is to the actor in all its activations, and so is what `ActorSystem::find` gives,
    /// also while there is none. There is one activation at most. A message that was sent while an activation ended is
    /// handled by the next one, in its order: none is lost, and none becomes a dead letter. At most
    /// [`REACTIVATION_WAITING`] wait for it, unless [it is set](Reactivated::max_waiting) otherwise; more are refused as by a
    /// full mailbox, or wait for room if they are [sent](crate::actor::Call::send).
    ///
    /// An actor that is stopped or killed, or that fails for good, does not come back: then its name is free, and its
    /// references say that it has stopped. So it is with all of them when the system shuts down.
    ///
    /// # Limits
    /// Such a reference is not to one incarnation: it cannot be watched, suspended or looked at, and `stopped` is not waited
    /// for. Inside of the actor, `ctx.this()` is a reference to the activation alone. While there is no activation,
    /// `ActorSystem::find_any` and other nodes do not find it.
    ///
    /// # Errors
    /// Awaiting it fails as any spawn does, and with [`SpawnError::NameInvalid`] if it has no name.
    ///
    /// ```
    /// # use akt::prelude::*;
    /// # use akt::actor::Passivation;
    /// # use std::time::Duration;
    /// #[actor]
    /// struct Cart(u32);
    ///
    /// #[handlers]
    /// impl Cart {
    ///     #[handler]
    ///     pub fn add(&mut self, items: u32) -> u32 {
    ///         self.0 += items;
    ///         self.0
    ///     }
    /// }
    ///
    /// # fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build()?.block_on(async {
    /// # let system = ActorSystem::new("shop")?;
    /// let idle = Passivation::Idle(Duration::from_secs(60));
    /// let cart = system.spawn_with(|| Cart(0)).name("cart-7").passivate(idle).reactivate().await?;
    /// assert_eq!(cart.add(2).await?, 2);
    /// # tokio::time::sleep(Duration::from_secs(61)).await;
    /// // A minute later it has left memory; its state was in there only.
    /// assert_eq!(cart.add(1).await?, 1);
    /// # system.shutdown().await;
    /// # Ok(()) }) }
    /// ```
    pub fn reactivate(self) -> Reactivated<A> {
        Reactivated {
            spawn: self,
            max_waiting: REACTIVATION_WAITING,
        }
    }
}

impl<A: Actor> Reactivated<A> {
    /// How many messages may wait for the next activation; by default [1024](crate::base::limits::REACTIVATION_WAITING), 1
    /// at least.
    pub fn max_waiting(mut self, messages: usize) -> Self {
        self.max_waiting = messages.max(1);
        self
    }

    #[doc(hidden)]
    pub fn waiting_max(self, messages: usize) -> Self {
        self.max_waiting(messages)
    }

    fn begin(self) -> Result<(Newcomer<A>, Started), SpawnError> {
        let spawn = self.spawn.into_recipe();
        let home = spawn.home;
        let uid = next_uid();
        let given = spawn.given;
        let name = given.name.unwrap_or_default();
        let path = reserve::<A>(Tenant::of(&home), None, name, uid)?;
        let activation_slot = Arc::new(ActivationSlot {
            path,
            uid,
            max_waiting: self.max_waiting,
            manners: ActivationOptions {
                mailbox: spawn.mailbox,
                passivation: given.passivation,
                evictable: given.evictable,
                metrics: given.metrics,
                identity: given.identity,
            },
            parts: Mutex::new(Some(Parts {
                factory: spawn.factory,
                options: spawn.options,
            })),
            inner: Mutex::new(Inner {
                state: State::Waking,
                given_back: VecDeque::new(),
                since: VecDeque::new(),
                stop: None,
                handing: false,
                over: None,
                settled: false,
            }),
            room: Notify::new(),
            current: Mutex::new(None),
        });
        let receiver = activation_slot.wake(&home)?;
        Ok((Newcomer(activation_slot, home), receiver))
    }
}

impl<A: Actor> IntoFuture for Reactivated<A> {
    type Output = Result<A::Ref, SpawnError>;
    type IntoFuture = Pin<Box<dyn Future<Output = Self::Output> + Send>>;

    fn into_future(self) -> Self::IntoFuture {
        let begun = self.begin();
        Box::pin(async move {
            let (newcomer, receiver) = begun?;
            started(receiver).await?;
            let (activation_slot, home) = (Arc::clone(&newcomer.0), Arc::clone(&newcomer.1));
            drop(newcomer);
            Ok(A::Ref::from_actor_ref(SlotTarget::reference(
                activation_slot,
                home,
            )))
        })
    }
}

impl<A: Actor> fmt::Debug for Reactivated<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reactivated")
            .field("spawn", &self.spawn)
            .finish_non_exhaustive()
    }
}
