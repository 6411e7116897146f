//! Transactions as steps of a saga.

use std::time::Duration;

use akt::grain::CallError;
use akt::persistence::store::InspectableStore;
use akt_tests::support::Warnings;

use crate::saga::fixtures::*;

async fn pay(ctx: &mut SagaCtx, amount: u64) -> Result<u64, String> {
    let [from, to] = [1, 2].map(|key| ctx.grain::<Account>(key));
    let calls = (from.withdraw(amount), to.deposit(amount));
    let left = match ctx.transaction(calls).await {
        Ok((left, _)) => left,
        Err(CallError::First(error) | CallError::Second(error)) => return Err(error),
    };
    ctx.receive::<Approval>().await;
    Ok(left)
}

const PAY_3: Code = |ctx| Box::pin(pay(ctx, 3));
const PAY_4: Code = |ctx| Box::pin(pay(ctx, 4));

async fn balances(node: &Node) -> (u64, u64) {
    let [from, to] = [1, 2].map(|key| node.grain::<Account>(key));
    let read = node.transaction((from.balance(), to.balance()));
    read.await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn transaction_runs_once_although_its_outcome_is_lost() {
    let world = World::default();
    let node = world.node(0, PAY_3).await;
    node.grain::<Account>(1).deposit(10).await.unwrap();
    let saga = node.saga::<Script>("a");
    // The commit of the start succeeds, and the next one, the transaction's, loses its result.
    world.store.inject(Fault::Slow(secs(1) / 10));
    saga.start(Script).await.unwrap();
    world.store.inject(Fault::LostAck);
    pass(2).await;
    world.store.heal();
    assert_eq!(balances(&node).await, (7, 3));
    node.shutdown().await;

    let node = world.node(100, PAY_3).await;
    let saga = node.saga::<Script>("a");
    saga.signal(Approval(1)).await.unwrap();
    assert_eq!(saga.result().await, Ok(7));
    assert_eq!(balances(&node).await, (7, 3));
}

#[tokio::test(start_paused = true)]
async fn result_of_a_repeated_ask_is_not_recorded_after_a_restore_has_lost_its_transaction() {
    for operation in 0..8 {
        let world = World::default();
        let node = world.node(0, PAY_3).await;
        node.grain::<Account>(1).deposit(10).await.unwrap();
        let saga = node.saga::<Script>("a");
        world.store.inject(Fault::Slow(secs(1) / 10));
        saga.start(Script).await.unwrap();
        let backup = world.store.backup();
        world.store.inject(Fault::LostAck);
        tokio::time::sleep(Duration::from_millis(10)).await;
        world.store.inject(Fault::Slow(secs(1) / 10));
        tokio::time::sleep(Duration::from_millis(25 + 100 * operation)).await;
        world.store.restore(&backup);
        world.store.heal();
        pass(5).await;

        saga.signal(Approval(1)).await.unwrap();
        assert_eq!(saga.result().await, Ok(7), "operation {operation}");
        assert_eq!(balances(&node).await, (7, 3), "operation {operation}");
        node.shutdown().await;
    }
}

#[tokio::test(start_paused = true)]
async fn transaction_is_not_retried_after_a_failover_has_lost_its_saga() {
    let world = World::default();
    let node = world.node(0, PAY_3).await;
    node.grain::<Account>(1).deposit(10).await.unwrap();
    let standby = world.store.backup();
    let saga = node.saga::<Script>("a");
    // The primary fails after the commit of the start, and before the transaction's.
    world.store.inject(Fault::Slow(secs(1) / 10));
    saga.start(Script).await.unwrap();
    world.store.inject(Fault::Down);
    pass(2).await;
    world.store.restore(&standby);
    world.store.heal();
    pass(30).await;
    assert_eq!(balances(&node).await, (10, 0));

    assert_eq!(saga.start(Script).await, Ok(true));
    saga.signal(Approval(1)).await.unwrap();
    assert_eq!(saga.result().await, Ok(7));
    assert_eq!(balances(&node).await, (7, 3));
}

#[tokio::test(start_paused = true)]
async fn transaction_does_not_commit_after_a_restore_has_lost_its_saga() {
    for (is_restored, expected) in [(false, (7, 4)), (true, (10, 1))] {
        let warnings = Warnings::capture();
        let world = World::default();
        let node = world.node(0, PAY_3).await;
        node.grain::<Account>(1).deposit(10).await.unwrap();
        node.grain::<Account>(2).deposit(1).await.unwrap();
        let backup = world.store.backup();
        // The start is committed, and the transaction's commit waits.
        world.store.inject(Fault::Slow(secs(1) / 10));
        node.saga::<Script>("order-7").start(Script).await.unwrap();
        world.store.inject(Fault::Stalled);
        pass(2).await;
        if is_restored {
            world.store.restore(&backup);
        }
        world.store.heal();
        pass(2).await;

        assert_eq!(balances(&node).await, expected);
        // The saga cannot tell whether the coordinator and the store have checked its attempt.
        let log = warnings.take();
        let is_report = |line: &str| line.contains("lost a saga step") && line.contains("order-7");
        assert_eq!(log.lines().any(is_report), is_restored, "{log}");
        node.shutdown().await;
    }
}

/// Runs sagas whose transactions share commits, and starts them again after a restore.
async fn check_restore(backup_at: Duration, restore_at: Duration, is_encrypted: bool) {
    const PAY: Code = |ctx| {
        Box::pin(async move {
            let [from, to] = [1, 2].map(|key| ctx.grain::<Account>(key));
            let calls = (from.withdraw(30), to.deposit(30));
            ctx.transaction(calls).await.unwrap();
            Ok(0)
        })
    };
    let store = MemoryStore::new();
    let mut builder = scripted(store.clone(), 0, PAY);
    if is_encrypted {
        builder = builder.encryption(Encryption::new(master(1), MemoryKeyStore::new()));
    }
    let node = builder.start().await.unwrap();
    node.grain::<Account>(1).deposit(1000).await.unwrap();
    node.grain::<Account>(2).deposit(1).await.unwrap();
    let sagas = ["a", "b", "c"].map(|id| node.saga::<Script>(id));
    store.inject(Fault::Slow(secs(1) / 10));
    let starts = join_all(sagas.iter().map(|saga| saga.start(Script).into_future()));
    let restore = async {
        tokio::time::sleep(backup_at).await;
        let backup = store.backup();
        tokio::time::sleep(restore_at.saturating_sub(backup_at)).await;
        store.restore(&backup);
    };
    drop(tokio::join!(starts, restore));
    store.heal();
    pass(3).await;

    let case = format!("from {restore_at:?} to {backup_at:?}, encrypted: {is_encrypted}");
    for saga in &sagas {
        saga.start(Script).await.unwrap();
        assert_eq!(saga.result().await, Ok(0), "{case}");
    }
    assert_eq!(balances(&node).await, (910, 91), "{case}");
    assert_eq!(records(&node).await, 0, "{case}");
    node.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn transaction_runs_once_whenever_the_store_is_restored() {
    // Each time is in the middle of an operation of the store.
    let time = |operation: u64| Duration::from_millis(50 + 100 * operation);
    for is_encrypted in [false, true] {
        for restore in 1..8 {
            for backup in 0..restore {
                check_restore(time(backup), time(restore), is_encrypted).await;
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn transaction_of_an_abandoned_saga_is_not_committed_or_retried() {
    let world = World::default();
    let node = world.node(0, PAY_3).await;
    node.grain::<Account>(1).deposit(10).await.unwrap();
    // The transaction has yet to load the second account.
    world.store.inject(Fault::Slow(secs(1) / 10));
    let saga = node.saga::<Script>("a");
    saga.start(Script).await.unwrap();
    saga.abandon().await.unwrap();
    pass(5).await;
    assert_eq!(balances(&node).await, (10, 0));

    // Each refused commit would make the accounts load again.
    let rows = world.store.list("Account", &[], 2).await.unwrap();
    pass(20).await;
    assert_eq!(world.store.list("Account", &[], 2).await, Ok(rows));
    assert_eq!(records(&node).await, 0);
}

#[tokio::test(start_paused = true)]
async fn saga_gets_the_handlers_error() {
    let world = World::default();
    let (node, saga) = world.run(PAY_3).await;
    assert_eq!(
        saga.result().await,
        Err(SagaError::Failed("short".to_owned()))
    );
    assert_eq!(balances(&node).await, (0, 0));
}

#[tokio::test(start_paused = true)]
async fn other_arguments_in_a_replay_suspend_the_saga() {
    let world = World::default();
    let node = world.node(0, PAY_3).await;
    node.grain::<Account>(1).deposit(10).await.unwrap();
    let saga = node.saga::<Script>("a");
    saga.start(Script).await.unwrap();
    pass(5).await;
    deploy(&node, PAY_4);
    saga.signal(Approval(1)).await.unwrap();
    let Err(SagaError::Suspended(reason)) = saga.result().await else {
        panic!("the saga was not suspended");
    };
    assert!(reason.contains("other arguments"), "{reason}");
    assert_eq!(balances(&node).await, (7, 3));
}

#[tokio::test(start_paused = true)]
async fn transaction_that_is_out_of_attempts_compensates_at_the_deadline() {
    let code: Code = |ctx| {
        Box::pin(async move {
            let [payer, frozen] = [1, 2].map(|key| ctx.grain::<Account>(key));
            ctx.set_deadline(secs(100));
            ctx.call(frozen.freeze(true)).await;
            ctx.compensate(payer.note("refunded".into()));
            let _ = ctx.transaction((payer.deposit(1), frozen.bonus())).await;
            Ok(0)
        })
    };
    let (node, saga) = World::default().run(code).await;
    pass(50).await;
    // Another message must not cancel the wakeup.
    saga.signal(Approval(1)).await.unwrap();
    assert_suspended(&saga, "failed 3 times").await;
    pass(60).await;
    assert_eq!(notes(&node, 1).await, ["refunded"]);
    assert_eq!(saga.result().await, Err(SagaError::TimedOut));
    assert_eq!(balances(&node).await, (0, 0));
}
