//! Two steps never share an idempotency key, and one step keeps its key.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::saga::fixtures::*;

const SAGAS: u64 = 200;

const DEPOSIT_IN_BOTH: Code = |ctx| {
    Box::pin(async move {
        let [one, other] = [1, 2].map(|key| ctx.grain::<Account>(key));
        let calls = (one.deposit(1), other.deposit(1));
        ctx.transaction(calls).await.unwrap();
        Ok(0)
    })
};

/// Logs the key of each attempt. The first one fails.
const LOG_KEYS: Code = |ctx| {
    Box::pin(async move {
        let log = log(ctx);
        let id = ctx.id().to_owned();
        ctx.step("charge", move |key| async move {
            let entry = format!("{id} {key}");
            log.add(&entry);
            match log.count(&entry) {
                1 => Err("the response was lost".into()),
                _ => Ok(()),
            }
        })
        .await;
        Ok(0)
    })
};

/// A later version of [`Script`].
#[message(name = "Script")]
struct Sha256Script;

impl Saga for Sha256Script {
    const NAME: &'static str = "Script";
    const BACKOFF: akt::base::backoff::Backoff = Script::BACKOFF;
    const SHA256_KEYS: bool = true;
    type Output = u64;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<u64, String> {
        Script.run(ctx).await
    }
}

async fn sha256_node(world: &World, seconds: u64) -> Node {
    let now = std::time::UNIX_EPOCH + secs(seconds);
    let log = world.log.clone();
    let builder = builder(world.store.clone()).saga::<Sha256Script>();
    let builder = builder.system(|system| {
        system
            .wall_clock_from(now)
            .extension(LOG_KEYS)
            .extension(log)
    });
    builder.start().await.unwrap()
}

/// With XXH3, the bit in which two start times differ could cancel that in which the IDs do.
#[tokio::test(start_paused = true)]
async fn sagas_with_similar_ids_and_start_times_each_run_their_transaction() {
    let node = World::default().node(0, DEPOSIT_IN_BOTH).await;
    let mut sagas = Vec::new();
    let mut ticks = tokio::time::interval(Duration::from_millis(16));
    for number in 0..SAGAS {
        ticks.tick().await;
        let saga = node.saga::<Script>(format!("t-{}-{}", number % 2, 100 + number / 2));
        assert_eq!(saga.start(Script).await, Ok(true));
        sagas.push(saga);
    }
    for saga in sagas {
        assert_eq!(saga.result().await, Ok(0));
    }
    assert_eq!(balance(&node, 1).await, SAGAS);
    assert_eq!(balance(&node, 2).await, SAGAS);
}

#[tokio::test(start_paused = true)]
async fn step_keeps_its_key_while_sha256_keys_are_turned_on_and_off() {
    let world = World::default();
    let (node, _) = world.run(LOG_KEYS).await;
    tokio::time::sleep(secs(1) / 2).await;
    node.shutdown().await;

    let node = sha256_node(&world, 10).await;
    assert_eq!(node.saga::<Sha256Script>("a").result().await, Ok(0));
    let saga = node.saga::<Sha256Script>("b");
    saga.start(Sha256Script).await.unwrap();
    tokio::time::sleep(secs(1) / 2).await;
    node.shutdown().await;

    let node = world.node(20, LOG_KEYS).await;
    pass(5).await;
    let status = node.saga::<Script>("b").status().await.unwrap();
    assert!(matches!(status, SagaStatus::Suspended(_)), "{status:?}");
    node.shutdown().await;

    let node = sha256_node(&world, 200).await;
    assert_eq!(node.saga::<Sha256Script>("b").result().await, Ok(0));
    let attempts = world.log.all();
    let keys = BTreeSet::from_iter(&attempts);
    assert_eq!([attempts.len(), keys.len()], [4, 2], "{attempts:?}");
}

/// A retry can run on a later release, so the key must never change.
#[tokio::test(start_paused = true)]
async fn sha256_key_is_a_hash_of_the_saga_and_the_step() {
    let world = World::default();
    let node = sha256_node(&world, 10).await;
    let saga = node.saga::<Sha256Script>("a");
    saga.start(Sha256Script).await.unwrap();
    assert_eq!(saga.result().await, Ok(0));
    assert_eq!(world.log.all(), ["a 492eedfe41213d2e1a931f7156636b3b"; 2]);
}
