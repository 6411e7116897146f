//! The circuit breaker state machine. It uses no clock or lock and never waits.
//!
//! Times are relative to the breaker's creation. Each transition starts a new generation, `era`. A
//! permit records its generation, and results from earlier generations are ignored.

use std::fmt;
use std::time::Duration;

use crate::pattern::breaker::config::Config;
use crate::pattern::breaker::window::{Counts, Window};

/// The state of a circuit breaker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum BreakerState {
    /// All calls are admitted and their outcomes recorded.
    Closed,
    /// All calls are rejected.
    Open,
    /// A limited number of calls are admitted as probes.
    HalfOpen,
}

impl fmt::Display for BreakerState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Closed => "closed",
            Self::Open => "open",
            Self::HalfOpen => "half-open",
        })
    }
}

/// The outcome of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    Success,
    Failure,
    /// The result was neutral or the call was canceled.
    Neutral,
}

/// Permission for one call, tagged with its generation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Permit {
    pub(super) era: u64,
}

/// A state transition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[must_use = "transitions must be reported"]
pub(super) struct Moved {
    pub(super) from: BreakerState,
    pub(super) to: BreakerState,
    pub(super) era: u64,
}

#[derive(Debug, Clone, Copy)]
enum Phase {
    Closed {
        /// Failures since the last success.
        consecutive: u32,
    },
    Open {
        until: Duration,
    },
    /// Forced open until reset.
    Held,
    HalfOpen {
        since: Duration,
        running: u32,
        successes: u32,
    },
}

/// The circuit.
#[derive(Debug)]
pub(super) struct Machine {
    config: Config,
    phase: Phase,
    window: Window,
    era: u64,
    refused: u64,
    opened: u64,
}

/// A snapshot of the state and counters.
#[derive(Debug, Clone, Copy)]
pub(super) struct Snapshot {
    pub(super) state: BreakerState,
    pub(super) held: bool,
    pub(super) counts: Counts,
    pub(super) consecutive: u32,
    pub(super) probes: u32,
    pub(super) refused: u64,
    pub(super) opened: u64,
    pub(super) retry_after: Option<Duration>,
}

impl Machine {
    pub(super) fn new(config: Config) -> Self {
        Self {
            window: Window::new(config.window, config.buckets),
            config,
            phase: Phase::Closed { consecutive: 0 },
            era: 0,
            refused: 0,
            opened: 0,
        }
    }

    pub(super) fn state(&self) -> BreakerState {
        match self.phase {
            Phase::Closed { .. } => BreakerState::Closed,
            Phase::Open { .. } | Phase::Held => BreakerState::Open,
            Phase::HalfOpen { .. } => BreakerState::HalfOpen,
        }
    }

    pub(super) fn era(&self) -> u64 {
        self.era
    }

    /// Admits a call, or returns how long to wait before retrying.
    pub(super) fn admit(&mut self, now: Duration) -> (Result<Permit, Duration>, Option<Moved>) {
        let mut moved = None;
        let refused = match &mut self.phase {
            Phase::Closed { .. } => None,
            Phase::Held => Some(Duration::MAX),
            Phase::Open { until } if now < *until => Some(*until - now),
            Phase::Open { .. } => {
                moved = self.enter(Self::half_open(now));
                None
            }
            Phase::HalfOpen { since, running, .. } if *running >= self.config.half_open_calls => {
                let given_up = since.saturating_add(self.config.open_for);
                if now < given_up {
                    Some(given_up - now)
                } else {
                    // Replace hung probes, which would keep the circuit half-open forever.
                    let _same_state = self.enter(Self::half_open(now));
                    None
                }
            }
            Phase::HalfOpen { running, .. } => {
                *running += 1;
                None
            }
        };
        let admitted = match refused {
            Some(retry_after) => {
                self.refused = self.refused.saturating_add(1);
                Err(retry_after)
            }
            None => Ok(Permit { era: self.era }),
        };
        (admitted, moved)
    }

    /// Records the outcome of an admitted call.
    pub(super) fn finish(
        &mut self,
        now: Duration,
        permit: Permit,
        outcome: Outcome,
    ) -> Option<Moved> {
        if permit.era != self.era {
            return None;
        }
        match (&mut self.phase, outcome) {
            (Phase::Closed { .. }, Outcome::Neutral) | (Phase::Open { .. } | Phase::Held, _) => {
                None
            }
            (Phase::Closed { consecutive }, outcome) => {
                let failed = outcome == Outcome::Failure;
                *consecutive = if failed {
                    consecutive.saturating_add(1)
                } else {
                    0
                };
                let in_a_row = *consecutive;
                self.window.count(now, failed);
                if failed && self.is_too_much(now, in_a_row) {
                    return self.open(now);
                }
                None
            }
            (Phase::HalfOpen { .. }, Outcome::Failure) => self.open(now),
            (
                Phase::HalfOpen {
                    running, successes, ..
                },
                outcome,
            ) => {
                *running = running.saturating_sub(1);
                if outcome == Outcome::Success {
                    *successes = successes.saturating_add(1);
                }
                if *successes >= self.config.half_open_successes {
                    return self.reset();
                }
                None
            }
        }
    }

    /// Refuses every call until the circuit is reset.
    pub(super) fn hold(&mut self) -> Option<Moved> {
        self.opened = self.opened.saturating_add(1);
        self.enter(Phase::Held)
    }

    /// Closes the circuit and clears the window.
    pub(super) fn reset(&mut self) -> Option<Moved> {
        self.window.clear();
        self.enter(Phase::Closed { consecutive: 0 })
    }

    pub(super) fn snapshot(&mut self, now: Duration) -> Snapshot {
        let mut consecutive = 0;
        let mut probes = 0;
        let mut retry_after = None;
        match self.phase {
            Phase::Closed {
                consecutive: failures,
            } => consecutive = failures,
            Phase::Open { until } => retry_after = Some(until.saturating_sub(now)),
            Phase::Held => retry_after = Some(Duration::MAX),
            Phase::HalfOpen { running, .. } => probes = running,
        }
        Snapshot {
            state: self.state(),
            held: matches!(self.phase, Phase::Held),
            counts: self.window.total(now),
            consecutive,
            probes,
            refused: self.refused,
            opened: self.opened,
            retry_after,
        }
    }

    fn is_too_much(&mut self, now: Duration, in_a_row: u32) -> bool {
        let counts = self.window.total(now);
        self.config.consecutive.is_some_and(|most| in_a_row >= most)
            || counts.calls() >= u64::from(self.config.min_calls)
                && counts.failure_rate() >= self.config.failure_rate
    }

    fn open(&mut self, now: Duration) -> Option<Moved> {
        self.opened = self.opened.saturating_add(1);
        let until = now.saturating_add(self.config.open_for);
        self.enter(Phase::Open { until })
    }

    /// Returns the half-open phase with one probe in flight.
    fn half_open(now: Duration) -> Phase {
        Phase::HalfOpen {
            since: now,
            running: 1,
            successes: 0,
        }
    }

    /// Starts a new generation. Returns `None` if the public state is unchanged.
    fn enter(&mut self, phase: Phase) -> Option<Moved> {
        let from = self.state();
        self.phase = phase;
        self.era += 1;
        let to = self.state();
        let era = self.era;
        (from != to).then_some(Moved { from, to, era })
    }
}
