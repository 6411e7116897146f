//! The identifiers of the control log. Each is stored and sent as the integers that it wraps.

use serde::{Deserialize, Serialize};

use crate::actor::grant::Epoch;
use crate::cluster::shard_of;
use crate::wire::KindId;

/// Identifies a session by the epoch of the command that opened it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct SessionId(pub(super) Epoch);

/// A Raft term of one log. The default, 0, precedes the first election.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct TermNumber(pub(super) u64);

/// The strict grains of one kind that are placed and locked together.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "(KindId, u64)", into = "(KindId, u64)")]
pub(crate) struct Shard {
    pub(crate) kind: KindId,
    pub(crate) number: u64,
}

impl Shard {
    /// Returns the shard of the grain with this hash.
    pub(crate) fn containing(kind: KindId, hash: u64) -> Self {
        let number = shard_of(hash);
        Self { kind, number }
    }

    pub(super) fn grain(self, hash: u64) -> Grain {
        Grain { shard: self, hash }
    }
}

impl From<(KindId, u64)> for Shard {
    fn from((kind, number): (KindId, u64)) -> Self {
        Self { kind, number }
    }
}

impl From<Shard> for (KindId, u64) {
    fn from(shard: Shard) -> Self {
        (shard.kind, shard.number)
    }
}

/// A grain, by the hash of its key. The order of the fields keeps a shard's grains adjacent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "(Shard, u64)", into = "(Shard, u64)")]
pub(crate) struct Grain {
    pub(super) shard: Shard,
    pub(super) hash: u64,
}

impl From<(Shard, u64)> for Grain {
    fn from((shard, hash): (Shard, u64)) -> Self {
        Self { shard, hash }
    }
}

impl From<Grain> for (Shard, u64) {
    fn from(grain: Grain) -> Self {
        (grain.shard, grain.hash)
    }
}
