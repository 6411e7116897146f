//! The table of rejected messages.
//!
//! A file of version 0.1.4 or earlier lacks this table. `tests/compat` has a golden file.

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

/// The rejected messages of one queue, within a transaction.
pub(super) struct RejectedTable<'a> {
    table: Table<'a, Key, Row>,
    queue: &'a str,
}

impl<'a> RejectedTable<'a> {
    pub(super) fn open(
        transaction: &'a WriteTransaction,
        queue: &'a str,
    ) -> Result<Self, QueueError> {
        let table = transaction.open_table(REJECTED).map_err(failed)?;
        Ok(Self { table, queue })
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
        Ok(())
    }

    /// Returns `true` if it has loaded a message that a type with another fingerprint wrote.
    pub(super) fn load_into<M: Wire>(&self, loaded: &mut Loaded<M>) -> Result<bool, QueueError> {
        let mut has_converted = false;
        let keys = (self.queue, 0)..=(self.queue, u64::MAX);
        for entry in self.table.range(keys).map_err(failed)? {
            let (key, row) = entry.map_err(failed)?;
            let (_, seq) = key.value();
            let (attempts, reason, record) = row.value();
            let record = Record::parse(self.queue, seq, FORMAT_2, record).map_err(|why| {
                QueueError::Damaged(Arc::from(format!("rejected message {seq}: {why}")))
            })?;
            match record.decode::<M>() {
                Ok(message) => {
                    has_converted |= record.fingerprint != fingerprint::<M>();
                    let rejection = Rejection::new(seq, attempts, Arc::from(reason));
                    loaded.rejected.push((rejection, Arc::new(message)));
                }
                // No other message waits for this one, so it must not keep the queue from loading.
                Err(error) => loaded.unreadable.push((seq, Arc::from(error.to_string()))),
            }
        }
        Ok(has_converted)
    }
}
