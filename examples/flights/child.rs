//! Starts, monitors and terminates the node processes.

use std::env;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::process::{ExitStatus, Stdio};
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};
use tokio::sync::{Notify, mpsc, oneshot};
use tokio::task::JoinSet;

use crate::args::{Args, NODE};
use crate::orders::{Order, Report};

/// Capacity of the event channel. A full channel applies backpressure to the nodes.
const EVENTS: usize = 64;

/// An event from a node process.
#[derive(Debug)]
pub(crate) enum Event {
    /// The node sent a report.
    Said(Report),
    /// The node sent a line that is not a valid report.
    Garbled(String),
    /// The process exited.
    Ended(io::Result<ExitStatus>),
}

/// The node processes. Dropping this kills any that are still running.
#[derive(Debug)]
pub(crate) struct Nodes {
    nodes: Vec<Node>,
    events: mpsc::Receiver<(u16, Event)>,
    said: mpsc::Sender<(u16, Event)>,
    /// One task per process. Dropping a task kills its process.
    monitors: JoinSet<()>,
}

#[derive(Debug)]
struct Node {
    process: u32,
    /// The node's stdin. Closing it makes the node exit.
    orders: Option<ChildStdin>,
    running: bool,
    /// Kills the process without reporting its exit as an event.
    kill: Arc<Notify>,
    exited: oneshot::Receiver<()>,
}

impl Nodes {
    /// Starts `args.nodes` copies of this program. Each is idle until its first command.
    ///
    /// # Errors
    ///
    /// Fails if a process cannot be started. Those already started are killed.
    pub(crate) fn start(args: &Args) -> io::Result<Self> {
        let (said, events) = mpsc::channel(EVENTS);
        let mut nodes = Self {
            nodes: Vec::new(),
            events,
            said,
            monitors: JoinSet::new(),
        };
        for number in 1..=args.nodes {
            let node = nodes.spawn(args, number, address(args, number))?;
            nodes.nodes.push(node);
        }
        Ok(nodes)
    }

    /// Kills a node with `SIGKILL` and waits until it has exited.
    pub(crate) async fn kill(&mut self, number: u16) {
        if let Some(node) = self.nodes.get_mut(usize::from(number - 1)) {
            node.kill.notify_one();
            let _ = (&mut node.exited).await;
            node.running = false;
        }
    }

    /// Starts a killed node again on `addr`.
    pub(crate) fn restart(&mut self, args: &Args, number: u16, addr: SocketAddr) -> io::Result<()> {
        let node = self.spawn(args, number, addr)?;
        if let Some(old) = self.nodes.get_mut(usize::from(number - 1)) {
            *old = node;
        }
        Ok(())
    }

    fn spawn(&mut self, args: &Args, number: u16, addr: SocketAddr) -> io::Result<Node> {
        let mut command = Command::new(env::current_exe()?);
        command
            .arg(NODE)
            .arg(format!("--number={number}"))
            .arg(format!("--of={}", args.nodes))
            .arg(format!("--bind={addr}"))
            .args(args.metrics.then_some("--metrics"))
            .args(args.chaos.then_some("--chaos"));
        if let Some(data) = &args.data {
            command.arg("--data").arg(data);
        }
        if let Some(address) = args.dashboard {
            command.arg(format!("--dashboard={address}"));
        }
        if let Some(rows) = args.rows {
            command.arg(format!("--rows={rows}"));
        }
        if let Some(rate) = args.rate {
            command.arg(format!("--rate={rate}"));
        }
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()?;
        let orders = child.stdin.take();
        let reports = child.stdout.take();

        let kill = Arc::new(Notify::new());
        let (exit, exited) = oneshot::channel();
        let node = Node {
            process: child.id().unwrap_or_default(),
            orders,
            running: true,
            kill: Arc::clone(&kill),
            exited,
        };
        let said = self.said.clone();
        self.monitors.spawn(async move {
            tokio::select! {
                () = monitor(number, &mut child, reports, said) => {}
                () = kill.notified() => drop(child.kill().await),
            }
            let _ = exit.send(());
        });
        Ok(node)
    }

    /// Sends a command to a node. A write error means that the node has exited, which is reported
    /// as an event instead.
    pub(crate) async fn order(&mut self, number: u16, order: &Order) {
        let node = self.nodes.get_mut(usize::from(number).wrapping_sub(1));
        let orders = node.and_then(|node| node.orders.as_mut());
        if let (Some(orders), Ok(mut line)) = (orders, serde_json::to_vec(order)) {
            line.push(b'\n');
            let _ = orders.write_all(&line).await;
        }
    }

    /// Returns the next event and its node number, or `None` once all nodes have exited.
    pub(crate) async fn next(&mut self) -> Option<(u16, Event)> {
        if !self.any_running() {
            return None;
        }
        let (number, event) = self.events.recv().await?;
        if let Event::Ended(_) = event
            && let Some(node) = self.nodes.get_mut(usize::from(number).wrapping_sub(1))
        {
            node.running = false;
        }
        Some((number, event))
    }

    /// Returns the process ID of a node.
    pub(crate) fn process(&self, number: u16) -> u32 {
        self.nodes
            .get(usize::from(number).wrapping_sub(1))
            .map_or(0, |node| node.process)
    }

    /// Returns `true` if any node is still running.
    pub(crate) fn any_running(&self) -> bool {
        self.nodes.iter().any(|node| node.running)
    }

    /// Closes the stdin of every node and kills those that do not exit `within` the timeout.
    pub(crate) async fn end(mut self, within: Duration) {
        for node in &mut self.nodes {
            node.orders = None;
        }
        let ended = async { while self.any_running() && self.next().await.is_some() {} };
        // After a timeout, `shutdown` drops the tasks, which kills the remaining processes.
        let _ = tokio::time::timeout(within, ended).await;
        self.monitors.shutdown().await;
    }
}

/// Returns the address a node listens on.
fn address(args: &Args, number: u16) -> SocketAddr {
    // `Args` has checked that the port range is valid.
    let port = args
        .port
        .map_or(0, |first| first.get().saturating_add(number - 1));
    (Ipv4Addr::LOCALHOST, port).into()
}

/// Forwards a node's reports, then its exit status.
async fn monitor(
    number: u16,
    child: &mut Child,
    reports: Option<ChildStdout>,
    said: mpsc::Sender<(u16, Event)>,
) {
    if let Some(reports) = reports {
        let mut lines = BufReader::new(reports).lines();
        while let Ok(Some(line)) = lines.next_line().await {
            let event = match serde_json::from_str(&line) {
                Ok(report) => Event::Said(report),
                Err(error) => Event::Garbled(error.to_string()),
            };
            if said.send((number, event)).await.is_err() {
                return;
            }
        }
    }
    let ended = child.wait().await;
    // The launcher may have dropped the receiver.
    let _ = said.send((number, Event::Ended(ended))).await;
}
