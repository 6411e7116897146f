//! Encryption at rest, key rotation and erasure.

use std::path::Path;
use std::sync::Arc;

use akt::persistence::encryption::{SqliteKeyStore, StoredKey};
use akt::persistence::store::{LogSync, Write, WriteOutcome};
use akt::persistence::{SqliteStore, StoreErrorKind::*};
use akt::projection::{Feed, OnError, Projection};
use rusqlite::Connection;

use crate::saga::fixtures::*;

#[derive(Default)]
struct Vault {
    store: MemoryStore,
    keys: MemoryKeyStore,
}

impl Vault {
    fn under(&self, byte: u8) -> Encryption {
        Encryption::new(master(byte), self.keys.clone())
    }

    async fn start(&self, encryption: Encryption) -> Result<Node, String> {
        // Several tests run nodes side by side, which share only the stores.
        let builder = builder(self.store.clone()).exclusive_store(false);
        let builder = builder.encryption(encryption);
        builder.start().await.map_err(|error| error.to_string())
    }

    async fn node(&self) -> Node {
        self.start(self.under(1)).await.unwrap()
    }

    async fn key(&self, key: u64) -> StoredKey {
        self.keys.load(vec![account(key)]).await.unwrap().remove(0)
    }
}

async fn note(node: &Node, key: u64, text: &str) {
    node.grain::<Account>(key).note(text.into()).await.unwrap();
}

fn files_contain(folder: &Path, bytes: &[u8]) -> bool {
    std::fs::read_dir(folder).unwrap().any(|file| {
        let content = std::fs::read(file.unwrap().path()).unwrap();
        content.windows(bytes.len()).any(|window| window == bytes)
    })
}

async fn open(folder: &Path) -> (SqliteStore, SqliteKeyStore) {
    let store = SqliteStore::open(folder.join("data.db")).await.unwrap();
    let keys = SqliteKeyStore::open(folder.join("keys.db")).await.unwrap();
    (store, keys)
}

async fn node_in(folder: &Path) -> Node {
    let (store, keys) = open(folder).await;
    let builder = builder(store).encryption(Encryption::new(master(1), keys));
    builder.start().await.unwrap()
}

#[tokio::test]
async fn no_value_reaches_the_files() {
    for is_encrypted in [false, true] {
        let folder = tempfile::tempdir().unwrap();
        let (store, keys) = open(folder.path()).await;
        let mut builder = builder(store);
        if is_encrypted {
            builder = builder.encryption(Encryption::new(master(1), keys));
        }
        let node = builder.start().await.unwrap();
        let account = node.grain::<Account>(1);
        for text in ["in an event", "in a snapshot", "in a reply"] {
            let call = account
                .note(text.into())
                .idempotency_key("k".repeat(text.len()));
            assert_eq!(call.await.unwrap(), text);
        }
        account.note_later("in a reminder".into()).await.unwrap();
        account.note_at(2, "in a send".into()).await.unwrap();
        assert_eq!(files_contain(folder.path(), b"in a"), !is_encrypted);
    }
}

#[tokio::test(start_paused = true)]
async fn every_kind_of_value_is_read_back() {
    let vault = Vault::default();
    let node = vault.node().await;
    let account = node.grain::<Account>(1);
    for text in ["a", "b", "c", "d"] {
        account
            .note(text.into())
            .idempotency_key(text)
            .await
            .unwrap();
    }
    account.note_later("reminder".into()).await.unwrap();
    account.note_at(2, "send".into()).await.unwrap();
    node.shutdown().await;
    let node = vault.node().await;
    let account = node.grain::<Account>(1);
    let repeated = account.note("d".into()).idempotency_key("d");
    assert_eq!(repeated.await.unwrap(), "d");
    pass(3700).await;
    assert_eq!(notes(&node, 1).await, ["a", "b", "c", "d", "reminder"]);
    assert_eq!(notes(&node, 2).await, ["send"]);
}

#[tokio::test(start_paused = true)]
async fn wrong_keys_are_an_error_and_overwrite_nothing() {
    let vault = Vault::default();
    note(&vault.node().await, 1, "a").await;
    let commits = vault.store.commits();
    let key = vault.key(1).await;
    let error = vault.start(vault.under(2)).await.unwrap_err();
    assert!(error.contains("wrong master key"), "{error}");
    let empty = Encryption::new(master(1), MemoryKeyStore::new());
    let error = vault.start(empty).await.unwrap_err();
    assert!(
        error.contains("these keys do not belong to this store"),
        "{error}"
    );
    let error = builder(vault.store.clone()).start().await.unwrap_err();
    assert!(error.to_string().contains("is encrypted"), "{error}");
    assert_eq!((vault.store.commits(), vault.key(1).await), (commits, key));
    assert_eq!(notes(&vault.node().await, 1).await, ["a"]);
}

#[test]
fn master_key_is_parsed_and_never_printed() {
    let hex = "0f".repeat(32);
    let key = MasterKey::from_hex(&format!(" {}\n", hex.to_uppercase())).unwrap();
    assert_eq!(format!("{key:?}"), format!("{:?}", master(15)));
    assert!(!format!("{key:?}").contains("0f0f"));
    for text in ["", &hex[1..], &format!("+{}", &hex[1..]), &"é".repeat(32)] {
        let error = MasterKey::from_hex(text).unwrap_err();
        assert!(error.kind() == Config && !error.to_string().contains("0f0f"));
    }
}

#[tokio::test]
async fn modified_or_moved_value_fails_only_its_entity() {
    let folder = tempfile::tempdir().unwrap();
    let node = node_in(folder.path()).await;
    for key in [1, 1, 2, 3, 4] {
        note(&node, key, "a").await;
    }
    node.shutdown().await;
    let db = Connection::open(folder.path().join("data.db")).unwrap();
    let first = "(SELECT data FROM akt_events WHERE key = x'0000000000000001' AND number = 1)";
    for (key, data) in [(1, first), (2, first), (3, "substr(data, 1, 9)")] {
        let update = format!("UPDATE akt_events SET data = {data} WHERE key = x'{key:016x}'");
        assert!(db.execute(&update, []).unwrap() > 0);
    }
    let node = node_in(folder.path()).await;
    let read = |key| node.grain::<Account>(key).notes().into_future();
    let mut results = join_all([1, 2, 3, 4].map(read)).await;
    assert_eq!(results.pop(), Some(Ok(vec!["a".to_owned()])));
    for result in results {
        assert_store_error(result, Corrupt, "decryption failed: it was modified");
    }
}

#[tokio::test(start_paused = true)]
async fn existing_store_can_be_encrypted() {
    let vault = Vault::default();
    let plain = builder(vault.store.clone()).start().await.unwrap();
    for key in [1, 2] {
        note(&plain, key, "old").await;
        plain
            .grain::<Account>(key)
            .note_later("due".into())
            .await
            .unwrap();
    }
    assert_store_error(
        plain.erase::<Account>(1).await,
        Config,
        "requires `encryption`",
    );
    plain.shutdown().await;
    let node = vault.node().await;
    note(&node, 1, "new").await;
    node.erase::<Account>(2).await.unwrap();
    pass(3700).await;
    assert_eq!(notes(&vault.node().await, 1).await, ["old", "new", "due"]);
    assert!(notes(&node, 2).await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn rotation_replaces_the_master_key_while_a_node_runs() {
    let vault = Vault::default();
    let outdated = vault.node().await;
    note(&outdated, 1, "a").await;
    let both = vault.under(2).also_accept(master(1));
    let node = vault.start(both.clone()).await.unwrap();
    note(&node, 2, "b").await;
    let sent = outdated.grain::<Account>(1).note_at(2, "lost".into()).await;
    assert_store_error(sent, Config, "cannot read the key");
    let read = outdated.grain::<Account>(2).notes().await;
    assert_store_error(read, Corrupt, "wrong master key");
    assert_eq!(vault.under(2).rotate().await.unwrap_err().kind(), Config);

    note(&node, 1, "c").await;
    let commits = vault.store.commits();
    assert_eq!((both.rotate().await, both.rotate().await), (Ok(4), Ok(0)));
    assert_eq!(vault.store.commits(), commits);
    note(&node, 1, "d").await;
    assert!(vault.start(vault.under(1)).await.is_err());
    let node = vault.start(vault.under(2)).await.unwrap();
    assert_eq!(notes(&node, 1).await, ["a", "c", "d"]);
    assert_eq!(notes(&node, 2).await, ["b"]);
}

#[tokio::test(start_paused = true)]
async fn erasure_deletes_everything_and_the_grain_starts_again() {
    let vault = Vault::default();
    let node = vault.node().await;
    let erased = node.grain::<Account>(1);
    note(&node, 2, "kept").await;
    for round in 0..2 {
        for text in ["a", "b", "c", "d"] {
            erased
                .note(text.into())
                .idempotency_key(text)
                .await
                .unwrap();
        }
        erased.note_later("reminder".into()).await.unwrap();
        node.erase::<Account>(1).await.unwrap();
        assert!(notes(&node, 1).await.is_empty(), "round {round}");
        assert_eq!(vault.store.events(&account(1), 0, 9).await, Ok(Vec::new()));
        assert_eq!(
            vault.store.due(&account(1), 1 << 60, 9).await,
            Ok(Vec::new())
        );
    }
    assert_eq!(
        erased
            .note("new".into())
            .idempotency_key("d")
            .await
            .unwrap(),
        "new"
    );
    node.grain::<Account>(2)
        .note_at(1, "sent".into())
        .await
        .unwrap();
    pass(3700).await;
    let node = vault.node().await;
    assert_eq!(notes(&node, 1).await, ["new", "sent"]);
    assert_eq!(notes(&node, 2).await, ["kept"]);
}

#[tokio::test(start_paused = true)]
async fn writes_in_flight_do_not_survive_erasure() {
    for is_send in [false, true] {
        let vault = Vault::default();
        let node = vault.node().await;
        // A second node would make each call check the store before it writes.
        let store = Arc::new(vault.store.clone());
        let eraser = vault.under(1).wrap(store).await.unwrap();
        note(&node, 1, "a").await;
        note(&node, 2, "sender").await;
        vault.store.inject(Fault::Stalled);
        let write = async {
            if is_send {
                let sender = node.grain::<Account>(2);
                sender.note_at(1, "c".into()).await.unwrap();
            } else {
                let own = node.grain::<Account>(1).note("b".into()).await;
                assert_store_error(own, Superseded, "");
            }
        };
        let erase = async {
            pass(1).await;
            eraser.erase(&account(1)).await.unwrap();
        };
        let heal = async {
            pass(2).await;
            vault.store.heal();
        };
        tokio::join!(write, erase, heal);
        pass(60).await;
        assert!(notes(&vault.node().await, 1).await.is_empty(), "{is_send}");
        let due = vault.store.due(&account(1), 1 << 60, 9).await;
        assert_eq!(due, Ok(Vec::new()));
    }
}

#[tokio::test(start_paused = true)]
async fn interrupted_erasure_is_finished_by_the_next_activation() {
    let vault = Vault::default();
    let connect = async || {
        vault
            .under(1)
            .wrap(Arc::new(vault.store.clone()))
            .await
            .unwrap()
    };
    let node = vault.node().await;
    let store = connect().await;
    let without_cache = connect().await;
    note(&node, 1, "a").await;
    let old = store
        .activate(vec![account(1)], LogSync::Awaited)
        .await
        .unwrap();
    let old_key = vault.key(1).await;
    vault.store.inject(Fault::Down);
    assert!(store.erase(&account(1)).await.is_err());
    vault.store.heal();

    // Neither an old activation nor a concurrent rotation can bring the data back.
    let write = Write::new(account(1), old[0].epoch, old[0].sequence);
    assert_eq!(
        without_cache.commit(vec![write]).await,
        Ok(vec![WriteOutcome::Conflict])
    );
    let revision = old_key.revision + 1;
    vault
        .keys
        .save(vec![StoredKey {
            revision,
            ..old_key
        }])
        .await
        .unwrap();
    let events = store.events(&account(1), 0, 9).await.unwrap();
    assert!(events.len() == 1 && events[0].data.is_empty());
    assert!(notes(&vault.node().await, 1).await.is_empty());
    assert_eq!(vault.store.events(&account(1), 0, 9).await, Ok(Vec::new()));
}

#[tokio::test]
async fn erasure_reaches_backups_and_leaves_no_copy_of_the_key() {
    let folder = tempfile::tempdir().unwrap();
    let backups = tempfile::tempdir().unwrap();
    let node = node_in(folder.path()).await;
    let (_, keys) = open(folder.path()).await;
    for key in [1, 1, 1, 1, 2] {
        note(&node, key, "a").await;
    }
    let backup = backups.path().join("data.db");
    let db = Connection::open(folder.path().join("data.db")).unwrap();
    db.execute("VACUUM INTO ?", [backup.to_str()]).unwrap();
    let key = keys.load(vec![account(1)]).await.unwrap().remove(0).wrapped;
    assert!(files_contain(folder.path(), &key));
    node.erase::<Account>(1).await.unwrap();
    assert!(!files_contain(folder.path(), &key[13..]));

    let restored = builder(SqliteStore::open(backup).await.unwrap());
    let restored = restored.encryption(Encryption::new(master(1), keys));
    let restored = restored.start().await.unwrap();
    assert!(notes(&restored, 1).await.is_empty());
    assert_eq!(notes(&restored, 2).await, ["a"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn erasure_ends_activations_on_other_nodes() {
    let vault = Vault::default();
    let member = |seed: Option<&Node>| {
        builder(vault.store.clone())
            .listen("127.0.0.1:0")
            .seeds(seed.map(|seed| seed.cluster().local_node().addr))
            .identity(Identity::development("saga tests").unwrap())
    };
    let first = member(None)
        .encryption(vault.under(1))
        .start()
        .await
        .unwrap();
    let second = member(Some(&first)).encryption(vault.under(1));
    let second = second.start().await.unwrap();
    for key in 0..30 {
        note(&first, key, "a").await;
        first.erase::<Account>(key).await.unwrap();
        assert!(notes(&second, key).await.is_empty());
    }
    assert!(second.grains().count() > 0);
}

#[tokio::test(start_paused = true)]
async fn projection_waits_for_a_missing_master_key_instead_of_skipping() {
    let vault = Vault::default();
    let log = Log::default();
    let start = async |encryption| {
        let log = log.clone();
        let projection = Projection::new("p", Feed::events::<Account>(), move |event, _| {
            log.add(event.key.to_string());
            async { Ok(()) }
        });
        let builder = builder(vault.store.clone()).encryption(encryption);
        let projection = projection.on_error(OnError::Skip { retries: 0 });
        builder.projection(projection).start().await.unwrap()
    };
    vault.node().await.shutdown().await;
    let both = || vault.under(2).also_accept(master(1));
    let node = vault.start(both()).await.unwrap();
    note(&node, 7, "secret").await;
    node.shutdown().await;

    let node = start(vault.under(1)).await;
    pass(30).await;
    assert_eq!(node.projection("p").status().await.unwrap().lag, 1);
    node.shutdown().await;

    let _node = start(both()).await;
    pass(30).await;
    assert_eq!(log.all(), ["7"]);
}
