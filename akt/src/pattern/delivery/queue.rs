//! The durable queue trait and its in-memory implementation.
//!
//! A queue stores accepted messages until they are confirmed, so that a restarted producer can
//! resume. Each write both stores new messages and deletes confirmed ones. A steady flow therefore
//! costs less than one round trip per message, and no write waits for a confirmation.

use std::collections::BTreeMap;
use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::base::panic::Contained;
use crate::base::rng::Rng;
use crate::base::text::Sanitized;
use crate::pattern::delivery::message::Retained;
use crate::pattern::delivery::{QueueError, Rejection};
use crate::wire::EncodeError;

/// The rejected messages of a durable queue, by sequence number.
pub(super) type Kept<M> = BTreeMap<u64, (Rejection, Retained<M>)>;

/// The contents of a durable queue at load time.
#[non_exhaustive]
pub struct Loaded<M> {
    /// The queue's permanent, unique ID. A recreated queue gets a new one.
    pub log: u64,
    /// The new epoch, which exceeds all earlier ones and is at least the requested minimum.
    pub epoch: u64,
    /// The next sequence number: one more than the highest ever stored, initially 1.
    pub next: u64,
    /// Unconfirmed messages in ascending sequence order.
    pub unconfirmed: Vec<(u64, Arc<M>)>,
    /// Messages that could not be deserialized, with the reasons. They are logged and
    /// skipped, and remain in the queue. Empty by default.
    pub unreadable: Vec<(u64, Arc<str>)>,
    /// The messages that [`Batch::rejected`] has set aside. Empty by default.
    pub rejected: Vec<(Rejection, Arc<M>)>,
}

impl<M> Loaded<M> {
    /// Creates a load result with no unreadable or rejected messages.
    #[must_use]
    pub fn new(log: u64, epoch: u64, next: u64, unconfirmed: Vec<(u64, Arc<M>)>) -> Self {
        Self {
            log,
            epoch,
            next,
            unconfirmed,
            unreadable: Vec::new(),
            rejected: Vec::new(),
        }
    }

    /// Takes the messages out.
    pub(super) fn take_messages(&mut self) -> Vec<(u64, Retained<M>)> {
        let messages = std::mem::take(&mut self.unconfirmed).into_iter();
        messages
            .map(|(seq, message)| (seq, Contained::new(message)))
            .collect()
    }

    /// Takes the rejected messages out.
    pub(super) fn take_rejected(&mut self) -> Kept<M> {
        let rejected = std::mem::take(&mut self.rejected).into_iter();
        rejected
            .map(|(rejection, message)| (rejection.seq, (rejection, Contained::new(message))))
            .collect()
    }

    /// Logs each unreadable message.
    pub(super) fn log_unreadable(&self, name: &str) {
        for (seq, reason) in &self.unreadable {
            tracing::error!(
                producer = %name, seq, reason = %Sanitized(&reason),
                "skipping unreadable message; it remains in the durable queue"
            );
        }
    }
}

impl<M> fmt::Debug for Loaded<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Loaded")
            .field("log", &self.log)
            .field("epoch", &self.epoch)
            .field("next", &self.next)
            .field("unconfirmed", &self.unconfirmed.len())
            .field("unreadable", &self.unreadable)
            .field("rejected", &self.rejected.len())
            .finish()
    }
}

/// The changes in one atomic write to a durable queue.
#[non_exhaustive]
pub struct Batch<M> {
    /// New messages in ascending sequence order.
    pub stored: Vec<(u64, Arc<M>)>,
    /// Sequence numbers of the messages to delete, whether they are unconfirmed or set aside.
    pub confirmed: Vec<u64>,
    /// Stored messages to set aside as rejected. Empty by default.
    pub rejected: Vec<Rejection>,
}

impl<M> Batch<M> {
    /// Creates a batch.
    #[must_use]
    pub fn new(stored: Vec<(u64, Arc<M>)>, confirmed: Vec<u64>) -> Self {
        Self {
            stored,
            confirmed,
            rejected: Vec::new(),
        }
    }

    /// Returns `true` if there is nothing to write.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.stored.is_empty() && self.confirmed.is_empty() && self.rejected.is_empty()
    }
}

impl<M> fmt::Debug for Batch<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Batch")
            .field("stored", &self.stored.len())
            .field("confirmed", &self.confirmed)
            .field("rejected", &self.rejected)
            .finish()
    }
}

/// Storage for a producer's unconfirmed messages.
///
/// akt provides [`MemoryQueue`] and, with the `persistence` feature, a file-backed queue.
/// Implementations must follow these rules, which
/// [`check_queue`](crate::pattern::delivery::check_queue) tests:
///
/// - `load` increases the epoch. Writes with an older epoch then fail with [`QueueError::Fenced`]
///   and have no effect.
/// - `write` is atomic, and durable once it returns `Ok`.
/// - Storing a sequence number again has no effect, even after it was confirmed. This makes it safe
///   to retry a write whose outcome is unknown.
/// - Confirmed messages are deleted.
/// - A message in [`Batch::rejected`] stays stored until it is in [`Batch::confirmed`], and is loaded
///   in [`Loaded::rejected`]. A queue that ignores both `rejected` fields loses nothing: it loads the
///   message as unconfirmed, so each new producer sends it again.
///
/// Methods may be slow but must not block the thread. Move blocking work to a separate thread.
pub trait DurableQueue<M>: Send + 'static {
    /// Loads the queue and takes ownership of it with an epoch of at least `at_least`.
    ///
    /// # Errors
    ///
    /// Fails if the queue cannot be read.
    fn load(&mut self, at_least: u64)
    -> impl Future<Output = Result<Loaded<M>, QueueError>> + Send;

    /// Checks whether `message` can be stored. The default accepts every message.
    ///
    /// This runs before a sequence number is assigned. A rejected message is returned to its
    /// sender, and delivery continues.
    ///
    /// # Errors
    ///
    /// Returns the reason the message cannot be stored.
    fn storable(message: &M) -> Result<(), EncodeError> {
        let _ = message;
        Ok(())
    }

    /// Applies `batch` atomically on behalf of the owner of `epoch`.
    ///
    /// # Errors
    ///
    /// Fails if the batch cannot be written. After [`QueueError::Failed`], it may have been written
    /// anyway. An error that persists terminates the delivery.
    fn write(
        &mut self,
        epoch: u64,
        batch: &Batch<M>,
    ) -> impl Future<Output = Result<(), QueueError>> + Send;
}

type Boxed<'a, T> = Pin<Box<dyn Future<Output = Result<T, QueueError>> + Send + 'a>>;

/// Checks whether a message is storable. Takes no queue, because a running write owns it.
pub(super) type Storable<M> = fn(&M) -> Result<(), EncodeError>;

/// A type-erased durable queue.
pub(super) trait AnyQueue<M>: Send {
    fn load(&mut self, at_least: u64) -> Boxed<'_, Loaded<M>>;
    fn storable(&self) -> Storable<M>;
    fn write<'a>(&'a mut self, epoch: u64, batch: &'a Batch<M>) -> Boxed<'a, ()>;
}

impl<M: Send + Sync + 'static, Q: DurableQueue<M>> AnyQueue<M> for Q {
    fn load(&mut self, at_least: u64) -> Boxed<'_, Loaded<M>> {
        Box::pin(DurableQueue::load(self, at_least))
    }

    fn storable(&self) -> Storable<M> {
        Q::storable
    }

    fn write<'a>(&'a mut self, epoch: u64, batch: &'a Batch<M>) -> Boxed<'a, ()> {
        Box::pin(DurableQueue::write(self, epoch, batch))
    }
}

/// An in-memory queue that outlives its producer but not the process. Clones share the queue.
///
/// Its contents survive when the producer stops, is fenced or panics. It holds up to a window of
/// unconfirmed messages, and rejected messages until they are sent again or discarded.
///
/// ```
/// use akt::pattern::delivery::MemoryQueue;
///
/// let queue = MemoryQueue::<u64>::new();
/// assert!(queue.is_empty());
/// ```
pub struct MemoryQueue<M>(Arc<Mutex<Memory<M>>>);

struct Memory<M> {
    log: u64,
    epoch: u64,
    next: u64,
    messages: BTreeMap<u64, Retained<M>>,
    rejected: Kept<M>,
}

impl<M> MemoryQueue<M> {
    /// Creates an empty queue.
    #[must_use]
    pub fn new() -> Self {
        Self(Arc::new(Mutex::new(Memory {
            log: Rng::fresh().next_u64(),
            epoch: 0,
            next: 1,
            messages: BTreeMap::new(),
            rejected: BTreeMap::new(),
        })))
    }

    /// Returns the number of unconfirmed messages.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.lock().messages.len()
    }

    /// Returns `true` if there are no unconfirmed messages.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

impl<M: Send + Sync + 'static> DurableQueue<M> for MemoryQueue<M> {
    async fn load(&mut self, at_least: u64) -> Result<Loaded<M>, QueueError> {
        let mut memory = self.0.lock();
        memory.epoch = memory.epoch.saturating_add(1).max(at_least);
        let messages = memory.messages.iter();
        let unconfirmed = messages
            .map(|(&seq, message)| (seq, Arc::clone(message)))
            .collect();
        let mut loaded = Loaded::new(memory.log, memory.epoch, memory.next, unconfirmed);
        for (rejection, message) in memory.rejected.values() {
            loaded
                .rejected
                .push((rejection.clone(), Arc::clone(message)));
        }
        Ok(loaded)
    }

    async fn write(&mut self, epoch: u64, batch: &Batch<M>) -> Result<(), QueueError> {
        let mut memory = self.0.lock();
        if epoch != memory.epoch {
            return Err(QueueError::Fenced { by: memory.epoch });
        }
        for (seq, message) in &batch.stored {
            if *seq >= memory.next {
                memory.next = seq.saturating_add(1);
                let message = Contained::new(Arc::clone(message));
                memory.messages.insert(*seq, message);
            }
        }
        for rejection in &batch.rejected {
            if let Some(message) = memory.messages.remove(&rejection.seq) {
                memory
                    .rejected
                    .insert(rejection.seq, (rejection.clone(), message));
            }
        }
        let mut gone = Vec::new();
        for seq in &batch.confirmed {
            gone.extend(memory.messages.remove(seq));
            gone.extend(memory.rejected.remove(seq).map(|(_, message)| message));
        }
        // Release the lock first, since a message's destructor may access the queue.
        drop(memory);
        drop(gone);
        Ok(())
    }
}

impl<M> Clone for MemoryQueue<M> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<M> Default for MemoryQueue<M> {
    fn default() -> Self {
        Self::new()
    }
}

impl<M> fmt::Debug for MemoryQueue<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MemoryQueue")
            .field("len", &self.len())
            .finish()
    }
}
