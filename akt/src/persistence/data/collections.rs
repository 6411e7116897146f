//! Finds the collections of a stored grain.

use bytes::Bytes;

use super::{DataError, StoredEntity};
use crate::actor::StoredState;
use crate::persistence::collections::{EntryTypes, KeyState, fields_of};
use crate::persistence::jobs::generations::PREFIX_BYTES;
use crate::persistence::store::Record;

/// A durable map or log, as one version of the state describes it.
pub(crate) struct StoredCollection {
    pub(crate) name: &'static str,
    pub(crate) is_redacted: bool,
    pub(crate) types: EntryTypes,
    pub(crate) len: u64,
    /// `None` if no entry has a record yet.
    pub(crate) prefix: Option<Bytes>,
    /// The entries that are still in the state, such as those of a `Vec` that has not migrated.
    pub(super) inline: Vec<KeyState>,
}

impl StoredCollection {
    pub(super) fn all(state: &dyn StoredState) -> Vec<Self> {
        fields_of(state)
            .into_iter()
            .map(|field| Self {
                name: field.name,
                is_redacted: field.is_redacted,
                types: field.types,
                len: field.raw.len(),
                prefix: field.raw.prefix(),
                inline: field.raw.staged(),
            })
            .collect()
    }
}

pub(super) fn encoded_key(entry: &Record) -> &[u8] {
    entry.name.get(PREFIX_BYTES..).unwrap_or_default()
}

impl StoredEntity {
    /// Returns the collection in the field `name` of the current state.
    pub(crate) async fn collection(&self, name: &str) -> Result<StoredCollection, DataError> {
        let find = async {
            let (_, mut replica) = self.load_current().await?;
            if let Some(problem) = &replica.problem {
                return Err(DataError::Invalid(format!(
                    "the grain cannot be loaded: {problem}"
                )));
            }
            let all = StoredCollection::all(replica.grain.fields());
            let names: Vec<_> = all.iter().map(|it| it.name).collect();
            all.into_iter().find(|it| it.name == name).ok_or_else(|| {
                let kind = &self.id.kind;
                DataError::NotFound(format!(
                    "`{kind}` has no collection {name:?}; it has {names:?}"
                ))
            })
        };
        self.kind.run_user_code(find).await
    }
}
