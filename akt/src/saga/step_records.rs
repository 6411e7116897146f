//! Stores the steps and compensations of a long saga as one record each, so that none rewrites the others.
//!
//! A record is written in the same commit as the journal that counts it. The compensations are numbered after
//! the steps, which are final by then. A short journal stays whole, so that it loads with one read.

use std::mem::take;

use bytes::Bytes;

use super::journal::{Entry, Journal, State};
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::limits::{SAGA_STEPS_INLINE, STORE_PAGE};
use crate::persistence::entity::Entity;
use crate::persistence::journal as store;
use crate::persistence::records::format;
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::store::{EntityId, Record, bounded};
use crate::system::ActorSystem;

fn name(index: u32) -> Bytes {
    RecordKind::SagaStep.name(&[&index.to_be_bytes()])
}

/// The entries that have records, while they are not in the journal.
#[derive(Default)]
pub(super) struct StepRecords {
    steps: Vec<Entry>,
    compensations: Vec<Entry>,
    /// The IDs of `compensations`.
    compensated: Vec<u64>,
    /// The number of records in the store.
    stored: u32,
}

impl StepRecords {
    /// Reads the records that the journal of `state` counts.
    pub(super) async fn load(
        system: &ActorSystem,
        saga: &EntityId,
        state: &State,
    ) -> Result<Self, StoreError> {
        let stored = state.journal().map_or(0, |journal| journal.separate_steps);
        let mut steps = Vec::new();
        let mut page = Vec::new().into_iter();
        for index in 0..stored {
            if page.len() == 0 {
                let first = RecordKind::SagaStep.name(&[]);
                let after = index.checked_sub(1).map_or(first, name);
                page = Box::pin(read_page(system, saga, after)).await?.into_iter();
            }
            let record = page.next().filter(|record| record.name == name(index));
            let record = record.ok_or_else(|| "it is missing".to_owned());
            let step = record.and_then(|record| format::decode(&record.data));
            steps.push(step.map_err(|reason| {
                let detail = format!("step {}: {reason}", index + 1);
                StoreError::new(StoreErrorKind::Corrupt, detail)
            })?);
        }

        let count = state.journal().map_or(0, |it| it.separate_compensations);
        let first = stored.checked_sub(count).ok_or_else(|| {
            let detail = format!("{count} compensations cannot be in {stored} records");
            StoreError::new(StoreErrorKind::Corrupt, detail)
        })?;
        let compensations = steps.split_off(first as usize);
        Ok(Self {
            steps,
            compensated: compensations.iter().map(|entry| entry.id).collect(),
            compensations,
            stored,
        })
    }

    /// Moves the entries into the journal.
    pub(super) fn attach(&mut self, state: &mut State) {
        if let Some(journal) = state.journal_mut().filter(|_| self.stored > 0) {
            journal.steps = take(&mut self.steps);
            if journal.separate_compensations > 0 {
                journal.compensations = take(&mut self.compensations);
                journal.compensated = take(&mut self.compensated);
            }
        }
    }

    /// Returns a copy of `state` with all of its entries.
    pub(super) fn complete(&self, state: &State) -> State {
        let mut state = state.clone();
        if let Some(journal) = state.journal_mut() {
            journal.steps.extend_from_slice(&self.steps);
            journal.compensations.extend_from_slice(&self.compensations);
            journal.compensated.extend_from_slice(&self.compensated);
            journal.separate_steps = 0;
            journal.separate_compensations = 0;
        }
        state
    }

    /// Takes the entries out of a long journal, and updates the records in the running step.
    pub(super) fn detach(&mut self, entity: &Entity, state: &mut State) {
        let is_separate = |journal: &&mut Journal| {
            let entries = journal.steps.len() + journal.compensations.len();
            journal.separate_steps > 0 || entries > SAGA_STEPS_INLINE
        };
        let mut needed = 0;
        if let Some(journal) = state.journal_mut().filter(is_separate) {
            self.steps = take(&mut journal.steps);
            // A journal that 0.1.1 has saved may have IDs without an entry, and then keeps both lists.
            if journal.compensations.len() == journal.compensated.len() {
                self.compensations = take(&mut journal.compensations);
                self.compensated = take(&mut journal.compensated);
            }
            let count = |entries: usize| u32::try_from(entries).unwrap_or(u32::MAX);
            needed = count(self.steps.len() + self.compensations.len());
            journal.separate_compensations = count(self.compensations.len());

            let entries = self.steps.iter().chain(&self.compensations);
            let unwritten = entries.skip(journal.separate_steps as usize);
            for (index, step) in (journal.separate_steps..).zip(unwritten) {
                entity.put(format::encode_record(step, None).map(|data| Record {
                    entity: entity.id.clone(),
                    name: name(index),
                    data,
                    due: None,
                }));
            }
            journal.separate_steps = needed;
        }
        (needed..self.stored).for_each(|index| entity.delete(name(index)));
        self.stored = needed;
    }
}

async fn read_page(
    system: &ActorSystem,
    saga: &EntityId,
    after: Bytes,
) -> Result<Vec<Record>, StoreError> {
    let journal = store::Journal::of(system);
    let store = &*journal.connect().await?.store;
    let end = RecordKind::SagaStep.end();
    let page = bounded(store.scan(saga, &after, &end, STORE_PAGE));
    page.await.map_err(StoreError::unwritten)
}
