//! Stops a grain's activation because it is idle or to free memory, unless it is in use or has something to lose.
//!
//! Only the activation's own turn can see its timers, watchers and pending work, so eviction is a
//! request that the activation may decline. One that accepts stops as if it had called `ctx.stop()`:
//! its writes are flushed, and a message that arrives meanwhile goes to the next activation.

use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};

use crate::actor::cell::turn::Turn;
use crate::actor::cell::{HostedMessage, SystemMessage};
use crate::actor::refs::any::AnyRef;
use crate::actor::refs::target::StopKind;

/// Which idle activations may be evicted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EvictionScope {
    /// Those without timers, attached streams, subscriptions, watches, watchers or a behavior state.
    Lossless,
    All,
    /// Those that have reached their idle timeout, even with children, stashed calls or a kept reply.
    Idle,
}

/// An activation's response to an [`EvictionRequest`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EvictionOutcome {
    /// It is stopping.
    Accepted,
    /// It has work to do, or is stopping for another reason.
    Busy,
    /// It is idle, but must stay active.
    Exempt,
}

pub(crate) struct EvictionRequest {
    scope: EvictionScope,
    /// The activation's message count when it was selected.
    processed: u64,
    outcome: OnceLock<EvictionOutcome>,
}

impl EvictionRequest {
    /// Returns `None` until the activation has responded. It never does if it terminates first.
    pub(crate) fn outcome(&self) -> Option<EvictionOutcome> {
        self.outcome.get().copied()
    }
}

impl AnyRef {
    /// Asks an activation to stop if it is still idle. Returns `None` if it is not idle now.
    pub(crate) fn request_eviction(&self, scope: EvictionScope) -> Option<Arc<EvictionRequest>> {
        // The count is read first. A handler that runs after the check below may pause passivation
        // with a system message that is queued behind this request, but it also changes the count.
        let processed = self.processed();
        if !self.is_idle() {
            return None;
        }
        let request = Arc::new(EvictionRequest {
            scope,
            processed,
            outcome: OnceLock::new(),
        });
        let evict = HostedMessage::Evict(Arc::clone(&request));
        self.send_system(SystemMessage::Hosted(evict));
        Some(request)
    }
}

impl Turn<'_> {
    pub(super) fn evict(&mut self, request: &EvictionRequest) {
        let outcome =
            if self.base().processed() != request.processed || self.is_in_use(request.scope) {
                EvictionOutcome::Busy
            } else if self.is_exempt(request.scope) {
                EvictionOutcome::Exempt
            } else {
                if let Some(owner) = self.base().owner() {
                    owner.mark_passivating();
                }
                // Unlike a drain, this handles no further message, which could set a timer.
                self.request_stop(StopKind::Stop);
                EvictionOutcome::Accepted
            };
        if request.scope == EvictionScope::Idle
            && outcome != EvictionOutcome::Accepted
            && let Some(owner) = self.base().owner()
        {
            owner.touch();
        }
        request.outcome.get_or_init(|| outcome);
    }

    fn is_in_use(&mut self, scope: EvictionScope) -> bool {
        let is_early = scope != EvictionScope::Idle;
        let has_callers = self.base().owner().is_some_and(|owner| {
            let has_replies = owner.open_replies().load(Ordering::Relaxed) > 0;
            owner.open_streams().load(Ordering::Relaxed) > 0 || (is_early && has_replies)
        });
        let is_running = self.lifecycle().is_available();
        // `parts` requires that no future is parked, so that is checked first.
        let is_busy = !is_running
            || has_callers
            || self.claim.is_parked()
            || !self.claim.is_queue_empty()
            || self.locked_mailbox().is_some_and(|side| side.len() > 0)
            || self.work_if_any().is_some_and(|work| {
                work.has_outstanding()
                    || work.timers.has_retry()
                    || (is_early && work.prevents_passivation())
            })
            || self
                .claim
                .parts()
                .is_none_or(|parts| parts.untyped().1.has_tasks());
        is_busy || (self.vtable().is_durable() && (self.awaits_flush() || self.has_savepoint()))
    }

    /// No future may be parked.
    fn is_exempt(&mut self, scope: EvictionScope) -> bool {
        // Children would stop too, and the messages in their mailboxes would be lost.
        (scope != EvictionScope::Idle && self.base().child_count() > 0)
            || self.idle().is_some_and(|idle| idle.paused)
            || self
                .work_if_any()
                .is_some_and(|work| work.timers.has_one_shot())
            || (scope == EvictionScope::Lossless && self.has_runtime_state())
    }
}
