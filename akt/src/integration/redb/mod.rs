//! Durable queues for [reliable delivery](crate::pattern::delivery), stored in one file by the
//! embedded database redb. Requires the `persistence` feature.
//!
//! No external service is needed. Each write is a transaction that is on disk when it returns.
//! Messages that arrive during a write are batched into the next one. Reads and writes run on the
//! runtime's blocking pool, never on a worker. The file is closed on the thread that drops its last
//! handle.
//!
//! # Guarantees
//!
//! - After a process or machine crash, the file reflects the last completed write. Any necessary
//!   repair happens when it is next opened.
//! - Each message has a checksum over its queue name, sequence number and bytes. A file that is
//!   corrupt, truncated or not a store yields
//!   [`QueueError::Damaged`](crate::pattern::delivery::QueueError::Damaged), never a panic or a
//!   wrong message.
//! - A message that could not be deserialized again, such as one nested too deeply, is returned to
//!   its sender. If it is already stored, it is logged, skipped and left in the file.
//! - A file can be open only once at a time. Opening it again fails with
//!   [`QueueError::InUse`](crate::pattern::delivery::QueueError::InUse).
//! - After an I/O error, such as a full disk, the next operation reopens and repairs the file. The
//!   failed write took effect either completely or not at all, and is safe to retry. The file is
//!   not locked while it cannot be reopened.
//!
//! An empty file is treated as a new store. If only the latest write is corrupt, the file may open
//! in its state before that write. If the consumer has then confirmed more messages than the queue
//! has recorded, delivery ends with
//! [`DeliveryFault::QueueBehind`](crate::pattern::delivery::DeliveryFault::QueueBehind).
//!
//! # Schema evolution
//!
//! Messages are stored with their field names and follow the evolution rules of `#[message]`. If a
//! changed type cannot read a stored message, loading logs the reason, leaves the queue unchanged
//! and fails with [`QueueError::Incompatible`](crate::pattern::delivery::QueueError::Incompatible).
//! A rejected message that cannot be read is only logged, and stays in the file.
//!
//! Two kinds of message have no field names, and only the type that wrote them can read them:
//!
//! - Messages written by akt 0.1.0. Loading the queue with the unchanged type migrates them in one
//!   transaction.
//! - Messages that exceed the size limit or the decoding memory budget of the named encoding.

mod queue;
mod record;
mod rejected;
mod store;

pub use queue::FileQueue;
pub use store::DeliveryStore;

#[cfg(test)]
mod tests;
