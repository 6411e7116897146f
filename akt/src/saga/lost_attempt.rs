//! Handles a keyed call that is in flight when a restore loses its saga's attempt. The saga would
//! neither compensate that call nor reuse its key.
//!
//! An attempt at a transaction has a record, which is written and deleted with the journal. The store
//! commits the transaction only while that record exists. It is named after the seed of the key, so
//! it exists after a restore only if the saga still has that key. The saga's row could not show that,
//! because a saga that starts again counts through the same epochs and sequences.
//!
//! A restore can also lose the transaction and keep the attempt. So the write that records the outcome
//! depends in turn on the record of the transaction's key. If it is refused, the saga asks again.
//!
//! Other keyed calls do not depend on a record, and a custom store may ignore it. So a lost attempt is
//! also reported.

use std::pin::pin;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::select;

use super::journal::KeyedAttempt;
use crate::actor::StoreError;
use crate::base::backoff::Backoff;
use crate::base::time;
use crate::dispatch::task;
use crate::persistence::journal::Journal;
use crate::persistence::journal::restore::CommittedRow;
use crate::persistence::records::record_kind::RecordKind;
use crate::persistence::store::{RecordId, bounded};
use crate::system::ActorSystem;

const BACKOFF: Backoff = Backoff::exponential(Duration::from_millis(100), Duration::from_secs(5));

/// How long the check waits for a store that does not respond.
const CHECK_TIMEOUT: Duration = Duration::from_secs(60);

impl KeyedAttempt {
    pub(super) fn record_name(self) -> Bytes {
        RecordKind::SagaAttempt.name(&[&self.token.to_be_bytes()])
    }
}

/// Passes the record of a committed transaction's key from the task to its saga.
pub(super) type KeyRecordSlot = Arc<OnceLock<RecordId>>;

/// Names a saga in the log.
#[derive(Clone)]
pub(super) struct SagaName {
    pub(super) kind: String,
    pub(super) id: String,
}

/// Checks the store when it is dropped, because a restore can also cancel the call's task.
pub(super) struct AttemptGuard {
    pub(super) system: ActorSystem,
    pub(super) saga: SagaName,
    /// Includes the write that records the attempt.
    pub(super) row: CommittedRow,
    pub(super) record: Option<RecordId>,
    pub(super) may_have_run: bool,
}

impl AttemptGuard {
    /// Returns `true` if the stored saga no longer has the attempt.
    pub(super) async fn is_lost(&self) -> Result<bool, StoreError> {
        let Some(record) = &self.record else {
            return self.row.is_lost().await;
        };
        let journal = Journal::of(&self.system);
        let store = &*journal.connect().await?.store;
        Ok(bounded(store.find(vec![record.clone()])).await?.is_empty())
    }
}

impl Drop for AttemptGuard {
    fn drop(&mut self) {
        if !self.may_have_run {
            return;
        }
        let check = report_if_lost(self.saga.clone(), self.row.clone());
        let system = self.system.clone();
        // The saga's next step does not wait for this read.
        task::spawn_on(self.system.runtime(), async move {
            let check = pin!(time::within(CHECK_TIMEOUT, check));
            select(pin!(system.terminated()), check).await;
        });
    }
}

async fn report_if_lost(saga: SagaName, row: CommittedRow) {
    let mut delays = BACKOFF.delays();
    loop {
        match row.is_lost().await {
            Ok(true) => break,
            Ok(false) => return,
            Err(_) => time::sleep(delays.advance()).await,
        }
    }
    tracing::error!(
        saga = %saga.kind,
        id = ?saga.id,
        "a restore has lost a saga step that may have taken effect; check the grains that it called"
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Only the record's existence counts, so its name is its whole format.
    #[test]
    fn record_name_matches_the_golden_file() {
        let attempt = KeyedAttempt {
            token: 0x0102_0304_0506_0708,
            began: 9,
        };
        let golden = include_bytes!("../../../tests/compat/saga-attempt-1.bin");
        assert_eq!(attempt.record_name(), golden.as_slice());
    }
}
