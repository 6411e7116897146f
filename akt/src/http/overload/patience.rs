//! Learns from hang-ups how long the clients of a route wait. It reads no clock.
//!
//! A call that is answered quickly says nothing about its client's patience. So a hang-up is weighed
//! only against the calls that have waited at least as long, including those that still wait.

use std::collections::VecDeque;
use std::time::Duration;

use crate::base::limits::{HTTP_MIN_PATIENCE, OVERLOAD_PERIOD_MAX};
use crate::base::time::Instant;

/// The hang-ups that an estimate needs. It exceeds the six connections of a browser.
const SAMPLES: usize = 8;
/// Calls that arrive within this time are counted together.
const COHORT: Duration = Duration::from_millis(20);
/// An estimate ends once no call has failed for this long.
const CALM: Duration = Duration::from_secs(2);

/// A hash of whatever tells clients apart. A collision only makes two of them count as one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ClientId(pub(super) u64);

#[derive(Default)]
pub(super) struct Patience {
    /// The calls in progress, oldest first. No cohort is empty.
    cohorts: VecDeque<Cohort>,
    round: Option<Round>,
    estimate: Option<Estimate>,
}

struct Cohort {
    start: Instant,
    calls: usize,
}

/// The hang-ups of calls that were waiting at the same time.
struct Round {
    start: Instant,
    /// The last [`SAMPLES`].
    samples: VecDeque<HangUp>,
    left: usize,
    /// The calls that were answered after a longer wait.
    stayed: usize,
}

#[derive(Clone, Copy)]
struct HangUp {
    waited: Duration,
    client: ClientId,
}

#[derive(Clone, Copy)]
struct Estimate {
    wait: Duration,
    /// Set while a single client accounts for most hang-ups.
    only: Option<ClientId>,
    learned: Instant,
    last_failure: Instant,
}

impl Round {
    fn median<T: Ord + Copy>(&self, field: fn(&HangUp) -> T) -> Option<T> {
        let mut values: Vec<T> = self.samples.iter().map(field).collect();
        values.sort_unstable();
        values.get(values.len() / 2).copied()
    }

    fn majority(&self) -> Option<ClientId> {
        // A value that fills more than half of a list is its median.
        let client = self.median(|sample| sample.client)?;
        let own = self.samples.iter().filter(|sample| sample.client == client);
        (own.count() > SAMPLES / 2).then_some(client)
    }
}

impl Patience {
    /// Returns how long `client` is expected to wait.
    pub(super) fn of(&mut self, client: ClientId, now: Instant) -> Option<Duration> {
        let estimate = self.current(now)?;
        let applies = estimate.only.is_none_or(|only| only == client);
        applies.then_some(estimate.wait)
    }

    pub(super) fn is_known(&mut self, now: Instant) -> bool {
        self.current(now).is_some()
    }

    /// While an estimate holds, no call waits long enough to disprove it, so it also ends by age.
    fn current(&mut self, now: Instant) -> Option<&mut Estimate> {
        self.estimate.take_if(|estimate| {
            now >= estimate.last_failure + CALM.max(estimate.wait)
                || now >= estimate.learned + OVERLOAD_PERIOD_MAX
        });
        self.estimate.as_mut()
    }

    /// Counts a call until it is [answered](Self::answered) or its client has [left](Self::left).
    /// Calls must arrive in the order of their times.
    pub(super) fn arrived(&mut self, now: Instant) {
        match self.cohorts.back_mut() {
            Some(last) if now < last.start + COHORT => last.calls += 1,
            _ => self.cohorts.push_back(Cohort {
                start: now,
                calls: 1,
            }),
        }
    }

    fn remove(&mut self, arrived: Instant) {
        let later = self.cohorts.partition_point(|it| it.start <= arrived);
        debug_assert!(later > 0, "a call in progress has a cohort");
        let index = later.saturating_sub(1);
        match self.cohorts.get_mut(index) {
            Some(cohort) if cohort.calls > 1 => cohort.calls -= 1,
            _ => drop(self.cohorts.remove(index)),
        }
    }

    pub(super) fn answered(&mut self, arrived: Instant, now: Instant) {
        self.remove(arrived);
        // The margin is for clients whose hang-up the server has not seen yet.
        if let Some(round) = &mut self.round
            && let Some(last) = round.samples.back()
            && now - arrived > last.waited + last.waited / 8
        {
            round.stayed += 1;
        }
    }

    /// Records that the overload continues.
    pub(super) fn failed(&mut self, now: Instant) {
        if let Some(estimate) = self.current(now) {
            estimate.last_failure = now;
        }
    }

    pub(super) fn left(&mut self, client: ClientId, arrived: Instant, now: Instant) {
        self.remove(arrived);
        let waited = now - arrived;
        if waited < HTTP_MIN_PATIENCE {
            return;
        }
        self.round.take_if(|round| round.start <= arrived);
        let round = self.round.get_or_insert_with(|| Round {
            start: now,
            samples: VecDeque::new(),
            left: 0,
            stayed: 0,
        });
        if round.samples.len() == SAMPLES {
            round.samples.pop_front();
        }
        round.samples.push_back(HangUp { waited, client });
        round.left += 1;
        self.learn(now);
    }

    fn learn(&mut self, now: Instant) -> Option<()> {
        let round = self.round.as_ref().filter(|round| round.left >= SAMPLES)?;
        let wait = round.median(|sample| sample.waited)?;
        let older = self.cohorts.iter().take_while(|it| now - it.start >= wait);
        let still_waiting: usize = older.map(|cohort| cohort.calls).sum();
        if round.left <= round.stayed + still_waiting {
            return None;
        }
        let mut estimate = Estimate {
            wait,
            only: round.majority(),
            learned: now,
            last_failure: now,
        };
        self.round = None;
        if let Some(earlier) = self.current(now) {
            // Under an estimate, patient clients are refused before they can outweigh the others.
            estimate.wait = wait.max(earlier.wait);
            estimate.learned = earlier.learned;
            // Two clients that hang up, such as two proxies, stand for all.
            estimate.only = estimate.only.filter(|only| earlier.only == Some(*only));
        }
        self.estimate = Some(estimate);
        Some(())
    }
}
