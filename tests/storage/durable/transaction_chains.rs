//! Successive transactions on one grain share commits, and fail together only if they must.

use std::ops::RangeInclusive;
use std::time::Duration;

use akt::grain::TransactionError;
use akt::node::NodeBuilder;
use akt::persistence::StoreSource;
use akt::persistence::encryption::{Encryption, MasterKey, MemoryKeyStore};
use akt::persistence::store::{EntityId, LogSync};
use akt::wire::KeyBytes;
use tokio::time::Instant;

use crate::durable::fixtures::*;

const COMMIT: Duration = Duration::from_millis(10);

const PAYERS: RangeInclusive<u64> = 1..=16;

/// The key of the shop, which is first or last in lock order.
const SHOPS: [u64; 2] = [0, 100];

#[grain(key = u64, name = "Till", durable, states(Open, Frozen))]
#[derive(Default)]
struct Till {
    balance: i64,
    #[transient]
    cache: i64,
}

#[handlers]
impl Till {
    #[on(start)]
    fn start(&mut self) {
        self.cache = self.balance;
    }

    #[on(abort)]
    fn repair(&mut self) {
        self.start();
    }

    /// Changes the state before it declines, or panics on 13.
    #[handler]
    pub fn add(&mut self, amount: i64) -> Result<i64, i64> {
        self.balance += amount;
        self.cache += amount;
        assert!(amount != 13, "planned");
        if self.balance < 0 {
            Err(self.balance)
        } else {
            Ok(self.balance)
        }
    }

    #[handler]
    pub fn add_later(&mut self, ctx: &mut Ctx<Self>) {
        ctx.timer("later")
            .run_once(secs(1), |till, _| till.balance += 1000);
    }

    #[handler]
    pub fn get(&self) -> i64 {
        assert_eq!(self.cache, self.balance);
        self.balance
    }

    #[handler]
    pub fn freeze(&self, ctx: &mut Ctx<Self>) {
        ctx.become_(TillState::Frozen);
    }

    #[handler(in = Frozen)]
    pub fn while_frozen(&self) {}
}

fn hosting(store: impl Into<StoreSource>) -> NodeBuilder {
    builder(store).grain::<Till>().grain::<Account>()
}

async fn elapse(time: Duration) {
    let _ = tokio::time::timeout(time, std::future::pending::<()>()).await;
}

type Paid = Result<i64, TransactionError<i64>>;

/// Payers that have 100 each, and an empty shop whose behavior state shows a restart.
struct Market {
    store: MemoryStore,
    node: Node,
    shop: TillRef,
    shop_key: u64,
}

impl Market {
    async fn open(shop_key: u64) -> Self {
        let store = MemoryStore::new();
        let node = hosting(store.clone()).start().await.unwrap();
        for payer in PAYERS {
            node.grain::<Till>(payer).add(100).await.unwrap();
        }
        let shop = node.grain::<Till>(shop_key);
        shop.add(0).await.unwrap();
        shop.freeze().await.unwrap();
        store.inject(Fault::SlowCommits(COMMIT));
        Self {
            store,
            node,
            shop,
            shop_key,
        }
    }

    /// Returns the shop's new balance.
    async fn pay(&self, payer: u64, amount: i64, key: Option<String>) -> Paid {
        let payer = self.node.grain::<Till>(payer);
        let mut payment = self
            .node
            .transaction(vec![self.shop.add(amount), payer.add(-amount)]);
        if let Some(key) = key {
            payment = payment.idempotency_key(key);
        }
        payment.await.map(|replies| replies[0])
    }

    /// Payer `n` begins after `n` ms, so all begin during the first one's commit. Each has one key.
    async fn pay_in_order(&self, amounts: &[i64]) -> Vec<Paid> {
        let payments = PAYERS.zip(amounts).map(|(payer, amount)| async move {
            elapse(Duration::from_millis(payer)).await;
            self.pay(payer, *amount, Some(payer.to_string())).await
        });
        join_all(payments).await
    }

    async fn supersede(&self, payer: u64) {
        let key = KeyBytes::of(&payer).unwrap().as_slice().to_vec();
        let id = EntityId::new("Till", key);
        self.store
            .activate(vec![id], LogSync::Awaited)
            .await
            .unwrap();
    }

    async fn assert_no_restart(&self) {
        assert_eq!(self.shop.while_frozen().timeout(secs(1)).await, Ok(()));
    }

    /// Checks the shop's balance, and then all that are stored.
    async fn audit(self, expected: i64) {
        self.store.heal();
        assert_eq!(self.shop.get().await, Ok(expected));
        self.node.shutdown().await;
        let node = hosting(self.store).start().await.unwrap();
        assert_eq!(node.grain::<Till>(self.shop_key).get().await, Ok(expected));
        let mut paid = 0;
        for payer in PAYERS {
            paid += 100 - node.grain::<Till>(payer).get().await.unwrap();
        }
        assert_eq!(paid, expected);
    }
}

fn is_aborted(paid: &Paid) -> bool {
    matches!(paid, Err(error) if error.is_transient() && !error.may_have_committed())
}

#[tokio::test(start_paused = true)]
async fn sixteen_payments_take_two_commits() {
    for shop in SHOPS {
        for is_keyed in [false, true] {
            let market = Market::open(shop).await;
            let began = Instant::now();
            market.pay(1, 0, None).await.unwrap();
            let commit = began.elapsed();
            assert!(commit < 2 * COMMIT, "{commit:?}");

            let began = Instant::now();
            let shared = &market;
            let callers = PAYERS.map(|payer| async move {
                for round in 0..10 {
                    let key = is_keyed.then(|| format!("{payer} {round}"));
                    shared.pay(payer, 1, key).await.unwrap();
                }
            });
            join_all(callers).await;
            let elapsed = began.elapsed();
            assert!(elapsed <= 21 * commit, "shop {shop}: {elapsed:?}");
            market.audit(160).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn declined_payment_disturbs_no_other() {
    for shop in SHOPS {
        // The payer declines the first amount, and the shop the second.
        for amount in [500, -500] {
            let market = Market::open(shop).await;
            let mut paid = market.pay_in_order(&[1, 1, amount, 1, 1]).await;
            assert!(matches!(
                paid.remove(2),
                Err(TransactionError::Handler { .. })
            ));
            assert_eq!(paid, [Ok(1), Ok(2), Ok(3), Ok(4)]);
            market.assert_no_restart().await;
            market.audit(4).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn panic_spares_the_earlier_payments() {
    for shop in SHOPS {
        let market = Market::open(shop).await;
        let paid = market.pay_in_order(&[1, 1, 1, 13]).await;
        assert_eq!(paid[..3], [Ok(1), Ok(2), Ok(3)]);
        assert!(matches!(paid[3], Err(TransactionError::Aborted { .. })));
        market.audit(3).await;
    }
}

#[tokio::test(start_paused = true)]
async fn stale_payer_aborts_only_the_later_payments() {
    for shop in SHOPS {
        let market = Market::open(shop).await;
        market.supersede(4).await;
        // The shop declines the last, on a balance that is never committed.
        let paid = market.pay_in_order(&[1, 1, 1, 1, 1, -500]).await;
        assert_eq!(paid[..3], [Ok(1), Ok(2), Ok(3)]);
        assert!(paid[3..].iter().all(is_aborted), "{paid:?}");
        assert_eq!(market.shop.get().await, Ok(3));
        market.assert_no_restart().await;

        pass(1).await;
        let retried = market.pay_in_order(&[1; 5]).await;
        assert!(retried.iter().all(Result::is_ok), "{retried:?}");
        market.audit(5).await;
    }
}

#[tokio::test(start_paused = true)]
async fn calls_and_repeats_see_no_uncommitted_payment() {
    for shop in SHOPS {
        let market = Market::open(shop).await;
        market.supersede(1).await;
        let repeat = async {
            elapse(COMMIT / 2).await;
            market.pay(2, 1, Some("2".to_owned())).await
        };
        let read = async {
            elapse(COMMIT * 7 / 10).await;
            market.shop.get().await.unwrap()
        };
        let (paid, repeat, read) = tokio::join!(market.pay_in_order(&[5, 1]), repeat, read);
        assert!(paid.iter().all(is_aborted), "{paid:?}");
        assert_eq!(repeat, Ok(1));
        assert!(read <= 1, "{read}");
        market.audit(1).await;
    }
}

#[tokio::test(start_paused = true)]
async fn concurrent_repeats_run_once() {
    for shop in SHOPS {
        let market = Market::open(shop).await;
        let repeats = async {
            elapse(COMMIT / 2).await;
            market.pay_in_order(&[1; 4]).await
        };
        let (first, second) = tokio::join!(market.pay_in_order(&[1; 4]), repeats);
        assert_eq!(first, second);
        market.audit(4).await;
    }
}

#[tokio::test(start_paused = true)]
async fn dependent_abort_leaves_no_gap_in_the_events() {
    let market = Market::open(0).await;
    let account = market.node.grain::<Account>("a".into());
    let deposit = || account.emit(vec![Change::Deposited(1)]);
    deposit().await.unwrap();
    market.supersede(1).await;
    let payments = [1, 2].map(|payer| {
        let payer = market.node.grain::<Till>(payer);
        let calls = (deposit(), payer.add(-1));
        market.node.transaction(calls).into_future()
    });
    assert!(join_all(payments).await.iter().all(Result::is_err));
    deposit().await.unwrap();

    let stored = market
        .store
        .activate(vec![entity("Account", "a")], LogSync::Awaited)
        .await;
    let stored = stored.unwrap().remove(0);
    assert_eq!(stored.last_event, 2);
    assert_eq!(stored.epoch, 2, "the account was loaded again");
}

#[tokio::test(start_paused = true)]
async fn dependent_abort_cancels_a_timer() {
    let market = Market::open(0).await;
    market.supersede(1).await;
    let (first, timer, last) = tokio::join!(
        biased;
        market.pay(1, 1, None),
        market.node.transaction(market.shop.add_later()).into_future(),
        market.pay(2, 1, None),
    );
    assert!(is_aborted(&first) && timer.is_err());
    assert_eq!(last, Ok(1));
    pass(2).await;
    market.audit(1).await;
}

/// The fault begins during the first commit, so it affects the merged write of the other payments.
async fn pay_with_fault(market: &Market, fault: Fault) -> Vec<Paid> {
    let inject = async {
        elapse(COMMIT * 7 / 10).await;
        market.store.inject(fault);
    };
    let (paid, ()) = tokio::join!(market.pay_in_order(&[1; 4]), inject);
    market.store.heal();
    paid
}

#[tokio::test(start_paused = true)]
async fn lost_acknowledgment_of_a_merged_write_is_resolved() {
    for shop in SHOPS {
        let market = Market::open(shop).await;
        let paid = pay_with_fault(&market, Fault::LostAck).await;
        assert_eq!(paid, [Ok(1), Ok(2), Ok(3), Ok(4)]);
        assert_eq!(market.pay(5, 1, None).await, Ok(5));
        market.assert_no_restart().await;
        market.audit(5).await;
    }
}

#[tokio::test(start_paused = true)]
async fn failed_merged_write_can_be_retried() {
    for shop in SHOPS {
        for fault in [Fault::Full, Fault::Stalled] {
            let market = Market::open(shop).await;
            let paid = pay_with_fault(&market, fault).await;
            assert_eq!(paid[0], Ok(1));
            assert!(paid[1..].iter().all(Result::is_err), "{paid:?}");
            pass(30).await;
            let retried = market.pay_in_order(&[1; 4]).await;
            assert!(retried.iter().all(Result::is_ok), "{retried:?}");
            market.audit(4).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn transaction_behind_an_unknown_outcome_does_not_wait_for_the_outage() {
    for shop in SHOPS {
        let market = Market::open(shop).await;
        let inject = async {
            elapse(COMMIT * 7 / 10).await;
            market.store.inject(Fault::Unreachable);
        };
        let payments = tokio::time::timeout(secs(120), market.pay_in_order(&[1; 2]));
        let (paid, ()) = tokio::join!(payments, inject);
        assert!(paid.unwrap().iter().all(Result::is_err));
        pass(30).await;
        let second_payer = market.node.grain::<Till>(2);
        let ask = tokio::time::timeout(secs(30), second_payer.add(1).into_future());
        assert!(ask.await.unwrap().is_err());

        market.store.heal();
        pass(15).await;
        market.assert_no_restart().await;
        market.audit(0).await;
    }
}

/// Merges events, snapshots and keys. The second node reads them, and repeats the transactions.
async fn check_store(node: impl Fn() -> NodeBuilder) {
    for _ in 0..2 {
        let node = node().start().await.unwrap();
        let account = node.grain::<Account>("a".into());
        let tills = [1, 2, 3].map(|key| node.grain::<Till>(key));
        let deposits = (0..24_usize).map(|number| {
            let calls = (
                account.emit(vec![Change::Deposited(1)]),
                tills[number % 3].add(1),
            );
            node.transaction(calls)
                .idempotency_key(number.to_string())
                .into_future()
        });
        for deposit in join_all(deposits).await {
            deposit.unwrap();
        }
        assert_eq!(account.read().await.unwrap().0, 24);
        for till in tills {
            assert_eq!(till.get().await, Ok(8));
        }
        node.shutdown().await;
    }
}

#[tokio::test(start_paused = true)]
async fn merged_writes_load_with_encryption() {
    let store = MemoryStore::new();
    store.inject(Fault::SlowCommits(COMMIT));
    let encryption = Encryption::new(MasterKey::new([1; 32]), MemoryKeyStore::new());
    check_store(|| hosting(store.clone()).encryption(encryption.clone())).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn merged_writes_load_from_sqlite() {
    let folder = tempfile::tempdir().unwrap();
    let url = format!("sqlite:{}", folder.path().join("akt.db").display());
    check_store(|| hosting(url.clone())).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn merged_writes_load_from_postgres() {
    let url = crate::durable::postgres::database("transaction_chains").await;
    check_store(|| hosting(url.clone())).await;
}
