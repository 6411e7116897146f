//! Runs a plan in the simulator, and injects its faults.

use std::cell::Cell;
use std::rc::Rc;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use akt::persistence::store::{IndexId, SecondaryIndexStore};
use akt::persistence::{Fault, MemoryStore};
use akt::testkit::sim::{SimTask, Simulation};
use futures_util::FutureExt;

use crate::app::{Process, Release, configure};
use crate::audit::{abandon_suspended, audit, check_empty, rebuild_halted};
use crate::catalog_audit::check_indexes_empty;
use crate::coverage::Rare;
use crate::key_store::FakeKeyStore;
use crate::plan::{Feature, Operation, Plan, PlannedFault};
use crate::user::{perform, violation};
use crate::world::{Mark, SECOND, World};

const STEP: Duration = Duration::from_millis(10);

/// Exceeds the 5 s after which a stored call whose wakeup was lost is delivered again.
const PATIENCE: Duration = Duration::from_secs(7);

/// No run of a working cluster takes this long.
const LIMIT: Duration = Duration::from_secs(600);

/// An operation that has not ended.
struct Unfinished {
    operation: Operation,
    task: Option<SimTask<()>>,
}

pub struct Run {
    pub world: Arc<World>,
    sim: Simulation,
    /// What a node runs when it next starts.
    release: Rc<Cell<Release>>,
    key_stores: Vec<FakeKeyStore>,
    unfinished: Vec<Unfinished>,
    traffic_began: Duration,
}

impl Run {
    pub fn new(plan: &Plan) -> Self {
        let keys = FakeKeyStore::default();
        let key_stores: Vec<_> = (0..plan.nodes()).map(|_| keys.connection()).collect();
        let release = Rc::new(Cell::new(Release::First));
        // The world needs the simulation's clock, and the simulation's nodes need the world.
        let world = Rc::new(OnceLock::<Arc<World>>::new());
        let mut sim = Simulation::new(plan.seed, plan.nodes(), {
            let key_stores = key_stores.clone();
            let release = Rc::clone(&release);
            let world = Rc::clone(&world);
            move |index, node| {
                let world = Arc::clone(world.get().unwrap());
                let process = Process {
                    world,
                    release: release.get(),
                };
                configure(node.data_dir("data"), process, key_stores[index].clone())
            }
        });
        sim.set_step(STEP);
        sim.set_delay(STEP / 2..2 * STEP);
        let clock = sim.clock();
        let world =
            world.get_or_init(|| World::new(plan.clone(), PATIENCE, move || clock.wall_time()));
        Self {
            world: Arc::clone(world),
            sim,
            release,
            key_stores,
            unfinished: Vec::new(),
            traffic_began: Duration::ZERO,
        }
    }

    pub fn execute(&mut self) {
        let world = Arc::clone(&self.world);
        world.uses(Feature::Cluster);
        self.heal();
        self.sim.start_all();
        // Grains move until every node has learned of all hosts.
        self.sim.run_for(3 * SECOND);
        self.traffic_began = world.now();
        let operations = world.plan.operations.iter();
        self.unfinished = operations
            .map(|&operation| Unfinished {
                operation,
                task: None,
            })
            .collect();
        for fault in &world.plan.faults {
            self.run_for(fault.after);
            world.uses(fault.kind);
            world.log(format_args!("{fault:?}"));
            world.begin_fault();
            self.inject(*fault);
            self.heal();
            self.run_until(Self::has_all_nodes);
            world.end_fault();
            world.log("the fault has ended");
        }
        self.run_until(|run| run.unfinished.is_empty());
        if !self.has_failed() {
            self.restart_all(Duration::ZERO);
            self.sim.run_on(0, audit);
        }
        if !self.has_failed() && world.uses(Feature::Cleanup) {
            self.sim.run_on(0, abandon_suspended);
            self.expire_everything();
        }
    }

    fn nodes(&self) -> std::ops::Range<usize> {
        0..self.world.plan.nodes()
    }

    fn has_failed(&self) -> bool {
        !self.world.facts().violations.is_empty()
    }

    fn has_all_nodes(&self) -> bool {
        self.nodes().all(|node| self.sim.node(node).is_some())
    }

    fn run_for(&mut self, duration: Duration) {
        let end = self.world.now() + duration;
        self.run_until(|run| run.world.now() >= end);
    }

    /// Advances time under traffic, and restarts the nodes that fail to start.
    fn run_until(&mut self, is_done: impl Fn(&Self) -> bool) {
        while !is_done(self) {
            if self.world.now() > LIMIT {
                let stuck = self.unfinished.iter().map(|one| one.operation.id);
                return self
                    .world
                    .report(violation("the run ends", Vec::from_iter(stuck)));
            }
            for node in self.nodes() {
                if let Some(error) = self.sim.start_error(node) {
                    self.world
                        .log(format_args!("node {node} did not start: {error}"));
                    self.sim.start(node);
                }
            }
            self.start_operations();
            self.sim.run_for(2 * STEP);
        }
    }

    /// Starts the operations that are due, and those whose node has crashed.
    fn start_operations(&mut self) {
        let elapsed = self.world.now() - self.traffic_began;
        let live: Vec<_> = self
            .nodes()
            .filter(|node| self.sim.node(*node).is_some())
            .collect();
        self.unfinished
            .retain_mut(|Unfinished { operation, task }| {
                if operation.at > elapsed || task.as_ref().is_some_and(|task| !task.is_finished()) {
                    return true;
                }
                let has_ended = task.take().and_then(|task| self.sim.join(task)).is_some();
                if has_ended || self.world.is_marked(Mark::Lost(operation.id)) {
                    return false;
                }
                if !live.is_empty() {
                    let operation = *operation;
                    let node = live[operation.seed as usize % live.len()];
                    *task = Some(self.sim.spawn(node, move |node| perform(node, operation)));
                }
                true
            });
    }

    fn inject(&mut self, fault: PlannedFault) {
        let node = fault.node % self.nodes().end;
        // A fault of a store affects either one node or all.
        let affected = if fault.is_variant {
            self.nodes()
        } else {
            node..node + 1
        };
        match fault.kind {
            Feature::Deploy => return self.deploy(fault.is_variant),
            Feature::Restore => return self.restore(fault),
            Feature::Crash => return self.crash(node..node + 1, fault.length),
            Feature::Outage => return self.crash(self.nodes(), fault.length),
            Feature::Pause => self.sim.pause(node),
            Feature::Partition => self.sim.partition(&[node]),
            Feature::BrokenLink => self.sim.cut(node, (node + 1) % self.nodes().end),
            Feature::PacketLoss => self.sim.set_loss(0.2),
            Feature::StoreCut => affected.for_each(|node| self.sim.cut_store(node)),
            Feature::LostAcks => {
                affected.for_each(|node| self.sim.store(node).inject(Fault::LostAck))
            }
            Feature::KeyStoreCut => affected.for_each(|node| self.key_stores[node].set_cut(true)),
            // Shrinking has dropped the cluster.
            Feature::ClockJump if self.nodes().len() == 1 => {}
            Feature::ClockJump => {
                let now = self.sim.clock().wall_time();
                let hour = Duration::from_hours(1);
                let wrong = if fault.is_variant {
                    now - hour
                } else {
                    now + hour
                };
                self.sim.set_wall_clock(node, wrong);
            }
            other => unreachable!("{other:?} is not a fault"),
        }
        self.run_for(fault.length);
    }

    fn heal(&mut self) {
        self.sim.heal();
        self.sim.set_loss(0.0);
        for node in self.nodes() {
            self.sim.resume(node);
            self.sim.set_wall_clock(node, self.sim.clock().wall_time());
            self.key_stores[node].set_cut(false);
            if self.world.uses(Feature::Latency) {
                // Only a node with `SlowCommits` runs several commits at once.
                let fault = match node % 2 {
                    0 => Fault::Slow(2 * STEP),
                    _ => Fault::SlowCommits(2 * STEP),
                };
                self.sim.store(node).inject(fault);
            }
        }
    }

    fn crash(&mut self, nodes: std::ops::Range<usize>, length: Duration) {
        for node in nodes.clone() {
            // A killed process fails over before its heartbeats time out.
            match self.sim.random(2) {
                0 => self.sim.crash(node),
                _ => self.sim.kill(node),
            }
        }
        self.run_for(length);
        nodes.for_each(|node| self.sim.start(node));
    }

    fn deploy(&mut self, rolls_back: bool) {
        if rolls_back {
            self.replace(0, Release::Second);
            self.replace(0, Release::First);
            if self.world.is_marked(Mark::Rebuilding) {
                let task = self.sim.spawn(0, rebuild_halted);
                self.run_until(|_| task.is_finished());
            }
        }
        self.nodes()
            .for_each(|node| self.replace(node, Release::Second));
    }

    fn replace(&mut self, node: usize, release: Release) {
        let shutdown = self
            .sim
            .spawn(node, |node| async move { drop(node.shutdown().await) });
        self.run_until(|_| shutdown.is_finished());
        // A schema is refused only for data that exists.
        if node + 1 == self.nodes().end && !self.world.bank_replies().is_empty() {
            self.start_incompatible(node);
        }
        self.start(node, release);
        self.run_until(Self::has_all_nodes);
        self.run_for(2 * SECOND);
    }

    fn start(&mut self, node: usize, release: Release) {
        self.world
            .log(format_args!("node {node} starts {release:?}"));
        self.release.set(release);
        self.sim.start(node);
    }

    fn start_incompatible(&mut self, node: usize) {
        let is_refused = |run: &Self| {
            let error = run.sim.start_error(node);
            error.is_some_and(|error| error.to_string().contains("]` on `postings`"))
        };
        self.start(node, Release::Incompatible);
        self.run_until(|run| is_refused(run) || run.sim.node(node).is_some());
        if is_refused(self) {
            self.world.reach(Rare::RefusedRelease);
        } else {
            self.world
                .report(violation("an incompatible release is refused", node));
        }
    }

    /// Fails over to a standby that lags. In the variant, the keys are in the same database.
    fn restore(&mut self, fault: PlannedFault) {
        let time = self.world.now();
        let data = self.sim.store(0).backup();
        let keys = self.key_stores[0].backup();
        let erased = self.world.facts().erased.clone();
        self.run_for(fault.length);
        if self.world.plan.seed.is_multiple_of(2) {
            drop_supplier_indexes(&data);
        }
        self.sim.store(0).restore(&data);
        if fault.is_variant {
            self.key_stores[0].restore(keys);
            self.world.facts().erased = erased;
        }
        self.world.lose_since(time);
    }

    fn restart_all(&mut self, downtime: Duration) {
        self.world.log("all nodes restart");
        for node in self.nodes() {
            self.sim.crash(node);
            self.sim
                .set_wall_clock(node, self.sim.clock().wall_time() + downtime);
        }
        self.sim.start_all();
        self.world.end_fault();
    }

    fn expire_everything(&mut self) {
        self.release.set(Release::Closing);
        // A saga that ends after the first month is retained into the second. One sweep then
        // finds its row empty, and the next removes it.
        for (months, seconds) in (1..).zip([11, 11, 3, 3]) {
            self.restart_all(months * Duration::from_hours(30 * 24));
            self.sim.run_for(seconds * SECOND);
        }
        let store = self.sim.store(0).clone();
        if let Err(violation) = self.sim.run_on(0, |_| check_empty(store)) {
            self.world.report(violation);
        }
        if self.world.has(Feature::Catalog)
            && let Err(violation) = self.sim.run_on(0, check_indexes_empty)
        {
            self.world.report(violation);
        }
    }
}

/// Omits indexes from a backup, as an export does, so that claims race with their rebuild.
fn drop_supplier_indexes(store: &MemoryStore) {
    const KIND: &str = "market.Supplier";

    let dropped = async {
        for index in store.indexes(KIND).await.unwrap() {
            let id = IndexId::new(KIND, index.name);
            assert!(store.drop_index(id, usize::MAX).await.unwrap());
        }
    };
    dropped.now_or_never().expect("a backup has no faults");
}
