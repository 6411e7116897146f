//! Errors of replicated data.

use std::io;
use std::path::PathBuf;

use crate::actor::SpawnError;
use crate::base::limits::{CRDT_KEY_BYTES, CRDT_PENDING_REQUESTS};
use crate::wire::{DecodeError, EncodeError};

/// An error from reading or writing a key.
///
/// A write that fails with [`NotReached`](Self::NotReached) or
/// [`DatacenterNotReached`](Self::DatacenterNotReached) has been applied locally. After any other
/// error, the key is unchanged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CrdtError {
    /// Too few replicas replied before the timeout or shutdown.
    #[error(
        "consistency level not reached ({acknowledged} of {required} replicas); a write stays applied and keeps replicating; \
         if replicas are down for good, run `akt forget-replicas` or call `Replicator::forget_down` on each node"
    )]
    NotReached {
        /// The number of replicas that replied, including this node if it is one.
        acknowledged: usize,
        /// The number that the level requires.
        required: usize,
    },
    /// The datacenter with this name did not confirm the level before the timeout.
    #[error(
        "consistency level not reached in datacenter `{0}`; a write stays applied and keeps replicating"
    )]
    DatacenterNotReached(String),
    /// A client could not read the key that it was about to change.
    #[error(
        "no replica replied, so nothing was changed; check that the selected members run a replicator"
    )]
    NoReplica,
    /// The key was created with another type.
    #[error("the key has type `{found}`, not `{expected}`; use that type or another key")]
    WrongType {
        /// The type that the caller used.
        expected: String,
        /// The stored type.
        found: String,
    },
    /// The key was deleted.
    #[error("the key was deleted and cannot be reused; use another key")]
    Deleted,
    /// The key's name is empty or too long.
    #[error("invalid key: use a name of 1 to {CRDT_KEY_BYTES} bytes")]
    InvalidKey,
    /// The limit on keys that are not deleted was reached.
    #[error("too many keys (limit {0}); delete some or raise `max_keys`")]
    TooManyKeys(usize),
    /// The update would grow the value beyond the limit.
    #[error("value too large ({bytes} bytes, limit {limit}); split it over several keys")]
    TooLarge {
        /// The size that the value would have.
        bytes: usize,
        /// The limit.
        limit: usize,
    },
    /// The update would take a counter out of the range of its type.
    #[error("counter overflow")]
    Overflow,
    /// Too many reads and writes are waiting for other replicas.
    #[error("too many pending reads and writes (limit {CRDT_PENDING_REQUESTS}); retry later")]
    Overloaded,
    /// A value could not be serialized.
    #[error(transparent)]
    Encode(#[from] EncodeError),
    /// A stored value cannot be read as this version of its type.
    #[error(transparent)]
    Decode(#[from] DecodeError),
    /// The system has shut down.
    #[error("the replicator has shut down")]
    ShutDown,
    /// The node does not run a replicator, or not yet.
    #[error("the replicator has not been started; start it with `NodeBuilder::replicator`")]
    NotStarted,
    /// An `http(get)` handler tried to write.
    #[error("an `http(get)` handler cannot write; make it `http`, which is a `POST`")]
    InRead,
}

impl CrdtError {
    /// Returns `true` if a retry may succeed. A write that did not reach its consistency level stays
    /// applied, so repeat it only if it is idempotent.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::NotReached { .. }
                | Self::DatacenterNotReached(_)
                | Self::NoReplica
                | Self::Overloaded
        )
    }
}

/// An error from starting a replicator.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReplicatorError {
    /// A duration is too short.
    #[error("`{setting}` must be at least {min:?}")]
    InvalidSetting {
        /// The builder method.
        setting: &'static str,
        /// The smallest valid value.
        min: std::time::Duration,
    },
    /// The snapshot could not be loaded.
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    /// The node already runs a replicator, or is shutting down.
    #[error("cannot start the replicator: {0}")]
    Spawn(#[from] SpawnError),
}

/// An error from loading or saving a snapshot. The existing file is left in place.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SnapshotError {
    /// The file is truncated, corrupt or not a snapshot.
    #[error("snapshot {0} is damaged; restore it, or move it away to load from other replicas")]
    Damaged(PathBuf),
    /// The file was written in a format that this release cannot read.
    #[error("snapshot {path} has unsupported format version {version}; upgrade akt")]
    UnsupportedVersion {
        /// The file.
        path: PathBuf,
        /// The file's format version.
        version: u8,
    },
    /// Another replicator uses the file.
    #[error("snapshot {0} is in use; give each node its own file")]
    InUse(PathBuf),
    /// No file is configured, or the replicator has shut down.
    #[error("no snapshot file is open; set `snapshot_file`, and save before shutdown")]
    NotOpen,
    /// The file could not be read or written.
    #[error("cannot access snapshot {path}: {source}")]
    Io {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
}
