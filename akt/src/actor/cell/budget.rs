//! Limits the length of a turn, so that one actor cannot monopolize its worker.

use std::time::Instant;

use crate::base::sync::spin;
use crate::base::time::cpu_now;
use crate::dispatch::{self, Fairness, Pace};

/// The number of times to poll a slot that a producer has claimed but not published before
/// yielding.
const BUSY_LOOKS: u32 = 16;

/// How much more a turn may do. Each message, callback, restart and repeated poll costs one unit.
pub(super) struct TurnBudget {
    left: u32,
    /// The budget at the start of the turn.
    whole: u32,
    /// How often the turn has waited for a sender since the last message.
    busy_looks: u32,
    /// When a turn that is timed ends.
    until: Option<Instant>,
}

impl TurnBudget {
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn new(pace: Pace, fairness: &Fairness) -> Self {
        let (whole, until) = match pace {
            Pace::Budget => (fairness.throughput, None),
            Pace::Messages(messages) => (messages, None),
            _ => pace.limits(*fairness),
        };
        Self {
            left: whole,
            whole,
            busy_looks: 0,
            until,
        }
    }

    #[inline]
    pub(super) fn is_spent(&self) -> bool {
        self.left == 0
    }

    #[inline]
    pub(super) fn used(&self) -> u32 {
        self.whole - self.left
    }

    /// Spends one unit. Returns `false` if there is none left.
    #[inline]
    pub(super) fn try_spend(&mut self) -> bool {
        if self.is_spent() {
            return false;
        }
        self.left -= 1;
        true
    }

    /// Spends one unit on a message from the mailbox. The budget must not be spent.
    #[inline]
    pub(super) fn spend_on_message(&mut self) {
        self.left -= 1;
        self.busy_looks = 0;
    }

    /// Forfeits the rest if the time slice has expired, or if a woken task would otherwise wait
    /// behind a possibly slow message.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn check_time_slice(&mut self) {
        if let Some(until) = self.until
            && (dispatch::woke_task() || cpu_now() >= until)
        {
            self.left = 0;
        }
    }

    /// Spins briefly for a sender to publish its message. Returns `false` if the turn should yield
    /// instead.
    #[inline]
    pub(super) fn wait_for_sender(&mut self) -> bool {
        if self.busy_looks == BUSY_LOOKS {
            return false;
        }
        spin(&mut self.busy_looks);
        true
    }
}
