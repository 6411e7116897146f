//! Collects the periodic reads of a system, and passes those of each [`TICK`] to [`Store::poll`].
//!
//! A task starts its read early by [`Journal::poll_slack`], and the poller holds it until the next tick.
//! Nothing is cached, so the read stays linearizable. If it is [skipped](PollResult::Skipped) for any reason,
//! the task runs the ordinary operation, and so gets that operation's own error.
//!
//! The poller reads the store without its encryption, so a result never depends on the key store.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::Journal;
use crate::base::limits::{EVENT_POLL_IDLE_INTERVAL, STORE_PROBE_TIMEOUT};
use crate::base::time::{self, Instant};
use crate::dispatch::task;
use crate::persistence::store::{
    Activation, Claim, Claimed, EntityId, PollRead, PollResult, bounded,
};
use crate::persistence::{Store, StoreError};

/// The shortest interval at which an idle system polls.
pub(crate) const TICK: Duration = EVENT_POLL_IDLE_INTERVAL;

pub(in crate::persistence) struct Poller {
    store: Arc<dyn Store>,
    first_tick: Instant,
    waiting: Mutex<Vec<Waiting>>,
}

struct Waiting {
    read: PollRead,
    tick: Instant,
    caller: oneshot::Sender<PollResult>,
}

impl Poller {
    /// Returns `None` for an embedded store, whose reads need not wait.
    pub(in crate::persistence) fn of(store: &Arc<dyn Store>) -> Option<Self> {
        store.profile().is_remote.then(|| Self {
            store: Arc::clone(store),
            first_tick: time::now(),
            waiting: Mutex::default(),
        })
    }

    async fn read(&self, delay: Duration, slack: Duration, read: PollRead) -> PollResult {
        let now = time::now();
        let tick = self.tick_after(now + delay);
        if tick > now + delay + slack {
            return PollResult::Skipped;
        }

        let (caller, mut result) = oneshot::channel();
        self.add(Waiting { read, tick, caller });
        if let Some(result) = time::within(tick - now, &mut result).await {
            return result.unwrap_or(PollResult::Skipped);
        }
        // In a task of its own, the poll outlasts a caller that gives up.
        if let Some(batch) = self.take(tick) {
            task::spawn(run(Arc::clone(&self.store), batch));
        }
        result.await.unwrap_or(PollResult::Skipped)
    }

    fn tick_after(&self, moment: Instant) -> Instant {
        let past = (moment - self.first_tick).as_nanos() % TICK.as_nanos();
        moment + TICK - Duration::from_nanos(u64::try_from(past).unwrap_or(0))
    }

    fn add(&self, read: Waiting) {
        let mut waiting = self.waiting.lock();
        waiting.retain(|read| !read.caller.is_closed());
        waiting.push(read);
    }

    /// Takes all reads, unless another caller has taken those of `tick`.
    fn take(&self, tick: Instant) -> Option<Vec<Waiting>> {
        let mut waiting = self.waiting.lock();
        let is_due = waiting.iter().any(|read| read.tick <= tick);
        is_due.then(|| std::mem::take(&mut *waiting))
    }
}

async fn run(store: Arc<dyn Store>, batch: Vec<Waiting>) {
    let (reads, callers): (Vec<_>, Vec<_>) =
        batch.into_iter().map(|it| (it.read, it.caller)).unzip();
    let poll = bounded(async { store.poll(reads).await });
    match time::within(STORE_PROBE_TIMEOUT, poll).await {
        Some(Ok(results)) => {
            for (caller, result) in callers.into_iter().zip(results) {
                drop(caller.send(result));
            }
        }
        Some(Err(error)) => tracing::debug!(%error, "failed to run the merged polls"),
        None => tracing::debug!("the merged polls timed out"),
    }
}

impl Journal {
    /// Returns [`TICK`] if the store is open and its polls are merged, and otherwise zero.
    pub(crate) fn poll_slack(&self) -> Duration {
        self.poller().map_or(Duration::ZERO, |_| TICK)
    }

    /// Runs `read` with the next tick, or skips it at once if that is more than `slack` away.
    pub(crate) async fn poll(&self, slack: Duration, read: PollRead) -> PollResult {
        self.poll_after(Duration::ZERO, slack, read).await
    }

    /// Like [`poll`](Self::poll), but first waits up to `delay` for a poll that runs anyway.
    pub(crate) async fn poll_after(
        &self,
        delay: Duration,
        slack: Duration,
        read: PollRead,
    ) -> PollResult {
        match self.poller() {
            Some(poller) => Box::pin(poller.read(delay, slack, read)).await,
            None => PollResult::Skipped,
        }
    }

    /// Runs `claim`, unless a poll shows that it would find nothing.
    pub(crate) async fn poll_claim(
        &self,
        slack: Duration,
        claim: Claim<'_>,
    ) -> Result<Claimed, StoreError> {
        let read = PollRead::NextWake {
            kind: claim.kind.to_owned(),
            wake_times: claim.wake_times.clone(),
        };
        if let PollResult::NextWake(next) = self.poll(slack, read).await
            && next.is_none_or(|wake| wake > claim.now)
        {
            let keys = Vec::new();
            return Ok(Claimed { keys, next });
        }
        let store = &self.connect().await?.store;
        bounded(async { store.claim(claim).await }).await
    }
}

/// The periodic reads of one row. A poll cannot decrypt the row, so it only shows whether that has changed.
#[derive(Default)]
pub(crate) struct RowPoll {
    /// The result of the last poll, and that of the ordinary read that followed it.
    last: Option<(PollResult, Activation)>,
}

impl RowPoll {
    /// Reads the row of `entity`, which must be the same in each call. Its epoch is 0 if there is none.
    pub(crate) async fn read(
        &mut self,
        journal: &Journal,
        slack: Duration,
        entity: &EntityId,
    ) -> Result<Activation, StoreError> {
        let polled = journal.poll(slack, PollRead::Row(entity.clone())).await;
        if let Some((last, row)) = &self.last
            && *last == polled
        {
            return Ok(row.clone());
        }

        let store = &journal.connect().await?.store;
        let row = bounded(store.read(entity)).await;
        let row = row.map_err(StoreError::unwritten)?.unwrap_or_default();
        self.last = (polled != PollResult::Skipped).then(|| (polled, row.clone()));
        Ok(row)
    }
}
