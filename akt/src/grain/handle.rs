//! The public handle and builder of a node's grain service.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use thiserror::Error;

use crate::actor::call::request_attempt::RequestLink;
use crate::actor::step::undo_check::UnrestorableField;
use crate::actor::{ActorPath, Ctx, TypedRef, WireNameTaken, WireProtocol};
use crate::base::{limits, time};
use crate::cluster::{Cluster, shard_of, strict_kind};
use crate::grain::client::{Home, Links};
use crate::grain::directory::eviction::{self, MemoryThreshold};
use crate::grain::handoff::{Grouping, Hosting};
use crate::grain::kind::{GrainKind, Registration};
use crate::grain::named::ActorKinds;
use crate::grain::routing::target::GrainTarget;
use crate::grain::service::Service;
use crate::grain::spec::{Grain, GrainSpec, kind_of, path_of_key};
use crate::grain::status::explain::Explanation;
use crate::remote::{ActorKind, Remote, Spawnable, hash_of};
use crate::schema::{AddToLock, Contracts, SchemaLock};
use crate::system::{ActorSystem, SystemExt};
use crate::wire::{KeyBytes, KeyError, KeyField, KindId, WireType};

/// A handle to this node's grain service.
///
/// Clones are cheap and share the service, which runs until its system shuts down.
#[derive(Clone)]
pub struct Grains {
    pub(super) service: Arc<Service>,
    pub(super) request: RequestLink,
    /// Set if `request` is.
    linked_cluster: Option<Cluster>,
}

impl Grains {
    fn new(service: Arc<Service>, request: RequestLink) -> Self {
        let cluster = &service.coordinator().cluster;
        let linked_cluster = request.is_set().then(|| cluster.linked_to(&request));
        Self {
            service,
            request,
            linked_cluster,
        }
    }

    /// Returns a builder for a grain service on this member of `cluster`.
    pub(crate) fn builder(cluster: &Cluster) -> GrainsBuilder {
        GrainsBuilder {
            cluster: cluster.clone(),
            kinds: Vec::new(),
            #[cfg(feature = "persistence")]
            kinds_of_other_roles: Vec::new(),
            actors: ActorKinds::default(),
            contracts: Vec::new(),
            migrated: Vec::new(),
            accepted: BTreeSet::new(),
            homes: BTreeMap::new(),
            hosting: Hosting {
                weight: 1,
                reactivation_rate: limits::GRAIN_REACTIVATION_RATE,
                rebalance_rate: limits::GRAIN_REBALANCE_RATE,
                drain_timeout: limits::GRAIN_DRAIN,
                pipe_grace: limits::GRAIN_PIPE_GRACE,
                ..Hosting::default()
            },
            eviction: eviction::Settings::default(),
            invalid: None,
        }
    }

    /// Returns the number of activations on this node by kind name, including hosted kinds with
    /// none.
    #[must_use]
    pub fn count_by_kind(&self) -> BTreeMap<&'static str, usize> {
        self.service
            .hosts
            .values()
            .map(|host| (host.name(), host.active()))
            .collect()
    }

    /// Returns the number of activations on this node.
    #[must_use]
    pub fn count(&self) -> usize {
        self.service.hosts.values().map(|host| host.active()).sum()
    }

    /// Returns how often this node has discarded all of its activations.
    #[cfg(feature = "metrics")]
    pub(crate) fn fences(&self) -> u32 {
        self.service.coordinator().fence.generation()
    }

    /// Returns the memory in use divided by the eviction threshold, or 0 if it is not measured.
    #[cfg(feature = "metrics")]
    pub(crate) fn memory_pressure(&self) -> f64 {
        let percent = &self.service.memory_pressure;
        f64::from(percent.load(std::sync::atomic::Ordering::Relaxed)) / 100.0
    }

    #[cfg(feature = "datacenter")]
    pub(crate) fn links(&self) -> Option<&Arc<Links>> {
        self.service.coordinator().hosting.links.as_ref()
    }

    /// Waits until all members know this node's kinds, and this node knows theirs.
    ///
    /// Calls made earlier are held until then.
    pub async fn ready(&self) {
        let coordinator = self.service.coordinator();
        while self.cluster().remote().is_some() {
            let view = coordinator.barrier().await;
            if !view.is_withdrawn {
                break;
            }
            coordinator.changed(view.epoch).await;
        }
    }

    /// Returns the grain service of `system`, for example in a handler.
    pub fn of(system: &ActorSystem) -> Option<Self> {
        Service::of(system).map(|service| Self::new(service, system.request_link()))
    }

    /// Returns a handle whose lookups are linked to `request`.
    #[cfg(feature = "datacenter")]
    pub(crate) fn linked_to(&self, request: RequestLink) -> Self {
        Self::new(Arc::clone(&self.service), request)
    }

    /// Describes where a grain is placed in this node's view, and why. Does not activate it.
    ///
    /// # Errors
    /// Fails if the key is invalid.
    pub fn explain<G: Grain>(&self, key: &G::Key) -> Result<Explanation, KeyError> {
        let bytes = KeyBytes::of(key)?;
        Ok(self.explain_encoded(kind_of::<G>().kind_id(), &bytes, path_of_key::<G>(key)))
    }

    pub(super) fn explain_encoded(
        &self,
        kind: KindId,
        bytes: &KeyBytes,
        path: ActorPath,
    ) -> Explanation {
        let view = self.service.coordinator().view();
        let hash = hash_of(kind, bytes.as_slice());
        Explanation {
            path,
            owner: view.layout.owner(kind, bytes.as_slice()),
            is_grouped: view.layout.placements.is_grouped(kind),
            is_by_slice: view.layout.placements.is_by_slice(kind),
            hosts: view.layout.hosts_of(kind).collect(),
            shard: view
                .layout
                .hosts()
                .contains_key(&strict_kind(kind))
                .then(|| shard_of(hash)),
            is_stateless: view.layout.local.contains_key(&kind),
            is_active_here: self
                .service
                .entry(kind, bytes.as_slice())
                .is_some_and(|entry| entry.activation().is_some()),
        }
    }

    /// Returns the cluster that hosts the grains.
    #[must_use]
    pub fn cluster(&self) -> &Cluster {
        match &self.linked_cluster {
            Some(cluster) => cluster,
            None => &self.service.coordinator().cluster,
        }
    }

    /// Waits until this node has no activations, for example during [`Cluster::leave`].
    ///
    /// Returns the number remaining, which is 0 unless `within` elapses first. Grains can be
    /// activated again at any time while the node is a member.
    ///
    /// # Cancellation
    /// Dropping the future has no effect.
    pub async fn drained(&self, within: Duration) -> usize {
        let empty = time::poll_until(|| self.count() == 0);
        // The remaining activations are counted below, even after a timeout.
        let _ = time::within(within, empty).await;
        self.count()
    }
}

impl fmt::Debug for Grains {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Grains")
            .field("counts", &self.count_by_kind())
            .finish_non_exhaustive()
    }
}

/// Options for a grain service, which [`NodeBuilder::grains`](crate::node::NodeBuilder::grains) passes
/// to its closure.
#[must_use]
pub struct GrainsBuilder {
    pub(super) cluster: Cluster,
    pub(super) kinds: Vec<Arc<Registration>>,
    #[cfg(feature = "persistence")]
    pub(super) kinds_of_other_roles: Vec<Arc<Registration>>,
    actors: ActorKinds,
    /// One for each registration, including the kinds of other roles.
    pub(super) contracts: Vec<AddToLock>,
    /// The types that each kind migrates, including the kinds of other roles.
    pub(super) migrated: Vec<(&'static str, Vec<WireType>)>,
    pub(super) homes: BTreeMap<KindId, Home>,
    /// The names that `accept_schema` has been given.
    pub(super) accepted: BTreeSet<String>,
    pub(super) hosting: Hosting,
    eviction: eviction::Settings,
    pub(super) invalid: Option<GrainsError>,
}

impl GrainsBuilder {
    /// Hosts grains of this kind on this node, and creates them with `Default`.
    ///
    /// A node can call kinds that it does not host. Each instantiation of a generic grain is a
    /// separate kind.
    pub fn register<G: GrainSpec>(self) -> Self {
        self.register_kind(GrainKind::<G>::default())
    }

    /// Hosts grains of this kind, and creates them with `factory`. See [`GrainKind::new`].
    pub fn register_with<G: Grain>(
        self,
        factory: impl Fn(&G::Key) -> G + Send + Sync + 'static,
    ) -> Self {
        self.register_kind(GrainKind::new(factory))
    }

    /// Hosts grains of this kind, with the given options.
    pub fn register_kind<G: Grain>(self, kind: GrainKind<G>) -> Self {
        self.register_erased(kind.erased)
    }

    pub(crate) fn register_erased(mut self, mut kind: Registration) -> Self {
        let id = kind.name().kind_id();
        let name = kind.name().text;
        self.contracts.push(kind.add_to_lock);
        if let Some(migration) = &kind.migration {
            self.migrated.push((name, migration.types().collect()));
        }
        if kind.workers > 0
            && (kind.is_strict()
                || kind.migration.is_some()
                || kind.kept.is_some()
                || kind.vtable.is_durable)
        {
            self.invalid = Some(GrainsError::InvalidKind {
                name,
                reason: "a stateless worker cannot be strict, durable, migrated or kept alive",
            });
        }
        if kind.singletons.iter().any(Result::is_err) {
            self.invalid = Some(GrainsError::InvalidKind {
                name,
                reason: "a singleton's key is too long",
            });
        }
        if let Err(reason) = kind.vtable.check_protocols() {
            self.invalid = Some(GrainsError::InvalidKind { name, reason });
        }
        let group = kind.group().unwrap_or_else(|reason| {
            self.invalid = Some(GrainsError::InvalidKind { name, reason });
            None
        });
        if let Some(home) = kind.home.take() {
            self.homes.insert(id, home);
            if kind.vtable.is_durable && kind.home_id.is_none() {
                let reason = "its `home` function captures data, whose change akt could not notice; \
                    pass that data to `home_with`, and a function by its name instead of a pointer";
                self.invalid = Some(GrainsError::InvalidKind { name, reason });
            }
            if self.cluster.remote().and_then(Remote::boundary).is_none() {
                let reason = "`home` requires `NodeBuilder::datacenter`";
                self.invalid = Some(GrainsError::InvalidKind { name, reason });
            }
        }
        if kind
            .role
            .as_ref()
            .is_some_and(|role| !self.cluster.has_role(role))
        {
            #[cfg(feature = "persistence")]
            self.add_kind_of_other_role(kind);
            return self;
        }
        if let Some(dispatcher) = &kind.options.dispatcher
            && !self.cluster.system().has_dispatcher(dispatcher)
        {
            let reason =
                "its dispatcher does not exist; add it with `ActorSystemBuilder::dispatcher`";
            self.invalid = Some(GrainsError::InvalidKind { name, reason });
        }
        if let Some(Err(UnrestorableField(field))) = kind.undo_check.map(|check| check.at_start()) {
            self.invalid = Some(GrainsError::SkippedData { name, field });
        }
        self.host(kind, group);
        self
    }

    /// Adds a kind to those that this node hosts. `group` is the field of the key that groups its grains.
    fn host(&mut self, kind: Registration, group: Option<KeyField>) {
        let id = kind.name().kind_id();
        self.hosting.kinds.push(id);
        self.hosting.by_slice.extend(kind.is_by_slice.then_some(id));
        self.hosting.groups.extend(group.map(|field| Grouping {
            kind: kind.name(),
            field,
        }));
        self.hosting
            .kinds
            .extend(kind.is_strict().then(|| strict_kind(id)));
        self.hosting.has_strict |= kind.is_strict();
        if !kind.is_strict() {
            self.hosting.unreported_ordinary.get_mut().push(kind.name());
        }
        self.hosting
            .stateless
            .extend((kind.workers > 0).then_some(id));
        self.kinds.push(Arc::new(kind));
    }

    /// Lets [`Grains::spawn`] place actors of this kind on this node.
    pub fn register_actor<A: Spawnable>(mut self, kind: ActorKind<A>) -> Self {
        let id = super::named::actor_kind(A::Protocol::name().text);
        self.hosting.kinds.extend([crate::remote::NAMED, id]);
        if A::DURABILITY.is_some() {
            self.hosting.durable_actors.push(id);
        }
        if let Some(remote) = self.cluster.remote() {
            remote.register(kind.clone());
        }
        self.actors.insert(kind);
        self.contracts.push(|contracts| {
            contracts.actor::<A>();
            let arguments = ("arguments".to_owned(), WireType::of::<A::Args>());
            contracts.entry("spawn", A::Protocol::name().text.to_owned(), &[arguments]);
        });
        self
    }

    pub(crate) fn schema_lock(&self) -> SchemaLock {
        let mut contracts = Contracts::default();
        for add in &self.contracts {
            add(&mut contracts);
        }
        for (name, types) in &self.migrated {
            let field = |(index, ty): (usize, &WireType)| (format!("field {index}"), *ty);
            let fields: Vec<_> = types.iter().enumerate().map(field).collect();
            contracts.entry("migrate", (*name).to_owned(), &fields);
        }
        contracts.into_lock()
    }

    /// Lets the kind, saga, durable actor or projection with this name start, although it does not match the stored
    /// data, or the [migrated](GrainKind::migrate) fields of the running nodes.
    ///
    /// The start records what it has accepted, so later starts pass without this setting. A durable
    /// actor needs the setting until it has stored data of its own. A kind that
    /// [migrates a value with a codec](GrainsError::MigratedCodec) needs `Kind/codecs` on every start.
    pub fn accept_schema(mut self, name: impl Into<String>) -> Self {
        let name = name.into();
        #[cfg(feature = "persistence")]
        crate::persistence::identity::accept(self.system(), name.clone());
        self.accepted.insert(name);
        self
    }

    /// Sets this node's share of the grains, relative to the other hosts of each kind. It must be
    /// between 1, the default, and 10,000.
    pub fn weight(mut self, weight: u32) -> Self {
        self.hosting.weight = weight;
        self
    }

    /// Sets how many unused grains per second this node hands to new members. Defaults to 20,000.
    ///
    /// Grains that are called, strict grains and the grains of a leaving node move without delay.
    pub fn rebalance_rate(mut self, per_second: u32) -> Self {
        self.hosting.rebalance_rate = per_second.max(1);
        self
    }

    /// Sets how long a moving grain may take to handle its mailbox and to finish its pipes and deferred
    /// replies. Defaults to 5 seconds. The new owner holds calls for at most 30 seconds.
    pub fn drain_timeout(mut self, limit: Duration) -> Self {
        self.hosting.drain_timeout = limit;
        self
    }

    /// Sets how long calls wait for the pipes of a moving grain, before those end with
    /// [`PipeError::Interrupted`](crate::actor::PipeError::Interrupted). Defaults to 500 ms.
    ///
    /// If no call is waiting and the grain is not strict, its pipes can run for 90% of the drain timeout.
    pub fn pipe_grace(mut self, limit: Duration) -> Self {
        self.hosting.pipe_grace = limit;
        self
    }

    /// Sets how many grains per second this node activates to [keep them alive](Ctx::keep_alive).
    /// Defaults to 200.
    pub fn reactivation_rate(mut self, per_second: u32) -> Self {
        self.hosting.reactivation_rate = per_second.max(1);
        self
    }

    /// Sets the memory use at which this node evicts its least recently used grains. Defaults to
    /// 80% of the container's or machine's memory.
    ///
    /// It applies to durable grains that lose nothing by it, and to kinds that are
    /// [evictable](GrainKind::evictable).
    pub fn memory_threshold(mut self, threshold: MemoryThreshold) -> Self {
        self.eviction.threshold = threshold;
        self
    }

    /// Sets how long a grain must be unused before any limit evicts it. Defaults to one second.
    ///
    /// Grains that are called at least this often stay active even above a limit, instead of being
    /// evicted and reloaded in a loop. The node needs memory for all grains used within this time.
    pub fn eviction_min_idle(mut self, min_idle: Duration) -> Self {
        self.eviction.min_idle = min_idle;
        self
    }

    #[cfg(feature = "persistence")]
    pub(crate) fn system(&self) -> &ActorSystem {
        self.cluster.system()
    }

    /// Returns the hosted kinds that projections can read.
    #[cfg(feature = "persistence")]
    pub(crate) fn kinds_with_events(&self) -> Vec<&'static str> {
        let kinds = self.kinds.iter().filter(|kind| kind.is_by_slice);
        kinds.map(|kind| kind.name().text).collect()
    }

    /// Opens the store if a kind is durable, and checks that its other hosts use the same one
    /// and that its types match the stored data. Then prepares its indexes, and waits until grains can
    /// move to this node without stalling.
    #[cfg(feature = "persistence")]
    pub(crate) async fn check_store(&self) -> Result<(), crate::actor::StoreError> {
        let kinds: Vec<_> = self
            .kinds
            .iter()
            .filter(|kind| kind.vtable.is_durable)
            .map(|kind| kind.name().text)
            .collect();
        super::durable::check_before_start(&self.cluster, &kinds).await?;
        self.check_changed_schemas().await?;
        let start = super::durable::hosts::StartCheck::begin(self.system());
        self.monitor_hosts();
        start.finish(self.system()).await?;
        super::durable::index::build_before_start(self.system(), &self.kinds).await?;

        // This comes last, because the time of the other steps counts toward it.
        let ordinary: Vec<_> = self
            .kinds
            .iter()
            .filter(|kind| kind.vtable.is_durable && !kind.is_strict())
            .map(|kind| kind.name().kind_id())
            .collect();
        super::durable::hosts::wait_before_hosting(&self.cluster, &ordinary).await
    }

    #[cfg(feature = "persistence")]
    fn monitor_hosts(&self) {
        let kinds = self.stored_kinds(&self.kinds);
        let with_home = self.homes.keys().copied().collect();
        super::durable::hosts::start(&self.cluster, &kinds, with_home);
    }

    /// Starts the service and announces its kinds. Calls can be made at once.
    ///
    /// # Errors
    /// Fails if a kind is registered twice or shares its [wire name](WireNameTaken) with another
    /// type.
    pub(crate) fn start(mut self) -> Result<Grains, GrainsError> {
        self.invalid.take().map_or(Ok(()), Err)?;
        let weight = self.hosting.weight;
        if !(1..=limits::NODE_WEIGHT_MAX).contains(&weight) {
            return Err(GrainsError::InvalidWeight { weight });
        }
        self.hosting.kinds.sort();
        self.hosting.kinds.dedup();
        let system = self.cluster.system();
        let durable = self.kinds.iter().filter(|kind| kind.vtable.is_durable);
        let durable = durable
            .map(|kind| kind.name().kind_id())
            .flat_map(|id| [id, strict_kind(id)])
            .chain(self.hosting.durable_actors.iter().copied())
            .collect();
        let mut ids = BTreeSet::new();
        for kind in &self.kinds {
            (kind.declare)(system)?;
            if !ids.insert(kind.name().kind_id()) {
                return Err(GrainsError::DuplicateKind {
                    name: kind.name().text,
                });
            }
        }
        debug_assert!(
            !Service::is_running(system),
            "a system has one grain service"
        );
        #[cfg(feature = "persistence")]
        self.monitor_hosts();
        if let Some(remote) = self.cluster.remote() {
            self.kinds.iter().for_each(|kind| (kind.announce)(remote));
            let stored = self.kinds.iter().filter(|kind| kind.vtable.is_durable);
            let stored = stored.map(|kind| kind.name().kind_id());
            self.hosting.links = Links::start(remote, self.homes, stored);
            #[cfg(feature = "datacenter")]
            if let Some(links) = &self.hosting.links {
                links.serve_homes(self.hosting.kinds.clone());
            }
        }
        self.cluster
            .set_workload(ids.len() + self.actors.len(), durable);
        Ok(Grains {
            request: RequestLink::default(),
            linked_cluster: None,
            service: Service::start(
                &self.cluster,
                self.kinds,
                self.hosting,
                self.actors,
                self.eviction,
            ),
        })
    }
}

impl fmt::Debug for GrainsBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kinds: Vec<_> = self.kinds.iter().map(|kind| kind.name().text).collect();
        f.debug_struct("GrainsBuilder")
            .field("kinds", &kinds)
            .finish_non_exhaustive()
    }
}

/// An error returned when a grain service fails to start.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum GrainsError {
    /// A kind was registered twice.
    #[error("the grain kind `{name}` is registered twice; register each kind once")]
    DuplicateKind {
        /// The name of the kind.
        name: &'static str,
    },
    /// A kind shares its wire name with another kind or actor type in this system.
    #[error(transparent)]
    WireNameTaken(#[from] Box<WireNameTaken>),
    /// The node's weight is out of range.
    #[error("invalid weight {weight}; use 1 to {}", limits::NODE_WEIGHT_MAX)]
    InvalidWeight {
        /// The configured weight.
        weight: u32,
    },
    /// The options of a kind contradict each other.
    #[error("invalid options for the grain kind `{name}`: {reason}")]
    InvalidKind {
        /// The name of the kind.
        name: &'static str,
        /// What is wrong.
        reason: &'static str,
    },
    /// A handler that can be undone uses a stored field which has skipped data and cannot be cloned.
    #[error("cannot host the grain kind `{name}`: {}", UnrestorableField(.field))]
    SkippedData {
        /// The name of the kind.
        name: &'static str,
        /// The name of the field.
        field: &'static str,
    },
    /// A codec, `via(… = serde)` or `via(… = text)` writes a part of a [migrated](GrainKind::migrate) field. akt can
    /// tell neither whether that code keeps every value, nor whether it reads the values of another release.
    #[error(
        "`{name}` could lose migrated state in a handoff: {problem}; migrate a `#[message]` type \
         without a codec, or accept that risk with `accept_schema(\"{name}/codecs\")`"
    )]
    MigratedCodec {
        /// The name of the kind.
        name: &'static str,
        /// The migrated type, and the format of that part.
        problem: String,
    },
    /// Two [migrated](GrainKind::migrate) values have the same type, and no names that would keep a later release
    /// from exchanging them.
    #[error("cannot host the grain kind `{name}`: {problem}")]
    MigratedWithoutName {
        /// The name of the kind.
        name: &'static str,
        /// The type of the values, and the fix.
        problem: String,
    },
    /// The node could not read a [migrated](GrainKind::migrate) field of a running node's grains, or may have renamed it.
    #[error(
        "`{name}` would lose the state that {host} hands off: {problem} (to give that state up, set \
         AKT_ACCEPT_SCHEMA='{name}')"
    )]
    MigratedType {
        /// The name of the kind.
        name: &'static str,
        /// The running node.
        host: SocketAddr,
        /// The change, and its fix.
        problem: String,
    },
}

/// Calls grains by their keys.
pub trait GrainExt {
    /// Returns a reference to the grain of kind `G` with this key.
    ///
    /// This does no I/O and cannot fail. The first call activates the grain on its owner. A call
    /// fails with [`NoGrains`] if this system has no grain service, [`NoSuchGrainKind`] if no
    /// member hosts the kind, and [`GrainNotStarted`] if the factory or the start hook fails.
    ///
    /// Stopping the reference deactivates the grain wherever it runs. The next call reactivates it.
    ///
    /// [`NoGrains`]: crate::actor::SendFault::NoGrains
    /// [`NoSuchGrainKind`]: crate::actor::SendFault::NoSuchGrainKind
    /// [`GrainNotStarted`]: crate::actor::SendFault::GrainNotStarted
    fn grain<G: Grain>(&self, key: G::Key) -> G::Ref;
}

impl GrainExt for ActorSystem {
    fn grain<G: Grain>(&self, key: G::Key) -> G::Ref {
        TypedRef::from_actor_ref(GrainTarget::<G>::reference(self, key))
    }
}

impl<A> GrainExt for Ctx<A> {
    fn grain<G: Grain>(&self, key: G::Key) -> G::Ref {
        self.system().grain::<G>(key)
    }
}
