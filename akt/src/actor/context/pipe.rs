//! Pipes and requests, which deliver results to an actor without suspending it.

use std::any::Any;
use std::fmt;
use std::future::Future;
use std::panic::AssertUnwindSafe;
use std::pin::pin;
use std::sync::{Arc, Weak};
use std::task::Poll;
use std::time::Duration;

use futures_core::future::BoxFuture;

use crate::actor::call::ask::Call;
use crate::actor::call::message_context::{MessageContext, Scope};
use crate::actor::call::origin::Origin;
use crate::actor::cell::deadlock::Callee;
use crate::actor::cell::deadlock::request::Open;
use crate::actor::cell::progress::Background;
use crate::actor::cell::services::TimerEvent;
use crate::actor::cell::{Parts, SystemMessage, Wait, setup};
use crate::actor::context::Ctx;
use crate::actor::error::{AskError, AskFault};
use crate::actor::options::{Reentrancy, Reentrant};
use crate::actor::refs::any::AnyRef;
use crate::actor::reply::{Handover, Reply, ReplyPort};
use crate::actor::step::ticket::Ticket;
use crate::actor::traits::{Actor, Protocol};
use crate::base::panic::catch;
use crate::base::sync::{AtomicBool, Ordering};
use crate::base::time::{self, Instant};
use crate::supervision::Failure;

/// Identifies a pipe or request for [`Ctx::cancel`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct WaitId(u64);

/// Why a piped future has no result.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PipeError {
    /// The future timed out and was dropped.
    #[error("the future timed out and was dropped")]
    Timeout,
    /// The future did not run because the actor reached its in-flight limit.
    #[error(
        "the actor has too many operations in flight; wait for some to complete or raise \
         `in_flight`"
    )]
    TooMany,
    /// The future panicked with this message.
    #[error("the future {0}")]
    Panicked(Arc<str>),
    /// The grain is moving to another node. To continue the work there, set a reminder.
    #[error("the future was dropped, because its grain is moving to another node")]
    Interrupted,
}

impl PipeError {
    /// Returns `true` if a retry may succeed. The future may have run in part.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::Timeout | Self::TooMany | Self::Interrupted)
    }
}

/// Takes the place of a pipe's result.
pub(crate) struct Interrupted;

/// The actor has too many requests, pipes and deferred replies in flight.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the actor has too many requests in flight; wait for replies or raise `in_flight`")]
#[non_exhaustive]
pub struct TooManyRequests;

impl<A: Actor> Ctx<A> {
    /// Runs `future` concurrently and delivers its output to the actor.
    ///
    /// The future runs as a separate task and is dropped when the actor terminates or restarts. A
    /// panic is delivered as an error and does not fail the actor.
    ///
    /// ```
    /// # #[cfg(feature = "macros")] mod example {
    /// use std::time::Duration;
    /// use akt::actor::PipeError;
    /// use akt::prelude::*;
    ///
    /// #[actor]
    /// struct Cache { value: Option<String> }
    ///
    /// #[handlers]
    /// impl Cache {
    ///     #[handler]
    ///     pub fn load(&mut self, ctx: &mut Ctx<Self>) {
    ///         ctx.pipe(fetch())
    ///             .timeout(Duration::from_secs(1))
    ///             .then(|this: &mut Self, _, fetched: Result<String, PipeError>| this.value = fetched.ok());
    ///     }
    /// }
    ///
    /// async fn fetch() -> String {
    ///     "fresh".into()
    /// }
    /// # }
    /// ```
    #[must_use = "a pipe does nothing until `.then()` or `.tell()` is called"]
    pub fn pipe<F>(&mut self, future: F) -> Pipe<'_, A, F>
    where
        F: Future<Output: Send + 'static> + Send + 'static,
    {
        Pipe {
            ctx: self,
            future,
            limit: None,
            is_interruptible: true,
        }
    }

    /// Cancels a [pipe](Self::pipe) or [request](Self::request), so that its result is never
    /// delivered. Returns `false` if it had already completed.
    ///
    /// A piped future is dropped. A request's message may still be handled.
    pub fn cancel(&mut self, wait: WaitId) -> bool {
        if !self.work().waits.contains(wait.0) {
            return false;
        }
        let ended = self.work().cancel_wait(wait.0);
        if let Some(timer_id) = ended.and_then(|ended| ended.timer_id) {
            self.base().services().cancel_timer_event(timer_id);
        }
        self.look();
        true
    }

    /// Returns the number of pipes, requests and deferred replies in flight.
    #[must_use]
    pub fn in_flight(&mut self) -> usize {
        self.work().waits.len() + self.count_later()
    }

    /// Runs the closure of a [`Pipe::tell`] outside of any durable step, which would write the unchanged
    /// state. The closure must only build its message, and the pipe must not belong to a start hook.
    #[cfg(feature = "saga")]
    pub(crate) fn tell_without_step(&mut self, pipe: WaitId) {
        if let Some(wait) = self.work().waits.get_mut(pipe.0) {
            wait.only_tells = true;
        }
    }

    /// Whether no more may be in flight.
    fn is_full(&mut self) -> bool {
        self.in_flight() >= usize::try_from(A::IN_FLIGHT).unwrap_or(usize::MAX)
    }

    /// Registers a callback for a pending result.
    fn wait_for(
        &mut self,
        until: Option<Instant>,
        exclusive: bool,
        then: impl FnOnce(&mut A, &mut Self, Option<Box<dyn Any + Send>>) + Send + 'static,
    ) -> u64 {
        let id = self.next_id();
        let timer_id = until.map(|until| {
            let actor = self.to_any_ref();
            let late = TimerEvent::Late { actor, id };
            self.base().services().set_timer_event(until, late)
        });
        let context = MessageContext::current();
        let then = move |parts: Parts<'_>, answer: Option<Box<dyn Any + Send>>| {
            let (actor, ctx) = parts.typed();
            let _scope = Scope::enter(context);
            then(actor, ctx, answer);
        };
        let mut work = self.work();
        work.exclusive += u32::from(exclusive);
        let wait = Wait {
            then: Box::new(then),
            exclusive,
            is_interruptible: false,
            is_accepted_work: false,
            only_tells: false,
            timer_id,
            task: None,
            open: None,
        };
        work.waits.insert(id, wait);
        self.look();
        id
    }

    /// Spawns the task that produces result `id`.
    fn spawn_pipe_task(&mut self, id: u64, task: impl Future<Output = ()> + Send + 'static) {
        let task = self.spawn_owned(task);
        if let Some(wait) = self.work().waits.get_mut(id) {
            wait.task = Some(task);
        }
    }
}

impl<A: Actor> Ctx<A> {
    /// Asks another actor and delivers the reply to a callback. Requires
    /// `#[actor(reentrancy = …)]`, which controls how other messages are treated meanwhile.
    ///
    /// Unlike an awaited ask, a request does not suspend the actor, so actors can make requests to
    /// each other.
    #[must_use = "a request is not sent until `.then()` is called"]
    pub fn request<P, T, E>(&mut self, call: Call<'_, P, T, E>) -> Request<'_, A, T, E>
    where
        // With this bound on the impl block, rustc would report a missing method.
        A: Reentrant,
        P: Protocol + Send,
        T: Send + 'static,
        E: Send + 'static,
    {
        let (target, message, place) = call.into_all();
        let target = target.clone();
        // A grain's `ctx.this()` can outlive the activation that created it.
        let asked = target.local().filter(|actor| !actor.is_stopped());
        let (message, options) = target.options_of(message);
        let is_known = asked.is_some();
        let reentrant = options.reentrant;
        let limit = target
            .default_timeout()
            .map(|default| match options.timeout_ms {
                0 => default.limit,
                millis => Duration::from_millis(millis.into()),
            });
        let send = move |reply: Reply<T, E>, mut message: P| -> Sent {
            if let Some(slot) = place(&mut message) {
                *slot = reply;
            }
            let sent = match Ticket::current() {
                Some(ticket) => ticket.hold_message(&target, message),
                None => target.deliver(message),
            };
            let Err(unsent) = sent else {
                let callee = || {
                    target
                        .activations()
                        .map(Callee::Slot)
                        .or_else(|| target.local_recipient().map(Callee::Actor))
                };
                return Sent::Done(if is_known { None } else { callee() });
            };
            if unsent.fault.is_full() {
                let waiting = async move {
                    // The send error reaches the caller through the message's reply.
                    if let Err(unsent) = target.deliver_waiting(unsent.message).await {
                        let fault = AskFault::from(unsent.fault);
                        crate::actor::reply::unhandled_since(fault, || drop(unsent.message));
                    }
                };
                return Sent::Waits(Box::pin(waiting));
            }
            let fault = AskFault::from(unsent.fault);
            crate::actor::reply::unhandled_since(fault, || drop(unsent.message));
            Sent::Done(None)
        };
        Request {
            ctx: self,
            send: Box::new(move |reply| send(reply, message)),
            asked,
            reentrant,
            limit,
            exclusive: A::REENTRANCY == Reentrancy::Exclusive,
        }
    }
}

/// A future whose outcome is handed to the actor; made by [`Ctx::pipe`].
#[must_use = "a pipe does nothing until `.then()` or `.tell()` is called"]
pub struct Pipe<'a, A: Actor, F> {
    ctx: &'a mut Ctx<A>,
    future: F,
    limit: Option<Duration>,
    is_interruptible: bool,
}

#[cfg(feature = "saga")]
impl<A: Actor, F> Pipe<'_, A, F> {
    /// Lets the future run until a moving grain's drain times out. Its callback does not run then.
    pub(crate) fn uninterrupted(mut self) -> Self {
        self.is_interruptible = false;
        self
    }
}

impl<A, F, T> Pipe<'_, A, F>
where
    A: Actor,
    F: Future<Output = T> + Send + 'static,
    T: Send + 'static,
{
    /// Sets a timeout, after which the future is dropped and the result is [`PipeError::Timeout`].
    pub fn timeout(mut self, limit: Duration) -> Self {
        self.limit = Some(limit);
        self
    }

    /// Starts the future. When it completes, `then` runs in the actor between messages.
    ///
    /// At the in-flight limit (1024 by default), the future is dropped unpolled and the result is
    /// [`PipeError::TooMany`].
    pub fn then<D>(self, then: D) -> WaitId
    where
        D: FnOnce(&mut A, &mut Ctx<A>, Result<T, PipeError>) + Send + 'static,
    {
        let Self {
            ctx,
            future,
            limit,
            is_interruptible,
        } = self;
        let is_full = ctx.is_full();
        let until = limit.map(|limit| time::later(time::now(), limit));
        // A shutdown loses no work with these pipes: a start hook runs again in the next instance, and a
        // saga repeats its uninterrupted pipe from its journal.
        let is_accepted_work = is_interruptible && !setup::is_starting();
        let background = is_accepted_work.then(|| Background::begin(ctx.to_any_ref()));
        let id = ctx.wait_for(until, false, move |actor, ctx, outcome| {
            let _background = background;
            let outcome = match outcome.map(|outcome| outcome.downcast::<Result<T, PipeError>>()) {
                Some(Ok(outcome)) => *outcome,
                Some(Err(other)) if other.is::<Interrupted>() => Err(PipeError::Interrupted),
                _ => Err(PipeError::Timeout),
            };
            then(actor, ctx, outcome);
        });
        if let Some(wait) = ctx.work().waits.get_mut(id) {
            wait.is_interruptible = is_interruptible;
            wait.is_accepted_work = is_accepted_work;
        }
        if is_full {
            let outcome: Result<T, PipeError> = Err(PipeError::TooMany);
            ctx.work().answers.push_back((id, Some(Box::new(outcome))));
            return WaitId(id);
        }
        let actor = ctx.to_any_ref();
        let task = async move {
            let outcome: Result<T, PipeError> = guarded(future).await;
            let answer = Box::new(outcome);
            actor.send_system(SystemMessage::Answer { id, answer });
        };
        match until {
            Some(until) => ctx.spawn_pipe_task(id, with_deadline(until, Box::pin(task))),
            None => ctx.spawn_pipe_task(id, task),
        }
        WaitId(id)
    }

    /// Starts the future and sends the actor the message that `call` builds from the result.
    ///
    /// The message is handled ahead of the mailbox and needs no capacity.
    pub fn tell<C, R, E>(self, call: C) -> WaitId
    where
        C: for<'r> FnOnce(&'r A::Ref, Result<T, PipeError>) -> Call<'r, A::Protocol, R, E>
            + Send
            + 'static,
    {
        self.then(move |_, ctx, outcome| {
            let me = ctx.this();
            let (_, message) = call(&me, outcome).into_parts();
            let checks_caller = ctx.base().vtable().checks_caller;
            let message = match Origin::Service.attach(None, checks_caller) {
                Some(context) => message.carry(Box::new(context)),
                None => message,
            };
            ctx.handle_next(Box::new(Some(message)));
        })
    }
}

impl<A: Actor, F> fmt::Debug for Pipe<'_, A, F> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pipe")
            .field("limit", &self.limit)
            .finish_non_exhaustive()
    }
}

tokio::task_local! {
    /// The deadline of the pipe whose future is being polled or dropped.
    static DEADLINE: Instant;
}

fn with_deadline(until: Instant, task: BoxFuture<'static, ()>) -> impl Future<Output = ()> {
    DEADLINE.scope(until, task)
}

/// Lets a destructor in a pipe's future distinguish the pipe's timeout from a cancellation.
pub(crate) fn has_pipe_timed_out() -> bool {
    DEADLINE
        .try_with(|until| *until <= time::now())
        .unwrap_or(false)
}

/// Runs a user's future; a panic in it is an outcome.
async fn guarded<F: Future>(future: F) -> Result<F::Output, PipeError> {
    let mut future = pin!(future);
    std::future::poll_fn(
        |cx| match catch(AssertUnwindSafe(|| future.as_mut().poll(cx))) {
            Ok(polled) => polled.map(Ok),
            Err(payload) => {
                let failure: Failure = Failure::from_panic(payload);
                Poll::Ready(Err(PipeError::Panicked(failure.to_string().into())))
            }
        },
    )
    .await
}

enum Sent {
    /// Sent. Holds the recipient if it was not known before delivery.
    Done(Option<Callee>),
    Waits(std::pin::Pin<Box<dyn Future<Output = ()> + Send>>),
}

/// A request to another actor, created by [`Ctx::request`].
#[must_use = "a request is not sent until `.then()` is called"]
pub struct Request<'a, A: Actor, T, E> {
    ctx: &'a mut Ctx<A>,
    send: Box<dyn FnOnce(Reply<T, E>) -> Sent + 'a>,
    /// The target, if it is local and known before delivery.
    asked: Option<AnyRef>,
    /// Whether that one handles the message also while it waits for an exclusive request.
    reentrant: bool,
    limit: Option<Duration>,
    exclusive: bool,
}

impl<A, T, E> Request<'_, A, T, E>
where
    A: Actor + Reentrant,
    T: Send + 'static,
    E: Send + 'static,
{
    /// Sets a timeout, after which the result is [`AskError::Timeout`]. By default, the actor waits
    /// for a reply or a failure. The current message's [deadline](MessageContext::deadline) always
    /// applies.
    pub fn timeout(mut self, limit: Duration) -> Self {
        self.limit = Some(limit);
        self
    }

    /// Defers other messages in mailbox order until the reply arrives, except those for `reentrant`
    /// handlers.
    pub fn exclusive(mut self) -> Self {
        self.exclusive = true;
        self
    }

    /// Allows other messages to be handled before the reply arrives.
    pub fn interleaved(mut self) -> Self {
        self.exclusive = false;
        self
    }

    /// Sends the message. When the reply arrives, `then` runs in the actor between messages.
    ///
    /// # Deadlocks
    /// An exclusive request to an actor that directly or indirectly waits for this one is not sent,
    /// and fails with [`Deadlock`](AskError::Deadlock). An ask that closes a cycle through this
    /// request also fails, unless its handler is `reentrant`. A router's routee is known only after
    /// sending, so in a cycle the routee drops the message unhandled.
    ///
    /// # Errors
    /// Returns [`TooManyRequests`] and sends nothing if the in-flight limit is reached.
    pub fn then<D>(self, then: D) -> Result<WaitId, TooManyRequests>
    where
        D: FnOnce(&mut A, &mut Ctx<A>, Result<T, AskError<E>>) + Send + 'static,
    {
        let Self {
            ctx,
            send,
            asked,
            reentrant,
            limit,
            exclusive,
        } = self;
        if ctx.is_full() {
            return Err(TooManyRequests);
        }
        let limit = limit.map(|limit| time::later(time::now(), limit));
        let deadline = MessageContext::current().and_then(|context| context.deadline());
        // Use the earlier one: the actor's own caller stops waiting at the deadline.
        let until = limit.into_iter().chain(deadline).min();
        let id = ctx.wait_for(until, exclusive, move |actor, ctx, answer| {
            let answer = answer.and_then(|answer| answer.downcast::<Result<T, AskError<E>>>().ok());
            then(
                actor,
                ctx,
                answer.map_or(Err(AskError::Timeout), |answer| *answer),
            );
        });
        let actor = ctx.to_any_ref();
        let open = Arc::new(Open::default());
        let refusal = (exclusive && asked.is_none()).then(Arc::<AtomicBool>::default);
        let port = Answers {
            actor: actor.clone(),
            id,
            exclusive,
            open: Arc::downgrade(&open),
            refusal: refusal.clone(),
        };
        let waits_for = |asked: Option<Callee>| match asked {
            Some(asked) if exclusive => open.waits_for(actor.clone(), asked, reentrant),
            _ => Ok(()),
        };
        let waits = waits_for(asked.map(Callee::Actor)).and_then(|()| {
            match send(Reply::to_port(Box::new(port))) {
                Sent::Done(recipient) => waits_for(recipient),
                Sent::Waits(waiting) => {
                    ctx.spawn_pipe_task(id, waiting);
                    Ok(())
                }
            }
        });
        match waits {
            Ok(()) => {
                if let Some(wait) = ctx.work().waits.get_mut(id) {
                    wait.open = Some(open);
                }
            }
            Err(cycle) => {
                if let Some(refusal) = refusal {
                    refusal.store(true, Ordering::Release);
                    ctx.have_dropped(&cycle);
                }
                let answer: Result<T, AskError<E>> = Err(AskError::Deadlock(cycle.told));
                ctx.work().answers.push_back((id, Some(Box::new(answer))));
            }
        }
        Ok(WaitId(id))
    }
}

impl<A: Actor, T, E> fmt::Debug for Request<'_, A, T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Request")
            .field("limit", &self.limit)
            .field("exclusive", &self.exclusive)
            .finish_non_exhaustive()
    }
}

/// The destination of a request's reply.
struct Answers {
    actor: AnyRef,
    id: u64,
    exclusive: bool,
    /// Gone when the actor waits no more.
    open: Weak<Open>,
    /// Set if a deadlock is reported after sending. `None` if that cannot happen.
    refusal: Option<Arc<AtomicBool>>,
}

impl Answers {
    /// Returns the request if it can be part of a deadlock.
    fn exclusive(&self) -> Option<Arc<Open>> {
        self.open.upgrade().filter(|_| self.exclusive)
    }
}

impl<T: Send + 'static, E: Send + 'static> ReplyPort<T, E> for Answers {
    fn complete(self: Box<Self>, outcome: Result<T, AskError<E>>) {
        if let Some(open) = self.exclusive() {
            open.answered();
        }
        let Self { actor, id, .. } = *self;
        let answer = Box::new(outcome);
        actor.send_system(SystemMessage::Answer { id, answer });
    }

    fn is_abandoned(&self) -> bool {
        self.open.strong_count() == 0
    }

    fn is_refused(&self) -> bool {
        let refusal = self.refusal.as_ref();
        refusal.is_some_and(|refusal| refusal.load(Ordering::Acquire))
    }

    fn passes(&self, handover: Handover) {
        if let Some(open) = self.exclusive() {
            open.passes(handover);
        }
    }
}
