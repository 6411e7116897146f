//! Delivers owned messages: signals, remote calls, messages with a context and deferred messages.
//! `turn.rs` handles ordinary messages straight from the mailbox, without an extra move.
//!
//! # Soundness
//!
//! The turn calls into this module only when no future is parked, so the state and context are free
//! and each step borrows them afresh. [`Turn::dispatch`] passes both to the handler along with the
//! slot for its future. A parked future keeps the borrows, and the code that follows touches
//! neither. A callback ([`Turn::call`]) gets no slot, so its borrows end when it returns.
//!
//! The turn owns the message, which is no longer in mailbox memory. If the handler panics, dropping
//! the message fails the ask, unwinding ends the borrows, and `Turn::panicked` drops any future
//! that was parked before the panic.

use std::sync::atomic::Ordering::Relaxed;

use super::future::Slot;
use super::turn::Turn;
use super::waker::waker;
use super::{Activity, Body};
use crate::actor::call::message_context::{MessageContext, Scope};
use crate::actor::cell::deadlock::refused::drop_refused;
use crate::actor::cell::log;
use crate::actor::cell::pending::deferred::{Deferred, Origin};
use crate::actor::context::Ctx;
use crate::actor::dead_letter::{DeadLetter, DeadLetterReason};
use crate::actor::durable::{Access, ENVELOPE, is_durable};
use crate::actor::error::AskFault;
use crate::actor::message::Signal;
use crate::actor::remoting::codec::{Remoting, decode_inbound};
use crate::actor::reply::{refused, unhandled};
use crate::actor::traits::{Actor, Protocol};
use crate::base::panic::contain;

#[allow(unsafe_code)]
impl<A: Actor> Turn<A> {
    /// Handles a message that is not a plain local call.
    #[inline(never)]
    pub(super) fn special(&mut self, message: A::Protocol, room: Option<u64>) {
        if message.signal().is_some() {
            self.tell(message, Origin::default());
        } else {
            self.deliver(message, Origin::mailbox(room));
        }
    }

    /// Handles a termination or timer signal.
    fn tell(&mut self, message: A::Protocol, origin: Origin) {
        let Some(signal) = message.signal() else {
            return;
        };
        let timer = match signal {
            Signal::Timer(number) => Some(*number),
            Signal::Terminated(_) => None,
        };
        if A::Protocol::MANNERS && self.tells_later(timer, origin) {
            let kept = self.keep(message, origin);
            return self.put_behind(kept);
        }
        if let Some(number) = timer {
            return self.timer_rang(number);
        }
        // SAFETY: no future is parked, and nothing else borrows the context.
        if unsafe { &mut (*self.body()).ctx }.admits(signal) {
            self.dispatch(message);
        }
    }

    /// Delivers a deferred message, unless it is a tick of a canceled timer.
    pub(super) fn deliver_kept(&mut self, kept: Deferred<A::Protocol>) {
        let Deferred { message, origin } = kept;
        if message.signal().is_some() {
            return self.tell(message, origin);
        }
        if origin.timer != 0 && !self.still_rings(origin.timer) {
            // User destructors may panic.
            contain(|| drop(message));
            return;
        }
        self.deliver(message, origin);
    }

    /// Handles an owned message, or defers or rejects it.
    pub(super) fn deliver(&mut self, message: A::Protocol, origin: Origin) {
        if self.engine().observed && self.is_refused(&message) {
            self.give_room(origin.room);
            return drop_refused(message);
        }
        let mut message = match message.uncarry().or_else(remote_context) {
            Ok((message, context)) if context.has_expired() => {
                return self.expired(message, &origin);
            }
            Ok((message, context)) => {
                self.rare().context = Some(*context);
                self.engine().carries = true;
                message
            }
            Err(message) => message,
        };
        if A::Protocol::MANNERS {
            // A remote call must be decoded before its handler options are known.
            let mut options = None;
            message = match message.into_inbound() {
                Ok(call) if const { is_durable::<A>() } && call.method == ENVELOPE => {
                    options = Some(self.envelope_options(&call));
                    A::Protocol::from_inbound(call)
                }
                Ok(call) => {
                    // SAFETY: no future is parked; the borrow ends before the decoded message is
                    // handled.
                    let ctx = unsafe { &mut (*self.body()).ctx };
                    let Some(decoded) = decode_inbound::<A>(*call, ctx) else {
                        self.give_room(origin.room);
                        return self.drop_context();
                    };
                    decoded
                }
                Err(message) => message,
            };
            let manner = match options {
                Some(options) => options,
                None => message.manner(),
            };
            if !self.admits(manner, origin.place) || self.is_late(manner, origin.place) {
                if let Some(context) = self.rare().context.take() {
                    message = message.carry(Box::new(context));
                }
                self.drop_context();
                self.put_aside(message, manner, origin);
                return;
            }
        }
        self.give_room(origin.room);
        if origin.timer != 0 {
            self.tick_begins(origin.timer);
        }
        let scope = self.scope();
        self.dispatch(message);
        drop(scope);
        if self.pending().is_none() {
            self.drop_context();
        }
    }

    /// Sets the context of the message that is handled, if it carries one.
    pub(super) fn scope(&mut self) -> Option<Scope> {
        if !self.engine().carries {
            return None;
        }
        let context = self.rare_if_any().and_then(|rare| rare.context.clone());
        Some(Scope::enter(context.map(MessageContext::handed_on)))
    }

    /// Dead-letters a message whose deadline has passed.
    #[cold]
    fn expired(&mut self, message: A::Protocol, origin: &Origin) {
        self.give_room(origin.room);
        let method = message.method();
        refused(AskFault::Timeout, || drop(message));
        let base = self.base();
        let letter = DeadLetter::new(base.path(), base.uid, method, DeadLetterReason::Expired);
        base.services().dead_letter(letter);
    }

    /// Clears the current message's context.
    pub(super) fn drop_context(&mut self) {
        if std::mem::take(&mut self.engine().carries) {
            self.rare().context = None;
        }
    }

    /// Passes a message to its handler.
    fn dispatch(&mut self, message: A::Protocol) {
        if const { is_durable::<A>() } {
            let Some(message) = self.admit(message) else {
                let base = self.base();
                return base.processed.store(base.processed() + 1, Relaxed);
            };
            let _gated = self.enter_step();
            self.run_handler(message);
            if self.pending().is_none() {
                drop(self.end_step(Ok(())));
            }
        } else {
            self.run_handler(message);
        }
    }

    /// Decodes a remote call as the actor would, so that its method and arguments are known.
    fn decoded(&mut self, message: A::Protocol) -> Option<A::Protocol> {
        let mut decoded = None;
        match message.into_inbound() {
            Ok(call) => self.with_state(|_, ctx| decoded = decode_inbound(*call, ctx)),
            Err(message) => decoded = Some(message),
        }
        decoded
    }

    fn run_handler(&mut self, mut message: A::Protocol) {
        let engine = self.engine();
        engine.activity = Activity::Message;
        let mut running = None;
        // A message with a context may belong to a trace.
        if engine.observed || (cfg!(feature = "opentelemetry") && engine.carries) {
            if const { <A::Remoting as Remoting>::REMOTE && !is_durable::<A>() } {
                let Some(decoded) = self.decoded(message) else {
                    let base = self.base();
                    return base.processed.store(base.processed() + 1, Relaxed);
                };
                message = decoded;
            }
            running = self.observe(&message);
            if const { is_durable::<A>() } {
                self.trace_step(running.as_ref());
            }
        }
        let base = self.base();
        base.processed.store(base.processed() + 1, Relaxed);
        let waker = waker(self.base_ptr());
        // SAFETY: no future is parked, and the last reference to the engine has ended: the whole
        // body is free until the handler has it. The context reaches the engine by itself, so
        // `engine` is not used after the state was looked up.
        let Body {
            state,
            ctx,
            pending: place,
            engine,
            ..
        } = unsafe { &mut *self.body() };
        // SAFETY: the flag belongs to this cell.
        let Some(actor) = (unsafe { state.get(&engine.present) }) else {
            drop(running);
            return self.without_state(message);
        };
        let step = actor.dispatch(message, ctx, Slot::new(place, &waker));
        drop(step);
        if let Some(running) = running {
            self.polled_first(running);
        }
    }

    /// Dead-letters a message for an actor without state. This is a fallback: no messages should be
    /// handled in such a phase.
    #[cold]
    #[inline(never)]
    pub(super) fn without_state(&self, message: A::Protocol) {
        let base = self.base();
        log::error(
            &base.path(),
            None,
            "message dropped: the actor has no state while it restarts",
        );
        let reason = DeadLetterReason::LeftInMailbox;
        let letter = DeadLetter::new(base.path(), base.uid, message.method(), reason);
        unhandled(|| drop(message));
        base.services().dead_letter(letter);
    }

    /// Runs a callback in the actor.
    pub(super) fn call(&mut self, run: impl FnOnce(&mut A, &mut Ctx<A>)) {
        if const { is_durable::<A>() } {
            self.begin_step(Access::Write);
            let _gated = self.enter_step();
            self.with_state(run);
            drop(self.end_step(Ok(())));
        } else {
            self.with_state(run);
        }
    }

    /// Borrows the state and the context. No future may be parked.
    pub(super) fn with_state(&mut self, run: impl FnOnce(&mut A, &mut Ctx<A>)) {
        assert!(self.pending().is_none(), "invariant: no future is parked");
        // SAFETY: as in `dispatch`.
        let Body {
            state, ctx, engine, ..
        } = unsafe { &mut *self.body() };
        // SAFETY: the flag belongs to this cell.
        if let Some(actor) = unsafe { state.get(&engine.present) } {
            run(actor, ctx);
        }
    }
}

/// Like [`Protocol::uncarry`], for the context of a call from another node.
fn remote_context<P: Protocol>(message: P) -> Result<(P, Box<MessageContext>), P> {
    let call = message.into_inbound()?;
    match call.context() {
        Some(context) => Ok((P::from_inbound(call), Box::new(context))),
        None => Err(P::from_inbound(call)),
    }
}
