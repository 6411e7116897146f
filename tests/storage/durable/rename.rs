//! Renames a kind in a store whose nodes are stopped.

use akt::grain::TransactionError;
use akt::node::NodeBuilder;
use akt::persistence::encryption::{Encryption, KeyStore, MasterKey, SqliteKeyStore};
use akt::persistence::store::{EntityId, LogSync};
use akt::persistence::{KindRename, StoreSource};
use akt::projection::{Feed, Projection};
use akt_tests::support::eventually;

use crate::durable::fixtures::*;
use crate::durable::postgres::database;

macro_rules! release {
    ($module:ident, $name:tt) => {
        mod $module {
            use super::*;

            #[grain(key = String, name = $name, durable(events = u64, snapshot_every = 2))]
            #[derive(Default)]
            pub struct Till(u64);

            #[handlers]
            impl Till {
                #[handler]
                pub fn add(&self, amount: u64, ctx: &mut Ctx<Self>) -> u64 {
                    ctx.emit(amount);
                    self.0 + amount
                }

                #[handler]
                pub fn total(&self) -> u64 {
                    self.0
                }

                /// The recipient returns an error, so the callback runs.
                #[handler]
                pub fn charge(&self, other: TillRef, ctx: &mut Ctx<Self>) {
                    let list = ctx.grain::<List>("a".to_owned());
                    ctx.send_durable_or(list.push_and_err(1), |me| me.refund(other));
                }

                #[handler]
                pub fn refund(&self, other: TillRef, ctx: &mut Ctx<Self>) {
                    ctx.send_durable(other.add(100));
                }

                #[on(event)]
                fn apply(&mut self, amount: u64) {
                    self.0 += amount;
                }
            }

            pub fn hosting(builder: NodeBuilder) -> NodeBuilder {
                let sales = Projection::sql("sales", Feed::events::<Till>(), |event, sql| {
                    sql.execute("INSERT INTO sales VALUES ($1)", (event.value,));
                    Ok(())
                });
                let sales = sales.setup_sql(["CREATE TABLE IF NOT EXISTS sales (amount BIGINT)"]);
                builder.grain::<Till>().projection(sales)
            }
        }
    };
}

release!(old, "Till");
release!(new, "shop.Till");

async fn assert_refused(rename: KindRename, url: &str, reason: &str) {
    let error = rename.run(url).await.unwrap_err();
    assert!(error.to_string().contains(reason), "{error}");
}

async fn check_rename(url: &str, keys: Option<Encryption>) {
    let base = |seconds: u64| {
        let now = std::time::UNIX_EPOCH + secs(seconds);
        let plain = builder(url).system(move |system| system.wall_clock_from(now));
        keys.iter().cloned().fold(plain, NodeBuilder::encryption)
    };
    let node = old::hosting(base(0)).start().await.unwrap();
    let [a, b] = ["a", "b"].map(|key| node.grain::<old::Till>(key.to_owned()));
    for till in [&a, &b, &a] {
        till.add(1).await.unwrap();
    }
    assert_eq!(a.add(1).idempotency_key("k").await, Ok(3));
    // No node hosts the recipient, so the send stays in the store.
    a.charge(b).await.unwrap();
    node.projection("sales").caught_up().await.unwrap();
    node.shutdown().await;

    let error = new::hosting(base(0)).check_schema().await.unwrap_err();
    assert!(error.to_string().contains("`akt store rename`"), "{error}");
    let accepting = new::hosting(base(0)).accept_schema("shop.Till");
    let report = accepting.check_schema().await.unwrap();
    assert_eq!(report[0].same_schema, ["shop.Till"]);
    let rename = KindRename::new("Till", "shop.Till");
    let rename = keys.iter().cloned().fold(rename, KindRename::encryption);
    assert_eq!(rename.run(url).await, Ok(2));
    assert_refused(rename, url, "has no kind `Till`").await;

    let node = new::hosting(base(3600)).grain::<List>();
    let node = node.start().await.unwrap();
    let [a, b] = ["a", "b"].map(|key| node.grain::<new::Till>(key.to_owned()));
    assert_eq!(a.add(1).idempotency_key("k").await, Ok(3));
    eventually("the refund", async || b.total().await == Ok(101)).await;
    node.projection("sales").caught_up().await.unwrap();
    let rows = node
        .projections()
        .query("SELECT amount FROM sales", ())
        .await;
    assert_eq!(rows.unwrap().len(), 5);
    node.shutdown().await;
}

fn sqlite(folder: &tempfile::TempDir) -> String {
    format!("sqlite:{}", folder.path().join("store.db").display())
}

#[tokio::test]
async fn sqlite_keeps_events_sends_keys_and_offsets() {
    let folder = tempfile::tempdir().unwrap();
    check_rename(&sqlite(&folder), None).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_keeps_events_sends_keys_and_offsets() {
    check_rename(&database("kind_rename").await, None).await;
}

#[tokio::test]
async fn data_keys_move_and_the_old_ones_are_destroyed() {
    let folder = tempfile::tempdir().unwrap();
    let url = sqlite(&folder);
    let keys = SqliteKeyStore::open(folder.path().join("store.db"))
        .await
        .unwrap();
    let encryption = Encryption::new(MasterKey::new([1; 32]), keys.clone());
    check_rename(&url, Some(encryption)).await;
    let former = keys.load(vec![entity("Till", "a")]).await.unwrap();
    assert_eq!(former[0].revision, 2);
    assert_refused(KindRename::new("shop.Till", "Till"), &url, "is encrypted").await;
}

#[tokio::test]
async fn used_name_and_lagging_projection_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    let url = sqlite(&folder);
    let node = old::hosting(builder(url.as_str())).start().await.unwrap();
    node.shutdown().await;
    let node = builder(url.as_str()).grain::<old::Till>().grain::<List>();
    let node = node.start().await.unwrap();
    node.grain::<old::Till>("a".to_owned())
        .add(1)
        .await
        .unwrap();
    list(&node, "a").push(1).await.unwrap();
    node.shutdown().await;
    assert_refused(KindRename::new("Till", "List"), &url, "already has").await;
    assert_refused(KindRename::new("Till", "New"), &url, "unread events").await;
}

#[tokio::test]
async fn home_settings_of_both_names_are_removed() {
    let folder = tempfile::tempdir().unwrap();
    let url = sqlite(&folder);
    let open = async || StoreSource::from(url.as_str()).open().await.unwrap();
    let records = ["Till", "shop.Till", "Other Till"].map(|kind| {
        let key = format!("akt.home eu {kind}");
        EntityId::new("akt.schema", key)
    });
    let mut rows = records.to_vec();
    rows.push(entity("Till", "a"));
    open().await.activate(rows, LogSync::Awaited).await.unwrap();

    assert_eq!(KindRename::new("Till", "shop.Till").run(&url).await, Ok(1));
    let store = open().await;
    for (record, is_kept) in records.iter().zip([false, false, true]) {
        let row = store.read(record).await.unwrap();
        assert_eq!(row.is_some(), is_kept, "{record:?}");
    }
}

/// Swaps the names of two kinds, which reverses their lock order.
async fn check_transaction_keys(url: &str, keys: Option<Encryption>) {
    let start = async || {
        let plain = builder(url)
            .grain::<old::Till>()
            .grain::<new::Till>()
            .grain::<List>();
        let node = keys.iter().cloned().fold(plain, NodeBuilder::encryption);
        node.start().await.unwrap()
    };
    let node = start().await;
    let [a, c] = ["a", "c"].map(|key| node.grain::<old::Till>(key.to_owned()));
    let b = node.grain::<new::Till>("b".to_owned());
    let unrelated = list(&node, "a");
    node.transaction((a.add(1), b.add(1)))
        .idempotency_key("two kinds")
        .await
        .unwrap();
    node.transaction((a.add(1), c.add(1)))
        .idempotency_key("one kind")
        .await
        .unwrap();
    node.transaction(unrelated.push(1))
        .idempotency_key("k")
        .await
        .unwrap();

    // A purge retires the key, whichever of the two grains holds it.
    let key = "purged".to_owned();
    let first = node.grain::<old::Till>(key.clone());
    let second = node.grain::<new::Till>(key.clone());
    let both = node.transaction((first.add(1), second.add(1)));
    both.idempotency_key("retired").await.unwrap();
    let first = node.stored::<old::Till>().entity(&key).unwrap();
    let second = node.stored::<new::Till>().entity(&key).unwrap();
    first.purge().await.unwrap();
    second.purge().await.unwrap();
    node.shutdown().await;

    for [from, to] in [
        ["Till", "Spare"],
        ["shop.Till", "Till"],
        ["Spare", "shop.Till"],
    ] {
        let rename = KindRename::new(from, to);
        let rename = keys.iter().cloned().fold(rename, KindRename::encryption);
        rename.run(url).await.unwrap();
    }

    let node = start().await;
    let [a, c] = ["a", "c"].map(|key| node.grain::<new::Till>(key.to_owned()));
    let b = node.grain::<old::Till>("b".to_owned());
    let unrelated = list(&node, "a");
    let first = node.grain::<new::Till>(key.clone());
    let second = node.grain::<old::Till>(key);
    let retries = [
        node.transaction((first.add(1), second.add(1)))
            .idempotency_key("retired")
            .await,
        node.transaction((a.add(1), b.add(1)))
            .idempotency_key("two kinds")
            .await,
        node.transaction((a.add(1), c.add(1)))
            .idempotency_key("one kind")
            .await,
    ];
    for retry in retries {
        let error = retry.unwrap_err();
        assert!(
            matches!(error, TransactionError::OutcomeUnknown(_)),
            "{error}"
        );
        assert!(
            !error.is_transient() && error.to_string().contains("renamed"),
            "{error}"
        );
    }
    let retry = node.transaction(unrelated.push(1)).idempotency_key("k");
    assert_eq!(retry.await.unwrap(), 1);
    let next = node
        .transaction((a.add(1), b.add(1)))
        .idempotency_key("new");
    assert_eq!(next.await.unwrap(), (3, 2));
    node.shutdown().await;
}

#[tokio::test]
async fn earlier_transaction_does_not_run_again_on_sqlite() {
    let folder = tempfile::tempdir().unwrap();
    check_transaction_keys(&sqlite(&folder), None).await;
}

#[tokio::test]
async fn earlier_transaction_does_not_run_again_with_encryption() {
    let folder = tempfile::tempdir().unwrap();
    let keys = SqliteKeyStore::open(folder.path().join("store.db")).await;
    let encryption = Encryption::new(MasterKey::new([1; 32]), keys.unwrap());
    check_transaction_keys(&sqlite(&folder), Some(encryption)).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn earlier_transaction_does_not_run_again_on_postgres() {
    check_transaction_keys(&database("renamed_keys").await, None).await;
}
