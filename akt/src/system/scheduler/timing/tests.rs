//! Tests for schedule timing, using synthetic clocks.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use super::{Course, Moment, Plan, Timetable, Turn};
use crate::base::catch_up::MissedTickPolicy;
use crate::base::limits::{CRON_POLL_INTERVAL, SCHEDULE_CATCH_UP_MAX};
use crate::base::rng::Rng;
use crate::base::time::{Instant, now};

/// Ticks at every multiple of a number of seconds, up to a limit.
struct Multiples(u64, u64);

impl Timetable for Multiples {
    fn next(&self, after: SystemTime) -> Option<SystemTime> {
        let since = after.duration_since(UNIX_EPOCH).ok()?.as_secs();
        let next = (since / self.0 + 1) * self.0;
        (next <= self.1).then(|| wall(next))
    }
}

fn secs(count: u64) -> Duration {
    Duration::from_secs(count)
}

fn wall(seconds: u64) -> SystemTime {
    UNIX_EPOCH + secs(seconds)
}

/// Both clocks from a common start.
struct Clocks {
    start: Instant,
}

impl Clocks {
    fn new() -> Self {
        Self { start: now() }
    }

    /// Returns the instant `seconds` after the start, with the wall clock at `day`.
    fn at(&self, seconds: u64, day: u64) -> Moment {
        Moment {
            now: self.start + secs(seconds),
            wall: wall(day),
        }
    }

    fn same(&self, seconds: u64) -> Moment {
        self.at(seconds, seconds)
    }

    fn turn(&self, times: u32, missed: u64, next: Option<u64>) -> Turn {
        Turn {
            times,
            missed,
            next: next.map(|seconds| self.start + secs(seconds)),
        }
    }
}

fn begin(plan: Plan, catch_up: MissedTickPolicy, at: Moment) -> Course {
    Course::begin(plan, catch_up, None, at).expect("it comes")
}

fn every(seconds: u64) -> Plan {
    Plan::Every {
        first: secs(seconds),
        interval: secs(seconds),
    }
}

fn calendar(seconds: u64, end: u64) -> Plan {
    Plan::Calendar {
        after: Duration::ZERO,
        table: Box::new(Multiples(seconds, end)),
    }
}

#[test]
fn once_is_due_once() {
    let clocks = Clocks::new();
    let mut course = begin(
        Plan::Once { delay: secs(5) },
        MissedTickPolicy::Skip,
        clocks.same(0),
    );
    assert_eq!(course.alarm(clocks.same(0)), clocks.start + secs(5));
    assert_eq!(course.turn(clocks.same(4)), clocks.turn(0, 0, Some(5)));
    assert_eq!(course.turn(clocks.same(9)), clocks.turn(1, 0, None));
}

#[test]
fn interval_keeps_rate_and_skips_missed_ticks() {
    let clocks = Clocks::new();
    let mut course = begin(every(10), MissedTickPolicy::Skip, clocks.same(0));
    assert_eq!(course.turn(clocks.same(10)), clocks.turn(1, 0, Some(20)));
    // Being late by less than an interval does not delay the next tick.
    assert_eq!(course.turn(clocks.same(27)), clocks.turn(1, 0, Some(30)));
    assert_eq!(course.turn(clocks.same(65)), clocks.turn(1, 3, Some(70)));
    assert_eq!(course.due(clocks.at(66, 1000)), Some(wall(1004)));
}

#[test]
fn missed_ticks_are_caught_up_to_a_limit() {
    let clocks = Clocks::new();
    let mut course = begin(every(10), MissedTickPolicy::Each { max: 3 }, clocks.same(0));
    assert_eq!(course.turn(clocks.same(25)), clocks.turn(2, 0, Some(30)));
    assert_eq!(course.turn(clocks.same(90)), clocks.turn(3, 4, Some(100)));
    let mut course = begin(
        every(1),
        MissedTickPolicy::Each { max: u32::MAX },
        clocks.same(0),
    );
    let turn = course.turn(clocks.same(1_000_000));
    assert_eq!(turn.times, SCHEDULE_CATCH_UP_MAX);
    assert_eq!(turn.missed + u64::from(turn.times), 1_000_000);
    let mut course = begin(every(10), MissedTickPolicy::Each { max: 0 }, clocks.same(0));
    assert_eq!(course.turn(clocks.same(25)), clocks.turn(1, 1, Some(30)));
}

#[test]
fn an_interval_of_centuries_overflows_nothing() {
    let clocks = Clocks::new();
    let mut course = begin(
        Plan::Every {
            first: secs(1),
            interval: Duration::MAX,
        },
        MissedTickPolicy::Skip,
        clocks.same(0),
    );
    let turn = course.turn(clocks.same(1));
    assert_eq!((turn.times, turn.missed), (1, 0));
    assert!(turn.next > Some(clocks.start + secs(1_000_000)));
    let never = begin(
        Plan::Once {
            delay: Duration::MAX,
        },
        MissedTickPolicy::Skip,
        clocks.same(0),
    );
    assert!(never.alarm(clocks.same(0)) > clocks.start + secs(1_000_000));
}

#[test]
fn jitter_does_not_accumulate() {
    let clocks = Clocks::new();
    let jitter = secs(4);
    let seed = 3;
    let drawn = Some((jitter, Rng::seeded(seed)));
    let begin = Course::begin(every(10), MissedTickPolicy::Skip, drawn, clocks.same(0));
    let mut course = begin.expect("it comes");
    let mut moved = Vec::new();
    let mut alarm = course.alarm(clocks.same(0));
    for count in 1..=50 {
        let due = clocks.start + secs(count * 10);
        assert!(
            due <= alarm && alarm <= due + jitter,
            "seed {seed}, time {count}"
        );
        moved.push(alarm - due);
        let at = Moment {
            now: alarm,
            wall: wall(0),
        };
        let turn = course.turn(at);
        assert_eq!(
            (turn.times, turn.missed),
            (1, 0),
            "seed {seed}, time {count}"
        );
        alarm = turn.next.expect("it goes on");
    }
    moved.sort_unstable();
    moved.dedup();
    assert!(moved.len() > 40, "seed {seed}: drawn anew each time");
}

#[test]
fn calendar_rechecks_wall_clock_periodically() {
    let clocks = Clocks::new();
    let mut course = begin(
        calendar(3600, u64::MAX),
        MissedTickPolicy::Skip,
        clocks.at(0, 100),
    );
    let look = CRON_POLL_INTERVAL.as_secs();
    assert_eq!(
        course.alarm(clocks.at(0, 100)),
        clocks.start + CRON_POLL_INTERVAL
    );
    assert_eq!(
        course.turn(clocks.at(look, 160)),
        clocks.turn(0, 0, Some(2 * look))
    );
    assert_eq!(course.turn(clocks.at(7, 3590)), clocks.turn(0, 0, Some(17)));
    // The wall clock runs slower than the timer, so the tick is not due yet.
    assert_eq!(
        course.turn(clocks.at(17, 3599)),
        clocks.turn(0, 0, Some(18))
    );
    assert_eq!(
        course.turn(clocks.at(18, 3600)),
        clocks.turn(1, 0, Some(18 + look))
    );
    assert_eq!(course.due(clocks.at(18, 3600)), Some(wall(7200)));
}

#[test]
fn clock_jump_skips_or_catches_up_missed_ticks() {
    let clocks = Clocks::new();
    let mut course = begin(
        calendar(100, u64::MAX),
        MissedTickPolicy::Skip,
        clocks.at(0, 0),
    );
    // Four ticks have elapsed, and the next is in 50 seconds.
    assert_eq!(
        course.turn(clocks.at(60, 450)),
        clocks.turn(1, 3, Some(110))
    );
    let mut course = begin(
        calendar(100, u64::MAX),
        MissedTickPolicy::Each { max: 9 },
        clocks.at(0, 0),
    );
    assert_eq!(
        course.turn(clocks.at(60, 450)),
        clocks.turn(4, 0, Some(110))
    );
    let mut course = begin(
        calendar(1, u64::MAX),
        MissedTickPolicy::Skip,
        clocks.at(0, 0),
    );
    let turn = course.turn(clocks.at(60, 1_000_000));
    assert_eq!(
        turn.missed,
        u64::from(SCHEDULE_CATCH_UP_MAX),
        "counted up to a bound"
    );
    assert_eq!(turn, clocks.turn(1, turn.missed, Some(61)));
}

#[test]
fn backward_clock_jump_repeats_no_tick_or_reschedules() {
    let clocks = Clocks::new();
    let mut course = begin(
        calendar(1000, u64::MAX),
        MissedTickPolicy::Skip,
        clocks.at(0, 99_990),
    );
    assert_eq!(course.turn(clocks.at(10, 100_000)).times, 1);
    // Set back by half an hour: the tick that already fired is not repeated.
    assert_eq!(course.turn(clocks.at(70, 98_200)).times, 0);
    assert_eq!(course.turn(clocks.at(1870, 100_000)).times, 0);
    assert_eq!(course.turn(clocks.at(2870, 101_000)).times, 1);
    // Set back by a day: the next tick is recomputed from the new time.
    assert_eq!(course.turn(clocks.at(2880, 14_610)).times, 0);
    assert_eq!(course.due(clocks.at(2880, 14_610)), Some(wall(15_000)));
    assert_eq!(course.turn(clocks.at(3270, 15_000)).times, 1);
}

#[test]
fn exhausted_calendar_ends() {
    let clocks = Clocks::new();
    let mut course = begin(calendar(100, 200), MissedTickPolicy::Skip, clocks.at(0, 0));
    assert_eq!(course.turn(clocks.at(100, 100)).times, 1);
    assert_eq!(course.turn(clocks.at(200, 200)), clocks.turn(1, 0, None));
    let none = Course::begin(
        calendar(100, 200),
        MissedTickPolicy::Skip,
        None,
        clocks.at(0, 200),
    );
    assert!(none.is_none());
}

#[test]
fn pause_skips_ticks() {
    let clocks = Clocks::new();
    let mut course = begin(every(10), MissedTickPolicy::Each { max: 9 }, clocks.same(0));
    assert_eq!(course.resume(clocks.same(5)), Some(clocks.start + secs(10)));
    assert_eq!(
        course.resume(clocks.same(40)),
        Some(clocks.start + secs(50))
    );
    assert_eq!(course.turn(clocks.same(50)), clocks.turn(1, 0, Some(60)));
    let mut course = begin(
        calendar(100, u64::MAX),
        MissedTickPolicy::Skip,
        clocks.same(0),
    );
    assert_eq!(
        course.resume(clocks.same(450)),
        Some(clocks.start + secs(500))
    );
    let mut course = begin(
        Plan::Once { delay: secs(5) },
        MissedTickPolicy::Skip,
        clocks.same(0),
    );
    course.resume(clocks.same(9));
    assert_eq!(course.turn(clocks.same(9)), clocks.turn(1, 0, None));
}
