//! Reads idempotency keys from the store, for many calls at once.
//!
//! The actor handles no message during a lookup. An earlier write may still be in flight, but its
//! keys are in memory and so are not looked up.

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;

use super::Key;
use super::memory::{Handled, Known};
use crate::actor::{InboundCall, StoreError, StoreErrorKind};
use crate::dispatch::task;
use crate::persistence::entity::{Entity, State};
use crate::persistence::format::{Envelope, TRANSACTION_METHOD};
use crate::persistence::journal::indexed;
use crate::persistence::key_record::{KeyRecord, key_count};
use crate::persistence::retired_key;
use crate::persistence::store::RecordId;

impl Entity {
    /// Returns the key of a call that may still be handled.
    fn key_in(&self, state: &mut State, envelope: &InboundCall) -> Option<Key> {
        match Envelope::decode(envelope)? {
            _ if envelope.is_late() || state.steps.failure().is_some() => None,
            Envelope::Keyed {
                method, key, body, ..
            } => Some(self.key(state, method, key)?.with_alias_from(&body)),
            Envelope::Transaction(call) => self.key(state, TRANSACTION_METHOD, call.key?),
            _ => None,
        }
    }

    pub(in crate::persistence::entity) fn is_key_known(&self, envelope: &InboundCall) -> bool {
        let state = &mut *self.state.lock();
        let key = self.key_in(state, envelope);
        key.is_none_or(|key| state.keys.pin(key))
    }

    pub(in crate::persistence::entity) fn want_key(&self, envelope: &InboundCall) {
        let state = &mut *self.state.lock();
        if let Some(key) = self.key_in(state, envelope) {
            state.keys.want(key);
        }
    }

    pub(in crate::persistence::entity) fn start_lookup(self: Arc<Self>) {
        let keys = self.state.lock().keys.begin_lookup();
        let runtime = self.system.runtime().clone();
        task::spawn_on(&runtime, async move {
            self.read_wanted_task().await;
            let found = self.read_keys(&keys).await;
            let mut state = self.state.lock();
            for key in keys {
                let known = match &found {
                    Ok(found) if key.is_of_transaction() => self.of_transaction(&key, found),
                    Ok(found) => latest(&key, found),
                    Err(error) => Known::Failed(error.clone()),
                };
                state.keys.found(key, known);
            }
            state.keys.end_lookup();
            drop(state);
            self.actor.wake();
        });
    }

    fn of_transaction(&self, key: &Key, found: &HashMap<Bytes, Bytes>) -> Known {
        // The entity's own record is empty while it is being erased.
        let data = match found.get(&key.name) {
            Some(data) if !data.is_empty() => return latest(key, found),
            own => own.or_else(|| found.get(&self.retired(key).own.name)),
        };
        known(data.map(|data| retired_key::decode(data)).transpose())
    }

    fn retired(&self, key: &Key) -> retired_key::Location {
        retired_key::Location::of(&self.id, &key.name)
    }

    /// Returns the data of the records that exist, by name. That of a retired key is under its own name.
    async fn read_keys(&self, keys: &[Key]) -> Result<HashMap<Bytes, Bytes>, StoreError> {
        // The lookup is only for a task.
        if keys.is_empty() {
            return Ok(HashMap::new());
        }
        let _permit = self.journal.admission.force(None);
        let connection = self.journal.connect().await?;
        // No key is added before the count is known, so the scan misses none.
        if self.state.lock().keys.counter().is_none() {
            let count = key_count(indexed(&*connection.store)?, &self.id).await?;
            self.state.lock().keys.counted_in_store(count);
            if count == 0 && !keys.iter().any(Key::is_of_transaction) {
                return Ok(HashMap::new());
            }
        }
        let id = |name| RecordId {
            entity: self.id.clone(),
            name,
        };
        let mut ids: Vec<_> = keys.iter().flat_map(Key::names).map(id).collect();
        let transactions = keys.iter().filter(|key| key.is_of_transaction());
        let retired: Vec<_> = transactions.map(|key| self.retired(key)).collect();
        for location in &retired {
            ids.extend([location.shared.clone(), location.own.clone()]);
        }
        let found = connection.find(self.id.clone(), ids).await?;
        let found = found.into_iter().map(|record| (record.name, record.data));
        let mut found: HashMap<_, _> = found.collect();
        for location in retired {
            let store = indexed(&*connection.store)?;
            if let Some(data) = location.select(store, &found).await? {
                found.insert(location.own.name, data);
            }
        }
        Ok(found)
    }
}

/// Returns the latest of a key's records, which releases with different aliases may have written.
fn latest(key: &Key, found: &HashMap<Bytes, Bytes>) -> Known {
    // The record of an erased entity is empty.
    let records = key.names().filter_map(|name| found.get(&name));
    let records: Result<Vec<_>, _> = records
        .filter(|data| !data.is_empty())
        .map(|data| KeyRecord::decode(data))
        .collect();
    known(records.map(|records| records.into_iter().max_by_key(|record| record.number)))
}

fn known(record: Result<Option<KeyRecord>, String>) -> Known {
    match record {
        Ok(Some(record)) => Known::Handled(Handled::stored(record)),
        Ok(None) => Known::Absent,
        Err(reason) => {
            let detail = format!("idempotency key: {reason}");
            Known::Failed(StoreError::new(StoreErrorKind::Corrupt, detail))
        }
    }
}
