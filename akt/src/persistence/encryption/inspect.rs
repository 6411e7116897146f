//! The encrypted store's reads for operators.

use std::collections::{BTreeSet, HashMap};

use bytes::Bytes;

use super::cipher::Place;
use super::store::{EPOCH_BITS, Encrypted, GENERATION, Reader, or_reason, stored_generation};
use crate::persistence::StoreError;
use crate::persistence::store::{
    Activation, EntityId, InspectableStore, KindUsage, ListedEntity, Record, RecordId, Snapshot,
    StoreFuture,
};

impl Encrypted {
    /// Returns the upper bits of the epochs of those entities that were erased, by key.
    pub(super) async fn epoch_offsets(
        &self,
        entities: Vec<EntityId>,
    ) -> Result<HashMap<Bytes, u64>, StoreError> {
        let markers = entities.into_iter().map(|entity| RecordId {
            entity,
            name: GENERATION.into(),
        });
        let found = self.inner.find(markers.collect()).await?;
        let offset = |marker: Record| {
            let offset = u64::from(stored_generation(&marker)) << EPOCH_BITS;
            (marker.entity.key, offset)
        };
        Ok(found.into_iter().map(offset).collect())
    }
}

impl InspectableStore for Encrypted {
    fn usage(&self) -> StoreFuture<'_, Vec<KindUsage>> {
        self.inner.usage()
    }

    fn kinds(&self) -> StoreFuture<'_, Vec<String>> {
        self.inner.kinds()
    }

    fn list<'a>(
        &'a self,
        kind: &'a str,
        from: &'a [u8],
        limit: usize,
    ) -> StoreFuture<'a, Vec<ListedEntity>> {
        Box::pin(async move {
            let mut page = self.inner.list(kind, from, limit).await?;
            let id = |listed: &ListedEntity| EntityId::new(kind, listed.key.clone());
            let offsets = self.epoch_offsets(page.iter().map(id).collect()).await?;
            for listed in &mut page {
                listed.epoch |= offsets.get(&listed.key).unwrap_or(&0);
            }
            Ok(page)
        })
    }

    fn read<'a>(&'a self, entity: &'a EntityId) -> StoreFuture<'a, Option<Activation>> {
        Box::pin(async move {
            // The generation is read first. If an erasure follows, a write with this epoch conflicts.
            let offsets = self.epoch_offsets(vec![entity.clone()]).await?;
            let Some(mut found) = self.inner.read(entity).await? else {
                return Ok(None);
            };
            found.epoch |= offsets.get(&entity.key).unwrap_or(&0);
            let Some(state) = &found.snapshot.state else {
                return Ok(Some(found));
            };
            let entities = BTreeSet::from([entity.clone()]);
            let reader = Reader::new(&self.encryption.load(&entities).await?, entity);
            let is_damaged = state.is_empty();
            let state = or_reason(reader.decrypt(Place::State(found.snapshot.event), state));
            if state.is_empty() && !is_damaged {
                // The key was destroyed, and the next activation deletes the data.
                found.snapshot = Snapshot {
                    state: None,
                    event: found.last_event,
                };
            } else {
                found.snapshot.state = Some(state);
            }
            Ok(Some(found))
        })
    }

    fn remove_rows<'a>(&'a self, kind: &'a str, rows: Vec<ListedEntity>) -> StoreFuture<'a, ()> {
        self.inner.remove_rows(kind, rows)
    }

    fn scheduled<'a>(&'a self, after: &'a RecordId, limit: usize) -> StoreFuture<'a, Vec<Record>> {
        Box::pin(async move {
            let found = self.inner.scheduled(after, limit).await?;
            self.decrypt_records(found).await
        })
    }
}
