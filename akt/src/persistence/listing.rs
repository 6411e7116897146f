//! Lists that akt keeps in a store for its own use.
//!
//! Every store can query an entity's due records. So a list is an entity that is never activated, and
//! its entries are records that are always due.

use super::StoreError;
use super::store::{EntityId, Record, Store};

const ALWAYS_DUE: u64 = 0;

/// Returns the record that adds `name` to `list`.
#[cfg(any(feature = "encryption", feature = "saga"))]
pub(crate) fn entry(list: EntityId, name: bytes::Bytes) -> Record {
    Record {
        entity: list,
        name,
        data: bytes::Bytes::new(),
        due: Some(ALWAYS_DUE),
    }
}

/// Returns the first `limit` entries of `list`.
pub(crate) async fn first(
    store: &dyn Store,
    list: &EntityId,
    limit: usize,
) -> Result<Vec<Record>, StoreError> {
    store.due(list, ALWAYS_DUE, limit).await
}
