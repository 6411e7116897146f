//! The node's process, which reads requests from standard input and replies to each with a number.

use std::io::{BufRead, BufReader, Lines, Write};
use std::net::SocketAddr;
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use akt::Node;
use akt::grain::{GrainKind, MemoryThreshold};
use akt::http::Api;
use akt::prelude::*;
use serde::{Deserialize, Serialize};
use tokio::net::TcpListener;
use tokio::runtime::Runtime;

pub const FLAG: &str = "--node";

/// For the callers that never hang up. Each request in progress takes a connection, so a longer
/// timeout would exhaust the connections before any call expires.
pub const HTTP_TIMEOUT: Duration = Duration::from_millis(250);

/// The number of keys in the `warm` scenario, and the limit on active grains in all but `keys`.
pub const WARM_KEYS: u64 = 100_000;
pub const REMINDERS: u64 = 1_000_000;
/// The default threshold of a node that is limited to 512 MB.
const MANY_KEYS_THRESHOLD: MemoryThreshold = MemoryThreshold::Bytes((512 << 20) * 8 / 10);
const COMPUTE_ROUNDS: u64 = 550_000;

static RUNG: AtomicU64 = AtomicU64::new(0);

#[grain(key = u64, name = "Counter", durable)]
#[derive(Default)]
pub struct Counter(u64);

#[handlers]
impl Counter {
    #[handler(http)]
    pub fn add(&mut self) {
        self.0 += 1;
    }

    /// Keeps its thread busy, so that one grain can be overloaded.
    #[handler(http)]
    pub fn add_slowly(&mut self) {
        let began = Instant::now();
        while began.elapsed() < Duration::from_micros(100) {}
        self.0 += 1;
    }

    /// Computes for about a millisecond.
    #[handler(http)]
    pub fn compute(&mut self) {
        for round in 0..COMPUTE_ROUNDS {
            self.0 = (self.0 ^ round)
                .rotate_left(5)
                .wrapping_mul(0x9e37_79b9_7f4a_7c15);
        }
    }

    #[handler(http)]
    pub async fn await_dependency(&mut self) {
        tokio::time::sleep(Duration::from_millis(10)).await;
        self.0 += 1;
    }

    #[handler]
    pub fn remind(&mut self, due_in: Duration, ctx: &mut Ctx<Self>) {
        ctx.reminder("ring").once(due_in, |me| me.ring());
    }

    #[handler]
    pub fn ring(&mut self) {
        RUNG.fetch_add(1, Ordering::Relaxed);
    }
}

/// The reply to each request is the number of reminders that have fired.
#[derive(Serialize, Deserialize)]
pub enum Request {
    /// Writes to this many keys, as fast as backpressure allows.
    Write(u64),
    /// Sets reminders that fall due together after this time, and waits until then.
    Remind(Duration),
    Status,
}

pub struct NodeProcess {
    pub remoting: SocketAddr,
    pub http: SocketAddr,
    child: Child,
    replies: Lines<BufReader<ChildStdout>>,
}

impl NodeProcess {
    pub fn start(cores: &str, scenario: &str, transport: &str, store: &str) -> Self {
        let mut child = Command::new("taskset")
            .args(["-c", cores])
            .arg(std::env::current_exe().unwrap())
            .args([FLAG, scenario, transport, store])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut replies = BufReader::new(child.stdout.take().unwrap()).lines();
        Self {
            remoting: next_line(&mut replies).parse().unwrap(),
            http: next_line(&mut replies).parse().unwrap(),
            child,
            replies,
        }
    }

    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Blocks until the node has replied.
    pub fn ask(&mut self, request: &Request) -> u64 {
        let line = serde_json::to_string(request).unwrap();
        writeln!(self.child.stdin.as_mut().unwrap(), "{line}").unwrap();
        next_line(&mut self.replies).parse().unwrap()
    }
}

impl Drop for NodeProcess {
    fn drop(&mut self) {
        // This closes the node's input, which makes it exit.
        drop(self.child.wait());
    }
}

fn next_line(replies: &mut Lines<BufReader<ChildStdout>>) -> String {
    replies.next().expect("the node has exited").unwrap()
}

async fn start_node(scenario: &str, store: &str, seed: Option<SocketAddr>) -> Node {
    let mut builder = Node::builder("bench")
        .read_env(false)
        .handle_signals(false)
        .store(store)
        .listen("127.0.0.1:0")
        .seeds(seed)
        .identity(Identity::development("bench").unwrap());
    let mut kind = GrainKind::<Counter>::default();
    if scenario == "keys" {
        builder = builder.grains(|grains| grains.memory_threshold(MANY_KEYS_THRESHOLD));
    } else {
        kind = kind.max_active(WARM_KEYS as usize);
    }
    builder.grain_kind(kind).start().await.unwrap()
}

async fn execute(node: &Node, request: Request) {
    match request {
        Request::Write(keys) => {
            for key in 1..keys {
                node.grain::<Counter>(key).add().send().await.unwrap();
            }
            node.grain::<Counter>(0).add().await.unwrap();
        }
        Request::Remind(delay) => {
            let began = Instant::now();
            let left = || delay.saturating_sub(began.elapsed());
            // The generator does not reach these keys.
            for key in u64::MAX - REMINDERS..u64::MAX {
                let counter = node.grain::<Counter>(key);
                counter.remind(left()).send().await.unwrap();
            }
            tokio::time::sleep(left()).await;
        }
        Request::Status => {}
    }
}

pub fn run(scenario: &str, transport: &str, store: &str) {
    let runtime = Runtime::new().unwrap();
    let node = runtime.block_on(start_node(scenario, store, None));
    let address = node.cluster().local_node().addr;
    if scenario == "cluster" {
        for _ in 0..2 {
            runtime.block_on(start_node(scenario, store, Some(address)));
        }
    }
    let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).unwrap();
    println!("{address}\n{}", listener.local_addr().unwrap());
    let server = node.clone();
    let mut api = Api::new(node.system()).grain::<Counter>();
    if transport == "http" {
        api = api.timeout(HTTP_TIMEOUT);
    }
    runtime.spawn(async move { server.serve(listener, api.public()).await.unwrap() });
    for line in std::io::stdin().lines() {
        let request = serde_json::from_str(&line.unwrap()).unwrap();
        runtime.block_on(execute(&node, request));
        println!("{}", RUNG.load(Ordering::Relaxed));
    }
    // Shutting down would only measure how fast grains stop.
    std::process::exit(0);
}
