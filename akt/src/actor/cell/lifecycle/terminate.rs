//! The last thing that an actor does: it closes its mailbox, drops its state, tells everyone.
//!
//! This runs outside the turn's guard against panics, since nothing may keep it from being finished: so every
//! value of a user that is dropped or called here has a guard of its own.
//!
//! # Soundness
//!
//! A turn comes here from `Phase::Ended`, which it looks at only when no future is parked: state and context are borrowed by
//! nobody. Others still have references, and may send and wake: the mailbox is closed before the state is dropped, which marks the
//! gate as dead, so that nothing they do makes another claim. This turn stays the owner until it gives up the actor's own count,
//! the last thing it does with the cell, since that may free it.
//!
//! What is dropped here is taken out of the body first. So a drop that panics, or that sends to this very actor, meets no value
//! that is half gone. If something unwinds all the same, the actor's count is never given up: the cell leaks, and is not freed under
//! anybody.

use std::mem::needs_drop;

use slab::Slab;

use crate::actor::cell::current::Entered;
use crate::actor::cell::lifecycle::failure::start_error;
use crate::actor::cell::lifecycle::watchers::Watchers;
use crate::actor::cell::log;
use crate::actor::cell::pending::deferred::Row;
use crate::actor::cell::services::{Handoff, SpawnParts, Tally};
use crate::actor::cell::turn::Turn;
use crate::actor::cell::{Base, Cause, SystemMessage};
use crate::actor::dead_letter::{DeadLetter, DeadLetterReason};
use crate::actor::error::SpawnError;
use crate::actor::event::Lifecycle;
use crate::actor::message::StopReason;
use crate::actor::path::ActorPath;
use crate::actor::refs::target::StopKind;
use crate::actor::reply::{Reply, unhandled};
use crate::actor::spawn::Factory;
use crate::actor::traits::{Actor, Protocol};
use crate::base::panic::contain;
use crate::base::sync::Ordering;

#[allow(unsafe_code)]
impl<A: Actor> Turn<A> {
    /// Ends the actor, and gives up that it runs on this thread. The turn must not touch it afterwards.
    pub(in crate::actor::cell) fn end(&mut self, entered: Entered) {
        self.attach();
        let engine = self.engine();
        let reason = match engine.cause {
            Some(Cause::Failed) => StopReason::Failed,
            _ if engine.stop == Some(StopKind::Kill) => StopReason::Killed,
            Some(Cause::Passivated) => StopReason::Passivated,
            None => StopReason::Stopped,
        };
        let mut handoff = self.rare_if_any().and_then(|rare| rare.handoff.take());
        let idle = A::HAS_START && self.base().processed() == 0;
        let mut inherits = false;
        if let Some(handoff) = &mut handoff {
            contain(|| {
                if idle {
                    handoff.idle();
                }
                inherits = handoff.ends(reason);
            });
        }
        self.forget_due();
        self.forget_idle();
        self.close_mailbox(reason, handoff.as_deref().filter(|_| inherits));
        let mut state = self.take_state();
        if let (Some(handoff), Some(state), StopReason::Stopped) =
            (&mut handoff, &mut state, reason)
        {
            contain(|| handoff.stopped_with(state));
        }
        if needs_drop::<A>() && !contain(|| drop(state)) {
            log::error(
                &self.base().path(),
                None,
                "the state of an actor panicked when it was dropped",
            );
        }
        let uid = self.base().uid;
        // SAFETY: no future is parked, and nobody else borrows the context.
        unsafe { &mut (*self.body()).ctx }.unwatch_all(uid);
        let keeps = handoff.as_ref().is_some_and(|handoff| handoff.keeps());
        let spawn_parts = keeps.then(|| self.take_spawn_parts()).flatten();
        let (watchers, spawner) = self.take_listeners();
        // Whoever hears of the end may count on having back what was given to the actor.
        self.drop_rest();
        self.tell_watchers(watchers, reason);
        if let Some(mut handoff) = handoff {
            contain(|| {
                spawn_parts
                    .into_iter()
                    .for_each(|spawn_parts| handoff.spawn_parts(spawn_parts));
                handoff.ended();
            });
        }
        // After the heir, which may have something to tell before the end of the system.
        self.leave_parent();
        self.tell_spawner(spawner, reason);
        if let Some(pinned) = &self.base().home().pinned {
            pinned.thread.stop();
        }
        // What is freed now may be the cell, and with it the last of its system: extensions, values of users. Their drops
        // run on this thread, and must not find an actor on it that is gone.
        drop(entered);
        // SAFETY: the actor's own count; this turn does not touch the cell again.
        unsafe { Base::release(self.base_ptr()) };
    }

    /// Hands what is left in the mailbox to the heir; without one to the dead letters, and asks in it fail with
    /// `Stopped`.
    fn close_mailbox(&mut self, reason: StopReason, handoff: Option<&dyn Handoff<A::Protocol>>) {
        let stashed = self.work_if_any().map(|work| work.stashed_places());
        let kept = self.take_kept();
        let head = self.head();
        let base = &head.base;
        if let Some(bound) = &base.bound {
            bound.close();
        }
        // Most actors leave nothing, and need no path.
        let mut path: Option<ActorPath> = None;
        let mut leftover = |message: A::Protocol, why| {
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
            // A message is a user's value: its drop may panic, and the others are to be answered all the same.
            contain(|| unhandled(|| drop(message)));
        };
        if let Some((kept, mut messages)) = kept {
            for (place, message) in kept.take_placed(&mut messages) {
                let is_stashed = stashed.as_ref().is_some_and(|all| all.contains(&place));
                let why = if is_stashed {
                    DeadLetterReason::LeftInStash
                } else {
                    // It waited inside for its turn, and not because the actor wanted that.
                    DeadLetterReason::LeftInMailbox
                };
                leftover(message, why);
            }
        }
        if let Some(side) = base.bound.as_ref().and_then(|bound| bound.side()) {
            side.close();
            while let Some((message, _)) = side.pop(false) {
                leftover(message, DeadLetterReason::LeftInMailbox);
            }
        }
        // SAFETY: this turn owns the actor, and nobody can claim it after this.
        unsafe {
            head.lane.close(&base.gate, |message| {
                leftover(message, DeadLetterReason::LeftInMailbox)
            })
        };
    }

    /// What the actor kept back, and takes back every alarm. What else waits inside is dropped.
    fn take_kept(&mut self) -> Option<(Row, Slab<A::Protocol>)> {
        let mut work = self.rare_if_any()?.work.take()?;
        self.silence(&mut work);
        self.base().set_stashed(0);
        self.base().set_inside(0);
        let mut kept = work.take_messages();
        kept.merge(std::mem::take(&mut work.late));
        let messages = std::mem::take(&mut work.messages);
        // Callbacks and timers are values of users.
        contain(|| drop(work));
        Some((kept, messages))
    }

    /// Who wants to hear of the end, and who waits for the start.
    fn take_listeners(&mut self) -> (Option<Watchers>, Option<Reply<(), SpawnError>>) {
        let Some(rare) = self.rare_if_any() else {
            return (None, None);
        };
        (
            Some(std::mem::take(&mut rare.watchers)),
            rare.spawner.take(),
        )
    }

    /// Frees the name, then tells watchers.
    fn tell_watchers(&mut self, mut watchers: Option<Watchers>, reason: StopReason) {
        let base = self.base();
        if let Some(path) = base.named() {
            base.services().release(path, base.uid);
        }
        // Whoever finds the lane closed reads the reason.
        base.reason.store(reason.code(), Ordering::Relaxed);
        if base.services().observes_lifecycle() {
            contain(|| base.event(|path, uid| Lifecycle::Stopped { path, uid, reason }));
        }
        let processed = base.processed();
        base.services()
            .tally(base.uid, Tally::Ended { reason, processed });
        for message in base.system.close() {
            match message {
                SystemMessage::Watch(watcher) => watchers.get_or_insert_default().add(watcher),
                SystemMessage::Unwatch { watcher } => {
                    if let Some(watchers) = &mut watchers {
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
                // A value of a user: its drop may panic.
                SystemMessage::Answer { answer, .. } => drop(contain(|| drop(answer))),
            }
        }
        if let Some(watchers) = watchers.filter(|watchers| !watchers.is_empty()) {
            watchers.notify(&base.terminated());
        }
    }

    /// The parent, or the system, has one less.
    fn leave_parent(&self) {
        let base = self.base();
        match &base.parent {
            Some(parent) => parent.child_ended(base.uid),
            None => base.services().orphan(base.place()),
        }
    }

    /// Tells the one who spawned it, if it never started. The name is free by now, so that it can be spawned again.
    fn tell_spawner(&self, spawner: Option<Reply<(), SpawnError>>, reason: StopReason) {
        let Some(spawner) = spawner else { return };
        let failure = self.base().ended_by();
        // The text of a failure is made by a user's code. If that panics, the reply says so when it is dropped.
        contain(|| {
            spawner.send(Err(match failure {
                Some(failure) => start_error(&failure),
                None => SpawnError::Ended(reason.to_string()),
            }));
        });
    }

    /// What the actor was made by.
    fn take_spawn_parts(&mut self) -> Option<SpawnParts> {
        let rare = self.rare_if_any()?;
        let factory = Factory(rare.factory.take()?);
        Some(Box::new((factory, rare.options.take())))
    }

    /// Drops what users gave to the actor, so that the cell, which the last reference anywhere frees, holds
    /// nothing of theirs.
    fn drop_rest(&mut self) {
        // SAFETY: no future is parked. The borrow ends before anything is dropped.
        let body = unsafe { &mut *self.body() };
        let rare = body.rare.take();
        let of_context = body.ctx.take_rare();
        if rare.is_some() {
            contain(|| drop(rare));
        }
        if of_context.is_some() {
            contain(|| drop(of_context));
        }
    }
}
