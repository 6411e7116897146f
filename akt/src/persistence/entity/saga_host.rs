//! What only a saga's host does to the running step, and asks about it.

use std::sync::Arc;

use bytes::Bytes;

use super::Entity;
use super::driver::load::waiting_records;
use super::proto::Changes;
use crate::actor::StoreError;
use crate::actor::step::output::Output;
use crate::base::limits::STORE_PAGE;
use crate::persistence::journal::restore::CommittedRow;
use crate::persistence::keys::key_scan::KeyPages;
use crate::persistence::records::format::{SAGA_KEY_PREFIX, TRANSACTION_METHOD};
use crate::persistence::records::key_record::KeyRecord;
use crate::persistence::records::stored_call::StoredCall;
use crate::persistence::store::{Record, RecordId};

impl Entity {
    /// Inserts or replaces a record.
    pub(crate) fn put(&self, record: Result<Record, StoreError>) {
        self.core().stage(record, Changes::put);
    }

    /// Deletes one of the entity's records.
    pub(crate) fn delete(&self, name: Bytes) {
        self.core().stage(Ok(name), Changes::delete);
    }

    /// Returns the name of the index, if the step handles a response that reports a taken value.
    pub(crate) fn reported_taken_index(&self) -> Option<String> {
        self.stored_call()?.taken_index
    }

    /// Makes the step's write conflict unless the store has this record of another entity.
    pub(crate) fn depend_on(&self, record: RecordId) {
        self.core().stage(Ok(record), Changes::depend_on);
    }

    /// Holds `output` until the step's outcome is known.
    pub(crate) fn hold_in_step(&self, output: Output) {
        self.core().hold_in_step(output);
    }

    /// Returns `true` if the row has a committed write, even if its state was deleted since.
    pub(crate) fn has_commits(&self) -> bool {
        self.core().row().sequence().get() > 0
    }

    /// Returns the row as of the last committed write.
    pub(crate) fn committed_row(&self) -> CommittedRow {
        let write = self.core().row().empty_write(self.id.clone());
        CommittedRow::new(Arc::clone(&self.journal), self.row_of(&write))
    }

    /// If the running step handles a stored call, returns when that was sent or due.
    pub(crate) fn stored_call_time(&self) -> Option<u64> {
        let record = self.core().stored_call().cloned()?;
        let sent = StoredCall::decode(&record.data).ok()?.sent;
        sent.or(record.due)
    }

    /// Returns `true` if the store has such a reminder or durable send for this entity, even a postponed one.
    pub(crate) async fn has_waiting_call(
        &self,
        matches: fn(&Record) -> bool,
    ) -> Result<bool, StoreError> {
        let mut limit = STORE_PAGE;
        loop {
            let records = waiting_records(self, limit).await?;
            let is_found = records.iter().any(matches);
            if is_found || records.len() < limit {
                return Ok(is_found);
            }
            limit *= 2;
        }
    }

    /// Leaves the key of the running step unused, so that a retry runs the handler again.
    pub(crate) fn discard_key(&self) {
        self.core().discard_key();
    }

    /// Deletes the keys of all earlier steps, in the running one. Those of transactions and of other
    /// sagas remain, since a repeat would affect more than this entity.
    pub(crate) async fn delete_keys(&self) -> Result<(), StoreError> {
        // A key leaves the memory only once the store has it, so reading in this order misses none.
        let mut names = self.core().key_names();
        let store = &*self.journal.connect().await?.store;
        let mut pages = KeyPages::new(store, &self.id);
        while let Some(page) = pages.next().await? {
            names.extend(page.into_iter().map(|record| record.name));
        }
        names.retain(|name| {
            KeyRecord::parse_name(name).is_some_and(|(method, text)| {
                method != TRANSACTION_METHOD && !text.starts_with(SAGA_KEY_PREFIX.as_bytes())
            })
        });
        self.core().delete_keys(names);
        Ok(())
    }
}
