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

/// Declares a version of [`Script`] that sets these constants.
macro_rules! script_with {
    ($name:ident: $($constant:ident),*) => {
        #[message(name = "Script")]
        #[derive(Default)]
        struct $name;

        impl Saga for $name {
            const NAME: &'static str = "Script";
            const BACKOFF: akt::base::backoff::Backoff = Script::BACKOFF;
            $(const $constant: bool = true;)*
            type Output = u64;
            type Error = String;

            async fn run(self, ctx: &mut SagaCtx) -> Result<u64, String> {
                Script.run(ctx).await
            }
        }
    };
}

script_with!(PlainScript:);
script_with!(Sha256Script: SHA256_KEYS);
script_with!(Xxh3Script: XXH3_KEYS);
script_with!(StableSha256Script: STABLE_KEYS, SHA256_KEYS);
script_with!(StableXxh3Script: STABLE_KEYS, XXH3_KEYS);

/// The attempts of the saga `a` under [`LOG_KEYS`], if it starts at 10 s. A retry can run on a later
/// release, so these keys must never change.
const SHA256_ATTEMPT: &str = "a 492eedfe41213d2e1a931f7156636b3b";
const XXH3_ATTEMPT: &str = "a ace13db66665e2d737d3f2e6cd2ed0e4";

async fn host<S: Saga>(world: &World, seconds: u64, code: Code) -> Node {
    let now = std::time::UNIX_EPOCH + secs(seconds);
    let log = world.log.clone();
    let builder = builder(world.store.clone()).saga::<S>();
    let builder =
        builder.system(|system| system.wall_clock_from(now).extension(code).extension(log));
    builder.start().await.unwrap()
}

/// Runs the first attempt of a step on one host, and its retry on another.
async fn attempts_on_two_hosts<First, Second>() -> Vec<String>
where
    First: Saga + Default,
    Second: Saga<Output = u64, Error = String>,
{
    let world = World::default();
    let node = host::<First>(&world, 10, LOG_KEYS).await;
    node.saga("a").start(First::default()).await.unwrap();
    akt_tests::support::pass(secs(1) / 2).await;
    node.shutdown().await;
    assert_eq!(world.log.all().len(), 1);

    let node = host::<Second>(&world, 20, LOG_KEYS).await;
    assert_eq!(soon(node.saga::<Second>("a").result()).await, Ok(0));
    world.log.all()
}

/// Checks that a saga that starts as `S` has the `expected` key on every next host.
async fn assert_key_is_kept<S: Saga + Default>(expected: &str) {
    let attempts = [
        attempts_on_two_hosts::<S, PlainScript>().await,
        attempts_on_two_hosts::<S, Sha256Script>().await,
        attempts_on_two_hosts::<S, Xxh3Script>().await,
    ];
    assert_eq!(attempts, [[expected; 2]; 3]);
}

/// Returns the attempts of two runs of a saga that starts as `First`, and continues on a host of `Second`.
async fn attempts_of_two_runs<First: Saga + Default, Second: Saga>() -> Vec<String> {
    const LOOP: Code = |ctx| {
        Box::pin(async move {
            LOG_KEYS(ctx).await?;
            ctx.sleep(secs(100)).await;
            ctx.continue_as(PlainScript).await
        })
    };
    let world = World::default();
    let node = host::<First>(&world, 0, LOOP).await;
    node.saga("a").start(First::default()).await.unwrap();
    pass(10).await;
    node.shutdown().await;

    let node = host::<Second>(&world, 200, LOOP).await;
    pass(10).await;
    node.shutdown().await;
    assert_eq!(BTreeSet::from_iter(world.log.all()).len(), 2);
    world.log.all()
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
async fn saga_keeps_the_hash_with_which_it_started() {
    assert_key_is_kept::<PlainScript>(SHA256_ATTEMPT).await;
    assert_key_is_kept::<Sha256Script>(SHA256_ATTEMPT).await;
    assert_key_is_kept::<Xxh3Script>(XXH3_ATTEMPT).await;
}

/// After a restore, a run may begin again on a host with other constants.
#[tokio::test(start_paused = true)]
async fn stable_keys_of_later_runs_do_not_depend_on_their_host() {
    let xxh3 = attempts_of_two_runs::<StableXxh3Script, StableXxh3Script>().await;
    assert_eq!(
        attempts_of_two_runs::<StableXxh3Script, PlainScript>().await,
        xxh3
    );

    let sha256 = attempts_of_two_runs::<StableSha256Script, StableSha256Script>().await;
    assert_eq!(
        attempts_of_two_runs::<StableSha256Script, PlainScript>().await,
        sha256
    );
    assert_eq!(
        attempts_of_two_runs::<StableSha256Script, StableXxh3Script>().await,
        sha256
    );
    assert_ne!(xxh3, sha256);
}

#[tokio::test(start_paused = true)]
async fn constant_moves_a_saga_to_sha256_at_its_next_run() {
    let xxh3 = attempts_of_two_runs::<StableXxh3Script, StableXxh3Script>().await;
    let sha256 = attempts_of_two_runs::<StableSha256Script, StableSha256Script>().await;
    let moved = attempts_of_two_runs::<StableXxh3Script, StableSha256Script>().await;
    assert_eq!(moved, [&xxh3[..2], &sha256[2..]].concat());
}

/// With stable keys, a payment provider would take the second charge for a repeat of the first.
#[tokio::test(start_paused = true)]
async fn saga_that_reuses_a_deleted_id_gets_new_keys() {
    let world = World::default();
    let node = host::<PlainScript>(&world, 0, LOG_KEYS).await;
    let saga = node.saga::<PlainScript>("a");
    for _ in 0..2 {
        assert_eq!(saga.start(PlainScript).await, Ok(true));
        assert_eq!(saga.result().await, Ok(0));
        saga.delete().await.unwrap();
    }
    assert_eq!(BTreeSet::from_iter(world.log.all()).len(), 2);
}

#[tokio::test(start_paused = true)]
async fn journal_has_the_same_capacity_with_either_hash() {
    const FILL: Code = |ctx| {
        Box::pin(async move {
            for _ in 0..SAGA_STEPS {
                ctx.sleep(Duration::ZERO).await;
            }
            Ok(0)
        })
    };
    async fn fill<S: Saga<Output = u64, Error = String> + Default>() {
        let node = host::<S>(&World::default(), 0, FILL).await;
        node.saga("a").start(S::default()).await.unwrap();
        assert_eq!(node.saga::<S>("a").result().await, Ok(0));
    }
    fill::<PlainScript>().await;
    fill::<Xxh3Script>().await;
}

#[tokio::test(start_paused = true)]
async fn http_api_warns_only_of_xxh3_keys() {
    let warnings = akt_tests::support::Warnings::capture();
    let node = host::<PlainScript>(&World::default(), 0, LOG_KEYS).await;
    drop(akt::http::Api::new(node.system()).saga::<PlainScript>());
    assert!(!warnings.take().contains("XXH3_KEYS"));

    let node = host::<Xxh3Script>(&World::default(), 0, LOG_KEYS).await;
    drop(akt::http::Api::new(node.system()).saga::<Xxh3Script>());
    assert!(warnings.take().contains("XXH3_KEYS"));
}
