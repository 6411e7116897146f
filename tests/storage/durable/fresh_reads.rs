//! A call to a plain durable grain sees every write that was acknowledged before it began.

use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use akt::actor::{CallInfo, SendFault};
use akt::grain::{Grain, NotReady};
use akt::persistence::store::StoreFuture;
use akt::testkit::sim::Simulation;
use akt_tests::harness::{Harness, History};
use akt_tests::support::threads;
use akt_tests::wrapper::{Hooks, Observer, Wrapper};
use porcupine_rs::{Model, Operation};

use crate::durable::fixtures::*;
use crate::durable::postgres::database;

const REGISTERS: u64 = 12;
const SECOND: Duration = Duration::from_secs(1);

#[grain(key = u64, name = "fresh_reads.Register", durable)]
#[derive(Default)]
struct Register(u64);

#[handlers]
impl Register {
    #[handler]
    pub fn write(&mut self, value: u64) {
        self.0 = value;
    }

    #[handler]
    pub fn read(&self) -> u64 {
        self.0
    }

    #[handler]
    pub fn read_mutably(&mut self) -> u64 {
        self.0
    }

    #[handler]
    pub fn refuse(&mut self) -> Result<(), u64> {
        Err(self.0)
    }
}

#[grain(key = u64, name = "fresh_reads.Session", durable)]
#[derive(Default)]
struct Session {
    logins: u64,
    is_revoked: bool,
}

#[handlers]
impl Session {
    #[on(call)]
    fn check(&self, call: &CallInfo) -> bool {
        match call.method() {
            "enter" => !self.is_revoked,
            "appeal" => self.is_revoked,
            _ => true,
        }
    }

    #[handler]
    pub fn log_in(&mut self) {
        self.logins += 1;
    }

    #[handler]
    pub fn revoke(&mut self) {
        self.is_revoked = true;
    }

    #[handler]
    pub fn enter(&self) {}

    #[handler]
    pub fn appeal(&self) {}

    #[handler]
    pub fn read(&self) -> bool {
        self.is_revoked
    }

    #[handler]
    pub fn read_mutably(&mut self) -> bool {
        self.is_revoked
    }

    #[handler]
    pub fn refuse(&mut self) -> Result<(), bool> {
        Err(self.is_revoked)
    }
}

/// How a caller learns whether a session is revoked.
#[derive(Debug, Clone, Copy)]
enum Way {
    Read,
    HandlerThatWritesNothing,
    HandlerError,
    HookThatAllowedBefore,
    HookThatRefusedBefore,
    View,
    HookOfView,
}

impl Way {
    const ALL: [Self; 7] = [
        Self::Read,
        Self::HandlerThatWritesNothing,
        Self::HandlerError,
        Self::HookThatAllowedBefore,
        Self::HookThatRefusedBefore,
        Self::View,
        Self::HookOfView,
    ];

    /// Returns `None` after a transient error.
    async fn sees_revocation(self, node: &Node, key: u64) -> Option<bool> {
        fn transient<T, E: std::fmt::Debug>(error: &AskError<E>) -> Option<T> {
            assert!(error.is_transient(), "{error:?}");
            None
        }
        let value = |reply: Result<bool, AskError>| reply.map_or_else(|it| transient(&it), Some);
        let is_refused = |reply: Result<(), AskError>| match reply {
            Ok(()) => Some(false),
            Err(AskError::NotSent(SendFault::Unauthorized)) => Some(true),
            Err(error) => transient(&error),
        };

        let session = node.grain::<Session>(key);
        match self {
            Self::Read => value(session.read().await),
            Self::HandlerThatWritesNothing => value(session.read_mutably().await),
            Self::HandlerError => match session.refuse().await.unwrap_err() {
                AskError::Handler(is_revoked) => Some(is_revoked),
                error => transient(&error),
            },
            Self::HookThatAllowedBefore => is_refused(session.enter().await),
            Self::HookThatRefusedBefore => is_refused(session.appeal().await).map(|it| !it),
            Self::View => {
                let mut view = session.read().watch();
                value(view.recv().await.unwrap())
            }
            Self::HookOfView => {
                let mut view = session.enter().watch();
                is_refused(view.recv().await.unwrap())
            }
        }
    }
}

/// Each cell has its own session, so that the check of one way cannot end the stale activation of another.
#[derive(Debug)]
struct Cell {
    key: u64,
    way: Way,
    /// The session was written before the fault.
    is_stored: bool,
    is_acknowledged: AtomicBool,
}

impl Cell {
    async fn activate(&self, node: &Node) {
        if self.is_stored {
            node.grain::<Session>(self.key).log_in().await.unwrap();
        }
        let seen = self.way.sees_revocation(node, self.key).await;
        assert_eq!(seen, Some(false), "{self:?}");
    }

    async fn revoke(&self, node: &Node) {
        let session = node.grain::<Session>(self.key);
        let mut attempts = tokio::time::interval(SECOND / 5);
        while session.revoke().timeout(SECOND).await.is_err() {
            attempts.tick().await;
        }
        self.is_acknowledged.store(true, Ordering::Relaxed);
    }

    /// Returns the first reply to a call that begins after the revocation is acknowledged.
    async fn first_reply(&self, node: &Node) -> bool {
        let mut polls = tokio::time::interval(SECOND / 100);
        while !self.is_acknowledged.load(Ordering::Relaxed) {
            polls.tick().await;
        }
        let mut attempts = tokio::time::interval(SECOND / 5);
        loop {
            attempts.tick().await;
            if let Some(is_revoked) = self.way.sees_revocation(node, self.key).await {
                return is_revoked;
            }
        }
    }
}

/// A write is also recorded before it is sent, without an end.
#[derive(Debug, Clone, Copy)]
struct Access {
    key: u64,
    is_write: bool,
    value: u64,
    began: i64,
    ended: i64,
}

impl Model for Access {
    type State = u64;
    type Op = Self;
    type Metadata = ();

    fn init() -> u64 {
        0
    }

    fn step(state: &u64, access: &Self) -> (bool, u64) {
        (access.is_write || access.value == *state, access.value)
    }
}

fn is_linearizable(history: &[Access]) -> bool {
    (0..REGISTERS).all(|key| {
        let own: Vec<_> = history.iter().filter(|it| it.key == key).collect();
        let has_ended = |value, is_write| {
            let mut ended = own.iter().filter(|it| it.ended < i64::MAX);
            ended.any(|it| it.value == value && it.is_write == is_write)
        };
        // A write without a reply matters only if it was read.
        let matters = |it: &&&Access| {
            it.ended < i64::MAX || (has_ended(it.value, false) && !has_ended(it.value, true))
        };
        let operation = |it: &&Access| Operation::<Access> {
            client_id: None,
            call_time: it.began,
            return_time: it.ended,
            op: **it,
            metadata: None,
        };
        let operations: Vec<_> = own.iter().filter(matters).map(operation).collect();
        porcupine_rs::check_operations(&operations)
    })
}

/// Reads every register forever, in each way. Only a writer writes, since that would end a stale activation.
async fn load(node: Node, is_writer: bool, now: impl Fn() -> i64, record: impl Fn(Access)) {
    let run = async |key: u64| {
        let register = node.grain::<Register>(key);
        for turn in key..u64::MAX {
            tokio::time::sleep(SECOND / 5).await;
            let began = now();
            let is_write = is_writer && turn % 2 == 0;
            let access = |value, ended| Access {
                key,
                is_write,
                value,
                began,
                ended,
            };
            let value = if is_write {
                let value = began.cast_unsigned();
                record(access(value, i64::MAX));
                register
                    .write(value)
                    .timeout(SECOND)
                    .await
                    .ok()
                    .map(|()| value)
            } else if turn % 3 == 0 {
                register.read().timeout(SECOND).await.ok()
            } else if turn % 3 == 1 {
                register.read_mutably().timeout(SECOND).await.ok()
            } else {
                match register.refuse().timeout(SECOND).await {
                    Err(AskError::Handler(value)) => Some(value),
                    _ => None,
                }
            };
            value
                .into_iter()
                .for_each(|value| record(access(value, now())));
        }
    };
    join_all((0..REGISTERS).map(run)).await;
}

const NODES: usize = 3;
const READER: usize = 0;
const WRITER: usize = 1;
const JOINER: usize = NODES + 1;

fn seed() -> u64 {
    std::hash::BuildHasher::hash_one(&std::hash::RandomState::new(), ())
}

fn keys_hosted_by<G: Grain<Key = u64>>(
    sim: &mut Simulation,
    host: usize,
    count: usize,
) -> Vec<u64> {
    sim.run_on(host, move |node| async move {
        let own = Some(node.cluster().local_node());
        let is_own = |key: &u64| node.grains().explain::<G>(key).unwrap().owner == own;
        (0..1000).filter(is_own).take(count).collect()
    })
}

fn restart(sim: &mut Simulation, node: usize) {
    sim.kill(node);
    sim.run_for(SECOND / 10);
    sim.start(node);
}

struct Run {
    sim: Simulation,
    history: Arc<Mutex<Vec<Access>>>,
    clock: Arc<AtomicI64>,
}

impl Run {
    /// The machine after the cluster's is a cluster of its own, and the next can join the first. Neither is started.
    fn new() -> Self {
        let mut sim = Simulation::new(seed(), JOINER + 1, |index, node| {
            let node = node.grain::<Register>().grain::<Session>();
            match index {
                NODES => node.seeds(Vec::<String>::new()).exclusive_store(false),
                _ => node.seeds(["10.0.0.1:7000", "10.0.0.2:7000", "10.0.0.3:7000"]),
            }
        });
        sim.set_step(SECOND / 100);
        (0..NODES).for_each(|node| sim.start(node));
        sim.run_until("all have joined", |sim| {
            let has_joined = |node: Node| node.cluster().members().len() == NODES;
            (0..NODES).all(|node| sim.node(node).is_some_and(has_joined))
        });
        sim.run_for(3 * SECOND);
        Self {
            sim,
            history: Arc::default(),
            clock: Arc::new(1.into()),
        }
    }

    fn load(&mut self, node: usize, is_writer: bool) {
        let history = self.history.clone();
        let clock = self.clock.clone();
        let now = move || clock.fetch_add(1, Ordering::Relaxed);
        let record = move |access| history.lock().unwrap().push(access);
        self.sim
            .spawn(node, move |node| load(node, is_writer, now, record));
    }

    /// Runs the simulation, and counts the reads and the writes that succeed meanwhile.
    fn successes_in(&mut self, duration: Duration) -> [usize; 2] {
        let from = self.history.lock().unwrap().len();
        self.sim.run_for(duration);
        let history = self.history.lock().unwrap();
        let ended = history[from..].iter().filter(|it| it.ended < i64::MAX);
        [false, true].map(|is_write| ended.clone().filter(|it| it.is_write == is_write).count())
    }

    fn commits_in(&mut self, duration: Duration) -> u64 {
        let before = self.sim.store(WRITER).commits();
        assert!(self.successes_in(duration)[0] > 0);
        self.sim.store(WRITER).commits() - before
    }

    fn inject(&mut self, fault: &str) {
        let sim = &mut self.sim;
        let others = (0..NODES).filter(|node| *node != READER);
        match fault {
            "partition" => sim.partition(&[READER]),
            "isolation" => {
                sim.partition(&[READER]);
                sim.cut_store(READER);
            }
            "store" => sim.cut_store(READER),
            "outgoing" => others.for_each(|to| sim.cut(READER, to)),
            "incoming" => others.for_each(|from| sim.cut(from, READER)),
            "link" => {
                sim.cut(READER, WRITER);
                sim.cut(WRITER, READER);
            }
            "firewall" => others.for_each(|other| {
                sim.reject(other, READER);
                sim.cut(READER, other);
            }),
            "pause" => sim.pause(READER),
            "stall" => sim.set_stall(READER, SECOND),
            "loss" => {
                sim.set_loss(0.2);
                sim.set_delay(Duration::ZERO..SECOND / 5);
            }
            "crash" => sim.crash(2),
            "kill" => sim.kill(2),
            "shutdown" => sim.shutdown(2),
            "crash after a withdrawal" => {
                sim.cut(WRITER, 2);
                sim.cut(2, WRITER);
                sim.run_for(12 * SECOND);
                let withdrawn = [WRITER, 2].into_iter().find(|node| {
                    let readiness = sim.run_on(*node, |it| async move { it.grains().readiness() });
                    matches!(readiness, Err(NotReady::Withdrawn(_)))
                });
                sim.crash(withdrawn.unwrap());
            }
            "restart" => restart(sim, READER),
            // A new process does not know what its predecessor has promised.
            "restart of the writer" => {
                sim.partition(&[READER]);
                restart(sim, WRITER);
            }
            "restart of the others" => {
                sim.partition(&[READER]);
                sim.cut_store(READER);
                others.for_each(|node| restart(sim, node));
            }
            "second cluster" => {
                sim.start(NODES);
                sim.run_until("it has started", |sim| sim.node(NODES).is_some());
                self.load(NODES, true);
            }
            "second cluster in an outage" => {
                (0..NODES).for_each(|node| sim.cut_store(node));
                sim.set_clock_rate(NODES, 1.01);
                sim.start(NODES);
                self.load(NODES, true);
            }
            _ => unreachable!(),
        }
    }

    fn heal(&mut self) {
        let sim = &mut self.sim;
        sim.heal();
        sim.resume(READER);
        sim.set_stall(READER, Duration::ZERO);
        sim.set_loss(0.0);
        sim.set_delay(Duration::ZERO..Duration::ZERO);
    }
}

fn check_fault(fault: &str, seconds: u32) {
    let mut run = Run::new();
    // The reader's clock is slow, so it relies on a promise for as long as it can.
    run.sim.set_clock_rate(READER, 0.99);
    run.sim.set_clock_rate(WRITER, 1.01);
    run.load(READER, false);
    run.load(WRITER, true);
    run.sim.run_for(2 * SECOND);
    run.inject(fault);
    run.sim.run_for(seconds * SECOND);
    run.heal();
    run.sim.run_for(10 * SECOND);
    let [reads, writes] = run.successes_in(5 * SECOND);
    assert!(reads > 0 && writes > 0, "{fault}");
    assert!(is_linearizable(&run.history.lock().unwrap()), "{fault}");
}

fn stale_cells(fault: &str) -> Vec<String> {
    let mut run = Run::new();
    run.sim.set_clock_rate(READER, 0.99);
    run.sim.set_clock_rate(WRITER, 1.01);
    let keys = keys_hosted_by::<Session>(&mut run.sim, READER, 2 * Way::ALL.len());
    let cases = Way::ALL
        .into_iter()
        .flat_map(|it| [(it, false), (it, true)]);
    let cell = |((way, is_stored), key)| Cell {
        key,
        way,
        is_stored,
        is_acknowledged: AtomicBool::new(false),
    };
    let cells: Arc<[Cell]> = cases.zip(keys).map(cell).collect();
    assert_eq!(cells.len(), 2 * Way::ALL.len());

    let all = Arc::clone(&cells);
    run.sim.run_on(READER, move |node| async move {
        join_all(all.iter().map(|cell| cell.activate(&node))).await;
    });
    run.inject(fault);

    let all = Arc::clone(&cells);
    let replies = run.sim.spawn(READER, move |node| async move {
        join_all(all.iter().map(|cell| cell.first_reply(&node))).await
    });
    let all = Arc::clone(&cells);
    let writer = if fault.starts_with("second cluster") {
        NODES
    } else {
        WRITER
    };
    run.sim.run_on(writer, move |node| async move {
        join_all(all.iter().map(|cell| cell.revoke(&node))).await;
    });
    run.sim.run_for(SECOND / 2);
    run.heal();

    let replies = cells.iter().zip(run.sim.join(replies).unwrap());
    let stale = replies.filter(|(_, is_revoked)| !is_revoked);
    stale
        .map(|(cell, _)| format!("{fault}: {cell:?}"))
        .collect()
}

#[test]
fn no_way_to_read_misses_an_acknowledged_write() {
    let faults = [
        "partition",
        "isolation",
        "firewall",
        "pause",
        "second cluster",
        "second cluster in an outage",
        "restart",
        "restart of the writer",
        "restart of the others",
    ];
    let stale: Vec<_> = faults.into_iter().flat_map(stale_cells).collect();
    assert!(stale.is_empty(), "{stale:#?}");
}

#[test]
fn histories_are_linearizable_under_partitions() {
    for fault in ["partition", "isolation", "firewall", "second cluster"] {
        check_fault(fault, 12);
    }
}

#[test]
fn histories_are_linearizable_under_other_faults() {
    let faults = [
        "store", "outgoing", "incoming", "link", "pause", "stall", "loss", "crash", "kill",
        "shutdown",
    ];
    faults.into_iter().for_each(|fault| check_fault(fault, 12));
}

#[test]
fn histories_are_linearizable_after_the_others_have_forgotten_a_node() {
    check_fault("isolation", 50);
}

#[test]
fn forgotten_node_that_alone_reaches_the_store_causes_no_stale_read() {
    // Only a node that has never seen the writer uses its lease, so only that one delays the writes.
    for (has_joiner, seconds) in [(false, 15), (true, 80)] {
        let mut run = Run::new();
        run.load(READER, false);
        run.load(WRITER, true);
        run.sim.run_for(2 * SECOND);
        run.sim.partition(&[WRITER]);
        run.sim.cut_store(WRITER);
        run.sim.run_for(50 * SECOND);
        if has_joiner {
            run.sim.start(JOINER);
            run.sim
                .run_until("it has joined", |sim| sim.node(JOINER).is_some());
            run.load(JOINER, false);
            run.sim.run_for(5 * SECOND);
        }

        run.sim.heal();
        run.sim.partition(&[WRITER]);
        let others = (0..=JOINER).filter(|node| *node != WRITER);
        others.for_each(|node| run.sim.cut_store(node));
        assert!(run.successes_in(seconds * SECOND)[1] > 0, "{has_joiner}");
        assert!(
            is_linearizable(&run.history.lock().unwrap()),
            "{has_joiner}"
        );
    }
}

#[test]
fn paused_cluster_causes_no_stale_read_in_one_that_has_forgotten_it() {
    let mut run = Run::new();
    run.load(READER, false);
    run.inject("second cluster");
    run.sim.run_for(5 * SECOND);
    run.sim.pause(NODES);
    run.sim.run_for(45 * SECOND);
    run.sim.resume(NODES);
    assert!(run.successes_in(10 * SECOND)[1] > 0);
    assert!(is_linearizable(&run.history.lock().unwrap()));
}

#[test]
fn second_cluster_waits_while_one_without_its_store_serves_reads() {
    for restarts in [false, true] {
        let mut run = Run::new();
        (0..NODES).for_each(|node| run.sim.set_clock_rate(node, 0.99));
        run.load(READER, false);
        run.sim.run_for(2 * SECOND);
        let [expected, _] = run.successes_in(5 * SECOND);

        run.inject("second cluster in an outage");
        run.sim.run_for(40 * SECOND);
        if restarts {
            // The next process must still find the records of the silent cluster.
            run.sim.start(NODES);
            run.load(NODES, true);
        }
        assert!(run.successes_in(5 * SECOND)[0] >= expected * 95 / 100);

        let rest = if restarts { 65 } else { 25 };
        assert!(run.successes_in(rest * SECOND)[1] > 0, "{restarts}");
        assert!(is_linearizable(&run.history.lock().unwrap()), "{restarts}");
    }
}

/// Delays one operation of the store, or all of them, while its flag is set.
struct Hold(Arc<AtomicBool>, Option<&'static str>);

impl Hooks for Hold {
    fn before(&self, operation: &'static str, _: usize) -> StoreFuture<'_, ()> {
        Box::pin(async move {
            let mut checks = tokio::time::interval(SECOND / 10);
            while self.0.load(Ordering::Relaxed) && self.1.is_none_or(|held| held == operation) {
                checks.tick().await;
            }
            Ok(())
        })
    }
}

#[test]
fn node_that_pauses_before_a_heartbeat_waits_for_the_lease_of_a_later_cluster() {
    let holds_heartbeat = Arc::new(AtomicBool::new(false));
    let cuts_later_cluster = Arc::new(AtomicBool::new(false));
    let first = Arc::clone(&holds_heartbeat);
    let later = Arc::clone(&cuts_later_cluster);
    let store = MemoryStore::new();
    let mut sim = Simulation::new(seed(), 4, move |index, node| {
        // A heartbeat begins with a `read` of the list's row.
        let hold = match index {
            0 => Hold(Arc::clone(&first), Some("read")),
            _ => Hold(Arc::clone(&later), None),
        };
        let seeds = match index {
            0 | 1 => ["10.0.0.1:7000", "10.0.0.2:7000"],
            _ => ["10.0.0.3:7000", "10.0.0.4:7000"],
        };
        let store = Wrapper::new(Arc::new(store.clone()), hold);
        let node = node.grain::<Register>().store(store);
        node.seeds(seeds).exclusive_store(false)
    });
    sim.set_step(SECOND / 100);
    (0..2).for_each(|node| sim.start(node));
    sim.run_until("it has started", |sim| sim.node(1).is_some());
    sim.run_for(5 * SECOND);

    // A node that is left alone gives up its lease in a heartbeat.
    holds_heartbeat.store(true, Ordering::Relaxed);
    sim.shutdown(1);
    sim.run_for(3 * SECOND);
    sim.pause(0);
    (2..4).for_each(|node| sim.start(node));
    sim.run_for(80 * SECOND);
    let mut run = Run {
        sim,
        history: Arc::default(),
        clock: Arc::new(1.into()),
    };
    run.load(2, false);
    assert!(run.successes_in(5 * SECOND)[0] > 0);

    cuts_later_cluster.store(true, Ordering::Relaxed);
    holds_heartbeat.store(false, Ordering::Relaxed);
    run.sim.resume(0);
    run.load(0, true);
    assert!(run.successes_in(80 * SECOND)[1] > 0);
    assert!(is_linearizable(&run.history.lock().unwrap()));
}

#[test]
fn outage_that_delays_a_heartbeat_causes_no_wait_for_a_lease() {
    for fault in [Fault::Down, Fault::Stalled, Fault::LostAck] {
        let mut run = Run::new();
        // The others give up their leases in a heartbeat.
        run.sim.kill(2);
        (0..2).for_each(|node| run.sim.store(node).inject(fault));
        run.sim.run_for(15 * SECOND);
        (0..2).for_each(|node| run.sim.store(node).heal());
        let waited = time_to_write(&mut run.sim, WRITER);
        assert!(waited <= 10 * SECOND, "{fault:?}: {waited:?}");
    }
}

#[test]
fn single_node_without_its_store_fails_reads_before_a_second_one_writes() {
    let mut sim = Simulation::new(seed(), 2, |_, node| {
        node.grain::<Register>().seeds(Vec::<String>::new())
    });
    sim.set_clock_rate(READER, 0.99);
    sim.set_clock_rate(WRITER, 1.01);
    let read = |node: Node| async move { node.grain::<Register>(0).read().await };
    sim.start(READER);
    assert_eq!(sim.run_on(READER, read), Ok(0));

    sim.cut_store(READER);
    sim.start(WRITER);
    assert!(time_to_write(&mut sim, WRITER) <= 4 * SECOND);
    assert!(sim.run_on(READER, read).unwrap_err().is_transient());
    sim.heal();
    assert_eq!(sim.run_on(READER, read), Ok(1));
}

/// Returns how long it takes until `node` has written 1 to each register.
fn time_to_write(sim: &mut Simulation, node: usize) -> Duration {
    let began = sim.elapsed();
    sim.run_on(node, |node| async move {
        let write = async |key| {
            let register = node.grain::<Register>(key);
            let mut attempts = tokio::time::interval(SECOND / 100);
            while register.write(1).timeout(SECOND / 10).await.is_err() {
                attempts.tick().await;
            }
        };
        join_all((0..REGISTERS).map(write)).await;
    });
    sim.elapsed() - began
}

#[test]
fn new_nodes_wait_for_a_lease_only_if_its_holder_may_be_using_it() {
    type Event = fn(&mut Simulation);
    // Machines 0 and 1 form one cluster, which 4 can join. Machines 2 and 3 form another.
    let crash: Event = |sim| (0..2).for_each(|node| sim.crash(node));
    let shutdown: Event = |sim| (0..2).for_each(|node| sim.shutdown(node));
    let cases: [(&str, Event, &[usize], _); 5] = [
        ("crash, same addresses", crash, &[0, 1], 0..6),
        ("crash, other addresses", crash, &[2, 3], 60..70),
        ("shutdown, other addresses", shutdown, &[2, 3], 0..6),
        ("the first cluster runs", |_| (), &[2, 3], 0..6),
        ("a member is replaced", |sim| sim.crash(1), &[4], 0..15),
    ];
    for (case, event, new_nodes, seconds) in cases {
        let mut sim = Simulation::new(seed(), 5, |index, node| {
            let seeds = match index {
                2 | 3 => ["10.0.0.3:7000", "10.0.0.4:7000"],
                _ => ["10.0.0.1:7000", "10.0.0.2:7000"],
            };
            node.grain::<Register>().seeds(seeds).exclusive_store(false)
        });
        sim.set_step(SECOND / 100);
        (0..2).for_each(|node| sim.start(node));
        time_to_write(&mut sim, 0);
        sim.run_for(3 * SECOND);

        event(&mut sim);
        new_nodes.iter().for_each(|node| sim.start(*node));
        let waited = time_to_write(&mut sim, new_nodes[0]);
        assert!(seconds.contains(&waited.as_secs()), "{case}: {waited:?}");
    }
}

#[test]
fn short_lived_process_waits_for_the_lease_of_a_crashed_cluster_once() {
    const SCRIPT: usize = 2;
    let mut sim = Simulation::new(seed(), SCRIPT + 1, |index, node| {
        let seeds = ["10.0.0.1:7000", "10.0.0.2:7000"].into_iter();
        let count = if index == SCRIPT { 0 } else { 2 };
        node.grain::<Register>().seeds(seeds.take(count))
    });
    sim.set_step(SECOND / 100);
    (0..SCRIPT).for_each(|node| sim.start(node));
    time_to_write(&mut sim, 0);
    sim.run_for(3 * SECOND);
    (0..SCRIPT).for_each(|node| sim.crash(node));

    for seconds in [60..70, 0..6] {
        let began = sim.elapsed();
        sim.start(SCRIPT);
        let write = |node: Node| async move { node.grain::<Register>(0).write(2).await };
        assert_eq!(sim.run_on(SCRIPT, write), Ok(()));
        let waited = sim.elapsed() - began;
        assert!(seconds.contains(&waited.as_secs()), "{waited:?}");
        sim.shutdown(SCRIPT);
    }
}

#[test]
fn reads_do_not_use_the_store_unless_a_host_is_missing() {
    for fault in ["shutdown", "kill", "crash", "crash after a withdrawal"] {
        let mut run = Run::new();
        run.sim.run_on(WRITER, |node| async move {
            for key in 0..REGISTERS {
                node.grain::<Register>(key).write(1).await.unwrap();
            }
        });
        run.load(READER, false);
        // An idle node probes the store. A check would write each register.
        assert!(run.commits_in(10 * SECOND) < REGISTERS);
        run.inject(fault);
        run.sim
            .run_for(if fault == "shutdown" { 3 } else { 50 } * SECOND);
        assert!(run.commits_in(10 * SECOND) < REGISTERS, "{fault}");
    }
}

#[test]
fn reads_continue_in_an_outage_of_the_store_and_on_both_sides_of_a_partition() {
    let mut run = Run::new();
    run.load(READER, false);
    run.sim.run_for(2 * SECOND);
    let [expected, _] = run.successes_in(20 * SECOND);
    (0..NODES).for_each(|node| run.sim.cut_store(node));
    assert!(run.successes_in(20 * SECOND)[0] >= expected * 95 / 100);

    run.heal();
    run.sim.run_for(5 * SECOND);
    run.inject("partition");
    run.sim.run_for(12 * SECOND);
    assert!(run.successes_in(20 * SECOND)[0] >= expected * 3 / 4);
}

#[test]
fn writes_resume_within_two_seconds_of_a_kill() {
    let mut run = Run::new();
    run.sim.kill(2);
    let waited = time_to_write(&mut run.sim, WRITER);
    assert!(waited <= 2 * SECOND, "{waited:?}");
}

/// `AKT_TEST_NODES=100` measures a large cluster. A remote store would merge these operations into its polls.
#[test]
fn idle_cluster_has_little_traffic_and_few_store_operations() {
    let nodes: u32 = std::env::var("AKT_TEST_NODES").map_or(5, |nodes| nodes.parse().unwrap());
    let operations = Arc::new(AtomicU64::new(0));
    let counter = Arc::clone(&operations);
    let store = MemoryStore::new();
    let mut sim = Simulation::new(seed(), nodes as usize, move |_, node| {
        let counter = Arc::clone(&counter);
        let count = move |_: &'static str| {
            counter.fetch_add(1, Ordering::Relaxed);
        };
        let store = Wrapper::new(Arc::new(store.clone()), Observer(count));
        node.grain::<Register>().store(store)
    });
    sim.start_all();
    sim.run_for(3 * SECOND);

    let seconds = 4;
    let bytes_before = sim.bytes_sent();
    operations.store(0, Ordering::Relaxed);
    sim.run_for(seconds * SECOND);
    let rate = |total: u64| total as f64 / f64::from(nodes * seconds);
    let bytes = rate(sim.bytes_sent() - bytes_before);
    let operations = rate(operations.load(Ordering::Relaxed));
    println!("per node and second: {bytes:.0} bytes, {operations:.1} store operations");
    assert!(bytes <= 92_500.0 && operations <= 6.0);
}

/// To a newcomer, the record of a paused node looks like that of a killed one.
#[test]
fn newcomer_waits_only_as_long_as_a_silent_host_could_answer_from_memory() {
    const NEWCOMER: usize = 2;
    // A node with a fixed port first listens for a running cluster.
    const FOUNDING_WAIT: Duration = SECOND;
    let cases = [(1, "kill", 2), (1, "pause", 2), (2, "pause", 3)];
    for (hosts, fault, seconds) in cases {
        // The fault comes at different times between two reads of the list of hosts.
        for phase in (0..5).map(|step| step * 21 * SECOND / 100) {
            let case = format!("{fault} of {hosts} after {phase:?}");
            let mut sim = Simulation::new(seed(), NEWCOMER + 1, move |index, node| {
                let seeds = ["10.0.0.1:7000", "10.0.0.2:7000"].into_iter();
                let count = if index < hosts { hosts } else { 0 };
                node.grain::<Register>().seeds(seeds.take(count))
            });
            sim.set_step(SECOND / 100);
            sim.set_clock_rate(READER, 0.99);
            sim.set_clock_rate(NEWCOMER, 1.01);
            (0..hosts).for_each(|node| sim.start(node));
            sim.run_until("it has started", |sim| sim.node(READER).is_some());
            sim.run_for(2 * SECOND);
            // A node that is left alone keeps its slower pace, and gives up its lease.
            (1..hosts).for_each(|node| sim.shutdown(node));
            sim.run_for(2 * SECOND);
            let key = keys_hosted_by::<Register>(&mut sim, READER, 1)[0];
            let write = |value| {
                move |node: Node| async move { node.grain::<Register>(key).write(value).await }
            };
            sim.run_on(READER, write(1)).unwrap();
            sim.run_for(phase);

            let began = sim.elapsed();
            let writer = if fault == "kill" {
                sim.kill(READER);
                READER
            } else {
                sim.pause(READER);
                NEWCOMER
            };
            sim.start(writer);
            sim.run_on(writer, write(2)).unwrap();
            let waited = sim.elapsed() - began - FOUNDING_WAIT;
            assert!(waited <= seconds * SECOND, "{case}: {waited:?}");

            // The call must reach the grain before the next read of the list ends.
            sim.store(READER).inject(Fault::Slow(SECOND / 10));
            sim.resume(READER);
            let read = move |node: Node| async move { node.grain::<Register>(key).read().await };
            assert_eq!(sim.run_on(READER, read), Ok(2), "{case}");
        }
    }
}

#[tokio::main(flavor = "current_thread")]
async fn serve(_: &std::path::Path) {
    let node = Node::builder("registers").grain::<Register>();
    let node = node.start().await.unwrap();
    println!("ready");
    let is_writer = std::env::var("ROLE").unwrap() == "writer";
    let now = || std::time::UNIX_EPOCH.elapsed().unwrap().as_nanos() as i64;
    let print = |it: Access| {
        let Access {
            key,
            is_write,
            value,
            began,
            ended,
        } = it;
        println!(
            "access {key} {} {value} {began} {ended}",
            u8::from(is_write)
        );
    };
    load(node, is_writer, now, print).await;
}

fn accesses(history: &History, from: usize) -> impl Iterator<Item = (usize, Access)> {
    history.lines[from..].iter().filter_map(|(node, line)| {
        let fields = line.strip_prefix("access ")?.split(' ');
        let fields: Vec<i64> = fields.map(|field| field.parse().unwrap()).collect();
        let access = Access {
            key: fields[0] as u64,
            is_write: fields[1] == 1,
            value: fields[2] as u64,
            began: fields[3],
            ended: fields[4],
        };
        Some((*node, access))
    })
}

#[test]
#[ignore = "needs PostgreSQL"]
fn processes_are_linearizable_on_postgres() {
    let mut harness = Harness::new(serve);
    let url: &str = threads(1).block_on(database("fresh_reads")).leak();
    for (node, role) in ["reader", "writer", "reader"].into_iter().enumerate() {
        harness.env = vec![("AKT_STORE", url), ("ROLE", role)];
        harness.start(node);
    }
    let served_by = |harness: &mut Harness, nodes: &[usize]| {
        let from = harness.history.lines.len();
        harness.until("each node reaches each register three times", |history| {
            let is_served = |node, key| {
                let own = accesses(history, from).filter(|(by, it)| {
                    (*by, it.key) == (node, key) && it.is_write == (node == WRITER)
                });
                own.filter(|(_, it)| it.ended < i64::MAX).count() >= 3
            };
            let is_serving = |node: &usize| (0..REGISTERS).all(|key| is_served(*node, key));
            nodes.iter().all(is_serving)
        });
    };
    served_by(&mut harness, &[0, 1, 2]);
    harness.partition(&[READER]);
    served_by(&mut harness, &[0, 1, 2]);
    harness.heal();
    served_by(&mut harness, &[0, 1, 2]);
    harness.pause(READER);
    served_by(&mut harness, &[1, 2]);
    harness.resume(READER);
    served_by(&mut harness, &[0, 1, 2]);
    harness.kill(2);
    served_by(&mut harness, &[0, 1]);
    let history: Vec<_> = accesses(&harness.history, 0).map(|(_, it)| it).collect();
    assert!(is_linearizable(&history));
}
