//! Checkouts run in real processes through kills, an upgrade, a rollback and a second upgrade.

use std::path::Path;
use std::time::Duration;

use akt::node::NodeBuilder;
use akt_tests::harness::Harness;
use futures_util::StreamExt;
use tokio::io::{AsyncBufReadExt, BufReader};

use crate::saga::fixtures::*;

/// The release that each restart deploys, on the nodes in turn.
const ROUNDS: [&str; 10] = ["1", "2", "2", "2", "1", "1", "1", "2", "2", "2"];
const BATCH: u64 = 100;

#[message(name = "CheckoutV1")]
struct Old {
    order: u64,
}

#[message(name = "CheckoutV2")]
struct New {
    order: u64,
    #[default]
    is_audited: bool,
}

/// Records a step in the order's account.
async fn note(ctx: &mut SagaCtx, order: u64, text: &str) {
    ctx.call(ctx.grain::<Account>(order).note(text.into()))
        .await;
}

async fn charge(ctx: &mut SagaCtx, order: u64) {
    note(ctx, order, "charge").await;
    ctx.compensate(ctx.grain::<Account>(order).note("refund".into()));
}

async fn approval(ctx: &mut SagaCtx, order: u64) -> Result<(), String> {
    let patience = secs(if is_ignored(order) { 1 } else { 3600 });
    let approval = ctx.receive_within::<Approval>(patience).await;
    approval.map(drop).ok_or_else(|| "timed out".to_owned())
}

fn is_ignored(order: u64) -> bool {
    order.is_multiple_of(10)
}

impl Saga for Old {
    const NAME: &'static str = "Checkout";
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        charge(ctx, self.order).await;
        approval(ctx, self.order).await?;
        note(ctx, self.order, "ship").await;
        Ok(())
    }
}

impl Saga for New {
    const NAME: &'static str = "Checkout";
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        charge(ctx, self.order).await;
        let is_held = ctx.patched("hold");
        if is_held {
            note(ctx, self.order, "hold").await;
        }
        approval(ctx, self.order).await?;
        if is_held {
            note(ctx, self.order, "release").await;
        }
        if self.is_audited {
            note(ctx, self.order, "audit").await;
        }
        note(ctx, self.order, "ship").await;
        Ok(())
    }
}

fn release(builder: NodeBuilder, is_new: bool) -> NodeBuilder {
    if is_new {
        builder.saga::<New>()
    } else {
        builder.saga::<Old>()
    }
}

#[tokio::main(worker_threads = 2)]
async fn serve(_: &Path) {
    let is_new = std::env::var("RELEASE").unwrap() == "2";
    let builder = release(Node::builder("saga").grain::<Account>(), is_new);
    let node = builder.start().await.unwrap();
    println!("ready");
    let mut lines = BufReader::new(tokio::io::stdin()).lines();
    let commands = async {
        // Standard input closes when the test exits.
        while let Some(round) = lines.next_line().await.unwrap() {
            let orders = futures_util::stream::iter(batch(round.parse().unwrap()));
            let run = |order| submit(&node, order, is_new);
            orders.for_each_concurrent(16, run).await;
        }
    };
    tokio::select! {
        () = commands => {}
        _ = node.terminated() => std::process::exit(0),
    }
}

fn batch(round: u64) -> std::ops::Range<u64> {
    round * BATCH..(round + 1) * BATCH
}

/// Starts an order, and approves the one that started three rounds earlier.
async fn submit(node: &Node, order: u64, is_new: bool) {
    let mut ticks = tokio::time::interval(Duration::from_millis(200));
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let id = order.to_string();
    loop {
        ticks.tick().await;
        let started = if is_new {
            let is_audited = true;
            let saga = node.saga(&id);
            saga.start(New { order, is_audited }).timeout(secs(2)).await
        } else {
            node.saga(&id).start(Old { order }).timeout(secs(2)).await
        };
        let earlier = order.checked_sub(3 * BATCH);
        let approved = match earlier.filter(|earlier| !is_ignored(*earlier)) {
            Some(earlier) => approve(node, earlier, is_new).await,
            None => true,
        };
        if started.is_ok() && approved {
            return println!("ack {order} {} 0", u8::from(is_new));
        }
    }
}

async fn approve(node: &Node, order: u64, is_new: bool) -> bool {
    async fn send<S: Saga>(saga: SagaRef<S>) -> bool {
        let signal = saga.signal(Approval(1)).idempotency_key("approval");
        signal.timeout(secs(2)).await.is_ok()
    }
    if is_new {
        send(node.saga::<New>(order.to_string())).await
    } else {
        send(node.saga::<Old>(order.to_string())).await
    }
}

#[tokio::main]
async fn verify(url: &str, audited: &[u64]) {
    let node = release(builder(url), true).start().await.unwrap();
    let check = async |order: u64| {
        while !is_ignored(order) && !soon(approve(&node, order, true)).await {}
        let saga = node.saga::<New>(order.to_string());
        // A saga that waits for newer code looks for it once a minute.
        let result = tokio::time::timeout(secs(180), saga.result()).await;
        let steps = notes(&node, order).await;
        let is_held = steps.contains(&"hold".to_owned());
        let is_shipped = result.unwrap().is_ok();
        let expected = [
            ("charge", true),
            ("hold", is_held || audited.contains(&order)),
            ("release", is_shipped && is_held),
            ("audit", is_shipped && audited.contains(&order)),
            ("ship", !is_ignored(order)),
            ("refund", is_ignored(order)),
        ];
        let expected = expected.iter().filter(|step| step.1).map(|step| step.0);
        assert_eq!(steps, Vec::from_iter(expected), "order {order}");
    };
    let orders = futures_util::stream::iter(0..ROUNDS.len() as u64 * BATCH);
    orders.for_each_concurrent(100, check).await;
}

#[test]
#[ignore = "needs .ci/services"]
fn checkouts_survive_kills_upgrades_and_a_rollback() {
    let mut harness = Harness::new(serve);
    let folder = tempfile::tempdir().unwrap();
    let url = &*format!("sqlite:{}/shared.db", folder.path().display()).leak();
    harness.env = vec![("AKT_STORE", url), ("RELEASE", "1")];
    (0..3).for_each(|node| harness.start(node));
    let mut releases = ["1"; 3];
    let mut audited = Vec::new();
    for (round, release) in ROUNDS.into_iter().enumerate() {
        let victim = round % 3;
        let caller = (round + 1) % 3;
        if releases[caller] == "2" {
            audited.extend(batch(round as u64));
        }
        harness.send(caller, &round.to_string());
        harness.wait_for_acks(BATCH as usize / 4);
        if round % 4 == 0 {
            harness.kill(victim);
        } else {
            harness.terminate(victim);
        }
        harness.env = vec![("AKT_STORE", url), ("RELEASE", release)];
        harness.start(victim);
        releases[victim] = release;
        let total = (round + 1) * BATCH as usize;
        harness.until("the round to end", |history| history.acks.len() == total);
    }
    (0..3).for_each(|node| harness.kill(node));
    verify(url, &audited);
}
