//! Connection settings and a client for etcd's JSON gateway, which needs no generated gRPC code.

use std::time::Duration;

use hyper::Method;
use parking_lot::Mutex;
use serde_json::{Value, json};

use crate::base::time;
use crate::cluster::discovery::DiscoveryError;
use crate::integration::client::http::{Http, Response};
use crate::integration::client::servers::{CONNECT_TIMEOUT, connect_to_any};
use crate::integration::provider::Result;
use crate::integration::{Secret, Tls};

/// The endpoints and credentials of an etcd cluster, version 3.4 or later.
#[derive(Clone, Debug)]
#[must_use]
pub struct EtcdConfig {
    endpoints: Vec<String>,
    user: Option<(String, Secret)>,
    tls: Option<Tls>,
}

impl EtcdConfig {
    /// Takes client URLs such as `http://127.0.0.1:2379`. The first healthy one to reply is used.
    pub fn new(endpoints: impl IntoIterator<Item: Into<String>>) -> Self {
        Self {
            endpoints: endpoints.into_iter().map(Into::into).collect(),
            user: None,
            tls: None,
        }
    }

    /// Authenticates with a user name and password, whenever etcd has authentication enabled.
    pub fn user(mut self, name: impl Into<String>, password: impl Into<Secret>) -> Self {
        self.user = Some((name.into(), password.into()));
        self
    }

    /// Sets the certificates for `https` endpoints.
    pub fn tls(mut self, tls: Tls) -> Self {
        self.tls = Some(tls);
        self
    }

    pub(super) async fn connect(&self) -> Result<Client> {
        if self.endpoints.is_empty() {
            return Err(DiscoveryError::config("no etcd endpoint given"));
        }
        let mut probes = Vec::new();
        for url in &self.endpoints {
            probes.push(probe(url, Http::new(url, self.tls.as_ref()).await?));
        }
        let http = connect_to_any(probes).await?;
        let client = Client {
            http,
            user: self.user.clone(),
            token: Mutex::new(None),
        };
        client.authenticate().await?;
        Ok(client)
    }
}

/// Succeeds if the member is part of a quorum.
async fn probe(url: &str, http: Http) -> Result<Http> {
    let health = http.send(Method::GET, "/health", None, None, Duration::ZERO);
    let timed_out = || DiscoveryError::unavailable(format!("{url}: timed out"));
    let response = time::within(CONNECT_TIMEOUT, health).await;
    response.ok_or_else(timed_out)??.success().await?;
    Ok(http)
}

/// A session with one etcd member.
pub(super) struct Client {
    http: Http,
    user: Option<(String, Secret)>,
    token: Mutex<Option<String>>,
}

impl Client {
    /// Calls a method that has a single reply.
    pub(super) async fn call(&self, path: &str, body: Value) -> Result<Value> {
        self.open(path, &body, Duration::ZERO).await?.json().await
    }

    /// Calls a method whose replies may take `wait` to arrive.
    pub(super) async fn open(&self, path: &str, body: &Value, wait: Duration) -> Result<Response> {
        let send = || async {
            let token = self.token.lock().clone();
            let response = self.http.send(Method::POST, path, token, Some(body), wait);
            response.await?.success().await.map_err(classify)
        };
        match send().await {
            // The token has expired, or authentication was turned on or off.
            Err(DiscoveryError::Denied(_)) if self.user.is_some() => {
                self.authenticate().await?;
                send().await
            }
            result => result,
        }
    }

    async fn authenticate(&self) -> Result<()> {
        let Some((name, password)) = &self.user else {
            return Ok(());
        };
        let password = password.read().await?;
        let body = json!({ "name": name, "password": password });
        let path = "/v3/auth/authenticate";
        let request = self
            .http
            .send(Method::POST, path, None, Some(&body), Duration::ZERO);
        let token = match request.await?.success().await {
            Ok(response) => Some(field(&response.json().await?, "/token")?.to_owned()),
            // Clients get their credentials before an operator runs `auth enable`.
            Err(error) if error.to_string().contains("authentication is not enabled") => None,
            Err(error) => return Err(classify(error)),
        };
        *self.token.lock() = token;
        Ok(())
    }
}

/// etcd reports authentication failures as bad requests.
fn classify(error: DiscoveryError) -> DiscoveryError {
    const DENIED: [&str; 3] = [
        "authentication failed",
        "user name is empty",
        "auth store is old",
    ];
    match error {
        DiscoveryError::Config(reason)
            if DENIED.iter().any(|text| reason.to_string().contains(text)) =>
        {
            DiscoveryError::Denied(reason)
        }
        other => other,
    }
}

/// Returns a required field of a reply. The gateway encodes 64-bit integers as strings too.
pub(super) fn field<'a>(reply: &'a Value, pointer: &str) -> Result<&'a str> {
    let value = reply.pointer(pointer).and_then(Value::as_str);
    value.ok_or_else(|| DiscoveryError::unavailable(format!("etcd's reply lacks {pointer}")))
}
