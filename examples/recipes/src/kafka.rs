//! Applies each record of a Kafka partition to a grain exactly once.
//!
//! The position is saved after the calls, so a crash repeats some of them. Each has its offset as its
//! idempotency key, so the grain ignores the repeat, as it does those of a second consumer.
//!
//! A grain must still have the key by then. It keeps each for 30 days, unless it sets `idempotency_max_age`.
//!
//! rskafka has no consumer groups, and does not filter out the records of aborted transactions. For
//! those, use rdkafka with the same keys. A recreated topic repeats its offsets, so give it a new name.

use akt::Node;
use akt::prelude::*;
use anyhow::Context;
use rskafka::client::partition::PartitionClient;
use rskafka::record::RecordAndOffset;

use crate::Account;

/// The most records that a crash repeats.
const BATCH: usize = 256;
const FETCH_BYTES: i32 = 1 << 20;
const FETCH_WAIT_MILLIS: i32 = 500;

/// The next offset of a partition. In the same store as the accounts, it goes back with them in a restore.
#[grain(key = String, name = "Position", durable)]
#[derive(Default)]
pub struct Position {
    offset: i64,
}

#[handlers]
impl Position {
    #[handler]
    pub fn offset(&self) -> i64 {
        self.offset
    }

    #[handler]
    pub fn advance(&mut self, offset: i64) {
        self.offset = self.offset.max(offset);
    }
}

/// Applies the next records, and returns how many there were. Call it in a loop, with a pause after an error.
///
/// A malformed record stops the partition, and so does an offset that the broker has deleted. Call
/// `advance` to skip it.
pub async fn consume(node: &Node, partition: &PartitionClient) -> anyhow::Result<usize> {
    let name = format!("{}/{}", partition.topic(), partition.partition());
    let position = node.grain::<Position>(name.clone());
    let from = position.offset().await?;
    let (records, _) = partition
        .fetch_records(from, 1..FETCH_BYTES, FETCH_WAIT_MILLIS)
        .await?;
    for batch in records.chunks(BATCH) {
        let mut next = from;
        for found in batch {
            if let Err(error) = apply(node, &name, found).await {
                // Otherwise, every retry would repeat the earlier records, even after their keys expire.
                position.advance(next).await?;
                return Err(error);
            }
            next = found.offset + 1;
        }
        position.advance(next).await?;
    }
    Ok(records.len())
}

async fn apply(node: &Node, partition: &str, found: &RecordAndOffset) -> anyhow::Result<()> {
    let id = format!("{partition}/{}", found.offset);
    let key = found.record.key.clone();
    let key = key.and_then(|key| String::from_utf8(key).ok());
    let key = key.with_context(|| format!("{id} has no valid key"))?;
    let value = found.record.value.as_deref().unwrap_or_default();
    let cents = serde_json::from_slice(value).with_context(|| format!("{id} is malformed"))?;
    let account = node.grain::<Account>(key);
    account.deposit(cents).idempotency_key(id).await?;
    Ok(())
}
