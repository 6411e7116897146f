//! Sagas across restarts, store faults and changes to their code.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use akt::persistence::encryption::StoredKey;
use akt::persistence::store::{EntityId, StoreFuture};

use crate::saga::fixtures::*;

const WAITS: Code = |ctx| {
    Box::pin(async move {
        logged(ctx, "a").await;
        ctx.sleep(secs(100)).await;
        logged(ctx, "b").await;
        Ok(1)
    })
};

#[tokio::test(start_paused = true)]
async fn restart_repeats_no_step_and_does_not_extend_a_sleep() {
    let world = World::default();
    let (node, _) = world.run(WAITS).await;
    pass(1).await;
    node.shutdown().await;
    let _node = world.node(90, WAITS).await;
    pass(8).await;
    assert_eq!(world.log.all(), ["a"]);
    pass(4).await;
    assert_eq!(world.log.all(), ["a", "b"]);
}

#[tokio::test(start_paused = true)]
async fn restart_does_not_reset_the_deadline() {
    let code: Code = |ctx| {
        ctx.set_deadline(secs(60));
        WAITS(ctx)
    };
    let world = World::default();
    let (node, _) = world.run(code).await;
    pass(1).await;
    node.shutdown().await;
    let node = world.node(55, code).await;
    let saga = node.saga::<Script>("a");
    assert_eq!(saga.resume().await, Ok(SagaStatus::Running("sleep".into())));
    pass(7).await;
    assert_eq!(world.log.all(), ["a", "undo a"]);
    assert_eq!(saga.result().await, Err(SagaError::TimedOut));
}

#[tokio::test(start_paused = true)]
async fn interrupted_step_runs_again_with_its_key() {
    let code: Code = |ctx| {
        Box::pin(async move {
            let log = log(ctx);
            let slow = |key| async move {
                log.add(key);
                pass(12).await;
                log.add("done");
                Ok(1)
            };
            Ok(ctx.step("slow", slow).await)
        })
    };
    let world = World::default();
    let (node, saga) = world.run(code).await;
    pass(1).await;
    node.shutdown().await;
    assert!(matches!(soon(saga.result()).await, Err(SagaError::Ask(_))));
    let _node = world.node(1, code).await;
    pass(30).await;
    let key = world.log.all().remove(0);
    assert_eq!(world.log.all(), [&key, &key, "done"]);
}

#[tokio::test(start_paused = true)]
async fn calls_take_effect_once_whichever_commit_fails() {
    for fault in [Fault::LostAck, Fault::Full, Fault::Down] {
        // Each store operation takes 10 ms, and the fault begins during each of them in turn.
        for delay in (0..).map(|step| Duration::from_millis(5 + step * 10)) {
            let world = World::default();
            let node = world.node(0, WAITS).await;
            node.grain::<Account>(1).deposit(100).await.unwrap();
            node.grain::<Account>(2).freeze(true).await.unwrap();
            let saga = node.saga::<Transfer>("a");
            world.store.inject(Fault::Slow(Duration::from_millis(10)));
            saga.start(transfer(1, 2, 7)).await.unwrap();
            if tokio::time::timeout(delay, saga.result()).await.is_ok() {
                assert!(delay > Duration::from_millis(100));
                break;
            }
            world.store.inject(fault);
            pass(2).await;
            world.store.heal();
            let result = soon(saga.result()).await;
            assert_eq!(result, Err(SagaError::Failed("frozen".into())));
            pass(20).await;
            let events = world.store.events(&account(1), 0, 9).await.unwrap();
            let found = (balance(&node, 1).await, events.len());
            assert_eq!(found, (100, 3), "{fault:?} after {delay:?}");
            node.shutdown().await;
        }
    }
}

/// An encrypted store consults its key store whenever it loads an entity or reads its records.
#[derive(Clone, Default)]
struct Counting(MemoryKeyStore, Arc<AtomicUsize>);

impl KeyStore for Counting {
    fn load(&self, entities: Vec<EntityId>) -> StoreFuture<'_, Vec<StoredKey>> {
        self.1.fetch_add(1, Ordering::Relaxed);
        self.0.load(entities)
    }

    fn save(&self, keys: Vec<StoredKey>) -> StoreFuture<'_, ()> {
        self.0.save(keys)
    }

    fn list(&self, after: EntityId, limit: usize) -> StoreFuture<'_, Vec<StoredKey>> {
        self.0.list(after, limit)
    }
}

#[tokio::test(start_paused = true)]
async fn waiting_sagas_use_neither_the_store_nor_memory() {
    let code: Code = |ctx| {
        Box::pin(async move {
            ctx.sleep(secs(600)).await;
            ctx.call(ctx.grain::<Account>(1).deposit(1)).await
        })
    };
    let store = MemoryStore::new();
    let keys = Counting::default();
    let node =
        scripted(store.clone(), 0, code).encryption(Encryption::new(master(1), keys.clone()));
    let node = node.start().await.unwrap();
    pass_first_sweep().await;
    let sagas: Vec<_> = (0..1000).map(|id| node.saga(id.to_string())).collect();
    join_all(sagas.iter().map(|saga| saga.start(Script).into_future())).await;
    let activity = || (keys.1.load(Ordering::Relaxed), store.commits());
    let before = activity();
    pass(590).await;
    assert_eq!((activity(), node.grains().count()), (before, 0));
    pass(20).await;
    assert_eq!(balance(&node, 1).await, 1000);
}

#[tokio::test(start_paused = true)]
async fn changed_code_suspends_until_it_is_restored() {
    let changes: [(Code, &str); 4] = [
        (
            |ctx| {
                Box::pin(async move {
                    logged(ctx, "other").await;
                    Ok(0)
                })
            },
            "step 2 was `a`, but is now `other`",
        ),
        (
            |_| Box::pin(async { Ok(0) }),
            "step 2 was `a`, but is now the end",
        ),
        (
            |ctx| {
                Box::pin(async move {
                    logged(ctx, "a").await;
                    logged(ctx, "b").await;
                    Ok(0)
                })
            },
            "the current step was sleep, but is now `b`",
        ),
        (
            |ctx| Box::pin(async move { Ok(ctx.step("a", |_| async { Ok(7) }).await) }),
            "the result of step 2 cannot be decoded",
        ),
    ];
    for (code, reason) in changes {
        let world = World::default();
        let (node, saga) = world.run(WAITS).await;
        pass(1).await;
        deploy(&node, code);
        pass(100).await;
        assert_suspended(&saga, reason).await;
        assert_eq!(world.log.all(), ["a"]);
        deploy(&node, WAITS);
        saga.resume().await.unwrap();
        assert_eq!(soon(saga.result()).await, Ok(1));
        assert_eq!(world.log.all(), ["a", "b"]);
    }
}

#[tokio::test(start_paused = true)]
async fn call_to_another_grain_does_not_match() {
    async fn pay(ctx: &mut SagaCtx, key: u64) -> Result<u64, String> {
        let balance = ctx.call(ctx.grain::<Account>(key).deposit(1)).await?;
        ctx.sleep(secs(10)).await;
        Ok(balance)
    }
    let (node, saga) = World::default().run(|ctx| Box::pin(pay(ctx, 1))).await;
    pass(1).await;
    deploy(&node, |ctx| Box::pin(pay(ctx, 2)));
    let reason = "was /grain/Account/1.deposit, but is now /grain/Account/2.deposit";
    assert_suspended(&saga, reason).await;
}

/// A release of [`Counter`] in which `add` has a new name.
#[grain(key = u64, name = "Counter")]
#[derive(Default)]
struct Renamed(u64);

#[handlers]
impl Renamed {
    #[handler(alias = "add")]
    pub fn raise(&mut self, amount: u64) -> u64 {
        self.0 += amount;
        self.0
    }
}

#[tokio::test(start_paused = true)]
async fn alias_matches_journaled_steps_and_compensations() {
    /// Adds 1 and fails. The compensations add 10, wait in a step, and add 100.
    macro_rules! script {
        ($grain:ty, $method:ident) => {
            |ctx| {
                Box::pin(async move {
                    let counter = ctx.grain::<$grain>(1);
                    ctx.call(counter.$method(1)).await;
                    ctx.compensate(counter.$method(100));
                    ctx.compensate_with("slow", |_| async {
                        pass(10).await;
                        Ok(())
                    });
                    ctx.compensate(counter.$method(10));
                    Err("planned".to_owned())
                })
            }
        };
    }
    let world = World::default();
    let (node, _) = world.run(script!(Counter, add)).await;
    pass(1).await;
    assert_eq!(node.grain::<Counter>(1).add(0).await, Ok(11));
    node.shutdown().await;

    let code: Code = script!(Renamed, raise);
    let builder = builder(world.store.clone()).system(move |system| system.extension(code));
    let builder = builder.grain::<Renamed>().saga::<Script>();
    let node = builder.start().await.unwrap();
    let result = soon(node.saga::<Script>("a").result()).await;
    assert_eq!(result, Err(SagaError::Failed("planned".into())));
    // The counter is not durable, so it shows only the calls since the restart.
    assert_eq!(node.grain::<Renamed>(1).raise(0).await, Ok(100));
}

#[tokio::test(start_paused = true)]
async fn unknown_outcome_is_repeated_with_a_new_key_only_if_accepted() {
    let code: Code = |ctx| {
        Box::pin(async move {
            let [one, other] = [1, 2].map(|key| ctx.grain::<Account>(key));
            let calls = (one.deposit(1), other.deposit(1));
            ctx.transaction(calls).await.unwrap();
            Ok(0)
        })
    };
    for (hours, has_expired) in [(46, false), (48, true)] {
        let world = World::default();
        let node = world.node(0, code).await;
        // The transaction is still waiting for its first grain when the node stops.
        assert_eq!(balance(&node, 1).await, 0);
        node.grain::<Account>(1).suspend().unwrap();
        pass(1).await;
        node.saga::<Script>("a").start(Script).await.unwrap();
        pass(1).await;
        node.system().shutdown_now().await;

        let node = world.node(hours * 3600, code).await;
        let saga = node.saga::<Script>("a");
        pass(60).await;
        assert_suspended(&saga, "unknown outcome").await;
        saga.resume().await.unwrap();
        if has_expired {
            assert_suspended(&saga, "key may have expired").await;
            assert_eq!(balance(&node, 1).await, 0);
            saga.accept().await.unwrap();
        }
        assert_eq!(soon(saga.result()).await, Ok(0));
        assert_eq!(balance(&node, 1).await, 1);
    }
}
