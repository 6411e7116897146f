//! Views and outdated wakeups do not store a deleted grain again, whatever its mailbox.

use akt::actor::{MessageInfo, PriorityMailbox, SendFault};
use akt::persistence::data::StoredEntity;
use futures_util::TryStreamExt;

use crate::durable::fixtures::*;

fn by_priority(message: &MessageInfo<'_>) -> u8 {
    message.priority()
}

async fn assert_stays_deleted(entity: StoredEntity) {
    pass(15).await;
    assert!(!entity.exists().await.unwrap());
    let calls: Vec<_> = entity.calls().try_collect().await.unwrap();
    assert!(calls.is_empty(), "{calls:?}");
}

/// A grain's mailbox is part of its type.
macro_rules! test_mailbox {
    ($name:ident: $($mailbox:tt)+) => {
        mod $name {
            use super::*;

            #[grain(key = u32, name = "Meter", durable, idle = "1s", mailbox = $($mailbox)+)]
            #[derive(Default)]
            struct Meter(u64);

            #[handlers]
            impl Meter {
                #[on(start)]
                fn start(&mut self, ctx: &mut Ctx<Self>) {
                    self.0 += 1;
                    ctx.reminder("read").every(secs(10), |me| me.starts());
                }

                #[handler]
                pub fn starts(&self) -> u64 {
                    self.0
                }
            }

            #[tokio::test(start_paused = true)]
            async fn only_a_call_stores_a_purged_grain() {
                let store = MemoryStore::new();
                let node = builder(store.clone()).grain::<Meter>().start().await.unwrap();
                let entity = |key| node.stored::<Meter>().entity(&key).unwrap();
                store.inject(Fault::Slow(secs(1) / 100));
                let meter = node.grain::<Meter>(0);
                meter.starts().await.unwrap();
                entity(0).purge().await.unwrap();
                let refusal = Err(AskError::NotSent(SendFault::GrainDeleted));
                assert_eq!(meter.starts().watch().recv().await, Some(refusal));
                assert_stays_deleted(entity(0)).await;

                let mut view = meter.starts().watch();
                let both = tokio::join!(view.recv(), meter.starts().into_future());
                assert_eq!(both, (Some(Ok(1)), Ok(1)));

                let purge_near_reminder = async |key: u32| {
                    node.grain::<Meter>(key).starts().await.unwrap();
                    tokio::time::sleep(secs(10) - key * secs(1) / 200).await;
                    entity(key).purge().await.unwrap();
                    assert_stays_deleted(entity(key)).await;
                };
                join_all((1..40).map(purge_near_reminder)).await;
            }
        }
    };
}

test_mailbox!(bounded: bounded(4));
test_mailbox!(drop_oldest: bounded(4, drop_oldest));
test_mailbox!(priority: priority);
test_mailbox!(fair: fair(4));
test_mailbox!(custom: custom(PriorityMailbox::new(by_priority)));
