//! Reactivation of a passivated named actor when a message arrives.
//!
//! ```text
//!            message                          passivation                      nothing waited
//!  Dormant ───────────▶ Waking ──▶ Active ───────────────────▶ Ending ─────────────────────────▶ Dormant
//!                          ▲          │                          │
//!                          └──────────┼───── messages waited ────┤
//!                                     └─ stopped, killed, failed ┴──▶ Gone
//! ```
//!
//! A failed start also leads back to `Dormant`, unless it is the spawn's.
//!
//! The activation slot survives passivation and holds the name, the factory and waiting messages.
//! References point to the slot, which forwards to the current activation. Its lock ensures that a
//! new activation starts only after the previous one's state is dropped, and that it receives the
//! unhandled messages ahead of newer ones.
//!
//! No user code runs under the lock. That rules out mailbox access, which can drop user values and
//! notify observers of dead letters and lifecycle events. An activation can therefore terminate
//! before its creator has transferred the backlog. In the `Waking` state, only the creator chooses
//! the next state, and a terminating activation just records its outcome.

use std::any::{Any, TypeId};
use std::collections::VecDeque;
use std::future::{Future, IntoFuture};
use std::pin::Pin;
use std::sync::Arc;
use std::{fmt, mem};

use futures_util::future::BoxFuture;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;

use crate::actor::call::message_context::carry;
use crate::actor::call::origin::Origin;
use crate::actor::cell::CellVTable;
use crate::actor::cell::message::{AnyMessage, downcast, take};
use crate::actor::cell::services::{AnyActivationSlot, AnyFactory, Handoff, HomeServices, Tally};
use crate::actor::dead_letter::{DeadLetter, DeadLetterReason};
use crate::actor::error::{AskFault, SendFault, SpawnError, Unsent};
use crate::actor::mailbox::insistence::{exceeds_capacity, unless_exceeding};
use crate::actor::mailbox::kind::MailboxKind;
use crate::actor::message::{StopReason, Terminated};
use crate::actor::metrics::MetricsLevel;
use crate::actor::options::Passivation;
use crate::actor::path::ActorPath;
use crate::actor::protocol::facet::by_messages;
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::refs::any::AnyRef;
use crate::actor::refs::target::Activations;
use crate::actor::refs::target::{RefTarget, StopKind, Waiting};
use crate::actor::reply::refused;
use crate::actor::spawn::naming::reserve;
use crate::actor::spawn::options::Options;
use crate::actor::spawn::{Factory, First, Source, Spawn, Started, started};
use crate::actor::traits::{Actor, Protocol, TypedRef};
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::id::next_uid;
use crate::base::limits::REACTIVATION_WAITING;
use crate::base::panic::{catch, contain, discard};
use crate::base::text::Sanitized;
use crate::dispatch::Home;

/// The parts that an activation takes and returns on termination.
struct Parts<A: Actor> {
    factory: Box<dyn Fn() -> A + Send + Sync>,
    options: Option<Box<Options>>,
}

/// The options of every activation.
struct ActivationOptions {
    mailbox: MailboxKind,
    passivation: Option<Passivation>,
    evictable: bool,
    metrics: Option<MetricsLevel>,
    identity: Option<Arc<dyn Any + Send + Sync>>,
}

enum State<P> {
    Dormant,
    /// A new activation is being built.
    Waking,
    Active(ActorRef<P>),
    /// The activation is terminating but has not notified the slot.
    Ending,
    Gone,
}

struct Inner<P> {
    state: State<P>,
    /// Messages that the terminating activation accepted but did not handle.
    given_back: VecDeque<P>,
    /// Messages that arrived while there was no activation.
    since: VecDeque<P>,
    /// The most forceful stop requested so far.
    stop: Option<StopKind>,
    /// Whether the backlog is being transferred to a new activation.
    handing: bool,
    /// Set if that activation terminated meanwhile; `true` if it may have a successor.
    over: Option<bool>,
    /// Whether the slot is permanently closed and all notifications have been sent.
    settled: bool,
    /// Whether the spawn has succeeded. From then on, a failed start does not close the slot.
    is_spawned: bool,
    /// Why the slot has closed. A passivation does not change it.
    reason: StopReason,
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

/// The state of a reactivatable actor that survives passivation.
pub(crate) struct ActivationSlot<A: Actor> {
    path: ActorPath,
    uid: u64,
    /// How many messages may wait for the next activation.
    max_waiting: usize,
    activation_options: ActivationOptions,
    parts: Mutex<Option<Parts<A>>>,
    inner: Mutex<Inner<A::Protocol>>,
    /// Notified when capacity may be available.
    capacity: Notify,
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
                // The activation has terminated and is about to notify the slot.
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
        if inner.since.len() >= self.max_waiting && !exceeds_capacity() {
            return Err(Unsent {
                fault: SendFault::MailboxFull,
                message,
            });
        }
        inner.since.push_back(carry(message));
        if matches!(inner.state, State::Dormant) {
            inner.state = State::Waking;
            drop(inner);
            // Use a task, because the factory may be slow and a tell must not block. Callers
            // observe the start through their replies.
            let waking = Waking::new(self, home);
            let task = async move {
                let _origin = Origin::Service.enter();
                waking.run();
            };
            HomeServices::of(home).spawn_task(Box::pin(task)).detach();
        }
        Ok(())
    }

    /// Creates an activation and transfers the backlog. The caller must have set [`State::Waking`].
    fn wake(self: &Arc<Self>, home: &Arc<Home>) -> Result<Started, SpawnError> {
        let (started, mut again) = self.activate(home)?;
        while again {
            again = self.activate(home).is_ok_and(|(_, again)| again);
        }
        Ok(started)
    }

    /// Like [`wake`](Self::wake), but also returns whether the activation has already terminated
    /// and needs a successor.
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
                if self.parts.lock().is_some() && self.inner.lock().is_spawned {
                    self.skip_activation(home, &error);
                    return Err(error);
                }
                if !matches!(error, SpawnError::Stopping) {
                    self.inner.lock().reason = StopReason::Failed;
                }
                self.vanish(home);
                return Err(error);
            }
        };
        let mut inner = self.hand_over(&actor);
        inner.handing = false;
        if let Some(left) = inner.over.take() {
            let again = self.after(inner, home, left);
            self.capacity.notify_waiters();
            return Ok((started, again));
        }
        // In any other state, the activation is terminating and will notify the slot.
        let mut asked = None;
        if matches!(inner.state, State::Waking) {
            HomeServices::of(home).set_activation(&self.path, self.uid, actor.local());
            inner.state = State::Active(actor.clone());
            asked = inner.stop;
        }
        drop(inner);
        if let Some(how) = asked {
            end(&actor, how);
        }
        self.capacity.notify_waiters();
        Ok((started, false))
    }

    /// Fails the waiting messages after a panic of the factory, and lets the next one try again.
    fn skip_activation(&self, home: &Arc<Home>, error: &SpawnError) {
        self.log_failed_start(error);
        let mut inner = self.inner.lock();
        inner.handing = false;
        let waits = mem::take(&mut inner.since);
        let again = self.after(inner, home, true);
        debug_assert!(!again, "no message is waiting");
        self.reject(home, waits);
        self.capacity.notify_waiters();
    }

    fn log_failed_start(&self, error: &dyn fmt::Display) {
        tracing::warn!(
            actor = %Sanitized(&self.path),
            error = %Sanitized(&error),
            "actor failed to start; the next message tries again"
        );
    }

    /// Transfers the backlog for as long as the new activation accepts it. No other sender can
    /// reach it yet.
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
                // It has terminated. The messages it returns go ahead of this one.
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
    fn build(&self) -> Result<(Built<A>, Option<Box<Options>>), SpawnError> {
        let Some(Parts { factory, options }) = self.parts.lock().take() else {
            return Err(SpawnError::Stopping);
        };
        match catch(&factory) {
            Ok(actor) => Ok((Built(actor, factory), options)),
            Err(payload) => {
                discard(payload);
                *self.parts.lock() = Some(Parts { factory, options });
                Err(SpawnError::Ended("its factory panicked".into()))
            }
        }
    }

    fn dress<S: Source<A>>(
        self: &Arc<Self>,
        mut spawn: Spawn<'static, A, S>,
        home: &Arc<Home>,
    ) -> Spawn<'static, A, S> {
        let options = &self.activation_options;
        let given = spawn.given();
        given.passivation = options.passivation;
        given.evictable = options.evictable;
        given.metrics = options.metrics;
        given.slot = Some(Arc::clone(self) as _);
        given.reactivation = Some(Arc::<Self>::downgrade(self));
        given.identity.clone_from(&options.identity);
        given.handoff = Some(Box::new(Successor {
            activation_slot: Arc::clone(self),
            home: Arc::clone(home),
            leaves: false,
            start_failure: None,
        }));
        spawn.mailbox(options.mailbox)
    }

    /// Publishes the slot under its name.
    fn announce(self: &Arc<Self>, home: &Arc<Home>) {
        let inner = self.inner.lock();
        let active = match &inner.state {
            State::Active(actor) => actor.local(),
            State::Dormant | State::Waking | State::Ending | State::Gone => None,
        };
        HomeServices::of(home).register_slot(&self.path, self.uid, Arc::clone(self) as _, active);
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

    /// Handles an activation's termination and returns whether to create another.
    fn after(
        &self,
        mut inner: MutexGuard<'_, Inner<A::Protocol>>,
        home: &Arc<Home>,
        left: bool,
    ) -> bool {
        // Done under the lock, so that it cannot overwrite the next activation's registration.
        HomeServices::of(home).set_activation(&self.path, self.uid, None);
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

    /// Closes the slot permanently.
    fn vanish(&self, home: &Arc<Home>) {
        let mut inner = self.inner.lock();
        inner.state = State::Gone;
        let mut waits = mem::take(&mut inner.given_back);
        waits.append(&mut inner.since);
        drop(inner);
        let parts = self.parts.lock().take();
        contain(|| drop(parts));
        self.reject(home, waits);
        // A released name implies that all notifications were sent; see `leave`.
        HomeServices::of(home).release(&self.path, self.uid);
        self.inner.lock().settled = true;
        self.capacity.notify_waiters();
    }

    /// Turns messages into dead letters, and fails their asks.
    fn reject(&self, home: &Arc<Home>, messages: VecDeque<A::Protocol>) {
        for message in messages {
            let reason = DeadLetterReason::LeftInMailbox;
            let letter = DeadLetter::new(self.path.clone(), self.uid, message.method(), reason);
            HomeServices::of(home).dead_letter(letter);
            if !refused(AskFault::Stopped, || drop(message)) {
                HomeServices::of(home).note_dropped(1, &|| self.path.clone());
            }
        }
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
            // A running or starting activation stops with the system.
            State::Waking | State::Active(_) | State::Ending | State::Gone => {
                inner.ask_to_end(StopKind::Stop);
                return inner.settled;
            }
        }
        inner.settled = true;
        drop(inner);
        let parts = self.parts.lock().take();
        contain(|| drop(parts));
        self.capacity.notify_waiters();
        true
    }

    fn settled(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(async move {
            loop {
                let fired = self.capacity.notified();
                tokio::pin!(fired);
                // Register before checking, to avoid a lost wakeup.
                fired.as_mut().enable();
                let is_settled = self.inner.lock().settled;
                if is_settled {
                    return;
                }
                fired.await;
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

/// A pending activation, which a shutdown waits for. If it is dropped because the tokio runtime shut
/// down, the slot closes.
struct Waking<A: Actor> {
    activation_slot: Arc<ActivationSlot<A>>,
    home: Arc<Home>,
    has_run: bool,
}

impl<A: Actor> Waking<A> {
    fn new(activation_slot: &Arc<ActivationSlot<A>>, home: &Arc<Home>) -> Self {
        HomeServices::of(home).tally(activation_slot.uid, Tally::BackgroundBegun);
        Self {
            activation_slot: Arc::clone(activation_slot),
            home: Arc::clone(home),
            has_run: false,
        }
    }

    fn run(mut self) {
        self.has_run = true;
        drop(self.activation_slot.wake(&self.home));
    }
}

impl<A: Actor> Drop for Waking<A> {
    fn drop(&mut self) {
        if !self.has_run {
            self.activation_slot.vanish(&self.home);
        }
        HomeServices::of(&self.home).tally(self.activation_slot.uid, Tally::BackgroundEnded);
    }
}

/// Returns an activation's backlog to the slot and reports its termination.
struct Successor<A: Actor> {
    activation_slot: Arc<ActivationSlot<A>>,
    home: Arc<Home>,
    /// Whether the actor can be reactivated, because it is being passivated or has failed to start.
    leaves: bool,
    start_failure: Option<String>,
}

impl<A: Actor> Handoff for Successor<A> {
    fn keeps(&self) -> bool {
        self.leaves
    }

    fn ends(&mut self, reason: StopReason) -> bool {
        let is_passivated = reason == StopReason::Passivated;
        let mut inner = self.activation_slot.inner.lock();
        // The spawner may have stopped waiting before it could record the start.
        inner.is_spawned |= is_passivated;
        let may_retry = reason == StopReason::Failed && inner.is_spawned && inner.stop.is_none();
        let retried_failure = self.start_failure.take().filter(|_| may_retry);
        self.leaves = is_passivated || retried_failure.is_some();
        if !self.leaves {
            inner.reason = reason;
        }
        drop(inner);

        if let Some(failure) = retried_failure {
            self.activation_slot.log_failed_start(&failure);
        }
        // The messages of a failed start are not kept, or they would repeat it without a pause.
        is_passivated
    }

    fn not_started(&mut self, why: &str) {
        self.start_failure = Some(why.to_owned());
    }

    fn not_loaded(&mut self, error: &StoreError) {
        // Any other error would recur, or means that the actor now runs elsewhere.
        if error.kind() == StoreErrorKind::Unavailable {
            self.not_started(&error.to_string());
        }
    }

    fn idle(&mut self) {}

    fn inherit(&self, message: &mut dyn AnyMessage, _: StopReason) {
        let message = take(downcast(message));
        let mut inner = self.activation_slot.inner.lock();
        inner.state = State::Ending;
        inner.given_back.push_back(message);
    }

    fn spawn_parts(&mut self, factory: AnyFactory, options: Option<Box<Options>>) {
        if let Ok(factory) = factory.downcast::<Factory<A>>() {
            let Factory(factory) = *factory;
            *self.activation_slot.parts.lock() = Some(Parts { factory, options });
        }
    }

    fn ended(self: Box<Self>) {
        self.activation_slot.ended(&self.home, self.leaves);
    }
}

/// The target of references to a reactivatable actor.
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
            let freed = self.activation_slot.capacity.notified();
            tokio::pin!(freed);
            // Register before checking, to avoid a lost wakeup.
            freed.as_mut().enable();
            let active = match &self.activation_slot.inner.lock().state {
                State::Active(actor) => Some(actor.clone()),
                State::Dormant | State::Waking | State::Ending | State::Gone => None,
            };
            let sent = match &active {
                Some(actor) => Box::pin(actor.deliver_waiting(message)).await,
                None => self.activation_slot.deliver(&self.home, message),
            };
            message = match sent {
                // The activation has terminated meanwhile, so retry through the slot.
                Err(unsent) if active.is_some() && unsent.fault == SendFault::Stopped => {
                    match self.activation_slot.deliver(&self.home, unsent.message) {
                        Err(unsent) if unsent.fault.is_full() => unsent.message,
                        done => return done,
                    }
                }
                Err(unsent) if active.is_none() && unsent.fault.is_full() => unsent.message,
                done => return done,
            };
            unless_exceeding(freed).await;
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

    fn may_be_durable(&self) -> bool {
        A::DURABILITY.is_some()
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

    fn is_stopped(&self) -> bool {
        self.activation_slot.inner.lock().settled
    }

    fn watch_remote(&self) -> Option<BoxFuture<'static, Terminated>> {
        let slot = Arc::clone(&self.activation_slot);
        Some(Box::pin(async move {
            slot.settled().await;
            let reason = slot.inner.lock().reason;
            Terminated::new(slot.path.clone(), slot.uid, reason, None)
        }))
    }

    fn home(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        Some(Arc::clone(&self.home) as _)
    }

    fn dead_letter(&self, method: &'static str) {
        let path = self.activation_slot.path.clone();
        let uid = self.activation_slot.uid;
        let letter = DeadLetter::new(path, uid, method, DeadLetterReason::Stopped);
        HomeServices::of(&self.home).dead_letter(letter.sent_here());
    }
}

/// A guard that publishes the slot's name on drop, when the start hook completes or the caller
/// stops waiting.
struct Newcomer<A: Actor>(Arc<ActivationSlot<A>>, Arc<Home>);

impl<A: Actor> Drop for Newcomer<A> {
    fn drop(&mut self) {
        self.0.announce(&self.1);
    }
}

/// A builder for a reactivatable actor, created by [`Spawn::reactivate`]. Awaiting it spawns the
/// actor and waits for the start hook.
#[must_use = "nothing is spawned until this is awaited"]
pub struct Reactivated<A: Actor> {
    spawn: Spawn<'static, A, Factory<A>>,
    max_waiting: usize,
}

impl<A: Actor> Spawn<'static, A, Factory<A>> {
    /// Makes the next message reactivate this named, top-level actor with fresh state after
    /// [passivation](Self::passivate) or eviction.
    ///
    /// The references returned by the spawn and by `ActorSystem::find` stay valid across and
    /// between activations. At most one activation exists at a time. Messages sent during
    /// passivation are handled in order by the next activation, and none is lost. Up to 1024
    /// messages can wait, unless [configured](Reactivated::max_waiting) otherwise. Further messages
    /// are rejected as by a full mailbox, or wait for capacity if passed to
    /// [`send`](crate::actor::Call::send).
    ///
    /// If a later start fails for good, after any [`start_retries`](Self::start_retries), the waiting
    /// messages become dead letters, and the next message tries again. The same holds for a durable
    /// actor that stops during an outage of the store.
    ///
    /// The actor is not reactivated after a stop, a kill, a permanent failure or system shutdown.
    /// Its name is then released, and its references report that it has stopped.
    ///
    /// # Limits
    /// The reference is not tied to an incarnation, so it cannot be suspended or inspected,
    /// and a watch does not report passivation. `ctx.this()` refers only to the current
    /// activation, except that a topic to which it is subscribed reactivates the actor.
    /// Between activations, `ActorSystem::find_any` and other nodes cannot find the
    /// actor.
    ///
    /// # Errors
    /// Awaiting the result fails like any spawn, or with [`SpawnError::NameInvalid`] if the actor
    /// has no name.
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
    /// // After a minute, the actor is passivated and its in-memory state is lost.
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
    /// Sets how many messages can wait for the next activation. The default is 1024 and the minimum
    /// is 1.
    pub fn max_waiting(mut self, messages: usize) -> Self {
        self.max_waiting = messages.max(1);
        self
    }

    fn begin(self) -> Result<(Newcomer<A>, Started), SpawnError> {
        let spawn = self.spawn.into_recipe();
        let home = spawn.home;
        let uid = next_uid();
        let given = spawn.given;
        let name = given.name.unwrap_or_default();
        let path = reserve(
            CellVTable::of::<A>(),
            HomeServices::of(&home),
            None,
            name,
            uid,
        )?;
        let activation_slot = Arc::new(ActivationSlot {
            path,
            uid,
            max_waiting: self.max_waiting,
            activation_options: ActivationOptions {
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
                is_spawned: false,
                reason: StopReason::Stopped,
            }),
            capacity: Notify::new(),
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
        let request = self.spawn.request_link();
        let begun = self.begin();
        Box::pin(async move {
            let (newcomer, receiver) = begun?;
            started(receiver).await?;
            let activation_slot = Arc::clone(&newcomer.0);
            activation_slot.inner.lock().is_spawned = true;
            let home = Arc::clone(&newcomer.1);
            drop(newcomer);
            let actor = SlotTarget::reference(activation_slot, home);
            Ok(A::Ref::from_actor_ref(actor.linked_to(request)))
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
