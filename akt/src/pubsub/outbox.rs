//! The bounded queue of messages for one node or datacenter.

use std::collections::VecDeque;

use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};

use crate::base::limits::SERVICE_BATCH_BYTES;
use crate::pubsub::record::{PUBLISH, Publication};

#[derive(Default)]
pub(super) struct Outbox {
    queue: Mutex<Queue>,
    /// Wakes the task that sends to the node.
    pub(super) ready: Notify,
}

#[derive(Default)]
struct Queue {
    batches: VecDeque<Batch>,
    bytes: usize,
    /// The messages that are queued or in flight.
    unconfirmed: u64,
    is_closed: bool,
}

pub(super) struct Batch {
    pub(super) request: Vec<u8>,
    pub(super) messages: u64,
    pub(super) acks: Vec<oneshot::Sender<bool>>,
}

impl Outbox {
    /// Queues a message. Returns `false` if more than `limit` bytes are queued or the node is gone.
    pub(super) fn push(
        &self,
        publication: &Publication<'_>,
        ack: Option<oneshot::Sender<bool>>,
        limit: usize,
    ) -> bool {
        let queue = &mut *self.queue.lock();
        if queue.is_closed || queue.bytes > limit {
            return false;
        }
        if queue.batches.is_empty() {
            self.ready.notify_one();
        }
        let fits = |batch: &mut Batch| {
            batch.request.len() + publication.payload.len() <= SERVICE_BATCH_BYTES
        };
        let open = queue.batches.pop_back_if(fits);
        let before = open.as_ref().map_or(0, |batch| batch.request.len());
        let mut batch = open.unwrap_or_else(|| Batch {
            request: vec![PUBLISH],
            messages: 0,
            acks: Vec::new(),
        });
        publication.encode(&mut batch.request);
        batch.messages += 1;
        batch.acks.extend(ack);
        queue.bytes += batch.request.len() - before;
        queue.unconfirmed += 1;
        queue.batches.push_back(batch);
        true
    }

    pub(super) async fn wait_for_batch(&self) {
        while self.queue.lock().batches.is_empty() {
            self.ready.notified().await;
        }
    }

    pub(super) fn pop(&self) -> Option<Batch> {
        let mut queue = self.queue.lock();
        let batch = queue.batches.pop_front()?;
        queue.bytes -= batch.request.len();
        Some(batch)
    }

    /// Ends a batch's flight. Returns how many of its messages `close` has not counted.
    pub(super) fn finish(&self, messages: u64) -> u64 {
        let mut queue = self.queue.lock();
        let messages = messages.min(queue.unconfirmed);
        queue.unconfirmed -= messages;
        messages
    }

    pub(super) fn is_idle(&self) -> bool {
        self.queue.lock().unconfirmed == 0
    }

    /// Drops the queue. Returns the number of messages that were not confirmed.
    pub(super) fn close(&self) -> u64 {
        let closed = Queue {
            is_closed: true,
            ..Queue::default()
        };
        std::mem::replace(&mut *self.queue.lock(), closed).unconfirmed
    }
}
