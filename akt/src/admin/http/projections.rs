//! The route that controls projections.

use axum::Json;
use axum::extract::rejection::JsonRejection;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::admin::error::{ApiError, ApiResult};
use crate::admin::state::Shared;
use crate::base::text::Sanitized;
use crate::projection::{Command, ProjectionError, Projections};

#[derive(Deserialize)]
pub(super) struct Request {
    name: String,
    action: Command,
    #[serde(default)]
    force: bool,
}

pub(super) async fn control(
    state: Shared,
    request: Result<Json<Request>, JsonRejection>,
) -> ApiResult<Json<Value>> {
    let Request {
        name,
        action,
        force,
    } = request?.0;
    let action = match action {
        Command::Rebuild if force => Command::ForceRebuild,
        _ if force => return Err(ApiError::invalid("only `rebuild` can be forced")),
        action => action,
    };
    let projections = Projections::of(state.current_cluster()?);
    if !projections.has_store() {
        return Err(ApiError::not_found("this node has no store"));
    }
    let projection = projections.get(&name);
    projection.send(action).await.map_err(|error| match error {
        ProjectionError::NotFound(_) => ApiError::not_found(error),
        ProjectionError::Store(_) => ApiError::unavailable(error),
        error => ApiError::conflict(error),
    })?;
    tracing::info!(projection = %Sanitized(&name), ?action, "projection changed through the admin API");
    let state = match action {
        Command::Remove => "removed".to_owned(),
        _ => {
            let status = projection.status().await.map_err(ApiError::unavailable)?;
            status.state.to_string()
        }
    };
    Ok(Json(json!({ "name": name, "state": state })))
}
