//! Steps, compensations and deadlines, in virtual time.

use akt::actor::MessageContext;
use akt_tests::support::Warnings;

use crate::saga::fixtures::*;

const NOTHING: Code = |_| Box::pin(async { Ok(0) });

#[tokio::test(start_paused = true)]
async fn transfer_completes_or_is_refunded_and_starts_once() {
    let node = World::default().node(0, NOTHING).await;
    node.grain::<Account>(1).deposit(100).await.unwrap();
    node.grain::<Account>(3).freeze(true).await.unwrap();
    for (id, input, result) in [
        ("paid", transfer(1, 2, 30), Ok(30)),
        ("refunded", transfer(1, 3, 20), Err("frozen")),
        ("refused", transfer(1, 2, 500), Err("short")),
    ] {
        let saga = node.saga::<Transfer>(id);
        assert_eq!(saga.status().await, Ok(SagaStatus::NotStarted));
        assert_eq!(saga.start(input).await, Ok(true));
        assert_eq!(saga.start(input).await, Ok(false));
        let expected = result.map_err(|error| SagaError::Failed(error.to_owned()));
        assert_eq!(soon(saga.result()).await, expected);
        assert_eq!(saga.start(input).await, Ok(false));
    }
    assert_eq!(
        join_all([1, 2, 3].map(|key| balance(&node, key))).await,
        [70, 30, 0]
    );
}

#[tokio::test(start_paused = true)]
async fn grain_starts_a_saga_with_a_durable_send() {
    let node = World::default().node(0, NOTHING).await;
    let account = node.grain::<Account>(1);
    let saga = node.saga::<Transfer>("a");
    account.deposit(5).await.unwrap();
    let start = account.send_transfer("a".into(), transfer(1, 2, 5));
    let (result, started) = tokio::join!(soon(saga.result()), async { start.await });
    assert_eq!((result, started), (Ok(5), Ok(())));
}

#[tokio::test(start_paused = true)]
async fn compensations_run_in_reverse_order() {
    let world = World::default();
    let (_node, saga) = world
        .run(|ctx| {
            Box::pin(async move {
                for name in ["a", "b", "c"] {
                    logged(ctx, name).await;
                }
                Err("no".to_owned())
            })
        })
        .await;
    assert_eq!(
        soon(saga.result()).await,
        Err(SagaError::Failed("no".into()))
    );
    assert_eq!(
        world.log.all(),
        ["a", "b", "c", "undo c", "undo b", "undo a"]
    );
    assert_eq!(saga.status().await, Ok(SagaStatus::Compensated));
}

#[tokio::test(start_paused = true)]
async fn step_keeps_its_key_across_error_and_timeout_retries() {
    let world = World::default();
    let (_node, saga) = world
        .run(|ctx| {
            Box::pin(async move {
                let mut sum = 0;
                for _ in 0..2 {
                    let log = log(ctx);
                    let attempt = |key: String| async move {
                        log.add(&key);
                        match log.count(&key) {
                            1 => Err("down".into()),
                            2 => std::future::pending().await,
                            count => Ok(count as u64),
                        }
                    };
                    sum += ctx.step("charge", attempt).await;
                }
                Ok(sum)
            })
        })
        .await;
    assert_eq!(soon(saga.result()).await, Ok(6));
    let mut keys = world.log.all();
    keys.dedup();
    assert_eq!((world.log.all().len(), keys.len()), (6, 2));
}

#[tokio::test(start_paused = true)]
async fn calls_reach_plain_grains_and_outlive_the_deadline_of_the_start() {
    let code: Code = |ctx| {
        Box::pin(async move {
            let counter = ctx.grain::<Counter>(1);
            let slow = counter.clone();
            let add = |_| async move {
                pass(10).await;
                Ok(slow.add(1).await?)
            };
            ctx.step("slow", add).await;
            Ok(ctx.call(counter.add(10)).await)
        })
    };
    let node = World::default().node(0, code).await;
    let saga = node.saga::<Script>("a");
    let hurried = MessageContext::new().within(secs(1));
    let started = hurried.scope(async { saga.start(Script).await });
    assert_eq!(started.await, Ok(true));
    pass(11).await;
    assert_eq!(saga.status().await, Ok(SagaStatus::Completed));
    assert_eq!(saga.result().await, Ok(11));
}

#[tokio::test(start_paused = true)]
async fn deadline_waits_for_the_call_in_progress_and_compensates_it() {
    let (node, saga) = World::default()
        .run(|ctx| {
            Box::pin(async move {
                ctx.set_deadline(secs(5));
                let account = ctx.grain::<Account>(1);
                ctx.call(account.hold()).await;
                ctx.compensate(account.withdraw(1));
                ctx.call(account.deposit(100)).await
            })
        })
        .await;
    pass(10).await;
    let step = "/grain/Account/1.hold".to_owned();
    assert_eq!(saga.status().await, Ok(SagaStatus::Running(step)));
    node.grain::<Account>(1).release(Some(0)).await.unwrap();
    assert_eq!(soon(saga.result()).await, Err(SagaError::TimedOut));
    assert_eq!(balance(&node, 1).await, 0);
}

#[tokio::test(start_paused = true)]
async fn cleared_deadline_does_not_apply() {
    let (_node, saga) = World::default()
        .run(|ctx| {
            Box::pin(async move {
                let start = ctx.now();
                ctx.set_deadline(secs(5));
                ctx.sleep(secs(4)).await;
                ctx.clear_deadline();
                ctx.sleep(secs(4)).await;
                Ok(ctx.now().duration_since(start).unwrap().as_secs())
            })
        })
        .await;
    assert_eq!(soon(saga.result()).await, Ok(8));
}

#[tokio::test(start_paused = true)]
async fn misuse_suspends_with_the_reason() {
    let cases: [(Code, &str); 5] = [
        (
            |_| Box::pin(async { panic!("planned") }),
            "panicked: planned",
        ),
        (|_| Box::pin(std::future::pending()), "use `ctx.step`"),
        (
            |ctx| {
                Box::pin(async move {
                    let account = ctx.grain::<Account>(1);
                    Ok(ctx.call(account.note("x".repeat(300_000))).await.len() as u64)
                })
            },
            "too large",
        ),
        (
            |ctx| {
                Box::pin(async move {
                    let large = |_| async { Ok("x".repeat(300_000)) };
                    Ok(ctx.step("large", large).await.len() as u64)
                })
            },
            "`large` took effect, but its result is lost",
        ),
        (
            |ctx| {
                Box::pin(async move {
                    loop {
                        let page = |_| async { Ok("x".repeat(200_000)) };
                        ctx.step("page", page).await;
                    }
                })
            },
            "the journal is full",
        ),
    ];
    for (code, reason) in cases {
        assert_suspended(&World::default().run(code).await.1, reason).await;
    }
}

#[tokio::test(start_paused = true)]
async fn invalid_id_is_an_error() {
    let node = World::default().node(0, NOTHING).await;
    let longest = node.saga::<Script>("é".repeat(508));
    assert_eq!(longest.start(Script).await, Ok(true));
    let saga = node.saga::<Script>("x".repeat(1017));
    let error = saga.start(Script).await.unwrap_err();
    assert!(error.to_string().contains("invalid grain key"), "{error}");
    assert_eq!(soon(saga.result()).await, Err(SagaError::Ask(error)));
}

#[tokio::test(start_paused = true)]
async fn compensation_fails_with_the_error_of_an_aliased_result() {
    let code: Code = |ctx| {
        Box::pin(async move {
            let account = ctx.grain::<Account>(1);
            ctx.call(account.freeze(true)).await;
            ctx.compensate(account.refund(5));
            Err("no".to_owned())
        })
    };
    let (node, saga) = World::default().run(code).await;
    pass(10).await;
    assert_suspended(&saga, "refund failed 3 times").await;
    node.grain::<Account>(1).freeze(false).await.unwrap();
    saga.resume().await.unwrap();
    let result = soon(saga.result()).await;
    assert_eq!(result, Err(SagaError::Failed("no".into())));
    assert_eq!(balance(&node, 1).await, 5);
}

#[tokio::test(start_paused = true)]
async fn attempt_that_fails_after_the_deadline_is_logged() {
    let code: Code = |ctx| {
        Box::pin(async move {
            ctx.set_deadline(secs(5));
            Ok(ctx.step("charge", |_| std::future::pending()).await)
        })
    };
    let warnings = Warnings::capture();
    let (_node, saga) = World::default().run(code).await;
    pass(21).await;
    assert_eq!(soon(saga.result()).await, Err(SagaError::TimedOut));
    let log = warnings.take();
    let is_report = |line: &str| line.contains("saga step failed") && line.contains("charge");
    assert!(log.lines().any(is_report), "{log}");
}
