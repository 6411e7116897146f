//! Limits the memory and the connections that clients can occupy.
//!
//! Most of it is a layer around the routes, so it also works under the application's own server.

mod budget;
mod connections;
mod download;
mod idle;
mod pages;
mod socket;
#[cfg(test)]
mod tests;
mod upload;

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use axum::Router;
use axum::extract::{Request, State};
use axum::http::header::{ACCEPT, CONNECTION, CONTENT_TYPE};
use axum::http::{HeaderValue, Method};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};

pub(super) use self::budget::{Budget, Charge};
pub(super) use self::connections::{CONNECTIONS, STREAMS};
pub(super) use self::download::{charge_if_large, wait_for_reader};
pub(super) use self::idle::{Activity, OpenConnections};
pub(super) use self::pages::{Query, paged};
pub(super) use self::socket::Socket;
pub(super) use self::upload::{Upload, reserve_parsed};
use super::problem::{Class, Problem};
use super::route::Service;
use super::{events, measures};
use crate::server::unread::UnreadBody;
use crate::system::ActorSystem;

/// Bodies up to this size are not counted. Like a connection's buffers, they are bounded by the number
/// of connections.
pub(super) const SMALL_BYTES: usize = 16 << 10;
/// How long a client may read nothing of a response.
const WRITE_TIMEOUT: Duration = Duration::from_secs(60);
const EVENT_STREAM: &str = "text/event-stream";

/// Applies the limits to the routes of `router`.
pub(super) fn limit<S: Clone + Send + Sync + 'static>(
    router: Router<S>,
    service: Arc<Service>,
) -> Router<S> {
    // This raises the file limit before the first connection.
    LazyLock::force(&STREAMS);
    router.route_layer(middleware::from_fn_with_state(service, handle))
}

async fn handle(State(service): State<Arc<Service>>, mut request: Request, next: Next) -> Response {
    let unread = UnreadBody::watch(&mut request);
    let is_event_source = is_event_source(&request);
    let response = admit(Arc::clone(&service.budget), request, next).await;
    let mut response =
        response.unwrap_or_else(|problem| refusal(&service.api.system, problem, is_event_source));
    disable_proxy_buffering(&mut response);
    unread.drain(response).await
}

async fn admit(budget: Arc<Budget>, request: Request, next: Next) -> Result<Response, Problem> {
    budget.admit().await?;
    let response = next.run(request).await;
    if !is_event_stream(&response) {
        return Ok(download::reply(&budget, response));
    }
    // The handler has run, so this must not claim that the call had no effect.
    let too_many = || Problem::new(Class::INTERRUPTED, "the server has too many event streams");
    let permit = STREAMS.try_acquire().ok_or_else(too_many)?;
    Ok(response.map(|body| download::stream(budget, body, permit)))
}

/// Returns the router for connections beyond the limit.
pub(super) fn refuse_all(system: ActorSystem) -> Router {
    Router::new().fallback(move |request: Request| {
        let problem = Problem::new(Class::OVERLOADED, "the server has too many connections");
        std::future::ready(refusal(&system, problem, is_event_source(&request)))
    })
}

/// Closes the connection too, which frees its file descriptor and its buffers.
fn refusal(system: &ActorSystem, problem: Problem, is_event_source: bool) -> Response {
    measures::count_refusal(system, problem.status());
    let mut response = if is_event_source {
        events::respond_with_failure(problem)
    } else {
        problem.into_response()
    };
    let close = HeaderValue::from_static("close");
    response.headers_mut().insert(CONNECTION, close);
    response
}

/// Tells nginx to forward each event at once, instead of waiting until its buffer is full.
pub(super) fn disable_proxy_buffering(response: &mut Response) {
    if is_event_stream(response) {
        let header = response.headers_mut().entry("x-accel-buffering");
        header.or_insert(HeaderValue::from_static("no"));
    }
}

fn is_event_source(request: &Request) -> bool {
    let accept = request.headers().get(ACCEPT);
    request.method() == Method::GET && accept.is_some_and(|value| value == EVENT_STREAM)
}

pub(super) fn is_event_stream(response: &Response) -> bool {
    let content_type = response.headers().get(CONTENT_TYPE);
    content_type.is_some_and(|value| value.as_bytes().starts_with(EVENT_STREAM.as_bytes()))
}
