//! Group commit for durable queues.
//!
//! Messages accumulate while the previous write runs. No caller waits for confirmations to be
//! stored, so they are delayed briefly to share a write with new messages.

use std::future::Future;
use std::mem;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use crate::base::limits::{
    DELIVERY_CONFIRM_BATCH, DELIVERY_CONFIRM_DELAY, DELIVERY_QUEUE_ATTEMPTS, DELIVERY_QUEUE_BACKOFF,
};
use crate::base::panic::Contained;
use crate::base::time::{self, Instant};
use crate::pattern::delivery::queue::{AnyQueue, Storable};
use crate::pattern::delivery::timer::Timer;
use crate::pattern::delivery::{Batch, Loaded, QueueError, Rejection};
use crate::wire::EncodeError;

/// A durable queue and its pending writes.
pub(super) struct Ledger<M> {
    /// None while a write runs.
    queue: Option<Queue<M>>,
    storable: Storable<M>,
    epoch: u64,
    stored: Vec<(u64, Arc<M>)>,
    confirmed: Vec<u64>,
    rejected: Vec<Rejection>,
    /// When the confirmations are written even if nothing is stored.
    due: Option<Instant>,
    timer: Timer,
    running: Option<Running<M>>,
}

/// The queue is user code. After a panic, it may panic again when dropped.
type Queue<M> = Contained<Box<dyn AnyQueue<M>>>;
/// The result of a write, which returns ownership of the queue and the batch.
type Written<M> = (Queue<M>, Batch<M>, Result<(), QueueError>);
type Running<M> = Contained<Pin<Box<dyn Future<Output = Written<M>> + Send>>>;

impl<M: Send + Sync + 'static> Ledger<M> {
    /// Loads the queue, retrying transient errors.
    pub(super) async fn load(
        queue: Option<Box<dyn AnyQueue<M>>>,
        at_least: u64,
    ) -> Result<(Option<Self>, Loaded<M>), QueueError> {
        // A sender without a durable queue needs no ledger, and starts a log of its own.
        let Some(queue) = queue else {
            return Ok((None, Loaded::new(at_least, at_least, 1, Vec::new())));
        };
        let mut queue = Contained::new(queue);
        let mut waits = DELIVERY_QUEUE_BACKOFF.delays();
        let loaded = loop {
            match queue.load(at_least).await {
                Ok(loaded) => break loaded,
                Err(error) => {
                    if !error.is_transient() || waits.attempts() + 1 >= DELIVERY_QUEUE_ATTEMPTS {
                        return Err(error);
                    }
                }
            }
            time::sleep(waits.advance()).await;
        };
        let ledger = Self {
            storable: queue.storable(),
            queue: Some(queue),
            epoch: loaded.epoch,
            stored: Vec::new(),
            confirmed: Vec::new(),
            rejected: Vec::new(),
            due: None,
            timer: Timer::default(),
            running: None,
        };
        Ok((Some(ledger), loaded))
    }

    /// Whether the queue can store a message.
    pub(super) fn check(&self, message: &M) -> Result<(), EncodeError> {
        (self.storable)(message)
    }

    pub(super) fn store(&mut self, seq: u64, message: Arc<M>) {
        self.stored.push((seq, message));
    }

    pub(super) fn confirm(&mut self, seq: u64) {
        self.confirmed.push(seq);
        if self.due.is_none() {
            self.due = Some(time::now() + DELIVERY_CONFIRM_DELAY);
        }
    }

    pub(super) fn reject(&mut self, rejection: Rejection) {
        self.rejected.push(rejection);
    }

    /// Makes pending confirmations due immediately.
    pub(super) fn hurry(&mut self) {
        if self.due.is_some() {
            self.due = Some(time::now());
        }
    }

    /// Polls until a write is due.
    fn poll_due(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        if !self.stored.is_empty()
            || !self.rejected.is_empty()
            || self.confirmed.len() >= DELIVERY_CONFIRM_BATCH
        {
            return Poll::Ready(());
        }
        while let Some(due) = self.due.filter(|due| time::now() < *due) {
            // The timer may fire early.
            if self.timer.poll(cx, Some(due)).is_pending() {
                return Poll::Pending;
            }
        }
        if self.due.is_some() {
            Poll::Ready(())
        } else {
            Poll::Pending
        }
    }

    /// Whether everything is written.
    pub(super) fn is_idle(&self) -> bool {
        self.running.is_none()
            && self.stored.is_empty()
            && self.confirmed.is_empty()
            && self.rejected.is_empty()
    }

    /// Polls for the next completed write. Returns `Pending` while idle.
    pub(super) fn poll_written(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<(Batch<M>, Result<(), QueueError>)> {
        if self.running.is_none() {
            ready!(self.poll_due(cx));
            let mut batch = Batch::new(mem::take(&mut self.stored), mem::take(&mut self.confirmed));
            batch.rejected = mem::take(&mut self.rejected);
            self.due = None;
            let Some(queue) = self.queue.take() else {
                return Poll::Pending;
            };
            let running = Box::pin(write(queue, self.epoch, batch));
            self.running = Some(Contained::new(running));
        }
        let Some(running) = &mut self.running else {
            return Poll::Pending;
        };
        let (queue, batch, result) = ready!(running.as_mut().poll(cx));
        self.queue = Some(queue);
        self.running = None;
        Poll::Ready((batch, result))
    }
}

async fn write<M: Send + Sync + 'static>(
    mut queue: Queue<M>,
    epoch: u64,
    batch: Batch<M>,
) -> Written<M> {
    let mut waits = DELIVERY_QUEUE_BACKOFF.delays();
    loop {
        let result = queue.write(epoch, &batch).await;
        let again = result.as_ref().is_err_and(QueueError::is_transient)
            && waits.attempts() + 1 < DELIVERY_QUEUE_ATTEMPTS;
        if !again {
            return (queue, batch, result);
        }
        time::sleep(waits.advance()).await;
    }
}
