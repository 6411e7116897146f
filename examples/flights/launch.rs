//! The launcher, which starts the node processes, coordinates the replay and shuts them down.
//!
//! There are no partial results: an unplanned node failure aborts the replay and names the node.

use std::collections::BTreeSet;
use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::process::ExitStatus;
use std::time::Duration;

use indicatif::HumanCount;

use crate::args::Args;
use crate::child::{Event, Nodes};
use crate::interrupt::Interrupt;
use crate::node;
use crate::orders::{Order, Report, Secret};
use crate::progress::Progress;
use crate::replay::{ReplayError, Replayed};

/// The only seed, which also reads the flights. It alone is a majority of the seeds, so it forms the
/// cluster, and the other nodes can only join it. `--chaos` never kills it.
const FIRST: u16 = 1;
/// Timeout for all nodes to become ready.
const READY: Duration = Duration::from_secs(30);
/// How long to wait, after a node reports a failure, for a crash that may have caused it.
const CRASH_WAIT: Duration = Duration::from_millis(500);
/// Timeout for leaving the cluster.
const LEAVE: Duration = Duration::from_secs(20);
/// How long nodes have to exit before they are killed.
const END: Duration = Duration::from_secs(1);

/// An error in a multi-process replay.
#[derive(Debug, thiserror::Error)]
pub(crate) enum LaunchError {
    /// A process could not be started.
    #[error("cannot start the nodes: {0}")]
    Start(#[from] io::Error),
    /// The system's random number generator failed.
    #[error("cannot generate the cluster secret: {0}")]
    Secret(#[from] getrandom::Error),
    /// A node reported an error.
    #[error("{}: {why}", node::name(*number))]
    Failed {
        /// The node number.
        number: u16,
        /// The error message.
        why: String,
    },
    /// A node exited without reporting an error.
    #[error("{} (process {process}) died {during}: {end}; replay aborted", node::name(*number))]
    Died {
        /// The node number.
        number: u16,
        /// The process ID.
        process: u32,
        /// The phase in which it exited.
        during: Phase,
        /// A description of the exit status.
        end: String,
    },
    /// A node is unresponsive or unreachable.
    #[error("{} (process {process}) is not responding: {why}; replay aborted", node::name(*number))]
    Silent {
        /// The node number.
        number: u16,
        /// The process ID.
        process: u32,
        /// How the failure was detected.
        why: String,
    },
    /// A node sent an invalid report.
    #[error("{} sent an invalid report: {why}", node::name(*number))]
    Garbled {
        /// The node number.
        number: u16,
        /// The parse error.
        why: String,
    },
    /// Nodes did not become ready.
    #[error("startup timed out after {} s waiting for {waiting}", READY.as_secs())]
    NotReady {
        /// The names of those nodes.
        waiting: String,
    },
    /// Nodes did not leave.
    #[error("shutdown timed out after {} s; the nodes were killed", LEAVE.as_secs())]
    NotLeft,
}

/// The phase of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Phase {
    /// Forming the cluster.
    Start,
    /// Replaying flights.
    Replay,
    /// Leaving the cluster.
    Leave,
}

impl fmt::Display for Phase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Start => "during startup",
            Self::Replay => "during the replay",
            Self::Leave => "during shutdown",
        })
    }
}

/// The nodes that keep running after the replay, for `--dashboard`.
#[derive(Debug)]
pub(crate) struct Serving {
    nodes: Nodes,
    interrupt: Interrupt,
    _store: Option<tempfile::TempDir>,
}

impl Serving {
    /// Waits for a signal, or until all nodes have exited.
    pub(crate) async fn wait(mut self) {
        tokio::select! {
            () = self.interrupt.wait() => {}
            () = async { while self.nodes.next().await.is_some() {} } => {}
        }
        self.nodes.end(END).await;
    }
}

/// Replays `total` flights with one process per node.
pub(crate) async fn replay(
    args: &Args,
    total: u64,
    progress: &Progress,
    mut interrupt: Interrupt,
) -> Result<(Replayed, Option<Serving>), ReplayError> {
    let folder = (args.chaos && args.store.is_none())
        .then(tempfile::tempdir)
        .transpose()
        .map_err(LaunchError::from)?;
    let temporary = folder
        .as_ref()
        .map(|folder| format!("sqlite:{}/flights.db", folder.path().display()));
    let mut nodes = Nodes::start(args).map_err(LaunchError::from)?;
    let result = {
        let mut coordinator = Coordinator {
            nodes: &mut nodes,
            args,
            secret: Secret::random().map_err(LaunchError::from)?,
            seed: None,
            store: args.store.clone().or(temporary),
            phase: Phase::Start,
        };
        tokio::select! {
            biased;
            () = interrupt.wait() => Err(ReplayError::Interrupted),
            replayed = coordinator.coordinate(total, progress) => replayed.map_err(ReplayError::from),
        }
    };
    if result.is_ok() && args.dashboard.is_some() {
        let serving = Serving {
            nodes,
            interrupt,
            _store: folder,
        };
        return Ok((result?, Some(serving)));
    }
    // After a successful run, all nodes have already exited.
    nodes.end(END).await;
    Ok((result?, None))
}

struct Coordinator<'a> {
    nodes: &'a mut Nodes,
    args: &'a Args,
    secret: Secret,
    seed: Option<SocketAddr>,
    store: Option<String>,
    phase: Phase,
}

impl Coordinator<'_> {
    async fn coordinate(
        &mut self,
        total: u64,
        progress: &Progress,
    ) -> Result<Replayed, LaunchError> {
        progress.note(format!("starting {} nodes", self.args.nodes));
        let mut waiting: BTreeSet<u16> = (1..=self.args.nodes).collect();
        match tokio::time::timeout(READY, self.gather(&mut waiting, progress)).await {
            Ok(gathered) => gathered?,
            Err(_late) => {
                let waiting: Vec<String> = waiting.into_iter().map(node::name).collect();
                let waiting = waiting.join(", ");
                return Err(LaunchError::NotReady { waiting });
            }
        }
        self.phase = Phase::Replay;
        progress.begin();
        let replayed = self.run(progress).await?;
        self.phase = Phase::Leave;
        debug_assert_eq!(replayed.rows, total, "the same file was read");
        if self.args.dashboard.is_some() {
            return Ok(replayed);
        }
        match tokio::time::timeout(LEAVE, self.leave()).await {
            Ok(left) => left.map(|()| replayed),
            Err(_late) => Err(LaunchError::NotLeft),
        }
    }

    /// Forms the cluster: the first node starts, then the others join it.
    async fn gather(
        &mut self,
        waiting: &mut BTreeSet<u16>,
        progress: &Progress,
    ) -> Result<(), LaunchError> {
        self.join(FIRST).await;
        while !waiting.is_empty() {
            match self.heard().await? {
                (FIRST, Report::Started(addr)) => {
                    self.seed = Some(addr);
                    for number in FIRST + 1..=self.args.nodes {
                        self.join(number).await;
                    }
                }
                (_, Report::Dashboard { link, run }) => {
                    progress.print(&format!("dashboard: {link}"));
                    if let Some(run) = run {
                        progress.print(&format!("the keys of this run start with {run}/"));
                    }
                }
                (number, Report::Ready) => _ = waiting.remove(&number),
                _ => {}
            }
        }
        Ok(())
    }

    async fn join(&mut self, number: u16) {
        let order = Order::Join {
            secret: self.secret.clone(),
            seed: self.seed,
            store: self.store.clone(),
        };
        self.nodes.order(number, &order).await;
    }

    async fn run(&mut self, progress: &Progress) -> Result<Replayed, LaunchError> {
        self.nodes.order(FIRST, &Order::Replay).await;
        loop {
            match self.heard().await? {
                (FIRST, Report::Progress { taken, at }) => progress.update(taken, at),
                (FIRST, Report::Restart { number, addr }) => {
                    self.nodes.restart(self.args, number, addr)?;
                    self.join(number).await;
                }
                (FIRST, Report::Kill { number, after_rows }) => {
                    self.nodes.kill(number).await;
                    progress.print(&format!(
                        "killed node {number} (-9) after {} flights",
                        HumanCount(after_rows)
                    ));
                }
                (FIRST, Report::Recovered { number, after }) => {
                    progress.print(&format!(
                        "node {number} recovered in {:.2} s",
                        after.as_secs_f64()
                    ));
                }
                (FIRST, Report::Done(replayed)) => return Ok(*replayed),
                _ => {}
            }
        }
    }

    async fn leave(&mut self) -> Result<(), LaunchError> {
        for number in 1..=self.args.nodes {
            self.nodes.order(number, &Order::Leave).await;
        }
        while self.nodes.any_running() {
            match self.nodes.next().await {
                Some((_, Event::Ended(Ok(status)))) if status.success() => {}
                Some((number, event)) => _ = self.judge(number, event)?,
                None => break,
            }
        }
        Ok(())
    }

    /// Returns the next report, or an error if a node fails first.
    async fn heard(&mut self) -> Result<(u16, Report), LaunchError> {
        let Some((number, event)) = self.nodes.next().await else {
            // Unreachable in practice: each process sends an exit event before the channel closes.
            return Err(io::Error::from(io::ErrorKind::BrokenPipe).into());
        };
        match self.judge(number, event) {
            Ok(report) => Ok((number, report)),
            // If another node crashed, report that as the root cause.
            Err(error @ (LaunchError::Failed { .. } | LaunchError::Silent { .. })) => {
                Err(self.death(number).await.unwrap_or(error))
            }
            Err(error) => Err(error),
        }
    }

    fn judge(&self, number: u16, event: Event) -> Result<Report, LaunchError> {
        match event {
            Event::Said(Report::Failed(why)) => Err(LaunchError::Failed { number, why }),
            Event::Said(Report::Silent { number, why }) => Err(LaunchError::Silent {
                number,
                process: self.nodes.process(number),
                why,
            }),
            Event::Said(report) => Ok(report),
            Event::Garbled(why) => Err(LaunchError::Garbled { number, why }),
            Event::Ended(status) => Err(LaunchError::Died {
                number,
                process: self.nodes.process(number),
                during: self.phase,
                end: described(status),
            }),
        }
    }

    /// Waits briefly for a crash that explains the error reported by node `failed`.
    async fn death(&mut self, failed: u16) -> Option<LaunchError> {
        let mut failed = BTreeSet::from([failed]);
        let died = async {
            while let Some((number, event)) = self.nodes.next().await {
                match event {
                    Event::Said(Report::Failed(_) | Report::Silent { .. }) => {
                        failed.insert(number);
                    }
                    Event::Ended(_) if !failed.contains(&number) => {
                        return self.judge(number, event).err();
                    }
                    Event::Said(_) | Event::Garbled(_) | Event::Ended(_) => {}
                }
            }
            None
        };
        tokio::time::timeout(CRASH_WAIT, died).await.ok().flatten()
    }
}

#[cfg(unix)]
fn described(status: io::Result<ExitStatus>) -> String {
    use std::os::unix::process::ExitStatusExt;
    match status {
        Ok(status) => match status.signal() {
            Some(9) => "killed (signal 9)".to_owned(),
            Some(signal) => format!("terminated by signal {signal}"),
            None => status.to_string(),
        },
        Err(error) => format!("unknown exit status: {error}"),
    }
}

#[cfg(not(unix))]
fn described(status: io::Result<ExitStatus>) -> String {
    match status {
        Ok(status) => status.to_string(),
        Err(error) => format!("unknown exit status: {error}"),
    }
}
