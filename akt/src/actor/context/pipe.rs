//! Answers that come to an actor later, while it goes on: pipes from futures, and requests to other actors.

use std::any::Any;
use std::fmt;
use std::future::Future;
use std::panic::AssertUnwindSafe;
use std::pin::pin;
use std::sync::{Arc, Weak};
use std::task::Poll;
use std::time::Duration;

use crate::actor::call::ask::Call;
use crate::actor::call::message_context::{MessageContext, Scope};
use crate::actor::cell::deadlock::Callee;
use crate::actor::cell::deadlock::request::Open;
use crate::actor::cell::services::Alarm;
use crate::actor::cell::{SystemMessage, Wait};
use crate::actor::context::Ctx;
use crate::actor::error::{AskError, AskFault};
use crate::actor::options::{Reentrancy, Reentrant};
use crate::actor::refs::any::AnyRef;
use crate::actor::reply::{Handover, Reply, ReplyPort};
use crate::actor::traits::{Actor, Protocol};
use crate::base::panic::catch;
use crate::base::sync::{AtomicBool, Ordering};
use crate::base::time::{self, Instant};
use crate::dispatch::task::TaskHandle;
use crate::supervision::Failure;

/// Names something that an actor waits for without being suspended; for [`Ctx::cancel`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct WaitId(u64);

/// Why a piped future has no result.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PipeError {
    /// It was not through in time, and was dropped.
    #[error("the future was not through in time, and was dropped")]
    Timeout,
    /// The actor has too many pipes, requests and later answers in flight, and the future did not run.
    #[error(
        "the actor has too much in flight; wait for outcomes, or allow more with `in_flight = …`"
    )]
    TooMany,
    /// It panicked, with this text.
    #[error("the future {0}")]
    Panicked(Arc<str>),
}

/// The actor has too many requests, pipes and later answers in flight.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "the actor has too many requests in flight; wait for answers, or allow more with `in_flight = …`"
)]
#[non_exhaustive]
pub struct TooManyRequests;

impl<A: Actor> Ctx<A> {
    /// Runs `future` beside the actor, which goes on with other messages; what comes out is handed to the actor.
    ///
    /// The future runs as a task of its own. It is dropped when the actor ends or restarts. A panic in it does no harm to
    /// the actor: it is an outcome.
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
    #[must_use = "nothing runs until it is said what is done with the outcome"]
    pub fn pipe<F>(&mut self, future: F) -> Pipe<'_, A, F>
    where
        F: Future<Output: Send + 'static> + Send + 'static,
    {
        Pipe {
            ctx: self,
            future,
            limit: None,
        }
    }

    /// Stops waiting for a [pipe](Self::pipe) or a [request](Self::request): it is not heard any more. A piped future is
    /// dropped; the message of a request may still be handled. False if it was over already.
    pub fn cancel(&mut self, wait: WaitId) -> bool {
        let Some(ended) = self.work().end_wait(wait.0) else {
            return false;
        };
        if let Some(alarm) = ended.alarm {
            self.base().services().cancel_alarm(alarm);
        }
        self.look();
        true
    }

    /// How many pipes, requests and later answers the actor has in flight.
    #[must_use]
    pub fn in_flight(&mut self) -> usize {
        self.work().waits.len() + self.count_later()
    }

    /// Whether no more may be in flight.
    fn is_full(&mut self) -> bool {
        self.in_flight() >= usize::try_from(A::IN_FLIGHT).unwrap_or(usize::MAX)
    }

    /// Waits for an answer without being suspended.
    fn wait_for(
        &mut self,
        until: Option<Instant>,
        exclusive: bool,
        then: impl FnOnce(&mut A, &mut Self, Option<Box<dyn Any + Send>>) + Send + 'static,
    ) -> u64 {
        let id = self.next_id();
        let alarm = until.map(|until| {
            let actor = AnyRef::borrow(self.base_ptr());
            let late = Alarm::Late { actor, id };
            self.base().services().set_alarm(until, late)
        });
        let context = MessageContext::current();
        let then = move |actor: &mut A, ctx: &mut Self, answer: Option<Box<dyn Any + Send>>| {
            let _scope = Scope::enter(context);
            then(actor, ctx, answer);
        };
        let work = self.work();
        work.exclusive += u32::from(exclusive);
        let wait = Wait {
            then: Box::new(then),
            exclusive,
            alarm,
            task: None,
            open: None,
        };
        work.waits.insert(id, wait);
        self.look();
        id
    }

    /// Starts what makes the answer `id`.
    fn start_task(&mut self, id: u64, task: impl Future<Output = ()> + Send + 'static) {
        let services = self.base().services();
        let task: TaskHandle = match MessageContext::current() {
            Some(context) => services.spawn_task(Box::pin(context.scope(task))),
            None => services.spawn_task(Box::pin(task)),
        };
        if let Some(wait) = self.work().waits.get_mut(id) {
            wait.task = Some(task);
        }
    }
}

impl<A: Actor> Ctx<A> {
    /// Asks another actor and goes on: the answer is handed to this actor when it comes. For actors that say by
    /// `#[actor(reentrancy = …)]` what becomes of other messages meanwhile.
    ///
    /// Unlike an ask that is awaited, a request does not suspend its actor, so that actors that request of each other do
    /// not wait for each other for ever.
    #[must_use = "nothing is sent until it is said what is done with the answer"]
    pub fn request<P, T, E>(&mut self, call: Call<'_, P, T, E>) -> Request<'_, A, T, E>
    where
        // Here and not at the block: there the compiler would say that there is no such method.
        A: Reentrant,
        P: Protocol + Send,
        T: Send + 'static,
        E: Send + 'static,
    {
        let (target, message, place) = call.into_all();
        let target = target.clone();
        // A grain's `ctx.this()` can outlive the activation that created it.
        let asked = target.local().filter(|actor| !actor.is_stopped());
        let (message, manner) = target.manner_of(message);
        let (is_known, reentrant) = (asked.is_some(), manner.reentrant);
        let send = move |reply: Reply<T, E>, mut message: P| -> Sent {
            if let Some(slot) = place(&mut message) {
                *slot = reply;
            }
            let Err(unsent) = target.deliver(message) else {
                let callee = || {
                    target
                        .activations()
                        .map(Callee::Slot)
                        .or_else(|| target.taker().map(Callee::Actor))
                };
                return Sent::Done(if is_known { None } else { callee() });
            };
            if unsent.fault.is_full() {
                let waiting = async move {
                    // Why it was not sent reaches the asker as what becomes of the reply in it.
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
            limit: None,
            exclusive: A::REENTRANCY == Reentrancy::Exclusive,
        }
    }
}

/// A future whose outcome is handed to the actor; made by [`Ctx::pipe`].
#[must_use = "nothing runs until it is said what is done with the outcome"]
pub struct Pipe<'a, A: Actor, F> {
    ctx: &'a mut Ctx<A>,
    future: F,
    limit: Option<Duration>,
}

impl<A, F, T> Pipe<'_, A, F>
where
    A: Actor,
    F: Future<Output = T> + Send + 'static,
    T: Send + 'static,
{
    /// How long the future may take. After that it is dropped, and its outcome is [`PipeError::Timeout`].
    pub fn timeout(mut self, limit: Duration) -> Self {
        self.limit = Some(limit);
        self
    }

    /// Runs the future, and `then` in the actor, between two messages, when it is through.
    ///
    /// When as many pipes, requests and later answers are in flight as the actor allows, by default
    /// [1024](crate::base::limits::IN_FLIGHT), the future is dropped without being run, and its outcome is
    /// [`PipeError::TooMany`].
    pub fn then<D>(self, then: D) -> WaitId
    where
        D: FnOnce(&mut A, &mut Ctx<A>, Result<T, PipeError>) + Send + 'static,
    {
        let Self { ctx, future, limit } = self;
        let is_full = ctx.is_full();
        let until = limit.map(|limit| time::later(time::now(), limit));
        let id = ctx.wait_for(until, false, move |actor, ctx, outcome| {
            let outcome =
                outcome.and_then(|outcome| outcome.downcast::<Result<T, PipeError>>().ok());
            then(
                actor,
                ctx,
                outcome.map_or(Err(PipeError::Timeout), |outcome| *outcome),
            );
        });
        if is_full {
            let outcome: Result<T, PipeError> = Err(PipeError::TooMany);
            ctx.work().answers.push_back((id, Some(Box::new(outcome))));
            return WaitId(id);
        }
        let actor = AnyRef::borrow(ctx.base_ptr());
        ctx.start_task(id, async move {
            let outcome: Result<T, PipeError> = guarded(future).await;
            let answer = Box::new(outcome);
            actor.send_system(SystemMessage::Answer { id, answer });
        });
        WaitId(id)
    }

    /// Runs the future, and sends the actor the message that `call` makes of its outcome.
    ///
    /// It is handled before what is in the mailbox, and needs no room there.
    pub fn tell<C, R, E>(self, call: C) -> WaitId
    where
        C: for<'r> FnOnce(&'r A::Ref, Result<T, PipeError>) -> Call<'r, A::Protocol, R, E>
            + Send
            + 'static,
    {
        self.then(move |_, ctx, outcome| {
            let me = ctx.this();
            let (_, message) = call(&me, outcome).into_parts();
            ctx.handle_next(message);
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
    /// The actor that has taken the message is told where only that tells who is asked.
    Done(Option<Callee>),
    Waits(std::pin::Pin<Box<dyn Future<Output = ()> + Send>>),
}

/// A question to another actor; made by [`Ctx::request`].
#[must_use = "nothing is sent until it is said what is done with the answer"]
pub struct Request<'a, A: Actor, T, E> {
    ctx: &'a mut Ctx<A>,
    send: Box<dyn FnOnce(Reply<T, E>) -> Sent + 'a>,
    /// Whom it asks, if that is an actor of this process and known before.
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
    /// How long to wait for the answer; after that it is [`AskError::Timeout`]. By default the actor waits until there is
    /// an answer, or surely will be none. It waits no longer than to the [deadline](MessageContext::deadline) of the message
    /// that it handles.
    pub fn timeout(mut self, limit: Duration) -> Self {
        self.limit = Some(limit);
        self
    }

    /// Other messages wait, in the order of the mailbox, until the answer is there; all but those of handlers that are `reentrant`.
    pub fn exclusive(mut self) -> Self {
        self.exclusive = true;
        self
    }

    /// Other messages are handled before the answer comes.
    pub fn interleaved(mut self) -> Self {
        self.exclusive = false;
        self
    }

    /// Sends the message, and runs `then` in the actor, between two messages, when the answer is there.
    ///
    /// # Deadlocks
    /// An exclusive request of an actor that waits itself, over any number of others, for this one is not sent: its answer
    /// is [`Deadlock`](AskError::Deadlock), which tells the circle. So is that of an ask that would wait for this actor in
    /// vain; not one of a message that a `reentrant` handler takes. Whom a router asks is known only when the message is sent; in a
    /// circle that one drops it, and does not handle it.
    ///
    /// # Errors
    /// [`TooManyRequests`] when as many are in flight as the actor allows; nothing is sent then.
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
        // Whichever comes first: nobody waits longer for what the actor does for its asker.
        let until = limit.into_iter().chain(deadline).min();
        let id = ctx.wait_for(until, exclusive, move |actor, ctx, answer| {
            let answer = answer.and_then(|answer| answer.downcast::<Result<T, AskError<E>>>().ok());
            then(
                actor,
                ctx,
                answer.map_or(Err(AskError::Timeout), |answer| *answer),
            );
        });
        let actor = AnyRef::borrow(ctx.base_ptr());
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
                Sent::Done(taker) => waits_for(taker),
                Sent::Waits(waiting) => {
                    ctx.start_task(id, waiting);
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

/// Where the answer of a request goes.
struct Answers {
    actor: AnyRef,
    id: u64,
    exclusive: bool,
    /// Gone when the actor waits no more.
    open: Weak<Open>,
    /// Whether the actor was told, after the message was sent, that there can be no answer: where that may happen.
    refusal: Option<Arc<AtomicBool>>,
}

impl Answers {
    /// The request, if somebody may wait in a circle because of it.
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
