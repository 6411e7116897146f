//! Tells the work of the start hooks from that of handlers, so that a rebuild replaces only the former.
//!
//! The hooks' pipes, requests and streams may fill transient fields, or hold channels that end in them. So they
//! belong to the instance, and so do those that their callbacks start, or the handlers that any of them
//! tells. Timers have keys, and are merged.

use std::any::TypeId;
use std::collections::BTreeSet;
use std::sync::{Arc, Weak};

use super::abort::Behavior;
use crate::actor::call::message_context::MessageToken;
use crate::actor::cell::Work;
use crate::actor::cell::backlog::Reason;
use crate::actor::cell::turn::Turn;
use crate::actor::step::Access;
use crate::actor::step::ticket::TellLog;

/// Exists only if the start hooks have left a timer, pipe or request, or a message to the actor itself.
#[derive(Default)]
pub(in crate::actor::cell) struct StartWork {
    /// Those timers and waits, and the messages that the waits' callbacks have queued.
    ids: BTreeSet<u64>,
    /// The messages to the actor itself that have yet to run.
    told: Vec<Told>,
    /// Set while such a callback or message runs.
    running: Option<Callback>,
    /// Any other handler or callback has run.
    has_handled: bool,
    /// Messages were waiting in the initial state when other work ran, which may have released them.
    had_waiters: bool,
    /// The behavior state in which the first start hooks ended.
    initial: Behavior,
    /// If the grain only waited for the callbacks in that state, the one to which they switched.
    ready: Option<Behavior>,
    /// Replaces `ready` when the callbacks of a rebuild switch to it.
    interrupted: Option<Behavior>,
}

struct Told {
    token: Weak<MessageToken>,
    is_from_hook: bool,
}

struct Callback {
    /// What it starts has higher IDs.
    last_id: u64,
    /// The grain's messages are waiting for it.
    is_awaited: bool,
    /// It handles a tell of the hooks themselves.
    follows_hook: bool,
}

impl StartWork {
    /// A caller's handler or pipe can run before that of the hook. The latter then finds the state already
    /// switched, but would switch it again after a rebuild.
    pub(in crate::actor::cell) fn note_state_set(&mut self) {
        if let Some(callback) = &mut self.running {
            callback.is_awaited |=
                (callback.follows_hook || self.had_waiters) && self.ready.is_none();
        }
    }
}

/// Removes one occurrence of `callback`, and returns `true` if there was one.
fn take_one(callbacks: &mut Vec<TypeId>, callback: TypeId) -> bool {
    let index = callbacks.iter().position(|other| *other == callback);
    index.map(|index| callbacks.swap_remove(index)).is_some()
}

impl Work {
    fn forget_ended_start_work(&mut self) {
        if let Some(start) = &mut self.start {
            // A message that has expired or found the mailbox full never runs.
            start.told.retain(|told| told.token.strong_count() > 0);
            start.ids.retain(|id| {
                self.waits.contains(*id)
                    || self.timers.has_number(*id)
                    || self.backlog.ids(Reason::Ready).any(|ready| ready == *id)
            });
        }
    }
}

impl Turn<'_> {
    fn start_work(&mut self) -> Option<&mut StartWork> {
        self.work_if_any()?.start.as_deref_mut()
    }

    /// Returns `true` if the start hooks or their callbacks have left a message to the actor itself.
    #[cfg(feature = "cluster")]
    pub(super) fn has_told_itself(&mut self) -> bool {
        self.start_work()
            .is_some_and(|start| !start.told.is_empty())
    }

    /// Notes the wait or deferred message that is about to be handled.
    pub(in crate::actor::cell::hosted) fn enter_work(&mut self, id: Option<u64>) {
        let Some(start) = self.start_work() else {
            return;
        };
        if id.is_some_and(|id| start.ids.contains(&id)) {
            return self.enter_callback(false);
        }
        if self
            .work_if_any()
            .is_some_and(|work| work.backlog.in_stash() > 0)
        {
            let behavior = self.behavior();
            if let Some(start) = self.start_work() {
                start.had_waiters |= behavior == start.initial;
            }
        }
    }

    /// Notes the message whose handler is about to run.
    pub(super) fn enter_told(&mut self) {
        let context = self.extras().context.as_ref();
        let Some(token) = context.and_then(|it| it.token()).map(Arc::downgrade) else {
            return;
        };
        // The token of an earlier activation matches nothing.
        if let Some(start) = self.start_work()
            && let Some(index) = start.told.iter().position(|told| told.token.ptr_eq(&token))
        {
            let told = start.told.remove(index);
            self.enter_callback(told.is_from_hook);
        }
    }

    /// Ends the log of the running step, and keeps its messages to the actor itself.
    fn note_tells(&mut self, is_from_hook: bool) {
        let Some(tells) = self.session().and_then(|session| session.tells.take()) else {
            return;
        };
        for token in tells.lock().drain(..) {
            let work = self.extras().work.get_or_insert_default();
            let start = work.start.get_or_insert_default();
            start.told.push(Told {
                token,
                is_from_hook,
            });
        }
    }

    fn enter_callback(&mut self, follows_hook: bool) {
        if let Some(session) = self.session() {
            session.tells = Some(TellLog::default());
        }
        let last_id = self.extras().last_id;
        let behavior = self.behavior();
        let has_stashed = self
            .work_if_any()
            .is_some_and(|work| work.backlog.in_stash() > 0);
        if let Some(start) = self.start_work() {
            let is_awaited = !start.has_handled
                || ((has_stashed || follows_hook)
                    && start.ready.is_none()
                    && behavior == start.initial);
            start.running = Some(Callback {
                last_id,
                is_awaited,
                follows_hook,
            });
        }
    }

    /// Follows the delivery of a deferred message, which has no step if it was deferred again.
    pub(in crate::actor::cell::hosted) fn leave_work(&mut self) {
        if !self.claim.is_parked()
            && let Some(start) = self.start_work()
        {
            start.running = None;
            self.note_tells(false);
        }
    }

    /// Runs before each commit, while the step's pipes have yet to begin.
    pub(super) fn track_start_work(&mut self, access: Access) {
        self.note_tells(access == Access::Start);
        if access == Access::Start {
            return self.track_start_hook();
        }
        let Some(start) = self.start_work().filter(|_| access != Access::Hook) else {
            return;
        };
        if let Some(callback) = start.running.take() {
            return self.start_callback_ended(&callback);
        }
        start.has_handled = true;
        if start.interrupted.is_some() && (!self.has_savepoint() || self.has_claim_savepoint()) {
            // A handler's later change of state takes precedence.
            let behavior = self.behavior();
            if let Some(start) = self.start_work().filter(|start| start.initial != behavior) {
                start.interrupted = None;
            }
        }
    }

    fn track_start_hook(&mut self) {
        let savepoint = self
            .session()
            .and_then(|session| session.savepoint.as_ref());
        let rebuilt_after = savepoint.map(|savepoint| savepoint.last_id);
        if let Some(last_id) = rebuilt_after {
            self.cancel_repeated_waits(last_id);
        }
        let behavior = self.behavior();
        let Some(work) = self.work_if_any() else {
            return;
        };
        let last_id = rebuilt_after.unwrap_or(0);
        let mut added = work.waits.numbers_after(last_id);
        added.extend(work.timers.numbers_after(last_id));
        if added.is_empty() && work.start.is_none() {
            return;
        }
        let start = work.start.get_or_insert_default();
        start.ids.extend(added);
        if rebuilt_after.is_none() {
            start.initial = behavior;
        } else {
            start.has_handled = true;
        }
    }

    fn start_callback_ended(&mut self, callback: &Callback) {
        let added = callback.last_id + 1..=self.extras().last_id;
        let behavior = self.behavior();
        let Some(work) = self.work_if_any() else {
            return;
        };
        let Some(start) = &mut work.start else {
            return;
        };
        start.ids.extend(work.waits.numbers_after(callback.last_id));
        start
            .ids
            .extend(work.timers.streams_after(callback.last_id));
        start.ids.extend(
            work.backlog
                .ids(Reason::Ready)
                .filter(|id| added.contains(id)),
        );
        let is_ready = start.ready.as_ref() == Some(&behavior);
        let interrupted = start.interrupted.take_if(|_| is_ready);
        if callback.is_awaited && behavior != start.initial {
            start.ready = Some(behavior);
        }
        work.forget_ended_start_work();
        if let Some(interrupted) = interrupted {
            self.set_behavior(&interrupted);
        }
    }

    /// Cancels the waits and streams of the instance that is being replaced.
    pub(super) fn cancel_start_waits(&mut self) {
        let Some(work) = self.work_if_any() else {
            return;
        };
        let ids = work.start.as_ref().map(|start| start.ids.clone());
        let mut canceled = Vec::new();
        let mut streams = Vec::new();
        for id in ids.unwrap_or_default() {
            streams.extend(work.timers.take_stream(id));
            if work
                .waits
                .get(id)
                .is_some_and(|wait| wait.callback.is_some())
            {
                canceled.extend(work.end_wait(id));
            }
        }
        self.discard_waits(canceled);
        self.discard_timers(streams);
    }

    /// A start hook may resume a job that the stored fields list, although a handler's pipe is still
    /// running it. So each wait up to `last_id` takes the place of a later one with the same callback.
    fn cancel_repeated_waits(&mut self, last_id: u64) {
        let Some(work) = self.work_if_any() else {
            return;
        };
        let mut running = Vec::new();
        let mut repeated = Vec::new();
        for id in work.waits.numbers_after(0) {
            let Some(callback) = work.waits.get(id).and_then(|wait| wait.callback) else {
                continue;
            };
            if id <= last_id {
                running.push(callback);
                continue;
            }
            // The `started` hook must not cancel what the start hook has kept.
            let is_kept = work
                .start
                .as_ref()
                .is_some_and(|start| start.ids.contains(&id));
            if !is_kept && take_one(&mut running, callback) {
                repeated.extend(work.end_wait(id));
            }
        }
        let base = self.base();
        let kind = (base.vtable().name)().text;
        // Nothing shows whether the two are one job, and running a job twice is the worse mistake.
        if !repeated.is_empty() && base.services().is_first_warning("repeated pipe", kind) {
            tracing::warn!(
                actor.path = ?base.log_path(),
                "after an abort, a start hook's pipe or request is skipped, because a handler has one \
                 with the same closure pending; if they are different jobs, give each its own closure"
            );
        }
        self.discard_waits(repeated);
    }

    /// Ends a rebuild whose hooks began after `last_id`, in the state `behavior`.
    pub(super) fn merge_start_work(&mut self, last_id: u64, behavior: &Behavior) {
        self.set_behavior(behavior);
        let Some(work) = self.work_if_any() else {
            return;
        };
        work.previous_state = None;
        let start = work.start.as_deref();
        let is_from_hook = |number| start.is_some_and(|start| start.ids.contains(&number));
        let repeated = work.timers.merge_repeated(last_id, is_from_hook);
        work.forget_ended_start_work();
        // Handlers rely on the fields that the callbacks fill, so they must wait as they did at first.
        if let Some(start) = &mut work.start
            && start.ready.is_some()
            && *behavior != start.initial
            && (!start.told.is_empty() || start.ids.iter().any(|id| work.waits.contains(*id)))
        {
            start.interrupted = Some(behavior.clone());
            let initial = start.initial.clone();
            self.set_behavior(&initial);
        }
        self.discard_timers(repeated);
    }
}
