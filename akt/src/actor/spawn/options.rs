//! Spawn options, allocated only when a spawn overrides a default.

use std::any::{Any, TypeId};
use std::sync::{Arc, Weak};
use std::time::Duration;

use crate::actor::call::request_attempt::RequestLink;
use crate::actor::cell::services::{AnyActivationSlot, Handoff, Owner};
use crate::actor::metrics::MetricsLevel;
use crate::actor::options::{Passivation, Requirement};
use crate::actor::path::ActorPath;
use crate::actor::refs::target::Activations;
use crate::base::backoff::Backoff;
use crate::supervision::{Directive, ErasedFailure, Restart};

/// An actor's supervision decider.
pub(crate) type Decide = Box<dyn Fn(&ErasedFailure) -> Directive + Send + Sync>;

/// The options of one actor.
pub(crate) struct Options {
    pub(crate) restart: Option<Restart>,
    pub(crate) decide: Option<Decide>,
    /// How often a first start that fails is tried again.
    pub(crate) start_retries: u32,
    pub(crate) start_backoff: Backoff,
    pub(crate) start_timeout: Option<Duration>,
    pub(crate) stop_timeout: Option<Duration>,
    /// The stash capacity.
    pub(crate) stash: Option<usize>,
    pub(crate) placed: Placed,
    pub(crate) dependencies: Dependencies,
}

/// Options that are needed only during the spawn.
#[derive(Default)]
pub(crate) struct Given {
    pub(crate) name: Option<String>,
    /// A path that is reserved already.
    pub(crate) path: Option<ActorPath>,
    pub(crate) identity: Option<Arc<dyn Any + Send + Sync>>,
    pub(crate) handoff: Option<Box<dyn Handoff>>,
    pub(crate) passivation: Option<Passivation>,
    pub(crate) evictable: bool,
    pub(crate) owner: Option<Arc<dyn Owner>>,
    #[cfg(feature = "cluster")]
    pub(crate) grant: Option<Arc<crate::actor::grant::Grant>>,
    pub(crate) slot: Option<Arc<dyn Activations>>,
    /// The slot of a reactivatable actor.
    pub(crate) reactivation: Option<Weak<dyn AnyActivationSlot>>,
    pub(crate) metrics: Option<MetricsLevel>,
    /// The link of the reference that the spawn returns.
    pub(crate) request: RequestLink,
}

/// An actor's dependencies, by type.
#[derive(Default, Clone)]
pub(crate) struct Dependencies(Vec<(TypeId, Arc<dyn Any + Send + Sync>)>);

impl Dependencies {
    /// Inserts a value, replacing any of the same type.
    pub(crate) fn insert<T: Send + Sync + 'static>(&mut self, value: Arc<T>) {
        let id = TypeId::of::<T>();
        self.0.retain(|(known, _)| *known != id);
        self.0.push((id, value));
    }

    pub(crate) fn get<T: Send + Sync + 'static>(&self) -> Option<Arc<T>> {
        let id = TypeId::of::<T>();
        let (_, value) = self.0.iter().find(|(known, _)| *known == id)?;
        Arc::clone(value).downcast().ok()
    }

    /// The first of these that is missing.
    pub(crate) fn missing(&self, required: &[Requirement]) -> Option<Requirement> {
        let is_missing = |wanted: &&Requirement| self.0.iter().all(|(id, _)| *id != wanted.id());
        required.iter().find(is_missing).copied()
    }
}

/// Which threads run an actor.
#[derive(Debug, Clone, Default)]
pub(crate) enum Placed {
    /// Those that run its parent, or the system's own.
    #[default]
    Around,
    /// Those of the dispatcher with this name.
    On(Arc<str>),
    /// One of its own.
    Pinned,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            restart: None,
            decide: None,
            start_retries: 0,
            start_backoff: Backoff::none(),
            start_timeout: None,
            stop_timeout: None,
            stash: None,
            placed: Placed::Around,
            dependencies: Dependencies::default(),
        }
    }
}
