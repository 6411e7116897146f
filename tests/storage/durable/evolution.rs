//! Stored data follows the schema evolution rules of messages.

use akt::grain::GrainSpec;
use akt::persistence::StoreSource;
use akt::telemetry::Metrics;

use crate::durable::fixtures::*;

/// Starts a node that runs the release `G` of a kind, and returns its grain `a`. It skips the
/// schema check, so that the tests see what an activation does with data that does not fit.
pub async fn deploy<G: GrainSpec<Key = String>>(
    store: &(impl Into<StoreSource> + Clone),
) -> (Node, G::Ref) {
    let builder = overlapping(store.clone()).metrics().grain::<G>();
    let builder = builder.accept_schema("Cart").accept_schema("Tally");
    let node = builder.start().await.unwrap();
    let grain = node.grain::<G>("a".into());
    (node, grain)
}

/// Returns a node's value of `akt_state_mismatches_total`.
pub fn mismatches(node: &Node, outcome: &str) -> u64 {
    let text = Metrics::of(node.system()).prometheus();
    let series = format!("akt_state_mismatches_total{{outcome=\"{outcome}\"}} ");
    let value = text.lines().find_map(|line| line.strip_prefix(&series));
    value.expect("the series exists").parse().unwrap()
}

#[message(part)]
struct ListV1 {
    #[rename_from = "items"]
    numbers: Vec<u64>,
}

#[grain(key = String, name = "List", durable(version = 2, from(ListV1)))]
#[derive(Default)]
struct Sum {
    total: u64,
    #[transient(keep)]
    factor: u64,
}

impl From<ListV1> for Sum {
    fn from(old: ListV1) -> Self {
        Self {
            total: old.numbers.iter().sum(),
            factor: 0,
        }
    }
}

#[handlers]
impl Sum {
    #[handler(alias = "push")]
    pub fn add(&mut self, item: u64, #[default(100)] bonus: u64) -> u64 {
        self.total += item + bonus;
        self.total * self.factor
    }
}

#[tokio::test(start_paused = true)]
async fn state_and_stored_calls_are_upgraded() {
    let (store, node, a) = start().await;
    run(&a, |list, ctx| {
        list.items = vec![1, 2];
        ctx.reminder("r").once(secs(5), |me| me.push(10));
    })
    .await
    .unwrap();
    node.shutdown().await;
    let node = builder(store.clone())
        .grain_with(|_| Sum {
            total: 0,
            factor: 2,
        })
        .start()
        .await
        .unwrap();
    pass(1).await;
    assert_eq!(node.grain::<Sum>("a".into()).add(0, 0).await, Ok(226));
    // The old code must not overwrite what it cannot read.
    assert_eq!(
        kind(list(&node_at(store, 0).await, "a").push(1).await),
        NewerRelease
    );
}

#[message]
enum NewChange {
    #[rename_from = "Deposited"]
    Credited(u64, #[default(1)] u64),
}

#[grain(key = String, name = "Account", durable(events = NewChange))]
#[derive(Default)]
struct NewAccount {
    #[rename_from = "balance"]
    funds: u64,
    #[default(50, only_if_missing)]
    fees: u64,
}

#[handlers]
impl NewAccount {
    #[handler]
    pub fn read(&self) -> (u64, u64) {
        (self.funds, self.fees)
    }

    #[on(event)]
    fn apply(&mut self, change: NewChange) {
        let NewChange::Credited(amount, fee) = change;
        self.funds += amount;
        self.fees += fee;
    }
}

#[tokio::test(start_paused = true)]
async fn snapshots_and_events_take_defaults_and_renames() {
    let (store, node, _) = start().await;
    for _ in 0..12 {
        node.grain::<Account>("a".into())
            .emit(vec![Change::Deposited(1)])
            .await
            .unwrap();
    }
    let node = overlapping(store)
        .grain::<NewAccount>()
        .start()
        .await
        .unwrap();
    assert_eq!(
        node.grain::<NewAccount>("a".into()).read().await,
        Ok((12, 52))
    );
}
