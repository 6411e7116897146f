//! One wrong clock makes nothing early, and reminders keep their times.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use akt::cron::Cron;
use akt::prelude::*;
use akt::testkit::sim::Simulation;
use akt_tests::support::Warnings;

use crate::simulation::{SECOND, seed};

const HOUR: Duration = Duration::from_hours(1);
const NEW_YEAR: u64 = 2100;

#[grain(key = u64, name = "Alarm", durable, idle = "2s")]
#[derive(Default)]
struct Alarm {
    rings: Vec<SystemTime>,
}

#[handlers]
impl Alarm {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) {
        if *ctx.key::<u64>() == NEW_YEAR {
            let cron = Cron::parse_quartz("0 0 0 1 1 ? 2100", "UTC").unwrap();
            ctx.reminder("new year").cron(&cron, |me| me.ring(false));
        }
    }

    #[handler]
    pub fn set(&self, period: Duration, fails_once: bool, ctx: &mut Ctx<Self>) -> SystemTime {
        ctx.reminder("ring").every(period, |me| me.ring(fails_once));
        ctx.now()
    }

    #[handler]
    pub fn ring(&mut self, fails_once: bool, ctx: &mut Ctx<Self>) {
        let has_failed = ctx.system().extension::<AtomicBool>().unwrap();
        assert!(
            !fails_once || has_failed.swap(true, Ordering::Relaxed),
            "planned"
        );
        self.rings.push(ctx.now());
    }

    #[handler]
    pub fn rings(&self) -> Vec<SystemTime> {
        self.rings.clone()
    }
}

fn cluster(nodes: usize) -> Simulation {
    akt_tests::support::quiet_planned_panics();
    let mut sim = Simulation::new(seed(), nodes, |_, node| {
        node.grain::<Alarm>()
            .system(|system| system.extension::<AtomicBool>(AtomicBool::new(false)))
    });
    sim.start_all();
    sim.run_for(3 * SECOND);
    sim
}

fn set(sim: &mut Simulation, key: u64, period: Duration, fails_once: bool) -> SystemTime {
    sim.run_on(0, move |node| {
        node.grain::<Alarm>(key)
            .set(period, fails_once)
            .into_future()
    })
    .unwrap()
}

/// Returns the whole seconds from `since` to each ring.
fn rings(sim: &mut Simulation, key: u64, since: SystemTime) -> Vec<u64> {
    let rings = sim.run_on(0, move |node| {
        node.grain::<Alarm>(key).rings().into_future()
    });
    let seconds = |ring: SystemTime| {
        (ring + SECOND / 10)
            .duration_since(since)
            .unwrap()
            .as_secs()
    };
    rings.unwrap().into_iter().map(seconds).collect()
}

#[test]
fn clock_that_is_ahead_fires_nothing_and_works_once_it_is_corrected() {
    for restarts in [false, true] {
        let mut sim = cluster(3);
        let times: Vec<_> = (0..12)
            .map(|key| set(&mut sim, key, 20 * SECOND, false))
            .collect();
        let warnings = Warnings::capture();
        sim.set_wall_clock(2, sim.clock().wall_time() + HOUR);
        if restarts {
            sim.shutdown(2);
            sim.start(2);
        }
        sim.run_for(6 * SECOND);
        assert!(warnings.take().contains("clock differs"));
        sim.set_wall_clock(2, sim.clock().wall_time());
        sim.run_for(17 * SECOND);
        for (key, time) in (0..).zip(times) {
            assert_eq!(rings(&mut sim, key, time), [20], "restarts: {restarts}");
        }
    }
}

#[test]
fn clock_that_is_ahead_is_not_trusted_when_its_peer_leaves() {
    let mut sim = cluster(2);
    let time = set(&mut sim, 0, HOUR / 2, false);
    sim.set_wall_clock(0, time + HOUR);
    sim.shutdown(1);
    sim.run_for(10 * SECOND);
    assert_eq!(rings(&mut sim, 0, time), [0; 0]);
}

#[test]
fn two_nodes_ignore_the_clock_that_has_jumped() {
    for is_ahead in [false, true] {
        let mut sim = cluster(2);
        sim.shutdown(1);
        sim.run_for(3 * SECOND);
        let now = sim.clock().wall_time();
        sim.set_wall_clock(0, if is_ahead { now + HOUR } else { now - HOUR });
        sim.start(1);
        sim.run_for(8 * SECOND);
        for key in 0..8 {
            let time = set(&mut sim, key, HOUR, false);
            assert!((now..now + HOUR / 2).contains(&time), "ahead: {is_ahead}");
        }
    }
}

#[test]
fn failed_tick_does_not_shift_the_later_ones() {
    let mut sim = cluster(1);
    let time = set(&mut sim, 0, 12 * SECOND, true);
    sim.run_for(62 * SECOND);
    assert_eq!(rings(&mut sim, 0, time + 12 * SECOND), [30, 36, 48]);
}

#[test]
fn start_hook_may_set_a_cron_reminder_that_has_ended() {
    let mut sim = cluster(1);
    let midnight = UNIX_EPOCH + Duration::from_secs(4_102_444_800);
    sim.set_wall_clock(0, midnight - 8 * SECOND);
    assert_eq!(rings(&mut sim, NEW_YEAR, midnight), [0; 0]);
    sim.run_for(20 * SECOND);
    assert_eq!(rings(&mut sim, NEW_YEAR, midnight), [0]);
}
