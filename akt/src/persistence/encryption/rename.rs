//! Moves data keys and edits encrypted values, for a [`KindRename`](crate::persistence::KindRename).

use std::collections::{BTreeSet, HashMap};

use bytes::Bytes;

use super::cipher::{DataKey, Nonces, Place};
use super::keyring::Keys;
use super::store::Reader;
use super::{Encryption, StoredKey};
use crate::base::limits::STORE_PAGE;
use crate::persistence::records::format::KEYED_BY_KIND;
use crate::persistence::store::{EntityId, bounded};
use crate::persistence::{StoreError, StoreErrorKind};

/// Decrypts and encrypts the values of some entities.
pub(in crate::persistence) struct Editor(Keys);

impl Editor {
    pub(in crate::persistence) fn decrypt(
        &self,
        entity: &EntityId,
        place: Place<'_>,
        value: &[u8],
    ) -> Option<Bytes> {
        let value = Bytes::copy_from_slice(value);
        Reader::new(&self.0, entity).decrypt(place, &value).ok()
    }

    /// An entity that was last written without encryption has no key, and stays that way.
    pub(in crate::persistence) fn encrypt(
        &self,
        entity: &EntityId,
        place: Place<'_>,
        value: Vec<u8>,
    ) -> Result<Vec<u8>, StoreError> {
        let Some(key) = self.key(entity) else {
            return Ok(value);
        };
        Ok(key
            .cipher()
            .encrypt(&mut Nonces::new()?, place, &value)
            .to_vec())
    }

    /// Fails if `entity` has no key to move, and was erased under the name `to`. Its unencrypted
    /// values would count as erased there.
    pub(in crate::persistence) async fn check_move(
        &self,
        encryption: &Encryption,
        entity: &EntityId,
        to: &str,
    ) -> Result<(), StoreError> {
        if self.key(entity).is_some() {
            return Ok(());
        }
        let target = EntityId::new(to, entity.key.clone());
        let keys = encryption.editor([target.clone()].into()).await?;
        if keys.key(&target).is_none_or(|key| key.generation == 0) {
            return Ok(());
        }
        let detail = format!(
            "{to} {:?} was erased; activate it under its old name first",
            target.key
        );
        Err(StoreError::new(StoreErrorKind::Config, detail))
    }

    fn key(&self, entity: &EntityId) -> Option<&DataKey> {
        self.0.get(entity)?.as_ref().ok()
    }
}

/// One entity under both names.
struct Move {
    from: EntityId,
    to: EntityId,
}

/// Tells whether `other` decrypts what `key` encrypts.
fn is_same_key(key: &DataKey, other: &DataKey) -> Result<bool, StoreError> {
    let place = Place::State(0);
    let sealed = key.cipher().encrypt(&mut Nonces::new()?, place, &[]);
    Ok(key.generation == other.generation && other.cipher().decrypt(place, &sealed).is_ok())
}

impl Encryption {
    /// Fails if a key cannot be unwrapped, since a node with another master key may still use it.
    pub(in crate::persistence) async fn editor(
        &self,
        entities: BTreeSet<EntityId>,
    ) -> Result<Editor, StoreError> {
        let keys = bounded(self.load(&entities)).await?;
        for (entity, key) in &keys {
            if let Err(reason) = key {
                let detail = format!("{} {:?}: {reason}", entity.kind, entity.key);
                return Err(StoreError::new(StoreErrorKind::Config, detail));
            }
        }
        Ok(Editor(keys))
    }

    /// Wraps the keys of the kind `from` for the kind `to`, which must have no data.
    pub(in crate::persistence) async fn copy_keys(
        &self,
        from: &str,
        to: &str,
    ) -> Result<(), StoreError> {
        let internal = KEYED_BY_KIND.map(|kind| Move {
            from: EntityId::new(kind, from.to_owned()),
            to: EntityId::new(kind, to.to_owned()),
        });
        self.copy_page(&internal).await?;
        let mut page = first_page(from, to);
        while let Some(last) = page.last() {
            self.copy_page(&page).await?;
            page = self.page_after(last).await?;
        }
        Ok(())
    }

    /// Destroys the keys of `from` that have a copy under `to`, so that erasing a renamed entity
    /// leaves no key for its backups. Returns their number.
    pub(in crate::persistence) async fn destroy_copied(
        &self,
        from: &str,
        to: &str,
    ) -> Result<u64, StoreError> {
        let mut destroyed = 0;
        let mut page = first_page(from, to);
        while let Some(last) = page.last() {
            let both = page
                .iter()
                .flat_map(|it| [it.from.clone(), it.to.clone()])
                .collect();
            let keys = self.editor(both).await?;
            for moved in &page {
                if let Some(old) = keys.key(&moved.from)
                    && let Some(new) = keys.key(&moved.to)
                    && is_same_key(old, new)?
                {
                    bounded(self.destroy(&moved.from)).await?;
                    destroyed += 1;
                }
            }
            page = self.page_after(last).await?;
        }
        Ok(destroyed)
    }

    async fn page_after(&self, last: &Move) -> Result<Vec<Move>, StoreError> {
        let mut rows = bounded(self.keys.list(last.from.clone(), STORE_PAGE)).await?;
        rows.retain(|row| row.entity.kind == last.from.kind);
        let moves = rows.into_iter().map(|row| Move {
            to: EntityId::new(&*last.to.kind, row.entity.key.clone()),
            from: row.entity,
        });
        Ok(moves.collect())
    }

    async fn copy_page(&self, page: &[Move]) -> Result<(), StoreError> {
        let sources = page.iter().map(|moved| moved.from.clone()).collect();
        let keys = self.editor(sources).await?;
        let targets = page.iter().map(|moved| moved.to.clone()).collect();
        let replaced = bounded(self.keys.load(targets)).await?.into_iter();
        let revisions: HashMap<_, _> = replaced.map(|row| (row.entity, row.revision)).collect();
        let mut rows = Vec::new();
        for moved in page {
            if let Some(key) = keys.key(&moved.from) {
                rows.push(StoredKey {
                    entity: moved.to.clone(),
                    revision: revisions.get(&moved.to).map_or(1, |revision| revision + 1),
                    wrapped: self.master.wrap(&moved.to, key)?,
                });
            }
        }
        if rows.is_empty() {
            return Ok(());
        }
        rows.sort_by(|a, b| a.entity.cmp(&b.entity));
        bounded(self.keys.save(rows)).await
    }
}

/// A key store lists the entities after a given one, so the empty key needs a page of its own.
fn first_page(from: &str, to: &str) -> Vec<Move> {
    vec![Move {
        from: EntityId::new(from, Bytes::new()),
        to: EntityId::new(to, Bytes::new()),
    }]
}
