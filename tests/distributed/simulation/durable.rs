//! Durable grains in a simulated cluster.

use akt::Node;
use akt::persistence::StoreErrorKind;
use akt::persistence::store::InspectableStore;
use akt::prelude::*;
use akt::testkit::sim::Simulation;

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
