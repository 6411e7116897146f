//! Errors of the admin server and its API.

use std::io;

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde::{Deserialize, Serialize};
use serde_json::json;

/// An error returned by [`AdminBuilder::start`](crate::admin::AdminBuilder::start).
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum AdminError {
    /// The address is invalid or in use.
    #[error("the admin server cannot listen on {address:?}: {error}")]
    Bind {
        /// The configured address.
        address: String,
        /// The operating system error.
        error: io::Error,
    },
    /// The token is too short or cannot be sent in a header.
    #[error("the admin token must have 16 to 512 printable ASCII characters and no spaces")]
    InvalidToken,
    /// The operating system's random number generator failed.
    #[error("cannot generate random bytes for the admin token")]
    Random,
    /// The actor system is shutting down.
    #[error("the actor system is shutting down")]
    ShuttingDown,
    /// A token for stored data is too short or cannot be sent in a header.
    #[error("a data token must have 16 to 512 printable ASCII characters and no spaces")]
    InvalidDataToken,
    /// Two tokens are equal, so one would grant the rights of the other.
    #[error("the admin token and the two data tokens must all differ")]
    SharedToken,
}

/// A failed API request. It is serializable, so that a member can return it.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct ApiError {
    status: u16,
    pub(super) message: String,
}

pub(super) type ApiResult<T> = Result<T, ApiError>;

impl ApiError {
    pub(super) fn new(status: StatusCode, message: impl ToString) -> Self {
        let status = status.as_u16();
        let message = message.to_string();
        Self { status, message }
    }

    pub(super) fn invalid(message: impl ToString) -> Self {
        Self::new(StatusCode::BAD_REQUEST, message)
    }

    pub(super) fn not_found(message: impl ToString) -> Self {
        Self::new(StatusCode::NOT_FOUND, message)
    }

    pub(super) fn conflict(message: impl ToString) -> Self {
        Self::new(StatusCode::CONFLICT, message)
    }

    pub(super) fn unavailable(message: impl ToString) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, message)
    }

    pub(super) fn internal(message: impl ToString) -> Self {
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, message)
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let status = StatusCode::from_u16(self.status).unwrap_or(StatusCode::BAD_GATEWAY);
        (status, Json(json!({ "error": self.message }))).into_response()
    }
}
