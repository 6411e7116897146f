//! The warning about a stored kind that no node hosts. `Account` replaces `List`, and is too different to be refused.

use akt::persistence::StoreSource;
use akt_tests::support::{Warnings, eventually};

use crate::durable::cluster::{identity, join};
use crate::durable::fixtures::*;

const WARNING: &str = r#"unhosted="List""#;

async fn store_a_list(store: impl Into<StoreSource>) {
    let node = node_at(store, 0).await;
    list(&node, "a").push(1).await.unwrap();
    node.shutdown().await;
}

async fn start_renamed(store: impl Into<StoreSource>) -> Node {
    builder(store).grain::<Account>().start().await.unwrap()
}

async fn expect_warning(warnings: &Warnings) {
    eventually("the warning", async || warnings.take().contains(WARNING)).await;
}

#[tokio::test]
async fn renamed_kind_causes_a_warning() {
    let warnings = Warnings::capture();
    let folder = tempfile::tempdir().unwrap();
    let url = format!("sqlite:{}", folder.path().join("store.db").display());
    store_a_list(url.as_str()).await;
    let node = start_renamed(url.as_str()).await;
    expect_warning(&warnings).await;
    node.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn warning_remains_after_a_write_under_the_new_name() {
    let warnings = Warnings::capture();
    let store = MemoryStore::new();
    store_a_list(store.clone()).await;
    let with_both = node_at(store.clone(), 0).await;
    settle().await;
    let account = with_both.grain::<Account>("a".to_owned());
    account.emit(vec![Change::Deposited(1)]).await.unwrap();
    with_both.shutdown().await;
    let logged = warnings.take();
    assert!(!logged.contains("unhosted"), "{logged}");
    let _without_lists = start_renamed(store).await;
    expect_warning(&warnings).await;
}

#[tokio::test]
async fn warning_waits_until_no_member_hosts_the_old_name() {
    let warnings = Warnings::capture();
    let store = MemoryStore::new();
    let old = join(&store, None).await.unwrap();
    list(&old, "a").push(1).await.unwrap();
    let new = builder(store)
        .listen("127.0.0.1:0")
        .seeds([old.cluster().local_node().addr])
        .identity(identity());
    let new = new.grain::<Account>().start().await.unwrap();
    settle().await;
    let logged = warnings.take();
    assert!(!logged.contains("unhosted"), "{logged}");
    old.shutdown().await;
    expect_warning(&warnings).await;
    new.shutdown().await;
}
