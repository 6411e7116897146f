//! A cluster node, running in a process started by the launcher.
//!
//! It communicates with the launcher over stdin and stdout (see [`crate::orders`]). A dedicated
//! thread reads stdin, so the process exits when the launcher dies even if its actors are blocked.

use std::io::{self, BufRead, Write};
use std::net::SocketAddr;
use std::process::{self, ExitCode};
use std::thread;
use std::time::Duration;

use akt::Node;
use akt::actor::ActorSpec;
use akt::cluster::{Cluster, ClusterBuilder, Member, MemberEvent, TooFewMembers};
use akt::node::NodeBuilder;
use akt::prelude::*;
use akt::remote::{Identity, IdentityError, LookupError, RemoteError};
use akt::wire::{KeyBytes, stable_id};
use tokio::sync::mpsc;

use crate::args::NodeArgs;
use crate::collect::{self, CollectError, NodeDesk};
use crate::dashboard::Access;
use crate::data::{self, DataError, Flights};
use crate::desk::{self, Desk, DeskRef};
use crate::durable;
use crate::grains::{Aircraft, Airport, Carrier};
use crate::orders::{Order, Report, Secret};
use crate::progress::{self, Stopwatch};
use crate::reader::{self, ReadError};
use crate::replay::Replayed;
use crate::row::Scheduled;

/// The gossip interval, kept short so that the cluster forms quickly.
const GOSSIP: Duration = Duration::from_millis(50);
/// The timeout after which an unresponsive node is marked down. The launcher detects crashes
/// directly, so this only covers hangs and can be long enough for a loaded machine.
const NODE_TIMEOUT: Duration = Duration::from_secs(10);
/// The idle timeout of a connection. It is shorter than the node timeout because a failed call
/// gives a more specific error.
const IDLE_TIMEOUT: Duration = Duration::from_secs(8);
const KEEP_ALIVE: Duration = Duration::from_secs(1);
/// Timeout for forming the cluster.
const JOIN: Duration = Duration::from_secs(20);
/// How long a leaving node may keep running after the launcher exits.
const GRACE: Duration = Duration::from_secs(2);

/// An error that stops a node.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NodeError {
    /// The runtime did not start.
    #[error("cannot start: {0}")]
    Runtime(#[source] io::Error),
    /// The port cannot be used.
    #[error("cannot bind UDP port {}: {why}; choose another --port, or omit it to use any free ports", addr.port())]
    Port {
        /// The address.
        addr: SocketAddr,
        /// The error from the operating system.
        why: io::Error,
    },
    /// The node did not start for another reason.
    #[error(transparent)]
    Start(akt::node::NodeError),
    /// The secret is not a valid passphrase.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// No token could be generated for the dashboard.
    #[error("cannot generate a token: {0}")]
    Token(getrandom::Error),
    /// Not all nodes became members.
    #[error(transparent)]
    Members(#[from] TooFewMembers),
    /// The desk actor did not start.
    #[error("cannot spawn the desk actor: {0}")]
    Desk(#[from] SpawnError),
    /// The desk of another node was not found.
    #[error(transparent)]
    Lookup(#[from] LookupError),
    /// The flights cannot be read.
    #[error(transparent)]
    Data(#[from] DataError),
    /// Sending the flights failed.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// Collecting the result failed.
    #[error(transparent)]
    Collect(#[from] CollectError),
    /// A call to a durable grain kept failing.
    #[error("a call to a grain failed: {0}")]
    Call(AskError),
    /// A member stopped responding.
    #[error("{} is not responding: {why}", name(*number))]
    Silent {
        /// The node number.
        number: u16,
        /// How the failure was detected.
        why: String,
    },
    /// A node is not a cluster member.
    #[error("{0} is not a cluster member")]
    Missing(String),
    /// The launcher sent an unexpected command.
    #[error("expected {0} from the launcher")]
    Order(&'static str),
}

impl From<akt::node::NodeError> for NodeError {
    fn from(error: akt::node::NodeError) -> Self {
        match error {
            akt::node::NodeError::Remote(RemoteError::Bind { addr, source }) => {
                Self::Port { addr, why: source }
            }
            error => Self::Start(error),
        }
    }
}

/// Returns the name of node `number`.
pub(crate) fn name(number: u16) -> String {
    format!("node {number}")
}

/// Returns a node without grains or a network. The command line configures it, and the program
/// handles the signals.
pub(crate) fn builder() -> NodeBuilder {
    Node::builder("flights")
        .read_env(false)
        .handle_signals(false)
}

/// Registers the grains that keep their counters in memory. They need the node's desk.
pub(crate) fn with_grains(builder: NodeBuilder) -> NodeBuilder {
    builder
        .grain::<Aircraft>()
        .grain::<Airport>()
        .grain::<Carrier>()
}

/// Runs a node until the launcher tells it to leave.
pub(crate) fn main(args: &NodeArgs) -> ExitCode {
    let orders = listen();
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
        .unwrap_or_else(|error| fail(NodeError::Runtime(error)));
    match runtime.block_on(run(args, orders)) {
        Ok(()) => ExitCode::SUCCESS,
        // Dropping the runtime first would wait for its threads, which may be blocked.
        Err(error) => fail(error),
    }
}

/// Reports an error to the launcher, and exits without waiting for the actors.
fn fail(error: NodeError) -> ! {
    say(&match error {
        NodeError::Silent { number, why } => Report::Silent { number, why },
        error => Report::Failed(error.to_string()),
    });
    process::exit(1)
}

/// Reads the launcher's commands on a dedicated thread.
fn listen() -> mpsc::UnboundedReceiver<Order> {
    let (heard, orders) = mpsc::unbounded_channel();
    let listen = move || {
        let mut leaving = false;
        for line in io::stdin().lock().lines() {
            let order = line.ok().and_then(|line| serde_json::from_str(&line).ok());
            let Some(order) = order else { break };
            leaving = matches!(order, Order::Leave);
            // The receiver is gone if the node is already exiting.
            let _ = heard.send(order);
        }
        if leaving {
            thread::sleep(GRACE);
        }
        process::exit(1);
    };
    if let Err(error) = thread::Builder::new()
        .name("orders".to_owned())
        .spawn(listen)
    {
        fail(NodeError::Runtime(error));
    }
    orders
}

/// Sends a report to the launcher. Exits if the launcher is gone.
pub(crate) fn say(report: &Report) {
    let mut out = io::stdout().lock();
    let said = serde_json::to_writer(&mut out, report)
        .map_err(io::Error::from)
        .and_then(|()| out.write_all(b"\n"))
        .and_then(|()| out.flush());
    if said.is_err() {
        process::exit(1);
    }
}

async fn run(args: &NodeArgs, mut orders: mpsc::UnboundedReceiver<Order>) -> Result<(), NodeError> {
    let _ignore_ctrl_c = IgnoreCtrlC::install().map_err(NodeError::Runtime)?;
    let Some(Order::Join {
        secret,
        seed,
        store,
    }) = orders.recv().await
    else {
        return Err(NodeError::Order("`Join`"));
    };
    let is_durable = store.is_some();
    let access = Access::from_env().map_err(NodeError::Token)?;
    let node = start(args, &secret, seed, store, &access).await?;
    let cluster = node.cluster();
    // No grain is called until every node is ready, so the desk is not too late.
    let desk = if is_durable {
        None
    } else {
        Some(desk::open(node.system(), args.number).await?)
    };
    say(&Report::Started(cluster.local_node().addr));

    cluster.wait_for_members(args.of.into(), JOIN).await?;
    if let Some(link) = access.link(&node) {
        let run = is_durable.then(|| durable::run_id(cluster));
        say(&Report::Dashboard { link, run });
    }
    say(&Report::Ready);
    let work = async {
        loop {
            match orders.recv().await {
                Some(Order::Replay) => {
                    let replayed = match &desk {
                        Some(desk) => replay(args, cluster, desk).await?,
                        None => durable::replay(args, cluster).await?,
                    };
                    say(&Report::Done(Box::new(replayed)));
                }
                Some(Order::Leave) => return Ok(()),
                Some(Order::Join { .. }) | None => {
                    return Err(NodeError::Order("`Replay` or `Leave`"));
                }
            }
        }
    };
    tokio::select! {
        done = work => done?,
        silent = lost_member(args, cluster), if desk.is_some() => return Err(silent),
    }
    node.shutdown().await;
    Ok(())
}

async fn start(
    args: &NodeArgs,
    secret: &Secret,
    seed: Option<SocketAddr>,
    store: Option<String>,
    access: &Access,
) -> Result<Node, NodeError> {
    let mut builder = builder()
        .node_name(name(args.number))
        .listen(args.bind)
        .seeds(seed)
        .identity(Identity::development(secret.phrase())?)
        .join_timeout(JOIN)
        .remote(|remote| remote.keep_alive(IDLE_TIMEOUT, KEEP_ALIVE))
        .cluster(|cluster| membership(cluster, args));
    builder = match store {
        Some(url) => durable::grains::register(builder.store(url), args.number),
        None => with_grains(builder),
    };
    if args.metrics {
        builder = builder.metrics();
    }
    if let Some(address) = args.dashboard {
        builder = builder.admin(access.admin(address, args.number));
    }
    Ok(builder.start().await?)
}

fn membership(cluster: ClusterBuilder, args: &NodeArgs) -> ClusterBuilder {
    let cluster = cluster.gossip_interval(GOSSIP);
    // Only here is a killed node found by its heartbeats, instead of by its immediate restart, so
    // akt's shorter timeouts apply.
    if args.chaos && args.dashboard.is_some() {
        return cluster;
    }
    cluster
        .suspect_after(NODE_TIMEOUT / 2)
        .down_after(NODE_TIMEOUT)
}

/// Waits until a member is marked down. This is fatal, because its grains would be reactivated
/// elsewhere with their counters reset.
async fn lost_member(args: &NodeArgs, cluster: &Cluster) -> NodeError {
    let mut events = cluster.events();
    while let Some(event) = events.recv().await {
        if let MemberEvent::Down(member) = event {
            return silent(args, &member, "heartbeat timed out");
        }
    }
    std::future::pending().await
}

fn silent(args: &NodeArgs, member: &Member, why: &str) -> NodeError {
    let number = (1..=args.of).find(|number| *member.name == *name(*number));
    NodeError::Silent {
        // Cannot fail: every member is named by `name`.
        number: number.unwrap_or_default(),
        why: why.to_owned(),
    }
}

/// Attributes an unreachable aircraft to the node that owns it.
fn blame(args: &NodeArgs, cluster: &Cluster, error: ReadError) -> NodeError {
    if let ReadError::Aircraft {
        tail,
        why: AskError::Lost(why) | AskError::Unreachable(why),
    } = &error
        && let Ok(key) = KeyBytes::of(tail)
    {
        let owner = cluster.owner(stable_id(Aircraft::NAME), key.as_slice());
        let members = cluster.members();
        if let Some(member) = members.iter().find(|member| member.node == owner) {
            return silent(args, member, why);
        }
    }
    error.into()
}

/// Attributes an unreachable desk to its node.
fn blame_desk(args: &NodeArgs, cluster: &Cluster, error: CollectError) -> NodeError {
    if let CollectError::Node {
        node,
        why: AskError::Lost(why) | AskError::Unreachable(why),
    } = &error
        && let Some(member) = cluster
            .members()
            .iter()
            .find(|member| *member.name == **node)
    {
        return silent(args, member, why);
    }
    error.into()
}

/// Sends all flights from this node and collects the counters of every node.
async fn replay(args: &NodeArgs, cluster: &Cluster, desk: &DeskRef) -> Result<Replayed, NodeError> {
    let flights = Flights::open(&data::path(args.data.as_deref()), args.rows)?;
    let desks = desks(args, cluster, desk).await?;
    let watch = Stopwatch::start();
    let taken = progress_reporter();
    let rows = reader::send_all(cluster.system(), args.number, args.rate, flights, taken)
        .await
        .map_err(|error| blame(args, cluster, error))?;
    collect::collect(&desks, rows, watch)
        .await
        .map_err(|error| blame_desk(args, cluster, error))
}

/// Returns a function that reports progress to the launcher at a limited rate.
pub(crate) fn progress_reporter() -> impl FnMut(u64, Scheduled) {
    progress::throttled(|taken, at| say(&Report::Progress { taken, at }))
}

/// Looks up all desks, ordered by node number.
async fn desks(
    args: &NodeArgs,
    cluster: &Cluster,
    own: &DeskRef,
) -> Result<Vec<NodeDesk>, NodeError> {
    let members = cluster.members();
    let mut desks = Vec::with_capacity(members.len());
    for node in (1..=args.of).map(name) {
        let member = members.iter().find(|member| *member.name == *node);
        let desk = match (member, cluster.remote()) {
            (Some(member), _) if member.node == cluster.local_node() => own.clone(),
            (Some(member), Some(remote)) => {
                let desk = remote.lookup::<Desk>(member.node.addr, desk::NAME).await;
                desk.map_err(|error| match &error {
                    LookupError::Unreachable { why, .. } => silent(args, member, why),
                    _ => error.into(),
                })?
            }
            (None, _) | (_, None) => return Err(NodeError::Missing(node)),
        };
        desks.push(NodeDesk { node, desk });
    }
    Ok(desks)
}

/// Makes the node ignore Ctrl-C. A terminal signals the whole process group, but the launcher
/// coordinates the shutdown.
struct IgnoreCtrlC {
    #[cfg(unix)]
    _interrupts: tokio::signal::unix::Signal,
    #[cfg(windows)]
    _interrupts: tokio::signal::windows::CtrlC,
}

impl IgnoreCtrlC {
    #[cfg(unix)]
    fn install() -> io::Result<Self> {
        use tokio::signal::unix::{SignalKind, signal};
        Ok(Self {
            _interrupts: signal(SignalKind::interrupt())?,
        })
    }

    #[cfg(windows)]
    fn install() -> io::Result<Self> {
        Ok(Self {
            _interrupts: tokio::signal::windows::ctrl_c()?,
        })
    }
}
