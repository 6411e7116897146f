//! Actors with cluster-wide names.
//!
//! The control log records each name's spawn arguments and host. Calls are addressed like those of
//! a grain of the reserved kind `NAMED`, and each node caches where to send them.

mod host;
mod relocation;
mod routing;
mod spawn;
mod target;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use dashmap::DashMap;
use parking_lot::Mutex;
use tokio::sync::watch;

use self::host::Hosted;
use self::routing::Route;
use crate::actor::AnyRef;
use crate::base::{limits, time};
use crate::grain::handoff::Coordinator;
use crate::grain::routing::router::Router;
use crate::remote::{NAMED, NodeId, hash_of};
use crate::system::Phase;
use crate::wire::KindId;

pub(super) use self::host::ActorKinds;
pub use self::relocation::RelocationEvent;
pub(super) use self::relocation::relocate;
pub use self::spawn::ClusterSpawn;
#[cfg(feature = "datacenter")]
pub(crate) use self::spawn::Order;
pub(crate) use self::target::check;
pub(super) use self::target::{RawReply, raw_ask};
pub use crate::cluster::control::state::Placement;

/// Returns the kind that a node announces if it can spawn actors with this wire name.
pub(super) fn actor_kind(name: &str) -> KindId {
    KindId(hash_of(NAMED, name.as_bytes()))
}

/// The named actors of this node, and its routes to the others.
pub(super) struct Directory {
    router: Router,
    kinds: ActorKinds,
    /// A sender holds a clone while it delivers.
    hosted: DashMap<String, Arc<Hosted>>,
    routes: DashMap<String, Route>,
    /// Set when the node leaves. Each hosted actor has a receiver until it has given up its name.
    leaving: watch::Sender<bool>,
    turn: AtomicUsize,
    /// Each start that this node is waiting for holds a clone.
    starting: Mutex<BTreeMap<NodeId, Arc<()>>>,
}

impl Directory {
    pub(super) fn new(router: Router, kinds: ActorKinds) -> Arc<Self> {
        let directory = Arc::new(Self {
            router,
            kinds,
            hosted: DashMap::new(),
            routes: DashMap::new(),
            leaving: watch::Sender::new(false),
            turn: AtomicUsize::new(0),
            starting: Mutex::default(),
        });
        let weak = Arc::downgrade(&directory);
        if let Some(remote) = directory.router.remote() {
            relocation::serve_events(remote);
            spawn::serve_clients(remote, weak.clone());
        }
        match directory.router.remote() {
            _ if directory.kinds.is_empty() => {}
            Some(remote) => remote.handle(move |_, request| host::serve(weak.upgrade(), request)),
            None => drop(directory.router.system().on_shutdown_of_part(
                Phase::LEAVE,
                "named actors",
                || async move {
                    if let Some(directory) = weak.upgrade() {
                        directory.leave().await;
                    }
                },
            )),
        }
        directory
    }

    fn coordinator(&self) -> &Coordinator {
        &self.router.coordinator
    }

    /// Returns the actor at `path` if it or its top-level ancestor is hosted here.
    pub(super) fn local(&self, path: &str) -> Option<AnyRef> {
        self.hosted
            .get(root(path))?
            .find(self.router.system(), path)
    }

    /// Gives each actor a turn, in which it terminates if its lease has expired.
    pub(super) fn check_leases(&self) {
        let hosted = self.hosted.iter();
        let mut actors: Vec<_> = hosted
            .map(|hosted| (hosted.grant.scope, hosted.actor.clone()))
            .collect();
        // A simulation needs a repeatable order.
        actors.sort_by_key(|(scope, _)| *scope);
        actors.iter().for_each(|(_, actor)| actor.wake());
    }

    /// Drains the hosted actors, gives up their names, and forwards the calls held for them.
    pub(super) async fn leave(&self) {
        if self.leaving.send_replace(true) {
            return;
        }
        self.leaving.closed().await;
        let forwarded = time::poll_until(|| {
            let mut routes = self.routes.iter();
            !routes.any(|route| matches!(*route, Route::Resolving(_)))
        });
        time::within(limits::GRAIN_DRAIN, forwarded).await;
    }

    /// Runs `work` so that the references it serializes or deserializes belong to this node.
    pub(super) fn within<R>(&self, work: impl FnOnce() -> R) -> R {
        match self.router.remote() {
            Some(remote) => remote.within(work),
            None => self.router.system().enter(work),
        }
    }
}

/// Returns the cluster-wide name at the start of a path.
fn root(path: &str) -> &str {
    path.split_once('/').map_or(path, |(root, _)| root)
}
