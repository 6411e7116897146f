//! Killed processes, and firewalls that refuse packets as their hosts do.

use std::time::{Duration, Instant};

use akt_tests::harness::Harness;

use crate::outage::fixtures::*;
use crate::outage::node::HAS_STRICT;
use crate::outage::postgres::shell;

/// Logged if a member is marked down without a timeout.
const CRASHED: &str = "refuses the packets of all members";

fn start(cluster: &mut Cluster, transport: &'static str) {
    cluster.harness.bypass_relay(ALL.len());
    cluster.harness.env.extend([
        ("AKT_STORE", &*url(0).leak()),
        ("AKT_TRANSPORT", transport),
        (HAS_STRICT, "1"),
    ]);
    ALL.into_iter().for_each(|node| cluster.harness.start(node));
    cluster.wait_for_all();
}

/// Activates the grains, and returns the leader of the control log.
fn prepare(harness: &mut Harness) -> usize {
    harness.send(0, "call all");
    harness.expect(0, "strict grains replied");
    harness.send(0, "leader");
    harness.expect(0, "the leader is");
    let (_, line) = harness.history.lines.last().unwrap();
    let is_leader = |node: &usize| line.ends_with(&harness.addr(*node).to_string());
    ALL.into_iter().find(is_leader).unwrap()
}

/// Kills a follower and the leader, `AKT_RUNS` times each, and prints the failover times.
fn kill_in_turn(mut cluster: Cluster, transport: &'static str) {
    let runs = std::env::var("AKT_RUNS").map_or(1, |runs| runs.parse().unwrap());
    start(&mut cluster, transport);
    for (role, offset) in [("follower", 1), ("leader", 0)].repeat(runs) {
        let harness = &mut cluster.harness;
        let victim = (prepare(harness) + offset) % ALL.len();
        let caller = (victim + 1) % ALL.len();
        let crashes = harness.history.count(caller, CRASHED);
        let fault = Instant::now();
        harness.kill(victim);
        harness.send(caller, "call all");
        for what in ["durable grains replied", "strict grains replied"] {
            harness.expect(caller, what);
            println!("{transport}, {role}: {what} after {:.2?}", fault.elapsed());
        }
        assert!(harness.history.count(caller, CRASHED) > crashes);
        harness.start(victim);
        cluster.wait_for_all();
    }
    cluster.verify();
}

#[test]
#[ignore = "slow; run by .ci/full"]
fn killed_process_fails_over_without_a_timeout_over_udp() {
    isolated(|cluster| kill_in_turn(cluster, "udp"));
}

#[test]
#[ignore = "slow; run by .ci/full"]
fn killed_process_fails_over_without_a_timeout_over_tcp() {
    isolated(|cluster| kill_in_turn(cluster, "tcp"));
}

/// Applies each rule for two seconds. `A`, `B` and `C` stand for the nodes' ports.
fn reject(mut cluster: Cluster, transport: &'static str, rules: &[&str]) {
    start(&mut cluster, transport);
    for rule in rules {
        let port = |node| cluster.harness.addr(node).port().to_string();
        let rule = rule.replace('A', &port(1)).replace('B', &port(2));
        let rule = rule.replace('C', &port(0));
        let chain = format!("chain input {{ type filter hook input priority 0; {rule}; }}");
        shell(&format!("nft 'table ip firewall {{ {chain}; }}'"));
        wait(Duration::from_secs(2));
        shell("nft delete table ip firewall");
        // The nodes ignore refusals for `down_after` once one has proved wrong.
        wait(Duration::from_secs(7));
        cluster.wait_for_all();
        for node in ALL {
            assert_eq!(cluster.harness.history.count(node, CRASHED), 0, "{rule}");
        }
    }
    cluster.verify();
}

#[test]
#[ignore = "slow; run by .ci/full"]
fn firewall_in_both_directions_is_no_crash_without_fast_detection() {
    isolated(|mut cluster| {
        cluster.harness.env = vec![("AKT_FAST_CRASH_DETECTION", "false")];
        reject(cluster, "udp", &["udp sport A drop; udp dport A reject"]);
    });
}

/// The peers of a paused node call it back, and it must decline, because its streams are intact.
#[test]
#[ignore = "slow; run by .ci/full"]
fn pause_is_no_crash_over_tcp() {
    isolated(|mut cluster| {
        start(&mut cluster, "tcp");
        for node in ALL {
            cluster.harness.pause(node);
            wait(Duration::from_secs(2));
            cluster.harness.resume(node);
            cluster.wait_for_all();
        }
        for node in ALL {
            assert_eq!(cluster.harness.history.count(node, CRASHED), 0);
        }
        cluster.verify();
    });
}

#[test]
#[ignore = "slow; run by .ci/full"]
fn firewall_is_no_crash_over_udp() {
    const RULES: [&str; 3] = [
        "udp sport { A, B } udp dport { A, B } reject",
        "udp dport A reject",
        "udp sport A drop; udp dport A reject with icmp type admin-prohibited",
    ];
    isolated(|cluster| reject(cluster, "udp", &RULES));
}

#[test]
#[ignore = "slow; run by .ci/full"]
fn firewall_is_no_crash_over_tcp() {
    // The hard case is a node that has accepted all its connections. Each rule makes its node dial
    // out, so the third and fourth rules meet that case however the cluster has formed.
    const RULES: [&str; 4] = [
        "tcp dport C reject with tcp reset",
        "tcp dport A reject with tcp reset",
        "tcp dport B reject with tcp reset",
        "tcp dport C reject with tcp reset",
    ];
    isolated(|cluster| reject(cluster, "tcp", &RULES));
}
