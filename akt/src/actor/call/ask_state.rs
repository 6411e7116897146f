//! The part of an ask that does not depend on the type of its reply, and so is compiled once.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use crate::actor::call::ask_log::{AskLog, Effect, HandlerAsks, LoggedAsk, WatchedAsk};
use crate::actor::call::caller_scope::keep_caller;
use crate::actor::call::deadline::Deadline;
use crate::actor::call::deferred_send::DeferredSend;
use crate::actor::call::message_context::{MessageContext, is_gated, is_set};
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::cell::current::{self, Poller};
use crate::actor::cell::deadlock::Callee;
use crate::actor::cell::deadlock::waiter::Waiter;
use crate::actor::error::{AskFault, Unsent};
use crate::actor::refs::actor_ref::ActorRef;
use crate::actor::refs::any::AnyRef;
use crate::actor::refs::target::{Activations, DefaultTimeout};
use crate::actor::step::ticket::{Ticket, ungated};
use crate::actor::traits::Protocol;
use crate::base::limits::REMOTE_ASK_TIMEOUT;
use crate::base::time::{self, Instant};
use crate::dispatch::{self, InlineTicket, NextActor};

/// The tell waits for the handler's commit, and the handler would wait for the ask.
const OVERTAKES_TELL: &str = "the ask would overtake a message that this durable handler has sent to the same \
    actor; await that call instead of telling it, or ask with `ctx.request`";

/// What limits an ask, besides the deadline of its context.
#[derive(Clone, Copy)]
pub(super) enum TimeLimit {
    /// The handler's timeout, or else the target's default.
    Default,
    /// Only the handler's timeout.
    OfHandler,
    /// The caller's own timeout, which the caller enforces.
    Own,
    /// Like `Own`, for a target whose admission control must know the deadline.
    Until(Instant),
}

#[derive(Default)]
pub(super) struct AskState {
    /// The actor that the first poll may run inline.
    pub(super) ticket: Option<InlineTicket>,
    /// The target of an actor's ask, kept until the ask has to wait.
    pub(super) target: Option<AnyRef>,
    /// Set once an actor's ask has to wait.
    pub(super) waiter: Option<Arc<Waiter>>,
    pub(super) extras: Option<Box<AskExtras>>,
    /// The callee was idle, runs next on this worker, and has a handler that cannot wait.
    runs_next: bool,
}

/// Returns how long an ask waits for a handler that declares a timeout.
///
/// A reliable delivery blames its message for a timeout. It must therefore wait until a durable grain
/// has had the time to report that its store does not respond.
fn handler_timeout(declared: Duration, is_durable_grain: bool) -> Duration {
    if is_durable_grain && MessageContext::current().is_some_and(|it| it.is_delivery()) {
        return declared.max(REMOTE_ASK_TIMEOUT);
    }
    declared
}

impl AskState {
    /// Sends the message.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn send<P: Protocol + Send>(
        &mut self,
        target: &ActorRef<P>,
        mut message: P,
        limit: TimeLimit,
    ) {
        let own_deadline = match limit {
            TimeLimit::Until(deadline) => Some(deadline),
            TimeLimit::Default | TimeLimit::OfHandler | TimeLimit::Own => None,
        };
        let inside = current::is_inside();
        let mut reentrant = false;
        if const { P::MANNERS || P::DECLARED } {
            let (returned, options) = target.options_of(message);
            message = returned;
            reentrant = inside && options.reentrant;
            if options.timeout_ms > 0 && matches!(limit, TimeLimit::Default | TimeLimit::OfHandler)
            {
                let declared = Duration::from_millis(options.timeout_ms.into());
                self.ends_after(handler_timeout(declared, target.has_admission_control()));
            }
        }
        if cfg!(feature = "remote")
            && matches!(limit, TimeLimit::Default)
            && self.limit().is_none()
            && let Some(default) = target.default_timeout()
        {
            self.set_default_timeout(default);
        }
        if cfg!(feature = "persistence")
            && (inside || own_deadline.is_some() || self.extras.is_some())
            && target.has_admission_control()
        {
            self.set_budget(own_deadline);
        }
        if inside && let Some(log) = AskLog::current() {
            self.log(log, target, &message);
        }
        if cfg!(feature = "persistence") && inside && is_gated() {
            self.gate(DeferredSend::new(target, message), target.uid(), reentrant);
            return;
        }
        let before = (inside && message.is_immediate())
            .then(NextActor::check)
            .flatten();
        let sent = match self.budget() {
            Some(budget) => deliver_within(budget, target, message),
            None => target.deliver(message),
        };
        if let Err(unsent) = sent {
            self.extras().sending = Sending::failed(target, unsent);
        }
        if inside {
            let scheduled = before.and_then(NextActor::replacement);
            self.runs_next = scheduled.is_some_and(|actor| target.is_taken_by(actor));
            self.made_inside(target, reentrant);
        }
    }

    /// Notes the ask in the log of the running handler or route, unless it is safe to repeat whatever its outcome.
    #[cold]
    fn log<P: Protocol>(&mut self, log: Arc<AskLog>, target: &ActorRef<P>, message: &P) {
        // Each method of a protocol takes `&self`, whatever its handler does.
        let may_store =
            P::DECLARED && (target.has_admission_control() || target.is_of_unknown_kind());
        let reads = message.only_reads() && !may_store;
        let is_repeatable = message.is_idempotent() || target.has_key();
        if (is_repeatable && !log.is_of_route()) || (reads && message.is_immediate()) {
            return;
        }
        // The asks of a plain actor in this process can be watched. Those of any other callee must be assumed.
        let plain = target
            .local_recipient()
            .filter(|actor| target.activations().is_none() && actor.base().owner().is_none());
        let may_ask_unseen =
            plain.is_none() && !message.is_immediate() && (!reads || message.reads_with_context());
        let effect = if may_ask_unseen || message.commits_on_error() {
            Effect::Always
        } else if !reads {
            Effect::UnlessRefused
        } else if target.has_admission_control() {
            // A read of a durable grain waits for its store, which has no effect.
            return;
        } else {
            Effect::OnlyIfUnfinished
        };

        let nested = plain.map(|actor| HandlerAsks::begin(actor.base().begin_ask_log()));
        let mut logged = LoggedAsk::new(log, message.method(), effect).with_nested(nested);
        // The ask of a durable step is not sent until it is polled.
        if !is_gated() {
            logged.begin();
        }
        self.keep_logged(WatchedAsk::Logged(logged));
    }

    /// Takes the ask's entry in a log for the duration of a poll, which may send the ask.
    pub(super) fn take_logged(&mut self) -> Option<WatchedAsk> {
        let mut logged = self.extras.as_mut()?.logged.take()?;
        logged.begin();
        Some(logged)
    }

    pub(super) fn keep_logged(&mut self, logged: WatchedAsk) {
        self.extras().logged = Some(logged);
    }

    #[inline]
    fn budget(&self) -> Option<TimeBudget> {
        self.extras.as_ref()?.budget
    }

    /// A message that waits for capacity is not queued yet, whatever its handler's options.
    #[inline]
    pub(super) fn is_queued(&self) -> bool {
        (self.extras.as_ref()).is_none_or(|extras| !matches!(extras.sending, Sending::Waiting(_)))
    }

    #[inline]
    pub(super) fn is_reentrant(&self) -> bool {
        self.extras.as_ref().is_some_and(|extras| extras.reentrant)
    }

    #[inline]
    fn limit(&mut self) -> Option<&mut Deadline> {
        self.extras.as_mut()?.limit.as_mut()
    }

    /// Never completes if the ask has no timeout.
    #[inline]
    pub(super) fn poll_timeout(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        self.limit().map_or(Poll::Pending, |limit| limit.poll(cx))
    }

    #[cfg(not(akt_shuttle))]
    #[inline]
    pub(super) fn recycle_timer(&mut self, cx: &Context<'_>) {
        if let Some(limit) = self.limit() {
            limit.recycle(cx);
        }
    }

    fn extras(&mut self) -> &mut AskExtras {
        self.extras.get_or_insert_with(|| {
            Box::new(AskExtras {
                sending: Sending::Done,
                reentrant: false,
                limit: None,
                budget: None,
                slot: None,
                logged: None,
            })
        })
    }

    /// Sets the timeout, unless an earlier one is set.
    fn ends_after(&mut self, left: Duration) {
        let end = time::later(time::now(), left);
        let extras = self.extras();
        if extras.limit.as_mut().is_none_or(|before| end < before.at()) {
            extras.limit = Some(Deadline::new(end));
        }
    }

    #[inline(never)]
    fn set_default_timeout(&mut self, default: DefaultTimeout) {
        self.extras().limit = Some(Deadline::after(default.limit).on_runtime(default.runtime));
    }

    /// Gives the ask a budget that ends at the earliest of its deadlines.
    #[inline(never)]
    fn set_budget(&mut self, own_deadline: Option<Instant>) {
        let limit = self.limit().map(Deadline::at);
        let context = MessageContext::current();
        let inherited = context.as_ref().and_then(MessageContext::deadline);
        let deadlines = [own_deadline, limit, inherited];
        if let Some(deadline) = deadlines.into_iter().flatten().min() {
            self.extras().budget = Some(TimeBudget::until(deadline).in_context(context.as_ref()));
        }
    }

    #[cold]
    fn inherit_context(&mut self) {
        #[cfg(feature = "http")]
        {
            let logged = self.extras.as_mut().and_then(|it| it.logged.take());
            if let Some(logged) = WatchedAsk::with_request_key(logged) {
                self.keep_logged(logged);
            }
        }
        if let Some(deadline) = MessageContext::current().and_then(|context| context.deadline()) {
            self.ends_after(deadline.saturating_duration_since(time::now()));
        }
    }

    /// Defers an ask from a durable step until it is polled and the earlier steps are committed. If
    /// the handler pipes it, it is not polled until the running step is committed too.
    #[cold]
    fn gate(&mut self, send: DeferredSend, target: u64, reentrant: bool) {
        self.inherit_context();
        let mut delivery = deliver_after(Ticket::previous(), send);
        if let Some(step) = Ticket::current().filter(|step| step.gate.has_told(target)) {
            delivery = Box::pin(async move {
                if step.running().is_some_and(|it| it.step == step.step) {
                    return Err(AskFault::Refused(OVERTAKES_TELL.into()));
                }
                delivery.await
            });
        }
        let extras = self.extras();
        extras.sending = Sending::Gated(delivery);
        extras.reentrant = reentrant;
    }

    /// The ask was made in a handler, or in the scope of a context.
    #[inline]
    fn made_inside<P: Protocol>(&mut self, target: &ActorRef<P>, reentrant: bool) {
        if is_set() {
            self.inherit_context();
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

    /// Skips deadlock detection for one turn of a callee that is about to reply, because adding an
    /// edge costs more than the rest of the ask. If there is no reply after that turn, the caller is
    /// polled again and adds the edge then. That also happens if the callee blocks on an ask, or on
    /// another actor's start or stop.
    #[inline]
    pub(super) fn postpone_edge(&mut self, cx: &Context<'_>) -> bool {
        std::mem::take(&mut self.runs_next)
            && current::poller(cx.waker()) == Poller::Actor
            && dispatch::wake_after_next_turn(cx.waker())
    }

    /// Removes the wait-for edge on completion, because the future may be retained.
    #[inline]
    pub(super) fn forget(&mut self) {
        self.waiter = None;
        self.extras = None;
    }

    #[inline(never)]
    fn sent_to_slot(&mut self, slot: Arc<dyn Activations>, reentrant: bool) {
        let extras = self.extras();
        extras.slot = Some(slot);
        extras.reentrant = reentrant;
    }

    #[inline]
    pub(super) fn take_callee(&mut self) -> Option<Callee> {
        match self.target.take() {
            Some(actor) => Some(Callee::Actor(actor)),
            None => Some(Callee::Slot(self.extras.as_mut()?.slot.take()?)),
        }
    }

    #[inline]
    pub(super) fn poll_sending(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), AskFault>> {
        let Some(AskExtras {
            sending,
            slot,
            budget,
            logged,
            ..
        }) = self.extras.as_deref_mut()
        else {
            return Poll::Ready(Ok(()));
        };
        if let Some(logged) = logged {
            logged.begin();
        }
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

/// Rarely used fields of an ask.
pub(super) struct AskExtras {
    sending: Sending,
    /// Whether an actor handles the message also while it waits for an exclusive request.
    reentrant: bool,
    /// Fires at the context's deadline or the method's timeout.
    limit: Option<Deadline>,
    /// Set for an ask to a durable grain that has a deadline of any kind.
    budget: Option<TimeBudget>,
    /// Replaces `AskState::target` for an actor that can be reactivated.
    slot: Option<Arc<dyn Activations>>,
    logged: Option<WatchedAsk>,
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

fn deliver_after(step: Option<Ticket>, mut send: DeferredSend) -> Delivery {
    let barrier = step.map(Ticket::barrier);
    keep_caller(Box::pin(async move {
        Ticket::check_wait()?;
        if let Some(barrier) = barrier {
            barrier.await?;
        }
        Ok(ungated(send.0.send()).await?)
    }))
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

#[inline(never)]
fn deliver_within<P: Protocol + Send>(
    budget: TimeBudget,
    target: &ActorRef<P>,
    message: P,
) -> Result<(), Unsent<P>> {
    TimeBudget::scope(Some(budget), || target.deliver(message))
}
