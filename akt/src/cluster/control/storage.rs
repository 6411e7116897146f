//! openraft's log store and state machine. Both live in memory and write through to the disk.
//!
//! The state machine is stored only as a snapshot, and the log is replayed onto it after a restart.

use std::collections::BTreeMap;
use std::io;
use std::ops::RangeBounds;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use futures_util::{Stream, TryStreamExt};
use openraft::alias::{EntryOf, LogIdOf, SnapshotMetaOf, SnapshotOf, StoredMembershipOf, VoteOf};
use openraft::storage::{EntryResponder, IOFlushed, RaftLogStorage, RaftStateMachine};
use openraft::{EntryPayload, LogState, RaftLogReader, RaftSnapshotBuilder, Snapshot};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::ids::TermNumber;
use super::raft::Types;
use super::state::State;
use crate::cluster::control::state::Outcome;
use crate::cluster::disk::{Change, Disk, DiskError};
use crate::remote::cbor;

const VOTE: &str = "vote";
const PURGED: &str = "purged";
const SNAPSHOT: &str = "snapshot";

/// Returns the changes that delete a replica.
pub(super) fn erase() -> Vec<Change> {
    [VOTE, PURGED, SNAPSHOT]
        .map(Change::Delete)
        .into_iter()
        .chain([Change::Remove(0..=u64::MAX)])
        .collect()
}

struct Log {
    vote: Option<VoteOf<Types>>,
    purged: Option<LogIdOf<Types>>,
    entries: BTreeMap<u64, EntryOf<Types>>,
}

#[derive(Clone)]
pub(super) struct LogStore {
    disk: Disk,
    log: Arc<Mutex<Log>>,
}

impl LogStore {
    pub(super) fn load(disk: &Disk) -> Result<Self, DiskError> {
        let log = Log {
            vote: disk.get(VOTE)?,
            purged: disk.get(PURGED)?,
            entries: disk.log()?,
        };
        Ok(Self {
            disk: disk.clone(),
            log: Arc::new(Mutex::new(log)),
        })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.log.lock().vote.is_none()
    }

    /// Applies all later entries to `applied`, including those not known to be committed.
    pub(super) fn replay(&self, applied: &mut Applied) {
        let next = applied.meta.last_log_id.map_or(0, |id| id.index + 1);
        for (_, entry) in self.log.lock().entries.range(next..) {
            applied.apply(entry.clone());
        }
    }
}

impl RaftLogReader<Types> for LogStore {
    async fn try_get_log_entries<R: RangeBounds<u64> + Send>(
        &mut self,
        range: R,
    ) -> io::Result<Vec<EntryOf<Types>>> {
        Ok(self
            .log
            .lock()
            .entries
            .range(range)
            .map(|(_, entry)| entry.clone())
            .collect())
    }

    async fn read_vote(&mut self) -> io::Result<Option<VoteOf<Types>>> {
        Ok(self.log.lock().vote)
    }
}

impl RaftLogStorage<Types> for LogStore {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let log = self.log.lock();
        Ok(LogState {
            last_purged_log_id: log.purged,
            last_log_id: log
                .entries
                .values()
                .next_back()
                .map(|entry| entry.log_id)
                .or(log.purged),
        })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &VoteOf<Types>) -> io::Result<()> {
        let changes = vec![Change::put(VOTE, vote), Change::Count];
        self.disk.write(changes).await?;
        self.log.lock().vote = Some(*vote);
        Ok(())
    }

    async fn append<I: IntoIterator<Item = EntryOf<Types>> + Send>(
        &mut self,
        entries: I,
        callback: IOFlushed<Types>,
    ) -> io::Result<()> {
        let entries: Vec<_> = entries
            .into_iter()
            .map(|entry| (entry.log_id.index, entry))
            .collect();
        let changes = entries
            .iter()
            .map(|(index, entry)| Change::Append(*index, cbor::encode(entry)))
            .chain([Change::Count])
            .collect();
        self.disk.write(changes).await?;
        self.log.lock().entries.extend(entries);
        callback.io_completed(Ok(()));
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogIdOf<Types>>) -> io::Result<()> {
        let first = last.map_or(0, |id| id.index + 1);
        self.disk
            .write(vec![Change::Remove(first..=u64::MAX)])
            .await?;
        self.log.lock().entries.split_off(&first);
        Ok(())
    }

    async fn purge(&mut self, last: LogIdOf<Types>) -> io::Result<()> {
        self.disk
            .write(vec![
                Change::put(PURGED, &last),
                Change::Remove(0..=last.index),
            ])
            .await?;
        let mut log = self.log.lock();
        log.purged = Some(last);
        log.entries = log.entries.split_off(&(last.index + 1));
        Ok(())
    }
}

#[derive(Clone, Default)]
pub(crate) struct Applied {
    pub(super) meta: SnapshotMetaOf<Types>,
    pub(crate) state: State,
}

impl Applied {
    fn apply(&mut self, entry: EntryOf<Types>) -> Vec<Outcome> {
        let id = entry.log_id;
        self.meta.last_log_id = Some(id);
        match entry.payload {
            EntryPayload::Normal(command) => {
                return self
                    .state
                    .apply(TermNumber(id.leader_id.term), id.index, command);
            }
            EntryPayload::Membership(voters) => {
                self.meta.last_membership = StoredMembershipOf::<Types>::new(Some(id), voters)
            }
            EntryPayload::Blank => {}
        }
        Vec::new()
    }

    fn decode((meta, data): &Stored) -> io::Result<Self> {
        Ok(Self {
            meta: meta.clone(),
            state: cbor::decode(&zstd::decode_all(&**data)?).map_err(io::Error::other)?,
        })
    }
}

/// A snapshot, whose data is the compressed state.
type Stored = (SnapshotMetaOf<Types>, Bytes);

#[derive(Clone)]
pub(super) struct Machine {
    disk: Disk,
    pub(super) applied: watch::Sender<Applied>,
    snapshot: Arc<tokio::sync::Mutex<Option<Stored>>>,
    is_closed: Arc<AtomicBool>,
}

impl Machine {
    pub(super) fn load(disk: &Disk) -> Result<Self, DiskError> {
        let snapshot: Option<Stored> = disk.get(SNAPSHOT)?;
        let applied = snapshot
            .as_ref()
            .map(Applied::decode)
            .transpose()
            .map_err(|error| DiskError(format!("damaged snapshot: {error}")))?;
        Ok(Self {
            disk: disk.clone(),
            applied: watch::Sender::new(applied.unwrap_or_default()),
            snapshot: Arc::new(snapshot.into()),
            is_closed: Arc::default(),
        })
    }

    /// Stores a snapshot, unless a newer one was installed while it was being built.
    async fn store(&self, new: Stored) -> io::Result<()> {
        let mut current = self.snapshot.lock().await;
        if !self.is_closed.load(Ordering::Relaxed)
            && current
                .as_ref()
                .is_none_or(|(meta, _)| meta.last_log_id <= new.0.last_log_id)
        {
            self.disk.write(vec![Change::put(SNAPSHOT, &new)]).await?;
            *current = Some(new);
        }
        Ok(())
    }

    /// Keeps a snapshot that is still being built from reaching the disk.
    pub(super) async fn close(&self) {
        self.is_closed.store(true, Ordering::Relaxed);
        drop(self.snapshot.lock().await);
    }
}

impl RaftSnapshotBuilder<Types> for Machine {
    type SnapshotData = Bytes;

    async fn build_snapshot(&mut self) -> io::Result<SnapshotOf<Types, Bytes>> {
        let Applied { meta, state } = self.applied.borrow().clone();
        let snapshot = Bytes::from(zstd::bulk::compress(&cbor::encode(&state), 1)?);
        self.store((meta.clone(), snapshot.clone())).await?;
        Ok(Snapshot { meta, snapshot })
    }
}

impl RaftStateMachine<Types> for Machine {
    type SnapshotData = Bytes;
    type SnapshotBuilder = Self;

    async fn applied_state(
        &mut self,
    ) -> io::Result<(Option<LogIdOf<Types>>, StoredMembershipOf<Types>)> {
        let meta = self.applied.borrow().meta.clone();
        Ok((meta.last_log_id, meta.last_membership))
    }

    async fn apply<S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin + Send>(
        &mut self,
        mut entries: S,
    ) -> io::Result<()> {
        while let Some((entry, responder)) = entries.try_next().await? {
            let mut outcomes = Vec::new();
            self.applied
                .send_modify(|applied| outcomes = applied.apply(entry));
            if let Some(responder) = responder {
                responder.send(outcomes);
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMetaOf<Types>,
        data: Bytes,
    ) -> io::Result<()> {
        let stored = (meta.clone(), data);
        let applied = Applied::decode(&stored)?;
        self.store(stored).await?;
        self.applied.send_replace(applied);
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<SnapshotOf<Types, Bytes>>> {
        Ok(self
            .snapshot
            .lock()
            .await
            .clone()
            .map(|(meta, snapshot)| Snapshot { meta, snapshot }))
    }
}
