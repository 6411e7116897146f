//! Drains this node on request, unless that would leave the cluster without a member.
//!
//! The node marks itself before it asks the others. Of two last members that are drained at once,
//! at least one therefore sees the other's mark and refuses.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use serde_json::Value;

use crate::admin::error::{ApiError, ApiResult};
use crate::admin::peers::{self, Missing};
use crate::admin::query::Query;
use crate::admin::state::State;
use crate::dispatch::task;

pub(super) fn is_staying(state: &State) -> bool {
    state.drains.load(Ordering::SeqCst) == 0
        && state.unready().is_none_or(|reason| !reason.is_draining)
}

pub(super) async fn begin(state: &Arc<State>) -> ApiResult<()> {
    let cluster = state.cluster()?.clone();
    if cluster.is_leaving() {
        return Ok(());
    }
    state.drains.fetch_add(1, Ordering::SeqCst);
    if !has_successor(state).await {
        state.drains.fetch_sub(1, Ordering::SeqCst);
        return Err(ApiError::conflict(
            "no other member can take over its grains; stop the node instead",
        ));
    }
    tracing::info!("draining at the request of the admin API");
    task::spawn_on(state.system.runtime(), async move { cluster.leave().await });
    Ok(())
}

/// Returns `true` if a member is staying. This node is marked, so it does not count.
async fn has_successor(state: &Arc<State>) -> bool {
    let members = peers::members(state).unwrap_or_default();
    let query = Query::IsStaying;
    let mut replies = FuturesUnordered::new();
    for member in &members {
        replies.push(peers::ask(state, member, &query));
    }
    while let Some(reply) = replies.next().await {
        match reply {
            Ok(Value::Bool(true)) => return true,
            // Such a member cannot be drained through the API.
            Err(Missing::Disabled) => return true,
            _ => {}
        }
    }
    false
}
