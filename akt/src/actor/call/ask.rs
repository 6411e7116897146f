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

use crate::actor::call::ask_log::Fate;
use crate::actor::call::ask_state::{AskState, TimeLimit};
use crate::actor::call::deadline::Deadline;
use crate::actor::call::message_context::is_set;
use crate::actor::cell::current::{self, Poller};
use crate::actor::cell::deadlock::waiter::Waiter;
use crate::actor::error::{AskError, TellError};
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::reply::{Receiver, Reply};
use crate::actor::traits::Protocol;
use crate::dispatch::{self, InlineTicket, TicketWatch};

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
        if cfg!(feature = "http") && is_set() {
            return Self::tell_in_context(self.target, self.message);
        }
        self.target.deliver_or_note(self.message)
    }

    /// It is not inlined, so that the fast path need not spill the message.
    #[inline(never)]
    fn tell_in_context(target: &ActorRef<P>, message: P) -> Result<(), TellError<P>> {
        target.deliver_or_note(target.check_route_tell(message)?)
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
        let message = if cfg!(feature = "http") && is_set() {
            self.target.check_route_tell(self.message)?
        } else {
            self.message
        };
        match self.target.send_waiting(message, true).await {
            Ok(()) => Ok(()),
            Err(unsent) => Err(self.target.dead(unsent)),
        }
    }

    /// Sets a timeout for the ask, which includes any wait for capacity.
    ///
    /// After `limit`, the ask fails with [`Timeout`](AskError::Timeout), but the message may still
    /// be handled. Nothing is sent until the call is awaited. A limit of a second or more can start
    /// 20 ms late, or later if all threads of the runtime are blocked at that time.
    ///
    /// A remote ask is also subject to the remoting timeout, which `limit` cannot extend. For a grain on
    /// this node, `limit` replaces the default timeout, which is the same as that of a remote ask.
    ///
    /// A durable grain skips an ask that has timed out in its mailbox. Under overload, it refuses the
    /// ask earlier, with [`SendFault::Overloaded`](crate::actor::SendFault::Overloaded).
    ///
    /// # Panics
    /// Panics if awaited outside a tokio runtime. Only the timer needs a runtime.
    pub fn timeout(self, limit: Duration) -> TimedCall<'a, P, T, E> {
        TimedCall { call: self, limit }
    }

    /// Asks without a grain's default timeout, for a stream, a long poll or a delivery that has no retry
    /// for it.
    pub(crate) fn ask_without_default_timeout(self) -> Ask<T, E> {
        self.ask(TimeLimit::OfHandler)
    }

    /// Sends the message and returns a future for the reply.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn ask(self, limit: TimeLimit) -> Ask<T, E> {
        // An actor run inline would inherit the caller's message context.
        let may_run_inline = const { P::INLINE } && self.message.is_inline() && !is_set();
        let target = self.target;
        let watch = may_run_inline.then(TicketWatch::begin);
        let mut ask = self.ask_within(limit);
        match watch.and_then(TicketWatch::end) {
            Some(ticket) if target.is_taken_by(ticket) => ask.state.ticket = Some(ticket),
            // The caller must not run any other actor that the delivery scheduled.
            Some(ticket) => dispatch::release_ticket(ticket),
            None => {}
        }
        ask
    }

    /// Sends the ask. Inlined, so that `limit` is a constant and the future is built in place.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn ask_within(mut self, limit: TimeLimit) -> Ask<T, E> {
        let (reply, receiver) = Reply::pair();
        if let Some(place) = (self.reply)(&mut self.message) {
            *place = reply;
        }
        let mut ask = Ask {
            receiver,
            state: AskState::default(),
        };
        ask.state.send(self.target, self.message, limit);
        ask
    }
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
        self.ask(TimeLimit::Default)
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
    state: AskState,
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
        if let Some(ticket) = self.state.ticket.take()
            && !self.receiver.is_done()
        {
            run_inline(ticket, cx);
        }
        if self.state.extras.is_some() || self.state.waiter.is_some() {
            return self.poll_extras(cx);
        }
        let polled = Pin::new(&mut self.receiver).poll(cx);
        if self.state.target.is_some() {
            if polled.is_pending() {
                return self.waits(cx);
            }
            // A retained future must not retain the actor.
            self.state.target = None;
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
        poll_fn(|cx| self.state.poll_sending(cx).map(drop)).await;
    }

    #[inline(never)]
    fn poll_extras(&mut self, cx: &mut Context<'_>) -> Poll<Result<T, AskError<E>>> {
        // The extras are dropped with the outcome.
        let logged = self.state.take_logged();
        let polled = self.poll_sent(cx);
        match (logged, &polled) {
            (Some(logged), Poll::Ready(outcome)) => logged.end(Fate::of(outcome)),
            (Some(logged), Poll::Pending) => self.state.keep_logged(logged),
            (None, _) => {}
        }
        polled
    }

    #[inline]
    fn poll_sent(&mut self, cx: &mut Context<'_>) -> Poll<Result<T, AskError<E>>> {
        if let Poll::Ready(Err(fault)) = self.state.poll_sending(cx) {
            return Poll::Ready(Err(fault.widen()));
        }
        let polled = self.poll_receiver(cx);
        if polled.is_pending() {
            return self.waits(cx);
        }
        #[cfg(not(akt_shuttle))]
        self.state.recycle_timer(cx);
        self.state.forget();
        polled
    }

    fn poll_receiver(&mut self, cx: &mut Context<'_>) -> Poll<Result<T, AskError<E>>> {
        let receiver = Pin::new(&mut self.receiver);
        match &self.state.waiter {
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
        if let Some(cycle) = self.state.waiter.as_deref().and_then(Waiter::take_cycle) {
            self.receiver.refuse();
            cycle.drop_message();
            self.state.forget();
            return Poll::Ready(Err(AskError::Deadlock(cycle.told)));
        }
        if !self.state.postpone_edge(cx)
            && let Some(target) = self.state.take_callee()
        {
            if current::poller(cx.waker()) == Poller::Other {
                // If the handler blocks on this future, the target would be stuck behind it on this
                // worker.
                dispatch::leave_next();
            }
            let is_there = self.state.is_queued();
            let reentrant = is_there && self.state.is_reentrant();
            let waiter = Waiter::new(cx.waker());
            self.state.waiter = Some(Arc::clone(&waiter));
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
                self.state.forget();
                return polled;
            }
        }
        ready!(self.state.poll_timeout(cx));
        self.give_up();
        Poll::Ready(Err(AskError::Timeout))
    }

    /// Abandons the ask after a timeout, even if the future is retained.
    pub(in crate::actor) fn give_up(&mut self) {
        self.receiver.close();
        self.state.target = None;
        self.state.forget();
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
        let mut deadline = Deadline::after(self.limit);
        let limit = if cfg!(feature = "persistence") && self.call.target.has_admission_control() {
            TimeLimit::Until(deadline.at())
        } else {
            TimeLimit::Own
        };
        TimedAsk {
            deadline,
            // The timeout must fire even if the handler blocks its thread.
            ask: self.call.ask_within(limit),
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
            self.deadline.recycle(cx);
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
