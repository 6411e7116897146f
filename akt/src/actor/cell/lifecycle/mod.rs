//! Start, suspension, stop.
//!
//! ```text
//!  New ── start hook ──▶ Started ── started hook ──▶ Running ── stop / drain ──▶ Stopping ── children ended ──▶ Ended
//!   │ ▲                                              │  │ ▲                        ▲         and stop hook
//!   │ └── fresh state ◀── Restarting ◀── failure ────┘  │ └── reinstated ── held   │
//!   │                          ▲                        └──────── suspended ──▶┘   │ no restart left
//!   └── hook failed ───────────┴───────────────────────────────────────────────────┘
//! ```
//!
//! # Soundness
//!
//! A hook is lent state and context as a handler is, and its future is parked in the same place. Phases are decided only when
//! nothing is parked there; so a hook never meets the future of a handler, or of another hook. Its result is written through a slot
//! to a variable of [`Turn::hook`], which no future can borrow: one that is parked gives its result to whoever polls it.
//!
//! Stop, suspension and reinstatement are asked for on the system lane, also while a future is parked. They note what is wanted in the
//! engine and `rare`; where the future is not to go on, for a kill or for fresh state, it is dropped first. What a context asked for
//! itself lies in the context, and is read at the next decision.
//!
//! A future whose drop panics is out of its place by then, and its memory is given back: the actor goes on as if it had been dropped.

pub(super) mod alloc;
pub(super) mod failure;
pub(super) mod hooks;
pub(super) mod passivation;
pub(super) mod terminate;
pub(super) mod watchers;

use std::fmt;
use std::time::Duration;

use super::{Activity, Body, Due, Phase, Start, SystemMessage};
use crate::actor::cell::deadlock;
use crate::actor::cell::future::{HookSlot, Outcome};
use crate::actor::cell::lifecycle::hooks::state_at;
use crate::actor::cell::log;
use crate::actor::cell::pending::deferred::Origin;
use crate::actor::cell::services::Alarm;
use crate::actor::cell::services::OwnerParts;
use crate::actor::cell::turn::{Attend, Exit, Turn};
use crate::actor::cell::waker::waker;
use crate::actor::error::StartError;
use crate::actor::event::Lifecycle;
use crate::actor::refs::any::AnyRef;
use crate::actor::refs::target::StopKind;
use crate::actor::remoting::codec::Remoting;
use crate::actor::traits::{Actor, HookEvent, Protocol};
use crate::base::limits::{START_TIMEOUT, STOP_TIMEOUT};
use crate::base::panic::contain;
use crate::base::sync::Ordering;
use crate::base::time;
use crate::supervision::{Failure, HookTimeout};

impl Phase {
    /// What comes when the start hook is through.
    pub(super) const fn after_start<A: Actor>() -> Self {
        if A::HAS_STARTED {
            Self::Started
        } else {
            Self::Running
        }
    }
}

#[allow(unsafe_code)]
impl<A: Actor> Turn<A> {
    /// Runs the start hook of a new or restarted actor.
    pub(super) fn begin(&mut self) {
        if self.stop_is_due() {
            self.enter(Phase::Stopping);
            return;
        }
        if let Some(outcome) = self.hook(Activity::StartHook) {
            self.started(outcome);
        }
    }

    /// Runs the hook of an actor that others can find now.
    pub(super) fn greet(&mut self) {
        if self.stop_is_due() {
            self.enter(Phase::Stopping);
            return;
        }
        if let Some(outcome) = self.hook(Activity::StartedHook) {
            self.greeted(outcome);
        }
    }

    /// Runs a hook; its outcome, if it is through at once.
    pub(super) fn hook(&mut self, activity: Activity) -> Option<Outcome> {
        self.engine().activity = activity;
        let waker = waker(self.base_ptr());
        let mut result = None;
        // SAFETY: no future is parked, and the last reference to the engine has ended: the whole body is free until the hook has it. The
        // context reaches the engine by itself, so `engine` is not used after the state was looked up.
        let Body {
            state,
            ctx,
            pending: place,
            engine,
            ..
        } = unsafe { &mut *self.body() };
        // SAFETY: the flag is the one of this cell.
        let Some(actor) = (unsafe { state.get(&engine.present) }) else {
            return Some(Ok(()));
        };
        let slot = HookSlot::new(place, &waker, &mut result);
        let step = match activity {
            Activity::StopHook => actor.stop(ctx, slot),
            Activity::StartedHook => actor.started(ctx, slot),
            Activity::RestartHook => actor.moment(HookEvent::Restart, ctx, slot),
            Activity::PassivateHook => actor.moment(HookEvent::Passivate, ctx, slot),
            Activity::StateHook(before) => {
                actor.moment(HookEvent::StateChange(state_at(before)), ctx, slot)
            }
            Activity::StartHook | Activity::Message => actor.start(ctx, slot),
        };
        drop(step);
        if self.pending().is_none() {
            return Some(result.unwrap_or(Ok(())));
        }
        let limit = self.hook_limit();
        self.wake_at(time::later(time::now(), limit));
        None
    }

    /// How long the hook that runs may take.
    fn hook_limit(&mut self) -> Duration {
        let starts = matches!(
            self.engine().activity,
            Activity::StartHook | Activity::StartedHook
        );
        let options = self.options();
        if starts {
            options
                .and_then(|options| options.start_timeout)
                .unwrap_or(START_TIMEOUT)
        } else {
            options
                .and_then(|options| options.stop_timeout)
                .unwrap_or(STOP_TIMEOUT)
        }
    }

    /// The hook that is pending is to be given up, if its time is over.
    pub(super) fn hook_is_over(&mut self) -> Option<Outcome> {
        if self.engine().activity == Activity::Message || !self.is_due() {
            return None;
        }
        let limit = self.hook_limit();
        let parked = self.pending().take();
        // The future is a user's value: its drop may panic, and the hook is over all the same.
        contain(|| drop(parked));
        Some(Err(StartError::new(HookTimeout(limit))))
    }

    /// The start hook is through.
    pub(super) fn started(&mut self, outcome: Outcome) {
        let failure = match outcome {
            Ok(()) => match self.take_failure() {
                None => {
                    let engine = self.engine();
                    engine.phase = Phase::after_start::<A>();
                    let before = std::mem::replace(&mut engine.start, Start::Through);
                    // SAFETY: the hook is through, and the context is free.
                    if unsafe { &(*self.body()).ctx }.stops_at_once() {
                        // Who inherits its messages must not start the next one for them, and so on for ever.
                        self.notify_handoff("its start hook stopped it");
                    }
                    if before == Start::First {
                        self.announce();
                    } else {
                        self.tell_restart();
                    }
                    self.shed();
                    return;
                }
                Some(failure) => failure,
            },
            Err(error) => Failure::Start(error.shared()),
        };
        self.failed(failure);
    }

    /// The hook after the start is through.
    pub(super) fn greeted(&mut self, outcome: Outcome) {
        match outcome {
            Ok(()) => {
                self.engine().phase = Phase::Running;
                self.shed();
            }
            Err(error) => self.failed(Failure::Start(error.shared())),
        }
    }

    /// Gives the memory back that only the start has needed: it is more than the rest of an idle actor.
    fn shed(&mut self) {
        if self.rare_if_any().is_some_and(|rare| rare.is_vacant()) {
            // SAFETY: the hook is through, and with it every borrow by its context; the one of the line above has ended.
            unsafe { (*self.body()).rare = None };
        }
    }

    /// Fetches a grain's factory and handoff from its owner.
    pub(super) fn attach(&mut self) {
        if <A::Remoting as Remoting>::REMOTE
            && let Some(owner) = self.base().owner().cloned()
            && !std::mem::replace(&mut self.rare().is_attached, true)
            && let Some(parts) = owner.parts()
            && let Ok(parts) = parts.downcast::<OwnerParts<A>>()
        {
            let extras = self.rare();
            (extras.factory, extras.handoff) = (Some(parts.factory), Some(parts.handoff));
        }
    }

    /// Kills a grain whose state may have been superseded on another node.
    #[inline]
    pub(super) fn check_fence(&mut self) {
        if <A::Remoting as Remoting>::REMOTE
            && let Some(owner) = self.base().owner()
            && owner.is_stale()
            && self.engine().stop != Some(StopKind::Kill)
        {
            self.stop_asked(StopKind::Kill);
        }
    }

    /// Tells those who look on that a restart is through.
    pub(super) fn tell_restart(&mut self) {
        let count = self.base().restarts();
        if count > 0 {
            self.base()
                .event(|path, uid| Lifecycle::Restarted { path, uid, count });
        }
    }

    /// Tells the handoff why the actor did not start, so that it can tell those whose messages it inherits.
    pub(super) fn notify_handoff(&mut self, why: &(impl fmt::Display + ?Sized)) {
        self.attach();
        if let Some(handoff) = self.rare_if_any().and_then(|rare| rare.handoff.as_mut()) {
            handoff.not_started(&why.to_string());
        }
    }

    /// Makes a started actor visible, and tells the one who spawned it.
    fn announce(&mut self) {
        let base = self.base();
        if let Some(path) = base.named() {
            base.services()
                .publish(path, AnyRef::borrow(self.base_ptr()));
        }
        base.event(|path, uid| Lifecycle::Started { path, uid });
        if let Some(spawner) = self.rare_if_any().and_then(|rare| rare.spawner.take()) {
            spawner.send(Ok(()));
        }
    }

    /// Somebody asked the actor to end.
    pub(super) fn stop_asked(&mut self, kind: StopKind) {
        let stronger = |kind| match kind {
            StopKind::Drain => 0,
            StopKind::Stop => 1,
            StopKind::Kill => 2,
        };
        let engine = self.engine();
        engine.attention = true;
        if engine
            .stop
            .is_none_or(|before| stronger(before) < stronger(kind))
        {
            engine.stop = Some(kind);
            if kind == StopKind::Drain {
                let head = self.head();
                let end = head.lane.end(&head.base.gate);
                if let Some(side) = self.side() {
                    side.seal();
                }
                if let Some(bound) = &self.base().bound {
                    bound.drain();
                }
                self.rare().drain = Some(end);
            }
        }
        if kind == StopKind::Kill {
            self.drop_pending();
            match self.engine().phase {
                // A stop that is under way goes on, without its hook and with its children killed.
                Phase::New
                | Phase::Started
                | Phase::Running
                | Phase::Renewing
                | Phase::Restarting
                | Phase::Leaving
                | Phase::Stopping => self.enter(Phase::Stopping),
                Phase::Ended => {}
            }
        }
    }

    /// Drops the pending future, whatever it was doing.
    pub(super) fn drop_pending(&mut self) {
        let parked = self.pending().take();
        // The future is a user's value: its drop may panic, and the actor goes on anyway.
        contain(|| drop(parked));
        self.drop_context();
        self.forget_observed();
    }

    /// Whether to stop now: a drain waits until everything was handled that was in the mailbox when it was asked, and for the
    /// answers that are still made.
    pub(super) fn stop_is_due(&mut self) -> bool {
        // SAFETY: no future is parked when a phase is decided, so nobody else borrows the context.
        let own = unsafe { &mut (*self.body()).ctx }.take_stop();
        if let Some(kind) = own {
            self.stop_asked(kind);
        }
        let engine = self.engine();
        match engine.stop {
            None => false,
            Some(StopKind::Stop | StopKind::Kill) => true,
            // One that is suspended would never come to the end of its mailbox.
            Some(StopKind::Drain) if engine.held => true,
            Some(StopKind::Drain) => {
                let end = self.rare().drain;
                // SAFETY: this turn owns the actor, and asks before each message, so before the lane settles.
                if end.is_some_and(|end| unsafe { self.head().lane.is_past(end) }) {
                    // The lane can say so only until it goes on.
                    self.rare().drain = None;
                }
                self.rare().drain.is_none() && !self.has_messages_inside() && !self.owes_answers()
            }
        }
    }

    /// Whether the actor drains, and is past everything that was in its mailbox when it was asked to. What is in there now
    /// came later, unless the mailbox is one with a lock, which takes nothing later.
    pub(super) fn drains_past(&mut self) -> bool {
        let engine = self.engine();
        engine.stop == Some(StopKind::Drain) && !engine.side && self.rare().drain.is_none()
    }

    /// An actor that drains has handled everything from its mailbox but what an answer has to come for. Messages that came
    /// later are not handled, but for those of `reentrant` handlers: the answer may depend on them.
    pub(super) fn wait_to_drain(&mut self) -> Attend {
        if !A::Protocol::MANNERS {
            return match self.wait() {
                Some(exit) => Attend::Exit(exit),
                None => Attend::Phase,
            };
        }
        if self.budget == 0 {
            self.give_back();
            return Attend::Exit(Exit::Again);
        }
        // SAFETY: this turn owns the actor.
        let Some(message) = (unsafe { self.head().lane.pop_value() }) else {
            return match self.empty() {
                Some(exit) => Attend::Exit(exit),
                None => Attend::Again,
            };
        };
        self.budget -= 1;
        self.busy = 0;
        let room = self.room_of_lane();
        if message.is_special() || message.manner().reentrant {
            self.special(message, room);
        } else {
            let kept = self.keep(message, Origin::mailbox(room));
            let work = self.rare().work.get_or_insert_default();
            work.late.push(&mut work.messages, kept);
            self.publish_waiting();
        }
        if self.pending().is_some() {
            Attend::Phase
        } else {
            Attend::Again
        }
    }

    /// Handles no messages until the actor is reinstated.
    pub(super) fn suspend(&mut self) {
        let engine = self.engine();
        engine.attention = true;
        if !std::mem::replace(&mut engine.held, true) {
            let base = self.base();
            base.suspended.store(true, Ordering::Release);
            base.event(|path, uid| Lifecycle::Suspended { path, uid });
        }
    }

    /// Goes on after a suspension. One that failed too often starts with fresh state and a fresh budget.
    pub(super) fn reinstate(&mut self) {
        let engine = self.engine();
        if !std::mem::take(&mut engine.held) {
            return;
        }
        if engine.phase == Phase::Running {
            // It goes on with its state, which so has earned its stop hook.
            engine.start = Start::Through;
        }
        let base = self.base();
        base.suspended.store(false, Ordering::Release);
        base.event(|path, uid| Lifecycle::Reinstated { path, uid });
        self.touch_idle();
        let Some(rare) = self.rare_if_any() else {
            return;
        };
        let failed = std::mem::take(&mut rare.suspended_by_failure);
        let waiting = std::mem::take(&mut rare.escalated);
        if failed {
            let random = self.base().services().random();
            let pause = self.rare().budget.renew(time::now(), random);
            self.restart_after(pause);
        }
        self.reinstate_children(&waiting);
    }

    /// What an actor above decided for a failure that these children escalated is to go on.
    pub(super) fn reinstate_children(&self, waiting: &[u64]) {
        for uid in waiting {
            if let Some(child) = self.base().child(*uid) {
                child.send_system(SystemMessage::Reinstate);
            }
        }
    }

    pub(super) fn enter(&mut self, phase: Phase) {
        let engine = self.engine();
        engine.phase = phase;
        engine.children_told = false;
    }

    /// Tells the children to stop, and goes on when the last one has ended. Some: the turn must end.
    pub(super) fn wait_for_children(&mut self) -> Option<Exit> {
        let kind = match self.engine().stop {
            Some(StopKind::Kill) => StopKind::Kill,
            _ => StopKind::Stop,
        };
        if !self.engine().children_told {
            self.engine().children_told = true;
            for child in self.base().children() {
                child.stop(kind);
            }
            if self.fails_its_spawn() {
                let limit = self.options().and_then(|options| options.stop_timeout);
                let limit = limit.unwrap_or(STOP_TIMEOUT);
                self.wake_at(time::later(time::now(), limit));
            }
        }
        if self.base().await_children() {
            deadlock::wait_for_children(&AnyRef::borrow(self.base_ptr()));
            if self.fails_its_spawn() && self.is_due() {
                // The start may have failed because of a child that hangs, and somebody waits to be told.
                for child in self.base().children() {
                    child.stop(StopKind::Kill);
                }
            }
            return self.wait();
        }
        if self.engine().phase == Phase::Stopping {
            self.finish();
            return None;
        }
        self.rebuild()
    }

    /// Whether it ends before it has started, and somebody waits for its start.
    fn fails_its_spawn(&mut self) -> bool {
        let engine = self.engine();
        engine.start == Start::First && engine.phase == Phase::Stopping
    }

    /// Waits for a nudge. None: there was one already.
    pub(super) fn wait(&mut self) -> Option<Exit> {
        self.give_back();
        if self.base().gate.suspend() {
            return Some(Exit::Released);
        }
        self.look_again();
        None
    }

    /// Every child has ended: the stop hook, unless the actor was killed, has failed or never started.
    fn finish(&mut self) {
        self.check_fence();
        let engine = self.engine();
        let hook =
            A::HAS_STOP && engine.start == Start::Through && engine.stop != Some(StopKind::Kill);
        // SAFETY: no future is parked in a phase that waits for children, and the stop hook has not begun.
        unsafe { &mut (*self.body()).ctx }.close();
        // The phase is set first: a hook that panics is not run again.
        self.engine().phase = Phase::Ended;
        if hook && let Some(outcome) = self.hook(Activity::StopHook) {
            self.stopped(&outcome);
        }
    }

    /// The stop hook is through.
    pub(super) fn stopped(&mut self, outcome: &Outcome) {
        if let Err(error) = outcome {
            log::hook_failed(&self.base().path(), "stop", &error);
        }
        self.engine().phase = Phase::Ended;
    }

    /// Sees to it that the actor is woken at that moment, and forgets any earlier such wish.
    pub(super) fn wake_at(&mut self, at: time::Instant) {
        self.forget_due();
        let actor = AnyRef::borrow(self.base_ptr());
        let alarm = self.base().services().set_alarm(at, Alarm::Wake(actor));
        self.rare().due = Some(Due { at, alarm });
    }

    /// Whether the moment has come that the actor wanted to be woken at.
    pub(super) fn is_due(&mut self) -> bool {
        let due = self.rare_if_any().and_then(|rare| rare.due.as_ref());
        let is_due = due.is_none_or(|due| due.at <= time::now());
        if is_due {
            self.forget_due();
        }
        is_due
    }

    pub(super) fn forget_due(&mut self) {
        if let Some(due) = self.rare_if_any().and_then(|rare| rare.due.take()) {
            self.base().services().cancel_alarm(due.alarm);
        }
    }
}
