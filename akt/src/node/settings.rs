//! The settings that `AKT_*` environment variables can override, and address resolution.

use std::env::{self, VarError};
use std::net::SocketAddr;
use std::time::Duration;

use crate::base::{limits, time};
use crate::node::error::{NodeError, invalid};
use crate::remote::Identity;

/// The delay between attempts to resolve the seeds.
const DNS_RETRY: Duration = Duration::from_millis(500);

/// A `host:port` and the setting that it came from.
#[derive(Debug, Clone)]
pub(super) struct Address {
    pub(super) setting: &'static str,
    text: String,
}

impl Address {
    pub(super) fn new(setting: &'static str, text: impl ToString) -> Self {
        let text = text.to_string();
        Self { setting, text }
    }

    fn check(&self) -> Result<(), NodeError> {
        let is_name = |host: &str| {
            !host.is_empty()
                && host
                    .chars()
                    .all(|c| c.is_alphanumeric() || "-._".contains(c))
        };
        match self.text.rsplit_once(':') {
            Some((host, port)) if is_name(host) && port.parse::<u16>().is_ok() => Ok(()),
            _ if self.text.parse::<SocketAddr>().is_ok() => Ok(()),
            _ => Err(self.error("expected host:port")),
        }
    }

    /// Returns the addresses in the same order on every node, IPv4 first.
    async fn lookup(&self) -> Result<Vec<SocketAddr>, NodeError> {
        let found = tokio::net::lookup_host(&self.text).await;
        let mut found: Vec<_> = found
            .map_err(|error| self.error(&error.to_string()))?
            .collect();
        found.sort_unstable();
        Ok(found)
    }

    pub(super) async fn resolve(&self) -> Result<SocketAddr, NodeError> {
        self.check()?;
        let first = self.lookup().await?.first().copied();
        first.ok_or_else(|| self.error("the name has no address"))
    }

    fn error(&self, reason: &str) -> NodeError {
        invalid(self.setting, format!("{:?}: {reason}", self.text))
    }
}

#[derive(Debug, Default)]
pub(super) struct Settings {
    pub(super) listen: Option<Address>,
    pub(super) advertise: Option<Address>,
    pub(super) seeds: Vec<Address>,
    pub(super) identity: Option<Identity>,
    pub(super) node_name: Option<String>,
    pub(super) join_timeout: Option<Duration>,
    pub(super) down_after: Option<Duration>,
    pub(super) shutdown_timeout: Option<Duration>,
}

impl Settings {
    pub(super) fn with_env(self) -> Result<Self, NodeError> {
        let address = |name| Ok::<_, NodeError>(var(name)?.map(|text| Address::new(name, text)));
        let seeds = var("AKT_SEEDS")?.map(|list| {
            let seeds = list
                .split(',')
                .map(str::trim)
                .filter(|seed| !seed.is_empty());
            seeds.map(|seed| Address::new("AKT_SEEDS", seed)).collect()
        });
        let node_name = var("AKT_NODE_NAME")?;
        let limit = limits::NODE_NAME_BYTES_MAX;
        if node_name.as_ref().is_some_and(|name| name.len() > limit) {
            return Err(invalid(
                "AKT_NODE_NAME",
                format!("longer than {limit} bytes"),
            ));
        }
        let mut identity = identity()?.or(self.identity);
        if let Some(path) = var("AKT_TLS_CRL")? {
            let checking = identity
                .map(|identity| identity.with_crl_file(path))
                .transpose();
            identity = checking.map_err(|error| invalid("AKT_TLS_CRL", error))?;
        }
        if let Some(name) = var("AKT_TLS_SERVER_NAME")? {
            let named = identity
                .map(|identity| identity.server_name(&name))
                .transpose();
            identity = named.map_err(|_| invalid("AKT_TLS_SERVER_NAME", "not a DNS name"))?;
        }
        Ok(Self {
            listen: address("AKT_LISTEN")?.or(self.listen),
            advertise: address("AKT_ADVERTISE")?.or(self.advertise),
            seeds: seeds.unwrap_or(self.seeds),
            identity,
            node_name: node_name.or(self.node_name),
            join_timeout: duration("AKT_JOIN_TIMEOUT")?.or(self.join_timeout),
            down_after: duration("AKT_DOWN_AFTER")?.or(self.down_after),
            shutdown_timeout: duration("AKT_SHUTDOWN_TIMEOUT")?.or(self.shutdown_timeout),
        })
    }

    /// Resolves the seeds for the node at `me`. A name may not resolve until its node is running,
    /// so such names are skipped as long as one usable seed remains.
    pub(super) async fn resolve_seeds(&self, me: SocketAddr) -> Result<Vec<SocketAddr>, NodeError> {
        self.seeds.iter().try_for_each(Address::check)?;
        let deadline = time::later(
            time::now(),
            self.join_timeout.unwrap_or(limits::JOIN_DEADLINE),
        );
        loop {
            let (mut seeds, mut error) = (Vec::new(), None);
            for (position, seed) in self.seeds.iter().enumerate() {
                match seed.lookup().await {
                    // Only the first seed may found a cluster, even if it does not resolve.
                    Ok(found) => seeds.extend(found.into_iter().filter(|addr| {
                        addr.is_ipv4() == me.is_ipv4() && (position == 0 || *addr != me)
                    })),
                    Err(unresolved) => error = error.or(Some(unresolved)),
                }
            }
            match (self.seeds.first().filter(|_| seeds.is_empty()), error) {
                (None, _) => return Ok(seeds),
                (Some(first), None) => {
                    return Err(first.error("no address of this node's IP version"));
                }
                (_, Some(error)) if time::now() >= deadline => return Err(error),
                _ => time::sleep(DNS_RETRY).await,
            }
        }
    }
}

/// An empty variable counts as unset.
pub(super) fn var(name: &'static str) -> Result<Option<String>, NodeError> {
    match env::var(name) {
        Ok(value) => Ok(Some(value.trim().to_owned()).filter(|value| !value.is_empty())),
        Err(VarError::NotPresent) => Ok(None),
        Err(VarError::NotUnicode(_)) => Err(invalid(name, "not valid UTF-8")),
    }
}

fn duration(name: &'static str) -> Result<Option<Duration>, NodeError> {
    let parse = |text: String| {
        let parsed = humantime::parse_duration(&text)
            .ok()
            .filter(|value| !value.is_zero());
        parsed.ok_or_else(|| {
            invalid(
                name,
                format!("{text:?}: expected a positive duration such as 500ms or 30s"),
            )
        })
    };
    var(name)?.map(parse).transpose()
}

fn identity() -> Result<Option<Identity>, NodeError> {
    const FILES: [&str; 3] = ["AKT_TLS_CA", "AKT_TLS_CERT", "AKT_TLS_KEY"];
    let has_files = FILES.into_iter().any(|name| !matches!(var(name), Ok(None)));
    match (var("AKT_DEV_SECRET")?, has_files) {
        (None, false) => Ok(None),
        (Some(_), true) => Err(invalid(
            "AKT_DEV_SECRET",
            "cannot be combined with AKT_TLS_* files",
        )),
        (Some(secret), false) => Identity::development(&secret)
            .map(Some)
            .map_err(|error| invalid("AKT_DEV_SECRET", error)),
        (None, true) => {
            let [ca, cert, key] = FILES.map(|name| {
                let path = var(name)?
                    .ok_or_else(|| invalid(name, "not set; TLS needs all three files"))?;
                std::fs::File::open(&path)
                    .map_err(|error| invalid(name, format!("{path:?}: {error}")))?;
                Ok::<_, NodeError>(path)
            });
            let identity = Identity::from_files(ca?, cert?, key?).map(Some);
            identity.map_err(|error| invalid("AKT_TLS_CA, AKT_TLS_CERT or AKT_TLS_KEY", error))
        }
    }
}
