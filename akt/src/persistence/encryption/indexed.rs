//! The encrypted store's operations on single records.

use std::collections::HashMap;

use bytes::Bytes;

use super::cipher::Place;
use super::keyring::Keys;
use super::store::{Encrypted, MISSING_KEY, Reader, generation_of, key_of, or_reason};
use crate::persistence::StoreError;
use crate::persistence::records::format;
use crate::persistence::store::{
    DueBy, DuePage, EntityId, IndexedStore, Loaded, LogSync, PageLimit, Record, RecordId, Store,
    StoreFuture,
};

pub(super) fn decrypt_with(keys: &Keys, records: &mut [Record]) {
    for run in records.chunk_by_mut(|a, b| a.entity == b.entity) {
        let reader = run.first().map(|record| Reader::new(keys, &record.entity));
        for (record, reader) in run.iter_mut().zip(reader.iter().cycle()) {
            let decrypted = reader.decrypt(Place::Record(&record.name), &record.data);
            // An unreadable due record stays encrypted, because its entity writes it back.
            if decrypted.is_ok() || record.due.is_none() {
                record.data = or_reason(decrypted);
            }
        }
    }
}

impl Encrypted {
    /// Decrypts records. The data of an erased one is empty.
    pub(super) async fn decrypt_records(
        &self,
        mut records: Vec<Record>,
    ) -> Result<Vec<Record>, StoreError> {
        let owners = records.iter().map(|record| record.entity.clone()).collect();
        let keys = self.encryption.load(&owners).await?;
        decrypt_with(&keys, &mut records);
        Ok(records)
    }
}

impl IndexedStore for Encrypted {
    fn load(&self, entities: Vec<EntityId>) -> StoreFuture<'_, Vec<Option<Loaded>>> {
        Box::pin(async move {
            self.require_keys(&entities).await?;
            // The keys are read second, so they are at least as new as the data. An unknown entity
            // gets no key either.
            let mut found = self.inner.load(entities.clone()).await?;
            let pairs = entities.iter().zip(&found);
            let existing = pairs
                .filter_map(|(entity, loaded)| Some((entity, &loaded.as_ref()?.activation)))
                .collect();
            let keys = self.keys_to_open(existing).await?;
            // A recipient has no row until it has handled a call.
            let pairs = entities.iter().zip(&found);
            let unknown = pairs.filter_map(|(entity, loaded)| loaded.is_none().then_some(entity));
            let lost = self.recipients_without_keys(unknown.collect()).await?;
            for (entity, loaded) in entities.iter().zip(&mut found) {
                if lost.contains(entity) {
                    let snapshot = &mut loaded.insert(Loaded::default()).activation.snapshot;
                    snapshot.state = Some(format::unreadable(MISSING_KEY));
                    continue;
                }
                let Some(loaded) = loaded else { continue };
                let key = key_of(&keys, entity);
                let stored = generation_of(&loaded.activation);
                if key.as_ref().is_ok_and(|key| key.generation > stored) {
                    // An erasure was interrupted. Only a full activation sees all its records.
                    let mut activated = self
                        .activate(vec![entity.clone()], LogSync::Awaited)
                        .await?;
                    loaded.activation = activated.pop().unwrap_or_default();
                    loaded.summary = None;
                } else {
                    self.open(entity, key, &mut loaded.activation).await?;
                }
            }
            Ok(found)
        })
    }

    fn find(&self, records: Vec<RecordId>) -> StoreFuture<'_, Vec<Record>> {
        Box::pin(async move {
            let found = self.inner.find(records).await?;
            self.decrypt_records(found).await
        })
    }

    fn scan<'a>(
        &'a self,
        entity: &'a EntityId,
        after: &'a [u8],
        before: &'a [u8],
        limit: usize,
    ) -> StoreFuture<'a, Vec<Record>> {
        Box::pin(async move {
            let found = self.inner.scan(entity, after, before, limit).await?;
            self.decrypt_records(found).await
        })
    }

    fn scan_names(
        &self,
        after: Vec<RecordId>,
        before: Bytes,
        limit: usize,
    ) -> StoreFuture<'_, Vec<Vec<Bytes>>> {
        self.inner.scan_names(after, before, limit)
    }

    fn due_in_order(&self, queries: Vec<DueBy>, limit: usize) -> StoreFuture<'_, Vec<Record>> {
        Box::pin(async move {
            let found = self.inner.due_in_order(queries, limit).await?;
            self.decrypt_records(found).await
        })
    }

    fn due_pages(&self, queries: Vec<DueBy>, limit: PageLimit) -> StoreFuture<'_, Vec<DuePage>> {
        Box::pin(async move {
            let mut pages = self.inner.due_pages(queries, limit).await?;
            // All pages share one read of the key store.
            let sealed: Vec<_> = pages.iter().flat_map(|page| page.records.clone()).collect();
            let plain = self.decrypt_records(sealed).await?;
            for (record, plain) in pages
                .iter_mut()
                .flat_map(|page| &mut page.records)
                .zip(plain)
            {
                *record = plain;
            }
            Ok(pages)
        })
    }

    fn remove(&self, records: Vec<Record>) -> StoreFuture<'_, ()> {
        Box::pin(async move {
            // The inner store compares ciphertexts, and encrypting again would give other ones.
            let mut expected: HashMap<RecordId, Bytes> = records
                .into_iter()
                .map(|record| (record.id(), record.data))
                .collect();
            let sealed = self.inner.find(expected.keys().cloned().collect()).await?;
            let plain = self.decrypt_records(sealed.clone()).await?;
            let unchanged = sealed.into_iter().zip(plain).filter_map(|(sealed, plain)| {
                (expected.remove(&plain.id()) == Some(plain.data)).then_some(sealed)
            });
            self.inner.remove(unchanged.collect()).await
        })
    }
}
