//! Makes a node part of a datacenter.

use crate::datacenter::{DatacenterConfig, Datacenters};
use crate::grain::Grains;
use crate::node::error::{NodeError, invalid};
use crate::node::{Node, NodeBuilder};
use crate::remote::RemoteBuilder;

const SETTING: &str = "datacenter";

impl NodeBuilder {
    /// Makes this node's cluster one of several [datacenters](crate::datacenter). Requires
    /// [`listen`](Self::listen).
    ///
    /// The node starts even if the control plane or another datacenter is unreachable. It waits for
    /// them for up to 3 seconds.
    pub fn datacenter(mut self, config: DatacenterConfig) -> Self {
        self.datacenter = Some(config);
        self
    }
}

impl Node {
    /// Returns the datacenters, if this node is [part of one](NodeBuilder::datacenter).
    #[must_use]
    pub fn datacenters(&self) -> Option<&Datacenters> {
        self.datacenters.as_ref()
    }
}

pub(super) fn configure(
    config: Option<&DatacenterConfig>,
    remote: RemoteBuilder,
    listens: bool,
) -> Result<RemoteBuilder, NodeError> {
    match config.map(DatacenterConfig::boundary) {
        None => Ok(remote),
        Some(_) if !listens => Err(invalid(SETTING, "requires `listen` or AKT_LISTEN")),
        Some(boundary) => Ok(remote.boundary(boundary.map_err(|reason| invalid(SETTING, reason))?)),
    }
}

#[cfg(feature = "persistence")]
pub(super) fn name(config: Option<&DatacenterConfig>) -> Result<Option<String>, NodeError> {
    let boundary = config.map(DatacenterConfig::boundary).transpose();
    let boundary = boundary.map_err(|reason| invalid(SETTING, reason))?;
    Ok(boundary.map(|boundary| boundary.local.to_string()))
}

pub(super) async fn start(
    config: Option<DatacenterConfig>,
    grains: &Grains,
) -> Result<Option<Datacenters>, NodeError> {
    let Some(config) = config else {
        return Ok(None);
    };
    let started = Datacenters::start(config, grains).await;
    started.map(Some).map_err(|reason| invalid(SETTING, reason))
}
