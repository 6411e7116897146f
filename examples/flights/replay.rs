//! Runs the replay in this process or across several node processes.

use std::io;

use serde::{Deserialize, Serialize};

use crate::args::Args;
use crate::collect::{self, CollectError, NodeDesk};
use crate::data::Flights;
use crate::desk;
use crate::interrupt::Interrupt;
use crate::launch::{self, LaunchError, Serving};
use crate::node::{self, NodeError};
use crate::progress::{self, Progress, Stopwatch};
use crate::reader::{self, ReadError};
use crate::report::RunStats;
use crate::tally::Totals;

/// The node name in a single-process run.
const SOLO: &str = "this process";
/// The node number in a single-process run.
const SOLO_NUMBER: u16 = 1;

/// The result of a replay.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Replayed {
    /// The number of flights sent.
    pub(crate) rows: u64,
    /// The totals of each node.
    pub(crate) parts: Vec<Totals>,
    /// Timing and message statistics.
    pub(crate) stats: RunStats,
}

/// An error that aborts a replay.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ReplayError {
    /// Sending the flights failed.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// Collecting the result failed.
    #[error(transparent)]
    Collect(#[from] CollectError),
    /// The node of this process did not start.
    #[error(transparent)]
    Node(#[from] NodeError),
    /// Another process failed.
    #[error(transparent)]
    Launch(#[from] LaunchError),
    /// The tokio runtime did not start.
    #[error("cannot start: {0}")]
    Runtime(#[source] io::Error),
    /// A termination signal was received.
    #[error("interrupted")]
    Interrupted,
}

/// A dashboard that is still served after the replay. Dropping it kills the nodes.
#[derive(Debug)]
pub(crate) struct Dashboard(Serving, tokio::runtime::Runtime);

impl Dashboard {
    /// Blocks until Ctrl-C.
    pub(crate) fn wait(self) {
        self.1.block_on(self.0.wait());
    }
}

/// Replays all `flights`.
pub(crate) fn replay(
    args: &Args,
    flights: Flights,
    progress: &Progress,
    mut interrupt: Interrupt,
) -> Result<(Replayed, Option<Dashboard>), ReplayError> {
    let runtime = if args.nodes == 1 {
        tokio::runtime::Builder::new_multi_thread()
    } else {
        // The launcher only waits.
        tokio::runtime::Builder::new_current_thread()
    }
    .enable_all()
    .build()
    .map_err(ReplayError::Runtime)?;
    let (replayed, serving) = runtime.block_on(async {
        if args.nodes > 1 || args.store.is_some() || args.dashboard.is_some() {
            // The launcher opens the data only to validate it; the first node reads it again.
            return launch::replay(args, flights.total(), progress, interrupt).await;
        }
        tokio::select! {
            () = interrupt.wait() => Err(ReplayError::Interrupted),
            replayed = solo(args, flights, progress) => replayed.map(|replayed| (replayed, None)),
        }
    })?;
    Ok((replayed, serving.map(|serving| Dashboard(serving, runtime))))
}

/// Replays in this process, without a network.
async fn solo(args: &Args, flights: Flights, progress: &Progress) -> Result<Replayed, ReplayError> {
    let builder = node::with_grains(node::builder());
    let node = builder.start().await.map_err(NodeError::from)?;
    let system = node.system();
    let desk = desk::open(system, SOLO_NUMBER)
        .await
        .map_err(NodeError::from)?;

    progress.begin();
    let watch = Stopwatch::start();
    let taken = progress::throttled(|count, at| progress.update(count, at));
    let rows = reader::send_all(system, SOLO_NUMBER, args.rate, flights, taken).await?;
    let desk = NodeDesk {
        node: SOLO.to_owned(),
        desk,
    };
    let replayed = collect::collect(&[desk], rows, watch).await?;
    node.shutdown().await;
    Ok(replayed)
}
