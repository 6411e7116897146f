//! Checks the request that opens a socket, and starts its connection.

use std::future::ready;
use std::sync::Arc;

use axum::extract::Request;
use axum::http::header::{
    CONNECTION, ORIGIN, SEC_WEBSOCKET_ACCEPT, SEC_WEBSOCKET_KEY, SEC_WEBSOCKET_VERSION, UPGRADE,
};
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodRouter, any};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hyper::upgrade::OnUpgrade;
use ring::digest::{Context, SHA1_FOR_LEGACY_USE_ONLY};
use tokio::sync::watch;

use super::connection;
use crate::base::limits::HTTP_DRAIN;
use crate::base::time;
use crate::dispatch::task;
use crate::http::capacity::STREAMS;
use crate::http::cors::is_own_origin;
use crate::http::measures::Open;
use crate::http::problem::{Class, Problem};
use crate::http::route::Service;
use crate::http::{Api, middleware};
use crate::system::{ActorSystem, Phase};

/// The constant of the handshake, from section 1.3 of RFC 6455.
const KEY_SUFFIX: &[u8] = b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11";

pub(in crate::http) fn route<S: Clone + Send + Sync + 'static>(
    service: Arc<Service>,
) -> MethodRouter<S> {
    let open = delay_shutdown(&service.api.system);
    any(move |request: Request| {
        let response = accept(Arc::clone(&service), open.subscribe(), request);
        ready(response.unwrap_or_else(Problem::into_response))
    })
}

/// Makes the shutdown wait while the sender has receivers. A server does not wait for upgraded connections.
fn delay_shutdown(system: &ActorSystem) -> watch::Sender<()> {
    let open = watch::Sender::new(());
    let sockets = open.clone();
    let hook = move || async move { sockets.closed().await };
    // This fails only during a shutdown, when no socket is accepted.
    system
        .on_shutdown_of_part(Phase::BEFORE_STOP, "websocket", hook)
        .ok();
    open
}

fn accept(
    service: Arc<Service>,
    open: watch::Receiver<()>,
    request: Request,
) -> Result<Response, Problem> {
    let mut request = Box::new(request.into_parts().0);
    if request.method != Method::GET {
        return Err(Problem::wrong_method("GET"));
    }
    let upgrade = request.extensions.remove::<OnUpgrade>();
    let Some((upgrade, key)) = upgrade.zip(accept_key(&request.headers)) else {
        let reason =
            "expected a WebSocket handshake; a proxy must forward `Upgrade` and `Connection`";
        let mut response = Problem::invalid("", reason).into_response();
        let version = HeaderValue::from_static("13");
        response
            .headers_mut()
            .insert(SEC_WEBSOCKET_VERSION, version);
        return Ok(response);
    };
    if !is_origin_allowed(&service.api, &request.headers) {
        let detail = "`Origin` differs from `Host`; forward `Host` in the proxy, or list the origin in `Api::cors`";
        return Err(Problem::new(Class::FORBIDDEN, detail));
    }
    let system = &service.api.system;
    if system.is_shutting_down() {
        return Err(Class::NOT_DELIVERED.into());
    }
    let too_many = || Problem::new(Class::OVERLOADED, "the server has too many sockets");
    let permit = STREAMS.try_acquire().ok_or_else(too_many)?;
    middleware::check_handshake(&service.api, &request)?;
    let system = system.clone();
    task::spawn(async move {
        let _counted = Open::new(&system, "socket");
        tokio::select! {
            biased;
            () = connection::run(service, upgrade, request) => {}
            () = drain_deadline(&system) => {}
        }
        drop(permit);
        drop(open);
    });
    let headers = [
        (CONNECTION, "upgrade"),
        (UPGRADE, "websocket"),
        (SEC_WEBSOCKET_ACCEPT, key.as_str()),
    ];
    Ok((StatusCode::SWITCHING_PROTOCOLS, headers).into_response())
}

async fn drain_deadline(system: &ActorSystem) {
    system.shutting_down().await;
    time::sleep(HTTP_DRAIN.min(system.shutdown_timeout())).await;
}

/// Returns the value of `Sec-WebSocket-Accept`, if the headers are those of a handshake.
fn accept_key(headers: &HeaderMap) -> Option<String> {
    let has = |name: HeaderName, token: &str| {
        let values = headers.get_all(name).into_iter();
        let mut tokens = values.flat_map(|value| value.to_str().unwrap_or_default().split(','));
        tokens.any(|given| given.trim().eq_ignore_ascii_case(token))
    };
    let is_handshake =
        has(CONNECTION, "upgrade") && has(UPGRADE, "websocket") && has(SEC_WEBSOCKET_VERSION, "13");
    let key = headers.get(SEC_WEBSOCKET_KEY).filter(|_| is_handshake)?;
    let mut digest = Context::new(&SHA1_FOR_LEGACY_USE_ONLY);
    digest.update(key.as_bytes());
    digest.update(KEY_SUFFIX);
    Some(STANDARD.encode(digest.finish()))
}

/// A browser lets any page open a WebSocket with the user's cookies, and leaves this check to the server.
fn is_origin_allowed(api: &Api, headers: &HeaderMap) -> bool {
    let Some(origin) = headers.get(ORIGIN) else {
        return true;
    };
    is_own_origin(origin, headers) || api.allows_origin(origin)
}
