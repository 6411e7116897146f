//! [`ClusterBuilder`]: options for joining a cluster.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_core::future::BoxFuture;

use crate::base::limits;
use crate::cluster::call_policy;
use crate::cluster::control::LeaseLength;
use crate::cluster::discovery::{Discovery, Provider, Static};
use crate::cluster::disk::Disk;
use crate::cluster::error::JoinError;
use crate::cluster::gossip::Carrier;
use crate::cluster::handle::Cluster;
use crate::cluster::launch::{Link, Settings, launch};
use crate::cluster::member::{APP_VERSION, RESERVED, ROLE};
use crate::remote::{Evidence, GossipPort, IncompatibleMember, NodeId, Remote, dns};
use crate::system::ActorSystem;

/// Options for joining a cluster, which [`NodeBuilder::cluster`](crate::node::NodeBuilder::cluster)
/// changes.
#[derive(Debug, Clone)]
#[must_use]
pub struct ClusterBuilder {
    settings: Settings,
    data_dir: Option<PathBuf>,
    lease: LeaseLength,
    seeds: BTreeSet<String>,
    suspect_after: Option<Duration>,
    down_after: Option<Duration>,
    invalid: Option<String>,
}

impl ClusterBuilder {
    pub(super) fn new() -> Self {
        Self {
            settings: Settings::default(),
            data_dir: None,
            lease: LeaseLength::default(),
            seeds: BTreeSet::new(),
            suspect_after: None,
            down_after: None,
            invalid: None,
        }
    }

    /// Sets the seeds as `host:port`. Names are resolved continuously. The start fails if there is also
    /// a [`discovery`](Self::discovery) provider.
    ///
    /// Give every node the same list. A new cluster forms once a majority of the seeds is running.
    pub fn seeds(mut self, hosts: impl IntoIterator<Item: ToString>) -> Self {
        let hosts: BTreeSet<_> = hosts.into_iter().map(|host| host.to_string()).collect();
        if let Some(host) = hosts.iter().find(|host| !dns::is_host_port(host)) {
            self.invalid = Some(format!("seed {host:?}: expected host:port"));
        }
        self.seeds = hosts;
        self
    }

    /// Finds other nodes through `provider`. Requires [`expected_size`](Self::expected_size).
    pub fn discovery(mut self, provider: impl Discovery) -> Self {
        self.settings.discovery = Some(Provider(Arc::new(provider)));
        self
    }

    /// Lets any majority of this many nodes form a new cluster. It does not limit who can join.
    pub fn expected_size(mut self, nodes: usize) -> Self {
        self.settings.expected_size = Some(nodes);
        self
    }

    /// Sets a directory for this node alone, where it keeps the member list and the control log.
    ///
    /// The start fails if the directory is damaged, in use, from another cluster or in a newer format. It
    /// also fails for a copy of a reachable node's directory, and for a backup if a running member has seen
    /// that voter's later votes or entries. If two nodes warn that they share a directory's identity, stop
    /// one at once. After a crash, a node with a new address waits until its old one has been silent for 15
    /// gossip intervals.
    ///
    /// The directory also records the cluster's size, a majority of which is needed to form it again or to
    /// create the control log. Joins and graceful leaves change the size at once. Crashes lower it once a
    /// majority has been stable for ten times `down_after`, but not below `expected_size` or the number of
    /// seeds. Keep `expected_size` accurate, or a cluster that shrinks during a partition can later have two
    /// majorities.
    pub fn data_dir(mut self, path: impl Into<PathBuf>) -> Self {
        self.data_dir = Some(path.into());
        self
    }

    #[cfg(feature = "persistence")]
    pub(crate) fn data_dir_path(&self) -> Option<PathBuf> {
        self.data_dir.clone()
    }

    /// Sets the node's roles, which restrict where grains and actors are placed.
    pub fn roles(mut self, roles: impl IntoIterator<Item: ToString>) -> Self {
        let metadata = Arc::make_mut(&mut self.settings.metadata);
        metadata.retain(|key, _| !key.starts_with(ROLE));
        metadata.extend(
            roles
                .into_iter()
                .map(|role| (ROLE.to_owned() + &role.to_string(), String::new())),
        );
        self
    }

    /// Publishes a value that other nodes read with [`Member::metadata`](crate::cluster::Member::metadata).
    /// Keys that start with `akt.` are reserved.
    pub fn metadata(mut self, key: impl Into<String>, value: impl Into<String>) -> Self {
        let key = key.into();
        if key.starts_with(RESERVED) {
            self.invalid = Some(format!("metadata key {key:?} is reserved"));
        }
        Arc::make_mut(&mut self.settings.metadata).insert(key, value.into());
        self
    }

    /// States the application's version, such as `env!("CARGO_PKG_VERSION")` or a commit hash.
    ///
    /// A projection that is rebuilt during a rolling upgrade runs on only one version. Without this
    /// setting, each executable is a version of its own. akt also reports the version in
    /// [`Member::app_version`](crate::cluster::Member::app_version), the admin server's members table
    /// and the metric `akt_build_info`. It must have 1 to 128 bytes and no control characters.
    pub fn app_version(mut self, version: impl Into<String>) -> Self {
        Arc::make_mut(&mut self.settings.metadata).insert(APP_VERSION.to_owned(), version.into());
        self
    }

    /// Applies the settings that depend on each other, or returns how they conflict.
    fn combine(&mut self) -> Result<(), &'static str> {
        let settings = &mut self.settings;
        if !self.seeds.is_empty() {
            if settings.discovery.is_some() {
                return Err("`seeds` or AKT_SEEDS cannot be combined with `discovery`; remove one");
            }
            settings.seed_count = self.seeds.len();
            let seeds = Static::new(std::mem::take(&mut self.seeds));
            settings.discovery = Some(Provider(Arc::new(seeds)));
        }

        if settings.gossip_interval < SHORTEST_INTERVAL {
            return Err("`gossip_interval` or AKT_GOSSIP_INTERVAL must be at least 10 ms");
        }
        match (self.suspect_after, self.down_after) {
            (Some(suspect), Some(down)) if down < suspect => {
                return Err("`down_after` must be at least `suspect_after`");
            }
            (None, Some(down)) if down < settings.suspect_after => {
                settings.suspect_after = down / 2;
            }
            _ => {}
        }
        settings.suspect_after = self.suspect_after.unwrap_or(settings.suspect_after);
        settings.down_after = self.down_after.unwrap_or(settings.down_after);
        Ok(())
    }

    /// Checks the settings and opens the data directory.
    async fn prepare(&mut self, cluster_id: &str) -> Result<Disk, JoinError> {
        self.combine().map_err(|reason| JoinError::Setting {
            reason: reason.to_owned(),
        })?;
        let settings = &mut self.settings;
        let limit = limits::NODE_METADATA_BYTES;
        if settings
            .metadata
            .iter()
            .map(|(key, value)| key.len() + value.len())
            .sum::<usize>()
            > limit
        {
            self.invalid = Some(format!("roles and metadata exceed {limit} bytes"));
        }
        if let Some(version) = settings.metadata.get(APP_VERSION)
            && let Err(reason) = check_app_version(version)
        {
            self.invalid = Some(format!("`app_version` {reason}"));
        }
        if settings.discovery.is_some()
            && settings.seed_count == 0
            && settings.expected_size.is_none()
        {
            self.invalid = Some("`discovery` requires `expected_size`".to_owned());
        }
        if let Some(reason) = self.invalid.take() {
            return Err(JoinError::Setting { reason });
        }
        let disk = match self.data_dir.take() {
            Some(path) => Disk::open(path, cluster_id.to_owned()).await?,
            None => Disk::none(),
        };
        settings.remembered = disk.get(super::disk::MEMBERS)?.unwrap_or_default();
        disk.describe(&mut settings.metadata);
        Ok(disk)
    }

    /// Starts a single-node cluster without networking, with this builder's roles and data directory.
    pub(crate) async fn start_alone(mut self, system: &ActorSystem) -> Result<Cluster, JoinError> {
        if self.settings.discovery.is_some() {
            self.invalid = Some("`discovery` requires `listen`".to_owned());
        } else if !self.seeds.is_empty() {
            self.invalid = Some("`seeds` requires `listen`".to_owned());
        } else if self.settings.expected_size.is_some_and(|size| size > 1) {
            let reason = "`expected_size` or AKT_EXPECTED_SIZE requires `listen` or AKT_LISTEN";
            self.invalid = Some(reason.to_owned());
        }
        let disk = self.prepare(system.name()).await?;
        let cluster = Cluster::alone(system, disk, self.lease, self.settings.metadata);
        cluster.control().restore().await?;
        Ok(cluster)
    }

    /// Sets the node's display name. Defaults to its address.
    ///
    /// The name need not be unique and is limited to 64 bytes.
    pub fn name(mut self, name: impl Into<String>) -> Self {
        self.settings.name = Some(name.into());
        self
    }

    /// Sets the interval between gossip rounds. Defaults to 200 ms.
    ///
    /// It must be at least 10 ms. Use the same value on all nodes.
    pub fn gossip_interval(mut self, interval: Duration) -> Self {
        self.settings.gossip_interval = interval;
        self
    }

    /// Sets how long a member can go without a heartbeat before it is suspected. Defaults to 3
    /// seconds, or to half of a [`down_after`](Self::down_after) that is shorter than that.
    ///
    /// A member with a history of slow heartbeats gets up to twice as long.
    pub fn suspect_after(mut self, silence: Duration) -> Self {
        self.suspect_after = Some(silence);
        self
    }

    /// Sets how long a member can go without a heartbeat before it is marked down. Defaults to 6
    /// seconds, or to a longer `suspect_after`.
    ///
    /// It must be at least [`suspect_after`](Self::suspect_after). Any extra time that a slow
    /// member gets before it is suspected is added here too.
    ///
    /// A killed process can be [marked down sooner](Self::fast_crash_detection).
    pub fn down_after(mut self, silence: Duration) -> Self {
        self.down_after = Some(silence);
        self
    }

    /// Sets whether a member whose port is closed is marked down before
    /// [`down_after`](Self::down_after). Defaults to `true`.
    ///
    /// That happens if its host refuses the packets of all other members, at least two, and none hears
    /// from it for a fifteenth of `down_after`, at least 400 ms and two gossip intervals. A refusal is
    /// an ICMP "port unreachable" from the member's address, which akt reads only on Linux, or a refused
    /// TCP reconnection.
    ///
    /// A firewall that refuses every member, and also keeps the node from reaching them, cannot be told
    /// from a crash. Pass `false` on such a network. While one member has it off, it is off for the
    /// whole cluster.
    ///
    /// ```
    /// let node = akt::Node::builder("shop").cluster(|cluster| cluster.fast_crash_detection(false));
    /// ```
    pub fn fast_crash_detection(mut self, is_enabled: bool) -> Self {
        self.settings.fast_crash_detection = is_enabled;
        self
    }

    /// Sets how long this node's strict grains and cluster-wide actors may run after it has lost
    /// contact with the control log, and so how long other nodes wait before they take over.
    ///
    /// It must be at least 1 second, and at most the default, 5 seconds. The control log's
    /// heartbeats and elections speed up in proportion. Nodes can safely have different values.
    ///
    /// With a shorter lease, a shorter pause or network fault stops those actors. Failover also waits
    /// for [`down_after`](Self::down_after).
    pub fn lease(mut self, length: Duration) -> Self {
        match LeaseLength::new(length) {
            Ok(lease) => self.lease = lease,
            Err(reason) => self.invalid = Some(format!("`lease` {reason}")),
        }
        self
    }

    /// Sets how long [`start`](Self::start) waits for a cluster to respond or form.
    pub(crate) fn join_timeout(mut self, timeout: Duration) -> Self {
        self.settings.join_timeout = timeout;
        self
    }

    /// Joins the cluster over `remote`. Returns once this node is a member and knows the others.
    ///
    /// # Errors
    /// Returns [`JoinError::NoSeedAnswered`] if no member responds before the deadline.
    ///
    /// # Cancellation
    /// Dropping the future cancels the join.
    pub(crate) async fn start(self, remote: &Remote) -> Result<Cluster, JoinError> {
        self.start_boxed(remote).await
    }

    // An `async fn` would be compiled again in every crate that awaits it.
    #[inline(never)]
    fn start_boxed(mut self, remote: &Remote) -> BoxFuture<'_, Result<Cluster, JoinError>> {
        Box::pin(async move {
            let disk = self.prepare(remote.cluster_id()).await?;
            // This follows `prepare`, so that the key does not count against the user's limit.
            call_policy::announce(remote, &mut self.settings.metadata);
            self.settings.policy_check = call_policy::PolicyCheck::new(remote);
            self.settings.may_be_seed = !remote.is_ephemeral();
            let port = remote.gossip();
            let inbound = port.recv.clone();
            let link = Link {
                me: remote.node(),
                cluster_id: remote.cluster_id().to_owned(),
                carrier: Arc::new(port),
                inbound,
            };
            let running = launch(self.settings, link)
                .await
                .map_err(|error| explain(error, remote))?;
            let cluster = Cluster::joined(remote, running, disk, self.lease);
            cluster.control().restore().await?;
            Ok(cluster)
        })
    }
}

/// Returns why `version` cannot be an application version.
pub(crate) fn check_app_version(version: &str) -> Result<(), String> {
    let limit = limits::APP_VERSION_BYTES_MAX;
    if (1..=limit).contains(&version.len()) && !version.contains(char::is_control) {
        Ok(())
    } else {
        Err(format!(
            "must have 1 to {limit} bytes and no control characters"
        ))
    }
}

/// A shorter interval would make gossip the node's main work.
const SHORTEST_INTERVAL: Duration = Duration::from_millis(10);

impl Carrier for GossipPort {
    fn take_evidence(&self, node: NodeId) -> Option<Evidence> {
        Self::take_evidence(self, node)
    }

    fn crashed(&self, node: NodeId) {
        Self::crashed(self, node);
    }

    fn canonical(&self, addr: SocketAddr) -> SocketAddr {
        Self::canonical(self, addr)
    }

    fn incompatible_member(&self, contacts: &[SocketAddr]) -> Option<IncompatibleMember> {
        Self::incompatible_member(self, contacts)
    }

    fn send(&self, to: SocketAddr, bytes: Bytes) {
        Self::send(self, to, &bytes);
    }

    fn expect_restart(&self, addr: SocketAddr) {
        Self::expect_restart(self, addr);
    }
}

/// Replaces a timeout with its cause, if a seed refused the connection.
fn explain(error: JoinError, remote: &Remote) -> JoinError {
    let (JoinError::NoSeedAnswered { tried, .. } | JoinError::NoMajority { tried, .. }) = &error
    else {
        return error;
    };
    let refused = |&seed| {
        let (reason, text) = remote
            .refusal(seed)
            .filter(|(reason, _)| !reason.is_routine())?;
        Some(JoinError::Refused { seed, reason, text })
    };
    tried.iter().find_map(refused).unwrap_or(error)
}
