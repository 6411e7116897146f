//! Reads redb delivery stores: those that 0.1.0 and 0.1.5 wrote, one that records the message types of
//! its queues, and one with a rejected message.

use std::fmt::Debug;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{env, fs, process};

use akt::integration::redb::DeliveryStore;
use akt::pattern::delivery::{Batch, Delivery, DurableQueue, QueueError, Rejection};
use akt::prelude::*;
use akt::wire::Wire;
use akt_tests::support::Warnings;
use tokio::time::timeout;

use super::queue_contents::{Order, blob, cbor_note, is_order_confirmed, json_note, order, text};

/// A temporary copy of the store. Loading a queue modifies the file.
struct StoreFile(PathBuf);

impl StoreFile {
    fn new(test: &str) -> Self {
        let name = format!("compat-{test}-{}.redb", process::id());
        Self(Path::new(env!("CARGO_TARGET_TMPDIR")).join(name))
    }

    fn unpack(test: &str) -> Self {
        Self::decompress(test, include_bytes!("delivery-515f845.redb.zst"))
    }

    fn decompress(test: &str, compressed: &[u8]) -> Self {
        let file = Self::new(test);
        fs::write(&file.0, zstd::decode_all(compressed).unwrap()).unwrap();
        file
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
    let warnings = Warnings::capture();
    let file = StoreFile::unpack("load");
    let store = DeliveryStore::open(&file.0).await.unwrap();
    assert_queue(&store, "orders", order, unconfirmed_orders(), 301).await;
    assert_queue(&store, "text/ü", text, 1..=5, 6).await;
    assert_queue(&store, "json", json_note, [1, 3], 4).await;
    assert_queue(&store, "cbor", cbor_note, [1, 3], 4).await;
    assert_queue(&store, "confirmed", text, [], 11).await;
    assert_queue(&store, "empty", text, [], 1).await;
    assert_queue(&store, "chunked", blob, [2, 3], 4).await;
    assert_eq!(warnings.take(), "");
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

#[actor]
struct Printer(Vec<(u64, String)>);

#[handlers]
impl Printer {
    #[handler(message)]
    fn print(&mut self, page: Delivery<String>) {
        self.0.push((page.id().seq, page.into_message()));
    }

    #[handler]
    pub fn printed(&self) -> Vec<(u64, String)> {
        self.0.clone()
    }
}

#[tokio::test]
async fn producer_continues_with_rejected_and_unconfirmed_messages() {
    check_pages("pages-0.1.5", include_bytes!("delivery-5cc8cb89.redb.zst")).await;
    check_pages("pages-0.2.0", include_bytes!("delivery-481ba7cf.redb.zst")).await;
}

/// The sample's producer left the pages 2 and 4 rejected, and the pages 6 to 8 unconfirmed.
async fn check_pages(name: &str, sample: &[u8]) {
    let file = StoreFile::decompress(name, sample);
    let store = DeliveryStore::open(&file.0).await.unwrap();
    let system = ActorSystem::new("compat").unwrap();
    let printer = system.spawn(Printer(Vec::new())).await.unwrap();
    let producer = Delivery::to(&printer)
        .named("pages")
        .durable(store.queue("pages"))
        .start(&system)
        .await
        .unwrap();

    let rejected = producer.rejected().await.unwrap();
    let found = rejected
        .iter()
        .map(|it| (it.id.seq, it.message.as_str(), it.attempts, &*it.reason));
    let expected = [
        (2, "page 2", 2, "out of paper"),
        (4, "page 4", 2, "out of paper"),
    ];
    assert_eq!(Vec::from_iter(found), expected);

    producer.discard_rejected(&rejected[0].id).await.unwrap();
    let receipt = producer.resend_rejected(&rejected[1].id).await.unwrap();
    let confirmed = timeout(Duration::from_secs(60), receipt.confirmed());
    confirmed.await.unwrap().unwrap();
    let expected = [(6, "page 6"), (7, "page 7"), (8, "page 8"), (9, "page 4")];
    let expected = expected.map(|(seq, page)| (seq, page.to_owned()));
    assert_eq!(printer.printed().await.unwrap(), expected);

    system.shutdown().await;
    let left = store.queue::<String>("pages").load(0).await.unwrap();
    assert_eq!((left.unconfirmed.len(), left.rejected.len()), (0, 0));
}

/// Stored in `delivery-types-1.redb.zst`. Do not change it.
#[message(name = "compat.Charge")]
struct Charge {
    cents: u64,
}

#[message(name = "compat.Refund")]
struct Refund {
    cents: u64,
}

/// A later version of [`Charge`].
#[message(name = "compat.Charge")]
struct NotedCharge {
    cents: u64,
    note: Option<String>,
}

/// Returns a compressed store with one charge in the queue `full`, and none in `empty`.
async fn store_of_charges(test: &str) -> Vec<u8> {
    let file = StoreFile::new(test);
    let store = DeliveryStore::open(&file.0).await.unwrap();
    store.queue::<Charge>("empty").load(0).await.unwrap();
    let mut queue = store.queue::<Charge>("full");
    let epoch = queue.load(0).await.unwrap().epoch;
    let batch = Batch::new(vec![(1, Arc::new(Charge { cents: 5 }))], Vec::new());
    queue.write(epoch, &batch).await.unwrap();
    drop(queue);
    drop(store);
    zstd::encode_all(fs::read(&file.0).unwrap().as_slice(), 19).unwrap()
}

async fn assert_refuses_another_type(file: StoreFile) {
    let store = DeliveryStore::open(&file.0).await.unwrap();
    store.queue::<Refund>("empty").load(0).await.unwrap();

    // A refused load must leave nothing that lets the next one pass.
    for _ in 0..2 {
        let refused = store.queue::<Refund>("full").load(0).await.err();
        let stored = "compat.Charge".into();
        let expected = "compat.Refund".into();
        assert_eq!(refused, Some(QueueError::OtherType { stored, expected }));
    }
    let loaded = store.queue::<Charge>("full").load(0).await.unwrap();
    assert_eq!(loaded.unconfirmed[0].1.cents, 5);
}

#[message(name = "billing.Charge")]
struct MovedCharge {
    cents: u64,
}

#[message(name = "compat.Envelope")]
struct Envelope<T> {
    content: T,
}

#[message(name = "compat.Note", codec = json)]
#[derive(serde::Serialize, serde::Deserialize)]
struct Note {
    text: String,
}

#[message(name = "compat.Note", codec = json)]
#[derive(serde::Serialize, serde::Deserialize)]
struct SignedNote {
    text: String,
    author: String,
}

/// Stores `message` in a new queue, and returns the number of messages that the type `New` loads.
async fn load_as<New: Wire + Sync>(
    store: &DeliveryStore,
    name: &str,
    message: impl Wire + Sync,
) -> Result<usize, QueueError> {
    let mut queue = store.queue(name);
    let epoch = queue.load(0).await.unwrap().epoch;
    let batch = Batch::new(vec![(1, Arc::new(message))], Vec::new());
    queue.write(epoch, &batch).await.unwrap();
    let loaded = store.queue::<New>(name).load(0).await?;
    Ok(loaded.unconfirmed.len())
}

#[tokio::test]
async fn queue_with_messages_loads_only_with_a_version_of_their_type() {
    let file = StoreFile::new("type-changes");
    let store = DeliveryStore::open(&file.0).await.unwrap();
    let charge = || Charge { cents: 5 };
    for loaded in [
        load_as::<NotedCharge>(&store, "field", charge()).await,
        load_as::<MovedCharge>(&store, "package", charge()).await,
        load_as::<Option<Charge>>(&store, "option", charge()).await,
        load_as::<u64>(&store, "number", 5_u32).await,
    ] {
        assert_eq!(loaded, Ok(1));
    }

    let envelope = Envelope { content: charge() };
    for loaded in [
        load_as::<Refund>(&store, "name", charge()).await,
        load_as::<Vec<Refund>>(&store, "list", vec![charge()]).await,
        load_as::<Envelope<Refund>>(&store, "argument", envelope).await,
    ] {
        let is_refused = matches!(loaded, Err(QueueError::OtherType { .. }));
        assert!(is_refused, "{loaded:?}");
    }

    let text = "a".to_owned();
    let loaded = load_as::<SignedNote>(&store, "codec", Note { text }).await;
    let is_refused = matches!(loaded, Err(QueueError::Incompatible { .. }));
    assert!(is_refused, "{loaded:?}");
}

/// `AKT_GOLDEN=write` creates the file if it is missing. Never replace that of a released format.
#[tokio::test]
async fn types_golden_file_loads() {
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("compat/delivery-types-1.redb.zst");
    if env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write") && !golden.exists() {
        fs::write(&golden, store_of_charges("golden").await).unwrap();
    }
    let file = StoreFile::decompress("golden-types", &fs::read(golden).unwrap());
    assert_refuses_another_type(file).await;
}

fn rejection() -> Rejection {
    Rejection::new(1, 5, Arc::from("out of stock"))
}

/// Returns a compressed store in which order 1 is rejected and order 2 is unconfirmed.
async fn store_with_a_rejection() -> Vec<u8> {
    let file = StoreFile::new("write-rejected");
    let store = DeliveryStore::open(&file.0).await.unwrap();
    let mut queue = store.queue::<Order>("orders");
    let epoch = queue.load(0).await.unwrap().epoch;
    let mut batch = Batch::new(vec![(1, order(1).into()), (2, order(2).into())], Vec::new());
    batch.rejected.push(rejection());
    queue.write(epoch, &batch).await.unwrap();
    drop(queue);
    drop(store);
    zstd::encode_all(fs::read(&file.0).unwrap().as_slice(), 19).unwrap()
}

/// `AKT_GOLDEN=write` creates the file if it is missing. Never replace that of a released format.
#[tokio::test]
async fn rejected_golden_file_loads() {
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("compat/delivery-rejected-1.redb.zst");
    if env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write") && !golden.exists() {
        fs::write(&golden, store_with_a_rejection().await).unwrap();
    }
    let file = StoreFile::decompress("golden-rejected", &fs::read(golden).unwrap());
    let store = DeliveryStore::open(&file.0).await.unwrap();
    let mut queue = store.queue::<Order>("orders");
    let loaded = queue.load(0).await.unwrap();
    assert_eq!(loaded.rejected, [(rejection(), order(1).into())]);
    assert_eq!(loaded.unconfirmed, [(2, order(2).into())]);

    // A drained queue can change its type, which neither reads nor deletes the rejected message.
    let drain = Batch::new(Vec::new(), vec![2]);
    queue.write(loaded.epoch, &drain).await.unwrap();
    let changed = store.queue::<Charge>("orders").load(0).await.unwrap();
    assert_eq!((changed.rejected.len(), changed.unreadable.len()), (0, 1));
    assert_eq!(queue.load(0).await.unwrap().rejected, loaded.rejected);
}

/// Returns a compressed store whose queue has rejected a charge, and has then changed its type.
async fn store_with_a_rejection_of_another_type() -> Vec<u8> {
    let file = StoreFile::new("write-rejected-types");
    let store = DeliveryStore::open(&file.0).await.unwrap();
    let mut queue = store.queue::<Charge>("bills");
    let epoch = queue.load(0).await.unwrap().epoch;
    let mut batch = Batch::new(vec![(1, Arc::new(Charge { cents: 5 }))], Vec::new());
    batch.rejected.push(rejection());
    queue.write(epoch, &batch).await.unwrap();

    let refused = store.queue::<Refund>("bills").load(0).await.err();
    assert!(matches!(refused, Some(QueueError::OtherType { .. })));
    store.queue::<Order>("bills").load(0).await.unwrap();
    drop(queue);
    drop(store);
    zstd::encode_all(fs::read(&file.0).unwrap().as_slice(), 19).unwrap()
}

/// `AKT_GOLDEN=write` creates the file if it is missing. Never replace that of a released format.
#[tokio::test]
async fn rejected_message_loads_only_with_a_version_of_its_type() {
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("compat/delivery-rejected-2.redb.zst");
    let current = store_with_a_rejection_of_another_type().await;
    if env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write") && !golden.exists() {
        fs::write(&golden, &current).unwrap();
    }
    for compressed in [current, fs::read(golden).unwrap()] {
        let file = StoreFile::decompress("rejected-types", &compressed);
        let store = DeliveryStore::open(&file.0).await.unwrap();
        let other = store.queue::<Refund>("bills").load(0).await.unwrap();
        assert_eq!((other.rejected.len(), other.unreadable.len()), (0, 1));
        let newer = store.queue::<NotedCharge>("bills").load(0).await.unwrap();
        assert_eq!(newer.rejected[0].1.cents, 5);
    }
}
