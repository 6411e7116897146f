//! Sagas whose code changes while they run.

use std::collections::HashSet;

use akt::saga::SagaHistory;

use crate::saga::fixtures::*;

/// Withdraws each amount, and then waits for an approval.
async fn charge(ctx: &mut SagaCtx, amounts: &[u64]) -> Result<u64, String> {
    for amount in amounts {
        ctx.call(ctx.grain::<Account>(1).withdraw(*amount)).await?;
    }
    Ok(ctx.receive::<Approval>().await.0)
}

async fn charged(world: &World, code: Code) -> (Node, SagaRef<Script>) {
    let node = world.node(0, code).await;
    node.grain::<Account>(1).deposit(1000).await.unwrap();
    let saga = node.saga::<Script>("a");
    saga.start(Script).await.unwrap();
    pass(1).await;
    (node, saga)
}

#[tokio::test(start_paused = true)]
async fn other_arguments_suspend_until_the_code_matches() {
    let old: Code = |ctx| Box::pin(charge(ctx, &[100]));
    let (node, saga) = charged(&World::default(), old).await;
    deploy(&node, |ctx| Box::pin(charge(ctx, &[3, 100])));
    saga.signal(Approval(1)).await.unwrap();
    let difference = "step 2 was /grain/Account/1.withdraw(amount: 100), but is now \
                      /grain/Account/1.withdraw(amount: 3)";
    assert_suspended(&saga, difference).await;
    pass(600).await;
    assert_eq!(balance(&node, 1).await, 900);

    deploy(&node, old);
    pass(100).await;
    assert_eq!(saga.result().await, Ok(1));
    assert!(node.suspended_sagas::<Script>(9).await.unwrap().is_empty());
}

#[tokio::test(start_paused = true)]
async fn operator_accepts_one_difference_at_a_time() {
    let (node, saga) = charged(&World::default(), |ctx| Box::pin(charge(ctx, &[1, 2]))).await;
    deploy(&node, |ctx| Box::pin(charge(ctx, &[10, 20])));
    saga.signal(Approval(1)).await.unwrap();
    for place in ["step 2 was", "step 3 was"] {
        saga.resume().await.unwrap();
        assert_suspended(&saga, place).await;
        saga.accept().await.unwrap();
    }
    assert_eq!(soon(saga.result()).await, Ok(1));
    assert_eq!(balance(&node, 1).await, 997);
}

#[tokio::test(start_paused = true)]
async fn inserted_compensation_does_not_repeat_another() {
    async fn refund(ctx: &mut SagaCtx, amounts: &[u64]) -> Result<u64, String> {
        ctx.compensate(ctx.grain::<Account>(2).hold());
        for amount in amounts {
            ctx.compensate(ctx.grain::<Account>(1).deposit(*amount));
        }
        Err("planned".into())
    }
    let (node, saga) = charged(&World::default(), |ctx| Box::pin(refund(ctx, &[100]))).await;
    deploy(&node, |ctx| Box::pin(refund(ctx, &[100, 3])));
    node.grain::<Account>(2).release(Some(0)).await.unwrap();
    assert_suspended(&saga, "compensation 1 was").await;
    assert_eq!(balance(&node, 1).await, 1100);
}

/// Defines a release of a saga and of the grain that it calls. The body follows that call.
macro_rules! release {
    ($module:ident { $($field:ident)? }, $compares:literal, |$this:ident, $ctx:ident| $body:block) => {
        mod $module {
            use super::*;

            #[message(name = "Basket")]
            #[derive(Default)]
            pub struct Basket {
                pub items: HashSet<u64>,
                pub total: u64,
                $(#[default] pub $field: bool,)?
            }

            #[grain(key = u64, name = "Till", durable)]
            #[derive(Default)]
            pub struct Till;

            #[handlers]
            impl Till {
                #[handler]
                pub fn ring(&self, basket: Basket) -> u64 {
                    basket.total
                }
            }

            #[message(name = "Order")]
            #[derive(Default)]
            pub struct Order {
                $(#[default] pub $field: bool,)?
            }

            impl Saga for Order {
                const NAME: &'static str = "Order";
                const COMPARE_ARGUMENTS: bool = $compares;
                type Output = u64;
                type Error = String;

                async fn run($this, $ctx: &mut SagaCtx) -> Result<u64, String> {
                    let mut basket = Basket::default();
                    basket.items.extend(0..50);
                    basket.total += if $compares { 5 } else { 6 };
                    let total = $ctx.call($ctx.grain::<Till>(1).ring(basket)).await;
                    $body;
                    Ok(total)
                }
            }

            pub async fn node(world: &World, seconds: u64) -> Node {
                let log = world.log.clone();
                let now = std::time::UNIX_EPOCH + secs(seconds);
                let builder = builder(world.store.clone());
                let builder = builder.system(|system| system.wall_clock_from(now).extension(log));
                builder.grain::<Till>().saga::<Order>().start().await.unwrap()
            }
        }
    };
}

release!(v1 {}, true, |self, ctx| {
    ctx.sleep(secs(100)).await;
    logged(ctx, "ship").await;
});

release!(v2 { checks_fraud }, true, |self, ctx| {
    ctx.sleep(secs(100)).await;
    if self.checks_fraud {
        logged(ctx, "fraud check").await;
    }
    logged(ctx, "ship").await;
});

release!(unchecked {}, false, |self, ctx| {
    ctx.sleep(secs(100)).await;
});

#[tokio::test(start_paused = true)]
async fn input_of_newer_code_waits_for_that_code() {
    let world = World::default();
    let old = v1::node(&world, 0).await;
    // A caller with the new type stores the call, and the old host handles it.
    #[grain(key = u64, name = "Starter", durable)]
    #[derive(Default)]
    struct Starter;

    #[handlers]
    impl Starter {
        #[handler]
        pub fn start(&self, ctx: &mut Ctx<Self>) {
            let order = v2::Order { checks_fraud: true };
            ctx.send_durable(ctx.saga("a").start(order));
        }
    }
    let caller = builder(world.store.clone()).grain::<Starter>();
    let caller = caller.system(|system| system.wall_clock_from(std::time::UNIX_EPOCH));
    let caller = caller.exclusive_store(false).start().await.unwrap();
    caller.grain::<Starter>(1).start().await.unwrap();
    caller.shutdown().await;

    let saga = old.saga::<v1::Order>("a");
    let result = tokio::time::timeout(secs(500), saga.result()).await;
    assert!(result.is_err(), "{result:?}");
    let status = saga.status().await.unwrap().to_string();
    assert!(status.contains(r#"{"checks_fraud"}"#), "{status}");
    old.shutdown().await;

    let new = v2::node(&world, 600).await;
    pass(200).await;
    assert_eq!(new.saga::<v2::Order>("a").result().await, Ok(5));
    assert_eq!(world.log.all(), ["fraud check", "ship"]);
}

#[tokio::test(start_paused = true)]
async fn replay_ignores_set_order_and_new_fields_and_allows_opt_out() {
    for opts_out in [false, true] {
        let world = World::default();
        let node = v1::node(&world, 0).await;
        node.saga("a").start(v1::Order {}).await.unwrap();
        pass(1).await;
        node.shutdown().await;
        let result = if opts_out {
            let node = unchecked::node(&world, 200).await;
            soon(node.saga::<unchecked::Order>("a").result()).await
        } else {
            let node = v2::node(&world, 200).await;
            soon(node.saga::<v2::Order>("a").result()).await
        };
        assert_eq!(result, Ok(5));
    }
}

#[derive(Clone, Copy)]
enum Patch {
    Absent,
    Added,
    Retired,
    Removed,
}

/// Waits for an approval before and after the place of the patch.
async fn patched(ctx: &mut SagaCtx, patch: Patch) -> Result<u64, String> {
    ctx.receive::<Approval>().await;
    let checks = match patch {
        Patch::Absent => false,
        Patch::Added => ctx.patched("check"),
        Patch::Retired => {
            ctx.retire_patch("check");
            true
        }
        Patch::Removed => true,
    };
    if checks {
        logged(ctx, "check").await;
    }
    ctx.receive::<Approval>().await;
    Ok(checks.into())
}

const ABSENT: Code = |ctx| Box::pin(patched(ctx, Patch::Absent));
const ADDED: Code = |ctx| Box::pin(patched(ctx, Patch::Added));
const RETIRED: Code = |ctx| Box::pin(patched(ctx, Patch::Retired));
const REMOVED: Code = |ctx| Box::pin(patched(ctx, Patch::Removed));

/// Runs a saga past the patch under `first`, and gives it its last approval under `second`.
async fn switched(first: Code, second: Code) -> (Node, SagaRef<Script>) {
    let (node, saga) = World::default().run(ABSENT).await;
    for code in [first, second] {
        deploy(&node, code);
        saga.signal(Approval(0)).await.unwrap();
        pass(1).await;
    }
    (node, saga)
}

#[tokio::test(start_paused = true)]
async fn patch_branches_old_and_new_sagas_until_it_is_removed() {
    let switches = [
        (ABSENT, ADDED, 0),
        (ADDED, ADDED, 1),
        (ADDED, RETIRED, 1),
        (RETIRED, ADDED, 1),
        (RETIRED, REMOVED, 1),
        (REMOVED, RETIRED, 1),
    ];
    for (index, (first, second, expected)) in switches.into_iter().enumerate() {
        let (_node, saga) = switched(first, second).await;
        assert_eq!(soon(saga.result()).await, Ok(expected), "switch {index}");
    }
    let (_node, saga) = switched(ABSENT, RETIRED).await;
    assert_suspended(&saga, "but is now `check`").await;
}

#[tokio::test(start_paused = true)]
async fn patched_saga_waits_out_a_rollback() {
    let (node, saga) = switched(ADDED, ABSENT).await;
    let result = tokio::time::timeout(secs(500), saga.result()).await;
    assert!(result.is_err(), "{result:?}");
    assert_eq!(node.suspended_sagas::<Script>(9).await.unwrap(), ["a"]);
    deploy(&node, ADDED);
    pass(100).await;
    assert_eq!(saga.result().await, Ok(1));
}

/// Has an entry, a signal or a wait of each kind that the first stored journals lack.
const EXTENDED: Code = |ctx| {
    Box::pin(async move {
        let account = ctx.grain::<Account>(1);
        let first = ctx.receive::<Approval>().await.0;
        ctx.patched("a");
        ctx.retire_patch("b");
        ctx.call_all([1, 2].map(|amount| account.deposit(amount)))
            .await;
        ctx.set_policy(StepPolicy::new().attempts(1));
        let failed = ctx.try_step("fails", |_| async { Err::<(), _>("no".into()) });
        failed.await.unwrap_err();
        let child = ctx.start_child("child", transfer(1, 2, first)).await;
        ctx.join(child).await.map_err(|error| error.to_string())?;
        ctx.set_progress("sleeping");
        ctx.sleep(secs(1000)).await;
        Err(ctx.receive::<Approval>().await.0.to_string())
    })
};

async fn start_extended(node: &Node) -> SagaRef<Script> {
    let saga = node.saga::<Script>("a");
    saga.signal(Approval(3)).await.unwrap();
    saga.signal(Approval(4)).await.unwrap();
    saga.start(Script).await.unwrap();
    soon(async {
        while saga.history().await.unwrap().progress().is_none() {
            pass(1).await
        }
    })
    .await;
    saga
}

#[tokio::test(start_paused = true)]
async fn exported_history_is_replayed_against_other_code() {
    let node = World::default().node(0, EXTENDED).await;
    let history = start_extended(&node).await.history().await.unwrap();
    let exported = history.to_bytes().unwrap();
    if let Ok(golden) = std::env::var("AKT_GOLDEN_HISTORY") {
        std::fs::write(golden, &exported).unwrap();
    }
    assert!(SagaHistory::from_bytes(&exported[..exported.len() - 1]).is_err());
    // The stored saga has XXH3 keys, and so no marker.
    let stored = std::fs::read("compat/saga-history-1.bin").unwrap();
    for (bytes, markers) in [(exported, MARKERS), (stored, 0)] {
        let history = SagaHistory::from_bytes(&bytes).unwrap();
        let steps = history.steps().split_off(markers);
        assert_eq!(steps.len(), 9);
        assert_eq!(steps[4].arguments.as_deref(), Some("amount: 2"));
        assert_eq!(steps[4].result.as_deref(), Some("Ok(3)"));

        // This system has no store and no grains.
        let system = ActorSystem::builder("test")
            .extension(EXTENDED)
            .start()
            .unwrap();
        assert_eq!(history.replay::<Script>(&system), Ok(()));
        assert!(history.replay::<Transfer>(&system).is_err());
        system.insert_extension(std::sync::Arc::new(ADDED));
        let error = history.replay::<Script>(&system).unwrap_err().to_string();
        let expected = format!("step {} was patch `a`", markers + 2);
        assert!(error.contains(&expected), "{error}");
    }
}

#[tokio::test]
async fn extended_journal_format_1() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sample.db");
    let url = format!("sqlite:{}", path.display());
    if let Ok(golden) = std::env::var("AKT_GOLDEN_SQLITE") {
        let node = scripted(&*url, 0, EXTENDED).start().await.unwrap();
        start_extended(&node).await;
        node.shutdown().await;
        let db = rusqlite::Connection::open(&path).unwrap();
        db.execute("VACUUM INTO ?", [golden]).unwrap();
        return;
    }
    std::fs::copy("compat/extended-sagas-1.sqlite", &path).unwrap();
    let node = scripted(&*url, 2000, EXTENDED).start().await.unwrap();
    let result = soon(node.saga::<Script>("a").result()).await;
    assert_eq!(result, Err(SagaError::Failed("4".into())));
    // The child has run its compensation, which returns the money to the first account.
    assert_eq!(balance(&node, 1).await, 3);
}

#[message(name = "Stable")]
struct Stable;

impl Saga for Stable {
    const NAME: &'static str = "Stable";
    const STABLE_KEYS: bool = true;
    const SHA256_KEYS: bool = true;
    type Output = Vec<String>;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<Vec<String>, String> {
        let mut keys = Vec::new();
        for name in ["a", "b", "a"] {
            keys.push(ctx.step(name, |key| async { Ok(key) }).await);
        }
        Ok(keys)
    }
}

#[tokio::test(start_paused = true)]
async fn stable_keys_depend_only_on_the_id_and_the_step() {
    let keys = async |id, seconds| {
        let builder = scripted(MemoryStore::new(), seconds, ABSENT).saga::<Stable>();
        let node = builder.start().await.unwrap();
        node.saga(id).start(Stable).await.unwrap();
        soon(node.saga::<Stable>(id).result()).await.unwrap()
    };
    let first = keys("a", 0).await;
    assert_eq!(keys("a", 500).await, first);
    let all = [first, keys("b", 0).await].concat();
    assert_eq!(HashSet::<String>::from_iter(all).len(), 6);
}

/// Books this many items, and then refunds them.
#[message(name = "Bookings")]
struct Bookings(u8);

impl Saga for Bookings {
    const NAME: &'static str = "Bookings";
    const STABLE_KEYS: bool = true;
    const SHA256_KEYS: bool = true;
    type Output = ();
    type Error = ();

    async fn run(self, ctx: &mut SagaCtx) -> Result<(), ()> {
        for item in 0..self.0 {
            let log = log(ctx);
            ctx.compensate_with("refund", move |key| async move {
                log.add(format!("{item} {key}"));
                Ok(())
            });
        }
        Err(())
    }
}

#[tokio::test(start_paused = true)]
async fn stable_key_of_a_compensation_does_not_depend_on_later_ones() {
    let refunds = async |items| {
        let log = Log::default();
        let extension = log.clone();
        let builder = builder(MemoryStore::new()).system(|system| system.extension(extension));
        let node = builder.saga::<Bookings>().start().await.unwrap();
        node.saga("a").start(Bookings(items)).await.unwrap();
        soon(node.saga::<Bookings>("a").result()).await.unwrap_err();
        log.all()
    };
    assert_eq!(refunds(3).await[1..], refunds(2).await);
}

#[tokio::test(start_paused = true)]
async fn patch_result_is_stable_within_saga() {
    let old: Code = |ctx| Box::pin(async move { Ok(ctx.receive::<Approval>().await.0) });
    let world = World::default();
    let (node, saga) = world.run(old).await;
    deploy(&node, |ctx| {
        Box::pin(async move {
            if ctx.patched("hold") {
                logged(ctx, "hold").await;
            }
            let approval = ctx.receive::<Approval>().await;
            if ctx.patched("hold") {
                logged(ctx, "release").await;
            }
            Ok(approval.0)
        })
    });
    let later = node.saga::<Script>("b");
    later.start(Script).await.unwrap();
    for saga in [saga, later] {
        saga.signal(Approval(1)).await.unwrap();
        assert_eq!(soon(saga.result()).await, Ok(1));
    }
    assert_eq!(world.log.all(), ["hold", "release"]);
}
