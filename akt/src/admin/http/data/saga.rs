//! The routes that show a saga's steps and send it a signal. Both involve its data.

use axum::Json;
use axum::extract::Query;
use axum::extract::rejection::QueryRejection;
use axum::http::StatusCode;
use serde::Deserialize;
use serde_json::{Value, json};

use super::body::{ValueBody, read_body};
use crate::actor::AskError;
use crate::admin::error::{ApiError, ApiResult};
use crate::admin::http::sagas::{find_kind, find_sagas, not_started};
use crate::admin::rows::{Column, Format};
use crate::admin::state::Shared;
use crate::dispatch::task;
use crate::persistence::store::{EntityId, unix_millis};
use crate::saga::{SagaStatus, StepRecord};
use crate::wire::KeyBytes;

const STEP_COLUMNS: &[Column] = &[
    Column::new("step", "Step", Format::Text),
    Column::new("ended", "Ended", Format::Time),
    Column::new("failures", "Failed attempts", Format::Count),
    Column::new("result", "Result", Format::Text),
];

#[derive(Deserialize)]
pub(super) struct HistoryQuery {
    kind: String,
    id: String,
}

fn step_row(step: &StepRecord) -> Value {
    let call = step.arguments.as_ref();
    let call = call.map(|arguments| format!("{}({arguments})", step.label));
    json!({
        "step": call.as_ref().unwrap_or(&step.label),
        "ended": step.ended.map(unix_millis),
        "failures": step.failures,
        "result": step.result,
    })
}

pub(super) async fn history(
    state: Shared,
    query: Result<Query<HistoryQuery>, QueryRejection>,
) -> ApiResult<Json<Value>> {
    let HistoryQuery { kind, id } = query?.0;
    let history = find_sagas(&state, &kind)?.history(&id).await?;
    let status = history.status();
    if status == SagaStatus::NotStarted {
        return Err(not_started(&kind, &id));
    }
    let child = |child: &EntityId| json!({ "kind": &*child.kind, "id": KeyBytes::decode::<String>(&child.key).ok() });
    Ok(Json(json!({
        "kind": kind,
        "id": id,
        "status": status.name(),
        "reason": status.detail(),
        "progress": history.progress(),
        "started": history.started(),
        "waits_until": history.waits_until(),
        "input": history.input(),
        "result": history.result(),
        "children": Vec::from_iter(history.children().iter().map(child)),
        "signals": find_kind(&state, &kind)?.signal_names(),
        "unread": Vec::from_iter(history.unread_signals().iter().map(step_row)),
        "columns": STEP_COLUMNS,
        "rows": Vec::from_iter(history.steps().iter().map(step_row)),
    })))
}

#[derive(Deserialize)]
struct SignalRequest {
    kind: String,
    id: String,
    name: String,
    value: Value,
}

pub(super) async fn signal(state: Shared, body: ValueBody) -> ApiResult<Json<Value>> {
    let SignalRequest {
        kind,
        id,
        name,
        value,
    } = read_body(body)?;
    let saga = format!("{kind}/{id}");
    let sent = find_kind(&state, &kind)?.signal(&state.system, id, &name, &value);
    let sent = sent.map_err(ApiError::invalid)?;
    // The outcome must be logged even if the client disconnects.
    let sent = task::spawn_on(state.system.runtime(), async move {
        let outcome = sent.await;
        tracing::warn!(?saga, ?name, ?outcome, "signal through the admin API");
        outcome
    });
    match sent.await.map_err(ApiError::internal)? {
        Ok(()) => Ok(Json(json!({ "status": "committed" }))),
        Err(AskError::Handler(refusal)) => Err(ApiError::new(StatusCode::CONFLICT, refusal)),
        Err(error) if error.is_transient() => Err(ApiError::unavailable(error)),
        Err(error) => Err(ApiError::invalid(error)),
    }
}
