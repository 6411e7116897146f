//! A keyed transaction never runs twice, whatever happens to one of its grains or to the code.

use akt::grain::{GrainKind, TransactionError};
use akt::node::NodeBuilder;
use akt::persistence::StoreSource;
use akt::persistence::encryption::{
    Encryption, KeyStore, MasterKey, MemoryKeyStore, SqliteKeyStore,
};
use akt::persistence::store::{EntityId, Record};
use serde::{Deserialize, Serialize};

use crate::durable::aborts::pair;
use crate::durable::fixtures::*;
use crate::durable::key_hashes::LOOKUPS_PER_PAGE;

macro_rules! release {
    ($module:ident { $($field:tt)* }) => {
        mod $module {
            use super::*;

            #[message(codec = json)]
            #[derive(Debug, Default, Serialize, Deserialize)]
            pub struct Payment {
                pub amount: u64,
                $($field)*
            }

            #[grain(key = u64, name = "Purse", durable)]
            #[derive(Default)]
            pub struct Purse(u64);

            #[handlers]
            impl Purse {
                #[handler]
                pub fn pay(&mut self, payment: Payment) -> String {
                    self.0 += payment.amount;
                    format!("paid {}", self.0)
                }

                #[handler]
                pub fn paid(&self) -> u64 {
                    self.0
                }
            }

            /// The first of the two grains stores the key.
            pub async fn pay_both(node: &Node, first: u64, amount: u64) -> Paid {
                let purses = [first, first + 1].map(|key| node.grain::<Purse>(key));
                let payment = || serde_json::from_value(serde_json::json!({ "amount": amount })).unwrap();
                let calls: Vec<_> = purses.iter().map(|purse| purse.pay(payment())).collect();
                node.transaction(calls).idempotency_key("order").await
            }
        }
    };
}

release!(first {});
release!(second { #[serde(default)] pub tip: u64, });

use self::first::{Purse, pay_both};

type Paid = Result<Vec<String>, TransactionError<std::convert::Infallible>>;

fn paid_once() -> Paid {
    Ok(vec!["paid 30".to_owned(); 2])
}

fn encrypted(store: impl Into<StoreSource>, keys: impl KeyStore) -> NodeBuilder {
    builder(store)
        .grain::<Purse>()
        .encryption(Encryption::new(MasterKey::new([1; 32]), keys))
}

/// Runs five transactions, and deletes a grain of each.
async fn pay_and_delete(node: &Node) {
    for first in [0, 2, 4, 6, 8] {
        assert_eq!(pay_both(node, first, 30).await, paid_once());
    }
    for key in [0, 3, 8] {
        node.stored::<Purse>()
            .entity(&key)
            .unwrap()
            .purge()
            .await
            .unwrap();
    }
    for key in [4, 7, 8] {
        node.erase::<Purse>(key).await.unwrap();
    }
}

async fn check_retries(node: &Node) {
    for purged in [0, 2] {
        assert_eq!(pay_both(node, purged, 30).await, paid_once());
        assert_eq!(
            pay_both(node, purged, 31).await,
            Err(TransactionError::KeyReused)
        );
    }
    for erased in [4, 6, 8] {
        let retry = pay_both(node, erased, 30).await;
        let is_unreadable = matches!(
            retry,
            Err(TransactionError::OutcomeUnknown(AskError::ReplyNotSent(_)))
        );
        assert!(is_unreadable, "{erased}: {retry:?}");
    }
    for (key, paid) in (0..).zip([0, 30, 30, 0, 0, 30, 30, 0, 0, 30]) {
        assert_eq!(node.grain::<Purse>(key).paid().await, Ok(paid), "{key}");
    }
}

async fn check_across_nodes(url: String) {
    let keys = MemoryKeyStore::new();
    let [other, node] = pair(|| encrypted(url.clone(), keys.clone())).await;
    pay_and_delete(&node).await;
    check_retries(&node).await;
    join_all([node.shutdown(), other.shutdown()]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn key_outlasts_a_purge_or_an_erasure_on_sqlite() {
    let folder = tempfile::tempdir().unwrap();
    check_across_nodes(format!("sqlite:{}/akt.db", folder.path().display())).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn key_outlasts_a_purge_or_an_erasure_on_postgres() {
    check_across_nodes(crate::durable::postgres::database("transaction_keys").await).await;
}

#[tokio::test(start_paused = true)]
async fn retired_key_is_found_by_a_grain_that_has_read_its_hashes() {
    let node = encrypted(MemoryStore::new(), MemoryKeyStore::new());
    let node = node.start().await.unwrap();
    assert_eq!(pay_both(&node, 0, 30).await, paid_once());
    let stored = node.stored::<Purse>().entity(&0).unwrap();
    stored.purge().await.unwrap();

    let purse = node.grain::<Purse>(0);
    for key in 0..=LOOKUPS_PER_PAGE {
        let nothing = purse.pay(first::Payment::default());
        nothing.idempotency_key(key.to_string()).await.unwrap();
    }
    assert_eq!(pay_both(&node, 0, 30).await, paid_once());
    assert_eq!(purse.paid().await, Ok(0));
}

#[tokio::test]
async fn sealed_replies_and_retired_keys_of_format_2_are_read() {
    check_golden(["transactions-2.sqlite", "transactions-2-keys.sqlite"]).await;
}

/// Its retired keys also have their own names.
#[tokio::test]
async fn retired_keys_of_format_3_are_read() {
    check_golden(["transactions-3.sqlite", "transactions-3-keys.sqlite"]).await;
}

/// With `AKT_GOLDEN=write`, it first writes the store and the key store if they are missing.
async fn check_golden(names: [&str; 2]) {
    let folder = tempfile::tempdir().unwrap();
    let golden = |name| format!("{}/compat/{name}", env!("CARGO_MANIFEST_DIR"));
    let is_missing = !std::path::Path::new(&golden(&names[0])).exists();
    let writes = is_missing && std::env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write");
    for name in names.iter().filter(|_| !writes) {
        std::fs::copy(golden(name), folder.path().join(name)).unwrap();
    }
    let [store, keys] = names.map(|name| folder.path().join(name));
    let node = encrypted(
        format!("sqlite:{}", store.display()),
        SqliteKeyStore::open(keys).await.unwrap(),
    );
    let node = node.system(|system| system.wall_clock_from(std::time::UNIX_EPOCH));
    let node = node.start().await.unwrap();
    if writes {
        pay_and_delete(&node).await;
        for name in &names {
            let database = rusqlite::Connection::open(folder.path().join(name)).unwrap();
            database.execute("VACUUM INTO ?", [golden(name)]).unwrap();
        }
    }
    check_retries(&node).await;
    node.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn key_outlasts_expiry_and_is_deleted_later() {
    let store = MemoryStore::new();
    let kind = GrainKind::<Purse>::default().expire_after(secs(8));
    let node = builder(store).grain_kind(kind).start().await.unwrap();
    assert_eq!(pay_both(&node, 0, 30).await, paid_once());
    pass(60).await;
    assert_eq!(pay_both(&node, 0, 30).await, paid_once());
    assert_eq!(node.grain::<Purse>(1).paid().await, Ok(0));
    tokio::time::advance(secs(29 * 24 * 3600)).await;
    pass(20).await;
    assert_eq!(pay_both(&node, 0, 30).await, paid_once());
    tokio::time::advance(secs(25 * 3600)).await;
    pass(20).await;
    assert_eq!(
        pay_both(&node, 0, 1).await,
        Ok(vec!["paid 1".to_owned(); 2])
    );
}

#[tokio::test(start_paused = true)]
async fn keys_with_one_hash_stay_apart_after_a_purge() {
    // A record's name has five bytes before the key.
    let [one, other] = akt_tests::collisions::after_prefix(5);
    for is_purged_between in [true, false] {
        let node = builder(MemoryStore::new()).grain::<Purse>();
        let node = node.start().await.unwrap();
        let purses = [0, 1].map(|key| node.grain::<Purse>(key));
        let pay = async |key: &[u8]| {
            let calls = purses
                .iter()
                .map(|purse| purse.pay(first::Payment { amount: 1 }));
            let transaction = node.transaction(Vec::from_iter(calls));
            transaction.idempotency_key(key).await.unwrap().remove(1)
        };
        let holder = node.stored::<Purse>().entity(&0).unwrap();
        assert_eq!(pay(&one).await, "paid 1");
        if is_purged_between {
            holder.purge().await.unwrap();
        }
        assert_eq!(pay(&other).await, "paid 2");
        holder.purge().await.unwrap();
        assert_eq!(pay(&one).await, "paid 1");
        assert_eq!(pay(&other).await, "paid 2");
        assert_eq!(purses[1].paid().await, Ok(2));
        node.shutdown().await;
    }
}

#[tokio::test(start_paused = true)]
async fn expiry_completes_the_erasure_of_a_purged_grain_that_held_a_key() {
    let store = MemoryStore::new();
    let kind = GrainKind::<Purse>::default().expire_after(secs(8));
    let encryption = Encryption::new(MasterKey::new([1; 32]), MemoryKeyStore::new());
    let node = builder(store.clone()).grain_kind(kind);
    let node = node.encryption(encryption).start().await.unwrap();
    assert_eq!(pay_both(&node, 0, 30).await, paid_once());
    let holder = node.stored::<Purse>().entity(&0).unwrap();
    holder.purge().await.unwrap();
    let backup = store.backup();
    node.erase::<Purse>(0).await.unwrap();
    let erased = first_purses_records(&store).await;
    store.restore(&backup);
    assert_ne!(first_purses_records(&store).await, erased);

    pass(60).await;
    assert_eq!(first_purses_records(&store).await, erased);
    // The key is still in force.
    assert!(pay_both(&node, 0, 30).await.is_err());
    assert_eq!(node.grain::<Purse>(1).paid().await, Ok(0));
}

async fn first_purses_records(store: &MemoryStore) -> Vec<Record> {
    let rows = store.list("Purse", &[], 1).await;
    let purse = EntityId::new("Purse", rows.unwrap().remove(0).key);
    let records = store.scan(&purse, &[], &[u8::MAX], 9);
    records.await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn new_field_inside_a_codec_is_no_other_argument() {
    let store = MemoryStore::new();
    let node = builder(store.clone())
        .grain::<Purse>()
        .start()
        .await
        .unwrap();
    assert_eq!(pay_both(&node, 0, 30).await, paid_once());
    node.shutdown().await;
    let node = builder(store)
        .grain::<second::Purse>()
        .start()
        .await
        .unwrap();
    assert_eq!(second::pay_both(&node, 0, 30).await, paid_once());
    assert_eq!(
        second::pay_both(&node, 0, 31).await,
        Err(TransactionError::KeyReused)
    );
}

/// Reads the purse `holder`, which stores the key, and pays 1 into the purse 9.
async fn read_and_pay(node: &Node, holder: u64, key: u64) -> u64 {
    let [read, written] = [holder, 9].map(|key| node.grain::<Purse>(key));
    for _ in 0..3 {
        let calls = (read.paid(), written.pay(first::Payment { amount: 1 }));
        // An attempt may coincide with the expiry.
        if let Ok((paid, _)) = node
            .transaction(calls)
            .idempotency_key(key.to_string())
            .await
        {
            return paid;
        }
    }
    panic!("the transaction keeps failing");
}

#[tokio::test(start_paused = true)]
async fn holding_a_key_neither_creates_a_grain_nor_postpones_its_expiry() {
    let kind = GrainKind::<Purse>::default().expire_after(secs(8));
    let node = builder(MemoryStore::new()).grain_kind(kind);
    let node = node.start().await.unwrap();
    let [expiring, changing] = [1, 2].map(|key| node.grain::<Purse>(key));
    expiring.pay(first::Payment { amount: 5 }).await.unwrap();
    for key in 0..14 {
        changing.pay(first::Payment { amount: 1 }).await.unwrap();
        for holder in 0..3 {
            read_and_pay(&node, holder, key).await;
        }
        pass(1).await;
    }
    for key in [0, 1] {
        let stored = node.stored::<Purse>().entity(&key).unwrap();
        assert!(!stored.exists().await.unwrap(), "{key}");
    }
    assert_eq!(expiring.paid().await, Ok(0));
    assert_eq!(changing.paid().await, Ok(14));
    assert_eq!(read_and_pay(&node, 0, 0).await, 0);
    assert_eq!(read_and_pay(&node, 1, 0).await, 5);
    assert_eq!(node.grain::<Purse>(9).paid().await, Ok(42));
}
