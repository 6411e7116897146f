//! Collects the result from the grains once all messages have been delivered.
//!
//! When every aircraft has replied, messages to airports and carriers may still be in flight. The
//! desks are therefore polled until the totals match the number of rows sent. If a message was
//! lost, they never match and the replay fails.

use std::collections::BTreeSet;
use std::future::IntoFuture;
use std::time::Duration;

use akt::prelude::*;

use crate::code::Code;
use crate::desk::{DeskRef, Share, Silent};
use crate::grains::Calls;
use crate::progress::Stopwatch;
use crate::replay::Replayed;
use crate::report::{NodeStats, RunStats};
use crate::tally::{Totals, TotalsError};

/// How long mismatched totals may stay unchanged. Delivery normally takes milliseconds, but can
/// take seconds on a loaded machine.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The polling interval.
const PAUSE: Duration = Duration::from_millis(5);

/// An error while collecting the result.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CollectError {
    /// A node did not report.
    #[error("{node} failed to report: {why}")]
    Node {
        /// The node name.
        node: String,
        /// The cause.
        why: AskError<Silent>,
    },
    /// Messages were lost.
    #[error("messages were lost: {0}")]
    Lost(TotalsError),
    /// A grain was activated on two nodes.
    #[error("{0} was activated on two nodes")]
    Twice(String),
}

/// A node's name and desk.
#[derive(Debug, Clone)]
pub(crate) struct NodeDesk {
    pub(crate) node: String,
    pub(crate) desk: DeskRef,
}

/// Polls `desks` until they account for all `rows`. `watch` measures the duration of the replay.
pub(crate) async fn collect(
    desks: &[NodeDesk],
    rows: u64,
    watch: Stopwatch,
) -> Result<Replayed, CollectError> {
    let mut still = Stopwatch::start();
    let mut taken = Calls::default();
    let mut pause = tokio::time::interval(PAUSE);
    loop {
        let shares = ask_all(desks).await?;
        let parts: Vec<Totals> = shares.iter().map(totals_of).collect();
        let mut totals = Totals::default();
        parts.iter().for_each(|part| totals.merge(part));
        let mut calls = Calls::default();
        shares.iter().for_each(|share| calls.add(share.calls));
        match totals.check(rows) {
            Ok(()) => {
                each_lives_once(&parts)?;
                let stats = RunStats {
                    nodes: desks
                        .iter()
                        .zip(&shares)
                        .map(|(desk, share)| node_stats(desk, share))
                        .collect(),
                    messages: calls.all,
                    remote_messages: calls.remote,
                    seconds: watch.elapsed().as_secs_f64(),
                };
                return Ok(Replayed { rows, parts, stats });
            }
            Err(error) if calls == taken && still.elapsed() > TIMEOUT => {
                return Err(CollectError::Lost(error));
            }
            Err(_) if calls != taken => {
                still = Stopwatch::start();
                taken = calls;
            }
            Err(_) => {}
        }
        pause.tick().await;
    }
}

async fn ask_all(desks: &[NodeDesk]) -> Result<Vec<Share>, CollectError> {
    let asked: Vec<_> = desks
        .iter()
        .map(|NodeDesk { node, desk }| (node, desk.report().into_future()))
        .collect();
    let mut shares = Vec::with_capacity(asked.len());
    for (node, answer) in asked {
        shares.push(answer.await.map_err(|why| CollectError::Node {
            node: node.clone(),
            why,
        })?);
    }
    Ok(shares)
}

fn totals_of(share: &Share) -> Totals {
    Totals {
        carriers: share.carriers.iter().cloned().collect(),
        airports: share.airports.iter().copied().collect(),
        aircraft: share.aircraft.iter().copied().collect(),
    }
}

fn node_stats(desk: &NodeDesk, share: &Share) -> NodeStats {
    NodeStats {
        name: desk.node.clone(),
        aircraft: share.aircraft.len() as u64,
        airports: share.airports.len() as u64,
        carriers: share.carriers.len() as u64,
    }
}

/// Checks that no grain was activated on two nodes, which matching totals do not rule out.
fn each_lives_once(parts: &[Totals]) -> Result<(), CollectError> {
    fn check<const N: usize>(
        kind: &str,
        codes: impl Iterator<Item = Code<N>>,
    ) -> Result<(), CollectError> {
        let mut seen = BTreeSet::new();
        for code in codes {
            if !seen.insert(code) {
                return Err(CollectError::Twice(format!("{kind} {code}")));
            }
        }
        Ok(())
    }
    let codes = parts.iter();
    check(
        "aircraft",
        codes.clone().flat_map(|part| part.aircraft.keys().copied()),
    )?;
    check(
        "airport",
        codes.clone().flat_map(|part| part.airports.keys().copied()),
    )?;
    check(
        "carrier",
        codes.flat_map(|part| part.carriers.keys().copied()),
    )
}
