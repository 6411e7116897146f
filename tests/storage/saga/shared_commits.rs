//! Calls that are committed together with the saga's progress.

use akt::persistence::store::{EntityId, IndexedStore};
use akt::wire::KeyBytes;

use crate::saga::commits::{COMMIT, sequential_commits};
use crate::saga::fixtures::*;

const DEPOSITS: Code = |ctx| {
    Box::pin(async move {
        let mut total = 0;
        for key in 1..=3 {
            total += ctx.call(ctx.grain::<Account>(key).deposit(1)).await?;
        }
        Ok(total)
    })
};

async fn open_accounts(node: &Node) {
    for key in 1..=3 {
        node.grain::<Account>(key).deposit(10).await.unwrap();
    }
}

/// Starts the deposits with slow commits, and returns while the call at `index` is being committed.
async fn during_call(world: &World, index: u32) -> Node {
    let node = world.node(0, DEPOSITS).await;
    open_accounts(&node).await;
    world.store.inject(Fault::SlowCommits(COMMIT));
    let saga = node.saga::<Script>("a");
    saga.start(Script).await.unwrap();
    let delay = COMMIT * index + COMMIT / 2;
    assert!(tokio::time::timeout(delay, saga.result()).await.is_err());
    node
}

async fn assert_deposited_once(node: &Node) {
    assert_eq!(soon(node.saga::<Script>("a").result()).await, Ok(33));
    pass(20).await;
    for key in 1..=3 {
        assert_eq!(balance(node, key).await, 11);
    }
}

#[tokio::test(start_paused = true)]
async fn each_call_takes_one_commit() {
    for is_encrypted in [false, true] {
        let store = MemoryStore::new();
        let mut builder = scripted(store.clone(), 0, DEPOSITS);
        if is_encrypted {
            builder = builder.encryption(Encryption::new(master(1), MemoryKeyStore::default()));
        }
        let node = builder.start().await.unwrap();
        open_accounts(&node).await;
        let commits = sequential_commits(&store, &node).await;
        assert!((4..=5).contains(&commits), "{commits}");
        assert_deposited_once(&node).await;
    }
}

#[tokio::test(start_paused = true)]
async fn calls_take_effect_once_whichever_commit_fails() {
    for fault in [Fault::LostAck, Fault::Full, Fault::Down] {
        for index in 0..3 {
            let world = World::default();
            let node = during_call(&world, index).await;
            world.store.inject(fault);
            pass(2).await;
            world.store.heal();
            assert_deposited_once(&node).await;
            node.shutdown().await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn response_of_a_superseded_grain_is_not_recorded() {
    let world = World::default();
    let node = during_call(&world, 0).await;
    world.store.load(vec![account(1)]).await.unwrap();
    pass(1).await;
    assert_eq!(balance(&node, 2).await, 10);
    assert_deposited_once(&node).await;
}

#[tokio::test(start_paused = true)]
async fn superseded_saga_does_not_fail_the_grain() {
    let world = World::default();
    let node = during_call(&world, 0).await;
    let key = KeyBytes::of(&"a".to_owned()).unwrap();
    let saga = EntityId::new("Script", key.as_slice().to_vec());
    world.store.load(vec![saga]).await.unwrap();
    assert_eq!(balance(&node, 1).await, 11);
    assert_deposited_once(&node).await;
}

#[tokio::test(start_paused = true)]
async fn response_does_not_overtake_a_signal_of_its_handler() {
    let code: Code = |ctx| {
        Box::pin(async move {
            ctx.call(ctx.grain::<Account>(1).approve("a".into())).await;
            Ok(0)
        })
    };
    let world = World::default();
    let node = world.node(0, code).await;
    open_accounts(&node).await;
    let saga = node.saga::<Script>("a");
    saga.start(Script).await.unwrap();
    assert_eq!(soon(saga.result()).await, Ok(0));
    assert_eq!(saga.history().await.unwrap().unread_signals().len(), 1);
}
