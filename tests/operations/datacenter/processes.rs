//! Two datacenters of three processes, 80 ms apart, with etcd as their control plane.
//!
//! `DATACENTER_CUT_SECONDS` lengthens the outage of the link, and limits the time to recover.

use std::collections::BTreeSet;
use std::env;
use std::path::Path;
use std::time::{Duration, Instant};

use akt::Node;
use akt::datacenter::DatacenterConfig;
use akt::integration::etcd::{EtcdConfig, EtcdControlPlane};
use akt_tests::harness::Harness;
use akt_tests::support::Wait;

use crate::datacenter::fixtures::{Account, all, home, hosting};
use crate::datacenter::providers::{ETCD_READY, start_etcd};

const ROUND_TRIP: Duration = Duration::from_millis(80);
const KEYS_PER_DATACENTER: usize = 8;
const SURVIVORS: [usize; 5] = [0, 1, 2, 4, 5];

/// Asks and tells the other datacenter's accounts, each with a unique ID, until it reads a line.
#[tokio::main(flavor = "current_thread")]
async fn run(_: &Path) {
    let [local, url] = ["DATACENTER", "ETCD"].map(|name| env::var(name).unwrap());
    let config = DatacenterConfig::new(&*local, EtcdControlPlane::new(EtcdConfig::new([url])));
    let node = hosting(Node::builder("shop").datacenter(config.trust(["eu", "us"])));
    let node = node.start().await.unwrap();
    println!("ready");
    let stop = std::thread::spawn(|| std::io::stdin().lines().next());
    let keys = (0..)
        .filter(|key| home(key) != local)
        .take(KEYS_PER_DATACENTER);
    let ids = (u64::from(std::process::id()) << 32..).step_by(2);
    let mut ticks = tokio::time::interval(Duration::from_millis(100));
    let mut asks = Vec::new();
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    for (key, id) in keys.cycle().zip(ids).take_while(|_| !stop.is_finished()) {
        ticks.tick().await;
        let table = all(&node).table();
        if table.error.is_some() {
            println!("control plane down");
        } else if table.datacenters.iter().all(|info| info.version.is_some()) {
            println!("control plane up");
        }
        let account = node.grain::<Account>(key);
        let began = Instant::now();
        if let Err(error) = account.print(id + 1).tell() {
            println!("refused {}: {error}", id + 1);
        }
        asks.push(tokio::spawn(async move {
            match account.print(id).await {
                Ok(()) => println!("ack {key} {id} {}", began.elapsed().as_micros()),
                Err(error) if error.not_delivered() => println!("refused {id}: {error}"),
                Err(error) => println!("unknown {id}: {error}"),
            }
        }));
    }
    futures_util::future::join_all(asks).await;
    println!("idle");
    let _ = tokio::task::spawn_blocking(|| std::io::stdin().lines().next()).await;
}

/// Waits until each node has a new reply from every grain that it calls.
fn wait_for_traffic(harness: &mut Harness, nodes: &[usize]) {
    let from = harness.history.acks.len();
    harness.until("a reply from each grain", |history| {
        let acks = history.acks[from..]
            .iter()
            .filter(|ack| nodes.contains(&ack.node));
        acks.map(|ack| (ack.node, ack.key))
            .collect::<BTreeSet<_>>()
            .len()
            == nodes.len() * KEYS_PER_DATACENTER
    });
}

fn expect_all(harness: &mut Harness, text: &str) {
    let mut seen = harness.history.lines.len();
    let mut missing = BTreeSet::from(SURVIVORS);
    harness.until(text, |history| {
        for (node, line) in &history.lines[std::mem::replace(&mut seen, history.lines.len())..] {
            if line.contains(text) {
                missing.remove(node);
            }
        }
        missing.is_empty()
    });
}

#[test]
#[ignore = "needs .ci/services"]
fn faults_never_repeat_a_message() {
    let mut harness = Harness::new(run);
    let runtime = akt_tests::support::one_thread();
    let (mut etcd, url) = runtime.wait(start_etcd());
    let url: &str = url.leak();
    harness.delay(&[3, 4, 5], ROUND_TRIP / 2);
    for (node, local) in ["eu", "eu", "eu", "us", "us", "us"].into_iter().enumerate() {
        let seed = harness.addr(node / 3 * 3).to_string().leak();
        harness.env = vec![("DATACENTER", local), ("ETCD", url), ("AKT_SEEDS", seed)];
        harness.start(node);
    }
    wait_for_traffic(&mut harness, &[0, 1, 2, 3, 4, 5]);

    let began = Instant::now();
    harness.kill(3);
    // The first wait can be satisfied by replies that were on their way.
    (0..2).for_each(|_| wait_for_traffic(&mut harness, &SURVIVORS));
    println!("every grain replied {:?} after the kill", began.elapsed());

    etcd.kill();
    expect_all(&mut harness, "control plane down");
    wait_for_traffic(&mut harness, &SURVIVORS);
    std::fs::remove_dir_all(etcd.path("data")).unwrap();
    runtime.wait(etcd.start(ETCD_READY));
    expect_all(&mut harness, "control plane up");

    let seconds = env::var("DATACENTER_CUT_SECONDS")
        .ok()
        .map(|text| text.parse().unwrap());
    let began = Instant::now();
    harness.partition(&[3, 4, 5]);
    expect_all(&mut harness, "is unreachable; check that it is running");
    for second in 0..=seconds.unwrap_or(6) {
        harness.until("the end of the outage", |_| {
            began.elapsed().as_secs() >= second
        });
    }
    let began = Instant::now();
    harness.heal();
    wait_for_traffic(&mut harness, &SURVIVORS);
    println!("every grain replied {:?} after healing", began.elapsed());
    assert!(seconds.is_none() || began.elapsed() < Duration::from_secs(10));

    SURVIVORS
        .into_iter()
        .for_each(|node| harness.send(node, "stop"));
    expect_all(&mut harness, "idle");
    SURVIVORS.into_iter().for_each(|node| harness.kill(node));
    check(&harness.history);
}

fn check(history: &akt_tests::harness::History) {
    let mut handled = BTreeSet::new();
    let mut refused = BTreeSet::new();
    for (node, line) in &history.lines {
        let number = |index| {
            line.split([' ', ':'])
                .nth(index)
                .unwrap()
                .parse::<u64>()
                .unwrap()
        };
        if line.starts_with("handled ") {
            assert!(handled.insert(number(2)), "repeated: {line}");
            assert_eq!(home(&number(1)), ["eu", "us"][node / 3], "{line}");
        } else if line.starts_with("refused ") {
            refused.insert(number(1));
        }
    }
    assert!(history.acks.iter().all(|ack| handled.contains(&ack.value)));
    assert!(handled.is_disjoint(&refused));
    let [fastest, median] = [0, 50].map(|percent| history.latency(percent, |_| true));
    assert!(fastest >= ROUND_TRIP, "{fastest:?}");
    println!(
        "{} handled, {} refused, median ask {median:?}",
        handled.len(),
        refused.len()
    );
}
