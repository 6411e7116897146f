//! Fills an index from the stored grains, a page at a time.
//!
//! All progress is in the store, and each write of a step requires the progress that the step began with.
//! So any host can continue a build, and a restore takes the progress back together with the values.
//!
//! A duplicate may be due to an outdated entry that the scan has yet to reach. So the grains that cannot
//! be added are tried again after the scan, and only then block the build.

use std::collections::BTreeMap;

use bytes::Bytes;
use futures_util::stream::{self, StreamExt};
use serde::{Deserialize, Serialize};

use super::{HostedIndex, IndexProblem};
use crate::actor::StoreError;
use crate::persistence::data::DataError;
use crate::persistence::jobs::JobProgress;
use crate::persistence::store::{
    FillOutcome, FillValue, IndexFill, ListedEntity, StoredIndex, bounded, unavailable,
};
use crate::remote::cbor;

/// How many grains are loaded at once.
const CONCURRENT_LOADS: usize = 4;

/// How often a step reads a grain that is activated between each read and fill.
const ATTEMPTS: usize = 4;

/// How many keys of grains with a problem the progress holds.
const FAILED_KEYS: usize = 16;

/// The stored cursor of a build.
#[derive(Default, Serialize, Deserialize)]
struct Progress {
    /// The next key to read, or `None` after the scan.
    next: Option<Bytes>,
    /// The node that read the previous page, during the scan.
    builder: Option<u64>,
    grains: u64,
    failed: Vec<Bytes>,
    /// The first key that did not fit `failed`. Another scan starts there once that is empty.
    overflow: Option<Bytes>,
    /// Every grain has been read once, so a scan can stop when `failed` is full.
    is_rescan: bool,
}

pub(super) enum Step {
    /// This node or another has changed the build, which must be read again.
    Advanced,
    Complete,
    Blocked(Vec<IndexProblem>),
}

/// By the key of the grain.
type Problems = BTreeMap<Bytes, IndexProblem>;

/// A running build, as it was read from the store.
pub(super) struct Build<'a> {
    index: &'a HostedIndex,
    stored: StoredIndex,
    progress: Progress,
}

impl<'a> Build<'a> {
    pub(super) fn resume(index: &'a HostedIndex, stored: StoredIndex) -> Self {
        // A new build has an empty cursor. Starting over is also correct for one of a later format.
        let progress = cbor::decode(&stored.cursor).unwrap_or_else(|_| Progress {
            next: Some(Bytes::new()),
            ..Progress::default()
        });
        Self {
            index,
            stored,
            progress,
        }
    }

    pub(super) fn grains(&self) -> u64 {
        self.progress.grains
    }

    pub(super) fn is_scanning(&self) -> bool {
        self.progress.next.is_some()
    }

    pub(super) fn is_run_elsewhere(&self) -> bool {
        self.progress
            .builder
            .is_some_and(|builder| builder != self.index.builder)
    }

    /// A build that runs before the start of its node has no `job`.
    pub(super) async fn advance(mut self, job: Option<&JobProgress>) -> Result<Step, StoreError> {
        if let Some(from) = self.progress.next.take() {
            return self.scan_page(from, job).await;
        }
        if !self.progress.failed.is_empty() {
            return self.retry_failed().await;
        }
        if self.progress.overflow.is_some() {
            self.progress.next = self.progress.overflow.take();
            self.progress.is_rescan = true;
            return self.save().await;
        }
        let index = self.index;
        let store = index.kind.store().await?;
        let finish = store.finish_build(index.id.clone(), self.stored.build, self.stored.cursor);
        if !bounded(finish).await? {
            return Ok(Step::Advanced);
        }
        tracing::info!(
            kind = &*index.id.kind,
            index = index.spec.name,
            grains = self.progress.grains,
            "index built"
        );
        Ok(Step::Complete)
    }

    async fn scan_page(
        &mut self,
        from: Bytes,
        job: Option<&JobProgress>,
    ) -> Result<Step, StoreError> {
        let mut page = self.index.kind.rows(&from).await?;
        page.items.retain(ListedEntity::exists);
        let keys: Vec<_> = page.items.into_iter().map(|row| row.key).collect();
        if let Some(job) = job {
            job.add(keys.len());
        }
        if !self.progress.is_rescan {
            self.progress.grains += keys.len() as u64;
        }
        let Some(problems) = Box::pin(self.add(keys)).await? else {
            return Ok(Step::Advanced);
        };
        let progress = &mut self.progress;
        for key in problems.into_keys() {
            if progress.failed.len() < FAILED_KEYS {
                progress.failed.push(key);
            } else if progress.overflow.is_none() {
                progress.overflow = Some(key);
            }
        }
        let stops_early = progress.is_rescan && progress.overflow.is_some();
        progress.next = page.next.filter(|_| !stops_early);
        progress.builder = progress.next.is_some().then_some(self.index.builder);
        self.save().await
    }

    async fn retry_failed(&mut self) -> Result<Step, StoreError> {
        let Some(problems) = Box::pin(self.add(self.progress.failed.clone())).await? else {
            return Ok(Step::Advanced);
        };
        if problems.len() == self.progress.failed.len() {
            return Ok(Step::Blocked(problems.into_values().collect()));
        }
        self.progress.failed = problems.into_keys().collect();
        self.save().await
    }

    async fn save(&self) -> Result<Step, StoreError> {
        self.fill(Vec::new(), cbor::encode(&self.progress).into())
            .await?;
        Ok(Step::Advanced)
    }

    /// Adds grains to the index. Returns `None` if the build has changed since it was read.
    async fn add(&self, mut keys: Vec<Bytes>) -> Result<Option<Problems>, StoreError> {
        let mut problems = Problems::new();
        for _ in 0..ATTEMPTS {
            let values = self.load(std::mem::take(&mut keys), &mut problems).await?;
            if values.is_empty() {
                break;
            }
            // The new progress depends on the outcomes, so it is saved afterwards.
            let Some(outcomes) = self
                .fill(values.clone(), self.stored.cursor.clone())
                .await?
            else {
                return Ok(None);
            };
            for (FillValue { key, .. }, outcome) in values.into_iter().zip(outcomes) {
                match outcome {
                    FillOutcome::Filled => {}
                    FillOutcome::Changed => keys.push(key),
                    FillOutcome::Duplicate(holder) => {
                        let grain = self.path(&key);
                        let holder = self.path(&holder);
                        problems.insert(key, IndexProblem::Duplicate { grain, holder });
                    }
                }
            }
        }
        match keys.first().map(|key| self.path(key)) {
            Some(grain) => Err(unavailable(format!(
                "{grain} is activated faster than it can be read"
            ))),
            None => Ok(Some(problems)),
        }
    }

    async fn load(
        &self,
        keys: Vec<Bytes>,
        problems: &mut Problems,
    ) -> Result<Vec<FillValue>, StoreError> {
        let index = self.index;
        let loads = stream::iter(keys).map(|key: Bytes| async move {
            let entity = index.kind.entity(key);
            let result = entity.stable_fill_value(index.spec).await;
            (entity, result)
        });
        let mut loads = loads.buffered(CONCURRENT_LOADS);
        let mut values = Vec::new();
        while let Some((entity, result)) = loads.next().await {
            match result {
                Ok(value) => values.extend(value),
                Err(DataError::Store(error)) if error.is_transient() => return Err(error),
                Err(error) => {
                    let grain = entity.path();
                    let reason = error.to_string();
                    problems.insert(
                        entity.key().clone(),
                        IndexProblem::Invalid { grain, reason },
                    );
                }
            }
        }
        Ok(values)
    }

    async fn fill(
        &self,
        values: Vec<FillValue>,
        cursor: Bytes,
    ) -> Result<Option<Vec<FillOutcome>>, StoreError> {
        let store = self.index.kind.store().await?;
        let fill = IndexFill {
            index: self.index.id.clone(),
            build: self.stored.build,
            is_unique: self.index.spec.is_built_unique,
            values,
            expected_cursor: self.stored.cursor.clone(),
            cursor,
        };
        bounded(store.fill_index(fill)).await
    }

    fn path(&self, key: &Bytes) -> String {
        self.index.kind.entity(key.clone()).path()
    }
}
