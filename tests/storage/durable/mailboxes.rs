//! Durable sends to grains whose mailboxes or behavior states drop or reorder messages.

use std::time::Duration;

use crate::durable::fixtures::*;

/// Several pages of the store, and more than any of these mailboxes holds.
const SENDS: u64 = 2000;

/// Describes a sequence that should count up from 0. Each step would store all of a list again.
#[message]
#[derive(Default, Clone)]
pub struct Received {
    count: u64,
    misplaced: Vec<u64>,
}

impl Received {
    fn add(&mut self, item: u64) {
        if item != self.count {
            self.misplaced.push(item);
        }
        self.count += 1;
    }
}

macro_rules! cases {
    ($module:ident, $($mailbox:tt)+) => {
        mod $module {
            use super::*;

            #[grain(key = u64, name = "akt-tests.Recipient", durable, reentrancy = exclusive, mailbox = $($mailbox)+)]
            #[derive(Default)]
            struct Recipient(Received);

            #[handlers]
            impl Recipient {
                #[handler]
                pub async fn push(&mut self, item: u64) {
                    self.0.add(item);
                    tokio::time::sleep(Duration::from_millis(1)).await;
                }

                #[handler]
                pub fn items(&self) -> Received {
                    self.0.clone()
                }

                /// Defers all other calls for 12 ms.
                #[handler]
                pub fn hold(&mut self, ctx: &mut Ctx<Self>) {
                    let other = ctx.grain::<Recipient>(1);
                    let request = ctx.request(other.sleep());
                    request.then(|_, _, slept| slept.unwrap()).unwrap();
                }

                /// Being reentrant, it makes the grain dequeue calls during a request.
                #[handler(reentrant)]
                pub async fn sleep(&self) {
                    tokio::time::sleep(Duration::from_millis(12)).await;
                }
            }

            #[tokio::test(start_paused = true)]
            async fn sends_keep_their_order_among_tells() {
                check_order(|_, _| {}).await;
            }

            #[tokio::test(start_paused = true)]
            async fn sends_keep_their_order_after_an_exclusive_request() {
                check_order(|recipient, ctx| ctx.send_durable(recipient.hold())).await;
            }

            async fn check_order(prepare: fn(&RecipientRef, &mut Ctx<List>)) {
                let builder = builder(MemoryStore::new()).grain::<List>();
                let node = builder.grain::<Recipient>().start().await.unwrap();
                let sender = list(&node, "sender");
                let sent = run(&sender, move |_, ctx| {
                    let recipient = ctx.grain::<Recipient>(0);
                    prepare(&recipient, ctx);
                    (0..SENDS).for_each(|item| ctx.send_durable(recipient.push(item)));
                });
                sent.await.unwrap();
                let recipient = node.grain::<Recipient>(0);
                for _ in 0..20 {
                    tokio::time::sleep(Duration::from_millis(5)).await;
                    // These displace sends, or are refused.
                    (0..50).for_each(|_| drop(recipient.items().tell()));
                }
                pass(60).await;
                let received = recipient.items().await.unwrap();
                assert!(received.misplaced.is_empty(), "{:?}", received.misplaced);
                assert_eq!(received.count, SENDS);
            }
        }
    };
}

cases!(drop_oldest, bounded(100, drop_oldest));
cases!(drop_newest, bounded(100, drop_newest));
cases!(reject, bounded(100, reject));
cases!(unstable_priority, priority(unstable));
cases!(fair, fair(100));

#[grain(key = u64, name = "akt-tests.Shop", durable, states(Closed, Open), stash = 4)]
#[derive(Default)]
struct Shop(Vec<u64>);

#[handlers]
impl Shop {
    #[handler]
    pub fn open(&mut self, ctx: &mut Ctx<Self>) {
        ctx.become_(ShopState::Open);
    }

    #[handler]
    pub fn remind(&mut self, item: u64, ctx: &mut Ctx<Self>) {
        ctx.reminder("order")
            .once(Duration::ZERO, |me| me.order_or_reject(item));
    }

    #[handler]
    pub fn stashed(&mut self, ctx: &mut Ctx<Self>) -> u64 {
        ctx.stashed() as u64
    }

    #[handler(in = Open)]
    pub fn order(&mut self, item: u64) {
        self.0.push(item);
    }

    #[handler(in = Open, otherwise = reject)]
    pub fn order_or_reject(&mut self, item: u64) {
        self.0.push(item);
    }

    #[handler(in = Open, otherwise = dead_letter)]
    pub fn order_or_drop(&mut self, item: u64) {
        self.0.push(item);
    }

    #[handler]
    pub fn items(&self) -> Vec<u64> {
        self.0.clone()
    }
}

/// Sends ten orders before the shop opens, and ten after.
async fn check_order_across_states(order: fn(&ShopRef, u64, &mut Ctx<List>)) {
    let builder = builder(MemoryStore::new()).grain::<List>();
    let node = builder.grain::<Shop>().start().await.unwrap();
    let sent = run(&list(&node, "sender"), move |_, ctx| {
        let shop = ctx.grain::<Shop>(0);
        (0..10).for_each(|item| order(&shop, item, ctx));
        ctx.send_durable(shop.open());
        (10..20).for_each(|item| order(&shop, item, ctx));
    });
    sent.await.unwrap();
    pass(60).await;
    let items = node.grain::<Shop>(0).items().await;
    assert_eq!(items, Ok(Vec::from_iter(0..20)));
}

#[tokio::test(start_paused = true)]
async fn sends_keep_their_order_when_the_stash_is_full() {
    check_order_across_states(|shop, item, ctx| ctx.send_durable(shop.order(item))).await;
}

#[tokio::test(start_paused = true)]
async fn sends_keep_their_order_in_a_state_that_rejects_calls() {
    check_order_across_states(|shop, item, ctx| ctx.send_durable(shop.order_or_reject(item))).await;
    check_order_across_states(|shop, item, ctx| ctx.send_durable(shop.order_or_drop(item))).await;
}

#[tokio::test(start_paused = true)]
async fn waiting_send_keeps_its_place_while_a_reminder_is_replaced() {
    let builder = builder(MemoryStore::new()).grain::<List>();
    let node = builder.grain::<Shop>().start().await.unwrap();
    let sent = run(&list(&node, "sender"), |_, ctx| {
        ctx.send_durable(ctx.grain::<Shop>(0).order_or_reject(0));
    });
    sent.await.unwrap();
    let shop = node.grain::<Shop>(0);
    for item in 1..=300 {
        shop.remind(item).await.unwrap();
        pass(1).await;
    }
    assert_eq!(shop.stashed().await, Ok(0));
    shop.open().await.unwrap();
    assert_eq!(shop.items().await, Ok(vec![0, 300]));
}
