//! Computes the indexed values of stored entities, for the build of an index.

use super::{DataError, StoredEntity, StoredKind};
use crate::persistence::StoreError;
use crate::persistence::index::{IndexSpec, index_store};
use crate::persistence::store::{FillValue, SecondaryIndexStore};

impl StoredKind {
    pub(crate) async fn index_store(&self) -> Result<&dyn SecondaryIndexStore, StoreError> {
        index_store(self.store().await?)
    }

    /// Returns how often this node has seen the store go back in time.
    pub(crate) fn restores(&self) -> u32 {
        self.journal.restore_detector.restores()
    }
}

impl StoredEntity {
    /// Returns `None` if the entity has neither a state nor events.
    pub(crate) async fn fill_value(
        &self,
        index: &IndexSpec,
    ) -> Result<Option<FillValue>, DataError> {
        let load = Box::pin(async {
            let (row, mut replica) = self.load_current().await?;
            if let Some(problem) = &replica.problem {
                return Err(DataError::Invalid(problem.to_string()));
            }
            if row.snapshot.state.is_none() && row.last_event <= row.snapshot.event {
                return Ok(None);
            }
            let value = index.value(replica.grain.fields())?;
            Ok(Some(FillValue {
                key: self.id.key.clone(),
                epoch: row.epoch,
                sequence: row.sequence,
                value,
            }))
        });
        self.kind.run_user_code(load).await
    }
}
