//! The routes under `/api/v1/data`, which read and change stored grains with tokens of their own.
//!
//! They need a kind's types, so they cover the kinds that this node hosts.

mod entries;
mod read;
mod repair;
#[cfg(feature = "saga")]
mod saga;

use std::sync::Arc;

use axum::extract::DefaultBodyLimit;
use axum::http::StatusCode;
use axum::routing::{get, post};
use axum::{Router, middleware};
use bytes::Bytes;

use super::auth;
use crate::admin::error::{ApiError, ApiResult};
use crate::admin::state::State;
use crate::base::limits::ADMIN_REPAIR_BYTES;
use crate::grain::Grains;
use crate::persistence::StoreErrorKind;
use crate::persistence::data::{DataError, StoredEntity, StoredKind};
use crate::wire::json::unhex;

pub(super) fn routes(state: &Arc<State>) -> Router<Arc<State>> {
    let reader = middleware::from_fn_with_state(Arc::clone(state), auth::guard_data_read);
    let writer = || middleware::from_fn_with_state(Arc::clone(state), auth::guard_data_write);
    let repair = post(repair::apply)
        .route_layer(DefaultBodyLimit::max(ADMIN_REPAIR_BYTES))
        .route_layer(writer());
    let routes = Router::new();
    #[cfg(feature = "saga")]
    let routes = routes.route("/saga", get(saga::history));
    let routes = routes
        .route("/kinds", get(read::kinds))
        .route("/keys", get(read::keys))
        .route("/entity", get(read::entity))
        .route("/events", get(read::events))
        .route("/entries", get(entries::list))
        .route("/calls", get(read::calls))
        .route("/check", get(read::check))
        .route_layer(reader);
    #[cfg(feature = "saga")]
    let routes = routes.route("/signal", post(saga::signal).route_layer(writer()));
    routes.route("/repair", repair)
}

impl From<DataError> for ApiError {
    fn from(error: DataError) -> Self {
        let status = match &error {
            DataError::Store(error) => match error.kind() {
                StoreErrorKind::Rejected => StatusCode::BAD_REQUEST,
                StoreErrorKind::Taken => StatusCode::CONFLICT,
                _ if error.is_transient() => StatusCode::SERVICE_UNAVAILABLE,
                _ => StatusCode::INTERNAL_SERVER_ERROR,
            },
            DataError::Key(_) | DataError::Invalid(_) => StatusCode::BAD_REQUEST,
            DataError::NotHosted(_) | DataError::NotFound(_) => StatusCode::NOT_FOUND,
            DataError::Changed => StatusCode::CONFLICT,
        };
        Self::new(status, error)
    }
}

pub(super) fn grains(state: &State) -> ApiResult<&Grains> {
    state.current_cluster()?;
    let starting = || ApiError::unavailable("the node is starting");
    state.grains.get().ok_or_else(starting)
}

pub(super) fn cursor_bytes(text: &str) -> ApiResult<Bytes> {
    let invalid = || ApiError::invalid("the cursor is invalid");
    unhex(text).map(Bytes::from).ok_or_else(invalid)
}

fn find_kind(state: &State, name: &str) -> ApiResult<StoredKind> {
    let kinds = grains(state)?.hosted_stored_kinds();
    let found = kinds.iter().find(|kind| kind.types.name() == name);
    found.cloned().ok_or_else(|| {
        let names: Vec<_> = kinds.iter().map(|kind| kind.types.name()).collect();
        ApiError::not_found(format!(
            "this member hosts no durable kind {name:?}; it hosts [{}]",
            names.join(", ")
        ))
    })
}

/// The key is given as text, or as the hexadecimal form of its encoding.
fn find_entity(
    state: &State,
    kind: &str,
    key: Option<&str>,
    key_hex: Option<&str>,
) -> ApiResult<StoredEntity> {
    let stored = find_kind(state, kind)?;
    let (text, bytes) = match (key, key_hex) {
        (Some(text), None) => (text, stored.types.parse_key(text)),
        (None, Some(text)) => (text, unhex(text).map(Bytes::from)),
        _ => return Err(ApiError::invalid("give either `key` or `key_hex`")),
    };
    let bytes = bytes.filter(|bytes| bytes.len() <= crate::base::limits::GRAIN_KEY_BYTES);
    let invalid = || ApiError::invalid(format!("{text:?} is not a key of {kind}"));
    Ok(stored.entity(bytes.ok_or_else(invalid)?))
}
