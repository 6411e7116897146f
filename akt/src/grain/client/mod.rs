//! Calls from a client or another datacenter: their view of a cluster, and their grain references.

mod held;
#[cfg(feature = "datacenter")]
mod homes;
mod links;
mod members;
mod routes;
mod target;

use std::sync::Weak;
use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::actor::Caller;
use crate::actor::call::caller::Credentials;
use crate::base::join::join_all;
use crate::base::time;
use crate::cluster::Hosts;
use crate::grain::handoff::{Coordinator, ViewEpoch, flush_forwarded};
use crate::grain::service::Service;
use crate::remote::{
    NodeId, OperationError, Permissions, Remote, Request, decode_fault, encode_fault,
};

pub(super) use held::HeldCalls;
pub(crate) use links::Links;
pub(super) use links::{Destination, Home};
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
    hosts: Option<Hosts>,
}

impl Request for WatchTopology {
    const NAME: &'static str = "akt.client.topology";
    const REQUIRES: Permissions = Permissions::CALL;
    type Response = Topology;
}

/// Waits until the calls that the member has received for other members' grains have reached them.
#[derive(Default, Serialize, Deserialize)]
struct FlushForwarded;

impl Request for FlushForwarded {
    const NAME: &'static str = "akt.client.flush";
    const REQUIRES: Permissions = Permissions::CALL;
    type Response = ();
}

/// Tells a client to stop sending grain calls to the member. It replies once its earlier calls have
/// reached their owners.
#[derive(Serialize, Deserialize)]
struct Leaving;

impl Request for Leaving {
    const NAME: &'static str = "akt.client.leaving";
    const REQUIRES: Permissions = Permissions::CALL;
    type Response = ();
}

/// The wire form of a result, which unlike [`OperationError`] can hold the fault of a further request.
#[derive(Serialize, Deserialize)]
pub(super) struct Relayed<T>(Result<Result<T, OperationError>, Bytes>);

impl<T> Relayed<T> {
    pub(super) fn new(result: Result<T, OperationError>) -> Self {
        Self(match result {
            Err(OperationError::Failed(fault)) => Err(encode_fault(&fault)),
            result => Ok(result),
        })
    }

    pub(super) fn into_result(self) -> Result<T, OperationError> {
        self.0
            .map_err(|fault| OperationError::Failed(decode_fault(fault)))?
    }
}

/// Replaces the caller that a peer has named with the verified one. A member is believed. Returns `false` if
/// the peer names a user, and may not.
pub(super) fn verify(
    peer: &Caller,
    permissions: Permissions,
    named: &mut Option<Credentials>,
) -> bool {
    let Some(peer) = peer.credentials() else {
        return true;
    };
    *named = permissions.verify(peer, named.take());
    named.is_some()
}

/// Waits until no client has grain calls on their way to this draining node.
pub(super) async fn divert_clients(coordinator: &Coordinator) {
    let Some(remote) = coordinator.cluster.remote() else {
        return;
    };
    let clients = remote.clients();
    if !clients.is_empty() {
        // Otherwise a client could still learn the old owners from another member.
        coordinator.barrier().await;
        join_all(
            clients
                .into_iter()
                .map(|client| remote.request(client, &Leaving)),
        )
        .await;
    }
}

pub(super) fn serve_topology(remote: &Remote, service: Weak<Service>) {
    let weak = service.clone();
    remote.handle(move |_, FlushForwarded| {
        let service = weak.upgrade();
        async move {
            if let Some(service) = service {
                if let Some(links) = &service.coordinator().hosting.links {
                    links.flush_held().await;
                }
                flush_forwarded(service.coordinator()).await;
            }
        }
    });
    remote.handle(move |from, WatchTopology { version }| {
        let service = service.upgrade();
        async move {
            let Some(service) = service else {
                return Topology::default();
            };
            let coordinator = service.coordinator();
            if let Some(links) = &coordinator.hosting.links
                && let Some(members) = links.of_peer(from.addr)
            {
                members.introduce(from.addr);
            }
            time::within(REFRESH, coordinator.changed(ViewEpoch(version))).await;
            let view = coordinator.view();
            Topology {
                version: view.epoch.0,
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
