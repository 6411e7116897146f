//! Stores the steps of a long saga as one record each, so that a step does not rewrite the others.
//!
//! A record is written in the same commit as the journal that counts it. A short journal stays whole,
//! so that it loads with one read.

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

/// The steps that have records, while they are not in the journal.
#[derive(Default)]
pub(super) struct StepRecords {
    steps: Vec<Entry>,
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
        Ok(Self { steps, stored })
    }

    /// Moves the steps into the journal.
    pub(super) fn attach(&mut self, state: &mut State) {
        if let Some(journal) = state.journal_mut().filter(|_| self.stored > 0) {
            journal.steps = std::mem::take(&mut self.steps);
        }
    }

    /// Returns a copy of `state` with all of its steps.
    pub(super) fn complete(&self, state: &State) -> State {
        let mut state = state.clone();
        if let Some(journal) = state.journal_mut() {
            journal.steps.extend_from_slice(&self.steps);
            journal.separate_steps = 0;
        }
        state
    }

    /// Takes the steps out of a long journal, and updates the records in the running step.
    pub(super) fn detach(&mut self, entity: &Entity, state: &mut State) {
        let is_separate = |journal: &&mut Journal| {
            journal.separate_steps > 0 || journal.steps.len() > SAGA_STEPS_INLINE
        };
        let mut needed = 0;
        if let Some(journal) = state.journal_mut().filter(is_separate) {
            self.steps = std::mem::take(&mut journal.steps);
            needed = u32::try_from(self.steps.len()).unwrap_or(u32::MAX);
            let unwritten = self.steps.iter().skip(journal.separate_steps as usize);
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
