//! The HTTP side of the admin server: its routes, access control and listener.

mod api;
mod auth;
#[cfg(feature = "dashboard")]
mod dashboard;
#[cfg(feature = "persistence")]
mod data;
#[cfg(feature = "persistence")]
mod lookup;
#[cfg(feature = "persistence")]
mod projections;
#[cfg(feature = "saga")]
mod sagas;
mod server;

use std::sync::Arc;

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Router, middleware};

pub(super) use self::server::serve;
use crate::admin::state::{Shared, State};

/// Allows only the dashboard's own files, and no DOM API that parses HTML.
const CONTENT_SECURITY_POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; \
    img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; \
    frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

/// Has no `/` and no fallback, so that it can be merged into another router.
pub(super) fn routes(state: &Arc<State>) -> Router<Arc<State>> {
    let guard = middleware::from_fn_with_state(Arc::clone(state), auth::guard);
    let router = Router::new()
        .route("/live", get(async || "live\n"))
        .route("/startup", get(startup))
        .route("/ready", get(ready))
        .route("/metrics", get(metrics))
        .nest("/api/v1", api::routes().route_layer(guard));
    #[cfg(feature = "persistence")]
    let router = router.nest("/api/v1/data", data::routes(state));
    #[cfg(feature = "dashboard")]
    let router = router.merge(dashboard::routes());
    router.route_layer(middleware::map_response(secure))
}

async fn startup(state: Shared) -> (StatusCode, &'static str) {
    match state.grains.get() {
        Some(_) => (StatusCode::OK, "started\n"),
        None => (StatusCode::SERVICE_UNAVAILABLE, "starting\n"),
    }
}

async fn ready(state: Shared) -> (StatusCode, String) {
    match state.unready() {
        None => (StatusCode::OK, "ready\n".into()),
        Some(reason) => (StatusCode::SERVICE_UNAVAILABLE, reason.explanation + "\n"),
    }
}

async fn metrics(state: Shared) -> Response {
    let shared = Arc::clone(&state);
    let text = state.blocking(move || shared.metrics.prometheus()).await;
    let format = [(
        header::CONTENT_TYPE,
        "text/plain; version=0.0.4; charset=utf-8",
    )];
    text.map(|text| (format, text)).into_response()
}

async fn secure(mut response: Response) -> Response {
    for (name, value) in [
        ("content-security-policy", CONTENT_SECURITY_POLICY),
        ("cross-origin-resource-policy", "same-origin"),
        ("x-content-type-options", "nosniff"),
        ("referrer-policy", "no-referrer"),
        ("cache-control", "no-store"),
    ] {
        response
            .headers_mut()
            .insert(name, HeaderValue::from_static(value));
    }
    response
}
