//! The extractors of hand-written routes: the caller, the idempotency key and the body.

use std::sync::Arc;

use axum::extract::{FromRequest, FromRequestParts, Request};
use axum::http::request::Parts;
use futures_util::future::BoxFuture;

use super::capacity::{self, Upload};
use super::operation::{KeyUse, decode_input};
use super::problem::{Class, Problem};
use super::request::{self, IDEMPOTENCY_KEY};
use super::response::Json;
use super::route::Service;
use super::serde_checks::RouteShape;
use crate::actor::Caller;
use crate::base::limits::{HTTP_BODY_BYTES, HTTP_TIMEOUT};
use crate::base::time;
use crate::wire::json::Direction;
use crate::wire::{Schema, WireType};

/// The extension of a request that an API has let through to a hand-written route.
#[derive(Clone)]
pub(super) struct Admitted {
    pub(super) caller: Caller,
    pub(super) service: Arc<Service>,
}

fn caller_of(parts: &Parts) -> Result<&Caller, Problem> {
    let admitted = parts.extensions.get::<Admitted>().ok_or_else(|| {
        Problem::internal(
            "the route has no caller; add it with `Api::route` or `Api::public_route`",
        )
    })?;
    Ok(&admitted.caller)
}

/// Extracts the caller of an [`Api::route`](super::Api::route). In a route outside of an API, the response is 500.
impl<S: Sync> FromRequestParts<S> for Caller {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        caller_of(parts).cloned()
    }
}

/// Extracts the `Idempotency-Key` header in an [`Api::route`](super::Api::route).
///
/// The key is hashed with the caller, as in a generated route, so one user never gets another's reply. Pass it to a call
/// or a transaction, or use it as the ID of a saga. A request without a valid key gets 400.
///
/// ```
/// use akt::http::{IdempotencyKey, Json};
///
/// async fn order(IdempotencyKey(key): IdempotencyKey) -> Json<String> {
///     // For example, `system.transaction(calls).idempotency_key(&key)`.
///     Json(key)
/// }
/// ```
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IdempotencyKey(pub String);

impl<S: Sync> FromRequestParts<S> for IdempotencyKey {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        let key = request::idempotency_key(&parts.headers, KeyUse::Stored, caller_of(parts)?)?;
        let key = key.ok_or_else(|| Problem::invalid(IDEMPOTENCY_KEY, "the header is missing"))?;
        // Only a quoted key has an alias, which is derived from the key without its quotes.
        let text = key.alias.unwrap_or(key.text);
        Ok(Self(String::from_utf8_lossy(&text).into_owned()))
    }
}

impl<S: Sync, T: Schema> FromRequest<S> for Json<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        let encoded = read_json(request, WireType::of::<T>()).await?;
        decode_input(&encoded).map(Self)
    }
}

/// Returns the body in the named encoding. The future is boxed, so that users' crates do not compile it.
fn read_json(request: Request, ty: WireType) -> BoxFuture<'static, Result<Vec<u8>, Problem>> {
    Box::pin(async move {
        let (mut parts, body) = request.into_parts();
        let service = parts.extensions.remove().map(|it: Admitted| it.service);
        let limit = service
            .as_ref()
            .map_or(HTTP_BODY_BYTES, |service| service.api.body_limit);

        // An API has already counted the body toward its budget, and any other route has no budget.
        let unshared = Arc::default();
        let mut upload = Upload::default();
        let body = time::within(HTTP_TIMEOUT, upload.receive(&unshared, body, limit));
        let body = body.await.ok_or(Class::SLOW_BODY)??;

        let budget = service.as_ref().map_or(&unshared, |it| &it.budget);
        let _parsed = capacity::reserve_parsed(budget, &body).await?;
        let json = request::parse_body(&parts.headers, &body)?;
        let json = json.ok_or_else(Problem::missing_body)?;
        let shape = RouteShape::of(ty, Direction::Input)?;
        Ok(shape.shapes.parse(&shape.root, json)?)
    })
}
