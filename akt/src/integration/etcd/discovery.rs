//! The etcd provider: one leased key per node, under a watched prefix.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::time::Duration;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use futures_core::future::BoxFuture;
use serde_json::{Value, json};

use super::client::{Client, EtcdConfig, field};
use crate::base::limits::DISCOVERY_ADDRESSES;
use crate::base::time;
use crate::cluster::discovery::{Addresses, Discovery, DiscoveryError, Registration};
use crate::integration::client::escape;
use crate::integration::client::http::WATCH_PAUSE;
use crate::integration::provider::{self, Output, Result};

/// Registers the node in etcd as `{prefix}/{cluster}/{address}` and watches its cluster's keys.
#[derive(Clone, Debug)]
#[must_use]
pub struct Etcd {
    config: EtcdConfig,
    prefix: String,
    ttl: Duration,
}

impl Etcd {
    /// Creates a provider that connects with `config`.
    pub fn new(config: EtcdConfig) -> Self {
        Self {
            config,
            prefix: "/akt/discovery".to_owned(),
            ttl: Duration::from_secs(15),
        }
    }

    /// Sets the key prefix. Defaults to `/akt/discovery`.
    pub fn prefix(mut self, prefix: impl Into<String>) -> Self {
        self.prefix = prefix.into();
        self
    }

    /// Sets how long a crashed node stays listed, from 2 seconds to 1 hour. Defaults to 15 seconds.
    pub fn ttl(mut self, ttl: Duration) -> Self {
        self.ttl = ttl;
        self
    }

    /// Returns the encoded key `{prefix}/{cluster}{suffix}`.
    fn key(&self, local: &Registration, suffix: &str) -> String {
        let prefix = self.prefix.trim_end_matches('/');
        BASE64_STANDARD.encode(format!("{prefix}/{}{suffix}", escape(&local.cluster)))
    }

    fn node_key(&self, local: &Registration) -> String {
        self.key(local, &format!("/{}", local.address))
    }

    async fn run(self, local: Registration, output: Output) -> Result<Infallible> {
        provider::check_duration("ttl", self.ttl, 2)?;
        let client = self.config.connect().await?;
        let grant = json!({ "TTL": self.ttl.as_secs() });
        let granted = client.call("/v3/lease/grant", grant).await?;
        let lease = field(&granted, "/ID")?;
        let put = json!({ "key": self.node_key(&local), "lease": lease });
        client.call("/v3/kv/put", put).await?;
        tokio::select! {
            error = self.keep_alive(&client, lease) => error,
            error = self.follow(&client, &local, output) => error,
        }
    }

    /// Renews the lease. If it is lost anyway, `follow` notices that the key is gone.
    async fn keep_alive(&self, client: &Client, lease: &str) -> Result<Infallible> {
        loop {
            time::sleep(self.ttl / 3).await;
            client
                .call("/v3/lease/keepalive", json!({ "ID": lease }))
                .await?;
        }
    }

    /// Lists the keys again after each change, so a compacted watch needs no special handling.
    async fn follow(
        &self,
        client: &Client,
        local: &Registration,
        mut output: Output,
    ) -> Result<Infallible> {
        // "0" is the character after "/".
        let key = self.key(local, "/");
        let end = self.key(local, "0");
        let limit = DISCOVERY_ADDRESSES + 1;
        loop {
            let range = json!({ "key": key, "range_end": end, "keys_only": true, "limit": limit });
            let reply = client.call("/v3/kv/range", range).await?;
            let entries = reply.get("kvs").and_then(Value::as_array);
            provider::check_count(entries.map_or(0, Vec::len))?;
            let list: Vec<_> = entries.into_iter().flatten().filter_map(address).collect();
            if !list.contains(&local.address) {
                return Err(DiscoveryError::unavailable(
                    "the node's etcd key expired or was deleted",
                ));
            }
            output.publish(list).await?;
            time::sleep(WATCH_PAUSE).await;

            let revision = field(&reply, "/header/revision")?.parse::<u64>();
            let next = revision
                .map_err(DiscoveryError::unavailable)?
                .saturating_add(1);
            let watch = json!({
                "create_request": { "key": key, "range_end": end, "start_revision": next },
            });
            // An idle watch looks the same as a dead connection, so replace it periodically.
            time::within(self.ttl, self.changed(client, &watch))
                .await
                .transpose()?;
        }
    }

    /// Waits until the watch reports an event or ends.
    async fn changed(&self, client: &Client, watch: &Value) -> Result<()> {
        let mut response = client.open("/v3/watch", watch, self.ttl).await?;
        while let Some(reply) = response.next_event::<Value>().await? {
            let fields = ["/result/events", "/result/canceled", "/error"];
            if fields.iter().any(|name| reply.pointer(name).is_some()) {
                break;
            }
        }
        Ok(())
    }
}

impl Discovery for Etcd {
    fn watch(&self, local: &Registration) -> Addresses {
        provider::addresses(|output| self.clone().run(local.clone(), output))
    }

    fn deregister<'a>(&'a self, local: &'a Registration) -> BoxFuture<'a, Result<()>> {
        Box::pin(async {
            let client = self.config.connect().await?;
            let delete = json!({ "key": self.node_key(local) });
            client.call("/v3/kv/deleterange", delete).await.map(drop)
        })
    }
}

/// Parses the last segment of an entry's key.
fn address(entry: &Value) -> Option<SocketAddr> {
    let key = BASE64_STANDARD.decode(entry.get("key")?.as_str()?).ok()?;
    str::from_utf8(&key).ok()?.rsplit('/').next()?.parse().ok()
}
