//! Broken links, a node without the store, and a partition.

use std::time::{Duration, Instant};

use crate::outage::fixtures::*;
use crate::outage::node::QUIET_KEYS;
use crate::outage::postgres::{cut_off, restore_packets};

#[test]
#[ignore = "needs PostgreSQL"]
fn one_end_of_a_broken_link_withdraws() {
    isolated(|mut cluster| {
        cluster.start(url);
        let fault = Instant::now();
        cluster.harness.cut(0, 1);
        let withdrawn = cluster.wait_for_readiness(&[0, 1], "Withdrawn");
        cluster.wait_for_keys(&[1 - withdrawn, 2]);
        check_time("broken link: every key answered", fault, LIMIT);
        cluster.wait_for_projection();
        check_time("broken link: the projection caught up", fault, LIMIT);

        let repair = Instant::now();
        cluster.harness.heal();
        cluster.wait_for_all();
        check_time("repaired link: every node served", repair, LIMIT);
        assert_eq!(cluster.harness.history.count(1 - withdrawn, "Withdrawn"), 0);
        assert_eq!(cluster.harness.history.count(2, "Withdrawn"), 0);
        cluster.verify();
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn failed_join_costs_the_cluster_nothing() {
    isolated(|mut cluster| {
        cluster.start(url);
        cluster.wait_for_all();
        let acks = cluster.harness.history.acks.len();
        let lines = cluster.harness.history.lines.len();
        let began = Instant::now();
        cluster.harness.cut(3, 1);
        cluster.harness.spawn(3);
        cluster.harness.expect(3, "start failed");
        println!("failed join: it ended after {:.1?}", began.elapsed());
        cluster.wait_for_keys(&ALL);

        let history = &cluster.harness.history;
        assert_eq!(history.count(3, "not all members responded"), 1);
        for (node, line) in &history.lines[lines..] {
            assert!(!line.starts_with("readiness Err"), "node {node}: {line}");
        }
        let latencies = history.acks[acks..].iter().map(|ack| ack.latency);
        let slowest = latencies.max().unwrap();
        println!("failed join: the slowest call took {slowest:.1?}");
        // A key that was placed on the new node would wait for a failure detector.
        assert!(slowest < Duration::from_secs(6));
        cluster.verify();
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn grains_and_slices_leave_a_node_without_the_store() {
    isolated(|mut cluster| {
        cluster.start(url);
        let fault = Instant::now();
        cut_off(1);
        cluster.wait_for_readiness(&[1], "NoStore");
        cluster.wait_for_keys(&[0, 2]);
        check_time("no store: every key answered", fault, LIMIT);
        cluster.wait_for_projection();
        check_time("no store: the projection caught up", fault, LIMIT);

        let repair = Instant::now();
        restore_packets();
        cluster.wait_for_all();
        check_time("store is back: every node served", repair, LIMIT);
        cluster.verify();
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn writes_of_the_smaller_side_are_read_after_a_partition() {
    isolated(|mut cluster| {
        cluster.start(url);
        let fault = Instant::now();
        cluster.harness.partition(&[2]);
        cluster.wait_for_keys(&ALL);
        check_time("partition: every key answered", fault, LIMIT);
        // The smaller side acts last, so it supersedes the activations that will stay.
        for (node, value) in [(0, 1), (2, 2)] {
            let values = vec![value; QUIET_KEYS.count()];
            cluster.harness.send(node, "add");
            cluster.harness.expect(node, &format!("added {values:?}"));
            cluster.harness.send(node, "run sagas");
            cluster.harness.expect(node, "sagas started");
        }
        // A saga has completed once its timer is gone. A superseded activation may not know that.
        cluster.database.wait_for(
            "SELECT EXISTS (SELECT FROM akt_entities WHERE kind = 'Delay')
                AND NOT EXISTS (SELECT FROM akt_records WHERE kind = 'Delay' AND due IS NOT NULL)",
        );

        let repair = Instant::now();
        cluster.harness.heal();
        for node in ALL {
            cluster.harness.send(node, "read 2");
        }
        cluster
            .harness
            .until("current reads and results", |history| {
                let has_read = |node| history.count(node, "all read 2") == 1;
                let has_results = |node| history.count(node, "sagas completed") == 1;
                ALL.into_iter().all(has_read) && [0, 2].into_iter().all(has_results)
            });
        check_time("healed partition: all was current", repair, LIMIT);
        cluster.wait_for_all();
        cluster.verify();
    });
}

#[test]
#[ignore = "slow; run by .ci/full"]
fn node_that_barely_runs_withdraws() {
    isolated(|mut cluster| {
        cluster.start(url);
        let fault = Instant::now();
        while cluster.harness.history.count(1, "Starved") == 0 {
            assert!(fault.elapsed() < 2 * LIMIT, "the node did not withdraw");
            barely_run(&mut cluster);
        }
        println!("stopped node: it withdrew after {:.1?}", fault.elapsed());
        (0..4).for_each(|_| barely_run(&mut cluster));
        cluster.harness.pause(1);
        cluster.wait_for_keys(&[0, 2]);
        cluster.harness.resume(1);
        let slowest = cluster.harness.history.latency(100, |ack| ack.node != 1);
        println!("stopped node: the slowest call took {slowest:.1?}");

        let repair = Instant::now();
        cluster.wait_for_all();
        check_time("running node: every node served", repair, 2 * LIMIT);
        cluster.verify();
    });
}

/// Stops node 1 for 1.9 s of the next 2 s.
fn barely_run(cluster: &mut Cluster) {
    cluster.harness.pause(1);
    wait(Duration::from_millis(1900));
    cluster.harness.resume(1);
    wait(Duration::from_millis(100));
    cluster.harness.record_pending();
}
