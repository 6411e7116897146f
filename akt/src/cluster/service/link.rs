//! The actor that receives a service's requests, and the client that sends them.
#![allow(unreachable_pub, reason = "only `pub` handlers can be called remotely")]

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;

use crate::actor::{AskError, SendFault};
use crate::base::panic;
use crate::cluster::service::Host;
use crate::remote::{LookupError, NodeId, Remote};

/// Each member has one request in flight, so the mailbox fills only with requests that timed out.
#[crate::actor(remote, name = "akt.ServiceEndpoint", mailbox = bounded(1024))]
pub(super) struct Endpoint(pub(super) Arc<Host>);

#[crate::handlers]
impl Endpoint {
    /// Handles a request for incarnation `to` of this node. Returns `None` to refuse it.
    #[handler]
    pub fn exchange(
        &self,
        addr: SocketAddr,
        incarnation: u64,
        to: u64,
        request: &[u8],
    ) -> Option<Vec<u8>> {
        let host = &self.0;
        let mut reply = None;
        if to == host.cluster.local_node().incarnation {
            host.refresh();
            panic::contain(|| reply = host.service.receive(NodeId { addr, incarnation }, request));
        }
        reply
    }
}

pub(crate) enum LinkError {
    /// The member does not run the service. If it starts the service later, it contacts this node.
    Absent,
    /// The request was refused, or it or its reply was lost.
    Failed,
}

/// A client of the same service on another member.
pub(crate) struct Link {
    pub(crate) node: NodeId,
    remote: Remote,
    name: &'static str,
    endpoint: Option<EndpointRef>,
}

impl Link {
    pub(super) fn new(remote: Remote, node: NodeId, name: &'static str) -> Self {
        Self {
            node,
            remote,
            name,
            endpoint: None,
        }
    }

    pub(crate) async fn call(&mut self, request: Bytes) -> Result<Vec<u8>, LinkError> {
        let me = self.remote.node();
        let node = self.node;
        let service = self.name;
        let endpoint = match self.endpoint.take() {
            Some(endpoint) => endpoint,
            None => match self.remote.lookup::<Endpoint>(node.addr, service).await {
                Ok(endpoint) => endpoint,
                Err(LookupError::NoSuchActor { .. }) => return Err(LinkError::Absent),
                Err(error) => {
                    tracing::debug!(service, %node, %error, "service lookup failed");
                    return Err(LinkError::Failed);
                }
            },
        };
        match endpoint
            .exchange(me.addr, me.incarnation, node.incarnation, request)
            .await
        {
            Ok(reply) => {
                self.endpoint = Some(endpoint);
                return reply.ok_or(LinkError::Failed);
            }
            Err(error @ AskError::NotSent(SendFault::TooLarge { .. })) => {
                tracing::warn!(service, %node, %error, "service request failed");
            }
            Err(error) => tracing::debug!(service, %node, %error, "service request failed"),
        }
        Err(LinkError::Failed)
    }
}
