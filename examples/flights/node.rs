//! A cluster node, running in a process started by the launcher.
//!
//! It communicates with the launcher over stdin and stdout (see [`crate::orders`]). A dedicated
//! thread reads stdin, so the process exits when the launcher dies even if its actors are blocked.

use std::io::{self, BufRead, Write};
use std::net::SocketAddr;
use std::process::{self, ExitCode};
use std::thread;
use std::time::Duration;

use akt::actor::ActorSpec;
use akt::admin::{Admin, AdminError};
use akt::cluster::{Cluster, JoinError, Member, MemberEvent, TooFewMembers};
use akt::grain::{Grains, GrainsError};
use akt::persistence::{StoreError, StoreSource};
use akt::prelude::*;
use akt::remote::{Identity, IdentityError, LookupError, Remote, RemoteError};
use akt::system::SystemError;
use akt::wire::{KeyBytes, stable_id};
use tokio::sync::mpsc;

use crate::args::NodeArgs;
use crate::collect::{self, CollectError, NodeDesk};
use crate::data::{self, DataError, Flights};
use crate::desk::{self, Desk, DeskRef};
use crate::durable;
use crate::grains::{Aircraft, Airport, Carrier};
use crate::orders::{Order, Report, Secret};
use crate::progress::{PAUSE, Stopwatch};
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
    /// The actor system did not start.
    #[error(transparent)]
    System(#[from] SystemError),
    /// The port cannot be used.
    #[error("cannot bind UDP port {}: {why}; choose another --port, or omit it to use any free ports", addr.port())]
    Port {
        /// The address.
        addr: SocketAddr,
        /// The error from the operating system.
        why: io::Error,
    },
    /// Remoting did not start for another reason.
    #[error(transparent)]
    Remote(RemoteError),
    /// The secret is not a valid passphrase.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The dashboard did not start.
    #[error(transparent)]
    Admin(#[from] AdminError),
    /// No seed node responded.
    #[error(transparent)]
    Join(#[from] JoinError),
    /// Not all nodes became members.
    #[error(transparent)]
    Members(#[from] TooFewMembers),
    /// The grain runtime did not start.
    #[error(transparent)]
    Grains(#[from] GrainsError),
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
    /// The store cannot be opened.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// A call to a durable grain kept failing.
    #[error("a call to a grain failed: {0}")]
    Call(AskError),
    /// A call to a durable grain did not end.
    #[error("a grain did not reply within {0:?}")]
    NoReply(Duration),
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

impl From<RemoteError> for NodeError {
    fn from(error: RemoteError) -> Self {
        match error {
            RemoteError::Bind { addr, source } => Self::Port { addr, why: source },
            error => Self::Remote(error),
        }
    }
}

/// Returns the name of node `number`.
pub(crate) fn name(number: u16) -> String {
    format!("node {number}")
}

/// Spawns the node's desk and registers the three grain types.
pub(crate) async fn start_grains(
    system: &ActorSystem,
    cluster: &Cluster,
    number: u16,
) -> Result<DeskRef, NodeError> {
    let desk = desk::open(system, number).await?;
    Grains::builder(cluster)
        .register::<Aircraft>()
        .register::<Airport>()
        .register::<Carrier>()
        .start()?;
    Ok(desk)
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
    let mut system = ActorSystem::builder("flights");
    if let Some(url) = store.as_deref() {
        system = system.store(StoreSource::from(url).open().await?);
    }
    let system = system.start()?;
    let _metrics = args.metrics.then(|| akt::telemetry::Metrics::of(&system));
    let admin = start_admin(&system, args).await?;
    let remote = open(&system, args, &secret).await?;
    say(&Report::Bound(remote.local_addr()));
    let cluster = join(&remote, args, seed).await?;
    let desk = if store.is_some() {
        durable::grains::register(Grains::builder(&cluster), args.number).start()?;
        None
    } else {
        Some(start_grains(&system, &cluster, args.number).await?)
    };
    if let Some((admin, grains)) = admin.as_ref().zip(Grains::of(&system)) {
        admin.attach(&grains);
    }
    cluster.wait_for_members(args.of.into(), JOIN).await?;
    if let Some(link) = admin.and_then(|admin| admin.dashboard_url()) {
        say(&Report::Dashboard(link));
    }
    say(&Report::Ready);
    let work = async {
        loop {
            match orders.recv().await {
                Some(Order::Replay) => {
                    let replayed = match &desk {
                        Some(desk) => replay(args, &cluster, desk).await?,
                        None => durable::replay(args, &cluster).await?,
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
        silent = lost_member(args, &cluster), if desk.is_some() => return Err(silent),
    }
    system.shutdown().await;
    Ok(())
}

/// With `--dashboard`, the first node serves HTTP, and the others answer its queries.
async fn start_admin(system: &ActorSystem, args: &NodeArgs) -> Result<Option<Admin>, NodeError> {
    let mut admin = match args.dashboard {
        None => return Ok(None),
        Some(address) if args.number == 1 => Admin::builder().listen(address),
        Some(_) => Admin::builder().without_listener(),
    };
    if let Ok(token) = std::env::var("AKT_ADMIN_TOKEN")
        && !token.is_empty()
    {
        admin = admin.token(token);
    }
    Ok(Some(admin.start(system).await?))
}

async fn join(
    remote: &Remote,
    args: &NodeArgs,
    seed: Option<SocketAddr>,
) -> Result<Cluster, JoinError> {
    // Only here is a killed node found by its heartbeats, instead of by its immediate restart.
    let timeout = if args.chaos && args.dashboard.is_some() {
        akt::base::limits::DOWN_AFTER
    } else {
        NODE_TIMEOUT
    };
    Cluster::builder()
        .name(name(args.number))
        .seeds(seed)
        .gossip_interval(GOSSIP)
        .suspect_after(timeout / 2)
        .down_after(timeout)
        .join_deadline(JOIN)
        .start(remote)
        .await
}

async fn open(system: &ActorSystem, args: &NodeArgs, secret: &Secret) -> Result<Remote, NodeError> {
    let remote = Remote::builder()
        .bind(args.bind)
        .cluster_id("flights")
        .identity(Identity::development(secret.phrase())?)
        .keep_alive(IDLE_TIMEOUT, KEEP_ALIVE)
        .start(system)
        .await?;
    Ok(remote)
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
    let watch = Stopwatch::start();
    let mut due = Duration::ZERO;
    move |taken, at| {
        let elapsed = watch.elapsed();
        if elapsed >= due {
            due = elapsed + PAUSE;
            say(&Report::Progress { taken, at });
        }
    }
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
            (Some(member), _) if member.node == cluster.me() => own.clone(),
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
