//! What durable grains that are kept alive cost in store operations, at two sizes.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use akt::persistence::{Fault, MemoryStore};
use akt::prelude::*;
use akt::testkit::sim::Simulation;
use akt_tests::wrapper::{Observer, Wrapper};
use futures_util::{StreamExt, stream};

use crate::simulation::{SECOND, seed};

const STORE_LATENCY: Duration = Duration::from_millis(5);

#[grain(key = u64, name = "many.Meter", durable, factory, idle = "2s")]
struct Meter {
    #[transient(keep)]
    starts: Arc<AtomicU64>,
}

#[handlers]
impl Meter {
    #[on(start)]
    fn start(&self) {
        self.starts.fetch_add(1, Ordering::Relaxed);
    }

    #[handler]
    pub fn keep(&self, ctx: &Ctx<Self>) {
        drop(ctx.keep_alive(true));
    }
}

#[grain(key = u64, name = "many.Bystander", durable, idle = "2s")]
#[derive(Default)]
struct Bystander {
    calls: u64,
}

#[handlers]
impl Bystander {
    #[handler]
    pub fn write(&mut self) {
        self.calls += 1;
    }
}

/// The number of calls of each operation of the store.
type Operations = BTreeMap<&'static str, u64>;

#[derive(Debug)]
struct Figures {
    healthy: Operations,
    healthy_commits: u64,
    healthy_latency: Duration,
    lost: u64,
    /// From the return of the first grain to that of the last, with the bystander's operations.
    recovery: Operations,
    recovery_time: Duration,
    recovery_latency: Duration,
}

/// Activates and writes one bystander after another while `is_due` holds, and returns the longest call.
fn longest_call(sim: &mut Simulation, first_key: u64, is_due: impl Fn(u64) -> bool) -> Duration {
    let mut longest = Duration::ZERO;
    let mut calls = 0;
    while is_due(calls) {
        let key = first_key + calls;
        let before = sim.elapsed();
        sim.run_on(0, move |node| {
            node.grain::<Bystander>(key).write().into_future()
        })
        .unwrap();
        longest = longest.max(sim.elapsed().saturating_sub(before));
        calls += 1;
    }
    longest
}

fn cluster(
    store: &MemoryStore,
    starts: &Arc<AtomicU64>,
    counts: &Arc<Mutex<Operations>>,
) -> Simulation {
    let store = store.clone();
    let starts = Arc::clone(starts);
    let counts = Arc::clone(counts);
    let mut sim = Simulation::new(seed(), 3, move |_, node| {
        let counts = Arc::clone(&counts);
        let count = move |name: &'static str| *counts.lock().unwrap().entry(name).or_default() += 1;
        let starts = Arc::clone(&starts);
        let meter = move |_: &u64| Meter {
            starts: Arc::clone(&starts),
        };
        node.store(Wrapper::new(Arc::new(store.clone()), Observer(count)))
            .grain_kind(akt::grain::GrainKind::<Meter>::new(meter))
            .grain::<Bystander>()
    });
    sim.start_all();
    sim
}

fn measure(grains: u64) -> Figures {
    let store = MemoryStore::new();
    store.inject(Fault::Slow(STORE_LATENCY));
    let starts = Arc::new(AtomicU64::new(0));
    let counts = Arc::new(Mutex::new(Operations::new()));
    let take_counts = || std::mem::take(&mut *counts.lock().unwrap());
    let started = || starts.load(Ordering::Relaxed);
    let mut sim = cluster(&store, &starts, &counts);
    sim.run_on(0, move |node| async move {
        let keep = move |key| node.grain::<Meter>(key).keep().into_future();
        let mut kept = stream::iter(0..grains).map(keep).buffer_unordered(256);
        while let Some(result) = kept.next().await {
            result.unwrap();
        }
    });
    let healthy_latency = longest_call(&mut sim, 0, |calls| calls < 50);
    sim.run_for(15 * SECOND);

    take_counts();
    let commits = store.commits();
    sim.run_for(20 * SECOND);
    let healthy = take_counts();
    let healthy_commits = store.commits() - commits;
    assert_eq!(started(), grains);

    let lost = sim.node(2).unwrap().grains().count() as u64;
    sim.kill(2);
    sim.run_until("the first grain returns", |_| started() > grains);
    let first_return = sim.elapsed();
    take_counts();
    let recovery_latency = longest_call(&mut sim, 1000, |calls| {
        calls < 10_000 && started() < grains + lost
    });
    let recovery_time = sim.elapsed().saturating_sub(first_return);
    let recovery = take_counts();
    sim.run_for(15 * SECOND);
    let active = (0..2).map(|node| sim.node(node).unwrap().grains().count() as u64);
    assert_eq!((active.sum::<u64>(), started()), (grains, grains + lost));
    Figures {
        healthy,
        healthy_commits,
        healthy_latency,
        lost,
        recovery,
        recovery_time,
        recovery_latency,
    }
}

#[test]
#[ignore = "slow; run by .ci/full"]
fn cost_of_kept_grains_grows_only_with_those_that_are_lost() {
    let [small, large] = [4_000, 40_000].map(|grains| {
        let started = std::time::Instant::now();
        let figures = measure(grains);
        println!("{grains} grains, in {:?}: {figures:?}", started.elapsed());
        figures
    });
    let total = |operations: &Operations| operations.values().sum::<u64>();
    // An idle node probes the store.
    assert!(large.healthy_commits < 20);
    // Background jobs read the store too, whether or not its grains are kept.
    assert!(total(&large.healthy) <= 2 * total(&small.healthy));

    // The first and the last page weigh more in the small run.
    let growth = 3 * large.lost / (2 * small.lost);
    assert!(total(&large.recovery) <= growth * total(&small.recovery));
    assert!(large.recovery_time <= u32::try_from(growth).unwrap() * small.recovery_time);
    assert!(large.recovery_latency <= 2 * large.healthy_latency);
}
