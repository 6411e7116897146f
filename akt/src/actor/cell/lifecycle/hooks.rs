//! The restart, passivation and state-change hooks.
//!
//! Like a handler, each runs between messages, and the actor waits for it. A restart or passivation
//! proceeds even if its hook fails.

use std::time::Duration;

use crate::actor::cell::future::Outcome;
use crate::actor::cell::log;
use crate::actor::cell::turn::{Next, Turn};
use crate::actor::cell::{Activity, Phase, Start};
use crate::base::time;
use crate::supervision::Failure;

impl Turn {
    /// Begins a restart that builds new state after `pause`.
    pub(in crate::actor::cell) fn renew_after(&mut self, pause: Duration) {
        if self.vtable().has_restart && self.engine().start != Start::First {
            self.extras().pause = pause;
            self.enter(Phase::Renewing);
        } else {
            self.rebuild_after(pause);
        }
    }

    fn rebuild_after(&mut self, pause: Duration) {
        self.enter(Phase::Restarting);
        #[cfg(feature = "cluster")]
        self.note_interruption();
        if pause.is_zero() {
            self.forget_due();
        } else {
            self.wake_at(time::later(time::now(), pause));
        }
    }

    /// Runs the restart hook on the old state.
    pub(in crate::actor::cell) fn give_up(&mut self) {
        if let Some(outcome) = self.hook(Activity::RestartHook) {
            self.given_up(&outcome);
        }
    }

    pub(in crate::actor::cell) fn given_up(&mut self, outcome: &Outcome) {
        self.log_moment("restart", outcome);
        let pause = self.extras().pause;
        self.rebuild_after(pause);
    }

    /// Runs the passivation hook.
    pub(in crate::actor::cell) fn run_passivate_hook(&mut self) {
        if let Some(outcome) = self.hook(Activity::PassivateHook) {
            self.left(&outcome);
        }
    }

    pub(in crate::actor::cell) fn left(&mut self, outcome: &Outcome) {
        self.log_moment("passivate", outcome);
        self.enter(Phase::Stopping);
    }

    fn log_moment(&self, hook: &str, outcome: &Outcome) {
        if let Err(error) = outcome {
            log::hook_failed(&self.base().log_path(), hook, &error);
        }
    }

    /// Runs the state-change hook if the last message changed the behavior state.
    pub(in crate::actor::cell) fn tell_state(&mut self) -> Option<Next> {
        let before = self.work_if_any()?.left.take()?;
        let now = self.engine().state;
        if before == now {
            return None;
        }
        let outcome = self.hook(Activity::StateHook(before));
        Some(match outcome {
            Some(outcome) => {
                self.state_told(outcome);
                Next::Again
            }
            None => Next::Phase,
        })
    }

    pub(in crate::actor::cell) fn state_told(&mut self, outcome: Outcome) {
        if let Err(error) = outcome {
            self.failed(Failure::Start(error.shared()).into());
        }
    }
}
