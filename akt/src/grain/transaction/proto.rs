//! What the caller, the coordinator and the other grains of a transaction send each other.

use std::convert::Infallible;
use std::net::SocketAddr;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::actor::StoreError;
use crate::persistence::format::rejected;
use crate::persistence::store::{EntityId, Record, Snapshot, Write};
use crate::remote::{Request, cbor};
use crate::wire::{AlignedBuffer, KindId, Wire};

/// What a grain must do after its handler has returned.
#[derive(Serialize, Deserialize)]
pub(super) enum Role {
    Coordinate {
        identity: Identity,
        /// In lock order.
        others: Vec<GrainCall>,
    },
    Vote {
        coordinator: SocketAddr,
        ballot: BallotId,
    },
}

/// Identifies one grain's vote in one transaction. It is random, so a client cannot guess it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct BallotId(pub(super) u64);

/// A call in the named encoding.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct GrainCall {
    pub(super) kind: KindId,
    pub(super) key: Bytes,
    pub(super) method: u32,
    pub(super) body: Bytes,
}

impl GrainCall {
    /// Every transaction takes its grains in this order, so it must never change.
    pub(super) fn lock_order(&self) -> impl Ord + use<'_> {
        (self.kind, &self.key)
    }
}

/// Hashes that tell whether a stored response belongs to the same transaction.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct Identity {
    /// The grains and their handlers.
    pub(super) calls: u64,
    /// The handlers' types. Arguments can be compared only while these are the same.
    pub(super) types: u64,
    pub(super) arguments: u64,
}

impl Identity {
    pub(super) fn differs(self, other: Self) -> bool {
        self.calls != other.calls
            || (self.types == other.types && self.arguments != other.arguments)
    }
}

/// The coordinator's response. Stores hold it with idempotency keys and in the journals of sagas.
#[derive(Serialize, Deserialize)]
pub(super) struct Response {
    pub(super) identity: Identity,
    pub(super) outcome: Outcome,
}

/// A `position` counts the calls in lock order.
#[derive(Serialize, Deserialize)]
pub(super) enum Outcome {
    Committed {
        replies: Vec<Bytes>,
    },
    HandlerError {
        position: usize,
        reply: Bytes,
    },
    /// This is never stored, because a retry may succeed.
    Aborted {
        position: usize,
        fault: Bytes,
    },
}

impl Response {
    /// Encodes it like the reply of a handler, which is what the record of a key holds.
    pub(super) fn encode(&self) -> Result<Bytes, StoreError> {
        let reply = Ok::<_, Infallible>(Bytes::from(cbor::encode(self)));
        let mut buffer = AlignedBuffer::new();
        reply.encode_named(None, &mut buffer).map_err(rejected)?;
        Ok(Bytes::copy_from_slice(buffer.as_slice()))
    }

    pub(super) fn decode(reply: &[u8]) -> Result<Self, String> {
        let reply = Result::<Bytes, Infallible>::decode_named(reply, None);
        let Ok(encoded) = reply.map_err(|error| error.to_string())?;
        cbor::decode(&encoded)
    }
}

/// A grain's reply and its changes.
pub(super) struct Vote {
    pub(super) store: u64,
    pub(super) reply: Bytes,
    /// `None` if the handler returned an error.
    pub(super) write: Option<Write>,
}

/// The response to a vote.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Decision {
    Committed,
    /// The vote's write will never be committed.
    Aborted,
    /// The store refused a write, so the grain's activation may be stale.
    Conflict,
    Unknown,
}

/// A vote from another node. Only members can send or receive it, so no client sees a state.
#[derive(Serialize, Deserialize)]
pub(super) struct RemoteVote {
    pub(super) ballot: BallotId,
    store: u64,
    reply: Bytes,
    write: Option<WireWrite>,
}

impl Request for RemoteVote {
    const NAME: &'static str = "akt.transaction.vote";
    type Response = Decision;

    /// Keeps large states out of the control lane, whose key is 0.
    fn key(&self) -> u64 {
        self.ballot.0 | 1
    }
}

impl RemoteVote {
    pub(super) fn new(ballot: BallotId, vote: Vote) -> Self {
        Self {
            ballot,
            store: vote.store,
            reply: vote.reply,
            write: vote.write.map(WireWrite::from),
        }
    }

    pub(super) fn into_vote(self) -> Vote {
        Vote {
            store: self.store,
            reply: self.reply,
            write: self.write.map(Write::from),
        }
    }
}

#[derive(Serialize, Deserialize)]
struct WireWrite {
    kind: String,
    key: Bytes,
    epoch: u64,
    sequence: u64,
    /// Set if the write replaces the snapshot.
    snapshot_event: Option<u64>,
    state: Option<Bytes>,
    events: Vec<Bytes>,
    last_event: u64,
    delete_events_to: u64,
    put: Vec<WireRecord>,
    delete: Vec<Bytes>,
    time: u64,
    summary: Option<Bytes>,
}

#[derive(Serialize, Deserialize)]
struct WireRecord {
    kind: String,
    key: Bytes,
    name: Bytes,
    data: Bytes,
    due: Option<u64>,
}

impl From<Write> for WireWrite {
    fn from(write: Write) -> Self {
        let record = |record: Record| WireRecord {
            kind: record.entity.kind.to_string(),
            key: record.entity.key,
            name: record.name,
            data: record.data,
            due: record.due,
        };
        Self {
            kind: write.entity.kind.to_string(),
            key: write.entity.key,
            epoch: write.epoch,
            sequence: write.sequence,
            snapshot_event: write.snapshot.as_ref().map(|snapshot| snapshot.event),
            state: write.snapshot.and_then(|snapshot| snapshot.state),
            events: write.events,
            last_event: write.last_event,
            delete_events_to: write.delete_events_to,
            put: write.put.into_iter().map(record).collect(),
            delete: write.delete,
            time: write.time,
            summary: write.summary,
        }
    }
}

impl From<WireWrite> for Write {
    fn from(write: WireWrite) -> Self {
        let record = |record: WireRecord| Record {
            entity: EntityId::new(record.kind, record.key),
            name: record.name,
            data: record.data,
            due: record.due,
        };
        let state = write.state;
        Self {
            entity: EntityId::new(write.kind, write.key),
            epoch: write.epoch,
            sequence: write.sequence,
            snapshot: write.snapshot_event.map(|event| Snapshot { state, event }),
            events: write.events,
            last_event: write.last_event,
            delete_events_to: write.delete_events_to,
            put: write.put.into_iter().map(record).collect(),
            delete: write.delete,
            time: write.time,
            summary: write.summary,
        }
    }
}
