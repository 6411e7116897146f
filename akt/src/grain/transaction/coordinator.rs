//! What a grain's node does between the handler and the outcome: coordinate, or vote.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::{Either, select};
use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::proto::{
    BallotId, Decision, GrainCall, Identity, Outcome, RemoteVote, Response, Role, Vote,
};
use crate::actor::{AskFault, SendFault, StoreError, StoreErrorKind};
use crate::base::limits::{
    DURABLE_RECORD_BYTES, IDEMPOTENCY_REPLY_BYTES, TRANSACTION_CALLS, TRANSACTION_DECISION_WAIT,
    TRANSACTION_LOCK_WAIT,
};
use crate::base::rng::Rng;
use crate::base::time::{self, Instant};
use crate::grain::service::Service;
use crate::persistence::entity::transaction::{Part, Resolution};
use crate::persistence::format::{Envelope, TransactionCall};
use crate::persistence::journal::unavailable;
use crate::persistence::store::Write;
use crate::remote::{cbor, encode_fault};
use crate::wire::MethodId;

/// The transactions that this node coordinates.
pub(in crate::grain) struct Transactions {
    service: Weak<Service>,
    /// The votes that they wait for: at most one for each active grain.
    ballots: Mutex<HashMap<BallotId, oneshot::Sender<Ballot>>>,
}

struct Ballot {
    vote: Vote,
    /// Dropping it means [`Decision::Unknown`], which is always safe.
    voter: oneshot::Sender<Decision>,
}

/// The grains that have voted, in lock order. Each is locked until it gets a decision.
#[derive(Default)]
struct Voters {
    waiting: Vec<oneshot::Sender<Decision>>,
    writes: Vec<Write>,
    replies: Vec<Bytes>,
}

impl Voters {
    fn decide(&mut self, decision: Decision) {
        for voter in self.waiting.drain(..) {
            let _ = voter.send(decision);
        }
    }
}

/// Withdraws a ballot when the coordinator stops waiting for it.
struct OpenBallot<'a>(&'a Transactions, BallotId);

impl Drop for OpenBallot<'_> {
    fn drop(&mut self) {
        self.0.ballots.lock().remove(&self.1);
    }
}

fn refused(reason: &str) -> AskFault {
    AskFault::Refused(reason.into())
}

/// Ends a part of an aborted transaction. Its held outputs fail with this fault.
fn rolled_back() -> Resolution {
    Resolution::Aborted(AskFault::Store(unavailable("the transaction was aborted")))
}

impl Transactions {
    pub(in crate::grain) fn start(service: &Arc<Service>) -> Arc<Self> {
        let transactions = Arc::new(Self {
            service: Arc::downgrade(service),
            ballots: Mutex::default(),
        });
        if let Some(remote) = service.coordinator().cluster.remote() {
            let receiving = Arc::clone(&transactions);
            remote.handle(move |_, vote: RemoteVote| {
                receiving.receive(vote.ballot, vote.into_vote())
            });
        }
        transactions
    }

    /// Takes a grain's part to the end of its transaction.
    pub(in crate::grain) async fn run(&self, part: &mut Part) -> Resolution {
        let Some(service) = self.service.upgrade() else {
            return Resolution::Aborted(AskFault::Stopped);
        };
        let resolution = match cbor::decode(&part.request.plan) {
            Ok(Role::Coordinate { identity, others }) => {
                self.coordinate(&service, part, identity, others).await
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
    ) -> Result<Resolution, StoreError> {
        let mut voters = Voters::default();
        let outcome = self.collect(service, part, others, &mut voters).await?;
        let is_ready = matches!(outcome, Outcome::Committed { .. });
        let is_final = !matches!(outcome, Outcome::Aborted { .. });
        let is_own_error = part.is_error();
        let response = Response { identity, outcome }.encode()?;
        if let Err(fault) = check_size(part, &response) {
            voters.decide(Decision::Aborted);
            return Ok(Resolution::Aborted(fault));
        }
        let resolution = if is_ready {
            commit(part, &mut voters, &response).await?;
            Resolution::Committed
        } else {
            voters.decide(Decision::Aborted);
            if is_own_error || (is_final && part.has_key()) {
                part.write_abort(Some(&response)).await?;
            }
            rolled_back()
        };
        // Only now is the response true.
        let _ = part.request.response.set(response);
        Ok(resolution)
    }

    /// Locks the other grains in order, and returns the outcome that the transaction can have.
    async fn collect(
        &self,
        service: &Service,
        part: &Part,
        others: Vec<GrainCall>,
        voters: &mut Voters,
    ) -> Result<Outcome, StoreError> {
        let aborted = |position, fault: AskFault| Outcome::Aborted {
            position,
            fault: encode_fault(&fault),
        };
        if part.is_error() {
            let reply = part.reply.clone();
            return Ok(Outcome::HandlerError { position: 0, reply });
        }
        if others.len() >= TRANSACTION_CALLS {
            return Ok(aborted(0, refused("the transaction has too many calls")));
        }
        let store = part.store_id().await?;
        let deadline = time::later(time::now(), TRANSACTION_LOCK_WAIT);
        voters.replies.push(part.reply.clone());
        for (position, call) in (1..).zip(others) {
            let ballot = self.ask_for_vote(service, part, call, deadline);
            let left = deadline.saturating_duration_since(time::now());
            let Ballot { vote, voter } = match time::within(left, ballot).await {
                Some(Ok(ballot)) => ballot,
                Some(Err(fault)) => return Ok(aborted(position, fault)),
                None => return Ok(aborted(position, AskFault::Timeout)),
            };
            voters.waiting.push(voter);
            if vote.store != store {
                return Ok(aborted(
                    position,
                    refused("the grains use different stores"),
                ));
            }
            let reply = vote.reply;
            let Some(write) = vote.write else {
                return Ok(Outcome::HandlerError { position, reply });
            };
            voters.writes.push(write);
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
        call: GrainCall,
        deadline: Instant,
    ) -> Result<Ballot, AskFault> {
        if service.is_in_other_datacenter(call.kind, &call.key) {
            return Err(refused("the grains are in different datacenters"));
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
        let envelope = Envelope::Transaction(TransactionCall {
            method: MethodId(call.method),
            key: None,
            plan: cbor::encode(&role).into(),
            body: call.body,
        });
        let mut envelope = envelope.into_call(None);
        envelope.deadline = Some(deadline);
        envelope.outsider = part.request.outsider.clone();
        if let Some(context) = &part.request.context {
            envelope.extras.get_or_insert_default().context = Some(context.clone());
        }
        // The grain replies only when its part has ended, so a reply before the vote is a failure.
        let ended = pin!(service.ask_encoded(call.kind, &call.key, envelope));
        match select(received, ended).await {
            Either::Left((ballot, _)) => ballot.map_err(|_| AskFault::NoReply),
            Either::Right((ended, _)) => Err(ended.err().unwrap_or(AskFault::NoReply)),
        }
    }

    /// Passes a vote to the transaction that waits for it, and returns a future of the decision.
    fn receive(&self, ballot: BallotId, vote: Vote) -> impl Future<Output = Decision> + use<> {
        let (voter, decision) = oneshot::channel();
        let waiting = self.ballots.lock().remove(&ballot);
        let is_received =
            waiting.is_some_and(|waiting| waiting.send(Ballot { vote, voter }).is_ok());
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
        let is_member = || {
            let members = cluster.members();
            members.iter().any(|member| member.node.addr == coordinator)
        };
        let remote = cluster.remote().filter(|_| !is_local && is_member());
        if !is_local && remote.is_none() {
            let fault = SendFault::Unreachable("the coordinator is not a member".into());
            return Ok(Resolution::Aborted(fault.into()));
        }
        let write = if part.is_error() {
            part.write_abort(None).await?;
            None
        } else {
            Some(part.prepare(None).await?)
        };
        let vote = Vote {
            store: part.store_id().await?,
            reply: part.reply.clone(),
            write,
        };
        let decision = match remote {
            Some(remote) => {
                Either::Left(remote.request(coordinator, &RemoteVote::new(ballot, vote)))
            }
            None => Either::Right(self.receive(ballot, vote).map(Ok)),
        };
        match time::within(TRANSACTION_DECISION_WAIT, decision).await {
            Some(Err(fault)) if fault.not_delivered() => Ok(Resolution::Aborted(fault)),
            _ if part.is_error() => Ok(rolled_back()),
            Some(Ok(Decision::Committed)) => Ok(Resolution::Committed),
            Some(Ok(Decision::Aborted)) => Ok(rolled_back()),
            Some(Ok(Decision::Conflict)) => Err(StoreError::new(
                StoreErrorKind::Superseded,
                "a grain of the transaction has been loaded again or repaired",
            )),
            Some(Ok(Decision::Unknown) | Err(_)) | None => {
                let detail = "the coordinator of a transaction reported no outcome";
                tracing::warn!(%coordinator, "{detail}; checking the store");
                let unknown = StoreError::new(StoreErrorKind::OutcomeUnknown, detail);
                part.find_outcome(unknown).await?;
                Ok(Resolution::Committed)
            }
        }
    }
}

/// Refuses a response that could not reach the caller, or a retry, after the commit.
fn check_size(part: &Part, response: &Bytes) -> Result<(), AskFault> {
    let limit = if part.has_key() {
        IDEMPOTENCY_REPLY_BYTES
    } else {
        DURABLE_RECORD_BYTES
    };
    let bytes = response.len();
    if bytes <= limit {
        return Ok(());
    }
    Err(refused(&format!(
        "the replies are too large ({bytes} bytes, limit {limit})"
    )))
}

/// Commits the writes of all grains, and tells the others the outcome.
async fn commit(part: &mut Part, voters: &mut Voters, response: &Bytes) -> Result<(), StoreError> {
    let committed = async {
        let mut writes = std::mem::take(&mut voters.writes);
        writes.push(part.prepare(Some(response)).await?);
        part.commit(writes).await
    };
    let result = match committed.await {
        Ok(()) => Ok(()),
        Err(error) => part.find_outcome(error).await,
    };
    voters.decide(match result.as_ref().map_err(StoreError::kind) {
        Ok(()) => Decision::Committed,
        Err(StoreErrorKind::OutcomeUnknown) => Decision::Unknown,
        Err(StoreErrorKind::Superseded) => Decision::Conflict,
        Err(_) => Decision::Aborted,
    });
    result
}
