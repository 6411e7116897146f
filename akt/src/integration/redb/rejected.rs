//! The tables of rejected messages, and of their types.
//!
//! A file of version 0.1.4 or earlier lacks both, and one of 0.1.5 the second. `tests/compat` has golden files.

use std::sync::Arc;

use ::redb::{ReadableTable, Table, TableDefinition, WriteTransaction};

use crate::integration::redb::record::{FORMAT_2, Record};
use crate::integration::redb::store::failed;
use crate::pattern::delivery::{Loaded, QueueError, Rejection};
use crate::wire::{Wire, fingerprint};

/// The queue's name and the message's sequence number.
type Key = (&'static str, u64);
/// The number of attempts, the reason, and the message's [`Record`] in format 2.
type Row = (u32, &'static str, &'static [u8]);

const REJECTED: TableDefinition<'_, Key, Row> = TableDefinition::new("akt.delivery.1.rejected");

/// The wire name of the type of each rejected message that has outlasted a change of its queue's type.
/// Any other message has the type that the queue was last loaded with.
const TYPES: TableDefinition<'_, Key, &str> = TableDefinition::new("akt.delivery.1.rejected-types");

/// The rejected messages that have the type that the queue was last loaded with, and another fingerprint than the current type.
#[derive(Default)]
pub(super) struct OfPreviousType {
    pub(super) seqs: Vec<u64>,
    /// The current type has decoded one of them.
    pub(super) has_converted: bool,
}

/// The rejected messages of one queue, within a transaction.
pub(super) struct RejectedTable<'a> {
    table: Table<'a, Key, Row>,
    types: Table<'a, Key, &'static str>,
    queue: &'a str,
}

impl<'a> RejectedTable<'a> {
    pub(super) fn open(
        transaction: &'a WriteTransaction,
        queue: &'a str,
    ) -> Result<Self, QueueError> {
        let table = transaction.open_table(REJECTED).map_err(failed)?;
        let types = transaction.open_table(TYPES).map_err(failed)?;
        Ok(Self {
            table,
            types,
            queue,
        })
    }

    pub(super) fn insert(
        &mut self,
        rejection: &Rejection,
        record: &[u8],
    ) -> Result<(), QueueError> {
        let row = (rejection.attempts, &*rejection.reason, record);
        self.table
            .insert((self.queue, rejection.seq), row)
            .map_err(failed)?;
        Ok(())
    }

    pub(super) fn remove(&mut self, seq: u64) -> Result<(), QueueError> {
        self.table.remove((self.queue, seq)).map_err(failed)?;
        self.types.remove((self.queue, seq)).map_err(failed)?;
        Ok(())
    }

    pub(super) fn record_type(&mut self, seqs: &[u64], wire_name: &str) -> Result<(), QueueError> {
        for seq in seqs {
            self.types
                .insert((self.queue, *seq), wire_name)
                .map_err(failed)?;
        }
        Ok(())
    }

    /// `is_another_type` says whether a wire name is that of another type than `M`.
    pub(super) fn load_into<M: Wire>(
        &self,
        loaded: &mut Loaded<M>,
        is_another_type: impl Fn(&str) -> bool,
    ) -> Result<OfPreviousType, QueueError> {
        let mut previous = OfPreviousType::default();
        let keys = (self.queue, 0)..=(self.queue, u64::MAX);
        for entry in self.table.range(keys).map_err(failed)? {
            let (key, row) = entry.map_err(failed)?;
            let (_, seq) = key.value();
            let (attempts, reason, record) = row.value();
            let record = Record::parse(self.queue, seq, FORMAT_2, record).map_err(|why| {
                QueueError::Damaged(Arc::from(format!("rejected message {seq}: {why}")))
            })?;

            let mut decoded = record.decode::<M>().map_err(|error| error.to_string());
            if record.fingerprint != fingerprint::<M>() {
                match self.types.get((self.queue, seq)).map_err(failed)? {
                    Some(own) if is_another_type(own.value()) => {
                        decoded = Err(format!("it has the type `{}`", own.value()));
                    }
                    Some(_) => {}
                    None => {
                        previous.seqs.push(seq);
                        previous.has_converted |= decoded.is_ok();
                    }
                }
            }
            match decoded {
                Ok(message) => {
                    let rejection = Rejection::new(seq, attempts, Arc::from(reason));
                    loaded.rejected.push((rejection, Arc::new(message)));
                }
                // No other message waits for this one, so it must not keep the queue from loading.
                Err(error) => loaded.unreadable.push((seq, Arc::from(error))),
            }
        }
        Ok(previous)
    }
}
