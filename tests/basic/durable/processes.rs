//! Real processes append unique IDs to durable logs while they are killed, paused and partitioned.
//!
//! In the end, each acknowledged ID must be at the position that its reply named, no ID may appear
//! twice, and each log must equal its mirror, which is fed by durable sends.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};

use akt_tests::durable::*;
use akt_tests::harness::Harness;

const KEYS: u64 = 32;
const CALLERS: u64 = 8;

#[grain(key = u64, name = "akt-tests.Ids", durable(events = u64, snapshot_every = 20, keep_events = 0))]
#[derive(Default)]
struct Ids(Vec<u64>);

#[handlers]
impl Ids {
    #[handler]
    pub fn append(&self, id: u64, ctx: &mut Ctx<Self>) -> u64 {
        ctx.emit(id);
        ctx.send_durable(ctx.grain::<List>(ctx.key().to_string()).push(id));
        self.0.len() as u64
    }

    #[handler]
    pub fn all(&self) -> Vec<u64> {
        self.0.clone()
    }

    #[on(event)]
    fn apply(&mut self, id: u64) {
        self.0.push(id);
    }
}

#[tokio::main(worker_threads = 2)]
async fn serve(_: &Path) {
    let node = Node::builder("durable")
        .grain::<Ids>()
        .grain::<List>()
        .start()
        .await
        .unwrap();
    println!("ready");
    (0..CALLERS).for_each(|caller| drop(tokio::spawn(call(node.clone(), caller))));
    // Standard input closes when the test exits.
    tokio::io::copy(&mut tokio::io::stdin(), &mut tokio::io::sink())
        .await
        .unwrap();
}

async fn call(node: Node, caller: u64) {
    let mut ticks = tokio::time::interval(Duration::from_millis(50));
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    for id in u64::from(std::process::id()) << 32 | caller << 24..u64::MAX {
        let key = (id + caller) % KEYS;
        let began = Instant::now();
        let position = loop {
            ticks.tick().await;
            match node
                .grain::<Ids>(key)
                .append(id)
                .idempotency_key(id.to_string())
                .timeout(secs(2))
                .await
            {
                Ok(position) => break position,
                Err(error) => println!(
                    "{} {error}",
                    if error.is_transient() {
                        "retry"
                    } else {
                        "fail"
                    }
                ),
            }
        };
        println!(
            "wrote {key} {position} {id}\nack {key} {position} {}",
            began.elapsed().as_micros()
        );
    }
}

fn start_nodes(harness: &mut Harness, url: &str) {
    harness.env = vec![("AKT_STORE", url.to_owned().leak())];
    (0..3).for_each(|node| harness.start(node));
    all_write(harness);
}

fn all_write(harness: &mut Harness) {
    let from = harness.history.acks.len();
    harness.until("writes on every node", |history| {
        (0..3).all(|node| {
            history.acks[from..]
                .iter()
                .filter(|ack| ack.node == node)
                .count()
                >= 100
        })
    });
}

fn kill_each(harness: &mut Harness) {
    for node in [1, 2, 0] {
        harness.kill(node);
        harness.start(node);
        all_write(harness);
    }
}

#[cfg(all(unix, feature = "full"))]
fn keep_going(harness: &mut Harness, seconds: u64) {
    let began = Instant::now();
    harness.until("the end of the fault", |_| began.elapsed() >= secs(seconds));
}

#[tokio::main]
async fn verify(harness: &mut Harness, url: &str) {
    (0..3).for_each(|node| harness.kill(node));
    end_leases(url).await;
    let node = builder(url)
        .grain::<Ids>()
        .grain::<List>()
        .start()
        .await
        .unwrap();
    let mut logs = Vec::new();
    for key in 0..KEYS {
        logs.push(node.grain::<Ids>(key).all().await.unwrap());
    }
    for (_, line) in &harness.history.lines {
        assert!(!line.starts_with("fail "), "{line}");
        if let Some(fields) = line.strip_prefix("wrote ") {
            let fields: Vec<u64> = fields
                .split(' ')
                .map(|field| field.parse().unwrap())
                .collect();
            assert_eq!(
                logs[fields[0] as usize].get(fields[1] as usize),
                Some(&fields[2]),
                "lost: {line}"
            );
        }
    }
    for (key, log) in logs.iter().enumerate() {
        assert_eq!(
            BTreeSet::from_iter(log).len(),
            log.len(),
            "log {key} has duplicates"
        );
        assert_eq!(
            &filled(&list(&node, &key.to_string()), log.len()).await,
            log
        );
    }
    println!("{} acknowledged writes", harness.history.acks.len());
}

#[test]
fn sqlite_loses_nothing_to_kills() {
    let mut harness = Harness::new(serve);
    let folder = tempfile::tempdir().unwrap();
    let url = format!("sqlite:{}/shared.db", folder.path().display());
    start_nodes(&mut harness, &url);
    kill_each(&mut harness);
    verify(&mut harness, &url);
}

#[test]
#[cfg(all(unix, feature = "full"))]
#[ignore = "needs PostgreSQL"]
fn postgres_loses_nothing_to_kills_pauses_partitions_and_a_restart() {
    let mut harness = Harness::new(serve);
    let url = akt_tests::support::outside(akt_tests::postgres::database("processes"));
    start_nodes(&mut harness, &url);
    kill_each(&mut harness);

    harness.pause(1);
    keep_going(&mut harness, 20);
    harness.resume(1);
    all_write(&mut harness);

    // Both sides reach the database, so they compete for every grain.
    harness.partition(&[2]);
    keep_going(&mut harness, 15);
    all_write(&mut harness);
    harness.heal();
    all_write(&mut harness);

    let restart = std::env::var("AKT_TEST_POSTGRES_RESTART").unwrap();
    assert!(
        std::process::Command::new("sh")
            .args(["-c", &restart])
            .status()
            .unwrap()
            .success()
    );
    keep_going(&mut harness, 1);
    all_write(&mut harness);

    verify(&mut harness, &url);
    assert!(harness.history.count(2, "a newer activation took over") > 0);
}
