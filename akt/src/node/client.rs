//! [`Client`], which calls a cluster's actors and grains without being a member.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use futures_core::future::BoxFuture;

use crate::actor::{GrainProtocol, RemoteFacet};
use crate::grain::client::Members;
use crate::grain::status::listing;
#[cfg(feature = "persistence")]
use crate::grain::{Calls, Transaction};
use crate::grain::{ClusterSpawn, Grain, GrainExt, IsActiveError, ListPage, Placement, is_active};
use crate::node::builder::ShutdownOnDrop;
use crate::node::error::{NodeError, invalid};
use crate::remote::{
    Identity, LookupError, NAMED, OperationError, Remote, RemoteBuilder, RemoteSpawn, Spawnable,
    Transport, dns, untyped_reference,
};
use crate::system::{ActorSystem, ShutdownReport};

/// How a [`Client`] selects the member for a lookup or a spawn.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub enum Balancing {
    /// Each member in turn.
    #[default]
    RoundRobin,
    /// A random member.
    Random,
    /// The member with the fewest actors and grain activations.
    LeastLoad,
}

/// A connection to a cluster from a process that is not a member.
///
/// It hosts no grains, accepts no connections, and learns of the members from its contact points.
/// Clones share the client, which runs until [`shutdown`](Self::shutdown).
///
/// When grains move, the client holds new calls to keep them in order. That takes three round trips, or a
/// connection timeout if a member crashes meanwhile. A leaving member waits up to 5 seconds for its clients
/// to switch.
///
/// ```
/// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
/// # async fn example<Account: AccountGrain>() -> Outcome {
/// let identity = Identity::from_files("ca.crt", "client.crt", "client.key")?;
/// let client = akt::Client::builder("bank").contacts(["node-1:7001"]).identity(identity).start().await?;
/// let balance = client.grain::<Account>(7).balance().await?;
/// # Ok(()) }
/// ```
#[derive(Clone)]
pub struct Client {
    members: Arc<Members>,
    balancing: Balancing,
    turn: Arc<AtomicUsize>,
}

/// Configures and starts a [`Client`].
#[derive(Debug)]
#[must_use]
pub struct ClientBuilder {
    name: String,
    contacts: Vec<String>,
    remote: RemoteBuilder,
    balancing: Balancing,
}

impl ClientBuilder {
    /// Sets the nodes to connect through, as `host:port`. One reachable node is enough.
    pub fn contacts(mut self, contacts: impl IntoIterator<Item: ToString>) -> Self {
        self.contacts = contacts
            .into_iter()
            .map(|contact| contact.to_string())
            .collect();
        self
    }

    /// Sets the certificates for mutual TLS. Required.
    pub fn identity(self, identity: Identity) -> Self {
        self.remote(|remote| remote.identity(identity))
    }

    /// Selects UDP, which is the default, or TCP. The members must accept it.
    pub fn transport(self, transport: Transport) -> Self {
        self.remote(|remote| remote.transport(transport))
    }

    /// Sets the balancing strategy. Defaults to round-robin.
    pub fn balancing(mut self, balancing: Balancing) -> Self {
        self.balancing = balancing;
        self
    }

    /// Changes other settings of remoting. For an IPv6 cluster, bind `[::]:0`.
    pub fn remote(mut self, configure: impl FnOnce(RemoteBuilder) -> RemoteBuilder) -> Self {
        self.remote = configure(self.remote);
        self
    }

    /// Connects to the cluster.
    ///
    /// # Errors
    /// Fails if a setting is invalid or no contact point accepts the connection.
    pub async fn start(self) -> Result<Client, NodeError> {
        self.start_boxed().await
    }

    // An `async fn` would be compiled again in every crate that awaits it.
    #[inline(never)]
    fn start_boxed(self) -> BoxFuture<'static, Result<Client, NodeError>> {
        Box::pin(async move {
            if self.contacts.is_empty()
                || !self
                    .contacts
                    .iter()
                    .all(|contact| dns::is_host_port(contact))
            {
                return Err(invalid(
                    "contacts",
                    format!("{:?}: expected one or more host:port", self.contacts),
                ));
            }
            let system = ActorSystem::builder(self.name).start()?;
            let mut guard = ShutdownOnDrop(Some(&system));
            let remote = self.remote.client().start(&system).await?;
            let first = remote.connect_any(&self.contacts).await?;
            let members = Members::start(&remote, self.contacts, first).await;
            guard.0 = None;
            Ok(Client {
                members,
                balancing: self.balancing,
                turn: Arc::default(),
            })
        })
    }
}

impl Client {
    /// Returns a builder for a client of the cluster with this name.
    pub fn builder(cluster: impl Into<String>) -> ClientBuilder {
        let name = cluster.into();
        ClientBuilder {
            remote: Remote::builder().cluster_id(&name),
            name,
            contacts: Vec::new(),
            balancing: Balancing::default(),
        }
    }

    /// Returns a reference to a grain.
    ///
    /// An ask that was certainly not delivered is retried through the other members until the
    /// remoting timeout, possibly behind later calls.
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
    /// Fails like [`Grains::is_active`](crate::grain::Grains::is_active), or if the hosts'
    /// [policy](RemoteBuilder::authorize_call) does not allow the method `akt/is_active`.
    pub async fn is_active<G: Grain>(&self, key: &G::Key) -> Result<bool, IsActiveError> {
        is_active::<G>(self.system(), key).await
    }

    /// Lists the running actors of all members. See [`Node::list_actors`](crate::Node::list_actors).
    ///
    /// # Errors
    /// Also fails without the [`MANAGE`](crate::remote::Permissions::MANAGE) permission, or if a
    /// [policy](RemoteBuilder::authorize_call) refuses the method `akt/list` for the empty kind.
    pub async fn list_actors(
        &self,
        after: Option<String>,
        limit: usize,
    ) -> Result<ListPage<String>, OperationError> {
        listing::actors(self.system(), after, limit).await
    }

    /// Lists the active grains of a kind. See [`Node::list_active`](crate::Node::list_active).
    ///
    /// # Errors
    /// Fails like [`list_actors`](Self::list_actors), but the policy sees the grain's kind. A kind
    /// with an `#[on(call)]` hook can be listed only if there is a policy.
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

    /// Looks up an actor by the name or path that it has on its own node. It asks each member, in
    /// balancing order, until one has it. The reference does not follow a relocation.
    ///
    /// # Errors
    /// Fails if no reachable member has such an actor.
    pub async fn lookup_on_members<A: RemoteFacet + ?Sized>(
        &self,
        name: &str,
    ) -> Result<A::Ref, LookupError> {
        let members = self.balanced();
        lookup_on::<A>(self.remote(), members, self.members.fallback(), name).await
    }

    /// Looks up an actor by its cluster-wide name. The reference follows the actor when it moves.
    ///
    /// # Errors
    /// Returns [`OperationError::NoSuchActor`] if there is no such actor of this type.
    pub async fn lookup_global<A: RemoteFacet + ?Sized>(
        &self,
        path: &str,
    ) -> Result<A::Ref, OperationError> {
        let path = path.strip_prefix("/user/").unwrap_or(path);
        let actor = untyped_reference(self.remote(), NAMED, path.into());
        if crate::grain::named::check(&actor).await? {
            Ok(A::reference(actor))
        } else {
            Err(OperationError::NoSuchActor)
        }
    }

    /// Spawns an actor somewhere in the cluster, like [`Node::spawn_global`](crate::Node::spawn_global).
    /// It needs the [`SPAWN`](crate::remote::Permissions::SPAWN) permission.
    pub fn spawn_global<A: Spawnable>(&self, args: A::Args) -> ClusterSpawn<A> {
        let placement = match self.balancing {
            Balancing::RoundRobin => Placement::RoundRobin,
            Balancing::Random => Placement::Random,
            Balancing::LeastLoad => Placement::LeastLoad,
        };
        ClusterSpawn::from_client(Arc::clone(&self.members), args).placement(placement)
    }

    /// Calls [`Remote::spawn`] on the first member, in balancing order, that has registered the kind.
    ///
    /// A name is unique only on that member. For a cluster-wide one, use
    /// [`spawn_global`](Self::spawn_global).
    pub fn spawn<A: Spawnable>(&self, args: A::Args) -> RemoteSpawn<A> {
        let nodes = self.balanced();
        if let Some(first) = nodes.first() {
            self.members.add_load(*first);
        }
        self.remote().spawn_on_first(nodes, args)
    }

    /// Returns the advertised addresses of the reachable members.
    pub fn members(&self) -> Vec<SocketAddr> {
        self.members
            .loads()
            .into_iter()
            .map(|(addr, _)| addr)
            .collect()
    }

    /// Returns the client's remoting, for operations on a particular node or actor.
    pub fn remote(&self) -> &Remote {
        &self.members.remote
    }

    /// Returns the client's actor system.
    pub fn system(&self) -> &ActorSystem {
        self.remote().system()
    }

    /// Sends what is queued, disconnects, and stops the client's actors.
    pub async fn shutdown(&self) -> ShutdownReport {
        self.system().shutdown().await
    }

    fn balanced(&self) -> Vec<SocketAddr> {
        let mut members = self.members.loads();
        let start = match self.balancing {
            Balancing::Random => usize::try_from(self.system().random()).unwrap_or(0),
            _ => self.turn.fetch_add(1, Ordering::Relaxed),
        };
        let Some(start) = start.checked_rem(members.len()) else {
            return vec![self.members.fallback()];
        };
        members.rotate_left(start);
        if self.balancing == Balancing::LeastLoad {
            members.sort_by_key(|(_, load)| *load);
        }
        members.into_iter().map(|(addr, _)| addr).collect()
    }
}

/// Asks `members` in order. If none has the actor, the error names the node at `origin`.
pub(super) async fn lookup_on<A: RemoteFacet + ?Sized>(
    remote: &Remote,
    members: Vec<SocketAddr>,
    origin: SocketAddr,
    name: &str,
) -> Result<A::Ref, LookupError> {
    let mut failure = LookupError::NoSuchActor {
        addr: origin,
        name: name.to_owned(),
    };
    for addr in members {
        match remote.lookup::<A>(addr, name).await {
            Ok(actor) => return Ok(actor),
            Err(LookupError::NoSuchActor { .. }) => {}
            Err(error) => failure = error,
        }
    }
    Err(failure)
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client")
            .field("members", &self.members())
            .finish_non_exhaustive()
    }
}
