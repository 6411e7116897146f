//! Typed actor references and their lifecycle controls.
//!
//! An [`ActorRef`] reaches a local mailbox directly and anything else through a `RefTarget`. An
//! actor runs until it is stopped, regardless of references. They keep only its allocation alive,
//! so that they can report its termination.
//!
//! # Soundness
//!
//! A local reference owns one reference count of the cell (see `actor::cell`), so its pointer stays
//! valid. It is created only from the head of a cell with protocol `P`.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::ptr::NonNull;
use std::sync::Arc;

use futures_util::future::BoxFuture;

use crate::actor::call::message_context::{self, uncarry};
use crate::actor::call::reading::{Reading, may_write};
use crate::actor::call::request_keys::cannot_have_key;
use crate::actor::call::timeouts::Timeouts;
use crate::actor::cell::deadlock::waiter::LifecycleWait;
use crate::actor::cell::message::{take, with_message};
use crate::actor::cell::services::HomeServices;
use crate::actor::cell::{Head, SystemMessage, Watcher, WeakPlace};
use crate::actor::context::NotLocal;
use crate::actor::dead_letter::{DeadLetter, DeadLetterReason};
use crate::actor::error::{SendFault, TellError, Unsent};
use crate::actor::mailbox::insistence::is_insistent;
use crate::actor::mailbox::policy::MailboxPolicy;
use crate::actor::message::{Accepts, StopReason, Terminated};
use crate::actor::metrics::ActorStats;
use crate::actor::options::HandlerOptions;
use crate::actor::path::ActorPath;
use crate::actor::refs::address::Address;
use crate::actor::refs::any::{AnyRef, Counted};
use crate::actor::refs::recipient::Recipient;
use crate::actor::refs::target::{
    Activations, Command, DefaultTimeout, OptionsSource, RefTarget, Relocatable, StopKind,
};
use crate::actor::reply::{Receiver, Reply};
use crate::actor::step::ticket::Ticket;
use crate::actor::traits::Protocol;
use crate::dispatch::Home;

enum Target<P> {
    Local(Counted),
    Port(Arc<dyn RefTarget<P>>),
}

/// Why the current actor cannot send immediately.
enum Restriction {
    /// Another node may be running it.
    Revoked,
    /// Its durable step has not committed.
    Held(Ticket),
}

/// Returns `true` if a message that is sent now may need a context, or may have to be held or refused.
#[cfg_attr(not(debug_assertions), inline(always))]
fn needs_context<P: Protocol>() -> bool {
    P::CHECKS_CALLER || message_context::is_set()
}

#[inline]
fn restriction() -> Option<Restriction> {
    #[cfg(feature = "cluster")]
    if crate::actor::grant::is_revoked() {
        return Some(Restriction::Revoked);
    }
    Ticket::current().map(Restriction::Held)
}

/// A reference to an actor that takes the messages of protocol `P`.
///
/// Generated references (`AccountRef`) are newtypes around it with the actor's methods; they deref
/// to it. Cheap to clone; equal when they refer to the same incarnation of the same actor.
///
/// Dropping the last reference does not stop the actor. Use [`Owned`](crate::actor::Owned) for that.
pub struct ActorRef<P> {
    target: Target<P>,
    /// Invariant, because a send casts the cell to one of exactly this protocol.
    protocol: std::marker::PhantomData<fn(P) -> P>,
}

#[allow(unsafe_code)]
impl<P: Protocol> ActorRef<P> {
    /// Takes over one count of a cell of an actor with protocol `P`.
    ///
    /// # Safety
    /// `head` is the start of a live cell, and the caller gives up one count.
    pub(crate) unsafe fn from_head(head: NonNull<Head<P>>) -> Self {
        // SAFETY: guaranteed by the caller.
        let cell = unsafe { Counted::from_raw(head.cast()) };
        Self {
            target: Target::Local(cell),
            protocol: std::marker::PhantomData,
        }
    }

    /// Creates a reference that delivers to `target`.
    #[must_use]
    #[doc(hidden)]
    pub fn from_target(target: Arc<dyn RefTarget<P>>) -> Self {
        Self {
            target: Target::Port(target),
            protocol: std::marker::PhantomData,
        }
    }

    /// Sends the message without waiting for capacity or a reply.
    ///
    /// # Errors
    /// Returns the message if the actor has stopped or is unreachable, or if its mailbox or the
    /// queue to its node is full.
    ///
    /// # Ordering
    /// Messages from one sender to one actor are handled in the order they were sent.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn deliver(&self, message: P) -> Result<(), Unsent<P>> {
        match &self.target {
            // The slow path spills the message to memory. Writing it by field and reading it whole
            // stalls store forwarding, at about a tenth of the cost of a small message.
            Target::Local(cell) if !needs_context::<P>() && cell.base().bound.is_none() => {
                // SAFETY: the cell is this reference's.
                unsafe { Self::push(cell, message, true) }
            }
            Target::Port(port) if !message_context::is_restricted() => port.deliver(message),
            _ => self.deliver_slowly(message),
        }
    }

    /// Pushes to the lock-free queue. See [`Head::push_unbounded`].
    ///
    /// # Safety
    /// The cell's protocol is `P`.
    #[cfg_attr(not(debug_assertions), inline(always))]
    unsafe fn push(cell: &Counted, message: P, may_flood: bool) -> Result<(), Unsent<P>> {
        // SAFETY: the count keeps the cell alive, and the caller guarantees its protocol.
        match unsafe { Head::push_unbounded(cell.as_ptr().cast(), message, may_flood) } {
            Ok(()) => Ok(()),
            Err(message) => Err(Unsent {
                fault: SendFault::Stopped,
                message: uncarry(message),
            }),
        }
    }

    /// Returns `true` if the reference leads straight to a mailbox that has a limit or an order of its own.
    pub(crate) fn has_local_bound(&self) -> bool {
        matches!(&self.unwrapped().target, Target::Local(cell) if cell.base().bound.is_some())
    }

    /// Returns the target, unless it is a local mailbox.
    pub(in crate::actor) fn port(&self) -> Option<&dyn RefTarget<P>> {
        match &self.target {
            Target::Local(_) => None,
            Target::Port(port) => Some(&**port),
        }
    }

    /// Delivers with a context, to a non-default mailbox, or from a fenced or durable actor.
    #[inline(never)]
    fn deliver_slowly(&self, message: P) -> Result<(), Unsent<P>> {
        let is_reading = message_context::is_reading();
        if is_reading && may_write(&message) {
            let fault = SendFault::InRead;
            return Err(Unsent { fault, message });
        }
        let _reading = self.suspend_reading();

        let mut message = Some(message);
        let result = match (restriction(), &self.target) {
            (Some(Restriction::Revoked), _) => Err(SendFault::NoQuorum),
            (Some(Restriction::Held(ticket)), _) => {
                return ticket.hold_message(self, take(&mut message));
            }
            (_, Target::Port(port)) => return port.deliver(take(&mut message)),
            (_, Target::Local(cell)) => cell.offer(&mut message),
        };
        with_message(result, &mut message)
    }

    /// Lifts the mark of a read for the delivery of a message that has been checked. A protocol does not tell
    /// whether a method writes, so its translated message is checked again.
    fn suspend_reading(&self) -> Option<Reading> {
        let is_translated =
            matches!(&self.target, Target::Port(port) if P::DECLARED && port.translates());
        (message_context::is_reading() && !is_translated).then(Reading::suspend)
    }

    /// Sends a message, waiting for capacity if necessary. See
    /// [`Call::send`](crate::actor::Call::send) for grains and remote actors.
    ///
    /// # Errors
    /// Returns the message if the actor has stopped or is unreachable.
    ///
    /// # Cancellation
    /// If the future is dropped before it completes, nothing is sent.
    pub fn deliver_waiting(&self, message: P) -> impl Future<Output = Result<(), Unsent<P>>>
    where
        P: Send,
    {
        self.send_waiting(message, true)
    }

    /// If `is_paced`, also waits for a remote node to keep up. See [`RefTarget::pace`].
    pub(crate) async fn send_waiting(&self, message: P, is_paced: bool) -> Result<(), Unsent<P>>
    where
        P: Send,
    {
        if !needs_context::<P>() {
            if let Target::Local(cell) = &self.target
                && cell
                    .base()
                    .bound
                    .as_deref()
                    .is_some_and(MailboxPolicy::take_now)
            {
                // SAFETY: the cell is this reference's.
                return unsafe { Self::push(cell, message, false) };
            }
        } else if restriction().is_some() || (message_context::is_reading() && may_write(&message))
        {
            return self.deliver_slowly(message);
        }
        let port = match &self.target {
            Target::Local(cell) if cell.base().bound.is_none() => return self.deliver(message),
            Target::Local(cell) => {
                let mut message = Some(message);
                let result = cell.send(&mut message).await;
                return with_message(result, &mut message);
            }
            Target::Port(port) => port,
        };
        // A linked reference must not try a tell first, which would count a full mailbox as a loss.
        if cfg!(feature = "http") && self.has_local_bound() {
            return port.deliver_waiting(message).await;
        }
        // Nor must a broadcast, which would skip a full routee.
        if is_insistent() && !self.keeps_order() {
            return Reading::suspend_around(port.deliver_waiting(message)).await;
        }
        if is_paced && let Some(caught_up) = port.pace() {
            caught_up.await;
        }
        let delivered = {
            let _reading = self.suspend_reading();
            port.deliver(message)
        };
        match delivered {
            Err(unsent) if unsent.fault.is_full() => {
                Reading::suspend_around(port.deliver_waiting(unsent.message)).await
            }
            done => done,
        }
    }

    /// [`ActorRef::deliver`] for a tell: a message for an actor that has stopped is noted as a dead
    /// letter.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn deliver_or_note(&self, message: P) -> Result<(), TellError<P>> {
        self.deliver(message).map_err(|unsent| self.dead(unsent))
    }

    /// Refuses the tell of a hand-written route whose request has a key, if it can change a durable actor that is not a grain.
    pub(in crate::actor) fn check_route_tell(&self, message: P) -> Result<P, TellError<P>> {
        if let Target::Local(cell) = &self.unwrapped().target
            && cell.base().vtable().is_durable()
            && cell.base().owner().is_none()
            && !(message.is_special() || message.only_reads() || message.is_idempotent())
            && message_context::request_keys().is_some()
        {
            let fault = cannot_have_key(message.method());
            return Err(self.dead(Unsent { fault, message }));
        }
        Ok(message)
    }

    #[cold]
    pub(crate) fn dead(&self, unsent: Unsent<P>) -> TellError<P> {
        if unsent.fault == SendFault::Stopped {
            self.note_dead(unsent.message.method());
            if let Some(home) = self.home() {
                HomeServices::of(&home).note_refused(&|| self.path());
            }
        }
        unsent.into()
    }

    /// Records a dead letter for a tell to a stopped actor.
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

    /// Sends a standalone message without waiting for a reply.
    ///
    /// # Errors
    /// See [`ActorRef::deliver`].
    pub fn tell_message<M>(&self, message: M) -> Result<(), TellError<P>>
    where
        P: Accepts<M>,
    {
        self.deliver_or_note(P::wrap(message))
    }

    /// Returns this actor as a recipient of standalone messages of type `M`.
    #[must_use]
    pub fn recipient<M: Send + 'static>(&self) -> Recipient<M>
    where
        P: Accepts<M>,
    {
        Recipient::new(self.clone())
    }

    /// Returns the actor's path.
    #[must_use]
    pub fn path(&self) -> ActorPath {
        match &self.target {
            Target::Local(cell) => cell.base().path(),
            Target::Port(port) => port.path(),
        }
    }

    /// Returns the incarnation ID, which distinguishes this actor from others, including later ones
    /// with the same name.
    #[must_use]
    pub fn uid(&self) -> u64 {
        match &self.target {
            Target::Local(cell) => cell.base().uid,
            Target::Port(port) => port.identity(),
        }
    }

    /// Returns `true` if the actor runs in this process.
    #[must_use]
    pub fn is_local(&self) -> bool {
        match &self.target {
            Target::Local(_) => true,
            Target::Port(port) => port.local().is_some(),
        }
    }

    /// Returns `true` if the actor or router is known to have terminated.
    ///
    /// For a remote actor, that is once [`stopped`](Self::stopped) or a watch on this reference or a
    /// clone has reported it. A lost node does not count, because the actor may still run. Always
    /// `false` for a grain or a cluster-wide name, whose reference reaches the next actor.
    #[must_use]
    pub fn is_stopped(&self) -> bool {
        match &self.target {
            Target::Local(cell) => cell.base().is_dead(),
            Target::Port(port) => port.is_stopped(),
        }
    }

    /// Stops the actor after its current message. Queued messages become dead letters, and asks
    /// fail with `Stopped`.
    ///
    /// The actor checks for a stop between turns and after a handler that awaited, so a busy actor
    /// may finish its turn first, which by default is up to 32 messages.
    pub fn stop(&self) {
        self.end(StopKind::Stop);
    }

    /// Stops the actor once its queued messages, deferred replies, pipes and requests have
    /// completed.
    ///
    /// If one never completes, the actor runs until [`stop`](Self::stop) is called. Later messages
    /// are left in the mailbox, and senders waiting for capacity fail with `Stopped`.
    ///
    /// The actor's children are then drained too.
    pub fn drain(&self) {
        self.end(StopKind::Drain);
    }

    /// Kills the actor and its children. An awaiting handler is dropped and the stop hook is
    /// skipped. Running synchronous code is not interrupted.
    pub fn kill(&self) {
        self.end(StopKind::Kill);
    }

    pub(crate) fn end(&self, how: StopKind) {
        match &self.target {
            Target::Local(cell) => {
                cell.base().note_stop_request();
                // An actor that has ended needs no stop.
                drop(cell.system(SystemMessage::Stop(how)));
            }
            Target::Port(port) => port.stop(how),
        }
    }

    /// Waits for the actor to terminate and returns the reason. Completes immediately if it has
    /// already terminated.
    ///
    /// For a grain, this waits for the activation that exists when the method is called. For a
    /// cluster-wide name, it follows the actor through relocations.
    ///
    /// Once this returns for a local actor, its parent no longer lists it, and `Terminated` is in the
    /// mailbox of each local actor that watched it.
    ///
    /// # Cancellation
    /// Dropping the future does not affect the actor.
    pub fn stopped(&self) -> impl Future<Output = Terminated> {
        // The watch starts now, so that it precedes a stop that the caller requests next.
        let watch = (!self.is_local()).then(|| self.watch_remote());
        self.terminated(watch.flatten())
    }

    async fn terminated(&self, watch: Option<BoxFuture<'static, Terminated>>) -> Terminated {
        let Some(AnyRef(cell)) = self.local() else {
            let reason = match watch {
                Some(terminated) => return terminated.await,
                None if self.is_stopped() => StopReason::AlreadyStopped,
                None => StopReason::WatchRefused,
            };
            return Terminated::new(self.path(), self.uid(), reason, None);
        };
        let (reply, mut receiver): (Reply<Terminated>, Receiver<_, _>) = Reply::pair();
        cell.watch(Watcher::Future(reply));
        let mut wait = LifecycleWait::default();
        let target = || Some(AnyRef::of(&cell));
        match std::future::poll_fn(|cx| wait.poll(&mut receiver, &target, cx)).await {
            Ok(terminated) => terminated,
            // The watch was dropped with the actor.
            Err(_) => cell.base().terminated(),
        }
    }

    /// Enqueues a message that another actor had accepted, ignoring the capacity.
    ///
    /// # Errors
    /// Returns the message if the actor has stopped or is not local.
    pub(crate) fn hand_over(&self, message: P) -> Result<(), P> {
        let Target::Local(cell) = &self.target else {
            return Err(message);
        };
        let mut message = Some(message);
        cell.hand_over(&mut message).map_err(|_| take(&mut message))
    }

    /// The local actor behind the reference, whatever its type.
    pub(crate) fn local(&self) -> Option<AnyRef> {
        match &self.target {
            Target::Local(cell) => Some(AnyRef::of(cell)),
            Target::Port(port) => port.local(),
        }
    }

    /// See [`RefTarget::subscriber_id`].
    pub(crate) fn subscriber_id(&self) -> Option<u64> {
        match &self.target {
            Target::Local(_) => None,
            Target::Port(port) => port.subscriber_id(),
        }
    }

    /// See [`RefTarget::cannot_subscribe_again`].
    pub(crate) fn cannot_subscribe_again(&self) -> bool {
        match &self.target {
            Target::Local(_) => false,
            Target::Port(port) => port.cannot_subscribe_again(),
        }
    }

    /// See [`RefTarget::subscribe_grain`].
    pub(crate) fn subscribe_grain(&self) -> Option<BoxFuture<'static, StopReason>> {
        match &self.target {
            Target::Local(_) => None,
            Target::Port(port) => port.subscribe_grain(),
        }
    }

    /// Identifies the target in a topic or a router: whether it is local, and its ID. A subscribed
    /// grain keeps its key through passivation.
    pub(crate) fn member_key(&self) -> (bool, u64) {
        match self.subscriber_id() {
            Some(grain) => (true, grain),
            None => (self.is_local(), self.uid()),
        }
    }

    /// Returns the message and the options of its handler, translating a protocol message to find
    /// them.
    pub(in crate::actor) fn options_of(&self, message: P) -> (P, HandlerOptions) {
        let options = match self.options_source() {
            OptionsSource::Own => message.manner(),
            OptionsSource::Of(options_of) => return options_of(message),
            OptionsSource::Within(timeouts) => timeouts.options(message.method()),
        };
        (message, options)
    }

    #[inline]
    pub(crate) fn options_source(&self) -> OptionsSource<'_, P> {
        match &self.target {
            Target::Port(port) if P::DECLARED => port.options_source(),
            Target::Port(_) | Target::Local(_) => OptionsSource::Own,
        }
    }

    /// See [`RefTarget::default_timeout`].
    #[inline]
    pub(crate) fn default_timeout(&self) -> Option<DefaultTimeout> {
        match &self.target {
            Target::Local(_) => None,
            Target::Port(port) => port.default_timeout(),
        }
    }

    /// Returns the timeouts to send with the reference. See [`RefTarget::timeouts`].
    pub(crate) fn timeouts(&self) -> Timeouts {
        match &self.target {
            Target::Local(_) => Timeouts::default(),
            Target::Port(port) => port.timeouts(),
        }
    }

    /// Returns the target's address. A local actor has none here, because its node assigns it.
    pub(crate) fn address(&self) -> Option<Address> {
        match &self.target {
            Target::Local(_) => None,
            Target::Port(port) => port.address(),
        }
    }

    /// See [`RefTarget::has_key`].
    pub(crate) fn has_key(&self) -> bool {
        matches!(&self.target, Target::Port(port) if port.has_key())
    }

    /// See [`RefTarget::keeps_order`].
    pub(crate) fn keeps_order(&self) -> bool {
        !matches!(&self.target, Target::Port(port) if !port.keeps_order())
    }

    /// Returns the name of the target's kind if it is a durable grain.
    pub(crate) fn durable_kind(&self) -> Option<&'static str> {
        match &self.target {
            Target::Local(_) => None,
            Target::Port(port) => port.durable_kind(),
        }
    }

    /// Returns `true` if the target is a grain, and this node cannot tell whether it is durable.
    pub(crate) fn is_of_unknown_kind(&self) -> bool {
        matches!(&self.target, Target::Port(port) if port.is_of_unknown_kind())
    }

    /// See [`RefTarget::may_be_durable`].
    pub(crate) fn may_be_durable(&self) -> bool {
        match &self.target {
            Target::Local(cell) => cell.base().vtable().is_durable(),
            Target::Port(port) => port.may_be_durable(),
        }
    }

    pub(crate) fn has_admission_control(&self) -> bool {
        matches!(&self.target, Target::Port(port) if port.has_admission_control())
    }

    /// Returns `true` if the target is a durable grain that this node's store cannot address: it
    /// belongs to another cluster, or a deserialized protocol reference lacks the name of its kind.
    #[cfg(feature = "cluster")]
    pub(crate) fn is_foreign_durable(&self) -> bool {
        self.has_admission_control() && self.durable_kind().is_none()
    }

    pub(crate) fn reconnected(&self) -> Option<BoxFuture<'static, bool>> {
        match &self.target {
            Target::Local(_) => None,
            Target::Port(port) => port.reconnected(),
        }
    }

    /// Returns `true` if the target is one actor on another node.
    pub(crate) fn is_remote_actor(&self) -> bool {
        matches!(self.address(), Some(Address::Actor { .. }))
    }

    /// See [`RefTarget::relocatable`].
    pub(crate) fn relocatable(&self) -> Option<Arc<dyn Relocatable>> {
        match &self.target {
            Target::Local(_) => None,
            Target::Port(port) => port.relocatable(),
        }
    }

    /// See [`RefTarget::representative`].
    pub(crate) fn representative(&self) -> Option<AnyRef> {
        match &self.target {
            Target::Local(_) => self.local(),
            Target::Port(port) => port.representative(),
        }
    }

    /// Starts to wait until the target takes no more messages, which ends its subscriptions, schedules
    /// and group memberships. Returns `None` for a grain or a cluster-wide name, which can have another actor later.
    ///
    /// A lost node may return, so the wait continues, and `set_down` learns of both changes.
    pub(crate) fn ended(
        &self,
        set_down: impl Fn(bool) + Send + 'static,
    ) -> Option<BoxFuture<'static, StopReason>> {
        if let Some(actor) = self.local() {
            let end = actor.terminated();
            return Some(Box::pin(async {
                end.await
                    .map_or(StopReason::AlreadyStopped, |end| end.reason)
            }));
        }
        if self.relocatable().is_some() {
            return None;
        }
        let end = self.watch_remote()?;
        let actor = self.clone();
        Some(Box::pin(async move {
            let mut reason = end.await.reason;
            while reason == StopReason::NodeLost
                && let Some(reconnected) = actor.reconnected()
            {
                set_down(true);
                if !reconnected.await {
                    break;
                }
                set_down(false);
                reason = actor.stopped().await.reason;
            }
            // A target that cannot be watched may still take messages.
            if reason == StopReason::WatchRefused {
                return std::future::pending().await;
            }
            reason
        }))
    }

    fn command(&self, command: Command) -> Result<(), NotLocal> {
        match (self.representative(), &self.target) {
            (Some(actor), _) => command.apply(&actor),
            (None, Target::Port(port)) if port.command(command) => {}
            _ => return Err(NotLocal),
        }
        Ok(())
    }

    pub(crate) fn watch_remote(&self) -> Option<BoxFuture<'static, Terminated>> {
        match &self.target {
            Target::Local(_) => None,
            Target::Port(port) => port.watch_remote(),
        }
    }

    /// Returns the recipient of this thread's last delivery. See [`RefTarget::local_recipient`].
    pub(crate) fn local_recipient(&self) -> Option<AnyRef> {
        match &self.target {
            Target::Local(cell) => Some(AnyRef::of(cell)),
            Target::Port(port) => port.local_recipient(),
        }
    }

    /// See [`RefTarget::activations`].
    #[inline]
    pub(crate) fn activations(&self) -> Option<Arc<dyn Activations>> {
        match &self.target {
            Target::Local(_) => None,
            Target::Port(port) => port.activations().or_else(|| {
                #[cfg(feature = "remote")]
                if port.local_recipient().is_none() {
                    return Some(crate::actor::cell::deadlock::remote::elsewhere());
                }
                None
            }),
        }
    }

    /// Returns `true` if the ticket's actor received this thread's last delivery, and will handle
    /// it first. A locked mailbox may choose another message.
    #[inline]
    pub(crate) fn is_taken_by(&self, lent: crate::dispatch::InlineTicket) -> bool {
        let is_next = |base: &crate::actor::cell::Base| {
            let policy = base.bound.as_ref();
            lent.is_at(std::ptr::from_ref(base).addr())
                && policy.is_none_or(|policy| policy.side().is_none())
        };
        match &self.target {
            Target::Local(cell) => is_next(cell.base()),
            Target::Port(port) => port
                .local_recipient()
                .is_some_and(|recipient| is_next(recipient.base())),
        }
    }

    /// Returns the `Home` of the reference's system, if available.
    pub(crate) fn home(&self) -> Option<Arc<Home>> {
        match &self.target {
            Target::Local(cell) => Some(Arc::clone(cell.base().home())),
            Target::Port(port) => port.home()?.downcast().ok(),
        }
    }
}

impl<P: Protocol> ActorRef<P> {
    /// Returns the slot shared by weak references, if the actor is local.
    pub(in crate::actor) fn weak_place(&self) -> Option<Arc<WeakPlace>> {
        match &self.target {
            Target::Local(cell) => Some(WeakPlace::of(cell)),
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
    /// Returns a snapshot of the actor's metrics without messaging or blocking it. A terminated
    /// actor reports its final values.
    ///
    /// # Errors
    /// Returns [`NotLocal`] unless the reference is to one local actor. `Remote::actor_stats` also
    /// reads remote actors, cluster-wide names, grains and pools.
    pub fn stats(&self) -> Result<ActorStats, NotLocal> {
        Ok(self.local().ok_or(NotLocal)?.stats())
    }
}

impl<P: Protocol> ActorRef<P> {
    /// Suspends the actor after its current message.
    ///
    /// Messages are queued until the actor is [reinstated](Self::reinstate), restarted by
    /// supervision or stopped. Draining a suspended actor stops it. As with [stop](Self::stop), a
    /// busy actor may first handle a few more messages.
    ///
    /// # Errors
    /// Returns [`NotLocal`] for a group, a keyed router reference or a reactivating actor. A pool
    /// applies the request to each routee, and a grain to its activation. A request to another node
    /// is sent at most once.
    pub fn suspend(&self) -> Result<(), NotLocal> {
        self.command(Command::Suspend)
    }

    /// Restarts the actor after its current message.
    ///
    /// Its children stop, its state is dropped without the stop hook, and the factory builds a new
    /// one. The mailbox, references and watchers are kept. The restart ends a suspension and does
    /// not count against the restart budget. An actor without a factory logs the request and
    /// continues unchanged.
    ///
    /// # Errors
    /// Returns [`NotLocal`] for a group, a keyed router reference or a reactivating actor. A pool
    /// applies the request to each routee, and a grain to its activation. A request to another node
    /// is sent at most once.
    pub fn restart(&self) -> Result<(), NotLocal> {
        self.command(Command::Restart)
    }

    /// Returns `true` if the actor is local and suspended.
    #[must_use]
    pub fn is_suspended(&self) -> bool {
        self.local().is_some_and(|actor| actor.is_suspended())
    }

    /// Resumes an actor paused by [`suspend`](Self::suspend) or by supervision.
    ///
    /// An actor suspended for repeated failures restarts with a fresh budget. This does nothing if
    /// the actor is not suspended.
    ///
    /// # Errors
    /// Returns [`NotLocal`] for a group, a keyed router reference or a reactivating actor. A pool
    /// applies the request to each routee, and a grain to its activation. A request to another node
    /// is sent at most once.
    pub fn reinstate(&self) -> Result<(), NotLocal> {
        self.command(Command::Reinstate)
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
