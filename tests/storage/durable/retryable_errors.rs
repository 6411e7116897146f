//! An error with the status 500 or 503 undoes its handler, and its call does not count as handled.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use akt::grain::{Finished, Task, TaskContext, TransactionError};
use akt::pattern::retry::{RetryPolicy, retry};
use akt::saga::{Saga, SagaCtx};
use akt::wire::{AlignedBuffer, Wire};
use akt_tests::support::Warnings;

use crate::durable::fixtures::*;

/// Stands for another crate's error, which cannot be serialized.
#[derive(Debug, PartialEq, thiserror::Error)]
#[error("connection refused")]
struct DriverError;

#[message]
#[derive(Debug, PartialEq, thiserror::Error)]
enum TillError {
    #[error("the amount is zero")]
    Zero,
    #[error("the bank is down")]
    #[message(status = 503)]
    Bank(#[from] DriverError),
    #[error("{0}")]
    #[message(status = 500)]
    Bug(String),
}

type TillResult<T> = Result<T, TillError>;

/// The number of calls that the bank will still refuse.
#[derive(Default)]
struct Outage(AtomicU32);

impl Outage {
    fn check(&self) -> Result<(), DriverError> {
        let left = self.0.load(Ordering::SeqCst);
        self.0.store(left.saturating_sub(1), Ordering::SeqCst);
        if left > 0 { Err(DriverError) } else { Ok(()) }
    }
}

const BUG: u64 = 13;

#[grain(key = u64, name = "retryable.Till", durable)]
#[derive(Default)]
struct Till {
    paid: Vec<u64>,
}

#[handlers]
impl Till {
    #[handler]
    pub fn pay(&mut self, amount: u64, ctx: &mut Ctx<Self>) -> Result<(), TillError> {
        self.paid.push(amount);
        ctx.extension::<Outage>().unwrap().check()?;
        match amount {
            0 => Err(TillError::Zero),
            BUG => Err(TillError::Bug("unlucky".to_owned())),
            _ => Ok(()),
        }
    }

    #[handler(commit_on_error)]
    pub fn pay_and_commit(&mut self, amount: u64, ctx: &mut Ctx<Self>) -> Result<(), TillError> {
        self.pay(amount, ctx)
    }

    #[handler]
    pub fn pay_by_reply(&mut self, amount: u64, reply: Reply<(), TillError>, ctx: &mut Ctx<Self>) {
        ctx.send_durable_ignoring_refusal(ctx.grain::<Self>(9).pay(amount));
        reply.send(self.pay(amount, ctx));
    }

    #[handler(result)]
    pub async fn pay_declared(&mut self, amount: u64, ctx: &mut Ctx<Self>) -> TillResult<()> {
        tokio::task::yield_now().await;
        self.pay(amount, ctx)
    }

    #[handler]
    pub fn pay_aliased(&mut self, amount: u64, ctx: &mut Ctx<Self>) -> TillResult<()> {
        self.pay(amount, ctx)
    }

    #[handler]
    pub fn pay_later(
        &mut self,
        amount: u64,
    ) -> impl Future<Output = Result<(), TillError>> + use<> {
        self.paid.push(amount);
        async { Err(DriverError.into()) }
    }

    #[handler]
    pub fn pay_elsewhere(&mut self, amount: u64, reply: Reply<(), TillError>, ctx: &Ctx<Self>) {
        self.paid.push(amount);
        ctx.extension::<Outage>()
            .unwrap()
            .0
            .store(1, Ordering::SeqCst);
        let other = ctx.grain::<Self>(8);
        other.pay(amount).reply_to(reply).tell().unwrap();
    }

    #[handler]
    pub fn store_calls(&self, ctx: &mut Ctx<Self>) {
        ctx.send_durable_or(ctx.grain::<Self>(1).pay(1), |me| me.pay(100));
        ctx.reminder("pay").once(secs(1), |me| me.pay(2));
        ctx.start_task("audit", Audit);
    }

    #[handler]
    pub fn paid(&self) -> Vec<u64> {
        self.paid.clone()
    }
}

#[message]
struct Audit;

impl Task for Audit {
    type Owner = Till;
    const NAME: &'static str = "Audit";

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        task.finish(|till| till.pay(3))
    }
}

#[message]
struct Checkout;

impl Saga for Checkout {
    const NAME: &'static str = "retryable.Checkout";
    type Output = ();
    type Error = TillError;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), TillError> {
        let till = ctx.grain::<Till>(1);
        ctx.call(till.pay(1)).await
    }
}

async fn host(store: &MemoryStore) -> (Node, Arc<Outage>) {
    let builder = builder(store.clone()).grain::<Till>();
    let builder = builder.system(|system| system.extension(Outage::default()));
    let node = builder
        .task::<Audit>()
        .saga::<Checkout>()
        .start()
        .await
        .unwrap();
    let outage = node.system().extension().unwrap();
    (node, outage)
}

fn down<T, E>() -> Result<T, AskError<E>> {
    Err(AskError::Unavailable(
        "the bank is down: connection refused".into(),
    ))
}

#[tokio::test(start_paused = true)]
async fn handler_is_undone_and_its_key_stays_unused() {
    let store = MemoryStore::new();
    let (node, outage) = host(&store).await;
    let till = node.grain::<Till>(1);
    outage.0.store(u32::MAX, Ordering::SeqCst);
    assert_eq!(till.pay(1).await, down());
    assert_eq!(till.pay(1).idempotency_key("k").await, down());
    assert_eq!(till.pay_and_commit(2).idempotency_key("k").await, down());
    assert_eq!(till.pay_by_reply(3).idempotency_key("k").await, down());
    assert_eq!(till.pay_declared(4).idempotency_key("k").await, down());
    assert_eq!(till.pay_aliased(5).idempotency_key("k").await, down());
    till.pay(6).tell().unwrap();
    assert_eq!(till.paid().await, Ok(vec![]));

    // The first retry reaches the same activation, and the others read the store.
    outage.0.store(0, Ordering::SeqCst);
    assert_eq!(till.pay(1).idempotency_key("k").await, Ok(()));
    node.shutdown().await;
    let (node, _) = host(&store).await;
    let till = node.grain::<Till>(1);
    assert_eq!(till.pay(1).idempotency_key("k").await, Ok(()));
    assert_eq!(till.pay_declared(4).idempotency_key("k").await, Ok(()));
    assert_eq!(till.pay_aliased(5).idempotency_key("k").await, Ok(Ok(())));
    pass(3600).await;
    assert_eq!(till.paid().await, Ok(vec![1, 4, 5]));
    assert_eq!(node.grain::<Till>(9).paid().await, Ok(vec![]));
}

#[tokio::test(start_paused = true)]
async fn other_variants_are_still_replies() {
    let (node, outage) = host(&MemoryStore::new()).await;
    let till = node.grain::<Till>(1);
    let zero = Err(AskError::Handler(TillError::Zero));
    // In the second round, only the stored replies can have this error.
    for _ in 0..2 {
        assert_eq!(till.pay(0).idempotency_key("k").await, zero);
        assert_eq!(till.pay_declared(0).idempotency_key("k").await, zero);
        assert_eq!(till.pay_and_commit(0).idempotency_key("k").await, zero);
        outage.0.store(u32::MAX, Ordering::SeqCst);
    }
    assert_eq!(till.paid().await, Ok(vec![0]));
}

#[tokio::test(start_paused = true)]
async fn only_a_retryable_error_is_retried() {
    let (node, outage) = host(&MemoryStore::new()).await;
    let till = node.grain::<Till>(1);
    let warnings = Warnings::capture();
    let bug = till.pay(BUG).await.unwrap_err();
    assert_eq!(bug, AskError::Internal("unlucky".into()));
    assert!(!bug.is_transient());
    assert!(warnings.take().contains("unlucky"));

    outage.0.store(2, Ordering::SeqCst);
    retry(RetryPolicy::new().attempts(3), || till.pay(1))
        .await
        .unwrap();
    assert!(warnings.take().contains("connection refused"));
    assert_eq!(till.paid().await, Ok(vec![1]));
}

#[tokio::test(start_paused = true)]
async fn error_after_the_commit_is_not_retryable() {
    let (node, _) = host(&MemoryStore::new()).await;
    let till = node.grain::<Till>(1);
    let result = till.pay_later(1).await;
    assert!(
        matches!(result, Err(AskError::ReplyNotSent(_))),
        "{result:?}"
    );
    let result = till.pay_elsewhere(3).await;
    assert!(
        matches!(result, Err(AskError::ReplyNotSent(_))),
        "{result:?}"
    );
    for _ in 0..2 {
        let result = till.pay_later(2).idempotency_key("k").await;
        assert!(
            matches!(result, Err(AskError::ReplyNotSent(_))),
            "{result:?}"
        );
    }
    assert_eq!(till.paid().await, Ok(vec![1, 3, 2]));
}

#[tokio::test(start_paused = true)]
async fn stored_calls_wait_for_the_end_of_an_outage() {
    let (node, outage) = host(&MemoryStore::new()).await;
    let till = node.grain::<Till>(1);
    outage.0.store(u32::MAX, Ordering::SeqCst);
    till.store_calls().await.unwrap();
    pass(4 * 3600).await;
    assert_eq!(till.paid().await, Ok(vec![]));
    let attempts = u32::MAX - outage.0.swap(0, Ordering::SeqCst);
    assert!(
        (6..100).contains(&attempts),
        "{attempts} attempts do not back off"
    );
    pass(3600).await;
    let mut paid = till.paid().await.unwrap();
    paid.sort_unstable();
    assert_eq!(paid, [1, 2, 3]);
}

#[tokio::test(start_paused = true)]
async fn saga_retries_its_step() {
    let (node, outage) = host(&MemoryStore::new()).await;
    outage.0.store(2, Ordering::SeqCst);
    let saga = node.saga::<Checkout>("a");
    saga.start(Checkout).await.unwrap();
    pass(600).await;
    assert_eq!(saga.result().await, Ok(()));
    assert_eq!(node.grain::<Till>(1).paid().await, Ok(vec![1]));
}

#[tokio::test(start_paused = true)]
async fn transaction_is_aborted_without_using_its_key() {
    let (node, outage) = host(&MemoryStore::new()).await;
    let [one, two] = [1, 2].map(|key| node.grain::<Till>(key));
    // Either grain may be the coordinator.
    for (payer, other, key) in [(&one, &two, "a"), (&two, &one, "b")] {
        let transaction = || {
            node.transaction((payer.pay(1), other.paid()))
                .idempotency_key(key)
        };
        outage.0.store(1, Ordering::SeqCst);
        let error = transaction().await.unwrap_err();
        assert!(error.is_transient() && !error.may_have_committed());
        let index = Some(0);
        let fault = down::<(), _>().unwrap_err();
        assert_eq!(error, TransactionError::Aborted { index, fault });
        transaction().await.unwrap();
        assert_eq!(payer.paid().await, Ok(vec![1]));
    }
}

#[test]
fn variant_is_serialized_if_its_fields_can_be() {
    let mut out = AlignedBuffer::new();
    let bug = TillError::Bug("stored before it had a status".to_owned());
    bug.encode_named(None, &mut out).unwrap();
    assert_eq!(TillError::decode_named(out.as_slice(), None).unwrap(), bug);
    let down = TillError::Bank(DriverError);
    assert!(down.encode(&mut out).is_err() && down.encode_named(None, &mut out).is_err());
}

/// Adding or removing `result` changes the reply's type from the first to the second.
#[test]
fn alias_and_result_read_each_others_replies() {
    type Aliased = Result<TillResult<u8>, std::convert::Infallible>;
    let results: [fn() -> TillResult<u8>; 2] = [|| Ok(1), || Err(TillError::Zero)];
    for result in results {
        let mut declared = AlignedBuffer::new();
        let mut aliased = AlignedBuffer::new();
        TillResult::<u8>::encode_named(&result(), None, &mut declared).unwrap();
        Aliased::encode_named(&Ok(result()), None, &mut aliased).unwrap();
        assert_eq!(declared.as_slice(), aliased.as_slice());
        let read = Aliased::decode_named(declared.as_slice(), None);
        assert_eq!(read.unwrap(), Ok(result()));
    }
}
