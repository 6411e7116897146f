//! Cross-origin resource sharing (CORS), which lets pages of other origins call the API.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Request, State};
use axum::http::header::{
    ACCESS_CONTROL_ALLOW_CREDENTIALS, ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS,
    ACCESS_CONTROL_ALLOW_ORIGIN, ACCESS_CONTROL_EXPOSE_HEADERS, ACCESS_CONTROL_MAX_AGE,
    ACCESS_CONTROL_REQUEST_HEADERS, ACCESS_CONTROL_REQUEST_METHOD, HOST, ORIGIN, VARY,
};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, Uri};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};

use super::Api;
use super::problem::{Class, Problem};

/// How long a browser may reuse a preflight, and so keep calling from an origin that was removed.
const PREFLIGHT_SECONDS: &str = "600";

impl Api {
    /// Lets pages of these origins, such as `https://app.example.com`, call the API and open its
    /// WebSocket. They may send the user's cookies.
    ///
    /// `"*"` lets any page make HTTP requests without cookies. It does not cover the WebSocket,
    /// whose handshake always has them. Each call adds to the list.
    ///
    /// A preflight is not authenticated, allows any header, and is cached for ten minutes. A connection that `serve`
    /// refuses at its limit gets no CORS headers, so the page sees a network error.
    ///
    /// # Panics
    ///
    /// Panics unless each origin is `"*"` or has the form `scheme://host[:port]`.
    #[allow(clippy::panic, reason = "a programming error, found at startup")]
    pub fn cors(mut self, origins: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        for origin in origins {
            match origin.as_ref() {
                "*" => self.origins.allows_any = true,
                text => self.origins.listed.push(normalize(text).unwrap_or_else(|| {
                    panic!("{text:?} is not an origin; write `scheme://host[:port]`")
                })),
            }
        }
        self
    }

    /// Returns `true` if pages of `origin` may send the user's cookies.
    pub(super) fn allows_origin(&self, origin: &HeaderValue) -> bool {
        self.origins.is_listed(origin)
    }
}

/// Returns `true` if `origin` is the one that the request was sent to.
pub(super) fn is_own_origin(origin: &HeaderValue, headers: &HeaderMap) -> bool {
    // Only the proxy that terminates TLS knows the request's scheme.
    let is_secure = headers
        .get("x-forwarded-proto")
        .is_some_and(|value| value.as_bytes().starts_with(b"https"));
    let Some((scheme, authority)) = origin.to_str().unwrap_or_default().split_once("://") else {
        return false;
    };
    let is_same = |host: &HeaderValue| host.as_bytes().eq_ignore_ascii_case(authority.as_bytes());
    (scheme == "https" || !is_secure) && headers.get(HOST).is_some_and(is_same)
}

/// Returns an origin as browsers write it: in lowercase, without a default port or a final slash.
fn normalize(text: &str) -> Option<HeaderValue> {
    let text = text.strip_suffix('/').unwrap_or(text).to_ascii_lowercase();
    let uri: Uri = text.parse().ok()?;
    let scheme = uri.scheme_str()?;
    let host = uri
        .host()
        .filter(|host| !host.is_empty() && !host.contains('*'))?;
    let port = uri
        .port_u16()
        .map(|port| format!(":{port}"))
        .unwrap_or_default();
    // This refuses a user, a path, a query, a fragment and an invalid port.
    if text != format!("{scheme}://{host}{port}") {
        return None;
    }
    let origin = match (scheme, port.as_str()) {
        ("http", ":80") | ("https", ":443") => format!("{scheme}://{host}"),
        _ => text,
    };
    origin.parse().ok()
}

/// The other origins whose pages may call an API.
#[derive(Clone, Default)]
pub(super) struct Origins {
    listed: Vec<HeaderValue>,
    allows_any: bool,
    /// Set if the API has hand-written routes. The generated ones need only `GET`, `HEAD` and `POST`.
    pub(super) allows_all_verbs: bool,
}

impl Origins {
    /// Adds CORS to the routes. Apply it last, so that a page can read the other layers' refusals.
    pub(super) fn apply<S: Clone + Send + Sync + 'static>(self, router: Router<S>) -> Router<S> {
        if self.listed.is_empty() && !self.allows_any {
            return router;
        }
        router.route_layer(middleware::from_fn_with_state(Arc::new(self), handle))
    }

    fn is_listed(&self, origin: &HeaderValue) -> bool {
        self.listed.contains(origin)
    }

    /// Returns the headers that let the request's origin read a response, if it may.
    fn grant(&self, request: &HeaderMap) -> Option<HeaderMap> {
        let origin = request.get(ORIGIN)?;
        let mut headers = HeaderMap::new();
        if self.is_listed(origin) {
            headers.insert(ACCESS_CONTROL_ALLOW_ORIGIN, origin.clone());
            headers.insert(
                ACCESS_CONTROL_ALLOW_CREDENTIALS,
                HeaderValue::from_static("true"),
            );
        } else if self.allows_any {
            // A browser rejects the wildcard for a request with cookies.
            headers.insert(ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue::from_static("*"));
        } else {
            return None;
        }
        let exposed = HeaderValue::from_static("Retry-After, WWW-Authenticate, Akt-Fingerprint");
        headers.insert(ACCESS_CONTROL_EXPOSE_HEADERS, exposed);
        Some(headers)
    }
}

async fn handle(State(origins): State<Arc<Origins>>, request: Request, next: Next) -> Response {
    let grant = origins.grant(request.headers());
    let is_preflight = request.method() == Method::OPTIONS
        && request
            .headers()
            .contains_key(ACCESS_CONTROL_REQUEST_METHOD);
    // A preflight has no credentials, so it must not reach authentication.
    let mut response = if !is_preflight {
        next.run(request).await
    } else if grant.is_some() {
        preflight(&origins, request.headers())
    } else {
        Problem::new(Class::FORBIDDEN, "`Api::cors` does not list this origin").into_response()
    };
    let headers = response.headers_mut();
    headers.extend(grant.unwrap_or_default());
    headers.append(VARY, HeaderValue::from_static("Origin"));
    response
}

fn preflight(origins: &Origins, request: &HeaderMap) -> Response {
    let verbs = if origins.allows_all_verbs {
        "GET, HEAD, POST, PUT, PATCH, DELETE"
    } else {
        "GET, HEAD, POST"
    };
    let fixed = [
        (ACCESS_CONTROL_ALLOW_METHODS, verbs),
        (ACCESS_CONTROL_MAX_AGE, PREFLIGHT_SECONDS),
        (VARY, "Access-Control-Request-Headers"),
    ];
    let mut response = (StatusCode::NO_CONTENT, fixed).into_response();
    // `authenticate` may read any header.
    for names in request.get_all(ACCESS_CONTROL_REQUEST_HEADERS) {
        response
            .headers_mut()
            .append(ACCESS_CONTROL_ALLOW_HEADERS, names.clone());
    }
    response
}

#[cfg(test)]
mod tests {
    use super::normalize;

    #[test]
    fn origin_is_written_as_browsers_send_it() {
        let origin = normalize("HTTPS://App.example:443/");
        assert_eq!(origin.unwrap(), "https://app.example");
        for text in ["http://[::1]:5173", "http://a:443", "tauri://localhost"] {
            assert_eq!(normalize(text).unwrap(), text);
        }
    }

    #[test]
    fn other_urls_are_refused() {
        for text in [
            "",
            "null",
            "localhost:5173",
            "https://*.example",
            "https://a/app",
            "https://a?b",
            "https://user@a",
            "https://a:99999",
        ] {
            assert_eq!(normalize(text), None, "{text}");
        }
    }
}
