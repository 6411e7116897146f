//! Reads the schedules in the control log.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_core::future::BoxFuture;

use super::leader::{Answer, Query};
use super::recovery::Export;
use super::state::Job;
use super::{Control, NoQuorum, RETRY};
use crate::base::{limits, time};

/// By name, each with the Unix time of its next tick in milliseconds.
pub(crate) type Schedules = BTreeMap<String, (Job, u64)>;

impl Control {
    /// Returns the schedules, with every change that was committed before this call. It copies the
    /// leader's whole catalog, which a leader of version 0.1.1 can provide too.
    pub(crate) fn schedules(self: &Arc<Self>) -> BoxFuture<'_, Result<Schedules, NoQuorum>> {
        let read = async move {
            loop {
                // A leader gives this answer only once it has applied all earlier commits.
                let log = self.log().await;
                if let Some(Answer::Quorum(quorum)) = self.try_ask(log, Query::Quorum).await
                    && let Some(copy) = self.call(quorum.leader.addr, Export {}).await
                    && copy.log == Some(log)
                    && copy.term > 0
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
