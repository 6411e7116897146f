//! Short leases: the failover time, and nodes whose settings differ.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use akt::node::NodeBuilder;
use akt::testkit::sim::Simulation;

use crate::simulation::control::{Counter, add, key_on, read};
use crate::simulation::{SECOND, seed, voters};

/// The failure detection that the manual gives for a lease of one second.
fn detect_quickly(node: NodeBuilder) -> NodeBuilder {
    node.data_dir("data").grain::<Counter>().cluster(|cluster| {
        cluster
            .gossip_interval(SECOND / 10)
            .suspect_after(SECOND / 2)
            .down_after(SECOND)
    })
}

/// Also prints the times. `AKT_RUNS` sets the number of crashes.
#[test]
fn one_second_lease_fails_over_within_two_seconds() {
    let runs = std::env::var("AKT_RUNS").map_or(3, |runs| runs.parse().unwrap());
    for nodes in [3, 5] {
        let mut sim = Simulation::new(seed(), nodes, |_, node| detect_quickly(node).lease(SECOND));
        let mut times = Vec::new();
        for turn in 0..runs {
            sim.start_all();
            // The leader is first, and takes the longest.
            let victim = voters(&mut sim, 0, nodes)[turn % 2];
            sim.run_for(2 * SECOND);
            let other = (victim + 1) % nodes;
            let key = key_on(&sim, victim);
            let count = add(&mut sim, other, key).unwrap();
            let phase = SECOND / 100 * sim.random(20) as u32;
            sim.run_for(phase);
            let crashed = sim.elapsed();
            sim.crash(victim);
            assert_eq!(read(&mut sim, other, key).0, count);
            times.push(sim.elapsed() - crashed);
        }
        times.sort();
        let longest = times[runs - 1];
        println!(
            "{nodes} nodes: median {:?}, longest {longest:?}",
            times[runs / 2]
        );
        assert!(longest <= 2 * SECOND, "{times:?}");
    }
}

/// Cuts a holder off, and returns how long it answered and when another node first did.
fn take_over(holder_lease: Duration, other_lease: Duration) -> [Duration; 2] {
    let lease = Arc::new(Mutex::new(other_lease));
    let configured = Arc::clone(&lease);
    let mut sim = Simulation::new(seed(), 5, move |_, node| {
        detect_quickly(node).lease(*configured.lock().unwrap())
    });
    sim.start_all();
    let holder = voters(&mut sim, 0, 5)[1];
    *lease.lock().unwrap() = holder_lease;
    sim.shutdown(holder);
    sim.start_all();
    let mut others = voters(&mut sim, 0, 5);
    others.retain(|node| *node != holder);
    // The worst drift that is allowed.
    sim.set_clock_rate(holder, 0.99);
    others
        .iter()
        .for_each(|node| sim.set_clock_rate(*node, 1.01));

    let key = key_on(&sim, holder);
    read(&mut sim, holder, key);
    let cut = sim.elapsed();
    sim.partition(&[holder]);
    // The leader changes in half of the runs.
    if sim.random(2) == 0 {
        sim.crash(others[0]);
    }
    let clock = sim.clock();
    let last_answer = Arc::new(Mutex::new(cut));
    let answered = Arc::clone(&last_answer);
    sim.spawn(holder, move |node| async move {
        let mut ticks = tokio::time::interval(SECOND / 200);
        loop {
            ticks.tick().await;
            if node.grain::<Counter>(key).read().await.is_ok() {
                *answered.lock().unwrap() = clock.elapsed();
            }
        }
    });
    read(&mut sim, others[1], key);
    let taken_over = sim.elapsed();
    sim.run_for(6 * SECOND);
    let last_answer = *last_answer.lock().unwrap();
    [last_answer - cut, taken_over - cut]
}

#[test]
fn leader_with_a_short_lease_waits_for_a_long_one() {
    let [last_answer, taken_over] = take_over(5 * SECOND, SECOND);
    assert!(last_answer > 3 * SECOND, "{last_answer:?}");
    assert!(last_answer < taken_over, "{last_answer:?} {taken_over:?}");
}

#[test]
fn leader_with_a_long_lease_expires_a_short_one_early() {
    let [last_answer, taken_over] = take_over(SECOND, 5 * SECOND);
    assert!(last_answer < taken_over, "{last_answer:?} {taken_over:?}");
    assert!(last_answer <= SECOND * 102 / 100, "{last_answer:?}");
    assert!(taken_over < 5 * SECOND, "{taken_over:?}");
}

#[test]
fn lease_out_of_range_is_rejected() {
    for lease in [
        Duration::ZERO,
        SECOND * 999 / 1000,
        SECOND * 5001 / 1000,
        Duration::MAX,
    ] {
        let mut sim = Simulation::new(seed(), 1, move |_, node| node.lease(lease));
        sim.start(0);
        sim.run_until("the start fails", |sim| sim.start_error(0).is_some());
        let error = sim.start_error(0).unwrap().to_string();
        assert!(error.contains("`lease` must be from 1s to 5s"), "{error}");
    }
}
