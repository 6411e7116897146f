//! The route that changes a stored grain, and logs the outcome.

use std::str::FromStr;

use axum::Json;
use serde::Deserialize;
use serde_json::{Value, json};

use super::body::{ValueBody, read_body};
use crate::admin::error::{ApiError, ApiResult};
use crate::admin::http::lookup::find_entity;
use crate::admin::state::Shared;
use crate::dispatch::task;
use crate::persistence::data::{DataError, Repaired, StoredEntity};

#[derive(Deserialize)]
struct Request {
    kind: String,
    key: Option<String>,
    key_hex: Option<String>,
    #[serde(flatten)]
    action: Action,
}

#[derive(Deserialize)]
#[serde(tag = "action", rename_all = "snake_case")]
enum Action {
    Replace { version: String, state: Value },
    Reset,
    SkipEvent { event: u64 },
    Retry { call: String },
    Drop { call: String },
    Purge,
}

fn parse<T: FromStr>(what: &str, text: &str) -> Result<T, DataError> {
    let invalid = |_| DataError::Invalid(format!("{text:?} is not a {what}"));
    text.parse().map_err(invalid)
}

impl Action {
    async fn run(&self, entity: &StoredEntity) -> Result<Repaired, DataError> {
        match self {
            Self::Replace { version, state } => {
                let version = parse("version", version)?;
                entity.replace_state(version, state).await
            }
            Self::Reset => entity.reset().await,
            Self::SkipEvent { event } => entity.skip_event(*event).await,
            Self::Retry { call } => entity.retry_call(parse("call ID", call)?).await,
            Self::Drop { call } => entity.drop_call(parse("call ID", call)?).await,
            Self::Purge => entity.purge().await,
        }
    }

    /// Leaves out the state, which must not reach the log.
    fn describe(&self) -> String {
        match self {
            Self::Replace { version, .. } => format!("replace version {version}"),
            Self::Reset => "reset".to_owned(),
            Self::SkipEvent { event } => format!("skip event {event}"),
            Self::Retry { call } => format!("retry call {call}"),
            Self::Drop { call } => format!("drop call {call}"),
            Self::Purge => "purge".to_owned(),
        }
    }
}

fn log(entity: &StoredEntity, action: &Action, result: &Result<Repaired, DataError>) {
    let outcome = match result {
        Ok(_) => "committed",
        Err(DataError::Store(error)) if error.may_have_written() => "unknown",
        Err(DataError::Store(_)) => "failed",
        Err(_) => "refused",
    };
    // The reason for invalid JSON can quote it.
    let error = result.as_ref().err().map(|error| match (error, action) {
        (DataError::Invalid(_), Action::Replace { .. }) => "invalid state or version".to_owned(),
        (error, _) => error.to_string(),
    });
    tracing::warn!(
        entity = ?entity.path(),
        action = ?action.describe(),
        outcome,
        error,
        "change of stored data through the admin API"
    );
}

pub(super) async fn apply(state: Shared, body: ValueBody) -> ApiResult<Json<Value>> {
    let request: Request = read_body(body)?;
    let key_hex = request.key_hex.as_deref();
    let entity = find_entity(&state, &request.kind, request.key.as_deref(), key_hex)?;
    let path = entity.path();
    // The activation must be stopped and the outcome logged even if the client disconnects.
    let change = task::spawn_on(state.system.runtime(), async move {
        let result = Box::pin(request.action.run(&entity)).await;
        log(&entity, &request.action, &result);
        result
    });
    let repaired = change.await.map_err(ApiError::internal)??;
    Ok(Json(
        json!({ "path": path, "status": "committed", "unconfirmed": repaired.unconfirmed }),
    ))
}
