//! The subscriber list of one event type, and event delivery.

use std::any::type_name;
use std::fmt;
use std::sync::{Arc, OnceLock, Weak};

use parking_lot::Mutex;

use crate::actor::call::message_context::{MessageContext, Scope, named_origin};
use crate::actor::call::origin::Origin;
use crate::actor::cell::current::without_letters;
use crate::actor::cell::setup::{self, Owned};
use crate::actor::{Recipient, SendFault};
use crate::base::panic::{catch, contain, discard};
use crate::base::sync::wide::{AtomicU64, AtomicUsize, Ordering};
use crate::dispatch::task;
use crate::system::events::subscription::{Inbox, Subscribe, Subscription};
use crate::system::termination;

/// Selects the events that a subscription receives.
pub(super) type Filter<E> = Box<dyn Fn(&E) -> bool + Send + Sync>;

/// Sends an event to an actor.
type Deliver<E> = Box<dyn Fn(&E) -> Delivery + Send + Sync>;

enum Delivery {
    Taken,
    Missed,
    Gone,
}

/// One subscription.
struct Entry<E> {
    id: u64,
    filter: Option<Filter<E>>,
    sink: Sink<E>,
    /// The task that unsubscribes when the actor terminates. Aborted on drop.
    watch: OnceLock<task::AbortHandle>,
}

impl<E> Drop for Entry<E> {
    fn drop(&mut self) {
        if let Some(watch) = self.watch.get() {
            watch.abort();
        }
    }
}

enum Sink<E> {
    Reader(Arc<Inbox<E>>),
    Actor {
        deliver: Deliver<E>,
        missed: Arc<AtomicU64>,
    },
}

impl<E> Entry<E> {
    /// Delivers the event if it passes the filter. Returns `false` if the subscription has ended.
    fn offer(&self, event: &Arc<E>) -> bool {
        if let Some(filter) = &self.filter {
            match catch(|| filter(event)) {
                Ok(true) => {}
                Ok(false) => return true,
                Err(payload) => {
                    discard(payload);
                    tracing::error!(
                        event = type_name::<E>(),
                        "subscription filter panicked; event lost"
                    );
                    return self.lose();
                }
            }
        }
        match &self.sink {
            Sink::Reader(inbox) => inbox.change(|kept| kept.push(Arc::clone(event))),
            Sink::Actor { deliver, .. } => match catch(|| deliver(event)) {
                Ok(Delivery::Taken) => true,
                Ok(Delivery::Missed) => self.lose(),
                Ok(Delivery::Gone) => false,
                Err(payload) => {
                    discard(payload);
                    tracing::error!(
                        event = type_name::<E>(),
                        "panic while cloning an event; event lost"
                    );
                    self.lose()
                }
            },
        }
    }

    fn lose(&self) -> bool {
        match &self.sink {
            Sink::Reader(inbox) => inbox.change(|kept| kept.lose()),
            Sink::Actor { missed, .. } => {
                missed.fetch_add(1, Ordering::Relaxed);
                true
            }
        }
    }

    fn close(&self) {
        if let Sink::Reader(inbox) = &self.sink {
            inbox.change(|kept| kept.close());
        }
    }
}

/// The copy-on-write subscriber list.
type Entries<E> = Arc<Vec<Arc<Entry<E>>>>;

/// The subscriptions of one type of event.
pub(super) struct Channel<E> {
    /// The length of the list, readable without the lock.
    count: AtomicUsize,
    /// The number of subscriptions across all event types.
    total: Arc<AtomicUsize>,
    next: AtomicU64,
    /// `None` once the stream is closed.
    entries: Mutex<Option<Entries<E>>>,
}

impl<E: Send + Sync + 'static> Channel<E> {
    pub(super) fn new(total: Arc<AtomicUsize>) -> Self {
        Self {
            count: AtomicUsize::new(0),
            total,
            next: AtomicU64::new(0),
            entries: Mutex::new(Some(Arc::default())),
        }
    }

    /// Returns `true` if there are subscribers. Costs one atomic load.
    pub(super) fn is_observed(&self) -> bool {
        self.count.load(Ordering::Relaxed) != 0
    }

    pub(super) fn count(&self) -> usize {
        self.count.load(Ordering::Relaxed)
    }

    /// Delivers the event to all matching subscriptions.
    pub(super) fn publish(&self, event: E) {
        let Some(entries) = self.entries.lock().clone() else {
            return;
        };
        // A read can cause the runtime's events, such as a dead letter.
        let _reading = crate::actor::Reading::suspend();
        let event = Arc::new(event);
        for entry in entries.iter() {
            if !entry.offer(&event) {
                self.remove(entry.id);
            }
        }
        contain(|| drop(event));
        // This may drop the last reference to a removed subscription, and with it a user's filter.
        contain(|| drop(entries));
    }

    pub(super) fn subscribe(self: &Arc<Self>, options: Subscribe<E>) -> Subscription<E> {
        let inbox = Arc::new(Inbox::new(options.capacity, options.overflow));
        let id = self
            .add(options.filter, Sink::Reader(Arc::clone(&inbox)), None)
            .id;
        Subscription {
            inbox,
            channel: Arc::clone(self),
            id,
            told: false,
        }
    }

    /// Adds a subscription, or closes it when the stream is closed. The one that it `replaces` is removed in
    /// the same step, so each event reaches exactly one of them.
    fn add(
        &self,
        filter: Option<Filter<E>>,
        sink: Sink<E>,
        replaces: Option<u64>,
    ) -> Arc<Entry<E>> {
        let entry = Arc::new(Entry {
            id: self.next.fetch_add(1, Ordering::Relaxed),
            filter,
            sink,
            watch: OnceLock::new(),
        });
        let added = self.replace(|entries| {
            let added = Arc::clone(&entry);
            let others = entries.iter().filter(|other| Some(other.id) != replaces);
            Some(others.cloned().chain([added]).collect())
        });
        if !added {
            entry.close();
        }
        entry
    }

    /// Removes a subscription, if it is still present.
    pub(super) fn remove(&self, id: u64) {
        self.replace(|entries| {
            let rest = entries.iter().filter(|entry| entry.id != id);
            let rest: Vec<_> = rest.cloned().collect();
            (rest.len() < entries.len()).then_some(rest)
        });
    }

    /// Replaces the list with the result of `change`. Returns `false` if the stream is closed.
    fn replace(&self, change: impl FnOnce(&[Arc<Entry<E>>]) -> Option<Vec<Arc<Entry<E>>>>) -> bool {
        let mut place = self.entries.lock();
        let Some(entries) = place.as_ref() else {
            return false;
        };
        let count = entries.len();
        let old = change(entries).map(|new| {
            self.counted(count, new.len());
            place.replace(Arc::new(new))
        });
        drop(place);
        // Drop outside the lock: dropping filters and recipients runs user code.
        contain(|| drop(old));
        true
    }

    fn counted(&self, old: usize, new: usize) {
        self.count.store(new, Ordering::Relaxed);
        self.total.fetch_add(new, Ordering::Relaxed);
        self.total.fetch_sub(old, Ordering::Relaxed);
    }

    /// Closes all current and future subscriptions.
    pub(super) fn close(&self) {
        let mut place = self.entries.lock();
        let entries = place.take().unwrap_or_default();
        if !entries.is_empty() {
            self.counted(entries.len(), 0);
        }
        drop(place);
        for entry in entries.iter() {
            entry.close();
        }
        contain(|| drop(entries));
    }
}

impl<E: Clone + Send + Sync + 'static> Channel<E> {
    pub(super) fn subscribe_actor(
        self: &Arc<Self>,
        runtime: &task::Handle,
        recipient: Recipient<E>,
        filter: Option<Filter<E>>,
    ) -> ActorSubscription {
        let recipient = recipient.unlinked();
        let missed = Arc::new(AtomicU64::new(0));
        let ended = recipient.ended();
        let subscriber = recipient.key();
        let earlier = setup::take_retired(|earlier: &OwnedSubscription<E>| {
            earlier.subscriber == subscriber && earlier.channel.as_ptr() == Arc::as_ptr(self)
        });
        // akt publishes its own events on any thread. Any other event comes from its publisher.
        let is_of_akt = type_name::<E>().starts_with("akt::");
        let deliver = move |event: &E| {
            let event = event.clone();
            let _origin = is_of_akt.then(|| Origin::Service.enter());
            // The thread's context may name the caller whose call has caused the event.
            let _scope = (is_of_akt && named_origin().is_some())
                .then(|| Scope::enter(MessageContext::current().map(MessageContext::handed_on)));
            match without_letters(|| recipient.offer(event)) {
                (Ok(()), 0) => Delivery::Taken,
                // The mailbox overflowed and dropped a message, either this one or an older one.
                (Ok(()), _) => Delivery::Missed,
                (Err(unsent), _) => match unsent.fault {
                    SendFault::Stopped | SendFault::NoSuchActor => Delivery::Gone,
                    _ => Delivery::Missed,
                },
            }
        };
        let sink = Sink::Actor {
            deliver: Box::new(deliver),
            missed: Arc::clone(&missed),
        };
        let entry = self.add(filter, sink, earlier.map(|earlier| earlier.id));
        let id = entry.id;
        setup::own(|| OwnedSubscription {
            channel: Arc::downgrade(self),
            id,
            entry: Arc::downgrade(&entry),
            subscriber,
        });
        let channel = Arc::downgrade(self);
        let remove = move || {
            if let Some(channel) = Weak::upgrade(&channel) {
                channel.remove(id);
            }
        };
        if let Some(ended) = ended {
            let watch = termination::when_ended(runtime, ended, remove.clone());
            // Cannot fail: the entry is new.
            let _ = entry.watch.set(watch);
        }
        ActorSubscription {
            remove: Mutex::new(Some(Box::new(remove))),
            missed,
        }
    }
}

/// A subscription that a start hook has made.
struct OwnedSubscription<E> {
    channel: Weak<Channel<E>>,
    id: u64,
    entry: Weak<Entry<E>>,
    /// The key of the recipient.
    subscriber: (bool, u64),
}

impl<E: Send + Sync + 'static> Owned for OwnedSubscription<E> {
    fn end(&mut self) {
        if let Some(channel) = self.channel.upgrade() {
            channel.remove(self.id);
        }
    }

    /// Keeps delivering, so that the next instance gets the events that precede its own subscription.
    fn retire(&mut self) {}

    fn is_live(&self) -> bool {
        self.entry.strong_count() > 0
    }
}

/// A subscription that delivers events to an actor's mailbox. Created by
/// [`EventStream::subscribe_actor`](crate::system::EventStream::subscribe_actor).
///
/// It lasts until the actor terminates, the system shuts down, or [`cancel`](Self::cancel) is
/// called. One that a start hook has made also ends with that instance. Dropping this handle does not
/// unsubscribe.
pub struct ActorSubscription {
    remove: Mutex<Option<Box<dyn FnOnce() + Send>>>,
    missed: Arc<AtomicU64>,
}

impl ActorSubscription {
    /// Cancels the subscription. Events already in the mailbox are still handled.
    pub fn cancel(&self) {
        let remove = self.remove.lock().take();
        if let Some(remove) = remove {
            remove();
        }
    }

    /// Returns the number of events lost because the mailbox was full or the filter panicked.
    #[must_use]
    pub fn missed(&self) -> u64 {
        self.missed.load(Ordering::Relaxed)
    }
}

impl fmt::Debug for ActorSubscription {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ActorSubscription")
            .field("missed", &self.missed())
            .finish_non_exhaustive()
    }
}
