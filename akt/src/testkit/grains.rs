//! Grains and sagas in a test, on a single node without sockets.

use std::sync::Arc;

use crate::actor::GrainProtocol;
use crate::cluster::Cluster;
use crate::grain::{Grain, GrainExt, GrainSpec, Grains, GrainsBuilder};
#[cfg(feature = "saga")]
use crate::saga::{Saga, SagaExt, SagaRef};
use crate::system::ActorSystem;
use crate::testkit::{TestKit, TestKitBuilder};

pub(super) type Register = Arc<dyn Fn(GrainsBuilder) -> GrainsBuilder>;

impl TestKitBuilder {
    /// Hosts grains of this kind. Durable ones use an in-memory store, and their reminders follow
    /// virtual time.
    pub fn grain<G: GrainSpec>(self) -> Self {
        self.grains(GrainsBuilder::register::<G>)
    }

    /// Runs sagas of this kind.
    #[cfg(feature = "saga")]
    pub fn saga<S: Saga>(self) -> Self {
        self.grains(GrainsBuilder::register_saga::<S>)
    }

    /// Runs durable tasks of this type.
    #[cfg(feature = "persistence")]
    pub fn task<T: crate::grain::Task>(self) -> Self {
        self.grains(GrainsBuilder::register_task::<T>)
    }

    /// Configures the grain service, for example to register a kind with a factory.
    pub fn grains(mut self, configure: impl Fn(GrainsBuilder) -> GrainsBuilder + 'static) -> Self {
        self.kinds.push(Arc::new(configure));
        self
    }
}

impl TestKit {
    /// Returns a reference to a grain, whose kind [`TestKitBuilder::grain`] has registered.
    pub fn grain<G: Grain>(&self, key: G::Key) -> G::Ref {
        self.system().grain::<G>(key)
    }

    /// Returns a reference to a grain by its protocol. See [`ActorSystem::grain_as`].
    pub fn grain_as<C: GrainProtocol + ?Sized>(&self, key: C::Key) -> C::Ref {
        self.system().grain_as::<C>(key)
    }

    /// Refers to an index of a kind that [`TestKitBuilder::grain`] has registered.
    #[cfg(feature = "persistence")]
    #[must_use]
    pub fn index<G: Grain, V>(
        &self,
        index: crate::persistence::Index<G, V>,
    ) -> crate::grain::durable::index::IndexReader<G::Key, V> {
        self.system().index(index)
    }

    /// Returns a reference to a saga, whose kind [`TestKitBuilder::saga`] has registered.
    #[cfg(feature = "saga")]
    pub fn saga<S: Saga>(&self, id: impl Into<String>) -> SagaRef<S> {
        self.system().saga(id)
    }
}

/// Starts the grain service, unless the test has no kinds. Its timers would hide a stuck test.
#[allow(clippy::panic, reason = "this is how a test fails")]
pub(super) async fn start(system: &ActorSystem, kinds: &[Register]) {
    if kinds.is_empty() {
        return;
    }
    #[cfg(feature = "saga")]
    crate::saga::always_replay(system);
    let grains = Grains::builder(&Cluster::single_node(system));
    let grains = kinds.iter().fold(grains, |grains, add| add(grains));
    #[cfg(feature = "persistence")]
    if let Err(error) = grains.check_store().await {
        panic!("failed to open the test's store: {error}");
    }
    match grains.start() {
        Ok(grains) => grains.ready().await,
        Err(error) => panic!("failed to start the test's grains: {error}"),
    }
}
