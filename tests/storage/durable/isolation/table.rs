//! Each trouble against each queue that grains share, in virtual time.

use std::collections::BTreeSet;
use std::future::pending;
use std::time::Duration;

use akt::projection::{Feed, Projection};
use akt_tests::support::Warnings;
use futures_util::StreamExt;
use tokio::time::{Instant, timeout};

use super::app::*;
use crate::durable::fakes::throttled;
use crate::durable::fixtures::*;

/// How much later than without the trouble a bystander may be served.
const TOLERANCE: Duration = Duration::from_millis(900);

/// The most lines that two minutes of one trouble may log. Each type of line has a limit of its own.
const LOG_LINES: usize = 250;

/// The log must explain a wait of this length.
const LONG_WAIT: Duration = Duration::from_secs(30);

/// The time that the store takes for each load or write, where it is the bottleneck.
const COST: Duration = Duration::from_micros(100);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Queue {
    Admission,
    Activation,
    Batches,
    Reminders,
    DurableSends,
    Tasks,
    Sagas,
    Projections,
    Publishers,
    Views,
}

impl Queue {
    fn place(self) -> Place {
        match self {
            Self::Activation => Place::StartHook,
            Self::Tasks => Place::Task,
            Self::Projections => Place::Projection,
            Self::Publishers => Place::Publisher,
            _ => Place::Handler,
        }
    }

    async fn start(self, world: &World) -> Node {
        let store = MemoryStore::new();
        let node = if self == Self::Admission {
            builder(throttled(store, COST))
        } else {
            store.inject(Fault::SlowCommits(Duration::from_millis(10)));
            builder(store)
        };
        let node = match self {
            Self::Projections => node.projection(World::webhooks()),
            Self::Publishers => node.projection(world.publisher()),
            _ => node,
        };
        world.host(node).start().await.unwrap()
    }

    fn items(self, trouble: Trouble) -> usize {
        match (self, trouble) {
            (Self::Admission, Trouble::Flooded) => 20_000,
            (Self::Sagas | Self::Tasks, Trouble::Flooded) => 1000,
            (_, Trouble::Flooded) => 3000,
            // More than the type's `LIMIT`.
            (Self::Tasks, _) => 400,
            _ => 50,
        }
    }

    /// Fills the queue with the work of the bad tenant.
    async fn load(self, node: &Node, items: usize) {
        let bad = node.grain::<Tenant>(BAD);
        match self {
            Self::Admission => {
                for key in (BULK..).take(items) {
                    node.grain::<Tenant>(key).work().tell().unwrap();
                }
            }
            Self::Activation | Self::Batches | Self::Projections | Self::Publishers => {
                (0..items).for_each(|_| drop(bad.work().tell()));
            }
            Self::Reminders => bad.remind(items).await.unwrap(),
            Self::DurableSends => {
                let sender = node.grain::<Tenant>(BULK - 1);
                sender.send_work(BAD, items).await.unwrap();
            }
            Self::Tasks => bad.export(items).await.unwrap(),
            Self::Sagas => {
                for id in 0..items {
                    let saga = node.saga::<Visit>(format!("bad {id}"));
                    tokio::spawn(async move { saga.start(Visit(BAD)).await });
                }
            }
            Self::Views => {
                for _ in 0..items {
                    tokio::spawn(bad.total().watch().count());
                    drop(bad.work().tell());
                }
            }
        }
    }

    /// Passes one item of a bystander through the queue.
    async fn serve(self, node: &Node, key: u64) {
        let tenant = node.grain::<Tenant>(key);
        match self {
            Self::Admission => {
                let other_kind = list(node, &key.to_string());
                let same_kind = tenant.work().timeout(secs(1));
                let (same, other) = tokio::join!(same_kind, other_kind.push(1).into_future());
                same.unwrap();
                other.unwrap();
            }
            Self::Activation | Self::Batches | Self::Projections | Self::Publishers => {
                tenant.work().await.unwrap();
            }
            Self::Reminders => tenant.remind(1).await.unwrap(),
            Self::DurableSends => {
                let sender = node.grain::<Tenant>(BULK - 1);
                sender.send_work(key, 1).await.unwrap();
            }
            Self::Tasks => tenant.export(1).await.unwrap(),
            Self::Sagas => {
                let saga = node.saga::<Visit>(key.to_string());
                saga.start(Visit(key)).await.unwrap();
                saga.result().await.unwrap();
            }
            Self::Views => {
                let mut totals = tenant.total().watch();
                assert_eq!(totals.next().await.unwrap().unwrap(), 0);
                tenant.work().await.unwrap();
                assert_eq!(totals.next().await.unwrap().unwrap(), 1);
            }
        }
        let world = World::of(node.system());
        world.completed(self.place(), key, 1).await;
    }

    /// Returns what a line of the log must say, or `None` if the bad tenant's work does not wait for long.
    fn expected_in_log(self, trouble: Trouble) -> Option<&'static [&'static str]> {
        Some(match (self, trouble) {
            // Each of these grains is delayed only once.
            (Self::Admission, Trouble::Slow | Trouble::Flooded)
            | (Self::Activation, Trouble::Slow) => return None,
            (Self::Tasks, Trouble::Slow | Trouble::Stuck | Trouble::Flooded) => {
                &["Tenant/0", "Export", "its share of the capacity"]
            }
            (Self::Projections | Self::Publishers, Trouble::Slow | Trouble::Flooded) => {
                &["Tenant \"0\"", "far behind"]
            }
            (_, Trouble::Flooded) => &["Tenant/0", "handler=\"work\"", "far behind"],
            (Self::Admission, Trouble::Stuck) => &["Tenant/10000", "handler=\"work\""],
            (Self::Admission, Trouble::Failing) => &["Tenant/10000", "planned"],
            (Self::Activation, Trouble::Stuck) => &["Tenant/0", "on(start)"],
            (Self::Projections | Self::Publishers, Trouble::Stuck) => {
                &["Tenant \"0\"", "timed out"]
            }
            (Self::Projections | Self::Publishers, Trouble::Failing) => {
                &["Tenant \"0\"", "planned"]
            }
            (_, Trouble::Failing) => &["Tenant/0", "planned"],
            (_, Trouble::Stuck | Trouble::Slow) => &["Tenant/0", "handler=\"work\""],
        })
    }

    /// Returns how many items of the bad tenant, or of the bulk job, have completed.
    fn completed_items(self, world: &World) -> usize {
        match self {
            Self::Admission => world.count(Place::Handler, BULK),
            Self::Activation => world.count(Place::Handler, BAD),
            _ => world.count(self.place(), BAD),
        }
    }
}

struct Observed {
    slowest_bystander: Duration,
    /// How much of the load had completed after [`LONG_WAIT`].
    completed_items: usize,
    log: String,
}

async fn observe(queue: Queue, trouble: Option<Trouble>) -> Observed {
    let world = World::default();
    let node = queue.start(&world).await;
    // The first sweep of idempotency keys warns on a store without indexes.
    pass(11).await;
    let warnings = Warnings::capture_from(tracing::Level::INFO);
    if let Some(trouble) = trouble {
        let place = match (queue, trouble) {
            // A grain starts only once, so its flood is in its mailbox.
            (Queue::Activation, Trouble::Flooded) => Place::Handler,
            _ => queue.place(),
        };
        world.trouble.send_replace(Some((place, trouble)));
        queue.load(&node, queue.items(trouble)).await;
    }
    let observed = world.clone();
    let completed_items = tokio::spawn(async move {
        pass(LONG_WAIT.as_secs()).await;
        queue.completed_items(&observed)
    });

    // The first bystanders meet the start of the trouble, and the others its retries.
    let mut slowest_bystander = Duration::ZERO;
    let pauses = [0, 0, 0, 1, 1, 1, 2, 5, 20, 30];
    for (key, pause) in bystanders().zip(pauses) {
        pass(pause).await;
        let began = Instant::now();
        let _ = timeout(secs(60), queue.serve(&node, key)).await;
        slowest_bystander = slowest_bystander.max(began.elapsed());
    }
    pass(60).await;

    let log = warnings.take();
    world.trouble.send_replace(None);
    node.shutdown().await;
    Observed {
        slowest_bystander,
        completed_items: completed_items.await.unwrap(),
        log,
    }
}

async fn check(queue: Queue) {
    let healthy = observe(queue, None).await;
    assert_eq!(healthy.log, "");
    assert!(healthy.slowest_bystander < secs(1));

    let mut faults = Vec::new();
    for trouble in [
        Trouble::Slow,
        Trouble::Stuck,
        Trouble::Failing,
        Trouble::Flooded,
    ] {
        let Observed {
            slowest_bystander,
            completed_items,
            log,
        } = observe(queue, Some(trouble)).await;
        let lines = log.lines().count();
        println!(
            "{queue:?}, {trouble:?}: {slowest_bystander:?} instead of {:?}, {lines} lines",
            healthy.slowest_bystander
        );
        if slowest_bystander > healthy.slowest_bystander + TOLERANCE {
            faults.push(format!("{trouble:?} delays others"));
        }
        let is_diagnosed = match queue.expected_in_log(trouble) {
            Some(texts) => log
                .lines()
                .any(|line| texts.iter().all(|text| line.contains(text))),
            None => completed_items == queue.items(trouble) && log.is_empty(),
        };
        if !is_diagnosed || lines > LOG_LINES {
            faults.push(format!("{trouble:?} logs:\n{log}"));
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

macro_rules! cells {
    ($($test:ident: $queue:ident,)*) => {$(
        #[tokio::test(start_paused = true)]
        async fn $test() {
            check(Queue::$queue).await;
        }
    )*};
}

cells! {
    admission: Admission,
    activation: Activation,
    batches: Batches,
    reminders: Reminders,
    durable_sends: DurableSends,
    tasks: Tasks,
    sagas: Sagas,
    projections: Projections,
    publishers: Publishers,
    views: Views,
}

#[tokio::test(start_paused = true)]
async fn bulk_job_keeps_its_rate_beside_first_calls() {
    const TELLS: usize = 20_000;
    let mut times = Vec::new();
    for has_callers in [false, true] {
        let world = World::default();
        let node = Queue::Admission.start(&world).await;
        let began = Instant::now();
        Queue::Admission.load(&node, TELLS).await;
        let mut keys = bystanders();
        while has_callers && world.count(Place::Handler, BULK) < TELLS {
            // This ask has no timeout, so only its reply tells it from the job's messages.
            let asked = Instant::now();
            let tenant = node.grain::<Tenant>(keys.next().unwrap());
            tenant.work().await.unwrap();
            assert!(asked.elapsed() < secs(1), "{:?}", asked.elapsed());
        }
        world.completed(Place::Handler, BULK, TELLS).await;
        times.push(began.elapsed());
    }
    assert!(times[1].mul_f64(0.8) < times[0], "{times:?}");
}

#[tokio::test(start_paused = true)]
async fn pause_and_stop_wait_for_a_slow_slice_and_repeat_no_event() {
    let store = MemoryStore::new();
    let world = World::default();
    let start = async || {
        let node = world.host(builder(store.clone())).start().await.unwrap();
        let webhooks = World::webhooks().start(node.cluster()).await.unwrap();
        (node, webhooks)
    };
    let trouble = (Place::Projection, Trouble::Slow);
    world.trouble.send_replace(Some(trouble));
    let (node, webhooks) = start().await;

    node.grain::<Tenant>(BAD).work().await.unwrap();
    pass(1).await;
    webhooks.pause().await.unwrap();
    assert_eq!(world.count(Place::Projection, BAD), 1);
    webhooks.resume().await.unwrap();

    node.grain::<Tenant>(BAD).work().await.unwrap();
    pass(1).await;
    node.shutdown().await;
    assert_eq!(world.count(Place::Projection, BAD), 2);

    let _restarted = start().await;
    pass(30).await;
    assert_eq!(world.count(Place::Projection, BAD), 2);
}

#[tokio::test(start_paused = true)]
async fn rebuild_waits_for_a_slow_slice_and_handles_its_event_again() {
    let world = World::default();
    let node = world.host(builder(MemoryStore::new()));
    let node = node.start().await.unwrap();
    let completed_at_setup = Log::default();
    let log = completed_at_setup.clone();
    let webhooks = World::webhooks().setup(move |system| {
        log.add(World::of(&system).count(Place::Projection, BAD).to_string());
        async { Ok(()) }
    });
    let webhooks = webhooks.start(node.cluster()).await.unwrap();
    let trouble = (Place::Projection, Trouble::Slow);
    world.trouble.send_replace(Some(trouble));

    node.grain::<Tenant>(BAD).work().await.unwrap();
    pass(1).await;
    webhooks.rebuild().await.unwrap();
    pass(30).await;
    assert_eq!(completed_at_setup.all(), ["0", "1"]);
    assert_eq!(world.count(Place::Projection, BAD), 2);
}

/// A slow slice makes it likely that a backup is taken between a rebuild's start and its setup.
#[tokio::test(start_paused = true)]
async fn restore_to_before_a_setup_gives_the_events_new_keys() {
    for is_restored in [true, false] {
        let store = MemoryStore::new();
        let world = World::default();
        let node = world.host(builder(store.clone())).start().await.unwrap();
        let log = Log::default();
        let keys = log.clone();
        let setups = log.clone();
        let projection = Projection::new("keys", Feed::events::<Tenant>(), move |event, _| {
            keys.add(event.idempotency_key());
            async {
                pass(2).await;
                Ok(())
            }
        });
        let projection = projection.setup(move |_| {
            setups.add("setup");
            async { Ok(()) }
        });
        let projection = projection.start(node.cluster()).await.unwrap();
        node.grain::<Tenant>(BAD).work().await.unwrap();
        pass(1).await;
        let back_up = async {
            let _ = timeout(Duration::from_millis(500), pending::<()>()).await;
            store.backup()
        };
        let (rebuilt, backup) = tokio::join!(projection.rebuild(), back_up);
        rebuilt.unwrap();
        pass(10).await;

        if is_restored {
            store.restore(&backup);
        }
        pass(30).await;
        let log = log.all();
        let builds = if is_restored { 3 } else { 2 };
        let keys: BTreeSet<_> = log.iter().filter(|line| *line != "setup").collect();
        assert_eq!((log.len(), keys.len()), (2 * builds, builds), "{log:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn task_behind_a_backlog_of_another_grain_gets_the_next_free_slot() {
    let world = World::default();
    let node = Queue::Tasks.start(&world).await;
    let trouble = (Place::Task, Trouble::Slow);
    world.trouble.send_replace(Some(trouble));
    Queue::Tasks.load(&node, 1000).await;
    for key in bystanders().take(5) {
        let began = Instant::now();
        Queue::Tasks.serve(&node, key).await;
        assert!(
            began.elapsed() < secs(2) + TOLERANCE,
            "{:?}",
            began.elapsed()
        );
    }
    assert!(world.count(Place::Task, BAD) < 1000);
}

#[tokio::test(start_paused = true)]
async fn grain_that_stays_slow_runs_its_tasks_and_leaves_capacity_to_others() {
    const TASKS: usize = 400;
    let world = World::default();
    let node = Queue::Tasks.start(&world).await;
    let trouble = (Place::Handler, Trouble::Slow);
    world.trouble.send_replace(Some(trouble));
    // Each claim waits for several of these calls.
    let bad = node.grain::<Tenant>(BAD);
    let started = bad.export(TASKS).into_future();
    let call_forever = async || while bad.work().await.is_ok() {};
    let bystanders = async {
        let mut keys = bystanders();
        while world.count(Place::Task, BAD) < TASKS {
            let began = Instant::now();
            Queue::Tasks.serve(&node, keys.next().unwrap()).await;
            assert!(began.elapsed() < secs(2), "{:?}", began.elapsed());
            pass(1).await;
        }
    };
    let load = async { tokio::join!(started, call_forever(), call_forever(), call_forever()) };
    tokio::select! {
        biased;
        _ = load => panic!("a call has failed"),
        done = timeout(secs(1000), bystanders) => done.unwrap(),
    }
}

#[tokio::test(start_paused = true)]
async fn leaving_node_waits_for_a_slice_that_is_slower_than_a_shutdown_allows() {
    let world = World::default();
    let node = Queue::Projections.start(&world).await;
    let trouble = (Place::Projection, Trouble::Stuck);
    world.trouble.send_replace(Some(trouble));
    node.grain::<Tenant>(BAD).work().await.unwrap();
    pass(1).await;
    let recover = async {
        pass(10).await;
        world.trouble.send_replace(None);
        pass(1).await;
    };
    let _ = tokio::join!(node.cluster().leave(), recover);
    assert_eq!(world.count(Place::Projection, BAD), 1);
}

#[tokio::test(start_paused = true)]
async fn reminder_passes_a_backlog_of_many_pages() {
    const BACKLOG: usize = 20_000;
    for trouble in [Trouble::Flooded, Trouble::Stuck] {
        let world = World::default();
        let node = Queue::Reminders.start(&world).await;
        world.trouble.send_replace(Some((Place::Handler, trouble)));
        Queue::Reminders.load(&node, BACKLOG).await;
        for key in bystanders().take(40) {
            let began = Instant::now();
            Queue::Reminders.serve(&node, key).await;
            assert!(began.elapsed() < secs(1), "{:?}", began.elapsed());
            pass(1).await;
        }
        world.trouble.send_replace(None);
        world.completed(Place::Handler, BAD, BACKLOG).await;
    }
}
