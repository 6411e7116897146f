//! Makes all hosts of durable grains use one store, which handoffs and durable sends rely on.
//!
//! A node asks each peer for its store's ID once. On a mismatch, the node that has not served yet
//! stops hosting. If both or neither have, the one that started later does.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::DurableService;
use crate::actor::{StoreError, StoreErrorKind};
use crate::base::join::join_all;
use crate::base::limits::{REMINDER_POLL_INTERVAL, STORE_RETRY};
use crate::base::time;
use crate::cluster::Cluster;
use crate::grain::handoff;
use crate::grain::proto::{Request, Response};
use crate::grain::service::Service;
use crate::persistence::journal::{Journal, startup};
use crate::remote::{ControlError, NodeId};
use crate::wire::KindId;

/// Answers [`Request::Store`].
pub(in crate::grain) fn describe_store(service: &Service) -> Response {
    let Some(durable) = service
        .coordinator()
        .cluster
        .system()
        .extension::<DurableService>()
    else {
        return Response::Done;
    };
    match (&*durable.verdict.borrow(), durable.store_id.get()) {
        // A node that has not opened its store makes the comparison itself once it has.
        (Some(Err(_)), _) | (_, None) => Response::Done,
        (verdict, Some(id)) => Response::Store {
            is_serving: verdict.is_some(),
            kinds: durable.kinds.iter().map(|kind| KindId::of(kind)).collect(),
            id: *id,
        },
    }
}

struct Check<'a> {
    cluster: &'a Cluster,
    kinds: &'a [&'static str],
    id: u64,
    is_serving: bool,
}

impl Check<'_> {
    /// Returns `true` if `peer` does not conflict with this node, and `false` if it must be asked
    /// again. Fails if this node must stop hosting.
    async fn ask(&self, peer: NodeId) -> Result<bool, StoreError> {
        let Some(remote) = self.cluster.remote() else {
            return Ok(true);
        };
        let reply = remote.grain_control(peer, None, &Request::Store.encode());
        let response = match time::within(REMINDER_POLL_INTERVAL, reply).await {
            Some(Ok(reply)) => Response::decode(&reply),
            None | Some(Err(ControlError::Failed)) => return Ok(false),
            Some(Err(_)) => None,
        };
        let Some(Response::Store {
            is_serving,
            kinds,
            id,
        }) = response
        else {
            return Ok(true);
        };
        if id == self.id {
            return Ok(true);
        }
        let me = self.cluster.local_node();
        if (!self.is_serving, me.incarnation, me) < (!is_serving, peer.incarnation, peer) {
            return Ok(false);
        }
        let shared = self
            .kinds
            .iter()
            .find(|kind| kinds.contains(&KindId::of(kind)));
        let kind = shared.map_or("durable grains".to_owned(), |kind| format!("`{kind}`"));
        let detail = format!(
            "{} hosts {kind} on a different store ({id:016x}, here {:016x}); give all nodes the \
             same store, and use PostgreSQL if they run on several hosts",
            peer.addr, self.id,
        );
        Err(StoreError::new(StoreErrorKind::Config, detail))
    }
}

fn peers(cluster: &Cluster) -> BTreeSet<NodeId> {
    cluster
        .members()
        .iter()
        .filter(|member| !member.exclusion.is_withdrawn)
        .map(|member| member.node)
        .filter(|node| *node != cluster.local_node())
        .collect()
}

/// Opens the store and fails on a mismatch, before any grain moves to this node.
pub(in crate::grain) async fn check_before_start(
    cluster: &Cluster,
    kinds: &[&'static str],
) -> Result<(), StoreError> {
    if kinds.is_empty() {
        return Ok(());
    }
    let id = startup::open(cluster.system()).await?;
    let check = Check {
        cluster,
        kinds,
        id,
        is_serving: false,
    };
    let answers = join_all(peers(cluster).into_iter().map(|peer| check.ask(peer))).await;
    answers.into_iter().try_for_each(|answer| answer.map(drop))
}

async fn stop_hosting(service: &Arc<Service>, durable: &DurableService, error: StoreError) {
    tracing::error!(%error, "this node stops hosting grains");
    durable.verdict.send_replace(Some(Err(error)));
    handoff::drain(service).await;
}

pub(super) async fn monitor(service: Arc<Service>, durable: Arc<DurableService>) {
    let cluster = &service.coordinator().cluster;
    let journal = Journal::of(cluster.system());
    let id = loop {
        match journal.connect().await {
            Ok(connection) => break *durable.store_id.get_or_init(|| connection.store.id()),
            Err(_) => time::sleep(STORE_RETRY).await,
        }
    };
    if let Err(error) = super::schema::checked(&service).await {
        return stop_hosting(&service, &durable, error).await;
    }
    if let Err(error) = crate::grain::durable::index::created(&service).await {
        return stop_hosting(&service, &durable, error).await;
    }
    let mut check = Check {
        cluster,
        kinds: &durable.kinds,
        id,
        is_serving: false,
    };
    let mut agreed = BTreeSet::new();
    let mut changes = cluster.changes();
    loop {
        let peers = peers(cluster);
        agreed.retain(|peer| peers.contains(peer));
        let unknown = &peers - &agreed;
        let answers = join_all(unknown.iter().map(|peer| check.ask(*peer))).await;
        for (peer, answer) in unknown.into_iter().zip(answers) {
            match answer {
                Ok(agrees) => agreed.extend(agrees.then_some(peer)),
                Err(error) => return stop_hosting(&service, &durable, error).await,
            }
        }
        if agreed != peers {
            time::sleep(STORE_RETRY).await;
            continue;
        }
        check.is_serving = true;
        durable.verdict.send_replace(Some(Ok(())));
        if changes.changed().await.is_err() {
            return;
        }
    }
}
