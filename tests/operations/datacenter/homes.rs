//! Reports of datacenters that disagree on a grain's home, and of homes that have changed.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use akt::Node;
use akt::admin::Admin;
use akt::datacenter::InMemory;
use akt::grain::GrainKind;
use akt::node::NodeBuilder;
use akt::persistence::store::{EntityId, InspectableStore, LogSync, Snapshot, StoreFuture, Write};
use akt::persistence::{Fault, MemoryStore, Store, StoreError, StoreErrorKind};
use akt::prelude::*;
use akt::wire::KeyBytes;
use akt_tests::support::Warnings;
use akt_tests::wrapper::{Hooks, Wrapper};
use bytes::Bytes;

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
pub(super) struct Wallet {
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
        let kind = GrainKind::<Wallet>::default().home_with(homes, |it, key| it[*key as usize]);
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

/// The number of wallets in a [`LargeStore`]. They fill two pages.
const STORED: u64 = 512;

/// Keys are listed by their bytes, which puts this one after all others.
const LAST_KEY: u64 = 767;

/// Makes two pages of keys take longer than any time limit of a start.
struct SlowListing;

impl Hooks for SlowListing {
    fn before(&self, operation: &'static str, _: usize) -> StoreFuture<'_, ()> {
        Box::pin(async move {
            if operation == "list" {
                let never = std::future::pending::<()>();
                let _ = tokio::time::timeout(Duration::from_secs(3), never).await;
            }
            Ok(())
        })
    }
}

pub(super) struct LargeStore(pub(super) MemoryStore);

impl LargeStore {
    async fn new() -> Self {
        let store = Self(MemoryStore::new());
        let node = bare(config("eu", &plane())).store(store.0.clone());
        let node = start(node.grain::<Wallet>()).await;
        node.grain::<Wallet>(0).add().await.unwrap();
        node.shutdown().await;
        store.add_wallets(1..STORED).await;
        store
    }

    fn node(&self, kind: GrainKind<Wallet>) -> NodeBuilder {
        let store = Wrapper::new(Arc::new(self.0.clone()), SlowListing);
        bare(config("eu", &plane())).store(store).grain_kind(kind)
    }

    /// Returns `false` if the start is refused because of a changed home.
    async fn starts(&self, kind: GrainKind<Wallet>) -> bool {
        match self.node(kind).start().await {
            Ok(node) => {
                node.shutdown().await;
                true
            }
            Err(error) => {
                let error = error.to_string();
                assert!(error.contains("whose home is now `asia`"), "{error}");
                false
            }
        }
    }

    /// Copies the first wallet, without a node.
    pub(super) async fn add_wallets(&self, keys: impl IntoIterator<Item = u64>) {
        let wallet = |key: u64| {
            let key = KeyBytes::of(&key).unwrap();
            EntityId::new("Wallet", key.as_slice().to_vec())
        };
        let state = self.state(&wallet(0)).await;
        self.overwrite(keys.into_iter().map(wallet).collect(), Some(state))
            .await;
    }

    pub(super) async fn state(&self, entity: &EntityId) -> Bytes {
        let row = self.0.read(entity).await.unwrap().unwrap();
        row.snapshot.state.unwrap()
    }

    pub(super) async fn overwrite(&self, entities: Vec<EntityId>, state: Option<Bytes>) {
        let rows = self.0.activate(entities.clone(), LogSync::Awaited).await;
        let mut writes = Vec::new();
        for (entity, row) in entities.into_iter().zip(rows.unwrap()) {
            let mut write = Write::new(entity, row.epoch, row.sequence);
            let state = state.clone();
            write.snapshot = Some(Snapshot { state, event: 0 });
            writes.push(write);
        }
        self.0.commit(writes).await.unwrap();
    }
}

fn split_at(first_in_asia: u64, key: u64) -> &'static str {
    if key < first_in_asia { "eu" } else { "asia" }
}

fn with_settings(first_in_asia: u64) -> GrainKind<Wallet> {
    GrainKind::<Wallet>::default().home_with(first_in_asia, |first, key| split_at(*first, *key))
}

#[tokio::test(start_paused = true)]
async fn function_of_a_durable_kind_cannot_capture_data() {
    let first = STORED;
    let node = || bare(config("eu", &plane())).store(MemoryStore::new());
    let durable = GrainKind::<Wallet>::default().home(move |key| split_at(first, *key));
    let error = node().grain_kind(durable).start().await.unwrap_err();
    assert!(error.to_string().contains("to `home_with`"), "{error}");

    let in_memory = GrainKind::<Account>::default().home(move |key| split_at(first, *key));
    start(node().grain_kind(in_memory)).await.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn changed_home_is_refused_however_long_the_keys_take_to_read() {
    let warnings = Warnings::capture();
    let store = LargeStore::new().await;
    assert!(store.starts(with_settings(STORED)).await);
    let moved = || with_settings(STORED - 1);
    // A refused start must leave nothing that lets the next one pass.
    assert!(!store.starts(moved()).await);
    assert!(!store.starts(moved()).await);

    let unchanged = store.node(with_settings(STORED));
    unchanged.check_schema().await.unwrap();
    let error = store.node(moved()).check_schema().await.unwrap_err();
    assert!(error.to_string().contains("is now `asia`"), "{error}");

    let accepting = start(store.node(moved()).accept_schema("Wallet")).await;
    let is_logged = || warnings.take().contains(r#"homes={"asia"}"#);
    until("the warning", is_logged).await;
    accepting.shutdown().await;
    assert!(store.starts(moved()).await);
    // The acceptance covers the grains that had moved, and not their home.
    assert!(!store.starts(with_settings(STORED - 2)).await);
    assert!(store.starts(with_settings(STORED)).await);
}

pub(super) fn with_wallets(
    local: &'static str,
    plane: &InMemory,
    store: &MemoryStore,
    kind: GrainKind<Wallet>,
) -> NodeBuilder {
    let node = bare(config(local, plane).trust(["eu", "us"]));
    node.store(store.clone()).grain_kind(kind)
}

async fn assert_stranded(node: &Node, key: u64) {
    let result = within(node.grain::<Wallet>(key).add()).await;
    let Err(AskError::Store(error)) = result else {
        panic!("the call was not refused: {result:?}");
    };
    assert_eq!(error.kind(), StoreErrorKind::Config);
    assert!(error.to_string().contains("is now `us`"), "{error}");
}

#[tokio::test]
async fn grain_that_the_previous_build_stores_during_a_deploy_refuses_calls() {
    let plane = plane();
    let store = LargeStore(MemoryStore::new());
    let changed = || GrainKind::<Wallet>::default().home(home);
    let previous =
        GrainKind::<Wallet>::default().home(|key| if *key == 1 { "eu" } else { home(key) });
    let (old, _us) = pair(
        with_wallets("eu", &plane, &store.0, previous),
        with_wallets("us", &plane, &MemoryStore::new(), changed()),
    )
    .await;
    old.grain::<Wallet>(0).add().await.unwrap();
    let new = join(with_wallets("eu", &plane, &store.0, changed()), &old).await;
    reaches(&new, "us", 1).await;

    store.add_wallets([1]).await;
    assert_stranded(&new, 1).await;
    within(new.grain::<Wallet>(3).add()).await.unwrap();
    old.shutdown().await;
    assert_stranded(&new, 1).await;
    within(new.grain::<Wallet>(3).add()).await.unwrap();
}

#[tokio::test]
async fn call_to_a_foreign_home_outlasts_an_outage_of_the_local_store() {
    let plane = plane();
    let store = MemoryStore::new();
    let kind = || GrainKind::<Wallet>::default().home(home);
    let (first, _us) = pair(
        with_wallets("eu", &plane, &store, kind()),
        with_wallets("us", &plane, &MemoryStore::new(), kind()),
    )
    .await;
    // A node that starts beside another host checks its calls.
    let second = join(with_wallets("eu", &plane, &store, kind()), &first).await;
    reaches(&second, "us", 1).await;

    store.inject(Fault::Down);
    for _ in 0..2 {
        within(second.grain::<Wallet>(1).add()).await.unwrap();
    }
    store.heal();
}

/// While the flag is set, a read of keys takes almost as long as the check of a call waits for one.
struct SluggishListing(Arc<AtomicBool>);

impl Hooks for SluggishListing {
    fn before(&self, operation: &'static str, _: usize) -> StoreFuture<'_, ()> {
        Box::pin(async move {
            if operation == "list" && self.0.load(Ordering::Relaxed) {
                let never = std::future::pending::<()>();
                let _ = tokio::time::timeout(Duration::from_millis(1500), never).await;
            }
            Ok(())
        })
    }
}

#[tokio::test]
async fn burst_of_calls_to_a_foreign_home_does_not_wait_for_a_slow_local_store() {
    let plane = plane();
    let store = MemoryStore::new();
    let kind = || GrainKind::<Wallet>::default().home(home);
    let (first, _us) = pair(
        with_wallets("eu", &plane, &store, kind()),
        with_wallets("us", &plane, &MemoryStore::new(), kind()),
    )
    .await;
    let is_slow = Arc::new(AtomicBool::new(false));
    let slow = Wrapper::new(Arc::new(store), SluggishListing(Arc::clone(&is_slow)));
    let second = bare(config("eu", &plane).trust(["eu", "us"]));
    let second = join(second.store(slow).grain_kind(kind()), &first).await;
    reaches(&second, "us", 1).await;

    // At 64 keys for each read, checking all of these would take 70 seconds.
    is_slow.store(true, Ordering::Relaxed);
    for key in (1..6000).step_by(2) {
        second.grain::<Wallet>(key).add().tell().unwrap();
    }
    within(second.grain::<Wallet>(1).add()).await.unwrap();
    is_slow.store(false, Ordering::Relaxed);
}

#[tokio::test]
async fn grain_that_a_changed_static_moves_refuses_calls() {
    static HAS_MOVED: AtomicBool = AtomicBool::new(false);
    let kind = || {
        GrainKind::<Wallet>::default().home(|key| {
            if *key == LAST_KEY && HAS_MOVED.load(Ordering::Relaxed) {
                "us"
            } else {
                "eu"
            }
        })
    };
    let store = LargeStore::new().await;
    store.add_wallets([LAST_KEY]).await;
    let earlier = start(with_wallets("eu", &plane(), &store.0, kind())).await;
    earlier.shutdown().await;

    HAS_MOVED.store(true, Ordering::Relaxed);
    let plane = plane();
    let (eu, _us) = pair(
        with_wallets("eu", &plane, &store.0, kind()),
        with_wallets("us", &plane, &MemoryStore::new(), kind()),
    )
    .await;
    assert_stranded(&eu, LAST_KEY).await;
    eu.grain::<Wallet>(0).add().await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn only_the_function_that_has_started_last_skips_the_keys() {
    let settings = || with_settings(STORED);
    let plain = || GrainKind::<Wallet>::default().home(|key| split_at(STORED, *key));
    let other = GrainKind::<Wallet>::default().home(|key| split_at(LAST_KEY, *key));
    for (case, earlier, next, skips) in [
        ("a restart", vec![plain()], plain(), true),
        (
            "the same settings",
            vec![settings(), settings()],
            settings(),
            true,
        ),
        (
            "other settings",
            vec![settings()],
            with_settings(LAST_KEY),
            false,
        ),
        ("another function", vec![plain()], other, false),
        ("a rollback", vec![plain(), settings()], plain(), false),
        (
            "a release without homes",
            vec![plain(), GrainKind::default()],
            plain(),
            false,
        ),
    ] {
        let store = LargeStore::new().await;
        for kind in earlier {
            assert!(store.starts(kind).await, "{case}");
        }
        // Only a start that reads all keys finds this one.
        store.add_wallets([LAST_KEY]).await;
        assert_eq!(store.starts(next).await, skips, "{case}");
    }
}

#[tokio::test(start_paused = true)]
async fn accepted_kind_starts_before_its_keys_are_read() {
    let store = LargeStore::new().await;
    // At three seconds for each page, these take a minute to read.
    store.add_wallets(STORED..10 * STORED).await;
    let began = tokio::time::Instant::now();
    let node = store.node(with_settings(u64::MAX)).accept_schema("Wallet");
    let node = start(node).await;
    assert!(began.elapsed() < Duration::from_secs(45));
    node.shutdown().await;
}

/// `AKT_GOLDEN=write` creates the file if it is missing. Never replace that of a released format.
#[tokio::test(start_paused = true)]
async fn golden_file_with_a_checked_function_loads() {
    let store = LargeStore::new().await;
    let record = EntityId::new("akt.schema", "akt.kinds");
    let path = "compat/program-functions-1.bin";
    let may_write = std::env::var("AKT_GOLDEN").is_ok_and(|value| value == "write");
    if may_write && !std::fs::exists(path).unwrap() {
        assert!(store.starts(with_settings(STORED)).await);
        std::fs::write(path, store.state(&record).await).unwrap();
    }
    let golden = std::fs::read(path).unwrap();
    store.overwrite(vec![record], Some(golden.into())).await;
    // Without the record, this would start.
    assert!(!store.starts(with_settings(STORED - 1)).await);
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
