//! Detects another cluster that hosts the same durable kinds on this node's store.
//!
//! Each host has a record in the store's [`list`], and reads the list at least once a second. It writes
//! heartbeats only while the list has a node that is not a member, or to change its [`lease`], so an idle
//! cluster writes nothing.
//!
//! A record of another cluster may be left from a crash. It is enough to make grains check the
//! store (`persistence::journal::sharing`), but only its heartbeats are reported, and can
//! [refuse a start](exclusion).
//!
//! A node removes its record when it shuts down. Any node removes one that is not a member's and has
//! no heartbeats. If that process is alive after all, it adds its record again.

pub(crate) mod backfills;
mod exclusion;
mod joining;
mod lease;
mod list;
mod monitor;
mod promises;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;

pub(crate) use self::exclusion::ExclusiveStore;
use self::exclusion::Rival;
pub(in crate::grain) use self::exclusion::StartCheck;
pub(in crate::grain) use self::joining::wait_before_hosting;
use self::list::{HostRecord, HostedSchema};
use self::monitor::Monitor;
use self::promises::Ledger;
pub(super) use self::promises::exchange_promises;
use crate::actor::StoreError;
use crate::base::rng::Rng;
use crate::base::time::{self, Instant};
use crate::cluster::Cluster;
use crate::dispatch::task::{self, TaskHandle};
use crate::persistence::data::StoredKind;
use crate::persistence::data::schema::RunningSchema;
use crate::persistence::journal::Journal;
use crate::persistence::journal::sharing::Pace;
use crate::persistence::store::bounded;
use crate::remote::{NodeId, Remote};
use crate::system::{ActorSystem, Phase};
use crate::wire::KindId;

/// The longest time between two reads of a running host.
const READ_INTERVAL: Duration = Pace::Slow.read_interval();

/// A host of another cluster counts as running for this long after a heartbeat.
const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(5);

/// A failing store must not hold up a shutdown. The record then expires.
const REMOVAL_TIMEOUT: Duration = Duration::from_millis(500);

const ADVICE: &str =
    "form one cluster with AKT_LISTEN and AKT_SEEDS, or give each cluster its own store";

/// A kind that a running node of another cluster also hosts.
#[derive(Clone)]
pub(crate) struct Conflict {
    pub(crate) kind: &'static str,
    pub(crate) host: String,
}

impl fmt::Display for Conflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { kind, host } = self;
        write!(
            f,
            "another cluster hosts `{kind}` on the same store: {host}"
        )
    }
}

/// What one read of the list has shown.
#[derive(Clone)]
struct Findings {
    /// When the read began.
    read: Instant,
    /// The kinds for which another cluster is listed, whether or not it is running.
    shared: Vec<&'static str>,
    conflicts: Vec<Conflict>,
    /// The host with the highest standing, while this node's start may be refused.
    rival: Option<Rival>,
    /// The listed hosts that could activate one of this node's grains. `None` stands for one that does not listen.
    rival_nodes: Vec<Option<NodeId>>,
    /// The end of the last lease that this node must wait for.
    lease_end: Option<Instant>,
    /// Has an entry for each of this node's durable kinds that has a home.
    with_home: BTreeMap<KindId, OtherHosts>,
}

/// The other listed hosts of a kind that has a home.
#[derive(Clone, Default)]
pub(super) struct OtherHosts {
    /// The names of their records.
    pub(super) names: BTreeSet<bytes::Bytes>,
    /// One of them has no `home` function, or is in this datacenter and has another one.
    pub(super) has_other_function: bool,
}

/// A system extension with the ID of each durable kind's `home` function, for this node's record.
pub(super) struct HomeFunctions(pub(super) Vec<(KindId, u64)>);

/// `None` until this node is listed.
struct Latest(watch::Receiver<Option<Findings>>);

/// The name of this node's record.
struct OwnName(bytes::Bytes);

/// Starts to monitor the list for the `stored` kinds, unless that has started.
pub(in crate::grain) fn start(cluster: &Cluster, stored: &[StoredKind], with_home: Vec<KindId>) {
    let system = cluster.system();
    let kinds: Vec<_> = stored.iter().map(|kind| kind.types.name()).collect();
    if kinds.is_empty() || system.extension::<Latest>().is_some() {
        return;
    }
    let (findings, latest) = watch::channel(None);
    system.insert_extension(Arc::new(Latest(latest)));
    let journal = Journal::of(system);
    journal.sharing.set_unlisted();
    let remote = cluster.remote();
    let boundary = remote.and_then(Remote::boundary);
    let name = list::name(Rng::from_os().next_u64());
    system.insert_extension(Arc::new(OwnName(name.clone())));
    let functions = system.extension::<HomeFunctions>();
    let monitor = Monitor {
        cluster: cluster.clone(),
        journal: Arc::clone(&journal),
        name: name.clone(),
        own: HostRecord {
            cluster: remote.map_or(system.name(), Remote::cluster_id).to_owned(),
            datacenter: boundary.map(|boundary| boundary.local.to_string()),
            node: remote.map(|_| cluster.local_node().to_string()),
            kinds: kinds.iter().copied().map(KindId::of).collect(),
            with_home,
            home_functions: functions.map(|it| it.0.clone()).unwrap_or_default(),
            schemas: stored.iter().filter_map(HostedSchema::of).collect(),
            has_started_alone: cluster.members().len() <= 1,
            ..HostRecord::default()
        },
        kinds,
        start: system.extension::<StartCheck>(),
        promises: Ledger::of(system),
        written: time::now(),
        sighting: None,
        is_listed: false,
        has_relisted: false,
        others: BTreeMap::new(),
        findings,
    };
    let running = TaskHandle::new(&task::spawn_on(system.runtime(), monitor.run()));
    let leave = move || async move {
        drop(running);
        if journal.is_open()
            && let Ok(connection) = journal.connect().await
        {
            let removal = list::remove(&*connection.unencrypted, name);
            drop(time::within(REMOVAL_TIMEOUT, removal).await);
        }
    };
    // The grains have stopped by then, so none writes after the record is gone.
    drop(system.on_shutdown_of_part(Phase::CLOSE, "store hosts", leave));
}

/// Returns the datacenters that have a listed host. One whose nodes have all shut down has none.
pub(super) async fn datacenters(system: &ActorSystem) -> Result<BTreeSet<String>, StoreError> {
    let journal = Journal::of(system);
    let connection = journal.connect().await?;
    let records = bounded(list::read(&*connection.unencrypted)).await?;
    let hosts = records
        .iter()
        .map(|record| HostRecord::decode(&record.data));
    Ok(hosts.filter_map(|host| host.datacenter).collect())
}

/// Returns what the last read of the list has shown, or `None` until this node is listed.
pub(super) fn others_with_home(system: &ActorSystem, kind: KindId) -> Option<OtherHosts> {
    let latest = system.extension::<Latest>()?;
    let findings = latest.0.borrow();
    Some(
        findings
            .as_ref()?
            .with_home
            .get(&kind)
            .cloned()
            .unwrap_or_default(),
    )
}

/// Returns the ID of this node's `home` function for `kind`, if it has one.
pub(super) fn home_function(system: &ActorSystem, kind: KindId) -> Option<u64> {
    function_of(&system.extension::<HomeFunctions>()?.0, kind)
}

fn function_of(functions: &[(KindId, u64)], kind: KindId) -> Option<u64> {
    let found = functions.iter().find(|(it, _)| *it == kind);
    found.map(|(_, function)| *function)
}

/// Returns the hosts of `kind` in the datacenter `local` that lack this node's `home` function, by the ID of their own.
/// One that has crashed is still listed.
pub(super) async fn with_other_home_function(
    system: &ActorSystem,
    local: &str,
    kind: KindId,
) -> Result<BTreeMap<Option<u64>, Vec<SocketAddr>>, StoreError> {
    let journal = Journal::of(system);
    let store = &*journal.connect().await?.unencrypted;
    let records = bounded(list::read(store)).await?;

    let own = home_function(system, kind);
    let mut hosts = BTreeMap::<_, Vec<_>>::new();
    for record in records {
        let host = HostRecord::decode(&record.data);
        let function = function_of(&host.home_functions, kind);
        if host.datacenter.as_deref() == Some(local)
            && host.kinds.contains(&kind)
            && function != own
            && let Some(node) = host.node_id()
        {
            hosts.entry(function).or_default().push(node.addr);
        }
    }
    Ok(hosts)
}

/// Returns the distinct schemas with which other processes host `kind`. One that has crashed is still listed.
pub(super) async fn others(
    system: &ActorSystem,
    kind: &str,
) -> Result<Vec<RunningSchema>, StoreError> {
    let journal = Journal::of(system);
    let store = &*journal.connect().await?.unencrypted;

    let own = system.extension::<OwnName>();
    let id = KindId::of(kind);
    let mut schemas = BTreeSet::new();
    for record in bounded(list::read(store)).await? {
        let is_own = own.as_ref().is_some_and(|own| own.0 == record.name);
        let host = HostRecord::decode(&record.data);
        if !is_own && host.kinds.contains(&id) {
            let known = host.schemas.iter().find(|it| it.kind == id);
            schemas.insert(known.map_or(RunningSchema::Unknown, |it| {
                RunningSchema::Known(it.fingerprint)
            }));
        }
    }
    Ok(schemas.into_iter().collect())
}

/// Returns the current conflicts, at most one for each kind.
pub(crate) fn conflicts(system: &ActorSystem) -> Vec<Conflict> {
    let Some(latest) = system.extension::<Latest>() else {
        return Vec::new();
    };
    let findings = latest.0.borrow();
    findings
        .as_ref()
        .map(|found| found.conflicts.clone())
        .unwrap_or_default()
}
