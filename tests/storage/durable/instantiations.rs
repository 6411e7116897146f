//! Generic kinds whose type arguments change: exact names, and the refusal of a start that would orphan data.

use std::marker::PhantomData;

use akt::grain::GrainKind;
use akt::node::{NodeBuilder, NodeError};

use crate::durable::cluster::identity;
use crate::durable::fixtures::*;

#[derive(Default)]
struct Smtp;

#[derive(Default)]
struct Queue;

macro_rules! wallet {
    ($name:ident, $attribute:meta) => {
        #[$attribute]
        #[derive(Default)]
        struct $name<M: Default> {
            balance: u64,
            #[cfg_attr(test, transient)]
            _mailer: PhantomData<M>,
        }

        #[handlers]
        impl<M: Default> $name<M> {
            #[handler]
            pub fn add(&mut self, amount: u64) -> u64 {
                self.balance += amount;
                self.balance
            }
        }
    };
}

wallet!(Wallet, grain(key = u64, name = "Wallet", durable));
wallet!(
    Exact,
    grain(key = u64, exact_name = "Wallet<Smtp>", durable)
);
wallet!(Till, actor(name = "Till", durable));
wallet!(ExactTill, actor(exact_name = "Till<Smtp>", durable));

/// `Wallet` after it has lost its parameter.
#[grain(key = u64, name = "Wallet", durable)]
#[derive(Default)]
struct Plain {
    balance: u64,
}

#[handlers]
impl Plain {}

/// Returns a store in which grain 1 of `Wallet<Smtp>` has a balance of 100.
async fn store_with_a_balance() -> MemoryStore {
    let store = MemoryStore::new();
    let node = builder(store.clone())
        .grain::<Wallet<Smtp>>()
        .start()
        .await
        .unwrap();
    assert_eq!(node.grain::<Wallet<Smtp>>(1).add(100).await, Ok(100));
    node.shutdown().await;
    store
}

fn assert_names_the_fix<T>(result: Result<T, NodeError>) {
    let Err(NodeError::Store(error)) = result else {
        panic!("expected a refusal");
    };
    assert_eq!(error.kind(), Config);
    let fix = r#"exact_name = "Wallet<Smtp>""#;
    assert!(error.to_string().contains(fix), "{error}");
}

async fn assert_starts(builder: NodeBuilder) {
    builder.start().await.unwrap().shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn swap_is_refused_until_its_fix_restores_the_balance() {
    let store = store_with_a_balance().await;
    let swapped = || builder(store.clone()).grain::<Wallet<Queue>>();
    assert_names_the_fix(swapped().check_schema().await);
    // A refused start must leave nothing that lets the next one pass.
    assert_names_the_fix(swapped().start().await);
    assert_names_the_fix(swapped().start().await);
    assert_names_the_fix(builder(store.clone()).grain::<Plain>().start().await);

    let fixed = builder(store.clone())
        .grain::<Exact<Queue>>()
        .start()
        .await
        .unwrap();
    assert_eq!(fixed.grain::<Exact<Queue>>(1).add(1).await, Ok(101));
    fixed.shutdown().await;

    let rolled_back = builder(store.clone())
        .grain::<Wallet<Smtp>>()
        .start()
        .await
        .unwrap();
    assert_eq!(rolled_back.grain::<Wallet<Smtp>>(1).add(0).await, Ok(101));
}

#[tokio::test(start_paused = true)]
async fn swap_without_stored_grains_starts() {
    let store = MemoryStore::new();
    let both = builder(store.clone())
        .grain::<Wallet<Smtp>>()
        .grain::<Wallet<Queue>>();
    assert_starts(both).await;

    let store = MemoryStore::new();
    assert_starts(builder(store.clone()).grain::<Wallet<Smtp>>()).await;
    assert_starts(builder(store.clone()).grain::<Wallet<Queue>>()).await;
}

#[tokio::test(start_paused = true)]
async fn new_instantiation_starts_beside_the_old_one() {
    let store = store_with_a_balance().await;
    let both = builder(store.clone())
        .grain::<Wallet<Smtp>>()
        .grain::<Wallet<Queue>>();
    let node = both.start().await.unwrap();
    assert_eq!(node.grain::<Wallet<Smtp>>(1).add(0).await, Ok(100));
    assert_eq!(node.grain::<Wallet<Queue>>(1).add(5).await, Ok(5));
    node.shutdown().await;

    // The old one can be retired later.
    assert_starts(builder(store.clone()).grain::<Wallet<Queue>>()).await;
}

#[tokio::test(start_paused = true)]
async fn old_instantiation_can_belong_to_another_role() {
    let store = store_with_a_balance().await;
    let old = GrainKind::<Wallet<Smtp>>::default().role("legacy");
    assert_starts(
        builder(store.clone())
            .grain_kind(old)
            .grain::<Wallet<Queue>>(),
    )
    .await;
}

#[tokio::test(start_paused = true)]
async fn kind_that_has_started_once_is_never_refused() {
    let store = store_with_a_balance().await;
    let swapped = || builder(store.clone()).grain::<Wallet<Queue>>();
    assert_starts(swapped().accept_schema("Wallet<Queue>")).await;
    assert_starts(swapped()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rolling_deploy_needs_the_exact_name() {
    let store = MemoryStore::new();
    let member = |seed: Option<&Node>| {
        let seeds = seed.map(|seed| seed.cluster().local_node().addr);
        let node = builder(store.clone()).listen("127.0.0.1:0");
        node.seeds(seeds).identity(identity())
    };
    let old = member(None).grain::<Wallet<Smtp>>().start().await.unwrap();
    for key in 0..20 {
        assert_eq!(old.grain::<Wallet<Smtp>>(key).add(100).await, Ok(100));
    }

    assert_names_the_fix(member(Some(&old)).grain::<Wallet<Queue>>().start().await);

    let new = member(Some(&old)).grain::<Exact<Queue>>();
    let new = new.start().await.unwrap();
    for key in 0..20 {
        assert_eq!(new.grain::<Exact<Queue>>(key).add(1).await, Ok(101));
        assert_eq!(old.grain::<Wallet<Smtp>>(key).add(1).await, Ok(102));
    }
    old.shutdown().await;
    for key in 0..20 {
        assert_eq!(new.grain::<Exact<Queue>>(key).add(0).await, Ok(102));
    }
}

#[tokio::test(start_paused = true)]
async fn swapped_actor_is_refused_only_at_a_path_with_data() {
    let store = MemoryStore::new();
    let old = builder(store.clone()).start().await.unwrap();
    let till = old.system().spawn(Till::<Smtp>::default()).name("first");
    assert_eq!(till.await.unwrap().add(100).await, Ok(100));
    old.shutdown().await;

    let new = builder(store.clone()).start().await.unwrap();
    let spawn = |name| new.system().spawn(Till::<Queue>::default()).name(name);
    assert_eq!(spawn("second").await.unwrap().add(1).await, Ok(1));
    let error = spawn("first").await.unwrap_err().to_string();
    assert!(error.contains(r#"exact_name = "Till<Smtp>""#), "{error}");
    new.shutdown().await;

    let fixed = builder(store.clone()).start().await.unwrap();
    let till = fixed
        .system()
        .spawn(ExactTill::<Queue>::default())
        .name("first");
    assert_eq!(till.await.unwrap().add(0).await, Ok(100));
}
