//! Discovery through Consul's service catalog. Requires the `consul` feature.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::time::Duration;

use futures_core::future::BoxFuture;
use hyper::{Method, StatusCode};
use serde::Deserialize;
use serde_json::{Value, json};

use super::client::http::{Http, Response, WATCH_PAUSE};
use super::provider::{self, Output, Result, instance_name};
use super::{Secret, Tls, client};
use crate::base::time;
use crate::cluster::discovery::{Addresses, Discovery, DiscoveryError, Registration};

/// The check by which Consul's servers report that an agent has failed. That agent no longer
/// expires the checks of its services.
const AGENT_CHECK: &str = "serfHealth";

/// Registers the node with a Consul agent and watches the running instances of its cluster.
///
/// Other checks of a host, such as that of its disk, do not hide its nodes.
#[derive(Clone, Debug)]
#[must_use]
pub struct Consul {
    url: String,
    service: String,
    ttl: Duration,
    token: Option<Secret>,
    tls: Option<Tls>,
}

impl Consul {
    /// Uses the agent at `url`, such as `http://127.0.0.1:8500`.
    ///
    /// A registration belongs to one agent, so the URL must not point to a load balancer.
    pub fn new(url: impl Into<String>) -> Self {
        Self {
            url: url.into(),
            service: "akt".to_owned(),
            ttl: Duration::from_secs(15),
            token: None,
            tls: None,
        }
    }

    /// Sets the service name: ASCII letters, digits, `-` and `_`. Defaults to `akt`.
    pub fn service(mut self, name: impl Into<String>) -> Self {
        self.service = name.into();
        self
    }

    /// Sets how long a crashed node stays listed, from 2 seconds to 1 hour. Defaults to 15 seconds.
    pub fn ttl(mut self, ttl: Duration) -> Self {
        self.ttl = ttl;
        self
    }

    /// Sets the ACL token. It needs write access to the service and read access to nodes.
    pub fn token(mut self, token: impl Into<Secret>) -> Self {
        self.token = Some(token.into());
        self
    }

    /// Sets the certificates for an `https` URL.
    pub fn tls(mut self, tls: Tls) -> Self {
        self.tls = Some(tls);
        self
    }

    async fn run(self, local: Registration, output: Output) -> Result<Infallible> {
        provider::check_duration("ttl", self.ttl, 2)?;
        // Consul decodes the path before routing, so escaping cannot protect other characters.
        if self.service.is_empty() || client::escape(&self.service).to_string() != self.service {
            return Err(DiscoveryError::config(format!(
                "invalid service name {:?}; use ASCII letters, digits, `-` and `_`",
                self.service
            )));
        }
        let http = Http::new(&self.url, self.tls.as_ref()).await?;
        let token = self.authorization().await?;
        self.register(&http, &local, token.clone()).await?;
        tokio::select! {
            error = self.keep_alive(&http, &local, token) => error,
            error = self.follow(&http, &local, output) => error,
        }
    }

    async fn register(
        &self,
        http: &Http,
        local: &Registration,
        token: Option<String>,
    ) -> Result<()> {
        let service = json!({
            "ID": instance_name(&local.cluster, local.address),
            "Name": self.service,
            "Address": local.address.ip(),
            "Port": local.address.port(),
            "Meta": { "akt_cluster": local.cluster },
            "Check": {
                "TTL": format!("{}ms", self.ttl.as_millis()),
                "Status": "passing",
                "DeregisterCriticalServiceAfter": "1m",
            },
        });
        let response = put(http, "service/register", token, Some(&service)).await?;
        response.success().await.map(drop)
    }

    async fn keep_alive(
        &self,
        http: &Http,
        local: &Registration,
        mut token: Option<String>,
    ) -> Result<Infallible> {
        let id = instance_name(&local.cluster, local.address);
        let path = format!("check/pass/service:{id}");
        loop {
            put(http, &path, token.clone(), None)
                .await?
                .success()
                .await?;
            time::sleep(self.ttl / 3).await;
            let current = self.authorization().await?;
            // The agent updates the catalog with the token that registered the service.
            if current != token {
                token = current;
                self.register(http, local, token.clone()).await?;
            }
        }
    }

    /// Publishes the result of each blocking query.
    ///
    /// Consul omits what a token may not read, so a list is complete only if it has the local node.
    /// The agent needs a moment to copy a registration to the catalog.
    async fn follow(
        &self,
        http: &Http,
        local: &Registration,
        mut output: Output,
    ) -> Result<Infallible> {
        let patience = self.ttl.min(client::REQUEST_TIMEOUT);
        let mut missing_since = None::<time::Instant>;
        let mut index = 0_u64;
        loop {
            let wait = match missing_since {
                Some(_) => Duration::from_secs(1),
                // Consul adds up to a sixteenth as jitter, which must fit in the request timeout.
                None => self.ttl.min(Duration::from_secs(60)),
            };
            let service = &self.service;
            let seconds = wait.as_secs();
            let path = format!("/v1/health/service/{service}?index={index}&wait={seconds}s");
            let token = self.authorization().await?;
            let response = http.send(Method::GET, &path, token, None, wait).await?;
            let response = response.success().await?;
            // The index goes backward when a snapshot is restored; start over in that case.
            index = response
                .header("x-consul-index")
                .and_then(|text| text.parse().ok())
                .filter(|&next| next >= index)
                .unwrap_or(0);
            let entries: Vec<Entry> = response.json().await?;
            let list: Vec<_> = entries
                .iter()
                .filter(|entry| entry.is_running())
                .filter_map(|entry| entry.address_in(&local.cluster))
                .collect();
            if list.contains(&local.address) {
                missing_since = None;
                output.publish(list).await?;
            } else if time::now() - *missing_since.get_or_insert_with(time::now) >= patience {
                return Err(DiscoveryError::unavailable(format!(
                    "Consul does not list this node as an instance of {service:?}; check that its \
                     agent is healthy, and that the token has the permission to read nodes"
                )));
            }
            time::sleep(WATCH_PAUSE).await;
        }
    }

    async fn authorization(&self) -> Result<Option<String>> {
        Ok(match &self.token {
            Some(token) => Some(format!("Bearer {}", token.read().await?)),
            None => None,
        })
    }
}

impl Discovery for Consul {
    fn watch(&self, local: &Registration) -> Addresses {
        provider::addresses(|output| self.clone().run(local.clone(), output))
    }

    fn deregister<'a>(&'a self, local: &'a Registration) -> BoxFuture<'a, Result<()>> {
        Box::pin(async {
            let http = Http::new(&self.url, self.tls.as_ref()).await?;
            let id = instance_name(&local.cluster, local.address);
            let path = format!("service/deregister/{id}");
            let response = put(&http, &path, self.authorization().await?, None).await?;
            if response.status() != StatusCode::NOT_FOUND {
                response.success().await?;
            }
            Ok(())
        })
    }
}

async fn put(
    http: &Http,
    path: &str,
    token: Option<String>,
    body: Option<&Value>,
) -> Result<Response> {
    let path = format!("/v1/agent/{path}");
    http.send(Method::PUT, &path, token, body, Duration::ZERO)
        .await
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Entry {
    service: Service,
    checks: Option<Vec<Check>>,
}

#[derive(Deserialize)]
struct Check {
    #[serde(rename = "CheckID")]
    id: String,
    #[serde(rename = "Status")]
    status: String,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct Service {
    #[serde(rename = "ID")]
    id: String,
    address: String,
    port: u16,
    meta: Value,
}

impl Entry {
    fn is_running(&self) -> bool {
        let own = format!("service:{}", self.service.id);
        let mut checks = self.checks.iter().flatten();
        !checks
            .any(|check| check.status != "passing" && (check.id == own || check.id == AGENT_CHECK))
    }

    fn address_in(&self, cluster: &str) -> Option<SocketAddr> {
        let address = SocketAddr::new(self.service.address.parse().ok()?, self.service.port);
        (self.service.meta.get("akt_cluster")? == cluster).then_some(address)
    }
}
