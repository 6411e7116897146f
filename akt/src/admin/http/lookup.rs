//! Finds the stored kinds and grains that requests name.

use axum::http::StatusCode;
use bytes::Bytes;

use crate::admin::error::{ApiError, ApiResult};
use crate::admin::state::State;
use crate::grain::Grains;
use crate::persistence::StoreErrorKind;
use crate::persistence::data::{DataError, StoredEntity, StoredKind};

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
    hex::decode(text).ok().map(Bytes::from).ok_or_else(invalid)
}

pub(super) fn find_kind(state: &State, name: &str) -> ApiResult<StoredKind> {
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
pub(super) fn find_entity(
    state: &State,
    kind: &str,
    key: Option<&str>,
    key_hex: Option<&str>,
) -> ApiResult<StoredEntity> {
    let stored = find_kind(state, kind)?;
    let (text, bytes) = match (key, key_hex) {
        (Some(text), None) => (text, stored.types.parse_key(text)),
        (None, Some(text)) => (text, hex::decode(text).ok().map(Bytes::from)),
        _ => return Err(ApiError::invalid("give either `key` or `key_hex`")),
    };
    let bytes = bytes.filter(|bytes| bytes.len() <= crate::base::limits::GRAIN_KEY_BYTES);
    let invalid = || ApiError::invalid(format!("{text:?} is not a key of {kind}"));
    Ok(stored.entity(bytes.ok_or_else(invalid)?))
}
