//! The schema check of indexes. A complete index must match the code, and any other must be buildable.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::index_checksums::{Checksums, KindChecksums};
use super::index_comparison::{IndexComparison, Verdict};
use super::schema::Extent;
use super::{DataError, StoredKind};
use crate::actor::StoreError;
use crate::base::identity::Identity;
use crate::base::limits::{INDEX_CHECK_BYTES, INDEX_PROBLEMS};
use crate::persistence::index::IndexSpec;
use crate::persistence::store::ListedEntity;

impl StoredKind {
    pub(super) async fn index_problem(
        &self,
        extent: Extent,
        mut checksums: KindChecksums,
    ) -> Result<Option<String>, StoreError> {
        for index in self.types.options().indexes() {
            // An optional index runs no user code.
            if index.is_optional {
                continue;
            }
            let checksums = checksums.take(index);
            let problems = Box::pin(self.problems_in(index, extent, checksums)).await?;
            if !problems.is_empty() {
                let problems = problems.join("; ");
                return Ok(Some(format!("in the index `{}`, {problems}", index.name)));
            }
        }
        Ok(None)
    }

    async fn problems_in(
        &self,
        index: &IndexSpec,
        extent: Extent,
        checksums: Option<Checksums>,
    ) -> Result<Vec<String>, StoreError> {
        let reads_all = matches!(extent, Extent::Everything);
        let mut comparison = IndexComparison::new(self, index);
        if let Some(checksums) = checksums {
            comparison.skip_matching(checksums).await?;
        }
        let verdict = if reads_all {
            loop {
                if let Some(verdict) = comparison.step().await? {
                    break verdict;
                }
            }
        } else {
            comparison.sample().await?
        };
        match verdict {
            Verdict::Outdated(key) => Ok(vec![format!(
                "{} has another value than this code computes; set a new `version` in `#[index]`",
                self.entity(key).path()
            )]),
            // A start is not refused for these, since the new release may have the handler that fixes them.
            Verdict::Incomplete if reads_all => self.build_problems(index).await,
            Verdict::Incomplete | Verdict::Matches => Ok(comparison.duplicates),
        }
    }

    /// Returns the first problems that a build would find.
    async fn build_problems(&self, index: &IndexSpec) -> Result<Vec<String>, StoreError> {
        let mut problems = Vec::new();
        let mut holders = Holders::new(INDEX_CHECK_BYTES);
        let mut next = Some(Bytes::new());
        while let Some(from) = next {
            let mut page = self.rows(&from).await?;
            page.items.retain(ListedEntity::exists);
            for row in page.items {
                problems.extend(self.build_problem(index, &row.key, &mut holders).await?);
                if problems.len() == INDEX_PROBLEMS {
                    return Ok(problems);
                }
            }
            next = page.next;
            if next.is_none() && problems.is_empty() && holders.begin_next_pass() {
                next = Some(Bytes::new());
            }
        }
        Ok(problems)
    }

    async fn build_problem(
        &self,
        index: &IndexSpec,
        key: &Bytes,
        holders: &mut Holders,
    ) -> Result<Option<String>, StoreError> {
        let entity = self.entity(key.clone());
        let value = match entity.stable_fill_value(index).await {
            Ok(loaded) => loaded.and_then(|loaded| loaded.value),
            Err(DataError::Store(error)) if error.is_transient() => return Err(error),
            Err(error) => {
                // A factory may need something that only a running node has.
                let created = self
                    .run_user_code(async { entity.replica().map(drop) })
                    .await;
                let problem = format!("{} cannot be indexed: {error}", entity.path());
                return Ok(created.is_ok().then_some(problem));
            }
        };
        let Some(value) = value.filter(|_| index.is_unique) else {
            return Ok(None);
        };
        let Some(holder) = holders.replace(&value, key) else {
            return Ok(None);
        };
        // Other nodes keep running, so the value may have moved since the holder was read.
        match self.entity(holder.clone()).fill_value(index).await {
            Ok(Some(latest)) if latest.value.as_ref() == Some(&value) => {
                Ok(Some(self.describe_duplicate(key, &holder)))
            }
            Err(DataError::Store(error)) if error.is_transient() => Err(error),
            _ => Ok(None),
        }
    }
}

/// The key that has each value. If they do not all fit, each pass over the grains covers one range of hashes.
struct Holders {
    keys: BTreeMap<Identity, Bytes>,
    bytes: usize,
    capacity: usize,
    start: Identity,
    /// The first hash that is left to the next pass.
    end: Option<Identity>,
}

impl Holders {
    /// The memory of an entry without its key, including the unused capacity of the map.
    const ENTRY_BYTES: usize = 2 * size_of::<(Identity, Bytes)>();

    fn new(capacity: usize) -> Self {
        Self {
            keys: BTreeMap::new(),
            bytes: 0,
            capacity,
            start: Identity(0),
            end: None,
        }
    }

    /// Returns the previous key with this value, if this pass covers it.
    fn replace(&mut self, value: &[u8], key: &[u8]) -> Option<Bytes> {
        let hash = Identity::of(&[value]);
        if hash < self.start || self.end.is_some_and(|end| hash >= end) {
            return None;
        }
        let previous = self.keys.insert(hash, Bytes::copy_from_slice(key));
        self.bytes += key.len();
        self.bytes -= previous.as_ref().map_or(0, Bytes::len);
        while self.bytes + self.keys.len() * Self::ENTRY_BYTES > self.capacity
            && let Some((last, evicted)) = self.keys.pop_last()
        {
            self.bytes -= evicted.len();
            self.end = Some(last);
        }
        previous
    }

    /// Returns `false` if all hashes have been covered.
    fn begin_next_pass(&mut self) -> bool {
        let Some(start) = self.end else {
            return false;
        };
        *self = Self::new(self.capacity);
        self.start = start;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passes_find_every_duplicate_within_the_capacity() {
        let mut holders = Holders::new(8 * (Holders::ENTRY_BYTES + 1));
        let mut found = Vec::new();
        loop {
            for key in 0..200_u8 {
                found.extend(
                    holders
                        .replace(&[key % 100], &[key])
                        .map(|holder| holder[0]),
                );
                assert!(holders.keys.len() <= 8);
            }
            if !holders.begin_next_pass() {
                break;
            }
        }
        assert_eq!(found.len(), 100);
        assert!((0..100).all(|key| found.contains(&key)));
    }
}
