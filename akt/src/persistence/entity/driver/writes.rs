//! Submits an entity's writes, and raises its epoch where a write needs that.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use super::outage::outlast;
use super::shared_commit::{role_in_shared_commit, write_shared};
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::limits::STORE_PAGE;
use crate::persistence::entity::Entity;
use crate::persistence::entity::env::Env;
use crate::persistence::entity::proto::{Epoch, Submission, write_size};
use crate::persistence::index::{has_claims, submit_claim};
use crate::persistence::journal::restore::Confirmed;
use crate::persistence::journal::superseded;
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::store::{
    Activation, EntityId, LogSync, Record, Write, WriteOutcome, bounded, unavailable,
};

/// How often one write takes the epoch back. Each previous owner can raise it only once.
const RECLAIMS: usize = 3;

/// Whether a write may [share a commit](super::shared_commit) with a saga's.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Sharing {
    Allowed,
    Never,
}

/// What the rest of the node must learn if a write is committed.
pub(crate) struct WriteNotice {
    /// The row as the write expects it.
    pub(crate) row: Confirmed,
    has_events: bool,
    due: Vec<DueRecord>,
}

struct DueRecord {
    entity: EntityId,
    time: u64,
}

impl WriteNotice {
    pub(crate) fn of(env: &Env, write: &Write) -> Self {
        let due = write.put.iter().filter_map(|record| {
            let time = record.due?;
            let entity = record.entity.clone();
            Some(DueRecord { entity, time })
        });
        Self {
            row: env.row_of(write),
            has_events: !write.events.is_empty(),
            due: due.collect(),
        }
    }

    pub(crate) fn announce(mut self, env: &Env) {
        self.row.sequence += 1;
        env.journal.restore_detector.note_write(self.row);
        if self.has_events {
            env.journal.notify_written(&env.id.kind);
        }
        if let Some(grains) = env.journal.grains.get() {
            for due in self.due {
                Arc::clone(grains).scheduled(&due.entity, due.time);
            }
        }
    }
}

pub(crate) fn no_key() -> StoreError {
    let detail = "this node cannot read the key of the entity or of a recipient; see its log";
    StoreError::new(StoreErrorKind::Config, detail)
}

pub(super) async fn complete_and_write(
    entity: &Entity,
    mut submission: Submission,
    sharing: Sharing,
) -> Result<(), StoreError> {
    // See `persistence::journal::epochs` for who may defer the commit of an epoch.
    let may_defer = entity.is_grain && !entity.is_strict;
    let creation = if may_defer {
        LogSync::Deferred
    } else {
        LogSync::Awaited
    };
    let erase_from = entity.carried.lock().take_erasure();
    if let Some(from) = erase_from
        && let Some(grains) = entity.journal.grains.get()
    {
        grains.erase_dropped(&mut submission.write, from).await;
    }
    complete(entity, &mut submission, creation).await?;
    let write = submission.write;
    if sharing == Sharing::Allowed
        && !entity.patience.outlasts_outage()
        && let Some(role) = role_in_shared_commit(entity, &write)
    {
        return Box::pin(write_shared(entity, role, write)).await;
    }
    write_as_owner(entity, write).await
}

/// Waits until the entity may write, and adds what the write needs from the node and the store.
pub(crate) async fn complete(
    entity: &Entity,
    submission: &mut Submission,
    creation: LogSync,
) -> Result<(), StoreError> {
    entity.codec().list_indexes(submission);
    submission.write.time = entity.now();

    if entity.is_strict && !entity.journal.sharing.is_writable() {
        Box::pin(outlast(entity, || entity.journal.sharing.until_writable())).await?;
    }
    if !submission.unsettled.is_empty() {
        // No other write is in flight, so the store is current.
        let names: Vec<_> = submission.unsettled.keys().cloned().collect();
        let find = || entity.journal.find_reminders(&entity.id, &names);
        let stored = Box::pin(outlast(entity, find)).await;
        submission.keep_ticks(&stored.map_err(StoreError::unwritten)?);
    }
    if submission.cancels_reminders {
        let stored = Box::pin(outlast(entity, || stored_reminders(entity))).await;
        submission.cancel_reminders(stored.map_err(StoreError::unwritten)?);
    }
    if Epoch::new(submission.write.epoch) == Epoch::NO_ROW {
        let created = create_row(entity, creation).await;
        submission.write.epoch = created.map_err(StoreError::unwritten)?.get();
    }
    Ok(())
}

/// Reads all reminders and tasks of the entity.
async fn stored_reminders(entity: &Entity) -> Result<Vec<Record>, StoreError> {
    let store = &entity.journal.connect().await?.store;
    let end = RecordKind::Reminder.end();
    let mut records: Vec<Record> = Vec::new();
    loop {
        let last = records.last().map(|record| record.name.clone());
        let after = last.unwrap_or_else(|| RecordKind::Reminder.name(&[]));
        let page = bounded(store.scan(&entity.id, &after, &end, STORE_PAGE)).await?;
        let is_last = page.len() < STORE_PAGE;
        records.extend(page);
        if is_last {
            return Ok(records);
        }
    }
}

async fn raise_epoch(entity: &Entity, sync: LogSync) -> Result<Activation, StoreError> {
    let raise = || async move {
        let activations = &entity.journal.connect().await?.activations;
        activations.raise_with(&entity.id, sync).await
    };
    outlast(entity, raise).await
}

/// Creates the row of an entity that had none when it was loaded, and returns its epoch.
///
/// A load cannot fence an activation that has no row, so this one checks for itself. If it is
/// still the owner once the row exists, every later load finds the row and raises its epoch.
/// If two activations both find the sequence at 0, the second has raised the epoch above the
/// first's, whose write then conflicts.
async fn create_row(entity: &Entity, sync: LogSync) -> Result<Epoch, StoreError> {
    outlast(entity, || entity.until_free_to_take()).await?;
    let stored = raise_epoch(entity, sync).await?;
    let key_id = entity.journal.take_key_id(&entity.id);
    let mut core = entity.core();
    let detail = if !core.take_epoch(&stored) {
        "another activation wrote first"
    } else if entity.has_ended() {
        "the activation ended before its first write"
    } else {
        core.require_key(key_id);
        return Ok(Epoch::new(stored.epoch));
    };
    Err(superseded(detail))
}

/// Writes, and takes the epoch back if a previous owner's delayed load has raised it.
///
/// That owner writes nothing, because it checks its lease after the load. An unchanged sequence
/// confirms that this activation's state is current.
pub(crate) async fn write_as_owner(
    entity: &Entity,
    mut write: Box<Write>,
) -> Result<(), StoreError> {
    let is_owner = || entity.is_exclusive() == Some(true);
    for _ in (0..RECLAIMS).take_while(|_| is_owner()) {
        let conflict = match submit(entity, write.clone()).await {
            Err(error) if error.kind() == StoreErrorKind::Superseded && is_owner() => error,
            result => return result,
        };
        let raised = raise_epoch(entity, LogSync::Awaited).await;
        let stored = raised.map_err(StoreError::unwritten)?;
        if !is_owner() || !entity.core().take_epoch(&stored) {
            return Err(conflict);
        }
        write.epoch = stored.epoch;
    }
    submit(entity, write).await
}

/// Submits a write, which the store applies only if its epoch and sequence match the row.
pub(super) async fn submit(entity: &Entity, write: Box<Write>) -> Result<(), StoreError> {
    let notice = WriteNotice::of(entity, &write);
    let outcome = if entity.patience.outlasts_outage() {
        Box::pin(submit_until_decided(entity, write)).await
    } else {
        submit_once(entity, write).await
    };
    if notice.has_events && outcome.as_ref().is_err_and(StoreError::may_have_written) {
        entity.journal.notify_written(&entity.id.kind);
    }
    match outcome? {
        WriteOutcome::Committed => notice.announce(entity),
        WriteOutcome::Conflict => return Err(Box::pin(explain_conflict(entity, &notice.row)).await),
        WriteOutcome::NoKey => return Err(no_key()),
    }
    Ok(())
}

async fn submit_once(entity: &Entity, write: Box<Write>) -> Result<WriteOutcome, StoreError> {
    let bytes = write_size(&write);
    let connection = entity.journal.connect().await?;
    if has_claims(&write) {
        return Box::pin(submit_claim(connection, &write, bytes)).await;
    }
    let outcome = connection.writes.submit(entity.id.clone(), *write, bytes);
    outcome.await
}

/// Repeats a write through an outage. All attempts name the same sequence, so the store applies at most one.
async fn submit_until_decided(
    entity: &Entity,
    write: Box<Write>,
) -> Result<WriteOutcome, StoreError> {
    let write = &write;
    let doubt = &OnceLock::<StoreError>::new();
    let attempt = || async move {
        let outcome = submit_once(entity, write.clone()).await;
        match (&outcome, doubt.get()) {
            (Err(error), None) if error.may_have_written() => drop(doubt.set(error.clone())),
            (Ok(WriteOutcome::Conflict), Some(_)) if has_applied(entity, write).await? => {
                return Ok(WriteOutcome::Committed);
            }
            _ => {}
        }
        outcome
    };
    match (outlast(entity, attempt).await, doubt.get()) {
        (Ok(WriteOutcome::Committed), _) => Ok(WriteOutcome::Committed),
        // No later refusal rules out that an earlier attempt was applied, or still will be.
        (_, Some(doubt)) => Err(doubt.clone()),
        (outcome, None) => outcome,
    }
}

/// Returns `true` if the row has exactly one more write under the epoch of `write`, and shows its changes.
///
/// No other activation has that epoch, but a repair writes under it too.
async fn has_applied(entity: &Entity, write: &Write) -> Result<bool, StoreError> {
    let connection = entity.journal.connect().await?;
    let row = bounded(connection.store.read(&entity.id)).await?;
    let shows_write = |row: Activation| {
        row.epoch == write.epoch
            && row.sequence == write.sequence + 1
            && row.last_event == write.last_event
            && write.snapshot.as_ref().is_none_or(|it| *it == row.snapshot)
    };
    if !row.is_some_and(shows_write) {
        return Ok(false);
    }

    // A durable send is no evidence, because its recipient may have handled and deleted it.
    let is_evidence = |record: &&Record| {
        record.entity == entity.id
            && (RecordKind::Key.matches(&record.name) || RecordKind::Reminder.matches(&record.name))
    };
    let records: Vec<_> = write.put.iter().filter(is_evidence).collect();
    if records.is_empty() {
        return Ok(true);
    }
    let ids = records.iter().map(|record| record.id()).collect();
    let found = bounded(connection.store.find(ids)).await?;
    let found: BTreeMap<_, _> = found.iter().map(|it| (&it.name, &it.data)).collect();
    Ok(records
        .iter()
        .all(|it| found.get(&it.name) == Some(&&it.data)))
}

/// Returns why the store no longer has the row that a write expected.
async fn explain_conflict(entity: &Entity, expected: &Confirmed) -> StoreError {
    if !matches!(entity.journal.has_lost(expected).await, Ok(true)) {
        let detail = "another activation, a repair or a restore has changed the entity";
        return superseded(detail);
    }
    let detector = &entity.journal.restore_detector;
    let restores = detector.restores();
    // A store that keeps its commits can still lose a deferred epoch.
    let was_durable = expected.sequence > 0;
    // After a contest, this is most likely the restore that the activation has yet to act on.
    if was_durable && !entity.core().is_contested(entity.contests()) {
        detector.report(&entity.system, restores);
    }
    unavailable("the store went back in time, so the entity is reloaded")
}
