//! Replaces the log after a permanent loss of quorum, and merges two logs.
//!
//! There can be two if nodes without their data have founded one while the others were unreachable.

use std::sync::Arc;

use futures_core::future::BoxFuture;
use serde::{Deserialize, Serialize};

use super::ids::TermNumber;
use super::leader::{Leader, Query};
use super::state::{Catalog, Command, EPOCH_GAP};
use super::{Control, LogId, REQUEST_TIMEOUT, RETRY, Running, Served};
use crate::actor::grant::Epoch;
use crate::base::{limits, time};
use crate::remote::{NodeId, Request};

/// An error returned by [`Cluster::recover_quorum`](crate::cluster::Cluster::recover_quorum).
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RecoveryError {
    /// The log has a leader, so nothing was changed.
    #[error("the control log has a quorum and needs no recovery")]
    HasQuorum,
    /// This node is leaving the cluster or has left it, so nothing was changed.
    #[error("this node is leaving or has left the cluster; recover on a member")]
    NotAMember,
    /// A member did not send its copy of the log, so nothing was changed.
    #[error("member {0} did not respond; retry once it does or is marked down")]
    Unreachable(NodeId),
    /// The data directory could not be written.
    #[error("cannot write the new control log: {0}")]
    Storage(String),
}

impl RecoveryError {
    /// Returns `true` if a retry may succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Unreachable(_) => true,
            Self::HasQuorum | Self::NotAMember | Self::Storage(_) => false,
        }
    }
}

/// Asks for a member's copy of the log.
#[derive(Serialize, Deserialize)]
pub(super) struct Export {}

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Exported {
    pub(super) log: Option<LogId>,
    has_leader: bool,
    /// The term of the replica's last entry, or 0.
    term: TermNumber,
    epoch: Epoch,
    pub(super) catalog: Catalog,
}

impl Exported {
    pub(super) fn has_replica(&self) -> bool {
        self.term > TermNumber::default()
    }
}

impl Request for Export {
    const NAME: &'static str = "akt.control.export";
    type Response = Exported;
}

impl Served for Export {
    fn serve(self, control: Arc<Control>, _: NodeId) -> BoxFuture<'static, Exported> {
        Box::pin(async move {
            let Some(log) = control.local.lock().await.known.log else {
                return Exported::default();
            };
            let has_leader = time::within(REQUEST_TIMEOUT / 4, control.try_ask(log, Query::Quorum))
                .await
                .flatten()
                .is_some();
            let local = control.local.lock().await;
            let Some(Running { replica, .. }) = &local.replica else {
                return Exported {
                    log: local.known.log,
                    has_leader,
                    epoch: Epoch(log.founded.0),
                    ..Exported::default()
                };
            };
            let mut applied = replica.machine.applied.borrow().clone();
            replica.store.replay(&mut applied);
            applied
                .state
                .catalog
                .names
                .retain(|_, spec| spec.is_relocatable);
            let (term, index) = applied
                .meta
                .last_log_id
                .map_or((0, 0), |id| (id.leader_id.term, id.index));
            Exported {
                log: local.known.log,
                has_leader,
                term: TermNumber(term),
                epoch: applied.state.base.unwrap_or_default() + index,
                catalog: applied.state.catalog,
            }
        })
    }
}

impl Control {
    // An `async fn` would be compiled again in every crate that awaits it.
    #[inline(never)]
    pub(in crate::cluster) fn recover(
        self: &Arc<Self>,
    ) -> BoxFuture<'_, Result<(), RecoveryError>> {
        Box::pin(async move {
            // Failing takes longer than a lease, so all leases of the old log have expired afterwards.
            if self.ask(Query::Quorum).await.is_ok() {
                return Err(RecoveryError::HasQuorum);
            }
            let mut best = Exported::default();
            let mut epoch = Epoch::default();
            let mut recoveries = 0;
            for node in self.oldest_first() {
                let copy = self
                    .call(node.addr, Export {})
                    .await
                    .ok_or(RecoveryError::Unreachable(node))?;
                if copy.has_leader {
                    return Err(RecoveryError::HasQuorum);
                }
                epoch = copy.epoch.max(epoch);
                recoveries = copy.log.map_or(0, |log| log.recoveries).max(recoveries);
                best = std::cmp::max_by_key(best, copy, |copy| {
                    (copy.has_replica(), copy.log, copy.term, copy.epoch)
                });
            }
            // The lost voters may have granted epochs that no copy shows. The gap stays above them.
            self.found(recoveries + 1, epoch + EPOCH_GAP, best.catalog)
                .await
                .map_err(|error| RecoveryError::Storage(error.0))
        })
    }
}

impl Leader {
    /// Imports a member's copy of `other`, unless that log has priority and a leader of its own.
    pub(super) async fn import(
        &self,
        control: &Arc<Control>,
        node: NodeId,
        other: LogId,
    ) -> Option<LogId> {
        let began = time::now();
        let has_priority = other > self.replica.log;
        loop {
            let Exported {
                log,
                has_leader,
                epoch,
                catalog,
                ..
            } = control.call(node.addr, Export {}).await?;
            if log != Some(other) || (has_priority && has_leader) {
                return None;
            }
            if !has_priority || began.elapsed() > limits::CONTROL_TIMEOUT {
                self.replica
                    .raft
                    .client_write(Command::Import { epoch, catalog })
                    .await
                    .ok()?;
                tracing::warn!(%node, "merged a second control log; use data directories and a correct `expected_size`");
                return log;
            }
            time::sleep(RETRY * 5).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{NodeId, RecoveryError};

    #[test]
    fn only_an_unreachable_member_is_transient() {
        let member = NodeId {
            addr: ([127, 0, 0, 1], 1).into(),
            incarnation: 1,
        };
        assert!(RecoveryError::Unreachable(member).is_transient());
        assert!(!RecoveryError::HasQuorum.is_transient());
        assert!(!RecoveryError::NotAMember.is_transient());
        assert!(!RecoveryError::Storage("disk full".into()).is_transient());
    }
}
