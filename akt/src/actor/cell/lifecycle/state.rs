//! Where an actor is in its life, and what has been asked of it. Nothing here runs user code.
//!
//! ```text
//!  New ── start hook ──▶ Started ── started hook ──▶ Running ── stop or drain ──▶ Stopping ──▶ Ended
//!   ▲                                                 │   │                          ▲
//!   └── new state ── Restarting ◀── RestartHook ◀─────┘   └─ idle ─▶ Passivating ────┘
//!                                               failure
//! ```
//!
//! A phase whose hook the actor lacks is skipped. A failed start hook leads to a restart too. A kill,
//! or a failure with no restart left, leads from any phase to `Stopping`.
//!
//! Requests come at any time, and are only recorded. The turn acts on them between messages, and
//! changes the phase when a hook has ended or the children have. A suspension is not a phase: the
//! actor is `Running`, but handles no messages.

use crate::actor::cell::CellVTable;
use crate::actor::message::StopReason;
use crate::actor::refs::target::StopKind;

/// An actor's lifecycle phase.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::actor::cell) enum Phase {
    /// The start hook has not run.
    New,
    /// The actor is visible, and its `started` hook has not completed.
    Started,
    Running,
    /// The restart hook is running on the old state.
    RestartHook,
    /// Waits for its children to end, and for the pause before a restart to pass, before fresh
    /// state is built.
    Restarting,
    /// The passivation hook is running.
    Passivating,
    /// Waits for its children to end before its stop hook runs.
    Stopping,
    /// The actor terminates as soon as its stop hook, if any, completes.
    Ended,
}

impl Phase {
    /// Returns the phase in which a new state begins.
    #[inline]
    pub(in crate::actor::cell) fn first(vtable: &CellVTable) -> Self {
        if vtable.has_startup {
            Self::New
        } else {
            Self::after_start(vtable)
        }
    }

    /// Returns the phase that follows the start hook.
    #[inline]
    pub(super) fn after_start(vtable: &CellVTable) -> Self {
        if vtable.has_started {
            Self::Started
        } else {
            Self::Running
        }
    }
}

/// The progress of an actor's startup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Start {
    /// The actor has never started.
    First,
    /// The previous state failed, or its replacement has not started yet.
    Again,
    /// The state has started and not failed since, so the stop hook must run.
    Complete,
}

/// Why an actor ends by itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Cause {
    Failed,
    /// It had nothing to do.
    Passivated,
}

pub(in crate::actor::cell) struct LifecycleState {
    phase: Phase,
    start: Start,
    /// The strongest stop that was asked for.
    stop: Option<StopKind>,
    /// The cause of a termination that was not requested.
    cause: Option<Cause>,
    is_suspended: bool,
    /// Whether the children were told to stop in this phase.
    has_stopped_children: bool,
}

impl LifecycleState {
    /// An actor that begins after [`Phase::New`] has nothing to start.
    #[inline]
    pub(in crate::actor::cell) fn new(phase: Phase) -> Self {
        Self {
            phase,
            start: if phase == Phase::New {
                Start::First
            } else {
                Start::Complete
            },
            stop: None,
            cause: None,
            is_suspended: false,
            has_stopped_children: false,
        }
    }

    #[inline]
    pub(in crate::actor::cell) fn phase(&self) -> Phase {
        self.phase
    }

    /// Returns the strongest stop that was requested.
    #[inline]
    pub(in crate::actor::cell) fn stop(&self) -> Option<StopKind> {
        self.stop
    }

    #[inline]
    pub(in crate::actor::cell) fn is_killed(&self) -> bool {
        self.stop == Some(StopKind::Kill)
    }

    pub(in crate::actor::cell) fn is_suspended(&self) -> bool {
        self.is_suspended
    }

    /// Returns `true` until the actor has started for the first time.
    pub(in crate::actor::cell) fn is_first_start(&self) -> bool {
        self.start == Start::First
    }

    /// Returns `true` if the actor handles messages, and has not been asked to stop doing so.
    pub(in crate::actor::cell) fn is_available(&self) -> bool {
        self.phase == Phase::Running && self.stop.is_none() && !self.is_suspended
    }

    /// Returns `true` if the actor is stopping before its first start completed.
    pub(super) fn fails_its_spawn(&self) -> bool {
        self.is_first_start() && self.phase == Phase::Stopping
    }

    /// Returns `false` if the actor was killed, or its state has failed or never started.
    pub(super) fn may_run_stop_hook(&self) -> bool {
        self.start == Start::Complete && !self.is_killed()
    }

    pub(super) fn stop_reason(&self) -> StopReason {
        match self.cause {
            Some(Cause::Failed) => StopReason::Failed,
            _ if self.is_killed() => StopReason::Killed,
            Some(Cause::Passivated) => StopReason::Passivated,
            None => StopReason::Stopped,
        }
    }

    pub(in crate::actor::cell) fn enter(&mut self, phase: Phase) {
        self.phase = phase;
        self.has_stopped_children = false;
    }

    pub(super) fn mark_started(&mut self) {
        self.start = Start::Complete;
    }

    /// Marks the state as failed or discarded, so that its stop hook does not run.
    pub(in crate::actor::cell) fn mark_not_started(&mut self) {
        if self.start == Start::Complete {
            self.start = Start::Again;
        }
    }

    /// Records a stop request. Returns `false` if an earlier one is at least as strong.
    pub(super) fn request_stop(&mut self, kind: StopKind) -> bool {
        let strength = |kind| match kind {
            StopKind::Drain => 0,
            StopKind::Stop => 1,
            StopKind::Kill => 2,
        };
        let is_stronger = self
            .stop
            .is_none_or(|before| strength(before) < strength(kind));
        if is_stronger {
            if self.stop == Some(StopKind::Drain) && self.phase == Phase::Stopping {
                // The children may be draining, and must get the stronger request too.
                self.has_stopped_children = false;
            }
            self.stop = Some(kind);
        }
        is_stronger
    }

    /// Abandons the current phase after a kill. A stop that is in progress starts over, so that the
    /// children are killed too.
    pub(super) fn stop_as_killed(&mut self) {
        if self.phase != Phase::Ended {
            self.enter(Phase::Stopping);
        }
    }

    pub(in crate::actor::cell) fn stop_as_failed(&mut self) {
        self.mark_not_started();
        self.cause = Some(Cause::Failed);
        self.enter(Phase::Stopping);
    }

    pub(super) fn passivate(&mut self, has_hook: bool) {
        self.cause = Some(Cause::Passivated);
        self.enter(if has_hook {
            Phase::Passivating
        } else {
            Phase::Stopping
        });
    }

    /// Returns how to stop the children, the first time that it is called in a phase. With
    /// `passes_drain`, an actor that has drained lets its children drain.
    pub(super) fn take_stop_for_children(&mut self, passes_drain: bool) -> Option<StopKind> {
        if std::mem::replace(&mut self.has_stopped_children, true) {
            return None;
        }
        let has_drained = self.stop == Some(StopKind::Drain)
            && self.phase == Phase::Stopping
            && self.cause.is_none()
            && self.start == Start::Complete;
        Some(if self.is_killed() {
            StopKind::Kill
        } else if has_drained && passes_drain {
            StopKind::Drain
        } else {
            StopKind::Stop
        })
    }

    /// Returns `false` if the actor was suspended already.
    pub(super) fn suspend(&mut self) -> bool {
        !std::mem::replace(&mut self.is_suspended, true)
    }

    /// Makes an actor that is suspended for a failure wait for the decision. It does that in the
    /// `Running` phase, whichever phase has failed.
    pub(super) fn await_decision(&mut self) {
        self.mark_not_started();
        self.enter(Phase::Running);
    }

    /// Ends a suspension. Returns `false` if there was none.
    pub(super) fn reinstate(&mut self) -> bool {
        let was_suspended = std::mem::take(&mut self.is_suspended);
        if was_suspended && self.phase == Phase::Running {
            // The actor keeps its state, so its stop hook must run.
            self.mark_started();
        }
        was_suspended
    }

    /// Gives up the state for a restart, and with it any suspension. Returns `true` if there was one.
    pub(super) fn discard_state(&mut self) -> bool {
        self.mark_not_started();
        std::mem::take(&mut self.is_suspended)
    }
}

#[cfg(test)]
mod tests {
    use super::{LifecycleState, Phase, StopKind, StopReason};

    const PHASES: [Phase; 8] = [
        Phase::New,
        Phase::Started,
        Phase::Running,
        Phase::RestartHook,
        Phase::Restarting,
        Phase::Passivating,
        Phase::Stopping,
        Phase::Ended,
    ];

    fn kill(state: &mut LifecycleState) {
        state.request_stop(StopKind::Kill);
        state.stop_as_killed();
    }

    /// An actor that has started once.
    fn in_phase(phase: Phase) -> LifecycleState {
        let mut state = LifecycleState::new(Phase::Running);
        state.enter(phase);
        state
    }

    #[test]
    fn only_a_stronger_stop_replaces_a_request() {
        let by_strength = [StopKind::Drain, StopKind::Stop, StopKind::Kill];
        for (first_rank, first) in by_strength.into_iter().enumerate() {
            for (second_rank, second) in by_strength.into_iter().enumerate() {
                let mut state = in_phase(Phase::Running);
                assert!(state.request_stop(first));
                assert_eq!(state.request_stop(second), second_rank > first_rank);
                assert_eq!(state.stop(), Some(by_strength[first_rank.max(second_rank)]));
            }
        }
    }

    #[test]
    fn requests_leave_the_phase_to_the_turn() {
        for phase in PHASES {
            let mut state = in_phase(phase);
            assert_eq!(state.is_available(), phase == Phase::Running);
            assert!(!state.reinstate());
            assert!(state.suspend() && !state.suspend() && !state.is_available());
            assert!(state.reinstate() && !state.is_suspended());
            state.request_stop(StopKind::Drain);
            assert_eq!((state.phase(), state.is_available()), (phase, false));
        }
    }

    #[test]
    fn kill_reaches_the_children_in_every_phase_but_the_last() {
        for phase in PHASES {
            let mut state = in_phase(phase);
            assert_eq!(state.take_stop_for_children(true), Some(StopKind::Stop));
            kill(&mut state);
            let expected = match phase {
                Phase::Ended => (Phase::Ended, None),
                _ => (Phase::Stopping, Some(StopKind::Kill)),
            };
            assert_eq!(
                (state.phase(), state.take_stop_for_children(true)),
                expected
            );
            assert_eq!(state.take_stop_for_children(true), None);
        }
    }

    #[test]
    fn history_decides_the_reason_and_the_stop_hook() {
        type Event = fn(&mut LifecycleState);
        let fail: Event = LifecycleState::stop_as_failed;
        let passivate: Event = |state| state.passivate(false);
        let restart: Event = |state| assert!(!state.discard_state());
        let start: Event = LifecycleState::mark_started;
        let reinstate: Event = |state| assert!(state.reinstate());
        let escalate: Event = |state| {
            state.await_decision();
            state.suspend();
        };
        let table: [(&[Event], StopReason, bool); 10] = [
            (&[], StopReason::Stopped, true),
            (&[kill], StopReason::Killed, false),
            (&[fail], StopReason::Failed, false),
            (&[fail, kill], StopReason::Failed, false),
            (&[passivate], StopReason::Passivated, true),
            (&[passivate, kill], StopReason::Killed, false),
            (&[restart], StopReason::Stopped, false),
            (&[restart, start], StopReason::Stopped, true),
            (&[escalate], StopReason::Stopped, false),
            (&[escalate, reinstate], StopReason::Stopped, true),
        ];
        for (row, (events, reason, has_hook)) in table.into_iter().enumerate() {
            let mut state = in_phase(Phase::Running);
            for event in events {
                event(&mut state);
            }
            let found = (state.stop_reason(), state.may_run_stop_hook());
            assert_eq!(found, (reason, has_hook), "row {row}");
        }
    }

    #[test]
    fn failure_fails_the_spawn_only_before_the_first_start() {
        for has_started in [false, true] {
            let mut state = LifecycleState::new(Phase::New);
            if has_started {
                state.mark_started();
            }
            state.discard_state();
            state.stop_as_failed();
            assert_eq!(state.fails_its_spawn(), !has_started);
        }
    }
}
