//! Creates, destroys and rewraps data keys.
//!
//! Every change saves the revision after the one that it read, so of two concurrent changes only
//! one takes effect. In particular, a rotation cannot restore a key that was just destroyed.

use std::collections::{BTreeSet, HashMap};

use super::cipher::{DataKey, KeyHeader};
use super::{Encryption, StoredKey};
use crate::base::limits::{ERASURES_MAX, STORE_BATCH};
use crate::persistence::records::format::rejected;
use crate::persistence::store::{EntityId, bounded, unavailable};
use crate::persistence::{StoreError, StoreErrorKind};

/// Each entity's key, or the reason why it cannot be used.
pub(super) type Keys = HashMap<EntityId, Result<DataKey, String>>;

impl Encryption {
    /// Wraps all data keys with the current master key, and returns how many it rewrote. Afterwards,
    /// the other master keys are no longer needed.
    ///
    /// Nodes can keep running, but all of them must already use this master key. If the call fails
    /// or is canceled, repeat it.
    ///
    /// # Errors
    /// Fails if the key store does, or if a data key is wrapped by an unknown master key.
    pub async fn rotate(&self) -> Result<u64, StoreError> {
        let mut after = EntityId::new("", Vec::new());
        let mut count = 0;
        loop {
            let page = bounded(self.keys.list(after.clone(), STORE_BATCH)).await?;
            let Some(last) = page.last() else {
                return Ok(count);
            };
            let is_old = |row: &&StoredKey| {
                !KeyHeader::of(&row.wrapped).is_ok_and(|header| header.master == self.master.id)
            };
            let mut rewrapped = Vec::new();
            for row in page.iter().filter(is_old) {
                let key = self.unwrap_key(row).map_err(|why| unusable(row, &why))?;
                rewrapped.push(self.row(&row.entity, row.revision + 1, &key)?);
            }
            // A page that changed is read again, in case a concurrent change won.
            if rewrapped.is_empty() {
                after = last.entity.clone();
            } else {
                count += rewrapped.len() as u64;
                bounded(self.keys.save(rewrapped)).await?;
            }
        }
    }

    /// Reads the keys of those `entities` that have one.
    pub(super) async fn load(&self, entities: &BTreeSet<EntityId>) -> Result<Keys, StoreError> {
        if entities.is_empty() {
            return Ok(Keys::new());
        }
        let rows = self.keys.load(entities.iter().cloned().collect()).await?;
        let unwrapped = |row: &StoredKey| (row.entity.clone(), self.unwrap_key(row));
        Ok(rows.iter().map(unwrapped).collect())
    }

    #[cfg(feature = "cluster")]
    pub(super) async fn load_or_create(
        &self,
        entities: BTreeSet<EntityId>,
    ) -> Result<Keys, StoreError> {
        let keys = self.load(&entities).await?;
        self.create_missing(entities, keys).await
    }

    pub(super) async fn create_missing(
        &self,
        mut entities: BTreeSet<EntityId>,
        mut keys: Keys,
    ) -> Result<Keys, StoreError> {
        entities.retain(|entity| !keys.contains_key(entity));
        if !entities.is_empty() {
            let new = |entity| self.row(entity, 1, &DataKey::generate(0)?);
            let rows = entities.iter().map(new).collect::<Result<_, _>>()?;
            self.keys.save(rows).await?;
            keys.extend(self.load(&entities).await?);
        }
        Ok(keys)
    }

    /// Replaces the key of `entity` with one of the next generation.
    pub(super) async fn destroy(&self, entity: &EntityId) -> Result<(), StoreError> {
        let (mut revision, old) = self.current(entity).await?;
        if old >= ERASURES_MAX {
            return Err(rejected("the entity was erased too often"));
        }
        loop {
            let row = self.row(entity, revision + 1, &DataKey::generate(old + 1)?)?;
            self.keys.save(vec![row]).await?;
            revision = match self.current(entity).await? {
                (_, generation) if generation > old => return Ok(()),
                (later, _) if later > revision => later,
                _ => return Err(unavailable("the key store did not save a key")),
            };
        }
    }

    /// Returns the revision and the generation of an entity's key.
    async fn current(&self, entity: &EntityId) -> Result<(u64, u32), StoreError> {
        let Some(row) = self.keys.load(vec![entity.clone()]).await?.pop() else {
            return Ok((0, 0));
        };
        let header = KeyHeader::of(&row.wrapped).map_err(|why| unusable(&row, &why))?;
        Ok((row.revision, header.generation))
    }

    fn row(
        &self,
        entity: &EntityId,
        revision: u64,
        key: &DataKey,
    ) -> Result<StoredKey, StoreError> {
        Ok(StoredKey {
            entity: entity.clone(),
            revision,
            wrapped: self.master.wrap(entity, key)?,
        })
    }

    fn unwrap_key(&self, row: &StoredKey) -> Result<DataKey, String> {
        let id = KeyHeader::of(&row.wrapped)?.master;
        let mut masters = std::iter::once(&self.master).chain(&self.others);
        let master = masters.find(|master| master.id == id).ok_or_else(|| {
            format!(
                "wrong master key: {id:016x} is needed, but this node has {:016x}",
                self.master.id
            )
        })?;
        let key = master.unwrap_key(&row.entity, &row.wrapped);
        key.ok_or_else(|| "its data key was modified".to_owned())
    }
}

fn unusable(row: &StoredKey, reason: &str) -> StoreError {
    let EntityId { kind, key } = &row.entity;
    StoreError::new(StoreErrorKind::Config, format!("{kind} {key:?}: {reason}"))
}
