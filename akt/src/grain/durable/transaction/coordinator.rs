//! What a grain's node does between the handler and the outcome: coordinate, or vote.

use std::collections::HashMap;
use std::future::ready;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::{Either, select};
use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::decision::{Voters, decide, metric_label, refused};
use super::liveness::{Liveness, is_member};
use super::proto::{
    BallotId, Change, Decision, Dependency, GrainCall, Identity, Outcome, PingRequest, RemoteVote,
    Response, Role, Vote,
};
use super::renamed::FormerHolders;
use crate::actor::call::kind::{CallKind, TransactionPart};
use crate::actor::meter::Measure;
use crate::actor::remoting::transport::OnDone;
use crate::actor::{AskFault, InboundCall, SendFault, StoreError, StoreErrorKind};
use crate::base::limits::{
    TRANSACTION_CALLS, TRANSACTION_DECISION_WAIT, TRANSACTION_LOCK_WAIT, TRANSACTION_PRELOAD_AFTER,
};
use crate::base::rng::Rng;
use crate::base::text::Sanitized;
use crate::base::time::{self, Instant};
use crate::grain::service::Service;
use crate::persistence::entity::transaction::{LocalPart, Part, Resolution, aborted, conflict};
use crate::remote::{cbor, encode_fault};
use crate::wire::MethodId;

/// The transactions that this node coordinates.
pub(in crate::grain) struct Transactions {
    service: Weak<Service>,
    /// The votes that they wait for: at most one for each active grain.
    ballots: Mutex<HashMap<BallotId, oneshot::Sender<Ballot>>>,
    liveness: Arc<Liveness>,
    former_holders: FormerHolders,
}

struct Ballot {
    vote: Vote,
    /// Set if the voter writes, and is on this node.
    local: Option<LocalPart>,
    /// Dropping it means [`Decision::Unknown`], which is always safe.
    voter: oneshot::Sender<Decision>,
}

/// Withdraws a ballot when the coordinator stops waiting for it.
struct OpenBallot<'a>(&'a Transactions, BallotId);

impl Drop for OpenBallot<'_> {
    fn drop(&mut self) {
        self.0.ballots.lock().remove(&self.1);
    }
}

fn silent() -> AskFault {
    SendFault::Unreachable("the grain's node does not respond".into()).into()
}

/// Returns a call that is made in the name of the transaction's caller.
fn on_behalf(part: &Part, mut call: InboundCall, deadline: Instant) -> InboundCall {
    call.deadline = Some(deadline);
    call.origin = part.request.origin.clone();
    if let Some(context) = &part.request.context {
        call.extras.get_or_insert_default().context = Some(context.clone());
    }
    call
}

/// Activates the grain of `call`. If that fails, so does the call.
fn preload(service: &Service, part: &Part, call: &GrainCall, deadline: Instant) {
    let load = InboundCall::new(CallKind::Preload, MethodId(call.method), Bytes::new());
    let mut load = on_behalf(part, load, deadline);
    load.sink = Some(Box::new(OnDone(|| ())));
    service.call(service.coordinator().me, call.kind, &call.key, load);
}

impl Transactions {
    pub(in crate::grain) fn start(service: &Arc<Service>) -> Arc<Self> {
        let transactions = Arc::new(Self {
            service: Arc::downgrade(service),
            ballots: Mutex::default(),
            liveness: Arc::default(),
            former_holders: FormerHolders::default(),
        });
        if let Some(remote) = service.coordinator().cluster.remote() {
            let receiving = Arc::clone(&transactions);
            remote.handle(move |_, vote: RemoteVote| {
                receiving.receive(vote.ballot, vote.into_vote(), None)
            });
            remote.handle(|_, PingRequest| ready(()));
        }
        transactions
    }

    /// Takes a grain's part to the end of its transaction.
    pub(in crate::grain) async fn run(&self, part: &mut Part) -> Resolution {
        let Some(service) = self.service.upgrade() else {
            return Resolution::Aborted(AskFault::Stopped);
        };
        let resolution = match cbor::decode(&part.request.plan) {
            Ok(Role::Coordinate {
                identity,
                others,
                dependency,
            }) => {
                self.coordinate(&service, part, identity, others, dependency)
                    .await
            }
            Ok(Role::Vote {
                coordinator,
                ballot,
            }) => self.vote(&service, part, coordinator, ballot).await,
            Err(reason) => Ok(Resolution::Aborted(AskFault::Decode(reason.into()))),
        };
        resolution.unwrap_or_else(Resolution::Failed)
    }

    async fn coordinate(
        &self,
        service: &Service,
        part: &mut Part,
        identity: Identity,
        others: Vec<GrainCall>,
        dependency: Option<Dependency>,
    ) -> Result<Resolution, StoreError> {
        let mut voters = Voters::default();
        // A client must not learn which records exist.
        if let Some(dependency) = dependency
            && !part.request.origin.is_peer()
            && dependency.store == part.store_id().await?
        {
            voters.dependency = Some(dependency.record.into());
        }
        let system = service.coordinator().cluster.system();
        // This also precedes a handler's error, which the first attempt's commit may have caused.
        if let Err(fault) = self.former_holders.check(system, part, &others).await {
            system.count(Measure::TRANSACTION, "call_failed", 1);
            return Ok(Resolution::Aborted(fault));
        }
        let began = time::now();
        let outcome = self.collect(service, part, others, &mut voters).await?;
        system.time(Measure::TRANSACTION_LOCK_WAIT, "", began);
        let mut response = Response {
            identity,
            outcome,
            key_record: None,
        };
        let resolution = decide(service, part, &mut voters, &mut response).await;
        system.count(
            Measure::TRANSACTION,
            metric_label(&response.outcome, &resolution),
            1,
        );
        resolution
    }

    /// Locks the other grains in order, and returns the outcome that the transaction can have.
    async fn collect(
        &self,
        service: &Service,
        part: &Part,
        others: Vec<GrainCall>,
        voters: &mut Voters,
    ) -> Result<Outcome, StoreError> {
        let abort_at = |position, fault: AskFault| Outcome::Aborted {
            position,
            fault: encode_fault(&fault),
        };
        voters.entities.push(part.entity().clone());
        if part.is_error() {
            let reply = part.reply.clone();
            return Ok(Outcome::HandlerError { position: 0, reply });
        }
        if others.len() >= TRANSACTION_CALLS {
            return Ok(abort_at(0, refused("the transaction has too many calls")));
        }
        let store = part.store_id().await?;
        let began = time::now();
        let deadline = time::later(began, TRANSACTION_LOCK_WAIT);
        let mut preload_at = Some(began + TRANSACTION_PRELOAD_AFTER);
        voters.replies.push(part.reply.clone());
        voters.writes.reserve_exact(others.len() + 1);
        for (position, call) in (1..).zip(&others) {
            // Inactive grains would otherwise load one by one, while the earlier ones are locked.
            if preload_at.take_if(|at| *at <= time::now()).is_some() {
                others
                    .iter()
                    .skip(position)
                    .for_each(|later| preload(service, part, later, deadline));
            }
            let ballot = pin!(self.ask_for_vote(service, part, call, deadline));
            let left = deadline.saturating_duration_since(time::now());
            let Ballot { vote, local, voter } = match time::within(left, ballot).await {
                Some(Ok(ballot)) => ballot,
                Some(Err(fault)) => return Ok(abort_at(position, fault)),
                None => return Ok(abort_at(position, AskFault::Timeout)),
            };
            voters.waiting.push(voter);
            voters.local.extend(local);
            if vote.store != store {
                return Ok(abort_at(
                    position,
                    refused("the grains use different stores"),
                ));
            }
            let reply = vote.reply;
            let (write, list) = match vote.change {
                Change::Write(write) => (write, &mut voters.writes),
                Change::Read(read) => (read, &mut voters.reads),
                Change::Declined(entity) => {
                    voters.entities.push(entity);
                    return Ok(Outcome::HandlerError { position, reply });
                }
            };
            voters.entities.push(write.entity.clone());
            list.push(write);
            voters.replies.push(reply);
        }
        let replies = std::mem::take(&mut voters.replies);
        Ok(Outcome::Committed { replies })
    }

    /// Sends a grain its call, in the name of the transaction's caller.
    async fn ask_for_vote(
        &self,
        service: &Service,
        part: &Part,
        call: &GrainCall,
        deadline: Instant,
    ) -> Result<Ballot, AskFault> {
        if service.is_in_other_datacenter(call.kind, &call.key) {
            return Err(refused("the grains are in different datacenters"));
        }
        let owner = service
            .coordinator()
            .view()
            .layout
            .owner(call.kind, &call.key)
            .map(|owner| owner.addr);
        if owner.is_some_and(|owner| self.liveness.is_silent(owner)) {
            return Err(silent());
        }
        let ballot = BallotId(Rng::fresh().next_u64());
        let (sender, received) = oneshot::channel();
        self.ballots.lock().insert(ballot, sender);
        let _open = OpenBallot(self, ballot);

        let coordinator = service.coordinator().me.addr;
        let role = Role::Vote {
            coordinator,
            ballot,
        };
        let kind = CallKind::Transaction(Box::new(TransactionPart {
            key: None,
            plan: cbor::encode(&role).into(),
        }));
        let voting = InboundCall::new(kind, MethodId(call.method), call.body.clone());
        let voting = on_behalf(part, voting, deadline);
        // The grain replies only when its part has ended, so a reply before the vote is a failure.
        let ended = pin!(service.ask_encoded(call.kind, &call.key, voting));
        let silence = pin!(self.liveness.silence(&service.coordinator().cluster, owner));
        match select(received, select(ended, silence)).await {
            Either::Left((ballot, _)) => ballot.map_err(|_| AskFault::NoReply),
            Either::Right((Either::Left((ended, _)), _)) => {
                Err(ended.err().unwrap_or(AskFault::NoReply))
            }
            Either::Right((Either::Right(_), _)) => Err(silent()),
        }
    }

    /// Passes a vote to the transaction that waits for it, and returns a future of the decision.
    fn receive(
        &self,
        ballot: BallotId,
        vote: Vote,
        local: Option<LocalPart>,
    ) -> impl Future<Output = Decision> + use<> {
        let (voter, decision) = oneshot::channel();
        let waiting = self.ballots.lock().remove(&ballot);
        let is_received =
            waiting.is_some_and(|waiting| waiting.send(Ballot { vote, local, voter }).is_ok());
        // A write that no coordinator has cannot be committed.
        let fallback = if is_received {
            Decision::Unknown
        } else {
            Decision::Aborted
        };
        decision.map(move |decision| decision.unwrap_or(fallback))
    }

    async fn vote(
        &self,
        service: &Service,
        part: &mut Part,
        coordinator: SocketAddr,
        ballot: BallotId,
    ) -> Result<Resolution, StoreError> {
        let cluster = &service.coordinator().cluster;
        let is_local = coordinator == cluster.local_node().addr;
        // A client can write any address here, and must not be sent the state.
        let remote = cluster
            .remote()
            .filter(|_| !is_local && is_member(cluster, coordinator));
        if !is_local && remote.is_none() {
            let fault = SendFault::Unreachable("the coordinator is not a member".into());
            return Ok(Resolution::Aborted(fault.into()));
        }
        let change = if part.is_error() {
            part.write_abort(None).await?;
            Change::Declined(part.entity().clone())
        } else if let Some(read) = part.as_read() {
            Change::Read(read)
        } else if is_local {
            Change::Write(part.prepare(None).await?)
        } else {
            Change::Write(part.prepare_remote().await?)
        };
        let is_read = matches!(change, Change::Read(_));
        let local = match &change {
            Change::Write(write) if is_local => part.as_local(write),
            _ => None,
        };
        let vote = Vote {
            store: part.store_id().await?,
            reply: part.reply.clone(),
            change,
        };
        let decision = match remote {
            Some(remote) => {
                Either::Left(remote.request(coordinator, &RemoteVote::new(ballot, vote)))
            }
            None => Either::Right(self.receive(ballot, vote, local).map(Ok)),
        };
        let silence = pin!(self.liveness.silence(cluster, Some(coordinator)));
        let decision =
            match time::within(TRANSACTION_DECISION_WAIT, select(pin!(decision), silence)).await {
                Some(Either::Left((decision, _))) => Some(decision),
                Some(Either::Right(_)) | None => None,
            };
        match decision {
            Some(Err(fault)) if fault.not_delivered() => Ok(Resolution::Aborted(fault)),
            _ if part.is_error() => Ok(Resolution::Aborted(aborted())),
            Some(Ok(Decision::Committed)) => Ok(Resolution::Committed),
            Some(Ok(Decision::Aborted)) => Ok(Resolution::Aborted(aborted())),
            Some(Ok(Decision::Conflict)) => Err(conflict()),
            // Its stored state is the same whatever the outcome.
            _ if is_read => Ok(Resolution::Aborted(aborted())),
            Some(Ok(Decision::Unknown) | Err(_)) | None => {
                let detail = "the coordinator of a transaction reported no outcome";
                tracing::warn!(coordinator = %Sanitized(&coordinator), "{}; checking the store", Sanitized(&detail));
                let unknown = StoreError::new(StoreErrorKind::OutcomeUnknown, detail);
                part.find_outcome(unknown).await?;
                Ok(Resolution::Committed)
            }
        }
    }
}
