//! Reads the schedules in the control log.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use futures_core::future::BoxFuture;
use serde::{Deserialize, Serialize};

use super::leader::{Answer, Query};
use super::recovery::Export;
use super::state::Job;
use super::{Control, NoQuorum, RETRY};
use crate::base::identity::LocalHash;
use crate::base::{limits, time};
use crate::wire::KindId;

/// By name, each with the Unix time of its next tick in milliseconds.
pub(crate) type Schedules = BTreeMap<String, (Job, u64)>;

/// The grains that the schedules with one method call.
#[derive(Serialize, Deserialize)]
pub(crate) struct Targets {
    /// Changes with the list.
    pub(crate) digest: u64,
    /// Kinds and keys. `None` if the caller has this list already.
    pub(crate) grains: Option<Vec<(KindId, Bytes)>>,
}

impl Targets {
    pub(super) fn of(schedules: &Schedules, method: u32, known: Option<u64>) -> Self {
        let jobs = schedules.values().map(|(job, _)| job);
        let jobs = jobs.filter(|job| job.method == method);
        // After a change of leader, the digest differs, which costs each host one more copy.
        let digest = (jobs.clone()).fold(0, |digest, job| {
            LocalHash::of(&(digest, job.kind.0, &job.key)).get()
        });
        let grains = jobs.map(|job| (job.kind, job.key.clone()));
        Self {
            digest,
            grains: (known != Some(digest)).then(|| grains.collect()),
        }
    }
}

impl Control {
    /// Returns `true` if a leader has been announced, which may have failed since.
    #[cfg(feature = "persistence")]
    pub(crate) fn knows_leader(&self) -> bool {
        self.announced.borrow().is_some()
    }

    /// Waits until a leader has been announced.
    pub(crate) async fn leader_known(&self) {
        // `self` owns the sender, so this cannot fail.
        drop(self.announced.subscribe().wait_for(Option::is_some).await);
    }

    /// Returns `None` if no leader responds. Unlike other reads, this does not found a log.
    pub(crate) async fn targets(
        self: &Arc<Self>,
        method: u32,
        known: Option<u64>,
    ) -> Option<Targets> {
        if self.announced.borrow().is_none() {
            return None;
        }
        match self.ask(Query::Targets { method, known }).await.ok()? {
            Answer::Targets(targets) => Some(targets),
            _ => None,
        }
    }

    /// Returns the call of the schedule with this name, if there is one.
    pub(crate) async fn job(self: &Arc<Self>, name: &str) -> Result<Option<Job>, NoQuorum> {
        Ok(match self.ask(Query::Job(name.to_owned())).await? {
            Answer::Job(job) => job,
            _ => None,
        })
    }

    /// Returns the schedules, with every change that was committed before this call. It copies the
    /// leader's whole catalog.
    pub(crate) fn schedules(self: &Arc<Self>) -> BoxFuture<'_, Result<Schedules, NoQuorum>> {
        let read = async move {
            loop {
                // A leader gives this answer only once it has applied all earlier commits.
                let log = self.log().await;
                if let Some(Answer::Quorum(quorum)) = self.try_ask(log, Query::Quorum).await
                    && let Some(copy) = self.call(quorum.leader.addr, Export {}).await
                    && copy.log == Some(log)
                    && copy.has_replica()
                {
                    return copy.catalog.schedules;
                }
                time::sleep(RETRY).await;
            }
        };
        Box::pin(async {
            let read = time::within(limits::CONTROL_TIMEOUT, read).await;
            read.ok_or(NoQuorum)
        })
    }
}
