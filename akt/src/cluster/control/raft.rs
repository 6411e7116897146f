//! A replica of the control log, and openraft's messages over akt's connections.

use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use futures_core::future::BoxFuture;
use futures_util::FutureExt;
use openraft::alias::{SnapshotMetaOf, SnapshotOf, VoteOf};
use openraft::async_runtime::WatchReceiver;
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{Backoff, RPCOption};
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, StreamAppendResult,
    TransferLeaderRequest, TransferLeaderResponse, VoteRequest, VoteResponse,
};
use openraft::{
    AnyError, Config, EmptyNode, Raft, RaftNetworkFactory, RaftNetworkV2, Snapshot, SnapshotPolicy,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::responses::Responses;
use super::restored::Progress;
use super::runtime::{LogFilter, Runtime};
use super::state::{Command, Outcome};
use super::storage::{LogStore, Machine};
use super::{Control, LogId, Served};
use crate::base::thread_safe::thread_safe;
use crate::base::time;
use crate::cluster::disk::{DiskError, VoterId};
use crate::remote::{NodeId, Request, cbor};

openraft::declare_raft_types!(pub(super) Types: D = Command, R = Vec<Outcome>, NodeId = VoterId, Node = EmptyNode, AsyncRuntime = Runtime);

// These three are scaled with the node's lease. They affect only how soon a leader is replaced,
// because no read relies on a leader lease, so voters need not agree on them.
const HEARTBEAT: Duration = Duration::from_millis(250);
const ELECTION_MIN: Duration = Duration::from_millis(600);
/// An election starts after this plus a random timeout, well within a lease.
const ELECTION_MAX: Duration = Duration::from_millis(900);
/// How many intervals a request without entries may take. It covers an election timeout, so any link
/// that can elect a leader is fast enough.
const HEARTBEAT_PATIENCE: u32 = 4;
const SNAPSHOT_ENTRIES: u64 = 512;

pub(super) struct Replica {
    pub(super) log: LogId,
    pub(super) raft: Raft<Types, Machine>,
    pub(super) store: LogStore,
    pub(super) machine: Machine,
    pub(super) responses: Arc<Responses>,
    pub(super) log_filter: LogFilter,
    /// Each request holds a receiver while it is handled.
    is_stopping: watch::Sender<bool>,
}

thread_safe! { Replica { log, raft, store, machine, responses, log_filter, is_stopping } }

impl Replica {
    pub(super) async fn start(
        control: &Arc<Control>,
        log: LogId,
        store: LogStore,
    ) -> Result<Self, DiskError> {
        let millis =
            |interval| u64::try_from(control.lease.scale(interval).as_millis()).unwrap_or(u64::MAX);
        let config = Config {
            heartbeat_interval: millis(HEARTBEAT),
            election_timeout_min: millis(ELECTION_MIN),
            election_timeout_max: millis(ELECTION_MAX),
            enable_pre_vote: Some(true),
            // Each term must have one leader process, which alone tracks the leases.
            enable_leader_restore: Some(false),
            install_snapshot_timeout: 30_000,
            max_payload_entries: 16,
            snapshot_policy: SnapshotPolicy::LogsSinceLast(SNAPSHOT_ENTRIES),
            max_in_snapshot_log_to_keep: 64,
            ..Config::default()
        };
        let machine = Machine::load(&control.disk)?;
        let responses = Arc::new(Responses::default());
        let network = Network {
            control: Arc::downgrade(control),
            log,
            target: VoterId::default(),
            addr: None,
            heartbeat: control.lease.scale(HEARTBEAT),
            responses: Arc::clone(&responses),
        };
        let log_filter = LogFilter::new();
        let raft = log_filter
            .apply(
                Raft::new(
                    control.disk.id,
                    Arc::new(config),
                    network,
                    store.clone(),
                    machine.clone(),
                )
                .boxed(),
            )
            .await;
        Ok(Self {
            log,
            raft: raft.map_err(|error| DiskError(error.to_string()))?,
            store,
            machine,
            responses,
            log_filter,
            is_stopping: watch::Sender::new(false),
        })
    }

    pub(super) async fn stop(&self) {
        // openraft logs an error for each call that its shutdown interrupts.
        self.is_stopping.send_replace(true);
        self.is_stopping.closed().await;
        let _ = self.log_filter.apply(self.raft.shutdown()).await;
        self.machine.close().await;
    }

    /// Runs a request that calls `raft`, and cancels it before the replica stops.
    pub(super) async fn until_stopped<T>(
        &self,
        request: Pin<&mut impl Future<Output = Option<T>>>,
    ) -> Option<T> {
        let mut is_stopping = self.is_stopping.subscribe();
        tokio::select! {
            biased;
            _ = is_stopping.wait_for(|is_stopping| *is_stopping) => None,
            response = self.log_filter.apply(request) => response,
        }
    }

    /// Starts an election as soon as the leader seems to have crashed, because its lease is counted
    /// from the next one. An election is safe at any time.
    pub(super) async fn replace_crashed_leaders(&self, control: &Control) {
        let mut suspects = control.membership.crash_suspect.subscribe();
        let me = control.disk.id;
        while suspects.changed().await.is_ok() {
            let suspect = *suspects.borrow_and_update();
            let before = self.raft.server_metrics().borrow_watched().clone();
            let leader = before.current_leader;
            if suspect.is_none() || suspect != leader.and_then(|id| control.member(id)) {
                continue;
            }
            // The voters take turns, so that they do not split the vote. The first may lack an entry.
            let voters = before.membership_config.voter_ids();
            let Some(turn) = voters
                .filter(|id| Some(*id) != leader)
                .position(|id| id == me)
            else {
                continue;
            };
            time::sleep(HEARTBEAT * u32::try_from(turn).unwrap_or(0)).await;
            // Unlike an ordinary election, a transfer does not wait for the voters' timeouts. It has
            // no effect if this voter has voted since.
            let transfer = TransferLeaderRequest::new(before.vote, me, None);
            self.until_stopped(pin!(self.handle(Rpc::Transfer(transfer))))
                .await;
        }
    }

    async fn handle(&self, rpc: Rpc) -> Option<Bytes> {
        let raft = &self.raft;
        Some(Bytes::from(match rpc {
            Rpc::Append(rpc) => {
                let result = raft.append_entries(rpc).await.ok()?;
                // This form lacks the hint of a conflict, so the leader searches for the matching entry.
                let result: StreamAppendResult<Types> = result.map_err(Into::into);
                cbor::encode(&result)
            }
            Rpc::Vote(rpc) => cbor::encode(&raft.vote(rpc).await.ok()?),
            Rpc::PreVote(rpc) => cbor::encode(&raft.pre_vote(rpc).await.ok()?),
            Rpc::Snapshot(vote, meta, snapshot) => cbor::encode(
                &raft
                    .install_full_snapshot(vote, Snapshot { meta, snapshot })
                    .await
                    .ok()?,
            ),
            Rpc::Transfer(rpc) => cbor::encode(&raft.handle_transfer_leader(rpc).await.ok()?),
        }))
    }
}

#[derive(Serialize, Deserialize)]
enum Rpc {
    Append(AppendEntriesRequest<Types>),
    Vote(VoteRequest<Types>),
    PreVote(VoteRequest<Types>),
    Snapshot(VoteOf<Types>, SnapshotMetaOf<Types>, Bytes),
    Transfer(TransferLeaderRequest<Types>),
}

#[derive(Serialize, Deserialize)]
pub(super) struct ToReplica {
    log: LogId,
    target: VoterId,
    rpc: Rpc,
    sender: Progress,
}

#[derive(Serialize, Deserialize)]
pub(super) struct FromReplica {
    /// The encoded response to the [`Rpc`], or `None` if the node runs no such replica.
    body: Option<Bytes>,
    progress: Progress,
}

impl Request for ToReplica {
    const NAME: &'static str = "akt.control.raft";
    type Response = FromReplica;

    fn key(&self) -> u64 {
        if matches!(self.rpc, Rpc::Snapshot(..)) {
            self.target.0
        } else {
            0
        }
    }
}

impl ToReplica {
    async fn handle(self, control: &Arc<Control>) -> Option<Bytes> {
        if self.target != control.disk.id {
            return None;
        }
        let replica = control.replica(self.log).await?;
        replica.until_stopped(pin!(replica.handle(self.rpc))).await
    }
}

impl Served for ToReplica {
    fn serve(self, control: Arc<Control>, _: NodeId) -> BoxFuture<'static, FromReplica> {
        Box::pin(async move {
            control.seen_progress.note(self.sender);
            let body = self.handle(&control).await;
            // Read last, so that it includes the write that `body` acknowledges.
            let progress = control.progress();
            FromReplica { body, progress }
        })
    }
}

#[derive(Clone)]
struct Network {
    control: Weak<Control>,
    log: LogId,
    target: VoterId,
    /// The last known address, since a voter can be reachable without being a member.
    addr: Option<SocketAddr>,
    heartbeat: Duration,
    responses: Arc<Responses>,
}

impl Network {
    async fn exchange(&mut self, rpc: Rpc) -> Option<Bytes> {
        let control = self.control.upgrade()?;
        let member = control.member(self.target);
        self.addr = member.map(|node| node.addr).or(self.addr);
        if let Some(node) = member {
            self.responses.note_request(node, &control.members());
        }
        let request = ToReplica {
            log: self.log,
            target: self.target,
            rpc,
            sender: control.progress(),
        };
        let remote = control.remote.as_ref()?;
        let FromReplica { body, progress } = remote.request(self.addr?, &request).await.ok()?;
        control.seen_progress.note(progress);
        match member {
            Some(node) if body.is_some() => self.responses.note_answer(node),
            Some(node) => self.responses.note_refusal(node),
            None => {}
        }
        body
    }

    /// openraft cancels no request. Without a `limit`, this waits until the connection fails.
    async fn send<T: DeserializeOwned>(
        &mut self,
        rpc: Rpc,
        limit: Option<Duration>,
    ) -> Result<T, Unreachable<Types>> {
        let exchange = self.exchange(rpc).boxed();
        let body = match limit {
            Some(limit) => time::within(limit, exchange).await.flatten(),
            None => exchange.await,
        };
        let response = body.and_then(|body| cbor::decode(&body).ok());
        response.ok_or_else(|| Unreachable::new(&AnyError::error("the voter did not respond")))
    }
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Self;

    async fn new_client(&mut self, target: VoterId, _: &EmptyNode) -> Self {
        Self {
            target,
            ..self.clone()
        }
    }
}

impl RaftNetworkV2<Types> for Network {
    type SnapshotData = Bytes;

    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Result<AppendResult<Types>, RPCError<Types>> {
        // A heartbeat waits for the previous one. Entries can take long to send and to store.
        let limit = rpc
            .entries
            .is_empty()
            .then(|| self.heartbeat * HEARTBEAT_PATIENCE);
        let result: StreamAppendResult<Types> = self.send(Rpc::Append(rpc), limit).await?;
        Ok(result.map_err(Into::into))
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<Types>,
        option: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        Ok(self.send(Rpc::Vote(rpc), Some(option.hard_ttl())).await?)
    }

    async fn pre_vote(
        &mut self,
        rpc: VoteRequest<Types>,
        option: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        Ok(self
            .send(Rpc::PreVote(rpc), Some(option.hard_ttl()))
            .await?)
    }

    async fn transfer_leader(
        &mut self,
        rpc: TransferLeaderRequest<Types>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<Types>, RPCError<Types>> {
        Ok(self
            .send(Rpc::Transfer(rpc), Some(option.hard_ttl()))
            .await?)
    }

    async fn full_snapshot(
        &mut self,
        vote: VoteOf<Types>,
        snapshot: SnapshotOf<Types, Bytes>,
        _: impl Future<Output = ReplicationClosed> + Send + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        Ok(self
            .send(Rpc::Snapshot(vote, snapshot.meta, snapshot.snapshot), None)
            .await?)
    }

    fn backoff(&self) -> Option<Backoff> {
        Some(Backoff::new(std::iter::repeat(self.heartbeat)))
    }
}
