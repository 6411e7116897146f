//! Tells a refused claim from a stale writer. A store reports both as a conflict.

use bytes::Bytes;

use super::declared_name;
use crate::actor::{StoreError, StoreErrorKind};
use crate::persistence::journal::Connection;
use crate::persistence::store::{
    EntityId, IndexChange, IndexId, IndexScan, IndexState, Store, ValueRange, Write, WriteOutcome,
    bounded,
};

/// How often writes are submitted while their conflict has no visible cause.
const ATTEMPTS: usize = 8;

#[derive(PartialEq, Eq)]
struct Claim {
    index: IndexId,
    value: Bytes,
}

pub(in crate::persistence) fn has_claims(write: &Write) -> bool {
    let mut updates = write.indexes.iter();
    updates.any(|update| matches!(update.change, IndexChange::Claim(_)))
}

/// Like [`submit_claims`], for a write outside of a transaction.
pub(in crate::persistence) async fn submit_claim(
    connection: &Connection,
    write: &Write,
    bytes: usize,
) -> Result<WriteOutcome, StoreError> {
    let submit = || {
        connection
            .writes
            .submit(write.entity.clone(), write.clone(), bytes)
    };
    submit_claims(&*connection.store, std::slice::from_ref(write), submit).await
}

/// Calls `submit`, which must commit all of `writes` or none. Fails with [`StoreErrorKind::Taken`] or
/// [`StoreErrorKind::IndexIncomplete`] if a claim is refused and no writer is stale.
pub(in crate::persistence) async fn submit_claims<F>(
    store: &dyn Store,
    writes: &[Write],
    submit: impl Fn() -> F,
) -> Result<WriteOutcome, StoreError>
where
    F: Future<Output = Result<WriteOutcome, StoreError>>,
{
    for _ in 0..ATTEMPTS {
        let outcome = submit().await?;
        if outcome != WriteOutcome::Conflict {
            return Ok(outcome);
        }
        let refusal = bounded(find_refusal(store, writes)).await;
        // With the current state, the handler of a stale activation may not have made this claim.
        let is_current = bounded(are_current(store, writes)).await;
        if !is_current.map_err(StoreError::unwritten)? {
            break;
        }
        // Otherwise the build has finished since, or the value was released or went to a failed write.
        if let Some(error) = refusal.map_err(StoreError::unwritten)? {
            return Err(error);
        }
    }
    Ok(WriteOutcome::Conflict)
}

/// Returns why `writes` cannot have a value that they claim.
async fn find_refusal(
    store: &dyn Store,
    writes: &[Write],
) -> Result<Option<StoreError>, StoreError> {
    let mut claims = claims_of(writes);
    while let Some(claim) = claims.pop() {
        let Claim { index, value } = &claim;
        let refusal = |kind| Some(StoreError::new(kind, declared_name(&index.name)));
        if claims.contains(&claim) {
            return Ok(refusal(StoreErrorKind::Taken));
        }
        let scan = IndexScan::new(index.clone(), ValueRange::Equal(value.clone()), 1);
        let found = store.scan_index(scan).await?;
        // This comes first, because the entries of an incomplete index may be out of date.
        if found.state != IndexState::Complete {
            return Ok(refusal(StoreErrorKind::IndexIncomplete));
        }
        if found
            .rows
            .iter()
            .any(|row| !releases(writes, index, &row.key))
        {
            return Ok(refusal(StoreErrorKind::Taken));
        }
    }
    Ok(None)
}

fn claims_of(writes: &[Write]) -> Vec<Claim> {
    let mut claims = Vec::new();
    for write in writes {
        for update in &write.indexes {
            if let IndexChange::Claim(value) = &update.change {
                claims.push(Claim {
                    index: IndexId::new(&*write.entity.kind, &*update.name),
                    value: value.clone(),
                });
            }
        }
    }
    claims
}

/// Returns `true` if one of `writes` replaces the value of the entity with this key.
fn releases(writes: &[Write], index: &IndexId, key: &Bytes) -> bool {
    writes
        .iter()
        .filter(|write| write.entity.kind == index.kind && write.entity.key == *key)
        .flat_map(|write| &write.indexes)
        .any(|update| update.name == index.name && update.change != IndexChange::Keep)
}

async fn are_current(store: &dyn Store, writes: &[Write]) -> Result<bool, StoreError> {
    for write in writes {
        let EntityId { kind, key } = &write.entity;
        let rows = store.list(kind, key, 1).await?;
        let is_current = rows.first().is_some_and(|row| {
            row.key == *key && row.epoch == write.epoch && row.sequence == write.sequence
        });
        if !is_current {
            return Ok(false);
        }
    }
    Ok(true)
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::future::ready;

    use super::*;
    use crate::persistence::MemoryStore;
    use crate::persistence::index::IndexSpec;
    use crate::persistence::store::LogSync;

    /// Returns how often a claim is submitted if the first `conflicts` attempts conflict.
    async fn attempts(epoch: u64, conflicts: usize) -> usize {
        let store = MemoryStore::new();
        let entity = EntityId::new("Room", vec![1]);
        store
            .activate(vec![entity.clone()], LogSync::Awaited)
            .await
            .unwrap();
        let claim = IndexChange::Claim(Bytes::from_static(b"a"));
        let mut write = Write::new(entity, epoch, 0);
        write.indexes = vec![IndexSpec::new::<u8>("slug", true, 1).update(claim)];
        let index = IndexId::new("Room", &*write.indexes[0].name);
        let indexes: &dyn Store = &store;
        indexes.begin_build(index.clone(), 1).await.unwrap();
        indexes.finish_build(index, 1, Bytes::new()).await.unwrap();
        let count = Cell::new(0);
        let submit = || {
            count.set(count.get() + 1);
            ready(Ok(if count.get() > conflicts {
                WriteOutcome::Committed
            } else {
                WriteOutcome::Conflict
            }))
        };
        submit_claims(&store, &[write], submit).await.unwrap();
        count.get()
    }

    #[tokio::test(start_paused = true)]
    async fn conflict_without_a_holder_is_retried_unless_the_writer_is_stale() {
        assert_eq!(attempts(1, 1).await, 2);
        assert_eq!(attempts(1, usize::MAX).await, ATTEMPTS);
        assert_eq!(attempts(7, 1).await, 1);
    }
}
