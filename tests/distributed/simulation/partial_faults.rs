//! Single cases of partial faults, each with a fixed seed. `liveness` combines faults at random.

use std::ops::Range;
use std::sync::Mutex;

use akt::Node;
use akt::grain::{NotReady, Placement};
use akt::prelude::*;
use akt::projection::{Feed, Projection};
use akt::remote::{ActorKind, Spawnable};
use akt::testkit::sim::Simulation;
use akt_tests::support::Log;
use futures_util::future::join_all;

use crate::simulation::SECOND;

const SEED: u64 = 1;
const KEYS: Range<u64> = 0..12;

#[grain(key = u64, name = "akt-tests.Tally", durable(events = u64))]
#[derive(Default)]
struct Tally {
    total: u64,
    #[transient(keep)]
    waiters: Mutex<Vec<Reply<u64>>>,
}

#[handlers]
impl Tally {
    #[handler]
    pub fn add(&self, amount: u64, ctx: &mut Ctx<Self>) {
        ctx.emit(amount);
    }

    #[handler]
    pub fn get(&self) -> u64 {
        self.total
    }

    /// Never replies if the total is still zero.
    #[handler]
    pub fn wait(&self, reply: Reply<u64>) {
        match self.total {
            0 => self.waiters.lock().unwrap().push(reply),
            total => reply.ok(total),
        }
    }

    #[on(event)]
    fn apply(&mut self, amount: u64) {
        self.total += amount;
    }
}

/// A node that lacks this kind hosts fewer than the others, so it is the one to withdraw.
#[grain(key = u64)]
#[derive(Default)]
struct Extra;

#[handlers]
impl Extra {
    #[handler]
    pub fn ping(&self) {}
}

fn started(mut sim: Simulation) -> Simulation {
    sim.set_step(SECOND / 100);
    sim.start_all();
    sim.run_for(SECOND);
    sim
}

fn break_link(sim: &mut Simulation, a: usize, b: usize) {
    sim.cut(a, b);
    sim.cut(b, a);
}

fn is_withdrawn(sim: &mut Simulation, node: usize) -> bool {
    let readiness = sim.run_on(node, |node| async move { node.grains().readiness() });
    matches!(readiness, Err(NotReady::Withdrawn(_)))
}

async fn add_five_to_each(node: Node) {
    for key in KEYS {
        node.grain::<Tally>(key).add(5).await.unwrap();
    }
}

async fn wait_for_each(node: Node) -> Vec<u64> {
    let wait = async |key| loop {
        match node.grain::<Tally>(key).wait().await {
            Ok(total) => break total,
            Err(error) => assert!(error.is_transient(), "{error}"),
        }
    };
    join_all(KEYS.map(wait)).await
}

#[test]
fn waiting_callers_see_the_last_writes_of_a_long_partition() {
    for has_crashed in [false, true] {
        let mut sim = started(Simulation::new(SEED, 3, |index, node| match index {
            2 => node.grain::<Tally>(),
            _ => node.grain::<Tally>().grain::<Extra>(),
        }));
        sim.partition(&[2]);
        sim.run_for(70 * SECOND);
        let waiting = sim.spawn(0, wait_for_each);
        sim.run_for(SECOND);
        sim.run_on(2, add_five_to_each);
        if has_crashed {
            sim.crash(2);
        }
        sim.heal();
        break_link(&mut sim, 0, 2);
        sim.run_for(16 * SECOND);
        assert!(has_crashed || is_withdrawn(&mut sim, 2));
        assert!(waiting.is_finished(), "has_crashed: {has_crashed}");
        assert_eq!(sim.join(waiting).unwrap(), [5; 12]);
    }
}

#[grain(key = u64)]
#[derive(Default)]
struct Rare;

#[handlers]
impl Rare {
    #[handler]
    pub fn ping(&self) {}
}

#[actor(remote, name = "akt-tests.Ledger", durable)]
#[derive(Default)]
struct Ledger(u64);

impl Spawnable for Ledger {
    type Args = u64;
}

#[handlers]
impl Ledger {
    #[handler]
    pub fn add(&mut self) -> u64 {
        self.0 += 1;
        self.0
    }
}

fn ledgers() -> ActorKind<Ledger> {
    ActorKind::new(|first: &u64| Ledger(*first))
}

#[test]
fn only_host_of_a_kind_does_not_withdraw() {
    for is_actor in [false, true] {
        let mut sim = started(Simulation::new(SEED, 3, move |index, node| match index {
            0 if is_actor => node.actor(ledgers()),
            0 => node.grain::<Rare>(),
            _ => node.grain::<Tally>().grain::<Extra>(),
        }));
        break_link(&mut sim, 0, 1);
        sim.run_for(12 * SECOND);
        assert!(!is_withdrawn(&mut sim, 0));
        assert!(is_withdrawn(&mut sim, 1));
        sim.run_on(2, move |node| async move {
            if is_actor {
                let ledger = node.spawn_global::<Ledger>(0).name("a").await.unwrap();
                assert_eq!(ledger.add().await, Ok(1));
            } else {
                node.grain::<Rare>(0).ping().await.unwrap();
            }
        });
    }
}

#[test]
fn kind_of_a_withdrawn_host_fails_with_a_transient_error() {
    let mut sim = started(Simulation::new(SEED, 3, |index, node| match index {
        0 => node.grain::<Rare>(),
        1 => node.grain::<Tally>().actor(ledgers()),
        _ => node,
    }));
    break_link(&mut sim, 0, 1);
    sim.run_for(12 * SECOND);
    assert!(is_withdrawn(&mut sim, 0));
    sim.run_on(2, |node| async move {
        let withdrawn = node.grain::<Rare>(0).ping().await.unwrap_err();
        assert!(withdrawn.is_transient(), "{withdrawn}");
        let unknown = node.grain::<Extra>(0).ping().await.unwrap_err();
        assert!(!unknown.is_transient(), "{unknown}");
    });
}

#[test]
fn relocatable_durable_actor_leaves_a_node_without_the_store() {
    let mut sim = started(Simulation::new(SEED, 3, |_, node| node.actor(ledgers())));
    sim.run_on(1, |node| async move {
        let spawn = |name| {
            node.spawn_global::<Ledger>(0)
                .name(name)
                .placement(Placement::Local)
        };
        spawn("fixed").await.unwrap();
        let ledger = spawn("moving").relocatable().await.unwrap();
        assert_eq!(ledger.add().await, Ok(1));
    });
    sim.cut_store(1);
    let fault = sim.elapsed();
    sim.run_on(0, |node| async move {
        let ledger = node.lookup_global::<Ledger>("moving").await.unwrap();
        let add = || ledger.add().idempotency_key("second").timeout(SECOND);
        let mut retries = tokio::time::interval(SECOND / 10);
        while let Err(error) = add().await {
            assert!(error.is_transient(), "{error}");
            retries.tick().await;
        }
        assert_eq!(add().await, Ok(2));
        for name in ["a", "b", "c"] {
            node.spawn_global::<Ledger>(0).name(name).await.unwrap();
        }
    });
    assert!(sim.elapsed() - fault < 20 * SECOND);
    sim.heal();
    sim.run_on(0, |node| async move {
        let ledger = node.lookup_global::<Ledger>("fixed").await.unwrap();
        assert_eq!(ledger.add().await, Ok(1));
    });
}

#[test]
fn only_one_of_two_joiners_without_a_link_becomes_a_host() {
    for seed in 1..=3 {
        let mut sim = Simulation::new(seed, 5, |_, node| node.grain::<Extra>());
        sim.set_step(SECOND / 100);
        (0..3).for_each(|node| sim.start(node));
        sim.run_until("three nodes have joined", |sim| {
            (0..3).all(|node| sim.node(node).is_some())
        });
        break_link(&mut sim, 3, 4);
        sim.start(3);
        sim.start(4);
        let mut hosts = 0;
        for _ in 0..150 {
            sim.run_for(SECOND / 10);
            let placement = sim.node(0).unwrap().grains().explain::<Extra>(&0);
            hosts = placement.unwrap().hosts.len();
            assert!(hosts <= 4, "both joiners are hosts");
        }
        assert_eq!(hosts, 4);
    }
}

/// Logs its key once a second.
#[grain(key = u64, name = "akt-tests.Metronome", durable)]
#[derive(Default)]
struct Metronome {
    ticks: u64,
    #[transient(keep)]
    log: Log,
}

#[handlers]
impl Metronome {
    #[handler]
    pub fn begin(&mut self, ctx: &mut Ctx<Self>) {
        ctx.reminder("tick").every(SECOND, |this| this.tick());
    }

    #[handler]
    pub fn tick(&mut self, ctx: &mut Ctx<Self>) {
        self.ticks += 1;
        self.log.add(ctx.key::<u64>().to_string());
    }
}

/// Checks that no reminder misses a tick from 20 s after `fault`, while nothing calls its grain.
fn check_reminders_after(fault: impl FnOnce(&mut Simulation)) {
    let log = Log::default();
    let shared = log.clone();
    let mut sim = started(Simulation::new(SEED, 3, move |index, node| {
        let log = shared.clone();
        let node = node.grain_with(move |_: &u64| Metronome {
            ticks: 0,
            log: log.clone(),
        });
        if index == 2 {
            node
        } else {
            node.grain::<Extra>()
        }
    }));
    sim.run_on(2, |node| async move {
        for key in KEYS {
            node.grain::<Metronome>(key).begin().await.unwrap();
        }
        assert!(node.grains().count() > 0, "no grain is on the faulty node");
    });
    fault(&mut sim);
    sim.run_for(20 * SECOND);
    let ticks = |key: u64| log.count(&key.to_string());
    let before: Vec<_> = KEYS.map(ticks).collect();
    sim.run_for(20 * SECOND);
    for (key, before) in KEYS.zip(before) {
        let fired = ticks(key) - before;
        assert!((19..=21).contains(&fired), "key {key} fired {fired} times");
    }
}

#[test]
fn withdrawn_node_does_not_delay_reminders() {
    check_reminders_after(|sim| break_link(sim, 0, 2));
}

#[test]
fn reminders_leave_a_node_without_the_store() {
    check_reminders_after(|sim| sim.cut_store(2));
}

#[test]
fn withdrawn_node_runs_a_projection_only_if_no_other_does() {
    for (runners, remaining) in [(2..3, "2"), (1..3, "1")] {
        let log = Log::default();
        let shared = log.clone();
        let mut sim = started(Simulation::new(SEED, 3, move |index, mut node| {
            let log = shared.clone();
            if runners.contains(&index) {
                let feed = Feed::events::<Tally>();
                node = node.projection(Projection::new("log", feed, move |_, _| {
                    log.add(index.to_string());
                    async { Ok(()) }
                }));
            }
            match index {
                2 => node.grain::<Tally>(),
                _ => node.grain::<Tally>().grain::<Extra>(),
            }
        }));
        break_link(&mut sim, 0, 2);
        sim.run_for(15 * SECOND);
        assert!(is_withdrawn(&mut sim, 2));
        sim.run_on(0, add_five_to_each);
        sim.run_for(5 * SECOND);
        assert_eq!(log.all(), [remaining; 12]);
    }
}
