//! The registry of a system's topics for one message type.
//!
//! One lock guards all subscriptions. Publishers normally avoid it by using each topic's cached
//! routes, which are invalidated on change and rebuilt by the next publisher. No user code,
//! including destructors, runs under the lock.

use std::any::{Any, TypeId};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use dashmap::DashMap;
use parking_lot::{Mutex, RwLock};

use crate::actor::Recipient;
use crate::pattern::topic::members::{Key, Members, Routes, Subject, Subscriber};
use crate::pattern::topic::name::{Pattern, is_name};
use crate::pattern::topic::relay::{Change, Filter, Observer};
use crate::pattern::topic::word_index::WordIndex;
use crate::system::{ActorSystem, Bounds, Phase};

/// An error from creating a topic, pattern or subscription.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TopicError {
    /// The topic or group name is invalid.
    #[error(
        "invalid topic or group name `{0}`: use dot-separated words without spaces, `*` or `>`, \
         at most 256 bytes in total"
    )]
    NameInvalid(String),
    /// The pattern is invalid.
    #[error(
        "invalid topic pattern `{0}`: use dot-separated words, with `*` for one word and a final \
         `>` for one or more"
    )]
    PatternInvalid(String),
    /// The limit on topics or patterns for this message type was reached. See
    /// [`max_topics`](crate::system::ActorSystemBuilder::max_topics) and
    /// [`max_topic_patterns`](crate::system::ActorSystemBuilder::max_topic_patterns).
    #[error(
        "too many topics or patterns for this message type (limit {0}); drop unused ones, unsubscribe \
         unused grains, or raise `max_topics` or `max_topic_patterns`"
    )]
    TooManyTopics(usize),
    /// The subscriber limit of the topic or pattern was reached. See
    /// [`max_topic_subscribers`](crate::system::ActorSystemBuilder::max_topic_subscribers).
    #[error(
        "too many subscribers (limit {0}); unsubscribe unused grains, use several topics, or raise \
         `max_topic_subscribers`"
    )]
    TooManySubscribers(usize),
    /// The grain at this path was subscribed outside its start hook, so nothing is known to subscribe it again after a
    /// move or a crash.
    #[error(
        "a crash would end this subscription of `{0}`; make it in `#[on(start)]`, or repeat it there and register \
         the kind with `resubscribes_on_start`, or register the kind with `transient_subscriptions`"
    )]
    OutsideStartHook(String),
    /// The system has shut down.
    #[error("cannot subscribe: the system has shut down")]
    ShutDown,
    /// Two message types of cluster topics on this node have the same wire name.
    #[error("two message types have the wire name `{0}`; rename one with `#[message(name = …)]`")]
    WireNameTaken(String),
}

/// The topics of one system, by message type.
#[derive(Default)]
pub(super) struct Topics {
    registries: DashMap<TypeId, Arc<dyn AnyRegistry>>,
    hooked: AtomicBool,
    closed: AtomicBool,
}

trait AnyRegistry: Any + Send + Sync {
    fn close(&self);
    fn into_any(self: Arc<Self>) -> Arc<dyn Any + Send + Sync>;
}

impl<M: Send + 'static> AnyRegistry for Registry<M> {
    fn close(&self) {
        Self::close(self);
    }

    fn into_any(self: Arc<Self>) -> Arc<dyn Any + Send + Sync> {
        self
    }
}

impl Topics {
    /// The topics of messages `M` in a system.
    pub(super) fn of<M: Send + 'static>(system: &ActorSystem) -> Arc<Registry<M>> {
        let topics = system.extension_or(Self::default);
        if !topics.hooked.swap(true, Ordering::AcqRel) {
            let all = Arc::downgrade(&topics);
            let close = move || async move {
                if let Some(topics) = Weak::upgrade(&all) {
                    topics.close();
                }
            };
            // Remote subscribers outlive the system, so they must be released at shutdown.
            let hooked = system.on_shutdown_of_part(Phase::FLUSH, "topics", close);
            if hooked.is_err() {
                topics.close();
            }
        }
        let place = topics.registries.entry(TypeId::of::<M>());
        let registry = place.or_insert_with(|| Arc::new(Registry::<M>::new(system.bounds(), None)));
        let registry = Arc::clone(registry.value());
        // Check after inserting, so that either this sees `closed` or `close` sees the registry.
        if topics.closed.load(Ordering::SeqCst) {
            registry.close();
        }
        match registry.into_any().downcast() {
            Ok(registry) => registry,
            Err(_) => unreachable!("invariant: a registry is keyed by its message type"),
        }
    }

    fn close(&self) {
        self.closed.store(true, Ordering::SeqCst);
        let registries = self.registries.iter();
        let registries: Vec<_> = registries.map(|entry| Arc::clone(entry.value())).collect();
        for registry in registries {
            registry.close();
        }
    }
}

/// The topics of one message type.
pub(super) struct Registry<M> {
    state: Mutex<State<M>>,
    bounds: Bounds,
    next: AtomicU64,
    observer: Option<Observer>,
}

struct State<M> {
    topics: BTreeMap<Arc<str>, Place<M>>,
    /// Has exactly the names in `topics`.
    words: WordIndex,
    patterns: BTreeMap<Pattern, Members<M>>,
    closed: bool,
}

/// A topic in the registry.
struct Place<M> {
    topic: Weak<Inner<M>>,
    /// Keeps the topic alive without a handle while it has direct subscribers.
    kept: Option<Arc<Inner<M>>>,
    members: Members<M>,
}

/// State shared by a topic's handles.
pub(super) struct Inner<M> {
    pub(super) name: Arc<str>,
    registry: Arc<Registry<M>>,
    routes: RwLock<Option<Arc<Routes<M>>>>,
    pub(super) published: AtomicU64,
    pub(super) dropped: AtomicU64,
}

impl<M> Drop for Inner<M> {
    fn drop(&mut self) {
        let mut state = self.registry.state.lock();
        let place = state.topics.get(&self.name);
        // Another topic may have taken the name since.
        let gone = place.is_some_and(|place| place.topic.strong_count() == 0);
        let mut place = None;
        if gone {
            state.words.remove(&self.name);
            place = state.topics.remove(&self.name);
        }
        drop(state);
        drop(place);
    }
}

impl<M> State<M> {
    /// Invalidates the routes of all topics matching `subject`. Drop the result outside the lock.
    #[must_use]
    fn stale(&self, subject: &Subject) -> Stale<M> {
        let topics: Vec<Arc<Inner<M>>> = match subject {
            Subject::Name(name) => {
                let place = self.topics.get(name);
                place
                    .and_then(|place| place.topic.upgrade())
                    .into_iter()
                    .collect()
            }
            Subject::Pattern(pattern) => pattern
                .select(&self.topics, &self.words)
                .into_iter()
                .filter_map(|(_, place)| place.topic.upgrade())
                .collect(),
        };
        let routes = topics
            .iter()
            .map(|topic| topic.routes.write().take())
            .collect();
        Stale {
            _routes: routes,
            _topics: topics,
        }
    }

    fn members(&mut self, subject: &Subject) -> Option<&mut Members<M>> {
        match subject {
            Subject::Name(name) => self.topics.get_mut(name).map(|place| &mut place.members),
            Subject::Pattern(pattern) => self.patterns.get_mut(pattern),
        }
    }
}

/// Invalidated state that must be dropped outside the lock.
struct Stale<M> {
    _routes: Vec<Option<Arc<Routes<M>>>>,
    _topics: Vec<Arc<Inner<M>>>,
}

impl<M: Send + 'static> Registry<M> {
    pub(super) fn new(bounds: Bounds, observer: Option<Observer>) -> Self {
        Self {
            observer,
            bounds,
            state: Mutex::new(State {
                topics: BTreeMap::new(),
                words: WordIndex::default(),
                patterns: BTreeMap::new(),
                closed: false,
            }),
            next: AtomicU64::new(0),
        }
    }

    /// Returns the topic with this name, creating it if necessary.
    pub(super) fn topic(self: &Arc<Self>, name: &str) -> Result<Arc<Inner<M>>, TopicError> {
        if !is_name(name) {
            return Err(TopicError::NameInvalid(name.to_owned()));
        }
        let mut state = self.state.lock();
        if let Some(topic) = state
            .topics
            .get(name)
            .and_then(|place| place.topic.upgrade())
        {
            return Ok(topic);
        }
        let most = self.bounds.topics;
        if state.topics.len() >= most && !state.topics.contains_key(name) {
            return Err(TopicError::TooManyTopics(most));
        }
        let name: Arc<str> = name.into();
        let topic = Arc::new(Inner {
            name: Arc::clone(&name),
            registry: Arc::clone(self),
            routes: RwLock::new(None),
            published: AtomicU64::new(0),
            dropped: AtomicU64::new(0),
        });
        let place = Place {
            topic: Arc::downgrade(&topic),
            kept: None,
            members: Members::default(),
        };
        state.words.insert(&name);
        // Any previous entry has no subscribers, and its topic is being dropped.
        let old = state.topics.insert(name, place);
        drop(state);
        drop(old);
        Ok(topic)
    }

    pub(super) fn names(&self) -> Vec<String> {
        let state = self.state.lock();
        state.topics.keys().map(|name| name.to_string()).collect()
    }

    /// Returns a topic's routes, rebuilding them if necessary.
    pub(super) fn routes(&self, topic: &Inner<M>) -> Arc<Routes<M>> {
        if let Some(routes) = &*topic.routes.read() {
            return Arc::clone(routes);
        }
        let state = self.state.lock();
        let own = state.topics.get(&topic.name).map(|place| &place.members);
        let patterns = state.patterns.iter();
        let patterns = patterns.filter(|(pattern, _)| pattern.matches(&topic.name));
        let all = own.into_iter().chain(patterns.map(|(_, members)| members));
        let routes = Arc::new(Routes::to(all));
        // Store under the registry lock, so that a concurrent invalidation is not lost.
        let old = topic.routes.write().replace(Arc::clone(&routes));
        drop(state);
        drop(old);
        routes
    }

    /// Subscribes an actor, optionally to a group. Does nothing if the subscription exists.
    ///
    /// The caller's handle keeps the topic alive during the call.
    pub(super) fn subscribe(
        self: &Arc<Self>,
        system: &ActorSystem,
        subject: &Subject,
        recipient: Recipient<M>,
        group: Option<&str>,
    ) -> Result<(), TopicError> {
        if let Some(group) = group
            && !is_name(group)
        {
            return Err(TopicError::NameInvalid(group.to_owned()));
        }
        if recipient.cannot_subscribe_again() {
            if self.holds(subject, recipient.key(), group) {
                return Ok(());
            }
            return Err(TopicError::OutsideStartHook(recipient.path().to_string()));
        }
        let recipient = recipient.to_subscriber();
        let id = self.next.fetch_add(1, Ordering::Relaxed);
        // A grain that subscribes again on its next node must not get a second copy from this one.
        let ended = recipient.subscription_end();
        let subscriber = Arc::new(Subscriber::new(
            id,
            subject.clone(),
            recipient,
            group.map(Into::into),
        ));
        drop(self.add(subject, &subscriber)?);
        if let Some(ended) = ended {
            let registry = Arc::downgrade(self);
            let subject = subject.clone();
            let key = subscriber.key;
            let task = system.when_ended(ended, move || {
                if let Some(registry) = Weak::upgrade(&registry) {
                    registry.remove(&subject, key, |known| known.id == id);
                }
            });
            subscriber.watched_by(task);
        }
        Ok(())
    }

    fn holds(&self, subject: &Subject, key: Key, group: Option<&str>) -> bool {
        let mut state = self.state.lock();
        let members = state.members(subject);
        members.is_some_and(|members| members.holds(key, group))
    }

    fn add(
        &self,
        subject: &Subject,
        subscriber: &Arc<Subscriber<M>>,
    ) -> Result<Option<Stale<M>>, TopicError> {
        let mut state = self.state.lock();
        if state.closed {
            return Err(TopicError::ShutDown);
        }
        let Bounds {
            topic_patterns,
            topic_subscribers,
            ..
        } = self.bounds;
        let full = state.patterns.len() >= topic_patterns;
        let members = match subject {
            Subject::Name(_) => state.members(subject),
            Subject::Pattern(pattern) if full && !state.patterns.contains_key(pattern) => {
                return Err(TopicError::TooManyTopics(topic_patterns));
            }
            Subject::Pattern(pattern) => Some(state.patterns.entry(pattern.clone()).or_default()),
        };
        let Some(members) = members else {
            return Ok(None);
        };
        if members.holds(subscriber.key, subscriber.group.as_deref()) {
            return Ok(None);
        }
        if members.len() >= topic_subscribers {
            return Err(TopicError::TooManySubscribers(topic_subscribers));
        }
        members.add(Arc::clone(subscriber));
        self.report(subscriber, 1);
        if let Subject::Name(name) = subject
            && let Some(place) = state.topics.get_mut(name)
        {
            place.kept = place.topic.upgrade();
        }
        Ok(Some(state.stale(subject)))
    }

    /// Removes an actor's subscriptions that match `is_meant`. Returns `true` if there were any.
    pub(super) fn remove(
        &self,
        subject: &Subject,
        key: Key,
        is_meant: impl Fn(&Subscriber<M>) -> bool,
    ) -> bool {
        let mut state = self.state.lock();
        let Some(members) = state.members(subject) else {
            return false;
        };
        let taken = members.take(key, is_meant);
        if taken.is_empty() {
            return false;
        }
        for subscriber in &taken {
            self.report(subscriber, -1);
        }
        let is_empty = members.len() == 0;
        let stale = state.stale(subject);
        let mut kept = None;
        if is_empty {
            match subject {
                Subject::Name(name) => {
                    kept = state
                        .topics
                        .get_mut(name)
                        .and_then(|place| place.kept.take());
                }
                Subject::Pattern(pattern) => drop(state.patterns.remove(pattern)),
            }
        }
        drop(state);
        drop((taken, stale, kept));
        true
    }

    fn report(&self, subscriber: &Subscriber<M>, count: i64) {
        if let Some(observer) = &self.observer {
            let change = Change {
                count,
                may_be_durable: subscriber.may_be_durable,
            };
            observer(Filter::of(subscriber), change);
        }
    }

    /// Removes all subscribers and rejects new ones.
    pub(super) fn close(&self) {
        let mut state = self.state.lock();
        state.closed = true;
        let patterns = std::mem::take(&mut state.patterns);
        let places = state.topics.values_mut();
        let left: Vec<_> = places
            .map(|place| {
                let topic = place.topic.upgrade();
                let routes = topic.as_ref().and_then(|topic| topic.routes.write().take());
                let members = std::mem::take(&mut place.members);
                (members, place.kept.take(), routes, topic)
            })
            .collect();
        drop(state);
        drop((patterns, left));
    }
}
