//! The durable calls that services make, beside plain state writes.
//!
//! Runs on SQLite, and on PostgreSQL too under `.ci/services`. Prints the median of five
//! interleaved rounds. Arguments select stores and workloads by name, as in `sqlite sends`.
#![allow(
    clippy::disallowed_methods,
    clippy::print_stdout,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    unreachable_pub,
    reason = "a benchmark uses tokio directly and prints"
)]

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use akt::Node;
use akt::prelude::*;
use akt_benches::selected;
use tokio::task::JoinSet;

const GRAINS: u64 = 1000;
const LARGE_GRAINS: u64 = 256;
const CALLERS: u64 = 256;
const DATA: &[u8] = &[7; 200];
const LARGE_BYTES: usize = 64_000;
const PERIOD: Duration = Duration::from_secs(1);

const STORES: [&str; 2] = ["sqlite", "postgres"];
const WORKLOADS: [&str; 9] = [
    "state",
    "events",
    "keyed-events",
    "ordered-keys",
    "sends",
    "one-commit",
    "large-text",
    "large-random",
    "large-events",
];

static SENT: AtomicU64 = AtomicU64::new(0);
static RECEIVED: AtomicU64 = AtomicU64::new(0);

// The `durable` benchmark stores kinds with the default names in the same database.
#[grain(key = u64, name = "writes.Register", durable)]
#[derive(Default)]
struct Register {
    data: Vec<u8>,
    /// A handler that leaves its state unchanged writes nothing.
    writes: u64,
}

#[handlers]
impl Register {
    #[handler]
    pub fn write(&mut self, data: Vec<u8>) {
        self.data = data;
        self.writes += 1;
    }

    #[handler]
    pub fn pass_on(&mut self, to: u64, data: Vec<u8>, ctx: &mut Ctx<Self>) {
        self.write(data.clone());
        SENT.fetch_add(1, Ordering::Relaxed);
        let recipient = ctx.grain::<Self>(to);
        ctx.send_durable(recipient.receive(data));
    }

    #[handler]
    pub fn receive(&mut self, data: Vec<u8>) {
        self.write(data);
        RECEIVED.fetch_add(1, Ordering::Relaxed);
    }
}

#[grain(key = u64, name = "writes.Journaled", durable(events = Vec<u8>))]
#[derive(Default)]
struct Journaled(Vec<u8>);

#[handlers]
impl Journaled {
    #[handler]
    pub fn write(&self, data: Vec<u8>, ctx: &mut Ctx<Self>) {
        ctx.emit(data);
    }

    #[on(event)]
    fn apply(&mut self, data: Vec<u8>) {
        self.0 = data;
    }
}

#[grain(key = u64, name = "akt-benches.Document", durable)]
#[derive(Default)]
struct Document {
    body: String,
    views: u64,
}

#[handlers]
impl Document {
    #[handler]
    pub fn fill(&mut self, body: String) {
        self.body = body;
    }

    #[handler]
    pub fn view(&mut self) {
        self.views += 1;
    }
}

/// A [`Document`] that stores only its changes.
#[grain(key = u64, name = "akt-benches.JournaledDocument", durable(events = Option<String>))]
#[derive(Default)]
struct JournaledDocument {
    body: String,
    views: u64,
}

#[handlers]
impl JournaledDocument {
    #[handler]
    pub fn fill(&self, body: String, ctx: &mut Ctx<Self>) {
        ctx.emit(Some(body));
    }

    #[handler]
    pub fn view(&self, ctx: &mut Ctx<Self>) {
        ctx.emit(None);
    }

    #[on(event)]
    fn apply(&mut self, body: Option<String>) {
        match body {
            Some(body) => self.body = body,
            None => self.views += 1,
        }
    }
}

fn next() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

fn scramble(number: u64) -> u64 {
    let mixed = number.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    (mixed ^ (mixed >> 32)).wrapping_mul(0xd6e8_feb8_6659_fd93)
}

/// Returns records with repeated field names, or random digits that compress poorly.
fn large_body(is_random: bool) -> String {
    let mut body = String::new();
    while body.len() < LARGE_BYTES {
        let random = scramble(next());
        body += &if is_random {
            format!("{random:016x}")
        } else {
            let sku = (random >> 32) % 1000;
            let quantity = random >> 61;
            format!(r#"{{"sku":"item-{sku}","quantity":{quantity},"status":"reserved"}},"#)
        };
    }
    body
}

async fn call(node: &Node, workload: &str) {
    let number = next();
    let register = || node.grain::<Register>(number % GRAINS);
    let journaled = || node.grain::<Journaled>(number % GRAINS);
    let document = |first| node.grain::<Document>(first + number % LARGE_GRAINS);
    let result = match workload {
        "state" => register().write(DATA.into()).await,
        "events" => journaled().write(DATA.into()).await,
        "keyed-events" => {
            let key = format!("{:032x}", scramble(number));
            journaled().write(DATA.into()).idempotency_key(key).await
        }
        "ordered-keys" => {
            let key = format!("{number:032x}");
            journaled().write(DATA.into()).idempotency_key(key).await
        }
        // The two writes of a send, without its record.
        "one-commit" => {
            let distance = 1 + (scramble(number) >> 32) % (GRAINS - 1);
            let sender = register();
            let recipient = node.grain::<Register>((number + distance) % GRAINS);
            let writes = (sender.write(DATA.into()), recipient.write(DATA.into()));
            node.transaction(writes).await.unwrap();
            Ok(())
        }
        "large-events" => {
            let key = number % LARGE_GRAINS;
            node.grain::<JournaledDocument>(key).view().await
        }
        "sends" => {
            let to = (scramble(number) >> 32) % GRAINS;
            register().pass_on(to, DATA.into()).await
        }
        "large-text" => document(0).view().await,
        _ => document(LARGE_GRAINS).view().await,
    };
    result.unwrap();
}

/// Returns the calls per second. The time includes the handling of all durable sends.
async fn rate(node: &'static Node, workload: &'static str) -> f64 {
    let began = Instant::now();
    let tasks = (0..CALLERS).map(|_| async move {
        let mut calls = 0.0;
        while began.elapsed() < PERIOD {
            call(node, workload).await;
            calls += 1.0;
        }
        calls
    });
    let calls: f64 = JoinSet::from_iter(tasks).join_all().await.iter().sum();
    while RECEIVED.load(Ordering::Relaxed) < SENT.load(Ordering::Relaxed) {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    calls / began.elapsed().as_secs_f64()
}

async fn compare(store: &str, url: String) {
    let builder = Node::builder("bench")
        .read_env(false)
        .handle_signals(false)
        .store(url)
        .grain::<Register>()
        .grain::<Journaled>()
        .grain::<Document>()
        .grain::<JournaledDocument>();
    let node = &*Box::leak(Box::new(builder.start().await.unwrap()));
    let workloads = selected(&WORKLOADS);
    if workloads.iter().any(|name| name.starts_with("large")) {
        for key in 0..2 * LARGE_GRAINS {
            let body = large_body(key >= LARGE_GRAINS);
            node.grain::<Document>(key).fill(body).await.unwrap();
        }
        for key in 0..LARGE_GRAINS {
            let document = node.grain::<JournaledDocument>(key);
            document.fill(large_body(true)).await.unwrap();
        }
    }
    let mut rounds = vec![Vec::new(); workloads.len()];
    for _ in 0..5 {
        for (rates, workload) in rounds.iter_mut().zip(&workloads) {
            rates.push(rate(node, workload).await);
        }
    }
    node.shutdown().await;
    for (rates, workload) in rounds.iter_mut().zip(&workloads) {
        rates.sort_by(f64::total_cmp);
        println!("{store:9}{workload:13}{:7.0} per second", rates[2]);
    }
}

#[tokio::main(worker_threads = 2)]
async fn main() {
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    for store in selected(&STORES) {
        if store == "sqlite" {
            compare(store, format!("sqlite:{}/akt.db", folder.path().display())).await;
        } else if let Ok(url) = std::env::var("AKT_TEST_POSTGRES") {
            compare(store, url + "?sslmode=disable").await;
        }
    }
}
