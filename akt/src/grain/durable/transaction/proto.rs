//! What the caller, the coordinator and the other grains of a transaction send each other.

use std::convert::Infallible;
use std::net::SocketAddr;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::actor::StoreError;
use crate::persistence::records::digest::Digest;
use crate::persistence::records::format::rejected;
use crate::persistence::store::{
    EntityId, IndexChange, IndexUpdate, KeyId, Record, RecordId, Snapshot, Write,
};
use crate::remote::{Request, cbor};
use crate::wire::{AlignedBuffer, KindId, Wire};

/// What a grain must do after its handler has returned.
#[derive(Serialize, Deserialize)]
pub(super) enum Role {
    Coordinate {
        identity: Identity,
        /// In lock order.
        others: Vec<GrainCall>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        dependency: Option<Dependency>,
    },
    Vote {
        coordinator: SocketAddr,
        ballot: BallotId,
    },
}

/// A record of the caller, without which the transaction must not commit.
#[derive(Serialize, Deserialize)]
pub(super) struct Dependency {
    pub(super) store: u64,
    pub(super) record: WireRecordId,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct WireRecordId {
    owner: Owner,
    name: Bytes,
}

impl From<RecordId> for WireRecordId {
    fn from(id: RecordId) -> Self {
        Self {
            owner: id.entity.into(),
            name: id.name,
        }
    }
}

impl From<WireRecordId> for RecordId {
    fn from(id: WireRecordId) -> Self {
        Self {
            entity: id.owner.into(),
            name: id.name,
        }
    }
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
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Identity {
    /// The grains and their handlers.
    pub(super) calls: u64,
    /// The handlers' types and all arguments. They are compared only with a response that version 0.1.2
    /// stored, which has no digests.
    pub(super) types: u64,
    pub(super) arguments: u64,
    /// The arguments of each call, in lock order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) digests: Vec<StoredDigest>,
}

/// A [`Digest`] in its two parts. It is empty if the arguments could not be decoded.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct StoredDigest(Bytes, Option<Bytes>);

impl StoredDigest {
    pub(super) fn of(digest: &Digest) -> Self {
        Self(digest.to_bytes(), digest.coded_to_bytes())
    }

    fn read(&self) -> Option<Digest> {
        Digest::from_bytes(&self.0, self.1.as_deref())
    }
}

impl Identity {
    /// Returns `true` if `retry` is known to be another transaction. `has_stable_order` takes a
    /// position in lock order.
    pub(super) fn differs(&self, retry: &Self, has_stable_order: impl Fn(usize) -> bool) -> bool {
        if self.calls != retry.calls {
            return true;
        }
        if self.digests.is_empty() {
            // The types say nothing about what is inside a codec, which may have gained a field.
            let has_codec = retry.digests.iter().any(|digest| digest.1.is_some());
            return !has_codec && self.types == retry.types && self.arguments != retry.arguments;
        }
        let mut pairs = self.digests.iter().zip(&retry.digests).enumerate();
        pairs.any(|(position, (first, second))| {
            let digests = first.read().zip(second.read());
            digests.is_some_and(|(first, second)| {
                first.differs(&second, || has_stable_order(position))
            })
        })
    }
}

/// The coordinator's response. Stores hold it with idempotency keys and in the journals of sagas.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Response {
    pub(super) identity: Identity,
    pub(super) outcome: Outcome,
    /// The record of the idempotency key, which shows that the store still has the commit. Only a
    /// caller with a [`Dependency`] gets it. It is never stored, because a purge moves that record.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) key_record: Option<WireRecordId>,
}

/// A `position` counts the calls in lock order.
#[derive(Clone, Serialize, Deserialize)]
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
    /// Each reply that has an owner is encrypted with its key. This is only stored, and never sent.
    Sealed {
        outcome: Box<Self>,
        owners: Vec<Option<Owner>>,
    },
}

/// The grain that gave a reply, or that has a record.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Owner {
    kind: String,
    key: Bytes,
}

impl From<EntityId> for Owner {
    fn from(entity: EntityId) -> Self {
        Self {
            kind: entity.kind.to_string(),
            key: entity.key,
        }
    }
}

impl From<Owner> for EntityId {
    fn from(owner: Owner) -> Self {
        Self::new(owner.kind, owner.key)
    }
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
    pub(super) change: Change,
}

pub(super) enum Change {
    Write(Write),
    /// The grain has changed nothing. The write is empty, and its row must only be checked.
    Read(Write),
    /// The grain's handler returned an error.
    Declined(EntityId),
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
    change: WireChange,
}

#[derive(Serialize, Deserialize)]
enum WireChange {
    Write(WireWrite),
    Read(WireWrite),
    Declined(Owner),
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
        let change = match vote.change {
            Change::Write(write) => WireChange::Write(write.into()),
            Change::Read(read) => WireChange::Read(read.into()),
            Change::Declined(entity) => WireChange::Declined(entity.into()),
        };
        Self {
            ballot,
            store: vote.store,
            reply: vote.reply,
            change,
        }
    }

    pub(super) fn into_vote(self) -> Vote {
        let change = match self.change {
            WireChange::Write(write) => Change::Write(write.into()),
            WireChange::Read(read) => Change::Read(read.into()),
            WireChange::Declined(owner) => Change::Declined(owner.into()),
        };
        Vote {
            store: self.store,
            reply: self.reply,
            change,
        }
    }
}

/// Asks whether a node responds. It is sent on the control lane, so it does not wait behind votes.
#[derive(Serialize, Deserialize)]
pub(super) struct PingRequest;

impl Request for PingRequest {
    const NAME: &'static str = "akt.transaction.ping";
    type Response = ();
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
    #[serde(default, skip_serializing_if = "Option::is_none")]
    key_id: Option<u32>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    require: Vec<Bytes>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    indexes: Vec<WireIndexUpdate>,
}

#[derive(Serialize, Deserialize)]
struct WireIndexUpdate {
    name: String,
    #[serde(with = "WireIndexChange")]
    change: IndexChange,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "IndexChange")]
enum WireIndexChange {
    Keep,
    Remove,
    Set(Bytes),
    Claim(Bytes),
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
        let update = |update: IndexUpdate| WireIndexUpdate {
            name: update.name.to_string(),
            change: update.change,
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
            require: write.require,
            indexes: write.indexes.into_iter().map(update).collect(),
            time: write.time,
            summary: write.summary,
            key_id: write.key_id.map(|id| id.0),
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
        let update = |update: WireIndexUpdate| IndexUpdate {
            name: update.name.into(),
            change: update.change,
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
            require: write.require,
            // Only the coordinator's own write has any.
            depends_on: Vec::new(),
            indexes: write.indexes.into_iter().map(update).collect(),
            time: write.time,
            summary: write.summary,
            key_id: write.key_id.map(KeyId),
        }
    }
}
