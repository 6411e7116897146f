//! Finds new hosts for relocatable actors. Runs on the control log's leader.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::sync::Semaphore;

use super::host::HostActor;
use super::{Directory, Placement};
use crate::actor::meter::Measure;
use crate::base::backoff::Backoff;
use crate::base::text::Sanitized;
use crate::base::time;
use crate::cluster::MemberStatus;
use crate::dispatch::task;
use crate::dispatch::task::TaskHandle;
use crate::remote::{NAMED, NodeId, OperationError, Remote, Request};

/// The number of actors that are started at a time.
const CONCURRENCY: usize = 64;
const FIRST_DELAY: Duration = Duration::from_millis(100);
const BACKOFF: Backoff = Backoff::exponential(FIRST_DELAY, Duration::from_secs(10));

/// The progress of a [relocatable](super::ClusterSpawn::relocatable) actor's move, on each member's
/// [event stream](crate::system::ActorSystem::events).
///
/// A member that is unreachable misses the event. A new leader of the control log repeats `Started`
/// and `Failed` for the actors that still have no node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum RelocationEvent {
    /// The actor has lost its node.
    #[non_exhaustive]
    Started {
        /// The actor's cluster-wide name.
        name: String,
    },
    /// The actor has started on its new node.
    #[non_exhaustive]
    Completed {
        /// The actor's cluster-wide name.
        name: String,
        /// The new node.
        node: NodeId,
    },
    /// An attempt failed, and will be retried. Retries that fail in the same way are not reported.
    #[non_exhaustive]
    Failed {
        /// The actor's cluster-wide name.
        name: String,
        /// The error's message.
        reason: String,
    },
}

impl Request for RelocationEvent {
    const NAME: &'static str = "akt.name.relocation";
    type Response = ();

    fn key(&self) -> u64 {
        NAMED.0
    }
}

pub(super) fn serve_events(remote: &Remote) {
    let system = remote.system().clone();
    remote.handle(move |_, event: RelocationEvent| {
        system.events().publish(event);
        std::future::ready(())
    });
}

impl Directory {
    /// Publishes `event` on all members, without waiting for them.
    pub(super) fn announce(&self, event: RelocationEvent) {
        if let Some(remote) = self.router.remote() {
            let members = self.coordinator().cluster.members();
            for member in members.iter().filter(|member| member.node != remote.node()) {
                drop(remote.request(member.node.addr, &event));
            }
        }
        self.router.system().events().publish(event);
    }

    /// Like [`rank`](Self::rank), but a particular node is only preferred, as it may be gone for good.
    async fn rank_again(&self, request: &HostActor, placement: Placement) -> Vec<NodeId> {
        let HostActor { name, spec, .. } = request;
        let Placement::Node(preferred) = placement else {
            return self.rank(spec, name, placement).await;
        };
        let mut nodes = self.rank(spec, name, Placement::RoundRobin).await;
        let members = self.coordinator().cluster.members();
        let member = members.iter().find(|member| {
            member.node.addr == preferred.addr && member.status != MemberStatus::Suspected
        });
        nodes.sort_by_key(|node| member.is_none_or(|member| member.node != *node));
        nodes
    }
}

pub(in crate::grain) async fn relocate(directory: Arc<Directory>) {
    let directory = &directory;
    let slots = &Arc::new(Semaphore::new(CONCURRENCY));
    directory
        .coordinator()
        .cluster
        .control()
        .while_leading(|mut applied| async move {
            // Each name has its own task, so one that keeps failing does not delay the others.
            let mut tasks = BTreeMap::<String, TaskHandle>::new();
            loop {
                tasks.retain(|_, task| !task.is_over());
                let watcher = applied.clone();
                {
                    let state = &applied.borrow_and_update().state;
                    for name in state
                        .catalog
                        .names
                        .keys()
                        .filter(|name| state.host(name).is_none())
                    {
                        tasks.entry(name.clone()).or_insert_with(|| {
                            let watcher = watcher.clone();
                            let name = name.clone();
                            let orphan = move || {
                                let state = &watcher.borrow().state;
                                let spec = state
                                    .catalog
                                    .names
                                    .get(&name)
                                    .filter(|_| state.host(&name).is_none())?;
                                Some(HostActor {
                                    name: name.clone(),
                                    spec: spec.clone(),
                                    is_relocation: true,
                                })
                            };
                            TaskHandle::new(&task::spawn(find_host(
                                Arc::clone(directory),
                                Arc::clone(slots),
                                orphan,
                            )))
                        });
                    }
                }
                time::sleep(FIRST_DELAY / 10).await;
                if time::within(FIRST_DELAY * 10, applied.changed())
                    .await
                    .is_some_and(|changed| changed.is_err())
                {
                    return;
                }
            }
        })
        .await;
}

async fn find_host(
    directory: Arc<Directory>,
    slots: Arc<Semaphore>,
    orphan: impl Fn() -> Option<HostActor>,
) {
    let mut delays = BACKOFF.delays();
    let mut last_error = None;
    while let Ok(slot) = slots.acquire().await
        && let Some(request) = orphan()
    {
        let name = request.name.clone();
        let epoch = directory.coordinator().view().epoch;
        if last_error.is_none() {
            directory.announce(RelocationEvent::Started { name: name.clone() });
        }
        let placement = match last_error {
            None | Some(OperationError::NoNode | OperationError::NoQuorum) => {
                request.spec.placement
            }
            // The strategy could keep selecting the node on which the actor cannot start.
            Some(_) => Placement::RoundRobin,
        };
        let nodes = directory.rank_again(&request, placement).await;
        let placed = directory.place(nodes, request).await;
        let outcome = if placed.is_ok() { "ok" } else { "failed" };
        let system = directory.coordinator().cluster.system();
        system.count(Measure::RELOCATION, outcome, 1);
        let Err(error) = placed else {
            return;
        };
        drop(slot);
        if delays.attempts() > 0 {
            tracing::warn!(name, error = %Sanitized(&error), "failed to relocate an actor; retrying");
        }
        // The name may have been adopted or removed meanwhile.
        if last_error.as_ref() != Some(&error) && orphan().is_some() {
            let reason = error.to_string();
            directory.announce(RelocationEvent::Failed { name, reason });
        }
        last_error = Some(error);
        time::within(delays.advance(), directory.coordinator().changed(epoch)).await;
    }
}
