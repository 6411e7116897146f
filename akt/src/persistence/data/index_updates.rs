//! Maintains the indexes in a repair.

use super::{DataError, StoredEntity};
use crate::persistence::store::{Activation, IndexChange, Write};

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
            write.indexes.push(index.update(change));
        }
        Ok(write)
    }
}
