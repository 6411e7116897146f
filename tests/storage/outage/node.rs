//! The program of a node: steady calls to durable counters, a projection of them, and a saga.
//!
//! It prints its readiness when that changes, and runs the commands on its standard input.

use std::ops::Range;
use std::path::Path;
use std::time::{Duration, Instant};

use akt::Node;
use akt::grain::GrainKind;
use akt::prelude::*;
use akt::projection::{Feed, Projection};
use akt::saga::{Saga, SagaCtx, SagaError};
use futures_util::future::join_all;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::time::{Interval, MissedTickBehavior};

/// The counters that every node calls all the time.
pub const BUSY_KEYS: Range<u64> = 0..12;
/// The counters that only commands call.
pub const QUIET_KEYS: Range<u64> = 100..112;
const SAGAS: Range<u64> = 0..12;

/// A parameter of the projection's statement, by which a test recognizes it on the wire.
pub const MARKER: &str = "a statement of the projection";

#[grain(key = u64, name = "Counter", durable(events = u64))]
#[derive(Default)]
struct Counter(u64);

#[handlers]
impl Counter {
    #[handler]
    pub fn add(&self, ctx: &mut Ctx<Self>) -> u64 {
        ctx.emit(1);
        self.0 + 1
    }

    #[handler]
    pub fn get(&self) -> u64 {
        self.0
    }

    #[on(event)]
    fn apply(&mut self, amount: u64) {
        self.0 += amount;
    }
}

/// Set for the nodes that host [`Leased`], and so run the control log. They also print warnings.
pub const HAS_STRICT: &str = "OUTAGE_HAS_STRICT";

#[grain(key = u64, factory, consistency = strict)]
struct Leased;

#[handlers]
impl Leased {
    #[handler]
    pub fn ping(&self) {}
}

#[message(name = "Delay")]
struct Delay;

impl Saga for Delay {
    const NAME: &'static str = "Delay";
    type Output = u64;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<u64, String> {
        ctx.sleep(Duration::from_secs(3)).await;
        Ok(7)
    }
}

#[tokio::main(worker_threads = 2)]
pub async fn serve(_: &Path) {
    let projection = Projection::sql("seen", Feed::events::<Counter>(), |event, sql| {
        sql.execute("INSERT INTO seen VALUES ($1, $2)", (event.id(), MARKER));
        Ok(())
    });
    let mut builder = Node::builder("outage")
        .grain::<Counter>()
        .saga::<Delay>()
        .projection(projection.setup_sql(["CREATE TABLE seen (id TEXT, marker TEXT)"]));
    if std::env::var_os(HAS_STRICT).is_some() {
        tracing_subscriber::fmt()
            .with_max_level(tracing::Level::WARN)
            .init();
        builder = builder.grain_kind(GrainKind::new(|_: &u64| Leased).singleton(0_u64));
    }
    let node = match builder.start().await {
        Ok(node) => node,
        Err(error) => return println!("start failed: {error:?}"),
    };
    println!("ready");
    tokio::spawn(report_readiness(node.clone()));
    for key in BUSY_KEYS {
        tokio::spawn(keep_adding(node.clone(), key));
    }
    let mut lines = BufReader::new(tokio::io::stdin()).lines();
    while let Some(command) = lines.next_line().await.unwrap() {
        tokio::spawn(run(node.clone(), command));
    }
}

fn ticks() -> Interval {
    let mut ticks = tokio::time::interval(Duration::from_millis(250));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    ticks
}

async fn report_readiness(node: Node) {
    let mut ticks = ticks();
    let mut last = None;
    loop {
        ticks.tick().await;
        let readiness = node.grains().readiness();
        if last.as_ref() != Some(&readiness) {
            println!("readiness {readiness:?}");
        }
        last = Some(readiness);
    }
}

async fn keep_adding(node: Node, key: u64) {
    let mut ticks = ticks();
    for call in 0..u64::MAX {
        ticks.tick().await;
        let began = Instant::now();
        let value = add(&node, key, call).await;
        println!("ack {key} {value} {}", began.elapsed().as_micros());
    }
}

/// Adds 1 exactly once, however many attempts it takes.
async fn add(node: &Node, key: u64, call: u64) -> u64 {
    let id = format!("{}-{call}", std::process::id());
    let counter = node.grain::<Counter>(key);
    let mut ticks = ticks();
    loop {
        ticks.tick().await;
        let call = counter.add().idempotency_key(&id);
        match call.timeout(Duration::from_secs(1)).await {
            Ok(value) => return value,
            Err(error) if error.is_transient() => println!("retry {key}: {error}"),
            Err(error) => println!("fail {key}: {error}"),
        }
    }
}

/// Repeats a call to each of 24 keys until it succeeds. Every node is likely to own some of them.
async fn call_all<F: Future<Output = Result<T, AskError>>, T>(call: impl Fn(u64) -> F) {
    let call = &call;
    join_all((0..24).map(|key| async move {
        let mut ticks = tokio::time::interval(Duration::from_millis(20));
        while call(key).await.is_err() {
            ticks.reset();
            ticks.tick().await;
        }
    }))
    .await;
}

async fn print_leader(node: &Node) {
    let mut ticks = ticks();
    loop {
        ticks.tick().await;
        if let Ok(Some(quorum)) = node.cluster().quorum().await
            && quorum.voters.len() == 3
            && quorum.missing == 0
        {
            return println!("the leader is {}", quorum.leader.addr);
        }
    }
}

async fn start_saga(node: &Node, id: u64) {
    let saga = node.saga::<Delay>(id.to_string());
    let mut ticks = ticks();
    while saga.start(Delay).await.is_err() {
        ticks.tick().await;
    }
}

async fn saga_result(node: &Node, id: u64) -> Result<u64, SagaError<String>> {
    node.saga::<Delay>(id.to_string()).result().await
}

async fn run(node: Node, command: String) {
    let node = &node;
    match command.as_str() {
        "add" => {
            let values = join_all(QUIET_KEYS.map(|key| add(node, key, 0))).await;
            println!("added {values:?}");
        }
        "leader" => print_leader(node).await,
        "call all" => {
            call_all(|key| async move { node.grain::<Counter>(key).get().await }).await;
            println!("durable grains replied");
            call_all(|key| async move { node.grain::<Leased>(key).ping().await }).await;
            println!("strict grains replied");
        }
        "read 2" => {
            let mut ticks = ticks();
            for key in QUIET_KEYS {
                while node.grain::<Counter>(key).get().await != Ok(2) {
                    ticks.tick().await;
                }
            }
            println!("all read 2");
        }
        "run sagas" => {
            join_all(SAGAS.map(|id| start_saga(node, id))).await;
            println!("sagas started");
            let results = join_all(SAGAS.map(|id| saga_result(node, id))).await;
            match results.iter().all(|result| matches!(result, Ok(7))) {
                true => println!("sagas completed"),
                false => println!("fail sagas: {results:?}"),
            }
        }
        _ => panic!("unknown command {command:?}"),
    }
}
