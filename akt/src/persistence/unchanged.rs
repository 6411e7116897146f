//! Marks the writes of transactions that did not change an entity, so that its expiry ignores them.
//!
//! A grain that only reads is still written if it holds the transaction's key or sends a message. The
//! write fences other attempts.

use super::StoreError;
use super::journal::Journal;
use super::records::format;
use super::records::record_kind::RecordKind;
use super::store::{EntityId, Record, RecordId, Write};

/// The entity was the same at all of these sequences.
#[derive(Clone, Copy)]
pub(super) struct Unchanged {
    first: u64,
    last: u64,
}

impl Unchanged {
    /// Identifies the entity's record, which a purge deletes like any other.
    pub(super) fn id(entity: EntityId) -> RecordId {
        RecordId {
            entity,
            name: RecordKind::Unchanged.name(&[]),
        }
    }

    pub(super) fn decode(stored: &[u8]) -> Option<Self> {
        let (first, last) = format::decode(stored).ok()?;
        Some(Self { first, last })
    }

    pub(super) fn covers(self, sequence: u64) -> bool {
        (self.first..=self.last).contains(&sequence)
    }
}

/// Records in `write` that it does not change its entity.
pub(super) async fn mark(journal: &Journal, write: &mut Write) -> Result<(), StoreError> {
    // There is nothing to expire.
    if write.sequence == 0 {
        return Ok(());
    }
    let id = Unchanged::id(write.entity.clone());
    let connection = journal.connect().await?;
    let found = connection.find(id.entity.clone(), vec![id.clone()]).await?;
    let first = found
        .first()
        .and_then(|record| Unchanged::decode(&record.data))
        .filter(|earlier| earlier.last == write.sequence)
        .map_or(write.sequence, |earlier| earlier.first);
    write.put.push(Record {
        entity: id.entity,
        name: id.name,
        data: format::encode(&(first, write.sequence + 1))?,
        due: None,
    });
    Ok(())
}
