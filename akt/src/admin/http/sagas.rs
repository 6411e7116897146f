//! The routes that list sagas and act on them. They cover the kinds that this node hosts.

use std::sync::Arc;

use axum::extract::Query;
use axum::extract::rejection::{JsonRejection, QueryRejection};
use axum::routing::{get, post};
use axum::{Json, Router};
use serde::Deserialize;
use serde_json::{Value, json};

use super::lookup::{cursor_bytes, grains};
use crate::actor::AskError;
use crate::admin::error::{ApiError, ApiResult};
use crate::admin::rows::{Column, Format};
use crate::admin::state::{Shared, State};
use crate::base::join::join_all;
use crate::base::limits::ADMIN_QUERY_TIMEOUT;
use crate::base::time;
use crate::dispatch::task;
use crate::persistence::store::unix_millis;
use crate::saga::{
    self, BulkOutcome, Command, ErasedKind, Registry, SagaFilter, SagaStatus, SagaSummary, Sagas,
};

/// The number of sagas that are listed per kind. Each is activated to read its status.
const LISTED: usize = 100;

const COLUMNS: &[Column] = &[
    Column::new("id", "ID", Format::Text),
    Column::new("status", "Status", Format::Status),
    Column::new("started", "Started", Format::Time),
    Column::new("progress", "Progress", Format::Text),
    Column::new("reason", "Step or reason", Format::Text),
];

pub(super) fn routes() -> Router<Arc<State>> {
    Router::new()
        .route("/sagas", get(suspended).post(act))
        .route("/sagas/list", get(list))
        .route("/sagas/bulk", post(act_on_page))
}

pub(super) fn find_kind(state: &State, kind: &str) -> ApiResult<ErasedKind> {
    state.current_cluster()?;
    let unknown = || format!("this member does not host the saga kind {kind:?}");
    let found = Registry::kinds(&state.system).remove(kind);
    found.ok_or_else(|| ApiError::not_found(unknown()))
}

pub(super) fn find_sagas(state: &State, kind: &str) -> ApiResult<Sagas> {
    Ok(Sagas::new(grains(state)?, find_kind(state, kind)?))
}

pub(super) fn not_started(kind: &str, id: &str) -> ApiError {
    ApiError::not_found(format!("no {kind} has the ID {id:?}"))
}

async fn suspended(state: Shared) -> ApiResult<Json<Value>> {
    state.current_cluster()?;
    let system = &state.system;
    let mut rows = Vec::new();
    let mut is_complete = true;
    let kinds = Registry::kinds(system);
    for (&kind, &ErasedKind { control, .. }) in &kinds {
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
    let kinds = Vec::from_iter(kinds.keys());
    Ok(Json(
        json!({ "rows": rows, "is_complete": is_complete, "kinds": kinds }),
    ))
}

/// One page of the sagas of a kind.
#[derive(Deserialize)]
struct Selection {
    kind: String,
    status: Option<SagaFilter>,
    #[serde(default)]
    cursor: String,
}

/// A page has the selected ones among those that it read, so it can be empty and have a next one.
async fn list(
    state: Shared,
    query: Result<Query<Selection>, QueryRejection>,
) -> ApiResult<Json<Value>> {
    let query = query?.0;
    let sagas = find_sagas(&state, &query.kind)?;
    let filter = query.status.unwrap_or(SagaFilter::All);
    let page = sagas.page(filter, cursor_bytes(&query.cursor)?).await?;
    let row = |saga: &SagaSummary| {
        json!({
            "id": saga.id,
            "status": saga.status.name(),
            "started": saga.started.map(unix_millis),
            "progress": saga.progress,
            "reason": saga.status.detail(),
        })
    };
    Ok(Json(json!({
        "columns": COLUMNS,
        "rows": Vec::from_iter(page.items.iter().map(row)),
        "next": page.next.map(hex::encode),
    })))
}

#[derive(Deserialize)]
struct BulkRequest {
    #[serde(flatten)]
    selection: Selection,
    action: Action,
}

async fn act_on_page(
    state: Shared,
    body: Result<Json<BulkRequest>, JsonRejection>,
) -> ApiResult<Json<Value>> {
    let BulkRequest { selection, action } = body?.0;
    let command = match action {
        Action::Resume => Command::Resume,
        Action::Cancel => Command::Cancel,
        _ => return Err(ApiError::invalid("the action must be `resume` or `cancel`")),
    };
    // Canceling all sagas must not be the result of an omission.
    let filter = selection
        .status
        .ok_or_else(|| ApiError::invalid("give a `status`"))?;
    let sagas = find_sagas(&state, &selection.kind)?;
    let cursor = cursor_bytes(&selection.cursor)?;
    // The outcome must be logged even if the client disconnects.
    let change = task::spawn_on(state.system.runtime(), async move {
        let mut outcome = BulkOutcome::default();
        let next = sagas.apply_to_page(command, filter, cursor, &mut outcome);
        let next = next.await.map(|next| next.map(hex::encode));
        tracing::warn!(
            ?sagas,
            ?filter,
            ?command,
            ?outcome,
            "saga command through the admin API"
        );
        let BulkOutcome {
            applied,
            failed,
            skipped,
        } = outcome;
        next.map(|next| json!({ "applied": applied, "failed": failed, "skipped": skipped, "next": next }))
    });
    Ok(Json(change.await.map_err(ApiError::internal)??))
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
    let control = find_kind(&state, &kind)?.control;
    let sagas = find_sagas(&state, &kind)?;
    let command = match action {
        Action::Status => None,
        Action::Resume => Some(Command::Resume),
        Action::Accept => Some(Command::Accept),
        Action::Cancel => Some(Command::Cancel),
        Action::Abandon => Some(Command::Abandon),
    };
    let change = control(&state.system, id.clone(), command);
    let saga = format!("{kind}/{id}");
    let target = id.clone();
    // The outcome must be logged even if the client disconnects.
    let change = task::spawn_on(state.system.runtime(), async move {
        let mut result: Result<_, AskError> = change.await;
        // A saga that cannot be loaded fails every call.
        if result.is_err()
            && command == Some(Command::Abandon)
            && Box::pin(sagas.abandon_damaged(&target)).await.is_ok()
        {
            result = Ok(SagaStatus::Abandoned);
        }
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
        Ok(SagaStatus::NotStarted) => Err(not_started(&kind, &id)),
        Ok(status) => Ok(Json(row(&kind, &id, &status))),
        Err(error) if error.is_transient() => Err(ApiError::unavailable(error)),
        Err(error) => Err(ApiError::invalid(error)),
    }
}
