//! Calls and ask futures.
//!
//! A method of a generated reference returns a call: an unsent message with a slot for its reply.
//! Awaiting the call asks, and [`Call::tell`] tells. The call borrows its reference, but the ask
//! future borrows nothing and can be spawned.

use std::convert::Infallible;
use std::fmt;
use std::future::{Future, IntoFuture, poll_fn};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use crate::actor::call::deadline::Deadline;
use crate::actor::call::deferred_send::DeferredSend;
use crate::actor::call::message_context::is_gated;
use crate::actor::call::message_context::{MessageContext, is_set};
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::cell::current::{self, Poller};
use crate::actor::cell::deadlock::Callee;
use crate::actor::cell::deadlock::waiter::Waiter;
use crate::actor::durable::ticket::{Ticket, ungated};
use crate::actor::error::{AskError, AskFault, TellError, Unsent};
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::refs::any::AnyRef;
use crate::actor::refs::target::Activations;
use crate::actor::reply::{Receiver, Reply};
use crate::actor::traits::Protocol;
use crate::base::time::{self, Instant};
use crate::dispatch::{self, InlineTicket, NextActor};

/// A message that is ready to be sent. Await it to ask, or [`tell`](Call::tell) it.
///
/// ```
/// # use akt::prelude::*;
/// # fn example<P: Protocol + Send>(call: akt::actor::Call<'_, P, u64>) -> Result<(), Box<dyn std::error::Error>> {
/// // `call` is what `counter.add(5)` returns.
/// call.tell()?;
/// # Ok(()) }
/// ```
#[must_use = "a call does nothing until it is asked with `.await` or sent with `.tell()`"]
pub struct Call<'a, P, T, E = Infallible> {
    target: &'a ActorRef<P>,
    message: P,
    reply: fn(&mut P) -> Option<&mut Reply<T, E>>,
}

impl<'a, P, T, E> Call<'a, P, T, E> {
    /// Creates a call to `target`. `reply` locates the reply slot in `message`.
    #[inline]
    pub fn new(
        target: &'a ActorRef<P>,
        message: P,
        reply: fn(&mut P) -> Option<&mut Reply<T, E>>,
    ) -> Self {
        Self {
            target,
            message,
            reply,
        }
    }
}

impl<'a, P, T, E> Call<'a, P, T, E> {
    /// Returns the target and the message, for a later tell.
    pub(crate) fn into_parts(self) -> (&'a ActorRef<P>, P) {
        (self.target, self.message)
    }
}

impl<'a, P, T, E> Call<'a, P, T, E> {
    /// Returns the recipient.
    pub(crate) fn target(&self) -> &'a ActorRef<P> {
        self.target
    }

    /// Returns the target, the message and the accessor of its reply slot.
    #[allow(
        clippy::type_complexity,
        reason = "the parts are taken apart where they are used"
    )]
    pub(crate) fn into_all(self) -> (&'a ActorRef<P>, P, fn(&mut P) -> Option<&mut Reply<T, E>>) {
        (self.target, self.message, self.reply)
    }

    /// Returns the target and the message with `reply` attached.
    pub(crate) fn into_parts_with(mut self, reply: Reply<T, E>) -> (&'a ActorRef<P>, P) {
        if let Some(place) = (self.reply)(&mut self.message) {
            *place = reply;
        }
        (self.target, self.message)
    }
}

impl<'a, P: Protocol + Send, T: Send + 'static, E: Send + 'static> Call<'a, P, T, E> {
    /// Sends the message without waiting for capacity or a reply.
    ///
    /// # Errors
    /// Returns the message if the actor has stopped or is unreachable, or if its mailbox or the
    /// queue to its node is full.
    ///
    /// # Ordering
    /// Messages from one sender to one actor are handled in the order they were sent.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn tell(self) -> Result<(), TellError<P>> {
        self.target.deliver_or_note(self.message)
    }

    /// Sends the message, waiting for capacity if necessary. Does not wait for a reply.
    ///
    /// Backpressure comes from a bounded mailbox, on any node, or from the send queue to another
    /// node. Actors that wait for capacity in a cycle can deadlock.
    ///
    /// # Errors
    /// Returns the message if the actor has stopped or is unreachable, including when its node is
    /// lost during the wait.
    ///
    /// # Ordering
    /// The same as [`tell`](Self::tell), if each send completes before the next begins. Waiting
    /// senders are woken in FIFO order.
    ///
    /// # Cancellation
    /// If the future is dropped before it completes, nothing is sent.
    pub async fn send(self) -> Result<(), TellError<P>> {
        match self.target.send_waiting(self.message, true).await {
            Ok(()) => Ok(()),
            Err(unsent) => Err(self.target.dead(unsent)),
        }
    }

    /// Sets a timeout for the ask, which includes any wait for capacity.
    ///
    /// After `limit`, the ask fails with [`Timeout`](AskError::Timeout), but the message may still
    /// be handled. Nothing is sent until the call is awaited.
    ///
    /// A remote ask is also subject to the remoting timeout, which `limit` cannot extend.
    ///
    /// A durable grain skips an ask that has timed out in its mailbox. Under overload, it refuses the
    /// ask earlier, with [`SendFault::Overloaded`](crate::actor::SendFault::Overloaded).
    ///
    /// # Panics
    /// Panics if awaited outside a tokio runtime. Only the timer needs a runtime.
    pub fn timeout(self, limit: Duration) -> TimedCall<'a, P, T, E> {
        TimedCall { call: self, limit }
    }

    /// Sends the message and returns a future for the reply.
    #[inline]
    fn ask(self) -> Ask<T, E> {
        // An actor run inline would inherit the caller's message context.
        if const { P::INLINE } && self.message.is_inline() && !is_set() {
            let target = self.target;
            let (mut ask, ticket) = dispatch::send_with_ticket(|| self.ask_within(None));
            match ticket {
                Some(ticket) if target.is_taken_by(ticket) => ask.ticket = Some(ticket),
                // The caller must not run any other actor that the delivery scheduled.
                Some(ticket) => dispatch::release_ticket(ticket),
                None => {}
            }
            return ask;
        }
        self.ask_within(None)
    }

    /// Sends the ask. The caller's own deadline, if it has one, replaces the method's timeout.
    #[inline]
    pub(in crate::actor) fn ask_within(mut self, own_deadline: Option<Instant>) -> Ask<T, E> {
        let (reply, receiver) = Reply::pair();
        if let Some(place) = (self.reply)(&mut self.message) {
            *place = reply;
        }
        let mut ask = Ask {
            receiver,
            ticket: None,
            target: None,
            waiter: None,
            extras: None,
            runs_next: false,
        };
        let inside = current::is_inside();
        let mut reentrant = false;
        if const { P::MANNERS || P::DECLARED } {
            let (message, options) = self.target.options_of(self.message);
            self.message = message;
            reentrant = inside && options.reentrant;
            if options.timeout_ms > 0 && own_deadline.is_none() {
                ask.ends_after(Duration::from_millis(options.timeout_ms.into()));
            }
        }
        if cfg!(feature = "persistence")
            && (inside || own_deadline.is_some() || ask.extras.is_some())
            && self.target.has_admission_control()
        {
            ask.set_budget(own_deadline);
        }
        if cfg!(feature = "persistence") && inside && is_gated() {
            ask.gate(DeferredSend::new(self.target, self.message), reentrant);
            return ask;
        }
        let before = (inside && self.message.is_immediate())
            .then(NextActor::check)
            .flatten();
        let sent = match ask.extras.as_ref().and_then(|extras| extras.budget) {
            Some(budget) => deliver_within(budget, self.target, self.message),
            None => self.target.deliver(self.message),
        };
        if let Err(unsent) = sent {
            ask.extras().sending = Sending::failed(self.target, unsent);
        }
        if inside {
            let scheduled = before.and_then(NextActor::replacement);
            ask.runs_next = scheduled.is_some_and(|actor| self.target.is_taken_by(actor));
            ask.made_inside(self.target, reentrant);
        }
        ask
    }
}

#[inline(never)]
fn deliver_within<P: Protocol + Send>(
    budget: TimeBudget,
    target: &ActorRef<P>,
    message: P,
) -> Result<(), Unsent<P>> {
    TimeBudget::scope(Some(budget), || target.deliver(message))
}

/// Rarely used fields of an ask.
struct AskExtras {
    sending: Sending,
    /// Whether an actor handles the message also while it waits for an exclusive request.
    reentrant: bool,
    /// Fires at the context's deadline or the method's timeout.
    limit: Option<Deadline>,
    /// Set for an ask to a durable grain that has a deadline of any kind.
    budget: Option<TimeBudget>,
    /// Replaces `Ask::target` for an actor that can be reactivated.
    slot: Option<Arc<dyn Activations>>,
}

impl<P: Protocol, T, E> fmt::Debug for Call<'_, P, T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Call")
            .field("target", self.target)
            .field("method", &self.message.method())
            .finish()
    }
}

impl<P: Protocol + Send, T: Send + 'static, E: Send + 'static> IntoFuture for Call<'_, P, T, E> {
    type Output = Result<T, AskError<E>>;
    type IntoFuture = Ask<T, E>;

    #[inline]
    fn into_future(self) -> Ask<T, E> {
        self.ask()
    }
}

enum Sending {
    /// The message was sent.
    Done,
    /// Waiting for capacity in a mailbox or send queue.
    Waiting(Delivery),
    /// Waits for the earlier steps of a durable caller to commit. The callee is not known yet.
    Gated(Delivery),
    Failed(AskFault),
}

type Delivery = Pin<Box<dyn Future<Output = Result<Option<Callee>, AskFault>> + Send>>;

fn deliver_after(step: Option<Ticket>, send: DeferredSend) -> Delivery {
    let barrier = step.map(Ticket::barrier);
    Box::pin(async move {
        Ticket::check_wait()?;
        if let Some(barrier) = barrier {
            barrier.await?;
        }
        Ok(ungated(send.sending).await?)
    })
}

impl Sending {
    /// Returns the state for a rejected message.
    #[cold]
    fn failed<P: Protocol + Send>(target: &ActorRef<P>, unsent: Unsent<P>) -> Self {
        let Unsent { fault, message } = unsent;
        if !fault.is_full() {
            return Self::Failed(fault.into());
        }
        Self::Waiting(deliver_after(None, DeferredSend::new(target, message)))
    }
}

/// A future for the reply to an ask.
///
/// The message is sent when this future is created. If there is no capacity, a later poll sends it.
/// To keep several outstanding asks in order, await [`Ask::sent`] between them.
///
/// # Cancellation
/// Dropping the future discards the reply. The message may still be handled, unless it was waiting
/// for capacity. A handler can detect the cancellation through its [`Reply`] or, if async, [its
/// context](crate::actor::Ctx::is_abandoned).
///
/// # Threads
/// The handler runs on one of its system's workers. It does not see the caller's `task_local!`
/// values or spans, and does not delay the caller's `timeout` or `select!`.
///
/// The exception is a `#[handler(inline)]`, which the first poll may run like a function call if
/// the actor is idle. It then shares the caller's task-locals, and the caller's timeouts take
/// effect only after it yields. An ask with its own [`timeout`](Call::timeout) never runs inline.
///
/// # Deadlocks
/// An ask from a handler or hook of an actor or grain cannot complete if its target waits, directly
/// or indirectly, for the caller. Detection covers asks, exclusive
/// [requests](crate::actor::Ctx::request) and lifecycle waits. The ask fails with
/// [`Deadlock`](AskError::Deadlock), which describes the cycle, and the message is not handled.
/// This happens even if a wait in the cycle has a timeout.
#[must_use = "a reply must be awaited; use `.tell()` to send without waiting for one"]
pub struct Ask<T, E = Infallible> {
    receiver: Receiver<T, E>,
    /// The actor that the first poll may run inline.
    ticket: Option<InlineTicket>,
    /// The target of an actor's ask, kept until the ask has to wait.
    target: Option<AnyRef>,
    /// Set once an actor's ask has to wait.
    waiter: Option<Arc<Waiter>>,
    extras: Option<Box<AskExtras>>,
    /// The callee was idle, runs next on this worker, and has a handler that cannot wait.
    runs_next: bool,
}

/// Runs the ticket's actor on this stack, or else hands it to the workers.
fn run_inline(ticket: InlineTicket, cx: &Context<'_>) {
    let poller = current::poller(cx.waker());
    // The budget makes a caller that asks in a loop yield now and then.
    if poller != Poller::Other && !is_set() && dispatch::consume_budget() {
        dispatch::help(ticket, (poller == Poller::Outsider).then(|| cx.waker()));
    } else {
        dispatch::release_ticket(ticket);
    }
}

impl<T, E> Future for Ask<T, E> {
    type Output = Result<T, AskError<E>>;

    #[inline]
    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        // An actor that has replied may already be reserved for inline execution by another caller.
        if let Some(ticket) = self.ticket.take()
            && !self.receiver.is_done()
        {
            run_inline(ticket, cx);
        }
        if self.extras.is_some() || self.waiter.is_some() {
            return self.poll_extras(cx);
        }
        let polled = Pin::new(&mut self.receiver).poll(cx);
        if self.target.is_some() {
            if polled.is_pending() {
                return self.waits(cx);
            }
            // A retained future must not retain the actor.
            self.target = None;
        }
        polled
    }
}

impl<T, E> Ask<T, E> {
    /// Waits until the message is sent or sending has failed, which the reply then reports.
    /// Completes immediately unless the ask is waiting for capacity.
    ///
    /// ```
    /// # use akt::prelude::*;
    /// # async fn example<P: Protocol + Send>(calls: Vec<akt::actor::Call<'_, P, u64>>) -> Result<u64, AskError> {
    /// let mut replies = Vec::new();
    /// for call in calls {
    ///     let mut reply = call.into_future();
    ///     // However full the mailbox is, the next one comes after this one.
    ///     reply.sent().await;
    ///     replies.push(reply);
    /// }
    /// let mut sum = 0;
    /// for reply in replies {
    ///     sum += reply.await?;
    /// }
    /// # Ok(sum) }
    /// ```
    ///
    /// # Cancellation
    /// This method is cancel safe. Sending resumes when it or the reply is awaited again.
    pub async fn sent(&mut self) {
        poll_fn(|cx| self.poll_sending(cx).map(drop)).await;
    }

    fn extras(&mut self) -> &mut AskExtras {
        self.extras.get_or_insert_with(|| {
            Box::new(AskExtras {
                sending: Sending::Done,
                reentrant: false,
                limit: None,
                budget: None,
                slot: None,
            })
        })
    }

    /// Sets the timeout, unless an earlier one is set.
    fn ends_after(&mut self, left: Duration) {
        let end = time::later(time::now(), left);
        let extras = self.extras();
        if extras.limit.as_ref().is_none_or(|before| end < before.at()) {
            extras.limit = Some(Deadline::new(end));
        }
    }

    /// Gives the ask a budget that ends at the earliest of its deadlines.
    #[inline(never)]
    fn set_budget(&mut self, own_deadline: Option<Instant>) {
        let limit = self
            .extras
            .as_ref()
            .and_then(|extras| extras.limit.as_ref());
        let inherited = MessageContext::current().and_then(|context| context.deadline());
        let deadlines = [own_deadline, limit.map(Deadline::at), inherited];
        if let Some(deadline) = deadlines.into_iter().flatten().min() {
            self.extras().budget = Some(TimeBudget::until(deadline));
        }
    }

    #[cold]
    fn inherit_deadline(&mut self) {
        if let Some(deadline) = MessageContext::current().and_then(|context| context.deadline()) {
            self.ends_after(deadline.saturating_duration_since(time::now()));
        }
    }

    /// Defers an ask from a durable step until it is polled and the earlier steps are committed. If
    /// the handler pipes it, it is not polled until the running step is committed too.
    #[cold]
    fn gate(&mut self, send: DeferredSend, reentrant: bool) {
        self.inherit_deadline();
        let extras = self.extras();
        extras.sending = Sending::Gated(deliver_after(Ticket::previous(), send));
        extras.reentrant = reentrant;
    }

    /// The ask was made in a handler, or in the scope of a context.
    fn made_inside<P: Protocol>(&mut self, target: &ActorRef<P>, reentrant: bool) {
        if is_set() {
            self.inherit_deadline();
        }
        // Only actors can wait for each other.
        if current::uid() != 0 {
            if let Some(slot) = target.activations() {
                return self.sent_to_slot(slot, reentrant);
            }
            self.target = target.local_recipient();
            if reentrant && self.target.is_some() {
                self.extras().reentrant = true;
            }
        }
    }

    #[inline(never)]
    fn poll_extras(&mut self, cx: &mut Context<'_>) -> Poll<Result<T, AskError<E>>> {
        if let Poll::Ready(Err(fault)) = self.poll_sending(cx) {
            return Poll::Ready(Err(fault.widen()));
        }
        let polled = self.poll_receiver(cx);
        if polled.is_pending() {
            return self.waits(cx);
        }
        #[cfg(not(akt_shuttle))]
        if let Some(AskExtras {
            limit: Some(limit), ..
        }) = self.extras.as_deref_mut()
        {
            limit.recycle();
        }
        self.forget();
        polled
    }

    fn poll_receiver(&mut self, cx: &mut Context<'_>) -> Poll<Result<T, AskError<E>>> {
        let receiver = Pin::new(&mut self.receiver);
        match &self.waiter {
            None => receiver.poll(cx),
            Some(waiter) => {
                let waker = waiter.wrap(cx.waker());
                receiver.poll(&mut Context::from_waker(&waker))
            }
        }
    }

    /// Handles a poll that found no reply.
    #[inline(never)]
    fn waits(&mut self, cx: &mut Context<'_>) -> Poll<Result<T, AskError<E>>> {
        if let Some(cycle) = self.waiter.as_ref().and_then(|waiter| waiter.take_cycle()) {
            self.receiver.refuse();
            cycle.drop_message();
            self.forget();
            return Poll::Ready(Err(AskError::Deadlock(cycle.told)));
        }
        if !self.postpone_edge(cx)
            && let Some(target) = self.take_callee()
        {
            if current::poller(cx.waker()) == Poller::Other {
                // If the handler blocks on this future, the target would be stuck behind it on this
                // worker.
                dispatch::leave_next();
            }
            // A message that waits for capacity is not queued yet, whatever its handler's options.
            let (is_there, reentrant) = self.extras.as_ref().map_or((true, false), |extras| {
                let is_there = !matches!(extras.sending, Sending::Waiting(_));
                (is_there, is_there && extras.reentrant)
            });
            let waiter = Waiter::new(cx.waker());
            self.waiter = Some(Arc::clone(&waiter));
            let mut polled = self.poll_receiver(cx);
            if polled.is_pending()
                && let Err(cycle) =
                    waiter.wait_for(target, reentrant, || self.receiver.await_handover())
            {
                // The actor may have passed the reply on, so it can arrive during cycle detection.
                polled = self.poll_receiver(cx);
                if polled.is_pending() {
                    self.receiver.refuse();
                    if is_there {
                        cycle.drop_message();
                    }
                    polled = Poll::Ready(Err(AskError::Deadlock(cycle.told)));
                }
            }
            if polled.is_ready() {
                self.forget();
                return polled;
            }
        }
        match self
            .extras
            .as_mut()
            .and_then(|extras| extras.limit.as_mut())
        {
            Some(limit) => {
                ready!(limit.poll(cx));
                self.give_up();
                Poll::Ready(Err(AskError::Timeout))
            }
            None => Poll::Pending,
        }
    }

    /// Skips deadlock detection for one turn of a callee that is about to reply, because adding an
    /// edge costs more than the rest of the ask. If there is no reply after that turn, the caller is
    /// polled again and adds the edge then. That also happens if the callee blocks on an ask, or on
    /// another actor's start or stop.
    #[inline]
    fn postpone_edge(&mut self, cx: &Context<'_>) -> bool {
        std::mem::take(&mut self.runs_next)
            && current::poller(cx.waker()) == Poller::Actor
            && dispatch::wake_after_next_turn(cx.waker())
    }

    /// Abandons the ask after a timeout, even if the future is retained.
    pub(in crate::actor) fn give_up(&mut self) {
        self.receiver.close();
        self.target = None;
        self.forget();
    }

    /// Removes the wait-for edge on completion, because the future may be retained.
    fn forget(&mut self) {
        self.waiter = None;
        self.extras = None;
    }

    #[inline(never)]
    fn sent_to_slot(&mut self, slot: Arc<dyn Activations>, reentrant: bool) {
        let extras = self.extras();
        extras.slot = Some(slot);
        extras.reentrant = reentrant;
    }

    fn take_callee(&mut self) -> Option<Callee> {
        match self.target.take() {
            Some(actor) => Some(Callee::Actor(actor)),
            None => Some(Callee::Slot(self.extras.as_mut()?.slot.take()?)),
        }
    }

    fn poll_sending(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), AskFault>> {
        let Some(AskExtras {
            sending,
            slot,
            budget,
            ..
        }) = self.extras.as_deref_mut()
        else {
            return Poll::Ready(Ok(()));
        };
        let was_gated = matches!(sending, Sending::Gated(_));
        if let Sending::Waiting(waiting) | Sending::Gated(waiting) = sending {
            let sent = TimeBudget::scope(*budget, || waiting.as_mut().poll(cx));
            *sending = match ready!(sent) {
                Ok(callee) => {
                    match callee.filter(|_| was_gated && current::uid() != 0) {
                        Some(Callee::Actor(actor)) => self.target = Some(actor),
                        Some(Callee::Slot(callee)) => *slot = Some(callee),
                        None => {}
                    }
                    Sending::Done
                }
                Err(fault) => Sending::Failed(fault),
            };
        }
        Poll::Ready(match sending {
            Sending::Done | Sending::Waiting(_) | Sending::Gated(_) => Ok(()),
            Sending::Failed(fault) => Err(fault.clone()),
        })
    }
}

impl<T, E> fmt::Debug for Ask<T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Ask")
    }
}

/// A call with a timeout, created by [`Call::timeout`].
#[must_use = "a call does nothing until it is asked with `.await`"]
pub struct TimedCall<'a, P, T, E = Infallible> {
    pub(in crate::actor) call: Call<'a, P, T, E>,
    pub(in crate::actor) limit: Duration,
}

impl<P: Protocol + Send, T: Send + 'static, E: Send + 'static> IntoFuture
    for TimedCall<'_, P, T, E>
{
    type Output = Result<T, AskError<E>>;
    type IntoFuture = TimedAsk<T, E>;

    /// Sends the message and starts the timeout.
    fn into_future(self) -> TimedAsk<T, E> {
        let deadline = time::later(time::now(), self.limit);
        TimedAsk {
            deadline: Deadline::new(deadline),
            // The timeout must fire even if the handler blocks its thread.
            ask: self.call.ask_within(Some(deadline)),
            limit: self.limit,
        }
    }
}

impl<P: Protocol, T, E> fmt::Debug for TimedCall<'_, P, T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TimedCall")
            .field("call", &self.call)
            .field("limit", &self.limit)
            .finish()
    }
}

/// A future for the reply to an ask with a timeout.
///
/// # Cancellation
/// See [`Ask`].
#[must_use = "a reply must be awaited"]
pub struct TimedAsk<T, E = Infallible> {
    ask: Ask<T, E>,
    deadline: Deadline,
    limit: Duration,
}

impl<T, E> Future for TimedAsk<T, E> {
    type Output = Result<T, AskError<E>>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        if let Poll::Ready(answer) = Pin::new(&mut self.ask).poll(cx) {
            #[cfg(not(akt_shuttle))]
            self.deadline.recycle();
            return Poll::Ready(answer);
        }
        ready!(self.deadline.poll(cx));
        self.ask.give_up();
        Poll::Ready(Err(AskError::Timeout))
    }
}

impl<T, E> fmt::Debug for TimedAsk<T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TimedAsk")
            .field("limit", &self.limit)
            .finish_non_exhaustive()
    }
}
