//! The leader's choice of voters, and its announcements to the members.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver;
use openraft::{ChangeMembers, EmptyNode, ReadPolicy};
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};

use super::founding::Status;
use super::leader::Leader;
use super::{Control, RETRY, Term};
use crate::base::backoff::Backoff;
use crate::base::{limits, time};
use crate::cluster::disk::VoterId;
use crate::cluster::member::MemberStatus;
use crate::dispatch::task;
use crate::dispatch::task::TaskHandle;
use crate::remote::NodeId;

/// The delays between announcements to a member that could not vote or did not respond.
const ANNOUNCE_BACKOFF: Backoff =
    Backoff::exponential(Duration::from_millis(25), Duration::from_millis(500));
/// The interval for the others, whose disk may have failed since.
const RECHECK_INTERVAL: Duration = Duration::from_secs(30);

#[derive(Default)]
pub(super) struct Voters {
    /// Each member's reply in this term.
    eligible: Mutex<BTreeMap<NodeId, bool>>,
    /// Members that are leaving, each with the sender that tells it when it may.
    retiring: Mutex<BTreeMap<NodeId, Option<oneshot::Sender<()>>>>,
    changed: Notify,
}

impl Voters {
    pub(super) async fn retire(&self, node: NodeId) -> Option<()> {
        let (sender, done) = oneshot::channel();
        self.retiring.lock().insert(node, Some(sender));
        self.changed.notify_one();
        done.await.ok()
    }
}

/// Selects the voters from `candidates`, which are in order of preference.
pub(super) fn plan(current: &BTreeSet<VoterId>, candidates: &[VoterId]) -> BTreeSet<VoterId> {
    let absent = current.iter().filter(|voter| !candidates.contains(voter));
    let count = match candidates.len() {
        0 => return current.clone(),
        5.. => 5,
        3.. => 3,
        // Two of three is a quorum, and the third may return.
        2 if current.len() >= 3 => 3,
        _ => 1,
    };
    candidates
        .iter()
        .chain(absent)
        .take(count)
        .copied()
        .collect()
}

impl Leader {
    pub(super) async fn announce(self: &Arc<Self>, control: &Arc<Control>) {
        let mut changes = control.membership.changes();
        let mut tasks = BTreeMap::new();
        loop {
            let others = control.members();
            let nodes: BTreeSet<_> = others
                .iter()
                .filter(|member| member.voter_id().is_some())
                .map(|member| member.node)
                .chain([control.membership.local_node()])
                .collect();
            tasks.retain(|node, _| nodes.contains(node));
            self.voters
                .eligible
                .lock()
                .retain(|node, _| nodes.contains(node));
            self.voters
                .retiring
                .lock()
                .retain(|node, _| nodes.contains(node));
            for node in nodes {
                tasks.entry(node).or_insert_with(|| {
                    TaskHandle::new(&task::spawn(
                        Arc::clone(self).announce_to(Arc::clone(control), node),
                    ))
                });
            }
            self.voters.changed.notify_one();
            if changes.changed().await.is_err() {
                return;
            }
        }
    }

    async fn announce_to(self: Arc<Self>, control: Arc<Control>, node: NodeId) {
        let log = self.replica.log;
        let term = Term {
            log,
            number: self.term,
            leader: control.disk.id,
        };
        let mut delays = ANNOUNCE_BACKOFF.delays();
        let mut replaces = None;
        loop {
            // A voter that refuses requests may have lost its disk, and should then be replaced.
            let refused = self.replica.responses.refused.notified();
            let mut delay = delays.advance();
            if let Some(report) = control
                .call(
                    node.addr,
                    Status {
                        leader: Some(term),
                        replaces: replaces.take(),
                    },
                )
                .await
            {
                match report.log {
                    Some(other) if other.recoveries > log.recoveries => {
                        return control.learn(other).await;
                    }
                    Some(other) if other != log => {
                        replaces = self.import(&control, node, other).await
                    }
                    _ => {}
                }
                let is_eligible = report.is_eligible && report.log == Some(log);
                if self.voters.eligible.lock().insert(node, is_eligible) != Some(is_eligible) {
                    self.voters.changed.notify_one();
                }
                if is_eligible {
                    delay = RECHECK_INTERVAL;
                }
            }
            time::within(delay, refused).await;
        }
    }

    pub(super) async fn manage_voters(&self, control: &Control) {
        loop {
            let retiring: Vec<_> = self.voters.retiring.lock().keys().copied().collect();
            if time::within(limits::LEASE_TTL, self.reconfigure(control, &retiring))
                .await
                .flatten()
                .is_none()
            {
                time::sleep(RETRY).await;
                continue;
            }
            for node in retiring {
                if let Some(done) = self
                    .voters
                    .retiring
                    .lock()
                    .get_mut(&node)
                    .and_then(Option::take)
                {
                    let _ = done.send(());
                }
            }
            self.voters.changed.notified().await;
        }
    }

    fn candidates(
        &self,
        control: &Control,
        current: &BTreeSet<VoterId>,
        retiring: &[NodeId],
    ) -> Vec<VoterId> {
        let members = control.members();
        let eligible = self.voters.eligible.lock();
        let mut ranked: Vec<_> = members
            .iter()
            // A withdrawn node must not lead, since some member cannot reach it.
            .filter(|member| !retiring.contains(&member.node) && !member.exclusion.is_withdrawn)
            .filter_map(|member| {
                let id = member.voter_id()?;
                let is_voter = current.contains(&id);
                let answer = eligible.get(&member.node).copied();
                // A voter keeps its place while it is suspected or has not answered yet.
                let qualifies = if is_voter {
                    answer != Some(false)
                } else {
                    answer == Some(true) && member.status == MemberStatus::Up
                };
                qualifies.then_some((
                    member.has_disk(),
                    is_voter,
                    id == control.disk.id,
                    member.status == MemberStatus::Up,
                    id,
                ))
            })
            .collect();
        ranked.sort_by_key(|rank| Reverse(*rank));
        ranked.into_iter().map(|(.., id)| id).collect()
    }

    /// Returns `Some` once the voters match the plan and this node may continue to lead.
    async fn reconfigure(&self, control: &Control, retiring: &[NodeId]) -> Option<()> {
        let raft = &self.replica.raft;
        let me = control.disk.id;
        // A new leader, or one that is handing over, would reject a change and log that as an error.
        raft.ensure_linearizable(ReadPolicy::ReadIndex).await.ok()?;
        let metrics = raft.metrics().borrow_watched().clone();
        let config = metrics.membership_config.membership();
        (metrics.membership_config == metrics.committed_membership_config).then_some(())?;
        let current: BTreeSet<_> = config.voter_ids().collect();
        let candidates = self.candidates(control, &current, retiring);
        let mut wanted = plan(&current, &candidates);
        // A leader that removed itself would leave the log without one until the next election.
        let must_hand_over = wanted.insert(me) || !candidates.contains(&me);
        for id in wanted.difference(&current) {
            self.catch_up(*id).await?;
        }
        if config.get_joint_config()[..] != [wanted.clone()] {
            tracing::info!(voters = wanted.len(), "changing the control log's voters");
            raft.change_membership(wanted.clone(), false).await.ok()?;
        }
        let unused: BTreeSet<_> = config
            .non_write_voter_ids()
            .filter(|id| !wanted.contains(id))
            .collect();
        if !unused.is_empty() {
            raft.change_membership(ChangeMembers::RemoveNodes(unused), false)
                .await
                .ok()?;
        }
        if must_hand_over && let Some(successor) = self.successor(control, &candidates, &wanted) {
            raft.trigger().transfer_leader(successor).await.ok()?;
            return None;
        }
        Some(())
    }

    /// Replicates the log to a future voter. Commits could stall if it counted toward a majority first.
    async fn catch_up(&self, id: VoterId) -> Option<()> {
        let raft = &self.replica.raft;
        let added = raft
            .add_learner(id, EmptyNode::new(), false)
            .await
            .ok()?
            .log_id;
        let has_caught_up = |metrics: &openraft::RaftMetrics<_>| {
            metrics
                .replication
                .as_ref()
                .and_then(|matched| *matched.get(&id)?)
                >= Some(added)
        };
        raft.wait(None)
            .metrics(has_caught_up, "a new voter catches up")
            .await
            .ok()?;
        Some(())
    }

    /// Chooses the next leader, preferring a voter that responds. A withdrawn leader cannot reach some
    /// member, and a transfer to that one would be lost.
    fn successor(
        &self,
        control: &Control,
        candidates: &[VoterId],
        voters: &BTreeSet<VoterId>,
    ) -> Option<VoterId> {
        let responds = |id: &&VoterId| {
            let node = control.member(**id);
            node.is_some_and(|node| !self.replica.responses.is_missing(node))
        };
        let mut preferred = candidates.iter().filter(|id| voters.contains(id));
        preferred.find(responds).or(candidates.first()).copied()
    }
}
