//! Sagas whose steps and compensations are stored as records of their own.

use crate::saga::fixtures::*;

const STEPS: u64 = 300;

async fn deposits(ctx: &mut SagaCtx, first: u64) -> Result<u64, String> {
    let account = ctx.grain::<Account>(1);
    let mut total = ctx.call(account.deposit(first)).await?;
    ctx.compensate(account.note("undone".into()));
    for _ in 1..STEPS {
        total += ctx.call(account.deposit(1)).await?;
    }
    ctx.sleep(secs(1000)).await;
    Ok(total)
}

const CODE: Code = |ctx| Box::pin(deposits(ctx, 1));
const CHANGED: Code = |ctx| Box::pin(deposits(ctx, 2));
const TOTAL: u64 = STEPS * (STEPS + 1) / 2;

#[tokio::test(start_paused = true)]
async fn steps_survive_restarts_and_changes_and_are_deleted_at_the_end() {
    let world = World::default();
    let (node, _) = world.run(CODE).await;
    pass(100).await;
    let entries = MARKERS as u64 + STEPS;
    // One more is the reminder.
    assert_eq!(records(&node).await, entries + 1);
    node.shutdown().await;

    let node = world.node(200, CHANGED).await;
    let saga = node.saga::<Script>("a");
    let history = saga.history().await.unwrap();
    assert_eq!(history.steps().len() as u64, entries + 1);
    assert!(history.replay::<Script>(node.system()).is_err());
    saga.resume().await.unwrap();
    assert_suspended(&saga, "step 2 was").await;
    saga.accept().await.unwrap();
    node.shutdown().await;

    let node = world.node(2000, CHANGED).await;
    assert_eq!(soon(node.saga::<Script>("a").result()).await, Ok(TOTAL));
    assert_eq!(balance(&node, 1).await, STEPS);
    assert_eq!(records(&node).await, 0);
}

#[tokio::test(start_paused = true)]
async fn failed_writes_lose_no_step() {
    let world = World::default();
    let (node, saga) = world.run(CODE).await;
    for (from, fault) in [(70, Fault::LostAck), (140, Fault::Full)] {
        while balance(&node, 1).await < from {
            tokio::task::yield_now().await;
        }
        world.store.inject(fault);
        pass(1).await;
        world.store.heal();
        pass(6).await;
    }
    pass(100).await;
    saga.cancel().await.unwrap();
    assert_eq!(soon(saga.result()).await, Err(SagaError::Canceled));
    assert_eq!(balance(&node, 1).await, STEPS);
    assert_eq!(notes(&node, 1).await, ["undone"]);
    assert_eq!(records(&node).await, 0);
}

#[tokio::test]
async fn sqlite_reads_step_records_1() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sample.db");
    let url = format!("sqlite:{}", path.display());
    if let Ok(golden) = std::env::var("AKT_GOLDEN_STEPS") {
        let node = scripted(&*url, 0, CODE).start().await.unwrap();
        let saga = node.saga::<Script>("a");
        saga.start(Script).await.unwrap();
        while saga.status().await != Ok(SagaStatus::Running("sleep".into())) {}
        node.shutdown().await;
        let db = rusqlite::Connection::open(&path).unwrap();
        db.execute("VACUUM INTO ?", [golden]).unwrap();
        return;
    }
    std::fs::copy("compat/saga-steps-1.sqlite", &path).unwrap();
    let node = scripted(url, 4000, CODE).start().await.unwrap();
    assert_eq!(soon(node.saga::<Script>("a").result()).await, Ok(TOTAL));
    assert_eq!(balance(&node, 1).await, STEPS);
}

const REFUNDS: u64 = 70;

/// Fails at once, and refunds account 1. The last compensation fails for as long as account 2 is empty.
fn refunds(ctx: &mut SagaCtx, first: u64) -> Result<u64, String> {
    let [refunded, empty] = [1, 2].map(|key| ctx.grain::<Account>(key));
    ctx.set_policy(StepPolicy::new().attempts(1));
    ctx.compensate(empty.withdraw(1));
    for _ in 1..REFUNDS {
        ctx.compensate(refunded.deposit(1));
    }
    ctx.compensate(refunded.deposit(first));
    Err("declined".to_owned())
}

const REFUNDING: Code = |ctx| Box::pin(async move { refunds(ctx, 1) });
const CHANGED_REFUND: Code = |ctx| Box::pin(async move { refunds(ctx, 2) });

async fn finish_refunds(node: &Node) {
    let saga = node.saga::<Script>("a");
    node.grain::<Account>(2).deposit(1).await.unwrap();
    saga.resume().await.unwrap();
    let declined = SagaError::Failed("declined".to_owned());
    assert_eq!(soon(saga.result()).await, Err(declined));
    assert_eq!(balance(node, 1).await, REFUNDS);
    assert_eq!(balance(node, 2).await, 0);
    assert_eq!(records(node).await, 0);
}

#[tokio::test(start_paused = true)]
async fn compensations_survive_restarts_and_changes_and_are_deleted_at_the_end() {
    let world = World::default();
    let (node, saga) = world.run(REFUNDING).await;
    assert_suspended(&saga, "failed 1 times").await;
    let entries = MARKERS as u64 + REFUNDS;
    assert_eq!(records(&node).await, entries);
    node.shutdown().await;

    let node = world.node(200, CHANGED_REFUND).await;
    let saga = node.saga::<Script>("a");
    let history = saga.history().await.unwrap();
    // One more is the compensation that has failed.
    assert_eq!(history.steps().len() as u64, entries + 1);
    saga.resume().await.unwrap();
    assert_suspended(&saga, "compensation 1 was").await;
    saga.accept().await.unwrap();
    assert_suspended(&saga, "failed 1 times").await;
    node.shutdown().await;

    finish_refunds(&world.node(400, CHANGED_REFUND).await).await;
}

/// With `AKT_GOLDEN=write`, it writes the file first.
#[tokio::test]
async fn sqlite_reads_compensation_records_1() {
    const GOLDEN: &str = "compat/saga-compensations-1.sqlite";
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sample.db");
    let url = format!("sqlite:{}", path.display());
    if std::env::var("AKT_GOLDEN").is_ok_and(|mode| mode == "write") {
        let node = scripted(&*url, 0, REFUNDING).start().await.unwrap();
        let saga = node.saga::<Script>("a");
        saga.start(Script).await.unwrap();
        assert_suspended(&saga, "failed 1 times").await;
        node.shutdown().await;
        let db = rusqlite::Connection::open(&path).unwrap();
        db.execute("VACUUM INTO ?", [GOLDEN]).unwrap();
    } else {
        std::fs::copy(GOLDEN, &path).unwrap();
    }
    finish_refunds(&scripted(url, 4000, REFUNDING).start().await.unwrap()).await;
}
