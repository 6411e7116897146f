//! A JSON-over-HTTP client with timeouts and size limits. It follows no redirects or proxies.

use std::error::Error;
use std::fmt::Display;
use std::time::Duration;

use bytes::BytesMut;
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::header::{AUTHORIZATION, HeaderValue, USER_AGENT};
use hyper::{Method, Request, StatusCode, Uri};
use hyper_rustls::HttpsConnector;
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{REQUEST_TIMEOUT, Tls, check_no_credentials};
use crate::base::time::{self, Instant};
use crate::cluster::discovery::DiscoveryError;
use crate::integration::provider::Result;

/// The pause between watch requests, which limits the load on a server that ends them at once.
pub(crate) const WATCH_PAUSE: Duration = Duration::from_millis(250);

/// Maximum size of a response, or of one event in a streamed response.
const MESSAGE_BYTES: usize = 16 << 20;

/// How much of an error response is quoted.
const ERROR_BYTES: usize = 512;

/// A connection pool for one server.
pub(crate) struct Http {
    client: Client<HttpsConnector<HttpConnector>, String>,
    base: String,
}

impl Http {
    pub(crate) async fn new(url: &str, tls: Option<&Tls>) -> Result<Self> {
        check_no_credentials(url)?;
        let invalid = |reason| DiscoveryError::config(format!("invalid URL {url:?}: {reason}"));
        let uri = url.parse().ok().filter(is_base_url);
        match uri.as_ref().and_then(Uri::scheme_str) {
            Some("http") if tls.is_some() => return Err(invalid("TLS settings require https://")),
            Some("http" | "https") if !url.contains(['?', '#']) => {}
            _ => return Err(invalid("expected http://host:port or https://host:port")),
        }
        let mut tcp = HttpConnector::new();
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        tcp.set_connect_timeout(Some(REQUEST_TIMEOUT));
        let tls = tls.unwrap_or(&Tls::new()).load().await?;
        Ok(Self {
            client: Client::builder(TokioExecutor::new()).build((tcp, tls).into()),
            base: url.trim_end_matches('/').to_owned(),
        })
    }

    /// Sends a request. The whole response must arrive within `wait` plus [`REQUEST_TIMEOUT`].
    pub(crate) async fn send(
        &self,
        method: Method,
        path: &str,
        authorization: Option<String>,
        body: Option<&Value>,
        wait: Duration,
    ) -> Result<Response> {
        let url = format!("{}{path}", self.base);
        let mut request = Request::builder()
            .method(method)
            .uri(&url)
            .header(USER_AGENT, "akt");
        if let Some(text) = authorization {
            let mut value = HeaderValue::try_from(text)
                .map_err(|_| DiscoveryError::config("the token contains a control character"))?;
            value.set_sensitive(true);
            request = request.header(AUTHORIZATION, value);
        }
        let request = request
            .body(body.map(Value::to_string).unwrap_or_default())
            .map_err(DiscoveryError::config)?;
        let deadline = time::now() + wait + REQUEST_TIMEOUT;
        let inner = complete_by(deadline, &url, self.client.request(request)).await?;
        Ok(Response {
            inner,
            url,
            deadline,
            buffer: BytesMut::new(),
        })
    }
}

/// `Uri` accepts an empty host, and treats an invalid port as the default port.
fn is_base_url(uri: &Uri) -> bool {
    uri.authority().is_some_and(|authority| {
        let host = authority.host();
        !host.is_empty() && (authority.port().is_some() || authority.as_str() == host)
    })
}

pub(crate) struct Response {
    inner: hyper::Response<Incoming>,
    url: String,
    deadline: Instant,
    buffer: BytesMut,
}

impl Response {
    pub(crate) fn status(&self) -> StatusCode {
        self.inner.status()
    }

    #[cfg(feature = "consul")]
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.inner.headers().get(name)?.to_str().ok()
    }

    /// Turns an unsuccessful status into an error that quotes the server's explanation.
    pub(crate) async fn success(mut self) -> Result<Self> {
        let status = self.status();
        if status.is_success() {
            return Ok(self);
        }
        while self.buffer.len() < ERROR_BYTES && matches!(self.fill().await, Ok(true)) {}
        self.buffer.truncate(ERROR_BYTES);
        let body = String::from_utf8_lossy(&self.buffer).replace(char::is_control, " ");
        let message = format!("{}: {status}: {}", self.url, body.trim());
        Err(match status {
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => DiscoveryError::denied(message),
            StatusCode::BAD_REQUEST => DiscoveryError::config(message),
            _ => DiscoveryError::unavailable(message),
        })
    }

    /// Deserializes the whole body.
    pub(crate) async fn json<T: DeserializeOwned>(mut self) -> Result<T> {
        while self.fill().await? {}
        self.parse(&self.buffer)
    }

    /// Deserializes the next line of the body, or returns `None` at its end.
    #[cfg(any(feature = "etcd", feature = "kubernetes"))]
    pub(crate) async fn next_event<T: DeserializeOwned>(&mut self) -> Result<Option<T>> {
        let mut scanned = 0;
        loop {
            if let Some(at) = self.buffer.iter().skip(scanned).position(|&b| b == b'\n') {
                let line = self.buffer.split_to(scanned + at + 1);
                return self.parse(&line).map(Some);
            }
            scanned = self.buffer.len();
            if !self.fill().await? {
                let rest = self.buffer.split();
                return (!rest.is_empty()).then(|| self.parse(&rest)).transpose();
            }
        }
    }

    fn parse<T: DeserializeOwned>(&self, bytes: &[u8]) -> Result<T> {
        serde_json::from_slice(bytes)
            .map_err(|error| failed(&self.url, format!("unexpected response: {error}")))
    }

    /// Buffers the next chunk. Returns `false` at the end of the body.
    async fn fill(&mut self) -> Result<bool> {
        let next = async { self.inner.frame().await.transpose() };
        let Some(frame) = complete_by(self.deadline, &self.url, next).await? else {
            return Ok(false);
        };
        let data = frame.into_data().unwrap_or_default();
        if self.buffer.len() + data.len() > MESSAGE_BYTES {
            let reason = format!("response larger than {MESSAGE_BYTES} bytes");
            return Err(failed(&self.url, reason));
        }
        self.buffer.extend_from_slice(&data);
        Ok(true)
    }
}

async fn complete_by<T, E: Error>(
    deadline: Instant,
    url: &str,
    io: impl Future<Output = std::result::Result<T, E>>,
) -> Result<T> {
    let result = time::within(deadline.saturating_duration_since(time::now()), io).await;
    result
        .ok_or_else(|| failed(url, "timed out"))?
        .map_err(|error| {
            // hyper's own message names only the phase, such as "client error (Connect)".
            let mut cause: &dyn Error = &error;
            while let Some(source) = cause.source() {
                cause = source;
            }
            failed(url, cause)
        })
}

fn failed(url: &str, reason: impl Display) -> DiscoveryError {
    DiscoveryError::unavailable(format!("{url}: {reason}"))
}
