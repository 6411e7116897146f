//! Reminders and durable sends whose handler stashes them or defers its reply.

use akt::persistence::data::WaitingCall;
use futures_util::TryStreamExt;

use crate::durable::fixtures::*;

#[grain(key = String, name = "Shop", durable)]
#[derive(Default)]
struct Shop {
    is_open: bool,
    sold: Vec<u64>,
    refused: Vec<u64>,
    #[transient(keep)]
    waiting: Vec<Reply<()>>,
}

#[handlers]
impl Shop {
    /// Refuses item 0.
    #[handler]
    pub fn order(&mut self, item: u64, reply: Reply<(), String>, ctx: &mut Ctx<Self>) {
        if !self.is_open {
            let this = ctx.this();
            ctx.stash(this.order(item).reply_to(reply)).unwrap();
        } else if item == 0 {
            reply.send(Err("sold out".to_owned()));
        } else {
            self.sold.push(item);
            reply.ok(());
        }
    }

    /// Has an effect of its own, which must not be repeated, and stashes another call.
    #[handler]
    pub fn order_next_too(&mut self, item: u64, ctx: &mut Ctx<Self>) {
        self.sold.push(item);
        let this = ctx.this();
        ctx.stash(this.order(item + 1)).unwrap();
    }

    #[handler]
    pub fn wait(&mut self, reply: Reply<()>) {
        self.waiting.push(reply);
    }

    /// Has an effect, and replies after a minute. It refuses item 0.
    #[handler]
    pub fn ship(&mut self, item: u64) -> impl Future<Output = Result<(), String>> + Send + 'static {
        self.sold.push(item);
        async move {
            pass(60).await;
            if item == 0 {
                return Err("sold out".to_owned());
            }
            Ok(())
        }
    }

    #[handler]
    pub fn ship_from(&mut self, from: ShopRef, item: u64, ctx: &mut Ctx<Self>) {
        ctx.send_durable_or(from.ship(item), |me| me.note_refusal(item));
    }

    #[handler]
    pub fn ship_later(&mut self, item: u64, ctx: &mut Ctx<Self>) {
        ctx.reminder("ship").once(secs(1), |me| me.ship(item));
    }

    #[handler]
    pub fn stash_private(&mut self, item: u64, ctx: &mut Ctx<Self>) {
        self.sold.push(item);
        let this = ctx.this();
        ctx.stash(this.sell(item + 1)).unwrap();
    }

    #[handler]
    fn sell(&mut self, item: u64) {
        self.sold.push(item);
    }

    #[handler]
    pub fn open(&mut self, ctx: &mut Ctx<Self>) {
        self.is_open = true;
        self.waiting.drain(..).for_each(|reply| reply.ok(()));
        ctx.unstash_all();
    }

    #[handler]
    pub fn buy(&mut self, from: ShopRef, item: u64, ctx: &mut Ctx<Self>) {
        ctx.send_durable_or(from.order(item), |me| me.note_refusal(item));
    }

    #[handler]
    pub fn note_refusal(&mut self, item: u64) {
        self.refused.push(item);
    }

    #[handler]
    pub fn crash(&mut self) {
        panic!("planned");
    }

    #[handler]
    pub fn read(&self) -> (Vec<u64>, Vec<u64>) {
        (self.sold.clone(), self.refused.clone())
    }
}

async fn start_shop(store: &MemoryStore) -> (Node, ShopRef) {
    let builder = builder(store.clone()).grain::<Shop>().grain::<List>();
    let node = builder.start().await.unwrap();
    let shop = node.grain::<Shop>("shop".into());
    (node, shop)
}

/// Runs `send` in a handler of another grain, and waits for the delivery.
async fn send(
    node: &Node,
    shop: &ShopRef,
    send: impl FnOnce(&ShopRef, &mut Ctx<List>) + Send + 'static,
) {
    let shop = shop.clone();
    let sender = list(node, "sender");
    run(&sender, move |_, ctx| send(&shop, ctx)).await.unwrap();
    pass(1).await;
}

#[tokio::test(start_paused = true)]
async fn stashed_sends_survive_their_activation() {
    let store = MemoryStore::new();
    let (node, shop) = start_shop(&store).await;
    send(&node, &shop, |shop, ctx| {
        ctx.send_durable_ignoring_refusal(shop.order(1));
        ctx.send_durable_ignoring_refusal(shop.order(2));
        ctx.send_durable(shop.order_next_too(3));
    })
    .await;
    node.shutdown().await;

    let (_node, shop) = start_shop(&store).await;
    pass(30).await;
    shop.open().await.unwrap();
    pass(30).await;
    assert_eq!(shop.read().await.unwrap().0, [3, 1, 2, 4]);
}

#[tokio::test(start_paused = true)]
async fn stashed_sends_do_not_hide_later_ones() {
    let (node, shop) = start_shop(&MemoryStore::new()).await;
    send(&node, &shop, |shop, ctx| {
        (1..600).for_each(|item| ctx.send_durable_ignoring_refusal(shop.order(item)));
        ctx.send_durable(shop.open());
    })
    .await;
    assert_eq!(shop.read().await.unwrap().0, Vec::from_iter(1..600));
    pass(30).await;
    assert_eq!(shop.read().await.unwrap().0.len(), 599);
}

#[tokio::test(start_paused = true)]
async fn stashed_sends_return_after_a_rollback() {
    let (node, shop) = start_shop(&MemoryStore::new()).await;
    send(&node, &shop, |shop, ctx| {
        ctx.send_durable_ignoring_refusal(shop.order(1))
    })
    .await;
    shop.crash().await.unwrap_err();
    shop.open().await.unwrap();
    pass(1).await;
    assert_eq!(shop.read().await.unwrap().0, [1]);
    pass(30).await;
    assert_eq!(shop.read().await.unwrap().0, [1]);
}

#[tokio::test(start_paused = true)]
async fn error_of_a_stashed_send_reaches_its_sender_once() {
    let store = MemoryStore::new();
    let (node, shop) = start_shop(&store).await;
    let buyer = node.grain::<Shop>("buyer".into());
    buyer.buy(shop, 0).await.unwrap();
    pass(1).await;
    node.shutdown().await;

    let (node, shop) = start_shop(&store).await;
    pass(30).await;
    shop.open().await.unwrap();
    pass(30).await;
    let buyer = node.grain::<Shop>("buyer".into());
    assert_eq!(buyer.read().await.unwrap().1, [0]);
}

async fn waiting_calls(node: &Node) -> Vec<WaitingCall> {
    let stored = node.stored::<Shop>().entity(&"shop".to_owned()).unwrap();
    stored.calls().try_collect().await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn deferred_reply_ends_its_stored_call() {
    for item in [0, 1] {
        let (node, shop) = start_shop(&MemoryStore::new()).await;
        let buyer = node.grain::<Shop>("buyer".into());
        buyer.ship_from(shop.clone(), item).await.unwrap();
        send(&node, &shop, |shop, ctx| ctx.send_durable(shop.wait())).await;
        let waiting = waiting_calls(&node).await;
        assert_eq!(waiting.len(), 2);
        assert!(!waiting.iter().any(WaitingCall::is_failing));

        shop.open().await.unwrap();
        pass(90).await;
        assert_eq!(waiting_calls(&node).await, []);
        assert_eq!(shop.read().await.unwrap().0, [item]);
        let refusals = buyer.read().await.unwrap().1.len();
        assert_eq!(refusals, usize::from(item == 0));
    }
}

#[tokio::test(start_paused = true)]
async fn call_whose_deferred_reply_is_lost_waits_for_an_operator() {
    for is_reminder in [false, true] {
        let (node, shop) = start_shop(&MemoryStore::new()).await;
        if is_reminder {
            shop.ship_later(1).await.unwrap();
        } else {
            let buyer = node.grain::<Shop>("buyer".into());
            buyer.ship_from(shop.clone(), 1).await.unwrap();
        }
        pass(20).await;
        shop.crash().await.unwrap_err();
        pass(400).await;
        assert_eq!(shop.read().await.unwrap().0, [1]);
        let waiting = waiting_calls(&node).await;
        assert!(waiting.len() == 1 && waiting[0].is_failing(), "{waiting:?}");

        let stored = node.stored::<Shop>().entity(&"shop".to_owned()).unwrap();
        stored.retry_call(waiting[0].id).await.unwrap();
        pass(90).await;
        assert_eq!(shop.read().await.unwrap().0, [1, 1]);
        assert_eq!(waiting_calls(&node).await, []);
    }
}

#[tokio::test(start_paused = true)]
async fn stored_call_is_not_replaced_by_a_stash_in_memory() {
    let (node, shop) = start_shop(&MemoryStore::new()).await;
    send(&node, &shop, |shop, ctx| {
        ctx.send_durable(shop.stash_private(1))
    })
    .await;
    let waiting = waiting_calls(&node).await;
    assert!(waiting.len() == 1 && waiting[0].is_failing(), "{waiting:?}");

    // An ordinary call may stash the same message.
    shop.stash_private(5).await.unwrap();
    shop.open().await.unwrap();
    assert_eq!(shop.read().await.unwrap().0, [5, 6]);
}
