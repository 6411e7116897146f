//! Polls the record of an idle projection together with the node's other periodic reads.

use super::Runner;
use crate::base::limits::PROJECTION_POLL_INTERVAL;
use crate::base::time;
use crate::persistence::journal::Journal;
use crate::persistence::journal::polling::TICK;
use crate::persistence::store::{PollRead, PollResult};
use crate::projection::record::{Mode, Record};

impl Runner {
    /// Returns `true` if the next reload only reads the record, and can wait for the store's tick.
    pub(super) fn can_merge_reload(&self) -> bool {
        self.retries.is_empty()
            && self.detached.is_empty()
            && self.definition.options.root.is_none()
            && (self.record.control.mode != Mode::Running || !self.needs_import_check())
            && self.record.control.pin().is_none()
            && time::now() + TICK <= self.reload_at
            && !Journal::of(self.cluster.system()).poll_slack().is_zero()
    }

    /// Waits for events, a signal or the next poll. A changed record is left to an ordinary reload.
    pub(super) async fn wait_merged(&mut self) {
        let store = &*self.store;
        let journal = Journal::of(self.cluster.system());
        let name = self.definition.options.name;
        let pause = self.reload_at.saturating_duration_since(time::now() + TICK);
        let poll = Box::pin(async move {
            time::sleep(pause).await;
            match journal
                .poll(TICK, PollRead::Projection(name.to_owned()))
                .await
            {
                PollResult::Projection(stored) => Record::decode(*stored?).ok(),
                _ => Record::load(store, Some(name)).await.ok()?.pop(),
            }
        });
        let polled = tokio::select! {
            biased;
            Ok(()) = self.signal.changed() => None,
            () = self.heads.changed() => return,
            record = poll => record,
        };
        self.reload_at = time::now();
        if let Some(record) = polled
            && record.version == self.record.version
            && record.control == self.record.control
        {
            self.record = record;
            self.reload_at += PROJECTION_POLL_INTERVAL;
        }
    }
}
