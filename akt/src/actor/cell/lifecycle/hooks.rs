//! The restart, passivation and state-change hooks.
//!
//! Like a handler, each runs between messages, and the actor waits for it. A restart or passivation
//! proceeds even if its hook fails.

use std::time::Duration;

use crate::actor::cell::log;
use crate::actor::cell::raw::Outcome;
use crate::actor::cell::turn::{Next, Turn};
use crate::actor::cell::{Activity, Phase};
use crate::base::time;
use crate::supervision::Failure;

impl Turn<'_> {
    /// Begins a restart that builds new state after `pause`.
    pub(in crate::actor::cell) fn begin_restart(&mut self, pause: Duration) {
        if self.vtable().has_restart && !self.lifecycle().is_first_start() {
            self.extras().pause = pause;
            self.lifecycle().enter(Phase::RestartHook);
        } else {
            self.rebuild_after(pause);
        }
    }

    fn rebuild_after(&mut self, pause: Duration) {
        self.lifecycle().enter(Phase::Restarting);
        self.after_cancel();
        if pause.is_zero() {
            self.cancel_wakeup();
        } else {
            self.wake_at(time::later(time::now(), pause));
        }
    }

    /// Runs the restart hook on the old state.
    pub(in crate::actor::cell) fn run_restart_hook(&mut self) {
        if let Some(outcome) = self.hook(Activity::RestartHook) {
            self.restart_hook_ended(&outcome);
        }
    }

    pub(in crate::actor::cell) fn restart_hook_ended(&mut self, outcome: &Outcome) {
        self.log_hook_failure("restart", outcome);
        let pause = self.extras().pause;
        self.rebuild_after(pause);
    }

    /// Runs the passivation hook.
    pub(in crate::actor::cell) fn run_passivate_hook(&mut self) {
        if let Some(outcome) = self.hook(Activity::PassivateHook) {
            self.passivate_hook_ended(&outcome);
        }
    }

    pub(in crate::actor::cell) fn passivate_hook_ended(&mut self, outcome: &Outcome) {
        self.log_hook_failure("passivate", outcome);
        self.lifecycle().enter(Phase::Stopping);
    }

    fn log_hook_failure(&self, hook: &str, outcome: &Outcome) {
        if let Err(error) = outcome {
            log::hook_failed(&self.base().log_path(), hook, &error);
        }
    }

    /// Runs the state-change hook if the last message changed the behavior state.
    pub(in crate::actor::cell) fn run_state_hook(&mut self) -> Option<Next> {
        let before = self.work_if_any()?.previous_state.take()?;
        let now = self.engine().state;
        if before == now {
            return None;
        }
        let outcome = self.hook(Activity::StateHook(before));
        Some(match outcome {
            Some(outcome) => {
                self.state_hook_ended(outcome);
                Next::Again
            }
            None => Next::Phase,
        })
    }

    pub(in crate::actor::cell) fn state_hook_ended(&mut self, outcome: Outcome) {
        if let Err(error) = outcome {
            self.failed(Failure::Start(error.shared()).into());
        }
    }
}
