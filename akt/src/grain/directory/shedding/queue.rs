//! Decides from hang-ups whether one queue is overloaded. It reads no clock.
//!
//! Skipping the calls whose clients have left is enough after a stall. Under lasting overload it is
//! not: the first call that is still wanted is always about to be abandoned too, so every handler
//! runs for nothing. The sign of that is a run of *near misses*, which are calls whose clients left
//! just before their turn.

use std::time::Duration;

use crate::actor::call::requester::{Arrival, ClientId};
use crate::base::limits::{OVERLOAD_PERIOD_MAX, OVERLOAD_PERIOD_TIMEOUTS};
use crate::base::time::Instant;

/// How readily a queue counts as overloaded, and for how long.
pub(super) struct Rules {
    /// The score at which the queue is overloaded.
    score: u8,
    /// How long the queue must be empty to count as drained.
    gap: Duration,
    /// The longest overload, in waits of its clients. It never exceeds [`OVERLOAD_PERIOD_MAX`].
    period: u32,
}

impl Rules {
    /// For a queue that serves one call after another. Clients that leave at random times rarely
    /// reach this score.
    pub(super) const SEQUENTIAL: Self = Self {
        score: 8,
        gap: Duration::ZERO,
        period: OVERLOAD_PERIOD_TIMEOUTS,
    };

    /// For admission control, whose queues exist only while the store is saturated. They empty with
    /// each batch, and take seconds to recover once the store has been given too much.
    pub(super) const BATCHED: Self = Self {
        score: 1,
        gap: Duration::from_secs(10),
        period: u32::MAX,
    };
}

/// The hang-ups in a queue since it was last empty.
pub(super) struct HangUps {
    rules: &'static Rules,
    first_skip: Instant,
    last_turn: Instant,
    /// What was skipped since the last call that was still wanted.
    skipped: Skipped,
    /// Rises for a wanted call that follows a near miss, and falls for one that follows other skips.
    score: u8,
    impatient: Impatient,
    overload: Option<Overload>,
}

enum Skipped {
    Nothing,
    /// Their clients had left long before.
    EarlyHangUps,
    NearMiss {
        arrived: Instant,
        patience: Duration,
    },
}

/// The clients that have had near misses.
#[derive(Clone, Copy, PartialEq)]
enum Impatient {
    Nobody,
    One(ClientId),
    Several,
}

#[derive(Clone, Copy)]
struct Overload {
    patience: Duration,
    /// Refusals do not extend this, so they cannot sustain themselves.
    until: Instant,
}

impl HangUps {
    pub(super) fn new(rules: &'static Rules, now: Instant) -> Self {
        Self {
            rules,
            first_skip: now,
            last_turn: now,
            skipped: Skipped::Nothing,
            score: 0,
            impatient: Impatient::Nobody,
            overload: None,
        }
    }

    /// Returns `true` if the last delayed call had left the queue before `moment`.
    pub(super) fn has_drained_by(&self, moment: Instant) -> bool {
        self.last_turn + self.rules.gap < moment
    }

    /// Records the turn of a call whose client has left.
    pub(super) fn note_skipped(&mut self, call: &Arrival, left: Instant, now: Instant) {
        self.last_turn = now;
        let patience = left.saturating_duration_since(call.time);
        if now.saturating_duration_since(left) <= patience / 4 {
            self.skipped = Skipped::NearMiss {
                arrived: call.time,
                patience,
            };
            self.impatient = match self.impatient {
                Impatient::Nobody => Impatient::One(call.client.id),
                Impatient::One(client) if client == call.client.id => self.impatient,
                _ => Impatient::Several,
            };
        } else if matches!(self.skipped, Skipped::Nothing) {
            self.skipped = Skipped::EarlyHangUps;
        }
    }

    /// Records the turn of a call whose client still waits.
    pub(super) fn note_wanted(&mut self, now: Instant) {
        self.last_turn = now;
        self.overload.take_if(|overload| overload.until <= now);
        match std::mem::replace(&mut self.skipped, Skipped::Nothing) {
            Skipped::Nothing => {}
            Skipped::EarlyHangUps => self.score = self.score.saturating_sub(1),
            Skipped::NearMiss { arrived, patience } => {
                self.score = self.rules.score.min(self.score + 1);
                // A single stall delays only the calls that had arrived when it ended.
                if self.score == self.rules.score && arrived > self.first_skip {
                    let period = patience.saturating_mul(self.rules.period);
                    let until = now + period.min(OVERLOAD_PERIOD_MAX);
                    let overload = self.overload.get_or_insert(Overload { patience, until });
                    // The hastiest clients must not decide for the others.
                    overload.patience = overload.patience.max(patience);
                }
            }
        }
    }

    /// Returns how long the call's client is expected to wait, if the queue is overloaded for it.
    pub(super) fn patience_of(&self, call: &Arrival) -> Option<Duration> {
        let patience = self.overload?.patience;
        let is_other_client = matches!(self.impatient, Impatient::One(id) if id != call.client.id);
        let waits_longer = call
            .client
            .stated_timeout
            .is_some_and(|own| own / 2 > patience);
        if is_other_client || waits_longer || self.has_drained_by(call.time) {
            return None;
        }
        Some(patience)
    }
}
