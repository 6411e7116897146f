//! The etcd control plane: one key per datacenter, with a new lease for each change.

use std::fmt;
use std::time::Duration;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use futures_core::future::BoxFuture;
use parking_lot::Mutex;
use serde_json::{Value, json};

use super::client::{Client, EtcdConfig, field};
use crate::base::limits::DATACENTERS;
use crate::cluster::discovery::DiscoveryError;
use crate::datacenter::{ControlPlane, ControlPlaneError, Entry};
use crate::integration::provider::check_duration;

/// Stores the record of each datacenter in etcd as `{prefix}/{name}`.
#[must_use]
pub struct EtcdControlPlane {
    config: EtcdConfig,
    prefix: String,
    ttl: Duration,
    /// Kept only after a success, so that a failure selects an endpoint again.
    client: Mutex<Option<Client>>,
    /// The seconds that etcd last granted. It raises a TTL that is short for its election timeout.
    granted_ttl: Mutex<Option<String>>,
}

impl EtcdControlPlane {
    /// Creates a control plane that connects with `config`.
    pub fn new(config: EtcdConfig) -> Self {
        Self {
            config,
            prefix: "/akt/datacenters".to_owned(),
            ttl: Duration::from_secs(15),
            client: Mutex::default(),
            granted_ttl: Mutex::default(),
        }
    }

    /// Sets the key prefix. Defaults to `/akt/datacenters`.
    pub fn prefix(mut self, prefix: impl Into<String>) -> Self {
        self.prefix = prefix.into().trim_end_matches('/').to_owned();
        self
    }

    /// Sets how long a record outlasts its datacenter, from 2 seconds to 1 hour. Defaults to 15
    /// seconds.
    pub fn ttl(mut self, ttl: Duration) -> Self {
        self.ttl = ttl;
        self
    }

    fn key(&self, suffix: &str) -> String {
        BASE64_STANDARD.encode(format!("{}{suffix}", self.prefix))
    }

    async fn call(&self, path: &str, body: Value) -> Result<Value, DiscoveryError> {
        check_duration("ttl", self.ttl, 2)?;
        let kept = self.client.lock().take();
        let client = match kept {
            Some(client) => client,
            None => self.config.connect().await?,
        };
        let reply = client.call(path, body).await?;
        *self.client.lock() = Some(client);
        Ok(reply)
    }

    fn ttl_seconds(&self) -> String {
        self.ttl.as_millis().div_ceil(1000).to_string()
    }

    /// Extends the lease of a key that has this version. Returns whether it now has a full TTL.
    async fn keep_alive(&self, name: &str, version: u64) -> Result<bool, DiscoveryError> {
        let range = json!({ "key": self.key(&format!("/{name}")) });
        let stored = self.call("/v3/kv/range", range).await?;
        let is_current =
            field(&stored, "/kvs/0/mod_revision").is_ok_and(|found| found.parse() == Ok(version));
        let Some(lease) = field(&stored, "/kvs/0/lease").ok().filter(|_| is_current) else {
            return Ok(false);
        };
        let reply = self
            .call("/v3/lease/keepalive", json!({ "ID": lease }))
            .await?;
        // An expired lease has no TTL. One that a node with another setting created must be replaced.
        Ok(field(&reply, "/result/TTL").is_ok_and(|ttl| {
            ttl == self.ttl_seconds() || self.granted_ttl.lock().as_deref() == Some(ttl)
        }))
    }

    fn entry(&self, stored: &Value) -> Option<Entry> {
        // The gateway omits an empty value.
        let bytes = |name| {
            BASE64_STANDARD
                .decode(field(stored, name).unwrap_or_default())
                .ok()
        };
        let key = bytes("/key")?;
        let name = String::from_utf8_lossy(key.get(self.prefix.len() + 1..)?);
        let version = field(stored, "/mod_revision").ok()?.parse().ok()?;
        Some(Entry::new(name, version, bytes("/value")?))
    }
}

impl ControlPlane for EtcdControlPlane {
    fn ttl(&self) -> Duration {
        self.ttl
    }

    fn list(&self) -> BoxFuture<'_, Result<Vec<Entry>, ControlPlaneError>> {
        Box::pin(async {
            // "0" is the character after "/".
            let range = json!({ "key": self.key("/"), "range_end": self.key("0"), "limit": DATACENTERS + 1 });
            let reply = self.call("/v3/kv/range", range).await?;
            // The gateway omits an empty list, so only the header shows that this is a list at all.
            field(&reply, "/header/revision")?;
            let stored = reply
                .get("kvs")
                .and_then(Value::as_array)
                .into_iter()
                .flatten();
            let entries: Option<_> = stored.map(|stored| self.entry(stored)).collect();
            entries
                .ok_or_else(|| ControlPlaneError::Unavailable("malformed reply from etcd".into()))
        })
    }

    fn put<'a>(
        &'a self,
        name: &'a str,
        value: &'a [u8],
        expected: Option<u64>,
    ) -> BoxFuture<'a, Result<bool, ControlPlaneError>> {
        Box::pin(async move {
            let grant = json!({ "TTL": self.ttl_seconds() });
            let granted = self.call("/v3/lease/grant", grant).await?;
            *self.granted_ttl.lock() = field(&granted, "/TTL").ok().map(str::to_owned);
            let key = self.key(&format!("/{name}"));
            let version = expected.unwrap_or(0).to_string();
            let put = json!({ "key": key, "value": BASE64_STANDARD.encode(value), "lease": field(&granted, "/ID")? });
            let transaction = json!({
                "compare": [{ "key": key, "target": "MOD", "result": "EQUAL", "mod_revision": version }],
                "success": [{ "request_put": put }],
            });
            let reply = self.call("/v3/kv/txn", transaction).await?;
            Ok(reply.get("succeeded") == Some(&Value::Bool(true)))
        })
    }

    fn renew<'a>(
        &'a self,
        name: &'a str,
        value: &'a [u8],
        version: u64,
    ) -> BoxFuture<'a, Result<bool, ControlPlaneError>> {
        // etcd keeps every written revision until an operator compacts it, so write only if needed.
        Box::pin(async move {
            Ok(self.keep_alive(name, version).await?
                || self.put(name, value, Some(version)).await?)
        })
    }
}

impl fmt::Debug for EtcdControlPlane {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EtcdControlPlane")
            .field("config", &self.config)
            .field("prefix", &self.prefix)
            .finish_non_exhaustive()
    }
}
