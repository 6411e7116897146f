//! Maintains the indexes in a repair.

use bytes::Bytes;

use super::{DataError, StoredEntity};
use crate::actor::{StoreError, StoreErrorKind};
use crate::persistence::index::{IndexSpec, build_request};
use crate::persistence::store::{
    Activation, IndexChange, IndexId, IndexScan, IndexState, ValueRange, Write, bounded,
};

impl StoredEntity {
    /// Adds the values of the state that `write` leads to. It sets all of them, because the old state
    /// may be unreadable. The store itself removes those of a deleted state.
    pub(super) async fn with_index_updates(&self, mut write: Write) -> Result<Write, DataError> {
        let options = self.kind.types.options();
        if !options.has_indexes() || !write.changes_state() {
            return Ok(write);
        }
        let row = Activation {
            snapshot: write.snapshot.clone().unwrap_or_default(),
            ..Activation::default()
        };
        let load = self.load(&row, write.last_event);
        let mut replica = match self.kind.run_user_code(load).await {
            Ok(replica) => replica,
            // Without updates, the write makes the indexes stale, and a host builds them again.
            Err(DataError::NotHosted(_)) => return Ok(write),
            Err(error) => return Err(error),
        };
        for index in options.indexes() {
            let change = match replica.problem {
                // A later event fails too, and the repair of the last one sets the values.
                Some(_) => IndexChange::Keep,
                None => index.change_to(index.value(replica.grain.fields())?),
            };
            let change = match change {
                IndexChange::Claim(value) => Box::pin(self.unique_change(index, value)).await?,
                change => Some(change),
            };
            write
                .indexes
                .extend(change.map(|change| index.update(change)));
        }
        Ok(write)
    }

    /// An incomplete index refuses claims, but may be blocked until a repair replaces a duplicate. Such a
    /// repair has no update, which makes the index stale, so that a new build checks the value.
    async fn unique_change(
        &self,
        index: &IndexSpec,
        value: Bytes,
    ) -> Result<Option<IndexChange>, DataError> {
        let id = IndexId::new(&*self.id.kind, index.stored_name());
        let scan = IndexScan::new(id.clone(), ValueRange::Equal(value.clone()), 1);
        let store = self.kind.store().await?;
        let found = bounded(store.scan_index(scan))
            .await
            .map_err(StoreError::unwritten)?;
        if found.state == IndexState::Complete {
            return Ok(Some(IndexChange::Claim(value)));
        }
        build_request(&self.kind.system, id).notify_one();
        match self.fill_value(index).await {
            Ok(Some(old)) if old.value.as_ref() == Some(&value) => Ok(Some(IndexChange::Keep)),
            Err(DataError::Store(error)) if error.is_transient() => Err(error.into()),
            _ if found.rows.iter().any(|row| row.key != self.id.key) => {
                Err(StoreError::new(StoreErrorKind::Taken, index.name).into())
            }
            _ => Ok(None),
        }
    }
}
