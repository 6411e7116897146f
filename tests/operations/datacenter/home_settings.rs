//! While the datacenters' `home` functions or their settings differ, no grain starts empty in its new home.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use akt::Node;
use akt::datacenter::InMemory;
use akt::grain::GrainKind;
use akt::node::NodeBuilder;
use akt::persistence::store::EntityId;
use akt::persistence::{Fault, MemoryStore, StoreErrorKind};
use akt::prelude::*;
use akt::wire::KeyBytes;
use akt_tests::harness::Network;
use futures_util::future::join_all;

use crate::datacenter::fixtures::*;
use crate::datacenter::homes::{LargeStore, Wallet, with_wallets};

/// The settings are the first key whose home is `us`. So the change moves the keys in `MOVED` there.
const OLD: u64 = 10;
const NEW: u64 = 5;
const MOVED: std::ops::Range<u64> = NEW..OLD;

const CLAIMED: (StoreErrorKind, &str) = (StoreErrorKind::Unavailable, "a host in `eu` has another");
const STORED: (StoreErrorKind, &str) = (StoreErrorKind::Config, "its data is in `eu`");
const UNCONFIRMED: (StoreErrorKind, &str) = (StoreErrorKind::Unavailable, "`eu` cannot confirm");

/// The keys that a function in `eu` was applied to, in any test.
static SEEN_IN_EU: Mutex<BTreeSet<u64>> = Mutex::new(BTreeSet::new());

/// Returns a key that no test has used, and whose home is `us` under both settings.
fn unused_key() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(OLD);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

fn split(first_in_us: &u64, key: &u64) -> &'static str {
    if key < first_in_us { "eu" } else { "us" }
}

/// Each combination of the constants is another function, which declares no settings.
fn undeclared<const FIRST_IN_US: u64, const BUILD: u8>() -> GrainKind<Wallet> {
    GrainKind::<Wallet>::default().home(|key| split(&FIRST_IN_US, key))
}

struct World {
    plane: InMemory,
    eu: LargeStore,
    us: LargeStore,
}

impl World {
    fn new() -> Self {
        Self {
            plane: plane(),
            eu: LargeStore(MemoryStore::new()),
            us: LargeStore(MemoryStore::new()),
        }
    }

    fn eu(&self, settings: u64) -> NodeBuilder {
        let kind = GrainKind::<Wallet>::default().home_with(settings, |settings, key| {
            SEEN_IN_EU.lock().unwrap().insert(*key);
            split(settings, key)
        });
        with_wallets("eu", &self.plane, &self.eu.0, kind)
    }

    fn us(&self, settings: u64) -> NodeBuilder {
        self.us_with(GrainKind::<Wallet>::default().home_with(settings, split))
    }

    fn us_with(&self, kind: GrainKind<Wallet>) -> NodeBuilder {
        with_wallets("us", &self.plane, &self.us.0, kind)
    }

    /// Starts both datacenters with one undeclared function, and lets them compare that.
    async fn start_undeclared(&self) -> (Node, Node) {
        let eu = with_wallets("eu", &self.plane, &self.eu.0, undeclared::<OLD, 1>());
        let (eu, us) = pair(eu, self.us_with(undeclared::<OLD, 1>())).await;
        add(&eu, 5).await;
        add(&us, unused_key()).await;
        (eu, us)
    }

    /// Starts both datacenters with the old settings, and lets them compare those.
    async fn start(&self) -> (Node, Node) {
        let (eu, us) = pair(self.eu(OLD), self.us(OLD)).await;
        add(&eu, 0).await;
        assert!(!asks_eu_for_new_grain(&us).await);
        (eu, us)
    }
}

async fn add(node: &Node, key: u64) {
    within(node.grain::<Wallet>(key).add()).await.unwrap();
}

async fn asks_eu_for_new_grain(us: &Node) -> bool {
    let key = unused_key();
    add(us, key).await;
    SEEN_IN_EU.lock().unwrap().contains(&key)
}

async fn is_refused(node: &Node, key: u64, (kind, text): (StoreErrorKind, &str)) -> bool {
    match within(node.grain::<Wallet>(key).add()).await {
        Err(AskError::Store(error)) => error.kind() == kind && error.to_string().contains(text),
        other => panic!("the call to {key} was not refused: {other:?}"),
    }
}

async fn replace(old: Node, new: NodeBuilder) -> Node {
    let new = join(new, &old).await;
    old.shutdown().await;
    new
}

#[tokio::test]
async fn new_home_that_is_deployed_first_starts_no_grain_of_the_old_one() {
    let world = World::new();
    let (eu, us) = world.start().await;
    add(&eu, 5).await;
    let us = replace(us, world.us(NEW)).await;
    reaches(&us, "eu", 1).await;
    add(&eu, 6).await;

    let caller = join(bare(config("us", &world.plane).trust(["eu", "us"])), &us).await;
    for key in MOVED {
        assert!(is_refused(&us, key, CLAIMED).await);
        assert!(is_refused(&caller, key, CLAIMED).await);
    }
    let unmoved = unused_key();
    add(&us, unmoved).await;

    // A restart remembers that `eu` has not agreed.
    eu.shutdown().await;
    caller.shutdown().await;
    us.shutdown().await;
    let us = start(world.us(NEW)).await;
    assert!(is_refused(&us, 5, UNCONFIRMED).await);
    add(&us, unmoved).await;

    let us = replace(us, world.us(NEW).accept_schema("Wallet")).await;
    add(&us, 5).await;
}

#[tokio::test]
async fn grain_that_is_stored_during_the_deploy_does_not_start_in_its_new_home() {
    let world = World::new();
    let (old, us) = world.start().await;
    let us = replace(us, world.us(NEW)).await;
    let new = join(world.eu(NEW), &old).await;
    reaches(&us, "eu", 2).await;
    // Either host may be the one that is asked.
    for key in MOVED {
        assert!(is_refused(&us, key, CLAIMED).await);
    }

    world.eu.add_wallets([5]).await;
    old.shutdown().await;
    reaches(&us, "eu", 1).await;
    let caller = join(bare(config("eu", &world.plane).trust(["eu", "us"])), &new).await;
    reaches(&caller, "us", 1).await;
    assert!(is_refused(&us, 5, STORED).await);
    let result = within(caller.grain::<Wallet>(5).add()).await;
    assert!(matches!(result, Err(AskError::Store(_))), "{result:?}");
    add(&us, 6).await;

    for fault in [Fault::Down, Fault::Unreachable] {
        world.eu.0.inject(fault);
        assert!(is_refused(&us, 5, UNCONFIRMED).await);
        add(&us, 6).await;
    }
    world.eu.0.heal();
}

#[tokio::test]
async fn new_datacenter_starts_no_grain_of_one_whose_store_is_down() {
    let world = World::new();
    let eu = start(world.eu(OLD)).await;
    add(&eu, 5).await;
    world.eu.0.inject(Fault::Down);
    let us = start(world.us(NEW)).await;
    reaches(&us, "eu", 1).await;
    assert!(is_refused(&us, 5, CLAIMED).await);
    world.eu.0.heal();
}

#[tokio::test]
async fn starting_host_refuses_no_grain_that_has_not_moved() {
    let world = World::new();
    let (_eu, old) = world.start().await;
    let has_started = AtomicBool::new(false);
    let deploy = async {
        let new = join(world.us(NEW), &old).await;
        has_started.store(true, Ordering::Relaxed);
        new
    };
    let traffic = async {
        while !has_started.load(Ordering::Relaxed) {
            add(&old, unused_key()).await;
            tokio::task::yield_now().await;
        }
    };
    let (new, ()) = tokio::join!(deploy, traffic);
    add(&new, unused_key()).await;
}

#[tokio::test]
async fn lookups_end_after_the_deploy_and_begin_again_with_its_rollback() {
    let world = World::new();
    let (eu, us) = world.start().await;
    let us = replace(us, world.us(NEW)).await;
    reaches(&us, "eu", 1).await;
    assert!(asks_eu_for_new_grain(&us).await);

    let eu = replace(eu, world.eu(NEW)).await;
    reaches(&us, "eu", 1).await;
    eventually("the agreement", async || !asks_eu_for_new_grain(&us).await).await;
    eu.shutdown().await;
    add(&us, 5).await;

    let eu = start(world.eu(OLD)).await;
    reaches(&eu, "us", 1).await;
    let claimed = (StoreErrorKind::Unavailable, "a host in `us` has another");
    assert!(is_refused(&eu, 5, claimed).await);
}

#[tokio::test]
async fn canceled_deploy_restores_the_agreement() {
    let world = World::new();
    let (eu, us) = world.start().await;
    let record = EntityId::new("akt.schema", "akt.home us Wallet");
    let agreed = world.us.state(&record).await;
    let is_agreed = async || world.us.state(&record).await == agreed;
    let canceled = join(world.us(NEW), &us).await;
    eventually("the end of the agreement", async || !is_agreed().await).await;

    // The old host shows that it has noticed the new one by refusing the calls to a stranded grain.
    let key = KeyBytes::of(&0_u64).unwrap();
    let wallet = EntityId::new("Wallet", key.as_slice().to_vec());
    let state = world.eu.state(&wallet).await;
    world.us.overwrite(vec![wallet.clone()], Some(state)).await;
    let is_checking = async || us.grain::<Wallet>(0).add().await.is_err();
    eventually("the check of calls", is_checking).await;
    world.us.overwrite(vec![wallet], None).await;

    canceled.shutdown().await;
    eventually("the agreement", is_agreed).await;
    eu.shutdown().await;
    let us = replace(us, world.us(OLD)).await;
    add(&us, unused_key()).await;
}

#[tokio::test]
async fn deploy_with_the_same_settings_needs_no_other_datacenter() {
    let world = World::new();
    let (eu, us) = world.start().await;
    let rebuilt = GrainKind::<Wallet>::default()
        .home_with(OLD, |first, key| if key < first { "eu" } else { "us" });
    let us = replace(us, world.us_with(rebuilt)).await;
    reaches(&us, "eu", 1).await;
    assert!(!asks_eu_for_new_grain(&us).await);

    eu.shutdown().await;
    let us = replace(us, world.us(OLD)).await;
    add(&us, unused_key()).await;
}

#[tokio::test]
async fn changed_code_that_is_deployed_first_in_the_new_home_starts_no_grain_of_the_old_one() {
    let world = World::new();
    let (_eu, us) = world.start_undeclared().await;
    let us = replace(us, world.us_with(undeclared::<NEW, 1>())).await;
    reaches(&us, "eu", 1).await;
    for key in MOVED {
        assert!(is_refused(&us, key, CLAIMED).await);
    }

    // A lookup without a result does not end the objections that need no store.
    world.eu.0.inject(Fault::Down);
    add(&us, unused_key()).await;
    assert!(is_refused(&us, 5, CLAIMED).await);
    world.eu.0.heal();
}

#[tokio::test]
async fn unchanged_code_in_another_build_starts_new_grains_without_the_other_datacenter() {
    let world = World::new();
    let (eu, us) = world.start_undeclared().await;
    let us = replace(us, world.us_with(undeclared::<OLD, 2>())).await;
    reaches(&us, "eu", 1).await;
    add(&us, unused_key()).await;

    for fault in [Fault::Down, Fault::Unreachable] {
        world.eu.0.inject(fault);
        add(&us, unused_key()).await;
    }
    world.eu.0.heal();

    eu.shutdown().await;
    // If each of these waited for `eu`, they would take longer than `PATIENCE`.
    within(async {
        for _ in 0..25 {
            add(&us, unused_key()).await;
        }
    })
    .await;

    // The store remembers that `eu` declares no settings, which excuses it only if this side declares none either.
    let us = replace(us, world.us_with(undeclared::<OLD, 3>())).await;
    add(&us, unused_key()).await;
    let us = replace(us, world.us(OLD)).await;
    assert!(is_refused(&us, unused_key(), UNCONFIRMED).await);
}

/// Declares a release of a kind whose key has these variants, and whose home is always `us`.
macro_rules! owners {
    ($module:ident: $($variant:ident),*) => {
        mod $module {
            use super::*;

            #[derive(Debug, Clone, PartialEq, Eq, Hash, GrainKey)]
            pub enum Owner {
                $($variant(u64)),*
            }

            #[grain(key = Owner, name = "Purse", durable)]
            #[derive(Default)]
            pub struct Purse(u64);

            #[handlers]
            impl Purse {
                #[handler]
                pub fn add(&mut self) -> u64 {
                    self.0 += 1;
                    self.0
                }
            }

            pub fn kind() -> GrainKind<Purse> {
                GrainKind::<Purse>::default().home(|_| "us")
            }
        }
    };
}

owners!(users: User);
owners!(teams: User, Team);

#[tokio::test]
async fn key_that_the_other_datacenter_cannot_decode_is_not_claimed_there() {
    let world = World::new();
    let node = |local, store: &LargeStore| {
        bare(config(local, &world.plane).trust(["eu", "us"])).store(store.0.clone())
    };
    let eu = node("eu", &world.eu).grain_kind(users::kind());
    let (_eu, us) = pair(eu, node("us", &world.us).grain_kind(teams::kind())).await;
    for owner in [teams::Owner::User(1), teams::Owner::Team(1)] {
        assert_eq!(within(us.grain::<teams::Purse>(owner).add()).await, Ok(1));
    }
}

#[tokio::test]
async fn undeclared_function_needs_a_datacenter_that_has_declared_settings() {
    let world = World::new();
    let (eu, us) = world.start().await;
    let us = replace(us, world.us_with(undeclared::<OLD, 1>())).await;
    reaches(&us, "eu", 1).await;
    assert!(asks_eu_for_new_grain(&us).await);
    eu.shutdown().await;
    assert!(is_refused(&us, unused_key(), UNCONFIRMED).await);
}

#[tokio::test]
async fn datacenter_that_has_never_hosted_the_kind_is_not_needed() {
    let world = World::new();
    let eu = bare(config("eu", &world.plane).trust(["eu", "us"]));
    let (eu, us) = pair(eu, world.us(OLD)).await;
    add(&us, unused_key()).await;
    let us = replace(us, world.us(NEW)).await;
    add(&us, 5).await;
    eu.shutdown().await;
    add(&us, 6).await;
}

#[tokio::test]
async fn datacenter_that_begins_to_host_the_kind_is_compared_again() {
    let world = World::new();
    let eu = bare(config("eu", &world.plane).trust(["eu", "us"]));
    let (eu, us) = pair(eu, world.us(NEW)).await;
    assert!(!asks_eu_for_new_grain(&us).await);

    let _eu = replace(eu, world.eu(OLD)).await;
    eventually("it asks", async || asks_eu_for_new_grain(&us).await).await;
    assert!(is_refused(&us, 5, CLAIMED).await);
}

#[tokio::test]
async fn member_that_does_not_reply_leaves_time_for_another() {
    let world = World::new();
    let network = Network::default();
    let eu = |index| relayed(world.eu(OLD), &network, index);
    let (first, us) = pair(eu(0), relayed(world.us(NEW), &network, 2)).await;
    let _second = join(eu(1), &first).await;
    reaches(&us, "eu", 2).await;
    assert!(is_refused(&us, 5, CLAIMED).await);

    network.cut(0, 2);
    // Each lookup begins with the grain's owner, so some begin with the silent member.
    let keys: Vec<_> = (0..16).map(|_| unused_key()).collect();
    join_all(keys.iter().map(|key| add(&us, *key))).await;
}

/// `AKT_GOLDEN=write` creates the file if it is missing. Never replace that of a released format.
#[tokio::test]
async fn golden_file_with_an_agreement_loads() {
    let record = EntityId::new("akt.schema", "akt.home us Wallet");
    let path = "compat/home-settings-1.bin";
    let may_write = std::env::var("AKT_GOLDEN").is_ok_and(|value| value == "write");
    if may_write && !std::fs::exists(path).unwrap() {
        let world = World::new();
        let _nodes = world.start().await;
        std::fs::write(path, world.us.state(&record).await).unwrap();
    }

    let world = World::new();
    let golden = std::fs::read(path).unwrap();
    world.us.overwrite(vec![record], Some(golden.into())).await;
    let us = start(world.us(OLD)).await;
    add(&us, unused_key()).await;
    // Without the record, `eu` would be unknown.
    let us = replace(us, world.us(NEW)).await;
    assert!(is_refused(&us, 5, UNCONFIRMED).await);
}
