//! The reads and writes of a transaction's part.
//!
//! A part that only reads writes nothing, since a write would create its row and postpone its expiry.
//! Instead, its row is [checked](Part::check_reads) after all parts are prepared and before the commit.
//! The transaction then takes effect as of the first check. Each row that it read was current until
//! then, and no row that it writes can be loaded after that without making the commit fail.
//! If such a part holds the key or a message, it does write, and marks its entity as [`unchanged`].

use std::mem::take;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};

use super::queue::commit_in_order;
use super::{LocalPart, Part, Prepared, Resolution};
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::limits::TRANSACTION_READ_CHECKS;
use crate::base::rng::Rng;
use crate::persistence::entity::Entity;
use crate::persistence::entity::driver::outage::outlast;
use crate::persistence::entity::driver::writes::{WriteNotice, complete, no_key, write_as_owner};
use crate::persistence::entity::proto::{Epoch, Found, ReminderChanges, is_error, write_size};
use crate::persistence::journal::superseded;
use crate::persistence::store::{EntityId, Loaded, LogSync, Write, WriteOutcome, bounded};
use crate::persistence::unchanged;

pub(crate) fn conflict() -> StoreError {
    superseded("a grain of the transaction has been loaded again or repaired")
}

/// Loads the row and so raises its epoch, after which a write in flight can no longer be applied.
/// Returns `None` if the row is gone, or if the entity may have a new owner, which a former one must not fence.
///
/// `loads` counts the loads that were sent. Each may have raised the epoch, even if its reply was lost.
async fn fence(entity: &Entity, loads: &AtomicU64) -> Result<Option<Loaded>, StoreError> {
    // A read goes first. It finds a new owner without fencing it, and keeps an outage from adding to the count.
    if entity.patience.outlasts_outage() {
        let store = &*entity.journal.connect().await?.store;
        let row = bounded(store.read(&entity.id)).await?;
        let own = entity.core().row();
        if !row.is_some_and(|row| own.is_within_loads(&row, loads.load(Ordering::Relaxed))) {
            return Ok(None);
        }
    }
    if entity.is_exclusive() == Some(false) || entity.has_ended() {
        return Ok(None);
    }
    loads.fetch_add(1, Ordering::Relaxed);
    entity.load_row().await
}

impl Part {
    /// Returns `true` if the handler returned `Err`.
    pub(crate) fn is_error(&self) -> bool {
        is_error(&self.reply)
    }

    pub(crate) fn has_key(&self) -> bool {
        self.key.is_some()
    }

    /// Returns the name of the idempotency key's record under each of its spellings.
    pub(crate) fn key_names(&self) -> Vec<Bytes> {
        let spellings = self.key.iter().flat_map(|key| key.spellings());
        spellings.map(|key| key.name.clone()).collect()
    }

    pub(crate) async fn store_id(&self) -> Result<u64, StoreError> {
        Ok(self.entity.journal.connect().await?.store.id())
    }

    pub(crate) fn entity(&self) -> &EntityId {
        &self.entity.id
    }

    /// If the step has nothing to write, returns an empty write with the row that it has read.
    pub(crate) fn as_read(&self) -> Option<Write> {
        // Only a write of its own can tell an entity whether to send its messages after all.
        let has_effects = self.has_changes || self.holds_messages();
        self.row_to_check().filter(|_| !has_effects)
    }

    fn row_to_check(&self) -> Option<Write> {
        let entity = &self.entity;
        (!self.has_key()).then(|| entity.core().row().empty_write(entity.id.clone()))
    }

    /// Fails unless each row is as its write expects it.
    pub(crate) async fn check_reads(&self, reads: Vec<Write>) -> Result<(), StoreError> {
        if reads.is_empty() {
            return Ok(());
        }
        let store = &*self.entity.journal.connect().await?.store;
        let check = |read: Write| async move {
            let EntityId { kind, key } = &read.entity;
            let rows = bounded(store.list(kind, key, 1)).await?;
            let is_current = match rows.first().filter(|row| row.key == key) {
                Some(row) => row.epoch == read.epoch && row.sequence == read.sequence,
                None => Epoch::new(read.epoch) == Epoch::NO_ROW,
            };
            if is_current { Ok(()) } else { Err(conflict()) }
        };
        let checks = stream::iter(reads)
            .map(check)
            .buffer_unordered(TRANSACTION_READ_CHECKS);
        checks.try_collect().await.map_err(StoreError::unwritten)
    }

    /// Waits for the outcomes of the changes that the handler has seen, and fails unless they are committed.
    async fn wait_for_earlier(&self) -> Result<(), StoreError> {
        match &self.earlier {
            Some(earlier) => earlier.wait().await,
            None => Ok(()),
        }
    }

    /// Waits until the earlier parts are resolved, and returns `resolution` unless they contradict it.
    ///
    /// After a lost acknowledgment, each coordinator of a merged write reads its outcome from the store.
    /// They can disagree if the store is restored between those reads.
    pub(super) async fn after_earlier(&self, resolution: Resolution) -> Resolution {
        let earlier = self.wait_for_earlier().await;
        let is_consistent = if matches!(resolution, Resolution::Committed) {
            earlier.is_ok()
        } else {
            !self.entity.core().is_part_written(self.step)
        };
        if is_consistent {
            return resolution;
        }
        let detail = "the transactions of one commit report different outcomes";
        Resolution::Failed(StoreError::new(StoreErrorKind::OutcomeUnknown, detail))
    }

    /// Returns what a coordinator on this node must pass to [`commit`](Self::commit) with the prepared `write`.
    pub(crate) fn as_local(&self, write: &Write) -> Option<LocalPart> {
        let prepared = self.prepared.as_ref()?;
        // The next step would read reminders from the store, and must not count as unchanged.
        let can_end_early = prepared.reminders.is_empty() && !prepared.is_unchanged;
        Some(LocalPart {
            entity: Arc::clone(&self.entity),
            step: self.step,
            earlier: self.earlier.clone(),
            early_bytes: can_end_early.then(|| write_size(write)),
        })
    }

    /// Returns the write of a part whose coordinator is on another node, and so may fail alone.
    pub(crate) async fn prepare_remote(&mut self) -> Result<Write, StoreError> {
        // That node cannot order the write after those that are queued here.
        self.wait_for_earlier().await?;
        let mut write = self.prepare(None).await?;
        self.mark(&mut write);
        Ok(write)
    }

    /// Returns the step's write. With an idempotency key, it also stores `response` under that.
    pub(crate) async fn prepare(&mut self, response: Option<&Bytes>) -> Result<Write, StoreError> {
        let entity = &self.entity;
        let is_unchanged = !take(&mut self.has_changes);
        let mut submission = {
            let mut core = entity.core();
            if let Some(key) = self.key.take() {
                core.add_key(&entity.context(), key, None, response.cloned());
            }
            // The commit is shared, so the budget of this grain's call does not judge it.
            core.waits().turn.budget = None;
            core.prepare_part(&entity.id, !is_unchanged)
        };
        if is_unchanged {
            let marked = Box::pin(unchanged::mark(&entity.journal, &mut submission.write));
            marked.await.map_err(StoreError::unwritten)?;
        }
        complete(entity, &mut submission, LogSync::Awaited).await?;
        self.prepared = Some(Prepared {
            notice: WriteNotice::of(entity, &submission.write),
            reminders: ReminderChanges::of(&submission.write),
            is_unchanged,
        });
        if self.holds_messages() || self.earlier.is_some() || entity.patience.outlasts_outage() {
            self.mark(&mut submission.write);
        }
        Ok(*submission.write)
    }

    /// Commits the writes of all parts, or none of them.
    pub(crate) async fn commit(
        &self,
        writes: Vec<Write>,
        parts: Vec<LocalPart>,
    ) -> Result<(), StoreError> {
        if writes.is_empty() {
            return Ok(());
        }
        match commit_in_order(&self.entity, writes, parts).await? {
            WriteOutcome::Committed => Ok(()),
            WriteOutcome::Conflict => Err(conflict()),
            WriteOutcome::NoKey => Err(no_key()),
        }
    }

    /// Returns `true` if the step holds anything besides the response to the call that began it.
    fn holds_messages(&self) -> bool {
        self.entity.core().holds_messages(self.step)
    }

    /// Puts a mark in the summary, by which the entity can recognize this write.
    fn mark(&self, write: &mut Write) {
        let random = Rng::fresh().next_u64();
        self.entity.core().mark_part(self.step, write, random);
    }

    /// Returns `Ok` if the prepared write was committed although `error` leaves that open.
    pub(crate) async fn find_outcome(&mut self, error: StoreError) -> Result<(), StoreError> {
        if error.kind() != StoreErrorKind::OutcomeUnknown {
            return Err(error);
        }
        let entity = &self.entity;
        if let Err(aborted) = self.wait_for_earlier().await {
            // The earlier write is known to be aborted only if the activation continues.
            let has_failed = entity.core().failure().is_some();
            return Err(if has_failed { error } else { aborted });
        }
        if entity.core().is_part_written(self.step) {
            return Ok(());
        }
        if entity.core().mark().is_none() {
            return Err(error);
        }
        let loads = AtomicU64::new(0);
        let Ok(Some(loaded)) = Box::pin(outlast(entity, || fence(entity, &loads))).await else {
            return Err(error);
        };
        let found = entity.core().find_outcome(
            &loaded.activation,
            loaded.summary.as_ref(),
            loads.into_inner(),
        );
        self.is_fenced = matches!(found, Found::Fenced);
        match found {
            Found::Committed => Ok(()),
            Found::Fenced | Found::Superseded => Err(error.unwritten()),
            Found::Unknown => Err(error),
        }
    }

    /// Discards the handler's changes, and writes the idempotency key, or else only checks the row.
    ///
    /// This shows that the state which the handler saw is current. And once an error is stored, a
    /// delayed attempt with the same key cannot commit after the caller was told of the abort.
    pub(crate) async fn write_abort(&mut self, response: Option<&Bytes>) -> Result<(), StoreError> {
        self.wait_for_earlier().await?;
        if let Some(read) = self.row_to_check() {
            return self.check_reads(vec![read]).await;
        }
        self.has_changes = false;
        let write = self.prepare(response).await?;
        self.prepared = None;
        let entity = &self.entity;
        let written = write_as_owner(entity, Box::new(write)).await;
        written.map_err(StoreError::unwritten)?;
        entity.core().abort_written();
        Ok(())
    }
}
