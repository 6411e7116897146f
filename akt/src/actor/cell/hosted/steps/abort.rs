//! Undoes what the handler of an aborted transaction or a lost claim did to its actor, and nothing else.
//!
//! The gate restores the stored fields, and discards the step's messages. This module restores what
//! the cell keeps. The actor handles nothing else while it has the handler's [`Savepoint`], so every
//! change since then is the handler's.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::actor::cell::backlog::Reason;
use crate::actor::cell::turn::Turn;
use crate::actor::cell::{Activity, Timer, Wait};
use crate::actor::refs::any::AnyRef;
use crate::actor::refs::target::StopKind;
use crate::actor::step::Undone;
use crate::base::panic::contain;

/// The cell as it was before a handler or hook whose effects may be undone.
pub(super) struct Savepoint {
    pub(super) stage: Stage,
    /// Later timers, waits and stashed messages have higher IDs.
    last_id: u64,
    behavior: Behavior,
    stashed: BTreeSet<u64>,
    children: BTreeSet<u64>,
}

/// The behavior state, and the stack below it.
#[derive(PartialEq, Eq)]
struct Behavior {
    state: u8,
    stack: Vec<u8>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    /// A transaction's handler runs, or waits for the outcome.
    Transaction,
    /// The same, for a step that may claim a unique value, or whose error discards it.
    Claim,
}

impl Turn<'_> {
    pub(super) fn set_savepoint(&mut self, stage: Stage) {
        let mut savepoint = Box::new(Savepoint {
            stage,
            last_id: self.extras().last_id,
            behavior: self.behavior(),
            stashed: BTreeSet::new(),
            children: self.base().children().iter().map(AnyRef::uid).collect(),
        });
        if let Some(work) = self.work_if_any() {
            savepoint.stashed = work.backlog.ids(Reason::Stashed).collect();
            work.timers.keep_displaced();
            work.canceled = Some(Box::default());
        }
        if let Some(session) = self.session() {
            debug_assert!(
                session.savepoint().is_none(),
                "an actor is in one transaction at a time"
            );
            session.extras().savepoint = Some(savepoint);
        }
    }

    /// Also counts one that was released early, because its transaction may still be undone.
    pub(in crate::actor::cell::hosted) fn has_savepoint(&mut self) -> bool {
        self.session_extras()
            .is_some_and(|it| it.savepoint.is_some() || it.has_continued)
    }

    /// Ends the savepoint of a committed step.
    pub(super) fn release_savepoint(&mut self) {
        let savepoint = self.session_extras().and_then(|it| it.savepoint.take());
        if savepoint.is_none() {
            return;
        }
        if let Some(work) = self.work_if_any() {
            let timers = work.timers.release_displaced();
            let waits = work.canceled.take().unwrap_or_default();
            self.discard_timers(timers);
            self.discard_waits(waits.into_values());
        }
    }

    pub(super) fn undo_transaction(&mut self) {
        // There is none if the call was refused before its handler.
        let savepoint = self.session_extras().and_then(|it| it.savepoint.take());
        let has_continued = self
            .session_extras()
            .is_some_and(|it| std::mem::take(&mut it.has_continued));
        if let Some(savepoint) = &savepoint {
            self.restore_behavior_and_timers(savepoint);
            self.restore_waits_and_stash(savepoint);
            for child in self.base().children() {
                if !savepoint.children.contains(&child.uid()) {
                    child.stop(StopKind::Stop);
                }
            }
        }
        let Some(durable) = &self.vtable().durable else {
            return;
        };
        let is_alone = savepoint
            .as_ref()
            .is_some_and(|savepoint| savepoint.stage == Stage::Claim);
        let gate = self.gate();
        let undone = gate
            .zip(self.stored())
            .map(|(gate, state)| gate.undo(state));
        match undone {
            // A hook refreshes the views, so a view that returns an error would be read endlessly.
            Some(Undone::Unchanged) if is_alone => return,
            Some(Undone::Unchanged | Undone::InPlace) => {}
            Some(Undone::NeedsReload) | None => return self.restart_after(Duration::ZERO),
        }
        if durable.has_abort_hook
            && (savepoint.is_some() || has_continued)
            && let Some(outcome) = self.hook(Activity::AbortHook)
        {
            self.state_hook_ended(outcome);
        }
    }

    /// Returns `true` if a transaction's handler has changed something that an abort would undo.
    pub(super) fn has_changed_since_savepoint(&mut self) -> bool {
        let Some(savepoint) = self.session_extras().and_then(|it| it.savepoint.take()) else {
            return false;
        };
        let has_changed = self.has_changed_since(&savepoint);
        let is_transaction = savepoint.stage == Stage::Transaction;
        if let Some(session) = self.session() {
            session.extras().savepoint = Some(savepoint);
        }
        is_transaction && has_changed
    }

    fn has_changed_since(&mut self, savepoint: &Savepoint) -> bool {
        self.extras().last_id != savepoint.last_id
            || self.behavior() != savepoint.behavior
            || self.base().child_count() != savepoint.children.len()
            || self.work_if_any().is_some_and(|work| {
                work.timers.has_displaced()
                    || work
                        .canceled
                        .as_ref()
                        .is_some_and(|waits| !waits.is_empty())
                    || work.backlog.count(Reason::Stashed) != savepoint.stashed.len()
            })
    }

    fn behavior(&mut self) -> Behavior {
        Behavior {
            state: self.engine().state,
            stack: self
                .work_if_any()
                .map(|work| work.states.clone())
                .unwrap_or_default(),
        }
    }

    fn set_behavior(&mut self, behavior: &Behavior) {
        self.engine().state = behavior.state;
        self.base().set_state(behavior.state);
        if self.work_if_any().is_some() || !behavior.stack.is_empty() {
            self.extras()
                .work
                .get_or_insert_default()
                .states
                .clone_from(&behavior.stack);
        }
    }

    fn restore_behavior_and_timers(&mut self, savepoint: &Savepoint) {
        // Messages that the state change has released are postponed again when they are dequeued.
        self.set_behavior(&savepoint.behavior);
        if let Some(work) = self.work_if_any() {
            work.previous_state = None;
            let added = work.timers.restore_displaced(savepoint.last_id);
            self.discard_timers(added);
        }
    }

    fn restore_waits_and_stash(&mut self, savepoint: &Savepoint) {
        if let Some(parts) = self.claim.parts() {
            parts.untyped().1.take_stop();
        }
        let Some(work) = self.work_if_any() else {
            return;
        };
        let mut canceled = work.canceled.take().unwrap_or_default();
        for id in canceled.numbers_after(0) {
            if let Some(wait) = canceled.remove(id) {
                work.exclusive += u32::from(wait.exclusive);
                work.waits.insert(id, wait);
            }
        }
        let added = work.waits.numbers_after(savepoint.last_id).into_iter();
        let added: Vec<_> = added.filter_map(|id| work.end_wait(id)).collect();

        let stashed = work
            .backlog
            .restore_stash(&savepoint.stashed, savepoint.last_id);
        let count = work.backlog.in_stash();
        self.base().set_stashed(count);
        self.publish_waiting();
        self.discard_waits(added);
        // User destructors may panic.
        contain(|| drop(stashed));
    }

    pub(in crate::actor::cell::hosted) fn discard_timers(&self, timers: Vec<Timer>) {
        for timer in timers {
            timer.cancel_event(self.base().services());
            contain(|| drop(timer));
        }
    }

    fn discard_waits(&self, waits: impl IntoIterator<Item = Wait>) {
        for wait in waits {
            if let Some(timer_id) = wait.timer_id {
                self.base().services().cancel_timer_event(timer_id);
            }
            contain(|| drop(wait));
        }
    }
}
