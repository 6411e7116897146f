//! Passivation: stopping an idle actor to free its memory.
//!
//! ```text
//!   mailbox empty ──▶ check ─┬─ not yet ───────▶ idle; a timer triggers the next check
//!     ▲    ▲                 ├─ not now ───────▶ idle; outstanding work wakes the actor
//!     │    └── timer fires ──┘
//!     └─────── message       └─ passivate ─────▶ Stopping, with its reason `Passivated`
//! ```
//!
//! The check runs only when a turn finds the mailbox empty, and only for actors that can be
//! passivated, so it has no per-message cost. Activity is detected from the processed-message
//! count. There is at most one timer, and messages do not reset it: if it fires early, it is set
//! for the remaining time.
//!
//! The check reads the context, so no future may be parked. That holds when a turn finds the mailbox
//! empty, but a passivation command may arrive while a handler is pending.
//!
//! The timer may fire after termination. It holds a counted reference, and the wake has no effect.

use std::time::Duration;

use crate::actor::cell::Due;
use crate::actor::cell::services::TimerEvent;
use crate::actor::cell::turn::Turn;
use crate::actor::event::Lifecycle;
use crate::actor::options::Passivation;
use crate::base::limits::PASSIVATION_POLL_INTERVAL;
use crate::base::time::{self, Instant};

/// A passivation command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Leave {
    /// Disables passivation until resumed.
    Pause,
    /// Enables passivation and restarts the idle period.
    Resume,
    /// Passivates the actor now if it is idle.
    Now,
    /// Notes that a repeating schedule would end with this activation of a grain.
    Scheduled,
}

/// The actor's passivation policy and state.
pub(crate) struct Idle {
    when: Passivation,
    pub(in crate::actor::cell) paused: bool,
    /// Whether a repeating schedule has been created for this activation of a grain.
    pub(in crate::actor::cell) has_schedule: bool,
    /// The processed-message count at the last check.
    seen: u64,
    /// The actor's own timer ticks since the last check. They do not count as activity.
    ticks: u64,
    /// Whether there was activity other than a message.
    touched: bool,
    /// When the actor was last used, as far as is known.
    last: Option<Instant>,
    timer_id: Option<Due>,
}

/// The result of a passivation check.
#[derive(Debug, PartialEq, Eq)]
enum Verdict {
    /// Keep the actor active.
    Stay,
    /// Passivate at this instant unless there is activity.
    At(Instant),
    /// Passivate now.
    Leave,
}

impl Idle {
    /// Returns `None` if the actor can be neither passivated nor evicted.
    #[inline]
    pub(crate) fn new(when: Passivation, evictable: bool) -> Option<Box<Self>> {
        (evictable || when != Passivation::Never).then(|| {
            Box::new(Self {
                when,
                paused: false,
                has_schedule: false,
                seen: 0,
                ticks: 0,
                touched: false,
                last: None,
                timer_id: None,
            })
        })
    }

    /// Returns `true` if the policy needs a timer.
    pub(in crate::actor::cell) fn has_clock(&self) -> bool {
        matches!(self.when, Passivation::Idle(_))
    }

    /// Evaluates the policy when the mailbox is empty. `processed` is the total message count.
    fn look(&mut self, processed: u64, now: Instant) -> Verdict {
        let handled = processed.saturating_sub(self.seen);
        self.seen = processed;
        let ticks = std::mem::take(&mut self.ticks);
        let used = std::mem::take(&mut self.touched) || handled > ticks;
        let last = match self.last {
            Some(last) if !used => last,
            Some(_) | None => *self.last.insert(now),
        };
        match self.when {
            _ if self.paused => Verdict::Stay,
            Passivation::Never => Verdict::Stay,
            Passivation::Messages(limit) if processed >= limit.max(1) => Verdict::Leave,
            Passivation::Messages(_) => Verdict::Stay,
            Passivation::Idle(limit) => {
                // Give a new actor time to receive the message it was spawned for.
                let at = time::later(last, limit.max(Duration::from_millis(1)));
                if at <= now {
                    Verdict::Leave
                } else {
                    Verdict::At(at)
                }
            }
        }
    }

    /// A message of the actor's own timer is about to be handled.
    pub(in crate::actor::cell) fn tick(&mut self) {
        self.ticks += 1;
    }

    /// Records activity other than a message.
    pub(in crate::actor::cell) fn touch(&mut self) {
        self.touched = true;
    }
}

impl Turn<'_> {
    pub(in crate::actor::cell) fn idle(&mut self) -> Option<&mut Idle> {
        self.extras_if_any()?.idle.as_deref_mut()
    }

    /// Records activity other than a message.
    pub(in crate::actor::cell) fn touch_idle(&mut self) {
        if let Some(idle) = self.idle() {
            idle.touch();
        }
    }

    /// Checks for passivation when the mailbox is empty. Returns `true` if the actor began to
    /// passivate or handled system messages, so the turn must reevaluate its state.
    #[cold]
    pub(in crate::actor::cell) fn check_idle(&mut self) -> bool {
        let processed = self.base().processed();
        let now = time::now();
        let verdict = self.idle().map(|idle| idle.look(processed, now));
        match verdict {
            None | Some(Verdict::Stay) => false,
            Some(Verdict::At(at)) => {
                self.check_by(at, now);
                false
            }
            Some(Verdict::Leave) => {
                if !self.poll_passivatable(now) {
                    return false;
                }
                // System messages come first, because they may prevent passivation.
                if self.claim.take_wakeup() {
                    self.handle_system_messages();
                } else {
                    self.passivate();
                }
                true
            }
        }
    }

    /// Handles a passivation command.
    pub(in crate::actor::cell) fn handle_passivation_command(&mut self, what: Leave) {
        let now = time::now();
        // A grain has no policy of its own, but its eviction depends on these commands.
        if self.idle().is_none() && self.base().owner().is_some() {
            self.extras().idle = Idle::new(Passivation::Never, true);
        }
        let Some(idle) = self.idle() else { return };
        match what {
            Leave::Scheduled => idle.has_schedule = true,
            Leave::Pause => idle.paused = true,
            Leave::Resume => {
                idle.paused = false;
                idle.touched = true;
            }
            Leave::Now => {
                let runs = self.lifecycle().is_available();
                let paused = self.idle().is_none_or(|idle| idle.paused);
                if runs && !paused && !self.claim.is_parked() && self.poll_passivatable(now) {
                    self.passivate();
                }
            }
        }
    }

    /// Returns `true` if nothing prevents passivation. Otherwise the actor is woken when that may
    /// have changed.
    fn poll_passivatable(&mut self, now: Instant) -> bool {
        if !self.claim.is_queue_empty() || self.locked_mailbox().is_some_and(|side| side.len() > 0)
        {
            return false;
        }
        // No check is scheduled: a reply or a timer wakes the actor, and unstashing takes a message.
        if self
            .work_if_any()
            .is_some_and(|work| work.prevents_passivation() || work.timers.has_one_shot())
        {
            return false;
        }
        if self.claim.ctx().has_tasks() {
            self.check_by(time::later(now, PASSIVATION_POLL_INTERVAL), now);
            return false;
        }
        // The last child wakes the actor when it ends.
        !self.base().await_children()
    }

    fn passivate(&mut self) {
        self.base()
            .event(|path, uid| Lifecycle::Passivated { path, uid });
        let has_hook = self.vtable().has_passivate;
        self.lifecycle().passivate(has_hook);
    }

    /// Ensures that a check runs no later than `at`.
    fn check_by(&mut self, at: Instant, now: Instant) {
        let set = self.idle().and_then(|idle| idle.timer_id.as_ref());
        if set.is_some_and(|set| set.at > now && set.at <= at) {
            return;
        }
        self.cancel_idle_timer();
        let actor = self.claim.to_any_ref();
        let timer_id = self
            .base()
            .services()
            .set_timer_event(at, TimerEvent::Wake(actor));
        if let Some(idle) = self.idle() {
            idle.timer_id = Some(Due { at, timer_id });
        }
    }

    /// Cancels the passivation timer.
    pub(in crate::actor::cell) fn cancel_idle_timer(&mut self) {
        if let Some(due) = self.idle().and_then(|idle| idle.timer_id.take()) {
            self.base().services().cancel_timer_event(due.timer_id);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{Idle, Verdict};
    use crate::actor::options::Passivation;
    use crate::base::time::now;

    const MINUTE: Duration = Duration::from_secs(60);

    fn idle(when: Passivation) -> Box<Idle> {
        Idle::new(when, false).expect("it leaves")
    }

    #[test]
    fn only_passivatable_actors_are_checked() {
        assert!(Idle::new(Passivation::Never, false).is_none());
        assert!(Idle::new(Passivation::Never, true).is_some());
        let mut stays = Idle::new(Passivation::Never, true).unwrap();
        assert_eq!(stays.look(9, now()), Verdict::Stay);
    }

    #[test]
    fn idle_time_starts_at_first_check_and_resets_per_message() {
        let start = now();
        let mut idle = idle(Passivation::Idle(MINUTE));
        assert_eq!(idle.look(0, start), Verdict::At(start + MINUTE));
        let later = start + MINUTE / 2;
        assert_eq!(idle.look(0, later), Verdict::At(start + MINUTE));
        assert_eq!(idle.look(1, later), Verdict::At(later + MINUTE));
        assert_eq!(idle.look(1, start + MINUTE), Verdict::At(later + MINUTE));
        assert_eq!(idle.look(1, later + MINUTE), Verdict::Leave);
    }

    #[test]
    fn messages_of_own_timers_do_not_count_as_use() {
        let start = now();
        let mut idle = idle(Passivation::Idle(MINUTE));
        assert_eq!(idle.look(0, start), Verdict::At(start + MINUTE));
        idle.tick();
        let later = start + MINUTE / 2;
        assert_eq!(idle.look(1, later), Verdict::At(start + MINUTE));
        idle.tick();
        assert_eq!(
            idle.look(3, later),
            Verdict::At(later + MINUTE),
            "a message beside it"
        );
    }

    #[test]
    fn paused_passivation_restarts_on_resume() {
        let start = now();
        let mut idle = idle(Passivation::Idle(MINUTE));
        idle.paused = true;
        assert_eq!(idle.look(0, start), Verdict::Stay);
        assert_eq!(idle.look(0, start + 2 * MINUTE), Verdict::Stay);
        idle.paused = false;
        idle.touch();
        let resumed = start + 3 * MINUTE;
        assert_eq!(idle.look(0, resumed), Verdict::At(resumed + MINUTE));
    }

    #[test]
    fn message_limit_passivates_and_zero_counts_as_one() {
        let mut after = idle(Passivation::Messages(3));
        assert_eq!(after.look(2, now()), Verdict::Stay);
        assert_eq!(after.look(3, now()), Verdict::Leave);
        let mut after = idle(Passivation::Messages(0));
        assert_eq!(after.look(0, now()), Verdict::Stay);
        assert_eq!(after.look(1, now()), Verdict::Leave);
    }
}
