//! Reads a redb delivery store written by commit 515f845 (`.ci/compat 515f845 samples`).

use std::fmt::Debug;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, process};

use akt::integration::redb::DeliveryStore;
use akt::pattern::delivery::{Delivery, DurableQueue};
use akt::prelude::*;
use akt::wire::Wire;
use tokio::time::timeout;

use crate::queue_contents::{Order, blob, cbor_note, is_order_confirmed, json_note, order, text};

/// A temporary copy of the store. Loading a queue modifies the file.
struct StoreFile(PathBuf);

impl StoreFile {
    fn unpack(test: &str) -> Self {
        let name = format!("compat-{test}-{}.redb", process::id());
        let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
        let compressed = include_bytes!("delivery-515f845.redb.zst");
        fs::write(&path, zstd::decode_all(compressed.as_slice()).unwrap()).unwrap();
        Self(path)
    }
}

impl Drop for StoreFile {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.0);
    }
}

/// Asserts that a queue holds exactly `unconfirmed`, and that its head is intact.
async fn assert_queue<M: Wire + Sync + PartialEq + Debug>(
    store: &DeliveryStore,
    name: &str,
    message: fn(u64) -> M,
    unconfirmed: impl IntoIterator<Item = u64>,
    next: u64,
) {
    let loaded = store.queue::<M>(name).load(0).await.unwrap();
    let expected: Vec<_> = unconfirmed
        .into_iter()
        .map(|seq| (seq, message(seq).into()))
        .collect();
    assert_eq!(loaded.unreadable, [], "{name}");
    assert_eq!(loaded.unconfirmed, expected, "{name}");
    assert_eq!(loaded.next, next, "{name}");

    let migrated = store.queue::<M>(name).load(0).await.unwrap();
    assert_eq!(migrated.unconfirmed, expected, "{name}");
    assert_eq!((migrated.log, migrated.next), (loaded.log, next), "{name}");

    let mut head = store.queue::<(u64, u64)>(format!("{name}.head"));
    let (_, head) = head.load(0).await.unwrap().unconfirmed.pop().unwrap();
    let (log, epoch) = *head;
    assert_eq!((loaded.log, loaded.epoch), (log, epoch + 1), "{name}");
}

fn unconfirmed_orders() -> impl Iterator<Item = u64> {
    (1..=300).filter(|seq| !is_order_confirmed(*seq))
}

#[tokio::test]
async fn every_queue_loads() {
    let file = StoreFile::unpack("load");
    let store = DeliveryStore::open(&file.0).await.unwrap();
    assert_queue(&store, "orders", order, unconfirmed_orders(), 301).await;
    assert_queue(&store, "text/ü", text, 1..=5, 6).await;
    assert_queue(&store, "json", json_note, [1, 3], 4).await;
    assert_queue(&store, "cbor", cbor_note, [1, 3], 4).await;
    assert_queue(&store, "confirmed", text, [], 11).await;
    assert_queue(&store, "empty", text, [], 1).await;
    assert_queue(&store, "chunked", blob, [2, 3], 4).await;
}

#[actor]
struct Consumer(Vec<(u64, Order)>);

#[handlers]
impl Consumer {
    #[handler(message)]
    fn consume(&mut self, order: Delivery<Order>) {
        self.0.push((order.id().seq, order.into_message()));
    }

    #[handler]
    pub fn received(&self) -> Vec<(u64, Order)> {
        self.0.clone()
    }
}

#[tokio::test]
async fn producer_redelivers_unconfirmed_messages_before_new_ones() {
    let file = StoreFile::unpack("redeliver");
    let store = DeliveryStore::open(&file.0).await.unwrap();
    let system = ActorSystem::new("compat").unwrap();
    let consumer = system.spawn(Consumer(Vec::new())).await.unwrap();
    let producer = Delivery::to(&consumer)
        .named("orders")
        .durable(store.queue("orders"))
        .start(&system)
        .await
        .unwrap();

    let confirmed = timeout(Duration::from_secs(60), producer.send_confirmed(order(301)));
    confirmed.await.unwrap().unwrap();

    let expected: Vec<_> = unconfirmed_orders()
        .chain([301])
        .map(|seq| (seq, order(seq)))
        .collect();
    assert_eq!(consumer.received().await.unwrap(), expected);
    system.shutdown().await;
}
