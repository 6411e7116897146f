//! Creates the log on first use.
//!
//! Raft needs one initial voter. Each member nominates at most one node, and only if it has never
//! heard of a log. The node that a majority of the cluster's known size nominates is that voter.

use std::cmp::Reverse;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures_core::future::BoxFuture;
use serde::{Deserialize, Serialize};

use super::state::{Catalog, Command};
use super::{Announcement, Control, KNOWN, Known, LeaderChanged, LogId, Served, Term};
use crate::actor::grant::Epoch;
use crate::base::join::join_all;
use crate::base::time;
use crate::cluster::disk::{Change, DiskError, VoterId};
use crate::dispatch::task;
use crate::remote::{NodeId, Request};

/// The nominee of a member that cannot store a nomination. No candidate counts it as its own.
const ABSTENTION: VoterId = VoterId(0);

/// Asks what a member knows. A leader also announces itself this way.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Status {
    pub(super) leader: Option<Term>,
    /// A second log that the leader has imported.
    pub(super) replaces: Option<LogId>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Report {
    pub(super) log: Option<LogId>,
    nominee: Option<VoterId>,
    pub(super) is_eligible: bool,
}

impl Request for Status {
    const NAME: &'static str = "akt.control.status";
    type Response = Report;
}

impl Served for Status {
    fn serve(self, control: Arc<Control>, from: NodeId) -> BoxFuture<'static, Report> {
        Box::pin(async move {
            let mut local = control.local.lock().await;
            if let Some(term) = self.leader {
                if local.known.log == self.replaces {
                    local.known.log = None;
                }
                control.adopt(&mut local, term.log).await;
                let leader = Some(Announcement {
                    term,
                    addr: from.addr,
                });
                if local.known.log == Some(term.log) && leader > *control.announced.borrow() {
                    control.announced.send_replace(leader);
                    let previous = local.leader.replace(from);
                    if previous != Some(from) {
                        control.system.events().publish(LeaderChanged {
                            leader: from,
                            previous,
                        });
                    }
                }
            }
            Report {
                log: local.known.log,
                nominee: local.known.nominee,
                is_eligible: control.can_vote(),
            }
        })
    }
}

#[derive(Serialize, Deserialize)]
pub(super) struct Nominate {
    voter: VoterId,
}

impl Request for Nominate {
    const NAME: &'static str = "akt.control.nominate";
    /// The node that the member has nominated.
    type Response = Option<VoterId>;
}

impl Served for Nominate {
    fn serve(self, control: Arc<Control>, _: NodeId) -> BoxFuture<'static, Option<VoterId>> {
        Box::pin(async move {
            let mut local = control.local.lock().await;
            if local.known.log.is_none() && local.known.nominee.is_none() {
                let known = Known {
                    nominee: Some(self.voter),
                    ..Known::default()
                };
                // A nomination that a restart could forget might be given twice.
                if control
                    .disk
                    .write(vec![Change::put(KNOWN, &known)])
                    .await
                    .is_err()
                {
                    return Some(ABSTENTION);
                }
                local.known = known;
            }
            local.known.nominee
        })
    }
}

/// Asks a member to seek nominations.
#[derive(Serialize, Deserialize)]
pub(super) struct Found {}

impl Request for Found {
    const NAME: &'static str = "akt.control.found";
    type Response = ();
}

impl Served for Found {
    fn serve(self, control: Arc<Control>, _: NodeId) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let mut nominations = 0;
            // All candidates ask in the same order, so the loser stops before it splits the vote.
            for node in control.oldest_first() {
                // Nominations are final, so they must not go to a node that cannot store the log.
                if control.disk.failure().is_some() {
                    return;
                }
                match control
                    .call(
                        node.addr,
                        Nominate {
                            voter: control.disk.id,
                        },
                    )
                    .await
                {
                    Some(Some(nominee)) if nominee == control.disk.id => nominations += 1,
                    Some(Some(rival)) if nominations == 0 && control.member(rival).is_some() => {
                        return;
                    }
                    // The member knows a log.
                    Some(None) => return,
                    _ => {}
                }
                if nominations >= control.majority() {
                    if let Err(error) = control.found(0, Epoch::default(), Catalog::default()).await
                    {
                        tracing::error!(%error, "failed to found the control log");
                    }
                    return;
                }
            }
        })
    }
}

impl Control {
    fn majority(&self) -> usize {
        self.membership.size.load(Ordering::Relaxed) / 2 + 1
    }

    pub(super) fn oldest_first(&self) -> Vec<NodeId> {
        let mut nodes: Vec<_> = self
            .members()
            .iter()
            .filter(|member| member.voter_id().is_some())
            .map(|member| member.node)
            .collect();
        nodes.sort_by_key(|node| node.incarnation);
        nodes
    }

    /// Returns `true` if this node or a member that responds knows a log. This needs no quorum, and founds no log.
    pub(crate) async fn has_log(self: &Arc<Self>) -> bool {
        if self.local.lock().await.known.log.is_some() {
            return true;
        }

        // Each member is asked once, since the leader of a later log announces itself to this node too.
        let me = self.membership.local_node();
        let mut nodes = self.oldest_first();
        {
            let mut without_log = self.without_log.lock();
            if without_log.len() >= nodes.len() {
                without_log.retain(|node| nodes.contains(node));
            }
            nodes.retain(|node| *node != me && !without_log.contains(node));
        }
        let requests = nodes
            .iter()
            .map(|node| self.call(node.addr, Status::default()));
        let reports = join_all(requests).await;

        let mut has_log = false;
        for (node, report) in nodes.into_iter().zip(reports) {
            match report.map(|report| report.log) {
                Some(Some(_)) => has_log = true,
                Some(None) => {
                    self.without_log.lock().insert(node);
                }
                None => {}
            }
        }
        has_log
    }

    pub(super) async fn request_founding(self: &Arc<Self>) {
        if self.local.lock().await.known.log.is_some() {
            return;
        }
        let nodes = self.oldest_first();
        let reports = join_all(
            nodes
                .iter()
                .map(|node| self.call(node.addr, Status::default())),
        )
        .await;
        let reports: Vec<_> = nodes
            .into_iter()
            .zip(reports)
            .filter_map(|(node, report)| Some((node, report?)))
            .collect();
        if let Some(log) = reports.iter().filter_map(|(_, report)| report.log).max() {
            return self.learn(log).await;
        }
        let nominee = reports
            .iter()
            .find_map(|(_, report)| self.member(report.nominee?));
        let oldest = reports
            .iter()
            .find(|(_, report)| report.is_eligible)
            .map(|(node, _)| *node);
        if let Some(founder) = nominee
            .or(oldest)
            .filter(|_| reports.len() >= self.majority())
        {
            self.call(founder.addr, Found {}).await;
        }
    }

    /// Adopts a log that another member knows. This can stop the calling task, so it runs in its own.
    pub(super) async fn learn(self: &Arc<Self>, log: LogId) {
        let control = Arc::clone(self);
        let _ = task::spawn(async move {
            control.adopt(&mut *control.local.lock().await, log).await;
        })
        .await;
    }

    pub(super) async fn found(
        self: &Arc<Self>,
        recoveries: u64,
        min_epoch: Epoch,
        catalog: Catalog,
    ) -> Result<(), DiskError> {
        let mut local = self.local.lock().await;
        if !local.accepts(recoveries) {
            return Ok(());
        }
        let now = time::unix_micros();
        let log = LogId {
            recoveries,
            founded: Reverse(now),
            founder: self.disk.id,
        };
        let known = Known {
            log: Some(log),
            nominee: None,
            init: Some(Command::Init {
                base: Epoch(now).max(min_epoch),
                catalog,
            }),
        };
        tracing::info!(recoveries, "founding the control log");
        self.discard_log(&mut local).await;
        self.save_new_log(&known).await?;
        local.known = known;
        self.start_replica(&mut local, log)
            .await
            .inspect_err(|error| self.disk.fail(error))
    }
}
