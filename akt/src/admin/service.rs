//! Handles the queries of the members, including this node.

use std::net::SocketAddr;
use std::sync::Arc;

use futures_core::future::BoxFuture;
use serde_json::{Value, json};

use crate::admin::error::ApiResult;
use crate::admin::query::Query;
use crate::admin::state::State;
use crate::admin::{drain, explain, stuck, tables};
use crate::cluster::Cluster;

pub(super) fn serve(state: &Arc<State>, cluster: &Cluster) {
    if let Some(remote) = cluster.remote() {
        let state = Arc::clone(state);
        remote.handle(move |_, query| handle_query(Arc::clone(&state), query));
    }
}

pub(super) fn handle_query(
    state: Arc<State>,
    query: Query,
) -> BoxFuture<'static, ApiResult<Value>> {
    Box::pin(async move {
        match query {
            Query::Status => Ok(tables::members::status(&state)),
            Query::History { seconds } => Ok(state.samples.lock().history(seconds)),
            Query::Table { name, order, limit } => {
                let table = tables::find(&name)?;
                Ok(json!(table.read(&state, &order, limit).await?))
            }
            Query::Actors(browse) => {
                let system = state.system.clone();
                state.blocking(move || browse.page(&system)).await?
            }
            Query::Locate { kind, key } => Ok(explain::locate(&state, &kind, &key)),
            Query::Drain => drain::begin(&state).await.map(|()| Value::Null),
            Query::Misconfigurations => {
                let problems = state.cluster()?.misconfigurations().current();
                Ok(json!(problems))
            }
            Query::ForgetReplicas => Ok(json!(forget_replicas(&state))),
            Query::Stuck => Ok(stuck::local_rows(&state)),
            Query::EndActivation { path } => Ok(stuck::end_here(&state, &path).into()),
            Query::IsStaying => Ok(drain::is_staying(&state).into()),
        }
    })
}

/// Returns the addresses of the forgotten replicas.
#[cfg(feature = "crdt")]
fn forget_replicas(state: &State) -> Vec<SocketAddr> {
    let replicator = crate::crdt::Replicator::of(&state.system);
    let forgotten = replicator.map_or_else(|_| Vec::new(), |replicator| replicator.forget_down());
    let addresses: Vec<_> = forgotten.iter().map(|node| node.addr).collect();
    if !addresses.is_empty() {
        tracing::warn!(replicas = ?addresses, "forgetting replicas at the request of the admin API");
    }
    addresses
}

#[cfg(not(feature = "crdt"))]
fn forget_replicas(_: &State) -> Vec<SocketAddr> {
    Vec::new()
}
