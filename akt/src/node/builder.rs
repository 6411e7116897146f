//! The builder of a [`Node`].

use std::fmt;
use std::time::Duration;

use futures_core::future::BoxFuture;

use crate::base::{limits, time};
use crate::cluster::{Cluster, ClusterBuilder, JoinError};
use crate::dispatch::task;
use crate::grain::{Grain, GrainKind, GrainSpec, Grains, GrainsBuilder};
use crate::node::Node;
use crate::node::environment::{self, NETWORK_VARIABLES};
use crate::node::error::{NodeError, invalid};
use crate::node::settings::{ADMIN_VARIABLES, Address, Settings, refuse_if_set};
#[cfg(feature = "persistence")]
use crate::projection::{Added, Definition};
use crate::remote::{
    ActorKind, Identity, Remote, RemoteBuilder, RemoteError, Spawnable, Transport,
};
use crate::system::{ActorSystem, ActorSystemBuilder};

const NEEDS_LISTEN: &str = "requires `listen` or AKT_LISTEN";

type Register = Box<dyn FnOnce(GrainsBuilder) -> GrainsBuilder + Send>;

/// Configures and starts a [`Node`].
///
/// Environment variables override the settings made in code. The start fails if an `AKT_*` variable is
/// unknown, empty or quoted, or if this node cannot obey it.
///
/// | Variable | Setting |
/// |---|---|
/// | `AKT_LISTEN` | [`listen`](Self::listen) |
/// | `AKT_ADVERTISE` | [`advertise`](Self::advertise) |
/// | `AKT_TRANSPORT` | [`transport`](Self::transport): `udp`, `tcp`, `udp+tcp` or `tcp+udp` |
/// | `AKT_SEEDS` | [`seeds`](Self::seeds), separated by commas |
/// | `AKT_EXPECTED_SIZE` | [`expected_size`](Self::expected_size) |
/// | `AKT_DATA_DIR` | [`data_dir`](Self::data_dir) |
/// | `AKT_ROLES` | [`roles`](Self::roles), separated by commas |
/// | `AKT_WEIGHT` | [`weight`](Self::weight) |
/// | `AKT_NODE_NAME` | [`node_name`](Self::node_name) |
/// | `AKT_APP_VERSION` | [`app_version`](Self::app_version) |
/// | `AKT_TLS_CA`, `AKT_TLS_CERT`, `AKT_TLS_KEY` | paths of the files for [`Identity::from_pem`] |
/// | `AKT_TLS_CRL` | [`Identity::with_crl_file`] |
/// | `AKT_STORE` | `store`, with the feature `persistence` |
/// | `AKT_ACCEPT_SCHEMA` | `accept_schema`, separated by commas |
/// | `AKT_TLS_SERVER_NAME` | [`Identity::server_name`] |
/// | `AKT_DEV_SECRET` | [`Identity::development`] |
/// | `AKT_JOIN_TIMEOUT` | [`join_timeout`](Self::join_timeout), such as `30s` |
/// | `AKT_DOWN_AFTER` | [`ClusterBuilder::down_after`]; members are suspected after half of it |
/// | `AKT_FAST_CRASH_DETECTION` | [`ClusterBuilder::fast_crash_detection`]: `true` or `false` |
/// | `AKT_GOSSIP_INTERVAL` | [`ClusterBuilder::gossip_interval`] |
/// | `AKT_LEASE` | [`lease`](Self::lease) |
/// | `AKT_SHUTDOWN_TIMEOUT` | [`ActorSystemBuilder::shutdown_timeout`] |
/// | `AKT_ADMIN_LISTEN`, `AKT_ADMIN_TOKEN`, `AKT_ADMIN_TOKEN_FILE` | `admin`, with the feature `admin` |
#[must_use = "the node does not run until `start` is awaited"]
pub struct NodeBuilder {
    settings: Settings,
    pub(super) system: ActorSystemBuilder,
    remote: RemoteBuilder,
    cluster: ClusterBuilder,
    #[cfg(feature = "metrics")]
    pub(super) telemetry: super::telemetry::Telemetry,
    pub(super) kinds: Vec<Register>,
    #[cfg(feature = "datacenter")]
    pub(super) datacenter: Option<crate::datacenter::DatacenterConfig>,
    #[cfg(feature = "persistence")]
    pub(super) projections: Vec<Definition>,
    #[cfg(any(feature = "crdt", feature = "pubsub"))]
    pub(super) replication: super::replication::Services,
    pub(super) reads_env: bool,
    handles_signals: bool,
    #[cfg(feature = "admin")]
    pub(super) admin: Option<crate::admin::AdminBuilder>,
}

impl NodeBuilder {
    pub(super) fn new(name: String) -> Self {
        Self {
            settings: Settings::default(),
            remote: Remote::builder().cluster_id(&name),
            system: ActorSystem::builder(name),
            cluster: Cluster::builder(),
            #[cfg(feature = "metrics")]
            telemetry: Default::default(),
            kinds: Vec::new(),
            #[cfg(feature = "datacenter")]
            datacenter: None,
            #[cfg(feature = "persistence")]
            projections: Vec::new(),
            #[cfg(any(feature = "crdt", feature = "pubsub"))]
            replication: Default::default(),
            reads_env: true,
            handles_signals: true,
            #[cfg(feature = "admin")]
            admin: None,
        }
    }

    /// Sets the address to listen on, as `host:port`.
    ///
    /// Without it, the node runs its grains in this process and needs no socket or identity.
    pub fn listen(mut self, addr: impl ToString) -> Self {
        self.settings.listen = Some(Address::new("listen", addr));
        self
    }

    /// Sets the address that other nodes connect to. Required when listening on `0.0.0.0` or `::`.
    pub fn advertise(mut self, addr: impl ToString) -> Self {
        self.settings.advertise = Some(Address::new("advertise", addr));
        self
    }

    /// Selects UDP, which is the default, or TCP for networks that do not carry UDP.
    pub fn transport(self, transport: Transport) -> Self {
        self.remote(|remote| remote.transport(transport))
    }

    /// Sets the nodes to join through, as `host:port`. Names are resolved continuously.
    ///
    /// Give every node the same list. A new cluster forms once a majority of the seeds is running.
    pub fn seeds(mut self, seeds: impl IntoIterator<Item: ToString>) -> Self {
        self.settings.seeds = seeds
            .into_iter()
            .map(|seed| Address::new("seeds", seed))
            .collect();
        self
    }

    /// Sets the certificates for mutual TLS. Required with [`listen`](Self::listen).
    pub fn identity(mut self, identity: Identity) -> Self {
        self.settings.identity = Some(identity);
        self
    }

    /// Sets the name in member lists. Defaults to the node's address.
    pub fn node_name(mut self, name: impl Into<String>) -> Self {
        self.settings.node_name = Some(name.into());
        self
    }

    /// Sets how long to wait for a cluster to respond or form. Defaults to 30 seconds.
    pub fn join_timeout(mut self, timeout: Duration) -> Self {
        self.settings.join_timeout = Some(timeout);
        self
    }

    /// Sets the store of durable grains, by URL or value.
    ///
    /// `AKT_STORE` overrides the URL of a file or a server. Beside a store in memory, or one that the
    /// program has opened, that variable fails the start, so that a test never writes to production.
    ///
    /// The default is the SQLite file `akt-data/<name>.db`, which only the nodes of one host can share.
    #[cfg(feature = "persistence")]
    pub fn store(mut self, store: impl Into<crate::persistence::StoreSource>) -> Self {
        self.system = self.system.store(store);
        self
    }

    /// Hosts grains of this kind, and creates them with `Default`.
    pub fn grain<G: GrainSpec>(self) -> Self {
        self.grain_kind(GrainKind::<G>::default())
    }

    /// Hosts grains of this kind, and creates them with `factory`. See [`GrainKind::new`].
    ///
    /// ```
    /// # mod fixtures { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/fixtures.rs.in")); } use fixtures::*;
    /// # async fn example<Account: AccountGrain>(currency: String) -> Outcome {
    /// let builder = Node::builder("bank").grain_with::<Account>(move |_key| Account::new(currency.clone()));
    /// # Ok(()) }
    /// ```
    pub fn grain_with<G: Grain>(
        self,
        factory: impl Fn(&G::Key) -> G + Send + Sync + 'static,
    ) -> Self {
        self.grain_kind(GrainKind::new(factory))
    }

    /// Hosts grains of this kind, with options such as [state migration](GrainKind::migrate).
    pub fn grain_kind<G: Grain>(self, kind: GrainKind<G>) -> Self {
        self.erased_kind(kind.erased)
    }

    fn erased_kind(mut self, kind: crate::grain::Registration) -> Self {
        self.kinds
            .push(Box::new(|grains| grains.register_erased(kind)));
        self
    }

    /// Finds other nodes through `provider`. See [`ClusterBuilder::discovery`].
    pub fn discovery(self, provider: impl crate::cluster::discovery::Discovery) -> Self {
        self.cluster(|cluster| cluster.discovery(provider))
    }

    /// Sets the size of a new cluster. See [`ClusterBuilder::expected_size`].
    pub fn expected_size(self, nodes: usize) -> Self {
        self.cluster(|cluster| cluster.expected_size(nodes))
    }

    /// Sets this node's own directory. See [`ClusterBuilder::data_dir`].
    pub fn data_dir(self, path: impl Into<std::path::PathBuf>) -> Self {
        self.cluster(|cluster| cluster.data_dir(path))
    }

    /// Shortens this node's lease, for faster failover. See [`ClusterBuilder::lease`].
    pub fn lease(self, length: Duration) -> Self {
        self.cluster(|cluster| cluster.lease(length))
    }

    /// Sets the node's roles. See [`ClusterBuilder::roles`].
    pub fn roles(self, roles: impl IntoIterator<Item: ToString>) -> Self {
        self.cluster(|cluster| cluster.roles(roles))
    }

    /// Sets the node's share of the grains. See [`GrainsBuilder::weight`].
    pub fn weight(self, weight: u32) -> Self {
        self.grains(move |grains| grains.weight(weight))
    }

    /// States the application's version. See [`ClusterBuilder::app_version`].
    pub fn app_version(self, version: impl Into<String>) -> Self {
        self.cluster(|cluster| cluster.app_version(version))
    }

    /// Keeps the grain with this key running on one node. See [`GrainKind::singleton`].
    pub fn singleton<G: GrainSpec>(self, key: <G as GrainSpec>::Key) -> Self {
        self.grain_kind(GrainKind::<G>::default().singleton(key))
    }

    /// Lets [`Node::spawn_global`] and clients place actors of this kind on this node.
    pub fn actor<A: Spawnable>(self, kind: ActorKind<A>) -> Self {
        self.grains(|grains| grains.register_actor(kind))
    }

    /// Changes other settings of the grain service.
    pub fn grains(
        mut self,
        configure: impl FnOnce(GrainsBuilder) -> GrainsBuilder + Send + 'static,
    ) -> Self {
        self.kinds.push(Box::new(configure));
        self
    }

    /// Changes other settings of the actor system.
    pub fn system(
        mut self,
        configure: impl FnOnce(ActorSystemBuilder) -> ActorSystemBuilder,
    ) -> Self {
        self.system = configure(self.system);
        self
    }

    /// Changes other settings of remoting.
    pub fn remote(mut self, configure: impl FnOnce(RemoteBuilder) -> RemoteBuilder) -> Self {
        self.remote = configure(self.remote);
        self
    }

    /// Changes other settings of membership.
    pub fn cluster(mut self, configure: impl FnOnce(ClusterBuilder) -> ClusterBuilder) -> Self {
        self.cluster = configure(self.cluster);
        self
    }

    /// Sets whether `AKT_*` environment variables are read. Defaults to `true`.
    pub fn read_env(mut self, enabled: bool) -> Self {
        self.reads_env = enabled;
        self
    }

    /// Sets whether SIGTERM and Ctrl-C shut the node down. Defaults to `true`.
    ///
    /// The signals then no longer end the process, so `main` should return after
    /// [`Node::terminated`].
    pub fn handle_signals(mut self, enabled: bool) -> Self {
        self.handles_signals = enabled;
        self
    }

    /// Starts the node, and returns when it has joined its cluster and announced its kinds.
    ///
    /// # Errors
    /// Fails if a setting is invalid, the socket cannot be bound, or no seed responds.
    ///
    /// # Cancellation
    /// Dropping the future shuts down whatever has started.
    pub async fn start(self) -> Result<Node, NodeError> {
        self.start_boxed().await
    }

    fn with_env(mut self) -> Result<Self, NodeError> {
        // First, because a misspelled variable may be the cause of any other error.
        environment::check()?;
        self.settings = self.settings.with_env()?;
        if self.settings.listen.is_none() {
            refuse_if_set(NETWORK_VARIABLES, NEEDS_LISTEN)?;
        }
        if cfg!(not(feature = "admin")) {
            refuse_if_set(ADMIN_VARIABLES, "requires akt's feature `admin`")?;
        }
        if cfg!(not(feature = "persistence")) {
            refuse_if_set(&["AKT_STORE"], "requires akt's feature `persistence`")?;
        }
        #[cfg(feature = "persistence")]
        {
            self = self.with_store_env()?;
        }
        self.with_accept_env()
    }

    /// Applies the environment, and passes each setting to the builder that uses it.
    fn resolved(mut self) -> Result<Self, NodeError> {
        if self.reads_env {
            self = self.with_env()?;
        }
        if let Some(weight) = self.settings.weight {
            self = self.weight(weight);
        }
        if let Some(timeout) = self.settings.shutdown_timeout {
            self.system = self.system.shutdown_timeout(timeout);
        }
        #[cfg(feature = "persistence")]
        {
            use crate::persistence::default_file::DataDirectory;
            let from_env = self.settings.data_dir.clone().map(Into::into);
            if let Some(path) = from_env.or_else(|| self.cluster.data_dir_path()) {
                self.system = self.system.extension(DataDirectory(path));
            }
        }
        #[cfg(feature = "datacenter")]
        {
            let config = self.datacenter.as_ref();
            let listens = self.settings.listen.is_some();
            self.remote = super::datacenter::configure(config, self.remote, listens)?;
        }
        Ok(self)
    }

    // An `async fn` would be compiled again in every crate that awaits it.
    #[inline(never)]
    fn start_boxed(mut self) -> BoxFuture<'static, Result<Node, NodeError>> {
        Box::pin(async move {
            self = self.resolved()?;
            let system = self.system.start()?;
            let mut guard = ShutdownOnDrop(Some(&system));
            let services = Box::pin(async {
                #[cfg(feature = "persistence")]
                crate::persistence::StoreSource::check_override(&system)?;
                #[cfg(feature = "metrics")]
                self.telemetry.start(&system).await?;
                #[cfg(feature = "admin")]
                let admin = super::admin::start(self.admin, self.reads_env, &system).await?;
                let cluster = join(&system, &self.settings, self.remote, self.cluster).await?;
                #[cfg(feature = "admin")]
                admin.iter().for_each(|admin| admin.joined(&cluster));
                // Until now the node has nothing to hand off, so a signal may end the process.
                if self.handles_signals {
                    drop(system.shutdown_on_signals().map_err(NodeError::Signals)?);
                }
                let kinds = self.kinds.into_iter();
                let grains = kinds.fold(Grains::builder(&cluster), |grains, add| add(grains));
                // These two come first, because the check of the store records this release as started.
                let grains = grains.check_migrated_types().await?;
                #[cfg(feature = "persistence")]
                Definition::check_all(&self.projections, &system).await?;
                #[cfg(feature = "persistence")]
                grains.check_store().await?;
                // Before any grain can write, so that retention keeps its events.
                #[cfg(feature = "persistence")]
                let projections =
                    Definition::register_all(self.projections, &cluster, Added::AtStart).await?;
                #[cfg(feature = "persistence")]
                crate::projection::report_dropped(&cluster, grains.kinds_with_events());
                #[cfg(any(feature = "crdt", feature = "pubsub"))]
                let grains = self.replication.start_before(grains, &cluster).await?;
                #[cfg(not(any(feature = "crdt", feature = "pubsub")))]
                let grains = grains.start()?;
                let within = limits::GRAIN_HANDOFF_TIMEOUT;
                time::within(within, grains.ready())
                    .await
                    .ok_or(JoinError::MemberUnreachable { within })?;
                #[cfg(feature = "datacenter")]
                let datacenters = super::datacenter::start(self.datacenter, &grains).await?;
                #[cfg(feature = "persistence")]
                for projection in projections {
                    projection.start()?;
                }
                #[cfg(feature = "admin")]
                admin.iter().for_each(|admin| admin.attach(&grains));
                Ok(Node {
                    grains,
                    #[cfg(feature = "datacenter")]
                    datacenters,
                    #[cfg(feature = "admin")]
                    admin,
                })
            });
            let started = services.await;
            guard.0 = None;
            if started.is_err() {
                system.shutdown().await;
            }
            started.inspect(|node| super::summary::log(node, &self.settings))
        })
    }
}

async fn join(
    system: &ActorSystem,
    settings: &Settings,
    mut remote: RemoteBuilder,
    mut cluster: ClusterBuilder,
) -> Result<Cluster, NodeError> {
    cluster = configure_cluster(cluster, settings);
    let Some(listen) = &settings.listen else {
        return match settings.seeds.first().or(settings.advertise.as_ref()) {
            Some(address) => Err(invalid(address.setting, NEEDS_LISTEN)),
            None if remote.has_address() => Err(invalid("remote", NEEDS_LISTEN)),
            None => Ok(cluster.start_alone(system).await?),
        };
    };
    remote = remote.bind(listen.checked()?);
    if let Some(advertise) = &settings.advertise {
        remote = remote.advertise(advertise.checked()?);
    }
    if let Some(transport) = settings.transport {
        remote = remote.transport(transport);
    }
    if let Some(identity) = &settings.identity {
        remote = remote.identity(identity.clone());
    }
    let remote = remote.start(system).await.map_err(|error| match error {
        RemoteError::NoIdentity => invalid(
            listen.setting,
            "requires `identity`, the AKT_TLS_* files or AKT_DEV_SECRET",
        ),
        RemoteError::Unspecified(addr) => invalid(
            settings.advertise.as_ref().unwrap_or(listen).setting,
            format!("other nodes cannot connect to {addr}; set `advertise` or AKT_ADVERTISE"),
        ),
        RemoteError::Resolve(error) => invalid(
            settings
                .advertise
                .as_ref()
                .filter(|address| address.checked().is_ok_and(|host| host == error.host))
                .unwrap_or(listen)
                .setting,
            error,
        ),
        error => error.into(),
    })?;
    if !settings.seeds.is_empty() {
        cluster = cluster.seeds(
            settings
                .seeds
                .iter()
                .map(Address::checked)
                .collect::<Result<Vec<_>, _>>()?,
        );
    }
    Ok(cluster.start(&remote).await?)
}

/// Applies the settings that need neither a socket nor name resolution.
fn configure_cluster(mut cluster: ClusterBuilder, settings: &Settings) -> ClusterBuilder {
    if let Some(roles) = &settings.roles {
        cluster = cluster.roles(
            roles
                .split(',')
                .map(str::trim)
                .filter(|role| !role.is_empty()),
        );
    }
    if let Some(version) = &settings.app_version {
        cluster = cluster.app_version(version);
    }
    if let Some(path) = &settings.data_dir {
        cluster = cluster.data_dir(path);
    }
    if let Some(size) = settings.expected_size {
        cluster = cluster.expected_size(size);
    }
    if let Some(name) = &settings.node_name {
        cluster = cluster.name(name);
    }
    if let Some(timeout) = settings.join_timeout {
        cluster = cluster.join_timeout(timeout);
    }
    if let Some(silence) = settings.down_after {
        cluster = cluster.suspect_after(silence / 2).down_after(silence);
    }
    if let Some(is_enabled) = settings.fast_crash_detection {
        cluster = cluster.fast_crash_detection(is_enabled);
    }
    if let Some(interval) = settings.gossip_interval {
        cluster = cluster.gossip_interval(interval);
    }
    if let Some(length) = settings.lease {
        cluster = cluster.lease(length);
    }
    cluster
}

pub(super) struct ShutdownOnDrop<'a>(pub(super) Option<&'a ActorSystem>);

impl Drop for ShutdownOnDrop<'_> {
    fn drop(&mut self) {
        if let Some(system) = self.0 {
            let owned = system.clone();
            task::spawn_on(system.runtime(), async move { owned.shutdown().await });
        }
    }
}

impl fmt::Debug for NodeBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NodeBuilder")
            .field("settings", &self.settings)
            .finish_non_exhaustive()
    }
}
