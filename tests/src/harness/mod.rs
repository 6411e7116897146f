//! Runs nodes as processes, injects faults, and records every call that they report.
//!
//! A node is the test binary itself, restarted on the current test. It gets its addresses from the
//! `AKT_*` variables, reads commands from stdin, and prints `ready` and then its [`History`].

mod history;
mod network;

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use std::{env, fs, thread};

pub use history::{Ack, History};
pub use network::Network;

const DEADLINE: Duration = Duration::from_secs(60);

/// Marks a process as a node, and names the folder that all nodes share.
const FOLDER: &str = "HARNESS_FOLDER";

/// Recorded when a node's output ends.
const EXITED: &str = "<exited>";

/// A cluster of processes. Node 0 is the only seed. Dropping it kills them.
pub struct Harness {
    pub history: History,
    /// Extra variables for the nodes that start from now on.
    pub env: Vec<(&'static str, &'static str)>,
    processes: BTreeMap<usize, Child>,
    network: Network,
    /// The nodes' addresses, if they bypass the relay.
    direct: Vec<SocketAddr>,
    folder: PathBuf,
    sender: Sender<(usize, String)>,
    output: Receiver<(usize, String)>,
    _exclusive: MutexGuard<'static, ()>,
}

impl Harness {
    /// Call this first in a test. In a node's process, it runs `node` and exits.
    pub fn new(node: fn(&Path)) -> Self {
        // Concurrent clusters would compete for processors and for released ports.
        static EXCLUSIVE: Mutex<()> = Mutex::new(());
        if let Some(folder) = env::var_os(FOLDER) {
            node(folder.as_ref());
            std::process::exit(0);
        }
        let exclusive = EXCLUSIVE.lock().unwrap_or_else(PoisonError::into_inner);
        let folder = env::temp_dir().join(format!("akt-harness-{}", std::process::id()));
        fs::create_dir_all(&folder).unwrap();
        let (sender, output) = channel();
        Self {
            history: History::default(),
            env: Vec::new(),
            processes: BTreeMap::new(),
            network: Network::default(),
            direct: Vec::new(),
            folder,
            sender,
            output,
            _exclusive: exclusive,
        }
    }

    /// Makes up to `nodes` nodes use TCP. Network faults then have no effect.
    pub fn use_tcp(&mut self, nodes: usize) {
        self.bypass_relay(nodes);
        self.env.push(("AKT_TRANSPORT", "tcp"));
    }

    /// Connects up to `nodes` nodes directly. The relay carries neither TCP nor ICMP.
    pub fn bypass_relay(&mut self, nodes: usize) {
        // Below the ephemeral range, so that no connection takes the port of a restarting node.
        let first = 20_000 + (std::process::id() % 100) as u16 * 100;
        let all = (first..32_000).map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
        let free = all.filter(|addr| TcpListener::bind(addr).is_ok());
        self.direct = free.take(nodes).collect();
    }

    /// Returns the addresses that `node` listens on and advertises.
    fn addresses(&self, node: usize) -> (SocketAddr, SocketAddr) {
        if self.direct.is_empty() {
            self.network.addresses(node)
        } else {
            (self.direct[node], self.direct[node])
        }
    }

    /// Starts or restarts a node, and waits until it is ready.
    pub fn start(&mut self, node: usize) {
        self.spawn(node);
        self.expect(node, "ready");
    }

    /// Starts a node without waiting for it.
    pub fn spawn(&mut self, node: usize) {
        let (listen, advertise) = self.addresses(node);
        let mut command = Command::new(env::current_exe().unwrap());
        command
            .args(["--exact", thread::current().name().unwrap(), "--nocapture"])
            .arg("--include-ignored")
            .env(FOLDER, &self.folder)
            .env("AKT_LISTEN", listen.to_string())
            .env("AKT_ADVERTISE", advertise.to_string())
            .env("AKT_SEEDS", self.addr(0).to_string())
            .env("AKT_DEV_SECRET", "harness")
            .envs(self.env.iter().copied());
        // An empty value unsets the variable.
        for (name, _) in self.env.iter().filter(|(_, value)| value.is_empty()) {
            command.env_remove(name);
        }
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let sender = self.sender.clone();
        thread::spawn(move || {
            let mut lines = lines.map_while(Result::ok).chain([EXITED.to_owned()]);
            lines.try_for_each(|line| sender.send((node, line)))
        });
        assert!(self.processes.insert(node, child).is_none());
    }

    pub fn send(&mut self, node: usize, command: &str) {
        writeln!(self.processes[&node].stdin.as_ref().unwrap(), "{command}").unwrap();
    }

    /// Sends SIGTERM, and waits for a successful exit.
    #[cfg(unix)]
    pub fn terminate(&mut self, node: usize) {
        self.signal(node, "-TERM");
        assert!(self.wait_for_exit(node));
    }

    pub fn kill(&mut self, node: usize) {
        self.processes.get_mut(&node).unwrap().kill().unwrap();
        self.wait_for_exit(node);
    }

    #[cfg(unix)]
    pub fn pause(&self, node: usize) {
        self.signal(node, "-STOP");
    }

    #[cfg(unix)]
    pub fn resume(&self, node: usize) {
        self.signal(node, "-CONT");
    }

    /// Drops all packets between `nodes` and the rest.
    pub fn partition(&self, nodes: &[usize]) {
        self.network.isolate(nodes);
    }

    /// Drops all packets between two nodes.
    pub fn cut(&self, a: usize, b: usize) {
        self.network.cut(a, b);
    }

    /// Drops a share of the packets to `node`. 100 percent is a one-way partition.
    pub fn set_loss(&self, node: usize, percent: u64) {
        self.network.set_loss(node, percent);
    }

    /// Delays the packets between `nodes` and the rest by `one_way` in each direction.
    pub fn delay(&self, nodes: &[usize], one_way: Duration) {
        for node in nodes {
            self.network.set_distance(*node, one_way);
        }
    }

    /// Returns the folder that all nodes share.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Returns the address that `node` advertises.
    pub fn addr(&self, node: usize) -> SocketAddr {
        self.addresses(node).1
    }

    pub fn heal(&self) {
        self.network.isolate(&[]);
        self.network.restore_links();
    }

    /// Returns `true` if the node exited successfully.
    pub fn wait_for_exit(&mut self, node: usize) -> bool {
        self.expect(node, EXITED);
        self.processes
            .remove(&node)
            .unwrap()
            .wait()
            .unwrap()
            .success()
    }

    /// Waits for the next line of `node` that contains `text`.
    pub fn expect(&mut self, node: usize, text: &str) {
        let mut seen = self.history.lines.len();
        self.until(&format!("{text:?} from node {node}"), |history| {
            let new = &history.lines[std::mem::replace(&mut seen, history.lines.len())..];
            new.iter()
                .any(|(from, line)| *from == node && line.contains(text))
        });
    }

    /// Waits for `count` more acknowledged calls.
    pub fn wait_for_acks(&mut self, count: usize) {
        let target = self.history.acks.len() + count;
        self.until("acknowledged calls", |history| history.acks.len() >= target);
    }

    /// Records the output that has arrived so far.
    pub fn record_pending(&mut self) {
        for (node, line) in self.output.try_iter() {
            self.history.record(node, line);
        }
    }

    /// Records output until `condition` holds.
    pub fn until(&mut self, what: &str, mut condition: impl FnMut(&History) -> bool) {
        let deadline = Instant::now() + DEADLINE;
        while !condition(&self.history) {
            let left = deadline.checked_duration_since(Instant::now());
            let next = left.and_then(|left| self.output.recv_timeout(left).ok());
            let (node, line) = next.unwrap_or_else(|| panic!("timed out waiting for {what}"));
            self.history.record(node, line);
        }
    }

    #[cfg(unix)]
    fn signal(&self, node: usize, signal: &str) {
        let command = format!("kill {signal} {}", self.processes[&node].id());
        assert!(
            Command::new("sh")
                .args(["-c", &command])
                .status()
                .unwrap()
                .success()
        );
    }
}

impl Drop for Harness {
    fn drop(&mut self) {
        for child in self.processes.values_mut() {
            let _ = child.kill();
            let _ = child.wait();
        }
        let _ = fs::remove_dir_all(&self.folder);
        if thread::panicking() {
            for (node, line) in self.history.lines.iter().rev().take(200).rev() {
                println!("node {node}: {line}");
            }
        }
    }
}
