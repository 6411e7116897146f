//! Delivers type-erased messages: signals, remote calls, messages with a context, observed and
//! deferred messages. `raw` handles ordinary messages straight from the mailbox.
//!
//! The turn calls into this module only when no future is parked. A handler may park one, so the
//! code that follows it must check before it uses the state or the context. A callback cannot.
//!
//! The turn owns the message, which is no longer in mailbox memory. If the handler panics, dropping
//! the message fails the ask, unwinding ends the borrows, and `Turn::panicked` drops any future
//! that was parked before the panic.

use super::Parts;
use super::authorize::Authorization;
use super::message::AnyMessage;
use super::turn::Turn;
use crate::actor::call::message_context::{MessageContext, Scope};
use crate::actor::call::requester::{Requester, Verdict};
use crate::actor::cell::backlog::{Deferred, Origin, Position};
use crate::actor::cell::log;
use crate::actor::dead_letter::{DeadLetter, DeadLetterReason};
use crate::actor::error::{AskFault, SendFault};
use crate::actor::message::Signal;
use crate::actor::options::HandlerOptions;
use crate::actor::remoting::codec::decode_into;
use crate::actor::reply::{refused, unhandled};

impl Turn<'_> {
    /// Handles a message that cannot take the fast path.
    #[inline(never)]
    pub(super) fn deliver_dequeued(&mut self, message: &mut dyn AnyMessage, permit: Option<u64>) {
        if message.signal().is_some() {
            self.handle_signal(message, Origin::default());
        } else {
            self.deliver(message, Origin::mailbox(permit));
        }
    }

    /// Handles the signal of a termination, a timer or a stream.
    fn handle_signal(&mut self, message: &mut dyn AnyMessage, origin: Origin) {
        let Some(signal) = message.signal() else {
            return;
        };
        let timer = match signal {
            Signal::Timer(number) | Signal::Stream(number) => Some(*number),
            Signal::Terminated(_) => None,
        };
        if self.vtable().has_options && self.must_defer_signal(timer, origin) {
            let kept = self.assign_position(message.boxed(), origin);
            return self.defer_signal(kept);
        }
        if let Some(number) = timer {
            return self.timer_fired(number);
        }
        if self.claim.ctx().admits(signal) {
            self.dispatch(message);
        }
    }

    /// Delivers a deferred message, unless it is a tick of a canceled timer.
    pub(super) fn deliver_deferred(&mut self, kept: Deferred) {
        let Deferred {
            mut message,
            mut origin,
        } = kept;
        if origin.position.is_provisional() {
            origin.position = match message.signal() {
                Some(_) => Position::NEW,
                None => Position::from_id(self.extras().next_id()),
            };
        }
        if message.signal().is_some() {
            self.handle_signal(&mut *message, origin);
        } else if origin.timer != 0 && !self.is_timer_set(origin.timer) {
            message.discard();
        } else {
            self.deliver(&mut *message, origin);
        }
    }

    /// Handles a message, or defers or rejects it.
    fn deliver(&mut self, message: &mut dyn AnyMessage, origin: Origin) {
        if self.engine().is_observed && self.match_refused(message) {
            self.release_permit(origin.permit);
            // Its caller already has the error.
            return message.discard();
        }
        if self.intercept(message, origin) {
            return;
        }
        let (context, is_special) = match message.take_inbound() {
            Some(call) => {
                let Some(call) = self.intercept_call(call, origin) else {
                    return;
                };
                let context = call.context();
                message.set_inbound(call);
                (context, true)
            }
            None => {
                let context = message.take_context().map(|context| *context);
                let has_context = context.is_some();
                (context, has_context)
            }
        };
        let requester = context.as_ref().and_then(|it| it.requester().cloned());
        if let Some(requester) = &requester
            && self.judge(&**requester) != Verdict::Run
        {
            return self.refuse_overloaded(message, &origin);
        }
        let mut context = context.and_then(MessageContext::without_budget);
        if is_special || self.vtable().checks_caller {
            context = self.with_origin(message, context);
        }
        if let Some(context) = context {
            if context.has_expired() {
                return self.expired(message, &origin);
            }
            self.keep_context(context, message);
        }
        if self.vtable().has_options {
            let Some(options) = self.options_of(message) else {
                self.release_permit(origin.permit);
                return self.drop_context();
            };
            if !self.admits(options, origin.position) || self.is_late(options, origin.position) {
                if let Some(mut context) = self.extras().context.take() {
                    if let Some(requester) = requester {
                        context = context.with_requester(requester);
                    }
                    message.set_context(Box::new(context));
                }
                self.drop_context();
                return self.defer_message(message.boxed(), options, origin);
            }
        }
        self.release_permit(origin.permit);
        if origin.timer != 0 {
            self.tick_begins(origin.timer);
        }
        let scope = self.scope();
        let is_only_caller = scope.is_none() && self.engine().has_context;
        self.dispatch(message);
        drop(scope);
        if !self.claim.is_parked() {
            self.drop_context();
            // Every call from a client has a caller, which must not enlarge idle actors.
            if is_only_caller && self.claim.is_queue_empty() {
                self.free_unused_extras();
            }
        }
    }

    fn keep_context(&mut self, context: MessageContext, message: &dyn AnyMessage) {
        if context.is_of_tick() {
            self.base().note_marked_message(message.is_ask());
        }
        self.extras().context = Some(context);
        self.engine().has_context = true;
    }

    fn judge(&self, requester: &dyn Requester) -> Verdict {
        let Some(owner) = self.base().owner() else {
            return Verdict::Run;
        };
        let verdict = owner.judge(requester, self.base());
        if verdict == Verdict::Shed {
            owner.note_shed();
        }
        verdict
    }

    /// Returns the handler's options. That requires decoding a remote call, which may fail.
    fn options_of(&mut self, message: &mut dyn AnyMessage) -> Option<HandlerOptions> {
        match message.take_inbound() {
            Some(call) if let Some(options) = self.intercept_options(&call) => {
                message.set_inbound(call);
                Some(options)
            }
            Some(call) => decode_into(message, *call, self.base()).then(|| message.options()),
            None => Some(message.options()),
        }
    }

    /// Sets the context of the message that is handled, if it carries one.
    #[inline]
    pub(super) fn scope(&mut self) -> Option<Scope> {
        if !self.engine().has_context {
            return None;
        }
        self.enter_context()
    }

    #[inline(never)]
    fn enter_context(&mut self) -> Option<Scope> {
        let context = self
            .extras_if_any()
            .and_then(|extras| extras.context.clone());
        if context.as_ref().is_some_and(MessageContext::is_only_caller) {
            return None;
        }
        Some(Scope::enter(context.map(MessageContext::for_handler)))
    }

    /// Dead-letters a message whose deadline has passed.
    #[cold]
    fn expired(&mut self, message: &mut dyn AnyMessage, origin: &Origin) {
        self.release_permit(origin.permit);
        let method = message.method();
        refused(AskFault::Timeout, || message.clear());
        let base = self.base();
        let letter = DeadLetter::new(base.path(), base.uid, method, DeadLetterReason::Expired);
        base.services().dead_letter(letter);
    }

    /// Only asks are refused, so there is a caller to tell and no dead letter.
    #[cold]
    pub(super) fn refuse_overloaded(&mut self, message: &mut dyn AnyMessage, origin: &Origin) {
        self.release_permit(origin.permit);
        self.after_overload();
        drop(message.take_context());
        let fault = SendFault::Overloaded.into();
        match message.take_inbound() {
            Some(call) => call.refuse(fault),
            None => drop(refused(fault, || message.clear())),
        }
    }

    /// Clears the current message's context.
    pub(super) fn drop_context(&mut self) {
        if std::mem::take(&mut self.engine().has_context) {
            self.extras().context = None;
        }
    }

    /// Passes a message to its handler.
    fn dispatch(&mut self, message: &mut dyn AnyMessage) {
        let authorization = match self.vtable().call_hook {
            Some(_) => self.authorize(message),
            None => Authorization::Granted,
        };
        if authorization == Authorization::Refused {
            return;
        }
        self.around_handler(message, authorization);
    }

    pub(super) fn run_handler(&mut self, message: &mut dyn AnyMessage) {
        self.begin_message();
        let vtable = self.vtable();
        let engine = self.engine();
        let mut running = None;
        // A message with a context may belong to a trace.
        if engine.is_observed || (cfg!(feature = "opentelemetry") && engine.has_context) {
            // The method and arguments of a remote call are not known until it is decoded.
            if vtable.remote
                && let Some(call) = message.take_inbound()
                && !decode_into(message, *call, self.base())
            {
                return;
            }
            running = self.around_observation(message, Self::observe);
        }
        if !self.claim.dispatch(message) {
            drop(running);
            return self.without_state(message);
        }
        if let Some(running) = running {
            self.polled_first(running);
        }
    }

    /// Dead-letters a message for an actor without state. This is a fallback: no messages should be
    /// handled in such a phase.
    #[cold]
    fn without_state(&self, message: &mut dyn AnyMessage) {
        let base = self.base();
        log::error(
            &base.log_path(),
            None,
            "message dropped: the actor has no state while it restarts",
        );
        let reason = DeadLetterReason::LeftInMailbox;
        let letter = DeadLetter::new(base.path(), base.uid, message.method(), reason);
        unhandled(|| message.clear());
        base.services().dead_letter(letter);
    }

    /// Runs a callback in the actor.
    pub(super) fn run_callback(&mut self, run: impl FnOnce(Parts<'_>)) {
        self.around_callback(|turn| {
            if let Some(parts) = turn.claim.parts() {
                run(parts);
            }
        });
    }
}
