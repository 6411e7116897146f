//! Nothing is committed under a data key that the key store has lost.

use std::time::UNIX_EPOCH;

use akt::node::NodeBuilder;
use akt::persistence::encryption::{
    Encryption, KeyStore, MasterKey, MemoryKeyStore, SqliteKeyStore,
};
use akt::persistence::store::EntityId;
use akt_tests::support::Warnings;

use crate::durable::aborts::pair;
use crate::durable::fixtures::*;

fn encrypted(store: &MemoryStore, keys: &MemoryKeyStore) -> NodeBuilder {
    let encryption = Encryption::new(MasterKey::new([1; 32]), keys.clone());
    builder(store.clone()).encryption(encryption)
}

async fn copy_keys(from: &MemoryKeyStore, to: &MemoryKeyStore) {
    let rows = from.list(EntityId::new("", Vec::new()), 1000).await;
    to.save(rows.unwrap()).await.unwrap();
}

/// Credits twelve accounts, in transactions that another one coordinates.
#[cfg(unix)]
async fn transfer(node: &Node, amount: u64) {
    for key in 10..22 {
        let [from, to] = [0, key].map(|key| node.grain::<Account>(key.to_string()));
        let change = || vec![Change::Deposited(amount)];
        akt_tests::support::eventually("the transfer is committed", async || {
            let transaction = node.transaction((from.emit(change()), to.emit(change())));
            transaction
                .idempotency_key(format!("{key} {amount}"))
                .await
                .is_ok()
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[cfg(unix)]
#[ignore = "needs PostgreSQL"]
async fn transfers_after_a_failover_that_lost_keys_can_be_read() {
    use akt::persistence::encryption::PostgresKeyStore;

    use crate::durable::postgres::connect;
    use crate::durable::postgres_server::Server;

    let primary = Server::start();
    let standby = primary.start_standby();
    let url = format!(
        "postgres://akt@127.0.0.1:{},127.0.0.1:{}/postgres",
        primary.port, standby.port
    );
    let encryption = Encryption::new(
        MasterKey::new([1; 32]),
        PostgresKeyStore::connect(&url).await.unwrap(),
    );
    let host = || {
        builder(&*url)
            .grain::<Account>()
            .encryption(encryption.clone())
    };
    let [node, other] = pair(host).await;
    node.grain::<Account>("0".into())
        .emit(vec![Change::Deposited(1)])
        .await
        .unwrap();
    standby
        .wait_for("SELECT count(*) = 1 FROM akt_events")
        .await;
    let client = connect(&standby.url()).await;
    for statement in [
        "ALTER SYSTEM SET primary_conninfo = ''",
        "SELECT pg_reload_conf()",
    ] {
        client.batch_execute(statement).await.unwrap();
    }
    primary
        .wait_for("SELECT count(*) = 0 FROM pg_stat_replication")
        .await;
    transfer(&node, 1).await;
    drop(primary);
    standby.shell("pg_ctl -s -D data promote");
    transfer(&node, 10).await;
    join_all([node.shutdown(), other.shutdown()]).await;

    let node = host().start().await.unwrap();
    for key in 10..22 {
        assert_eq!(
            node.grain::<Account>(key.to_string()).read().await,
            Ok((10, 1))
        );
    }
}

#[tokio::test]
async fn active_grain_cannot_write_once_the_key_store_alone_has_gone_back() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("keys.db");
    let encryption = Encryption::new(
        MasterKey::new([1; 32]),
        SqliteKeyStore::open(&path).await.unwrap(),
    );
    let store = MemoryStore::new();
    let [node, _other] = pair(|| {
        builder(store.clone())
            .grain::<Account>()
            .encryption(encryption.clone())
    })
    .await;
    let accounts: Vec<_> = (10..22)
        .map(|key| node.grain::<Account>(key.to_string()))
        .collect();
    let change = || vec![Change::Deposited(1)];
    for account in &accounts {
        account.emit(change()).await.unwrap();
    }
    let keys = rusqlite::Connection::open(path).unwrap();
    keys.execute("DELETE FROM akt_keys WHERE kind = 'Account'", [])
        .unwrap();
    let coordinator = node.grain::<Account>("0".into());
    for account in &accounts[1..] {
        node.transaction((coordinator.emit(change()), account.emit(change())))
            .await
            .unwrap_err();
    }
    // A node that has not heard from its peer lately checks the store first, and then the next activation replies.
    let first = kind(accounts[0].emit(change()).await);
    assert!(matches!(first, Superseded | Corrupt), "{first:?}");
    assert_eq!(kind(accounts[0].emit(change()).await), Corrupt);
    let count = "SELECT count(*) FROM akt_keys WHERE kind = 'Account'";
    let count: u32 = keys.query_row(count, [], |row| row.get(0)).unwrap();
    assert_eq!(count, 1, "only the coordinator has a new key");
}

#[tokio::test(start_paused = true)]
async fn older_key_store_is_reported_and_can_be_completed() {
    let warnings = Warnings::capture();
    let store = MemoryStore::new();
    let start = async |keys: &MemoryKeyStore| {
        let node = encrypted(&store, keys).grain::<List>().grain::<Account>();
        node.start().await.unwrap()
    };
    let keys = MemoryKeyStore::new();
    let backup = MemoryKeyStore::new();
    let node = start(&keys).await;
    copy_keys(&keys, &backup).await;
    node.grain::<List>("a".into()).push(1).await.unwrap();
    let account = node.grain::<Account>("a".into());
    account.emit(vec![Change::Deposited(1)]).await.unwrap();
    node.shutdown().await;

    let node = start(&backup).await;
    let list = node.grain::<List>("a".into());
    let account = node.grain::<Account>("a".into());
    assert_eq!(kind(list.items().await), Corrupt);
    assert_eq!(kind(account.read().await), Corrupt);
    let logged = warnings.take();
    assert!(
        logged.contains("restore a backup of the key store"),
        "{logged}"
    );
    let sender = node.grain::<List>("new".into());
    let refused = sender.forward(list.clone(), 2).await;
    assert_eq!(kind(refused), akt::persistence::StoreErrorKind::Config);

    copy_keys(&keys, &backup).await;
    tokio::time::sleep(secs(60)).await;
    assert_eq!(list.items().await, Ok(vec![1]));
    assert_eq!(account.read().await, Ok((1, 1)));
}

#[tokio::test(start_paused = true)]
async fn pending_send_outlasts_an_older_key_store() {
    // These sends are older than the encryption, and precede the encrypted one.
    for plaintext_sends in [0, 2, 4200] {
        let store = MemoryStore::new();
        let start = async |keys: &MemoryKeyStore, hosts_accounts: bool| {
            let mut node = encrypted(&store, keys).grain::<List>();
            if hosts_accounts {
                node = node.grain::<Account>();
            }
            node.start().await.unwrap()
        };
        let deposit = async |node: &Node, sender: &str| {
            let send = run(&list(node, sender), |_, ctx| {
                let account = ctx.grain::<Account>("a".into());
                ctx.send_durable(account.emit(vec![Change::Deposited(1)]));
            });
            send.await
        };
        // Without a host of accounts, the sends are all that the recipient has.
        let node = builder(store.clone()).grain::<List>();
        let node = node.start().await.unwrap();
        for _ in 0..plaintext_sends {
            deposit(&node, "plaintext").await.unwrap();
        }
        node.shutdown().await;

        let keys = MemoryKeyStore::new();
        let backup = MemoryKeyStore::new();
        let node = start(&keys, false).await;
        copy_keys(&keys, &backup).await;
        deposit(&node, "first").await.unwrap();
        node.shutdown().await;

        let node = start(&backup, false).await;
        let refused = deposit(&node, "second").await;
        assert_eq!(kind(refused), akt::persistence::StoreErrorKind::Config);
        node.shutdown().await;
        let node = start(&backup, true).await;
        let account = node.grain::<Account>("a".into());
        assert_eq!(kind(account.read().await), Corrupt);
        pass(600).await;

        copy_keys(&keys, &backup).await;
        pass(600).await;
        let (balance, _) = account.read().await.unwrap();
        assert_eq!(balance, plaintext_sends + 1);
    }
}

/// All grains of a kind list their failed calls in one entity of akt's own.
#[tokio::test(start_paused = true)]
async fn lost_key_of_an_internal_entity_blocks_no_grain() {
    let store = MemoryStore::new();
    let start = async |keys: &MemoryKeyStore| {
        let node = encrypted(&store, keys).grain::<List>();
        node.start().await.unwrap()
    };
    // Returns the number of failed calls so far.
    let fail_a_call = async |node: &Node| {
        let send = run(&list(node, "a"), |_, ctx| {
            let this = ctx.this();
            ctx.send_durable_ignoring_refusal(this.push_and_err(2));
        });
        send.await.unwrap();
        pass(60).await;
        let failed = node.grains().failed_calls::<List>(UNIX_EPOCH, 9);
        failed.await.unwrap().len()
    };
    let keys = MemoryKeyStore::new();
    let backup = MemoryKeyStore::new();
    let node = start(&keys).await;
    list(&node, "a").push(1).await.unwrap();
    copy_keys(&keys, &backup).await;
    assert_eq!(fail_a_call(&node).await, 1);
    node.shutdown().await;

    let node = start(&backup).await;
    assert_eq!(fail_a_call(&node).await, 2);
}
