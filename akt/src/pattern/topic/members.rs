//! Subscriber sets and the per-topic routes built from them.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use crate::actor::{Recipient, SendFault};
use crate::dispatch::task;
use crate::pattern::topic::name::Pattern;
use crate::pattern::topic::relay::Filter;
use crate::pattern::topic::rotation::Rotation;

/// Identifies an actor by whether it is local and by its UID.
pub(super) type Key = (bool, u64);

/// The topic name or pattern of a subscription.
#[derive(Clone)]
pub(super) enum Subject {
    Name(Arc<str>),
    Pattern(Pattern),
}

/// One subscription of one actor.
pub(super) struct Subscriber<M> {
    /// Distinguishes this subscription from earlier ones of the same actor.
    pub(super) id: u64,
    pub(super) subject: Subject,
    pub(super) key: Key,
    pub(super) recipient: Recipient<M>,
    pub(super) group: Option<Arc<str>>,
    /// Determined once, so that the end of the subscription is reported like its beginning.
    pub(super) may_be_durable: bool,
    dropped: AtomicU64,
    /// The task that watches the actor for termination.
    watch: OnceLock<task::AbortHandle>,
}

/// The result of sending to one subscriber.
pub(super) enum Sent<M> {
    Taken,
    /// The send failed, but the subscription remains.
    Refused(SendFault, M),
    /// The actor has terminated.
    Gone(M),
}

impl<M: Send + 'static> Subscriber<M> {
    pub(super) fn new(
        id: u64,
        subject: Subject,
        recipient: Recipient<M>,
        group: Option<Arc<str>>,
    ) -> Self {
        Self {
            id,
            subject,
            key: recipient.key(),
            may_be_durable: recipient.may_be_durable(),
            recipient,
            group,
            dropped: AtomicU64::new(0),
            watch: OnceLock::new(),
        }
    }

    /// Sends without recording a dead letter, since a terminated actor is no longer a subscriber.
    pub(super) fn send(&self, message: M) -> Sent<M> {
        match self.recipient.offer(message) {
            Ok(()) => Sent::Taken,
            Err(unsent) => match unsent.fault {
                SendFault::Stopped | SendFault::NoSuchActor => Sent::Gone(unsent.message),
                fault => Sent::Refused(fault, unsent.message),
            },
        }
    }

    pub(super) fn dropped(&self) -> u64 {
        self.dropped.load(Ordering::Relaxed)
    }

    pub(super) fn count_dropped(&self) {
        self.dropped.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn watched_by(&self, task: task::AbortHandle) {
        let _ = self.watch.set(task);
    }
}

impl<M> Drop for Subscriber<M> {
    fn drop(&mut self) {
        if let Some(watch) = self.watch.get() {
            watch.abort();
        }
    }
}

/// A group: each message goes to one of its members.
pub(super) struct Group<M> {
    /// See [`Filter::group_id`].
    pub(super) id: u64,
    /// They change only under the registry's lock.
    pub(super) members: Rotation<Key, Arc<Subscriber<M>>>,
}

/// The subscribers of one name or pattern.
pub(super) struct Members<M> {
    singles: BTreeMap<Key, Arc<Subscriber<M>>>,
    groups: BTreeMap<Arc<str>, Arc<Group<M>>>,
    count: usize,
}

impl<M> Default for Members<M> {
    fn default() -> Self {
        Self {
            singles: BTreeMap::new(),
            groups: BTreeMap::new(),
            count: 0,
        }
    }
}

impl<M> Members<M> {
    pub(super) fn len(&self) -> usize {
        self.count
    }

    pub(super) fn holds(&self, key: Key, group: Option<&str>) -> bool {
        match group {
            None => self.singles.contains_key(&key),
            Some(group) => {
                let group = self.groups.get(group);
                group.is_some_and(|group| group.members.get(key).is_some())
            }
        }
    }

    /// Adds a subscriber, for which [`holds`](Self::holds) must be `false`.
    pub(super) fn add(&mut self, subscriber: Arc<Subscriber<M>>) {
        self.count += 1;
        let Some(name) = &subscriber.group else {
            self.singles.insert(subscriber.key, subscriber);
            return;
        };
        let group = self.groups.entry(Arc::clone(name)).or_insert_with(|| {
            Arc::new(Group {
                id: Filter::of(&subscriber).group_id().unwrap_or_default(),
                members: Rotation::new(),
            })
        });
        group.members.insert(subscriber.key, subscriber);
    }

    /// Removes and returns an actor's subscriptions that match `is_meant`.
    pub(super) fn take(
        &mut self,
        key: Key,
        is_meant: impl Fn(&Subscriber<M>) -> bool,
    ) -> Vec<Arc<Subscriber<M>>> {
        let mut taken = Vec::new();
        for group in self.groups.values() {
            if group.members.get(key).is_some_and(|known| is_meant(&known)) {
                taken.extend(group.members.remove(key));
            }
        }
        if self.singles.get(&key).is_some_and(|known| is_meant(known)) {
            taken.extend(self.singles.remove(&key));
        }
        self.groups.retain(|_, group| group.members.len() > 0);
        self.count -= taken.len();
        taken
    }
}

/// A snapshot of a topic's destinations. It shares the groups with the registry, so their members are current.
pub(super) struct Routes<M> {
    pub(super) singles: Vec<Arc<Subscriber<M>>>,
    pub(super) groups: Vec<Arc<Group<M>>>,
}

impl<M> Routes<M> {
    /// The routes to the members of a name and of the patterns that match it.
    pub(super) fn to<'a>(all: impl Iterator<Item = &'a Members<M>>) -> Self
    where
        M: 'a,
    {
        // Deduplicate by actor, so that overlapping subscriptions deliver a message once.
        let mut singles = BTreeMap::new();
        let mut groups = Vec::new();
        for members in all {
            for (key, single) in &members.singles {
                singles.entry(*key).or_insert_with(|| Arc::clone(single));
            }
            groups.extend(members.groups.values().cloned());
        }
        Self {
            singles: singles.into_values().collect(),
            groups,
        }
    }

    /// Iterates over all subscribers, including group members.
    pub(super) fn subscribers(&self) -> impl Iterator<Item = Arc<Subscriber<M>>> {
        let grouped = self.groups.iter().flat_map(|group| group.members.all());
        self.singles.iter().cloned().chain(grouped)
    }

    /// Returns the number of those subscribers.
    pub(super) fn count(&self) -> usize {
        let grouped = self.groups.iter().map(|group| group.members.len());
        self.singles.len() + grouped.sum::<usize>()
    }
}
