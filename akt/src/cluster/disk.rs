//! A node's data directory: one redb file of CBOR values, in the format `akt.cluster.1`.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use redb::{Database, ReadableDatabase, ReadableTable, TableDefinition};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::base::rng::Rng;
use crate::base::{is_simulated, time};
use crate::cluster::contacts::Remembered;
use crate::cluster::error::JoinError;
use crate::cluster::member::{Member, Metadata};
use crate::cluster::membership::Membership;
use crate::dispatch::task;
use crate::remote::cbor;

const FORMAT: &str = "akt.cluster.1";
const VALUES: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("values");
const LOG: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("log");
const CACHE_BYTES: usize = 1024 * 1024;

pub(super) const MEMBERS: &str = "members";

/// Metadata keys that describe a member as a potential voter.
const VOTER_ID: &str = "akt.voter";
const HAS_DISK: &str = "akt.disk";

impl Member {
    pub(crate) fn voter_id(&self) -> Option<u64> {
        self.metadata(VOTER_ID)?.parse().ok()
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

#[derive(Clone)]
pub(super) struct Disk {
    /// Identifies the stored data. A node that has lost it is a new voter, and so never votes twice.
    pub(super) id: u64,
    file: Option<Arc<(PathBuf, ArcSwapOption<Database>)>>,
}

impl Disk {
    /// Returns a disk that stores nothing.
    pub(super) fn none() -> Self {
        Self {
            id: Rng::from_os().next_u64(),
            file: None,
        }
    }

    pub(super) async fn open(folder: PathBuf, cluster: String) -> Result<Self, DiskError> {
        let (path, id) = (folder.join("cluster.redb"), Self::none().id);
        blocking(move || {
            let invalid = |reason: String| DiskError(format!("{path:?}: {reason}"));
            let database = create(&path).map_err(|error| invalid(error.to_string()))?;
            let mut disk = Self {
                id,
                file: Some(Arc::new((path.clone(), ArcSwapOption::new(Some(database))))),
            };
            if disk.with(|database| Ok(database.begin_read()?.list_tables()?.next().is_none()))? {
                disk.commit(vec![
                    Change::put("format", &FORMAT),
                    Change::put("owner", &(&cluster, id)),
                ])?;
            }
            if disk.get::<String>("format")?.as_deref() != Some(FORMAT) {
                return Err(invalid(
                    "unknown format; it may be from a newer version".to_owned(),
                ));
            }
            let (owner, id): (String, u64) = disk.get("owner")?.unwrap_or_default();
            if owner != cluster {
                return Err(invalid(format!("it belongs to the cluster {owner:?}")));
            }
            disk.id = id;
            Ok(disk)
        })
        .await
    }

    pub(super) fn is_durable(&self) -> bool {
        self.file.is_some()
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
        let Some(database) = self.file.as_ref().and_then(|file| file.1.swap(None)) else {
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
        let Some((path, database)) = self.file.as_deref() else {
            return Ok(T::default());
        };
        database
            .load_full()
            .ok_or_else(|| "closed".into())
            .and_then(|database| work(&database))
            .map_err(|error| DiskError(format!("{path:?}: {error}")))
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
        let disk = self.clone();
        blocking(move || disk.commit(changes)).await
    }

    fn commit(&self, changes: Vec<Change>) -> Result<(), DiskError> {
        self.with(|database| {
            let transaction = database.begin_write()?;
            let (mut values, mut log) = (
                transaction.open_table(VALUES)?,
                transaction.open_table(LOG)?,
            );
            for change in changes {
                match change {
                    Change::Put(key, value) => drop(values.insert(key, &*value)?),
                    Change::Delete(key) => drop(values.remove(key)?),
                    Change::Append(index, entry) => drop(log.insert(index, &*entry)?),
                    Change::Remove(range) => log.retain_in(range, |_, _| false)?,
                }
            }
            drop((values, log));
            Ok(transaction.commit()?)
        })
    }

    /// Records the member list whenever it changes.
    pub(super) async fn remember(self, membership: Arc<Membership>) {
        let (mut changes, mut stored) = (membership.changes(), Remembered::default());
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
            if std::mem::replace(&mut stored, Remembered { addresses, size }) != stored
                && let Err(error) = self.write(vec![Change::put(MEMBERS, &stored)]).await
            {
                tracing::warn!(%error, "failed to store the member list");
            }
            if changes.changed().await.is_err() {
                return;
            }
        }
    }
}

fn create(path: &Path) -> Result<Arc<Database>, Failure> {
    #[cfg(feature = "testkit")]
    if let Some(machine) = crate::base::sim::machine() {
        return Ok(machine.open(path)?);
    }
    path.parent().map_or(Ok(()), std::fs::create_dir_all)?;
    Ok(Arc::new(
        Database::builder()
            .set_cache_size(CACHE_BYTES)
            .create(path)?,
    ))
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
