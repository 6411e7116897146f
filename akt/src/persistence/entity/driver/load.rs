//! Loads an entity: raises its epoch, then reads its snapshot and replays the later events.

use std::future::poll_fn;
use std::pin::pin;

use futures_core::future::BoxFuture;
use tokio::sync::SemaphorePermit;

use super::outage::{Waiting, must_retry};
use super::writes::{Sharing, complete_and_write, submit};
use crate::actor::admission::{Operation, Permit};
use crate::actor::step::Recovered;
use crate::actor::{StoreError, StoreErrorKind, StoredState};
use crate::base::limits::STORE_RECOVERY_WAIT;
use crate::base::rng::Rng;
use crate::base::time;
use crate::persistence::backfill::{self, LatestEvent, omitters};
use crate::persistence::entity::Entity;
use crate::persistence::entity::proto::{Changes, EventNumber, Keys, Sequence};
use crate::persistence::jobs::key_sweep;
use crate::persistence::journal::event_reader::EventReader;
use crate::persistence::journal::restore::Confirmed;
use crate::persistence::journal::{Connection, superseded};
use crate::persistence::records::format;
use crate::persistence::store::{Activation, KeyId, Record, Store, Write, bounded, unavailable};
use crate::wire::differences::Differences;

pub(super) fn corrupt(what: impl std::fmt::Display, reason: &str) -> StoreError {
    StoreError::new(StoreErrorKind::Corrupt, format!("{what}: {reason}"))
}

/// Raises the entity's epoch and reads it. The store creates nothing for an entity that it does not
/// have, so that reads of unknown keys leave no rows.
async fn fence_and_read(entity: &Entity) -> Result<(Activation, Keys), StoreError> {
    let loaded = entity.load_row().await?.unwrap_or_default();
    if loaded.summary.is_some() {
        entity.journal.start_expiry(&entity.system);
    }
    let keys = Keys::after(Sequence::new(loaded.activation.sequence));
    Ok((loaded.activation, keys))
}

/// Reports a restore or a rename that explains why a load, which `began` then, lacks data.
async fn check_for_lost_data(
    entity: &Entity,
    stored: &Activation,
    began: time::Instant,
) -> Result<(), StoreError> {
    let row = Confirmed {
        entity: entity.id.clone(),
        epoch: stored.epoch,
        sequence: stored.sequence,
    };
    entity.journal.note_load(&entity.system, row, began).await;
    // A node has checked the kinds of its grains at its start.
    if entity.actor.base().owner().is_none() {
        Box::pin(check_actor_identity(entity, stored)).await?;
    }
    Ok(())
}

async fn check_actor_identity(entity: &Entity, stored: &Activation) -> Result<(), StoreError> {
    let journal = &entity.journal;
    let system = &entity.system;
    let id = &entity.id;
    let describe = entity.options.describe;
    if stored.sequence == 0 {
        journal.check_for_orphan(system, id, describe).await?;
    }
    journal
        .check_actor_fields(system, &id.kind, describe)
        .await?;
    Ok(())
}

/// Like [`load_fields`], but refuses a field that was renamed before the store recorded the actor's fields.
async fn load_actor_fields(
    entity: &Entity,
    store: &dyn Store,
    stored: &Activation,
    fields: &mut dyn StoredState,
) -> Result<EventNumber, StoreError> {
    let mut differences = Differences::default();
    let mut load = pin!(load_fields(entity, store, stored, fields));
    let snapshot_event = poll_fn(|cx| differences.observe(|| load.as_mut().poll(cx))).await?;
    let replaced = differences.replaced();
    if !replaced.is_empty() {
        let journal = &entity.journal;
        journal
            .check_unrecorded_fields(&entity.system, &entity.id.kind, replaced)
            .await?;
    }
    Ok(snapshot_event)
}

/// Waits for the activation before a restart, and returns `true` if that has left due records.
async fn follow_previous(
    entity: &Entity,
    fields: &mut dyn StoredState,
) -> Result<bool, StoreError> {
    let Some(previous) = entity.core().waits().previous.take() else {
        return Ok(false);
    };
    // Raising the epoch now would fence the writes of its steps.
    let flushed = previous.core().flushed();
    drop(flushed.await);
    entity.codec().reset(fields)?;
    // Its placeholders are still in the mailbox or the stash, but mean nothing to this activation.
    let mut previous = previous.core();
    Ok(previous.has_due_records() || !previous.waits().offers.is_empty())
}

pub(crate) async fn recover(
    entity: &Entity,
    fields: &mut dyn StoredState,
) -> Result<(), StoreError> {
    let owner = entity.actor.base().owner();
    let admitted_with = owner.and_then(|owner| owner.take_permit());
    let has_overdue = follow_previous(entity, fields).await?;
    if entity.initial.get().is_none() {
        let initial = format::encode_state(fields)?;
        let _ = entity
            .initial
            .set(entity.journal.share_initial(&entity.id.kind, initial));
    }
    // The next activation would not get the fields and timers that have moved here.
    let has_moved_state = owner.is_some_and(|owner| owner.has_moved_state());
    if has_moved_state {
        entity.patience.note_memory();
    }
    let (connection, _permit, mut loaded) =
        match admit_and_load(entity, fields, admitted_with).await {
            Err(error) if has_moved_state && must_retry(entity, &error) => {
                Box::pin(load_after_outage(entity, fields, error)).await?
            }
            result => result?,
        };
    if entity.options.records_changes && Box::pin(record_state(entity, &loaded.stored)).await? {
        entity.codec().reset(fields)?;
        loaded = Box::pin(load(entity, connection, fields, None)).await?;
    }
    let LoadedRow {
        stored,
        key_id,
        keys,
        snapshot_event,
    } = loaded;

    let random = Rng::fresh().next_u64();
    entity
        .core()
        .loaded(&stored, key_id, snapshot_event, keys, random);
    let mut recovered = Recovered {
        may_have_expired: stored.sequence == 0 && owner.is_some_and(|owner| owner.expires()),
        ..Recovered::default()
    };
    if stored.sequence > 0
        && stored.snapshot.state.is_none()
        && stored.snapshot.event == stored.last_event
    {
        recovered.is_deleted = Box::pin(waiting_records(entity, 1)).await?.is_empty();
    }
    if entity.options.has_collections {
        let write = |changes| write_migration(entity, changes);
        Box::pin(
            entity
                .codec()
                .open_collections(&stored.snapshot, fields, write),
        )
        .await?;
    }
    if has_overdue {
        recovered.overdue = Box::pin(super::read_due(entity)).await;
    }
    let mut core = entity.core();
    core.waits().turn.begin();
    if recovered.is_deleted || recovered.may_have_expired || has_overdue {
        core.waits().recovered = Some(Box::new(recovered));
    }
    Ok(())
}

/// Returns the check that a grain must pass before it starts empty, if it needs one.
fn confirmation_of_new<'a>(
    entity: &'a Entity,
    stored: &Activation,
) -> Option<BoxFuture<'a, Result<(), StoreError>>> {
    let has_state = stored.snapshot.state.is_some() || stored.snapshot.event < stored.last_event;
    // A grain that brings memory from another member has passed the check there.
    if has_state || entity.actor.base().owner()?.has_moved_state() {
        return None;
    }
    entity.journal.grains.get()?.confirm_new(&entity.id)
}

/// Repeats a load that has failed with `error`, until the store answers.
async fn load_after_outage<'a>(
    entity: &'a Entity,
    fields: &mut dyn StoredState,
    mut error: StoreError,
) -> Result<(&'a Connection, SemaphorePermit<'a>, LoadedRow), StoreError> {
    let mut waiting = Waiting::begin(entity);
    loop {
        waiting.pause(&error).await;
        entity.codec().reset(fields)?;
        error = match waiting.during(admit_and_load(entity, fields, None)).await {
            Err(error) if must_retry(entity, &error) => error,
            result => return result,
        };
    }
}

async fn admit_and_load<'a>(
    entity: &'a Entity,
    fields: &mut dyn StoredState,
    admitted_with: Option<Permit>,
) -> Result<(&'a Connection, SemaphorePermit<'a>, LoadedRow), StoreError> {
    let connection = entity.journal.connect().await?;
    // The grain service sweeps the kinds of grains, but nothing lists the types of durable actors.
    if entity.actor.base().owner().is_none() {
        key_sweep::start(&entity.system, &entity.id.kind, entity.options);
        if !entity.options.records_changes {
            Box::pin(omitters::join(&entity.system, &entity.id.kind)).await?;
        }
    }
    let mut permit = wait_for_load_permit(entity).await?;
    let loaded = load(entity, connection, fields, admitted_with).await?;
    if let Some(confirmation) = confirmation_of_new(entity, &loaded.stored) {
        // Waiting for another datacenter must not keep the stored grains from loading.
        drop(permit.split(permit.num_permits()));
        confirmation.await?;
    }
    Ok((connection, permit, loaded))
}

/// Limits the concurrent loads. A grain also waits until its node has verified the store.
async fn wait_for_load_permit(entity: &Entity) -> Result<SemaphorePermit<'_>, StoreError> {
    let admitted = async {
        if let Some(grains) = entity.journal.grains.get()
            && entity.actor.base().owner().is_some()
        {
            grains.verified().await?;
        }
        entity
            .journal
            .recoveries
            .acquire()
            .await
            .map_err(unavailable)
    };
    let admitted = time::within(STORE_RECOVERY_WAIT, admitted).await;
    admitted.ok_or_else(|| unavailable("timed out waiting to be loaded"))?
}

/// What a load has read, apart from the fields.
struct LoadedRow {
    stored: Activation,
    key_id: Option<KeyId>,
    keys: Keys,
    snapshot_event: EventNumber,
}

async fn load(
    entity: &Entity,
    connection: &Connection,
    fields: &mut dyn StoredState,
    admitted_with: Option<Permit>,
) -> Result<LoadedRow, StoreError> {
    entity.until_free_to_take().await?;
    entity.core().note_contests(entity.contests());
    let began = time::now();
    let (stored, keys) = fence_and_read(entity).await?;
    let key_id = entity.journal.take_key_id(&entity.id);
    // This process may have been paused since the first check, for so long that the others have forgotten it.
    entity.until_free_to_take().await?;
    check_for_lost_data(entity, &stored, began).await?;
    // A long replay must not keep other grains from being admitted.
    if let Some(permit) = admitted_with {
        permit.succeed(Operation::Load);
    }
    // Otherwise, this epoch may be higher than that of the next owner.
    if entity.is_exclusive() == Some(false) {
        return Err(unavailable("the node lost its lease while loading"));
    }
    let store = &*connection.store;
    let snapshot_event = if entity.actor.base().owner().is_some() {
        load_fields(entity, store, &stored, fields).await?
    } else {
        Box::pin(load_actor_fields(entity, store, &stored, fields)).await?
    };
    Ok(LoadedRow {
        stored,
        key_id,
        keys,
        snapshot_event,
    })
}

/// Appends the event of a state that was saved without `changes`. Returns `true` if the row has changed,
/// through this write or through that of a projection's backfill.
async fn record_state(entity: &Entity, stored: &Activation) -> Result<bool, StoreError> {
    let store = &*entity.journal.connect().await?.store;
    match backfill::compare(store, &entity.id, stored).await? {
        // Such an entity can still be read, and the backfill reports it.
        LatestEvent::Matches | LatestEvent::Unrecordable(_) => Ok(false),
        LatestEvent::IsNewer => Ok(true),
        LatestEvent::Lacks(event) => {
            let append =
                backfill::append(&entity.system, entity.options, &entity.id, stored, event);
            // No handler has run, so the caller's own change is certainly not written.
            append.await.map_err(StoreError::unwritten)?;
            Ok(true)
        }
    }
}

/// Writes before the first step, while there is no driver.
async fn write_migration(entity: &Entity, mut changes: Changes) -> Result<(), StoreError> {
    entity.codec().drop_generations(&mut changes);
    let submission = entity.core().next_write(&entity.id, changes);
    complete_and_write(entity, submission, Sharing::Never).await?;
    entity.core().migrated();
    Ok(())
}

/// Reads the first reminders and durable sends, whenever they are due.
pub(crate) async fn waiting_records(
    entity: &Entity,
    limit: usize,
) -> Result<Vec<Record>, StoreError> {
    let store = &entity.journal.connect().await?.store;
    bounded(store.due(&entity.id, i64::MAX.cast_unsigned(), limit)).await
}

/// Loads the snapshot and the later events. Returns the event from which the next snapshot counts.
async fn load_fields(
    entity: &Entity,
    store: &dyn Store,
    stored: &Activation,
    fields: &mut dyn StoredState,
) -> Result<EventNumber, StoreError> {
    let codec = entity.codec();
    let snapshot_event = codec
        .snapshots()
        .load(store, &stored.snapshot, fields)
        .await?;
    let may_differ = codec.may_differ_from_indexes(stored, fields);
    if stored.snapshot.event < stored.last_event {
        Box::pin(replay(entity, store, stored, fields)).await?;
    }
    if may_differ {
        Box::pin(codec.resend_indexed_values(store, fields)).await?;
    } else if entity.options.has_indexes() && stored.snapshot.state.is_some() {
        Box::pin(codec.find_outdated_entries(store, fields)).await;
    }
    Ok(EventNumber::new(snapshot_event))
}

async fn replay(
    entity: &Entity,
    store: &dyn Store,
    stored: &Activation,
    fields: &mut dyn StoredState,
) -> Result<(), StoreError> {
    let mut events = EventReader::new(store, &entity.id);
    for number in stored.snapshot.event + 1..=stored.last_event {
        let Some(event) = events.read(number).await? else {
            // A newer activation may have deleted it. An empty write finds out.
            let probe = Write::new(entity.id.clone(), stored.epoch, stored.sequence);
            let mut probe = Box::new(probe);
            probe.last_event = stored.last_event;
            submit(entity, probe).await?;
            return Err(corrupt(format!("event {number}"), "it is missing"));
        };
        if event.is_empty() {
            return Err(superseded("the entity was erased while it was loading"));
        }
        format::apply_event(fields, &event)
            .map_err(|failure| failure.of(format_args!("event {number}")))?;
    }
    Ok(())
}
