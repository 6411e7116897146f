//! Reports a keyed call that may have taken effect although a restore has lost its saga's attempt.
//!
//! The call's commit does not depend on the saga's row, so a restore cannot stop one that is in flight.
//! The saga then has no record of it, and neither compensates it nor reuses its key.

use std::pin::pin;
use std::time::Duration;

use futures_util::future::select;

use crate::base::backoff::Backoff;
use crate::base::time;
use crate::dispatch::task;
use crate::persistence::restore::CommittedRow;
use crate::system::ActorSystem;

const BACKOFF: Backoff = Backoff::exponential(Duration::from_millis(100), Duration::from_secs(5));

/// How long the check waits for a store that does not respond.
const CHECK_TIMEOUT: Duration = Duration::from_secs(60);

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
    pub(super) may_have_run: bool,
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
