//! Deletes the idempotency keys of ended retries, failed calls and cleared entries of the list of suspended sagas,
//! without activating their entities.
//!
//! An entity that writes such a record also writes a *task*: a due record of an entity of the kind
//! [`KIND`], which is never activated. Any node may run a task, and running it twice does no harm.

use bytes::Bytes;

use super::JobProgress;
use crate::base::limits::{FAILED_CALL_RETENTION, STORE_PAGE};
use crate::persistence::journal::Journal;
use crate::persistence::keys::key_scan::remove_retry_keys;
use crate::persistence::records::format;
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::store::{DueBy, EntityId, IndexedStore, Record, RecordId, bounded, millis};
use crate::persistence::{FailedCall, Store, StoreError, StoreErrorKind};

/// The key of such an entity is the kind whose records it cleans up.
const KIND: &str = format::EXPIRY_KIND;

/// The length of a failed call's record name: a prefix, its time, and two numbers that make it
/// unique within its entity.
const FAILURE_NAME_BYTES: usize = 25;

/// The length of a [key task](key_task)'s name before its entity's key: a prefix and the due time.
const KEY_TASK_NAME_BYTES: usize = 1 + size_of::<u64>();

pub(in crate::persistence) fn task_owner(kind: &str) -> EntityId {
    EntityId::new(KIND, kind.as_bytes().to_vec())
}

impl EntityId {
    /// Returns the slice in which a partitioned store should keep this entity's record `name`.
    ///
    /// That is the entity's own slice, except for the tasks that delete expired idempotency keys. One
    /// entity owns those of a whole kind, so each belongs in the slice of the entity that wrote it. akt
    /// reads them by their due times and removes them by name, but never needs them in a range of names.
    #[must_use]
    pub fn record_slice(&self, name: &[u8]) -> u16 {
        if self.has_spread_records()
            && RecordKind::Key.matches(name)
            && let Some(key) = name.get(KEY_TASK_NAME_BYTES..)
            && let Ok(kind) = str::from_utf8(&self.key)
        {
            return Self::new(kind, key.to_vec()).slice();
        }
        self.slice()
    }

    /// Returns `true` if this entity's due records can be in any [slice](Self::record_slice).
    ///
    /// Their order does not matter. [`IndexedStore::due_in_order`] may return any of those that are
    /// due, so that hosts which work off a backlog get different ones.
    #[must_use]
    pub fn has_spread_records(&self) -> bool {
        &*self.kind == KIND
    }
}

/// Returns the task that deletes the expired retry keys of `entity` at `due`.
pub(in crate::persistence) fn key_task(entity: &EntityId, due: u64) -> Record {
    Record {
        entity: task_owner(&entity.kind),
        name: RecordKind::Key.name(&[&due.to_be_bytes(), &entity.key]),
        data: Bytes::new(),
        due: Some(due),
    }
}

/// Returns the record of a failed call, and the task that lists it and later deletes it.
///
/// The error is in the entity's own record, so that erasing the entity erases it too.
pub(in crate::persistence) fn failure_records(
    entity: &EntityId,
    unique: [u64; 2],
    time: u64,
    data: Bytes,
) -> [Record; 2] {
    let unique = unique.map(u64::to_be_bytes);
    let name = RecordKind::Failure.name(&[&time.to_be_bytes(), unique.as_flattened()]);
    let task = Record {
        entity: task_owner(&entity.kind),
        name: [&name[..], &entity.key].concat().into(),
        data: Bytes::new(),
        due: Some(time + millis(FAILED_CALL_RETENTION)),
    };
    let failure = Record {
        entity: entity.clone(),
        name,
        data,
        due: None,
    };
    [failure, task]
}

/// Returns the task that deletes the cleared entries in the list of suspended sagas of `kind`. The
/// ID only keeps sagas from writing the same row.
#[cfg(feature = "saga")]
pub(crate) fn suspended_sagas_task(kind: &str, id: &str) -> Record {
    Record {
        entity: task_owner(kind),
        name: RecordKind::SuspendedCleanup.name(&[id.as_bytes()]),
        data: Bytes::new(),
        due: Some(1),
    }
}

/// Returns the entity that a task is about. Its key follows the first `skip` bytes of the name.
fn subject(task: &Record, skip: usize) -> Option<EntityId> {
    let kind = str::from_utf8(&task.entity.key).ok()?;
    Some(EntityId::new(kind, task.name.get(skip..)?.to_vec()))
}

fn failure_of(task: &Record) -> Option<RecordId> {
    RecordKind::Failure.matches(&task.name).then_some(())?;
    Some(RecordId {
        entity: subject(task, FAILURE_NAME_BYTES)?,
        name: task.name.slice(..FAILURE_NAME_BYTES),
    })
}

/// Returns the first `limit` failed calls of `kind` from the time `since` on, oldest first.
pub(crate) async fn failed_calls(
    journal: &Journal,
    kind: &str,
    since: u64,
    limit: usize,
) -> Result<Vec<FailedCall>, StoreError> {
    let store = &*journal.connect().await?.store;
    let owner = task_owner(kind);
    let end = RecordKind::Failure.end();
    let mut after = RecordKind::Failure.name(&[&since.to_be_bytes()]);
    let mut calls = Vec::new();
    while calls.len() < limit {
        let wanted = STORE_PAGE.min(limit - calls.len());
        let tasks = bounded(store.scan(&owner, &after, &end, wanted)).await?;
        let Some(last) = tasks.last() else { break };
        after = last.name.clone();
        let mut found = bounded(store.find(tasks.iter().filter_map(failure_of).collect())).await?;
        found.sort_by(|a, b| a.name.cmp(&b.name));
        // The record of an erased entity is missing or empty.
        for record in found.iter().filter(|record| !record.data.is_empty()) {
            let corrupt = |reason| StoreError::new(StoreErrorKind::Corrupt, reason);
            calls.push(FailedCall::decode(&record.data).map_err(corrupt)?);
        }
    }
    Ok(calls)
}

/// Runs the tasks of `kind` that are due.
pub(super) async fn run_due(
    store: &dyn Store,
    kind: Bytes,
    now: u64,
    progress: &JobProgress,
) -> Result<(), StoreError> {
    let entity = EntityId::new(KIND, kind.clone());
    let due = DueBy { entity, now };
    let mut previous = Vec::new();
    let mut has_cleared_entries = false;
    loop {
        let tasks = bounded(store.due_in_order(vec![due.clone()], STORE_PAGE)).await?;
        // The same page again means that its tasks cannot be deleted now.
        if tasks.is_empty() || tasks == previous {
            break;
        }
        run_tasks(store, &tasks, now).await?;
        progress.add(tasks.len());
        has_cleared_entries |= tasks
            .iter()
            .any(|task| RecordKind::SuspendedCleanup.matches(&task.name));
        previous = tasks;
    }
    // This follows the removal of the tasks, so an entry that it misses still has one. After a
    // crash in between, the kind's next task covers the entries.
    if has_cleared_entries {
        delete_cleared(store, &EntityId::new(format::SUSPENDED_SAGAS_KIND, kind)).await?;
    }
    Ok(())
}

/// The data of an entry that may be deleted. Every release lists a saga with other data, so `remove`
/// spares the entry of one that was suspended again meanwhile.
pub(crate) const CLEARED: &[u8] = &[2];

/// Deletes the records of `list` that are [`CLEARED`].
async fn delete_cleared(store: &dyn IndexedStore, list: &EntityId) -> Result<(), StoreError> {
    // Names that start with a zero byte belong to the encrypted store.
    let mut after = Bytes::from_static(&[1]);
    loop {
        let mut page = bounded(store.scan(list, &after, &[u8::MAX], STORE_PAGE)).await?;
        let Some(last) = page.last() else {
            return Ok(());
        };
        after = last.name.clone();
        page.retain(|entry| entry.data == CLEARED);
        if !page.is_empty() {
            bounded(store.remove(page)).await?;
        }
    }
}

async fn run_tasks(store: &dyn IndexedStore, tasks: &[Record], now: u64) -> Result<(), StoreError> {
    for task in tasks {
        if RecordKind::Key.matches(&task.name)
            && let Some(entity) = subject(task, KEY_TASK_NAME_BYTES)
        {
            remove_retry_keys(store, &entity, now).await?;
        }
    }
    let failures = tasks.iter().filter_map(failure_of).collect();
    let failures = bounded(store.find(failures)).await?;
    bounded(store.remove(failures)).await?;
    // The tasks go last, so that a crash cannot leave records without one.
    bounded(store.remove(tasks.to_vec())).await
}

#[cfg(test)]
mod tests {
    use super::{EntityId, key_task};

    #[test]
    fn key_task_is_in_the_slice_of_its_writer() {
        for key in ["", "a", "b", "c"] {
            let writer = EntityId::new("Account", key);
            let task = key_task(&writer, 7);
            assert_eq!(task.entity.record_slice(&task.name), writer.slice());
            assert_eq!(task.entity.record_slice(b"f"), task.entity.slice());
            assert_eq!(writer.record_slice(&task.name), writer.slice());
        }
    }
}
