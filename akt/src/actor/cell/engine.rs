//! The state that every actor's turns keep between them, apart from the lazily allocated extras.

use std::sync::atomic::Ordering::Relaxed;

use super::lifecycle::state::LifecycleState;
use super::permits::Permits;
use super::{Base, CellVTable, Phase};
use crate::actor::mailbox::policy::MailboxPolicy;

/// The kind of handler or hook that is running.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Activity {
    Message,
    /// Loading the state of a durable actor.
    Recovery,
    StartHook,
    StartedHook,
    StopHook,
    RestartHook,
    PassivateHook,
    AbortHook,
    /// The state-change hook, with the index of the previous state.
    StateHook(u8),
}

/// The runtime's per-actor flags and counters.
pub(super) struct Engine {
    pub(super) lifecycle: LifecycleState,
    pub(super) activity: Activity,
    /// The index of the behavior state.
    pub(super) state: u8,
    /// Whether the actor has a locked mailbox.
    pub(super) has_locked_mailbox: bool,
    /// Whether the message that is handled carries a context.
    pub(super) has_context: bool,
    /// Whether to take the slow path before the next message. Whatever makes
    /// `Turn::check_signals` act, such as a stop or a deferred message, must set this.
    pub(super) needs_attention: bool,
    /// Whether to check for passivation when the mailbox is empty.
    pub(super) may_passivate: bool,
    /// Whether each message must be inspected, for metrics or to find a refused one.
    pub(super) is_observed: bool,
    pub(super) permits: Permits,
}

impl Engine {
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn new(
        vtable: &CellVTable,
        bound: Option<&MailboxPolicy>,
        is_observed: bool,
        may_passivate: bool,
    ) -> Self {
        let has_locked_mailbox = bound.is_some_and(|bound| bound.side().is_some());
        Self {
            lifecycle: LifecycleState::new(Phase::first(vtable)),
            activity: Activity::Message,
            state: 0,
            has_locked_mailbox,
            has_context: false,
            needs_attention: has_locked_mailbox,
            may_passivate,
            is_observed,
            permits: Permits::new(bound.map_or(0, MailboxPolicy::batch)),
        }
    }

    /// Counts a message whose handler is about to run.
    #[inline]
    pub(super) fn begin_message(&mut self, base: &Base) {
        self.activity = Activity::Message;
        // There is a single writer, so no read-modify-write is needed.
        base.processed.store(base.processed() + 1, Relaxed);
    }
}
