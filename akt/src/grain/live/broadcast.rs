//! Typed broadcasts, and presence.

use std::fmt;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use futures_util::{Stream, StreamExt};

use super::watch::{Decode, decode};
use super::{Notice, Subscription, Target, broadcast_method};
use crate::actor::call::message_context::{is_reading, named_origin};
use crate::actor::call::origin::Origin;
use crate::actor::cell::Base;
use crate::actor::grant::is_revoked;
use crate::actor::{AskFault, Caller, Ctx, SendFault, TypedRef};
use crate::grain::Grain;
use crate::system::ActorSystem;
use crate::wire::{AlignedBuffer, Schema, Wire};

const VALUE_BYTES: usize = 64 << 10;

/// A message that a grain can [broadcast](Ctx::broadcast).
pub trait Broadcast: Schema {
    /// Identifies the type among the broadcasts of a grain, on all nodes. Policies and call hooks see
    /// a subscription as the method `broadcasts/{NAME}`.
    const NAME: &'static str;
}

impl<G: Grain> Ctx<G> {
    /// Sends `value` to those who are [subscribed](Broadcasts::subscribe) to its type at this grain,
    /// at most once. It is not stored. A durable grain sends it when the handler's changes are committed.
    ///
    /// # Errors
    /// Fails if the value cannot be encoded in 64 KiB, if a durable handler has already broadcast
    /// 1,024 values, if a strict grain has lost its lease, or in an `http(get)` handler.
    pub fn broadcast<T: Broadcast>(&self, value: &T) -> Result<(), SendFault> {
        let mut encoded = AlignedBuffer::new();
        Wire::encode_named(value, None, &mut encoded)?;
        send(self.base(), <T as Broadcast>::NAME, encoded.as_slice())
    }

    /// Returns the distinct callers who watch this grain or receive its broadcasts, ordered by user.
    ///
    /// Once a grain has called this, its views are refreshed whenever a subscription opens or closes.
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example<Room: Grain>(ctx: &Ctx<Room>) -> Outcome {
    /// let viewers = ctx.viewers();
    /// let online: Vec<&str> = viewers.iter().filter_map(|caller| caller.user()).collect();
    /// # Ok(()) }
    /// ```
    #[must_use]
    pub fn viewers(&self) -> Vec<Caller> {
        let subscribers = self.base().owner().and_then(|owner| owner.subscribers());
        subscribers.map_or_else(Vec::new, |subscribers| subscribers.callers())
    }
}

fn send(grain: &Base, name: &'static str, value: &[u8]) -> Result<(), SendFault> {
    if value.len() > VALUE_BYTES {
        return Err(SendFault::TooLarge {
            bytes: value.len(),
            limit: VALUE_BYTES,
        });
    }
    if is_reading() {
        return Err(SendFault::InRead);
    }
    if is_revoked() {
        return Err(SendFault::NoQuorum);
    }
    match grain.owner().and_then(|owner| owner.subscribers()) {
        // A copy has no spare capacity, which the limits of the queues would not count.
        Some(subscribers) => subscribers.broadcast(name, Bytes::copy_from_slice(value)),
        None => Ok(()),
    }
}

/// An item of [`Broadcasts`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Received<T> {
    /// The next value.
    Value(T),
    /// Values may have been missed, because a node or a connection failed, or the reader was too slow.
    Gap,
}

/// The values of one type that a grain broadcasts, in order.
///
/// It follows the grain while it is polled, and ends after an error. Drop it to unsubscribe.
///
/// ```
/// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
/// # async fn example<Typing: akt::grain::live::Broadcast>(room: impl TypedRef) -> Outcome {
/// use akt::grain::live::{Broadcasts, Received};
///
/// let mut typing = Broadcasts::<Typing>::subscribe(&room).await?;
/// while let Some(received) = typing.recv().await {
///     match received? {
///         Received::Value(_) => println!("someone is typing"),
///         Received::Gap => println!("some values may have been missed"),
///     }
/// }
/// # Ok(()) }
/// ```
pub struct Broadcasts<T> {
    system: ActorSystem,
    /// `None` once the stream has ended.
    subscription: Option<Subscription>,
    decode: Decode<T>,
}

impl<T: Broadcast> Broadcasts<T> {
    /// Subscribes as the caller of the current [`MessageContext`](crate::actor::MessageContext). It
    /// activates the grain, and retries transient faults until the future is dropped.
    ///
    /// # Errors
    /// Fails if the target is not a grain, or if the policy or the call hook refuses the caller.
    pub fn subscribe<R: TypedRef>(
        grain: &R,
    ) -> impl Future<Output = Result<Self, AskFault>> + Send + use<T, R> {
        let method = broadcast_method(<T as Broadcast>::NAME);
        let target = Target::new(grain.as_actor_ref(), &method, Origin::current());
        async move {
            // `scope` sets the context only while the future is polled, and `enter` only before.
            let target = match named_origin() {
                Some(origin) => target?.with_origin(origin),
                None => target?,
            };
            Ok(Self {
                system: target.system.clone(),
                subscription: Some(Subscription::open(target).await?),
                decode: decode::<T>,
            })
        }
    }

    /// Waits for the next item. This is cancel safe.
    pub async fn recv(&mut self) -> Option<Result<Received<T>, AskFault>> {
        self.next().await
    }
}

impl<T> Stream for Broadcasts<T> {
    type Item = Result<Received<T>, AskFault>;

    fn poll_next(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = self.get_mut();
        while let Some(subscription) = &mut this.subscription {
            let item = match ready!(subscription.poll_next_unpin(cx)) {
                Some(Ok(Notice::Changed)) => continue,
                Some(Ok(Notice::Gap)) => Ok(Received::Gap),
                Some(Ok(Notice::Broadcast(payload))) => {
                    (this.decode)(&this.system, &payload.bytes).map(Received::Value)
                }
                Some(Err(fault)) => Err(fault),
                None => break,
            };
            if item.is_err() {
                this.subscription = None;
            }
            return Poll::Ready(Some(item));
        }
        Poll::Ready(None)
    }
}

impl<T> fmt::Debug for Broadcasts<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Broadcasts").finish_non_exhaustive()
    }
}
