//! The linearizability check on real processes, and a cluster of twenty.

use std::os::unix::fs::FileExt;
use std::sync::Arc;

use akt::Node;
#[cfg(target_os = "linux")]
use akt::crdt::Replicator;
#[cfg(target_os = "linux")]
use akt::pubsub::PubSub;
use akt_tests::harness::{Harness, History};
use futures_core::future::BoxFuture;

#[cfg(target_os = "linux")]
use crate::simulation::control::Counter;
use crate::simulation::register::{Database, Record, all_written, is_linearizable};
use crate::simulation::{SECOND, register};

/// An append-only file of tokens and values per key. An entry counts unless a higher token
/// precedes it. This needs no lock that a paused process could hold.
struct Files(std::path::PathBuf);

impl Files {
    fn append(&self, key: u64, token: u64, value: u64) -> Option<u64> {
        let mut file = std::fs::File::options()
            .create(true)
            .read(true)
            .append(true)
            .open(self.0.join(key.to_string()))
            .unwrap();
        std::io::Write::write_all(
            &mut file,
            [token, value].map(u64::to_le_bytes).as_flattened(),
        )
        .unwrap();
        let mut entries =
            vec![[[0; 8]; 2]; std::io::Seek::stream_position(&mut file).unwrap() as usize / 16];
        file.read_exact_at(entries.as_flattened_mut().as_flattened_mut(), 0)
            .unwrap();
        let (highest, current) = entries.iter().fold((0, 0), |(highest, current), entry| {
            let [token, value] = entry.map(u64::from_le_bytes);
            (
                highest.max(token),
                if token >= highest && value != 0 {
                    value
                } else {
                    current
                },
            )
        });
        (highest == token).then_some(current)
    }
}

impl Database for Files {
    fn open(&self, key: u64, token: u64) -> u64 {
        self.append(key, token, 0).unwrap_or(0)
    }

    fn write(&self, key: u64, token: u64, value: u64) -> BoxFuture<'_, bool> {
        Box::pin(async move { self.append(key, token, value).is_some() })
    }
}

/// Prints the number of available voters every second.
async fn report_voters(node: Node) {
    let mut ticks = tokio::time::interval(SECOND);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        if let Ok(Some(quorum)) = node.cluster().quorum().await {
            println!("{} voters", quorum.voters.len());
        }
    }
}

#[tokio::main(flavor = "current_thread")]
async fn registers(folder: &std::path::Path) {
    let builder =
        Node::builder("registers").data_dir(folder.join(std::env::var("AKT_LISTEN").unwrap()));
    let node = register::configure(builder, Arc::new(Files(folder.into())), true)
        .start()
        .await
        .unwrap();
    println!("ready");
    tokio::spawn(report_voters(node.clone()));
    let now = || std::time::UNIX_EPOCH.elapsed().unwrap().as_nanos() as i64;
    register::load(node, true, now, |op| {
        println!(
            "op {} {} {} {} {}",
            op.key,
            u8::from(op.is_write),
            op.value,
            op.began,
            op.ended
        )
    })
    .await;
}

fn records(history: &History, from: usize, nodes: &[usize]) -> Vec<Record> {
    history.lines[from..]
        .iter()
        .filter(|(node, _)| nodes.contains(node))
        .filter_map(|(_, line)| {
            let fields: Vec<i64> = line
                .strip_prefix("op ")?
                .split(' ')
                .map(|field| field.parse().unwrap())
                .collect();
            Some(Record {
                key: fields[0] as u64,
                is_write: fields[1] == 1,
                value: fields[2] as u64,
                began: fields[3],
                ended: fields[4],
            })
        })
        .collect()
}

#[test]
fn five_processes_are_linearizable_under_kills_pauses_and_partitions() {
    let mut harness = Harness::new(registers);
    let recover = |harness: &mut Harness, nodes: &[usize]| {
        let from = harness.history.lines.len();
        harness.until("every register is writable", |history| {
            nodes
                .iter()
                .all(|node| all_written(&records(history, from, &[*node])))
        });
    };
    let all = [0, 1, 2, 3, 4];
    all.into_iter().for_each(|node| harness.start(node));
    recover(&mut harness, &all);
    harness.pause(0);
    recover(&mut harness, &all[1..]);
    harness.resume(0);
    recover(&mut harness, &all);
    // Four members have three voters. Until all five vote again, nodes 3 and 4 can be a quorum.
    let reports = all.map(|node| harness.history.count(node, "5 voters"));
    harness.until("all nodes vote", |history| {
        all.iter()
            .all(|&node| history.count(node, "5 voters") > reports[node] + 1)
    });
    harness.partition(&[3, 4]);
    recover(&mut harness, &all[..3]);
    harness.heal();
    recover(&mut harness, &all);
    harness.kill(1);
    harness.kill(2);
    harness.spawn(1);
    harness.spawn(2);
    recover(&mut harness, &all);
    assert!(is_linearizable(&records(&harness.history, 0, &all)));
}

#[test]
#[ignore = "slow; run by .ci/full"]
fn twenty_processes_converge() {
    #[tokio::main(flavor = "current_thread")]
    async fn member(_: &std::path::Path) {
        // Unoptimized processes share a few cores here.
        let node = Node::builder("twenty")
            .cluster(|cluster| cluster.gossip_interval(SECOND))
            .start()
            .await
            .unwrap();
        node.cluster()
            .wait_for_members(20, 60 * SECOND)
            .await
            .unwrap();
        println!("converged");
        node.terminated().await;
    }
    let mut harness = Harness::new(member);
    harness.env.push(("AKT_DOWN_AFTER", "60s"));
    (0..20).for_each(|node| harness.spawn(node));
    harness.until("all nodes see each other", |history| {
        (0..20).all(|node| history.count(node, "converged") == 1)
    });
}

/// Returns this process's CPU time in hundredths of a second, and its resident anonymous and
/// file-backed memory in MiB.
#[cfg(target_os = "linux")]
fn usage() -> [f64; 3] {
    let field = |text: &str, index| -> f64 {
        let mut fields = text.split_whitespace();
        fields.nth(index).unwrap().parse().unwrap()
    };
    let [stat, status] =
        ["/proc/self/stat", "/proc/self/status"].map(|path| std::fs::read_to_string(path).unwrap());
    let stat = stat.rsplit_once(')').unwrap().1;
    let memory = |name| field(status.split_once(name).unwrap().1, 0) / 1024.0;
    [
        field(stat, 11) + field(stat, 12),
        memory("RssAnon:"),
        memory("RssFile:"),
    ]
}

/// Also prints each node's CPU and memory use. `AKT_IDLE_SECONDS`, at most 40, sets the period.
#[test]
#[cfg(target_os = "linux")]
fn idle_nodes_do_not_spin() {
    #[tokio::main]
    async fn member(folder: &std::path::Path) {
        let node = Node::builder("idle")
            .data_dir(folder.join(std::env::var("AKT_LISTEN").unwrap()))
            .store(format!("sqlite:{}", folder.join("store.db").display()))
            .grain::<Counter>()
            .start()
            .await
            .unwrap();
        let cluster = node.cluster();
        let _pubsub = PubSub::builder(cluster).start().await.unwrap();
        let _replicator = Replicator::builder(cluster).start().await.unwrap();
        cluster.wait_for_members(5, 60 * SECOND).await.unwrap();
        let mut ticks = tokio::time::interval(SECOND);
        for key in 0..20 {
            while node.grain::<Counter>(key).add().await.is_err() {
                ticks.tick().await;
            }
        }
        let seconds = std::env::var("AKT_IDLE_SECONDS").map_or(3, |text| text.parse().unwrap());
        ticks.reset_after(SECOND * seconds / 3);
        ticks.tick().await;
        let [before, ..] = usage();
        ticks.reset_after(SECOND * seconds);
        ticks.tick().await;
        let [after, anonymous, file] = usage();
        println!(
            "idle: {:.2} % of a core, {:.1} MiB ({anonymous:.1} anonymous, {file:.1} file-backed)",
            (after - before) / f64::from(seconds),
            anonymous + file,
        );
        node.terminated().await;
    }
    let mut harness = Harness::new(member);
    (0..5).for_each(|node| harness.spawn(node));
    harness.until("all nodes have measured", |history| {
        (0..5).all(|node| history.count(node, "idle: ") == 1)
    });
    let mut percents: Vec<f64> = Vec::new();
    for (node, line) in &harness.history.lines {
        if let Some((_, usage)) = line.split_once("idle: ") {
            println!("node {node}: {usage}");
            percents.push(usage.split_once(' ').unwrap().0.parse().unwrap());
        }
    }
    percents.sort_by(f64::total_cmp);
    assert!(percents[2] < 25.0, "the median of {percents:?}");
}
