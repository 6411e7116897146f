//! Subscription options and the receiving side of the event stream.

use std::any::type_name;
use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use futures_core::Stream;
use parking_lot::Mutex;
use smallvec::SmallVec;

use crate::base::limits::EVENTS_KEPT_MAX;
use crate::base::panic::contain;
use crate::dispatch::woke_foreign;
use crate::system::events::buffer::{Kept, Overflow, SubscriptionError};
use crate::system::events::channel::{Channel, Filter};

/// Subscription options: capacity, overflow policy and filter.
///
/// Create them with [`Subscribe::lagging`] or [`Subscribe::lossless`] and pass them to
/// [`EventStream::subscribe`](crate::system::EventStream::subscribe).
#[must_use = "pass it to `EventStream::subscribe`"]
pub struct Subscribe<E> {
    pub(super) capacity: usize,
    pub(super) overflow: Overflow,
    pub(super) filter: Option<Filter<E>>,
}

impl<E> Subscribe<E> {
    /// Buffers the newest `capacity` events, dropping the oldest on overflow.
    ///
    /// Dropped events are counted in [`Subscription::missed`]. The gap is always just before the
    /// next event received.
    ///
    /// `capacity` is clamped to between 1 and 1,048,576. Memory is allocated on demand.
    pub fn lagging(capacity: usize) -> Self {
        Self::new(capacity, Overflow::DropOldest)
    }

    /// Buffers up to `capacity` events and ends the subscription on overflow, so that no event is
    /// lost silently.
    ///
    /// The subscriber receives the buffered events, then [`SubscriptionError::Overflowed`].
    ///
    /// `capacity` is clamped to between 1 and 1,048,576. Memory is allocated on demand.
    pub fn lossless(capacity: usize) -> Self {
        Self::new(capacity, Overflow::End)
    }

    fn new(capacity: usize, overflow: Overflow) -> Self {
        Self {
            capacity: capacity.clamp(1, EVENTS_KEPT_MAX),
            overflow,
            filter: None,
        }
    }

    /// Receives only events for which `wanted` returns `true`. With multiple filters, an event must
    /// pass all of them.
    ///
    /// The filter runs on the publisher's thread with no lock held, and should be fast. If it
    /// panics, the event is lost: a lagging subscription counts it as missed, and a lossless one
    /// ends.
    pub fn filter(mut self, wanted: impl Fn(&E) -> bool + Send + Sync + 'static) -> Self
    where
        E: 'static,
    {
        self.filter = Some(match self.filter.take() {
            None => Box::new(wanted),
            Some(earlier) => Box::new(move |event| earlier(event) && wanted(event)),
        });
        self
    }
}

impl<E> fmt::Debug for Subscribe<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Subscribe")
            .field("capacity", &self.capacity)
            .field("lossless", &(self.overflow == Overflow::End))
            .field("filtered", &self.filter.is_some())
            .finish()
    }
}

type Wakers = SmallVec<(u64, Waker), 1>;

/// The buffer of one subscription and the tasks waiting on it.
pub(super) struct Inbox<E>(Mutex<State<E>>);

struct State<E> {
    kept: Kept<E>,
    wakers: Wakers,
    /// The counter for waiter keys. Key 0 is reserved for the `Stream` implementation.
    next: u64,
}

impl<E> Inbox<E> {
    pub(super) fn new(capacity: usize, overflow: Overflow) -> Self {
        Self(Mutex::new(State {
            kept: Kept::new(capacity, overflow),
            wakers: Wakers::new(),
            next: 1,
        }))
    }

    /// Updates the buffer and wakes the waiters. Returns `false` if the subscription has ended.
    ///
    /// Dropping the result of `change` and waking both run user code, so they happen after
    /// unlocking.
    pub(super) fn change<R>(&self, change: impl FnOnce(&mut Kept<E>) -> R) -> bool {
        let (rest, wakers, ended) = {
            let mut state = self.0.lock();
            let rest = change(&mut state.kept);
            let ended = state.kept.has_ended();
            (rest, std::mem::take(&mut state.wakers), ended)
        };
        contain(|| drop(rest));
        if !wakers.is_empty() {
            woke_foreign();
        }
        for (_, waker) in wakers {
            contain(|| waker.wake());
        }
        !ended
    }

    fn take(&self) -> Result<Option<Arc<E>>, SubscriptionError> {
        self.0.lock().kept.take()
    }

    /// Pops the oldest event, or registers the waker under `key`, allocating a key if needed.
    fn poll_take(
        &self,
        key: &mut Option<u64>,
        cx: &Context<'_>,
    ) -> Poll<Result<Arc<E>, SubscriptionError>> {
        let waker = cx.waker().clone();
        let mut state = self.0.lock();
        match state.kept.take() {
            Ok(Some(event)) => return Poll::Ready(Ok(event)),
            Err(end) => return Poll::Ready(Err(end)),
            Ok(None) => {}
        }
        let key = *key.get_or_insert_with(|| {
            state.next = state.next.wrapping_add(1);
            state.next
        });
        let earlier = match state.wakers.iter_mut().find(|(known, _)| *known == key) {
            Some((_, known)) => Some(std::mem::replace(known, waker)),
            None => {
                state.wakers.push((key, waker));
                None
            }
        };
        drop(state);
        drop(earlier);
        Poll::Pending
    }

    /// Removes the waker registered under `key`.
    fn forget(&self, key: u64) {
        let mut state = self.0.lock();
        let at = state.wakers.iter().position(|(known, _)| *known == key);
        let waker = at.map(|at| state.wakers.swap_remove(at));
        drop(state);
        drop(waker);
    }
}

/// Waits for one event.
struct Recv<'a, E> {
    inbox: &'a Inbox<E>,
    key: Option<u64>,
}

impl<E> Future for Recv<'_, E> {
    type Output = Result<Arc<E>, SubscriptionError>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let inbox = self.inbox;
        inbox.poll_take(&mut self.key, cx)
    }
}

impl<E> Drop for Recv<'_, E> {
    fn drop(&mut self) {
        if let Some(key) = self.key {
            self.inbox.forget(key);
        }
    }
}

/// Receives events of one type. Created by
/// [`EventStream::subscribe`](crate::system::EventStream::subscribe).
///
/// Events from one publisher arrive in order. Drop the subscription to unsubscribe. After system
/// shutdown, it yields the buffered events and then ends.
///
/// Read it with [`recv`](Self::recv) or as a [`Stream`]. The stream yields one `Err` if the
/// subscription ended because an event was lost.
pub struct Subscription<E: Send + Sync + 'static> {
    pub(super) inbox: Arc<Inbox<E>>,
    pub(super) channel: Arc<Channel<E>>,
    pub(super) id: u64,
    /// Whether the `Stream` implementation has yielded the final error.
    pub(super) told: bool,
}

impl<E: Clone + Send + Sync + 'static> Subscription<E> {
    /// Waits for the next event. If several tasks wait concurrently, each event goes to one of
    /// them.
    ///
    /// # Errors
    /// Fails once the subscription has ended and its buffer is empty.
    ///
    /// # Cancellation
    /// This method is cancel safe.
    pub async fn recv(&self) -> Result<E, SubscriptionError> {
        let recv = Recv {
            inbox: &self.inbox,
            key: None,
        };
        recv.await.map(Arc::unwrap_or_clone)
    }

    /// Returns the next event, if any, without waiting.
    ///
    /// # Errors
    /// Fails once the subscription has ended and its buffer is empty.
    pub fn try_recv(&self) -> Result<Option<E>, SubscriptionError> {
        Ok(self.inbox.take()?.map(Arc::unwrap_or_clone))
    }
}

impl<E: Send + Sync + 'static> Subscription<E> {
    /// Returns the number of events dropped because the buffer was full or the filter panicked.
    /// Always 0 for a lossless subscription, which ends instead.
    #[must_use]
    pub fn missed(&self) -> u64 {
        self.inbox.0.lock().kept.missed()
    }

    /// Returns the number of buffered events.
    #[must_use]
    pub fn waiting(&self) -> usize {
        self.inbox.0.lock().kept.len()
    }
}

impl<E: Clone + Send + Sync + 'static> Stream for Subscription<E> {
    type Item = Result<E, SubscriptionError>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        match self.inbox.poll_take(&mut Some(0), cx) {
            Poll::Pending => Poll::Pending,
            Poll::Ready(Ok(event)) => Poll::Ready(Some(Ok(Arc::unwrap_or_clone(event)))),
            Poll::Ready(Err(SubscriptionError::Closed)) => Poll::Ready(None),
            Poll::Ready(Err(_)) if self.told => Poll::Ready(None),
            Poll::Ready(Err(loss)) => {
                self.told = true;
                Poll::Ready(Some(Err(loss)))
            }
        }
    }
}

impl<E: Send + Sync + 'static> Drop for Subscription<E> {
    fn drop(&mut self) {
        self.channel.remove(self.id);
    }
}

impl<E: Send + Sync + 'static> fmt::Debug for Subscription<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Subscription")
            .field("event", &type_name::<E>())
            .field("waiting", &self.waiting())
            .field("missed", &self.missed())
            .finish()
    }
}
