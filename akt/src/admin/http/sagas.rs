//! The routes that list suspended sagas and act on a saga. They cover the kinds that this node hosts.

use std::sync::Arc;

use axum::extract::rejection::JsonRejection;
use axum::routing::get;
use axum::{Json, Router};
use futures_util::future::join_all;
use serde::Deserialize;
use serde_json::{Value, json};

use super::Shared;
use crate::admin::error::{ApiError, ApiResult};
use crate::admin::state::State;
use crate::base::limits::ADMIN_QUERY_TIMEOUT;
use crate::base::time;
use crate::dispatch::task;
use crate::saga::{self, Command, Registry, SagaStatus};

/// The number of sagas that are listed per kind. Each is activated to read its status.
const LISTED: usize = 100;

pub(super) fn routes() -> Router<Arc<State>> {
    Router::new().route("/sagas", get(list).post(act))
}

async fn list(state: Shared) -> ApiResult<Json<Value>> {
    state.current_cluster()?;
    let system = &state.system;
    let mut rows = Vec::new();
    let mut is_complete = true;
    for (kind, control) in Registry::kinds(system) {
        let ids = saga::suspended(system, kind, LISTED + 1).await;
        let ids = ids.map_err(ApiError::unavailable)?;
        is_complete &= ids.len() <= LISTED;
        rows.extend(ids.into_iter().take(LISTED).map(|id| async move {
            let status = control(system, id.clone(), None);
            match time::within(ADMIN_QUERY_TIMEOUT, status).await {
                Some(Ok(status)) => row(kind, &id, &status),
                _ => json!({ "kind": kind, "id": id, "status": "suspended", "reason": null }),
            }
        }));
    }
    let rows = join_all(rows).await;
    Ok(Json(json!({ "rows": rows, "is_complete": is_complete })))
}

fn row(kind: &str, id: &str, status: &SagaStatus) -> Value {
    json!({ "kind": kind, "id": id, "status": status.name(), "reason": status.detail() })
}

#[derive(Deserialize)]
struct Request {
    kind: String,
    id: String,
    action: Action,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Action {
    Status,
    Resume,
    Accept,
    Cancel,
    Abandon,
}

async fn act(state: Shared, body: Result<Json<Request>, JsonRejection>) -> ApiResult<Json<Value>> {
    let Request { kind, id, action } = body?.0;
    state.current_cluster()?;
    let Some(control) = Registry::kinds(&state.system).remove(kind.as_str()) else {
        let message = format!("this member does not host the saga kind {kind:?}");
        return Err(ApiError::not_found(message));
    };
    let command = match action {
        Action::Status => None,
        Action::Resume => Some(Command::Resume),
        Action::Accept => Some(Command::Accept),
        Action::Cancel => Some(Command::Cancel),
        Action::Abandon => Some(Command::Abandon),
    };
    let change = control(&state.system, id.clone(), command);
    let saga = format!("{kind}/{id}");
    // The outcome must be logged even if the client disconnects.
    let change = task::spawn_on(state.system.runtime(), async move {
        let result = change.await;
        if let Some(command) = command {
            let outcome = result.as_ref().map(SagaStatus::name);
            tracing::warn!(
                ?saga,
                ?command,
                ?outcome,
                "saga command through the admin API"
            );
        }
        result
    });
    match change.await.map_err(ApiError::internal)? {
        Ok(SagaStatus::NotStarted) => {
            Err(ApiError::not_found(format!("no {kind} has the ID {id:?}")))
        }
        Ok(status) => Ok(Json(row(&kind, &id, &status))),
        Err(error) if error.is_transient() => Err(ApiError::unavailable(error)),
        Err(error) => Err(ApiError::invalid(error)),
    }
}
