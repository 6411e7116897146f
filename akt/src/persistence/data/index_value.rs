//! Computes the indexed values of stored entities, for the build of an index.

use super::load::Replica;
use super::{DataError, StoredEntity, StoredKind};
use crate::persistence::StoreError;
use crate::persistence::index::IndexSpec;
use crate::persistence::store::{Activation, FillValue, Store};

const UNSTABLE: &str = "its value differs between loads, as with a random or clock-based default; \
                        write the grain to store the value";

impl StoredKind {
    pub(crate) async fn unencrypted_store(&self) -> Result<&dyn Store, StoreError> {
        Ok(&*self.journal.connect().await?.unencrypted)
    }

    /// Returns how often this node has seen the store go back in time.
    pub(crate) fn restores(&self) -> u32 {
        self.journal.restore_detector.restores()
    }

    /// Waits until there have been more than `known` restores.
    pub(crate) async fn restored(&self, known: u32) {
        self.journal.restore_detector.restored(known).await;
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
            self.value_in(index, &row, &mut replica)
        });
        self.kind.run_user_code(load).await
    }

    /// Like [`fill_value`](Self::fill_value), but fails if a second load of the row gives another value.
    pub(crate) async fn stable_fill_value(
        &self,
        index: &IndexSpec,
    ) -> Result<Option<FillValue>, DataError> {
        let load = Box::pin(async {
            let (row, mut replica) = self.load_current().await?;
            let value = self.value_in(index, &row, &mut replica)?;
            drop(replica);
            let mut second = self.load(&row, row.last_event).await?;
            // A write may have deleted the events since the first load.
            if second.problem.is_none() && self.value_in(index, &row, &mut second)? != value {
                return Err(DataError::Invalid(UNSTABLE.to_owned()));
            }
            Ok(value)
        });
        self.kind.run_user_code(load).await
    }

    pub(super) fn value_in(
        &self,
        index: &IndexSpec,
        row: &Activation,
        replica: &mut Replica,
    ) -> Result<Option<FillValue>, DataError> {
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
    }
}
