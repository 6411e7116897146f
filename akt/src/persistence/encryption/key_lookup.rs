//! Reads the data keys for a batch, and creates those of new entities.
//!
//! An entity that has an encrypted state, event or pending call but no key gets none, except in a repair.
//! A new key would hide the loss, and keep the right key from being saved again.

use std::collections::BTreeSet;

use super::cipher::is_encrypted;
use super::keyring::Keys;
use super::store::{Encrypted, MISSING_KEY};
use crate::base::join::try_join_all;
use crate::base::limits::{STORE_PAGE, STORE_TIMEOUT};
use crate::base::time;
use crate::persistence::StoreError;
use crate::persistence::records::format::is_internal_kind;
use crate::persistence::store::{Activation, DueBy, EntityId, PageLimit, Write};

/// How many entities without a key a commit reads at once.
const CONCURRENT_READS: usize = 16;
/// A time by which every record is due. SQL stores compare times as signed integers.
const ALWAYS: u64 = i64::MAX.cast_unsigned();

impl Encrypted {
    async fn load_keys(&self, entities: &BTreeSet<EntityId>) -> Result<Keys, StoreError> {
        let keys = self.encryption.load(entities).await;
        if keys.as_ref().is_err_and(|it| it.as_partial().is_some()) {
            *self.key_outage.lock() = Some(time::now());
        }
        keys
    }

    /// While a part of the key store is down, keeps loads that must fail from writing to the store.
    pub(super) async fn require_keys(&self, entities: &[EntityId]) -> Result<(), StoreError> {
        let outage = *self.key_outage.lock();
        if outage.is_some_and(|last| time::now() < last + STORE_TIMEOUT) {
            let entities = entities.iter().cloned().collect();
            self.load_keys(&entities).await?;
        }
        Ok(())
    }

    /// Reads the keys of loaded entities, and creates those of the ones without encrypted data.
    pub(super) async fn keys_to_open(
        &self,
        loaded: Vec<(&EntityId, &Activation)>,
    ) -> Result<Keys, StoreError> {
        let entities = loaded.iter().map(|&(entity, _)| entity.clone()).collect();
        let mut keys = self.load_keys(&entities).await?;
        for (entity, found) in loaded {
            if !keys.contains_key(entity) && self.has_encrypted_data(entity, found).await? {
                keys.insert(entity.clone(), Err(MISSING_KEY.to_owned()));
            }
        }
        let missing = entities.iter().filter(|entity| !keys.contains_key(*entity));
        for entity in self.recipients_without_keys(missing.collect()).await? {
            keys.insert(entity, Err(MISSING_KEY.to_owned()));
        }
        self.encryption.create_missing(entities, keys).await
    }

    /// Returns those `entities` that have an encrypted call pending, but no key.
    pub(super) async fn recipients_without_keys(
        &self,
        entities: Vec<&EntityId>,
    ) -> Result<BTreeSet<EntityId>, StoreError> {
        let mut recipients = self.with_encrypted_calls(entities).await?;
        // The keys are read second, because a sender saves the key before it commits the call.
        let keys = self.load_keys(&recipients).await?;
        recipients.retain(|entity| !keys.contains_key(entity));
        Ok(recipients)
    }

    /// Returns those `entities` that have an encrypted call pending. A durable send creates the key of its
    /// recipient, which may have stored nothing else yet.
    async fn with_encrypted_calls(
        &self,
        mut entities: Vec<&EntityId>,
    ) -> Result<BTreeSet<EntityId>, StoreError> {
        // All grains of a kind write records to akt's own entities, so refusing those a key would block
        // healthy grains. The records are not calls, and their names say what they are about.
        entities.retain(|entity| !is_internal_kind(&entity.kind));
        let mut encrypted = BTreeSet::new();

        if entities.is_empty() {
            return Ok(encrypted);
        }

        // One read settles all entities but those whose oldest calls predate the encryption.
        let query = |entity: &&EntityId| DueBy {
            entity: EntityId::clone(entity),
            now: ALWAYS,
        };
        let queries = entities.iter().map(query).collect();
        let pages = self
            .inner
            .due_pages(queries, PageLimit::of_count(1))
            .await?;
        let mut plaintext = BTreeSet::new();
        for call in pages.into_iter().flat_map(|page| page.records) {
            if is_encrypted(&call.data) {
                encrypted.insert(call.entity);
            } else {
                plaintext.insert(call.entity);
            }
        }
        entities.retain(|entity| plaintext.contains(*entity) && !encrypted.contains(*entity));
        for chunk in entities.chunks(CONCURRENT_READS) {
            let reads = try_join_all(chunk.iter().map(|entity| self.if_encrypted_call(entity)));
            encrypted.extend(reads.await?.into_iter().flatten());
        }
        Ok(encrypted)
    }

    /// Returns `entity` if any of its pending calls is encrypted.
    ///
    /// `Store::due` has no cursor, so each read starts again with a larger limit. Only a backlog that
    /// predates the encryption is read whole, and only until the entity has a key.
    async fn if_encrypted_call(&self, entity: &EntityId) -> Result<Option<EntityId>, StoreError> {
        let mut limit = STORE_PAGE;
        loop {
            let calls = self.inner.due(entity, ALWAYS, limit).await;
            let calls = calls.map_err(|error| error.unwritten().only_for([entity.clone()]))?;
            if calls.iter().any(|call| is_encrypted(&call.data)) {
                return Ok(Some(entity.clone()));
            }
            if calls.len() < limit {
                return Ok(None);
            }
            limit = limit.saturating_mul(4);
        }
    }

    async fn has_encrypted_data(
        &self,
        entity: &EntityId,
        found: &Activation,
    ) -> Result<bool, StoreError> {
        if found.last_event <= found.snapshot.event {
            return Ok(found.snapshot.state.as_deref().is_some_and(is_encrypted));
        }
        let last = self.inner.events(entity, found.last_event - 1, 1).await?;
        Ok(last.iter().any(|event| is_encrypted(&event.data)))
    }

    /// Reads the keys of the writers and of their recipients.
    pub(super) async fn keys_for<'a>(
        &self,
        writes: impl IntoIterator<Item = &'a Write> + Clone,
    ) -> Result<Keys, StoreError> {
        let needed: BTreeSet<_> = writes
            .clone()
            .into_iter()
            .flat_map(key_owners)
            .cloned()
            .collect();
        let mut repaired = BTreeSet::new();
        for write in writes.clone().into_iter().filter(|write| is_repair(write)) {
            repaired.insert(write.entity.clone());
        }
        let keys = self.keys_to_write(needed, repaired).await;
        keys.map_err(|error| {
            let Some(partial) = error.as_partial() else {
                return error.unwritten();
            };
            let is_affected =
                |write: &&Write| key_owners(write).any(|owner| partial.entities.contains(owner));
            let affected = writes.into_iter().filter(is_affected);
            partial
                .source
                .clone()
                .only_for(affected.map(|write| write.entity.clone()))
        })
    }

    /// Returns the keys of `entities`, without those that were lost.
    async fn keys_to_write(
        &self,
        mut entities: BTreeSet<EntityId>,
        repaired: BTreeSet<EntityId>,
    ) -> Result<Keys, StoreError> {
        let mut keys = self.encryption.load(&entities).await?;
        entities.retain(|entity| !keys.contains_key(entity));
        let missing: Vec<_> = entities.difference(&repaired).collect();
        let mut encrypted = self.with_encrypted_calls(missing.clone()).await?;
        for chunk in missing.chunks(CONCURRENT_READS) {
            let reads = try_join_all(chunk.iter().map(|entity| self.if_encrypted(entity)));
            encrypted.extend(reads.await?.into_iter().flatten());
        }
        if !encrypted.is_empty() {
            // Another node may have created both the key and the data since the first read.
            keys.extend(self.encryption.load(&encrypted).await?);
            entities.retain(|entity| !encrypted.contains(entity));
        }
        self.encryption.create_missing(entities, keys).await
    }

    /// Returns `entity` if it has encrypted data. Unlike a load, this fences no activation.
    async fn if_encrypted(&self, entity: &EntityId) -> Result<Option<EntityId>, StoreError> {
        let only_for_entity = |error: StoreError| error.unwritten().only_for([entity.clone()]);
        let Some(found) = self.inner.read(entity).await.map_err(only_for_entity)? else {
            return Ok(None);
        };
        let has_data = self.has_encrypted_data(entity, &found).await;
        Ok(has_data.map_err(only_for_entity)?.then(|| entity.clone()))
    }
}

fn key_owners(write: &Write) -> impl Iterator<Item = &EntityId> {
    let recipients = write.put.iter().map(|record| &record.entity);
    recipients.chain([&write.entity])
}

/// Returns `true` if the write replaces a state that it has not decrypted.
fn is_repair(write: &Write) -> bool {
    write.key_id.is_none() && write.snapshot.is_some()
}
