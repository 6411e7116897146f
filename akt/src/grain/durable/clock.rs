//! Compares this node's wall clock with those of other members, so that one wrong clock makes no
//! reminder, timeout or expiry early.
//!
//! While a node has peers, its [checked time](WallClock::checked_now) does not follow a jump of its own
//! clock. It moves only to a time on which most of the compared clocks agree.

use std::net::SocketAddr;
use std::time::{Duration, UNIX_EPOCH};

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use crate::base::time::{self, WallClock};
use crate::cluster::Cluster;
use crate::persistence::journal::{millis, unix_millis};
use crate::remote::Request;

/// Clocks that differ by at most this many milliseconds agree.
pub(crate) const TOLERANCE: u64 = 1000;

/// How many other members are asked.
const PEERS: usize = 4;

/// A reading's error is at most half of this.
const TIMEOUT: Duration = Duration::from_millis(500);

/// How long a node that joins waits for any peer to respond.
const FIRST_WAIT: Duration = Duration::from_secs(2);

const TICK: Duration = Duration::from_millis(500);

/// The time between comparisons while the clock is right and the members stay the same.
const INTERVAL: Duration = Duration::from_secs(30);

#[derive(Serialize, Deserialize)]
struct ReadClock;

impl Request for ReadClock {
    const NAME: &'static str = "akt.clock.read";
    type Response = Reading;
}

/// In milliseconds since the Unix epoch.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Reading {
    pub(crate) own: u64,
    checked: u64,
}

impl Reading {
    fn of(clock: &WallClock) -> Self {
        Self {
            own: unix_millis(clock.now()),
            checked: unix_millis(clock.checked_now()),
        }
    }
}

pub(super) fn serve(cluster: &Cluster) {
    let clock = cluster.system().wall_clock();
    if let Some(remote) = cluster.remote() {
        remote.handle(move |_, _: ReadClock| std::future::ready(Reading::of(&clock)));
    }
}

/// Returns what the clock of each node shows when this returns, unless it does not respond.
pub(crate) async fn read_all(cluster: &Cluster, nodes: &[SocketAddr]) -> Vec<Option<Reading>> {
    let sent = time::now();
    let read = |node: SocketAddr| async move {
        if node == cluster.local_node().addr {
            return Some((Reading::of(&cluster.system().wall_clock()), time::now()));
        }
        let reading = time::within(TIMEOUT, cluster.remote()?.request(node, &ReadClock))
            .await?
            .ok()?;
        // A process that was paused finds the response before the timeout.
        let round_trip = time::now().saturating_duration_since(sent);
        (round_trip <= TIMEOUT).then_some((reading, sent + round_trip / 2))
    };
    let readings = join_all(nodes.iter().copied().map(read)).await;
    let now = time::now();
    let update = |(reading, taken): (Reading, time::Instant)| {
        let age = millis(now.saturating_duration_since(taken));
        Reading {
            own: reading.own.saturating_add(age),
            checked: reading.checked.saturating_add(age),
        }
    };
    readings
        .into_iter()
        .map(|reading| reading.map(update))
        .collect()
}

/// Returns the first clock with which most agree. One that was not read agrees with none.
pub(crate) fn majority(readings: &[Option<Reading>]) -> Option<u64> {
    let clocks = || readings.iter().flatten().map(|reading| reading.own);
    clocks().find(|one| {
        2 * clocks()
            .filter(|other| one.abs_diff(*other) <= TOLERANCE)
            .count()
            > readings.len()
    })
}

/// Returns this node, and then the members that follow it in the order of their addresses.
fn compared_nodes(cluster: &Cluster) -> Vec<SocketAddr> {
    let me = cluster.local_node().addr;
    let members = cluster.members();
    let peers = members
        .iter()
        .filter(|member| member.is_at_least_0_1_3 && member.node.addr != me);
    let mut nodes: Vec<_> = peers.map(|member| member.node.addr).chain([me]).collect();
    nodes.sort_unstable_by_key(|addr| (*addr < me, *addr));
    nodes.truncate(1 + PEERS);
    nodes
}

/// Sets `is_checked` after the first comparison, before which no durable grain may use the time.
pub(super) async fn monitor(cluster: Cluster, is_checked: watch::Sender<bool>) {
    let clock = cluster.system().wall_clock();
    let mut compared = Vec::new();
    let started = time::now();
    let mut due = started;
    let mut was_wrong = false;
    loop {
        let nodes = compared_nodes(&cluster);
        if nodes.len() == 1 {
            // A clock that is known to be ahead does not become right when the peers leave.
            if !clock.is_overruled() || clock.now() < clock.checked_now() {
                clock.set_checked(None);
            }
        } else if nodes != compared || due <= time::now() || clock.is_overruled() {
            let readings = read_all(&cluster, &nodes).await;
            let agreed = majority(&readings);
            // Of two clocks, neither is a majority. A node that joins then adopts the cluster's time.
            let joined = readings
                .iter()
                .skip(1)
                .flatten()
                .next()
                .filter(|_| !*is_checked.borrow());
            if joined.is_none() && !*is_checked.borrow() && time::now() < started + FIRST_WAIT {
                time::sleep(TICK / 10).await;
                continue;
            }
            let time = agreed.or(joined.map(|peer| peer.checked));
            let time = time.and_then(|time| UNIX_EPOCH.checked_add(Duration::from_millis(time)));
            clock.set_checked(Some(time.unwrap_or_else(|| clock.checked_now())));
            due = time::now() + if agreed.is_some() { INTERVAL } else { TICK };
        }
        compared = nodes;
        is_checked.send_if_modified(|is_checked| !std::mem::replace(is_checked, true));
        let Reading { own, checked } = Reading::of(&clock);
        let is_wrong = own.abs_diff(checked) > TOLERANCE;
        if is_wrong && !was_wrong {
            let by = Duration::from_millis(own.abs_diff(checked));
            tracing::warn!(
                ?by,
                is_ahead = own > checked,
                "this node's clock differs from the cluster's; using the cluster's time for durable work"
            );
        }
        was_wrong = is_wrong;
        time::sleep(TICK).await;
    }
}
