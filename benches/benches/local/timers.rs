//! Throughput and memory of schedules and actor timers.

use std::time::Duration;

use akt::prelude::*;
use akt_benches::suite::akt::Counter;
use akt_benches::suite::count::{DONE, Tally};
use akt_benches::suite::figures::Figures;
use akt_benches::suite::fill::fill;
use akt_benches::{now, per_second, resident_bytes};

use crate::workload::{Bench, Results, Workload, one, rate, workload};

/// Longer than any run.
const LATER: Duration = Duration::from_secs(3600);

pub(crate) fn workloads() -> Vec<Workload> {
    vec![
        workload("timer: set + cancel", set_and_cancel),
        workload("timer: churn", churn),
        workload("timer: Ctx::timer", of_actors),
        workload("timer: pending", pending),
    ]
}

#[actor]
struct Keeper {
    rung: u64,
}

/// The keys of the timers of one [`Keeper`].
const KEYS: [&str; 10] = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j"];

#[handlers]
impl Keeper {
    #[handler]
    pub fn set_all(&mut self, ctx: &mut Ctx<Self>) {
        let me = ctx.this();
        for key in KEYS {
            ctx.timer(key).once(LATER, me.ring());
        }
    }

    /// Resets a timer, as an idle timeout would.
    #[handler]
    pub fn put_off(&mut self, ctx: &mut Ctx<Self>) {
        let me = ctx.this();
        ctx.timer("idle").once(LATER, me.ring());
    }

    #[handler]
    pub fn ring(&mut self) {
        self.rung += 1;
    }

    #[handler]
    pub fn rung(&self) -> u64 {
        self.rung
    }
}

/// Repeatedly schedules a message an hour ahead and cancels it.
fn set_and_cancel(bench: &Bench) -> Results {
    let keeper = bench.spawn(Keeper { rung: 0 });
    let per_second = fill(bench.time, 1, |timers| {
        let keeper = keeper.clone();
        let scheduler = bench.system().scheduler();
        bench.finish(async move {
            let start = now();
            for _ in 0..timers {
                let set = scheduler.once(LATER, keeper.ring()).start().unwrap();
                assert!(set.cancel(), "nothing else ended it");
            }
            start.elapsed()
        })
    });
    rate("timer: set + cancel", per_second)
}

/// Resets the same timer on every message.
fn churn(bench: &Bench) -> Results {
    let keeper = bench.spawn(Keeper { rung: 0 });
    let per_second = fill(bench.time, 1, |messages| {
        let keeper = keeper.clone();
        bench.finish(async move {
            let start = now();
            for _ in 0..messages {
                keeper.put_off().tell().unwrap();
            }
            assert_eq!(keeper.rung().await, Ok(0), "none was due");
            start.elapsed()
        })
    });
    rate("timer: churn", per_second)
}

/// Sets ten timers per actor, an hour ahead. Measures bytes per timer and the rate, which includes
/// one ask per ten timers.
fn of_actors(bench: &Bench) -> Results {
    let actors: u64 = if bench.quick { 20_000 } else { 100_000 };
    let timers = actors * KEYS.len() as u64;
    let system = bench.system().clone();
    let figures = bench.finish(async move {
        let mut keepers = Vec::new();
        for _ in 0..actors {
            let keeper = system.spawn(Keeper { rung: 0 }).await.unwrap();
            assert_eq!(keeper.rung().await, Ok(0));
            keepers.push(keeper);
        }
        let before = resident_bytes();
        let start = now();
        for keeper in &keepers {
            keeper.set_all().await.unwrap();
        }
        let rate = per_second(timers, start.elapsed());
        let bytes = resident_bytes().saturating_sub(before) as f64 / timers as f64;
        Figures {
            bytes: Some(bytes),
            ..Figures::rate(rate)
        }
    });
    one("timer: Ctx::timer", figures)
}

/// Schedules many messages for the same instant. Measures the scheduling rate, bytes per message
/// and the delivery rate.
fn pending(bench: &Bench) -> Results {
    let (timers, far) = if bench.quick {
        (200_000, 1)
    } else {
        (1_000_000, 5)
    };
    let goal = DONE.now() + 1;
    let counter = bench.spawn(Counter(Tally::every(timers)));
    let scheduler = bench.system().scheduler();
    let asked = counter.clone();
    let (figures, due) = bench.finish(async move {
        let before = resident_bytes();
        let start = now();
        // Leave enough time to schedule all of them.
        let due = start + Duration::from_secs(far);
        for value in 0..timers {
            let delay = due.saturating_duration_since(now());
            scheduler.once(delay, counter.hit(value)).start().unwrap();
        }
        let rate = per_second(timers, start.elapsed());
        let bytes = resident_bytes().saturating_sub(before) as f64 / timers as f64;
        assert!(now() < due, "the machine is too slow for this measurement");
        let figures = Figures {
            bytes: Some(bytes),
            ..Figures::rate(rate)
        };
        (figures, due)
    });
    DONE.wait(goal);
    let fired = per_second(timers, due.elapsed());
    let sum = bench.finish(async move { asked.sum().await });
    assert_eq!(sum, Ok(timers * (timers - 1) / 2), "timers got lost");
    let mut results = one("timer: pending", figures);
    results.extend(rate("timer: fire", fired));
    results
}
