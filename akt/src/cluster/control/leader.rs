//! The leader's side of leases and queries.
//!
//! Renewals are not logged. A session is closed only after its holder has stopped relying on it:
//!
//! 1. The holder counts its lease from when it sent a renewal, and the leader from when it received
//!    it, which is later. The leader uses the holder's [length](super::lease), plus a margin for drift.
//! 2. The leader acknowledges a renewal only after a majority has confirmed, since it arrived, that
//!    it still leads. So every acknowledged renewal was sent before the next leader was elected.
//! 3. That leader counts from when it first sees the session in its own term, which is later still.
//! 4. An expiry takes effect only in the term that decided it, in which it is never reversed.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_core::future::BoxFuture;
use futures_util::future::select;
use openraft::async_runtime::WatchReceiver;
use openraft::raft::linearizable_read::LinearizerOption;
use openraft::{ReadPolicy, ServerState};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::ids::{SessionId, TermNumber};
use super::raft::Replica;
use super::schedules::Targets;
use super::state::{Command, Job, Outcome};
use super::voters::Voters;
use super::{Control, LogId, Quorum, RETRY, Served};
use crate::base::{limits, time};
use crate::cluster::disk::DiskError;
use crate::remote::{NodeId, Request};

/// How often the leader looks for expired sessions, scaled with the shortest lease.
const EXPIRY_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Clone, Serialize, Deserialize)]
pub(super) enum Query {
    /// On its first attempt, a batch that can only fail is answered without being logged.
    Write {
        command: Command,
        is_retry: bool,
    },
    Renew(SessionId),
    Locate(String),
    Quorum,
    Retire,
    Targets {
        method: u32,
        known: Option<u64>,
    },
    /// Asks for the schedule with this name.
    Job(String),
}

#[derive(Serialize, Deserialize)]
pub(super) enum Answer {
    Written(Vec<Outcome>),
    Done,
    NotFound,
    Host(Option<NodeId>),
    Quorum(Quorum),
    Targets(Targets),
    Job(Option<Job>),
}

#[derive(Serialize, Deserialize)]
pub(super) struct ToLeader {
    pub(super) log: LogId,
    pub(super) query: Query,
}

impl Request for ToLeader {
    const NAME: &'static str = "akt.control.leader";
    type Response = Option<Answer>;
}

impl Served for ToLeader {
    fn serve(self, control: Arc<Control>, from: NodeId) -> BoxFuture<'static, Option<Answer>> {
        Box::pin(async move {
            let leader = control
                .leading
                .borrow()
                .clone()
                .filter(|leader| leader.replica.log == self.log)?;
            time::within(limits::LEASE_TTL, leader.answer(&control, from, self.query)).await?
        })
    }
}

/// One term of leadership.
pub(super) struct Leader {
    pub(super) replica: Arc<Replica>,
    pub(super) term: TermNumber,
    pub(super) voters: Voters,
    leases: Mutex<BTreeMap<SessionId, LeaseState>>,
}

/// What a leader knows about a session's lease.
#[derive(Clone, Copy, PartialEq)]
enum LeaseState {
    /// When the last renewal arrived, or the session was first seen in this term.
    Renewed(Instant),
    /// Final, because the command that closes the session may already be in the log.
    Expired,
}

/// Does the leader's work whenever the replica is elected.
pub(super) fn run(
    control: Arc<Control>,
    replica: Arc<Replica>,
    init: Option<Command>,
) -> BoxFuture<'static, ()> {
    let log_filter = replica.log_filter.clone();
    Box::pin(log_filter.apply(async move {
        if init.is_some()
            && replica.raft.is_initialized().await == Ok(false)
            && let Err(error) = replica
                .raft
                .initialize(std::collections::BTreeSet::from([control.disk.id]))
                .await
        {
            tracing::error!(%error, "failed to initialize the control log");
        }
        let mut metrics = replica.raft.server_metrics();
        let own_term = || {
            let metrics = replica.raft.server_metrics();
            let now = metrics.borrow_watched();
            (now.state == ServerState::Leader).then_some(TermNumber(now.vote.leader_id.term))
        };
        loop {
            let term = own_term();
            let ended = async {
                while metrics.changed().await.is_ok() {
                    if own_term() != term {
                        return true;
                    }
                }
                false
            };
            let leading = async {
                match term {
                    Some(term) => lead(&control, &replica, term, init.clone()).await,
                    None => replica.replace_crashed_leaders(&control).await,
                }
                std::future::pending().await
            };
            let is_running = select(pin!(ended), Box::pin(leading))
                .await
                .factor_first()
                .0;
            control.leading.send_replace(None);
            if !is_running {
                // Only a replica on a disk can be restarted: any other would forget its votes.
                if control.disk.is_durable() {
                    let reason = "the control log's replica has stopped".to_owned();
                    control.disk.fail(&DiskError(reason));
                } else {
                    control.is_eligible.store(false, Ordering::Relaxed);
                }
                return;
            }
        }
    }))
}

async fn lead(
    control: &Arc<Control>,
    replica: &Arc<Replica>,
    term: TermNumber,
    init: Option<Command>,
) {
    // No other voter is added before this, so only the founder can find the log uninitialized.
    while let Some(init) = init
        .clone()
        .filter(|_| replica.machine.applied.borrow().state.base.is_none())
    {
        if replica.raft.client_write(init).await.is_err() {
            time::sleep(RETRY).await;
        }
    }
    tracing::info!(term = term.0, "leading the control log");
    let leader = Arc::new(Leader {
        replica: Arc::clone(replica),
        term,
        voters: Voters::default(),
        leases: Mutex::default(),
    });
    control.leading.send_replace(Some(Arc::clone(&leader)));
    tokio::join!(
        leader.expire_sessions(),
        leader.announce(control),
        leader.manage_voters(control),
        leader.check_durability(control)
    );
}

impl Leader {
    async fn answer(&self, control: &Control, from: NodeId, query: Query) -> Option<Answer> {
        let answer = pin!(self.run_query(control, from, query));
        self.replica.until_stopped(answer).await
    }

    async fn run_query(&self, control: &Control, from: NodeId, query: Query) -> Option<Answer> {
        let Replica { raft, machine, .. } = &*self.replica;
        let confirm = || async { raft.ensure_linearizable(ReadPolicy::ReadIndex).await.ok() };
        // This state may be stale, which is safe because it is used only to reject. Every grant goes
        // through the log. A retry may already be there, so only the log knows its outcome.
        if let Query::Write {
            command: Command::Batch { session, ops, .. },
            is_retry: false,
        } = &query
        {
            let state = &machine.applied.borrow().state;
            let rejections = ops.iter().map(|op| state.blocked(*session, op).map(Err));
            if let Some(outcomes) = rejections.collect() {
                return Some(Answer::Written(outcomes));
            }
        }
        Some(match query {
            Query::Write { command, .. } => {
                Answer::Written(raft.client_write(command).await.ok()?.data)
            }
            Query::Renew(session) => self.renew(session).await?,
            Query::Locate(name) => {
                confirm().await?;
                let state = &machine.applied.borrow().state;
                if state.catalog.names.contains_key(&name) {
                    Answer::Host(state.host(&name))
                } else {
                    Answer::NotFound
                }
            }
            Query::Quorum => {
                confirm().await?;
                Answer::Quorum(self.quorum(control))
            }
            Query::Targets { method, known } => {
                confirm().await?;
                let schedules = &machine.applied.borrow().state.catalog.schedules;
                Answer::Targets(Targets::of(schedules, method, known))
            }
            Query::Job(name) => {
                confirm().await?;
                let schedules = &machine.applied.borrow().state.catalog.schedules;
                Answer::Job(schedules.get(&name).map(|(job, _)| job.clone()))
            }
            Query::Retire => {
                self.voters.retire(from).await?;
                Answer::Done
            }
        })
    }

    pub(super) fn quorum(&self, control: &Control) -> Quorum {
        let applied = self.replica.machine.applied.borrow();
        let all = &applied.meta.last_membership;
        let voters: Vec<_> = all
            .voter_ids()
            .filter_map(|voter| control.member(voter))
            .filter(|node| !self.replica.responses.is_missing(*node))
            .collect();
        Quorum {
            leader: control.membership.local_node(),
            missing: all.voter_ids().count() - voters.len(),
            voters,
        }
    }

    /// Returns `None` if this node cannot confirm that it still leads.
    async fn renew(&self, session: SessionId) -> Option<Answer> {
        // Recorded before the wait below, so that the session cannot expire between the two.
        let is_live = {
            let mut leases = self.leases.lock();
            let is_live = leases.get(&session) != Some(&LeaseState::Expired);
            if is_live {
                leases.insert(session, LeaseState::Renewed(time::now()));
            }
            is_live
        };
        // Waits for a majority to acknowledge the next regular heartbeat, instead of sending one.
        let next_heartbeat = LinearizerOption::new(Some(Duration::ZERO), false);
        self.replica
            .raft
            .ensure_linearizable(next_heartbeat)
            .await
            .ok()?;
        // Read after the confirmation, so that it includes a close that an earlier leader committed.
        let state = &self.replica.machine.applied.borrow().state;
        Some(if is_live && state.is_renewable(session) {
            Answer::Done
        } else {
            Answer::NotFound
        })
    }

    async fn expire_sessions(&self) {
        loop {
            for session in self.mark_expired() {
                // The term keeps a later leader, which may have renewed the lease, from applying this.
                let close = Command::Close {
                    session,
                    term: Some(self.term),
                };
                // A failure is retried in the next round.
                let _ = self.replica.raft.client_write(close).await;
            }
            let shortest = self.replica.machine.applied.borrow().state.shortest_lease();
            time::sleep(shortest.scale(EXPIRY_INTERVAL)).await;
        }
    }

    /// Returns the open sessions whose leases have expired.
    fn mark_expired(&self) -> Vec<SessionId> {
        let applied = self.replica.machine.applied.borrow();
        let sessions = &applied.state.sessions;
        let mut leases = self.leases.lock();
        // Forgetting a renewal is safe: a session that appears later is counted from then.
        leases.retain(|session, _| sessions.contains_key(session));
        let mut expired = Vec::new();
        for (session, record) in sessions {
            let lease = leases
                .entry(*session)
                .or_insert(LeaseState::Renewed(time::now()));
            match lease {
                LeaseState::Renewed(at) if at.elapsed() <= record.lease.with_drift_margin() => {}
                _ => {
                    *lease = LeaseState::Expired;
                    expired.push(*session);
                }
            }
        }
        expired
    }
}
