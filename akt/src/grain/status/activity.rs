//! Finds out whether a grain is active on any node, without activating it.
//!
//! The owner alone cannot tell: a grain stays on its former owner until it is handed off, and a
//! stateless worker runs on any host. So a member asks every host of the kind, and a client asks a member.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Weak;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use serde::{Deserialize, Serialize};

use crate::actor::call::caller::Credentials;
use crate::actor::call::origin::Origin;
use crate::actor::{AskFault, CallInfo, Caller, SendFault};
use crate::base::{limits, time};
use crate::grain::Grains;
use crate::grain::client::{Gateway, Members, verify};
use crate::grain::directory::host::Host;
use crate::grain::handoff::Coordinator;
use crate::grain::routing::route::no_service;
use crate::grain::service::Service;
use crate::grain::spec::{Grain, kind_of};
use crate::remote::{NodeId, Permissions, Remote, Request, decode_fault, encode_fault};
use crate::system::ActorSystem;
use crate::wire::{KeyBytes, KeyError, KindId};

/// The method that `authorize_call` sees. No handler can have this name.
const METHOD: &str = "akt/is_active";

/// How many members a client asks before it gives up.
const ATTEMPTS: usize = 3;

/// An error from [`Grains::is_active`]. The grain may or may not be active.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum IsActiveError {
    /// A node does not serve the request, because it is starting or restarting.
    #[error("the node at {node} does not serve `is_active` yet; retry once it has started")]
    Unsupported {
        /// The node's address.
        node: SocketAddr,
    },
    /// The request failed as a call would, for example because a host is unreachable.
    #[error(transparent)]
    Ask(AskFault),
}

impl IsActiveError {
    /// Returns `true` if a retry may succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Unsupported { .. } => true,
            Self::Ask(fault) => fault.is_transient(),
        }
    }
}

type Outcome = Result<bool, IsActiveError>;

fn not_sent(fault: SendFault) -> IsActiveError {
    IsActiveError::Ask(fault.into())
}

#[derive(Serialize, Deserialize)]
struct IsActive {
    /// The kind's ID.
    kind: u64,
    key: Bytes,
    /// A client names its user here, and a member the client whose request it forwards.
    origin: Option<Credentials>,
    /// A member asks every host, so the receiver replies only for itself.
    is_forwarded: bool,
}

impl Request for IsActive {
    const NAME: &'static str = "akt.grain.is_active";
    const REQUIRES: Permissions = Permissions::CALL;
    type Response = Reply;

    /// Keeps the application's requests off the control lane.
    fn key(&self) -> u64 {
        self.kind | 1
    }
}

/// The wire form of an [`Outcome`].
#[derive(Serialize, Deserialize)]
enum Reply {
    Known(bool),
    Unsupported(SocketAddr),
    Fault(Bytes),
}

impl Grains {
    /// Returns `true` if any node of the cluster has an activation of the grain.
    ///
    /// This neither activates the grain nor delays its passivation. It sends a request to each host
    /// of the kind, and the result can be out of date when it arrives.
    ///
    /// The result is `false` during a handoff. The call fails if the grain's home is another datacenter.
    ///
    /// # Errors
    /// Fails if no host reports an activation and one could not be asked, if no member hosts the
    /// kind, or if the key is invalid.
    pub async fn is_active<G: Grain>(&self, key: &G::Key) -> Result<bool, IsActiveError> {
        is_active::<G>(self.cluster().system(), key).await
    }
}

/// Asks from the system of a node or a client.
pub(crate) fn is_active<'a, G: Grain>(
    system: &'a ActorSystem,
    key: &G::Key,
) -> BoxFuture<'a, Result<bool, IsActiveError>> {
    query(system, kind_of::<G>().kind_id(), KeyBytes::of(key))
}

/// Boxed, because an `async fn` would be compiled in the crate that awaits it.
#[inline(never)]
fn query(
    system: &ActorSystem,
    kind: KindId,
    key: Result<KeyBytes, KeyError>,
) -> BoxFuture<'_, Outcome> {
    Box::pin(async move {
        let key = key.map_err(|error| not_sent(SendFault::GrainKey(error)))?;
        let request = IsActive {
            kind: kind.0,
            key: Bytes::copy_from_slice(key.as_slice()),
            origin: None,
            is_forwarded: false,
        };
        if let Some(service) = Service::of(system) {
            return ask_hosts(&service, request).await;
        }
        let gateway = system.extension::<Gateway>();
        match gateway.and_then(|gateway| gateway.0.upgrade()) {
            Some(members) => ask_member(&members, request).await,
            None => Err(not_sent(no_service(system))),
        }
    })
}

/// Starts with the grain's owner, which needs no further request if the grain is active there.
async fn ask_member(members: &Members, mut request: IsActive) -> Outcome {
    request.origin = Origin::current().credentials().cloned();
    let owner = members.route(KindId(request.kind), &request.key);
    let mut nodes = members.usable().unwrap_or_default();
    nodes.retain(|node| Some(*node) != owner);
    let mut outcome = Err(not_sent(SendFault::Unreachable(
        "no member is reachable".into(),
    )));
    for node in owner.into_iter().chain(nodes).take(ATTEMPTS) {
        outcome = ask(&members.remote, node, &request).await;
        if !outcome.as_ref().is_err_and(IsActiveError::is_transient) {
            break;
        }
    }
    outcome
}

#[cfg(feature = "persistence")]
pub(in crate::grain) async fn is_active_anywhere(
    service: &Service,
    kind: KindId,
    key: Bytes,
) -> Outcome {
    let request = IsActive {
        kind: kind.0,
        key,
        origin: None,
        is_forwarded: false,
    };
    ask_hosts(service, request).await
}

async fn ask_hosts(service: &Service, mut request: IsActive) -> Outcome {
    let kind = KindId(request.kind);
    let here = service.hosts.get(&kind);
    let is_here = here.map_or(Ok(false), |host| is_active_on(host, &request))?;
    if is_here || request.is_forwarded {
        return Ok(is_here);
    }
    let coordinator = service.coordinator();
    let others = other_hosts(coordinator, kind).await.map_err(not_sent)?;
    if here.is_none() && others.is_empty() {
        return Err(not_sent(coordinator.no_host(kind)));
    }
    request.is_forwarded = true;
    let mut replies = FuturesUnordered::new();
    if let Some(remote) = coordinator.cluster.remote() {
        for node in others {
            replies.push(ask(remote, node.addr, &request));
        }
    }
    // One activation decides the result, but `false` needs a reply from every host.
    let mut outcome = Ok(false);
    while let Some(reply) = replies.next().await {
        match reply {
            Ok(true) => return Ok(true),
            Ok(false) => {}
            Err(error) => outcome = Err(error),
        }
    }
    outcome
}

/// Waits until the hosts of a kind are known, and returns them, including those that are draining.
pub(in crate::grain) async fn other_hosts(
    coordinator: &Coordinator,
    kind: KindId,
) -> Result<BTreeSet<NodeId>, SendFault> {
    if coordinator.cluster.remote().is_none() {
        return Ok(BTreeSet::new());
    }
    let known = time::poll_until(|| {
        coordinator.sync();
        let view = coordinator.view();
        view.is_joined && !view.is_provisional
    });
    let known = time::within(limits::GRAIN_HANDOFF_TIMEOUT, known).await;
    known.ok_or(SendFault::GrainMoving)?;
    let mut hosts = BTreeSet::from_iter(coordinator.announcers(kind));
    hosts.remove(&coordinator.me);
    Ok(hosts)
}

async fn ask(remote: &Remote, node: SocketAddr, request: &IsActive) -> Outcome {
    outcome_of(node, remote.request(node, request).await)
}

fn outcome_of(node: SocketAddr, response: Result<Reply, AskFault>) -> Outcome {
    match response {
        Ok(Reply::Known(is_active)) => Ok(is_active),
        Ok(Reply::Unsupported(node)) => Err(IsActiveError::Unsupported { node }),
        Ok(Reply::Fault(fault)) => Err(IsActiveError::Ask(decode_fault(fault))),
        Err(AskFault::NotSent(SendFault::NoSuchActor)) => Err(IsActiveError::Unsupported { node }),
        Err(fault) => Err(IsActiveError::Ask(fault)),
    }
}

fn is_active_on(host: &Host, request: &IsActive) -> Outcome {
    if !is_permitted(host, &request.key, request.origin.as_ref()) {
        return Err(not_sent(SendFault::Unauthorized));
    }
    let key = (host.vtable.decode_key)(&request.key).and_then(|key| key.encode());
    let key = key.map_err(|error| not_sent(SendFault::GrainKey(error)))?;
    if let Some(home) = host.router.foreign_home(host.kind_id(), &key) {
        return Err(not_sent(SendFault::WrongDatacenter(home.into())));
    }
    let directories = std::iter::once(host).chain(host.workers.iter().map(|host| &**host));
    let mut entries = directories.filter_map(|host| host.find(&key));
    Ok(entries.any(|entry| entry.activation().is_some()))
}

/// The request bypasses the kind's `#[on(call)]` hook, so only a policy can allow it on such a kind.
pub(in crate::grain) fn is_permitted(
    host: &Host,
    key: &[u8],
    origin: Option<&Credentials>,
) -> bool {
    let (Some(origin), Some(remote)) = (origin, host.router.remote()) else {
        return true;
    };
    let without_policy = !host.vtable.has_call_hook;
    let Some(key) = host.policy_key(key) else {
        return without_policy && !remote.checks_calls();
    };
    let caller = Caller::from_credentials(origin.clone());
    let call = CallInfo::new(caller, host.name(), key, METHOD);
    remote.permits_request(&call, without_policy)
}

pub(in crate::grain) fn serve(remote: &Remote, service: Weak<Service>) {
    remote.handle_identified(move |peer, permissions, mut request: IsActive| {
        let is_verified = verify(&peer, permissions, &mut request.origin);
        let service = service.upgrade();
        async move {
            let outcome = match service {
                _ if !is_verified => Err(not_sent(SendFault::Unauthorized)),
                Some(service) => ask_hosts(&service, request).await,
                None => Err(not_sent(SendFault::Stopped)),
            };
            match outcome {
                Ok(is_active) => Reply::Known(is_active),
                Err(IsActiveError::Unsupported { node }) => Reply::Unsupported(node),
                Err(IsActiveError::Ask(fault)) => Reply::Fault(encode_fault(&fault)),
            }
        }
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_names_the_node_that_lacks_the_request() {
        let starting = SocketAddr::from(([127, 0, 0, 1], 1));
        let asked = SocketAddr::from(([127, 0, 0, 1], 2));
        let expected = Err(IsActiveError::Unsupported { node: starting });
        assert_eq!(
            outcome_of(starting, Err(SendFault::NoSuchActor.into())),
            expected
        );
        assert_eq!(
            outcome_of(asked, Ok(Reply::Unsupported(starting))),
            expected
        );
    }
}
