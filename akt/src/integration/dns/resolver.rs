//! Asks name servers in order, as the system's resolver does, and keeps a failure apart from a name
//! that has no records.
//!
//! hickory's own search does neither. It believes the fastest server, although a public fallback does
//! not know a private zone, and it returns the result of the last search domain. So each server has
//! its own hickory resolver, which gets only absolute names.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use hickory_resolver::TokioResolver;
use hickory_resolver::config::{NameServerConfig, ResolverConfig, ResolverOpts};
use hickory_resolver::net::runtime::TokioRuntimeProvider;
use hickory_resolver::proto::rr::{Name, RData, RecordType};
use hickory_resolver::system_conf::read_system_conf;

use crate::cluster::discovery::DiscoveryError;
use crate::integration::provider::Result;

pub(super) struct Resolver {
    servers: Vec<(IpAddr, TokioResolver)>,
    search: Vec<Name>,
    /// A name with this many dots is tried as it is before the search domains.
    ndots: usize,
}

/// The lookups of one poll. They wait only once for a server that does not respond.
#[derive(Clone)]
pub(super) struct Lookups<'a> {
    resolver: &'a Resolver,
    /// The errors of those servers, by their position.
    unreachable: BTreeMap<usize, String>,
}

impl Resolver {
    /// Uses the system's configuration if there are no `addresses`.
    pub(super) fn new(addresses: &[SocketAddr]) -> Result<Self> {
        let (config, mut options) = if addresses.is_empty() {
            read_system_conf().map_err(DiscoveryError::config)?
        } else {
            let servers = addresses.iter().map(name_server).collect();
            (
                ResolverConfig::from_name_servers(servers),
                ResolverOpts::default(),
            )
        };
        // A cached negative reply would hide the first nodes of a new cluster.
        options.cache_size = 0;
        // The cluster retries with backoff.
        options.attempts = 0;

        let mut servers = Vec::new();
        for server in config.name_servers() {
            let single = ResolverConfig::from_name_servers(vec![server.clone()]);
            let builder =
                TokioResolver::builder_with_config(single, TokioRuntimeProvider::default());
            let resolver = builder.with_options(options.clone()).build();
            servers.push((server.ip, resolver.map_err(DiscoveryError::config)?));
        }
        let search = config.domain().into_iter().chain(config.search());
        Ok(Self {
            servers,
            search: search.cloned().collect(),
            ndots: options.ndots,
        })
    }

    pub(super) fn lookups(&self) -> Lookups<'_> {
        Lookups {
            resolver: self,
            unreachable: BTreeMap::new(),
        }
    }

    /// Returns the absolute names that `name` can stand for, in the order of the search.
    fn candidates(&self, name: &Name) -> Vec<Name> {
        if name.is_fqdn() {
            return vec![name.clone()];
        }
        let root = Name::root();
        let mut domains: Vec<_> = self.search.iter().collect();
        if usize::from(name.num_labels()) > self.ndots || name.is_localhost() {
            domains.insert(0, &root);
        } else {
            domains.push(&root);
        }
        let mut names = Vec::new();
        for domain in domains {
            // A name that is too long has no records.
            if let Ok(absolute) = name.clone().append_domain(domain)
                && !names.contains(&absolute)
            {
                names.push(absolute);
            }
        }
        names
    }
}

impl Lookups<'_> {
    /// Returns the records of `name`. If there are none and a server has failed, that is an error,
    /// because the server may be the only one that knows the zone.
    pub(super) async fn find(&mut self, name: &Name, kind: RecordType) -> Result<Vec<RData>> {
        let resolver = self.resolver;
        let mut refusals = Vec::new();
        for candidate in resolver.candidates(name) {
            for (position, (ip, server)) in resolver.servers.iter().enumerate() {
                if self.unreachable.contains_key(&position) {
                    continue;
                }
                match server.lookup(candidate.clone(), kind).await {
                    Ok(found) if found.answers().is_empty() => break,
                    Ok(found) => {
                        return Ok(found.answers().iter().map(|r| r.data.clone()).collect());
                    }
                    Err(error) if error.is_no_records_found() => break,
                    Err(error) if error.is_transport_error() => {
                        self.unreachable.insert(position, format!("{ip}: {error}"));
                    }
                    Err(error) => refusals.push(format!("{ip}: {candidate}: {error}")),
                }
            }
        }

        let failures: Vec<_> = self.unreachable.values().cloned().chain(refusals).collect();
        if failures.is_empty() {
            return Ok(Vec::new());
        }
        Err(DiscoveryError::unavailable(format!(
            "{kind} lookup of {name} failed: {}",
            failures.join("; ")
        )))
    }
}

fn name_server(address: &SocketAddr) -> NameServerConfig {
    let mut server = NameServerConfig::udp_and_tcp(address.ip());
    for connection in &mut server.connections {
        connection.port = address.port();
    }
    server
}
