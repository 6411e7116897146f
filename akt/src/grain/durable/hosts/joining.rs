//! Keeps grains with their old owners while a joining node could not load them.
//!
//! Beside a listed host that takes no part in handoffs, such as one that has crashed, a new node may at first load no
//! grain unless it is strict (`persistence::journal::sharing`). Grains move to a node as soon as it announces its kinds,
//! so their calls would wait for that time. The node therefore spends it before the announcement.
//!
//! That only helps if a member serves such a kind meanwhile. Safety does not depend on this wait, since each load has its own.

use std::time::Duration;

use super::Latest;
use crate::actor::StoreError;
use crate::base::join::join_all;
use crate::base::time;
use crate::cluster::Cluster;
use crate::grain::proto::{Request, Response};
use crate::persistence::journal::Journal;
use crate::persistence::store::unavailable;
use crate::remote::{ControlError, NodeId};
use crate::wire::KindId;

/// The pause before the hosts are asked again.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A member that takes longer may have crashed without being marked down yet.
const REPLY_TIMEOUT: Duration = Duration::from_millis(500);

/// What a listed host means for the wait.
#[derive(PartialEq, Eq)]
enum Presence {
    /// It would take no part in this node's handoffs.
    Missing,
    /// It serves grains that would move to this node.
    Serving,
    /// It is a member that is starting, has other kinds, or has lost the store.
    Unaffected,
}

/// Waits until this node may load the grains of `kinds`, for as long as a member serves them instead.
///
/// `kinds` are its durable kinds that are not strict. Fails if the node shuts down meanwhile.
pub(in crate::grain) async fn wait_before_hosting(
    cluster: &Cluster,
    kinds: &[KindId],
) -> Result<(), StoreError> {
    if kinds.is_empty() {
        return Ok(());
    }
    let system = cluster.system();
    // A failing store does not hold up the start.
    let Some(known_from) = Journal::of(system).sharing.known_from() else {
        return Ok(());
    };

    let waiting = async {
        while is_wait_useful(cluster, kinds).await {
            time::sleep(POLL_INTERVAL).await;
            if system.is_shutting_down() {
                return Err(unavailable("the node is shutting down"));
            }
        }
        Ok(())
    };
    let remaining = known_from.saturating_duration_since(time::now());
    time::within(remaining, waiting).await.unwrap_or(Ok(()))
}

async fn is_wait_useful(cluster: &Cluster, kinds: &[KindId]) -> bool {
    let mut requests = Vec::new();
    for node in rival_nodes(cluster) {
        requests.push(presence_of(cluster, node, kinds));
    }
    let hosts = join_all(requests).await;
    hosts.contains(&Presence::Missing) && hosts.contains(&Presence::Serving)
}

fn rival_nodes(cluster: &Cluster) -> Vec<Option<NodeId>> {
    let Some(latest) = cluster.system().extension::<Latest>() else {
        return Vec::new();
    };
    let findings = latest.0.borrow();
    findings
        .as_ref()
        .map(|found| found.rival_nodes.clone())
        .unwrap_or_default()
}

async fn presence_of(cluster: &Cluster, node: Option<NodeId>, kinds: &[KindId]) -> Presence {
    let members = cluster.members();
    let member = members.iter().find(|member| Some(member.node) == node);
    let (Some(member), Some(remote)) = (member, cluster.remote()) else {
        return Presence::Missing;
    };
    if member.exclusion.is_withdrawn {
        return Presence::Missing;
    }

    let reply = remote.grain_control(member.node, None, &Request::Store.encode());
    let response = match time::within(REPLY_TIMEOUT, reply).await {
        Some(Ok(reply)) => Response::decode(&reply),
        None | Some(Err(ControlError::Failed)) => return Presence::Missing,
        Some(Err(_)) => None,
    };
    match response {
        Some(Response::Store {
            is_serving: true,
            kinds: served,
            ..
        }) if member.exclusion.is_none() && served.iter().any(|kind| kinds.contains(kind)) => {
            Presence::Serving
        }
        _ => Presence::Unaffected,
    }
}
