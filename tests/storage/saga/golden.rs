//! Stores that earlier builds wrote must stay readable.
//!
//! The sample is encrypted, has its keys in the same database, and holds sagas in several states. So
//! one file covers the formats of values, wrapped keys, the key table and the saga journal.

use akt::persistence::encryption::{PostgresKeyStore, SqliteKeyStore};

use crate::saga::fixtures::*;

/// Each saga gets as far as its ID says.
const CODE: Code = |ctx| {
    Box::pin(async move {
        let id = ctx.id().to_owned();
        let account = ctx.grain::<Account>(id.len() as u64);
        let key = ctx.step("key", |key| async { Ok(key) }).await;
        ctx.call(account.deposit(10)).await?;
        ctx.compensate(account.deposit(1));
        ctx.compensate(account.withdraw(10));
        match id.as_str() {
            "failed" => return Err("no".to_owned()),
            "sleeping" => ctx.sleep(secs(1000)).await,
            "suspended" => {
                ctx.call(account.freeze(true)).await;
                return Err("stuck".to_owned());
            }
            _ => {}
        }
        Ok(key.len() as u64)
    })
};

async fn write_sample(url: &str, encryption: Encryption) {
    let node = scripted(url, 0, CODE).encryption(encryption.clone());
    let node = node.start().await.unwrap();
    for id in ["sleeping", "done", "failed", "suspended"] {
        let saga = node.saga::<Script>(id);
        saga.start(Script).await.unwrap();
        if id != "sleeping" {
            let _ = soon(saga.result()).await;
        }
    }
    let sleeping = node.saga::<Script>("sleeping");
    while sleeping.status().await != Ok(SagaStatus::Running("sleep".into())) {}
    let account = node.grain::<Account>(1);
    account.note("erased".into()).await.unwrap();
    node.erase::<Account>(1).await.unwrap();
    for text in ["a", "b", "c", "d"] {
        account
            .note(text.into())
            .idempotency_key(text)
            .await
            .unwrap();
    }
    account.note_later("reminder".into()).await.unwrap();
    account.deposit(5).await.unwrap();
    node.shutdown().await;

    // Without a host for accounts, the transfer's call stays in the store.
    let node = Node::builder("saga").read_env(false).handle_signals(false);
    let node = node.system(|system| system.wall_clock_from(std::time::UNIX_EPOCH + secs(3900)));
    let node = node.store(url).encryption(encryption).saga::<Transfer>();
    let node = node.start().await.unwrap();
    node.saga("calling").start(transfer(1, 2, 5)).await.unwrap();
    node.shutdown().await;
}

async fn check_sample(url: &str, encryption: Encryption) {
    let node = scripted(url, 4000, CODE).encryption(encryption);
    let node = node.start().await.unwrap();
    let result = async |id| soon(node.saga::<Script>(id).result()).await;
    assert_eq!(result("done").await, Ok(32));
    assert_eq!(result("sleeping").await, Ok(32));
    assert_eq!(result("failed").await, Err(SagaError::Failed("no".into())));
    assert_eq!(
        node.suspended_sagas::<Script>(9).await.unwrap(),
        ["suspended"]
    );
    node.grain::<Account>(9).freeze(false).await.unwrap();
    node.saga::<Script>("suspended").resume().await.unwrap();
    assert_eq!(
        result("suspended").await,
        Err(SagaError::Failed("stuck".into()))
    );
    assert_eq!(soon(node.saga::<Transfer>("calling").result()).await, Ok(5));
    let balances = join_all([1, 4, 6, 8, 9].map(|key| balance(&node, key))).await;
    assert_eq!(balances, [0, 10, 1, 10, 1]);
    assert_eq!(notes(&node, 1).await, ["a", "b", "c", "d", "reminder"]);
    let repeated = node
        .grain::<Account>(1)
        .note("d".into())
        .idempotency_key("d");
    assert_eq!(repeated.await.unwrap(), "d");
    assert_eq!(notes(&node, 1).await, ["a", "b", "c", "d", "reminder"]);
}

async fn sqlite(path: &std::path::Path) -> (String, Encryption) {
    let keys = SqliteKeyStore::open(path).await.unwrap();
    (
        format!("sqlite:{}", path.display()),
        Encryption::new(master(1), keys),
    )
}

async fn postgres(url: &str) -> Encryption {
    Encryption::new(master(1), PostgresKeyStore::connect(url).await.unwrap())
}

#[tokio::test]
async fn sqlite_reads_what_it_wrote() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sample.db");
    let (url, encryption) = sqlite(&path).await;
    write_sample(&url, encryption.clone()).await;
    if let Ok(golden) = std::env::var("AKT_GOLDEN_SQLITE") {
        let db = rusqlite::Connection::open(path).unwrap();
        db.execute("VACUUM INTO ?", [golden]).unwrap();
    }
    check_sample(&url, encryption).await;
}

#[tokio::test]
async fn sqlite_reads_format_1() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sample.db");
    std::fs::copy("compat/encrypted-sagas-1.sqlite", &path).unwrap();
    let (url, encryption) = sqlite(&path).await;
    check_sample(&url, encryption).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_reads_what_it_wrote() {
    let url = database("sample").await;
    write_sample(&url, postgres(&url).await).await;
    if let Ok(golden) = std::env::var("AKT_GOLDEN_POSTGRES") {
        let dump = std::process::Command::new("pg_dump")
            .args(["--inserts", "--no-owner", "-f", &golden, &url])
            .status();
        assert!(dump.unwrap().success());
    }
    check_sample(&url, postgres(&url).await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn postgres_reads_format_1() {
    let url = database("golden").await;
    let dump = std::fs::read_to_string("compat/encrypted-sagas-1.sql").unwrap();
    execute(&url, &dump).await;
    check_sample(&url, postgres(&url).await).await;
}
