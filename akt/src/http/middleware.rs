//! Applies the application's middleware to a WebSocket, and to an event stream that stays open.
//!
//! A middleware sees only the handshake. To ask it again, a socket sends a probe through the router
//! that `serve` runs: a copy of the handshake, which the API returns instead of handling it. The request that
//! opens an event stream counts as its handshake.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::{ConnectInfo, Request};
use axum::http::header::{AUTHORIZATION, CACHE_CONTROL, CONNECTION, CONTENT_LENGTH, UPGRADE};
use axum::http::request::Parts;
use axum::http::{HeaderValue, Method, StatusCode};
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse, Response};
use hyper::service::Service as _;
use hyper_util::service::TowerToHyperService;

use super::Api;
use super::operation::path_segment;
use super::path::{KEY_PARAMETER, KEY_PLACEHOLDER};
use super::problem::Problem;
use super::route::Service;
use crate::actor::{CallInfo, Caller};
use crate::base::time;
use crate::system::ActorSystem;

impl Api {
    /// Sets whether the middleware around this API also checks the messages of its
    /// [WebSocket](Self::websocket). Defaults to `true`. With `false`, it sees only the handshake.
    ///
    /// With `true`, the socket sends these requests through the router, with the headers of its
    /// handshake and without a body. The API responds with 204, and runs no handler.
    ///
    /// | When | Request | If it does not reach the API |
    /// |---|---|---|
    /// | Before a call or subscription | To its route: a `GET` if the route has one, and otherwise a `POST` | It is `forbidden` |
    /// | At each [authentication](Self::reauthenticate_after) | The handshake, which `authenticate` then gets, and one to the route of each subscription | The socket closes |
    ///
    /// The status 401 closes the socket, so that the client authenticates again.
    /// After 408, 429 or 5xx, the client retries. A route outside of the API with the same path would
    /// handle the request. This needs `serve`; under another server, the handshake gets 500.
    ///
    /// A stream of server-sent events likewise repeats its own request at each authentication, and ends if
    /// that does not reach the API. Under another server, or with `false`, only `authenticate` runs again.
    pub fn socket_middleware(mut self, applies: bool) -> Self {
        self.socket_middleware = applies;
        self
    }
}

/// Marks a probe, and as an extension of a system, that its sockets send them.
#[derive(Clone)]
struct Probe;

/// The extension of a system in which any request may open an event stream.
struct StreamProbes;

/// A handshake as it was before any middleware.
struct Handshake {
    app: TowerToHyperService<Router>,
    request: Parts,
}

pub(super) fn apply<S: Clone + Send + Sync + 'static>(
    router: Router<S>,
    api: &Api,
    may_stream: bool,
) -> Router<S> {
    if !(api.has_websocket || may_stream) || !api.socket_middleware {
        return router;
    }
    api.system.insert_extension(Arc::new(Probe));
    if may_stream {
        api.system.insert_extension(Arc::new(StreamProbes));
    }
    router.route_layer(from_fn(return_probe))
}

async fn return_probe(request: Request, next: Next) -> Response {
    if request.extensions().get::<Probe>().is_none() {
        return next.run(request).await;
    }
    let mut response = (StatusCode::NO_CONTENT, [(CACHE_CONTROL, "no-store")]).into_response();
    response.extensions_mut().insert(request.into_parts().0);
    response
}

pub(super) fn record_handshake(
    system: &ActorSystem,
    app: &TowerToHyperService<Router>,
    original: &mut Request,
) {
    // A client need not say that it expects events, so no header can select those requests.
    let is_socket =
        original.headers().contains_key(UPGRADE) && system.extension::<Probe>().is_some();
    if !is_socket && system.extension::<StreamProbes>().is_none() {
        return;
    }
    let mut request = Request::new(()).into_parts().0;
    request.uri = original.uri().clone();
    request.method = original.method().clone();
    request.headers = original.headers().clone();
    request.headers.remove(CONTENT_LENGTH);
    // Any other request ends before its connection, which keeps the buffer anyway.
    if is_socket {
        detach(&mut request);
    }
    request.extensions.insert(Probe);
    if let Some(&peer) = original.extensions().get::<ConnectInfo<SocketAddr>>() {
        request.extensions.insert(peer);
    }
    let app = app.clone();
    original
        .extensions_mut()
        .insert(Arc::new(Handshake { app, request }));
}

/// Copies the URI and the headers, which would otherwise keep the server's whole read buffer allocated.
pub(super) fn detach(request: &mut Parts) {
    if let Ok(uri) = request.uri.to_string().parse() {
        request.uri = uri;
    }
    for value in request.headers.values_mut() {
        if let Ok(mut copy) = HeaderValue::from_bytes(value.as_bytes()) {
            copy.set_sensitive(value.is_sensitive());
            *value = copy;
        }
    }
}

impl Handshake {
    /// Returns `None` unless `api` applies its middleware to sockets.
    fn of<'a>(api: &Api, opened: &'a Parts) -> Option<&'a Arc<Self>> {
        if !api.socket_middleware {
            return None;
        }
        opened.extensions.get()
    }

    /// Returns the request as the middleware has passed it on.
    async fn probe(&self, api: &Api, opened: &Parts, mut request: Parts) -> Result<Parts, Problem> {
        if let Some(value) = opened.extensions.get::<HelloAuthorization>() {
            request.headers.insert(AUTHORIZATION, value.0.clone());
        }
        let response = self.app.call(Request::from_parts(request, Body::empty()));
        let response = time::within(api.timeout, Box::pin(response)).await;
        let Ok(mut response) = response.ok_or_else(Problem::unavailable)?;
        match response.status().as_u16() {
            401 => Err(Problem::unauthenticated()),
            408 | 429 | 500.. => Err(Problem::unavailable()),
            _ => response
                .extensions_mut()
                .remove()
                .ok_or_else(Problem::forbidden),
        }
    }
}

/// The header that a socket's first message has supplied, as opposed to one that a middleware has set.
#[derive(Clone)]
pub(super) struct HelloAuthorization(pub(super) HeaderValue);

pub(super) fn can_probe(api: &Api, opened: &Parts) -> bool {
    Handshake::of(api, opened).is_some()
}

pub(super) async fn authenticate(service: &Service, opened: &Parts) -> Result<Caller, Problem> {
    let Some(handshake) = Handshake::of(&service.api, opened) else {
        return service.authenticate(opened).await;
    };
    let request = handshake
        .probe(&service.api, opened, handshake.request.clone())
        .await?;
    service.authenticate(&request).await
}

/// Fails if the middleware would refuse the call over HTTP.
pub(super) async fn check_call(api: &Api, opened: &Parts, call: &CallInfo) -> Result<(), Problem> {
    let Some(handshake) = Handshake::of(api, opened) else {
        return Ok(());
    };
    let mut request = handshake.request.clone();
    let prefix = request
        .uri
        .path()
        .strip_suffix("/socket")
        .ok_or_else(Problem::forbidden)?;
    let kind = path_segment(call.kind());
    let key = path_segment(call.key());
    let method = call.method();
    let route = Vec::from_iter(method.split('/').map(path_segment)).join("/");
    let uri = if api.has_query_keys {
        format!("{prefix}/{kind}/{KEY_PLACEHOLDER}{route}?{KEY_PARAMETER}={key}")
    } else {
        format!("{prefix}/{kind}/{key}/{route}")
    };
    request.uri = uri.parse().map_err(Problem::internal)?;
    let operation = api
        .kinds
        .get(call.kind())
        .and_then(|kind| kind.operations.get(method));
    if operation.is_some_and(|operation| !operation.verbs.has_get()) {
        request.method = Method::POST;
    }
    // A middleware may let every handshake pass.
    request.headers.remove(UPGRADE);
    request.headers.remove(CONNECTION);
    handshake.probe(api, opened, request).await.map(drop)
}

/// Refuses a socket that could not send its probes.
pub(super) fn check_handshake(api: &Api, opened: &Parts) -> Result<(), Problem> {
    if api.socket_middleware && Handshake::of(api, opened).is_none() {
        return Err(Problem::internal(
            "a socket can pass through middleware only under `akt::http::serve`; use that server, or set \
             `Api::socket_middleware(false)` if no middleware restricts access",
        ));
    }
    Ok(())
}
