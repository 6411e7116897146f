//! A node's data directory: one redb file of CBOR values, in the format `akt.cluster.1`.
//!
//! After an I/O error, redb rejects every operation until the file is opened again, and the write
//! that failed may or may not be stored. So a failed write marks the disk as failed, and it accepts
//! no other until [`Disk::reopen`] succeeds.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use redb::{Database, DatabaseError, ReadableDatabase, ReadableTable, TableDefinition};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use crate::base::rng::Rng;
use crate::base::thread_safe::thread_safe;
use crate::base::{is_simulated, time};
use crate::cluster::contacts::Remembered;
use crate::cluster::error::JoinError;
use crate::cluster::member::{Member, Metadata, VOTER_ID};
use crate::cluster::membership::Membership;
use crate::dispatch::task;
use crate::remote::cbor;

const FORMAT: &str = "akt.cluster.1";
const VALUES: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("values");
const LOG: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("log");
const CACHE_BYTES: usize = 1024 * 1024;
/// The space that a failed disk must have to be used again, so that it does not fail again at once.
const RESERVE_BYTES: usize = 256 * 1024;

const OWNER: &str = "owner";
/// A value that is written only to test the disk, and never read.
const PROBE: &str = "probe";
/// The [`WriteCount`], which is missing until the first counted write.
const WRITES: &str = "writes";

pub(super) const MEMBERS: &str = "members";

/// The metadata key of a member that has a data directory.
const HAS_DISK: &str = "akt.disk";

/// Identifies a node's stored data. A node that has lost it is a new voter, and so never votes twice.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(transparent)]
pub(crate) struct VoterId(pub(super) u64);

impl From<u64> for VoterId {
    fn from(id: u64) -> Self {
        Self(id)
    }
}

impl std::fmt::Display for VoterId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", self.0)
    }
}

/// The number of writes with which a voter has stored a vote or entries. It never decreases.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct WriteCount(u64);

impl Member {
    pub(crate) fn voter_id(&self) -> Option<VoterId> {
        self.metadata(VOTER_ID)?.parse().ok().map(VoterId)
    }

    pub(super) fn has_disk(&self) -> bool {
        self.metadata(HAS_DISK).is_some()
    }
}

pub(super) enum Change {
    Put(&'static str, Vec<u8>),
    Delete(&'static str),
    Append(u64, Vec<u8>),
    Remove(std::ops::RangeInclusive<u64>),
    /// Increments the [`WriteCount`].
    Count,
}

impl Change {
    pub(super) fn put(key: &'static str, value: &impl Serialize) -> Self {
        Self::Put(key, cbor::encode(value))
    }
}

#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct DiskError(pub(super) String);

impl From<DiskError> for JoinError {
    fn from(error: DiskError) -> Self {
        Self::DataDir { reason: error.0 }
    }
}

impl From<DiskError> for io::Error {
    fn from(error: DiskError) -> Self {
        Self::other(error)
    }
}

type Failure = Box<dyn std::error::Error>;

struct File {
    path: PathBuf,
    /// `None` once closed, and while it cannot be reopened.
    database: ArcSwapOption<Database>,
    /// Why the disk has failed, if it has.
    failure: watch::Sender<Option<String>>,
    /// At most the stored [`WriteCount`], since a write that fails may still be stored.
    writes: AtomicU64,
}

impl File {
    fn error(&self, reason: impl std::fmt::Display) -> DiskError {
        DiskError(format!("{:?}: {reason}", self.path))
    }

    fn open(&self) -> Result<(), DiskError> {
        let database = create(&self.path).map_err(|error| self.error(error))?;
        self.database.store(Some(Arc::new(database)));
        Ok(())
    }
}

#[derive(Clone)]
pub(super) struct Disk {
    pub(super) id: VoterId,
    file: Option<Arc<File>>,
}

thread_safe! { Disk { id, file } }

impl Disk {
    /// Returns a disk that stores nothing.
    pub(super) fn none() -> Self {
        Self {
            id: VoterId(Rng::from_os().next_u64()),
            file: None,
        }
    }

    pub(super) async fn open(folder: PathBuf, cluster: String) -> Result<Self, DiskError> {
        let file = Arc::new(File {
            path: folder.join("cluster.redb"),
            database: ArcSwapOption::empty(),
            failure: watch::Sender::new(None),
            writes: AtomicU64::new(0),
        });
        let mut disk = Self {
            file: Some(Arc::clone(&file)),
            ..Self::none()
        };
        blocking(move || {
            file.open()?;
            if disk.with(|database| Ok(database.begin_read()?.list_tables()?.next().is_none()))? {
                disk.commit(vec![
                    Change::put("format", &FORMAT),
                    Change::put(OWNER, &(&cluster, disk.id)),
                ])?;
            }
            if disk.get::<String>("format")?.as_deref() != Some(FORMAT) {
                return Err(file.error("unknown format; it may be from a newer version"));
            }
            let (owner, id): (String, VoterId) = disk.get(OWNER)?.unwrap_or_default();
            if owner != cluster {
                return Err(file.error(format!("it belongs to the cluster {owner:?}")));
            }
            disk.id = id;
            let writes = disk.get(WRITES)?.unwrap_or_default();
            file.writes.store(writes, Ordering::Release);
            Ok(disk)
        })
        .await
    }

    pub(super) fn is_durable(&self) -> bool {
        self.file.is_some()
    }

    /// Returns the count as of the last write that is known to be durable.
    pub(super) fn writes(&self) -> WriteCount {
        let file = self.file.as_ref();
        WriteCount(file.map_or(0, |file| file.writes.load(Ordering::Acquire)))
    }

    pub(super) fn describe(&self, metadata: &mut Metadata) {
        let metadata = Arc::make_mut(metadata);
        metadata.insert(VOTER_ID.to_owned(), self.id.to_string());
        metadata.extend(
            self.is_durable()
                .then(|| (HAS_DISK.to_owned(), String::new())),
        );
    }

    /// Releases the file's lock, even if handles to the node remain.
    pub(super) async fn close(&self) {
        let Some(database) = self.file.as_ref().and_then(|file| file.database.swap(None)) else {
            return;
        };
        while Arc::strong_count(&database) > 1 && !is_simulated() {
            time::sleep(Duration::from_millis(1)).await;
        }
    }

    fn with<T: Default>(
        &self,
        work: impl FnOnce(&Database) -> Result<T, Failure>,
    ) -> Result<T, DiskError> {
        let Some(file) = &self.file else {
            return Ok(T::default());
        };
        file.database
            .load_full()
            .ok_or_else(|| "closed".into())
            .and_then(|database| work(&database))
            .map_err(|error| file.error(error))
    }

    pub(super) fn get<T: DeserializeOwned>(&self, key: &str) -> Result<Option<T>, DiskError> {
        self.with(|database| {
            let value = database
                .begin_read()?
                .open_table(VALUES)?
                .get(key)?
                .map(|value| cbor::decode(value.value()));
            Ok(value.transpose()?)
        })
    }

    pub(super) fn log<T: DeserializeOwned>(&self) -> Result<BTreeMap<u64, T>, DiskError> {
        self.with(|database| {
            database
                .begin_read()?
                .open_table(LOG)?
                .iter()?
                .map(|row| {
                    let (index, entry) = row?;
                    Ok((index.value(), cbor::decode(entry.value())?))
                })
                .collect()
        })
    }

    /// Applies the changes atomically, and returns once they are durable.
    pub(super) async fn write(&self, changes: Vec<Change>) -> Result<(), DiskError> {
        if !self.is_durable() {
            return Ok(());
        }
        if let Some(failure) = self.failure() {
            return Err(failure);
        }
        let disk = self.clone();
        blocking(move || disk.commit(changes))
            .await
            .inspect_err(|error| self.fail(error))
    }

    /// Makes a small write, which marks the disk as failed if it is.
    pub(super) async fn probe(&self) {
        let _ = self.write(vec![Change::Put(PROBE, Vec::new())]).await;
    }

    pub(super) fn failure(&self) -> Option<DiskError> {
        self.file.as_ref()?.failure.borrow().clone().map(DiskError)
    }

    /// Marks the disk as failed. The first reason is kept.
    pub(super) fn fail(&self, error: &DiskError) {
        if let Some(file) = &self.file {
            file.failure
                .send_modify(|failure| _ = failure.get_or_insert_with(|| error.0.clone()));
        }
    }

    /// Waits until the disk has failed, or until it has not.
    pub(super) async fn until_failed_is(&self, is_failed: bool) {
        if let Some(file) = &self.file {
            let mut failure = file.failure.subscribe();
            let _ = failure
                .wait_for(|failure| failure.is_some() == is_failed)
                .await;
        }
    }

    /// Opens the file again, and clears the failure if it can be written.
    ///
    /// Whatever was read from the disk before must be read again.
    pub(super) async fn reopen(&self) -> Result<(), DiskError> {
        let Some(file) = self.file.clone() else {
            return Ok(());
        };
        let disk = self.clone();
        blocking(move || {
            file.database.store(None);
            file.open()?;
            // The file may have been deleted to make space. Without its votes, this node must not
            // continue as the same voter.
            let owner = disk.get::<(String, VoterId)>(OWNER)?;
            if owner.is_none_or(|(_, id)| id != disk.id) {
                return Err(file.error("it was replaced; restart the node"));
            }
            disk.commit(vec![Change::Put(PROBE, vec![0; RESERVE_BYTES])])?;
            disk.commit(vec![Change::Delete(PROBE)])?;
            file.failure.send_replace(None);
            Ok(())
        })
        .await
    }

    fn commit(&self, changes: Vec<Change>) -> Result<(), DiskError> {
        self.with(|database| {
            let transaction = database.begin_write()?;
            let mut values = transaction.open_table(VALUES)?;
            let mut log = transaction.open_table(LOG)?;
            let mut writes: u64 = 0;
            for change in changes {
                match change {
                    Change::Put(key, value) => drop(values.insert(key, &*value)?),
                    Change::Delete(key) => drop(values.remove(key)?),
                    Change::Append(index, entry) => drop(log.insert(index, &*entry)?),
                    Change::Remove(range) => log.retain_in(range, |_, _| false)?,
                    Change::Count => {
                        let stored = values
                            .get(WRITES)?
                            .map(|it| cbor::decode::<u64>(it.value()));
                        writes = stored.transpose()?.unwrap_or_default() + 1;
                        values.insert(WRITES, &*cbor::encode(&writes))?;
                    }
                }
            }
            drop((values, log));
            transaction.commit()?;
            // Only now may other nodes learn the count. Otherwise a crash would look like a restore.
            if let Some(file) = &self.file {
                file.writes.fetch_max(writes, Ordering::AcqRel);
            }
            Ok(())
        })
    }

    /// Records the member list whenever it changes.
    pub(super) async fn remember(self, membership: Arc<Membership>) {
        let mut changes = membership.changes();
        let mut stored = Remembered::default();
        loop {
            let size = membership.size.load(Ordering::Relaxed);
            let mut addresses: Vec<_> = membership
                .snapshot()
                .members
                .iter()
                .map(|member| member.node.addr)
                .collect();
            for absent in &stored.addresses {
                if addresses.len() < size && !addresses.contains(absent) {
                    addresses.push(*absent);
                }
            }
            if std::mem::replace(&mut stored, Remembered { addresses, size }) != stored {
                while self
                    .write(vec![Change::put(MEMBERS, &stored)])
                    .await
                    .is_err()
                {
                    self.until_failed_is(false).await;
                }
            }
            if changes.changed().await.is_err() {
                return;
            }
        }
    }
}

fn create(path: &Path) -> Result<Database, Failure> {
    #[cfg(feature = "testkit")]
    if let Some(machine) = crate::base::sim::machine() {
        return Ok(machine.open(path)?);
    }
    path.parent().map_or(Ok(()), std::fs::create_dir_all)?;
    let is_new = !path.try_exists()?;
    let created = Database::builder().set_cache_size(CACHE_BYTES).create(path);
    // A full disk leaves a new file without its header, and redb would never open that.
    if is_new && matches!(created, Err(DatabaseError::Storage(_))) {
        let _ = std::fs::remove_file(path);
    }
    Ok(created?)
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, DiskError> + Send + 'static,
) -> Result<T, DiskError> {
    if is_simulated() {
        return work();
    }
    task::spawn_blocking(work)
        .await
        .map_err(|error| DiskError(error.to_string()))?
}
