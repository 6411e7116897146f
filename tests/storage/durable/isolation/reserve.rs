//! The tasks of one key leave capacity to other keys, whichever limit would otherwise be reached.

use akt::grain::{Finished, Task, TaskContext, TaskLimit};
use akt::testkit::sim::Simulation;

use crate::durable::fixtures::*;

const NODES: usize = 3;
const SLOTS: usize = 16;
const BACKLOG: usize = 60;

/// Which limits a task type has, besides [`SLOTS`] on each node.
#[message]
#[derive(Debug, Clone, Copy)]
enum Limits {
    None,
    ClusterRunning,
    ClusterRate,
    KeyRunning,
}

macro_rules! task {
    ($name:ident, $($limit:ident = $value:expr)?) => {
        /// Logs its label, and runs for that many seconds.
        #[message]
        struct $name(String, u64);

        impl Task for $name {
            type Owner = Customer;
            const NAME: &'static str = stringify!($name);
            const LIMIT: usize = SLOTS;
            $(const $limit: TaskLimit = $value;)?

            async fn run(self, task: TaskContext<Self>) -> Finished<Self> {
                task.system().extension::<Log>().unwrap().add(self.0);
                pass(self.1).await;
                task.finish(|customer| customer.done())
            }
        }
    };
}

task!(Unlimited,);
task!(ClusterRunning, CLUSTER_LIMIT = TaskLimit::new().running(24));
task!(
    ClusterRate,
    CLUSTER_LIMIT = TaskLimit::new().rate(1000, secs(1))
);
task!(
    KeyRunning,
    KEY_LIMIT = TaskLimit::new().running(NODES * SLOTS)
);

#[grain(key = u64, name = "Customer", durable)]
#[derive(Default)]
struct Customer;

#[handlers]
impl Customer {
    #[handler]
    pub fn begin(&self, limits: Limits, count: usize, seconds: u64, ctx: &mut Ctx<Self>) {
        for number in 0..count {
            let name = number.to_string();
            let label = ctx.key::<u64>().to_string();
            match limits {
                Limits::None => ctx.start_task(&name, Unlimited(label, seconds)),
                Limits::ClusterRunning => ctx.start_task(&name, ClusterRunning(label, seconds)),
                Limits::ClusterRate => ctx.start_task(&name, ClusterRate(label, seconds)),
                Limits::KeyRunning => ctx.start_task(&name, KeyRunning(label, seconds)),
            };
        }
    }

    #[handler]
    pub fn done(&self) {}
}

fn cluster(log: &Log) -> Simulation {
    let log = log.clone();
    let mut sim = Simulation::new(1, NODES, move |_, node| {
        let node = node.system(|system| system.extension(log.clone()));
        let node = node.grain::<Customer>();
        let node = node.task::<Unlimited>().task::<ClusterRunning>();
        node.task::<ClusterRate>().task::<KeyRunning>()
    });
    sim.start_all();
    sim
}

#[test]
fn backlog_of_one_key_takes_its_share_and_still_completes() {
    for (limits, share) in [
        (Limits::None, 14),
        (Limits::ClusterRunning, 21),
        (Limits::ClusterRate, 42),
        (Limits::KeyRunning, 48),
    ] {
        let log = Log::default();
        let mut sim = cluster(&log);
        let begin = move |node: Node, key, count, seconds| async move {
            let customer = node.grain::<Customer>(key);
            customer.begin(limits, count, seconds).await.unwrap();
        };
        sim.run_on(0, move |node| begin(node, 0, BACKLOG, 10));
        sim.run_for(secs(3));
        assert_eq!(log.count("0"), share, "{limits:?}");

        if !matches!(limits, Limits::KeyRunning) {
            // Some of these are on the backlog's node.
            for key in 1..=12 {
                sim.run_on(0, move |node| begin(node, key, 1, 0));
            }
            sim.run_for(secs(1));
            assert_eq!(log.all().len(), share + 12, "{limits:?}");
        }
        sim.run_for(secs(45));
        assert_eq!(log.count("0"), BACKLOG, "{limits:?}");
    }
}

#[test]
fn many_keys_together_use_the_whole_capacity() {
    for (limits, capacity) in [(Limits::None, NODES * SLOTS), (Limits::ClusterRunning, 24)] {
        let log = Log::default();
        let mut sim = cluster(&log);
        sim.run_on(0, move |node| async move {
            for key in 0..60 {
                let customer = node.grain::<Customer>(key);
                customer.begin(limits, 3, 100).await.unwrap();
            }
        });
        sim.run_for(secs(3));
        assert_eq!(log.all().len(), capacity, "{limits:?}");
    }
}
