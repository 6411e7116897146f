//! A cluster of three processes and its database, in namespaces of their own.

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::process::Command;
use std::time::{Duration, Instant};

use akt_tests::harness::Harness;

use crate::outage::node::{BUSY_KEYS, serve};
use crate::outage::postgres::{PRIMARY, Postgres, address, shell};

pub const ALL: [usize; 3] = [0, 1, 2];

/// The time after a fault within which `docs/failures.md` promises that every key answers.
pub const LIMIT: Duration = Duration::from_secs(20);

/// Runs the current test again in new namespaces, where it calls `test`.
pub fn isolated(test: fn(Cluster)) {
    const IS_ISOLATED: &str = "AKT_TEST_ISOLATED";
    if env::var_os(IS_ISOLATED).is_some() {
        let harness = Harness::new(serve);
        shell("ip link set lo up");
        let database = Postgres::start();
        return test(Cluster { harness, database });
    }
    let folder = tempfile::tempdir().unwrap();
    let status = Command::new("unshare")
        // PostgreSQL refuses to run as root, and nftables needs the capabilities.
        .args(["--map-user=1", "--map-group=1", "--keep-caps"])
        .args(["--net", "--ipc", "--pid", "--kill-child"])
        .arg(env::current_exe().unwrap())
        .args(["--ignored", "--nocapture", "--exact"])
        .arg(std::thread::current().name().unwrap())
        .env(IS_ISOLATED, "1")
        .env("TMPDIR", folder.path())
        .status();
    assert!(status.unwrap().success());
}

/// Prints the time since `fault`, and checks it against a documented limit.
pub fn check_time(what: &str, fault: Instant, limit: Duration) {
    let time = fault.elapsed();
    println!("{what} after {time:.1?}");
    assert!(time <= limit, "{what} only after {time:?}");
}

/// Lets a fault last for `length`.
pub fn wait(length: Duration) {
    let began = Instant::now();
    while let Some(left) = length.checked_sub(began.elapsed()) {
        std::thread::park_timeout(left);
    }
}

pub fn url(node: usize) -> String {
    format!("postgres://akt@{}:{PRIMARY}/postgres", address(node))
}

pub struct Cluster {
    pub harness: Harness,
    pub database: Postgres,
}

impl Cluster {
    pub fn start(&mut self, url: impl Fn(usize) -> String) {
        for node in ALL {
            self.harness.env = vec![("AKT_STORE", url(node).leak())];
            self.harness.start(node);
        }
        self.wait_for_keys(&ALL);
        self.wait_for_projection();
    }

    /// Waits until each key has answered a new call through each of `nodes`.
    pub fn wait_for_keys(&mut self, nodes: &[usize]) {
        self.harness.record_pending();
        let mut seen = self.harness.history.acks.len();
        let mut counts = BTreeMap::<(usize, u64), usize>::new();
        self.harness.until("every key", |history| {
            for ack in &history.acks[seen..] {
                *counts.entry((ack.node, ack.key)).or_insert(0) += 1;
            }
            seen = history.acks.len();
            // The first reply may have been on its way.
            let answered = counts.iter().filter(|(_, count)| **count > 1);
            let answered = answered.filter(|((node, _), _)| nodes.contains(node));
            answered.count() == nodes.len() * BUSY_KEYS.count()
        });
    }

    /// Waits until the projection has handled the events that are stored now, in every slice.
    pub fn wait_for_projection(&self) {
        let heads = self.database.query(
            "SELECT string_agg(format('(%s, %s)', slice, position), ', ')
             FROM akt_slices WHERE kind = 'Counter'",
        );
        self.database.wait_for(&format!(
            "SELECT bool_and(position >= head)
             FROM akt_offsets JOIN (VALUES {heads}) h (slice, head) USING (slice)"
        ));
    }

    /// Waits until the latest readiness of one of `nodes` contains `text`, and returns that node.
    pub fn wait_for_readiness(&mut self, nodes: &[usize], text: &str) -> usize {
        let mut found = None;
        self.harness.until(text, |history| {
            found = nodes.iter().copied().find(|node| {
                let lines = history.lines.iter().rev();
                let mut own = lines.filter(|(from, _)| from == node);
                let latest = own.find(|(_, line)| line.starts_with("readiness "));
                latest.is_some_and(|(_, line)| line.contains(text))
            });
            found.is_some()
        });
        found.unwrap()
    }

    /// Waits until every node is ready and serves every key.
    pub fn wait_for_all(&mut self) {
        for node in ALL {
            self.wait_for_readiness(&[node], "Ok");
        }
        self.wait_for_keys(&ALL);
    }

    /// Checks that no acknowledged write was lost, and that the projection saw each event once.
    pub fn verify(mut self) {
        self.harness.record_pending();
        let history = &self.harness.history;
        for (node, line) in &history.lines {
            assert!(!line.starts_with("fail "), "node {node}: {line}");
        }
        let mut values = BTreeSet::new();
        for ack in &history.acks {
            assert!(values.insert((ack.key, ack.value)), "repeated: {ack:?}");
        }
        self.wait_for_projection();
        let is_exact = self.database.query(
            "SELECT count(*) = count(DISTINCT id) AND count(*) = (SELECT sum(position) FROM akt_offsets)
             FROM seen",
        );
        assert_eq!(is_exact, "t");
    }
}
