//! Actor statistics, handler timing and message spans.
//!
//! An observed actor inspects each message before its handler runs. Most are only counted, and stay
//! on the fast path. An actor is also observed while it searches for
//! [refused](crate::actor::cell::deadlock::refused) messages.
//!
//! Other threads read statistics from atomics that the owner of the turn publishes, so the values
//! may be mutually inconsistent.

use std::sync::atomic::Ordering::Relaxed;

use super::Base;
use super::message::AnyMessage;
use crate::actor::cell::observation::{Handling, InSpan, Running};
use crate::actor::cell::services::HomeServices;
use crate::actor::cell::turn::Turn;
use crate::actor::meter::{Counter, Measure};
use crate::actor::metrics::{ActorStats, MetricsLevel};
use crate::actor::refs::any::Counted;
use crate::base::time;

impl Base {
    /// Publishes the behavior state for statistics.
    pub(super) fn set_state(&self, state: u8) {
        self.state.store(state, Relaxed);
    }

    /// Publishes the number of stashed messages.
    pub(super) fn set_stashed(&self, messages: usize) {
        if messages > 0 {
            let messages = u32::try_from(messages).unwrap_or(u32::MAX);
            self.shared_extras.made().stashed.store(messages, Relaxed);
        } else if let Some(shared_extras) = self.shared_extras.get() {
            shared_extras.stashed.store(0, Relaxed);
        }
    }

    pub(crate) fn stashed(&self) -> usize {
        self.shared_extras.get().map_or(0, |shared_extras| {
            usize::try_from(shared_extras.stashed.load(Relaxed)).unwrap_or(usize::MAX)
        })
    }

    /// Counts an event for the actor's kind, if metrics are on.
    #[cold]
    pub(super) fn count(&self, measure: Measure) {
        if let (Some(meter), _) = self.services().instruments() {
            meter.count(measure, (self.vtable().name)().text, 1);
        }
    }

    /// Counts a call in which a handler returned `Err` or panicked, if metrics are on.
    pub(crate) fn count_handler_error(&self, method: &'static str) {
        if let (Some(meter), _) = self.services().instruments() {
            let vtable = self.vtable();
            let kind_id = std::ptr::from_ref(vtable).addr();
            meter.count_error(kind_id, || (vtable.name)().text, method);
        }
    }

    /// Returns `true` if metrics or spans need every message of this actor.
    pub(super) fn is_instrumented(&self) -> bool {
        HomeServices::observing(self.home()).1.inspects || self.clocked().is_some()
    }

    /// Publishes the number of deferred messages.
    pub(super) fn set_inside(&self, messages: usize) {
        if messages > 0 {
            let messages = u32::try_from(messages).unwrap_or(u32::MAX);
            self.shared_extras.made().inside.store(messages, Relaxed);
        } else if let Some(shared_extras) = self.shared_extras.get() {
            shared_extras.inside.store(0, Relaxed);
        }
    }
}

impl Counted {
    /// Returns the number of queued messages, including deferred ones.
    pub(crate) fn mailbox_len(&self) -> usize {
        let shared = self.base();
        let inside = shared
            .shared_extras
            .get()
            .map_or(0, |shared_extras| shared_extras.inside.load(Relaxed));
        let waiting = match shared.bound.as_ref().and_then(|bound| bound.side()) {
            Some(side) => side.len(),
            None => self.queue_len(),
        };
        waiting + usize::try_from(inside).unwrap_or(usize::MAX)
    }

    /// Returns the actor's statistics.
    pub(crate) fn stats(&self) -> ActorStats {
        let shared = self.base();
        let vtable = shared.vtable();
        let shared_extras = shared.shared_extras.get();
        let now = time::now();
        let spawned_at = shared_extras.and_then(|shared_extras| shared_extras.spawned_at);
        ActorStats {
            processed: shared.processed(),
            restarts: shared.restarts(),
            failures: shared.failures(),
            mailbox: self.mailbox_len(),
            stashed: shared.stashed(),
            children: shared.child_count(),
            state: (vtable.state_name)(shared.state.load(Relaxed)),
            suspended: shared.is_suspended(),
            uptime: spawned_at.map(|spawned_at| spawned_at.until(now)),
            timing: shared.clocked().map(|clocked| Box::new(clocked.read(now))),
        }
    }
}

/// Per-message instrumentation settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Observation {
    pub(crate) metrics: MetricsLevel,
    /// Whether the system has metrics or message spans.
    pub(crate) inspects: bool,
}

impl Observation {
    /// Returns `true` if each message must be inspected.
    pub(crate) fn is_needed(self) -> bool {
        self.inspects || self.metrics == MetricsLevel::Timing
    }
}

/// What an observed actor must remember between turns. It is freed as soon as it is idle.
#[derive(Default)]
pub(super) struct Observer {
    /// The number of refused messages not found yet.
    pub(super) refused: u32,
    /// The handler call whose future is pending.
    pending: Option<Box<Handling>>,
    /// Whether the actor's extras were allocated only for `pending`.
    owns_extras: bool,
    #[cfg(feature = "cluster")]
    pub(super) subscribed: Option<super::hosted::subscribers::Subscribed>,
}

impl Observer {
    pub(super) fn is_idle(&self) -> bool {
        #[cfg(feature = "cluster")]
        if self.subscribed.is_some() {
            return false;
        }
        self.refused == 0 && self.pending.is_none()
    }
}

/// Saves a turn the lookup of a handler's counter for each message.
#[derive(Clone, Copy)]
pub(super) struct CachedCounter<'t> {
    method: &'static str,
    /// Borrowed from the system's meter, which the actor keeps alive.
    counter: Counter<'t>,
}

impl<'t> Turn<'t> {
    /// Counts a message and returns `true`, unless it needs more: timing, a span or a search.
    #[inline(never)]
    pub(super) fn count_plain(&mut self, method: &'static str) -> bool {
        if self.observer().is_some() {
            return false;
        }
        match self.counter {
            Some(cached) if std::ptr::eq(cached.method, method) => cached.counter.count_untimed(),
            _ => self
                .find_counter(method)
                .is_some_and(Counter::count_untimed),
        }
    }

    /// Returns `None` if each message needs timing or a span, which is fixed when an actor spawns.
    #[inline(never)]
    fn find_counter(&mut self, method: &'static str) -> Option<Counter<'t>> {
        let base = self.base();
        let (Some(meter), false) = base.services().instruments() else {
            return None;
        };
        if base.clocked().is_some() {
            return None;
        }
        let counter = meter.counter(std::ptr::from_ref(base.vtable()).addr(), method)?;
        self.counter = Some(CachedCounter { method, counter });
        Some(counter)
    }

    pub(super) fn observer(&mut self) -> Option<&mut Observer> {
        self.extras_if_any()?.observer.as_deref_mut()
    }

    /// Counts a message, and starts its timing and span.
    pub(super) fn observe(&mut self, message: &dyn AnyMessage) -> Option<Running> {
        let has_context = self.engine().has_context;
        Running::begin(self.base(), message.method(), &message, has_context)
    }

    /// Finishes observing a handler, or keeps observing it if its future is pending.
    pub(super) fn polled_first(&mut self, running: Running) {
        let handling = running.exit();
        if !self.claim.is_parked() {
            return handling.finish(self.base());
        }
        let owns_extras = self.extras_if_any().is_none();
        let observer = self.extras().observer.get_or_insert_default();
        observer.pending = Some(handling);
        observer.owns_extras = owns_extras;
        self.engine().start_observing();
    }

    /// Enters the span of the message whose handler is polled.
    pub(super) fn observe_poll(&mut self) -> Option<InSpan> {
        if !self.engine().is_observed {
            return None;
        }
        Some(self.observer()?.pending.as_ref()?.enter())
    }

    /// Closes the span and records the handling time.
    pub(super) fn handler_ended(&mut self) {
        if self.observer().is_some() {
            self.finish_observing();
        }
    }

    #[inline(never)]
    fn finish_observing(&mut self) {
        let Some(observer) = self.observer() else {
            return;
        };
        let owns_extras = std::mem::take(&mut observer.owns_extras);
        if let Some(handling) = observer.pending.take() {
            handling.finish(self.base());
        }
        self.observe_less();
        if owns_extras {
            self.free_unused_extras();
        }
    }

    /// Discards the span and timing of a handler that was canceled.
    pub(super) fn forget_observed(&mut self) {
        if let Some(observer) = self.observer() {
            observer.pending = None;
            observer.owns_extras = false;
            self.observe_less();
        }
    }
}
