//! Compares this node's wall clock with those of other members and the store, so that one wrong clock
//! makes no reminder, timeout or expiry early.
//!
//! While there is another clock, the node's [checked time](WallClock::checked_now)
//! does not follow a jump of its own. It moves only to the time that [`decide`] returns.

use std::net::SocketAddr;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::store_clock::StoreClock;
use crate::actor::{AskFault, SendFault};
use crate::base::join::join_all;
use crate::base::time::{self, Anchor, WallClock};
use crate::cluster::Cluster;
use crate::persistence::store::{millis, unix_millis};
use crate::remote::Request;

/// Clocks that differ by at most this many milliseconds agree.
pub(crate) const TOLERANCE: u64 = 1000;

/// How many other members are asked.
const PEERS: usize = 4;

/// Bounds the error of a reading.
pub(super) const TIMEOUT: Duration = Duration::from_millis(500);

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
    confirmed: Option<u64>,
}

impl Reading {
    fn of(clock: &WallClock, confirmed: &Confirmed) -> Self {
        let anchor = *confirmed.0.lock();
        Self {
            own: unix_millis(clock.now()),
            confirmed: anchor.map(|anchor| unix_millis(anchor.at(time::now()))),
        }
    }

    fn advance(&mut self, by: Duration) {
        self.own = self.own.saturating_add(millis(by));
        self.confirmed = self.confirmed.map(|time| time.saturating_add(millis(by)));
    }
}

/// The last time on which several clocks agreed. It shows which of two clocks has jumped since.
#[derive(Default)]
struct Confirmed(Mutex<Option<Anchor>>);

/// The outcome of asking a member for its time.
#[derive(Clone, Copy)]
pub(crate) enum Vote {
    Read(Reading),
    /// It agrees with no clock.
    NoResponse,
    /// The member runs no grains, and so is not counted.
    Unsupported,
}

impl Vote {
    pub(crate) fn reading(self) -> Option<Reading> {
        match self {
            Self::Read(reading) => Some(reading),
            Self::NoResponse | Self::Unsupported => None,
        }
    }
}

fn readings(votes: &[Vote]) -> impl Iterator<Item = Reading> {
    votes.iter().copied().filter_map(Vote::reading)
}

fn voters(votes: &[Vote]) -> usize {
    votes
        .iter()
        .filter(|vote| !matches!(vote, Vote::Unsupported))
        .count()
}

fn agree(one: u64, other: u64) -> bool {
    one.abs_diff(other) <= TOLERANCE
}

pub(super) fn wall_time(unix_millis: u64) -> Option<SystemTime> {
    UNIX_EPOCH.checked_add(Duration::from_millis(unix_millis))
}

pub(super) fn serve(cluster: &Cluster) {
    let clock = cluster.system().wall_clock();
    let confirmed = cluster.system().extension_or(Confirmed::default);
    if let Some(remote) = cluster.remote() {
        remote.handle(move |_, _: ReadClock| std::future::ready(Reading::of(&clock, &confirmed)));
    }
}

struct TimedVote {
    vote: Vote,
    taken: time::Instant,
}

async fn read(cluster: &Cluster, node: SocketAddr) -> TimedVote {
    let sent = time::now();
    let Some(remote) = cluster
        .remote()
        .filter(|_| node != cluster.local_node().addr)
    else {
        let system = cluster.system();
        let confirmed = system.extension_or(Confirmed::default);
        let vote = Vote::Read(Reading::of(&system.wall_clock(), &confirmed));
        return TimedVote {
            vote,
            taken: time::now(),
        };
    };
    let response = time::within(TIMEOUT, remote.request(node, &ReadClock)).await;
    let round_trip = time::now().saturating_duration_since(sent);
    let vote = match response {
        // A process that was paused finds the response before the timeout.
        Some(Ok(reading)) if round_trip <= TIMEOUT => Vote::Read(reading),
        Some(Err(AskFault::NotSent(SendFault::NoSuchActor))) => Vote::Unsupported,
        _ => Vote::NoResponse,
    };
    TimedVote {
        vote,
        taken: sent + round_trip / 2,
    }
}

/// Returns what the clock of each node shows when this returns.
pub(crate) async fn read_all(cluster: &Cluster, nodes: &[SocketAddr]) -> Vec<Vote> {
    let votes = join_all(nodes.iter().map(|node| read(cluster, *node))).await;
    let now = time::now();
    let update = |mut timed: TimedVote| {
        if let Vote::Read(reading) = &mut timed.vote {
            reading.advance(now.saturating_duration_since(timed.taken));
        }
        timed.vote
    };
    votes.into_iter().map(update).collect()
}

/// Reads the first few nodes, or all of them if some of those run no grains.
async fn read_enough(cluster: &Cluster, nodes: &[SocketAddr]) -> Vec<Vote> {
    let first = nodes.get(..=PEERS).unwrap_or(nodes);
    let votes = read_all(cluster, first).await;
    if voters(&votes) < first.len() && first.len() < nodes.len() {
        return read_all(cluster, nodes).await;
    }
    votes
}

/// Returns the first clock with which most agree. A single clock is no majority.
pub(crate) fn majority(votes: &[Vote]) -> Option<u64> {
    let needed = (voters(votes) / 2 + 1).max(2);
    let clocks = || readings(votes).map(|reading| reading.own);
    clocks().find(|one| clocks().filter(|other| agree(*one, *other)).count() >= needed)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Decision {
    /// Most members agree on this time, or a member and the store do.
    Agreed(u64),
    /// The clocks disagree, and this is the safest of them.
    Disputed(u64),
    /// The other clocks cannot be read.
    Unknown,
    /// There is no other clock.
    Alone,
}

fn decide(votes: &[Vote], store: Option<u64>) -> Decision {
    let members = || readings(votes).map(|reading| reading.own);
    let with_store = store.and_then(|store| members().find(|own| agree(*own, store)));
    if let Some(time) = majority(votes).or(with_store) {
        return Decision::Agreed(time);
    }
    let clocks = || members().chain(store);
    // This precedes the earliest clock, because a delay that is counted from a clock that has jumped
    // back ends early once that clock is corrected.
    let steady = readings(votes)
        .filter_map(|reading| reading.confirmed)
        .find_map(|confirmed| clocks().find(|clock| agree(*clock, confirmed)));
    match steady.or(clocks().min()) {
        Some(time) if clocks().count() > 1 => Decision::Disputed(time),
        _ if voters(votes) > 1 => Decision::Unknown,
        _ => Decision::Alone,
    }
}

fn apply(cluster: &Cluster, decision: Decision) {
    let clock = cluster.system().wall_clock();
    let time = match decision {
        Decision::Agreed(time) => {
            let confirmed = cluster.system().extension_or(Confirmed::default);
            *confirmed.0.lock() = wall_time(time).map(Anchor::new);
            wall_time(time)
        }
        Decision::Disputed(time) => wall_time(time),
        // A clock that is known to be ahead does not become right when the peers leave.
        Decision::Alone if !clock.is_overruled() || clock.now() < clock.checked_now() => None,
        Decision::Alone | Decision::Unknown => Some(clock.checked_now()),
    };
    clock.set_checked(time);
}

/// Returns this node, and then the members that follow it in the order of their addresses.
fn compared_nodes(cluster: &Cluster) -> Vec<SocketAddr> {
    let me = cluster.local_node().addr;
    let members = cluster.members();
    let peers = members.iter().filter(|member| member.node.addr != me);
    let mut nodes: Vec<_> = peers.map(|member| member.node.addr).chain([me]).collect();
    nodes.sort_by_key(|addr| (*addr < me, *addr));
    nodes
}

/// Sets `is_checked` after the first comparison, before which no durable grain may use the time.
pub(super) async fn monitor(cluster: Cluster, is_checked: watch::Sender<bool>) {
    let clock = cluster.system().wall_clock();
    let mut store = StoreClock::new(cluster.system());
    let mut compared = Vec::new();
    let started = time::now();
    let mut due = started;
    let mut was_wrong = false;
    loop {
        let nodes = compared_nodes(&cluster);
        if nodes != compared || due <= time::now() || clock.is_overruled() {
            let is_first = !*is_checked.borrow();
            let mut votes = read_enough(&cluster, &nodes).await;
            let lacks_peers = nodes.len() > 1 && readings(&votes).count() == 1;
            if is_first && lacks_peers && time::now() < started + FIRST_WAIT {
                time::sleep(TICK / 10).await;
                continue;
            }
            // After a suspend, it is the extrapolated time of the store that is wrong.
            let has_jumped =
                !was_wrong && !agree(unix_millis(clock.now()), unix_millis(clock.checked_now()));
            let needs_reading = is_first || has_jumped || store.is_stale();
            if needs_reading && majority(&votes).is_none() && store.may_exist() {
                // No grain can be loaded without the store, so waiting for it costs nothing.
                if store.refresh().await.is_err() && is_first {
                    time::sleep(TICK).await;
                    continue;
                }
                // The store may have taken long.
                votes = read_enough(&cluster, &nodes).await;
            }
            let decision = decide(&votes, store.now());
            apply(&cluster, decision);
            let is_agreed = matches!(decision, Decision::Agreed(_));
            due = time::now() + if is_agreed { INTERVAL } else { TICK };
        }
        compared = nodes;
        is_checked.send_if_modified(|is_checked| !std::mem::replace(is_checked, true));
        if cluster.remote().is_none() && !store.may_exist() {
            return;
        }
        let own = unix_millis(clock.now());
        let checked = unix_millis(clock.checked_now());
        let is_wrong = !agree(own, checked);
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

#[cfg(test)]
mod tests {
    use super::Decision::{Agreed, Alone, Disputed, Unknown};
    use super::Vote::{NoResponse, Unsupported};
    use super::{Reading, Vote, decide};

    const BEHIND: u64 = 10_000;
    const RIGHT: u64 = 20_000;
    const AHEAD: u64 = 30_000;

    fn at(own: u64) -> Vote {
        Vote::Read(Reading {
            own,
            confirmed: None,
        })
    }

    #[test]
    fn store_breaks_a_tie_but_does_not_overrule_a_majority() {
        for wrong in [BEHIND, AHEAD] {
            assert_eq!(decide(&[at(wrong), at(RIGHT)], Some(RIGHT)), Agreed(RIGHT));
            assert_eq!(decide(&[at(RIGHT), at(RIGHT)], Some(wrong)), Agreed(RIGHT));
        }
    }

    #[test]
    fn clock_that_has_not_jumped_precedes_the_earlier_one() {
        assert_eq!(decide(&[at(AHEAD), at(RIGHT)], None), Disputed(RIGHT));
        let jumped = Vote::Read(Reading {
            own: BEHIND,
            confirmed: Some(RIGHT),
        });
        assert_eq!(decide(&[jumped, at(RIGHT)], None), Disputed(RIGHT));
        assert_eq!(decide(&[jumped], Some(RIGHT)), Disputed(RIGHT));
    }

    #[test]
    fn members_without_grains_are_not_counted() {
        let votes = [at(BEHIND), Unsupported, Unsupported, at(RIGHT), at(RIGHT)];
        assert_eq!(decide(&votes, None), Agreed(RIGHT));
        assert_eq!(decide(&[at(RIGHT), Unsupported], None), Alone);
        assert_eq!(decide(&[at(RIGHT), NoResponse], None), Unknown);
    }
}
