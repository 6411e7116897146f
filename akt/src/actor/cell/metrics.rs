//! What others can read of an actor while it goes on.
//!
//! What is measured of single messages, and told of them: handling times, and spans.
//!
//! An actor that is observed has its `attention` set for ever; so it takes its messages here, one look each, and all
//! others take theirs where they always do. For a while it is also one that looks for [refused](crate::actor::cell::deadlock::refused) messages.
//!
//! # Soundness
//!
//! A message is shown to the span while it lies in the mailbox, and is moved out after that. In between runs a user's code, which
//! writes the arguments as text. It may send to this actor, which only adds to the lane. What would free the memory under the message
//! is to pop, to settle or to close, and that is this turn's alone: it does nothing of it before [`Turn::handle`] has taken the
//! message. If that code panics, the panic is caught here, and the message is handled all the same; one that got past would leak the
//! message, and not drop it twice.
//!
//! # Soundness
//!
//! Readers are on any thread, with a count of the cell, while the owner writes the body. So nothing here looks at the body: the owner
//! leaves its numbers in atomics. The length of the lane is computed from the gate's word and the consumer's position,
//! without following the address in the word, whose block may be freed meanwhile. The numbers may not fit each other, and no memory
//! access depends on them: the state of behaviour is looked up with a check.

use std::ptr::NonNull;
use std::sync::atomic::Ordering::Relaxed;

use tracing::Span;

use super::{Base, Head};
use crate::actor::cell::deadlock::refused::drop_refused;
use crate::actor::cell::log;
use crate::actor::cell::turn::{Attend, Exit, Turn};
use crate::actor::macro_support::debug_probe::Shown;
use crate::actor::metrics::{ActorStats, MetricsLevel};
use crate::actor::options::BehaviorState;
use crate::actor::traits::{Actor, Protocol};
use crate::base::panic::{catch, discard};
use crate::base::time::{self, Instant};

/// How many messages wait in the mailbox.
///
/// # Safety
/// `base` is the start of a live `Cell<A>`.
#[allow(unsafe_code)]
pub(super) unsafe fn waiting<A: Actor>(base: NonNull<Base>) -> usize {
    // SAFETY: as the caller promises; the head is shared, whoever owns the actor.
    let head = unsafe { base.cast::<Head<A::Protocol>>().as_ref() };
    let bound = head.base.bound.as_ref();
    match bound.and_then(|bound| bound.side::<A::Protocol>()) {
        Some(side) => side.len(),
        None => head.lane.len(&head.base.gate),
    }
}

/// The name of a state of behaviour.
pub(super) fn state_name<A: Actor>(state: u8) -> &'static str {
    let state = A::State::ALL.get(usize::from(state));
    state.map_or("", |state| state.name())
}

impl Base {
    /// Notes the state of behaviour, for those who ask.
    pub(super) fn set_state(&self, state: u8) {
        self.state.store(state, Relaxed);
    }

    /// Notes how many messages the actor keeps back, for those who ask.
    pub(super) fn set_stashed(&self, messages: usize) {
        if messages > 0 {
            let messages = u32::try_from(messages).unwrap_or(u32::MAX);
            self.cold.made().stashed.store(messages, Relaxed);
        } else if let Some(cold) = self.cold.get() {
            cold.stashed.store(0, Relaxed);
        }
    }

    /// Notes how many messages wait inside of the actor to be handled, for those who ask.
    pub(super) fn set_inside(&self, messages: usize) {
        if messages > 0 {
            let messages = u32::try_from(messages).unwrap_or(u32::MAX);
            self.cold.made().inside.store(messages, Relaxed);
        } else if let Some(cold) = self.cold.get() {
            cold.inside.store(0, Relaxed);
        }
    }

    /// How many messages wait in the mailbox, with those that were taken out of it and have to wait inside.
    ///
    /// # Safety
    /// `base` is the start of a live cell.
    #[allow(unsafe_code)]
    pub(crate) unsafe fn mailbox_len(base: NonNull<Self>) -> usize {
        // SAFETY: as the caller promises.
        let shared = unsafe { base.as_ref() };
        let inside = shared
            .cold
            .get()
            .map_or(0, |cold| cold.inside.load(Relaxed));
        // SAFETY: the vtable is the one that the cell was made with, for its type.
        let waiting = unsafe { (shared.vtable().waiting)(base) };
        waiting + usize::try_from(inside).unwrap_or(usize::MAX)
    }

    /// The numbers of the actor.
    ///
    /// # Safety
    /// `base` is the start of a live cell.
    #[allow(unsafe_code)]
    pub(crate) unsafe fn stats(base: NonNull<Self>) -> ActorStats {
        // SAFETY: as the caller promises.
        let shared = unsafe { base.as_ref() };
        let vtable = shared.vtable();
        let cold = shared.cold.get();
        let now = time::now();
        let born = cold.and_then(|cold| cold.born);
        ActorStats {
            processed: shared.processed(),
            restarts: shared.restarts(),
            failures: shared.failures(),
            // SAFETY: as the caller promises.
            mailbox: unsafe { Self::mailbox_len(base) },
            stashed: cold.map_or(0, |cold| {
                usize::try_from(cold.stashed.load(Relaxed)).unwrap_or(usize::MAX)
            }),
            children: shared.child_count(),
            state: (vtable.state_name)(shared.state.load(Relaxed)),
            suspended: shared.is_suspended(),
            uptime: born.map(|born| born.until(now)),
            timing: shared.clocked().map(|clocked| Box::new(clocked.read(now))),
        }
    }
}

/// What is observed of an actor's messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Observation {
    pub(crate) metrics: MetricsLevel,
    pub(crate) spans: bool,
}

impl Observation {
    /// Whether messages have to be looked at one by one.
    pub(crate) fn is_needed(self) -> bool {
        self.spans || self.metrics == MetricsLevel::Timing
    }
}

/// Observes the messages of one actor.
pub(super) struct Observer {
    what: Observation,
    /// How many messages are not to be handled, and were not met yet.
    pub(super) refused: u32,
    /// When the message was taken that is handled now.
    start: Option<Instant>,
    span: Span,
}

impl Observer {
    pub(super) fn new(what: Observation) -> Box<Self> {
        Box::new(Self {
            what,
            refused: 0,
            start: None,
            span: Span::none(),
        })
    }

    /// Whether there is nothing that single messages are looked at for.
    pub(super) fn is_idle(&self) -> bool {
        self.refused == 0 && !self.what.is_needed()
    }
}

#[allow(unsafe_code)]
impl<A: Actor> Turn<A> {
    /// Handles the next message of the mailbox, and observes it.
    pub(super) fn observe_next(&mut self) -> Attend {
        if self.budget == 0 {
            self.give_back();
            return Attend::Exit(Exit::Again);
        }
        // SAFETY: this turn owns the actor.
        let Some(message) = (unsafe { self.head().lane.pop() }) else {
            self.forget_refused();
            return match self.empty() {
                Some(exit) => Attend::Exit(exit),
                None => Attend::Phase,
            };
        };
        self.budget -= 1;
        self.busy = 0;
        // SAFETY: popped just now, by the owner; the reference is gone before the message is taken.
        let peeked = unsafe { message.peek() };
        if self.is_refused(peeked) {
            self.took_one();
            // SAFETY: nothing was done with the lane since the pop, but by others, who can only push.
            drop_refused(unsafe { message.take() });
            return Attend::Again;
        }
        // What is special is observed where it is taken apart.
        let method = (!peeked.is_special()).then(|| peeked.method());
        let before = self.base().processed();
        let entered = method.and_then(|_| self.observe(peeked));
        // SAFETY: this turn has done nothing with the lane since the pop; others can only push.
        unsafe { self.handle(message) };
        drop(entered);
        if self.pending().is_some() {
            return Attend::Phase;
        }
        if method.is_some() && self.base().processed() > before {
            self.observed();
        } else {
            self.forget_observed();
        }
        if A::Protocol::MANNERS && self.wants_thread {
            return Attend::Exit(self.want_thread());
        }
        if self.until.is_some_and(|until| time::cpu_now() >= until) {
            // The turn was long enough; the rest of its budget is gone.
            self.budget = 0;
        }
        Attend::Again
    }

    /// A message is about to be handled.
    pub(super) fn observe(&mut self, message: &A::Protocol) -> Option<tracing::span::EnteredSpan> {
        if !self.engine().observed {
            return None;
        }
        let observer = self.rare_if_any()?.observer.as_mut()?;
        let what = observer.what;
        observer.start = (what.metrics == MetricsLevel::Timing).then(time::now);
        if !what.spans {
            return None;
        }
        // What shows an argument is a user's. If it panics the message is handled all the same, without a span.
        match catch(|| self.span_of(message)) {
            Ok(span) => {
                self.rare_if_any()?.observer.as_mut()?.span = span.clone();
                Some(span.entered())
            }
            Err(payload) => {
                discard(payload);
                None
            }
        }
    }

    fn span_of(&self, message: &A::Protocol) -> Span {
        log::message_span(self.base(), message.method(), &Shown(message))
    }

    /// Enters the span of the message whose handler is polled.
    pub(super) fn observe_poll(&mut self) -> Option<tracing::span::EnteredSpan> {
        if !self.engine().observed {
            return None;
        }
        let observer = self.rare_if_any()?.observer.as_ref()?;
        Some(observer.span.clone().entered())
    }

    /// The message is handled.
    pub(super) fn observed(&mut self) {
        let Some(observer) = self.rare_if_any().and_then(|rare| rare.observer.as_mut()) else {
            return;
        };
        observer.span = Span::none();
        let start = observer.start.take();
        if let (Some(start), Some(clocked)) = (start, self.base().clocked()) {
            clocked.note(start, time::now());
        }
    }

    /// The message is not handled, or its handler was dropped.
    pub(super) fn forget_observed(&mut self) {
        if let Some(observer) = self.rare_if_any().and_then(|rare| rare.observer.as_mut()) {
            observer.span = Span::none();
            observer.start = None;
        }
    }
}
