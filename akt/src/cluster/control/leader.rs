//! The leader's side of leases and queries.
//!
//! Renewals are not logged. The leader counts a lease from when it received the renewal, or from
//! when it first saw the session in its own term, and adds a margin for clock drift. The holder
//! counts from when it sent the renewal, so it always stops first.

use std::collections::{BTreeMap, BTreeSet};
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

use super::raft::Replica;
use super::state::{Command, Outcome};
use super::voters::Voters;
use super::{Control, LogId, Quorum, RETRY, Served};
use crate::base::{limits, time};
use crate::remote::{NodeId, Request};

/// Covers clocks that run up to 1 % fast or slow.
const DRIFT_MARGIN: Duration = Duration::from_millis(110);

#[derive(Clone, Serialize, Deserialize)]
pub(super) enum Query {
    /// On its first attempt, a batch that can only fail is answered without being logged.
    Write {
        command: Command,
        is_retry: bool,
    },
    Renew(u64),
    Locate(String),
    Quorum,
    Retire,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Answer {
    Written(Vec<Outcome>),
    Done,
    NotFound,
    Host(Option<NodeId>),
    Quorum(Quorum),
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
    pub(super) term: u64,
    pub(super) voters: Voters,
    /// When each session was last renewed, or `None` once it has expired.
    renewed: Mutex<BTreeMap<u64, Option<Instant>>>,
}

/// Does the leader's work whenever the replica is elected.
pub(super) fn run(
    control: Arc<Control>,
    replica: Arc<Replica>,
    init: Option<Command>,
) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        if init.is_some()
            && replica.raft.is_initialized().await == Ok(false)
            && let Err(error) = replica
                .raft
                .initialize(BTreeSet::from([control.disk.id]))
                .await
        {
            tracing::error!(%error, "failed to initialize the control log");
        }
        let mut metrics = replica.raft.server_metrics();
        let own_term = || {
            let metrics = replica.raft.server_metrics();
            let now = metrics.borrow_watched();
            (now.state == ServerState::Leader).then_some(now.vote.leader_id.term)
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
                if let Some(term) = term {
                    lead(&control, &replica, term, init.clone()).await;
                }
                std::future::pending().await
            };
            let is_running = select(pin!(ended), Box::pin(leading))
                .await
                .factor_first()
                .0;
            control.leading.send_replace(None);
            if !is_running {
                return control.is_eligible.store(false, Ordering::Relaxed);
            }
        }
    })
}

async fn lead(control: &Arc<Control>, replica: &Arc<Replica>, term: u64, init: Option<Command>) {
    // No other voter is added before this, so only the founder can find the log uninitialized.
    while let Some(init) = init
        .clone()
        .filter(|_| replica.machine.applied.borrow().state.base.is_none())
    {
        if replica.raft.client_write(init).await.is_err() {
            time::sleep(RETRY).await;
        }
    }
    tracing::info!(term, "leading the control log");
    let leader = Arc::new(Leader {
        replica: Arc::clone(replica),
        term,
        voters: Voters::default(),
        renewed: Mutex::default(),
    });
    control.leading.send_replace(Some(Arc::clone(&leader)));
    tokio::join!(
        leader.expire_sessions(),
        leader.announce(control),
        leader.manage_voters(control)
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
            Query::Renew(session) => {
                let is_live = self
                    .renewed
                    .lock()
                    .entry(session)
                    .or_insert(Some(time::now()))
                    .as_mut()
                    .map(|renewed| *renewed = time::now())
                    .is_some();
                // Like `confirm`, but waits for the next regular heartbeat instead of sending one.
                let next_heartbeat = LinearizerOption::new(Some(Duration::ZERO), false);
                raft.ensure_linearizable(next_heartbeat).await.ok()?;
                let state = &machine.applied.borrow().state;
                if is_live && state.is_renewable(session) {
                    Answer::Done
                } else {
                    Answer::NotFound
                }
            }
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
                let all: Vec<_> = machine
                    .applied
                    .borrow()
                    .meta
                    .last_membership
                    .voter_ids()
                    .collect();
                let voters: Vec<_> = all
                    .iter()
                    .filter_map(|voter| control.member(*voter))
                    .collect();
                Answer::Quorum(Quorum {
                    leader: control.membership.local_node(),
                    missing: all.len() - voters.len(),
                    voters,
                })
            }
            Query::Retire => {
                self.voters.retire(from).await?;
                Answer::Done
            }
        })
    }

    async fn expire_sessions(&self) {
        loop {
            let expired: Vec<_> = {
                let (applied, mut renewed) =
                    (self.replica.machine.applied.borrow(), self.renewed.lock());
                renewed.retain(|session, _| applied.state.sessions.contains_key(session));
                applied
                    .state
                    .sessions
                    .keys()
                    .copied()
                    .filter(|session| {
                        let renewed = renewed.entry(*session).or_insert(Some(time::now()));
                        renewed.take_if(|renewed| {
                            renewed.elapsed() > limits::LEASE_TTL + DRIFT_MARGIN
                        });
                        renewed.is_none()
                    })
                    .collect()
            };
            for session in expired {
                // A failure is retried in the next round.
                let _ = self
                    .replica
                    .raft
                    .client_write(Command::Close {
                        session,
                        term: Some(self.term),
                    })
                    .await;
            }
            time::sleep(RETRY * 2).await;
        }
    }
}
