//! Public handles for topics and topic patterns.

use std::any::type_name;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use crate::actor::meter::Measure;
use crate::actor::{
    Accepts, ActorPath, ActorRef, DeadLetter, DeadLetterReason, Recipient, SendFault,
};
use crate::pattern::topic::members::{Group, Sent, Subject, Subscriber};
use crate::pattern::topic::name::Pattern;
use crate::pattern::topic::registry::{Inner, Registry, TopicError, Topics};
use crate::pattern::topic::relay::{Audience, Relay};
use crate::system::ActorSystem;

impl ActorSystem {
    /// Returns the topic with this name and message type, creating it if necessary.
    ///
    /// The topic is removed once it has no handles or subscribers.
    ///
    /// # Errors
    ///
    /// Fails if the name is invalid or there are [too
    /// many](crate::system::ActorSystemBuilder::max_topics) topics of this type.
    pub fn topic<M: Clone + Send + 'static>(&self, name: &str) -> Result<Topic<M>, TopicError> {
        Topic::new(self, Topics::of(self), name, None)
    }

    /// Returns a handle to all current and future topics of type `M` that match `pattern`.
    ///
    /// `*` matches one word, and a final `>` matches one or more. For example, `orders.*` matches
    /// `orders.eu`, and `orders.>` also matches `orders.eu.placed`.
    ///
    /// # Errors
    ///
    /// Fails if the pattern is invalid.
    pub fn topics<M: Clone + Send + 'static>(
        &self,
        pattern: &str,
    ) -> Result<TopicPattern<M>, TopicError> {
        TopicPattern::new(self, Topics::of(self), pattern)
    }

    /// Returns the sorted names of the current topics of type `M`.
    #[must_use]
    pub fn topic_names<M: Clone + Send + 'static>(&self) -> Vec<String> {
        Topics::of::<M>(self).names()
    }
}

/// A named publish-subscribe topic for messages of type `M`.
///
/// [`ActorSystem::topic`] returns one that is local to the process. It is cheap to clone.
///
/// ```
/// use akt::prelude::*;
///
/// # fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
/// let system = ActorSystem::new("market")?;
/// let gold = system.topic::<u64>("prices.gold")?;
/// assert_eq!(gold, system.topic("prices.gold")?);
/// // `gold.subscribe(&board)?` for any actor with `#[handler(message)] pub fn on_price(&mut self, price: u64)`, or for
/// // all prices `system.topics::<u64>("prices.*")?.subscribe(&board)?`.
/// let published = gold.publish(7);
/// assert_eq!((published.taken, published.dropped), (0, 0));
/// system.shutdown().await;
/// # Ok(()) }) }
/// ```
pub struct Topic<M> {
    inner: Arc<Inner<M>>,
    relay: Option<Arc<dyn Relay<M>>>,
    registry: Arc<Registry<M>>,
    system: ActorSystem,
}

impl<M: Clone + Send + 'static> Topic<M> {
    pub(super) fn new(
        system: &ActorSystem,
        registry: Arc<Registry<M>>,
        name: &str,
        relay: Option<Arc<dyn Relay<M>>>,
    ) -> Result<Self, TopicError> {
        Ok(Self {
            inner: registry.topic(name)?,
            relay,
            registry,
            system: system.clone(),
        })
    }

    /// Returns the topic's name.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.inner.name
    }

    /// Sends a clone of the message to every subscriber and to one member of each group. Never
    /// waits.
    ///
    /// If a subscriber's mailbox is full or its node is unreachable, its copy is counted as dropped
    /// and becomes a dead letter. A group's copy is dropped only if no member accepts it.
    /// Terminated subscribers are removed.
    ///
    /// # Ordering
    ///
    /// Each subscriber or group member handles one publisher's messages in publication order.
    ///
    /// # Panics
    ///
    /// Panics if cloning the message panics. Earlier subscribers have already received it.
    pub fn publish(&self, message: M) -> Published {
        if crate::actor::call::message_context::is_reading() {
            let fault = SendFault::InRead;
            tracing::error!(topic = self.name(), %fault, "dropping a published message");
            return Published {
                taken: 0,
                dropped: 1,
            };
        }
        let _request = self.system.request_link().enter();
        match &self.relay {
            Some(relay) => relay.publish(self, message),
            None => {
                self.count_published(0);
                self.deliver(message, |_| true, |_| ())
            }
        }
    }

    /// Counts a message, and the other nodes for which it was dropped.
    pub(crate) fn count_published(&self, dropped: usize) {
        self.inner.published.fetch_add(1, Ordering::Relaxed);
        self.system.count(Measure::TOPIC_PUBLISH, "", 1);
        if dropped > 0 {
            self.system.count(Measure::TOPIC_DROP, "", dropped);
            self.inner
                .dropped
                .fetch_add(dropped as u64, Ordering::Relaxed);
        }
    }

    /// Sends a message to the selected audiences on this node. Calls `on_taken` for each copy that
    /// a mailbox accepts.
    pub(crate) fn deliver(
        &self,
        message: M,
        is_selected: impl Fn(Audience) -> bool,
        mut on_taken: impl FnMut(Audience),
    ) -> Published {
        let routes = self.registry.routes(&self.inner);
        let mut published = Published {
            taken: 0,
            dropped: 0,
        };
        for subscriber in routes.singles.iter().take_while(|_| is_selected(None)) {
            match subscriber.send(message.clone()) {
                Sent::Taken => {
                    published.taken += 1;
                    on_taken(None);
                }
                Sent::Gone(_) => self.forget(subscriber),
                Sent::Refused(fault, _) => {
                    published.dropped += 1;
                    self.missed(subscriber, &fault);
                }
            }
        }
        for group in routes
            .groups
            .iter()
            .filter(|group| is_selected(Some(group.id)))
        {
            let before = published.taken;
            self.publish_to(group, message.clone(), &mut published);
            if published.taken > before {
                on_taken(Some(group.id));
            }
        }
        published
    }

    fn publish_to(&self, group: &Group<M>, mut message: M, published: &mut Published) {
        let mut first = None;
        for member in group.members.in_turn() {
            message = match member.send(message) {
                Sent::Taken => {
                    published.taken += 1;
                    return;
                }
                Sent::Gone(message) => {
                    self.forget(&member);
                    message
                }
                Sent::Refused(fault, message) => {
                    first.get_or_insert((member, fault));
                    message
                }
            };
        }
        if let Some((member, fault)) = first {
            published.dropped += 1;
            self.missed(&member, &fault);
        }
    }

    #[cold]
    fn missed(&self, subscriber: &Subscriber<M>, fault: &SendFault) {
        subscriber.count_dropped();
        self.system.count(Measure::TOPIC_DROP, "", 1);
        self.inner.dropped.fetch_add(1, Ordering::Relaxed);
        let reason = match fault {
            SendFault::MailboxFull => DeadLetterReason::MailboxFull,
            _ => DeadLetterReason::Undeliverable,
        };
        let path = subscriber.recipient.path();
        let method = type_name::<M>();
        let letter = DeadLetter::new(path, subscriber.key.1, method, reason);
        self.system.note_dead_letter(letter.sent_here());
    }

    /// Removes a terminated subscriber.
    #[cold]
    fn forget(&self, subscriber: &Subscriber<M>) {
        let is_it = |known: &Subscriber<M>| known.id == subscriber.id;
        self.registry
            .remove(&subscriber.subject, subscriber.key, is_it);
    }

    /// Subscribes an actor until it unsubscribes or terminates. Subscribing again has no effect.
    ///
    /// A grain's `ctx.this()` stays subscribed after passivation, and a message reactivates it. Stopping
    /// the grain unsubscribes it. If the grain moves or its node crashes, the subscription ends and the
    /// grain is activated on its new node, so subscribe in the start hook.
    ///
    /// # Errors
    ///
    /// Fails if there are [too many](crate::system::ActorSystemBuilder::max_topic_subscribers)
    /// subscribers, the system has shut down, or a grain is subscribed
    /// [outside its start hook](TopicError::OutsideStartHook).
    pub fn subscribe<P: Accepts<M>>(&self, actor: &ActorRef<P>) -> Result<(), TopicError> {
        self.subscribe_recipient(actor.recipient())
    }

    /// Like [`subscribe`](Self::subscribe), but takes a type-erased recipient.
    ///
    /// # Errors
    ///
    /// See [`subscribe`](Self::subscribe).
    pub fn subscribe_recipient(&self, recipient: Recipient<M>) -> Result<(), TopicError> {
        self.registry
            .subscribe(&self.system, &self.subject(), recipient, None)
    }

    /// Subscribes an actor as a member of a group until it unsubscribes or terminates.
    ///
    /// Each message goes to one member, chosen round-robin. Group names are scoped to one topic or
    /// pattern.
    ///
    /// # Errors
    ///
    /// Fails like [`subscribe`](Self::subscribe), or if the group name is invalid.
    pub fn subscribe_group<P: Accepts<M>>(
        &self,
        group: &str,
        actor: &ActorRef<P>,
    ) -> Result<(), TopicError> {
        let recipient = actor.recipient();
        self.registry
            .subscribe(&self.system, &self.subject(), recipient, Some(group))
    }

    /// Unsubscribes an actor from this topic and its groups. Returns `false` if it was not
    /// subscribed.
    ///
    /// Pattern subscriptions and messages already in its mailbox are unaffected.
    pub fn unsubscribe<P: Accepts<M>>(&self, actor: &ActorRef<P>) -> bool {
        self.unsubscribe_recipient(&actor.recipient())
    }

    /// Like [`unsubscribe`](Self::unsubscribe), but takes a type-erased recipient.
    pub fn unsubscribe_recipient(&self, recipient: &Recipient<M>) -> bool {
        let key = recipient.to_subscriber().key();
        self.registry.remove(&self.subject(), key, |_| true)
    }

    /// Returns statistics since the topic was created.
    #[must_use]
    pub fn stats(&self) -> TopicStats {
        let routes = self.registry.routes(&self.inner);
        TopicStats {
            subscribers: routes.count(),
            published: self.inner.published.load(Ordering::Relaxed),
            dropped: self.inner.dropped.load(Ordering::Relaxed),
        }
    }

    /// Returns all subscribers, including those of matching patterns.
    #[must_use]
    pub fn subscribers(&self) -> Vec<TopicSubscriber> {
        let routes = self.registry.routes(&self.inner);
        let subscribers = routes.subscribers().map(|subscriber| TopicSubscriber {
            path: subscriber.recipient.path(),
            group: subscriber.group.as_deref().map(ToOwned::to_owned),
            dropped: subscriber.dropped(),
        });
        subscribers.collect()
    }

    fn subject(&self) -> Subject {
        Subject::Name(Arc::clone(&self.inner.name))
    }
}

impl<M> Clone for Topic<M> {
    fn clone(&self) -> Self {
        Self {
            inner: Arc::clone(&self.inner),
            relay: self.relay.clone(),
            registry: Arc::clone(&self.registry),
            system: self.system.clone(),
        }
    }
}

impl<M> PartialEq for Topic<M> {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.inner, &other.inner)
    }
}

impl<M> Eq for Topic<M> {}

impl<M> fmt::Debug for Topic<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Topic<{}>({})", type_name::<M>(), self.inner.name)
    }
}

/// A handle to all topics of type `M` that match a pattern.
///
/// Returned by [`ActorSystem::topics`]. It is cheap to clone.
pub struct TopicPattern<M> {
    pattern: Pattern,
    registry: Arc<Registry<M>>,
    system: ActorSystem,
}

impl<M: Clone + Send + 'static> TopicPattern<M> {
    pub(super) fn new(
        system: &ActorSystem,
        registry: Arc<Registry<M>>,
        pattern: &str,
    ) -> Result<Self, TopicError> {
        let invalid = || TopicError::PatternInvalid(pattern.to_owned());
        Ok(Self {
            pattern: Pattern::parse(pattern).ok_or_else(invalid)?,
            registry,
            system: system.clone(),
        })
    }

    /// Returns `true` if the pattern matches `name`.
    #[must_use]
    pub fn matches(&self, name: &str) -> bool {
        self.pattern.matches(name)
    }

    /// Subscribes an actor to all matching topics until it unsubscribes or terminates. Subscribing
    /// again has no effect.
    ///
    /// # Errors
    ///
    /// Fails if the pattern has [too
    /// many](crate::system::ActorSystemBuilder::max_topic_subscribers) subscribers, there are [too
    /// many](crate::system::ActorSystemBuilder::max_topic_patterns) patterns, or the system has
    /// shut down.
    pub fn subscribe<P: Accepts<M>>(&self, actor: &ActorRef<P>) -> Result<(), TopicError> {
        self.subscribe_recipient(actor.recipient())
    }

    /// Like [`subscribe`](Self::subscribe), but takes a type-erased recipient.
    ///
    /// # Errors
    ///
    /// See [`subscribe`](Self::subscribe).
    pub fn subscribe_recipient(&self, recipient: Recipient<M>) -> Result<(), TopicError> {
        self.registry
            .subscribe(&self.system, &self.subject(), recipient, None)
    }

    /// Like [`Topic::subscribe_group`], but for all matching topics.
    ///
    /// # Errors
    ///
    /// Fails like [`subscribe`](Self::subscribe), or if the group name is invalid.
    pub fn subscribe_group<P: Accepts<M>>(
        &self,
        group: &str,
        actor: &ActorRef<P>,
    ) -> Result<(), TopicError> {
        let recipient = actor.recipient();
        self.registry
            .subscribe(&self.system, &self.subject(), recipient, Some(group))
    }

    /// Unsubscribes an actor from this pattern. Returns `false` if it was not subscribed.
    pub fn unsubscribe<P: Accepts<M>>(&self, actor: &ActorRef<P>) -> bool {
        self.unsubscribe_recipient(&actor.recipient())
    }

    /// Like [`unsubscribe`](Self::unsubscribe), but takes a type-erased recipient.
    pub fn unsubscribe_recipient(&self, recipient: &Recipient<M>) -> bool {
        let key = recipient.to_subscriber().key();
        self.registry.remove(&self.subject(), key, |_| true)
    }

    fn subject(&self) -> Subject {
        Subject::Pattern(self.pattern.clone())
    }
}

impl<M> Clone for TopicPattern<M> {
    fn clone(&self) -> Self {
        Self {
            pattern: self.pattern.clone(),
            registry: Arc::clone(&self.registry),
            system: self.system.clone(),
        }
    }
}

impl<M> fmt::Debug for TopicPattern<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let pattern = self.pattern.as_str();
        write!(f, "TopicPattern<{}>({pattern})", type_name::<M>())
    }
}

/// The result of publishing a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Published {
    /// The number of subscribers and groups that accepted the message.
    pub taken: usize,
    /// The number of subscribers and groups for which it was dropped.
    pub dropped: usize,
}

/// Statistics for a topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct TopicStats {
    /// The number of direct and pattern subscribers, counting each group member.
    pub subscribers: usize,
    /// The number of messages published.
    pub published: u64,
    /// The number of copies dropped for a subscriber or group.
    pub dropped: u64,
}

/// A subscriber of a topic.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct TopicSubscriber {
    /// The subscriber's path.
    pub path: ActorPath,
    /// The subscriber's group, if any.
    pub group: Option<String>,
    /// The number of messages dropped for this subscription, across all topics it matches.
    pub dropped: u64,
}
