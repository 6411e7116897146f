//! A grain or a task that is in trouble delays only itself.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use akt::actor::StartError;
use akt::base::backoff::Backoff;
use akt::grain::{Finished, Task, TaskCall, TaskContext, TaskError, TaskLimit};
use akt::node::NodeBuilder;
use akt::testkit::sim::Simulation;
use akt_tests::support::Warnings;

use crate::durable::fixtures::*;

const SLOTS: usize = 4;
const STALL_WARNING: &str = "a grain does not respond";

/// The tenant that gets into trouble.
const BAD: u64 = 0;

#[derive(Clone, Default)]
struct World {
    /// Has an entry for each attempt that has begun.
    log: Log,
    is_broken: Arc<AtomicBool>,
}

impl World {
    fn of(system: &ActorSystem) -> Self {
        Self::clone(&system.extension().unwrap())
    }

    fn host(&self, node: NodeBuilder) -> NodeBuilder {
        let node = node.system(|system| system.extension(self.clone()));
        let node = node.grain::<Tenant>().task::<Work>().task::<LimitedWork>();
        node.task::<Poll>().task::<Render>().task::<Digest>()
    }

    fn is_broken(&self) -> bool {
        self.is_broken.load(Ordering::Relaxed)
    }
}

#[message]
#[derive(Clone)]
struct Work {
    label: String,
    seconds: u64,
}

fn work(label: &str, seconds: u64) -> Work {
    let label = label.to_owned();
    Work { label, seconds }
}

impl Work {
    async fn perform<T: Task<Owner = Tenant>>(self, task: TaskContext<T>) -> Finished<T> {
        World::of(task.system()).log.add(self.label);
        pass(self.seconds).await;
        let outcome = format!("attempt {}", task.attempt());
        task.finish(|tenant| tenant.ended(outcome))
    }
}

impl Task for Work {
    type Owner = Tenant;
    const NAME: &'static str = "Work";
    const LIMIT: usize = SLOTS;
    const GRACE_PERIOD: Duration = Duration::from_secs(1);

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        self.perform(task).await
    }
}

#[message]
struct LimitedWork(Work);

impl Task for LimitedWork {
    type Owner = Tenant;
    const NAME: &'static str = "LimitedWork";
    const CLUSTER_LIMIT: TaskLimit = TaskLimit::new().running(SLOTS);

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        self.0.perform(task).await
    }
}

/// Has the default limits.
#[message]
struct Render(Work);

impl Task for Render {
    type Owner = Tenant;
    const NAME: &'static str = "Render";

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        self.0.perform(task).await
    }
}

/// Runs once a day for each tenant, so an attempt that is counted but does not begin is a day late.
#[message]
struct Digest(u64);

impl Task for Digest {
    type Owner = Tenant;
    const NAME: &'static str = "Digest";
    const CLUSTER_LIMIT: TaskLimit = TaskLimit::new().running(8);
    const KEY_LIMIT: TaskLimit = TaskLimit::new().rate(1, Duration::from_hours(24));

    fn limit_key(&self) -> Option<String> {
        Some(self.0.to_string())
    }

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        work(&format!("digest {}", self.0), 0).perform(task).await
    }
}

#[message]
#[derive(Clone)]
enum Poll {
    /// Is ready at this attempt.
    Until(u32),
    /// Fails after each checkpoint.
    Repeats(HashSet<u32>),
    /// Does the same, but adds to the set, and succeeds at the fifth attempt.
    Advances(HashSet<u32>),
}

impl Task for Poll {
    type Owner = Tenant;
    const NAME: &'static str = "Poll";
    const BACKOFF: Backoff = Backoff::fixed(Duration::from_secs(1));
    const MAX_FAILURES: Option<u32> = Some(2);

    async fn run(mut self, task: TaskContext<Self>) -> Finished<Self> {
        let attempt = task.attempt();
        if let Self::Advances(seen) = &mut self {
            seen.insert(100 + attempt);
        }
        match self {
            Self::Until(ready) if attempt < ready => return task.postpone(secs(60)),
            Self::Until(_) => {}
            Self::Advances(_) if attempt == 5 => {}
            Self::Repeats(_) | Self::Advances(_) => {
                task.checkpoint(&self).await?;
                return task.retry("planned");
            }
        }
        let outcome = format!("attempt {attempt}, {} failed", task.failures());
        task.finish(|tenant| tenant.ended(outcome))
    }

    fn on_failure(tenant: &TenantRef, error: TaskError) -> Option<TaskCall<Self>> {
        Some(tenant.ended(format!("gave up: {error}")).into())
    }
}

#[grain(key = u64, name = "Tenant", durable)]
#[derive(Default)]
struct Tenant {
    outcomes: Vec<String>,
}

#[handlers]
impl Tenant {
    #[on(start)]
    fn start(&self, ctx: &Ctx<Self>) -> Result<(), StartError> {
        if *ctx.key::<u64>() == BAD && World::of(&ctx.system()).is_broken() {
            return Err(std::io::Error::other("planned").into());
        }
        Ok(())
    }

    #[handler]
    pub fn begin(&mut self, work: Work, count: usize, is_limited: bool, ctx: &mut Ctx<Self>) {
        for number in 0..count {
            let name = number.to_string();
            if is_limited {
                ctx.start_task(&name, LimitedWork(work.clone()));
            } else {
                ctx.start_task(&name, work.clone());
            }
        }
    }

    #[handler]
    pub fn render(&mut self, ctx: &mut Ctx<Self>) {
        ctx.start_task("render", Render(work("render", 60)));
    }

    /// Starts the digests of today and tomorrow.
    #[handler]
    pub fn subscribe(&mut self, ctx: &mut Ctx<Self>) {
        for day in ["today", "tomorrow"] {
            ctx.start_task(day, Digest(*ctx.key::<u64>()));
        }
    }

    #[handler]
    pub fn poll(&mut self, poll: Poll, ctx: &mut Ctx<Self>) {
        ctx.start_task("poll", poll);
    }

    #[handler]
    pub async fn hang(&self, ctx: &Ctx<Self>) {
        while World::of(&ctx.system()).is_broken() {
            pass(1).await;
        }
    }

    #[handler]
    pub fn ended(&mut self, outcome: String) {
        self.outcomes.push(outcome);
    }

    #[handler]
    pub fn outcomes(&self) -> Vec<String> {
        self.outcomes.clone()
    }
}

#[derive(Debug, Clone, Copy)]
enum Trouble {
    FailingStartHook,
    StuckHandler,
}

#[tokio::test(start_paused = true)]
async fn grain_in_trouble_does_not_keep_the_capacity_from_other_tasks() {
    const BACKLOG: usize = 100;
    const BYSTANDERS: usize = 20;
    for trouble in [Trouble::FailingStartHook, Trouble::StuckHandler] {
        for is_limited in [false, true] {
            let case = format!("{trouble:?}, limited: {is_limited}");
            let world = World::default();
            let node = world.host(builder(MemoryStore::new()));
            let node = node.start().await.unwrap();
            let warnings = Warnings::capture();
            let bad = node.grain::<Tenant>(BAD);
            bad.begin(work("bad", 1), BACKLOG, is_limited)
                .await
                .unwrap();
            pass(2).await;

            world.is_broken.store(true, Ordering::Relaxed);
            match trouble {
                Trouble::FailingStartHook => bad.kill(),
                Trouble::StuckHandler => bad.hang().tell().unwrap(),
            }
            pass(1).await;
            for key in 1..=BYSTANDERS as u64 {
                let tenant = node.grain::<Tenant>(key);
                tenant.begin(work("good", 0), 1, is_limited).await.unwrap();
            }
            pass(2).await;
            assert_eq!(world.log.count("good"), BYSTANDERS, "{case}");

            pass(100).await;
            let log = warnings.take();
            let stalls: Vec<_> = log
                .lines()
                .filter(|it| it.contains(STALL_WARNING))
                .collect();
            assert!(
                stalls.len() == 1 && stalls[0].contains("Tenant/0"),
                "{case}: {log}"
            );

            world.is_broken.store(false, Ordering::Relaxed);
            pass(100).await;
            assert_eq!(
                bad.outcomes().await.unwrap(),
                ["attempt 1"; BACKLOG],
                "{case}"
            );
            assert_eq!(world.log.count("bad"), BACKLOG, "{case}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn slow_commits_only_delay_tasks() {
    for commit in [Duration::from_millis(200), secs(3)] {
        for is_limited in [false, true] {
            let world = World::default();
            let store = MemoryStore::new();
            let node = world.host(builder(store.clone())).start().await.unwrap();
            let warnings = Warnings::capture();
            store.inject(Fault::SlowCommits(commit));
            let tenants = [1, 2, 3].map(|key| node.grain::<Tenant>(key));
            for tenant in &tenants {
                tenant.begin(work("slow", 1), 10, is_limited).await.unwrap();
            }
            pass(300).await;
            for tenant in &tenants {
                let outcomes = tenant.outcomes().await.unwrap();
                assert_eq!(outcomes, ["attempt 1"; 10], "{commit:?}, {is_limited}");
            }
            if commit < secs(1) {
                assert_eq!(warnings.take(), "");
            }
        }
    }
}

#[test]
fn interrupted_task_keeps_its_place() {
    for stop in [Simulation::shutdown, Simulation::crash] {
        let world = World::default();
        let shared = world.clone();
        let mut sim = Simulation::new(1, 1, move |_, node| shared.host(node));
        sim.start_all();
        sim.run_on(0, |node| async move {
            let begin = |key, work, count| {
                let tenant = node.grain::<Tenant>(key);
                async move { tenant.begin(work, count, false).await.unwrap() }
            };
            // The first tasks make it wait, so that the newer ones arrive before it begins.
            begin(1, work("first", 5), SLOTS).await;
            pass(1).await;
            begin(2, work("oldest", 1000), 1).await;
            pass(1).await;
            begin(3, work("newer", 10), 96).await;
        });
        sim.run_for(secs(10));
        assert_eq!(world.log.count("oldest"), 1);

        stop(&mut sim, 0);
        sim.start_all();
        sim.run_for(secs(40));
        assert_eq!(world.log.count("oldest"), 2);
        assert!(world.log.count("newer") < 48);
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_checkpoint_with_another_value_resets_the_failures() {
    let node = World::default().host(builder(MemoryStore::new()));
    let node = node.start().await.unwrap();
    let seen: HashSet<u32> = (0..50).collect();
    for (key, poll, expected) in [
        (1, Poll::Repeats(seen.clone()), "gave up: planned"),
        (2, Poll::Advances(seen), "attempt 5, 1 failed"),
    ] {
        let tenant = node.grain::<Tenant>(key);
        tenant.poll(poll).await.unwrap();
        pass(20).await;
        assert_eq!(tenant.outcomes().await.unwrap(), [expected]);
    }
}

#[tokio::test(start_paused = true)]
async fn postponed_task_has_not_failed_and_keeps_its_delay_across_a_restart() {
    let store = MemoryStore::new();
    let start = || World::default().host(builder(store.clone())).start();
    let node = start().await.unwrap();
    let warnings = Warnings::capture();
    node.grain::<Tenant>(1).poll(Poll::Until(5)).await.unwrap();
    pass(30).await;
    assert_eq!(warnings.take(), "");
    node.shutdown().await;

    let node = start().await.unwrap();
    let tenant = node.grain::<Tenant>(1);
    pass(200).await;
    assert_eq!(tenant.outcomes().await.unwrap().len(), 0);
    pass(60).await;
    assert_eq!(tenant.outcomes().await.unwrap(), ["attempt 5, 0 failed"]);
}

#[test]
fn unrelated_crashes_delay_tasks_only_briefly() {
    const TASKS: u64 = 40;
    let world = World::default();
    let mut sim = Simulation::new(1, 1, move |_, node| world.host(node));
    sim.start_all();
    sim.run_on(0, |node| async move {
        for key in 1..=TASKS {
            node.grain::<Tenant>(key).render().await.unwrap();
        }
    });
    for _ in 0..2 {
        sim.run_for(secs(20));
        sim.crash(0);
        sim.start_all();
    }
    // The suspects wait for a backoff, and then run in two groups.
    sim.run_for(secs(150));
    sim.run_on(0, |node| async move {
        for key in 1..=TASKS {
            let outcomes = node.grain::<Tenant>(key).outcomes().await.unwrap();
            assert_eq!(outcomes, ["attempt 3"]);
        }
    });
}

#[test]
fn rolling_restart_counts_exactly_the_attempts_that_began() {
    const TENANTS: u64 = 400;
    let world = World::default();
    let shared = world.clone();
    let mut sim = Simulation::new(1, 3, move |_, node| shared.host(node));
    sim.start_all();
    sim.run_for(secs(3));
    let slow_commits = Fault::SlowCommits(Duration::from_millis(100));
    (0..3).for_each(|node| sim.store(node).inject(slow_commits));
    sim.run_on(0, |node| async move {
        let subscribe = async |key| node.grain::<Tenant>(key).subscribe().await.unwrap();
        join_all((1..=TENANTS).map(subscribe)).await;
    });
    for node in 0..3 {
        sim.run_for(secs(1));
        assert!(world.log.all().len() < TENANTS as usize);
        sim.shutdown(node);
        sim.start_all();
    }
    sim.run_for(secs(40));
    let count = |key: &u64| world.log.count(&format!("digest {key}"));
    let wrong: Vec<_> = (1..=TENANTS).filter(|key| count(key) != 1).collect();
    assert_eq!(wrong, [0_u64; 0]);
}
