//! Reads the control plane, and keeps the local datacenter's record in it.
//!
//! There is no elected writer. A node writes the record if it is missing or outdated, and the
//! version check makes one of them win. A node renews the record a third of the TTL after it last
//! did so or saw a new version.

use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_util::future::join5;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

use crate::base::limits;
use crate::base::time::{self, Instant};
use crate::cluster::MemberStatus;
use crate::datacenter::state::SharedState;
use crate::datacenter::table::Listing;
use crate::datacenter::{ControlPlaneError, DatacenterConfig, Record, State, Table};
use crate::dispatch::task::{self, TaskHandle};
use crate::grain::Grains;
use crate::grain::client::Links;
use crate::remote::Remote;
use crate::system::{ActorSystem, Phase};

pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(10);
const REFRESHES_PER_HOME_CHECK: u32 = 5;

/// The system extension through which handlers find the driver.
struct Registered(Weak<Driver>);

pub(super) struct Driver {
    config: DatacenterConfig,
    pub(super) grains: Grains,
    pub(super) remote: Remote,
    pub(super) links: Arc<Links>,
    pub(super) state: SharedState,
    listing: Mutex<Listing>,
    /// Signals each successful read.
    reads: watch::Sender<()>,
    /// Starts the next refresh early.
    pub(super) refresh_now: Notify,
}

impl Driver {
    pub(super) fn of(system: &ActorSystem) -> Option<Arc<Self>> {
        system.extension::<Registered>()?.0.upgrade()
    }

    /// Starts the driver, and briefly waits for the table and the connections.
    pub(super) async fn start(
        config: DatacenterConfig,
        grains: &Grains,
    ) -> Result<Arc<Self>, String> {
        let cluster = grains.cluster();
        let system = grains.cluster().system();
        let (remote, links) = cluster
            .remote()
            .zip(grains.links())
            .ok_or("remoting is not configured for a datacenter")?;
        links.set_stale(config.max_staleness.is_some());
        let driver = Arc::new(Self {
            state: SharedState::new(cluster, remote, config.record.state),
            config,
            grains: grains.clone(),
            remote: remote.clone(),
            links: Arc::clone(links),
            listing: Mutex::default(),
            reads: watch::Sender::default(),
            refresh_now: Notify::new(),
        });
        // A member that does not reply is asked again later.
        let _ = driver.state.sync_all().await;
        system.insert_extension(Arc::new(Registered(Arc::downgrade(&driver))));
        system.expose(&driver, Self::table);
        super::spawn::serve(&driver);
        #[cfg(any(feature = "crdt", feature = "pubsub"))]
        {
            add_bridges(remote);
            let bridged = system.extension_or(BridgeLinks::default);
            bridged.0.get_or_init(|| Arc::downgrade(links));
        }

        let running = Arc::clone(&driver);
        let closing = Arc::clone(&driver);
        let task = TaskHandle::new(&task::spawn_on(system.runtime(), async move {
            join5(
                running.reserve_addresses(),
                running.refresh_forever(),
                running.sync_forever(),
                running.track_staleness(),
                running.compare_homes(),
            )
            .await;
        }));
        drop(
            system.on_shutdown_of_part(Phase::CLOSE, "datacenter", || async move {
                drop(task);
                time::within(limits::SERVICE_FLUSH_TIMEOUT, closing.deactivate()).await;
            }),
        );
        time::within(limits::DATACENTER_TIMEOUT, driver.first_contact()).await;
        driver.links.has_tried_contact.send_replace(true);
        match driver.table().error {
            Some(error @ ControlPlaneError::Config(_)) => Err(error.to_string()),
            _ => Ok(driver),
        }
    }

    /// Keeps foreign nodes from taking the address of a member that is not connected.
    async fn reserve_addresses(&self) {
        let cluster = self.grains.cluster();
        let mut changes = cluster.changes();
        while let Some(boundary) = self.remote.boundary() {
            *boundary.members.lock() = cluster
                .members()
                .iter()
                .map(|member| member.node.addr)
                .collect();
            if changes.changed().await.is_err() {
                return;
            }
        }
    }

    async fn first_contact(&self) {
        loop {
            let table = self.table();
            let mut listed = table
                .datacenters
                .iter()
                .filter(|info| info.is_trusted && info.record.state != State::Inactive);
            if table.error.is_some()
                || (self.listing.lock().has_finished && listed.all(|info| info.problem.is_none()))
            {
                return;
            }
            time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Refreshes the table until it lists the datacenter.
    pub(super) async fn read_record(&self, name: &str) {
        while self
            .table()
            .get(name)
            .is_some_and(|info| !info.is_local && info.version.is_none())
        {
            self.refresh_now.notify_one();
            time::sleep(limits::SERVICE_RETRY).await;
        }
    }

    pub(super) fn table(&self) -> Table {
        let members = self.grains.cluster().members().len();
        self.listing
            .lock()
            .table(self.record(), members, &self.links)
    }

    /// Returns the record that this node would publish now.
    fn record(&self) -> Record {
        let record = self.config.record.clone().state(self.state.get());
        if !record.endpoints.is_empty() {
            return record;
        }
        let members = self.grains.cluster().members();
        let up = members
            .iter()
            .filter(|member| member.status == MemberStatus::Up);
        record.endpoints(
            up.map(|member| member.node.addr)
                .take(limits::DATACENTER_ENDPOINTS),
        )
    }

    async fn refresh_forever(&self) {
        let timeout = (self.config.control_plane.ttl() / 2)
            .clamp(limits::DATACENTER_TIMEOUT, limits::DATACENTER_TIMEOUT * 4);
        let mut seen = None;
        loop {
            let timed_out = || Err(ControlPlaneError::Unavailable("timed out".into()));
            let result = time::within(timeout, self.refresh(&mut seen)).await;
            self.listing
                .lock()
                .finish(result.unwrap_or_else(timed_out).err());
            time::within(self.config.interval(), self.refresh_now.notified()).await;
        }
    }

    /// `seen` is the version of the local record, and when this node first saw or last renewed it.
    async fn refresh(&self, seen: &mut Option<(u64, Instant)>) -> Result<(), ControlPlaneError> {
        let plane = &self.config.control_plane;
        let record = self.record();
        let (mut version, stored) = self.read().await?;
        // The first version that a node sees may be about to expire.
        let is_due = seen.is_none_or(|(known, since)| {
            Some(known) == version && since.elapsed() >= plane.ttl() / 3
        });

        if !self.grains.cluster().is_leaving() {
            match version.filter(|_| stored.as_ref() == Some(&record)) {
                None => {
                    plane.put(&record.name, &record.encode(), version).await?;
                    version = self.read().await?.0;
                }
                Some(current) if is_due => {
                    // A renewal need not change the version, so its time is recorded here.
                    if plane.renew(&record.name, &record.encode(), current).await? {
                        *seen = Some((current, time::now()));
                    }
                    version = self.read().await?.0;
                }
                Some(_) => {}
            }
        }
        if version != seen.map(|(known, _)| known) {
            *seen = version.map(|version| (version, time::now()));
        }
        Ok(())
    }

    /// Updates the table, and returns the version and content of the local record.
    async fn read(&self) -> Result<(Option<u64>, Option<Record>), ControlPlaneError> {
        let entries = self.config.control_plane.list().await?;
        if entries.len() > limits::DATACENTERS {
            let reason = format!("more than {} records", limits::DATACENTERS);
            return Err(ControlPlaneError::Unavailable(reason));
        }
        self.listing.lock().update(&entries, &self.links);
        self.reads.send_replace(());
        let own = entries.iter().find(|entry| entry.name == *self.links.local);
        let record = own.and_then(|entry| Record::decode(&entry.name, &entry.value).ok());
        Ok((own.map(|entry| entry.version), record))
    }

    async fn compare_homes(&self) {
        let interval = self
            .config
            .interval()
            .saturating_mul(REFRESHES_PER_HOME_CHECK);
        let reports = self.grains.cluster().misconfigurations();
        self.links.compare_homes(interval, reports).await;
    }

    async fn sync_forever(&self) {
        loop {
            time::sleep(self.config.interval()).await;
            self.state.sync_any().await;
        }
    }

    async fn track_staleness(&self) {
        let Some(max) = self.config.max_staleness else {
            return;
        };
        let mut reads = self.reads.subscribe();
        // The first read may have finished already.
        self.links.set_stale(self.table().age.is_none());
        loop {
            let has_read = time::within(max, reads.changed()).await.is_some();
            self.links.set_stale(!has_read);
        }
    }

    /// Marks the record inactive if this node was the last member.
    async fn deactivate(&self) -> Result<(), ControlPlaneError> {
        let members = self.grains.cluster().members();
        if members
            .iter()
            .all(|member| member.node == self.remote.node())
        {
            let record = self.record().state(State::Inactive);
            let version = self.read().await?.0;
            self.config
                .control_plane
                .put(&record.name, &record.encode(), version)
                .await?;
        }
        Ok(())
    }
}

/// Lists the datacenters to replicate with. This can precede the grain service, whose links reach them.
#[cfg(any(feature = "crdt", feature = "pubsub"))]
pub(crate) fn add_bridges(remote: &Remote) {
    use crate::cluster::service::bridge::{Bridge, Bridges};
    use crate::remote::Permissions;

    let Some(boundary) = remote.boundary() else {
        return;
    };
    // The bridges belong to the system, so they must not hold it.
    let links = remote.system().extension_or(BridgeLinks::default);
    let trusted = boundary.trusted.iter();
    let replicating = trusted.filter(|trust| trust.permissions.contains(Permissions::REPLICATE));
    let bridges = replicating.map(|trust| {
        let links = Arc::clone(&links);
        let datacenter = Arc::clone(&trust.datacenter);
        Bridge {
            datacenter: Arc::clone(&datacenter),
            members: Arc::new(move || {
                let links = links.0.get().and_then(Weak::upgrade);
                let usable = links.and_then(|links| links.members(&datacenter).usable().ok());
                usable.unwrap_or_default()
            }),
        }
    });
    let bridges = Arc::new(Bridges(bridges.collect()));
    remote.system().insert_extension(bridges);
}

/// The links that the bridges use, once the driver has started.
#[cfg(any(feature = "crdt", feature = "pubsub"))]
#[derive(Default)]
struct BridgeLinks(std::sync::OnceLock<Weak<Links>>);
