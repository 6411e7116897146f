//! Runs a cluster in one thread and in virtual time, with injected faults. Requires the `cluster` feature.
//!
//! The nodes run the real akt code, including QUIC, TLS, gossip and Raft. Only sockets, data
//! directories, clocks and randomness are simulated. Durable grains share an in-memory store.
//!
//! # Replay
//!
//! The seed determines faults, packet loss and delay, gossip partners, timeouts, and the order of
//! actors and of akt's tasks. It does not control `HashMap` iteration, unbiased `select!` or
//! `tokio::spawn` in your code, nor the bytes of packets. The manual's testing chapter lists all
//! limits. Nodes must not use real I/O or threads.

#![allow(
    clippy::panic,
    clippy::missing_panics_doc,
    clippy::indexing_slicing,
    reason = "this is how a test fails"
)]

mod disk;
mod host;
mod network;

use core::net::Ipv4Addr;
use std::fmt;
use std::net::SocketAddr;
use std::ops::Range;
use std::sync::Arc;
use std::task::Waker;
use std::time::{Duration, SystemTime};

use futures_util::FutureExt;
use parking_lot::Mutex;

use self::host::Host;
use self::network::Network;
use super::TestKit;
use super::builder::{given_seed, tell_seed};
use crate::base::limits::TEST_EXPECT_TIMEOUT;
use crate::base::rng::Rng;
use crate::base::{id, sim};
use crate::dispatch::task;
use crate::node::{Node, NodeBuilder, NodeError};
use crate::remote::Identity;

/// The virtual time after which a wait fails.
const TIMEOUT: Duration = Duration::from_secs(300);
const PORT: u16 = 7000;
const SEEDS: usize = 3;

/// A simulated cluster, whose nodes are numbered from 0.
///
/// Nodes run only during calls that advance time. Use it outside a tokio runtime. Methods panic
/// if a node does not exist, or if a wait exceeds five minutes of virtual time.
pub struct Simulation {
    seed: u64,
    rng: Rng,
    step: Duration,
    hosts: Vec<Host>,
    network: Arc<Mutex<Network>>,
    configure: Box<dyn Fn(usize, NodeBuilder) -> NodeBuilder>,
    identity: Identity,
    #[cfg(feature = "persistence")]
    stores: Vec<crate::persistence::MemoryStore>,
}

/// The true time of a simulation, which does not drift or pause with any node.
#[derive(Debug, Clone)]
pub struct SimClock(Arc<Mutex<Network>>);

impl SimClock {
    /// Returns the time since the start.
    pub fn elapsed(&self) -> Duration {
        self.0.lock().now
    }

    /// Returns the time of day that a correct clock shows.
    pub fn wall_time(&self) -> SystemTime {
        SystemTime::UNIX_EPOCH + host::START + self.elapsed()
    }
}

/// A task on a simulated node. See [`Simulation::join`].
#[derive(Debug)]
pub struct SimTask<T>(task::JoinHandle<T>);

impl<T> SimTask<T> {
    /// Returns `true` if the task has completed or its node has crashed.
    pub fn is_finished(&self) -> bool {
        self.0.is_finished()
    }
}

impl Simulation {
    /// Creates `nodes` machines, none of which is running. `AKT_SEED` overrides `seed`.
    ///
    /// `configure` runs at each start of a node. Its builder has an address, an identity, and the
    /// first three nodes as seeds.
    pub fn new(
        seed: u64,
        nodes: usize,
        configure: impl Fn(usize, NodeBuilder) -> NodeBuilder + 'static,
    ) -> Self {
        let seed = given_seed().unwrap_or(seed);
        id::restart_uids();
        let mut rng = Rng::seeded(seed);
        let network = Arc::new(Mutex::new(Network::new(seed)));
        let addresses = (Ipv4Addr::new(10, 0, 0, 1)..=Ipv4Addr::BROADCAST).take(nodes);
        let hosts = addresses
            .map(|ip| Host::new(ip.into(), &network, rng.next_u64()))
            .collect();
        Self {
            seed,
            rng,
            step: Duration::from_millis(5),
            hosts,
            network,
            configure: Box::new(configure),
            identity: Identity::development("simulation").expect("the phrase is valid"),
            #[cfg(feature = "persistence")]
            stores: {
                let store = crate::persistence::MemoryStore::new();
                (0..nodes).map(|_| store.connection()).collect()
            },
        }
    }

    /// Starts a node, after crashing it if it is running. Does not wait for it to join.
    pub fn start(&mut self, node: usize) {
        let seeds = (0..self.hosts.len().min(SEEDS)).map(|seed| self.addr(seed));
        let builder = Node::builder("simulation")
            .read_env(false)
            .handle_signals(false)
            .node_name(node.to_string())
            .listen(self.addr(node))
            .seeds(seeds)
            .identity(self.identity.clone());
        #[cfg(feature = "persistence")]
        let builder = builder.store(self.stores[node].clone());
        self.hosts[node].start((self.configure)(node, builder));
    }

    /// Starts the nodes that are not running, and waits until every node sees all of them.
    pub fn start_all(&mut self) {
        let count = self.hosts.len();
        for node in 0..count {
            if self.hosts[node].process.is_none() || self.start_error(node).is_some() {
                self.start(node);
            }
        }
        self.run_until("all nodes have joined", |sim| {
            (0..count).all(|node| {
                if let Some(error) = sim.start_error(node) {
                    panic!("node {node} did not start: {error}");
                }
                sim.node(node)
                    .is_some_and(|node| node.cluster().members().len() == count)
            })
        });
    }

    /// Stops a node's machine, which then drops all packets. Its data directory is kept.
    pub fn crash(&mut self, node: usize) {
        self.hosts[node].crash();
    }

    /// Kills a node's process, like `SIGKILL`. Unlike after a [`crash`](Self::crash), its machine
    /// refuses packets, so the other nodes notice sooner.
    pub fn kill(&mut self, node: usize) {
        self.crash(node);
        self.network.lock().killed.insert(self.addr(node).ip());
    }

    /// Shuts a node down gracefully, and waits until it has stopped.
    pub fn shutdown(&mut self, node: usize) {
        self.run_on(node, |node| async move { node.shutdown().await });
        self.crash(node);
    }

    /// Kills a node's process and erases its data directory.
    pub fn wipe(&mut self, node: usize) {
        self.crash(node);
        self.hosts[node].hardware.disk.erase();
    }

    /// Makes every write to a node's data directory fail, or succeed again. This outlasts restarts.
    ///
    /// It has no effect on a node without a data directory, nor on the store of durable grains.
    pub fn set_disk_full(&mut self, node: usize, is_full: bool) {
        self.hosts[node].hardware.disk.set_full(is_full);
    }

    /// Freezes a node, like `SIGSTOP`. Its clock keeps running.
    pub fn pause(&mut self, node: usize) {
        self.hosts[node].is_paused = true;
    }

    /// Lets a paused node continue.
    pub fn resume(&mut self, node: usize) {
        self.hosts[node].is_paused = false;
    }

    /// Drops all packets between `nodes` and the rest.
    pub fn partition(&mut self, nodes: &[usize]) {
        for other in (0..self.hosts.len()).filter(|other| !nodes.contains(other)) {
            for node in nodes {
                self.cut(*node, other);
                self.cut(other, *node);
            }
        }
    }

    /// Drops the packets from one node to another, in that direction only.
    pub fn cut(&mut self, from: usize, to: usize) {
        self.network
            .lock()
            .cut
            .insert((self.addr(from).ip(), self.addr(to).ip()));
    }

    /// Like [`cut`](Self::cut), but a firewall refuses the packets as if the port were closed.
    pub fn reject(&mut self, from: usize, to: usize) {
        let link = (self.addr(from).ip(), self.addr(to).ip());
        self.network.lock().rejecting.insert(link);
    }

    /// Drops the packets between a node and the simulation's store.
    #[cfg(feature = "persistence")]
    pub fn cut_store(&mut self, node: usize) {
        self.stores[node].inject(crate::persistence::Fault::Unreachable);
    }

    /// Returns a node's connection to the simulation's store. All connections share their data, but
    /// an [injected](crate::persistence::MemoryStore::inject) fault affects only one.
    #[cfg(feature = "persistence")]
    pub fn store(&self, node: usize) -> &crate::persistence::MemoryStore {
        &self.stores[node]
    }

    /// Makes a node slow: it stalls for this long after each step. Zero ends that.
    pub fn set_stall(&mut self, node: usize, stall: Duration) {
        self.hosts[node].stall = stall;
    }

    /// Repairs all partitions and cut links, also those to the store.
    pub fn heal(&mut self) {
        #[cfg(feature = "persistence")]
        self.stores
            .iter()
            .for_each(crate::persistence::MemoryStore::heal);
        self.network.lock().cut.clear();
        self.network.lock().rejecting.clear();
    }

    /// Sets the share of packets that is lost, from 0 to 1.
    pub fn set_loss(&mut self, share: f64) {
        self.network.lock().loss = share;
    }

    /// Sets the range of the one-way delay. Packets can overtake each other.
    pub fn set_delay(&mut self, delay: Range<Duration>) {
        self.network.lock().delay = delay;
    }

    /// Sets the speed of a node's clock, where 1.01 is one percent fast.
    pub fn set_clock_rate(&mut self, node: usize, rate: f64) {
        self.hosts[node].clock_rate = rate;
    }

    /// Makes a node's wall clock jump to `time`. This outlasts restarts, and does not affect timeouts
    /// or leases. To correct the clock, set it to [`SimClock::wall_time`].
    pub fn set_wall_clock(&mut self, node: usize, time: SystemTime) {
        self.hosts[node].hardware.set_wall_time(time);
    }

    /// Sets the time step, which is also the shortest delay. Defaults to 5 ms; longer steps run faster.
    pub fn set_step(&mut self, step: Duration) {
        self.step = step.max(Duration::from_millis(1));
    }

    /// Advances time.
    pub fn run_for(&mut self, duration: Duration) {
        let end = self.elapsed() + duration;
        while self.elapsed() < end {
            self.advance();
        }
    }

    /// Advances time until `condition` holds. `what` describes it in the panic message.
    #[track_caller]
    pub fn run_until(&mut self, what: &str, mut condition: impl FnMut(&Self) -> bool) {
        let deadline = self.elapsed() + TIMEOUT;
        while !condition(self) {
            assert!(self.elapsed() < deadline, "timed out waiting until {what}");
            self.advance();
        }
    }

    /// Runs a task on a node, from when the node has joined until it crashes.
    pub fn spawn<F: Future<Output: Send + 'static> + Send>(
        &mut self,
        node: usize,
        work: impl FnOnce(Node) -> F + Send + 'static,
    ) -> SimTask<F::Output> {
        let process = self.hosts[node]
            .process
            .as_ref()
            .expect("the node has been started");
        let mut started = process.node.clone();
        let _entered = sim::enter(Arc::clone(&self.hosts[node].hardware) as _);
        SimTask(task::spawn_on(process.runtime.handle(), async move {
            let node = started
                .wait_for(Option::is_some)
                .await
                .ok()
                .and_then(|node| node.clone()?.ok());
            match node {
                Some(node) => work(node).await,
                None => std::future::pending().await,
            }
        }))
    }

    /// Advances time until a task ends. Returns `None` if its node crashed, and passes on its panic.
    #[track_caller]
    pub fn join<T>(&mut self, task: SimTask<T>) -> Option<T> {
        self.run_until("a task ends", |_| task.is_finished());
        match task.0.now_or_never()? {
            Ok(output) => Some(output),
            Err(error) => std::panic::resume_unwind(error.try_into_panic().ok()?),
        }
    }

    /// Runs a task on a node and returns its result.
    #[track_caller]
    pub fn run_on<F: Future<Output: Send + 'static> + Send>(
        &mut self,
        node: usize,
        work: impl FnOnce(Node) -> F + Send + 'static,
    ) -> F::Output {
        let task = self.spawn(node, work);
        self.join(task).expect("the node keeps running")
    }

    /// Returns a node that has joined, for inspection. Call its actors with [`run_on`](Self::run_on).
    pub fn node(&self, node: usize) -> Option<Node> {
        self.hosts[node]
            .process
            .as_ref()?
            .node
            .borrow()
            .clone()?
            .ok()
    }

    /// Returns the test kit of a node that has joined, for its probes, mocks and event expectations.
    ///
    /// Use them in [`run_on`](Self::run_on) for that node. The kit records events from the first call
    /// until the node restarts. Only the simulation advances time, so [`TestKit::time`] panics.
    pub fn kit(&self, node: usize) -> TestKit {
        let running = self.hosts[node].process.as_ref().zip(self.node(node));
        let (process, node) = running.expect("the node has joined");
        let _runtime = process.runtime.enter();
        let attach =
            || TestKit::attach(node.system(), self.seed, TEST_EXPECT_TIMEOUT, &process.idle);
        process.kit.get_or_init(attach).clone()
    }

    /// Returns the error with which a node's last start failed.
    pub fn start_error(&self, node: usize) -> Option<Arc<NodeError>> {
        self.hosts[node]
            .process
            .as_ref()?
            .node
            .borrow()
            .clone()?
            .err()
    }

    /// Returns a node's address.
    pub fn addr(&self, node: usize) -> SocketAddr {
        SocketAddr::new(self.hosts[node].hardware.ip, PORT)
    }

    /// Returns the number of the node at `addr`.
    pub fn index(&self, addr: SocketAddr) -> usize {
        (0..self.hosts.len())
            .find(|node| self.addr(*node) == addr)
            .expect("a simulated node has this address")
    }

    /// Returns a seeded random number below `bound`, for choosing faults.
    pub fn random(&mut self, bound: usize) -> usize {
        usize::try_from(self.rng.next_u64() % bound as u64).unwrap_or(0)
    }

    /// Returns the time since the start.
    pub fn elapsed(&self) -> Duration {
        self.network.lock().now
    }

    /// Returns a clock that tasks and actors can read.
    pub fn clock(&self) -> SimClock {
        SimClock(Arc::clone(&self.network))
    }

    /// Returns the total size of the UDP payloads sent.
    pub fn bytes_sent(&self) -> u64 {
        self.network.lock().bytes
    }

    fn advance(&mut self) {
        let wakers = self.network.lock().advance(self.step);
        wakers.into_iter().for_each(Waker::wake);
        self.hosts.iter_mut().for_each(|host| host.step(self.step));
    }
}

impl Drop for Simulation {
    fn drop(&mut self) {
        if std::thread::panicking() {
            tell_seed(self.seed);
        }
    }
}

impl fmt::Debug for Simulation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Simulation")
            .field("seed", &self.seed)
            .field("elapsed", &self.elapsed())
            .finish_non_exhaustive()
    }
}
