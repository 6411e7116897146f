//! An `Err` undoes its handler, and its call still counts as handled.

use akt::grain::live::{Broadcast, Broadcasts, Received};
use akt::grain::{Finished, Task, TaskContext};
use akt::persistence::DurableLog;
use akt::saga::{Saga, SagaCtx, SagaError};

use crate::durable::fixtures::*;

#[grain(key = u64, name = "discards.Shelf", durable)]
#[derive(Default)]
struct Shelf {
    items: DurableLog<u64>,
    #[transient]
    aborts: u64,
}

#[handlers]
impl Shelf {
    #[on(abort)]
    fn abort(&mut self) {
        self.aborts += 1;
    }

    /// Fails for an odd item, after adding it.
    #[handler]
    pub fn put(&mut self, item: u64) -> Result<(), String> {
        self.items.push(item);
        if item.is_multiple_of(2) {
            Ok(())
        } else {
            Err("odd".to_owned())
        }
    }

    #[handler]
    pub fn put_aliased(&mut self, item: u64) -> Aliased<()> {
        self.put(item)
    }

    #[handler]
    pub fn reply_first(&mut self, reply: Reply<(), String>) {
        reply.send(Err("early".to_owned()));
        self.items.push(1);
    }

    #[handler]
    pub async fn start_work(&self, ctx: &mut Ctx<Self>) -> Result<(), String> {
        let this = ctx.grain::<Self>(1);
        this.put(10).tell().unwrap();
        ctx.send_durable_ignoring_refusal(this.put(12));
        ctx.timer("timer").after(secs(1), |me| me.put(14));
        ctx.reminder("tick").once(secs(1), |me| me.put(16));
        ctx.pipe(async {}).tell(|me, _| me.put(18));
        ctx.delete_state();
        tokio::task::yield_now().await;
        Err("no".to_owned())
    }

    #[handler]
    pub fn store_calls(&self, ctx: &mut Ctx<Self>) {
        let this = ctx.grain::<Self>(1);
        ctx.send_durable_or(this.put(1), |me| me.put(2));
        ctx.reminder("tick").every(secs(60), |me| me.put(3));
    }

    #[handler]
    pub async fn items(&self, ctx: &Ctx<Self>) -> Vec<u64> {
        assert_eq!(ctx.restarts(), 0);
        let entries = self.items.range_rev(..u64::MAX, 50).await;
        entries.into_iter().rev().map(|(_, item)| item).collect()
    }

    #[handler]
    pub fn aborts(&self) -> u64 {
        self.aborts
    }
}

#[grain(key = u64, name = "discards.Sum", durable(events = u64))]
#[derive(Default)]
struct Sum {
    total: u64,
}

#[handlers]
impl Sum {
    #[on(event)]
    fn apply(&mut self, amount: u64) {
        self.total += amount;
    }

    #[handler]
    pub fn put(&self, amount: u64, ctx: &mut Ctx<Self>) -> Result<u64, String> {
        ctx.emit(amount);
        (amount < 10)
            .then_some(self.total + amount)
            .ok_or_else(|| "too much".to_owned())
    }
}

#[message]
struct Stock;

impl Saga for Stock {
    const NAME: &'static str = "discards.Stock";
    type Output = ();
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), String> {
        let shelf = ctx.grain::<Shelf>(1);
        ctx.call(shelf.put(1)).await
    }
}

async fn host(store: &MemoryStore) -> Node {
    let builder = overlapping(store.clone()).grain::<Shelf>().grain::<Sum>();
    builder.saga::<Stock>().start().await.unwrap()
}

fn odd() -> Result<(), AskError<String>> {
    Err(AskError::Handler("odd".to_owned()))
}

#[tokio::test(start_paused = true)]
async fn error_undoes_only_its_handler() {
    let store = MemoryStore::new();
    let node = host(&store).await;
    let shelf = node.grain::<Shelf>(1);
    let results = join_all([2, 3, 4].map(|item| shelf.put(item).into_future())).await;
    assert_eq!(results, [Ok(()), odd(), Ok(())]);
    shelf.put(5).tell().unwrap();
    assert!(shelf.put_aliased(7).await.unwrap().is_err());
    assert!(matches!(
        shelf.reply_first().await,
        Err(AskError::Handler(_))
    ));
    assert!(matches!(
        shelf.start_work().await,
        Err(AskError::Handler(_))
    ));
    pass(10).await;
    assert_eq!(shelf.items().await.unwrap(), [2, 4]);
    // The hook does not follow a `&self` handler.
    assert_eq!(shelf.aborts().await, Ok(4));
    let other = host(&store).await;
    assert_eq!(other.grain::<Shelf>(1).items().await.unwrap(), [2, 4]);
}

#[tokio::test(start_paused = true)]
async fn events_are_discarded() {
    let store = MemoryStore::new();
    for total in [1, 2] {
        let node = host(&store).await;
        let sum = node.grain::<Sum>(1);
        assert!(matches!(sum.put(10).await, Err(AskError::Handler(_))));
        assert_eq!(sum.put(1).await, Ok(total));
        node.shutdown().await;
    }
}

#[tokio::test(start_paused = true)]
async fn key_keeps_the_error() {
    let store = MemoryStore::new();
    for aborts in [1, 0] {
        let node = host(&store).await;
        let shelf = node.grain::<Shelf>(1);
        for _ in 0..2 {
            assert_eq!(shelf.put(1).idempotency_key("k").await, odd());
        }
        assert_eq!(shelf.aborts().await, Ok(aborts));
        assert!(shelf.items().await.unwrap().is_empty());
        node.shutdown().await;
    }
}

#[tokio::test(start_paused = true)]
async fn stored_calls_are_handled_once() {
    let node = host(&MemoryStore::new()).await;
    let shelf = node.grain::<Shelf>(1);
    shelf.store_calls().await.unwrap();
    let saga = node.saga::<Stock>("a");
    saga.start(Stock).await.unwrap();
    assert_eq!(
        saga.result().await,
        Err(SagaError::Failed("odd".to_owned()))
    );
    pass(130).await;
    assert_eq!(shelf.items().await.unwrap(), [2]);
    // The send, the saga's call and two ticks.
    assert_eq!(shelf.aborts().await, Ok(4));
}

#[tokio::test(start_paused = true)]
async fn error_waits_for_earlier_handlers() {
    let store = MemoryStore::new();
    let node = host(&store).await;
    let shelf = node.grain::<Shelf>(1);
    shelf.put(2).await.unwrap();
    store.inject(Fault::Stalled);
    shelf.put(4).tell().unwrap();
    let failing = shelf.put(1).into_future();
    pass(1).await;
    store.inject(Fault::Full);
    assert!(matches!(failing.await, Err(AskError::Store(_))));
}

#[tokio::test(start_paused = true)]
async fn error_still_aborts_a_transaction() {
    let node = host(&MemoryStore::new()).await;
    let shelf = node.grain::<Shelf>(1);
    let sum = node.grain::<Sum>(1);
    assert!(node.transaction((sum.put(1), shelf.put(1))).await.is_err());
    assert_eq!(sum.put(1).await, Ok(1));
    assert!(shelf.items().await.unwrap().is_empty());
}

#[grain(key = u64, name = "discards.Sign", durable)]
#[derive(Default)]
struct Sign {
    #[index(unique)]
    text: Option<String>,
    painted: Vec<String>,
}

#[handlers]
impl Sign {
    #[handler]
    pub fn paint(&mut self, text: String, fails: bool, ctx: &mut Ctx<Self>) -> Result<(), String> {
        self.text = Some(text.clone());
        let paint = Paint { text };
        ctx.broadcast(&paint).unwrap();
        ctx.start_task("paint", paint);
        if fails { Err("no".to_owned()) } else { Ok(()) }
    }

    #[handler]
    pub fn mark_painted(&mut self, text: String) {
        self.painted.push(text);
    }

    #[handler]
    pub fn painted(&self) -> Vec<String> {
        self.painted.clone()
    }
}

#[message]
struct Paint {
    text: String,
}

impl Broadcast for Paint {
    const NAME: &'static str = "paint";
}

impl Task for Paint {
    type Owner = Sign;
    const NAME: &'static str = "Paint";

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        pass(2).await;
        task.finish(|sign| sign.mark_painted(self.text.clone()))
    }
}

async fn sign_host() -> Node {
    let builder = builder(MemoryStore::new()).grain::<Sign>();
    builder.task::<Paint>().start().await.unwrap()
}

async fn paint_then_fail(sign: &SignRef) {
    sign.paint("kept".to_owned(), false).await.unwrap();
    let result = sign.paint("discarded".to_owned(), true).await;
    assert_eq!(result, Err(AskError::Handler("no".to_owned())));
}

#[tokio::test(start_paused = true)]
async fn index_change_is_discarded() {
    let node = sign_host().await;
    paint_then_fail(&node.grain::<Sign>(1)).await;
    let index = node.index(Sign::by_text());
    // The second check follows another write, which stores the task's result.
    for _ in 0..2 {
        assert_eq!(index.get("kept").await.unwrap(), Some(1));
        assert_eq!(index.get("discarded").await.unwrap(), None);
        pass(10).await;
    }
}

#[tokio::test(start_paused = true)]
async fn discarded_task_does_not_replace_the_running_one() {
    let node = sign_host().await;
    let sign = node.grain::<Sign>(1);
    paint_then_fail(&sign).await;
    pass(60).await;
    assert_eq!(sign.painted().await.unwrap(), ["kept"]);
}

#[tokio::test(start_paused = true)]
async fn broadcast_is_discarded() {
    let node = sign_host().await;
    let sign = node.grain::<Sign>(1);
    let mut paints = Broadcasts::<Paint>::subscribe(&sign).await.unwrap();
    paint_then_fail(&sign).await;
    sign.paint("next".to_owned(), false).await.unwrap();
    for expected in ["kept", "next"] {
        let Some(Ok(Received::Value(paint))) = soon(paints.recv()).await else {
            panic!("no broadcast of {expected:?}");
        };
        assert_eq!(paint.text, expected);
    }
}
