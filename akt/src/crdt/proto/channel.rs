//! Batches the messages to one peer, splits large batches into chunks, and reassembles the peer's.
//!
//! ```text
//! chunk = batch:u64 total:u32 offset:u32 data
//! ```
//!
//! A batch is delivered whole or not at all, so a reader never sees part of an update.

use std::collections::VecDeque;

use bytes::BufMut;

use crate::base::limits::{CRDT_QUEUE_BYTES, CRDT_TRANSFER_BYTES, SERVICE_BATCH_BYTES};
use crate::cluster::service::framing::{Reader, put_bytes, put_len};

#[derive(Default)]
pub(super) struct Channel {
    batches: VecDeque<Vec<u8>>,
    queued: usize,
    /// Whether a message was dropped since the last barrier.
    pub(super) has_dropped: bool,
    /// The ID of the first batch, and how much of it was sent.
    batch: u64,
    offset: usize,
    incoming_batch: u64,
    incoming: Vec<u8>,
}

impl Channel {
    /// `first_batch` must be random, so that the chunks of two channels are never combined.
    pub(super) fn new(first_batch: u64) -> Self {
        Self {
            batch: first_batch,
            ..Self::default()
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.batches.is_empty()
    }

    /// Returns `true` during a long transfer, which repeating a request would only duplicate.
    pub(super) fn is_busy(&self) -> bool {
        self.queued > SERVICE_BATCH_BYTES
    }

    pub(super) fn is_full(&self) -> bool {
        self.queued >= CRDT_QUEUE_BYTES
    }

    /// Queues a message. Returns `false` if it was dropped.
    pub(super) fn push(&mut self, message: &[u8]) -> bool {
        let size = size_of::<u32>() + message.len();
        if self.is_full() || size > CRDT_TRANSFER_BYTES {
            return false;
        }
        self.queued += size;
        let open = self
            .batches
            .pop_back_if(|batch| batch.len() + size <= SERVICE_BATCH_BYTES);
        let mut batch = open.unwrap_or_default();
        put_bytes(&mut batch, message);
        self.batches.push_back(batch);
        true
    }

    pub(super) fn poll_chunk(&mut self) -> Option<Vec<u8>> {
        let batch = self.batches.front()?;
        let data = batch
            .get(self.offset..)?
            .chunks(SERVICE_BATCH_BYTES)
            .next()?;
        let mut chunk = Vec::with_capacity(16 + data.len());
        chunk.put_u64_le(self.batch);
        put_len(&mut chunk, batch.len());
        put_len(&mut chunk, self.offset);
        chunk.extend_from_slice(data);
        self.offset += data.len();
        if self.offset == batch.len() {
            self.queued -= batch.len();
            self.batch = self.batch.wrapping_add(1);
            self.offset = 0;
            self.batches.pop_front();
        }
        Some(chunk)
    }

    /// Returns the batch that `chunk` completes. Ignores chunks that are out of order.
    pub(super) fn receive(&mut self, chunk: &[u8]) -> Option<Vec<u8>> {
        let mut input = Reader(chunk);
        let batch = input.u64()?;
        let total = input.len()?;
        let offset = input.len()?;
        if offset == 0 {
            self.incoming_batch = batch;
            self.incoming = Vec::new();
        }
        let is_next = (batch, offset) == (self.incoming_batch, self.incoming.len());
        if !is_next || offset + input.0.len() > total.min(CRDT_TRANSFER_BYTES) {
            return None;
        }
        self.incoming.extend_from_slice(input.0);
        (self.incoming.len() == total).then(|| std::mem::take(&mut self.incoming))
    }
}
