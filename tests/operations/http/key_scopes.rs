//! An idempotency key belongs to its caller, whichever way the call comes in.

use std::time::Duration;

use akt::actor::{AskError, Caller};
use akt::datacenter::{DatacenterConfig, InMemory};
use akt::http::as_service;
use akt::persistence::MemoryStore;
use akt::persistence::store::{EntityId, IndexedStore, LogSync, Store, Write};
use akt::prelude::*;
use akt::remote::Permissions;
use akt::wire::KeyBytes;
use akt::{Client, Node};
use akt_tests::nodes::PATIENCE;
use akt_tests::support::Wait;
use serde_json::json;

use crate::http::client::reply;
use crate::http::fixtures::{
    Account, AccountRef, Approval, PHRASE, Review, Server, api, authenticate, host, member, runtime,
};

fn account(node: &Node) -> AccountRef {
    node.grain::<Account>("a".into())
}

async fn deposit(account: &AccountRef, key: &str) -> Result<u64, AskError> {
    account.deposit(1).idempotency_key(key).await
}

async fn deposit_as(caller: Caller, account: &AccountRef, key: &str) -> Result<u64, AskError> {
    caller.scope(async { deposit(account, key).await }).await
}

async fn client(name: &str, contact: &Node) -> Client {
    let client = Client::builder("shop")
        .contacts([contact.cluster().local_node().addr])
        .identity(Identity::development_client(PHRASE, name).unwrap())
        .remote(|remote| remote.bind("127.0.0.1:0"));
    client.start().await.unwrap()
}

fn callers() -> [Caller; 5] {
    let tenant = |name| Caller::anonymous().with_claim("tenant", name);
    [
        Caller::new("ada"),
        Caller::new("bob"),
        Caller::anonymous(),
        tenant("a"),
        tenant("b"),
    ]
}

#[tokio::test]
async fn calls_and_transactions_of_each_caller_run_once() {
    let store = MemoryStore::new();
    // The second node reads the keys from the store.
    for _ in 0..2 {
        let node = host().store(store.clone()).start().await.unwrap();
        let account = account(&node);
        let other = node.grain::<Account>("b".into());
        let both = async || {
            let alone = deposit(&account, "k").await.unwrap();
            let calls = (account.deposit(0), other.deposit(1));
            (
                alone,
                node.transaction(calls)
                    .idempotency_key("k")
                    .await
                    .unwrap()
                    .1,
            )
        };
        assert_eq!(as_service(both()).await, (1, 1));
        for (number, caller) in (2..).zip(callers()) {
            assert_eq!(
                caller.clone().scope(both()).await,
                (number, number),
                "{caller:?}"
            );
            assert_eq!(caller.scope(both()).await, (number, number));
        }

        let renewed = Caller::new("ada").with_claim("expires", "later");
        assert_eq!(renewed.scope(both()).await, (2, 2));
        assert_eq!(both().await, (1, 1), "`main` has the service's keys");
        node.shutdown().await;
    }
}

#[tokio::test]
async fn signals_of_each_caller_have_their_own_keys() {
    let node = host().start().await.unwrap();
    let saga = node.saga::<Review>("1");
    let signal = async |is_granted| {
        let notes = Default::default();
        saga.signal(Approval { is_granted, notes })
            .idempotency_key("k")
            .await
    };
    Caller::new("ada").scope(signal(true)).await.unwrap();
    Caller::new("bob").scope(signal(false)).await.unwrap();
    let reused = Caller::new("ada").scope(signal(false)).await.unwrap_err();
    assert!(reused.to_string().contains("already handled"), "{reused}");
}

#[tokio::test]
async fn keys_of_a_client_belong_to_its_user_or_else_to_its_certificate() {
    let node = member(host(), None).remote(|remote| {
        remote.authorize(|peer| match peer.names() == ["gateway"] {
            true => Permissions::CALL | Permissions::DELEGATE,
            false => peer.default_permissions(),
        })
    });
    let node = node.start().await.unwrap();
    assert_eq!(deposit(&account(&node), "k").await, Ok(1));
    assert_eq!(
        deposit_as(Caller::new("ada"), &account(&node), "k").await,
        Ok(2)
    );
    for (name, balance) in [("web", 3), ("jobs", 4), ("web", 3), ("gateway", 5)] {
        let client = client(name, &node).await;
        let account = client.grain::<Account>("a".into());
        assert_eq!(deposit(&account, "k").await, Ok(balance), "{name}");
        if name == "gateway" {
            assert_eq!(deposit_as(Caller::new("ada"), &account, "k").await, Ok(2));
            assert_eq!(deposit_as(Caller::new("bob"), &account, "k").await, Ok(6));
        }
    }
}

#[tokio::test]
async fn another_datacenter_has_its_own_keys() {
    let plane = InMemory::new(Duration::from_secs(60));
    let start = async |name: &str, other: &str| {
        let config = DatacenterConfig::new(name, plane.clone())
            .trust([other])
            .refresh_interval(Duration::from_millis(100));
        member(host(), None)
            .datacenter(config)
            .start()
            .await
            .unwrap()
    };
    let eu = start("eu", "us").await;
    let us = start("us", "eu").await;
    let far = us
        .datacenters()
        .unwrap()
        .get("eu")
        .grain::<Account>("a".into());
    let connected = async {
        while far.balance().await.is_err() {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(PATIENCE, connected).await.unwrap();
    for _ in 0..2 {
        assert_eq!(as_service(deposit(&account(&eu), "k")).await, Ok(1));
        assert_eq!(as_service(deposit(&far, "k")).await, Ok(2));
    }
}

/// What a generated route derives from ada's key `abc`.
const ADAS_HTTP_KEY: &str = "akt.http/847a406522212c2f3f7e03c07bf5530d";

fn deposit_over_http(server: &Server, user: &str, key: &str) -> serde_json::Value {
    let headers = [
        format!("Authorization: Bearer {user}"),
        format!("Idempotency-Key: {key}"),
    ];
    let headers = headers.each_ref().map(String::as_str);
    reply(server.post_with("/Account/a/deposit", &headers, json!({ "amount": 1 })))
}

#[test]
fn derived_key_is_useless_to_another_caller() {
    let server = Server::single(|api| api.authorize(authenticate, |_| true));
    assert_eq!(deposit_over_http(&server, "ada", "abc"), "1");
    let account = server.system.grain::<Account>("a".into());
    for (user, balance) in [("bob", 2), ("ada", 1)] {
        let deposit = deposit_as(Caller::new(user), &account, ADAS_HTTP_KEY);
        assert_eq!(server.runtime.wait(deposit), Ok(balance));
    }
}

fn entity() -> EntityId {
    let key = KeyBytes::of(&"a".to_owned()).unwrap();
    EntityId::new("Account", key.as_slice().to_vec())
}

#[tokio::test]
async fn stored_text_never_changes_and_is_useless_to_the_service() {
    const STORED: &str = "akt.caller/59e8e92643ee0fdb6a7a481829e60112";
    let store = MemoryStore::new();
    let node = host().store(store.clone()).start().await.unwrap();
    assert_eq!(
        deposit_as(Caller::new("ada"), &account(&node), "k").await,
        Ok(1)
    );
    let refused = deposit(&account(&node), STORED).await.unwrap_err();
    assert!(refused.to_string().contains("another caller"), "{refused}");
    node.shutdown().await;

    let row = store
        .activate(vec![entity()], LogSync::Awaited)
        .await
        .unwrap()
        .remove(0);
    let is_stored = |name: &[u8]| name.ends_with(STORED.as_bytes());
    assert!(row.records.iter().any(|record| is_stored(&record.name)));
}

/// The records of a caller's key and of the service's, each with the note of its owner.
#[tokio::test(start_paused = true)]
async fn key_record_format_with_owners() {
    let store = MemoryStore::new();
    let node = host().system(|system| system.wall_clock_from(std::time::UNIX_EPOCH));
    let node = node.store(store.clone()).start().await.unwrap();
    let account = account(&node);
    deposit_as(Caller::new("ada"), &account, "k").await.unwrap();
    deposit(&account, "k").await.unwrap();

    let records = store.scan(&entity(), b"k", b"l", 9).await.unwrap();
    let parts = records.into_iter().flat_map(|it| [it.name, it.data]);
    let written: Vec<u8> = parts.flatten().collect();
    assert_eq!(written, include_bytes!("../../compat/owned-keys-1.bin"));
}

/// Returns a store with a deposit for each key, in records without an owner, as akt 0.1 wrote them.
async fn store_of_0_1(keys: &[&str]) -> MemoryStore {
    const NOTE: &[u8] = b"akt.of_caller";
    let store = MemoryStore::new();
    let node = host().store(store.clone()).start().await.unwrap();
    for key in keys {
        deposit(&account(&node), key).await.unwrap();
    }
    node.shutdown().await;

    let row = store
        .activate(vec![entity()], LogSync::Awaited)
        .await
        .unwrap()
        .remove(0);
    let mut write = Write::new(entity(), row.epoch, row.sequence);
    write.last_event = row.last_event;
    for mut record in row.records {
        let mut data = record.data.to_vec();
        if let Some(at) = data.windows(NOTE.len()).position(|bytes| bytes == NOTE) {
            data[at..at + NOTE.len()].copy_from_slice(b"akt.unrelated");
            record.data = data.into();
            write.put.push(record);
        }
    }
    assert_eq!(write.put.len(), keys.len());
    store.commit(vec![write]).await.unwrap();
    store
}

#[tokio::test]
async fn key_of_0_1_does_not_run_again_and_only_the_service_gets_its_reply() {
    let store = store_of_0_1(&["k"]).await;
    let node = host().store(store).start().await.unwrap();
    let account = account(&node);
    for caller in callers() {
        let repeat = deposit_as(caller, &account, "k").await;
        assert!(
            matches!(repeat, Err(AskError::ReplyNotSent(_))),
            "{repeat:?}"
        );
    }
    assert_eq!(deposit(&account, "k").await, Ok(1));
    assert_eq!(deposit_as(Caller::new("ada"), &account, "new").await, Ok(2));
}

#[test]
fn http_keys_of_0_1_still_match() {
    // akt 0.1.2 stored the anonymous key `"k1"` with its quotes.
    let keys = [ADAS_HTTP_KEY, "akt.http/66472d59fc442905d8d80917816a6afc"];
    let runtime = runtime();
    let store = runtime.wait(store_of_0_1(&keys));
    let node = runtime.wait(host().store(store).start()).unwrap();
    let router = api(node.system()).authorize(authenticate, |_| true);
    let server = Server::start(&runtime, node.system(), 0, router);
    assert_eq!(deposit_over_http(&server, "ada", "abc"), "1");
    assert_eq!(deposit_over_http(&server, "ada", "\"abc\""), "1");
    assert_eq!(deposit_over_http(&server, "bob", "abc"), "3");

    let public = Server::start(&runtime, node.system(), 0, api(node.system()).public());
    assert_eq!(deposit_over_http(&public, "nobody", "\"k1\""), "2");
}
