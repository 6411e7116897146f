//! Reads what calls need before they are opened: the keys and the tasks of many calls at once.

use std::collections::HashMap;

use bytes::Bytes;

use super::load::corrupt;
use crate::actor::{AskFault, StoreError};
use crate::dispatch::task;
use crate::persistence::entity::Entity;
use crate::persistence::entity::proto::{Handled, Key, Known, Lookup, TaskRead};
use crate::persistence::keys::retired_key;
use crate::persistence::records::key_record::KeyRecord;
use crate::persistence::records::task::StoredTask;
use crate::persistence::store::{EntityId, Record, RecordId};

pub(crate) fn start_lookup(entity: &Entity) {
    let lookup = entity.core().begin_lookup();
    let this = entity.to_arc();
    task::spawn_on(entity.system.runtime(), async move {
        let entity = &*this;
        if !lookup.tasks.is_empty() {
            let found = Box::pin(read_tasks(entity, &lookup)).await;
            for name in &lookup.tasks {
                let read = task_in(&found, name);
                entity.core().task_read(name.clone(), read);
            }
        }
        let found = read_keys(entity, &lookup).await;
        let judge = |key: &Key| {
            let record = match &found {
                Ok(found) => record_of(&entity.id, key, found)
                    .map_err(|reason| corrupt("idempotency key", &reason)),
                Err(error) => Err(error.clone()),
            };
            match record {
                Ok(Some(record)) => Known::Handled(Handled::stored(record)),
                Ok(None) => Known::Absent,
                Err(error) => Known::Failed(entity.named(&error)),
            }
        };
        let known: Vec<_> = lookup.keys.iter().map(judge).collect();
        let next_page = {
            let mut core = entity.core();
            let next_page = core.count_lookup(&lookup.keys, &known);
            core.end_lookup(lookup.keys, known);
            next_page
        };

        if let Some(after) = next_page {
            // After a failure, the entity continues to look its keys up, and reads the page again later.
            let page = Box::pin(read_key_names(entity, after)).await.ok();
            entity.core().end_key_page(page.as_deref());
        }
    });
}

async fn read_key_names(entity: &Entity, after: Bytes) -> Result<Vec<Bytes>, StoreError> {
    let connection = entity.journal.connect().await?;
    connection.key_names(entity.id.clone(), after).await
}

/// Returns the records that exist, by name.
async fn read_tasks(entity: &Entity, lookup: &Lookup) -> Result<HashMap<Bytes, Record>, AskFault> {
    entity.ticket(lookup.last_step).barrier().await?;
    let _permit = entity.journal.admission.force(None);
    let find = entity.journal.find_reminders(&entity.id, &lookup.tasks);
    let found = find.await.map_err(AskFault::Store)?;
    // The record of an erased entity is empty.
    let found = found.into_iter().filter(|record| !record.data.is_empty());
    Ok(found.map(|record| (record.name.clone(), record)).collect())
}

fn task_in(found: &Result<HashMap<Bytes, Record>, AskFault>, name: &Bytes) -> TaskRead {
    let record = found.as_ref().map_err(AskFault::clone)?.get(name);
    let task = record.map_or(Ok(None), StoredTask::from_record);
    task.map_err(AskFault::Store)
}

/// Returns the data of the records that exist, by name. That of a retired key is under its own name.
async fn read_keys(entity: &Entity, lookup: &Lookup) -> Result<HashMap<Bytes, Bytes>, StoreError> {
    let keys = &lookup.keys;
    // The lookup is only for tasks.
    if keys.is_empty() {
        return Ok(HashMap::new());
    }
    let _permit = entity.journal.admission.force(None);
    let connection = entity.journal.connect().await?;
    let id = |name| RecordId {
        entity: entity.id.clone(),
        name,
    };
    let mut ids: Vec<_> = keys.iter().flat_map(Key::names).map(id).collect();
    let transactions = keys.iter().filter(|key| key.is_of_transaction());
    let retired: Vec<_> = transactions
        .map(|key| retired_key::Location::of(&entity.id, &key.name))
        .collect();
    for location in &retired {
        ids.extend([location.shared.clone(), location.own.clone()]);
    }
    let found = connection.find(entity.id.clone(), ids).await?;
    let found = found.into_iter().map(|record| (record.name, record.data));
    let mut found: HashMap<_, _> = found.collect();
    for location in retired {
        let store = &*connection.store;
        if let Some(data) = location.select(store, &found).await? {
            found.insert(location.own.name, data);
        }
    }
    Ok(found)
}

/// Returns the latest of a key's records, which releases with different aliases may have written.
fn record_of(
    id: &EntityId,
    key: &Key,
    found: &HashMap<Bytes, Bytes>,
) -> Result<Option<KeyRecord>, String> {
    // The record of an entity that is erased, or is being erased, is empty.
    let own = found.get(&key.name);
    if key.is_of_transaction() && own.is_none_or(Bytes::is_empty) {
        let data = own.or_else(|| found.get(&retired_key::Location::of(id, &key.name).own.name));
        return data.map(|data| retired_key::decode(data)).transpose();
    }
    let records = key.names().filter_map(|name| found.get(&name));
    let records: Result<Vec<_>, _> = records
        .filter(|data| !data.is_empty())
        .map(|data| KeyRecord::decode(data))
        .collect();
    Ok(records?.into_iter().max_by_key(|record| record.time))
}
