//! A database that is restored under a running node.

use akt_tests::support::{Warnings, eventually};

use crate::durable::fixtures::*;

const BACK_UP: &str = "CREATE TABLE saved AS SELECT * FROM akt_entities";
const RESTORE: &str =
    "BEGIN; DELETE FROM akt_entities; INSERT INTO akt_entities SELECT * FROM saved; COMMIT";
const RESTORES: &str = "akt_store_errors_total{operation=\"restore\"}";

#[grain(key = u8, name = "Strict", durable, consistency = strict)]
#[derive(Default)]
pub struct Strict(u64);

#[handlers]
impl Strict {
    #[handler]
    pub fn set(&mut self, value: u64) {
        self.0 = value;
    }

    #[handler]
    pub fn get(&self) -> u64 {
        self.0
    }
}

#[grain(key = u8, name = "Recipient", durable)]
#[derive(Default)]
pub struct Recipient(u64);

#[handlers]
impl Recipient {
    #[handler]
    pub async fn credit(&mut self, amount: u64) -> u64 {
        pass(3).await;
        self.0 += amount;
        self.0
    }
}

#[tokio::test(start_paused = true)]
async fn send_that_is_lost_while_its_handler_runs_takes_no_effect() {
    let store = MemoryStore::new();
    let node = builder(store.clone()).grain::<List>().grain::<Recipient>();
    let node = node.start().await.unwrap();
    let recipient = node.grain::<Recipient>(0);
    assert_eq!(recipient.credit(1).await, Ok(1));
    let backup = store.backup();
    let sender = list(&node, "sender");
    let to = recipient.clone();
    run(&sender, move |_, ctx| ctx.send_durable(to.credit(10)))
        .await
        .unwrap();
    pass(1).await;
    store.restore(&backup);
    pass(30).await;
    assert_eq!(recipient.credit(0).await, Ok(1));
}

async fn check_reloads(url: &str, execute: impl AsyncFn(&str)) {
    let warnings = Warnings::capture();
    let node = builder(url).grain::<List>().grain::<Strict>();
    let node = node.start().await.unwrap();
    assert_eq!(metric(&node, RESTORES), 0);
    let [changed, created, unchanged] = ["a", "b", "c"].map(|key| list(&node, key));
    let strict = node.grain::<Strict>(0);
    changed.push(1).await.unwrap();
    unchanged.push(1).await.unwrap();
    strict.set(1).await.unwrap();
    execute(BACK_UP).await;
    changed.push(2).await.unwrap();
    created.push(2).await.unwrap();
    strict.set(2).await.unwrap();

    // Nothing is written, so only the periodic check can notice.
    execute(RESTORE).await;
    eventually("the restore metric", async || metric(&node, RESTORES) == 1).await;
    assert_eq!(strict.get().await, Ok(1));
    assert_eq!(changed.items().await, Ok(vec![1]));
    assert_eq!(created.items().await, Ok(vec![]));
    let logged = warnings.take();
    assert!(logged.contains("the store went back in time"), "{logged}");
    assert!(!logged.contains("superseded"), "{logged}");

    // A write that comes first names the cause. If the check comes first, the write succeeds.
    changed.push(3).await.unwrap();
    execute(RESTORE).await;
    if let Err(error) = changed.push(4).await {
        assert!(error.to_string().contains("went back in time"), "{error}");
        assert!(error.is_transient());
        changed.push(4).await.unwrap();
    }
    assert_eq!(changed.items().await, Ok(vec![1, 4]));
    assert_eq!(unchanged.push(5).await, Ok(2));

    // A busy grain is reloaded and passes its old numbers, most likely before the next check.
    let before = metric(&node, RESTORES);
    strict.set(3).await.unwrap();
    changed.push(5).await.unwrap();
    changed.stop();
    eventually("a discarded activation", async || {
        node.grains().count_by_kind()["List"] < 3
    })
    .await;
    execute(RESTORE).await;
    for _ in 0..5 {
        changed.push(6).await.unwrap();
    }
    eventually("the restore metric", async || {
        metric(&node, RESTORES) > before
    })
    .await;
    assert_eq!(strict.get().await, Ok(1));
    node.shutdown().await;
}

#[tokio::test]
async fn sqlite_restore_reloads_grains() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("store.db");
    let execute = async |sql: &str| {
        let db = rusqlite::Connection::open(&path).unwrap();
        db.busy_timeout(secs(60)).unwrap();
        db.execute_batch(sql).unwrap();
    };
    check_reloads(&format!("sqlite:{}", path.display()), execute).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_restore_reloads_grains() {
    let url = crate::durable::postgres::database("restore").await;
    let client = crate::durable::postgres::connect(&url).await;
    check_reloads(&url, async |sql| client.batch_execute(sql).await.unwrap()).await;
}
