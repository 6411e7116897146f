//! Deletes the entries that durable collections have given up, without activating their entities.
//!
//! A *generation* is the set of entries that one collection has between two clears. Their names share a
//! prefix, which the entity never uses again. Only the state refers to it, so the entries are unreachable
//! as soon as any release deletes the state, and deleting them needs no fence.
//!
//! The write that drops a generation also puts a task, as for [expiry](super::expiry). Any node may run
//! it, any number of times. These tasks have a kind of their own.

use std::mem::take;

use bytes::Bytes;

use super::JobProgress;
use crate::persistence::records::format::GENERATIONS_KIND as KIND;
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::store::{
    ENTRY_PREFIX, EntityId, EntryStore, PageLimit, RangeRemoval, Record, RecordRange, bounded,
};
use crate::persistence::{Store, StoreError};

/// The length of a generation's prefix: [`ENTRY_PREFIX`] and an ID.
pub(crate) const PREFIX_BYTES: usize = 17;

/// The size at which a batch of deletions is committed. On SQLite, other writes wait for it.
const BATCH: PageLimit = PageLimit {
    count: 1024,
    ..PageLimit::DEFAULT
};

/// Returns the task that deletes the entries of `entity` whose names start with `prefix`.
pub(crate) fn deletion_task(entity: &EntityId, prefix: &[u8]) -> Record {
    debug_assert!(
        prefix.len() == PREFIX_BYTES && RecordKind::Entry.matches(prefix),
        "not the prefix of a generation"
    );
    let id = prefix.get(1..).unwrap_or_default();
    Record {
        entity: EntityId::new(KIND, entity.kind.as_bytes().to_vec()),
        name: RecordKind::GenerationCleanup.name(&[id, &entity.key]),
        data: Bytes::new(),
        due: Some(1),
    }
}

/// Returns the entries that a task deletes.
fn subject(task: &Record) -> Option<RecordRange> {
    let kind = str::from_utf8(&task.entity.key).ok()?;
    let entity = EntityId::new(kind, task.name.get(PREFIX_BYTES..)?.to_vec());
    let prefix = [&[ENTRY_PREFIX][..], task.name.get(1..PREFIX_BYTES)?].concat();
    Some(RecordRange {
        limit: BATCH,
        ..RecordRange::with_prefix(entity, &prefix)
    })
}

/// Returns the tasks that delete all entries of `entity`, reading at most one page per generation. The
/// state is of no use here, because it may be corrupt or erased.
///
/// The tasks belong in a write that deletes the state, and whose sequence was read before this call.
pub(in crate::persistence) async fn deletion_tasks(
    store: &dyn Store,
    entity: &EntityId,
) -> Result<Vec<Record>, StoreError> {
    let mut tasks = Vec::new();

    let mut next = Some(RecordRange::with_prefix(entity.clone(), &[ENTRY_PREFIX]));
    while let Some(range) = next {
        let page = bounded(store.range(range.clone())).await;
        let page = page.map_err(StoreError::unwritten)?;
        let mut prefixes: Vec<_> = page
            .records
            .iter()
            .filter_map(|entry| entry.name.get(..PREFIX_BYTES))
            .collect();
        prefixes.dedup();
        tasks.extend(prefixes.iter().map(|prefix| deletion_task(entity, prefix)));
        next = range.after(&page);
        if let Some(rest) = &mut next
            && let Some(last) = prefixes.last()
        {
            rest.start = RecordRange::with_prefix(entity.clone(), last).end;
        }
    }
    Ok(tasks)
}

/// Runs the tasks of `kind`.
pub(super) async fn run_due(
    store: &dyn Store,
    kind: Bytes,
    progress: &JobProgress,
) -> Result<(), StoreError> {
    // A single pass keeps a kind that adds tasks all the time from holding up the others.
    let mut next = Some(RecordRange::with_prefix(
        EntityId::new(KIND, kind),
        &[RecordKind::GenerationCleanup.prefix()],
    ));
    while let Some(range) = next {
        let tasks = bounded(store.range(range.clone())).await?;
        next = range.after(&tasks);
        let mut batch = Batch::default();
        for task in &tasks.records {
            batch.add(store, task).await?;
        }
        batch.commit(store).await?;
        progress.add(tasks.records.len());
        // The tasks go last, so that a crash cannot leave entries without one.
        bounded(store.remove(tasks.records)).await?;
    }
    Ok(())
}

/// Deletions that share a commit, so that a small generation does not cost one of its own.
#[derive(Default)]
struct Batch {
    ranges: Vec<RangeRemoval>,
    count: usize,
    bytes: usize,
}

impl Batch {
    /// Adds the entries of `task` a page at a time, and commits whenever the batch is full.
    async fn add(&mut self, store: &dyn EntryStore, task: &Record) -> Result<(), StoreError> {
        let Some(whole) = subject(task) else {
            return Ok(());
        };
        let mut next = Some(whole.clone());
        while let Some(range) = next {
            let page = bounded(store.range(range.clone())).await?;
            next = range.clone().after(&page);
            self.count += page.records.len();
            self.bytes += page
                .records
                .iter()
                .map(|entry| entry.data.len())
                .sum::<usize>();
            let names = match &next {
                Some(rest) => range.start..rest.start.clone(),
                // A failover may have brought earlier pages back.
                None => whole.start.clone()..range.end,
            };
            self.ranges.push(RangeRemoval {
                entity: range.entity,
                start: names.start,
                end: names.end,
                require: task.id(),
            });
            if self.count >= BATCH.count || self.bytes >= BATCH.bytes {
                self.commit(store).await?;
            }
        }
        Ok(())
    }

    async fn commit(&mut self, store: &dyn EntryStore) -> Result<(), StoreError> {
        let batch = take(self);
        if batch.ranges.is_empty() {
            return Ok(());
        }
        bounded(store.remove_ranges(batch.ranges)).await
    }
}
