//! Reports of datacenters that disagree on a grain's home, and of homes that have changed.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use akt::admin::Admin;
use akt::grain::GrainKind;
use akt::persistence::store::StoreFuture;
use akt::persistence::{MemoryStore, StoreError, StoreErrorKind};
use akt::prelude::*;
use akt_tests::support::Warnings;
use akt_tests::wrapper::{Hooks, Wrapper};

use crate::admin::http::send;
use crate::datacenter::fixtures::*;

const REPORT: &str = "disagree on a grain's home";

async fn needs_attention(admin: &Admin) -> bool {
    let addr = admin.local_addr().unwrap();
    let bearer = format!("Authorization: Bearer {}", admin.token());
    let get = move || send(addr, "GET /api/v1/tables/attention", &[bearer.as_str()], "").unwrap();
    let response = tokio::task::spawn_blocking(get).await.unwrap();
    assert_eq!(response.status, 200);
    response.body.contains(REPORT)
}

#[tokio::test]
async fn disagreement_needs_attention_until_it_is_fixed() {
    static IS_FIXED: AtomicBool = AtomicBool::new(false);
    let plane = plane();
    let kind = GrainKind::<Account>::default().home(|key| {
        if IS_FIXED.load(Ordering::Relaxed) {
            home(key)
        } else {
            "us"
        }
    });
    let admin = Admin::builder()
        .listen("127.0.0.1:0")
        .token("a-token-for-the-tests");
    let us = bare(config("us", &plane).trust(["eu"])).grain_kind(kind);
    let (eu, us) = pair(builder("eu", &plane).admin(admin), us).await;
    assert_eq!(eu.grain::<Account>(2).add().await, Ok(at("eu", 1)));
    assert_eq!(us.grain::<Account>(2).add().await, Ok(at("us", 1)));
    let admin = eu.admin().unwrap();
    eventually("the report", async || needs_attention(admin).await).await;
    IS_FIXED.store(true, Ordering::Relaxed);
    eventually("its removal", async || !needs_attention(admin).await).await;
}

#[tokio::test]
async fn host_without_a_home_function_is_logged() {
    let warnings = Warnings::capture();
    let plane = plane();
    let us = bare(config("us", &plane).trust(["eu"])).grain::<Account>();
    let (eu, _us) = pair(builder("eu", &plane), us).await;
    eu.grain::<Account>(2).add().await.unwrap();
    until("the warning", || warnings.take().contains(REPORT)).await;
}

#[grain(key = u64, name = "Wallet", durable)]
#[derive(Default)]
struct Wallet {
    balance: u64,
}

#[handlers]
impl Wallet {
    #[handler]
    pub fn add(&mut self) {
        self.balance += 1;
    }
}

#[tokio::test]
async fn changed_home_is_refused_unless_it_shares_the_store() {
    let warnings = Warnings::capture();
    let store = MemoryStore::new();
    let node = |local: &'static str, homes: [&'static str; 3]| {
        let kind = GrainKind::<Wallet>::default().home(move |key| homes[*key as usize]);
        let node = bare(config(local, &plane()).trust(["eu", "us"]));
        node.store(store.clone()).grain_kind(kind)
    };
    let _us = start(node("us", ["us"; 3])).await;
    let eu = start(node("eu", ["eu"; 3])).await;
    for key in 0..3 {
        eu.grain::<Wallet>(key).add().await.unwrap();
    }
    eu.shutdown().await;

    // The first grain stays, and the second moves to a datacenter that shares the store.
    start(node("eu", ["eu", "us", "eu"])).await.shutdown().await;

    let moved = || node("eu", ["eu", "us", "asia"]);
    for _ in 0..2 {
        let error = moved().start().await.unwrap_err().to_string();
        assert!(error.contains("whose home is now `asia`"), "{error}");
    }
    let accepting = start(moved().accept_schema("Wallet")).await;
    let is_logged = || warnings.take().contains(r#"homes={"asia"}"#);
    until("the warning", is_logged).await;
    accepting.shutdown().await;

    // A restart needs no setting, and neither does a rollback.
    start(moved()).await.shutdown().await;
    start(node("eu", ["eu"; 3])).await.shutdown().await;
}

#[tokio::test]
async fn changed_home_is_found_after_the_first_page() {
    // Keys are listed by their bytes, which puts this one last among the first 512.
    const MOVED: u64 = 511;
    let warnings = Warnings::capture();
    let store = MemoryStore::new();
    let node = |moved_to: &'static str| {
        let home = move |key: &u64| if *key == MOVED { moved_to } else { "eu" };
        let kind = GrainKind::<Wallet>::default().home(home);
        let node = bare(config("eu", &plane()).trust(["eu"]));
        node.store(store.clone()).grain_kind(kind)
    };
    let eu = start(node("eu")).await;
    for key in 0..=MOVED {
        eu.grain::<Wallet>(key).add().await.unwrap();
    }
    eu.shutdown().await;

    node("eu").check_schema().await.unwrap();
    let error = node("asia").check_schema().await.unwrap_err().to_string();
    assert!(error.contains("whose home is now `asia`"), "{error}");

    // A start may not read that far in time, so the running node reads all keys.
    let _eu = start(node("asia").accept_schema("Wallet")).await;
    let is_logged = || warnings.take().contains(r#"homes={"asia"}"#);
    until("the warning", is_logged).await;
}

#[grain(key = u64, name = "Wallet", durable(drop_fields("balance")))]
#[derive(Default)]
struct EmptyWallet {
    note: Option<String>,
}

#[handlers]
impl EmptyWallet {
    #[handler]
    pub fn note(&self) -> Option<String> {
        self.note.clone()
    }
}

#[tokio::test(start_paused = true)]
async fn dropped_field_is_erased_only_in_its_home() {
    let store = MemoryStore::new();
    let node = || bare(config("eu", &plane()).trust(["eu"])).store(store.clone());
    let first = start(node().grain::<Wallet>()).await;
    for key in 0..2 {
        first.grain::<Wallet>(key).add().await.unwrap();
    }
    first.shutdown().await;

    let kind = GrainKind::<EmptyWallet>::default().home(home);
    let second = start(node().grain_kind(kind).accept_schema("Wallet")).await;
    second
        .stored::<EmptyWallet>()
        .force_erase_dropped_fields()
        .await
        .unwrap();
    second.shutdown().await;

    // The first release cannot load a grain without its balance.
    let first = start(node().grain::<Wallet>()).await;
    first.grain::<Wallet>(0).add().await.unwrap_err();
    first.grain::<Wallet>(1).add().await.unwrap();
}

static HAS_RUNG: AtomicBool = AtomicBool::new(false);

#[grain(key = u64, name = "Alarm", durable)]
#[derive(Default)]
struct Alarm {
    rings: u64,
}

#[handlers]
impl Alarm {
    #[handler]
    pub fn set(&mut self, ctx: &mut Ctx<Self>) {
        ctx.reminder("ring")
            .once(Duration::from_secs(2), |alarm| alarm.ring());
    }

    #[handler]
    pub fn ring(&mut self) {
        self.rings += 1;
        HAS_RUNG.store(true, Ordering::Relaxed);
    }
}

/// Makes a node lose every race for due records.
struct NeverClaims;

impl Hooks for NeverClaims {
    fn before(&self, operation: &'static str, _: usize) -> StoreFuture<'_, ()> {
        Box::pin(async move {
            if operation == "claim" {
                return Err(StoreError::new(StoreErrorKind::Unavailable, "no claims"));
            }
            Ok(())
        })
    }
}

#[tokio::test]
async fn reminder_that_another_datacenter_claims_wakes_its_grain() {
    let store = MemoryStore::new();
    let node = |local, plane| {
        let kind = GrainKind::<Alarm>::default().home(|_| "us");
        bare(config(local, plane).trust(["eu", "us"])).grain_kind(kind)
    };
    let us_store = || Wrapper::new(Arc::new(store.clone()), NeverClaims);
    let first_plane = plane();
    let us = start(node("us", &first_plane).store(us_store())).await;
    us.grain::<Alarm>(1).set().await.unwrap();
    // The node that has set the reminder would wake the grain itself.
    us.shutdown().await;

    let plane = plane();
    let _nodes = pair(
        node("eu", &plane).store(store.clone()),
        node("us", &plane).store(us_store()),
    )
    .await;
    until("the reminder", || HAS_RUNG.load(Ordering::Relaxed)).await;
}
