//! The fields of Kubernetes API objects that discovery reads.

use std::net::{IpAddr, SocketAddr};

use serde::Deserialize;

#[derive(Deserialize)]
pub(super) struct PodList {
    pub(super) metadata: Metadata,
    pub(super) items: Option<Vec<Pod>>,
}

#[derive(Deserialize)]
#[serde(tag = "type", content = "object", rename_all = "UPPERCASE")]
pub(super) enum Event {
    Added(Pod),
    Modified(Pod),
    Deleted(Pod),
    Bookmark { metadata: Metadata },
    Error { code: u16, message: String },
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Metadata {
    pub(super) name: String,
    pub(super) resource_version: String,
    #[serde(rename = "continue")]
    pub(super) next_page: String,
    deletion_timestamp: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct Pod {
    pub(super) metadata: Metadata,
    spec: Spec,
    status: Status,
}

#[derive(Deserialize)]
struct Spec {
    containers: Vec<Container>,
}

#[derive(Deserialize)]
struct Container {
    #[serde(default)]
    ports: Vec<Port>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Port {
    name: Option<String>,
    container_port: u16,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Status {
    phase: String,
    #[serde(rename = "podIPs")]
    ips: Vec<PodIp>,
}

#[derive(Deserialize)]
struct PodIp {
    ip: IpAddr,
}

impl Pod {
    /// Returns the address of a running pod. `local` supplies the IP version and the default port.
    pub(super) fn address(&self, local: SocketAddr, port_name: Option<&str>) -> Option<SocketAddr> {
        if self.status.phase != "Running" || self.metadata.deletion_timestamp.is_some() {
            return None;
        }
        let mut ips = self.status.ips.iter().map(|entry| entry.ip);
        let ip = ips.find(|ip| ip.is_ipv4() == local.is_ipv4())?;
        if port_name.is_none() {
            return Some(SocketAddr::new(ip, local.port()));
        }
        let mut ports = self.spec.containers.iter().flat_map(|c| &c.ports);
        let port = ports.find(|port| port.name.as_deref() == port_name)?;
        Some(SocketAddr::new(ip, port.container_port))
    }
}
