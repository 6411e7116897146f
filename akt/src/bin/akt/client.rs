//! The HTTP client of the admin API.

use std::error::Error as _;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use akt::__private::read_json;
use http_body_util::{BodyExt, Limited};
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HeaderValue};
use hyper::{Method, Request, StatusCode, Uri};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::{self, connect::HttpConnector};
use hyper_util::rt::TokioExecutor;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;

use crate::error::{Error, Result};

const READ_TIMEOUT: Duration = Duration::from_secs(15);
/// The time after which the admin server ends a request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
const RESPONSE_BYTES: usize = 64 << 20;

pub(crate) struct Client {
    http: legacy::Client<HttpsConnector<HttpConnector>, String>,
    base: String,
    authorization: HeaderValue,
    role: Role,
}

/// Which token a command needs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    Admin,
    Data,
}

impl Role {
    fn variable(self) -> &'static str {
        match self {
            Self::Admin => "AKT_ADMIN_TOKEN",
            Self::Data => "AKT_DATA_TOKEN",
        }
    }

    fn unauthorized(self, reason: &str) -> Error {
        let option = match self {
            Self::Admin => "--token-file",
            Self::Data => "--data-token-file",
        };
        let variable = self.variable();
        Error::Unauthorized(format!("{reason}; set {variable} or pass {option}"))
    }
}

pub(crate) fn escape(text: &str) -> String {
    utf8_percent_encode(text, NON_ALPHANUMERIC).to_string()
}

impl Client {
    pub(crate) fn new(url: &str, role: Role, token_file: Option<&Path>) -> Result<Self> {
        // The message does not repeat the URL, which may be a dashboard link with a token.
        let uri = url
            .parse::<Uri>()
            .ok()
            .filter(|_| !url.contains(['@', '?', '#']));
        let mut roots = rustls::RootCertStore::empty();
        match uri.as_ref().and_then(Uri::scheme_str) {
            Some("http") => {}
            Some("https") => {
                roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
            }
            _ => {
                return Err(Error::Usage(
                    "the URL must have the form http[s]://host:port[/prefix]".into(),
                ));
            }
        }
        #[allow(
            deprecated,
            reason = "newer rustls prefers aws-lc-rs, which is harder to build"
        )]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let tls = rustls::ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(Error::failed)?
            .with_root_certificates(roots)
            .with_no_client_auth();
        let connector = HttpsConnectorBuilder::new()
            .with_tls_config(tls)
            .https_or_http()
            .enable_http1()
            .build();
        Ok(Self {
            http: legacy::Client::builder(TokioExecutor::new()).build(connector),
            base: url.trim_end_matches('/').to_owned(),
            authorization: authorization(role, token_file)?,
            role,
        })
    }

    /// Parameters without a value are left out.
    pub(crate) async fn get(&self, path: &str, params: &[(&str, Option<&str>)]) -> Result<Value> {
        let params = params
            .iter()
            .filter_map(|(name, value)| Some(format!("{name}={}", escape((*value)?))));
        let target = format!("{path}?{}", params.collect::<Vec<_>>().join("&"));
        let timeout = match self.role {
            Role::Admin => READ_TIMEOUT,
            // Counting or checking a large store takes longer.
            Role::Data => REQUEST_TIMEOUT,
        };
        self.send(Method::GET, &target, String::new(), timeout)
            .await
    }

    pub(crate) async fn post(&self, path: &str, body: &Value) -> Result<Value> {
        self.send(Method::POST, path, body.to_string(), REQUEST_TIMEOUT)
            .await
    }

    async fn send(
        &self,
        method: Method,
        target: &str,
        body: String,
        timeout: Duration,
    ) -> Result<Value> {
        let request = Request::builder()
            .method(method)
            .uri(format!("{}/api/v1/{target}", self.base))
            .header(AUTHORIZATION, &self.authorization)
            .header(CONTENT_TYPE, "application/json")
            .body(body)
            .map_err(Error::failed)?;
        let exchange = async {
            let response = self.http.request(request).await.map_err(|error| {
                // hyper's own message names only the phase.
                let causes = std::iter::successors(error.source(), |&cause| cause.source());
                causes
                    .last()
                    .map_or_else(|| error.to_string(), ToString::to_string)
            })?;
            let status = response.status();
            let body = Limited::new(response.into_body(), RESPONSE_BYTES)
                .collect()
                .await;
            Ok::<_, String>((status, body.map_err(|error| error.to_string())?.to_bytes()))
        };
        let (status, body) = tokio::time::timeout(timeout, exchange)
            .await
            .unwrap_or_else(|_| Err("timed out".into()))
            .map_err(|why| Error::Unreachable(format!("cannot reach {}: {why}", self.base)))?;
        let body = read_json::<Value>(&body).ok().filter(Value::is_object);
        let message = body
            .as_ref()
            .and_then(|body| body.get("error")?.as_str())
            .map(Error::failed);
        match (status, body, message) {
            (StatusCode::UNAUTHORIZED, ..) => Err(self.role.unauthorized("the token was rejected")),
            (StatusCode::FORBIDDEN, _, Some(error)) if self.role == Role::Data => {
                Err(Error::Unauthorized(error.to_string()))
            }
            (_, _, Some(error)) => Err(error),
            (status, Some(body), None) if status.is_success() => Ok(body),
            _ => Err(Error::Failed(format!(
                "{} did not respond like an akt admin server ({status})",
                self.base
            ))),
        }
    }
}

/// No option takes the token itself, because other users can read a command line.
fn authorization(role: Role, file: Option<&Path>) -> Result<HeaderValue> {
    let token = match file {
        Some(path) => std::fs::read_to_string(path)
            .map_err(|error| Error::Usage(format!("cannot read {}: {error}", path.display())))?,
        None => std::env::var(role.variable()).unwrap_or_default(),
    };
    if token.trim().is_empty() {
        return Err(role.unauthorized("no token"));
    }
    let mut value = HeaderValue::try_from(format!("Bearer {}", token.trim()))
        .map_err(|_| role.unauthorized("the token contains a control character"))?;
    value.set_sensitive(true);
    Ok(value)
}
