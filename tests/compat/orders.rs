//! Extends the [workload](super::workload) with keyed transactions, and with sagas that have signals,
//! children and long journals.
//!
//! Do not change the types, the calls or the steps: they describe data that is already on disk.

use std::ops::Range;

use akt::Node;
use akt::grain::{CallError, TransactionError};
use akt::node::NodeBuilder;
use akt::prelude::*;
use akt::saga::{Saga, SagaCtx, SagaError, SagaHistory, SagaRef, SagaSignal};
use futures_util::future::join_all;
use tokio::time::timeout;

use super::workload::{Account, DEADLINE, Sequence, balance_after, retry, wait_for};

/// Above the keys that the rest of the workload uses.
const FIRST_TRANSACTION_KEY: u64 = 10_000;

const FIRST_ORDER_KEY: u64 = 20_000;

/// More than the 64 steps that a journal stores inline.
const INSTALLMENTS: u32 = 70;

/// A started order has also started two children, joined one, and begun to join the other.
const STEPS_IN_FLIGHT: usize = INSTALLMENTS as usize + 4;

/// Stores its state, and can refuse a transaction.
#[grain(key = u64, name = "compat.Stock", durable)]
#[derive(Default)]
struct Stock {
    count: u64,
}

#[handlers]
impl Stock {
    #[handler]
    pub fn add(&mut self) -> u64 {
        self.count += 1;
        self.count
    }

    #[handler]
    pub fn take(&mut self, count: u64) -> Result<u64, String> {
        self.count = self.count.checked_sub(count).ok_or("out of stock")?;
        Ok(self.count)
    }

    #[handler]
    pub fn count(&self) -> u64 {
        self.count
    }
}

#[message(name = "compat.Amount")]
struct Amount(i64);

impl SagaSignal for Amount {
    const NAME: &'static str = "amount";
}

/// Waits for an amount, and deposits it. The account's key is also the saga's ID.
#[message(name = "compat.Payment")]
struct Payment {
    account: u64,
}

impl Saga for Payment {
    const NAME: &'static str = "compat.Payment";
    type Output = i64;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<i64, String> {
        let account = ctx.grain::<Account>(self.account);
        let Amount(amount) = ctx.receive().await;
        let balance = ctx.call(account.deposit(amount)).await;
        ctx.compensate(account.deposit(-amount));
        Ok(balance)
    }
}

/// An order's children, named after their state while the order is in flight. Each pays its
/// discriminant.
#[derive(Debug, Clone, Copy)]
enum Part {
    Completed = 1,
    Waiting = 2,
    /// Its signal is stored already.
    NotStarted = 3,
}

/// Deposits its installments, runs three payments, and receives three signals. Then it returns their
/// results if its number is even, and otherwise fails with them, which undoes all deposits.
#[message(name = "compat.Order")]
struct Order {
    number: u32,
}

impl Order {
    fn account(&self) -> u64 {
        FIRST_ORDER_KEY + 4 * u64::from(self.number)
    }

    fn payment(&self, part: Part) -> Payment {
        let account = self.account() + part as u64;
        Payment { account }
    }

    fn payment_id(&self, part: Part) -> String {
        self.payment(part).account.to_string()
    }

    fn completes(&self) -> bool {
        self.number.is_multiple_of(2)
    }
}

#[message(name = "compat.Receipt")]
#[derive(Debug, Clone, Default, PartialEq)]
struct Receipt {
    /// The balance after each installment.
    balances: Vec<i64>,
    /// The output of each child that completed.
    payments: Vec<i64>,
    signals: Vec<i64>,
}

impl Saga for Order {
    const NAME: &'static str = "compat.Order";
    type Output = Receipt;
    type Error = Receipt;

    async fn run(self, ctx: &mut SagaCtx) -> Result<Receipt, Receipt> {
        let mut receipt = Receipt::default();
        let account = ctx.grain::<Account>(self.account());
        for _ in 0..INSTALLMENTS {
            receipt.balances.push(ctx.call(account.deposit(1)).await);
        }
        ctx.compensate(account.deposit(-i64::from(INSTALLMENTS)));

        let mut children = Vec::new();
        for part in [Part::Completed, Part::Waiting] {
            let id = self.payment_id(part);
            children.push(ctx.start_child(id, self.payment(part)).await);
        }
        for child in children {
            receipt.payments.extend(ctx.join(child).await);
        }
        let id = self.payment_id(Part::NotStarted);
        let child = ctx.start_child(id, self.payment(Part::NotStarted)).await;
        receipt.payments.extend(ctx.join(child).await);

        for _ in 0..3 {
            receipt.signals.push(ctx.receive::<Amount>().await.0);
        }
        if self.completes() {
            Ok(receipt)
        } else {
            Err(receipt)
        }
    }
}

pub fn with_orders(node: NodeBuilder) -> NodeBuilder {
    node.grain::<Stock>().saga::<Order>().saga::<Payment>()
}

/// Runs and checks the transactions and orders through one node. A failed check panics.
pub struct Orders<'a> {
    pub node: &'a Node,
    /// The number of grains of each kind that take part in transactions.
    pub keys: u64,
}

impl Orders<'_> {
    /// Runs a round, counted from 1. Repeating one must give the same outcomes and change nothing.
    pub async fn round(&self, round: u64) {
        let amount = round.cast_signed();
        let transactions = self.transaction_keys().map(|key| async move {
            let account = self.node.grain::<Account>(key);
            let stock = self.node.grain::<Stock>(key);
            let sequence = self.node.grain::<Sequence>(key);

            // The stock suffices once this round has ended, so only the stored error fails a repeat.
            let id = &format!("refused-{round}");
            let calls = || (account.deposit(amount), stock.take(round));
            let refused = outcome(|| self.node.transaction(calls()).idempotency_key(id)).await;
            let error = CallError::Second("out of stock".to_owned());
            let expected = Err(TransactionError::Handler { index: 1, error });
            assert_eq!(refused, expected, "{id} of {key}");

            let id = &format!("committed-{round}");
            let commit = |amount| {
                let calls = (account.deposit(amount), stock.add(), sequence.advance());
                self.node.transaction(calls).idempotency_key(id)
            };
            let expected = Ok((balance_after(round), round, round));
            assert_eq!(outcome(|| commit(amount)).await, expected, "{id} of {key}");
            let reused = outcome(|| commit(amount + 1)).await;
            assert_eq!(reused, Err(TransactionError::KeyReused), "{id} of {key}");
        });
        join_all(transactions).await;
    }

    /// Checks that each of the first `rounds` rounds has taken effect exactly once.
    pub async fn check(&self, rounds: u64) {
        for key in self.transaction_keys() {
            let balance = self.balance(key).await;
            assert_eq!(balance, balance_after(rounds), "account {key}");
            let stock = self.node.grain::<Stock>(key);
            assert_eq!(retry(|| stock.count()).await, rounds, "stock {key}");
            let sequence = self.node.grain::<Sequence>(key);
            assert_eq!(retry(|| sequence.value()).await, rounds, "sequence {key}");
        }
    }

    /// Starts an order, and runs it until it waits for its second child, with two unread signals.
    #[allow(dead_code, reason = "the stores of the tests hold started orders")]
    pub async fn start(&self, number: u32) {
        let order = Order { number };
        let saga = self.node.saga::<Order>(number.to_string());
        retry(|| saga.start(Order { number })).await;
        signal(&saga, 10).await;
        signal(&saga, 20).await;
        self.pay(&order, Part::Completed).await;
        self.pay(&order, Part::NotStarted).await;
        let steps = || async { Ok(count_steps(&saga.history().await?)) };
        wait_for("the number of steps", &STEPS_IN_FLIGHT, steps).await;
    }

    /// Sends the signals that a started order lacks, and checks its result and all balances.
    pub async fn finish(&self, number: u32) {
        let order = Order { number };
        let saga = self.node.saga::<Order>(number.to_string());
        let history = retry(|| saga.history()).await;
        assert_eq!(count_steps(&history), STEPS_IN_FLIGHT, "order {number}");

        // The stored idempotency key must keep the order from receiving this one twice.
        signal(&saga, 10).await;
        signal(&saga, 30).await;
        self.pay(&order, Part::Waiting).await;
        let receipt = Receipt {
            balances: (1..=i64::from(INSTALLMENTS)).collect(),
            payments: vec![1, 2, 3],
            signals: vec![10, 20, 30],
        };
        let expected = if order.completes() {
            Ok(receipt)
        } else {
            Err(SagaError::Failed(receipt))
        };
        let result = timeout(DEADLINE, saga.result()).await;
        assert_eq!(result, Ok(expected), "order {number}");

        let kept = |amount| if order.completes() { amount } else { 0 };
        let balance = self.balance(order.account()).await;
        assert_eq!(balance, kept(i64::from(INSTALLMENTS)), "order {number}");
        for part in [Part::Completed, Part::Waiting, Part::NotStarted] {
            let balance = self.balance(order.payment(part).account).await;
            assert_eq!(balance, kept(part as i64), "{part:?} of order {number}");
        }
    }

    fn transaction_keys(&self) -> Range<u64> {
        FIRST_TRANSACTION_KEY..FIRST_TRANSACTION_KEY + self.keys
    }

    async fn pay(&self, order: &Order, part: Part) {
        let payment = self.node.saga::<Payment>(order.payment_id(part));
        signal(&payment, part as i64).await;
    }

    async fn balance(&self, key: u64) -> i64 {
        let account = self.node.grain::<Account>(key);
        retry(|| account.balance()).await
    }
}

/// Leaves out the marker with which a journal begins if its saga has SHA-256 keys.
fn count_steps(history: &SagaHistory) -> usize {
    let steps = history.steps();
    let is_own = |label: &str| !label.contains("akt.sha256_keys");
    steps.iter().filter(|step| is_own(&step.label)).count()
}

/// Sends an amount, which is also the signal's idempotency key.
async fn signal<S: Saga>(saga: &SagaRef<S>, amount: i64) {
    let key = &amount.to_string();
    retry(|| saga.signal(Amount(amount)).idempotency_key(key)).await;
}

/// Repeats a transaction until it is committed or refused.
async fn outcome<T, E, C>(transaction: impl Fn() -> C) -> Result<T, TransactionError<E>>
where
    C: IntoFuture<Output = Result<T, TransactionError<E>>>,
{
    retry(|| async {
        match transaction().await {
            Err(TransactionError::Aborted { fault, .. }) => Err(fault),
            Err(TransactionError::OutcomeUnknown(fault)) => Err(fault),
            outcome => Ok(outcome),
        }
    })
    .await
}
