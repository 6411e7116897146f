//! Compares a complete index with the values that the running code computes.
//!
//! The name of an index does not cover the functions that its method calls, migrations, event hooks or
//! the clock. Each host compares a sample when it starts. The first host compares all grains after the
//! hosts have changed, and daily, so a full pass always follows the last write of a deploy's old code.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use super::HostedIndex;
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::text::Sanitized;
use crate::base::time;
use crate::grain::service::Service;
use crate::persistence::data::DataError;
use crate::persistence::index::{has_entry, hashed_name};
use crate::persistence::journal::bounded;
use crate::persistence::store::{
    FillValue, IndexId, IndexRow, IndexScan, IndexState, ListedEntity, ValueRange,
};

/// How many grains or entries one step compares. The first page of each is the sample.
const PAGE: usize = 32;

/// The pause after each page, which limits the load on the store.
const PAGE_PAUSE: Duration = Duration::from_millis(25);

/// How long a full pass waits, so that one covers several restarts of a deploy.
const PASS_DELAY: Duration = Duration::from_mins(5);

/// The time between full passes while the hosts do not change.
const PASS_INTERVAL: Duration = Duration::from_hours(24);

const RETRY_DELAY: Duration = Duration::from_secs(10);

/// Runs the full passes over one index, whenever this node is its first host.
pub(super) async fn run(service: Arc<Service>, index: Arc<HostedIndex>) {
    if index.verified().await.is_err() {
        return;
    }
    let coordinator = service.coordinator();
    let mut verified_in = None;
    loop {
        time::sleep(PASS_DELAY).await;
        let epoch = coordinator.view().epoch;
        if coordinator.announcers(index.marker).first() == Some(&coordinator.me) {
            let has_new_hosts = verified_in != Some(epoch);
            match Box::pin(index.verify_all(has_new_hosts)).await {
                Ok(true) => verified_in = Some(epoch),
                Ok(false) => continue,
                Err(error) if error.is_transient() => continue,
                Err(error) => {
                    tracing::warn!(kind = &*index.id.kind, index = index.spec.name, error = %Sanitized(&error), "failed to verify an index");
                }
            }
        }
        time::within(PASS_INTERVAL, coordinator.changed(epoch)).await;
    }
}

/// How far a comparison has come.
enum Progress {
    /// The grains from this key on remain, and then all entries.
    Grains(Bytes),
    /// The entries after this one remain.
    Entries(Option<IndexRow>),
    /// The entry of the grain with this key is wrong or missing.
    Outdated(Bytes),
    Done,
}

impl HostedIndex {
    pub(super) async fn verify_sample(&self) -> Result<(), StoreError> {
        if let Progress::Outdated(key) = self.compare_grains(&[]).await? {
            return self.rebuild_outdated(key).await;
        }
        if let Progress::Outdated(key) = self.compare_entries(None).await? {
            return self.rebuild_outdated(key).await;
        }
        Ok(())
    }

    /// Returns `false` if the index is incomplete, and so cannot be compared yet.
    async fn verify_all(&self, has_new_hosts: bool) -> Result<bool, StoreError> {
        let state = self.stored().await?.map(|stored| stored.state);
        if state != Some(IndexState::Complete) {
            return Ok(false);
        }
        let Some(key) = self.find_outdated().await? else {
            return Ok(true);
        };
        if has_new_hosts {
            self.rebuild_outdated(key).await?;
        } else {
            // The code is the same, so a rebuild would interrupt queries every day without curing this.
            let entity = self.kind.entity(key).path();
            tracing::error!(
                entity,
                index = self.spec.name,
                "an indexed value has changed without a write; if its default is clock-based, write each grain to store it"
            );
        }
        Ok(true)
    }

    async fn rebuild_outdated(&self, key: Bytes) -> Result<(), StoreError> {
        let entity = self.kind.entity(key).path();
        tracing::error!(
            entity,
            index = self.spec.name,
            "an index does not match the code, and is rebuilt; set a new `version` in `#[index]`, or write each grain if a default is clock-based"
        );
        let result = self.begin_build().await;
        // A write that failed may still have taken effect.
        self.wanted.notify_one();
        result
    }

    /// Returns the key of a grain whose entry is wrong or missing.
    async fn find_outdated(&self) -> Result<Option<Bytes>, StoreError> {
        let mut progress = Progress::Grains(Bytes::new());
        loop {
            let result = match &progress {
                Progress::Grains(from) => self.compare_grains(from).await,
                Progress::Entries(after) => self.compare_entries(after.clone()).await,
                Progress::Outdated(key) => return Ok(Some(key.clone())),
                Progress::Done => return Ok(None),
            };
            match result {
                Ok(next) => progress = next,
                // Starting over could keep the pass over a large kind from ever ending.
                Err(error) if error.is_transient() => time::sleep(RETRY_DELAY).await,
                Err(error) => return Err(error),
            }
            time::sleep(PAGE_PAUSE).await;
        }
    }

    /// Looks for a grain whose value the index lacks.
    async fn compare_grains(&self, from: &[u8]) -> Result<Progress, StoreError> {
        let store = self.kind.index_store().await?;
        let mut page = self.kind.rows(from).await?;
        page.items.retain(ListedEntity::exists);
        let next = page
            .items
            .get(PAGE)
            .map(|row| row.key.clone())
            .or(page.next);
        page.items.truncate(PAGE);
        for row in page.items {
            let Some(loaded) = self.load_value(&row.key).await? else {
                continue;
            };
            if let Some(value) = loaded.value.clone()
                && has_entry(store, self.id.clone(), &row.key, value).await? == Some(false)
                && self.is_unchanged(&loaded).await?
            {
                return Ok(Progress::Outdated(row.key));
            }
        }
        Ok(next.map_or(Progress::Entries(None), Progress::Grains))
    }

    /// Looks for the entry of a grain that no longer has a value.
    async fn compare_entries(&self, after: Option<IndexRow>) -> Result<Progress, StoreError> {
        let all = ValueRange::Between {
            from: Bytes::new(),
            to: None,
        };
        let mut scan = IndexScan::new(self.id.clone(), all, PAGE);
        scan.after = after;
        let mut store = self.kind.index_store().await?;
        let result = bounded(store.scan_index(scan.clone())).await;
        let mut found = match result {
            // An encrypted store has no ranges, but the hashes in its inner store serve as well.
            Err(error) if error.kind() == StoreErrorKind::Config => {
                store = self.kind.unencrypted_index_store().await?;
                scan.index = IndexId::new(&*self.id.kind, hashed_name(&self.id.name));
                bounded(store.scan_index(scan.clone())).await?
            }
            other => other?,
        };
        for IndexRow { value, key } in &found.rows {
            let Some(loaded) = self.load_value(key).await? else {
                continue;
            };
            // The entry is read again, because a write before the load may have removed it.
            if loaded.value.is_none()
                && has_entry(store, scan.index.clone(), key, value.clone()).await? == Some(true)
                && self.is_unchanged(&loaded).await?
            {
                return Ok(Progress::Outdated(loaded.key));
            }
        }
        if found.rows.len() < PAGE {
            return Ok(Progress::Done);
        }
        Ok(Progress::Entries(found.rows.pop()))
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
