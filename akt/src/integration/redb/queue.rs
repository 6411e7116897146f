//! A queue stored in redb tables of heads, messages and types, and in those of [rejected messages](super::rejected).
//! Each load or write is one transaction.

use std::collections::BTreeSet;
use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;

use ::redb::{ReadableTable, Table, TableDefinition, WriteTransaction};

use crate::actor::full_wire_name;
use crate::base::rng::Rng;
use crate::base::text::Sanitized;
use crate::integration::redb::record::{FORMAT_2, Record};
use crate::integration::redb::rejected::RejectedTable;
use crate::integration::redb::store::{SharedDatabase, blocking, failed};
use crate::pattern::delivery::{Batch, DurableQueue, Loaded, QueueError};
use crate::wire::{
    AlignedBuffer, EncodeError, Wire, WireType, fingerprint, has_codec, is_same_type_name,
};

/// Maps a queue name to its log ID, epoch, next sequence number and format tag.
///
/// The `1` in the table names is the version of the table layout, which both record formats share.
pub(super) const HEADS: TableDefinition<'_, &str, (u64, u64, u64, u64)> =
    TableDefinition::new("akt.delivery.1.heads");

/// Maps a queue name and sequence number to a [`Record`].
pub(super) const MESSAGES: TableDefinition<'_, (&str, u64), &[u8]> =
    TableDefinition::new("akt.delivery.1.messages");

/// Maps a queue name to the wire name of the message type that it was last loaded with. A queue
/// that version 0.1.1 or earlier wrote has no entry.
const TYPES: TableDefinition<'_, &str, &str> = TableDefinition::new("akt.delivery.1.types");

/// A file-backed durable queue. Created by [`DeliveryStore::queue`](super::DeliveryStore::queue).
pub struct FileQueue<M> {
    pub(super) database: Arc<SharedDatabase>,
    pub(super) name: Arc<str>,
    pub(super) messages: PhantomData<fn() -> M>,
}

impl<M> fmt::Debug for FileQueue<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FileQueue")
            .field("name", &self.name)
            .finish_non_exhaustive()
    }
}

impl<M: Wire + Sync> DurableQueue<M> for FileQueue<M> {
    async fn load(&mut self, at_least: u64) -> Result<Loaded<M>, QueueError> {
        let database = Arc::clone(&self.database);
        let name = Arc::clone(&self.name);
        blocking(move || database.transact(|tx| load::<M>(tx, &name, at_least))).await
    }

    /// Serializes the message an extra time, so that an unreadable message is rejected before it
    /// gets a sequence number.
    fn storable(message: &M) -> Result<(), EncodeError> {
        message.encode(&mut AlignedBuffer::new())?;
        crate::wire::check_codecs(message)
    }

    async fn write(&mut self, epoch: u64, batch: &Batch<M>) -> Result<(), QueueError> {
        let database = Arc::clone(&self.database);
        let name = Arc::clone(&self.name);
        let batch = Batch {
            stored: batch.stored.clone(),
            confirmed: batch.confirmed.clone(),
            rejected: batch.rejected.clone(),
        };
        blocking(move || database.transact(|tx| write(tx, &name, epoch, &batch))).await
    }
}

type Heads<'a> = Table<'a, &'static str, (u64, u64, u64, u64)>;

fn load<M: Wire + Sync>(
    transaction: &WriteTransaction,
    name: &str,
    at_least: u64,
) -> Result<Loaded<M>, QueueError> {
    let mut heads = transaction.open_table(HEADS).map_err(failed)?;
    let (log, epoch, next, format) =
        head(&heads, name)?.unwrap_or_else(|| (Rng::from_os().next_u64(), 0, 1, FORMAT_2));
    let (unconfirmed, unreadable) = messages(transaction, name, format)?;
    let epoch = epoch.saturating_add(1).max(at_least);
    heads
        .insert(name, (log, epoch, next, FORMAT_2))
        .map_err(failed)?;
    let mut loaded = Loaded::new(log, epoch, next, unconfirmed);
    loaded.unreadable = unreadable;

    let expected = full_wire_name::<M>();
    let is_another = |stored: &str| is_another_type::<M>(&expected, stored);
    let mut rejected = RejectedTable::open(transaction, name)?;
    let previous = rejected.load_into(&mut loaded, is_another)?;
    let Some(stored) = record_type(transaction, name, &expected)? else {
        return Ok(loaded);
    };
    if (!loaded.unconfirmed.is_empty() || previous.has_converted) && is_another(&stored) {
        return Err(QueueError::OtherType {
            stored: stored.into(),
            expected: expected.into(),
        });
    }

    // A rejected message outlasts the change, so that any version of its own type can return for it.
    rejected.record_type(&previous.seqs, &stored)?;
    Ok(loaded)
}

/// Records the message type of a queue, and returns the previous one if it was different.
fn record_type(
    transaction: &WriteTransaction,
    name: &str,
    message_type: &str,
) -> Result<Option<String>, QueueError> {
    let mut types = transaction.open_table(TYPES).map_err(failed)?;
    let previous = types.insert(name, message_type).map_err(failed)?;
    let previous = previous.map(|previous| previous.value().to_owned());
    Ok(previous.filter(|previous| previous != message_type))
}

/// Returns `true` if `expected`, the wire name of `M`, names a message that `stored` does not.
///
/// A package can be renamed, and a number or a container can change, as they can within a message.
fn is_another_type<M: Wire>(expected: &str, stored: &str) -> bool {
    let mut pending = vec![WireType::of::<M>()];
    let mut seen = BTreeSet::new();
    while let Some(ty) = pending.pop() {
        let outline = ty.outline();
        if outline.is_message && !seen.insert(ty.rust_name) {
            continue;
        }
        let is_in = |full_name: &str| {
            let mut names = full_name.split(['<', '>', ',']);
            names.any(|name| is_same_type_name(name.trim(), &outline.name))
        };
        if (outline.is_message || outline.is_coded) && is_in(expected) && !is_in(stored) {
            return true;
        }
        pending.extend(outline.parts);
    }
    false
}

fn head(heads: &Heads<'_>, name: &str) -> Result<Option<(u64, u64, u64, u64)>, QueueError> {
    Ok(heads.get(name).map_err(failed)?.map(|head| head.value()))
}

/// The decoded messages and the decoding errors, each with its sequence number.
type Messages<M> = (Vec<(u64, Arc<M>)>, Vec<(u64, Arc<str>)>);

/// Reads the messages of a queue, and migrates them if they are in format 1.
fn messages<M: Wire + Sync>(
    transaction: &WriteTransaction,
    name: &str,
    format: u64,
) -> Result<Messages<M>, QueueError> {
    let mut table = transaction.open_table(MESSAGES).map_err(failed)?;
    let mut found = Vec::new();
    let mut unreadable = Vec::new();
    let mut migrated = Vec::new();
    let mut buffer = AlignedBuffer::new();
    for entry in table.range((name, 0)..=(name, u64::MAX)).map_err(failed)? {
        let (key, value) = entry.map_err(failed)?;
        let (_, seq) = key.value();
        let record = Record::parse(name, seq, format, value.value())
            .map_err(|why| QueueError::Damaged(Arc::from(format!("message {seq}: {why}"))))?;
        let ours = fingerprint::<M>();
        let theirs = record.fingerprint;
        let decoded = record.decode::<M>();
        // A fingerprint does not cover the inside of a codec.
        let is_same_type = ours == theirs && !(has_codec::<M>() && record.was_readable());
        if format != FORMAT_2 {
            // A message that cannot be converted keeps its payload.
            let message = decoded.as_ref().ok();
            let converted = message.and_then(|message| Record::encode(message, &mut buffer).ok());
            migrated.push((seq, converted.unwrap_or(record).to_bytes(name, seq)));
        }
        match decoded {
            Ok(message) => found.push((seq, Arc::new(message))),
            // The type that wrote it cannot read it, so failing would block the queue permanently.
            Err(error) if is_same_type => unreadable.push((seq, Arc::from(error.to_string()))),
            // Another version of the type can read it, so skipping it would reorder messages.
            Err(error) => {
                tracing::error!(queue = name, seq, error = %Sanitized(&error), "incompatible message in durable queue");
                return Err(QueueError::Incompatible { ours, theirs });
            }
        }
    }
    for (seq, value) in migrated {
        table
            .insert((name, seq), value.as_slice())
            .map_err(failed)?;
    }
    Ok((found, unreadable))
}

fn write<M: Wire + Sync>(
    transaction: &WriteTransaction,
    name: &str,
    epoch: u64,
    batch: &Batch<M>,
) -> Result<(), QueueError> {
    let mut heads = transaction.open_table(HEADS).map_err(failed)?;
    let (log, mut next) = match head(&heads, name)? {
        Some((_, by, _, _)) if by != epoch => return Err(QueueError::Fenced { by }),
        Some((log, _, next, FORMAT_2)) => (log, next),
        _ => {
            let text = "missing or outdated queue head: load the queue before writing to it";
            return Err(QueueError::Damaged(Arc::from(text)));
        }
    };
    let mut table = transaction.open_table(MESSAGES).map_err(failed)?;
    let mut buffer = AlignedBuffer::new();
    for (seq, message) in &batch.stored {
        // Already stored, for example by a commit that took effect but reported an error.
        if *seq < next {
            continue;
        }
        let value = Record::encode::<M>(message, &mut buffer)?.to_bytes(name, *seq);
        table
            .insert((name, *seq), value.as_slice())
            .map_err(failed)?;
        next = seq.saturating_add(1);
    }
    let mut rejected = RejectedTable::open(transaction, name)?;
    for rejection in &batch.rejected {
        if let Some(record) = table.remove((name, rejection.seq)).map_err(failed)? {
            rejected.insert(rejection, record.value())?;
        }
    }
    for seq in &batch.confirmed {
        if table.remove((name, *seq)).map_err(failed)?.is_none() {
            rejected.remove(*seq)?;
        }
    }
    heads
        .insert(name, (log, epoch, next, FORMAT_2))
        .map_err(failed)?;
    Ok(())
}
