//! The builder and handle of a point-to-point producer.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;

use crate::actor::{Accepts, ActorRef};
use crate::base::backoff::Backoff;
use crate::base::limits::{
    DELIVERY_BUFFER_BYTES, DELIVERY_CHUNK_BYTES_MAX, DELIVERY_CHUNK_BYTES_MIN,
    DELIVERY_MESSAGE_BYTES, WIRE_MESSAGE_BYTES,
};
use crate::base::panic::Contained;
use crate::pattern::delivery::endpoint::connect;
use crate::pattern::delivery::front::{Cut, Front, FrontParts, Parts};
use crate::pattern::delivery::group_commit::Ledger;
use crate::pattern::delivery::handle::{Sender, pair};
use crate::pattern::delivery::hub::Hub;
use crate::pattern::delivery::message::Retained;
use crate::pattern::delivery::options::{Options, unnamed};
use crate::pattern::delivery::producer_task::{ProducerTask, resume};
use crate::pattern::delivery::proto::{Intake, Join, Producer as Proto, Session, SessionId, cut};
use crate::pattern::delivery::{
    Delivery, DeliveryFault, DeliveryId, DeliveryStartError, DurableQueue, Receipt, Rejected,
    SendError,
};
use crate::system::ActorSystem;
use crate::wire::{AlignedBuffer, Wire};

/// A builder for a reliable producer with one consumer, returned by [`Delivery::to`].
#[must_use = "nothing is delivered until this is started with `.start(&system)`"]
pub struct ProducerBuilder<M, P> {
    consumer: ActorRef<P>,
    options: Options<M>,
    in_flight: usize,
    max_message_size: usize,
    chunks: Option<Chunks<M>>,
}

/// The chunk size and the functions that split and reassemble messages.
struct Chunks<M> {
    size: usize,
    cut: fn(&M, usize, usize) -> Parts,
    join: Join<Retained<M>>,
}

impl<M, P> ProducerBuilder<M, P>
where
    M: Send + Sync + 'static,
    P: Accepts<Delivery<M>, Ok = ()> + Send,
    P::Err: fmt::Display,
{
    pub(super) fn new(consumer: ActorRef<P>) -> Self {
        Self {
            consumer,
            options: Options::new(),
            in_flight: 1,
            max_message_size: DELIVERY_MESSAGE_BYTES,
            chunks: None,
        }
    }

    /// Sets the name that identifies the producer to its consumer. A new instance fences the
    /// previous one with the same name.
    ///
    /// The name must be 1 to 256 bytes without control characters. The default is unique to the
    /// durable queue or, without a queue, to this instance.
    pub fn named(mut self, name: impl Into<String>) -> Self {
        self.options.name = Some(name.into());
        self
    }

    /// Sets the maximum number of unconfirmed messages buffered on each side, from 1 to 10,000.
    /// Defaults to 64.
    pub fn window(mut self, messages: usize) -> Self {
        self.options.set_window(messages);
        self
    }

    /// Sets how many messages may be in the consumer's mailbox at once, up to the window size.
    ///
    /// The default of 1 preserves order across failures. Higher values keep the consumer busy, but
    /// a failed message is retried *after* those already in the mailbox.
    pub fn in_flight(mut self, messages: usize) -> Self {
        self.in_flight = messages.max(1);
        self
    }

    /// Sets how often a message may fail through [its own fault](super#attempts) (at least 1).
    /// Later messages wait during retries. Defaults to 5.
    pub fn attempts(mut self, attempts: u32) -> Self {
        self.options.attempts = attempts.max(1);
        self
    }

    /// Sets the backoff between attempts. Defaults to a delay that doubles from 100 ms to 10 s.
    pub fn retry(mut self, backoff: Backoff) -> Self {
        self.options.retry = backoff;
        self
    }

    /// Sets the backoff for retransmitting unacknowledged messages. Defaults to a delay that
    /// doubles from 500 ms to 10 s.
    pub fn resend(mut self, backoff: Backoff) -> Self {
        self.options.resend = backoff;
        self
    }

    /// Stores messages in `queue` until they are confirmed. The next producer that uses the queue
    /// starts with the unconfirmed ones.
    pub fn durable(mut self, queue: impl DurableQueue<M>) -> Self {
        self.options.queue = Some(Box::new(queue));
        self
    }

    /// Sets a hook that takes the messages that exhaust their attempts. Without one, they are logged,
    /// and the durable queue, if any, keeps them.
    ///
    /// The hook runs at least once per message, and must not block. Unless it panics, the message is
    /// then deleted from the durable queue.
    pub fn on_rejected(mut self, hook: impl FnMut(Rejected<M>) + Send + 'static) -> Self {
        self.options.hook = Some(Contained::new(Box::new(hook)));
        self
    }

    /// Serializes messages and splits large ones into chunks of at most `bytes`, so that they do
    /// not delay other traffic.
    ///
    /// `bytes` is clamped to between 1 KiB and 1 MiB. [`max_message_size`](Self::max_message_size)
    /// limits the total size.
    pub fn chunked(mut self, bytes: usize) -> Self
    where
        M: Wire,
    {
        self.chunks = Some(Chunks {
            size: bytes.clamp(DELIVERY_CHUNK_BYTES_MIN, DELIVERY_CHUNK_BYTES_MAX),
            cut: |message, size, limit| {
                let mut buffer = AlignedBuffer::with_limit(limit);
                message.encode(&mut buffer)?;
                let parts = cut(&buffer.into_bytes(), size);
                // A message that fits into one chunk, or has no bytes at all, needs no joining.
                Ok((parts.len() > 1).then_some(parts))
            },
            join: |parts| {
                let mut buffer = AlignedBuffer::with_limit(parts.iter().map(Bytes::len).sum());
                for part in parts {
                    buffer.extend_from_slice(part);
                }
                match M::decode(buffer.as_slice()) {
                    Ok(message) => Ok(Contained::new(Arc::new(message))),
                    Err(error) => Err(error.to_string()),
                }
            },
        });
        self
    }

    /// Sets the maximum size of a [chunked](Self::chunked) message, from 1 KiB to 64 MiB. Defaults
    /// to 16 MiB.
    ///
    /// Larger messages are returned to the sender. During reassembly, the consumer holds two copies
    /// in memory.
    pub fn max_message_size(mut self, bytes: usize) -> Self {
        self.max_message_size = bytes.clamp(DELIVERY_CHUNK_BYTES_MIN, WIRE_MESSAGE_BYTES);
        self
    }

    /// Starts the producer, loading the durable queue, if any, and fencing the previous instance.
    ///
    /// # Errors
    ///
    /// Fails if the name is invalid, the queue cannot be loaded or the system has shut down. A
    /// stopped consumer is reported with the first message instead.
    ///
    /// # Cancellation
    ///
    /// If the future is dropped, the queue may already be loaded, which fences the previous
    /// instance.
    pub async fn start(self, system: &ActorSystem) -> Result<Producer<M>, DeliveryStartError> {
        let given = self.options.valid_name()?;
        let hub = Hub::of(system);
        if hub.has_ended() {
            return Err(DeliveryStartError::SystemStopped);
        }
        let number = hub.next_number();
        let (ledger, mut loaded) = Ledger::load(self.options.queue, number).await?;
        // An unnamed producer is identified by its queue.
        let name = given.unwrap_or_else(|| unnamed(loaded.log));
        loaded.log_unreadable(&name);
        let limit = self.max_message_size;
        let (cut, join, parts): (Option<Cut<M>>, _, _) = match self.chunks {
            None => (None, None, 0),
            Some(Chunks { size, cut, join }) => (
                Some(Box::new(move |message| cut(message, size, limit))),
                Some(join),
                u32::try_from(limit.div_ceil(size)).unwrap_or(u32::MAX),
            ),
        };
        let window = self.options.window;
        let intake = Intake {
            window: window as u64,
            in_flight: self.in_flight.min(window),
            attempts: self.options.attempts,
            retry: self.options.retry,
            keeps_rejected: ledger.is_some() && self.options.hook.is_none(),
            message_bytes: limit,
            buffer_bytes: DELIVERY_BUFFER_BYTES,
            parts,
            join,
        };
        let id = SessionId {
            session: loaded.epoch,
            log: loaded.log,
        };
        let unconfirmed = loaded.take_messages();
        let open: Vec<u64> = unconfirmed.iter().map(|(seq, _)| *seq).collect();
        let connected = connect(&hub, &self.consumer, &name, id, intake).await;
        let (link, answers) = connected.ok_or(DeliveryStartError::SystemStopped)?;
        let session = Session {
            session: loaded.epoch,
            log: loaded.log,
            next: open.first().copied().unwrap_or(loaded.next),
        };
        let mut proto = Proto::new(session, self.options.resend);
        resume(&mut proto, unconfirmed, loaded.next, cut.as_ref());
        let (sender, ends) = pair(&name, loaded.epoch);
        let front = Front::new(
            &hub,
            FrontParts {
                incoming: ends.incoming,
                control: ends.control,
                ledger,
                window,
                log: loaded.log,
                next: loaded.next,
                open,
                kept: loaded.take_rejected(),
                cut,
                hook: self.options.hook,
                shared: ends.shared,
                ended: ends.ended,
            },
        );
        let task = ProducerTask::new(Arc::clone(&hub), front, proto, link, answers);
        hub.spawn(task.run());
        Ok(Producer { sender })
    }
}

impl<M, P> fmt::Debug for ProducerBuilder<M, P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ProducerBuilder")
            .field("options", &self.options)
            .field("in_flight", &self.in_flight)
            .field("chunked", &self.chunks.is_some())
            .finish_non_exhaustive()
    }
}

/// The sending handle of a reliable delivery. Clones are cheap and share the producer.
///
/// After the last clone is dropped, the producer delivers its accepted messages and terminates.
pub struct Producer<M> {
    sender: Sender<M>,
}

impl<M: Send + Sync + 'static> Producer<M> {
    /// Sends a message, waiting for window capacity and for the durable queue, if any, to store it.
    ///
    /// # Errors
    ///
    /// Fails if the producer has terminated or the message cannot be stored or chunked. The error
    /// contains the message if it was definitely not accepted.
    ///
    /// # Ordering
    ///
    /// Sequential sends from one task are handled in order. Waiting senders get capacity in FIFO
    /// order.
    ///
    /// # Cancellation
    ///
    /// Nothing is sent if the future is dropped while waiting for capacity. After that, the message
    /// may be sent.
    pub async fn send(&self, message: M) -> Result<Receipt, SendError<M>> {
        self.sender.send(message).await
    }

    /// Sends a message and waits until a handler confirms it.
    ///
    /// # Errors
    ///
    /// Returns the error of [`send`](Self::send) or [`Receipt::confirmed`].
    ///
    /// # Cancellation
    ///
    /// Same as `send`. An accepted message is delivered even if the future is dropped.
    pub async fn send_confirmed(&self, message: M) -> Result<(), SendError<M>> {
        let receipt = self.sender.send(message).await?;
        let confirmed = receipt.confirmed().await;
        confirmed.map_err(|fault| SendError::new(fault, None))
    }

    /// Returns the number of unconfirmed messages, including those being stored.
    #[must_use]
    pub fn unconfirmed(&self) -> usize {
        self.sender.unconfirmed()
    }

    /// Waits until all previously accepted messages are confirmed or rejected.
    ///
    /// # Errors
    ///
    /// Returns [`DeliveryFault::Incomplete`] if messages have been rejected since this handle's previous
    /// flush, unless the `on_rejected` hook took them. Also fails if the producer terminates first.
    ///
    /// # Cancellation
    ///
    /// Dropping the future does not affect delivery.
    pub async fn flush(&self) -> Result<(), DeliveryFault> {
        self.sender.flush().await
    }

    /// Returns the rejected messages that the durable queue keeps, in the order they were accepted.
    /// They are also held in memory until they are sent again or discarded.
    ///
    /// # Errors
    ///
    /// Fails if the producer has terminated.
    pub async fn rejected(&self) -> Result<Vec<Rejected<M>>, DeliveryFault> {
        self.sender.rejected().await
    }

    /// Sends a [rejected](Self::rejected) message again, with a new ID and all its attempts. One
    /// write to the durable queue replaces the rejected message, even if the window is full.
    ///
    /// ```
    /// # use akt::pattern::delivery::*;
    /// # async fn example(producer: Producer<u64>) -> Result<(), DeliveryFault> {
    /// for rejected in producer.rejected().await? {
    ///     producer.resend_rejected(&rejected.id).await?;
    /// }
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    ///
    /// Returns [`DeliveryFault::NoSuchMessage`] or the reason the producer terminated.
    ///
    /// # Cancellation
    ///
    /// If the future is dropped, the message is either sent or still listed.
    pub async fn resend_rejected(&self, id: &DeliveryId) -> Result<Receipt, DeliveryFault> {
        self.sender.resend_rejected(id).await
    }

    /// Deletes a [rejected](Self::rejected) message. This does not wait for the write, so the message
    /// may be listed again after a crash.
    ///
    /// # Errors
    ///
    /// Returns [`DeliveryFault::NoSuchMessage`] or the reason the producer terminated.
    ///
    /// # Cancellation
    ///
    /// The message may be deleted even if the future is dropped.
    pub async fn discard_rejected(&self, id: &DeliveryId) -> Result<(), DeliveryFault> {
        self.sender.discard_rejected(id).await
    }

    /// Stops the producer for all clones and returns the number of unconfirmed messages.
    ///
    /// Those messages remain in the durable queue. Without one they are lost, so call
    /// [`flush`](Self::flush) first.
    ///
    /// # Cancellation
    ///
    /// Once the future has been polled, the producer stops even if it is dropped.
    pub async fn stop(&self) -> usize {
        self.sender.stop().await
    }

    /// Waits for the producer to terminate and returns the reason: consumer termination, a stop,
    /// fencing, a queue failure or system shutdown.
    ///
    /// # Cancellation
    ///
    /// Dropping the future does not affect delivery.
    pub async fn ended(&self) -> DeliveryFault {
        self.sender.ended().await
    }

    /// Returns the producer's name.
    #[must_use]
    pub fn name(&self) -> &str {
        self.sender.name()
    }

    /// Returns this instance's epoch. Later instances with the same name have higher epochs.
    #[must_use]
    pub fn epoch(&self) -> u64 {
        self.sender.epoch()
    }
}

impl<M> Clone for Producer<M> {
    fn clone(&self) -> Self {
        let sender = self.sender.clone();
        Self { sender }
    }
}

impl<M> fmt::Debug for Producer<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Producer")
            .field("sender", &self.sender)
            .finish()
    }
}
