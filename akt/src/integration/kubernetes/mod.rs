//! Discovery of Kubernetes pods by label. Requires the `kubernetes` feature.

mod pod;
mod watcher;

use std::convert::Infallible;
use std::env;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use self::watcher::Watcher;
use super::client::http::Http;
use super::client::{escape, read_file};
use super::provider::{self, Output, Result};
use super::{Secret, Tls};
use crate::cluster::discovery::{Addresses, Discovery, DiscoveryError, Registration};

const SERVICE_ACCOUNT: &str = "/var/run/secrets/kubernetes.io/serviceaccount";

/// Watches the running pods that match a label selector.
///
/// Pods need not be ready, since readiness usually depends on joining the cluster. By default, the
/// provider uses the pod's service account, which must be allowed to `list` and `watch` pods.
#[derive(Clone, Debug)]
#[must_use]
pub struct Kubernetes {
    selector: String,
    namespace: Option<String>,
    port_name: Option<String>,
    watch_timeout: Duration,
    api_server: Option<String>,
    token: Option<Secret>,
    tls: Option<Tls>,
}

impl Kubernetes {
    /// Selects pods with a label selector such as `app=shop,tier!=canary`.
    pub fn new(selector: impl Into<String>) -> Self {
        Self {
            selector: selector.into(),
            namespace: None,
            port_name: None,
            watch_timeout: Duration::from_secs(50),
            api_server: None,
            token: None,
            tls: None,
        }
    }

    /// Sets the namespace. Defaults to the pod's own.
    pub fn namespace(mut self, namespace: impl Into<String>) -> Self {
        self.namespace = Some(namespace.into());
        self
    }

    /// Uses the container port of this name, and skips pods that lack it.
    ///
    /// By default, every pod is assumed to use the local node's port.
    pub fn port_name(mut self, name: impl Into<String>) -> Self {
        self.port_name = Some(name.into());
        self
    }

    /// Sets how often the watch is renewed, from 1 second to 1 hour. Defaults to 50 seconds.
    ///
    /// Keep it below the idle timeout of any load balancer in front of the API server.
    pub fn watch_timeout(mut self, timeout: Duration) -> Self {
        self.watch_timeout = timeout;
        self
    }

    /// Uses the API server at `url`, without the service account's token and CA.
    pub fn api_server(mut self, url: impl Into<String>) -> Self {
        self.api_server = Some(url.into());
        self
    }

    /// Sets the bearer token.
    pub fn token(mut self, token: impl Into<Secret>) -> Self {
        self.token = Some(token.into());
        self
    }

    /// Sets the certificates for the API server.
    pub fn tls(mut self, tls: Tls) -> Self {
        self.tls = Some(tls);
        self
    }

    async fn run(mut self, local: SocketAddr, output: Output) -> Result<Infallible> {
        provider::check_duration("watch_timeout", self.watch_timeout, 1)?;
        if self.selector.trim().is_empty() {
            return Err(DiscoveryError::config("the label selector is empty"));
        }
        let account = Path::new(SERVICE_ACCOUNT);
        let url = if let Some(url) = self.api_server.take() {
            url
        } else {
            self.token
                .get_or_insert(Secret::file(account.join("token")));
            self.tls
                .get_or_insert(Tls::new().ca_file(account.join("ca.crt")));
            in_cluster_url().ok_or_else(|| {
                DiscoveryError::config("not running in a pod; set `api_server` and `namespace`")
            })?
        };
        let namespace = match self.namespace.take() {
            Some(namespace) => namespace,
            None => read_file(&account.join("namespace")).await?,
        };
        let is_allowed = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-');
        if namespace.is_empty() || !namespace.bytes().all(is_allowed) {
            return Err(DiscoveryError::config(format!(
                "invalid namespace {namespace:?}"
            )));
        }
        let path = format!(
            "/api/v1/namespaces/{namespace}/pods?labelSelector={}",
            escape(&self.selector)
        );
        let watcher = Watcher {
            http: Http::new(&url, self.tls.as_ref()).await?,
            path,
            token: self.token,
            timeout: self.watch_timeout,
            port_name: self.port_name,
            local,
        };
        watcher.run(output).await
    }
}

impl Discovery for Kubernetes {
    fn watch(&self, local: &Registration) -> Addresses {
        provider::addresses(|output| self.clone().run(local.address, output))
    }
}

fn in_cluster_url() -> Option<String> {
    let host = env::var("KUBERNETES_SERVICE_HOST").ok()?;
    let port = env::var("KUBERNETES_SERVICE_PORT").ok()?;
    Some(if host.contains(':') {
        format!("https://[{host}]:{port}")
    } else {
        format!("https://{host}:{port}")
    })
}
