//! Handles for publishing and subscribing to events.

use std::any::{Any, TypeId, type_name};
use std::fmt;
use std::sync::Arc;

use dashmap::DashMap;

use crate::actor::Recipient;
use crate::actor::call::request_attempt::RequestLink;
use crate::base::sync::wide::{AtomicBool, AtomicUsize, Ordering};
use crate::dispatch::task;
use crate::system::events::channel::{ActorSubscription, Channel};
use crate::system::events::subscription::{Subscribe, Subscription};

/// A system's publish-subscribe bus, keyed by event type. Returned by `ActorSystem::events`. Cheap
/// to clone.
///
/// Any `Clone + Send + Sync + 'static` type can be an event. The system itself publishes
/// [`Lifecycle`](crate::actor::Lifecycle) and [`DeadLetter`](crate::actor::DeadLetter).
///
/// Publishing never waits. Each subscription has its own capacity and overflow policy; see
/// [`Subscribe`]. It receives the events published after [`subscribe`](Self::subscribe) returns, in
/// order per publisher. Events published after shutdown are discarded.
///
/// ```
/// use akt::prelude::*;
/// use akt::system::Subscribe;
///
/// #[derive(Debug, Clone, PartialEq)]
/// struct Reloaded {
///     entries: usize,
/// }
///
/// # fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
/// let system = ActorSystem::new("shop")?;
/// let events = system.events();
/// let large = events.subscribe(Subscribe::lagging(16).filter(|event: &Reloaded| event.entries > 10));
/// events.publish(Reloaded { entries: 3 });
/// events.publish(Reloaded { entries: 30 });
/// assert_eq!(large.recv().await?, Reloaded { entries: 30 });
/// assert_eq!(large.missed(), 0);
/// system.shutdown().await;
/// # Ok(()) }) }
/// ```
#[derive(Clone)]
pub struct EventStream {
    shared: Arc<Shared>,
    request: RequestLink,
}

/// A type-erased channel.
trait AnyChannel: Any + Send + Sync {
    fn close(&self);
    fn into_any(self: Arc<Self>) -> Arc<dyn Any + Send + Sync>;
}

impl<E: Send + Sync + 'static> AnyChannel for Channel<E> {
    fn close(&self) {
        Self::close(self);
    }

    fn into_any(self: Arc<Self>) -> Arc<dyn Any + Send + Sync> {
        self
    }
}

struct Shared {
    /// One channel per event type. Never shrinks, but is bounded by the number of types in the
    /// program.
    channels: DashMap<TypeId, Arc<dyn AnyChannel>>,
    total: Arc<AtomicUsize>,
    closed: AtomicBool,
    runtime: task::Handle,
}

impl EventStream {
    pub(in crate::system) fn new(runtime: task::Handle) -> Self {
        Self {
            shared: Arc::new(Shared {
                channels: DashMap::new(),
                total: Arc::default(),
                closed: AtomicBool::new(false),
                runtime,
            }),
            request: RequestLink::default(),
        }
    }

    /// Returns a handle whose events belong to `request`.
    pub(crate) fn linked_to(&self, request: RequestLink) -> Self {
        let shared = Arc::clone(&self.shared);
        Self { shared, request }
    }

    /// Subscribes to events of type `E`.
    #[must_use = "dropping a subscription ends it"]
    pub fn subscribe<E: Clone + Send + Sync + 'static>(
        &self,
        options: Subscribe<E>,
    ) -> Subscription<E> {
        self.channel().subscribe(options)
    }

    /// Sends events of type `E` to an actor until it terminates.
    ///
    /// An event that does not fit in a bounded mailbox is counted in [`ActorSubscription::missed`]
    /// and does not become a dead letter.
    ///
    /// A subscription that a start hook makes belongs to that instance of the actor. When the hook runs again,
    /// its subscription replaces the earlier one of the same recipient, and no event is lost or repeated. It
    /// ends if the hook does not make it again, and when the actor stops, even if the recipient is another actor.
    pub fn subscribe_actor<E: Clone + Send + Sync + 'static>(
        &self,
        recipient: Recipient<E>,
    ) -> ActorSubscription {
        self.channel()
            .subscribe_actor(&self.shared.runtime, recipient, None)
    }

    /// Like [`subscribe_actor`](Self::subscribe_actor), but sends only events for which `wanted`
    /// returns `true`. See [`Subscribe::filter`] for how the filter runs.
    pub fn subscribe_actor_if<E: Clone + Send + Sync + 'static>(
        &self,
        recipient: Recipient<E>,
        wanted: impl Fn(&E) -> bool + Send + Sync + 'static,
    ) -> ActorSubscription {
        let wanted = Box::new(wanted);
        self.channel()
            .subscribe_actor(&self.shared.runtime, recipient, Some(wanted))
    }

    /// Publishes an event to all subscribers of its type.
    ///
    /// Costs one atomic load if the stream has no subscribers at all, and a map lookup otherwise. A
    /// [`Publisher`] avoids the lookup.
    pub fn publish<E: Clone + Send + Sync + 'static>(&self, event: E) {
        if let Some(channel) = self.known::<E>() {
            let _request = self.request.enter();
            channel.publish(event);
        }
    }

    /// Returns `true` if events of type `E` have any subscribers.
    #[must_use]
    pub fn has_subscribers<E: Clone + Send + Sync + 'static>(&self) -> bool {
        self.known::<E>()
            .is_some_and(|channel| channel.is_observed())
    }

    /// Returns the number of subscriptions to events of type `E`, including actor subscriptions.
    #[must_use]
    pub fn subscribers<E: Clone + Send + Sync + 'static>(&self) -> usize {
        self.known::<E>().map_or(0, |channel| channel.count())
    }

    /// Returns a handle for frequent publishing of one event type. Publishing through it costs one
    /// atomic load if that type has no subscribers.
    #[must_use]
    pub fn publisher<E: Clone + Send + Sync + 'static>(&self) -> Publisher<E> {
        Publisher {
            channel: self.channel(),
            request: self.request.clone(),
        }
    }

    /// Closes all current and future subscriptions.
    pub(in crate::system) fn close(&self) {
        self.shared.closed.store(true, Ordering::SeqCst);
        let channels = self.shared.channels.iter();
        let mut channels: Vec<_> = channels
            .map(|entry| (*entry.key(), Arc::clone(entry.value())))
            .collect();
        // Closing wakes subscribers, so use a deterministic order.
        channels.sort_by_key(|(of, _)| *of);
        for (_, channel) in channels {
            channel.close();
        }
    }

    /// Returns the existing channel for `E`. Skips the lookup if the stream has no subscribers.
    fn known<E: Clone + Send + Sync + 'static>(&self) -> Option<Arc<Channel<E>>> {
        if self.shared.total.load(Ordering::Relaxed) == 0 {
            return None;
        }
        let channel = self.shared.channels.get(&TypeId::of::<E>())?;
        let channel = Arc::clone(channel.value());
        channel.into_any().downcast().ok()
    }

    fn channel<E: Clone + Send + Sync + 'static>(&self) -> Arc<Channel<E>> {
        let make = || {
            let total = Arc::clone(&self.shared.total);
            Arc::new(Channel::<E>::new(total)) as Arc<dyn AnyChannel>
        };
        let place = self.shared.channels.entry(TypeId::of::<E>());
        let channel = Arc::clone(place.or_insert_with(make).value());
        // Check after inserting: either this load sees the flag, or `close` sees the channel.
        if self.shared.closed.load(Ordering::SeqCst) {
            channel.close();
        }
        match channel.into_any().downcast() {
            Ok(channel) => channel,
            Err(_) => unreachable!("invariant: channels are keyed by their event type"),
        }
    }
}

impl fmt::Debug for EventStream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EventStream")
            .field("subscriptions", &self.shared.total.load(Ordering::Relaxed))
            .finish_non_exhaustive()
    }
}

/// Publishes events of one type. Created by [`EventStream::publisher`]. Cheap to clone.
pub struct Publisher<E> {
    channel: Arc<Channel<E>>,
    request: RequestLink,
}

impl<E: Clone + Send + Sync + 'static> Publisher<E> {
    /// Returns `true` if there are subscribers. Costs one atomic load.
    #[must_use]
    #[inline]
    pub fn is_observed(&self) -> bool {
        self.channel.is_observed()
    }

    /// Publishes an event to all subscribers of its type. Never waits.
    pub fn publish(&self, event: E) {
        if self.is_observed() {
            let _request = self.request.enter();
            self.channel.publish(event);
        }
    }

    /// Like [`publish`](Self::publish), but constructs the event only if there are subscribers.
    pub fn publish_with(&self, event: impl FnOnce() -> E) {
        if self.is_observed() {
            self.publish(event());
        }
    }
}

impl<E> Clone for Publisher<E> {
    fn clone(&self) -> Self {
        Self {
            channel: Arc::clone(&self.channel),
            request: self.request.clone(),
        }
    }
}

impl<E: Clone + Send + Sync + 'static> fmt::Debug for Publisher<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Publisher")
            .field("event", &type_name::<E>())
            .field("observed", &self.is_observed())
            .finish()
    }
}
