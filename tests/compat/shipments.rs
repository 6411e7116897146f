//! Extends the [workload](super::workload) with interrupted attempts of sagas, and a projection with a part.
//!
//! Do not change the types, the steps or what a round does: they describe data that is already on disk.

use std::collections::BTreeSet;
use std::sync::OnceLock;
use std::time::Duration;

use akt::Node;
use akt::node::NodeBuilder;
use akt::prelude::*;
use akt::projection::{Feed, Projection};
use akt::saga::{Saga, SagaCtx, SagaError, StepError};
use tokio::time::{MissedTickBehavior, interval, timeout};

use super::workload::{Account, DEADLINE, retry, wait_for};

/// How often a step asks whether it may end.
const RELEASE_PERIOD: Duration = Duration::from_millis(500);

/// The depots of the shipments with stable keys start here.
const FIRST_STABLE_DEPOT: u32 = 1000;

/// The accounts of the settlement, above those of the rest of the workload.
const PAYER: u64 = 30_000;
const PAYEE: u64 = 30_001;

const SETTLED_AMOUNT: i64 = 30;

/// The ID of the only settlement.
pub const SETTLEMENT: &str = "0-100";

/// Runs when the settlement's transaction has committed, but the saga has not stored its outcome. The
/// writer of a sample ends its process here.
pub static AFTER_TRANSACTION: OnceLock<fn()> = OnceLock::new();

/// Stands for an external service, which sees the idempotency key of each attempt.
#[grain(key = u32, name = "compat.Depot", durable)]
#[derive(Default)]
struct Depot {
    keys: BTreeSet<String>,
    is_released: bool,
}

#[handlers]
impl Depot {
    #[handler]
    pub fn note_attempt(&mut self, key: String) {
        self.keys.insert(key);
    }

    #[handler]
    pub fn keys(&self) -> BTreeSet<String> {
        self.keys.clone()
    }

    #[handler]
    pub fn release(&mut self) {
        self.is_released = true;
    }

    #[handler]
    pub fn is_released(&self) -> bool {
        self.is_released
    }
}

/// Reports an attempt's key, and runs until the depot has released it.
async fn visit(depot: DepotRef, key: String) -> Result<(), StepError> {
    depot.note_attempt(key).await?;
    let mut timer = interval(RELEASE_PERIOD);
    timer.set_missed_tick_behavior(MissedTickBehavior::Delay);
    while depot.is_released().await != Ok(true) {
        timer.tick().await;
    }
    Ok(())
}

/// Visits a depot in a step if its number is even, and otherwise in a compensation.
async fn ship(number: u32, ctx: &mut SagaCtx) -> Result<(), String> {
    let depot = ctx.grain::<Depot>(number);
    if number % 2 == 1 {
        ctx.compensate_with("return", |key| visit(depot, key));
        return Err("odd depot".to_owned());
    }
    ctx.step("deliver", |key| visit(depot, key)).await;
    Ok(())
}

/// Selects no hash, so its keys depend on the release and the defaults that started it.
#[message(name = "compat.Shipment")]
struct Shipment {
    depot: u32,
}

impl Saga for Shipment {
    const NAME: &'static str = "compat.Shipment";
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        ship(self.depot, ctx).await
    }
}

#[message(name = "compat.StableShipment")]
struct StableShipment {
    depot: u32,
}

impl Saga for StableShipment {
    const NAME: &'static str = "compat.StableShipment";
    const STABLE_KEYS: bool = true;
    const XXH3_KEYS: bool = true;
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        ship(self.depot, ctx).await
    }
}

/// Moves an amount between two accounts in a transaction.
#[message(name = "compat.Settlement")]
pub(super) struct Settlement;

impl Saga for Settlement {
    const NAME: &'static str = "compat.Settlement";
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        let [payer, payee] = [PAYER, PAYEE].map(|key| ctx.grain::<Account>(key));
        let calls = (
            payer.deposit(-SETTLED_AMOUNT),
            payee.deposit(SETTLED_AMOUNT),
        );
        let moved = ctx.transaction(calls).await;
        moved.map_err(|_| "the transaction was declined")?;
        // An outcome is stored together with what the saga does next.
        if let Some(hook) = AFTER_TRANSACTION.get() {
            hook();
        }
        Ok(())
    }
}

#[message(name = "compat.Scanned")]
pub(super) struct Scanned(u64);

/// The source of the projection's part.
#[grain(key = u64, name = "compat.Parcel", durable(events = Scanned))]
#[derive(Default)]
struct Parcel {
    scans: u64,
}

#[handlers]
impl Parcel {
    #[handler]
    pub fn scan(&self, round: u64, ctx: &mut Ctx<Self>) -> u64 {
        ctx.emit(Scanned(round));
        self.scans + 1
    }

    #[on(event)]
    fn apply(&mut self, event: Scanned) {
        self.scans = event.0;
    }
}

/// The output of one feed of the projection. It keeps repeated deliveries too.
#[grain(key = String, name = "compat.Ledger", durable)]
#[derive(Default)]
struct Ledger {
    /// The number and the idempotency key of each delivered event.
    postings: Vec<(u64, String)>,
}

#[handlers]
impl Ledger {
    #[handler]
    pub fn post(&mut self, number: u64, key: String) {
        self.postings.push((number, key));
    }

    #[handler]
    pub fn postings(&self) -> Vec<(u64, String)> {
        self.postings.clone()
    }
}

pub fn with_shipments(node: NodeBuilder) -> NodeBuilder {
    node.grain::<Depot>()
        .grain::<Parcel>()
        .grain::<Ledger>()
        .saga::<Shipment>()
        .saga::<StableShipment>()
        .saga::<Settlement>()
}

/// Posts the events of the first account and of the parcel. It uses no SQL, so it runs on every store.
pub(super) fn projection() -> Projection<u64, Scanned> {
    let deposits = Feed::events::<Account>();
    Projection::new("ledger", deposits, |event, system| async move {
        let ledger = system.grain::<Ledger>("deposits".to_owned());
        Ok(ledger.post(event.number, event.idempotency_key()).await?)
    })
    .filter(|event| event.key == 0)
    .and(
        "scans",
        Feed::events::<Parcel>(),
        |event, system| async move {
            let ledger = system.grain::<Ledger>("scans".to_owned());
            Ok(ledger.post(event.number, event.idempotency_key()).await?)
        },
    )
}

/// Runs a round, counted from 1. Repeating one must give the same reply and change nothing.
pub async fn round(node: &Node, round: u64) {
    let id = &format!("round-{round}");
    let parcel = node.grain::<Parcel>(0);
    let scans = retry(|| parcel.scan(round).idempotency_key(id)).await;
    assert_eq!(scans, round, "the parcel in {id}");
}

/// Checks that both feeds have delivered each of the first `rounds` rounds with one idempotency key.
/// Returns the number of repeated deliveries, which only a crash may cause.
pub async fn check_ledgers(node: &Node, rounds: u64) -> usize {
    let expected = Vec::from_iter(1..=rounds);
    let mut repeats = 0;
    for feed in ["deposits", "scans"] {
        let ledger = node.grain::<Ledger>(feed.to_owned());
        let numbers = || async {
            let distinct = BTreeSet::from_iter(ledger.postings().await?);
            Ok(Vec::from_iter(distinct.iter().map(|(number, _)| *number)))
        };
        wait_for(&format!("the ledger of {feed}"), &expected, numbers).await;
        repeats += retry(|| ledger.postings()).await.len() - expected.len();
    }
    repeats
}

/// Starts a shipment of each type, and waits until both are in the middle of an attempt.
#[allow(dead_code, reason = "the stores of the tests hold started shipments")]
pub async fn start(node: &Node, number: u32) {
    let saga = node.saga::<Shipment>(number.to_string());
    retry(|| saga.start(Shipment { depot: number })).await;
    let depot = FIRST_STABLE_DEPOT + number;
    let saga = node.saga::<StableShipment>(depot.to_string());
    retry(|| saga.start(StableShipment { depot })).await;

    for depot in [number, depot] {
        let depot = node.grain::<Depot>(depot);
        let count = || async { Ok(depot.keys().await?.len()) };
        wait_for("the number of keys", &1, count).await;
    }
}

/// Lets the shipments end, and checks that all attempts of each had the same key.
pub async fn finish(node: &Node, number: u32) {
    tokio::join!(
        finish_shipment::<Shipment>(node, number),
        finish_shipment::<StableShipment>(node, FIRST_STABLE_DEPOT + number),
    );
}

async fn finish_shipment<S: Saga<Output = (), Error = String>>(node: &Node, number: u32) {
    let depot = node.grain::<Depot>(number);
    let saga = node.saga::<S>(number.to_string());
    let before = retry(|| depot.keys()).await;
    assert_eq!(before.len(), 1, "the keys of shipment {number}: {before:?}");

    retry(|| depot.release()).await;
    let expected = match number % 2 {
        0 => Ok(()),
        _ => Err(SagaError::Failed("odd depot".to_owned())),
    };
    let result = timeout(DEADLINE, saga.result()).await;
    assert_eq!(result, Ok(expected), "shipment {number}");
    let after = retry(|| depot.keys()).await;
    assert_eq!(after, before, "the keys of shipment {number}");
}

/// Checks that the interrupted settlement ends, and that its repeated transaction has had no effect.
#[allow(dead_code, reason = "only the samples hold a settlement")]
pub async fn finish_settlement(node: &Node) {
    let saga = node.saga::<Settlement>(SETTLEMENT);
    assert_eq!(timeout(DEADLINE, saga.result()).await, Ok(Ok(())));
    for (key, expected) in [(PAYER, -SETTLED_AMOUNT), (PAYEE, SETTLED_AMOUNT)] {
        let account = node.grain::<Account>(key);
        assert_eq!(retry(|| account.balance()).await, expected, "account {key}");
    }
}
