//! The control log: a small Raft group that decides who owns shards, names and schedule ticks.
//!
//! ```text
//!  session ── open, renew, batch ──▶ leader ──▶ openraft ──▶ state, on up to five voters
//!     ▲                                │
//!     └───────── announcement ─────────┘ once per term to each member
//! ```
//!
//! No replica exists until a feature needs the log; see `founding`. Other members keep no copy,
//! and routing never reads it.
//!
//! # Why a shard has one owner
//!
//! 1. The [`state`] machine grants a shard or a name to one session at a time, and each grant has a
//!    higher epoch than the last.
//! 2. A grant ends when it is released, or when its session is closed. A node releases a shard only
//!    after its activations have ended or hold locks of their own ([`shards`]), and closes its session
//!    only after it has revoked the lease ([`session`]). The [`leader`] closes a session only after
//!    the lease has run out on its holder.
//! 3. An activation checks the lease that it started with before each message, reply and send
//!    ([`grant`](crate::actor::grant)). An expired lease never becomes valid again.
//!
//! This assumes that clocks drift by at most 1 % ([`lease`]), and that there is one log ([`recovery`]).
//! A node can also be paused between a check and its effect. So the recipient of a remote call
//! rejects an epoch below the highest that it has seen, and the store fences a durable grain's write.
//! A recipient in another datacenter only logs such a call.

mod durability;
mod founding;
mod ids;
mod leader;
mod lease;
mod raft;
mod recovery;
mod repair;
mod responses;
mod restored;
mod runtime;
mod schedules;
mod session;
mod shards;
pub(crate) mod state;
pub(crate) mod stats;
mod storage;
mod voters;

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_core::future::BoxFuture;
use futures_util::future::select;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use self::founding::{Found, Nominate, Status};
use self::ids::TermNumber;
use self::leader::{Answer, Leader, Query, ToLeader};
use self::raft::{Replica, ToReplica};
use self::recovery::Export;
use self::restored::{SeenProgress, SeenWrites};
use self::storage::{Applied, LogStore};
use crate::base::thread_safe::thread_safe;
use crate::base::{limits, time};
use crate::cluster::disk::{Change, Disk, DiskError, VoterId};
use crate::cluster::member::Member;
use crate::cluster::membership::Membership;
use crate::dispatch::task;
use crate::dispatch::task::TaskHandle;
use crate::remote::{NodeId, OperationError, Remote, Request};
use crate::system::{ActorSystem, Phase};

pub(crate) use self::ids::Shard;
pub(crate) use self::lease::LeaseLength;
pub use self::recovery::RecoveryError;
pub(crate) use self::session::{Session, Sessions};
pub(crate) use self::shards::ShardLock;

/// The timeout of one request to another node.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
const RETRY: Duration = Duration::from_millis(100);
const KNOWN: &str = "control";

/// The control log has no reachable leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("no quorum: a majority of the cluster's voters is unreachable")]
#[non_exhaustive]
pub struct NoQuorum;

impl From<NoQuorum> for OperationError {
    fn from(_: NoQuorum) -> Self {
        Self::NoQuorum
    }
}

/// The voters of the control log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Quorum {
    /// The leader.
    pub leader: NodeId,
    /// The voters that are members and respond to the leader, including the leader.
    pub voters: Vec<NodeId>,
    /// The number of other voters: those that are down, do not respond, or have a failed disk.
    pub missing: usize,
}

/// An event on each member's [event stream](ActorSystem::events): the control log has a new leader.
///
/// It includes the first leader that a node learns of, which may be before its `start` returns. Read
/// the current one with [`Cluster::quorum`](crate::cluster::Cluster::quorum). The event can be late,
/// so it must not be used as a lock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct LeaderChanged {
    /// The new leader.
    pub leader: NodeId,
    /// The last leader that this node knew of.
    pub previous: Option<NodeId>,
}

/// Identifies a log. Of two logs with leaders, the greater remains: a recovered one, or else the older.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct LogId {
    recoveries: u64,
    founded: Reverse<u64>,
    founder: VoterId,
}

/// What every member stores about the log.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct Known {
    log: Option<LogId>,
    /// The only node that this one has allowed to found the log.
    nominee: Option<VoterId>,
    /// The log's first command, on its founder.
    init: Option<state::Command>,
}

#[derive(Default)]
struct Local {
    known: Known,
    /// `known` has a log that was adopted while the disk had failed.
    is_unsaved: bool,
    replica: Option<Running>,
    is_open: bool,
    /// The leader in the last [`LeaderChanged`] event.
    leader: Option<NodeId>,
}

impl Local {
    /// Returns `true` if a log with this many recoveries takes the place of the known one.
    fn accepts(&self, recoveries: u64) -> bool {
        self.is_open && self.known.log.is_none_or(|log| log.recoveries < recoveries)
    }
}

struct Running {
    replica: Arc<Replica>,
    /// Does the leader's work whenever the replica is elected.
    leader: TaskHandle,
}

/// Identifies a period of leadership. The order of the fields makes the newest the greatest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "EncodedTerm", into = "EncodedTerm")]
struct Term {
    log: LogId,
    number: TermNumber,
    leader: VoterId,
}

type EncodedTerm = (LogId, TermNumber, VoterId);

impl From<EncodedTerm> for Term {
    fn from((log, number, leader): EncodedTerm) -> Self {
        Self {
            log,
            number,
            leader,
        }
    }
}

impl From<Term> for EncodedTerm {
    fn from(term: Term) -> Self {
        (term.log, term.number, term.leader)
    }
}

/// A leader that has announced itself.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Announcement {
    term: Term,
    addr: SocketAddr,
}

/// A request that a node can also make to itself.
trait Served: Request {
    fn serve(self, control: Arc<Control>, from: NodeId) -> BoxFuture<'static, Self::Response>;
}

pub(crate) struct Control {
    system: ActorSystem,
    remote: Option<Remote>,
    membership: Arc<Membership>,
    disk: Disk,
    lease: LeaseLength,
    local: tokio::sync::Mutex<Local>,
    /// The newest leader that has announced itself.
    announced: watch::Sender<Option<Announcement>>,
    leading: watch::Sender<Option<Arc<Leader>>>,
    /// This node runs a grain service, which has duties on the leader, and is not leaving.
    is_eligible: AtomicBool,
    seen_progress: SeenProgress,
    /// The members that have reported that they know no log.
    without_log: parking_lot::Mutex<BTreeSet<NodeId>>,
}

thread_safe! {
    Control {
        system, remote, membership, disk, lease, local, announced, leading, is_eligible,
        seen_progress, without_log,
    }
}

impl Control {
    pub(super) fn new(
        system: &ActorSystem,
        remote: Option<&Remote>,
        membership: &Arc<Membership>,
        disk: Disk,
        lease: LeaseLength,
    ) -> Arc<Self> {
        let remembering = (disk.is_durable() && remote.is_some())
            .then(|| TaskHandle::new(&task::spawn(disk.clone().remember(Arc::clone(membership)))));
        let local = Local {
            is_open: !disk.is_durable(),
            ..Local::default()
        };
        let control = Arc::new(Self {
            system: system.clone(),
            remote: remote.cloned(),
            membership: Arc::clone(membership),
            disk,
            lease,
            local: local.into(),
            announced: watch::Sender::default(),
            leading: watch::Sender::default(),
            is_eligible: AtomicBool::new(false),
            seen_progress: SeenProgress::default(),
            without_log: parking_lot::Mutex::default(),
        });
        system.expose(&control, Self::stats);
        let repairing = control.disk.is_durable().then(|| {
            let repair = repair::run(Arc::downgrade(&control), control.disk.clone());
            TaskHandle::new(&task::spawn(repair))
        });
        let closing = Arc::downgrade(&control);
        drop(
            system.on_shutdown_of_part(Phase::CLOSE, "control log", || async move {
                drop(remembering);
                if let Some(control) = closing.upgrade() {
                    let mut local = control.local.lock().await;
                    local.is_open = false;
                    // Under the lock, so that it cannot be in the middle of reopening the file.
                    drop(repairing);
                    control.stop_replica(&mut local).await;
                    control.disk.close().await;
                }
            }),
        );
        control
    }

    /// Loads the stored state, and starts to serve other nodes.
    pub(super) async fn restore(self: &Arc<Self>) -> Result<(), DiskError> {
        self.refuse_restored_disk().await?;
        let mut local = self.local.lock().await;
        local.known = self.disk.get(KNOWN)?.unwrap_or_default();
        local.is_open = true;
        self.resume_replica(&mut local).await?;
        self.serve::<Status>();
        self.serve::<Nominate>();
        self.serve::<Found>();
        self.serve::<Export>();
        self.serve::<ToReplica>();
        self.serve::<ToLeader>();
        self.serve::<SeenWrites>();
        Ok(())
    }

    fn serve<R: Served>(self: &Arc<Self>) {
        if let Some(remote) = &self.remote {
            let control = Arc::clone(self);
            remote.handle(move |from, request: R| request.serve(Arc::clone(&control), from));
        }
    }

    async fn call<R: Served>(self: &Arc<Self>, to: SocketAddr, request: R) -> Option<R::Response> {
        let me = self.membership.local_node();
        // Like a remote request, a local one runs to its end even if the caller stops waiting.
        if to == me.addr {
            return time::within(
                REQUEST_TIMEOUT,
                task::spawn_on(self.system.runtime(), request.serve(Arc::clone(self), me)),
            )
            .await?
            .ok();
        }
        time::within(REQUEST_TIMEOUT, self.remote.as_ref()?.request(to, &request))
            .await?
            .ok()
    }

    pub(crate) fn set_eligible(&self) {
        self.is_eligible.store(true, Ordering::Relaxed);
    }

    /// Returns `true` if this node may become a voter, or remain one.
    fn can_vote(&self) -> bool {
        self.is_eligible.load(Ordering::Relaxed) && self.disk.failure().is_none()
    }

    fn members(&self) -> Arc<[Member]> {
        Arc::clone(&self.membership.snapshot().members)
    }

    fn member(&self, voter: VoterId) -> Option<NodeId> {
        self.members()
            .iter()
            .filter(|member| member.voter_id() == Some(voter))
            .map(|member| member.node)
            .max_by_key(|node| node.incarnation)
    }

    /// Returns this node's replica of `log`, which starts when a leader first replicates to it.
    async fn replica(self: &Arc<Self>, log: LogId) -> Option<Arc<Replica>> {
        let mut local = self.local.lock().await;
        if !local.is_open || local.known.log != Some(log) || self.disk.failure().is_some() {
            return None;
        }
        if local.replica.is_none() {
            self.start_replica(&mut local, log)
                .await
                .inspect_err(|error| self.disk.fail(error))
                .ok()?;
        }
        local
            .replica
            .as_ref()
            .map(|running| Arc::clone(&running.replica))
    }

    /// Starts the replica that the disk holds, if there is one.
    async fn resume_replica(self: &Arc<Self>, local: &mut Local) -> Result<(), DiskError> {
        if local.replica.is_none()
            && let Some(log) = local.known.log
            && (local.known.init.is_some() || !LogStore::load(&self.disk)?.is_empty())
        {
            self.start_replica(local, log).await?;
        }
        Ok(())
    }

    async fn start_replica(
        self: &Arc<Self>,
        local: &mut Local,
        log: LogId,
    ) -> Result<(), DiskError> {
        let replica = Arc::new(Replica::start(self, log, LogStore::load(&self.disk)?).await?);
        let running = task::spawn_on(
            self.system.runtime(),
            leader::run(
                Arc::clone(self),
                Arc::clone(&replica),
                local.known.init.clone(),
            ),
        );
        local.replica = Some(Running {
            replica,
            leader: TaskHandle::new(&running),
        });
        Ok(())
    }

    async fn stop_replica(&self, local: &mut Local) {
        if let Some(Running { replica, leader }) = local.replica.take() {
            drop(leader);
            replica.stop().await;
            self.leading.send_replace(None);
        }
    }

    /// Switches to `log` if there is none yet, or if it is a recovery of the known one.
    async fn adopt(&self, local: &mut Local, log: LogId) {
        if !local.accepts(log.recoveries) {
            return;
        }
        self.discard_log(local).await;
        let known = Known {
            log: Some(log),
            ..Known::default()
        };
        // A node can hold a lease without its disk. It runs no replica until `repair` has saved
        // this, so a crash before then only returns it to a state in which it missed the news.
        local.is_unsaved = self.save_new_log(&known).await.is_err();
        local.known = known;
    }

    async fn discard_log(&self, local: &mut Local) {
        if local.known.log.is_some() {
            tracing::warn!("the control log was replaced; discarding the previous one");
        }
        self.stop_replica(local).await;
        self.announced.send_replace(None);
    }

    /// Stores `known`, and in the same transaction deletes the replica of any previous log.
    async fn save_new_log(&self, known: &Known) -> Result<(), DiskError> {
        let mut changes = storage::erase();
        changes.push(Change::put(KNOWN, known));
        self.disk.write(changes).await
    }

    /// Returns the log that has a leader, founding it if there is none.
    async fn log(self: &Arc<Self>) -> LogId {
        let mut announced = self.announced.subscribe();
        loop {
            if let Some(leader) = *announced.borrow_and_update() {
                return leader.term.log;
            }
            self.request_founding().await;
            time::within(RETRY * 2, announced.changed()).await;
        }
    }

    /// Makes one attempt, and pauses after a failure unless the leader changes.
    async fn try_ask(self: &Arc<Self>, log: LogId, query: Query) -> Option<Answer> {
        let mut announced = self.announced.subscribe();
        let leader = *announced.borrow_and_update();
        let attempt = async {
            if let Some(Announcement { addr, .. }) = leader
                && let Some(Some(answer)) = self.call(addr, ToLeader { log, query }).await
            {
                return Some(answer);
            }
            time::sleep(RETRY).await;
            None
        };
        tokio::select! {
            biased;
            answer = attempt => answer,
            _ = announced.changed() => None,
        }
    }

    // An `async fn` would be compiled again in every crate that awaits it.
    #[inline(never)]
    fn ask(self: &Arc<Self>, query: Query) -> BoxFuture<'_, Result<Answer, NoQuorum>> {
        Box::pin(async move {
            let asking = async {
                loop {
                    if let Some(answer) = self.try_ask(self.log().await, query.clone()).await {
                        return answer;
                    }
                }
            };
            time::within(limits::CONTROL_TIMEOUT, Box::pin(asking))
                .await
                .ok_or(NoQuorum)
        })
    }

    /// Returns `None` if the name is not registered, and `Some(None)` while it has no host.
    pub(crate) async fn locate(
        self: &Arc<Self>,
        name: &str,
    ) -> Result<Option<Option<NodeId>>, NoQuorum> {
        Ok(match self.ask(Query::Locate(name.to_owned())).await? {
            Answer::Host(host) => Some(host),
            _ => None,
        })
    }

    pub(super) async fn quorum(self: &Arc<Self>) -> Result<Option<Quorum>, NoQuorum> {
        if self.local.lock().await.known.log.is_none() {
            return Ok(None);
        }
        match self.ask(Query::Quorum).await? {
            Answer::Quorum(quorum) => Ok(Some(quorum)),
            _ => Err(NoQuorum),
        }
    }

    /// Hands this node's vote and leadership to others before it leaves.
    // An `async fn` would be compiled again in every crate that awaits it.
    #[inline(never)]
    pub(super) fn retire(self: &Arc<Self>) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.is_eligible.store(false, Ordering::Relaxed);
            if self.local.lock().await.known.log.is_none() {
                return;
            }
            let retired = async {
                while self.members().len() > 1
                    && !matches!(
                        self.try_ask(self.log().await, Query::Retire).await,
                        Some(Answer::Done)
                    )
                {}
            };
            if time::within(limits::LEASE_TTL, Box::pin(retired))
                .await
                .is_none()
            {
                tracing::warn!("leaving without a response from the control log's leader");
            }
        })
    }

    /// Runs `duties` with the applied state whenever this node is the leader.
    pub(crate) async fn while_leading<F: Future<Output = ()>>(
        &self,
        duties: impl Fn(watch::Receiver<Applied>) -> F,
    ) {
        let mut leading = self.leading.subscribe();
        loop {
            let applied = leading
                .borrow_and_update()
                .as_ref()
                .map(|leader| leader.replica.machine.applied.subscribe());
            let working = async {
                if let Some(applied) = applied {
                    duties(applied).await;
                }
                std::future::pending::<()>().await
            };
            select(pin!(leading.changed()), pin!(working)).await;
        }
    }
}

#[cfg(test)]
mod tests;
