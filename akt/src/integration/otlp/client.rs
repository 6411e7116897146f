//! The HTTP client of the OTLP exporters.
//!
//! They call it on their own threads, and wait for each request. A request has its own runtime and
//! connection, so exports neither load the application's runtime nor depend on it.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::header::CONTENT_ENCODING;
use hyper::{Request, Response};
use hyper_rustls::HttpsConnector;
use hyper_util::client::legacy;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use opentelemetry_http::{HttpClient, HttpError};

use super::settings::Signal;
use super::{OtlpError, histograms};
use crate::base::time;

/// Maximum size of a response.
const RESPONSE_BYTES: usize = 1 << 20;

#[derive(Debug)]
pub(super) struct Client {
    signal: Signal,
    connector: HttpsConnector<HttpConnector>,
    timeout: Duration,
    is_failing: AtomicBool,
}

impl Client {
    pub(super) async fn new(signal: Signal) -> Result<Self, OtlpError> {
        let tls = signal.tls()?.load().await.map_err(OtlpError::new)?;
        let mut tcp = HttpConnector::new();
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        Ok(Self {
            signal,
            connector: (tcp, tls).into(),
            timeout: signal.timeout()?,
            is_failing: AtomicBool::new(false),
        })
    }

    fn send(&self, mut request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        // A body is compressed only if the program enables that in `opentelemetry-otlp` itself.
        let is_compressed = request.headers().contains_key(CONTENT_ENCODING);
        if matches!(self.signal, Signal::Metrics) && !is_compressed {
            *request.body_mut() = histograms::merge(request.body().clone())?;
        }
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        let exchange = async {
            let client = legacy::Client::builder(TokioExecutor::new());
            let client = client.build(self.connector.clone());
            let (head, body) = client.request(request.map(Full::new)).await?.into_parts();
            let body = Limited::new(body, RESPONSE_BYTES).collect().await?;
            Ok(Response::from_parts(head, body.to_bytes()))
        };
        let response = runtime.block_on(async { time::within(self.timeout, exchange).await });
        // Dropping it would wait for a DNS lookup that has timed out.
        runtime.shutdown_background();
        response.unwrap_or_else(|| Err("the request timed out".into()))
    }
}

#[async_trait::async_trait]
impl HttpClient for Client {
    async fn send_bytes(&self, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        let response = self.send(request);
        let error = match &response {
            Ok(response) if response.status().is_success() => None,
            Ok(response) => Some(response.status().to_string()),
            Err(error) => {
                // hyper's own message names only the phase, such as "client error (Connect)".
                let error: &(dyn std::error::Error + 'static) = &**error;
                let causes = std::iter::successors(Some(error), |error| (*error).source());
                causes.last().map(ToString::to_string)
            }
        };
        let was_failing = self.is_failing.swap(error.is_some(), Ordering::Relaxed);
        let signal = self.signal;
        match error {
            Some(error) if !was_failing => tracing::warn!(?signal, error, "OTLP export failed"),
            None if was_failing => tracing::info!(?signal, "OTLP export recovered"),
            _ => {}
        }
        response
    }
}
