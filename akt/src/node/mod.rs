//! The entry points of a program that uses grains. Requires the `cluster` feature.
//!
//! A [`Node`] starts an actor system, remoting, membership and grains in one step, and runs alone or
//! as a member of a cluster. A [`Client`] calls a cluster without joining it. See [`Node`] for an example.

mod accept;
#[cfg(feature = "admin")]
mod admin;
mod builder;
mod client;
#[cfg(feature = "datacenter")]
mod datacenter;
#[cfg(feature = "encryption")]
mod encryption;
mod environment;
mod error;
#[cfg(feature = "http")]
mod http;
#[cfg(feature = "persistence")]
mod index;
mod lock;
#[cfg(feature = "persistence")]
mod projection;
#[cfg(any(feature = "crdt", feature = "pubsub"))]
mod replication;
#[cfg(feature = "saga")]
mod saga;
#[cfg(feature = "persistence")]
mod schema;
mod settings;
#[cfg(feature = "persistence")]
mod stored;
mod summary;
#[cfg(feature = "persistence")]
mod task;
#[cfg(feature = "metrics")]
mod telemetry;

pub use builder::NodeBuilder;
pub use client::{Balancing, Client, ClientBuilder};
pub use error::NodeError;

use crate::actor::{GrainProtocol, RemoteFacet};
use crate::base::thread_safe::thread_safe;
use crate::cluster::Cluster;
use crate::grain::status::listing;
#[cfg(feature = "persistence")]
use crate::grain::{Calls, Transaction};
use crate::grain::{
    ClusterSchedule, ClusterSpawn, Grain, GrainExt, Grains, IsActiveError, ListPage,
};
use crate::remote::{LookupError, OperationError, Remote, Spawnable};
use crate::system::{ActorSystem, ShutdownReport};

/// A running node. Clones refer to the same node, and dropping them does not stop it.
///
/// # Examples
///
/// ```no_run
/// use akt::Node;
/// use akt::remote::Identity;
///
/// # async fn run() -> Result<(), Box<dyn std::error::Error>> {
/// let node = Node::builder("shop")
///     .listen("127.0.0.1:7001")
///     .seeds(["localhost:7000"])
///     .identity(Identity::development("a shared secret")?)
///     .start()
///     .await?;
/// node.terminated().await; // returns after SIGTERM, once the grains have moved
/// # Ok(()) }
/// ```
#[derive(Debug, Clone)]
pub struct Node {
    grains: Grains,
    #[cfg(feature = "datacenter")]
    datacenters: Option<crate::datacenter::Datacenters>,
    #[cfg(feature = "admin")]
    admin: Option<crate::admin::Admin>,
}

thread_safe! {
    Node {
        grains, #[cfg(feature = "datacenter")] datacenters, #[cfg(feature = "admin")] admin,
    }
}

impl Node {
    /// Returns a builder. `name` is the name of the actor system and the ID of the cluster, so all
    /// nodes of a cluster use the same one.
    pub fn builder(name: impl Into<String>) -> NodeBuilder {
        NodeBuilder::new(name.into())
    }

    /// Returns a reference to a grain. See [`GrainExt::grain`].
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example<Account: AccountGrain>(node: Node) -> Outcome {
    /// let account = node.grain::<Account>(7);
    /// let balance = account.deposit(30).await?; // The first call activates the grain.
    /// # Ok(()) }
    /// ```
    pub fn grain<G: Grain>(&self, key: G::Key) -> G::Ref {
        self.system().grain::<G>(key)
    }

    /// Returns a reference to a grain by its protocol. See [`ActorSystem::grain_as`].
    pub fn grain_as<C: GrainProtocol + ?Sized>(&self, key: C::Key) -> C::Ref {
        self.system().grain_as::<C>(key)
    }

    /// Returns `true` if the grain is active on any node, without activating it.
    ///
    /// # Errors
    /// See [`Grains::is_active`].
    pub async fn is_active<G: Grain>(&self, key: &G::Key) -> Result<bool, IsActiveError> {
        self.grains.is_active::<G>(key).await
    }

    /// Lists the running actors of all members by path, except for grains and their children.
    ///
    /// `after` is `None` or the previous page's [`next`](ListPage::next). `limit` counts paths, and is
    /// clamped to between 1 and 10,000. For each page, every member visits all of its actors. A
    /// listing is not a snapshot: it can miss an actor that starts or moves meanwhile.
    ///
    /// # Errors
    /// Fails if a member cannot be asked.
    pub async fn list_actors(
        &self,
        after: Option<String>,
        limit: usize,
    ) -> Result<ListPage<String>, OperationError> {
        listing::actors(self.system(), after, limit).await
    }

    /// Lists the active grains of a kind, in pages like [`list_actors`](Self::list_actors). This
    /// does not delay their passivation.
    ///
    /// # Errors
    /// Fails if a host of the kind cannot be asked.
    pub async fn list_active<G: Grain>(
        &self,
        after: Option<G::Key>,
        limit: usize,
    ) -> Result<ListPage<G::Key>, OperationError> {
        listing::active::<G>(self.system(), after, limit).await
    }

    /// Combines calls to durable grains into a [`Transaction`]. Await it for their replies.
    #[cfg(feature = "persistence")]
    pub fn transaction<C: Calls>(&self, calls: C) -> Transaction<C::Output, C::Error> {
        self.system().transaction(calls)
    }

    /// Spawns an actor somewhere in the cluster, optionally with a cluster-wide name. See
    /// [`Grains::spawn`].
    pub fn spawn_global<A: Spawnable>(&self, args: A::Args) -> ClusterSpawn<A> {
        self.grains.spawn(args)
    }

    /// Looks up an actor by its cluster-wide name. The reference follows the actor when it moves.
    ///
    /// # Errors
    /// See [`Grains::lookup`].
    pub async fn lookup_global<A: RemoteFacet<Protocol: Send> + ?Sized>(
        &self,
        path: &str,
    ) -> Result<A::Ref, OperationError> {
        self.grains.lookup::<A>(path).await
    }

    /// Looks up an actor by the name or path that it has on its own node. It asks each member, this
    /// one first, until one has it. The reference does not follow a relocation.
    ///
    /// # Errors
    /// Fails if no reachable member has such an actor.
    pub async fn lookup_on_members<A: RemoteFacet + ?Sized>(
        &self,
        name: &str,
    ) -> Result<A::Ref, LookupError> {
        if let Some(actor) = self.system().find::<A>(name) {
            return Ok(actor);
        }
        let addr = self.cluster().local_node().addr;
        let Some(remote) = self.remote() else {
            let name = name.to_owned();
            return Err(LookupError::NoSuchActor { addr, name });
        };
        let members = self.cluster().members();
        let mut others: Vec<_> = members.iter().map(|member| member.node.addr).collect();
        others.retain(|other| *other != addr);
        client::lookup_on::<A>(remote, others, addr, name).await
    }

    /// Refers to the cluster-wide schedule with this name.
    pub fn schedule(&self, name: impl Into<String>) -> ClusterSchedule {
        self.grains.schedule(name)
    }

    /// Returns the actor system.
    #[must_use]
    pub fn system(&self) -> &ActorSystem {
        self.cluster().system()
    }

    /// Returns the node's remoting, or `None` if it does not listen.
    #[must_use]
    pub fn remote(&self) -> Option<&Remote> {
        self.cluster().remote()
    }

    /// Returns the node's cluster membership.
    #[must_use]
    pub fn cluster(&self) -> &Cluster {
        self.grains.cluster()
    }

    /// Returns the grain service.
    #[must_use]
    pub fn grains(&self) -> &Grains {
        &self.grains
    }

    /// Hands off the grains, leaves the cluster and stops all actors.
    pub async fn shutdown(&self) -> ShutdownReport {
        self.system().shutdown().await
    }

    /// Waits until the node has shut down, by a signal or by [`shutdown`](Self::shutdown).
    pub async fn terminated(&self) -> ShutdownReport {
        self.system().terminated().await
    }
}
