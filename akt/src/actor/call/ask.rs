//! Calls: what a method of a generated reference returns, and the futures that it becomes.
//!
//! A call is a message that is ready to be sent, with the place in it where the reply goes. Awaiting it asks,
//! [`Call::tell`] tells; nothing is sent before. The call borrows its reference; the future of an ask borrows
//! nothing, so it can be spawned.
//!
//! Asks with a limit of their own.

use std::convert::Infallible;
use std::fmt;
use std::future::{Future, IntoFuture, poll_fn};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use crate::actor::call::deadline::Deadline;
use crate::actor::call::latency::{Expect, Measured, Method};
use crate::actor::call::message_context::{MessageContext, is_set};
use crate::actor::cell::current::{self, Poller};
use crate::actor::cell::deadlock::Callee;
use crate::actor::cell::deadlock::waiter::Waiter;
use crate::actor::error::{AskError, AskFault, TellError, Unsent};
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::refs::any::AnyRef;
use crate::actor::refs::target::Activations;
use crate::actor::reply::{Receiver, Reply};
use crate::actor::traits::Protocol;
use crate::base::time;
use crate::dispatch::{self, InlineTicket};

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
    /// A call of `target` by `message`, whose reply goes where `reply` says.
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
    /// Whom it calls, and the message, for whoever sends it later without waiting for an answer.
    pub(crate) fn into_parts(self) -> (&'a ActorRef<P>, P) {
        (self.target, self.message)
    }
}

impl<'a, P, T, E> Call<'a, P, T, E> {
    /// Whom it is for.
    pub(crate) fn target(&self) -> &'a ActorRef<P> {
        self.target
    }

    /// Whom it is for, the message, and where its reply goes.
    #[allow(
        clippy::type_complexity,
        reason = "the parts are taken apart where they are used"
    )]
    pub(crate) fn into_all(self) -> (&'a ActorRef<P>, P, fn(&mut P) -> Option<&mut Reply<T, E>>) {
        (self.target, self.message, self.reply)
    }

    /// Whom it is for, and the message with its reply.
    pub(crate) fn into_parts_with(mut self, reply: Reply<T, E>) -> (&'a ActorRef<P>, P) {
        if let Some(place) = (self.reply)(&mut self.message) {
            *place = reply;
        }
        (self.target, self.message)
    }
}

impl<'a, P: Protocol + Send, T: Send + 'static, E: Send + 'static> Call<'a, P, T, E> {
    /// Sends the message without waiting for an answer. Never waits.
    ///
    /// # Errors
    /// Gives the message back when the actor has stopped, its bounded mailbox or the queue to its node is full, or it
    /// cannot be reached.
    ///
    /// # Ordering
    /// Messages from one sender to one actor are handled in the order in which they were sent.
    #[inline]
    pub fn tell(self) -> Result<(), TellError<P>> {
        self.target.deliver_or_note(self.message)
    }

    /// Sends the message without waiting for an answer; while there is no room for it, waits.
    ///
    /// That is room in the bounded mailbox of an actor or grain of this node, or in the queue to the node of another
    /// one. A queue says nothing of the mailbox at its end: a message that finds that one full is a dead letter on its
    /// node, and an ask fails with [`MailboxFull`](AskError::MailboxFull). To send no faster than a remote actor
    /// handles, ask it. Actors that wait for room of each other in a circle may wait for ever.
    ///
    /// # Errors
    /// Gives the message back when the actor has stopped or cannot be reached, also when its node is lost while the
    /// message waits for room.
    ///
    /// # Ordering
    /// As for [`tell`](Self::tell), when each message is sent before the next one is begun. Those who wait are woken in
    /// the order in which they began to.
    ///
    /// # Cancellation
    /// Dropping the future before it is ready sends nothing.
    pub async fn send(self) -> Result<(), TellError<P>> {
        self.target
            .deliver_waiting(self.message)
            .await
            .map_err(|unsent| self.target.dead(unsent))
    }

    /// The same call, which gives up as [`Timeout`](AskError::Timeout) when there is no answer after `limit`, waiting for
    /// room included. The message may still be handled then. Nothing is sent before it is awaited.
    ///
    /// An ask of an actor on another node also ends when the time that its remoting is set to has passed since it was
    /// sent: a longer `limit` does not extend that. With a shorter one, as when the future is dropped, the place that the
    /// ask holds among those that wait for that node is free again when the answer comes or that time has passed.
    ///
    /// # Panics
    /// When the answer is awaited without a tokio runtime around it, whose timer it needs. Everything else needs none.
    pub fn timeout(self, limit: Duration) -> TimedCall<'a, P, T, E> {
        TimedCall { call: self, limit }
    }

    /// Sends the message and returns the future of its answer.
    #[inline]
    fn ask(self) -> Ask<T, E> {
        let method = Method::at((self.reply as *const ()).addr());
        // Who has a context would run the other one inside of it.
        match method.expect() {
            Expect::Quick if !is_set() => {
                let target = self.target;
                let (mut ask, lent) = dispatch::lend(|| self.ask_plainly());
                match lent {
                    Some(lent) if target.is_taken_by(lent) => ask.lent = Some((lent, method)),
                    // Whom else the message has scheduled on its way is not for the asker to run.
                    Some(lent) => dispatch::let_go(lent),
                    None => {}
                }
                ask
            }
            Expect::Unknown => {
                let measured = Measured::begin(method);
                let mut ask = self.ask_plainly();
                ask.rare().measured = Some(measured);
                ask
            }
            Expect::Quick | Expect::Slow => self.ask_plainly(),
        }
    }

    /// As [`Call::ask`], and the actor is run by a worker.
    #[inline]
    fn ask_plainly(self) -> Ask<T, E> {
        self.ask_within(false)
    }

    /// The same for an asker who may have a limit of its own, in place of that of the method.
    #[inline]
    pub(in crate::actor) fn ask_within(mut self, own_limit: bool) -> Ask<T, E> {
        let (reply, receiver) = Reply::pair();
        if let Some(place) = (self.reply)(&mut self.message) {
            *place = reply;
        }
        let mut ask = Ask {
            receiver,
            lent: None,
            target: None,
            waiter: None,
            rare: None,
        };
        let inside = current::is_inside();
        let mut reentrant = false;
        if P::MANNERS || P::DECLARED {
            let (message, manner) = self.target.manner_of(self.message);
            self.message = message;
            reentrant = inside && manner.reentrant;
            if manner.timeout_ms > 0 && !own_limit {
                ask.ends_after(Duration::from_millis(manner.timeout_ms.into()));
            }
        }
        if let Err(unsent) = self.target.deliver(self.message) {
            ask.rare().sending = Sending::failed(self.target, unsent);
        }
        if inside {
            ask.made_inside(self.target, reentrant);
        }
        ask
    }
}

/// What few asks have.
struct AskExtras {
    sending: Sending,
    /// Whether an actor handles the message also while it waits for an exclusive request.
    reentrant: bool,
    /// Ends the ask: at the deadline of the context that it was made in, or when the time of its method is over.
    limit: Option<Deadline>,
    /// Replaces `Ask::target` for an actor that can be reactivated.
    slot: Option<Arc<dyn Activations>>,
    /// How long the answer takes is not known yet.
    measured: Option<Measured>,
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
    /// Waits for room in a bounded mailbox, or in the queue to another node.
    Waiting(Pin<Box<dyn Future<Output = Result<(), AskFault>> + Send>>),
    Failed(AskFault),
}

impl Sending {
    /// What becomes of a message that was not taken.
    #[cold]
    fn failed<P: Protocol + Send>(target: &ActorRef<P>, unsent: Unsent<P>) -> Self {
        let Unsent { fault, message } = unsent;
        if !fault.is_full() {
            return Self::Failed(fault.into());
        }
        let target = target.clone();
        Self::Waiting(Box::pin(async move {
            target
                .deliver_waiting(message)
                .await
                .map_err(|unsent| AskFault::from(unsent.fault))
        }))
    }
}

/// The answer to an ask, on its way.
///
/// The message was sent when this was made, unless there was no room for it: then it is sent by the poll that finds
/// room. Whoever asks several times before the first answer, and counts on the order, awaits [`Ask::sent`] in between.
///
/// # Cancellation
/// Dropping it gives up the answer; the message may still be handled, unless it still waited for room. A handler that has
/// the [`Reply`] of the ask can see that nobody waits any more, and an async one [by its context](crate::actor::Ctx::is_abandoned).
///
/// # Threads
/// The first look for the answer may run the handler, on the thread that looks: when the actor was idle, earlier answers of
/// that method came within microseconds, and the one who looks is an actor, or a task of the runtime on which the actor's system
/// has several workers. Then a limit that the task has set by other means, such as `tokio::time::timeout` or `select!`, is heeded
/// after the handler has given way; an ask with a [`timeout`](Call::timeout) of its own never runs a handler. What the task has set for
/// itself, as `task_local!` and spans of tracing do, can be seen by the handler; and a lock that is held while the ask is polled, which
/// only a `poll` written by hand can do, must be none that the handler takes, or both wait for ever.
///
/// # Deadlocks
/// An ask in the handler of an actor can never be answered when the actor that is asked waits, over any number of others,
/// for the asker; by an ask in a handler, or by an exclusive [request](crate::actor::Ctx::request). That is found when the ask begins to wait, and it fails with [`Deadlock`](AskError::Deadlock), which
/// tells the circle. It is found also if one of the handlers would give up after a time. The message is not handled then.
#[must_use = "an answer must be awaited; use `.tell()` to send without an answer"]
pub struct Ask<T, E = Infallible> {
    receiver: Receiver<T, E>,
    /// The actor that may be run when the answer is looked for first, and by which method it was asked.
    lent: Option<(InlineTicket, Method)>,
    /// Whom an actor asks, until it is known that the answer is not there at once.
    target: Option<AnyRef>,
    /// Once the ask of an actor waits.
    waiter: Option<Arc<Waiter>>,
    rare: Option<Box<AskExtras>>,
}

impl<T, E> Future for Ask<T, E> {
    type Output = Result<T, AskError<E>>;

    #[inline]
    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        // An actor that has answered already may have been lent again, by a later ask that somebody else looks after.
        if self.receiver.is_done() {
            self.lent = None;
        }
        if let Some((lent, method)) = self.lent {
            let poller = current::poller(cx.waker());
            let is_long = dispatch::has_to_yield();
            if is_long && poller == Poller::Outsider {
                cx.waker().wake_by_ref();
                return Poll::Pending;
            }
            self.lent = None;
            let outsider = (poller == Poller::Outsider).then(|| cx.waker());
            if is_long || poller == Poller::Other || is_set() {
                dispatch::let_go(lent);
            } else {
                method.answering(|| dispatch::help(lent, outsider));
            }
        }
        if self.rare.is_some() || self.waiter.is_some() {
            return self.poll_rare(cx);
        }
        let polled = Pin::new(&mut self.receiver).poll(cx);
        if self.target.is_some() {
            if polled.is_pending() {
                return self.waits(cx);
            }
            // The future may be kept, but the actor not because of that.
            self.target = None;
        }
        polled
    }
}

impl<T, E> Ask<T, E> {
    /// Waits until the message is sent, or surely will not be, which the answer then says. Only an ask for which there
    /// was no room waits here.
    ///
    /// ```
    /// # use akt::prelude::*;
    /// # async fn example<P: Protocol + Send>(calls: Vec<akt::actor::Call<'_, P, u64>>) -> Result<u64, AskError> {
    /// let mut answers = Vec::new();
    /// for call in calls {
    ///     let mut answer = call.into_future();
    ///     // However full the mailbox is, the next one comes after this one.
    ///     answer.sent().await;
    ///     answers.push(answer);
    /// }
    /// let mut sum = 0;
    /// for answer in answers {
    ///     sum += answer.await?;
    /// }
    /// # Ok(sum) }
    /// ```
    ///
    /// # Cancellation
    /// Nothing is lost; the message is sent when it or the answer is awaited again.
    pub async fn sent(&mut self) {
        poll_fn(|cx| self.poll_sending(cx).map(drop)).await;
    }

    fn rare(&mut self) -> &mut AskExtras {
        self.rare.get_or_insert_with(|| {
            Box::new(AskExtras {
                sending: Sending::Done,
                reentrant: false,
                limit: None,
                slot: None,
                measured: None,
            })
        })
    }

    /// Ends the ask when that time has passed, or before, if it would.
    fn ends_after(&mut self, left: Duration) {
        let end = time::later(time::now(), left);
        let rare = self.rare();
        if rare.limit.as_ref().is_none_or(|before| end < before.at()) {
            rare.limit = Some(Deadline::new(end));
        }
    }

    /// The ask was made in a handler, or in the scope of a context.
    fn made_inside<P: Protocol>(&mut self, target: &ActorRef<P>, reentrant: bool) {
        if let Some(deadline) = MessageContext::current().and_then(|context| context.deadline()) {
            self.ends_after(deadline.saturating_duration_since(time::now()));
        }
        // Only actors can wait for each other.
        if current::uid() != 0 {
            if let Some(slot) = target.activations() {
                let extras = self.rare();
                (extras.slot, extras.reentrant) = (Some(slot), reentrant);
                return;
            }
            self.target = target.taker();
            if reentrant && self.target.is_some() {
                self.rare().reentrant = true;
            }
        }
    }

    #[inline(never)]
    fn poll_rare(&mut self, cx: &mut Context<'_>) -> Poll<Result<T, AskError<E>>> {
        if let Poll::Ready(Err(fault)) = self.poll_sending(cx) {
            return Poll::Ready(Err(fault.widen()));
        }
        let polled = self.poll_receiver(cx);
        if polled.is_pending() {
            return self.waits(cx);
        }
        if let Some(measured) = self.rare.as_ref().and_then(|rare| rare.measured.as_ref()) {
            measured.end();
        }
        #[cfg(not(akt_shuttle))]
        if let Some(AskExtras {
            limit: Some(limit), ..
        }) = self.rare.as_deref_mut()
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

    /// The answer is not there.
    #[inline(never)]
    fn waits(&mut self, cx: &mut Context<'_>) -> Poll<Result<T, AskError<E>>> {
        if let Some(cycle) = self.waiter.as_ref().and_then(|waiter| waiter.take_cycle()) {
            self.receiver.refuse();
            cycle.drop_message();
            self.forget();
            return Poll::Ready(Err(AskError::Deadlock(cycle.told)));
        }
        if let Some(target) = self.take_callee() {
            if current::poller(cx.waker()) == Poller::Other {
                // A handler that blocks on this would keep whom it has asked behind itself.
                dispatch::leave_next();
            }
            // One that waits for room is not there yet, whoever handles it then.
            let (is_there, reentrant) = self.rare.as_ref().map_or((true, false), |rare| {
                let is_there = !matches!(rare.sending, Sending::Waiting(_));
                (is_there, is_there && rare.reentrant)
            });
            let waiter = Waiter::new(cx.waker());
            self.waiter = Some(Arc::clone(&waiter));
            let mut polled = self.poll_receiver(cx);
            if polled.is_pending()
                && let Err(cycle) =
                    waiter.wait_for(target, reentrant, || self.receiver.await_handover())
            {
                // The answer may have come while the circle was looked for, by somebody whom the actor gave the reply.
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
        match self.rare.as_mut().and_then(|rare| rare.limit.as_mut()) {
            Some(limit) => {
                ready!(limit.poll(cx));
                self.give_up();
                Poll::Ready(Err(AskError::Timeout))
            }
            None => Poll::Pending,
        }
    }

    /// Its time is over: nobody waits for the answer any more, although the future may be kept.
    pub(in crate::actor) fn give_up(&mut self) {
        self.receiver.close();
        self.target = None;
        self.forget();
    }

    /// The edge goes with the answer, not with the future, which may be kept.
    fn forget(&mut self) {
        self.waiter = None;
        self.rare = None;
    }

    fn take_callee(&mut self) -> Option<Callee> {
        match self.target.take() {
            Some(actor) => Some(Callee::Actor(actor)),
            None => Some(Callee::Slot(self.rare.as_mut()?.slot.take()?)),
        }
    }

    fn poll_sending(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), AskFault>> {
        let Some(AskExtras { sending, .. }) = self.rare.as_deref_mut() else {
            return Poll::Ready(Ok(()));
        };
        if let Sending::Waiting(waiting) = sending {
            *sending = match ready!(waiting.as_mut().poll(cx)) {
                Ok(()) => Sending::Done,
                Err(fault) => Sending::Failed(fault),
            };
        }
        Poll::Ready(match sending {
            Sending::Done | Sending::Waiting(_) => Ok(()),
            Sending::Failed(fault) => Err(fault.clone()),
        })
    }
}

impl<T, E> fmt::Debug for Ask<T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Ask")
    }
}

/// A call with a limit, ready to be asked; made by [`Call::timeout`].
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

    /// Sends the message; the limit counts from here.
    fn into_future(self) -> TimedAsk<T, E> {
        TimedAsk {
            deadline: Deadline::new(time::later(time::now(), self.limit)),
            // Its limit holds also when the handler keeps its thread.
            ask: self.call.ask_within(true),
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

/// The answer to an ask with a limit, on its way.
///
/// # Cancellation
/// As for [`Ask`].
#[must_use = "an answer must be awaited"]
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
