//! Takes a query to a host that maintains the index. Other members and clients need no store.

use std::net::SocketAddr;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_util::future::BoxFuture;

use super::proto::{IndexRequest, Operation, PAGE_ENTRIES, Reply, Row, Selection, marker};
use super::{HostedIndex, IndexError, IndexStatus};
use crate::actor::call::origin::Origin;
use crate::actor::{AskFault, Caller, SendFault};
use crate::base::backoff::Backoff;
use crate::base::time;
use crate::grain::client::{Gateway, verify};
use crate::grain::routing::route::no_service;
use crate::grain::service::Service;
use crate::persistence::data::Page;
use crate::persistence::index::IndexSpec;
use crate::remote::{Remote, decode_fault, encode_fault};
use crate::system::ActorSystem;
use crate::wire::KindId;

/// How many hosts are asked before a query fails.
const ATTEMPTS: usize = 3;

const READY_POLL: Backoff = Backoff::exponential(Duration::from_millis(20), Duration::from_secs(1));

/// An index without its types. The futures are boxed, so that users' crates do not compile them.
#[derive(Debug, Clone)]
pub(crate) struct Target {
    system: ActorSystem,
    kind: &'static str,
    name: &'static str,
    marker: KindId,
}

impl Target {
    pub(crate) fn new(system: &ActorSystem, kind: &'static str, spec: &IndexSpec) -> Self {
        Self {
            system: system.clone(),
            kind,
            name: spec.name,
            marker: marker(kind, &spec.stored_name()),
        }
    }

    #[inline(never)]
    pub(super) fn page(
        &self,
        selection: Selection,
        limit: usize,
    ) -> BoxFuture<'_, Result<Page<Row, Row>, IndexError>> {
        let limit = limit.clamp(1, PAGE_ENTRIES);
        let scan = Operation::Scan {
            selection: Box::new(selection),
            // One more row shows whether there is another page.
            limit: limit + 1,
        };
        Box::pin(async move {
            let mut items = match self.send(scan).await.map_err(IndexError::from_fault)? {
                Reply::Rows(rows) => rows,
                reply => return Err(self.error(&reply)),
            };
            let has_more = items.len() > limit;
            items.truncate(limit);
            let next = items.last().filter(|_| has_more).cloned();
            Ok(Page { items, next })
        })
    }

    /// Returns a page of the keys that have `value`, in the order and with the cursors of
    /// [`StoredKind::list`](crate::persistence::data::StoredKind::list).
    #[cfg(feature = "saga")]
    pub(crate) async fn keys(
        &self,
        value: bytes::Bytes,
        from: bytes::Bytes,
    ) -> Result<Page<bytes::Bytes, bytes::Bytes>, IndexError> {
        let selection = Selection {
            values: super::proto::Values::Equal(value.clone()),
            // A cursor is no key, because no key is a prefix of another.
            after: (!from.is_empty()).then_some(Row { value, key: from }),
            is_reverse: false,
        };
        let page = self
            .page(selection, crate::base::limits::STORE_PAGE)
            .await?;
        Ok(Page {
            items: page.items.into_iter().map(|row| row.key).collect(),
            next: page.next.map(|last| [&*last.key, &[0]].concat().into()),
        })
    }

    #[inline(never)]
    pub(super) fn status(&self) -> BoxFuture<'_, Result<IndexStatus, IndexError>> {
        Box::pin(async move {
            let reply = self.send(Operation::Status).await;
            match reply.map_err(IndexError::from_fault)? {
                Reply::Status(status) => Ok(status),
                reply => Err(self.error(&reply)),
            }
        })
    }

    #[inline(never)]
    pub(super) fn ready(&self) -> BoxFuture<'_, Result<(), IndexError>> {
        Box::pin(async move {
            let mut delays = READY_POLL.delays();
            loop {
                match self.status().await {
                    Ok(IndexStatus::Ready) => return Ok(()),
                    Ok(IndexStatus::Blocked(mut problems)) if !problems.is_empty() => {
                        return Err(IndexError::Blocked(problems.swap_remove(0)));
                    }
                    Err(error) if !error.is_transient() => return Err(error),
                    _ => time::sleep(delays.advance()).await,
                }
            }
        })
    }

    fn error(&self, reply: &Reply) -> IndexError {
        let kind = self.kind;
        let index = self.name;
        match reply {
            Reply::Incomplete => IndexError::Incomplete { kind, index },
            Reply::NotHosted => IndexError::NotHosted { kind, index },
            Reply::Rows(_) | Reply::Status(_) => {
                IndexError::Ask(AskFault::Decode("the reply is for another request".into()))
            }
        }
    }

    async fn send(&self, operation: Operation) -> Result<Reply, AskFault> {
        let mut request = IndexRequest {
            kind: KindId::of(self.kind).0,
            marker: self.marker.0,
            operation,
            origin: None,
            is_forwarded: false,
        };
        if let Some(service) = Service::of(&self.system) {
            return run_or_forward(&service, request).await;
        }
        let gateway = self.system.extension::<Gateway>();
        let Some(members) = gateway.and_then(|gateway| gateway.0.upgrade()) else {
            return Err(no_service(&self.system).into());
        };
        request.origin = Origin::current().credentials().cloned();
        // A marker is placed like a kind, so a random key selects a random host.
        let first = members.route(self.marker, &self.system.random().to_le_bytes());
        let mut nodes = members.usable().unwrap_or_default();
        nodes.retain(|node| Some(*node) != first);
        let nodes = first.into_iter().chain(nodes).collect();
        ask(&members.remote, nodes, &request).await
    }
}

/// Asks the nodes in turn. A query has no effect, so it can be repeated.
async fn ask(
    remote: &Remote,
    nodes: Vec<SocketAddr>,
    request: &IndexRequest,
) -> Result<Reply, AskFault> {
    let mut result = Ok(Reply::NotHosted);
    for node in nodes.into_iter().take(ATTEMPTS) {
        let response = remote.request(node, request).await;
        match response.and_then(|reply| reply.map_err(decode_fault)) {
            // The second is the reply of a member that is starting, or lacks the feature `persistence`.
            Ok(Reply::NotHosted) | Err(AskFault::NotSent(SendFault::NoSuchActor)) => {}
            Err(fault) if fault.is_transient() => result = Err(fault),
            last => return last,
        }
    }
    result
}

fn hosted<'a>(service: &'a Service, request: &IndexRequest) -> Option<&'a Arc<HostedIndex>> {
    service
        .indexes
        .iter()
        .find(|index| index.marker.0 == request.marker)
}

/// Returns the hosts that maintain the index and can reach the store, starting at a random one.
fn hosts(service: &Service, request: &IndexRequest) -> Vec<SocketAddr> {
    let coordinator = service.coordinator();
    let view = coordinator.view();
    let serving: Vec<_> = view.layout.hosts_of(KindId(request.kind)).collect();
    let marked = view.layout.hosts_of(KindId(request.marker));
    let usable = marked.filter(|node| *node != coordinator.me && serving.contains(node));
    let mut hosts: Vec<_> = usable.map(|node| node.addr).collect();
    let random = usize::try_from(coordinator.cluster.system().random() >> 32).unwrap_or(0);
    let first = random.checked_rem(hosts.len()).unwrap_or(0);
    hosts.rotate_left(first);
    hosts
}

async fn run_or_forward(service: &Service, mut request: IndexRequest) -> Result<Reply, AskFault> {
    let coordinator = service.coordinator();
    let remote = coordinator.cluster.remote();
    let Some(index) = hosted(service, &request) else {
        // Members whose views differ must not pass a request back and forth.
        let Some(remote) = remote.filter(|_| !request.is_forwarded) else {
            return Ok(Reply::NotHosted);
        };
        request.is_forwarded = true;
        return ask(remote, hosts(service, &request), &request).await;
    };
    if let Some(origin) = request.origin
        && !remote.is_some_and(|remote| index.permits(remote, Caller::from_credentials(origin)))
    {
        return Err(SendFault::Unauthorized.into());
    }
    let reply = match request.operation {
        Operation::Scan { selection, limit } => index.scan(coordinator, *selection, limit).await,
        Operation::Status => Box::pin(index.status(coordinator)).await.map(Reply::Status),
    };
    reply.map_err(|error| AskFault::Store(error.unwritten()))
}

pub(super) fn serve(remote: &Remote, service: Weak<Service>) {
    remote.handle_identified(move |peer, permissions, mut request: IndexRequest| {
        let is_verified = verify(&peer, permissions, &mut request.origin);
        let service = service.upgrade();
        async move {
            if !is_verified {
                return Err(encode_fault(&SendFault::Unauthorized.into()));
            }
            let Some(service) = service else {
                return Ok(Reply::NotHosted);
            };
            let reply = Box::pin(run_or_forward(&service, request)).await;
            reply.map_err(|fault| encode_fault(&fault))
        }
    });
}
