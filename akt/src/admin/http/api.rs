//! The routes under `/api/v1`.

use std::sync::Arc;

use axum::extract::rejection::{JsonRejection, PathRejection, QueryRejection};
use axum::extract::{DefaultBodyLimit, Path, Query};
use axum::http::StatusCode;
use axum::routing::{get, post};
use axum::{Json, Router};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::admin::error::{ApiError, ApiResult};
use crate::admin::state::{Shared, State};
use crate::admin::tables::{self, Paging};
use crate::admin::tree::{self, Browse};
use crate::admin::{explain, peers, query, stuck};
use crate::base::{limits, time};
use crate::cluster::RecoveryError;
use crate::dispatch::task;
use crate::remote::NodeId;

const BODY_BYTES: usize = 4096;

type Reply = ApiResult<Json<Value>>;
type Params<T> = Result<Query<T>, QueryRejection>;
type Body<T> = Result<Json<T>, JsonRejection>;

macro_rules! rejections {
    ($($rejection:ty),*) => {$(
        impl From<$rejection> for ApiError {
            fn from(rejection: $rejection) -> Self {
                Self::new(rejection.status(), rejection.body_text())
            }
        }
    )*};
}

rejections!(JsonRejection, PathRejection, QueryRejection);

pub(super) fn routes() -> Router<Arc<State>> {
    let routes = Router::new();
    #[cfg(feature = "saga")]
    let routes = routes.merge(super::sagas::routes());
    #[cfg(feature = "persistence")]
    let routes = routes.route("/projections", post(super::projections::control));
    routes
        .route("/node", get(node))
        .route("/tables/{name}", get(table))
        .route("/history", get(history))
        .route("/actors", get(actors))
        .route("/explain", get(locate))
        .route("/quorum", get(quorum))
        .route("/quorum/recover", post(recover))
        .route("/replicas/forget", post(forget_replicas))
        .route("/activations/end", post(end_activation))
        .route("/drain", post(drain))
        .route_layer(DefaultBodyLimit::max(BODY_BYTES))
}

async fn node(state: Shared) -> Reply {
    let cluster = state.cluster()?;
    let me = cluster.local_node();
    let members = peers::members(&state)?;
    Ok(Json(json!({
        "cluster": state.system.name(),
        "node": cluster.name(),
        "address": me.addr,
        "is_member": members.iter().any(|member| member.node == me),
        "members": members.iter().map(|member| &*member.name).collect::<Vec<_>>(),
        "tables": tables::TABLES,
        "has_sagas": cfg!(feature = "saga"),
    })))
}

async fn table(
    state: Shared,
    name: Result<Path<String>, PathRejection>,
    paging: Params<Paging>,
) -> Reply {
    let Path(name) = name?;
    let table = tables::find(&name)?;
    // A client that drains the serving node reads the outcome from its events.
    if name != "events" {
        state.current_cluster()?;
    }
    table.page(&state, paging?.0).await.map(Json)
}

#[derive(Deserialize)]
struct Period {
    seconds: Option<u64>,
}

async fn history(state: Shared, period: Params<Period>) -> Reply {
    state.current_cluster()?;
    let query = query::Query::History {
        seconds: period?.0.seconds.unwrap_or(u64::MAX),
    };
    let members = peers::members(&state)?;
    let (results, missing) = peers::gather(&state, &members, &query).await;
    let nodes = results
        .into_iter()
        .map(|(member, points)| peers::of_member(member, points));
    Ok(Json(
        json!({ "time": time::unix_millis(), "nodes": nodes.collect::<Vec<_>>(), "missing": missing }),
    ))
}

async fn actors(state: Shared, browse: Params<Browse>) -> Reply {
    let browse = browse?.0;
    let me = state.cluster()?.local_node().addr.to_string();
    let member = peers::find(&state, browse.node.as_ref().unwrap_or(&me))?;
    let page = peers::ask(&state, &member, &query::Query::Actors(browse)).await;
    let mut page = page.map_err(|why| why.into_error(&member))?;
    if let Some(fields) = page.as_object_mut() {
        fields.insert("columns".into(), json!(tree::COLUMNS));
    }
    Ok(Json(peers::of_member(&member, page)))
}

#[derive(Deserialize)]
struct GrainName {
    kind: String,
    key: String,
}

async fn locate(state: Shared, grain: Params<GrainName>) -> Reply {
    let GrainName { kind, key } = grain?.0;
    state.current_cluster()?;
    explain::explain(&state, kind, key).await.map(Json)
}

async fn quorum(state: Shared) -> Reply {
    let cluster = state.current_cluster()?;
    let named = |node: &NodeId| match cluster.members().iter().find(|member| member.node == *node) {
        Some(member) => peers::of_member(member, json!({})),
        None => json!({ "node": node.addr, "address": node.addr }),
    };
    Ok(Json(
        match time::within(limits::ADMIN_QUERY_TIMEOUT, cluster.quorum()).await {
            Some(Ok(None)) => json!({ "status": "unused" }),
            Some(Ok(Some(quorum))) => json!({
                "status": "ok",
                "leader": named(&quorum.leader),
                "voters": quorum.voters.iter().map(named).collect::<Vec<_>>(),
                "missing_voters": quorum.missing,
            }),
            Some(Err(_)) | None => json!({ "status": "no_leader" }),
        },
    ))
}

#[derive(Deserialize)]
struct Recovery {
    missing_voters_are_stopped: bool,
}

async fn recover(state: Shared, body: Body<Recovery>) -> Reply {
    if !body?.0.missing_voters_are_stopped {
        return Err(ApiError::invalid(
            "stop the missing voters before a recovery",
        ));
    }
    let cluster = state.current_cluster()?.clone();
    tracing::warn!("recovering the quorum at the request of the admin API");
    // The recovery must finish even if the client disconnects.
    let recovery = task::spawn_on(state.system.runtime(), async move {
        cluster.recover_quorum().await
    });
    match recovery.await.map_err(ApiError::internal)? {
        Ok(()) => Ok(Json(json!({ "status": "recovered" }))),
        Err(error @ RecoveryError::HasQuorum) => Err(ApiError::conflict(error)),
        Err(error) => Err(ApiError::unavailable(error)),
    }
}

#[derive(Deserialize)]
struct Forget {
    down_replicas_are_stopped: bool,
}

async fn forget_replicas(state: Shared, body: Body<Forget>) -> Reply {
    if !body?.0.down_replicas_are_stopped {
        return Err(ApiError::invalid(
            "stop the replicas that are down before forgetting them",
        ));
    }
    state.current_cluster()?;
    let members = peers::members(&state)?;
    let (results, missing) = peers::gather(&state, &members, &query::Query::ForgetReplicas).await;
    let rows: Vec<_> = results
        .into_iter()
        .map(|(member, forgotten)| peers::of_member(member, json!({ "forgotten": forgotten })))
        .collect();
    Ok(Json(json!({ "rows": rows, "missing": missing })))
}

#[derive(Deserialize)]
struct GrainPath {
    path: String,
}

async fn end_activation(state: Shared, grain: Body<GrainPath>) -> Reply {
    state.current_cluster()?;
    stuck::end(&state, grain?.0.path).await.map(Json)
}

#[derive(Deserialize)]
struct Target {
    node: String,
}

async fn drain(state: Shared, target: Body<Target>) -> ApiResult<(StatusCode, Json<Value>)> {
    let member = peers::find(&state, &target?.0.node)?;
    let accepted = peers::ask(&state, &member, &query::Query::Drain).await;
    accepted.map_err(|why| match why {
        peers::Missing::Unreachable(why) => ApiError::unavailable(format!(
            "{} is unreachable ({why}); it may still drain once it responds",
            member.name
        )),
        why => why.into_error(&member),
    })?;
    let fields = json!({ "status": "draining", "incarnation": member.node.incarnation });
    Ok((
        StatusCode::ACCEPTED,
        Json(peers::of_member(&member, fields)),
    ))
}
