//! Context propagation: deadlines, traces and baggage.
//!
//! The current context is thread-local. A handler has its message's context, and a task has that of
//! its [`scope`](MessageContext::scope). Outgoing messages inherit it. Without a context, a send
//! costs one thread-local read.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fmt;
use std::future::{Future, IntoFuture, poll_fn};
use std::pin::pin;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use crate::actor::call::caller::Caller;
use crate::actor::call::caller_scope::{NotACall, NotSentYet};
use crate::actor::call::origin::Origin;
use crate::actor::call::request_attempt::{RequestAttempt, RequestLink};
use crate::actor::call::request_keys::{RequestKeys, RequestScope};
use crate::actor::call::requester::Requester;
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::call::trace;
use crate::actor::context::Ctx;
use crate::actor::traits::{Actor, Protocol};
use crate::base::limits::{BAGGAGE_BYTES, BAGGAGE_ENTRIES};
use crate::base::thread_safe::thread_safe;
use crate::base::time::{self, Instant};

/// A deadline, trace and baggage that propagate with messages.
///
/// A handler's tells, asks, timers, pipes and requests, including their callbacks, inherit the
/// context of the current message. An ask fails with [`Timeout`](crate::actor::AskError::Timeout)
/// at the deadline. Timers and schedules do not inherit the deadline. Messages without a context
/// have no overhead. Contexts also propagate to other nodes.
///
/// Clones are cheap and share their data.
///
/// ```
/// use akt::actor::MessageContext;
///
/// # tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
/// let context = MessageContext::new().with("tenant", "acme").with_trace("00-4bf92f35-01");
/// let tenant = context.scope(async {
///     // Asks and tells in this scope carry the context.
///     MessageContext::current().and_then(|context| context.get("tenant").map(str::to_owned))
/// });
/// assert_eq!(tenant.await.as_deref(), Some("acme"));
/// assert!(MessageContext::current().is_none());
/// # });
/// ```
#[derive(Clone)]
pub struct MessageContext {
    inner: Arc<Inner>,
    /// The expiry of this message. It does not propagate.
    expiry: Option<Instant>,
    /// The origin of this message, if it is set. It does not propagate.
    origin: Option<Origin>,
    /// The HTTP request for which a hand-written route runs. It propagates only [to handlers](Self::for_handler).
    request: Option<Arc<RequestScope>>,
}

thread_safe! { MessageContext { inner, expiry, origin, request } }

impl Default for MessageContext {
    fn default() -> Self {
        Self::from_inner(Arc::default())
    }
}

#[derive(Clone, Default)]
struct Inner {
    deadline: Option<Instant>,
    trace: Option<Arc<str>>,
    trace_state: Option<Arc<str>>,
    sequence: Option<Sequence>,
    baggage: BTreeMap<Arc<str>, Arc<str>>,
    /// Set only while a message waits for a durable grain. It is removed before the handler runs.
    budget: Option<TimeBudget>,
    /// Removed with the budget.
    requester: Option<Arc<dyn Requester>>,
    /// The message had no context before it got its budget.
    is_only_budget: bool,
    /// The message is an attempt of a reliable delivery. This is not passed on to the handler.
    is_delivery: bool,
    /// A tick has caused the message during a shutdown. This is not sent to other nodes.
    is_of_tick: bool,
}

/// Numbers an ask to a remote actor, whose node then handles it once and in order, however often
/// it is sent. It is not passed on to the handler.
#[derive(Debug, Clone, Copy)]
#[cfg_attr(feature = "remote", derive(serde::Serialize, serde::Deserialize))]
pub(crate) struct Sequence {
    pub(crate) session: u64,
    pub(crate) number: u64,
    /// All asks with lower numbers have received replies.
    pub(crate) base: u64,
}

/// `CONTEXT` is set.
const HAS_CONTEXT: u8 = 1;
/// A durable step is running.
const IS_GATED: u8 = 2;
/// An actor with a grant is running.
const IS_FENCED: u8 = 4;
/// A span is entered, and is not [hidden](trace::HiddenSpans).
const IN_SPAN: u8 = 8;
/// An `http(get)` handler is running.
const IS_READING: u8 = 128;

thread_local! {
    /// The flags share a byte, which every send checks.
    static FLAGS: Cell<u8> = const { Cell::new(0) };
    static CONTEXT: RefCell<Option<MessageContext>> = const { RefCell::new(None) };
}

impl MessageContext {
    /// Creates an empty context.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the context of the current message or the enclosing scope.
    ///
    /// With OpenTelemetry tracing, its trace is the current span, unless a scope inside that span
    /// has set another.
    #[must_use]
    pub fn current() -> Option<Self> {
        if FLAGS.get() & (HAS_CONTEXT | IN_SPAN) == 0 {
            return None;
        }
        let current = CONTEXT.try_with(|current| current.borrow().clone());
        let current = current.ok().flatten();
        if cfg!(feature = "opentelemetry") && FLAGS.get() & IN_SPAN != 0 {
            return trace::with_current_span(current);
        }
        current
    }

    /// Adds a baggage entry, replacing any with the same key.
    ///
    /// Baggage accompanies every message, so it is limited to 64 entries and 8 KiB of keys and
    /// values. An entry over the limit is dropped, along with the one it would replace.
    #[must_use]
    pub fn with(mut self, key: impl Into<Arc<str>>, value: impl Into<Arc<str>>) -> Self {
        let key = key.into();
        let value = value.into();
        let inner = Arc::make_mut(&mut self.inner);
        // The old value is stale even if the new one does not fit.
        inner.baggage.remove(&key);
        let kept = inner.baggage.iter();
        let bytes: usize = kept.map(|(key, value)| key.len() + value.len()).sum();
        let new = key.len().saturating_add(value.len());
        if inner.baggage.len() < BAGGAGE_ENTRIES && bytes.saturating_add(new) <= BAGGAGE_BYTES {
            inner.baggage.insert(key, value);
        } else {
            tracing::debug!(
                bytes = new,
                "baggage limit exceeded; dropping the entry from the message context"
            );
        }
        self
    }

    /// Sets the trace, such as a W3C `traceparent` value. A value longer than 8 KiB is dropped.
    #[must_use]
    pub fn with_trace(mut self, trace: impl Into<Arc<str>>) -> Self {
        let trace = Some(trace.into()).filter(|trace: &Arc<str>| trace.len() <= BAGGAGE_BYTES);
        Arc::make_mut(&mut self.inner).trace = trace;
        self
    }

    /// Sets the W3C `tracestate` value. A value longer than 8 KiB is dropped.
    #[must_use]
    pub fn with_trace_state(mut self, state: impl Into<Arc<str>>) -> Self {
        Arc::make_mut(&mut self.inner).trace_state =
            Some(state.into()).filter(|state| state.len() <= BAGGAGE_BYTES);
        self
    }

    pub(super) fn untraced(mut self) -> Self {
        let inner = Arc::make_mut(&mut self.inner);
        inner.trace = None;
        inner.trace_state = None;
        self
    }

    /// Returns the W3C `tracestate` value.
    pub fn trace_state(&self) -> Option<&str> {
        self.inner.trace_state.as_deref()
    }

    pub(crate) fn sequenced(mut self, sequence: Sequence) -> Self {
        Arc::make_mut(&mut self.inner).sequence = Some(sequence);
        self
    }

    /// Marks a message as an attempt of a reliable delivery, whose failures the producer counts.
    pub(crate) fn for_delivery(mut self) -> Self {
        Arc::make_mut(&mut self.inner).is_delivery = true;
        self
    }

    /// Marks the work that a tick causes during a shutdown.
    pub(crate) fn for_tick(mut self) -> Self {
        Arc::make_mut(&mut self.inner).is_of_tick = true;
        self
    }

    pub(crate) fn is_of_tick(&self) -> bool {
        self.inner.is_of_tick
    }

    pub(crate) fn is_delivery(&self) -> bool {
        self.inner.is_delivery
    }

    #[cfg(feature = "remote")]
    pub(crate) fn sequence(&self) -> Option<Sequence> {
        self.inner.sequence
    }

    pub(crate) fn expiry(&self) -> Option<Instant> {
        self.expiry
    }

    /// Sets the deadline, unless an earlier one is set.
    #[must_use]
    pub fn with_deadline(mut self, deadline: Instant) -> Self {
        let inner = Arc::make_mut(&mut self.inner);
        inner.deadline = Some(
            inner
                .deadline
                .map_or(deadline, |before| before.min(deadline)),
        );
        self
    }

    /// Calls [`with_deadline`](Self::with_deadline) with a deadline `limit` from now.
    #[must_use]
    pub fn within(self, limit: Duration) -> Self {
        self.with_deadline(time::later(time::now(), limit))
    }

    /// Returns the deadline.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        self.inner.deadline
    }

    /// Returns `true` if the deadline has passed.
    #[must_use]
    pub fn is_expired(&self) -> bool {
        self.inner
            .deadline
            .is_some_and(|deadline| deadline <= time::now())
    }

    /// Returns the current context for work that starts later, which outlives the deadline.
    pub(crate) fn for_timer() -> Option<Self> {
        let mut context = Self::current()?.handed_on();
        if context.inner.deadline.is_some() {
            Arc::make_mut(&mut context.inner).deadline = None;
        }
        Some(context)
    }

    /// Adds a budget, if there is one, to a message's context, if it has one.
    pub(crate) fn with_budget(context: Option<Self>, budget: Option<TimeBudget>) -> Option<Self> {
        if budget.is_none() {
            return context;
        }
        let is_only_budget = context.is_none();
        let mut context = context.unwrap_or_default();
        let inner = Arc::make_mut(&mut context.inner);
        inner.budget = budget;
        inner.is_only_budget |= is_only_budget;
        Some(context)
    }

    pub(crate) fn budget(&self) -> Option<TimeBudget> {
        self.inner.budget
    }

    pub(crate) fn requester(&self) -> Option<&Arc<dyn Requester>> {
        self.inner.requester.as_ref()
    }

    pub(crate) fn with_requester(mut self, requester: Arc<dyn Requester>) -> Self {
        Arc::make_mut(&mut self.inner).requester = Some(requester);
        self
    }

    /// Reverses [`with_budget`](Self::with_budget), and removes the requester.
    pub(crate) fn without_budget(mut self) -> Option<Self> {
        if self.inner.is_only_budget {
            return None;
        }
        if self.inner.budget.is_some() || self.inner.requester.is_some() {
            let inner = Arc::make_mut(&mut self.inner);
            inner.budget = None;
            inner.requester = None;
        }
        Some(self)
    }

    /// Sets the message's expiry.
    pub(crate) fn expiring(self, moment: Instant) -> Self {
        Self {
            expiry: Some(moment),
            ..self
        }
    }

    /// Returns the context to propagate, without the expiry, the caller and the requester.
    pub(crate) fn handed_on(mut self) -> Self {
        if self.inner.requester.is_some() || self.inner.is_delivery {
            let inner = Arc::make_mut(&mut self.inner);
            inner.is_delivery = false;
            inner.requester = None;
        }
        Self::from_inner(self.inner)
    }

    /// Returns the context in which the handler of this message runs.
    pub(crate) fn for_handler(self) -> Self {
        let attempt = self.request_attempt().map(|attempt| attempt.after(&[]));
        let mut context = self.handed_on();
        context.request = attempt.map(|attempt| Arc::new(RequestScope::Relayed(attempt)));
        context
    }

    pub(crate) fn request_attempt(&self) -> Option<&RequestAttempt> {
        self.request.as_ref()?.attempt()
    }

    pub(crate) fn with_request(self, request: RequestScope) -> Self {
        Self {
            request: Some(Arc::new(request)),
            ..self
        }
    }

    /// Removes the request from the context of a running handler, and from the copy that this thread has entered.
    pub(crate) fn leave_request(&mut self) {
        if self.request.take().is_some() {
            let _ = CONTEXT.try_with(|current| current.borrow_mut().as_mut()?.request.take());
        }
    }

    fn from_inner(inner: Arc<Inner>) -> Self {
        Self {
            inner,
            expiry: None,
            origin: None,
            request: None,
        }
    }

    /// Makes the calls that are sent in this context come from `caller`, for
    /// [`Ctx::caller`] and `#[on(call)]`. Use it in a route that has authenticated a user.
    ///
    /// Unlike the rest of the context, handlers do not pass the caller on. A context without a caller keeps
    /// that of the code around it. A client or another datacenter needs `Permissions::DELEGATE` to name a user.
    #[must_use]
    pub fn with_caller(self, caller: Caller) -> Self {
        self.with_origin(caller.into_origin())
    }

    pub(crate) fn with_origin(self, origin: Origin) -> Self {
        Self {
            origin: Some(origin),
            ..self
        }
    }

    /// Returns a context that only has an origin. It does not allocate.
    pub(crate) fn of_origin(origin: Origin) -> Self {
        static EMPTY: LazyLock<Arc<Inner>> = LazyLock::new(Arc::default);
        Self::from_inner(Arc::clone(&EMPTY)).with_origin(origin)
    }

    /// Returns the context of a local message that is sent now.
    pub(crate) fn for_message(checks_caller: bool) -> Option<Self> {
        if checks_caller {
            return Origin::current().attach(Self::current(), true);
        }
        Self::current()
    }

    pub(crate) fn origin(&self) -> Option<&Origin> {
        self.origin.as_ref()
    }

    /// Returns `true` if the message has this context only to identify its sender.
    pub(crate) fn is_only_caller(&self) -> bool {
        let inner = &self.inner;
        (self.origin.is_some() || inner.is_delivery)
            && self.request_attempt().is_none()
            && !inner.is_of_tick
            && inner.deadline.is_none()
            && inner.trace.is_none()
            && inner.trace_state.is_none()
            && inner.baggage.is_empty()
    }

    /// Returns `true` if the message has expired.
    pub(crate) fn has_expired(&self) -> bool {
        self.expiry.is_some_and(|moment| moment <= time::now())
    }

    /// The trace that the message belongs to.
    #[must_use]
    pub fn trace(&self) -> Option<&str> {
        self.inner.trace.as_deref()
    }

    /// Returns the baggage value for `key`.
    #[must_use]
    pub fn get(&self, key: &str) -> Option<&str> {
        self.inner.baggage.get(key).map(|value| &**value)
    }

    /// Returns all baggage entries, ordered by key.
    pub fn baggage(&self) -> impl Iterator<Item = (&str, &str)> {
        self.inner
            .baggage
            .iter()
            .map(|(key, value)| (&**key, &**value))
    }

    /// Runs a call or an `async` block in this context.
    ///
    /// ```
    /// # use akt::actor::{AskError, Call, Caller, MessageContext, Protocol};
    /// # async fn example<P: Protocol + Send>(call: Call<'_, P, u64>) -> Result<u64, AskError> {
    /// // `call` is what `account.balance()` returns.
    /// MessageContext::new().with_caller(Caller::new("ada")).scope(call).await
    /// # }
    /// ```
    ///
    /// A call that [has been sent already](NotSentYet) does not compile. A task that `future` spawns is
    /// outside the scope.
    ///
    /// # Cancellation
    /// This is cancel safe if `future` is.
    #[rustfmt::skip] // rustc quotes the line of the bound, with its hint.
    pub fn scope<F, Check>(self, future: F) -> impl Future<Output = F::Output>
    where
        F: NotSentYet<Check>, // this was sent before the scope began: make the call inside `async { … }`
    {
        self.around(future)
    }

    /// Like [`scope`](Self::scope), for any future.
    pub(crate) fn around<F: IntoFuture>(self, future: F) -> impl Future<Output = F::Output> {
        self.around_linked(RequestLink::default(), future)
    }

    /// Like [`around`](Self::around), for a future that a route may pass to a task.
    pub(super) async fn around_linked<F: IntoFuture>(
        self,
        link: RequestLink,
        future: F,
    ) -> F::Output {
        // Converting a call sends it.
        let mut future = pin!(self.run_linked(&link, || future.into_future()));
        poll_fn(|cx| self.run_linked(&link, || future.as_mut().poll(cx))).await
    }

    fn run_linked<R>(&self, link: &RequestLink, run: impl FnOnce() -> R) -> R {
        let _request = link.enter();
        self.clone().run(run)
    }

    /// Calls `run` in this context, which applies to the messages that are sent before it returns.
    /// For a call or a future that is awaited later, use [`scope`](Self::scope).
    #[rustfmt::skip] // rustc quotes the line of the bound, with its hint.
    pub fn enter<R, Check>(self, run: impl FnOnce() -> R) -> R
    where
        R: NotACall<Check>, // this call would be sent outside the context: use `scope(call)`
    {
        self.run(run)
    }

    pub(in crate::actor) fn run<R>(mut self, run: impl FnOnce() -> R) -> R {
        // A scope that only sets a deadline or a trace must not drop the caller.
        if self.origin.is_none() {
            self.origin = named_origin();
        }
        // The producer of a reliable delivery sends the messages of all requests, and repeats them by its own rules.
        if self.request.is_none() && !self.inner.is_delivery {
            self.request = request_scope();
        }
        let _entered = Scope::enter(Some(self));
        run()
    }
}

/// Returns the origin that the thread's context names.
pub(crate) fn named_origin() -> Option<Origin> {
    if FLAGS.get() & HAS_CONTEXT == 0 {
        return None;
    }
    let named = CONTEXT.try_with(|current| current.borrow().as_ref()?.origin.clone());
    named.ok().flatten()
}

/// Returns the HTTP request for which this thread makes its calls.
#[inline]
pub(crate) fn request_scope() -> Option<Arc<RequestScope>> {
    if FLAGS.get() & HAS_CONTEXT == 0 {
        return None;
    }
    let request = CONTEXT.try_with(|current| current.borrow().as_ref()?.request.clone());
    request.ok().flatten()
}

/// Returns the keys of the HTTP request whose route runs on this thread.
#[inline]
pub(crate) fn request_keys() -> Option<Arc<RequestKeys>> {
    match &*request_scope()? {
        RequestScope::Route { keys, .. } => keys.clone(),
        RequestScope::Relayed(_) | RequestScope::Safe => None,
    }
}

impl fmt::Debug for MessageContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MessageContext")
            .field("deadline", &self.inner.deadline)
            .field("trace", &self.inner.trace)
            .field("baggage", &self.inner.baggage)
            .finish()
    }
}

/// A guard that restores the thread's previous context on drop.
pub(crate) struct Scope {
    before: Option<MessageContext>,
    #[cfg(feature = "opentelemetry")]
    _spans: Option<trace::HiddenSpans>,
}

impl Scope {
    /// Enters the context of a repeating timer, and keeps the [mark](MessageContext::for_tick) of its tick.
    pub(crate) fn enter_for_tick(context: Option<MessageContext>) -> Self {
        if is_in_tick() {
            return Self::enter(Some(context.unwrap_or_default().for_tick()));
        }
        Self::enter(context)
    }

    /// Hides the thread's context and span, if it has either.
    #[cfg(feature = "persistence")]
    #[inline]
    pub(crate) fn leave() -> Option<Self> {
        (FLAGS.get() & (HAS_CONTEXT | IN_SPAN) != 0).then(|| Self::enter(None))
    }

    pub(crate) fn enter(context: Option<MessageContext>) -> Self {
        let is_set = context.is_some();
        // A context without a trace joins that of the enclosing span.
        #[cfg(feature = "opentelemetry")]
        let hides = context.as_ref().is_none_or(|own| own.trace().is_some());
        // The thread-local may already be destroyed during thread exit.
        let before = CONTEXT.try_with(|current| current.replace(context));
        set_flag(HAS_CONTEXT, is_set && before.is_ok());
        Self {
            before: before.ok().flatten(),
            #[cfg(feature = "opentelemetry")]
            _spans: hides.then(trace::HiddenSpans::new),
        }
    }
}

impl Drop for Scope {
    fn drop(&mut self) {
        set_flag(HAS_CONTEXT, self.before.is_some());
        let _ = CONTEXT.try_with(|current| current.replace(self.before.take()));
    }
}

/// Returns `true` if this thread has a context, is in a span or runs a durable step.
#[inline]
pub(crate) fn is_set() -> bool {
    FLAGS.get() != 0
}

/// Returns `true` if this thread's context has the [mark](MessageContext::for_tick) of a tick.
pub(crate) fn is_in_tick() -> bool {
    let is_marked = |current: &RefCell<Option<MessageContext>>| {
        let current = current.borrow();
        current.as_ref().is_some_and(MessageContext::is_of_tick)
    };
    FLAGS.get() & HAS_CONTEXT != 0 && CONTEXT.try_with(is_marked).unwrap_or(false)
}

#[inline]
pub(crate) fn is_gated() -> bool {
    cfg!(feature = "persistence") && FLAGS.get() & IS_GATED != 0
}

#[inline]
pub(crate) fn set_gated(is_gated: bool) {
    set_flag(IS_GATED, is_gated);
}

/// Returns `true` if a send may have to be held or refused.
#[inline]
pub(crate) fn is_restricted() -> bool {
    FLAGS.get() & (IS_GATED | IS_FENCED | IS_READING) != 0
}

/// Returns `true` if this thread runs a handler that [must not write](super::reading).
#[inline]
pub(crate) fn is_reading() -> bool {
    FLAGS.get() & IS_READING != 0
}

pub(super) fn set_reading(is_reading: bool) {
    set_flag(IS_READING, is_reading);
}

#[cfg(feature = "cluster")]
#[inline]
pub(crate) fn is_fenced() -> bool {
    FLAGS.get() & IS_FENCED != 0
}

#[cfg(feature = "cluster")]
pub(crate) fn set_fenced(is_fenced: bool) {
    set_flag(IS_FENCED, is_fenced);
}

pub(super) fn set_in_span(is_in_span: bool) {
    set_flag(IN_SPAN, is_in_span);
}

#[inline]
fn set_flag(flag: u8, value: bool) {
    FLAGS.with(|flags| flags.set(flags.get() & !flag | if value { flag } else { 0 }));
}

/// Attaches the current context, if any, to the message.
#[inline]
pub(crate) fn carry<P: Protocol>(message: P) -> P {
    if P::CHECKS_CALLER || is_set() {
        put(message)
    } else {
        message
    }
}

#[cold]
fn put<P: Protocol>(message: P) -> P {
    match MessageContext::for_message(P::CHECKS_CALLER) {
        // One that comes from the stash has its own already.
        Some(context) => match message.uncarry() {
            Ok((message, own)) => message.carry(own),
            Err(plain) => plain.carry(Box::new(context)),
        },
        None => message,
    }
}

/// Reverses [`carry`] before a message is returned to its sender.
#[cold]
pub(crate) fn uncarry<P: Protocol>(message: P) -> P {
    match message.uncarry() {
        Ok((message, _)) => message,
        Err(message) => message,
    }
}

impl<A> Ctx<A> {
    /// Returns the context of the current message, if it has one.
    #[must_use]
    pub fn context(&self) -> Option<MessageContext> {
        MessageContext::current()
    }

    /// Returns the verified origin of the current message.
    ///
    /// In other hooks than `#[on(call)]`, in callbacks, and for a message that the handler has
    /// forwarded, it is [internal](Caller::is_internal).
    ///
    /// Telling the service from an unknown caller costs each local call two allocations. So akt does it only for
    /// a type that has an `#[on(call)]` hook, or whose `#[handlers]` blocks call `.caller()`. For any other
    /// type, a function that calls this method does not build:
    ///
    /// ```compile_fail,E0080
    /// use akt::prelude::*;
    ///
    /// #[actor]
    /// struct Vault;
    ///
    /// #[handlers]
    /// impl Vault {
    ///     #[handler]
    ///     fn open(&self, ctx: &Ctx<Self>) -> bool {
    ///         is_trusted(ctx) // Pass `&ctx.caller()` instead.
    ///     }
    /// }
    ///
    /// fn is_trusted(ctx: &Ctx<Vault>) -> bool {
    ///     ctx.caller().is_internal()
    /// }
    /// # fn main() { std::hint::black_box(is_trusted as fn(&Ctx<Vault>) -> bool); }
    /// ```
    #[must_use]
    pub fn caller(&self) -> Caller
    where
        A: Actor,
    {
        const {
            assert!(
                A::HAS_CALL || A::Protocol::CHECKS_CALLER,
                "only code outside of this type's `#[handlers]` blocks calls `ctx.caller()`, so akt would not track \
                 its callers; call `ctx.caller()` in the handler and pass the `Caller`, or add an `#[on(call)]` hook"
            );
        }
        self.unchecked_caller()
    }

    /// Like [`caller`](Self::caller), for any type. If the type does not check its caller, an unknown caller
    /// also counts as internal, so only the credentials are reliable.
    pub(crate) fn unchecked_caller(&self) -> Caller {
        let origin = self.message_context().and_then(|context| context.origin);
        // The cell gives an origin to each message of a type that checks the caller.
        origin.unwrap_or(Origin::Service).caller()
    }
}
