//! Durable grains in a simulated cluster.

use std::time::Duration;

use akt::Node;
use akt::persistence::StoreErrorKind;
use akt::persistence::store::InspectableStore;
use akt::prelude::*;
use akt::testkit::sim::Simulation;
use futures_util::future::join_all;
use tokio::time::Instant;

use crate::simulation::{SECOND, seed};

#[grain(key = u64, name = "Meter", durable, consistency = strict)]
#[derive(Default)]
pub struct Meter(u64);

#[handlers]
impl Meter {
    #[handler]
    pub async fn add(&mut self, millis: u32) -> u64 {
        self.0 += 1;
        tokio::time::sleep(SECOND / 1000 * millis).await;
        self.0
    }
}

#[test]
fn write_whose_lease_expires_in_its_handler_can_be_retried() {
    let mut sim = Simulation::new(seed(), 3, |_, node| node.data_dir("data").grain::<Meter>());
    sim.start_all();
    sim.run_on(0, |node| async move {
        while node.grain::<Meter>(0).add(0).await.is_err() {}
    });
    let grains = sim.node(0).unwrap().grains().explain::<Meter>(&0).unwrap();
    let owner = sim.index(grains.owner.unwrap().addr);
    let add = |node: Node| async move {
        let call = node.grain::<Meter>(0).add(1000).idempotency_key("k");
        call.timeout(60 * SECOND).await
    };
    let first = sim.spawn(owner, add);
    sim.run_for(SECOND / 2);
    sim.pause(owner);
    sim.run_for(5 * SECOND);
    sim.resume(owner);
    assert!(sim.join(first).unwrap().unwrap_err().is_transient());
    sim.run_for(20 * SECOND);
    assert_eq!(sim.run_on(owner, add), Ok(2));
}

#[grain(key = u64, name = "Gauge", durable)]
#[derive(Default)]
struct Gauge(u64);

#[handlers]
impl Gauge {
    /// Fails for an odd amount, after adding it.
    #[handler]
    pub fn add(&mut self, amount: u64) -> Result<u64, String> {
        self.0 += amount;
        if amount.is_multiple_of(2) {
            Ok(self.0)
        } else {
            Err("odd".to_owned())
        }
    }
}

const GAUGES: u64 = 6;

async fn add(node: &Node, gauge: u64, amount: u64, key: &str) -> Result<u64, AskError<String>> {
    let gauge = node.grain::<Gauge>(gauge);
    loop {
        let call = gauge.add(amount).idempotency_key(key);
        match call.timeout(5 * SECOND).await {
            Err(error) if error.is_transient() => akt_tests::support::pass(SECOND / 10).await,
            result => return result,
        }
    }
}

/// Makes two new calls to each gauge, and repeats those of all earlier rounds. Returns all replies.
async fn add_and_repeat(node: Node, round: u64) -> Vec<Result<u64, AskError<String>>> {
    let mut replies = Vec::new();
    for round in 0..=round {
        for gauge in 0..GAUGES {
            for amount in [1, 100] {
                replies.push(add(&node, gauge, amount, &format!("{round}/{amount}")).await);
            }
        }
    }
    replies
}

#[test]
fn keys_hold_during_a_rolling_restart() {
    let mut sim = Simulation::new(seed(), 3, |_, node| node.grain::<Gauge>());
    sim.start_all();
    let mut replies = sim.run_on(0, |node| add_and_repeat(node, 0));
    let mut round = 0;
    for node in 0..3 {
        round += 1;
        let traffic = sim.spawn((node + 1) % 3, move |node| add_and_repeat(node, round));
        sim.shutdown(node);
        sim.start(node);
        sim.run_until("the restart", |sim| sim.node(node).is_some());
        let during = sim.join(traffic).unwrap();
        assert!(during.starts_with(&replies));
        replies = sim.run_on(node, move |node| add_and_repeat(node, round));
        assert_eq!(replies, during);
    }

    // The first sweeps of old keys run.
    sim.run_for(11 * SECOND);
    let reused = sim.run_on(0, |node| async move { add(&node, 0, 2, "0/100").await });
    let Err(AskError::Store(error)) = reused else {
        panic!("{reused:?}");
    };
    assert_eq!(error.kind(), StoreErrorKind::KeyReused);

    // Each successful call took effect once, and no error changed the gauge.
    let rounds = round + 1;
    for gauge in 0..GAUGES {
        let read = move |node: Node| async move { add(&node, gauge, 0, "read").await };
        assert_eq!(sim.run_on(0, read), Ok(100 * rounds));
    }
    let store = sim.store(0).clone();
    let usage = sim.run_on(0, |_| async move { store.usage().await.unwrap() });
    let gauges = usage.iter().find(|usage| usage.kind == "Gauge").unwrap();
    assert_eq!(gauges.records, GAUGES * (2 * rounds + 1));
}

/// Starts the first three machines, and lets each read the others' records in the list of hosts.
fn start_three(sim: &mut Simulation) {
    (0..3).for_each(|node| sim.start(node));
    sim.run_until("three nodes have joined", |sim| {
        (0..3).all(|node| sim.node(node).is_some())
    });
    sim.run_for(3 * SECOND);
}

/// Starts `joiner`, and returns `true` if its start went on for long after it had become a member.
fn waits_before_hosting(sim: &mut Simulation, joiner: usize) -> bool {
    let addr = sim.addr(joiner);
    sim.start(joiner);
    sim.run_until("it is a member", |sim| {
        let members = sim.node(0).unwrap().cluster().members();
        members.iter().any(|member| member.node.addr == addr)
    });
    let joined = sim.elapsed();
    sim.run_until("it has started", |sim| sim.node(joiner).is_some());
    sim.elapsed() - joined > SECOND * 3 / 2
}

/// Calls enough gauges for some to move to any new node, and returns how long the slowest call took.
async fn longest_call(node: Node, duration: Duration) -> Duration {
    let end = Instant::now() + duration;
    let callers = (0..40).map(|key| {
        let gauge = node.grain::<Gauge>(key);
        async move {
            let mut ticks = tokio::time::interval(SECOND / 4);
            let mut longest = Duration::ZERO;
            while ticks.tick().await < end {
                let began = Instant::now();
                gauge.add(2).await.unwrap();
                longest = longest.max(began.elapsed());
            }
            longest
        }
    });
    join_all(callers).await.into_iter().max().unwrap()
}

#[test]
fn join_stalls_no_grain_and_waits_only_beside_a_lost_host() {
    type Event = fn(&mut Simulation);
    let cases: [(&str, Event, usize, bool); 5] = [
        ("no loss", |_| (), 3, false),
        ("shutdown", |sim| sim.shutdown(2), 3, false),
        ("kill", |sim| sim.kill(2), 3, true),
        ("crash", |sim| sim.crash(2), 3, true),
        ("kill, same address", |sim| sim.kill(2), 2, false),
    ];
    for (case, event, joiner, must_wait) in cases {
        let mut sim = Simulation::new(seed(), 4, |_, node| node.grain::<Gauge>());
        start_three(&mut sim);
        event(&mut sim);
        sim.run_for(12 * SECOND);

        let calls = sim.spawn(0, |node| longest_call(node, 8 * SECOND));
        let has_waited = waits_before_hosting(&mut sim, joiner);
        assert!(!calls.is_finished(), "{case}");
        let longest = sim.join(calls).unwrap();
        assert!(longest < SECOND, "{case}: {longest:?}");
        assert_eq!(has_waited, must_wait, "{case}");
    }
}

#[test]
fn join_after_a_crash_does_not_wait_for_strict_kinds_or_those_that_no_member_serves() {
    const STRICT_HOST: usize = 3;
    const ONLY_HOST: usize = 4;
    let mut sim = Simulation::new(seed(), 5, |index, node| match index {
        2 | ONLY_HOST => node.grain::<Meter>().grain::<Gauge>(),
        _ => node.grain::<Meter>(),
    });
    start_three(&mut sim);
    sim.kill(2);
    sim.run_for(10 * SECOND);
    for joiner in [STRICT_HOST, ONLY_HOST] {
        assert!(!waits_before_hosting(&mut sim, joiner), "{joiner}");
    }
}
