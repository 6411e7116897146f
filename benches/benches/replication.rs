//! Pub/sub beside remote tells and NATS, and the cost of replicated data by size.
//!
//! Both nodes run in this process over loopback. Prints the median of five interleaved rounds. NATS
//! is measured if `nats-server` is on the path.
#![allow(
    clippy::disallowed_methods,
    clippy::print_stdout,
    clippy::unwrap_used,
    unreachable_pub,
    reason = "a benchmark uses tokio directly and prints"
)]

use std::collections::BTreeMap;
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use akt::Node;
use akt::crdt::Consistency::{All, Local};
use akt::crdt::{Flag, Key, ORSet, Replicator};
use akt::prelude::*;
use akt::pubsub::PubSub;
use akt_benches::{median, per_second};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, BufStream};
use tokio::net::TcpStream;
use tokio::time::sleep;

const ROUNDS: u64 = 5;
const MESSAGES: u64 = 1_000_000;
const INSERTS: u64 = 500;

type Payload = [u64; 8];

#[derive(Default)]
struct Samples(BTreeMap<String, Vec<f64>>);

impl Samples {
    fn add(&mut self, name: impl Into<String>, value: f64) {
        self.0.entry(name.into()).or_default().push(value);
    }
}

#[actor(remote, name = "bench.Subscriber")]
struct Subscriber(Arc<AtomicU64>);

#[handlers]
impl Subscriber {
    #[handler(message)]
    pub fn take(&self, payload: Payload) {
        self.0.fetch_add(payload[0], Relaxed);
    }
}

async fn pair() -> [Node; 2] {
    let builder = || {
        let identity = Identity::development("a phrase for benches").unwrap();
        Node::builder("bench")
            .read_env(false)
            .handle_signals(false)
            .listen("127.0.0.1:0")
            .identity(identity)
    };
    let first = builder().start().await.unwrap();
    let second = builder()
        .seeds([first.cluster().local_node().addr])
        .start()
        .await
        .unwrap();
    first
        .cluster()
        .wait_for_members(2, Duration::from_secs(10))
        .await
        .unwrap();
    [first, second]
}

fn bytes_sent(nodes: &[Node]) -> f64 {
    nodes
        .iter()
        .map(|node| node.remote().unwrap().stats().bytes_sent as f64)
        .sum()
}

/// Sends as fast as messages are accepted, waits for all copies, and returns millions per second.
async fn flood(received: &AtomicU64, messages: u64, copies: u64, send: impl Fn() -> bool) -> f64 {
    received.store(0, Relaxed);
    let began = Instant::now();
    for sent in 0..messages {
        while !send() {
            sleep(Duration::from_micros(100)).await;
        }
        if sent % 1024 == 0 {
            tokio::task::yield_now().await;
        }
    }
    while received.load(Relaxed) < messages * copies {
        sleep(Duration::from_micros(100)).await;
    }
    per_second(messages, began.elapsed()) / 1e6
}

/// Connects with the NATS text protocol, and waits until the server has processed `commands`.
async fn nats_client(addr: &str, commands: &str) -> BufStream<TcpStream> {
    let mut stream =
        BufStream::with_capacity(1 << 16, 1 << 16, TcpStream::connect(addr).await.unwrap());
    let hello = format!("CONNECT {{\"verbose\":false}}\r\n{commands}PING\r\n");
    stream.write_all(hello.as_bytes()).await.unwrap();
    stream.flush().await.unwrap();
    let mut lines = stream.lines();
    while lines.next_line().await.unwrap().unwrap() != "PONG" {}
    lines.into_inner()
}

async fn nats() -> Option<f64> {
    let mut command = tokio::process::Command::new("nats-server");
    command
        .args(["-a", "127.0.0.1", "-p", "-1"])
        .stderr(Stdio::piped());
    let mut server = command.kill_on_drop(true).spawn().ok()?;
    let mut log = BufReader::new(server.stderr.take()?).lines();
    let addr = loop {
        if let Some((_, addr)) = log
            .next_line()
            .await
            .unwrap()?
            .split_once("client connections on ")
        {
            break addr.to_owned();
        }
    };
    let mut subscriber = nats_client(&addr, "SUB one 1\r\n").await;
    let mut publisher = nats_client(&addr, "").await;
    let began = Instant::now();
    let receiving = tokio::spawn(async move {
        let mut received = 0;
        let mut line = Vec::new();
        while received < MESSAGES {
            line.clear();
            assert!(subscriber.read_until(b'\n', &mut line).await.unwrap() > 0);
            if line.starts_with(b"MSG") {
                subscriber.read_exact(&mut [0; 64 + 2]).await.unwrap();
                received += 1;
            }
        }
    });
    let message = format!("PUB one 64\r\n{:64}\r\n", "");
    for _ in 0..MESSAGES {
        publisher.write_all(message.as_bytes()).await.unwrap();
    }
    publisher.flush().await.unwrap();
    receiving.await.unwrap();
    Some(per_second(MESSAGES, began.elapsed()) / 1e6)
}

async fn pubsub(samples: &mut Samples) {
    let nodes @ [here, there] = &pair().await;
    let publisher = PubSub::builder(here.cluster()).start().await.unwrap();
    let pubsub = PubSub::builder(there.cluster()).start().await.unwrap();
    let received = Arc::new(AtomicU64::new(0));
    let spawn = || there.system().spawn(Subscriber(Arc::clone(&received)));
    let topics = [("one", 1), ("all", 100)];
    for (name, subscribers) in topics {
        for _ in 0..subscribers {
            let subscriber = spawn().await.unwrap();
            pubsub
                .topic::<Payload>(name)
                .unwrap()
                .subscribe(&subscriber)
                .unwrap();
        }
    }
    pubsub.sync().await.unwrap();
    spawn().name("direct").await.unwrap();
    let addr = there.cluster().local_node().addr;
    let direct = here
        .remote()
        .unwrap()
        .lookup::<Subscriber>(addr, "direct")
        .await
        .unwrap();
    for _ in 0..ROUNDS {
        let tell = || direct.take([1; 8]).tell().is_ok();
        samples.add(
            "remote tell, M/s",
            flood(&received, MESSAGES, 1, tell).await,
        );
        for (name, copies) in topics {
            let topic = publisher.topic::<Payload>(name).unwrap();
            let before = bytes_sent(nodes);
            let messages = MESSAGES / copies;
            let rate = flood(&received, messages, copies, || {
                topic.publish([1; 8]).taken == 1
            })
            .await;
            samples.add(format!("publish to {copies}, M/s"), rate);
            samples.add(
                format!("publish to {copies}, bytes"),
                (bytes_sent(nodes) - before) / messages as f64,
            );
        }
        if let Some(rate) = nats().await {
            samples.add("NATS, M/s", rate);
        }
    }
    there.shutdown().await;
    here.shutdown().await;
}

async fn crdt(samples: &mut Samples) {
    let key = Key::<ORSet<u64>>::new("set");
    let mut clusters = Vec::new();
    for size in [10_000, 100_000] {
        let nodes = pair().await;
        let data = Replicator::builder(nodes[0].cluster())
            .start()
            .await
            .unwrap();
        for n in 0..size {
            data.update(&key, Local, |set| set.insert(&n))
                .await
                .unwrap();
            data.update(&Key::<Flag>::new(n.to_string()), Local, |flag| {
                flag.enable()
            })
            .await
            .unwrap();
        }
        let other = Replicator::builder(nodes[1].cluster())
            .start()
            .await
            .unwrap();
        assert_eq!(other.stats().digest, data.stats().digest);
        clusters.push((size, nodes, data));
    }
    for round in 0..ROUNDS {
        for (size, nodes, data) in &clusters {
            let before = bytes_sent(nodes);
            let began = Instant::now();
            for n in 0..INSERTS {
                let element = size + round * INSERTS + n;
                data.update(&key, All, |set| set.insert(&element))
                    .await
                    .unwrap();
            }
            samples.add(
                format!("insert into {size}, µs"),
                1e6 / per_second(INSERTS, began.elapsed()),
            );
            samples.add(
                format!("insert into {size}, bytes"),
                (bytes_sent(nodes) - before) / INSERTS as f64,
            );
            let before = data.stats().bytes_sent;
            sleep(Duration::from_secs(1)).await;
            samples.add(
                format!("idle with {size} keys, bytes/s"),
                (data.stats().bytes_sent - before) as f64,
            );
        }
    }
}

#[tokio::main(worker_threads = 2)]
async fn main() {
    let measuring = tokio::spawn(async {
        let mut samples = Samples::default();
        pubsub(&mut samples).await;
        crdt(&mut samples).await;
        samples
    });
    for (name, values) in measuring.await.unwrap().0 {
        println!("{name:32}{:8.2}   {values:.2?}", median(&values));
    }
}
