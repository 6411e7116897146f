//! Deploys and faults, with each node in its own process.
//!
//! `DEPLOY_RESTARTS` and `DEPLOY_JOINS` lengthen the rolling deploy, and `DEPLOY_CALLS` the steady load.
//! `.ci/network` runs the tests of TCP on faulty networks.
#![cfg(unix)]

mod environment;
mod node;
mod soak;

use std::time::Instant;

use akt_tests::harness::{Harness, History};
use node::Storage;

fn start_loaded(harness: &mut Harness, node: usize) {
    harness.start(node);
    harness.send(node, "load");
    harness.wait_for_acks(120);
}

/// Sends a command that each node echoes when it is done.
fn run(harness: &mut Harness, nodes: &[usize], command: &str) {
    for node in nodes {
        harness.send(*node, command);
        harness.expect(*node, command);
    }
}

fn three_nodes(env: &[(&'static str, &'static str)]) -> Harness {
    let mut harness = Harness::new(node::run);
    harness.env = env.to_vec();
    start_three(harness)
}

fn three_nodes_over_tcp() -> Harness {
    let mut harness = Harness::new(node::run);
    harness.use_tcp(3 + setting("DEPLOY_JOINS", 2));
    start_three(harness)
}

fn start_three(mut harness: Harness) -> Harness {
    (0..3).for_each(|node| start_loaded(&mut harness, node));
    run(&mut harness, &[0, 1, 2], "members 3");
    harness
}

fn setting(name: &str, default: usize) -> usize {
    std::env::var(name).map_or(default, |value| value.parse().unwrap())
}

#[test]
fn rolling_restarts_and_joins_lose_nothing() {
    rolling_deploy(three_nodes(&[]), 6);
}

#[test]
#[ignore = "slow; run by .ci/full"]
fn rolling_restarts_over_tcp_lose_nothing() {
    rolling_deploy(three_nodes_over_tcp(), 3);
}

#[test]
#[ignore = "slow; run by .ci/full"]
fn steady_load_over_tcp_marks_nobody_down() {
    let mut harness = three_nodes_over_tcp();
    for _ in 0..setting("DEPLOY_CALLS", 600) / 600 {
        harness.wait_for_acks(600);
    }
    run(&mut harness, &[0, 1, 2], "idle");
    let history = &harness.history;
    let count = |text| [0, 1, 2].map(|node| history.count(node, text));
    let latency = [50, 99, 100].map(|percent| history.latency(percent, |_| true));
    println!("p50, p99, max = {latency:?}");
    println!("suspicions: {:?}", count("event Suspected"));
    history.assert_nothing_lost();
    assert_eq!(count("event Up"), [3; 3]);
    assert_eq!(count("event Down"), [0; 3]);
}

#[test]
fn unanswered_join_suggests_tcp() {
    let mut harness = Harness::new(node::run);
    harness.use_tcp(2);
    harness.start(0);
    harness.env = vec![("AKT_JOIN_TIMEOUT", "500ms")];
    harness.spawn(1);
    harness.expect(1, "set AKT_TRANSPORT=tcp");
    harness.wait_for_exit(1);
    harness.env = vec![("AKT_TRANSPORT", "tcp")];
    harness.start(1);
    run(&mut harness, &[0, 1], "members 2");
}

fn rolling_deploy(mut harness: Harness, restarts: usize) {
    for restart in 0..setting("DEPLOY_RESTARTS", restarts) {
        harness.terminate(restart % 3);
        start_loaded(&mut harness, restart % 3);
    }
    for join in 0..setting("DEPLOY_JOINS", 2) {
        start_loaded(&mut harness, 3 + join);
        harness.terminate(3 + join);
    }
    harness.wait_for_acks(200);
    run(&mut harness, &[0, 1, 2], "idle");
    let history = &harness.history;
    history.assert_nothing_lost();
    println!("{} calls", history.acks.len());
    for storage in Storage::ALL {
        let latency = [50, 99, 100]
            .map(|percent| history.latency(percent, |ack| Storage::of(ack.key) == storage));
        println!("{storage:?}: p50, p99, max = {latency:?}");
    }
}

#[test]
fn overlapping_joins_and_leaves_lose_nothing() {
    let mut harness = three_nodes(&[]);
    for node in [3, 4] {
        harness.spawn(node);
        harness.send(node, "load");
    }
    harness.terminate(1);
    harness.terminate(2);
    run(&mut harness, &[0, 3, 4], "members 3");
    harness.wait_for_acks(200);
    run(&mut harness, &[0, 3, 4], "idle");
    harness.history.assert_nothing_lost();
}

/// Cuts node 2 off while the others write, brings it back, and checks that their writes survive.
fn stale_activations_are_discarded(cut: fn(&mut Harness), restore: fn(&mut Harness)) {
    let mut harness = three_nodes(&[("AKT_DOWN_AFTER", "3s")]);
    run(&mut harness, &[0, 1, 2], "idle");
    cut(&mut harness);
    run(&mut harness, &[0, 1], "members 2");
    harness.history = History::default();
    (0..2).for_each(|node| harness.send(node, "load"));
    harness.wait_for_acks(300);
    restore(&mut harness);
    harness.expect(2, "discarding stale grain activations");
    harness.send(2, "load");
    run(&mut harness, &[0, 1, 2], "members 3");
    harness.wait_for_acks(400);
    run(&mut harness, &[0, 1, 2], "idle");
    harness.history.assert_nothing_lost();
    assert_eq!(
        harness.history.count(2, "saved"),
        0,
        "a stale stop hook ran"
    );
    assert_eq!(
        [0, 1, 2].map(|node| harness.history.count(node, "discarding")),
        [0, 0, 1]
    );
}

#[test]
fn paused_node_discards_its_activations() {
    stale_activations_are_discarded(
        |harness| harness.pause(2),
        |harness| {
            harness.send(2, "load");
            harness.resume(2);
        },
    );
}

#[test]
fn smaller_side_of_a_partition_discards_its_activations() {
    stale_activations_are_discarded(
        |harness| {
            harness.partition(&[2]);
            run(harness, &[2], "members 1");
            // It activates every grain, including those that it must give up later.
            harness.send(2, "load");
            harness.wait_for_acks(60);
            run(harness, &[2], "idle");
        },
        |harness| harness.heal(),
    );
}

#[test]
fn killed_node_rejoins_without_failure_detection() {
    let mut harness = three_nodes(&[("AKT_DOWN_AFTER", "10m")]);
    for node in [1, 0] {
        harness.kill(node);
        let began = Instant::now();
        harness.start(node);
        println!("node {node} was ready after {:?}", began.elapsed());
        run(&mut harness, &[0, 1, 2], "members 3");
    }
    run(&mut harness, &[0, 1, 2], "idle");
    harness.history = History::default();
    (0..3).for_each(|node| harness.send(node, "load"));
    harness.wait_for_acks(300);
    run(&mut harness, &[0, 1, 2], "idle");
    harness.history.assert_nothing_lost();
}

#[test]
fn bad_environment_variable_is_named() {
    let mut harness = Harness::new(node::run);
    for (name, value) in [
        ("AKT_LISTEN", "7000"),
        ("AKT_ADVERTISE", "0.0.0.0:1"),
        ("AKT_SEEDS", "127.0.0.1:99999"),
        ("AKT_DOWN_AFTER", "6"),
        ("AKT_GOSSIP_INTERVAL", "fast"),
        ("AKT_LEASE", "6s"),
        ("AKT_WEIGHT", "0"),
        ("AKT_TRANSPORT", "sctp"),
        ("AKT_JOIN_TIMEOUT", "0s"),
        ("AKT_TLS_CA", "missing.pem"),
    ] {
        harness.env = vec![(name, value)];
        if name == "AKT_TLS_CA" {
            harness.env.push(("AKT_DEV_SECRET", ""));
        }
        harness.spawn(0);
        harness.wait_for_exit(0);
        assert_eq!(
            harness.history.count(0, &format!("invalid setting {name}")),
            1,
            "{name}"
        );
    }
}
