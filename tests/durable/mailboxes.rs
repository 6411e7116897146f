//! Durable sends to grains whose mailboxes drop or reorder messages.

use std::time::Duration;

use crate::fixtures::*;

/// Several pages of the store, and more than any of these mailboxes holds.
const SENDS: u64 = 2000;

macro_rules! cases {
    ($module:ident, $($mailbox:tt)+) => {
        mod $module {
            use super::*;

            #[grain(key = u64, durable, mailbox = $($mailbox)+)]
            #[derive(Default)]
            struct Recipient(Vec<u64>);

            #[handlers]
            impl Recipient {
                #[handler]
                pub async fn push(&mut self, item: u64) {
                    self.0.push(item);
                    tokio::time::sleep(Duration::from_millis(1)).await;
                }

                #[handler]
                pub fn items(&self) -> Vec<u64> {
                    self.0.clone()
                }
            }

            #[tokio::test(start_paused = true)]
            async fn sends_keep_their_order_among_tells() {
                let builder = builder(MemoryStore::new()).grain::<List>();
                let node = builder.grain::<Recipient>().start().await.unwrap();
                let sender = list(&node, "sender");
                let sent = run(&sender, |_, ctx| {
                    let recipient = ctx.grain::<Recipient>(0);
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
                assert_eq!(recipient.items().await, Ok(Vec::from_iter(0..SENDS)));
            }
        }
    };
}

cases!(drop_oldest, bounded(100, drop_oldest));
cases!(drop_newest, bounded(100, drop_newest));
cases!(reject, bounded(100, reject));
cases!(unstable_priority, priority(unstable));
cases!(fair, fair(100));
