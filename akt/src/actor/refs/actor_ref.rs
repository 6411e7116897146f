//! References: how the rest of the program holds an actor.
//!
//! [`ActorRef`] is typed by the protocol and reaches a local mailbox directly or anything else through a port. It does not
//! keep the actor running: an actor lives until it is stopped. It keeps only its memory, so that it can say that it has ended.
//!
//! What can be asked of an actor beside its messages and its end: to wait, to go on, to start anew.
//!
//! When two references are equal, and how references are shown.
//!
//! # Soundness
//!
//! It holds one count of the cell (see `actor::cell`), so the pointer is valid as long as it lives, and is made only from the
//! head of a cell of an actor with protocol `P`.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::ptr::NonNull;
use std::sync::Arc;

use crate::actor::call::message_context::{self, carry};
use crate::actor::call::timeouts::Timeouts;
use crate::actor::cell::deadlock::waiter::LifecycleWait;
use crate::actor::cell::{Head, SystemMessage, Watcher, WeakPlace};
use crate::actor::context::NotLocal;
use crate::actor::dead_letter::{DeadLetter, DeadLetterReason};
use crate::actor::error::{SendFault, TellError, Unsent};
use crate::actor::mailbox::kind::Overflow;
use crate::actor::message::{Accepts, StopReason, Terminated};
use crate::actor::metrics::ActorStats;
use crate::actor::options::HandlerOptions;
use crate::actor::path::ActorPath;
use crate::actor::refs::address::Address;
use crate::actor::refs::any::{AnyRef, Counted};
use crate::actor::refs::recipient::Recipient;
use crate::actor::refs::target::Activations;
use crate::actor::refs::target::{OptionsSource, RefTarget, StopKind};
use crate::actor::remoting::loopback::Travelled;
use crate::actor::reply::{Receiver, Reply};
use crate::actor::traits::Protocol;
use crate::dispatch::Home;

enum Target<P> {
    Local(Counted),
    Port(Arc<dyn RefTarget<P>>),
}

/// A reference to an actor that takes the messages of protocol `P`.
///
/// Generated references (`AccountRef`) are newtypes around it with the actor's methods; they deref to it.
/// Cheap to clone; equal when they refer to the same incarnation of the same actor.
pub struct ActorRef<P> {
    target: Target<P>,
    protocol: std::marker::PhantomData<fn(P)>,
}

#[allow(unsafe_code)]
impl<P: Protocol> ActorRef<P> {
    /// Takes over one count of a cell of an actor with protocol `P`.
    ///
    /// # Safety
    /// `head` is the start of a live cell, and the caller gives up one count.
    pub(crate) unsafe fn from_head(head: NonNull<Head<P>>) -> Self {
        Self {
            target: Target::Local(Counted(head.cast())),
            protocol: std::marker::PhantomData,
        }
    }

    /// A reference to whatever `target` reaches.
    #[must_use]
    pub fn from_target(target: Arc<dyn RefTarget<P>>) -> Self {
        Self {
            target: Target::Port(target),
            protocol: std::marker::PhantomData,
        }
    }

    /// Sends a message. Never waits.
    ///
    /// # Errors
    /// Gives the message back when the actor has stopped, its bounded mailbox or the queue to its node is full, or it
    /// cannot be reached.
    ///
    /// # Ordering
    /// Messages from one sender to one actor are handled in the order in which they were sent.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn deliver(&self, message: P) -> Result<(), Unsent<P>> {
        match &self.target {
            // Not `carry`, which has its message in memory: what is written there in parts and read as a whole has to be waited
            // for, which takes as long as a tenth of a small message.
            Target::Local(cell) if !message_context::is_set() => {
                // SAFETY: our count keeps the cell alive, and its protocol is P.
                unsafe { Head::offer(cell.0.cast(), message) }.map_err(Unsent::plain)
            }
            Target::Local(cell) => Self::deliver_with_context(cell, message),
            Target::Port(port) => port.deliver(message),
        }
    }

    #[inline(never)]
    fn deliver_with_context(cell: &Counted, message: P) -> Result<(), Unsent<P>> {
        // SAFETY: the count keeps the cell alive, and its protocol is P.
        unsafe { Head::offer(cell.0.cast(), carry(message)) }.map_err(Unsent::plain)
    }

    /// Sends a message; while there is no room for it, waits. See [`Call::send`](crate::actor::Call::send) for what that
    /// means with grains and other nodes.
    ///
    /// # Errors
    /// Gives the message back when the actor has stopped or cannot be reached.
    ///
    /// # Cancellation
    /// Dropping the future before it is ready sends nothing.
    pub async fn deliver_waiting(&self, mut message: P) -> Result<(), Unsent<P>>
    where
        P: Send,
    {
        let cell = match &self.target {
            Target::Local(cell) => cell,
            Target::Port(port) => {
                return match port.deliver(message) {
                    Err(unsent) if unsent.fault.is_full() => {
                        port.deliver_waiting(unsent.message).await
                    }
                    done => done,
                };
            }
        };
        let bound = {
            let head: NonNull<Head<P>> = cell.0.cast();
            // SAFETY: our count keeps the cell alive, and its protocol is P.
            unsafe { &(*head.as_ptr()).base.bound }.clone()
        };
        match bound {
            None => {}
            Some(bound) if bound.overflow() == Overflow::Backpressure => {
                message = match bound.travel(message) {
                    Travelled::Here(message) => message,
                    Travelled::NotSent(unsent) => return Err(unsent),
                    Travelled::Lost(method) => {
                        cell.base().lost(method);
                        return Ok(());
                    }
                };
                if let Err(fault) = bound.take().await {
                    return Err(Unsent { fault, message });
                }
                if bound.is_in_vain(&message) {
                    let fault = SendFault::Stopped;
                    return Err(Unsent { fault, message });
                }
            }
            // The others never wait.
            Some(_) => {
                // SAFETY: as above.
                return unsafe { Head::offer(cell.0.cast(), carry(message)) }
                    .map_err(Unsent::plain);
            }
        }
        // SAFETY: as above.
        unsafe { Head::push_unbounded(cell.0.cast(), carry(message)) }.map_err(|message| {
            let fault = SendFault::Stopped;
            Unsent { fault, message }.plain()
        })
    }

    /// [`ActorRef::deliver`] for a tell: a message for an actor that has stopped is noted as a dead letter.
    #[inline]
    pub(crate) fn deliver_or_note(&self, message: P) -> Result<(), TellError<P>> {
        self.deliver(message).map_err(|unsent| self.dead(unsent))
    }

    #[cold]
    pub(crate) fn dead(&self, unsent: Unsent<P>) -> TellError<P> {
        if unsent.fault == SendFault::Stopped {
            self.note_dead(unsent.message.method());
        }
        unsent.into()
    }

    /// Notes that a tell of this method was given back because the actor has stopped.
    pub(in crate::actor) fn note_dead(&self, method: &'static str) {
        match &self.target {
            Target::Local(cell) => {
                let base = cell.base();
                let reason = DeadLetterReason::Stopped;
                let letter = DeadLetter::new(base.path(), base.uid, method, reason);
                base.services().dead_letter(letter.sent_here());
            }
            Target::Port(port) => port.dead_letter(method),
        }
    }

    /// Sends an open message without waiting for its answer.
    ///
    /// # Errors
    /// As [`ActorRef::deliver`].
    pub fn tell_message<M>(&self, message: M) -> Result<(), TellError<P>>
    where
        P: Accepts<M>,
    {
        self.deliver_or_note(P::wrap(message))
    }

    /// This actor as a recipient of open messages of type `M`.
    #[must_use]
    pub fn recipient<M: Send + 'static>(&self) -> Recipient<M>
    where
        P: Accepts<M>,
    {
        Recipient::new(self.clone())
    }

    /// Where the actor is.
    #[must_use]
    pub fn path(&self) -> ActorPath {
        match &self.target {
            Target::Local(cell) => cell.base().path(),
            Target::Port(port) => port.path(),
        }
    }

    /// The incarnation: what tells this actor from others, also from a later one of the same name.
    #[must_use]
    pub fn uid(&self) -> u64 {
        match &self.target {
            Target::Local(cell) => cell.base().uid,
            Target::Port(port) => port.identity(),
        }
    }

    /// Whether the actor is one of this process.
    #[must_use]
    pub fn is_local(&self) -> bool {
        match &self.target {
            Target::Local(_) => true,
            Target::Port(port) => port.local().is_some(),
        }
    }

    /// Whether the actor is one of this process and has ended. False for others: nobody can know.
    #[must_use]
    pub fn is_stopped(&self) -> bool {
        match &self.target {
            Target::Local(cell) => cell.base().gate.is_dead(),
            // A reference with an address is a grain's, which outlives its activation.
            Target::Port(port) => {
                port.local().is_some_and(|actor| actor.is_stopped()) && port.address().is_none()
            }
        }
    }

    /// Whether the actor is one of this process, handles nothing now and has no message waiting.
    #[cfg(feature = "cluster")]
    pub(crate) fn is_idle(&self) -> bool {
        matches!(&self.target, Target::Local(cell) if cell.base().gate.is_idle())
    }

    /// Asks the actor to stop after the message that it handles now. What is left in its mailbox goes to the dead
    /// letters, and asks in it fail with `Stopped`.
    ///
    /// An actor looks for a stop when a handler that had to wait is through, and between its turns: one that is
    /// flooded may handle up to [`THROUGHPUT`](crate::base::limits::THROUGHPUT) more messages.
    pub fn stop(&self) {
        self.end(StopKind::Stop);
    }

    /// Asks the actor to stop after everything that is in its mailbox now, and when the answers are given that are made behind
    /// it: by futures, pipes and requests. One that never ends keeps the actor until a [`stop`](Self::stop). What comes later
    /// is left in the mailbox, and who waits for room in it is told that the actor has stopped.
    pub fn drain(&self) {
        self.end(StopKind::Drain);
    }

    /// Asks the actor to stop at once: a pending handler is dropped where it waits, the stop hook does not run,
    /// and children are killed as well. A handler that computes is not interrupted.
    pub fn kill(&self) {
        self.end(StopKind::Kill);
    }

    pub(in crate::actor) fn end(&self, how: StopKind) {
        match &self.target {
            // An actor that has ended needs no stop.
            Target::Local(cell) => drop(cell.system(SystemMessage::Stop(how))),
            Target::Port(port) => port.stop(how),
        }
    }

    /// Waits until the actor has ended, and says how. At once if it had ended before, or is not of this process.
    ///
    /// # Cancellation
    /// Dropping the future only stops the waiting.
    pub async fn stopped(&self) -> Terminated {
        let Some(AnyRef(cell)) = self.local() else {
            return Terminated::new(self.path(), self.uid(), StopReason::AlreadyStopped, None);
        };
        let (reply, mut receiver): (Reply<Terminated>, Receiver<_, _>) = Reply::pair();
        cell.watch(Watcher::Future(reply));
        let mut wait = LifecycleWait::default();
        let target = || Some(AnyRef(cell.clone()));
        match std::future::poll_fn(|cx| wait.poll(&mut receiver, &target, cx)).await {
            Ok(terminated) => terminated,
            // The watch was dropped with the actor.
            Err(_) => cell.base().terminated(),
        }
    }

    /// Delivers a call from another node to an actor of this process.
    #[cfg(feature = "cluster")]
    pub(crate) fn deliver_inbound(
        &self,
        call: crate::actor::InboundCall,
    ) -> Result<(), (SendFault, crate::actor::InboundCall)> {
        match &self.target {
            // SAFETY: our count keeps the cell alive.
            Target::Local(cell) => unsafe {
                crate::actor::cell::Base::deliver_inbound(cell.0, call)
            },
            Target::Port(_) => Err((SendFault::LocalOnly, call)),
        }
    }

    /// Queues a message that another actor had accepted, whether or not there is room in the mailbox of this one.
    ///
    /// # Errors
    /// Gives the message back when the actor has stopped, or is not of this process.
    pub(crate) fn hand_over(&self, message: P) -> Result<(), P> {
        let Target::Local(cell) = &self.target else {
            return Err(message);
        };
        if message.is_refused() {
            // Its ask failed with a deadlock while the message waited for this activation.
            crate::base::panic::contain(|| drop(message));
            return Ok(());
        }
        let head: NonNull<Head<P>> = cell.0.cast();
        // SAFETY: our count keeps the cell alive, and its protocol is P.
        if let Some(bound) = unsafe { &(*head.as_ptr()).base.bound } {
            if let Some(side) = bound.side::<P>() {
                // SAFETY: as above.
                let offered = unsafe { Head::offer_side(head, side, message, None) };
                return offered.map_err(|unsent| unsent.message);
            }
            bound.take_or_owe();
        }
        // SAFETY: as above.
        unsafe { Head::push_unbounded(head, message) }
    }

    /// The local actor behind the reference, whatever its type.
    pub(crate) fn local(&self) -> Option<AnyRef> {
        match &self.target {
            Target::Local(cell) => Some(AnyRef(cell.clone())),
            Target::Port(port) => port.local(),
        }
    }

    /// How the actor treats a message, which is given back: one of a protocol as that of its own which it is made into.
    pub(in crate::actor) fn manner_of(&self, message: P) -> (P, HandlerOptions) {
        let manners = match &self.target {
            Target::Port(port) if P::DECLARED => port.manners(),
            Target::Port(_) | Target::Local(_) => OptionsSource::Own,
        };
        let manner = match manners {
            OptionsSource::Own => message.manner(),
            OptionsSource::Of(manner_of) => return manner_of(message),
            OptionsSource::Within(timeouts) => timeouts.manner(message.method()),
        };
        (message, manner)
    }

    /// What other nodes are told with the reference: see [`RefTarget::timeouts`].
    #[cfg_attr(
        not(feature = "remote"),
        allow(dead_code, reason = "only other nodes are told")
    )]
    pub(crate) fn timeouts(&self) -> Timeouts {
        match &self.target {
            Target::Local(_) => Timeouts::default(),
            Target::Port(port) => port.timeouts(),
        }
    }

    /// Where other nodes find it, unless it is an actor of this process: that decides its node.
    pub(crate) fn address(&self) -> Option<Address> {
        match &self.target {
            Target::Local(_) => None,
            Target::Port(port) => port.address(),
        }
    }

    /// Who has taken the message that this thread has delivered here just now: see [`RefTarget::taker`].
    pub(crate) fn taker(&self) -> Option<AnyRef> {
        match &self.target {
            Target::Local(cell) => Some(AnyRef(cell.clone())),
            Target::Port(port) => port.taker(),
        }
    }

    /// See [`RefTarget::activations`].
    pub(crate) fn activations(&self) -> Option<Arc<dyn Activations>> {
        match &self.target {
            Target::Local(_) => None,
            Target::Port(port) => port.activations(),
        }
    }

    /// Whether the actor that was lent has taken the message which this thread has delivered here just now.
    #[inline]
    pub(crate) fn is_taken_by(&self, lent: crate::dispatch::InlineTicket) -> bool {
        match &self.target {
            Target::Local(cell) => lent.is_at(cell.0.addr().get()),
            Target::Port(port) => port
                .taker()
                .is_some_and(|taker| lent.is_at(taker.0.0.addr().get())),
        }
    }

    /// Where the actors of its system live, if that is there.
    pub(crate) fn home(&self) -> Option<Arc<Home>> {
        match &self.target {
            Target::Local(cell) => Some(Arc::clone(cell.base().home())),
            Target::Port(port) => port.home()?.downcast().ok(),
        }
    }
}

#[allow(unsafe_code)]
impl<P: Protocol> ActorRef<P> {
    /// The actor whose weak references find it at `place`, if it has not ended.
    ///
    /// The place must be that of a cell of an actor with protocol `P`.
    pub(in crate::actor) fn at(place: &WeakPlace) -> Option<Self> {
        let base = place.upgrade()?;
        // SAFETY: the count was taken just now; the cell is as the caller says.
        let strong = unsafe { Self::from_head(base.cast()) };
        (!strong.is_stopped()).then_some(strong)
    }

    /// Where weak references find the actor, if it is one of this process.
    pub(in crate::actor) fn weak_place(&self) -> Option<Arc<WeakPlace>> {
        match &self.target {
            Target::Local(cell) => Some(WeakPlace::of(cell.0)),
            Target::Port(port) => port.local()?.downcast::<P>()?.weak_place(),
        }
    }
}

impl<P> Clone for ActorRef<P> {
    fn clone(&self) -> Self {
        let target = match &self.target {
            Target::Local(cell) => Target::Local(cell.clone()),
            Target::Port(port) => Target::Port(Arc::clone(port)),
        };
        Self {
            target,
            protocol: std::marker::PhantomData,
        }
    }
}

impl<P: Protocol> ActorRef<P> {
    /// The numbers of this actor at this moment. Nothing is sent to it, and it is not held up.
    ///
    /// Of an actor that has ended they are those of its end.
    ///
    /// # Errors
    /// [`NotLocal`] if the actor is not of this process.
    pub fn stats(&self) -> Result<ActorStats, NotLocal> {
        Ok(self.local().ok_or(NotLocal)?.stats())
    }
}

impl<P: Protocol> ActorRef<P> {
    /// Suspends the actor after the message that it handles now: it takes messages and handles none, until it is
    /// [reinstated](Self::reinstate) or stopped. A restart, by supervision, ends a suspension as well; a drain of a
    /// suspended actor is a stop. As with a [stop](Self::stop), an actor that is flooded may handle some more messages
    /// before it looks.
    ///
    /// # Errors
    /// [`NotLocal`] if the actor is not of this process.
    pub fn suspend(&self) -> Result<(), NotLocal> {
        self.local().ok_or(NotLocal)?.suspend();
        Ok(())
    }

    /// Restarts the actor after the message that it handles now: its children end, its state is dropped without a stop
    /// hook, and the factory builds a fresh one; mailbox, references and watchers stay as they are. It costs nothing of the
    /// budget of its supervision, and ends a suspension. An actor without a factory goes on as it was, which is logged.
    ///
    /// # Errors
    /// [`NotLocal`] if the actor is not of this process.
    pub fn restart(&self) -> Result<(), NotLocal> {
        self.local().ok_or(NotLocal)?.restart();
        Ok(())
    }

    /// Whether the actor is one of this process and suspended.
    #[must_use]
    pub fn is_suspended(&self) -> bool {
        self.local().is_some_and(|actor| actor.is_suspended())
    }

    /// Lets an actor go on that was suspended: by [`suspend`](Self::suspend), or by its supervision because it failed
    /// too often; that one is restarted, with a fresh budget. Nothing happens to an actor that is not suspended.
    ///
    /// # Errors
    /// [`NotLocal`] if the actor is not of this process.
    pub fn reinstate(&self) -> Result<(), NotLocal> {
        self.local().ok_or(NotLocal)?.reinstate();
        Ok(())
    }
}

impl<P: Protocol> PartialEq for ActorRef<P> {
    fn eq(&self, other: &Self) -> bool {
        self.is_local() == other.is_local() && self.uid() == other.uid()
    }
}

impl<P: Protocol> Eq for ActorRef<P> {}

impl<P: Protocol> Hash for ActorRef<P> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.uid().hash(state);
    }
}

impl<P: Protocol> fmt::Debug for ActorRef<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ActorRef({}#{})", self.path(), self.uid())
    }
}

impl fmt::Debug for AnyRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "AnyRef({}#{})", self.path(), self.uid())
    }
}
