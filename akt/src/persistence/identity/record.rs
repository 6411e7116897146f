//! Reads and writes the entities in which the checks record what has run on a store.

use bytes::Bytes;

use crate::actor::StoreError;
use crate::persistence::Store;
use crate::persistence::records::format::{SCHEMA_KIND, rejected};
use crate::persistence::store::{
    EntityId, LogSync, Snapshot, Write, WriteOutcome, bounded, unavailable,
};

fn record_id(key: &str) -> EntityId {
    EntityId::new(SCHEMA_KIND, key.to_owned())
}

pub(in crate::persistence) async fn stored_record(
    store: &dyn Store,
    key: &str,
) -> Result<Option<Bytes>, StoreError> {
    let row = bounded(store.read(&record_id(key))).await;
    let row = row.map_err(StoreError::unwritten)?;
    Ok(row.and_then(|row| row.snapshot.state))
}

/// Fences the other writers of a record, and returns the write that replaces it.
pub(in crate::persistence) async fn begin_write(
    store: &dyn Store,
    key: &str,
    replace: impl FnOnce(Option<Bytes>) -> Result<Bytes, StoreError>,
) -> Result<Write, StoreError> {
    let id = record_id(key);
    let row = bounded(store.activate(vec![id.clone()], LogSync::Awaited))
        .await?
        .pop();
    let row = row.unwrap_or_default();
    let mut write = Write::new(id, row.epoch, row.sequence);
    let state = Some(replace(row.snapshot.state)?);
    write.snapshot = Some(Snapshot { state, event: 0 });
    Ok(write)
}

/// A conflict with another node is a transient error.
pub(in crate::persistence) async fn commit(
    store: &dyn Store,
    writes: Vec<Write>,
) -> Result<(), StoreError> {
    if writes.is_empty() {
        return Ok(());
    }
    let outcomes = bounded(store.commit(writes)).await?;
    if outcomes.contains(&WriteOutcome::Conflict) {
        return Err(unavailable("another node is recording its schemas"));
    }
    if outcomes.contains(&WriteOutcome::NoKey) {
        return Err(rejected("cannot read the data key of a schema"));
    }
    Ok(())
}
