//! Termination: closes the mailbox, drops the state and notifies watchers.
//!
//! Termination must complete, so it runs outside the turn's panic guard and guards each call or
//! drop of a user value separately.
//!
//! No future is parked when it begins. Other threads may still send and wake, so the mailbox is
//! closed before the state is dropped. Values are moved out of the cell before they are dropped, so a
//! destructor that panics or sends to this actor never sees a partly dropped value.

use std::collections::VecDeque;

use crate::actor::cell::SystemMessage;
use crate::actor::cell::backlog::{Deferred, Reason};
use crate::actor::cell::lifecycle::failure::start_error;
use crate::actor::cell::lifecycle::watchers::Watchers;
use crate::actor::cell::log;
use crate::actor::cell::message::AnyMessage;
use crate::actor::cell::services::{AnyFactory, Handoff, Tally};
use crate::actor::cell::turn::Turn;
use crate::actor::dead_letter::{DeadLetter, DeadLetterReason};
use crate::actor::error::{AskFault, SpawnError};
use crate::actor::event::Lifecycle;
use crate::actor::message::StopReason;
use crate::actor::path::ActorPath;
use crate::actor::reply::{Reply, refused};
use crate::actor::spawn::options::Options;
use crate::base::panic::contain;
use crate::base::sync::Ordering;

/// Drops a message that was not handled, and fails it with `Stopped` if it is an ask. Returns `true` if
/// it was a tell, whose sender does not learn of the loss.
fn discard(message: &mut dyn AnyMessage) -> bool {
    let mut has_remote_caller = false;
    // This catches panics, because a destructor must not leave the remaining callers waiting.
    let has_local_caller = refused(AskFault::Stopped, || {
        has_remote_caller = message
            .take_inbound()
            .is_some_and(|call| call.sink.is_some());
        message.clear();
    });
    !has_local_caller && !has_remote_caller
}

impl Turn<'_> {
    /// Terminates the actor. This is the last thing that its last turn does.
    pub(in crate::actor::cell) fn terminate(&mut self) {
        self.attach();
        let reason = self.lifecycle().stop_reason();
        // Before the handoff, because the next activation needs the names of the schedules.
        self.end_setup();
        let mut handoff = self
            .extras_if_any()
            .and_then(|extras| extras.handoff.take());
        let idle = self.vtable().has_startup && self.base().processed() == 0;
        let mut inherits = false;
        if let Some(handoff) = &mut handoff {
            contain(|| {
                if idle {
                    handoff.idle();
                }
                inherits = handoff.ends(reason);
            });
        }
        if reason == StopReason::Stopped {
            self.before_timers_end();
        }
        self.cancel_wakeup();
        self.cancel_idle_timer();
        self.note_canceled_work();
        self.close_mailbox(reason, handoff.as_deref().filter(|_| inherits));
        self.after_mailbox_closed();
        if let (Some(handoff), StopReason::Stopped) = (&mut handoff, reason)
            && let Some(parts) = self.claim.parts()
        {
            contain(|| handoff.stopped_with(parts.untyped().0));
        }
        if !self.claim.drop_state() {
            log::error(
                &self.base().log_path(),
                None,
                "panic while dropping actor state",
            );
        }
        let uid = self.base().uid;
        self.claim.ctx().unwatch_all(uid);
        let keeps = handoff.as_ref().is_some_and(|handoff| handoff.keeps());
        let spawn_parts = keeps.then(|| self.take_spawn_parts()).flatten();
        let (watchers, spawner) = self.take_listeners();
        // Watchers may rely on the actor's resources having been released.
        self.drop_rest();
        self.tell_watchers(watchers, reason);
        if let Some(mut handoff) = handoff {
            contain(|| {
                if let Some((factory, options)) = spawn_parts {
                    handoff.spawn_parts(factory, options);
                }
                handoff.ended();
            });
        }
        // This follows the handoff, which may need to report something before the system
        // terminates.
        self.leave_parent();
        self.tell_spawner(spawner, reason);
        if let Some(pinned) = &self.base().home().pinned {
            pinned.thread.stop();
        }
    }

    /// Counts the pipes, deferred replies and items of streams that end with the actor.
    fn note_canceled_work(&mut self) {
        let pending = self.work_if_any().map_or(0, |work| {
            let waits = work.waits.values();
            waits.filter(|wait| wait.is_accepted_work).count()
                + work.timers.count_unfinished_items()
        });
        let canceled = (pending + self.claim.ctx().count_later()) as u64;
        if canceled > 0 {
            let base = self.base();
            contain(|| base.services().note_dropped(canceled, &|| base.log_path()));
        }
    }

    /// Passes remaining messages to the handoff. Without one, they become dead letters and asks
    /// fail with `Stopped`.
    fn close_mailbox(&mut self, reason: StopReason, handoff: Option<&dyn Handoff>) {
        let stashed = self
            .work_if_any()
            .map(|work| work.backlog.positions_in_stash());
        let kept = self.take_deferred();
        let base = self.base();
        if let Some(bound) = &base.bound {
            bound.close();
        }
        // Most actors leave nothing, and need no path.
        let mut path: Option<ActorPath> = None;
        let mut tells = 0;
        let mut leftover = |message: &mut dyn AnyMessage, why| {
            let is_signal = message.signal().is_some();
            if let Some(handoff) = handoff
                && !is_signal
            {
                contain(|| handoff.inherit(message, reason));
                return;
            }
            if !is_signal {
                let path = path.get_or_insert_with(|| base.path()).clone();
                let letter = DeadLetter::new(path, base.uid, message.method(), why);
                contain(|| base.services().dead_letter(letter));
            }
            let is_tell = discard(message);
            tells += u64::from(is_tell && !is_signal);
        };
        if let Some(kept) = kept {
            for Deferred {
                mut message,
                origin,
            } in kept
            {
                let is_stashed = stashed
                    .as_ref()
                    .is_some_and(|all| all.contains(&origin.position));
                let why = if is_stashed {
                    DeadLetterReason::LeftInStash
                } else {
                    // The runtime deferred this message; the actor did not stash it.
                    DeadLetterReason::LeftInMailbox
                };
                leftover(&mut *message, why);
            }
        }
        if let Some(side) = base.bound.as_ref().and_then(|bound| bound.side()) {
            side.close();
            while let Some((mut message, _)) = side.pop(false) {
                leftover(&mut *message, DeadLetterReason::LeftInMailbox);
            }
        }
        self.claim.close_queue(&mut |message| {
            leftover(message, DeadLetterReason::LeftInMailbox);
        });
        if tells > 0 {
            contain(|| base.services().note_dropped(tells, &|| base.log_path()));
        }
    }

    /// Takes the deferred messages, cancels all timers and drops other pending work.
    fn take_deferred(&mut self) -> Option<VecDeque<Deferred>> {
        let mut work = self.extras_if_any()?.work.take()?;
        self.cancel_timers(&mut work);
        self.base().set_stashed(0);
        self.base().set_inside(0);
        let mut backlog = work.take_backlog();
        backlog.release(Reason::AfterDrain);
        // User destructors may panic.
        contain(|| drop(work));
        Some(backlog.take(Reason::Ready))
    }

    /// Takes the watchers and the spawner's reply.
    fn take_listeners(&mut self) -> (Option<Watchers>, Option<Reply<(), SpawnError>>) {
        let Some(extras) = self.extras_if_any() else {
            return (None, None);
        };
        (
            Some(std::mem::take(&mut extras.watchers)),
            extras.spawner.take(),
        )
    }

    /// Frees the name, leaves the parent's list of children, and then tells the watchers.
    ///
    /// A task that has waited for the termination may send a message next, which must follow every
    /// watcher's `Terminated`. A wait ends at once if the system queue is closed, so the queue is
    /// closed only after the last actor has been told, and the futures come after that.
    fn tell_watchers(&self, mut watchers: Option<Watchers>, reason: StopReason) {
        let base = self.base();
        if let Some(path) = base.named() {
            base.services().release(path, base.uid);
        }
        if let Some(parent) = &base.parent {
            parent.base().child_leaves(base.uid);
        }
        // A thread that finds the system queue closed reads the reason.
        base.reason.store(reason.code(), Ordering::Relaxed);
        if base.services().observes_lifecycle() {
            contain(|| base.event(|path, uid| Lifecycle::Stopped { path, uid, reason }));
        }
        let processed = base.processed();
        base.services()
            .tally(base.uid, Tally::Ended { reason, processed });
        if watchers.as_ref().is_none_or(Watchers::is_empty) && base.system.close_if_empty() {
            return;
        }
        let mut terminated = None;
        loop {
            self.take_last_watchers(&mut watchers);
            if let Some(watchers) = watchers.as_mut().filter(|watchers| !watchers.is_empty()) {
                watchers.notify_actors(terminated.get_or_insert_with(|| base.terminated()));
            }
            if base.system.close_if_empty() {
                break;
            }
        }
        if let Some((watchers, terminated)) = watchers.zip(terminated) {
            watchers.notify_futures(&terminated);
        }
    }

    /// Applies the requests to watch and unwatch in the system queue, and drops the rest.
    fn take_last_watchers(&self, watchers: &mut Option<Watchers>) {
        for message in self.base().system.take() {
            match message {
                SystemMessage::Watch(watcher) => watchers.get_or_insert_default().add(watcher),
                SystemMessage::Unwatch { watcher } => {
                    if let Some(watchers) = watchers {
                        watchers.forget(watcher);
                    }
                }
                SystemMessage::Stop(_)
                | SystemMessage::Suspend
                | SystemMessage::Restart
                | SystemMessage::Reinstate
                | SystemMessage::Follow(_)
                | SystemMessage::Escalated(_)
                | SystemMessage::Room
                | SystemMessage::Late { .. }
                | SystemMessage::Leave(_)
                | SystemMessage::Refused => {}
                #[cfg(feature = "cluster")]
                SystemMessage::Hosted(_) => {}
                #[cfg(feature = "metrics")]
                SystemMessage::Observe => {}
                // User destructors may panic.
                SystemMessage::Answer { answer, .. } => drop(contain(|| drop(answer))),
                #[cfg(feature = "remote")]
                SystemMessage::Run(job) => drop(contain(|| drop(job))),
            }
        }
    }

    /// Lets the parent or the system stop.
    fn leave_parent(&self) {
        let base = self.base();
        match &base.parent {
            Some(parent) => parent.child_ended(),
            None => base.services().orphan(base.place()),
        }
    }

    /// Notifies the spawner if the actor never started. The name is already free for a retry.
    fn tell_spawner(&self, spawner: Option<Reply<(), SpawnError>>, reason: StopReason) {
        let Some(spawner) = spawner else { return };
        let failure = self.base().ended_by();
        // Formatting the failure runs user code. If it panics, dropping the reply reports that.
        contain(|| {
            spawner.send(Err(match failure {
                Some(failure) => start_error(&failure),
                None => SpawnError::Ended(reason.to_string()),
            }));
        });
    }

    /// Takes the actor's factory and options.
    fn take_spawn_parts(&mut self) -> Option<(AnyFactory, Option<Box<Options>>)> {
        let extras = self.extras_if_any()?;
        Some((extras.factory.take()?, extras.options.take()))
    }

    /// Drops user-supplied values now, instead of wherever the last reference frees the cell.
    fn drop_rest(&mut self) {
        let of_context = self.claim.ctx().take_extras();
        let extras = self.claim.extras().take();
        if extras.is_some() {
            contain(|| drop(extras));
        }
        self.after_release();
        if of_context.is_some() {
            contain(|| drop(of_context));
        }
    }
}
