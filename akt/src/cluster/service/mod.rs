//! The transport of services that run on several members, such as pub/sub.
//!
//! A service has one named actor per node, and one task per other member that sends it requests,
//! one at a time. A slow member therefore delays only its own task.

pub(crate) mod bridge;
pub(crate) mod framing;
mod link;

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use parking_lot::Mutex;

use crate::actor::SpawnError;
use crate::cluster::{Cluster, Member, MemberEvent};
use crate::dispatch::task::{self, TaskHandle};
use crate::remote::NodeId;
use crate::system::Phase;

pub(crate) use link::{Link, LinkError};

pub(crate) trait Service: Send + Sync + 'static {
    /// Returns `true` for members that use the service without holding its data. A member is
    /// connected again if this changes.
    fn is_client(&self, _: &Member) -> bool {
        false
    }

    /// Adds a member. The returned future runs until the member is disconnected.
    fn connect(self: Arc<Self>, link: Link, is_client: bool) -> BoxFuture<'static, ()>;

    /// Removes a member that is down or has left.
    fn disconnect(&self, node: NodeId);

    /// Reports that a disconnected member left gracefully.
    fn left(&self, _: NodeId) {}

    /// Handles a request. Returns `None` to refuse it.
    fn receive(&self, from: NodeId, request: &[u8]) -> Option<Vec<u8>>;

    /// Stops the service. Called once, when the system shuts down.
    fn close(&self);
}

/// Runs a [`Service`] until the system shuts down.
pub(crate) struct Host {
    cluster: Cluster,
    name: &'static str,
    service: Arc<dyn Service>,
    /// `None` after shutdown.
    links: Mutex<Option<Links>>,
}

#[derive(Default)]
struct Links {
    /// The membership version that `tasks` reflects.
    version: u64,
    /// Keyed by the member and whether it is a client.
    tasks: BTreeMap<(NodeId, bool), TaskHandle>,
}

impl Host {
    pub(crate) async fn start(
        cluster: &Cluster,
        name: &'static str,
        service: Arc<dyn Service>,
    ) -> Result<Arc<Self>, SpawnError> {
        let system = cluster.system();
        let host = Arc::new(Self {
            cluster: cluster.clone(),
            name,
            service,
            links: Mutex::new(Some(Links::default())),
        });
        system
            .spawn(link::Endpoint(Arc::clone(&host)))
            .name(name)
            .await?;
        let closing = Arc::clone(&host);
        // If the hook is refused or skipped, `follow` closes the service.
        drop(system.on_shutdown_of_part(Phase::CLOSE, name, || async move { closing.close() }));
        task::spawn_on(system.runtime(), Arc::clone(&host).follow());
        host.refresh();
        Ok(host)
    }

    async fn follow(self: Arc<Self>) {
        let mut events = self.cluster.events();
        let mut changes = self.cluster.changes();
        loop {
            tokio::select! {
                biased;
                Some(event) = events.recv() => {
                    self.refresh();
                    if let MemberEvent::Left(member) = event {
                        self.service.left(member.node);
                    }
                }
                Ok(()) = changes.changed() => self.refresh(),
                _ = self.cluster.system().terminated() => return self.close(),
            }
        }
    }

    /// Applies membership changes, so that the service knows every member that the caller has seen.
    pub(crate) fn refresh(&self) {
        let mut links = self.links.lock();
        let (Some(links), Some(remote)) = (&mut *links, self.cluster.remote()) else {
            return;
        };
        let snapshot = self.cluster.snapshot();
        if std::mem::replace(&mut links.version, snapshot.version) == snapshot.version {
            return;
        }
        let peers: Vec<_> = snapshot
            .members
            .iter()
            .filter(|member| member.node.addr != remote.local_addr())
            .map(|member| (member.node, self.service.is_client(member)))
            .collect();
        for ((node, _), _) in links.tasks.extract_if(.., |peer, _| !peers.contains(peer)) {
            self.service.disconnect(node);
        }
        for (node, is_client) in peers {
            links.tasks.entry((node, is_client)).or_insert_with(|| {
                let link = Link::new(remote.clone(), node, self.name);
                let run = Arc::clone(&self.service).connect(link, is_client);
                TaskHandle::new(&task::spawn_on(self.cluster.system().runtime(), run))
            });
        }
    }

    fn close(&self) {
        let links = self.links.lock().take();
        if let Some(links) = links {
            for (node, _) in links.tasks.into_keys() {
                self.service.disconnect(node);
            }
            self.service.close();
        }
    }
}
