//! Discovery through multicast DNS. Requires the `mdns` feature.

use std::collections::HashMap;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::time::Duration;

use mdns_sd::{
    DaemonStatus, IfKind, Receiver, ResolvedService, ServiceDaemon, ServiceEvent, ServiceInfo,
};

use super::provider::{self, Output, Result, instance_name};
use crate::base::time;
use crate::cluster::discovery::{Addresses, Discovery, DiscoveryError, Registration};

const SERVICE_TYPE: &str = "_akt._udp.local.";

/// How long replies are collected for the first list. It covers two queries.
const INITIAL_WAIT: Duration = Duration::from_millis(1500);

/// Finds nodes on the local network, without a server.
///
/// The node announces itself on the interface that has its advertised address. Dropping the stream
/// withdraws the announcement.
#[derive(Clone, Debug)]
#[must_use]
pub struct Mdns {
    ttl: Duration,
}

impl Mdns {
    /// Creates a provider for the service type `_akt._udp.local.`.
    pub fn new() -> Self {
        Self {
            ttl: Duration::from_secs(120),
        }
    }

    /// Sets how long a crashed node stays listed, from 10 seconds to 1 hour. Defaults to 2 minutes.
    pub fn ttl(mut self, ttl: Duration) -> Self {
        self.ttl = ttl;
        self
    }

    async fn run(self, local: Registration, mut output: Output) -> Result<Infallible> {
        provider::check_duration("ttl", self.ttl, ServiceInfo::MIN_TTL.into())?;
        let daemon = Daemon(ServiceDaemon::new().map_err(DiscoveryError::unavailable)?);
        let events = self
            .start(&daemon.0, &local)
            .map_err(DiscoveryError::unavailable)?;
        let status = daemon.0.status().map_err(DiscoveryError::unavailable)?;
        if let Ok(DaemonStatus::Running(state)) = status.recv_async().await
            && state.enabled_intfs().is_empty()
        {
            return Err(DiscoveryError::config(format!(
                "no multicast interface has the advertised address {}",
                local.address.ip()
            )));
        }
        let mut nodes = HashMap::new();
        time::sleep(INITIAL_WAIT).await;
        loop {
            if events.is_empty() {
                let list = nodes.values().copied().chain([local.address]).collect();
                output.publish(list).await?;
            }
            match events.recv_async().await {
                Ok(ServiceEvent::ServiceResolved(service)) => {
                    if let Some(address) = address_in(&local.cluster, &service) {
                        nodes.insert(service.fullname, address);
                        provider::check_count(nodes.len())?;
                    }
                }
                Ok(ServiceEvent::ServiceRemoved(_, name)) => {
                    nodes.remove(&name);
                }
                Ok(_) => {}
                Err(_) => return Err(DiscoveryError::unavailable("mDNS browsing stopped")),
            }
        }
    }

    fn start(
        &self,
        daemon: &ServiceDaemon,
        local: &Registration,
    ) -> mdns_sd::Result<Receiver<ServiceEvent>> {
        let ip = local.address.ip();
        let port = local.address.port();
        let name = instance_name(&local.cluster, local.address);
        let host = format!("{name}.local.");
        let mut service = ServiceInfo::new(SERVICE_TYPE, &name, &host, ip, port, None)?;
        let ttl = u32::try_from(self.ttl.as_secs()).unwrap_or(u32::MAX);
        service.set_host_ttl(ttl)?;
        service.set_other_ttl(ttl)?;
        // The name is derived from the address, so it is already unique.
        service.set_requires_probe(false);
        daemon.disable_interface(IfKind::All)?;
        daemon.enable_interface(IfKind::Addr(ip))?;
        daemon.register(service)?;
        daemon.browse(SERVICE_TYPE)
    }
}

impl Default for Mdns {
    fn default() -> Self {
        Self::new()
    }
}

impl Discovery for Mdns {
    fn watch(&self, local: &Registration) -> Addresses {
        provider::addresses(|output| self.clone().run(local.clone(), output))
    }
}

/// Returns the service's address if its instance name shows that it belongs to `cluster`.
fn address_in(cluster: &str, service: &ResolvedService) -> Option<SocketAddr> {
    let ips = service.addresses.iter();
    ips.map(|ip| SocketAddr::new(ip.to_ip_addr(), service.port))
        .find(|&address| {
            service
                .fullname
                .starts_with(&instance_name(cluster, address))
        })
}

/// Sends goodbye packets and stops the responder's thread when dropped.
struct Daemon(ServiceDaemon);

impl Drop for Daemon {
    fn drop(&mut self) {
        // This fails only if the thread has already exited.
        let _ = self.0.shutdown();
    }
}
