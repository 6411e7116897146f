//! The indexes that `#[index]` declares, and their values.

mod claims;
mod entry_checks;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::Notify;

pub(super) use self::claims::{has_claims, submit_claim, submit_claims};
pub(crate) use self::entry_checks::EntryChecks;
use super::records::format::rejected;
use super::store::{
    INDEX_VALUE_BYTES, IndexChange, IndexId, IndexRow, IndexScan, IndexState, IndexUpdate,
    SecondaryIndexStore, ValueRange, bounded,
};
use super::{DurableOptions, OrderedKey, StoreError};
use crate::actor::StoredState;
use crate::base::panic::{catch, discard};
use crate::persistence::ordered::layout::has_enum;
use crate::system::ActorSystem;

/// An index of the grains of kind `G`, by a value of type `V`. Pass it to `Node::index`.
///
/// `#[index]` on the field or method `slug` generates the function `G::by_slug`, which returns this.
pub struct Index<G, V> {
    pub(crate) spec: IndexSpec,
    types: PhantomData<fn(&G) -> V>,
}

impl<G, V> Index<G, V> {
    #[doc(hidden)]
    #[must_use]
    pub const fn new(spec: IndexSpec) -> Self {
        Self {
            spec,
            types: PhantomData,
        }
    }

    /// Returns the name of the field or method, as [`StoreError::taken_index`] reports it.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        self.spec.name
    }
}

impl<G, V> Clone for Index<G, V> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<G, V> Copy for Index<G, V> {}

impl<G, V> fmt::Debug for Index<G, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Index").field(&self.name()).finish()
    }
}

/// The declaration of an index, with its types erased.
#[derive(Debug, Clone, Copy)]
pub struct IndexSpec {
    pub(crate) name: &'static str,
    pub(crate) is_unique: bool,
    /// The index is named and built as a unique one. Otherwise, only claims enforce `is_unique`.
    pub(crate) is_built_unique: bool,
    /// The kind also works on a store without indexes.
    pub(crate) is_optional: bool,
    version: u64,
    format: fn() -> String,
    layout: fn() -> String,
}

impl IndexSpec {
    /// Describes an index of values of type `V`.
    #[must_use]
    pub const fn new<V: OrderedKey>(name: &'static str, is_unique: bool, version: u64) -> Self {
        Self {
            name,
            is_unique,
            is_built_unique: is_unique,
            is_optional: false,
            version,
            format: V::ordered_format,
            layout: V::ordered_layout,
        }
    }

    /// Makes a unique index use the entries of the plain index with the same definition.
    #[must_use]
    pub const fn with_plain_entries(mut self) -> Self {
        self.is_built_unique = false;
        self
    }

    #[cfg(feature = "saga")]
    pub(crate) const fn optional(mut self) -> Self {
        self.is_optional = true;
        self
    }

    /// Includes all that the entries depend on, so that a change to any of it makes a new index.
    pub(crate) fn stored_name(&self) -> Arc<str> {
        let mode = if self.is_built_unique {
            "unique"
        } else {
            "shared"
        };
        format!("{}:{}:{mode}:{}", self.name, self.version, (self.format)()).into()
    }

    /// Returns the version and the layout if the values contain an enum, whose discriminants the name does not show.
    pub(in crate::persistence) fn enum_layout(&self) -> Option<(u64, String)> {
        let layout = (self.layout)();
        has_enum(&layout).then_some((self.version, layout))
    }

    /// Returns the value of `state`, or fails if the index cannot hold it.
    pub(crate) fn value(&self, state: &dyn StoredState) -> Result<Option<Bytes>, StoreError> {
        self.check_length(self.compute(state)?)
    }

    pub(super) fn compute(&self, state: &dyn StoredState) -> Result<Option<Bytes>, StoreError> {
        catch(|| state.index_value(self.name).map(Bytes::from)).map_err(|payload| {
            discard(payload);
            rejected(format!("computing the index `{}` panicked", self.name))
        })
    }

    pub(super) fn check_length(&self, value: Option<Bytes>) -> Result<Option<Bytes>, StoreError> {
        let bytes = value.as_ref().map_or(0, Bytes::len);
        if bytes <= INDEX_VALUE_BYTES {
            return Ok(value);
        }
        Err(StoreError::too_large(format!(
            "the value of the index `{}` is too long ({bytes} bytes, limit {INDEX_VALUE_BYTES})",
            self.name
        )))
    }

    pub(super) fn change_to(&self, value: Option<Bytes>) -> IndexChange {
        match value {
            None => IndexChange::Remove,
            Some(value) if self.is_unique => IndexChange::Claim(value),
            Some(value) => IndexChange::Set(value),
        }
    }

    pub(super) fn update(&self, change: IndexChange) -> IndexUpdate {
        let name = self.stored_name();
        IndexUpdate { name, change }
    }
}

impl DurableOptions {
    pub(crate) fn indexes(&self) -> impl Iterator<Item = &'static IndexSpec> + use<> {
        self.field_indexes.iter().chain(self.computed_indexes)
    }

    pub(super) const fn has_unique_index(&self) -> bool {
        const fn any(indexes: &[IndexSpec]) -> bool {
            matches!(indexes, [first, rest @ ..] if first.is_unique || any(rest))
        }
        any(self.field_indexes) || any(self.computed_indexes)
    }

    pub(super) fn has_indexes(&self) -> bool {
        self.indexes().next().is_some()
    }
}

/// The kinds whose optional indexes are known to exist in the store.
#[derive(Default)]
struct OptionalIndexes(Mutex<BTreeSet<String>>);

/// Makes this node's activations maintain the optional indexes of `kind`. Until then they omit them,
/// because a store that could not create its index tables would look for them in each commit.
pub(crate) fn maintain_optional(system: &ActorSystem, kind: &str) {
    let kinds = system.extension_or(OptionalIndexes::default);
    kinds.0.lock().insert(kind.to_owned());
}

pub(super) fn maintains_optional(system: &ActorSystem, kind: &str) -> bool {
    let kinds = system.extension::<OptionalIndexes>();
    kinds.is_some_and(|kinds| kinds.0.lock().contains(kind))
}

#[derive(Default)]
struct BuildRequests(Mutex<BTreeMap<IndexId, Arc<Notify>>>);

/// Returns the signal that makes this node check an index, and build it if it is incomplete.
pub(crate) fn build_request(system: &ActorSystem, index: IndexId) -> Arc<Notify> {
    let requests = system.extension_or(BuildRequests::default);
    let mut by_index = requests.0.lock();
    Arc::clone(by_index.entry(index).or_default())
}

/// Encodes an indexed value.
pub fn index_value<V: OrderedKey>(value: &V) -> Vec<u8> {
    let mut encoded = Vec::new();
    value.encode_ordered(&mut encoded);
    encoded
}

/// Encodes the value of a field or method, unless it is `None`.
pub fn index_entry<V: OrderedKey>(value: &V) -> Option<Vec<u8>> {
    value.has_index_entry().then(|| index_value(value))
}

/// Returns the name of the field or method in an [`IndexSpec::stored_name`].
pub(crate) fn declared_name(stored_name: &str) -> &str {
    stored_name.split(':').next().unwrap_or(stored_name)
}

/// Returns the name under which an encrypted store keeps the hashed values of an index.
#[cfg(any(feature = "cluster", feature = "encryption"))]
pub(crate) fn hashed_name(stored_name: &str) -> Arc<str> {
    format!("#{stored_name}").into()
}

/// Returns whether the index has `value` for the entity `key`, or `None` if the index is incomplete.
pub(crate) async fn has_entry(
    store: &dyn SecondaryIndexStore,
    index: IndexId,
    key: &[u8],
    value: Bytes,
) -> Result<Option<bool>, StoreError> {
    let mut scan = IndexScan::new(index, ValueRange::Equal(value.clone()), 1);
    // A cursor is exclusive, and a key has a successor but no predecessor.
    scan.is_reverse = true;
    scan.after = Some(IndexRow {
        value,
        key: [key, &[0]].concat().into(),
    });
    let found = bounded(store.scan_index(scan)).await?;
    let is_listed = found.rows.iter().any(|row| row.key == key);
    Ok((found.state == IndexState::Complete).then_some(is_listed))
}

/// Adds the updates of an entity's next write to those of the write before it.
pub(super) fn merge_updates(updates: &mut Vec<IndexUpdate>, later: Vec<IndexUpdate>) {
    for update in later {
        match updates
            .iter_mut()
            .find(|earlier| earlier.name == update.name)
        {
            Some(_) if update.change == IndexChange::Keep => {}
            Some(earlier) => *earlier = update,
            None => updates.push(update),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_names_are_stable() {
        let slug = IndexSpec::new::<String>("slug", true, 1).stored_name();
        assert_eq!(&*slug, "slug:1:unique:string");
        assert_eq!(declared_name(&slug), "slug");
        let rank = IndexSpec::new::<(String, u8)>("rank", false, 2).stored_name();
        assert_eq!(&*rank, "rank:2:shared:(string, integer)");
    }

    #[test]
    fn merged_write_keeps_the_last_change() {
        let spec = IndexSpec::new::<u8>("rank", false, 1);
        let set = IndexChange::Set(Bytes::from_static(b"a"));
        let mut updates = Vec::new();
        for change in [IndexChange::Remove, set.clone(), IndexChange::Keep] {
            merge_updates(&mut updates, vec![spec.update(change)]);
        }
        assert_eq!(updates, [spec.update(set)]);
    }
}
