//! How often the function of a long saga runs.

use akt::testkit::TestKit;
use akt_tests::support::{OnDrop, Wait, virtual_time};

use crate::saga::fixtures::*;

const STEPS: usize = 70;

/// Makes the journal long. Logs each run of the function, and its end.
async fn begin(ctx: &mut SagaCtx) -> OnDrop {
    log(ctx).add("run");
    let guard = OnDrop(log(ctx), "dropped");
    for _ in 0..STEPS {
        ctx.step("empty", |_| async { Ok(()) }).await;
    }
    guard
}

const WAITS: Code = |ctx| {
    Box::pin(async move {
        let _guard = begin(ctx).await;
        logged(ctx, "a").await;
        ctx.set_deadline(secs(5));
        Ok(ctx.receive::<Approval>().await.0)
    })
};

fn running_functions(log: &Log) -> usize {
    log.count("run") - log.count("dropped")
}

#[tokio::test(start_paused = true)]
async fn no_kind_of_step_replays_a_long_saga() {
    let code: Code = |ctx| {
        Box::pin(async move {
            let _guard = begin(ctx).await;
            let accounts = [1, 2].map(|key| ctx.grain::<Account>(key));
            let mut total = 0;
            for round in 0..10 {
                total += ctx.receive::<Approval>().await.0;
                assert!(ctx.patched(&format!("round {round}")));
                ctx.call(accounts[0].deposit(1)).await?;
                let calls = accounts.iter().map(|account| account.deposit(1));
                assert_eq!(ctx.call_all(calls).await.len(), 2);
                let child = ctx.start_child(round.to_string(), transfer(1, 2, 1)).await;
                ctx.join(child).await.unwrap();
                ctx.sleep(secs(1) / 10).await;
                total += ctx.step("one", |_| async { Ok(1_u64) }).await;
                ctx.set_progress(total.to_string());
            }
            Ok(total + ctx.receive::<Approval>().await.0)
        })
    };
    let world = World::default();
    let (node, saga) = world.run(code).await;
    pass(1).await;
    let runs = world.log.count("run");
    for _ in 0..10 {
        saga.signal(Approval(2)).await.unwrap();
    }
    pass(5).await;
    assert_eq!(saga.history().await.unwrap().progress(), Some("30"));
    assert_eq!(world.log.count("run"), runs);
    node.shutdown().await;
    assert_eq!(running_functions(&world.log), 0);

    let node = world.node(10, code).await;
    let saga = node.saga::<Script>("a");
    saga.signal(Approval(5)).await.unwrap();
    assert_eq!(soon(saga.result()).await, Ok(35));
    assert_eq!(balance(&node, 2).await, 20);
}

#[tokio::test(start_paused = true)]
async fn deadline_compensates_a_running_function() {
    let world = World::default();
    let (_node, saga) = world.run(WAITS).await;
    assert_eq!(soon(saga.result()).await, Err(SagaError::TimedOut));
    assert_eq!(world.log.count("undo a"), 1);
    assert_eq!(running_functions(&world.log), 0);
}

#[tokio::test(start_paused = true)]
async fn only_a_failed_compensation_replays_a_long_saga() {
    let code: Code = |ctx| {
        Box::pin(async move {
            let _guard = begin(ctx).await;
            let account = ctx.grain::<Account>(1);
            for number in 0..20 {
                ctx.compensate(account.note(number.to_string()));
                let log = log(ctx);
                ctx.compensate_with("undo", move |key| async move {
                    log.add(format!("key {key}"));
                    if number == 10 && log.count(&format!("key {key}")) == 1 {
                        return Err("planned".into());
                    }
                    Ok(())
                });
            }
            ctx.sleep(secs(1000)).await;
            Ok(0)
        })
    };
    let world = World::default();
    let (node, saga) = world.run(code).await;
    pass(1).await;
    let before = world.log.count("run");
    saga.cancel().await.unwrap();
    assert_eq!(soon(saga.result()).await, Err(SagaError::Canceled));

    let runs = world.log.count("run") - before;
    assert!(runs < 15, "{runs} replays for 40 compensations");
    let expected: Vec<_> = (0..20).rev().map(|number| number.to_string()).collect();
    assert_eq!(notes(&node, 1).await, expected);
    // The retry gets the key of its first attempt, and no other compensation does.
    let mut keys = world.log.all();
    keys.retain(|entry| entry.starts_with("key "));
    assert_eq!(keys.len(), 21);
    assert_eq!(std::collections::BTreeSet::from_iter(keys).len(), 20);
}

#[tokio::test(start_paused = true)]
async fn abandoning_drops_the_function() {
    let world = World::default();
    let (_node, saga) = world.run(WAITS).await;
    pass(1).await;
    assert_eq!(running_functions(&world.log), 1);
    saga.abandon().await.unwrap();
    assert_eq!(running_functions(&world.log), 0);
}

#[tokio::test(start_paused = true)]
async fn late_step_is_retried_with_its_key() {
    let code: Code = |ctx| {
        Box::pin(async move {
            let _guard = begin(ctx).await;
            let log = log(ctx);
            let fails_once = |key: String| async move {
                log.add(key.as_str());
                match log.count(&key) {
                    1 => Err("planned".into()),
                    attempts => Ok(attempts as u64),
                }
            };
            Ok(ctx.step("charge", fails_once).await)
        })
    };
    let (_node, saga) = World::default().run(code).await;
    assert_eq!(soon(saga.result()).await, Ok(2));
}

#[tokio::test(start_paused = true)]
async fn late_panic_suspends() {
    let code: Code = |ctx| {
        Box::pin(async move {
            let _guard = begin(ctx).await;
            panic!("planned")
        })
    };
    let (_node, saga) = World::default().run(code).await;
    assert_suspended(&saga, "planned").await;
}

#[test]
fn test_kit_replays_after_every_step() {
    TestKit::builder().saga::<Script>().run(async |kit| {
        let log = Log::default();
        kit.system()
            .insert_extension(std::sync::Arc::new(log.clone()));
        kit.system().insert_extension(std::sync::Arc::new(WAITS));
        let saga = kit.saga::<Script>("a");
        saga.signal(Approval(1)).await.unwrap();
        saga.start(Script).await.unwrap();
        assert_eq!(saga.result().await, Ok(1));
        assert!(log.count("run") > STEPS);
    });
}

#[message]
struct Locking;

impl Saga for Locking {
    const NAME: &'static str = "Locking";
    const ALWAYS_REPLAY: bool = true;
    type Output = u64;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<u64, String> {
        static LOCK: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
        let _guard = LOCK.try_lock().unwrap();
        let mut unlocked = 0;
        for _ in 0..STEPS {
            let is_unlocked = |_| async { Ok(LOCK.try_lock().is_ok()) };
            unlocked += u64::from(ctx.step("probe", is_unlocked).await);
        }
        Ok(unlocked)
    }
}

#[tokio::test(start_paused = true)]
async fn kind_that_always_replays_holds_nothing_during_a_step() {
    let builder = scripted(MemoryStore::new(), 0, WAITS).saga::<Locking>();
    let node = builder.start().await.unwrap();
    let saga = node.saga::<Locking>("a");
    saga.start(Locking).await.unwrap();
    assert_eq!(soon(saga.result()).await, Ok(STEPS as u64));
}

/// Recurses until it has used at least `bytes` of the stack.
fn use_stack(bytes: usize) {
    let frame = [0_u8; 1 << 16];
    if let Some(left) = bytes.checked_sub(frame.len()) {
        use_stack(left);
    }
    std::hint::black_box(&frame);
}

#[test]
fn long_saga_has_as_much_stack_as_a_short_one() {
    const MIB: usize = 1 << 20;
    let code: Code = |ctx| {
        Box::pin(async move {
            let needed = ctx.id().parse().unwrap();
            for _ in 0..70 {
                ctx.call(ctx.grain::<Account>(1).deposit(1)).await?;
            }
            use_stack(needed);
            Ok(0)
        })
    };
    for needed in [3 * MIB, 20 * MIB] {
        let run = move || {
            virtual_time().wait(async {
                let node = World::default().node(0, code).await;
                let saga = node.saga::<Script>(needed.to_string());
                saga.start(Script).await.unwrap();
                assert_eq!(saga.result().await, Ok(0));
            });
        };
        let thread = std::thread::Builder::new().stack_size(needed + 2 * MIB);
        thread.spawn(run).unwrap().join().unwrap();
    }
}
