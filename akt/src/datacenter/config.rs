//! The settings that make a node part of a datacenter.

use std::fmt;
use std::time::Duration;

use parking_lot::Mutex;

use crate::base::limits;
use crate::datacenter::record::check_name;
use crate::datacenter::{ControlPlane, Record, Trust};
use crate::remote::boundary::Boundary;

/// The space in a record that is kept for the members' addresses.
const ENDPOINT_BYTES: usize = 1024;

/// Configures a node's datacenter. Use the same settings on all nodes of the cluster.
#[must_use]
pub struct DatacenterConfig {
    pub(super) record: Record,
    pub(super) control_plane: Box<dyn ControlPlane>,
    trusted: Vec<Trust>,
    refresh_interval: Duration,
    pub(super) max_staleness: Option<Duration>,
}

impl DatacenterConfig {
    /// Takes the name or [`Record`] of the local datacenter, and the control plane.
    pub fn new(local: impl Into<Record>, control_plane: impl ControlPlane) -> Self {
        Self {
            record: local.into(),
            control_plane: Box::new(control_plane),
            trusted: Vec::new(),
            refresh_interval: limits::DATACENTER_REFRESH,
            max_staleness: None,
        }
    }

    /// Adds datacenters, by name or as a [`Trust`], that this node connects to and accepts
    /// connections from. They must trust this one too.
    ///
    /// All can use the same list: of the local datacenter, only the certificate name is used.
    pub fn trust(mut self, datacenters: impl IntoIterator<Item: Into<Trust>>) -> Self {
        self.trusted.extend(datacenters.into_iter().map(Into::into));
        self
    }

    /// Sets how often this node reads the control plane. Defaults to 2 seconds, and is at most a
    /// sixth of its TTL.
    pub fn refresh_interval(mut self, interval: Duration) -> Self {
        self.refresh_interval = interval;
        self
    }

    /// Stops grain calls, lookups, placement and replication to other datacenters while the control
    /// plane has not been read for this long. By default, the last table is used indefinitely.
    pub fn max_staleness(mut self, age: Duration) -> Self {
        self.max_staleness = Some(age);
        self
    }

    /// Leaves time to notice that a renewal is due, and to retry it.
    pub(super) fn interval(&self) -> Duration {
        self.refresh_interval.min(self.control_plane.ttl() / 6)
    }

    /// Checks the settings, and returns those that remoting enforces.
    pub(crate) fn boundary(&self) -> Result<Boundary, String> {
        self.record.check()?;
        let limit = limits::DATACENTER_RECORD_BYTES - ENDPOINT_BYTES;
        if self.record.encode().len() > limit {
            return Err(format!("the record exceeds {limit} bytes"));
        }
        if self.interval() < Duration::from_millis(10) {
            return Err("`refresh_interval` must be at least 10ms, and the TTL 60ms".into());
        }
        if self
            .max_staleness
            .is_some_and(|age| age < self.interval().saturating_mul(2))
        {
            return Err("`max_staleness` must be at least twice `refresh_interval`".into());
        }
        let mut trusted = self.trusted.clone();
        trusted.sort_by(|a, b| a.datacenter.cmp(&b.datacenter));
        let mut previous = "";
        for trust in &trusted {
            check_name(&trust.datacenter)?;
            if std::mem::replace(&mut previous, &trust.datacenter) == &*trust.datacenter {
                return Err(format!("`{previous}` is trusted twice"));
            }
        }
        let mut names: Vec<_> = trusted
            .iter()
            .filter_map(|trust| trust.certificate_name.as_ref())
            .collect();
        names.sort();
        if let Some([name, _]) = names.array_windows().find(|[a, b]| a == b) {
            return Err(format!(
                "two datacenters have the certificate name `{name}`"
            ));
        }
        let is_local = |trust: &Trust| *trust.datacenter == self.record.name;
        let local = trusted
            .iter()
            .position(is_local)
            .map(|index| trusted.remove(index));
        Ok(Boundary {
            local: self.record.name.as_str().into(),
            trusted,
            certificate_name: local.and_then(|trust| trust.certificate_name),
            members: Mutex::default(),
        })
    }
}

impl fmt::Debug for DatacenterConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DatacenterConfig")
            .field("record", &self.record)
            .field("trusted", &self.trusted)
            .finish_non_exhaustive()
    }
}
