//! Accepted work is finished within the timeout, or it is counted in the report and logged.
//!
//! Each test crosses every kind of work with one way to stop.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use akt::Node;
use akt::node::NodeBuilder;
use akt::pattern::delivery::{Delivery, WorkPool};
use akt::pattern::router::Router;
use akt::persistence::MemoryStore;
use akt::prelude::*;
use akt::system::{Phase, ShutdownReport};
use akt::testkit::sim::Simulation;
use akt_tests::support::{Wait, Warnings, pass, settle, virtual_time};
use tokio::time::sleep;

use crate::simulation::{SECOND, seed};

/// The number of items in each case. It exceeds the batch in which a grain gets its backlog.
const ITEMS: u64 = 100;

const STEP: Duration = Duration::from_millis(20);

/// Counts the items that have come to an end that their sender can see.
#[derive(Clone, Default)]
struct Done(Arc<AtomicU64>);

impl Done {
    fn of(system: &ActorSystem) -> Self {
        Self::clone(&system.extension().unwrap())
    }

    fn add(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }

    fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }

    async fn after(self, delay: Duration) {
        sleep(delay).await;
        self.add();
    }
}

#[actor(states(Closed, Open))]
struct Worker(Done);

#[handlers]
impl Worker {
    #[handler(message)]
    pub async fn work(&self, _item: u64) {
        self.0.clone().after(STEP).await;
    }

    #[handler(message)]
    pub async fn consume(&self, _item: Delivery<u64>) {
        self.0.clone().after(STEP).await;
    }

    #[handler]
    pub async fn pass_on(&self, next: WorkerRef) {
        sleep(STEP).await;
        drop(next.work(0).tell());
    }

    #[handler]
    pub async fn record(&self, key: u64, ctx: &mut Ctx<Self>) {
        sleep(STEP).await;
        let ledger = ctx.system().grain::<Ledger>(key);
        drop(ledger.add().tell());
    }

    #[handler]
    pub fn pipe(&self, ctx: &mut Ctx<Self>) {
        ctx.pipe(sleep(SECOND))
            .then(|worker: &mut Self, _, _| worker.0.add());
    }

    #[handler]
    pub fn later(&self) -> impl Future<Output = ()> + Send + use<> {
        self.0.clone().after(SECOND)
    }

    #[handler(in = Open)]
    pub fn stashed(&self) {
        self.0.add();
    }

    #[handler]
    pub async fn child(&self, ctx: &mut Ctx<Self>) -> WorkerRef {
        ctx.spawn(Self(self.0.clone())).await.unwrap()
    }

    /// Ticks faster than it can handle the ticks.
    #[handler]
    pub fn tick(&self, ctx: &mut Ctx<Self>) {
        ctx.timer("tick").every(STEP / 2, |worker| worker.work(0));
    }
}

/// Has a pipe that never ends.
#[actor]
struct Listener;

#[handlers]
impl Listener {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) {
        ctx.pipe(std::future::pending::<()>()).then(|_, _, _| ());
    }

    /// Each tick takes a second.
    #[handler]
    pub fn tick_slowly(&self, ctx: &mut Ctx<Self>) {
        ctx.timer("tick").every(100 * SECOND, |me| me.slow());
    }

    #[handler]
    pub async fn slow(&self) {
        sleep(SECOND).await;
    }
}

#[grain(key = u64)]
#[derive(Default)]
struct Counter;

#[handlers]
impl Counter {
    #[handler]
    pub async fn work(&self, ctx: &mut Ctx<Self>) {
        Done::of(&ctx.system()).after(STEP).await;
    }

    #[handler]
    pub async fn listen(&self, ctx: &mut Ctx<Self>) {
        ctx.spawn(Listener).await.unwrap();
    }

    #[handler]
    pub async fn work_later(&self, ctx: &mut Ctx<Self>) {
        sleep(STEP).await;
        ctx.this().work().tell().unwrap();
    }

    #[handler]
    pub async fn spin(&self, ctx: &mut Ctx<Self>) {
        sleep(STEP).await;
        ctx.this().spin().tell().unwrap();
    }
}

#[grain(key = u64, name = "akt-tests.Ledger", durable)]
#[derive(Default)]
struct Ledger {
    entries: u64,
    relayed: u64,
}

#[handlers]
impl Ledger {
    #[handler]
    pub async fn add(&mut self) {
        sleep(STEP).await;
        self.entries += 1;
    }

    /// Goes back and forth between the ledgers 0 and 1.
    #[handler]
    pub async fn pass_back(&mut self, steps: u64, ctx: &mut Ctx<Self>) {
        sleep(STEP).await;
        self.relayed += 1;
        let other = ctx.system().grain::<Self>(1 - *ctx.key());
        match steps.checked_sub(1) {
            Some(left) => other.pass_back(left).tell().unwrap(),
            None => Done::of(&ctx.system()).add(),
        }
    }

    /// The tell leaves only after the commit.
    #[handler]
    pub fn relay(&mut self, ctx: &mut Ctx<Self>) {
        self.relayed += 1;
        let counter = ctx.system().grain::<Counter>(*ctx.key());
        counter.work().tell().unwrap();
    }

    #[handler]
    pub fn entries(&self) -> u64 {
        self.entries
    }
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Work {
    Actor,
    Child,
    ActorToActor,
    Router,
    Pipe,
    DeferredReply,
    Stash,
    LocalPublish,
    Producer,
    Pool,
    Grain,
    GrainToItself,
    DurableGrain,
    ManyDurableGrains,
    DurableGrainToGrain,
    ActorToDurableGrain,
    ClusterPublish,
}

const WITHOUT_NODE: [Work; 10] = [
    Work::Actor,
    Work::Child,
    Work::ActorToActor,
    Work::Router,
    Work::Pipe,
    Work::DeferredReply,
    Work::Stash,
    Work::LocalPublish,
    Work::Producer,
    Work::Pool,
];

const WITH_NODE: [Work; 7] = [
    Work::Grain,
    Work::GrainToItself,
    Work::DurableGrain,
    Work::ManyDurableGrains,
    Work::DurableGrainToGrain,
    Work::ActorToDurableGrain,
    Work::ClusterPublish,
];

fn configure(node: NodeBuilder, done: &Done) -> NodeBuilder {
    let node = node.system(|system| system.extension(done.clone()));
    let node = node.grain::<Counter>().grain::<Ledger>();
    node.pubsub(|pubsub| pubsub)
}

fn start_system(done: &Done) -> ActorSystem {
    let system = ActorSystem::builder("test").extension(done.clone());
    system.start().unwrap()
}

impl Work {
    /// Checks the rule. `finished` counts the items that were handled or stored.
    fn check(self, finished: u64, reports: &[ShutdownReport], log: &str, has_time: bool) {
        let dropped: u64 = reports.iter().map(|report| report.dropped).sum();
        let context = format!("{self:?}: {finished} finished, {dropped} dropped\n{log}");
        assert_eq!(finished + dropped, ITEMS, "{context}");
        let is_clean = reports.iter().all(ShutdownReport::is_clean);
        assert_eq!(is_clean, dropped == 0, "{context}");
        let has_warned = log.contains("the shutdown dropped accepted work");
        assert_eq!(has_warned, dropped > 0, "{context}");
        // Nothing releases the stashed items.
        if has_time && self != Self::Stash {
            assert_eq!(dropped, 0, "{context}");
        }
    }
}

async fn worker(system: &ActorSystem) -> WorkerRef {
    system.spawn(Worker(Done::of(system))).await.unwrap()
}

/// Has [`ITEMS`] items accepted. Returns the actor that has them, or its parent.
async fn submit(work: Work, system: &ActorSystem, node: Option<&Node>) -> WorkerRef {
    let top = worker(system).await;
    let done = Done::of(system);
    let pool = Router::<Worker>::pool(system).size(2);
    let pool = pool.spawn_with(move || Worker(done.clone())).await.unwrap();
    let other = worker(system).await;
    let child = top.child().await.unwrap();
    let producer = Delivery::to(&top).start(system).await.unwrap();
    let jobs = WorkPool::named("jobs").start(system).await.unwrap();
    jobs.add(&top).await.unwrap();
    let local = system.topic::<u64>("items").unwrap();
    local.subscribe(&top).unwrap();

    for item in 0..ITEMS {
        // Three grains make it likely that the node that stops has one.
        let counter = || system.grain::<Counter>(item % 3);
        let ledger = |keys: u64| system.grain::<Ledger>(item % keys);
        match work {
            Work::Actor => top.work(item).tell().unwrap(),
            Work::Child => child.work(item).tell().unwrap(),
            Work::ActorToActor => top.pass_on(other.clone()).tell().unwrap(),
            Work::Router => pool.work(item).tell().unwrap(),
            Work::Pipe => top.pipe().tell().unwrap(),
            Work::DeferredReply => top.later().tell().unwrap(),
            Work::Stash => top.stashed().tell().unwrap(),
            Work::LocalPublish => assert_eq!(local.publish(item).taken, 1),
            Work::Producer => drop(producer.send(item).await.unwrap()),
            Work::Pool => drop(jobs.send(item).await.unwrap()),
            Work::Grain => counter().work().tell().unwrap(),
            Work::GrainToItself => counter().work_later().tell().unwrap(),
            Work::DurableGrain => ledger(3).add().tell().unwrap(),
            Work::ManyDurableGrains => ledger(ITEMS).add().tell().unwrap(),
            Work::DurableGrainToGrain => ledger(3).relay().tell().unwrap(),
            Work::ActorToDurableGrain => top.record(item % 3).tell().unwrap(),
            Work::ClusterPublish => {
                let topic = node.unwrap().pubsub().unwrap().topic::<u64>("items");
                assert_eq!(topic.unwrap().publish(item).taken, 1);
            }
        }
    }
    top
}

async fn subscribe(node: Node) {
    let pubsub = node.pubsub().unwrap();
    let topic = pubsub.topic::<u64>("items").unwrap();
    let subscriber = worker(node.system()).await;
    topic.subscribe(&subscriber).unwrap();
    pubsub.sync().await.unwrap();
}

async fn submit_and_stop(work: Work, node: Node) -> ShutdownReport {
    submit(work, node.system(), Some(&node)).await;
    node.shutdown().await
}

fn stopping_time(report: &ShutdownReport) -> Duration {
    report.phase(&Phase::ACTORS).unwrap().took
}

async fn stored(node: Node) -> u64 {
    let ask = |key| node.grain::<Ledger>(key).entries().into_future();
    let mut total = 0;
    for entries in (0..ITEMS).map(ask).collect::<Vec<_>>() {
        total += entries.await.unwrap();
    }
    total
}

/// Stops a node that does not listen, and returns its report.
fn stop_single_node(work: Work, timeout: Duration) -> ShutdownReport {
    virtual_time().wait(async {
        let done = Done::default();
        let store = MemoryStore::new();
        let start = || {
            let node = Node::builder("test").read_env(false).handle_signals(false);
            let node = node.system(|system| system.shutdown_timeout(timeout));
            configure(node, &done).store(store.clone()).start()
        };
        let node = start().await.unwrap();
        subscribe(node.clone()).await;
        let warnings = Warnings::capture();
        let report = submit_and_stop(work, node).await;

        let next = start().await.unwrap();
        let finished = done.get() + stored(next.clone()).await;
        next.shutdown().await;
        let reports = std::slice::from_ref(&report);
        work.check(finished, reports, &warnings.take(), timeout > SECOND);
        report
    })
}

#[test]
fn system_shutdown() {
    for work in WITHOUT_NODE {
        virtual_time().wait(async {
            let done = Done::default();
            let system = start_system(&done);
            let warnings = Warnings::capture();
            submit(work, &system, None).await;
            let report = system.shutdown().await;
            work.check(done.get(), &[report], &warnings.take(), true);
        });
    }
}

#[test]
fn shutdown_of_a_single_node() {
    for work in WITHOUT_NODE.into_iter().chain(WITH_NODE) {
        stop_single_node(work, 10 * SECOND);
    }
}

#[test]
fn timeout_that_expires() {
    let timeout = 5 * STEP;
    for work in WITHOUT_NODE.into_iter().chain(WITH_NODE) {
        let report = stop_single_node(work, timeout);
        // These grains all work at once.
        let is_quick = work == Work::ManyDurableGrains;
        assert_eq!(report.dropped == 0, is_quick, "{work:?}");
        assert_eq!(report.killed, 0, "stop hooks keep their time: {work:?}");
        assert!(stopping_time(&report) <= 2 * timeout, "{work:?}: {report}");
    }
}

/// Gives node 0 the work and stops it. Then the rest of the first `stopping` nodes stop together.
fn stop_members(nodes: usize, stopping: usize, kinds: &[&[Work]]) {
    for work in kinds.concat() {
        // A subscriber that stops before its publisher loses messages that it has not accepted.
        if work == Work::ClusterPublish && stopping > 1 {
            continue;
        }
        let done = Done::default();
        let shared = done.clone();
        let mut sim = Simulation::new(seed(), nodes, move |_, node| configure(node, &shared));
        sim.start_all();
        sim.run_on(nodes - 1, subscribe);
        let warnings = Warnings::capture();
        let report = sim.run_on(0, move |node| submit_and_stop(work, node));
        let mut reports = vec![report];
        sim.crash(0);
        let others: Vec<_> = (1..stopping)
            .map(|node| sim.spawn(node, |node| async move { node.shutdown().await }))
            .collect();
        reports.extend(others.into_iter().map(|task| sim.join(task).unwrap()));

        if stopping == nodes {
            (0..nodes).for_each(|node| sim.crash(node));
            sim.start_all();
        } else {
            sim.run_for(3 * SECOND);
        }
        let finished = sim.run_on(nodes - 1, stored) + done.get();
        work.check(finished, &reports, &warnings.take(), true);
    }
}

#[test]
fn shutdown_of_the_only_member() {
    stop_members(1, 1, &[&WITH_NODE]);
}

#[test]
fn shutdown_of_one_member_of_three() {
    stop_members(3, 1, &[&WITHOUT_NODE, &WITH_NODE]);
}

#[test]
fn shutdown_of_a_whole_cluster() {
    stop_members(3, 3, &[&WITH_NODE]);
}

#[test]
fn drain_of_an_actor() {
    let kinds = [
        Work::Actor,
        Work::Child,
        Work::ActorToActor,
        Work::Pipe,
        Work::DeferredReply,
        Work::Stash,
        Work::LocalPublish,
    ];
    for work in kinds {
        virtual_time().wait(async {
            let done = Done::default();
            let system = start_system(&done);
            let warnings = Warnings::capture();
            let top = submit(work, &system, None).await;
            top.drain();
            top.stopped().await;
            sleep(3 * SECOND).await;

            let dead_letters = system.stats().dead_letters;
            assert_eq!(done.get() + dead_letters, ITEMS, "{work:?}");
            let loses = work == Work::Stash;
            assert_eq!(dead_letters > 0, loses, "{work:?}");
            assert_eq!(warnings.take().contains("dead letter"), loses, "{work:?}");
            let report = system.shutdown().await;
            assert!(report.is_clean(), "earlier losses do not count: {work:?}");
        });
    }
}

fn on_node<F: Future<Output = ()>>(test: impl FnOnce(Node) -> F) {
    virtual_time().wait(async {
        let node = Node::builder("test").read_env(false).handle_signals(false);
        let node = node.system(|system| system.extension(Done::default()));
        let node = node.grain::<Counter>();
        test(node.start().await.unwrap()).await;
    });
}

#[test]
fn stop_overtakes_the_drain_of_children() {
    on_node(|node| async move {
        let top = submit(Work::Child, node.system(), None).await;
        top.drain();
        sleep(5 * STEP).await;
        top.stop();
        top.stopped().await;
        assert!((4..10).contains(&Done::of(node.system()).get()));
    });
}

#[test]
fn endless_work_does_not_cut_other_work_short() {
    on_node(|node| async move {
        node.grain::<Counter>(9).spin().await.unwrap();
        let report = submit_and_stop(Work::ActorToActor, node.clone()).await;
        assert_eq!(Done::of(node.system()).get(), ITEMS);
        assert_eq!(stopping_time(&report).as_secs(), 10, "{report}");
        assert_eq!(report.dropped, 1);
        assert_eq!(report.unfinished, [node.grain::<Counter>(9).path()]);
    });
}

#[test]
fn order_among_durable_grains_is_finished() {
    virtual_time().wait(async {
        let done = Done::default();
        let node = Node::builder("test").read_env(false).handle_signals(false);
        let node = configure(node, &done).store(MemoryStore::new());
        let node = node.start().await.unwrap();
        node.grain::<Ledger>(0).pass_back(20).await.unwrap();
        let report = node.shutdown().await;
        assert_eq!((done.get(), report.is_clean()), (1, true), "{report}");
    });
}

#[test]
fn timers_and_suspended_actors_do_not_hold_up_the_shutdown() {
    on_node(|node| async move {
        worker(node.system()).await.tick().await.unwrap();
        let suspended = worker(node.system()).await;
        suspended.suspend().unwrap();
        pass(SECOND).await;
        // Its caller gets an error, so it is not counted.
        let ask = tokio::spawn(suspended.work(0).into_future());
        settle().await;

        let report = node.shutdown().await;
        assert!(
            report.is_clean() && stopping_time(&report) <= 10 * STEP,
            "{report}"
        );
        assert_eq!(ask.await.unwrap(), Err(AskError::Stopped));
    });
}

#[test]
fn staggered_timers_and_schedules_do_not_hold_up_the_shutdown() {
    for uses_schedules in [false, true] {
        on_node(|node| async move {
            let system = node.system();
            for _ in 0..1000 {
                let listener = system.spawn(Listener).await.unwrap();
                if uses_schedules {
                    let scheduler = system.scheduler();
                    let ticks = scheduler.every(100 * SECOND, &listener, |it| it.slow());
                    ticks.start().unwrap();
                } else {
                    listener.tick_slowly().await.unwrap();
                }
                pass(SECOND / 10).await;
            }
            sleep(5 * SECOND).await;

            let report = node.shutdown().await;
            assert!(report.is_clean(), "{report}");
            assert!(stopping_time(&report) < 3 * SECOND, "{report}");
        });
    }
}

#[test]
fn pipe_of_a_start_hook_is_not_accepted_work() {
    virtual_time().wait(async {
        let system = ActorSystem::new("test").unwrap();
        system.spawn(Listener).await.unwrap();
        let report = system.shutdown().await;
        assert!(report.is_clean(), "{report}");
        assert!(stopping_time(&report) < STEP, "{report}");
    });
}

#[test]
fn pipe_of_a_child_does_not_hold_up_a_move() {
    let mut sim = Simulation::new(seed(), 2, |_, node| node.grain::<Counter>());
    sim.start_all();
    let report = sim.run_on(0, |node| async move {
        for key in 0..20 {
            node.grain::<Counter>(key).listen().await.unwrap();
        }
        node.shutdown().await
    });
    assert!(report.is_clean() && report.took < 5 * SECOND, "{report}");
}

#[test]
fn forced_shutdown_counts_what_it_drops() {
    on_node(|node| async move {
        submit(Work::Actor, node.system(), None).await;
        settle().await;
        let report = node.system().shutdown_now().await;
        // The kill cancels the message that is being handled.
        assert_eq!((report.dropped, report.is_clean()), (ITEMS - 1, false));
        assert!(stopping_time(&report) < STEP, "{report}");
    });
}

#[test]
fn publishes_that_cannot_be_sent_are_counted() {
    let mut sim = Simulation::new(seed(), 2, |_, node| configure(node, &Done::default()));
    sim.start_all();
    sim.run_on(1, subscribe);
    sim.crash(1);
    let report = sim.run_on(0, |node| submit_and_stop(Work::ClusterPublish, node));
    assert_eq!(report.dropped, ITEMS);
}
