//! Calls from a process that is not a member: its view of the cluster, and its grain references.

mod members;
mod routes;
mod target;

pub(crate) use members::Members;
pub(super) use target::{ClientTarget, Gateway};

/// The longest time between two updates from a member.
const REFRESH: Duration = Duration::from_secs(1);

/// Waits until the member's topology differs from `version`, or for [`REFRESH`].
#[derive(Serialize, Deserialize)]
struct WatchTopology {
    version: u64,
}

#[derive(Default, Serialize, Deserialize)]
struct Topology {
    version: u64,
    members: Vec<NodeId>,
    /// By grain kind. `None` until the member knows the other hosts.
    hosts: Option<BTreeMap<u64, Vec<NodeId>>>,
}

impl Request for WatchTopology {
    const NAME: &'static str = "akt.client.topology";
    const REQUIRES: Permissions = Permissions::CALL;
    type Response = Topology;
}

use std::collections::BTreeMap;
use std::sync::Weak;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::base::time;
use crate::grain::service::Service;
use crate::remote::{NodeId, Permissions, Remote, Request};

pub(super) fn serve_topology(remote: &Remote, service: Weak<Service>) {
    remote.handle(move |_, WatchTopology { version }| {
        let service = service.upgrade();
        async move {
            let Some(service) = service else {
                return Topology::default();
            };
            let coordinator = service.coordinator();
            time::within(REFRESH, coordinator.changed(version)).await;
            let view = coordinator.view();
            Topology {
                version: view.epoch,
                members: coordinator
                    .cluster
                    .members()
                    .iter()
                    .map(|member| member.node)
                    .collect(),
                hosts: view.is_joined.then(|| view.layout.hosts()),
            }
        }
    });
}
