//! The hooks through which `pubsub` extends topics to other nodes.

use std::sync::Arc;

use crate::pattern::topic::handle::{Published, Topic, TopicPattern};
use crate::pattern::topic::members::{Subject, Subscriber};
use crate::pattern::topic::name::Pattern;
use crate::pattern::topic::registry::{Registry, TopicError};
use crate::system::ActorSystem;
use crate::wire::stable_id;

/// Takes over [`Topic::publish`].
pub(crate) trait Relay<M>: Send + Sync {
    fn publish(&self, topic: &Topic<M>, message: M) -> Published;
}

/// Called under the registry's lock when a subscription begins or ends.
pub(crate) type Observer = Box<dyn Fn(Filter, Change) + Send + Sync>;

#[derive(Debug, Clone, Copy)]
pub(crate) struct Change {
    /// 1 for a new subscription, and -1 for one that ended.
    pub(crate) count: i64,
    pub(crate) may_be_durable: bool,
}

/// The ID of a group, or `None` for all subscribers outside of groups.
pub(crate) type Audience = Option<u64>;

/// A subscription without its actor.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Filter {
    pub(crate) is_pattern: bool,
    pub(crate) subject: Arc<str>,
    pub(crate) group: Option<Arc<str>>,
}

impl Filter {
    pub(super) fn of<M>(subscriber: &Subscriber<M>) -> Self {
        let (is_pattern, subject) = match &subscriber.subject {
            Subject::Name(name) => (false, Arc::clone(name)),
            Subject::Pattern(pattern) => (true, pattern.as_str().into()),
        };
        Self {
            is_pattern,
            subject,
            group: subscriber.group.clone(),
        }
    }

    pub(crate) fn matches(&self, name: &str) -> bool {
        Pattern::parse(&self.subject).is_some_and(|pattern| pattern.matches(name))
    }

    /// Returns the ID of the group, which is the same on every node.
    pub(crate) fn group_id(&self) -> Option<u64> {
        let group = self.group.as_ref()?;
        Some(stable_id(&format!(
            "{} {} {group}",
            self.is_pattern, self.subject
        )))
    }
}

/// A set of topics that is separate from the system's own.
pub(crate) struct Namespace<M> {
    registry: Arc<Registry<M>>,
    system: ActorSystem,
}

impl<M: Clone + Send + 'static> Namespace<M> {
    pub(crate) fn new(system: &ActorSystem, observer: Observer) -> Self {
        Self {
            registry: Arc::new(Registry::new(system.bounds(), Some(observer))),
            system: system.clone(),
        }
    }

    pub(crate) fn topic(
        &self,
        name: &str,
        relay: Option<Arc<dyn Relay<M>>>,
    ) -> Result<Topic<M>, TopicError> {
        Topic::new(&self.system, Arc::clone(&self.registry), name, relay)
    }

    pub(crate) fn topics(&self, pattern: &str) -> Result<TopicPattern<M>, TopicError> {
        TopicPattern::new(&self.system, Arc::clone(&self.registry), pattern)
    }

    pub(crate) fn close(&self) {
        self.registry.close();
    }
}
