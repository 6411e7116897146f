//! An index of a kind that this node hosts.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Notify, OnceCell};

use super::IndexStatus;
use super::build::{Build, Step};
use super::proto::{Reply, Row, Selection, marker};
use crate::actor::{CallInfo, Caller, StoreError};
use crate::base::time;
use crate::grain::handoff::Coordinator;
use crate::grain::kind::Registration;
use crate::persistence::data::StoredKind;
use crate::persistence::index::{EntryChecks, IndexSpec, build_request, maintain_optional};
use crate::persistence::journal::Journal;
use crate::persistence::store::{IndexId, IndexRow, IndexState, StoredIndex, bounded};
use crate::remote::Remote;
use crate::system::ActorSystem;
use crate::wire::KindId;

/// How long a query waits for a build, which is enough for a small kind.
const BUILD_WAIT: Duration = Duration::from_millis(500);

pub(in crate::grain) struct HostedIndex {
    pub(in crate::grain) marker: KindId,
    pub(super) kind: StoredKind,
    pub(super) spec: &'static IndexSpec,
    pub(super) id: IndexId,
    /// Identifies this node in the progress of a build.
    pub(super) builder: u64,
    /// A query or a claim has found the index incomplete.
    pub(super) wanted: Arc<Notify>,
    pub(super) completed: Notify,
    pub(super) entry_checks: Arc<EntryChecks>,
    system: ActorSystem,
    has_call_hook: bool,
    is_created: OnceCell<bool>,
}

impl HostedIndex {
    pub(in crate::grain) fn all(
        system: &ActorSystem,
        kinds: &[Arc<Registration>],
    ) -> Vec<Arc<Self>> {
        let mut all = Vec::new();
        for kind in kinds {
            let Some(types) = (kind.stored_types)(kind) else {
                continue;
            };
            for spec in types.options().indexes() {
                let id = IndexId::new(types.name(), spec.stored_name());
                all.push(Arc::new(Self {
                    marker: marker(&id.kind, &id.name),
                    kind: StoredKind::new(system, Arc::clone(&types)),
                    spec,
                    wanted: build_request(system, id.clone()),
                    entry_checks: EntryChecks::of(system, id.clone()),
                    id,
                    builder: system.random(),
                    completed: Notify::new(),
                    system: system.clone(),
                    has_call_hook: kind.vtable.has_call_hook,
                    is_created: OnceCell::new(),
                }));
            }
        }
        all
    }

    pub(super) async fn stored(&self) -> Result<Option<StoredIndex>, StoreError> {
        let store = self.kind.store().await?;
        let all = bounded(store.indexes(&self.id.kind)).await?;
        Ok(all.into_iter().find(|index| index.name == self.id.name))
    }

    pub(super) async fn begin_build(&self) -> Result<(), StoreError> {
        let store = self.kind.store().await?;
        // A store's numbers fit an `i64`.
        let build = self.system.random() >> 1;
        bounded(store.begin_build(self.id.clone(), build)).await
    }

    /// Creates the index unless it exists. Returns `false` if it is optional and the store refuses it.
    pub(super) async fn create(&self) -> Result<bool, StoreError> {
        let create = || async {
            match self.create_if_missing().await {
                Ok(()) if self.spec.is_optional => maintain_optional(&self.system, &self.id.kind),
                Ok(()) => {}
                Err(error) if self.spec.is_optional && !error.is_transient() => {
                    tracing::warn!(kind = &*self.id.kind, index = self.spec.name, %error, "continuing without an optional index");
                    return Ok(false);
                }
                Err(error) => return Err(error.unwritten()),
            }
            Ok(true)
        };
        Box::pin(self.is_created.get_or_try_init(create))
            .await
            .copied()
    }

    async fn create_if_missing(&self) -> Result<(), StoreError> {
        if self.stored().await?.is_none() {
            self.begin_build().await?;
            if self.spec.is_unique {
                Box::pin(self.finish_if_empty()).await?;
            }
        }
        Ok(())
    }

    /// Lets the first call to a new kind claim a value, even if the start does not wait for builds.
    async fn finish_if_empty(&self) -> Result<(), StoreError> {
        // The build must have begun before the rows are read.
        let Some(stored) = self.stored().await? else {
            return Ok(());
        };
        if self.kind.rows(&[]).await?.items.is_empty() {
            let store = self.kind.store().await?;
            bounded(store.finish_build(self.id.clone(), stored.build, stored.cursor)).await?;
        }
        Ok(())
    }

    /// Returns `false` if the next write of some host would make the index stale.
    pub(super) fn is_maintained(&self, coordinator: &Coordinator) -> bool {
        let marked = coordinator.announcers(self.marker);
        let hosts = coordinator.announcers(KindId::of(&self.id.kind));
        hosts.iter().all(|host| marked.contains(host))
    }

    /// A query bypasses the kind's `#[on(call)]` hook, so only a policy can allow it on such a kind.
    pub(super) fn permits(&self, remote: &Remote, caller: Caller) -> bool {
        let method = format!("indexes/{}", self.spec.name);
        let call = CallInfo::new(caller, self.kind.types.name(), "", method);
        remote.permits_request(&call, !self.has_call_hook)
    }

    /// Fails unless this node uses the same store as the other hosts.
    pub(super) async fn verified(&self) -> Result<(), StoreError> {
        let journal = Journal::of(&self.system);
        let Some(grains) = journal.grains.get() else {
            return Ok(());
        };
        grains.verified().await
    }

    pub(super) async fn scan(
        &self,
        coordinator: &Coordinator,
        selection: Selection,
        limit: usize,
    ) -> Result<Reply, StoreError> {
        bounded(self.verified()).await?;
        let store = self.kind.store().await?;
        let scan = selection.into_scan(self.id.clone(), limit);
        let completed = self.completed.notified();
        let mut found = bounded(store.scan_index(scan.clone())).await?;
        if found.state != IndexState::Complete {
            self.wanted.notify_one();
            // The reader of an optional index has another way to its result.
            let may_wait = !self.spec.is_optional && self.is_maintained(coordinator);
            if may_wait && time::within(BUILD_WAIT, completed).await.is_some() {
                found = bounded(store.scan_index(scan)).await?;
            }
        }
        if found.state != IndexState::Complete {
            return Ok(Reply::Incomplete);
        }
        let rows = found.rows.into_iter();
        Ok(Reply::Rows(
            rows.map(|IndexRow { value, key }| Row { value, key })
                .collect(),
        ))
    }

    pub(super) async fn status(
        &self,
        coordinator: &Coordinator,
    ) -> Result<IndexStatus, StoreError> {
        bounded(self.verified()).await?;
        let status = match self.stored().await? {
            Some(stored) if stored.state == IndexState::Complete => return Ok(IndexStatus::Ready),
            Some(stored) if stored.state == IndexState::Building => {
                let build = Build::resume(self, stored);
                let grains = build.grains();
                // The problems are found anew, so that a fix shows at once and on every node.
                if !build.is_scanning()
                    && let Step::Blocked(problems) = Box::pin(build.advance(None)).await?
                {
                    return Ok(IndexStatus::Blocked(problems));
                }
                IndexStatus::Building { grains }
            }
            _ if self.is_maintained(coordinator) => IndexStatus::Building { grains: 0 },
            _ => IndexStatus::Waiting,
        };
        self.wanted.notify_one();
        Ok(status)
    }
}

/// A row of the admin API's table.
#[cfg(feature = "admin")]
pub(crate) struct IndexReport {
    pub(crate) kind: &'static str,
    pub(crate) name: &'static str,
    pub(crate) status: IndexStatus,
}

#[cfg(feature = "admin")]
impl crate::grain::Grains {
    /// Returns the indexes of the kinds that this node hosts.
    pub(crate) async fn index_reports(&self) -> Result<Vec<IndexReport>, StoreError> {
        let mut reports = Vec::new();
        for index in &self.service.indexes {
            if index.is_created.get() == Some(&false) {
                continue;
            }
            let status = Box::pin(index.status(self.service.coordinator())).await;
            reports.push(IndexReport {
                kind: index.kind.types.name(),
                name: index.spec.name,
                status: status.map_err(StoreError::unwritten)?,
            });
        }
        Ok(reports)
    }
}
