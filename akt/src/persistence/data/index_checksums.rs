//! Checksums that spare a full schema check from looking up the index entries of each grain.
//!
//! The grains are divided into groups by the hashes of their keys. The pass over the states adds each value that the
//! code computes to the checksum of its group, and a scan of the index subtracts each entry. A group whose checksum
//! ends at zero has the right entries. Any other group may only have been written between the two, so the
//! [comparison](super::index_comparison) decides about its grains one by one.

use std::collections::{BTreeMap, BTreeSet};

use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::{DataError, StoredEntity, StoredKind};
use crate::persistence::index::IndexSpec;
use crate::persistence::store::{Activation, IndexRow};

/// The number of groups bounds the memory of the checksums.
type Group = u16;

fn group_of(key: &[u8]) -> Group {
    let [first, second, ..] = xxh3_64(key).to_le_bytes();
    Group::from_le_bytes([first, second])
}

fn hash_entry(key: &[u8], value: &[u8]) -> u64 {
    xxh3_64_with_seed(value, xxh3_64(key))
}

/// The checksums of one index.
#[derive(Default)]
pub(super) struct Checksums {
    sums: BTreeMap<Group, u64>,
    /// The groups of the grains whose value could not be computed.
    unknown: BTreeSet<Group>,
}

impl Checksums {
    fn add_value(&mut self, key: &[u8], value: &[u8]) {
        let sum = self.sums.entry(group_of(key)).or_default();
        *sum = sum.wrapping_add(hash_entry(key, value));
    }

    fn mark_unknown(&mut self, key: &[u8]) {
        self.unknown.insert(group_of(key));
    }

    pub(super) fn subtract_entry(&mut self, entry: &IndexRow) {
        let sum = self.sums.entry(group_of(&entry.key)).or_default();
        *sum = sum.wrapping_sub(hash_entry(&entry.key, &entry.value));
    }

    /// Returns `false` if the grain's entry is right. All entries must have been subtracted.
    pub(super) fn may_differ(&self, key: &[u8]) -> bool {
        let group = group_of(key);
        self.unknown.contains(&group) || self.sums.get(&group).is_some_and(|sum| *sum != 0)
    }
}

/// The checksums of a kind's indexes. The default has none, and ignores all grains.
#[derive(Default)]
pub(super) struct KindChecksums(Vec<(&'static IndexSpec, Checksums)>);

impl KindChecksums {
    /// Each existing grain of the kind must then be added, or marked as unknown.
    pub(super) fn of(kind: &StoredKind) -> Self {
        let indexes = kind.types.options().indexes();
        let compared = indexes.filter(|index| !index.is_optional);
        Self(
            compared
                .map(|index| (index, Checksums::default()))
                .collect(),
        )
    }

    /// Adds the values that the code computes from the grain's `row`.
    pub(super) async fn add_grain(&mut self, entity: &StoredEntity, row: &Activation) {
        if self.0.is_empty() {
            return;
        }
        let add = self.add_values(entity, row);
        // The comparison loads the grain again, and decides what the error means.
        if entity.kind.run_user_code(add).await.is_err() {
            self.mark_unknown(entity.key());
        }
    }

    async fn add_values(
        &mut self,
        entity: &StoredEntity,
        row: &Activation,
    ) -> Result<(), DataError> {
        let mut replica = entity.load(row, row.last_event).await?;
        for (index, checksums) in &mut self.0 {
            let loaded = entity.value_in(index, row, &mut replica)?;
            if let Some(value) = loaded.and_then(|loaded| loaded.value) {
                checksums.add_value(entity.key(), &value);
            }
        }
        Ok(())
    }

    pub(super) fn mark_unknown(&mut self, key: &[u8]) {
        for (_, checksums) in &mut self.0 {
            checksums.mark_unknown(key);
        }
    }

    pub(super) fn take(&mut self, index: &IndexSpec) -> Option<Checksums> {
        let position = self.0.iter().position(|(it, _)| it.name == index.name)?;
        Some(self.0.swap_remove(position).1)
    }
}
