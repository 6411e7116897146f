//! Checks bearer tokens, and rejects cross-site requests.
//!
//! No cookie is used, so a browser never adds credentials by itself.

use axum::extract::Request;
use axum::http::{HeaderMap, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

use crate::admin::error::ApiError;
use crate::admin::state::Shared;
#[cfg(feature = "persistence")]
use crate::admin::token::{DataTokens, Token};

/// Browsers send `Sec-Fetch-Site` only over HTTPS and to localhost, and otherwise `Origin`.
fn is_cross_site(headers: &HeaderMap) -> bool {
    if let Some(site) = headers.get("sec-fetch-site") {
        return site != "same-origin" && site != "none";
    }
    headers.get(header::ORIGIN).is_some_and(|origin| {
        let origin = origin
            .to_str()
            .ok()
            .and_then(|origin| origin.split_once("://"));
        let hosts = origin.zip(headers.get(header::HOST));
        hosts.is_none_or(|((_, origin), host)| host != origin)
    })
}

fn forbidden(message: &str) -> Response {
    ApiError::new(StatusCode::FORBIDDEN, message).into_response()
}

fn unauthorized() -> Response {
    let error = ApiError::new(StatusCode::UNAUTHORIZED, "missing or wrong bearer token");
    ([(header::WWW_AUTHENTICATE, "Bearer")], error).into_response()
}

const CROSS_SITE: &str = "cross-site requests are not allowed";

pub(super) async fn guard(state: Shared, request: Request, next: Next) -> Response {
    if is_cross_site(request.headers()) {
        return forbidden(CROSS_SITE);
    }
    if !state.token.authorizes(request.headers()) {
        return unauthorized();
    }
    next.run(request).await
}

/// Returns the response to a request that may not proceed. The token for changes can also read.
#[cfg(feature = "persistence")]
fn refusal(tokens: &DataTokens, headers: &HeaderMap, is_change: bool) -> Option<Response> {
    let has = |token: &Option<Token>| token.as_ref().is_some_and(|it| it.authorizes(headers));
    Some(match (&tokens.read, &tokens.write) {
        _ if is_cross_site(headers) => forbidden(CROSS_SITE),
        (_, write) if has(write) => return None,
        (read, _) if has(read) && !is_change => return None,
        (_, None) if is_change => {
            forbidden("this node allows no changes of stored data; set AKT_DATA_WRITE_TOKEN")
        }
        (None, None) => forbidden("this node shows no stored data; set AKT_DATA_READ_TOKEN"),
        (read, _) if has(read) => forbidden("this token can only read stored data"),
        _ => unauthorized(),
    })
}

#[cfg(feature = "persistence")]
pub(super) async fn guard_data_read(state: Shared, request: Request, next: Next) -> Response {
    match refusal(&state.data_tokens, request.headers(), false) {
        Some(refusal) => refusal,
        None => next.run(request).await,
    }
}

#[cfg(feature = "persistence")]
pub(super) async fn guard_data_write(state: Shared, request: Request, next: Next) -> Response {
    match refusal(&state.data_tokens, request.headers(), true) {
        Some(refusal) => refusal,
        None => next.run(request).await,
    }
}
