//! Child sagas, parallel calls, and steps with a policy of their own.

use akt::base::backoff::Backoff;
use akt::saga::{FinalError, StepError};

use crate::saga::fixtures::*;

/// The saga `a` starts `b` and `c`, and `c` starts `d`. Each child waits for an approval.
const FAMILY: Code = |ctx| {
    Box::pin(async move {
        let (name, children): (_, &[_]) = match ctx.id() {
            "a" => ("a", &["b", "c"]),
            "b" => ("b", &[]),
            "c" => ("c", &["d"]),
            _ => ("d", &[]),
        };
        logged(ctx, name).await;
        let mut started = Vec::new();
        for id in children {
            started.push(ctx.start_child(*id, Script).await);
        }
        let mut digits = 0;
        for child in started {
            let result = ctx.join(child).await;
            digits = 10 * digits + result.map_err(|error| error.to_string())?;
        }
        match children {
            [] => match ctx.receive::<Approval>().await {
                Approval(0) => Err(format!("{name} was rejected")),
                Approval(number) => Ok(number),
            },
            _ => Ok(digits),
        }
    })
};

async fn approve(node: &Node, id: &str, number: u64) {
    let saga = node.saga::<Script>(id);
    saga.signal(Approval(number)).await.unwrap();
    pass(5).await;
}

fn undone(world: &World) -> Vec<String> {
    let mut log = world.log.all();
    log.retain(|line| line.starts_with("undo"));
    log
}

#[tokio::test(start_paused = true)]
async fn children_run_at_once_and_are_joined_in_order() {
    let world = World::default();
    let (node, _) = world.run(FAMILY).await;
    pass(5).await;
    approve(&node, "d", 2).await;
    assert_eq!(node.saga::<Script>("c").result().await, Ok(2));
    node.shutdown().await;

    let node = world.node(100, FAMILY).await;
    approve(&node, "b", 1).await;
    assert_eq!(soon(node.saga::<Script>("a").result()).await, Ok(12));
    pass(5).await;
    for id in ["a", "b", "c", "d"] {
        let history = node.saga::<Script>(id).history().await.unwrap();
        assert_eq!(history.status(), SagaStatus::Completed);
        assert_eq!(history.steps(), [], "{id} has dropped its journal");
    }
    assert_eq!(world.log.all().len(), 4);
}

#[tokio::test(start_paused = true)]
async fn failure_undoes_children_that_have_completed() {
    let world = World::default();
    let (node, saga) = world.run(FAMILY).await;
    approve(&node, "d", 2).await;
    approve(&node, "b", 0).await;
    let failed = SagaError::Failed("b was rejected".into());
    assert_eq!(soon(saga.result()).await, Err(failed));
    assert_eq!(undone(&world), ["undo b", "undo d", "undo c", "undo a"]);
    let child = node.saga::<Script>("d").result().await;
    assert_eq!(child, Err(SagaError::Canceled));
}

#[tokio::test(start_paused = true)]
async fn cancel_reaches_running_children() {
    let world = World::default();
    let (_node, saga) = world.run(FAMILY).await;
    pass(5).await;
    saga.cancel().await.unwrap();
    assert_eq!(soon(saga.result()).await, Err(SagaError::Canceled));
    assert_eq!(undone(&world), ["undo d", "undo c", "undo b", "undo a"]);
}

#[tokio::test(start_paused = true)]
async fn saga_with_the_same_id_is_not_taken_for_a_child() {
    let world = World::default();
    let node = world.node(0, FAMILY).await;
    let [saga, other] = ["a", "b"].map(|id| node.saga::<Script>(id));
    other.start(Script).await.unwrap();
    saga.start(Script).await.unwrap();
    assert_suspended(&saga, "a saga with this ID exists already").await;
    saga.cancel().await.unwrap();
    assert_eq!(soon(saga.result()).await, Err(SagaError::Canceled));
    approve(&node, "b", 3).await;
    assert_eq!(other.result().await, Ok(3));
}

#[tokio::test(start_paused = true)]
async fn parent_learns_of_an_abandoned_child() {
    let (node, saga) = World::default().run(FAMILY).await;
    pass(5).await;
    node.saga::<Script>("b").abandon().await.unwrap();
    let failed = SagaError::Failed("the saga was abandoned".into());
    assert_eq!(soon(saga.result()).await, Err(failed));
}

#[tokio::test(start_paused = true)]
async fn parallel_calls_return_in_order_and_precede_a_cancel() {
    let code: Code = |ctx| {
        Box::pin(async move {
            let accounts = [1, 2, 3].map(|key| ctx.grain::<Account>(key));
            let results = ctx.call_all(accounts.iter().map(AccountRef::hold)).await;
            for (account, result) in accounts.iter().zip(results) {
                let text = result.map_err(|failure| failure.took_effect);
                ctx.compensate(account.note(format!("{text:?}")));
            }
            ctx.sleep(secs(1)).await;
            Ok(0)
        })
    };
    let (node, saga) = World::default().run(code).await;
    pass(1).await;
    let balances = join_all([1, 2, 3].map(|key| balance(&node, key))).await;
    assert_eq!(balances, [1, 1, 1]);
    saga.cancel().await.unwrap();
    for (key, reply) in [(3, Some(30)), (2, None), (1, Some(10))] {
        node.grain::<Account>(key).release(reply).await.unwrap();
        pass(1).await;
    }
    assert_eq!(soon(saga.result()).await, Err(SagaError::Canceled));
    let notes = join_all([1, 2, 3].map(|key| notes(&node, key))).await;
    assert_eq!(notes.concat(), ["Ok(10)", "Err(true)", "Ok(30)"]);
}

#[tokio::test(start_paused = true)]
async fn policy_and_final_error_decide_when_a_step_fails() {
    let code: Code = |ctx| {
        Box::pin(async move {
            let policy = StepPolicy::new().attempts(5).backoff(Backoff::none());
            ctx.set_policy(policy.timeout(secs(2)));
            let slow = ctx.try_step("slow", |_| std::future::pending::<Result<(), _>>());
            assert!(slow.await.is_err());
            let declined = |_| async { Err::<(), StepError>(FinalError::new("declined").into()) };
            let failure = ctx.try_step("handled", declined).await.unwrap_err();
            assert_eq!(failure.reason, "declined");
            ctx.step("unhandled", declined).await;
            Ok(0)
        })
    };
    let (_node, saga) = World::default().run(code).await;
    let began = tokio::time::Instant::now();
    assert_suspended(&saga, "`unhandled` failed with a final error: declined").await;
    assert_eq!(began.elapsed().as_secs(), 10);
    let steps = saga.history().await.unwrap().steps().split_off(MARKERS);
    let failures = Vec::from_iter(steps.iter().map(|step| step.failures));
    assert_eq!(failures, [5, 1, 1]);
    assert_eq!(steps[1].result.as_deref(), Some("failed: declined"));
    assert_eq!(steps[2].ended, None);
}

#[tokio::test(start_paused = true)]
async fn attempts_that_end_with_their_host_count() {
    let code: Code = |ctx| {
        Box::pin(async move {
            logged(ctx, "a").await;
            let log = log(ctx);
            let hangs = move |_| async move {
                log.add("attempt");
                std::future::pending().await
            };
            Ok(ctx.step("hangs", hangs).await)
        })
    };
    for cancels in [false, true] {
        let world = World::default();
        let (mut node, saga) = world.run(code).await;
        pass(1).await;
        if cancels {
            saga.cancel().await.unwrap();
        }
        for restart in 1..=3 {
            node.shutdown().await;
            node = world.node(restart * 1000, code).await;
            pass(10).await;
        }
        let saga = node.saga::<Script>("a");
        let mut expected = vec!["a", "attempt", "attempt", "attempt"];
        if cancels {
            assert_eq!(saga.result().await, Err(SagaError::Canceled));
            expected.push("undo a");
        } else {
            assert_suspended(&saga, "failed 3 times: its host stopped or crashed").await;
        }
        assert_eq!(world.log.all(), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn child_is_kept_for_parent_and_asked_again_if_purged() {
    let world = World::default();
    let code: Code = |ctx| {
        Box::pin(async move {
            match ctx.id() {
                "done" => logged(ctx, "done").await,
                "waiting" => {
                    ctx.receive::<Approval>().await;
                }
                _ => {
                    ctx.start_child("done", Script).await;
                    let child = ctx.start_child("waiting", Script).await;
                    ctx.join(child).await.map_err(|error| error.to_string())?;
                }
            }
            Ok(0)
        })
    };
    let (node, parent) = world.run(code).await;
    pass(600).await;
    let done = node.saga::<Script>("done");
    assert_eq!(done.delete().await, Ok(SagaStatus::Completed));
    damage(&world, "waiting").await;
    let sagas = node.sagas::<Script>();
    sagas.abandon_damaged("waiting").await.unwrap();
    parent.resume().await.unwrap();
    let failed = SagaError::Failed("the saga was abandoned".into());
    assert_eq!(soon(parent.result()).await, Err(failed));
    assert_eq!(world.log.all(), ["done", "undo done"]);
}

#[tokio::test(start_paused = true)]
async fn oversized_parallel_calls_suspend_before_any_is_sent() {
    let code: Code = |ctx| {
        Box::pin(async move {
            let account = ctx.grain::<Account>(1);
            let calls = (0..256).map(|_| account.note("x".repeat(17 << 10)));
            Ok(ctx.call_all(calls).await.len() as u64)
        })
    };
    let (node, saga) = World::default().run(code).await;
    assert_suspended(&saga, "the calls of `call_all` have").await;
    assert!(notes(&node, 1).await.is_empty());
}
