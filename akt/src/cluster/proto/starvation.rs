//! Decides whether this node withdraws because it gets too little CPU time to serve.
//!
//! A withdrawal discards state and adds load to the other nodes. So the starvation must last, and at
//! least half of the hosts must be running on time, including one for each of this node's kinds. A
//! node that is late because of its own work stays, since that work would only move to the next node.

use std::time::Duration;

use super::debounce::Debounced;
use super::health::{Health, Neighbor, Workload};

/// The score of late ticks at which a node reports that it cannot take over from another.
const LAGGING_AFTER: Duration = Duration::from_secs(1);

/// The score of starved ticks at which a node counts as starved.
const STARVED_AFTER: Duration = Duration::from_secs(5);

const SCORE_MAX: Duration = Duration::from_secs(12);

/// The most that one tick adds to a score, so that a single pause is not starvation.
const GAP_MAX: Duration = Duration::from_secs(4);

/// How long the conclusion must hold. If all nodes are starved, their reports arrive late.
const SETTLE: Duration = Duration::from_secs(4);

/// How long a node must run on time before it returns.
const RECOVERY: Duration = Duration::from_secs(10);

/// Whether a tick of the membership task was late, and why.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Lag {
    #[default]
    None,
    /// The process was working, blocked or at its quota, or the cause is unknown.
    Busy,
    /// The process was stopped, or was runnable but hardly ran.
    Starved,
}

/// A time that grows while a condition holds for more than two thirds of the time.
#[derive(Debug, Default)]
struct Score(Duration);

impl Score {
    fn update(&mut self, holds: bool, elapsed: Duration) {
        self.0 = if holds {
            (self.0 + elapsed).min(SCORE_MAX)
        } else {
            self.0.saturating_sub(2 * elapsed)
        };
    }
}

#[derive(Debug, Default)]
pub(super) struct Starvation {
    late: Score,
    starved: Score,
    must_withdraw: Debounced,
}

impl Starvation {
    pub(super) fn is_lagging(&self) -> bool {
        self.late.0 >= LAGGING_AFTER
    }

    pub(super) fn must_withdraw(&self) -> bool {
        self.must_withdraw.get()
    }

    /// `gap` is the time since the previous tick.
    pub(super) fn handle_tick(
        &mut self,
        gap: Duration,
        workload: &Workload,
        neighbors: &[Neighbor<'_>],
    ) {
        let elapsed = gap.min(GAP_MAX);
        self.late.update(workload.lag != Lag::None, elapsed);
        self.starved.update(workload.lag == Lag::Starved, elapsed);

        let reports = neighbors.iter().map(|neighbor| neighbor.health);
        let hosts = reports.filter(|health| health.kinds > 0);
        // Slow service is better than none.
        let is_needed =
            !each_kind_has_host(workload, neighbors, |health| !health.exclusion.is_withdrawn)
                || hosts.clone().all(|health| health.exclusion.is_withdrawn);
        if is_needed {
            self.must_withdraw = Debounced::default();
            return;
        }
        let substitutes = hosts.clone().filter(|health| is_substitute(health));
        let has_substitutes = 2 * substitutes.count() > hosts.count()
            && each_kind_has_host(workload, neighbors, is_substitute);
        let should_withdraw = self.starved.0 >= STARVED_AFTER && has_substitutes;
        // The reports are stale after a pause, so one tick must not decide.
        self.must_withdraw
            .update(should_withdraw, elapsed.min(SETTLE / 2), SETTLE, RECOVERY);
    }
}

fn is_substitute(health: &Health) -> bool {
    !health.is_lagging && health.exclusion.is_none()
}

/// Returns `true` if each of this node's kinds has another host that meets `condition`.
fn each_kind_has_host(
    workload: &Workload,
    neighbors: &[Neighbor<'_>],
    condition: fn(&Health) -> bool,
) -> bool {
    workload.other_hosts.iter().all(|hosts| {
        neighbors
            .iter()
            .any(|other| condition(other.health) && hosts.contains(&other.node))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remote::NodeId;

    fn host() -> Health {
        Health {
            kinds: 1,
            ..Health::default()
        }
    }

    /// Repeats `lags` for a minute. Returns `true` if the node withdraws at any time.
    fn withdraws(lags: &[Lag], sharing: u16, others: &[Health]) -> bool {
        let ticks: Vec<_> = lags.iter().map(|lag| (1000, *lag)).collect();
        !changes(&ticks.repeat(60 / lags.len()), sharing, others).is_empty()
    }

    /// Runs ticks with the given gaps, and returns when the node withdraws or returns, all in
    /// milliseconds. The first `sharing` of the `others` also host its kind.
    fn changes(ticks: &[(u64, Lag)], sharing: u16, others: &[Health]) -> Vec<u64> {
        let node = |port: u16| NodeId {
            addr: ([127, 0, 0, 1], port).into(),
            incarnation: 1,
        };
        let hosts: Vec<_> = (0..sharing).map(node).collect();
        let mut workload = Workload {
            other_hosts: [hosts].into(),
            ..Workload::default()
        };
        let neighbors = others.iter().zip(0..).map(|(health, port)| Neighbor {
            node: node(port),
            health,
            heartbeat_age: Duration::ZERO,
        });
        let neighbors: Vec<_> = neighbors.collect();
        let mut starvation = Starvation::default();
        let mut now = 0;
        let changes = ticks.iter().filter_map(|(gap, lag)| {
            let before = starvation.must_withdraw();
            now += gap;
            workload.lag = *lag;
            starvation.handle_tick(Duration::from_millis(*gap), &workload, &neighbors);
            (starvation.must_withdraw() != before).then_some(now)
        });
        changes.collect()
    }

    #[test]
    fn node_that_is_mostly_stopped_withdraws_and_returns() {
        let on_time = |millis: usize| vec![(100, Lag::None); millis / 100];
        for (stopped, running, cycles, must_withdraw) in [
            (100, 0, 600, true),
            (450, 100, 100, true),
            (900, 100, 60, true),
            (1900, 100, 30, true),
            (1600, 400, 30, true),
            (4000, 1000, 12, true),
            (4500, 500, 12, true),
            (5900, 100, 10, true),
            (1000, 1000, 30, false),
            (5000, 5000, 6, false),
            (5000, 100, 2, false),
            (600_000, 0, 1, false),
        ] {
            let cycle = [vec![(stopped, Lag::Starved)], on_time(running)].concat();
            let ticks = [cycle.repeat(cycles), on_time(15_000)].concat();
            let times = changes(&ticks, 2, &[host(), host()]);
            let case = format!("{stopped} ms stopped, {running} ms running: {times:?}");
            assert_eq!(times.len(), if must_withdraw { 2 } else { 0 }, "{case}");
            assert!(times.first() <= Some(&20_000), "{case}");
            let lagging = Health::parse("kinds=1 lagging");
            assert!(changes(&ticks, 1, &[lagging]).is_empty(), "{case}");
            assert!(changes(&ticks, 0, &[]).is_empty(), "{case}");
        }
    }

    #[test]
    fn only_lasting_starvation_counts() {
        assert!(withdraws(&[Lag::Starved], 1, &[host()]));
        assert!(!withdraws(&[Lag::Busy], 1, &[host()]));
        assert!(!withdraws(&[Lag::Starved, Lag::None], 1, &[host()]));
    }

    #[test]
    fn node_without_substitutes_stays() {
        let lagging = Health::parse("kinds=1 lagging");
        assert!(!withdraws(&[Lag::Starved], 0, &[]));
        assert!(!withdraws(&[Lag::Starved], 1, &[host(), lagging]));
        assert!(!withdraws(&[Lag::Starved], 0, &[host()]));
    }

    #[test]
    fn last_hosts_of_a_kind_do_not_withdraw_together() {
        for report in ["kinds=1 lagging", "kinds=1 withdrawn"] {
            let others = [Health::parse(report), host(), host(), host()];
            assert!(!withdraws(&[Lag::Starved], 1, &others));
            assert!(withdraws(&[Lag::Starved], 2, &others));
        }
    }
}
