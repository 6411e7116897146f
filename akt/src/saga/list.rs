//! Lists the sagas of a kind from the store, and acts on many at once.

use std::fmt;
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::{self, StreamExt, TryStreamExt};

use super::host::Stored;
use super::journal::State;
use super::registry::ErasedKind;
use super::status::Command;
use super::step_records::StepRecords;
use super::{Saga, SagaHistory, SagaStatus, index, status_index};
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::join::join_all;
use crate::base::limits::SAGA_BULK_TIMEOUT;
use crate::base::text::Sanitized;
use crate::base::time;
use crate::grain::Grains;
use crate::grain::durable::index::Target;
use crate::persistence::data::{DataError, DataStream, Page, StoredEntity, StoredKind, paged};
use crate::persistence::records::format;
use crate::persistence::store::EntityId;
use crate::system::ActorSystem;
use crate::wire::{KeyBytes, Wire};

/// How many sagas are read at once.
const CONCURRENT_READS: usize = 4;

/// Selects sagas by their status.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(feature = "admin", derive(serde::Deserialize))]
#[cfg_attr(feature = "admin", serde(rename_all = "lowercase"))]
#[non_exhaustive]
#[allow(missing_docs, reason = "the variants are those of `SagaStatus`")]
pub enum SagaFilter {
    All,
    Running,
    Compensating,
    Suspended,
    Completed,
    Compensated,
    Abandoned,
}

impl SagaFilter {
    /// Returns the filter that selects only this status.
    pub(super) fn of(status: &SagaStatus) -> Option<Self> {
        Some(match status {
            SagaStatus::NotStarted => return None,
            SagaStatus::Running(_) => Self::Running,
            SagaStatus::Compensating(_) => Self::Compensating,
            SagaStatus::Suspended(_) => Self::Suspended,
            SagaStatus::Completed => Self::Completed,
            SagaStatus::Compensated => Self::Compensated,
            SagaStatus::Abandoned => Self::Abandoned,
        })
    }

    fn selects(self, status: &SagaStatus) -> bool {
        Self::of(status).is_some_and(|own| self == Self::All || self == own)
    }
}

/// An entry of [`Sagas::list`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct SagaSummary {
    /// The saga's ID.
    pub id: String,
    /// Its committed status. One whose journal is damaged appears as suspended.
    pub status: SagaStatus,
    /// The last text that it passed to [`set_progress`](super::SagaCtx::set_progress), until it ends.
    pub progress: Option<String>,
    /// When it started or last continued with a new input, until it ends.
    pub started: Option<SystemTime>,
    has_lost_result: bool,
}

/// The result of a command to many sagas.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct BulkOutcome {
    /// The number of sagas that took the command.
    pub applied: u64,
    /// The number that failed or did not reply. The log names them, and the command can be repeated.
    pub failed: u64,
    /// The number that were not resumed, because that may repeat a step. Resume those singly.
    pub skipped: u64,
}

/// All sagas of one kind, from [`Grains::sagas`]. Listing them activates none.
#[derive(Clone)]
pub struct Sagas {
    system: ActorSystem,
    kind: ErasedKind,
    stored: StoredKind,
}

impl Grains {
    /// Refers to all sagas of a kind, in the whole cluster.
    #[must_use]
    pub fn sagas<S: Saga>(&self) -> Sagas {
        Sagas::new(self, ErasedKind::of::<S>())
    }
}

fn decode(stored: &[u8]) -> Result<Stored, StoreError> {
    let decoded = format::read(stored, Stored::decode_stored);
    decoded.map_err(|failure| failure.of("the journal"))
}

impl Sagas {
    pub(crate) fn new(grains: &Grains, kind: ErasedKind) -> Self {
        Self {
            system: grains.cluster().system().clone(),
            stored: (kind.stored)(grains),
            kind,
        }
    }

    /// Returns the selected sagas. The suspended ones have a list of their own. Any other filter reads
    /// all sagas of the kind, unless it has a complete [index](Saga::INDEX_STATUS).
    pub fn list(&self, filter: SagaFilter) -> DataStream<SagaSummary> {
        let sagas = self.clone();
        paged(Bytes::new(), move |cursor| {
            let sagas = sagas.clone();
            async move { sagas.page(filter, cursor).await }
        })
    }

    /// [Resumes](super::SagaRef::resume) all suspended sagas, except those whose current step may
    /// have taken effect.
    ///
    /// # Errors
    /// Fails if they cannot be listed. Some may have been resumed by then.
    pub async fn resume_all(&self) -> Result<BulkOutcome, DataError> {
        self.apply(Command::Resume, SagaFilter::Suspended).await
    }

    /// [Cancels](super::SagaRef::cancel) the selected sagas, unless they have ended.
    ///
    /// # Errors
    /// Fails if they cannot be listed. Some may have been canceled by then.
    pub async fn cancel_all(&self, filter: SagaFilter) -> Result<BulkOutcome, DataError> {
        self.apply(Command::Cancel, filter).await
    }

    /// Abandons a saga whose journal cannot be loaded, so that every call to it fails. Its parent and
    /// its children are unknown, and are not told. [Resume](super::SagaRef::resume) a parent that
    /// waits for it.
    ///
    /// # Errors
    /// Fails with [`DataError::Invalid`] if the journal can be loaded, or if there is none.
    pub async fn abandon_damaged(&self, id: &str) -> Result<(), DataError> {
        let saga = self.entity(id)?;
        let abandoned = format::encode(&Stored {
            state: State::Abandoned,
            timeline: Vec::new(),
            remains: None,
            first_input: None,
        })?;
        let replace = |stored| -> BoxFuture<'_, _> {
            Box::pin(async {
                match self.load(id, &saga, stored).await {
                    Ok(_) => Err(DataError::Invalid(format!("{id:?} is not damaged"))),
                    Err(error) if error.kind() == StoreErrorKind::Corrupt => Ok(abandoned.clone()),
                    Err(error) => Err(error.into()),
                }
            })
        };
        saga.rewrite(replace).await.map(drop)
    }

    /// Reads a saga's history without activating it.
    #[cfg(feature = "admin")]
    pub(crate) async fn history(&self, id: &str) -> Result<SagaHistory, DataError> {
        let saga = self.entity(id)?;
        let stored = saga.encoded_state().await?;
        Ok(self.load(id, &saga, stored).await?)
    }

    async fn load(
        &self,
        id: &str,
        saga: &StoredEntity,
        stored: Option<Bytes>,
    ) -> Result<SagaHistory, StoreError> {
        let mut history = SagaHistory {
            kind: self.kind.name.to_owned(),
            id: id.to_owned(),
            state: State::NotStarted,
            timeline: Vec::new(),
            remains: None,
        };
        if let Some(stored) = stored {
            let Stored {
                state,
                timeline,
                remains,
                ..
            } = decode(&stored)?;
            let entity = EntityId::new(self.kind.name, saga.key().clone());
            let steps = StepRecords::load(&self.system, &entity, &state).await?;
            history.state = steps.complete(&state);
            history.timeline = timeline;
            history.remains = remains;
        }
        Ok(history)
    }

    fn entity(&self, id: &str) -> Result<StoredEntity, DataError> {
        let key = KeyBytes::of(&id.to_owned())?;
        Ok(self.stored.entity(Bytes::copy_from_slice(key.as_slice())))
    }

    /// Returns the selected sagas among those that follow `cursor`, which is empty at first.
    pub(crate) async fn page(
        &self,
        filter: SagaFilter,
        cursor: Bytes,
    ) -> Result<Page<SagaSummary, Bytes>, DataError> {
        let Page { items: ids, next } = if filter == SagaFilter::Suspended {
            index::page(&self.system, self.kind.name, cursor).await?
        } else {
            let Page { items, next } = self.candidates(filter, cursor).await?;
            let ids = items.iter().map(|key| KeyBytes::decode(key));
            let items = ids.collect::<Result<_, _>>()?;
            Page { items, next }
        };
        let summaries = stream::iter(ids).map(|id| self.summary(id));
        let mut items: Vec<_> = summaries.buffered(CONCURRENT_READS).try_collect().await?;
        items.retain(|summary: &SagaSummary| filter.selects(&summary.status));
        Ok(Page { items, next })
    }

    /// Returns the next keys that `filter` may select. The index and the scan have the same order and
    /// cursors, so each page can use either.
    async fn candidates(
        &self,
        filter: SagaFilter,
        cursor: Bytes,
    ) -> Result<Page<Bytes, Bytes>, DataError> {
        if self.kind.has_status_index
            && let Some(value) = status_index::value(filter)
        {
            let index = Target::new(&self.system, self.kind.name, &status_index::BY_STATUS);
            // If the store is at fault, the scan reports that.
            if let Ok(page) = index.keys(value.into(), cursor.clone()).await {
                return Ok(page);
            }
        }
        let Page { items, next } = self.stored.list("", &cursor).await?;
        let items = items.into_iter().map(|row| row.key).collect();
        Ok(Page { items, next })
    }

    async fn summary(&self, id: String) -> Result<SagaSummary, DataError> {
        let stored = self.entity(&id)?.encoded_state().await?;
        let mut summary = SagaSummary {
            id,
            status: SagaStatus::NotStarted,
            progress: None,
            started: None,
            has_lost_result: false,
        };
        match stored.as_deref().map(decode) {
            None => {}
            Some(Err(error)) => summary.status = SagaStatus::Suspended(error.detail().to_string()),
            Some(Ok(Stored { state, .. })) => {
                summary.status = state.reported_status();
                if let Some(journal) = state.journal() {
                    let started = Duration::from_millis(journal.started);
                    summary.started = Some(SystemTime::UNIX_EPOCH + started);
                    summary.has_lost_result = journal.has_lost_result();
                    summary.progress.clone_from(&journal.progress);
                }
            }
        }
        Ok(summary)
    }

    async fn apply(&self, command: Command, filter: SagaFilter) -> Result<BulkOutcome, DataError> {
        let mut outcome = BulkOutcome::default();
        let mut next = Some(Bytes::new());
        while let Some(cursor) = next {
            let page = self.apply_to_page(command, filter, cursor, &mut outcome);
            next = page.await?;
        }
        Ok(outcome)
    }

    /// Sends a command to the sagas of one [page](Self::page), and returns the next cursor.
    pub(crate) async fn apply_to_page(
        &self,
        command: Command,
        filter: SagaFilter,
        cursor: Bytes,
        outcome: &mut BulkOutcome,
    ) -> Result<Option<Bytes>, DataError> {
        let Page { mut items, next } = self.page(filter, cursor).await?;
        // Only a saga in progress has a detail.
        items.retain(|saga| saga.status.detail().is_some());
        let is_unsafe = |saga: &mut SagaSummary| command == Command::Resume && saga.has_lost_result;
        outcome.skipped += items.extract_if(.., is_unsafe).count() as u64;
        let calls = items.into_iter().map(|SagaSummary { id, .. }| async move {
            let call = (self.kind.control)(&self.system, id.clone(), Some(command));
            let error = match time::within(SAGA_BULK_TIMEOUT, call).await {
                Some(Ok(_)) => return true,
                Some(Err(error)) => error.to_string(),
                None => "no reply".to_owned(),
            };
            tracing::warn!(saga = self.kind.name, ?id, ?command, error = %Sanitized(&error), "saga command failed");
            false
        });
        for is_applied in join_all(calls).await {
            outcome.applied += u64::from(is_applied);
            outcome.failed += u64::from(!is_applied);
        }
        Ok(next)
    }
}

impl fmt::Debug for Sagas {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Sagas").field(&self.kind.name).finish()
    }
}
