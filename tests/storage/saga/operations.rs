//! Suspended sagas, and what an operator can do with them.

use akt::persistence::store::IndexedStore;
use akt::telemetry::Metrics;

use crate::saga::fixtures::*;

/// Fails after freezing the account, so that its compensation fails too.
const STUCK: Code = |ctx| {
    Box::pin(async move {
        let account = ctx.grain::<Account>(1);
        logged(ctx, "a").await;
        ctx.compensate(account.deposit(5));
        logged(ctx, "b").await;
        ctx.call(account.freeze(true)).await;
        Err("no".to_owned())
    })
};

const HOLDS: Code =
    |ctx| Box::pin(async move { Ok(ctx.call(ctx.grain::<Account>(1).hold()).await) });

async fn suspended(node: &Node) -> Vec<String> {
    node.suspended_sagas::<Script>(10).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn list_of_suspended_sagas_keeps_no_row_of_a_resumed_one() {
    let world = World::default();
    let (node, saga) = world.run(STUCK).await;
    let rows = async |kind, prefix: u8| {
        let owner = akt::persistence::store::EntityId::new(kind, <Script as Saga>::NAME);
        let after = [prefix];
        let before = [prefix + 1];
        world
            .store
            .scan(&owner, &after, &before, 10)
            .await
            .unwrap()
            .len()
    };
    assert_suspended(&saga, "failed 3 times").await;
    // The cleanup that this starts must spare the new entry.
    saga.resume().await.unwrap();
    assert_suspended(&saga, "failed 3 times").await;
    pass(600).await;
    assert_eq!(suspended(&node).await, ["a"]);

    node.grain::<Account>(1).freeze(false).await.unwrap();
    saga.resume().await.unwrap();
    pass(600).await;
    assert_eq!(
        [
            rows("akt.saga.Suspended", b'i').await,
            rows("akt.expiry", b'u').await
        ],
        [0, 0]
    );
}

#[tokio::test(start_paused = true)]
async fn failing_compensation_suspends_and_is_resumed_after_a_restart() {
    let world = World::default();
    let (node, saga) = world.run(STUCK).await;
    assert_suspended(
        &saga,
        r#"compensation /grain/Account/1.deposit failed 3 times: "frozen""#,
    )
    .await;
    pass_first_sweep().await;
    let commits = world.store.commits();
    pass(600).await;
    assert_eq!(world.store.commits(), commits);
    assert_eq!(node.system().stats().dead_letters, 0);
    node.shutdown().await;

    let node = world.node(700, STUCK).await;
    let saga = node.saga::<Script>("a");
    let metrics = Metrics::of(node.system());
    assert_eq!(suspended(&node).await, ["a"]);
    assert_eq!(node.suspended_sagas::<Transfer>(10).await, Ok(Vec::new()));
    assert!(matches!(
        saga.resume().await,
        Ok(SagaStatus::Compensating(_))
    ));
    assert_suspended(&saga, "failed 3 times").await;
    node.grain::<Account>(1).freeze(false).await.unwrap();
    saga.resume().await.unwrap();
    assert_eq!(
        soon(saga.result()).await,
        Err(SagaError::Failed("no".into()))
    );
    assert_eq!(world.log.all(), ["a", "b", "undo b", "undo a"]);
    assert_eq!(
        (balance(&node, 1).await, suspended(&node).await.len()),
        (5, 0)
    );
    let text = metrics.prometheus();
    for (event, count) in [("suspended", 1), ("compensated", 1), ("completed", 0)] {
        let line = format!("akt_sagas_total{{event=\"{event}\"}} {count}\n");
        assert!(text.contains(&line), "{text}");
    }
}

#[tokio::test(start_paused = true)]
async fn panicking_handler_has_no_effect_and_the_saga_can_be_canceled() {
    let world = World::default();
    let (node, saga) = world
        .run(|ctx| {
            Box::pin(async move {
                let account = ctx.grain::<Account>(1);
                logged(ctx, "a").await;
                ctx.call(account.freeze(true)).await;
                ctx.call(account.bonus()).await;
                Ok(0)
            })
        })
        .await;
    assert_suspended(&saga, "bonus failed 3 times: the handler panicked").await;
    saga.cancel().await.unwrap();
    assert_eq!(soon(saga.result()).await, Err(SagaError::Canceled));
    node.grain::<Account>(1).freeze(false).await.unwrap();
    pass(120).await;
    assert_eq!(world.log.all(), ["a", "undo a"]);
    assert_eq!(balance(&node, 1).await, 0);
}

/// A version of `Account` that the node does not run yet.
#[grain(key = u64, name = "Account", durable)]
#[derive(Default)]
struct NewerAccount;

#[handlers]
impl NewerAccount {
    #[handler]
    pub fn audit(&self) -> u64 {
        0
    }
}

#[tokio::test(start_paused = true)]
async fn call_to_unknown_handler_fails_and_can_be_replaced() {
    let code: Code =
        |ctx| Box::pin(async move { Ok(ctx.call(ctx.grain::<NewerAccount>(1).audit()).await) });
    let world = World::default();
    let (node, saga) = world.run(code).await;
    assert_suspended(&saga, "audit failed 3 times").await;
    assert_eq!(
        world.store.due(&account(1), 1 << 60, 9).await,
        Ok(Vec::new())
    );
    deploy(&node, |ctx| {
        Box::pin(async move { ctx.call(ctx.grain::<Account>(1).deposit(4)).await })
    });
    saga.resume().await.unwrap();
    assert_eq!(soon(saga.result()).await, Ok(4));
}

#[tokio::test(start_paused = true)]
async fn overdue_call_is_not_repeated_and_its_reply_resumes_the_saga() {
    let (node, saga) = World::default().run(HOLDS).await;
    for _ in 0..2 {
        assert_suspended(&saga, "has not replied within 20s").await;
        saga.resume().await.unwrap();
    }
    pass(21).await;
    assert_eq!(suspended(&node).await, ["a"]);
    node.grain::<Account>(1).release(Some(9)).await.unwrap();
    pass(1).await;
    assert_eq!(saga.result().await, Ok(9));
    assert_eq!(
        (balance(&node, 1).await, suspended(&node).await.len()),
        (1, 0)
    );
}

#[tokio::test(start_paused = true)]
async fn call_whose_reply_is_dropped_is_not_repeated() {
    let (node, saga) = World::default().run(HOLDS).await;
    pass(1).await;
    node.grain::<Account>(1).release(None).await.unwrap();
    assert_suspended(&saga, "hold took effect, but its result is lost").await;
    let outcome = node.sagas::<Script>().resume_all().await.unwrap();
    assert_eq!([outcome.applied, outcome.skipped], [0, 1]);
    pass(1).await;
    assert_eq!(balance(&node, 1).await, 1);
}

#[tokio::test(start_paused = true)]
async fn lost_result_does_not_skip_its_compensation() {
    for (cancels, ending) in [(true, SagaError::Canceled), (false, SagaError::TimedOut)] {
        let world = World::default();
        let code: Code = |ctx| {
            Box::pin(async move {
                ctx.set_deadline(secs(10));
                let account = ctx.grain::<Account>(1);
                ctx.call(account.hold()).await;
                ctx.compensate(account.note("undone".into()));
                ctx.sleep(secs(1)).await;
                Ok(0)
            })
        };
        let (node, saga) = world.run(code).await;
        pass(1).await;
        node.grain::<Account>(1).release(None).await.unwrap();
        pass(11).await;
        if cancels {
            saga.cancel().await.unwrap();
        }
        assert_suspended(&saga, "its result is lost").await;
        saga.resume().await.unwrap();
        pass(1).await;
        node.grain::<Account>(1).release(Some(1)).await.unwrap();
        assert_eq!(soon(saga.result()).await, Err(ending));
        assert_eq!(notes(&node, 1).await, ["undone"]);
    }
}

#[tokio::test(start_paused = true)]
async fn deleted_saga_starts_again_and_ignores_old_replies() {
    let (node, saga) = World::default().run(HOLDS).await;
    assert!(matches!(saga.delete().await, Ok(SagaStatus::Running(_))));
    assert_suspended(&saga, "has not replied").await;
    assert_eq!(saga.abandon().await, Ok(SagaStatus::Abandoned));
    assert_eq!(saga.resume().await, Ok(SagaStatus::Abandoned));
    assert_eq!(saga.result().await, Err(SagaError::Abandoned));
    assert!(suspended(&node).await.is_empty());
    assert_eq!(saga.delete().await, Ok(SagaStatus::NotStarted));

    deploy(&node, |ctx| {
        Box::pin(async move { Ok(ctx.call(ctx.grain::<Account>(2).hold()).await) })
    });
    assert_eq!(saga.start(Script).await, Ok(true));
    for key in [1, 2] {
        pass(1).await;
        node.grain::<Account>(key).release(Some(key)).await.unwrap();
    }
    assert_eq!(soon(saga.result()).await, Ok(2));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn kind_runs_only_where_it_is_registered() {
    let store = MemoryStore::new();
    let member = || {
        let identity = Identity::development("saga tests").unwrap();
        builder(store.clone())
            .listen("127.0.0.1:0")
            .identity(identity)
    };
    let caller = member().start().await.unwrap();
    let host = member().seeds([caller.cluster().local_node().addr]);
    let host = host.saga::<Transfer>().start().await.unwrap();
    for key in 0..10 {
        caller.grain::<Account>(key).deposit(5).await.unwrap();
        let saga = caller.saga::<Transfer>(key.to_string());
        saga.start(transfer(key, 99, 5)).await.unwrap();
        assert_eq!(soon(saga.result()).await, Ok(5 * key + 5));
    }
    assert_eq!(host.grains().count_by_kind()["Transfer"], 10);
    let error = caller.saga::<Script>("a").start(Script).await.unwrap_err();
    assert!(
        error.to_string().contains("no cluster member hosts"),
        "{error}"
    );
}

#[tokio::test(start_paused = true)]
async fn erased_saga_is_neither_stored_nor_listed() {
    let node = scripted(MemoryStore::new(), 0, HOLDS);
    let node = node.encryption(Encryption::new(master(1), MemoryKeyStore::new()));
    let node = node.start().await.unwrap();
    let saga = node.saga::<Script>("a");
    saga.start(Script).await.unwrap();
    assert_suspended(&saga, "has not replied").await;
    saga.erase().await.unwrap();
    assert_eq!(saga.status().await, Ok(SagaStatus::NotStarted));
    assert!(suspended(&node).await.is_empty());
}
