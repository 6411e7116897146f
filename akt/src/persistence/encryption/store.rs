//! The [`Store`] that encrypts the values of another.
//!
//! Erasure first destroys the entity's key, which raises its generation. The next activation finds
//! that the stored data is older, and deletes it. The epochs that this store returns contain the
//! generation, so an earlier activation can never write its state with the new key.
//!
//! Every read and commit consults the key store. So every node observes an erasure at once, and nothing
//! is written under a key that a restore has taken from the key store.
//!
//! A value that cannot be decrypted is replaced by the reason, which fails only its own entity.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::{Buf, Bytes};

use super::Encryption;
use super::cipher::{Cipher, DataKey, Nonces, Place, is_encrypted};
use super::keyring::Keys;
use crate::base::backoff::Backoff;
use crate::base::limits::IDEMPOTENCY_MAX_AGE;
use crate::base::limits::{ERASURE_RECORDS, ERASURES_MAX};
use crate::base::rng::Rng;
use crate::base::time::{self, WallClock};
use crate::persistence::jobs::generations;
use crate::persistence::keys::retired_key;
use crate::persistence::records::format::{self, ENCRYPTION_KIND};
use crate::persistence::store::{
    Activation, Claim, Claimed, EntityId, Event, LogSync, PageLimit, PollRead, PollResult,
    ProjectionStore, Record, SliceRange, Snapshot, Store, StoreFuture, StoreProfile, Write,
    WriteOutcome, unavailable, unix_millis,
};
use crate::persistence::{StoreError, StoreErrorKind, listing};
use crate::wire::stable_id;

/// The record that holds the generation of an entity's data, unless it is 0.
pub(super) const GENERATION: &[u8] = crate::persistence::store::ERASURE_RECORD;

/// The bits of an epoch below the generation. The whole number fits an `i64`.
pub(super) const EPOCH_BITS: u32 = ERASURES_MAX.leading_zeros() + 31;

/// How often a write of this store is repeated after another activation superseded it.
const ATTEMPTS: u32 = 32;

pub(super) const MISSING_KEY: &str = "the key store has no key for this entity; restore a backup of the key store \
                           that was taken after that of the store";

/// Waits before a retry. Without a random delay, two nodes can supersede each other indefinitely.
async fn back_off(attempt: u32) {
    let backoff = Backoff::exponential(Duration::from_millis(5), Duration::from_millis(250));
    time::sleep(
        backoff
            .jitter(1.0)
            .delay(attempt, Rng::from_os().next_u64()),
    )
    .await;
}

pub(super) struct Encrypted {
    pub(super) inner: Arc<dyn Store>,
    pub(super) encryption: Encryption,
    pub(super) clock: Arc<WallClock>,
    /// Set by [`check_keys`](Self::check_keys).
    pub(super) index_key: OnceLock<ring::hmac::Key>,
    /// When the key store last failed a load for only some entities.
    pub(super) key_outage: parking_lot::Mutex<Option<time::Instant>>,
}

impl Encrypted {
    pub(super) fn new(
        inner: Arc<dyn Store>,
        encryption: Encryption,
        clock: Arc<WallClock>,
    ) -> Self {
        Self {
            inner,
            encryption,
            clock,
            index_key: OnceLock::new(),
            key_outage: parking_lot::Mutex::new(None),
        }
    }

    /// Marks the store as encrypted, or checks that the keys can read the mark.
    pub(super) async fn check_keys(&self) -> Result<(), StoreError> {
        let entity = EntityId::new(ENCRYPTION_KIND, Bytes::new());
        for attempt in 0..ATTEMPTS {
            let found = self
                .activate(vec![entity.clone()], LogSync::Awaited)
                .await?
                .pop();
            let found = found.unwrap_or_default();
            if let Some(state) = found.snapshot.state {
                return format::decode::<u64>(&state).map(drop).map_err(|reason| {
                    let detail = format!("these keys do not belong to this store: {reason}");
                    StoreError::new(StoreErrorKind::Config, detail)
                });
            }
            let mut write = Write::new(entity.clone(), found.epoch, found.sequence);
            let state = Some(format::encode(&self.inner.id())?);
            write.snapshot = Some(Snapshot { state, event: 0 });
            write
                .put
                .push(listing::entry(entity.clone(), ENCRYPTION_KIND.into()));
            if self.commit(vec![write]).await? == [WriteOutcome::Committed] {
                return Ok(());
            }
            back_off(attempt).await;
        }
        Err(unavailable("other nodes are opening the store"))
    }

    /// Decrypts an activation. Returns `false` if erased data could not be deleted, because a later
    /// activation has superseded this one.
    pub(super) async fn open(
        &self,
        entity: &EntityId,
        key: Result<DataKey, String>,
        found: &mut Activation,
    ) -> Result<bool, StoreError> {
        let stored = generation_of(found);
        found.records.retain(|record| record.name != GENERATION);
        let key = match key {
            Ok(key) if key.generation >= stored => key,
            key => {
                let reason = key.err();
                let reason = reason.as_deref().unwrap_or("the key store is out of date");
                found.snapshot.state = Some(format::unreadable(reason));
                return Ok(true);
            }
        };
        let cipher = key.cipher();
        let is_current = key.generation == stored || self.wipe(entity, &key, found).await?;
        let decrypt = |place: Place<'_>, value: &mut Bytes| {
            *value = or_reason(cipher.decrypt(place, value));
        };
        if let Some(state) = &mut found.snapshot.state {
            decrypt(Place::State(found.snapshot.event), state);
        }
        for record in &mut found.records {
            decrypt(Place::Record(&record.name), &mut record.data);
        }
        found.epoch |= u64::from(key.generation) << EPOCH_BITS;
        self.encryption.note_loaded(entity, &key);
        if &*entity.kind == ENCRYPTION_KIND && entity.key.is_empty() {
            self.index_key.get_or_init(|| key.index_key());
        }
        Ok(is_current)
    }

    /// Deletes the data of earlier generations, from the store and from `found`.
    async fn wipe(
        &self,
        entity: &EntityId,
        key: &DataKey,
        found: &mut Activation,
    ) -> Result<bool, StoreError> {
        let always = i64::MAX.cast_unsigned();
        let mut erased = self.inner.due(entity, always, ERASURE_RECORDS).await?;
        let cipher = key.cipher();
        erased.retain(|record| cipher.is_erased(&record.data));
        let sends = erased
            .iter()
            .filter(|record| crate::persistence::records::stored_call::is_lost_by_erasure(record))
            .count();
        erased.append(&mut found.records);
        found.snapshot = Snapshot {
            state: None,
            event: found.last_event,
        };
        // The records are still encrypted, and nothing of them may be kept but their names.
        let now = unix_millis(self.clock.checked_now());
        let mut retired = Vec::new();
        for record in &erased {
            if let Some(mut key) = retired_key::RetiredKey::of(record, now, IDEMPOTENCY_MAX_AGE) {
                key.data = Bytes::new();
                retired.push(key);
            }
        }
        let mut write = Write {
            snapshot: Some(found.snapshot.clone()),
            last_event: found.last_event,
            delete_events_to: found.last_event,
            put: vec![Record {
                entity: entity.clone(),
                name: GENERATION.into(),
                data: key.generation.to_be_bytes().to_vec().into(),
                due: None,
            }],
            delete: erased.into_iter().map(|record| record.name).collect(),
            ..Write::new(entity.clone(), found.epoch, found.sequence)
        };
        write.put.extend(retired_key::records(retired));
        let notices = self.erasure_notices(&write, key.generation).await?;
        write.put.extend(notices);
        let tasks = generations::deletion_tasks(&*self.inner, entity).await?;
        write.put.extend(tasks);
        found.sequence += 1;
        let is_committed = self.inner.commit(vec![write]).await? == [WriteOutcome::Committed];
        if is_committed && sends > 0 {
            crate::persistence::records::stored_call::report_erased_sends(&entity.kind, sends);
        }
        Ok(is_committed)
    }

    /// Activates entities, and returns `false` if any of them still has erased data.
    async fn activate_all(
        &self,
        entities: Vec<EntityId>,
        sync: LogSync,
    ) -> Result<(Vec<Activation>, bool), StoreError> {
        self.require_keys(&entities).await?;
        // The keys are read second, so they are at least as new as the data.
        let mut found = self.inner.activate(entities.clone(), sync).await?;
        let loaded = entities.iter().zip(&found).collect();
        let keys = self.keys_to_open(loaded).await?;
        let mut is_current = true;
        for (entity, found) in entities.iter().zip(&mut found) {
            is_current &= self.open(entity, key_of(&keys, entity), found).await?;
        }
        Ok((found, is_current))
    }

    /// Encrypts a write, or returns its outcome if it must not be committed.
    fn encrypt(
        &self,
        mut write: Write,
        loaded: &Keys,
        nonces: &mut Nonces,
    ) -> Result<Write, WriteOutcome> {
        let load = |entity: &EntityId| {
            key_of(loaded, entity).map_err(|reason| {
                tracing::error!(kind = %entity.kind, key = ?entity.key, %reason, "cannot encrypt");
                WriteOutcome::NoKey
            })
        };
        if write.key_id.is_some() && !loaded.contains_key(&write.entity) {
            // The activation must end, so that the next load reports the lost key.
            return Err(WriteOutcome::Conflict);
        }
        let key = load(&write.entity)?;
        // If the key store has lost the key with which the entity was loaded, its earlier values are
        // unreadable, and so would be any event that builds on them.
        if !is_key_of(&key, &write) || write.key_id.take().is_some_and(|id| id != key.id()) {
            return Err(WriteOutcome::Conflict);
        }
        write.epoch = super::inner_epoch(write.epoch);
        self.hash_index_updates(&mut write);
        let cipher = key.cipher();
        if let Some(Snapshot {
            state: Some(state),
            event,
        }) = &mut write.snapshot
        {
            *state = cipher.encrypt(nonces, Place::State(*event), state);
        }
        let encrypt =
            |(number, event): (u64, &Bytes)| cipher.encrypt(nonces, Place::Event(number), event);
        write.events = write.numbered_events().map(encrypt).collect();
        for record in &mut write.put {
            if record.entity != write.entity {
                let recipient = load(&record.entity)?;
                if let Some(name) = super::return_address::addressed(
                    record,
                    recipient.generation,
                    &write.entity,
                    &cipher,
                    nonces,
                ) {
                    record.name = name;
                }
                record.data =
                    recipient
                        .cipher()
                        .encrypt(nonces, Place::Record(&record.name), &record.data);
            } else if record.due.is_none() || !is_encrypted(&record.data) {
                record.data = cipher.encrypt(nonces, Place::Record(&record.name), &record.data);
            }
        }
        Ok(write)
    }

    async fn decrypt_events(&self, mut events: Vec<Event>) -> Result<Vec<Event>, StoreError> {
        let entities = events.iter().map(|event| event.entity.clone()).collect();
        let keys = self.encryption.load(&entities).await?;
        for run in events.chunk_by_mut(|a, b| a.entity == b.entity) {
            let reader = run.first().map(|event| Reader::new(&keys, &event.entity));
            for (event, reader) in run.iter_mut().zip(reader.iter().cycle()) {
                event.data = or_reason(reader.decrypt(Place::Event(event.number), &event.data));
            }
        }
        Ok(events)
    }
}

/// Decrypts the values of an entity, which has no key if it was last written without encryption.
pub(super) struct Reader(Result<Cipher, String>);

impl Reader {
    pub(super) fn new(keys: &Keys, entity: &EntityId) -> Self {
        Self(key_of(keys, entity).map(|key| key.cipher()))
    }

    pub(super) fn decrypt(&self, place: Place<'_>, value: &Bytes) -> Result<Bytes, String> {
        match &self.0 {
            Ok(cipher) => cipher.decrypt(place, value),
            Err(reason) if is_encrypted(value) => Err(reason.clone()),
            Err(_) => Ok(value.clone()),
        }
    }
}

/// Returns the generation of the key that an entity's stored data belongs to.
pub(super) fn generation_of(found: &Activation) -> u32 {
    let marker = found
        .records
        .iter()
        .find(|record| record.name == GENERATION);
    marker.map_or(0, stored_generation)
}

pub(super) fn stored_generation(marker: &Record) -> u32 {
    marker.data.clone().try_get_u32().unwrap_or(u32::MAX)
}

pub(super) fn key_of(keys: &Keys, entity: &EntityId) -> Result<DataKey, String> {
    let missing = || Err(MISSING_KEY.to_owned());
    keys.get(entity).cloned().unwrap_or_else(missing)
}

/// Puts the inner store's outcomes in the places of the writes that were not refused.
fn merge(refusals: Vec<Option<WriteOutcome>>, outcomes: Vec<WriteOutcome>) -> Vec<WriteOutcome> {
    let mut outcomes = outcomes.into_iter();
    let outcome = |refusal: Option<_>| refusal.or_else(|| outcomes.next());
    refusals.into_iter().map_while(outcome).collect()
}

fn is_key_of(key: &DataKey, write: &Write) -> bool {
    u64::from(key.generation) == write.epoch >> EPOCH_BITS
}

pub(super) fn or_reason(value: Result<Bytes, String>) -> Bytes {
    value.unwrap_or_else(|reason| format::unreadable(&reason))
}

impl Store for Encrypted {
    /// Differs from the inner store's, so that a cluster does not mix nodes with and without
    /// encryption.
    fn id(&self) -> u64 {
        self.inner.id() ^ stable_id(ENCRYPTION_KIND)
    }

    fn profile(&self) -> StoreProfile {
        self.inner.profile()
    }

    fn warnings(&self) -> Vec<String> {
        self.inner.warnings()
    }

    /// Skips the reads whose results depend on a key. A node polls the inner store instead.
    fn poll(&self, reads: Vec<PollRead>) -> StoreFuture<'_, Vec<PollResult>> {
        Box::pin(async move {
            let mut results = self.inner.poll(reads).await?;
            for result in &mut results {
                if matches!(
                    result,
                    PollResult::Scan(_) | PollResult::Row(_) | PollResult::Version { .. }
                ) {
                    *result = PollResult::Skipped;
                }
            }
            Ok(results)
        })
    }

    fn concurrent_commits(&self) -> usize {
        self.inner.concurrent_commits()
    }

    fn commit_group(&self, writes: &[Write]) -> u64 {
        self.inner.commit_group(writes)
    }

    fn server_time(&self) -> StoreFuture<'_, Option<u64>> {
        self.inner.server_time()
    }

    fn activate(&self, entities: Vec<EntityId>, sync: LogSync) -> StoreFuture<'_, Vec<Activation>> {
        Box::pin(async move { Ok(self.activate_all(entities, sync).await?.0) })
    }

    fn commit(&self, writes: Vec<Write>) -> StoreFuture<'_, Vec<WriteOutcome>> {
        Box::pin(async move {
            let loaded = self.keys_for(&writes).await?;
            let mut nonces = Nonces::new()?;
            let mut encrypted = Vec::with_capacity(writes.len());
            let mut refusals = Vec::new();
            for write in writes {
                let generation = u32::try_from(write.epoch >> EPOCH_BITS).unwrap_or(0);
                let notices = self.erasure_notices(&write, generation).await?;
                let mut result = self.encrypt(write, &loaded, &mut nonces);
                if let Ok(write) = &mut result {
                    write.put.extend(notices);
                }
                refusals.push(result.map(|write| encrypted.push(write)).err());
            }
            if encrypted.is_empty() {
                return Ok(refusals.into_iter().flatten().collect());
            }
            Ok(merge(refusals, self.inner.commit(encrypted).await?))
        })
    }

    fn commit_transactions(
        &self,
        transactions: Vec<Vec<Write>>,
    ) -> StoreFuture<'_, Vec<WriteOutcome>> {
        Box::pin(async move {
            let loaded = self.keys_for(transactions.iter().flatten()).await?;
            let mut nonces = Nonces::new()?;
            let mut encrypted = Vec::with_capacity(transactions.len());
            let mut refusals = Vec::new();
            for writes in transactions {
                let writes = writes
                    .into_iter()
                    .map(|write| self.encrypt(write, &loaded, &mut nonces));
                let result: Result<Vec<_>, _> = writes.collect();
                refusals.push(result.map(|writes| encrypted.push(writes)).err());
            }
            if encrypted.is_empty() {
                return Ok(refusals.into_iter().flatten().collect());
            }
            let outcomes = self.inner.commit_transactions(encrypted).await?;
            Ok(merge(refusals, outcomes))
        })
    }

    fn event_page<'a>(
        &'a self,
        entity: &'a EntityId,
        after: u64,
        limit: PageLimit,
    ) -> StoreFuture<'a, Vec<Event>> {
        Box::pin(async move {
            let events = self.inner.event_page(entity, after, limit).await?;
            self.decrypt_events(events).await
        })
    }

    fn projections(&self) -> &dyn ProjectionStore {
        self.inner.projections()
    }

    fn slice_events<'a>(
        &'a self,
        kind: &'a str,
        ranges: &'a [SliceRange],
        limit: usize,
    ) -> StoreFuture<'a, Vec<Event>> {
        Box::pin(async move {
            let events = self.inner.slice_events(kind, ranges, limit).await?;
            self.decrypt_events(events).await
        })
    }

    fn due<'a>(
        &'a self,
        entity: &'a EntityId,
        now: u64,
        limit: usize,
    ) -> StoreFuture<'a, Vec<Record>> {
        Box::pin(async move {
            let records = self.inner.due(entity, now, limit).await?;
            self.decrypt_records(records).await
        })
    }

    fn claim<'a>(&'a self, claim: Claim<'a>) -> StoreFuture<'a, Claimed> {
        self.inner.claim(claim)
    }

    fn erase<'a>(&'a self, entity: &'a EntityId) -> StoreFuture<'a, ()> {
        Box::pin(async move {
            self.encryption.destroy(entity).await?;
            for attempt in 0..ATTEMPTS {
                if self
                    .activate_all(vec![entity.clone()], LogSync::Awaited)
                    .await?
                    .1
                {
                    return Ok(());
                }
                back_off(attempt).await;
            }
            let detail = "the key is destroyed, but the entity is busy; erase it again";
            Err(StoreError::new(StoreErrorKind::OutcomeUnknown, detail))
        })
    }
}
