//! Lists the actors or active grains of all members, in pages.
//!
//! Each member returns its first keys after the cursor, and the asking member merges them. No member
//! keeps state between pages, so each page costs a pass over all entries. A client asks a member.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Weak;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use serde::{Deserialize, Serialize};
use tokio::task::consume_budget;

use crate::actor::call::caller::Credentials;
use crate::actor::call::origin::Origin;
use crate::actor::{AskFault, CallInfo, Caller, SendFault};
use crate::base::join::try_join_all;
use crate::base::limits;
use crate::grain::client::{Gateway, Relayed, verify};
use crate::grain::routing::route::no_service;
use crate::grain::service::Service;
use crate::grain::spec::{Grain, kind_of};
use crate::grain::status::activity::other_hosts;
use crate::remote::{NodeId, OperationError, Permissions, Remote, Request};
use crate::system::ActorSystem;
use crate::wire::{KeyBytes, KindId};

/// The method that `authorize_call` sees. No handler can have this name.
const METHOD: &str = "akt/list";

/// A page from [`Node::list_actors`](crate::Node::list_actors) or
/// [`Node::list_active`](crate::Node::list_active).
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ListPage<K> {
    /// One entry for each key and node. The entries of one key are on the same page.
    pub entries: Vec<ListEntry<K>>,
    /// The `after` argument for the next page, or `None` if this is the last.
    pub next: Option<K>,
}

/// A running actor or an active grain.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ListEntry<K> {
    /// The actor's path, or the grain's key.
    pub key: K,
    /// The declared name of its type.
    pub kind: String,
    /// The node that runs it.
    pub node: NodeId,
}

/// By key, the nodes that have it and its kind on each.
type Rows = BTreeMap<Bytes, BTreeMap<NodeId, String>>;

#[derive(Serialize, Deserialize)]
struct List {
    /// `None` lists actors.
    kind: Option<KindId>,
    after: Option<Bytes>,
    limit: usize,
    /// A client names its user here, and a member the client whose request it forwards.
    origin: Option<Credentials>,
    /// A member asks all others, so the receiver replies only for itself.
    is_forwarded: bool,
}

impl Request for List {
    const NAME: &'static str = "akt.cluster.list";
    const REQUIRES: Permissions = Permissions::MANAGE;
    type Response = Relayed<Rows>;

    /// Keeps pages off the control lane.
    fn key(&self) -> u64 {
        1
    }
}

impl List {
    /// Keeps one key more than the page holds, which shows that there is a next page.
    fn offer(&self, rows: &mut Rows, key: &[u8], node: NodeId, kind: &str) {
        let capacity = self.limit.min(limits::LIST_PAGE) + 1;
        let last = rows.last_key_value().filter(|_| rows.len() == capacity);
        if self.after.as_deref() < Some(key) && last.is_none_or(|(last, _)| key <= last.as_ref()) {
            let nodes = rows.entry(Bytes::copy_from_slice(key)).or_default();
            nodes.insert(node, kind.to_owned());
            if rows.len() > capacity {
                rows.pop_last();
            }
        }
        debug_assert!(
            rows.len() <= capacity,
            "a member keeps only the first keys of a page"
        );
    }

    async fn read_here(&self, service: &Service) -> Result<Rows, OperationError> {
        let coordinator = service.coordinator();
        let host = self.kind.and_then(|kind| service.hosts.get(&kind));
        let mut rows = Rows::new();
        if self.kind.is_some() && host.is_none() {
            return Ok(rows);
        }
        if let (Some(origin), Some(remote)) = (&self.origin, coordinator.cluster.remote()) {
            let caller = Caller::from_credentials(origin.clone());
            let call = CallInfo::new(caller, host.map_or("", |host| host.name()), "", METHOD);
            // A listing bypasses a kind's `#[on(call)]` hook, so only a policy can allow it then.
            if !remote.permits_request(&call, host.is_none_or(|host| !host.vtable.has_call_hook)) {
                return Err(OperationError::Unauthorized);
            }
        }
        if let Some(host) = host {
            for entry in host.entries() {
                consume_budget().await;
                if entry.activation().is_some() {
                    self.offer(
                        &mut rows,
                        entry.bytes().as_slice(),
                        coordinator.me,
                        host.name(),
                    );
                }
            }
            return Ok(rows);
        }
        let mut actors = coordinator.cluster.system().root_actors();
        while let Some(actor) = actors.pop() {
            consume_budget().await;
            if actor.base().owner().is_some() || actor.is_stopped() {
                continue;
            }
            let path = actor.path();
            if !path.as_str().starts_with("/user/akt-") {
                self.offer(
                    &mut rows,
                    path.as_str().as_bytes(),
                    coordinator.me,
                    actor.type_name(),
                );
                actors.extend(actor.children());
            }
        }
        Ok(rows)
    }

    async fn read(mut self, service: &Service) -> Result<Rows, OperationError> {
        let coordinator = service.coordinator();
        let mut rows = self.read_here(service).await?;
        let Some(remote) = coordinator.cluster.remote().filter(|_| !self.is_forwarded) else {
            return Ok(rows);
        };
        let mut others: BTreeSet<_> = match self.kind {
            Some(kind) => other_hosts(coordinator, kind).await.map_err(not_sent)?,
            None => coordinator
                .cluster
                .members()
                .iter()
                .map(|member| member.node)
                .collect(),
        };
        others.remove(&coordinator.me);
        self.is_forwarded = true;
        let requests: Vec<_> = others
            .iter()
            .map(|node| remote.request(node.addr, &self))
            .collect();
        for response in try_join_all(requests).await? {
            for (key, nodes) in response.into_result()? {
                for (node, kind) in nodes {
                    self.offer(&mut rows, &key, node, &kind);
                }
            }
        }
        Ok(rows)
    }
}

fn not_sent(fault: impl Into<SendFault>) -> OperationError {
    OperationError::Failed(AskFault::from(fault.into()))
}

pub(in crate::grain) fn serve(remote: &Remote, service: Weak<Service>) {
    remote.handle_identified(move |peer, permissions, mut request: List| {
        let is_verified = verify(&peer, permissions, &mut request.origin);
        let service = service.upgrade();
        async move {
            Relayed::new(match service {
                _ if !is_verified => Err(OperationError::Unauthorized),
                Some(service) => request.read(&service).await,
                None => Err(not_sent(SendFault::Stopped)),
            })
        }
    });
}

/// Reads a page from the system of a node or a client.
// An `async fn` would be compiled again in every crate that awaits it.
#[inline(never)]
fn query(
    system: &ActorSystem,
    kind: Option<KindId>,
    after: Option<Bytes>,
    limit: usize,
) -> BoxFuture<'_, Result<ListPage<Bytes>, OperationError>> {
    Box::pin(async move {
        let limit = limit.clamp(1, limits::LIST_PAGE);
        let mut request = List {
            kind,
            after,
            limit,
            origin: None,
            is_forwarded: false,
        };
        let mut rows = if let Some(service) = Service::of(system) {
            request.read(&service).await?
        } else {
            let members = system.extension::<Gateway>().and_then(|it| it.0.upgrade());
            let members = members.ok_or_else(|| not_sent(no_service(system)))?;
            request.origin = Origin::current().credentials().cloned();
            members.request_any(&request).await?
        };
        let mut next = None;
        if rows.len() > limit {
            rows.pop_last();
            next = rows.keys().next_back().cloned();
        }
        let mut entries = Vec::new();
        for (key, nodes) in rows {
            for (node, kind) in nodes {
                let key = key.clone();
                entries.push(ListEntry { key, kind, node });
            }
        }
        Ok(ListPage { entries, next })
    })
}

impl ListPage<Bytes> {
    fn decode<K, E>(self, decode: fn(&[u8]) -> Result<K, E>) -> Result<ListPage<K>, E> {
        let next = self.next.as_deref().map(decode).transpose()?;
        let mut entries = Vec::new();
        for ListEntry { key, kind, node } in self.entries {
            let key = decode(&key)?;
            entries.push(ListEntry { key, kind, node });
        }
        Ok(ListPage { entries, next })
    }
}

pub(crate) async fn actors(
    system: &ActorSystem,
    after: Option<String>,
    limit: usize,
) -> Result<ListPage<String>, OperationError> {
    let page = query(system, None, after.map(Bytes::from), limit).await?;
    page.decode(|path| Ok(String::from_utf8_lossy(path).into_owned()))
}

pub(crate) async fn active<G: Grain>(
    system: &ActorSystem,
    after: Option<G::Key>,
    limit: usize,
) -> Result<ListPage<G::Key>, OperationError> {
    let after = after.as_ref().map(KeyBytes::of).transpose();
    let after = after.map_err(not_sent)?.map(Bytes::from_owner);
    let page = query(system, Some(kind_of::<G>().kind_id()), after, limit).await?;
    page.decode(KeyBytes::decode).map_err(not_sent)
}
