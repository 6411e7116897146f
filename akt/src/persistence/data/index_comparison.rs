//! Compares a complete index with the values that the running code computes.

use bytes::Bytes;

use super::index_checksums::Checksums;
use super::{DataError, StoredKind, read};
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::limits::{INDEX_PROBLEMS, STORE_PAGE};
use crate::persistence::index::{IndexSpec, has_entry, hashed_name};
use crate::persistence::store::{
    FillValue, IndexId, IndexRow, IndexScan, IndexState, ScannedIndex, SecondaryIndexStore,
    ValueRange,
};

/// How many grains or entries one step or the sample compares.
const PAGE: usize = 32;

pub(crate) enum Verdict {
    Matches,
    /// The entry of the grain with this key is wrong or missing.
    Outdated(Bytes),
    /// The index cannot be compared until it is built.
    Incomplete,
}

#[derive(Clone)]
enum Remaining {
    /// The grains from this key on, and then all entries.
    Grains(Bytes),
    /// The entries after this one.
    Entries(Option<IndexRow>),
}

/// A page of entries as they are stored, and where it was read.
struct Entries<'a> {
    store: &'a dyn SecondaryIndexStore,
    id: IndexId,
    found: ScannedIndex,
}

/// A comparison in progress. Its steps return `None` until there is a verdict.
pub(crate) struct IndexComparison<'a> {
    kind: &'a StoredKind,
    spec: &'a IndexSpec,
    id: IndexId,
    remaining: Remaining,
    /// Without these, every grain is compared.
    checksums: Option<Checksums>,
    /// A grain that was compared has no value, so the index may have an entry too many.
    has_grain_without_value: bool,
    /// Names the first grains that share a unique value. They got it without a claim: from a host with
    /// the plain index, or from a change of the code.
    pub(crate) duplicates: Vec<String>,
}

impl<'a> IndexComparison<'a> {
    pub(crate) fn new(kind: &'a StoredKind, spec: &'a IndexSpec) -> Self {
        Self {
            kind,
            spec,
            id: IndexId::new(kind.types.name(), spec.stored_name()),
            remaining: Remaining::Grains(Bytes::new()),
            checksums: None,
            has_grain_without_value: false,
            duplicates: Vec::new(),
        }
    }

    /// Compares the first grains, and one for each of the first values. That covers each stored variant
    /// of an enum, however rare it is.
    pub(crate) async fn sample(&mut self) -> Result<Verdict, StoreError> {
        if let Some(verdict) = self.compare_grains(&[]).await? {
            return Ok(verdict);
        }
        let mut from = Bytes::new();
        for _ in 0..PAGE {
            let entries = self.entries(from, None, 1).await?;
            if let Some(verdict) = self.compare_entries(&entries).await? {
                return Ok(verdict);
            }
            let Some(row) = entries.found.rows.first() else {
                break;
            };
            if let Some(verdict) = self.compare_grain(&row.key).await? {
                return Ok(verdict);
            }
            from = [&*row.value, &[0]].concat().into();
        }
        Ok(Verdict::Matches)
    }

    /// Scans the index, so that the steps can skip the grains whose entries match the `checksums` of their values.
    pub(super) async fn skip_matching(
        &mut self,
        mut checksums: Checksums,
    ) -> Result<(), StoreError> {
        let mut after = None;
        loop {
            let Entries { id, found, .. } = self.entries(Bytes::new(), after, STORE_PAGE).await?;
            // Only an encrypted store can compute the hashes that its entries hold.
            let is_hashed = id != self.id;
            if is_hashed || found.state != IndexState::Complete {
                return Ok(());
            }
            for row in &found.rows {
                checksums.subtract_entry(row);
            }
            after = found.rows.get(STORE_PAGE - 1).cloned();
            if after.is_none() {
                self.checksums = Some(checksums);
                return Ok(());
            }
        }
    }

    fn may_differ(&self, key: &[u8]) -> bool {
        self.checksums.as_ref().is_none_or(|it| it.may_differ(key))
    }

    /// Compares the next page. It can be repeated after an error.
    pub(crate) async fn step(&mut self) -> Result<Option<Verdict>, StoreError> {
        let after = match self.remaining.clone() {
            Remaining::Grains(from) => return self.compare_grains(&from).await,
            Remaining::Entries(after) => after,
        };
        let entries = self.entries(Bytes::new(), after, PAGE).await?;
        if entries.found.state != IndexState::Complete {
            return Ok(Some(Verdict::Incomplete));
        }
        // All grains have been compared by now. If each has a value, none needs to be loaded again.
        if self.has_grain_without_value
            && let Some(verdict) = self.compare_entries(&entries).await?
        {
            return Ok(Some(verdict));
        }
        let rows = entries.found.rows;
        for (holder, row) in rows.iter().zip(rows.iter().skip(1)) {
            let is_duplicate = self.spec.is_unique && row.value == holder.value;
            if is_duplicate && self.duplicates.len() < INDEX_PROBLEMS {
                self.duplicates
                    .push(self.kind.describe_duplicate(&row.key, &holder.key));
            }
        }
        // The pages overlap, so that any two neighbors are read at one instant.
        self.remaining = Remaining::Entries(rows.get(PAGE - 2).cloned());
        Ok((rows.len() < PAGE).then_some(Verdict::Matches))
    }

    async fn compare_grains(&mut self, from: &[u8]) -> Result<Option<Verdict>, StoreError> {
        let mut page = self.kind.rows(from).await?;
        page.items
            .retain(|row| row.exists() && self.may_differ(&row.key));
        for row in page.items.iter().take(PAGE) {
            if let Some(verdict) = self.compare_grain(&row.key).await? {
                return Ok(Some(verdict));
            }
        }
        let next = page.items.get(PAGE).map(|row| row.key.clone());
        self.remaining = next
            .or(page.next)
            .map_or(Remaining::Entries(None), Remaining::Grains);
        Ok(None)
    }

    /// Checks that the index has the grain's value.
    async fn compare_grain(&mut self, key: &Bytes) -> Result<Option<Verdict>, StoreError> {
        let Some(loaded) = self.load_value(key).await? else {
            return Ok(None);
        };
        let Some(value) = loaded.value.clone() else {
            self.has_grain_without_value = true;
            return Ok(None);
        };
        let store = self.kind.store().await?;
        let Some(is_listed) = has_entry(store, self.id.clone(), key, value).await? else {
            return Ok(Some(Verdict::Incomplete));
        };
        let is_outdated = !is_listed && self.is_unchanged(&loaded).await?;
        Ok(is_outdated.then_some(Verdict::Outdated(loaded.key)))
    }

    async fn entries(
        &self,
        from: Bytes,
        after: Option<IndexRow>,
        limit: usize,
    ) -> Result<Entries<'a>, StoreError> {
        let mut scan = IndexScan::new(
            self.id.clone(),
            ValueRange::Between { from, to: None },
            limit,
        );
        scan.after = after;
        let mut store = self.kind.store().await?;
        let result = read(store.scan_index(scan.clone())).await;
        let found = match result {
            // An encrypted store has no ranges, but the hashes in its inner store serve as well.
            Err(error) if error.kind() == StoreErrorKind::Config => {
                store = self.kind.unencrypted_store().await?;
                scan.index = IndexId::new(&*self.id.kind, hashed_name(&self.id.name));
                read(store.scan_index(scan.clone())).await?
            }
            other => other?,
        };
        let id = scan.index;
        Ok(Entries { store, id, found })
    }

    /// Looks for the entry of a grain that no longer has a value.
    async fn compare_entries(&self, entries: &Entries<'_>) -> Result<Option<Verdict>, StoreError> {
        let Entries { store, id, found } = entries;
        if found.state != IndexState::Complete {
            return Ok(Some(Verdict::Incomplete));
        }
        for IndexRow { value, key } in &found.rows {
            if !self.may_differ(key) {
                continue;
            }
            let Some(loaded) = self.load_value(key).await? else {
                continue;
            };
            // The entry is read again, because a write before the load may have removed it.
            if loaded.value.is_none()
                && has_entry(*store, id.clone(), key, value.clone()).await? == Some(true)
                && self.is_unchanged(&loaded).await?
            {
                return Ok(Some(Verdict::Outdated(loaded.key)));
            }
        }
        Ok(None)
    }

    /// A write since the load also explains a difference.
    async fn is_unchanged(&self, loaded: &FillValue) -> Result<bool, StoreError> {
        let latest = self.load_value(&loaded.key).await?;
        Ok(latest.is_some_and(|it| it.epoch == loaded.epoch && it.sequence == loaded.sequence))
    }

    /// Skips a grain that cannot be loaded, which its own calls report.
    async fn load_value(&self, key: &Bytes) -> Result<Option<FillValue>, StoreError> {
        let entity = self.kind.entity(key.clone());
        match entity.fill_value(self.spec).await {
            Err(DataError::Store(error)) if error.is_transient() => Err(error),
            result => Ok(result.ok().flatten()),
        }
    }
}

impl StoredKind {
    /// Omits the value, which may be computed from a redacted field.
    pub(super) fn describe_duplicate(&self, key: &Bytes, holder: &Bytes) -> String {
        let grain = self.entity(key.clone()).path();
        let holder = self.entity(holder.clone()).path();
        format!("{grain} has the same value as {holder}")
    }
}
