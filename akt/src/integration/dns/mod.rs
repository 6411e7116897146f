//! Discovery through DNS A, AAAA and SRV records. Requires the `dns` feature.

mod resolver;

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use hickory_resolver::proto::rr::{Name, RData, RecordType};

use self::resolver::{Lookups, Resolver};
use super::provider::{self, Output, Result};
use crate::base::time;
use crate::cluster::discovery::{Addresses, Discovery, DiscoveryError, Registration};

/// How many SRV targets are resolved concurrently.
const CONCURRENT_LOOKUPS: usize = 8;

/// Finds nodes by polling a DNS name.
///
/// Only addresses of the local node's IP version are listed, so a dual-stack host appears once.
/// The name servers are asked in order. A name without records yields an empty list, unless a
/// server has failed.
#[derive(Clone, Debug)]
#[must_use]
pub struct Dns {
    name: String,
    /// `None` selects SRV records.
    port: Option<u16>,
    interval: Duration,
    servers: Vec<SocketAddr>,
}

impl Dns {
    /// Looks up the A or AAAA records of `name`. Every node listens on `port`.
    pub fn host(name: impl Into<String>, port: u16) -> Self {
        Self {
            port: Some(port),
            ..Self::srv(name)
        }
    }

    /// Looks up the SRV records of `name`, ignoring their priorities and weights.
    pub fn srv(name: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            port: None,
            interval: Duration::from_secs(5),
            servers: Vec::new(),
        }
    }

    /// Sets the time between lookups, from 1 second to 1 hour. Defaults to 5 seconds.
    pub fn interval(mut self, interval: Duration) -> Self {
        self.interval = interval;
        self
    }

    /// Adds a name server to use instead of the system's servers and search domains. The servers are
    /// asked in the order in which they were added.
    pub fn name_server(mut self, address: SocketAddr) -> Self {
        self.servers.push(address);
        self
    }

    async fn run(self, kind: RecordType, mut output: Output) -> Result<Infallible> {
        provider::check_duration("interval", self.interval, 1)?;
        if self.port == Some(0) {
            return Err(DiscoveryError::config("the port must not be 0"));
        }
        let name = Name::from_ascii(&self.name)
            .ok()
            .filter(|name| name.num_labels() > 0)
            .ok_or_else(|| DiscoveryError::config(format!("invalid DNS name {:?}", self.name)))?;
        let resolver = Resolver::new(&self.servers)?;
        let mut known = Resolved::new();
        loop {
            let mut lookups = resolver.lookups();
            let targets = match self.port {
                Some(port) => vec![Target {
                    host: name.clone(),
                    port,
                }],
                None => srv_targets(&mut lookups, &name).await?,
            };
            known = resolve(&lookups, targets, kind, known).await?;
            let list: Vec<_> = known.values().flatten().copied().collect();
            output.publish(list).await?;
            time::sleep(self.interval).await;
        }
    }
}

impl Discovery for Dns {
    fn watch(&self, local: &Registration) -> Addresses {
        let kind = match local.address {
            SocketAddr::V4(_) => RecordType::A,
            SocketAddr::V6(_) => RecordType::AAAA,
        };
        provider::addresses(|output| self.clone().run(kind, output))
    }
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Target {
    host: Name,
    port: u16,
}

type Resolved = BTreeMap<Target, Vec<SocketAddr>>;

/// A target whose lookup fails keeps its `previous` addresses. The failure is returned only if no
/// other target resolves, so that an outage is not mistaken for an empty cluster.
async fn resolve(
    lookups: &Lookups<'_>,
    targets: Vec<Target>,
    kind: RecordType,
    mut previous: Resolved,
) -> Result<Resolved> {
    let mut results = stream::iter(targets)
        .map(|target| async move {
            let records = lookups.clone().find(&target.host, kind).await;
            (target, records)
        })
        .buffer_unordered(CONCURRENT_LOOKUPS);
    let mut resolved = Resolved::new();
    let mut found = 0;
    let mut failure = None;
    while let Some((target, records)) = results.next().await {
        let addresses = match records {
            Ok(records) => {
                let ips = records.into_iter().filter_map(|data| data.ip_addr());
                let addresses: Vec<_> = ips.map(|ip| SocketAddr::new(ip, target.port)).collect();
                found += addresses.len();
                provider::check_count(found)?;
                addresses
            }
            Err(error) => {
                tracing::debug!(%error, "a DNS target does not resolve");
                failure = Some(error);
                previous.remove(&target).unwrap_or_default()
            }
        };
        resolved.entry(target).or_default().extend(addresses);
    }
    match failure {
        Some(error) if found == 0 => Err(error),
        _ => Ok(resolved),
    }
}

async fn srv_targets(lookups: &mut Lookups<'_>, name: &Name) -> Result<Vec<Target>> {
    let records = lookups.find(name, RecordType::SRV).await?;
    let targets = records.into_iter().filter_map(|data| match data {
        // The target "." means that the service is not offered.
        RData::SRV(srv) if !srv.target.is_root() => Some(Target {
            host: srv.target,
            port: srv.port,
        }),
        _ => None,
    });
    Ok(targets.collect())
}
