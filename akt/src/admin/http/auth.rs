//! The bearer token, and the rejection of cross-site requests.
//!
//! No cookie is used, so a browser never adds credentials by itself.

use axum::extract::Request;
use axum::http::{HeaderMap, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use ring::hmac;
use ring::rand::{SecureRandom, SystemRandom};

use super::Shared;
use crate::admin::error::{AdminError, ApiError};

pub(in crate::admin) struct Token {
    text: String,
    /// Tokens are compared through their MACs, in constant time and independently of their length.
    key: hmac::Key,
    tag: hmac::Tag,
}

impl Token {
    /// Generates a token if there is none.
    pub(in crate::admin) fn new(text: Option<String>) -> Result<Self, AdminError> {
        let random = SystemRandom::new();
        let mut bytes = [0; 16];
        random.fill(&mut bytes).map_err(|_| AdminError::Random)?;
        let text = text.unwrap_or_else(|| format!("{:032x}", u128::from_le_bytes(bytes)));
        if !(16..=512).contains(&text.len()) || !text.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(AdminError::InvalidToken);
        }
        let key =
            hmac::Key::generate(hmac::HMAC_SHA256, &random).map_err(|_| AdminError::Random)?;
        let tag = hmac::sign(&key, text.as_bytes());
        Ok(Self { text, key, tag })
    }

    pub(in crate::admin) fn expose(&self) -> &str {
        &self.text
    }

    fn authorizes(&self, headers: &HeaderMap) -> bool {
        let credentials = headers.get(header::AUTHORIZATION);
        let parts = credentials.and_then(|value| value.to_str().ok()?.split_once(' '));
        parts.is_some_and(|(scheme, token)| {
            scheme.eq_ignore_ascii_case("bearer")
                && hmac::verify(&self.key, token.trim().as_bytes(), self.tag.as_ref()).is_ok()
        })
    }
}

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

pub(super) async fn guard(state: Shared, request: Request, next: Next) -> Response {
    if is_cross_site(request.headers()) {
        let error = ApiError::new(StatusCode::FORBIDDEN, "cross-site requests are not allowed");
        return error.into_response();
    }
    if !state.token.authorizes(request.headers()) {
        let error = ApiError::new(StatusCode::UNAUTHORIZED, "missing or wrong bearer token");
        return ([(header::WWW_AUTHENTICATE, "Bearer")], error).into_response();
    }
    next.run(request).await
}
