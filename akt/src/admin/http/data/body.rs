//! Reads a request with a user's value, which may be nested more deeply than axum reads.

use axum::Json;
use axum::extract::rejection::JsonRejection;
use axum::http::StatusCode;
use serde::de::DeserializeOwned;
use serde_json::value::RawValue;

use crate::admin::error::{ApiError, ApiResult};
use crate::wire::nested_json::read_json;

pub(super) type ValueBody = Result<Json<Box<RawValue>>, JsonRejection>;

pub(super) fn read_body<T: DeserializeOwned>(body: ValueBody) -> ApiResult<T> {
    read_json(body?.0.get().as_bytes())
        .map_err(|error| ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, error))
}
