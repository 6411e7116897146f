//! The [`Delivery`] envelope and related types.

use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

use crate::actor::{Accepts, ActorRef};
use crate::base::panic::Contained;
use crate::pattern::delivery::producer::ProducerBuilder;

/// A reliably delivered message, as received by a handler. Dereferences to the message.
///
/// The handler confirms the message by returning `()` or `Ok(())`. After an `Err` or a panic, the
/// message is redelivered until its attempts are exhausted.
///
/// ```
/// # #[cfg(feature = "macros")] {
/// use akt::pattern::delivery::Delivery;
/// use akt::prelude::*;
///
/// pub struct Order { pub amount: u64 }
///
/// #[actor]
/// struct Desk { sold: u64 }
///
/// #[handlers]
/// impl Desk {
///     #[handler(message)]
///     async fn on_order(&mut self, order: Delivery<Order>) -> Result<(), String> {
///         self.sold += order.amount;
///         Ok(())
///     }
/// }
///
/// # tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
/// let system = ActorSystem::new("shop")?;
/// let desk = system.spawn(Desk { sold: 0 }).await?;
/// let orders = Delivery::to(&desk).named("orders").start(&system).await?;
/// orders.send(Order { amount: 3 }).await?.confirmed().await?;
/// assert_eq!(orders.unconfirmed(), 0);
/// # system.shutdown().await;
/// # Ok::<_, Box<dyn std::error::Error>>(()) }).unwrap(); }
/// ```
pub struct Delivery<M> {
    message: Retained<M>,
    id: DeliveryId,
    attempt: u32,
}

/// A retained message. Dropping the last reference runs user code, which may panic.
pub(super) type Retained<M> = Contained<Arc<M>>;

/// A unique message ID that is stable across redeliveries.
///
/// For exactly-once processing across crashes, store the ID in the same transaction as the
/// message's effects and skip IDs already stored.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct DeliveryId {
    /// The producer's name.
    pub producer: Arc<str>,
    /// The scope of the sequence number: a durable queue, or one instance of a non-durable
    /// producer.
    pub log: u64,
    /// The sequence number, starting at 1 in each log.
    pub seq: u64,
}

impl<M: Send + Sync + 'static> Delivery<M> {
    /// Returns a builder for a producer that delivers to `consumer`.
    ///
    /// The consumer needs a `#[handler(message)]` that takes a `Delivery<M>` and returns `()` or
    /// `Result<(), E>` where `E: Display`.
    pub fn to<P>(consumer: &ActorRef<P>) -> ProducerBuilder<M, P>
    where
        P: Accepts<Self, Ok = ()> + Send,
        P::Err: fmt::Display,
    {
        ProducerBuilder::new(consumer.clone())
    }
}

impl<M> Delivery<M> {
    pub(super) fn new(message: Retained<M>, id: DeliveryId, attempt: u32) -> Self {
        Self {
            message,
            id,
            attempt,
        }
    }

    /// Returns the message's ID.
    #[must_use]
    pub fn id(&self) -> &DeliveryId {
        &self.id
    }

    /// Returns the attempt number, starting at 1. It resets when the consumer's node or the pool
    /// restarts. It includes attempts that [did not count](super#attempts), so it can exceed the limit.
    #[must_use]
    pub fn attempt(&self) -> u32 {
        self.attempt
    }

    /// Returns the message, which is shared with the producer for redelivery.
    #[must_use]
    pub fn message(&self) -> &Arc<M> {
        &self.message
    }

    /// Returns the message by value, cloning it if it is still retained for redelivery.
    #[must_use]
    pub fn into_message(self) -> M
    where
        M: Clone,
    {
        Arc::unwrap_or_clone(self.message.into_inner())
    }
}

impl<M> Deref for Delivery<M> {
    type Target = M;

    fn deref(&self) -> &M {
        &self.message
    }
}

impl<M: fmt::Debug> fmt::Debug for Delivery<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Delivery")
            .field("id", &self.id)
            .field("attempt", &self.attempt)
            .field("message", &self.message)
            .finish()
    }
}

/// A message that exhausted its attempts, as passed to the `on_rejected` hook or listed by
/// [`Producer::rejected`](super::Producer::rejected).
pub struct Rejected<M> {
    /// The message.
    pub message: Arc<M>,
    /// The message's ID.
    pub id: DeliveryId,
    /// The number of attempts made, or 0 if the message never reached a handler.
    pub attempts: u32,
    /// The error from the last attempt.
    pub reason: Arc<str>,
}

impl<M> fmt::Debug for Rejected<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Rejected")
            .field("id", &self.id)
            .field("attempts", &self.attempts)
            .field("reason", &self.reason)
            .finish_non_exhaustive()
    }
}
