//! Finds the entries of a collection that the running code would misread.

use super::values::ValueCheck;
use crate::actor::StoredState;
use crate::persistence::collections::fields_of;
use crate::persistence::data::collections::{StoredCollection, encoded_key};
use crate::persistence::data::{DataError, StoredEntity, read};
use crate::persistence::store::RecordRange;

/// Describes an element that a conversion has added to a collection, but that cannot become an entry.
/// The state decodes, but every activation then fails.
pub(super) fn unstorable_entry(state: &dyn StoredState) -> Option<String> {
    fields_of(state).into_iter().find_map(|field| {
        let error = field.raw.staged_bytes().err()?;
        Some(format!(
            "`{}` cannot become a collection: {}; first shrink or remove the element with the previous release",
            field.name,
            error.detail()
        ))
    })
}

impl ValueCheck {
    /// Describes the first entry that does not fit.
    pub(super) async fn entries(
        &self,
        entity: &StoredEntity,
        collection: &StoredCollection,
    ) -> Result<Option<String>, DataError> {
        let mut inline = collection.inline.iter();
        let problem = inline.find_map(|it| self.entry(collection, &it.key, it.value.as_ref()?));
        if problem.is_some() {
            return Ok(problem);
        }
        let Some(prefix) = &collection.prefix else {
            return Ok(None);
        };
        let store = entity.kind.store().await?;
        let mut next = Some(RecordRange::with_prefix(entity.id.clone(), prefix));
        while let Some(range) = next {
            let page = read(store.range(range.clone())).await?;
            let problem = page
                .records
                .iter()
                .find_map(|entry| self.entry(collection, encoded_key(entry), &entry.data));
            if problem.is_some() || range.is_reversed {
                return Ok(problem);
            }
            next = range.after(&page).map(|rest| RecordRange {
                is_reversed: !self.reads_all_entries,
                ..rest
            });
        }
        Ok(None)
    }

    fn entry(&self, collection: &StoredCollection, key: &[u8], value: &[u8]) -> Option<String> {
        let name = collection.name;
        let Some(key) = (collection.types.key_text)(key) else {
            return Some(format!("`{name}` has a key that does not fit its type"));
        };
        let mut decode = collection.types.read;
        let mismatch = self.compare(value, &mut decode)?;
        let key = if collection.is_redacted { "…" } else { &key };
        Some(format!("{name}[{key}]: {mismatch}"))
    }
}
