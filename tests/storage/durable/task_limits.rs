//! Cluster-wide limits hold through faults, and waiting tasks cost nothing.

use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, UNIX_EPOCH};

use akt::grain::{Finished, Task, TaskContext, TaskLimit};
use akt::node::NodeBuilder;
use akt::persistence::store::{Claim, EntityId, LogSync, Record, Write};
use akt::testkit::sim::{SimClock, Simulation};

use crate::durable::fixtures::*;

const RUNNING: usize = 4;
const RUNNING_PER_TENANT: usize = 2;
const STARTS: usize = 9;
const STARTS_PER_TENANT: usize = 4;
const PERIOD: Duration = Duration::from_secs(15);

#[message]
#[derive(Clone, Copy)]
struct Mail {
    tenant: u64,
    seconds: u64,
}

impl Task for Mail {
    type Owner = Outbox;
    const NAME: &'static str = "Mail";
    const GRACE_PERIOD: Duration = Duration::from_secs(1);
    const CLUSTER_LIMIT: TaskLimit = TaskLimit::new().running(RUNNING).rate(STARTS, PERIOD);
    const KEY_LIMIT: TaskLimit = TaskLimit::new()
        .running(RUNNING_PER_TENANT)
        .rate(STARTS_PER_TENANT, PERIOD);

    fn limit_key(&self) -> Option<String> {
        Some(self.tenant.to_string())
    }

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        send(self, task.system()).await;
        task.finish(|outbox| outbox.sent(task.attempt()))
    }
}

/// Has only the limit of its node.
#[message]
struct LocalMail(Mail);

impl Task for LocalMail {
    type Owner = Outbox;
    const NAME: &'static str = "LocalMail";
    const LIMIT: usize = 1;

    async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
        send(self.0, task.system()).await;
        task.finish(|outbox| outbox.sent(task.attempt()))
    }
}

#[grain(key = u64, name = "Outbox", durable, idle = "10s", states(Open, Paused))]
#[derive(Default)]
struct Outbox {
    started: u64,
    attempts: Vec<u32>,
}

#[handlers]
impl Outbox {
    #[handler]
    pub fn post(&mut self, mail: Mail, count: u64, is_limited: bool, ctx: &mut Ctx<Self>) {
        for number in self.started..self.started + count {
            if is_limited {
                ctx.start_task(&number.to_string(), mail);
            } else {
                ctx.start_task(&number.to_string(), LocalMail(mail));
            }
        }
        self.started += count;
    }

    #[handler]
    pub fn post_and_cancel(&mut self, is_limited: bool, ctx: &mut Ctx<Self>) {
        self.post(mail(0, 0), 20, is_limited, ctx);
        (0..self.started).for_each(|number| ctx.cancel_task(&number.to_string()));
    }

    #[handler]
    pub fn pause(&mut self, ctx: &mut Ctx<Self>) {
        ctx.become_(OutboxState::Paused);
    }

    #[handler(in = Open)]
    pub fn sent(&mut self, attempt: u32) {
        self.attempts.push(attempt);
    }

    #[handler]
    pub fn attempts(&self) -> Vec<u32> {
        self.attempts.clone()
    }
}

fn mail(tenant: u64, seconds: u64) -> Mail {
    Mail { tenant, seconds }
}

/// A fake provider, which records its requests.
#[derive(Clone, Default)]
struct Provider {
    requests: Arc<Mutex<Vec<Request>>>,
    clock: Arc<OnceLock<SimClock>>,
}

#[derive(Debug, Clone)]
struct Request {
    tenant: u64,
    time: Duration,
    /// The tenants of the requests that were open when this one began.
    beside: Vec<u64>,
    open: std::sync::Weak<()>,
}

async fn send(mail: Mail, system: &ActorSystem) {
    let open = Arc::new(());
    {
        let provider = system.extension::<Provider>().unwrap();
        let mut requests = provider.requests.lock().unwrap();
        let beside = requests
            .iter()
            .filter(|other| other.open.strong_count() > 0);
        let request = Request {
            tenant: mail.tenant,
            time: provider
                .clock
                .get()
                .map(SimClock::elapsed)
                .unwrap_or_default(),
            beside: beside.map(|other| other.tenant).collect(),
            open: Arc::downgrade(&open),
        };
        requests.push(request);
    }
    pass(mail.seconds).await;
}

impl Provider {
    fn host(&self, node: NodeBuilder) -> NodeBuilder {
        node.system(|system| system.extension(self.clone()))
            .grain::<Outbox>()
            .task::<Mail>()
            .task::<LocalMail>()
    }

    async fn start(&self, store: &MemoryStore) -> Node {
        self.host(builder(store.clone())).start().await.unwrap()
    }

    fn count(&self) -> usize {
        self.requests.lock().unwrap().len()
    }

    fn assert_limits(&self, sides: usize, case: &str) {
        let requests = self.requests.lock().unwrap();
        for (index, request) in requests.iter().enumerate() {
            // The nodes' clocks differ from the simulation's by up to a step.
            let is_recent = |other: &&Request| other.time + PERIOD.mul_f64(0.99) > request.time;
            let recent: Vec<_> = requests
                .iter()
                .take(index)
                .filter(is_recent)
                .map(|other| other.tenant)
                .collect();
            for (others, total, per_tenant) in [
                (&request.beside, RUNNING, RUNNING_PER_TENANT),
                (&recent, STARTS, STARTS_PER_TENANT),
            ] {
                let own = others
                    .iter()
                    .filter(|tenant| **tenant == request.tenant)
                    .count();
                assert!(
                    others.len() < sides * total && own < sides * per_tenant,
                    "{case}: {index} in {requests:?}"
                );
            }
        }
        assert!(
            requests
                .iter()
                .any(|request| request.beside.len() == RUNNING - 1),
            "{case}"
        );
    }
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Upset {
    Deploy,
    Crashes,
    Outage,
    StoreCut,
    /// One node never gets the store back.
    LastingStoreCut,
    Partition,
}

impl Upset {
    fn apply(self, sim: &mut Simulation) {
        for node in 0..3 {
            match self {
                Self::Deploy => sim.shutdown(node),
                Self::Crashes | Self::Outage => sim.crash(node),
                Self::LastingStoreCut => return sim.cut_store(0),
                Self::StoreCut => sim.cut_store(node),
                Self::Partition => sim.partition(&[0]),
            }
            if matches!(self, Self::Deploy | Self::Crashes) {
                sim.start_all();
                sim.run_for(secs(2));
            }
        }
        if matches!(self, Self::StoreCut | Self::Partition) {
            sim.run_for(PERIOD);
        }
        sim.heal();
        sim.start_all();
    }
}

/// Waits until each of the first `outboxes` has exactly `count` results.
fn await_results(sim: &mut Simulation, node: usize, outboxes: u64, count: usize) {
    for key in 0..outboxes {
        let read = move |node: Node| async move {
            node.grain::<Outbox>(key)
                .attempts()
                .await
                .unwrap_or_default()
        };
        while sim.run_on(node, read).len() != count {
            assert!(sim.elapsed() < secs(150), "outbox {key} lacks results");
            sim.run_for(secs(1));
        }
    }
}

#[test]
fn limits_hold_and_all_tasks_end() {
    use Upset::*;
    for (seed, upset) in (1..).zip([
        Deploy,
        Crashes,
        Outage,
        StoreCut,
        LastingStoreCut,
        Partition,
    ]) {
        let provider = Provider::default();
        let shared = provider.clone();
        let mut sim = Simulation::new(seed, 3, move |_, node| shared.host(node));
        provider.clock.get_or_init(|| sim.clock());
        sim.start_all();
        sim.run_on(0, |node| async move {
            for key in 0..5 {
                node.grain::<Outbox>(key)
                    .post(mail(key % 3, 3), 3, true)
                    .await
                    .unwrap();
            }
        });
        sim.run_for(secs(4));
        upset.apply(&mut sim);
        await_results(&mut sim, 1, 5, 3);
        provider.assert_limits(1 + usize::from(upset == Partition), &format!("{upset:?}"));
    }
}

#[tokio::test(start_paused = true)]
async fn backlog_of_others_does_not_delay_a_first_task() {
    let node = builder(MemoryStore::new());
    let provider = Provider::default();
    let node = provider.host(node).start().await.unwrap();
    for tenant in 0..2 {
        node.grain::<Outbox>(tenant)
            .post(mail(tenant, 2 + tenant), 200, true)
            .await
            .unwrap();
    }
    pass(1).await;
    let late = node.grain::<Outbox>(2);
    late.post(mail(2, 0), 1, true).await.unwrap();
    pass(2).await;
    assert_eq!(late.attempts().await.unwrap(), [1]);
}

#[tokio::test(start_paused = true)]
async fn waiting_tasks_cause_no_writes_and_survive_a_restart() {
    const WAITING: u64 = 40;
    for is_limited in [false, true] {
        let store = MemoryStore::new();
        let provider = Provider::default();
        let node = provider.start(&store).await;
        let blocker = node.grain::<Outbox>(WAITING);
        blocker.post(mail(0, 1000), 2, is_limited).await.unwrap();
        pass(1).await;
        for key in 0..WAITING {
            node.grain::<Outbox>(key)
                .post(mail(0, 0), 1, is_limited)
                .await
                .unwrap();
        }
        let rows = async || store.list("Outbox", &[], 40).await.unwrap();
        let before = rows().await;
        pass(201).await;
        assert_eq!(rows().await, before);
        assert_eq!(node.grains().count(), 1);

        let _purged = node
            .stored::<Outbox>()
            .entity(&WAITING)
            .unwrap()
            .purge()
            .await
            .unwrap();
        let crashed = store.backup();
        // The last host leaves the tasks due, for a release that does not scan.
        let next_check = store
            .claim(Claim::new("Outbox", 0, 0, 0))
            .await
            .unwrap()
            .next
            .unwrap();
        let soon = next_check - 23 * 3_600_000;
        node.shutdown().await;
        let due = store
            .claim(Claim::new("Outbox", soon, soon, 99))
            .await
            .unwrap();
        assert_eq!(due.keys.len() as u64, WAITING);

        let node = provider.start(&crashed).await;
        pass(200).await;
        for key in 0..WAITING {
            assert_eq!(node.grain::<Outbox>(key).attempts().await.unwrap(), [1]);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn canceled_purged_and_restored_tasks_run_only_while_stored() {
    for is_limited in [false, true] {
        let store = MemoryStore::new();
        let provider = Provider::default();
        let node = provider.start(&store).await;
        let outbox = |key| node.grain::<Outbox>(key);
        outbox(0).post_and_cancel(is_limited).await.unwrap();
        outbox(1).post(mail(0, 3), 2, is_limited).await.unwrap();
        pass(1).await;
        outbox(2).post(mail(0, 0), 20, is_limited).await.unwrap();
        let _purged = node
            .stored::<Outbox>()
            .entity(&2)
            .unwrap()
            .purge()
            .await
            .unwrap();
        outbox(3).post(mail(0, 0), 2, is_limited).await.unwrap();
        let backup = store.backup();
        // The tasks that are gone have used up none of the rate.
        pass(7).await;
        assert_eq!(provider.count(), 4);
        assert_eq!(outbox(1).attempts().await.unwrap(), [1, 1]);
        store.restore(&backup);
        pass(40).await;
        assert_eq!(outbox(3).attempts().await.unwrap(), [1, 1]);
    }
}

#[tokio::test(start_paused = true)]
async fn task_takes_two_commits_unless_its_result_must_wait() {
    let store = MemoryStore::new();
    let provider = Provider::default();
    let node = provider.start(&store).await;
    let outbox = node.grain::<Outbox>(0);
    pass(1).await;
    let before = store.commits();
    outbox.post(mail(0, 0), 1, false).await.unwrap();
    pass(1).await;
    assert_eq!(store.commits() - before, 2);

    outbox.pause().await.unwrap();
    outbox.post(mail(0, 0), 1, false).await.unwrap();
    pass(2).await;
    assert_eq!(outbox.attempts().await.unwrap(), [1]);
    let node = provider.start(&store.backup()).await;
    pass(60).await;
    assert_eq!(node.grain::<Outbox>(0).attempts().await.unwrap(), [1, 1]);
    assert_eq!(provider.count(), 2);
}

#[test]
fn host_without_the_type_makes_waiting_tasks_due() {
    let provider = Provider::default();
    let mut sim = Simulation::new(1, 3, move |index, node| match index {
        2 => node.grain::<Outbox>().accept_schema("Outbox"),
        _ => provider.host(node),
    });
    sim.start_all();
    sim.shutdown(2);
    sim.run_on(0, |node| async move {
        for key in 0..6 {
            node.grain::<Outbox>(key)
                .post(mail(0, 0), 2, true)
                .await
                .unwrap();
        }
    });
    let distant = |sim: &mut Simulation| {
        let store = sim.store(0).clone();
        let soon = (sim.clock().wall_time() + secs(60))
            .duration_since(UNIX_EPOCH)
            .unwrap()
            .as_millis();
        sim.run_on(0, move |_| async move {
            let entity = EntityId::new("Outbox", Vec::new());
            let first = akt::persistence::store::RecordId {
                entity,
                name: "".into(),
            };
            let records = store.scheduled(&first, 99).await.unwrap();
            records
                .iter()
                .filter(|record| u128::from(record.due.unwrap()) > soon)
                .count()
        })
    };
    sim.run_for(secs(1));
    assert_eq!(distant(&mut sim), 12 - STARTS_PER_TENANT);
    sim.start_all();
    sim.run_for(secs(7));
    assert_eq!(distant(&mut sim), 0);
    await_results(&mut sim, 0, 6, 2);
}

/// The page of format 2 says that the first task of outbox 0 is starting, with the key of another task.
/// So it cannot be shown not to have begun, and counts like the one of format 1.
///
/// Each page has three starts of tenant 0 in the year 2100, which count as recent, and one that is starting.
#[tokio::test(start_paused = true)]
async fn stored_starts_count_and_expire() {
    check_stored_starts("compat/task-starts-1.cbor").await;
    check_stored_starts("compat/task-starts-2.cbor").await;
}

async fn check_stored_starts(golden: &str) {
    let store = MemoryStore::new();
    let log = EntityId::new("akt.task_starts", "Outbox\0Mail\0");
    let open = async || {
        store
            .activate(vec![log.clone()], LogSync::Awaited)
            .await
            .unwrap()
            .remove(0)
    };
    let mut write = Write::new(log.clone(), open().await.epoch, 0);
    write.put.push(Record {
        entity: log.clone(),
        name: "l\0\0\0\0\0\0\0\0".into(),
        data: std::fs::read(golden).unwrap().into(),
        due: None,
    });
    store.commit(vec![write]).await.unwrap();
    let provider = Provider::default();
    let node = provider.start(&store).await;
    node.grain::<Outbox>(0)
        .post(mail(0, 0), 104, true)
        .await
        .unwrap();
    pass(PERIOD.as_secs() - 1).await;
    assert_eq!(provider.count(), 0);
    pass(26 * PERIOD.as_secs()).await;
    assert_eq!(provider.count(), 104);
    assert_eq!(open().await.records.len(), 1);
}
