//! The bearer tokens, and the rejection of cross-site requests.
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

/// The tokens of the routes that read and change stored data. The admin token opens none of them.
#[cfg_attr(not(feature = "persistence"), allow(dead_code))]
pub(in crate::admin) struct DataTokens {
    read: Option<Token>,
    write: Option<Token>,
}

impl DataTokens {
    pub(in crate::admin) fn new(
        admin: &Token,
        read: Option<String>,
        write: Option<String>,
    ) -> Result<Self, AdminError> {
        let is_admin = |text: &String| *text == admin.text;
        if read.iter().chain(&write).any(is_admin) || (read.is_some() && read == write) {
            return Err(AdminError::SharedToken);
        }
        let token = |text: Option<String>| {
            let token = text.map(|text| Token::new(Some(text))).transpose();
            token.map_err(|error| match error {
                AdminError::InvalidToken => AdminError::InvalidDataToken,
                error => error,
            })
        };
        Ok(Self {
            read: token(read)?,
            write: token(write)?,
        })
    }

    /// Returns the response to a request that may not proceed. The token for changes can also read.
    #[cfg(feature = "persistence")]
    fn refusal(&self, headers: &HeaderMap, is_change: bool) -> Option<Response> {
        let has = |token: &Option<Token>| token.as_ref().is_some_and(|it| it.authorizes(headers));
        Some(match (&self.read, &self.write) {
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
}

#[cfg(feature = "persistence")]
pub(super) async fn guard_data_read(state: Shared, request: Request, next: Next) -> Response {
    match state.data_tokens.refusal(request.headers(), false) {
        Some(refusal) => refusal,
        None => next.run(request).await,
    }
}

#[cfg(feature = "persistence")]
pub(super) async fn guard_data_write(state: Shared, request: Request, next: Next) -> Response {
    match state.data_tokens.refusal(request.headers(), true) {
        Some(refusal) => refusal,
        None => next.run(request).await,
    }
}
