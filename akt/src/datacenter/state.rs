//! The local datacenter's state, which its members pass to each other.
//!
//! The members own it, and the record only reports it. So it survives an outage of the control
//! plane, and works with a static list.

use std::future::ready;
use std::sync::Arc;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::actor::AskFault;
use crate::base::join::join_all;
use crate::base::{limits, time};
use crate::cluster::Cluster;
use crate::datacenter::State;
use crate::remote::{NodeId, OperationError, Remote, Request};

/// The greater one wins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Versioned {
    generation: u64,
    state: State,
}

impl Request for Versioned {
    const NAME: &'static str = "akt.datacenter.state";
    type Response = Self;
}

pub(super) struct SharedState {
    cluster: Cluster,
    remote: Remote,
    current: Arc<Mutex<Versioned>>,
}

fn merge(current: &Mutex<Versioned>, theirs: Versioned) -> Versioned {
    let mut current = current.lock();
    *current = theirs.max(*current);
    *current
}

impl SharedState {
    pub(super) fn new(cluster: &Cluster, remote: &Remote, state: State) -> Self {
        let current = Arc::new(Mutex::new(Versioned {
            generation: 0,
            state,
        }));
        let served = Arc::clone(&current);
        remote.handle(move |_, theirs: Versioned| ready(merge(&served, theirs)));
        Self {
            cluster: cluster.clone(),
            remote: remote.clone(),
            current,
        }
    }

    pub(super) fn get(&self) -> State {
        self.current.lock().state
    }

    pub(super) async fn set(&self, state: State) -> Result<(), OperationError> {
        // This finds the latest generation. The second round reports the members that are missing.
        let _ = self.sync_all().await;
        let generation = self.current.lock().generation + 1;
        merge(&self.current, Versioned { generation, state });
        self.sync_all().await
    }

    fn others(&self) -> Vec<NodeId> {
        let members = self.cluster.members();
        let nodes = members.iter().map(|member| member.node);
        nodes.filter(|node| *node != self.remote.node()).collect()
    }

    pub(super) async fn sync_all(&self) -> Result<(), OperationError> {
        let results = join_all(self.others().into_iter().map(|node| self.sync(node)));
        results.await.into_iter().collect()
    }

    /// Catches up with a change that this node or a random member has missed.
    pub(super) async fn sync_any(&self) {
        let other = self
            .others()
            .into_iter()
            .min_by_key(|_| self.cluster.system().random());
        if let Some(node) = other {
            let _ = self.sync(node).await;
        }
    }

    async fn sync(&self, node: NodeId) -> Result<(), OperationError> {
        let ours = *self.current.lock();
        let reply = time::within(
            limits::DATACENTER_TIMEOUT,
            self.remote.request(node.addr, &ours),
        );
        match reply
            .await
            .unwrap_or(Err(AskFault::Timeout))
            .map_err(OperationError::from)
        {
            Ok(theirs) => _ = merge(&self.current, theirs),
            // The member is still starting, and asks for the state itself.
            Err(OperationError::Unsupported) => {}
            Err(error) => return Err(error),
        }
        Ok(())
    }
}
