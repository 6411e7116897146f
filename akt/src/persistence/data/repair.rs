//! Changes an entity from outside of its activation.
//!
//! A change is an ordinary write against the row as it was read, so it raises the sequence. Every
//! earlier activation expects a lower one, and can never commit again. Only a [sweep](super::expire)
//! deletes a row.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::{BoxFuture, ready};
use futures_util::{StreamExt, TryStreamExt};

use super::{CallId, DataError, DataStream, StoredEntity, Version};
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::backoff::Backoff;
use crate::base::limits::PURGE_RECORDS;
use crate::base::time;
use crate::persistence::FailedCall;
use crate::persistence::index::{has_claims, submit_claim};
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::records::stored_call::StoredCall;
use crate::persistence::records::task::StoredTask;
use crate::persistence::records::{format, task};
use crate::persistence::store::{Activation, Record, Snapshot, Write, WriteOutcome};
use crate::persistence::task_failure::{Failure, Policy, TaskErrorKind};

/// How often a change is prepared again because the entity was written in between.
const ATTEMPTS: usize = 8;
const BACKOFF: Backoff =
    Backoff::exponential(Duration::from_millis(5), Duration::from_millis(250)).jitter(1.0);

/// The outcome of a committed change.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Repaired {
    /// The members that did not confirm that they stopped the grain. If it is active on one of them,
    /// it cannot commit, but it answers reads from its old state until it tries to.
    pub unconfirmed: Vec<SocketAddr>,
}

/// Fills in a write, given the entity's row. It runs again if the row changes before the commit.
pub(super) type Prepare<'a> =
    dyn Fn(Activation, Write) -> BoxFuture<'a, Result<Write, DataError>> + Send + Sync + 'a;

/// Returns the durable send that repeats a failed call.
fn resent(failure: &Record, now: u64) -> Result<Record, DataError> {
    let refusal = "the call cannot be retried, because its sender has been told that it failed, or \
                   an earlier version of akt did not keep it";
    let data =
        FailedCall::call_of(&failure.data).ok_or_else(|| DataError::Invalid(refusal.to_owned()))?;
    let mut call = StoredCall::decode(&data).map_err(DataError::Invalid)?;
    call.sent = Some(now);
    Ok(Record {
        entity: failure.entity.clone(),
        name: RecordKind::Send.name(&[&failure.name[..]]),
        data: call.encode()?,
        due: Record::IMMEDIATE,
    })
}

impl StoredEntity {
    /// Deletes the state and the events. Reminders, durable sends and
    /// idempotency keys remain.
    ///
    /// # Errors
    /// Fails if the store does, or if nothing was ever stored for the grain.
    pub async fn reset(&self) -> Result<Repaired, DataError> {
        self.change(&|row, write| {
            Box::pin(async move {
                if row.sequence == 0 {
                    return Err(self.not_stored());
                }
                self.with_entry_deletion(self.with_deletion(write)).await
            })
        })
        .await
    }

    /// Deletes the state, the events, the reminders, the waiting durable sends, the failed calls and
    /// the idempotency keys, except that those of transactions are kept until they expire. A row with the key and its counters remains.
    ///
    /// Collections are empty at once, and their entries are deleted in the background.
    ///
    /// The sender of a waiting `send_durable_or` or saga step is told that its call failed.
    ///
    /// An event that a projection has yet to read is deleted once it has. A grain with more than
    /// 16,384 records takes several writes; repeat the call if it fails.
    ///
    /// The grain is no longer kept alive afterward.
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example<Account: DurableAccount>(node: Node) -> Outcome {
    /// node.stored::<Account>().entity(&7)?.purge().await?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// Fails if the store does, or if nothing was ever stored for the grain.
    pub async fn purge(&self) -> Result<Repaired, DataError> {
        let prepare: &Prepare<'_> = &|row, write| {
            Box::pin(async move {
                let write = self.with_purge(write).await?;
                if row.sequence == 0 && write.delete.is_empty() {
                    return Err(self.not_stored());
                }
                Ok(write)
            })
        };
        self.end_keep_alive().await?;
        let mut has_written = false;
        loop {
            let purged = self.commit_change(prepare).await;
            let repaired = self.stop_after(&purged).await;
            match purged {
                Ok(write) if write.delete.len() < PURGE_RECORDS => return Ok(repaired),
                Ok(_) => has_written = true,
                Err(error) if has_written => {
                    let detail = format!("the purge is incomplete; repeat it: {error}");
                    return Err(StoreError::new(StoreErrorKind::OutcomeUnknown, detail).into());
                }
                Err(error) => return Err(error),
            }
        }
    }

    /// Purges the grain, and stores the state that `replace` derives from the old one. Both are
    /// encoded.
    #[cfg(feature = "saga")]
    pub(crate) async fn rewrite<'a>(
        &'a self,
        replace: impl Fn(Option<Bytes>) -> BoxFuture<'a, Result<Bytes, DataError>> + Send + Sync + 'a,
    ) -> Result<Repaired, DataError> {
        let prepare = move |row: Activation, write| -> BoxFuture<'a, _> {
            let state = replace(row.snapshot.state);
            Box::pin(async move {
                let state = state.await?;
                let purge = self.with_purge(write).await?;
                Ok(self.with_state(purge, Some(state))?)
            })
        };
        self.change(&prepare).await
    }

    /// Makes the grain load without an event that is missing, undecodable or makes its hook panic.
    ///
    /// This stores the state before the event as the snapshot after it. The event stays in the store,
    /// so a projection that fails on it must skip it too.
    ///
    /// # Errors
    /// Fails unless `number` is the event that [`check`](Self::check) reports.
    pub async fn skip_event(&self, number: u64) -> Result<Repaired, DataError> {
        self.change(&|row, mut write| {
            Box::pin(self.kind.run_user_code(async move {
                let problem = self.load(&row, row.last_event).await?.problem;
                let refusal = match problem {
                    Some(problem) if problem.event == Some(number) => None,
                    Some(problem) => Some(format!("loading fails at another point: {problem}")),
                    None => Some("the grain loads without an error".to_owned()),
                };
                if let Some(reason) = refusal {
                    let detail = format!("event {number} is not skipped, because {reason}");
                    return Err(DataError::Invalid(detail));
                }
                // A hook that panicked may have left a part of its change behind.
                let mut replica = self.load(&row, number - 1).await?;
                let mut state = format::encode_changed_state(replica.grain.fields(), None)?;
                // A later rebuild from the events would apply the skipped one after all.
                if let Some(state) = &mut state {
                    self.snapshots(&replica.carried).complete_replaced(state)?;
                }
                write.snapshot = Some(Snapshot {
                    state,
                    event: number,
                });
                Ok(write)
            }))
        })
        .await
    }

    /// Delivers a waiting reminder or durable send now, instead of at its due time.
    ///
    /// A failed call is sent again, as a new durable send. What its handler changed before it returned
    /// the error has been committed, and is changed again.
    ///
    /// # Errors
    /// Fails if the store does, if there is no such call, or if its sender was told of its failure.
    pub async fn retry_call(&self, id: CallId) -> Result<Repaired, DataError> {
        let prepare: &Prepare<'_> = &|_, mut write| {
            Box::pin(async move {
                let records = self.waiting_records().chain(self.failure_records());
                let mut record = self.find_call(records.boxed(), id).await?;
                if record.due.is_none() {
                    write.put.push(resent(&record, write.time)?);
                    write.delete.push(record.name);
                    return Ok(write);
                }
                if let Ok(mut call) = StoredCall::decode(&record.data) {
                    call.keep_phase(record.due);
                    record.data = call.encode()?;
                }
                let is_send = RecordKind::Send.matches(&record.name);
                // Writing a send that is due again could move it behind later ones.
                if !record.is_immediate() {
                    record.due = Some(if is_send { 0 } else { write.time });
                    write.put.push(record);
                }
                Ok(write)
            })
        };
        let repaired = self.change(prepare).await?;
        if let Some(grains) = self.kind.journal.grains.get() {
            Arc::clone(grains).scheduled(&self.id, 0);
        }
        Ok(repaired)
    }

    /// Deletes a reminder, a waiting durable send or the record of a failed call. The sender is not
    /// told.
    ///
    /// A task or its stored result is canceled. If this node has registered its type, the grain gets the call
    /// of `Task::on_failure`. That call has the same ID, and can be dropped only once it has failed.
    ///
    /// # Errors
    /// Fails if the store does, or if the grain has no such call.
    pub async fn drop_call(&self, id: CallId) -> Result<Repaired, DataError> {
        self.change(&|_, mut write| {
            Box::pin(async move {
                let records = self.waiting_records().chain(self.failure_records());
                let record = self.find_call(records.boxed(), id).await?;
                match self.cancellation(&record)? {
                    Some(call) => write.put.push(Record {
                        data: call.encode()?,
                        due: Some(write.time),
                        ..record
                    }),
                    None => write.delete.push(record.name),
                }
                Ok(write)
            })
        })
        .await
    }

    /// If `record` is a task, returns the call that tells its grain of the cancellation.
    fn cancellation(&self, record: &Record) -> Result<Option<StoredCall>, DataError> {
        let Ok(call) = StoredCall::decode(&record.data) else {
            return Ok(None);
        };
        let is_of_task =
            task::name_in(&record.name).is_some() && !self.kind.task_types().is_empty();
        let kind = if call.method == task::METHOD {
            StoredTask::from_call(&call).ok().map(|task| task.kind)
        } else if is_of_task && call.result_of.is_none() && call.failures == 0 {
            let detail = format!(
                "the task has ended, and {} has yet to learn that",
                self.path()
            );
            return Err(DataError::Invalid(detail));
        } else {
            call.result_of
        };
        let failure = Failure::new(TaskErrorKind::Canceled, &"an operator canceled the task");
        Ok(kind.and_then(|kind| {
            Policy::of(&self.kind.journal, &self.id, &kind)
                .failure_call(&self.kind.system, &self.id, &record.name, &failure)
                .ok()?
        }))
    }

    async fn find_call(
        &self,
        records: DataStream<Record>,
        id: CallId,
    ) -> Result<Record, DataError> {
        let mut found = records.try_filter(|record| ready(CallId::of(record) == id));
        let missing = || DataError::NotFound(format!("{} has no waiting call {id}", self.path()));
        let record = found.try_next().await?.ok_or_else(missing)?;
        // The ID is a short hash of a name that a user may have chosen.
        if found.try_next().await?.is_some() {
            let path = self.path();
            return Err(DataError::Invalid(format!(
                "{path} has several calls with the ID {id}; cancel the reminder from a handler"
            )));
        }
        Ok(record)
    }

    fn not_stored(&self) -> DataError {
        DataError::NotFound(format!("nothing is stored for {}", self.path()))
    }

    /// Returns a write that changes nothing but the sequence.
    pub(super) fn empty_write(&self, row: &Activation) -> Write {
        Write {
            last_event: row.last_event,
            time: self.kind.now(),
            ..Write::new(self.id.clone(), row.epoch, row.sequence)
        }
    }

    /// Stores a state, or its deletion. With `durable(changes)`, it also becomes an event.
    pub(super) fn with_state(
        &self,
        mut write: Write,
        state: Option<Bytes>,
    ) -> Result<Write, StoreError> {
        if self.kind.types.options().records_changes {
            write.events.push(format::encode_change(state.as_ref())?);
            write.delete_events_to = write.last_event;
            write.last_event += 1;
        } else if state.is_none() {
            write.delete_events_to = write.last_event;
        }
        write.snapshot = Some(Snapshot {
            state,
            event: write.last_event,
        });
        Ok(write)
    }

    pub(super) fn with_deletion(&self, write: Write) -> Write {
        let Ok(mut write) = self.with_state(write, None) else {
            unreachable!("invariant: a deletion has no size to exceed");
        };
        write
            .put
            .extend(self.kind.types.deletion_records(&self.id.key));
        write
    }

    /// Commits a change, and stops the live activation.
    pub(super) async fn change<'a>(&'a self, prepare: &Prepare<'a>) -> Result<Repaired, DataError> {
        let committed = self.commit_change(prepare).await;
        let repaired = self.stop_after(&committed).await;
        committed.map(|_| repaired)
    }

    async fn stop_after(&self, result: &Result<Write, DataError>) -> Repaired {
        let may_have_written = match result {
            Ok(_) => true,
            Err(DataError::Store(error)) => error.may_have_written(),
            Err(_) => false,
        };
        if may_have_written {
            self.stop().await
        } else {
            Repaired::default()
        }
    }

    /// Deletes a record without fencing the grain. Returns `false` if it is active, or has been activated meanwhile.
    pub(crate) async fn delete_if_inactive(
        &self,
        name: Bytes,
        is_active: impl FnOnce() -> bool,
    ) -> Result<bool, DataError> {
        let row = self.row().await?;
        // An activation that begins after the read raises the epoch, so the write precedes its load or conflicts.
        if is_active() {
            return Ok(false);
        }
        let mut write = self.empty_write(&row);
        write.delete.push(name);
        Ok(self.commit(write).await?)
    }

    pub(crate) async fn end_keep_alive(&self) -> Result<(), StoreError> {
        match self.kind.journal.grains.get() {
            Some(grains) => grains.end_keep_alive(&self.id).await,
            None => Ok(()),
        }
    }

    pub(super) async fn stop(&self) -> Repaired {
        let unconfirmed = match self.kind.journal.grains.get() {
            Some(grains) => grains.discard(&self.id).await,
            None => Vec::new(),
        };
        Repaired { unconfirmed }
    }

    pub(super) async fn commit_change<'a>(
        &'a self,
        prepare: &Prepare<'a>,
    ) -> Result<Write, DataError> {
        let mut delays = BACKOFF.delays();
        let mut row = self.row().await?;
        for _ in 0..ATTEMPTS {
            let write = prepare(row.clone(), self.empty_write(&row)).await?;
            if row.epoch > 0 {
                let write = Box::pin(self.with_index_updates(write)).await?;
                if self.commit(write.clone()).await? {
                    return Ok(write);
                }
                time::sleep(delays.advance()).await;
                // The change may no longer apply, and a refusal should not disturb the activation.
                let latest = self.row().await?;
                if Version::of(&self.id, &latest) != Version::of(&self.id, &row) {
                    prepare(latest.clone(), self.empty_write(&latest)).await?;
                }
            }
            // This creates the row, or interrupts an activation that writes without a pause.
            row = self.fence().await?;
        }
        Err(DataError::Changed)
    }

    pub(super) async fn fence(&self) -> Result<Activation, StoreError> {
        let connection = self.kind.journal.connect().await?;
        let id = &self.id;
        // Unlike an activation, a load does not read the idempotency keys.
        let loaded = connection.loads.submit(id.clone(), id.clone(), 0).await;
        if let Some(loaded) = loaded.map_err(StoreError::unwritten)? {
            return Ok(loaded.activation);
        }
        let created = connection.activations.raise(id);
        created.await.map_err(StoreError::unwritten)
    }

    /// Returns `false` if the row has changed since it was read.
    pub(super) async fn commit(&self, write: Write) -> Result<bool, StoreError> {
        let journal = &self.kind.journal;
        let state = write.snapshot.as_ref().and_then(|new| new.state.as_ref());
        let bytes = state.map_or(0, Bytes::len);
        let sends = write
            .put
            .iter()
            .filter(|record| record.is_immediate() && record.entity != write.entity);
        let recipients: Vec<_> = sends.map(|record| record.entity.clone()).collect();
        let connection = journal.connect().await?;
        let outcome = if has_claims(&write) {
            Box::pin(submit_claim(connection, &write, bytes)).await
        } else {
            connection
                .writes
                .submit(write.entity.clone(), write, bytes)
                .await
        };
        match outcome? {
            WriteOutcome::Committed => {
                journal.notify_written(&self.id.kind);
                if let Some(grains) = journal.grains.get() {
                    for recipient in &recipients {
                        Arc::clone(grains).scheduled(recipient, 0);
                    }
                }
                Ok(true)
            }
            WriteOutcome::Conflict => Ok(false),
            WriteOutcome::NoKey => {
                let detail = "this node cannot read the entity's key; see its log";
                Err(StoreError::new(StoreErrorKind::Config, detail))
            }
        }
    }
}
