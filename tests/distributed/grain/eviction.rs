//! Limits on active grains: `max_active`, the memory threshold and the system's policy.

use std::time::Duration;

use akt::Node;
use akt::grain::{GrainKind, MemoryThreshold};
use akt::node::NodeBuilder;
use akt::persistence::MemoryStore;
use akt::prelude::*;
use akt::saga::{Saga, SagaCtx};
use akt::system::Eviction;
use akt::telemetry::Metrics;
use akt_tests::support::{Wait, soon, threads, virtual_time};
use futures_util::future::join_all;

const SECOND: Duration = Duration::from_secs(1);
const HOUR: Duration = Duration::from_secs(3600);

type Script = Box<dyn FnOnce(&mut Ctx<Counter>) + Send>;

#[grain(key = u64, name = "it.Counter", durable, states(Open, Closed))]
#[derive(Default)]
struct Counter {
    count: u64,
}

#[handlers]
impl Counter {
    #[handler]
    pub fn add(&mut self) -> u64 {
        self.count += 1;
        self.count
    }

    #[handler(message)]
    pub fn on_price(&mut self, _price: u64) {}

    #[handler]
    pub async fn wait(&self) {
        pass(HOUR).await;
    }

    #[handler]
    pub fn reply_later(&self) -> impl Future<Output = ()> + Send + 'static {
        pass(HOUR)
    }

    #[handler(local)]
    pub fn script(&mut self, script: Script, ctx: &mut Ctx<Self>) {
        script(ctx);
    }
}

#[grain(key = u64, name = "it.Cached", durable)]
#[derive(Default)]
struct Cached {
    stored: u64,
    #[transient]
    cache: u64,
}

#[handlers]
impl Cached {
    #[handler]
    pub fn add(&mut self) -> u64 {
        self.stored += 1;
        self.cache += 1;
        self.cache
    }
}

#[grain(key = u64, name = "it.Plain")]
#[derive(Default)]
struct Plain {
    data: Vec<u8>,
}

#[handlers]
impl Plain {
    #[handler]
    pub fn grow(&mut self, bytes: u32) -> u64 {
        self.data.extend(vec![1; bytes as usize]);
        self.data.len() as u64
    }
}

/// Its stop hook takes a while, and changes the state.
#[grain(key = u64, name = "it.SlowStop", durable)]
#[derive(Default)]
struct SlowStop {
    items: Vec<u64>,
}

#[handlers]
impl SlowStop {
    #[handler]
    pub fn push(&mut self, item: u64) -> Vec<u64> {
        self.items.push(item);
        self.items.clone()
    }

    #[on(stop)]
    async fn stop(&mut self) {
        pass(4 * SECOND).await;
        self.items.push(0);
    }
}

#[actor]
struct Idler;

#[handlers]
impl Idler {}

/// Lets time pass, running everything that becomes due.
async fn pass(duration: Duration) {
    let _ = tokio::time::timeout(duration, std::future::pending::<()>()).await;
}

/// The threshold is off, so that the tests do not depend on the machine's memory.
fn builder() -> NodeBuilder {
    Node::builder("eviction")
        .read_env(false)
        .handle_signals(false)
        .store(MemoryStore::new())
        .grains(|grains| grains.memory_threshold(MemoryThreshold::Off))
}

fn limited(max_active: usize) -> NodeBuilder {
    builder().grain_kind(GrainKind::<Counter>::default().max_active(max_active))
}

fn policy(limit: usize) -> NodeBuilder {
    let eviction = Eviction::lru(limit).fraction(0.0).every(SECOND);
    builder().system(|system| system.eviction(eviction))
}

fn run(builder: NodeBuilder, test: impl AsyncFnOnce(&Node)) {
    virtual_time().wait(async {
        let node = builder.start().await.unwrap();
        // Turns metrics on.
        drop(Metrics::of(node.system()));
        test(&node).await;
        node.shutdown().await;
    });
}

async fn add(node: &Node, key: u64) -> u64 {
    soon(node.grain::<Counter>(key).add()).await.unwrap()
}

async fn script(node: &Node, key: u64, script: impl FnOnce(&mut Ctx<Counter>) + Send + 'static) {
    let counter = node.grain::<Counter>(key);
    soon(counter.script(Box::new(script))).await.unwrap();
}

/// Returns the keys below 100 whose counters are active.
fn active(node: &Node) -> Vec<u64> {
    let explain = |key: &u64| node.grains().explain::<Counter>(key).unwrap();
    (0..100).filter(|key| explain(key).is_active_here).collect()
}

fn metric(node: &Node, series: &str) -> f64 {
    let text = Metrics::of(node.system()).prometheus();
    let value = text.lines().find_map(|line| line.strip_prefix(series));
    value.expect(series).trim().parse().unwrap()
}

fn evictions(node: &Node, reason: &str) -> f64 {
    let labels = format!(r#"kind="it.Counter",reason="{reason}""#);
    metric(node, &format!("akt_grain_evictions_total{{{labels}}}"))
}

#[test]
fn limit_evicts_the_least_recently_used() {
    run(limited(4), async |node| {
        for key in [0, 1, 2, 3, 1, 0, 2] {
            add(node, key).await;
            pass(3 * SECOND).await;
        }
        assert_eq!(active(node), [0, 1, 2, 3]);
        add(node, 4).await;
        add(node, 5).await;
        pass(SECOND / 4).await;
        assert_eq!(active(node), [0, 2, 4, 5]);
        assert_eq!(evictions(node, "max_active"), 2.0);
        assert_eq!(add(node, 1).await, 3, "the state is loaded again");
    });
}

#[test]
fn working_set_above_the_limit_stays() {
    run(limited(5), async |node| {
        for _ in 0..40 {
            join_all((0..20).map(|key| add(node, key))).await;
            pass(SECOND * 9 / 10).await;
        }
        assert_eq!(evictions(node, "max_active"), 0.0);
        pass(2 * SECOND).await;
        assert_eq!(node.grains().count(), 5);
    });
}

#[test]
fn stream_of_new_keys_stays_near_the_limit() {
    let kind = GrainKind::<Plain>::default().max_active(1500);
    run(builder().grain_kind(kind), async |node| {
        for key in 0..10_000 {
            soon(node.grain::<Plain>(key).grow(1)).await.unwrap();
            assert!(node.grains().count() <= 1600, "at key {key}");
            pass(Duration::from_millis(1)).await;
        }
        pass(SECOND).await;
        assert_eq!(node.grains().count(), 1500);
    });
}

#[test]
fn busy_grains_and_singletons_stay() {
    let kind = GrainKind::<Counter>::default().singleton(0).max_active(0);
    run(builder().grain_kind(kind), async |node| {
        add(node, 0).await;
        node.grain::<Counter>(1).wait().tell().unwrap();
        node.grain::<Counter>(2).reply_later().tell().unwrap();
        script(node, 3, |ctx| {
            ctx.pipe(pass(HOUR)).tell(|me, _| me.add());
        })
        .await;
        script(node, 4, |ctx| drop(ctx.spawn(Idler).start().unwrap())).await;
        script(node, 5, |ctx| ctx.pause_passivation()).await;
        script(node, 6, |ctx| ctx.timer("t").after(HOUR, |me| me.add())).await;
        script(node, 7, |ctx| ctx.timer("t").every(HOUR, |me| me.add())).await;
        add(node, 8).await;
        pass(20 * SECOND).await;
        assert_eq!(active(node), [0, 1, 2, 3, 4, 5, 6]);
        assert_eq!(evictions(node, "max_active"), 2.0);

        script(node, 5, |ctx| ctx.resume_passivation()).await;
        pass(20 * SECOND).await;
        assert_eq!(active(node), [0, 1, 2, 3, 4, 6]);
    });
}

#[test]
fn messages_during_an_eviction_reach_the_next_activation() {
    let kind = GrainKind::<SlowStop>::default().max_active(0);
    run(builder().grain_kind(kind), async |node| {
        let grain = node.grain::<SlowStop>(1);
        soon(grain.push(1)).await.unwrap();
        pass(3 * SECOND).await;
        grain.push(2).tell().unwrap();
        assert_eq!(grain.push(3).await.unwrap(), [1, 0, 2, 3]);
        pass(10 * SECOND).await;
        assert_eq!(node.grains().count(), 0, "the successor is evicted too");
    });
}

#[test]
fn calls_that_race_with_evictions_are_handled_once() {
    threads(2).wait(async {
        let builder = limited(0).grains(|grains| grains.eviction_min_idle(Duration::ZERO));
        let node = builder.start().await.unwrap();
        drop(Metrics::of(node.system()));
        let mut round = 0;
        soon(async {
            while evictions(&node, "max_active") < 200.0 {
                round += 1;
                let calls = (0..100).map(async |key| {
                    pass(Duration::from_millis(key)).await;
                    assert_eq!(add(&node, key).await, round);
                });
                join_all(calls).await;
            }
        })
        .await;
        node.shutdown().await;
    });
}

#[test]
fn policy_keeps_grains_with_something_to_lose() {
    run(policy(0).grain::<Counter>(), async |node| {
        let (subscribed, subscription) = tokio::sync::oneshot::channel();
        let idler = node.system().spawn(Idler).await.unwrap();
        script(node, 0, |ctx| ctx.timer("t").after(HOUR, |me| me.add())).await;
        script(node, 1, move |ctx| {
            let this = ctx.this().as_actor_ref().recipient::<u64>();
            drop(subscribed.send(ctx.system().events().subscribe_actor(this)));
        })
        .await;
        let watched = idler.clone();
        script(node, 2, move |ctx| {
            ctx.watch(watched.as_actor_ref()).unwrap();
        })
        .await;
        script(node, 3, |ctx| ctx.become_(CounterState::Closed)).await;
        script(node, 4, |ctx| {
            let scheduler = ctx.system().scheduler();
            let schedule = scheduler.every(HOUR, &ctx.this(), |me| me.add());
            drop(schedule.start().unwrap());
        })
        .await;
        add(node, 5).await;
        pass(5 * SECOND).await;
        assert_eq!(active(node), [0, 1, 2, 3, 4]);
        assert_eq!(evictions(node, "policy"), 1.0);

        script(node, 0, |ctx| ctx.cancel_timers()).await;
        subscription.await.unwrap().cancel();
        idler.stop();
        script(node, 3, |ctx| ctx.become_(CounterState::Open)).await;
        pass(20 * SECOND).await;
        assert_eq!(active(node), [4]);
    });
}

/// Activates ten grains of each kind, and returns how many of each remain.
fn survivors(builder: NodeBuilder, is_evictable: Option<bool>) -> Vec<usize> {
    fn kind<G: akt::grain::GrainSpec>(is_evictable: Option<bool>) -> GrainKind<G> {
        is_evictable.map_or_else(GrainKind::default, |is| GrainKind::default().evictable(is))
    }
    let builder = builder
        .grain_kind(kind::<Cached>(is_evictable))
        .grain_kind(kind::<Counter>(is_evictable))
        .grain_kind(kind::<Plain>(is_evictable));
    let mut counts = Vec::new();
    run(builder, async |node| {
        for key in 0..10 {
            soon(node.grain::<Cached>(key).add()).await.unwrap();
            add(node, key).await;
            soon(node.grain::<Plain>(key).grow(1)).await.unwrap();
            pass(2 * SECOND).await;
        }
        pass(5 * SECOND).await;
        counts.extend(node.grains().count_by_kind().into_values());
    });
    counts
}

#[test]
fn policy_applies_to_safe_and_opted_in_kinds() {
    assert_eq!(survivors(policy(6), None), [10, 6, 10]);
    assert_eq!(survivors(policy(6), Some(true)), [2, 2, 2]);
    assert_eq!(survivors(policy(6), Some(false)), [10, 10, 10]);
}

#[message]
struct Nap;

impl Saga for Nap {
    const NAME: &'static str = "it.Nap";
    type Output = u64;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<u64, String> {
        ctx.sleep(20 * SECOND).await;
        Ok(7)
    }
}

#[test]
fn evicted_saga_completes_for_a_waiting_caller() {
    run(policy(0).saga::<Nap>(), async |node| {
        let saga = node.saga::<Nap>("a");
        saga.start(Nap).await.unwrap();
        pass(5 * SECOND).await;
        assert_eq!(node.grains().count(), 0);
        let result = tokio::time::timeout(60 * SECOND, saga.result()).await;
        assert_eq!(result, Ok(Ok(7)));
    });
}

#[test]
fn limit_covers_all_stateless_workers() {
    let kind = GrainKind::<Plain>::default().stateless(4).max_active(1);
    run(builder().grain_kind(kind), async |node| {
        let worker = node.grain::<Plain>(1);
        (0..4).for_each(|_| worker.grow(1).tell().unwrap());
        assert_eq!(node.grains().count(), 4);
        pass(5 * SECOND).await;
        assert_eq!(node.grains().count(), 1);
    });
}

#[cfg(target_os = "linux")]
mod memory {
    use super::*;

    fn threshold(threshold: MemoryThreshold) -> NodeBuilder {
        builder().grains(move |grains| grains.memory_threshold(threshold))
    }

    #[test]
    fn threshold_applies_to_safe_and_opted_in_kinds() {
        let exceeded = || threshold(MemoryThreshold::Bytes(1));
        assert_eq!(survivors(exceeded(), None), [10, 0, 10]);
        assert_eq!(survivors(exceeded(), Some(true)), [0, 0, 0]);
        let ample = threshold(MemoryThreshold::Bytes(u64::MAX));
        assert_eq!(survivors(ample, Some(true)), [10, 10, 10]);
    }

    #[test]
    fn percentage_reads_the_real_limits() {
        // Without this, the process's share of a large machine would round to zero.
        let _resident = std::hint::black_box(vec![1_u8; 128 << 20]);
        let builder = threshold(MemoryThreshold::Percent(1)).grain::<Counter>();
        run(builder, async |node| {
            pass(SECOND).await;
            let pressure = metric(node, "akt_grain_memory_pressure");
            assert!(pressure > 0.0 && pressure <= 101.0, "{pressure}");
        });
    }

    /// Runs in a process of its own, because it measures that process.
    #[test]
    fn resident_memory_levels_off_at_the_threshold() {
        const CHILD: &str = "AKT_TEST_EVICTION_CHILD";
        const MIB: u64 = 1 << 20;
        if std::env::var_os(CHILD).is_none() {
            let output = akt_tests::support::rerun_test().env(CHILD, "1").output();
            let report = String::from_utf8(output.unwrap().stdout).unwrap();
            assert!(report.contains("ok. 1 passed"), "{report}");
            return;
        }
        // On one thread, the node cannot fall behind the caller on a busy machine.
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        runtime.enable_all().build().unwrap().wait(async {
            let builder = threshold(MemoryThreshold::Bytes(128 * MIB))
                .grains(|grains| grains.eviction_min_idle(SECOND / 10))
                .grain_kind(GrainKind::<Plain>::default().evictable(true));
            let node = builder.start().await.unwrap();
            // 375 MiB in all, and at most 3.2 MiB between two checks.
            for key in 0..6000 {
                soon(node.grain::<Plain>(key).grow(1 << 16)).await.unwrap();
                if key % 5 == 0 {
                    pass(Duration::from_millis(5)).await;
                }
            }
            pass(SECOND).await;
            let pressure = metric(&node, "akt_grain_memory_pressure");
            let grains = node.grains().count();
            assert!(pressure <= 1.15, "{pressure} with {grains} grains");
            assert!(grains >= 500, "{pressure} with {grains} grains");
        });
    }
}
