//! Checks that no grain is active twice, and that none stalls, while simulated nodes join and drain
//! at random.
//!
//! `AKT_RUNS` sets the number of seeds, and `AKT_SEED` selects one.

#![allow(unreachable_pub, reason = "other nodes can only call a `pub` handler")]

use std::cell::RefCell;
use std::time::Duration;

use akt_macros::{grain, handlers};
use futures_util::future::join_all;

use crate::actor::{AskError, Ctx};
use crate::base::time;
use crate::node::Node;
use crate::testkit::sim::{SimTask, Simulation};

/// Node 0 is the seed and never leaves, so all nodes belong to one cluster.
const NODES: usize = 4;
const KEYS: usize = 24;

/// The number of joins and drains in one run.
const CHANGES: usize = 12;

/// Each node makes a call at this interval.
const TICK: Duration = Duration::from_millis(20);

/// A few handoffs of the slowest grain fit in this time, but a drain that times out does not.
const CALL_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Default)]
struct Ledger {
    /// The activations of each grain that have started and not ended.
    active: [usize; KEYS],
    starts: usize,
    /// The first broken rule. A panic on a node would only fail its actor or task.
    violation: Option<String>,
}

thread_local! {
    /// All nodes of a simulation run on the test's thread.
    static LEDGER: RefCell<Ledger> = RefCell::default();
}

/// Makes a failed assertion on a node break a rule. Each thread has its own ledger, so other tests have no effect.
fn record_panics() {
    let previous = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |info| {
        // The ledger may be borrowed by the code that panics, or be gone with its thread.
        let _ = LEDGER.try_with(|ledger| {
            if let Ok(mut ledger) = ledger.try_borrow_mut() {
                ledger.violation.get_or_insert_with(|| info.to_string());
            }
        });
        previous(info);
    }));
}

/// Counts an activation in the ledger until it is dropped.
struct Activation {
    key: usize,
}

impl Activation {
    fn start(key: usize) -> Self {
        LEDGER.with_borrow_mut(|ledger| {
            ledger.starts += 1;
            ledger.active[key] += 1;
            if ledger.active[key] > 1 {
                ledger
                    .violation
                    .get_or_insert(format!("grain {key} is active twice"));
            }
        });
        Self { key }
    }
}

impl Drop for Activation {
    fn drop(&mut self) {
        LEDGER.with_borrow_mut(|ledger| ledger.active[self.key] -= 1);
    }
}

#[grain(key = u64, name = "test.Tenant")]
#[derive(Default)]
struct Tenant {
    activation: Option<Activation>,
}

#[handlers]
impl Tenant {
    #[on(start)]
    fn start(&mut self, ctx: &mut Ctx<Self>) {
        let key: u64 = *ctx.key();
        self.activation = Some(Activation::start(key.try_into().unwrap()));
    }

    #[handler]
    pub fn is_in_ledger(&self) -> bool {
        self.activation.is_some()
    }

    /// Some grains stop so slowly that their handoff outlasts the next view.
    #[on(stop)]
    async fn stop(&mut self, ctx: &mut Ctx<Self>) {
        let key: u64 = *ctx.key();
        time::sleep(Duration::from_millis(key % 4 * 400)).await;
        self.activation = None;
    }
}

async fn call(node: &Node, key: u64) -> Result<bool, AskError> {
    let grain = node.grain::<Tenant>(key);
    grain.is_in_ledger().timeout(CALL_TIMEOUT).await
}

fn check_reply(key: u64, reply: &Result<bool, AskError>) {
    if *reply != Ok(true) {
        let violation = format!("a call to grain {key} returns {reply:?}");
        LEDGER.with_borrow_mut(|ledger| {
            ledger.violation.get_or_insert(violation);
        });
    }
}

enum Machine {
    Off,
    Running,
    Draining(SimTask<()>),
}

struct Run {
    sim: Simulation,
    machines: [Machine; NODES],
}

impl Run {
    fn new(seed: u64) -> Self {
        LEDGER.take();
        let mut sim = Simulation::new(seed, NODES, |_, node| {
            node.seeds(["10.0.0.1:7000"]).grain::<Tenant>()
        });
        // Nodes learn of a change at different times.
        sim.set_delay(Duration::from_millis(1)..Duration::from_millis(30));
        sim.start_all();
        let machines = std::array::from_fn(|_| Machine::Running);
        Self { sim, machines }
    }

    /// Starts or drains a random node. Returns `false` if that node is still joining or draining.
    fn change_membership(&mut self) -> bool {
        let index = 1 + self.sim.random(NODES - 1);
        self.machines[index] = match self.machines[index] {
            Machine::Off => {
                self.sim.start(index);
                Machine::Running
            }
            Machine::Running if self.sim.node(index).is_some() => {
                Machine::Draining(self.sim.spawn(index, |node| async move {
                    node.shutdown().await;
                }))
            }
            Machine::Running | Machine::Draining(_) => return false,
        };
        true
    }

    /// Calls a random grain from each node, advances time, and checks the ledger.
    fn tick(&mut self) {
        for (index, machine) in self.machines.iter_mut().enumerate() {
            if matches!(machine, Machine::Draining(drain) if drain.is_finished()) {
                self.sim.crash(index);
                *machine = Machine::Off;
            } else if self.sim.node(index).is_some() {
                let key = self.sim.random(KEYS) as u64;
                self.sim.spawn(index, move |node| async move {
                    let reply = call(&node, key).await;
                    // A call from another node can fail because that node leaves.
                    if index == 0 {
                        check_reply(key, &reply);
                    }
                });
            }
        }
        self.sim.run_for(TICK);
        self.check_ledger();
    }

    fn check_ledger(&self) {
        if let Some(violation) = LEDGER.with_borrow(|ledger| ledger.violation.clone()) {
            panic!("by {:?}: {violation}", self.sim.elapsed());
        }
    }

    fn check_that_all_grains_reply(&mut self) {
        self.sim.run_on(0, |node| async move {
            let replies = join_all((0..KEYS as u64).map(|key| call(&node, key))).await;
            for (key, reply) in (0..).zip(replies) {
                check_reply(key, &reply);
            }
        });
        self.check_ledger();
    }
}

#[test]
fn no_grain_is_active_twice_under_random_joins_and_drains() {
    record_panics();
    let runs = std::env::var("AKT_RUNS").map_or(2, |runs| runs.parse().unwrap());
    for seed in 0..runs {
        let mut run = Run::new(seed);
        run.check_that_all_grains_reply();
        let mut changes = 0;
        while changes < CHANGES {
            changes += usize::from(run.change_membership());
            // Most changes begin before the previous handoff has ended.
            for _ in 0..=run.sim.random(40) {
                run.tick();
            }
            assert!(
                run.sim.elapsed() < Duration::from_secs(120),
                "the joins and drains do not end"
            );
        }
        run.check_that_all_grains_reply();
        let moves = LEDGER.with_borrow(|ledger| ledger.starts) - KEYS;
        println!("seed {seed}: {moves} moves in {:?}", run.sim.elapsed());
        assert!(moves >= CHANGES, "only {moves} grains have moved");
    }
}
